/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tensor.c - making, viewing and freeing tensors. */
#include "tensor/tensor.h"

#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"

/* The elements from the first to the last of the last row, in bytes; 0 where the sizes are wrong or too large to exist. */
static int extent(int64_t rows, int64_t cols, int64_t row_stride, size_t *bytes) {
    int64_t elements = 0;
    if (rows > 0 && cols > 0 &&
        (!st_multiply_i64(rows - 1, row_stride, &elements) || !st_add_i64(elements, cols, &elements) ||
         elements > PTRDIFF_MAX / (int64_t)sizeof(float)))
        return 0;
    *bytes = (size_t)elements * sizeof(float);
    return 1;
}

static st_status check_shape(int64_t rows, int64_t cols, int64_t row_stride, st_tensor **tensor, size_t *bytes) {
    if (tensor == NULL) return st_fail(ST_E_ARGUMENT, "tensor is NULL; give the address of a pointer");
    *tensor = NULL;
    if (rows < 0) return st_fail(ST_E_ARGUMENT, "rows: %lld is negative", (long long)rows);
    if (cols < 0) return st_fail(ST_E_ARGUMENT, "cols: %lld is negative", (long long)cols);
    if (row_stride < cols)
        return st_fail(ST_E_ARGUMENT, "row_stride: %lld is less than the %lld columns", (long long)row_stride, (long long)cols);
    if (!extent(rows, cols, row_stride, bytes))
        return st_fail(ST_E_ARGUMENT, "%lld x %lld floats do not fit in memory", (long long)rows, (long long)cols);
    return ST_OK;
}

static st_status view(const st_resources *resources, int64_t rows, int64_t cols, int64_t row_stride, float *data,
                      st_tensor **tensor) {
    size_t bytes = 0;
    const st_status status = check_shape(rows, cols, row_stride, tensor, &bytes);
    if (status != ST_OK) return status;
    if (data == NULL && bytes > 0) return st_fail(ST_E_ARGUMENT, "data is NULL, but there are elements");
    if ((uintptr_t)data % sizeof(float) != 0) return st_fail(ST_E_ARGUMENT, "data is not aligned to its %zu-byte element", sizeof(float));
    st_tensor *made = st_allocate(&resources->host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a tensor");
    *made = (st_tensor){.resources = resources, .data = bytes > 0 ? data : NULL, .rows = (size_t)rows, .cols = (size_t)cols,
                        .row_stride = (size_t)row_stride, .elements = bytes > 0 ? data : NULL, .dtype = ST_F32, .axes = 2,
                        .shape = {rows, cols}};
    *tensor = made;
    return ST_OK;
}

st_status st_tensor_view(st_context *context, int64_t rows, int64_t cols, int64_t row_stride, float *data, st_tensor **tensor) {
    return view(st_resources_of(context), rows, cols, row_stride, data, tensor);
}

st_status st_tensor_make(const st_resources *resources, int64_t rows, int64_t cols, st_tensor **tensor) {
    size_t bytes = 0;
    const st_status status = check_shape(rows, cols, cols, tensor, &bytes);
    if (status != ST_OK) return status;
    const st_host *host = &resources->host;
    float *data = st_allocate(host, bytes);
    if (data == NULL && bytes > 0)
        return st_fail(ST_E_MEMORY, "no memory for %lld x %lld floats", (long long)rows, (long long)cols);
    const st_status viewed = view(resources, rows, cols, cols, data, tensor);
    if (viewed == ST_OK)
        (*tensor)->owned = bytes;
    else
        st_release(host, data, bytes);
    return viewed;
}

st_status st_tensor_create(st_context *context, int64_t rows, int64_t cols, st_tensor **tensor) {
    ST_PLAIN_FLOATS;
    const st_status status = st_tensor_make(st_resources_of(context), rows, cols, tensor);
    if (status == ST_OK && (*tensor)->owned > 0) memset((*tensor)->data, 0, (*tensor)->owned);
    return status;
}

st_status st_tensor_from_data(st_context *context, int64_t rows, int64_t cols, const float *data, st_tensor **tensor) {
    ST_PLAIN_FLOATS;
    if (tensor != NULL) *tensor = NULL;
    if (data == NULL && rows > 0 && cols > 0) return st_fail(ST_E_ARGUMENT, "data is NULL, but there are elements");
    const st_status status = st_tensor_make(st_resources_of(context), rows, cols, tensor);
    if (status == ST_OK && (*tensor)->owned > 0) memcpy((*tensor)->data, data, (*tensor)->owned);
    return status;
}

st_status st_tensor_from_function(st_context *context, int64_t rows, int64_t cols,
                                  float (*element)(void *user, int64_t row, int64_t col), void *user, st_tensor **tensor) {
    ST_PLAIN_FLOATS;
    if (tensor != NULL) *tensor = NULL;
    if (element == NULL) return st_fail(ST_E_ARGUMENT, "element is NULL; give a function");
    const st_status status = st_tensor_make(st_resources_of(context), rows, cols, tensor);
    if (status != ST_OK) return status;
    float *next = (*tensor)->data;
    for (int64_t row = 0; row < rows && cols > 0; row++)
        for (int64_t col = 0; col < cols; col++) *next++ = element(user, row, col);
    return ST_OK;
}

void st_tensor_destroy(st_tensor *tensor) {
    if (tensor == NULL) return;
    const st_host *host = &tensor->resources->host;
    if (tensor->owned > 0) st_release(host, tensor->elements, tensor->owned);
    st_release(host, tensor, sizeof *tensor);
}

int64_t st_tensor_rows(const st_tensor *tensor) { return tensor == NULL ? 0 : (int64_t)tensor->rows; }
int64_t st_tensor_cols(const st_tensor *tensor) { return tensor == NULL ? 0 : (int64_t)tensor->cols; }
int64_t st_tensor_row_stride(const st_tensor *tensor) { return tensor == NULL ? 0 : (int64_t)tensor->row_stride; }
float *st_tensor_data(const st_tensor *tensor) { return tensor == NULL ? NULL : tensor->data; }
