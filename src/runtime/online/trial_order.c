/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* trial_order.c - ranks challengers by what is known about them. */
#include "online/trial_order.h"

#include <math.h>

/* Gains, as ln(runner's time / challenger's time): 1.22 times as fast, and 1.5 times as slow. */
static const double clear_lead = 0.2, clear_lag = -0.4;

/* Pairs before a challenger that is not ahead has to wait. One pair is not enough, because an interrupted call can lose it. */
enum { SAMPLE_PAIRS = 3 };

/* The same for a family that has once been clearly ahead. */
enum { PROMISING_PAIRS = 8 };

/* Resident calls see no challenger's time before its pairs. So each gets this many first, or the first to beat a bad plan would stay. */
enum { SURVEY_PAIRS = 2 };

/* In order of priority. */
enum stage { UNSURVEYED, LEADING, NEW_FAMILY, SECOND_CHANCE, NEW_LONG_SHOT, AHEAD, UNSAMPLED, UNDECIDED };

/* The mean gain counts only if most pairs were won. */
static double lead_of(const st_evidence *evidence) { return 2 * evidence->wins > evidence->pairs ? st_evidence_gain(evidence) : 0; }

int st_is_clear_lead(double gain) { return gain >= clear_lead; }

int st_leads_clearly(const st_evidence *evidence) { return st_is_clear_lead(lead_of(evidence)); }

/* A stalled run loses its pair by far more than a win gains. So a challenger's only loss is left out, once it has won two pairs. */
static double own_lead(const st_challenger *challenger) {
    st_evidence evidence = challenger->evidence;
    if (evidence.wins >= 2 && evidence.pairs == evidence.wins + 1 && challenger->worst_loss > 0) {
        evidence.pairs--;
        evidence.gains += challenger->worst_loss;
    }
    return lead_of(&evidence);
}

/* Whether a lead was expected and then seen, and has had too few pairs to be given up: a stalled run can lose one. */
static int has_early_lead(const st_challenger *challenger) {
    return challenger->samples < SAMPLE_PAIRS && fmin(challenger->prior_gain, challenger->best_gain) >= clear_lead;
}

static double expected_gain(const st_challenger *challenger) {
    const st_evidence *evidence = &challenger->evidence;

    /* Pairs that keep failing could not refute a wrong expectation. */
    if (challenger->has_failed_pair) return 0;
    if (has_early_lead(challenger)) return challenger->best_gain;

    /* A lead in the log may be out of date, and would take many lost pairs to wear off. */
    const double excused_loss = challenger->samples >= SAMPLE_PAIRS ? challenger->worst_loss : 0;
    if (evidence->gains + excused_loss < challenger->logged_gains) return 0;
    if (challenger->samples == 0 && challenger->best_gain <= clear_lag) return 0;

    if (evidence->pairs > 0) return own_lead(challenger);
    return fmax(challenger->prior_gain, challenger->best_gain);
}

int st_trial_pays(const st_challenger *challenger, double least_gain) { return expected_gain(challenger) >= fmax(clear_lead, least_gain); }

static enum stage stage_of(const st_contest *contest, const st_challenger *challenger, int is_surveying, double least_gain) {
    if (is_surveying && challenger->samples < SURVEY_PAIRS) return UNSURVEYED;
    const st_evidence *evidence = &challenger->evidence;
    const double gain = own_lead(challenger);
    const int is_new = evidence->pairs == 0 && (!challenger->is_checked || challenger->best_gain > clear_lag);
    const int is_sampled = evidence->pairs >= SAMPLE_PAIRS;
    const int has_promise =
        challenger->best_gain >= clear_lead ? evidence->pairs < PROMISING_PAIRS : challenger->best_gain > 0 && !is_sampled;
    if (gain >= clear_lead && gain >= least_gain) return LEADING;
    if (has_early_lead(challenger) && challenger->best_gain >= least_gain) return LEADING;
    if (st_contest_is_resident(contest) && has_promise && challenger->best_gain >= clear_lead) return LEADING; /* despite a lost pair */
    if (challenger->role == ST_CHALLENGER_FAMILY && is_new) return NEW_FAMILY;
    if (challenger->role != ST_CHALLENGER_VARIATION && has_promise) return SECOND_CHANCE;
    if (challenger->role == ST_CHALLENGER_LONG_SHOT && is_new) return NEW_LONG_SHOT;
    if (gain > 0 && gain >= least_gain) return AHEAD;
    return is_sampled ? UNDECIDED : UNSAMPLED;
}

/* Within a stage, the larger value goes first. Ties keep the order of the list. */
static double promise_of(const st_contest *contest, const st_challenger *challenger, enum stage stage) {
    if (stage == LEADING && st_contest_is_resident(contest)) return -challenger->least_ns; /* large gains are clipped, and would tie */
    return stage == LEADING || stage == AHEAD ? st_evidence_gain(&challenger->evidence)
           : stage == SECOND_CHANCE           ? challenger->best_gain
                                              : 0;
}

int32_t st_next_challenger(const st_contest *contest, double least_gain) {
    int32_t best = -1;
    enum stage best_stage = UNDECIDED;
    int is_surveying = st_contest_is_resident(contest);
    for (int32_t i = 0; i < contest->count; i++) {
        const st_challenger *challenger = &contest->challengers[i];
        if (challenger->is_out) continue;
        const enum stage stage = stage_of(contest, challenger, is_surveying, least_gain);
        if (best < 0 || stage < best_stage ||
            (stage == best_stage && promise_of(contest, challenger, stage) > promise_of(contest, &contest->challengers[best], stage))) {
            best = i;
            best_stage = stage;
        }

        /* Other machines have compiled and timed the rest of the list. The planner's proposals come earlier in it. */
        if (challenger->is_recommended && stage == LEADING) is_surveying = 0;
    }
    return best;
}
