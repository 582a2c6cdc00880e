/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tune_plan.c - st_tune: tunes one request on the caller's data, as a survey (a grid sweep) with a single cell.
 *
 * The result comes from the context's tuning table, else from the stored results, else from a race: a benchmark of the candidates. The
 * planner then makes the plan from that result, so rules apply as they do with any table.
 */
#include <stdio.h>

#include "base/default_json_parser.h"
#include "base/fp_env.h"
#include "base/struct_size.h"
#include "engine/measuring.h"
#include "engine/tuned_results.h"
#include "rank/request.h"
#include "spiraltorch/measure.h"
#include "spiraltorch/tune.h"
#include "tuner/result_store.h"

typedef struct tuning {
    st_context *context;
    st_target target;
    st_rank_buffers buffers;
    st_survey *survey;
    st_tuner *tuner;
    st_survey_device device;
    st_survey_cell cell;
} tuning;

/* ---- Arguments ---- */

/* Fills job->target from the plan, or returns an error if the plan cannot be tuned. */
static st_status read_target(tuning *job, const st_plan *plan) {
    st_plan revised;
    const st_status status = st_plan_revise(job->context, plan, &revised, &job->target.position);
    if (status != ST_OK) return status;

    const st_rank_request *request = &revised.request;
    if (request->kind == ST_WINDOW)
        return st_fail(ST_E_UNSUPPORTED, "plan.request.kind is ST_WINDOW; only ST_TOPK, ST_MIDK and ST_BOTTOMK can be tuned");
    if (!st_is_contiguous_request(request))
        return st_fail(ST_E_UNSUPPORTED, "plan.request has strides; only plans for contiguous rows can be tuned");
    if (job->buffers.row_list != NULL)
        return st_fail(ST_E_UNSUPPORTED, "buffers.row_list is set; tune on all rows, and pass the list when the plan runs");

    job->target.request = *request;
    job->target.caps = revised.caps;
    job->target.automatic = plan->automatic;
    job->target.has_lengths = job->buffers.lengths != NULL;
    return ST_OK;
}

static st_status check_input(const tuning *job) {
    const st_rank_request *request = &job->target.request;
    const st_status status = st_input_check(job->buffers.input, request->dtype, request->rows, request->cols, request->cols, 1);
    return status == ST_OK && job->target.has_lengths ? st_lengths_check(job->buffers.lengths, request->rows, request->cols) : status;
}

/* ---- Measuring ---- */

static void warn(void *user, const char *message) {
    const st_host *host = &((const tuning *)user)->context->resources.host;
    host->warn(host->user, message);
}

/* The tuner's message advises tuning again. That would only find the stored result, so this adds the advice to remove it first. */
static void warn_of_untried(void *user, const char *message) {
    char text[ST_MESSAGE_BYTES];
    snprintf(text, sizeof text, "%.400s, after 'spiraltorch table --remove'", message);
    warn(user, text);
}

static void warn_of_rejected(void *user, const char *message) {
    enum { PREFIX_BYTES = 32 }; /* for the words before the message */
    char text[ST_MESSAGE_BYTES + PREFIX_BYTES];
    snprintf(text, sizeof text, "tuning rejected a faster plan: %.511s", message);
    warn(user, text);
}

static int32_t is_stopped(void *user) {
    (void)user;
    return st_is_stopped();
}

static st_status open_survey(tuning *job) {
    const st_rank_request *request = &job->target.request;
    const int32_t threads = job->target.caps.backend == ST_BACKEND_CPU ? request->threads : 0; /* 0: any; a GPU does not use them */
    const st_survey_options options = {.struct_size = sizeof options,
                                       .kind_count = 1,
                                       .dtype_count = 1,
                                       .thread_count = 1,
                                       .shape_count = 1,
                                       .k_count = 1,
                                       .kinds = &request->kind,
                                       .dtypes = &request->dtype,
                                       .threads = &threads,
                                       .shapes = (const int64_t[]){request->rows, request->cols},
                                       .k = &request->k,
                                       .most_bytes = INT64_MAX};

    job->cell = (st_survey_cell){request->kind, request->dtype, threads, request->rows, request->cols, request->k};
    return st_survey_create(&job->context->resources.host, &options, &job->survey);
}

/* The race gets half of the time. Compiling a GPU's candidates, or confirming the winner, takes the rest. */
static st_status open_tuner(tuning *job, double seconds) {
    static const double HALF_SECOND_NS = 0.5e9;
    const st_rank_request *request = &job->target.request;
    const st_tuner_options options = {.struct_size = sizeof options,
                                      .device = job->context->registry.items[job->target.position].info.id,
                                      .seed = 1,
                                      .limit_ns = HALF_SECOND_NS * seconds,
                                      .admission_ns = HALF_SECOND_NS * seconds,
                                      .user = job,
                                      .stops = is_stopped,
                                      .wrong = warn,
                                      .rejected = warn_of_rejected,
                                      .untried = warn_of_untried};

    job->device.struct_size = sizeof job->device;
    st_status status = st_tuner_create(job->context, &options, &job->tuner);
    if (status != ST_OK) return status;

    job->tuner->reports_only_weak_plans = 1; /* any other rejection leaves the caller with the fastest plan */
    status = st_tuner_set_data(job->tuner, request->dtype, request->rows, request->cols, job->buffers.input);
    return status == ST_OK ? st_tuner_set_form(job->tuner, request->order, job->buffers.lengths, &job->device) : status;
}

static st_status measure(tuning *job, st_survey_finding *finding) {
    st_stoppable call;
    int32_t stopped = 0;
    st_stoppable_begin(&call, &job->context->resources.stops);
    const st_status status = st_stoppable_end(&call, st_tuner_measure(job->tuner, &job->cell, finding, &stopped));

    if (status != ST_OK || finding->n > 0) return status;
    return st_fail(ST_E_DEVICE, "device %s: its default kernel gives no correct answer to compare with; plan for another device",
                   job->context->registry.items[job->target.position].info.id);
}

/* ---- Storing ---- */

/* A build without a JSON parser cannot add to the installed table. It stores only the result, which is all that st_tune reads. */
static st_status store(const tuning *job, const st_survey_finding *finding) {
    const st_context *context = job->context;
    const st_json_parser *parser = context->parser.struct_size != 0 ? &context->parser : st_own_json_parser();
    const st_survey_model model = {sizeof model, job->tuner, st_tuner_predict};
    st_survey_installed installed = {.struct_size = sizeof installed};

    if (st_tuner_wrong(job->tuner) > 0) return st_fail(ST_E_DEVICE, "a kernel gave a wrong answer; run 'spiraltorch check'");
    if (parser == NULL) return st_store_finding(&context->resources.host, &job->device, finding);
    return st_survey_install(job->survey, &job->device, &model, parser, 0, &installed);
}

static void store_or_warn(tuning *job, const st_survey_finding *finding) {
    char message[ST_MESSAGE_BYTES];
    if (store(job, finding) == ST_OK) return;
    snprintf(message, sizeof message, "the tuning result is not stored: %.470s", st_last_message());
    warn(job, message);
    st_message_set(ST_OK, message);
}

/* ---- The call ---- */

/* Adds the target's result to the context: the stored result if there is one, or else a new measurement, which is then stored. */
static st_status add_result(tuning *job, double seconds) {
    st_survey_finding finding;
    st_table *table = NULL;
    st_status status = open_survey(job);
    if (status == ST_OK) status = open_tuner(job, seconds);
    if (status == ST_OK) status = st_find_stored(&job->context->resources.host, &job->device, &job->cell, &finding);
    if (status != ST_OK) return status;

    const int is_stored = finding.n > 0;
    if (!is_stored) status = measure(job, &finding);
    if (status == ST_OK) status = st_survey_record(job->survey, &finding);
    if (status == ST_OK && !is_stored) store_or_warn(job, &finding);

    if (status == ST_OK) status = st_survey_make_table(job->survey, &job->device, NULL, &table);
    return status == ST_OK ? st_tuned_add(job->context, &job->target, table) : status;
}

st_status st_tune(st_context *context, st_plan *plan, const st_rank_buffers *buffers, double seconds) {
    ST_PLAIN_FLOATS;
    tuning job = {.context = context};
    st_plan tuned;

    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL; st_tune keeps its result in one from st_context_create");
    if (buffers == NULL) return st_fail(ST_E_ARGUMENT, "buffers is NULL");
    if (!(seconds > 0)) return st_fail(ST_E_ARGUMENT, "seconds is %g; it must be above 0", seconds);

    st_status status = ST_READ_STRUCT(st_rank_buffers, &job.buffers, buffers, "buffers");
    if (status == ST_OK) status = read_target(&job, plan);
    if (status != ST_OK || job.target.request.rows == 0 || job.target.request.k == 0) return status;

    status = check_input(&job);
    if (status == ST_OK && !st_has_measurement(st_view_for(context, &job.target), &job.target)) status = add_result(&job, seconds);
    st_tuner_destroy(job.tuner);
    st_survey_destroy(job.survey);

    if (status == ST_OK) status = st_target_plan(context, &job.target, &tuned, NULL);
    if (status == ST_OK) *plan = tuned;
    return status;
}
