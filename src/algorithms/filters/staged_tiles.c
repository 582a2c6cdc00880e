/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * staged_tiles.c - small windows that omit many NaNs. Each lane copies its window, and replaces the NaNs by the greatest and the least key
 * so that the result has the rank of a full window, as nan_repair.c shows. A network then selects from the copy.
 */
#include <math.h>

#include "base/fast_paths.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "filters/filter_plan.h"

enum { TILE_LINES = 32, LINE_BYTES = 1024 };

static void run_tile(const st_filter_job *job, const st_staged_plan *plan, const st_filter_tile *tile, char *keys) {
    const st_tile_layout *layout = &plan->plan.layout;
    const st_window_filter_kernels *kernels = job->kernels;
    const st_network_kernel run_network = kernels->run_network[st_size_class(job->code.size)];
    const st_window_stage stage = {
        .offsets = plan->offsets, .count = (size_t)job->count, .nan = st_quiet_nan(job->code.infinity), .q = plan->q};
    const int64_t length = st_line_length(job, tile);
    char *windows = keys + st_filter_bytes(layout->keys, job->size), *slots = windows + job->count * ST_NETWORK_WIDTH;
    int64_t index[ST_FILTER_DIMENSIONS] = {0};
    st_tile_load(job, layout, tile, keys);
    kernels->unify_nan(&job->code, keys, (size_t)layout->keys);
    do {
        char *line = keys + st_filter_offset(job->x, layout->strides, index) * job->size;
        for (char *at = line; at < line + length * job->size; at += ST_NETWORK_WIDTH) {
            kernels->stage_windows(job->code.size, &stage, at, windows);
            run_network(plan->network.code, windows, slots, at); /* no later window has these keys */
        }
    } while (st_filter_next(job->x, tile->extents, index));
    st_tile_store(job, layout, tile, keys);
}

static st_status run(const st_filter_job *job, const st_filter_plan *plan, const st_filter_tile *region, char *memory) {
    ST_NOTE_PATH("filter/staged");
    for (int64_t i = 0, tiles = st_tiles_count(job, plan->layout.extents, region); i < tiles; i++) {
        const st_filter_tile tile = st_tile_at(job, plan->layout.extents, region, i);
        run_tile(job, (const st_staged_plan *)plan, &tile, memory);
    }
    return ST_OK;
}

/* Finds a binary fraction that gives the same ranks as q. Returns 0 if there is none, because a multiple of q is just below an integer. */
static int find_fraction(const st_filter_job *job, uint32_t *fraction) {
    *fraction = (uint32_t)fmin(ceil(job->q * (1 << ST_STAGE_BITS)), (1 << ST_STAGE_BITS) - 1);
    for (size_t numbers = 1; numbers <= (size_t)job->count; numbers++)
        if (numbers * *fraction >> ST_STAGE_BITS != st_filter_rank(numbers, job->q)) return 0;
    return 1;
}

static void lay_out(const st_filter_job *job, const int64_t *extents, st_tile_layout *layout) {
    const int64_t pixels = st_block_pixels(job), line_bytes = extents[job->y] == 1 ? 16 * LINE_BYTES : LINE_BYTES;
    const int64_t columns = st_filter_round_up(st_filter_parts(line_bytes, job->channels * job->size), pixels);
    for (int32_t i = 0; i < job->y; i++) layout->extents[i] = extents[i];
    layout->extents[job->y] = st_filter_even_part(extents[job->y], TILE_LINES);
    layout->extents[job->x] = st_filter_round_up(st_filter_even_part(extents[job->x], columns), pixels);
    st_layout_complete(job, layout);
}

st_status st_plan_staged(const st_filter_job *job, const int64_t *extents, double max_operations, st_staged_plan *plan) {
    if (job->nan != ST_QUANTILE_NAN_OMITTED || job->count > ST_STAGED_WINDOW || !find_fraction(job, &plan->q)) return ST_OK;
    st_tile_layout *layout = &plan->plan.layout;
    const size_t count = (size_t)job->count;
    uint32_t slots[ST_STAGED_WINDOW];
    for (size_t i = 0; i < count; i++) slots[i] = (uint32_t)(i * ST_NETWORK_WIDTH);
    const st_network_strip strip = {
        .height = 1, .columns = count, .offsets = slots, .count = count, .rank = (size_t)job->rank, .lines = 1, .group = 1};
    const st_status status = st_network_build(&job->resources->host, &strip, max_operations, &plan->network);
    if (status != ST_OK || plan->network.code == NULL) return status;
    lay_out(job, extents, layout);
    st_window_offsets(job, layout, plan->offsets);
    plan->plan.run = run;
    plan->plan.takes_channels = 1;
    plan->plan.bytes = st_filter_bytes(layout->keys, job->size) + (int64_t)(count + plan->network.slots) * ST_NETWORK_WIDTH;
    return ST_OK;
}
