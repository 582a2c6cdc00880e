/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tick_arithmetic.h - fractions of 64-bit tick counts, in double-double arithmetic: a number is the unevaluated sum of two doubles. That
 * has 106 bits, so about 40 remain below the tick.
 */
#ifndef ST_RANK_TICK_ARITHMETIC_H
#define ST_RANK_TICK_ARITHMETIC_H

#include "rank/integer_interpolation.h"

typedef struct st_ticks {
    double high, low;
} st_ticks;

static inline void st_ticks_add(st_ticks *total, double value) { st_add_compensated(value, &total->high, &total->low); }

/* Adds count * factor. Each half of the count is exact as a double, and fma recovers the rounding error of its product. */
static inline void st_ticks_add_product(st_ticks *total, uint64_t count, double factor) {
    const double halves[] = {(double)(uint32_t)(count >> 32) * 0x1p32, (double)(uint32_t)count};
    for (int i = 0; i < 2; i++) {
        const double product = halves[i] * factor;
        st_ticks_add(total, product);
        total->low += fma(halves[i], factor, -product);
    }
}

static inline st_ticks st_ticks_divide(st_ticks ticks, double divisor) {
    const double quotient = (ticks.high + ticks.low) / divisor;
    return (st_ticks){quotient, (fma(-quotient, divisor, ticks.high) + ticks.low) / divisor};
}

/* Rounds a number in [0, 2^64) with floor or rint. The bulk that is split off is even, so that ties keep their direction. */
static inline uint64_t st_ticks_round(st_ticks ticks, double (*rounding)(double)) {
    static const double largest = 0x1.fffffffffffffp63; /* the largest double below 2^64 */
    const double bulk = 2 * trunc(fmin(ticks.high, largest) / 2);
    return (uint64_t)bulk + (uint64_t)(int64_t)rounding(ticks.high - bulk + ticks.low);
}

/* Interpolates from the nearer of two times, and rounds toward it. */
static inline int64_t st_time_between(int64_t below, int64_t above, double weight) {
    enum { SIGNIFICAND_BITS = 53 };
    const uint64_t span = (uint64_t)above - (uint64_t)below;
    const double share = weight < 0.5 ? weight : 1 - weight;

    uint64_t step = (uint64_t)((double)span * share);
    /* If the span has more significant bits than a double, repeat the product in double-double arithmetic. */
    if (span != 0 && span >> __builtin_ctzll(span) >> SIGNIFICAND_BITS != 0) {
        st_ticks product = {0, 0};
        st_ticks_add_product(&product, span, share);
        step = st_ticks_round(product, floor);
    }

    return (int64_t)(weight < 0.5 ? (uint64_t)below + step : (uint64_t)above - step);
}

#endif
