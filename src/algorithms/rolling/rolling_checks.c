/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rolling_checks.c - see rolling_checks.h. */
#include "rolling/rolling_checks.h"

#include "base/checked.h"
#include "base/output_strides.h"
#include "rank/request.h"

/* A second thread pays for its wake-up from this many elements on. */
enum { MIN_SHARED = 1 << 15 };

/* The input matrix and the threads follow the rules of selections. */
static st_rank_request matrix_of(const st_rolling_request *request) {
    st_rank_request matrix;
    st_rank_request_init(&matrix, ST_BOTTOMK, request->rows, request->cols, 0);
    matrix.dtype = request->dtype;
    matrix.threads = request->threads;
    matrix.row_stride = request->row_stride;
    matrix.col_stride = request->col_stride;
    return matrix;
}

st_status st_rolling_check_request(st_rolling_job *job) {
    st_rolling_request *request = &job->request;
    const st_rank_request matrix = matrix_of(request);
    st_rank_request resolved;
    const st_status status = st_request_check(&matrix, job->resources->threads, &resolved);
    if (status != ST_OK) return status;
    if (st_quantile_method_name(request->method) == NULL)
        return st_fail(ST_E_ARGUMENT, "method is %d; use one of ST_QUANTILE_*", request->method);
    if (request->count < 0) return st_fail(ST_E_ARGUMENT, "count is %lld; it must be at least 0", (long long)request->count);
    if (request->value_row_stride < 0 || request->value_col_stride < 0 || request->value_stride < 0)
        return st_fail(ST_E_ARGUMENT, "value_row_stride, value_col_stride or value_stride is negative");
    job->size = st_dtype_size(request->dtype);
    job->result_size = st_dtype_size(job->result);
    int64_t work;
    const int is_small = st_multiply_i64(request->rows, st_rolling_max(request->cols, job->outputs), &work) && work < MIN_SHARED;
    request->threads = is_small ? 1 : resolved.threads;
    return ST_OK;
}

st_status st_rolling_check_strides(const st_rolling_request *request, int64_t windows, const char *init) {
    return ST_CHECK_OUTPUT_STRIDES(init, {"value_row_stride", request->value_row_stride, request->rows, request->row_stride == 0},
                                   {"value_col_stride", request->value_col_stride, windows, request->col_stride == 0},
                                   {"value_stride", request->value_stride, request->count, 0});
}

/* Computes the bytes that the output spans. Returns 0 if they, or the number of results, overflow. */
static int output_bytes(const st_rolling_job *job, int64_t *bytes) {
    const st_rolling_request *request = &job->request;
    const int64_t shape[] = {request->count, request->rows, job->outputs};
    const int64_t strides[] = {request->value_stride, request->value_row_stride, request->value_col_stride};
    int64_t span = 1, total = job->result_size, reach;
    for (int i = 0; i < 3; i++)
        if (!st_multiply_i64(shape[i] - 1, strides[i], &reach) || !st_add_i64(span, reach, &span) ||
            !st_multiply_i64(total, shape[i], &total))
            return 0;
    return st_multiply_i64(span, job->result_size, bytes);
}

st_status st_rolling_check_arrays(const st_rolling_job *job, const st_piece *others, int count) {
    const st_rank_request matrix = matrix_of(&job->request);
    const int has_input = job->request.cols > 0;
    st_piece pieces[] = {{.name = "values"}, {.name = "input"}, {.name = "q"}};
    int64_t bytes, low, high;
    if (has_input && job->input == NULL) return st_fail(ST_E_ARGUMENT, "input is NULL");
    if (job->q == NULL || job->values == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", job->q == NULL ? "q" : "values");
    if ((uintptr_t)job->input % (uintptr_t)job->size != 0)
        return st_fail(ST_E_ARGUMENT, "input is not aligned to its %lld-byte element", (long long)job->size);
    if ((uintptr_t)job->values % (uintptr_t)job->result_size != 0)
        return st_fail(ST_E_ARGUMENT, "values is not aligned to its %lld-byte element", (long long)job->result_size);
    if (!output_bytes(job, &bytes) || !st_range_of(job->values, 0, bytes, &pieces[0].range))
        return st_fail(ST_E_ARGUMENT, "values: the strides reach outside the address space");
    if (has_input && (!st_request_extent(&matrix, &low, &high) || !st_range_of(job->input, low, high, &pieces[1].range)))
        return st_fail(ST_E_ARGUMENT, "input: the strides reach outside the address space");
    if (!st_multiply_i64(job->request.count, sizeof *job->q, &bytes) || !st_range_of(job->q, 0, bytes, &pieces[2].range))
        return st_fail(ST_E_ARGUMENT, "count is %lld; q cannot be that large", (long long)job->request.count);
    for (int64_t i = 0; i < job->request.count; i++)
        if (!(job->q[i] >= 0 && job->q[i] <= 1))
            return st_fail(ST_E_ARGUMENT, "q[%lld] is %g; it must be in 0 to 1", (long long)i, job->q[i]);
    st_status status = st_check_apart(pieces, 1, 3);
    for (int i = 0; i < count && status == ST_OK; i++) status = st_check_apart((st_piece[]){pieces[0], others[i]}, 1, 2);
    return status;
}
