/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_search.c - searches one state of an index, mapping ids to rows and results back to ids. */
#include "index/index_search.h"

#include <math.h>
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/overlap.h"
#include "base/struct_size.h"
#include "nearest/nearest_request.h"

/* A search's filters as row numbers. The lists are in no particular order. */
typedef struct row_filters {
    st_row_list search, search_ends, leave_out, leave_out_ends, excluded;
} row_filters;

/* ---- filters ------------------------------------------------------------------------------------------------------------------------ */

static st_status make_list(const st_host *host, int64_t count, st_row_list *list) {
    if (!st_multiply_size((size_t)count + 1, sizeof *list->rows, &list->bytes)) list->bytes = SIZE_MAX;
    list->rows = st_allocate(host, list->bytes);
    return list->rows == NULL ? st_fail(ST_E_MEMORY, "no memory for a filter of %lld ids", (long long)count) : ST_OK;
}

static void add_rows_of(const st_index_state *state, const int64_t *ids, int64_t from, int64_t end, st_row_list *list) {
    st_index_place place = {0, 0};
    for (int64_t i = from; i < end; i++)
        if (st_index_find_id(state, ids[i], &place)) list->rows[list->count++] = state->spans[place.span].first + place.at;
}

static void add_gone(const st_index_state *state, st_row_list *list) {
    for (int32_t i = 0; i < state->span_count; i++) {
        const st_index_span *span = &state->spans[i];
        if (span->gone == 0) continue;
        for (st_index_place place = {i, 0}; place.at < span->count; place.at++)
            if (st_index_is_gone(state, place)) list->rows[list->count++] = span->first + place.at;
    }
}

/* Translates one list of ids per query. */
static st_status translate_lists(const st_host *host, const st_index_state *state, const int64_t *ids, const int64_t *ends, int64_t queries,
                                 st_row_list *rows, st_row_list *row_ends) {
    st_status status = make_list(host, queries > 0 ? ends[queries - 1] : 0, rows);
    if (status == ST_OK) status = make_list(host, queries, row_ends);
    for (int64_t query = 0; query < queries && status == ST_OK; query++) {
        add_rows_of(state, ids, query > 0 ? ends[query - 1] : 0, ends[query], rows);
        row_ends->rows[query] = (int64_t)rows->count;
    }
    return status;
}

static st_status translate_search(const st_host *host, const st_index_state *state, const st_nearest_request *request,
                                  const st_index_search_options *options, row_filters *to) {
    if (options->search_ends != NULL)
        return translate_lists(host, state, request->search, options->search_ends, request->queries, &to->search, &to->search_ends);
    if (request->search == NULL && options->search == NULL) return ST_OK;
    const st_status status =
        make_list(host, request->search != NULL ? request->search_count : st_index_filter_count(options->search), &to->search);
    if (status != ST_OK) return status;
    if (request->search == NULL) return st_index_filter_rows(options->search, state, &to->search);
    add_rows_of(state, request->search, 0, request->search_count, &to->search);
    return ST_OK;
}

/* Removed rows are in no list of rows to search. Without such a list, they are excluded. */
static st_status translate_leave_out(const st_host *host, const st_index_state *state, const st_nearest_request *request,
                                     const st_index_search_options *options, row_filters *to) {
    const int64_t gone = to->search.rows == NULL ? state->gone : 0;
    const int64_t listed = request->leave_out != NULL && options->leave_out_ends == NULL ? request->leave_out_count : 0;
    const int64_t most = gone + listed + st_index_filter_count(options->leave_out);
    st_status status = ST_OK;
    if (options->leave_out_ends != NULL)
        status = translate_lists(host, state, request->leave_out, options->leave_out_ends, request->queries, &to->leave_out,
                                 &to->leave_out_ends);
    if (status != ST_OK || most == 0 || (status = make_list(host, most, &to->excluded)) != ST_OK) return status;
    if (gone > 0) add_gone(state, &to->excluded);
    add_rows_of(state, request->leave_out, 0, listed, &to->excluded);
    return options->leave_out != NULL ? st_index_filter_rows(options->leave_out, state, &to->excluded) : ST_OK;
}

static st_status translate_filters(const st_host *host, st_index_state *state, const st_index_search_options *options, row_filters *rows,
                                   st_row_search *arguments) {
    st_nearest_request *request = &arguments->request;
    const int has_ids = request->search != NULL || request->leave_out != NULL || options->search != NULL || options->leave_out != NULL;
    st_status status = has_ids ? st_index_need_table(host, state, 0) : ST_OK;
    if (status == ST_OK) status = translate_search(host, state, request, options, rows);
    if (status == ST_OK) status = translate_leave_out(host, state, request, options, rows);
    request->search = rows->search.rows;
    request->search_count = (int64_t)rows->search.count;
    request->leave_out = rows->leave_out.rows;
    request->leave_out_count = (int64_t)rows->leave_out.count;
    arguments->options.search_ends = rows->search_ends.rows;
    arguments->options.leave_out_ends = rows->leave_out_ends.rows;
    arguments->excluded = rows->excluded.rows;
    arguments->excluded_count = (int64_t)rows->excluded.count;
    return status;
}

static void free_filters(const st_host *host, row_filters *rows) {
    st_row_list_free(host, &rows->search);
    st_row_list_free(host, &rows->search_ends);
    st_row_list_free(host, &rows->leave_out);
    st_row_list_free(host, &rows->leave_out_ends);
    st_row_list_free(host, &rows->excluded);
}

/* ---- answers ------------------------------------------------------------------------------------------------------------------------ */

/* Spreads the answers of each query, `found` a query, to k a query, with nothing behind them. */
static void spread(int64_t queries, int64_t found, int64_t k, int64_t *ids, double *values) {
    for (int64_t query = queries - 1; query >= 0 && found < k; query--) {
        if (ids != NULL) memmove(ids + query * k, ids + query * found, (size_t)found * sizeof *ids);
        if (values != NULL) memmove(values + query * k, values + query * found, (size_t)found * sizeof *values);
        for (int64_t i = found; i < k; i++) {
            if (ids != NULL) ids[query * k + i] = -1;
            if (values != NULL) values[query * k + i] = (double)NAN;
        }
    }
}

/* Opens a search, and gives it all rows of a state. Call st_nearest_close even on failure. */
static st_status search_spans(st_context *context, const st_index_state *state, const st_row_search *arguments,
                              st_nearest_search **search) {
    st_status status = st_row_search_open(context, arguments, search);
    for (int32_t i = 0; i < state->span_count && status == ST_OK; i++) status = st_index_search_span(*search, state, &state->spans[i]);
    return status;
}

st_status st_index_scan(st_context *context, const st_index_state *state, const st_row_search *arguments, int64_t *rows, double *values) {
    st_nearest_search *search;
    st_status status = search_spans(context, state, arguments, &search);
    if (status == ST_OK) status = st_nearest_finish(search, rows, values);
    st_nearest_close(search);
    return status;
}

static int64_t id_of_row(const void *user, int64_t row) {
    const st_index_state *state = user;
    const st_index_place place = st_index_place_of(state, row);
    return state->spans[place.span].block->ids[place.at];
}

static void replace_rows_by_ids(const st_index_state *state, int64_t count, int64_t *ids) {
    for (int64_t i = 0; i < count && ids != NULL; i++)
        if (ids[i] >= 0) ids[i] = id_of_row(state, ids[i]);
}

/* The caller's request, with the layout of a state's rows. */
static st_row_search arguments_for(const st_index_state *state, const st_nearest_request *request, const void *queries) {
    st_row_search arguments = {.request = *request, .queries = queries};
    arguments.options = (st_nearest_options){.struct_size = sizeof arguments.options, .query_dtype = request->dtype};
    arguments.request.metric = state->shape.metric;
    if (state->shape.dtype != 0) arguments.request.dtype = state->shape.dtype;
    arguments.request.row_stride = request->cols;
    arguments.request.col_stride = 1;
    return arguments;
}

static st_status search_state(const st_index_scanner *scanner, st_context *context, const st_host *host, st_index_state *state,
                              const st_index_search_options *options, st_row_search *arguments, int64_t *ids, double *values) {
    st_nearest_request *request = &arguments->request;
    const int64_t k = request->k, live = state->rows - state->gone;
    row_filters rows = {.search = {.rows = NULL}};
    request->k = k < live ? k : live;
    st_status status = ST_OK;
    if (request->k > 0 && request->queries > 0) {
        status = translate_filters(host, state, options, &rows, arguments);
        if (status == ST_OK)
            status = scanner != NULL ? scanner->scan(scanner->user, context, state, arguments, ids, values)
                                     : st_index_scan(context, state, arguments, ids, values);
        if (status == ST_OK) replace_rows_by_ids(state, request->queries * request->k, ids);
        free_filters(host, &rows);
    }
    if (status == ST_OK) spread(request->queries, request->k, k, ids, values);
    return status;
}

/* ---- arguments ---------------------------------------------------------------------------------------------------------------------- */

static st_status check_request(const st_index_state *state, const st_nearest_request *request, const int64_t *ids, const double *values) {
    st_piece pieces[] = {{.name = "ids"}, {.name = "values"}};
    int64_t bytes;
    if (request->search_count < 0 && request->search != NULL)
        return st_fail(ST_E_ARGUMENT, "search_count is %lld; it must be at least 0", (long long)request->search_count);
    if (request->leave_out_count < 0 && request->leave_out != NULL)
        return st_fail(ST_E_ARGUMENT, "leave_out_count is %lld; it must be at least 0", (long long)request->leave_out_count);
    if (request->queries < 0 || request->k < 0)
        return st_fail(ST_E_ARGUMENT, "queries is %lld and k is %lld; both must be at least 0", (long long)request->queries,
                       (long long)request->k);
    if (!st_multiply_i64(request->queries, request->k, &bytes) || !st_multiply_i64(bytes, 8, &bytes))
        return st_fail(ST_E_ARGUMENT, "queries is %lld and k is %lld; the results exceed 2^63 bytes", (long long)request->queries,
                       (long long)request->k);
    if (ids != NULL) (void)st_range_of(ids, 0, bytes, &pieces[0].range);
    if (values != NULL) (void)st_range_of(values, 0, bytes, &pieces[1].range);
    if (state->shape.dtype != 0 && request->cols != state->shape.cols)
        return st_fail(ST_E_ARGUMENT, "queries: have %lld numbers each, and the index has vectors of %lld numbers",
                       (long long)request->cols, (long long)state->shape.cols);
    return st_check_apart(pieces, 1, 2);
}

static st_status check_filters(const st_index *index, const st_index_state *state, const st_nearest_request *request,
                               const st_index_search_options *options) {
    if (options->search != NULL && request->search != NULL)
        return st_fail(ST_E_ARGUMENT, "request.search and options.search: give one of them");
    st_status status = st_nearest_check_ends("search", request->search, options->search_ends, request->queries, request->search_count);
    if (status == ST_OK)
        status =
            st_nearest_check_ends("leave_out", request->leave_out, options->leave_out_ends, request->queries, request->leave_out_count);
    if (status == ST_OK) status = st_index_filter_check(options->search, index, state, "search");
    return status == ST_OK ? st_index_filter_check(options->leave_out, index, state, "leave_out") : status;
}

/* Checks what can be checked without a state, and copies the options to *own. */
static st_status read_arguments(const st_index *index, const st_nearest_request *request, const st_index_search_options *options,
                                st_index_search_options *own) {
    if (index == NULL) return st_fail(ST_E_ARGUMENT, "index is NULL; get one from st_index_open");
    if (request == NULL) return st_fail(ST_E_ARGUMENT, "request is NULL; get one from st_nearest_request_init");
    if (ST_CHECK_INITIALIZED(st_nearest_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
    return options == NULL ? ST_OK : ST_READ_STRUCT(st_index_search_options, own, options, "options");
}

st_status st_index_search_by(const st_index_scanner *scanner, st_context *context, st_index *index, const st_nearest_request *request,
                             const st_index_search_options *options, const void *queries, int64_t *ids, double *values) {
    st_index_search_options own = {.struct_size = sizeof own};
    st_status status = read_arguments(index, request, options, &own);
    if (status != ST_OK) return status;
    const st_host *host = &index->resources->host;
    st_index_state *state = st_index_hold_state(index);
    st_row_search arguments = arguments_for(state, request, queries);
    status = check_request(state, request, ids, values);
    if (status == ST_OK) status = check_filters(index, state, request, &own);
    if (status == ST_OK) status = st_index_check_mapping(state);
    if (status == ST_OK)
        status = search_state(scanner, context == NULL ? index->context : context, host, state, &own, &arguments, ids, values);
    st_index_state_release(host, state);
    return status;
}

st_status st_index_within_open(st_context *context, st_index *index, const st_nearest_request *request,
                               const st_index_search_options *options, const void *queries, double radius, int64_t *counts,
                               st_within **within) {
    ST_PLAIN_FLOATS;
    st_index_search_options own = {.struct_size = sizeof own};
    st_status status = st_within_check(request, radius, counts, within);
    if (status == ST_OK) status = read_arguments(index, request, options, &own);
    if (status != ST_OK) return status;
    const st_host *host = &index->resources->host;
    st_index_state *state = st_index_hold_state(index);
    st_row_search arguments = arguments_for(state, request, queries);
    row_filters rows = {.search = {.rows = NULL}};
    st_nearest_search *search = NULL;
    arguments.request.k = 0;
    arguments.radius = &radius;
    status = check_request(state, &arguments.request, NULL, NULL);
    if (status == ST_OK) status = check_filters(index, state, request, &own);
    if (status == ST_OK) status = st_index_check_mapping(state);
    if (status == ST_OK) status = translate_filters(host, state, &own, &rows, &arguments);
    if (status == ST_OK) status = search_spans(context == NULL ? index->context : context, state, &arguments, &search);
    if (status == ST_OK) status = st_within_finish(search, id_of_row, state, counts, within);
    st_nearest_close(search);
    free_filters(host, &rows);
    st_index_state_release(host, state);
    return status;
}

st_status st_index_search_with(st_context *context, st_index *index, const st_nearest_request *request,
                               const st_index_search_options *options, const void *queries, int64_t *ids, double *values) {
    ST_PLAIN_FLOATS;
    return st_index_search_by(NULL, context, index, request, options, queries, ids, values);
}

st_status st_index_search(st_context *context, st_index *index, const st_nearest_request *request, const void *queries, int64_t *ids,
                          double *values) {
    ST_PLAIN_FLOATS;
    return st_index_search_by(NULL, context, index, request, NULL, queries, ids, values);
}
