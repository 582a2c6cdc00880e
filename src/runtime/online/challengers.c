/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* challengers.c - lists the Choices that a contest tries against its runner. */
#include <math.h>
#include <string.h>
#include <time.h>

#include "device/choice_fields.h"
#include "online/peer_recommendations.h"
#include "online/trial_order.h"
#include "online/tuner_thread.h"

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

static int is_barred(const st_tuner_thread *self, const st_bucket *bucket, const st_choice *choice) {
    for (size_t i = 0; i < self->barred_count; i++) {
        const st_learned_line *rule = &self->barred[i];
        if (st_bucket_compare(&rule->bucket, bucket) == 0 && st_learned_matches(rule, choice)) return 1;
    }
    return 0;
}

static double predict_runner(const st_tuner_thread *self, const st_contest *contest) {
    return st_predict(st_thread_device(self, contest->key.position), &contest->plan.caps, &contest->plan.request, &contest->runner);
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
static uint32_t fixed_fields(const st_tuner_thread *self, const st_contest *contest, int32_t withdraws) {
    const uint32_t hard_fields = withdraws ? 0 : self->decision.hard_fields;
    if (contest->key.kind != ST_FFT) return hard_fields;

    const uint32_t thread_fields = 1 << ST_FIELD_WG | 1 << ST_FIELD_SEGMENTS;
    const uint32_t rounding_fields = 1 << ST_FIELD_MK | 1 << ST_FIELD_RADIX | 1 << ST_FIELD_TILE_COLS;
    return hard_fields | (contest->key.threads == 1 ? thread_fields : rounding_fields);
}

/*
 * Whether a new challenger duplicates an existing one. For an FFT, many fields of a Choice have no effect at a given length, so different
 * Choices can run the same code. The cost model predicts the same time for those, so an FFT challenger also counts as a duplicate if its
 * predicted time equals that of another challenger or of the runner.
 */
static int is_known(const st_tuner_thread *self, const st_contest *contest, const st_challenger *made) {
    const int is_fft = contest->key.kind == ST_FFT;
    for (int32_t i = 0; i < contest->count; i++) {
        const st_challenger *one = &contest->challengers[i];
        if (st_choice_same(&one->choice, &made->choice) || (is_fft && one->predicted_ns == made->predicted_ns)) return 1;
    }
    return is_fft && made->predicted_ns == predict_runner(self, contest);
}

/*
 * Gives a challenger the evidence of its earlier pairs. Returns 0 if it has lost its last trial. The data may change, so that counts only
 * until the cooldown ends.
 */
static int recall(const st_tuner_thread *self, const st_contest *contest, const st_arm *arm, st_challenger *made) {
    if (st_evidence_is_dropped(&arm->evidence)) {
        const int64_t age = (int64_t)time(NULL) - arm->last_time;
        made->is_counted = 1;
        return age < 0 || age >= self->learner->setup.rules.limits.cooldown;
    }

    made->evidence = arm->evidence;
    made->logged_gains = arm->evidence.gains;
    made->is_counted = arm->evidence.pairs > 0;
    if (st_leads_clearly(&arm->evidence)) made->prior_gain = st_evidence_gain(&arm->evidence);

    /*
     * The log has pairs for this challenger, so it has passed its check with the same kernels. An FFT skips the repeat, which saves a short
     * program much of its trial budget. That is safe because the results of FFT trials never reach a caller.
     */
    made->is_checked = contest->key.kind == ST_FFT;
    return 1;
}

static void add(const st_tuner_thread *self, st_contest *contest, const st_bucket *bucket, const st_choice *choice, int32_t withdraws,
                int32_t role) {
    const st_registered *device = st_thread_device(self, contest->key.position);
    const st_plan *plan = &contest->plan;
    st_challenger made = {.choice = *choice, .withdraws = withdraws, .role = role};
    const uint32_t fixed = fixed_fields(self, contest, withdraws);
    for (int32_t field = 0; field < ST_FIELDS; field++)
        if (fixed >> field & 1) st_choice_set(&made.choice, field, st_choice_get(&plan->choice, field));
    st_choice_normalise(&device->backend, &plan->request, &plan->caps, &made.choice, NULL);
    if (contest->count == ST_CHALLENGERS || st_choice_same(&made.choice, &contest->runner)) return;
    if (!device->backend.legal(device->backend.self, plan->request.kind, made.choice.mk, made.choice.mkd)) return;

    const double runner_ns = predict_runner(self, contest);
    const int is_measured = is_runner_measured(contest);
    made.predicted_ns = st_predict(device, &plan->caps, &plan->request, &made.choice);
    if (is_measured && runner_ns > 0 && made.predicted_ns >= ST_OUT_OF_REACH * runner_ns) return;
    if (!withdraws && (is_barred(self, bucket, &made.choice) || is_known(self, contest, &made))) return;

    made.trial_ns = made.predicted_ns * (contest->key.kind == ST_FFT ? OPENING : 1);
    if (!is_measured) made.prior_gain = st_model_score(runner_ns, made.predicted_ns);
    const st_arm *arm = withdraws ? NULL : st_arms_find(&self->arms, bucket, &contest->runner, &made.choice);
    if (arm != NULL && !recall(self, contest, arm, &made)) return;
    contest->challengers[contest->count++] = made;
}

static void add_proposals(const st_tuner_thread *self, st_contest *contest, const st_bucket *bucket) {
    uint32_t taken = 0;
    for (int32_t i = 0; i < self->decision.proposal_count; i++) {
        int32_t best = -1;
        for (int32_t j = 0; j < self->decision.proposal_count; j++)
            if (!(taken >> j & 1) && (best < 0 || self->decision.proposals[j].score > self->decision.proposals[best].score)) best = j;
        taken |= 1u << best;
        add(self, contest, bucket, &self->decision.proposals[best].choice, 0, ST_CHALLENGER_FAMILY);
    }
}

static void add_peer_recommendations(const st_tuner_thread *self, st_contest *contest, const st_bucket *bucket) {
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
static int has_family(const st_tuner_thread *self, const st_contest *contest, const st_choice *choice) {
    const st_backend *backend = &st_thread_device(self, contest->key.position)->backend;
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
static int32_t sort_candidates(st_tuner_thread *self, const st_contest *contest, double ns[ST_BACKEND_CANDIDATES]) {
    const st_registered *device = st_thread_device(self, contest->key.position);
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
static void add_families(st_tuner_thread *self, st_contest *contest, const st_bucket *bucket, const double *ns, int32_t count) {
    for (int32_t i = 0; i < count && ns[i] <= too_risky * ns[0]; i++) {
        const st_choice *choice = &self->candidates[i];
        int32_t first = 0;
        while (self->candidates[first].mk != choice->mk || self->candidates[first].mkd != choice->mkd) first++;
        if ((first == i || ns[i] <= hopeless * ns[0]) && !has_family(self, contest, choice))
            add(self, contest, bucket, choice, 0, ST_CHALLENGER_FAMILY);
    }
}

/* Adds one candidate of each kernel family, and then the variations. The cost model does not know the data, so no family is ruled out. */
static void add_candidates(st_tuner_thread *self, st_contest *contest, const st_bucket *bucket) {
    const double runner_ns = predict_runner(self, contest);
    double ns[ST_BACKEND_CANDIDATES];
    const int32_t count = sort_candidates(self, contest, ns);
    if (st_contest_is_resident(contest)) {
        add_families(self, contest, bucket, ns, count);
        return;
    }
    int32_t likely = 0;
    while (likely < count && (runner_ns <= 0 || ns[likely] <= hopeless * runner_ns)) likely++;
    for (int32_t i = 0; i < (contest->key.kind == ST_FFT ? likely : count); i++)
        if (!has_family(self, contest, &self->candidates[i]))
            add(self, contest, bucket, &self->candidates[i], 0, i < likely ? ST_CHALLENGER_FAMILY : ST_CHALLENGER_LONG_SHOT);
    for (int32_t i = 0; i < likely; i++) add(self, contest, bucket, &self->candidates[i], 0, ST_CHALLENGER_VARIATION);
}

/*
 * The order is: the plan without the learned rule, the planner's other proposals, the Choices that won on other machines, and the backend's
 * candidates.
 */
void st_find_challengers(st_tuner_thread *self, st_contest *contest) {
    const st_bucket bucket = st_thread_bucket(self, contest);
    st_plan plan;
    contest->at = contest->count = 0;
    contest->tried = st_arms_tried(&self->arms, &bucket);

    /* This overwrites self->decision, so it comes first. */
    contest->may_withdraw = st_may_withdraw(self, contest);
    if (st_thread_plan_unlearned(self, contest, &contest->plan.request, &plan) != ST_OK) return;
    contest->unlearned = plan.choice;

    if (contest->may_withdraw) add(self, contest, &bucket, &plan.choice, 1, ST_CHALLENGER_FAMILY);
    add_proposals(self, contest, &bucket);
    add_peer_recommendations(self, contest, &bucket);
    add_candidates(self, contest, &bucket);
}
