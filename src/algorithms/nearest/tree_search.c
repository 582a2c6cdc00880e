/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tree_search.c - exact l2 search that skips the rows that cannot win, by packet traversal of a k-d tree.
 *
 * The queries are sorted by the leaf that they fall into, so each packet of 32 needs about the same leaves. A query first meets that leaf,
 * its home, which gives its shortlist a limit. The packet then descends from the root, and a query skips each node whose
 * box lies beyond its limit. For example, the query (0, 0) with the limit 5 skips the box [2, 6] x [3, 4], whose nearest point is at
 * 2^2 + 3^2 = 13. The shortlists and the final comparison by v are those of the scan (search_state.h).
 *
 * No result is lost to rounding. Let s = scale^2 v, and let c be the float sum of squared differences of the coordinates q' and x'.
 * - A box's distance is the same sum over fewer columns, with differences that are no larger. Rounding is monotonic, so it is at most the c
 *   of every row in the box, and so is a partial sum in a leaf. The tree therefore discards only rows whose c is beyond the limit.
 * - No term is negative, so the root of c is within a factor of cols + 2 roundings of |q' - x'|. Underflow adds less than 2^-70.
 * - Floats become coordinates exactly. Other vectors are rounded by u = 2^-24, which changes their distance by at most
 *   u (|q'| + |x'|) <= 2 u |q'| + u |q' - x'|.
 * So with r = (cols + 8) u, and a = 2^-70 plus 3 u |q'| for rounded vectors, neither of sqrt(c) and sqrt(s) exceeds (1 + r) (a + the
 * other). The shortlists widen the k-th lowest c by this bound twice: to the highest s of those k rows, and back to its highest c.
 *
 * A tree can lose to the scan, as on noise in 64 dimensions. So its work is counted for each group of queries, and a group that falls
 * behind the scan hands its remaining queries over to it. Beyond four columns, a trial on a sample of the rows and queries comes first.
 */
#include <math.h>

#include "base/memory.h"
#include "base/method_switches.h"
#include "base/min_max.h"
#include "nearest/box_tree.h"
#include "nearest/shortlists.h"
#include "spiraltorch/measure.h"

enum {
    MAX_TREE_BYTES = 256000000, /* the memory limit of a tree */
    FORCED_TREE_BYTES = 1 << 15 /* the limit with which +nearest/blocks makes tests go in blocks */
};
enum { MIN_SAMPLE_ROWS = 512 }; /* the fewest rows of a trial's tree */
enum { CACHE_LINE = 64 };       /* bytes */
/* In so few columns, a tree discards most rows whatever their distribution. It needs no trial. */
enum { MAX_UNTRIED_COLS = 4 };
/* Smaller searches are too short to pay for the sample that decides. */
enum {
    MIN_ROWS = 2 * ST_LEAF, /* the fewest rows */
    MIN_PAIRS = 1 << 19     /* the fewest pairs of a query and a row */
};
/* Up to so many rows, the scan is much quicker than its formula says: see few_rows.c. */
enum { MAX_QUICK_ROWS = 4096 };
/* The home of a query that is too large for the tree. It sorts last and always takes the scan, whose scale may suit it. */
enum { NO_HOME = INT32_MAX };

typedef struct tree_job {
    st_workspace workspace;
    st_box_tree tree;
    size_t block_rows, batch_queries; /* the most rows of a tree, and the most queries that are sorted together */
    int64_t first_row, end_row;       /* the current block */
    size_t first_query, queries;      /* the current batch; tree.entries has each query's leaf, and its position in the batch */
    double unresolved;                /* st_unresolved_share */
} tree_job;

/* Costs are nanoseconds on one core of a 2 GHz Skylake, from bench/search/trees.py --forced. Only their ratios matter. */
static const double TREE_QUERY_NS = 600;                 /* the fixed cost of a query in the tree */
static const double SCAN_QUERY_NS = 2500;                /* the fixed cost of a query in the scan */
static const double EXACT_NS = 20;                       /* the fixed cost of an exact comparison */
static const double EXACT_COLUMN_NS = 0.5;               /* per column of an exact comparison */
static const double PAIR_NS = 0.1;                       /* per pair of a query and a row in the filter, with the widest vectors */
static const double PAIR_COLUMN_NS = 0.025;              /* per column of such a pair */
static const double UNRESOLVED_NS = 3 * ST_CANDIDATE_NS; /* per unresolved row, besides its exact comparison */
static const double BUILD_NS = 200;                      /* per row, to build a tree */
static const double BUILD_COLUMN_NS = 18;                /* per column of that row */
static const double SERIAL_BUILD_NS = 60;                /* per row, for the part of the build that one thread does */
static const double NODE_NS = 40;                        /* per node that a packet tests */
static const double NODE_COLUMN_NS = 4;                  /* per column of that node's box, with the widest vectors */

/* Returns how many times narrower the filter's vectors are than the widest. */
static double vector_factor(const st_nearest_search *search) { return (double)ST_FILTER_COLS / (double)search->filter->cols; }
static double exact_cost(const st_nearest_search *search) { return EXACT_NS + EXACT_COLUMN_NS * (double)search->cols; }

/* For one query. In random order, about k ln(rows / k) rows become candidates. */
static double filter_cost(const st_nearest_search *search, size_t rows) {
    const double k = (double)search->k;
    const double pair = vector_factor(search) * (PAIR_NS + PAIR_COLUMN_NS * (double)search->cols);
    return SCAN_QUERY_NS + (double)rows * pair + k * (1 + log(1 + (double)rows / k)) * ST_CANDIDATE_NS;
}

/* For one query: each row that the filter cannot tell apart enters a shortlist, survives its pruning, and is compared exactly. */
static double unresolved_cost(const tree_job *job, size_t rows) {
    return job->unresolved * (double)rows * (UNRESOLVED_NS + exact_cost(job->workspace.part.search));
}

static double scan_cost(const tree_job *job, size_t rows) {
    return filter_cost(job->workspace.part.search, rows) + unresolved_cost(job, rows);
}

/* For one row. The other threads wait during the serial part. */
static double build_cost(const st_nearest_search *search, int32_t threads) {
    return BUILD_NS + BUILD_COLUMN_NS * (double)search->cols + SERIAL_BUILD_NS * threads;
}

/* ---- A packet of queries ---- */

static void tighten(st_packet *packet, size_t query) {
    st_searcher *searcher = packet->searcher;
    const st_nearest_search *search = searcher->part->search;
    st_shortlist *list = &packet->lists[query];
    const size_t candidates = list->count;
    const size_t found = searcher->found.count;

    st_tighten(searcher, list);
    packet->limits[query] = list->limit;
    if (list->count > 0) return;

    /* The candidates were compared exactly. The scan would pay the same for those that are within a radius. */
    const double matches = (double)(searcher->found.count - found);
    packet->work += (double)candidates * exact_cost(search) - matches * (exact_cost(search) + ST_CANDIDATE_NS);
    if (st_is_stopped()) packet->max_work = -1; /* ends the traversal */
}

static st_packet new_packet(const tree_job *job, st_searcher *searcher) {
    const double node_cost = NODE_NS + NODE_COLUMN_NS * vector_factor(searcher->part->search) * (double)job->tree.box_cols;
    return (st_packet){.tree = &job->tree, .lists = searcher->lists, .tighten = tighten, .searcher = searcher, .node_cost = node_cost};
}

/* The terms of the error bound in the comment at the top. */
static const double UNDERFLOW_ERROR = 0x1p-70;      /* the constant part of a */
static const double ROUNDED_VECTOR_ERROR = 0x3p-24; /* 3 u, which times |q'| is the rest of a */
enum { EXTRA_ROUNDINGS = 8 };                       /* r is cols + EXTRA_ROUNDINGS times u */

/* A shortlist is tightened when it has 1.5 k candidates and this many more. A low limit is worth more here than in a scan. */
enum { SPARE_CANDIDATES = 8 };

/* Gives a query its coordinates and an empty shortlist. Returns 0 if it is too large for the tree, or not finite. */
static uint32_t prepare_query(st_packet *packet, size_t query) {
    st_searcher *searcher = packet->searcher;
    const st_nearest_search *search = searcher->part->search;
    st_shortlist *list = &packet->lists[query];
    (void)st_take_query(searcher, st_query_number(searcher, query));

    list->count = list->checked = 0;
    list->room = search->k + (search->is_within ? ST_LEAF : search->k / 2 + SPARE_CANDIDATES);
    list->is_open = st_tree_coordinates(packet->tree, searcher->query, ST_TREE_MAX_QUERY, ST_LEAF, &packet->queries[0][query]);

    double squares = 0;
    for (size_t col = 0; st_has_wide_vectors(search) && col < search->cols; col++)
        squares += (double)packet->queries[col][query] * (double)packet->queries[col][query];
    searcher->errors[query] = UNDERFLOW_ERROR + ROUNDED_VECTOR_ERROR * sqrt(squares);

    st_start_bound(searcher, query);
    st_settle_limit(searcher, query);
    packet->limits[query] = list->limit;
    packet->homes[query] = UINT32_MAX;
    return (uint32_t)list->is_open;
}

/* Lets each query meet its home leaf. The upper half of a query's entry is that leaf, so queries with the same home are adjacent. */
static void visit_homes(st_packet *packet, uint32_t active) {
    const st_searcher *searcher = packet->searcher;
    const st_nearest_search *search = searcher->part->search;
    for (size_t first = 0, end = 0; first < searcher->count; first = end) {
        const uint32_t home = (uint32_t)(searcher->order[first] >> 32);
        uint32_t residents = 0;
        for (; end < searcher->count && searcher->order[end] >> 32 == home; end++) residents |= 1U << end;
        search->filter->traverse(packet, home, home + 1, residents & active);
        for (size_t query = first; query < end; query++) {
            packet->homes[query] = home;
            if (packet->lists[query].count > search->k) tighten(packet, query);
        }
    }
}

/* Fills the shortlists of the searcher's next `count` queries. They are incomplete if the work has passed its maximum. */
static void traverse_packet(st_packet *packet, size_t count) {
    st_searcher *searcher = packet->searcher;
    const st_nearest_search *search = searcher->part->search;
    uint32_t active = 0;

    searcher->count = count;
    searcher->tree_scale = packet->tree->scale;
    searcher->relative = st_error_after((double)search->cols + EXTRA_ROUNDINGS);

    for (size_t query = 0; query < count; query++) active |= prepare_query(packet, query) << query;
    if (!search->is_within) visit_homes(packet, active);
    search->filter->traverse(packet, 0, packet->tree->root.end, active);

    for (size_t query = 0; query < count; query++) /* settle_query will compare these with all outliers */
        if (packet->lists[query].is_open && packet->limits[query] >= ST_TREE_OUTLIER_DISTANCE)
            packet->work += (double)packet->tree->outliers * exact_cost(search);
}

static void settle_query(const tree_job *job, st_searcher *searcher, size_t query) {
    const st_shortlist *list = &searcher->lists[query];
    st_settle_list(searcher, query, searcher);
    if (!list->is_open) return; /* the query has a NaN, and so no neighbors */
    /* Outliers are in no leaf, and matter only if the limit reaches them. */
    if (list->limit < ST_TREE_OUTLIER_DISTANCE || st_is_stopped()) return;

    (void)st_take_query(searcher, st_query_number(searcher, query));
    st_compare_exactly(searcher, 0, job->tree.numbers + job->tree.rows, job->tree.outliers, &searcher->best[query]);
}

/* ---- Groups, batches and blocks ---- */

static size_t count_with_home(const st_narrow *sorted, size_t count) {
    while (count > 0 && sorted[count - 1] >> 32 == NO_HOME) count--;
    return count;
}

static void answer_group(void *argument, int64_t item, int32_t worker) {
    const tree_job *job = argument;
    const st_part *part = &job->workspace.part;
    st_searcher *searcher = &job->workspace.searchers[worker];
    const size_t first = (size_t)item * part->group;
    const size_t total = st_min(job->queries - first, part->group);
    const double scan = st_is_allowed("nearest/handover") ? scan_cost(job, job->tree.given) : (double)INFINITY;
    const size_t with_home = count_with_home(job->tree.entries + first, total);
    st_packet packet = new_packet(job, searcher);
    searcher->first = job->first_query;

    for (size_t done = 0; done < total && !st_is_stopped();) {
        /* The allowance of half a packet is about what the scan needs to pack the rows for this group. */
        const int is_ahead = done < with_home && packet.work <= scan * ((double)done + 0.5 * ST_LEAF);
        const size_t count = is_ahead ? st_min(with_home - done, ST_LEAF) : total - done;
        const size_t found = searcher->found.count;

        searcher->order = job->tree.entries + first + done;
        st_load_best(searcher, count, job->first_row == part->first);
        if (is_ahead) {
            packet.max_work = scan * (double)(done + count + ST_LEAF);
            traverse_packet(&packet, count);
            if (packet.work > packet.max_work) { /* the scan starts these queries again */
                searcher->found.count = found;
                packet.work = (double)INFINITY;
                continue;
            }
            for (size_t query = 0; query < count; query++) settle_query(job, searcher, query);
        } else {
            ST_NOTE_PATH("nearest/handover");
            st_scan_group(searcher, job->first_query, count, job->first_row, job->end_row);
        }

        if (!st_is_stopped()) st_save_best(searcher);
        done += count;
    }
}

/* Returns the entry of a query of the batch. */
static st_narrow locate_query(const tree_job *job, st_searcher *searcher, size_t position) {
    const st_box_tree *tree = &job->tree;
    float point[ST_TREE_MAX_COLS];
    st_tree_node node = tree->root;
    (void)st_take_query(searcher, job->first_query + position);

    for (size_t col = 0; col < tree->cols; col++)
        if (isnan(searcher->query[col])) return position; /* it visits no leaf, so any home will do */
    if (!st_tree_coordinates(tree, searcher->query, ST_TREE_MAX_QUERY, 1, point)) return (st_narrow)NO_HOME << 32 | position;

    while (!st_is_leaf(node)) {
        const st_narrow split = tree->splits[st_middle_leaf(node)];
        const uint32_t col = (uint32_t)split;
        node = st_child_of(node, st_filter_entry(point[col], col) > split);
    }
    return (st_narrow)node.first << 32 | position;
}

static void locate_group(void *argument, int64_t item, int32_t worker) {
    const tree_job *job = argument;
    const size_t group = job->workspace.part.group;
    const size_t first = (size_t)item * group;
    for (size_t i = first; i < st_min(first + group, job->queries); i++)
        job->tree.entries[i] = locate_query(job, &job->workspace.searchers[worker], i);
}

static int search_blocks(tree_job *job) {
    const st_part *part = &job->workspace.part;
    const st_nearest_search *search = part->search;
    const size_t queries = (size_t)search->request.queries;

    ST_NOTE_PATH("nearest/tree");
    for (job->first_row = part->first; job->first_row < part->end; job->first_row = job->end_row) {
        if (job->first_row > part->first) ST_NOTE_PATH("nearest/blocks");

        job->end_row = job->first_row;
        int64_t *rows = (int64_t *)job->tree.entries;
        const size_t count = st_searched_rows(&search->searched, &job->end_row, part->end, job->block_rows, rows);
        for (size_t i = 0; i < count; i++) job->tree.numbers[i] = (uint32_t)(rows[i] - part->first);
        if (!st_tree_build(&job->tree, job->workspace.searchers, count)) return 0;

        for (job->first_query = 0; job->first_query < queries; job->first_query += job->queries) {
            job->queries = st_min(queries - job->first_query, job->batch_queries);
            const int64_t groups = (int64_t)((job->queries + part->group - 1) / part->group);
            if (!st_run_items(search, groups, locate_group, job)) return 0;
            search->sort(job->tree.entries, job->queries);
            if (st_is_stopped() || !st_run_items(search, groups, answer_group, job)) return 0;
        }
    }
    return 1;
}

/* ---- The decision ---- */

/* Returns the share of the tree's rows that a packet of sampled queries meets. Their results are discarded. */
static double try_queries(tree_job *job, size_t k) {
    enum { MAX_TRIAL_SCANS = 8 }; /* the trial gives up after this many times the work of a scan of its rows */
    st_searcher *searcher = job->workspace.searchers;
    st_nearest_search *search = job->workspace.part.search;
    const size_t count = st_min(job->workspace.part.group, ST_LEAF);
    const size_t full_k = search->k;
    st_narrow *order = job->tree.entries;
    for (size_t i = 0; i < count; i++) order[i] = locate_query(job, searcher, st_sample_at(i, count, job->batch_queries));
    search->sort(order, count);

    st_packet packet = new_packet(job, searcher);
    packet.max_work = (double)count * MAX_TRIAL_SCANS * scan_cost(job, job->tree.given);
    searcher->order = order;
    search->k = k;
    traverse_packet(&packet, count_with_home(order, count));

    packet.visits += (count - searcher->count) * job->tree.given / ST_LEAF; /* the others would meet all rows */
    search->k = full_k;
    searcher->found.count = 0;
    return packet.work > packet.max_work ? 1 : (double)packet.visits * ST_LEAF / (double)count / (double)job->tree.given;
}

/*
 * Predicts from a small tree whether the full one beats the scan. Each further level of a tree discards at least about the same share of
 * the rows as the levels above it, so a tree of twice the depth visits at most about the square of the share.
 */
static int sample_pays(tree_job *job, double sample_rows, double max_share) {
    enum { ROWS_PER_SAMPLE = 8 }; /* the trial takes at most one in this many rows of a block */
    const st_part *part = &job->workspace.part;
    const st_nearest_search *search = part->search;
    const size_t wanted = (size_t)fmin(sample_rows, (double)job->block_rows / ROWS_PER_SAMPLE);
    const st_row_span rows = st_searched_span(&search->searched, part->first, part->end);

    size_t count = 0;
    for (size_t i = 0; i < wanted; i++) {
        const int64_t row = st_span_row(rows, st_sample_at(i, wanted, rows.count));
        if (!st_row_list_has(&search->searched.leave_out, row)) job->tree.numbers[count++] = (uint32_t)(row - part->first);
    }

    ST_NOTE_PATH("nearest/tree_trial");
    if (count <= ST_LEAF || !st_tree_build(&job->tree, job->workspace.searchers, count)) return 0;

    /* The trial's k shrinks in proportion to its rows. */
    const double share = try_queries(job, 1 + (size_t)((double)(search->k - 1) * (double)wanted / (double)job->block_rows));
    const double depth_ratio = log((double)job->block_rows / ST_LEAF) / log((double)count / ST_LEAF);
    return pow(share, depth_ratio) < max_share;
}

static size_t lay_out(tree_job *job, char *memory) {
    enum { CORNERS_PER_LEAF = 4 }; /* a tree has about two nodes for each leaf, and each box has two corners */
    st_box_tree *tree = &job->tree;
    const size_t leaves = job->block_rows / ST_LEAF + 1;
    size_t used = 0;
    tree->panels = st_take_space(memory, &used, leaves * ST_LEAF * tree->cols, sizeof *tree->panels);
    tree->boxes = st_take_space(memory, &used, CORNERS_PER_LEAF * leaves * tree->box_cols, sizeof *tree->boxes);
    tree->splits = st_take_space(memory, &used, leaves, sizeof *tree->splits);
    tree->numbers = st_take_space(memory, &used, job->block_rows, sizeof *tree->numbers);
    tree->entries = st_take_space(memory, &used, st_max(job->block_rows, job->batch_queries), sizeof *tree->entries);
    return used + CACHE_LINE;
}

/* Cuts the rows into equal blocks whose trees fit the memory limit, and returns the bytes for one. */
static size_t plan_blocks(tree_job *job, size_t rows, size_t queries) {
    enum {
        MEMORY_DIVISOR = 8, /* a tree may take an eighth of the process's memory */
        BATCH_DIVISOR = 4   /* the entries of a batch of queries may take a quarter of the tree's limit */
    };
    size_t max_bytes = st_is_forced("nearest/blocks") ? FORCED_TREE_BYTES : MAX_TREE_BYTES;
    const uint64_t share = st_process_memory() / MEMORY_DIVISOR;
    if (share != 0 && share < max_bytes) max_bytes = st_max((size_t)share, FORCED_TREE_BYTES);

    job->batch_queries = st_min(queries, max_bytes / BATCH_DIVISOR / sizeof(st_narrow));

    /* Start from the blocks that the coordinates and the number of each row need, and add blocks until everything fits. */
    for (size_t blocks = rows / (max_bytes / (sizeof(float) * job->tree.cols + sizeof(uint32_t))) + 1;; blocks++) {
        job->block_rows = rows / blocks + 1;
        if (lay_out(job, NULL) <= max_bytes) return lay_out(job, NULL);
    }
}

int st_may_use_tree(const st_nearest_request *request, int64_t rows) {
    if (request->metric != ST_NEAREST_L2 || request->cols > ST_TREE_MAX_COLS || request->queries <= ST_FEW_QUERIES) return 0;
    return rows > 0 && rows <= INT32_MAX && st_uses("nearest/tree", rows >= MIN_ROWS && rows >= MIN_PAIRS / request->queries);
}

/* What the costs say before any tree is built. The last two are the arguments of a trial. */
typedef struct forecast {
    int may_pay, needs_trial;
    double sample_rows, max_share;
} forecast;

static const double DEEP_TREE_LEVELS = 24;      /* build_cost is that of a tree of 2^24 rows, which outgrows the caches */
static const double MIN_AFFORDABLE_SHARE = 0.1; /* a tree is considered only if it could visit more than this share of the rows and win */
static const double TRIAL_TIME_SHARE = 0.02;    /* of the scan's time, which a trial may take */

static forecast compare_costs(const tree_job *job, size_t rows) {
    const st_nearest_search *search = job->workspace.part.search;
    const double queries = (double)search->request.queries;
    const double filter = queries * filter_cost(search, rows);
    const double scan = queries * unresolved_cost(job, rows) + (rows > MAX_QUICK_ROWS ? filter : 0);
    const double build = (double)rows * build_cost(search, search->request.threads);
    const double lookups = queries * TREE_QUERY_NS;

    if (search->cols <= MAX_UNTRIED_COLS) {
        const double depth_factor = log2((double)rows + 1) / DEEP_TREE_LEVELS;
        return (forecast){.may_pay = depth_factor * build + lookups < scan};
    }

    /* A visited row costs about two filtered ones. */
    const double max_share = fmin((scan - build - lookups) / filter, 1) / 2;
    if (rows <= MIN_SAMPLE_ROWS)
        return (forecast){.may_pay = max_share > MIN_AFFORDABLE_SHARE}; /* the whole tree costs no more than a trial */

    /* The trial runs mostly on one thread. */
    const double sample_rows = TRIAL_TIME_SHARE * scan / search->request.threads / build_cost(search, 1);
    const int may_pay = max_share > MIN_AFFORDABLE_SHARE && sample_rows >= MIN_SAMPLE_ROWS;
    return (forecast){.may_pay = may_pay, .needs_trial = 1, .sample_rows = sample_rows, .max_share = max_share};
}

int st_search_by_tree(const st_part *rows, st_status *status) {
    const st_nearest_search *search = rows->search;
    if (!st_may_use_tree(&search->request, rows->end - rows->first) || search->k == 0 || search->filter->traverse == NULL) return 0;
    /* Reading a list of rows or a mask for each query costs about as much as scanning them. */
    if (search->own_search != NULL || search->mask_count > 0) return 0;

    const size_t count = st_count_searched(rows);
    tree_job job = {.workspace.part = *rows, .unresolved = st_unresolved_share(rows)};
    const forecast costs = compare_costs(&job, count);
    if (!st_uses("nearest/tree", costs.may_pay)) return 0;

    job.workspace.part.has_tree = 1;
    if (!st_open_workspace(&job.workspace)) return 0;
    st_tree_choose_frame(&job.tree, job.workspace.searchers);
    const size_t bytes = plan_blocks(&job, count, (size_t)search->request.queries);
    char *memory = st_allocate(&search->resources->host, bytes);
    if (memory != NULL) (void)lay_out(&job, memory + (0 - (uintptr_t)memory) % CACHE_LINE);

    const int is_decided = !costs.needs_trial || st_is_forced("nearest/tree");
    const int pays = memory != NULL && (is_decided || sample_pays(&job, costs.sample_rows, costs.max_share));
    *status = st_close_workspace(&job.workspace, pays && !search_blocks(&job));
    st_release(&search->resources->host, memory, bytes);
    return pays;
}
