/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kway.c - one sweep, with sorted runs in shared memory that are merged k ways. */
#include "gpu_plan/methods/methods.h"

enum { PER_THREAD = 700, PER_ELEMENT = 60, PER_MERGED = 2200 };
enum {
    RUN_ROOM = 32 /* entries behind those that are kept */,
    PLACE_BYTES = 4 /* beside each entry */,
    MAX_RUN = 1024,
    CAPACITY_STEP = 256
};

static const st_gpu_kernel kernel = {.name = "kway", .write = st_gpu_put_buffer, .files = "visits.wgsl kway.wgsl entry.wgsl"};

static int64_t shared_bytes(const st_gpu_call *call) {
    return ST_GPU_BUFFER_BYTES + (st_gpu_kept_for_bytes(call->request) + RUN_ROOM) * (st_gpu_entry_size(call->request) + PLACE_BYTES);
}

static void add_effort(const st_gpu_call *call, double cols, st_gpu_effort *effort) {
    effort->instructions = effort->threads * PER_THREAD + cols * PER_ELEMENT;
    effort->instructions += st_gpu_insertions(cols, (double)st_gpu_kept(call->request)) * PER_MERGED;
    st_gpu_add_bitonic_sorts(1, fmin(fmax(call->choice->tile, 1), cols), effort);
}

static double estimate(const st_gpu_call *call) { return st_gpu_first_ranks_ns(call, add_effort); }

/* Runs are as long as tiles of a compaction, up to what is worth sorting. */
static st_status compose(st_gpu_composer *composer) {
    st_gpu_variant variant = st_gpu_sweep_variant(composer, &kernel, ST_GPU_MAX_LOADS);
    const int64_t fits = (composer->limits->shared_bytes - ST_GPU_BUFFER_BYTES) / (st_gpu_entry_bytes(composer->bits) + PLACE_BYTES);
    const int64_t kept = composer->numbers.kept, wanted = 2 * kept + (int64_t)variant.workgroup * variant.unroll;
    variant.capacity = (uint32_t)st_min_i64((wanted + CAPACITY_STEP - 1) / CAPACITY_STEP * CAPACITY_STEP, fits);
    variant.queue = (uint32_t)st_min_i64(st_gpu_power_from((uint32_t)composer->choice->ctile), MAX_RUN);
    return variant.capacity >= kept + RUN_ROOM ? st_gpu_add_passes(composer, variant) : st_gpu_compose_as(composer, ST_MK_SHARED);
}

static const st_gpu_probe_shape probes[] = {
    {"topk/kway", ST_TOPK, 8, 3001, 40, .flags = ST_CASE_ALL_DTYPES | ST_PROBE_GPU_ONLY},
    {"topk/kway-2pass", ST_BOTTOMK, 4, 20011, 40, .flags = ST_PROBE_TWO_PASSES | ST_PROBE_GPU_ONLY},
    {},
};

const st_gpu_method st_gpu_kway_method = {
    .name = "shared_kway",
    .mk = ST_MK_SHARED,
    .mkd = ST_MKD_KWAY,
    .traits = ST_METHOD_FIRST_RANKS | ST_METHOD_SERIAL,
    .splits = st_gpu_first_ranks_split,
    .shared_bytes = shared_bytes,
    .estimate = estimate,
    .compose = compose,
    .effects = {"k-way merge of sorted runs in shared memory", [ST_FIELD_CTILE] = "elements of a sorted run"},
    .probes = probes,
};
