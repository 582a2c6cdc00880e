/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* expected_ranks.c - see expected_ranks.h. */
#include "expected_ranks.h"

#include <stdlib.h>

#include "base/fail.h"
#include "rank/element_bits.h"
#include "rank/entry.h"
#include "rank/order.h"
#include "rank/request.h"
#include "rank/window.h"

/* Returns the window's entries in the order of the output. */
static const st_wide *sort_window(st_wide *entries, size_t count, st_window window, int32_t order) {
    st_wide_select(entries, count, window.hi);
    st_wide_select(entries, window.hi, window.lo);
    for (size_t i = window.lo; i < window.hi && order == ST_UNSORTED; i++) entries[i].key = 0;
    st_wide_sort(entries + window.lo, window.hi - window.lo);
    return entries + window.lo;
}

/* Writes the outputs at a position. Returns the column of the row's first NaN, or SIZE_MAX. */
static size_t rank_row(const st_rank_request *request, const st_rank_buffers *buffers, int64_t number, int64_t position, st_wide *entries) {
    const int64_t size = st_dtype_size(request->dtype);
    const int64_t index_size = st_dtype_size(request->index_dtype);
    const int64_t step = request->col_stride * size;
    const char *const row = (const char *)buffers->input + number * request->row_stride * size;
    const size_t length = (size_t)(buffers->lengths != NULL ? buffers->lengths[number] : request->cols);
    const st_window window = st_window_of(request, length);
    const st_order order = st_order_of(request->dtype, window.descending, request->nan_rule);
    size_t first_nan = SIZE_MAX;
    for (size_t column = length; column-- > 0;) {
        const uint64_t bits = st_load_bits((size_t)size, row + (int64_t)column * step);
        if ((bits & order.mask >> 1) > order.infinity) first_nan = column;
        entries[column] = (st_wide){st_key_of(&order, bits), column};
    }
    const st_wide *const found = sort_window(entries, length, window, request->order);
    for (int64_t i = 0, width = st_request_width(request); i < width; i++) {
        const int64_t column = (size_t)i < window.hi - window.lo ? (int64_t)found[i].index : -1;
        const uint64_t value = column < 0 ? 0 : st_load_bits((size_t)size, row + column * step);
        if (request->outputs & ST_OUT_VALUES)
            st_store_bits((size_t)size, value, (char *)buffers->values + (position * buffers->values_stride + i) * size);
        if (request->outputs & ST_OUT_INDICES)
            st_store_bits((size_t)index_size, (uint64_t)column,
                          (char *)buffers->indices + (position * buffers->indices_stride + i) * index_size);
    }
    return first_nan;
}

st_status st_expected_rank(const st_rank_request *request, const st_rank_buffers *buffers) {
    if (st_request_width(request) == 0) return ST_OK;
    st_wide *const entries = malloc(((size_t)request->cols + 1) * sizeof *entries);
    if (entries == NULL) return ST_E_MEMORY;
    int64_t nan_row = INT64_MAX;
    size_t nan_column = 0;
    for (int64_t position = 0; position < buffers->row_list_count; position++) {
        const int64_t number = buffers->row_list != NULL ? buffers->row_list[position] : position;
        const size_t column = rank_row(request, buffers, number, position, entries);
        if (column == SIZE_MAX || number >= nan_row) continue;
        nan_row = number;
        nan_column = column;
    }
    free(entries);
    if (request->nan_rule != ST_NAN_ERROR || nan_row == INT64_MAX) return ST_OK;
    return st_fail(ST_E_NAN, "row %lld, column %zu is NaN, and the NaN policy is error", (long long)nan_row, nan_column);
}
