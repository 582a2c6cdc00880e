/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* losses.c - loss functions: cross-entropy, binary cross-entropy and mean squared error. */
#include <math.h>
#include <string.h>

#include "autograd/device/placement.h"
#include "autograd/higher_order.h"
#include "base/fp_env.h"
#include "primitives/real_functions.h"

/* ---- cross entropy ---------------------------------------------------------------------------------------------------- */

/* The approximate cycles per element of a softmax or its gradient, for st_tape_parallel_for. */
enum { SOFTMAX_CYCLES = 3 };
enum { MIN_EXPONENTIALS = 256 }; /* in one call of a kernel, if the rows allow it */

typedef struct rows_back {
    const st_tape *tape;
    size_t cols;
    const int64_t *labels;
    const char *logs;
    char *dx;
    double share; /* the gradient of each row's loss: the incoming gradient divided by the number of rows that are not ignored */
    int add;
} rows_back;

/* Computes dx = (softmax - one_hot(label)) * share for rows [first, end), where softmax = exp(logs) from the forward pass. */
static void back_cross_entropy_rows(void *argument, size_t first, size_t end) {
    const rows_back *r = argument;
    const size_t size = r->tape->size, pitch = r->cols * size;
    for (size_t row = first; row < end;) {
        if (r->labels[row] < 0) { /* a row with a negative label is ignored, so its gradient is 0 */
            if (!r->add) memset(r->dx + row * pitch, 0, pitch);
            row++;
            continue;
        }
        /* Short rows share a call, because each alone would fill no vector. */
        size_t rows = 1;
        while (rows * r->cols < MIN_EXPONENTIALS && row + rows < end && r->labels[row + rows] >= 0) rows++;
        r->tape->kernels->scaled_exp(rows * r->cols, r->logs + row * pitch, r->share, r->dx + row * pitch, r->add);
        for (; rows > 0; rows--, row++) r->tape->kernels->fill(1, -r->share, r->dx + row * pitch + (size_t)r->labels[row] * size, 1);
    }
}

static void back_cross_entropy(st_value *value) {
    const st_value *scores = value->inputs[0];
    rows_back r = {.tape = value->tape,
                   .cols = scores->tensor.cols,
                   .labels = value->inputs[1]->tensor.elements,
                   .logs = value->kept,
                   .share = st_number_at(value->tape, value->gradient.elements, 0) * value->params.cross_entropy.share};
    r.dx = st_gradient_of(value, 0, &r.add);
    if (r.dx != NULL) st_tape_parallel_for(value->tape, scores->tensor.rows, SOFTMAX_CYCLES * (double)r.cols, back_cross_entropy_rows, &r);
}

static const st_operation cross_entropy_operation = {.name = "cross_entropy", .back = back_cross_entropy, .rule = st_cross_entropy_rule};

typedef struct rows_forward {
    const st_tape *tape;
    size_t cols;
    const char *x;
    char *logs;
} rows_forward;

static void take_logs(void *argument, size_t first, size_t end) {
    const rows_forward *r = argument;
    const size_t at = first * r->cols * r->tape->size;
    r->tape->kernels->softmax(end - first, r->cols, r->x + at, r->logs + at, 1);
}

st_value *st_value_cross_entropy(st_value *scores, st_value *labels) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    st_value *const inputs[] = {scores, labels};
    if (!st_inputs_fused("cross_entropy", 2, 2, inputs, 2, &tape, &result)) return result;

    const size_t rows = scores->tensor.rows;
    const size_t cols = scores->tensor.cols;
    if (scores->tensor.axes < 1 || labels->tensor.dtype != ST_I64 || st_count_of(labels) != rows || cols == 0)
        return st_tape_set_error(tape, "cross_entropy", ST_E_ARGUMENT,
                                 "scores are %s, labels %s of %s; each row of scores needs one label of i64", ST_SHAPE_OF(&scores->tensor),
                                 ST_SHAPE_OF(&labels->tensor), st_dtype_name(labels->tensor.dtype));

    /* Check and count the labels if they are on the host. Otherwise the device does that. */
    const int is_known = st_value_is_on_host(labels);
    if (is_known && !st_make_dense(labels)) return result;
    const int64_t *label = labels->tensor.elements;
    size_t counted = 0;
    for (size_t row = 0; is_known && row < rows; row++) {
        if (label[row] >= (int64_t)cols)
            return st_tape_set_error(tape, "cross_entropy", ST_E_ARGUMENT, "label %zu is %lld; there are %zu classes, from 0 on", row,
                                     (long long)label[row], cols);
        counted += label[row] >= 0;
    }

    result = st_record(tape, &cross_entropy_operation, 2, inputs, 0, 0, NULL);
    if (st_is_error_value(result)) return result;
    result->params.cross_entropy.share = !is_known ? -1 : counted > 0 ? 1 / (double)counted : 0; /* -1: the device must count */
    if (result->device != NULL && st_run_on_device(&st_device_cross_entropy, result, 2, inputs)) return st_result_or_error(result);
    if (!is_known) { /* the fallback to the host has downloaded the labels, so start over and check them */
        if (tape->options.held) st_value_release(result);
        return st_value_cross_entropy(scores, labels);
    }

    /* The log-softmax is saved for the backward pass. */
    result->kept = st_tape_alloc(tape, "cross_entropy", st_count_of(scores) * tape->size);
    if (result->kept == NULL && rows > 0) return st_abandon_result(result);
    rows_forward r = {.tape = tape, .cols = cols, .x = scores->tensor.elements, .logs = result->kept};
    st_tape_parallel_for(tape, rows, SOFTMAX_CYCLES * (double)cols, take_logs, &r);

    double sum = 0;
    for (size_t row = 0; row < rows; row++)
        if (label[row] >= 0) sum -= st_number_at(tape, r.logs, row * cols + (size_t)label[row]);
    tape->kernels->fill(1, sum / (double)counted, result->tensor.elements, 0);
    return result;
}

/* ---- means over elements ---------------------------------------------------------------------------------------------- */

/* Independent partial sums, so that the additions of a loss do not all wait for each other. */
enum { PARTIAL_SUMS = 8 };

/*
 * Defines two kernels for an elementwise loss, given as expressions in x and y. NAME_SUFFIX returns the sum of VALUE over all elements.
 * back_NAME_SUFFIX writes or adds share * SLOPE to dx, where SLOPE is the derivative of VALUE with respect to x.
 */
/* NOLINTBEGIN(bugprone-macro-parentheses): a type cannot stand in parentheses. */
#define DEFINE_LOSS(NAME, SUFFIX, REAL, VALUE, SLOPE)                                                                                      \
    static double NAME##_##SUFFIX(size_t count, const void *of_x, const void *of_y) {                                                      \
        const REAL *xs = of_x;                                                                                                             \
        const REAL *ys = of_y;                                                                                                             \
        double sums[PARTIAL_SUMS] = {0};                                                                                                   \
        double total = 0;                                                                                                                  \
        for (size_t i = 0; i < count; i++) {                                                                                               \
            const REAL x = xs[i];                                                                                                          \
            const REAL y = ys[i];                                                                                                          \
            sums[i % PARTIAL_SUMS] += (double)(VALUE);                                                                                     \
        }                                                                                                                                  \
        for (int i = 0; i < PARTIAL_SUMS; i++) total += sums[i];                                                                           \
        return total;                                                                                                                      \
    }                                                                                                                                      \
    static void back_##NAME##_##SUFFIX(size_t count, const void *of_x, const void *of_y, double share, void *to, int add) {                \
        const REAL *xs = of_x;                                                                                                             \
        const REAL *ys = of_y;                                                                                                             \
        REAL *dx = to;                                                                                                                     \
        for (size_t i = 0; i < count; i++) {                                                                                               \
            const REAL x = xs[i];                                                                                                          \
            const REAL y = ys[i];                                                                                                          \
            dx[i] = (add ? dx[i] : 0) + (REAL)share * (SLOPE);                                                                             \
        }                                                                                                                                  \
    }
/* NOLINTEND(bugprone-macro-parentheses) */

/* log(1 + x) for x from 0 to 1, as 2 atanh(s) with s <= 1/3. The first omitted term is below 2^-26 of the result. */
INLINE float log1p_of_fraction(float x) {
    const float s = x / (2 + x);
    const float q = s * s;
    const float tail = 1.0f / 3 + q * (1.0f / 5 + q * (1.0f / 7)) + q * q * q * (1.0f / 9 + q * (1.0f / 11 + q * (1.0f / 13)));
    return 2 * (s + s * q * tail);
}

DEFINE_LOSS(entropy, f32, float, ((float)(x > 0) - y) * x + log1p_of_fraction(exp_f32(-fabsf(x))), sigmoid_f32(x) - y)
DEFINE_LOSS(entropy, f64, double, ((x > 0) - y) * x + log1p(exp(-fabs(x))), sigmoid_f64(x) - y)

/* Binary cross-entropy of probabilities x. As in PyTorch, logarithms and the divisor of the derivative are clamped from below. */
enum { MIN_LOG = -100 };
static const double MIN_DIVISOR = 1e-12;
static float likelihood_term_f32(float x, float y) { return -(y * fmaxf(log_f32(x), MIN_LOG) + (1 - y) * fmaxf(log1p_f32(-x), MIN_LOG)); }
static double likelihood_term_f64(double x, double y) { return -(y * fmax(log(x), MIN_LOG) + (1 - y) * fmax(log1p(-x), MIN_LOG)); }
static double clamped_log_f64(double x) { return fmax(log(x), MIN_LOG); }
DEFINE_LOSS(likelihood, f32, float, likelihood_term_f32(x, y), (x - y) / fmaxf((1 - x) * x, (float)MIN_DIVISOR))
DEFINE_LOSS(likelihood, f64, double, likelihood_term_f64(x, y), (x - y) / fmax((1 - x) * x, MIN_DIVISOR))

DEFINE_LOSS(squared, f32, float, (x - y) * (x - y), 2 * (x - y))
DEFINE_LOSS(squared, f64, double, (x - y) * (x - y), 2 * (x - y))

typedef void gradient_kernel(size_t count, const void *x, const void *y, double share, void *to, int add);

/* Computes the gradient of input `side`, with the kernel for its dtype. Only a symmetric loss may pass side 1. */
static void back_to_input(st_value *value, int side, gradient_kernel *for_f32, gradient_kernel *for_f64) {
    const st_value *x = value->inputs[side];
    const st_value *y = value->inputs[1 - side];
    const double share = st_number_at(value->tape, value->gradient.elements, 0) / (double)st_count_of(x);

    int add;
    void *to = st_gradient_of(value, side, &add);
    if (to != NULL)
        (value->tape->size == sizeof(float) ? for_f32 : for_f64)(st_count_of(x), x->tensor.elements, y->tensor.elements, share, to, add);
}

/*
 * Computes the gradient of the targets, which may be trained too. The derivative of binary cross-entropy with respect to a target is -x if
 * x is a score (a logit), and log(1 - x) - log(x) if x is a probability.
 */
static void back_to_targets(st_value *value, int of_scores) {
    const st_tape *tape = value->tape;
    const st_value *x = value->inputs[0];
    const double share = st_number_at(tape, value->gradient.elements, 0) / (double)st_count_of(x);

    int add;
    char *to = st_gradient_of(value, 1, &add);
    for (size_t i = 0; to != NULL && i < st_count_of(x); i++) {
        const double number = st_number_at(tape, x->tensor.elements, i);
        tape->kernels->fill(1, share * (of_scores ? -number : clamped_log_f64(1 - number) - clamped_log_f64(number)), to + i * tape->size,
                            add);
    }
}

static void back_entropy(st_value *value) {
    back_to_input(value, 0, back_entropy_f32, back_entropy_f64);
    back_to_targets(value, 1);
}

static void back_likelihood(st_value *value) {
    back_to_input(value, 0, back_likelihood_f32, back_likelihood_f64);
    back_to_targets(value, 0);
}

static void back_squared(st_value *value) {
    for (int side = 0; side < 2; side++) back_to_input(value, side, back_squared_f32, back_squared_f64);
}

static const st_operation entropy_operation = {.name = "binary_cross_entropy", .back = back_entropy, .rule = st_entropy_rule};
static const st_operation likelihood_operation = {.name = "binary_cross_entropy", .back = back_likelihood, .rule = st_likelihood_rule};
static const st_operation squared_operation = {.name = "mean_squared_error", .back = back_squared, .rule = st_squared_error_rule};

static st_value *mean_loss(const st_operation *operation, const st_device_kernel *on_device, st_value *x, st_value *y) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    st_value *const inputs[] = {x, y};
    if (!st_inputs_fused(operation->name, 2, 2, inputs, 0, &tape, &result)) return result;
    if (!st_same_shape(x, y) || st_count_of(x) == 0)
        return st_tape_set_error(tape, operation->name, ST_E_ARGUMENT, "%s and %s; both must have the same shape, and some elements",
                                 ST_SHAPE_OF(&x->tensor), ST_SHAPE_OF(&y->tensor));

    result = st_record(tape, operation, 2, inputs, 0, 0, NULL);
    if (st_is_error_value(result)) return result;
    if (result->device != NULL && st_run_on_device(on_device, result, 2, inputs)) return st_result_or_error(result);

    const int is_f32 = tape->size == sizeof(float);
    double (*const sum)(size_t, const void *, const void *) = operation == &entropy_operation ? (is_f32 ? entropy_f32 : entropy_f64)
                                                              : operation == &likelihood_operation
                                                                  ? (is_f32 ? likelihood_f32 : likelihood_f64)
                                                                  : (is_f32 ? squared_f32 : squared_f64);
    tape->kernels->fill(1, sum(st_count_of(x), x->tensor.elements, y->tensor.elements) / (double)st_count_of(x), result->tensor.elements,
                        0);
    return result;
}

st_value *st_value_binary_cross_entropy(st_value *scores, st_value *targets) {
    return mean_loss(&entropy_operation, &st_device_entropy, scores, targets);
}

st_value *st_value_binary_cross_entropy_of_probabilities(st_value *x, st_value *targets) {
    return mean_loss(&likelihood_operation, &st_device_likelihood, x, targets);
}

st_value *st_value_mean_squared_error(st_value *a, st_value *b) { return mean_loss(&squared_operation, &st_device_squared_error, a, b); }
