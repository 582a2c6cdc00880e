/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tuner.c - the autotuning sweep of tune.h for a device with asynchronous results, such as a GPU in a browser.
 *
 * st_race calls its measurement callback synchronously, so the race is replayed from the start after each result. Earlier measurements are
 * returned from a list. The first new one stops the race, and is handed to JavaScript. The race is deterministic, so each replay advances
 * by one measurement. A race has a few hundred of them.
 */
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "exports.h"
#include "spiraltorch/spiraltorch.h"

/* What a race may ask, and what was answered: ST_RACE_* and nanoseconds. */
enum { ASKS_NOTHING = 0, ASKS_CHECK = 1, ASKS_RUNS = 2, MOST_ANSWERS = 4096 };

typedef struct answer {
    int32_t said;
    double ns;
} answer;

typedef struct web_tuner {
    st_context *context;
    st_tuner *model; /* of the CPU; NULL: a GPU, which has none here */
    st_survey *survey;
    st_survey_device device;
    st_survey_cell cell;
    int32_t shown[6]; /* the cell: kind, dtype, rows, columns, k, its candidates */
    int32_t count, most;
    st_plan plans[ST_RACE_MOST]; /* the first is the engine's own */
    void *input, *values[2];     /* the engine's answer, and the candidate's */
    int64_t *indices[2];
    int32_t taken;       /* the candidate that runs */
    st_fft *fft;         /* its transform, where the cell is one */
    int32_t question[3]; /* ASKS_*, candidate, runs */
    char name[256];      /* see tuner_name */
    int32_t answered, replayed;
    answer answers[MOST_ANSWERS];
} web_tuner;

/*
 * Kinds and dtypes of a survey that takes minutes; tables let f32 stand for all types of 32 bits. Transforms are the last, since only the
 * CPU runs them here.
 */
static const int32_t kinds[] = {ST_TOPK, ST_MIDK, ST_BOTTOMK, ST_FFT};
static const st_dtype dtypes[] = {ST_F32};

static void drop_cell(web_tuner *tuner) {
    free(tuner->input);
    for (int i = 0; i < 2; i++) {
        free(tuner->values[i]);
        free(tuner->indices[i]);
        tuner->values[i] = NULL;
        tuner->indices[i] = NULL;
    }
    st_fft_destroy(tuner->fft);
    tuner->fft = NULL;
    tuner->input = NULL;
}

WEB_EXPORT(tuner_close) void web_tuner_close(web_tuner *tuner) {
    if (tuner == NULL) return;
    drop_cell(tuner);
    st_survey_destroy(tuner->survey);
    st_tuner_destroy(tuner->model);
    free(tuner);
}

/*
 * gpu NULL: the CPU. name: what the browser calls the GPU. most_plans: that race for a cell. NULL where it is refused, or there is no
 * memory.
 */
WEB_EXPORT(tuner_open)
web_tuner *web_tuner_open(st_context *context, const web_gpu *gpu, const char *name, int32_t most_bytes, int32_t most_plans) {
    static const int32_t one = 1, any = 0;
    web_tuner *made = calloc(1, sizeof *made);
    if (made == NULL) return NULL;
    const st_survey_options options = {.struct_size = sizeof options,
                                       .kind_count = gpu == NULL ? 4 : 3,
                                       .dtype_count = 1,
                                       .thread_count = 1,
                                       .kinds = kinds,
                                       .dtypes = dtypes,
                                       .threads = gpu == NULL ? &one : &any,
                                       .most_bytes = most_bytes};
    const st_tuner_options tuner = {.struct_size = sizeof tuner, .device = "cpu"};
    made->context = context;
    made->most = most_plans > 0 && most_plans < ST_RACE_MOST ? most_plans : ST_RACE_MOST;
    made->device.struct_size = sizeof made->device;
    st_status status = st_survey_create(NULL, &options, &made->survey);
    if (status == ST_OK && gpu == NULL) {
        status = st_survey_device_of(context, "cpu", &made->device);
        if (status == ST_OK) status = st_tuner_create(context, &tuner, &made->model);
    } else if (status == ST_OK) {
        made->device.sg = web_gpu_caps(gpu)->subgroup;
        strcpy(made->device.backend, "wgpu");
        strncpy(made->device.device, name, sizeof made->device.device - 1);
    }
    if (status == ST_OK) return made;
    web_tuner_close(made);
    return NULL;
}

/* 1: there is another cell, which tuner_cell shows; 0: all are measured; below 0: a status. */
WEB_EXPORT(tuner_next) int32_t web_tuner_next(web_tuner *tuner) {
    int32_t more = 0;
    const st_status status = st_survey_next(tuner->survey, &tuner->cell, &more);
    return status == ST_OK ? more : status;
}

WEB_EXPORT(tuner_cell) const int32_t *web_tuner_cell(web_tuner *tuner) {
    const st_survey_cell *cell = &tuner->cell;
    const int32_t shown[] = {cell->kind, cell->dtype, (int32_t)cell->rows, (int32_t)cell->cols, (int32_t)cell->k, tuner->count};
    memcpy(tuner->shown, shown, sizeof shown);
    return tuner->shown;
}

static void add_plan(web_tuner *tuner, const st_plan *plan) {
    for (int32_t i = 0; i < tuner->count; i++)
        if (memcmp(&tuner->plans[i].choice, &plan->choice, sizeof plan->choice) == 0) return;
    if (tuner->count < tuner->most) tuner->plans[tuner->count++] = *plan;
}

static st_status plan_on_cpu(web_tuner *tuner, const st_rank_request *request) {
    st_choice choices[ST_RACE_MOST];
    int32_t count = 0;
    st_plan plan;
    st_status status = st_plan_request(tuner->context, request, "cpu", NULL, &plan);
    if (status == ST_OK) add_plan(tuner, &plan);
    if (status == ST_OK) status = st_rank_candidates(tuner->context, request, "cpu", choices, ST_RACE_MOST, &count);
    if (status == ST_E_CAPACITY) {
        count = ST_RACE_MOST;
        status = ST_OK;
    }
    for (int32_t i = 0; i < count && status == ST_OK; i++) {
        status = st_plan_with_choice(tuner->context, request, "cpu", &choices[i], &plan);
        if (status == ST_OK) add_plan(tuner, &plan);
    }
    return status;
}

/* Makes a candidate ready to run, which is no part of its time. */
WEB_EXPORT(tuner_take) st_status web_tuner_take(web_tuner *tuner, int32_t candidate) {
    const st_survey_cell *cell = &tuner->cell;
    const int64_t extents[] = {cell->rows, cell->cols};
    st_fft_request request;
    tuner->taken = candidate;
    if (cell->kind != ST_FFT) return ST_OK;
    st_fft_destroy(tuner->fft);
    st_fft_request_init(&request, ST_FFT_COMPLEX, cell->dtype, 2, extents);
    request.allow_infinite = 1;
    return st_fft_create(tuner->context, &request, "cpu", &tuner->plans[candidate].choice, &tuner->fft);
}

static st_status run(const web_tuner *tuner, int32_t into) {
    const st_rank_buffers buffers = {
        .struct_size = sizeof buffers, .input = tuner->input, .values = tuner->values[into], .indices = tuner->indices[into]};
    if (tuner->fft != NULL) return st_fft_run(tuner->fft, tuner->input, tuner->values[into], NULL, 0);
    return st_execute_rank(tuner->context, &tuner->plans[tuner->taken], &buffers);
}

/* Numbers that a row of the cell has for answers: a transform's are complex. */
static size_t outputs_of(const st_survey_cell *cell) { return (size_t)(cell->kind == ST_FFT ? 2 * cell->cols : cell->k); }

/* The cell's input, and room for two answers. */
static st_status fill_cell(web_tuner *tuner) {
    const st_survey_cell *cell = &tuner->cell;
    const int64_t cols = cell->kind == ST_FFT ? 2 * cell->cols : cell->cols;
    const size_t size = (size_t)st_dtype_size(cell->dtype), outputs = (size_t)cell->rows * outputs_of(cell);
    drop_cell(tuner);
    tuner->input = malloc((size_t)(cell->rows * cols) * size);
    for (int i = 0; i < 2; i++) {
        tuner->values[i] = malloc(outputs * size);
        tuner->indices[i] = cell->kind == ST_FFT ? NULL : malloc(outputs * sizeof(int64_t));
        if (tuner->input == NULL || tuner->values[i] == NULL || (tuner->indices[i] == NULL && cell->kind != ST_FFT)) return ST_E_MEMORY;
    }
    return st_unit_normal(cell->dtype, cell->rows, cols, tuner->input);
}

/* Begins the race for a cell; plan: the GPU's for it, NULL for the CPU. */
WEB_EXPORT(tuner_begin) st_status web_tuner_begin(web_tuner *tuner, web_gpu_plan *plan) {
    st_rank_request request;
    st_rank_request_init(&request, tuner->cell.kind, tuner->cell.rows, tuner->cell.cols, tuner->cell.k);
    request.dtype = tuner->cell.dtype;
    tuner->count = tuner->answered = 0;
    st_status status = fill_cell(tuner);
    if (status == ST_OK) status = plan_on_cpu(tuner, &request);
    if (status == ST_OK) status = web_tuner_take(tuner, 0);
    if (status == ST_OK) status = run(tuner, 0); /* with this answer all others are compared */
    if (status != ST_OK || plan == NULL) return status;
    tuner->count = 0;
    const int32_t count = web_gpu_candidates(plan);
    for (int32_t i = -1; i < count && tuner->count < tuner->most; i++) {
        web_gpu_try(plan, i);
        tuner->plans[tuner->count++] = *web_gpu_plan_of(plan);
    }
    return ST_OK;
}

/* Addresses of the input, and of the values and 64-bit indices that all answers must equal. */
WEB_EXPORT(tuner_input) const void *web_tuner_input(const web_tuner *tuner) { return tuner->input; }
WEB_EXPORT(tuner_values) const void *web_tuner_values(const web_tuner *tuner) { return tuner->values[0]; }
WEB_EXPORT(tuner_indices) const int64_t *web_tuner_indices(const web_tuner *tuner) { return tuner->indices[0]; }

/* Selects on the CPU what all answers must equal, after JavaScript has changed the input. */
WEB_EXPORT(tuner_expect) st_status web_tuner_expect(const web_tuner *tuner) {
    const st_rank_buffers buffers = {
        .struct_size = sizeof buffers, .input = tuner->input, .values = tuner->values[0], .indices = tuner->indices[0]};
    return st_rank(tuner->context, &tuner->plans[0].request, &buffers);
}

/* A candidate's Choice as text, which is valid until the next call. */
WEB_EXPORT(tuner_name) const char *web_tuner_name(web_tuner *tuner, int32_t candidate) {
    const st_choice *choice = &tuner->plans[candidate].choice;
    if (tuner->cell.kind == ST_FFT)
        snprintf(tuner->name, sizeof tuner->name, "mk %d radix %d tile_cols %d", choice->mk, choice->radix, choice->tile_cols);
    else
        snprintf(tuner->name, sizeof tuner->name, "mk %d mkd %d use_2ce %d wg %d kl %d ch %d tile %d ctile %d", choice->mk, choice->mkd,
                 choice->use_2ce, choice->wg, choice->kl, choice->ch, choice->tile, choice->ctile);
    return tuner->name;
}

/* Overwrites the last candidate's answer with NaN and the index -1. */
WEB_EXPORT(tuner_poison) void web_tuner_poison(const web_tuner *tuner) {
    const size_t outputs = (size_t)tuner->cell.rows * outputs_of(&tuner->cell);
    memset(tuner->values[1], 0xff, outputs * (size_t)st_dtype_size(tuner->cell.dtype));
    if (tuner->indices[1] != NULL) memset(tuner->indices[1], 0xff, outputs * sizeof(int64_t));
}

/* Runs the candidate that was taken so many times. */
WEB_EXPORT(tuner_run) st_status web_tuner_run(const web_tuner *tuner, int32_t runs) {
    st_status status = ST_OK;
    for (int32_t i = 0; i < runs && status == ST_OK; i++) status = run(tuner, 1);
    return status;
}

/* Transforms by different Choices differ in their last bits: by root mean square no more than rounding allows. */
static int is_same_transform(const web_tuner *tuner) {
    const size_t count = (size_t)tuner->cell.rows * outputs_of(&tuner->cell);
    const float *right = tuner->values[0], *own = tuner->values[1];
    double power = 0, error = 0;
    for (size_t i = 0; i < count; i++) {
        const double off = (double)own[i] - (double)right[i];
        power += (double)right[i] * (double)right[i];
        error += off * off;
    }
    return sqrt(error) <= 5 * (double)FLT_EPSILON * sqrt(log2(2 * (double)tuner->cell.cols) * power);
}

/* Whether the last run gave the right answer. */
WEB_EXPORT(tuner_is_right) int32_t web_tuner_is_right(const web_tuner *tuner) {
    const size_t outputs = (size_t)tuner->cell.rows * outputs_of(&tuner->cell);
    if (tuner->fft != NULL) return is_same_transform(tuner);
    return memcmp(tuner->values[0], tuner->values[1], outputs * (size_t)st_dtype_size(tuner->cell.dtype)) == 0 &&
           memcmp(tuner->indices[0], tuner->indices[1], outputs * sizeof(int64_t)) == 0;
}

/* ---- the race ------------------------------------------------------------------------------------------------------- */

static int32_t ask(web_tuner *tuner, int32_t what, int32_t candidate, int64_t runs, double *ns) {
    if (tuner->replayed < tuner->answered) {
        *ns = tuner->answers[tuner->replayed].ns;
        return tuner->answers[tuner->replayed++].said;
    }
    tuner->question[0] = what;
    tuner->question[1] = candidate;
    tuner->question[2] = (int32_t)runs;
    return ST_RACE_STOP;
}

static int32_t check(void *user, int32_t candidate, double *ns) { return ask(user, ASKS_CHECK, candidate, 1, ns); }

static int32_t measure(void *user, int32_t candidate, int64_t runs, double *ns) { return ask(user, ASKS_RUNS, candidate, runs, ns); }

/* The nearest first. */
static void add_rival(st_survey_finding *finding, const st_choice *choice, double behind) {
    int32_t at = 0;
    while (at < finding->rival_count && finding->rivals[at].behind <= behind) at++;
    if (at == ST_SURVEY_RIVALS) return;
    if (finding->rival_count < ST_SURVEY_RIVALS) finding->rival_count++;
    memmove(&finding->rivals[at + 1], &finding->rivals[at], (size_t)(finding->rival_count - 1 - at) * sizeof finding->rivals[0]);
    finding->rivals[at] = (st_survey_rival){*choice, behind};
}

static void fill_finding(const web_tuner *tuner, const st_race_result *result, const st_race_standing *standings,
                         st_survey_finding *finding) {
    *finding = (st_survey_finding){.struct_size = sizeof *finding,
                                   .cell = tuner->cell,
                                   .choice = tuner->plans[result->winner].choice,
                                   .n = result->n,
                                   .mean_log_ns = result->mean_log_ns,
                                   .var_log_ns = result->var_log_ns,
                                   .gain = result->gain,
                                   .gain_error = result->gain_error,
                                   .noise = result->noise};
    for (int32_t i = 0; i < tuner->count; i++)
        if (i != result->winner && standings[i].state != ST_RACE_OUT_WRONG && standings[i].state != ST_RACE_OUT_REFUSED)
            add_rival(finding, &tuner->plans[i].choice, standings[i].log_ns - standings[result->winner].log_ns);
}

/*
 * What the race asks next: ASKS_*, candidate, runs. ASKS_NOTHING: it is over, and its finding recorded; a cell whose own plan fails is
 * left out. NULL: the finding was refused.
 */
WEB_EXPORT(tuner_ask) const int32_t *web_tuner_ask(web_tuner *tuner) {
    const st_race_options options = {.struct_size = sizeof options, .candidates = tuner->count, .seed = 1};
    const st_race_calls calls = {.struct_size = sizeof calls, .user = tuner, .check = check, .measure = measure};
    st_race_standing standings[ST_RACE_MOST];
    st_race_result result = {.struct_size = sizeof result};
    st_survey_finding finding = {.struct_size = sizeof finding, .cell = tuner->cell};
    tuner->replayed = 0;
    const st_status status = st_race(&options, &calls, standings, &result);
    if (status == ST_OK && result.stopped && tuner->answered < MOST_ANSWERS) return tuner->question;
    tuner->question[0] = ASKS_NOTHING;
    if (status == ST_OK && !result.stopped) fill_finding(tuner, &result, standings, &finding);
    return st_survey_record(tuner->survey, &finding) == ST_OK ? tuner->question : NULL;
}

WEB_EXPORT(tuner_answer) void web_tuner_answer(web_tuner *tuner, int32_t said, double ns) {
    tuner->answers[tuner->answered++] = (answer){said, ns};
}

/* ---- what came of it --------------------------------------------------------------------------------------------------- */

/* Cells recorded, and cells of the coarse steps: what progress goes by. */
WEB_EXPORT(tuner_recorded) int32_t web_tuner_recorded(const web_tuner *tuner) {
    int64_t recorded = 0, coarse = 0;
    st_survey_counts(tuner->survey, &recorded, &coarse);
    return (int32_t)recorded;
}
WEB_EXPORT(tuner_coarse) int32_t web_tuner_coarse(const web_tuner *tuner) {
    int64_t recorded = 0, coarse = 0;
    st_survey_counts(tuner->survey, &recorded, &coarse);
    return (int32_t)coarse;
}

/* ln(nanoseconds) of a recorded cell's winner, and how far the engine's own plan was behind; the cell is then the one that is shown. */
WEB_EXPORT(tuner_time) double web_tuner_time(web_tuner *tuner, int32_t position, int32_t is_gain) {
    st_survey_finding finding = {.struct_size = sizeof finding};
    if (st_survey_at(tuner->survey, position, &finding) != ST_OK) return 0;
    tuner->cell = finding.cell;
    return is_gain ? finding.gain : finding.mean_log_ns;
}

/* The findings as the text of a table, to be released; NULL where there are none, or no memory. */
WEB_EXPORT(tuner_table) char *web_tuner_table(const web_tuner *tuner) {
    const st_survey_model model = {.struct_size = sizeof model, .user = tuner->model, .predict = st_tuner_predict};
    st_table *table;
    uint64_t length = 0;
    char *text = NULL;
    if (st_survey_make_table(tuner->survey, &tuner->device, tuner->model == NULL ? NULL : &model, &table) != ST_OK) return NULL;
    if (st_table_json(table, NULL, 0, &length) == ST_OK) text = malloc((size_t)length + 1);
    if (text != NULL && st_table_json(table, text, length + 1, &length) != ST_OK) {
        free(text);
        text = NULL;
    }
    st_table_close(table);
    return text;
}

/* Has a context go by a table. A browser names a GPU by its maker alone, so the caller vouches for the table. */
WEB_EXPORT(use_table) st_status web_use_table(st_context *context, const char *text, int32_t bytes) {
    st_table *table;
    st_status status = st_table_read_text(NULL, text, (uint64_t)bytes, "table", &table, NULL);
    if (status != ST_OK) return status;
    status = st_context_set_table(context, table, 1);
    st_table_close(table);
    return status;
}
