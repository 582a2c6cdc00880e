/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* matrix_copy.c - transposes with vectors if the matrix is large enough for them, and otherwise copies tiles line by line. */
#include "cpu/strided/matrix_copy.h"

#include <string.h>

#include "base/min_max.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "cpu/strided/strided_kernels.h"

/* The transposition reads PIECE_BYTES of a column at a time. It writes to TILE_ROWS rows in turn, whose cache lines must stay in L1. */
enum { PIECE_BYTES = 16, TILE_ROWS = 128 };

/* A shorter line is not worth a call. The cache lines that TILE_COLS strided elements occupy fit L1. */
enum { MIN_LINE = 16, TILE_COLS = 256 };

static void swap_axes(st_strided_matrix *from, st_matrix_target *to) {
    *from = (st_strided_matrix){from->data, from->size, from->cols, from->rows, from->col_stride, from->row_stride};
    *to = (st_matrix_target){to->data, to->col_stride, to->row_stride};
}

static void transpose(const st_quantile_kernels *kernels, st_strided_matrix from, st_matrix_target to) {
    if (from.row_stride < 0) st_reverse_rows(&from, &to);
    for (size_t row = 0, rows; row < from.rows; row += rows) {
        rows = from.rows - row < TILE_ROWS + PIECE_BYTES ? from.rows - row : TILE_ROWS; /* leaves no tile narrower than a piece */
        kernels->transpose[st_size_class(from.size)](st_matrix_at(&from, row, 0), from.col_stride, from.cols, rows,
                                                     st_target_at(&to, from.size, row, 0), to.row_stride);
    }
}

/*
 * For a table without gaps whose columns are shorter than a piece. A piece then reaches into the next columns, which gives surplus rows in
 * a buffer. Returns the columns that were copied: not the last ones, whose pieces would end beyond the table.
 */
static size_t transpose_narrow(const st_quantile_kernels *kernels, const st_strided_matrix *from, const st_matrix_target *to) {
    const size_t size = from->size, side = PIECE_BYTES / size, lanes = kernels->vector_bytes / size;
    const size_t end = from->cols - st_min((side - 1) / from->rows, from->cols);
    char buffer[PIECE_BYTES * TILE_COLS];
    size_t col = 0;
    for (size_t count; end - col >= lanes; col += count) {
        count = st_min(TILE_COLS, end - col);
        kernels->transpose[st_size_class(size)](st_matrix_at(from, 0, col), from->col_stride, count, side, buffer, TILE_COLS);
        for (size_t row = 0; row < from->rows; row++)
            memcpy(st_target_at(to, size, row, col), buffer + row * TILE_COLS * size, count * size);
    }
    return col;
}

static void copy_lines(const st_strided_kernels *kernels, st_strided_matrix from, st_matrix_target to) {
    const int rows_share_lines =
        st_stride_length(from.row_stride) < st_stride_length(from.col_stride) || st_stride_length(to.col_stride) > 1;
    const size_t tile = rows_share_lines && from.rows > 1 ? TILE_COLS : from.cols;
    for (size_t col = 0; col < from.cols; col += tile)
        for (size_t row = 0; row < from.rows; row++)
            kernels->copy_line(from.size, st_matrix_at(&from, row, col), from.col_stride, st_min(tile, from.cols - col),
                               st_target_at(&to, from.size, row, col), to.col_stride);
}

void st_matrix_copy(st_isa isa, st_strided_matrix from, st_matrix_target to) {
    const st_quantile_kernels *kernels = st_quantile_kernels_for(isa);
    if (st_stride_length(to.row_stride) < st_stride_length(to.col_stride)) swap_axes(&from, &to);
    const int fills_vectors = from.rows * from.size >= PIECE_BYTES && from.cols * from.size >= kernels->vector_bytes;
    if (fills_vectors && st_stride_length(from.row_stride) == 1 && to.col_stride == 1) {
        transpose(kernels, from, to);
        return;
    }
    const int is_dense = from.row_stride == 1 && from.col_stride == (ptrdiff_t)from.rows && to.col_stride == 1;
    if (is_dense && from.rows > ST_MAX_SHUFFLED_STRIDE && from.rows * from.size < PIECE_BYTES) {
        const size_t done = transpose_narrow(kernels, &from, &to);
        from.data = st_matrix_at(&from, 0, done);
        from.cols -= done;
        to.data = st_target_at(&to, from.size, 0, done);
    }
    /* Lines follow the target, unless they would be too short, or each of their elements would come from another cache line. */
    const int is_short = from.cols < MIN_LINE && from.rows > from.cols;
    const int is_scattered = from.rows >= MIN_LINE && st_stride_length(from.row_stride) < st_stride_length(from.col_stride);
    if (is_short || is_scattered) swap_axes(&from, &to);
    copy_lines(st_strided_kernels_for(isa), from, to);
}
