/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_shared_rows.c - calls whose threads share one long row give the bits of one thread, on every kind of data. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "allocation_sweep.h"
#include "dirty_host.h"
#include "random_elements.h"
#include "sanitized.h"
#include "spiraltorch/spiraltorch.h"

enum { LENGTH = 280003, CONTEXTS = 4 };

static st_context *contexts[CONTEXTS];
static uint64_t input[LENGTH], results[2][2 * LENGTH];
static st_random source;

static int open_contexts(void **state) {
    static const int32_t threads[CONTEXTS] = {1, 5, 16, 64};
    (void)state;
    st_random_seed(&source, 1);
    for (int i = 0; i < CONTEXTS; i++) {
        const st_context_options options = {.struct_size = sizeof options,
                                            .host = &st_dirty_host,
                                            .threads = threads[i],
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

/* `variant` chooses among a call's parameters. */
typedef st_status call(st_context *context, st_dtype dtype, int variant, uint64_t *result);

/* Tries every `step`-th kind of data. */
static void compare_threads(call *function, st_dtype dtype, int step) {
    for (int data = 0, turn = 0; data < ST_DATA_COUNT; data += step, turn++) {
        st_random_fill(&source, dtype, (st_data)data, input, LENGTH);
        memset(results, 0, sizeof results);
        assert_int_equal(function(contexts[0], dtype, turn, results[0]), ST_OK);
        assert_int_equal(function(contexts[1 + turn % (CONTEXTS - 1)], dtype, turn, results[1]), ST_OK);
        if (memcmp(results[0], results[1], sizeof results[0]) != 0) fail_msg("%s of dtype %d differs", st_data_name((st_data)data), dtype);
    }
}

static st_status large_k(st_context *context, st_dtype dtype, int variant, uint64_t *result) {
    return st_topk(context, dtype, input, 1, LENGTH, variant % 5 == 0 ? LENGTH : LENGTH / (2 + variant % 4 * 3), result,
                   (int64_t *)result + LENGTH);
}

static void test_large_k(void **state) {
    (void)state;
    compare_threads(large_k, ST_F64, 1);
    compare_threads(large_k, ST_F32, 2);
}

static st_status band(st_context *context, st_dtype dtype, int variant, uint64_t *result) {
    const float lower = -0.5F, upper = 0.25F;
    st_band_request request;
    st_band_request_init(&request, dtype, 1 + variant % 2, LENGTH / (1 + variant % 2), &lower, &upper);
    if (variant % 4 == 1) request.row_stride = 1, request.col_stride = 2;
    const st_band_buffers buffers = {sizeof buffers, input, (int64_t *)result, result + 2, result + LENGTH, LENGTH};
    return st_band_compact(context, &request, &buffers);
}

static void test_bands(void **state) {
    (void)state;
    compare_threads(band, ST_F32, 1);
}

static st_status column_quantiles(st_context *context, st_dtype dtype, int variant, uint64_t *result) {
    const double q[] = {0.5, 0.03};
    const int64_t columns = 2 + variant % 7;
    st_quantile_request request;
    st_quantile_request_init(&request, columns, LENGTH / columns, 2);
    request.dtype = dtype;
    request.nan = ST_QUANTILE_NAN_OMITTED;
    request.row_stride = 1;
    request.col_stride = columns;
    return st_quantiles(context, &request, input, q, result);
}

static void test_column_quantiles(void **state) {
    (void)state;
    compare_threads(column_quantiles, ST_F64, 1);
    compare_threads(column_quantiles, ST_F16, 2);
}

static st_status long_windows(st_context *context, st_dtype dtype, int variant, uint64_t *result) {
    const double q[] = {0.5, 0.9};
    st_rolling_request request;
    st_rolling_request_init(&request, 1, LENGTH, variant % 3 == 1 ? 30000 : 200000, 1 + variant % 2);
    request.dtype = dtype;
    request.center = variant % 2;
    request.min_count = 10;
    return st_rolling_quantiles(context, &request, input, q, result);
}

static st_status expanding_ranks(st_context *context, st_dtype dtype, int variant, uint64_t *result) {
    st_moving_request request;
    st_moving_request_init(&request, 1, LENGTH, LENGTH);
    request.dtype = dtype;
    return st_moving_ranks(context, &request, input, ST_TIES_AVERAGE, variant % 2, 0, (double *)result);
}

static void test_long_windows(void **state) {
    (void)state;
    compare_threads(long_windows, ST_F64, 7);
    compare_threads(long_windows, ST_I32, 13);
    compare_threads(expanding_ranks, ST_F32, ST_DATA_COUNT);
}

/* A failed addition must leave the sketch empty. */
static st_status sketch(st_context *context, st_dtype dtype, int variant, uint64_t *result) {
    st_sketch *made = NULL;
    st_sketch_info info = {.struct_size = sizeof info};
    st_status status = st_sketch_open(context, 0.1, &made);
    if (status != ST_OK) return status;
    status = variant % 2 == 0 ? st_sketch_add(made, dtype, input, LENGTH, 1) : st_sketch_add(made, dtype, input + LENGTH - 1, LENGTH, -1);
    assert_int_equal(st_sketch_get_info(made, &info), ST_OK);
    assert_int_equal(info.count, status == ST_OK ? LENGTH : 0);
    if (status == ST_OK) status = st_sketch_to_bytes(made, result + 1, LENGTH, (int64_t *)result);
    st_sketch_close(made);
    return status;
}

static st_status add_to_sketch(st_context *context, const st_host *host) {
    (void)host;
    return sketch(context, ST_F64, 0, results[0]);
}

static void test_sketches(void **state) {
    (void)state;
    compare_threads(sketch, ST_F64, 1);
    st_random_fill(&source, ST_F64, ST_DATA_NORMAL, input, LENGTH);
    st_sweep_allocations(
        &(st_allocation_sweep){.options = {.struct_size = sizeof(st_context_options), .threads = 3}, NULL, add_to_sketch, results[0], 256});
}

static atomic_int is_finished;

/* Replaces stretches of the input by numbers of another scale, by ties or by NaN. */
static void *change_input(void *unused) {
    static const st_data kinds[] = {ST_DATA_NORMAL, ST_DATA_EQUAL, ST_DATA_BITS, ST_DATA_NAN};
    st_random random;
    st_random_seed(&random, 2);
    while (!atomic_load(&is_finished))
        st_random_fill(&random, ST_F64, kinds[st_random_below(&random, 4)], input + st_random_below(&random, LENGTH - 4096), 4096);
    return unused;
}

/* The values are unspecified, but calls succeed, and indices are columns of the row or -1. */
static void test_a_row_that_changes(void **state) {
    (void)state;
#if defined(__SANITIZE_THREAD__)
    print_message("skipped: ThreadSanitizer would report the intended race\n");
    skip();
#endif
    double q[99];
    for (int i = 0; i < 99; i++) q[i] = (i + 1) / 100.0;
    pthread_t writer;
    int failures = 0;
    assert_int_equal(pthread_create(&writer, NULL, change_input, NULL), 0);
    for (int round = 0; round < 24 / ST_SLOWER; round++) {
        st_context *context = contexts[round % CONTEXTS];
        st_quantile_request request;
        st_quantile_request_init(&request, 1, LENGTH, round % 3 == 0 ? 7 : 99);
        request.dtype = ST_F64;
        request.nan = ST_QUANTILE_NAN_OMITTED;
        failures += st_quantiles(context, &request, input, q, results[0]) != ST_OK;
        failures += st_topk(context, ST_F64, input, 1, LENGTH, LENGTH / 8, results[0], (int64_t *)results[1]) != ST_OK;
        for (int i = 0; i < LENGTH / 8; i++) failures += results[1][i] + 1 > LENGTH;
    }
    atomic_store(&is_finished, 1);
    pthread_join(writer, NULL);
    assert_int_equal(failures, 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_large_k),          cmocka_unit_test(test_bands),
                                       cmocka_unit_test(test_column_quantiles), cmocka_unit_test(test_long_windows),
                                       cmocka_unit_test(test_sketches),         cmocka_unit_test(test_a_row_that_changes)};
    return cmocka_run_group_tests(tests, open_contexts, close_contexts);
}
