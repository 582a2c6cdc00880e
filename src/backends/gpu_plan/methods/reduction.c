/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* reduction.c - the greatest or the least element of a row, by a plain reduction in one pass or two. */
#include "gpu_plan/methods/methods.h"

enum { PER_THREAD = 150, PER_ELEMENT = 9, PER_WIDE_ELEMENT = 25, BARRIERS = 3 };

enum {
    RUN = 32, /* of reduction.wgsl */
    LOADS = 16,
    THREADS = 256,
    SHORT_ROW = 8192 /* up to here, one or two runs of threads have enough loads under way */
};

static void put_reduction(st_gpu_text *text) {
    const st_gpu_variant *variant = text->variant;
    const bool holds_keys = variant->bits <= 32 && variant->source == ST_GPU_SOURCE_ROWS;
    st_gpu_put_selection_with_outputs(text);
    st_gpu_put_files(text, holds_keys ? "held_keys.wgsl reduce_held.wgsl" : "reduce_items.wgsl");
    st_gpu_put_files(text, variant->sink == ST_GPU_SINK_ENTRIES ? "reduced_entry.wgsl" : "reduced_output.wgsl");
}

static const st_gpu_kernel kernel = {.name = "reduction", .write = put_reduction, .files = "reduction.wgsl entry.wgsl"};

static bool suits(const st_rank_request *request) { return (request->kind == ST_TOPK || request->kind == ST_BOTTOMK) && request->k == 1; }

static bool serves(const st_gpu_call *call) { return suits(call->request) && call->choice->wg % RUN == 0; }

/* One size serves all long rows, so that a service compiles few kernels. */
static void size(const st_gpu_call *call, st_choice *choice) {
    const int64_t cols = call->request->cols;
    if (suits(call->request)) choice->wg = cols > SHORT_ROW ? THREADS : st_clamp(cols / (RUN * RUN), 1, 2) * RUN;
}

static void add_effort(const st_gpu_call *call, double cols, st_gpu_effort *effort) {
    effort->instructions =
        effort->threads * PER_THREAD + cols * (st_dtype_size(call->request->dtype) == 8 ? PER_WIDE_ELEMENT : PER_ELEMENT);
    effort->barriers = BARRIERS;
    effort->is_straight = true;
}

static double estimate(const st_gpu_call *call) { return st_gpu_first_ranks_ns(call, add_effort); }

static st_status compose(st_gpu_composer *composer) {
    st_gpu_variant variant = st_gpu_variant_of(composer, &kernel);
    variant.unroll = composer->bits == 64 ? LOADS / 2 : LOADS;
    variant.count_reads = composer->layout->count_reads != 0;
    return st_gpu_add_passes(composer, variant);
}

static const st_gpu_probe_shape probes[] = {
    {"topk/reduction", ST_TOPK, 8, 5003, 1, .flags = ST_CASE_DEFAULT | ST_CASE_ALL_DTYPES | ST_PROBE_GPU_ONLY, .threads = 64},
    {"topk/reduction-2pass", ST_BOTTOMK, 4, 20011, 1, .flags = ST_CASE_DEFAULT | ST_PROBE_TWO_PASSES | ST_PROBE_GPU_ONLY, .threads = 64},
    {},
};

const st_gpu_method st_gpu_reduction_method = {
    .name = "reduction",
    .mk = ST_MK_SHARED,
    .mkd = ST_MKD_FILTER,
    .traits = ST_METHOD_FIRST_RANKS | ST_METHOD_NO_SHARED_TILE,
    .serves = serves,
    .splits = st_gpu_first_ranks_split,
    .size = size,
    .estimate = estimate,
    .compose = compose,
    .effects = {"a reduction to the first element", [ST_FIELD_TILE] = "no effect: a step has a fixed number of loads",
                [ST_FIELD_CTILE] = "no effect: a reduction has no compaction"},
    .probes = probes,
};
