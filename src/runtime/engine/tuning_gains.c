/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tuning_gains.c - measures what tuning gains over the plans that a context makes now.
 *
 * A race compares candidates with the fallback, and its winner's time is biased low, because it was picked for being low. So the winner
 * and the current plan are timed again, in fresh pairs of alternating order.
 */
#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "device/choice_fields.h"
#include "engine/measuring.h"
#include "engine/planning.h"
#include "gpu_plan/substitutes.h"
#include "tuner/tuner_statistics.h"
#include "tuner/tuner_survey.h"

enum { LEAST_PAIRS = 6, MOST_PAIRS = 32, MOST_RUNS = 1 << 16 };

/* A sample lasts at least sample_ns. After LEAST_PAIRS, a cell gets no more pairs once it has taken cell_ns. */
static const double sample_ns = 100e3, cell_ns = 0.25e9;

/* As in a race, code placement alone can explain a smaller gain. */
static const double least_speedup = 1.01;

static st_status make_plans(const st_tuner *tuner, const st_survey_cell *cell, const st_choice *winner, st_plan plans[ST_SIDES]) {
    st_status status = st_tuner_current_plan(tuner, cell, &plans[ST_BEFORE]);
    if (status != ST_OK) return status;
    plans[ST_BEFORE].choice = st_gpu_running_choice(&plans[ST_BEFORE]); /* a trial runs exactly its Choice */
    status = st_plan_with_choice(tuner->context, &plans[ST_BEFORE].request, tuner->device, winner, &plans[ST_AFTER]);
    if (status == ST_OK) st_tuner_fit(tuner, &plans[ST_AFTER]);
    return status;
}

/* Estimates ln(time before / time after). A plan that the finding does not list was slower than all that it does. */
static double expected_gain(const st_survey_finding *finding, const st_plan plans[ST_SIDES]) {
    if (st_choice_same(&plans[ST_BEFORE].choice, &plans[ST_AFTER].choice)) return -1;
    const double behind = st_survey_behind(finding, &plans[ST_BEFORE].choice);
    if (behind >= 0) return behind;
    const double worst = finding->rival_count > 0 ? finding->rivals[finding->rival_count - 1].behind : 0;
    const int has_model = plans[ST_BEFORE].predicted_ns > 0 && plans[ST_AFTER].predicted_ns > 0;
    return fmax(fmax(worst, 0), has_model ? log(plans[ST_BEFORE].predicted_ns / plans[ST_AFTER].predicted_ns) : 0);
}

/* Fills gains with the most promising cells, in descending order. Until they are timed, `speedup` holds the expected log gain. */
static st_status pick_cells(const st_tuner *tuner, const st_survey *survey, st_tuner_gain *gains, int32_t capacity, int32_t *count) {
    for (int64_t i = 0; i < survey->count; i++) {
        const st_survey_finding *finding = &survey->findings[i];
        st_plan plans[ST_SIDES];
        const st_status status = make_plans(tuner, &finding->cell, &finding->choice, plans);
        if (status != ST_OK) return status;
        const double expected = expected_gain(finding, plans), ns = exp(finding->mean_log_ns);
        int32_t at = *count < capacity ? (*count)++ : capacity;
        for (; at > 0 && gains[at - 1].speedup < expected; at--)
            if (at < capacity) gains[at] = gains[at - 1];
        if (at < capacity)
            gains[at] = (st_tuner_gain){.cell = finding->cell, .after = finding->choice, .after_ns = ns, .speedup = expected};
    }
    return ST_OK;
}

/* Writes the time of all runs, which is at least 1 ns. */
static st_status run(const st_tuner *tuner, const st_duel *duel, int side, int64_t runs, double *ns) {
    const st_plan *plan = &duel->plans[side];
    const st_status status = duel->kernel.state != NULL ? duel->kernel.calls->run(duel->kernel.state, &plan->choice, runs, ns)
                                                        : st_tuner_run(tuner, duel->trial, plan, runs, ns);
    *ns = fmax(*ns, 1);
    return status;
}

/* The first run warms caches up, and on a GPU compiles the kernel. The second sizes the samples. */
static st_status count_runs(const st_tuner *tuner, const st_duel *duel, int side, int64_t *runs) {
    double ns = 0;
    st_status status = run(tuner, duel, side, 1, &ns);
    if (status == ST_OK) status = run(tuner, duel, side, 1, &ns);
    *runs = (int64_t)fmin(ceil(sample_ns / ns), MOST_RUNS);
    return status;
}

static void name_plans(const st_plan plans[ST_SIDES], st_tuner_gain *gain) {
    gain->source = plans[ST_BEFORE].source;
    gain->before = plans[ST_BEFORE].choice;
    gain->after = plans[ST_AFTER].choice;
    memcpy(gain->kernel_before, plans[ST_BEFORE].kernel, sizeof gain->kernel_before);
    memcpy(gain->kernel_after, plans[ST_AFTER].kernel, sizeof gain->kernel_after);
}

st_status st_tuner_compare(const st_tuner *tuner, const st_duel *duel, st_tuner_gain *gain, st_survey_finding *statistics,
                           int32_t *stopped) {
    st_moments moments = {0, 0, 0};
    double after[MOST_PAIRS], differences[MOST_PAIRS], spent = 0;
    int64_t runs[ST_SIDES] = {1, 1};
    int32_t pairs = 0;
    st_status status = ST_OK;
    for (int side = 0; side < ST_SIDES && status == ST_OK; side++) status = count_runs(tuner, duel, side, &runs[side]);
    for (; status == ST_OK && pairs < MOST_PAIRS && (pairs < LEAST_PAIRS || spent < cell_ns); pairs++) {
        double logs[ST_SIDES] = {0, 0};
        *stopped = st_tuner_is_stopped(tuner);
        if (*stopped) return ST_OK;
        for (int turn = 0; turn < ST_SIDES && status == ST_OK; turn++) {
            const int side = (pairs + turn) % ST_SIDES;
            double ns = 0;
            status = run(tuner, duel, side, runs[side], &ns);
            logs[side] = log(ns / (double)runs[side]);
            spent += ns;
        }
        after[pairs] = logs[ST_AFTER];
        st_moments_add(&moments, logs[ST_AFTER]);
        differences[pairs] = logs[ST_BEFORE] - logs[ST_AFTER];
    }
    if (status != ST_OK) return status;
    const st_trimmed difference = st_trimmed_of(differences, pairs);
    gain->speedup = exp(difference.mean);
    gain->low = exp(difference.mean - difference.reach);
    gain->high = exp(difference.mean + difference.reach);
    gain->after_ns = exp(st_trimmed_of(after, pairs).mean);
    gain->before_ns = gain->after_ns * gain->speedup;
    gain->verdict = gain->low > 1 && gain->speedup > least_speedup ? ST_GAIN_FASTER : ST_GAIN_UNCLEAR;
    name_plans(duel->plans, gain);
    statistics->choice = gain->after;
    statistics->n = moments.n;
    statistics->mean_log_ns = moments.mean;
    statistics->var_log_ns = st_moments_variance(&moments);
    statistics->gain = difference.mean;
    statistics->gain_error = difference.error;
    return ST_OK;
}

/* If the winner is the current plan, the race has already timed it. */
static st_status keep_current(const st_tuner *tuner, st_tuner_gain *gain) {
    st_rank_request request;
    st_plan fallback;
    st_cell_request(&gain->cell, &request);
    request.order = tuner->order;
    const st_status status = st_plan_fallback(tuner->context, &request, tuner->device, &fallback);
    if (status == ST_OK) st_tuner_fit(tuner, &fallback);
    gain->verdict = status == ST_OK && st_choice_same(&fallback.choice, &gain->before) ? ST_GAIN_DEFAULT : ST_GAIN_CURRENT;
    for (size_t i = 0; i < tuner->confirmed_count; i++) {
        const st_tuner_gain *known = &tuner->confirmed[i];
        if (known->verdict == ST_GAIN_UNCLEAR && st_cell_same(&known->cell, &gain->cell)) gain->verdict = ST_GAIN_UNCLEAR;
    }
    gain->before_ns = gain->after_ns;
    gain->speedup = gain->low = gain->high = 1;
    return status;
}

/* Copies the comparison that confirmed this change of plan, so that the report shows the evidence for the entry. Returns 0 if none did. */
static int recall(const st_tuner *tuner, st_tuner_gain *gain) {
    for (size_t i = tuner->confirmed_count; i-- > 0;) {
        st_tuner_gain known = tuner->confirmed[i];
        if (!st_cell_same(&known.cell, &gain->cell) || !st_choice_same(&known.before, &gain->before) ||
            !st_choice_same(&known.after, &gain->after))
            continue;
        known.source = gain->source;
        *gain = known;
        return 1;
    }
    return 0;
}

static st_status compare(st_tuner *tuner, st_tuner_gain *gain, int32_t *stopped) {
    st_duel duel = {.trial = NULL};
    st_survey_finding statistics;
    st_status status = make_plans(tuner, &gain->cell, &gain->after, duel.plans);
    if (status != ST_OK) return status;
    name_plans(duel.plans, gain);
    if (st_choice_same(&gain->before, &gain->after)) return keep_current(tuner, gain);
    if (recall(tuner, gain)) return ST_OK;
    if (st_has_kernel_trial(&gain->cell)) {
        status = st_tuner_open_kernel_trial(tuner, &gain->cell, &duel.kernel);
    } else {
        status = st_tuner_prepare_data(tuner, &gain->cell);
        if (status == ST_OK) status = st_trial_open_with(tuner->context, &duel.plans[ST_AFTER], tuner->data, tuner->lengths, &duel.trial);
    }
    if (status == ST_OK) status = st_tuner_compare(tuner, &duel, gain, &statistics, stopped);
    st_trial_close(duel.trial);
    st_kernel_trial_close(&duel.kernel);
    return status;
}

st_status st_tuner_gains(st_tuner *tuner, const st_survey *survey, st_tuner_gain *gains, int32_t capacity, int32_t *count,
                         int32_t *stopped) {
    ST_PLAIN_FLOATS;
    int32_t picked = 0;
    if (tuner == NULL || survey == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", tuner == NULL ? "tuner" : "survey");
    if (gains == NULL || count == NULL || stopped == NULL)
        return st_fail(ST_E_ARGUMENT, "%s is NULL", gains == NULL ? "gains" : count == NULL ? "count" : "stopped");
    if (capacity < 1) return st_fail(ST_E_ARGUMENT, "capacity is %d; it must be at least 1", capacity);
    *count = *stopped = 0;
    st_status status = pick_cells(tuner, survey, gains, capacity, &picked);
    for (int32_t i = 0; i < picked && status == ST_OK && !*stopped; i++) {
        gains[*count] = gains[i];
        status = compare(tuner, &gains[*count], stopped);
        *count += status == ST_OK && !*stopped;
        if (status == ST_E_UNSUPPORTED) status = ST_OK; /* rules ask for a plan that this device cannot run, so there is no time before */
    }
    return status;
}
