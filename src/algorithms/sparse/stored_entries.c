/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* stored_entries.c - st_sparse_rank: a segmented selection on the values, whose positions are then translated to columns. */
#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/resources.h"
#include "base/struct_size.h"
#include "engine/default_context.h"
#include "sparse/csr.h"
#include "spiraltorch/groups.h"

static st_status select_entries(st_context *context, st_rank_request request, const st_csr *matrix, int64_t *offsets, int64_t width,
                                void *values, int64_t *columns) {
    const int is_64_bit = matrix->index_dtype == ST_I64;
    for (int64_t row = 0; row <= matrix->rows; row++) offsets[row] = st_csr_index(matrix->indptr, is_64_bit, row);
    request.dtype = matrix->dtype;
    request.index_dtype = ST_I64;
    request.outputs = ST_OUT_VALUES | ST_OUT_INDICES;
    request.rows = matrix->rows;
    request.col_stride = 1;
    if (offsets[matrix->rows] > matrix->stored) return st_fail(ST_E_ARGUMENT, "matrix.indptr changed during the call");
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = matrix->data, .values = values, .indices = columns};
    const st_status status = st_group_rank(context, &request, offsets, &buffers);
    for (int64_t row = 0; status == ST_OK && row < matrix->rows; row++, columns += width)
        for (int64_t i = 0; i < width && columns[i] >= 0; i++)
            columns[i] = st_csr_index(matrix->indices, is_64_bit, offsets[row] + columns[i]);
    return status;
}

st_status st_sparse_rank(st_context *context, const st_rank_request *request, const st_csr *matrix, void *values, int64_t *columns) {
    ST_PLAIN_FLOATS;
    context = st_context_or_default(context);
    if (ST_CHECK_INITIALIZED(st_rank_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
    st_status status = st_csr_check_fields(matrix, "matrix");
    if (status != ST_OK) return status;
    const int64_t first = request->kind == ST_WINDOW ? request->lo : 0, end = request->kind == ST_WINDOW ? request->hi : request->k;
    int64_t count;
    if (first < 0 || end < first || !st_multiply_i64(matrix->rows, end - first, &count))
        return st_fail(ST_E_ARGUMENT, "%s: the ranks from %lld to %lld are invalid", request->kind == ST_WINDOW ? "lo, hi" : "k",
                       (long long)first, (long long)end);
    status = st_csr_check_outputs(matrix, count, values, columns);
    if (status == ST_OK) status = st_csr_check_entries(matrix, "matrix", 1);
    if (status != ST_OK || count == 0) return status;

    const st_host *host = &st_resources_of(context)->host;
    const size_t bytes = (size_t)(matrix->rows + 1) * sizeof(int64_t);
    int64_t *offsets = st_allocate(host, bytes);
    if (offsets == NULL) return st_fail(ST_E_MEMORY, "no memory for the offsets of %lld rows", (long long)matrix->rows);
    status = select_entries(context, *request, matrix, offsets, end - first, values, columns);
    st_release(host, offsets, bytes);
    return status;
}
