/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * nearest.h - exact k-nearest-neighbor search, also out of core, and fused top-k of a linear layer x W' + b.
 *
 * Each metric is a sum over the columns in double precision, with every operation rounded once:
 *   ST_NEAREST_L2       sum (q - x)^2                              squared distance, smallest first
 *   ST_NEAREST_DOT      sum q x                                    largest first
 *   ST_NEAREST_COSINE   sum q x / sqrt(sum q^2 * sum x^2)          largest first; 0 if q or x is all zeros
 * Columns are added in ascending order, column c to partial sum c mod 8. The partial sums are combined as
 * ((0 + 4) + (2 + 6)) + ((1 + 5) + (3 + 7)). Ties go to the lowest row. Results are therefore bit-identical on every processor and
 * for any number of threads. Few of these sums are actually computed: an f32 matrix product with an error bound rules out
 * most rows first. ST_NEAREST_L2 with many queries and at most 128 columns skips rows by a k-d tree, if that is estimated to be faster.
 *
 * ST_NEAREST_HAMMING is the number of bits that differ, smallest first. Its queries and database are both ST_U8 or both ST_I8, with eight
 * bits per element; cols counts elements.
 *
 * A row whose value is NaN is no neighbor, so a query with NaN gets only padding. The cosine of a vector with NaN or infinity is NaN, even
 * with a zero vector. Where the squared norms of a cosine, or their product, would overflow or underflow, each vector is first scaled by a
 * power of two.
 *
 * The queries x rows matrix is never stored. Memory use is proportional to the results, plus a few megabytes per thread. A k-d tree
 * adds at most 256 MB, and at most an eighth of st_process_memory(); if it cannot be allocated, all rows are scanned. If context is
 * NULL, a call uses libc's allocator and only the calling thread.
 */
#ifndef SPIRALTORCH_NEAREST_H
#define SPIRALTORCH_NEAREST_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "export.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Metrics. */
enum { ST_NEAREST_L2 = 0, ST_NEAREST_DOT = 1, ST_NEAREST_COSINE = 2, ST_NEAREST_HAMMING = 3 };

/* Returns the static string "l2", "dot", "cosine" or "hamming", or NULL for an invalid metric. Thread-safe. */
ST_API const char *st_nearest_metric_name(int32_t metric);

/* Returns the metric with this name, or -1 for an unknown name or NULL. Thread-safe. */
ST_API int32_t st_nearest_metric_from_name(const char *name);

/* Initialize with st_nearest_request_init, which sets the defaults given below. */
typedef struct st_nearest_request {
    uint32_t struct_size;        /* sizeof(st_nearest_request) */
    st_dtype dtype;              /* of queries and database: a float type (default ST_F32), or integers up to 32 bits */
    int32_t metric;              /* ST_NEAREST_*; default ST_NEAREST_L2 */
    int32_t threads;             /* maximum threads; 0 (default): the context's setting */
    int64_t queries, rows, cols; /* the number of query vectors, the number of database vectors, and their length (at least 1) */
    int64_t k;                   /* neighbors per query */
    int64_t query_stride;        /* in elements; default cols; may be negative or 0, and queries may overlap */
    int64_t query_col_stride;    /* in elements; default 1; may be negative or 0 */
    int64_t row_stride;          /* of the database, in elements; default cols; may be negative or 0, and rows may overlap */
    int64_t col_stride;          /* of the database, in elements; default 1; may be negative or 0 */
    const int64_t *search;       /* rows to search, in any order; duplicates count once; NULL (default): all */
    int64_t search_count;        /* length of search */
    const int64_t *leave_out;    /* rows to exclude, in any order; NULL (default): none */
    int64_t leave_out_count;     /* length of leave_out */
} st_nearest_request;

/*
 * Additional options. Set struct_size to sizeof(st_nearest_options); all other fields default to 0. For per-query filters, concatenate the
 * lists in request->search or request->leave_out. The list of query i then ends just before index ends[i]. For a CSR matrix,
 * the list is its indices, and the ends are indptr + 1.
 *
 * A mask is a per-query filter that is read in place: queries x rows contiguous bytes, which are nonzero for the rows to search or to leave
 * out. A row must pass all lists and masks. A streaming search takes no mask, and only st_nearest_with and st_gpu_nearest take a product.
 */
typedef struct st_nearest_options {
    uint32_t struct_size;
    st_dtype query_dtype;          /* dtype of the queries, if it differs from the database's */
    const int64_t *search_ends;    /* NULL: one list for all queries */
    const int64_t *leave_out_ends; /* NULL: one list for all queries */
    const uint8_t *search_mask;    /* NULL: none */
    const uint8_t *leave_out_mask; /* NULL: none */
    int32_t is_product;            /* 1: rank as st_product_topk does */
    const void *bias;              /* NULL, or the b of a product */
} st_nearest_options;

/* Initializes *request to search all rows of a contiguous f32 database. Arguments are not validated. */
ST_API void st_nearest_request_init(st_nearest_request *request, int64_t queries, int64_t rows, int64_t cols, int64_t k);

/*
 * Finds the k nearest rows of each query. indices and values (the metric's values) are contiguous, queries x k, and sorted nearest first.
 * Either may be NULL. queries and database point to element (0, 0), and must be aligned for their dtype. If fewer than k rows match,
 * results are padded with index -1 and value NaN. Thread-safe. Errors:
 * - ST_E_ARGUMENT: names the field. Also returned if a listed row is out of range, or an output overlaps another array. Outputs are
 *   unchanged.
 * - ST_E_MEMORY: outputs are unspecified.
 */
ST_API st_status st_nearest(st_context *context, const st_nearest_request *request, const void *queries, const void *database,
                            int64_t *indices, double *values);

/* st_nearest with options, which may be NULL. */
ST_API st_status st_nearest_with(st_context *context, const st_nearest_request *request, const st_nearest_options *options,
                                 const void *queries, const void *database, int64_t *indices, double *values);

/*
 * Finds the top k elements of each row of x W' + b, and their columns, without storing the product. x is request->queries x cols. W is
 * request->rows x cols, with one row per output as in a linear layer. b has one element of request->dtype per row of W, or is NULL. Each
 * element is the ST_NEAREST_DOT sum plus b; request->metric is ignored. Outputs and errors are as for st_nearest, except
 * that NaN ranks last and keeps its column, so that a diverged model shows. For per-query filters, use st_nearest_options.is_product.
 */
ST_API st_status st_product_topk(st_context *context, const st_nearest_request *request, const void *x, const void *weights,
                                 const void *bias, int64_t *indices, double *values);

/* A streaming search. The database arrives in blocks, for example from a file that is larger than memory. */
typedef struct st_nearest_search st_nearest_search;

/*
 * Starts a streaming search. request->rows is ignored; any number of rows may follow. The queries and filter lists are copied. Free
 * *search with st_nearest_close before destroying the context. Only one thread at a time may use it. Errors: ST_E_ARGUMENT, ST_E_MEMORY.
 */
ST_API st_status st_nearest_open(st_context *context, const st_nearest_request *request, const void *queries, st_nearest_search **search);

/* st_nearest_open with options, which may be NULL. */
ST_API st_status st_nearest_open_with(st_context *context, const st_nearest_request *request, const st_nearest_options *options,
                                      const void *queries, st_nearest_search **search);

/*
 * Searches a block of `rows` database rows, numbered from `first`. block points to its element (0, 0), and may be reused after the call.
 * Blocks may come in any order, but must not repeat a row. Larger blocks are faster, up to a few megabytes or one k-d tree.
 * After ST_E_ARGUMENT, the search is unchanged. After ST_E_MEMORY or cancellation it can only be closed, and further calls return
 * ST_E_STATE.
 */
ST_API st_status st_nearest_add(st_nearest_search *search, int64_t first, int64_t rows, const void *block);

/*
 * Writes the results for all rows so far, in the format of st_nearest, including its padding. More rows may be added afterward.
 * Errors: ST_E_ARGUMENT, ST_E_STATE.
 */
ST_API st_status st_nearest_finish(st_nearest_search *search, int64_t *indices, double *values);

/* Frees a search, finished or not. NULL is allowed. */
ST_API void st_nearest_close(st_nearest_search *search);

/* The results of a radius search. */
typedef struct st_within st_within;

/*
 * Radius search: finds all rows whose metric value is at most `radius` for ST_NEAREST_L2 (a squared distance) and
 * ST_NEAREST_HAMMING, or at least `radius` for the other metrics. request->k is ignored, and options may be NULL. counts receives the
 * number of matches for each query. Free *within with st_within_close.
 * Errors: ST_E_ARGUMENT (also for a NaN radius), ST_E_MEMORY. Thread-safe.
 */
ST_API st_status st_within_open(st_context *context, const st_nearest_request *request, const st_nearest_options *options,
                                const void *queries, const void *database, double radius, int64_t *counts, st_within **within);

/* Writes the matches query by query, in ascending row order. Either output may be NULL. Errors: ST_E_ARGUMENT. */
ST_API st_status st_within_write(const st_within *within, int64_t *indices, double *values);

/* Frees the results. Call it before destroying the context. NULL is allowed. */
ST_API void st_within_close(st_within *within);

#ifdef __cplusplus
}
#endif

#endif
