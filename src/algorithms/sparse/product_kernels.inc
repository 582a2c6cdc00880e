/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* product_kernels.inc - the kernels of product_kernels.h for both dtypes. The includer defines KERNELS and VECTOR_BYTES. */
#include <math.h>
#include <string.h>

#include "base/cancellation.h"
#include "base/inline.h"
#include "sparse/csr.h"
#include "sparse/product_kernels.h"

typedef uint64_t words __attribute__((vector_size(VECTOR_BYTES)));

/* Hides a comparison from GCC for AArch64, which would merge it with a following NOT into seven instructions that raise no exception. */
#if defined(__aarch64__) && !defined(__clang__)
#define KEEP_MASK(comparison) ((__typeof__(comparison))keep_mask((words)(comparison)))
INLINE words keep_mask(words mask) {
    __asm__("" : "+w"(mask));
    return mask;
}
#else
#define KEEP_MASK(comparison) (comparison)
#endif

INLINE int is_any_set(words mask) {
    uint64_t any = 0;
    for (int i = 0; i < VECTOR_BYTES / 8; i++) any |= mask[i];
    return any != 0;
}

/* Reads the offsets of a row. Returns 0 if they or the row's number are invalid. */
INLINE int read_row(const st_csr *matrix, int is_64_bit, int64_t row, int64_t *start, int64_t *end) {
    if ((uint64_t)row >= (uint64_t)matrix->rows) return 0;
    *start = st_csr_index(matrix->indptr, is_64_bit, row);
    *end = st_csr_index(matrix->indptr, is_64_bit, row + 1);
    return *start >= 0 && *start <= *end && *end <= matrix->stored;
}

/* Counts the terms of a's entries [start, end), up to a little beyond `limit`, and prefetches their rows of b. Returns -1 if invalid. */
INLINE int64_t count_terms(const st_product *product, int is_64_bit, size_t size, int64_t start, int64_t end, int64_t limit) {
    const st_csr *a = &product->a, *b = &product->b;
    int64_t terms = 0, from, to;
    for (int64_t i = start; i < end && terms <= limit; i++) {
        if (!read_row(b, is_64_bit, st_csr_index(a->indices, a->index_dtype == ST_I64, i), &from, &to)) return -1;
        terms += to - from;
        if (to == from) continue;
        __builtin_prefetch((const char *)b->indices + from * (is_64_bit ? 8 : 4));
        __builtin_prefetch((const char *)b->data + (size_t)from * size);
    }
    return terms;
}

/* Gets the range of a row's list in filter->columns. It is empty if another thread has made the ends invalid. */
INLINE void read_list(const st_column_filter *filter, int64_t row, int64_t *start, int64_t *end) {
    *start = filter->ends != NULL && row > 0 ? filter->ends[row - 1] : 0;
    *end = filter->ends != NULL ? filter->ends[row] : filter->count;
    if (*start < 0 || *end > filter->count) *start = *end = 0;
}

static void mark_list(const st_column_filter *filter, int64_t row, int64_t cols, uint8_t mark, uint8_t *marks) {
    int64_t start, end;
    read_list(filter, row, &start, &end);
    for (int64_t i = start; i < end; i++) {
        const int64_t column = filter->columns[i];
        if ((uint64_t)column < (uint64_t)cols) marks[column] = mark;
    }
}

/* Clears the marks, and sets those of a list that all rows share. marks may be NULL. */
static void start_marks(const st_column_filter *filter, int64_t cols, uint8_t *marks) {
    if (marks == NULL) return;
    memset(marks, 0, (size_t)cols);
    if (filter->ends == NULL) mark_list(filter, 0, cols, 1, marks);
}

#define NAME(name) name##_f32
#define REAL float
#define KEY int32_t
#define KEY_MIN INT32_MIN
#define KEY_MAX INT32_MAX
#include "sparse/product_candidates.inc"
#include "sparse/product_rows.inc"

#define NAME(name) name##_f64
#define REAL double
#define KEY int64_t
#define KEY_MIN INT64_MIN
#define KEY_MAX INT64_MAX
#include "sparse/product_candidates.inc"
#include "sparse/product_rows.inc"

const st_product_kernels KERNELS = {rows_f32, rows_f64};
