/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * causal_graph.c - a deadline-aware pipeline that summarizes measurements: causal_graph
 *
 * The median is required. The 90th percentile is optional, and the minimum matters too little to run at all. The second plan is told that
 * the percentile has become slow, and skips it to meet the deadline.
 */
#include <math.h>
#include <stdio.h>

#include <spiraltorch/spiraltorch.h>

enum { COUNT = 11, QUANTILES = 3, MEDIAN = 0, TAIL = 1, MINIMUM = 2 };
static const int64_t second = 1000000000;

static st_status quantile(void *q, st_causal_call *call, const void *const *inputs, void *output) {
    (void)call;
    return st_quantile(NULL, ST_F64, inputs[0], 1, COUNT, *(const double *)q, output);
}

/* The input from a skipped stage is NULL. */
static st_status summarize(void *user, st_causal_call *call, const void *const *inputs, void *output) {
    (void)user, (void)call;
    for (int i = 0; i < QUANTILES; i++) ((double *)output)[i] = inputs[i] != NULL ? *(const double *)inputs[i] : (double)NAN;
    return ST_OK;
}

static st_status add_stages(st_causal *graph) {
    static struct {
        const char *name;
        double q, effect;
    } quantiles[QUANTILES] = {{"median", 0.5, 0}, {"tail", 0.9, 0.4}, {"minimum", 0, 0.01}};
    static const int32_t measurements[] = {ST_CAUSAL_INPUT}, all[] = {MEDIAN, TAIL, MINIMUM};
    st_status status = ST_OK;
    st_causal_stage stage;
    for (int i = 0; i < QUANTILES && status == ST_OK; i++) {
        st_causal_stage_init(&stage);
        stage.name = quantiles[i].name;
        stage.must = i == MEDIAN;
        stage.effect = quantiles[i].effect;
        stage.inputs = measurements;
        stage.input_count = 1;
        stage.output_bytes = sizeof(double);
        stage.user = &quantiles[i].q;
        stage.run = quantile;
        status = st_causal_add(graph, &stage, NULL);
    }
    st_causal_stage_init(&stage);
    stage.name = "summary";
    stage.must = 1;
    stage.inputs = all;
    stage.input_count = QUANTILES;
    stage.output_bytes = sizeof(double[QUANTILES]);
    stage.run = summarize;
    return status == ST_OK ? st_causal_add(graph, &stage, NULL) : status;
}

/* Compiles a plan with a deadline of a minute, and runs it. tail_ns is an observed latency of the optional stage, or 0. */
static st_status run_once(st_causal *graph, const double *measurements, int64_t tail_ns) {
    st_causal_plan *plan = NULL;
    st_causal_forecast forecast = {.struct_size = sizeof forecast};
    double summary[QUANTILES];
    st_status status = st_causal_compile(graph, 60 * second, &plan);
    if (status == ST_OK && tail_ns > 0) status = st_causal_plan_adapt(plan, ST_CAUSAL_OBSERVE_LATENCY, TAIL, tail_ns);
    if (status == ST_OK) status = st_causal_plan_run(plan, measurements, summary, NULL);
    if (status == ST_OK) status = st_causal_plan_read(plan, &forecast);
    for (int i = 0; i < QUANTILES && status == ST_OK; i++) {
        const st_causal_step *step = &forecast.steps[i];
        if (step->fate == ST_CAUSAL_FATE_USED)
            printf("%s: %g\n", step->name, summary[i]);
        else
            printf("%s: skipped, %s\n", step->name, step->fate == ST_CAUSAL_SKIP_THRESHOLD ? "too little influence" : "no time");
    }
    st_causal_plan_destroy(plan);
    return status;
}

int main(void) {
    const double measurements[COUNT] = {12, 15, 11, 90, 14, 13, 17, 16, 40, 10, 18};
    st_causal *graph = NULL;
    st_causal_options options;
    st_causal_options_init(&options);
    options.skip_threshold = 0.05;
    options.input_bytes = sizeof measurements;

    st_status status = st_causal_create(NULL, &options, &graph);
    if (status == ST_OK) status = add_stages(graph);
    if (status == ST_OK) status = run_once(graph, measurements, 0);
    if (status == ST_OK) puts("-- after observing that the tail takes an hour --");
    if (status == ST_OK) status = run_once(graph, measurements, 3600 * second);
    if (status != ST_OK) fprintf(stderr, "causal_graph: %s\n", st_last_message());
    st_causal_destroy(graph);
    return status == ST_OK ? 0 : 1;
}
