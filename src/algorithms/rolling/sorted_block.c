/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sorted_block.c - see sorted_block.h. */
#include "rolling/sorted_block.h"

#include <math.h>
#include <string.h>

#include "base/dispatch.h"
#include "base/fail.h"
#include "base/inline.h"
#include "base/invariant.h"
#include "base/slow_instructions.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "engine/scratch.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "rank/quantile_math.h"

/* ---- Preparing a job ---- */

/* Windows with fewer than min_count numbers give NaN. Their targets only keep the search near the quantile. */
int st_place_quantile(const st_rolling_job *job, double q, int64_t first, int64_t end, uint32_t *targets, double *weights) {
    int may_interpolate = 0;
    for (int64_t n = first; n < end; n++) {
        /* The estimate of `below` remains only for windows with too few numbers. */
        int64_t below = n == 0 ? 0 : (int64_t)((double)(n - 1) * q);
        int64_t above;
        weights[n] = 0;
        if (n >= job->request.min_count) st_quantile_place_unchecked(job->request.method, q, n, &below, &above, &weights[n]);
        ST_INVARIANT(below + (weights[n] > 0) < n || n == 0);
        targets[n] = (uint32_t)below;
        may_interpolate |= weights[n] > 0;
    }
    return may_interpolate;
}

st_status st_block_scratch_acquire(const st_rolling_job *job, int32_t workers, uint64_t worker_bytes, st_block_scratch *scratch) {
    const int64_t count = job->request.count;
    const int64_t entries = st_rolling_min(job->window, job->request.cols) + 1;
    const double quantile_bytes = (double)entries * (sizeof(double) + sizeof(uint32_t)) + sizeof(st_quantile_places);
    const double bytes = (double)worker_bytes * workers + (double)count * quantile_bytes;

    /* One allocation has the workers' memory, then the weights, the places and the targets of all quantiles. */
    char *memory = bytes < (double)PTRDIFF_MAX ? st_scratch_acquire(st_context_of(job->resources), (size_t)bytes) : NULL;
    if (memory == NULL) return st_fail(ST_E_MEMORY, "no memory for %.0f bytes of scratch; use a smaller window or fewer threads", bytes);

    double *weights = (void *)(memory + worker_bytes * (uint64_t)workers);
    st_quantile_places *places = (void *)(weights + count * entries);
    uint32_t *targets = (void *)(places + count);

    for (int64_t i = 0; i < count; i++, targets += entries, weights += entries)
        places[i] = (st_quantile_places){targets, weights, st_place_quantile(job, job->q[i], 0, entries, targets, weights)};
    *scratch = (st_block_scratch){memory, worker_bytes, places};
    return ST_OK;
}

st_status st_plan_shared_sort(const st_rolling_job *job, int64_t blocks, int64_t length, int32_t threads, st_plan *plan,
                              uint64_t *workspace_bytes) {
    st_context *context = st_context_of(job->resources);
    st_rank_request request;
    uint64_t bytes = 0;
    st_rank_request_init(&request, ST_BOTTOMK, blocks, length, length);
    request.dtype = job->request.dtype;
    request.index_dtype = ST_I32;
    request.outputs = ST_OUT_INDICES;
    request.threads = threads;

    st_status status = st_plan_request(context, &request, "cpu", NULL, plan);
    if (status == ST_OK) status = st_rank_workspace(context, plan, &bytes);
    if (bytes > *workspace_bytes) *workspace_bytes = bytes;
    return status;
}

const st_slide_kernels *st_slide_kernels_for(st_isa isa) {
    if (st_has_slow_pdep()) return &st_slide_portable; /* every build has them */
    return ST_FOR_ISA(isa, &st_slide_portable, &st_slide_portable, &st_slide_avx2, &st_slide_avx2);
}

/* True only if `order` is a permutation. */
static inline int is_inverse(const uint32_t *order, const uint32_t *ranks, uint32_t length) {
    for (uint32_t rank = 0; rank < length; rank++)
        if (order[rank] >= length || ranks[order[rank]] != rank) return 0;
    return 1;
}

int64_t st_rank_block(const st_rolling_job *job, const st_sorted_block *block, uint32_t *ranks) {
    const uint32_t *order = block->order;
    const uint32_t length = (uint32_t)block->length;
    for (uint32_t rank = 0; rank < length; rank++) ranks[order[rank]] = rank;
    ST_INVARIANT(is_inverse(order, ranks, length));
    return st_count_block_numbers(job, block);
}

/* NaN sorts last, so bisection finds the first. */
int64_t st_count_block_numbers(const st_rolling_job *job, const st_sorted_block *block) {
    const uint32_t *order = block->order;
    int64_t low = 0;
    int64_t high = block->length;
    /* The first probe is the last element, which settles a block without NaN at once. */
    for (int64_t probe = high - 1; low < high; probe = (low + high) / 2) {
        if (isnan(st_element_load(job->request.dtype, block->elements + order[probe] * job->size)))
            high = probe;
        else
            low = probe + 1;
    }
    return low;
}

/* ---- From ranks to results ---- */

/* Only a window without enough numbers has a rank beyond the block, and any element will do for it. */
INLINE void gather_sized(size_t size, const st_sorted_block *block, const uint32_t *ranks, int64_t count, char *to) {
    const char *elements = block->elements;
    const uint32_t *order = block->order;
    const uint32_t last = (uint32_t)block->length - 1;
    for (size_t i = 0; i < (size_t)count; i++) memcpy(to + i * size, elements + order[ranks[i] < last ? ranks[i] : last] * size, size);
}

static void gather(const st_rolling_job *job, const st_sorted_block *block, const uint32_t *ranks, int64_t count, void *to) {
    switch (job->size) {
        case 1: gather_sized(1, block, ranks, count, to); break;
        case 2: gather_sized(2, block, ranks, count, to); break;
        case 4: gather_sized(4, block, ranks, count, to); break;
        default: gather_sized(8, block, ranks, count, to); break;
    }
}

INLINE void clear_sized(size_t size, const st_rolling_job *job, const uint32_t *counts, size_t windows, char *to) {
    const uint32_t min_count = (uint32_t)job->request.min_count;
    uint64_t element;
    st_element_store(job->result, &element, NAN);
    const uint64_t nan = st_load_bits(size, &element);

    for (size_t i = 0; i < windows; i++) {
        const uint64_t bits = st_load_bits(size, to + i * size);
        st_store_bits(size, bits ^ ((bits ^ nan) & -(uint64_t)(counts[i] < min_count)), to + i * size);
    }
}

/* Writes NaN for the windows with too few numbers. In windows of one size, counts change by at most one, so the scan skips ahead. */
static void clear_incomplete(const st_rolling_job *job, const uint32_t *counts, int64_t windows, char *to) {
    const int64_t min_count = job->request.min_count;
    int64_t first = 0;
    while (first < windows && counts[first] >= min_count) first += job->window > 0 ? counts[first] - min_count + 1 : 1;
    if (first >= windows || !st_is_float(job->result)) return;

    const size_t rest = (size_t)(windows - first);
    switch (job->result_size) { /* of a float */
        case 2: clear_sized(2, job, counts + first, rest, to + first * 2); break;
        case 4: clear_sized(4, job, counts + first, rest, to + first * 4); break;
        default: clear_sized(8, job, counts + first, rest, to + first * 8); break;
    }
}

/* A weight of 0 gives the lower element, whatever the other one is. A mask selects it, because the weights are unpredictable. */
INLINE void interpolate_as_pandas(int is_midpoint, st_window_pairs pairs, size_t count, char *restrict results) {
    const char *restrict below = pairs.below;
    const char *restrict above = pairs.above;
    const double *restrict weights = pairs.weights;
    for (size_t i = 0; i < count; i++) {
        double low;
        double high;
        memcpy(&low, below + i * sizeof(double), sizeof low);
        memcpy(&high, above + i * sizeof(double), sizeof high);
        const double between = is_midpoint ? (low + high) / 2 : low + (high - low) * weights[i];
        const uint64_t is_low = -(uint64_t)(weights[i] == 0);
        st_store_bits(sizeof(double), (st_load_bits(sizeof(double), &low) & is_low) | (st_load_bits(sizeof(double), &between) & ~is_low),
                      results + i * sizeof(double));
    }
}

void st_interpolate_windows(const st_rolling_job *job, st_window_pairs pairs, size_t count, void *results) {
    const st_quantile_kernels *kernels = st_quantile_kernels_for(job->resources->isa);
    if (pairs.weight == 0 && !st_is_float(pairs.dtype)) {
        kernels->interpolate(pairs.dtype, pairs.below, NULL, NULL, count, results); /* only converts */
        return;
    }

    /* Try the kernel for one weight in all windows. The others need a weight for each window. */
    if (!job->rounds_as_pandas && kernels->interpolate_evenly(pairs.dtype, pairs.below, pairs.above, pairs.weight, count, results)) return;
    for (size_t i = 0; i < (pairs.weight != ST_WEIGHTS_DIFFER ? count : 0); i++) pairs.weights[i] = pairs.weight;

    if (!job->rounds_as_pandas)
        kernels->interpolate(pairs.dtype, pairs.below, pairs.above, pairs.weights, count, results);
    else if (job->request.method == ST_QUANTILE_MIDPOINT)
        interpolate_as_pandas(1, pairs, count, results);
    else
        interpolate_as_pandas(0, pairs, count, results);
}

/* `weights` has one for each count of numbers in a window. */
static void interpolate(const st_rolling_job *job, const double *weights, const st_slide_output *found, size_t count, st_slide_chunk *chunk,
                        void *results) {
    st_window_pairs pairs = {job->request.dtype, chunk->low, chunk->low, .weight = 0, .weights = chunk->weights};
    if (found->above != NULL) {
        pairs.above = chunk->high;
        pairs.weight = found->counts == NULL ? weights[job->window] : ST_WEIGHTS_DIFFER; /* all full windows have one weight */
        for (size_t i = 0; i < (found->counts != NULL ? count : 0); i++) chunk->weights[i] = weights[found->counts[i]];
    }
    st_interpolate_windows(job, pairs, count, results);
}

void st_evaluate_ranks(const st_rolling_job *job, const st_sorted_block *block, const st_quantile_places *places,
                       const st_slide_output *found, int64_t count, st_slide_chunk *chunk, void *results) {
    /* Without interpolation or conversion, the results are the elements themselves. */
    if (found->above == NULL && job->result == job->request.dtype) {
        gather(job, block, found->below, count, results);
    } else {
        gather(job, block, found->below, count, chunk->low);
        if (found->above != NULL) gather(job, block, found->above, count, chunk->high);
        interpolate(job, places->weights, found, (size_t)count, chunk, results);
    }
    if (found->counts != NULL) clear_incomplete(job, found->counts, count, results);
}

/* Bursts avoid a branch, and the next result overwrites the excess. */
INLINE void repeat_sized(size_t size, const char *results, const uint32_t *offsets, int64_t count, char *to, ptrdiff_t stride) {
    enum { BURST = 16 }; /* the results that are written at a time, if they are contiguous */
    const size_t limit = stride == 1 ? offsets[count] : 0;
    for (int64_t i = 0; i < count; i++) {
        const uint64_t bits = st_load_bits(size, results + (size_t)i * size);
        const size_t end = offsets[i + 1];
        size_t col = offsets[i];

        for (; col < end && col + BURST <= limit; col += BURST)
            for (size_t j = 0; j < BURST; j++) st_store_bits(size, bits, to + (col + j) * size);
        for (; col < end; col++) st_store_bits(size, bits, to + (ptrdiff_t)(col * size) * stride);
    }
}

void st_repeat_results(const st_rolling_job *job, const void *results, const uint32_t *offsets, int64_t count, char *to) {
    const ptrdiff_t stride = (ptrdiff_t)job->request.value_col_stride;
    switch (job->result_size) {
        case 1: repeat_sized(1, results, offsets, count, to, stride); break;
        case 2: repeat_sized(2, results, offsets, count, to, stride); break;
        case 4: repeat_sized(4, results, offsets, count, to, stride); break;
        default: repeat_sized(8, results, offsets, count, to, stride); break;
    }
}
