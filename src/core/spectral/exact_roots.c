/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* exact_roots.c - computes each root of unity as the product of two entries from short tables. */
#include "spectral/exact_roots.h"

#include <math.h>

#include "base/fail.h"
#include "base/memory.h"

static const long double pi = 3.14159265358979323846264338327950288L;

/*
 * Fills table[i] with the root of index i * step. A sine costs as much as many products, so only the entries where i is a power of two call
 * sinl and cosl. Every other entry is the product of those for the bits of i.
 */
static void fill_products(size_t step, size_t order, size_t count, st_exact_root *table) {
    table[0] = (st_exact_root){1, 0};
    for (size_t bit = 1; bit < count; bit *= 2) {
        const long double angle = 2 * pi * ((long double)(bit * step) / (long double)order);
        const st_exact_root root = {cosl(angle), -sinl(angle)};
        for (size_t i = 0; i < bit && bit + i < count; i++) table[bit + i] = st_exact_product(table[i], root);
    }
}

st_status st_exact_roots_create(const st_host *host, size_t order, st_exact_roots *roots) {
    int shift = 0;
    while ((size_t)1 << 2 * shift < order) shift++;
    const size_t fine = (size_t)1 << shift, coarse = ((order - 1) >> shift) + 1;
    *roots = (st_exact_roots){.host = *host, .order = order, .count = fine + coarse, .shift = shift};
    roots->table = st_allocate(host, roots->count * sizeof *roots->table);
    if (roots->table == NULL) return st_fail(ST_E_MEMORY, "no memory for a transform of %zu numbers", order);
    fill_products(1, order, fine, roots->table);
    fill_products(fine, order, coarse, roots->table + fine);
    return ST_OK;
}

void st_exact_roots_destroy(st_exact_roots *roots) {
    if (roots->table != NULL) st_release(&roots->host, roots->table, roots->count * sizeof *roots->table);
    roots->table = NULL;
}

st_exact_root st_exact_root_at(const st_exact_roots *roots, size_t index) {
    const size_t order = roots->order, step = (size_t)1 << roots->shift;
    if (order > 0 && index >= order) index %= order; /* usually skipped: a division costs as much as the rest of this function */
    /* Return 1, -1, -i and i exactly, so that terms that should cancel give exactly 0. */
    if (index == 0) return (st_exact_root){1, 0};
    if (2 * index == order) return (st_exact_root){-1, 0};
    if (4 * index == order) return (st_exact_root){0, -1};
    if (4 * (order - index) == order) return (st_exact_root){0, 1};
    return st_exact_product(roots->table[index & (step - 1)], roots->table[step + (index >> roots->shift)]);
}

void st_exact_root_write(st_exact_root root, int conjugated, int is_double, size_t place, void *table) {
    const long double im = conjugated ? -root.im : root.im;
    if (is_double) {
        ((double *)table)[2 * place] = (double)root.re;
        ((double *)table)[2 * place + 1] = (double)im;
    } else {
        ((float *)table)[2 * place] = (float)root.re;
        ((float *)table)[2 * place + 1] = (float)im;
    }
}

/* ---- many at once ------------------------------------------------------------------------------------------------------ */

/*
 * Roots are computed in blocks. Root BLOCK * j + q of a series is a * b, where a is root BLOCK * j and b is root q. It is evaluated as a +
 * a * (b - 1). If b is close to 1, the second term is small, so double precision is enough, provided that the error of rounding a to double
 * is added back.
 */
enum { BLOCK = 32, LEAST_BLOCKS = 32 }; /* a block may span at most 1 / LEAST_BLOCKS of the circle, so that b is close to 1 */

typedef double pair __attribute__((vector_size(16)));

/* The value b - 1 = x + iy, arranged for a SIMD complex product: re is {x, x}, and im is {-y, y}. */
typedef struct near_root {
    pair re, im;
} near_root;

/* Writes the first blocks * BLOCK roots of the series with indices 0, step, 2 step, ... near[q] holds root q of the series, minus 1. */
static void write_blocks(const st_exact_roots *roots, size_t step, size_t blocks, const near_root *near, const st_root_table *table) {
    const double sign = table->conjugated ? -1 : 1;
    for (size_t j = 0; j < blocks; j++) {
        const st_exact_root exact = st_exact_root_at(roots, j * BLOCK * step);
        const double re = (double)exact.re, im = sign * (double)exact.im;
        const pair a = {re, im}, turned = {im, re}, rest = {(double)(exact.re - re), (double)(sign * exact.im - im)};
        for (size_t q = 0; q < BLOCK; q++) {
            const pair root = a + (rest + (a * near[q].re + turned * near[q].im));
            st_put_complex(table->is_double, table->numbers, (j * BLOCK + q) * table->pitch, root[0], root[1]);
        }
    }
}

static size_t common_divisor(size_t a, size_t b) {
    while (b != 0) {
        const size_t rest = a % b;
        a = b;
        b = rest;
    }
    return a;
}

static void write_one(const st_exact_roots *roots, size_t step, size_t number, const st_root_table *table) {
    st_exact_root_write(st_exact_root_at(roots, number * step), table->conjugated, table->is_double, number * table->pitch, table->numbers);
}

void st_exact_roots_write(const st_exact_roots *roots, size_t step, size_t count, const st_root_table *table) {
    const size_t blocks = step * LEAST_BLOCKS <= roots->order / BLOCK ? count / BLOCK : 0;
    if (blocks > 0) {
        near_root near[BLOCK];
        for (size_t q = 0; q < BLOCK; q++) {
            const st_exact_root root = st_exact_root_at(roots, q * step);
            const double re = (double)(root.re - 1), im = (double)(table->conjugated ? -root.im : root.im);
            near[q] = (near_root){{re, re}, {-im, im}};
        }
        write_blocks(roots, step, blocks, near, table);
        /* Quarters, which are exact. */
        const size_t quarter = roots->order / common_divisor(roots->order, 4 * step);
        for (size_t i = 0; i < blocks * BLOCK; i += quarter) write_one(roots, step, i, table);
    }
    for (size_t i = blocks * BLOCK; i < count; i++) write_one(roots, step, i, table);
}
