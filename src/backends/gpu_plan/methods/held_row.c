/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* held_row.c - a workgroup holds a row in its registers, and writes its first ranks in the order of their indices, or a few sorted ones. */
#include "gpu_plan/methods/methods.h"

enum { PER_GROUP = 4000, PER_THREAD = 450, PER_ELEMENT = 18, PER_OUTPUT = 20, BARRIERS = 17 }; /* of two digits */

enum {
    SHARED_BYTES = 14 << 10, /* for any k and the largest workgroup */
    MAX_COLS = 16384,
    MAX_RANKS = 4, /* of held_ranks.wgsl */
    MIN_KEYS = 8,
    MAX_KEYS = 32,        /* a thread has a bit for each */
    MAX_THREADS = 1024,   /* one subgroup adds up the sums of all */
    THREAD_STEP = 32,     /* smaller workgroups are for software drivers, which gain nothing from registers */
    THIRD_OF_A_UNIT = 320 /* of ST_GPU_FILTER_RESIDENT threads, in warps of 64 */
};

enum { MERGES_ATOMICS = 1 }; /* st_gpu_variant.options */

static void put_held(st_gpu_text *text) {
    st_gpu_put_selection_with_outputs(text);
    st_gpu_put(text, ST_WGSL_GENERATED);
    st_gpu_put_flag(text, "MERGES_ATOMICS", text->variant->options & MERGES_ATOMICS);
    st_gpu_put_files(text, "held_keys.wgsl held_edge.wgsl");
    st_gpu_put_files(text, text->variant->lanes > 0 ? "scan_lanes.wgsl" : "scan_memory.wgsl");
}

static const st_gpu_kernel first_ranks = {.name = "held_row", .write = put_held, .files = "held_row.wgsl"};
static const st_gpu_kernel few_ranks = {.name = "held_ranks", .write = put_held, .files = "quantile_ranks.wgsl held_ranks.wgsl"};

/* Of a sorted top-k, the filter's sample leaves less work. */
static bool has_few_ranks(const st_rank_request *request) {
    const int64_t width = st_request_width(request);
    return (request->kind == ST_MIDK || request->kind == ST_WINDOW) && width <= MAX_RANKS && (request->order != ST_UNSORTED || width == 1);
}

static bool suits(const st_gpu_call *call) {
    const st_rank_request *request = call->request;
    if (st_dtype_size(request->dtype) > 4 || request->cols > MAX_COLS || st_caps_shared_budget(call->caps) < SHARED_BYTES) return false;
    if (has_few_ranks(request)) return true;
    return request->order == ST_UNSORTED && request->kind != ST_MIDK && st_window_of(request, (size_t)request->cols).lo == 0;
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
    if (has_few_ranks(call->request) && width > 2) effort.instructions *= 2; /* one selection finds two ranks */
    return st_gpu_effort_ns(call->caps, &effort);
}

static st_status compose(st_gpu_composer *composer) {
    st_gpu_variant variant = st_gpu_variant_of(composer, has_few_ranks(composer->request) ? &few_ranks : &first_ranks);
    if (variant.kernel == &first_ranks) variant.sink = ST_GPU_SINK_INDEXED;
    variant.lanes = st_gpu_certain_lanes(composer);
    if (composer->limits->backend == ST_BACKEND_CUDA && composer->limits->architecture >= 90) variant.options = MERGES_ATOMICS;
    st_gpu_set_order(composer, 0);
    variant.count_reads = composer->layout->count_reads != 0;
    variant.unroll = MIN_KEYS;
    while (variant.unroll * variant.workgroup < composer->cols) variant.unroll *= 2;
    composer->numbers.chunk = composer->cols;
    return st_gpu_add(composer, &variant, &composer->numbers, nullptr);
}

static const st_gpu_probe_shape probes[] = {
    {"topk/held-row", ST_TOPK, 8, 1999, 700, .flags = ST_CASE_DEFAULT | ST_PROBE_UNSORTED | ST_PROBE_GPU_ONLY, .threads = 64},
    {"median/held-row-odd", ST_MIDK, 8, 999, 1, .flags = ST_PROBE_GPU_ONLY, .threads = 64},
    {"median/held-row", ST_MIDK, 8, 1998, 2, .flags = ST_CASE_DEFAULT | ST_CASE_ALL_DTYPES | ST_PROBE_GPU_ONLY, .threads = 64},
    {},
};

const st_gpu_method st_gpu_held_row_method = {
    .name = "held_row",
    .mk = ST_MK_SHARED,
    .mkd = ST_MKD_FILTER,
    .traits = ST_METHOD_COUNTS_NAN | ST_METHOD_NO_SHARED_TILE,
    .serves = serves,
    .propose = propose,
    .estimate = estimate,
    .compose = compose,
    .effects = {"radix select of a row in the registers of one workgroup, without a sample or a sort",
                ST_GPU_WITHOUT_TILES("a workgroup holds a whole row")},
    .probes = probes,
};
