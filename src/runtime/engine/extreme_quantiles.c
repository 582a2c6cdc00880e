/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * extreme_quantiles.c - see extreme_quantiles.h. NaN needs no count: it ranks at the wanted end if it propagates, and at the other if it is
 * omitted. Either way, the selected element is NaN exactly if the quantile is.
 */
#include "engine/extreme_quantiles.h"

#include <math.h>
#include <string.h>

#include "base/fast_paths.h"
#include "engine/statistic_job.h"
#include "rank/element_number.h"
#include "rank/formula_steps.h"
#include "spiraltorch/rank.h"

enum { BLOCK_ROWS = 256 };

int st_wants_extremes(const st_statistic_job *job) {
    const st_quantile_request *request = &job->request;
    const int may_omit = st_is_float(request->dtype) && request->nan == ST_QUANTILE_NAN_OMITTED;
    if (job->q == NULL || request->nan == ST_QUANTILE_NAN_REFUSED || (job->formula != NULL && may_omit)) return 0;
    for (int64_t i = 0; i < request->count; i++) {
        int64_t below, above;
        double weight;
        if (job->q[i] != 0 && job->q[i] != 1) return 0;
        st_formula_place(job->formula, request->method, job->q[i], request->cols, &below, &above, &weight);
        if (below != above || below != (job->q[i] == 0 ? 0 : request->cols - 1)) return 0;
    }
    return 1;
}

static st_status find_block(st_context *context, const st_statistic_job *job, int64_t first, int64_t rows, int64_t i) {
    const st_quantile_request *request = &job->request;
    const st_dtype dtype = request->dtype, result = st_formula_dtype(job->formula, dtype, request->method);
    const int64_t size = st_dtype_size(dtype), result_size = st_dtype_size(result);
    int64_t rank, same_rank;
    double weight;
    st_formula_place(job->formula, request->method, job->q[i], request->cols, &rank, &same_rank, &weight);
    st_order_statistics_request wanted;
    st_order_statistics_request_init(&wanted, rows, request->cols, 1);
    wanted.dtype = dtype;
    wanted.nan_rule = (rank != 0) == (request->nan == ST_QUANTILE_NAN_OMITTED) ? ST_NAN_LEAST : ST_NAN_GREATEST;
    wanted.threads = request->threads;
    wanted.row_stride = request->row_stride;
    wanted.col_stride = request->col_stride;
    wanted.device = request->device;
    uint64_t elements[BLOCK_ROWS];
    const char *input = (const char *)job->input + first * request->row_stride * size;
    const st_status status = st_ranks_by_windows(context, &wanted, input, &rank, (char *)elements);
    for (int64_t row = 0; row < rows && status == ST_OK; row++) {
        const char *element = (const char *)elements + row * size;
        char *to = (char *)job->values + ((first + row) * request->value_row_stride + i * request->value_stride) * result_size;
        if (isnan(st_element_load(dtype, element)))
            st_element_store(result, to, NAN);
        else if (result == dtype && job->formula == NULL)
            memcpy(to, element, (size_t)size);
        else
            st_formula_between(job->formula, dtype, element, element, weight, result, to);
    }
    return status;
}

st_status st_extreme_quantiles(st_context *context, const st_statistic_job *job) {
    ST_NOTE_PATH("quantile/extremes");
    st_status status = ST_OK;
    for (int64_t first = 0; first < job->request.rows && status == ST_OK; first += BLOCK_ROWS) {
        const int64_t rows = job->request.rows - first < BLOCK_ROWS ? job->request.rows - first : BLOCK_ROWS;
        for (int64_t i = 0; i < job->request.count && status == ST_OK; i++) status = find_block(context, job, first, rows, i);
    }
    return status;
}
