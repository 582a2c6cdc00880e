/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * graph.h - internal state of a causal graph and of its runs. One mutex guards everything that changes after the first run.
 *
 * graph.c builds the graph, learning.c keeps its statistics, and recovery.c notices when they are outdated. A plan (plan.h) turns them into
 * a schedule (schedule.h), which makes all decisions without a clock. run.c carries them out with the threads of workers.c.
 */
#ifndef ST_CAUSAL_GRAPH_H
#define ST_CAUSAL_GRAPH_H

#include <pthread.h>
#include <stdatomic.h>
#include <stddef.h>

#include "base/fail.h"
#include "base/min_max.h"
#include "base/resources.h"
#include "causal/schedule.h"

enum { ST_STAGE_NAME_BYTES = 128 };

/* What a run allocates for a buffer whose size was left at 0, so that a stage that uses it anyway does not touch its neighbors. */
enum { ST_GUARD_BYTES = 32 };

typedef enum st_call_kind { ST_CALL_REGULAR, ST_CALL_SPECULATIVE, ST_CALL_PROBE } st_call_kind;

/* How a call of an optional stage was started. */
typedef struct st_admission {
    st_call_kind kind;
    int64_t budget, left; /* the times from its start until it is abandoned, and until the deadline */
    int64_t run;          /* how many runs had ended when its own began */
} st_admission;

/* What recovery.c knows about an optional stage. Times are by the graph's clock. */
typedef struct st_recovery {
    int64_t checked_at;       /* when a probe last began, or a regular call finished */
    int64_t admitted_run;     /* the run of the last call that was not speculative */
    int64_t served_at;        /* when that call ended, if its output was used; otherwise 0 */
    int64_t served_budget;    /* its budget */
    double healthy_latency;   /* the lowest median so far, or 0 */
    int64_t fastest;          /* the lowest latency of a call that ran to its end, or ST_LONGEST_STAGE_NS */
    int is_retried;           /* a call has started because the latency estimate aged, and counts as a probe */
    int32_t confirmations;    /* consecutive probes that did better than the statistics */
    int32_t overruns;         /* calls that made their run late since one was last abandoned in time */
    int64_t next_overrun_run; /* runs that began before this one met the same stall as the last overrun */
} st_recovery;

typedef struct st_stage {
    st_causal_stage given; /* points to the next two fields */
    char name[ST_STAGE_NAME_BYTES];
    int32_t inputs[ST_CAUSAL_STAGES];
    uint64_t waits, needs;                /* as in st_step */
    uint64_t needed_by;                   /* the optional stages that need it, directly or through others */
    size_t call_at, output_at, inputs_at; /* offsets in a run's memory */
    st_causal_seen seen;
    st_times own, rest;            /* latencies of this stage and, if it is optional, of the required stages after it */
    uint64_t failures;             /* one bit per recent output; the newest is the lowest */
    int32_t outputs;               /* how many of these bits are valid */
    int32_t behind, max_abandoned; /* abandoned calls that are still running, and their limit */
    int32_t threads;               /* how many worker threads run it now */
    int64_t last_run;              /* the last run in which it finished, or began a regular call */
    st_recovery recovery;
    float numbers[]; /* storage for own and rest */
} st_stage;

typedef struct st_run st_run;

struct st_causal_call {
    st_run *run;
    st_causal_call *next; /* in the queue for a thread */
    int64_t began, ended; /* by the clock */
    int64_t reserve;      /* it is abandoned this long before the deadline */
    int32_t number;
    int is_speculative;
    _Atomic int is_left, has_asked;
    st_status status;
};

/* One allocation with the input, and each stage's call and output. The last user frees it: the caller, or an abandoned stage. */
struct st_run {
    st_causal *causal;
    int64_t start;            /* by the clock */
    _Atomic int64_t deadline; /* from the start; a copy of the plan's, for reading without the lock */
    _Atomic int32_t holders;
    uint64_t begun; /* stages whose outputs must be released */
    /* Abandoned stages must not use the rest, which ends with the caller's part of the run. */
    st_causal_plan *plan;
    uint64_t queued, done;  /* calls that wait for a thread, and calls that have returned but that the plan has not been told about */
    pthread_cond_t changed; /* signaled when `done` grows */
    int has_condition;
    st_status status; /* of the first required stage that failed */
    char *message;
};

typedef struct st_worker {
    st_causal *causal;
    void *thread;
    pthread_cond_t wake;
    st_causal_call *call; /* NULL while idle */
} st_worker;

struct st_causal {
    const st_resources *resources;
    st_causal_options options;
    st_stage *stages[ST_CAUSAL_STAGES];
    int32_t count, is_parallel, lacks_a_function;
    uint64_t optional, blocked; /* blocked: stages that have reached max_abandoned */
    uint64_t input_readers;     /* the stages that have ST_CAUSAL_INPUT among their inputs */
    size_t run_bytes;
    _Atomic uint32_t process; /* 2 * st_forks() of the process that owns the threads; odd while a child takes over */
    pthread_mutex_t mutex;
    int64_t runs, revision;            /* revision counts the calls of st_causal_adapt */
    int64_t (*clock)(void);            /* in nanoseconds; tests replace it */
    int64_t now;                       /* its reading for the latest schedule */
    uint64_t reached;                  /* optional stages that some run has decided */
    uint64_t passed_over;              /* those that were skipped or speculative the last time */
    int64_t reviewed_at, reviewed_run; /* the last search for outages of the required work */
    int has_run, is_ending;
    st_causal_call *queue, **queue_end; /* first in, first out; queue_end is valid only if the queue is not empty */
    int32_t started;
    st_worker workers[];
};

static inline size_t st_run_aligned(size_t bytes) { return st_round_up(bytes, _Alignof(max_align_t)); }
static inline void *st_run_at(st_run *run, size_t offset) { return (char *)run + offset; }

/* graph.c. In a forked child, locking first takes over the graph. */
void st_graph_lock(st_causal *causal);
static inline void st_graph_unlock(st_causal *causal) { pthread_mutex_unlock(&causal->mutex); }
st_status st_graph_check_number(const st_causal *causal, int32_t number);

/* ---- learning.c. The caller holds the lock. ---- */

/* Returns a schedule with the graph's present estimates and no decisions. It points to the graph's names and latency windows. */
st_schedule st_graph_schedule(st_causal *causal, int64_t ceiling_ns, st_step *steps);

/* Updates a schedule's effects, influences and threshold. */
void st_graph_weigh(const st_causal *causal, st_schedule *schedule);

double st_graph_influence(const st_causal *causal, int32_t number);

/* The least budget for which a stage that the schedule has started keeps waiting for a thread. */
int64_t st_graph_min_budget(const st_causal *causal, const st_schedule *schedule, int32_t number);

void st_graph_update_blocked(st_causal *causal, int32_t number);

/*
 * st_causal_record without checks. A NULL message keeps the stage's last one. admission is NULL for a required stage, and for the late end
 * of an abandoned call.
 */
void st_graph_record(st_causal *causal, int32_t number, const st_admission *admission, st_causal_outcome outcome, int64_t ns,
                     const char *message);

/* Learns the duration of the required work from a schedule that has ended without error. */
void st_graph_finish(st_causal *causal, const st_schedule *schedule);

/* Counts such a run without learning from it. */
void st_graph_count_run(st_causal *causal);

/* ---- recovery.c. The caller holds the lock. ---- */

/* The time after which a stage that is left out is probed. */
#define ST_PROBE_INTERVAL_NS INT64_C(2500000000)

/* For how many runs a stage's latencies are trusted without a new one. One slow first call must not keep it out for long. */
static inline int64_t st_trusted_runs(const st_stage *stage) { return stage->own.count < 50 ? 4 * (int64_t)stage->own.count + 4 : 200; }

/* Sets which stages of a new schedule may speculate, are erratic, or are probed, and changes the estimates of the last. */
void st_recovery_prepare(const st_causal *causal, st_schedule *schedule);

/* Notes that a schedule has just decided these optional stages, and has started those of them that are in `started`. */
void st_recovery_note_decisions(st_causal *causal, const st_schedule *schedule, uint64_t decided, uint64_t started);

/* Whether a call that ended after ns was abandoned too late for its run to meet the deadline, or not at all. */
static inline int st_is_overrun(const st_causal *causal, int32_t number, const st_admission *admission, int64_t ns) {
    return ns > admission->budget && ns - admission->budget > causal->options.waking_ns &&
           (double)ns + st_times_median(&causal->stages[number]->rest, 0) > (double)admission->left;
}

/* Notes the outcome of a call, before the statistics learn from it. */
void st_recovery_note_outcome(st_causal *causal, int32_t number, const st_admission *admission, st_causal_outcome outcome, int64_t ns);

/* Call after each run. Stops reserving time for an outage of the required work that is over. */
void st_recovery_review_reserves(st_causal *causal);

static inline st_call_kind st_kind_of_call(const st_schedule *schedule, int32_t number) {
    if (schedule->speculative & st_bit(number)) return ST_CALL_SPECULATIVE;
    return schedule->probed & st_bit(number) ? ST_CALL_PROBE : ST_CALL_REGULAR;
}

/* ---- workers.c. The caller holds the lock, except for st_workers_end. ---- */

/* Gives the call to an idle thread, or else queues it if may_wait. Returns 0 if it did neither. */
int st_workers_submit(st_causal *causal, st_causal_call *call, int may_wait);

/* Removes a call from the queue. */
void st_workers_withdraw(st_causal *causal, st_causal_call *call);

/* Waits until a submitted call of the run returns, or for at most ns from `now`. */
void st_workers_wait(st_run *run, int64_t now, int64_t ns);

void st_workers_end(st_causal *causal);

/* ---- run.c ---- */

st_status st_run_stage(st_causal_call *call);

/* Marks a call as done, and saves this thread's message if it failed. The caller holds the lock. */
void st_run_note_result(st_causal_call *call, st_status status);

void st_run_let_go(st_run *run);

#endif
