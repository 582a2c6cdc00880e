/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * learner.h - the online autotuner. Occasionally, after a call has been answered, two plans are timed on its input in random order: the
 * current plan (the runner) and a challenger. That is a *pair*. A challenger that wins with statistical significance is adopted and saved
 * as a rule. Different calls are never compared, because their inputs may differ more than two plans do.
 *
 * Trials are limited to a share of the calls' time, except those that are expected to save time (trial_order.h).
 *
 * Before a CPU selection plan is adopted, the background thread checks it on other kinds of data. Afterward, calls are watched, and the
 * rule is withdrawn as soon as it proves slower (slowdown_watch.h).
 *
 * Calls on a GPU's own memory are *resident*. Their pairs end later, when the device's clock is read (engine/resident_tuning.c).
 *
 * Timings can also be shared with other machines through Redis, with or without trials.
 *
 * Calls only ask which plan to run and report their time. They do no I/O, and wait for the learner's lock only to report a trial. One
 * background thread picks the challengers, and writes the log and the rules. In a forked child the learner is inactive, and uses neither
 * its thread nor its lock.
 */
#ifndef ST_ONLINE_LEARNER_H
#define ST_ONLINE_LEARNER_H

#include "online/redis_sync.h"
#include "online/rule_file.h"
#include "online/sequential_test.h"
#include "online/slowdown_watch.h"
#include "plan/decide.h"
#include "spiraltorch/json_parser.h"

typedef struct st_learner st_learner;

/* Settings from environment variables; see docs/tuning/online-autotuning.md. */
typedef struct st_learning {
    int64_t least_pairs;
    double least_gain;
    st_rule_limits limits;
} st_learning;

enum { ST_SETBACK_BYTES = 320 };

/*
 * Checks that a winner is safe to adopt for its whole bucket. `unlearned` is the Choice without a learned rule, or the runner if that
 * Choice is far slower. Writes "" to `reason` if it is safe, and else why not. Runs in the learner's thread, and should give up once
 * st_is_stopped returns nonzero.
 */
typedef void (*st_winner_check)(void *user, const st_plan *winner, const st_choice *unlearned, char reason[ST_SETBACK_BYTES]);

typedef struct st_learner_setup {
    const st_host *host;
    const st_registry *registry;
    int32_t device_count;         /* the registry's entries that may be read; st_learner_add_devices raises it */
    const st_json_parser *parser; /* of the log */
    st_learning rules;
    int32_t has_trials; /* 0: calls run as planned, and only timings are shared */
    st_sharing sharing;
    void *user;
    st_sources (*sources)(void *user, int32_t position); /* per-device sources without peer hints; they outlive the learner */
    st_winner_check check_winner;                        /* NULL: winners are adopted unchecked */
    st_winner_check check_resident_winner;               /* replaces it for resident calls */
    void (*run_errand)(void *user);                      /* see st_learner_ask */
} st_learner_setup;

/*
 * Starts a learner; free it with st_learner_close. The setup's pointers must outlive it. If trials are off and Redis is unusable, warns the
 * host and sets *learner to NULL. Errors: ST_E_MEMORY, or ST_E_UNSUPPORTED if no thread can be started.
 */
st_status st_learner_open(const st_learner_setup *setup, st_learner **learner);

/* Flushes pending writes, stops the thread and frees the learner. No call may be in progress. NULL is allowed. */
void st_learner_close(st_learner *learner);

/* Shares the timings of newly discovered devices too. `count` replaces the setup's device_count. Thread-safe. */
void st_learner_add_devices(st_learner *learner, int32_t count);

const st_learner_setup *st_learner_setup_of(const st_learner *learner);

/*
 * What follows a call, on its input. CHECK: the challenger runs into separate memory, and the results are compared. PAIR: the runner and
 * the challenger are both timed.
 */
enum { ST_TURN_PLAIN = 0, ST_TURN_PAIR, ST_TURN_CHECK };

/* The two sides of a trial or an audit. An audit's challenger is the plan without the learned rule. */
enum { ST_RUNNER = 0, ST_CHALLENGER, ST_SIDES_OF_PAIR };

typedef struct st_turn {
    int32_t role;
    int32_t has_choice; /* 1: `choice` answers the call instead of the plan's */
    st_choice choice;
    st_choice sides[ST_SIDES_OF_PAIR];
    int32_t first;       /* the side that the next pair times first */
    int32_t pays;        /* in a trial: the challenger is expected to be clearly faster */
    int64_t time_counts; /* how many calls this timing represents; 0: no timing needed */
    int32_t is_told;     /* also report the time to st_learner_tell */
    int32_t is_watched;  /* the call runs a learned plan, and may be audited */
    double lost_ns;      /* the time that the trial has added to the call, set by the engine */
    /* The rest is private to the learner. */
    struct st_contest_entry *entry;
    int32_t is_on_credit;
    int32_t has_missed_lock; /* for tests, which repeat such a call */
    st_audit audit;
} st_turn;

/* Beside the flags of call_form.h: the call is resident. It is timed only in pairs, and never watched. */
enum { ST_FORM_RESIDENT = 64 };

/* Call before each tunable call. The plan must be resolved, and its Choice not set by the caller. Thread-safe and non-blocking. */
void st_learner_begin(st_learner *learner, const st_plan *plan, int32_t position, int32_t form, st_turn *turn);

/* Has the learner's thread call the setup's run_errand soon. Thread-safe. */
void st_learner_ask(st_learner *learner);

/* Call afterward if the call was timed. Pass ns = 0 if it failed or ran a different plan. Returns 1 if the call is to be audited. */
int st_learner_end(st_learner *learner, st_turn *turn, double ns);

/* Runs turn->sides[side], and returns its time in nanoseconds, or 0 if it failed. */
typedef double (*st_side_timer)(void *user, int side);

/* Times both sides in the turn's order. Returns 0 if a run failed. The call's own time is no substitute, because its input may be cold. */
int st_time_pair(const st_turn *turn, st_side_timer time_side, void *user, double ns[ST_SIDES_OF_PAIR]);

/* Must end every PAIR turn. `ns` has the times for `request`, both above 0. It is NULL if the pair failed or did not run. */
void st_learner_paired(st_learner *learner, const st_turn *turn, const st_rank_request *request, const double ns[ST_SIDES_OF_PAIR]);

/* Reports one pair of an audit, with times above 0. Returns 1 if another pair is needed. */
int st_learner_audited(st_learner *learner, st_turn *turn, const double ns[ST_SIDES_OF_PAIR]);

/* What the learner has made of a plan in this process. */
typedef struct st_learner_view {
    st_choice runner;               /* the Choice that calls run */
    int32_t is_learned;             /* 0: that is the Choice without a learned rule */
    double gain;                    /* if it was adopted in this process: ln(previous time / its time) */
    char setback[ST_SETBACK_BYTES]; /* the last rejection or withdrawal, as a sentence; may be "" */
} st_learner_view;

/* Returns 0 if the learner does not handle the plan, which is as for st_learner_begin. Thread-safe. */
int st_learner_look(st_learner *learner, const st_plan *plan, int32_t position, int32_t form, st_learner_view *view);

/* Reports a successful run and the plan it used, for sharing with other machines. Thread-safe and non-blocking. */
void st_learner_tell(st_learner *learner, const st_plan *plan, int32_t position, int has_lengths, double ns);

/* Returns the planner hints from other machines. Valid for the learner's lifetime. */
st_wish_board *st_learner_wishes(st_learner *learner);

/* The outcome of a check. For an FFT, the runner also runs separately from the call. A wrong plan that was adopted is withdrawn. */
enum { ST_CHECK_SAME = 0, ST_CHECK_DIFFERENT, ST_CHECK_FAILED };
void st_learner_checked(st_learner *learner, const st_turn *turn, double runner_ns, double challenger_ns, int outcome);

/* For requests with contiguous rows. */
static inline int st_is_same_request(const st_rank_request *a, const st_rank_request *b) {
    return a->cols == b->cols && a->rows == b->rows && a->k == b->k && a->kind == b->kind && a->dtype == b->dtype && a->lo == b->lo &&
           a->hi == b->hi && a->descending == b->descending && a->threads == b->threads && a->nan_rule == b->nan_rule &&
           a->order == b->order && a->outputs == b->outputs && a->index_dtype == b->index_dtype;
}

/* Such a challenger is dropped after its check, and a rule that picks such a plan gets a warning. */
static inline int st_is_far_slower(double ns, double other_ns) { return ns > 3 * other_ns; }

#endif
