/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_search.c - searches one state of an index, mapping ids to rows and results back to ids. */
#include <math.h>
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/overlap.h"
#include "index/index_state.h"

/* Rows by number. */
typedef struct row_list {
    int64_t *rows;
    int64_t count;
    size_t bytes;
} row_list;

/* ---- filters ------------------------------------------------------------------------------------------------------------------------ */

static st_status make_list(const st_host *host, int64_t count, row_list *list) {
    if (!st_multiply_size((size_t)count + 1, sizeof *list->rows, &list->bytes)) list->bytes = SIZE_MAX;
    list->rows = st_allocate(host, list->bytes);
    return list->rows == NULL ? st_fail(ST_E_MEMORY, "no memory for a filter of %lld ids", (long long)count) : ST_OK;
}

static void add_rows_of(const st_index_state *state, const int64_t *ids, int64_t count, row_list *list) {
    st_index_place place = {0, 0};
    for (int64_t i = 0; i < count; i++)
        if (st_index_find_id(state, ids[i], &place)) list->rows[list->count++] = state->spans[place.span].first + place.at;
}

static void add_gone(const st_index_state *state, row_list *list) {
    for (int32_t i = 0; i < state->span_count; i++) {
        const st_index_span *span = &state->spans[i];
        if (span->gone == 0) continue;
        for (st_index_place place = {i, 0}; place.at < span->count; place.at++)
            if (st_index_is_gone(state, place)) list->rows[list->count++] = span->first + place.at;
    }
}

/* Makes the request's lists of ids lists of rows. Rows that were removed are in no list to search, or else in the one to leave out. */
static st_status translate_filters(const st_host *host, const st_index_state *state, st_nearest_request *request, row_list *search,
                                   row_list *leave_out) {
    const int64_t gone = request->search == NULL ? state->gone : 0, without = request->leave_out == NULL ? 0 : request->leave_out_count;
    st_status status = ST_OK;
    if (request->search != NULL && (status = make_list(host, request->search_count, search)) == ST_OK) {
        add_rows_of(state, request->search, request->search_count, search);
        request->search = search->rows;
        request->search_count = search->count;
    }
    if (status != ST_OK || gone + without == 0) {
        request->leave_out = NULL;
        return status;
    }
    status = make_list(host, gone + without, leave_out);
    if (status != ST_OK) return status;
    if (gone > 0) add_gone(state, leave_out);
    add_rows_of(state, request->leave_out, without, leave_out);
    request->leave_out = leave_out->rows;
    request->leave_out_count = leave_out->count;
    return ST_OK;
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

static st_status search_spans(st_context *context, const st_index_state *state, const st_nearest_request *request,
                              const st_nearest_options *options, const void *queries, int64_t *ids, double *values) {
    st_nearest_search *search;
    st_status status = st_nearest_open_with(context, request, options, queries, &search);
    for (int32_t i = 0; i < state->span_count && status == ST_OK; i++) {
        const st_index_span *span = &state->spans[i];
        status = st_index_search_span(search, state, span);
    }
    if (status == ST_OK) status = st_nearest_finish(search, ids, values);
    st_nearest_close(search);
    for (int64_t i = 0; i < request->queries * request->k && status == ST_OK && ids != NULL; i++) {
        if (ids[i] < 0) continue;
        const st_index_place place = st_index_place_of(state, ids[i]);
        ids[i] = state->spans[place.span].block->ids[place.at];
    }
    return status;
}

static st_status search_state(st_context *context, const st_host *host, st_index_state *state, st_nearest_request request,
                              const void *queries, int64_t *ids, double *values) {
    const int64_t k = request.k, rows = state->rows - state->gone;
    row_list search = {NULL, 0, 0}, leave_out = {NULL, 0, 0};
    request.k = k < rows ? k : rows;
    const st_nearest_options options = {.struct_size = sizeof options, .query_dtype = request.dtype};
    request.dtype = state->shape.dtype;
    request.row_stride = request.cols;
    request.col_stride = 1;
    st_status status = ST_OK;
    if (request.k > 0 && request.queries > 0) {
        if (request.search != NULL || request.leave_out != NULL) status = st_index_need_table(host, state, 0);
        if (status == ST_OK) status = translate_filters(host, state, &request, &search, &leave_out);
        if (status == ST_OK) status = search_spans(context, state, &request, &options, queries, ids, values);
        st_release(host, search.rows, search.bytes);
        st_release(host, leave_out.rows, leave_out.bytes);
    }
    if (status == ST_OK) spread(request.queries, request.k, k, ids, values);
    return status;
}

/* ---- what is asked --------------------------------------------------------------------------------------------------------------------
 */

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
    if (state->shape.dtype == 0) return st_check_apart(pieces, 1, 2);
    if (request->cols != state->shape.cols)
        return st_fail(ST_E_ARGUMENT, "cols is %lld, and the index has vectors of %lld numbers", (long long)request->cols,
                       (long long)state->shape.cols);
    return st_check_apart(pieces, 1, 2);
}

st_status st_index_search(st_context *context, st_index *index, const st_nearest_request *request, const void *queries, int64_t *ids,
                          double *values) {
    ST_PLAIN_FLOATS;
    if (index == NULL) return st_fail(ST_E_ARGUMENT, "index is NULL; get one from st_index_open");
    if (request == NULL) return st_fail(ST_E_ARGUMENT, "request is NULL; get one from st_nearest_request_init");
    if (request->struct_size != sizeof *request)
        return st_fail(ST_E_ARGUMENT, "request.struct_size is %u; start from st_nearest_request_init", request->struct_size);
    st_index_state *state = st_index_hold_state(index);
    st_nearest_request own = *request;
    own.metric = state->shape.metric;
    st_status status = check_request(state, &own, ids, values);
    if (status == ST_OK) status = st_index_check_mapping(state);
    if (status == ST_OK)
        status = search_state(context == NULL ? index->context : context, &index->resources->host, state, own, queries, ids, values);
    st_index_state_release(&index->resources->host, state);
    return status;
}
