/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_learner.c - trials on calls whose times the test makes up: what wins is run, and other trials take little time. */
#define _GNU_SOURCE /* setenv and usleep */
#include "deadline.h"
#include "online/learner.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/default_json_parser.h"
#include "base/memory.h"
#include "base/splitmix.h"
#include "engine/context_state.h"
#include "online/learner_state.h"
#include "online/observation.h"
#include "online/trial_order.h"
#include "simulated_calls.h"
#include "spiraltorch/learn.h"
#include "spiraltorch/plan.h"
#include "temporary_file.h"

static char folder[256];

static int set_up(void **state) {
    st_context *context;
    st_temporary_folder(folder);
    setenv("SPIRALTORCH_HOME", folder, 1);
    setenv("ST_SELF_REWRITE", "1", 1);
    const st_context_options options = {.struct_size = sizeof options, .threads = 1};
    if (st_context_create(&options, &context) != ST_OK || context->learner == NULL) return -1;
    context->learner->setup.check_winner = NULL; /* it would take real timings; see test_retreat.c */
    *state = context;
    return 0;
}

static int tear_down(void **state) {
    st_context_destroy(*state);
    st_remove_folder(folder);
    unsetenv("ST_SELF_REWRITE");
    return 0;
}

static st_plan plan_of(st_context *context, int64_t cols) {
    st_rank_request request;
    st_plan plan;
    st_rank_request_init(&request, ST_TOPK, 8, cols, 10);
    request.threads = 1;
    assert_int_equal(st_plan_request(context, &request, "cpu", NULL, &plan), ST_OK);
    plan.predicted_ns = 1e5;
    return plan;
}

static int is_same(const st_choice *a, const st_choice *b) { return memcmp(a, b, sizeof *a) == 0; }

/* Times of a made-up machine: what the plan says takes 100 us, one other Choice less, all others more. */
typedef struct machine {
    const st_plan *plan;
    st_choice fast;
    int has_fast;
    double fast_ns, slow_ns;
    int64_t calls, taking_part, fast_ones;
    double all_ns, lost_ns;
} machine;

static double time_of(const machine *here, const st_choice *choice) {
    if (here->has_fast && is_same(choice, &here->fast)) return here->fast_ns;
    return is_same(choice, &here->plan->choice) ? 1e5 : here->slow_ns;
}

static void call(st_learner *learner, machine *here) {
    st_turn turn;
    st_learner_begin(learner, here->plan, 0, 0, &turn);
    const double ns = time_of(here, turn.has_choice ? &turn.choice : &here->plan->choice);
    here->calls++;
    here->taking_part += turn.role != ST_TURN_PLAIN;
    here->fast_ones += turn.has_choice && here->has_fast && is_same(&turn.choice, &here->fast);
    here->all_ns += ns;
    if (turn.time_counts > 0) st_learner_end(learner, &turn, ns);
    if (turn.role == ST_TURN_PLAIN) return;

    report_trial(learner, &turn, here->plan, time_of(here, &turn.sides[ST_RUNNER]), time_of(here, &turn.sides[ST_CHALLENGER]));
    if (!turn.pays) here->lost_ns += turn.lost_ns;
}

/* Calls until the learner's thread has found challengers; they are then known. */
static const st_contest *open_contest(st_learner *learner, machine *here) {
    ST_WAIT_UNTIL(contest_in_state(learner, ST_CONTEST_ON) != NULL, (call(learner, here), wait_for_tuner(learner)));
    return &contest_in_state(learner, ST_CONTEST_ON)->contest;
}

static void what_wins_is_run(void **state) {
    st_context *context = *state;
    const st_plan plan = plan_of(context, 4096);
    machine here = {.plan = &plan, .slow_ns = 1.3e5, .fast_ns = 0.7e5};
    const st_contest *contest = open_contest(context->learner, &here);
    assert_true(contest->count > 1);
    here.fast = contest->challengers[1].choice; /* the first loses */
    here.has_fast = 1;
    while (here.calls < 100000 && !is_same(&contest->runner, &here.fast)) call(context->learner, &here);
    assert_true(is_same(&contest->runner, &here.fast));
    assert_true(here.lost_ns <= here.all_ns / 50 + 1e5);
    wait_for_tuner(context->learner);
    here.calls = here.fast_ones = 0;
    for (int i = 0; i < 1000; i++) call(context->learner, &here);
    assert_int_equal(here.fast_ones, 1000);
}

/* A machine on which time depends on the kernel family: the plan's takes 100 us, `fast` two thirds of that, and the others 150 us. */
typedef struct families {
    st_context *context;
    const st_plan *plan;
    char fast[64];
    uint64_t random;
} families;

static st_plan plan_with(const families *here, const st_choice *choice) {
    st_plan plan;
    assert_int_equal(st_plan_with_choice(here->context, &here->plan->request, "cpu", choice, &plan), ST_OK);
    return plan;
}

/* With 10% of noise, and 1 call in 50 interrupted. */
static double noisy_time_of(families *here, const st_choice *choice) {
    const st_plan plan = plan_with(here, choice);
    const double ns = strcmp(plan.kernel, here->plan->kernel) == 0 ? 1e5 : strcmp(plan.kernel, here->fast) == 0 ? 1e5 / 1.5 : 1.5e5;
    const uint64_t bits = st_random_bits(&here->random);
    return ns * (1 + 1e-4 * (double)(bits % 1000)) * ((bits >> 32) % 50 == 0 ? 2 : 1);
}

/* Returns the number of calls until the fast family is adopted. Each of the other families is the fast one in some run. */
static int64_t calls_until_adoption(st_context *context, int32_t run) {
    const st_plan plan = plan_of(context, 4096);
    st_plan_family listed[16];
    families here = {.context = context, .plan = &plan, .random = (uint64_t)run};
    machine opening = {.plan = &plan, .slow_ns = 1e5};
    st_learner *learner = context->learner;
    int32_t count = 0, others = 0;
    assert_int_equal(st_plan_families(context, &plan.request, NULL, listed, 16, &count), ST_OK);
    for (int32_t i = 0; i < count; i++)
        if (strcmp(listed[i].kernel, plan.kernel) != 0) listed[others++] = listed[i];
    if (others < 2) return INT64_MAX;
    memcpy(here.fast, listed[run % others].kernel, sizeof here.fast);
    while (opening.calls < 40) call(learner, &opening); /* the first calls open the contest; the thread's delay is not counted */
    wait_for_tuner(learner);
    const st_contest *contest = open_contest(learner, &opening);
    int64_t calls = opening.calls;
    double lost_ns = 0;
    for (; calls < 20000 && contest->state == ST_CONTEST_ON; calls++) {
        st_turn turn;
        st_learner_begin(learner, &plan, 0, 0, &turn);
        const double ns = noisy_time_of(&here, turn.has_choice ? &turn.choice : &plan.choice);
        st_learner_end(learner, &turn, ns);
        if (turn.role == ST_TURN_PLAIN) continue;
        const double runner_ns = turn.role == ST_TURN_PAIR ? noisy_time_of(&here, &turn.sides[ST_RUNNER]) : ns;
        report_trial(learner, &turn, &plan, runner_ns, noisy_time_of(&here, &turn.sides[ST_CHALLENGER]));
        if (!turn.pays) lost_ns += turn.lost_ns;
    }
    assert_true(lost_ns <= (double)learner->all_ns / 50 + 3e5);
    return strcmp(plan_with(&here, &contest->runner).kernel, here.fast) == 0 ? calls : INT64_MAX;
}

static void a_faster_family_is_found_within_1000_calls(void **state) {
    int in_time = 0;
    for (int32_t run = 0; run < 20; run++) {
        assert_int_equal(set_up(state), 0);
        in_time += calls_until_adoption(*state, run) <= 1000;
        tear_down(state);
    }
    assert_in_range(in_time, 19, 20);
}

/* Both challengers' gains are clipped to the same value. Resident calls prefer the faster one at once. */
static void clipped_gains_do_not_hide_the_fastest(void **state) {
    (void)state;
    static st_contest contest = {.key.form = ST_FORM_RESIDENT, .count = 2};
    for (int i = 0; i < 2; i++) {
        st_challenger *challenger = &contest.challengers[i];
        *challenger = (st_challenger){.is_checked = 1, .samples = 2, .least_ns = i == 0 ? 2e4 : 5e3};
        for (int pair = 0; pair < 2; pair++) st_evidence_add(&challenger->evidence, 1e5, challenger->least_ns);
        assert_true(st_evidence_gain(&challenger->evidence) == 1.4);
    }
    assert_int_equal(st_next_challenger(&contest, 0.05), 1);
}

/* Calls on the host may adopt a slower one first. The fastest then beats that after the cooldown. */
static void the_fastest_of_several_much_faster_plans_wins_in_the_end(void **state) {
    st_context *context = *state;
    const st_plan plan = plan_of(context, 4096);
    machine here = {.plan = &plan, .slow_ns = 1e5, .fast_ns = 5e3};
    context->learner->setup.rules.limits.cooldown = 0;
    const st_contest *contest = open_contest(context->learner, &here);
    here.fast = contest->challengers[1].choice;
    here.has_fast = 1;
    here.slow_ns = 2e4;
    for (int round = 0; round < 2000 && !is_same(&contest->runner, &here.fast); round++) {
        for (int i = 0; i < 100; i++) call(context->learner, &here);
        wait_for_tuner(context->learner);
    }
    assert_true(is_same(&contest->runner, &here.fast));
}

static void plans_that_are_as_good_stay(void **state) {
    st_context *context = *state;
    const st_plan plan = plan_of(context, 10000);
    machine here = {.plan = &plan, .slow_ns = 1e5 + 1}; /* sure, and not worth a rule */
    const st_contest *contest = open_contest(context->learner, &here);
    for (int i = 0; i < 50000; i++) call(context->learner, &here);
    assert_true(is_same(&contest->runner, &plan.choice));
    assert_int_equal(contest->state, ST_CONTEST_RESTING);
}

static void fewer_than_one_call_in_100_has_a_pair_of_equal_plans(void **state) {
    st_context *context = *state;
    const st_plan plan = plan_of(context, 10000);
    machine here = {.plan = &plan, .slow_ns = 1e5}; /* ties decide nothing, so the trials never end */
    open_contest(context->learner, &here);
    while (here.calls < 20000) call(context->learner, &here);
    assert_in_range(here.taking_part, 80, 110);
}

/* Requests that come in turns: each has its pairs. */
static void requests_in_turns(void **state) {
    st_context *context = *state;
    enum { KINDS = 4 };
    st_plan plans[KINDS];
    machine here[KINDS];
    memset(here, 0, sizeof here);
    for (int i = 0; i < KINDS; i++) {
        plans[i] = plan_of(context, 1500 << i); /* a first trial is budgeted by the real model, so it must be near the made-up time */
        here[i] = (machine){.plan = &plans[i], .slow_ns = 1.2e5};
    }
    for (int i = 0; i < 40000; i++) {
        call(context->learner, &here[i % KINDS]);
        if (i == 200) wait_for_tuner(context->learner); /* by now each contest is being opened */
        if (i % 200 == 0) usleep(500);
    }
    for (int i = 0; i < KINDS; i++) assert_true(here[i].taking_part > 20);
}

static void a_failed_call_ends_its_pair(void **state) {
    st_context *context = *state;
    st_learner *learner = context->learner;
    const st_plan plan = plan_of(context, 4096);
    machine here = {.plan = &plan, .slow_ns = 1.1e5};
    const st_contest *contest = open_contest(learner, &here);
    int failed = 0;
    for (int i = 0; failed < 5 && i < 100000; i++) {
        st_turn turn;
        st_learner_begin(learner, &plan, 0, 0, &turn);
        const int is_pair = turn.role == ST_TURN_PAIR;
        failed += is_pair;
        if (turn.time_counts > 0) st_learner_end(learner, &turn, is_pair ? 0 : 1e5);
        if (turn.role == ST_TURN_CHECK) report_trial(learner, &turn, &plan, 1e5, 1.1e5);
        if (is_pair) st_learner_paired(learner, &turn, NULL, NULL);
    }
    assert_int_equal(failed, 5);
    assert_int_equal(contest->challengers[0].evidence.pairs, 0);
}

static void a_child_learns_nothing(void **state) {
    st_context *context = *state;
    const st_plan plan = plan_of(context, 4096);
    machine here = {.plan = &plan, .slow_ns = 1.1e5};
    open_contest(context->learner, &here);
    pthread_mutex_lock(&context->learner->mutex); /* as a call may hold it at the moment of fork */
    const pid_t child = fork();
    if (child == 0) {
        here.taking_part = 0;
        for (int i = 0; i < 10000; i++) call(context->learner, &here);
        st_context_destroy(context);
        _exit(here.taking_part == 0 ? 0 : 1);
    }
    pthread_mutex_unlock(&context->learner->mutex);
    int ended;
    assert_int_equal(waitpid(child, &ended, 0), child);
    assert_true(WIFEXITED(ended) && WEXITSTATUS(ended) == 0);
}

static void count(void *user, const st_observation *pair) {
    assert_true(pair->request.cols == 4096 && pair->incumbent_ns > 0);
    ++*(int *)user;
}

/* Runs that are too short to decide add up through the log. */
static void evidence_outlives_the_program(void **state) {
    (void)state;
    if (strstr(st_features(), "jansson: no") != NULL) skip();
    st_context *context;
    const st_context_options options = {.struct_size = sizeof options, .threads = 1};
    int pairs = 0;
    st_choice fast;
    for (int run = 0; run < 40; run++) {
        assert_int_equal(st_context_create(&options, &context), ST_OK);
        context->learner->setup.check_winner = NULL;
        const st_plan plan = plan_of(context, 4096);
        machine here = {.plan = &plan, .slow_ns = 1.3e5, .fast_ns = 0.7e5};
        const st_contest *contest = open_contest(context->learner, &here);
        if (run == 0) fast = contest->challengers[0].choice;
        if (run > 0 && !is_same(&contest->runner, &plan.choice)) break;
        here.fast = fast;
        here.has_fast = 1;
        const int64_t until = contest->challengers[0].evidence.pairs + 2;
        assert_true(until == 2 * run + 2);
        ST_WAIT_UNTIL(contest->challengers[0].evidence.pairs >= until || !is_same(&contest->runner, &plan.choice),
                      call(context->learner, &here));
        const int has_won = !is_same(&contest->runner, &plan.choice);
        st_context_destroy(context);
        context = NULL;
        if (has_won) break;
    }
    st_log_callbacks ears = {.user = &pairs, .pair = count};
    st_host host;
    assert_int_equal(st_host_resolve(NULL, &host), ST_OK);
    assert_int_equal(st_log_read(&host, st_own_json_parser(), NULL, &ears), ST_OK);
    assert_int_equal(ears.broken, 0);
    assert_int_equal(pairs, 9); /* wins of 9 */
}

typedef struct history {
    int count;
    int32_t events[2];
    char rules[2][ST_LEARNED_BYTES];
} history;

static void keep_event(void *user, const st_learned_event *event) {
    history *seen = user;
    assert_in_range(seen->count, 0, 1);
    seen->events[seen->count] = event->event;
    snprintf(seen->rules[seen->count++], ST_LEARNED_BYTES, "%s", event->rule);
}

static void history_has_the_rule_that_was_withdrawn(void **state) {
    if (strstr(st_features(), "jansson: no") != NULL) skip();
    st_context *context = *state;
    st_learner *learner = context->learner;
    const st_plan plan = plan_of(context, 4096);
    machine here = {.plan = &plan, .slow_ns = 1.3e5, .fast_ns = 0.7e5};
    history seen = {.count = 0};
    const st_contest *contest = open_contest(learner, &here);
    here.fast = contest->challengers[0].choice;
    here.has_fast = 1;
    while (here.calls < 100000 && !is_same(&contest->runner, &here.fast)) call(learner, &here);
    wait_for_tuner(learner);

    /* The cooldown is over, and what won has become the slower way. */
    here.fast_ns = 1.5e5;
    end_cooldowns(learner);
    open_contest(learner, &here);
    for (here.calls = 0; here.calls < 100000 && !is_same(&contest->runner, &plan.choice);) call(learner, &here);
    wait_for_tuner(learner);
    assert_int_equal(st_learned_history(NULL, keep_event, &seen), ST_OK);
    assert_int_equal(seen.count, 2);
    assert_true(seen.events[0] == ST_RULE_LEARNED && seen.events[1] == ST_RULE_WITHDRAWN);
    assert_string_equal(seen.rules[1], seen.rules[0]);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(what_wins_is_run, set_up, tear_down),
        cmocka_unit_test(a_faster_family_is_found_within_1000_calls),
        cmocka_unit_test(clipped_gains_do_not_hide_the_fastest),
        cmocka_unit_test_setup_teardown(the_fastest_of_several_much_faster_plans_wins_in_the_end, set_up, tear_down),
        cmocka_unit_test_setup_teardown(plans_that_are_as_good_stay, set_up, tear_down),
        cmocka_unit_test_setup_teardown(fewer_than_one_call_in_100_has_a_pair_of_equal_plans, set_up, tear_down),
        cmocka_unit_test_setup_teardown(requests_in_turns, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_failed_call_ends_its_pair, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_child_learns_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(evidence_outlives_the_program, set_up, tear_down),
        cmocka_unit_test_setup_teardown(history_has_the_rule_that_was_withdrawn, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
