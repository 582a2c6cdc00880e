/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_sigma_clip.c - st_sigma_clip against a scalar reference, with the same bits on every instruction set, and its errors. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "random_elements.h"
#include "rank/element_number.h"
#include "spiraltorch/spiraltorch.h"

enum { CONTEXTS = 4, MAX_ELEMENTS = 140000, MAX_ROWS = 2100 };

static st_context *contexts[CONTEXTS];

static int open_contexts(void **state) {
    static const char *const disabled[CONTEXTS] = {NULL, "avx512", "avx512,avx2", "avx512,avx2,neon"};
    (void)state;
    for (int i = 0; i < CONTEXTS; i++) {
        const st_context_options options = {
            .struct_size = sizeof options, .threads = i % 2 == 0 ? 3 : 1, .cpu_disable = disabled[i], .wgpu_library = "none"};
        if (st_context_create(&options, &contexts[i]) != ST_OK) return -1;
    }
    return 0;
}

static int close_contexts(void **state) {
    (void)state;
    for (int i = 0; i < CONTEXTS; i++) st_context_destroy(contexts[i]);
    return 0;
}

/* ---- the reference ---- */

static double input[MAX_ELEMENTS], kept[MAX_ELEMENTS], distances[MAX_ELEMENTS];

static int compare(const void *a, const void *b) {
    return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

static double median_of_sorted(const double *x, size_t n) { return (x[(n - 1) / 2] + x[n / 2]) / 2; }

static void reference_bounds(const st_clip_request *request, const double *x, size_t n, double *lower, double *upper) {
    const double median = median_of_sorted(x, n);
    double sum = 0, squares = 0;
    for (size_t i = 0; i < n; i++) sum += x[i];
    const double mean = sum / (double)n, center = request->center == ST_CLIP_MEAN ? mean : median;
    for (size_t i = 0; i < n; i++) squares += (x[i] - mean) * (x[i] - mean);
    double spread = sqrt(squares / (double)n);
    if (request->spread == ST_CLIP_MAD_STD) {
        for (size_t i = 0; i < n; i++) distances[i] = fabs(x[i] - median);
        qsort(distances, n, sizeof *distances, compare);
        spread = median_of_sorted(distances, n) * 1.482602218505602;
    }
    *lower = center - request->sigma_lower * spread;
    *upper = center + request->sigma_upper * spread;
}

static double element(const st_clip_request *request, int64_t row, int64_t col) {
    const int64_t at = row * request->row_stride + col * request->col_stride;
    return st_element_load(request->dtype, (const char *)input + at * st_dtype_size(request->dtype));
}

typedef struct results {
    double lower[MAX_ROWS], upper[MAX_ROWS];
    uint8_t clipped[MAX_ELEMENTS];
    st_clip_summary summary;
} results;

static void assert_near(double found, double expected) { assert_true(isnan(expected) ? isnan(found) : fabs(found - expected) <= 1e-9); }

static void check_row(const st_clip_request *request, int64_t row, const results *found, st_clip_summary *summary) {
    double lower = NAN, upper = NAN;
    size_t first = 0, end = 0, before = 0;
    int64_t iterations = 0;
    for (int64_t col = 0; col < request->cols; col++)
        if (isfinite(element(request, row, col))) kept[end++] = element(request, row, col);
    summary->non_finite += request->cols - (int64_t)end;
    qsort(kept, end, sizeof *kept, compare);
    while (end > first && end - first != before && (iterations < request->max_iterations || request->max_iterations == 0)) {
        before = end - first;
        reference_bounds(request, kept + first, before, &lower, &upper);
        while (first < end && kept[first] < lower) first++;
        while (first < end && kept[end - 1] > upper) end--;
        iterations++;
    }
    if (iterations > summary->iterations) summary->iterations = iterations;
    assert_near(found->lower[row], lower);
    assert_near(found->upper[row], upper);
    for (int64_t col = 0; col < request->cols; col++) {
        const double x = element(request, row, col);
        const int remains = request->cumulative ? first < end && x >= kept[first] && x <= kept[end - 1] : x >= lower && x <= upper;
        assert_int_equal(found->clipped[row * request->clipped_row_stride + col * request->clipped_col_stride], !remains);
    }
}

/* ---- random cases ---- */

static uint64_t seed = 1;

static uint32_t draw(uint32_t count) {
    seed = seed * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)(seed >> 33) % count;
}

/* Multiples of 1/4, whose sums are exact, with a long tail. Integers are from 0 to 127. */
static void fill(st_dtype dtype, int64_t count) {
    static const uint32_t missing_percents[] = {0, 0, 5, 90};
    const uint32_t missing = missing_percents[draw(4)];
    const size_t size = (size_t)st_dtype_size(dtype);
    for (size_t i = 0; i < (size_t)count; i++) {
        const uint64_t number = draw(10) == 0 ? draw(128) : 40 + draw(12) + draw(12);
        const double odd = draw(3) == 0 ? (double)NAN : draw(2) == 0 ? (double)INFINITY : -(double)INFINITY;
        if (st_is_float(dtype))
            st_element_store(dtype, (char *)input + i * size, draw(100) < missing ? odd : (double)number / 4 - 12);
        else
            memcpy((char *)input + i * size, &number, size);
    }
}

static void check_shape(int64_t rows, int64_t cols, int variant) {
    static const st_dtype dtypes[] = {ST_F32, ST_F64, ST_F32, ST_F64, ST_F16, ST_BF16, ST_I8,
                                      ST_U8,  ST_I16, ST_U16, ST_I32, ST_U32, ST_I64,  ST_U64};
    static results found, other;
    st_clip_request request;
    st_clip_request_init(&request, rows, cols);
    request.dtype = dtypes[draw(sizeof dtypes / sizeof *dtypes)];
    request.center = variant % 2;
    request.spread = variant / 2;
    request.cumulative = (int32_t)draw(2);
    request.max_iterations = cols > 10000 ? 2 : draw(4);
    request.sigma_lower = 0.4137 + draw(3); /* no element comes within rounding of a bound */
    request.sigma_upper = 0.5731 + draw(3);
    if (draw(2) == 0) request.row_stride = 1, request.col_stride = rows;
    if (draw(2) == 0) request.clipped_row_stride = 1, request.clipped_col_stride = rows;
    fill(request.dtype, rows * cols);
    memset(found.clipped, 7, (size_t)(rows * cols));
    assert_int_equal(st_sigma_clip(contexts[0], &request, input, found.lower, found.upper, found.clipped, &found.summary), ST_OK);
    st_clip_summary summary = {0, 0};
    for (int64_t row = 0; row < rows; row++) check_row(&request, row, &found, &summary);
    assert_memory_equal(&found.summary, &summary, sizeof summary);
    for (int i = 1; i < CONTEXTS; i++) {
        memset(other.clipped, 7, (size_t)(rows * cols));
        assert_int_equal(st_sigma_clip(contexts[i], &request, input, other.lower, other.upper, other.clipped, NULL), ST_OK);
        assert_memory_equal(other.lower, found.lower, (size_t)rows * sizeof(double));
        assert_memory_equal(other.upper, found.upper, (size_t)rows * sizeof(double));
        assert_memory_equal(other.clipped, found.clipped, (size_t)(rows * cols));
    }
}

static void test_short_rows(void **state) {
    (void)state;
    for (int variant = 0; variant < 4; variant++) {
        for (int64_t cols = 1; cols <= 70; cols++) check_shape(1 + draw(70), cols, variant);
        check_shape(MAX_ROWS, 25, variant);
        check_shape(9, 1024, variant);
        for (int64_t rows = 1; rows <= 3; rows++) { /* one or two are sorted without a network */
            check_shape(rows, 63, variant);
            check_shape(rows, 64, variant);
            check_shape(rows, 1023 + rows % 2, variant);
        }
    }
}

static void test_long_rows(void **state) {
    (void)state;
    for (int variant = 0; variant < 4; variant++) {
        check_shape(40, 1025, variant);
        check_shape(2, 8192 + 17, variant);
        check_shape(1, MAX_ELEMENTS - variant, variant);
        check_shape(0, MAX_ELEMENTS, variant);
    }
}

/* The first bounds reject the 5, and the second ones include it. */
static void test_bounds_that_widen(void **state) {
    static const double period[] = {5, 8, 8, 14, 19, 24, 26};
    static results found;
    (void)state;
    for (int i = 0; i < 4 * CONTEXTS; i++) {
        st_clip_request request;
        st_clip_request_init(&request, 1, i % 2 == 0 ? 7 : 7 * 150);
        request.dtype = ST_F64;
        request.spread = ST_CLIP_MAD_STD;
        request.cumulative = i / 2 % 2;
        request.sigma_lower = 1;
        request.sigma_upper = 2;
        for (int64_t col = 0; col < request.cols; col++) input[col] = period[col % 7];
        assert_int_equal(st_sigma_clip(contexts[i / 4], &request, input, found.lower, found.upper, found.clipped, NULL), ST_OK);
        assert_int_equal(found.clipped[0], request.cumulative);
        check_row(&request, 0, &found, &(st_clip_summary){0, 0});
    }
}

/* The longest rows of 8- and 16-bit integers are counted. As doubles, they take the path that makes a copy. */
static void test_counted_rows_have_the_bits_of_copied_ones(void **state) {
    enum { MIN_COUNTED = 1 << 17 };
    static const st_dtype dtypes[] = {ST_I8, ST_U8, ST_I16, ST_U16};
    static const st_data shapes[] = {ST_DATA_BITS, ST_DATA_TWO, ST_DATA_ZEROS, ST_DATA_INFINITIES, ST_DATA_ASCENDING};
    static results counted, copied;
    st_random random;
    st_random_seed(&random, 1);
    (void)state;
    for (int i = 0; i < 20; i++) {
        st_clip_request request;
        st_clip_request_init(&request, 1, MIN_COUNTED + draw(3));
        request.dtype = dtypes[i % 4];
        request.center = (int32_t)draw(2);
        request.spread = (int32_t)draw(2);
        request.cumulative = (int32_t)draw(2);
        request.max_iterations = 3;
        request.sigma_lower = draw(4) * 0.5;
        request.sigma_upper = draw(4) * 0.5;
        st_random_fill(&random, request.dtype, shapes[i % 5], input, (size_t)request.cols);
        st_context *context = contexts[draw(CONTEXTS)];
        assert_int_equal(st_sigma_clip(context, &request, input, counted.lower, counted.upper, counted.clipped, &counted.summary), ST_OK);
        for (int64_t col = 0; col < request.cols; col++) kept[col] = element(&request, 0, col);
        request.dtype = ST_F64;
        assert_int_equal(st_sigma_clip(context, &request, kept, copied.lower, copied.upper, copied.clipped, &copied.summary), ST_OK);
        assert_memory_equal(&counted, &copied, sizeof counted);
    }
}

static void test_known_bounds(void **state) {
    const double x[] = {1000, 2, 4, 4, NAN, 4, 5, 5, 7, 9}; /* without the outlier, the mean is 5 and the deviation 2 */
    double lower[2], upper[2];
    st_clip_request request;
    (void)state;
    st_clip_request_init(&request, 1, 10);
    request.dtype = ST_F64;
    request.center = ST_CLIP_MEAN;
    request.sigma_upper = 2;
    request.col_stride = -1;
    assert_int_equal(st_sigma_clip(contexts[0], &request, x + 9, lower, upper, NULL, NULL), ST_OK);
    assert_true(lower[0] == -1 && upper[0] == 9);
    st_clip_request_init(&request, 2, 0);
    assert_int_equal(st_sigma_clip(contexts[0], &request, NULL, lower, upper, NULL, NULL), ST_OK);
    assert_true(isnan(lower[1]) && isnan(upper[0]));
}

/* The rows that pad a vector must not count. */
static void test_rows_without_numbers_take_no_iteration(void **state) {
    enum { ROWS = 9, COLS = 2 };
    (void)state;
    for (int i = 0; i < ROWS * COLS; i++) input[i] = i % 3 == 0 ? INFINITY : NAN;
    for (int i = 0; i < CONTEXTS * ROWS; i++) {
        st_clip_request request;
        st_clip_summary summary;
        st_clip_request_init(&request, i / CONTEXTS + 1, COLS);
        request.dtype = ST_F64;
        assert_int_equal(st_sigma_clip(contexts[i % CONTEXTS], &request, input, kept, distances, NULL, &summary), ST_OK);
        assert_int_equal(summary.iterations, 0);
        assert_int_equal(summary.non_finite, request.rows * COLS);
    }
}

/* ---- errors ---- */

static void assert_rejected(st_clip_request request, const void *x, double *upper, uint8_t *clipped, const char *word) {
    assert_int_equal(st_sigma_clip(contexts[0], &request, x, kept, upper, clipped, NULL), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), word));
}

#define ASSERT_REJECTS(field, value)                                                                                                       \
    do {                                                                                                                                   \
        st_clip_request changed = request;                                                                                                 \
        changed.field = (value);                                                                                                           \
        assert_rejected(changed, input, distances, NULL, #field);                                                                          \
    } while (0)

static void test_invalid_arguments(void **state) {
    st_clip_request request;
    (void)state;
    st_clip_request_init(&request, 3, 5);
    ASSERT_REJECTS(struct_size, 4);
    ASSERT_REJECTS(dtype, (st_dtype)0);
    ASSERT_REJECTS(rows, -1);
    ASSERT_REJECTS(center, 2);
    ASSERT_REJECTS(spread, -1);
    ASSERT_REJECTS(cumulative, 2);
    ASSERT_REJECTS(max_iterations, -1);
    ASSERT_REJECTS(sigma_lower, NAN);
    ASSERT_REJECTS(sigma_upper, -1);
    ASSERT_REJECTS(clipped_col_stride, -1);
    assert_rejected(request, NULL, distances, NULL, "input is NULL");
    assert_rejected(request, (char *)input + 1, distances, NULL, "input is not aligned");
    assert_rejected(request, input, NULL, NULL, "upper is NULL");
    assert_rejected(request, input, kept + 2, NULL, "lower overlaps upper");
    assert_rejected(request, input, distances, (uint8_t *)input + 59, "clipped overlaps input");
    request.clipped_row_stride = INT64_MAX;
    assert_rejected(request, input, distances, (uint8_t *)(distances + 8), "clipped: the strides");
}

static int32_t always_stop(void *user) { return user == NULL; }

static void test_cancellation(void **state) {
    st_context *context;
    const st_context_options options = {.struct_size = sizeof options, .threads = 1, .wgpu_library = "none", .stops = always_stop};
    st_clip_request request;
    (void)state;
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    fill(ST_F32, MAX_ELEMENTS);
    st_clip_request_init(&request, MAX_ELEMENTS, MAX_ELEMENTS); /* minutes of work on the same row */
    request.row_stride = 0;
    assert_int_equal(st_sigma_clip(context, &request, input, kept, distances, NULL, NULL), ST_E_STATE);
    st_context_destroy(context);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_short_rows),        cmocka_unit_test(test_long_rows),
        cmocka_unit_test(test_bounds_that_widen), cmocka_unit_test(test_counted_rows_have_the_bits_of_copied_ones),
        cmocka_unit_test(test_known_bounds),      cmocka_unit_test(test_rows_without_numbers_take_no_iteration),
        cmocka_unit_test(test_invalid_arguments), cmocka_unit_test(test_cancellation)};
    return cmocka_run_group_tests(tests, open_contexts, close_contexts);
}
