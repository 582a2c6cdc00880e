/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_causal.c - the choice of stages in simulated time and beside brute force; stages that are left behind on real threads. */
#define _GNU_SOURCE
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "../../../bench/deadlines/staged_load.h"
#include "causal/graph.h"
#include "causal_setup.h"
#include "deadline.h"
#include "failing_host.h"
#include "sanitized.h"
#include "spiraltorch/spiraltorch.h"

#define CHECK(call) assert_int_equal(call, ST_OK)

static const int64_t ms = 1000000, for_ever = INT64_MAX;

/* Keeps real time, and the probes that it brings, out of simulations. */
static int64_t stopped_clock(void) { return 1; }

static st_causal *without_waking(double skip_threshold) {
    st_causal_options options;
    st_causal *graph;
    st_causal_options_init(&options);
    options.waking_ns = 0;
    options.skip_threshold = skip_threshold;
    CHECK(st_causal_create(NULL, &options, &graph));
    graph->clock = stopped_clock;
    return graph;
}

typedef struct tally {
    double on_time, effect, possible, reranked;
} tally;

/*
 * Runs a serial graph once, in simulated time, and returns the stages that were used. *left is the ceiling, and becomes what remains of it.
 * Stages that are left behind stop there, so that their times are never known.
 */
static uint64_t run_serially(st_causal *graph, const int64_t *ns, uint64_t failing, int64_t *left) {
    const int64_t ceiling = *left;
    st_causal_actions actions = {.struct_size = sizeof actions};
    st_causal_plan *plan;
    CHECK(st_causal_begin(graph, ceiling, &plan));
    CHECK(st_causal_plan_advance(plan, 0, NULL, &actions));

    while (actions.start != 0) {
        const int32_t i = __builtin_ctzll(actions.start);
        const int64_t allowed = graph->optional >> i & 1 ? *left - actions.reserve_ns[i] : for_ever;
        st_causal_ending ending = {.struct_size = sizeof ending, .number = i, .start_ns = ceiling - *left, .ns = ns[i]};
        if (failing >> i & 1) ending.outcome = ST_CAUSAL_FAILED;
        if (ns[i] > allowed) ending.outcome = ST_CAUSAL_LEFT_BEHIND, ending.ns = allowed;
        *left -= ending.ns;
        CHECK(st_causal_plan_advance(plan, ceiling - *left, &ending, &actions));
        if (ns[i] > allowed) CHECK(st_causal_record(graph, i, ST_CAUSAL_GAVE_UP, allowed, NULL));
    }
    st_causal_plan_destroy(plan);
    return actions.used;
}

static void add_answer(st_causal *graph) {
    CHECK(st_causal_add(graph, &(st_causal_stage){.struct_size = sizeof(st_causal_stage), .name = "answer", .must = 1}, NULL));
}

static tally simulate(st_causal *graph, uint64_t *random, int requests, double slower) {
    tally sums = {0};
    for (int request = 0; request < requests; request++) {
        double times[LOAD_STAGES];
        int64_t ns[LOAD_STAGES], left = LOAD_CEILING * ms;
        load_draw(random, times);
        for (int32_t i = 0; i < LOAD_STAGES; i++) ns[i] = (int64_t)(times[i] * 1e6 * (load_effects[i] > 0 ? slower : 1));
        const uint64_t used = run_serially(graph, ns, 0, &left);
        sums.on_time += left >= 0;
        sums.effect += left >= 0 ? load_effect_of(used) : 0;
        sums.possible += load_possible(times, 0);
        sums.reranked += (double)(used >> LOAD_RERANK & 1);
    }
    return (tally){sums.on_time / requests, sums.effect / sums.possible, 1, sums.reranked / requests};
}

static void test_a_service_in_simulated_time(void **state) {
    st_causal *graph = without_waking(0);
    uint64_t random = 1;
    (void)state;
    for (int32_t i = 0; i < LOAD_STAGES; i++) {
        const st_causal_stage stage = load_stage(i);
        CHECK(st_causal_add(graph, &stage, NULL));
    }
    const tally usual = simulate(graph, &random, 100000, 1), slow = simulate(graph, &random, 10000, 6);
    simulate(graph, &random, 3000, 1);
    const tally after = simulate(graph, &random, 7000, 1);
    print_message("on time %.2f %%, effect %.1f %%; reranked %.0f %%, while slow %.0f %%, after %.0f %%\n", 100 * usual.on_time,
                  100 * usual.effect, 100 * usual.reranked, 100 * slow.reranked, 100 * after.reranked);
    assert_true(usual.on_time >= 0.995 && usual.effect >= 0.7 && slow.on_time >= 0.99);
    assert_true(slow.reranked < 0.01 && after.reranked > 0.9 * usual.reranked);
    st_causal_destroy(graph);
}

/* For stages with one input each: a stage's effect, plus the influence of each dependent that reaches the threshold. */
static double influence_of(const st_causal_stage *stages, int32_t count, int32_t number, double threshold) {
    double sum = stages[number].effect;
    for (int32_t i = number + 1; i < count; i++) {
        const double influence = stages[i].inputs[0] == number ? influence_of(stages, count, i, threshold) : 0;
        sum += influence >= threshold ? influence : 0;
    }
    return sum;
}

static void test_the_chosen_set_is_the_best(void **state) {
    uint64_t random = 2;
    (void)state;
    for (int round = 0; round < 1000 / ST_SLOWER; round++) {
        const int32_t count = 1 + round % ST_CAUSAL_OPTIONAL;
        const int64_t ceiling = 1000 * (int64_t)(load_uniform(&random) * 30 * count) + 500;
        st_causal *graph = without_waking(3);
        st_causal_stage stages[ST_CAUSAL_OPTIONAL];
        int32_t inputs[ST_CAUSAL_OPTIONAL];
        for (int32_t i = 0; i < count; i++) {
            st_causal_stage_init(&stages[i]);
            inputs[i] = load_uniform(&random) < 0.6 ? ST_CAUSAL_INPUT : (int32_t)(load_uniform(&random) * (i + 1)) - 1;
            stages[i].name = &"abcdefghijklm"[i];
            stages[i].effect = floor(load_uniform(&random) * 40);
            stages[i].expected_ns = 1000 * (1 + (int64_t)(load_uniform(&random) * 50));
            stages[i].inputs = &inputs[i];
            stages[i].needed = stages[i].input_count = 1;
            CHECK(st_causal_add(graph, &stages[i], NULL));
        }
        add_answer(graph);
        reserve_nothing(graph);
        double best = 0, found = 0;
        uint64_t below = 0;
        for (int32_t i = 0; i < count; i++) below |= (uint64_t)(influence_of(stages, count, i, 3) < 3) << i;
        for (uint64_t set = 0; set < UINT64_C(1) << count; set++) {
            double effect = 0;
            int64_t time = 0;
            for (int32_t i = 0; i < count; i++) {
                if (!(set >> i & 1)) continue;
                effect += stages[i].effect;
                time += below >> i & 1 || (inputs[i] >= 0 && !(set >> inputs[i] & 1)) ? 2 * ceiling : stages[i].expected_ns;
            }
            if (time <= ceiling) best = fmax(best, effect);
        }
        int64_t ns[ST_CAUSAL_OPTIONAL + 1] = {0}, left = ceiling;
        for (int32_t i = 0; i < count; i++) ns[i] = stages[i].expected_ns;
        const uint64_t used = run_serially(graph, ns, 0, &left);
        for (int32_t i = 0; i < count; i++) found += used >> i & 1 ? stages[i].effect : 0;
        assert_true(found == best);
        st_causal_destroy(graph);
    }
}

static void test_a_stage_that_fails_counts_less(void **state) {
    st_causal *graph = without_waking(0);
    (void)state;
    for (int i = 0; i < 2; i++) { /* one of the two fits */
        const st_causal_stage stage = {.struct_size = sizeof stage, .name = &"ab"[i], .effect = 5 - 3 * i, .expected_ns = 6 * ms};
        CHECK(st_causal_add(graph, &stage, NULL));
    }
    add_answer(graph);
    reserve_nothing(graph);
    for (int failures = 0; failures < 4; failures++) { /* 5, then 5 / 2, 5 / 3 and 5 / 4, against 2 */
        const uint64_t used = run_serially(graph, (int64_t[]){6 * ms, 6 * ms, 0}, 1, &(int64_t){10 * ms});
        assert_int_equal(used >> 1 & 1, failures >= 2);
    }
    st_causal_destroy(graph);
}

/* ---- on threads: the input and each output point to a number of their own ---- */

static _Atomic int64_t boxes, wrong_answers;
static _Atomic int is_held;

enum { QUICK, FAILS, OUTSTAYS, EXTENDS, HANGS, ENDS_RUN };

static int *box(int number) {
    int *made = malloc(sizeof *made);
    if (made == NULL) abort();
    boxes++;
    *made = number;
    return made;
}

static void unbox(void *user, void *place) {
    (void)user;
    boxes -= *(int **)place != NULL;
    free(*(int **)place);
}

static _Atomic int64_t short_ceiling;

static st_status improve(void *user, st_causal_call *call, const void *const *inputs, void *output) {
    const int how = **(int *const *)inputs[0];
    (void)user;
    if (how == EXTENDS) st_causal_extend(call, for_ever);
    for (int64_t slept = 0; how == EXTENDS && slept <= short_ceiling; slept += 50 * ms) usleep(50000);
    ST_WAIT_UNTIL(!(how == OUTSTAYS && st_causal_time_left(call) > 0) && !(how == HANGS && is_held), usleep(20));
    if (how == OUTSTAYS) usleep(200);
    *(int **)output = box(100 + **(int *const *)inputs[0]);
    return how == FAILS ? st_apply_message(ST_E_RANGE, "refused") : ST_OK;
}

static st_status answer(void *user, st_causal_call *call, const void *const *inputs, void *output) {
    (void)user, (void)call;
    *(int **)output = box(**(int *const *)inputs[inputs[1] != NULL]);
    return **(int *const *)inputs[0] == ENDS_RUN ? st_apply_message(ST_E_IO, "no answer") : ST_OK;
}

static st_status make_graph(st_context *context, st_causal **graph) {
    const st_causal_options options = {.struct_size = sizeof options, .threads = 2, .input_bytes = sizeof(int *), .release = unbox};
    st_causal_stage stage = {.struct_size = sizeof stage,
                             .name = "improve",
                             .effect = 1,
                             .output_bytes = sizeof(int *),
                             .input_count = 1,
                             .inputs = (int32_t[]){ST_CAUSAL_INPUT, 0},
                             .run = improve,
                             .release = unbox};
    st_status status = st_causal_create(context, &options, graph);
    if (status == ST_OK) status = st_causal_add(*graph, &stage, NULL);
    stage.name = "answer", stage.must = 1, stage.input_count = 2, stage.run = answer;
    return status != ST_OK ? status : st_causal_add(*graph, &stage, NULL);
}

/* The answer, or the status. The caller's copy of the input is gone at once. */
static int ask(st_causal *graph, int how, int64_t ceiling, st_causal_report *report) {
    int **input = malloc(sizeof *input), *output = NULL;
    if (input == NULL) abort();
    *input = box(how);
    *report = (st_causal_report){.struct_size = sizeof *report};
    const st_status status = st_causal_run(graph, ceiling, input, &output, report);
    free(input);
    const int found = status == ST_OK ? *output : status;
    unbox(NULL, &output);
    return found;
}

/* Returns 0 if a stage did not start within short_ceiling, as on a busy machine. Leaves a call hanging otherwise. */
static int meets_each_outcome(st_causal *graph) {
    st_causal_report report;
    assert_true(ask(graph, QUICK, for_ever, &report) == 100 && report.used == 3 && !report.late);
    assert_true(ask(graph, FAILS, for_ever, &report) == FAILS && report.used == 2 && report.failed == 1);
    assert_true(ask(graph, QUICK, 0, &report) == QUICK && report.used == 2 && report.late);
    if (ask(graph, EXTENDS, short_ceiling, &report) != 100 + EXTENDS) return 0;
    assert_true(!report.late && report.ns > short_ceiling);
    assert_true(ask(graph, ENDS_RUN, for_ever, &report) == ST_E_IO && strcmp(st_last_message(), "no answer") == 0 && boxes == 0);
    is_held = 1;
    return ask(graph, HANGS, short_ceiling, &report) == HANGS && report.left_behind == 1 && boxes == 1;
}

static void test_what_comes_of_a_stage(void **state) {
    st_causal *graph;
    st_causal_report report;
    st_causal_seen seen = {.struct_size = sizeof seen};
    (void)state;
    for (short_ceiling = 200 * ms;; short_ceiling *= 4) {
        CHECK(make_graph(NULL, &graph));
        if (meets_each_outcome(graph)) break;
        is_held = 0;
        st_causal_destroy(graph);
        assert_true(short_ceiling < 30000 * ms);
    }
    assert_true(ask(graph, QUICK, for_ever, &report) == QUICK); /* the call before still runs */
    CHECK(st_causal_look(graph, 0, &seen));
    assert_true(seen.runs == 7 && seen.used == 3 && seen.failed == 1 && seen.left_behind == 1 && strcmp(seen.message, "refused") == 0);
#if !defined(__SANITIZE_THREAD__) && !defined(__SANITIZE_ADDRESS__) && defined(__x86_64__) /* theirs, and qemu's, take no threads there */
    int status = -1;
    const pid_t child = fork();
    if (child == 0) {
        const int found = ask(graph, QUICK, for_ever, &report);
        st_causal_destroy(graph);
        _exit(found != 100);
    }
    assert_true(waitpid(child, &status, 0) == child && status == 0);
#endif
    is_held = 0;
    st_causal_destroy(graph);
    assert_int_equal(boxes, 0);
}

static void *ask_often(void *graph) {
    st_causal_report report;
    for (int i = 0; i < 5; i++) {
        const int how = i % 3 == 0 ? OUTSTAYS : i % 2, found = ask(graph, how, ms / 5, &report);
        wrong_answers += found != how + (report.used & 1 ? 100 : 0);
    }
    return NULL;
}

/* A graph soon learns to leave such a stage out, so there are many graphs. */
static void test_many_runs_with_stages_left_behind(void **state) {
    int64_t left_behind = 0;
    (void)state;
    for (int round = 0; round < 1000; round++) {
        st_causal *graph;
        st_causal_seen seen = {.struct_size = sizeof seen};
        pthread_t other;
        CHECK(make_graph(NULL, &graph));
        assert_int_equal(pthread_create(&other, NULL, ask_often, graph), 0);
        ask_often(graph);
        pthread_join(other, NULL);
        CHECK(st_causal_look(graph, 0, &seen));
        left_behind += seen.left_behind;
        st_causal_destroy(graph);
        assert_true(boxes == 0 && wrong_answers == 0);
    }
    assert_true(left_behind > 300);
}

static void test_no_memory_and_no_threads(void **state) {
    (void)state;
    for (int64_t nth = 1, failures = 1; failures > 0; nth++) {
        st_failing_host failing;
        st_context *context;
        st_causal *graph;
        st_causal_report report;
        st_failing_host_open(&failing, 0);
        CHECK(st_context_create(&(st_context_options){.struct_size = sizeof(st_context_options), .threads = 1, .host = &failing.host},
                                &context));
        failing.fail_at = failing.events + nth;
        const st_status status = make_graph(context, &graph);
        const int found = status == ST_OK ? ask(graph, QUICK, for_ever, &report) : status;
        failures = failing.failures;
        assert_true(failures > 0 ? found == ST_E_MEMORY || found == QUICK : found == 100);
        st_causal_destroy(graph);
        st_context_destroy(context);
        assert_true(st_failing_host_close(&failing) && boxes == 0);
    }
}

static void assert_refused(st_status found, st_status status, const char *words) {
    if (found != status || strstr(st_last_message(), words) == NULL) fail_msg("%d: %s; expected %s", found, st_last_message(), words);
}

static void test_what_is_refused(void **state) {
    static const char *const words[] = {"parse: the name is taken", "x: input 0 is stage 2", "x: its effect is nan", "x: its effect is -1",
                                        "x: is required, so it cannot depend on expand"};
    st_causal *graph = without_waking(0);
    (void)state;
    for (int32_t i = 0; i < 2; i++) CHECK(st_causal_add(graph, (st_causal_stage[]){load_stage(i)}, NULL));
    for (int i = 0; i < 5; i++) {
        const st_causal_stage stage = {.struct_size = sizeof stage,
                                       .must = 1,
                                       .name = i == 0 ? "parse" : "x",
                                       .effect = i == 2 ? nan("") : -(i == 3),
                                       .needed = 1,
                                       .input_count = 1,
                                       .inputs = (int32_t[]){i == 1 ? 2 : 1}};
        assert_refused(st_causal_add(graph, &stage, NULL), ST_E_ARGUMENT, words[i]);
    }
    for (int i = 1; i <= ST_CAUSAL_OPTIONAL; i++) {
        const st_status status =
            st_causal_add(graph, &(st_causal_stage){.struct_size = sizeof(st_causal_stage), .name = &"abcdefghijklm"[i]}, NULL);
        if (i < ST_CAUSAL_OPTIONAL)
            CHECK(status);
        else
            assert_refused(status, ST_E_ARGUMENT, "12 optional");
    }
    assert_refused(st_causal_run(graph, ms, NULL, NULL, NULL), ST_E_ARGUMENT, "the last stage");
    assert_refused(st_causal_adapt(graph, 99, 1), ST_E_ARGUMENT, "number: 99");
    CHECK(st_causal_record(graph, 1, ST_CAUSAL_RETURNED, ms, NULL));
    assert_refused(st_causal_add(graph, (st_causal_stage[]){load_stage(6)}, NULL), ST_E_STATE, "before the first run");
    st_causal_destroy(graph);
}

static st_status fail_without_a_word(void *user, st_causal_call *call, const void *const *inputs, void *output) {
    (void)user, (void)call, (void)inputs, (void)output;
    return ST_E_STATE;
}

static void test_an_old_message_is_not_a_stage_s(void **state) {
    const st_causal_stage stage = {.struct_size = sizeof stage, .must = 1, .name = "silent", .run = fail_without_a_word};
    st_causal *graph;
    (void)state;
    CHECK(st_causal_create(NULL, NULL, &graph));
    CHECK(st_causal_add(graph, &stage, NULL));
    assert_refused(st_causal_adapt(graph, 1, 0), ST_E_ARGUMENT, "number: 1");
    assert_refused(st_causal_run(graph, ms, NULL, NULL, NULL), ST_E_STATE, "silent: failed with");
    st_causal_destroy(graph);
}

/* ---- sizes that were left at 0 ---- */

static st_status twice(void *user, st_causal_call *call, const void *const *inputs, void *output) {
    (void)user, (void)call;
    *(double *)output = inputs[0] != NULL ? 2 * *(const double *)inputs[0] : -1;
    return ST_OK;
}

static st_status do_nothing(void *user, st_causal_call *call, const void *const *inputs, void *output) {
    (void)user, (void)call, (void)inputs, (void)output;
    return ST_OK;
}

/* Runs `first` and then a required stage that does nothing, or `first` alone if it is required. The variant picks graph and entry point. */
static st_status run_variant(int variant, int64_t input_bytes, const st_causal_stage *first, const double *input, double *output) {
    const st_causal_options options = {.struct_size = sizeof options, .threads = 2, .input_bytes = input_bytes};
    const st_causal_stage last = {.struct_size = sizeof last, .must = 1, .name = "last", .run = do_nothing};
    st_causal_report report = {.struct_size = sizeof report};
    st_causal *graph;
    st_causal_plan *plan;
    CHECK(variant & 1 ? st_causal_create_parallel(NULL, &options, &graph) : st_causal_create(NULL, &options, &graph));
    CHECK(st_causal_add(graph, first, NULL));
    if (!first->must) CHECK(st_causal_add(graph, &last, NULL));
    CHECK(st_causal_compile(graph, for_ever, &plan));
    const st_status status =
        variant & 2 ? st_causal_plan_run(plan, input, output, &report) : st_causal_run(graph, for_ever, input, output, &report);
    st_causal_plan_destroy(plan);
    st_causal_destroy(graph);
    return status == ST_OK && report.failed != 0 ? ST_E_STATE : status;
}

static void test_an_input_without_a_size(void **state) {
    (void)state;
    for (int variant = 0; variant < 4; variant++) {
        st_causal_stage stage = {sizeof stage, 1, "twice", 0, 0, sizeof(double), 0, 1, (int32_t[]){ST_CAUSAL_INPUT}, .run = twice};
        double x = 21, y = 0;
        assert_true(run_variant(variant, sizeof x, &stage, &x, &y) == ST_OK && y == 42);
        for (stage.must = 0; stage.must < 2; stage.must++)
            assert_refused(run_variant(variant, 0, &stage, &x, &y), ST_E_ARGUMENT, "twice: reads the input, but options.input_bytes is 0");
        stage.must = 1;
        assert_true(run_variant(variant, 0, &stage, NULL, &y) == ST_OK && y == 0);
        stage.input_count = 0;
        assert_true(run_variant(variant, 0, &stage, &x, &y) == ST_OK && y == -1);
    }
}

static void test_an_output_without_a_size(void **state) {
    (void)state;
    for (int variant = 0; variant < 8; variant++) {
        st_causal_stage stage = {sizeof stage, 1, "twice", .input_count = 1, .inputs = (int32_t[]){ST_CAUSAL_INPUT}, .run = twice};
        double x = variant & 4 ? 0 : 21, y = 7;
        assert_refused(run_variant(variant, sizeof x, &stage, &x, &y), ST_E_ARGUMENT, "twice: wrote an output, but its output_bytes is 0");
        stage.must = 0;
        assert_int_equal(run_variant(variant, sizeof x, &stage, &x, &y), ST_E_STATE);
        stage.run = do_nothing;
        assert_true(run_variant(variant, sizeof x, &stage, &x, &y) == ST_OK && y == 7);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_service_in_simulated_time),    cmocka_unit_test(test_the_chosen_set_is_the_best),
        cmocka_unit_test(test_what_comes_of_a_stage),          cmocka_unit_test(test_many_runs_with_stages_left_behind),
        cmocka_unit_test(test_no_memory_and_no_threads),       cmocka_unit_test(test_what_is_refused),
        cmocka_unit_test(test_a_stage_that_fails_counts_less), cmocka_unit_test(test_an_old_message_is_not_a_stage_s),
        cmocka_unit_test(test_an_input_without_a_size),        cmocka_unit_test(test_an_output_without_a_size),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
