/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* filter_sizes.c - balances the filter's sample against the candidates that it lets through. */
#include "gpu_plan/methods/filter_sizes.h"

#include <string.h>

/* Of the sample and the sweep, and of the bucket sort. */
enum {
    SWEEP_PER_THREAD = 300,
    PER_DRAW = 60,
    PER_ELEMENT = 8,
    PER_BYTE = 2,
    PER_WIDE_ELEMENT = 50,
    PER_CANDIDATE = 60,
    SWEEP_BARRIERS = 8
};
enum {
    PER_GROUP = 14000,
    SORT_PER_THREAD = 400,
    PER_ENTRY = 70,
    HELD = 8,
    PER_OUTPUT = 200,
    OUTPUTS_PER_INSTRUCTION = 30,
    SORT_BARRIERS = 7
};

enum {
    MIN_DRAWS = 64,
    MAX_DRAWS = 4096,
    MAX_PIECE_COLS = 1 << 18, /* keeps a workgroup's loops short, which software drivers need */
    MAX_UNSAMPLED = 2048,     /* so few entries are sorted by buckets in less time than a sample's barriers take */
    CANDIDATES_PER_DRAW = 2   /* that cost as much: a draw fetches a whole sector of memory */
};

/* How far the sample's rank for a share of the entries may be off, as in sample_ranks of sample.wgsl. */
static double margin_of(double draws, double share) { return 4 * sqrt(draws * share * (1 - share)) + 2; }

static st_gpu_filter_sizes sizes_with(int64_t draws, int64_t count, int64_t lo, int64_t hi) {
    const double drawn = (double)draws, below = (double)lo / (double)count, within = (double)hi / (double)count;
    const double first = fmax(drawn * below - margin_of(drawn, below), 0), stretch = (double)count / drawn;
    const double between = fmin(drawn * within + margin_of(drawn, within) + 1, drawn) - first;
    /* The bounds are the edges of buckets, and the gaps between draws vary. */
    const double widened = between + (first > 0 ? 2 : 1) * (between / 8 + 2), unlucky = widened + 4 * sqrt(widened) + 8;
    return (st_gpu_filter_sizes){.draws = draws,
                                 .is_two_sided = first > 0,
                                 .candidates = (int64_t)(between * stretch),
                                 .list_slots = (int64_t)fmin(unlucky * stretch, (double)count)};
}

st_gpu_filter_sizes st_gpu_filter_sizes_of(int64_t count, int64_t lo, int64_t hi) {
    st_gpu_filter_sizes best = {.candidates = count};
    /* A sample's candidate is also swept and listed, which doubles its cost. */
    int64_t least_work = count <= MAX_UNSAMPLED ? 0 : count / 2;
    for (int64_t draws = MIN_DRAWS; draws <= MAX_DRAWS && draws * CANDIDATES_PER_DRAW < least_work; draws *= 2) {
        const st_gpu_filter_sizes sizes = sizes_with(draws, count, lo, hi);
        const int64_t work = draws * CANDIDATES_PER_DRAW + sizes.candidates;
        if (work >= least_work) continue;
        best = sizes;
        least_work = work;
    }
    return best;
}

st_gpu_filter_sizes st_gpu_filter_row_sizes(const st_rank_request *request) {
    const int64_t kept = st_gpu_kept(request);
    return st_gpu_filter_sizes_of(request->cols, kept - st_request_width(request), kept);
}

int64_t st_gpu_sampled_place(int64_t count, int64_t draws, int64_t draw) {
    uint32_t hash = (uint32_t)(draw + 1) * 0x9e3779b9U;
    hash = (hash ^ (hash >> 15)) * 0x85ebca6bU;
    const int64_t stretch = count / draws;
    return draw * count / draws + ((hash >> 20) * stretch >> 12) + ((hash >> 8 & 0xfff) * (stretch >> 12) >> 12);
}

/* Pieces that share a sample: a power of two that divides the workgroup, with about one of them for each compute unit. */
static int64_t sharing_pieces(const st_rank_request *request, const st_choice *choice, int64_t units) {
    enum { MAX_PIECES = 64, MIN_COLS = 1024 /* a block of the sweep */, COLS_PER_THREAD = 16 };
    const int64_t min_cols = choice->ch > MIN_COLS ? choice->ch : MIN_COLS;
    int64_t pieces = 1;
    while (pieces < MAX_PIECES && choice->wg % (2 * pieces) == 0 && request->cols / (2 * pieces) >= min_cols) {
        const int is_worth_it = 4 * pieces <= 3 * units / request->rows && request->cols / (2 * pieces) >= COLS_PER_THREAD * choice->wg;
        if (pieces > 1 && !is_worth_it && request->cols / pieces <= MAX_PIECE_COLS) break;
        pieces *= 2;
    }
    return pieces;
}

/*
 * Pieces that select by themselves. Reading cols / pieces columns takes a workgroup about as long as merging pieces * kept entries if
 * pieces = sqrt(cols / kept). Each pays for a sample and a sort, so there are no more than run at once, unless they would be very long.
 */
static int64_t merged_pieces(const st_rank_request *request, const st_choice *choice, int64_t units) {
    const double cols = (double)request->cols, resident = (double)units * fmax(floor((double)ST_GPU_FILTER_RESIDENT / choice->wg), 1);
    const double wanted = fmax(resident / (double)request->rows, cols / MAX_PIECE_COLS);
    return (int64_t)fmax(fmin(wanted, ceil(sqrt(cols / (double)st_gpu_kept(request)))), 2);
}

st_gpu_filter_split st_gpu_filter_split_of(const st_rank_request *request, const st_choice *choice, int64_t units, int must_split) {
    enum { LONG_PIECE = 1 << 16, COLS_PER_KEPT = 128 /* with fewer, a piece sorts for longer than it sweeps */ };
    if (!choice->use_2ce && !must_split) return (st_gpu_filter_split){.pieces = 1};
    const int64_t known_units = st_gpu_units(units);
    const st_gpu_filter_split merged = {.pieces = merged_pieces(request, choice, known_units)};
    if (must_split) return merged;
    const int64_t kept = st_gpu_kept(request);
    const int64_t pieces = st_gpu_filter_row_sizes(request).draws > 0 ? sharing_pieces(request, choice, known_units) : 1;
    /* Without a shared sample, merging is the only way to use two dispatches. With one, it is the faster way for long pieces. */
    if (pieces == 1 && kept <= ST_GPU_FILTER_MAX_RANKS) return merged;
    const int64_t piece_cols = request->cols / pieces;
    if (kept <= ST_GPU_FILTER_MAX_RANKS && piece_cols > LONG_PIECE && piece_cols > kept * COLS_PER_KEPT) return merged;
    return (st_gpu_filter_split){.pieces = pieces, .shares_sample = pieces > 1};
}

/* ---- the estimate ---- */

/* The sample and the sweep, over a share of the `cols` columns that `sizes` are for. */
static void add_sweep(const st_rank_request *request, const st_gpu_filter_sizes *sizes, double cols, double share, st_gpu_effort *effort) {
    if (sizes->draws == 0) return;
    const double bytes = (double)st_dtype_size(request->dtype),
                 per_element = bytes == 8 ? PER_WIDE_ELEMENT : PER_ELEMENT + PER_BYTE * bytes;
    effort->instructions += effort->threads * SWEEP_PER_THREAD + (double)sizes->draws * PER_DRAW + cols * share * per_element +
                            (double)sizes->candidates * share * PER_CANDIDATE;
    effort->barriers += SWEEP_BARRIERS;
}

/* Entries that the threads cannot hold are read twice. The buckets of a wide window are crowded, so each output takes more. */
static void add_bucket_sort(double entries, double width, st_gpu_effort *effort) {
    const double read_again = fmax(entries - effort->threads * HELD, 0);
    effort->instructions += PER_GROUP + effort->threads * SORT_PER_THREAD + entries * PER_ENTRY + read_again * PER_ENTRY / 2 +
                            width * (PER_OUTPUT + width / OUTPUTS_PER_INSTRUCTION);
    effort->barriers += SORT_BARRIERS;
}

/* All of the filter, for the last `width` of the first `kept` ranks. */
static void add_filter(const st_rank_request *request, int64_t count, int64_t kept, int64_t width, st_gpu_effort *effort) {
    const int64_t hi = kept < count ? kept : count;
    const st_gpu_filter_sizes sizes = st_gpu_filter_sizes_of(count, hi > width ? hi - width : 0, hi);
    add_sweep(request, &sizes, (double)count, 1, effort);
    add_bucket_sort((double)sizes.candidates, (double)width, effort);
}

double st_gpu_filter_ns(const st_gpu_call *call) {
    const st_rank_request *request = call->request;
    const st_device_caps *caps = call->caps;
    const st_gpu_filter_split split = st_gpu_filter_split_of(request, call->choice, caps->compute_units, 0);
    const int64_t kept = st_gpu_kept(request), width = st_request_width(request);
    st_gpu_effort last = st_gpu_for_each_row(call);
    if (split.pieces == 1) {
        add_filter(request, request->cols, kept, width, &last);
        return st_gpu_effort_ns(caps, &last);
    }
    st_gpu_effort pieces = {.groups = last.groups * (double)split.pieces, .threads = last.threads, .bytes = st_gpu_input_bytes(request)};
    last.bytes = st_gpu_output_bytes(request);
    if (split.shares_sample) {
        const st_gpu_filter_sizes sizes = st_gpu_filter_row_sizes(request);
        add_sweep(request, &sizes, (double)request->cols, 1 / (double)split.pieces, &pieces);
        add_bucket_sort((double)sizes.candidates, (double)width, &last);
    } else {
        add_filter(request, (request->cols - 1) / split.pieces + 1, kept, kept, &pieces);
        add_filter(request, split.pieces * kept, kept, width, &last);
    }
    return st_gpu_effort_ns(caps, &pieces) + st_gpu_effort_ns(caps, &last);
}

/* ---- inputs for probes ---- */

/* Overwrites the elements that the sample draws. */
void st_gpu_mislead_filter(const st_rank_request *request, void *row) {
    enum { FEW_KEPT = 16 };
    const int64_t cols = request->cols, draws = st_gpu_filter_row_sizes(request).draws;
    const st_window window = st_window_of(request, (size_t)cols);
    st_order order = st_order_of(request->dtype, window.descending, request->nan_rule);
    if ((int64_t)window.hi > cols - (int64_t)window.lo) order = st_order_reversed(order);
    /* A sample of the row's first entry lets too few through, unless a handful suffice. One of its last lets too many through. */
    if (st_gpu_kept(request) <= FEW_KEPT) order = st_order_reversed(order);
    const size_t size = order.bits / 8;
    char *const elements = row;
    uint64_t least = UINT64_MAX;
    char extreme[sizeof least];
    for (int64_t col = 0; col < cols && draws > 0; col++) {
        const uint64_t key = st_key_of(&order, st_element_bits(elements + (size_t)col * size, order.bits));
        if (key > least) continue;
        least = key;
        memcpy(extreme, elements + (size_t)col * size, size);
    }
    for (int64_t draw = 0; draw < draws; draw++) memcpy(elements + (size_t)st_gpu_sampled_place(cols, draws, draw) * size, extreme, size);
}

/* The candidates lie at the row's end, and rise, so that those that a full list would lose belong to the result. */
void st_gpu_fill_list_limits(void *floats) {
    enum { COLS = ST_GPU_LIMIT_COLS, K = ST_GPU_LIMIT_K, DRAWS = 128, DRAWN = 9, SLOTS = 2415 };
    static const int64_t counts[ST_GPU_LIMIT_ROWS] = {K - 1, K - 1, K, K, SLOTS, SLOTS + 1};
    const float rest = 1, drawn_rest = 2, bound = 1000;
    for (int64_t row = 0; row < ST_GPU_LIMIT_ROWS; row++) {
        float *elements = (float *)floats + row * COLS;
        for (int64_t col = 0; col < COLS; col++) elements[col] = rest;
        for (int64_t draw = 0; draw < DRAWS; draw++)
            elements[st_gpu_sampled_place(COLS, DRAWS, draw)] = draw < DRAWN ? bound + (float)draw : drawn_rest;
        for (int64_t col = COLS - 1 - row, count = DRAWN; count < counts[row]; col--) {
            if (elements[col] != rest) continue;
            elements[col] = bound + (float)col;
            count++;
        }
    }
}
