/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* bitonic.c - tiles are sorted and merged into a row's first ranks in shared memory. If these do not fit, the row is sorted in scratch. */
#include "gpu_plan/methods/methods.h"

enum { PER_THREAD = 700, PER_ELEMENT = 60, PER_EXCHANGE = 17 };

static const st_gpu_kernel in_shared_memory = {
    .name = "bitonic", .write = st_gpu_put_buffer, .files = "visits.wgsl sweep.wgsl bitonic.wgsl entry.wgsl"};
static const st_gpu_kernel in_scratch = {.name = "room_bitonic",
                                         .write = st_gpu_put_selection_with_outputs,
                                         .files = "histogram.wgsl buffer.wgsl sort.wgsl room_bitonic.wgsl entry.wgsl"};

/* Two passes take the least power of two that holds what is kept, or the row, where that is no larger. One pass can do without. */
static int64_t shared_bytes(const st_gpu_call *call) {
    const st_rank_request *request = call->request;
    if (!call->choice->use_2ce) return 0;
    int64_t power = 1;
    while (power < st_gpu_kept_for_bytes(request)) power *= 2;
    return ST_GPU_BUFFER_BYTES + (request->cols <= power ? request->cols : power + ST_GPU_BUFFER_ROOM) * st_gpu_entry_size(request);
}

/* A sort that has a compute unit to itself needs many threads to keep it busy. */
static void size(const st_gpu_call *call, st_choice *choice) {
    if (call->request->rows <= st_caps_units(call->caps) && st_gpu_method_of(call) == &st_gpu_bitonic_method)
        choice->wg = st_caps_recommended_workgroup(call->caps, 1);
}

/* Each step of a sort ends with a barrier. */
void st_gpu_add_bitonic_sorts(double sorts, double entries, st_gpu_effort *effort) {
    const double steps = st_gpu_levels(entries) * (st_gpu_levels(entries) + 1) / 2;
    effort->instructions += sorts * entries * steps * PER_EXCHANGE;
    effort->barriers += sorts * steps;
}

/* Of a sort in scratch, only the longer steps leave shared memory. */
static void add_effort(const st_gpu_call *call, double cols, st_gpu_effort *effort) {
    const double entry = (double)st_gpu_entry_size(call->request);
    const double fits = fmax((double)(st_caps_shared_budget(call->caps) - ST_GPU_BUFFER_BYTES) / entry, 1);
    const double best = exp2(st_gpu_levels((double)st_gpu_kept(call->request)));
    effort->instructions = effort->threads * PER_THREAD + cols * PER_ELEMENT;
    if (cols > fits && best + ST_GPU_BUFFER_ROOM > fits) {
        const double long_levels = log2(cols / fits) + 1;
        st_gpu_add_bitonic_sorts(1, cols, effort);
        effort->bytes += effort->groups * cols * 2 * entry * long_levels * (long_levels + 3) / 2;
        return;
    }
    const double run = fmin(fmax(call->choice->tile, best), cols);
    st_gpu_add_bitonic_sorts(cols / run, run, effort);
}

static double estimate(const st_gpu_call *call) { return st_gpu_first_ranks_ns(call, add_effort); }

static uint32_t entries_that_fit(const st_gpu_composer *composer) {
    return (composer->limits->shared_bytes - ST_GPU_BUFFER_BYTES) / st_gpu_entry_bytes(composer->bits);
}

/* Entries in shared memory. 0: what is kept does not fit. */
static uint32_t capacity_of(const st_gpu_composer *composer) {
    const uint32_t fits = entries_that_fit(composer);
    const uint32_t row = st_gpu_power_from(composer->cols < ST_GPU_BUFFER_ROOM ? ST_GPU_BUFFER_ROOM : composer->cols);
    const uint32_t best = st_gpu_power_from(composer->numbers.kept), tile = (uint32_t)composer->choice->tile;
    const uint64_t wanted = (uint64_t)best + tile;
    if (composer->cols <= fits && row <= wanted) return row < fits ? row : fits;
    if (wanted <= fits) return (uint32_t)wanted;
    return fits >= (uint64_t)best + ST_GPU_BUFFER_ROOM ? fits : 0;
}

bool st_gpu_bitonic_merges_pieces(const st_gpu_composer *composer) {
    return composer->layout->quantiles == nullptr && composer->range_cols >= composer->numbers.kept && capacity_of(composer) > 0;
}

static st_status compose(st_gpu_composer *composer) {
    st_gpu_variant variant = st_gpu_sweep_variant(composer, &in_shared_memory, ST_GPU_MOST_UNROLL);
    variant.capacity = capacity_of(composer);
    if (variant.capacity > 0) return st_gpu_add_passes(composer, variant);

    /* Radix selection has no need of a whole row in scratch. */
    if (composer->range_cols < composer->cols || (uint64_t)composer->cols * st_gpu_entry_bytes(composer->bits) > composer->binding)
        return st_gpu_compose_as(composer, ST_MK_RADIX);
    variant.kernel = &in_scratch;
    variant.capacity = st_gpu_power_from(entries_that_fit(composer) / 2 + 1);
    const st_status status = st_gpu_take_entries(composer, (uint64_t)composer->rows * composer->cols);
    return status == ST_OK ? st_gpu_add_last(composer, &variant, &composer->numbers) : status;
}

static const st_gpu_probe_shape probes[] = {
    {"topk/bitonic", ST_TOPK, 8, 3001, 64, .flags = ST_CASE_DEFAULT | ST_CASE_ALL_DTYPES},
    {"topk/bitonic-2pass", ST_BOTTOMK, 4, 9001, 64, .flags = ST_PROBE_TWO_PASSES},
    {"sort/bitonic", ST_TOPK, 8, 500, 500, .flags = ST_CASE_DEFAULT},
    {"sort/bitonic-long", ST_BOTTOMK, 4, 9001, 9001, .flags = ST_CASE_DEFAULT | ST_CASE_ALL_DTYPES},
    {},
};

const st_gpu_method st_gpu_bitonic_method = {
    .name = "bitonic",
    .mk = ST_MK_BITONIC,
    .mkd = ST_MKD_BITONIC,
    .splits = st_gpu_first_ranks_split,
    .shared_bytes = shared_bytes,
    .size = size,
    .estimate = estimate,
    .compose = compose,
    .effects = {"tiles sorted by bitonic networks and merged"},
    .probes = probes,
};
