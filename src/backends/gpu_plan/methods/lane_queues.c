/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* lane_queues.c - one sweep. What beats a bound goes to a queue in a subgroup's registers: one by one, or sorted first. */
#include "gpu_plan/methods/methods.h"

enum { PER_THREAD = 600, PER_ELEMENT = 35, PER_INSERTION = 8, PER_QUEUE_ENTRY = 5, INSERTIONS_PER_MERGE = 8 };
enum { QUEUE_BYTES = 64 /* beside an entry for every other thread, by which queues are handed on */ };

static const st_gpu_kernel inserting = {.name = "queue_heap", .write = st_gpu_put_queue, .files = "queue_heap.wgsl queue_sweep.wgsl"};
static const st_gpu_kernel merging = {.name = "queue_bitonic", .write = st_gpu_put_queue, .files = "queue_bitonic.wgsl queue_sweep.wgsl"};

int64_t st_gpu_rows_per_queue_group(int64_t units, int64_t rows, int64_t cols, int64_t lanes, int64_t subgroups) {
    enum { SUBGROUPS_PER_UNIT = 12, MIN_LOADS = 32 };
    const int64_t enough = st_gpu_units(units) * SUBGROUPS_PER_UNIT;
    int64_t parts = 1;
    while (subgroups % (2 * parts) == 0 && st_min_i64(rows, enough) * (subgroups / (2 * parts)) >= enough &&
           cols < MIN_LOADS * lanes * (subgroups / parts))
        parts *= 2;
    return parts;
}

static int64_t shared_bytes(const st_gpu_call *call) { return QUEUE_BYTES + (call->choice->wg + 1) / 2 * st_gpu_entry_size(call->request); }

/* A subgroup inserts each element that beats its last one, with all its lanes. The subgroups of a row then merge their queues. */
static void add_effort(const st_gpu_call *call, double cols, st_gpu_effort *effort) {
    const st_rank_request *request = call->request;
    const st_device_caps *caps = call->caps;
    const double lanes = caps->lanes, depth = call->choice->kl, all = fmax(floor(call->choice->wg / lanes), 1);
    const double subgroups =
        all / (double)st_gpu_rows_per_queue_group(caps->compute_units, request->rows, request->cols, caps->lanes, (int64_t)all);
    effort->threads = subgroups * lanes;
    effort->barriers = subgroups > 1 ? depth : 0;
    /* If many lanes offer an element at once, a merge takes them all for the price of a few insertions. */
    const double each = cols / subgroups, merges = depth * ceil(each / lanes);
    const double insertions = subgroups * fmin(st_gpu_insertions(each, (double)st_gpu_kept(request)), merges * INSERTIONS_PER_MERGE);
    effort->instructions =
        effort->threads * PER_THREAD + cols * PER_ELEMENT + insertions * lanes * (PER_INSERTION + PER_QUEUE_ENTRY * depth);
    if (st_dtype_size(request->dtype) == 8) effort->instructions += effort->threads * PER_THREAD; /* wider entries to sort and hand on */
}

static double estimate(const st_gpu_call *call) { return st_gpu_first_ranks_ns(call, add_effort); }

static st_status compose(st_gpu_composer *composer) {
    const st_choice *choice = composer->choice;
    const uint32_t lanes = composer->limits->lanes, threads = (uint32_t)choice->wg;
    if (lanes == 0 || threads % lanes != 0 || (int64_t)lanes * choice->kl < composer->numbers.kept)
        return st_gpu_compose_as(composer, ST_MK_SHARED);
    st_gpu_variant variant = st_gpu_sweep_variant(composer, choice->mkd == ST_MKD_WARP_BITONIC ? &merging : &inserting, ST_GPU_MAX_LOADS);
    variant.lanes = lanes;
    variant.queue = (uint32_t)choice->kl;
    variant.parts = (uint32_t)st_gpu_rows_per_queue_group(composer->limits->units, composer->rows, composer->cols, lanes, threads / lanes);
    /* A step's columns are loaded by those who share a part. */
    variant.unroll = (uint32_t)st_clamp((uint32_t)choice->tile / (threads / variant.parts), 1, ST_GPU_MAX_LOADS);
    return st_gpu_add_passes(composer, variant);
}

static const st_gpu_probe_shape inserting_probes[] = {
    {"topk/lanes-heap", ST_TOPK, 8, 3001, 16, .flags = ST_CASE_DEFAULT | ST_CASE_ALL_DTYPES},
    {"topk/lanes-heap-2pass", ST_BOTTOMK, 4, 20011, 16, .flags = ST_CASE_DEFAULT | ST_PROBE_TWO_PASSES},
    {},
};

static const st_gpu_probe_shape merging_probes[] = {
    {"topk/lanes-bitonic", ST_TOPK, 8, 3001, 16, .flags = ST_CASE_ALL_DTYPES | ST_PROBE_GPU_ONLY},
    {"topk/lanes-bitonic-2pass", ST_BOTTOMK, 4, 20011, 16, .flags = ST_PROBE_TWO_PASSES | ST_PROBE_GPU_ONLY},
    {},
};

#define QUEUES                                                                                                                             \
    .mk = ST_MK_WARP, .traits = ST_METHOD_FIRST_RANKS | ST_METHOD_LANES, .splits = st_gpu_first_ranks_split, .shared_bytes = shared_bytes, \
    .estimate = estimate, .compose = compose,                                                                                              \
    .effects = {"a sorted queue in the registers of a subgroup", [ST_FIELD_KL] = "elements in each lane's queue"}

const st_gpu_method st_gpu_warp_heap_method = {.name = "warp_heap", .mkd = ST_MKD_WARP_HEAP, QUEUES, .probes = inserting_probes};
const st_gpu_method st_gpu_warp_bitonic_method = {.name = "warp_bitonic", .mkd = ST_MKD_WARP_BITONIC, QUEUES, .probes = merging_probes};
