/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* matmul.c - the matrix product with a finite result, or none. */
#include <float.h>
#include <math.h>
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "tensor/operands.h"
#include "tensor/row_kernels.h"
#include "tensor/strided_matmul.h"
#ifdef ST_BLAS
#include <cblas.h>
#include <limits.h>
#endif

static st_status multiply(const st_resources *resources, const st_tensor *a, const st_tensor *b, float *out, size_t out_stride) {
#ifdef ST_BLAS
    const size_t sizes[] = {a->rows, a->cols, b->cols, a->row_stride, b->row_stride, out_stride};
    int fit = 1;
    for (int i = 0; i < 6; i++) fit &= sizes[i] <= INT_MAX;
    if (fit) {
        cblas_sgemm(CblasRowMajor, CblasNoTrans, CblasNoTrans, (int)a->rows, (int)b->cols, (int)a->cols, 1, a->data,
                    (int)a->row_stride, b->data, (int)b->row_stride, 0, out, (int)out_stride);
        return ST_OK;
    }
#endif
    const st_product product = {.dtype = ST_F32, .batches = 1, .rows = a->rows, .cols = b->cols, .terms = a->cols,
                                .a = {a->data, a->row_stride, 1, 0}, .b = {b->data, b->row_stride, 1, 0},
                                .out = out, .out_row = out_stride};
    return st_product_run_blocked(resources, &product);
}

static double largest(const st_row_kernels *kernels, const st_tensor *tensor) {
    uint32_t bits = 0;
    for (size_t row = 0; row < tensor->rows; row++) {
        const uint32_t here = kernels->largest(tensor->cols, tensor->data + row * tensor->row_stride);
        bits = here > bits ? here : bits;
    }
    float magnitude;
    memcpy(&magnitude, &bits, sizeof magnitude);
    return (double)magnitude;
}

/*
 * Whether all sums must stay finite: no sum of k terms is above k times the largest product. Rounding adds less than half of it. NaN
 * and infinity compare as no.
 */
static int must_be_finite(const st_resources *resources, const st_tensor *a, const st_tensor *b) {
    const st_row_kernels *kernels = st_row_kernels_for(resources->isa);
    return (double)a->cols * largest(kernels, a) * largest(kernels, b) < (double)FLT_MAX / 2;
}

/*
 * Looks at a product whose sums may have left the range of floats on the way: those that did are added up in double, which has room for
 * every sum of products of floats.
 */
static st_status mend(const st_row_kernels *kernels, const st_tensor *a, const st_tensor *b, float *product, size_t floats) {
    for (size_t row = 0; row < a->rows; row++, product += b->cols) {
        if (!kernels->refuses[ST_SCALE](b->cols, product, product, 1)) continue;
        for (size_t col = 0; col < b->cols; col++) {
            if (isfinite(product[col])) continue;
            double sum = 0;
            for (size_t term = 0; term < a->cols; term++)
                sum += (double)a->data[row * a->row_stride + term] * (double)b->data[term * b->row_stride + col];
            product[col] = (float)sum;
            if (!isfinite(product[col])) return st_operand_not_finite(row, col / floats, sum);
        }
    }
    return ST_OK;
}

static st_status multiply_aside(const st_tensor *a, const st_tensor *b, st_tensor *out, size_t floats) {
    size_t elements, bytes;
    if (!st_multiply_size(out->rows, out->cols, &elements) || !st_multiply_size(elements, sizeof(float), &bytes))
        return st_fail(ST_E_MEMORY, "no memory for a product of %zu x %zu", out->rows, out->cols);
    const st_host *host = &out->resources->host;
    float *product = st_allocate(host, bytes);
    if (product == NULL) return st_fail(ST_E_MEMORY, "no memory for a product of %zu x %zu", out->rows, out->cols);
    st_status status = multiply(out->resources, a, b, product, out->cols);
    if (status == ST_OK) status = mend(st_row_kernels_for(out->resources->isa), a, b, product, floats);
    for (size_t row = 0; row < out->rows && status == ST_OK; row++)
        memcpy(out->data + row * out->row_stride, product + row * out->cols, out->cols * sizeof(float));
    st_release(host, product, bytes);
    return status;
}

st_status st_tensor_multiply(const st_tensor *a, const st_tensor *b, st_tensor *out, size_t floats) {
    if (!st_operand_has_floats(a)) return st_operand_refused("a", a);
    if (!st_operand_has_floats(b)) return st_operand_refused("b", b);
    st_status status = st_operand_check("b", b, a->cols, b->cols);
    if (status == ST_OK) status = st_operand_check("out", out, a->rows, b->cols);
    if (status == ST_OK) status = st_operand_apart("a", a, out, 0);
    if (status == ST_OK) status = st_operand_apart("b", b, out, 0);
    if (status != ST_OK || out->data == NULL) return status;
    if (a->cols == 0) {
        for (size_t row = 0; row < out->rows; row++) memset(out->data + row * out->row_stride, 0, out->cols * sizeof(float));
        return ST_OK;
    }
    /* An element aside takes some four times as long as a look at one of a or b: memory is allocated, looked at and copied. */
    const double looks = (double)a->cols * ((double)a->rows + (double)b->cols);
    if (4 * (double)a->rows * (double)b->cols >= looks && must_be_finite(out->resources, a, b))
        return multiply(out->resources, a, b, out->data, out->row_stride);
    return multiply_aside(a, b, out, floats);
}

st_status st_tensor_matmul(const st_tensor *a, const st_tensor *b, st_tensor *out) {
    ST_PLAIN_FLOATS;
    return st_tensor_multiply(a, b, out, 1);
}
