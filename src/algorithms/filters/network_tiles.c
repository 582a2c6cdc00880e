/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * network_tiles.c - small windows of any shape and rank, by a network that is built for the call.
 *
 * One run of the network computes a block of columns for all lines of a strip, whose windows share work. Windows along x alone share
 * nothing between lines. Their line is therefore folded: each lane gets a segment of it, which runs down the lines of a scratch array.
 */
#include <math.h>

#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/memory.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "filters/filter_plan.h"

enum {
    TILE_LINES = 32, /* unless a strip has more */
    MAX_STRIP = 128,
    MIN_SEGMENT = 4, /* of a folded line */
    LINE_BYTES = 2048,
    SIGNAL_BYTES = 8192, /* of a tile with a single line */
    TILE_DEPTH = 4,      /* along other axes with a window */
    MAX_BOX = 1 << 12,   /* of the sizes; bounds the memory of a tile */
    MAX_KEYS = 1 << 18
};

static int64_t lanes_of(const st_filter_job *job) { return ST_NETWORK_WIDTH / job->size; }

/* Returns the kernel for a tile's keys, and converts them to doubles if it takes those. */
static st_network_kernel adapt_keys(const st_filter_job *job, const st_tile_layout *layout, const st_filter_tile *tile, char *keys) {
    const st_double_kernels *doubles = job->kernels->doubles;
    const st_network_kernel on_integers = job->kernels->run_network[st_size_class(job->code.size)];
    if (job->size != 8 || doubles == NULL) return on_integers;
    const size_t length = (size_t)((tile->extents[job->x] + job->axes[job->x].size - 1) * job->channels);
    int64_t index[ST_FILTER_DIMENSIONS] = {0}, lines[ST_FILTER_DIMENSIONS];
    for (int32_t i = 0; i < job->x; i++) lines[i] = tile->extents[i] + job->axes[i].size - 1;
    do {
        if (!doubles->fit(keys + st_filter_offset(job->x, layout->strides, index) * job->size, length)) return on_integers;
    } while (st_filter_next(job->x, lines, index));
    do {
        doubles->swap(keys + st_filter_offset(job->x, layout->strides, index) * job->size, length);
    } while (st_filter_next(job->x, lines, index));
    return doubles->run_network;
}

static void store_results(const st_filter_job *job, const st_tile_layout *layout, const st_filter_tile *tile, st_network_kernel kernel,
                          char *results) {
    const st_double_kernels *doubles = job->kernels->doubles;
    int64_t index[ST_FILTER_DIMENSIONS] = {0};
    if (doubles != NULL && kernel == doubles->run_network) {
        do {
            doubles->swap(results + st_filter_offset(job->x, layout->strides, index) * job->size, (size_t)st_line_length(job, tile));
        } while (st_filter_next(job->x, tile->extents, index));
    }
    st_tile_store(job, layout, tile, results);
}

/* Results replace the keys. Each is at the first key of its window, which the windows that follow in C order do not have. */
static st_status run_blocks(const st_filter_job *job, const st_filter_plan *given, const st_filter_tile *tile, char *memory) {
    ST_NOTE_PATH("filter/network");
    const st_network_plan *plan = (const st_network_plan *)given;
    const st_tile_layout *layout = &given->layout;
    char *slots = memory + st_filter_bytes(layout->keys, job->size);
    if (st_tile_load(job, layout, tile, memory)) return ST_E_NAN;
    const st_network_kernel kernel = adapt_keys(job, layout, tile, memory);
    int64_t index[ST_FILTER_DIMENSIONS] = {0}, blocks[ST_FILTER_DIMENSIONS] = {0}, strides[ST_FILTER_DIMENSIONS] = {0};
    for (int32_t i = 0; i < job->x; i++) {
        const int64_t step = i == job->y ? plan->strip : 1;
        blocks[i] = st_filter_parts(tile->extents[i], step);
        strides[i] = layout->strides[i] * step * job->size;
    }
    do {
        char *line = memory + st_filter_offset(job->x, strides, index);
        for (char *at = line, *end = line + st_line_length(job, tile) * job->size; at < end; at += ST_NETWORK_WIDTH)
            kernel(plan->network.code, at, slots, at);
    } while (st_filter_next(job->x, blocks, index));
    store_results(job, layout, tile, kernel, memory);
    return ST_OK;
}

static st_status run_folded(const st_filter_job *job, const st_filter_plan *given, const st_filter_tile *tile, char *memory) {
    ST_NOTE_PATH("filter/folded_network");
    const st_network_plan *plan = (const st_network_plan *)given;
    const int64_t size = job->size, lanes = lanes_of(job), segment = plan->segment, lines = segment + job->axes[job->x].size - 1;
    char *folded = memory + st_filter_bytes(given->layout.keys, size), *slots = folded + lines * ST_NETWORK_WIDTH;
    if (st_tile_load(job, &given->layout, tile, memory)) return ST_E_NAN;
    const st_network_kernel kernel = adapt_keys(job, &given->layout, tile, memory);
    st_filter_transpose(job, memory, segment, lanes, lines, folded, lanes);
    for (char *at = folded; at < folded + segment * ST_NETWORK_WIDTH; at += plan->strip * ST_NETWORK_WIDTH)
        kernel(plan->network.code, at, slots, at);
    st_filter_transpose(job, folded, lanes, segment, lanes, memory, segment);
    store_results(job, &given->layout, tile, kernel, memory);
    return ST_OK;
}

/* How many adjacent windows to compute together. Beyond about half their size, they have too little in common. */
static int64_t group_of(const st_filter_job *job, int64_t size, int64_t available) {
    const int64_t max_group = job->footprint == NULL && size > 5 ? 4 * size / 5 : 2 * size / 3;
    int64_t group = 1;
    while (group < ST_NETWORK_GROUP && 2 * group <= max_group && group < available) group *= 2;
    return group;
}

/* A long strip of boxes sorts fewer lines twice, but its code takes longer to build. Other windows share nothing beyond their group. */
static int64_t strip_of(const st_filter_job *job, int64_t size, int64_t available, int64_t group) {
    if (job->footprint != NULL) return group;
    enum { BYTES_PER_LINE = 2000 }; /* building a line of code takes as long as sorting lines with so many bytes */
    const int64_t balanced = (int64_t)sqrt((double)size * (double)job->elements * (double)job->size / BYTES_PER_LINE);
    const int64_t lines = st_filter_min(balanced, st_filter_min(8 * size, MAX_STRIP));
    return st_filter_round_up(st_filter_even_part(available, st_filter_round_up(st_filter_max(lines, 1), group)), group);
}

static void lay_out_blocks(const st_filter_job *job, st_network_plan *plan) {
    st_tile_layout *layout = &plan->plan.layout;
    const st_job_axis *y = &job->axes[job->y];
    const int64_t pixels = st_block_pixels(job);
    plan->group = group_of(job, y->size, y->extent);
    plan->strip = strip_of(job, y->size, y->extent, plan->group);
    const int64_t lines = st_filter_round_up(st_filter_max(TILE_LINES, 4 * plan->group), plan->strip);
    const int64_t line_bytes = y->extent == 1 ? SIGNAL_BYTES : LINE_BYTES;
    st_layout_plane(job, lines, st_filter_round_up(line_bytes / (job->channels * job->size), pixels), layout);
    layout->extents[job->y] = st_filter_round_up(layout->extents[job->y], plan->strip);
    layout->extents[job->x] = st_filter_round_up(layout->extents[job->x], pixels);
    st_layout_complete(job, layout);
    for (int32_t i = 0; i < job->y && layout->keys < MAX_KEYS; i++) {
        if (job->axes[i].size > 1) layout->extents[i] = st_filter_even_part(job->axes[i].extent, TILE_DEPTH);
        st_layout_complete(job, layout);
    }
    plan->plan.takes_channels = 1;
    plan->plan.bytes = st_filter_bytes(layout->keys, job->size);
}

static void lay_out_folded(const st_filter_job *job, st_network_plan *plan) {
    st_tile_layout *layout = &plan->plan.layout;
    const int64_t size = job->axes[job->x].size, per_lane = st_filter_parts(job->axes[job->x].extent, lanes_of(job));
    const int64_t segment = st_filter_even_part(per_lane, 2 * size + 64);
    plan->group = group_of(job, size, per_lane);
    plan->strip = strip_of(job, size, segment, plan->group);
    plan->segment = st_filter_round_up(segment, plan->strip);
    st_layout_plane(job, 1, 1, layout);
    layout->extents[job->x] = plan->segment * lanes_of(job);
    st_layout_complete(job, layout);
    plan->plan.bytes = st_filter_bytes(layout->keys, job->size) + (plan->segment + size - 1) * ST_NETWORK_WIDTH;
}

/* Fills the tables of a strip whose lines follow each other along `axis`. */
static void list_columns(const st_filter_job *job, const st_tile_layout *layout, int32_t axis, uint32_t *offsets, uint8_t *footprint) {
    int64_t index[ST_FILTER_DIMENSIONS] = {0}, box[ST_FILTER_DIMENSIONS], columns = 1;
    for (int32_t i = 0; i < job->dimensions; i++) {
        box[i] = i == axis ? 1 : job->axes[i].size;
        columns *= box[i];
    }
    do {
        *offsets++ = (uint32_t)(st_filter_offset(job->dimensions, layout->strides, index) * job->size);
        for (int64_t run = 0; index[axis] < job->axes[axis].size && job->footprint != NULL; index[axis]++) {
            run = st_window_has(job, index) ? st_filter_min(run + 1, ST_NETWORK_GROUP) : 0;
            footprint[index[axis] * columns] = (uint8_t)run;
        }
        index[axis] = 0;
        footprint++;
    } while (st_filter_next(job->dimensions, box, index));
}

/* How many results are computed for each that is needed. Lanes and lines beyond the array are wasted. */
static double waste_of(const st_filter_job *job, const st_network_plan *plan) {
    const int64_t lines = job->axes[job->y].extent, columns = job->axes[job->x].extent * (plan->segment > 0 ? 1 : job->channels);
    if (plan->segment > 0) return (double)st_filter_round_up(columns, plan->plan.layout.extents[job->x]) / (double)columns;
    return (double)st_filter_round_up(columns, lanes_of(job)) * (double)st_filter_round_up(lines, plan->strip) / (double)(columns * lines);
}

double st_lay_out_network(const st_filter_job *job, int prefers_folding, st_network_plan *plan) {
    plan->box = 1;
    for (int32_t i = 0; i < job->dimensions; i++) plan->box *= job->axes[i].size;
    if (job->count > ST_NETWORK_WINDOW || plan->box > MAX_BOX) return 0;
    const st_filter_job plane = st_channel_job(job, 0);
    if (prefers_folding && plan->box == job->axes[job->x].size && job->axes[job->x].extent >= MIN_SEGMENT * lanes_of(job))
        lay_out_folded(&plane, plan);
    else
        lay_out_blocks(job, plan);
    return waste_of(job, plan);
}

st_status st_plan_network(const st_filter_job *job, double max_operations, st_network_plan *plan) {
    const st_host *host = &job->resources->host;
    const int is_folded = plan->segment > 0;
    const int32_t axis = is_folded ? job->x : job->y;
    const size_t columns = (size_t)(plan->box / job->axes[axis].size), table_bytes = columns * sizeof(uint32_t) + (size_t)plan->box;
    uint32_t *offsets = st_allocate(host, table_bytes);
    if (offsets == NULL) return st_fail(ST_E_MEMORY, "no memory to build a selection network");
    uint8_t *footprint = (uint8_t *)(offsets + columns);
    list_columns(job, &plan->plan.layout, axis, offsets, footprint);
    const st_network_strip strip = {.height = (size_t)job->axes[axis].size,
                                    .columns = columns,
                                    .offsets = offsets,
                                    .pitch = is_folded ? ST_NETWORK_WIDTH : (size_t)(plan->plan.layout.strides[axis] * job->size),
                                    .footprint = job->footprint == NULL ? NULL : footprint,
                                    .count = (size_t)job->count,
                                    .rank = (size_t)job->rank,
                                    .lines = (size_t)plan->strip,
                                    .group = (size_t)plan->group};
    const st_status status = st_network_build(host, &strip, max_operations, &plan->network);
    st_release(host, offsets, table_bytes);
    if (status != ST_OK || plan->network.code == NULL) return status;
    plan->plan.run = is_folded ? run_folded : run_blocks;
    plan->plan.bytes += (int64_t)plan->network.slots * ST_NETWORK_WIDTH;
    return ST_OK;
}
