/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * keyed_heaps.c - see keyed_heaps.h.
 *
 * A group's max-heap holds its best rows so far, and its bound is the greatest key that can still enter. Most rows cost one comparison with
 * that bound. Each block is filtered without branches, the heaps of the rows that pass are loaded, and these rows are then inserted.
 *
 * In random order, few rows enter a heap. In a log in time order, each row would replace an earlier one. So the pass counts its insertions,
 * and changes the order of the remaining rows whenever there are far more than random order would give:
 *
 *   1. forward, which is best for descending values and for ties
 *   2. backward from the last row, which is best for ascending values
 *   3. coarse to fine: every 64th block, say, then every 16th, every 4th and the rest. Each sweep is a sample that bounds the next
 *
 * Threads divide the work in two ways, and a cost model combines them:
 *
 *   - stripes of the rows. Each has heaps of its own, whose entries the first stripe's heaps take in at the end. This divides the reading,
 *     but repeats most insertions, because those come early
 *   - slices of the groups. Each thread reads the whole stripe, and fills only its own heaps. This divides the insertions, but repeats the
 *     reading
 */
#include "groups/keyed_heaps.h"

#include <math.h>

#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/invariant.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "rank/request.h"
#include "rank/window.h"

/* Sorting by group takes about as long per row as an entry takes to sink this many levels of a heap. */
enum { MAX_LEVELS_PER_ROW = 2 };

/* Entries are ordered by key and then by row. */
typedef struct entry {
    uint64_t key;
    int64_t row;
} entry;

/* Integers use every key, so a null has NaN's key, and this is subtracted from or added to its row to break the tie with a number. */
static const int64_t NULL_BIAS = (int64_t)1 << 61;
static const entry VACANT = {UINT64_MAX, INT64_MAX};

typedef struct heaps {
    st_order order;
    size_t groups;
    uint64_t *bounds;    /* with a 0 for the extra group, so that none of its rows pass */
    int64_t *starts;     /* the heap of group g is entries [starts[g], starts[g + 1]) */
    size_t uniform_size; /* of all heaps, which saves a cache miss in starts; 0 if they differ */
    entry *entries;
} heaps;

INLINE int precedes(entry a, entry b) { return (a.key < b.key) | ((a.key == b.key) & (a.row < b.row)); }

INLINE void sift_down(entry *heap, size_t size, size_t at, entry moved) {
    for (size_t child = 2 * at + 1; child < size; at = child, child = 2 * at + 1) {
        if (child + 1 < size) child += (size_t)precedes(heap[child], heap[child + 1]);
        if (!precedes(moved, heap[child])) break;
        heap[at] = heap[child];
    }
    heap[at] = moved;
}

/* Small heaps are kept in descending order, so that an entry can be inserted without branches. */
INLINE void insert_sorted(entry *heap, size_t size, entry added) {
    for (size_t i = 0; i + 1 < size; i++) {
        const entry next = heap[i + 1];
        const uint64_t exchange = -(uint64_t)precedes(added, next), keys = (added.key ^ next.key) & exchange;
        const int64_t rows = (added.row ^ next.row) & (int64_t)exchange;
        heap[i] = (entry){added.key ^ keys, added.row ^ rows};
        added = (entry){next.key ^ keys, next.row ^ rows};
    }
    heap[size - 1] = added;
}

/* Replaces the worst entry of a heap if the given one is better, and returns whether it is. */
INLINE int offer(entry *heap, size_t size, entry added) {
    if (!precedes(added, heap[0])) return 0;
    if (size <= ST_SMALL_HEAP)
        insert_sorted(heap, size, added);
    else
        sift_down(heap, size, 0, added);
    return 1;
}

static inline int is_max_heap(const entry *heap, size_t size) {
    for (size_t child = 1; child < size; child++)
        if (precedes(heap[(child - 1) / 2], heap[child])) return 0;
    return 1;
}

static void sort_heap(entry *heap, size_t size) {
    while (size > 1) {
        const entry last = heap[--size];
        heap[size] = heap[0];
        sift_down(heap, size, 0, last);
    }
}

static void reverse(entry *entries, size_t count) {
    for (size_t i = 0; i < count / 2; i++) {
        const entry front = entries[i];
        entries[i] = entries[count - 1 - i];
        entries[count - 1 - i] = front;
    }
}

INLINE entry *heap_of(const heaps *all, size_t group, size_t *size) {
    if (all->uniform_size == 0) {
        *size = (size_t)(all->starts[group + 1] - all->starts[group]);
        return all->entries + all->starts[group];
    }
    *size = all->uniform_size;
    return all->entries + group * all->uniform_size;
}

static int64_t entries_of(const heaps *all) { return all->starts[all->groups] - all->starts[0]; }

/* ---- Adding a block ---- */

/* The filter counts key 0 as 1, so that a bound of 0 can exclude its ties. Of floats, only NaN can have that key. */
INLINE uint64_t nonzero(uint64_t key) { return key + (key == 0); }

/* Lists the rows that may enter their heaps. To save instructions, all their nulls pass, and -0 is next to +0 instead of equal. */
INLINE size_t filter_block(int is_float, int has_nulls, const heaps *all, const st_keyed_block *block, uint8_t *restrict passed) {
    const uint64_t magnitude = all->order.mask >> 1, nan_key = nonzero(all->order.nan_key), *const elements = block->bits;
    const size_t count = block->count;
    size_t passed_count = 0;
#pragma GCC unroll 4
    for (size_t i = 0; i < count; i++) {
        const uint64_t bits = elements[i], fill = is_float ? -(uint64_t)(bits > magnitude) & magnitude : 0;
        uint64_t key = bits ^ fill ^ all->order.flip;
        if (is_float && (bits & magnitude) > all->order.infinity) key = nan_key;
        if (!is_float) key = nonzero(key);
        passed[passed_count] = (uint8_t)i;
        const int is_null = has_nulls && (block->is_null[i] & (block->groups[i] != all->groups));
        passed_count += (size_t)((key <= all->bounds[block->groups[i]]) | is_null);
    }
    return passed_count;
}

/*
 * The bound for the rows from `first` on, which lose a tie with an earlier row. order->flip is the key of +0, and a bound that admits it
 * must admit -0 too.
 */
INLINE uint64_t bound_of(const st_order *order, entry worst, int64_t first) {
    const uint64_t bound = nonzero(worst.key) - (worst.key != 1 && worst.row < first);
    return bound + (bound == order->flip && order->negative_zero != 0);
}

_Static_assert(ST_KEYED_BLOCK <= 256, "positions in a block are bytes");

/* Returns the number of insertions. The new bounds are valid for the rows from `first_unread` on. */
static size_t add_block(const heaps *shared, const st_keyed_block *block, int is_backward, int64_t first_unread) {
    const heaps all = *shared;
    const int64_t null_bias = all.order.nan_key == 0 ? -NULL_BIAS : NULL_BIAS;
    uint8_t passed[ST_KEYED_BLOCK] = {0};
    size_t size, passed_count, insertions = 0;
    if (all.order.negative_zero != 0)
        passed_count = filter_block(1, 0, &all, block, passed);
    else
        passed_count = block->has_nulls ? filter_block(0, 1, &all, block, passed) : filter_block(0, 0, &all, block, passed);
    /* These loads do not depend on each other, so their cache misses overlap. Prefetch instructions are dropped too often. */
    for (size_t j = 0; j < passed_count; j++) {
        const volatile entry *heap = heap_of(&all, block->groups[passed[j]], &size);
        (void)heap[0].key;
        (void)heap[size <= ST_SMALL_HEAP ? size - (size > 0) : 1].key;
    }
    for (size_t j = 0; j < passed_count; j++) {
        const size_t i = passed[is_backward ? passed_count - 1 - j : j], group = block->groups[i];
        entry row = {st_branchless_key(&all.order, block->bits[i]), block->first + (int64_t)i};
        if (block->has_nulls && block->is_null[i]) row = (entry){all.order.nan_key, row.row + null_bias};
        entry *heap = heap_of(&all, group, &size);
        ST_INVARIANT(group < all.groups);
        if (size == 0) continue;
        insertions += (size_t)offer(heap, size, row);
        all.bounds[group] = bound_of(&all.order, heap[0], first_unread);
    }
    return insertions;
}

/* ---- The order of the blocks ---- */

typedef struct heap_pass {
    const heaps *all;     /* of the slice */
    uint32_t first_group; /* of the slice */
    st_keyed_reader reader;
    int64_t length, entries; /* the rows of the stripe, and the entries of all its slices */
    int64_t first, end;      /* the rows that neither end of the pass has reached */
    int64_t insertions_left; /* of the coarse-to-fine sweeps, which are abandoned if it is negative */
} heap_pass;

/* Reads a block, and numbers its groups within the slice. The rows of other slices go to the extra group. */
static st_status read_block(heap_pass *pass, int64_t first, int64_t end, int is_backward) {
    const st_status status = st_keyed_read(&pass->reader, first, end, is_backward);
    if (status != ST_OK || pass->all->groups == pass->reader.rows->groups) return status;
    const uint32_t first_group = pass->first_group, extra = (uint32_t)pass->all->groups;
    uint32_t *const groups = pass->reader.block.groups;
    for (size_t i = 0, count = pass->reader.block.count; i < count; i++)
        groups[i] = groups[i] - first_group < extra ? groups[i] - first_group : extra;
    return ST_OK;
}

/*
 * Adds rows from one end until there are too many insertions. In random order, row t enters with a probability of entries / t if the groups
 * are interleaved. If each group is contiguous, the same number of insertions is spread evenly over the rows.
 */
static st_status add_from_end(heap_pass *pass, int is_backward) {
    enum { MIN_TOLERATED = 1024 };
    const st_keyed_block *block = &pass->reader.block;
    const double rows = (double)pass->length, entries = (double)pass->entries, own = (double)entries_of(pass->all);
    const double even_rate = entries / (rows + 1) * (1 + log((rows + 1) / (entries + 1))), tolerated = (double)MIN_TOLERATED + own / 4;
    for (double added = 0, excess = 0; pass->first < pass->end && excess <= tolerated;) {
        const st_status status = read_block(pass, pass->first, pass->end, is_backward);
        if (status != ST_OK) return status;
        if (is_backward)
            pass->end = block->first;
        else
            pass->first += (int64_t)block->count;
        ST_INVARIANT(pass->first <= pass->end);
        added += (double)block->count;
        const double allowed = 1.5 * (double)block->count * (own / added + even_rate);
        excess += (double)add_block(pass->all, block, is_backward, pass->first) - allowed;
        if (excess < 0) excess = 0;
    }
    return ST_OK;
}

enum { SWEEP_RATIO = 4 };

/* Adds one block's worth of rows per `spacing` rows, but not those of the previous sweep. */
static st_status sweep(heap_pass *pass, int64_t spacing, int is_first) {
    const heaps *all = pass->all;
    const st_keyed_block *block = &pass->reader.block;
    for (size_t group = 0, size; group < all->groups; group++) {
        const entry *heap = heap_of(all, group, &size);
        if (size > 0) all->bounds[group] = bound_of(&all->order, heap[0], pass->first);
    }
    for (int64_t start = pass->first, number = 0; start < pass->end && pass->insertions_left >= 0; start += spacing, number++) {
        if (!is_first && number % SWEEP_RATIO == 0) continue;
        const int64_t end = pass->end - start < ST_KEYED_BLOCK ? pass->end : start + ST_KEYED_BLOCK;
        for (int64_t row = start; row < end;) {
            const st_status status = read_block(pass, row, end, 0);
            if (status != ST_OK) return status;
            row += (int64_t)block->count;
            pass->insertions_left -= (int64_t)add_block(all, block, 0, row);
        }
    }
    return ST_OK;
}

/* The first sweep has about as many rows as the heaps have entries. */
static st_status add_coarse_to_fine(heap_pass *pass) {
    const int64_t blocks = pass->entries / ST_KEYED_BLOCK + 1;
    int64_t spacing = ST_KEYED_BLOCK;
    while (spacing * SWEEP_RATIO <= (pass->end - pass->first) / blocks) spacing *= SWEEP_RATIO;
    st_status status = sweep(pass, spacing, 1);
    for (spacing /= SWEEP_RATIO; spacing >= ST_KEYED_BLOCK && status == ST_OK; spacing /= SWEEP_RATIO) status = sweep(pass, spacing, 0);
    return status;
}

/* Adds all rows of a pass that has not begun. Returns ST_E_CAPACITY if the sweeps need too many insertions. */
static st_status fill_heaps(const st_keyed_rows *rows, heap_pass *pass) {
    const int64_t first = pass->first, end = pass->end;
    st_keyed_reader_init(rows, &pass->reader);
    st_status status = add_from_end(pass, 0);
    if (status != ST_OK) return status;
    status = add_from_end(pass, 1);
    if (status == ST_OK && pass->first < pass->end) status = add_coarse_to_fine(pass);
    if (status == ST_OK) return pass->insertions_left >= 0 ? ST_OK : ST_E_CAPACITY;
    if (status == ST_E_STATE) return status;
    const st_status first_error = st_keyed_visit(rows, first, end, NULL, NULL); /* an earlier row may be invalid too */
    return first_error != ST_OK ? first_error : status;
}

/* ---- Selecting with heaps ---- */

/* Removes the bias of a null, whatever its sign. */
static int64_t row_of(entry kept) { return kept.row & (NULL_BIAS - 1); }

/* Writes the rows of a heap's window. For MidK, the heap holds the entire group. */
static void write_rows(const st_rank_request *request, entry *heap, size_t size, size_t width, int64_t *indices) {
    ST_INVARIANT(is_max_heap(heap, size));
    (size <= ST_SMALL_HEAP ? reverse : sort_heap)(heap, size);
    while (size > 0 && heap[size - 1].row == VACANT.row) size--;
    const st_window window = st_window_of(request, size);
    const size_t count = window.hi - window.lo;
    ST_INVARIANT(window.hi <= size && count <= width);
    heap += window.lo;
    if (request->order == ST_UNSORTED) {
        for (size_t i = 0; i < count; i++) heap[i] = (entry){0, row_of(heap[i])};
        for (size_t i = count / 2; i-- > 0;) sift_down(heap, count, i, heap[i]);
        sort_heap(heap, count);
    }
    for (size_t i = 0; i < width; i++) indices[i] = i < count ? row_of(heap[i]) : -1;
}

int64_t st_kept_of(const st_rank_request *request) {
    if (request->kind == ST_MIDK) return INT64_MAX;
    return request->kind == ST_WINDOW ? request->hi : request->k;
}

/* The number of rows for each entry, if every heap has `kept`. */
static int64_t rows_per_entry(const st_keyed_rows *rows, int64_t kept) { return rows->count / (int64_t)rows->groups / kept; }

/* ---- Dividing the work among threads ---- */

/*
 * Costs, in units of the time to read and filter a row. They fit the cases "top 3 by" of bench/scaling/run.py, also with other k,
 * on an AMD EPYC with AVX2.
 */
enum {
    SMALL_HEAP_COST = 8, /* of an insertion */
    LEVEL_COST = 7,      /* of an insertion into a larger heap, for each level */
    MISS_COST = 8,       /* added to an insertion if the heaps do not fit the cache */
    ENTRY_COST = 4       /* of clearing and merging an entry of another stripe */
};

/* Waking threads, and moving the codes to their caches. Set by hand, so that two threads of that CPU do not lose at 140,000 rows. */
static const double THREADS_COST = 100000;

/* If a sixteenth of the groups has SKEWED_PERCENT of the rows, most heaps stay nearly empty, and the insertions are so many times fewer. */
enum { SKEWED_PERCENT = 85, SKEWED_SAVING = 4 };

typedef struct workload {
    double rows, groups, entries;
    double insertion_cost;
    int is_sorted; /* by group, so that stripes have few groups in common */
} workload;

typedef struct division {
    int32_t stripes, slices;
    double time, serial_time; /* estimates: with these threads, and with one */
} division;

static int levels_of(int64_t kept) { return 64 - __builtin_clzll((uint64_t)kept); }

/* Of n rows in random order, about k (1 + ln(n / k)) enter a heap of k. */
static double insertions_of(double rows, double entries) { return rows <= entries ? rows : entries * (1 + log(rows / entries)); }

static double time_of(const workload *work, double stripes, double slices) {
    const double insertions =
        work->is_sorted ? insertions_of(work->rows, work->entries) / stripes : insertions_of(work->rows / stripes, work->entries);
    const double longest_slice = ceil(work->groups / slices) / work->groups;
    const double merge_insertions = work->is_sorted ? 0 : work->entries * log(stripes);
    const double merge = merge_insertions * work->insertion_cost + (stripes - 1) * work->entries * ENTRY_COST;
    return work->rows / stripes + insertions * longest_slice * work->insertion_cost + merge / fmin(stripes * slices, work->groups);
}

static workload workload_of(const st_keyed_rows *rows, int64_t kept) {
    const int64_t size = rows_per_entry(rows, kept) > 0 ? kept : rows->count / (int64_t)rows->groups + 1;
    double cost = size <= ST_SMALL_HEAP ? SMALL_HEAP_COST : LEVEL_COST * levels_of(size);
    if (rows->groups > ST_MAX_CACHED_GROUPS) cost += MISS_COST;
    if (st_has_frequent_groups(rows, rows->groups / 16, SKEWED_PERCENT)) cost /= SKEWED_SAVING;
    return (workload){(double)rows->count, (double)rows->groups, (double)rows->groups * (double)size, cost, st_seems_sorted_by_group(rows)};
}

/* Twice the threads must save a fifth of the time, or they would mostly repeat each other's work. So this minimizes time^3 x threads. */
static division divide(const st_keyed_rows *rows, int64_t kept) {
    enum { MAX_SLICES = 8 };
    enum { MAX_TIME_PERCENT = 85, MAX_WORK_PERCENT = 220 }; /* of one thread's */
    const int32_t threads = rows->workers.threads;
    if (threads <= 1) return (division){1, 1, 0, 0};
    const workload work = workload_of(rows, kept);
    /* The heaps of all stripes together have no more entries than there are rows. */
    const int32_t max_stripes = st_workers_for(rows->workers, rows_per_entry(rows, kept), 1).threads;
    division best = {1, 1, time_of(&work, 1, 1), time_of(&work, 1, 1)};
    for (int32_t slices = 1; slices <= MAX_SLICES && (size_t)slices <= rows->groups; slices++) {
        for (int32_t stripes = 1; stripes <= max_stripes && stripes * slices <= threads; stripes++) {
            const double time = time_of(&work, stripes, slices), ratio = time / best.time;
            if (time + THREADS_COST > best.serial_time * MAX_TIME_PERCENT / 100) continue;
            if (100 * time * stripes * slices > MAX_WORK_PERCENT * best.serial_time) continue;
            if (ratio * ratio * ratio * stripes * slices < best.stripes * best.slices)
                best = (division){stripes, slices, time, best.serial_time};
        }
    }
    return best;
}

int st_heaps_beat(const st_keyed_rows *rows, const st_rank_request *request, int added_cost) {
    enum { FEW_GROUPS = 64, MAX_GROUPS = 1 << 18 };
    if (rows->groups <= FEW_GROUPS) return 1;
    if (rows->groups > MAX_GROUPS) return 0;
    const division best = divide(rows, st_kept_of(request));
    return best.time * rows->workers.threads <= best.serial_time + added_cost * (double)rows->count;
}

/* ---- Running the threads ---- */

typedef struct heap_job {
    const st_keyed_rows *rows;
    const st_rank_request *request;
    heaps first; /* of the first thread. The bounds of the other threads, and the entries of the other stripes, follow */
    size_t bound_pitch, entry_pitch;
    int64_t stripes, slices;
    size_t groups_per_item; /* of the output */
    int64_t *indices;
} heap_job;

static void count_rows(void *argument, const st_keyed_block *block) {
    int64_t *const counts = argument;
    for (size_t i = 0; i < block->count; i++) counts[block->groups[i]]++;
}

/* Gives each heap `kept` entries, or only as many as its group has rows if that would take more memory than the input. */
static st_status lay_out_heaps(const st_keyed_rows *rows, int64_t kept, heaps *all) {
    int64_t *const starts = all->starts;
    const int is_uniform = rows_per_entry(rows, kept) > 0;
    all->uniform_size = is_uniform ? (size_t)kept : 0;
    memset(starts, 0, (rows->groups + 2) * sizeof *starts); /* skipped rows are counted too */
    const st_status status = is_uniform ? ST_OK : st_keyed_visit(rows, 0, rows->count, count_rows, starts + 1);
    for (size_t i = 0; i < rows->groups; i++) starts[i + 1] = starts[i] + (is_uniform || starts[i + 1] > kept ? kept : starts[i + 1]);
    return status;
}

/* Returns the empty heaps of one thread, for the groups [first, end). */
static heaps clear_slice(const heap_job *job, size_t item, size_t first, size_t end) {
    heaps slice = job->first;
    slice.groups = end - first;
    slice.bounds += item * job->bound_pitch;
    slice.starts += first;
    slice.entries += item / (size_t)job->slices * job->entry_pitch;
    for (int64_t i = slice.starts[0], last = slice.starts[slice.groups]; i < last; i++) slice.entries[i] = VACANT;
    for (size_t i = 0; i <= slice.groups; i++) slice.bounds[i] = i < slice.groups ? UINT64_MAX : 0;
    slice.entries += first * slice.uniform_size; /* such heaps are found without starts */
    return slice;
}

static st_status fill_slice(void *argument, int64_t item, int32_t worker) {
    const heap_job *job = argument;
    const st_keyed_rows *rows = job->rows;
    const int64_t stripe = item / job->slices, number = item % job->slices, groups = (int64_t)rows->groups, kept = st_kept_of(job->request);
    const size_t first_group = (size_t)st_stripe_start(groups, job->slices, number);
    const heaps slice = clear_slice(job, (size_t)item, first_group, (size_t)st_stripe_start(groups, job->slices, number + 1));
    heap_pass pass; /* an initializer would clear the reader's block twice */
    (void)worker;
    pass.all = &slice;
    pass.first_group = (uint32_t)first_group;
    pass.first = st_stripe_start(rows->count, job->stripes, stripe);
    pass.end = st_stripe_start(rows->count, job->stripes, stripe + 1);
    pass.length = pass.end - pass.first;
    pass.entries = entries_of(&job->first);
    const int may_give_up = kept > ST_SMALL_HEAP && !rows->has_integer_nulls; /* sorting cannot rank those */
    pass.insertions_left = may_give_up ? pass.length * MAX_LEVELS_PER_ROW / levels_of(kept) : INT64_MAX;
    return fill_heaps(rows, &pass);
}

static st_status merge_and_write(void *argument, int64_t item, int32_t worker) {
    const heap_job *job = argument;
    const size_t width = (size_t)st_request_width(job->request), first = (size_t)item * job->groups_per_item;
    (void)worker;
    for (size_t group = first, size; group < st_min(first + job->groups_per_item, job->first.groups); group++) {
        entry *const heap = heap_of(&job->first, group, &size);
        for (size_t stripe = 1; stripe < (size_t)job->stripes; stripe++)
            for (size_t i = 0; i < size; i++) (void)offer(heap, size, heap[stripe * job->entry_pitch + i]);
        write_rows(job->request, heap, size, width, job->indices + group * width);
    }
    return ST_OK;
}

static st_status run_heaps(heap_job *job) {
    enum { ENTRIES_PER_ITEM = 1 << 12, ENTRIES_PER_LINE = 64 / sizeof(entry) };
    const st_keyed_rows *rows = job->rows;
    const uint64_t count = (uint64_t)job->first.starts[rows->groups], stripes = (uint64_t)job->stripes;
    const uint64_t pitch = count + ENTRIES_PER_LINE;
    const uint64_t bytes = stripes * pitch * sizeof(entry);
    job->first.entries = bytes > PTRDIFF_MAX ? NULL : st_allocate(rows->host, (size_t)bytes);
    if (job->first.entries == NULL) return st_fail(ST_E_MEMORY, "no memory for the best rows of %zu groups", rows->groups);
    job->entry_pitch = (size_t)pitch;
    job->groups_per_item = (size_t)(ENTRIES_PER_ITEM / (stripes * (count / rows->groups + 1))) + 1;
    st_status status = st_run_tasks(rows->workers, job->stripes * job->slices, fill_slice, job);
    if (status == ST_OK)
        status = st_run_tasks(rows->workers, (int64_t)((rows->groups - 1) / job->groups_per_item + 1), merge_and_write, job);
    st_release(rows->host, job->first.entries, (size_t)bytes);
    return status;
}

st_status st_rank_by_heaps(const st_keyed_rows *rows, const st_rank_request *request, int64_t *indices, int *is_complete) {
    enum { BOUNDS_PER_LINE = 64 / sizeof(uint64_t) };
    const division shares = divide(rows, st_kept_of(request));
    const size_t threads = (size_t)shares.stripes * (size_t)shares.slices;
    if (threads > 1) ST_NOTE_PATH(shares.slices > 1 ? "groups/heap_slices" : "groups/heap_stripes");
    heap_job job = {.rows = rows,
                    .request = request,
                    .first = {st_order_of(rows->dtype, st_window_of(request, 0).descending, request->nan_rule), .groups = rows->groups},
                    .bound_pitch = rows->groups / (size_t)shares.slices + 2 + BOUNDS_PER_LINE,
                    .stripes = shares.stripes,
                    .slices = shares.slices};
    const uint64_t bytes = ((uint64_t)threads * job.bound_pitch + rows->groups + 2) * sizeof(uint64_t);
    job.indices = indices;
    job.first.bounds = bytes > PTRDIFF_MAX ? NULL : st_allocate(rows->host, (size_t)bytes);
    if (job.first.bounds == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu groups", rows->groups);
    job.first.starts = (int64_t *)job.first.bounds + threads * job.bound_pitch;
    st_status status = lay_out_heaps(rows, st_kept_of(request), &job.first);
    if (status == ST_OK) status = run_heaps(&job);
    st_release(rows->host, job.first.bounds, (size_t)bytes);
    *is_complete = status == ST_OK;
    return status == ST_E_CAPACITY ? ST_OK : status;
}
