/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* held_row.c - a workgroup holds a row in its registers, and writes its first ranks in the order of their indices. */
#include "gpu_plan/methods/methods.h"

enum { PER_GROUP = 10000, PER_THREAD = 600, PER_ELEMENT = 28, PER_OUTPUT = 50, BARRIERS = 14 };

enum {
    SHARED_BYTES = 14 << 10, /* for any k and the largest workgroup */
    MAX_COLS = 16384,
    MIN_KEYS = 8,
    MAX_KEYS = 32,        /* a thread has a bit for each */
    MAX_THREADS = 1024,   /* the bits of more would not fit in the histogram's memory */
    THREAD_STEP = 32,     /* smaller workgroups are for software drivers, which gain nothing from registers */
    THIRD_OF_A_UNIT = 320 /* of ST_GPU_FILTER_RESIDENT threads, in warps of 64 */
};

static const st_gpu_kernel kernel = {.name = "held_row", .write = st_gpu_put_selection_with_outputs, .files = "held_row.wgsl entry.wgsl"};

static bool suits(const st_gpu_call *call) {
    const st_rank_request *request = call->request;
    if (request->order != ST_UNSORTED || st_dtype_size(request->dtype) > 4 || request->cols > MAX_COLS) return false;
    return st_caps_shared_budget(call->caps) >= SHARED_BYTES && st_window_of(request, (size_t)request->cols).lo == 0;
}

static bool serves(const st_gpu_call *call) {
    const int64_t threads = call->choice->wg;
    if (call->choice->use_2ce || call->spans_bindings || !suits(call)) return false;
    return threads % THREAD_STEP == 0 && threads <= MAX_THREADS && threads * MAX_KEYS >= call->request->cols;
}

/* Each thread pays a few hundred instructions for the prefix sums, so there are as few as can hold the row, whatever the batch. */
static bool propose(const st_gpu_call *call, st_choice *choice) {
    const int64_t cols = call->request->cols;
    if (!suits(call)) return false;
    choice->wg = call->caps->lanes > THREAD_STEP ? call->caps->lanes : THREAD_STEP;
    while ((int64_t)choice->wg * MAX_KEYS < cols) choice->wg *= 2;
    /* Three workgroups of this size share a compute unit, but only two of the next. */
    if (choice->wg > THIRD_OF_A_UNIT && cols <= (int64_t)THIRD_OF_A_UNIT * MAX_KEYS) choice->wg = THIRD_OF_A_UNIT;
    return choice->wg <= call->caps->max_workgroup;
}

static double estimate(const st_gpu_call *call) {
    const double cols = (double)call->request->cols, width = (double)st_request_width(call->request);
    st_gpu_effort effort = st_gpu_for_each_row(call);
    effort.instructions = PER_GROUP + effort.threads * PER_THREAD + cols * PER_ELEMENT + width * PER_OUTPUT;
    effort.barriers = BARRIERS;
    return st_gpu_effort_ns(call->caps, &effort);
}

static st_status compose(st_gpu_composer *composer) {
    st_gpu_variant variant = st_gpu_variant_of(composer, &kernel);
    variant.sink = ST_GPU_SINK_INDEXED;
    variant.count_reads = composer->layout->count_reads != 0;
    variant.unroll = MIN_KEYS;
    while (variant.unroll * variant.workgroup < composer->cols) variant.unroll *= 2;
    composer->numbers.chunk = composer->cols;
    return st_gpu_add(composer, &variant, &composer->numbers, nullptr);
}

static const st_gpu_probe_shape probes[] = {
    {"topk/held-row", ST_TOPK, 8, 1999, 700, .flags = ST_CASE_DEFAULT | ST_PROBE_UNSORTED | ST_PROBE_GPU_ONLY, .threads = 64},
    {},
};

const st_gpu_method st_gpu_held_row_method = {
    .name = "held_row",
    .mk = ST_MK_SHARED,
    .mkd = ST_MKD_FILTER,
    .traits = ST_METHOD_NO_SHARED_TILE,
    .serves = serves,
    .propose = propose,
    .estimate = estimate,
    .compose = compose,
    .effects = {"radix select of a row in the registers of one workgroup, without a sample or a sort",
                ST_GPU_WITHOUT_TILES("a workgroup holds a whole row")},
    .probes = probes,
};
