/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* nearest_request.c - metric names and request validation. */
#include "nearest/nearest_request.h"

#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/overlap.h"
#include "base/struct_size.h"
#include "rank/request.h"

static const char *const metrics[] = {
    [ST_NEAREST_L2] = "l2", [ST_NEAREST_DOT] = "dot", [ST_NEAREST_COSINE] = "cosine", [ST_NEAREST_HAMMING] = "hamming"};

const char *st_nearest_metric_name(int32_t metric) {
    return metric >= ST_NEAREST_L2 && metric <= ST_NEAREST_HAMMING ? metrics[metric] : NULL;
}

int32_t st_nearest_metric_from_name(const char *name) {
    for (int32_t metric = ST_NEAREST_L2; metric <= ST_NEAREST_HAMMING && name != NULL; metric++)
        if (strcmp(name, metrics[metric]) == 0) return metric;
    return -1;
}

void st_nearest_request_init(st_nearest_request *request, int64_t queries, int64_t rows, int64_t cols, int64_t k) {
    if (request == NULL) return;
    *request = (st_nearest_request){.struct_size = sizeof *request,
                                    .dtype = ST_F32,
                                    .metric = ST_NEAREST_L2,
                                    .queries = queries,
                                    .rows = rows,
                                    .cols = cols,
                                    .k = k,
                                    .query_stride = cols,
                                    .query_col_stride = 1,
                                    .row_stride = cols,
                                    .col_stride = 1};
}

/*
 * Checks that a matrix is not NULL, is aligned, and spans fewer than 2^63 bytes. It is described as an st_rank_request so that
 * st_request_extent can compute its extent.
 */
static st_status check_matrix(const st_nearest_request *request, st_dtype dtype, const char *name, const void *data, int64_t rows,
                              int64_t row_stride, int64_t col_stride) {
    const st_rank_request matrix = {
        .dtype = dtype, .rows = rows, .cols = request->cols, .row_stride = row_stride, .col_stride = col_stride};
    int64_t elements, bytes, low, high;
    if (rows == 0) return ST_OK;
    if (data == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL; give the address of its first element", name);
    if ((uintptr_t)data % (uintptr_t)st_dtype_size(dtype) != 0)
        return st_fail(ST_E_ARGUMENT, "%s is not aligned to its elements of %lld bytes", name, (long long)st_dtype_size(dtype));
    if (!st_multiply_i64(rows, request->cols, &elements) || !st_multiply_i64(elements, (int64_t)sizeof(double), &bytes) ||
        !st_request_extent(&matrix, &low, &high))
        return st_fail(ST_E_ARGUMENT, "%s: %lld x %lld elements whose strides are %lld and %lld reach past 2^63 bytes", name,
                       (long long)rows, (long long)request->cols, (long long)row_stride, (long long)col_stride);
    return ST_OK;
}

static st_status check_list(const char *name, const int64_t *list, int64_t count, int64_t rows) {
    if (list == NULL) return ST_OK;
    if (count < 0) return st_fail(ST_E_ARGUMENT, "%s_count is %lld; it must be at least 0", name, (long long)count);
    for (int64_t i = 0; i < count; i++)
        if (list[i] < 0 || list[i] >= rows)
            return st_fail(ST_E_ARGUMENT, "%s[%lld] is %lld; rows are numbered from 0 to %lld", name, (long long)i, (long long)list[i],
                           (long long)rows - 1);
    return ST_OK;
}

st_status st_nearest_check_ends(const char *name, const int64_t *list, const int64_t *ends, int64_t queries, int64_t count) {
    int64_t before = 0;
    if (ends == NULL) return ST_OK;
    if (list == NULL) return st_fail(ST_E_ARGUMENT, "%s_ends has the ends of lists, and %s is NULL", name, name);
    for (int64_t query = 0; query < queries; before = ends[query++])
        if (ends[query] < before || ends[query] > count)
            return st_fail(ST_E_ARGUMENT, "%s_ends[%lld] is %lld; it must be in %lld to %lld", name, (long long)query,
                           (long long)ends[query], (long long)before, (long long)count);
    return ST_OK;
}

static st_status check_dtype(const char *name, st_dtype dtype) {
    const char *word = st_dtype_name(dtype);
    if (word == NULL) return st_fail(ST_E_ARGUMENT, "%s is %d, which is not a dtype", name, dtype);
    if (dtype == ST_I64 || dtype == ST_U64)
        return st_fail(ST_E_ARGUMENT, "%s is %s; give floats, or integers of up to 32 bits, which a double represents exactly", name, word);
    return ST_OK;
}

/* Signed bytes usually hold the bits minus 128, so comparing them with unsigned ones would count one wrong bit per byte. */
st_status st_nearest_check_bits(st_dtype dtype, st_dtype query_dtype) {
    if (dtype != ST_U8 && dtype != ST_I8)
        return st_fail(ST_E_ARGUMENT, "metric is hamming, and the vectors have dtype %s; pack their bits into u8, as numpy.packbits does",
                       st_dtype_name(dtype));
    if (query_dtype != dtype)
        return st_fail(ST_E_ARGUMENT, "metric is hamming, and the queries have dtype %s; pack their bits into %s, like the vectors",
                       st_dtype_name(query_dtype), st_dtype_name(dtype));
    return ST_OK;
}

static st_status check_options(const st_nearest_options *options, st_nearest_use use, const st_nearest_request *request) {
    int64_t bytes;
    if (options->is_product && use != ST_NEAREST_WHOLE)
        return st_fail(ST_E_ARGUMENT, "options.is_product is set for a streaming or radius search; use st_nearest_with");
    if (options->bias != NULL && !options->is_product) return st_fail(ST_E_ARGUMENT, "options.bias is set without options.is_product");
    if (!st_has_mask(options)) return ST_OK;
    if (use == ST_NEAREST_BLOCKS) return st_fail(ST_E_ARGUMENT, "options has a mask, which a streaming search does not take; give lists");
    if (!st_multiply_i64(request->queries, request->rows, &bytes)) return st_fail(ST_E_ARGUMENT, "options: a mask exceeds 2^63 bytes");
    return ST_OK;
}

st_status st_nearest_check(const st_nearest_request *given, st_nearest_use use, const void *queries, const char *name, int32_t most_threads,
                           st_nearest_request *resolved) {
    st_nearest_options none;
    return st_nearest_check_with(given, NULL, use, queries, name, most_threads, resolved, &none);
}

st_status st_nearest_check_with(const st_nearest_request *given, const st_nearest_options *options, st_nearest_use use, const void *queries,
                                const char *name, int32_t most_threads, st_nearest_request *resolved, st_nearest_options *own) {
    *own = (st_nearest_options){.struct_size = sizeof *own};
    if (given == NULL) return st_fail(ST_E_ARGUMENT, "request is NULL; get one from st_nearest_request_init");
    if (ST_CHECK_INITIALIZED(st_nearest_request, given, "request") != ST_OK) return ST_E_ARGUMENT;
    st_nearest_request *const r = resolved;
    *r = *given;
    if (use == ST_NEAREST_BLOCKS) r->rows = INT64_MAX;
    st_status status = options == NULL ? ST_OK : ST_READ_STRUCT(st_nearest_options, own, options, "options");
    if (own->is_product) r->metric = ST_NEAREST_DOT;
    if (own->query_dtype == 0) own->query_dtype = r->dtype;
    if (status == ST_OK) status = check_dtype("dtype", r->dtype);
    if (status == ST_OK) status = check_dtype("query_dtype", own->query_dtype);
    if (status != ST_OK) return status;
    if (st_nearest_metric_name(r->metric) == NULL)
        return st_fail(ST_E_ARGUMENT, "metric is %d; use ST_NEAREST_L2 (0), _DOT (1), _COSINE (2) or _HAMMING (3)", r->metric);
    if (r->metric == ST_NEAREST_HAMMING && (status = st_nearest_check_bits(r->dtype, own->query_dtype)) != ST_OK) return status;
    if (r->threads < 0) return st_fail(ST_E_ARGUMENT, "threads is %d; use 0 for the context's, or a positive number", r->threads);
    if (r->queries < 0) return st_fail(ST_E_ARGUMENT, "queries is %lld; it must be at least 0", (long long)r->queries);
    if (r->rows < 0) return st_fail(ST_E_ARGUMENT, "rows is %lld; it must be at least 0", (long long)r->rows);
    if (r->cols < 1) return st_fail(ST_E_ARGUMENT, "cols is %lld; it must be at least 1", (long long)r->cols);
    if (r->k < 0) return st_fail(ST_E_ARGUMENT, "k is %lld; it must be at least 0", (long long)r->k);
    if (r->threads == 0 || r->threads > most_threads) r->threads = most_threads;
    status = check_matrix(r, own->query_dtype, own->is_product ? "x" : name, queries, r->queries, r->query_stride, r->query_col_stride);
    if (status == ST_OK) status = check_options(own, use, r);
    if (status == ST_OK) status = check_list("search", r->search, r->search_count, r->rows);
    if (status == ST_OK) status = check_list("leave_out", r->leave_out, r->leave_out_count, r->rows);
    if (status == ST_OK) status = st_nearest_check_ends("search", r->search, own->search_ends, r->queries, r->search_count);
    if (status == ST_OK) status = st_nearest_check_ends("leave_out", r->leave_out, own->leave_out_ends, r->queries, r->leave_out_count);
    return status;
}

st_status st_nearest_check_rows(const st_nearest_request *request, int64_t rows, const void *data, const char *name) {
    return check_matrix(request, request->dtype, name, data, rows, request->row_stride, request->col_stride);
}

/* Sets *piece to the name and the address range of a validated matrix, for the check that outputs do not overlap inputs. */
static void add_matrix(const st_nearest_request *request, st_dtype dtype, const char *name, const void *data, int64_t rows,
                       int64_t row_stride, int64_t col_stride, st_piece *piece) {
    const st_rank_request matrix = {
        .dtype = dtype, .rows = rows, .cols = request->cols, .row_stride = row_stride, .col_stride = col_stride};
    int64_t low = 0, high = 0;
    *piece = (st_piece){.name = name};
    if (st_request_extent(&matrix, &low, &high)) (void)st_range_of(data, low, high, &piece->range);
}

st_status st_nearest_check_apart(const st_nearest_request *request, const st_nearest_options *options, const st_nearest_arrays *arrays) {
    const int is_product = options->is_product;
    const void *const outputs[] = {arrays->indices, arrays->values}, *const lists[] = {request->search, request->leave_out};
    const int64_t counts[] = {request->search_count, request->leave_out_count};
    const uint8_t *const masks[] = {options->search_mask, options->leave_out_mask};
    st_piece pieces[9] = {{.name = "indices"},     {.name = "values"},         {.name = "search"}, {.name = "leave_out"},
                          {.name = "search_mask"}, {.name = "leave_out_mask"}, {.name = "bias"}};
    int64_t bytes;
    if (!st_multiply_i64(request->queries, request->k, &bytes) || !st_multiply_i64(bytes, 8, &bytes))
        return st_fail(ST_E_ARGUMENT, "queries is %lld and k is %lld; the results exceed 2^63 bytes", (long long)request->queries,
                       (long long)request->k);
    for (int i = 0; i < 2; i++) {
        if (outputs[i] != NULL && !st_range_of(outputs[i], 0, bytes, &pieces[i].range))
            return st_fail(ST_E_ARGUMENT, "%s extends past the address space", pieces[i].name);
        if (lists[i] != NULL) (void)st_range_of(lists[i], 0, counts[i] * 8, &pieces[2 + i].range);
        if (masks[i] != NULL) (void)st_range_of(masks[i], 0, request->queries * request->rows, &pieces[4 + i].range);
    }
    if (options->bias != NULL) (void)st_range_of(options->bias, 0, request->rows * st_dtype_size(request->dtype), &pieces[6].range);
    add_matrix(request, options->query_dtype, is_product ? "x" : "queries", arrays->queries, request->queries, request->query_stride,
               request->query_col_stride, &pieces[7]);
    add_matrix(request, request->dtype, is_product ? "weights" : "database", arrays->database, request->rows, request->row_stride,
               request->col_stride, &pieces[8]);
    return st_check_apart(pieces, 2, 9);
}
