/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu_search.h - exact nearest-neighbor search with a GPU. The results are bit-identical to those of nearest.h and index.h.
 *
 * The GPU only filters. It multiplies the queries with an f32 copy of the rows, and selects a few more than k candidates, which the CPU
 * then scores. An error bound proves that no other row can be in the result. Where it does not, as with many equal rows, the CPU searches
 * all rows for that query. The CPU also takes every search with k above 2048, with one list of rows to search per query,
 * with a mask, or for a product.
 *
 * A device is named as in device.h; "wgpu" means "wgpu:0". It needs 4 bytes per element of the database, whatever the dtype, and up to
 * 128 MB of workspace. ST_NEAREST_HAMMING is not supported. These functions are absent if the library is built with ST_BUILD_ML=OFF.
 */
#ifndef SPIRALTORCH_GPU_SEARCH_H
#define SPIRALTORCH_GPU_SEARCH_H

#include <stdint.h>

#include "context.h"
#include "export.h"
#include "index.h"
#include "nearest.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * st_nearest_with on a GPU of the context. All arrays are in host memory, and the database is uploaded for this call. Unless proved is
 * NULL, it receives the number of queries that needed no full search on the CPU. Thread-safe.
 * Errors: those of st_nearest; ST_E_DEVICE; ST_E_UNSUPPORTED for the metric, or a device that is not a GPU.
 */
ST_API st_status st_gpu_nearest(st_context *context, const char *device, const st_nearest_request *request,
                                const st_nearest_options *options, const void *queries, const void *database, int64_t *indices,
                                double *values, int64_t *proved);

/* A copy of an index's vectors on a GPU. Each search first uploads the vectors that were added since the last one. */
typedef struct st_gpu_index st_gpu_index;

/*
 * Uploads an index to a GPU of the context. Free *copy with st_gpu_index_close before closing the index or destroying the context.
 * Errors: ST_E_ARGUMENT, ST_E_MEMORY, ST_E_DEVICE, ST_E_UNSUPPORTED, ST_E_STATE. Thread-safe.
 */
ST_API st_status st_gpu_index_open(st_context *context, const char *device, st_index *index, st_gpu_index **copy);

/*
 * st_index_search_with, for the index that was uploaded or a snapshot of it. context supplies the CPU's threads, and may be any context.
 * proved is as for st_gpu_nearest. Thread-safe; the searches of one copy take turns. Errors: those of st_index_search, and ST_E_DEVICE,
 * also in a forked child.
 */
ST_API st_status st_gpu_index_search(st_context *context, st_gpu_index *copy, st_index *index, const st_nearest_request *request,
                                     const st_index_search_options *options, const void *queries, int64_t *ids, double *values,
                                     int64_t *proved);

/* Frees a copy. No call on it may be in progress. NULL is allowed. */
ST_API void st_gpu_index_close(st_gpu_index *copy);

#ifdef __cplusplus
}
#endif

#endif
