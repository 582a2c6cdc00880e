/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row_axes.c - validates the arrays of st_rank_axis, and puts their axes in memory order. */
#include "rank/row_axes.h"

#include <stdlib.h>
#include <string.h>

#include "base/checked.h"
#include "base/overlap.h"
#include "base/struct_size.h"
#include "rank/request.h"

/* A nonempty array. Axes of one element, and all axes of an output that is not wanted, have stride 0. */
typedef struct operand {
    const char *name;
    const void *data;
    int64_t size;
    int64_t shape[ST_RANK_MAX_AXES], strides[ST_RANK_MAX_AXES];
} operand;

enum { VALUES, INDICES, INPUT, LENGTHS, OPERANDS };

/* ---- Validation ---- */

static st_status count_rows(const st_rank_arrays *arrays, int64_t *rows) {
    if (arrays->axes < 1 || arrays->axes > ST_RANK_MAX_AXES)
        return st_fail(ST_E_ARGUMENT, "axes is %d; it must be in 1 to %d", arrays->axes, ST_RANK_MAX_AXES);
    if (arrays->axis < 0 || arrays->axis >= arrays->axes)
        return st_fail(ST_E_ARGUMENT, "axis is %d; it must be in 0 to %d", arrays->axis, arrays->axes - 1);
    if (arrays->shape == NULL) return st_fail(ST_E_ARGUMENT, "shape is NULL");
    *rows = 1;
    for (int i = 0; i < arrays->axes; i++) {
        if (arrays->shape[i] < 0) return st_fail(ST_E_ARGUMENT, "shape[%d] is %lld; it must be at least 0", i, (long long)arrays->shape[i]);
        if (i != arrays->axis && !st_multiply_i64(*rows, arrays->shape[i], rows))
            return st_fail(ST_E_ARGUMENT, "shape has more than 2^63 rows");
    }
    return ST_OK;
}

/* The checks of request.h speak of a matrix. This adds to their message which of the caller's arguments is meant. */
static st_status explain_cols(st_status status, int axis) {
    if (status == ST_OK || strstr(st_last_message(), "cols") == NULL) return status;
    return st_fail(status, "%s (cols means shape[%d])", st_last_message(), axis);
}

/* Sets the shape, with `length` along the selection's axis, and the strides. */
static void lay_out(const st_rank_arrays *arrays, int64_t length, const int64_t *strides, operand *array) {
    int64_t dense = 1;
    for (int i = arrays->axes - 1; i >= 0; i--) {
        array->shape[i] = i == arrays->axis ? length : arrays->shape[i];
        if (array->shape[i] > 1) array->strides[i] = strides != NULL ? strides[i] : dense;
        dense *= array->shape[i];
    }
}

static st_status check_extent(const operand *array, int axes, st_piece *piece) {
    if (array->data == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", array->name);
    if ((uintptr_t)array->data % (uintptr_t)array->size != 0)
        return st_fail(ST_E_ARGUMENT, "%s is not aligned to its %lld-byte element", array->name, (long long)array->size);
    int64_t low = 0, high = array->size, reach = 0;
    int fits = 1;
    for (int i = 0; i < axes && fits; i++) {
        int64_t *end = array->strides[i] < 0 ? &low : &high;
        fits = st_multiply_i64(array->shape[i] - 1, array->strides[i], &reach) && st_multiply_i64(reach, array->size, &reach) &&
               st_add_i64(*end, reach, end);
    }
    piece->name = array->name;
    if (fits && low >= high - INT64_MAX && st_range_of(array->data, low, high, &piece->range)) return ST_OK;
    return st_fail(ST_E_ARGUMENT, "the shape and strides of %s reach beyond the address space", array->name);
}

/* No element is written twice if each stride exceeds the reach of all smaller ones. */
static st_status check_distinct(const operand *output, int axes) {
    for (int i = 0; i < axes; i++) {
        int64_t reach = 0;
        for (int j = 0; j < axes; j++)
            if (j != i && llabs(output->strides[j]) <= llabs(output->strides[i]))
                reach += (output->shape[j] - 1) * llabs(output->strides[j]);
        if (output->shape[i] > 1 && llabs(output->strides[i]) <= reach)
            return st_fail(ST_E_ARGUMENT, "%s_strides[%d] is %lld, so slices of the output overlap; pass NULL for C order", output->name, i,
                           (long long)output->strides[i]);
    }
    return ST_OK;
}

static st_status check_operands(const st_rank_request *request, const st_rank_arrays *arrays, operand all[OPERANDS]) {
    const int64_t width = st_request_width(request);
    const int is_used[OPERANDS] = {request->outputs & ST_OUT_VALUES, request->outputs & ST_OUT_INDICES, 1, arrays->lengths != NULL};
    if (is_used[VALUES]) lay_out(arrays, width, arrays->values_strides, &all[VALUES]);
    if (is_used[INDICES]) lay_out(arrays, width, arrays->indices_strides, &all[INDICES]);
    lay_out(arrays, request->cols, arrays->input_strides, &all[INPUT]);
    lay_out(arrays, 1, NULL, &all[LENGTHS]); /* these strides also number the rows */
    st_piece pieces[OPERANDS] = {{0}};
    st_status status = ST_OK;
    for (int i = 0; i < OPERANDS && status == ST_OK; i++) {
        if (!is_used[i]) continue;
        status = check_extent(&all[i], arrays->axes, &pieces[i]);
        if (status == ST_OK && i < INPUT) status = check_distinct(&all[i], arrays->axes);
    }
    if (status == ST_OK && is_used[LENGTHS])
        status = explain_cols(st_lengths_check(arrays->lengths, request->rows, request->cols), arrays->axis);
    return status == ST_OK ? st_check_apart(pieces, INPUT, OPERANDS) : status;
}

/* ---- The order of the axes ---- */

static int continues(int64_t inner_stride, int64_t inner_extent, int64_t stride) {
    int64_t end;
    return st_multiply_i64(inner_stride, inner_extent, &end) && end == stride;
}

/* Joins an axis to the one that was added before it, if it continues that in every array. */
static void add_axis(st_row_axes *rows, st_row_axis axis) {
    if (rows->count > 0) {
        st_row_axis *inner = &rows->axes[rows->count - 1];
        if (continues(inner->strides.input, inner->extent, axis.strides.input) &&
            continues(inner->strides.values, inner->extent, axis.strides.values) &&
            continues(inner->strides.indices, inner->extent, axis.strides.indices)) {
            inner->extent *= axis.extent;
            return;
        }
    }
    rows->axes[rows->count++] = axis;
}

static void move_axis(st_row_axes *rows, int from, int to) {
    const st_row_axis moved = rows->axes[from];
    for (int i = from; i > to; i--) rows->axes[i] = rows->axes[i - 1];
    rows->axes[to] = moved;
}

/* Sorts the axes by their input strides. If the first gives matrices too small to repay their setup, a longer one takes its place. */
static void order_axes(st_row_axes *rows, int64_t cols) {
    enum { MIN_MATRIX_ELEMENTS = 128, MIN_MATRIX_ROWS = 16, FEW_ROWS = 4 };
    for (int i = 1; i < rows->count; i++) {
        int position = i;
        while (position > 0 && llabs(rows->axes[position - 1].strides.input) > llabs(rows->axes[i].strides.input)) position--;
        move_axis(rows, i, position);
    }
    for (int i = 1; i < rows->count; i++) {
        const int64_t extent = rows->axes[0].extent;
        /* Each of its rows then takes a pass of its own through the cache, which costs little if they are few. */
        const int64_t min_elements = extent <= FEW_ROWS ? 4 * MIN_MATRIX_ELEMENTS : MIN_MATRIX_ELEMENTS;
        if (extent < MIN_MATRIX_ROWS && extent * cols < min_elements && rows->axes[i].extent > extent) move_axis(rows, i, 0);
    }
}

static void find_row_axes(const st_rank_arrays *arrays, const operand all[OPERANDS], st_row_axes *rows) {
    rows->count = 0;
    rows->values_step = all[VALUES].strides[arrays->axis];
    rows->indices_step = all[INDICES].strides[arrays->axis];
    for (int i = arrays->axes - 1; i >= 0; i--) {
        const st_row_offsets strides = {all[INPUT].strides[i], all[VALUES].strides[i], all[INDICES].strides[i], all[LENGTHS].strides[i]};
        if (i != arrays->axis && arrays->shape[i] > 1) add_axis(rows, (st_row_axis){arrays->shape[i], strides});
    }
    if (rows->count == 0) add_axis(rows, (st_row_axis){.extent = 1});
    order_axes(rows, arrays->shape[arrays->axis]);
}

st_status st_rank_arrays_check(const st_rank_request *request, const st_rank_arrays *arrays, int32_t max_threads, st_rank_request *resolved,
                               st_rank_buffers *buffers, st_row_axes *rows) {
    if (ST_CHECK_INITIALIZED(st_rank_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
    if (arrays == NULL) return st_fail(ST_E_ARGUMENT, "arrays is NULL");
    st_rank_arrays given;
    st_rank_request whole = *request;
    st_status status = ST_READ_STRUCT(st_rank_arrays, &given, arrays, "arrays");
    if (status == ST_OK) status = count_rows(&given, &whole.rows);
    if (status != ST_OK) return status;
    whole.cols = given.shape[given.axis];
    whole.row_stride = whole.col_stride = 0; /* the strides are checked with their arrays */
    status = explain_cols(st_request_check(&whole, max_threads, resolved), given.axis);
    *buffers = (st_rank_buffers){.struct_size = sizeof *buffers, .input = given.input, .lengths = given.lengths};
    if (status != ST_OK || whole.rows == 0 || st_request_width(resolved) == 0) return status;

    operand all[OPERANDS] = {{.name = "values", .data = given.values, .size = st_dtype_size(resolved->dtype)},
                             {.name = "indices", .data = given.indices, .size = st_dtype_size(resolved->index_dtype)},
                             {.name = "input", .data = given.input, .size = st_dtype_size(resolved->dtype)},
                             {.name = "lengths", .data = given.lengths, .size = sizeof *given.lengths}};
    status = check_operands(resolved, &given, all);
    if (status != ST_OK) return status;
    find_row_axes(&given, all, rows);
    resolved->row_stride = rows->axes[0].strides.input;
    resolved->col_stride = whole.cols > 1 ? all[INPUT].strides[given.axis] : 1;
    buffers->row_list_count = whole.rows;
    if (resolved->outputs & ST_OUT_VALUES) buffers->values = given.values;
    if (resolved->outputs & ST_OUT_INDICES) buffers->indices = given.indices;
    return ST_OK;
}
