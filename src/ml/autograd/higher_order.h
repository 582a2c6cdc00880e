/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * higher_order.h - backward rules built from tape operations, for higher-order gradients (pass.h).
 *
 * A rule takes an operation's result y, its gradient dy and an input number, and returns the gradient of that input. The caller sums over
 * broadcast axes. Rules do not release values. Like other operations, they can be nested, and continue with empty values after an error.
 */
#ifndef ST_AUTOGRAD_HIGHER_ORDER_H
#define ST_AUTOGRAD_HIGHER_ORDER_H

#include "autograd/tape.h"
#include "primitives/accelerator.h"
#include "spiraltorch/selection.h"

/* ---- building blocks for rules, in higher_order_parts.c ---- */

/* Returns an input of y as a value on y's tape (parameters go through st_tape_use), or NULL if it is absent. */
st_value *st_input_of(const st_value *y, int32_t input);

/* Creates constant zeros; dtype 0 is the tape's. st_set_number sets one element, and ignores the error value. */
st_value *st_zeros(st_tape *tape, st_dtype dtype, int32_t axes, const int64_t *shape);
st_value *st_zeros_like(st_tape *tape, const st_value *like); /* on its device */
void st_set_number(st_value *constant, size_t place, double number);
static inline int64_t *st_integers_of(const st_value *value) { return value->tensor.elements; }

static inline st_value *st_number_like(const st_value *x, double number) { return st_tape_number(x != NULL ? x->tape : NULL, number); }
static inline st_value *st_plus(st_value *x, double number) { return st_value_add(x, st_number_like(x, number)); }
static inline st_value *st_one_less(st_value *x) { return st_value_subtract(st_number_like(x, 1), x); }
static inline st_value *st_squared(st_value *x) { return st_value_multiply(x, x); }
static inline st_value *st_only_where(st_value *condition, st_value *x) { return st_value_where(condition, x, st_number_like(x, 0)); }

/* Reshape x like another value, to one axis, or to rows x cols. */
st_value *st_shaped_like(st_value *x, const st_value *other);
st_value *st_flattened(st_value *x);
st_value *st_as_rows(st_value *x, size_t rows, size_t cols);

/* Sums over an axis, and keeps it with size 1. */
st_value *st_sum_keeping(st_value *x, int32_t axis);

/* Splits x along its first axis into slices of size 1. It bisects recursively, so that the backward pass is not quadratic. */
void st_split(st_value *x, st_value **parts);

/* Returns the flat i64 indices of all elements in the given rows of a table. Rows out of range give -1. */
st_value *st_places_of_rows(const st_value *indices, const st_value *table);

/* Gathers one row per index. An index of -1 gives zeros. */
st_value *st_rows_or_zeros(st_value *table, const st_value *indices);

/* The transpose of gather: adds each element of x at its index, into zeros shaped like `like`. An index of -1 is skipped. */
st_value *st_scatter_add(st_value *x, st_value *places, const st_value *like);

/* The weight gradient of conv2d, from its input and output gradient; in convolution_gradients.c. */
st_value *st_convolution_by_weight(st_value *image, st_value *dy, const st_value *weight, struct st_convolution_params params);

static inline struct st_dropout_params st_dropout_of(double probability, uint64_t draw) {
    return (struct st_dropout_params){draw, (uint64_t)(probability * 0x1p32), probability < 1 ? 1 / (1 - probability) : 0};
}

/* Dropout with a given mask, as an operation and for the contiguous elements from a position on; in norm_operations.c. */
st_value *st_dropped(st_tape *tape, st_value *x, struct st_dropout_params dropout);
void st_drop_elements(const st_tape *tape, const struct st_dropout_params *dropout, uint64_t position, size_t count, const void *from,
                      void *to, int add);

/* ---- derivatives that are 0, in zero_derivatives.c ---- */

/* Returns a view of a gradient that also depends on `source`, with the derivative 0. NULL and the error value are returned as they are. */
st_value *st_link_by_zero(st_value *gradient, st_value *source);

/* Whether an input of a value is the `source` of st_link_by_zero. */
int st_is_zero_link(const st_value *value, int32_t input);

/* ---- rules ---------------------------------------------------------------------------------------------------------------- */

typedef st_value *st_rule(st_value *y, st_value *dy, int32_t input);

st_rule st_reshape_rule, st_permute_rule, st_concatenate_rule, st_rows_rule, st_gather_rule; /* shape_rules.c */
st_rule st_sum_rule, st_max_rule;
st_rule st_matmul_rule, st_linear_rule, st_softmax_rule, st_cross_entropy_rule, st_entropy_rule; /* layer_rules.c */
st_rule st_likelihood_rule, st_squared_error_rule;
st_rule st_dropout_rule;                          /* norm_operations.c */
st_rule st_conv2d_rule, st_conv_transpose2d_rule; /* convolution_gradients.c */

/* ---- decompositions of fused operations, evaluated on x in place of their inputs; in decompositions.c ---- */

typedef st_value *st_formula(const st_value *y, st_value *const *x);

st_formula st_norm_formula, st_batch_norm_formula, st_attention_formula, st_recurrent_formula, st_weighted_rows_formula;
st_formula st_expert_linear_formula;

/* Batch norm with fixed means and 1 / deviations of the shape (channels, 1), or with those of the batch if they are NULL. */
st_value *st_batch_norm_with(const st_value *y, st_value *const *x, st_value *means, st_value *scales);

#endif
