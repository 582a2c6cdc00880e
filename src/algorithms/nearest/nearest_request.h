/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* nearest_request.h - validates the arguments of the functions in nearest.h. */
#ifndef ST_NEAREST_NEAREST_REQUEST_H
#define ST_NEAREST_NEAREST_REQUEST_H

#include "base/resources.h"
#include "spiraltorch/nearest.h"

/* How a request is used: for the k nearest of an in-memory database, for a radius search of one, or for a database streamed in blocks. */
typedef enum st_nearest_use { ST_NEAREST_WHOLE, ST_NEAREST_RADIUS, ST_NEAREST_BLOCKS } st_nearest_use;

static inline int st_has_mask(const st_nearest_options *options) { return options->search_mask != NULL || options->leave_out_mask != NULL; }

/*
 * Validates a request and copies it to *resolved, with threads in [1, most_threads], and with the metric set for a product. options may be
 * NULL, and are copied to *own, with the queries' dtype filled in. On success, sizes are in range and strided extents fit in int64.
 * ST_E_ARGUMENT names the bad field. name is what messages call `queries`, unless they are the x of a product.
 */
st_status st_nearest_check_with(const st_nearest_request *request, const st_nearest_options *options, st_nearest_use use,
                                const void *queries, const char *name, int32_t most_threads, st_nearest_request *resolved,
                                st_nearest_options *own);

/* The same without options. */
st_status st_nearest_check(const st_nearest_request *request, st_nearest_use use, const void *queries, const char *name,
                           int32_t most_threads, st_nearest_request *resolved);

/* Checks the dtypes of a search by Hamming distance. Can return ST_E_ARGUMENT. */
st_status st_nearest_check_bits(st_dtype dtype, st_dtype query_dtype);

/* Checks the ends of per-query lists, which may be NULL, in a list of `count` entries called `name`. Can return ST_E_ARGUMENT. */
st_status st_nearest_check_ends(const char *name, const int64_t *list, const int64_t *ends, int64_t queries, int64_t count);

/* Validates `rows` database rows at `data` for a checked request. Messages call them `name`. Can return ST_E_ARGUMENT. */
st_status st_nearest_check_rows(const st_nearest_request *request, int64_t rows, const void *data, const char *name);

/* st_product_topk with explicit resources instead of a context. It allocates only on the calling thread. */
st_status st_product_topk_by(const st_resources *resources, const st_nearest_request *request, const void *x, const void *weights,
                             const void *bias, int64_t *indices, double *values);

/* The inputs and outputs of an in-memory search. The outputs may be NULL. */
typedef struct st_nearest_arrays {
    const void *queries, *database;
    int64_t *indices;
    double *values;
} st_nearest_arrays;

/* Checks that a checked request's outputs overlap neither each other nor the inputs. ST_E_ARGUMENT names both arrays. */
st_status st_nearest_check_apart(const st_nearest_request *request, const st_nearest_options *options, const st_nearest_arrays *arrays);

#endif
