/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* argmax.h - the kernel for k = 1: the first element of each row in an order, for any dtype and any strides. */
#ifndef ST_CPU_ARGMAX_H
#define ST_CPU_ARGMAX_H

#include <stddef.h>

#include "base/processor.h"
#include "rank/order.h"

/* Adjacent rows (row stride 1) are processed one per SIMD lane if there are at least MIN_ROWS, and TILE_ROWS at a time. */
enum { ST_ARGMAX_MIN_ROWS = 3, ST_ARGMAX_TILE_ROWS = 512 };

/* Strides count elements. columns is at least 1. values or indices may be NULL. */
typedef struct st_argmax_rows {
    const st_order *order;
    const void *elements;
    ptrdiff_t row_stride, col_stride;
    size_t rows, columns;
    void *values, *indices;
    ptrdiff_t values_stride, indices_stride;
    size_t index_size; /* 4 or 8 bytes */
} st_argmax_rows;

/*
 * Writes the element with the least key of each row, and its column. Ties go to the lowest column. If the call is canceled, or another
 * thread modifies the input, the columns are still within the row.
 */
typedef void st_argmax_kernel(const st_argmax_rows *job);

st_argmax_kernel st_argmax_portable, st_argmax_simd128, st_argmax_avx2, st_argmax_avx512;

void st_argmax(st_isa isa, const st_argmax_rows *job);

#endif
