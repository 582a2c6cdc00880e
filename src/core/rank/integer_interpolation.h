/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* integer_interpolation.h - linear interpolation between 64-bit integers that a double may not hold exactly. */
#ifndef ST_RANK_INTEGER_INTERPOLATION_H
#define ST_RANK_INTEGER_INTERPOLATION_H

#include <math.h>
#include <stdint.h>

/* Adds a value to *sum, and the rounding error of that addition to *error (Knuth's two-sum). */
static inline void st_add_compensated(double value, double *sum, double *error) {
    const double next = *sum + value;
    const double added = next - *sum;
    *error += (*sum - (next - added)) + (value - added);
    *sum = next;
}

/* Returns a + (b - a) * weight for a <= b. The 32-bit halves are exact as doubles, and their sum is rounded once. */
static inline double st_interpolate_integers(int is_signed, uint64_t a, uint64_t b, double weight) {
    const uint64_t span = b - a;
    const double upper = is_signed ? (double)(int32_t)(uint32_t)(a >> 32) : (double)(uint32_t)(a >> 32);
    const double wide = (double)(uint32_t)(span >> 32) * 0x1p32;
    const double part = wide * weight;

    /* Start from the high half of a, and from the rounding error of the product `part`, which fma recovers. */
    double sum = upper * 0x1p32;
    double error = fma(wide, weight, -part);
    st_add_compensated((double)(uint32_t)a, &sum, &error);
    st_add_compensated(part, &sum, &error);
    st_add_compensated((double)(uint32_t)span * weight, &sum, &error);
    return sum + error;
}

#endif
