/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sort_op.c - sorts, or selects a window of ranks, along any axis of a value of any real dtype. */
#include <string.h>

#include "autograd/device/task.h"
#include "autograd/primitive_support.h"
#include "base/fp_env.h"
#include "primitives/cursor.h"
#include "select_ops/topk_op.h"

static const st_operation sort_operation = {.name = "sort"};

/* Selects from the last axis of x into contiguous positions. x is copied only if its rows are not evenly spaced. */
static void select_rows(st_tape *tape, const st_ndarray *x, st_rank_request *request, int64_t *positions) {
    st_ndarray starts = *x, copy;
    st_cursor rows;
    starts.axes--;
    st_cursor_open(&rows, tape->resources->isa, &starts, starts.axes, starts.shape, 0);
    if (rows.outer == 0) {
        request->row_stride = rows.length > 1 ? rows.step / rows.size : request->cols;
        request->col_stride = x->strides[starts.axes];
        st_selection_run(tape, "sort", request, x->data, positions);
        return;
    }
    st_strided_contiguous(&copy, st_tape_alloc(tape, "sort", (size_t)(st_strided_count(x) * rows.size)), x->dtype, x->axes, x->shape);
    if (copy.data == NULL) return;
    st_strided_copy(tape->resources, x, &copy);
    st_selection_run(tape, "sort", request, copy.data, positions);
    st_tape_free(tape, copy.data);
}

/* Returns 0 if the host has to select (autograd/device/placement.h). */
static int select_on_device(st_tape *tape, const st_ndarray *x, int descending, int64_t lo, const st_ndarray *positions) {
    const st_ndarray *const arrays[] = {x, positions};
    st_task task = st_task_open(tape->resources, x->device);
    if (st_is_index_work(2, arrays)) task.status = ST_E_UNSUPPORTED;
    const st_accel_array from = st_task_read(&task, x), to = st_task_write(&task, positions, 0);
    const int is_dense = st_is_dense(to.axes, to.shape, to.strides);
    const st_accel_array found = is_dense ? to : st_task_scratch(&task, ST_I64, to.axes, to.shape);
    ST_TASK_RUN(&task, st_accel_select, &from, descending, lo, &found);
    if (!is_dense) ST_TASK_RUN(&task, st_accel_copy, &found, &to);
    return st_task_finish(&task, tape, "sort") || !st_arrays_fall_back(tape, "sort", 2, arrays, 0);
}

static void find_positions(st_tape *tape, const st_value *x, int32_t axis, int32_t descending, int64_t lo, st_value *positions) {
    st_ndarray from, to, found;
    st_rank_request request;
    st_strided_of(x, &from);
    st_strided_of(positions, &to);
    st_strided_move_last(&from, axis);
    st_strided_move_last(&to, axis);
    if (x->device != NULL && select_on_device(tape, &from, descending != 0, lo, &to)) return;
    const int64_t length = x->tensor.shape[axis];
    st_rank_request_init(&request, ST_WINDOW, (int64_t)st_count_of(x) / length, length, 0);
    request.dtype = from.dtype == ST_BOOL ? ST_U8 : from.dtype;
    request.outputs = ST_OUT_INDICES;
    request.descending = descending != 0;
    request.lo = lo;
    request.hi = lo + positions->tensor.shape[axis];
    if (axis == from.axes - 1) {
        select_rows(tape, &from, &request, positions->tensor.elements);
        return;
    }
    int64_t *scratch = st_tape_alloc(tape, "sort", st_bytes_of(positions));
    if (scratch == NULL) return;
    select_rows(tape, &from, &request, scratch);
    st_strided_contiguous(&found, scratch, ST_I64, to.axes, to.shape);
    if (!st_tape_failed(tape)) st_strided_copy(tape->resources, &found, &to);
    st_tape_free(tape, scratch);
}

st_value *st_value_sort(st_value *x, int32_t axis, int32_t descending, int64_t lo, int64_t hi, st_value **indices) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    int64_t shape[ST_TENSOR_AXES];
    if (indices != NULL) *indices = NULL;
    if (!st_inputs_placed("sort", 1, 1, &x, &tape, &result) || (axis = st_axis_of(tape, "sort", x, axis)) < 0) return result;
    if (st_is_complex_dtype(x->tensor.dtype)) return st_tape_set_error(tape, "sort", ST_E_ARGUMENT, "complex numbers have no order");
    if (lo < 0 || hi < lo || hi > x->tensor.shape[axis])
        return st_tape_set_error(tape, "sort", ST_E_ARGUMENT, "ranks [%lld, %lld) are not within an axis of size %lld", (long long)lo,
                                 (long long)hi, (long long)x->tensor.shape[axis]);
    memcpy(shape, x->tensor.shape, sizeof shape);
    shape[axis] = hi - lo;
    st_value *positions = st_record(tape, &sort_operation, 1, &x, ST_I64, x->tensor.axes, shape);
    if (st_is_error_value(positions)) return positions;
    if (st_count_of(positions) > 0) find_positions(tape, x, axis, descending, lo, positions);
    result =
        st_value_take(x, &(st_indexing){.struct_size = sizeof(st_indexing), .axis = axis, .count = 1, .along = 1, .indices = &positions});
    if (indices != NULL && !st_is_error_value(result))
        *indices = positions;
    else
        st_release_intermediate(positions, x);
    return result;
}
