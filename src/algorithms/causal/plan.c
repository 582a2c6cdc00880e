/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* plan.c - compiles plans, applies observations and the events of runs to them, and forecasts the rest. */
#include "causal/plan.h"

#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"

/* ---- lifetime ---- */

typedef struct allocated_plan {
    st_causal_plan plan;
    st_record record;
    size_t bytes;
    st_step steps[];
} allocated_plan;

st_causal_plan st_graph_plan(st_causal *causal, int64_t ceiling_ns, st_step *steps) {
    return (st_causal_plan){st_graph_schedule(causal, ceiling_ns, steps), &causal->resources->host, causal, .revision = causal->revision};
}

st_causal_plan *st_graph_plan_allocate(const st_host *host, int32_t count) {
    const size_t bytes = sizeof(allocated_plan) + (size_t)count * sizeof(st_step);
    allocated_plan *made = st_allocate_zeroed(host, bytes);
    if (made == NULL) return NULL;
    made->plan = (st_causal_plan){.schedule = {.steps = made->steps, .count = count}, .host = host, .record = &made->record};
    made->bytes = bytes;
    return &made->plan;
}

void st_causal_plan_destroy(st_causal_plan *plan) {
    if (plan == NULL) return;
    allocated_plan *whole = (allocated_plan *)plan;
    st_release(plan->host, whole->record.snapshot, whole->record.snapshot_bytes);
    st_release(plan->host, whole->record.events, whole->record.events_bytes);
    st_release(plan->host, whole, whole->bytes);
}

static st_status make_plan(st_causal *causal, int64_t ceiling_ns, int is_recorded, st_causal_plan **plan) {
    ST_PLAIN_FLOATS;
    if (plan != NULL) *plan = NULL;
    if (causal == NULL || plan == NULL) return st_fail(ST_E_ARGUMENT, "causal or plan is NULL");
    if (causal->count == 0) return st_fail(ST_E_ARGUMENT, "the graph has no stages; add one first");
    st_causal_plan *made = st_graph_plan_allocate(&causal->resources->host, causal->count);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a plan");
    st_record *record = is_recorded ? made->record : NULL;
    st_graph_lock(causal);
    *made = st_graph_plan(causal, ceiling_ns, made->schedule.steps);
    made->record = record;
    const st_status status = is_recorded ? st_record_snapshot(made) : ST_OK;
    st_graph_unlock(causal);
    if (status == ST_OK)
        *plan = made;
    else
        st_causal_plan_destroy(made);
    return status;
}

st_status st_causal_compile(st_causal *causal, int64_t ceiling_ns, st_causal_plan **plan) { return make_plan(causal, ceiling_ns, 1, plan); }
st_status st_causal_begin(st_causal *causal, int64_t ceiling_ns, st_causal_plan **plan) { return make_plan(causal, ceiling_ns, 0, plan); }

/* ---- validating events ---- */

st_status st_graph_plan_check_unused(const st_causal_plan *plan) {
    if (plan->has_begun) return st_fail(ST_E_STATE, "a plan runs only once; compile another");
    return plan->schedule.decided == 0 ? ST_OK : st_fail(ST_E_STATE, "stages of this plan were reported as ended; compile another to run");
}

/* Whether an observer may report the end of a stage: the plan must have started it by now. */
static st_status check_observed_end(const st_causal_plan *plan, int32_t number) {
    st_step steps[ST_CAUSAL_STAGES];
    const char *name = plan->schedule.steps[number].name;
    if (plan->has_begun) return st_fail(ST_E_STATE, "%s: a run reports the ends of its stages itself; give a latency or reject it", name);
    st_schedule trial = st_schedule_copy(&plan->schedule, steps);
    st_schedule_decide(&trial);
    if (trial.running & st_bit(number)) return ST_OK;
    if (trial.decided & st_bit(number))
        return st_fail(ST_E_STATE, "%s: %s", name,
                       steps[number].fate >= ST_CAUSAL_SKIP_THRESHOLD ? "the plan skips it" : "has already ended");
    while (!(trial.running & st_bit(number))) number = st_lowest(steps[number].waits & (~trial.decided | trial.running));
    return st_fail(ST_E_STATE, "%s: has not started; report the end of %s first", name, steps[number].name);
}

static st_status check_run_event(const st_causal_plan *plan, const st_event *event) {
    const st_schedule *schedule = &plan->schedule;
    const st_status status = event->kind == ST_EVENT_BEGIN ? st_graph_plan_check_unused(plan) : ST_OK;
    if (status != ST_OK) return status;
    if (event->now < schedule->now || event->now > ST_LONGEST_NS)
        return st_fail(ST_E_ARGUMENT, "now_ns: %lld; give the time since the start, which must not decrease", (long long)event->now);
    if (event->kind == ST_EVENT_BEGIN) return ST_OK;
    const char *name = schedule->steps[event->number].name;
    const int is_cut_short = event->outcome == ST_CAUSAL_LEFT_BEHIND || event->outcome == ST_CAUSAL_NO_THREAD;
    if (!plan->has_begun || !(schedule->running & st_bit(event->number))) return st_fail(ST_E_STATE, "%s: is not running", name);
    if (event->outcome != ST_CAUSAL_USED && event->outcome != ST_CAUSAL_FAILED &&
        !(is_cut_short && schedule->optional & st_bit(event->number)))
        return st_fail(ST_E_ARGUMENT, "%s: cannot end with outcome %d", name, event->outcome);
    if (event->start < 0 || event->start > event->now || event->ns > event->now - event->start)
        return st_fail(ST_E_ARGUMENT, "%s: start_ns and ns must lie between 0 and now_ns", name);
    return ST_OK;
}

static st_status check_event(const st_causal_plan *plan, const st_event *event) {
    const st_schedule *schedule = &plan->schedule;
    if (event->kind < 0 || event->kind > ST_EVENT_END) return st_fail(ST_E_ARGUMENT, "unknown event %d", event->kind);
    if (event->kind == ST_EVENT_BEGIN) return check_run_event(plan, event);
    if (event->kind == ST_CAUSAL_OBSERVE_EXTENSION)
        return event->ns >= 0 || !plan->has_begun ? ST_OK : st_fail(ST_E_STATE, "the deadline cannot be shortened once the run has begun");
    if (event->number < 0 || event->number >= schedule->count)
        return st_fail(ST_E_ARGUMENT, "number: %d; the plan has %d stages", event->number, schedule->count);
    const char *name = schedule->steps[event->number].name;
    if (event->ns < 0) return st_fail(ST_E_ARGUMENT, "%s: ns is %lld; give 0 or more", name, (long long)event->ns);
    if (event->kind == ST_EVENT_END) return check_run_event(plan, event);
    if ((event->kind == ST_CAUSAL_OBSERVE_ABANDONED || event->kind == ST_CAUSAL_OBSERVE_REJECTED) &&
        !(schedule->optional & st_bit(event->number)))
        return st_fail(ST_E_ARGUMENT, "%s: is required, so the plan cannot go on without it", name);
    return event->kind <= ST_CAUSAL_OBSERVE_ABANDONED ? check_observed_end(plan, event->number) : ST_OK;
}

/* ---- applying events ---- */

static void apply_observation(st_schedule *schedule, const st_event *event) {
    const int64_t ns = st_ns_between(event->ns, 0, ST_LONGEST_STAGE_NS);
    if (event->kind == ST_CAUSAL_OBSERVE_EXTENSION) {
        const int64_t deadline = schedule->deadline + st_ns_between(event->ns, -ST_LONGEST_NS, ST_LONGEST_NS);
        schedule->deadline = st_ns_between(deadline, -ST_LONGEST_NS, ST_LONGEST_NS);
    } else if (event->kind == ST_CAUSAL_OBSERVE_LATENCY) {
        st_schedule_set_latency(schedule, event->number, ns);
    } else if (event->kind == ST_CAUSAL_OBSERVE_REJECTED) {
        st_schedule_reject(schedule, event->number);
    } else {
        /* The stages after this one stay undecided, so that further observations can still change their fate. */
        st_schedule_decide(schedule);
        const int64_t start = schedule->steps[event->number].start;
        if (start + ns > schedule->now) schedule->now = start + ns;
        st_schedule_end(schedule, event->number, (st_causal_fate)event->kind, start, ns);
    }
}

static uint64_t apply_run_event(st_causal_plan *plan, const st_event *event) {
    st_schedule *schedule = &plan->schedule;
    plan->has_begun = 1;
    schedule->now = event->now;
    schedule->blocked = event->blocked;
    if (event->kind == ST_EVENT_END) {
        const st_causal_fate fate = event->outcome == ST_CAUSAL_NO_THREAD ? ST_CAUSAL_SKIP_THREAD : (st_causal_fate)event->outcome;
        st_schedule_end(schedule, event->number, fate, event->start, event->ns);
    }
    return st_schedule_decide(schedule);
}

st_status st_graph_plan_apply(st_causal_plan *plan, const st_event *event) {
    st_status status = check_event(plan, event);
    if (status == ST_OK && plan->record != NULL) status = st_record_reserve(plan);
    if (status != ST_OK) return status;
    if (plan->record != NULL) st_record_append(plan->record, event);
    if (event->kind >= ST_EVENT_BEGIN)
        apply_run_event(plan, event);
    else
        apply_observation(&plan->schedule, event);
    if (plan->run != NULL) atomic_store(&plan->run->deadline, plan->schedule.deadline);
    return ST_OK;
}

static void learn_from_end(st_causal_plan *plan, const st_event *event, const char *message) {
    st_causal *causal = plan->causal;
    const st_schedule *schedule = &plan->schedule;
    const int32_t number = event->number;
    if (!(schedule->optional & st_bit(number))) {
        st_graph_record(causal, number, NULL, (st_causal_outcome)event->outcome, event->ns, message);
        return;
    }
    const int64_t left = schedule->deadline - event->start;
    const st_admission admission = {st_kind_of_call(schedule, number), left - schedule->steps[number].reserve, left, plan->first_run};
    if (st_is_overrun(causal, number, &admission, event->ns))
        plan->is_distorted |= st_times_median(&causal->stages[number]->own, 0) > (double)admission.budget;
    st_graph_record(causal, number, &admission, (st_causal_outcome)event->outcome, event->ns, message);
}

uint64_t st_graph_plan_step(st_causal_plan *plan, st_event *event, const char *message) {
    st_causal *causal = plan->causal;
    st_schedule *schedule = &plan->schedule;
    if (event->kind == ST_EVENT_END && event->outcome != ST_CAUSAL_NO_THREAD) learn_from_end(plan, event, message);
    if (event->kind == ST_EVENT_BEGIN) plan->first_run = causal->runs;
    event->blocked = causal->blocked;
    if (plan->record != NULL) {
        st_record_append(plan->record, event);
    } else if (plan->revision != causal->revision) {
        plan->revision = causal->revision;
        st_graph_weigh(causal, schedule);
    }
    const uint64_t before = schedule->decided, started = apply_run_event(plan, event);
    if (st_schedule_has_failed(schedule)) return 0;
    const uint64_t reached = schedule->decided & ~before & schedule->optional;
    for (uint64_t rest = reached; rest != 0; rest &= rest - 1) causal->stages[st_lowest(rest)]->seen.runs++;
    if (reached != 0) st_recovery_note_decisions(causal, schedule, reached, started);
    if (schedule->running == 0 && plan->is_distorted) st_graph_count_run(causal);
    if (schedule->running == 0 && !plan->is_distorted) st_graph_finish(causal, schedule);
    return started;
}

static st_status adapt(st_causal_plan *plan, st_causal_observation observation, int32_t number, int64_t ns) {
    if ((unsigned)observation > ST_CAUSAL_OBSERVE_EXTENSION)
        return st_fail(ST_E_ARGUMENT, "observation: %d is not one of st_causal_observation", (int)observation);
    return st_graph_plan_apply(plan, &(st_event){.kind = (int16_t)observation, .number = number, .ns = ns});
}

st_status st_causal_plan_adapt(st_causal_plan *plan, st_causal_observation observation, int32_t number, int64_t ns) {
    ST_PLAIN_FLOATS;
    if (plan == NULL) return st_fail(ST_E_ARGUMENT, "plan is NULL");
    st_graph_plan_lock(plan);
    const st_status status = adapt(plan, observation, number, ns);
    st_graph_plan_unlock(plan);
    return status;
}

st_status st_causal_observe(st_causal_call *call, st_causal_observation observation, int32_t number, int64_t ns) {
    ST_PLAIN_FLOATS;
    if (call == NULL) return st_fail(ST_E_ARGUMENT, "call is NULL");
    st_graph_lock(call->run->causal);
    const st_status status = atomic_load(&call->is_left) ? ST_OK : adapt(call->run->plan, observation, number, ns);
    st_graph_unlock(call->run->causal);
    return status;
}

void st_causal_extend(st_causal_call *call, int64_t more_ns) {
    ST_PLAIN_FLOATS;
    if (call != NULL && more_ns > 0) (void)st_causal_observe(call, ST_CAUSAL_OBSERVE_EXTENSION, 0, more_ns);
}

static void write_actions(const st_causal_plan *plan, uint64_t started, st_causal_actions *actions) {
    actions->start = started;
    actions->used = plan->schedule.used;
    actions->left_behind = plan->schedule.abandoned;
    actions->failed = plan->schedule.failed;
    for (uint64_t rest = started; rest != 0; rest &= rest - 1) {
        const int32_t number = st_lowest(rest);
        actions->reserve_ns[number] = plan->schedule.steps[number].reserve;
        actions->min_budget_ns[number] =
            plan->schedule.optional & st_bit(number) ? st_graph_min_budget(plan->causal, &plan->schedule, number) : 0;
    }
}

st_status st_causal_plan_advance(st_causal_plan *plan, int64_t now_ns, const st_causal_ending *ending, st_causal_actions *actions) {
    ST_PLAIN_FLOATS;
    if (plan == NULL || actions == NULL) return st_fail(ST_E_ARGUMENT, "plan or actions is NULL");
    if (ST_CHECK_SIZE(st_causal_actions, actions, "actions") != ST_OK) return ST_E_ARGUMENT;
    if (ending != NULL && ST_CHECK_SIZE(st_causal_ending, ending, "ending") != ST_OK) return ST_E_ARGUMENT;
    if (plan->causal == NULL) return st_fail(ST_E_STATE, "a replayed plan cannot run; compile one from a graph");
    st_event event = {.kind = ST_EVENT_BEGIN, .now = now_ns};
    if (ending != NULL) {
        const int16_t outcome = (int16_t)st_ns_between(ending->outcome, INT16_MIN, INT16_MAX);
        event = (st_event){ST_EVENT_END, outcome, ending->number, ending->ns, ending->start_ns, .now = now_ns};
    }
    st_graph_lock(plan->causal);
    const st_status status = plan->run != NULL ? st_fail(ST_E_STATE, "st_causal_plan_run is driving this plan") : check_event(plan, &event);
    const char *message = ending != NULL && ending->message != NULL ? ending->message : "";
    if (status == ST_OK) write_actions(plan, st_graph_plan_step(plan, &event, message), actions);
    st_graph_unlock(plan->causal);
    return status;
}

/* ---- forecasts ---- */

static void insert_by_start(st_causal_forecast *forecast, int32_t number) {
    int32_t index = forecast->order_count++;
    for (; index > 0 && forecast->steps[forecast->order[index - 1]].start_ns > forecast->steps[number].start_ns; index--)
        forecast->order[index] = forecast->order[index - 1];
    forecast->order[index] = number;
}

st_status st_causal_plan_read(st_causal_plan *plan, st_causal_forecast *forecast) {
    ST_PLAIN_FLOATS;
    if (plan == NULL || forecast == NULL) return st_fail(ST_E_ARGUMENT, "plan or forecast is NULL");
    if (ST_CHECK_SIZE(st_causal_forecast, forecast, "forecast") != ST_OK) return ST_E_ARGUMENT;
    st_step steps[ST_CAUSAL_STAGES];
    st_graph_plan_lock(plan);
    st_schedule schedule = st_schedule_copy(&plan->schedule, steps);
    const uint64_t ended = schedule.decided & ~schedule.running;
    const int64_t observations = plan->record != NULL ? (int64_t)plan->record->count : 0;
    st_schedule_complete(&schedule);
    st_graph_plan_unlock(plan);
    *forecast = (st_causal_forecast){sizeof *forecast, schedule.count, 0, observations, schedule.deadline, .latency_ns = schedule.now};
    for (int32_t i = 0; i < schedule.count; i++) {
        const st_step *step = &steps[i];
        const int is_final = (ended & st_bit(i)) != 0;
        forecast->steps[i] = (st_causal_step){step->name, (int32_t)step->fate, is_final, step->start, step->end, step->influence};
        if (step->fate == ST_CAUSAL_FATE_USED) forecast->influence += step->effect * (is_final ? 1 : step->success_rate);
        if (step->fate < ST_CAUSAL_SKIP_THRESHOLD) insert_by_start(forecast, i);
    }
    return ST_OK;
}
