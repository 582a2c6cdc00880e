/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * long_windows.c - rolling quantiles by sorting overlapping blocks. J. Suomela, "Median filtering is equivalent to sorting" (2014), shows
 * that a sort per block is all the comparing that is needed.
 *
 * A row is cut into blocks of a few windows each, which overlap by one window less one column. A block is sorted once, stably, and each
 * element is replaced by its rank. The window is then a bit set of ranks. For a median of 3:
 *
 *   block    70 20 50 90 10        window      bit set (ranks 0 to 4)   middle member   value
 *   ranks     3  1  2  4  0        70 20 50    . x x x .                2               50
 *                                  20 50 90    . x x . x                2               50
 *                                  50 90 10    x . x . x                2               50
 *
 * The sort is vectorized and a step takes constant time, unlike the O(log window) unpredictable branches of a pair of heaps. Blocks are
 * independent, so threads share them, and all quantiles share the sort. If very long windows leave too few blocks, all threads sort each
 * block together, and then slide over a segment of it each.
 */
#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/invariant.h"
#include "base/tasks.h"
#include "engine/scratch.h"
#include "rolling/sorted_block.h"

enum {
    MAX_BATCH = 16,          /* the most blocks in one call of the sort */
    BATCH_ELEMENTS = 1 << 15 /* a batch takes no further block once it has this many elements */
};

enum { CACHE_LINE = 64 }; /* bytes */

/* One worker's scratch memory. */
struct buffers {
    char *elements;  /* of a batch of blocks */
    uint32_t *order; /* for each block, the columns by rank */
    uint32_t *ranks; /* of one block, with job->before and job->after outside positions around them */
    uint64_t *words; /* of the rank set. Each thread that shares a block has these and a chunk, slider_bytes apart */
    st_slide_chunk *chunk;
    void *workspace;
};

struct blocks {
    const st_rolling_job *job;
    const st_slide_kernels *kernels;
    int64_t length, step; /* a block's elements, and its windows */
    int64_t per_row, total, batch;
    st_plan plans[2]; /* for a full batch, and for the last */
    int32_t sharers;  /* the threads that work on each block */
    uint64_t workspace_bytes, slider_bytes;
    st_block_scratch scratch;
};

struct block {
    int64_t row, start; /* of its elements */
    int64_t first, end; /* the columns whose windows it covers */
    st_sorted_block sorted;
};

/* ---- sizes --------------------------------------------------------------------------------------------------------------- */

static void cut_rows(struct blocks *all) {
    const st_rolling_job *job = all->job;
    const int64_t cols = job->request.cols;

    /* st_block_length gives windows of up to MAX_SHORT_WINDOW short blocks. For the longest of these windows, long blocks are faster. */
    enum {
        MAX_IN_SHORT_BLOCKS = 192, /* the fast sort of short blocks does not repay the overlap of longer windows */
        MAX_SHORT_WINDOW = 256,    /* as in st_block_length */
        BLOCK_WINDOWS = 6          /* the length of a long block, in window lengths */
    };
    const int is_nearly_long = job->window > MAX_IN_SHORT_BLOCKS && job->window <= MAX_SHORT_WINDOW;
    all->length = st_rolling_min(is_nearly_long ? BLOCK_WINDOWS * job->window : st_block_length(job->window), cols);

    /* Spread the windows evenly over the blocks of a row. If the blocks are few, shorten them to the elements that they need. */
    all->step = all->length == cols ? cols : all->length - job->window + 1;
    all->per_row = st_rolling_parts(cols, all->step);
    all->step = st_rolling_parts(cols, all->per_row);
    if (all->per_row < MAX_BATCH) all->length = st_rolling_min(all->step + job->window - 1, cols);
    all->total = all->per_row * job->request.rows;
    all->batch = st_rolling_min(st_rolling_min(MAX_BATCH, st_rolling_parts(BATCH_ELEMENTS, all->length)), all->total);

    /* If long blocks are too few for the threads, several threads work on each block. */
    enum {
        MAX_SHARERS = 16,         /* these make a block about six times as fast; more only add work */
        MAX_SHARED_BLOCKS = 4,    /* a job with more blocks does not share them */
        MIN_THREADS_PER_BLOCK = 3 /* nor does a job with several blocks, and fewer threads than this for each */
    };
    const int has_few_blocks =
        all->total <= MAX_SHARED_BLOCKS && (all->total == 1 || MIN_THREADS_PER_BLOCK * all->total <= job->request.threads);
    all->sharers = has_few_blocks && all->length >= ST_MIN_SHARED_BLOCK ? (int32_t)st_rolling_min(job->request.threads, MAX_SHARERS) : 1;
    all->slider_bytes = (st_rank_set_words((uint32_t)all->length + 2) * sizeof(uint64_t) + sizeof(st_slide_chunk) + (CACHE_LINE - 1)) /
                        CACHE_LINE * CACHE_LINE;
}

static uint64_t lay_out(const struct blocks *all, char *base, struct buffers *buffers) {
    uint64_t used = 0;
    buffers->elements = st_rolling_reserve(base, &used, all->batch * all->length * all->job->size);
    buffers->order = st_rolling_reserve(base, &used, all->batch * all->length * (int64_t)sizeof(uint32_t));
    buffers->ranks = st_rolling_reserve(base, &used, (all->length + all->job->window) * (int64_t)sizeof(uint32_t));
    buffers->words = st_rolling_reserve(base, &used, all->sharers * (int64_t)all->slider_bytes);
    buffers->chunk = base == NULL ? NULL : (void *)((char *)buffers->words + all->slider_bytes - sizeof *buffers->chunk);
    buffers->workspace = st_rolling_reserve(base, &used, (int64_t)all->workspace_bytes);
    return used;
}

/* ---- one block ----------------------------------------------------------------------------------------------------------- */

/* Blocks are numbered in memory order, so that those of a batch share cache lines. */
static struct block block_at(const struct blocks *all, const struct buffers *buffers, int64_t number, int64_t slot) {
    const st_rolling_job *job = all->job;
    const int64_t rows = job->request.rows;
    const int64_t cols = job->request.cols;
    const int is_transposed = st_rolling_is_transposed(job);
    const int64_t first = (is_transposed ? number / rows : number % all->per_row) * all->step;

    return (struct block){.row = is_transposed ? number % rows : number / all->per_row,
                          .start = st_rolling_min(st_rolling_max(first - job->before, 0), cols - all->length),
                          .first = first,
                          .end = st_rolling_min(first + all->step, cols),
                          .sorted = {buffers->elements + slot * all->length * job->size, buffers->order + slot * all->length, all->length}};
}

/* Sorts the blocks in the listed slots, or in all that the plan has. Also ranks the positions outside the row. */
static st_status sort_blocks(const struct blocks *all, const struct buffers *buffers, const st_plan *plan, const int64_t *slots,
                             int64_t count) {
    const st_rolling_job *job = all->job;
    const st_rank_buffers arrays = {.struct_size = sizeof arrays,
                                    .input = buffers->elements,
                                    .row_list = slots,
                                    .row_list_count = count,
                                    .indices = buffers->order,
                                    .workspace = buffers->workspace,
                                    .workspace_size = all->workspace_bytes};

    const uint32_t outside = (uint32_t)all->length + 1;
    for (int64_t i = 0; i < job->before; i++) buffers->ranks[i] = outside;
    for (int64_t i = 0; i < job->after; i++) buffers->ranks[job->before + all->length + i] = outside;

    return st_execute_rank(st_context_of(job->resources), plan, &arrays);
}

static void slide_block(const struct blocks *all, const struct buffers *buffers, const struct block *block, int64_t numbers,
                        int64_t quantile) {
    const st_rolling_job *job = all->job;
    const int64_t stride = job->request.value_col_stride;
    ST_INVARIANT(block->start <= st_rolling_max(block->first - job->before, 0)); /* the block contains all of its windows */
    ST_INVARIANT(block->start + all->length >= st_rolling_min(block->end + job->after, job->request.cols));

    const st_quantile_places *places = &all->scratch.places[quantile];
    st_slide_chunk *chunk = buffers->chunk;
    st_slide slide = {.ranks = buffers->ranks + (block->first - block->start),
                      .lag = (size_t)job->window - 1,
                      .numbers = (size_t)numbers,
                      .targets = places->targets};
    all->kernels->begin(&slide, (uint32_t)all->length, buffers->words, slide.ranks, slide.lag);

    for (int64_t col = block->first; col < block->end && !st_is_stopped(); col += ST_SLIDE_CHUNK) {
        const int64_t count = st_rolling_min(ST_SLIDE_CHUNK, block->end - col);
        /* A chunk of full windows without NaN needs no counts, and has a single weight. */
        const int is_full = numbers == all->length && col >= job->before && col + count + job->after <= job->request.cols;
        const int interpolates = is_full ? places->weights[job->window] > 0 : places->may_interpolate;
        const st_slide_output found = {
            .below = chunk->below, .above = interpolates ? chunk->above : NULL, .counts = is_full ? NULL : chunk->counts};

        void *to = st_rolling_output(job, quantile, block->row, col);
        all->kernels->advance(&slide, (size_t)count, &found);
        st_evaluate_ranks(job, &block->sorted, places, &found, count, chunk, stride == 1 ? to : chunk->results);
        if (stride != 1) st_rolling_copy(job->result_size, count, chunk->results, 1, to, stride);
    }
}

static void finish_block(const struct blocks *all, const struct buffers *buffers, const struct block *block) {
    const int64_t numbers = st_rank_block(all->job, &block->sorted, buffers->ranks + all->job->before);
    for (int64_t i = 0; i < all->job->request.count; i++) slide_block(all, buffers, block, numbers, i);
}

/* ---- a block that threads share ------------------------------------------------------------------------------------------ */

enum { PIECE = 1 << 16 }; /* the elements that a thread copies or ranks at a time */

struct shared_block {
    const struct blocks *all;
    struct buffers buffers;
    struct block block;
    int64_t numbers, segments;
};

static void copy_piece(void *argument, int64_t item, int32_t worker) {
    const struct shared_block *shared = argument;
    const st_rolling_job *job = shared->all->job;
    const int64_t first = item * PIECE;
    (void)worker;
    st_rolling_copy(job->size, st_rolling_min(PIECE, shared->all->length - first),
                    st_rolling_input(job, shared->block.row, shared->block.start + first), job->request.col_stride,
                    shared->buffers.elements + first * job->size, 1);
}

static void rank_piece(void *argument, int64_t item, int32_t worker) {
    const struct shared_block *shared = argument;
    const uint32_t *order = shared->buffers.order;
    const uint32_t end = (uint32_t)st_rolling_min((item + 1) * PIECE, shared->all->length);
    uint32_t *ranks = shared->buffers.ranks + shared->all->job->before;
    (void)worker;
    for (uint32_t rank = (uint32_t)item * PIECE; rank < end; rank++) ranks[order[rank]] = rank;
}

static void slide_segment(void *argument, int64_t item, int32_t worker) {
    const struct shared_block *shared = argument;
    const int64_t windows = shared->block.end - shared->block.first;
    const int64_t segment = item % shared->segments;
    struct buffers own = shared->buffers;
    struct block part = shared->block;

    own.words = (void *)((char *)own.words + (uint64_t)worker * shared->all->slider_bytes);
    own.chunk = (void *)((char *)own.chunk + (uint64_t)worker * shared->all->slider_bytes);

    part.first = shared->block.first + windows * segment / shared->segments;
    part.end = shared->block.first + windows * (segment + 1) / shared->segments;
    slide_block(shared->all, &own, &part, shared->numbers, item / shared->segments);
}

static st_status run_shared_block(const struct blocks *all, int64_t number) {
    const st_rolling_job *job = all->job;
    st_pool *pool = job->resources->pool;
    const int64_t pieces = st_rolling_parts(all->length, PIECE);
    const int64_t quantiles = job->request.count;

    struct shared_block shared = {.all = all};
    lay_out(all, all->scratch.workers, &shared.buffers);
    shared.block = block_at(all, &shared.buffers, number, 0);
    const int64_t windows = shared.block.end - shared.block.first;
    /* A sampled method may have finished all of the block's windows. */
    if (st_rolling_skip(job, shared.block.row, shared.block.first, shared.block.end, 1) >= shared.block.end) return ST_OK;

    if (!st_pool_run_stoppable(pool, all->sharers, pieces, copy_piece, &shared)) return st_stopped();
    const st_status status = sort_blocks(all, &shared.buffers, &all->plans[0], NULL, 1);
    if (status != ST_OK) return status;

    if (st_is_stopped() || !st_pool_run_stoppable(pool, all->sharers, pieces, rank_piece, &shared)) return st_stopped();
    shared.numbers = st_count_block_numbers(job, &shared.block.sorted);

    /* Each segment fills its own set with a window, which takes about as long as sliding by a tenth of one. */
    enum { MAX_SEGMENTS_PER_WINDOW = 4 }; /* so a segment slides by at least about a quarter of a window */
    shared.segments =
        st_rolling_min(st_rolling_parts(all->sharers, quantiles), st_rolling_parts(MAX_SEGMENTS_PER_WINDOW * windows, job->window));
    return st_pool_run_stoppable(pool, all->sharers, shared.segments * quantiles, slide_segment, &shared) ? ST_OK : st_stopped();
}

/* ---- the job ------------------------------------------------------------------------------------------------------------- */

static st_status run_batch(void *argument, int64_t item, int32_t worker) {
    const struct blocks *all = argument;
    const st_rolling_job *job = all->job;
    const int64_t planned = st_rolling_min(all->batch, all->total - item * all->batch);
    struct block batch[MAX_BATCH];
    int64_t slots[MAX_BATCH];
    int64_t count = 0;
    struct buffers buffers;
    lay_out(all, all->scratch.workers + (uint64_t)worker * all->scratch.worker_bytes, &buffers);

    /* Copy the blocks that still have unfinished windows to consecutive slots. */
    for (int64_t i = 0; i < planned; i++) {
        const struct block block = block_at(all, &buffers, item * all->batch + i, count);
        if (st_rolling_skip(job, block.row, block.first, block.end, 1) >= block.end) continue;
        st_rolling_copy(job->size, all->length, st_rolling_input(job, block.row, block.start), job->request.col_stride,
                        buffers.elements + count * all->length * job->size, 1);
        slots[count] = count;
        batch[count++] = block;
    }
    if (count == 0) return ST_OK;

    const st_status status = sort_blocks(all, &buffers, &all->plans[planned < all->batch], count < planned ? slots : NULL, count);
    if (status != ST_OK) return st_fail(status, "sorting a block of %lld elements failed", (long long)all->length);

    for (int64_t i = 0; i < count; i++) finish_block(all, &buffers, &batch[i]);
    return ST_OK;
}

st_status st_rolling_long_windows(const st_rolling_job *job) {
    ST_NOTE_PATH("rolling/blocks_of_one_size");
    struct blocks all = {.job = job, .kernels = st_slide_kernels_for(job->resources->isa)};
    struct buffers unused;
    cut_rows(&all);
    const int64_t items = st_rolling_parts(all.total, all.batch);
    const int64_t last_batch = (all.total - 1) % all.batch + 1;
    const int32_t workers = all.sharers > 1 ? 1 : (int32_t)st_rolling_min(job->request.threads, items);

    st_status status = st_plan_shared_sort(job, all.batch, all.length, all.sharers, &all.plans[0], &all.workspace_bytes);
    if (status == ST_OK && last_batch < all.batch)
        status = st_plan_shared_sort(job, last_batch, all.length, all.sharers, &all.plans[1], &all.workspace_bytes);
    if (status == ST_OK) status = st_block_scratch_acquire(job, workers, lay_out(&all, NULL, &unused), &all.scratch);
    if (status != ST_OK) return status;

    /* Either the threads take batches of blocks, or they work on each block together. */
    if (all.sharers == 1) status = st_run_tasks((st_workers){job->resources->pool, workers}, items, run_batch, &all);
    for (int64_t i = 0; all.sharers > 1 && i < all.total && status == ST_OK; i++) status = run_shared_block(&all, i);

    st_scratch_release(st_context_of(job->resources), all.scratch.workers);
    return st_is_stopped() ? st_stopped() : status;
}
