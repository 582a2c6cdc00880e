/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row_sort_kernels.h - the SIMD loops of row_sort.c, as one table per instruction set. */
#ifndef ST_CPU_SORT_ROW_SORT_KERNELS_H
#define ST_CPU_SORT_ROW_SORT_KERNELS_H

#include <stddef.h>

#include "cpu/kernels.h"

/* The bits of a double or a 64-bit integer. */
typedef uint64_t __attribute__((may_alias)) st_bits64;

/* The 32-bit lanes of the widest vector. The kernels from find_bounds on need at least so many elements. */
enum { ST_SORT_LANES = 16 };

/* The bounds of integers' keys, or of the bits of floats' finite nonzero magnitudes. Without any, least > greatest. */
typedef struct st_sort_bounds {
    uint64_t least, greatest;
    int has_outliers; /* whether some integers lie outside */
} st_sort_bounds;

/* An element's coarse key is its position between the bounds, in 32 bits. It never descends where the key ascends. */
typedef struct st_row_sort_kernels {
    /* The first position from `at` >= 1 on whose element ranks before the previous one, or `count`. */
    size_t (*find_descent)(const st_order *order, const st_bits64 *elements, size_t at, size_t count);
    /* The same for an element that ties with the previous one. */
    size_t (*find_tie)(const st_order *order, const st_bits64 *elements, size_t at, size_t count);
    /* Unlike memcpy, it avoids `rep movsb`, which is ten times slower on Zen 3 between nearly equal offsets in a page. */
    void (*copy)(const st_bits64 *from, size_t count, st_bits64 *to);
    st_sort_bounds (*find_bounds)(const st_order *order, const st_bits64 *elements, size_t count);
    /* Scales each coarse key to a digit of `bits` <= 16 bits, keeping their order. */
    void (*find_digits)(const st_order *order, st_sort_bounds bounds, const st_bits64 *elements, size_t count, int bits, uint16_t *digits);
    /*
     * Writes sorted words: coarse keys with the element's position in the bits of the mask. `words` and the scratch `matrix` are aligned
     * to 64, and have room for st_sort_words_capacity words.
     */
    void (*sort_words)(const st_order *order, st_sort_bounds bounds, const st_bits64 *elements, size_t count, uint32_t position_mask,
                       void *matrix, uint32_t *words);
    /* Writes the elements and the columns at the words' positions. Without columns, it writes the positions. */
    void (*gather)(const st_bits64 *elements, const uint32_t *columns, const uint32_t *words, uint32_t position_mask, size_t count,
                   const st_cpu_outputs *to);
} st_row_sort_kernels;

/* A network is padded by up to half, and is transposed in whole tiles. */
static inline size_t st_sort_words_capacity(size_t count) { return count + count / 2 + (size_t)ST_SORT_LANES * ST_SORT_LANES; }

extern const st_row_sort_kernels st_row_sort_kernels_simd128, st_row_sort_kernels_avx2, st_row_sort_kernels_avx512;

/* NULL without SIMD. */
const st_row_sort_kernels *st_row_sort_kernels_for(st_isa isa);

#endif
