/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantile_indices.c - locates quantiles on a GPU, whose kernels count each row's NaNs while they select, and interpolates. */
#include <math.h>
#include <string.h>

#include "autograd/device/task.h"
#include "autograd/primitive_support.h"
#include "base/fp_env.h"
#include "spiraltorch/quantile.h"

enum {
    MAX_QUANTILES = 8, /* per call */
    FRACTION_BITS = 64 /* each q must be a multiple of 2^-FRACTION_BITS */
};

static const st_operation operation = {.name = "quantile_indices"};

/* Returns what is wrong with the arguments, or NULL. */
static const char *problem_of(const st_value *x, const st_accel_quantiles *call, int32_t flags) {
    const st_dtype dtype = x->tensor.dtype;
    if (x->device == NULL || (dtype != ST_F32 && dtype != ST_F16 && dtype != ST_BF16)) return "x must be f32, f16 or bf16, and on a GPU";
    if (x->tensor.axes == 0 || st_count_of(x) == 0) return "x must have an axis and an element";

    if (call->q == NULL || call->count < 1 || call->count > MAX_QUANTILES) return "q must have 1 to 8 numbers";
    for (int64_t i = 0; i < call->count; i++) {
        const double units = ldexp(call->q[i], FRACTION_BITS);
        if (!(call->q[i] >= 0 && call->q[i] <= 1) || units != floor(units)) return "q must be a multiple of 2^-64 from 0 to 1";
    }

    if (call->method < ST_QUANTILE_LINEAR || call->method > ST_QUANTILE_NEAREST) return "method must be ST_QUANTILE_LINEAR to _NEAREST";
    return (flags & ~(ST_INDICES_OMIT_NAN | ST_INDICES_FIRST_EQUAL)) != 0 ? "flags must combine ST_INDICES_*" : NULL;
}

/* Describes a value as an array in which `axis` has been moved to the end. */
static st_ndarray along(const st_value *value, int32_t axis) {
    st_ndarray array;
    st_strided_of(value, &array);
    st_strided_move_last(&array, axis);
    return array;
}

/* Runs the GPU's selection, which fills `indices`, and `weights` unless that is NULL. Errors are stored on the tape. */
static void locate(st_tape *tape, const st_value *x, int32_t axis, const st_accel_quantiles *call, st_value *indices, st_value *weights) {
    const st_ndarray rows = along(x, axis);
    const st_ndarray positions = along(indices, axis);
    const st_ndarray shares = along(weights != NULL ? weights : indices, axis);

    st_task task = st_task_open(tape->resources, x->device);
    const st_accel_array from = st_task_read(&task, &rows);
    const st_accel_array to = st_task_write(&task, &positions, 0);
    const st_accel_array weights_out = weights != NULL ? st_task_write(&task, &shares, 0) : to;

    /* Without weights, the kernel needs a contiguous output, so a strided one is filled through a scratch array. */
    const int is_direct = weights != NULL || st_is_dense(to.axes, to.shape, to.strides);
    const st_accel_array found = is_direct ? to : st_task_scratch(&task, ST_I64, to.axes, to.shape);
    ST_TASK_RUN(&task, st_accel_select_quantiles, &from, call, &found, weights != NULL ? &weights_out : NULL);
    if (!is_direct) ST_TASK_RUN(&task, st_accel_copy, &found, &to);
    if (!st_task_finish(&task, tape, operation.name)) st_tape_set_error(tape, operation.name, ST_E_UNSUPPORTED, "the GPU cannot run it");
}

st_value *st_value_quantile_indices(st_value *x, int32_t axis, int64_t count, const double *q, int32_t method, int32_t flags,
                                    st_value **weights) {
    ST_PLAIN_FLOATS;
    const st_accel_quantiles call = {count, q, method, (flags & ST_INDICES_OMIT_NAN) != 0, (flags & ST_INDICES_FIRST_EQUAL) != 0};
    const int interpolates = method == ST_QUANTILE_LINEAR || method == ST_QUANTILE_MIDPOINT;
    st_tape *tape;
    st_value *indices;
    st_value *shares = NULL;
    int64_t shape[ST_TENSOR_AXES];

    if (weights != NULL) *weights = NULL;
    if (!st_inputs_placed(operation.name, 1, 1, &x, &tape, &indices) || (axis = st_axis_of(tape, operation.name, x, axis)) < 0)
        return indices;
    const char *problem = weights == NULL ? "weights is NULL" : problem_of(x, &call, flags);
    if (problem != NULL) return st_tape_set_error(tape, operation.name, ST_E_ARGUMENT, "%s", problem);

    memcpy(shape, x->tensor.shape, sizeof shape);
    shape[axis] = interpolates ? 2 * count : count; /* an interpolated quantile has two neighbors */
    indices = st_record(tape, &operation, 1, &x, ST_I64, x->tensor.axes, shape);
    if (st_is_error_value(indices)) return indices;

    if (interpolates) { /* recorded after the indices, which have no gradient to pass on */
        shares = st_record(tape, &operation, 1, &indices, ST_F32, x->tensor.axes, shape);
        if (st_is_error_value(shares)) {
            st_release_intermediate(indices, x);
            return shares;
        }
    }

    locate(tape, x, axis, &call, indices, shares);
    *weights = shares;
    return indices;
}

/* ---- interpolation between the neighbors a and b, with the weights c and d, in a row whose maximum is e ---- */

/* Steps from the nearer neighbor are monotone in the weight. The weighted sum serves where the span overflows. */
#define BETWEEN_NUMBERS "pick(is_inf(b - a), a * c + b * d, pick(d < K(0.5), a + (b - a) * d, b - (b - a) * c))"
#define BETWEEN_INFINITIES "pick(!is_inf(a), b, pick(!is_inf(b) | (d < c), a, pick(c < d, b, FMOD(a, b))))" /* FMOD gives NaN */
#define BETWEEN "pick(is_inf(a) | is_inf(b), " BETWEEN_INFINITIES ", " BETWEEN_NUMBERS ")"

static const char between_formula[] = "pick(is_nan(e), e, pick((a == b) | (d == K(0)), a, pick(c == K(0), b, " BETWEEN ")))";
static const st_operation between_operation = {.name = "quantile_between"};

/* Whether x is untracked f32 on a GPU, and has the shape of `like` but for `columns` on its last axis. */
static int has_rows_of(const st_value *x, const st_value *like, int64_t columns) {
    const int32_t last = like->tensor.axes - 1;
    if (x->device == NULL || x->tensor.dtype != ST_F32 || st_value_wants_gradient(x) || last < 0 || x->tensor.axes != last + 1) return 0;
    return x->tensor.shape[last] == columns && memcmp(x->tensor.shape, like->tensor.shape, (size_t)last * sizeof(int64_t)) == 0;
}

st_value *st_value_quantile_between(st_value *neighbors, st_value *weights, st_value *maxima) {
    ST_PLAIN_FLOATS;
    const char *name = between_operation.name;
    st_tape *tape;
    st_value *result;
    st_value *const inputs[] = {neighbors, weights, maxima};
    int64_t shape[ST_TENSOR_AXES];
    if (!st_inputs_placed(name, 2, 3, inputs, &tape, &result)) return result;

    const int32_t last = neighbors->tensor.axes - 1;
    const int64_t count = last < 0 ? 0 : neighbors->tensor.shape[last] / 2;
    if (!has_rows_of(neighbors, neighbors, 2 * count) || !has_rows_of(weights, neighbors, 2 * count) ||
        (maxima != NULL && !has_rows_of(maxima, neighbors, 1)))
        return st_tape_set_error(tape, name, ST_E_ARGUMENT,
                                 "give untracked f32 on a GPU: neighbors and weights (..., 2 n), maxima (..., 1)");

    memcpy(shape, neighbors->tensor.shape, sizeof shape);
    shape[last] = count;
    result = st_record(tape, &between_operation, 1, inputs, ST_F32, last + 1, shape);
    if (st_is_error_value(result)) return result;

    st_task task = st_task_open(tape->resources, neighbors->device);
    const st_accel_array pairs = st_task_input(&task, neighbors);
    const st_accel_array shares = st_task_input(&task, weights);

    /* The lower and the upper neighbors alternate along the last axis, and so do their weights. */
    const st_accel_array low = st_narrow_axis(pairs, last, 0, count, 2);
    const st_accel_array low_weight = st_narrow_axis(shares, last, 0, count, 2);
    const st_accel_array high = st_narrow_axis(pairs, last, 1, count, 2);
    const st_accel_array high_weight = st_narrow_axis(shares, last, 1, count, 2);
    const st_accel_array maximum = maxima != NULL ? st_task_input(&task, maxima) : high;
    const st_accel_array out = st_task_result(&task, result);

    st_task_map(&task, between_formula, ST_OPERANDS(&low, &high, &low_weight, &high_weight, &maximum), &out, 0);
    if (!st_task_finish(&task, tape, name)) st_tape_set_error(tape, name, ST_E_UNSUPPORTED, "the GPU cannot run it");
    return st_tape_failed(tape) ? st_abandon_result(result) : result;
}
