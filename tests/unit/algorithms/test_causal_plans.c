/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_causal_plans.c - plans in simulated time: the choice by critical path, influence, observations, records and exports. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "../../../bench/deadlines/staged_load.h"
#include "base/hash64.h"
#include "causal/graph.h"
#include "causal_setup.h"
#include "failing_host.h"
#include "sanitized.h"
#include "spiraltorch/causal.h"

#define CHECK(call) assert_int_equal(call, ST_OK)

static const int64_t ms = 1000000;
static const double required = -1; /* in place of an effect */

/* Keeps real time, and the probes that it brings, out of simulations. */
static int64_t stopped_clock(void) { return 1; }

static st_causal *new_graph(int is_parallel, double skip_threshold) {
    const st_causal_options options = {.struct_size = sizeof options, .threads = 8, .skip_threshold = skip_threshold};
    st_causal *graph;
    CHECK(is_parallel ? st_causal_create_parallel(NULL, &options, &graph) : st_causal_create(NULL, &options, &graph));
    graph->clock = stopped_clock;
    return graph;
}

/* `needs` and `takes` are masks of the inputs that the stage cannot and can do without. */
static void add(st_causal *graph, const char *name, double effect, int64_t ns, uint64_t needs, uint64_t takes) {
    int32_t inputs[ST_CAUSAL_STAGES];
    st_causal_stage stage = {sizeof stage, effect == required, name, fmax(effect, 0), ns, .inputs = inputs};
    for (int32_t i = 0; i < ST_CAUSAL_STAGES; i++)
        if (needs >> i & 1) inputs[stage.input_count++] = i;
    stage.needed = stage.input_count;
    for (int32_t i = 0; i < ST_CAUSAL_STAGES; i++)
        if ((takes & ~needs) >> i & 1) inputs[stage.input_count++] = i;
    CHECK(st_causal_add(graph, &stage, NULL));
}

static st_causal_forecast forecast_of(st_causal_plan *plan) {
    st_causal_forecast forecast = {.struct_size = sizeof forecast};
    CHECK(st_causal_plan_read(plan, &forecast));
    for (int32_t i = 0; i < forecast.count; i++) forecast.steps[i].name = NULL; /* so that it may outlive the plan */
    return forecast;
}

static st_causal_forecast compiled(st_causal *graph, int64_t ceiling) {
    st_causal_plan *plan;
    CHECK(st_causal_compile(graph, ceiling, &plan));
    const st_causal_forecast forecast = forecast_of(plan);
    st_causal_plan_destroy(plan);
    return forecast;
}

static void assert_refused(st_status found, st_status status, const char *words) {
    if (found != status || strstr(st_last_message(), words) == NULL) fail_msg("%d: %s; expected %s", found, st_last_message(), words);
}

/* ---- a simulated executor with unlimited threads ---- */

typedef struct simulation {
    st_causal *graph;
    st_causal_plan *plan;
    const int64_t *times;
    uint64_t failing, stuck; /* stuck: abandoned calls that do not stop */
    int64_t ceiling, now, starts[ST_CAUSAL_STAGES], reserves[ST_CAUSAL_STAGES];
    uint64_t running, started;
    st_causal_actions actions;
} simulation;

static void advance(simulation *run, const st_causal_ending *ending) {
    run->actions.struct_size = sizeof run->actions;
    CHECK(st_causal_plan_advance(run->plan, run->now, ending, &run->actions));
    for (uint64_t rest = run->actions.start; rest != 0; rest &= rest - 1) {
        const int i = __builtin_ctzll(rest);
        run->starts[i] = run->now;
        run->reserves[i] = run->actions.reserve_ns[i];
    }
    run->running |= run->actions.start;
    run->started |= run->actions.start;
}

static void end_next_stage(simulation *run, uint64_t optional) {
    st_causal_ending next = {.struct_size = sizeof next};
    run->now = INT64_MAX;
    for (uint64_t rest = run->running; rest != 0; rest &= rest - 1) {
        const int32_t i = __builtin_ctzll(rest);
        const int64_t due = optional >> i & 1 ? run->ceiling - run->reserves[i] : INT64_MAX, end = run->starts[i] + run->times[i];
        if ((end < due ? end : due) >= run->now) continue;
        run->now = end < due ? end : due;
        const int32_t outcome = end > due ? ST_CAUSAL_LEFT_BEHIND : run->failing >> i & 1 ? ST_CAUSAL_FAILED : ST_CAUSAL_USED;
        next = (st_causal_ending){sizeof next, i, outcome, run->starts[i], run->now - run->starts[i], "rejected"};
    }
    run->running &= ~(UINT64_C(1) << next.number);
    advance(run, &next);
    if (next.outcome == ST_CAUSAL_LEFT_BEHIND && !(run->stuck >> next.number & 1))
        CHECK(st_causal_record(run->graph, next.number, ST_CAUSAL_GAVE_UP, next.ns, NULL));
}

/* Runs the graph once, and returns the stages that were used. */
static uint64_t simulate(simulation *run, uint64_t optional) {
    run->now = 0;
    run->started = 0;
    CHECK(st_causal_begin(run->graph, run->ceiling, &run->plan));
    for (advance(run, NULL); run->running != 0;) end_next_stage(run, optional);
    st_causal_plan_destroy(run->plan);
    return run->actions.used;
}

/* ---- the choice of stages ---- */

static void test_the_search_service(void **state) {
    const int requests = 100000;
    (void)state;
    for (int is_parallel = 0; is_parallel < 2; is_parallel++) {
        int64_t ns[LOAD_STAGES];
        simulation run = {.graph = new_graph(is_parallel, 0), .times = ns, .ceiling = LOAD_CEILING * ms};
        uint64_t random = 1, optional = 0;
        double on_time = 0, effect = 0, possible = 0, times[LOAD_STAGES];
        for (int32_t i = 0; i < LOAD_STAGES; i++) {
            CHECK(st_causal_add(run.graph, (st_causal_stage[]){load_stage(i)}, NULL));
            optional |= (uint64_t)(load_effects[i] > 0) << i;
        }
        for (int request = 0; request < requests; request++) {
            load_draw(&random, times);
            for (int i = 0; i < LOAD_STAGES; i++) ns[i] = (int64_t)(times[i] * 1e6);
            const uint64_t used = simulate(&run, optional);
            on_time += run.now <= run.ceiling;
            effect += run.now <= run.ceiling ? load_effect_of(used) : 0;
            possible += load_possible(times, is_parallel);
        }
        print_message("%s: on time %.2f %%, effect %.1f %%\n", is_parallel ? "parallel" : "serial", 100 * on_time / requests,
                      100 * effect / possible);
        assert_true(on_time >= 0.995 * requests && effect >= (is_parallel ? 0.85 : 0.7) * possible);
        st_causal_destroy(run.graph);
    }
}

typedef struct random_graph {
    st_causal *graph;
    int32_t count;
    uint64_t optional, needs[ST_CAUSAL_STAGES], takes[ST_CAUSAL_STAGES];
    int64_t times[ST_CAUSAL_STAGES];
    double effects[ST_CAUSAL_STAGES];
} random_graph;

static int32_t below(uint64_t *random, int32_t limit) { return (int32_t)(load_uniform(random) * limit); }

static random_graph draw_graph(uint64_t *random, int is_parallel, int32_t count, int32_t longest_ms, double skip_threshold) {
    random_graph made = {.graph = new_graph(is_parallel, skip_threshold), .count = count};
    for (int32_t i = 0; i < count; i++) {
        char name[16];
        const int is_optional = below(random, 4) > 0 && __builtin_popcountll(made.optional) < ST_CAUSAL_OPTIONAL;
        for (int32_t j = 0; j < i; j++) {
            made.takes[i] |= (uint64_t)(below(random, i + 2) < 2) << j;
            made.needs[i] |= made.takes[i] & made.optional & (uint64_t)(is_optional && below(random, 2)) << j;
        }
        made.optional |= (uint64_t)is_optional << i;
        made.times[i] = (1 + below(random, longest_ms)) * ms;
        made.effects[i] = is_optional ? below(random, 10) : 0;
        snprintf(name, sizeof name, "stage %d", i);
        add(made.graph, name, is_optional ? made.effects[i] : required, made.times[i], made.needs[i], made.takes[i]);
    }
    return made;
}

/* The effect of a set of optional stages, or 0 if one of them lacks an input or ends after the ceiling. */
static double effect_by_critical_path(const random_graph *made, uint64_t set, int64_t ceiling) {
    int64_t ends[ST_CAUSAL_STAGES] = {0};
    double effect = 0;
    for (int32_t i = 0; i < made->count; i++) {
        for (int32_t j = 0; j < i; j++)
            if (made->takes[i] >> j & 1 && ends[j] > ends[i]) ends[i] = ends[j];
        if ((set | ~made->optional) >> i & 1) ends[i] += made->times[i];
        if (!(set >> i & 1)) continue;
        if (made->needs[i] & ~set || ends[i] > ceiling) return 0;
        effect += made->effects[i];
    }
    return effect;
}

/* With latencies of 1 to 3 ms, a stage that does not fit misses by more than 30 %, so the plan takes no chances. */
static void test_the_parallel_choice_matches_brute_force(void **state) {
    uint64_t random = 3;
    (void)state;
    for (int round = 0; round < 1000 / ST_SLOWER; round++) {
        const random_graph made = draw_graph(&random, 1, 2 + round % 12, 3, 0);
        const int64_t ceiling = (1 + below(&random, 8)) * ms + 1000;
        double best = 0;
        reserve_nothing(made.graph);
        for (uint64_t set = made.optional; set != 0; set = (set - 1) & made.optional)
            best = fmax(best, effect_by_critical_path(&made, set, ceiling));
        assert_true(compiled(made.graph, ceiling).influence == best);
        st_causal_destroy(made.graph);
    }
}

static void test_the_critical_path_replaces_the_sum(void **state) {
    (void)state;
    for (int is_parallel = 0; is_parallel < 2; is_parallel++) {
        st_causal *graph = new_graph(is_parallel, 0);
        add(graph, "a", 3, 6 * ms, 0, 0);
        add(graph, "b", 1, 5 * ms, 0, 0);
        add(graph, "c", 2, 7 * ms, 0, 2);
        reserve_nothing(graph);
        const st_causal_forecast plan = compiled(graph, 10 * ms);
        assert_true(plan.influence == (is_parallel ? 5 : 3) && plan.latency_ns == (is_parallel ? 7 : 6) * ms);
        assert_int_equal(plan.steps[1].fate, is_parallel ? ST_CAUSAL_SKIP_DISPLACED : ST_CAUSAL_SKIP_TIME);
        assert_true(plan.order_count == 1 + is_parallel && plan.order[0] == 0 && plan.order[is_parallel] == 2 * is_parallel);
        st_causal_destroy(graph);
    }
}

static void test_a_stuck_stage_leaves_time_for_a_more_valuable_one(void **state) {
    simulation run = {.graph = new_graph(1, 0), .times = (int64_t[]){1000 * ms, 20 * ms}, .ceiling = 100 * ms};
    (void)state;
    add(run.graph, "source", 1, 10 * ms, 0, 0);
    add(run.graph, "rerank", 2, 20 * ms, 0, 1);
    reserve_nothing(run.graph);
    assert_int_equal(simulate(&run, 3), 2);
    assert_int_equal(run.now, (10 + 70 / 2 + 20) * ms);
    st_causal_destroy(run.graph);
}

static void test_max_abandoned(void **state) {
    static const int32_t limits[] = {1, 4, 3}; /* the serial default, the parallel default, and one that is set */
    (void)state;
    for (int i = 0; i < 3; i++) {
        st_causal *graph = new_graph(i == 1, 0);
        add(graph, "a", 1, ms, 0, 0);
        add(graph, "answer", required, ms, 0, 1);
        if (i == 2) CHECK(st_causal_set_max_abandoned(graph, 0, limits[i]));
        for (int32_t behind = 0; behind < limits[i]; behind++) {
            assert_int_equal(compiled(graph, 100 * ms).steps[0].fate, ST_CAUSAL_FATE_USED);
            CHECK(st_causal_record(graph, 0, ST_CAUSAL_LEFT_BEHIND, 0, NULL));
        }
        assert_int_equal(compiled(graph, 100 * ms).steps[0].fate, ST_CAUSAL_SKIP_MAX_ABANDONED);
        CHECK(st_causal_record(graph, 0, ST_CAUSAL_RETURNED, ms, NULL));
        assert_int_equal(compiled(graph, 100 * ms).steps[0].fate, ST_CAUSAL_FATE_USED);
        assert_refused(st_causal_set_max_abandoned(graph, 0, 0), ST_E_ARGUMENT, "max_abandoned is 0");
        assert_refused(st_causal_set_max_abandoned(graph, 1, 2), ST_E_ARGUMENT, "answer: is required");
        st_causal_destroy(graph);
    }
}

/* ---- influence ---- */

static void test_influence_follows_needed_inputs_and_counts_once(void **state) {
    static const double influences[] = {8, 8, 8, 8, 0, 0.25, 0.5};
    st_causal *graph = new_graph(1, 0.6);
    (void)state;
    add(graph, "root", 0, ms, 0, 0);
    add(graph, "left", 0, ms, 1, 0);
    add(graph, "right", 0, ms, 1, 0);
    add(graph, "valuable", 8, ms, 6, 0);
    add(graph, "dispensable", 0, ms, 0, 0);
    add(graph, "feeds a skipped stage", 0.25, ms, 0, 0);
    add(graph, "small", 0.5, ms, 32, 16);
    const st_causal_forecast plan = compiled(graph, 100 * ms);
    for (int32_t i = 0; i < plan.count; i++) {
        st_causal_seen seen = {.struct_size = sizeof seen};
        CHECK(st_causal_look(graph, i, &seen));
        assert_true(plan.steps[i].influence == influences[i] && seen.influence == influences[i]);
        assert_int_equal(plan.steps[i].fate, i < 4 ? ST_CAUSAL_FATE_USED : ST_CAUSAL_SKIP_THRESHOLD);
    }
    assert_true(plan.influence == 8);
    st_causal_destroy(graph);
}

static void test_the_knapsack_does_not_count_a_dependent_twice(void **state) {
    st_causal *graph = new_graph(0, 0.1);
    (void)state;
    add(graph, "feeder", 0, 4 * ms, 0, 0);
    add(graph, "fed", 3, 4 * ms, 1, 0);
    add(graph, "rival", 4, 8 * ms, 0, 0);
    reserve_nothing(graph);
    const st_causal_forecast plan = compiled(graph, 9 * ms);
    assert_true(plan.influence == 4 && plan.steps[0].fate == ST_CAUSAL_SKIP_DISPLACED && plan.steps[1].fate == ST_CAUSAL_SKIP_INPUT);
    st_causal_destroy(graph);
}

static void test_a_rejected_stage_is_probed_and_comes_back(void **state) {
    (void)state;
    for (uint64_t failing = 1; failing <= 2; failing++) { /* the feeder, then the stage that it feeds */
        simulation run = {.graph = new_graph(1, 0.5), .times = (int64_t[]){ms, ms}, .failing = failing, .ceiling = 100 * ms};
        int tried = 0, used = 0;
        add(run.graph, "feeder", 0, 0, 0, 0);
        add(run.graph, "fed", 1, 0, 1, 0);
        for (int i = 0; i < 3200; i++, tried += run.started != 0) simulate(&run, 3);
        assert_in_range(tried, 100, 110);
        run.failing = 0;
        for (int i = 0; i < 132; i++) used += simulate(&run, 3) == 3;
        assert_true(used >= 100 && compiled(run.graph, 100 * ms).steps[0].influence == 1);
        st_causal_destroy(run.graph);
    }
}

static void test_one_failure_does_not_switch_a_stage_off(void **state) {
    simulation run = {.graph = new_graph(0, 1), .times = (int64_t[]){ms}, .ceiling = 100 * ms};
    (void)state;
    add(run.graph, "at the threshold", 1, 0, 0, 0);
    for (int i = 0; i < 200; i++) {
        run.failing = i % 20 == 0;
        assert_int_equal(simulate(&run, 1), !run.failing);
    }
    st_causal_destroy(run.graph);
}

/* ---- observations ---- */

static void test_observations_reshape_the_rest(void **state) {
    enum { RETRIEVE, RERANK, ANSWER };
    (void)state;
    for (int is_parallel = 0; is_parallel < 2; is_parallel++) {
        st_causal *graph = new_graph(is_parallel, 0);
        st_causal_plan *plan;
        add(graph, "retrieve", required, 20 * ms, 0, 0);
        add(graph, "rerank", 1, 40 * ms, 1, 0);
        add(graph, "answer", required, 5 * ms, 0, 2);
        CHECK(st_causal_compile(graph, 100 * ms, &plan));
        assert_int_equal(forecast_of(plan).latency_ns, 65 * ms);
        assert_refused(st_causal_plan_adapt(plan, ST_CAUSAL_OBSERVE_USED, ANSWER, ms), ST_E_STATE, "report the end of retrieve first");
        CHECK(st_causal_plan_adapt(plan, ST_CAUSAL_OBSERVE_USED, RETRIEVE, 70 * ms));
        assert_true(forecast_of(plan).steps[RERANK].fate == ST_CAUSAL_SKIP_TIME && forecast_of(plan).latency_ns == 75 * ms);
        assert_refused(st_causal_plan_adapt(plan, ST_CAUSAL_OBSERVE_USED, RERANK, ms), ST_E_STATE, "rerank: the plan skips it");
        CHECK(st_causal_plan_adapt(plan, ST_CAUSAL_OBSERVE_EXTENSION, 0, 30 * ms));
        assert_true(forecast_of(plan).influence == 1 && forecast_of(plan).latency_ns == 115 * ms);
        CHECK(st_causal_plan_adapt(plan, ST_CAUSAL_OBSERVE_LATENCY, ANSWER, 40 * ms));
        assert_true(forecast_of(plan).influence == 0 && forecast_of(plan).latency_ns == 110 * ms);
        CHECK(st_causal_plan_adapt(plan, ST_CAUSAL_OBSERVE_REJECTED, RERANK, 0));
        assert_int_equal(forecast_of(plan).steps[RERANK].fate, ST_CAUSAL_SKIP_REJECTED);
        assert_refused(st_causal_plan_adapt(plan, ST_CAUSAL_OBSERVE_REJECTED, ANSWER, 0), ST_E_ARGUMENT, "answer: is required");
        assert_refused(st_causal_plan_adapt(plan, ST_CAUSAL_OBSERVE_LATENCY, 3, 0), ST_E_ARGUMENT, "number: 3");
        assert_refused(st_causal_plan_adapt(plan, ST_CAUSAL_OBSERVE_LATENCY, 0, -1), ST_E_ARGUMENT, "ns is -1");
        assert_refused(st_causal_plan_adapt(plan, (st_causal_observation)6, 0, 0), ST_E_ARGUMENT, "observation: 6");
        assert_int_equal(forecast_of(plan).observations, 4);
        assert_int_equal(compiled(graph, 100 * ms).latency_ns, 65 * ms);
        st_causal_plan_destroy(plan);
        st_causal_destroy(graph);
    }
}

static void test_an_executor_that_breaks_the_protocol(void **state) {
    st_causal *graph = new_graph(1, 0);
    st_causal_plan *plan;
    st_causal_actions actions = {.struct_size = sizeof actions};
    st_causal_ending ending = {.struct_size = sizeof ending, .outcome = ST_CAUSAL_LEFT_BEHIND, .ns = 6};
    (void)state;
    assert_refused(st_causal_begin(graph, ms, &plan), ST_E_ARGUMENT, "no stages");
    add(graph, "answer", required, 0, 0, 0);
    CHECK(st_causal_begin(graph, ms, &plan));
    assert_refused(st_causal_plan_advance(plan, 5, &ending, &actions), ST_E_STATE, "answer: is not running");
    CHECK(st_causal_plan_advance(plan, 5, NULL, &actions));
    assert_refused(st_causal_plan_advance(plan, 5, NULL, &actions), ST_E_STATE, "only once");
    assert_refused(st_causal_plan_advance(plan, 4, &ending, &actions), ST_E_ARGUMENT, "now_ns: 4");
    assert_refused(st_causal_plan_advance(plan, 5, &ending, &actions), ST_E_ARGUMENT, "cannot end with outcome 2");
    ending.outcome = ST_CAUSAL_USED;
    assert_refused(st_causal_plan_advance(plan, 5, &ending, &actions), ST_E_ARGUMENT, "start_ns and ns");
    assert_refused(st_causal_plan_adapt(plan, ST_CAUSAL_OBSERVE_EXTENSION, 0, -1), ST_E_STATE, "shortened");
    assert_refused(st_causal_plan_save(plan, NULL, 0, &(uint64_t){0}), ST_E_STATE, "not recorded");
    st_causal_plan_destroy(plan);
    st_causal_destroy(graph);
}

/* ---- records ---- */

static char *record_of(st_causal_plan *plan, uint64_t *length) {
    CHECK(st_causal_plan_save(plan, NULL, 0, length));
    char *bytes = test_malloc((size_t)*length);
    assert_int_equal(st_causal_plan_save(plan, bytes, *length - 1, length), ST_E_CAPACITY);
    CHECK(st_causal_plan_save(plan, bytes, *length, length));
    return bytes;
}

static void observe_at_random(simulation *run, const random_graph *made, uint64_t *random) {
    const int32_t number = below(random, made->count), kind = below(random, 3);
    const int64_t ns = below(random, 20) * ms;
    if (kind == 0) run->ceiling += ns;
    const int is_rejection = kind == 1 && made->optional >> number & 1;
    CHECK(st_causal_plan_adapt(run->plan,
                               kind == 0      ? ST_CAUSAL_OBSERVE_EXTENSION
                               : is_rejection ? ST_CAUSAL_OBSERVE_REJECTED
                                              : ST_CAUSAL_OBSERVE_LATENCY,
                               number, ns));
}

static void draw_request(simulation *run, const random_graph *made, uint64_t *random, int64_t *times) {
    *run = (simulation){.graph = made->graph, .times = times, .ceiling = (below(random, 120) - 5) * ms};
    for (int32_t i = 0; i < made->count; i++) {
        times[i] = (int64_t)((double)made->times[i] * (0.2 + 2 * load_uniform(random)));
        run->failing |= (uint64_t)(below(random, made->optional >> i & 1 ? 6 : 200) == 0) << i;
        run->stuck |= (uint64_t)(below(random, 4) == 0) << i;
    }
}

/* Other runs teach and occupy the graph between the events of the recorded run. Returns the number of forecasts. */
static int record_random_run(const random_graph *made, uint64_t *random, simulation *run, st_causal_forecast *forecasts) {
    int64_t times[ST_CAUSAL_STAGES], other_times[ST_CAUSAL_STAGES];
    simulation other;
    int count = 0;
    for (int i = below(random, 12); i > 0; i--) draw_request(&other, made, random, other_times), simulate(&other, made->optional);
    draw_request(run, made, random, times);
    CHECK(st_causal_compile(made->graph, run->ceiling, &run->plan));
    forecasts[count++] = forecast_of(run->plan);
    for (advance(run, NULL); run->running != 0; end_next_stage(run, made->optional)) {
        forecasts[count++] = forecast_of(run->plan);
        if (below(random, 3) == 0) draw_request(&other, made, random, other_times), simulate(&other, made->optional);
        if (below(random, 4) > 0) continue;
        observe_at_random(run, made, random);
        forecasts[count++] = forecast_of(run->plan);
    }
    forecasts[count++] = forecast_of(run->plan);
    run->times = NULL;
    return count;
}

static void test_random_graphs_replay_to_identical_decisions(void **state) {
    static st_causal_forecast forecasts[2 * ST_CAUSAL_STAGES + 2];
    uint64_t random = 4, length;
    int fates[ST_CAUSAL_SKIP_CANCELED + 1] = {0};
    (void)state;
    for (int round = 0; round < 1000; round++) {
        const random_graph made =
            draw_graph(&random, round % 2, round < 4 ? ST_CAUSAL_STAGES : 1 + below(&random, 16), 20, below(&random, 3));
        simulation run;
        const int count = record_random_run(&made, &random, &run, forecasts);
        char *bytes = record_of(run.plan, &length);
        st_causal_plan_destroy(run.plan);
        st_causal_destroy(made.graph);
        for (int i = 0; i < count; i++) {
            CHECK(st_causal_replay(NULL, bytes, length, i < count - 1 ? i : -1, &run.plan));
            const st_causal_forecast replayed = forecast_of(run.plan);
            const size_t first = offsetof(st_causal_forecast, observations); /* after the padding */
            assert_true(replayed.order_count == forecasts[i].order_count &&
                        memcmp((const char *)&replayed + first, (const char *)&forecasts[i] + first, sizeof replayed - first) == 0);
            st_causal_plan_destroy(run.plan);
        }
        for (int32_t i = 0; i < made.count; i++) {
            const st_causal_step *step = &forecasts[count - 1].steps[i];
            assert_true(step->is_final && (step->fate < ST_CAUSAL_SKIP_THRESHOLD) == (int)(run.started >> i & 1));
            fates[step->fate]++;
        }
        test_free(bytes);
    }
    for (int fate = 0; fate <= ST_CAUSAL_SKIP_CANCELED; fate++) assert_true(fates[fate] >= 10 || fate == ST_CAUSAL_SKIP_THREAD);
}

static void test_damaged_records(void **state) {
    static st_causal_forecast forecasts[16];
    uint64_t random = 5, length;
    const random_graph made = draw_graph(&random, 1, 5, 20, 0);
    simulation run;
    st_causal_plan *plan;
    (void)state;
    record_random_run(&made, &random, &run, forecasts);
    char *bytes = record_of(run.plan, &length);
    assert_refused(st_causal_replay(NULL, bytes, length, 99, &plan), ST_E_ARGUMENT, "observations: 99");
    for (size_t i = 0; i < length; i++) {
        assert_int_equal(st_causal_replay(NULL, bytes, i, -1, &plan), ST_E_FORMAT);
        for (int bit = 0; bit < 8; bit += 3 + (bit == 3)) {
            bytes[i] ^= (char)(1 << bit);
            assert_int_equal(st_causal_replay(NULL, bytes, length, -1, &plan), ST_E_FORMAT);
            /* With a matching checksum, the record is either refused or safe to use. */
            memcpy(bytes + length - 8, &(uint64_t){st_hash64_of(bytes, (size_t)length - 8, 0)}, 8);
            const st_status status = st_causal_replay(NULL, bytes, length, -1, &plan);
            assert_true(status == ST_OK ? forecast_of(plan).count == 5 : status == ST_E_FORMAT);
            st_causal_plan_destroy(plan);
            CHECK(st_causal_plan_save(run.plan, bytes, length, &length));
        }
    }
    test_free(bytes);
    st_causal_plan_destroy(run.plan);
    st_causal_destroy(made.graph);
}

static st_status compile_adapt_and_replay(st_context *context) {
    static char bytes[4096];
    st_causal *graph = NULL;
    st_causal_plan *plan = NULL, *replayed = NULL;
    uint64_t length = 0;
    st_status status = st_causal_create_parallel(context, NULL, &graph);
    if (status == ST_OK) status = st_causal_add(graph, (st_causal_stage[]){load_stage(0)}, NULL);
    if (status == ST_OK) status = st_causal_compile(graph, 0, &plan);
    for (int64_t i = 0; i < 50 && status == ST_OK; i++) {
        status = st_causal_plan_adapt(plan, ST_CAUSAL_OBSERVE_EXTENSION, 0, 1);
        assert_int_equal(forecast_of(plan).ceiling_ns, i + (status == ST_OK));
    }
    if (status == ST_OK) status = st_causal_plan_save(plan, bytes, sizeof bytes, &length);
    if (status == ST_OK) status = st_causal_replay(context, bytes, length, -1, &replayed);
    st_causal_plan_destroy(replayed);
    st_causal_plan_destroy(plan);
    st_causal_destroy(graph);
    return status;
}

static void test_no_memory(void **state) {
    (void)state;
    for (int64_t nth = 1, failures = 1; failures > 0; nth++) {
        st_failing_host failing;
        st_context *context;
        st_failing_host_open(&failing, 0);
        const st_context_options options = {.struct_size = sizeof options, .threads = 1, .host = &failing.host};
        CHECK(st_context_create(&options, &context));
        failing.fail_at = failing.events + nth;
        const st_status status = compile_adapt_and_replay(context);
        failures = failing.failures;
        assert_int_equal(status, failures > 0 ? ST_E_MEMORY : ST_OK);
        st_context_destroy(context);
        assert_true(st_failing_host_close(&failing));
    }
}

/* ---- exports ---- */

static void test_names_stay_text(void **state) {
    st_causal *graph = new_graph(1, 0);
    st_causal_plan *plan;
    char text[1024];
    uint64_t length;
    (void)state;
    add(graph, "\"]<b>&\\N\xff", 0.25, ms, 0, 0);
    add(graph, "end_of _it", required, ms, 0, 1);
    CHECK(st_causal_draw(graph, ST_CAUSAL_MERMAID, text, sizeof text, &length));
    assert_string_equal(text, "flowchart LR\n"
                              "    s0(\"#34;#93;#60;b#62;#38;#92;N\xef\xbf\xbd<br>effect 0.25\")\n"
                              "    s1[\"end_of#32;#95;it\"]\n"
                              "    s0 -.-> s1\n");
    CHECK(st_causal_draw(graph, ST_CAUSAL_DOT, text, sizeof text, &length));
    assert_non_null(strstr(text, "s0 [label=\"\\\"]<b>&amp;\\\\N\xef\xbf\xbd\\neffect 0.25\", style=rounded]\n"));
    assert_non_null(strstr(text, "s0 -> s1 [style=dashed]\n}\n"));
    assert_int_equal(st_causal_draw(graph, ST_CAUSAL_DOT, text, length, &length), ST_E_CAPACITY);
    assert_int_equal(strlen(text), length - 1);
    CHECK(st_causal_compile(graph, 10 * ms, &plan));
    CHECK(st_causal_plan_adapt(plan, ST_CAUSAL_OBSERVE_USED, 0, 1500));
    CHECK(st_causal_plan_trace(plan, text, sizeof text, &length));
    assert_non_null(strstr(text, "\"\\\"]<b>&\\\\N\xef\xbf\xbd\""));
    st_causal_plan_destroy(plan);
    st_causal_destroy(graph);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_search_service),
        cmocka_unit_test(test_the_parallel_choice_matches_brute_force),
        cmocka_unit_test(test_the_critical_path_replaces_the_sum),
        cmocka_unit_test(test_a_stuck_stage_leaves_time_for_a_more_valuable_one),
        cmocka_unit_test(test_max_abandoned),
        cmocka_unit_test(test_influence_follows_needed_inputs_and_counts_once),
        cmocka_unit_test(test_the_knapsack_does_not_count_a_dependent_twice),
        cmocka_unit_test(test_a_rejected_stage_is_probed_and_comes_back),
        cmocka_unit_test(test_one_failure_does_not_switch_a_stage_off),
        cmocka_unit_test(test_observations_reshape_the_rest),
        cmocka_unit_test(test_an_executor_that_breaks_the_protocol),
        cmocka_unit_test(test_random_graphs_replay_to_identical_decisions),
        cmocka_unit_test(test_damaged_records),
        cmocka_unit_test(test_no_memory),
        cmocka_unit_test(test_names_stay_text),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
