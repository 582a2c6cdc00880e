/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* statistic_job.c - see statistic_job.h. */
#include "engine/statistic_job.h"

#include <math.h>

#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "buckets/bucket_rows.h"
#include "cpu/cpu_backend.h"
#include "cpu/quantiles/run_quantiles.h"
#include "engine/extreme_quantiles.h"
#include "engine/quantiles.h"
#include "engine/small_quantiles.h"
#include "rank/element_number.h"
#include "rank/formula_steps.h"

/* Kernels for quantiles treat NaN as missing. If it ranks last, they still find the ranks before it. */
static int32_t nan_policy_of(int32_t nan_rule) {
    if (nan_rule == ST_NAN_ERROR) return ST_QUANTILE_NAN_REFUSED;
    return nan_rule == ST_NAN_LEAST ? ST_QUANTILE_NAN_PROPAGATES : ST_QUANTILE_NAN_OMITTED;
}

st_statistic_job st_order_statistics_job(const st_order_statistics_request *request, const void *input, const int64_t *ranks,
                                         void *values) {
    st_statistic_job job = {.input = input, .values = values, .ranks = ranks, .nan_rule = request->nan_rule};
    job.ranks_stride = request->rows > 1 ? request->ranks_stride : 0;
    st_quantile_request_init(&job.request, request->rows, request->cols, request->count);
    job.request.dtype = request->dtype;
    job.request.method = ST_QUANTILE_LOWER; /* whose results are elements */
    job.request.nan = nan_policy_of(request->nan_rule);
    job.request.threads = request->threads;
    job.request.row_stride = request->row_stride;
    job.request.col_stride = request->col_stride;
    job.request.device = request->device;
    return job;
}

static st_order_statistics_request ranks_request_of(const st_statistic_job *job) {
    const st_quantile_request *request = &job->request;
    return (st_order_statistics_request){.struct_size = sizeof(st_order_statistics_request),
                                         .dtype = request->dtype,
                                         .nan_rule = job->nan_rule,
                                         .threads = request->threads,
                                         .rows = request->rows,
                                         .cols = request->cols,
                                         .row_stride = request->row_stride,
                                         .col_stride = request->col_stride,
                                         .count = request->count,
                                         .ranks_stride = job->ranks_stride,
                                         .device = request->device};
}

static st_strided_matrix input_of(const st_statistic_job *job) {
    const st_quantile_request *request = &job->request;
    return (st_strided_matrix){.data = job->input,
                               .size = (size_t)st_dtype_size(request->dtype),
                               .rows = (size_t)request->rows,
                               .cols = (size_t)request->cols,
                               .row_stride = (ptrdiff_t)request->row_stride,
                               .col_stride = (ptrdiff_t)request->col_stride};
}

st_status st_statistic_refuse_nan(const st_statistic_job *job, int64_t first_row) {
    const st_strided_matrix input = input_of(job);
    if (first_row == 0) return ST_E_NAN; /* the message is right already */
    for (size_t row = (size_t)first_row; row < input.rows; row++)
        for (size_t col = 0; col < input.cols; col++)
            if (isnan(st_element_load(job->request.dtype, st_matrix_at(&input, row, col))))
                return st_fail(ST_E_NAN, "row %zu, column %zu is NaN, and the NaN policy is error", row, col);
    return ST_E_NAN;
}

/* ---- Copies ---- */

typedef struct band_copy {
    st_isa isa;
    st_strided_matrix from;
    st_matrix_target to;
    size_t piece_cols;
} band_copy;

static void copy_piece(void *argument, int64_t item, int32_t worker) {
    band_copy piece = *(const band_copy *)argument;
    const size_t first = (size_t)item * piece.piece_cols;
    (void)worker;
    piece.from.data = st_matrix_at(&piece.from, 0, first);
    piece.from.cols = st_min(piece.piece_cols, piece.from.cols - first);
    piece.to.data += first * piece.from.size;
    st_matrix_copy(piece.isa, piece.from, piece.to);
}

static st_status run_copied_band(st_context *context, st_statistic_job job, size_t first, size_t rows, st_matrix_target copies) {
    enum { PIECE_ELEMENTS = 1 << 15, TILE_COLS = 64 };
    band_copy copy = {context->resources.isa, input_of(&job), copies, st_round_up(PIECE_ELEMENTS / rows + 1, TILE_COLS)};
    copy.from.data = st_matrix_at(&copy.from, first, 0);
    copy.from.rows = rows;
    const size_t pieces = (copy.from.cols - 1) / copy.piece_cols + 1;
    if (!st_pool_run_stoppable(context->resources.pool, job.request.threads, (int64_t)pieces, copy_piece, &copy)) return st_stopped();
    const int64_t result_size = st_dtype_size(st_formula_dtype(job.formula, job.request.dtype, job.request.method));
    job.input = copies.data;
    job.values = (char *)job.values + (int64_t)first * job.request.value_row_stride * result_size;
    if (job.ranks != NULL) job.ranks += (int64_t)first * job.ranks_stride;
    job.request.rows = (int64_t)rows;
    job.request.row_stride = copies.row_stride;
    job.request.col_stride = 1;
    return st_statistic_run(context, &job);
}

static st_status run_on_copies(st_context *context, const st_statistic_job *job) {
    ST_NOTE_PATH("quantile/copied");
    const st_strided_matrix input = input_of(job);
    const size_t band_rows = st_statistic_copied_rows(job), stride = st_padded_stride(input.cols, input.size);
    const size_t bytes = band_rows * stride * input.size;
    const st_matrix_target copies = {st_allocate(&context->resources.host, bytes), (ptrdiff_t)stride, 1};
    if (copies.data == NULL) return st_fail(ST_E_MEMORY, "no memory for a copy of %zu strided rows; use fewer threads", band_rows);
    st_status status = ST_OK;
    for (size_t first = 0; first < input.rows && status == ST_OK; first += band_rows) {
        status = run_copied_band(context, *job, first, st_min(band_rows, input.rows - first), copies);
        if (status == ST_E_NAN) status = st_statistic_refuse_nan(job, (int64_t)first);
    }
    st_release(&context->resources.host, copies.data, bytes);
    return status;
}

/* ---- The other methods ---- */

static st_status run_multiselect(st_context *context, const st_statistic_job *job, st_wanted_rows rows) {
    ST_NOTE_PATH("quantile/multiselect");
    const st_order_statistics_request request = ranks_request_of(job);
    const st_backend_services services = st_services_of(context, request.threads);
    const st_backend *cpu = &context->registry.items[ST_BACKEND_CPU - 1].backend;
    return st_cpu_order_statistics(cpu, &request, rows, job->input, job->ranks, job->values, &services);
}

static st_status run_row_kernels(st_context *context, const st_statistic_job *job, int uses_network, int *is_done) {
    const st_backend_services services = st_services_of(context, job->request.threads);
    st_quantile_run run = {.isa = context->resources.isa,
                           .uses_network = uses_network,
                           .request = &job->request,
                           .input = job->input,
                           .q = job->q,
                           .formula = job->formula,
                           .ranks = job->ranks,
                           .values = job->values};
    const st_status status = st_cpu_run_quantiles(&run, &services);
    if (status != ST_OK) return status;
    *is_done = !run.gave_up && !(run.has_nan && job->request.nan == ST_QUANTILE_NAN_REFUSED); /* which multiselect names */
    if (*is_done) ST_NOTE_PATH(uses_network ? "quantile/network" : "quantile/sampling");
    /* These kernels write the default NaN, but an order statistic keeps the bits of the NaN at its rank. */
    const int needs_nan_bits = run.has_nan && job->ranks != NULL && !job->skips_nan_rows;
    return *is_done && needs_nan_bits ? run_multiselect(context, job, ST_ROWS_THAT_END_IN_NAN) : ST_OK;
}

static st_status run_buckets(st_context *context, const st_statistic_job *job, int one_pass_only, int *is_done) {
    const st_bucket_options options = {&context->resources, job->request.threads, one_pass_only, job->formula};
    const st_order_statistics_request request = ranks_request_of(job);
    const st_status status = job->ranks == NULL
                                 ? st_bucket_quantiles(&options, &job->request, job->input, job->q, job->values, is_done)
                                 : st_bucket_order_statistics(&options, &request, job->input, job->ranks, job->values, is_done);
    if (*is_done) ST_NOTE_PATH(one_pass_only ? "quantile/bucket_filter" : "quantile/buckets");
    return status;
}

/* Clears *is_done if the method declines. */
static st_status run_method(st_context *context, const st_statistic_job *job, st_statistic_method method, int *is_done) {
    if (method == ST_METHOD_NETWORK || method == ST_METHOD_SAMPLING)
        return run_row_kernels(context, job, method == ST_METHOD_NETWORK, is_done);
    if (ST_HAS_BUCKETS && (method == ST_METHOD_BUCKET_FILTER || method == ST_METHOD_BUCKETS))
        return run_buckets(context, job, method == ST_METHOD_BUCKET_FILTER, is_done);
    if (ST_HAS_EXTREME_QUANTILES && method == ST_METHOD_EXTREMES) return st_extreme_quantiles(context, job);
    if (ST_HAS_BANDS && method == ST_METHOD_COPY) return run_on_copies(context, job);
    if (job->ranks == NULL) return st_quantiles_from_ranks(context, job); /* the remaining methods know only ranks */
    if (method == ST_METHOD_MULTISELECT) return run_multiselect(context, job, ST_ALL_ROWS);
    const st_order_statistics_request request = ranks_request_of(job);
    ST_NOTE_PATH("quantile/window");
    return st_ranks_by_windows(context, &request, job->input, job->ranks, job->values);
}

st_status st_statistic_run(st_context *context, st_statistic_job *job) {
    if (st_is_stopped()) return st_stopped(); /* short jobs do not poll, and an enclosing call may run many */
    const int is_for_cpu = st_is_for_cpu(context, job->request.device);
    for (;;) {
        const st_statistic_method method = is_for_cpu ? st_statistic_method_of(job, context->resources.isa) : ST_METHOD_WINDOW;
        if (ST_HAS_SMALL_QUANTILES && method == ST_METHOD_SMALL) { /* too short to be canceled */
            if (st_small_quantiles(context->resources.isa, &job->request, job->formula, job->input, job->q, job->ranks, job->values))
                return ST_OK;
        } else {
            st_stoppable call;
            int is_done = 1;
            st_stoppable_begin(&call, &context->resources.stops);
            const st_status status = st_stoppable_end(&call, run_method(context, job, method, &is_done));
            if (status != ST_OK || is_done) return status;
        }
        job->declined |= 1U << method;
    }
}
