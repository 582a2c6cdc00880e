/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unpacked_matmul.h - the part of strided_matmul.h for products whose right operand is not worth packing. */
#ifndef ST_TENSOR_UNPACKED_MATMUL_H
#define ST_TENSOR_UNPACKED_MATMUL_H

#include "tensor/strided_matmul.h"

/* Whether these functions should compute a nonempty product. The answer does not depend on the thread count. */
int st_unpacked_suits(const st_product *product);

/* Returns the workspace size in bytes for one thread and any product whose rows, cols and terms are at most these. */
size_t st_unpacked_workspace(size_t rows, size_t cols, size_t terms);

/* The workspace must start at a cache line, and have st_unpacked_workspace bytes for each thread. */
void st_unpacked_run(const st_resources *resources, int32_t threads, const st_product *product, void *workspace);

#endif
