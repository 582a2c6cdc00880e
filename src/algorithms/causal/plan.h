/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* plan.h - a plan: a schedule, the events that change it, and optionally a record of both. The graph's mutex guards its plans. */
#ifndef ST_CAUSAL_PLAN_H
#define ST_CAUSAL_PLAN_H

#include "causal/graph.h"

/* The events of a run. They continue the numbers of st_causal_observation. */
enum { ST_EVENT_BEGIN = ST_CAUSAL_OBSERVE_EXTENSION + 1, ST_EVENT_END };

/* Everything that reaches a schedule from outside. Records store this struct as it is. */
typedef struct st_event {
    int16_t kind, outcome; /* outcome: an st_causal_outcome, for ST_EVENT_END */
    int32_t number;
    int64_t ns;
    int64_t start, now; /* these and the next are set only in the events of a run */
    uint64_t blocked;
} st_event;

typedef struct st_record {
    void *snapshot; /* the learned state, serialized */
    void *events;
    size_t snapshot_bytes, events_bytes, count;
    st_times windows[ST_CAUSAL_OPTIONAL]; /* views of the snapshot */
} st_record;

struct st_causal_plan {
    st_schedule schedule;
    const st_host *host;
    st_causal *causal; /* NULL after a replay */
    st_run *run;       /* set while st_causal_plan_run or st_causal_run executes the plan */
    st_record *record; /* NULL if it has none */
    int64_t revision;  /* the graph's, when the effects were read */
    int64_t first_run; /* how many runs of the graph had ended when this one began */
    int has_begun;
    int is_distorted; /* a call that was known to be too slow overran, and reserving time for that would only keep the stage out */
};

/* ---- plan.c. The caller holds the lock. ---- */

/* Returns a plan without a record. */
st_causal_plan st_graph_plan(st_causal *causal, int64_t ceiling_ns, st_step *steps);

/* Allocates a plan with a zeroed record, and with room for `count` steps. Returns NULL if there is no memory. Needs no lock. */
st_causal_plan *st_graph_plan_allocate(const st_host *host, int32_t count);

/* Validates an event, records it, and applies it. The graph learns nothing. */
st_status st_graph_plan_apply(st_causal_plan *plan, const st_event *event);

/* Returns ST_E_STATE unless a run of the plan can begin. */
st_status st_graph_plan_check_unused(const st_causal_plan *plan);

/* Applies a valid event of a run, lets the graph learn from it, and returns the stages to start. Fills in event->blocked. */
uint64_t st_graph_plan_step(st_causal_plan *plan, st_event *event, const char *message);

static inline void st_graph_plan_lock(st_causal_plan *plan) {
    if (plan->causal != NULL) st_graph_lock(plan->causal);
}
static inline void st_graph_plan_unlock(st_causal_plan *plan) {
    if (plan->causal != NULL) st_graph_unlock(plan->causal);
}

/* ---- replay.c ---- */

/* Copies the state that the plan's schedule borrows from the graph into its record, and points the schedule there. */
st_status st_record_snapshot(st_causal_plan *plan);

/* Makes room for one more event, and for all the events of a run, which therefore cannot fail. */
st_status st_record_reserve(st_causal_plan *plan);

static inline void st_record_append(st_record *record, const st_event *event) { ((st_event *)record->events)[record->count++] = *event; }

#endif
