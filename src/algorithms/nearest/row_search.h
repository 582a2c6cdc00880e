/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row_search.h - the arguments of a search, for modules that supply its rows or answer some of its queries in another way. */
#ifndef ST_NEAREST_ROW_SEARCH_H
#define ST_NEAREST_ROW_SEARCH_H

#include "spiraltorch/nearest.h"

typedef struct st_row_search {
    st_nearest_request request;
    st_nearest_options options; /* with query_dtype set */
    const void *queries;
    /* Rows that all queries exclude, in any order. If there are any, request.leave_out must be NULL or have one list per query. */
    const int64_t *excluded;
    int64_t excluded_count;
    const double *radius; /* NULL for the k nearest */
} st_row_search;

/* st_nearest_open_with for these arguments. */
st_status st_row_search_open(st_context *context, const st_row_search *arguments, st_nearest_search **search);

/* Gives the number that results have for a row. */
typedef int64_t st_row_namer(const void *user, int64_t row);

/* st_nearest_finish for a search with a radius; the outputs are those of st_within_open. namer may be NULL. Can return ST_E_MEMORY. */
st_status st_within_finish(const st_nearest_search *search, st_row_namer *namer, const void *user, int64_t *counts, st_within **within);

/* Checks the arguments that only a radius search has, and clears *within. Can return ST_E_ARGUMENT. */
st_status st_within_check(const st_nearest_request *request, double radius, const int64_t *counts, st_within **within);

#endif
