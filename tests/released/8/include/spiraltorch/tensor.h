/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tensor.h - dense matrices of 32-bit floats, row after row, and their arithmetic.
 *
 * Making a tensor, viewing memory, reading elements and turning a matrix carry any bits. All other arithmetic has finite results
 * or none: where an element of the result would be infinite or NaN, as it is wherever one that goes into it is, a call returns
 * ST_E_RANGE, names the element, and leaves `out` as it was. Results have the same bits for any number of threads on one
 * instruction set.
 *
 * A tensor works with its context's memory and threads, those of `out` where there is one; the context must outlive it. NULL for a
 * context means libc's memory and the calling thread. Tensors may be read by many threads at once, and written by one.
 */
#ifndef SPIRALTORCH_TENSOR_H
#define SPIRALTORCH_TENSOR_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "export.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_tensor st_tensor;

/*
 * Makes a rows x cols tensor that owns its elements: zeros; a copy of data (rows * cols floats, row after row); or element(user,
 * row, column), called in that order. Either size may be 0. The caller gives *tensor to st_tensor_destroy.
 * ST_E_ARGUMENT: a NULL, a negative size, or more elements than memory can have; ST_E_MEMORY.
 */
ST_API st_status st_tensor_create(st_context *context, int64_t rows, int64_t cols, st_tensor **tensor);
ST_API st_status st_tensor_from_data(st_context *context, int64_t rows, int64_t cols, const float *data, st_tensor **tensor);
ST_API st_status st_tensor_from_function(st_context *context, int64_t rows, int64_t cols,
                                         float (*element)(void *user, int64_t row, int64_t col), void *user, st_tensor **tensor);

/*
 * Makes a tensor of the caller's memory, which must outlive it: row r begins at data + r * row_stride, row_stride >= cols. data may
 * be NULL where there are no elements, and is aligned to a float. Errors as above.
 */
ST_API st_status st_tensor_view(st_context *context, int64_t rows, int64_t cols, int64_t row_stride, float *data,
                                st_tensor **tensor);

/* Frees a tensor, and its elements where it owns them. NULL is allowed. */
ST_API void st_tensor_destroy(st_tensor *tensor);

/* Shape, and the distance between rows in elements; 0 for NULL. */
ST_API int64_t st_tensor_rows(const st_tensor *tensor);
ST_API int64_t st_tensor_cols(const st_tensor *tensor);
ST_API int64_t st_tensor_row_stride(const st_tensor *tensor);

/* The elements, to read and write until the tensor is destroyed; NULL for NULL or where there are none. */
ST_API float *st_tensor_data(const st_tensor *tensor);

/*
 * Element by element, into `out` of the same shape, which may be a or b itself: a + b, a - b, factor * a, a + factor * b (the
 * product is rounded, and must be finite itself).
 * ST_E_ARGUMENT: a NULL, shapes that differ, or an `out` that overlaps an input without being it; ST_E_RANGE.
 * Here and below, tensors that lie between each other's rows, like two halves of a matrix, overlap only where elements do; but
 * where their row strides differ, they always count as overlapping.
 */
ST_API st_status st_tensor_add(const st_tensor *a, const st_tensor *b, st_tensor *out);
ST_API st_status st_tensor_subtract(const st_tensor *a, const st_tensor *b, st_tensor *out);
ST_API st_status st_tensor_scale(const st_tensor *a, float factor, st_tensor *out);
ST_API st_status st_tensor_add_scaled(const st_tensor *a, const st_tensor *b, float factor, st_tensor *out);

/* Adds row (1 x n) to every row of a (m x n), into `out` (m x n), which may be a. Errors as above. */
ST_API st_status st_tensor_add_row(const st_tensor *a, const st_tensor *row, st_tensor *out);

/* a (m x n) turned, into `out` (n x m), which must not overlap it. ST_E_ARGUMENT. */
ST_API st_status st_tensor_transpose(const st_tensor *a, st_tensor *out);

/*
 * The sum of each column of a (m x n), added up in double, into `out` (1 x n), which must not overlap it. ST_E_ARGUMENT,
 * ST_E_MEMORY, ST_E_RANGE.
 */
ST_API st_status st_tensor_sum_axis0(const st_tensor *a, st_tensor *out);

/* The sum of the squares of all elements, added up in double; 0 where there are none. ST_E_ARGUMENT, ST_E_RANGE. */
ST_API st_status st_tensor_squared_l2_norm(const st_tensor *a, double *norm);

/*
 * The matrix product of a (m x k) and b (k x n), into `out` (m x n), which must not overlap them. With k 0 it is zeros.
 * ST_E_ARGUMENT, ST_E_MEMORY, ST_E_RANGE.
 */
ST_API st_status st_tensor_matmul(const st_tensor *a, const st_tensor *b, st_tensor *out);

enum { ST_TENSOR_AXES = 8 };

/*
 * Tensors of any shape: up to ST_TENSOR_AXES axes, none for a single number, and elements of f32, f64 or i64, which are indices. They lie
 * without gaps, the last axis closest together. All calls above see a matrix whose columns are the last axis and whose rows are all the
 * others; they take f32 alone, and refuse others with ST_E_ARGUMENT.
 *
 * st_tensor_create_shaped copies the elements; NULL: zeros. st_tensor_view_shaped makes a tensor of the caller's, which must outlive it
 * and are aligned to themselves. Errors as st_tensor_create; ST_E_ARGUMENT names an axis that is negative, too.
 */
ST_API st_status st_tensor_create_shaped(st_context *context, st_dtype dtype, int32_t axes, const int64_t *shape, const void *elements,
                                         st_tensor **tensor);
ST_API st_status st_tensor_view_shaped(st_context *context, st_dtype dtype, int32_t axes, const int64_t *shape, void *elements,
                                       st_tensor **tensor);

/* Dtype, number of axes, the size of one (a negative axis counts from the last, -1; 0 for one that there is not), and how many elements. */
ST_API st_dtype st_tensor_dtype(const st_tensor *tensor);
ST_API int32_t st_tensor_axes(const st_tensor *tensor);
ST_API int64_t st_tensor_size(const st_tensor *tensor, int32_t axis);
ST_API int64_t st_tensor_count(const st_tensor *tensor);

/* The elements of any dtype, as st_tensor_data, which is NULL where they are not f32. */
ST_API void *st_tensor_elements(const st_tensor *tensor);

/*
 * The matrix products of the last two axes of a and b (f32 or f64, 2 axes at least), into `out`, which must not overlap them. With
 * turn_a or turn_b set, the last two axes of a or b change places first, without being copied. Other axes are the batch: the same in all
 * three, or none in a or b, which then goes with every matrix of the other.
 * ST_E_ARGUMENT, ST_E_MEMORY; a result that is not finite is written like any other.
 */
ST_API st_status st_tensor_products(const st_tensor *a, int32_t turn_a, const st_tensor *b, int32_t turn_b, st_tensor *out);

#ifdef __cplusplus
}
#endif

#endif
