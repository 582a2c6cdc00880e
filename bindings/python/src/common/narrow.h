/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* narrow.h - elements of any dtype as a double and back, rounded to nearest, ties to even. */
#ifndef ST_PY_NARROW_H
#define ST_PY_NARROW_H

#include <stdint.h>

#include "spiraltorch/dtype.h"

/* Reads an element; 64-bit integers beyond 2^53 are rounded. */
double st_py_load(st_dtype dtype, const void *element);

/* Writes an element of a float dtype. */
void st_py_store(st_dtype dtype, void *element, double value);

/* Writes the low bits of a word as an aligned element of `size` bytes. */
static inline void st_py_store_bits(char *to, int64_t size, uint64_t bits) {
    switch (size) {
        case 1: *(uint8_t *)to = (uint8_t)bits; break;
        case 2: *(uint16_t *)(void *)to = (uint16_t)bits; break;
        case 4: *(uint32_t *)(void *)to = (uint32_t)bits; break;
        default: *(uint64_t *)(void *)to = bits; break;
    }
}

/* 1 for the four float dtypes. */
int st_py_is_float(st_dtype dtype);

#endif
