/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_request.c - validation of FFT requests. */
#include "spectral/fft_request.h"

#include <math.h>
#include <stdlib.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/struct_size.h"
#include "spectral/fractional_1d.h"

void st_fft_request_init(st_fft_request *request, int32_t form, int32_t dtype, int32_t dimensions, const int64_t *extents) {
    if (request == NULL) return;
    *request = (st_fft_request){.struct_size = sizeof *request, .form = form, .dtype = dtype, .axis_count = 1, .axes = {-1}, .step = 1};
    st_view_init(&request->input, dimensions, extents);
    if (form == ST_FFT_REAL && dimensions > 0 && dimensions <= ST_VIEW_DIMENSIONS && extents != NULL) {
        int64_t halved[ST_VIEW_DIMENSIONS];
        for (int32_t i = 0; i < dimensions; i++) halved[i] = extents[i];
        halved[dimensions - 1] = extents[dimensions - 1] / 2 + 1;
        st_view_init(&request->output, dimensions, halved);
    } else {
        request->output = request->input;
    }
}

void st_fft_request_invert(st_fft_request *request) {
    if (request == NULL) return;
    const st_view input = request->input;
    request->input = request->output;
    request->output = input;
    request->inverse = !request->inverse;
}

int st_fft_reads_complex(const st_fft_request *request) {
    return request->form == ST_FFT_REAL ? request->inverse : request->form < ST_FFT_DIFFERINT;
}

int st_fft_writes_complex(const st_fft_request *request) {
    return request->form == ST_FFT_REAL ? !request->inverse : request->form < ST_FFT_DIFFERINT;
}

/* Computes the lowest and highest element offsets of a view, multiplied by `scale`. Returns 0 if they overflow int64_t. */
static int reach(const st_view *view, int64_t scale, int64_t *low, int64_t *high) {
    int64_t first, span;
    if (!st_multiply_i64(view->base, scale, &first)) return 0;
    *low = *high = first;
    for (int32_t i = 0; i < view->dimensions; i++) {
        if (!st_multiply_i64(view->extents[i] - 1, view->strides[i], &span) || !st_multiply_i64(span, scale, &span)) return 0;
        if (!st_add_i64(span < 0 ? *low : *high, span, span < 0 ? low : high)) return 0;
    }
    return 1;
}

/*
 * Whether the elements of a view are certain not to overlap. The test is conservative: in order of increasing absolute stride, each stride
 * must exceed the total span of the dimensions before it.
 */
static int is_one_to_one(const st_view *view) {
    uint32_t done = 0;
    uint64_t reached = 0;
    for (int32_t turn = 0; turn < view->dimensions; turn++) {
        int32_t next = -1;
        uint64_t least = 0;
        for (int32_t i = 0; i < view->dimensions; i++) {
            const uint64_t stride = view->strides[i] < 0 ? 0 - (uint64_t)view->strides[i] : (uint64_t)view->strides[i];
            if (done & 1u << i || (next >= 0 && stride >= least)) continue;
            next = i;
            least = stride;
        }
        done |= 1u << next;
        if (view->extents[next] == 1) continue;
        if (least <= reached) return 0;
        reached += least * (uint64_t)(view->extents[next] - 1);
    }
    return 1;
}

static st_status check_view(const char *name, const st_view *view, int is_complex, int64_t size) {
    int64_t low, high;
    if (st_check_size(view, sizeof *view, name, "start from st_fft_request_init") != ST_OK) return ST_E_ARGUMENT;
    if (view->dimensions < 1 || view->dimensions > ST_VIEW_DIMENSIONS)
        return st_fail(ST_E_ARGUMENT, "%s: %d dimensions; a transform takes 1 to %d", name, view->dimensions, ST_VIEW_DIMENSIONS);
    for (int32_t i = 0; i < view->dimensions; i++)
        if (view->extents[i] < 0) return st_fail(ST_E_ARGUMENT, "%s: dimension %d has %lld numbers", name, i, (long long)view->extents[i]);
    for (int32_t i = 0; i < view->dimensions; i++)
        if (view->extents[i] == 0) return ST_OK;
    /* Require twice the view's byte offsets to fit in int64_t, because the transform adds such offsets together. */
    if (!reach(view, 2 * size * (is_complex ? 2 : 1), &low, &high))
        return st_fail(ST_E_ARGUMENT, "%s: strides exceed the address space", name);
    return ST_OK;
}

static st_status check_axes(const st_fft_request *request, st_fft_request *resolved) {
    const int32_t dimensions = request->input.dimensions;
    uint32_t met = 0;
    if (request->axis_count < 1 || request->axis_count > dimensions)
        return st_fail(ST_E_ARGUMENT, "axis_count: %d axes of an array with %d dimensions", request->axis_count, dimensions);
    for (int32_t i = 0; i < request->axis_count; i++) {
        const int32_t axis = request->axes[i] < 0 ? request->axes[i] + dimensions : request->axes[i];
        if (axis < 0 || axis >= dimensions)
            return st_fail(ST_E_ARGUMENT, "axes: the array has %d dimensions, and no axis %d", dimensions, request->axes[i]);
        if (met & 1u << axis) return st_fail(ST_E_ARGUMENT, "axes: axis %d is named twice", axis);
        met |= 1u << axis;
        resolved->axes[i] = axis;
    }
    return ST_OK;
}

/* Checks that the input and output shapes match. In a real FFT, the complex side has n / 2 + 1 elements on the last transformed axis. */
static st_status check_extents(const st_fft_request *resolved) {
    const st_view *real = resolved->inverse && resolved->form == ST_FFT_REAL ? &resolved->output : &resolved->input;
    const st_view *other = real == &resolved->input ? &resolved->output : &resolved->input;
    const int32_t last = resolved->axes[resolved->axis_count - 1];
    if (resolved->input.dimensions != resolved->output.dimensions)
        return st_fail(ST_E_ARGUMENT, "output: %d dimensions, but the input has %d", resolved->output.dimensions,
                       resolved->input.dimensions);
    for (int32_t i = 0; i < resolved->axis_count; i++)
        if (real->extents[resolved->axes[i]] == 0)
            return st_fail(ST_E_ARGUMENT, "axes: axis %d has no numbers; a transform takes at least 1", resolved->axes[i]);
    for (int32_t i = 0; i < resolved->axis_count && resolved->form == ST_FFT_DISCRETE_FRACTIONAL; i++)
        if (real->extents[resolved->axes[i]] > ST_DISCRETE_MOST)
            return st_fail(ST_E_ARGUMENT, "axes: axis %d has %lld numbers; a discrete fractional transform takes at most %d",
                           resolved->axes[i], (long long)real->extents[resolved->axes[i]], ST_DISCRETE_MOST);
    for (int32_t i = 0; i < real->dimensions; i++) {
        const int64_t wanted = resolved->form == ST_FFT_REAL && i == last ? real->extents[i] / 2 + 1 : real->extents[i];
        if (other->extents[i] != wanted)
            return st_fail(ST_E_ARGUMENT, "output: dimension %d has %lld numbers, which does not fit the input's %lld%s", i,
                           (long long)resolved->output.extents[i], (long long)resolved->input.extents[i],
                           real == &resolved->output ? "; st_fft_request_invert makes the inverse of a real transform" : "");
    }
    return ST_OK;
}

static st_status check_numbers(const st_fft_request *request) {
    if (ST_CHECK_INITIALIZED(st_fft_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
    if (request->form < ST_FFT_COMPLEX || request->form > ST_FFT_SPECTRAL_DIFFERINT)
        return st_fail(ST_E_ARGUMENT, "form: %d is not a valid form", request->form);
    if (request->inverse != 0 && request->inverse != 1) return st_fail(ST_E_ARGUMENT, "inverse: %d; give 0 or 1", request->inverse);
    if (request->dtype != ST_F32 && request->dtype != ST_F64)
        return st_fail(ST_E_ARGUMENT, "dtype: %s; transforms take f32 and f64",
                       st_dtype_name((st_dtype)request->dtype) != NULL ? st_dtype_name((st_dtype)request->dtype) : "no dtype");
    if (request->form <= ST_FFT_REAL) {
        if (request->norm < ST_FFT_BACKWARD || request->norm > ST_FFT_FORWARD)
            return st_fail(ST_E_ARGUMENT, "norm: %d is not one of backward, ortho and forward", request->norm);
    } else if (!isfinite(request->order)) {
        return st_fail(ST_E_ARGUMENT, "order: %g; give a finite number", request->order);
    }
    if (request->form >= ST_FFT_DIFFERINT && !(request->step > 0 && isfinite(request->step)))
        return st_fail(ST_E_ARGUMENT, "step: %g; give a positive sample spacing", request->step);
    return ST_OK;
}

st_status st_fft_request_check(const st_fft_request *request, st_fft_request *resolved, int64_t *lines) {
    if (request == NULL) return st_fail(ST_E_ARGUMENT, "request is NULL");
    st_status status = check_numbers(request);
    const int64_t size = request->dtype == ST_F64 ? 8 : 4;
    if (status == ST_OK) status = check_view("input", &request->input, st_fft_reads_complex(request), size);
    if (status == ST_OK) status = check_view("output", &request->output, st_fft_writes_complex(request), size);
    if (status != ST_OK) return status;
    *resolved = *request;
    status = check_axes(request, resolved);
    if (status == ST_OK) status = check_extents(resolved);
    if (status != ST_OK) return status;
    *lines = 1;
    for (int32_t i = 0; i < resolved->input.dimensions; i++)
        if (i != resolved->axes[0]) *lines *= resolved->input.extents[i]; /* fits, unless one is 0 */
    if (*lines != 0 && !is_one_to_one(&resolved->output)) return st_fail(ST_E_ARGUMENT, "output: some of its elements overlap");
    return ST_OK;
}

void st_fft_extent(const st_view *view, int64_t size, int64_t *low, int64_t *high) {
    *low = *high = 0;
    (void)reach(view, size, low, high); /* which was checked */
    *high += size;
}

int st_fft_is_in_place(const st_fft_request *resolved, uint64_t input, uint64_t output) {
    const int64_t size = resolved->dtype == ST_F64 ? 8 : 4, in = size * (st_fft_reads_complex(resolved) ? 2 : 1);
    const int64_t out = size * (st_fft_writes_complex(resolved) ? 2 : 1);
    int same = input + (uint64_t)(resolved->input.base * in) == output + (uint64_t)(resolved->output.base * out);
    for (int32_t i = 0; i < resolved->input.dimensions && same; i++) {
        /* In a real FFT, the last transformed axis must be contiguous on both sides. All other axes need equal strides in bytes. */
        const int halved = resolved->form == ST_FFT_REAL && i == resolved->axes[resolved->axis_count - 1];
        same = resolved->input.extents[i] == 1 || (halved ? resolved->input.strides[i] == 1 && resolved->output.strides[i] == 1
                                                          : resolved->input.strides[i] * in == resolved->output.strides[i] * out);
    }
    return same;
}

st_fft_reach st_fft_reach_of(const st_fft_request *resolved) {
    const int64_t size = resolved->dtype == ST_F64 ? 8 : 4;
    st_fft_reach both;
    st_fft_extent(&resolved->input, size * (st_fft_reads_complex(resolved) ? 2 : 1), &both.in_low, &both.in_high);
    st_fft_extent(&resolved->output, size * (st_fft_writes_complex(resolved) ? 2 : 1), &both.out_low, &both.out_high);
    return both;
}

st_status st_fft_places_check(const st_fft_request *resolved, const st_fft_reach *both, const void *input, const void *output) {
    const uintptr_t within = resolved->dtype == ST_F64 ? 7 : 3;
    if (input == NULL) return st_fail(ST_E_ARGUMENT, "input is NULL");
    if (output == NULL) return st_fail(ST_E_ARGUMENT, "output is NULL");
    if ((uintptr_t)input & within) return st_fail(ST_E_ARGUMENT, "input is not aligned to its element size");
    if ((uintptr_t)output & within) return st_fail(ST_E_ARGUMENT, "output is not aligned to its element size");
    const uintptr_t reads = (uintptr_t)input + (uintptr_t)both->in_low, reads_end = (uintptr_t)input + (uintptr_t)both->in_high;
    const uintptr_t writes = (uintptr_t)output + (uintptr_t)both->out_low, writes_end = (uintptr_t)output + (uintptr_t)both->out_high;
    if (reads >= writes_end || writes >= reads_end || st_fft_is_in_place(resolved, (uintptr_t)input, (uintptr_t)output)) return ST_OK;
    return st_fail(ST_E_ARGUMENT, "output overlaps the input; give the same array or another");
}

/* Returns the complex FFT length for the axis request->axes[number]. A real line of even length is packed as half as many numbers. */
static int64_t complex_length(const st_fft_request *request, int32_t number) {
    const int is_real = request->form == ST_FFT_REAL, is_halved = is_real && number == request->axis_count - 1;
    const st_view *real_side = is_real && request->inverse ? &request->output : &request->input;
    const int64_t length = real_side->extents[request->axes[number]];
    return is_halved && length % 2 == 0 ? length / 2 : length;
}

st_rank_request st_transform_axis_request(const st_fft_request *request, int32_t number) {
    const int32_t axis = request->axes[number];
    const st_view *complex_side = request->form == ST_FFT_REAL && !request->inverse ? &request->output : &request->input;
    int64_t lines = 1, in = llabs(request->input.strides[axis]), out = llabs(request->output.strides[axis]);
    st_rank_request plan;
    for (int32_t i = 0; i < complex_side->dimensions; i++) lines *= i == axis ? 1 : complex_side->extents[i];
    st_rank_request_init(&plan, ST_FFT, lines, complex_length(request, number), 0);
    plan.dtype = request->dtype;
    plan.col_stride = in > out ? in : out;
    if (plan.col_stride != 1) plan.row_stride = 1;
    return plan;
}
