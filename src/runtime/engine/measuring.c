/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* measuring.c - one cell of a survey: its data, its candidates, their answers compared, and the race between them. */
#include "engine/measuring.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"
#include "device/choice_fields.h"
#include "gpu_plan/gpu_matmul_model.h"
#include "gpu_plan/substitutes.h"
#include "engine/context_state.h"
#include "engine/planning.h"
#include "engine/verification.h"
#include "rank/reference.h"
#include "rank/request.h"
#include "tuner/tuner_survey.h"

/* Rows that differ from each other, and at least so many elements of them: what follows repeats these. */
enum { DISTINCT_ROWS = 64, DISTINCT_ELEMENTS = 1 << 20 };

/* Runs that a race has at least: two samples of some ten candidates, and a final. */
enum { LEAST_RUNS = 50 };

/* A sweep does not race a plan from rules that is predicted to be more than this many times as slow as the fallback. */
enum { CURRENT_PLAN_SLOWDOWN = 5 };

/* Plans of one race that may be put up for confirmation. */
enum { MAX_CONFIRMATIONS = 3 };

/* Elements that are sorted in a few milliseconds. */
enum { SMALL_CELL = 1 << 16 };

/* An answer's values, and after them its indices. */
struct answer {
    char *memory;
    int64_t *indices;
};

/* What the race's calls work on. The fallback's plan is the first, and what it answers is expected of all. */
struct contest {
    st_tuner *tuner;
    const st_survey_cell *cell;
    int32_t count;
    int32_t current; /* the position of the plan that calls use: 1, or 0 if it is the fallback or takes no part */
    st_plan plans[ST_RACE_MOST];
    st_choice fallback; /* as arrays run it: an entry for the default must not change their plan */
    st_trial *trial;
    st_kernel_trial kernel; /* for ST_FFT and ST_MATMUL in place of the trial, and of the answers */
    struct answer expected, found;
    size_t values_bytes, bytes;
    int incumbent_is_wrong;
    st_status failure; /* ends the race */
};

/* ---- tuners ----------------------------------------------------------------------------------------------------------- */

st_status st_tuner_create(st_context *context, const st_tuner_options *options, st_tuner **tuner) {
    ST_PLAIN_FLOATS;
    int32_t position;
    if (tuner == NULL) return st_fail(ST_E_ARGUMENT, "tuner is NULL; give the address of a pointer");
    *tuner = NULL;
    if (context == NULL || options == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", context == NULL ? "context" : "options");
    st_status status = ST_CHECK_SIZE(st_tuner_options, options, "options");
    if (status != ST_OK) return status;
    if (!(options->limit_ns >= 0)) return st_fail(ST_E_ARGUMENT, "options.limit_ns is %g; it must be at least 0", options->limit_ns);
    if (!(options->admission_ns >= 0))
        return st_fail(ST_E_ARGUMENT, "options.admission_ns is %g; it must be at least 0", options->admission_ns);
    if ((status = st_device_find(context, options->device, &position)) != ST_OK) return status;
    st_tuner *made = st_allocate_zeroed(&context->resources.host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a tuner");
    made->context = context;
    made->options = *options;
    snprintf(made->device, sizeof made->device, "%s", context->registry.items[position].info.id);
    made->options.device = made->device;
    *tuner = made;
    return ST_OK;
}

void st_tuner_destroy(st_tuner *tuner) {
    if (tuner == NULL) return;
    st_release(&tuner->context->resources.host, tuner->input, tuner->input_bytes);
    st_release(&tuner->context->resources.host, tuner->confirmed, tuner->confirmed_bytes);
    st_release(&tuner->context->resources.host, tuner, sizeof *tuner);
}

int64_t st_tuner_wrong(const st_tuner *tuner) { return tuner == NULL ? 0 : tuner->wrong; }

/* ---- data and plans ------------------------------------------------------------------------------------------------------ */

static int has_callers_data(const st_tuner *tuner) { return tuner->data != NULL && tuner->input == NULL; }

st_status st_tuner_set_data(st_tuner *tuner, st_dtype dtype, int64_t rows, int64_t cols, const void *elements) {
    ST_PLAIN_FLOATS;
    if (tuner == NULL || elements == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", tuner == NULL ? "tuner" : "elements");
    if (tuner->lengths != NULL) return st_fail(ST_E_ARGUMENT, "tuner has the lengths of other data; make another tuner");
    if (st_dtype_size(dtype) == 0) return st_fail(ST_E_ARGUMENT, "dtype is %d, which is not a dtype", dtype);
    if (rows < 1 || cols < 1) return st_fail(ST_E_ARGUMENT, "%s is less than 1", rows < 1 ? "rows" : "cols");
    st_release(&tuner->context->resources.host, tuner->input, tuner->input_bytes);
    tuner->input = NULL;
    tuner->input_bytes = 0;
    tuner->data = elements;
    tuner->rows = rows;
    tuner->cols = cols;
    tuner->dtype = dtype;
    return ST_OK;
}

st_status st_tuner_set_form(st_tuner *tuner, int32_t order, const int64_t *lengths, st_survey_device *device) {
    ST_PLAIN_FLOATS;
    if (tuner == NULL || device == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", tuner == NULL ? "tuner" : "device");
    if (order != ST_SORTED && order != ST_UNSORTED) return st_fail(ST_E_ARGUMENT, "order is %d; use ST_SORTED or ST_UNSORTED", order);
    if (lengths != NULL && !has_callers_data(tuner)) return st_fail(ST_E_ARGUMENT, "lengths need data; call st_tuner_set_data first");
    if (lengths != NULL && st_lengths_check(lengths, tuner->rows, tuner->cols) != ST_OK) return ST_E_ARGUMENT;
    const st_status status = st_survey_device_of(tuner->context, tuner->device, device);
    if (status != ST_OK) return status;
    tuner->order = order;
    tuner->lengths = lengths;
    st_append_form(device->device, sizeof device->device, st_form_of(&(st_rank_request){.order = order}, lengths != NULL));
    return ST_OK;
}

st_status st_tuner_prepare_data(st_tuner *tuner, const st_survey_cell *cell) {
    if (tuner->data != NULL && tuner->rows == cell->rows && tuner->cols == cell->cols && tuner->dtype == cell->dtype) return ST_OK;
    if (has_callers_data(tuner))
        return st_fail(ST_E_ARGUMENT, "cell has another shape or dtype than the tuner's data, which is %lld x %lld of %s",
                       (long long)tuner->rows, (long long)tuner->cols, st_dtype_name(tuner->dtype));
    const st_host *host = &tuner->context->resources.host;
    st_release(host, tuner->input, tuner->input_bytes);
    const size_t row_bytes = (size_t)cell->cols * (size_t)st_dtype_size(cell->dtype);
    tuner->input_bytes = (size_t)cell->rows * row_bytes;
    tuner->data = tuner->input = st_allocate(host, tuner->input_bytes);
    if (tuner->input == NULL) return st_fail(ST_E_MEMORY, "no memory for the data of %lld x %lld", (long long)cell->rows, (long long)cell->cols);
    int64_t distinct = (DISTINCT_ELEMENTS - 1) / cell->cols + 1;
    distinct = distinct < DISTINCT_ROWS ? DISTINCT_ROWS : distinct;
    distinct = distinct < cell->rows ? distinct : cell->rows;
    const st_status status = st_unit_normal(cell->dtype, distinct, cell->cols, tuner->input);
    for (size_t at = (size_t)distinct * row_bytes; at < tuner->input_bytes;) { /* doubles what there is */
        const size_t next = tuner->input_bytes - at < at ? tuner->input_bytes - at : at;
        memcpy((char *)tuner->input + at, tuner->input, next);
        at += next;
    }
    tuner->rows = cell->rows;
    tuner->cols = cell->cols;
    tuner->dtype = cell->dtype;
    return status;
}

st_status st_tuner_open_kernel_trial(const st_tuner *tuner, const st_survey_cell *cell, st_kernel_trial *trial) {
    trial->calls = cell->kind == ST_FFT ? &st_fft_trial_calls : tuner->matmul;
    if (trial->calls == NULL) return st_fail(ST_E_STATE, "cell.kind is ST_MATMUL; call st_tuner_enable_matmul first");
    return trial->calls->open(tuner->context, tuner->device, cell, &trial->state);
}

void st_cell_request(const st_survey_cell *cell, st_rank_request *request) {
    st_rank_request_init(request, cell->kind, cell->rows, cell->cols, cell->k);
    request->dtype = cell->dtype;
    request->threads = cell->threads;
}

void st_tuner_fit(const st_tuner *tuner, st_plan *plan) {
    int32_t position;
    if (!tuner->options.for_tensors || !st_is_gpu(plan->caps.backend) || plan->request.kind > ST_WINDOW) return;
    if (st_device_find(tuner->context, tuner->device, &position) != ST_OK) return;
    const st_registered *device = &tuner->context->registry.items[position];
    st_gpu_fit_to_tensors(&device->info, st_gpus_findings(&device->backend), plan, NULL);
}

st_status st_tuner_current_plan(const st_tuner *tuner, const st_survey_cell *cell, st_plan *plan) {
    st_rank_request request;
    st_plan tuned;
    int32_t position;
    st_cell_request(cell, &request);
    request.order = tuner->order;
    const st_status status = st_request_plan(tuner->context, &request, tuner->device, NULL, plan, &position, NULL);
    if (status == ST_OK && tuner->lengths != NULL && st_plan_for_lengths(tuner->context, position, plan, &tuned)) *plan = tuned;
    if (status == ST_OK) st_tuner_fit(tuner, plan);
    return status;
}

static void add_plan(struct contest *contest, st_plan *plan) {
    st_tuner_fit(contest->tuner, plan);
    for (int32_t i = 0; i < contest->count; i++)
        if (memcmp(&contest->plans[i].choice, &plan->choice, sizeof plan->choice) == 0) return;
    if (contest->count < ST_RACE_MOST) contest->plans[contest->count++] = *plan;
}

/* Each tile costs a kernel compilation, which can take seconds. One that is four times the result along both sides cannot win. */
static int is_oversized_tile(const st_survey_cell *cell, const st_choice *choice) {
    enum { SMALLEST_SIDE = 32 };
    const int32_t side = cell->kind == ST_MATMUL ? st_matmul_side(choice->wg, choice->kl) : 0;
    return side > SMALLEST_SIDE && side / 4 >= cell->rows && side / 4 >= cell->cols;
}

static st_status gather(struct contest *contest) {
    st_tuner *tuner = contest->tuner;
    st_rank_request request;
    st_choice choices[ST_RACE_MOST];
    int32_t count = 0;
    st_plan plan;
    st_cell_request(contest->cell, &request);
    request.order = tuner->order;
    st_status status = st_plan_fallback(tuner->context, &request, tuner->device, &plan);
    if (status != ST_OK) return status;
    contest->fallback = plan.choice;
    add_plan(contest, &plan);
    /* Rules or a table may have picked a good plan that is not among the candidates. */
    if (st_tuner_current_plan(tuner, contest->cell, &plan) == ST_OK && !st_gpu_hands_over(&plan) &&
        (has_callers_data(tuner) || plan.source == ST_SOURCE_TABLE ||
         plan.predicted_ns <= CURRENT_PLAN_SLOWDOWN * contest->plans[0].predicted_ns))
        add_plan(contest, &plan);
    contest->current = contest->count - 1;
    status = st_rank_candidates(tuner->context, &request, tuner->device, choices, ST_RACE_MOST, &count);
    if (status == ST_E_CAPACITY) {
        count = ST_RACE_MOST;
        status = ST_OK;
    }
    for (int32_t i = 0; i < count && status == ST_OK; i++) {
        if (is_oversized_tile(contest->cell, &choices[i])) continue;
        status = st_plan_with_choice(tuner->context, &request, tuner->device, &choices[i], &plan);
        if (status == ST_OK) add_plan(contest, &plan);
    }
    return status;
}

double st_tuner_predict(void *tuner, const st_survey_cell *cell, const st_choice *choice) {
    ST_PLAIN_FLOATS;
    const st_tuner *asked = tuner;
    st_rank_request request;
    st_plan plan;
    if (tuner == NULL || cell == NULL) return 0;
    st_cell_request(cell, &request);
    return st_plan_with_choice(asked->context, &request, asked->device, choice, &plan) == ST_OK ? plan.predicted_ns : 0;
}

/* ---- answers ------------------------------------------------------------------------------------------------------------- */

static st_status open_answer(const struct contest *contest, struct answer *answer) {
    answer->memory = st_allocate_zeroed(&contest->tuner->context->resources.host, contest->bytes);
    if (answer->memory == NULL) return st_fail(ST_E_MEMORY, "no memory for the answers of a cell");
    answer->indices = (int64_t *)(void *)(answer->memory + contest->values_bytes);
    return ST_OK;
}

static st_status open_answers(struct contest *contest) {
    const size_t elements = (size_t)contest->cell->rows * (size_t)contest->cell->k;
    contest->values_bytes = (elements * (size_t)st_dtype_size(contest->cell->dtype) + 7) / 8 * 8;
    contest->bytes = contest->values_bytes + elements * sizeof(int64_t);
    const st_status status = open_answer(contest, &contest->expected);
    return status == ST_OK ? open_answer(contest, &contest->found) : status;
}

/* Tells of a candidate whose answer is wrong, by its kernel and every field that is not 0. */
static void report_wrong(const struct contest *contest, int32_t candidate, const char *where) {
    char text[ST_MESSAGE_BYTES];
    const st_plan *plan = &contest->plans[candidate];
    size_t length = (size_t)snprintf(text, sizeof text, "wrong answer: %s (", plan->kernel);
    for (int32_t field = 0; field < ST_FIELDS; field++) {
        const int32_t value = st_choice_get(&plan->choice, field);
        if (value != 0) length += (size_t)snprintf(text + length, sizeof text - length, " %s %d", st_choice_field_at(field)->name, value);
    }
    snprintf(text + length, sizeof text - length, " ) %.200s; it is excluded", where);
    contest->tuner->wrong++;
    if (contest->tuner->options.wrong != NULL) contest->tuner->options.wrong(contest->tuner->options.user, text);
}

static void say_where(const struct contest *contest, const struct answer *right, const struct answer *answer, char *where, size_t bytes) {
    const int64_t k = contest->cell->k, elements = contest->cell->rows * k;
    int64_t at = 0;
    while (at < elements && right->indices[at] == answer->indices[at]) at++;
    if (at < elements)
        snprintf(where, bytes, "at row %lld, position %lld: index %lld in place of %lld", (long long)(at / k), (long long)(at % k),
                 (long long)answer->indices[at], (long long)right->indices[at]);
    else if (memcmp(right->memory, answer->memory, contest->values_bytes) != 0)
        snprintf(where, bytes, "with the right indices and wrong values");
}

static int is_on_gpu(const struct contest *contest) { return st_is_gpu(contest->plans[0].caps.backend); }

/* Writes where an answer is not the plain sort's, or for a GPU the CPU's; "" where it is. */
static st_status compare_with_reference(struct contest *contest, const struct answer *answer, char *where, size_t bytes) {
    const st_host *host = &contest->tuner->context->resources.host;
    struct answer right = {NULL, NULL};
    where[0] = '\0';
    st_status status = open_answer(contest, &right);
    if (status != ST_OK) return status;
    const st_rank_request *request = &contest->plans[0].request;
    const st_rank_buffers buffers = {.struct_size = sizeof buffers,
                                     .input = contest->tuner->data,
                                     .lengths = contest->tuner->lengths,
                                     .values = right.memory,
                                     .indices = right.indices};
    st_rank_request resolved;
    st_rank_buffers checked;
    status = st_request_check(request, contest->tuner->context->resources.threads, &resolved);
    if (status == ST_OK) status = st_buffers_check(&resolved, &buffers, &checked);
    if (status == ST_OK && is_on_gpu(contest))
        status = st_select_on_cpu(contest->tuner->context, request, &buffers);
    else if (status == ST_OK)
        status = st_reference_rank(host, &resolved, &checked);
    if (status == ST_OK) say_where(contest, &right, answer, where, bytes);
    st_release(host, right.memory, contest->bytes);
    return status;
}

/* ---- the race's calls ----------------------------------------------------------------------------------------------------- */

int st_tuner_is_stopped(const st_tuner *tuner) { return tuner->options.stops != NULL && tuner->options.stops(tuner->options.user) != 0; }

st_status st_tuner_run(const st_tuner *tuner, st_trial *trial, const st_plan *plan, int64_t repetitions, double *ns) {
    if (tuner->timer != NULL) return tuner->timer(tuner->options.user, trial, plan, repetitions, ns);
    return st_trial_time(trial, plan, repetitions, ns);
}

static int32_t give_up(struct contest *contest, st_status status) {
    contest->failure = status;
    return ST_RACE_STOP;
}

/*
 * The fallback's answer is sorted for where that costs little; elsewhere only once another answer differs from it. A GPU's is always
 * verified, because plans that never ran would agree with each other.
 */
static int32_t check_incumbent(struct contest *contest) {
    char where[160];
    if (contest->cell->rows * contest->cell->cols > SMALL_CELL && !is_on_gpu(contest)) return ST_RACE_RIGHT;
    const st_status status = compare_with_reference(contest, &contest->expected, where, sizeof where);
    if (status != ST_OK) return give_up(contest, status);
    if (where[0] == '\0') return ST_RACE_RIGHT;
    report_wrong(contest, 0, where);
    return ST_RACE_WRONG;
}

static int32_t compare(struct contest *contest, int32_t candidate) {
    char where[160];
    if (memcmp(contest->expected.memory, contest->found.memory, contest->bytes) == 0) return ST_RACE_RIGHT;
    const st_status status = compare_with_reference(contest, &contest->found, where, sizeof where);
    if (status != ST_OK) return give_up(contest, status);
    if (where[0] != '\0') {
        report_wrong(contest, candidate, where);
        return ST_RACE_WRONG;
    }
    report_wrong(contest, 0, "differs from a verified result");
    contest->incumbent_is_wrong = 1;
    return ST_RACE_STOP;
}

/* A kernel trial verifies its own results: FFTs within rounding errors, and products bit for bit. */
static int32_t check_kernel(struct contest *contest, int32_t candidate) {
    char where[160];
    const st_status status = contest->kernel.calls->check(contest->kernel.state, where, sizeof where);
    if (status != ST_OK) return give_up(contest, status);
    if (where[0] == '\0') return ST_RACE_RIGHT;
    report_wrong(contest, candidate, where);
    return ST_RACE_WRONG;
}

static int32_t check_selection(struct contest *contest, int32_t candidate) {
    const struct answer *answer = candidate == 0 ? &contest->expected : &contest->found;
    const st_status status = st_trial_answer(contest->trial, answer->memory, answer->indices);
    if (status != ST_OK) return give_up(contest, status);
    return candidate == 0 ? check_incumbent(contest) : compare(contest, candidate);
}

static st_status run_candidate(const struct contest *contest, int32_t candidate, int64_t repetitions, double *ns) {
    const st_plan *plan = &contest->plans[candidate];
    if (contest->kernel.state != NULL) return contest->kernel.calls->run(contest->kernel.state, &plan->choice, repetitions, ns);
    return st_tuner_run(contest->tuner, contest->trial, plan, repetitions, ns);
}

static int32_t measure(void *user, int32_t candidate, int64_t repetitions, double *ns) {
    struct contest *contest = user;
    if (st_tuner_is_stopped(contest->tuner)) return ST_RACE_STOP;
    const st_status status = run_candidate(contest, candidate, repetitions, ns);
    return status == ST_OK ? ST_RACE_RIGHT : give_up(contest, status);
}

static int32_t check(void *user, int32_t candidate, double *ns) {
    struct contest *contest = user;
    if (st_tuner_is_stopped(contest->tuner)) return ST_RACE_STOP;
    const int32_t was_poisoning = st_set_buffer_poisoning(1);
    const st_status status = run_candidate(contest, candidate, 1, ns);
    st_set_buffer_poisoning(was_poisoning);
    if (status == ST_E_UNSUPPORTED) return ST_RACE_REFUSED;
    if (status != ST_OK) return give_up(contest, status);
    const int32_t verdict = contest->kernel.state != NULL ? check_kernel(contest, candidate) : check_selection(contest, candidate);
    if (verdict != ST_RACE_RIGHT || contest->plans[candidate].caps.backend == ST_BACKEND_CPU) return verdict;
    return measure(contest, candidate, 1, ns); /* the first run's time included compiling and poisoning */
}

/* ---- from the race to the finding ------------------------------------------------------------------------------------------ */

static void add_rival(st_survey_finding *finding, const st_choice *choice, double behind) {
    int32_t at = finding->rival_count < ST_SURVEY_RIVALS ? finding->rival_count++ : ST_SURVEY_RIVALS;
    for (; at > 0 && finding->rivals[at - 1].behind > behind; at--) /* the nearest first */
        if (at < ST_SURVEY_RIVALS) finding->rivals[at] = finding->rivals[at - 1];
    if (at < ST_SURVEY_RIVALS) finding->rivals[at] = (st_survey_rival){*choice, behind};
}

static int was_timed(const st_race_standing *standing) { return standing->state != ST_RACE_OUT_WRONG && standing->state != ST_RACE_OUT_REFUSED; }

/*
 * The fastest candidate that is ahead of the fallback and not excluded; 0 if there is none. The plan that was just rejected is excluded
 * first, with all variations of its kernel, which would share its weakness.
 */
static int32_t runner_up(const struct contest *contest, const st_race_standing *standings, int32_t rejected, uint64_t *excluded) {
    static const double clear_lead = 0.05;
    int32_t best = 0;
    for (int32_t i = 1; i < contest->count; i++) {
        if (strcmp(contest->plans[i].kernel, contest->plans[rejected].kernel) == 0) *excluded |= (uint64_t)1 << i;
        if (*excluded >> i & 1 || !was_timed(&standings[i]) || standings[i].log_ns > standings[0].log_ns - clear_lead) continue;
        if (standings[i].log_ns < standings[best].log_ns) best = i;
    }
    return best;
}

/* The race has verified a selection on one input only. */
static st_status confirm(const struct contest *contest, int32_t winner, st_survey_finding *finding, st_confirmation *outcome) {
    const st_duel duel = {{contest->plans[0], contest->plans[winner]}, contest->trial, contest->kernel};
    char where[ST_REASON_BYTES] = "";
    if (!st_has_kernel_trial(contest->cell)) {
        st_robustness_check nearby = {.context = contest->tuner->context,
                                      .plan = &contest->plans[winner],
                                      .range = st_range_around(contest->cell),
                                      .has_lengths = contest->tuner->lengths != NULL};
        st_compile_in_range(&nearby);
        const st_status status = st_verify_in_range(&nearby, where);
        if (status != ST_OK) return status;
    }
    if (where[0] == '\0') return st_tuner_confirm(contest->tuner, &duel, finding, outcome);
    report_wrong(contest, winner, where);
    *outcome = ST_WRONG;
    return ST_OK;
}

/*
 * Makes the plan in use the winner if it is faster than *winner. Noise may have cost it the race, or another plan of its kernel may have
 * been rejected. `outcome` is that of its own confirmation so far.
 */
static st_status defend_current(const struct contest *contest, const st_race_standing *standings, st_confirmation outcome, int32_t *winner,
                                st_survey_finding *found, int32_t *stopped) {
    static const double far_behind = 0.7; /* twice the time */
    const int32_t current = contest->current;
    if (current == 0 || current == *winner || !was_timed(&standings[current])) return ST_OK;
    const int is_installed = contest->plans[current].source == ST_SOURCE_TABLE;
    if (!is_installed && standings[current].log_ns > standings[*winner].log_ns + far_behind) return ST_OK;
    const st_duel duel = {{contest->plans[*winner], contest->plans[current]}, contest->trial, contest->kernel};
    st_tuner_gain lead = {.cell = found->cell};
    st_survey_finding kept = *found;
    st_status status = st_tuner_compare(contest->tuner, &duel, &lead, &kept, stopped);
    if (status != ST_OK || *stopped || lead.speedup <= 1) return status;
    kept.gain = 0; /* unless it is confirmed, its entry covers only the measured shape */
    if (outcome == ST_UNTESTED) status = confirm(contest, current, &kept, &outcome);
    *stopped = status == ST_OK && outcome == ST_CONFIRMATION_STOPPED;
    if (status != ST_OK || *stopped) return status;
    if (outcome == ST_CONFIRMED || (is_installed && outcome != ST_WRONG)) {
        if (outcome == ST_NOT_ROBUST) kept.noise = 0;
        *winner = current;
        *found = kept;
    }
    return ST_OK;
}

/*
 * A winner that is kept for its own shape alone has a stored gain of 0. Reports find its real gain with the fallback among its rivals, so
 * that is always listed, and with the gain that confirmed the winner if there is one.
 */
static void add_rivals(const struct contest *contest, const st_race_standing *standings, int32_t winner, st_survey_finding *found) {
    const st_tuner *tuner = contest->tuner;
    const int is_for_own_shape = winner != 0 && found->gain == 0;
    for (int32_t i = is_for_own_shape; i < contest->count; i++)
        if (i != winner && was_timed(&standings[i])) add_rival(found, &contest->plans[i].choice, standings[i].log_ns - standings[winner].log_ns);
    if (!is_for_own_shape) return;

    double gain = standings[0].log_ns - standings[winner].log_ns;
    for (size_t i = 0; i < tuner->confirmed_count; i++) {
        const st_tuner_gain *known = &tuner->confirmed[i];
        if (known->verdict == ST_GAIN_FASTER && st_cell_same(&known->cell, &found->cell) && st_choice_same(&known->after, &found->choice))
            gain = log(known->speedup);
    }
    if (found->rival_count == ST_SURVEY_RIVALS) found->rival_count--;
    add_rival(found, &contest->plans[0].choice, gain);
}

/* The finding is that of the first plan to be confirmed, or else the fallback's, unless the plan in use is faster. A stop leaves none. */
static st_status fill_finding(const struct contest *contest, const st_race_result *result, const st_race_standing *standings,
                              st_survey_finding *finding, int32_t *stopped) {
    st_survey_finding found = *finding;
    st_confirmation outcome = ST_NOT_FASTER;
    st_confirmation of_current = ST_UNTESTED;
    uint64_t excluded = 0;
    int32_t winner = result->winner;
    found.choice = contest->fallback;
    found.n = result->n;
    found.mean_log_ns = result->mean_log_ns + result->gain; /* the fallback's, whichever plan won */
    found.var_log_ns = result->var_log_ns;
    found.gain_error = result->gain_error;
    found.noise = result->noise;
    for (int attempt = 1; winner != 0; attempt++) {
        const st_status status = confirm(contest, winner, &found, &outcome);
        *stopped = status == ST_OK && outcome == ST_CONFIRMATION_STOPPED;
        if (status != ST_OK || *stopped) return status;
        if (outcome == ST_CONFIRMED) break;
        if (winner == contest->current) of_current = outcome;
        if (outcome != ST_NOT_FASTER) found.noise = 0; /* noise did not hide a gain, so this result replaces any earlier one */
        winner = outcome != ST_NOT_FASTER && attempt < MAX_CONFIRMATIONS ? runner_up(contest, standings, winner, &excluded) : 0;
    }
    const st_status status = defend_current(contest, standings, of_current, &winner, &found, stopped);
    if (status != ST_OK || *stopped) return status;
    add_rivals(contest, standings, winner, &found);
    *finding = found;
    return ST_OK;
}

static st_status race(struct contest *contest, st_survey_finding *finding, int32_t *stopped) {
    const st_tuner_options *asked = &contest->tuner->options;
    const st_race_options options = {sizeof options, contest->count, asked->seed, asked->limit_ns};
    const st_race_calls calls = {sizeof calls, contest, check, measure};
    st_race_standing standings[ST_RACE_MOST];
    st_race_result result = {.struct_size = sizeof result};
    const st_status status = st_race(&options, &calls, standings, &result);
    if (contest->failure != ST_OK) return contest->failure;
    if (contest->incumbent_is_wrong || status == ST_E_STATE) return ST_OK; /* nothing to race against */
    *stopped = status == ST_OK && result.stopped;
    return status == ST_OK && !result.stopped ? fill_finding(contest, &result, standings, finding, stopped) : status;
}

static st_status admit(struct contest *contest) {
    st_tuner *tuner = contest->tuner;
    const int32_t count = contest->count;
    char text[ST_MESSAGE_BYTES];
    contest->count = st_admit_candidates(tuner, contest->trial, contest->plans, contest->current + 1, count);
    if (contest->count == count) return ST_OK;
    st_untried_text(contest->cell, count - contest->count, count, text);
    if (tuner->options.untried != NULL) tuner->options.untried(tuner->options.user, text);
    return st_tuner_remember(tuner, &(st_tuner_gain){.cell = *contest->cell, .verdict = ST_GAIN_UNCLEAR});
}

static st_status enter(struct contest *contest, st_survey_finding *finding, int32_t *stopped) {
    st_tuner *tuner = contest->tuner;
    st_status status = gather(contest);
    if (status == ST_E_UNSUPPORTED && contest->cell->kind != ST_MATMUL) return ST_OK; /* the device has no kernel for the cell's dtype or kind */
    const double least_ns = contest->plans[0].predicted_ns * LEAST_RUNS;
    if (status == ST_OK && tuner->options.leaves_out && tuner->options.limit_ns > 0 && least_ns > tuner->options.limit_ns) return ST_OK;
    if (status == ST_OK && st_has_kernel_trial(contest->cell)) {
        status = st_tuner_open_kernel_trial(tuner, contest->cell, &contest->kernel);
        return status == ST_OK ? race(contest, finding, stopped) : status;
    }
    if (status == ST_OK) status = st_tuner_prepare_data(tuner, contest->cell);
    if (status == ST_OK) status = open_answers(contest);
    if (status == ST_OK) status = st_trial_open_with(tuner->context, &contest->plans[0], tuner->data, tuner->lengths, &contest->trial);
    if (status == ST_OK && is_on_gpu(contest) && tuner->options.admission_ns > 0) status = admit(contest);
    return status == ST_OK ? race(contest, finding, stopped) : status;
}

st_status st_tuner_measure(st_tuner *tuner, const st_survey_cell *cell, st_survey_finding *finding, int32_t *stopped) {
    ST_PLAIN_FLOATS;
    if (tuner == NULL || cell == NULL || finding == NULL || stopped == NULL)
        return st_fail(ST_E_ARGUMENT, "%s is NULL", tuner == NULL ? "tuner" : cell == NULL ? "cell" : finding == NULL ? "finding" : "stopped");
    *finding = (st_survey_finding){.struct_size = sizeof *finding, .cell = *cell};
    *stopped = 0;
    if (cell->rows < 1 || (cell->k < 1 && cell->kind != ST_FFT)) return st_fail(ST_E_ARGUMENT, "cell.%s is less than 1", cell->rows < 1 ? "rows" : "k");
    if (st_has_kernel_trial(cell) && (has_callers_data(tuner) || tuner->order != ST_SORTED))
        return st_fail(ST_E_ARGUMENT, "cell.kind is %s; the tuner's data or order is for selections", cell->kind == ST_FFT ? "ST_FFT" : "ST_MATMUL");
    const st_host *host = &tuner->context->resources.host;
    struct contest *contest = st_allocate_zeroed(host, sizeof *contest);
    if (contest == NULL) return st_fail(ST_E_MEMORY, "no memory for a cell");
    contest->tuner = tuner;
    contest->cell = cell;
    const st_status status = enter(contest, finding, stopped);
    st_trial_close(contest->trial);
    st_kernel_trial_close(&contest->kernel);
    st_release(host, contest->expected.memory, contest->bytes);
    st_release(host, contest->found.memory, contest->bytes);
    st_release(host, contest, sizeof *contest);
    return status;
}
