/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* search_operations.c - nonzero and searchsorted. They return positions, and have no gradient. */
#include <string.h>

#include "autograd/primitive_support.h"
#include "base/fp_env.h"

static const st_operation nonzero_operation = {.name = "nonzero"}, searchsorted_operation = {.name = "searchsorted"};

st_value *st_value_nonzero(st_value *x) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    st_ndarray array;
    if (!st_inputs_any("nonzero", 1, 1, &x, &tape, &result)) return result;
    st_strided_of(x, &array);
    const int64_t shape[] = {st_strided_nonzero(st_tape_workers(tape), &array, 0, NULL), array.axes};
    result = st_record(tape, &nonzero_operation, 1, &x, ST_I64, 2, shape);
    if (st_is_error_value(result) || st_count_of(result) == 0) return result;
    if (st_strided_nonzero(st_tape_workers(tape), &array, shape[0], result->tensor.elements) == shape[0]) return result;
    st_tape_set_error(tape, "nonzero", ST_E_STATE, "another thread wrote to the elements during the call");
    return st_abandon_result(result);
}

static int check_search(st_tape *tape, const st_tensor *sorted, const st_tensor *x) {
    const int is_batched =
        sorted->axes > 1 && sorted->axes == x->axes && memcmp(sorted->shape, x->shape, (size_t)(x->axes - 1) * sizeof *x->shape) == 0;
    if (sorted->axes != 1 && !is_batched)
        st_tape_set_error(tape, "searchsorted", ST_E_ARGUMENT,
                          "the sorted input has shape %s; it needs one axis, or the leading axes of %s", ST_SHAPE_OF(sorted),
                          ST_SHAPE_OF(x));
    else if (st_is_complex_dtype(sorted->dtype) || st_is_complex_dtype(x->dtype) || sorted->dtype == ST_U64 || x->dtype == ST_U64)
        st_tape_set_error(tape, "searchsorted", ST_E_ARGUMENT, "complex and u64 inputs are not supported; convert them");
    return !st_tape_failed(tape);
}

st_value *st_value_searchsorted(st_value *sorted, st_value *x, int32_t right) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *const inputs[] = {sorted, x};
    if (!st_inputs_placed("searchsorted", 2, 2, inputs, &tape, &result) || !check_search(tape, &sorted->tensor, &x->tensor)) return result;
    const st_dtype common = st_result_type(2, (st_operand[]){{.value = sorted}, {.value = x}}, ST_F32);
    st_value *rows = st_as_dtype(sorted, st_has_gradient(common) ? st_compute_type(common) : ST_I64);
    if (st_is_error_value(rows)) return rows;
    if (st_fall_back(tape, "searchsorted", 2, (st_value *[]){rows, x}, 0)) /* the conversion may have run on a GPU */
        result = st_record(tape, &searchsorted_operation, 2, inputs, ST_I64, x->tensor.axes, x->tensor.shape);
    if (!st_is_error_value(result)) {
        st_ndarray haystack, needles;
        st_strided_of(rows, &haystack);
        st_strided_of(x, &needles);
        st_strided_searchsorted(st_tape_workers(tape), &haystack, &needles, right != 0, result->tensor.elements);
    }
    st_release_intermediate(rows, sorted);
    return result;
}
