/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* run_bands.c - the entry to the CPU's selections: shares the bands of strided rows among threads, and passes other rows on. */
#include <stdatomic.h>
#include <string.h>

#include "base/cancellation.h"
#include "base/fail.h"
#include "base/min_max.h"
#include "cpu/run.h"
#include "cpu/strided/row_band.h"
#include "rank/tracing.h"

/* A span is a matrix that has several bands, or a band that has whole matrices. */
typedef struct bands_job {
    st_row_band all;
    size_t span_rows, spans, bands_per_span;
    int spans_share_lines; /* whether the same band of neighboring spans lies in the same cache lines */
    atomic_int has_nan;
    st_trace *trace; /* the calling thread's, or NULL */
    _Atomic int64_t switched_rows;
    atomic_int has_reason;
} bands_job;

/* Any thread may rank a band, so each band gets a trace of its own. The first one that switches kernels gives the reason. */
static st_status rank_traced(bands_job *job, st_row_band *band) {
    st_trace own = {.struct_size = sizeof own, .keeps_kernel = job->trace->keeps_kernel};
    const int is_by_blocks = band->plan->shape.method == ST_BANDS_BY_BLOCKS;     /* which runs throughout, whatever its parts do */
    if (is_by_blocks || atomic_load(&job->has_reason)) own.next_kernel[0] = '-'; /* spares the search for a reason */
    st_trace *outer = st_swap_trace(&own);
    const st_status status = st_band_rank(band);
    st_swap_trace(outer);
    if (is_by_blocks || own.switched_rows == 0) return status;
    atomic_fetch_add(&job->switched_rows, own.switched_rows);
    if (!atomic_exchange(&job->has_reason, 1)) {
        memcpy(job->trace->next_kernel, own.next_kernel, sizeof own.next_kernel);
        memcpy(job->trace->reason, own.reason, sizeof own.reason);
    }
    return status;
}

static void rank_band(void *argument, int64_t item, int32_t worker) {
    bands_job *job = argument;
    st_row_band band = job->all;
    const size_t number = (size_t)item, band_rows = (size_t)band.plan->shape.band.rows;
    const size_t span = job->spans_share_lines ? number % job->spans : number / job->bands_per_span;
    const size_t within_span = job->spans_share_lines ? number / job->spans : number % job->bands_per_span;
    const size_t span_end = st_min((span + 1) * job->span_rows, job->all.rows);
    band.first = span * job->span_rows + within_span * band_rows;
    band.rows = st_min(band_rows, span_end - band.first);
    band.memory += (size_t)worker * band.plan->memory.worker_bytes;
    if (atomic_load_explicit(&job->has_nan, memory_order_relaxed)) return;
    const st_status status = job->trace != NULL ? rank_traced(job, &band) : st_band_rank(&band);
    if (status == ST_E_NAN) atomic_store(&job->has_nan, 1);
}

/* Bands know neither the order of their rows nor the columns of their candidates, so the first NaN is searched for again. */
static st_status refuse_nan(const st_row_band *all) {
    const st_order order = st_order_of(all->plan->request->dtype, 0, ST_NAN_GREATEST);
    int64_t first_row = INT64_MAX;
    size_t first_column = 0;
    for (size_t row = 0; row < all->rows && !st_is_stopped(); row++) {
        const st_row_run run = st_band_run_at(all, row, 1);
        if (run.offsets.number >= first_row) continue;
        const size_t length = st_band_length_of(all, run.offsets.number);
        const size_t column = all->kernels->find_nan(&order, run.input.data, run.input.col_stride, length);
        if (column == length) continue;
        first_row = run.offsets.number;
        first_column = column;
    }
    if (first_row == INT64_MAX) first_row = 0; /* another thread has removed it */
    return st_fail(ST_E_NAN, "row %lld, column %zu is NaN, and the NaN policy is error", (long long)first_row, first_column);
}

st_status st_cpu_run_bands(const st_cpu_kernels *table, const st_band_plan *plan, const st_rank_buffers *buffers, st_pool *pool) {
    const st_row_axis *axes = plan->rows->axes;
    const size_t rows = (size_t)buffers->row_list_count, band_rows = (size_t)plan->shape.band.rows;
    const int is_shared = plan->shape.band.threads > 1;
    bands_job job = {.all = {.plan = plan,
                             .kernels = table,
                             .buffers = buffers,
                             .pool = is_shared ? pool : NULL,
                             .memory = buffers->workspace,
                             .size = (size_t)st_dtype_size(plan->request->dtype),
                             .rows = rows},
                     .span_rows = rows,
                     .trace = st_current_trace()};
    if (plan->rows->count > 1) {
        job.span_rows = st_max((size_t)axes[0].extent, band_rows);
        job.spans_share_lines = st_stride_length((ptrdiff_t)axes[1].strides.input) < st_stride_length((ptrdiff_t)axes[0].strides.input);
    }
    job.spans = (rows - 1) / job.span_rows + 1;
    job.bands_per_span = (job.span_rows - 1) / band_rows + 1;
    atomic_init(&job.has_reason, job.trace != NULL && job.trace->next_kernel[0] != 0);
    const int64_t bands = (int64_t)(job.spans * job.bands_per_span);
    const int is_done = st_pool_run_stoppable(is_shared ? NULL : pool, (int32_t)plan->shape.workers, bands, rank_band, &job);
    if (job.trace != NULL) job.trace->switched_rows += job.switched_rows;
    if (!is_done || st_is_stopped()) return st_stopped();
    return job.has_nan ? refuse_nan(&job.all) : ST_OK;
}

/* ---- Matrices ---- */

static st_row_axes matrix_rows(const st_rank_request *request, int64_t values_stride, int64_t indices_stride) {
    const st_row_offsets strides = {.input = request->row_stride, .values = values_stride, .indices = indices_stride, .number = 1};
    return (st_row_axes){.count = 1, .axes = {{request->rows, strides}}, .values_step = 1, .indices_step = 1};
}

static size_t matrix_bytes(const st_rank_request *request, const st_choice *choice, int has_lists) {
    if (!st_uses_bands(request, choice, has_lists)) return st_cpu_in_place_bytes(request, choice);
    const st_row_axes rows = matrix_rows(request, 0, 0);
    st_band_plan plan;
    st_plan_bands(request, choice, &rows, has_lists, &plan);
    return plan.bytes;
}

size_t st_cpu_run_bytes(const st_rank_request *request, const st_choice *choice) {
    const size_t bytes = matrix_bytes(request, choice, 0);
    return request->col_stride == 1 ? bytes : st_max(bytes, matrix_bytes(request, choice, 1)); /* a plan does not know its buffers */
}

st_status st_cpu_run(const st_cpu_kernels *table, const st_rank_request *request, const st_choice *choice, const st_rank_buffers *buffers,
                     const st_backend_services *services) {
    const int has_lists = buffers->lengths != NULL || buffers->row_list != NULL;
    if (buffers->row_list_count == 0 || !st_uses_bands(request, choice, has_lists))
        return st_cpu_run_in_place(table, request, choice, NULL, buffers, services->pool);
    const st_row_axes rows = matrix_rows(request, buffers->values_stride, buffers->indices_stride);
    st_band_plan plan;
    st_plan_bands(request, choice, &rows, has_lists, &plan);
    return st_cpu_run_bands(table, &plan, buffers, services->pool);
}
