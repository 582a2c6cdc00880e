/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * complex_tensor.h - dense matrices of complex numbers: pairs of 32-bit floats, the real part first, row after row.
 *
 * Finite results, contexts and threads are as in tensor.h.
 */
#ifndef SPIRALTORCH_COMPLEX_TENSOR_H
#define SPIRALTORCH_COMPLEX_TENSOR_H

#include <stdint.h>

#include "context.h"
#include "export.h"
#include "status.h"
#include "tensor.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_complex_tensor st_complex_tensor;

/*
 * Makes a rows x cols tensor that owns its elements: zeros, or a copy of pairs (2 * rows * cols floats). Either size may be 0.
 * The caller gives *tensor to st_complex_tensor_destroy.
 * ST_E_ARGUMENT: a NULL, a negative size, or more elements than memory can have; ST_E_MEMORY.
 */
ST_API st_status st_complex_tensor_create(st_context *context, int64_t rows, int64_t cols, st_complex_tensor **tensor);
ST_API st_status st_complex_tensor_from_data(st_context *context, int64_t rows, int64_t cols, const float *pairs,
                                             st_complex_tensor **tensor);

/* Frees a tensor and its elements. NULL is allowed. */
ST_API void st_complex_tensor_destroy(st_complex_tensor *tensor);

/* Shape in complex numbers; 0 for NULL. */
ST_API int64_t st_complex_tensor_rows(const st_complex_tensor *tensor);
ST_API int64_t st_complex_tensor_cols(const st_complex_tensor *tensor);

/* The pairs, to read and write until the tensor is destroyed, without gaps between rows; NULL for NULL or where there are none. */
ST_API float *st_complex_tensor_data(const st_complex_tensor *tensor);

/*
 * The matrix product of a (m x k) and b (k x n), into `out` (m x n), which must be neither. With k 0 it is zeros.
 * ST_E_ARGUMENT, ST_E_MEMORY, ST_E_RANGE.
 */
ST_API st_status st_complex_tensor_matmul(const st_complex_tensor *a, const st_complex_tensor *b, st_complex_tensor *out);

/*
 * Makes a tensor of floats with a copy of the pairs: rows x 2 cols, each real part followed by its imaginary one. It belongs to the
 * same context. The caller gives *tensor to st_tensor_destroy. Any bits are carried. ST_E_ARGUMENT, ST_E_MEMORY.
 */
ST_API st_status st_complex_tensor_to_tensor(const st_complex_tensor *complex_tensor, st_tensor **tensor);

#ifdef __cplusplus
}
#endif

#endif
