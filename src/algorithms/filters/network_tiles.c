/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * network_tiles.c - small windows of any shape and rank, by a network that is built for the call.
 *
 * One run of the network computes a block of columns for several adjacent lines, whose windows share work. Windows along x alone share
 * nothing between lines. Their line is therefore folded: each lane gets a segment of it, which runs down the lines of a scratch array.
 */
#include "base/fail.h"
#include "base/memory.h"
#include "filters/filter_plan.h"

enum {
    TILE_LINES = 32,
    LINE_BYTES = 2048,
    TILE_DEPTH = 4,    /* along other axes with a window */
    MAX_BOX = 1 << 12, /* of the sizes; bounds the memory of a tile */
    MAX_KEYS = 1 << 18,
    CACHED_BYTES = 1 << 15 /* of the L1 cache */
};

static int64_t lanes_of(const st_filter_job *job) { return ST_NETWORK_WIDTH / job->size; }

static st_status run_blocks(const st_filter_job *job, const st_filter_plan *plan, const st_filter_tile *tile, char *memory) {
    const st_network *network = &((const st_network_plan *)plan)->network;
    const st_tile_layout *layout = &plan->layout;
    char *results = memory + st_filter_bytes(layout->keys, job->size), *slots = results + st_filter_bytes(layout->keys, job->size);
    if (st_tile_load(job, layout, tile, memory)) return ST_E_NAN;
    int64_t index[ST_FILTER_DIMENSIONS] = {0}, blocks[ST_FILTER_DIMENSIONS] = {0}, strides[ST_FILTER_DIMENSIONS] = {0};
    for (int32_t i = 0; i < job->x; i++) {
        const int64_t step = i == job->y ? (int64_t)network->outputs : 1;
        blocks[i] = st_filter_parts(tile->extents[i], step);
        strides[i] = layout->strides[i] * step * job->size;
    }
    blocks[job->x] = st_filter_parts(st_line_length(job, tile), lanes_of(job));
    strides[job->x] = ST_NETWORK_WIDTH;
    do {
        const int64_t at = st_filter_offset(job->dimensions, strides, index);
        job->kernels->run_network(job->code.size, network, memory + at, slots, results + at, (size_t)(layout->strides[job->y] * job->size));
    } while (st_filter_next(job->dimensions, blocks, index));
    st_tile_store(job, layout, tile, results);
    return ST_OK;
}

/* Results replace the keys: a run of the network reads its inputs first, and later runs start beyond its outputs. */
static st_status run_folded(const st_filter_job *job, const st_filter_plan *plan, const st_filter_tile *tile, char *memory) {
    const st_network *network = &((const st_network_plan *)plan)->network;
    const int64_t size = job->size, lanes = lanes_of(job), segment = ((const st_network_plan *)plan)->segment;
    const int64_t lines = segment + job->axes[job->x].size - 1;
    char *folded = memory + st_filter_bytes(plan->layout.keys, size), *slots = folded + lines * ST_NETWORK_WIDTH;
    if (st_tile_load(job, &plan->layout, tile, memory)) return ST_E_NAN;
    st_filter_transpose(job, memory, segment, lanes, lines, folded, lanes);
    for (char *at = folded; at < folded + segment * ST_NETWORK_WIDTH; at += network->outputs * ST_NETWORK_WIDTH)
        job->kernels->run_network(job->code.size, network, at, slots, at, ST_NETWORK_WIDTH);
    st_filter_transpose(job, folded, lanes, segment, lanes, memory, segment);
    st_tile_store(job, &plan->layout, tile, memory);
    return ST_OK;
}

/* How many adjacent windows to compute together. Beyond about half their size, they have too little in common. */
static int64_t group_of(int64_t size, int64_t available) {
    int64_t group = 1;
    while (group < ST_NETWORK_OUTPUTS && 3 * group <= size && group < available) group *= 2;
    return group;
}

static void lay_out_blocks(const st_filter_job *job, st_network_plan *plan) {
    st_tile_layout *layout = &plan->plan.layout;
    const int64_t group = group_of(job->axes[job->y].size, job->axes[job->y].extent);
    int64_t pixels = lanes_of(job); /* the fewest that fill whole blocks */
    while (pixels > 1 && pixels / 2 * job->channels % lanes_of(job) == 0) pixels /= 2;
    const int64_t columns = st_filter_round_up(LINE_BYTES / (job->channels * job->size), pixels);
    st_layout_plane(job, st_filter_max(TILE_LINES, 4 * group), columns, layout);
    layout->extents[job->y] = st_filter_round_up(layout->extents[job->y], group);
    layout->extents[job->x] = st_filter_round_up(layout->extents[job->x], pixels);
    st_layout_complete(job, layout);
    for (int32_t i = 0; i < job->y && layout->keys < MAX_KEYS; i++) {
        if (job->axes[i].size > 1) layout->extents[i] = st_filter_even_part(job->axes[i].extent, TILE_DEPTH);
        st_layout_complete(job, layout);
    }
    plan->network.outputs = (size_t)group;
    plan->plan.run = run_blocks;
    plan->plan.takes_channels = 1;
    plan->plan.bytes = 2 * st_filter_bytes(layout->keys, job->size);
}

static void lay_out_folded(const st_filter_job *job, st_network_plan *plan) {
    st_tile_layout *layout = &plan->plan.layout;
    const int64_t size = job->axes[job->x].size, per_lane = st_filter_parts(job->axes[job->x].extent, lanes_of(job));
    const int64_t group = group_of(size, per_lane);
    plan->segment = st_filter_round_up(st_filter_even_part(per_lane, 2 * size + 64), group);
    st_layout_plane(job, 1, 1, layout);
    layout->extents[job->x] = plan->segment * lanes_of(job);
    st_layout_complete(job, layout);
    plan->network.outputs = (size_t)group;
    plan->plan.run = run_folded;
    plan->plan.bytes = st_filter_bytes(layout->keys, job->size) + (plan->segment + size - 1) * ST_NETWORK_WIDTH;
}

/* Lists the keys that a group of windows covers, and which of the windows have each. */
static void list_inputs(const st_filter_job *job, st_network_plan *plan) {
    st_network *network = &plan->network;
    const int32_t axis = plan->segment > 0 ? job->x : job->y;
    int64_t index[ST_FILTER_DIMENSIONS] = {0}, box[ST_FILTER_DIMENSIONS];
    for (int32_t i = 0; i < job->dimensions; i++) box[i] = job->axes[i].size + (i == axis ? (int64_t)network->outputs - 1 : 0);
    do {
        uint64_t members = 0;
        for (size_t i = 0; i < network->outputs; i++, index[axis]--) members |= (uint64_t)st_window_has(job, index) << i;
        index[axis] += (int64_t)network->outputs;
        if (members == 0) continue;
        const int64_t offset = st_filter_offset(job->dimensions, plan->plan.layout.strides, index);
        network->input[network->inputs++] =
            (st_network_input){.windows = members, .source = (uint32_t)(offset * (plan->segment > 0 ? ST_NETWORK_WIDTH : job->size))};
    } while (st_filter_next(job->dimensions, box, index));
}

/* A network is limited by its stores; sorting an input costs about one more. Lanes and lines beyond the array are wasted. */
static double cycles_of(const st_filter_job *job, const st_network_plan *plan) {
    const st_network *network = &plan->network;
    const int64_t group = (int64_t)network->outputs, lines = job->axes[job->y].extent;
    const int64_t columns = job->axes[job->x].extent * (plan->plan.takes_channels ? job->channels : 1);
    const double stores = (double)(2 * network->inputs + 2 * network->count + network->outputs) / (double)group;
    const double per_store = network->slots * ST_NETWORK_WIDTH > CACHED_BYTES ? 1.5 : 1;
    const double cycles = per_store * stores * (double)job->size / (double)job->kernels->vector_bytes;
    if (plan->segment > 0) return (cycles + 4) * (double)st_filter_round_up(columns, plan->plan.layout.extents[job->x]) / (double)columns;
    const double computed = (double)st_filter_round_up(columns, lanes_of(job)) * (double)st_filter_round_up(lines, group);
    return cycles * computed / (double)(columns * lines);
}

st_status st_plan_network(const st_filter_job *job, st_network_plan *plan) {
    const st_host *host = &job->resources->host;
    const int64_t width = job->axes[job->x].size;
    int64_t box = 1;
    for (int32_t i = 0; i < job->dimensions; i++) box *= job->axes[i].size;
    /* Building takes about as long as 16 results per element of the window take without a network. */
    if (job->count > ST_NETWORK_WINDOW || box > MAX_BOX || job->elements < 16 * job->count) return ST_OK;
    const st_filter_job plane = st_channel_job(job, 0);
    if (box == width && width * width * job->size >= 300 && job->axes[job->x].extent >= 4 * lanes_of(job))
        lay_out_folded(&plane, plan);
    else
        lay_out_blocks(job, plan);
    plan->input_bytes = (size_t)box * plan->network.outputs * sizeof(st_network_input);
    plan->network.input = st_allocate(host, plan->input_bytes);
    if (plan->network.input == NULL) return st_fail(ST_E_MEMORY, "no memory to build a selection network");
    list_inputs(job, plan);
    const st_status status = st_network_build(host, (size_t)job->count, (size_t)job->rank, &plan->network);
    plan->plan.bytes += (int64_t)plan->network.slots * ST_NETWORK_WIDTH;
    plan->plan.cycles = cycles_of(job, plan);
    return status;
}

void st_network_plan_close(const st_filter_job *job, st_network_plan *plan) {
    st_network_close(&job->resources->host, &plan->network);
    st_release(&job->resources->host, plan->network.input, plan->input_bytes);
}
