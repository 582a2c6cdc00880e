/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* robust.c - validates the calls of robust.h, and turns a matrix or a keyed column into a job of row_batches.h. */
#include "spiraltorch/robust.h"

#include <math.h>

#include "base/dispatch.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "base/output_strides.h"
#include "base/struct_size.h"
#include "engine/default_context.h"
#include "engine/quantiles.h"
#include "groups/keyed_sort.h"
#include "rank/request.h"
#include "robust/robust_job.h"

static const double median = 0.5;

void st_robust_request_init(st_robust_request *request, int32_t statistic, int64_t rows, int64_t cols) {
    if (request == NULL) return;
    *request = (st_robust_request){.struct_size = sizeof *request,
                                   .statistic = statistic,
                                   .dtype = ST_F32,
                                   .rows = rows,
                                   .cols = cols,
                                   .row_stride = cols,
                                   .col_stride = 1,
                                   .value_stride = 1,
                                   .q_lower = 0.25,
                                   .q_upper = 0.75,
                                   .proportion = 0.1};
}

/* ---- Validation ---- */

/* A call of any of the four functions. Its input, output, threads and NaN policy follow the rules of quantiles. */
typedef struct call {
    st_context *context;
    st_quantile_request layout;
    st_robust_job robust;
    st_status (*run)(const st_row_batch *batch);
} call;

static st_status check_options(const st_robust_request *request) {
    if (request->statistic < ST_ROBUST_MAD || request->statistic > ST_ROBUST_TRIMMED_MEAN)
        return st_fail(ST_E_ARGUMENT, "statistic is %d; use one of ST_ROBUST_*", request->statistic);
    if (st_quantile_method_name(request->method) == NULL)
        return st_fail(ST_E_ARGUMENT, "method is %d; use one of ST_QUANTILE_*", request->method);
    if (request->rounds_integers != 0 && request->rounds_integers != 1)
        return st_fail(ST_E_ARGUMENT, "rounds_integers is %d; use 0 or 1", request->rounds_integers);
    if (!(request->q_lower >= 0 && request->q_lower <= request->q_upper && request->q_upper <= 1))
        return st_fail(ST_E_ARGUMENT, "q_lower is %g and q_upper is %g; they must ascend within 0 to 1", request->q_lower,
                       request->q_upper);
    if (!(request->proportion >= 0 && request->proportion < 0.5))
        return st_fail(ST_E_ARGUMENT, "proportion is %g; it must be at least 0 and less than 0.5", request->proportion);
    if (request->value_stride < 0) return st_fail(ST_E_ARGUMENT, "value_stride is negative");
    return ST_OK;
}

static st_status begin_statistic(st_context *context, const st_robust_request *request, void *values, call *to) {
    static st_status (*const functions[])(const st_row_batch *) = {st_batch_mad, st_batch_iqr, st_batch_trimmed_means};
    context = st_context_or_default(context);
    if (ST_CHECK_INITIALIZED(st_robust_request, request, "request") != ST_OK || check_options(request) != ST_OK) return ST_E_ARGUMENT;
    *to = (call){.context = context, .robust = {.request = request, .q = &median, .values = values}, .run = functions[request->statistic]};
    st_quantile_request_init(&to->layout, request->rows, request->cols, 1);
    to->layout.dtype = request->dtype;
    to->layout.nan = request->nan;
    to->layout.threads = request->threads;
    to->layout.row_stride = request->row_stride;
    to->layout.col_stride = request->col_stride;
    to->layout.value_row_stride = request->value_stride;
    to->layout.device = request->device;
    return ST_OK;
}

static st_status begin_weighted(st_context *context, const st_quantile_request *request, const st_robust_job *arrays, call *to) {
    context = st_context_or_default(context);
    if (ST_CHECK_INITIALIZED(st_quantile_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
    if (request->method != ST_QUANTILE_INVERTED_CDF)
        return st_fail(ST_E_ARGUMENT, "method is %d; weights support only ST_QUANTILE_INVERTED_CDF", request->method);
    if ((uintptr_t)arrays->indices % sizeof(int64_t) != 0) return st_fail(ST_E_ARGUMENT, "indices is not aligned to its 8-byte element");
    *to = (call){.context = context, .layout = *request, .robust = *arrays, .run = st_batch_weighted_quantiles};
    return ST_OK;
}

static st_status check_weights(const call *all, int64_t rows, int64_t cols, int64_t row_stride, int64_t col_stride) {
    if (all->robust.request != NULL || cols == 0 ||
        st_input_check(all->robust.weights, ST_F64, rows, cols, row_stride, col_stride) == ST_OK)
        return ST_OK;
    return st_fail(ST_E_ARGUMENT, "weights is NULL or not aligned, or its strides reach outside the address space");
}

/* This comes before the check of quantiles, which knows neither the weights nor the names in st_robust_request. */
static st_status check_output_strides(const call *all, int repeats_rows) {
    const st_quantile_request *layout = &all->layout;
    if (all->robust.request != NULL)
        return ST_CHECK_OUTPUT_STRIDES("st_robust_request_init", {"value_stride", layout->value_row_stride, layout->rows, repeats_rows});
    return ST_CHECK_OUTPUT_STRIDES("st_quantile_request_init", {"value_row_stride", layout->value_row_stride, layout->rows, repeats_rows},
                                   {"value_stride", layout->value_stride, layout->count, 0});
}

/* ---- Running ---- */

static int reads_by_row(const call *all, const st_row_set *set) {
    if (all->run == st_batch_mad) return !st_mad_reads_columns(all->layout.dtype, set);
    if (all->run == st_batch_trimmed_means) return !st_trims_in_lanes(&all->robust, set);
    return all->run != st_batch_iqr;
}

static st_status run(call *all, st_row_set set) {
    const st_quantile_request *layout = &all->layout;
    const st_resources *resources = st_resources_of(all->context);
    st_robust_job *robust = &all->robust;
    robust->kernels = ST_FOR_ISA(resources->isa, &st_robust_kernels_portable, &st_robust_kernels_portable, &st_robust_kernels_avx2,
                                 &st_robust_kernels_avx2);
    robust->omits_nan = layout->nan == ST_QUANTILE_NAN_OMITTED;
    robust->result = st_quantile_dtype(layout->dtype, layout->method);
    robust->count = (size_t)layout->count;
    robust->value_row_stride = (ptrdiff_t)layout->value_row_stride;
    robust->value_stride = (ptrdiff_t)layout->value_stride;
    st_row_job job = {.resources = resources,
                      .threads = layout->threads,
                      .dtype = layout->dtype,
                      .set = set,
                      .packs = reads_by_row(all, &set),
                      .run = all->run,
                      .argument = robust};
    if (!st_is_for_cpu(all->context, layout->device)) job.device = layout->device != NULL ? layout->device : "auto";
    return st_row_job_run(&job);
}

/* A NaN has made its row's results NaN, so only such rows are searched. */
static st_status reject_nan(const call *all, const char *input) {
    const st_quantile_request *layout = &all->layout;
    const int64_t size = st_dtype_size(layout->dtype);
    for (int64_t row = 0; row < layout->rows; row++) {
        if (!isnan(st_element_load(layout->dtype, all->robust.values + row * layout->value_row_stride * size))) continue;
        for (int64_t col = 0; col < layout->cols; col++)
            if (isnan(st_element_load(layout->dtype, input + (row * layout->row_stride + col * layout->col_stride) * size)))
                return st_fail(ST_E_NAN, "row %lld, column %lld is NaN, and the NaN policy is error", (long long)row, (long long)col);
    }
    return ST_OK;
}

static st_status run_on_matrix(call *all, const void *input, int64_t weight_row_stride, int64_t weight_col_stride) {
    const st_quantile_request *layout = &all->layout;
    st_status status = check_output_strides(all, layout->row_stride == 0 && weight_row_stride == 0);
    if (status == ST_OK) status = st_quantiles_check(all->context, layout, input, all->robust.q, all->robust.values);
    if (status != ST_OK || layout->rows == 0 || layout->count == 0) return status;
    status = st_input_check(input, layout->dtype, layout->rows, layout->cols, layout->row_stride, layout->col_stride);
    if (status == ST_OK) status = check_weights(all, layout->rows, layout->cols, weight_row_stride, weight_col_stride);
    if (status != ST_OK) return status;
    all->robust.weight_row_stride = (ptrdiff_t)weight_row_stride;
    all->robust.weight_col_stride = (ptrdiff_t)weight_col_stride;
    st_stoppable stoppable;
    st_stoppable_begin(&stoppable, &st_resources_of(all->context)->stops);
    status = run(all, (st_row_set){input, (size_t)layout->rows, (size_t)layout->cols, (ptrdiff_t)layout->row_stride,
                                   (ptrdiff_t)layout->col_stride, NULL});
    if (status == ST_OK && layout->nan == ST_QUANTILE_NAN_REFUSED && st_is_float(layout->dtype)) status = reject_nan(all, input);
    return st_stoppable_end(&stoppable, status);
}

enum { GATHERED_WEIGHTS = 1 << 15 };

typedef struct gathering {
    const double *from;
    const int64_t *row_numbers;
    size_t count;
    double *to;
} gathering;

static void gather_weights(void *argument, int64_t item, int32_t worker) {
    const gathering job = *(const gathering *)argument;
    const size_t first = (size_t)item * GATHERED_WEIGHTS, end = st_min(first + GATHERED_WEIGHTS, job.count);
    (void)worker;
    for (size_t i = first; i < end; i++) job.to[i] = job.from[job.row_numbers[i]];
}

/* Runs with a copy of the weights in group order. */
static st_status run_on_weighted_groups(call *all, st_row_set set, const int64_t *row_numbers) {
    const st_resources *resources = st_resources_of(all->context);
    const size_t count = st_row_start(&set, set.rows), bytes = st_max(count, 1) * sizeof(double);
    const int32_t threads = st_workers_of(resources, all->layout.threads).threads;
    gathering job = {all->robust.weights, row_numbers, count, st_allocate(&resources->host, bytes)};
    if (job.to == NULL) return st_fail(ST_E_MEMORY, "no memory to sort %zu weights by group", count);
    all->robust.weights = job.to;
    all->robust.weight_col_stride = 1;
    all->robust.row_numbers = row_numbers;
    const int is_complete = st_pool_run_stoppable(resources->pool, threads, (int64_t)(count / GATHERED_WEIGHTS + 1), gather_weights, &job);
    const st_status status = is_complete ? run(all, set) : st_stopped();
    st_release(&resources->host, job.to, bytes);
    return status;
}

static st_status run_on_keys(call *all, const st_chunk *chunks, int64_t chunk_count, const int32_t *codes) {
    st_quantile_request *layout = &all->layout;
    const st_resources *resources = st_resources_of(all->context);
    const int is_weighted = all->robust.request == NULL;
    layout->cols = layout->col_stride = 1;
    layout->row_stride = 0;
    layout->device = "cpu";
    st_keyed_rows rows = st_keyed_rows_of(resources, layout->threads, layout->dtype, chunks, chunk_count, codes);
    rows.rejects_nan = layout->nan == ST_QUANTILE_NAN_REFUSED;
    st_status status = check_output_strides(all, 0);
    if (status == ST_OK) status = st_quantiles_check(all->context, layout, layout /* any input */, all->robust.q, all->robust.values);
    if (status == ST_OK) status = st_keyed_rows_check(&rows, layout->rows);
    if (status != ST_OK || layout->rows == 0 || layout->count == 0) return status;
    if ((status = check_weights(all, 1, rows.count, 0, 1)) != ST_OK) return status;
    st_stoppable stoppable;
    st_partition sorted;
    st_stoppable_begin(&stoppable, &resources->stops);
    status =
        st_partition_rows(&rows, layout->nan == ST_QUANTILE_NAN_OMITTED ? ST_NULL_DROPPED : ST_NULL_EMPTIES_GROUP, is_weighted, &sorted);
    if (status == ST_OK) {
        const st_row_set set = {.input = sorted.elements, .rows = rows.groups, .col_stride = 1, .offsets = sorted.offsets};
        status = is_weighted ? run_on_weighted_groups(all, set, sorted.row_numbers) : run(all, set);
    }
    st_partition_free(&rows, &sorted);
    return st_stoppable_end(&stoppable, status);
}

st_status st_robust_statistic(st_context *context, const st_robust_request *request, const void *input, void *values) {
    ST_PLAIN_FLOATS;
    call all = {.context = NULL};
    const st_status status = begin_statistic(context, request, values, &all);
    return status == ST_OK ? run_on_matrix(&all, input, 0, 0) : status;
}

st_status st_keyed_robust_statistic(st_context *context, const st_robust_request *request, const st_chunk *chunks, int64_t chunk_count,
                                    const int32_t *codes, void *values) {
    ST_PLAIN_FLOATS;
    call all = {.context = NULL};
    const st_status status = begin_statistic(context, request, values, &all);
    return status == ST_OK ? run_on_keys(&all, chunks, chunk_count, codes) : status;
}

st_status st_weighted_quantiles(st_context *context, const st_quantile_request *request, const void *input, const double *weights,
                                int64_t weight_row_stride, int64_t weight_col_stride, const double *q, void *values, int64_t *indices) {
    ST_PLAIN_FLOATS;
    call all = {.context = NULL};
    const st_robust_job arrays = {.weights = weights, .q = q, .values = values, .indices = indices};
    const st_status status = begin_weighted(context, request, &arrays, &all);
    return status == ST_OK ? run_on_matrix(&all, input, weight_row_stride, weight_col_stride) : status;
}

st_status st_keyed_weighted_quantiles(st_context *context, const st_quantile_request *request, const st_chunk *chunks, int64_t chunk_count,
                                      const int32_t *codes, const double *weights, const double *q, void *values, int64_t *indices) {
    ST_PLAIN_FLOATS;
    call all = {.context = NULL};
    const st_robust_job arrays = {.weights = weights, .q = q, .values = values, .indices = indices};
    const st_status status = begin_weighted(context, request, &arrays, &all);
    return status == ST_OK ? run_on_keys(&all, chunks, chunk_count, codes) : status;
}
