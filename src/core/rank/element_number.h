/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* element_number.h - converts elements of any dtype to double and back, rounding to nearest with ties to even. */
#ifndef ST_RANK_ELEMENT_NUMBER_H
#define ST_RANK_ELEMENT_NUMBER_H

#include "spiraltorch/dtype.h"

/* Whether a dtype is ST_F32, ST_F64, ST_F16 or ST_BF16. */
static inline int st_is_float(st_dtype dtype) { return dtype >= ST_F32 && dtype <= ST_BF16; }

/* Returns an element's value as a double. 64-bit integers beyond 2^53 are rounded. */
double st_element_load(st_dtype dtype, const void *element);

/* Rounds a value to `dtype`, which must be a floating-point type, and stores it in *element. */
void st_element_store(st_dtype dtype, void *element, double value);

#endif
