/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* search.c - exact nearest-neighbor search over a database that is streamed in blocks or held in memory. */
#include <math.h>
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "cpu/kernels.h"
#include "nearest/first_pass.h"
#include "nearest/row_search.h"
#include "nearest/search_state.h"
#include "spiraltorch/rank.h"

/* The memory limit, in bytes, for the k best rows of one batch of queries. The batch's outputs are as large again. */
enum { MAX_BEST_BYTES = 1 << 24 };

/* ---- making and freeing ----------------------------------------------------------------------------------------------------- */

static st_status make_lists(st_nearest_search *search, const st_nearest_options *options, int64_t first) {
    const st_nearest_request *request = &search->request;
    const st_host *host = &search->resources->host;
    const int has_search = request->search != NULL && options->search_ends == NULL;
    st_status status = st_own_rows_open(search, options, first);
    search->searched.has_search = has_search;
    if (status == ST_OK && has_search) status = st_row_list_make(host, request->search, request->search_count, &search->searched.search);
    if (status == ST_OK && request->leave_out != NULL && options->leave_out_ends == NULL)
        status = st_row_list_make(host, request->leave_out, request->leave_out_count, &search->searched.leave_out);
    return status;
}

static st_status make_best(st_nearest_search *search) {
    const st_host *host = &search->resources->host;
    const size_t queries = (size_t)search->request.queries;
    if (queries == 0 || search->k == 0) return ST_OK;
    const size_t lists = queries + 2; /* sort_best needs two for scratch space */
    if (st_multiply_size(queries, sizeof *search->best, &search->best_bytes) && st_multiply_size(lists, search->k, &search->rows_bytes) &&
        st_multiply_size(search->rows_bytes, sizeof *search->best_rows, &search->rows_bytes)) {
        search->best = st_allocate(host, search->best_bytes);
        search->best_rows = st_allocate(host, search->rows_bytes);
    }
    if (search->best == NULL || search->best_rows == NULL)
        return st_fail(ST_E_MEMORY, "no memory for the %zu nearest of %zu queries", search->k, queries);
    for (size_t query = 0; query < queries; query++) search->best[query] = (st_best){search->best_rows + query * search->k, 0};
    return ST_OK;
}

/* Copies the queries, because a streaming search still needs them after st_nearest_open has returned. */
static st_status copy_queries(st_nearest_search *search) {
    st_nearest_request *request = &search->request;
    const int64_t size = st_dtype_size(search->query_dtype);
    search->copy_bytes = (size_t)(request->queries * request->cols * size); /* checked with the request */
    char *to = search->copy = st_allocate(&search->resources->host, search->copy_bytes);
    if (search->copy_bytes == 0) return ST_OK;
    if (to == NULL) return st_fail(ST_E_MEMORY, "no memory for a copy of %lld queries", (long long)request->queries);
    const int64_t run = request->query_col_stride == 1 ? request->cols : 1; /* contiguous elements */
    for (int64_t query = 0; query < request->queries; query++)
        for (int64_t col = 0; col < request->cols; col += run, to += run * size)
            memcpy(to, search->queries + (query * request->query_stride + col * request->query_col_stride) * size, (size_t)(run * size));
    search->queries = search->copy;
    request->query_stride = request->cols;
    request->query_col_stride = 1;
    return ST_OK;
}

/* The validated arguments of make_search. They may cover only a batch of the caller's queries. */
typedef struct asked {
    const st_nearest_request *request;
    const st_nearest_options *options;
    const void *queries; /* from number `first` on, as many as the request has */
    int64_t first;
    int32_t copies;
    const double *radius;             /* NULL: the k nearest are wanted */
    const st_nearest_arrays *outputs; /* NULL unless a tree writes there */
} asked;

static st_status make_search(const st_resources *resources, const asked *by, st_nearest_search **out) {
    const st_nearest_request *request = by->request;
    st_nearest_search *search = st_allocate_zeroed(&resources->host, sizeof *search);
    if (search == NULL) return st_fail(ST_E_MEMORY, "no memory for a search");
    search->resources = resources;
    search->exact = st_exact_kernels_for(resources->isa);
    search->filter = st_filter_kernel_for(resources->isa);
    st_cpu_kernels topk;
    st_cpu_kernels_fill(1U << resources->isa, &topk);
    search->select = topk.select_narrow;
    search->sort = topk.sort_narrow;
    search->request = *request;
    search->order = st_order_of(ST_F64, request->metric == ST_NEAREST_DOT || request->metric == ST_NEAREST_COSINE, ST_NAN_LAST);
    search->k = by->radius != NULL ? 1 : (size_t)(request->k < request->rows ? request->k : request->rows);
    search->is_wide = st_is_wide(request->dtype);
    search->query_dtype = by->options->query_dtype;
    search->element_size = st_dtype_size(request->dtype);
    search->query_element_size = st_dtype_size(search->query_dtype);
    search->cols = (size_t)request->cols;
    search->padded = (search->cols + ST_EXACT_LANES - 1) / ST_EXACT_LANES * ST_EXACT_LANES;
    search->queries = by->queries;
    search->outputs = by->outputs;
    search->keeps_nan = by->options->is_product;
    if (by->radius != NULL) {
        search->is_within = 1;
        search->radius = *by->radius;
        search->max_key = st_key_of_value(search, *by->radius);
    }
    st_status status = make_lists(search, by->options, by->first);
    if (status == ST_OK && by->radius == NULL && by->outputs == NULL) status = make_best(search);
    if (status == ST_OK && by->copies) status = copy_queries(search);
    if (status == ST_OK)
        *out = search;
    else
        st_nearest_close(search);
    return status;
}

st_status st_nearest_open(st_context *context, const st_nearest_request *request, const void *queries, st_nearest_search **search) {
    ST_PLAIN_FLOATS;
    return st_nearest_open_with(context, request, NULL, queries, search);
}

static st_status open_search(st_context *context, const st_nearest_request *request, const st_nearest_options *options, const void *queries,
                             const double *radius, st_nearest_search **search) {
    const st_resources *resources = st_resources_of(context);
    st_nearest_request checked;
    st_nearest_options own;
    if (search == NULL) return st_fail(ST_E_ARGUMENT, "search is NULL; give the address of a pointer");
    *search = NULL;
    const st_status status =
        st_nearest_check_with(request, options, ST_NEAREST_BLOCKS, queries, "queries", resources->threads, &checked, &own);
    const asked by = {.request = &checked, .options = &own, .queries = queries, .copies = 1, .radius = radius};
    return status == ST_OK ? make_search(resources, &by, search) : status;
}

st_status st_nearest_open_with(st_context *context, const st_nearest_request *request, const st_nearest_options *options,
                               const void *queries, st_nearest_search **search) {
    ST_PLAIN_FLOATS;
    return open_search(context, request, options, queries, NULL, search);
}

st_status st_row_search_open(st_context *context, const st_row_search *arguments, st_nearest_search **search) {
    st_status status = open_search(context, &arguments->request, &arguments->options, arguments->queries, arguments->radius, search);
    if (*search == NULL || arguments->excluded_count == 0) return status;
    status = st_row_list_make(&(*search)->resources->host, arguments->excluded, arguments->excluded_count, &(*search)->searched.leave_out);
    if (status == ST_OK) return ST_OK;
    st_nearest_close(*search);
    *search = NULL;
    return status;
}

void st_nearest_close(st_nearest_search *search) {
    if (search == NULL) return;
    const st_host *host = &search->resources->host;
    st_own_rows_close(search);
    st_release(host, search->found.rows, search->found.bytes);
    st_row_list_free(host, &search->searched.search);
    st_row_list_free(host, &search->searched.leave_out);
    st_release(host, search->copy, search->copy_bytes);
    st_release(host, search->best, search->best_bytes);
    st_release(host, search->best_rows, search->rows_bytes);
    st_release(host, search, sizeof *search);
}

/* ---- searching ---------------------------------------------------------------------------------------------------------------- */

static st_status check_state(const st_nearest_search *search) {
    if (search == NULL) return st_fail(ST_E_ARGUMENT, "search is NULL; get one from st_nearest_open");
    return search->broken ? st_fail(ST_E_STATE, "an earlier call had no memory or was stopped; close the search") : ST_OK;
}

static st_status search_block(st_nearest_search *search, int64_t first, int64_t rows, const void *data) {
    st_status status;
    st_stoppable call;
    st_stoppable_begin(&call, &search->resources->stops);
    const int is_done = st_search_by_tree(&(st_part){.search = search, .rows = data, .first = first, .end = first + rows}, &status);
    return st_stoppable_end(&call, is_done ? status : st_search_rows(search, first, rows, data, NULL, NULL));
}

st_status st_nearest_add(st_nearest_search *search, int64_t first, int64_t rows, const void *block) {
    ST_PLAIN_FLOATS;
    int64_t end;
    st_status status = check_state(search);
    if (status != ST_OK) return status;
    if (first < 0) return st_fail(ST_E_ARGUMENT, "first is %lld; it must be at least 0", (long long)first);
    if (rows < 0 || !st_add_i64(first, rows, &end))
        return st_fail(ST_E_ARGUMENT, "rows is %lld; it must be at least 0, and below 2^63 with first", (long long)rows);
    status = st_nearest_check_rows(&search->request, rows, block, "block");
    return status == ST_OK ? search_block(search, first, rows, block) : status;
}

st_status st_nearest_add_stored(st_nearest_search *search, int64_t first, int64_t rows, const st_stored_rows *stored) {
    const st_status status = check_state(search);
    if (status != ST_OK) return status;
    st_stoppable call;
    st_stoppable_begin(&call, &search->resources->stops);
    return st_stoppable_end(&call, st_search_stored_rows(search, first, rows, stored));
}

/*
 * Returns a query's rows in order, and leaves its heap intact. The SIMD sort takes 64-bit words, so each row's position replaces the lowest
 * bits of its key. Rows that agree in all other bits are then sorted in full.
 */
static const st_wide *sort_best(const st_nearest_search *search, const st_best *best, st_wide *sorted) {
    const size_t count = best->count;
    if (count < 2) return best->rows;
    st_narrow *words = (st_narrow *)(void *)(sorted + search->k);
    const uint64_t position_mask = UINT64_MAX >> __builtin_clzll(count - 1);
    for (size_t i = 0; i < count; i++) words[i] = (best->rows[i].key & ~position_mask) | i;
    search->sort(words, count);
    for (size_t i = 0, run_start = 0; i < count; i++) {
        sorted[i] = best->rows[words[i] & position_mask];
        if (i + 1 < count && (words[i] ^ words[i + 1]) <= position_mask) continue;
        if (i > run_start) st_wide_sort(sorted + run_start, i + 1 - run_start);
        run_start = i + 1;
    }
    return sorted;
}

/* space holds 2 k rows. */
static void write_query(const st_nearest_search *search, size_t query, const st_best *best, st_wide *space, int64_t *indices,
                        double *values) {
    const st_wide *rows = sort_best(search, best, space);
    const size_t width = (size_t)search->request.k;
    for (size_t i = 0, at = query * width; i < width; i++, at++) {
        const int is_found = i < best->count, is_number = is_found && rows[i].key != search->order.nan_key;
        const uint64_t bits = is_number ? st_bits_of(&search->order, rows[i].key) : 0;
        if (indices != NULL) indices[at] = is_found ? (int64_t)rows[i].index : -1;
        if (values != NULL) values[at] = (double)NAN;
        if (values != NULL && is_number) memcpy(&values[at], &bits, sizeof bits);
    }
}

static void write_answers(const st_nearest_search *search, int64_t *indices, double *values) {
    const size_t queries = (size_t)search->request.queries;
    const st_best none = {.count = 0};
    st_wide *space = search->best == NULL ? NULL : search->best_rows + queries * search->k;
    for (size_t query = 0; query < queries; query++)
        write_query(search, query, search->best == NULL ? &none : &search->best[query], space, indices, values);
}

/* Reads back what write_query wrote. Missing values are computed again. Without indices, the order of ties cannot show. */
static void read_query(st_searcher *searcher, size_t query, st_best *best) {
    const st_nearest_search *search = searcher->part->search;
    const st_nearest_arrays *outputs = search->outputs;
    (void)st_take_query(searcher, query);
    for (size_t i = 0, at = query * (size_t)search->request.k; i < search->k; i++, at++) {
        const uint64_t row = outputs->indices != NULL ? (uint64_t)outputs->indices[at] : i;
        if (row >= (uint64_t)search->request.rows) return; /* padding */
        if (outputs->values == NULL)
            st_compare_exactly(searcher, 0, &(uint32_t){(uint32_t)row}, 1, best);
        else
            st_offer(best, search->k, (st_wide){st_key_of_value(search, outputs->values[at]), row});
    }
}

static void copy_best(const st_best *from, st_best *to) {
    memcpy(to->rows, from->rows, from->count * sizeof *from->rows);
    to->count = from->count;
}

void st_load_best(st_searcher *searcher, size_t count, int is_first_block) {
    const st_nearest_search *search = searcher->part->search;
    for (size_t query = 0; query < count; query++) {
        const size_t number = st_query_number(searcher, query);
        __builtin_prefetch(search->queries + (int64_t)number * search->request.query_stride * search->query_element_size);
        searcher->best[query].count = 0;
        if (search->best != NULL) copy_best(&search->best[number], &searcher->best[query]);
        if (search->outputs != NULL && !is_first_block) read_query(searcher, number, &searcher->best[query]);
    }
}

void st_save_best(const st_searcher *searcher) {
    const st_nearest_search *search = searcher->part->search;
    for (size_t query = 0; query < searcher->count; query++) {
        const size_t number = st_query_number(searcher, query);
        const st_best *best = &searcher->best[query];
        if (search->best != NULL) copy_best(best, &search->best[number]);
        if (search->outputs != NULL) write_query(search, number, best, searcher->sorted, search->outputs->indices, search->outputs->values);
    }
}

st_status st_nearest_finish(st_nearest_search *search, int64_t *indices, double *values) {
    ST_PLAIN_FLOATS;
    const st_status status = check_state(search);
    if (status == ST_OK) write_answers(search, indices, values);
    return status;
}

/* Answers the queries in batches, whose size keeps the memory for their best rows within MAX_BEST_BYTES bytes if possible. */
static st_status search_groups(const st_resources *resources, st_nearest_request request, const st_nearest_options *options,
                               const st_nearest_arrays *arrays) {
    const char *queries = arrays->queries;
    const int64_t all = request.queries, k = request.k < request.rows ? request.k : request.rows;
    const int64_t fit = MAX_BEST_BYTES / (int64_t)sizeof(st_wide) / (k > 0 ? k : 1), most = fit < 1 ? 1 : fit;
    st_status status = ST_OK;
    for (int64_t first = 0; first < all && status == ST_OK; first += most) {
        st_nearest_search *search = NULL;
        request.queries = all - first < most ? all - first : most;
        const asked by = {.request = &request,
                          .options = options,
                          .queries = queries + first * request.query_stride * st_dtype_size(options->query_dtype),
                          .first = first};
        status = make_search(resources, &by, &search);
        if (search == NULL) return status;
        status = st_search_rows(search, 0, request.rows, arrays->database, options->bias, NULL);
        if (status == ST_OK)
            write_answers(search, arrays->indices == NULL ? NULL : arrays->indices + first * request.k,
                          arrays->values == NULL ? NULL : arrays->values + first * request.k);
        st_nearest_close(search);
    }
    return status;
}

/* A tree takes all queries at once, since it is built once and orders them itself. */
static st_status search_whole(const st_resources *resources, const st_nearest_request *request, const st_nearest_options *options,
                              const st_nearest_arrays *arrays) {
    st_nearest_search *search = NULL;
    st_status status = ST_OK;
    const asked by = {.request = request, .options = options, .queries = arrays->queries, .outputs = arrays};
    if (options->search_ends == NULL && !st_has_mask(options) && st_may_use_tree(request, request->rows))
        (void)make_search(resources, &by, &search);
    const int is_done =
        search != NULL && st_search_by_tree(&(st_part){.search = search, .rows = arrays->database, .end = request->rows}, &status);
    st_nearest_close(search);
    return is_done ? status : search_groups(resources, *request, options, arrays);
}

static st_status search_all(const st_resources *resources, const st_nearest_request *given, const st_nearest_options *options,
                            const st_nearest_arrays *arrays) {
    st_nearest_request request;
    st_nearest_options own;
    st_stoppable call;
    st_status status =
        st_nearest_check_with(given, options, ST_NEAREST_WHOLE, arrays->queries, "queries", resources->threads, &request, &own);
    if (status == ST_OK) status = st_nearest_check_rows(&request, request.rows, arrays->database, own.is_product ? "weights" : "database");
    if (status == ST_OK) status = st_nearest_check_apart(&request, &own, arrays);
    if (status != ST_OK || request.k == 0) return status;
    st_stoppable_begin(&call, &resources->stops);
    return st_stoppable_end(&call, search_whole(resources, &request, &own, arrays));
}

st_status st_search_within(const st_resources *resources, const st_nearest_request *given, const st_nearest_options *options,
                           const void *queries, const void *database, double radius, st_nearest_search **search) {
    st_nearest_request request;
    st_nearest_options own;
    st_status status = st_nearest_check_with(given, options, ST_NEAREST_RADIUS, queries, "queries", resources->threads, &request, &own);
    if (status == ST_OK) status = st_nearest_check_rows(&request, request.rows, database, "database");
    const asked by = {.request = &request, .options = &own, .queries = queries, .radius = &radius};
    if (status == ST_OK) status = make_search(resources, &by, search);
    return status == ST_OK ? search_block(*search, 0, request.rows, database) : status;
}

st_status st_nearest(st_context *context, const st_nearest_request *request, const void *queries, const void *database, int64_t *indices,
                     double *values) {
    ST_PLAIN_FLOATS;
    return st_nearest_with(context, request, NULL, queries, database, indices, values);
}

st_status st_nearest_with(st_context *context, const st_nearest_request *request, const st_nearest_options *options, const void *queries,
                          const void *database, int64_t *indices, double *values) {
    ST_PLAIN_FLOATS;
    return search_all(st_resources_of(context), request, options, &(st_nearest_arrays){queries, database, indices, values});
}

st_status st_product_topk(st_context *context, const st_nearest_request *request, const void *x, const void *weights, const void *bias,
                          int64_t *indices, double *values) {
    ST_PLAIN_FLOATS;
    return st_product_topk_by(st_resources_of(context), request, x, weights, bias, indices, values);
}

st_status st_product_topk_by(const st_resources *resources, const st_nearest_request *request, const void *x, const void *weights,
                             const void *bias, int64_t *indices, double *values) {
    const st_nearest_options options = {.struct_size = sizeof options, .is_product = 1, .bias = bias};
    return search_all(resources, request, &options, &(st_nearest_arrays){x, weights, indices, values});
}
