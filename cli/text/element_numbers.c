/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* element_numbers.c - conversions that are exact, except for rounding to a float dtype. */
#include "text/element_numbers.h"

#include <math.h>
#include <string.h>

#include "spiraltorch/quantile.h"

/* Splits an integer exactly in two: sets *value to the largest double that does not exceed it, and returns the remainder. */
static uint32_t split_signed(int64_t whole, double *value) {
    double below = (double)whole; /* the nearest */
    if (below >= 0x1p63 || (int64_t)below > whole) below = nextafter(below, -(double)INFINITY);
    *value = below;
    return (uint32_t)(whole - (int64_t)below);
}

static uint32_t split_unsigned(uint64_t whole, double *value) {
    double below = (double)whole;
    if (below >= 0x1p64 || (uint64_t)below > whole) below = nextafter(below, 0);
    *value = below;
    return (uint32_t)(whole - (uint64_t)below);
}

#define CONVERT(type)                                                                                                                      \
    for (int64_t i = 0; i < count; i++) values[i] = (double)((const type *)elements)[i];                                                   \
    break

int st_elements_to_numbers(st_dtype dtype, const void *elements, int64_t count, double *values, uint32_t *rests) {
    uint32_t any = 0;
    switch (dtype) {
        case ST_F64: CONVERT(double);
        case ST_F32: CONVERT(float);
        case ST_I8: CONVERT(int8_t);
        case ST_U8: CONVERT(uint8_t);
        case ST_I16: CONVERT(int16_t);
        case ST_U16: CONVERT(uint16_t);
        case ST_I32: CONVERT(int32_t);
        case ST_U32: CONVERT(uint32_t);
        case ST_I64:
            for (int64_t i = 0; i < count; i++) any |= rests[i] = split_signed(((const int64_t *)elements)[i], &values[i]);
            break;
        case ST_U64:
            for (int64_t i = 0; i < count; i++) any |= rests[i] = split_unsigned(((const uint64_t *)elements)[i], &values[i]);
            break;
        default:
            for (int64_t i = 0; i < count; i++) {
                const uint16_t *element = (const uint16_t *)elements + i;
                (void)st_quantile_between(dtype, element, element, 0, ST_F64, &values[i]);
            }
    }
    return any != 0;
}

#undef CONVERT

void st_number_to_element(double value, uint32_t rest, st_dtype dtype, void *element) {
    if (dtype <= ST_BF16) {
        const double number = value + rest;
        (void)st_quantile_between(ST_F64, &number, &number, 0, dtype, element);
        return;
    }
    const uint64_t whole = (value < 0x1p63 ? (uint64_t)(int64_t)value : (uint64_t)value) + rest;
    const uint32_t low = (uint32_t)whole;
    const uint16_t lower = (uint16_t)whole;
    const uint8_t lowest = (uint8_t)whole;
    switch (st_dtype_size(dtype)) {
        case 8: memcpy(element, &whole, 8); break;
        case 4: memcpy(element, &low, 4); break;
        case 2: memcpy(element, &lower, 2); break;
        default: memcpy(element, &lowest, 1);
    }
}

int st_cli_compare_doubles(const void *left, const void *right) {
    const double a = *(const double *)left, b = *(const double *)right;
    return (a > b) - (a < b);
}
