/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * exact_roots.h - roots of unity. A few percent are off by one ulp, and the rest are correctly rounded.
 *
 * exp(-2 pi i index / order) is computed as the product of a coarse and a fine root from two short long double tables. The text-to-wave
 * encoder uses roots.h instead, because its output must stay bit-identical.
 */
#ifndef ST_SPECTRAL_EXACT_ROOTS_H
#define ST_SPECTRAL_EXACT_ROOTS_H

#include <stddef.h>

#include "spiraltorch/host.h"
#include "spiraltorch/status.h"

typedef struct st_exact_root {
    long double re, im;
} st_exact_root;

typedef struct st_exact_roots {
    st_host host;
    size_t order, count;
    int shift;
    st_exact_root *table; /* fine ones, then coarse ones */
} st_exact_roots;

/* Builds the tables for the roots of unity of an order, which must be at least 1. Errors: ST_E_MEMORY. */
st_status st_exact_roots_create(const st_host *host, size_t order, st_exact_roots *roots);
void st_exact_roots_destroy(st_exact_roots *roots);

/* Returns exp(-2 pi i index / order). The index may exceed the order. */
st_exact_root st_exact_root_at(const st_exact_roots *roots, size_t index);

/* Writes a root or its conjugate to entry `place` of a float or double table. */
void st_exact_root_write(st_exact_root root, int conjugated, int is_double, size_t place, void *table);

/* A float or double table that receives roots or their conjugates, `pitch` entries apart. */
typedef struct st_root_table {
    void *numbers;
    size_t pitch;
    int conjugated, is_double;
} st_root_table;

/* Writes the `count` roots with indices 0, step, 2 step, ... For large counts, this is ten times as fast as separate calls. */
void st_exact_roots_write(const st_exact_roots *roots, size_t step, size_t count, const st_root_table *table);

static inline st_exact_root st_exact_product(st_exact_root a, st_exact_root b) {
    return (st_exact_root){a.re * b.re - a.im * b.im, a.re * b.im + a.im * b.re};
}

/* Writes a complex number to entry `place` of a float or double table. */
static inline void st_put_complex(int is_double, void *table, size_t place, double re, double im) {
    if (is_double) {
        ((double *)table)[2 * place] = re;
        ((double *)table)[2 * place + 1] = im;
    } else {
        ((float *)table)[2 * place] = (float)re;
        ((float *)table)[2 * place + 1] = (float)im;
    }
}

#endif
