/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * map_float_helpers.h - the helpers of elementwise_list.h for T = float (IS_F32) or double. The float versions have no branches or calls,
 * so loops over them vectorize. The double versions call libm, except for those that real_functions.h has for AVX2.
 */
#ifndef ST_PRIMITIVES_MAP_FLOAT_HELPERS_H
#define ST_PRIMITIVES_MAP_FLOAT_HELPERS_H

#include "base/inline.h"
#include "primitives/real_functions.h"
#include "primitives/special_functions.h"

#if defined(IS_F32)
typedef float T;
#define LIBM(name) name##f
#define VECTORIZED(name) name##_f32
#else
typedef double T;
#define LIBM(name) name
#define VECTORIZED(name) name##_f64
#endif

INLINE int is_nan(T x) { return x != x; }
INLINE int is_inf(T x) { return LIBM(fabs)(x) == (T)INFINITY; }
INLINE int has_sign_bit(T x) { return LIBM(copysign)(1, x) < 0; }

INLINE T fn_conj(T x) { return x; }
INLINE T fn_abs(T x) { return LIBM(fabs)(x); }
INLINE T fn_copysign(T x, T sign) { return LIBM(copysign)(x, sign); }
INLINE T fn_floor(T x) { return LIBM(floor)(x); }
INLINE T fn_trunc(T x) { return LIBM(trunc)(x); }
INLINE T fn_round(T x) { return LIBM(rint)(x); }
INLINE T fn_divide(T x, T y) { return x / y; }
INLINE T fn_sqrt(T x) { return LIBM(sqrt)(x); }
INLINE T fn_cube(T x) { return (T)((double)x * (double)x * (double)x); }
INLINE T fn_fmod(T x, T y) { return VECTORIZED(fmod)(x, y); }
INLINE T fn_pow(T x, T y) { return VECTORIZED(pow)(x, y); }
INLINE T fn_hypot(T x, T y) { return VECTORIZED(hypot)(x, y); }
INLINE T fn_exp(T x) { return VECTORIZED(exp)(x); }
INLINE T fn_expm1(T x) { return VECTORIZED(expm1)(x); }
INLINE T fn_log(T x) { return VECTORIZED(log)(x); }
INLINE T fn_log2(T x) { return VECTORIZED(log2)(x); }
INLINE T fn_log10(T x) { return VECTORIZED(log10)(x); }
INLINE T fn_log1p(T x) { return VECTORIZED(log1p)(x); }
INLINE T fn_sin(T x) { return VECTORIZED(sine)(x, 0); }
INLINE T fn_cos(T x) { return VECTORIZED(sine)(x, 1); }
INLINE T fn_atan2(T y, T x) { return VECTORIZED(atan2)(y, x); }
INLINE T fn_tanh(T x) { return VECTORIZED(tanh)(x); }
INLINE T fn_erf(T x) { return VECTORIZED(erf)(x); }
INLINE T fn_normal_cdf(T x) {
    T density;
    return VECTORIZED(normal)(x, &density);
}
INLINE T fn_normal_pdf(T x) {
    T density;
    VECTORIZED(normal)(x, &density);
    return density;
}

/* PyTorch's float32 gradient is 0 below -6.2, and its float64 gradient is not. The density is never computed where it would underflow. */
INLINE T fn_gelu_slope(T x) {
#if defined(IS_F32)
    const int is_far = fabsf(x) > 8.5f;
#else
    const int is_far = 0;
#endif
    T density;
    const T cdf = VECTORIZED(normal)(is_far ? 0 : x, &density), step = x < 0 ? (T)0 : (T)1;
    return (is_far ? step : cdf) + x * (is_far ? 0 : density);
}

INLINE T host_nextafter(T x, T toward) { return LIBM(nextafter)(x, toward); }
INLINE T host_erfc(T x) { return LIBM(erfc)(x); }
INLINE T host_erfinv(T x) { return (T)st_erfinv((double)x); }
INLINE T host_lgamma(T x) { return (T)st_lgamma((double)x); }
INLINE T host_polygamma(T x, T order) { return (T)st_polygamma((double)x, (double)order); }

#endif
