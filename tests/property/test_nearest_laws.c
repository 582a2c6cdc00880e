/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_nearest_laws.c - nearest neighbours of random vectors are those of plain sums in double precision, with the same bits on every
 * instruction set and number of threads, in one call and in blocks.
 */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "nearest/few_rows.h"
#include "random_elements.h"
#include "rank/element_number.h"
#include "sanitized.h"
#include "spiraltorch/nearest.h"

enum { CASES = 2000 / ST_SLOWER, MOST_QUERIES = 40, MOST_ROWS = 2500, MOST_TERMS = 1000, MOST_ELEMENTS = 1 << 17 };

/* What the vectors of a case are made of. */
enum { NORMAL, OFFSET, CLUSTERS, FEW, ZEROS, TINY, HUGE_ONES, OUTLIERS, SPREAD, ANY_BITS, KINDS };

static const char *const kinds[] = {"normal",     "a far offset", "two far clusters",  "few values",         "many zero vectors",
                                    "near 1e-25", "near 1e20",    "some rows of 1e20", "from 1e-25 to 1e20", "any bits"};

typedef struct vectors {
    int64_t rows, cols, row_stride, col_stride;
    char *memory, *first;
    double *numbers; /* rows x cols */
} vectors;

static double normal(st_random *random) {
    double sum = -6;
    for (int i = 0; i < 12; i++) sum += (double)(st_random_next(random) >> 11) * 0x1p-53;
    return sum;
}

static double element_of(st_random *random, int kind, int64_t row, double row_scale) {
    switch (kind) {
        case OFFSET: return 1e6 + normal(random);
        case CLUSTERS: return (row % 2 != 0 ? 3e4 : -3e4) + normal(random);
        case FEW: return (double)st_random_below(random, 2);
        case TINY: return 1e-25 * normal(random);
        case HUGE_ONES: return 1e20 * normal(random);
        case ZEROS:
        case OUTLIERS:
        case SPREAD: return row_scale * normal(random);
        default: return normal(random);
    }
}

/* Strides of any sign, and 0 now and then, so that rows are equal. */
static vectors make(st_random *random, st_dtype dtype, int kind, int64_t rows, int64_t cols) {
    vectors v = {.rows = rows, .cols = cols, .row_stride = cols, .col_stride = 1};
    const int64_t size = st_dtype_size(dtype), elements = rows * cols;
    if (st_random_chance(random, 1, 6)) v.row_stride = 1, v.col_stride = rows;
    v.memory = malloc((size_t)(elements * size));
    assert_non_null(v.memory);
    v.first = v.memory;
    if (st_random_chance(random, 1, 8)) {
        v.first += (v.rows - 1) * v.row_stride * size;
        v.row_stride = -v.row_stride;
    }
    if (st_random_chance(random, 1, 40)) v.row_stride = 0;
    if (kind == ANY_BITS) {
        st_random_fill(random, dtype, st_random_chance(random, 1, 2) ? ST_DATA_BITS : ST_DATA_NAN, v.memory, (size_t)elements);
        return v;
    }
    for (int64_t row = 0; row < rows; row++) {
        double scale = 1;
        if (kind == ZEROS) scale = (double)st_random_below(random, 2);
        if (kind == OUTLIERS) scale = st_random_chance(random, 1, 20) ? 1e20 : 1;
        if (kind == SPREAD) scale = pow(10, (double)st_random_below(random, 46) - 25);
        for (int64_t col = 0; col < cols; col++) {
            const double element = element_of(random, kind, row, scale);
            if (size == 1)
                v.memory[row * cols + col] = (char)element;
            else
                st_element_store(dtype, v.memory + (row * cols + col) * size, element);
        }
    }
    return v;
}

static void read_numbers(vectors *v, st_dtype dtype) {
    v->numbers = malloc((size_t)(v->rows * v->cols) * sizeof *v->numbers);
    assert_non_null(v->numbers);
    for (int64_t row = 0; row < v->rows; row++)
        for (int64_t col = 0; col < v->cols; col++)
            v->numbers[row * v->cols + col] =
                st_element_load(dtype, v->first + (row * v->row_stride + col * v->col_stride) * st_dtype_size(dtype));
}

static void discard(vectors *v) {
    free(v->numbers);
    free(v->memory);
}

/* Terms go to eight sums in turn, as nearest.h says. */
static double add_up(const double *terms, int64_t count) {
    double s[8] = {0};
    for (int64_t i = 0; i < count; i++) s[i % 8] += terms[i];
    return ((s[0] + s[4]) + (s[2] + s[6])) + ((s[1] + s[5]) + (s[3] + s[7]));
}

/* For a cosine, scales each vector by a power of two, so that no square overflows or underflows. */
static void rescale(vectors *v) {
    for (double *row = v->numbers; row < v->numbers + v->rows * v->cols; row += v->cols) {
        double largest = 0;
        int exponent = 0;
        for (int64_t col = 0; col < v->cols; col++) largest = fmax(largest, fabs(row[col]));
        if (isfinite(largest)) (void)frexp(largest, &exponent);
        for (int64_t col = 0; col < v->cols && abs(exponent) > 200; col++) row[col] = ldexp(row[col], -exponent);
    }
}

static double compare(const vectors *queries, const vectors *rows, int32_t metric, int64_t query, int64_t row) {
    static double terms[3][MOST_TERMS];
    const double *q = queries->numbers + query * queries->cols, *x = rows->numbers + row * rows->cols;
    for (int64_t col = 0; col < queries->cols; col++)
        terms[0][col] = metric == ST_NEAREST_L2 ? (q[col] - x[col]) * (q[col] - x[col]) : q[col] * x[col];
    const double sum = add_up(terms[0], queries->cols);
    if (metric != ST_NEAREST_COSINE) return sum;
    for (int64_t col = 0; col < queries->cols; col++) {
        terms[1][col] = q[col] * q[col];
        terms[2][col] = x[col] * x[col];
    }
    const double square = add_up(terms[1], queries->cols), other = add_up(terms[2], queries->cols);
    return square == 0 || other == 0 ? sum : sum / sqrt(square * other);
}

typedef struct found {
    double value;
    int64_t row;
} found;

static int32_t compared_by;

static int by_rank(const void *left, const void *right) {
    const found *a = left, *b = right;
    if (a->value != b->value) return (a->value < b->value) == (compared_by == ST_NEAREST_L2) ? -1 : 1;
    return a->row < b->row ? -1 : 1;
}

static void expect(const vectors *queries, const vectors *rows, const st_nearest_request *request, const st_nearest_options *options,
                   const char *searched, int64_t *indices, double *values) {
    static found all[MOST_ROWS];
    compared_by = request->metric;
    for (int64_t query = 0; query < queries->rows; query++) {
        size_t count = 0;
        for (int64_t row = 0, at = query * rows->rows; row < rows->rows; row++, at++) {
            if (!searched[row] || (options->search_mask != NULL && !options->search_mask[at])) continue;
            if (options->leave_out_mask != NULL && options->leave_out_mask[at]) continue;
            all[count] = (found){compare(queries, rows, request->metric, query, row), row};
            if (!isnan(all[count].value)) count++;
        }
        qsort(all, count, sizeof *all, by_rank);
        for (int64_t i = 0; i < request->k; i++) {
            indices[query * request->k + i] = (size_t)i < count ? all[i].row : -1;
            values[query * request->k + i] = (size_t)i < count ? all[i].value : (double)NAN;
        }
    }
}

static st_context *contexts[6];

static int make_contexts(void **state) {
    static const char *const disabled[] = {"", "avx512", "avx512,avx2,neon"};
    (void)state;
    for (int i = 0; i < 6; i++) {
        const st_context_options options = {.struct_size = sizeof options, .threads = 1 + i / 3, .cpu_disable = disabled[i % 3]};
        if (st_context_create(&options, &contexts[i]) != ST_OK) return -1;
    }
    return 0;
}

static int free_contexts(void **state) {
    (void)state;
    for (int i = 0; i < 6; i++) st_context_destroy(contexts[i]);
    return 0;
}

/* In blocks of random length, the last ones first. */
static void search_in_blocks(st_context *context, const st_nearest_request *request, const st_nearest_options *options,
                             const vectors *queries, const vectors *rows, st_random *random, int64_t *indices, double *values) {
    st_nearest_search *search;
    assert_int_equal(st_nearest_open_with(context, request, options, queries->first, &search), ST_OK);
    for (int64_t end = rows->rows; end > 0;) {
        const int64_t count = st_random_between(random, 1, end);
        end -= count;
        assert_int_equal(st_nearest_add(search, end, count, rows->first + end * rows->row_stride * st_dtype_size(request->dtype)), ST_OK);
    }
    assert_int_equal(st_nearest_finish(search, indices, values), ST_OK);
    st_nearest_close(search);
}

static void check_same(int number, const char *data, const st_nearest_request *request, const char *way, const int64_t *expected_indices,
                       const double *expected, const int64_t *indices, const double *values) {
    for (int64_t i = 0; i < request->queries * request->k; i++) {
        const int same_value = isnan(expected[i]) ? isnan(values[i]) : values[i] == expected[i];
        if (indices[i] == expected_indices[i] && same_value) continue;
        fail_msg("case %d (%s, %s, %s, %lld queries, %lld x %lld), %s: query %lld, place %lld: row %lld (%.17g), not %lld (%.17g)", number,
                 data, st_nearest_metric_name(request->metric), st_dtype_name(request->dtype), (long long)request->queries,
                 (long long)request->rows, (long long)request->cols, way, (long long)(i / request->k), (long long)(i % request->k),
                 (long long)indices[i], values[i], (long long)expected_indices[i], expected[i]);
    }
}

/* A list of rows, unordered and with doubles; `searched` becomes 1 or 0 for them. NULL now and then: all. */
static const int64_t *choose_rows(st_random *random, int64_t rows, int64_t *list, int64_t *count, char *searched, char is_listed) {
    if (!st_random_chance(random, 1, 4)) return NULL;
    if (is_listed) memset(searched, 0, (size_t)rows);
    *count = st_random_between(random, 0, rows);
    for (int64_t i = 0; i < *count; i++) {
        list[i] = (int64_t)st_random_below(random, (uint64_t)rows);
        searched[list[i]] = is_listed;
    }
    return list;
}

/* Usually NULL. Otherwise each query has its own share of nonzero bytes, from none to all. Free it. */
static uint8_t *choose_mask(st_random *random, int64_t queries, int64_t rows) {
    static const uint64_t percents[] = {0, 1, 10, 50, 90, 99, 100};
    if (!st_random_chance(random, 1, 5)) return NULL;
    uint8_t *mask = malloc((size_t)(queries * rows));
    assert_non_null(mask);
    for (int64_t query = 0; query < queries; query++) {
        const uint64_t percent = percents[st_random_below(random, sizeof percents / sizeof *percents)];
        for (int64_t row = 0; row < rows; row++)
            mask[query * rows + row] = st_random_below(random, 100) < percent ? (uint8_t)st_random_between(random, 1, 255) : 0;
    }
    return mask;
}

/* Integers have random bits; 8-bit ones may also have few values. */
static int kind_for(st_dtype dtype, int kind) { return st_is_float(dtype) || (kind == FEW && st_dtype_size(dtype) == 1) ? kind : ANY_BITS; }

typedef struct shape {
    int64_t queries, rows, cols, k;
} shape;

static shape any_shape(st_random *random) {
    const int64_t cols = st_random_between(random, 1, st_random_chance(random, 1, 4) ? MOST_TERMS : 40);
    const int64_t queries = st_random_between(random, 1, st_random_chance(random, 1, 3) ? 4 : MOST_QUERIES);
    const int64_t most = MOST_ELEMENTS / cols / queries + 1;
    const int64_t rows = st_random_between(random, 1, most < MOST_ROWS ? most : MOST_ROWS);
    return (shape){queries, rows, cols, st_random_between(random, 1, st_random_chance(random, 1, 2) || rows < 12 ? rows : 12)};
}

static void check_case(st_random *random, int number, st_dtype query_dtype, st_dtype dtype, shape size) {
    static int64_t lists[2][MOST_ROWS];
    static char searched[MOST_ROWS];
    const int any_kind = (int)st_random_below(random, KINDS), kind = kind_for(dtype, any_kind);
    const int64_t queries = size.queries, rows = size.rows, cols = size.cols;
    vectors q = make(random, query_dtype, kind_for(query_dtype, any_kind), queries, cols), x = make(random, dtype, kind, rows, cols);
    read_numbers(&q, query_dtype);
    read_numbers(&x, dtype);
    st_nearest_request request;
    st_nearest_request_init(&request, queries, rows, cols, size.k);
    request.dtype = dtype;
    request.metric = (int32_t)st_random_below(random, 3);
    request.query_stride = q.row_stride;
    request.query_col_stride = q.col_stride;
    request.row_stride = x.row_stride;
    request.col_stride = x.col_stride;
    memset(searched, 1, (size_t)rows);
    request.search = choose_rows(random, rows, lists[0], &request.search_count, searched, 1);
    request.leave_out = choose_rows(random, rows, lists[1], &request.leave_out_count, searched, 0);

    const size_t wanted = (size_t)(queries * request.k);
    int64_t *expected_indices = malloc(2 * wanted * sizeof(int64_t)), *indices = expected_indices + wanted;
    double *expected = malloc(2 * wanted * sizeof(double)), *values = expected + wanted;
    assert_non_null(expected_indices);
    assert_non_null(expected);
    uint8_t *search_mask = choose_mask(random, queries, rows), *leave_out_mask = choose_mask(random, queries, rows);
    const st_nearest_options options = {
        .struct_size = sizeof options, .query_dtype = query_dtype, .search_mask = search_mask, .leave_out_mask = leave_out_mask};
    if (request.metric == ST_NEAREST_COSINE) {
        rescale(&q);
        rescale(&x);
    }
    expect(&q, &x, &request, &options, searched, expected_indices, expected);
    st_context *context = contexts[number % 6];
    assert_int_equal(st_nearest_with(context, &request, &options, q.first, x.first, indices, values), ST_OK);
    check_same(number, kinds[kind], &request, "in one call", expected_indices, expected, indices, values);
    if (number % 4 == 0 && !st_has_mask(&options)) {
        search_in_blocks(context, &request, &options, &q, &x, random, indices, values);
        check_same(number, kinds[kind], &request, "in blocks", expected_indices, expected, indices, values);
    }
    free(search_mask);
    free(leave_out_mask);
    free(expected_indices);
    free(expected);
    discard(&q);
    discard(&x);
}

static void test_neighbours_are_those_of_plain_sums(void **state) {
    static const st_dtype dtypes[] = {ST_F32, ST_F32, ST_F32, ST_F16, ST_F16, ST_BF16, ST_I8, ST_U8};
    (void)state;
    st_random random;
    st_random_seed(&random, 26);
    for (int number = 0; number < CASES; number++) {
        const st_dtype dtype = dtypes[st_random_below(&random, 8)];
        check_case(&random, number, dtype, dtype, any_shape(&random));
    }
}

/* Every pair of supported dtypes, on every context (with a sanitizer, on fewer). */
static void test_queries_and_rows_of_any_dtypes(void **state) {
    static const st_dtype dtypes[] = {ST_F64, ST_F32, ST_F16, ST_BF16, ST_I8, ST_U8, ST_I16, ST_U16, ST_I32, ST_U32};
    enum { DTYPES = sizeof dtypes / sizeof dtypes[0] };
    (void)state;
    st_random random;
    st_random_seed(&random, 27);
    for (int pair = 0; pair < DTYPES * DTYPES; pair++)
        for (int context = 0; context < 6; context += ST_SLOWER)
            check_case(&random, 6 * pair + context, dtypes[pair / DTYPES], dtypes[pair % DTYPES], any_shape(&random));
}

static void test_many_queries_against_few_rows(void **state) {
    static const st_dtype dtypes[] = {ST_F32, ST_F32, ST_F32, ST_F32, ST_F32, ST_F64, ST_F16, ST_U8};
    (void)state;
    st_random random;
    st_random_seed(&random, 28);
    for (int number = 0; number < CASES / 3; number++) {
        shape size = {.queries = st_random_between(&random, 64, 100), .k = 1};
        const int is_long = number % 25 == 0, has_groups = number % 25 == 1;
        if (has_groups) size.queries += 2048;
        size.cols = st_random_between(&random, 1, is_long ? MOST_TERMS : 20);
        size.rows = st_random_between(&random, 1, is_long || has_groups ? 20 : 300);
        if (st_random_chance(&random, 1, 2)) size.k = st_random_between(&random, 1, ST_FEW_ROWS_MAX_K);
        const st_nearest_search plan = {.request = {.queries = size.queries, .threads = 2}, .k = (size_t)size.k, .cols = (size_t)size.cols};
        assert_true(st_few_rows_pay(&plan, (size_t)size.rows));
        const st_dtype query_dtype = dtypes[st_random_below(&random, 8)], dtype = dtypes[st_random_below(&random, 8)];
        check_case(&random, number, query_dtype, dtype, size);
    }
}

/* Shortlists fill several times, and span several chunks. */
static void test_large_k(void **state) {
    (void)state;
    st_random random;
    st_random_seed(&random, 29);
    for (int number = 0; number < CASES / 30; number++) {
        const shape size = {.queries = 15, .rows = MOST_ROWS, .cols = 1 + number % 12, .k = st_random_between(&random, 65, 1000)};
        check_case(&random, number, ST_F32, ST_F32, size);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_neighbours_are_those_of_plain_sums),
                                       cmocka_unit_test(test_queries_and_rows_of_any_dtypes),
                                       cmocka_unit_test(test_many_queries_against_few_rows), cmocka_unit_test(test_large_k)};
    return cmocka_run_group_tests(tests, make_contexts, free_contexts);
}
