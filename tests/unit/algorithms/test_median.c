/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_median.c - the functions of median.h, against known values and the calls that they abbreviate. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "rank/element_number.h"
#include "spiraltorch/spiraltorch.h"

enum { LENGTH = 70 }; /* beyond the 64 elements of a short row */

static void test_known_medians(void **state) {
    (void)state;
    const int ints[] = {4, 1, 3, 9};
    const uint8_t bytes[] = {255, 254};
    const float floats[] = {9, 1, 3, 4, 5};
    const double zeros[] = {0.0, -0.0, -1};
    assert_true(st_median(ST_DTYPE_OF(ints), ints, 4) == 3.5);
    assert_true(st_median(ST_DTYPE_OF(bytes), bytes, 2) == 254.5);
    assert_true(st_median(ST_DTYPE_OF(floats), floats, 5) == 4);
    assert_true(st_quantile_of(ST_DTYPE_OF(floats), floats, 5, 0.875) == 7);
    assert_true(st_median(ST_F16, (const uint16_t[]){0x3c00, 0x4000}, 2) == 1.5);
    assert_false(signbit(st_median(ST_F64, zeros, 3)));
    assert_true(signbit(st_quantile_of(ST_F64, zeros, 3, 1)));
}

static void test_every_dtype_and_length_equals_st_quantile(void **state) {
    (void)state;
    static const double q[] = {0, 0.3, 0.5, 1};
    uint64_t x[LENGTH], result;
    for (st_dtype dtype = ST_F32; dtype <= ST_U64; dtype++) {
        assert_int_equal(st_unit_normal(dtype, 1, LENGTH, x), ST_OK);
        for (int64_t count = 1; count <= LENGTH; count++)
            for (size_t i = 0; i < sizeof q / sizeof *q; i++) {
                assert_int_equal(st_quantile(NULL, dtype, x, 1, count, q[i], &result), ST_OK);
                assert_true(st_quantile_of(dtype, x, count, q[i]) == st_element_load(st_quantile_dtype(dtype, 0), &result));
            }
    }
}

static void assert_nan(double result, const char *words) {
    assert_true(isnan(result));
    if (strstr(st_last_message(), words) == NULL) fail_msg("\"%s\" lacks \"%s\"", st_last_message(), words);
}

static void test_a_nan_result_has_a_message(void **state) {
    (void)state;
    const float x[LENGTH] = {1, 2, NAN};
    assert_nan(st_median(ST_F32, x, 3), "x has a NaN");
    assert_nan(st_median(ST_F32, x, 0), "count is 0");
    assert_nan(st_median(ST_F32, x, LENGTH), "x has a NaN");
    assert_nan(st_median(ST_F32, NULL, 3), "x is NULL");
    assert_nan(st_median(ST_F32, (const char *)x + 1, 3), "x is not aligned");
    assert_nan(st_median(0, x, 2), "dtype is 0");
    assert_nan(st_quantile_of(ST_F32, x, 2, 50), "q is 50");
    assert_nan(st_quantile_of(ST_F32, x, 2, (double)NAN), "q is");
    assert_nan(st_median(ST_F32, x, INT64_MAX), "cols");
}

static void test_a_known_image(void **state) {
    (void)state;
    const uint8_t image[2][3] = {{1, 200, 3}, {4, 5, 6}}, expected[2][3] = {{4, 4, 5}, {4, 5, 6}};
    uint8_t values[2][3];
    assert_int_equal(st_median_filter(NULL, ST_DTYPE_OF(image), image, 2, 3, 3, values), ST_OK);
    assert_memory_equal(values, expected, sizeof values);
}

/* A single row or column has a window along one axis only. */
static void test_lines_equal_the_square_window(void **state) {
    (void)state;
    float x[LENGTH], values[LENGTH], expected[LENGTH];
    st_filter_request request;
    assert_int_equal(st_unit_normal(ST_F32, 1, LENGTH, x), ST_OK);
    for (int64_t height = 1; height <= LENGTH; height *= LENGTH)
        for (int64_t size = 1; size <= 6; size++) {
            st_filter_request_init(&request, 2, (const int64_t[]){height, LENGTH / height}, size);
            assert_int_equal(st_quantile_filter(NULL, &request, x, 0.5, expected), ST_OK);
            assert_int_equal(st_median_filter(NULL, ST_F32, x, height, LENGTH / height, size, values), ST_OK);
            assert_memory_equal(values, expected, sizeof values);
        }
    assert_int_equal(st_median_filter(NULL, ST_F32, x, 1, LENGTH, 10001, values), ST_OK); /* whose square would be too large */
}

static void test_errors_of_the_filter(void **state) {
    (void)state;
    float x[4] = {0}, values[4];
    assert_int_equal(st_median_filter(NULL, ST_F32, x, 1, 1, 0, values), ST_E_ARGUMENT);
    assert_string_equal(st_last_message(), "size is 0; it must be at least 1");
    assert_int_equal(st_median_filter(NULL, ST_F32, x, 2, -2, 3, values), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "width -2"));
    assert_int_equal(st_median_filter(NULL, ST_F32, x, 2, 2, 3, x), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "values overlaps"));
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_known_medians),
                                       cmocka_unit_test(test_every_dtype_and_length_equals_st_quantile),
                                       cmocka_unit_test(test_a_nan_result_has_a_message),
                                       cmocka_unit_test(test_a_known_image),
                                       cmocka_unit_test(test_lines_equal_the_square_window),
                                       cmocka_unit_test(test_errors_of_the_filter)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
