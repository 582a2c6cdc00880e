/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * recovery.c - brings a stage back after an outage. A stage that is skipped produces no measurements, so its statistics cannot show that it
 * has recovered. Two kinds of calls find out:
 *
 * - A speculative call uses only time and threads that no other stage needs (admission.c, workers.c), so any run may make one.
 * - A probe is for a stage that needs the time of others. As in the half-open state of a circuit breaker, one run in ST_PROBE_INTERVAL_NS
 *   assumes that the stage is healthy, and it competes with the others on that basis. A successful probe is repeated at once, and a few in
 *   a row discard the statistics of the outage.
 *
 * Both rely on abandoning the call in time. A stage that prevents this, as by blocking an event loop, gets only rare probes.
 */
#include <math.h>

#include "causal/graph.h"

enum {
    RESTORING_PROBES = 3,
    MAX_OVERRUNS = 2,          /* a single overrun may be the machine's fault */
    RUNS_PER_RISKY_PROBE = 32, /* limits the share of runs that probes of an overrunning stage make late */
    MIN_RUNS_FOR_A_MEDIAN = 5,
    MIN_RUNS_FOR_AN_OUTAGE = 3, /* fewer slow runs in a row are outliers, and fewer fast ones are no recovery */
};

static const int64_t review_interval_ns = 2000000000;

static int has_served_recently(const st_causal *causal, const st_stage *stage) {
    return stage->recovery.served_at != 0 && causal->now - stage->recovery.served_at < ST_PROBE_INTERVAL_NS;
}

/* ---- schedules ---- */

static int is_probe_due(const st_causal *causal, int32_t number) {
    const st_recovery *recovery = &causal->stages[number]->recovery;
    if (recovery->confirmations > 0) return 1;
    if (!(causal->passed_over & st_bit(number)) || causal->now - recovery->checked_at < ST_PROBE_INTERVAL_NS) return 0;
    return recovery->overruns < MAX_OVERRUNS || causal->runs - recovery->admitted_run >= RUNS_PER_RISKY_PROBE;
}

static int may_speculate(const st_causal *causal, const st_stage *stage) {
    if (stage->recovery.overruns >= MAX_OVERRUNS || stage->behind >= stage->max_abandoned) return 0;
    /* One more abandoned call would block the stage, and so take it from the runs that do have time for it. */
    if (stage->behind + 1 >= stage->max_abandoned && has_served_recently(causal, stage) &&
        st_times_median(&stage->own, 0) <= (double)stage->recovery.served_budget)
        return 0;
    /* The caller's own estimate gets the benefit of the doubt in the first runs. */
    return stage->own.count > 0 || causal->runs - stage->last_run > st_trusted_runs(stage);
}

/* A stage that has never fit this deadline is assumed to need half of it, though no speculative call may take the other half. */
static void assume_recovery(const st_stage *stage, st_step *step, double deadline) {
    const double healthy = stage->recovery.healthy_latency;
    step->success_rate = 1;
    step->latency = st_times_median(&stage->own, step->latency); /* without aging */
    if (healthy > 0 && healthy <= deadline) {
        step->latency = fmin(step->latency, healthy);
    } else if (step->latency > ST_MIN_SHARE * deadline) {
        step->latency = deadline / 2;
        step->slowest = fmin(deadline, (double)ST_LONGEST_STAGE_NS);
    }
}

/* Sets a stage's slowest latency that fits the deadline, and whether it is erratic. */
static void describe_tail(const st_times *times, st_schedule *schedule, int32_t number) {
    int32_t within = times->count;
    if (within > 0 && times->sorted[within - 1] > (double)schedule->deadline) {
        within = st_times_within(times, (double)schedule->deadline);
        if (2 * within >= times->count && within <= times->count * 9 / 10) schedule->erratic |= st_bit(number);
    }
    schedule->steps[number].slowest = within > 0 ? times->sorted[within - 1] : 0;
}

void st_recovery_prepare(const st_causal *causal, st_schedule *schedule) {
    const uint64_t eligible = causal->optional & ~schedule->below_threshold;
    if (eligible == 0 || schedule->deadline <= 0) return;
    for (int32_t i = 0; i < schedule->count; i++) {
        const st_stage *stage = causal->stages[i];
        st_step *step = &schedule->steps[i];
        step->fastest = (double)stage->recovery.fastest;
        describe_tail(&stage->own, schedule, i);
        if (eligible & st_bit(i) && may_speculate(causal, stage)) schedule->may_speculate |= st_bit(i);
        if (eligible & st_bit(i) && is_probe_due(causal, i)) {
            schedule->probed |= st_bit(i);
            assume_recovery(stage, step, (double)schedule->deadline);
        }
        if (step->slowest < step->latency) step->slowest = step->latency;
    }
}

/* ---- learning ---- */

static void note_admission(st_causal *causal, int32_t number, int is_probe) {
    st_stage *stage = causal->stages[number];
    stage->recovery.admitted_run = causal->runs;
    if (is_probe) {
        stage->recovery.checked_at = causal->now;
        return;
    }
    stage->recovery.is_retried |= causal->runs - stage->last_run > st_trusted_runs(stage);
    stage->last_run = causal->runs;
}

void st_recovery_note_decisions(st_causal *causal, const st_schedule *schedule, uint64_t decided, uint64_t started) {
    const uint64_t admitted = decided & started & ~schedule->speculative;
    for (uint64_t rest = decided & ~causal->reached; rest != 0; rest &= rest - 1)
        causal->stages[st_lowest(rest)]->recovery.checked_at = causal->now; /* the wait for the first probe begins */
    causal->reached |= decided;
    causal->passed_over = (causal->passed_over | decided) & ~admitted;
    for (uint64_t rest = admitted; rest != 0; rest &= rest - 1)
        note_admission(causal, st_lowest(rest), (schedule->probed & st_bit(st_lowest(rest))) != 0);
}

/* A regular call has no safety margin, so its late abandonment says little about the stage. */
static void count_overruns(const st_causal *causal, int32_t number, const st_admission *admission, int is_abandoned, int64_t ns) {
    st_recovery *recovery = &causal->stages[number]->recovery;
    if (!st_is_overrun(causal, number, admission, ns)) {
        if (is_abandoned) recovery->overruns = 0;
        return;
    }
    if ((is_abandoned && admission->kind == ST_CALL_REGULAR) || admission->run < recovery->next_overrun_run) return;
    recovery->overruns += recovery->overruns < MAX_OVERRUNS;
    recovery->next_overrun_run = causal->runs + 1;
}

static void conclude_probe(st_stage *stage, int is_in_time, int64_t ns) {
    const int is_faster = (double)ns < ST_MIN_SHARE * st_times_median(&stage->own, 0);
    const int confirms = is_in_time && (is_faster || stage->failures != 0);
    stage->recovery.confirmations = confirms ? stage->recovery.confirmations + 1 : 0;
    if (stage->recovery.confirmations < RESTORING_PROBES) return;
    stage->recovery.confirmations = 0;
    if (is_faster) st_times_forget(&stage->own);
    stage->failures = 0;
    stage->outputs = RESTORING_PROBES;
}

void st_recovery_note_outcome(st_causal *causal, int32_t number, const st_admission *admission, st_causal_outcome outcome, int64_t ns) {
    st_stage *stage = causal->stages[number];
    st_recovery *recovery = &stage->recovery;
    const int is_in_time = outcome == ST_CAUSAL_USED && ns <= admission->left;
    count_overruns(causal, number, admission, outcome == ST_CAUSAL_LEFT_BEHIND, ns);
    if (admission->kind != ST_CALL_SPECULATIVE) {
        if (admission->kind == ST_CALL_PROBE || (recovery->is_retried && is_in_time)) conclude_probe(stage, is_in_time, ns);
        recovery->served_at = is_in_time ? causal->now : 0;
        recovery->served_budget = admission->budget;
        recovery->is_retried = 0;
        if (outcome <= ST_CAUSAL_FAILED) recovery->checked_at = causal->now; /* an abandoned call may have had too little time */
    }
    /* Calls that fail often do so at once, which would make the median too low. */
    if (!is_in_time || stage->failures != 0 || stage->own.count < MIN_RUNS_FOR_A_MEDIAN) return;
    const double median = fmax(st_times_median(&stage->own, 0), (double)(ns < recovery->fastest ? ns : recovery->fastest));
    if (recovery->healthy_latency == 0 || median < recovery->healthy_latency) recovery->healthy_latency = median;
}

/*
 * The reserve covers the 99.9th percentile of the required work, so an outage of a required stage would keep optional stages out for
 * thousands of runs. An outage is a streak of runs that are much slower than all since the last review. Isolated slow runs still count.
 */
void st_recovery_review_reserves(st_causal *causal) {
    const int64_t runs = causal->runs - causal->reviewed_run;
    if (causal->now - causal->reviewed_at < review_interval_ns || runs < MIN_RUNS_FOR_AN_OUTAGE) return;
    causal->reviewed_at = causal->now;
    causal->reviewed_run = causal->runs;
    for (uint64_t rest = causal->optional; rest != 0; rest &= rest - 1) {
        st_stage *stage = causal->stages[st_lowest(rest)];
        if (has_served_recently(causal, stage)) continue;
        const double recent = st_times_recent_max(&stage->rest, runs < ST_REST_TIMES ? (int32_t)runs : ST_REST_TIMES);
        st_times_remove_streaks(&stage->rest, recent / ST_MIN_SHARE, MIN_RUNS_FOR_AN_OUTAGE);
    }
}
