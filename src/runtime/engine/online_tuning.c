/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* online_tuning.c - asks the learner which plan a call should run, and reports the elapsed time. */
#define _GNU_SOURCE /* clock.h */
#include "engine/online_tuning.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/default_json_parser.h"
#include "base/fast_paths.h"
#include "base/memory.h"
#include "base/poison.h"
#include "device/choice_fields.h"
#include "engine/planning.h"
#include "engine/resident_tuning.h"
#include "engine/robustness.h"
#include "gpu_plan/substitutes.h"
#include "online/learner.h"
#include "online/learning_settings.h"
#include "online/redis_link.h"
#include "online/trial_order.h"
#include "plan/cell_sources.h"
#include "rank/request.h"
#include "rank/tracing.h"
#include "spiralk/softlogic.h"
#include "table/identity.h"
#include "table/table.h"

/* ---- checking winners ------------------------------------------------------------------------------------------------- */

static st_status time_unless_stopped(void *user, st_trial *trial, const st_plan *plan, int64_t repetitions, double *ns) {
    (void)user;
    return st_is_stopped() ? st_stopped() : st_trial_run(trial, plan, repetitions, ns);
}

/* The shapes that a learned rule for this request applies to. */
static st_shape_range bucket_range(const st_rank_request *request) {
    const int64_t rows = (int64_t)1 << st_octave(request->rows), cols = (int64_t)1 << st_octave(request->cols),
                  k = (int64_t)1 << st_octave(st_request_width(request));
    return (st_shape_range){rows / 2 + 1, rows, cols / 2 + 1, cols, k / 2 + 1, k};
}

/*
 * A winner must hold up against the default. If rules or a table select another plan, holding up against that one is enough.
 * Only the CPU's plans are timed on other data, since the program's calls would wait for the GPU.
 */
static void check_winner(void *user, const st_plan *winner, const st_choice *unlearned, char reason[ST_SETBACK_BYTES]) {
    st_robustness_check check = {.context = user, .plan = winner, .range = bucket_range(&winner->request), .timer = time_unless_stopped};
    st_plan fallback;
    reason[0] = '\0';
    if (winner->caps.backend != ST_BACKEND_CPU) return;
    st_status status = st_plan_fallback(user, &winner->request, winner->device, &fallback);
    if (status == ST_OK && !st_choice_same(&winner->choice, &fallback.choice)) status = st_check_robustness(&check, reason);
    if (status == ST_OK && reason[0] != '\0' && !st_choice_same(unlearned, &fallback.choice)) {
        char second_reason[ST_REASON_BYTES];
        check.baseline = unlearned;
        status = st_check_robustness(&check, second_reason);
        if (second_reason[0] == '\0') reason[0] = '\0';
    }
    if (status != ST_OK) snprintf(reason, ST_SETBACK_BYTES, "it could not be checked: %.200s", st_last_message());
}

/* The winner is verified for the shapes that have come, but its rule is for the whole bucket. */
static void check_resident_winner(void *user, const st_plan *winner, const st_choice *unlearned, char reason[ST_SETBACK_BYTES]) {
    const st_robustness_check check = {.context = user, .plan = winner, .range = bucket_range(&winner->request), .has_lengths = 1};
    char where[ST_REASON_BYTES];
    (void)unlearned;
    reason[0] = '\0';
    if (st_resident_verify_in_range(&check, where) != ST_OK)
        snprintf(reason, ST_SETBACK_BYTES, "it could not be checked: %.200s", st_last_message());
    else if (where[0] != '\0')
        snprintf(reason, ST_SETBACK_BYTES, "it is wrong %s", where);
}

/* ---- opening ---------------------------------------------------------------------------------------------------------- */

static st_sources sources_of(void *user, int32_t position) { return st_own_sources_of(user, position); }

/* Returns the reason why the planner would ignore a learned rule in heur.kdsl, or NULL if it would apply the rule. */
static const char *obstacle(const st_context *context, const st_settings *settings) {
    if (!settings->soft_rules) return "SPIRAL_HEUR_SOFT switches soft rules off";
    if (settings->soft_mode != ST_SOFT_SUM) return "SPIRAL_HEUR_MODE is not sum";
    if (context->rules.is_file_ignored) return "heur.kdsl is ignored";
    return NULL;
}

void st_learning_warn(const st_context *context, const char *what, const char *why) {
    char text[ST_MESSAGE_BYTES + 128];
    const st_host *host = &context->resources.host;
    snprintf(text, sizeof text, "%s: %s", what, why);
    host->warn(host->user, text);
}

/* Enables sharing if the environment names a server that this build can use. */
static st_status read_server(st_sharing *sharing) {
    st_status status = st_sharing_read_address(sharing);
    if (sharing->is_on) status = st_redis_check(&sharing->address);
    if (status != ST_OK) sharing->is_on = 0;
    return status;
}

static void warn_of_server(const st_context *context) {
    char why[ST_MESSAGE_BYTES + 64];
    snprintf(why, sizeof why, "%s; " ST_SHARING_ADVICE, st_last_message());
    st_learning_warn(context, "tuning results are not shared", why);
}

void st_learning_open(st_context *context, const st_settings *settings) {
    st_learner_setup setup = {.host = &context->resources.host,
                              .registry = &context->registry,
                              .device_count = st_discovered_device_count(context),
                              .parser = context->parser.struct_size != 0 ? &context->parser : st_own_json_parser(),
                              .user = context,
                              .sources = sources_of,
                              .check_winner = check_winner,
                              .check_resident_winner = check_resident_winner,
                              .run_errand = st_resident_prepare};
    if (context->heuristics != ST_HEURISTICS_ALL) return;
    const int shares = st_sharing_is_asked();
    st_status status = st_learning_asked(&setup.has_trials);
    if (status == ST_OK && !setup.has_trials && !shares) return;
    if (status == ST_OK) status = st_learning_read(&setup.rules);
    if (status == ST_OK) status = st_sharing_read(&setup.sharing);
    const char *why = status != ST_OK ? st_last_message() : setup.has_trials ? obstacle(context, settings) : NULL;
    if (why != NULL) st_learning_warn(context, "no learning", why);
    if (status != ST_OK) return;
    if (why != NULL) setup.has_trials = 0;
    if (shares && read_server(&setup.sharing) != ST_OK) warn_of_server(context);
    if (!setup.sharing.is_on) setup.sharing.publishes = 0;
    if (!setup.has_trials && !setup.sharing.is_on) return;
    st_learning_resume(context, &setup);
}

void st_learning_add_gpus(st_context *context) {
    if (context->learner != NULL) st_learner_add_devices(context->learner, context->registry.count);
}

void st_learning_close(st_context *context) {
    st_learner_close(context->learner);
    context->learner = NULL;
    st_resident_close(context);
}

int st_learning_pause(st_context *context, st_learner_setup *setup) {
    if (context->learner == NULL) return 0;
    *setup = *st_learner_setup_of(context->learner);
    st_learning_close(context);
    return 1;
}

void st_learning_resume(st_context *context, const st_learner_setup *setup) {
    if (setup->has_trials) st_resident_open(context);
    if (st_learner_open(setup, &context->learner) == ST_OK) return;
    st_learning_warn(context, "no learning", st_last_message());
    st_resident_close(context);
}

/* ---- running ---------------------------------------------------------------------------------------------------------- */

/* A CPU's trials run on the call's own rows, however far apart those are. The plans that a GPU prepares are for contiguous input. */
static int has_tuned_request(const st_plan *plan) {
    const st_rank_request *request = &plan->request;
    return request->col_stride == 1 && (plan->caps.backend == ST_BACKEND_CPU || request->row_stride == request->cols);
}

int st_is_learnable(const st_plan *plan) { return plan->source != ST_SOURCE_CALLER && has_tuned_request(plan) && !st_gpu_hands_over(plan); }

static uint64_t workspace_bytes(const st_context *context, int32_t position, const st_plan *plan) {
    const st_backend *backend = &context->registry.items[position].backend;
    const st_backend_services services = st_services_of(context, plan->request.threads);
    return backend->workspace(backend->self, plan, &services) + ST_WORKSPACE_ALIGNMENT;
}

/*
 * Stores in *other a copy of the plan with a different Choice. Returns 0 if that Choice is illegal for the request, or needs more workspace
 * than the caller provided.
 */
static int replace(const st_context *context, int32_t position, const st_plan *plan, const st_rank_buffers *checked,
                   const st_choice *choice, st_plan *other) {
    const st_backend *backend = &context->registry.items[position].backend;
    *other = *plan;
    other->choice = *choice;
    other->source = ST_SOURCE_CALLER; /* so that it never hands over */
    st_choice_normalise(backend, &plan->request, &plan->caps, &other->choice, NULL);
    if (!backend->legal(backend->self, plan->request.kind, other->choice.mk, other->choice.mkd)) return 0;
    if (st_current_trace() != NULL) backend->describe(backend->self, &plan->request, &other->choice, &plan->caps, other->kernel);
    return checked->workspace == NULL || workspace_bytes(context, position, other) <= checked->workspace_size;
}

/* A call whose plan may be tuned. */
typedef struct tuned_call {
    const st_context *context;
    int32_t position;
    const st_plan *plan;
    const st_rank_buffers *buffers;
    st_runner run;
} tuned_call;

static double time_of(const tuned_call *call, const st_plan *plan, uint64_t wanted, const st_rank_buffers *buffers, st_status *status) {
    const int64_t start = st_clock_ns();
    *status = call->run(call->context, &call->context->registry.items[call->position], plan, wanted, *buffers);
    if (*status == ST_OK && st_is_stopped()) *status = st_stopped(); /* some of the outputs may be missing */
    return *status == ST_OK ? fmax((double)(st_clock_ns() - start), 1) : 0;
}

static int is_same_output(const char *one, int64_t stride, const char *other, int64_t rows, size_t bytes) {
    for (int64_t row = 0; row < rows && bytes > 0; row++) /* bytes is 0 if the caller did not request this output */
        if (memcmp(one + row * stride, other + (size_t)row * bytes, bytes) != 0) return 0;
    return 1;
}

/*
 * Runs a plan into temporary buffers, and compares its results with those already in the caller's buffers. Returns an ST_CHECK_* value, and
 * stores the time of the run in *ns.
 */
static int check(const tuned_call *call, const st_plan *plan, const st_rank_buffers *checked, double *ns) {
    const st_context *context = call->context;
    const st_rank_request *request = &plan->request;
    const int64_t width = st_request_width(request), value_size = st_dtype_size(request->dtype),
                  index_size = st_dtype_size(request->index_dtype);
    const size_t values_row = checked->values == NULL ? 0 : (size_t)(width * value_size);
    const size_t indices_row = checked->indices == NULL ? 0 : (size_t)(width * index_size);
    const size_t indices_at = (size_t)request->rows * values_row, room = indices_at + (size_t)request->rows * indices_row + 8;
    char *own = st_allocate(&context->resources.host, room);
    st_rank_buffers buffers = *checked;
    st_status status;
    if (own == NULL) return ST_CHECK_FAILED;
    memset(own, ST_POISON_BYTE, room); /* this also keeps page faults out of the timing */
    buffers.values = values_row == 0 ? NULL : own;
    buffers.values_stride = width;
    buffers.indices = indices_row == 0 ? NULL : own + (indices_at + 7) / 8 * 8;
    buffers.indices_stride = width;
    st_trace *const trace = st_swap_trace(NULL);
    st_path_log *const paths = st_swap_path_log(NULL);
    *ns = time_of(call, plan, ST_WORKSPACE_ASKED, &buffers, &status);
    st_swap_path_log(paths);
    st_swap_trace(trace);
    int outcome = status == ST_OK ? ST_CHECK_SAME : ST_CHECK_FAILED;
    if (status == ST_OK &&
        !(is_same_output(checked->values, checked->values_stride * value_size, buffers.values, request->rows, values_row) &&
          is_same_output(checked->indices, checked->indices_stride * index_size, buffers.indices, request->rows, indices_row)))
        outcome = ST_CHECK_DIFFERENT;
    st_release(&context->resources.host, own, room);
    return outcome;
}

/*
 * Like `check`, but nothing that the call itself has left in memory can make the plan look right. This is for GPUs: a CPU plan seldom
 * touches much of its workspace, which is sized for the worst case at up to 10 times the input.
 */
static int check_poisoned(const tuned_call *call, const st_plan *plan, double *ns) {
    const st_context *context = call->context;
    st_rank_buffers checked = *call->buffers;
    const size_t bytes = (size_t)workspace_bytes(context, call->position, plan);
    void *workspace = st_allocate(&context->resources.host, bytes);
    if (workspace == NULL) return ST_CHECK_FAILED;
    checked.workspace = memset(workspace, ST_POISON_BYTE, bytes);
    checked.workspace_size = bytes;
    const int32_t was_poisoning = st_set_buffer_poisoning(1);
    const int outcome = check(call, plan, &checked, ns);
    st_set_buffer_poisoning(was_poisoning);
    st_release(&context->resources.host, workspace, bytes);
    return outcome;
}

/* A challenger goes on to answer calls of the whole bucket, whose data may need dispatches that this call's did not. */
static int check_in_bucket(const st_context *context, const st_plan *plan, int has_lengths) {
    const st_robustness_check bucket = {
        .context = (st_context *)(uintptr_t)context, .plan = plan, .range = bucket_range(&plan->request), .has_lengths = has_lengths};
    char where[ST_REASON_BYTES];
    st_trace *const trace = st_swap_trace(NULL);
    st_path_log *const paths = st_swap_path_log(NULL);
    const st_status status = st_verify_in_range(&bucket, where);
    st_swap_path_log(paths);
    st_swap_trace(trace);
    if (status != ST_OK) return ST_CHECK_FAILED;
    return where[0] == '\0' ? ST_CHECK_SAME : ST_CHECK_DIFFERENT;
}

/* Whether a challenger's time would drop it, or end its expected lead. One run must not decide that, since it may have stalled. */
static int is_setback(const st_turn *turn, double challenger_ns, double runner_ns) {
    return st_is_far_slower(challenger_ns, runner_ns) || (turn->pays && !st_is_clear_lead(log(runner_ns / challenger_ns)));
}

/* Verifies and times the turn's challenger, after a call that took `ns`. */
static void check_challenger(const tuned_call *call, double ns, st_turn *turn) {
    const st_context *context = call->context;
    const int is_gpu = st_is_gpu(call->plan->caps.backend);
    const int64_t start = st_clock_ns();
    st_plan other;
    double other_ns = 0, stalled_ns = 0;
    int outcome = ST_CHECK_FAILED;
    if (replace(context, call->position, call->plan, call->buffers, &turn->sides[ST_CHALLENGER], &other))
        outcome = is_gpu ? check_poisoned(call, &other, &other_ns) : check(call, &other, call->buffers, &other_ns);

    /* On a GPU, the first run has compiled and poisoned. */
    const int repeats = is_gpu;
    for (int runs = 1; outcome == ST_CHECK_SAME && runs <= repeats + is_setback(turn, other_ns, ns); runs++) {
        double again_ns = 0;
        outcome = check(call, &other, call->buffers, &again_ns);
        if (runs > repeats) stalled_ns = fmax(other_ns - again_ns, 0);
        other_ns = fmin(other_ns, again_ns);
    }
    if (is_gpu && outcome == ST_CHECK_SAME && !st_is_far_slower(other_ns, ns))
        outcome = check_in_bucket(context, &other, call->buffers->lengths != NULL);

    if (outcome == ST_CHECK_DIFFERENT) st_learning_tell_wrong(context, call->position, &other);
    turn->lost_ns = (double)(st_clock_ns() - start) - stalled_ns;
    st_learner_checked(context->learner, turn, ns, other_ns, outcome);
}

void st_learning_tell_wrong(const st_context *context, int32_t position, const st_plan *plan) {
    const st_backend *backend = &context->registry.items[position].backend;
    const st_host *host = &context->resources.host;
    char name[64], text[192];
    backend->describe(backend->self, &plan->request, &plan->choice, &plan->caps, name);
    snprintf(text, sizeof text,
             "kernel %.63s gave different results from the planned one for %lld x %lld, and is not used; please report it", name,
             (long long)plan->request.rows, (long long)plan->request.cols);
    host->warn(host->user, text);
}

/* The two plans of a pair, for a call that has been answered. */
typedef struct host_pair {
    const tuned_call *call;
    st_rank_buffers buffers;
    st_plan plans[ST_SIDES_OF_PAIR];
    int differs[ST_SIDES_OF_PAIR]; /* from the call's answer */
} host_pair;

/* Returns 0 if a Choice is illegal for the request. Both plans get the same conditions: the caller's workspace only if both fit in it. */
static int open_pair(const tuned_call *call, const st_turn *turn, host_pair *pair) {
    *pair = (host_pair){.call = call, .buffers = *call->buffers};
    pair->buffers.workspace = NULL;
    int fits = call->buffers->workspace != NULL;
    for (int side = 0; side < ST_SIDES_OF_PAIR; side++) {
        if (!replace(call->context, call->position, call->plan, &pair->buffers, &turn->sides[side], &pair->plans[side])) return 0;
        fits = fits && workspace_bytes(call->context, call->position, &pair->plans[side]) <= call->buffers->workspace_size;
    }
    if (fits) pair->buffers.workspace = call->buffers->workspace;
    return 1;
}

static double time_side(void *user, int side) {
    host_pair *pair = user;
    double ns = 0;
    pair->differs[side] = check(pair->call, &pair->plans[side], &pair->buffers, &ns) == ST_CHECK_DIFFERENT;
    return ns;
}

/* Times the learned plan and the plan without it, until the learner has decided. */
static void audit(const tuned_call *call, st_turn *turn) {
    host_pair pair;
    double ns[ST_SIDES_OF_PAIR];
    int is_open = open_pair(call, turn, &pair);
    while (is_open) is_open = st_time_pair(turn, time_side, &pair, ns) && st_learner_audited(call->context->learner, turn, ns);
}

/* Times the turn's pair. If the two plans disagree on this input, the challenger is dropped, and the runner's answer stands. */
static st_status run_pair(const tuned_call *call, st_turn *turn) {
    st_learner *learner = call->context->learner;
    const int64_t start = st_clock_ns();
    host_pair pair;
    double ns[ST_SIDES_OF_PAIR];
    const int is_timed = open_pair(call, turn, &pair) && st_time_pair(turn, time_side, &pair, ns);
    const int disagree = is_timed && pair.differs[ST_RUNNER] != pair.differs[ST_CHALLENGER];

    st_status status = ST_OK;
    if (disagree) {
        st_learning_tell_wrong(call->context, call->position, &pair.plans[ST_CHALLENGER]);
        st_learner_checked(learner, turn, 0, 0, ST_CHECK_DIFFERENT);
        if (pair.differs[ST_RUNNER]) (void)time_of(call, &pair.plans[ST_RUNNER], ST_WORKSPACE_ASKED, &pair.buffers, &status);
    }
    turn->lost_ns = (double)(st_clock_ns() - start);
    st_learner_paired(learner, turn, &call->plan->request, is_timed && !disagree ? ns : NULL);
    return status;
}

/* Runs the audit or the trial that follows a call. Their failures are not the call's, so they leave the thread's message as it was. */
static st_status follow_up(const tuned_call *call, double ns, st_turn *turn) {
    char message[ST_MESSAGE_BYTES];
    st_status status = ST_OK;
    st_message_copy(message);
    if (turn->role == ST_TURN_PAIR)
        status = run_pair(call, turn);
    else if (turn->role == ST_TURN_CHECK)
        check_challenger(call, ns, turn);
    else
        audit(call, turn);
    if (status == ST_OK) st_message_set(ST_OK, message);
    return status;
}

st_status st_learning_run(const st_context *context, int32_t position, const st_plan *plan, uint64_t wanted, const st_rank_buffers *checked,
                          st_runner run) {
    const st_registered *registered = &context->registry.items[position];
    st_turn turn;
    st_plan other;
    if (checked->row_list != NULL || !st_is_learnable(plan)) return run(context, registered, plan, wanted, *checked);
    st_learner_begin(context->learner, plan, position, st_form_of(&plan->request, checked->lengths != NULL), &turn);

    const int is_replaced = turn.has_choice && replace(context, position, plan, checked, &turn.choice, &other);
    const st_plan *runs = is_replaced ? &other : plan;
    if (is_replaced) wanted = ST_WORKSPACE_ASKED;
    if (turn.time_counts == 0) return run(context, registered, runs, wanted, *checked);

    const tuned_call call = {context, position, plan, checked, run};
    st_status status;
    const double ns = time_of(&call, runs, wanted, checked, &status);
    if (turn.is_told && status == ST_OK) st_learner_tell(context->learner, runs, position, checked->lengths != NULL, ns);

    const int has_run = status == ST_OK && is_replaced == turn.has_choice; /* the turn's plan */
    const int is_audited = st_learner_end(context->learner, &turn, has_run ? ns : 0);
    if (has_run && (is_audited || turn.role != ST_TURN_PLAIN)) return follow_up(&call, ns, &turn);
    if (turn.role == ST_TURN_PAIR) st_learner_paired(context->learner, &turn, NULL, NULL);
    return status;
}

/* ---- explaining ------------------------------------------------------------------------------------------------------- */

/* Makes an adopted plan the soft rules' proposal, and the winner unless hard statements are. Its rule takes effect at the next reload. */
static void propose_adopted(const st_plan *plan, double gain, st_decision *decision) {
    const st_proposal adopted = {.source = ST_SOURCE_SOFTLOGIC,
                                 .choice = plan->choice,
                                 .score = decision->proposals[decision->winner].score + gain,
                                 .mark_count = 1,
                                 .marks = {{.place = "online autotuning in this process"}}};
    int32_t at = 0;
    while (at < decision->proposal_count && decision->proposals[at].source != ST_SOURCE_SOFTLOGIC) at++;
    if (at == decision->proposal_count) decision->proposal_count++;
    decision->proposals[at] = adopted;
    decision->changes.count = 0;
    if (plan->source == ST_SOURCE_SOFTLOGIC) decision->winner = at;
    decision->proposals[decision->winner].choice = adopted.choice;
    decision->proposals[decision->winner].score = adopted.score;
}

st_status st_learning_amend(const st_context *context, int32_t position, const st_sources *sources, st_plan *plan, st_decision *decision) {
    const st_registered *device = &context->registry.items[position];
    const st_plan planned = *plan;
    st_learner_view view;
    st_status status = ST_OK;
    if (context->learner == NULL || sources->identity != NULL || !st_same_hardware(&plan->caps, &device->info.caps)) return ST_OK;
    const int32_t form = st_form_of(&plan->request, sources->has_lengths);
    if (!has_tuned_request(plan) || (!st_learner_look(context->learner, plan, position, form | ST_FORM_RESIDENT, &view) &&
                                     !st_learner_look(context->learner, plan, position, form, &view)))
        return ST_OK;
    if (!st_choice_same(&view.runner, &planned.choice) && view.is_learned) {
        status = st_decide(device, &planned.caps, &planned.request, sources, &view.runner, plan, NULL);
        plan->source = planned.source == ST_SOURCE_DSL ? ST_SOURCE_DSL : ST_SOURCE_SOFTLOGIC;
        if (status == ST_OK && decision != NULL) propose_adopted(plan, view.gain, decision);
    } else if (!st_choice_same(&view.runner, &planned.choice)) { /* the rule was withdrawn, but is still in the context's rule book */
        st_sources unlearned = *sources;
        unlearned.learned_from = ST_LEARNED_NONE;
        status = st_explain_in_cell(device, &planned.caps, &planned.request, &unlearned, plan, decision);
    }
    if (view.setback[0] != '\0') st_note(decision, "%s", view.setback);
    return status;
}
