/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tuner_thread.h - the private state of the learner's thread, and the parts of its work. Only that thread calls these functions. */
#ifndef ST_ONLINE_TUNER_THREAD_H
#define ST_ONLINE_TUNER_THREAD_H

#include "online/learner_state.h"
#include "online/pair_statistics.h"

/* A plan that is predicted to be this many times as slow as a measured one is neither tried nor audited. */
enum { ST_OUT_OF_REACH = 8 };

enum { ST_LINES_PER_WRITE = 64, ST_RULES_PER_WRITE = 64 };

/* A contest's change to the rule file. */
typedef struct st_rule_change {
    st_contest_entry *entry;
    st_learned_line rule; /* to add, or the one that was withdrawn */
    st_bucket bucket;
} st_rule_change;

typedef struct st_tuner_thread {
    st_learner *learner;
    st_arms arms;            /* statistics of the timed pairs: those read from the log at startup, and all since */
    st_learned_line *barred; /* rules that the user has undone; their Choices are not tried again */
    size_t barred_count, barred_bytes;
    int32_t has_warned;          /* that the log or the rule file cannot be read or written */
    int32_t has_warned_of_redis; /* that a sync with Redis failed */
    int32_t has_warned_of_rule;  /* that a hand-written rule is slow */
    st_observation pairs[ST_PAIRS_KEPT];
    char lines[ST_LINES_PER_WRITE * ST_OBSERVATION_BYTES];
    size_t change_count;
    st_rule_change changes[ST_RULES_PER_WRITE];
    st_rule_edit edits[ST_RULES_PER_WRITE];
    st_choice candidates[ST_BACKEND_CANDIDATES];
    st_decision decision;
} st_tuner_thread;

static inline const st_registered *st_thread_device(const st_tuner_thread *self, int32_t position) {
    return &self->learner->setup.registry->items[position];
}

st_bucket st_thread_bucket(const st_tuner_thread *self, const st_contest *contest);

/* The sources of a contest's plans, without the hints from other machines. */
st_sources st_thread_sources(const st_tuner_thread *self, const st_contest *contest);

/* Plans a request of the contest's bucket without its learned rule, and explains that in self->decision. Errors as st_decide. */
st_status st_thread_plan_unlearned(st_tuner_thread *self, const st_contest *contest, const st_rank_request *request, st_plan *plan);

/* Warns of the thread's last error, if it is the first with a file. */
void st_thread_warn_once(st_tuner_thread *self, const char *what);

/* Fills in the challengers of a copy of a contest, with `count`, `tried`, `unlearned` and `may_withdraw`. */
void st_find_challengers(st_tuner_thread *self, st_contest *contest);

/* Whether the plan without the learned rule is within reach of the runner throughout the bucket. Call it without the mutex. */
int st_may_withdraw(st_tuner_thread *self, const st_contest *contest);

/* Warns if a hand-written soft rule has made the contest's plan much slower than its new runner. Call it without the mutex. */
void st_blame_rule(st_tuner_thread *self, const st_contest *contest);

/*
 * Adds the change that a contest waits for to self->changes, which must have room. Like the next function, it needs the mutex, and releases
 * it meanwhile.
 */
void st_prepare_rule_change(st_tuner_thread *self, st_contest_entry *entry);

/* Writes self->changes to heur.kdsl. Returns 0 if the file was busy; their contests are then queued again. */
int st_write_rule_changes(st_tuner_thread *self);

#endif
