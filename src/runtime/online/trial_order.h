/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * trial_order.h - decides which challenger gets the next trial.
 *
 * Large gains come from switching to another kernel family, and a few pairs reveal them. Variations of one kernel differ little, and take
 * dozens of pairs to tell apart. So every family is sampled before any variation, and trials concentrate on a challenger as soon as it
 * leads clearly. The sequential test stays valid under any such order, because each challenger's e-value uses only its own pairs.
 *
 * A challenger that is clearly faster than the runner answers the call, and soon replaces the runner. So its trials *pay*, and need not
 * wait for the budget. What is expected of a challenger comes from its pairs, here or in the log; without any, from its check, other
 * machines and the cost model. An expectation only sets the pace. It is no evidence for the test.
 */
#ifndef ST_ONLINE_TRIAL_ORDER_H
#define ST_ONLINE_TRIAL_ORDER_H

#include "online/contest_table.h"

/* Returns the index of the challenger to try next, or -1 if all are out. least_gain is the smallest gain worth adopting. */
int32_t st_next_challenger(const st_contest *contest, double least_gain);

/* Whether a gain, ln(runner's time / challenger's time), is a clear lead. */
int st_is_clear_lead(double gain);

/* Whether pairs show a challenger to be clearly faster than its incumbent. */
int st_leads_clearly(const st_evidence *evidence);

/* Whether the next pair of a selection's challenger is expected to save time, and enough for an adoption. */
int st_trial_pays(const st_challenger *challenger, double least_gain);

#endif
