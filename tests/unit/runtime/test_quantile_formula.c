/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_quantile_formula.c - every method of the engine hands a formula the count, both neighbors and the weight of each quantile. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "rank/element_number.h"
#include "spiraltorch/quantile_formula.h"

enum { MAX_ROWS = 300, MAX_COUNT = 30 };

static uint64_t next_random(uint64_t *seed) {
    *seed = *seed * 6364136223846793005U + 1442695040888963407U;
    return *seed >> 33;
}

/* The ranks leave the row at both ends and do not ascend with q. The weight is 0 or not, whether or not the neighbors differ. */
static void place(void *user, double q, int64_t n, int64_t *below, int64_t *above, double *weight) {
    (void)user;
    *below = (int64_t)(q * (double)n) - 2 * ((int64_t)(q * 0x1p30) % 4);
    *above = *below + n % 3;
    *weight = (double)(n % 4) / 4;
}

static double result_of(double below, double above, double weight) { return below + 1024 * above + weight; }

static void combine(void *user, const void *below, const void *above, const double *weights, size_t weight_stride, size_t count,
                    void *results) {
    const st_dtype dtype = *(const st_dtype *)user;
    const size_t size = (size_t)st_dtype_size(dtype);
    for (size_t i = 0; i < count; i++)
        ((double *)results)[i] = result_of(st_element_load(dtype, (const char *)below + i * size),
                                           st_element_load(dtype, (const char *)above + i * size), weights[i * weight_stride]);
}

/* The elements are integers below 256, so their counts stand for the sorted row. */
static double at_rank(const int64_t *counts, int64_t rank) {
    int value = 0;
    while ((rank -= counts[value]) >= 0) value++;
    return value;
}

static double expected_of(const st_quantile_formula *formula, const int64_t *counts, int64_t n, double q) {
    int64_t below, above;
    double weight;
    if (formula->place == NULL)
        assert_int_equal(st_quantile_place(ST_QUANTILE_HAZEN, q, n, &below, &above, &weight), ST_OK);
    else
        place(NULL, q, n, &below, &above, &weight);
    const int64_t first = below < 0 ? 0 : below < n ? below : n - 1, second = first + (above > first && first + 1 < n);
    return result_of(at_rank(counts, first), at_rank(counts, second), weight);
}

static void check_row(const st_quantile_request *request, const st_quantile_formula *formula, const char *row, const double *q,
                      const double *found) {
    int64_t counts[256] = {0}, n = 0;
    for (int64_t col = 0; col < request->cols; col++) {
        const double value = st_element_load(request->dtype, row + col * request->col_stride * st_dtype_size(request->dtype));
        if (isnan(value)) continue;
        counts[(int)value]++;
        n++;
    }
    const int has_result = request->nan == ST_QUANTILE_NAN_OMITTED ? n > 0 : n == request->cols;
    for (int64_t i = 0; i < request->count; i++)
        assert_true(has_result ? found[i] == expected_of(formula, counts, n, q[i]) : isnan(found[i]));
}

static void check_matrix(st_context *context, st_dtype dtype, int64_t rows, int64_t cols, int64_t count, uint64_t *seed) {
    const int64_t size = st_dtype_size(dtype);
    char *input = malloc((size_t)(rows * cols * size));
    double q[MAX_COUNT], values[MAX_ROWS * MAX_COUNT];
    assert_non_null(input);
    st_quantile_request request;
    st_quantile_request_init(&request, rows, cols, count);
    request.dtype = dtype;
    request.method = ST_QUANTILE_HAZEN;
    request.threads = dtype == ST_F64 ? INT32_MAX : 0; /* both mean as many as the context has */
    request.nan = next_random(seed) % 3 == 0 ? ST_QUANTILE_NAN_PROPAGATES : ST_QUANTILE_NAN_OMITTED;
    if (next_random(seed) % 2 == 0) {
        request.row_stride = 1;
        request.col_stride = rows;
    }
    const uint64_t nan_eighths = next_random(seed) % 3 * 3;
    for (int64_t i = 0; i < rows * cols; i++) {
        const uint64_t value = next_random(seed) % 256;
        if (dtype == ST_U8)
            input[i] = (char)value;
        else
            st_element_store(dtype, input + i * size, next_random(seed) % 8 < nan_eighths ? (double)NAN : (double)value);
    }
    const int is_minimum = next_random(seed) % 4 == 0;
    for (int64_t i = 0; i < count; i++)
        q[i] = is_minimum ? 0 : fmin(1, (double)(next_random(seed) % 9) / 8 + (double)(next_random(seed) % 3) * 0x1p-30);
    const st_quantile_formula formula = {sizeof formula, ST_F64, next_random(seed) % 4 == 0 ? NULL : place, combine, &dtype};
    assert_int_equal(st_quantiles_by_formula(context, &request, &formula, input, q, values), ST_OK);
    for (int64_t row = 0; row < rows; row++)
        check_row(&request, &formula, input + row * request.row_stride * size, q, values + row * count);
    free(input);
}

static void test_every_method(void **state) {
    static const int64_t shapes[][2] = {{1, 1}, {1, 41}, {MAX_ROWS, 2}, {MAX_ROWS, 13}, {40, 150}, {3, 100}, {5, 4098}, {2, 140000}};
    static const st_dtype dtypes[] = {ST_F32, ST_F64, ST_F16, ST_U8};
    static const int64_t counts[] = {1, 2, 5, MAX_COUNT};
    (void)state;
    uint64_t seed = 1;
    for (int32_t threads = 1; threads <= 2; threads++) {
        const st_context_options options = {.struct_size = sizeof options, .threads = threads};
        st_context *context;
        assert_int_equal(st_context_create(&options, &context), ST_OK);
        for (int i = 0; i < 8 * 4 * 4; i++)
            for (int round = 0; round < (i % 8 == 7 ? 1 : 4); round++)
                check_matrix(context, dtypes[i / 8 % 4], shapes[i % 8][0], shapes[i % 8][1], counts[i / 32], &seed);
        st_context_destroy(context);
    }
}

/* The ranks of 0 and 1 lie one step inside the row. With an odd count, 0 lies between the first two. */
static void place_inside(void *user, double q, int64_t n, int64_t *below, int64_t *above, double *weight) {
    (void)user;
    *below = *above = q == 0 ? 1 : n - 2;
    *below -= n % 2;
    *weight = 0;
}

static void test_0_and_1_need_not_be_the_extremes(void **state) {
    (void)state;
    enum { COLS = 4100 };
    static float input[COLS];
    st_dtype dtype = ST_F32;
    const st_quantile_formula formula = {sizeof formula, ST_F64, place_inside, combine, &dtype};
    const double q[] = {0, 1};
    double values[2];
    st_quantile_request request;
    st_quantile_request_init(&request, 1, COLS, 2);
    for (int i = 0; i < COLS; i++) input[i] = (float)(i * 7 % COLS);
    assert_int_equal(st_quantiles_by_formula(NULL, &request, &formula, input, q, values), ST_OK);
    assert_true(values[0] == result_of(1, 1, 0) && values[1] == result_of(COLS - 2, COLS - 2, 0));
    request.cols = COLS - 1;
    request.count = 1;
    assert_int_equal(st_quantiles_by_formula(NULL, &request, &formula, input, q, values), ST_OK);
    assert_true(values[0] == result_of(0, 1, 0));
    input[7] = NAN;
    assert_int_equal(st_quantiles_by_formula(NULL, &request, &formula, input, q, values), ST_OK);
    assert_true(isnan(values[0]));
    request.nan = ST_QUANTILE_NAN_REFUSED;
    assert_int_equal(st_quantiles(NULL, &request, input, q, values), ST_E_NAN);
}

static void test_invalid_formulas(void **state) {
    (void)state;
    st_dtype dtype = ST_F32;
    const float input = 1;
    const double q = 0.5;
    double value;
    st_quantile_request request;
    st_quantile_request_init(&request, 1, 1, 1);
    const st_quantile_formula valid = {sizeof valid, ST_F64, NULL, combine, &dtype};
    const st_quantile_formula invalid[] = {
        {0, ST_F64, NULL, combine, &dtype}, {sizeof valid, ST_I64, NULL, combine, &dtype}, {sizeof valid, ST_F64, NULL, NULL, &dtype}};
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(st_quantiles_by_formula(NULL, &request, &invalid[i], &input, &q, &value), ST_E_ARGUMENT);
    assert_int_equal(st_quantiles_by_formula(NULL, &request, NULL, &input, &q, &value), ST_E_ARGUMENT);
    assert_int_equal(st_quantiles_by_formula(NULL, &request, &valid, &input, &q, &value), ST_OK);
    request.device = "wgpu:0";
    assert_int_equal(st_quantiles_by_formula(NULL, &request, &valid, &input, &q, &value), ST_E_ARGUMENT);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_method), cmocka_unit_test(test_0_and_1_need_not_be_the_extremes),
                                       cmocka_unit_test(test_invalid_formulas)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
