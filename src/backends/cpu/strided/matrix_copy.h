/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* matrix_copy.h - matrices with any strides, and cache-friendly copies between them. */
#ifndef ST_CPU_MATRIX_COPY_H
#define ST_CPU_MATRIX_COPY_H

#include <stddef.h>

#include "base/processor.h"

/* JavaScript passes only contiguous rows, so the browser modules omit the code for others. They would read them in place. */
#ifdef __wasm__
enum { ST_HAS_BANDS = 0 };
#else
enum { ST_HAS_BANDS = 1 };
#endif

/* Elements have `size` bytes: 1, 2, 4 or 8. Strides count elements. */
typedef struct st_strided_matrix {
    const char *data;
    size_t size, rows, cols;
    ptrdiff_t row_stride, col_stride;
} st_strided_matrix;

/* Where the elements of such a matrix go. */
typedef struct st_matrix_target {
    char *data;
    ptrdiff_t row_stride, col_stride;
} st_matrix_target;

static inline size_t st_stride_length(ptrdiff_t stride) { return stride < 0 ? -(size_t)stride : (size_t)stride; }

static inline const char *st_matrix_at(const st_strided_matrix *matrix, size_t row, size_t col) {
    return matrix->data + ((ptrdiff_t)row * matrix->row_stride + (ptrdiff_t)col * matrix->col_stride) * (ptrdiff_t)matrix->size;
}

static inline char *st_target_at(const st_matrix_target *target, size_t size, size_t row, size_t col) {
    return target->data + ((ptrdiff_t)row * target->row_stride + (ptrdiff_t)col * target->col_stride) * (ptrdiff_t)size;
}

/* Reverses the rows of a nonempty matrix and of its target, which leaves each element's destination unchanged. */
static inline void st_reverse_rows(st_strided_matrix *from, st_matrix_target *to) {
    from->data = st_matrix_at(from, from->rows - 1, 0);
    from->row_stride = -from->row_stride;
    to->data = st_target_at(to, from->size, from->rows - 1, 0);
    to->row_stride = -to->row_stride;
}

/* A row stride for copies of rows. Long rows get an odd number of cache lines, so that a column uses all cache sets. */
static inline size_t st_padded_stride(size_t cols, size_t size) {
    return cols * size < 512 ? cols : ((cols * size + 63) / 64 | 1) * 64 / size;
}

/* Copies a matrix, which may be empty, to a target that does not overlap it. */
void st_matrix_copy(st_isa isa, st_strided_matrix from, st_matrix_target to);

#endif
