/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row_quantiles.c - quantiles of exact numbers: the library selects, and dates and 64-bit integers are interpolated here. */
#include "rank/row_quantiles.h"

#include <math.h>
#include <stdlib.h>

#include "support/options.h"
#include "support/parallel_tasks.h"
#include "text/element_numbers.h"

/* ---- between two numbers -------------------------------------------------------------------------------------------------- */

static const double NS_PER_SECOND = 1e9;

/* `rest` is what the double cannot hold: the low part of a 64-bit integer, or the nanoseconds of a date whose `value` is in seconds. */
typedef struct exact_number {
    double value;
    uint32_t rest;
} exact_number;

static int has_dates(const st_row_quantiles *quantiles) {
    return quantiles->job->input.is_text && quantiles->job->input.options.text.cells == ST_CELLS_DATES;
}

/*
 * Converts two numbers, below <= above, to 64-bit integers in whole[0] and whole[1], and sets *dtype to ST_I64 or ST_U64. Returns 1, or 0
 * if either is not an integer or neither type can hold both.
 */
static int as_integers(const exact_number *below, const exact_number *above, uint64_t whole[2], st_dtype *dtype) {
    if (below->value < -0x1p63 || above->value >= 0x1p64 || below->value != floor(below->value) || above->value != floor(above->value))
        return 0;

    *dtype = above->value < 0x1p63 ? ST_I64 : ST_U64;
    if (*dtype == ST_U64 && below->value < 0) return 0;

    st_number_to_element(below->value, below->rest, *dtype, &whole[0]);
    st_number_to_element(above->value, above->rest, *dtype, &whole[1]);
    return 1;
}

/*
 * Interpolates linearly between two dates, with `way` from 0 (below) to 1 (above). Seconds and nanoseconds are interpolated separately,
 * because one double cannot hold a Unix time to the nanosecond.
 */
static void interpolate_dates(const exact_number *below, const exact_number *above, double way, double *value, uint32_t *rest) {
    const double seconds = (above->value - below->value) * way;
    const double whole = floor(seconds);
    double nanoseconds = below->rest + ((double)above->rest - below->rest) * way + (seconds - whole) * NS_PER_SECOND;

    const double carried = floor(nanoseconds / NS_PER_SECOND);
    nanoseconds = nearbyint(nanoseconds - carried * NS_PER_SECOND);

    /* Rounding can produce a full second, which carries once more. */
    *value = below->value + whole + carried + (nanoseconds >= NS_PER_SECOND);
    *rest = nanoseconds >= NS_PER_SECOND ? 0 : (uint32_t)nanoseconds;
}

static void interpolate_exact(const st_row_quantiles *quantiles, const exact_number *below, const exact_number *above, double way,
                              double *value, uint32_t *rest) {
    uint64_t whole[2];
    st_dtype dtype = ST_F64;
    *rest = 0;

    if (way == 0 || way == 1 || (below->value == above->value && below->rest == above->rest)) {
        /* No interpolation is needed, so the result is an input number, with its rest. */
        const exact_number *one = way == 0 ? below : above;
        *value = one->value;
        *rest = one->rest;
    } else if (has_dates(quantiles)) {
        interpolate_dates(below, above, way, value, rest);
    } else if ((below->rest != 0 || above->rest != 0) && as_integers(below, above, whole, &dtype)) {
        /* A double would round at least one of the two integers, so interpolate from their exact values. */
        st_quantile_between(dtype, &whole[0], &whole[1], way, ST_F64, value);
    } else {
        st_quantile_between(ST_F64, &below->value, &above->value, way, ST_F64, value);
    }
}

/* ---- rows ----------------------------------------------------------------------------------------------------------------- */

void st_quantile_set_nan(const st_row_quantiles *quantiles, double *values, uint32_t *rests) {
    for (int32_t i = 0; i < quantiles->count; i++) {
        values[i] = (double)NAN;
        rests[i] = 0;
    }
}

static int stream_quantiles(const st_row_quantiles *quantiles, const st_number_source *source, double *values, uint32_t *rests,
                            int64_t *numbers, int64_t *nans) {
    const st_rank_job *job = quantiles->job;
    const st_quantile_stream_options options = {
        .count = quantiles->count, .q = quantiles->q, .method = quantiles->method, .nan = quantiles->nan};

    st_ranked_element *pairs = st_job_allocate(job, quantiles->count, 2 * sizeof *pairs);
    const int status = pairs ? st_number_source_select(source, job->command, job->context, options, pairs, numbers, nans) : ST_CLI_FAILED;

    /* Interpolate between the two elements around each quantile. If none were selected (rank < 0), the quantiles stay NaN. */
    st_quantile_set_nan(quantiles, values, rests);
    for (int64_t i = 0; status == ST_CLI_OK && i < quantiles->count && pairs[0].rank >= 0; i++) {
        const exact_number below = {st_ranked_value(&pairs[2 * i]), pairs[2 * i].remainder};
        const exact_number above = {st_ranked_value(&pairs[2 * i + 1]), pairs[2 * i + 1].remainder};
        int64_t ranks[2];
        double way = 0;
        (void)st_quantile_place(quantiles->method, quantiles->q[i], *numbers, &ranks[0], &ranks[1], &way); /* the stream checked these */
        interpolate_exact(quantiles, &below, &above, way, &values[i], &rests[i]);
    }

    free(pairs);
    return status;
}

int st_quantile_of_source(st_row_quantiles *quantiles, const st_number_source *source, double *values, uint32_t *rests, int64_t *numbers) {
    int64_t nans = 0;
    const int status = stream_quantiles(quantiles, source, values, rests, numbers, &nans);
    quantiles->nans += nans;
    return status;
}

/* ---- groups --------------------------------------------------------------------------------------------------------------- */

typedef struct group_results {
    const st_row_quantiles *quantiles;
    const st_group_range *groups;
    double *values;
    uint32_t *rests;
} group_results;

static int has_rests(const st_number_block *numbers) {
    for (int64_t i = 0; numbers->rests && i < numbers->count; i++)
        if (numbers->rests[i] != 0) return 1;
    return 0;
}

/*
 * Finishes the groups in [first, last). Those with dates, or with integers that a double would round, are computed exactly here. The others
 * already have their values from st_group_quantiles.
 */
static int finish_groups(void *argument, int64_t first, int64_t last) {
    const group_results *run = argument;
    const int32_t count = run->quantiles->count;
    int status = ST_CLI_OK;

    for (int64_t group = first; group < last && status == ST_CLI_OK; group++) {
        st_held_numbers held = st_group_range_numbers(run->groups, group);
        double *values = run->values + group * count;
        uint32_t *rests = run->rests + group * count;

        if (has_dates(run->quantiles) || has_rests(&held.all)) {
            const st_number_source source = st_held_numbers_source(&held);
            int64_t numbers, nans;
            status = stream_quantiles(run->quantiles, &source, values, rests, &numbers, &nans);
            continue;
        }

        for (int32_t i = 0; i < count; i++) {
            values[i] += 0.0; /* -0 becomes +0 */
            rests[i] = 0;
        }
    }
    return status;
}

int st_quantile_of_groups(const st_row_quantiles *quantiles, const st_group_range *groups, double *values, uint32_t *rests) {
    const st_rank_job *job = quantiles->job;
    st_quantile_request request;
    st_quantile_request_init(&request, groups->count, 0, quantiles->count);
    request.dtype = ST_F64;
    request.method = quantiles->method;

    /* Compute all groups in double precision at once, except for dates, which finish_groups computes from scratch. */
    const st_status status =
        has_dates(quantiles) ? ST_OK : st_group_quantiles(job->context, &request, groups->offsets, groups->values, quantiles->q, values);
    if (status != ST_OK) return st_input_fail(job->command, status);

    group_results run = {quantiles, groups, values, rests};
    return st_cli_run_slices(job->context, groups->count, st_group_range_slice(groups), finish_groups, &run);
}
