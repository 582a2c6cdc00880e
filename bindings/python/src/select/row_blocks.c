/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row_blocks.c - iterates over the batch axes. The rows along one of them are a block. */
#include "select/row_blocks.h"

#include "common/signals.h"

/* The longest axis needs the fewest calls, but adjacent rows are read much faster once a block of them outweighs its call. */
static int32_t inner_axis(const st_py_walk *walk, int64_t cols, int is_ordered) {
    enum { MIN_ADJACENT_ROWS = 16, MIN_BLOCK_ELEMENTS = 512 };
    int32_t inner = walk->dims - 1;
    for (int32_t i = walk->dims - 1; i >= 0 && !is_ordered; i--) {
        const int64_t rows = walk->shape[i];
        if (walk->strides[ST_PY_INPUT][i] == 1 && rows >= MIN_ADJACENT_ROWS && rows * cols >= MIN_BLOCK_ELEMENTS) return i;
        if (rows > walk->shape[inner]) inner = i;
    }
    return inner;
}

st_status st_py_visit_blocks(const st_py_rows *rows, st_dtype dtype, int is_ordered,
                             st_status (*visit)(const st_py_block *block, void *argument), void *argument) {
    static const int64_t zeros[ST_PY_MOST_DIMS];
    const int64_t size = st_dtype_size(dtype);
    st_py_walk walk;
    st_py_walk_of(rows, zeros, zeros, &walk);
    const int32_t inner = inner_axis(&walk, rows->cols, is_ordered);
    const int64_t along = inner < 0 ? 1 : walk.shape[inner], stride = inner < 0 ? rows->cols : walk.strides[ST_PY_INPUT][inner];
    if (along == 0) return ST_OK;
    int64_t at[ST_PY_MOST_DIMS] = {0}, offsets[ST_PY_OPERANDS] = {0};
    int64_t due = 0;
    st_status status = ST_OK;
    do {
        const st_py_block block = {.dtype = dtype,
                                   .data = rows->data + offsets[ST_PY_INPUT] * size,
                                   .rows = along,
                                   .cols = rows->cols,
                                   .row_stride = stride,
                                   .col_stride = rows->cols > 1 ? rows->col_stride : 1,
                                   .first = offsets[ST_PY_ORDINAL],
                                   .step = inner < 0 ? 1 : walk.strides[ST_PY_ORDINAL][inner]};
        status = visit(&block, argument);
        if (status == ST_OK && walk.dims > 1) status = st_py_go_on(&due); /* one block needs no clock */
    } while (status == ST_OK && st_py_walk_next(&walk, inner, at, offsets));
    return status;
}
