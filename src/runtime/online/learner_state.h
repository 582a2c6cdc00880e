/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* learner_state.h - the learner's per-bucket state, shared between calls and the background thread. */
#ifndef ST_ONLINE_LEARNER_STATE_H
#define ST_ONLINE_LEARNER_STATE_H

#include <pthread.h>
#include <stdatomic.h>

#include "online/learner.h"
#include "online/observation.h"

enum { ST_CONTESTS = 128, ST_CHALLENGERS = 16, ST_PAIRS_KEPT = 64 };

/*
 * Why a challenger is tried. FAMILY: the planner or another machine proposes it, or it is the first of its kernel family. LONG_SHOT: it is
 * the first of a family that is predicted to be slow. VARIATION: its family is already represented.
 */
enum { ST_CHALLENGER_FAMILY = 0, ST_CHALLENGER_LONG_SHOT, ST_CHALLENGER_VARIATION };

typedef struct st_challenger {
    st_choice choice;
    double predicted_ns; /* from the cost model; 0: unknown */
    int32_t role;        /* ST_CHALLENGER_* */
    int32_t is_counted;  /* in the contest's `tried` */
    int32_t is_out;      /* it has lost, or failed its check */
    double best_gain;    /* the largest ln(runner's time / its time) in its check and pairs */
    int32_t is_checked;  /* its results were verified */
    int32_t withdraws;   /* it is the plan without the learned rule; a win removes the rule */
    double extra_ns;     /* expected extra time per run, relative to the runner */
    int32_t samples;     /* its pairs in this process */
    double least_ns;     /* its shortest time in them, per element */
    st_evidence evidence;
    double logged_gains;    /* the part of evidence.gains that earlier contests measured */
    double prior_gain;      /* what other machines or the cost model expect of ln(runner's time / its time); 0: nothing */
    int32_t is_recommended; /* by other machines */
    int32_t has_open_pair;  /* its last pair has begun, but has given no times */
} st_challenger;

/* OPENING: the thread has not picked challengers yet. CONFIRMING: it is checking a winner. RESTING: idle until resume_ns. */
enum { ST_CONTEST_FREE = 0, ST_CONTEST_OPENING, ST_CONTEST_ON, ST_CONTEST_CONFIRMING, ST_CONTEST_RESTING };

/* The pending change to the rule file: none, add a rule, or remove one. */
enum { ST_WRITE_NOTHING = 0, ST_WRITE_RULE, ST_WRITE_WITHDRAWAL };

/* The state of one bucket on one device, guarded by the learner's mutex. */
typedef struct st_contest {
    int32_t state;
    int32_t position;
    int32_t form;                                   /* ST_FORM_* */
    int32_t kind, bytes, threads, rows, cols, kept; /* as in st_bucket */
    st_plan plan;                                   /* the first plan seen; all plans of the bucket share its Choice */
    st_choice runner;                               /* the Choice in use; the plan's own if nothing was learned */
    double runner_ns;                               /* of its last run */
    int64_t resume_ns;                              /* by st_clock_ns */
    int64_t tried;                                  /* challengers so far */
    int32_t at, count;                              /* the challenger on trial, and how many there are */
    st_challenger challengers[ST_CHALLENGERS];
    int32_t writes;      /* ST_WRITE_* */
    st_evidence won;     /* the evidence with which the runner won, when it was adopted */
    st_choice unlearned; /* the Choice without a learned rule; the plan's own until the thread has worked it out */
    int32_t is_tracked;  /* counted in the learner's `tracked` */
    st_slowdown_watch watch;
    char setback[ST_SETBACK_BYTES];
} st_contest;

static inline int st_contest_has_lengths(const st_contest *contest) { return (contest->form & ST_FORM_LENGTHS) != 0; }
static inline int st_contest_is_resident(const st_contest *contest) { return (contest->form & ST_FORM_RESIDENT) != 0; }

/* The pair in progress. */
typedef struct st_open_pair {
    int32_t is_open;
    uint32_t number;
    uint32_t contest;
    int32_t challenger_first;
    int32_t has_second; /* the second run has begun */
    int32_t is_exempt;  /* from the limits, because it is expected to save time */
    st_choice challenger;
    st_rank_request request;
    int64_t opened_ns;
    double first_ns; /* the time that the first run took; 0 until that run has ended */
} st_open_pair;

struct st_learner {
    st_learner_setup setup;
    st_host host;
    uint32_t forks;
    void *thread;
    pthread_mutex_t mutex;
    pthread_cond_t wake;
    int32_t stops, has_errand;
    _Atomic uint64_t calls, taking_part; /* all calls, and those in pairs or checks that count against the limit */
    _Atomic int64_t all_ns;              /* time of all calls */
    _Atomic uintptr_t pair_thread;       /* the thread with an open pair, or 0 */
    _Atomic int32_t tracked;             /* contests whose runner differs from the plan's Choice, or is learned */
    double lost_ns;                      /* total overhead of trials */
    int32_t has_check_on_credit;         /* a check is running that the budget does not cover */
    _Atomic int32_t has_logged_lead;     /* in the log that was read, some challenger leads clearly */
    uint64_t random;
    st_open_pair pair;
    st_contest contests[ST_CONTESTS];
    int32_t pair_count; /* pairs waiting to be logged; any that do not fit are dropped */
    st_observation pairs[ST_PAIRS_KEPT];
    st_redis_sync *unison;    /* owned by the thread; NULL if sharing is off */
    _Atomic int32_t meetings; /* successful Redis reads; their data is valid until the next */
    st_wish_board wishes;
    st_tally tallies[ST_TALLIES]; /* runs and pairs since the last sync */
};

/* The learner's thread. */
void st_learner_main(void *learner);

/* Puts the most promising challenger on trial, or lets the contest rest if none is left. */
void st_contest_go_on(st_learner *learner, st_contest *contest);

/* Adopts the challenger on trial. */
void st_contest_adopt(st_learner *learner, st_contest *contest);

/* Call after changing a contest's runner or unlearned Choice. */
void st_contest_track(st_learner *learner, st_contest *contest);

#endif
