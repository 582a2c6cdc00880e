/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * learner.h - the online autotuner. Occasionally, two real calls with the same request are timed as a pair: one runs the bucket's current
 * plan (the runner), and one runs a challenger. A challenger that wins with statistical significance is adopted and saved as a rule.
 *
 * Trials are limited to a share of the calls and of their time, except those that are expected to save time (trial_order.h).
 *
 * Before a CPU selection plan is adopted, the background thread checks it on other kinds of data. Afterward, calls are watched, and the
 * rule is withdrawn as soon as it proves slower (slowdown_watch.h).
 *
 * Calls on a GPU's own memory are *resident*. Their pairs end later, when the device's clock is read (engine/resident_tuning.c).
 *
 * Timings can also be shared with other machines through Redis, with or without trials.
 *
 * Calls only ask which plan to run and report their time. They never block or do I/O. One background thread picks the challengers, and
 * writes the log and the rules. In a forked child the learner is inactive, and uses neither its thread nor its lock.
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
 * Checks that a winner is safe to adopt for its whole bucket. `unlearned` is the Choice without a learned rule. Writes "" to `reason` if it
 * is, and else why not. Runs in the learner's thread, and should give up once st_is_stopped returns nonzero.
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
 * The role of a call. PAIR: it is timed as one of a pair. CHECK: the challenger then runs into separate memory, and the results are
 * compared. BESIDE replaces PAIR for FFTs, whose Choices round differently: the call runs as planned, and `choice` then runs into separate
 * memory.
 */
enum { ST_TURN_PLAIN = 0, ST_TURN_PAIR, ST_TURN_CHECK, ST_TURN_BESIDE };

typedef struct st_turn {
    int32_t role;
    int32_t has_choice; /* 1: `choice` replaces the plan's, or runs after the call for an FFT */
    st_choice choice;
    st_choice challenger;     /* CHECK */
    st_choice runner;         /* PAIR: for a call that cannot take part after all */
    int64_t time_counts;      /* how many calls this timing represents; 0: no timing needed */
    int32_t is_told;          /* also report the time to st_learner_tell */
    double lost_ns;           /* total overhead of an FFT trial, set by the engine */
    uint32_t contest, number; /* private to the learner */
    int32_t is_on_credit;     /* private to the learner */
    int32_t is_watched;       /* the call runs a learned plan, and may be audited */
    st_choice unlearned;      /* if watched: the baseline of an audit */
    st_audit audit;           /* private to the learner */
} st_turn;

/* Beside the flags of call_form.h: the call is resident. It is timed only in pairs, and never watched. */
enum { ST_FORM_RESIDENT = 64 };

/* Call before each tunable call. The plan must be resolved, and its Choice not set by the caller. Thread-safe and non-blocking. */
void st_learner_begin(st_learner *learner, const st_plan *plan, int32_t position, int32_t form, st_turn *turn);

/* Has the learner's thread call the setup's run_errand soon. Thread-safe. */
void st_learner_ask(st_learner *learner);

/* Call afterward if the call was timed. Pass ns = 0 if it failed or ran a different plan. Returns 1 if the call is to be audited. */
int st_learner_end(st_learner *learner, const st_turn *turn, double ns);

/*
 * Reports one pair of an audit: the times of the call's plan and of turn->unlearned on the call's input, or 0 if a run failed. Returns 1 if
 * another pair is needed.
 */
int st_learner_audited(st_learner *learner, st_turn *turn, double learned_ns, double unlearned_ns);

/* What the learner has made of a plan in this process. */
typedef struct st_learner_view {
    st_choice runner;               /* the Choice that calls run */
    int32_t is_learned;             /* 0: that is the Choice without a learned rule */
    double gain;                    /* if it was adopted in this process: ln(previous time / its time) */
    char setback[ST_SETBACK_BYTES]; /* the last rejection or withdrawal, as a sentence; may be "" */
} st_learner_view;

/* Returns 0 if the learner does not handle the plan, which is as for st_learner_begin. Thread-safe. */
int st_learner_look(st_learner *learner, const st_plan *plan, int32_t position, int32_t form, st_learner_view *view);

/* Call after the extra run of a BESIDE turn. Pass ns = 0 if it failed. */
void st_learner_end_beside(st_learner *learner, const st_turn *turn, double ns);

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

/* Such a challenger is dropped after its check. */
static inline int st_is_far_slower(double challenger_ns, double runner_ns) { return challenger_ns > 3 * runner_ns; }

#endif
