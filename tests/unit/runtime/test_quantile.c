/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_quantile.c - quantile.h as a caller sees it: places and what lies between, layouts, NaN, many rows, what is refused. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "failing_host.h"
#include "spiraltorch/spiraltorch.h"

static st_context *open_context(const st_host *host, int32_t threads) {
    st_context *context = NULL;
    const st_context_options options = {.struct_size = sizeof options, .threads = threads, .host = host};
    return st_context_create(&options, &context) == ST_OK ? context : NULL;
}

static void test_names(void **state) {
    (void)state;
    for (int32_t method = 0; method < 13; method++) assert_int_equal(st_quantile_method_from_name(st_quantile_method_name(method)), method);
    assert_string_equal(st_quantile_method_name(ST_QUANTILE_NORMAL_UNBIASED), "normal_unbiased");
    assert_null(st_quantile_method_name(13));
    assert_null(st_quantile_method_name(-1));
    assert_int_equal(st_quantile_method_from_name("median"), -1);
    assert_int_equal(st_quantile_method_from_name(NULL), -1);
}

static void test_dtypes(void **state) {
    (void)state;
    assert_int_equal(st_quantile_dtype(ST_BF16, ST_QUANTILE_LINEAR), ST_BF16);
    assert_int_equal(st_quantile_dtype(ST_I8, ST_QUANTILE_LINEAR), ST_F64);
    assert_int_equal(st_quantile_dtype(ST_I8, ST_QUANTILE_NEAREST), ST_I8);
    assert_int_equal(st_quantile_dtype(0, ST_QUANTILE_LINEAR), 0);
    assert_int_equal(st_quantile_dtype(ST_F32, 13), 0);
    assert_int_equal(st_quantile_dtype(ST_F32, -1), 0);
}

/* The 0.4 quantile of ten elements by each method, as the definitions say: 3.6 on the way from the first to the last, and so on. */
static void test_places(void **state) {
    (void)state;
    static const double wanted[] = {3.6, 3, 4, 3.5, 4, 3, 3.5, 3, 3, 3.5, 3.4, 52 / 15.0, 3.475};
    for (int32_t method = 0; method < 13; method++) {
        int64_t below, above;
        double way;
        assert_int_equal(st_quantile_place(method, 0.4, 10, &below, &above, &way), ST_OK);
        assert_true(above == below || above == below + 1);
        assert_true(fabs((double)below + way - wanted[method]) < 1e-14);
        assert_int_equal(st_quantile_place(method, 1, 10, &below, &above, &way), ST_OK);
        assert_int_equal(below, 9);
        assert_int_equal(st_quantile_place(method, 0, 10, &below, &above, &way), ST_OK);
        assert_int_equal(below, 0);
        assert_true(above == 0 && way == 0);
    }
    int64_t below, above;
    double way;
    assert_int_equal(st_quantile_place(0, 1.5, 10, &below, &above, &way), ST_E_ARGUMENT);
    assert_int_equal(st_quantile_place(0, NAN, 10, &below, &above, &way), ST_E_ARGUMENT);
    assert_int_equal(st_quantile_place(0, 0.5, 0, &below, &above, &way), ST_E_ARGUMENT);
    assert_int_equal(st_quantile_place(13, 0.5, 1, &below, &above, &way), ST_E_ARGUMENT);
    assert_int_equal(st_quantile_place(0, 0.5, 1, NULL, &above, &way), ST_E_ARGUMENT);
}

static double between(double a, double b, double way) {
    double value = -7;
    assert_int_equal(st_quantile_between(ST_F64, &a, &b, way, ST_F64, &value), ST_OK);
    return value;
}

static void test_between(void **state) {
    (void)state;
    const double most = 1.7976931348623157e308;
    assert_true(between(1, 2, 0.25) == 1.25);
    assert_true(between(-most, most, 0.5) == 0);
    assert_true(between(1, INFINITY, 0.5) == INFINITY);
    assert_true(between(-INFINITY, INFINITY, 0.25) == -INFINITY);
    assert_true(isnan(between(-INFINITY, INFINITY, 0.5)));
    const int64_t low = INT64_C(9007199254740993), high = low + 2;
    double value;
    assert_int_equal(st_quantile_between(ST_I64, &low, &high, 0.5, ST_F64, &value), ST_OK);
    assert_true(value == 9007199254740994.0);
    /* Rounded once: by way of float32 it would be 1. */
    const double a = 1, b = 1 + 0x1p-10 + 0x1p-40;
    uint16_t half = 0;
    assert_int_equal(st_quantile_between(ST_F64, &a, &b, 0.5, ST_F16, &half), ST_OK);
    assert_int_equal(half, 0x3c01);
    assert_int_equal(st_quantile_between(ST_F64, &a, &b, 0.5, ST_I32, &half), ST_E_ARGUMENT);
    assert_int_equal(st_quantile_between(0, &a, &b, 0.5, ST_F64, &half), ST_E_ARGUMENT);
    assert_int_equal(st_quantile_between(ST_F64, &a, &b, 2, ST_F64, &half), ST_E_ARGUMENT);
}

/* Columns of an array, quantiles in any order, results with strides of their own. */
static void test_rows_of_any_layout(void **state) {
    (void)state;
    const int32_t input[3][2] = {{5, -1}, {1, -3}, {3, -2}};
    const double q[] = {1, 0, 0.25};
    double values[3][2];
    st_quantile_request request;
    st_context *context = open_context(NULL, 2);
    st_quantile_request_init(&request, 2, 3, 3);
    request.dtype = ST_I32;
    request.row_stride = 1;
    request.col_stride = 2;
    request.value_row_stride = 1;
    request.value_stride = 2;
    assert_int_equal(st_quantiles(context, &request, input, q, values), ST_OK);
    assert_memory_equal(values, ((double[3][2]){{5, -1}, {1, -3}, {2, -2.5}}), sizeof values);
    request.method = ST_QUANTILE_LOWER;
    int32_t elements[3][2];
    assert_int_equal(st_quantiles(context, &request, input, q, elements), ST_OK);
    assert_memory_equal(elements, ((int32_t[3][2]){{5, -1}, {1, -3}, {1, -3}}), sizeof elements);
    st_context_destroy(context);
}

static void test_nan(void **state) {
    (void)state;
    const float input[3][4] = {{4, 1, 3, 2}, {0, 8, NAN, 6}, {NAN, NAN, NAN, NAN}};
    for (int count = 1; count <= 4; count++) {
        const double q[] = {0.5, 1, 0, 0.5};
        float values[3][4];
        st_quantile_request request;
        st_context *context = open_context(NULL, 1);
        st_quantile_request_init(&request, 3, 4, count);
        request.value_row_stride = 4;
        assert_int_equal(st_quantiles(context, &request, input, q, values), ST_OK);
        assert_true(values[0][0] == 2.5F && isnan(values[1][count - 1]) && isnan(values[2][0]));
        request.nan = ST_QUANTILE_NAN_OMITTED;
        assert_int_equal(st_quantiles(context, &request, input, q, values), ST_OK);
        assert_true(values[0][0] == 2.5F && values[1][0] == 6 && isnan(values[2][count - 1]));
        request.nan = ST_QUANTILE_NAN_REFUSED;
        assert_int_equal(st_quantiles(context, &request, input, q, values), ST_E_NAN);
        assert_non_null(strstr(st_last_message(), "row 1, column 2"));
        st_context_destroy(context);
    }
}

/* Many quantiles of long rows are computed from order statistics, which treat NaN separately. */
static void test_nan_with_many_quantiles(void **state) {
    (void)state;
    enum { COLS = 4002, COUNT = 9 };
    static float input[2][COLS];
    const double q[COUNT] = {0, 0.125, 0.25, 0.375, 0.5, 0.625, 0.75, 0.875, 0.875};
    float values[2][COUNT];
    st_quantile_request request;
    st_context *context = open_context(NULL, 1);
    for (int i = 0; i < COLS; i++) input[0][i] = input[1][i] = (float)(i * 5 % COLS);
    for (int i = 0; i < COLS; i++) input[1][i] = input[1][i] == COLS - 1 ? NAN : input[1][i];
    st_quantile_request_init(&request, 2, COLS, COUNT);
    assert_int_equal(st_quantiles(context, &request, input, q, values), ST_OK);
    for (int i = 0; i < COUNT; i++) assert_true(values[0][i] == (float)(q[i] * 4001) && isnan(values[1][i]));
    request.nan = ST_QUANTILE_NAN_OMITTED;
    assert_int_equal(st_quantiles(context, &request, input, q, values), ST_OK);
    for (int i = 0; i < COUNT; i++) assert_true(values[0][i] == (float)(q[i] * 4001) && values[1][i] == (float)(q[i] * 4000));
    st_context_destroy(context);
}

/* More rows than are ranked at once: a NaN is named by its row among all. */
static void test_many_rows(void **state) {
    (void)state;
    enum { ROWS = 300000 };
    const double q = 0.5;
    float *input = malloc(ROWS * 3 * sizeof *input), *values = malloc(ROWS * sizeof *values);
    st_context *context = open_context(NULL, 2);
    st_quantile_request request;
    assert_non_null(input);
    assert_non_null(values);
    for (int i = 0; i < ROWS * 3; i++) input[i] = (float)(i * 2 % 3 + i - i % 3);
    st_quantile_request_init(&request, ROWS, 3, 1);
    request.threads = INT32_MAX; /* as many as the context has */
    assert_int_equal(st_quantiles(context, &request, input, &q, values), ST_OK);
    for (int row = 0; row < ROWS; row++) assert_true(values[row] == (float)(row * 3 + 1));
    input[(ROWS - 2) * 3 + 1] = NAN;
    request.nan = ST_QUANTILE_NAN_REFUSED;
    assert_int_equal(st_quantiles(context, &request, input, &q, values), ST_E_NAN);
    assert_non_null(strstr(st_last_message(), "row 299998, column 1"));
    st_context_destroy(context);
    free(input);
    free(values);
}

static void test_refused(void **state) {
    (void)state;
    float input[8] = {0}, values[8] = {-7};
    double q[] = {0.5, 1};
    st_quantile_request right, request;
    st_context *context = open_context(NULL, 1);
    st_quantile_request_init(&right, 2, 4, 2);
#define REFUSED(change, word)                                                                                                              \
    do {                                                                                                                                   \
        request = right;                                                                                                                   \
        change;                                                                                                                            \
        assert_int_equal(st_quantiles(context, &request, input, q, values), ST_E_ARGUMENT);                                                \
        assert_non_null(strstr(st_last_message(), word));                                                                                  \
        assert_true(values[0] == -7);                                                                                                      \
    } while (0)
    REFUSED(request.struct_size = 1, "struct_size");
    REFUSED(request.dtype = 0, "dtype");
    REFUSED(request.method = 13, "method");
    REFUSED(request.method = -1, "method");
    REFUSED(request.nan = -1, "nan");
    REFUSED((request.dtype = ST_U8, request.row_stride = INT64_MIN), "row_stride");
    REFUSED(request.nan = 3, "nan");
    REFUSED(request.threads = -1, "threads");
    REFUSED(request.rows = -1, "rows");
    REFUSED(request.cols = 0, "cols");
    REFUSED(request.count = -1, "count");
    REFUSED(request.count = INT64_MAX, "count");
    REFUSED(request.value_stride = -1, "value_stride");
    REFUSED(request.row_stride = INT64_MAX, "row_stride");
    REFUSED(q[1] = 50, "q[1] is 50");
    q[1] = 1;
    assert_int_equal(st_quantiles(NULL, &right, input, q, values), ST_OK);
    assert_int_equal(st_quantiles(context, NULL, input, q, values), ST_E_ARGUMENT);
    assert_int_equal(st_quantiles(context, &right, NULL, q, values), ST_E_ARGUMENT);
    assert_int_equal(st_quantiles(context, &right, (const char *)input + 1, q, values), ST_E_ARGUMENT);
    assert_int_equal(st_quantiles(context, &right, input, NULL, values), ST_E_ARGUMENT);
    assert_int_equal(st_quantiles(context, &right, input, q, NULL), ST_E_ARGUMENT);
    request = right;
    request.rows = 0;
    assert_int_equal(st_quantiles(context, &request, NULL, NULL, NULL), ST_OK);
    request = right;
    request.count = 0;
    assert_int_equal(st_quantiles(context, &request, NULL, NULL, NULL), ST_OK);
    st_context_destroy(context);
}

static void test_failing_memory(void **state) {
    (void)state;
    const float input[2][4] = {{4, 1, 3, 2}, {0, 8, 1, 6}};
    const double q[] = {0.5, 0.1};
    int failures = 0;
    for (int64_t at = 1;; at++) {
        st_failing_host failing;
        st_failing_host_open(&failing, 0);
        st_context *context = open_context(&failing.host, 1);
        float values[4];
        st_quantile_request request;
        st_quantile_request_init(&request, 2, 4, 2);
        failing.fail_at = failing.events + at;
        const st_status status = st_quantiles(context, &request, input, q, values);
        const int failed = failing.failures > 0;
        if (failed) assert_int_equal(status, ST_E_MEMORY);
        if (!failed) assert_int_equal(status, ST_OK);
        failures += failed;
        st_context_destroy(context);
        assert_true(st_failing_host_close(&failing));
        if (!failed) break;
    }
    assert_true(failures >= 1);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names),
        cmocka_unit_test(test_dtypes),
        cmocka_unit_test(test_places),
        cmocka_unit_test(test_between),
        cmocka_unit_test(test_rows_of_any_layout),
        cmocka_unit_test(test_nan),
        cmocka_unit_test(test_nan_with_many_quantiles),
        cmocka_unit_test(test_many_rows),
        cmocka_unit_test(test_refused),
        cmocka_unit_test(test_failing_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
