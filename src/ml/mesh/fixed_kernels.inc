/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fixed_kernels.inc - the template of fixed_kernels.h, vectorized by the compiler. Define KERNELS as the name of the table. */
#include "mesh/fixed.h"
#include "mesh/fixed_kernels.h"

static inline float load(const char *numbers, size_t i) {
    float number;
    memcpy(&number, numbers + i * sizeof number, sizeof number);
    return number;
}

static inline void store(char *numbers, size_t i, float number) { memcpy(numbers + i * sizeof number, &number, sizeof number); }

/* Magnitudes are compared as integers, because a floating-point maximum does not vectorize. */
static inline int32_t larger_magnitude(int32_t most, float number) {
    int32_t bits;
    memcpy(&bits, &number, sizeof bits);
    bits &= INT32_MAX;
    return bits > most ? bits : most;
}

static inline float magnitude_of(int32_t bits) {
    float number;
    memcpy(&number, &bits, sizeof number);
    return isnan(number) ? INFINITY : number;
}

static float largest(size_t count, const float *numbers) {
    int32_t most = 0;
    for (size_t i = 0; i < count; i++) most = larger_magnitude(most, numbers[i]);
    return magnitude_of(most);
}

static inline uint64_t change_of(uint64_t total, float number) { return st_to_fixed((double)number - (double)(float)st_from_fixed(total)); }

static int differs(size_t count, const uint64_t *restrict totals, const float *restrict numbers) {
    uint64_t any = 0;
    for (size_t i = 0; i < count; i++) any |= change_of(totals[i], numbers[i]);
    return any != 0;
}

static int collect(size_t count, uint64_t *restrict totals, const float *restrict numbers) {
    uint64_t any = 0;
    for (size_t i = 0; i < count; i++) {
        const uint64_t change = change_of(totals[i], numbers[i]);
        totals[i] += change;
        any |= change;
    }
    return any != 0;
}

static void narrow(size_t count, const uint64_t *restrict totals, char *restrict numbers) {
    for (size_t i = 0; i < count; i++) store(numbers, i, (float)st_from_fixed(totals[i]));
}

static float move(size_t count, uint64_t *restrict totals, const char *restrict theirs, double fraction, char *restrict moves) {
    int32_t most = 0;
    for (size_t i = 0; i < count; i++) {
        const double distance = (double)load(theirs, i) - st_from_fixed(totals[i]);
        const float step = (float)(fraction * distance);
        most = larger_magnitude(most, (float)distance);
        totals[i] += st_to_fixed((double)step);
        store(moves, i, step);
    }
    return magnitude_of(most);
}

static void move_back(size_t count, uint64_t *restrict totals, const char *restrict moves) {
    for (size_t i = 0; i < count; i++) totals[i] -= st_to_fixed((double)load(moves, i));
}

const st_fixed_kernels KERNELS = {
    .largest = largest, .collect = collect, .differs = differs, .narrow = narrow, .move = move, .move_back = move_back};
