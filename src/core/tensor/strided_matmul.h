/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* strided_matmul.h - batched matrix multiplication (GEMM) of row-major or column-major operands, for layers and their gradients. */
#ifndef ST_TENSOR_STRIDED_MATMUL_H
#define ST_TENSOR_STRIDED_MATMUL_H

#include <stddef.h>

#include "base/resources.h"
#include "spiraltorch/dtype.h"

/* An operand's row, column and batch strides, in elements. The row stride or the column stride must be 1. */
typedef struct st_strided {
    const void *numbers;
    size_t row, col, batch;
} st_strided;

/* out = a b, or out += a b if add is set. a is rows x terms, b is terms x cols, and out is rows x cols with a column stride of 1. */
typedef struct st_product {
    st_dtype dtype;   /* ST_F32, ST_F64 */
    st_dtype b_dtype; /* 0, or ST_BF16 or ST_F16 if b has that dtype. Then dtype must be ST_F32, and a.col must be 1 */
    int add;
    size_t batches, rows, cols, terms;
    st_strided a, b;
    void *out; /* must not overlap a or b */
    size_t out_row, out_batch;
    const void *bias; /* NULL, or a row that takes the place of each row of out: out = bias + a b. Then add must be set */
} st_product;

/*
 * Returns the workspace size of st_product_run in bytes. Results do not depend on the thread count. With threads = 1 the calling thread
 * does all the work, which is required inside a parallel region.
 */
size_t st_product_workspace(const st_resources *resources, int32_t threads, const st_product *product);
/* Returns a workspace size that suffices for one thread and any product with rows, cols and terms up to `side`. */
size_t st_product_workspace_up_to(const st_resources *resources, st_dtype dtype, size_t side);
void st_product_run(const st_resources *resources, int32_t threads, const st_product *product, void *workspace);

/*
 * Computes a nonempty product by the blocked method, whatever its shape, so the order of a sum depends only on `terms`. Uses all threads,
 * and allocates its workspace. ST_E_MEMORY leaves out unchanged.
 */
st_status st_product_run_blocked(const st_resources *resources, const st_product *product);

#endif
