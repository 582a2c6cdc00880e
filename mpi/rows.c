/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rows.c - per-row code that both algorithms share: row lookup, length, window, NaN search and output. */
#include <string.h>

#include "call.h"
#include "spiraltorch/stream.h"

int64_t st_mpi_row(const st_mpi_call *call, int64_t output_row) {
    return call->buffers.row_list != NULL ? call->buffers.row_list[output_row] : output_row;
}

int64_t st_mpi_row_count(const st_mpi_call *call, int64_t output_row) {
    return call->buffers.lengths != NULL ? call->buffers.lengths[st_mpi_row(call, output_row)] : call->request.cols;
}

st_status st_mpi_check_rows(const st_mpi_call *call) {
    const st_rank_request *request = &call->request;
    for (int64_t i = 0; i < call->output_rows; i++) {
        const int64_t row = st_mpi_row(call, i);
        if (row < 0 || row >= request->rows)
            return st_mpi_fail(ST_E_ARGUMENT, "row_list[%lld] is %lld but rows is %lld; each entry must be in [0, rows)", (long long)i,
                               (long long)row, (long long)request->rows);
        const int64_t length = st_mpi_row_count(call, i);
        if (length < 0 || length > request->cols)
            return st_mpi_fail(ST_E_ARGUMENT, "lengths[%lld] is %lld but cols is %lld; each length must be in [0, cols]", (long long)row,
                               (long long)length, (long long)request->cols);
    }
    return request->cols > 0 && call->buffers.input == NULL ? st_mpi_fail(ST_E_ARGUMENT, "input is NULL") : ST_OK;
}

void st_mpi_window(const st_mpi_call *call, int64_t length, int64_t *lo, int64_t *hi) {
    const st_rank_request *request = &call->request;
    const int64_t k = request->k < length ? request->k : length;
    *lo = request->kind == ST_MIDK ? (length - k) / 2 : 0;
    *hi = *lo + k;
    if (request->kind != ST_WINDOW) return;
    *lo = request->lo < length ? request->lo : length;
    *hi = request->hi < length ? request->hi : length;
}

int32_t st_mpi_descends(const st_mpi_call *call) {
    return call->request.kind == ST_TOPK || (call->request.kind == ST_WINDOW && call->request.descending);
}

/* Reduces at most 2^30 lengths per call, because MPI's element counts have type int. */
st_status st_mpi_sum_lengths(const st_mpi_call *call, int64_t *lengths, int64_t count) {
    const int64_t most = 1 << 30;
    st_status status = ST_OK;
    for (int64_t at = 0; at < count && status == ST_OK; at += most) {
        const int64_t left = count - at;
        status =
            st_mpi_status(MPI_Allreduce(MPI_IN_PLACE, lengths + at, (int)(left < most ? left : most), MPI_INT64_T, MPI_SUM, call->comm));
    }
    return status;
}

static int is_nan(st_dtype dtype, const void *element) {
    uint64_t wide;
    uint32_t word;
    uint16_t half;
    switch (dtype) {
        case ST_F64: memcpy(&wide, element, sizeof wide); return (wide & INT64_MAX) > (uint64_t)0x7ff << 52;
        case ST_F32: memcpy(&word, element, sizeof word); return (word & INT32_MAX) > 0x7f800000u;
        case ST_F16: memcpy(&half, element, sizeof half); return (half & INT16_MAX) > 0x7c00;
        case ST_BF16: memcpy(&half, element, sizeof half); return (half & INT16_MAX) > 0x7f80;
        default: return 0;
    }
}

/* Uses a top-1 selection: NaN ranks highest and ties go to the lower index, so the result is the row's first NaN if it has any. */
st_status st_mpi_find_nan(st_mpi_call *call) {
    const st_rank_request *whole = &call->request;
    call->nan_row = call->nan_column = INT64_MAX;
    for (int64_t i = 0; i < call->output_rows; i++) {
        const int64_t row = st_mpi_row(call, i), count = st_mpi_row_count(call, i);
        if (row >= call->nan_row || count == 0) continue;
        st_rank_request request;
        uint64_t largest;
        int64_t column;
        st_rank_request_init(&request, ST_TOPK, 1, count, 1);
        request.dtype = whole->dtype;
        request.threads = whole->threads;
        request.col_stride = whole->col_stride;
        const char *input = (const char *)call->buffers.input + row * whole->row_stride * st_dtype_size(whole->dtype);
        const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .values = &largest, .indices = &column};
        const st_status status = st_rank(call->context, &request, &buffers);
        if (status != ST_OK) return status;
        if (!is_nan(whole->dtype, &largest)) continue;
        call->nan_row = row;
        call->nan_column = call->first + column;
    }
    return call->nan_row == INT64_MAX ? ST_OK : ST_E_NAN;
}

/* Sorts the entries by index, in place. st_rank_merge does that when it merges a single part with ST_UNSORTED. */
static st_status sort_by_index(const st_mpi_call *call, char *values, int64_t *indices, int64_t count) {
    const void *part_values = values;
    const int64_t *part_indices = indices;
    const st_merge_request request = {.struct_size = sizeof request,
                                      .dtype = call->request.dtype,
                                      .order = ST_UNSORTED,
                                      .parts = 1,
                                      .k = count,
                                      .widths = &count,
                                      .values = &part_values,
                                      .indices = &part_indices};
    return st_rank_merge(call->context, &request, values, indices);
}

st_status st_mpi_write_row(const st_mpi_call *call, int64_t output_row, char *values, int64_t *indices, int64_t count) {
    const st_rank_buffers *buffers = &call->buffers;
    const int64_t size = st_dtype_size(call->request.dtype), width = call->width;
    if (call->request.order == ST_UNSORTED && count > 1) {
        const st_status status = sort_by_index(call, values, indices, count);
        if (status != ST_OK) return status;
    }
    if (call->request.outputs & ST_OUT_VALUES) {
        char *to = (char *)buffers->values + output_row * buffers->values_stride * size;
        memcpy(to, values, (size_t)(count * size));
        memset(to + count * size, 0, (size_t)((width - count) * size));
    }
    if (!(call->request.outputs & ST_OUT_INDICES)) return ST_OK;
    const int64_t at = output_row * buffers->indices_stride;
    for (int64_t i = 0; i < width; i++) {
        const int64_t index = i < count ? indices[i] : -1;
        if (call->request.index_dtype == ST_I32)
            ((int32_t *)buffers->indices)[at + i] = (int32_t)index;
        else
            ((int64_t *)buffers->indices)[at + i] = index;
    }
    return ST_OK;
}
