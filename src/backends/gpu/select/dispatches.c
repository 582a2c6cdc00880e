/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* dispatches.c - exposes composed GPU programs to callers that drive the device themselves, after validating the plan and limits. */
#include "gpu/select/dispatches.h"

#include <stdio.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"
#include "device/choice_fields.h"
#include "gpu/select/fit.h"
#include "gpu/view/view_program.h"
#include "gpu_plan/kernel.h"
#include "gpu_plan/planner.h"
#include "rank/request.h"

_Static_assert((int)ST_BINDING_STATE == (int)ST_GPU_STATE && (int)ST_BINDING_VALUES == (int)ST_GPU_VALUES, "public and own bindings");
_Static_assert((int)ST_AVOID_LANES == (int)ST_GPU_FLAG_LANES && (int)ST_AVOID_LOOPS == (int)ST_GPU_FLAG_LOOPS, "public and own flags");
_Static_assert((int)ST_STATE_WORDS == (int)ST_GPU_STATE_WORDS, "public and own state");

/* The kernels assume WebGPU's guaranteed minimums. */
static st_status check_limits(const st_dispatch_limits *limits) {
    if (ST_CHECK_SIZE(st_dispatch_limits, limits, "limits") != ST_OK) return ST_E_ARGUMENT;
    const struct {
        const char *name;
        uint64_t value, least;
    } fields[] = {{"invocations", limits->invocations, 128},
                  {"shared_bytes", limits->shared_bytes, 16384},
                  {"groups", limits->groups, 65535},
                  {"binding_bytes", limits->binding_bytes, 1u << 27}};
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
        if (fields[i].value < fields[i].least)
            return st_fail(ST_E_ARGUMENT, "limits.%s is %llu; WebGPU has at least %llu", fields[i].name,
                           (unsigned long long)fields[i].value, (unsigned long long)fields[i].least);
    if (limits->offset_alignment < 4 || (limits->offset_alignment & (limits->offset_alignment - 1)) != 0)
        return st_fail(ST_E_ARGUMENT, "limits.offset_alignment is %u; it must be a power of two, at least 4", limits->offset_alignment);
    if (limits->lanes > limits->invocations || (limits->lanes & (limits->lanes - 1)) != 0)
        return st_fail(ST_E_ARGUMENT, "limits.lanes is %u; it must be 0, or a power of two up to the workgroup size", limits->lanes);
    if (limits->avoid > (ST_AVOID_LANES | ST_AVOID_LOOPS))
        return st_fail(ST_E_ARGUMENT, "limits.avoid is %u; it may contain only ST_AVOID_* bits", limits->avoid);
    return ST_OK;
}

/*
 * Validates a plan and copies it to *plan. The caller may have modified it, so its request is checked again, and each field of its Choice
 * (the kernel configuration) is clamped to its valid range.
 */
static st_status check_plan(const st_plan *given, st_plan *plan) {
    if (given == NULL) return st_fail(ST_E_ARGUMENT, "plan is NULL");
    if (st_check_size(given, sizeof *given, "plan", "make the plan with st_plan_request") != ST_OK) return ST_E_ARGUMENT;
    *plan = *given;
    if (!st_is_gpu(plan->caps.backend))
        return st_fail(ST_E_ARGUMENT, "plan is for the backend %d, which is not a GPU; give st_plan_request the caps of one",
                       plan->caps.backend);
    const st_status status = st_request_check(&given->request, 1, &plan->request);
    if (status != ST_OK) return status;
    if (st_is_matmul(plan->request.kind)) return st_fail(ST_E_ARGUMENT, "plan is for matmul; dispatches are made for selections");
    if (plan->request.kind == ST_FFT) return st_fail(ST_E_ARGUMENT, "plan is for a transform; dispatches are made for selections");
    if (!st_gpu_legal(plan->request.kind, plan->choice.mk, plan->choice.mkd))
        return st_fail(ST_E_ARGUMENT, "plan.choice has mk %d with mkd %d, which no GPU has for this kind", plan->choice.mk,
                       plan->choice.mkd);
    for (int32_t field = 0; field < ST_FIELDS; field++) {
        const st_choice_field *bounds = st_choice_field_at(field);
        const int32_t value = st_choice_get(&plan->choice, field);
        st_choice_set(&plan->choice, field, value < bounds->low ? bounds->low : value > bounds->high ? bounds->high : value);
    }
    plan->choice.use_2ce = st_two_passes(&plan->request, &plan->choice);
    return ST_OK;
}

static uint64_t index_size_of(const st_rank_request *request) { return request->index_dtype == ST_I32 ? 4 : 8; }

static st_status check_layout(const st_dispatch_layout *layout, const st_rank_request *request, const st_dispatch_limits *limits) {
    static const uint64_t max_offset = (uint64_t)1 << 48; /* beyond any buffer, and keeps sums of sizes from overflowing */
    if (ST_CHECK_SIZE(st_dispatch_layout, layout, "layout") != ST_OK) return ST_E_ARGUMENT;
    const uint64_t size = (uint64_t)st_dtype_size(request->dtype);
    const struct {
        const char *name;
        uint64_t offset, alignment;
    } arrays[] = {{"input", layout->input_offset, size},
                  {"lengths", layout->lengths_offset, 4},
                  {"values", layout->values_offset, size},
                  {"indices", layout->indices_offset, index_size_of(request)}};
    for (size_t i = 0; i < sizeof arrays / sizeof arrays[0]; i++)
        if (arrays[i].offset % arrays[i].alignment != 0 || arrays[i].offset >= max_offset)
            return st_fail(ST_E_ARGUMENT, "layout.%s_offset is %llu; it must be a multiple of %llu, and below 2^48", arrays[i].name,
                           (unsigned long long)arrays[i].offset, (unsigned long long)arrays[i].alignment);
    const uint64_t max_lengths = st_gpu_most_bound(&(st_gpu_limits){.binding_bytes = limits->binding_bytes}) / 4;
    if (layout->has_lengths && layout->lengths_offset / 4 + (uint64_t)request->rows > max_lengths)
        return st_fail(ST_E_UNSUPPORTED, "the lengths of %lld rows do not fit a binding at offset %llu", (long long)request->rows,
                       (unsigned long long)layout->lengths_offset);
    return ST_OK;
}

static st_gpu_layout layout_of(const st_rank_request *request, const st_dispatch_layout *given, int64_t first_row) {
    const uint64_t rows = (uint64_t)request->rows, width = (uint64_t)st_request_width(request);
    const uint64_t size = (uint64_t)st_dtype_size(request->dtype), index_size = index_size_of(request);
    int64_t low = 0, high = 0;
    (void)st_request_extent(request, &low, &high); /* cannot overflow, because the request was validated */
    return (st_gpu_layout){.input_bytes = st_gpu_words(given->input_offset + (uint64_t)(high - low)),
                           .input_base = (given->input_offset + (uint64_t)-low) / size,
                           .row_stride = request->row_stride,
                           .col_stride = request->col_stride,
                           .values_bytes = request->outputs & ST_OUT_VALUES ? st_gpu_words(given->values_offset + rows * width * size) : 0,
                           .values_base = given->values_offset / size,
                           .values_stride = width,
                           .indices_bytes = request->outputs & ST_OUT_INDICES ? given->indices_offset + rows * width * index_size : 0,
                           .indices_base = given->indices_offset / index_size,
                           .indices_stride = width,
                           .first_row = (uint64_t)first_row,
                           .output_rows = rows - (uint64_t)first_row,
                           .lengths_base = given->lengths_offset / 4,
                           .has_lengths = given->has_lengths != 0};
}

st_gpu_limits st_dispatches_limits(const st_dispatch_limits *limits, int32_t compute_units) {
    return (st_gpu_limits){.binding_bytes = limits->binding_bytes & ~(uint64_t)3,
                           .invocations = limits->invocations,
                           .shared_bytes = limits->shared_bytes,
                           .groups = limits->groups,
                           .lanes = limits->lanes,
                           .units = compute_units > 0 ? (uint32_t)compute_units : 0,
                           .offset_alignment = limits->offset_alignment};
}

static st_status compose(const st_plan *plan, st_gpu_layout layout, const st_dispatch_limits *limits, st_dispatches *made) {
    const st_gpu_opened opened = {.limits = st_dispatches_limits(limits, plan->caps.compute_units)};
    const st_choice choice = st_gpu_fit_to(plan, &opened.limits, limits->avoid);
    const st_status status = st_gpu_compose_some(&plan->request, &choice, &opened, 0, &layout, &made->program);
    made->rows = (int64_t)layout.output_rows;
    return status;
}

st_status st_dispatches_begin(const st_host *host, const st_dispatch_limits *limits, st_dispatches **made) {
    st_host own;
    st_status status = st_host_resolve(host, &own);
    if (status == ST_OK) status = check_limits(limits);
    if (status != ST_OK) return status;
    *made = st_allocate_zeroed(&own, sizeof **made);
    if (*made == NULL) return st_fail(ST_E_MEMORY, "no memory for the dispatches");
    (*made)->host = own;
    return ST_OK;
}

st_status st_dispatches_finish(st_status status, st_dispatches *made, st_dispatches **dispatches) {
    if (status == ST_OK && dispatches == NULL) status = st_fail(ST_E_ARGUMENT, "dispatches is NULL; give the address of a pointer");
    if (status != ST_OK) st_dispatches_destroy(made);
    if (dispatches != NULL) *dispatches = status == ST_OK ? made : NULL;
    return status;
}

static st_status fill_rank(const st_plan *given, const st_dispatch_layout *layout, const st_dispatch_limits *limits, int64_t first_row,
                           st_dispatches *made) {
    st_plan plan = {0};
    st_status status = check_plan(given, &plan);
    if (status == ST_OK) status = check_layout(layout, &plan.request, limits);
    if (status != ST_OK) return status;
    if (first_row < 0 || first_row > plan.request.rows)
        return st_fail(ST_E_ARGUMENT, "first_row is %lld; the plan has %lld rows", (long long)first_row, (long long)plan.request.rows);
    made->rows = plan.request.rows - first_row;
    if (made->rows == 0 || st_request_width(&plan.request) == 0) return ST_OK;
    return compose(&plan, layout_of(&plan.request, layout, first_row), limits, made);
}

st_status st_dispatches_rank(const st_host *host, const st_plan *plan, const st_dispatch_layout *layout, const st_dispatch_limits *limits,
                             int64_t first_row, st_dispatches **dispatches) {
    ST_PLAIN_FLOATS;
    static const st_dispatch_layout plain = {.struct_size = sizeof plain};
    st_dispatches *made = NULL;
    st_status status = st_dispatches_begin(host, limits, &made);
    if (made != NULL) status = fill_rank(plan, layout != NULL ? layout : &plain, limits, first_row, made);
    return st_dispatches_finish(status, made, dispatches);
}

st_status st_dispatches_create(const st_host *host, const st_plan *plan, const st_dispatch_limits *limits, int64_t first_row,
                               st_dispatches **dispatches) {
    return st_dispatches_rank(host, plan, NULL, limits, first_row, dispatches);
}

static st_status fill_view(const st_view *view, int64_t segment_length, int32_t outputs, const st_gpu_limits *limits, int64_t first,
                           st_dispatches *made) {
    int64_t positions = 0;
    st_status status = st_view_check(view, INT64_MAX, &positions);
    if (status == ST_OK) status = st_view_index(view, first, 0, segment_length, NULL, NULL); /* only checks its arguments */
    if (status != ST_OK) return status;
    if (outputs < 1 || outputs > (ST_OUT_VALUES | ST_OUT_INDICES))
        return st_fail(ST_E_ARGUMENT, "outputs is %d; it must be ST_OUT_INDICES, ST_OUT_VALUES or both", outputs);
    /* A binding begins at an aligned offset, up to an alignment before the first position. */
    const uint64_t skipped = (uint64_t)first * 4 % limits->offset_alignment, bound = st_gpu_most_bound(limits);
    if (skipped >= bound)
        return st_fail(ST_E_ARGUMENT, "limits.offset_alignment is %u, which is more than a binding", limits->offset_alignment);
    const int64_t fits = (int64_t)((bound - skipped) / 4);
    made->rows = positions - first < fits ? positions - first : fits;
    status = st_gpu_compose_view(view, first, made->rows, segment_length, outputs, limits, &made->program);
    if (status != ST_OK || made->rows == 0) return status;
    st_gpu_step *step = &made->program.steps[0];
    const st_gpu_slice slice = {(uint64_t)first * 4 - skipped, skipped + (uint64_t)made->rows * 4};
    if (outputs & ST_OUT_INDICES) step->indices = slice;
    if (outputs & ST_OUT_VALUES) step->values = slice;
    step->numbers.indices_base = step->numbers.values_base = (uint32_t)(skipped / 4);
    return ST_OK;
}

st_status st_dispatches_view(const st_host *host, const st_view *view, int64_t segment_length, int32_t outputs,
                             const st_dispatch_limits *limits, int64_t first, st_dispatches **dispatches) {
    ST_PLAIN_FLOATS;
    st_dispatches *made = NULL;
    st_status status = st_dispatches_begin(host, limits, &made);
    if (made != NULL) {
        const st_gpu_limits own = st_dispatches_limits(limits, 0);
        status = fill_view(view, segment_length, outputs, &own, first, made);
    }
    return st_dispatches_finish(status, made, dispatches);
}

void st_dispatches_destroy(st_dispatches *dispatches) {
    if (dispatches == NULL) return;
    const st_host host = dispatches->host;
    st_release(&host, dispatches, sizeof *dispatches);
}

int64_t st_dispatches_rows(const st_dispatches *dispatches) { return dispatches == NULL ? 0 : dispatches->rows; }

int32_t st_dispatches_count(const st_dispatches *dispatches) { return dispatches == NULL ? 0 : (int32_t)dispatches->program.count; }

uint64_t st_dispatches_scratch(const st_dispatches *dispatches) { return dispatches == NULL ? 0 : dispatches->program.scratch_bytes; }

/* Returns the step at a position. If there is no such step, sets an error message and returns NULL. */
static const st_gpu_step *find(const st_dispatches *dispatches, int32_t position) {
    if (dispatches != NULL && position >= 0 && position < st_dispatches_count(dispatches)) return &dispatches->program.steps[position];
    if (dispatches == NULL)
        st_fail(ST_E_ARGUMENT, "dispatches is NULL");
    else
        st_fail(ST_E_ARGUMENT, "position is %d; there are %d dispatches", position, st_dispatches_count(dispatches));
    return NULL;
}

static st_dispatch_part part_of(const st_gpu_slice *slice) { return (st_dispatch_part){slice->offset, slice->bytes}; }

st_status st_dispatches_at(const st_dispatches *dispatches, int32_t position, st_dispatch *dispatch) {
    const st_gpu_step *step = find(dispatches, position);
    if (step == NULL) return ST_E_ARGUMENT;
    if (ST_CHECK_SIZE(st_dispatch, dispatch, "dispatch") != ST_OK) return ST_E_ARGUMENT;
    *dispatch = (st_dispatch){.struct_size = sizeof *dispatch,
                              .groups = {step->groups[0], step->groups[1]},
                              .numbers_bytes = dispatches->shape.count > 0 ? sizeof step->transform : sizeof step->numbers,
                              .numbers = &step->numbers,
                              .key = &step->variant,
                              .key_bytes = sizeof step->variant,
                              .input = part_of(&step->input),
                              .values = part_of(&step->values),
                              .indices = part_of(&step->indices)};
    snprintf(dispatch->kernel, sizeof dispatch->kernel, "%s", step->variant.kernel->name);
    return ST_OK;
}

st_status st_dispatches_text(const st_dispatches *dispatches, int32_t position, char *text, uint64_t capacity, uint64_t *length) {
    ST_PLAIN_FLOATS;
    const st_gpu_step *step = find(dispatches, position);
    if (step == NULL) return ST_E_ARGUMENT;
    if (length == NULL) return st_fail(ST_E_ARGUMENT, "length is NULL");
    if (text == NULL && capacity > 0) return st_fail(ST_E_ARGUMENT, "text is NULL but capacity is %llu", (unsigned long long)capacity);
    const st_gpu_text wgsl = st_gpu_write(&step->variant, text, capacity < SIZE_MAX ? (size_t)capacity : SIZE_MAX);
    *length = wgsl.length;
    return wgsl.status;
}

st_status st_dispatch_candidates(const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t capacity,
                                 int32_t *count) {
    ST_PLAIN_FLOATS;
    st_rank_request resolved;
    if (caps == NULL || count == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", caps == NULL ? "caps" : "count");
    if (!st_is_gpu(caps->backend)) return st_fail(ST_E_ARGUMENT, "caps.backend is %d, which is not a GPU", caps->backend);
    if (capacity < 0 || (choices == NULL && capacity > 0))
        return st_fail(ST_E_ARGUMENT, "choices has room for %d; give an array of that size, or NULL and 0 to count", capacity);
    const st_status status = st_planned_request_check(request, 1, &resolved);
    if (status != ST_OK) return status;
    *count = st_gpu_candidates(&resolved, caps, choices, capacity);
    if (*count <= capacity || capacity == 0) return ST_OK;
    return st_fail(ST_E_CAPACITY, "choices has room for %d; there are %d", capacity, *count);
}
