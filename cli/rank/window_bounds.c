/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* window_bounds.c - ties rank in row order in either direction, so counting them tells which ones are inside the window. */
#include "rank/window_bounds.h"

#include <math.h>
#include <string.h>

#include "support/options.h"

typedef struct window {
    const st_rank_job *job;
    int64_t nans; /* NaNs that the caller counted separately, in addition to those in the source */
} window;

static int64_t clamp(int64_t value, int64_t high) { return value < 0 ? 0 : value > high ? high : value; }

static int is_descending(const st_rank_job *job) { return job->kind == ST_WINDOW && job->descending; }

static int is_nan_first(const st_rank_job *job) {
    return job->nan_rule == ST_NAN_GREATEST ? is_descending(job) : job->nan_rule == ST_NAN_LEAST && !is_descending(job);
}

/* Computes the requested rank window [*lo, *hi) for a row of n elements, including NaNs. The window is clipped if the row is too short. */
static void whole_window(const st_rank_job *job, int64_t n, int64_t *lo, int64_t *hi) {
    const int64_t width = job->k < n ? job->k : n;
    *lo = job->kind == ST_MIDK ? (n - width) / 2 : clamp(job->lo, n);
    *hi = job->kind == ST_MIDK ? *lo + width : clamp(job->hi, n);
}

/* Computes the part of the window that holds non-NaN elements, as ranks [*lo, *hi) among only those, in the job's sort direction. */
static void number_window(const st_rank_job *job, int64_t numbers, int64_t nans, int64_t *lo, int64_t *hi) {
    const int64_t before = is_nan_first(job) ? nans : 0;
    whole_window(job, numbers + nans, lo, hi);
    *lo = clamp(*lo - before, numbers);
    *hi = clamp(*hi - before, numbers);
}

static void choose_ends(void *argument, int64_t numbers, int64_t nans, int64_t *ranks) {
    const window *wanted = argument;
    int64_t lo = 0, hi = 0;
    number_window(wanted->job, numbers, wanted->nans + nans, &lo, &hi);
    if (lo >= hi) return;
    ranks[0] = is_descending(wanted->job) ? numbers - hi : lo;
    ranks[1] = is_descending(wanted->job) ? numbers - 1 - lo : hi - 1;
}

/* Returns how many non-NaN elements rank strictly before the value `found`, in the job's sort direction. */
static int64_t before(const st_rank_job *job, const st_ranked_element *found, int64_t numbers) {
    return is_descending(job) ? numbers - found->smaller - found->equal : found->smaller;
}

static void set_ends(const st_rank_job *job, const st_ranked_element found[2], int64_t numbers, int64_t nans, st_window_ends *ends) {
    const int64_t nan_start = is_nan_first(job) ? 0 : numbers;
    int64_t lo = 0, hi = 0;
    memset(ends, 0, sizeof *ends);
    whole_window(job, numbers + nans, &lo, &hi);
    ends->descending = is_descending(job);
    ends->nan_from = clamp(lo - nan_start, nans);
    ends->nan_to = clamp(hi - nan_start, nans);
    const int is_nan_last = hi > lo && hi > nan_start && hi <= nan_start + nans;
    number_window(job, numbers, nans, &lo, &hi);
    const st_ranked_element *first = &found[ends->descending], *last = &found[!ends->descending];
    ends->has_numbers = first->rank >= 0;
    if (ends->has_numbers) {
        ends->first = st_ranked_value(first);
        ends->first_rest = first->remainder;
        ends->last = st_ranked_value(last);
        ends->last_rest = last->remainder;
        ends->from = lo - before(job, first, numbers);
        ends->to = hi - before(job, last, numbers);
        if (job->ties && !is_nan_last) ends->to = last->equal;
    }
    if (job->ties && is_nan_last) ends->nan_to = nans;
    ends->count = ends->nan_to - ends->nan_from;
    if (ends->has_numbers) ends->count += ends->to + before(job, last, numbers) - lo;
}

int st_window_find(const st_rank_job *job, const st_number_source *source, int64_t nans, st_window_ends *ends) {
    static const double middle = 0.5;
    window wanted = {.job = job, .nans = nans};
    const st_quantile_stream_options options = {
        .count = 1, .q = &middle, .nan = ST_QUANTILE_NAN_OMITTED, .choose_ranks = choose_ends, .user = &wanted};
    st_ranked_element found[2];
    int64_t numbers = 0, row_nans = 0;
    const int status = st_number_source_select(source, job->command, job->context, options, found, &numbers, &row_nans);
    if (status == ST_CLI_OK) set_ends(job, found, numbers, nans + row_nans, ends);
    return status;
}

/* Compares (a, a_rest) with (b, b_rest). Returns a negative number if the first ranks earlier, positive if later, and 0 for a tie. */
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
