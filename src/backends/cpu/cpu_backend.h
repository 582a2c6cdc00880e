/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* cpu_backend.h - the CPU as a backend. */
#ifndef ST_CPU_BACKEND_H
#define ST_CPU_BACKEND_H

#include "cpu/group_rows.h"
#include "cpu/quantiles/multiselect.h"
#include "cpu/strided/band_plan.h"
#include "base/processor.h"
#include "base/pool.h"
#include "rank/quantile_points.h"
#include "rank/scanner.h"
#include "spiraltorch/backend.h"
#include "spiraltorch/order_statistics.h"

/* Fills *backend for a processor (its disabled instruction sets already removed); backend->close frees it. ST_E_MEMORY. */
st_status st_cpu_backend_open(const st_host *host, const st_processor *processor, st_backend *backend);

/* The same in static storage, for the default context. Call it only once, and never close the backend. */
void st_cpu_backend_open_default(const st_processor *processor, st_backend *backend);

/* A conservative Choice for a resolved request on CPU caps, with no measurement: what the fallback chooser proposes. */
void st_cpu_fallback(const st_rank_request *request, const st_device_caps *caps, st_choice *choice);

/* This backend's kernels for streams and counting passes over a dtype. */
st_scanner st_cpu_scanner(const st_backend *backend);

/* st_cpu_run_bands (run.h) with this backend's kernels. */
st_status st_cpu_rank_bands(const st_backend *backend, const st_band_plan *plan, const st_rank_buffers *buffers,
                            const st_backend_services *services);

/* The values at the ranks of a checked request with at least one row, column and rank. ST_E_NAN, ST_E_MEMORY. */
st_status st_cpu_order_statistics(const st_backend *backend, const st_order_statistics_request *request, st_wanted_rows rows,
                                  const void *input, const int64_t *ranks, void *values, const st_backend_services *services);

/*
 * Ranks groups, which are the rows of a resolved request, by a Choice that splits none; buffers are checked. If groups is NULL, the rows are
 * those of a matrix. ST_E_MEMORY.
 */
st_status st_cpu_group_rank(const st_backend *backend, const st_rank_request *request, const st_choice *choice, const st_group_rows *groups,
                            const st_rank_buffers *buffers, const st_backend_services *services);

/* st_cpu_run_group_quantiles (run.h) with this backend's kernels. */
st_status st_cpu_group_quantiles(const st_backend *backend, const st_quantile_request *request, const st_group_rows *groups,
                                 const st_quantile_points *points, const void *input, const double *q, void *values,
                                 const st_backend_services *services);

#endif
