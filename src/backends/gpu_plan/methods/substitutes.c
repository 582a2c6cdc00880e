/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* substitutes.c - replaces methods that would be far too slow, that a driver may get wrong, or that cannot serve quantiles. */
#include "gpu_plan/substitutes.h"

#include <string.h>

#include "gpu_plan/methods/methods.h"

/* Beyond these, only radix select and sort by many workgroups keep a software driver's loops short enough. */
enum { MAX_RANKS_PER_WORKGROUP = 4096, MAX_COLUMNS_PER_WORKGROUP = 1 << 20 };

/* Up to this length, a default plan's loops are short enough even in a workgroup of 4 threads. */
enum { MAX_COLUMNS_FOR_FEW_THREADS = 4096 };

static bool has_trait(const st_rank_request *request, const st_device_caps *caps, const st_choice *choice, uint32_t trait) {
    return st_gpu_method_of(&(st_gpu_call){.request = request, .choice = choice, .caps = caps})->traits & trait;
}

int st_gpu_should_hand_over(const st_rank_request *request, const st_device_caps *caps, const st_choice *choice, st_choice *filter) {
    static const double max_slowdown = 2;
    if (!has_trait(request, caps, choice, ST_METHOD_SERIAL)) return 0;
    *filter = st_gpu_default_of(&st_gpu_filter_method, request, caps);
    return filter->mk == ST_MK_SHARED && st_gpu_estimate(request, choice, caps) > max_slowdown * st_gpu_estimate(request, filter, caps);
}

st_choice st_gpu_running_choice(const st_plan *plan) {
    return st_gpu_hands_over(plan) ? st_gpu_default_of(&st_gpu_filter_method, &plan->request, &plan->caps) : plan->choice;
}

/* Another family brings its own sizes, so all fields change. Only the family's are reported. */
static void replace(st_choice *choice, st_choice other, st_changes *changes, const char *why) {
    st_change_field(choice, ST_FIELD_MK, other.mk, changes, "%s", why);
    st_change_field(choice, ST_FIELD_MKD, other.mkd, changes, "%s", why);
    *choice = other;
}

/* The default among the kernels that serve any window, which excludes lane queues, heaps and k-way merges. */
static st_choice default_without_queues(const st_rank_request *request, const st_device_caps *caps) {
    st_rank_request window = *request;
    st_choice choice;
    window.kind = ST_WINDOW;
    window.lo = 0;
    window.hi = st_request_width(request);
    st_gpu_fallback(&window, caps, &choice);
    return choice;
}

/* Loops are shortest with many threads, and in a family that has no sort of more steps than the row has columns. */
static void shorten_loops(const st_rank_request *request, const st_device_caps *caps, st_choice *choice, st_changes *changes) {
    static const char why[] = "this driver ends long loops early";
    if (st_request_width(request) > MAX_RANKS_PER_WORKGROUP || request->cols > MAX_COLUMNS_PER_WORKGROUP) {
        st_choice wide = {.mk = ST_MK_RADIX, .use_2ce = 1};
        st_gpu_normalise(request, caps, &wide, NULL);
        replace(choice, wide, changes, why);
    } else if (has_trait(request, caps, choice, ST_METHOD_SERIAL)) { /* one thread may have to insert every element */
        replace(choice, default_without_queues(request, caps), changes, why);
    }
    if (choice->mk == ST_MK_BITONIC && !has_trait(request, caps, choice, ST_METHOD_THREAD_PER_ROW)) {
        const st_choice filter = st_gpu_default_of(&st_gpu_filter_method, request, caps);
        st_choice radix = *choice;
        radix.mk = ST_MK_RADIX;
        radix.mkd = ST_MKD_AUTO;
        const int is_short = request->cols <= MAX_RANKS_PER_WORKGROUP && filter.mk == ST_MK_SHARED;
        replace(choice, is_short ? filter : radix, changes, why);
    }
    st_change_field(choice, ST_FIELD_WG, caps->max_workgroup, changes, why);
    /* Each thread of a lane queue takes a step for every chunk, however few columns that has. */
    if (choice->mk == ST_MK_WARP) st_change_field(choice, ST_FIELD_CH, 0, changes, why);
}

void st_gpu_avoid(const st_rank_request *request, const st_device_caps *caps, uint32_t avoided, st_choice *choice, st_changes *changes) {
    if (choice->mk == ST_MK_WARP && ((avoided & ST_GPU_AVOID_LANES) || !caps->subgroup))
        replace(choice, default_without_queues(request, caps), changes, "this driver's subgroup size is not certain");
    if (avoided & ST_GPU_AVOID_LONG_LOOPS) shorten_loops(request, caps, choice, changes);
    st_gpu_normalise(request, caps, choice, changes);
}

/* A plan that hands over to the filter keeps its own Choice, unless another kernel runs. */
static void adopt(st_plan *plan, const st_choice *choice) {
    const st_choice planned = st_gpu_running_choice(plan);
    if (memcmp(choice, &planned, sizeof planned) == 0) return;
    plan->choice = *choice;
    plan->hands_over = 0;
    st_gpu_describe(&plan->request, choice, &plan->caps, plan->kernel);
    plan->predicted_ns = st_gpu_estimate(&plan->request, choice, &plan->caps);
}

void st_gpu_fit_to_findings(uint32_t findings, st_plan *plan, st_changes *changes) {
    if ((findings & ST_GPU_HAZARDS) == 0) return;
    st_choice choice = st_gpu_running_choice(plan);
    st_gpu_avoid(&plan->request, &plan->caps, findings & ST_GPU_HAZARDS, &choice, changes);
    adopt(plan, &choice);
}

/* A short row is not enough: a rule or a table may have any sizes, and a lane queue may have to insert every element. */
static int has_short_loops(const st_plan *plan) {
    return plan->source == ST_SOURCE_FALLBACK && plan->request.cols <= MAX_COLUMNS_FOR_FEW_THREADS && plan->choice.mk != ST_MK_WARP;
}

uint32_t st_gpu_hazards_of_tensors(const st_device_info *device, uint32_t findings, const st_plan *plan) {
    uint32_t avoided = findings & ST_GPU_HAZARDS;
    if (st_gpu_is_simt(device->caps.backend)) return avoided;
    if ((findings & ST_GPU_UNCHECKED_LANES) || plan->request.cols > ST_PROBE_MAX_COLS) avoided |= ST_GPU_AVOID_LANES;
    if (device->software && !has_short_loops(plan)) avoided |= ST_GPU_AVOID_LONG_LOOPS;
    return avoided;
}

bool st_gpu_tensors_keep_strides(const st_rank_request *request) {
    return has_trait(request, &(st_device_caps){}, &(st_choice){.mk = ST_MK_BITONIC}, ST_METHOD_THREAD_PER_ROW);
}

void st_gpu_request_of_tensor(st_rank_request *request) {
    const int is_half = request->dtype == ST_F16 || request->dtype == ST_BF16;
    if (st_dtype_size(request->dtype) < 4 && !is_half) request->dtype = ST_I32;
    if (st_gpu_tensors_keep_strides(request)) return;
    request->row_stride = request->cols;
    request->col_stride = 1;
}

void st_gpu_fit_to_tensors(const st_device_info *device, uint32_t findings, st_plan *plan, st_changes *changes) {
    st_choice choice = st_gpu_running_choice(plan);
    st_gpu_avoid(&plan->request, &plan->caps, st_gpu_hazards_of_tensors(device, findings, plan), &choice, changes);
    adopt(plan, &choice);
}

/* ---- quantiles ---- */

void st_gpu_plan_counting(st_plan *plan) {
    const st_rank_request *request = &plan->request;
    const bool is_portable = plan->choice.mkd == ST_MKD_PORTABLE;
    const uint32_t traits = st_gpu_method_of_plan(plan)->traits;
    if (request->cols <= ST_GPU_MAX_NETWORK_COLS) {
        if (!(traits & ST_METHOD_THREAD_PER_ROW)) plan->choice = st_gpu_sized_choice(&st_gpu_bitonic_method, request, &plan->caps, 0);
    } else if (!(traits & (ST_METHOD_THREAD_PER_ROW | ST_METHOD_COUNTS_NAN))) {
        plan->choice = st_gpu_default_of(&st_gpu_radix_method, request, &plan->caps);
    }
    if (is_portable) plan->choice.mkd = ST_MKD_PORTABLE;
}

int st_gpu_plan_shared_windows(st_plan *plan, uint32_t windows) {
    static const double sharing_slowdown = 1.3; /* of the passes, over those for one window */
    const st_rank_request *request = &plan->request;
    const st_device_caps *caps = &plan->caps;
    if (plan->source == ST_SOURCE_FALLBACK && st_gpu_is_long_for_radix(request)) {
        const st_choice wide = st_gpu_sized_choice(&st_gpu_radix_method, request, caps, 1);
        const double separate_ns = windows * st_gpu_estimate(request, &plan->choice, caps);
        if (wide.mk == ST_MK_RADIX && sharing_slowdown * st_gpu_estimate(request, &wide, caps) < separate_ns) plan->choice = wide;
    }
    if (plan->choice.mk != ST_MK_RADIX || !plan->choice.use_2ce) return 0;
    plan->predicted_ns = sharing_slowdown * st_gpu_estimate(request, &plan->choice, caps);
    return 1;
}
