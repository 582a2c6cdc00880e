/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* check_weighted.c - weighted quantiles of rows, and of the same rows as groups. The oracle adds the weights in the order of a stable sort.
 */
#include <stdlib.h>

#include "checks.h"
#include "oracle.h"
#include "spiraltorch/trace.h"

enum { MAX_COUNT = 7 };

typedef struct weighted_call {
    matrix input;
    st_quantile_request request;
    double q[MAX_COUNT];
    double *weights; /* of element (0, 0) */
    int64_t weight_row_stride, weight_col_stride;
} weighted_call;

/* ---- Weights ---- */

typedef enum weight_kind { UNIFORM, EQUAL, COUNTS, HEAVY_TAILS, SPARSE, STEP } weight_kind;

static double draw_weight(fuzz_case *test, weight_kind kind, int is_after_step) {
    const double uniform = (double)draw(test, 1, 1 << 30) / ((1 << 30) + 1);
    switch (kind) {
        case EQUAL: return 1;
        case COUNTS: return (double)draw(test, 0, 2);
        case HEAVY_TAILS: return 1 / (uniform * uniform);
        case SPARSE: return uniform < 0.002;
        case STEP: return is_after_step ? 3 : 1;
        default: return uniform;
    }
}

static double *weight_at(const weighted_call *call, int64_t row, int64_t col) {
    return call->weights + row * call->weight_row_stride + col * call->weight_col_stride;
}

/* Multiples of 0.1 put cumulative weights within rounding error of a quantile. The other units make sums underflow or overflow. */
static void choose_weights(fuzz_case *test, weighted_call *call) {
    static const double units[] = {1, 1, 1, 0.1, 0.1, 0.1, 0.1, 0x1p-1074, 1e-310, 1e304};
    static const double odd_weights[] = {0, 0, 0.5, 1000, -1e-9, INFINITY, NAN};
    const int64_t cols = call->input.cols, rows = choose_one_in(test, 4) ? 1 : call->input.rows, step = choose_one_in(test, 4) ? -2 : 1;
    const weight_kind kind = (weight_kind)choose(test, UNIFORM, STEP);
    const double unit = units[choose(test, 0, COUNT_OF(units) - 1)];
    const int64_t step_col = cols >> 10 << (choose_one_in(test, 2) ? 9 : 10);
    describe("; weights of kind %d in units of %g, with stride %ld", kind, unit, step);
    call->weight_row_stride = rows == 1 ? 0 : 2 * cols;
    call->weight_col_stride = step;
    call->weights = (double *)case_allocate(test, rows * 2 * cols, sizeof(double)) + (step < 0 ? 2 * cols - 1 : cols);
    for (int64_t row = 0; row < rows; row++)
        for (int64_t col = 0; col < cols; col++) *weight_at(call, row, col) = unit * draw_weight(test, kind, col >= step_col);
    if (choose_one_in(test, 3))
        *weight_at(call, rows - 1, cols - choose_size(test, cols)) = odd_weights[choose(test, 0, COUNT_OF(odd_weights) - 1)];
}

/* ---- The oracle ---- */

static int gives_nan(const weighted_call *call, const series *values) {
    return values->number_count == 0 || (values->missing_count > 0 && call->request.nan != ST_QUANTILE_NAN_OMITTED);
}

/* Writes the element of each quantile of a row, and the first column that equals it. Returns 0 if the row's weights are invalid. */
static int find_row(const weighted_call *call, int64_t row, series *values, item *found, int64_t *first_equal) {
    for (int64_t col = 0; col < call->input.cols; col++)
        if (*weight_at(call, row, col) < 0 || !isfinite(*weight_at(call, row, col))) return 0;
    series_load_row(values, &call->input, row, call->input.cols);
    if (gives_nan(call, values)) {
        for (int64_t i = 0; i < call->request.count; i++) found[i] = values->missing[values->missing_count - 1], first_equal[i] = -1;
        return 1;
    }
    series_sort(values, 0);
    double total = 0;
    for (int64_t i = 0; i < values->number_count; i++) total += *weight_at(call, row, values->numbers[i].index);
    if (total == 0 || isinf(total)) return 0;
    for (int64_t i = 0; i < call->request.count; i++) {
        const item *at = values->numbers;
        double sum = *weight_at(call, row, at->index);
        while (sum == 0 || sum / total < call->q[i]) sum += *weight_at(call, row, (++at)->index);
        found[i] = *at;
        while (at > values->numbers && at[-1].key == at->key) at--;
        first_equal[i] = at->index;
    }
    return 1;
}

/* ---- The calls ---- */

static weighted_call choose_weighted_call(fuzz_case *test) {
    enum { MIN_SEARCHED = 2048 };
    const int64_t elements = choose_elements(test), long_cols = MIN_SEARCHED - 2 + choose_size(test, elements);
    weighted_call call = {.input = choose_one_in(test, 4) ? choose_matrix(test, elements)
                                                          : choose_layout(test, 1 + choose_one_in(test, 4), long_cols)};
    st_quantile_request *request = &call.request;
    st_quantile_request_init(request, call.input.rows, call.input.cols, choose_quantiles(test, MAX_COUNT, call.q));
    request->dtype = test->dtype;
    request->threads = test->threads;
    request->device = "cpu";
    request->row_stride = call.input.row_stride;
    request->col_stride = call.input.col_stride;
    request->method = ST_QUANTILE_INVERTED_CDF;
    request->nan = choose_one_in(test, 3) ? ST_QUANTILE_NAN_PROPAGATES : ST_QUANTILE_NAN_OMITTED;
    describe("; NaN policy %d", request->nan);
    choose_weights(test, &call);
    return call;
}

static st_status run_as_groups(fuzz_case *test, const weighted_call *call, void *values, int64_t *indices) {
    const st_chunk chunk = interleave_rows(test, &call->input);
    const int64_t rows = call->input.rows;
    double *weights = case_allocate(test, chunk.length, sizeof *weights);
    for (int64_t i = 0; i < chunk.length; i++) weights[i] = *weight_at(call, i % rows, i / rows);
    return st_keyed_weighted_quantiles(test->context, &call->request, &chunk, 1, interleaved_codes(test, &call->input), weights, call->q,
                                       values, indices);
}

/* Rows of this size are mostly sorted by default. The switch, which needs a trace, has them searched wherever that is valid. */
static void force_search(void) {
    static st_trace trace;
    trace = (st_trace){.struct_size = sizeof trace};
    setenv("ST_METHODS", "+robust/weighted_search", 1);
    expect_status(st_trace_begin(&trace), ST_OK);
}

void check_weighted(fuzz_case *test) {
    weighted_call call = choose_weighted_call(test);
    const int64_t rows = call.input.rows, count = call.request.count;
    const int has_groups = choose_one_in(test, 3), has_indices = choose_one_in(test, has_groups ? 2 : 6);
    describe("; groups %d, indices %d", has_groups, has_indices);
    const output values = choose_output(test, "values", test->dtype, rows, count, ANY_STRIDES);
    int64_t *indices = has_indices ? case_allocate(test, values.size, sizeof *indices) : NULL;
    call.request.value_row_stride = values.row_stride;
    call.request.value_stride = values.col_stride;
    force_search();
    const st_status status = has_groups
                                 ? run_as_groups(test, &call, values.data, indices)
                                 : st_weighted_quantiles(test->context, &call.request, call.input.origin, call.weights,
                                                         call.weight_row_stride, call.weight_col_stride, call.q, values.data, indices);
    st_trace_end();
    series sorted = series_open(test, test->dtype, call.input.cols);
    for (int64_t row = 0; row < rows; row++) {
        item found[MAX_COUNT] = {{0}};
        int64_t first_equal[MAX_COUNT] = {0};
        if (!find_row(&call, row, &sorted, found, first_equal)) {
            expect_status(status, ST_E_ARGUMENT);
            return;
        }
        for (int64_t i = 0; i < count && status == ST_OK; i++) {
            expect_bits(&values, row, i, found[i].bits);
            if (!has_indices) continue;
            const int64_t position = first_equal[i] < 0 ? -1 : first_equal[i] * rows + row;
            const int64_t index = indices[row * values.row_stride + i * values.col_stride],
                          expected = has_groups ? position : found[i].index;
            if (index != expected) mismatch("indices[%ld][%ld] is %ld instead of %ld", row, i, index, expected);
        }
    }
    expect_status(status, ST_OK);
    expect_no_other_writes(&values);
}
