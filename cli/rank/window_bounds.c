/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* window_bounds.c - ties rank in row order in either direction, so counting them tells which ones are inside the window. */
#include "rank/window_bounds.h"

#include <math.h>
#include <string.h>

#include "rank/external_select.h"
#include "support/options.h"

typedef struct window {
    const st_rank_job *job;
    const st_external_select *narrowing;
    int64_t nans; /* beside those of the row */
} window;

static int64_t clamp(int64_t value, int64_t high) { return value < 0 ? 0 : value > high ? high : value; }

static int is_descending(const st_rank_job *job) { return job->kind == ST_WINDOW && job->descending; }

static int is_nan_first(const st_rank_job *job) {
    return job->nan_rule == ST_NAN_GREATEST ? is_descending(job) : job->nan_rule == ST_NAN_LEAST && !is_descending(job);
}

/* The window [*lo, *hi) of a row of n elements, which may have fewer than are wanted. */
static void whole_window(const st_rank_job *job, int64_t n, int64_t *lo, int64_t *hi) {
    const int64_t width = job->k < n ? job->k : n;
    *lo = job->kind == ST_MIDK ? (n - width) / 2 : clamp(job->lo, n);
    *hi = job->kind == ST_MIDK ? *lo + width : clamp(job->hi, n);
}

/* What of it are numbers, in its direction. */
static void number_window(const st_rank_job *job, int64_t numbers, int64_t nans, int64_t *lo, int64_t *hi) {
    const int64_t before = is_nan_first(job) ? nans : 0;
    whole_window(job, numbers + nans, lo, hi);
    *lo = clamp(*lo - before, numbers);
    *hi = clamp(*hi - before, numbers);
}

static int32_t list_ends(const void *argument, int64_t n, int is_guess, int64_t *ranks) {
    const window *wanted = argument;
    const int64_t nans = wanted->nans + (is_guess ? 0 : st_external_select_nans(wanted->narrowing));
    int64_t lo = 0, hi = 0;
    if (is_guess && wanted->job->kind == ST_WINDOW) return 0;
    number_window(wanted->job, n, nans, &lo, &hi);
    if (lo >= hi) return 0;
    ranks[0] = is_descending(wanted->job) ? n - hi : lo;
    ranks[1] = is_descending(wanted->job) ? n - 1 - lo : hi - 1;
    return ranks[1] > ranks[0] ? 2 : 1;
}

/* Numbers that rank before one that was found. */
static int64_t before(const st_rank_job *job, const st_narrowed *found, int64_t numbers) {
    return is_descending(job) ? numbers - found->before - found->same : found->before;
}

static void set_ends(const st_rank_job *job, const st_narrowed *found, int32_t count, int64_t numbers, int64_t nans, st_window_ends *ends) {
    const int64_t nan_start = is_nan_first(job) ? 0 : numbers;
    int64_t lo = 0, hi = 0;
    memset(ends, 0, sizeof *ends);
    whole_window(job, numbers + nans, &lo, &hi);
    ends->descending = is_descending(job);
    ends->nan_from = clamp(lo - nan_start, nans);
    ends->nan_to = clamp(hi - nan_start, nans);
    const int is_nan_last = hi > lo && hi > nan_start && hi <= nan_start + nans;
    number_window(job, numbers, nans, &lo, &hi);
    if (count > 0) {
        const st_narrowed *first = &found[ends->descending ? count - 1 : 0], *last = &found[ends->descending ? 0 : count - 1];
        ends->has_numbers = 1;
        ends->first = first->value;
        ends->first_rest = first->rest;
        ends->last = last->value;
        ends->last_rest = last->rest;
        ends->from = lo - before(job, first, numbers);
        ends->to = hi - before(job, last, numbers);
        if (job->ties && !is_nan_last) ends->to = last->same;
    }
    if (job->ties && is_nan_last) ends->nan_to = nans;
    ends->count = ends->nan_to - ends->nan_from;
    if (count > 0) ends->count += ends->to + before(job, &found[ends->descending ? 0 : count - 1], numbers) - lo;
}

int st_window_find(st_rank_job *job, const st_number_source *source, int64_t held, int64_t nans, st_window_ends *ends) {
    window wanted = {.job = job, .nans = nans};
    const st_external_select_options options = {.command = job->command,
                                                .context = job->context,
                                                .ranks = list_ends,
                                                .argument = &wanted,
                                                .max_ranks = 2,
                                                .is_counted = 1,
                                                .held = held + 1};
    st_external_select *narrowing = NULL;
    int status = st_external_select_open(&options, &narrowing);
    wanted.narrowing = narrowing;
    if (status == ST_CLI_OK) status = st_external_select_read(narrowing, source);
    if (status == ST_CLI_OK) {
        int32_t count = 0;
        const st_narrowed *found = st_external_select_found(narrowing, &count);
        set_ends(job, found, count, st_external_select_numbers(narrowing), nans + st_external_select_nans(narrowing), ends);
    }
    st_external_select_close(narrowing);
    return status;
}

/* Below 0 where the first number ranks before the second. */
static int compare(int descending, double a, uint32_t a_rest, double b, uint32_t b_rest) {
    const int order = a != b ? (a > b) - (a < b) : (a_rest > b_rest) - (a_rest < b_rest);
    return descending ? -order : order;
}

int st_window_takes(st_window_ends *ends, double value, uint32_t rest) {
    if (isnan(value)) {
        const int64_t at = ends->met_nan++;
        return at >= ends->nan_from && at < ends->nan_to;
    }
    if (!ends->has_numbers) return 0;
    const int after = compare(ends->descending, value, rest, ends->first, ends->first_rest);
    const int until = compare(ends->descending, value, rest, ends->last, ends->last_rest);
    const int is_after = after > 0 || (after == 0 && ends->met_first++ >= ends->from);
    const int is_until = until < 0 || (until == 0 && ends->met_last++ < ends->to);
    return is_after && is_until;
}
