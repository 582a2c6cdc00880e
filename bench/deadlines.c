/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * deadlines.c - what a stage costs; then the service of staged_load.h on real threads, with stages that wait four times as long and a
 * ceiling of 144 ms, in turns with the stages that must run alone. Run it beside a busy process, such as `yes > /dev/null`.
 *
 *   cc -O2 bench/deadlines.c -Iinclude build/release/libspiraltorch.so -Wl,-rpath,build/release -lm -o build/deadlines
 *   build/deadlines [RUNS]        1000, which take 2.5 minutes
 */
#define _GNU_SOURCE
#include <spiraltorch/spiraltorch.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "staged_load.h"

enum { SLOWER = 4, CEILING_MS = 144, REPEATS = 20000 };

static void check(st_status status) {
    if (status != ST_OK) exit((fprintf(stderr, "deadlines: %s\n", st_last_message()), 1));
}

static st_status wait_its_time(void *user, st_causal_call *call, const void *const *inputs, void *output) {
    const ptrdiff_t number = (const double *)user - load_costs;
    const double time = ((const double *)inputs[number == LOAD_RERANK])[number];
    (void)call, (void)output;
    if (time > 0) usleep((useconds_t)(time * 1000 * SLOWER));
    return ST_OK;
}

static st_causal *make_graph(double skip_threshold) {
    st_causal_options options;
    st_causal *graph;
    st_causal_options_init(&options);
    options.input_bytes = sizeof load_costs;
    options.skip_threshold = skip_threshold;
    check(st_causal_create(NULL, &options, &graph));
    for (int32_t i = 0; i < LOAD_STAGES; i++) {
        st_causal_stage stage = load_stage(i);
        stage.run = wait_its_time;
        stage.user = (void *)(uintptr_t)&load_costs[i];
        check(st_causal_add(graph, &stage, NULL));
    }
    return graph;
}

static double microseconds_of_empty_run(double skip_threshold) {
    st_causal *graph = make_graph(skip_threshold);
    st_causal_report report = {.struct_size = sizeof report};
    double sum = 0;
    for (int i = 0; i < REPEATS; i++, sum += (double)report.ns)
        check(st_causal_run(graph, INT64_MAX, (double[LOAD_STAGES]){0}, NULL, &report));
    st_causal_destroy(graph);
    return sum / 1e3 / REPEATS;
}

int main(int argc, char **argv) {
    const long runs = argc > 1 ? strtol(argv[1], NULL, 10) : 1000;
    const double must = microseconds_of_empty_run(INFINITY), all = microseconds_of_empty_run(0);
    printf("3 stages that must run, and 4 that are left out: %.2f us; an optional one that runs: %.1f us\n", must, (all - must) / 4);
    st_causal *graphs[2] = {make_graph(INFINITY), make_graph(0)};
    double on_time[2] = {0}, effect = 0, possible = 0;
    uint64_t random = 1;
    for (long run = 0; run < runs; run++) {
        double times[LOAD_STAGES];
        st_causal_report report = {.struct_size = sizeof report};
        load_draw(&random, times);
        for (int i = 0; i < 2; i++, on_time[i - 1] += !report.late)
            check(st_causal_run(graphs[i], CEILING_MS * INT64_C(1000000), times, NULL, &report));
        effect += report.late ? 0 : load_effect_of(report.used);
        for (int i = 0; i < LOAD_STAGES; i++) times[i] *= (double)SLOWER * LOAD_CEILING / CEILING_MS;
        possible += load_possible(times);
    }
    if (runs > 0)
        printf("on time: %.1f %% with the stages that must run alone, %.1f %% with all; %.1f %% of the possible effect\n",
               100 * on_time[0] / (double)runs, 100 * on_time[1] / (double)runs, 100 * effect / possible);
    for (int i = 0; i < 2; i++) st_causal_destroy(graphs[i]);
    return 0;
}
