/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* packing.h - copies strided rows to contiguous memory. The GIL is not required. */
#ifndef ST_PY_PACKING_H
#define ST_PY_PACKING_H

#include <stdint.h>

#include "spiraltorch/dtype.h"

/* Copies a matrix to `to` in C order. Strides are in elements. */
void st_py_pack_rows(st_dtype dtype, int64_t rows, int64_t cols, int64_t row_stride, int64_t col_stride, const char *from, char *to);

#endif
