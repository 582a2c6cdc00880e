/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * admission.c - decides whether an optional stage starts, and how long it may run.
 *
 * A stage starts if it belongs to the set of undecided stages with the greatest total effect that fits before the deadline. This is a
 * knapsack problem with precedence constraints and at most 12 items, solved exactly by branch and bound. A serial graph adds up latencies,
 * and a parallel graph takes the critical path. For example, with 10 ms left and an edge from b to c that c can do without:
 *
 *     a (6 ms, effect 3)
 *     b (5 ms, effect 1) --> c (7 ms, effect 2)
 *
 * A serial graph runs only a. A parallel graph runs a and c, and skips b because the path through b and c takes 12 ms.
 *
 * The search uses each stage's own effect. Aggregated influence would count a dependent twice.
 *
 * An estimate can be wrong: the stage may have recovered from an outage, or be fast for some requests. So a stage that is left out still
 * starts, speculatively, if there is time that no other stage needs. With 50 ms left in a serial graph:
 *
 *     a (median 1,000 ms) --> b (median 10 ms, at most 15 ms)
 *
 * a is abandoned after 30 ms. That leaves 15 ms for b, and a tenth of the time as a safety margin.
 */
#include <math.h>

#include "causal/schedule.h"

static const double late_share = 0.001; /* the share of runs that one optional stage may make late */
static const double margin_share = 0.1; /* the share of the time left that a speculative call leaves unused */

static double worth(const st_step *step) { return step->effect * step->success_rate; }
static double rest_delay(const st_step *step) { return step->rest_delay > 0 ? step->rest_delay : 0; }

/* The time to reserve for required work. Few runs need more than this and yet less than `left`; those that need more are late anyway. */
static double time_to_reserve(const st_step *step, double left) {
    const st_times *rest = step->rest;
    if (rest->count == 0) return step->rest_guess > 0 ? 2 * step->rest_guess : left / 2;
    const int32_t within = rest->sorted[rest->count - 1] <= left ? rest->count : st_times_within(rest, left);
    const int32_t index = within - 1 - (int32_t)(late_share * rest->count);
    return index < 0 ? left : rest->sorted[index] * (1 + 1.0 / rest->count); /* a small sample understates the tail */
}

/* How long a stage may run if it starts `left` before the deadline. May be negative. */
static double time_available(const st_schedule *schedule, const st_step *step, double left) {
    left -= rest_delay(step);
    return left - time_to_reserve(step, left) - (double)schedule->waking;
}

/* The same, or 0 if that is too short for the stage's estimated latency. */
static double budget_of(const st_schedule *schedule, const st_step *step, double left) {
    const double budget = time_available(schedule, step, left);
    return budget >= 1 && budget >= ST_MIN_SHARE * step->latency ? budget : 0;
}

static uint64_t candidates(const st_schedule *schedule) {
    return schedule->optional & ~(schedule->decided | schedule->below_threshold | schedule->blocked | schedule->rejected);
}

/* Everything that does not depend on the other candidates. */
static st_causal_fate admit_alone(const st_schedule *schedule, int32_t number, int64_t *budget) {
    const st_step *step = &schedule->steps[number];
    if (schedule->rejected & st_bit(number)) return ST_CAUSAL_SKIP_REJECTED;
    if (schedule->below_threshold & st_bit(number)) return ST_CAUSAL_SKIP_THRESHOLD;
    if (step->needs & ~schedule->used) return ST_CAUSAL_SKIP_INPUT;
    if (schedule->blocked & st_bit(number)) return ST_CAUSAL_SKIP_MAX_ABANDONED;
    *budget = (int64_t)budget_of(schedule, step, (double)(schedule->deadline - schedule->now));
    return *budget > 0 ? ST_CAUSAL_FATE_USED : ST_CAUSAL_SKIP_TIME;
}

/* ---- serial graphs ---- */

typedef struct item {
    uint64_t bit, needs;
    double time, worth, worth_from_here;
} item;

typedef struct selection {
    double worth;
    uint64_t available; /* the selected stages, and those that were used before */
} selection;

/* Raises *best to the greatest worth of `so_far` plus some of the items from `next` on. */
static void search_sums(const item *next, const item *end, uint64_t available, double time, double so_far, selection *best) {
    if (so_far > best->worth) *best = (selection){so_far, available};
    for (; next < end && so_far + next->worth_from_here > best->worth; next++)
        if (next->time <= time && (next->needs & ~available) == 0)
            search_sums(next + 1, end, available | next->bit, time - next->time, so_far + next->worth, best);
}

/* Writes the candidates other than `number` to the items just before `end`, and returns the first. */
static item *list_others(const st_schedule *schedule, int32_t number, item *end) {
    item *first = end;
    double sum = 0;
    for (uint64_t later = candidates(schedule) & ~st_bit(number); later != 0; later &= ~first->bit) {
        const st_step *other = &schedule->steps[st_highest(later)];
        sum += worth(other);
        *--first = (item){st_bit(st_highest(later)), other->needs, other->latency, worth(other), sum};
    }
    return first;
}

/* The time that the optional stages from `step` on can typically share. */
static double time_to_share(const st_schedule *schedule, const st_step *step) {
    return (double)(schedule->deadline - schedule->now) - st_times_median(step->rest, step->rest_guess) - rest_delay(step);
}

static st_causal_fate admit_serial(const st_schedule *schedule, int32_t number) {
    const st_step *step = &schedule->steps[number];
    const double time = time_to_share(schedule, step);
    if (step->latency > time) return ST_CAUSAL_SKIP_TIME;
    item items[ST_CAUSAL_OPTIONAL], *const end = items + ST_CAUSAL_OPTIONAL, *const first = list_others(schedule, number, end);
    selection best = {0};
    search_sums(first, end, schedule->used | st_bit(number), time - step->latency, worth(step), &best);
    const double best_with = best.worth;
    search_sums(first, end, schedule->used, time, 0, &best);
    return best.worth <= best_with ? ST_CAUSAL_FATE_USED : ST_CAUSAL_SKIP_DISPLACED;
}

/* The later stages that are expected to run, if stage `number` runs or if it does not. */
static uint64_t best_serial_set(const st_schedule *schedule, int32_t number, int runs) {
    const st_step *step = &schedule->steps[number];
    item items[ST_CAUSAL_OPTIONAL], *const end = items + ST_CAUSAL_OPTIONAL, *const first = list_others(schedule, number, end);
    double time = time_to_share(schedule, step) - (runs ? step->latency : 0);
    selection best = {-1, 0};
    search_sums(first, end, schedule->used | (runs ? st_bit(number) : 0), time, 0, &best);
    /* The search ignores stages without an effect, but admission runs them where they fit. */
    for (const item *each = first; each < end; each++) time -= best.available & each->bit ? each->time : 0;
    for (const item *each = first; each < end; each++) {
        if (best.available & each->bit || each->time > time || each->needs & ~best.available) continue;
        best.available |= each->bit;
        time -= each->time;
    }
    return best.available & candidates(schedule);
}

/* ---- parallel graphs. Times here count from the schedule's present. ---- */

typedef struct path_search {
    const st_schedule *schedule;
    uint64_t candidates, best_set;
    double left, best_worth;
    double ends[ST_CAUSAL_STAGES], worth_from[ST_CAUSAL_STAGES];
} path_search;

static double latest(const double *ends, uint64_t stages) {
    double last = 0;
    for (; stages != 0; stages &= stages - 1)
        if (ends[st_lowest(stages)] > last) last = ends[st_lowest(stages)];
    return last;
}

/* A rough chance of finishing. It falls from one half, if the budget is just below the median latency, to 0 at the least share. */
static double chance(const st_step *step, double budget) {
    return budget >= step->latency ? 1 : (budget / step->latency - ST_MIN_SHARE) / (1 - ST_MIN_SHARE) / 2;
}

/* Tries the stages in `open` in order, each with and then without it. Ties therefore go to running a stage. */
static void search_paths(path_search *search, uint64_t open, uint64_t available, uint64_t chosen, double so_far) {
    for (; open != 0; open &= open - 1) {
        const int32_t number = st_lowest(open);
        const st_step *step = &search->schedule->steps[number];
        if (so_far + search->worth_from[number] <= search->best_worth) return;
        const double start = latest(search->ends, step->waits);
        const int is_possible = search->candidates & st_bit(number) && (step->needs & ~available) == 0;
        const double budget = is_possible ? budget_of(search->schedule, step, search->left - start) : 0;
        if (budget > 0) {
            const int fits = step->latency <= budget;
            search->ends[number] = start + (fits ? step->latency : budget);
            search_paths(search, open & (open - 1), fits ? available | st_bit(number) : available, chosen | st_bit(number),
                         so_far + worth(step) * chance(step, budget));
        }
        search->ends[number] = search->schedule->optional & st_bit(number) ? start : start + step->latency;
    }
    if (so_far <= search->best_worth) return;
    search->best_worth = so_far;
    search->best_set = chosen;
}

static uint64_t best_set(const st_schedule *schedule) {
    path_search search = {schedule, candidates(schedule), .left = (double)(schedule->deadline - schedule->now), .best_worth = -1};
    double sum = 0;
    for (int32_t i = schedule->count - 1; i >= 0; i--) {
        const st_step *step = &schedule->steps[i];
        if (search.candidates & st_bit(i)) sum += worth(step);
        search.worth_from[i] = sum;
        if (!(schedule->running & st_bit(i))) continue;
        const double end = (double)(step->start - schedule->now) + step->latency, due = search.left - (double)step->reserve;
        search.ends[i] = schedule->optional & st_bit(i) && due < end ? due : end;
    }
    const uint64_t available = schedule->used | (schedule->running & ~schedule->rejected);
    search_paths(&search, st_schedule_all(schedule) & ~schedule->decided, available, 0, 0);
    return search.best_set;
}

/*
 * A stuck stage must not use up the time of a more valuable stage that waits for it but can do without it. The two split the slack of
 * their path. Returns the shortened budget.
 */
static double share_slack(const st_schedule *schedule, int32_t number, uint64_t chosen, double budget) {
    const st_step *own = &schedule->steps[number];
    uint64_t downstream = st_bit(number), dependent = st_bit(number);
    double ends[ST_CAUSAL_STAGES];
    if (own->latency == 0) return budget; /* nothing is known about it yet */
    ends[number] = own->latency;
    for (int32_t i = number + 1; i < schedule->count; i++) {
        const st_step *step = &schedule->steps[i];
        if (!(step->waits & downstream)) continue;
        const double start = latest(ends, step->waits & downstream);
        downstream |= st_bit(i);
        if (step->needs & dependent) dependent |= st_bit(i);
        ends[i] = (chosen | ~schedule->optional) & st_bit(i) ? start + step->latency : start;
        if (!(chosen & ~dependent & st_bit(i)) || step->influence <= own->influence) continue;
        const double slack = budget_of(schedule, step, (double)(schedule->deadline - schedule->now) - start) - step->latency;
        if (slack > 0 && own->latency + slack / 2 < budget) budget = own->latency + slack / 2;
    }
    return budget;
}

static st_causal_fate admit_parallel(const st_schedule *schedule, int32_t number, uint64_t *best, int64_t *budget) {
    if (*best == ST_NOT_SEARCHED) *best = best_set(schedule);
    if (!(*best & st_bit(number))) return ST_CAUSAL_SKIP_DISPLACED;
    *budget = (int64_t)share_slack(schedule, number, *best, (double)*budget);
    return ST_CAUSAL_FATE_USED;
}

/* ---- calls that are likely to be abandoned: speculative calls, probes, and calls of erratic stages ---- */

/* The optional stages that are expected to run, if stage `number` runs or if it does not. */
static uint64_t chosen_stages(const st_schedule *schedule, int32_t number, int runs, uint64_t *best) {
    if (!schedule->is_parallel) return best_serial_set(schedule, number, runs);
    if (*best == ST_NOT_SEARCHED) *best = best_set(schedule);
    return *best;
}

/* How long a stage may run so that the chosen stages after it still fit, at their slowest latencies or else at their estimated ones. */
static double spare_time(const st_schedule *schedule, int32_t number, uint64_t chosen, int at_slowest) {
    const double left = (double)(schedule->deadline - schedule->now);
    double ends[ST_CAUSAL_STAGES], spare = time_available(schedule, &schedule->steps[number], left);
    uint64_t downstream = st_bit(number);
    ends[number] = 0;
    for (int32_t i = number + 1; i < schedule->count; i++) {
        const st_step *step = &schedule->steps[i];
        if (!(step->waits & downstream)) continue;
        const double start = latest(ends, step->waits & downstream), latency = at_slowest ? step->slowest : step->latency;
        downstream |= st_bit(i);
        ends[i] = (chosen | ~schedule->optional) & st_bit(i) ? start + latency : start;
        if (chosen & st_bit(i)) spare = fmin(spare, time_available(schedule, step, left - start) - latency);
    }
    return at_slowest ? spare - margin_share * fabs(left) : spare;
}

/* How many later stages wait for this one and could speculate in the same spare time. */
static int count_later_speculators(const st_schedule *schedule, int32_t number, uint64_t chosen) {
    const uint64_t speculators = candidates(schedule) & schedule->may_speculate & ~chosen;
    const uint64_t available = schedule->used | schedule->running | chosen;
    uint64_t downstream = st_bit(number);
    int count = 0;
    for (int32_t i = number + 1; i < schedule->count; i++) {
        const st_step *step = &schedule->steps[i];
        if (!(step->waits & downstream)) continue;
        downstream |= st_bit(i);
        count += speculators & st_bit(i) && (step->needs & ~available) == 0;
    }
    return count;
}

/* The budget of a stage that was left out, or 0. If the stage has ever fit the deadline, it needs at least the time that it took then. */
static int64_t speculative_budget(const st_schedule *schedule, int32_t number, uint64_t *best) {
    const st_step *step = &schedule->steps[number];
    const uint64_t chosen = chosen_stages(schedule, number, 0, best);
    const double budget = spare_time(schedule, number, chosen, 1) / (1 + count_later_speculators(schedule, number, chosen));
    if (budget < step->fastest && step->fastest <= time_available(schedule, step, (double)schedule->deadline)) return 0;
    return budget > (double)schedule->waking ? (int64_t)budget : 0;
}

/* A probe gets the spare time, but at least its assumed latency and half of the slack that it shares with the chosen stages. */
static int64_t probe_budget(const st_schedule *schedule, int32_t number, uint64_t *best, int64_t budget) {
    const uint64_t chosen = chosen_stages(schedule, number, 1, best);
    const double latency = schedule->steps[number].latency, slack = fmax(spare_time(schedule, number, chosen, 0) - latency, 0);
    return (int64_t)fmin((double)budget, fmax(spare_time(schedule, number, chosen, 1), latency + slack / 2));
}

/*
 * A call that takes much longer than any that has fit the deadline will probably miss it too, so it must not use up the time of the chosen
 * stages. An erratic stage therefore gets the budget of a probe, but enough for the calls that did fit.
 */
static int64_t erratic_budget(const st_schedule *schedule, int32_t number, uint64_t *best, int64_t budget) {
    const double needed = schedule->steps[number].slowest / ST_MIN_SHARE;
    if (needed >= (double)budget || (chosen_stages(schedule, number, 1, best) & ~st_bit(number)) == 0) return budget;
    return (int64_t)fmax((double)probe_budget(schedule, number, best, budget), needed);
}

st_causal_fate st_admit(st_schedule *schedule, int32_t number, uint64_t *best, int64_t *budget) {
    st_causal_fate fate = admit_alone(schedule, number, budget);
    if (fate == ST_CAUSAL_FATE_USED)
        fate = schedule->is_parallel ? admit_parallel(schedule, number, best, budget) : admit_serial(schedule, number);
    if (fate == ST_CAUSAL_FATE_USED && schedule->probed & st_bit(number))
        *budget = probe_budget(schedule, number, best, *budget);
    else if (fate == ST_CAUSAL_FATE_USED && schedule->erratic & st_bit(number))
        *budget = erratic_budget(schedule, number, best, *budget);
    if ((fate != ST_CAUSAL_SKIP_TIME && fate != ST_CAUSAL_SKIP_DISPLACED) || !(schedule->may_speculate & st_bit(number))) return fate;
    *budget = speculative_budget(schedule, number, best);
    if (*budget == 0) return fate;
    schedule->speculative |= st_bit(number);
    return ST_CAUSAL_FATE_USED;
}
