/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tuning.c - races, surveys, trials and tuners, with measurements that are made up where results are printed. */
#include <math.h>
#include <stdio.h>

#include "show.h"

/* Candidate 1 takes half the time of the others. */
static int32_t check(void *user, int32_t candidate, double *ns) {
    (void)user;
    *ns = candidate == 1 ? 500 : 1000;
    return candidate == 2 ? ST_RACE_WRONG : ST_RACE_RIGHT;
}

static int32_t measure(void *user, int32_t candidate, int64_t repetitions, double *ns) {
    const int32_t answer = check(user, candidate, ns);
    *ns *= (double)repetitions;
    return answer;
}

static void use_race(void) {
    const st_race_options options = {.struct_size = sizeof options, .candidates = 3, .seed = 1};
    const st_race_calls calls = {.struct_size = sizeof calls, .check = check, .measure = measure};
    st_race_standing standings[3];
    st_race_result result = {.struct_size = sizeof result};
    MUST(st_race(&options, &calls, standings, &result));
    show_int("winner, wrong, states", (int64_t[]){result.winner, result.wrong, standings[0].state, standings[1].state, standings[2].state},
             5);
    show_double("gain", (double[]){result.gain, result.mean_log_ns}, 2);
    show_one("measured", result.measurements > 0 && result.measurements <= st_race_most_measurements(3));
}

static double predict(void *user, const st_survey_cell *cell, const st_choice *choice) {
    (void)user, (void)choice;
    return (double)cell->cols;
}

static void write_table(const st_survey *survey, const st_context *context) {
    st_survey_device device = {.struct_size = sizeof device};
    const st_survey_model model = {.struct_size = sizeof model, .predict = predict};
    int64_t entries = 0;
    MUST(st_survey_device_of(context, "cpu", &device));
    show_text("measured on", device.backend);
    MUST(st_survey_table(survey, &device, &model, "tuned.json", &entries));
    show_one("entries", (double)entries);
    remove("tuned.json");
}

static void use_survey(const st_context *context) {
    const int32_t kind = ST_TOPK, threads = 1;
    const st_dtype dtype = ST_F32;
    const int64_t shapes[] = {8, 1000, 8, 4000}, k[] = {10};
    const st_survey_options options = {.struct_size = sizeof options,
                                       .kind_count = 1,
                                       .dtype_count = 1,
                                       .thread_count = 1,
                                       .shape_count = 2,
                                       .k_count = 1,
                                       .kinds = &kind,
                                       .dtypes = &dtype,
                                       .threads = &threads,
                                       .shapes = shapes,
                                       .k = k,
                                       .most_bytes = 1 << 20};
    st_survey *survey = NULL, *again = NULL;
    st_survey_cell cell;
    st_survey_finding finding;
    int32_t more = 0;
    int64_t recorded = 0, coarse = 0;
    MUST(st_survey_create(NULL, &options, &survey));
    for (MUST(st_survey_next(survey, &cell, &more)); more; MUST(st_survey_next(survey, &cell, &more))) {
        finding = (st_survey_finding){.struct_size = sizeof finding,
                                      .cell = cell,
                                      .choice = {.mk = cell.cols < 2000 ? ST_MK_SHARED : ST_MK_WARP},
                                      .n = 8,
                                      .mean_log_ns = log((double)cell.cols),
                                      .var_log_ns = 0.01,
                                      .gain = 0.5,
                                      .gain_error = 0.01};
        MUST(st_survey_record(survey, &finding));
    }
    st_survey_counts(survey, &recorded, &coarse);
    MUST(st_survey_save(survey, "survey.state", "the test's"));
    MUST(st_survey_create(NULL, &options, &again));
    MUST(st_survey_load(again, "survey.state", "the test's"));
    MUST(st_survey_at(again, 1, &finding));
    show_int("recorded, coarse, columns", (int64_t[]){recorded, coarse, finding.cell.cols, finding.choice.mk}, 4);
    write_table(again, context);
    st_survey_destroy(survey);
    st_survey_destroy(again);
    remove("survey.state");
}

static void use_trial(st_context *context) {
    float row[64], values[2];
    int64_t indices[2];
    double ns = 0;
    st_trial *trial = NULL;
    st_plan plan;
    MUST(st_unit_normal(ST_F32, 1, 64, row));
    st_unit_store(ST_F32, 99, &row[7]);
    MUST(st_plan_rank(context, ST_TOPK, 1, 64, 2, NULL, &plan));
    MUST(st_trial_open(context, &plan, row, &trial));
    MUST(st_trial_run(trial, &plan, 3, &ns));
    MUST(st_trial_answer(trial, values, indices));
    st_trial_close(trial);
    show_double("largest, at, timed", (double[]){(double)values[0], (double)indices[0], ns > 0}, 3);
}

void use_tuning(void) {
    st_context *context = NULL;
    st_tuner *tuner = NULL;
    st_survey_finding finding = {.struct_size = sizeof finding};
    int32_t stopped = 0;
    const st_survey_cell cell = {ST_TOPK, ST_F32, 1, 4, 64, 3};
    const st_choice choice = {.mk = ST_MK_SHARED, .mkd = ST_MKD_HEAP};
    const st_tuner_options options = {.struct_size = sizeof options, .device = "cpu", .seed = 1, .limit_ns = 1e6};
    use_race();
    MUST(st_context_create(NULL, &context));
    use_survey(context);
    use_trial(context);
    MUST(st_tuner_create(context, &options, &tuner));
    MUST(st_tuner_measure(tuner, &cell, &finding, &stopped));
    show_double("measured, wrong, predicted",
                (double[]){finding.n > 0, (double)st_tuner_wrong(tuner), st_tuner_predict(tuner, &cell, &choice) > 0}, 3);
    st_tuner_destroy(tuner);
    st_context_destroy(context);
}
