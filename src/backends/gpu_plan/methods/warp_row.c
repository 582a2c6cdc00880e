/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* warp_row.c - a warp that has a short row to itself holds it in its registers, and ranks what is within a bound by comparing all pairs. */
#include "gpu_plan/methods/methods.h"

enum { PER_LANE = 280, PER_ELEMENT = 46, PER_PAIR = 12 };
enum { MAX_HELD = 16, MAX_BYTES = 32 << 10 };

static void put_handwritten(st_gpu_text *text) { st_gpu_put_files(text, "short_rows.h"); }

static const st_gpu_kernel kernel = {.name = "warp_row", .write = st_gpu_put_queue, .handwritten = put_handwritten};

/* The elements of each lane, or 0 if the warps of such a workgroup cannot hold their rows. That can fail for 64-bit entries. */
static int64_t held_per_lane(const st_rank_request *request, int64_t lanes, int64_t threads) {
    int64_t held = 1;
    while (held < MAX_HELD && held * lanes < request->cols) held *= 2;
    return held * lanes >= request->cols && st_gpu_kept(request) <= lanes && held * threads * st_gpu_entry_size(request) <= MAX_BYTES ? held
                                                                                                                                      : 0;
}

static bool serves(const st_gpu_call *call) {
    const st_rank_request *request = call->request;
    const int64_t lanes = call->caps->lanes, threads = call->choice->wg;
    if (lanes == 0 || threads < lanes || held_per_lane(request, lanes, threads) == 0 || st_gpu_first_ranks_split(call)) return false;
    return st_gpu_rows_per_queue_group(call->caps->compute_units, request->rows, request->cols, lanes, threads / lanes) * lanes == threads;
}

static void size(const st_gpu_call *call, st_choice *choice) {
    const int64_t lanes = call->caps->lanes;
    if (held_per_lane(call->request, lanes, choice->wg) == 0 && held_per_lane(call->request, lanes, choice->wg / 2) > 0) choice->wg /= 2;
}

/* The bound is the k-th of the lanes' best elements, so it lets many through if k is near the number of lanes. */
static double estimate(const st_gpu_call *call) {
    const double lanes = call->caps->lanes, held = (double)held_per_lane(call->request, call->caps->lanes, call->choice->wg);
    const double found = lanes * held * (1 - pow(1 - (double)st_gpu_kept(call->request) / (lanes + 0.5), 1 / held));
    st_gpu_effort effort = st_gpu_for_each_row(call);
    effort.threads = lanes;
    effort.instructions = lanes * (PER_LANE + held * PER_ELEMENT + ceil(found / lanes) * found * PER_PAIR);
    return st_gpu_effort_ns(call->caps, &effort);
}

static st_status compose(st_gpu_composer *composer) {
    st_gpu_variant variant = st_gpu_variant_of(composer, &kernel);
    variant.lanes = composer->limits->lanes;
    variant.parts = variant.workgroup / variant.lanes;
    variant.unroll = (uint32_t)held_per_lane(composer->request, variant.lanes, variant.workgroup);
    variant.queue = 1;
    variant.count_reads = composer->layout->count_reads != 0;
    return st_gpu_add(composer, &variant, &composer->numbers, nullptr);
}

static const st_gpu_probe_shape probes[] = {
    {"topk/warp-row", ST_TOPK, 67, 201, 8, .flags = ST_CASE_DEFAULT | ST_CASE_ALL_DTYPES, .threads = 32}, {}};

const st_gpu_method st_gpu_warp_row_method = {
    .name = "warp_row",
    .backends = ST_ON_CUDA_AND_HIP,
    .mk = ST_MK_WARP,
    .traits = ST_METHOD_FIRST_RANKS | ST_METHOD_LANES,
    .serves = serves,
    .size = size,
    .estimate = estimate,
    .compose = compose,
    .effects = {"a row in the registers of one warp", [ST_FIELD_USE_2CE] = "one dispatch, with one warp per row",
                [ST_FIELD_KL] = "no effect: a warp holds a whole row", ST_GPU_WITHOUT_TILES("a warp holds a whole row")},
    .probes = probes,
};
