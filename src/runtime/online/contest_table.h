/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * contest_table.h - the learner's contests. A *contest* looks for a faster replacement of one plan in one bucket on one device.
 *
 * The table is a chained hash table that only grows. The learner's thread adds contests while it holds the learner's mutex. Calls find
 * them, and read which Choice to run, without any lock.
 */
#ifndef ST_ONLINE_CONTEST_TABLE_H
#define ST_ONLINE_CONTEST_TABLE_H

#include <stdatomic.h>

#include "online/learner.h"

/* A contest takes about 4 KiB, so these limits bound the table at 64 MiB. A rule can give every shape a plan of its own. */
enum { ST_MAX_CONTESTS = 16384, ST_MAX_PLANS_PER_BUCKET = 16 };

enum { ST_CONTEST_SLOTS = 4096, ST_CHALLENGERS = 16 };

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
    double trial_ns;     /* the expected time of its next check or pair; 0: unknown */
    int32_t samples;     /* its pairs in this process */
    int32_t big_wins;    /* those of them in which the runner was far slower */
    double least_ns;     /* its shortest time in them, per element */
    st_evidence evidence;
    double logged_gains;     /* the part of evidence.gains that earlier contests measured */
    double worst_loss;       /* the most that one pair of this contest has subtracted from evidence.gains */
    double prior_gain;       /* what the log, other machines or the cost model expect of ln(runner's time / its time); 0: nothing */
    int32_t is_recommended;  /* by other machines */
    int32_t has_failed_pair; /* its last pair gave no times */
} st_challenger;

/* OPENING: the thread has not picked challengers yet. CONFIRMING: it is checking a winner. RESTING: idle until resume_ns. */
enum { ST_CONTEST_OPENING = 0, ST_CONTEST_ON, ST_CONTEST_CONFIRMING, ST_CONTEST_RESTING };

/* The pending change to the rule file: none, add a rule, or remove one. */
enum { ST_WRITE_NOTHING = 0, ST_WRITE_RULE, ST_WRITE_WITHDRAWAL };

typedef struct st_contest_key {
    int32_t position;
    int32_t form;                                   /* ST_FORM_* */
    int32_t kind, bytes, threads, rows, cols, kept; /* as in st_bucket */
} st_contest_key;

/* The Choices that answer a contest's calls. `leader` is a checked challenger that is clearly ahead, or else the runner. */
typedef struct st_lineup {
    st_choice runner, leader;
} st_lineup;

enum { ST_LINEUP_WORDS = sizeof(st_lineup) / sizeof(int32_t) };

/* The part of a contest that changes. The learner's mutex guards it. */
typedef struct st_contest {
    st_contest_key key; /* constant */
    st_plan plan;       /* constant: the first plan seen; all plans of the contest share its Choice */
    int32_t state;
    st_choice runner;  /* the Choice in use; the plan's own if nothing was learned */
    double runner_ns;  /* of its last run */
    int64_t resume_ns; /* by st_clock_ns */
    int64_t tried;     /* challengers so far */
    int32_t at, count; /* the challenger on trial, and how many there are */
    st_challenger challengers[ST_CHALLENGERS];
    int32_t is_in_pair;   /* a call is timing a pair, so that no other begins one */
    int32_t writes;       /* ST_WRITE_* */
    st_evidence won;      /* the evidence with which the runner won, when it was adopted */
    st_choice unlearned;  /* the Choice without a learned rule; the plan's own until the thread has worked it out */
    int32_t may_withdraw; /* the thread has found `unlearned` fast enough to be run again */
    int32_t is_tracked;   /* counted in the learner's `tracked` */
    st_slowdown_watch watch;
    char setback[ST_SETBACK_BYTES];
} st_contest;

/* A contest with its links. The thread works on copies of the contest alone. */
typedef struct st_contest_entry {
    st_contest contest;
    struct st_contest_entry *next_in_slot, *older; /* constant */
    struct st_contest_entry *next_queued[2];       /* in each of the learner's queues */
    int32_t is_queued[2];
    _Atomic uint32_t version; /* its lowest bit selects the lineup in force */
    _Atomic int32_t lineups[2][ST_LINEUP_WORDS];
} st_contest_entry;

/* Start it zeroed. */
typedef struct st_contest_table {
    _Atomic(st_contest_entry *) slots[ST_CONTEST_SLOTS];
    st_contest_entry *newest; /* of all, linked by `older` */
    int32_t count;
} st_contest_table;

static inline int st_contest_has_lengths(const st_contest *contest) { return (contest->key.form & ST_FORM_LENGTHS) != 0; }
static inline int st_contest_is_resident(const st_contest *contest) { return (contest->key.form & ST_FORM_RESIDENT) != 0; }

st_contest_key st_contest_key_of(const st_plan *plan, int32_t position, int32_t form);

/* Returns the bucket's contest that follows `previous`, or its first if that is NULL. Returns NULL after the last. Lock-free. */
st_contest_entry *st_contests_next(const st_contest_table *table, const st_contest_key *key, const st_contest_entry *previous);

/* Returns the contest of a plan's Choice in a bucket, or NULL. Lock-free. */
st_contest_entry *st_contests_find(const st_contest_table *table, const st_contest_key *key, const st_choice *planned);

/* Whether the limits allow the bucket another contest. */
int st_contests_have_room(const st_contest_table *table, const st_contest_key *key);

/* Makes a zeroed entry the contest of a plan. The table then owns it. */
void st_contests_add(st_contest_table *table, st_contest_entry *entry, const st_contest_key *key, const st_plan *plan);

void st_contests_clear(st_contest_table *table, const st_host *host);

/* One thread at a time may write a lineup. Readers never wait for it, even if it is preempted. */
void st_lineup_write(st_contest_entry *entry, const st_lineup *lineup);
st_lineup st_lineup_read(const st_contest_entry *entry);

#endif
