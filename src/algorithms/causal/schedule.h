/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * schedule.h - the decisions of one run, as a state machine with no clock, no lock and no access to the graph. Runs, forecasts and replays
 * all go through it, which is why they agree. Times are nanoseconds from the start of the run. In masks, bit i stands for stage i.
 */
#ifndef ST_CAUSAL_SCHEDULE_H
#define ST_CAUSAL_SCHEDULE_H

#include "causal/latency_window.h"
#include "spiraltorch/causal.h"

/* The cap on times, so that a sum of a few never overflows, and the cap on one stage's latency. */
#define ST_LONGEST_NS (INT64_MAX >> 2)
#define ST_LONGEST_STAGE_NS (ST_LONGEST_NS >> 6)

/* An optional stage starts only if this share of its estimated latency fits its budget. */
#define ST_MIN_SHARE 0.7

typedef struct st_step {
    const char *name;
    uint64_t waits, needs; /* the stages that must end before it starts, and the optional ones without which it is skipped */
    double latency, effect, success_rate, influence;
    /* These three describe the required work after an optional stage. */
    const st_times *rest;    /* its recent durations */
    double rest_guess;       /* its expected duration, while there are none */
    double rest_delay;       /* what observed latencies add to it in this run */
    double fastest, slowest; /* its lowest latency so far, and its highest recent one that fits the deadline */
    /* The rest is set once the stage is decided. */
    int64_t reserve;         /* it is abandoned this long before the deadline */
    int64_t ready, released; /* when its inputs were due, and when its own output was */
    int64_t admitted, start, end;
    st_causal_fate fate;
} st_step;

typedef struct st_schedule {
    st_step *steps;
    int32_t count, is_parallel;
    int64_t waking, now, deadline;
    uint64_t optional, below_threshold;
    uint64_t blocked, rejected; /* by abandoned calls of other runs, and by an observation */
    uint64_t may_speculate;     /* stages that may start in spare time, although their latency says to skip them */
    uint64_t probed;            /* stages whose estimates assume that they have recovered; see recovery.c */
    uint64_t erratic;           /* stages whose median latency fits the deadline, but not their 90th percentile */
    uint64_t speculative;       /* stages that have started in spare time */
    uint64_t decided, running;  /* decided: started or skipped */
    uint64_t used, abandoned, failed;
} st_schedule;

static inline uint64_t st_bit(int32_t number) { return UINT64_C(1) << number; }
static inline int32_t st_lowest(uint64_t mask) { return __builtin_ctzll(mask); }
static inline int32_t st_highest(uint64_t mask) { return 63 - __builtin_clzll(mask); }
static inline int64_t st_ns_between(int64_t ns, int64_t low, int64_t high) { return ns < low ? low : ns > high ? high : ns; }

static inline uint64_t st_schedule_all(const st_schedule *schedule) {
    return schedule->count > 0 ? UINT64_MAX >> (64 - schedule->count) : 0;
}
static inline int st_schedule_has_failed(const st_schedule *schedule) { return (schedule->failed & ~schedule->optional) != 0; }

/* Copies a schedule, with `steps` as the storage of the copy. */
st_schedule st_schedule_copy(const st_schedule *schedule, st_step steps[ST_CAUSAL_STAGES]);

/* Starts or skips every stage whose inputs have ended, and returns those that start. */
uint64_t st_schedule_decide(st_schedule *schedule);

/* Ends a running stage that ran for ns from `start`. The schedule's clock must already be at the time when this was noticed. */
void st_schedule_end(st_schedule *schedule, int32_t number, st_causal_fate fate, int64_t start, int64_t ns);

void st_schedule_set_latency(st_schedule *schedule, int32_t number, int64_t ns);
void st_schedule_reject(st_schedule *schedule, int32_t number);

/* Plays the rest of the run, with every stage taking its estimated latency. */
void st_schedule_complete(st_schedule *schedule);

/* Writes to after[i] the longest path through the required stages that wait for stage i, where required stage j takes ns[j]. */
void st_schedule_required_paths(const st_schedule *schedule, const double *ns, double *after);

/*
 * admission.c. Decides an optional stage whose inputs have ended. Returns ST_CAUSAL_FATE_USED and writes its budget, or returns why it is
 * skipped. *best caches a parallel graph's best set of stages while the clock stands still. Initialize it to ST_NOT_SEARCHED.
 */
#define ST_NOT_SEARCHED UINT64_MAX
st_causal_fate st_admit(st_schedule *schedule, int32_t number, uint64_t *best, int64_t *budget);

#endif
