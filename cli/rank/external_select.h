/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * external_select.h - selects ranks from a row that does not fit in memory. This takes one pass if the row's distribution is stable, and
 * two or three otherwise.
 */
#ifndef ST_CLI_RANK_EXTERNAL_SELECT_H
#define ST_CLI_RANK_EXTERNAL_SELECT_H

#include <stdint.h>

#include "spiraltorch/spiraltorch.h"
#include "text/number_source.h"

/* Which ranks are wanted. */
typedef struct st_external_select_options {
    const char *command; /* for error messages */
    st_context *context;
    /*
     * Writes the wanted ranks among n numbers, ascending and at most max_ranks, and returns their count. If is_guess is set, the first n
     * numbers stand for a row of unknown length, and returning 0 means that its ranks are unknown too.
     */
    int32_t (*ranks)(const void *argument, int64_t n, int is_guess, int64_t *ranks);
    const void *argument;
    int32_t max_ranks;
    int32_t is_counted;      /* compute st_narrowed.before and .same */
    int32_t is_ended_by_nan; /* no result is needed for a row that contains NaN */
    int64_t held;            /* maximum numbers in memory; 0 for 2^20 */
} st_external_select_options;

typedef struct st_narrowed {
    double value; /* -0 is reported as +0 */
    uint32_t rest;
    int64_t rank;
    int64_t before; /* count of smaller numbers in the row */
    int64_t same;   /* count of equal numbers, including this one */
} st_narrowed;

typedef struct st_external_select st_external_select;

/* These print errors, and return an exit status or ST_CLI_OK. st_external_select_close is safe at any time, and accepts NULL. */
int st_external_select_open(const st_external_select_options *options, st_external_select **narrowing);
void st_external_select_close(st_external_select *narrowing);

/* Makes one or more passes over the row. NaNs are counted, but have no rank. */
int st_external_select_read(st_external_select *narrowing, const st_number_source *source);

/* Results: the count of numbers, the count of NaNs, and the element at each rank. options.ranks may call the first two. */
int64_t st_external_select_numbers(const st_external_select *narrowing);
int64_t st_external_select_nans(const st_external_select *narrowing);
const st_narrowed *st_external_select_found(const st_external_select *narrowing, int32_t *count);

#endif
