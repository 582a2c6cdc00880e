/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_paying_trials.c - trials that are expected to save time do not wait, and a wrong expectation costs little. All times are made up. */
#define _GNU_SOURCE /* setenv and usleep under -std=c17 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "deadline.h"
#include "device/choice_fields.h"
#include "engine/context_state.h"
#include "online/learner_state.h"
#include "online/trial_order.h"
#include "redis_server.h"
#include "spiraltorch/spiraltorch.h"
#include "temporary_file.h"

enum { ROWS = 8, COLS = 16384, K = 64 };

/* One call opens the contest, one has the check, and then come nine pairs. */
enum { CALLS_TO_ADOPT = 20 };

static const char bad_rule[] = "soft(mk, bitonic, 9, topk)\n";

/* The plan takes 100 us, `favorite` takes favorite_ns, and any other Choice other_ns. A check also compiles for compile_ns. */
typedef struct machine {
    char folder[256];
    st_test_redis server;
    int has_server;
    st_context *context;
    st_learner *learner;
    st_plan plan;
    st_choice favorite;
    double favorite_ns, other_ns, compile_ns;
    int calls, checks, paired_calls;
} machine;

static machine here;

static int set_up(void **state) {
    (void)state;
    here = (machine){.favorite.mk = -1, .other_ns = 0.5e5, .compile_ns = 1e10};
    st_temporary_folder(here.folder);
    setenv("SPIRALTORCH_HOME", here.folder, 1);
    return setenv("ST_SELF_REWRITE", "1", 1);
}

static int tear_down(void **state) {
    (void)state;
    st_context_destroy(here.context);
    if (here.has_server) st_redis_server_end(&here.server);
    st_remove_folder(here.folder);
    unsetenv("ST_KV_BROADCAST");
    return unsetenv("ST_REDIS_URL");
}

static st_plan plan_of(int64_t cols) {
    st_rank_request request;
    st_plan plan;
    st_rank_request_init(&request, ST_TOPK, ROWS, cols, K);
    assert_int_equal(st_plan_request(here.context, &request, "cpu", NULL, &plan), ST_OK);
    plan.predicted_ns = 1e5;
    return plan;
}

/* Starts a new run of the application. If `rules` is NULL, it keeps those of heur.kdsl. */
static void start(const char *rules) {
    st_context_destroy(here.context);
    assert_int_equal(st_context_create(&(st_context_options){sizeof(st_context_options), .threads = 1}, &here.context), ST_OK);
    if (rules != NULL) assert_int_equal(st_context_set_rules(here.context, "rules", rules, strlen(rules)), ST_OK);
    here.learner = here.context->learner;
    here.learner->setup.check_winner = NULL; /* it would take real timings */
    here.calls = here.checks = here.paired_calls = 0;

    if (here.has_server) ST_WAIT_UNTIL(atomic_load(&here.learner->meetings) > 0, usleep(200));
    here.plan = plan_of(COLS);
}

static int is_thread_busy(void) {
    int is_busy = 0;
    pthread_mutex_lock(&here.learner->mutex);
    for (const st_contest *contest = here.learner->contests; contest < here.learner->contests + ST_CONTESTS; contest++)
        is_busy |= contest->state == ST_CONTEST_OPENING || contest->writes != ST_WRITE_NOTHING;
    pthread_mutex_unlock(&here.learner->mutex);
    return is_busy;
}

/* A call that meets the learner's thread at the mutex takes no part, so it is repeated. Only the learner sets turn.contest. */
static st_turn begin(const st_plan *plan, int32_t form) {
    st_turn turn = {.contest = ST_CONTESTS};
    st_learner_begin(here.learner, plan, 0, form, &turn);
    while (turn.contest == ST_CONTESTS && plan->predicted_ns >= 20e3) {
        atomic_fetch_sub(&here.learner->calls, 1);
        st_learner_begin(here.learner, plan, 0, form, &turn);
    }
    ST_WAIT_UNTIL(!is_thread_busy(), usleep(200));
    return turn;
}

static double time_of(const st_choice *choice) {
    if (st_choice_same(choice, &here.favorite)) return here.favorite_ns;
    return st_choice_same(choice, &here.plan.choice) ? 1e5 : here.other_ns;
}

static void call(void) {
    st_turn turn = begin(&here.plan, 0);
    const double ns = time_of(turn.has_choice ? &turn.choice : &here.plan.choice);
    here.calls++;
    here.paired_calls += turn.role == ST_TURN_PAIR;
    if (turn.time_counts > 0) st_learner_end(here.learner, &turn, ns);
    if (turn.role != ST_TURN_CHECK) return;

    here.checks++;
    turn.lost_ns = here.compile_ns + time_of(&turn.challenger);
    st_learner_checked(here.learner, &turn, ns, time_of(&turn.challenger), ST_CHECK_SAME);
}

static st_choice runner(void) {
    st_learner_view view;
    return st_learner_look(here.learner, &here.plan, 0, 0, &view) ? view.runner : here.plan.choice;
}

/* Calls until a plan is adopted, but at most `limit` times. Returns the number of calls. */
static int calls_until_adoption(int limit) {
    for (st_choice now = runner(); here.calls < limit && st_choice_same(&now, &here.plan.choice); now = runner()) call();
    ST_WAIT_UNTIL(!is_thread_busy(), usleep(200));
    return here.calls;
}

/* ---- the cost model and the log ---- */

static void a_bad_rule_is_repaired_at_once_however_long_the_check_compiles(void **state) {
    (void)state;
    start(bad_rule);
    assert_int_equal(calls_until_adoption(1000), CALLS_TO_ADOPT);
    assert_int_equal(atomic_load(&here.learner->taking_part), 0);
    assert_true(here.learner->lost_ns >= here.compile_ns); /* later calls pay for it */
}

static void short_calls_keep_their_pace(void **state) {
    (void)state;
    here.compile_ns = 0;
    start(bad_rule);
    here.plan.predicted_ns = 19e3;
    assert_in_range(calls_until_adoption(20000), 10 * (CALLS_TO_ADOPT - 1), 19999);
}

static void a_wrong_model_costs_one_check_and_at_most_one_pair(void **state) {
    (void)state;
    here.other_ns = 2e5;
    start(bad_rule);
    calls_until_adoption(200);
    assert_true(here.checks == 1 && here.paired_calls == 0); /* the check shows it */

    here.other_ns = 1.3e5;
    start(bad_rule);
    calls_until_adoption(200);
    assert_true(here.checks == 1 && here.paired_calls == 2);
}

static void one_interrupted_call_does_not_stop_a_lead_that_the_check_confirmed(void **state) {
    (void)state;
    start(bad_rule);
    while (here.checks == 0) call();
    here.other_ns = 1e7;
    call();
    call();
    here.other_ns = 0.1e5;
    assert_int_equal(calls_until_adoption(1000), 2 + 2 * 14); /* 13 wins in 14 pairs pass the test */
}

static void a_restart_recovers_from_the_log(void **state) {
    (void)state;
    if (strstr(st_features(), "jansson: no") != NULL) skip();
    start(bad_rule);
    calls_until_adoption(1000);
    start(bad_rule);
    assert_int_equal(calls_until_adoption(1000), 4);

    /* If the winner has become slower, the pairs in the log do not keep its trials going. */
    here.other_ns = 1.3e5;
    start(bad_rule);
    calls_until_adoption(200);
    assert_true(here.checks == 1 && here.paired_calls == 2);
}

static void a_default_plan_recovers_from_the_log_too(void **state) {
    (void)state;
    if (strstr(st_features(), "jansson: no") != NULL) skip();
    here.compile_ns = 0;
    start("");
    assert_in_range(calls_until_adoption(20000), CALLS_TO_ADOPT, 19999);
    start("");
    ST_WAIT_UNTIL(atomic_load(&here.learner->has_logged_lead), usleep(200));
    assert_int_equal(calls_until_adoption(1000), 4);
}

static void only_one_check_is_owed(void **state) {
    (void)state;
    start(bad_rule);
    const st_plan other = plan_of(2 * (int64_t)COLS);
    begin(&here.plan, 0);
    begin(&other, 0);

    /* While it runs, as in another thread, no other begins. */
    st_turn turn = begin(&here.plan, 0);
    assert_int_equal(turn.role, ST_TURN_CHECK);
    assert_int_equal(begin(&here.plan, 0).role, ST_TURN_PLAIN);
    assert_int_equal(begin(&other, 0).role, ST_TURN_PLAIN);

    /* A call that fails has run no check. */
    st_learner_end(here.learner, &turn, 0);
    turn = begin(&here.plan, 0);
    assert_int_equal(turn.role, ST_TURN_CHECK);

    /* The next waits until calls have taken 50 times as long. */
    st_learner_checked(here.learner, &turn, 1e5, 0.5e5, ST_CHECK_SAME);
    for (int i = 0; i < 25; i++) {
        turn = begin(&other, 0);
        assert_int_equal(turn.role, ST_TURN_PLAIN);
        st_learner_end(here.learner, &turn, 1e5);
    }
    assert_int_equal(begin(&other, 0).role, ST_TURN_CHECK);
}

/* Runs a real call, and returns whether it checked the challenger on trial. Only a check has a cost before the first pair. */
static int runs_check(const st_rank_buffers *buffers) {
    assert_int_equal(st_execute_rank(here.context, &here.plan, buffers), ST_OK);
    return here.learner->lost_ns > 0;
}

/* Such a call has returned its credit, so another thread may already be running the one check that can be owed. */
static void a_call_without_workspace_for_the_learned_plan_runs_no_check(void **state) {
    (void)state;
    static float input[ROWS * COLS], values[ROWS * K];
    static int64_t indices[ROWS * K];
    st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .values = values, .indices = indices};
    st_plan learned;
    uint64_t learned_bytes;
    start(bad_rule);
    assert_int_equal(st_plan_with_choice(here.context, &here.plan.request, "cpu", &(st_choice){.mk = ST_MK_RADIX}, &learned), ST_OK);
    assert_int_equal(st_rank_workspace(here.context, &learned, &learned_bytes), ST_OK);
    assert_int_equal(st_rank_workspace(here.context, &here.plan, &buffers.workspace_size), ST_OK);
    assert_true(buffers.workspace_size < learned_bytes);

    /* The contest runs the learned plan, and still expects its challenger to be faster. */
    st_contest *contest = &here.learner->contests[begin(&here.plan, 0).contest];
    pthread_mutex_lock(&here.learner->mutex);
    contest->runner = learned.choice;
    pthread_mutex_unlock(&here.learner->mutex);

    buffers.workspace = test_malloc((size_t)learned_bytes);
    for (int i = 0; i < 20; i++) assert_false(runs_check(&buffers));

    buffers.workspace_size = learned_bytes;
    ST_WAIT_UNTIL(runs_check(&buffers), usleep(200));
    test_free(buffers.workspace);
}

static void resident_calls_that_wait_for_a_compilation_do_not_count(void **state) {
    (void)state;
    start(bad_rule);
    begin(&here.plan, ST_FORM_RESIDENT);
    for (int i = 0; i < 100; i++) assert_int_equal(begin(&here.plan, ST_FORM_RESIDENT).role, ST_TURN_CHECK);
    assert_true(atomic_load(&here.learner->taking_part) == 0 && here.learner->lost_ns == 0);

    const st_turn turn = begin(&here.plan, ST_FORM_RESIDENT);
    st_learner_checked(here.learner, &turn, 0, 0, ST_CHECK_SAME);
    assert_int_equal(begin(&here.plan, ST_FORM_RESIDENT).role, ST_TURN_PAIR);
}

static void a_pair_that_never_ends_is_not_repeated_at_once(void **state) {
    (void)state;
    start(bad_rule);
    while (here.checks == 0) call();
    const st_turn turn = begin(&here.plan, 0);
    assert_int_equal(turn.role, ST_TURN_PAIR);
    st_learner_end(here.learner, &turn, 0);
    assert_int_equal(begin(&here.plan, 0).role, ST_TURN_PLAIN);
}

static void a_lead_that_could_not_be_adopted_keeps_the_limits(void **state) {
    (void)state;
    st_challenger challenger = {.is_checked = 1};
    st_evidence_add(&challenger.evidence, 1.3e5, 1e5);
    assert_true(st_trial_pays(&challenger, 0.05));
    assert_false(st_trial_pays(&challenger, 0.5));
    st_evidence_add(&challenger.evidence, 1.1e5, 1e5);
    assert_false(st_trial_pays(&challenger, 0.05));
}

/* ---- Redis ---- */

static void start_server(void) {
    char url[64];
    if (strstr(st_features(), "hiredis: no") != NULL) skip();
    here.has_server = st_redis_server_start(&here.server);
    if (!here.has_server) {
        print_message("no redis-server is installed (Debian: redis-server)\n");
        skip();
    }
    snprintf(url, sizeof url, "redis://127.0.0.1:%d", here.server.port);
    setenv("ST_REDIS_URL", url, 1);
}

/* The favorite is a kernel that the model holds for slower than the default, so that no hint makes the planner choose it. */
static void pick_favorite(int looks_hopeless) {
    st_plan_family families[16];
    int32_t count, at = 0;
    st_plan usual, favorite;
    start("");
    assert_int_equal(st_plan_request(here.context, &here.plan.request, "cpu", NULL, &usual), ST_OK);
    assert_int_equal(st_plan_families(here.context, &usual.request, NULL, families, 16, &count), ST_OK);
    while (at < count - 1 && families[at].predicted_ns < 1.3 * usual.predicted_ns) at++;

    const st_choice choice = looks_hopeless ? (st_choice){.mk = ST_MK_BITONIC} : families[at].choice;
    assert_int_equal(st_plan_with_choice(here.context, &usual.request, "cpu", &choice, &favorite), ST_OK);
    assert_int_equal(favorite.predicted_ns > 16 * usual.predicted_ns, looks_hopeless);
    here.favorite = favorite.choice;
}

/* Publishes another machine's nine pairs, in which the favorite was twice as fast as the default. */
static void recommend(int looks_hopeless) {
    static st_tally tallies[ST_TALLIES];
    st_redis_sync *sync;
    start_server();
    pick_favorite(looks_hopeless);
    const st_tally key = st_tally_of(&here.plan, 0, 0);
    st_sharing sharing = here.learner->setup.sharing;
    sharing.publishes = 1;
    memset(tallies, 0, sizeof tallies);
    for (int i = 0; i < 9; i++) assert_true(st_tally_add_pair(tallies, ST_TALLIES, &key, &here.favorite, 1e5, 0.5e5));

    assert_int_equal(st_redis_sync_create(&here.learner->host, &sharing, &sync), ST_OK);
    st_redis_sync_subscribe(sync, &here.context->registry, 1);
    st_redis_sync_give(sync, tallies);
    assert_int_equal(st_redis_sync_meet(sync), ST_OK);
    st_redis_sync_destroy(sync);
}

static void a_recommended_plan_is_adopted_by_the_readers_own_pairs(void **state) {
    (void)state;
    here.favorite_ns = 0.5e5;
    here.other_ns = 1.3e5;
    recommend(0);
    start(NULL);
    assert_int_equal(calls_until_adoption(1000), CALLS_TO_ADOPT);
    const st_choice adopted = runner();
    assert_memory_equal(&adopted, &here.favorite, sizeof adopted);

    /* The model prefers the default, but the learned rule was measured. */
    start(NULL);
    assert_memory_equal(&here.plan.choice, &here.favorite, sizeof adopted);
    for (int i = 0; i < 15; i++) call();
    assert_int_equal(here.checks, 0);
}

static void a_wrong_recommendation_costs_one_check_and_one_pair(void **state) {
    (void)state;
    here.favorite_ns = here.other_ns = 1.3e5;
    recommend(0);
    start(NULL);
    assert_int_equal(calls_until_adoption(1000), 1000);
    assert_true(here.checks == 1 && here.paired_calls == 2);
}

static void a_recommendation_that_looks_hopeless_waits(void **state) {
    (void)state;
    here.favorite_ns = 0.5e5;
    recommend(1);
    start(NULL);
    calls_until_adoption(15);
    assert_int_equal(here.checks, 0);
}

static void the_planners_proposal_goes_before_a_stale_recommendation(void **state) {
    (void)state;
    here.favorite_ns = 0.5e5;
    here.other_ns = 0.1e5;
    recommend(0);
    const st_choice usual = here.plan.choice;
    start(bad_rule);
    assert_int_equal(calls_until_adoption(1000), CALLS_TO_ADOPT);
    const st_choice adopted = runner();
    assert_memory_equal(&adopted, &usual, sizeof adopted);
}

static void a_leading_recommendation_spares_resident_calls_the_other_families(void **state) {
    (void)state;
    static st_contest contest = {.form = ST_FORM_RESIDENT, .count = 3};
    st_challenger *second = &contest.challengers[1];
    second->samples = 2;
    second->is_recommended = 1;
    for (int i = 0; i < 2; i++) st_evidence_add(&second->evidence, 1e5, 0.5e5);
    assert_int_equal(st_next_challenger(&contest, 0.05), 0); /* the planner's proposal */

    contest.challengers[0].samples = 2;
    assert_int_equal(st_next_challenger(&contest, 0.05), 1);
    second->is_recommended = 0;
    assert_int_equal(st_next_challenger(&contest, 0.05), 2);
}

static void count_recommendation(void *user, const st_shared_time *time) { *(int *)user += time->weight > 0; }

/* The next regular sync is due only after half of the time to live, which is beyond the test's deadline. */
static void a_winner_is_published_with_its_rule(void **state) {
    (void)state;
    int recommendations = 0;
    start_server();
    setenv("ST_KV_BROADCAST", "1", 1);
    setenv("ST_KV_TTL_SEC", "86400", 1);
    start(bad_rule);
    unsetenv("ST_KV_TTL_SEC");
    calls_until_adoption(1000);

    ST_WAIT_UNTIL(atomic_load(&here.learner->meetings) > 1, usleep(200));
    assert_int_equal(st_learning_shared(here.context, NULL, count_recommendation, &recommendations), ST_OK);
    assert_int_equal(recommendations, 1);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_bad_rule_is_repaired_at_once_however_long_the_check_compiles, set_up, tear_down),
        cmocka_unit_test_setup_teardown(short_calls_keep_their_pace, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_wrong_model_costs_one_check_and_at_most_one_pair, set_up, tear_down),
        cmocka_unit_test_setup_teardown(one_interrupted_call_does_not_stop_a_lead_that_the_check_confirmed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_restart_recovers_from_the_log, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_default_plan_recovers_from_the_log_too, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_one_check_is_owed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_call_without_workspace_for_the_learned_plan_runs_no_check, set_up, tear_down),
        cmocka_unit_test_setup_teardown(resident_calls_that_wait_for_a_compilation_do_not_count, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_pair_that_never_ends_is_not_repeated_at_once, set_up, tear_down),
        cmocka_unit_test(a_lead_that_could_not_be_adopted_keeps_the_limits),
        cmocka_unit_test_setup_teardown(a_recommended_plan_is_adopted_by_the_readers_own_pairs, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_wrong_recommendation_costs_one_check_and_one_pair, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_recommendation_that_looks_hopeless_waits, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_planners_proposal_goes_before_a_stale_recommendation, set_up, tear_down),
        cmocka_unit_test(a_leading_recommendation_spares_resident_calls_the_other_families),
        cmocka_unit_test_setup_teardown(a_winner_is_published_with_its_rule, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
