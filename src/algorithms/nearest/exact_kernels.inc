/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* exact_kernels.inc - double-precision sums for one instruction set. The including file defines KERNELS as the table's name. */
#include <stdint.h>
#include <string.h>
#if defined(__F16C__)
#include "base/x86_intrinsics.h"
#endif

#include "base/inline.h"
#include "nearest/exact_kernels.h"

/* Doubles per register. GCC keeps a wider vector in memory, which makes the sums several times slower. */
#if defined(__AVX512F__)
enum { WIDTH = 8 };
#elif defined(__AVX2__)
enum { WIDTH = 4 };
#else
enum { WIDTH = 2 };
#endif
enum { REGISTERS = ST_EXACT_LANES / WIDTH };
typedef double lanes __attribute__((vector_size(WIDTH * sizeof(double))));

/* The rows that are summed in one loop. Their sums are independent, which hides the latency of each addition. */
enum { INTERLEAVED_ROWS = 4 };

/* is_wide is a constant wherever this is used: the row has doubles, and not floats. */
INLINE void load(const int is_wide, const void *row, size_t col, lanes *x) {
    if (is_wide) {
        memcpy(x, (const double *)row + col, sizeof *x);
        return;
    }
    const float *from = (const float *)row + col;
#if defined(__AVX512F__)
    *x = _mm512_cvtps_pd(_mm256_loadu_ps(from));
#elif defined(__AVX2__)
    *x = _mm256_cvtps_pd(_mm_loadu_ps(from));
#else
    float narrow __attribute__((vector_size(WIDTH * sizeof(float))));
    memcpy(&narrow, from, sizeof narrow);
    *x = __builtin_convertvector(narrow, lanes);
#endif
}

/* Adds the terms of ST_EXACT_LANES columns, which start at query[col] and row[at]. */
INLINE void add_terms(const st_exact_sum sum, const int is_wide, const double *query, size_t col, const void *row, size_t at,
                      lanes *parts) {
    for (size_t i = 0; i < REGISTERS; i++) {
        lanes q = {0}, x;
        if (sum != ST_SQUARES) memcpy(&q, query + col + i * WIDTH, sizeof q);
        load(is_wide, row, at + i * WIDTH, &x);
        const lanes apart = q - x;
        parts[i] += sum == ST_SQUARED_DIFFERENCES ? apart * apart : sum == ST_PRODUCTS ? q * x : x * x;
    }
}

/* Converts a row's last `count` columns, and pads them with zeros. */
INLINE void load_last(const int is_wide, const void *row, size_t col, size_t count, double last[ST_EXACT_LANES]) {
    /* Registers are filled lane by lane, because loading a copy of variable length would wait for its stores. */
#pragma GCC unroll 4
    for (size_t i = 0; i < REGISTERS; i++) {
        lanes x = {0};
#pragma GCC unroll 8
        for (size_t lane = 0; lane < WIDTH; lane++) {
            const size_t at = i * WIDTH + lane;
            if (at < count) x[lane] = is_wide ? ((const double *)row)[col + at] : (double)((const float *)row)[col + at];
        }
        memcpy(last + i * WIDTH, &x, sizeof x);
    }
}

INLINE double total_of(const lanes *parts) {
    double p[ST_EXACT_LANES];
    for (size_t lane = 0; lane < ST_EXACT_LANES; lane++) p[lane] = parts[lane / WIDTH][lane % WIDTH];
    return ((p[0] + p[4]) + (p[2] + p[6])) + ((p[1] + p[5]) + (p[3] + p[7]));
}

INLINE void add_rows(const st_exact_sum sum, const int is_wide, const size_t count, size_t cols, const double *query,
                     const void *const *rows, double *sums) {
    lanes parts[INTERLEAVED_ROWS][REGISTERS];
    for (size_t i = 0; i < count; i++)
        for (size_t part = 0; part < REGISTERS; part++) parts[i][part] = (lanes){0};
    size_t col = 0;
    for (; col + ST_EXACT_LANES <= cols; col += ST_EXACT_LANES)
        for (size_t i = 0; i < count; i++) add_terms(sum, is_wide, query, col, rows[i], col, parts[i]);
#pragma GCC unroll 4
    for (size_t i = 0; i < count; i++) {
        if (col < cols) {
            double last[ST_EXACT_LANES];
            load_last(is_wide, rows[i], col, cols - col, last);
            add_terms(sum, 1, query, col, last, 0, parts[i]);
        }
        sums[i] = total_of(parts[i]);
    }
}

INLINE void add_all(const st_exact_sum sum, const int is_wide, size_t cols, const double *query, const void *const *rows, size_t count,
                    double *sums) {
    size_t i = 0;
    for (; i + INTERLEAVED_ROWS <= count; i += INTERLEAVED_ROWS) add_rows(sum, is_wide, INTERLEAVED_ROWS, cols, query, rows + i, sums + i);
    for (; i < count; i++) add_rows(sum, is_wide, 1, cols, query, rows + i, sums + i);
}

static void add(st_exact_sum sum, int is_wide, size_t cols, const double *query, const void *const *rows, size_t count, double *sums) {
#define ADD(which)                                                                                                                         \
    if (sum == (which) && is_wide) add_all(which, 1, cols, query, rows, count, sums);                                                      \
    if (sum == (which) && !is_wide) add_all(which, 0, cols, query, rows, count, sums)
    ADD(ST_SQUARED_DIFFERENCES);
    ADD(ST_PRODUCTS);
    ADD(ST_SQUARES);
}

INLINE double add_pair(const st_exact_sum sum, size_t cols, const void *query, const void *row) {
    lanes parts[REGISTERS] = {{0}};
    double q[ST_EXACT_LANES], x[ST_EXACT_LANES];
    size_t col = 0;
    for (; col + ST_EXACT_LANES <= cols; col += ST_EXACT_LANES) {
        for (size_t i = 0; i < REGISTERS; i++) {
            lanes wide;
            load(0, query, col + i * WIDTH, &wide);
            memcpy(q + i * WIDTH, &wide, sizeof wide);
        }
        add_terms(sum, 0, q, 0, row, col, parts);
    }
    if (col < cols) {
        load_last(0, query, col, cols - col, q);
        load_last(0, row, col, cols - col, x);
        add_terms(sum, 1, q, 0, x, 0, parts);
    }
    return total_of(parts);
}

static void add_pairs(st_exact_sum sum, size_t cols, const void *const *queries, const void *const *rows, size_t count, double *sums) {
    if (sum == ST_PRODUCTS)
        for (size_t i = 0; i < count; i++) sums[i] = add_pair(ST_PRODUCTS, cols, queries[i], rows[i]);
    else
        for (size_t i = 0; i < count; i++) sums[i] = add_pair(ST_SQUARED_DIFFERENCES, cols, queries[i], rows[i]);
}

/*
 * Converts a float16 to the bits of a float. A float16 has 10 mantissa bits and an exponent bias of 15. If its exponent field is 0, it is
 * zero or subnormal, and equals its mantissa times 2^-24.
 */
INLINE uint32_t widen_half(uint16_t half) {
    const uint32_t magnitude = half & 0x7fffu, exponent = magnitude >> 10, shift = (127 - 15) << 23;
    const float small = (float)(int32_t)magnitude * 0x1p-24f;
    uint32_t bits;
    memcpy(&bits, &small, sizeof bits);
    if (exponent != 0) bits = (magnitude << 13) + (exponent == 31 ? 2 * shift : shift);
    return bits | (uint32_t)(half & 0x8000u) << 16;
}

static void widen_halves(size_t count, const uint16_t *from, float *to) {
    enum { AHEAD = 2048 }; /* the prefetch distance in elements, which most likely reaches into one of the next rows */
    size_t i = 0;
#if defined(__AVX512F__)
    for (; i + 16 <= count; i += 16) {
        __builtin_prefetch(from + i + AHEAD);
        _mm512_storeu_ps(to + i, _mm512_cvtph_ps(_mm256_loadu_si256((const void *)(from + i))));
    }
#elif defined(__F16C__)
    for (; i + 8 <= count; i += 8) {
        __builtin_prefetch(from + i + AHEAD);
        _mm256_storeu_ps(to + i, _mm256_cvtph_ps(_mm_loadu_si128((const void *)(from + i))));
    }
#endif
    for (; i < count; i++) {
        const uint32_t bits = widen_half(from[i]);
        memcpy(to + i, &bits, sizeof bits);
    }
}

#define WIDEN(type, result)                                                                                                                \
    for (size_t i = 0; i < count; i++) to[i] = (result)((const type *)from)[i]

static void widen(st_dtype dtype, size_t count, const void *from, float *to) {
    const uint16_t *narrow = from;
    uint32_t bits;
    if (dtype == ST_BF16)
        for (size_t i = 0; i < count; i++) memcpy(to + i, (bits = (uint32_t)narrow[i] << 16, &bits), sizeof bits);
    else if (dtype == ST_F16)
        widen_halves(count, narrow, to);
    else if (dtype == ST_I8)
        WIDEN(int8_t, float);
    else if (dtype == ST_U8)
        WIDEN(uint8_t, float);
    else if (dtype == ST_I16)
        WIDEN(int16_t, float);
    else if (dtype == ST_U16)
        WIDEN(uint16_t, float);
    else
        memcpy(to, from, count * sizeof *to);
}

static void widen_fully(st_dtype dtype, size_t count, const void *from, double *to) {
    enum { AT_ONCE = 64 };
    if (dtype == ST_F64)
        memcpy(to, from, count * sizeof *to);
    else if (dtype == ST_F32)
        WIDEN(float, double);
    else if (dtype == ST_I32)
        WIDEN(int32_t, double);
    else if (dtype == ST_U32)
        WIDEN(uint32_t, double);
    else
        for (size_t done = 0; done < count; done += AT_ONCE) {
            const size_t now = count - done < AT_ONCE ? count - done : AT_ONCE;
            float narrow[AT_ONCE];
            widen(dtype, now, (const char *)from + done * (size_t)st_dtype_size(dtype), narrow);
            for (size_t i = 0; i < now; i++) to[done + i] = (double)narrow[i];
        }
}

static void move(size_t count, const double *from, const double *origin, double scale, float *to) {
    for (size_t i = 0; i < count; i++) to[i] = (float)((from[i] - origin[i]) * scale);
}

const st_exact_kernels KERNELS = {.sums = add, .pair_sums = add_pairs, .widen = widen, .widen_fully = widen_fully, .move = move};
