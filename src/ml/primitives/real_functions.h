/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * real_functions.h - elementary functions and the normal CDF. The f32 versions have no branches or calls, so loops over them
 * vectorize. In kernels for AVX2 and AVX-512, so do exp, expm1, log, log1p, tanh and sigmoid of f64. The other f64 versions call libm.
 * NaN propagates. test_real_functions.c checks the error bounds stated here.
 */
#ifndef ST_PRIMITIVES_REAL_FUNCTIONS_H
#define ST_PRIMITIVES_REAL_FUNCTIONS_H

#include <math.h>
#include <stdint.h>
#include <string.h>

#include "base/inline.h"

INLINE uint32_t bits_of(float x) {
    uint32_t bits;
    memcpy(&bits, &x, sizeof bits);
    return bits;
}

INLINE float of_bits(uint32_t bits) {
    float x;
    memcpy(&x, &bits, sizeof x);
    return x;
}

INLINE uint64_t long_bits_of(double x) {
    uint64_t bits;
    memcpy(&bits, &x, sizeof bits);
    return bits;
}

INLINE double of_long_bits(uint64_t bits) {
    double x;
    memcpy(&x, &bits, sizeof x);
    return x;
}

/* ln 2 in two parts. The first times an integer below 2^9 is exact. */
#define LN2_HIGH 0x1.62e4p-1f
#define LN2_LOW 0x1.7f7d1cp-20f

/*
 * Accurate to 1 ulp for normal results. exp(x) = 2^n exp(r) with |r| <= ln 2 / 2. The first omitted term of the series is r^8 / 8! <
 * 2^-27. The scaling by 2^n takes two steps, because n ranges from -150 to 129.
 */
INLINE float exp_f32(float x) {
    const float whole = 0x1.8p23f;              /* adding and subtracting this rounds to an integer */
#if defined(__aarch64__) && !defined(__clang__) /* GCC turns the other form into branches, and these into twenty mask operations */
    const float clamped = fminf(fmaxf(x, -104), 89), within = x == x ? clamped : x;
#else
    const float within = x < -104 ? -104 : x > 89 ? 89 : x;
#endif
    const float shifted = within * 0x1.715476p0f + whole, n = shifted - whole;
    const float r = (within - n * LN2_HIGH) - n * LN2_LOW;
    const float tail = 1.0f / 2 + r * (1.0f / 6 + r * (1.0f / 24 + r * (1.0f / 120 + r * (1.0f / 720 + r * (1.0f / 5040)))));
    const int32_t power = (int32_t)(bits_of(shifted) - bits_of(whole)), half = power >> 1;
    const float first = of_bits((uint32_t)(half + 127) << 23), second = of_bits((uint32_t)(power - half + 127) << 23);
    return (1 + (r + r * r * tail)) * first * second;
}

/*
 * Accurate to 2 ulp. x = 2^n (1 + f), with 1 + f in [sqrt(1/2), sqrt(2)). With s = f / (2 + f), |s| <= 0.1716, log(1 + f) is 2 atanh(s).
 * The first omitted term is 2 s^11 / 11, a relative error below 2^-27.
 */
INLINE float log_f32(float x) {
    const uint32_t root_half = 0x3f3504f3;
    const float lifted = x < 0x1p-126f ? x * 0x1p25f : x;
    const uint32_t above = bits_of(lifted) - root_half;
    const float n = (float)((int32_t)above >> 23) - (x < 0x1p-126f ? 25.0f : 0.0f);
    const float f = of_bits((above & 0x7fffff) + root_half) - 1;
    const float s = f / (2 + f), square = s * s;
    const float tail = square * (1.0f / 3 + square * (1.0f / 5 + square * (1.0f / 7 + square * (1.0f / 9))));
    const float result = n * LN2_HIGH + (n * LN2_LOW + (2 * s + 2 * s * tail));
    return x > 0 ? (x <= 0x1.fffffep127f ? result : x) : x == 0 ? -INFINITY : NAN;
}

/* Accurate to 3 ulp. Uses 1 - 2 / (exp(2 x) + 1), and the series up to x^19 near 0 to avoid cancellation. */
INLINE float tanh_f32(float x) {
    const float square = x * x;
    const float last = 6404582.0f / 10854718875.0f + square * (-443861162.0f / 1856156927625.0f);
    const float tail = -1382.0f / 155925 + square * (21844.0f / 6081075 + square * (-929569.0f / 638512875.0f + square * last));
    const float near =
        x + x * square * (-1.0f / 3 + square * (2.0f / 15 + square * (-17.0f / 315 + square * (62.0f / 2835 + square * tail))));
    const float far = 1 - 2 / (exp_f32(2 * fabsf(x)) + 1);
    return copysignf(square < 0.3f ? near : far, x);
}

INLINE float sigmoid_f32(float x) { return 1 / (1 + exp_f32(-x)); }

/*
 * The standard normal CDF, accurate to 2e-7; *density receives its derivative. The tail beyond a = |x| is 2^p(a), where p is a weighted
 * minimax fit on [0, 13]. Its relative error is 2e-5 up to a = 3, and 6% where it underflows. 2^p = 2^n 2^r, with another fit for
 * |r| <= 1/2. The polynomials are evaluated in independent parts, which shortens the chain of dependent instructions.
 */
INLINE float normal_f32(float x, float *density) {
    const float last = 12.9f, whole = 0x1.8p23f; /* adding and subtracting `whole` rounds to an integer */
    const float a = fabsf(x) > last ? last : fabsf(x), cube = a * a * a;
    const float low = -1.15111089f + a * (-0.45914498f + a * -0.0527223051f);
    const float middle = 0.00742578926f + a * (-0.000430342625f + a * -6.32461233e-5f);
    const float high = 1.45520544e-5f + a * (-1.06580194e-6f + a * 2.75159682e-8f);
    const float p = a * (low + cube * (middle + cube * high)); /* without its constant term, -1 */
    const float shifted = p + whole, r = p - (shifted - whole), square = r * r;
    const float power = 1 + r * (0.693147004f + r * 0.240222424f + square * (0.0555073358f + r * 0.00967151765f + square * 0.00132647424f));
    const float tail = fabsf(x) > last ? 0 : power * of_bits((bits_of(shifted) + 126) << 23);
    *density = exp_f32(-0.5f * x * x) * 0.39894228f; /* 1 / sqrt(2 pi) */
    return x < 0 ? tail : 1 - tail;
}

/* Accurate to 4 ulp. Uses the series up to x^8 near 0 to avoid cancellation. */
INLINE float expm1_f32(float x) {
    const float tail = 1.0f / 24 + x * (1.0f / 120 + x * (1.0f / 720 + x * (1.0f / 5040 + x * (1.0f / 40320))));
    const float near = x + x * x * (1.0f / 2 + x * (1.0f / 6 + x * tail)), far = exp_f32(x) - 1;
    return copysignf(fabsf(x) < 0.5f ? near : far, x);
}

/* Accurate to 4 ulp. Corrects log(1 + x) to first order for the rounding error of the sum. */
INLINE float log1p_f32(float x) {
    const float sum = 1 + x, correction = (x - (sum - 1)) / sum;
    return copysignf(log_f32(sum) + (correction == correction ? correction : 0), x);
}

/* Accurate to 7 ulp. Uses formula 7.1.26 of Abramowitz and Stegun (1964), and the series up to x^13 near 0. */
INLINE float erf_f32(float x) {
    const float t = 1 / (1 + 0.3275911f * fabsf(x)), q = x * x;
    const float rest = t * (0.254829592f + t * (-0.284496736f + t * (1.421413741f + t * (-1.453152027f + t * 1.061405429f))));
    const float tail = -1.0f / 42 + q * (1.0f / 216 + q * (-1.0f / 1320 + q * (1.0f / 9360)));
    const float near = 1.12837917f * x * (1 + q * (-1.0f / 3 + q * (1.0f / 10 + q * tail))), far = copysignf(1 - rest * exp_f32(-q), x);
    return q < 0.4f ? near : far;
}

/*
 * Accurate to 4 ulp. Symmetries reduce the ratio to t in [0, 1], and atan(t) = pi / 4 + atan((t - 1) / (t + 1)) reduces it to
 * |r| <= tan(pi / 8). The series stops at r^17.
 */
INLINE float atan2_f32(float y, float x) {
    const float across = fabsf(x), up = fabsf(y), low = up < across ? up : across, high = up < across ? across : up;
    const float ratio = low / high, equal = high == 0 ? 0.0f : 1.0f, t = up == across ? equal : ratio;
    const float shifted = (t - 1) / (t + 1), r = t > 0.41421356f ? shifted : t, q = r * r;
    const float tail = 1.0f / 9 + q * (-1.0f / 11 + q * (1.0f / 13 + q * (-1.0f / 15 + q * (1.0f / 17))));
    const float octant = (t > 0.41421356f ? 0.785398163f : 0.0f) + (r + r * q * (-1.0f / 3 + q * (1.0f / 5 + q * (-1.0f / 7 + q * tail))));
    const float quadrant = up > across ? 1.57079633f - octant : octant;
    return copysignf(copysignf(1, x) < 0 ? 3.14159265f - quadrant : quadrant, y);
}

/* ---- f32 functions computed in double precision for accuracy ---- */

#define WHOLE 0x1.8p52 /* adding and subtracting this rounds a double below 2^51 to an integer, which the sum has in its low bits */

/*
 * log2(x) of a positive float, with a relative error below 2^-39. Same method as log_f32, with terms up to s^13. The exponent is converted
 * by placing it in the low bits of a double.
 */
INLINE double log2_of(double x) {
    const uint64_t root_half = 0x3fe6a09e667f3bcd, mantissa = 0xfffffffffffff, bias = (uint64_t)1024 << 52;
    const uint64_t above = long_bits_of(x) - root_half;
    const double n = of_long_bits((above + bias) >> 52 | 0x4330000000000000) - (0x1p52 + 1024);
    const double f = of_long_bits((above & mantissa) + root_half) - 1, s = f / (2 + f), q = s * s;
    const double tail = q * (1.0 / 3 + q * (1.0 / 5 + q * (1.0 / 7 + q * (1.0 / 9 + q * (1.0 / 11 + q * (1.0 / 13))))));
    return n + 0x1.71547652b82fep1 * (s + s * tail); /* 2 / ln 2 */
}

INLINE float scaled_log2_f32(float x, double scale) {
    const float result = (float)(log2_of((double)x) * scale);
    return x > 0 ? (x <= 0x1.fffffep127f ? result : x) : x == 0 ? -INFINITY : NAN;
}
INLINE float log2_f32(float x) { return scaled_log2_f32(x, 1); }
INLINE float log10_f32(float x) { return scaled_log2_f32(x, 0.3010299956639812); }

INLINE float hypot_f32(float x, float y) {
    const float result = (float)sqrt((double)x * (double)x + (double)y * (double)y);
    return fabsf(x) == INFINITY || fabsf(y) == INFINITY ? INFINITY : result;
}

/* Exact. Double precision suffices for quotients below 2^26; the rest go to libm, which is much slower. */
INLINE float fmod_f32(float x, float y) {
    const double quotient = (double)x / (double)y;
    if (!(fabs(quotient) < 0x1p26) || fabsf(y) == INFINITY) return fmodf(x, y);
    return copysignf((float)((double)x - (double)(int32_t)quotient * (double)y), x);
}

/* 2^x for x from -1000 to 1000, with a relative error below 2^-37. Same method as exp_f32, with terms up to r^9. */
INLINE double exp2_of(double x) {
    const double shifted = x + WHOLE, r = (x - (shifted - WHOLE)) * 0x1.62e42fefa39efp-1;
    const double tail = 1.0 / 120 + r * (1.0 / 720 + r * (1.0 / 5040 + r * (1.0 / 40320 + r * (1.0 / 362880))));
    return (1 + r * (1 + r * (1.0 / 2 + r * (1.0 / 6 + r * (1.0 / 24 + r * tail))))) *
           of_long_bits((long_bits_of(shifted) - long_bits_of(WHOLE) + 1023) << 52);
}

/*
 * pow with C's semantics, accurate to 0.51 ulp: 2^(y log2 |x|), negated if x is negative and y is odd. The exponents 1, 2 and 3 are
 * bit-identical to plain products, so a loop with a constant y can be specialized.
 */
INLINE float pow_f32(float x, float y) {
    /* Each select is between doubles and has one condition, so that compilers vectorize it. */
    const double base = (double)x, power = (double)y, size = fabs(base);
    const double found = size == 0 ? -INFINITY : size < INFINITY ? log2_of(size) : size, wanted = power * found;
    const double within = wanted < -1000 ? -1000 : wanted > 1000 ? 1000 : wanted, raised = exp2_of(within);
    const double result = power == 0 ? 1 : size == 1 ? 1 : raised;
    const double near = fabs(power) >= 0x1p30 ? 0 : power, half = near / 2; /* floats that large are even */
    const double whole = near + WHOLE - WHOLE, even = half + WHOLE - WHOLE;
    const double turned = whole == near ? copysign(result, even == half ? 1 : base) : result;
    const double refused = whole == near ? turned : size < INFINITY ? NAN : result;
    const double right = base < 0 ? refused : turned;
    return (float)(power == 1 ? base : power == 2 ? (double)(x * x) : power == 3 ? base * base * base : right);
}

/*
 * sin(x + quarters pi / 2), accurate to 0.51 ulp for |x| < 2^26. The range reduction is x = n pi / 2 + r, |r| <= pi / 4. pi / 2 is split
 * into three parts. The first two have 26 bits, so their products with n are exact. For larger x (is_far_f32), use far_sine.
 */
INLINE float sine_f32(float x, int quarters) {
    const double shifted = (double)x * 0x1.45f306dc9c883p-1 + WHOLE, n = shifted - WHOLE;
    const double r = (((double)x - n * 0x1.921fb5p0) - n * 0x1.110b46p-26) - n * 0x1.1a62633145c07p-54, q = r * r;
    const double sine = 1.0 / 120 + q * (-1.0 / 5040 + q * (1.0 / 362880 + q * (-1.0 / 39916800)));
    const double cosine = -1.0 / 720 + q * (1.0 / 40320 + q * (-1.0 / 3628800 + q * (1.0 / 479001600)));
    const uint64_t turn = long_bits_of(shifted) + (uint64_t)quarters;
    const double size = turn & 1 ? 1 + q * (-1.0 / 2 + q * (1.0 / 24 + q * cosine)) : r * (1 + q * (-1.0 / 6 + q * sine));
    return (float)(turn & 2 ? -size : size);
}

INLINE double far_sine(double x, int quarters) {
    const double size = quarters & 1 ? cos(x) : sin(x);
    return quarters & 2 ? -size : size;
}

INLINE int is_far_f32(float x) { return fabsf(x) >= 0x1p26f; }

/* ---- f64 functions ---- */

/* With only two lanes, exp and log would be slower than libm's. One call to libm keeps a whole loop scalar, so all five change together. */
#if defined(__AVX2__) && defined(__FMA__)
enum { IS_EXP_VECTORIZED_f32 = 1, IS_EXP_VECTORIZED_f64 = 1 };

/* The double that is nearest to ln 2, and the remainder. */
#define LN2_F64 0x1.62e42fefa39efp-1
#define LN2_REST_F64 0x1.abc9e3b39803fp-56

/* exp(x) = 2^n (1 + high + low), where `high` is the exact x - n LN2_F64, and `low` is much smaller. */
typedef struct exp_parts {
    uint64_t n; /* in two's complement */
    double high, low;
} exp_parts;

/* For |x| < 750. Taylor's series of exp(r) for |r| <= ln 2 / 2, whose first omitted term is r^14 / 14! < 2^-57. */
INLINE exp_parts split_exp(double x) {
    const double shifted = fma(x, 0x1.71547652b82fep0, WHOLE), n = shifted - WHOLE; /* x / ln 2 */
    const double high = fma(-n, LN2_F64, x), excess = n * LN2_REST_F64, r = high - excess, q = r * r;
    /* Two independent chains. They form no higher power than q, which could underflow. */
    const double even = fma(q, fma(q, fma(q, fma(q, 1.0 / 479001600, 1.0 / 3628800), 1.0 / 40320), 1.0 / 720), 1.0 / 24);
    const double odd = fma(q, fma(q, fma(q, fma(q, 1.0 / 6227020800, 1.0 / 39916800), 1.0 / 362880), 1.0 / 5040), 1.0 / 120);
    const double tail = fma(r, fma(r, fma(r, odd, even), 1.0 / 6), 1.0 / 2);
    return (exp_parts){.n = long_bits_of(shifted) - long_bits_of(WHOLE), .high = high, .low = fma(q, tail, -excess)};
}

/* Below this, x^2 does not change exp(x) or expm1(x). Such an x is kept out of the series, because a product that underflows is slow. */
#define NEGLIGIBLE_F64 0x1p-54

/* Accurate to 1 ulp. The scaling by 2^n takes two steps, because n ranges from -1076 to 1024. */
INLINE double exp_f64(double x) {
    const double capped = x > 710 ? 710 : x;
    const double above_zero = x < -746 ? 0 : capped; /* masked scores would underflow too */
    const exp_parts e = split_exp(fabs(x) < NEGLIGIBLE_F64 ? 0 : above_zero);
    const double sum = 1 + e.high, rounding_error = (1 - sum) + e.high;
    const uint64_t exponents = e.n + 1023 + 1023, first = exponents / 2;
    const double result = (sum + (rounding_error + e.low)) * of_long_bits(first << 52) * of_long_bits((exponents - first) << 52);
    return x < -746 ? 0 : result;
}

/* Accurate to 2 ulp. It computes half of the result, because 2^1024 is not a double. */
INLINE double expm1_f64(double x) {
    const double capped = x > 710 ? 710 : x;
    const double within = x < -40 ? -40 : capped;
    const exp_parts e = split_exp(fabs(x) < NEGLIGIBLE_F64 ? 0 : within);
    const double half_power = of_long_bits((e.n + 1022) << 52);
    const double result = 2 * fma(half_power, e.low, fma(half_power, e.high, half_power - 0.5));
    return fabs(x) < NEGLIGIBLE_F64 ? x : result;
}

/* Accurate to 3 ulp. From 20 on, the result rounds to 1. */
INLINE double tanh_f64(double x) {
    const double grown = expm1_f64(fabs(x) > 20 ? 40 : 2 * fabs(x));
    return copysign(grown / (grown + 2), x);
}

/*
 * log(x) + correction, for a correction below 2^-52. Same method as log_f32, with terms up to s^21; the next is below 2^-60 of the result.
 * The first term, 2 s, equals f - h + s h with h = f^2 / 2. In that form, the rounding error of s affects only the small terms.
 */
INLINE double corrected_log(double x, double correction) {
    const uint64_t root_half = 0x3fe6a09e667f3bcd, mantissa = 0xfffffffffffff, bias = (uint64_t)1024 << 52;
    const double lift = x < 0x1p-1022 ? 0x1p54 : 1;
    const double offset = x < 0x1p-1022 ? 0x1p52 + 1024 + 54 : 0x1p52 + 1024;
    const uint64_t above = long_bits_of(x * lift) - root_half;
    const double n = of_long_bits((above + bias) >> 52 | long_bits_of(0x1p52)) - offset;
    const double f = of_long_bits((above & mantissa) + root_half) - 1, h = f * f / 2, s = f / (2 + f), q = s * s, p = q * q;
    const double even = fma(p, fma(p, fma(p, fma(p, 2.0 / 19, 2.0 / 15), 2.0 / 11), 2.0 / 7), 2.0 / 3);
    const double odd = fma(p, fma(p, fma(p, fma(p, 2.0 / 21, 2.0 / 17), 2.0 / 13), 2.0 / 9), 2.0 / 5);
    const double small = fma(s, fma(q, fma(q, odd, even), h), fma(n, LN2_REST_F64, correction));
    const double result = fma(n, LN2_F64, f + (small - h));
    const double of_positive = x < INFINITY ? result : x;
    const double of_others = x == 0 ? -INFINITY : NAN;
    return x > 0 ? of_positive : of_others;
}

/* Accurate to 1 ulp. */
INLINE double log_f64(double x) { return corrected_log(x, 0); }

/* Accurate to 1 ulp. Same method as log1p_f32. */
INLINE double log1p_f64(double x) {
    const double sum = 1 + x;
    return copysign(corrected_log(sum, (x - (sum - 1)) / sum), x);
}

#else
enum { IS_EXP_VECTORIZED_f32 = 1, IS_EXP_VECTORIZED_f64 = 0 };

INLINE double exp_f64(double x) { return exp(x); }
INLINE double expm1_f64(double x) { return expm1(x); }
INLINE double tanh_f64(double x) { return tanh(x); }
INLINE double log_f64(double x) { return log(x); }
INLINE double log1p_f64(double x) { return log1p(x); }
#endif

INLINE double sigmoid_f64(double x) { return 1 / (1 + exp_f64(-x)); }
INLINE double pow_f64(double x, double y) { return y == 1 ? x : y == 2 ? x * x : y == 3 ? x * x * x : pow(x, y); }
INLINE double sine_f64(double x, int quarters) { return far_sine(x, quarters); }
INLINE double log2_f64(double x) { return log2(x); }
INLINE double log10_f64(double x) { return log10(x); }
INLINE double erf_f64(double x) { return erf(x); }
INLINE double atan2_f64(double y, double x) { return atan2(y, x); }
INLINE double hypot_f64(double x, double y) { return hypot(x, y); }
INLINE double fmod_f64(double x, double y) { return fmod(x, y); }
INLINE double normal_f64(double x, double *density) {
    *density = exp(-x * x / 2) * 0.3989422804014327; /* erfc keeps the loop scalar, where libm's exp is faster than exp_f64 */
    return erfc(-x * 0.7071067811865476) / 2;
}
INLINE float sqrt_f32(float x) { return sqrtf(x); }
INLINE double sqrt_f64(double x) { return sqrt(x); }
INLINE float copysign_f32(float x, float sign) { return copysignf(x, sign); }
INLINE double copysign_f64(double x, double sign) { return copysign(x, sign); }
INLINE float fabs_f32(float x) { return fabsf(x); }
INLINE double fabs_f64(double x) { return fabs(x); }

#endif
