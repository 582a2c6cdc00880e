/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* run.h - running a plan, a band, and order statistics, over a batch of rows with the context's threads. */
#ifndef ST_CPU_RUN_H
#define ST_CPU_RUN_H

#include "base/pool.h"
#include "cpu/group_rows.h"
#include "cpu/kernels.h"
#include "cpu/select.h"
#include "cpu/strided/band_plan.h"
#include "rank/window.h"
#include "cpu/quantiles/multiselect.h"
#include "rank/quantile_points.h"
#include "spiraltorch/backend.h"
#include "spiraltorch/band.h"
#include "spiraltorch/order_statistics.h"

/* Pieces that a Choice cuts each row into, for as many workers (two passes); 1 where rows are not split. */
int st_cpu_pieces(const st_rank_request *request, const st_choice *choice);

/* Whether the split finds its window by the keys that lie between two bounds (split.h), rather than among the best of pieces. */
int st_cpu_searches_by_keys(const st_rank_request *request, const st_choice *choice);

/* The kernels of topk/batch.h and topk/tiny_rows.h, which rank many rows of one length at once. */
typedef enum st_batching { ST_UNBATCHED, ST_BATCH_TINY, ST_BATCH_SHORT, ST_BATCH_BLOCKS, ST_BATCH_THRESHOLD } st_batching;

/* The one that a family takes for contiguous rows, with vectors of so many lanes: fewer than 4 for the portable kernels. */
st_batching st_cpu_batching(const st_rank_request *request, st_cpu_family family, size_t lanes);

/* Whether a single contiguous row is ranked faster by the kernel for batches of short rows than by `lanes`. */
int st_cpu_suits_tournament(size_t length, st_window window);

/* Scratch bytes for one execution, a multiple of 64; SIZE_MAX where it overflows. */
size_t st_cpu_run_bytes(const st_rank_request *request, const st_choice *choice);

/* Runs a resolved request on checked buffers with a workspace of st_cpu_run_bytes, aligned to 64. ST_E_NAN. */
st_status st_cpu_run(const st_cpu_kernels *table, const st_rank_request *request, const st_choice *choice,
                     const st_rank_buffers *buffers, const st_backend_services *services);

/* Its two parts. The first runs a plan for bands, in a workspace of that plan's size. */
st_status st_cpu_run_bands(const st_cpu_kernels *table, const st_band_plan *plan, const st_rank_buffers *buffers, st_pool *pool);

/*
 * The second reads the rows in place, and needs st_cpu_in_place_bytes. Unless NULL, the groups are the request's rows: its columns are at
 * least those of the longest one that is not skipped, and the Choice splits none.
 */
st_status st_cpu_run_in_place(const st_cpu_kernels *table, const st_rank_request *request, const st_choice *choice,
                              const st_group_rows *groups, const st_rank_buffers *buffers, st_pool *pool);
size_t st_cpu_in_place_bytes(const st_rank_request *request, const st_choice *choice);

/*
 * Quantiles of groups, by checked requests. `points` has them sorted, without room for the points. With q, which has them in the order of
 * the results, sampling finds them. If q is NULL, multiselect does. ST_E_MEMORY.
 */
st_status st_cpu_run_group_quantiles(const st_cpu_kernels *table, const st_pickers *pickers, const st_quantile_request *request,
                                     const st_group_rows *groups, const st_quantile_points *points, const void *input, const double *q,
                                     void *values, const st_backend_services *services);

/* Runs a checked band request; allocates nothing. ST_E_CAPACITY. */
st_status st_cpu_run_band(const st_cpu_kernels *table, const st_band_request *request, const st_band_buffers *buffers,
                          const st_backend_services *services);

/* Runs a checked request for order statistics with at least one row, column and rank. ST_E_NAN, ST_E_MEMORY. */
st_status st_cpu_run_statistics(const st_cpu_kernels *table, const st_pickers *pickers, const st_order_statistics_request *request,
                                st_wanted_rows rows, const void *input, const int64_t *ranks, void *values, const st_backend_services *services);

#endif
