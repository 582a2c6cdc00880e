/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* batch_selection.c - see batch_selection.h. */
#include "robust/batch_selection.h"

#include "cpu/quantiles/row_statistics.h"
#include "engine/statistic_job.h"
#include "spiraltorch/groups.h"
#include "spiraltorch/rank.h"

/* Rows of this many elements are worth a call of their own. */
enum { MIN_SEPARATE = 1 << 10 };

static const char *device_of(const st_row_batch *batch) { return batch->job->device != NULL ? batch->job->device : "cpu"; }

st_status st_batch_find_quantiles(const st_row_batch *batch, const st_batch_quantiles *quantiles, void *values) {
    const st_row_set *set = &batch->set;
    st_context *context = st_context_of(batch->job->resources);
    st_quantile_request request;
    st_quantile_request_init(&request, (int64_t)set->rows, (int64_t)set->cols, (int64_t)quantiles->count);
    request.dtype = quantiles->dtype;
    request.method = quantiles->method;
    request.nan = quantiles->omits_nan ? ST_QUANTILE_NAN_OMITTED : ST_QUANTILE_NAN_PROPAGATES;
    request.threads = batch->threads;
    request.row_stride = set->row_stride;
    request.col_stride = set->col_stride;
    request.device = device_of(batch);
    if (quantiles->is_planar) {
        request.value_row_stride = 1;
        request.value_stride = request.rows;
    }
    if (set->offsets != NULL) return st_group_quantiles(context, &request, set->offsets, set->input, quantiles->q, values);
    return st_quantiles(context, &request, set->input, quantiles->q, values);
}

static st_statistic_job ranks_job(const st_row_batch *batch, const int64_t *ranks, int64_t count, void *values) {
    st_order_statistics_request request;
    st_order_statistics_request_init(&request, (int64_t)batch->set.rows, (int64_t)batch->set.cols, count);
    request.dtype = batch->job->dtype;
    request.threads = batch->threads;
    request.row_stride = batch->set.row_stride;
    request.col_stride = batch->set.col_stride;
    request.device = device_of(batch);
    return st_order_statistics_job(&request, batch->set.input, ranks, values);
}

st_status st_batch_find_shared_ranks(const st_row_batch *batch, size_t numbers, const int64_t *ranks, int64_t count, void *values) {
    st_statistic_job job = ranks_job(batch, ranks, count, values);
    job.skips_nan_rows = numbers == batch->set.cols;
    if (job.skips_nan_rows) job.request.nan = ST_QUANTILE_NAN_PROPAGATES; /* which ends a row's search early */
    return st_statistic_run(st_context_of(batch->job->resources), &job);
}

static st_status find_own_ranks(const st_row_batch *batch, const int64_t *ranks, void *values) {
    st_statistic_job job = ranks_job(batch, ranks, 2, values);
    job.ranks_stride = 2;
    return st_statistic_run(st_context_of(batch->job->resources), &job);
}

static st_status find_row_by_row(const st_row_batch *batch, const int64_t *counts, const int64_t *ranks, char *values) {
    const uint32_t isas = 1U << batch->job->resources->isa;
    const st_pickers pickers = st_pickers_of(isas);
    st_cpu_kernels kernels;
    st_cpu_kernels_fill(isas, &kernels);
    const st_row_ranker ranker = st_row_ranker_of(&kernels, &pickers, batch->job->dtype, ST_NAN_GREATEST);
    uint64_t keys[MIN_SEPARATE], found[2];
    st_status status = ST_OK;
    for (size_t row = 0; row < batch->set.rows && status == ST_OK; row++, ranks += 2, values += 2 * batch->size) {
        if (counts[row] == 0) continue;
        const st_row_batch one = st_row_of(batch, row);
        const st_ranked_row ranked = {.elements = one.set.input,
                                      .stride = one.set.col_stride,
                                      .cols = one.set.cols,
                                      .ranks = ranks,
                                      .wanted = 2,
                                      .found = found,
                                      .keys = keys,
                                      .values = values};
        if (one.set.cols >= MIN_SEPARATE)
            status = st_batch_find_shared_ranks(&one, (size_t)counts[row], ranks, 2, values);
        else if (!st_row_ranker_run(&ranker, &ranked))
            status = st_stopped();
    }
    return status;
}

st_status st_batch_find_ranks(const st_row_batch *batch, const int64_t *counts, const int64_t *ranks, void *values) {
    int is_shared = batch->set.offsets == NULL && counts[0] > 0;
    for (size_t row = 1; row < batch->set.rows && is_shared; row++) is_shared = counts[row] == counts[0];
    if (is_shared) return st_batch_find_shared_ranks(batch, (size_t)counts[0], ranks, 2, values);
    return batch->job->device != NULL ? find_own_ranks(batch, ranks, values) : find_row_by_row(batch, counts, ranks, values);
}
