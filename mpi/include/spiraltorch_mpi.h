/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* spiraltorch_mpi.h - distributed top-k and other Rank-K selections over rows that are sharded across MPI processes. */
#ifndef SPIRALTORCH_MPI_H
#define SPIRALTORCH_MPI_H

#include <mpi.h>
#include <spiraltorch/context.h>
#include <spiraltorch/export.h>
#include <spiraltorch/rank.h>
#include <spiraltorch/status.h>

#ifdef __cplusplus
extern "C" {
#endif

/*
 * st_rank for a matrix whose columns are sharded across processes. The result is bit-identical for any sharding.
 *
 * This is a collective call. Each process has columns [first, first + request->cols) of the same rows, and every column must be on exactly
 * one process. A process without columns passes cols = 0, and its `first` is ignored. k, lo, hi and the returned indices refer to the
 * whole row. buffers->lengths counts a row's elements within the local columns. buffers->workspace is unused.
 *
 * root is the process that receives the result, or -1 for all. The outputs of other processes are ignored, and may be NULL. cols, first,
 * the strides, threads and buffers are local. root, row_list and all other request fields must be the same on all processes.
 *
 * An error on one process is returned on all, with the same status and message. Outputs are then unspecified.
 * - ST_E_ARGUMENT: names the field. Also returned if processes disagree on a field, or if columns are missing or duplicated.
 * - ST_E_NAN (with ST_NAN_ERROR): names the first NaN of the whole matrix in row-major order.
 * - ST_E_STATE: MPI is not initialized, or is already finalized. Returned only on the affected process.
 * - ST_E_UNSUPPORTED: 2^30 or more elements per row were requested.
 * - ST_E_IO: an MPI call failed and returned instead of aborting.
 * - ST_E_MEMORY, ST_E_DEVICE.
 *
 * A window [lo, hi) with lo = 0 or hi <= 2048 uses a tree reduction of hi elements per row. That includes TopK, BottomK, and the medians of
 * rows of up to 4,096 columns. It needs max(hi, 2^16) * 56 bytes on every process, for any number of rows. Other windows send a few hundred
 * KiB of counts per row, plus the elements near the window. They need (hi - lo + 2^14) * 48 + rows * 8 bytes. MPI's own buffers and the
 * workspace of the local selection come on top of that.
 *
 * Make only one call at a time on a communicator. MPI_THREAD_FUNNELED is sufficient.
 */
ST_API st_status st_mpi_rank(st_context *context, MPI_Comm comm, int32_t root, const st_rank_request *request, int64_t first,
                             const st_rank_buffers *buffers);

#ifdef __cplusplus
}
#endif

#endif
