/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * decompositions.c - fused operations expressed as primitive ones, for higher-order gradients. Unlike the fused kernels, these store their
 * intermediate results, such as attention scores.
 */
#include <math.h>

#include "autograd/attention.h"
#include "autograd/inverse_index.h"
#include "autograd/primitive_support.h"
#include "spiraltorch/shared_values.h"

/* ---- norms ---------------------------------------------------------------------------------------------------------------- */

static st_value *weighed(st_value *x, st_value *weight, st_value *bias) {
    if (weight != NULL) x = st_value_multiply(x, weight);
    return bias != NULL ? st_value_add(x, bias) : x;
}

/*
 * Normalizes x over some axes. The result does not depend on a shift of x, or on a scale of x and sqrt(epsilon), so both can be constants.
 * Subtracting the first element removes a large offset, and dividing by the largest magnitude keeps the squares in range. Halves are
 * subtracted, whose difference cannot overflow.
 */
static st_value *normalized(st_value *x, int32_t count, const int32_t *axes, int subtracts_mean, double epsilon) {
    x = st_value_scale(x, 0.5);
    if (subtracts_mean) {
        st_value *first = st_value_share(x);
        for (int32_t i = 0; i < count; i++) first = st_value_slice(first, axes[i], 0, 1);
        x = st_value_subtract(x, first);
    }
    st_value *root_of_epsilon = st_number_like(x, sqrt(epsilon) / 2);
    st_value *largest = st_value_reduce(st_map1(ST_MAP_ABS, st_value_share(x)), ST_REDUCE_MAX, count, axes, 1);
    st_value *unit = st_map2(ST_MAP_MAXIMUM, largest, root_of_epsilon);
    x = st_value_divide(x, unit);
    if (subtracts_mean) x = st_value_subtract(x, st_value_reduce(x, ST_REDUCE_MEAN, count, axes, 1));
    st_value *variance = st_value_reduce(st_squared(x), ST_REDUCE_MEAN, count, axes, 1);
    return st_value_divide(x, st_value_sqrt(st_value_add(variance, st_squared(st_value_divide(root_of_epsilon, unit)))));
}

st_value *st_norm_formula(const st_value *y, st_value *const *x) {
    if (st_count_of(y) == 0) return weighed(x[0], x[1], x[2]);
    st_value *rows =
        normalized(st_as_rows(x[0], y->tensor.rows, y->tensor.cols), 1, (int32_t[]){1}, y->params.norm.is_centered, y->params.norm.epsilon);
    return st_shaped_like(weighed(rows, x[1], x[2]), y);
}

st_value *st_batch_norm_with(const st_value *y, st_value *const *x, st_value *means, st_value *scales) {
    const size_t channels = (size_t)y->tensor.shape[1];
    st_value *planes = st_value_reshape(x[0], 3, (int64_t[]){y->tensor.shape[0], y->tensor.shape[1], -1});
    st_value *normal = means != NULL ? st_value_multiply(st_value_subtract(planes, means), scales)
                                     : normalized(planes, 2, (int32_t[]){0, 2}, 1, y->params.batch_norm.epsilon);
    st_value *weight = x[1] != NULL ? st_as_rows(x[1], channels, 1) : NULL, *bias = x[2] != NULL ? st_as_rows(x[2], channels, 1) : NULL;
    return st_shaped_like(weighed(normal, weight, bias), y);
}

/* With running statistics, `kept` has their means, then 1 / deviations. */
st_value *st_batch_norm_formula(const st_value *y, st_value *const *x) {
    const size_t channels = (size_t)y->tensor.shape[1];
    if (!y->params.batch_norm.uses_running_statistics) return st_batch_norm_with(y, x, NULL, NULL);
    st_value *means = st_zeros(y->tape, 0, 2, (int64_t[]){(int64_t)channels, 1});
    st_value *scales = st_zeros(y->tape, 0, 2, (int64_t[]){(int64_t)channels, 1});
    for (size_t i = 0; i < channels; i++) {
        st_set_number(means, i, ((const double *)y->kept)[i]);
        st_set_number(scales, i, ((const double *)y->kept)[channels + i]);
    }
    return st_batch_norm_with(y, x, means, scales);
}

/* ---- attention ------------------------------------------------------------------------------------------------------------ */

static const int32_t heads_first[] = {0, 2, 1, 3};

static st_value *by_heads(const st_value *y, st_value *x) {
    const int64_t *shape = x->tensor.shape, heads = y->params.attention.heads;
    if (y->tensor.axes == 4) return x;
    return st_value_permute(st_value_reshape(x, 4, (int64_t[]){shape[0], shape[1], heads, shape[2] / heads}), 4, heads_first);
}

/* Multiplies each head of x by the key head of its group. */
static st_value *times_shared(st_value *x, st_value *shared, int is_transposed) {
    if (st_is_error_value(x) || st_is_error_value(shared)) return st_is_error_value(x) ? x : shared;
    const int64_t *shape = x->tensor.shape;
    st_value *rows = st_value_reshape(x, 4, (int64_t[]){shape[0], shared->tensor.shape[1], -1, shape[3]});
    return st_value_reshape(st_value_matmul_turned(rows, 0, shared, is_transposed), 4, (int64_t[]){shape[0], shape[1], shape[2], -1});
}

static st_value *masked_scores(const st_value *y, st_value *scores, st_value *mask) {
    const int64_t queries = scores->tensor.shape[2], keys = scores->tensor.shape[3], diagonal = y->params.attention.diagonal;
    if (mask != NULL && mask->tensor.dtype == ST_BOOL)
        scores = st_value_map(y->tape, ST_MAP_WHERE, 3, (st_operand[]){{.value = mask}, {.value = scores}, st_real_operand(-INFINITY)}, 0);
    else if (mask != NULL)
        scores = st_value_add(scores, mask);
    if (diagonal + 1 >= keys) return scores;
    st_value *hidden = st_zeros(y->tape, 0, 2, (int64_t[]){queries, keys});
    for (int64_t i = 0; i < queries; i++)
        for (int64_t j = i + diagonal < 0 ? 0 : i + diagonal + 1; j < keys; j++) st_set_number(hidden, (size_t)(i * keys + j), -INFINITY);
    return st_value_add(scores, hidden);
}

/* A softmax that gives 0 for a query that sees no key. */
static st_value *safe_softmax(st_value *scores) {
    st_value *largest = st_value_reduce(st_value_share(scores), ST_REDUCE_MAX, 1, (int32_t[]){3}, 1);
    st_value *sees_key = st_map2(ST_MAP_NE, largest, st_number_like(scores, -INFINITY));
    return st_masked(sees_key, st_value_softmax(st_masked(sees_key, scores)));
}

st_value *st_attention_formula(const st_value *y, st_value *const *x) {
    const struct st_attention_params *params = &y->params.attention;
    st_value *scores = st_value_scale(times_shared(by_heads(y, x[ST_ATTENTION_Q]), by_heads(y, x[ST_ATTENTION_K]), 1), params->scale);
    if (st_is_error_value(scores)) return scores;
    scores = masked_scores(y, scores, x[ST_ATTENTION_MASK]);
    st_value *weights = x[ST_ATTENTION_MASK] != NULL || params->diagonal < 0 ? safe_softmax(scores) : st_value_softmax(scores);
    if (params->dropout.below != 0) weights = st_dropped(y->tape, weights, params->dropout);
    st_value *found = times_shared(weights, by_heads(y, x[ST_ATTENTION_V]), 0);
    return y->tensor.axes == 4 ? found : st_shaped_like(st_value_permute(found, 4, heads_first), y);
}

/* ---- recurrent layers ----------------------------------------------------------------------------------------------------- */

static st_value *gate(st_value *x, int64_t number, int64_t size) { return st_value_slice(x, -1, number * size, (number + 1) * size); }

/* The state after a step, from what x adds to the gates and the state before. */
static st_value *next_state(int64_t kind, st_value *x, st_value *before, st_value *weight, st_value *bias) {
    const int64_t n = (int64_t)weight->tensor.cols;
    st_value *own = st_value_linear(gate(before, 0, n), weight, bias), *sums = st_value_add(x, own);
    if (kind == ST_RECURRENT_TANH) return st_value_tanh(sums);
    if (kind == ST_RECURRENT_RELU) return st_value_relu(sums);
    st_value *first = st_value_sigmoid(gate(sums, 0, n)), *second = st_value_sigmoid(gate(sums, 1, n));
    if (kind == ST_RECURRENT_GRU) {
        st_value *made = st_value_tanh(st_value_add(st_value_multiply(first, gate(own, 2, n)), gate(x, 2, n)));
        return st_value_add(made, st_value_multiply(second, st_value_subtract(before, made)));
    }
    st_value *stays = st_value_multiply(second, gate(before, 1, n));
    st_value *cells = st_value_add(stays, st_value_multiply(first, st_value_tanh(gate(sums, 2, n))));
    st_value *out = st_value_sigmoid(gate(sums, 3, n));
    return st_value_concatenate(2, (st_value *[]){st_value_multiply(out, st_value_tanh(cells)), cells}, -1);
}

/* x: the input projection, weight, state and bias. sizes: the kind, and whether the sequence is reversed. */
st_value *st_recurrent_formula(const st_value *y, st_value *const *x) {
    const int64_t steps = y->tensor.shape[0];
    st_value **parts = st_tape_alloc(y->tape, "recurrent", (size_t)steps * sizeof(void *));
    if (st_tape_failed(y->tape)) return st_tape_free(y->tape, parts), st_error_value(y->tape);
    st_value *state = st_value_reshape(x[2], 3, (int64_t[]){1, y->tensor.shape[1], y->tensor.shape[2]});
    st_split(x[0], parts);
    for (int64_t i = 0; i < steps; i++) {
        st_value **part = &parts[y->params.recurrent.is_reversed ? steps - 1 - i : i];
        state = *part = next_state(y->params.recurrent.kind, *part, state, x[1], x[3]);
    }
    st_value *states = st_value_concatenate((int32_t)steps, parts, 0);
    st_tape_free(y->tape, parts);
    return states;
}

/* ---- rows by index -------------------------------------------------------------------------------------------------------- */

/* x: table, indices, weights. */
st_value *st_weighted_rows_formula(const st_value *y, st_value *const *x) {
    const st_value *indices = y->inputs[1];
    st_value *rows = st_rows_or_zeros(x[0], indices);
    if (x[2] != NULL) rows = st_value_multiply(rows, st_as_rows(x[2], st_count_of(indices), 1));
    const int64_t shape[] = {(int64_t)indices->tensor.rows, (int64_t)indices->tensor.cols, (int64_t)y->tensor.cols};
    return st_shaped_like(st_value_sum(st_value_reshape(rows, 3, shape), 1), y);
}

/* `count` places, or with `share` the rows of x that they belong to. */
static st_value *listed(st_tape *tape, const int64_t *places, int64_t count, int64_t share) {
    st_value *list = st_zeros(tape, ST_I64, 1, &count);
    for (size_t i = 0; i < st_count_of(list); i++) st_integers_of(list)[i] = places[i] / share;
    return list;
}

/* x: rows, weight, bias, indices. An expert's rows are one product. */
st_value *st_expert_linear_formula(const st_value *y, st_value *const *x) {
    st_tape *tape = y->tape;
    const st_tensor *weight = &y->inputs[1]->tensor, *given = &y->inputs[0]->tensor;
    const size_t experts = (size_t)weight->shape[0], places = st_count_of(y->inputs[3]);
    st_inverse_index users;
    if (st_tape_failed(tape) || !st_inverse_index_find(tape, "expert_linear", places, st_integers_of(y->inputs[3]), experts, &users))
        return st_error_value(tape);
    st_value **parts = users.count > 0 ? st_tape_alloc(tape, "expert_linear", experts * sizeof(void *)) : NULL, *result = NULL;
    if (parts != NULL) {
        st_value *rows = st_as_rows(x[0], given->rows, given->cols);
        st_split(x[1], parts);
        for (size_t i = 0; i < users.count; i++) {
            const int64_t expert = users.rows[i], count = users.starts[i + 1] - users.starts[i];
            st_value *own = st_value_rows(rows, listed(tape, users.places + users.starts[i], count, (int64_t)(places / given->rows)));
            st_value *bias = x[2] != NULL ? st_flattened(st_value_slice(x[2], 0, expert, expert + 1)) : NULL;
            /* Experts ascend, so no weight that is still needed is written over. */
            parts[i] = st_value_linear(own, st_as_rows(parts[expert], y->tensor.cols, weight->cols), bias);
        }
        st_value *all = st_value_concatenate((int32_t)users.count, parts, 0);
        result = st_scatter_add(all, st_places_of_rows(listed(tape, users.places, users.starts[users.count], 1), y), y);
    }
    st_tape_free(tape, parts);
    st_tape_free(tape, users.memory);
    return result != NULL ? result : st_zeros(tape, 0, y->tensor.axes, y->tensor.shape);
}
