/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* element_conversions.h - conversions of single elements that C lacks or leaves undefined, without branches so that loops vectorize. */
#ifndef ST_PRIMITIVES_ELEMENT_CONVERSIONS_H
#define ST_PRIMITIVES_ELEMENT_CONVERSIONS_H

#include "primitives/real_functions.h"

INLINE float float_of_bf16(uint16_t bits) { return of_bits((uint32_t)bits << 16); }

/* Rounds to nearest even. */
INLINE uint16_t bf16_of_float(float x) {
    const uint32_t bits = bits_of(x), rounded = bits + 0x7fff + (bits >> 16 & 1);
    return (uint16_t)((x != x ? bits | 0x400000 : rounded) >> 16);
}

/* A subnormal is its mantissa times 2^-24. Otherwise the exponent moves from bias 15 to bias 127, or from all ones to all ones. */
INLINE float float_of_f16(uint16_t bits) {
    const uint32_t size = bits & 0x7fffu, sign = (bits & 0x8000u) << 16;
    const uint32_t normal = (size << 13) + (size >= 0x7c00 ? 224u << 23 : 112u << 23);
    const uint32_t subnormal = bits_of((float)(int32_t)size * 0x1p-24f);
    return of_bits(sign | (size < 0x400 ? subnormal : normal) | (size > 0x7c00 ? 0x400000u : 0)); /* NaN becomes quiet, as with F16C */
}

/* Rounds to nearest even. Adding 0.5 rounds a subnormal result, because floats near 0.5 are 2^-24 apart. */
INLINE uint16_t f16_of_float(float x) {
    const uint32_t size = bits_of(x) & 0x7fffffff, sign = bits_of(x) >> 16 & 0x8000;
    const uint32_t normal = (size - (112u << 23) + 0xfff + (size >> 13 & 1)) >> 13;
    const uint32_t subnormal = bits_of(of_bits(size) + 0.5f) - bits_of(0.5f);
    const uint32_t finite = size < 113u << 23 ? subnormal : normal, special = size > 0x7f800000 ? 0x7e00 | (size >> 13 & 0x3ff) : 0x7c00;
    return (uint16_t)(sign | (size >= 143u << 23 ? special : finite));
}

/* These truncate toward zero. NaN and numbers out of range give the most negative integer, as on x86, on every platform. */
INLINE int32_t i32_of_float(float x) { return (int32_t)(fabsf(x) < 0x1p31f ? x : -0x1p31f); }
INLINE int32_t i32_of_double(double x) { return (int32_t)(fabs(x) < 0x1p31 ? x : -0x1p31); }
INLINE int64_t i64_of_double(double x) { return (int64_t)(fabs(x) < 0x1p63 ? x : -0x1p63); }
INLINE uint64_t u64_of_double(double x) { return x >= 0x1p63 && x < 0x1p64 ? (uint64_t)x : (uint64_t)i64_of_double(x); }

#endif
