/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* primitive_support.h - what the tape operations of spiraltorch/primitives.h share. Their kernels are in primitives/strided.h. */
#ifndef ST_AUTOGRAD_PRIMITIVE_SUPPORT_H
#define ST_AUTOGRAD_PRIMITIVE_SUPPORT_H

#include "autograd/device/placement.h"
#include "autograd/higher_order.h"
#include "primitives/map_table.h"
#include "primitives/strided.h"

/* Describes the elements of x without copying them. */
static inline void st_strided_of(const st_value *x, st_ndarray *array) {
    array->data = st_elements_of(x);
    array->dtype = x->tensor.dtype;
    array->axes = x->tensor.axes;
    for (int32_t axis = 0; axis < array->axes; axis++) array->shape[axis] = x->tensor.shape[axis];
    st_strides_of(x, array->strides);
    if ((array->device = x->device) != NULL) st_place_array(x, array);
}

/* Returns x itself if it has the dtype, otherwise a converted copy. */
static inline st_value *st_as_dtype(st_value *x, st_dtype dtype) {
    return x == NULL || x->tensor.dtype == dtype ? x : st_value_convert(x, dtype);
}

/* Releases an intermediate result of a composite operation, unless it is `input`. Without the `held` option, the tape owns it. */
static inline void st_release_intermediate(st_value *value, const st_value *input) {
    if (value != NULL && value != input && value->tape->options.held) st_value_release(value);
}

/* Like st_record, and stores an error if the tape does not support the dtype. */
st_value *st_record_typed(st_tape *tape, const st_operation *operation, int32_t count, st_value *const *inputs, st_dtype dtype,
                          int32_t axes, const int64_t *shape);

/* Stores the error for shapes that cannot be broadcast, and returns the error value. */
st_value *st_broadcast_error(st_tape *tape, const char *name, int32_t axes, const int64_t *shape, const st_ndarray *other);

/* Whether an array can be broadcast to a shape without enlarging it. If not, stores an error. */
int st_broadcasts_to(st_tape *tape, const char *name, const st_ndarray *array, int32_t axes, const int64_t *shape);

/*
 * For `back`: runs an elementwise call, and adds its result to the gradient of an input, summing over broadcast axes. It fills in the
 * call's `out` and `add`.
 */
void st_map_gradient(st_value *value, int32_t input, st_map_call *call);

/* For `back` of a sum or mean over the axes whose bits are set: gives each term its result's gradient, divided by `divisor`. */
void st_spread_gradient(st_value *value, int64_t axes, int64_t divisor);

/* An axis cuts a value into `outer` runs of `size` pieces of `inner` numbers. */
typedef struct st_axis_cut {
    size_t outer, size, inner;
} st_axis_cut;

static inline st_axis_cut st_cut_at_axis(const st_value *x, int64_t axis) {
    if (axis == ST_ALL_AXES) return (st_axis_cut){1, st_count_of(x), 1};
    st_axis_cut made = {1, (size_t)x->tensor.shape[axis], 1};
    for (int64_t i = 0; i < axis; i++) made.outer *= (size_t)x->tensor.shape[i];
    for (int64_t i = axis + 1; i < x->tensor.axes; i++) made.inner *= (size_t)x->tensor.shape[i];
    return made;
}

/* Gathers `picked` elements from each contiguous row of x, and adds their gradients back to input 0; in gather_operation.c. */
void st_gather_elements(st_value *result, const st_value *x, size_t rows, size_t cols, size_t picked, const int64_t *indices);
void st_gather_back(st_value *value, size_t rows, size_t cols, size_t picked, const int64_t *indices);

/* ---- in map_operation.c and map_rule.c ---- */

/* An operand of a recorded map. */
st_operand st_saved_operand(const st_value *y, int32_t operand);

/*
 * st_value_map for validated operands. `operation` has the name for errors, and must use st_map_back and st_map_rule. If dtype is not 0, it
 * replaces the result's.
 */
st_value *st_map_as(st_tape *tape, const st_operation *operation, int32_t op, const st_operand *operands, st_dtype default_float,
                    st_dtype dtype);
void st_map_back(st_value *value);
st_rule st_map_rule;

/* Stores the error for the gradient of an operand that is FIXED in elementwise_list.h, and returns the error value. */
st_value *st_fixed_operand_error(st_value *y, int32_t operand);

/* ---- shorthands for rules ---- */

static inline st_operand st_real_operand(double number) { return (st_operand){.dtype = ST_F64, .real = number}; }

static inline st_value *st_map1(int32_t op, st_value *a) { return st_value_map(a->tape, op, 1, (st_operand[]){{.value = a}}, 0); }
static inline st_value *st_map2(int32_t op, st_value *a, st_value *b) {
    return st_value_map(a->tape, op, 2, (st_operand[]){{.value = a}, {.value = b}}, 0);
}
static inline st_value *st_masked(st_value *mask, st_value *x) {
    return st_value_map(x->tape, ST_MAP_WHERE, 3, (st_operand[]){{.value = mask}, {.value = x}, st_real_operand(0)}, 0);
}
static inline st_value *st_conjugate(st_value *x) { return st_is_complex_dtype(x->tensor.dtype) ? st_map1(ST_MAP_CONJ, x) : x; }

/*
 * Replaces indices below `min` by `size`, which is out of range for a device's kernels whether or not they wrap negative indices. Indices
 * that the host has are returned as they are: the caller has checked them.
 */
static inline st_value *st_invalid_below(st_tape *tape, st_value *indices, int64_t min, int64_t size) {
    if (st_value_is_on_host(indices)) return indices;
    const st_operand operands[] = {{.value = indices}, {.dtype = ST_I64, .integer = min - 1}, {.dtype = ST_I64, .integer = size}};
    return st_value_map(tape, ST_MAP_THRESHOLD, 3, operands, 0);
}

/* For each position on an axis, the product of the elements before it, or with reverse = 1 after it; in scan_operation.c. */
st_value *st_exclusive_product(st_value *x, int32_t axis, int32_t reverse);

/* The result of st_value_take along a nonnegative axis, with its gradient but without elements, for a caller that has them already. */
st_value *st_record_taken(st_tape *tape, st_value *x, int32_t axis, st_value *index);

#endif
