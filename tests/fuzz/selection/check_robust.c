/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * check_robust.c - MADs, interquartile ranges and trimmed means. The oracle computes them from a sorted row in long double, and allows a
 * few rounding errors, except in the MAD of floats. The same rows are also passed as groups, which take other kernels and must give the
 * same bits.
 */
#include <float.h>

#include "checks.h"
#include "oracle.h"

typedef struct estimate {
    long double value;
    long double magnitude;       /* of the intermediate results that the library rounds to the result's type */
    long double summation_error; /* of the oracle */
    int is_exact;
} estimate;

/* ---- The oracle ---- */

/* Exact, even for 64-bit integers. */
static long double number_at(const series *values, int64_t rank) {
    const uint64_t bits = values->numbers[rank].bits;
    if (values->type.dtype == ST_U64) return (long double)bits;
    if (values->type.dtype == ST_I64) return (long double)(int64_t)bits;
    return (long double)value_of(&values->type, bits);
}

static estimate trimmed_mean_of(const series *values, double proportion) {
    const int64_t cut = (int64_t)(proportion * (double)values->number_count), end = values->number_count - cut;
    long double sum = 0, magnitudes = 0;
    for (int64_t i = cut; i < end; i++) {
        sum += number_at(values, i);
        magnitudes += fabsl(number_at(values, i));
    }
    return (estimate){.value = sum / (long double)(end - cut), .summation_error = magnitudes * LDBL_EPSILON};
}

static double rounded_to(st_dtype dtype, double value) {
    const element_type type = type_of(dtype);
    return value_of(&type, bits_of(&type, value));
}

static double rounded_median_of(const series *values, st_dtype precision) {
    const double lower = rounded_to(precision, (double)number_at(values, (values->number_count - 1) / 2));
    const double upper = rounded_to(precision, (double)number_at(values, values->number_count / 2));
    double mean = (lower + upper) / 2;
    if (isinf(mean)) expect_status(st_quantile_between(ST_F64, &lower, &upper, 0.5, ST_F64, &mean), ST_OK);
    return rounded_to(precision, mean);
}

/* Each step is rounded to the elements' type, as in SciPy. That of bfloat16 is float32, which also holds the distances of float16. */
static estimate float_mad_of(const series *values, series *distances) {
    const st_dtype dtype = values->type.dtype, precision = dtype == ST_BF16 ? ST_F32 : dtype;
    const double median = rounded_median_of(values, precision);
    if (!isfinite(median)) return (estimate){.value = (long double)NAN};
    series_clear(distances);
    for (int64_t i = 0; i < values->number_count; i++) {
        const double distance = fabs((double)number_at(values, i) - median);
        series_add(distances, bits_of(&distances->type, rounded_to(dtype == ST_F64 ? ST_F64 : ST_F32, distance)), i);
    }
    series_sort(distances, 0);
    return (estimate){.value = (long double)rounded_median_of(distances, precision), .is_exact = 1};
}

static estimate integer_mad_of(const series *values, series *distances) {
    const int64_t lower = (values->number_count - 1) / 2, upper = values->number_count / 2;
    const long double origin = number_at(values, lower), half_gap = (number_at(values, upper) - origin) / 2;
    series_clear(distances);
    for (int64_t i = 0; i < values->number_count; i++)
        series_add(distances, bits_of(&distances->type, (double)fabsl(number_at(values, i) - origin - half_gap)), i);
    series_sort(distances, 0);
    return (estimate){.value = (number_at(distances, lower) + number_at(distances, upper)) / 2, .magnitude = number_at(distances, upper)};
}

/* The library measures 64-bit integers from an origin, which is the lower quantile rounded to a double. */
static estimate wide_iqr_of(const series *values, const st_robust_request *request) {
    enum { MAX_ORIGIN_ERROR = 2048 };
    int64_t below[2], above[2];
    long double rise[2];
    for (int i = 0; i < 2; i++) {
        const double q = i == 0 ? request->q_lower : request->q_upper;
        double weight;
        expect_status(st_quantile_place(request->method, q, values->number_count, &below[i], &above[i], &weight), ST_OK);
        rise[i] = (number_at(values, above[i]) - number_at(values, below[i])) * weight;
    }
    return (estimate){.value = number_at(values, below[1]) - number_at(values, below[0]) + rise[1] - rise[0],
                      .magnitude = number_at(values, above[1]) - number_at(values, below[0]) + MAX_ORIGIN_ERROR};
}

static estimate iqr_of(const series *values, const st_robust_request *request) {
    if (!values->type.is_float && values->type.size == 8) return wide_iqr_of(values, request);
    const element_type type = type_of(st_quantile_dtype(request->dtype, request->method));
    const long double lower = (long double)value_of(&type, quantile_of(values, request->method, request->q_lower, &type));
    const long double upper = (long double)value_of(&type, quantile_of(values, request->method, request->q_upper, &type));
    return (estimate){.value = upper - lower};
}

static estimate statistic_of(series *values, const st_robust_request *request, series *distances) {
    const int is_defined = values->number_count > 0 && (values->missing_count == 0 || request->nan == ST_QUANTILE_NAN_OMITTED);
    if (!is_defined) return (estimate){.value = (long double)NAN};
    series_sort(values, 0);
    if (request->statistic == ST_ROBUST_MAD)
        return values->type.is_float ? float_mad_of(values, distances) : integer_mad_of(values, distances);
    return request->statistic == ST_ROBUST_IQR ? iqr_of(values, request) : trimmed_mean_of(values, request->proportion);
}

static int is_close(const element_type *type, uint64_t bits, estimate expected) {
    enum { MAX_ROUNDINGS = 4 };
    const long double found = (long double)value_of(type, bits);
    const long double epsilon = (long double)value_of(type, bits_of(type, 1) + 1) - 1, smallest = (long double)value_of(type, 1);
    if (isnan(expected.value)) return isnan(found);
    if (bits == bits_of(type, (double)expected.value)) return 1;
    if (expected.is_exact) return 0;
    const long double rounding_error = epsilon * fmaxl(expected.magnitude, fabsl(expected.value)) + smallest;
    return isfinite(expected.value) && fabsl(found - expected.value) <= MAX_ROUNDINGS * rounding_error + expected.summation_error;
}

/* ---- The calls ---- */

static st_robust_request choose_robust_request(fuzz_case *test, const matrix *input) {
    st_robust_request request;
    st_robust_request_init(&request, (int32_t)choose(test, ST_ROBUST_MAD, ST_ROBUST_TRIMMED_MEAN), input->rows, input->cols);
    request.dtype = test->dtype;
    request.threads = test->threads;
    request.device = "cpu";
    request.row_stride = input->row_stride;
    request.col_stride = input->col_stride;
    request.nan = (int32_t)choose(test, ST_QUANTILE_NAN_PROPAGATES, ST_QUANTILE_NAN_REFUSED);
    request.method = (int32_t)choose(test, ST_QUANTILE_LINEAR, ST_QUANTILE_NORMAL_UNBIASED);
    request.q_lower = (double)choose(test, 0, 10) / 20;
    request.q_upper = (double)choose(test, 10, 20) / 20;
    request.proportion = (double)choose(test, 0, 49) / 100;
    describe("; robust statistic %d, NaN policy %d, method %d, q %g and %g, proportion %g", request.statistic, request.nan, request.method,
             request.q_lower, request.q_upper, request.proportion);
    return request;
}

/* Runs on one thread, with a group for each row. */
static output run_as_groups(fuzz_case *test, st_robust_request request, const matrix *input, st_dtype result) {
    const st_chunk chunk = interleave_rows(test, input);
    const output values = choose_output(test, "groups", result, input->rows, 1, PACKED);
    request.value_stride = 1;
    request.threads = 1;
    expect_status(st_keyed_robust_statistic(test->context, &request, &chunk, 1, interleaved_codes(test, input), values.data), ST_OK);
    return values;
}

void check_robust(fuzz_case *test) {
    const matrix input = choose_matrix(test, choose_elements(test));
    st_robust_request request = choose_robust_request(test, &input);
    const output of_rows = choose_output(test, "rows", input.type.is_float ? test->dtype : ST_F64, input.rows, 1, PADDED_ROWS);
    request.value_stride = of_rows.row_stride;
    const st_status status = request.nan == ST_QUANTILE_NAN_REFUSED && has_nan(&input) ? ST_E_NAN : ST_OK;
    if (!expect_status(st_robust_statistic(test->context, &request, input.origin, of_rows.data), status)) return;
    const output of_groups = run_as_groups(test, request, &input, of_rows.type.dtype);
    series values = series_open(test, test->dtype, input.cols), distances = series_open(test, ST_F64, input.cols);
    for (int64_t row = 0; row < input.rows; row++) {
        series_load_row(&values, &input, row, input.cols);
        const estimate expected = statistic_of(&values, &request, &distances);
        const uint64_t bits = take_output(&of_rows, row, 0);
        if (!is_close(&of_rows.type, bits, expected))
            mismatch("row %ld gives %.17g instead of %.20Lg", row, value_of(&of_rows.type, bits), expected.value);
        expect_value(&of_groups, row, 0, bits);
    }
    expect_no_other_writes(&of_rows);
}
