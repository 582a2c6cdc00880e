/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu.c - WebAssembly exports for gpu.js: GPU plans and their dispatches. */
#include <stdlib.h>
#include <string.h>

#include "exports.h"
#include "spiraltorch/spiraltorch.h"

/* A GPU's limits and capabilities, as WebGPU reports them. */
struct web_gpu {
    st_dispatch_limits limits;
    st_device_caps caps;
    int32_t is_software;
};

/* A GPU plan, and the dispatches that gpu_compose last generated from it. */
struct web_gpu_plan {
    const web_gpu *gpu;
    st_plan plan;
    st_plan planned; /* the planner's own */
    st_choice *candidates;
    int32_t candidate_count;
    st_dispatch_layout layout;
    st_fft_request transform;
    st_view view; /* of the ND indexer, which has no st_plan */
    int32_t view_outputs;
    int64_t segment_length;
    st_dispatches *dispatches;
    char kernel[32];    /* the kernel name of the dispatch that gpu_dispatch last returned */
    uint32_t shown[12]; /* the array that gpu_dispatch returns to JavaScript */
};

const st_device_caps *web_gpu_caps(const web_gpu *gpu) { return &gpu->caps; }

st_plan *web_gpu_plan_of(web_gpu_plan *plan) { return &plan->plan; }

int web_gpu_has_lengths(const web_gpu_plan *plan) { return plan->layout.has_lengths; }

const st_fft_request *web_gpu_transform_of(const web_gpu_plan *plan) { return &plan->transform; }

/* A context that plans by SpiralK rules, unless they have no bytes. NULL where they are refused, or there is no memory. */
WEB_EXPORT(gpu_context) st_context *web_gpu_context(const char *rules, uint32_t bytes) {
    /* With ST_HEURISTICS_ALL, the environment would switch soft rules on, and a browser has none. */
    const st_context_options options = {.struct_size = sizeof options, .threads = 1, .heuristics = ST_HEURISTICS_TABLE};
    st_context *context = NULL;
    if (st_context_create(&options, &context) != ST_OK) return NULL;
    if (bytes == 0 || st_context_set_rules(context, "gpu.rules", rules, bytes) == ST_OK) return context;
    st_context_destroy(context);
    return NULL;
}

WEB_EXPORT(gpu_create)
web_gpu *web_gpu_create(int32_t invocations, int32_t shared_bytes, int32_t groups, int32_t offset_alignment, int32_t lanes,
                        double binding_bytes, int32_t is_software) {
    web_gpu *gpu = calloc(1, sizeof *gpu);
    if (gpu == NULL) return NULL;
    gpu->limits = (st_dispatch_limits){.struct_size = sizeof gpu->limits,
                                       .invocations = (uint32_t)invocations,
                                       .shared_bytes = (uint32_t)shared_bytes,
                                       .groups = (uint32_t)groups,
                                       .offset_alignment = (uint32_t)offset_alignment,
                                       .lanes = (uint32_t)lanes,
                                       .binding_bytes = (uint64_t)binding_bytes};
    gpu->caps = st_caps_with_shared_mem(st_caps_wgpu(lanes > 0 ? lanes : 32, lanes > 0, invocations), shared_bytes);
    gpu->is_software = is_software;
    return gpu;
}

/* Makes later plans avoid the driver faults that a run reported. `flags` is the first word of that run's state buffer. */
WEB_EXPORT(gpu_avoid) void web_gpu_avoid(web_gpu *gpu, int32_t flags) { gpu->limits.avoid |= (uint32_t)flags; }

WEB_EXPORT(gpu_plan_free) void web_gpu_plan_free(web_gpu_plan *plan) {
    st_dispatches_destroy(plan->dispatches);
    free(plan->candidates);
    free(plan);
}

/*
 * A software adapter takes seconds to compile a kernel, in proportion to how far its loops are unrolled, and runs it no faster for that.
 * It also runs a workgroup's threads in turn, so more of them only add to each barrier. On SwiftShader these sizes about halve the first
 * call, and shorten later ones (`node bench/javascript/browser_gpu.mjs single`, on an AMD EPYC).
 */
static void fit_to_software(st_choice *choice) {
    enum { THREADS = 64, LOADS = 4, HELD = 1 };
    if (choice->mk != ST_MK_SHARED || (choice->mkd != ST_MKD_AUTO && choice->mkd != ST_MKD_FILTER)) return;
    if (choice->wg > THREADS) choice->wg = THREADS;
    if (choice->tile > LOADS * choice->wg) choice->tile = LOADS * choice->wg;
    if (choice->ctile > HELD * choice->wg) choice->ctile = HELD * choice->wg;
}

/* Arguments as for select, and ST_OUT_* bits. ST_FFT transforms complex rows. NULL where it is refused. */
WEB_EXPORT(gpu_plan)
web_gpu_plan *web_gpu_plan_make(st_context *context, const web_gpu *gpu, int32_t kind, int32_t how, st_dtype dtype, int32_t rows,
                                int32_t cols, int32_t lo, int32_t hi, int32_t outputs, int32_t has_lengths) {
    st_rank_request request;
    web_gpu_plan *made = calloc(1, sizeof *made);
    if (made == NULL) return NULL;
    made->gpu = gpu;
    made->layout = (st_dispatch_layout){.struct_size = sizeof made->layout, .has_lengths = has_lengths};
    if (kind == ST_FFT) {
        st_rank_request_init(&request, ST_FFT, rows, cols, 0);
        st_fft_request_init(&made->transform, ST_FFT_COMPLEX, dtype, 2, (const int64_t[]){rows, cols});
        made->transform.inverse = how & WEB_INVERSE;
        made->transform.norm = how >> WEB_NORM_SHIFT;
    } else {
        web_request(kind, how, dtype, rows, cols, lo, hi, &request);
        request.outputs = outputs;
    }
    /* Calls with lengths are tuned separately, which only st_plan_for knows. It has no cache, so other calls avoid it. */
    const st_plan_place with_lengths = {.struct_size = sizeof with_lengths, .caps = &gpu->caps, .has_lengths = 1};
    const st_status status = has_lengths ? st_plan_for(context, &request, &with_lengths, &made->plan)
                                         : st_plan_request(context, &request, NULL, &gpu->caps, &made->plan);
    if (status != ST_OK) {
        web_gpu_plan_free(made);
        return NULL;
    }
    if (gpu->is_software && kind != ST_FFT && made->plan.source == ST_SOURCE_FALLBACK) fit_to_software(&made->plan.choice);
    made->planned = made->plan;
    return made;
}

/* Sets where the arrays of a selection begin, in bytes. */
WEB_EXPORT(gpu_place)
void web_gpu_place(web_gpu_plan *plan, uint32_t input, uint32_t lengths, uint32_t values, uint32_t indices) {
    plan->layout = (st_dispatch_layout){sizeof plan->layout, plan->layout.has_lengths, input, lengths, values, indices};
}

/* A plan for the ND indexer, which gpu_compose checks. sizes: the extents, then the strides. NULL where there is no memory. */
WEB_EXPORT(gpu_plan_view)
web_gpu_plan *web_gpu_plan_view(const web_gpu *gpu, int32_t dimensions, const int64_t *sizes, double base, double segment_length,
                                int32_t outputs) {
    web_gpu_plan *made = calloc(1, sizeof *made);
    if (made == NULL) return NULL;
    made->gpu = gpu;
    st_view_init(&made->view, dimensions, sizes);
    for (int32_t i = 0; i < dimensions && i < ST_VIEW_DIMENSIONS; i++) made->view.strides[i] = sizes[dimensions + i];
    made->view.base = (int64_t)base;
    made->segment_length = (int64_t)segment_length;
    made->view_outputs = outputs;
    return made;
}

/* Lists, once, the kernel configurations worth benchmarking for the plan's request. Returns their number, or 0 on failure. */
WEB_EXPORT(gpu_candidates) int32_t web_gpu_candidates(web_gpu_plan *plan) {
    const st_rank_request *request = &plan->plan.request;
    int32_t count = 0;
    if (plan->candidates != NULL) return plan->candidate_count;
    if (st_dispatch_candidates(request, &plan->gpu->caps, NULL, 0, &count) != ST_OK) return 0;
    plan->candidates = calloc((size_t)count + 1, sizeof *plan->candidates);
    if (plan->candidates == NULL || st_dispatch_candidates(request, &plan->gpu->caps, plan->candidates, count + 1, &count) != ST_OK)
        return 0;
    plan->candidate_count = count;
    return count;
}

/* Switches the plan to configuration number `candidate` of gpu_candidates. -1 restores the planner's original choice. */
WEB_EXPORT(gpu_try) void web_gpu_try(web_gpu_plan *plan, int32_t candidate) {
    plan->plan = plan->planned;
    if (candidate < 0) return;
    plan->plan.choice = plan->candidates[candidate];
    plan->plan.source = ST_SOURCE_CALLER; /* so that a heap does not hand over to the filter */
}

/* Makes the dispatches for the rows, or the positions of a view, from `first` on. */
WEB_EXPORT(gpu_compose) st_status web_gpu_compose(web_gpu_plan *plan, uint32_t first) {
    const st_dispatch_limits *limits = &plan->gpu->limits;
    st_dispatches_destroy(plan->dispatches);
    if (plan->view_outputs != 0)
        return st_dispatches_view(NULL, &plan->view, plan->segment_length, plan->view_outputs, limits, first, &plan->dispatches);
    if (plan->plan.request.kind == ST_FFT)
        return st_dispatches_transform(NULL, &plan->transform, &plan->plan.choice, limits, &plan->dispatches);
    return st_dispatches_rank(NULL, &plan->plan, &plan->layout, limits, first, &plan->dispatches);
}

/* Writes an FFT's twiddle factors, unless `twiddles` is NULL. Returns their bytes, which are 0 for other plans, or a status. */
WEB_EXPORT(gpu_twiddles) double web_gpu_twiddles(const web_gpu_plan *plan, void *twiddles, uint32_t capacity) {
    uint64_t bytes = 0;
    const st_status status = st_dispatches_tables(plan->dispatches, twiddles, capacity, &bytes);
    return status == ST_OK ? (double)bytes : status;
}

WEB_EXPORT(gpu_rows) int32_t web_gpu_rows(const web_gpu_plan *plan) { return (int32_t)st_dispatches_rows(plan->dispatches); }

WEB_EXPORT(gpu_count) int32_t web_gpu_count(const web_gpu_plan *plan) { return st_dispatches_count(plan->dispatches); }

WEB_EXPORT(gpu_scratch) double web_gpu_scratch(const web_gpu_plan *plan) { return (double)st_dispatches_scratch(plan->dispatches); }

/*
 * Describes dispatch number `position` to JavaScript, in 12 words that are valid until the next call: the workgroup counts in x and y; the
 * offset and size of the input, values and indices; and the address and size of the uniform data and of the pipeline's cache key. A
 * browser's buffers are small enough for 32-bit sizes. Returns NULL if there is no such dispatch.
 */
WEB_EXPORT(gpu_dispatch) const uint32_t *web_gpu_dispatch(web_gpu_plan *plan, int32_t position) {
    st_dispatch dispatch = {.struct_size = sizeof dispatch};
    if (st_dispatches_at(plan->dispatches, position, &dispatch) != ST_OK) return NULL;
    const uint32_t shown[] = {dispatch.groups[0],
                              dispatch.groups[1],
                              (uint32_t)dispatch.input.offset,
                              (uint32_t)dispatch.input.bytes,
                              (uint32_t)dispatch.values.offset,
                              (uint32_t)dispatch.values.bytes,
                              (uint32_t)dispatch.indices.offset,
                              (uint32_t)dispatch.indices.bytes,
                              (uint32_t)(uintptr_t)dispatch.numbers,
                              dispatch.numbers_bytes,
                              (uint32_t)(uintptr_t)dispatch.key,
                              dispatch.key_bytes};
    memcpy(plan->shown, shown, sizeof shown);
    memcpy(plan->kernel, dispatch.kernel, sizeof plan->kernel);
    return plan->shown;
}

WEB_EXPORT(gpu_kernel) const char *web_gpu_kernel(const web_gpu_plan *plan) { return plan->kernel; }

/* Returns the WGSL source of dispatch number `position`, which the caller must free with `release`. Returns NULL on failure. */
WEB_EXPORT(gpu_text) char *web_gpu_text(const web_gpu_plan *plan, int32_t position) {
    uint64_t length = 0;
    (void)st_dispatches_text(plan->dispatches, position, NULL, 0, &length);
    char *text = malloc((size_t)length + 1);
    if (text == NULL || st_dispatches_text(plan->dispatches, position, text, length + 1, &length) == ST_OK) return text;
    free(text);
    return NULL;
}
