/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * moving_blocks.c - runs a statistic on windows of any bounds, by sorting overlapping blocks as long_windows.c does.
 *
 * Threads share tiles of consecutive windows. Within a tile, a block takes a length that suits its first window, and then as many windows
 * as fit into that length. So blocks follow the local size of the windows, and a worker's memory grows only when it meets a larger one.
 */
#include <stdatomic.h>
#include <string.h>

#include "base/fail.h"
#include "base/inline.h"
#include "base/invariant.h"
#include "base/memory.h"
#include "rolling/moving_job.h"

/* Neighboring tiles both sort their overlap, so a tile should be much longer than a window. */
enum {
    MIN_TILE = 1 << 14, /* a row with at most this many windows is one tile */
    TILE_WINDOWS = 32,  /* the length of a tile in window lengths, unless the threads need more tiles */
    SAMPLES = 16        /* the windows of a row from which the largest size is estimated */
};

enum { QUEUE = 512 };     /* the windows whose bounds are computed at a time */
enum { CACHE_LINE = 64 }; /* bytes */

struct allocation {
    char *memory;
    size_t bytes;
};

struct worker {
    struct allocation buffers, workspace;
    char *elements;
    uint32_t *order, *ranks, *starts, *ends;
    st_moving_tables tables;
    st_plan plan;
    int32_t sort_threads;
    int64_t planned;     /* the length that the plan sorts; 0: none */
    size_t head, queued; /* the bounds [head, queued) of the queue belong to the next windows */
    int64_t queued_starts[QUEUE], queued_ends[QUEUE];
    st_slide_chunk chunk;
    st_prefix_sets prefixes;
};

struct tiles {
    const st_moving_job *job;
    int64_t windows, per_row; /* of a tile */
    struct worker *workers;
    _Atomic st_status status;
};

/* ---- A worker's memory ---- */

/* Replaces the memory, whose contents are lost. */
static st_status reallocate(const st_host *host, struct allocation *allocation, double bytes) {
    st_release(host, allocation->memory, allocation->bytes);
    allocation->memory = bytes < (double)PTRDIFF_MAX ? st_allocate(host, (size_t)bytes) : NULL;
    allocation->bytes = allocation->memory != NULL ? (size_t)bytes : 0;
    return allocation->memory != NULL ? ST_OK : ST_E_MEMORY;
}

static uint64_t lay_out(const st_moving_job *job, int64_t capacity, char *base, struct worker *worker) {
    uint64_t used = 0;
    worker->elements = st_rolling_reserve(base, &used, capacity * job->rolling.size);
    worker->order = st_rolling_reserve(base, &used, capacity * (int64_t)sizeof(uint32_t));
    worker->ranks = st_rolling_reserve(base, &used, capacity * (int64_t)sizeof(uint32_t));
    worker->starts = st_rolling_reserve(base, &used, capacity * (int64_t)sizeof(uint32_t));
    worker->ends = st_rolling_reserve(base, &used, capacity * (int64_t)sizeof(uint32_t));
    worker->tables = (st_moving_tables){.memory = st_rolling_reserve(base, &used, 0), .capacity = base != NULL ? capacity : 0};
    return used;
}

/* Makes room for a block of `length` elements and as many windows. The margin keeps slowly growing windows from reallocating often. */
static st_status reserve(const st_moving_job *job, struct worker *worker, int64_t length) {
    if (length <= worker->tables.capacity) return ST_OK;

    enum { MARGIN_DIVISOR = 4 }; /* the margin is a quarter of the length */
    const int64_t capacity = st_rolling_max(length, st_rolling_min(length + length / MARGIN_DIVISOR, job->bounds.cols));
    const double bytes = (double)lay_out(job, capacity, NULL, worker) + job->statistic->table_bytes(job, capacity);
    const st_status status = reallocate(&job->rolling.resources->host, &worker->buffers, bytes + (CACHE_LINE - 1));
    if (status == ST_OK) lay_out(job, capacity, worker->buffers.memory + (0 - (uintptr_t)worker->buffers.memory) % CACHE_LINE, worker);
    return status;
}

/* ---- One block ---- */

/* If the queue is empty, fills it with the bounds of the windows from `next` on. */
static void refill(const st_moving_job *job, struct worker *worker, int64_t next, int64_t end) {
    if (worker->head < worker->queued) return;

    worker->head = 0;
    worker->queued = (size_t)st_rolling_min(QUEUE, end - next);
    st_moving_bounds_fill(&job->bounds, next, (int64_t)worker->queued, worker->queued_starts, worker->queued_ends);
}

/* Takes up to `length` windows before `end` that together cover at most `length` positions. The first one always fits. */
static void take_windows(const st_moving_job *job, struct worker *worker, int64_t end, int64_t length, st_moving_block *block) {
    const int64_t cols = job->bounds.cols;
    const int64_t limit = st_rolling_min(length, end - block->first);
    const int64_t anchor = worker->queued_starts[worker->head];
    uint32_t *starts = worker->starts;
    uint32_t *ends = worker->ends;
    int64_t low = anchor;
    int64_t high = anchor;
    int64_t largest = 0;
    int64_t taken = 0;

    /* The block's origin is not known yet, so bounds are stored relative to the start of the first window. */
    do {
        refill(job, worker, block->first + taken, end);
        size_t head = worker->head;
        for (const size_t queued = worker->queued; head < queued && taken < limit; head++, taken++) {
            const int64_t start = worker->queued_starts[head];
            const int64_t stop = worker->queued_ends[head];
            if (st_rolling_max(high, stop) - st_rolling_min(low, start) > length) break;
            low = st_rolling_min(low, start);
            high = st_rolling_max(high, stop);
            largest = st_rolling_max(largest, stop - start);
            starts[taken] = (uint32_t)(start - anchor);
            ends[taken] = (uint32_t)(stop - anchor);
        }
        worker->head = head;
    } while (taken < limit && worker->head == worker->queued);

    /* A block that is almost full is padded, so that the plan of the previous one serves it. */
    enum { PADDING_DIVISOR = 4 }; /* less than a quarter of a block may be padding */
    block->sorted.length = st_rolling_min(high - low > length - length / PADDING_DIVISOR ? length : st_rolling_max(high - low, 1), cols);
    block->origin = st_rolling_min(low, cols - block->sorted.length);
    ST_INVARIANT(taken > 0 && block->origin >= 0 && high <= block->origin + block->sorted.length);
    ST_INVARIANT(block->sorted.length <= worker->tables.capacity);
    block->windows = taken;
    block->largest = largest;

    /* Make the bounds relative to the origin. */
    const uint32_t shift = (uint32_t)(anchor - block->origin);
    for (int64_t i = 0; shift != 0 && i < taken; i++) {
        starts[i] += shift;
        ends[i] += shift;
    }
}

INLINE void gather_sized(size_t size, const char *row, int64_t stride, const int64_t *columns, int64_t count, char *to) {
    for (int64_t i = 0; i < count; i++) memcpy(to + i * (int64_t)size, row + columns[i] * stride * (int64_t)size, size);
}

static void copy_elements(const st_moving_job *job, const st_moving_block *block, char *to) {
    const st_rolling_job *rolling = &job->rolling;
    const int64_t stride = rolling->request.col_stride;
    const int64_t count = block->sorted.length;
    if (job->bounds.columns == NULL) {
        st_rolling_copy(rolling->size, count, st_rolling_input(rolling, block->row, block->origin), stride, to, 1);
        return;
    }

    const char *row = st_rolling_input(rolling, block->row, 0);
    const int64_t *columns = job->bounds.columns + block->origin;
    switch (rolling->size) {
        case 1: gather_sized(1, row, stride, columns, count, to); break;
        case 2: gather_sized(2, row, stride, columns, count, to); break;
        case 4: gather_sized(4, row, stride, columns, count, to); break;
        default: gather_sized(8, row, stride, columns, count, to); break;
    }
}

/* The sort's workspace gets this many times the bytes that it needs, so that slowly growing blocks seldom reallocate it. */
static const double WORKSPACE_GROWTH = 1.25;

static st_status sort_elements(const st_rolling_job *job, struct worker *worker, int64_t length) {
    if (worker->planned != length) {
        uint64_t bytes = 0;
        st_status status =
            st_plan_shared_sort(job, 1, length, length >= ST_MIN_SHARED_BLOCK ? worker->sort_threads : 1, &worker->plan, &bytes);
        if (status == ST_OK && bytes > worker->workspace.bytes)
            status = reallocate(&job->resources->host, &worker->workspace, WORKSPACE_GROWTH * (double)bytes);
        worker->planned = status == ST_OK ? length : 0;
        if (status != ST_OK) return status;
    }

    const st_rank_buffers arrays = {.struct_size = sizeof arrays,
                                    .input = worker->elements,
                                    .indices = worker->order,
                                    .workspace = worker->workspace.memory,
                                    .workspace_size = worker->workspace.bytes};
    return st_execute_rank(st_context_of(job->resources), &worker->plan, &arrays);
}

/* Finishes some windows from block->first on, and sets block->windows to their number. */
static st_status run_block(const st_moving_job *job, struct worker *worker, int64_t end, st_moving_block *block) {
    refill(job, worker, block->first, end);
    const int64_t size = worker->queued_ends[worker->head] - worker->queued_starts[worker->head];
    if (size > ST_MAX_COVERED) return ST_E_MEMORY;

    const int64_t length = st_rolling_min(st_block_length(size), st_rolling_max(job->bounds.cols, st_block_length(0)));
    st_status status = reserve(job, worker, length);
    if (status != ST_OK) return status;

    take_windows(job, worker, end, length, block);
    copy_elements(job, block, worker->elements);
    int64_t missing = 0;
    if (job->statistic->move_missing_last != NULL) missing = job->statistic->move_missing_last(worker->elements, block->sorted.length);

    status = sort_elements(&job->rolling, worker, block->sorted.length);
    if (status != ST_OK || st_is_stopped()) return status;

    block->sorted.elements = worker->elements;
    block->sorted.order = worker->order;
    block->window = (st_bounded_window){.ranks = worker->ranks,
                                        .starts = worker->starts,
                                        .ends = worker->ends,
                                        .numbers = (size_t)(st_rank_block(&job->rolling, &block->sorted, worker->ranks) - missing),
                                        .start = worker->starts[0],
                                        .end = worker->starts[0]};

    /* A short block of short windows can use prefix sets (prefix_sets.h). */
    if (block->sorted.length <= ST_PREFIX_LENGTH && block->largest <= ST_PREFIX_WINDOW) {
        st_prefix_sets_init(&worker->prefixes, worker->ranks, (size_t)block->sorted.length, block->window.numbers);
        block->window.prefixes = &worker->prefixes;
    }

    job->statistic->evaluate(job, block);
    return ST_OK;
}

/* ---- The job ---- */

/* Tiles are numbered in memory order, so that consecutive ones share cache lines. */
static void run_tile(void *argument, int64_t item, int32_t number) {
    struct tiles *all = argument;
    const st_rolling_job *rolling = &all->job->rolling;
    const int is_transposed = st_rolling_is_transposed(rolling);
    struct worker *worker = &all->workers[number];
    st_moving_block block = {.row = is_transposed ? item % rolling->request.rows : item / all->per_row,
                             .first = (is_transposed ? item / rolling->request.rows : item % all->per_row) * all->windows,
                             .chunk = &worker->chunk,
                             .tables = &worker->tables};
    const int64_t end = st_rolling_min(block.first + all->windows, rolling->outputs);

    worker->head = worker->queued = 0;
    for (; block.first < end && atomic_load(&all->status) == ST_OK && !st_is_stopped(); block.first += block.windows) {
        const st_status status = run_block(all->job, worker, end, &block);
        if (status != ST_OK) atomic_store(&all->status, status);
    }
}

/* Sets the length of the tiles from the largest of a few evenly spaced windows. */
static void cut_tiles(struct tiles *all) {
    const st_rolling_job *rolling = &all->job->rolling;
    int64_t size = 0;
    int64_t start;
    int64_t end;
    for (int64_t i = 1; i <= SAMPLES && rolling->outputs > MIN_TILE; i++) {
        st_moving_bounds_fill(&all->job->bounds, rolling->outputs / SAMPLES * i - 1, 1, &start, &end);
        size = st_rolling_max(size, st_rolling_min(end - start, ST_MAX_COVERED));
    }

    const int64_t per_thread = st_rolling_parts(rolling->outputs, st_rolling_parts(rolling->request.threads, rolling->request.rows));
    const int64_t shared = st_rolling_max(per_thread, size); /* shorter tiles would spend most of their time on the overlap */
    all->per_row = st_rolling_parts(rolling->outputs, st_rolling_max(MIN_TILE, st_rolling_min(TILE_WINDOWS * size, shared)));
    all->windows = st_rolling_parts(rolling->outputs, all->per_row);
}

st_status st_moving_blocks(const st_moving_job *job) {
    const st_resources *resources = job->rolling.resources;
    struct tiles all = {.job = job};
    cut_tiles(&all);

    const int64_t items = all.per_row * job->rolling.request.rows;
    const int32_t workers = (int32_t)st_rolling_min(job->rolling.request.threads, items);
    const size_t bytes = (size_t)workers * sizeof *all.workers;
    all.workers = st_allocate_zeroed(&resources->host, bytes);
    if (all.workers == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu bytes of scratch", bytes);
    /* A single worker leaves the other threads free for its sorts. */
    for (int32_t i = 0; i < workers; i++) all.workers[i].sort_threads = workers == 1 ? job->rolling.request.threads : 1;

    const int is_done = st_pool_run_stoppable(resources->pool, workers, items, run_tile, &all);

    for (int32_t i = 0; i < workers; i++) {
        st_release(&resources->host, all.workers[i].buffers.memory, all.workers[i].buffers.bytes);
        st_release(&resources->host, all.workers[i].workspace.memory, all.workers[i].workspace.bytes);
    }
    st_release(&resources->host, all.workers, bytes);

    if (!is_done) return st_stopped();
    const st_status status = atomic_load(&all.status);
    if (status == ST_E_MEMORY)
        return st_fail(status, "no memory for the largest window, or it has more than %d elements; use smaller windows or fewer threads",
                       ST_MAX_COVERED);
    return status == ST_OK ? ST_OK : st_fail(status, "sorting a block failed");
}
