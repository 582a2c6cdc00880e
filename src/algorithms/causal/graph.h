/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * graph.h - internal state of a causal graph and of its runs. One mutex guards everything that changes after the first run.
 *
 * graph.c builds the graph, and learning.c keeps its statistics. A plan (plan.h) turns them into a schedule (schedule.h), which makes all
 * decisions. run.c carries them out with the threads of workers.c; only these two read a clock.
 */
#ifndef ST_CAUSAL_GRAPH_H
#define ST_CAUSAL_GRAPH_H

#include <pthread.h>
#include <stdatomic.h>
#include <stddef.h>

#include "base/fail.h"
#include "base/resources.h"
#include "causal/schedule.h"

enum { ST_STAGE_NAME_BYTES = 128 };

/* What a run allocates for a buffer whose size was left at 0, so that a stage that uses it anyway does not touch its neighbors. */
enum { ST_GUARD_BYTES = 64 };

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
    int64_t last_run;              /* the last run that timed it */
    float numbers[];               /* storage for own and rest */
} st_stage;

typedef struct st_run st_run;

struct st_causal_call {
    st_run *run;
    st_causal_call *next; /* in the queue for a thread */
    int64_t began, ended; /* by the clock */
    int64_t reserve;      /* it is abandoned this long before the deadline */
    int32_t number;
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
    int64_t runs, revision; /* revision counts the calls of st_causal_adapt */
    int has_run, is_ending;
    st_causal_call *queue, **queue_end; /* first in, first out; queue_end is valid only if the queue is not empty */
    int32_t started;
    st_worker workers[];
};

static inline size_t st_run_aligned(size_t bytes) {
    return (bytes + _Alignof(max_align_t) - 1) / _Alignof(max_align_t) * _Alignof(max_align_t);
}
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

/* The least budget for which a stage keeps waiting for a thread. */
int64_t st_graph_min_budget(const st_causal *causal, int32_t number);

void st_graph_update_blocked(st_causal *causal, int32_t number);

/* st_causal_record without checks. A NULL message keeps the stage's last one. */
void st_graph_record(st_causal *causal, int32_t number, st_causal_outcome outcome, int64_t ns, const char *message);

/* Learns the duration of the required work from a schedule that has ended without error. */
void st_graph_finish(st_causal *causal, const st_schedule *schedule);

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
