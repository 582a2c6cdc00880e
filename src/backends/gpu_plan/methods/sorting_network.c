/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sorting_network.c - a thread sorts a short row in its registers, with a sorting network. */
#include <stdlib.h>

#include "gpu_plan/methods/methods.h"

enum { PER_THREAD = 100, PER_LEVEL = 14, PER_OUTPUT = 100 };
enum { MAX_THREADS = 256 /* leaves each 255 registers */, COLS_STEP = 4 /* kernels come in few sizes, so that few are compiled */ };

static_assert(ST_GPU_MAX_NETWORK_COLS <= 32, "the kernel has a word with a bit for each column");

static void put_network(st_gpu_text *text) {
    st_gpu_put_selection_with_outputs(text);
    st_gpu_put_files(text, text->variant->capacity > 0 ? "network_staged.wgsl" : "network_direct.wgsl");
}

static const st_gpu_kernel kernel = {
    .name = "network", .write = put_network, .files = "quantile_ranks.wgsl thread_windows.wgsl network.wgsl"};

static bool serves(const st_gpu_call *call) {
    return !call->choice->use_2ce && !call->spans_bindings && call->request->cols <= ST_GPU_MAX_NETWORK_COLS;
}

static double estimate(const st_gpu_call *call) {
    const double cols = (double)call->request->cols, width = (double)st_request_width(call->request);
    st_gpu_effort effort = st_gpu_for_each_row(call);
    effort.threads = fmin(effort.threads, MAX_THREADS);
    effort.groups = ceil(effort.groups / effort.threads);
    effort.instructions = effort.threads * (PER_THREAD + cols * st_gpu_levels(cols) * PER_LEVEL + width * PER_OUTPUT);
    effort.is_straight = true;
    return st_gpu_effort_ns(call->caps, &effort);
}

st_status st_gpu_add_thread_per_row(st_gpu_composer *composer, const st_gpu_kernel *of_rows, uint32_t step, bool may_stage) {
    const st_gpu_layout *layout = composer->layout;
    st_gpu_variant variant = st_gpu_variant_of(composer, of_rows);
    variant.unroll = (composer->cols + step - 1) / step * step;
    if (variant.workgroup > MAX_THREADS) variant.workgroup = MAX_THREADS;
    /* Staging reads whole rows that follow each other. */
    if (may_stage && !layout->has_list && !layout->has_lengths && llabs(layout->col_stride) < llabs(layout->row_stride)) {
        const uint32_t row_bytes = (variant.unroll + 1) * (composer->bits == 64 ? 8 : 4);
        while (variant.workgroup * row_bytes > composer->limits->shared_bytes) variant.workgroup /= 2;
        variant.capacity = variant.workgroup * (variant.unroll + 1);
    }
    variant.parts = variant.workgroup;
    st_gpu_set_order(composer, 0);
    composer->numbers.chunk = composer->cols;
    return st_gpu_add(composer, &variant, &composer->numbers, NULL);
}

static st_status compose(st_gpu_composer *composer) { return st_gpu_add_thread_per_row(composer, &kernel, COLS_STEP, true); }

static const st_gpu_probe_shape probes[] = {
    {"median/network", ST_MIDK, 2003, 9, 1, .flags = ST_CASE_DEFAULT | ST_CASE_ALL_DTYPES},
    {"sort/network", ST_BOTTOMK, 1001, 32, 32, .flags = ST_CASE_DEFAULT},
    {},
};

const st_gpu_method st_gpu_network_method = {
    .name = "network",
    .mk = ST_MK_BITONIC,
    .mkd = ST_MKD_BITONIC,
    .traits = ST_METHOD_COUNTS_NAN | ST_METHOD_THREAD_PER_ROW,
    .serves = serves,
    .estimate = estimate,
    .compose = compose,
    .effects = {"a sorting network in the registers of one thread", [ST_FIELD_USE_2CE] = "one dispatch, with one thread per row",
                ST_GPU_WITHOUT_TILES("a thread holds a whole row")},
    .probes = probes,
};
