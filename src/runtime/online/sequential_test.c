/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sequential_test.c - computes the e-value, and decides whether to adopt or drop a challenger. */
#include "online/sequential_test.h"

#include <math.h>

/*
 * The limit on one pair's log time ratio: about ln 4. A run that was interrupted can take 10 or 1000 times as long, and such an outlier
 * must not dominate the mean gain.
 */
static const double clip = 1.4;

/*
 * A challenger is dropped if the e-value for its being slower reaches surely_slower (95% confidence). It is also dropped if, after PATIENCE
 * pairs or more, the e-value for its being faster is below 1.
 */
static const double surely_slower = 20;
enum { PATIENCE = 50 };

/* It is dropped sooner if it has lost every pair, and by much in total: for example 3 pairs by a factor of 1.4, or 5 by 1.22. */
static const double clear_loss = -1;
enum { CLEAR_LOSS_PAIRS = 3 };

/*
 * The e-value that adoption requires, which is a significance level of 1%. It is multiplied by the number of challengers tried so far, as a
 * Bonferroni correction.
 */
static const double surely_faster = 100;

void st_evidence_add(st_evidence *evidence, double incumbent_ns, double challenger_ns) {
    if (!(incumbent_ns > 0 && challenger_ns > 0) || incumbent_ns == challenger_ns) return;
    const double gain = log(incumbent_ns / challenger_ns);
    evidence->pairs++;
    evidence->wins += gain > 0;
    evidence->gains += fmin(fmax(gain, -clip), clip);
}

double st_evidence_gain(const st_evidence *evidence) { return evidence->pairs > 0 ? evidence->gains / (double)evidence->pairs : 0; }

/*
 * Evaluates the sum in sequential_test.h from j = w downward, with each term already divided by C(n, w) to avoid huge binomials. The first
 * term is (n+1) / (n+1-w), and the term for j - 1 is the term for j times j / (n+2-j).
 */
double st_evidence_bet(int64_t pairs, int64_t wins) {
    const double n = (double)pairs, w = (double)wins;
    double term = (n + 1) / (n + 1 - w), sum = term;
    for (int64_t j = wins; j >= 1 && term > sum * 1e-17; j--) {
        term *= (double)j / (n + 2 - (double)j);
        sum += term;
    }
    return sum / (n + 1);
}

double st_evidence_wilson(int64_t pairs, int64_t wins) {
    if (pairs == 0) return 0;
    const double z = 1.959964, n = (double)pairs, rate = (double)wins / n;
    return (rate + z * z / (2 * n) - z * sqrt(rate * (1 - rate) / n + z * z / (4 * n * n))) / (1 + z * z / n);
}

int st_evidence_has_lost(const st_evidence *evidence) {
    return st_evidence_bet(evidence->pairs, evidence->pairs - evidence->wins) >= surely_slower;
}

int st_evidence_is_dropped(const st_evidence *evidence) {
    const int64_t pairs = evidence->pairs, wins = evidence->wins;
    if (pairs >= PATIENCE && st_evidence_bet(pairs, wins) < 1) return 1;
    if (pairs >= CLEAR_LOSS_PAIRS && wins == 0 && evidence->gains <= clear_loss) return 1;
    return st_evidence_has_lost(evidence);
}

int st_evidence_judge(const st_evidence *evidence, const st_evidence_rules *rules) {
    const int64_t pairs = evidence->pairs, wins = evidence->wins;
    const double bet = st_evidence_bet(pairs, wins);
    if (pairs >= rules->least_pairs && bet >= surely_faster * (double)rules->challengers && st_evidence_wilson(pairs, wins) > 0.5 &&
        st_evidence_gain(evidence) >= rules->least_gain)
        return ST_EVIDENCE_ADOPT;
    return st_evidence_is_dropped(evidence) ? ST_EVIDENCE_DROP : ST_EVIDENCE_OPEN;
}
