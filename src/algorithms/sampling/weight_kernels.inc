/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * weight_kernels.inc - SIMD loops over logits for one instruction set. The including file defines:
 *   KERNELS       the table's name
 *   BYTES         the register size
 *   KEEP_ORDER    (v): a scheduling barrier that waits for v; may be empty
 * It may also override the defaults of:
 *   MOST          (a, b): the lane-wise float maximum, or b if either is NaN
 *   MAX_DOUBLE    (a, b): the same for doubles
 *   MAX_KEEPS_NAN 1 if these two instead return NaN if either is NaN
 *   WIDEN_HALF    (half): binary16 as a float
 *   MULTIPLY_ADD  (a, b, c): a * b + c for floats, fused or not
 *   SPLIT         (x, n, f): x = n + f with an integer n, in any representation; f is in [-1/2, 1/2] or in [0, 1)
 *   SERIES        the polynomial that approximates 2^f on that range
 *   RAISE         (p, n): p * 2^n; negligible from 2^-125 down, and never subnormal
 *   LANES         a lane mask type, with ALL_LANES, HAS_ALL (lanes) and
 *                 KEEP_UP_TO (lanes, v, bound), which clears the lanes where v is above bound or NaN
 *   WITHIN        (v, least, below): a bit mask of the lanes with least <= v < below
 *   FROM          (v, least): the same without an upper bound
 *   APPEND        (bits, at, places, found): appends at + i for each set bit i, and advances `found`; may overwrite 16 elements
 *                 (an includer that defines all three may use any other type of mask)
 *   MAY_REACH     (logits, least): 0 only if all of AT_ONCE vectors are below least
 *   MASKED_LOOPS  if defined, the includer provides the functions `cover` and `sum_from`
 *   LOOK_UP       (index, entries): the entries of `sixteenths` at the lowest four bits of each index
 * Each double is processed independently, and sums are integers, so weights are bit-identical everywhere.
 */
#include "sampling/weight_kernels.h"

#include <math.h>
#include <string.h>

#include "base/inline.h"
#include "base/lane_math.h"

enum { SINGLES = BYTES / 4, DOUBLES = BYTES / 8 };

/* Vector types. Functions take them by pointer, because compilers disagree on how to pass vectors by value. */
typedef float singles __attribute__((vector_size(BYTES)));
typedef int32_t single_words __attribute__((vector_size(BYTES)));
typedef double doubles __attribute__((vector_size(BYTES)));
typedef uint64_t double_bits __attribute__((vector_size(BYTES)));

/* The vectors that a loop processes per iteration. They are independent, which hides the latency of each operation. */
enum { AT_ONCE = 4 };
#define FOR_EACH_VECTOR _Pragma("GCC unroll 4") for (int i = 0; i < AT_ONCE; i++)

/* ---- reading --------------------------------------------------------------------------------------------------------------- */

#ifndef WIDEN_HALF
#define WIDEN_HALF widen_half
/* Converts a float16 to a float. No intermediate value is a subnormal float, which a program in flush-to-zero mode would treat as 0. */
static inline float widen_half(uint16_t half) {
    const uint32_t size = half & 0x7fffu, sign = (uint32_t)(half & 0x8000u) << 16;
    const float small = (float)(int32_t)size * 0x1p-24f; /* the magnitude if the exponent field is 0: zero or a subnormal float16 */
    const uint32_t exponent = size >= 0x7c00u ? 0x70000000u : 0x38000000u;
    const uint32_t bits = size < 0x400u ? st_bits_of(small) : (size << 13) + exponent;
    return st_of_bits(bits | sign);
}
#endif

static void load(st_dtype dtype, const void *from, size_t count, double *logits) {
    const float *floats = from;
    const uint16_t *halves = from;
    if (dtype == ST_F32)
        for (size_t i = 0; i < count; i++) logits[i] = (double)floats[i];
    else if (dtype == ST_F64)
        memcpy(logits, from, count * sizeof *logits);
    else if (dtype == ST_BF16)
        for (size_t i = 0; i < count; i++) logits[i] = (double)st_of_bits((uint32_t)halves[i] << 16);
    else
        for (size_t i = 0; i < count; i++) logits[i] = (double)WIDEN_HALF(halves[i]);
}

#ifndef MASKED_LOOPS
#define COVER(type)                                                                                                                        \
    for (size_t i = 0; i < count; i++) ((type *)to)[i] = mask[i] != 0 ? (type)nothing : ((const type *)from)[i]

static void cover(size_t size, const void *from, const uint8_t *mask, size_t count, uint64_t nothing, void *to) {
    if (size == 8)
        COVER(uint64_t);
    else if (size == 4)
        COVER(uint32_t);
    else
        COVER(uint16_t);
}
#endif

/*
 * Returns a pointer to AT_ONCE full vectors of floats, starting at from[at]. If fewer of the `count` floats remain, they are copied to
 * `last` and padded with -infinity. doubles_at does the same for doubles.
 */
INLINE const float *singles_at(const float *from, size_t at, size_t count, float *last) {
    if (at + AT_ONCE * SINGLES <= count) return from + at;
    for (size_t i = 0; i < AT_ONCE * SINGLES; i++) last[i] = at + i < count ? from[at + i] : -INFINITY;
    return last;
}

INLINE const double *doubles_at(const double *from, size_t at, size_t count, double *last) {
    if (at + AT_ONCE * DOUBLES <= count) return from + at;
    for (size_t i = 0; i < AT_ONCE * DOUBLES; i++) last[i] = at + i < count ? from[at + i] : -INFINITY;
    return last;
}

/* ---- floats ---------------------------------------------------------------------------------------------------------------- */

#ifndef MOST
#define MOST(a, b) ((singles)((((a) > (b)) & (single_words)(a)) | (~((a) > (b)) & (single_words)(b))))
#endif
#ifndef MAX_KEEPS_NAN
#define MAX_KEEPS_NAN 0
#endif
#ifndef MULTIPLY_ADD
#define MULTIPLY_ADD(a, b, c) ((a) * (b) + (c))
#endif
#ifndef SPLIT
/*
 * Adding and then subtracting this constant rounds a float to an integer n. In between, the low bits of the sum hold n + 127, which is the
 * exponent field of 2^n.
 */
static const float rounding_constant = 0x1.8p23F + 127;
#define SPLIT(x, n, f)                                                                                                                     \
    (f) = MOST((singles){0} - 126, x); /* NaN stays */                                                                                     \
    (n) = (f) + rounding_constant;                                                                                                         \
    (f) -= (n) - rounding_constant
#define SERIES 0x1.000002p0F, 0x1.62e428p-1F, 0x1.ebf91p-3F, 0x1.c6b6d2p-5F, 0x1.3d0e24p-7F, 0x1.5c12bep-10F
#define RAISE(p, n) ((p) * (singles)((single_words)(n) << 23))
#endif
#ifndef LANES
#define LANES single_words
#define ALL_LANES (~(single_words){0})
#define KEEP_UP_TO(lanes, v, bound) (lanes) &= (v) <= (bound)
#define HAS_ALL(lanes) has_all(&(lanes))
INLINE int has_all(const single_words *lanes) {
    int all = 1;
    for (int lane = 0; lane < SINGLES; lane++) all &= (*lanes)[lane] != 0;
    return all;
}
#endif
#ifndef WITHIN
#define WITHIN(v, min, below) lanes_within(&(v), min, below)
INLINE uint32_t lanes_within(const singles *v, float min, float below) {
    const single_words is_within = (*v >= min) & (*v < below);
    uint32_t lanes = 0;
    for (int lane = 0; lane < SINGLES; lane++) lanes |= (uint32_t)(is_within[lane] & 1) << lane;
    return lanes;
}
#endif
#ifndef FROM
#define FROM(v, min) WITHIN(v, min, INFINITY)
#endif
#ifndef APPEND
#define APPEND(bits, at, places, found)                                                                                                    \
    for (uint32_t left = bits; left != 0; left &= left - 1) (places)[(found)++] = (uint32_t)(at) + (uint32_t)__builtin_ctz(left);
#endif

static float greatest_single(const float *logits, size_t count) {
    singles max[AT_ONCE], logit;
    single_words is_nan = {0};
    float last[AT_ONCE * SINGLES], all = -INFINITY;
    FOR_EACH_VECTOR max[i] = (singles){0} - INFINITY;
    for (size_t at = 0; at < count; at += AT_ONCE * SINGLES) {
        const float *here = singles_at(logits, at, count, last);
        FOR_EACH_VECTOR {
            memcpy(&logit, here + i * SINGLES, sizeof logit);
            max[i] = MOST(logit, max[i]);
            if (!MAX_KEEPS_NAN) is_nan |= logit != logit;
        }
    }
    if (MAX_KEEPS_NAN) FOR_EACH_VECTOR is_nan |= max[i] != max[i];
    int32_t has_nan = 0;
    FOR_EACH_VECTOR for (int lane = 0; lane < SINGLES; lane++) all = max[i][lane] > all ? max[i][lane] : all;
    for (int lane = 0; lane < SINGLES; lane++) has_nan |= is_nan[lane];
    return has_nan != 0 ? NAN : all;
}

static int estimate(const float *logits, size_t count, float reference, float scale, double *all) {
    static const float series[] = {SERIES};
    const singles zero = {0};
    singles sums[AT_ONCE] = {{0}}, n[AT_ONCE], f[AT_ONCE], power[AT_ONCE];
    LANES up_to[AT_ONCE];
    float last[AT_ONCE * SINGLES];
    FOR_EACH_VECTOR up_to[i] = ALL_LANES;
    for (size_t at = 0; at < count; at += AT_ONCE * SINGLES) {
        const float *here = singles_at(logits, at, count, last);
        FOR_EACH_VECTOR {
            singles logit;
            memcpy(&logit, here + i * SINGLES, sizeof logit);
            __builtin_prefetch(here + i * SINGLES + ST_SINGLE_BLOCK); /* prefetches the next block */
            KEEP_UP_TO(up_to[i], logit, reference);
            logit = (logit - reference) * scale;
            SPLIT(logit, n[i], f[i]);
            power[i] = MULTIPLY_ADD(f[i], zero + series[5], zero + series[4]);
            KEEP_ORDER(power[i]);
        }
#pragma GCC unroll 4
        for (int term = 3; term >= 0; term--) FOR_EACH_VECTOR {
                power[i] = MULTIPLY_ADD(f[i], power[i], zero + series[term]);
                KEEP_ORDER(power[i]);
            }
        FOR_EACH_VECTOR sums[i] += RAISE(power[i], n[i]);
    }
    int is_below = 1;
    *all = 0;
    FOR_EACH_VECTOR {
        is_below &= HAS_ALL(up_to[i]);
        for (int lane = 0; lane < SINGLES; lane++) *all += (double)sums[i][lane];
    }
    return is_below;
}

INLINE size_t pick_within(const int has_end, const float *logits, size_t count, float min, float below, uint32_t *places) {
    size_t found = 0;
    float last[AT_ONCE * SINGLES];
    for (size_t at = 0; at < count; at += AT_ONCE * SINGLES) {
        const float *here = singles_at(logits, at, count, last);
#ifdef MAY_REACH
        if (!MAY_REACH(here, min)) continue;
#endif
        FOR_EACH_VECTOR {
            singles logit;
            memcpy(&logit, here + i * SINGLES, sizeof logit);
            APPEND(has_end ? WITHIN(logit, min, below) : FROM(logit, min), at + (size_t)i * SINGLES, places, found)
        }
    }
    return found;
}

static size_t pick(const float *logits, size_t count, float min, float below, uint32_t *places) {
    return below < INFINITY ? pick_within(1, logits, count, min, below, places) : pick_within(0, logits, count, min, below, places);
}

/* ---- doubles --------------------------------------------------------------------------------------------------------------- */

static double greatest(const double *logits, size_t count) {
    doubles max[AT_ONCE], logit;
    double_bits is_nan = {0};
    double last[AT_ONCE * DOUBLES], all = -INFINITY;
    FOR_EACH_VECTOR max[i] = (doubles){0} - INFINITY;
    for (size_t at = 0; at < count; at += AT_ONCE * DOUBLES) {
        const double *here = doubles_at(logits, at, count, last);
        FOR_EACH_VECTOR {
            memcpy(&logit, here + i * DOUBLES, sizeof logit);
#ifdef MAX_DOUBLE
            max[i] = MAX_DOUBLE(logit, max[i]);
#else
            const double_bits is_more = (double_bits)(logit > max[i]);
            max[i] = (doubles)((is_more & (double_bits)logit) | (~is_more & (double_bits)max[i]));
#endif
            if (!MAX_KEEPS_NAN) is_nan |= (double_bits)(logit != logit);
        }
    }
    if (MAX_KEEPS_NAN) FOR_EACH_VECTOR is_nan |= (double_bits)(max[i] != max[i]);
    uint64_t has_nan = 0;
    FOR_EACH_VECTOR for (int lane = 0; lane < DOUBLES; lane++) all = max[i][lane] > all ? max[i][lane] : all;
    for (int lane = 0; lane < DOUBLES; lane++) has_nan |= is_nan[lane];
    return has_nan != 0 ? (double)NAN : all;
}

/*
 * A weight is exp(-x) = 2^(n / 16) * 2^(f / 16), with an integer n and f in [-1/2, 1/2]. The first factor is 2^(j / 16) for j = n mod 16,
 * times a power of two. Entry j of this table is the bits of 2^(j / 16) minus j << 48. Adding n << 48 cancels that term, and adds floor(n /
 * 16) to the exponent field.
 */
static const uint64_t sixteenths[16] = {
    0x3ff0000000000000u, 0x3fefb5586cf9890fu, 0x3fef72b83c7d517bu, 0x3fef387a6e756238u, 0x3fef06fe0a31b715u, 0x3feedea64c123422u,
    0x3feebfdad5362a27u, 0x3feeab07dd485429u, 0x3feea09e667f3bcdu, 0x3feea11473eb0187u, 0x3feeace5422aa0dbu, 0x3feec49182a3f090u,
    0x3feee89f995ad3adu, 0x3fef199bdd85529cu, 0x3fef5818dcfba487u, 0x3fefa4afa2a490dau,
};

/*
 * The coefficients of a polynomial in f that approximates (2^(f / 16) - 1) / f, from the constant term up. The resulting error in 2^(f /
 * 16) is below 2^-55.
 */
static const double series[6] = {0x1.62e42fefa39f3p-5,  0x1.ebfbdff82c590p-11, 0x1.c6b08d6f2a289p-17,
                                 0x1.3b2ab6fb41213p-23, 0x1.5d897e525c216p-30, 0x1.430a1d08ec681p-37};

#ifndef LOOK_UP
#define LOOK_UP(index, entries)                                                                                                            \
    for (int lane = 0; lane < DOUBLES; lane++) (entries)[lane] = sixteenths[(index)[lane] & 15]
#endif

/* Raises NaN and low exponents to that of 2^-55, whose weight is 0 too. Lower powers may be subnormal, which is slow on Intel. */
INLINE void clamp_exponents(doubles *exponents) {
    const doubles lowest = (doubles){0} - 55 * 16;
#ifdef MAX_DOUBLE
    if (!MAX_KEEPS_NAN) {
        *exponents = MAX_DOUBLE(*exponents, lowest);
        return;
    }
#endif
    const double_bits is_above = (double_bits)(*exponents > lowest);
    *exponents = (doubles)((is_above & (double_bits)*exponents) | (~is_above & (double_bits)lowest));
}

/* Writes the weights of AT_ONCE vectors of logits, in units of 2^-52, and adds them lane by lane to *sum. */
INLINE void weigh_doubles(const st_weighing *weighing, const double *logits, uint64_t *weights, double_bits *sum) {
    const double whole = 0x1.8p52; /* adding and then subtracting this rounds a double to an integer */
    doubles f[AT_ONCE], rest[AT_ONCE], power[AT_ONCE];
    FOR_EACH_VECTOR {
        memcpy(&f[i], logits + i * DOUBLES, sizeof f[i]);
        f[i] = (f[i] - weighing->greatest) * weighing->scale;
        clamp_exponents(&f[i]);
        power[i] = f[i] + whole;
        f[i] -= power[i] - whole;
        rest[i] = series[5] * f[i];
        KEEP_ORDER(rest[i]);
    }
#pragma GCC unroll 5
    for (int term = 4; term >= 0; term--) FOR_EACH_VECTOR {
            rest[i] = f[i] * (series[term] + rest[i]);
            KEEP_ORDER(rest[i]);
        }
    FOR_EACH_VECTOR {
        double_bits entries;
        LOOK_UP((double_bits)power[i], entries);
        power[i] = (doubles)(entries + ((double_bits)power[i] << 48));
        /*
         * Convert to fixed point. 1 + exp(-x) is in [1, 2], where doubles are 2^-52 apart, so its bits minus those of 1 count units of
         * 2^-52. A weight below half a unit rounds to 0.
         */
        const doubles decay = power[i] + power[i] * rest[i];
        const double_bits weight = (double_bits)(1 + decay) - 0x3ff0000000000000u;
        *sum += weight;
        memcpy(weights + i * DOUBLES, &weight, sizeof weight);
    }
}

static uint64_t weigh(const st_weighing *weighing, const double *logits, size_t count, uint64_t *weights) {
    double_bits sums = {0};
    size_t at = 0;
    for (; at + AT_ONCE * DOUBLES <= count; at += AT_ONCE * DOUBLES) weigh_doubles(weighing, logits + at, weights + at, &sums);
    if (at < count) {
        double last[AT_ONCE * DOUBLES];
        uint64_t last_weights[AT_ONCE * DOUBLES];
        weigh_doubles(weighing, doubles_at(logits, at, count, last), last_weights, &sums);
        memcpy(weights + at, last_weights, (count - at) * sizeof *weights);
    }
    uint64_t sum = 0;
    for (int lane = 0; lane < DOUBLES; lane++) sum += sums[lane];
    return sum;
}

#ifndef MASKED_LOOPS
static uint64_t sum_from(const double *logits, const uint64_t *weights, size_t count, double min) {
    uint64_t sum = 0;
    for (size_t i = 0; i < count; i++) sum += logits[i] >= min ? weights[i] : 0;
    return sum;
}
#endif

const st_weight_kernels KERNELS = {.load = load,
                                   .cover = cover,
                                   .greatest = greatest,
                                   .greatest_single = greatest_single,
                                   .estimate = estimate,
                                   .pick = pick,
                                   .weigh = weigh,
                                   .sum_from = sum_from};
