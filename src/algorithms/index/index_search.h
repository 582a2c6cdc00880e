/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_search.h - the stages of a search in an index: ids to rows, the scan of the rows, and rows back to ids. */
#ifndef ST_INDEX_INDEX_SEARCH_H
#define ST_INDEX_INDEX_SEARCH_H

#include "index/index_state.h"
#include "nearest/row_lists.h"
#include "nearest/row_search.h"

/* Finds the nearest rows of a state, and writes their numbers and values as st_nearest does. Either output may be NULL. */
st_status st_index_scan(st_context *context, const st_index_state *state, const st_row_search *arguments, int64_t *rows, double *values);

/* A replacement for st_index_scan, with the same results. */
typedef struct st_index_scanner {
    st_status (*scan)(void *user, st_context *context, const st_index_state *state, const st_row_search *arguments, int64_t *rows,
                      double *values);
    void *user;
} st_index_scanner;

/* st_index_search_with, using a scanner unless that is NULL. */
st_status st_index_search_by(const st_index_scanner *scanner, st_context *context, st_index *index, const st_nearest_request *request,
                             const st_index_search_options *options, const void *queries, int64_t *ids, double *values);

/* Checks that a filter, which may be NULL, belongs to an index and has its kind of ids. ST_E_ARGUMENT calls it `name`. */
st_status st_index_filter_check(const st_index_filter *filter, const st_index *index, const st_index_state *state, const char *name);

/* The number of ids that a filter was made of. */
int64_t st_index_filter_count(const st_index_filter *filter);

/*
 * Appends the live rows of a filter's ids to a list, in ascending order. The list must have room for st_index_filter_count more. The state
 * must have its lookup table if it needs one. Can return ST_E_MEMORY.
 */
st_status st_index_filter_rows(st_index_filter *filter, const st_index_state *state, st_row_list *list);

#endif
