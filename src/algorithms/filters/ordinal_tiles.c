/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * ordinal_tiles.c - large windows, and tiles with many NaNs. A tile is sorted once, and its keys are replaced by their ranks. The cost per
 * result is then that of the window's edge. A line of boxes, disks or balls moves at once; see pivot_kernel.inc. Any other window visits
 * the tile alone, back and forth; see ordinal_kernel.inc. So does a window whose results are too far apart in rank for the pivots.
 */
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/inline.h"
#include "base/memory.h"
#include "filters/filter_plan.h"

/* A thread's arrays. */
typedef struct tile_memory {
    char *keys, *results;
    uint32_t *order; /* the positions by rank */
    uint32_t *ranks, *found;
    uint64_t *members;
    char *coordinates, *workspace;
} tile_memory;

static int64_t member_bytes(const st_tile_layout *layout) { return st_filter_bytes(st_filter_parts(layout->keys, 64), 8); }

static int64_t rank_bytes(const st_tile_layout *layout) { return st_filter_bytes(layout->keys + ST_PIVOT_PADDING, 4); }

static int64_t coordinate_bytes(const st_ordinal_plan *plan) {
    return plan->uses_pivots ? st_filter_bytes(plan->plan.layout.keys + ST_PIVOT_PADDING, 6) : 0;
}

static tile_memory divide_memory(const st_filter_job *job, const st_ordinal_plan *plan, char *memory) {
    const st_tile_layout *layout = &plan->plan.layout;
    const int64_t key_bytes = st_filter_bytes(layout->keys, job->size);
    char *ranks = memory + 2 * key_bytes, *members = ranks + 3 * rank_bytes(layout), *coordinates = members + member_bytes(layout);
    return (tile_memory){.keys = memory,
                         .results = memory + key_bytes,
                         .order = (void *)ranks,
                         .ranks = (void *)(ranks + rank_bytes(layout)),
                         .found = (void *)(ranks + 2 * rank_bytes(layout)),
                         .members = (void *)members,
                         .coordinates = coordinates,
                         .workspace = coordinates + coordinate_bytes(plan)};
}

/* ---- A tile ---- */

INLINE void gather_sized(size_t size, const tile_memory *arrays, size_t first, size_t count) {
    const tile_memory own = *arrays;
    for (size_t i = first; i < first + count; i++) memcpy(own.results + i * size, own.keys + own.order[own.found[i]] * size, size);
}

/* Turns the ranks that were found into keys. */
static void gather(const st_filter_job *job, const st_tile_layout *layout, const st_filter_tile *tile, const tile_memory *arrays) {
    const size_t count = (size_t)tile->extents[job->x];
    int64_t index[ST_FILTER_DIMENSIONS] = {0};
    do {
        const size_t first = (size_t)st_filter_offset(job->x, layout->strides, index);
        switch (job->size) {
            case 1: gather_sized(1, arrays, first, count); break;
            case 2: gather_sized(2, arrays, first, count); break;
            case 4: gather_sized(4, arrays, first, count); break;
            default: gather_sized(8, arrays, first, count); break;
        }
    } while (st_filter_next(job->x, tile->extents, index));
}

/* Puts the window at position 0. */
static void begin_window(const st_filter_job *job, const st_ordinal_plan *plan, st_ordinal_window *window) {
    static const st_window_edge no_change = {NULL, NULL, 0};
    memset(window->members, 0, (size_t)member_bytes(&plan->plan.layout));
    for (int64_t i = 0; i < job->count; i++) {
        const uint32_t rank = window->ranks[plan->offsets[i]];
        window->members[rank / 64] |= (uint64_t)1 << rank % 64;
        window->count += rank < window->numbers;
    }
    job->kernels->slide_ordinal(window, &no_change, 0, 1);
}

/* Visits every position of the tile. An axis reverses its direction whenever the window has reached its end. */
static st_status visit(const st_filter_job *job, const st_ordinal_plan *plan, const st_filter_tile *tile, st_ordinal_window *window) {
    const int32_t inner = plan->inner;
    int64_t moves[ST_FILTER_DIMENSIONS] = {0};
    ptrdiff_t strides[ST_FILTER_DIMENSIONS] = {0};
    for (int32_t i = 0; i < job->dimensions; i++) strides[i] = (ptrdiff_t)plan->plan.layout.strides[i];
    while (!st_is_stopped()) {
        job->kernels->slide_ordinal(window, &plan->edges[inner], strides[inner], (size_t)tile->extents[inner] - 1);
        strides[inner] = -strides[inner];
        int32_t axis = job->x;
        for (; axis >= 0; axis--) {
            if (axis == inner) continue;
            if (++moves[axis] < tile->extents[axis]) break;
            moves[axis] = 0;
            strides[axis] = -strides[axis];
        }
        if (axis < 0) return ST_OK;
        job->kernels->slide_ordinal(window, &plan->edges[axis], strides[axis], 1);
    }
    return ST_E_STATE;
}

static st_status move_window(const st_filter_job *job, const st_ordinal_plan *plan, const st_filter_tile *tile, const tile_memory *arrays,
                             size_t numbers) {
    const size_t keys = (size_t)plan->plan.layout.keys;
    st_ordinal_window window = {.ranks = arrays->ranks,
                                .found = arrays->found,
                                .members = arrays->members,
                                .numbers = numbers,
                                .has_nan = numbers < keys,
                                .full = (size_t)job->count,
                                .min_count = job->nan == ST_QUANTILE_NAN_OMITTED ? 1 : (size_t)job->count,
                                .q = job->q};
    for (size_t i = 0; i < keys; i++) arrays->ranks[arrays->order[i]] = (uint32_t)i;
    begin_window(job, plan, &window);
    return visit(job, plan, tile, &window);
}

/* Returns whether it found the results. */
static int move_lines(const st_filter_job *job, const st_ordinal_plan *plan, const st_filter_tile *tile, const tile_memory *arrays,
                      size_t numbers) {
    const st_tile_layout *layout = &plan->plan.layout;
    const int32_t axes[] = {job->x, job->y, plan->z};
    st_pivot_tile lines = {.order = arrays->order,
                           .found = arrays->found,
                           .ranks = (void *)arrays->ranks,
                           .coordinates = arrays->coordinates,
                           .keys = (size_t)layout->keys,
                           .numbers = numbers,
                           .pitch = (size_t)layout->strides[job->y],
                           .lines = (size_t)(layout->extents[job->y] + job->axes[job->y].size - 1),
                           .extents = {1, 1, 1},
                           .sizes = {1, 1, 1},
                           .count = (size_t)job->count,
                           .squared_radius = (size_t)plan->squared_radius,
                           .offsets = plan->offsets,
                           .max_tries = plan->max_tries,
                           .omits_nan = job->nan == ST_QUANTILE_NAN_OMITTED,
                           .q = job->q};
    for (int i = 0; i < 3 && axes[i] >= 0; i++) {
        lines.extents[i] = (size_t)tile->extents[axes[i]];
        lines.sizes[i] = (size_t)job->axes[axes[i]].size;
        lines.edges[i] = plan->edges[axes[i]];
    }
    return job->kernels->slide_pivots(&lines);
}

static st_status run_tile(const st_filter_job *job, const st_ordinal_plan *plan, const st_filter_tile *tile, const tile_memory *arrays) {
    const st_tile_layout *layout = &plan->plan.layout;
    const size_t keys = (size_t)layout->keys;
    st_filter_tile whole = *tile; /* the sort is planned for one length */
    memcpy(whole.extents, layout->extents, sizeof whole.extents);
    const int has_nan = st_tile_load(job, layout, &whole, arrays->keys);
    if (has_nan && job->nan == ST_QUANTILE_NAN_REFUSED) return ST_E_NAN;
    const size_t numbers = has_nan ? job->kernels->unify_nan(&job->code, arrays->keys, keys) : keys;
    const st_rank_buffers buffers = {.struct_size = sizeof buffers,
                                     .input = arrays->keys,
                                     .indices = arrays->order,
                                     .workspace = arrays->workspace,
                                     .workspace_size = plan->workspace_bytes};
    st_status status = st_execute_rank(st_context_of(job->resources), &plan->sort, &buffers);
    if (status != ST_OK) return status;
    const int is_done = plan->uses_pivots && move_lines(job, plan, tile, arrays, numbers);
    ST_NOTE_PATH(is_done ? "filter/pivots" : "filter/rank_set");
    if (!is_done && (status = move_window(job, plan, tile, arrays, numbers)) != ST_OK) return status;
    gather(job, layout, tile, arrays);
    st_tile_store(job, layout, tile, arrays->results);
    return ST_OK;
}

static st_status run(const st_filter_job *job, const st_filter_plan *plan, const st_filter_tile *region, char *memory) {
    const tile_memory arrays = divide_memory(job, (const st_ordinal_plan *)plan, memory);
    st_status status = ST_OK;
    for (int64_t i = 0, tiles = st_tiles_count(job, plan->layout.extents, region); i < tiles && status == ST_OK; i++) {
        const st_filter_tile tile = st_tile_at(job, plan->layout.extents, region, i);
        status = run_tile(job, (const st_ordinal_plan *)plan, &tile, &arrays);
    }
    return status;
}

/* ---- The plan ---- */

static st_status list_edges(const st_filter_job *job, st_ordinal_plan *plan) {
    const st_tile_layout *layout = &plan->plan.layout;
    size_t total = (size_t)job->count;
    plan->inner = job->x;
    for (int32_t i = job->x; i >= 0; i--) {
        if (layout->extents[i] == 1) continue;
        total += 2 * plan->edges[i].count;
        if (layout->extents[plan->inner] == 1 || plan->edges[i].count < plan->edges[plan->inner].count) plan->inner = i;
    }
    if (st_multiply_size(total, sizeof *plan->offsets, &plan->offset_bytes))
        plan->offsets = st_allocate(&job->resources->host, plan->offset_bytes);
    if (plan->offsets == NULL) return st_fail(ST_E_MEMORY, "no memory for a window of %lld elements", (long long)job->count);
    st_window_offsets(job, layout, plan->offsets);
    uint32_t *next = plan->offsets + job->count;
    for (int32_t i = 0; i < job->dimensions; i++) {
        if (layout->extents[i] == 1) continue;
        plan->edges[i].leaving = next;
        next += st_edge_offsets(job, layout, i, -1, next);
        plan->edges[i].entering = next;
        next += st_edge_offsets(job, layout, i, 1, next);
    }
    return ST_OK;
}

st_status st_plan_ordinal(const st_filter_job *job, st_ordinal_plan *plan) {
    st_context *context = st_context_of(job->resources);
    const st_tile_layout *layout = &plan->plan.layout;
    st_rank_request request;
    st_rank_request_init(&request, ST_BOTTOMK, 1, layout->keys, layout->keys);
    request.dtype = st_key_dtype(job);
    request.index_dtype = ST_I32;
    request.outputs = ST_OUT_INDICES;
    request.threads = 1;
    st_status status = st_plan_request(context, &request, "cpu", NULL, &plan->sort);
    if (status == ST_OK) status = st_rank_workspace(context, &plan->sort, &plan->workspace_bytes);
    if (status != ST_OK) return status;
    plan->plan.run = run;
    plan->plan.bytes = 2 * st_filter_bytes(layout->keys, job->size) + 3 * rank_bytes(layout) + member_bytes(layout) +
                       coordinate_bytes(plan) + (int64_t)plan->workspace_bytes;
    return list_edges(job, plan);
}

void st_ordinal_plan_close(const st_filter_job *job, st_ordinal_plan *plan) {
    st_release(&job->resources->host, plan->offsets, plan->offset_bytes);
}
