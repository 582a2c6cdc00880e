/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* complex_tensor.c - complex matrices: a tensor of twice the columns, in pairs. */
#include "spiraltorch/complex_tensor.h"

#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "tensor/operands.h"

struct st_complex_tensor {
    st_tensor *pairs; /* rows x 2 cols */
};

/* Takes the tensor of pairs over, whatever comes of it. */
static st_status wrap(st_tensor *pairs, st_complex_tensor **tensor) {
    st_complex_tensor *made = st_allocate(&pairs->resources->host, sizeof *made);
    if (made == NULL) {
        st_tensor_destroy(pairs);
        return st_fail(ST_E_MEMORY, "no memory for a tensor");
    }
    made->pairs = pairs;
    *tensor = made;
    return ST_OK;
}

static st_status check(int64_t cols, int64_t *floats, st_complex_tensor **tensor) {
    if (tensor == NULL) return st_fail(ST_E_ARGUMENT, "tensor is NULL; give the address of a pointer");
    *tensor = NULL;
    if (cols < 0) return st_fail(ST_E_ARGUMENT, "cols: %lld is negative", (long long)cols);
    if (!st_multiply_i64(cols, 2, floats)) return st_fail(ST_E_ARGUMENT, "cols: %lld are too many", (long long)cols);
    return ST_OK;
}

st_status st_complex_tensor_create(st_context *context, int64_t rows, int64_t cols, st_complex_tensor **tensor) {
    ST_PLAIN_FLOATS;
    int64_t floats = 0;
    st_tensor *pairs;
    st_status status = check(cols, &floats, tensor);
    if (status == ST_OK) status = st_tensor_create(context, rows, floats, &pairs);
    return status == ST_OK ? wrap(pairs, tensor) : status;
}

st_status st_complex_tensor_from_data(st_context *context, int64_t rows, int64_t cols, const float *pairs,
                                      st_complex_tensor **tensor) {
    ST_PLAIN_FLOATS;
    int64_t floats = 0;
    st_tensor *copy;
    st_status status = check(cols, &floats, tensor);
    if (status == ST_OK && pairs == NULL && rows > 0 && cols > 0)
        return st_fail(ST_E_ARGUMENT, "pairs is NULL, but there are elements");
    if (status == ST_OK) status = st_tensor_from_data(context, rows, floats, pairs, &copy);
    return status == ST_OK ? wrap(copy, tensor) : status;
}

void st_complex_tensor_destroy(st_complex_tensor *tensor) {
    if (tensor == NULL) return;
    const st_host *host = &tensor->pairs->resources->host;
    st_tensor_destroy(tensor->pairs);
    st_release(host, tensor, sizeof *tensor);
}

int64_t st_complex_tensor_rows(const st_complex_tensor *tensor) { return tensor == NULL ? 0 : (int64_t)tensor->pairs->rows; }
int64_t st_complex_tensor_cols(const st_complex_tensor *tensor) { return tensor == NULL ? 0 : (int64_t)tensor->pairs->cols / 2; }
float *st_complex_tensor_data(const st_complex_tensor *tensor) { return tensor == NULL ? NULL : tensor->pairs->data; }

/*
 * (x, y) times c = (re, im) is (x, y) times the 2 x 2 matrix [re im; -im re], so that the pairs of a, as they lie, times b with
 * such a matrix for each element is the product in pairs.
 */
static void as_matrices(const st_tensor *pairs, st_tensor *matrices) {
    for (size_t row = 0; row < pairs->rows; row++) {
        const float *from = pairs->data + row * pairs->cols;
        float *upper = matrices->data + 2 * row * pairs->cols, *lower = upper + pairs->cols;
        for (size_t col = 0; col < pairs->cols; col += 2) {
            upper[col] = lower[col + 1] = from[col];
            upper[col + 1] = from[col + 1];
            lower[col] = -from[col + 1];
        }
    }
}

st_status st_complex_tensor_matmul(const st_complex_tensor *a, const st_complex_tensor *b, st_complex_tensor *out) {
    ST_PLAIN_FLOATS;
    if (a == NULL) return st_operand_missing("a");
    if (b == NULL) return st_operand_missing("b");
    if (out == NULL) return st_operand_missing("out");
    if (a == out || b == out) return st_fail(ST_E_ARGUMENT, "out is %s; give another tensor", a == out ? "a" : "b");
    const size_t inner = b->pairs->rows, cols = b->pairs->cols;
    if (a->pairs->cols / 2 != inner)
        return st_fail(ST_E_ARGUMENT, "a has %zu columns, and b %zu rows; they must be equal", a->pairs->cols / 2, inner);
    if (out->pairs->rows != a->pairs->rows || out->pairs->cols != cols)
        return st_fail(ST_E_ARGUMENT, "out is %zu x %zu; it must be %zu x %zu", out->pairs->rows, out->pairs->cols / 2,
                       a->pairs->rows, cols / 2);
    if (out->pairs->data == NULL) return ST_OK;
    st_tensor *matrices;
    st_status status = st_tensor_make(out->pairs->resources, 2 * (int64_t)inner, (int64_t)cols, &matrices);
    if (status != ST_OK) return status;
    as_matrices(b->pairs, matrices);
    status = st_tensor_multiply(a->pairs, matrices, out->pairs, 2);
    st_tensor_destroy(matrices);
    return status;
}

st_status st_complex_tensor_to_tensor(const st_complex_tensor *complex_tensor, st_tensor **tensor) {
    ST_PLAIN_FLOATS;
    if (tensor != NULL) *tensor = NULL;
    if (complex_tensor == NULL) return st_operand_missing("complex_tensor");
    const st_tensor *pairs = complex_tensor->pairs;
    const st_status status = st_tensor_make(pairs->resources, (int64_t)pairs->rows, (int64_t)pairs->cols, tensor);
    if (status == ST_OK && pairs->data != NULL) memcpy((*tensor)->data, pairs->data, pairs->owned);
    return status;
}
