/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * confirmation.c - decides whether the winner of a race may enter a tuning table.
 *
 * A race picks the best of many noisy timings on one array. So its winner is timed against the fallback again, in fresh pairs, and a
 * selection is then checked on other kinds of data: first at the measured shape, and then at the nearby shapes that its entry would cover.
 */
#include <stdio.h>

#include "base/memory.h"
#include "engine/context_state.h"
#include "engine/measuring.h"

/* A smaller gain does not justify a loss of up to ST_MAX_SLOWDOWN on other data. */
static const double min_selection_speedup = 1.03;

typedef struct timing {
    const st_tuner *tuner;
    int32_t stopped;
} timing;

static st_status time_unless_stopped(void *user, st_trial *trial, const st_plan *plan, int64_t repetitions, double *ns) {
    timing *state = user;
    state->stopped = st_tuner_is_stopped(state->tuner);
    return state->stopped ? ST_E_STATE : st_tuner_run(state->tuner, trial, plan, repetitions, ns);
}

st_status st_tuner_remember(st_tuner *tuner, const st_tuner_gain *gain) {
    void *confirmed = tuner->confirmed;
    const size_t needed = (tuner->confirmed_count + 1) * sizeof *gain;
    const st_status status = st_grow(&tuner->context->resources.host, &confirmed, &tuner->confirmed_bytes, needed);
    tuner->confirmed = confirmed;
    if (status == ST_OK) tuner->confirmed[tuner->confirmed_count++] = *gain;
    return status;
}

static void report_rejection(const st_tuner *tuner, const st_tuner_gain *gain, const char *reason) {
    char text[ST_MESSAGE_BYTES];
    if (tuner->options.rejected == NULL) return;
    st_rejection_text(gain, reason, text);
    tuner->options.rejected(tuner->options.user, text);
}

/* Gives a finding an entry for the measured shape alone. `reason` is why it fails at a nearby one. */
static void keep_for_own_shape(const st_tuner *tuner, const st_tuner_gain *gain, const char *reason, st_survey_finding *finding) {
    char text[ST_REASON_BYTES];
    finding->gain = 0;
    finding->noise = 0; /* noise did not hide a gain, so this result replaces an earlier one with a wider range */
    if (tuner->reports_only_weak_plans) return;

    snprintf(text, sizeof text, "%.110s; it is kept for the measured shape only", reason);
    report_rejection(tuner, gain, text);
}

st_status st_tuner_confirm(st_tuner *tuner, const st_duel *duel, st_survey_finding *finding, st_confirmation *outcome) {
    const int is_selection = !st_has_kernel_trial(&finding->cell);
    st_tuner_gain gain = {.cell = finding->cell};
    st_survey_finding measured = *finding;
    timing state = {tuner, 0};
    char reason[ST_REASON_BYTES] = "", nearby_reason[ST_REASON_BYTES] = "";
    st_status status = st_tuner_compare(tuner, duel, &gain, &measured, &state.stopped);
    if (is_selection && gain.speedup < min_selection_speedup) gain.verdict = ST_GAIN_UNCLEAR;
    if (status == ST_OK && is_selection && gain.verdict == ST_GAIN_FASTER) {
        st_robustness_check check = {.context = tuner->context,
                                     .plan = &duel->plans[ST_AFTER],
                                     .range = st_range_around(&finding->cell),
                                     .timer = time_unless_stopped,
                                     .user = &state,
                                     .shapes = ST_OWN_SHAPE};
        status = st_check_robustness(&check, reason);
        check.shapes = ST_NEARBY_SHAPES;
        if (status == ST_OK && reason[0] == '\0') status = st_check_robustness(&check, nearby_reason);
    }
    *outcome = ST_CONFIRMATION_STOPPED;
    if (state.stopped) return ST_OK;
    if (status != ST_OK) return status;
    if (gain.verdict != ST_GAIN_FASTER || reason[0] != '\0') {
        *outcome = reason[0] != '\0' ? ST_NOT_ROBUST : ST_NOT_FASTER;
        if (*outcome == ST_NOT_ROBUST || !tuner->reports_only_weak_plans) report_rejection(tuner, &gain, reason);
        return ST_OK;
    }
    *outcome = ST_CONFIRMED;
    *finding = measured;
    if (nearby_reason[0] != '\0') keep_for_own_shape(tuner, &gain, nearby_reason, finding);
    return st_tuner_remember(tuner, &gain);
}
