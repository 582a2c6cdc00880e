/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* learning.c - learns latencies and success rates from runs, and turns them into the estimates of a schedule. */
#include <math.h>
#include <stdio.h>

#include "base/fp_env.h"
#include "causal/graph.h"

/* A failing stage is probed at least once in 2^5 runs or ST_PROBE_INTERVAL_NS, and is fully restored by 8 successes in a row. */
enum { LONGEST_PROBE_INTERVAL_LOG2 = 5, RESTORING_SUCCESSES = 8 };

static int64_t bounded(int64_t ns) { return st_ns_between(ns, 0, ST_LONGEST_STAGE_NS); }

/* ---- latency ---- */

/* The median. Beyond the trusted runs it halves repeatedly, so that a stage that was slow is tried again. */
static double estimated_latency(const st_causal *causal, const st_stage *stage) {
    const double median = st_times_median(&stage->own, (double)bounded(stage->given.expected_ns));
    const int64_t age = causal->runs - stage->last_run, trusted = st_trusted_runs(stage);
    return age > trusted ? median * exp2(1 - (double)age / (double)trusted) : median;
}

/*
 * The 90th percentile, up to twice the estimate. Under sustained overload every call leaves the queue at the last moment, so a smaller
 * budget would spend the threads on calls that end up abandoned.
 */
int64_t st_graph_min_budget(const st_causal *causal, const st_schedule *schedule, int32_t number) {
    const st_stage *stage = causal->stages[number];
    if (schedule->speculative & st_bit(number)) return ST_CAUSAL_NEVER_WAIT;
    if (schedule->probed & st_bit(number)) return (int64_t)schedule->steps[number].latency;
    const double latency = estimated_latency(causal, stage);
    return (int64_t)(stage->own.count > 0 ? fmin(stage->own.sorted[stage->own.count * 9 / 10], 2 * latency) : latency);
}

/* ---- influence ---- */

/* Never 0, so that a stage that failed for a while can win the knapsack again. */
static double success_rate(const st_stage *stage) {
    return stage->failures == 0 ? 1 : (double)(stage->outputs + 1 - __builtin_popcountll(stage->failures)) / (stage->outputs + 1);
}

/* The interval between probes doubles with each recent failure. A successful probe is repeated at once. */
static int is_probe_due(const st_causal *causal, const st_stage *stage) {
    if (!(stage->failures & 1)) return stage->failures != 0;
    if (causal->now - stage->recovery.checked_at >= ST_PROBE_INTERVAL_NS) return 1;
    const int doublings = __builtin_popcountll(stage->failures) - 1;
    return causal->runs - stage->last_run >= INT64_C(1)
                                                 << (doublings < LONGEST_PROBE_INTERVAL_LOG2 ? doublings : LONGEST_PROBE_INTERVAL_LOG2);
}

/*
 * Writes the influence of each optional stage, and returns the stages below the threshold. A dependent counts once, however many paths lead
 * to it, and only if it can run itself. The failures of the stages in `probed` are disregarded.
 */
static uint64_t aggregate(const st_causal *causal, uint64_t probed, double *influences) {
    double worths[ST_CAUSAL_STAGES];
    uint64_t below = 0, excluded = 0;
    for (uint64_t open = causal->optional; open != 0; open &= ~st_bit(st_highest(open))) {
        const int32_t number = st_highest(open);
        const st_stage *stage = causal->stages[number];
        const double rate = probed & st_bit(number) ? 1 : success_rate(stage);
        double sum = stage->seen.effect;
        for (uint64_t rest = stage->needed_by & ~excluded; rest != 0; rest &= rest - 1) sum += worths[st_lowest(rest)];
        worths[number] = rate * stage->seen.effect;
        influences[number] = rate * sum;
        if (influences[number] >= causal->options.skip_threshold) continue;
        below |= st_bit(number);
        excluded |= st_bit(number) | stage->needed_by;
    }
    return below;
}

double st_graph_influence(const st_causal *causal, int32_t number) {
    double influences[ST_CAUSAL_STAGES] = {0};
    aggregate(causal, 0, influences);
    return influences[number];
}

void st_graph_weigh(const st_causal *causal, st_schedule *schedule) {
    double influences[ST_CAUSAL_STAGES];
    uint64_t probed = 0;
    schedule->below_threshold = aggregate(causal, 0, influences);
    for (uint64_t rest = causal->optional; rest != 0; rest &= rest - 1) {
        const int32_t number = st_lowest(rest);
        const st_stage *stage = causal->stages[number];
        st_step *step = &schedule->steps[number];
        step->effect = stage->seen.effect;
        step->success_rate = success_rate(stage);
        step->influence = influences[number];
        if (is_probe_due(causal, stage)) probed |= st_bit(number);
    }
    if (probed != 0 && schedule->below_threshold != 0) schedule->below_threshold = aggregate(causal, probed, influences);
}

/* ---- schedules ---- */

static void guess_required_work(const st_causal *causal, st_schedule *schedule) {
    double expected[ST_CAUSAL_STAGES] = {0}, after[ST_CAUSAL_STAGES];
    for (int32_t i = 0; i < causal->count; i++) expected[i] = (double)bounded(causal->stages[i]->given.expected_ns);
    st_schedule_required_paths(schedule, expected, after);
    for (int32_t i = 0; i < causal->count; i++) schedule->steps[i].rest_guess = after[i];
}

st_schedule st_graph_schedule(st_causal *causal, int64_t ceiling_ns, st_step *steps) {
    st_schedule schedule = {.steps = steps,
                            .count = causal->count,
                            .is_parallel = causal->is_parallel,
                            .waking = st_ns_between(causal->options.waking_ns, 0, ST_LONGEST_NS),
                            .deadline = st_ns_between(ceiling_ns, -ST_LONGEST_NS, ST_LONGEST_NS),
                            .optional = causal->optional,
                            .blocked = causal->blocked};
    causal->has_run = 1;
    for (int32_t i = 0; i < causal->count; i++) {
        const st_stage *stage = causal->stages[i];
        st_step *step = &steps[i];
        step->name = stage->name;
        step->waits = stage->waits;
        step->needs = stage->needs;
        step->latency = estimated_latency(causal, stage);
        step->rest = &stage->rest;
        step->effect = step->success_rate = step->influence = step->rest_guess = step->rest_delay = 0;
        step->fastest = step->slowest = 0;
    }
    if (causal->optional == 0) return schedule;
    causal->now = causal->clock();
    st_graph_weigh(causal, &schedule);
    st_recovery_prepare(causal, &schedule);
    if (steps[st_lowest(causal->optional)].rest->count == 0) guess_required_work(causal, &schedule);
    return schedule;
}

/* ---- learning ---- */

void st_graph_update_blocked(st_causal *causal, int32_t number) {
    const st_stage *stage = causal->stages[number];
    causal->blocked = stage->behind >= stage->max_abandoned ? causal->blocked | st_bit(number) : causal->blocked & ~st_bit(number);
}

/* A call that gave up counts as twice its duration. If it had too little time to finish anyway, it must not lower the median. */
static void learn_cut_short(st_stage *stage, int64_t ns) {
    const double median = st_times_median(&stage->own, 0);
    st_times_add(&stage->own, (double)ns < ST_MIN_SHARE * median ? (int64_t)median : bounded(2 * ns));
}

static void learn_time(const st_causal *causal, st_stage *stage, int64_t ns) {
    const int was_away = causal->runs - stage->last_run > st_trusted_runs(stage);
    if (was_away && (double)ns < ST_MIN_SHARE * st_times_median(&stage->own, 0)) st_times_forget(&stage->own); /* it is fast again */
    st_times_add(&stage->own, ns);
    stage->last_run = causal->runs;
}

static void learn_success(st_causal *causal, int32_t number, int has_failed) {
    st_stage *stage = causal->stages[number];
    stage->failures = stage->failures << 1 | (uint64_t)has_failed;
    stage->outputs += stage->outputs < 64;
    const int has_recovered = stage->failures != 0 && st_lowest(stage->failures) >= RESTORING_SUCCESSES;
    if (has_recovered && st_graph_influence(causal, number) < causal->options.skip_threshold) {
        stage->failures = 0;
        stage->outputs = RESTORING_SUCCESSES;
    }
}

void st_graph_record(st_causal *causal, int32_t number, const st_admission *admission, st_causal_outcome outcome, int64_t ns,
                     const char *message) {
    st_stage *stage = causal->stages[number];
    causal->has_run = 1;
    ns = bounded(ns);
    if (admission != NULL) st_recovery_note_outcome(causal, number, admission, outcome, ns);
    if (outcome < ST_CAUSAL_LEFT_BEHIND) learn_time(causal, stage, ns);
    if (outcome == ST_CAUSAL_RETURNED) st_times_add(&stage->own, ns);
    if (outcome == ST_CAUSAL_GAVE_UP) learn_cut_short(stage, ns);
    if (outcome != ST_CAUSAL_LEFT_BEHIND && outcome != ST_CAUSAL_GAVE_UP && ns < stage->recovery.fastest) stage->recovery.fastest = ns;
    if (outcome >= ST_CAUSAL_LEFT_BEHIND) {
        stage->seen.left_behind += outcome == ST_CAUSAL_LEFT_BEHIND;
        stage->behind += outcome == ST_CAUSAL_LEFT_BEHIND ? 1 : -(stage->behind > 0);
        st_graph_update_blocked(causal, number);
        return;
    }
    const int has_failed = outcome == ST_CAUSAL_FAILED;
    stage->seen.runs += stage->given.must != 0;
    stage->seen.used += !has_failed;
    stage->seen.failed += has_failed;
    learn_success(causal, number, has_failed);
    if (has_failed && message != NULL) snprintf(stage->seen.message, sizeof stage->seen.message, "%s", message);
}

void st_graph_count_run(st_causal *causal) {
    causal->runs++;
    st_recovery_review_reserves(causal);
}

void st_graph_finish(st_causal *causal, const st_schedule *schedule) {
    double ns[ST_CAUSAL_STAGES], after[ST_CAUSAL_STAGES];
    int64_t last = 0;
    for (int32_t i = 0; i < schedule->count; i++) {
        const st_step *step = &schedule->steps[i];
        ns[i] = (double)bounded(step->released - step->ready);
        if (step->released > last) last = step->released;
    }

    const int64_t extra = bounded(schedule->now - last); /* the time since the last stage was due */
    st_schedule_required_paths(schedule, ns, after);
    for (uint64_t rest = causal->optional; rest != 0; rest &= rest - 1)
        st_times_add(&causal->stages[st_lowest(rest)]->rest, (int64_t)after[st_lowest(rest)] + extra);
    st_graph_count_run(causal);
}

st_status st_causal_record(st_causal *causal, int32_t number, st_causal_outcome outcome, int64_t ns, const char *message) {
    ST_PLAIN_FLOATS;
    const st_status status = st_graph_check_number(causal, number);
    if (status != ST_OK) return status;
    if ((unsigned)outcome > ST_CAUSAL_GAVE_UP)
        return st_fail(ST_E_ARGUMENT, "outcome: %d; give ST_CAUSAL_USED to ST_CAUSAL_GAVE_UP", (int)outcome);
    const int64_t ran_ns = outcome == ST_CAUSAL_LEFT_BEHIND ? 0 : ns;
    st_graph_lock(causal);
    st_graph_record(causal, number, NULL, outcome, ran_ns, message != NULL ? message : "");
    st_graph_unlock(causal);
    return ST_OK;
}
