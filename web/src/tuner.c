/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tuner.c - the autotuning sweep of tune.h for a device with asynchronous results, such as a GPU in a browser.
 *
 * st_race calls its measurement callback synchronously, so the race is replayed from the start after each result. Earlier measurements are
 * returned from a list. The first new one stops the race, and is handed to JavaScript. The race is deterministic, so each replay advances
 * by one measurement. A race has a few hundred of them.
 *
 * A grid point is one race of all its plans. A single call has a budget, and a plan can take seconds to compile, so its plans challenge the
 * best one so far in turn, each in a race of two (a duel). Its finding is therefore up to date whenever the time runs out.
 */
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "exports.h"
#include "spiraltorch/spiraltorch.h"

/*
 * The measurements that a race can request from JavaScript: none, a correctness check, or timed runs. MOST_ANSWERS limits the number of
 * results per race. Each result is an `answer`: an ST_RACE_* verdict, and a time in nanoseconds.
 */
enum { ASKS_NOTHING = 0, ASKS_CHECK = 1, ASKS_RUNS = 2, MOST_ANSWERS = 4096 };

typedef struct answer {
    int32_t said;
    double ns;
} answer;

/*
 * One input does not show that a GPU has run every dispatch: a radix pass may not matter for it. So a selection is also checked on finite
 * numbers that differ in their leading bytes, and on numbers that differ only in their last.
 */
enum { TIMED_CASE, SPREAD_CASE, NARROW_CASE, CASES };

typedef struct web_tuner {
    st_context *context;
    st_tuner *model; /* the CPU's cost model; NULL when tuning a GPU */
    st_survey *survey;
    st_survey_device device;
    st_survey_cell cell;
    int32_t shown[5]; /* the cell: kind, dtype, rows, columns, k */
    int32_t count, most;
    st_plan plans[ST_RACE_MOST]; /* the candidates; plans[0] is the planner's default */
    web_gpu_plan *gpu_plan;      /* of the cell; NULL for the CPU */
    void *inputs[CASES];
    void *outputs[CASES + 1]; /* values, then indices: the CPU's for each input, and last a candidate's */
    size_t values_bytes, indices_at, indices_bytes;
    int32_t is_duel, duel[2]; /* the best plan so far, and its challenger */
    double gain, gain_error;  /* of that best plan over the first */
    int32_t taken;            /* the candidate that runs */
    st_fft *fft;              /* the CPU's FFT plan, if the grid point is an FFT */
    int32_t question[3];      /* ASKS_*, candidate, runs */
    char name[256];           /* see tuner_name */
    int32_t answered, replayed;
    answer answers[MOST_ANSWERS];
} web_tuner;

/*
 * Kinds and dtypes of a survey that takes minutes; tables let f32 stand for all types of 32 bits. Transforms are the last, since only the
 * CPU's grid has them.
 */
static const int32_t kinds[] = {ST_TOPK, ST_MIDK, ST_BOTTOMK, ST_FFT};
static const st_dtype dtypes[] = {ST_F32};

/* Tables mark the results of unsorted calls, and of calls with lengths, in the device's name. */
static const char unsorted_suffix[] = " unsorted", lengths_suffix[] = " lengths";

static void drop_cell(web_tuner *tuner) {
    for (int i = 0; i < CASES; i++) free(tuner->inputs[i]);
    for (int i = 0; i <= CASES; i++) free(tuner->outputs[i]);
    memset(tuner->inputs, 0, sizeof tuner->inputs);
    memset(tuner->outputs, 0, sizeof tuner->outputs);
    st_fft_destroy(tuner->fft);
    tuner->fft = NULL;
}

WEB_EXPORT(tuner_close) void web_tuner_close(web_tuner *tuner) {
    if (tuner == NULL) return;
    drop_cell(tuner);
    st_survey_destroy(tuner->survey);
    st_tuner_destroy(tuner->model);
    free(tuner);
}

/*
 * Creates a tuner for `gpu`, or for the CPU if `gpu` is NULL. `name` is the GPU's name in the tuning table. `most_bytes` limits the data of
 * a grid point, and `most_plans` its number of candidates (0 for the maximum). Returns NULL on failure.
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
        strncpy(made->device.device, name, sizeof made->device.device - strlen(unsorted_suffix) - sizeof lengths_suffix);
    }
    if (status == ST_OK) return made;
    web_tuner_close(made);
    return NULL;
}

/* Replaces the grid by one cell, the call of a GPU's plan. */
WEB_EXPORT(tuner_narrow) st_status web_tuner_narrow(web_tuner *tuner, web_gpu_plan *plan) {
    const st_rank_request *call = &web_gpu_plan_of(plan)->request;
    const st_survey_cell cell = {.kind = call->kind, .dtype = call->dtype, .rows = call->rows, .cols = call->cols, .k = call->k};
    const int64_t shape[] = {cell.rows, cell.cols};
    st_survey_options options = {
        .struct_size = sizeof options, .kinds = &cell.kind, .dtypes = &cell.dtype, .threads = &cell.threads, .shapes = shape, .k = &cell.k};
    options.kind_count = options.dtype_count = options.thread_count = options.shape_count = 1;
    options.k_count = cell.kind != ST_FFT;
    options.most_bytes = INT64_MAX;
    /* NOLINTBEGIN(clang-analyzer-security.insecureAPI.strcpy): the name was cut to leave room for both */
    if (call->order == ST_UNSORTED) strcat(tuner->device.device, unsorted_suffix);
    if (web_gpu_has_lengths(plan)) strcat(tuner->device.device, lengths_suffix);
    /* NOLINTEND(clang-analyzer-security.insecureAPI.strcpy) */
    tuner->cell = cell;
    st_survey_destroy(tuner->survey);
    tuner->survey = NULL;
    return st_survey_create(NULL, &options, &tuner->survey);
}

/* Advances to the next grid point, which tuner_cell then describes. Returns 1, or 0 if all are measured, or a negative st_status. */
WEB_EXPORT(tuner_next) int32_t web_tuner_next(web_tuner *tuner) {
    int32_t more = 0;
    const st_status status = st_survey_next(tuner->survey, &tuner->cell, &more);
    return status == ST_OK ? more : status;
}

WEB_EXPORT(tuner_cell) const int32_t *web_tuner_cell(web_tuner *tuner) {
    const st_survey_cell *cell = &tuner->cell;
    const int32_t shown[] = {cell->kind, cell->dtype, (int32_t)cell->rows, (int32_t)cell->cols, (int32_t)cell->k};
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

/* A budget may admit only a few plans, so the best of each other kernel comes first, in the order of the cost model. */
static st_status plan_on_gpu(web_tuner *tuner) {
    st_plan *plan = web_gpu_plan_of(tuner->gpu_plan);
    const st_plan_place place = {.struct_size = sizeof place, .caps = &plan->caps};
    st_plan_family families[ST_RACE_MOST];
    int32_t count = 0;
    const st_status status = st_plan_families(tuner->context, &plan->request, &place, families, ST_RACE_MOST, &count);
    if (status != ST_OK) return status;
    add_plan(tuner, plan);
    plan->source = ST_SOURCE_CALLER; /* so that a heap does not hand over to the filter */
    for (int32_t i = 0; i < count; i++) {
        plan->choice = families[i].choice;
        if (strcmp(families[i].kernel, plan->kernel) != 0) add_plan(tuner, plan);
    }
    for (int32_t i = 0; i < web_gpu_candidates(tuner->gpu_plan); i++) {
        web_gpu_try(tuner->gpu_plan, i);
        add_plan(tuner, plan);
    }
    return ST_OK;
}

/* Makes the cell's transform on the CPU, if it is one. */
static st_status open_transform(web_tuner *tuner, const st_choice *choice) {
    const st_survey_cell *cell = &tuner->cell;
    const int64_t extents[] = {cell->rows, cell->cols};
    st_fft_request request;
    if (cell->kind != ST_FFT) return ST_OK;
    st_fft_destroy(tuner->fft);
    st_fft_request_init(&request, ST_FFT_COMPLEX, cell->dtype, 2, extents);
    if (tuner->gpu_plan != NULL) request = *web_gpu_transform_of(tuner->gpu_plan);
    request.allow_infinite = 1;
    return st_fft_create(tuner->context, &request, "cpu", choice, &tuner->fft);
}

/* Selects the candidate to run next, and does its setup, such as creating an FFT plan, so that the setup is not timed. */
WEB_EXPORT(tuner_take) st_status web_tuner_take(web_tuner *tuner, int32_t candidate) {
    tuner->taken = candidate;
    if (tuner->gpu_plan == NULL) return open_transform(tuner, &tuner->plans[candidate].choice);
    *web_gpu_plan_of(tuner->gpu_plan) = tuner->plans[candidate];
    return ST_OK;
}

static st_status run(const web_tuner *tuner, const st_plan *plan, const void *input, char *output) {
    st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input};
    if (tuner->fft != NULL) return st_fft_run(tuner->fft, input, output, NULL, 0);
    if (tuner->values_bytes > 0) buffers.values = output;
    if (tuner->indices_bytes > 0) buffers.indices = output + tuner->indices_at;
    return st_execute_rank(tuner->context, plan, &buffers);
}

/* Mostly 0 to 15, with thin tails, so that the first ranks come from every piece of a row. */
static int32_t narrow_offset(uint64_t bits, uint64_t hash) {
    const int32_t common = (int32_t)(bits & 15), tail = __builtin_clzll(hash | 1);
    if (common == 0) return -tail;
    return common == 15 ? common + tail : common;
}

/* Derives the other inputs from the timed one. A float of any width is finite if the bit below its sign is clear. */
static void fill_other_inputs(const web_tuner *tuner, size_t bytes, size_t size) {
    const size_t unused_bits = 64 - 8 * size;
    for (size_t at = 0; at < bytes; at += size) {
        uint64_t bits = 0;
        memcpy(&bits, (const char *)tuner->inputs[TIMED_CASE] + at, size);
        const uint64_t hash = bits * 0x9e3779b97f4a7c15u, spread = (hash & 0xbfffffffffffffffu) >> unused_bits;
        const uint64_t narrow = (0x3090d0503090d050u >> unused_bits) + (uint64_t)narrow_offset(bits, hash);
        memcpy((char *)tuner->inputs[SPREAD_CASE] + at, &spread, size);
        memcpy((char *)tuner->inputs[NARROW_CASE] + at, &narrow, size);
    }
}

/* The cell's inputs, and room for the answers, which are laid out as gpu_run.js reads them back. A transform's numbers are complex. */
static st_status fill_cell(web_tuner *tuner, const st_rank_request *request) {
    const int is_fft = request->kind == ST_FFT, cases = is_fft || tuner->gpu_plan == NULL ? 1 : CASES;
    const int64_t cols = is_fft ? 2 * request->cols : request->cols;
    const size_t size = (size_t)st_dtype_size(request->dtype), bytes = (size_t)(request->rows * cols) * size;
    const size_t outputs = (size_t)(request->rows * (is_fft ? cols : request->k));
    drop_cell(tuner);
    tuner->values_bytes = request->outputs & ST_OUT_VALUES ? outputs * size : 0;
    tuner->indices_bytes = !is_fft && request->outputs & ST_OUT_INDICES ? outputs * (size_t)st_dtype_size(request->index_dtype) : 0;
    tuner->indices_at = (tuner->values_bytes + 7) / 8 * 8;
    /* NOLINTNEXTLINE(clang-analyzer-optin.portability.UnixAPI): a request has values or indices */
    tuner->outputs[CASES] = malloc(tuner->indices_at + tuner->indices_bytes);
    for (int i = 0; i < cases; i++) {
        tuner->inputs[i] = calloc((bytes + 3) / 4, 4); /* WebGPU uploads whole words */
        tuner->outputs[i] = malloc(tuner->indices_at + tuner->indices_bytes);
        if (tuner->inputs[i] == NULL || tuner->outputs[i] == NULL || tuner->outputs[CASES] == NULL) return ST_E_MEMORY;
    }
    const st_status status = st_unit_normal(request->dtype, request->rows, cols, tuner->inputs[TIMED_CASE]);
    if (cases == CASES) fill_other_inputs(tuner, bytes, size);
    return status;
}

/* Begins the race for a cell; plan: the GPU's for it, NULL for the CPU. Returns the number of candidates, or a status. */
WEB_EXPORT(tuner_begin) int32_t web_tuner_begin(web_tuner *tuner, web_gpu_plan *plan) {
    st_rank_request request;
    st_plan reference; /* with its answers all others are compared */
    st_rank_request_init(&request, tuner->cell.kind, tuner->cell.rows, tuner->cell.cols, tuner->cell.k);
    request.dtype = tuner->cell.dtype;
    if (plan != NULL) request = web_gpu_plan_of(plan)->request;
    tuner->gpu_plan = plan;
    tuner->count = tuner->answered = 0;
    st_status status = fill_cell(tuner, &request);
    if (status == ST_OK) status = st_plan_request(tuner->context, &request, "cpu", NULL, &reference);
    if (status == ST_OK) status = open_transform(tuner, &reference.choice);
    for (int i = 0; i < CASES && tuner->inputs[i] != NULL && status == ST_OK; i++)
        status = run(tuner, &reference, tuner->inputs[i], tuner->outputs[i]);
    if (status == ST_OK) status = plan == NULL ? plan_on_cpu(tuner, &request) : plan_on_gpu(tuner);
    return status == ST_OK ? tuner->count : status;
}

/* The input of a case; NULL after the last. */
WEB_EXPORT(tuner_input) const void *web_tuner_input(const web_tuner *tuner, int32_t number) {
    return number < CASES ? tuner->inputs[number] : NULL;
}

/* A candidate's Choice as text, which is valid until the next call. */
WEB_EXPORT(tuner_name) const char *web_tuner_name(web_tuner *tuner, int32_t candidate) {
    const st_choice *choice = &tuner->plans[candidate].choice;
    if (tuner->cell.kind == ST_FFT)
        snprintf(tuner->name, sizeof tuner->name, "mk %d radix %d tile_cols %d segments %d wg %d", choice->mk, choice->radix,
                 choice->tile_cols, choice->segments, choice->wg);
    else
        snprintf(tuner->name, sizeof tuner->name, "mk %d mkd %d use_2ce %d wg %d kl %d ch %d tile %d ctile %d", choice->mk, choice->mkd,
                 choice->use_2ce, choice->wg, choice->kl, choice->ch, choice->tile, choice->ctile);
    return tuner->name;
}

/* Overwrites the last candidate's answer with NaN and the index -1, and returns its address. */
WEB_EXPORT(tuner_poison) void *web_tuner_poison(const web_tuner *tuner) {
    return memset(tuner->outputs[CASES], 0xff, tuner->indices_at + tuner->indices_bytes);
}

/* Runs the candidate that tuner_take selected `runs` times, on the CPU. */
WEB_EXPORT(tuner_run) st_status web_tuner_run(const web_tuner *tuner, int32_t runs) {
    st_status status = ST_OK;
    for (int32_t i = 0; i < runs && status == ST_OK; i++)
        status = run(tuner, &tuner->plans[tuner->taken], tuner->inputs[TIMED_CASE], tuner->outputs[CASES]);
    return status;
}

/*
 * Returns whether an FFT's result `own` matches the reference `right`. Different kernel configurations round differently, so the root mean
 * square error is compared with a bound on the rounding error of an FFT of this length.
 */
static int is_same_transform(const web_tuner *tuner, const float *right, const float *own) {
    const size_t count = tuner->values_bytes / sizeof *own;
    double power = 0, error = 0;
    for (size_t i = 0; i < count; i++) {
        const double off = (double)own[i] - (double)right[i];
        power += (double)right[i] * (double)right[i];
        error += off * off;
    }
    return sqrt(error) <= 5 * (double)FLT_EPSILON * sqrt(log2(2 * (double)tuner->cell.cols) * power);
}

/* Whether `output` is the right answer for a case. */
WEB_EXPORT(tuner_is_right) int32_t web_tuner_is_right(const web_tuner *tuner, int32_t number, const void *output) {
    const char *right = tuner->outputs[number], *own = output;
    if (tuner->fft != NULL) return is_same_transform(tuner, tuner->outputs[number], output);
    return memcmp(right, own, tuner->values_bytes) == 0 &&
           memcmp(right + tuner->indices_at, own + tuner->indices_at, tuner->indices_bytes) == 0;
}

/* ---- the race ------------------------------------------------------------------------------------------------------- */

static int32_t ask(web_tuner *tuner, int32_t what, int32_t candidate, int64_t runs, double *ns) {
    if (tuner->replayed < tuner->answered) {
        *ns = tuner->answers[tuner->replayed].ns;
        return tuner->answers[tuner->replayed++].said;
    }
    tuner->question[0] = what;
    tuner->question[1] = tuner->is_duel ? tuner->duel[candidate] : candidate;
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

static st_survey_finding finding_of(const web_tuner *tuner, const st_race_result *result) {
    return (st_survey_finding){.struct_size = sizeof(st_survey_finding),
                               .cell = tuner->cell,
                               .choice = tuner->plans[result->winner].choice,
                               .n = result->n,
                               .mean_log_ns = result->mean_log_ns,
                               .var_log_ns = result->var_log_ns,
                               .gain = result->gain,
                               .gain_error = result->gain_error,
                               .noise = result->noise};
}

/* Records the winner of a grid point. result NULL: its own plan failed, so it is left out. */
static st_status end_race(const web_tuner *tuner, const st_race_result *result, const st_race_standing *standings) {
    st_survey_finding finding = {.struct_size = sizeof finding, .cell = tuner->cell};
    if (result != NULL) finding = finding_of(tuner, result);
    for (int32_t i = 0; result != NULL && i < tuner->count; i++)
        if (i != result->winner && standings[i].state != ST_RACE_OUT_WRONG && standings[i].state != ST_RACE_OUT_REFUSED)
            add_rival(&finding, &tuner->plans[i].choice, standings[i].log_ns - standings[result->winner].log_ns);
    return st_survey_record(tuner->survey, &finding);
}

/* Makes the next race a duel between a candidate and the best plan so far. */
WEB_EXPORT(tuner_challenge) void web_tuner_challenge(web_tuner *tuner, int32_t candidate) {
    tuner->is_duel = 1;
    tuner->duel[1] = candidate;
    tuner->answered = 0;
}

/* A final takes at least 24 samples, which only a challenger that leads after the first round is worth. */
static int is_duel_lost(const st_race_standing standings[2]) {
    return standings[1].state != 0 || (standings[1].samples > 0 && standings[1].log_ns >= standings[0].log_ns);
}

/* Records a challenger that has won. The gains of successive winners add up, since they are logarithms. */
static st_status end_duel(web_tuner *tuner, st_race_result *result) {
    if (result == NULL || result->winner == 0) return ST_OK;
    result->winner = tuner->duel[0] = tuner->duel[1];
    result->gain = tuner->gain += result->gain;
    result->gain_error = tuner->gain_error = hypot(tuner->gain_error, result->gain_error);
    const st_survey_finding finding = finding_of(tuner, result);
    return st_survey_record(tuner->survey, &finding);
}

/* How many times as fast as the first plan the best one of the duels is. */
WEB_EXPORT(tuner_speedup) double web_tuner_speedup(const web_tuner *tuner) { return exp(tuner->gain); }

/* What the race asks next: ASKS_*, candidate, runs. ASKS_NOTHING: it is over, and its finding recorded. NULL: the finding was refused. */
WEB_EXPORT(tuner_ask) const int32_t *web_tuner_ask(web_tuner *tuner) {
    const st_race_options of_grid = {.struct_size = sizeof of_grid, .candidates = tuner->count, .seed = 1};
    const st_race_options of_duel = {.struct_size = sizeof of_duel, .candidates = 2, .seed = 1, .limit_ns = 1e9};
    const st_race_calls calls = {.struct_size = sizeof calls, .user = tuner, .check = check, .measure = measure};
    st_race_standing standings[ST_RACE_MOST];
    st_race_result result = {.struct_size = sizeof result};
    tuner->replayed = 0;
    st_status status = st_race(tuner->is_duel ? &of_duel : &of_grid, &calls, standings, &result);
    const int is_open = status == ST_OK && result.stopped && tuner->answered < MOST_ANSWERS;
    if (is_open && !(tuner->is_duel && is_duel_lost(standings))) return tuner->question;
    tuner->question[0] = ASKS_NOTHING;
    st_race_result *finished = status == ST_OK && !result.stopped ? &result : NULL;
    status = tuner->is_duel ? end_duel(tuner, finished) : end_race(tuner, finished, standings);
    return status == ST_OK ? tuner->question : NULL;
}

WEB_EXPORT(tuner_answer) void web_tuner_answer(web_tuner *tuner, int32_t said, double ns) {
    tuner->answers[tuner->answered++] = (answer){said, ns};
}

/* ---- what came of it --------------------------------------------------------------------------------------------------- */

/* For progress reports: tuner_recorded returns the number of grid points measured so far, and tuner_coarse the size of the coarse grid. */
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

/*
 * Returns ln(nanoseconds) of the winner at recorded grid point number `position`, or with `is_gain`, ln(the default plan's time / the
 * winner's). It also makes that the grid point which tuner_cell describes.
 */
WEB_EXPORT(tuner_time) double web_tuner_time(web_tuner *tuner, int32_t position, int32_t is_gain) {
    st_survey_finding finding = {.struct_size = sizeof finding};
    if (st_survey_at(tuner->survey, position, &finding) != ST_OK) return 0;
    tuner->cell = finding.cell;
    return is_gain ? finding.gain : finding.mean_log_ns;
}

/* The text of a table, to be released: the findings, over the table `earlier`. NULL where there are no findings, or no memory. */
WEB_EXPORT(tuner_table) char *web_tuner_table(const web_tuner *tuner, const char *earlier, uint32_t bytes) {
    const st_survey_model model = {.struct_size = sizeof model, .user = tuner->model, .predict = st_tuner_predict};
    st_table *before = NULL, *found = NULL, *table = NULL;
    uint64_t length = 0;
    char *text = NULL;
    st_status status = st_survey_make_table(tuner->survey, &tuner->device, tuner->model == NULL ? NULL : &model, &found);
    if (status == ST_OK) status = st_table_read_text(NULL, earlier, bytes, "table", &before, NULL);
    if (status == ST_OK) status = st_table_merge(NULL, (const st_table *[]){before, found}, 2, &table);
    st_table_close(before);
    st_table_close(found);
    if (status != ST_OK) return NULL;
    if (st_table_json(table, NULL, 0, &length) == ST_OK) text = malloc((size_t)length + 1);
    if (text != NULL && st_table_json(table, text, length + 1, &length) != ST_OK) {
        free(text);
        text = NULL;
    }
    st_table_close(table);
    return text;
}

/*
 * Makes a context plan its calls with the tuning table in `text`. A browser identifies a GPU only by its vendor, so the table's device
 * names are not checked: the caller is responsible for passing the right table.
 */
WEB_EXPORT(use_table) st_status web_use_table(st_context *context, const char *text, int32_t bytes) {
    st_table *table;
    st_status status = st_table_read_text(NULL, text, (uint64_t)bytes, "table", &table, NULL);
    if (status != ST_OK) return status;
    status = st_context_set_table(context, table, 1);
    st_table_close(table);
    return status;
}
