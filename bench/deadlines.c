/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * deadlines.c - the overhead of a stage; then the service of staged_load.h on real threads, with stages that wait four times as long and a
 * ceiling of 144 ms. Three graphs take turns: the required stages alone, a serial graph, and a parallel one.
 *
 *   cc -O2 bench/deadlines.c -Iinclude build/release/libspiraltorch.so -Wl,-rpath,build/release -lm -o build/deadlines
 *   build/deadlines [RUNS]        1000, which take 4 minutes
 */
#define _GNU_SOURCE
#include <spiraltorch/spiraltorch.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "staged_load.h"

enum { SLOWER = 4, CEILING_MS = 144, REPEATS = 20000, GRAPHS = 3 };

static void check(st_status status) {
    if (status != ST_OK) exit((fprintf(stderr, "deadlines: %s\n", st_last_message()), 1));
}

static st_status wait_its_time(void *user, st_causal_call *call, const void *const *inputs, void *output) {
    const ptrdiff_t number = (const double *)user - load_costs;
    const double time = ((const double *)inputs[load_input_counts[number] - 1])[number];
    (void)call, (void)output;
    if (time > 0) usleep((useconds_t)(time * 1000 * SLOWER));
    return ST_OK;
}

static st_causal *make_graph(double skip_threshold, int is_parallel) {
    st_causal_options options;
    st_causal *graph;
    st_causal_options_init(&options);
    options.input_bytes = sizeof load_costs;
    options.skip_threshold = skip_threshold;
    check(is_parallel ? st_causal_create_parallel(NULL, &options, &graph) : st_causal_create(NULL, &options, &graph));
    for (int32_t i = 0; i < LOAD_STAGES; i++) {
        st_causal_stage stage = load_stage(i);
        stage.run = wait_its_time;
        stage.user = (void *)(uintptr_t)&load_costs[i];
        check(st_causal_add(graph, &stage, NULL));
    }
    return graph;
}

static double microseconds_of_empty_run(double skip_threshold) {
    st_causal *graph = make_graph(skip_threshold, 0);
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
    printf("serial, 3 required stages and 4 skipped ones: %.2f us; an optional stage that runs: %.1f us\n", must, (all - must) / 4);
    static const char *const names[GRAPHS] = {"required only", "serial", "parallel"};
    st_causal *graphs[GRAPHS] = {make_graph(INFINITY, 0), make_graph(0, 0), make_graph(0, 1)};
    double on_time[GRAPHS] = {0}, effect[GRAPHS] = {0}, possible[GRAPHS] = {0};
    uint64_t random = 1;
    for (long run = 0; run < runs; run++) {
        double times[LOAD_STAGES], scaled[LOAD_STAGES];
        load_draw(&random, times);
        for (int i = 0; i < LOAD_STAGES; i++) scaled[i] = times[i] * SLOWER * LOAD_CEILING / CEILING_MS;
        for (int i = 0; i < GRAPHS; i++) {
            st_causal_report report = {.struct_size = sizeof report};
            check(st_causal_run(graphs[i], CEILING_MS * INT64_C(1000000), times, NULL, &report));
            on_time[i] += !report.late;
            effect[i] += report.late ? 0 : load_effect_of(report.used);
            possible[i] += load_possible(scaled, i == GRAPHS - 1);
        }
    }
    for (int i = 0; i < GRAPHS; i++) {
        if (runs > 0)
            printf("%s: %.1f %% on time, %.1f %% of the oracle's effect\n", names[i], 100 * on_time[i] / (double)runs,
                   100 * effect[i] / possible[i]);
        st_causal_destroy(graphs[i]);
    }
    return 0;
}
