/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* schedule.c - moves the stages of a run from undecided to running to ended. Stages are numbered in topological order. */
#include "causal/schedule.h"

#include <string.h>

st_schedule st_schedule_copy(const st_schedule *schedule, st_step steps[ST_CAUSAL_STAGES]) {
    st_schedule copy = *schedule;
    copy.steps = memcpy(steps, schedule->steps, (size_t)schedule->count * sizeof *steps);
    return copy;
}

static int64_t inputs_released(const st_schedule *schedule, const st_step *step) {
    int64_t last = 0;
    for (uint64_t rest = step->waits; rest != 0; rest &= rest - 1)
        if (schedule->steps[st_lowest(rest)].released > last) last = schedule->steps[st_lowest(rest)].released;
    return last;
}

uint64_t st_schedule_decide(st_schedule *schedule) {
    uint64_t started = 0, best = ST_NOT_SEARCHED;
    for (uint64_t open = st_schedule_all(schedule) & ~schedule->decided; open != 0; open &= open - 1) {
        const int32_t number = st_lowest(open);
        st_step *step = &schedule->steps[number];
        if (step->waits & (~schedule->decided | schedule->running)) {
            if (schedule->is_parallel) continue;
            break;
        }
        int64_t budget = schedule->deadline - schedule->now;
        if (st_schedule_has_failed(schedule))
            step->fate = ST_CAUSAL_SKIP_CANCELED;
        else if (!(schedule->optional & st_bit(number)))
            step->fate = ST_CAUSAL_FATE_USED;
        else
            step->fate = st_admit(schedule, number, &best, &budget);
        step->reserve = schedule->deadline - schedule->now - budget;
        step->ready = step->released = inputs_released(schedule, step);
        step->admitted = step->start = step->end = schedule->now;
        schedule->decided |= st_bit(number);
        if (step->fate == ST_CAUSAL_FATE_USED) started |= st_bit(number);
        schedule->running |= started;
    }
    return started;
}

void st_schedule_end(st_schedule *schedule, int32_t number, st_causal_fate fate, int64_t start, int64_t ns) {
    st_step *step = &schedule->steps[number];
    const uint64_t bit = st_bit(number);
    step->fate = fate == ST_CAUSAL_FATE_USED && schedule->rejected & bit ? ST_CAUSAL_FATE_FAILED : fate;
    step->start = start;
    step->end = start + ns;
    /* If the caller woke up too late to abandon a stage, the delay counts as required work, so later runs reserve time for it. */
    const int64_t due = schedule->deadline - step->reserve;
    step->released = schedule->optional & bit && due < schedule->now ? due : schedule->now;
    schedule->running &= ~bit;
    if (step->fate == ST_CAUSAL_FATE_USED) schedule->used |= bit;
    if (step->fate == ST_CAUSAL_FATE_FAILED) schedule->failed |= bit;
    if (step->fate == ST_CAUSAL_FATE_ABANDONED) schedule->abandoned |= bit;
}

void st_schedule_reject(st_schedule *schedule, int32_t number) {
    schedule->rejected |= st_bit(number);
    if (!(schedule->used & st_bit(number))) return;
    schedule->used &= ~st_bit(number);
    schedule->failed |= st_bit(number);
    schedule->steps[number].fate = ST_CAUSAL_FATE_FAILED;
}

void st_schedule_required_paths(const st_schedule *schedule, const double *ns, double *after) {
    for (int32_t i = 0; i < schedule->count; i++) after[i] = 0;
    for (int32_t next = schedule->count; next > 1; next--) {
        const int32_t i = next - 1;
        const double path = after[i] + (schedule->optional & st_bit(i) ? 0 : ns[i]);
        for (uint64_t rest = schedule->steps[i].waits; rest != 0; rest &= rest - 1)
            if (path > after[st_lowest(rest)]) after[st_lowest(rest)] = path;
    }
}

void st_schedule_set_latency(st_schedule *schedule, int32_t number, int64_t ns) {
    double latencies[ST_CAUSAL_STAGES] = {0}, before[ST_CAUSAL_STAGES], after[ST_CAUSAL_STAGES];
    for (int32_t i = 0; i < schedule->count; i++) latencies[i] = schedule->steps[i].latency;
    st_schedule_required_paths(schedule, latencies, before);
    latencies[number] = schedule->steps[number].latency = schedule->steps[number].slowest = (double)ns;
    schedule->may_speculate &= ~st_bit(number); /* the latency is no longer an estimate */
    schedule->erratic &= ~st_bit(number);
    if (!(schedule->decided & st_bit(number))) schedule->probed &= ~st_bit(number);
    st_schedule_required_paths(schedule, latencies, after);
    for (int32_t i = 0; i < schedule->count; i++) schedule->steps[i].rest_delay += after[i] - before[i];
}

/* When a running stage is expected to end or to be abandoned. */
static int64_t expected_end(const st_schedule *schedule, int32_t number, st_causal_fate *fate) {
    const st_step *step = &schedule->steps[number];
    const int64_t end = step->start + (int64_t)step->latency, due = schedule->deadline - step->reserve;
    const int is_abandoned = schedule->optional & st_bit(number) && end > due;
    *fate = is_abandoned ? ST_CAUSAL_FATE_ABANDONED : ST_CAUSAL_FATE_USED;
    return st_ns_between(is_abandoned ? due : end, schedule->now, ST_LONGEST_NS);
}

void st_schedule_complete(st_schedule *schedule) {
    for (st_schedule_decide(schedule); schedule->running != 0; st_schedule_decide(schedule)) {
        st_causal_fate fate;
        int32_t first = st_lowest(schedule->running);
        for (uint64_t rest = schedule->running; rest != 0; rest &= rest - 1)
            if (expected_end(schedule, st_lowest(rest), &fate) < expected_end(schedule, first, &fate)) first = st_lowest(rest);
        schedule->now = expected_end(schedule, first, &fate);
        st_schedule_end(schedule, first, fate, schedule->steps[first].start, schedule->now - schedule->steps[first].start);
    }
}
