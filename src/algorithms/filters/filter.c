/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* filter.c - validates a call of st_quantile_filter or st_median_filter, and arranges its axes for the algorithms. */
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/checked.h"
#include "base/dispatch.h"
#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/fp_env.h"
#include "base/output_strides.h"
#include "base/overlap.h"
#include "base/struct_size.h"
#include "engine/default_context.h"
#include "filters/filter_plan.h"
#include "filters/output_blocks.h"
#include "rank/element_number.h"
#include "rank/order.h"
#include "rank/request.h"
#include "spiraltorch/median.h"

/* Positions in a tile have 31 bits. Lines shorter than MIN_LINE fill too few lanes. */
enum { MAX_BOX = 1 << 26, MIN_LINE = 16 };

/* Starting lines that are shorter than this takes longer than gathering their elements into long ones. */
enum { MIN_TRANSPOSED_LINE = 64 };

/* A line of a tile must hold several pixels. */
enum { MAX_PIXEL_BYTES = 1024 };

void st_filter_request_init(st_filter_request *request, int32_t dimensions, const int64_t *shape, int64_t size) {
    if (request == NULL) return;
    *request = (st_filter_request){.struct_size = sizeof *request, .dtype = ST_F32, .dimensions = dimensions};
    if (dimensions < 0 || dimensions > ST_FILTER_DIMENSIONS || shape == NULL) return;
    uint64_t stride = 1; /* overflow is rejected later */
    for (int32_t i = dimensions - 1; i >= 0; i--) {
        request->axes[i] = (st_filter_axis){.extent = shape[i], .stride = (int64_t)stride, .value_stride = (int64_t)stride, .size = size};
        stride *= (uint64_t)shape[i];
    }
}

/* ---- Validation ---- */

static st_status check_axis(const st_filter_axis *axis, int32_t i) {
    if (axis->extent < 0) return st_fail(ST_E_ARGUMENT, "axes[%d].extent is %lld; it must be at least 0", i, (long long)axis->extent);
    if (axis->value_stride < 0) return st_fail(ST_E_ARGUMENT, "axes[%d].value_stride is negative", i);
    if (axis->size < 1) return st_fail(ST_E_ARGUMENT, "axes[%d].size is %lld; it must be at least 1", i, (long long)axis->size);
    if (axis->origin < -(axis->size / 2) || axis->origin > (axis->size - 1) / 2)
        return st_fail(ST_E_ARGUMENT, "axes[%d].origin is %lld; for a size of %lld it must be in %lld to %lld", i, (long long)axis->origin,
                       (long long)axis->size, (long long)-(axis->size / 2), (long long)(axis->size - 1) / 2);
    if (axis->mode < ST_BORDER_REFLECT || axis->mode > ST_BORDER_WRAP)
        return st_fail(ST_E_ARGUMENT, "axes[%d].mode is %d; use one of ST_BORDER_*", i, axis->mode);
    return ST_OK;
}

/* The dtype and the threads follow the rules of selections. */
static st_status read_options(const st_filter_request *request, double q, st_filter_job *job) {
    st_rank_request selection, resolved;
    st_rank_request_init(&selection, ST_BOTTOMK, 1, 1, 0);
    selection.dtype = request->dtype;
    selection.threads = request->threads;
    const st_status status = st_request_check(&selection, job->resources->threads, &resolved);
    if (status != ST_OK) return status;
    if (!(q >= 0 && q <= 1)) return st_fail(ST_E_ARGUMENT, "q is %g; it must be in 0 to 1", q);
    if (request->nan < ST_QUANTILE_NAN_PROPAGATES || request->nan > ST_QUANTILE_NAN_REFUSED)
        return st_fail(ST_E_ARGUMENT, "nan is %d; use one of ST_QUANTILE_NAN_*", request->nan);
    if (request->dimensions < 0 || request->dimensions > ST_FILTER_DIMENSIONS)
        return st_fail(ST_E_ARGUMENT, "dimensions is %d; it must be in 0 to %d", request->dimensions, ST_FILTER_DIMENSIONS);
    const st_order order = st_order_of(request->dtype, 0, ST_NAN_GREATEST);
    job->size = st_dtype_size(request->dtype);
    job->code = (st_key_code){.size = (size_t)job->size,
                              .flip = order.flip ^ (uint64_t)1 << (order.bits - 1),
                              .infinity = st_is_float(request->dtype) ? order.infinity : 0};
    job->q = q * (1 + 4 * DBL_EPSILON); /* so that 100 * 0.29 is not below 29 */
    job->nan = request->nan;
    job->threads = resolved.threads;
    if (request->constant != NULL) memcpy(job->constant, request->constant, job->code.size);
    return ST_OK;
}

static st_status read_window(const st_filter_request *request, st_filter_job *job) {
    int64_t box = 1;
    for (int32_t i = 0; i < request->dimensions; i++) {
        const st_status status = check_axis(&request->axes[i], i);
        if (status != ST_OK) return status;
        if (!st_multiply_i64(box, request->axes[i].size, &box) || box > MAX_BOX)
            return st_fail(ST_E_ARGUMENT, "size: the window spans more than %d elements; use a smaller one", MAX_BOX);
    }
    job->count = box;
    for (int64_t i = 0; i < box && request->footprint != NULL; i++) job->count -= request->footprint[i] == 0;
    if (job->count == 0) return st_fail(ST_E_ARGUMENT, "footprint has only zeros; a window needs at least one element");
    job->footprint = job->count < box ? request->footprint : NULL;
    job->rank = (int64_t)st_filter_rank((size_t)job->count, job->q);
    return ST_OK;
}

/* Computes the bytes that the input or the output spans. Returns 0 if they overflow. */
static int range_of(const st_filter_request *request, const st_filter_job *job, int is_input, st_byte_range *range) {
    int64_t low = 0, high = job->size, reach;
    for (int32_t i = 0; i < request->dimensions; i++) {
        const st_filter_axis *axis = &request->axes[i];
        if (!st_multiply_i64(axis->extent - 1, is_input ? axis->stride : axis->value_stride, &reach) ||
            !st_multiply_i64(reach, job->size, &reach) || !(reach < 0 ? st_add_i64(low, reach, &low) : st_add_i64(high, reach, &high)))
            return 0;
    }
    return low > INT64_MIN && st_range_of(is_input ? job->input : job->values, low, high, range);
}

static st_status check_output_strides(const st_filter_request *request) {
    static const char *const fields[ST_FILTER_DIMENSIONS] = {"axes[0].value_stride", "axes[1].value_stride", "axes[2].value_stride",
                                                             "axes[3].value_stride", "axes[4].value_stride", "axes[5].value_stride",
                                                             "axes[6].value_stride", "axes[7].value_stride"};
    st_output_axis axes[ST_FILTER_DIMENSIONS];
    for (int32_t i = 0; i < request->dimensions; i++) {
        const st_filter_axis *axis = &request->axes[i];
        axes[i] = (st_output_axis){fields[i], axis->value_stride, axis->extent, axis->stride == 0};
    }
    return st_check_output_strides("st_filter_request_init", axes, request->dimensions);
}

static st_status check_arrays(const st_filter_request *request, st_filter_job *job) {
    st_piece pieces[] = {{.name = "values"}, {.name = "input"}, {.name = "footprint"}};
    const char *arrays[] = {job->values, job->input};
    int64_t box = request->footprint != NULL;
    job->elements = 1;
    for (int32_t i = 0; i < request->dimensions; i++) {
        box *= request->axes[i].size;
        if (!st_multiply_i64(job->elements, request->axes[i].extent, &job->elements) || job->elements > INT64_MAX / 16)
            return st_fail(ST_E_ARGUMENT, "axes: the extents have too many elements");
    }
    for (int i = 0; i < 2; i++) {
        if (arrays[i] == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", pieces[i].name);
        if (((uintptr_t)arrays[i] & (job->code.size - 1)) != 0)
            return st_fail(ST_E_ARGUMENT, "%s is not aligned to its %lld-byte element", pieces[i].name, (long long)job->size);
        if (!range_of(request, job, i, &pieces[i].range))
            return st_fail(ST_E_ARGUMENT, "%s: the strides reach outside the address space", pieces[i].name);
    }
    return st_check_apart(pieces, 1, st_range_of(request->footprint, 0, box, &pieces[2].range) ? 3 : 2);
}

/* ---- The order of the axes ---- */

/* How far apart neighbors along an axis are in the input. If it is broadcast there, only the output matters. */
static int64_t spread_of(const st_job_axis *axis) { return axis->stride == 0 ? axis->value_stride : llabs(axis->stride); }

/* Lines should be long and contiguous. A long window along a single axis needs lines along that axis. */
static int is_better_x(const st_filter_job *job, const st_job_axis *a, const st_job_axis *b) {
    if (job->count > ST_NETWORK_WINDOW && (a->size == job->count) != (b->size == job->count)) return a->size == job->count;
    if (a->extent < MIN_LINE || b->extent < MIN_LINE) return a->extent > b->extent;
    const int suits_input = spread_of(a) < spread_of(b), suits_output = a->value_stride < b->value_stride;
    if (suits_input != suits_output && st_filter_min(a->extent, b->extent) < MIN_TRANSPOSED_LINE && a->extent != b->extent)
        return a->extent > b->extent;
    return suits_input;
}

static int is_better_y(const st_filter_job *job, const st_job_axis *a, const st_job_axis *b) {
    (void)job;
    if (a->size != b->size) return a->size > b->size;
    return a->extent > 1 && (b->extent == 1 || spread_of(a) < spread_of(b));
}

/* Moves the best of the axes up to `last` there. */
static void move_best(st_filter_job *job, int32_t last, int (*is_better)(const st_filter_job *, const st_job_axis *, const st_job_axis *)) {
    for (int32_t i = last - 1; i >= 0; i--) {
        const st_job_axis candidate = job->axes[i];
        if (!is_better(job, &candidate, &job->axes[last])) continue;
        job->axes[i] = job->axes[last];
        job->axes[last] = candidate;
    }
}

/* `channel_axis` becomes the job's channels, and leaves an axis with one index. It may be -1. */
static void arrange_axes(const st_filter_request *request, int32_t channel_axis, st_filter_job *job) {
    int64_t footprint_stride = 1;
    job->channels = channel_axis < 0 ? 1 : request->axes[channel_axis].extent;
    job->channel_stride = channel_axis < 0 ? 0 : request->axes[channel_axis].stride;
    job->dimensions = request->dimensions < 2 ? 2 : request->dimensions;
    job->x = job->dimensions - 1;
    job->y = job->dimensions - 2;
    job->axes[0] = job->axes[1] = (st_job_axis){.extent = 1, .size = 1};
    for (int32_t i = request->dimensions - 1; i >= 0; i--) {
        const st_filter_axis *axis = &request->axes[i];
        const int64_t extent = i == channel_axis ? 1 : axis->extent;
        job->axes[i] = (st_job_axis){.extent = extent,
                                     .stride = extent == 1 ? 0 : axis->stride,
                                     .value_stride = extent == 1 ? 0 : axis->value_stride,
                                     .size = axis->size,
                                     .before = axis->size / 2 + axis->origin,
                                     .footprint_stride = footprint_stride,
                                     .mode = axis->mode};
        footprint_stride *= axis->size;
    }
    move_best(job, job->x, is_better_x);
    move_best(job, job->y, is_better_y);
}

/* Whether the pixels can be written in whole lines, and their channels would not make better lines by themselves. */
static int profits_from_channels(const st_filter_job *job) {
    const st_job_axis *x = &job->axes[job->x], *y = &job->axes[job->y];
    const int64_t pixel = job->channels * job->size;
    const int is_interleaved = llabs(job->channel_stride) == 1; /* separate planes are faster to transpose than pixels */
    if (x->value_stride != job->channels && !(is_interleaved && st_needs_output_blocks(job))) return 0;
    if (job->channels < MIN_LINE) return 1;
    return x->size > 1 && y->size > 1 && pixel < (st_window_is_small_median(job) ? MAX_PIXEL_BYTES : ST_NETWORK_WIDTH);
}

static void arrange(const st_filter_request *request, st_filter_job *job) {
    for (int32_t i = 0; i < request->dimensions; i++) {
        const st_filter_axis *axis = &request->axes[i];
        if (axis->size > 1 || axis->extent == 1 || axis->value_stride != 1) continue;
        arrange_axes(request, i, job);
        if (!profits_from_channels(job)) continue;
        ST_NOTE_PATH("filter/channels");
        return;
    }
    arrange_axes(request, -1, job);
}

/* ---- Refusing NaN ---- */

static int has_nan_constant(const st_filter_request *request) {
    int is_used = 0;
    for (int32_t i = 0; i < request->dimensions; i++) is_used |= request->axes[i].mode == ST_BORDER_CONSTANT;
    return is_used && request->constant != NULL && isnan(st_element_load(request->dtype, request->constant));
}

static st_status report_first_nan(const st_filter_request *request, const st_filter_job *job) {
    int64_t index[ST_FILTER_DIMENSIONS] = {0}, extents[ST_FILTER_DIMENSIONS], strides[ST_FILTER_DIMENSIONS];
    char text[ST_FILTER_DIMENSIONS * 24] = "";
    for (int32_t i = 0; i < request->dimensions; i++) {
        extents[i] = request->axes[i].extent;
        strides[i] = request->axes[i].stride;
    }
    while (!isnan(st_element_load(request->dtype, job->input + st_filter_offset(request->dimensions, strides, index) * job->size)))
        if (!st_filter_next(request->dimensions, extents, index)) break;
    for (int32_t i = 0; i < request->dimensions; i++)
        snprintf(text + strlen(text), sizeof text - strlen(text), i == 0 ? "%lld" : ", %lld", (long long)index[i]);
    return st_fail(ST_E_NAN, "the input has NaN at index [%s]; omit or propagate NaN instead", text);
}

st_status st_quantile_filter(st_context *context, const st_filter_request *request, const void *input, double q, void *values) {
    ST_PLAIN_FLOATS;
    context = st_context_or_default(context);
    if (ST_CHECK_INITIALIZED(st_filter_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
    st_filter_job job = {.resources = st_resources_of(context), .input = input, .values = values};
    st_status status = read_options(request, q, &job);
    if (status == ST_OK) status = read_window(request, &job);
    if (status != ST_OK) return status;
    for (int32_t i = 0; i < request->dimensions; i++)
        if (request->axes[i].extent == 0) return ST_OK;
    if ((status = check_output_strides(request)) != ST_OK || (status = check_arrays(request, &job)) != ST_OK) return status;
    if (job.nan == ST_QUANTILE_NAN_REFUSED && has_nan_constant(request))
        return st_fail(ST_E_NAN, "the constant beyond the borders is NaN; omit or propagate NaN instead");
    job.kernels = ST_FOR_ISA(job.resources->isa, &st_window_filter_portable, &st_window_filter_simd128, &st_window_filter_avx2,
                             &st_window_filter_avx512);
    arrange(request, &job);
    st_stoppable call;
    st_stoppable_begin(&call, &job.resources->stops);
    status = st_stoppable_end(&call, st_filter_run(&job));
    return status == ST_E_NAN ? report_first_nan(request, &job) : status;
}

st_status st_median_filter(st_context *context, st_dtype dtype, const void *image, int64_t height, int64_t width, int64_t size,
                           void *values) {
    ST_PLAIN_FLOATS;
    st_filter_request request;
    if (height < 0 || width < 0)
        return st_fail(ST_E_ARGUMENT, "height is %lld and width %lld; neither may be negative", (long long)height, (long long)width);
    if (size < 1) return st_fail(ST_E_ARGUMENT, "size is %lld; it must be at least 1", (long long)size);
    st_filter_request_init(&request, 2, (const int64_t[]){height, width}, size);
    request.dtype = dtype;
    /* Reflecting a single line repeats every element equally often, which does not change a median. */
    if (height == 1) request.axes[0].size = 1;
    if (width == 1) request.axes[1].size = 1;
    return st_quantile_filter(context, &request, image, 0.5, values);
}
