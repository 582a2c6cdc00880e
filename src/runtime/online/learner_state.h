/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* learner_state.h - the learner's state, shared between calls and the background thread. */
#ifndef ST_ONLINE_LEARNER_STATE_H
#define ST_ONLINE_LEARNER_STATE_H

#include <pthread.h>
#include <stdatomic.h>

#include "online/contest_table.h"
#include "online/observation.h"

enum { ST_ARRIVALS = 64, ST_PAIRS_KEPT = 256 };

/* A plan that has no contest yet. The thread allocates one, so that calls need not. */
typedef struct st_arrival {
    st_contest_key key;
    st_plan plan;
} st_arrival;

/* The contests that wait for the thread. TRIALS: for challengers, or for the check of a winner. RULES: for a change to the rule file. */
enum { ST_QUEUE_TRIALS = 0, ST_QUEUE_RULES, ST_QUEUES };

typedef struct st_contest_queue {
    st_contest_entry *first, *last;
    int32_t count;
} st_contest_queue;

struct st_learner {
    st_learner_setup setup;
    st_host host;
    uint32_t forks;
    void *thread;
    pthread_mutex_t mutex;
    pthread_cond_t wake;
    int32_t stops, has_errand;
    _Atomic uint64_t calls;
    _Atomic int64_t all_ns;          /* time of all calls */
    _Atomic int32_t tracked;         /* contests whose runner differs from the plan's Choice, or is learned */
    double lost_ns;                  /* total overhead of trials */
    int32_t has_check_on_credit;     /* a check is running that the budget does not cover */
    double repaid_at_ns;             /* the value of all_ns at which the last such check is repaid */
    _Atomic int32_t has_logged_lead; /* in the log that was read, some challenger leads clearly */
    uint64_t random;
    st_contest_table contests;
    st_contest_queue queues[ST_QUEUES];
    int32_t arrival_count; /* a plan that does not fit is announced again by a later call */
    st_arrival arrivals[ST_ARRIVALS];
    int32_t pair_count; /* pairs waiting to be logged; any that do not fit are dropped */
    st_observation pairs[ST_PAIRS_KEPT];
    st_redis_sync *unison;    /* owned by the thread; NULL if sharing is off */
    _Atomic int32_t meetings; /* successful Redis reads; their data is valid until the next */
    st_wish_board wishes;
    st_tally tallies[ST_TALLIES]; /* runs and pairs since the last sync */
};

/* The device of the learner's rules and logged pairs. */
static inline void st_learner_device_key(const st_learner *learner, int32_t position, int32_t form, char key[ST_BUCKET_DEVICE_BYTES]) {
    const st_learner_setup *setup = &learner->setup;
    st_own_device_key(&setup->registry->items[position], setup->sources(setup->user, position).rules->programs_hash, form, key);
}

/* The learner's thread. */
void st_learner_main(void *learner);

/* The functions below need the learner's mutex. */

/* Appends a contest to a queue, unless it is there, and wakes the thread. */
void st_contest_enqueue(st_learner *learner, st_contest_entry *entry, int queue);

/* Removes the first contest of a queue, which must not be empty. */
st_contest_entry *st_contest_dequeue(st_learner *learner, int queue);

/* Puts the most promising challenger on trial, or lets the contest rest if none is left. */
void st_contest_go_on(st_learner *learner, st_contest_entry *entry);

/* Adopts the challenger on trial. */
void st_contest_adopt(st_learner *learner, st_contest_entry *entry);

/* Tells calls what to run. Call it after changing a contest's runner, its unlearned Choice or its challenger on trial. */
void st_contest_publish(st_learner *learner, st_contest_entry *entry);

#endif
