/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* csr.c - see csr.h. */
#include "sparse/csr.h"

#include "base/checked.h"
#include "base/fail.h"
#include "base/overlap.h"
#include "base/struct_size.h"

static st_status describe(const char *name, const void *array, int64_t count, st_dtype dtype, st_piece *piece) {
    const int64_t size = st_dtype_size(dtype);
    int64_t bytes;
    *piece = (st_piece){.name = name};
    if (array == NULL && count > 0) return st_fail(ST_E_ARGUMENT, "%s is NULL", name);
    if ((uintptr_t)array % (uintptr_t)size != 0)
        return st_fail(ST_E_ARGUMENT, "%s is not aligned to its %lld-byte element", name, (long long)size);
    if (!st_multiply_i64(count, size, &bytes) || !st_range_of(array, 0, bytes, &piece->range))
        return st_fail(ST_E_ARGUMENT, "%s cannot have %lld elements", name, (long long)count);
    return ST_OK;
}

static st_status describe_arrays(const st_csr *matrix, st_piece pieces[3]) {
    st_status status = describe("indptr", matrix->indptr, matrix->rows + 1, matrix->index_dtype, &pieces[0]);
    if (status == ST_OK) status = describe("indices", matrix->indices, matrix->stored, matrix->index_dtype, &pieces[1]);
    return status == ST_OK ? describe("data", matrix->data, matrix->stored, matrix->dtype, &pieces[2]) : status;
}

st_status st_csr_check_fields(const st_csr *matrix, const char *name) {
    st_piece pieces[3];
    if (matrix == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", name);
    if (ST_CHECK_SIZE(st_csr, matrix, name) != ST_OK) return ST_E_ARGUMENT;
    if (st_dtype_size(matrix->dtype) == 0) return st_fail(ST_E_ARGUMENT, "%s.dtype is %d, which is not a dtype", name, matrix->dtype);
    if (matrix->index_dtype != ST_I32 && matrix->index_dtype != ST_I64)
        return st_fail(ST_E_ARGUMENT, "%s.index_dtype is %d; use ST_I32 or ST_I64", name, matrix->index_dtype);
    if (matrix->rows < 0 || matrix->rows == INT64_MAX || matrix->cols < 0 || matrix->stored < 0)
        return st_fail(ST_E_ARGUMENT, "%s has %lld rows, %lld cols and %lld stored entries, which is impossible", name,
                       (long long)matrix->rows, (long long)matrix->cols, (long long)matrix->stored);
    return describe_arrays(matrix, pieces);
}

st_status st_csr_check_entries(const st_csr *matrix, const char *name, int is_canonical) {
    const int is_64_bit = matrix->index_dtype == ST_I64;
    int64_t start = 0;
    for (int64_t row = 0; row <= matrix->rows; row++) {
        const int64_t end = st_csr_index(matrix->indptr, is_64_bit, row);
        if (end < start || end > matrix->stored)
            return st_fail(ST_E_ARGUMENT, "%s.indptr[%lld] is %lld; it must be between %lld and %lld", name, (long long)row, (long long)end,
                           (long long)start, (long long)matrix->stored);
        for (int64_t i = start, least = 0; row > 0 && i < end; i++) {
            const int64_t column = st_csr_index(matrix->indices, is_64_bit, i);
            if ((uint64_t)column >= (uint64_t)matrix->cols)
                return st_fail(ST_E_ARGUMENT, "%s.indices[%lld] is %lld, but there are %lld columns", name, (long long)i, (long long)column,
                               (long long)matrix->cols);
            if (column < least)
                return st_fail(ST_E_ARGUMENT, "%s.indices[%lld] is %lld after %lld; sort the row and sum its duplicates", name,
                               (long long)i, (long long)column, (long long)least - 1);
            if (is_canonical) least = column + 1;
        }
        start = end;
    }
    return ST_OK;
}

st_status st_csr_check_outputs(const st_csr *matrix, int64_t count, const void *values, const int64_t *columns) {
    st_piece pieces[5] = {0};
    st_status status = describe("values", values, count, matrix->dtype, &pieces[0]);
    if (status == ST_OK) status = describe("columns", columns, count, ST_I64, &pieces[1]);
    if (status == ST_OK) status = describe_arrays(matrix, pieces + 2);
    return status == ST_OK ? st_check_apart(pieces, 2, 5) : status;
}
