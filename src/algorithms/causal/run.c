/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* run.c - executes a plan: starts the stages that it admits, abandons those that overrun, and manages the run's memory. */
#define _GNU_SOURCE /* clock.h */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"
#include "causal/plan.h"

/* The part of a run that only the calling thread uses. */
typedef struct driver {
    st_run *run;
    const st_schedule *schedule;
    int64_t now;       /* the last reading of the clock */
    uint64_t to_start; /* admitted by the plan */
    uint64_t own;      /* required stages for this thread to run */
} driver;

static void *input_of(st_run *run) { return st_run_at(run, st_run_aligned(sizeof *run)); }
static st_causal_call *call_of(st_run *run, int32_t number) { return st_run_at(run, run->causal->stages[number]->call_at); }

/* Calls the stage's function. An output without a size is filled with a canary, which shows whether the stage wrote to it. */
static st_status call_function(const st_stage *stage, st_causal_call *call) {
    const uint64_t canary = UINT64_C(0xa5a5a5a5a5a5a5a5);
    const void *const *inputs = st_run_at(call->run, stage->inputs_at);
    uint64_t *output = st_run_at(call->run, stage->output_at), changed = 0;
    if (stage->given.output_bytes > 0) return stage->given.run(stage->given.user, call, inputs, output);
    for (size_t i = 0; i < ST_GUARD_BYTES / sizeof canary; i++) output[i] = canary;
    const st_status status = stage->given.run(stage->given.user, call, inputs, output);
    for (size_t i = 0; i < ST_GUARD_BYTES / sizeof canary; i++) changed |= output[i] ^ canary;
    if (status != ST_OK || changed == 0) return status;
    return st_fail(ST_E_ARGUMENT, "%s: wrote an output, but its output_bytes is 0; set that to the size of the output", stage->name);
}

st_status st_run_stage(st_causal_call *call) {
    const st_stage *stage = call->run->causal->stages[call->number];
    char before[ST_MESSAGE_BYTES];
    const int had_message = st_last_message()[0] != '\0'; /* which says nothing of this stage */
    if (had_message) st_message_copy(before), st_message_set(ST_OK, "");
    const st_status status = call_function(stage, call);
    if (status == ST_OK) return had_message ? st_message_set(ST_OK, before) : ST_OK;
    return st_last_message()[0] != '\0' ? status : st_fail(status, "%s: failed with %s", stage->name, st_status_name(status));
}

void st_run_note_result(st_causal_call *call, st_status status) {
    st_run *run = call->run;
    st_stage *stage = run->causal->stages[call->number];
    call->status = status;
    run->done |= st_bit(call->number);
    if (status == ST_OK) return;
    snprintf(stage->seen.message, sizeof stage->seen.message, "%s", st_last_message());
    if (!stage->given.must || run->status != ST_OK) return;
    run->status = status;
    st_message_copy(run->message);
}

void st_run_let_go(st_run *run) {
    const st_causal *causal = run->causal;
    if (atomic_fetch_sub(&run->holders, 1) > 1) return;
    for (int32_t i = causal->count - 1; i >= 0; i--) {
        const st_stage *stage = causal->stages[i];
        if (run->begun >> i & 1 && stage->given.release != NULL) stage->given.release(stage->given.user, st_run_at(run, stage->output_at));
    }
    if (causal->options.release != NULL) causal->options.release(causal->options.user, input_of(run));
    st_release(&causal->resources->host, run, causal->run_bytes);
}

/* When the call is abandoned, by the clock. */
static int64_t due_time(const st_causal_call *call) { return call->run->start + atomic_load(&call->run->deadline) - call->reserve; }

int64_t st_causal_time_left(st_causal_call *call) {
    ST_PLAIN_FLOATS;
    if (call == NULL || atomic_load(&call->is_left)) return 0;
    atomic_store_explicit(&call->has_asked, 1, memory_order_relaxed);
    const int64_t left = due_time(call) - st_clock_ns();
    return left > 0 ? left : 0;
}

/* ---- driving a plan. The lock is held, except while this thread waits or runs a stage. ---- */

static void point_to_inputs(st_run *run, const st_stage *stage, uint64_t used) {
    const void **inputs = st_run_at(run, stage->inputs_at);
    for (int32_t i = 0; i < stage->given.input_count; i++) {
        const int32_t from = stage->inputs[i];
        inputs[i] = from < 0 ? input_of(run) : used >> from & 1 ? st_run_at(run, run->causal->stages[from]->output_at) : NULL;
    }
}

/* Tells the plan that a call has ended. `ended` is by the clock. */
static void report_end(driver *self, const st_causal_call *call, st_causal_outcome outcome, int64_t ended) {
    st_run *run = self->run;
    const int64_t began = outcome == ST_CAUSAL_NO_THREAD ? ended : call->began;
    st_event event = {ST_EVENT_END, (int16_t)outcome, call->number, ended - began, began - run->start, .now = self->now - run->start};
    if (outcome != ST_CAUSAL_NO_THREAD) run->begun |= st_bit(call->number);
    self->to_start |= st_graph_plan_step(run->plan, &event, NULL);
}

static void start_stage(driver *self, int32_t number) {
    st_run *run = self->run;
    st_causal *causal = run->causal;
    st_causal_call *call = call_of(run, number);
    self->to_start &= ~st_bit(number);
    call->run = run;
    call->number = number;
    call->began = self->now;
    call->reserve = self->schedule->steps[number].reserve;
    call->is_speculative = (self->schedule->speculative & st_bit(number)) != 0;
    point_to_inputs(run, causal->stages[number], self->schedule->used);
    if (causal->optional & st_bit(number)) {
        const int may_wait = causal->is_parallel && !call->is_speculative;
        if (!st_workers_submit(causal, call, may_wait)) report_end(self, call, ST_CAUSAL_NO_THREAD, self->now);
    } else if (self->schedule->running == st_bit(number) || !st_workers_submit(causal, call, 0)) {
        self->own |= st_bit(number);
    }
}

static void collect_stage(driver *self, int32_t number) {
    const st_causal_call *call = call_of(self->run, number);
    self->run->done &= ~st_bit(number);
    /* Serial stages pay for the handover one after another, so it counts as part of their latency. */
    report_end(self, call, call->status == ST_OK ? ST_CAUSAL_USED : ST_CAUSAL_FAILED,
               self->schedule->is_parallel ? call->ended : self->now);
}

static void run_own_stage(driver *self, int32_t number) {
    st_causal *causal = self->run->causal;
    st_causal_call *call = call_of(self->run, number);
    self->own &= ~st_bit(number);
    call->began = self->now;
    st_graph_unlock(causal);
    const st_status status = st_run_stage(call);
    if (causal->is_parallel) call->ended = st_clock_ns();
    st_graph_lock(causal);
    self->now = st_clock_ns();
    st_run_note_result(call, status);
}

/* When to stop waiting for an optional stage, by the clock. After a required stage has failed, no output is needed any more. */
static int64_t give_up_time(const driver *self, int32_t number) {
    st_run *run = self->run;
    if (run->status != ST_OK) return self->now;
    return due_time(call_of(run, number)) - (run->queued & st_bit(number) ? st_graph_min_budget(run->causal, self->schedule, number) : 0);
}

static void give_up(driver *self, int32_t number) {
    st_run *run = self->run;
    st_causal_call *call = call_of(run, number);
    if (run->queued & st_bit(number)) {
        st_workers_withdraw(run->causal, call);
        report_end(self, call, ST_CAUSAL_NO_THREAD, self->now);
        return;
    }
    atomic_store(&call->is_left, 1);
    atomic_fetch_add(&run->holders, 1);
    report_end(self, call, ST_CAUSAL_LEFT_BEHIND, self->now);
}

/* Gives up one optional stage that is overdue. If there is none, runs a required stage or waits for a worker. */
static void pass_time(driver *self) {
    int64_t wait = INT64_MAX;
    for (uint64_t rest = self->schedule->running & self->schedule->optional; rest != 0; rest &= rest - 1) {
        const int64_t left = give_up_time(self, st_lowest(rest)) - self->now;
        if (left <= 0) {
            give_up(self, st_lowest(rest));
            return;
        }
        if (left < wait) wait = left;
    }
    if (self->own != 0) {
        run_own_stage(self, st_lowest(self->own));
        return;
    }
    st_workers_wait(self->run, self->now, wait);
    self->now = st_clock_ns();
}

static void drive(st_run *run, st_causal_plan *plan, int64_t now) {
    driver self = {.run = run, .schedule = &plan->schedule, .now = now};
    run->plan = plan;
    plan->run = run;
    atomic_init(&run->deadline, plan->schedule.deadline);
    self.to_start = st_graph_plan_step(plan, &(st_event){.kind = ST_EVENT_BEGIN, .now = now - run->start}, NULL);
    while (plan->schedule.running != 0) {
        if (self.to_start != 0)
            start_stage(&self, st_lowest(self.to_start));
        else if (run->done != 0)
            collect_stage(&self, st_lowest(run->done));
        else
            pass_time(&self);
    }
    plan->run = NULL;
    if (run->has_condition) pthread_cond_destroy(&run->changed);
}

/* ---- the public entry points ---- */

static st_status check_run(const st_causal *causal, const void *input, const void *output, const st_causal_report *report) {
    if (causal->count == 0 || !causal->stages[causal->count - 1]->given.must)
        return st_fail(ST_E_ARGUMENT, "the last stage gives the answer, so it cannot be optional; add a required stage");
    for (int32_t i = 0; i < causal->count && causal->lacks_a_function; i++)
        if (causal->stages[i]->given.run == NULL) return st_fail(ST_E_ARGUMENT, "%s: its `run` is NULL", causal->stages[i]->name);
    if (input == NULL && causal->options.input_bytes > 0) return st_fail(ST_E_ARGUMENT, "input is NULL, and input_bytes is not 0");
    if (input != NULL && causal->options.input_bytes == 0 && causal->input_readers != 0)
        return st_fail(ST_E_ARGUMENT, "%s: reads the input, but options.input_bytes is 0; set that to the size of the input",
                       causal->stages[st_lowest(causal->input_readers)]->name);
    if (output == NULL && causal->stages[causal->count - 1]->given.output_bytes > 0) return st_fail(ST_E_ARGUMENT, "output is NULL");
    return report != NULL ? ST_CHECK_SIZE(st_causal_report, report, "report") : ST_OK;
}

/* Runs `compiled`, or a plan without a record if that is NULL. Returns the run's status, and fills in the report's masks. */
static st_status run_plan(st_run *run, st_causal_plan *compiled, int64_t ceiling_ns, st_causal_report *report) {
    st_step steps[ST_CAUSAL_STAGES];
    st_causal_plan unrecorded, *plan = compiled != NULL ? compiled : &unrecorded;
    char message[ST_MESSAGE_BYTES];
    st_graph_lock(run->causal);
    if (compiled == NULL) unrecorded = st_graph_plan(run->causal, ceiling_ns, steps);
    const st_status status = st_graph_plan_check_unused(plan);
    if (status == ST_OK) {
        run->message = message;
        drive(run, plan, st_clock_ns());
        *report = (st_causal_report){.struct_size = sizeof *report,
                                     .used = plan->schedule.used,
                                     .left_behind = plan->schedule.abandoned,
                                     .failed = plan->schedule.failed};
    }
    run->plan = NULL;
    run->message = NULL;
    st_graph_unlock(run->causal);
    return run->status != ST_OK ? st_message_set(run->status, message) : status;
}

static st_status execute(st_causal *causal, st_causal_plan *compiled, int64_t ceiling_ns, const void *input, void *output,
                         st_causal_report *report) {
    const int64_t start = st_clock_ns();
    st_status status = check_run(causal, input, output, report);
    st_run *run = status == ST_OK ? st_allocate_zeroed(&causal->resources->host, causal->run_bytes) : NULL;
    if (run == NULL) {
        if (input != NULL && causal->options.release != NULL) causal->options.release(causal->options.user, (void *)(uintptr_t)input);
        return status != ST_OK ? status : st_fail(ST_E_MEMORY, "no memory for a run of %zu bytes", causal->run_bytes);
    }
    run->causal = causal;
    run->start = start;
    atomic_init(&run->holders, 1);
    if (input != NULL) memcpy(input_of(run), input, (size_t)causal->options.input_bytes);
    st_causal_report own = {.struct_size = sizeof own};
    status = run_plan(run, compiled, ceiling_ns, &own);
    if (status == ST_OK) {
        const st_stage *last = causal->stages[causal->count - 1];
        if (output != NULL) memcpy(output, st_run_at(run, last->output_at), (size_t)last->given.output_bytes);
        run->begun &= ~st_bit(causal->count - 1);
    }
    const int64_t deadline = atomic_load(&run->deadline);
    st_run_let_go(run);
    if (report == NULL) return status;
    own.ns = st_clock_ns() - start;
    own.late = own.ns > deadline || deadline == 0;
    *report = own;
    return status;
}

st_status st_causal_run(st_causal *causal, int64_t ceiling_ns, const void *input, void *output, st_causal_report *report) {
    ST_PLAIN_FLOATS;
    if (causal == NULL) return st_fail(ST_E_ARGUMENT, "causal is NULL");
    return execute(causal, NULL, ceiling_ns, input, output, report);
}

st_status st_causal_plan_run(st_causal_plan *plan, const void *input, void *output, st_causal_report *report) {
    ST_PLAIN_FLOATS;
    if (plan == NULL) return st_fail(ST_E_ARGUMENT, "plan is NULL");
    if (plan->causal == NULL) return st_fail(ST_E_STATE, "a replayed plan cannot run; compile one from a graph");
    return execute(plan->causal, plan, 0, input, output, report);
}
