/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_tune_threads.c - st_tune measures with the threads of the plan, so that a context with several uses the result. */
#define _GNU_SOURCE /* setenv */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/resources.h"
#include "spiraltorch/spiraltorch.h"
#include "temporary_file.h"
#include "tuner/result_store.h"

enum { ROWS = 4, COLS = 300, K = 5, CONTEXT_THREADS = 4 };

static float x[ROWS * COLS], values[ROWS * K];

static int is_stored_for(st_context *context, int32_t threads) {
    st_survey_device device = {.struct_size = sizeof device};
    const st_survey_cell cell = {ST_TOPK, ST_F32, threads, ROWS, COLS, K};
    st_survey_finding finding;
    assert_int_equal(st_survey_device_of(context, "cpu", &device), ST_OK);
    assert_int_equal(st_find_stored(&st_resources_of(NULL)->host, &device, &cell, &finding), ST_OK);
    return finding.n > 0;
}

static void tune_with(int32_t request_threads, int32_t expected_threads) {
    char home[256];
    st_temporary_folder(home);
    setenv("SPIRALTORCH_HOME", home, 1);

    st_context *context = NULL;
    const st_context_options options = {.struct_size = sizeof options, .threads = CONTEXT_THREADS};
    assert_int_equal(st_context_create(&options, &context), ST_OK);

    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, ROWS, COLS, K);
    request.threads = request_threads;
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = x, .values = values};
    assert_int_equal(st_unit_normal(ST_F32, ROWS, COLS, x), ST_OK);

    st_plan plan;
    assert_int_equal(st_plan_request(context, &request, "cpu", NULL, &plan), ST_OK);
    assert_int_equal(st_tune(context, &plan, &buffers, 0.01), ST_OK);
    assert_int_equal(plan.source, ST_SOURCE_TABLE);
    for (int32_t threads = 1; threads <= CONTEXT_THREADS; threads++)
        assert_int_equal(is_stored_for(context, threads), threads == expected_threads);

    assert_int_equal(st_plan_request(context, &request, "cpu", NULL, &plan), ST_OK);
    assert_int_equal(plan.source, ST_SOURCE_TABLE);
    st_context_destroy(context);
    st_remove_folder(home);
}

static void test_the_threads_of_the_context_are_measured(void **state) {
    (void)state;
    tune_with(0, CONTEXT_THREADS);
}

static void test_a_request_may_have_fewer(void **state) {
    (void)state;
    tune_with(2, 2);
    tune_with(1, 1);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_threads_of_the_context_are_measured),
                                       cmocka_unit_test(test_a_request_may_have_fewer)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
