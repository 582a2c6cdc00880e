/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_sparse.c - selection from sparse matrices and their products against a dense reference, and corrupt matrices. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "default_seed.h"
#include "failing_host.h"
#include "random_elements.h"
#include "rank/element_number.h"
#include "spiraltorch/spiraltorch.h"

enum { MAX_ROWS = 40, MAX_STORED = 40000, MAX_COLS = 3000 };

typedef struct matrix {
    st_csr csr;
    int64_t indptr[MAX_ROWS + 1], indices[MAX_STORED];
    int32_t narrow_indptr[MAX_ROWS + 1], narrow_indices[MAX_STORED];
    double data[MAX_STORED]; /* or floats */
} matrix;

static matrix a, b;
static double values[MAX_ROWS * MAX_COLS];
static int64_t columns[MAX_ROWS * MAX_COLS];

static st_context *open_context(const st_host *host, int32_t threads, const char *disabled) {
    const st_context_options options = {.struct_size = sizeof options, .threads = threads, .host = host, .cpu_disable = disabled};
    st_context *context = NULL;
    return st_context_create(&options, &context) == ST_OK ? context : NULL;
}

static double element(st_dtype dtype, const void *array, int64_t i) {
    return st_element_load(dtype, (const char *)array + i * st_dtype_size(dtype));
}

static void set_index_dtype(matrix *made, int is_narrow) {
    for (int64_t i = 0; i <= made->csr.rows; i++) made->narrow_indptr[i] = (int32_t)made->indptr[i];
    for (int64_t i = 0; i < made->csr.stored; i++) made->narrow_indices[i] = (int32_t)made->indices[i];
    made->csr.index_dtype = is_narrow ? ST_I32 : ST_I64;
    made->csr.indptr = is_narrow ? (void *)made->narrow_indptr : (void *)made->indptr;
    made->csr.indices = is_narrow ? (void *)made->narrow_indices : (void *)made->indices;
}

/* Rows are unsorted, and have duplicates. */
static void fill(st_random *random, matrix *made, st_dtype dtype, int64_t rows, int64_t cols, int64_t longest) {
    int64_t stored = 0;
    for (int64_t row = 0; row < rows; row++) {
        for (int64_t i = st_random_between(random, 0, longest); i > 0; i--)
            made->indices[stored++] = st_random_between(random, 0, cols - 1);
        made->indptr[row + 1] = stored;
    }
    const st_data data = st_random_chance(random, 1, 2) ? ST_DATA_NORMAL : (st_data)st_random_below(random, ST_DATA_COUNT);
    st_random_fill(random, dtype, data, made->data, (size_t)stored);
    made->csr = (st_csr){.struct_size = sizeof made->csr, .dtype = dtype, .rows = rows, .cols = cols, .stored = stored, .data = made->data};
    set_index_dtype(made, st_random_chance(random, 1, 2));
}

typedef struct entry {
    double value;
    int64_t column;
} entry;

static int compare_entries(const void *first, const void *second) {
    const entry *x = first, *y = second;
    if (!isnan(x->value) != !isnan(y->value)) return isnan(x->value) ? -1 : 1;
    return x->value > y->value ? -1 : x->value < y->value ? 1 : x->column < y->column ? -1 : 1;
}

static void check_row(int64_t row, int64_t k, double threshold, int64_t spacing) {
    static entry entries[MAX_COLS];
    const st_dtype dtype = a.csr.dtype;
    const int64_t cols = b.csr.cols / spacing;
    int64_t count = 0;
    for (int64_t i = 0; i < cols; i++) entries[i] = (entry){0, -1};
    for (int64_t i = a.indptr[row]; i < a.indptr[row + 1]; i++)
        for (int64_t j = b.indptr[a.indices[i]]; j < b.indptr[a.indices[i] + 1]; j++) {
            entry *sum = &entries[b.indices[j] / spacing];
            const double x = element(dtype, a.data, i), y = element(dtype, b.data, j);
            *sum = (entry){dtype == ST_F32 ? (double)((float)sum->value + (float)x * (float)y) : sum->value + x * y, b.indices[j]};
        }
    for (int64_t i = 0; i < cols; i++)
        if (entries[i].column >= 0 && (isinf(threshold) || !(entries[i].value <= threshold))) entries[count++] = entries[i];
    qsort(entries, (size_t)count, sizeof *entries, compare_entries);
    for (int64_t i = 0; i < k; i++) {
        const entry expected = i < count ? entries[i] : (entry){0, -1};
        const double found = element(dtype, values, row * k + i);
        assert_int_equal(columns[row * k + i], expected.column);
        assert_true(isnan(found) ? isnan(expected.value) : found == expected.value && !signbit(found) == !signbit(expected.value));
    }
}

static void test_products_match_the_reference(void **state) {
    (void)state;
    st_context *contexts[] = {open_context(NULL, 1, NULL), open_context(NULL, 3, NULL), open_context(NULL, 2, "avx512,avx2,neon")};
    static const int64_t longest[] = {1, 4, 12, 60, 1000};
    static const double thresholds[] = {-INFINITY, -INFINITY, -0.5, -0.0, 0.25};
    st_random random;
    st_random_seed(&random, st_default_seed());
    for (int trial = 0; trial < 300; trial++) {
        const st_dtype dtype = trial % 2 ? ST_F32 : ST_F64;
        const int64_t inner = st_random_between(&random, 1, MAX_ROWS), cols = st_random_between(&random, 1, trial % 5 ? MAX_COLS : 70);
        const int64_t k = st_random_between(&random, 0, trial % 7 && cols > 40 ? 40 : cols), spacing = trial % 11 ? 1 : (int64_t)1 << 40;
        const double threshold = thresholds[st_random_below(&random, 5)];
        fill(&random, &a, dtype, st_random_between(&random, 0, MAX_ROWS / 2), inner, 12);
        fill(&random, &b, dtype, inner, cols, longest[st_random_below(&random, 5)]);
        for (int64_t i = 0; i < b.csr.stored; i++) b.indices[i] *= spacing;
        b.csr.cols *= spacing;
        if (spacing > 1) set_index_dtype(&b, 0);
        assert_int_equal(st_sparse_product_topk(contexts[trial % 3], &a.csr, &b.csr, k, threshold, values, columns), ST_OK);
        for (int64_t row = 0; row < a.csr.rows; row++) check_row(row, k, threshold, spacing);
    }
    for (int i = 0; i < 3; i++) st_context_destroy(contexts[i]);
}

static void test_corrupt_matrices_stay_in_bounds(void **state) {
    (void)state;
    st_context *context = open_context(NULL, 2, NULL);
    static const int64_t wrong[] = {-1, INT32_MIN, INT32_MAX, MAX_STORED + 1};
    st_rank_request request;
    st_random random;
    int rejected = 0;
    st_rank_request_init(&request, ST_TOPK, 0, 0, 3);
    st_random_seed(&random, st_default_seed());
    for (int trial = 0; trial < 200; trial++) {
        matrix *victim = trial % 2 ? &a : &b;
        fill(&random, &a, ST_F32, 20, 10, 10);
        fill(&random, &b, ST_F32, 10, 500, trial % 3 ? 10 : 400);
        if (victim->csr.stored == 0) continue;
        int64_t *place = trial % 4 < 2 ? &victim->indptr[st_random_between(&random, 1, victim->csr.rows)]
                                       : &victim->indices[st_random_between(&random, 0, victim->csr.stored - 1)];
        *place = wrong[st_random_below(&random, 4)];
        set_index_dtype(victim, st_random_chance(&random, 1, 2));
        assert_int_equal(st_sparse_rank(context, &request, &victim->csr, values, columns), ST_E_ARGUMENT);
        const st_status status = st_sparse_product_topk(context, &a.csr, &b.csr, 3, -INFINITY, values, columns);
        assert_true(status == ST_E_ARGUMENT ? strstr(st_last_message(), victim == &a ? "a.ind" : "b.ind") != NULL : victim == &b);
        rejected += status == ST_E_ARGUMENT;
    }
    assert_true(rejected > 150);
    st_context_destroy(context);
}

static void test_stored_entries_and_arguments(void **state) {
    (void)state;
    st_context *context = open_context(NULL, 1, NULL);
    int32_t indices[] = {1, 4, 6, 2}, data[] = {-5, -2, -2, 7}, found[6];
    st_csr small = {sizeof small, ST_I32, ST_I32, 3, 8, 4, (int32_t[]){0, 3, 3, 4}, indices, data};
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, 0, 0, 2);
    assert_int_equal(st_sparse_rank(context, &request, &small, found, columns), ST_OK);
    assert_memory_equal(found, ((int32_t[]){-2, -2, 0, 0, 7, 0}), sizeof found);
    assert_memory_equal(columns, ((int64_t[]){4, 6, -1, -1, 2, -1}), 6 * sizeof *columns);
    assert_int_equal(st_sparse_rank(context, &request, &small, columns, columns), ST_E_ARGUMENT);
    assert_int_equal(st_sparse_rank(context, &request, &small, NULL, columns), ST_E_ARGUMENT);
    assert_int_equal(st_sparse_product_topk(context, &small, &small, 1, 0, values, columns), ST_E_ARGUMENT);
    small.dtype = ST_F32;
    assert_int_equal(st_sparse_product_topk(context, &small, &small, 1, 0, values, columns), ST_E_ARGUMENT);
    assert_string_equal(st_last_message(), "a has 8 columns, but b has 3 rows");
    indices[2] = 4;
    assert_int_equal(st_sparse_rank(context, &request, &small, found, columns), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "sum its duplicates"));
    st_context_destroy(context);
}

static void test_filters(void **state) {
    (void)state;
    const st_csr ones = {sizeof ones, ST_F32, ST_I32, 2, 1, 2, (int32_t[]){0, 1, 2}, (int32_t[]){0, 0}, (float[]){1, 1}};
    const st_csr row = {sizeof row, ST_F32, ST_I32, 1, 4, 4, (int32_t[]){0, 4}, (int32_t[]){0, 1, 2, 3}, (float[]){1, 2, 3, NAN}};
    const int64_t list[] = {3, 2, 3, 4};
    const uint8_t mask[] = {0, 1, 1, 1};
    st_product_filters filters = {sizeof filters, {.mask = mask}, {.columns = list, .count = 3, .ends = (int64_t[]){1, 3}}};
    assert_int_equal(st_sparse_product_topk_with(NULL, &ones, &row, 2, 0, &filters, values, columns), ST_OK);
    assert_memory_equal(columns, ((int64_t[]){2, 1, 1, -1}), 4 * sizeof *columns);

    const st_column_filter invalid[] = {{.count = 1},
                                        {.columns = list, .count = -1},
                                        {.columns = list, .count = 4},
                                        {.columns = list, .count = 3, .ends = (int64_t[]){2, 1}},
                                        {.columns = list, .count = 3, .ends = (int64_t[]){2, 4}},
                                        {.columns = list, .mask = mask},
                                        {.mask = mask, .mask_stride = 3},
                                        {.columns = columns, .count = 1}};
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++) {
        filters.leave_out = invalid[i];
        assert_int_equal(st_sparse_product_topk_with(NULL, &ones, &row, 2, 0, &filters, values, columns), ST_E_ARGUMENT);
        assert_non_null(strstr(st_last_message(), "leave_out"));
    }
    assert_int_equal(st_sparse_product_topk_with(NULL, &ones, &row, 2, 0, &(st_product_filters){0}, values, columns), ST_E_ARGUMENT);
}

static void test_failing_allocations(void **state) {
    (void)state;
    st_random random;
    st_random_seed(&random, 1);
    fill(&random, &a, ST_F32, 20, 10, 10);
    fill(&random, &b, ST_F32, 10, 500, 50);
    b.csr.cols = INT32_MAX;
    for (int64_t n = 1; n <= 3; n++) {
        st_failing_host failing;
        st_failing_host_open(&failing, 0);
        st_context *context = open_context(&failing.host, 1, NULL);
        const int64_t before = failing.peak_bytes;
        failing.fail_at = failing.events + n;
        assert_int_equal(st_sparse_product_topk(context, &a.csr, &b.csr, 3, 0, values, columns), n < 3 ? ST_E_MEMORY : ST_OK);
        assert_true(failing.peak_bytes < before + 100000); /* the accumulator covers only the columns in use */
        st_context_destroy(context);
        assert_true(st_failing_host_close(&failing));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_products_match_the_reference), cmocka_unit_test(test_corrupt_matrices_stay_in_bounds),
        cmocka_unit_test(test_stored_entries_and_arguments), cmocka_unit_test(test_filters), cmocka_unit_test(test_failing_allocations)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
