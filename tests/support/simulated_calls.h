/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* simulated_calls.h - looks into an online autotuner whose calls a test simulates, and waits for its thread. Include cmocka first. */
#ifndef ST_TEST_SIMULATED_CALLS_H
#define ST_TEST_SIMULATED_CALLS_H

#include <unistd.h>

#include "deadline.h"
#include "online/learner_state.h"

/* Returns the newest contest in a state, or NULL. */
static inline st_contest_entry *contest_in_state(st_learner *learner, int32_t state) {
    pthread_mutex_lock(&learner->mutex);
    st_contest_entry *entry = learner->contests.newest;
    while (entry != NULL && entry->contest.state != state) entry = entry->older;
    pthread_mutex_unlock(&learner->mutex);
    return entry;
}

/* Whether the thread has a contest to open, a winner to check or a rule to save. */
static inline int is_tuner_busy(st_learner *learner) {
    pthread_mutex_lock(&learner->mutex);
    int is_busy = learner->arrival_count > 0;
    for (const st_contest_entry *entry = learner->contests.newest; entry != NULL; entry = entry->older) {
        const st_contest *contest = &entry->contest;
        is_busy |= contest->writes != ST_WRITE_NOTHING || contest->state == ST_CONTEST_OPENING || contest->state == ST_CONTEST_CONFIRMING;
    }
    pthread_mutex_unlock(&learner->mutex);
    return is_busy;
}

static inline void wait_for_tuner(st_learner *learner) { ST_WAIT_UNTIL(!is_tuner_busy(learner), usleep(100)); }

static inline void end_cooldowns(st_learner *learner) {
    pthread_mutex_lock(&learner->mutex);
    for (st_contest_entry *entry = learner->contests.newest; entry != NULL; entry = entry->older) entry->contest.resume_ns = 0;
    pthread_mutex_unlock(&learner->mutex);
}

/* Reports the check or the pair of a turn as the engine would, with made-up times. A check does not run the runner. */
static inline void report_trial(st_learner *learner, st_turn *turn, const st_plan *plan, double runner_ns, double challenger_ns) {
    turn->lost_ns += challenger_ns + (turn->role == ST_TURN_PAIR ? runner_ns : 0);
    if (turn->role == ST_TURN_PAIR)
        st_learner_paired(learner, turn, &plan->request, (double[]){runner_ns, challenger_ns});
    else
        st_learner_checked(learner, turn, runner_ns, challenger_ns, ST_CHECK_SAME);
}

#endif
