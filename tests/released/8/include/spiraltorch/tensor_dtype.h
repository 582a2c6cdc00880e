/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tensor_dtype.h - the element types of tensors: those of dtype.h, and also bool and complex numbers.
 *
 * Selection, quantiles and array files support only the types of dtype.h, so st_dtype_size and st_dtype_name reject the three below.
 */
#ifndef SPIRALTORCH_TENSOR_DTYPE_H
#define SPIRALTORCH_TENSOR_DTYPE_H

#include <stdint.h>

#include "dtype.h"
#include "export.h"

#ifdef __cplusplus
extern "C" {
#endif

enum {
    ST_BOOL = 13, /* one byte, 0 or 1 */
    ST_C64 = 14,  /* two f32: the real part, then the imaginary part */
    ST_C128 = 15  /* two f64 */
};

/* Like st_dtype_size, st_dtype_name and st_dtype_from_name, for all tensor dtypes ("bool", "c64" or "complex64", ...). Thread-safe. */
ST_API int64_t st_tensor_dtype_size(st_dtype dtype);
ST_API const char *st_tensor_dtype_name(st_dtype dtype);
ST_API st_dtype st_tensor_dtype_from_name(const char *name);

#ifdef __cplusplus
}
#endif

#endif
