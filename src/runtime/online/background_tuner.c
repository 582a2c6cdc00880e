/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * background_tuner.c - the learner's thread. It picks challengers, writes the log, and checks and saves the winners. No other part of the
 * learner does file I/O.
 */
#define _GNU_SOURCE /* clock.h */
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/cancellation.h"
#include "base/clock.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "device/choice_fields.h"
#include "online/learner_state.h"
#include "online/learning_settings.h"
#include "online/pair_statistics.h"
#include "online/peer_recommendations.h"
#include "online/rule_weight.h"
#include "online/trial_order.h"

/* One second: the usual delay between two writes of the log, and between two attempts to update a rule file that is busy. */
static const int64_t pause_ns = 1000000000;

/* Of the candidates that are predicted to be this much slower than the runner, only one per selection kernel family is tried. */
static const double hopeless = 2;

/*
 * A resident call runs its challenger untried, so none may be predicted to take this many times as long as the best candidate. Nor is a
 * recommendation tried at once if it is predicted to take this many times as long as the runner: data from Redis is untrusted.
 */
static const double too_risky = 16;

/*
 * The estimated cost of an FFT challenger's first trial, as a multiple of the time of one run. That trial has to create two FFTs and to
 * compare their results.
 */
enum { OPENING = 20 };

typedef struct tuner_thread {
    st_learner *learner;
    st_arms arms;                        /* statistics of the timed pairs: those read from the log at startup, and all since */
    st_learned_line barred[ST_CONTESTS]; /* rules that the user has undone; their Choices are not tried again */
    int32_t barred_count;
    int32_t has_warned;          /* set after the first warning that the log or the rule file cannot be read or written */
    int32_t has_warned_of_redis; /* set after the first warning that a sync with Redis failed */
    st_observation pairs[ST_PAIRS_KEPT];
    char lines[ST_PAIRS_KEPT * ST_OBSERVATION_BYTES];
    st_choice candidates[ST_BACKEND_CANDIDATES];
    st_decision decision;
} tuner_thread;

static void warn(const tuner_thread *self, const char *what) {
    char text[ST_MESSAGE_BYTES + 64];
    const st_host *host = &self->learner->host;
    snprintf(text, sizeof text, "%s: %s", what, st_last_message());
    host->warn(host->user, text);
}

static void warn_once(tuner_thread *self, const char *what) {
    if (self->has_warned) return;
    self->has_warned = 1;
    warn(self, what);
}

static const st_registered *device_at(const tuner_thread *self, int32_t position) {
    return &self->learner->setup.registry->items[position];
}

static st_bucket bucket_of(const tuner_thread *self, const st_rank_request *request, int32_t position, int32_t form) {
    st_bucket bucket = st_bucket_of(request, "", 0);
    st_own_device_key(device_at(self, position), form, bucket.device);
    return bucket;
}

static st_sources sources_of(const tuner_thread *self, const st_contest *contest) {
    st_sources sources = self->learner->setup.sources(self->learner->setup.user, contest->position);
    sources.has_lengths = st_contest_has_lengths(contest);
    return sources;
}

/* ---- the log ---------------------------------------------------------------------------------------------------------- */

static void remember(void *user, const st_observation *pair) {
    tuner_thread *self = user;
    const int64_t age = (int64_t)time(NULL) - pair->time;
    if (age <= self->learner->setup.rules.limits.expiry) (void)st_arms_add(&self->arms, pair, NULL);
}

/* The pairs that earned a withdrawn rule are out of date. They would bring it back at once. */
static void forget_withdrawn(void *user, int64_t when, int32_t event, const char *text) {
    tuner_thread *self = user;
    st_learned_line rule;
    (void)when;
    if (event == ST_EVENT_WITHDRAWN && st_learned_read(text, strlen(text), &rule)) st_arms_forget(&self->arms, &rule.bucket);
}

static void read_log(tuner_thread *self) {
    st_log_callbacks callbacks = {.user = self, .pair = remember, .event = forget_withdrawn};
    const st_status status = st_log_read(&self->learner->host, self->learner->setup.parser, NULL, &callbacks);
    if (status != ST_OK && status != ST_E_STATE && self->learner->setup.has_trials) warn_once(self, "the trial log cannot be read");

    for (size_t i = 0; i < self->arms.count; i++)
        if (st_leads_clearly(&self->arms.items[i].evidence)) atomic_store(&self->learner->has_logged_lead, 1);
}

static void write_log(tuner_thread *self, int32_t count) {
    size_t used = 0;
    for (int32_t i = 0; i < count; i++) {
        st_observation *pair = &self->pairs[i];
        const int32_t position = (int32_t)pair->request.struct_size; /* learner.c's keep_pair */
        pair->request.struct_size = sizeof pair->request;
        st_own_device_key(device_at(self, position), pair->form, pair->device);
        (void)st_arms_add(&self->arms, pair, NULL);
        used += st_observation_write(pair, self->lines + used);
    }
    if (used > 0 && st_log_append(self->lines, used) != ST_OK) warn_once(self, "the trial log cannot be written");
}

/* ---- challengers ------------------------------------------------------------------------------------------------------- */

static int is_barred(const tuner_thread *self, const st_bucket *bucket, const st_choice *choice) {
    for (int32_t i = 0; i < self->barred_count; i++) {
        const st_learned_line *rule = &self->barred[i];
        if (st_bucket_compare(&rule->bucket, bucket) == 0 && st_learned_matches(rule, choice)) return 1;
    }
    return 0;
}

static double predict_runner(const tuner_thread *self, const st_contest *contest) {
    return st_predict(device_at(self, contest->position), &contest->plan.caps, &contest->plan.request, &contest->runner);
}

/* Whether the runner comes from a measurement, which outweighs the cost model. */
static int is_runner_measured(const st_contest *contest) {
    return contest->plan.source == ST_SOURCE_TABLE || !st_choice_same(&contest->runner, &contest->unlearned);
}

/*
 * Returns a bit mask of the Choice fields that a challenger must copy from the contest's plan:
 * - the fields that hard rules set, unless the challenger is the one that withdraws the learned rule;
 * - for a one-thread FFT, the fields that divide the work among threads;
 * - for a multithreaded FFT, the fields that affect rounding, because those always come from the one-thread plan.
 */
static uint32_t fixed_fields(const tuner_thread *self, const st_contest *contest, int32_t withdraws) {
    const uint32_t bits = 1 << ST_FIELD_MK | 1 << ST_FIELD_RADIX | 1 << ST_FIELD_TILE_COLS,
                   shares = 1 << ST_FIELD_WG | 1 << ST_FIELD_SEGMENTS;
    const uint32_t fixed = contest->kind != ST_FFT ? 0 : contest->threads == 1 ? shares : bits;
    return withdraws ? fixed : fixed | self->decision.hard_fields;
}

/*
 * Whether a new challenger duplicates an existing one. For an FFT, many fields of a Choice have no effect at a given length, so different
 * Choices can run the same code. The cost model predicts the same time for those, so an FFT challenger also counts as a duplicate if its
 * predicted time equals that of another challenger or of the runner.
 */
static int is_known(const tuner_thread *self, const st_contest *contest, const st_challenger *made) {
    const int is_fft = contest->kind == ST_FFT;
    for (int32_t i = 0; i < contest->count; i++) {
        const st_challenger *one = &contest->challengers[i];
        if (st_choice_same(&one->choice, &made->choice) || (is_fft && one->predicted_ns == made->predicted_ns)) return 1;
    }
    return is_fft && made->predicted_ns == predict_runner(self, contest);
}

static void add(const tuner_thread *self, st_contest *contest, const st_bucket *bucket, const st_choice *choice, int32_t withdraws,
                int32_t role) {
    const st_registered *device = device_at(self, contest->position);
    const st_plan *plan = &contest->plan;
    st_challenger made = {.choice = *choice, .withdraws = withdraws, .role = role};
    const uint32_t fixed = fixed_fields(self, contest, withdraws);
    for (int32_t field = 0; field < ST_FIELDS; field++)
        if (fixed >> field & 1) st_choice_set(&made.choice, field, st_choice_get(&plan->choice, field));
    st_choice_normalise(&device->backend, &plan->request, &plan->caps, &made.choice, NULL);
    if (contest->count == ST_CHALLENGERS || st_choice_same(&made.choice, &contest->runner)) return;
    if (!device->backend.legal(device->backend.self, plan->request.kind, made.choice.mk, made.choice.mkd)) return;
    made.predicted_ns = st_predict(device, &plan->caps, &plan->request, &made.choice);
    if (!withdraws && (is_barred(self, bucket, &made.choice) || is_known(self, contest, &made))) return;
    made.extra_ns = made.predicted_ns * (contest->kind == ST_FFT ? OPENING : 1);
    const st_arm *arm = withdraws ? NULL : st_arms_find(&self->arms, bucket, &contest->runner, &made.choice);
    if (arm != NULL) {
        const st_evidence_rules any = {.least_pairs = INT64_MAX, .challengers = 1};
        made.evidence = arm->evidence;
        made.logged_gains = arm->evidence.gains;
        made.is_counted = arm->evidence.pairs > 0;
        /*
         * The log has pairs for this challenger, so it has passed its check with the same kernels. An FFT skips the repeat, which saves a
         * short program much of its trial budget. That is safe because the results of FFT trials never reach a caller.
         */
        made.is_checked = contest->kind == ST_FFT;
        if (st_evidence_judge(&arm->evidence, &any) == ST_EVIDENCE_DROP) return;
    }
    if (!is_runner_measured(contest)) made.prior_gain = st_model_score(predict_runner(self, contest), made.predicted_ns);
    contest->challengers[contest->count++] = made;
}

static void add_proposals(const tuner_thread *self, st_contest *contest, const st_bucket *bucket) {
    uint32_t taken = 0;
    for (int32_t i = 0; i < self->decision.proposal_count; i++) {
        int32_t best = -1;
        for (int32_t j = 0; j < self->decision.proposal_count; j++)
            if (!(taken >> j & 1) && (best < 0 || self->decision.proposals[j].score > self->decision.proposals[best].score)) best = j;
        taken |= 1u << best;
        add(self, contest, bucket, &self->decision.proposals[best].choice, 0, ST_CHALLENGER_FAMILY);
    }
}

static void add_peer_recommendations(const tuner_thread *self, st_contest *contest, const st_bucket *bucket) {
    st_recommendation recommended[ST_MAX_RECOMMENDATIONS];
    const int32_t count = st_peer_recommendations_for(self->learner, contest, recommended);
    const double max_ns = too_risky * predict_runner(self, contest);

    for (const st_recommendation *each = recommended; each < recommended + count; each++) {
        add(self, contest, bucket, &each->choice, 0, ST_CHALLENGER_FAMILY);

        /* The planner may have proposed it already. If hard statements have changed it, it is no longer what was measured. */
        for (st_challenger *challenger = contest->challengers; challenger < contest->challengers + contest->count; challenger++) {
            if (!st_choice_same(&challenger->choice, &each->choice) || challenger->predicted_ns > max_ns) continue;
            challenger->prior_gain = fmax(challenger->prior_gain, each->gain);
            challenger->is_recommended = 1;
        }
    }
}

/* Whether the runner or a challenger uses the same kernel as a Choice. */
static int has_family(const tuner_thread *self, const st_contest *contest, const st_choice *choice) {
    const st_backend *backend = &device_at(self, contest->position)->backend;
    const st_plan *plan = &contest->plan;
    char name[64], other[64];
    backend->describe(backend->self, &plan->request, choice, &plan->caps, name);
    for (int32_t i = -1; i < contest->count; i++) {
        backend->describe(backend->self, &plan->request, i < 0 ? &contest->runner : &contest->challengers[i].choice, &plan->caps, other);
        if (strncmp(name, other, sizeof name) == 0) return 1;
    }
    return 0;
}

/* Lists the backend's candidates in order of predicted time, and returns their number. */
static int32_t sort_candidates(tuner_thread *self, const st_contest *contest, double ns[ST_BACKEND_CANDIDATES]) {
    const st_registered *device = device_at(self, contest->position);
    const st_plan *plan = &contest->plan;
    int32_t count = device->backend.candidates(device->backend.self, &plan->request, &plan->caps, self->candidates, ST_BACKEND_CANDIDATES);
    if (count > ST_BACKEND_CANDIDATES) count = ST_BACKEND_CANDIDATES;
    for (int32_t i = 0; i < count; i++) {
        const st_choice choice = self->candidates[i];
        const double predicted = st_predict(device, &plan->caps, &plan->request, &choice);
        int32_t at = i;
        for (; at > 0 && ns[at - 1] > predicted; at--) {
            ns[at] = ns[at - 1];
            self->candidates[at] = self->candidates[at - 1];
        }
        ns[at] = predicted;
        self->candidates[at] = choice;
    }
    return count;
}

/*
 * For resident calls, each challenger costs compilations. So only the best candidate of each strategy is added, and that with the other
 * number of passes if it is not hopeless. `ns` is that of sort_candidates.
 */
static void add_families(tuner_thread *self, st_contest *contest, const st_bucket *bucket, const double *ns, int32_t count) {
    for (int32_t i = 0; i < count && ns[i] <= too_risky * ns[0]; i++) {
        const st_choice *choice = &self->candidates[i];
        int32_t first = 0;
        while (self->candidates[first].mk != choice->mk || self->candidates[first].mkd != choice->mkd) first++;
        if ((first == i || ns[i] <= hopeless * ns[0]) && !has_family(self, contest, choice))
            add(self, contest, bucket, choice, 0, ST_CHALLENGER_FAMILY);
    }
}

/* Adds one candidate of each kernel family, and then the variations. The cost model does not know the data, so no family is ruled out. */
static void add_candidates(tuner_thread *self, st_contest *contest, const st_bucket *bucket) {
    const double runner_ns = predict_runner(self, contest);
    double ns[ST_BACKEND_CANDIDATES];
    const int32_t count = sort_candidates(self, contest, ns);
    if (st_contest_is_resident(contest)) {
        add_families(self, contest, bucket, ns, count);
        return;
    }
    int32_t likely = 0;
    while (likely < count && (runner_ns <= 0 || ns[likely] <= hopeless * runner_ns)) likely++;
    for (int32_t i = 0; i < (contest->kind == ST_FFT ? likely : count); i++)
        if (!has_family(self, contest, &self->candidates[i]))
            add(self, contest, bucket, &self->candidates[i], 0, i < likely ? ST_CHALLENGER_FAMILY : ST_CHALLENGER_LONG_SHOT);
    for (int32_t i = 0; i < likely; i++) add(self, contest, bucket, &self->candidates[i], 0, ST_CHALLENGER_VARIATION);
}

/*
 * Lists the challengers of a contest, in this order: the plan without the learned rule, the planner's other proposals, the Choices that won
 * on other machines, and the backend's candidates.
 */
static void find_challengers(tuner_thread *self, st_contest *contest) {
    const st_registered *device = device_at(self, contest->position);
    const st_bucket bucket = bucket_of(self, &contest->plan.request, contest->position, contest->form);
    st_sources sources = sources_of(self, contest);
    st_plan plan;
    contest->at = contest->count = 0;
    contest->tried = st_arms_tried(&self->arms, &bucket);
    sources.learned_from = ST_LEARNED_NONE;
    sources.wishes = &self->learner->wishes; /* the contest's plan was also made with the hints from other machines */
    if (st_decide(device, &contest->plan.caps, &contest->plan.request, &sources, NULL, &plan, &self->decision) != ST_OK) return;
    contest->unlearned = plan.choice;
    if (!st_choice_same(&contest->runner, &plan.choice)) add(self, contest, &bucket, &plan.choice, 1, ST_CHALLENGER_FAMILY);
    add_proposals(self, contest, &bucket);
    add_peer_recommendations(self, contest, &bucket);
    add_candidates(self, contest, &bucket);
}

/* ---- rules ------------------------------------------------------------------------------------------------------------ */

static void bar(void *user, const st_learned_line *rule, int64_t number) {
    tuner_thread *self = user;
    (void)number;
    if (rule->undone != 0 && self->barred_count < ST_CONTESTS) self->barred[self->barred_count++] = *rule;
}

/*
 * Lists the requests for which a new rule must select the runner: the contest's own request, and then the logged requests of the bucket on
 * which the runner was tried as a challenger. Returns their number.
 */
static int32_t list_requests(const tuner_thread *self, const st_contest *contest, const st_bucket *bucket,
                             st_rank_request requests[ST_ARM_REQUESTS + 1]) {
    int32_t count = 1;
    requests[0] = contest->plan.request;
    for (size_t i = 0; i < self->arms.count && count == 1; i++) {
        const st_arm *arm = &self->arms.items[i];
        if (st_bucket_compare(&arm->bucket, bucket) != 0 || !st_choice_same(&arm->challenger, &contest->runner)) continue;
        for (int32_t j = 0; j < arm->request_count; j++) requests[count++] = arm->requests[j];
    }
    return count;
}

/*
 * Adds the rule for the contest's runner to heur.kdsl, or removes the bucket's rule if it was withdrawn. Returns 0 if the file was busy, so
 * that the caller must retry later, and otherwise 1, even on failure.
 */
static int write_rule(tuner_thread *self, const st_contest *contest, int *outcome) {
    const st_learner_setup *setup = &self->learner->setup;
    const st_registered *device = device_at(self, contest->position);
    const st_sources sources = sources_of(self, contest);
    const int64_t now = (int64_t)time(NULL);
    st_rank_request requests[ST_ARM_REQUESTS + 1];
    st_learned_line rule = {.learned = now, .pairs = contest->won.pairs, .gain = st_evidence_gain(&contest->won)};
    rule.bucket = bucket_of(self, &contest->plan.request, contest->position, contest->form);
    rule.bet = st_evidence_bet(contest->won.pairs, contest->won.wins);
    st_learned_line withdrawn;
    st_rule_edit edit = {.add = &rule};
    st_status status = ST_OK;
    *outcome = ST_EDIT_DONE;
    if (contest->writes == ST_WRITE_WITHDRAWAL) {
        edit = (st_rule_edit){.withdraw = &rule.bucket, .withdrawn = &withdrawn};
        st_arms_forget(&self->arms, &rule.bucket);
    } else {
        const int32_t count = list_requests(self, contest, &rule.bucket, requests);
        status = st_rule_weigh(device, &contest->plan.caps, &sources, requests, count, &contest->runner, &contest->plan.choice, &rule);
        if (status == ST_E_RANGE) return 1; /* `spiraltorch rewrite` says why */
    }
    if (status == ST_OK) status = st_rule_file_edit(&self->learner->host, &edit, &setup->rules.limits, now, outcome);
    if (status != ST_OK) warn_once(self, "learned rules cannot be saved");
    const int32_t event = edit.add != NULL ? ST_EVENT_LEARNED : ST_EVENT_WITHDRAWN;
    if (status == ST_OK && *outcome == ST_EDIT_DONE) (void)st_log_event(now, event, edit.add != NULL ? &rule : &withdrawn);
    return status != ST_OK || *outcome != ST_EDIT_BUSY;
}

/* ---- winners ---------------------------------------------------------------------------------------------------------- */

static int32_t is_closing(void *user) {
    st_learner *learner = user;
    pthread_mutex_lock(&learner->mutex);
    const int32_t stops = learner->stops;
    pthread_mutex_unlock(&learner->mutex);
    return stops;
}

/*
 * Checks the winner of a copy of a contest, and writes "" to `setback` if it passes. Closing the learner cancels the check within a tenth
 * of a second. The context's own `stops` callback is not called from this thread.
 */
static void check_winner(tuner_thread *self, const st_contest *contest, char setback[ST_SETBACK_BYTES]) {
    const st_learner_setup *setup = &self->learner->setup;
    const st_backend *backend = &device_at(self, contest->position)->backend;
    char reason[ST_SETBACK_BYTES];
    st_stoppable call;
    st_plan winner = contest->plan;
    winner.choice = contest->challengers[contest->at].choice;
    backend->describe(backend->self, &winner.request, &winner.choice, &winner.caps, winner.kernel);
    st_stoppable_begin(&call, &(st_stops){is_closing, self->learner});
    const st_winner_check check = st_contest_is_resident(contest) ? setup->check_resident_winner : setup->check_winner;
    check(setup->user, &winner, &contest->unlearned, reason);
    (void)st_stoppable_end(&call, ST_OK);
    setback[0] = '\0';
    if (reason[0] != '\0') snprintf(setback, ST_SETBACK_BYTES, "online autotuning rejected %.63s: %.200s", winner.kernel, reason);
}

static void settle_winner(st_learner *learner, st_contest *contest, const char setback[ST_SETBACK_BYTES]) {
    if (setback[0] == '\0') {
        st_contest_adopt(learner, contest);
        return;
    }
    memcpy(contest->setback, setback, sizeof contest->setback);
    contest->challengers[contest->at].is_out = 1;
    contest->state = ST_CONTEST_ON;
    st_contest_go_on(learner, contest);
}

/* ---- the thread -------------------------------------------------------------------------------------------------------- */

static int needs_thread(const st_contest *contest) {
    return contest->state == ST_CONTEST_OPENING || contest->state == ST_CONTEST_CONFIRMING || contest->writes != ST_WRITE_NOTHING;
}

/* Takes over the challengers that were found for a copy of the contest. */
static void start_trials(st_learner *learner, st_contest *contest, const st_contest *copy) {
    memcpy(contest->challengers, copy->challengers, sizeof copy->challengers);
    contest->count = copy->count;
    contest->tried = copy->tried;
    contest->unlearned = copy->unlearned;
    contest->at = 0;
    contest->state = ST_CONTEST_ON;
    st_contest_track(learner, contest);
    st_contest_go_on(learner, contest);
}

/*
 * Does what a contest waits for, on a copy and with the mutex released. A call may withdraw the runner meanwhile, which makes the results
 * obsolete. Returns 1 if the rule file was busy.
 */
static int serve(tuner_thread *self, st_contest *contest) {
    st_learner *learner = self->learner;
    st_contest copy = *contest;
    char setback[ST_SETBACK_BYTES] = "";
    int outcome = ST_EDIT_DONE, is_written = 1;
    pthread_mutex_unlock(&learner->mutex);
    if (copy.writes != ST_WRITE_NOTHING) is_written = write_rule(self, &copy, &outcome);
    if (copy.writes != ST_WRITE_NOTHING && is_written && learner->unison != NULL) st_redis_sync_publish_soon(learner->unison);
    if (copy.state == ST_CONTEST_OPENING) find_challengers(self, &copy);
    if (copy.state == ST_CONTEST_CONFIRMING) check_winner(self, &copy, setback);
    pthread_mutex_lock(&learner->mutex);
    if (!st_choice_same(&contest->runner, &copy.runner)) return 0;
    if (is_written) contest->writes = ST_WRITE_NOTHING;
    if (outcome == ST_EDIT_BARRED) { /* the user undid this rule while the program was running, so revert to the plan's Choice */
        contest->runner = contest->plan.choice;
        st_contest_track(learner, contest);
    }
    if (copy.state == ST_CONTEST_OPENING) start_trials(learner, contest, &copy);
    if (copy.state == ST_CONTEST_CONFIRMING) settle_winner(learner, contest, setback);
    return !is_written;
}

/* Runs the callback that st_learner_ask requested. Call with the mutex held; it is released during the callback. */
static void run_errand(st_learner *learner) {
    st_stoppable call;
    learner->has_errand = 0;
    if (learner->stops) return;
    pthread_mutex_unlock(&learner->mutex);
    st_stoppable_begin(&call, &(st_stops){is_closing, learner});
    learner->setup.run_errand(learner->setup.user);
    (void)st_stoppable_end(&call, ST_OK);
    pthread_mutex_lock(&learner->mutex);
}

/*
 * Does all pending work: logs the new pairs, serves the contests, and runs a requested callback. Call with the mutex held; it is released
 * during I/O. Returns 1 if the rule file was busy, so that the call must be repeated later.
 */
static int work(tuner_thread *self) {
    st_learner *learner = self->learner;
    int again = 0;
    if (learner->pair_count > 0) {
        const int32_t count = learner->pair_count;
        memcpy(self->pairs, learner->pairs, (size_t)count * sizeof *self->pairs);
        learner->pair_count = 0;
        pthread_mutex_unlock(&learner->mutex);
        write_log(self, count);
        pthread_mutex_lock(&learner->mutex);
    }
    for (int32_t i = 0; i < ST_CONTESTS; i++)
        if (needs_thread(&learner->contests[i])) again |= serve(self, &learner->contests[i]);
    if (learner->has_errand) run_errand(learner);
    return again;
}

/* Call with the mutex, which guards the count. */
static void subscribe(st_learner *learner) {
    if (learner->unison != NULL) st_redis_sync_subscribe(learner->unison, learner->setup.registry, learner->setup.device_count);
}

static int is_sync_due(const st_learner *learner) { return learner->unison != NULL && st_clock_ns() >= st_redis_sync_due(learner->unison); }

/* Syncs with Redis, and warns of the first failure. Call with the mutex held; it is released during the sync and the warning. */
static void sync_with_redis(tuner_thread *self) {
    st_learner *learner = self->learner;
    pthread_mutex_unlock(&learner->mutex);
    const st_status status = st_peer_recommendations_meet(learner, &self->arms);
    pthread_mutex_lock(&learner->mutex);
    if (status == ST_OK || learner->stops || self->has_warned_of_redis) return;
    self->has_warned_of_redis = 1;
    char text[ST_MESSAGE_BYTES + 128];
    snprintf(text, sizeof text, "tuning results are not shared for now: %s; " ST_SHARING_ADVICE, st_last_message());
    pthread_mutex_unlock(&learner->mutex); /* the callback may list the devices, and discovering them takes the mutex */
    learner->host.warn(learner->host.user, text);
    pthread_mutex_lock(&learner->mutex);
}

/*
 * Sleeps until another thread signals learner->wake, or until a timeout. If is_short is set, the timeout is one second. Otherwise it is the
 * time of the next Redis sync, and there is none if sharing is off.
 */
static void sleep_until_asked(st_learner *learner, int is_short) {
    struct timespec until;
    int64_t rest_ns = pause_ns;
    if (!is_short && learner->unison != NULL) rest_ns = st_redis_sync_due(learner->unison) - st_clock_ns();
    if (rest_ns <= 0) return;
    clock_gettime(CLOCK_REALTIME, &until);
    rest_ns += until.tv_nsec;
    until.tv_sec += rest_ns / 1000000000;
    until.tv_nsec = rest_ns % 1000000000;
    if (is_short || learner->unison != NULL)
        pthread_cond_timedwait(&learner->wake, &learner->mutex, &until);
    else
        pthread_cond_wait(&learner->wake, &learner->mutex);
}

static int has_work(const st_learner *learner) {
    int found = learner->has_errand;
    for (int32_t i = 0; i < ST_CONTESTS && !found; i++) found = needs_thread(&learner->contests[i]);
    return found;
}

void st_learner_main(void *argument) {
    ST_PLAIN_FLOATS;
    st_learner *learner = argument;
    tuner_thread *self = st_allocate_zeroed(&learner->host, sizeof *self);
    if (self == NULL) return; /* contests then stay closed */
    self->learner = learner;
    self->arms.host = &learner->host;
    read_log(self);
    (void)st_rule_file_list(&learner->host, bar, self);
    pthread_mutex_lock(&learner->mutex);
    int again = 0;
    int64_t written = 0;
    while (!learner->stops) {
        subscribe(learner);
        if (is_sync_due(learner)) {
            sync_with_redis(self);
            continue;
        }
        if (again || !has_work(learner)) sleep_until_asked(learner, again || learner->pair_count > 0);
        /* Batch the pairs for a second, or until their buffer is half full, so that the log is not opened for each pair. */
        if (!has_work(learner) && learner->pair_count < ST_PAIRS_KEPT / 2 && st_clock_ns() - written < pause_ns && !learner->stops)
            continue;
        again = work(self);
        written = st_clock_ns();
    }
    if (!work(self) && has_work(learner)) work(self); /* a winner that has just passed its check still needs its rule */
    subscribe(learner);
    pthread_mutex_unlock(&learner->mutex);
    if (learner->unison != NULL) st_peer_recommendations_part(learner);
    st_arms_clear(&self->arms);
    st_release(&learner->host, self, sizeof *self);
}
