/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_statistic_methods.c - each method is chosen where its table says, gives the bits of a stable sort, and keeps the memory bound. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/code_size.h"
#include "base/resources.h"
#include "engine/statistic_job.h"
#include "failing_host.h"
#include "random_elements.h"
#include "sanitized.h"
#include "spiraltorch/spiraltorch.h"

enum { ELEMENTS = 1 << 21, MAX_RANKS = 4096 };

static uint64_t input[ELEMENTS], sorted[ELEMENTS], found[MAX_RANKS];
static int64_t ranks[MAX_RANKS];
static st_random rng;

typedef struct example {
    st_statistic_method method; /* for distinct float64 */
    int64_t rows, cols, count;
    int is_table, has_own_ranks;
} example;

static const example examples[] = {{ST_METHOD_SMALL, 1, 40, .count = 2},
                                   {ST_METHOD_BUCKET_FILTER, 1, 530000, .count = 5},
                                   {ST_METHOD_NETWORK, 300, 25, .count = 1, .is_table = 1},
                                   {ST_METHOD_NETWORK, 70, 100, .count = 9},
                                   {ST_METHOD_SAMPLING, 9, 2000, .count = 2},
                                   {ST_METHOD_SAMPLING, 19, 3000, .count = 5, .is_table = 1},
                                   {ST_METHOD_SAMPLING, 4, 40000, .count = 3, .is_table = 1},
                                   {ST_METHOD_COPY, 3, 40000, .count = 3, .is_table = 1},
                                   {ST_METHOD_SAMPLING, 1, 140000, .count = 2},
                                   {ST_METHOD_WINDOW, 50, 30, .count = 2, .is_table = 1, .has_own_ranks = 1},
                                   {ST_METHOD_COPY, 45, 3000, .count = 3, .is_table = 1, .has_own_ranks = 1},
                                   {ST_METHOD_BUCKETS, 2, 40000, .count = 30},
                                   {ST_METHOD_MULTISELECT, 4, 3000, .count = 20}};

/* The second rank equals or follows the first, so that they share a search. */
static st_order_statistics_request request_of(example shape) {
    st_order_statistics_request request;
    st_order_statistics_request_init(&request, shape.rows, shape.cols, shape.count);
    request.dtype = ST_F64;
    request.threads = 1;
    if (shape.is_table) request.row_stride = 1, request.col_stride = shape.rows;
    if (shape.has_own_ranks) request.ranks_stride = shape.count;
    const int64_t parts = shape.count > 1 ? shape.count - 1 : 1, width = (shape.cols - 1) / parts;
    for (int64_t *row = ranks; row < ranks + shape.rows * shape.count; row += shape.count) {
        for (int64_t i = 0; i < parts; i++) row[shape.count - parts + i] = st_random_between(&rng, i * width + 1, (i + 1) * width);
        if (shape.count > 1) row[0] = row[1] - st_random_chance(&rng, 3, 4);
    }
    return request;
}

static void check_against_sort(st_context *context, const st_order_statistics_request *request) {
    const int64_t size = st_dtype_size(request->dtype);
    st_rank_request sort;
    st_rank_request_init(&sort, ST_BOTTOMK, request->rows, request->cols, request->cols);
    sort.dtype = request->dtype;
    sort.nan_rule = request->nan_rule;
    sort.row_stride = request->row_stride;
    sort.col_stride = request->col_stride;
    sort.outputs = ST_OUT_VALUES;
    const st_status status = st_rank(context, &sort, &(st_rank_buffers){sizeof(st_rank_buffers), input, .values = sorted});
    assert_int_equal(st_order_statistics(context, request, input, ranks, found), status);
    for (int64_t i = 0; i < request->rows * request->count && status == ST_OK; i++) {
        const int64_t row = i / request->count, rank = ranks[row * request->ranks_stride + i % request->count];
        assert_memory_equal((char *)found + i * size, (char *)sorted + (row * request->cols + rank) * size, (size_t)size);
    }
}

/* The portable kernels sample so slowly that they have rules of their own. */
static int is_portable(st_context *context) { return st_resources_of(context)->isa == ST_ISA_PORTABLE; }

static void test_narrow_elements_are_counted_unless_one_value_is_frequent(void **state) {
    static const example shapes[] = {{ST_METHOD_BUCKET_FILTER, 3, 2049, .count = 3},
                                     {ST_METHOD_BUCKETS, 40, 2100, .count = 99},
                                     {ST_METHOD_BUCKETS, 2, 33000, .count = 40}};
    static const st_dtype dtypes[] = {ST_U8, ST_I8, ST_I16};
    const st_isa isa = st_resources_of(*state)->isa;
    for (size_t i = 0; i < sizeof shapes / sizeof *shapes; i++) {
        const size_t elements = (size_t)(shapes[i].rows * shapes[i].cols);
        st_order_statistics_request request = request_of(shapes[i]);
        request.dtype = dtypes[i];
        request.threads = 2;
        const st_statistic_job job = st_order_statistics_job(&request, input, ranks, found);
        for (size_t j = 0; j < elements; j++) input[j] = st_random_below(&rng, UINT64_MAX);
        assert_int_equal(st_statistic_method_of(&job, isa), is_portable(*state) ? ST_METHOD_BUCKET_FILTER : shapes[i].method);
        check_against_sort(*state, &request);
        memset(input, 0, elements * sizeof *input);
        if (!is_portable(*state)) assert_int_not_equal(st_statistic_method_of(&job, isa), shapes[i].method);
    }
}

static st_statistic_method method_for_input(st_context *context, st_dtype dtype, int64_t cols, int64_t count) {
    st_order_statistics_request request = request_of((example){.rows = 1, .cols = cols, .count = count});
    request.dtype = dtype;
    check_against_sort(context, &request);
    const st_statistic_job job = st_order_statistics_job(&request, input, ranks, found);
    return st_statistic_method_of(&job, st_resources_of(context)->isa);
}

static void test_repeated_values_change_the_method(void **state) {
    enum { COLS = 140000, BYTES = 40000 };
    st_random_fill(&rng, ST_F64, ST_DATA_NORMAL, input, COLS);
    assert_int_equal(method_for_input(*state, ST_F64, COLS, 6), ST_METHOD_BUCKET_FILTER);
    memset(input, 0, COLS * sizeof *input);
    assert_int_equal(method_for_input(*state, ST_F64, COLS, 3), ST_METHOD_SAMPLING);
    assert_int_equal(method_for_input(*state, ST_F64, COLS, 6), ST_METHOD_MULTISELECT);
    assert_int_equal(method_for_input(*state, ST_I16, COLS, 30), is_portable(*state) ? ST_METHOD_BUCKET_FILTER : ST_METHOD_MULTISELECT);
    assert_int_equal(method_for_input(*state, ST_F64, COLS, 30), ST_METHOD_MULTISELECT);
    memset(input, 0xff, COLS * sizeof *input); /* NaN */
    assert_int_equal(method_for_input(*state, ST_F64, COLS, 30), ST_METHOD_BUCKETS);
    if (is_portable(*state)) return;
    memset(input, 0, BYTES / 2); /* two runs */
    assert_int_equal(method_for_input(*state, ST_U8, BYTES, 30), ST_METHOD_BUCKETS);
    for (size_t i = 0; i < BYTES; i++) ((uint8_t *)input)[i] = (uint8_t)(i / 200); /* smooth, with no frequent value */
    assert_int_equal(method_for_input(*state, ST_U8, 20000, 5), ST_METHOD_SAMPLING);
}

static void test_every_method_has_the_bits_of_a_stable_sort(void **state) {
    static const st_data hard[] = {ST_DATA_NAN, ST_DATA_ZEROS, ST_DATA_NAN, ST_DATA_ALL_NAN, ST_DATA_FEW, ST_DATA_BITS, ST_DATA_MASKED};
    st_context *context = *state;
    for (const example *shape = examples; shape < examples + sizeof examples / sizeof *examples; shape++) {
        const size_t elements = (size_t)(shape->rows * shape->cols);
        st_order_statistics_request request = request_of(*shape);
        st_random_fill(&rng, ST_F64, ST_DATA_NORMAL, input, elements);
        const st_statistic_job job = st_order_statistics_job(&request, input, ranks, found);
        const st_statistic_method method = st_statistic_method_of(&job, st_resources_of(context)->isa);
        if (!ST_SAVES_CODE && is_portable(context) && shape->method == ST_METHOD_SAMPLING && shape->count > 3)
            assert_int_not_equal(method, ST_METHOD_SAMPLING);
        else if (!ST_SAVES_CODE) /* WebAssembly has fewer methods, whose results are checked all the same */
            assert_int_equal(method, shape->method);
        for (size_t round = 0; round < 3 + 3000000 / (elements + 20000) / ST_SLOWER; round++) {
            check_against_sort(context, &request);
            request = request_of(*shape);
            if (round % 2 == 1) request.dtype = (st_dtype)st_random_between(&rng, ST_F32, round % 4 == 1 ? ST_BF16 : ST_U64);
            request.nan_rule = (int32_t)st_random_below(&rng, 4);
            request.threads = (int32_t)st_random_between(&rng, 1, 3);
            st_random_fill(&rng, request.dtype, hard[round % 7], input, elements);
        }
    }
}

/* More searches than buckets repay, and narrow columns of a table. */
static void test_many_ranks_and_narrow_columns(void **state) {
    static const struct {
        st_dtype dtype;
        example shape;
    } cases[] = {{ST_F32, {.rows = 1, .cols = 40000, .count = 1000}},
                 {ST_F32, {.rows = 1, .cols = 200000, .count = 3000}},
                 {ST_U8, {.rows = 1, .cols = 4000, .count = 3000}},
                 {ST_U8, {.rows = 2, .cols = 5000, .count = 30, .is_table = 1}},
                 {ST_I16, {.rows = 2, .cols = 100000, .count = 30, .is_table = 1}}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        st_order_statistics_request request = request_of(cases[i].shape);
        request.dtype = cases[i].dtype;
        st_random_fill(&rng, request.dtype, ST_DATA_BITS, input, (size_t)(request.rows * request.cols));
        check_against_sort(*state, &request);
    }
}

static void test_the_last_ranks_are_a_window(void **state) {
    const st_order_statistics_request request = request_of((example){.rows = 100, .cols = 256, .count = 2});
    ranks[0] = 250, ranks[1] = 255;
    st_random_fill(&rng, ST_F64, ST_DATA_NAN, input, (size_t)100 * 256);
    const st_statistic_job job = st_order_statistics_job(&request, input, ranks, found);
    assert_int_equal(st_statistic_method_of(&job, st_resources_of(*state)->isa), ST_METHOD_WINDOW);
    check_against_sort(*state, &request);
}

static void test_the_quantiles_0_and_1_are_a_top_1(void **state) {
    static const st_data kinds[] = {ST_DATA_NAN, ST_DATA_ZEROS, ST_DATA_ALL_NAN, ST_DATA_FEW, ST_DATA_BITS, ST_DATA_MASKED, ST_DATA_NORMAL};
    for (size_t round = 0; round < 420 / ST_SLOWER; round++) {
        const double q[] = {st_random_chance(&rng, 1, 2), st_random_chance(&rng, 1, 2)};
        st_statistic_job job = {.input = input, .values = found, .q = q};
        st_quantile_request_init(&job.request, round % 50 == 0 ? 300 : 2, 4100, st_random_between(&rng, 1, 2));
        job.request.dtype = (st_dtype)st_random_between(&rng, ST_F32, round % 3 != 0 ? ST_BF16 : ST_U64);
        job.request.method = (int32_t)st_random_below(&rng, 13);
        job.request.nan = (int32_t)st_random_below(&rng, 2);
        job.request.threads = 2;
        st_random_fill(&rng, job.request.dtype, kinds[round % 7], input, (size_t)(job.request.rows * job.request.cols));
        assert_int_equal(st_statistic_method_of(&job, st_resources_of(*state)->isa), ST_METHOD_EXTREMES);
        assert_int_equal(st_statistic_run(*state, &job), ST_OK);
        job.values = sorted;
        job.declined = 1U << ST_METHOD_EXTREMES;
        assert_int_equal(st_statistic_run(*state, &job), ST_OK);
        const int64_t size = st_dtype_size(st_quantile_dtype(job.request.dtype, job.request.method));
        assert_memory_equal(found, sorted, (size_t)(job.request.rows * job.request.count * size));
    }
}

static void test_a_nan_in_a_later_copy_is_named(void **state) {
    st_order_statistics_request request = request_of((example){.rows = 100, .cols = 3000, .count = 20, .is_table = 1});
    request.nan_rule = ST_NAN_ERROR;
    memset(input, 0, sizeof input);
    input[17 * 100 + 95] = UINT64_MAX;
    assert_int_equal(st_order_statistics(*state, &request, input, ranks, found), ST_E_NAN);
    assert_non_null(strstr(st_last_message(), "row 95, column 17 "));
}

static void test_columns_keep_the_memory_bound(void **state) {
    static const int64_t lengths[] = {2048, 32768, 131072, 500000};
    (void)state;
    st_random_fill(&rng, ST_F64, ST_DATA_BITS, input, ELEMENTS);
    for (int i = 0; i < 8; i++) {
        const int64_t cols = lengths[i / 2], rows = cols < 32768 ? 128 : ELEMENTS / cols;
        const st_order_statistics_request request =
            request_of((example){.rows = rows, .cols = cols, .count = 1 + i % 2 * 19, .is_table = 1});
        st_failing_host host;
        st_context *context;
        st_failing_host_open(&host, 0);
        assert_int_equal(st_context_create(&(st_context_options){sizeof(st_context_options), .threads = 1, .host = &host.host}, &context),
                         ST_OK);
        const int64_t before = host.peak_bytes = host.live_bytes;
        assert_int_equal(st_order_statistics(context, &request, input, ranks, found), ST_OK);
        assert_in_range(host.peak_bytes - before, 1, 8 * cols + (2 << 20));
        st_context_destroy(context);
        assert_true(st_failing_host_close(&host));
    }
}

static int set_up(void **state) {
    st_context *context = NULL;
    st_random_seed(&rng, 7);
    const st_status status = st_context_create(&(st_context_options){sizeof(st_context_options), .threads = 3}, &context);
    *state = context;
    return status;
}

static int tear_down(void **state) {
    st_context_destroy(*state);
    return 0;
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_method_has_the_bits_of_a_stable_sort),
                                       cmocka_unit_test(test_narrow_elements_are_counted_unless_one_value_is_frequent),
                                       cmocka_unit_test(test_many_ranks_and_narrow_columns),
                                       cmocka_unit_test(test_the_last_ranks_are_a_window),
                                       cmocka_unit_test(test_the_quantiles_0_and_1_are_a_top_1),
                                       cmocka_unit_test(test_repeated_values_change_the_method),
                                       cmocka_unit_test(test_a_nan_in_a_later_copy_is_named),
                                       cmocka_unit_test(test_columns_keep_the_memory_bound)};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
