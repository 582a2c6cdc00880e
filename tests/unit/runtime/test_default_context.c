/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_default_context.c - the calls that accept a NULL context. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine/cpu_context.h"
#include "spiraltorch/quantile.h"
#include "spiraltorch/rank.h"

enum { THREADS = 4, LENGTH = 60000, K = 5 };

static const float few[5] = {4, 1, 3, 9, 5};

static void *find_top(void *top) { return st_topk(NULL, ST_F32, few, 1, 5, 2, top, NULL) == ST_OK ? top : NULL; }

/* This runs first, so the threads race to make the default context. An invalid setting shows that it reads none. */
static void test_first_calls_from_several_threads(void **state) {
    (void)state;
    pthread_t threads[THREADS];
    float tops[THREADS][2];
    setenv("ST_NUM_THREADS", "many", 1);
    for (int i = 0; i < THREADS; i++) assert_int_equal(pthread_create(&threads[i], NULL, find_top, tops[i]), 0);
    for (int i = 0; i < THREADS; i++) {
        void *result;
        assert_int_equal(pthread_join(threads[i], &result), 0);
        assert_non_null(result);
        assert_true(tops[i][0] == 9 && tops[i][1] == 5);
    }
    unsetenv("ST_NUM_THREADS");
}

static void test_results_equal_those_of_a_context(void **state) {
    (void)state;
    static double x[LENGTH], values[2][LENGTH];
    static int64_t indices[2][LENGTH];
    st_context *contexts[2] = {NULL, NULL};
    assert_int_equal(st_context_create(NULL, &contexts[1]), ST_OK);
    for (int64_t i = 0; i < LENGTH; i++) x[i] = (double)(i * 7919 % 10007);
    for (int64_t cols = 6; cols <= LENGTH; cols *= 10) {
        const int64_t rows = LENGTH / cols;
        for (int i = 0; i < 2; i++) assert_int_equal(st_quantile(contexts[i], ST_F64, x, rows, cols, 0.3, values[i]), ST_OK);
        assert_memory_equal(values[0], values[1], (size_t)rows * sizeof(double));
        for (int i = 0; i < 2; i++) assert_int_equal(st_midk(contexts[i], ST_F64, x, rows, cols, K, NULL, indices[i]), ST_OK);
        assert_memory_equal(indices[0], indices[1], (size_t)(rows * K) * sizeof(int64_t));
    }
    st_context_destroy(contexts[1]);
}

/* The default context is never destroyed, so what it kept would never be freed. */
static void test_no_scratch_is_kept(void **state) {
    (void)state;
    st_context *context = st_context_or_default(NULL);
    void *scratch = st_scratch_acquire(context, 1 << 20);
    assert_non_null(scratch);
    st_scratch_release(context, scratch);
    assert_null(atomic_load(&context->scratch));
}

static void test_errors_name_the_argument(void **state) {
    (void)state;
    float median;
    st_quantile_request request;
    assert_int_equal(st_quantile(NULL, ST_F32, few, 1, 5, 50, &median), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "q[0] is 50"));
    st_quantile_request_init(&request, 1, 5, 1);
    request.device = "cuda:0";
    assert_int_equal(st_quantiles(NULL, &request, few, &(double){0.5}, &median), ST_E_DEVICE);
    assert_non_null(strstr(st_last_message(), "use one of \"auto\", \"cpu\""));
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_first_calls_from_several_threads),
                                       cmocka_unit_test(test_results_equal_those_of_a_context), cmocka_unit_test(test_no_scratch_is_kept),
                                       cmocka_unit_test(test_errors_name_the_argument)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
