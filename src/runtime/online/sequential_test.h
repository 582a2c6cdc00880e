/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * sequential_test.h - an anytime-valid sequential sign test of whether one plan is faster than another.
 *
 * In each pair, both plans run once on the same input, in random order. If they are equally fast, the challenger wins with probability 1/2,
 * regardless of noise or drift. The test statistic is an e-value: a likelihood ratio against that null hypothesis, mixed over win rates,
 *     e(n, w) = sum over j <= w of C(n+1, j) / ((n+1) C(n, w))      for w wins in n pairs.
 * Its expectation under the null stays 1, so the probability that it ever reaches 100 is at most 1% (Ville 1939; Shafer, "Testing by
 * betting", JRSS A 2021; for mixtures, Robbins, "Statistical methods related to the law of the iterated logarithm", 1970). For example, 9
 * wins out of 9, 18 out of 21, or 68 out of 100 suffice.
 *
 * The gain must also be large enough to justify a rule. It is the mean of ln(incumbent / challenger), clipped per pair to limit outliers.
 * The Wilson score interval (JASA 1927) covers the small sample sizes that a user may allow.
 */
#ifndef ST_ONLINE_SEQUENTIAL_TEST_H
#define ST_ONLINE_SEQUENTIAL_TEST_H

#include <stdint.h>

typedef struct st_evidence {
    int64_t pairs, wins; /* wins of the challenger; ties are not counted */
    double gains;        /* sum over the pairs of ln(incumbent's time / challenger's time), each clipped to limit outliers */
} st_evidence;

typedef struct st_evidence_rules {
    int64_t least_pairs; /* ST_SR_MIN_SAMPLES */
    double least_gain;   /* ST_SR_IMPROVE_PCT, a fraction */
    int64_t challengers; /* tried so far for these requests, including this one; corrects for multiple testing */
} st_evidence_rules;

enum { ST_EVIDENCE_OPEN = 0, ST_EVIDENCE_ADOPT, ST_EVIDENCE_DROP };

/* Adds a pair, given the times of its two runs. */
void st_evidence_add(st_evidence *evidence, double incumbent_ns, double challenger_ns);

/* Returns an ST_EVIDENCE_* verdict. May be called after every pair. */
int st_evidence_judge(const st_evidence *evidence, const st_evidence_rules *rules);

/* Whether that verdict is ST_EVIDENCE_DROP, for evidence that does not suffice for adoption. */
int st_evidence_is_dropped(const st_evidence *evidence);

/* Whether the challenger has lost, with 95% confidence. */
int st_evidence_has_lost(const st_evidence *evidence);

/* Returns the mean of ln(incumbent's time / challenger's time) over the pairs, or 0 if there are none. */
double st_evidence_gain(const st_evidence *evidence);

/* Returns the e-value e(n, w) defined above, or infinity on overflow. */
double st_evidence_bet(int64_t pairs, int64_t wins);

/* Returns the lower bound of the 95% Wilson score interval for the win rate. */
double st_evidence_wilson(int64_t pairs, int64_t wins);

#endif
