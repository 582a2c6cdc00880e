/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_repairs.c - Self-Rewrite repairs bad rules for calls of many shapes, keeps the repairs, and names the cause. Times are made up. */
#define _GNU_SOURCE /* setenv and usleep */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/poison.h"
#include "base/splitmix.h"
#include "device/choice_fields.h"
#include "engine/context_state.h"
#include "simulated_calls.h"
#include "spiraltorch/spiraltorch.h"
#include "temporary_file.h"

static const char bad_rule[] = "soft(mk, bitonic, 8, 1)\n";

/* The bitonic kernel takes bitonic_ns, the default family about 100 us, and any other other_ns. */
static struct machine {
    char folder[256], warning[1024];
    st_context *context;
    st_learner *learner;
    double bitonic_ns, other_ns;
    int bitonic_runs, pairs;
    _Atomic int warnings;
} here;

static void keep_warning(void *user, const char *text) {
    (void)user;
    if (strstr(text, "without jansson") != NULL) return;
    snprintf(here.warning, sizeof here.warning, "%s", text);
    here.warnings++;
}

/* Starts a new run of the application, with the rules and the log of the last. */
static void restart(void) {
    static const st_host host = {.struct_size = sizeof host, .warn = keep_warning};
    st_context_destroy(here.context);
    assert_int_equal(st_context_create(&(st_context_options){sizeof(st_context_options), .threads = 1, .host = &host}, &here.context),
                     ST_OK);
    here.learner = here.context->learner;
    here.learner->setup.check_winner = NULL; /* it would take real timings */
    here.bitonic_runs = here.pairs = 0;
}

static int tear_down(void **state) {
    (void)state;
    st_context_destroy(here.context);
    if (here.folder[0] != '\0') st_remove_folder(here.folder);
    here = (struct machine){.context = NULL};
    return 0;
}

/* Starts the application in a new configuration directory. */
static void start(const char *rules) {
    char path[300];
    tear_down(NULL);
    here.bitonic_ns = 45e5;
    here.other_ns = 4e5;
    st_temporary_folder(here.folder);
    snprintf(path, sizeof path, "%s/heur.kdsl", here.folder);
    st_put_file(path, rules, strlen(rules));
    setenv("SPIRALTORCH_HOME", here.folder, 1);
    setenv("ST_SELF_REWRITE", "1", 1);
    restart();
}

static st_plan plan_for(const st_rank_request *request) {
    st_plan plan;
    assert_int_equal(st_plan_request(here.context, request, "cpu", NULL, &plan), ST_OK);
    plan.predicted_ns = 1e5;
    return plan;
}

static st_plan plan_of(int64_t rows, int64_t cols, int64_t k) {
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, rows, cols, k);
    return plan_for(&request);
}

static double time_of(const st_choice *choice) {
    here.bitonic_runs += choice->mk == ST_MK_BITONIC;
    if (choice->mk == ST_MK_BITONIC) return here.bitonic_ns;
    return (choice->mk == ST_MK_WARP ? 1e5 : here.other_ns) + 0.01 * choice->ctile; /* a tie would decide nothing */
}

/* Plays the engine's part in one call. Returns whether the learner wants it audited. */
static int call(const st_plan *plan) {
    st_turn turn;
    st_learner_begin(here.learner, plan, 0, 0, &turn);
    const double ns = time_of(turn.has_choice ? &turn.choice : &plan->choice);
    const int is_audited = st_learner_end(here.learner, &turn, ns);
    if (turn.role == ST_TURN_PLAIN) return is_audited;

    here.pairs += turn.role == ST_TURN_PAIR;
    const double runner_ns = turn.role == ST_TURN_PAIR ? time_of(&turn.sides[ST_RUNNER]) : ns;
    report_trial(here.learner, &turn, plan, runner_ns, time_of(&turn.sides[ST_CHALLENGER]));
    return 0;
}

/* Returns the number of audits. */
static int calls(const st_plan *plan, int count) {
    int audits = 0;
    for (int i = 0; i < count; i++) {
        audits += call(plan);
        wait_for_tuner(here.learner);
    }
    return audits;
}

static int is_repaired(const st_plan *plan) {
    st_learner_view view;
    return st_learner_look(here.learner, plan, 0, 0, &view) && !st_choice_same(&view.runner, &plan->choice);
}

static void repair(const st_plan *plan) {
    for (int i = 0; i < 5000 && !is_repaired(plan); i++) calls(plan, 1);
    assert_true(is_repaired(plan));
}

/* ---- every bucket and plan ---- */

static void two_thousand_buckets_that_take_turns_are_all_repaired(void **state) {
    (void)state;
    enum { BUCKETS = 2000 };
    static st_plan plans[BUCKETS];
    start("soft(mk, bitonic, 12, 1)\n");
    for (int i = 0; i < BUCKETS; i++) plans[i] = plan_of((int64_t)1 << i % 20, (int64_t)4096 << i / 20 % 20, 4 << i / 400);

    int repaired = 0;
    for (int round = 0; round < 100 && repaired < BUCKETS; round++) {
        repaired = 0;
        for (int i = 0; i < BUCKETS; i++) {
            repaired += is_repaired(&plans[i]);
            if (!is_repaired(&plans[i])) call(&plans[i]);
            if (round == 0 && i % (ST_ARRIVALS / 2) == 0) wait_for_tuner(here.learner);
        }
        wait_for_tuner(here.learner);
    }
    assert_int_equal(repaired, BUCKETS);
    assert_int_equal(here.warnings, 1);
}

static void each_plan_of_a_bucket_is_tuned(void **state) {
    (void)state;
    start("soft(mk, bitonic, 8, c >= 10000)\n");
    const st_plan uncovered = plan_of(8, 9000, 16), covered = plan_of(8, 12000, 16);
    calls(&uncovered, 50);
    repair(&covered);
}

static void a_bucket_has_a_limited_number_of_plans(void **state) {
    (void)state;
    start("ch: c\nsoft(mk, bitonic, 8, 1)\n");
    for (int64_t cols = 3000; cols < 3000 + 2 * ST_MAX_PLANS_PER_BUCKET; cols++) {
        const st_plan plan = plan_of(8, cols, 16);
        calls(&plan, 10);
    }
    assert_int_equal(here.learner->contests.count, ST_MAX_PLANS_PER_BUCKET);
}

static void a_loss_counts_until_the_cooldown_ends(void **state) {
    (void)state;
    if (strstr(st_features(), "jansson: no") != NULL) skip();
    start(bad_rule);
    const st_plan plan = plan_of(8, 4096, 16);
    here.bitonic_ns = 0.5e5;
    ST_WAIT_UNTIL(contest_in_state(here.learner, ST_CONTEST_RESTING) != NULL, calls(&plan, 1));

    restart();
    here.bitonic_ns = 45e5;
    here.other_ns = 1e9;
    calls(&plan, 200);
    assert_int_equal(here.pairs, 0);

    setenv("ST_SR_COOLDOWN_SEC", "0", 1);
    restart();
    unsetenv("ST_SR_COOLDOWN_SEC");
    repair(&plan);
}

/* ---- a repair holds ---- */

static int64_t draw_from_bucket(uint64_t *random, int64_t size) {
    const int64_t half = ((int64_t)1 << st_octave(size)) / 2;
    return half == 0 ? 1 : half + 1 + (int64_t)(st_random_bits(random) % (uint64_t)half);
}

static void a_saved_rule_wins_in_its_whole_bucket(void **state) {
    (void)state;
    static const char *const programs[] = {bad_rule, "tile: sel(c % 2, 256, 512)\nsoft(mk, bitonic, 8, 1)\n",
                                           "soft(mk, bitonic, 8, 1)\nsoft(kl, 4, 20, k % 2 == 1)\n"};
    static const int64_t shapes[][3] = {{8, 50000, 50}, {3, 3000, 10}, {1, 600, 200}, {20, 1500, 32}, {1, 100000, 3000}};
    uint64_t random = 1;
    for (int i = 0; i < 3 * 5 * 2; i++) {
        const int64_t *shape = shapes[i / 3 % 5];
        st_rank_request request;
        start(programs[i % 3]);
        st_rank_request_init(&request, i < 15 ? ST_TOPK : ST_MIDK, shape[0], shape[1], shape[2]);
        const st_plan plan = plan_for(&request);
        here.other_ns = 1e5;
        repair(&plan);

        restart();
        for (int draw = 0; draw < 100; draw++) {
            request.rows = draw_from_bucket(&random, shape[0]);
            request.row_stride = request.cols = draw_from_bucket(&random, shape[1]);
            request.k = draw_from_bucket(&random, shape[2]);
            assert_int_not_equal(plan_for(&request).choice.mk, ST_MK_BITONIC);
        }
    }
}

static void a_far_slower_plan_never_runs_again(void **state) {
    (void)state;
    start(bad_rule);
    st_plan plan = plan_of(8, 60000, 256);
    repair(&plan);
    here.bitonic_runs = 0;
    for (int run = 0; run < 2; run++) {
        atomic_store(&here.learner->all_ns, INT64_MAX / 2); /* so that the budget prevents no trial */
        assert_int_equal(calls(&plan, 500), 0);
        end_cooldowns(here.learner);
        assert_int_equal(calls(&plan, 2000), 0);
        assert_int_equal(here.bitonic_runs, 0);
        restart();
        plan = plan_of(8, 60000, 256);
    }
}

/* Where the bad rule does not apply, the plan without the learned rule is fast. But a win of that would withdraw the rule everywhere. */
static void the_fast_part_of_a_bucket_does_not_withdraw_its_repair(void **state) {
    (void)state;
    start("soft(mk, bitonic, 8, c >= 10000)\nsoft(mk, shared, 2, c < 10000)\n");
    const st_plan covered = plan_of(8, 12000, 16);
    repair(&covered);

    restart();
    const st_plan uncovered = plan_of(8, 9000, 16);
    here.other_ns = 0.5e5;
    repair(&uncovered);
    restart();
    assert_int_not_equal(plan_of(8, 12000, 16).choice.mk, ST_MK_BITONIC);
}

static void a_call_that_finds_the_lock_taken_runs_the_repair(void **state) {
    (void)state;
    start(bad_rule);
    const st_plan plan = plan_of(8, 4096, 16);
    while (here.pairs == 0) calls(&plan, 1);

    /* It runs the leader at first, and then the winner. Waiting for the lock would hang. */
    for (int is_adopted = 0; is_adopted < 2; is_adopted++) {
        here.bitonic_runs = 0;
        pthread_mutex_lock(&here.learner->mutex);
        for (int i = 0; i < 20; i++) call(&plan);
        pthread_mutex_unlock(&here.learner->mutex);
        assert_int_equal(here.bitonic_runs, 0);
        repair(&plan);
    }
}

/* ---- beside SPIRAL_HEUR_* ---- */

static int32_t family_with(const char *variable, const char *program) {
    unsetenv("SPIRAL_HEUR_K");
    unsetenv("SPIRAL_HEUR_K_LAB");
    if (variable != NULL) setenv(variable, program, 1);
    restart();
    return plan_of(8, 4096, 16).choice.mk;
}

static void repair_one_bucket(void) {
    const st_plan plan = plan_of(8, 4096, 16);
    repair(&plan);
}

static void a_rule_applies_only_with_the_programs_that_it_was_learned_beside(void **state) {
    (void)state;
    static const char weaker[] = "soft(mk, bitonic, 7, 1)";
    start(weaker);
    assert_int_equal(family_with("SPIRAL_HEUR_K", bad_rule), ST_MK_BITONIC);
    repair_one_bucket();
    assert_non_null(strstr(here.warning, "slow rule: SPIRAL_HEUR_K:1"));
    assert_int_equal(family_with("SPIRAL_HEUR_K", bad_rule), ST_MK_WARP);
    assert_int_equal(family_with("SPIRAL_HEUR_K", weaker), ST_MK_BITONIC);
    assert_int_equal(family_with("SPIRAL_HEUR_K_LAB", bad_rule), ST_MK_BITONIC);
    assert_int_equal(family_with(NULL, NULL), ST_MK_BITONIC);

    /* The file's own rule gets a repair of its own, and both stay. */
    repair_one_bucket();
    assert_int_equal(family_with("SPIRAL_HEUR_K", weaker), ST_MK_BITONIC);
    assert_int_equal(family_with("SPIRAL_HEUR_K", bad_rule), ST_MK_WARP);
    assert_int_equal(family_with(NULL, NULL), ST_MK_WARP);
}

static void a_hard_statement_of_a_variable_outlasts_a_repair(void **state) {
    (void)state;
    static const char program[] = "kl: 3; soft(mk, bitonic, 8, 1)";
    start("mk: radix\n");
    assert_int_equal(family_with("SPIRAL_HEUR_K", program), ST_MK_BITONIC);
    repair_one_bucket();
    assert_int_equal(family_with("SPIRAL_HEUR_K", program), ST_MK_WARP);
    assert_int_equal(plan_of(8, 4096, 16).choice.kl, 3);
    assert_int_equal(family_with(NULL, NULL), ST_MK_RADIX);
}

static void a_long_device_key_keeps_its_kernel_hash_mark_and_form(void **state) {
    (void)state;
    char identity[256] = "", key[ST_BUCKET_DEVICE_BYTES];
    memset(identity, 'x', sizeof identity - 1);
    st_learned_device(identity, 0x1234, key);
    st_append_programs(key, 0xabc);
    st_append_form(key, sizeof key, ST_FORM_FLAGS);
    assert_non_null(strstr(key, "x 0000000000001234 SPIRAL_HEUR 00000abc unsorted lengths"));
    assert_int_equal(st_programs_in(key), 0xabc);
}

/* ---- the engine's pairs ---- */

/* A backend with two kernels, which runs no selection but writes one index. Its model expects the second kernel to lead. */
static struct fake {
    int is_wrong, stalls;
    int poisoned_outputs, poisoned_workspaces;
    int count, kernels[8]; /* of the last call's runs: 1 for the challenger */
} fake;

static double fake_estimate(void *self, const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    (void)self, (void)request, (void)caps;
    return choice->mk == ST_MK_BITONIC ? 1e6 : 1e5;
}

static int32_t fake_candidates(void *self, const st_rank_request *request, const st_device_caps *caps, st_choice *choices,
                               int32_t capacity) {
    (void)self, (void)request, (void)caps;
    if (capacity > 0) choices[0] = (st_choice){.mk = ST_MK_RADIX};
    return 1;
}

enum { FAKE_WORKSPACE_BYTES = 4096 };

static uint64_t fake_workspace(void *self, const st_plan *plan, const st_backend_services *services) {
    (void)self, (void)plan, (void)services;
    return FAKE_WORKSPACE_BYTES;
}

static int is_poisoned(const void *memory, size_t bytes) {
    const unsigned char *each = memory;
    return each[0] == ST_POISON_BYTE && memcmp(each, each + 1, bytes - 1) == 0;
}

/* The slow kernel takes 2 ms at least. Nothing below depends on how long a run takes beyond that. */
static st_status fake_run(void *self, const st_plan *plan, const st_rank_buffers *buffers, const st_backend_services *services) {
    const int is_challenger = plan->choice.mk != ST_MK_BITONIC;
    (void)self, (void)services;
    if (!is_challenger) usleep(2000);
    if (is_challenger && fake.stalls-- > 0) usleep(200000);
    if (fake.count < 8) fake.kernels[fake.count++] = is_challenger;
    fake.poisoned_outputs += is_poisoned(buffers->indices, sizeof(int64_t));
    fake.poisoned_workspaces += is_poisoned(buffers->workspace, FAKE_WORKSPACE_BYTES);
    *(float *)buffers->values = 0;
    *(int64_t *)buffers->indices = is_challenger && fake.is_wrong;
    return ST_OK;
}

static st_plan start_fake(void) {
    const st_backend backend = {
        sizeof backend, "fake", .estimate = fake_estimate, .candidates = fake_candidates, .workspace = fake_workspace, .run = fake_run};
    st_rank_request request;
    st_plan plan;
    start(bad_rule);
    fake = (struct fake){.count = 0};
    assert_int_equal(st_register_backend(here.context, &backend), ST_OK);
    here.learner = here.context->learner;
    st_rank_request_init(&request, ST_TOPK, 1, 64, 1);
    assert_int_equal(st_plan_request(here.context, &request, "fake", NULL, &plan), ST_OK);
    assert_int_equal(plan.choice.mk, ST_MK_BITONIC);
    return plan;
}

/* Makes real calls, whose answers must be right, until one has had more than one run. Returns their number. */
static int runs_of_next_trial(const st_plan *plan) {
    static float input[64];
    static char workspace[2 * FAKE_WORKSPACE_BYTES];
    for (fake.count = 0; fake.count < 2; wait_for_tuner(here.learner)) {
        float value;
        int64_t index = -1;
        const st_rank_buffers buffers = {.struct_size = sizeof buffers,
                                         .input = input,
                                         .values = &value,
                                         .indices = &index,
                                         .workspace = workspace,
                                         .workspace_size = sizeof workspace};
        fake.count = 0;
        assert_int_equal(st_execute_rank(here.context, plan, &buffers), ST_OK);
        assert_true(index == 0 || fake.count == 1);
    }
    return fake.count;
}

static st_challenger *fake_challenger(void) { return &here.learner->contests.newest->contest.challengers[0]; }

/* Lets the challenger lead with nothing decided, whatever the clock has said. */
static void reset_lead(void) {
    st_contest_entry *entry = here.learner->contests.newest;
    pthread_mutex_lock(&here.learner->mutex);
    *fake_challenger() = (st_challenger){fake_challenger()->choice, .is_checked = 1, .prior_gain = 1, .best_gain = 1};
    entry->contest.state = ST_CONTEST_ON;
    entry->contest.count = 1;
    st_contest_go_on(here.learner, entry);
    pthread_mutex_unlock(&here.learner->mutex);
}

static void the_leader_answers_and_then_both_plans_run_in_random_order(void **state) {
    (void)state;
    const st_plan plan = start_fake();
    int challenger_first = 0;
    runs_of_next_trial(&plan);
    here.learner->random = 1;
    for (int pair = 0; pair < 20; pair++) {
        reset_lead();
        assert_int_equal(runs_of_next_trial(&plan), 3);
        assert_true(fake.kernels[0] == 1 && fake.kernels[1] != fake.kernels[2]);
        challenger_first += fake.kernels[1];
    }
    assert_in_range(challenger_first, 5, 15);
}

static void a_leader_that_disagrees_on_an_input_is_dropped_and_its_answer_replaced(void **state) {
    (void)state;
    const st_plan plan = start_fake();
    runs_of_next_trial(&plan);
    reset_lead();
    fake.is_wrong = 1;
    assert_int_equal(runs_of_next_trial(&plan), 4);
    assert_true(fake_challenger()->is_out);
    assert_non_null(strstr(here.warning, "gave different results"));
}

/* Filling a workspace that is sized for the worst case would take many times the input's memory. */
static void only_a_gpus_check_poisons_the_workspace(void **state) {
    (void)state;
    const st_plan plan = start_fake();
    runs_of_next_trial(&plan);
    assert_true(fake_challenger()->is_checked && fake.poisoned_outputs > 0);
    assert_int_equal(fake.poisoned_workspaces, 0);
}

/* A machine that stalls by itself as well can only make this try again. */
static void a_check_that_stalls_is_repeated(void **state) {
    (void)state;
    for (int tries = 0;; tries++) {
        const st_plan plan = start_fake();
        fake.stalls = 1;
        if (runs_of_next_trial(&plan) == 3 && !fake_challenger()->is_out && here.learner->lost_ns < 1e8) break;
        assert_true(tries < 20);
    }
}

/* ---- reports ---- */

static void a_trace_names_the_kernel_that_ran(void **state) {
    (void)state;
    static float input[8 * 4096], values[8 * 16];
    static int64_t indices[8 * 16];
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .values = values, .indices = indices};
    st_trace trace = {.struct_size = sizeof trace};
    start(bad_rule);
    const st_plan plan = plan_of(8, 4096, 16);
    repair(&plan);

    assert_int_equal(st_trace_begin(&trace), ST_OK);
    assert_int_equal(st_execute_rank(here.context, &plan, &buffers), ST_OK);
    st_trace_end();
    assert_non_null(strstr(trace.kernel, "/lanes"));
    assert_int_equal(trace.rows, 8);
}

static void rows_at_any_distance_are_repaired(void **state) {
    (void)state;
    enum { ROWS = 8, COLS = 4096, K = 16, STRIDE = 5000 };
    static float input[ROWS * STRIDE];
    static int64_t indices[ROWS * K], expected[ROWS * K];
    static const int64_t strides[] = {STRIDE, -STRIDE, 100, 0};
    for (int i = 0; i < ROWS * STRIDE; i++) input[i] = (float)(i * 7919 % 10007);

    for (size_t i = 0; i < sizeof strides / sizeof strides[0]; i++) {
        st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input + (strides[i] < 0 ? (ROWS - 1) * STRIDE : 0)};
        st_rank_request request;
        st_rank_request_init(&request, ST_TOPK, ROWS, COLS, K);
        request.row_stride = strides[i];
        request.outputs = ST_OUT_INDICES;
        buffers.indices = expected;
        assert_int_equal(st_rank(NULL, &request, &buffers), ST_OK);

        start(bad_rule);
        const st_plan plan = plan_for(&request);
        buffers.indices = indices;
        for (int call = 0; call < 5000 && !is_repaired(&plan); call++) {
            assert_int_equal(st_execute_rank(here.context, &plan, &buffers), ST_OK);
            assert_memory_equal(indices, expected, sizeof indices);
            wait_for_tuner(here.learner);
        }
        assert_true(is_repaired(&plan));
        restart();
        assert_int_not_equal(plan_for(&request).choice.mk, ST_MK_BITONIC);
    }
}

static void assert_blamed(const char *rules, const char *places) {
    start(rules);
    for (int64_t k = 16; k <= 32; k *= 2) {
        const st_plan plan = plan_of(8, 4096, k);
        repair(&plan);
    }
    assert_int_equal(here.warnings, 1);
    assert_ptr_equal(strstr(here.warning, "slow rule: "), here.warning);
    if (strstr(here.warning, places) == NULL) fail_msg("\"%s\" is not in: %s", places, here.warning);
}

static void the_soft_rule_that_triples_a_time_is_named_once(void **state) {
    (void)state;
    assert_blamed("# for GPUs\nsoft(mk, bitonic, 8, topk)\n", "heur.kdsl:2 makes");
    assert_blamed("kl: 2\nsoft(wg, 1, 1, 1)\nsoft(mk, bitonic, 8, 1)\n", "heur.kdsl:3 makes");
    assert_null(strstr(here.warning, "heur.kdsl:2"));
    assert_blamed("\n\n\npenalty_if(mk == warp, 9)\n", "heur.kdsl:4 makes");
}

static void a_rule_that_costs_less_is_not_named(void **state) {
    (void)state;
    for (int is_tripled = 0; is_tripled < 2; is_tripled++) {
        start(bad_rule);
        const st_plan plan = plan_of(8, 4096, 16);
        here.bitonic_ns = is_tripled ? 3.1e5 : 2.9e5;
        repair(&plan);
        assert_int_equal(here.warnings, is_tripled);
    }
}

/* Three lost pairs pull the mean gain below a factor of 3. */
static void stalled_runs_do_not_hide_the_rule(void **state) {
    (void)state;
    start(bad_rule);
    const st_plan plan = plan_of(8, 4096, 16);
    while (here.pairs < 6) calls(&plan, 1);
    here.bitonic_ns = 1e3;
    while (here.pairs < 9) calls(&plan, 1);
    here.bitonic_ns = 45e5;
    repair(&plan);
    assert_int_equal(here.warnings, 1);
}

/* Here the data favors a family that neither the rule nor the default heuristic picks. */
static void a_rule_is_not_blamed_for_the_data(void **state) {
    (void)state;
    start("soft(ctile, 1024, 1, 1)\n");
    const st_plan plan = plan_of(8, 4096, 16);
    here.other_ns = 0.1e5;
    repair(&plan);
    assert_int_equal(here.warnings, 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(two_thousand_buckets_that_take_turns_are_all_repaired, tear_down),
        cmocka_unit_test_teardown(each_plan_of_a_bucket_is_tuned, tear_down),
        cmocka_unit_test_teardown(a_bucket_has_a_limited_number_of_plans, tear_down),
        cmocka_unit_test_teardown(a_loss_counts_until_the_cooldown_ends, tear_down),
        cmocka_unit_test_teardown(a_saved_rule_wins_in_its_whole_bucket, tear_down),
        cmocka_unit_test_teardown(a_far_slower_plan_never_runs_again, tear_down),
        cmocka_unit_test_teardown(the_fast_part_of_a_bucket_does_not_withdraw_its_repair, tear_down),
        cmocka_unit_test_teardown(a_call_that_finds_the_lock_taken_runs_the_repair, tear_down),
        cmocka_unit_test_teardown(a_rule_applies_only_with_the_programs_that_it_was_learned_beside, tear_down),
        cmocka_unit_test_teardown(a_hard_statement_of_a_variable_outlasts_a_repair, tear_down),
        cmocka_unit_test_teardown(a_long_device_key_keeps_its_kernel_hash_mark_and_form, tear_down),
        cmocka_unit_test_teardown(the_leader_answers_and_then_both_plans_run_in_random_order, tear_down),
        cmocka_unit_test_teardown(a_leader_that_disagrees_on_an_input_is_dropped_and_its_answer_replaced, tear_down),
        cmocka_unit_test_teardown(only_a_gpus_check_poisons_the_workspace, tear_down),
        cmocka_unit_test_teardown(a_check_that_stalls_is_repeated, tear_down),
        cmocka_unit_test_teardown(a_trace_names_the_kernel_that_ran, tear_down),
        cmocka_unit_test_teardown(rows_at_any_distance_are_repaired, tear_down),
        cmocka_unit_test_teardown(the_soft_rule_that_triples_a_time_is_named_once, tear_down),
        cmocka_unit_test_teardown(a_rule_that_costs_less_is_not_named, tear_down),
        cmocka_unit_test_teardown(stalled_runs_do_not_hide_the_rule, tear_down),
        cmocka_unit_test_teardown(a_rule_is_not_blamed_for_the_data, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
