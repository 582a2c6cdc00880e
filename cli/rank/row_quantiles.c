/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row_quantiles.c - quantiles of one row: the ranks that they need, and interpolation between those elements. */
#include "rank/row_quantiles.h"

#include <math.h>
#include <stdlib.h>

#include "rank/external_select.h"
#include "support/options.h"

/* ---- ranks ---------------------------------------------------------------------------------------------------------------- */

typedef struct place {
    int64_t below, above;
    double way;
} place;

static place place_of(const st_row_quantiles *quantiles, double q, int64_t n) {
    place found = {0};
    st_quantile_place(quantiles->method, q, n, &found.below, &found.above, &found.way); /* all of it was checked */
    return found;
}

/* The first of the first numbers stand for the row as they are: a share of them is a share of the row. */
static int32_t list_ranks(const void *argument, int64_t n, int is_guess, int64_t *ranks) {
    const st_row_quantiles *quantiles = argument;
    int32_t count = 0;
    (void)is_guess;
    for (int32_t i = 0; i < quantiles->count; i++) {
        const place at = place_of(quantiles, quantiles->sorted[i], n);
        if (count == 0 || at.below > ranks[count - 1]) ranks[count++] = at.below;
        if (at.above > ranks[count - 1]) ranks[count++] = at.above;
    }
    return count;
}

/* ---- between two numbers -------------------------------------------------------------------------------------------------- */

/* As integers of 64 bits, where both are: 1; ST_I64 or ST_U64 in *dtype. */
static int as_integers(const st_narrowed *below, const st_narrowed *above, uint64_t whole[2], st_dtype *dtype) {
    if (below->value < -0x1p63 || above->value >= 0x1p64 || below->value != floor(below->value) || above->value != floor(above->value))
        return 0;
    *dtype = above->value < 0x1p63 ? ST_I64 : ST_U64;
    if (*dtype == ST_U64 && below->value < 0) return 0;
    const st_narrowed *both[] = {below, above};
    for (int i = 0; i < 2; i++)
        whole[i] = (*dtype == ST_I64 ? (uint64_t)(int64_t)both[i]->value : (uint64_t)both[i]->value) + both[i]->rest;
    return 1;
}

/* Seconds and nanoseconds apart, so that neither rounds the other. */
static void between_dates(const st_narrowed *below, const st_narrowed *above, double way, double *value, uint32_t *rest) {
    const double seconds = (above->value - below->value) * way, whole = floor(seconds);
    double nanoseconds = below->rest + ((double)above->rest - below->rest) * way + (seconds - whole) * 1e9;
    const double carried = floor(nanoseconds / 1e9);
    nanoseconds = nearbyint(nanoseconds - carried * 1e9);
    *value = below->value + whole + carried + (nanoseconds >= 1e9);
    *rest = nanoseconds >= 1e9 ? 0 : (uint32_t)nanoseconds;
}

static void put_between(const st_row_quantiles *quantiles, const st_narrowed *below, const st_narrowed *above, double way, double *value,
                        uint32_t *rest) {
    uint64_t whole[2];
    st_dtype dtype = ST_F64;
    *rest = 0;
    if (way == 0 || way == 1 || (below->value == above->value && below->rest == above->rest)) {
        const st_narrowed *one = way == 0 ? below : above;
        *value = one->value;
        *rest = one->rest;
    } else if (quantiles->job->input.is_text && quantiles->job->input.options.text.cells == ST_CELLS_DATES) {
        between_dates(below, above, way, value, rest);
    } else if ((below->rest != 0 || above->rest != 0) && as_integers(below, above, whole, &dtype)) {
        st_quantile_between(dtype, &whole[0], &whole[1], way, ST_F64, value);
    } else {
        st_quantile_between(ST_F64, &below->value, &above->value, way, ST_F64, value);
    }
}

static const st_narrowed *at_rank(const st_narrowed *found, int32_t count, int64_t rank) {
    int32_t first = 0;
    while (count > 1) { /* found[first, first + count) has it */
        const int32_t half = count / 2;
        if (found[first + half].rank <= rank) {
            first += half;
            count -= half;
        } else {
            count = half;
        }
    }
    return &found[first];
}

static void put_row(const st_row_quantiles *quantiles, const st_narrowed *found, int32_t count, int64_t n, double *values,
                    uint32_t *rests) {
    for (int32_t i = 0; i < quantiles->count; i++) {
        const place at = place_of(quantiles, quantiles->q[i], n);
        put_between(quantiles, at_rank(found, count, at.below), at_rank(found, count, at.above), at.way, &values[i], &rests[i]);
    }
}

static void put_nan(const st_row_quantiles *quantiles, double *values, uint32_t *rests) {
    for (int32_t i = 0; i < quantiles->count; i++) {
        values[i] = (double)NAN;
        rests[i] = 0;
    }
}

/* ---- rows ----------------------------------------------------------------------------------------------------------------- */

/* held: numbers that may be held; 0: as many as fit in memory. */
static int narrow(st_row_quantiles *quantiles, const st_number_source *source, int64_t held, double *values, uint32_t *rests,
                  int64_t *numbers) {
    const st_external_select_options options = {.command = quantiles->job->command,
                                                .context = quantiles->job->context,
                                                .ranks = list_ranks,
                                                .argument = quantiles,
                                                .max_ranks = 2 * quantiles->count,
                                                .is_ended_by_nan = quantiles->nan == ST_QUANTILE_NAN_PROPAGATES,
                                                .held = held};
    st_external_select *narrowing = NULL;
    int status = st_external_select_open(&options, &narrowing);
    if (status == ST_CLI_OK) status = st_external_select_read(narrowing, source);
    if (status == ST_CLI_OK) {
        int32_t count = 0;
        const st_narrowed *found = st_external_select_found(narrowing, &count);
        const int is_nan = quantiles->nan == ST_QUANTILE_NAN_PROPAGATES && st_external_select_nans(narrowing) > 0;
        *numbers = st_external_select_numbers(narrowing);
        quantiles->nans += st_external_select_nans(narrowing);
        if (count == 0 || is_nan)
            put_nan(quantiles, values, rests);
        else
            put_row(quantiles, found, count, *numbers, values, rests);
    }
    st_external_select_close(narrowing);
    return status;
}

int st_quantile_of_source(st_row_quantiles *quantiles, const st_number_source *source, double *values, uint32_t *rests, int64_t *numbers) {
    return narrow(quantiles, source, 0, values, rests, numbers);
}

int st_quantile_of_numbers(st_row_quantiles *quantiles, const double *numbers, const uint32_t *with, int64_t count, double *values,
                           uint32_t *rests) {
    const int is_date = quantiles->job->input.is_text && quantiles->job->input.options.text.cells == ST_CELLS_DATES;
    if (with || is_date) {
        st_held_numbers held = {.all = {.count = count, .values = numbers, .rests = with}};
        const st_number_source source = st_held_numbers_source(&held);
        return narrow(quantiles, &source, count + 1, values, rests, &count);
    }
    st_quantile_request request;
    st_quantile_request_init(&request, 1, count, quantiles->count);
    request.dtype = ST_F64;
    request.method = quantiles->method;
    request.nan = ST_QUANTILE_NAN_REFUSED; /* there is none, and so none is looked for */
    request.device = "cpu";
    const st_status status = st_quantiles(quantiles->job->context, &request, numbers, quantiles->q, values);
    for (int32_t i = 0; i < quantiles->count; i++) {
        values[i] += 0.0; /* of both zeros the positive one */
        rests[i] = 0;
    }
    return status == ST_OK ? ST_CLI_OK : st_input_fail(quantiles->job->command, status);
}
