/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gathering.c - strided rows on a CPU. The engine takes them as they are, but its fast kernels read rows that lie side by side:
 * copying first was measured to be 2 to 15 times as fast, for every second element, reversed rows and columns alike.
 */
#include "select/gathering.h"

#include <stdlib.h>
#include <string.h>

/*
 * BLOCK_BYTES: rows enough for all threads, in a cache. MOST_BYTES: a row that is longer is read where it lies. MOST_THREADS: so
 * many read strided rows as fast as one thread copies them.
 */
enum { BLOCK_BYTES = 2 << 20, MOST_BYTES = 64 << 20, MOST_THREADS = 8 };

int st_py_reads_any_stride(const st_plan *plan) { return strstr(plan->kernel, "/argmax") != NULL; }

int st_py_gathering_pays(const st_context *engine, const st_plan *plan) {
    const st_rank_request *request = &plan->request;
    if (st_py_reads_any_stride(plan)) return 0;
    return request->col_stride != 1 && request->cols > 1 && strcmp(plan->device, "cpu") == 0 && request->nan_rule != ST_NAN_ERROR &&
           st_context_threads(engine) <= MOST_THREADS && request->cols <= MOST_BYTES / st_dtype_size(request->dtype);
}

st_rank_request st_py_gathered_block(const st_rank_request *request) {
    const int64_t row_bytes = request->cols * st_dtype_size(request->dtype), most = BLOCK_BYTES / row_bytes > 0 ? BLOCK_BYTES / row_bytes : 1;
    st_rank_request block = *request;
    block.rows = most < request->rows ? most : request->rows;
    block.row_stride = request->cols;
    block.col_stride = 1;
    return block;
}

/* Rows from `first` on, which are in `packed`. */
static st_status run_block(st_context *engine, const st_rank_request *request, const st_rank_buffers *buffers, int64_t first,
                           const st_rank_request *block, const char *packed) {
    st_rank_buffers piece = *buffers;
    st_plan plan;
    piece.input = packed;
    if (piece.lengths != NULL) piece.lengths += first;
    if (piece.values != NULL) piece.values = (char *)piece.values + first * piece.values_stride * st_dtype_size(request->dtype);
    if (piece.indices != NULL) piece.indices = (char *)piece.indices + first * piece.indices_stride * st_dtype_size(request->index_dtype);
    const st_status status = st_plan_request(engine, block, "cpu", NULL, &plan);
    return status == ST_OK ? st_execute_rank(engine, &plan, &piece) : status;
}

st_status st_py_execute_gathered(st_context *engine, const st_rank_request *request, const st_rank_buffers *buffers) {
    st_rank_request block = st_py_gathered_block(request);
    const int64_t most = block.rows;
    char *packed = malloc((size_t)(most * request->cols * st_dtype_size(request->dtype)));
    st_status status = ST_OK;
    if (packed == NULL) return st_backend_fail(ST_E_MEMORY, "no memory for a block of rows");
    for (int64_t first = 0; first < request->rows && status == ST_OK; first += most) {
        block.rows = request->rows - first < most ? request->rows - first : most;
        const int64_t offset = first * request->row_stride * st_dtype_size(request->dtype);
        st_py_pack_rows(request->dtype, block.rows, request->cols, request->row_stride, request->col_stride, (const char *)buffers->input + offset,
                        packed);
        status = run_block(engine, request, buffers, first, &block, packed);
    }
    free(packed);
    return status;
}
