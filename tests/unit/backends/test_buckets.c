/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_buckets.c - selection by buckets gives the bits of a stable sort, on every instruction set and thread count. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "allocation_sweep.h"
#include "arranged_rows.h"
#include "base/sample_offset.h"
#include "buckets/bucket_kernels.h"
#include "buckets/bucket_rows.h"
#include "guard_pages.h"
#include "random_elements.h"
#include "rank/element_number.h"
#include "sanitized.h"
#include "spiraltorch/spiraltorch.h"

enum { LENGTH = (1 << 17) + 77, LONG = 600001, MAX_COUNT = 300, CONTEXTS = 4 };

static st_context *contexts[CONTEXTS];
static uint64_t row[LONG], sorted[LONG];
static st_random source;

static int open_contexts(void **state) {
    static const char *const disabled[CONTEXTS] = {NULL, "avx512", "avx512,avx2", "avx512,avx2,sse42,neon"};
    static const int32_t threads[CONTEXTS] = {1, 16, 2, 3};
    (void)state;
    st_random_seed(&source, 1);
    for (int i = 0; i < CONTEXTS; i++) {
        const st_context_options options = {.struct_size = sizeof options,
                                            .threads = threads[i],
                                            .cpu_disable = disabled[i],
                                            .wgpu_library = "none",
                                            .cuda_library = "none",
                                            .hip_library = "none"};
        if (st_context_create(&options, &contexts[i]) != ST_OK) return -1;
    }
    return 0;
}

static int close_contexts(void **state) {
    (void)state;
    for (int i = 0; i < CONTEXTS; i++) st_context_destroy(contexts[i]);
    return 0;
}

static const char *element_at(const void *elements, st_dtype dtype, int64_t index) {
    return (const char *)elements + index * st_dtype_size(dtype);
}

static void sort_row(st_dtype dtype, const void *elements, int64_t length, int64_t stride, int32_t nan_rule) {
    st_rank_request request;
    st_rank_request_init(&request, ST_WINDOW, 1, length, length);
    request.dtype = dtype;
    request.nan_rule = nan_rule;
    request.col_stride = stride;
    request.outputs = ST_OUT_VALUES;
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = elements, .values = sorted};
    assert_int_equal(st_rank(contexts[0], &request, &buffers), ST_OK);
}

static st_status find_ranks(st_context *context, const st_order_statistics_request *request, const int64_t *ranks, void *values,
                            int *is_done) {
    const st_bucket_options options = {st_resources_of(context), st_context_threads(context), .one_pass_only = 0};
    return st_bucket_order_statistics(&options, request, row, ranks, values, is_done);
}

/* A rank from `first` to `last`. Often it is the first or the last of its ties, where these end between the two. */
static int64_t draw_rank(st_dtype dtype, int64_t first, int64_t last) {
    const size_t size = (size_t)st_dtype_size(dtype);
    const int64_t drawn = st_random_between(&source, first, last);
    const int64_t step = st_random_between(&source, -1, 1);
    for (int64_t rank = drawn; step != 0 && rank > first && rank < last; rank += step)
        if (memcmp(element_at(sorted, dtype, rank), element_at(sorted, dtype, rank + step), size) != 0)
            return rank + step * st_random_between(&source, 0, 1);
    return drawn;
}

/* Compares ranks of `row` with `sorted`. Returns whether buckets found them. */
static int check_ranks(st_context *context, st_dtype dtype, int64_t length, int32_t nan_rule, int64_t count) {
    int64_t ranks[MAX_COUNT];
    uint64_t values[MAX_COUNT];
    for (int64_t i = 0; i < count; i++) ranks[i] = draw_rank(dtype, length * i / count, length * (i + 1) / count - 1);
    if (count > 4) ranks[0] = 0, ranks[2] = ranks[1], ranks[count - 1] = length - 1;
    st_order_statistics_request request;
    st_order_statistics_request_init(&request, 1, length, count);
    request.dtype = dtype;
    request.nan_rule = nan_rule;
    int is_done;
    assert_int_equal(find_ranks(context, &request, ranks, values, &is_done), ST_OK);
    if (!is_done) assert_int_equal(st_order_statistics(context, &request, row, ranks, values), ST_OK);
    for (int64_t i = 0; i < count; i++)
        assert_memory_equal(element_at(values, dtype, i), element_at(sorted, dtype, ranks[i]), (size_t)st_dtype_size(dtype));
    return is_done;
}

static void test_ranks_of_every_dtype_and_kind_of_data(void **state) {
    static const st_dtype dtypes[] = {ST_F32, ST_F64, ST_F16, ST_BF16, ST_I8, ST_U8, ST_I16, ST_U16, ST_I32, ST_U32, ST_I64, ST_U64};
    int turn = 0;
    (void)state;
    for (size_t i = 0; i < sizeof dtypes / sizeof *dtypes; i++)
        for (st_data data = 0; data < ST_DATA_COUNT; data++, turn++) {
            const int32_t nan_rule = turn % 2 == 0 ? ST_NAN_GREATEST : ST_NAN_LEAST;
            st_random_fill(&source, dtypes[i], data, row, LENGTH);
            sort_row(dtypes[i], row, LENGTH, 1, nan_rule);
            const int finds_few = check_ranks(contexts[turn % CONTEXTS], dtypes[i], LENGTH, nan_rule, 3);
            const int finds_many = check_ranks(contexts[(turn + 1) % CONTEXTS], dtypes[i], LENGTH, nan_rule, MAX_COUNT);
            /* One thread leaves a few ranks of 4-byte elements in such a row to multiselect. */
            if ((!finds_few && turn % CONTEXTS != 0) || !finds_many)
                fail_msg("buckets declined %s of dtype %d", st_data_name(data), dtypes[i]);
        }
}

/* Buckets may decline such a row. */
static void test_arranged_rows(void **state) {
    (void)state;
    for (int turn = 0; turn < 160 / ST_SLOWER; turn++) {
        const st_dtype dtype = (st_dtype)st_random_between(&source, ST_F32, turn % 2 == 0 ? ST_F64 : ST_U64);
        const int32_t nan_rule = st_random_chance(&source, 1, 2) ? ST_NAN_GREATEST : ST_NAN_LEAST;
        st_random_arrange(&source, dtype, row, LENGTH);
        sort_row(dtype, row, LENGTH, 1, nan_rule);
        for (int i = 0; i < CONTEXTS; i++)
            check_ranks(contexts[i], dtype, LENGTH, nan_rule, (int64_t)st_random_magnitude(&source, MAX_COUNT));
    }
}

static double uniform(void) { return (double)(st_random_next(&source) >> 11) * 0x1p-53; }

static void check_doubles(int first_context) {
    sort_row(ST_F64, row, LONG, 1, ST_NAN_GREATEST);
    for (int i = first_context; i < first_context + 2; i++) {
        assert_true(check_ranks(contexts[i], ST_F64, LONG, ST_NAN_GREATEST, 2));
        assert_true(check_ranks(contexts[i], ST_F64, LONG, ST_NAN_GREATEST, 99));
    }
}

/* The far cluster is one large bucket. In the second row, its values also tie, and the tied value changes along the row. */
static void test_clusters(void **state) {
    (void)state;
    for (int has_ties = 0; has_ties < 2; has_ties++) {
        for (int64_t i = 0; i < LONG; i++) {
            const int is_tied = has_ties && st_random_chance(&source, 1, 2);
            const double far = 1e12 + (is_tied ? 0.25 + 0.5 * (i > LONG / 3) : uniform());
            st_element_store(ST_F64, &row[i], st_random_chance(&source, 2, 5) ? far : uniform());
        }
        check_doubles(1);
    }
}

static void check_left_to_multiselect(st_dtype dtype, int64_t count) {
    sort_row(dtype, row, LONG, 1, ST_NAN_GREATEST);
    assert_false(check_ranks(contexts[0], dtype, LONG, ST_NAN_GREATEST, count));
    assert_true(check_ranks(contexts[1], dtype, LONG, ST_NAN_GREATEST, count));
}

static void test_what_one_thread_leaves_to_multiselect(void **state) {
    (void)state;
    for (int64_t i = 0; i < LONG; i++) st_element_store(ST_F64, &row[i], 1e9 * st_random_chance(&source, 1, 2) + uniform());
    check_left_to_multiselect(ST_F64, 99);
    for (int64_t i = 0; i < LONG; i++) st_element_store(ST_F32, (float *)row + i, fmax(uniform() - 0.5, 0));
    check_left_to_multiselect(ST_F32, 9);
}

/* Zeros of both signs tie with the pivot. NaN is more frequent, but cannot be a pivot. */
static void test_one_frequent_value(void **state) {
    (void)state;
    for (int turn = 0; turn < 2 * CONTEXTS; turn++) {
        const st_dtype dtype = turn < CONTEXTS ? ST_F32 : ST_F64;
        for (int64_t i = 0; i < LENGTH; i++) {
            const double frequent = turn % 2 == 0 ? copysign(0, uniform() - 0.01) : 0.25;
            double value = st_random_chance(&source, 1, 2) ? frequent : uniform() - 0.5;
            if (i % 5 < 2) value = (double)NAN;
            st_element_store(dtype, (char *)row + i * st_dtype_size(dtype), value);
        }
        sort_row(dtype, row, LENGTH, 1, ST_NAN_GREATEST);
        assert_true(check_ranks(contexts[turn % CONTEXTS], dtype, LENGTH, ST_NAN_GREATEST, MAX_COUNT));
    }
}

/* Rewrites the elements that bucket_filter.c samples, which are 13 blocks of 1,024 for this length. */
static void mislead_sample(void) {
    enum { BLOCK = 1024, PARTS = 13 * BLOCK, PART = LONG / PARTS, LONGER = LONG % PARTS };
    uint64_t random = 0;
    for (size_t i = 0; i < PARTS; i++) {
        if (i % BLOCK == 0) random = i;
        st_element_store(ST_F64, &row[i * PART + (i < LONGER ? i : LONGER) + st_sample_offset(&random, PART)], uniform());
    }
}

/* Shows whether the first pass missed. */
static int finds_quartiles_in_one_pass(void) {
    const double q[] = {0.25, 0.5, 0.75};
    double values[3];
    st_quantile_request request;
    st_quantile_request_init(&request, 1, LONG, 3);
    request.dtype = ST_F64;
    int is_done;
    const st_bucket_options options = {st_resources_of(contexts[0]), 1, .one_pass_only = 1};
    assert_int_equal(st_bucket_quantiles(&options, &request, row, q, values, &is_done), ST_OK);
    return is_done;
}

/* The ranks are far below or above their ranges, or only just below them, or the ranges have too many elements. */
static void test_misleading_samples(void **state) {
    static const double lows[] = {0, 0.8, 0, 0.49, 0.25}, widths[] = {0.2, 0.2, 0.96, 0.02, 0.001};
    static const double steps[] = {0, 0, 0, 0, 0.25}; /* between three clusters, which put every rank inside its range */
    (void)state;
    for (int kind = 0; kind < 5; kind++) {
        for (int64_t i = 0; i < LONG; i++)
            st_element_store(ST_F64, &row[i], lows[kind] + steps[kind] * (double)(i % 3) + widths[kind] * uniform());
        assert_true(finds_quartiles_in_one_pass());
        mislead_sample();
        assert_false(finds_quartiles_in_one_pass());
        check_doubles(0);
    }
}

/* Compares one row's quantiles with the definition. */
static void check_quantiles(const st_quantile_request *request, const char *elements, const double *q, const char *values) {
    const st_dtype dtype = request->dtype, result = st_quantile_dtype(dtype, request->method);
    int64_t numbers = request->cols;
    sort_row(dtype, elements, request->cols, request->col_stride, ST_NAN_GREATEST);
    while (numbers > 0 && isnan(st_element_load(dtype, element_at(sorted, dtype, numbers - 1)))) numbers--;
    for (int64_t i = 0; i < request->count; i++) {
        const char *value = element_at(values, result, i * request->value_stride);
        if (numbers == 0 || (numbers < request->cols && request->nan == ST_QUANTILE_NAN_PROPAGATES)) {
            assert_true(isnan(st_element_load(result, value)));
            continue;
        }
        int64_t below, above;
        double weight;
        uint64_t expected;
        assert_int_equal(st_quantile_place(request->method, q[i], numbers, &below, &above, &weight), ST_OK);
        if (result == dtype && below == above)
            memcpy(&expected, element_at(sorted, dtype, below), (size_t)st_dtype_size(dtype));
        else
            st_quantile_between(dtype, element_at(sorted, dtype, below), element_at(sorted, dtype, above), weight, result, &expected);
        assert_memory_equal(value, &expected, (size_t)st_dtype_size(result));
    }
}

/* Near the row's ends the ranges are narrow, so only their number keeps one pass from serving them. */
static void test_more_ranges_than_one_pass_has(void **state) {
    enum { COUNT = ST_MAX_BUCKET_RANGES + 1 };
    double q[COUNT], values[COUNT];
    (void)state;
    for (int64_t i = 0; i < LONG; i++) st_element_store(ST_F64, &row[i], uniform());
    for (int i = 0; i < COUNT; i++) {
        const int step = i / 2;
        q[i] = fabs(i % 2 - 0.004 * step * (step + 1));
    }
    for (int count = COUNT - 1; count <= COUNT; count++) {
        st_quantile_request request;
        st_quantile_request_init(&request, 1, LONG, count);
        request.dtype = ST_F64;
        request.method = ST_QUANTILE_LOWER;
        int is_done;
        const st_bucket_options options = {st_resources_of(contexts[0]), 1, .one_pass_only = 1};
        assert_int_equal(st_bucket_quantiles(&options, &request, row, q, values, &is_done), ST_OK);
        assert_int_equal(is_done, count < COUNT);
        if (is_done) check_quantiles(&request, (const char *)row, q, (const char *)values);
    }
}

static void test_quantiles_of_rows_and_columns(void **state) {
    enum { ROWS = 3, COUNT = 25 };
    static const st_dtype dtypes[] = {ST_F64, ST_F32, ST_F16, ST_I64, ST_U8};
    static const st_data kinds[] = {ST_DATA_NAN, ST_DATA_NORMAL, ST_DATA_NAN, ST_DATA_ZEROS, ST_DATA_ALL_NAN};
    double q[COUNT];
    uint64_t values[ROWS * COUNT];
    (void)state;
    for (int turn = 0; turn < 25; turn++) {
        st_context *context = contexts[turn % CONTEXTS];
        st_quantile_request request;
        if (turn == 0 || turn == 2 || turn == 4)
            st_quantile_request_init(&request, 1, LONG, 3);
        else
            st_quantile_request_init(&request, 1 + turn % ROWS, LENGTH, COUNT);
        request.dtype = dtypes[turn / 5];
        request.method = turn % 13;
        request.nan = turn % 5 == 2 ? ST_QUANTILE_NAN_PROPAGATES : ST_QUANTILE_NAN_OMITTED;
        if (turn % 2 == 1) request.row_stride = request.value_row_stride = 1, request.col_stride = request.value_stride = ROWS;
        for (int i = 0; i < COUNT; i++) q[i] = i == 5 ? 1 : uniform();
        st_random_fill(&source, request.dtype, kinds[turn % 5], row, request.cols == LONG ? LONG : (size_t)ROWS * LENGTH);
        if (turn % 10 == 2) st_random_fill(&source, request.dtype, ST_DATA_NORMAL, row, LENGTH / 2); /* the first NaN comes late */
        int is_done;
        const st_bucket_options options = {st_resources_of(context), st_context_threads(context), .one_pass_only = request.count < COUNT};
        assert_int_equal(st_bucket_quantiles(&options, &request, row, q, values, &is_done), 0);
        if (!is_done) fail_msg("buckets declined in turn %d", turn);
        for (int64_t i = 0; i < request.rows; i++)
            check_quantiles(&request, element_at(row, request.dtype, i * request.row_stride), q,
                            element_at(values, st_quantile_dtype(request.dtype, request.method), i * request.value_row_stride));
    }
}

/* Only the first half of the row exists, and a guard page follows it. */
static void test_an_early_nan_ends_the_row(void **state) {
    const double q[] = {0.25, 0.75};
    double values[2] = {0};
    st_guarded pages;
    int is_done;
    (void)state;
    assert_int_equal(st_guarded_open(&pages, LENGTH / 2 * sizeof(double)), 0);
    double *half = st_guarded_place(&pages, LENGTH / 2 * sizeof *half, 1);
    half[99] = NAN;
    st_quantile_request request;
    st_quantile_request_init(&request, 1, LENGTH, 2);
    request.dtype = ST_F64;
    const st_bucket_options options = {st_resources_of(contexts[1]), st_context_threads(contexts[1]), .one_pass_only = 0};
    assert_int_equal(st_bucket_quantiles(&options, &request, half, q, values, &is_done), ST_OK);
    assert_true(is_done && isnan(values[0]) && isnan(values[1]));
    st_guarded_close(&pages);
}

static void test_a_refused_nan_is_named(void **state) {
    const double q[] = {0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9};
    double values[2 * 9];
    (void)state;
    st_random_fill(&source, ST_F64, ST_DATA_NORMAL, row, 2 * (size_t)LENGTH);
    st_element_store(ST_F64, &row[LENGTH + 99], NAN);
    st_quantile_request request;
    st_quantile_request_init(&request, 2, LENGTH, 9);
    request.dtype = ST_F64;
    request.nan = ST_QUANTILE_NAN_REFUSED;
    assert_int_equal(st_quantiles(contexts[1], &request, row, q, values), ST_E_NAN);
    assert_non_null(strstr(st_last_message(), "row 1, column 99"));
}

static double swept[7 + 19];

static st_status find_few_and_many(st_context *context, const st_host *host) {
    double q[19];
    (void)host;
    for (int i = 0; i < 19; i++) q[i] = (19 - i) / 20.0;
    st_quantile_request request;
    st_quantile_request_init(&request, 1, LENGTH, 7);
    request.dtype = ST_F64;
    const st_status status = st_quantiles(context, &request, row, q, swept);
    request.count = 19;
    return status != ST_OK ? status : st_quantiles(context, &request, row, q, swept + 7);
}

static void test_failing_allocations(void **state) {
    (void)state;
    for (int64_t i = 0; i < LENGTH; i++) st_element_store(ST_F64, &row[i], i % 4 == 0 ? copysign(0, uniform() - 0.5) : uniform());
    st_sweep_allocations(&(st_allocation_sweep){
        .options = {.struct_size = sizeof(st_context_options), .threads = 2}, NULL, find_few_and_many, swept, sizeof swept});
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_ranks_of_every_dtype_and_kind_of_data),
                                       cmocka_unit_test(test_arranged_rows),
                                       cmocka_unit_test(test_clusters),
                                       cmocka_unit_test(test_one_frequent_value),
                                       cmocka_unit_test(test_what_one_thread_leaves_to_multiselect),
                                       cmocka_unit_test(test_misleading_samples),
                                       cmocka_unit_test(test_quantiles_of_rows_and_columns),
                                       cmocka_unit_test(test_an_early_nan_ends_the_row),
                                       cmocka_unit_test(test_a_refused_nan_is_named),
                                       cmocka_unit_test(test_failing_allocations),
                                       cmocka_unit_test(test_more_ranges_than_one_pass_has)};
    return cmocka_run_group_tests(tests, open_contexts, close_contexts);
}
