/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * short_odd_dft.c - the direct DFT of short real lines of odd length, one line at a time.
 *
 * Elements j and length - j have equal cosines and opposite sines. Their sum and difference share a register, so one multiplication by a
 * root serves both, for length^2 / 4 multiplications in total. Floats are computed in double precision.
 */
#include "base/inline.h"
#include "spectral/short_fft.h"

#ifdef __wasm__ /* which has no short lines */

st_short_kernel st_short_odd_kernel(size_t length, int inverse, int is_double) {
    (void)length, (void)inverse, (void)is_double;
    return NULL;
}

#else

typedef double pair __attribute__((vector_size(16)));

INLINE double number_at(const int is_double, const char *line, size_t place) {
    return is_double ? ((const double *)(const void *)line)[place] : (double)((const float *)(const void *)line)[place];
}

INLINE void put(const int is_double, char *line, size_t place, double number) {
    if (is_double)
        ((double *)(void *)line)[place] = number;
    else
        ((float *)(void *)line)[place] = (float)number;
}

/* The sum over j from 1 of x[j] times both parts of root j k, each part for itself. */
INLINE pair sum_of(const size_t length, const pair *x, size_t k, const double *roots) {
    pair sum = {0, 0};
#pragma GCC unroll 8
    for (size_t j = 1; j <= length / 2; j++) sum += x[j] * (pair){roots[2 * (j * k % length)], roots[2 * (j * k % length) + 1]};
    return sum;
}

INLINE void from_reals(const st_short_pass *pass, const size_t length, const int is_double, const char *from, char *to) {
    pair x[ST_SHORT_MOST / 2];
    const double first = number_at(is_double, from, 0);
    double total = first;
    for (size_t j = 1; j <= length / 2; j++) {
        const double a = number_at(is_double, from, j), b = number_at(is_double, from, length - j);
        x[j] = (pair){a + b, a - b};
        total += a + b;
    }
    put(is_double, to, 0, total * pass->scale);
    put(is_double, to, 1, 0);
#pragma GCC unroll 8
    for (size_t k = 1; k <= length / 2; k++) {
        const pair result = (sum_of(length, x, k, pass->table.f64) + (pair){first, 0}) * pass->scale;
        put(is_double, to, 2 * k, result[0]);
        put(is_double, to, 2 * k + 1, result[1]);
    }
}

INLINE void to_reals(const st_short_pass *pass, const size_t length, const int is_double, const char *from, char *to) {
    pair x[ST_SHORT_MOST / 2] = {{0}};
    const double first = number_at(is_double, from, 0);
    double total = first;
    for (size_t k = 1; k <= length / 2; k++) {
        x[k] = (pair){number_at(is_double, from, 2 * k), number_at(is_double, from, 2 * k + 1)} * 2;
        total += x[k][0];
    }
    put(is_double, to, 0, total * pass->scale);
#pragma GCC unroll 8
    for (size_t j = 1; j <= length / 2; j++) {
        const pair sums = sum_of(length, x, j, pass->table.f64);
        put(is_double, to, j, (first + sums[0] - sums[1]) * pass->scale);
        put(is_double, to, length - j, (first + sums[0] + sums[1]) * pass->scale);
    }
}

#define KERNEL(way, length, is_double)                                                                                                     \
    static void way##_##length##_##is_double(const st_short_pass *pass, size_t lines, const char *from, ptrdiff_t from_pitch, char *to,    \
                                             ptrdiff_t to_pitch) {                                                                         \
        for (ptrdiff_t i = 0; i < (ptrdiff_t)lines; i++) way(pass, length, is_double, from + i * from_pitch, to + i * to_pitch);           \
    }
#define KERNELS(length) KERNEL(from_reals, length, 0) KERNEL(from_reals, length, 1) KERNEL(to_reals, length, 0) KERNEL(to_reals, length, 1)
#define ENTRY(length) {{from_reals_##length##_0, from_reals_##length##_1}, {to_reals_##length##_0, to_reals_##length##_1}},
#define LENGTHS(DO) DO(3) DO(5) DO(7) DO(9) DO(11) DO(13) DO(15)

LENGTHS(KERNELS)

st_short_kernel st_short_odd_kernel(size_t length, int inverse, int is_double) {
    static const st_short_kernel kernels[][2][2] = {LENGTHS(ENTRY)};
    return kernels[length / 2 - 1][inverse][is_double];
}

#endif
