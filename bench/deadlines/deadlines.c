/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * deadlines.c - runs the service of staged_load.h on real threads, with stages that wait four times as long and a deadline of 144 ms.
 * Three graphs are interleaved: the required stages alone, a serial graph, and a parallel one. Then it times empty stages. The output is
 * Markdown. -DST_BUILD_BENCH_PEERS=ON builds it.
 *
 *   deadlines [RUNS]        1000 by default, which take 4 minutes; 0 times only the empty stages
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
    for (int i = 0; i < REPEATS; i++) {
        check(st_causal_run(graph, INT64_MAX, (double[LOAD_STAGES]){0}, NULL, &report));
        sum += (double)report.ns;
    }
    st_causal_destroy(graph);
    return sum / 1e3 / REPEATS;
}

static void print_quality(long runs) {
    static const char *const names[GRAPHS] = {"Required stages only", "Serial", "Parallel"};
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
    puts("| Graph | Requests | On time (%) | Effect (% of oracle) |\n|---|--:|--:|--:|");
    for (int i = 0; i < GRAPHS; i++) {
        printf("| %s | %ld | %.1f | %.1f |\n", names[i], runs, 100 * on_time[i] / (double)runs, 100 * effect[i] / possible[i]);
        st_causal_destroy(graphs[i]);
    }
    puts("");
}

int main(int argc, char **argv) {
    const long runs = argc > 1 ? strtol(argv[1], NULL, 10) : 1000;
    if (runs > 0) print_quality(runs);
    const double required = microseconds_of_empty_run(INFINITY), all = microseconds_of_empty_run(0);
    printf("With empty stages in C, a serial run of three required and four skipped stages takes %.2f µs. "
           "Each optional stage that runs adds %.1f µs.\n",
           required, (all - required) / 4);
    return 0;
}
