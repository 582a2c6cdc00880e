/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * ordinal_tiles.c - large windows, and tiles with many NaNs. A tile is sorted once, and its keys are replaced by their ranks. The window
 * then visits the tile back and forth, one element at a time, so the cost per result is that of the window's edge. See ordinal_kernel.inc.
 */
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/memory.h"
#include "filters/filter_plan.h"
#include "rank/element_bits.h"

/* A thread's arrays. */
typedef struct tile_memory {
    char *keys, *results;
    uint32_t *order; /* the positions by rank */
    uint32_t *ranks, *found;
    uint64_t *members;
    char *workspace;
} tile_memory;

static int64_t member_bytes(const st_tile_layout *layout) { return st_filter_bytes(st_filter_parts(layout->keys, 64), 8); }

static tile_memory divide_memory(const st_filter_job *job, const st_tile_layout *layout, char *memory) {
    const int64_t key_bytes = st_filter_bytes(layout->keys, job->size), rank_bytes = st_filter_bytes(layout->keys, 4);
    char *ranks = memory + 2 * key_bytes, *members = ranks + 3 * rank_bytes;
    return (tile_memory){.keys = memory,
                         .results = memory + key_bytes,
                         .order = (void *)ranks,
                         .ranks = (void *)(ranks + rank_bytes),
                         .found = (void *)(ranks + 2 * rank_bytes),
                         .members = (void *)members,
                         .workspace = members + member_bytes(layout)};
}

/* ---- A tile ---- */

/* Gives every NaN the key of the positive quiet NaN, which is above all numbers. Returns the count of numbers. */
INLINE size_t unify_nan_sized(size_t size, uint64_t infinity, char *keys, size_t count) {
    const uint64_t magnitude = UINT64_MAX >> (65 - 8 * size), quiet_nan = st_quiet_nan(infinity);
    size_t numbers = 0;
    for (size_t i = 0; i < count; i++) {
        const uint64_t key = st_load_bits(size, keys + i * size);
        const int is_number = ((key ^ -(key >> (8 * size - 1))) & magnitude) <= infinity;
        st_store_bits(size, is_number ? key : quiet_nan, keys + i * size);
        numbers += (size_t)is_number;
    }
    return numbers;
}

static size_t unify_nan(const st_key_code *code, char *keys, size_t count) {
    if (code->size == 2) return unify_nan_sized(2, code->infinity, keys, count);
    return code->size == 4 ? unify_nan_sized(4, code->infinity, keys, count) : unify_nan_sized(8, code->infinity, keys, count);
}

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

static st_status run_tile(const st_filter_job *job, const st_ordinal_plan *plan, const st_filter_tile *tile, const tile_memory *arrays) {
    const st_tile_layout *layout = &plan->plan.layout;
    const size_t keys = (size_t)layout->keys;
    st_filter_tile whole = *tile; /* the sort is planned for one length */
    memcpy(whole.extents, layout->extents, sizeof whole.extents);
    const int has_nan = st_tile_load(job, layout, &whole, arrays->keys);
    if (has_nan && job->nan == ST_QUANTILE_NAN_REFUSED) return ST_E_NAN;
    st_ordinal_window window = {.ranks = arrays->ranks,
                                .found = arrays->found,
                                .members = arrays->members,
                                .numbers = has_nan ? unify_nan(&job->code, arrays->keys, keys) : keys,
                                .has_nan = has_nan,
                                .full = (size_t)job->count,
                                .min_count = job->nan == ST_QUANTILE_NAN_OMITTED ? 1 : (size_t)job->count,
                                .q = job->q};
    const st_rank_buffers buffers = {.struct_size = sizeof buffers,
                                     .input = arrays->keys,
                                     .indices = arrays->order,
                                     .workspace = arrays->workspace,
                                     .workspace_size = plan->workspace_bytes};
    st_status status = st_execute_rank(st_context_of(job->resources), &plan->sort, &buffers);
    if (status != ST_OK) return status;
    for (size_t i = 0; i < keys; i++) arrays->ranks[arrays->order[i]] = (uint32_t)i;
    begin_window(job, plan, &window);
    if ((status = visit(job, plan, tile, &window)) != ST_OK) return status;
    gather(job, layout, tile, arrays);
    st_tile_store(job, layout, tile, arrays->results);
    return ST_OK;
}

static st_status run(const st_filter_job *job, const st_filter_plan *plan, const st_filter_tile *region, char *memory) {
    const tile_memory arrays = divide_memory(job, &plan->layout, memory);
    st_status status = ST_OK;
    for (int64_t i = 0, tiles = st_tiles_count(job, plan->layout.extents, region); i < tiles && status == ST_OK; i++) {
        const st_filter_tile tile = st_tile_at(job, plan->layout.extents, region, i);
        status = run_tile(job, (const st_ordinal_plan *)plan, &tile, &arrays);
    }
    return status;
}

/* ---- The plan ---- */

/* Small tiles sort their overlap repeatedly. In large ones, the window's ranks are far apart, which lengthens the search. */
static void lay_out(const st_filter_job *job, const int64_t *extents, st_tile_layout *layout) {
    int64_t box = 1, moving = 0;
    for (int32_t i = 0; i < job->dimensions; i++) {
        box *= job->axes[i].size;
        moving += job->axes[i].size > 1;
    }
    for (int32_t i = 0; i < job->dimensions; i++) {
        const int64_t size = job->axes[i].size;
        const int64_t max_extent = moving == 1 ? 3 * size + 64 : moving == 2 ? 2 * size + 12 : moving == 3 ? 2 * size + 2 : size;
        layout->extents[i] = st_filter_even_part(extents[i], size > 1 ? max_extent : i == job->x && box < 256 ? 8 : 1);
    }
    for (st_layout_complete(job, layout); layout->keys > st_filter_max(4 * box, 1 << 20); st_layout_complete(job, layout))
        for (int32_t i = 0; i < job->dimensions; i++) layout->extents[i] = st_filter_parts(layout->extents[i], 2);
}

/* Lists the window's elements whose neighbor at `step` along an axis is not in the window. Returns their count. `offsets` may be NULL. */
static size_t list_elements(const st_filter_job *job, const st_tile_layout *layout, int32_t axis, int64_t step, uint32_t *offsets) {
    int64_t index[ST_FILTER_DIMENSIONS] = {0}, box[ST_FILTER_DIMENSIONS];
    size_t count = 0;
    for (int32_t i = 0; i < job->dimensions; i++) box[i] = job->axes[i].size;
    const int is_face = job->footprint == NULL;
    const int64_t depth = is_face ? box[axis] : 1, shift = step < 0 ? 0 : depth;
    if (is_face) box[axis] = 1;
    do {
        if (job->footprint != NULL) {
            const int is_member = st_window_has(job, index);
            index[axis] += step;
            const int is_covered = st_window_has(job, index);
            index[axis] -= step;
            if (!is_member || is_covered) continue;
        }
        if (offsets != NULL)
            offsets[count] = (uint32_t)(st_filter_offset(job->dimensions, layout->strides, index) + shift * layout->strides[axis]);
        count++;
    } while (st_filter_next(job->dimensions, box, index));
    return count;
}

/* The elements that enter the window in a move along an axis. */
static size_t edge_count(const st_filter_job *job, int32_t axis) { return list_elements(job, NULL, axis, -1, NULL); }

double st_ordinal_cycles(const st_filter_job *job) {
    const size_t across = edge_count(job, job->x), down = edge_count(job, job->y);
    const double planes = (double)job->count / (double)(job->axes[job->y].size * job->axes[job->x].size);
    return (planes > 1 ? 100 : 70) + 4 * (double)(across < down ? across : down);
}

static st_status list_edges(const st_filter_job *job, st_ordinal_plan *plan) {
    const st_tile_layout *layout = &plan->plan.layout;
    size_t total = (size_t)job->count;
    plan->inner = job->x;
    for (int32_t i = job->x; i >= 0; i--) {
        if (layout->extents[i] == 1) continue;
        plan->edges[i].count = edge_count(job, i);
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
        next += list_elements(job, layout, i, -1, next);
        plan->edges[i].entering = next;
        next += list_elements(job, layout, i, 1, next);
    }
    return ST_OK;
}

st_status st_plan_ordinal(const st_filter_job *job, const int64_t *extents, st_ordinal_plan *plan) {
    st_context *context = st_context_of(job->resources);
    st_tile_layout *layout = &plan->plan.layout;
    st_rank_request request;
    lay_out(job, extents, layout);
    st_rank_request_init(&request, ST_BOTTOMK, 1, layout->keys, layout->keys);
    request.dtype = st_key_dtype(job);
    request.index_dtype = ST_I32;
    request.outputs = ST_OUT_INDICES;
    request.threads = 1;
    st_status status = st_plan_request(context, &request, "cpu", NULL, &plan->sort);
    if (status == ST_OK) status = st_rank_workspace(context, &plan->sort, &plan->workspace_bytes);
    if (status != ST_OK) return status;
    plan->plan.run = run;
    plan->plan.cycles = st_ordinal_cycles(job);
    plan->plan.bytes = 2 * st_filter_bytes(layout->keys, job->size) + 3 * st_filter_bytes(layout->keys, 4) + member_bytes(layout) +
                       (int64_t)plan->workspace_bytes;
    return list_edges(job, plan);
}

void st_ordinal_plan_close(const st_filter_job *job, st_ordinal_plan *plan) {
    st_release(&job->resources->host, plan->offsets, plan->offset_bytes);
}
