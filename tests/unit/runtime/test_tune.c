/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_tune.c - st_tune. No test depends on which kernel wins a race: those that need a known winner store it beforehand. */
#define _GNU_SOURCE /* setenv, nanosleep */
#include <math.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "allocation_sweep.h"
#include "base/resources.h"
#include "failing_host.h"
#include "rank/call_form.h"
#include "spiraltorch/spiraltorch.h"
#include "temporary_file.h"
#include "tuner/result_store.h"

enum { ROWS = 4, COLS = 300, K = 5 };

static const double seconds = 0.01;
static const int64_t lengths[ROWS] = {COLS, 40, 7, 100};
static float x[ROWS * COLS], values[ROWS * K];
static int64_t indices[ROWS * K];
static st_rank_request request;
static st_rank_buffers buffers;
static st_context *context;
static char home[256];

static st_context *new_context(int32_t heuristics) {
    st_context *made;
    assert_int_equal(st_context_create(&(st_context_options){sizeof(st_context_options), 1, .heuristics = heuristics}, &made), ST_OK);
    return made;
}

static int set_up(void **state) {
    (void)state;
    st_temporary_folder(home);
    setenv("SPIRALTORCH_HOME", home, 1);
    context = new_context(ST_HEURISTICS_ALL);
    st_rank_request_init(&request, ST_TOPK, ROWS, COLS, K);
    buffers = (st_rank_buffers){.struct_size = sizeof buffers, .input = x, .values = values, .indices = indices};
    return st_unit_normal(ST_F32, ROWS, COLS, x);
}

static int tear_down(void **state) {
    (void)state;
    st_context_destroy(context);
    st_remove_folder(home);
    return 0;
}

static st_plan plan_on(st_context *planner, const char *device) {
    st_plan plan;
    assert_int_equal(st_plan_request(planner, &request, device, NULL, &plan), ST_OK);
    return plan;
}

static st_plan tuned_on(st_context *planner, const char *device) {
    st_plan plan = plan_on(planner, device);
    if (st_tune(planner, &plan, &buffers, seconds) != ST_OK) fail_msg("%s", st_last_message());
    return plan;
}

static void assert_runs_right(const st_plan *plan) {
    int64_t expected[ROWS * K];
    assert_int_equal(st_rank(NULL, &request, &buffers), ST_OK);
    memcpy(expected, indices, sizeof expected);
    memset(indices, 0, sizeof indices);
    assert_int_equal(st_execute_rank(context, plan, &buffers), ST_OK);
    assert_memory_equal(indices, expected, sizeof expected);
}

/* ---- Stored results ---- */

static st_survey_device cpu_in_form(void) {
    st_survey_device device = {.struct_size = sizeof device};
    assert_int_equal(st_survey_device_of(context, "cpu", &device), ST_OK);
    st_append_form(device.device, sizeof device.device, st_form_of(&request, buffers.lengths != NULL));
    return device;
}

static st_survey_cell cell_of_request(void) { return (st_survey_cell){request.kind, request.dtype, 1, ROWS, request.cols, K}; }

static st_survey_finding stored(void) {
    const st_survey_device device = cpu_in_form();
    const st_survey_cell cell = cell_of_request();
    st_survey_finding finding;
    assert_int_equal(st_find_stored(&st_resources_of(NULL)->host, &device, &cell, &finding), ST_OK);
    assert_true(finding.n > 0);
    return finding;
}

/* Stores a winner whose kernel is neither the default nor `other`, as a build without a JSON parser would. Returns its plan. */
static st_plan store_winner(const char *other) {
    const st_survey_device device = cpu_in_form();
    const st_plan usual = plan_on(NULL, "cpu");
    st_plan_family families[ST_RACE_MOST], *family = families;
    st_plan plan;
    int32_t count;
    assert_int_equal(st_plan_families(context, &request, NULL, families, ST_RACE_MOST, &count), ST_OK);
    while (family < families + count && (strcmp(family->kernel, usual.kernel) == 0 || strcmp(family->kernel, other) == 0)) family++;
    assert_true(family < families + count);
    const st_survey_finding finding = {sizeof finding, cell_of_request(), family->choice, .n = 10, .mean_log_ns = 5, .gain = 1};
    assert_int_equal(st_store_finding(&st_resources_of(NULL)->host, &device, &finding), ST_OK);
    assert_int_equal(st_plan_with_choice(context, &request, "cpu", &family->choice, &plan), ST_OK);
    return plan;
}

static void test_each_form_is_measured_once_and_stored(void **state) {
    (void)state;
    for (int form = 0; form < 4; form++) {
        request.kind = ST_TOPK + form % 3;
        request.dtype = form == 3 ? ST_I16 : ST_F32;
        request.order = form % 2 == 0 ? ST_SORTED : ST_UNSORTED;
        buffers.lengths = form < 2 ? NULL : lengths;
        const st_plan plan = tuned_on(context, NULL);
        const st_survey_finding first = stored();
        assert_true(plan.source == ST_SOURCE_TABLE && plan.automatic == 1);
        assert_memory_equal(&plan.choice, &first.choice, sizeof plan.choice);
        assert_runs_right(&plan);
        for (int32_t heuristics = ST_HEURISTICS_ALL; heuristics <= ST_HEURISTICS_NONE; heuristics++) {
            st_context *later = new_context(heuristics);
            assert_string_equal(tuned_on(later, "cpu").kernel, plan.kernel);
            assert_true(stored().mean_log_ns == first.mean_log_ns);
            st_context_destroy(later);
        }
    }
}

static void test_the_context_plans_with_the_winner(void **state) {
    (void)state;
    st_plan plan;
    const st_plan winner = store_winner("");
    assert_int_equal(plan_on(context, NULL).source, ST_SOURCE_FALLBACK); /* which is now in the plan cache */
    assert_string_equal(tuned_on(context, NULL).kernel, winner.kernel);
    assert_string_equal(plan_on(context, NULL).kernel, winner.kernel);
    assert_int_equal(st_plan_for(context, &request, NULL, &plan), ST_OK);
    assert_string_equal(plan.kernel, winner.kernel);
    assert_int_equal(st_context_set_rules(context, "none", NULL, 0), ST_OK);
    assert_string_equal(plan_on(context, NULL).kernel, winner.kernel);
    for (int axis = 0; axis < 3; axis++) {
        st_rank_request_init(&request, ST_TOPK, ROWS + (axis == 0), COLS - (axis == 1), K - (axis == 2));
        assert_int_equal(plan_on(context, NULL).source, ST_SOURCE_FALLBACK);
    }
}

static const char *kernel_that_runs(void) {
    static st_trace trace;
    trace = (st_trace){.struct_size = sizeof trace};
    assert_int_equal(st_trace_begin(&trace), ST_OK);
    assert_int_equal(st_rank(context, &request, &buffers), ST_OK);
    st_trace_end();
    return trace.kernel;
}

static void test_lengths_have_their_own_winner(void **state) {
    (void)state;
    const st_plan of_whole_rows = store_winner("");
    (void)tuned_on(context, NULL);
    buffers.lengths = lengths;
    assert_string_equal(kernel_that_runs(), of_whole_rows.kernel);
    const st_plan of_lengths = store_winner(of_whole_rows.kernel);
    assert_string_equal(tuned_on(context, NULL).kernel, of_lengths.kernel);
    assert_string_equal(kernel_that_runs(), of_lengths.kernel);
    buffers.lengths = NULL;
    assert_string_equal(kernel_that_runs(), of_whole_rows.kernel);
}

static void test_whole_rows_hide_no_installed_result_for_lengths(void **state) {
    (void)state;
    buffers.lengths = lengths;
    const st_plan of_lengths = tuned_on(context, NULL);
    assert_int_equal(st_context_reload(context), ST_OK);
    (void)tuned_on(context, NULL); /* a build without a JSON parser has installed no table */
    buffers.lengths = NULL;
    const st_plan of_whole_rows = store_winner(of_lengths.kernel);
    assert_string_equal(tuned_on(context, NULL).kernel, of_whole_rows.kernel);
    buffers.lengths = lengths;
    assert_string_equal(kernel_that_runs(), of_lengths.kernel);
    const st_survey_finding finding = stored();
    assert_memory_equal(&finding.choice, &of_lengths.choice, sizeof finding.choice);
}

static void test_rules_and_tables_are_kept(void **state) {
    (void)state;
    static const char rules[] = "mk: 3";
    static const char text[] = "[{\"rows\": 2, \"cols_min\": 1000, \"cols_max\": 9000, \"k_max\": 9, \"sg\": %s, \"mk\": 0}]";
    char json[sizeof text + 8];
    st_table *table;
    snprintf(json, sizeof json, text, plan_on(context, "cpu").caps.subgroup ? "true" : "false");
    const st_status status = st_table_read_text(NULL, json, strlen(json), "own", &table, NULL);
    if (status == ST_E_UNSUPPORTED) skip(); /* this build has no JSON parser */
    assert_int_equal(st_context_set_table(context, table, 1), ST_OK);
    st_table_close(table);
    assert_int_equal(st_context_set_rules(context, "own", rules, strlen(rules)), ST_OK);
    const st_plan plan = tuned_on(context, "cpu");
    assert_true(plan.source == ST_SOURCE_DSL && plan.choice.mk == 3);
    assert_int_equal(st_context_set_rules(context, "none", NULL, 0), ST_OK);
    request.cols = request.row_stride = 5000;
    assert_int_equal(plan_on(context, "cpu").source, ST_SOURCE_TABLE);
}

static void test_a_result_that_cannot_be_stored_is_used(void **state) {
    (void)state;
    st_failing_host failing;
    st_context *own;
    st_failing_host_open(&failing, 0);
    setenv("SPIRALTORCH_HOME", "/dev/null/none", 1);
    assert_int_equal(st_context_create(&(st_context_options){sizeof(st_context_options), 1, .host = &failing.host}, &own), ST_OK);
    failing.warnings = 0;
    assert_int_equal(tuned_on(own, NULL).source, ST_SOURCE_TABLE);
    assert_non_null(strstr(st_last_message(), "the tuning result is not stored: "));
    assert_true(failing.warnings >= 1); /* the race may also have rejected a plan */
    failing.warnings = 0;
    assert_int_equal(tuned_on(own, NULL).source, ST_SOURCE_TABLE);
    assert_int_equal(failing.warnings, 0); /* the second call did not measure */
    st_context_destroy(own);
    assert_true(st_failing_host_close(&failing));
}

/* ---- Another device ---- */

static int32_t wrong_wg; /* of the candidate that gives wrong answers */

static int32_t two_candidates(void *self, const st_rank_request *of, const st_device_caps *caps, st_choice *choices, int32_t capacity) {
    (void)self, (void)of, (void)caps;
    for (int32_t i = 0; i < 2 && i < capacity; i++) choices[i] = (st_choice){.mk = ST_MK_SHARED, .mkd = ST_MKD_HEAP, .wg = i + 1};
    return 2;
}

static st_status run_own(void *self, const st_plan *plan, const st_rank_buffers *arrays, const st_backend_services *services) {
    (void)self, (void)services;
    const st_status status = st_rank(NULL, &plan->request, arrays);
    if (plan->choice.wg == wrong_wg) *(int64_t *)arrays->indices ^= 1;
    return status;
}

static void test_wrong_kernels_of_another_device(void **state) {
    (void)state;
    st_backend backend = {.struct_size = sizeof backend, .name = "own", .candidates = two_candidates, .run = run_own};
    assert_int_equal(st_register_backend(context, &backend), ST_OK);
    st_plan plan = plan_on(context, "own");
    wrong_wg = plan.choice.wg;
    assert_int_equal(st_tune(context, &plan, &buffers, seconds), ST_E_DEVICE);
    wrong_wg = 3 - wrong_wg;
    plan = tuned_on(context, "own");
    assert_true(plan.source == ST_SOURCE_TABLE && plan.choice.wg != wrong_wg && strcmp(plan.device, "own") == 0);
    assert_int_equal(st_count_files(home), 0);
    assert_int_equal(plan_on(context, "cpu").source, ST_SOURCE_FALLBACK);
    backend.name = "twin"; /* with the same caps */
    assert_int_equal(st_register_backend(context, &backend), ST_OK);
    assert_int_equal(plan_on(context, "twin").source, ST_SOURCE_FALLBACK);
}

/* ---- Threads and errors ---- */

enum { TUNERS = 3 };
static atomic_int finished_tuners;

static void *tune_one_plan(void *plan) {
    const st_status status = st_tune(context, plan, &buffers, seconds);
    atomic_fetch_add(&finished_tuners, 1);
    return status == ST_OK ? plan : NULL;
}

static void test_other_threads_may_use_the_context(void **state) {
    (void)state;
    pthread_t threads[TUNERS];
    st_plan plans[TUNERS], plan;
    for (int i = 0; i < TUNERS; i++) {
        assert_int_equal(st_plan_rank(context, ST_TOPK + i, ROWS, COLS, K, NULL, &plans[i]), ST_OK);
        assert_int_equal(pthread_create(&threads[i], NULL, tune_one_plan, &plans[i]), 0);
    }
    while (atomic_load(&finished_tuners) < TUNERS) {
        assert_int_equal(st_plan_for(context, &request, NULL, &plan), ST_OK);
        assert_runs_right(&plan);
        nanosleep(&(struct timespec){.tv_nsec = 100000}, NULL);
    }
    for (int i = 0; i < TUNERS; i++) {
        void *result;
        assert_int_equal(pthread_join(threads[i], &result), 0);
        request.kind = ST_TOPK + i;
        assert_true(result != NULL && stored().n > 0 && plan_on(context, NULL).source == ST_SOURCE_TABLE);
    }
}

static void assert_refused(double time, st_status expected, const char *words) {
    const st_plan before = plan_on(context, "cpu");
    st_plan plan = before;
    assert_int_equal(st_tune(context, &plan, &buffers, time), expected);
    if (strstr(st_last_message(), words) == NULL) fail_msg("\"%s\" lacks \"%s\"", st_last_message(), words);
    assert_int_equal(plan.source, before.source);
}

static void test_errors_name_the_argument(void **state) {
    (void)state;
    st_plan plan = plan_on(context, "cpu");
    assert_int_equal(st_tune(context, NULL, &buffers, seconds), ST_E_ARGUMENT);
    assert_int_equal(st_tune(context, &plan, NULL, seconds), ST_E_ARGUMENT);
    assert_refused(0, ST_E_ARGUMENT, "seconds");
    assert_refused((double)NAN, ST_E_ARGUMENT, "seconds");
    buffers.lengths = (const int64_t[ROWS]){1, COLS + 1};
    assert_refused(seconds, ST_E_ARGUMENT, "lengths[1]");
    buffers.input = NULL;
    assert_refused(seconds, ST_E_ARGUMENT, "input is NULL");
    request.k = 0; /* nothing is selected, so there is nothing to tune */
    assert_int_equal(tuned_on(context, "cpu").source, ST_SOURCE_FALLBACK);
    buffers.row_list = lengths;
    assert_refused(seconds, ST_E_UNSUPPORTED, "row_list");
    request.row_stride = 1;
    assert_refused(seconds, ST_E_UNSUPPORTED, "strides");
    st_rank_request_init(&request, ST_WINDOW, ROWS, COLS, K);
    assert_refused(seconds, ST_E_UNSUPPORTED, "ST_WINDOW");
    assert_int_equal(st_count_files(home), 0);
}

static st_choice swept;

static st_status tune_with_failures(st_context *own, const st_host *host) {
    st_plan plan;
    (void)host;
    st_status status = st_plan_request(own, &request, "cpu", NULL, &plan);
    if (status == ST_OK) status = st_tune(own, &plan, &buffers, seconds);
    if (status == ST_OK) swept = plan.choice;
    return status;
}

static void test_failed_allocations_leak_nothing(void **state) {
    (void)state;
    const st_context_options options = {sizeof options, 1, .heuristics = ST_HEURISTICS_NONE};
    (void)store_winner("");
    st_sweep_allocations(&(st_allocation_sweep){options, .call = tune_with_failures, .result = &swept, .result_bytes = sizeof swept});
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_each_form_is_measured_once_and_stored),  TEST(test_the_context_plans_with_the_winner),
        TEST(test_lengths_have_their_own_winner),          TEST(test_rules_and_tables_are_kept),
        TEST(test_a_result_that_cannot_be_stored_is_used), TEST(test_wrong_kernels_of_another_device),
        TEST(test_other_threads_may_use_the_context),      TEST(test_errors_name_the_argument),
        TEST(test_failed_allocations_leak_nothing),        TEST(test_whole_rows_hide_no_installed_result_for_lengths)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
