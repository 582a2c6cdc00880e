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
} st_row_search;

/* st_nearest_open_with for these arguments. */
st_status st_row_search_open(st_context *context, const st_row_search *arguments, st_nearest_search **search);

#endif
