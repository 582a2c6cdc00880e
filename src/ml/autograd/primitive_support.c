/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* primitive_support.c - results, errors and gradient buffers of the primitives' tape operations. */
#include "autograd/primitive_support.h"

#include <string.h>

st_value *st_record_typed(st_tape *tape, const st_operation *operation, int32_t count, st_value *const *inputs, st_dtype dtype,
                          int32_t axes, const int64_t *shape) {
    if (st_tape_takes(tape, dtype)) return st_record(tape, operation, count, inputs, dtype, axes, shape);
    if (st_tensor_dtype_size(dtype) == 0) return st_tape_set_error(tape, operation->name, ST_E_ARGUMENT, "dtype %d is not a dtype", dtype);
    return st_tape_set_error(tape, operation->name, ST_E_ARGUMENT, "the result would be %s on an %s tape; use st_tape_create_shared",
                             st_dtype_name(dtype), st_dtype_name(tape->options.dtype));
}

st_value *st_broadcast_error(st_tape *tape, const char *name, int32_t axes, const int64_t *shape, const st_ndarray *other) {
    char first[ST_SHAPE_TEXT];
    return st_tape_set_error(tape, name, ST_E_ARGUMENT, "%s and %s cannot be broadcast: aligned at the last axis, sizes must be equal or 1",
                             st_shape_text(axes, shape, first), ST_SHAPE_OF(other));
}

int st_broadcasts_to(st_tape *tape, const char *name, const st_ndarray *array, int32_t axes, const int64_t *shape) {
    int fits = array->axes <= axes;
    for (int32_t back = 1; fits && back <= array->axes; back++)
        fits = array->shape[array->axes - back] == 1 || array->shape[array->axes - back] == shape[axes - back];
    if (fits) return 1;
    char second[ST_SHAPE_TEXT];
    st_tape_set_error(tape, name, ST_E_ARGUMENT, "%s cannot be broadcast to the destination's shape %s", ST_SHAPE_OF(array),
                      st_shape_text(axes, shape, second));
    return 0;
}

/* Sums the terms in the compute type, and rounds only the total to the gradient's dtype. */
static void accumulate_converted(st_tape *tape, st_map_call *call, const st_ndarray *gradient, int add) {
    const size_t bytes = (size_t)(st_strided_count(gradient) * st_tensor_dtype_size(call->type));
    st_ndarray sums;
    st_strided_contiguous(&sums, st_tape_alloc(tape, "gradient", bytes), call->type, gradient->axes, gradient->shape);
    if (sums.data == NULL) return;
    memset(sums.data, 0, bytes);
    if (add) st_strided_copy(st_tape_workers(tape), gradient, &sums);
    call->out = &sums;
    call->add = 1;
    st_strided_map(st_tape_workers(tape), call);
    st_strided_copy(st_tape_workers(tape), &sums, gradient);
    st_tape_free(tape, sums.data);
    call->out = NULL;
}

void st_map_gradient(st_value *value, int32_t input, st_map_call *call) {
    st_ndarray gradient;
    int add;
    if (!st_gradient_array(value, input, &gradient, &add)) return;
    if ((value->device != NULL || gradient.device != NULL) && st_device_map(value->tape, value->operation->name, call, &gradient, add))
        return;
    const st_value *x = value->inputs[input];
    size_t count = 1;
    for (int32_t axis = 0; axis < call->axes; axis++) count *= (size_t)call->shape[axis];
    call->add = add || count != st_count_of(x);
    if (call->add && gradient.dtype != call->type) {
        accumulate_converted(value->tape, call, &gradient, add);
        return;
    }
    if (call->add && !add) memset(gradient.data, 0, st_bytes_of(x));
    call->out = &gradient;
    st_strided_map(st_tape_workers(value->tape), call);
    call->out = NULL;
}
