/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * map_integer_helpers.h - the helpers of elementwise_list.h for T = uint8_t (IS_U8) or int64_t. Arithmetic wraps around, and division by
 * zero gives 0.
 */
#ifndef ST_PRIMITIVES_MAP_INTEGER_HELPERS_H
#define ST_PRIMITIVES_MAP_INTEGER_HELPERS_H

#include <stdint.h>

#include "base/inline.h"

#if defined(IS_U8)
typedef uint8_t T;
#pragma GCC diagnostic ignored "-Wtype-limits" /* the expressions test for negative numbers */
#else
typedef int64_t T;
#endif

INLINE int is_nan(T x) { return (void)x, 0; }
INLINE int is_inf(T x) { return (void)x, 0; }
INLINE int has_sign_bit(T x) { return (int64_t)x < 0; }
INLINE int is_minus_one(T x) { return has_sign_bit(x) && x == (T)-1; }

INLINE T fn_conj(T x) { return x; }
INLINE T fn_abs(T x) { return has_sign_bit(x) ? (T)-x : x; }
INLINE T fn_floor(T x) { return x; }
INLINE T fn_trunc(T x) { return x; }
INLINE T fn_round(T x) { return x; }
INLINE T fn_cube(T x) { return (T)(x * x * x); }

/* Dividing the most negative number by -1 would trap. */
INLINE T fn_divide(T x, T y) { return (T)(y == 0 ? 0 : is_minus_one(y) ? -x : x / y); }
INLINE T fn_fmod(T x, T y) { return (T)(y == 0 || is_minus_one(y) ? 0 : x % y); }

INLINE T fn_shift_left(T x, T bits) { return (uint64_t)bits < 64 ? (T)((uint64_t)x << bits) : 0; }
INLINE T fn_shift_right(T x, T bits) { return (T)((int64_t)x >> ((uint64_t)bits < 64 ? bits : 63)); }

/* A negative power is truncated toward zero. */
INLINE T fn_pow(T x, T power) {
    if (has_sign_bit(power) && x != 1 && !is_minus_one(x)) return 0;
    T result = 1;
    for (uint64_t rest = (uint64_t)power; rest != 0; rest >>= 1, x = (T)(x * x))
        if (rest & 1) result = (T)(result * x);
    return result;
}

INLINE T host_gcd(T x, T y) {
    while (y != 0) {
        const T rest = fn_fmod(x, y);
        x = y;
        y = rest;
    }
    return fn_abs(x);
}

#endif
