/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_lane_methods.c - the merge tree and the deviations in SIMD lanes against sorted blocks, on every instruction set that has them. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "dirty_host.h"
#include "random_elements.h"
#include "rank/element_number.h"
#include "rolling/moving_job.h"
#include "rolling/rolling_checks.h"
#include "rolling/tree_kernels.h"

enum { MAX_ELEMENTS = 1 << 16, QUANTILES = 2 };

static const char *const disabled[] = {"", "avx512", "avx2", "avx2,neon"};
enum { CONTEXTS = sizeof disabled / sizeof disabled[0] };

static st_context *contexts[CONTEXTS];
static uint64_t input[MAX_ELEMENTS], wanted[QUANTILES * MAX_ELEMENTS], found[QUANTILES * MAX_ELEMENTS];
static double q[QUANTILES] = {0.5};
static st_random generator;

static int open_contexts(void **state) {
    (void)state;
    st_random_seed(&generator, 1);
    for (int i = 0; i < CONTEXTS; i++) {
        const st_context_options options = {
            .struct_size = sizeof options, .host = &st_dirty_host, .threads = 2, .cpu_disable = disabled[i], .wgpu_library = "none"};
        if (st_context_create(&options, &contexts[i]) != ST_OK) return 1;
    }
    return 0;
}

static int close_contexts(void **state) {
    (void)state;
    for (int i = 0; i < CONTEXTS; i++) st_context_destroy(contexts[i]);
    return 0;
}

static int64_t between(int64_t low, int64_t high) { return st_random_between(&generator, low, high); }

/* A job on contiguous rows, whose windows end `after` columns after their own. */
static st_moving_job new_job(st_dtype dtype, int32_t method, int64_t rows, int64_t cols, int64_t window, int64_t after) {
    st_moving_job job = {.rolling = {.resources = st_resources_of(contexts[0]),
                                     .before = window - 1 - after,
                                     .after = after,
                                     .window = window,
                                     .outputs = cols,
                                     .result = st_quantile_dtype(dtype, method),
                                     .input = (const char *)input,
                                     .q = q},
                         .bounds = {.cols = cols, .before = window - 1 - after, .after = after},
                         .statistic = &st_mad_statistic,
                         .scale = 1};
    assert_true(rows * cols <= MAX_ELEMENTS && window <= cols);
    st_rolling_request_init(&job.rolling.request, rows, cols, window, 1);
    job.rolling.request.dtype = dtype;
    job.rolling.request.method = method;
    job.rolling.request.min_count = 1;
    assert_int_equal(st_rolling_check_request(&job.rolling), ST_OK);
    return job;
}

static size_t result_bytes(const st_rolling_job *job) {
    return (size_t)(job->request.count * job->request.value_stride * job->result_size);
}

/* Floats that are zeros of both signs, infinities or NaN about as often as other numbers. */
static void fill_special(st_dtype dtype, int64_t count) {
    static const double special[] = {0.0, -0.0, 0.0, -0.0, 1, -1, 0.1, INFINITY, -INFINITY, NAN};
    const int64_t kinds = between(4, 10);
    for (int64_t i = 0; i < count; i++) st_element_store(dtype, (char *)input + i * st_dtype_size(dtype), special[between(0, kinds - 1)]);
}

static void check_tree(st_rolling_job *job) {
    job->values = memset(wanted, 0x55, result_bytes(job));
    assert_int_equal(st_rolling_long_windows(job), ST_OK);
    for (int i = 0; i < CONTEXTS; i++) {
        job->resources = st_resources_of(contexts[i]);
        job->values = memset(found, 0x55, result_bytes(job));
        const int has_tree = job->resources->isa != ST_ISA_PORTABLE;
        assert_int_equal(st_rolling_tree_windows(job), has_tree ? ST_OK : ST_UNFINISHED);
        if (has_tree && memcmp(found, wanted, result_bytes(job)) != 0)
            fail_msg("dtype %d, method %d, q %g, window %lld, without \"%s\"", job->request.dtype, job->request.method, q[1],
                     (long long)job->window, disabled[i]);
    }
}

static void check_random_tree(int64_t rows, int64_t cols, int64_t window) {
    const st_dtype dtype = (st_dtype)between(ST_F32, between(0, 1) ? ST_BF16 : ST_U64);
    const int rounds_as_pandas = dtype == ST_F64 && between(0, 1);
    const int32_t method = (int32_t)between(ST_QUANTILE_LINEAR, rounds_as_pandas ? ST_QUANTILE_NEAREST : ST_QUANTILE_NORMAL_UNBIASED);
    st_rolling_job job = new_job(dtype, method, rows, cols, window, between(0, 1) * between(0, window - 1)).rolling;
    st_rolling_request *request = &job.request;
    job.rounds_as_pandas = rounds_as_pandas;
    request->count = QUANTILES;
    q[1] = (double)between(0, 30) / 30;
    if (st_is_float(job.result) && between(0, 2) > 0) request->min_count = between(0, 1) ? window : between(1, window);
    if (between(0, 2) == 0) {
        request->row_stride = 1;
        request->col_stride = rows;
    }
    if (between(0, 2) == 0) {
        request->value_row_stride = 1;
        request->value_col_stride = rows;
    }
    if (rows * cols <= MAX_ELEMENTS / 2 && window % 3 == 0) { /* outputs with gaps */
        request->value_row_stride *= 2;
        request->value_col_stride *= 2;
        request->value_stride *= 2;
    }
    if (st_is_float(dtype) && between(0, 1))
        fill_special(dtype, rows * cols);
    else
        st_random_fill_any(&generator, dtype, input, (size_t)(rows * cols));
    check_tree(&job);
}

/* Each count of common elements takes other merges. */
static void test_tree_of_every_short_window(void **state) {
    (void)state;
    for (int64_t window = ST_MIN_TREE_WINDOW; window <= 130; window++)
        for (int i = 0; i < (window < 16 ? 20 : 3); i++) check_random_tree(between(1, 2), between(window, 5000), window);
}

static void test_tree_of_long_windows(void **state) {
    (void)state;
    for (int64_t power = 256; power <= 1024; power *= 2)
        for (int64_t window = power - 3; window <= st_rolling_min(power, ST_MAX_TREE_WINDOW); window++) check_random_tree(1, 30000, window);
    for (int i = 0; i < 20; i++) check_random_tree(1, between(1022, 20000), between(131, 1022));
}

static void test_tree_across_rows(void **state) {
    (void)state;
    for (int i = 0; i < 150; i++) {
        const int64_t cols = between(3, 400);
        check_random_tree(between(2, 70), cols, between(3, st_rolling_min(cols, 80)));
    }
}

static void test_tree_serves_only_its_windows(void **state) {
    (void)state;
    st_rolling_job job = new_job(ST_F32, ST_QUANTILE_LINEAR, 1, MAX_ELEMENTS, ST_MIN_TREE_WINDOW - 1, 0).rolling;
    assert_int_equal(st_rolling_tree_windows(&job), ST_UNFINISHED);
    job = new_job(ST_F32, ST_QUANTILE_LINEAR, 1, MAX_ELEMENTS, ST_MAX_TREE_WINDOW + 1, 0).rolling;
    assert_int_equal(st_rolling_tree_windows(&job), ST_UNFINISHED);
    if (job.resources->isa == ST_ISA_PORTABLE) return;
    job = new_job(ST_F64, ST_QUANTILE_LINEAR, 1, MAX_ELEMENTS, 252, 0).rolling;
    assert_true(st_rolling_tree_time(&job) < 30 * MAX_ELEMENTS);
    const double per_element = st_rolling_tree_time(&job) / MAX_ELEMENTS;
    job = new_job(ST_F64, ST_QUANTILE_LINEAR, 1, 252, 252, 0).rolling; /* all lanes but one would be idle */
    const double lanes = job.resources->isa == ST_ISA_SIMD128 ? 2 : 4; /* or more */
    assert_true(st_rolling_tree_time(&job) / 252 > 0.75 * lanes * per_element);
}

static void check_deviations(st_moving_job *job) {
    st_rolling_job *rolling = &job->rolling;
    rolling->window = 0;
    rolling->values = (char *)wanted;
    assert_int_equal(st_moving_blocks(job), ST_OK);
    for (int i = 0; i < CONTEXTS; i++) {
        rolling->resources = st_resources_of(contexts[i]);
        if (!st_suits_lanes(job, rolling->request.window, rolling->request.cols)) continue;
        rolling->values = memset(found, 0x55, result_bytes(rolling));
        assert_int_equal(st_moving_lanes(job), ST_OK);
        assert_true(memcmp(found, wanted, result_bytes(rolling)) == 0);
    }
}

static void test_deviations_with_any_share_of_nan(void **state) {
    (void)state;
    for (int64_t window = 1; window <= 48; window++)
        for (int i = 0; i < 4; i++) {
            const st_dtype dtype = i % 2 ? ST_F32 : ST_F64;
            st_moving_job job = new_job(dtype, ST_QUANTILE_LINEAR, 2, between(4 * window, 3000), window, between(0, window - 1));
            job.rolling.request.min_count = between(1, window);
            job.scale = i == 1 ? 0.6745 : 1;
            for (int64_t at = 0; at < job.rolling.request.value_stride; at++) {
                const double number = (double)between(-window, window) * (between(0, 1) ? 0.1 : -0.1); /* with ties, and both zeros */
                st_element_store(dtype, (char *)input + at * job.rolling.size, between(0, 9) < i * i ? (double)NAN : number);
            }
            check_deviations(&job);
        }
}

static void test_the_longest_deviations_decline_nan(void **state) {
    (void)state;
    for (int i = 0; i < CONTEXTS; i++) {
        st_moving_job job = new_job(ST_F64, ST_QUANTILE_LINEAR, 1, 9000, 1, 0);
        job.rolling.resources = st_resources_of(contexts[i]);
        int64_t window = 1;
        while (st_suits_lanes(&job, window + 1, 9000)) window++;
        job = new_job(ST_F64, ST_QUANTILE_LINEAR, 1, 9000, window, 0);
        st_random_fill(&generator, ST_F64, ST_DATA_NORMAL, input, 9000);
        check_deviations(&job);
        job.rolling.resources = st_resources_of(contexts[i]);
        st_element_store(ST_F64, &input[8999], NAN);
        job.lanes_decline_nan = 1;
        assert_int_equal(st_moving_lanes(&job), ST_UNFINISHED);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_tree_of_every_short_window),
        cmocka_unit_test(test_tree_of_long_windows),
        cmocka_unit_test(test_tree_across_rows),
        cmocka_unit_test(test_tree_serves_only_its_windows),
        cmocka_unit_test(test_deviations_with_any_share_of_nan),
        cmocka_unit_test(test_the_longest_deviations_decline_nan),
    };
    return cmocka_run_group_tests(tests, open_contexts, close_contexts);
}
