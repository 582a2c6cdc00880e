/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_paying_trials.c - trials that are expected to save time do not wait, and a wrong expectation costs little. All times are made up. */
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

#include "deadline.h"
#include "device/choice_fields.h"
#include "engine/context_state.h"
#include "online/learner_state.h"
#include "online/trial_order.h"
#include "redis_server.h"
#include "simulated_calls.h"
#include "spiraltorch/spiraltorch.h"
#include "temporary_file.h"

enum { ROWS = 8, COLS = 16384, K = 64 };

/* One call opens the contest, one has the check, and then come nine pairs. */
enum { CALLS_TO_ADOPT = 11 };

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
    int calls, checks, pairs, plan_runs;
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
    here.calls = here.checks = here.pairs = here.plan_runs = 0;

    if (here.has_server) ST_WAIT_UNTIL(atomic_load(&here.learner->meetings) > 0, usleep(200));
    here.plan = plan_of(COLS);
}

/* A call that meets the learner's thread at the mutex takes no part, so it is repeated. */
static st_turn begin(const st_plan *plan, int32_t form) {
    st_turn turn;
    st_learner_begin(here.learner, plan, 0, form, &turn);
    while (turn.has_missed_lock) {
        atomic_fetch_sub(&here.learner->calls, 1);
        st_learner_begin(here.learner, plan, 0, form, &turn);
    }
    wait_for_tuner(here.learner);
    return turn;
}

static double time_of(const st_choice *choice) {
    here.plan_runs += st_choice_same(choice, &here.plan.choice);
    if (st_choice_same(choice, &here.favorite)) return here.favorite_ns;
    return st_choice_same(choice, &here.plan.choice) ? 1e5 : here.other_ns;
}

static void call(void) {
    st_turn turn = begin(&here.plan, 0);
    const double ns = time_of(turn.has_choice ? &turn.choice : &here.plan.choice);
    here.calls++;
    here.pairs += turn.role == ST_TURN_PAIR;
    if (turn.time_counts > 0) st_learner_end(here.learner, &turn, ns);
    if (turn.role == ST_TURN_PLAIN) return;

    const int is_check = turn.role == ST_TURN_CHECK;
    here.checks += is_check;
    turn.lost_ns = is_check ? here.compile_ns : 0;
    report_trial(here.learner, &turn, &here.plan, is_check ? ns : time_of(&turn.sides[ST_RUNNER]), time_of(&turn.sides[ST_CHALLENGER]));
}

static st_choice runner(void) {
    st_learner_view view;
    return st_learner_look(here.learner, &here.plan, 0, 0, &view) ? view.runner : here.plan.choice;
}

/* Calls until a plan is adopted, but at most `limit` times. Returns the number of calls. */
static int calls_until_adoption(int limit) {
    for (st_choice now = runner(); here.calls < limit && st_choice_same(&now, &here.plan.choice); now = runner()) call();
    wait_for_tuner(here.learner);
    return here.calls;
}

/* ---- the cost model and the log ---- */

static void a_bad_rule_is_repaired_at_once_however_long_the_check_compiles(void **state) {
    (void)state;
    start(bad_rule);
    assert_int_equal(calls_until_adoption(1000), CALLS_TO_ADOPT);
    assert_int_equal(here.plan_runs, CALLS_TO_ADOPT);      /* once in each, since the leader answers a call that has a pair */
    assert_true(here.learner->lost_ns >= here.compile_ns); /* later calls pay for it */
}

static void short_calls_keep_their_pace(void **state) {
    (void)state;
    here.compile_ns = 0;
    start(bad_rule);
    here.plan.predicted_ns = 19e3;
    assert_in_range(calls_until_adoption(20000), 50 * (CALLS_TO_ADOPT - 1), 19999);
}

static void a_wrong_model_costs_one_check_and_at_most_one_pair(void **state) {
    (void)state;
    here.other_ns = 2e5;
    start(bad_rule);
    calls_until_adoption(200);
    assert_true(here.checks == 1 && here.pairs == 0); /* the check shows it */

    here.other_ns = 1.3e5;
    start(bad_rule);
    calls_until_adoption(200);
    assert_true(here.checks == 1 && here.pairs == 1);
}

static void one_interrupted_call_does_not_stop_a_lead_that_the_check_confirmed(void **state) {
    (void)state;
    start(bad_rule);
    while (here.checks == 0) call();
    here.other_ns = 1e7;
    call();
    here.other_ns = 0.5e5;
    assert_int_equal(calls_until_adoption(1000), 2 + 14); /* 13 wins in 14 pairs pass the test */
}

/* The model predicts far more than this gain, so the first pairs run at once. The stalled one outweighs several wins. */
static void one_stalled_run_does_not_delay_a_moderate_gain(void **state) {
    (void)state;
    for (int stalled = 0; stalled < 9; stalled++) {
        st_context_destroy(here.context);
        here.context = NULL;
        st_remove_folder(here.folder);
        start(bad_rule);
        while (here.checks == 0 || here.pairs < stalled) call();
        here.other_ns = 8e6;
        call();
        here.other_ns = 0.7e5;
        assert_int_equal(calls_until_adoption(1000), 2 + 14);
    }
}

/* The budget must cover the pair, but not the stall. */
static void one_stalled_run_costs_short_calls_little(void **state) {
    (void)state;
    here.compile_ns = 0;
    start(bad_rule);
    here.plan.predicted_ns = 19e3;
    while (here.pairs < 3) call();
    here.other_ns = 8e7;
    while (here.pairs < 4) call();
    here.other_ns = 0.5e5;
    assert_in_range(calls_until_adoption(20000), 1, 2000);
}

static void a_restart_recovers_from_the_log(void **state) {
    (void)state;
    if (strstr(st_features(), "jansson: no") != NULL) skip();
    start(bad_rule);
    calls_until_adoption(1000);
    start(bad_rule);
    assert_int_equal(calls_until_adoption(1000), 3);

    /* If the winner has become slower, the pairs in the log do not keep its trials going. */
    here.other_ns = 1.3e5;
    start(bad_rule);
    calls_until_adoption(200);
    assert_true(here.checks == 1 && here.pairs == 1);
}

static void a_default_plan_recovers_from_the_log_too(void **state) {
    (void)state;
    if (strstr(st_features(), "jansson: no") != NULL) skip();
    here.compile_ns = 0;
    start("");
    assert_in_range(calls_until_adoption(20000), CALLS_TO_ADOPT, 19999);
    start("");
    ST_WAIT_UNTIL(atomic_load(&here.learner->has_logged_lead), usleep(200));
    assert_int_equal(calls_until_adoption(1000), 3);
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

    /* The next waits until calls have taken 50 times as long as this one took, less what its challenger saves a call. */
    turn.lost_ns = 1e5;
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
    begin(&here.plan, 0);
    st_contest_entry *entry = contest_in_state(here.learner, ST_CONTEST_ON);
    pthread_mutex_lock(&here.learner->mutex);
    entry->contest.runner = learned.choice;
    st_contest_publish(here.learner, entry);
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
    assert_true(here.learner->lost_ns == 0);

    const st_turn turn = begin(&here.plan, ST_FORM_RESIDENT);
    st_learner_checked(here.learner, &turn, 0, 0, ST_CHECK_SAME);
    assert_int_equal(begin(&here.plan, ST_FORM_RESIDENT).role, ST_TURN_PAIR);
}

static void a_pair_that_fails_is_not_repeated_at_once(void **state) {
    (void)state;
    start(bad_rule);
    while (here.checks == 0) call();
    const st_turn turn = begin(&here.plan, 0);
    assert_int_equal(turn.role, ST_TURN_PAIR);
    assert_int_equal(begin(&here.plan, 0).role, ST_TURN_PLAIN); /* one pair at a time */
    st_learner_paired(here.learner, &turn, NULL, NULL);
    const st_turn next = begin(&here.plan, 0);
    assert_true(next.role == ST_TURN_PLAIN && !next.has_choice);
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

    /* A trial that pays has its check in the second call. Any other waits for the budget, of which a call earns 1 us. */
    call();
    const double trial_ns = contest_in_state(here.learner, ST_CONTEST_ON)->contest.challengers[0].trial_ns;
    while (here.calls * 1e3 < trial_ns) call();
    assert_true(here.calls > 2);
    assert_int_equal(here.checks, 0);
}

static void a_wrong_recommendation_costs_one_check_and_one_pair(void **state) {
    (void)state;
    here.favorite_ns = here.other_ns = 1.3e5;
    recommend(0);
    start(NULL);
    assert_int_equal(calls_until_adoption(1000), 1000);
    assert_true(here.checks == 1 && here.pairs == 1);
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
    static st_contest contest = {.key.form = ST_FORM_RESIDENT, .count = 3};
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
        cmocka_unit_test_setup_teardown(one_stalled_run_does_not_delay_a_moderate_gain, set_up, tear_down),
        cmocka_unit_test_setup_teardown(one_stalled_run_costs_short_calls_little, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_restart_recovers_from_the_log, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_default_plan_recovers_from_the_log_too, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_one_check_is_owed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_call_without_workspace_for_the_learned_plan_runs_no_check, set_up, tear_down),
        cmocka_unit_test_setup_teardown(resident_calls_that_wait_for_a_compilation_do_not_count, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_pair_that_fails_is_not_repeated_at_once, set_up, tear_down),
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
