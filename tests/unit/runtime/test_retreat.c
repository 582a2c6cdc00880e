/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_retreat.c - Self-Rewrite checks its winners, withdraws rules that turn slow, and explains both. All timings are simulated. */
#define _GNU_SOURCE /* setenv and usleep */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/cancellation.h"
#include "base/splitmix.h"
#include "deadline.h"
#include "engine/context_state.h"
#include "online/learner_state.h"
#include "simulated_calls.h"
#include "spiraltorch/learn.h"
#include "spiraltorch/plan.h"
#include "spiraltorch/table.h"
#include "temporary_file.h"

enum { ROWS = 8, COLS = 4096, K = 10 };

/* On it, the heap kernel is faster than the default at first, and all others are slower. */
typedef struct machine {
    char folder[256];
    st_context *context;
    st_plan plan;
    st_choice fallback;
    double default_ns, heap_ns;
    int is_noisy, rejects;
    uint64_t random;
    int64_t heap_calls, checks;
    double call_ns, audit_ns;
} machine;

static machine here;
static _Atomic int is_checking;

static void check_winner(void *user, const st_plan *winner, const st_choice *unlearned, char reason[ST_SETBACK_BYTES]) {
    (void)user, (void)winner, (void)unlearned;
    here.checks++;
    snprintf(reason, ST_SETBACK_BYTES, "%s", here.rejects ? "too slow on ascending data" : "");
}

static void check_until_stopped(void *user, const st_plan *winner, const st_choice *unlearned, char reason[ST_SETBACK_BYTES]) {
    (void)user, (void)winner, (void)unlearned;
    is_checking = 1;
    ST_WAIT_UNTIL(st_is_stopped(), usleep(200));
    snprintf(reason, ST_SETBACK_BYTES, "stopped");
    is_checking = 0;
}

/* Starts a new run of the application, which loads the rules that were saved. */
static void restart(void) {
    const st_context_options options = {.struct_size = sizeof options, .threads = 1};
    st_rank_request request;
    st_context_destroy(here.context);
    assert_int_equal(st_context_create(&options, &here.context), ST_OK);
    assert_non_null(here.context->learner);
    here.context->learner->setup.check_winner = check_winner;
    st_rank_request_init(&request, ST_TOPK, ROWS, COLS, K);
    assert_int_equal(st_plan_request(here.context, &request, "cpu", NULL, &here.plan), ST_OK);
    here.plan.predicted_ns = 1e5;
}

static int set_up(void **state) {
    (void)state;
    here = (machine){.default_ns = 1e5, .heap_ns = 0.9e5};
    st_temporary_folder(here.folder);
    setenv("SPIRALTORCH_HOME", here.folder, 1);
    setenv("ST_SELF_REWRITE", "1", 1);
    restart();
    here.fallback = here.plan.choice;
    return 0;
}

static int tear_down(void **state) {
    (void)state;
    st_context_destroy(here.context);
    st_remove_folder(here.folder);
    return 0;
}

/* Noise makes each run up to 1.5 times as slow, and one in ten 10 times. */
static double time_of(const st_choice *choice) {
    double ns = memcmp(choice, &here.fallback, sizeof *choice) == 0 ? here.default_ns : 2 * here.default_ns;
    if (choice->mkd == ST_MKD_HEAP) ns = here.heap_ns;
    const uint64_t bits = st_random_bits(&here.random);
    return here.is_noisy ? ns * (1 + 5e-4 * (double)(bits % 1000)) * ((bits >> 32) % 10 == 0 ? 10 : 1) : ns;
}

/* Plays the engine's part in one call. */
static void call(void) {
    st_learner *learner = here.context->learner;
    st_turn turn;
    st_learner_begin(learner, &here.plan, 0, 0, &turn);
    const st_choice choice = turn.has_choice ? turn.choice : here.plan.choice;
    const double ns = time_of(&choice);
    here.heap_calls += choice.mkd == ST_MKD_HEAP;
    here.call_ns += ns;
    for (int is_audited = st_learner_end(learner, &turn, ns); is_audited;) {
        const double pair[] = {time_of(&turn.sides[ST_RUNNER]), time_of(&turn.sides[ST_CHALLENGER])};
        here.audit_ns += pair[ST_RUNNER] + pair[ST_CHALLENGER];
        is_audited = st_learner_audited(learner, &turn, pair);
    }
    if (turn.role != ST_TURN_PLAIN)
        report_trial(learner, &turn, &here.plan, time_of(&turn.sides[ST_RUNNER]), time_of(&turn.sides[ST_CHALLENGER]));
    ST_WAIT_UNTIL(!is_tuner_busy(learner) || is_checking, usleep(200));
}

/* Returns how many of the calls ran the heap kernel. */
static int64_t calls(int count) {
    here.heap_calls = 0;
    for (int i = 0; i < count; i++) call();
    return here.heap_calls;
}

static void count_rule(void *user, const st_learned_rule *rule) { *(int *)user += rule->undone == 0; }

static int saved_rules(void) {
    int count = 0;
    assert_int_equal(st_learned_rules(NULL, count_rule, &count), ST_OK);
    return count;
}

static void learn(void) {
    for (int i = 0; i < 1000 && here.checks == 0; i++) calls(100);
    calls(2000);
    assert_int_equal(saved_rules(), !here.rejects);
}

/* Asserts that explain and st_plan_for name a kernel, and that the explanation has some words. */
static void assert_explained(const char *kernel, const char *words) {
    char text[8192], line[128];
    uint64_t length = 0;
    st_plan plan;
    const st_plan_place place = {.struct_size = sizeof place, .device = "cpu"};
    assert_int_equal(st_plan_for(here.context, &here.plan.request, &place, &plan), ST_OK);
    assert_non_null(strstr(plan.kernel, kernel));
    assert_int_equal(st_plan_explain(here.context, &here.plan.request, "cpu", NULL, 0, text, sizeof text, &length), ST_OK);
    snprintf(line, sizeof line, "kernel     %s,", plan.kernel);
    if (strstr(text, line) == NULL || strstr(text, words) == NULL) fail_msg("\"%s\" or \"%s\" is not in\n%s", line, words, text);
}

static void explain_names_the_adopted_kernel(void **state) {
    (void)state;
    assert_explained(here.plan.kernel, "source fallback");
    learn();
    assert_explained("heap", "by online autotuning in this process");
    assert_explained("heap", "* softlogic");
}

static void a_winner_that_fails_its_check_is_not_adopted(void **state) {
    (void)state;
    here.rejects = 1;
    learn();
    assert_explained(here.plan.kernel, "/heap: too slow on ascending data");
}

static void the_first_slow_call_withdraws_the_rule(void **state) {
    (void)state;
    for (int i = 0; i < 2; i++) {
        here.heap_ns = 0.9e5;
        learn();
        here.heap_ns = i == 0 ? 1.5e5 : 19e5;
        assert_in_range(calls(1000), 1, 2); /* a call runs unwatched if it meets the learner's thread */
        assert_int_equal(saved_rules(), 0);
        assert_explained(here.plan.kernel, i == 0 ? "took 50% longer" : "took 1800% longer");
        here.checks = 0;
        restart();
    }
}

static void a_saved_rule_is_withdrawn_and_stays_so(void **state) {
    (void)state;
    const st_plan untuned = here.plan;
    learn();
    restart();
    assert_int_equal(here.plan.choice.mkd, ST_MKD_HEAP);
    here.heap_ns = 19e5;
    assert_in_range(calls(1000), 1, 40); /* the first calls of a run are not watched */
    assert_int_equal(saved_rules(), 0);
    assert_explained(untuned.kernel, "source fallback");
    restart();
    here.checks = 0;
    here.heap_ns = 1e5 - 1; /* it wins its pairs, but only the outdated ones make the gain large enough */
    calls(5000);
    assert_int_equal(here.checks, 0);
}

static void rare_slow_inputs_withdraw_the_rule(void **state) {
    (void)state;
    learn();
    here.heap_ns = 19e5;
    calls(2);
    here.heap_ns = 0.9e5;
    assert_int_equal(calls(100), 0);
}

static void data_that_slows_every_plan_keeps_the_rule(void **state) {
    (void)state;
    learn();
    here.default_ns *= 20;
    here.heap_ns *= 20;
    calls(5000);
    here.audit_ns = 0;
    calls(1000);
    assert_true(saved_rules() == 1 && here.audit_ns == 0); /* the new time has become the usual one */
}

static void noise_keeps_the_rule_and_hides_no_slowdown(void **state) {
    (void)state;
    learn();
    here.is_noisy = 1;
    here.call_ns = here.audit_ns = 0;
    calls(100000);
    assert_int_equal(saved_rules(), 1);
    assert_true(here.audit_ns > 0 && here.audit_ns < 0.0201 * here.call_ns);
    here.heap_ns = 19e5;
    assert_in_range(calls(5000), 1, 2000);
    assert_int_equal(saved_rules(), 0);
}

/* Whatever the real timings decide, an audited call returns the right result. */
static void the_engine_audits_real_calls(void **state) {
    (void)state;
    static float input[ROWS * COLS], values[ROWS * K];
    static int64_t indices[ROWS * K];
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .values = values, .indices = indices};
    st_learner *learner = here.context->learner;
    learn();
    st_contest *contest = &learner->contests.newest->contest;
    for (int i = 0; i < ROWS * COLS; i++) input[i] = (float)i;
    int was_audited = 0;
    for (int i = 0; i < 100 && !was_audited; i++) {
        pthread_mutex_lock(&learner->mutex);
        contest->watch = (st_slowdown_watch){.usual_ns = 0};
        pthread_mutex_unlock(&learner->mutex);
        assert_int_equal(st_execute_rank(here.context, &here.plan, &buffers), ST_OK);
        for (int at = 0; at < ROWS * K; at++) assert_int_equal(indices[at], COLS - 1 - at % K);
        pthread_mutex_lock(&learner->mutex);
        was_audited = contest->watch.debt_ns > 0 || contest->setback[0] != '\0';
        pthread_mutex_unlock(&learner->mutex);
    }
    assert_true(was_audited);
}

static void the_background_thread_runs_no_gpu_plan(void **state) {
    (void)state;
    st_context *context = NULL;
    st_plan winner = here.plan;
    char reason[ST_SETBACK_BYTES] = "unset";
    winner.caps.backend = ST_BACKEND_CUDA;
    snprintf(winner.device, sizeof winner.device, "cuda:99"); /* any attempt to use it fails */
    assert_int_equal(st_context_create(NULL, &context), ST_OK);
    context->learner->setup.check_winner(context, &winner, &here.fallback, reason);
    assert_string_equal(reason, "");
    st_context_destroy(context);
}

/* The thread plans with the old rules and table, which these calls free. */
static void new_rules_or_tables_wait_for_the_background_thread(void **state) {
    (void)state;
    for (int is_table = 0; is_table < 2; is_table++) {
        here.context->learner->setup.check_winner = check_until_stopped;
        for (int i = 0; i < 100000 && !is_checking; i++) call();
        assert_true(is_checking);
        assert_int_equal(is_table ? st_context_set_table(here.context, NULL, 0) : st_context_set_rules(here.context, NULL, NULL, 0), ST_OK);
        assert_false(is_checking);
        assert_non_null(here.context->learner);
    }
    here.context->learner->setup.check_winner = check_winner;
    learn();
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(explain_names_the_adopted_kernel, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_winner_that_fails_its_check_is_not_adopted, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_first_slow_call_withdraws_the_rule, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_saved_rule_is_withdrawn_and_stays_so, set_up, tear_down),
        cmocka_unit_test_setup_teardown(rare_slow_inputs_withdraw_the_rule, set_up, tear_down),
        cmocka_unit_test_setup_teardown(data_that_slows_every_plan_keeps_the_rule, set_up, tear_down),
        cmocka_unit_test_setup_teardown(noise_keeps_the_rule_and_hides_no_slowdown, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_engine_audits_real_calls, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_background_thread_runs_no_gpu_plan, set_up, tear_down),
        cmocka_unit_test_setup_teardown(new_rules_or_tables_wait_for_the_background_thread, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
