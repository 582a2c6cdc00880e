/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* elements.h - elements of any dtype as their bits in a uint64_t, and their order. This shares no code with the library's keys. */
#ifndef ST_FUZZ_ELEMENTS_H
#define ST_FUZZ_ELEMENTS_H

#include <math.h>
#include <string.h>

#include "base/narrow_float.h"
#include "spiraltorch/dtype.h"

typedef struct element_type {
    st_dtype dtype;
    int64_t size;
    int is_float, is_unsigned;
    uint64_t sign, mask;    /* the top bit, and all bits */
    uint64_t infinity, nan; /* 0 for integers */
} element_type;

static inline element_type type_of(st_dtype dtype) {
    static const uint64_t infinities[ST_U64 + 1] = {
        [ST_F32] = 0x7f800000, [ST_F64] = 0x7ff0000000000000, [ST_F16] = 0x7c00, [ST_BF16] = 0x7f80};
    const int64_t size = st_dtype_size(dtype);
    const uint64_t sign = (uint64_t)1 << (8 * size - 1), infinity = infinities[dtype];
    return (element_type){.dtype = dtype,
                          .size = size,
                          .is_float = infinity != 0,
                          .is_unsigned = dtype == ST_U8 || dtype == ST_U16 || dtype == ST_U32 || dtype == ST_U64,
                          .sign = sign,
                          .mask = sign | (sign - 1),
                          .infinity = infinity,
                          .nan = infinity | infinity >> 1};
}

static inline uint64_t load_element(const element_type *type, const void *array, int64_t at) {
    switch (type->size) {
        case 1: return ((const uint8_t *)array)[at];
        case 2: return ((const uint16_t *)array)[at];
        case 4: return ((const uint32_t *)array)[at];
        default: return ((const uint64_t *)array)[at];
    }
}

static inline void store_element(const element_type *type, void *array, int64_t at, uint64_t bits) {
    switch (type->size) {
        case 1: ((uint8_t *)array)[at] = (uint8_t)bits; break;
        case 2: ((uint16_t *)array)[at] = (uint16_t)bits; break;
        case 4: ((uint32_t *)array)[at] = (uint32_t)bits; break;
        default: ((uint64_t *)array)[at] = bits;
    }
}

static inline int is_nan(const element_type *type, uint64_t bits) { return type->is_float && (bits & ~type->sign) > type->infinity; }

/* Increases with the value of a number. Both zeros have the same key. */
static inline uint64_t key_of(const element_type *type, uint64_t bits) {
    if (!type->is_float) return type->is_unsigned ? bits : bits ^ type->sign;
    return bits & type->sign ? type->sign - (bits ^ type->sign) : type->sign + bits;
}

static inline double value_of(const element_type *type, uint64_t bits) {
    const union {
        uint64_t bits;
        double value;
    } wide = {bits};
    const union {
        uint32_t bits;
        float value;
    } single = {(uint32_t)bits};
    switch (type->dtype) {
        case ST_F64: return wide.value;
        case ST_F32: return (double)single.value;
        case ST_F16: return st_narrow_widen((uint16_t)bits, &st_binary16);
        case ST_BF16: return st_narrow_widen((uint16_t)bits, &st_bfloat16);
        default: return type->is_unsigned ? (double)bits : (double)(int64_t)((bits ^ type->sign) - type->sign);
    }
}

/* Rounds to a float type. */
static inline uint64_t bits_of(const element_type *type, double value) {
    const union {
        double value;
        uint64_t bits;
    } wide = {value};
    const union {
        float value;
        uint32_t bits;
    } single = {(float)value};
    if (type->size == 2) return st_narrow_round(value, type->dtype == ST_F16 ? &st_binary16 : &st_bfloat16);
    return type->size == 4 ? single.bits : wide.bits;
}

#endif
