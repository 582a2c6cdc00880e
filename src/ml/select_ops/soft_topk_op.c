/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * soft_topk_op.c - soft_topk: y = clamp((x - threshold) / t, 0, 1), with the threshold chosen so that each row sums to k.
 *
 * Let m be the k-th largest element. A threshold of m - t gives a sum of at least k, and a threshold of m gives less than k, so the
 * solution is between the two. Elements of at least m + t are therefore always 1, and those of at most m - t are always 0. Only the
 * elements in between matter. Their sum is a decreasing, piecewise linear function of the threshold.
 */
#include <math.h>
#include <string.h>

#include "autograd/higher_order.h"
#include "base/fp_env.h"
#include "select_ops/topk_op.h"
#include "spiraltorch/selection.h"

/* The maximum number of iterations of the search for a row's threshold, in soft_topk_rows.inc. It normally converges much sooner. */
enum { MOST_STEPS = 128 };

#define REAL float
#define F(name) name##_f32
#include "select_ops/soft_topk_rows.inc"
#undef REAL
#undef F
#define REAL double
#define F(name) name##_f64
#include "select_ops/soft_topk_rows.inc"

typedef struct soft {
    const st_value *value, *x;
    const int64_t *places; /* for each row, the column of its k-th largest element */
    void *dx;
    int add;
} soft;

static void run_rows(void *argument, size_t first, size_t end) {
    const soft *s = argument;
    const size_t cols = s->value->tensor.cols;
    const double k = (double)s->value->params.soft_topk.k, t = s->value->params.soft_topk.temperature;
    for (size_t row = first; row < end; row++)
        if (s->value->tensor.dtype == ST_F32) {
            const float *x = (const float *)s->x->tensor.elements + row * cols;
            soften_f32(cols, k, t, (double)x[s->places[row]], x, (float *)s->value->tensor.elements + row * cols);
        } else {
            const double *x = (const double *)s->x->tensor.elements + row * cols;
            soften_f64(cols, k, t, x[s->places[row]], x, (double *)s->value->tensor.elements + row * cols);
        }
}

static void run_back(void *argument, size_t first, size_t end) {
    const soft *s = argument;
    const st_value *value = s->value;
    const size_t cols = value->tensor.cols, from = first * cols, rows = end - first;
    if (value->tensor.dtype == ST_F32)
        soften_back_f32(rows, cols, value->params.soft_topk.temperature, (const float *)value->tensor.elements + from,
                        (const float *)value->gradient.elements + from, (float *)s->dx + from, s->add);
    else
        soften_back_f64(rows, cols, value->params.soft_topk.temperature, (const double *)value->tensor.elements + from,
                        (const double *)value->gradient.elements + from, (double *)s->dx + from, s->add);
}

static void back_soft_topk(st_value *value) {
    soft s = {.value = value};
    s.dx = st_gradient_of(value, 0, &s.add);
    if (s.dx != NULL) st_tape_parallel_for(value->tape, value->tensor.rows, 4 * (double)value->tensor.cols, run_back, &s);
}

/* The elements between 0 and 1 share a fixed sum: each gets its gradient less their mean. */
static st_value *soft_topk_rule(st_value *y, st_value *dy, int32_t input) {
    st_value *above = st_only_where(st_value_less(st_number_like(y, 0), y), st_number_like(y, 1));
    st_value *parts = st_only_where(st_value_less(y, st_number_like(y, 1)), above),
             *count = st_value_clamp(st_sum_keeping(parts, -1), 1, INFINITY);
    st_value *mean = st_value_divide(st_sum_keeping(st_only_where(parts, dy), -1), count);
    (void)input;
    return st_only_where(parts, st_value_scale(st_value_subtract(dy, mean), 1 / y->params.soft_topk.temperature));
}

static const st_operation soft_topk_operation = {.name = "soft_topk", .back = back_soft_topk, .rule = soft_topk_rule};

st_value *st_value_soft_topk(st_value *x, int64_t k, double temperature) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    st_rank_request request, asked;
    int64_t width;
    if (!st_inputs_ready("soft_topk", 1, 1, &x, 0, &tape, &result)) return result;
    if (!(temperature > 0 && isfinite(temperature)))
        return st_tape_set_error(tape, "soft_topk", ST_E_ARGUMENT, "temperature is %g; it must be positive and finite", temperature);
    if (k < 0 || x->tensor.axes < 1 || k > (int64_t)x->tensor.cols)
        return st_tape_set_error(tape, "soft_topk", ST_E_ARGUMENT, "k is %lld; the rows of x have %zu elements", (long long)k,
                                 x->tensor.cols);
    st_rank_request_init(&request, ST_WINDOW, 0, 0, 0);
    request.descending = 1;
    request.lo = k > 0 ? k - 1 : 0;
    request.hi = k;
    if (!st_selection_ask("soft_topk", x, &request, &asked, &width)) return result;
    result = st_record(tape, &soft_topk_operation, 1, &x, 0, x->tensor.axes, x->tensor.shape);
    if (st_is_error_value(result) || st_count_of(result) == 0) return result;
    result->params.soft_topk.temperature = temperature;
    result->params.soft_topk.k = k;
    if (k == 0) {
        memset(result->tensor.elements, 0, st_count_of(result) * tape->size);
        return st_finish(result);
    }
    int64_t *places = st_tape_alloc(tape, "soft_topk", x->tensor.rows * sizeof *places);
    if (places == NULL || !st_selection_run(tape, "soft_topk", &asked, x->tensor.elements, NULL, places)) {
        st_tape_free(tape, places);
        return st_abandon_result(result);
    }
    soft s = {.value = result, .x = x, .places = places};
    st_tape_parallel_for(tape, x->tensor.rows, 8 * (double)x->tensor.cols, run_rows, &s);
    st_tape_free(tape, places);
    return st_finish(result);
}
