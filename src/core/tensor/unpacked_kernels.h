/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * unpacked_kernels.h - SIMD kernels for unpacked_matmul.c. They read weights of f32, bf16 or f16 as stored, and compute in f32. `dots` and
 * `axpys` also take weights of f64. Then x and the result are f64 too.
 */
#ifndef ST_TENSOR_UNPACKED_KERNELS_H
#define ST_TENSOR_UNPACKED_KERNELS_H

#include <stddef.h>
#include <stdint.h>

#include "base/processor.h"
#include "spiraltorch/dtype.h"

enum { ST_FEW_ROWS = 4 }; /* most rows of x for `dots` and `axpys` */
enum { ST_TAIL = 3 };     /* most rows of x for `tail` */
enum { ST_STRIP = 24 };   /* rows of weights for `strip` */

/* A row-major matrix of f64, f32, bf16 or f16. */
typedef struct st_weights {
    const void *elements;
    size_t stride; /* in elements */
    st_dtype dtype;
} st_weights;

static inline size_t st_weight_size(st_dtype dtype) {
    if (dtype == ST_F64) return sizeof(double);
    return dtype == ST_F32 ? sizeof(float) : sizeof(uint16_t);
}

/* Walks through `length` bytes of each row of a matrix in the order of addresses, by `step` bytes at a time. */
typedef struct st_prefetcher {
    uintptr_t row;
    size_t offset, step, length, pitch;
} st_prefetcher;

enum { ST_PREFETCH_TERMS = 4 }; /* a tile of `strip` takes one step for this many terms */

typedef struct st_unpacked_kernels {
    size_t lanes;    /* floats in a register */
    size_t tiles[2]; /* into how many tiles `strip` divides its rows, for 1 and 2 vectors */
    /* out (+)= x w^T, where x is rows x terms and w is cols x terms. */
    void (*dots)(size_t rows, size_t cols, size_t terms, const void *x, size_t x_stride, st_weights w, void *out, size_t out_stride,
                 int add);
    /* sums += x w, where w is terms x cols. The rows of sums are padded to a multiple of 2 * lanes. */
    void (*axpys)(size_t rows, size_t cols, size_t terms, const void *x, size_t x_stride, st_weights w, void *sums, size_t sums_stride);
    /*
     * sums = w panel, where w is ST_STRIP x depth, and panel and sums have `vectors` (1 or 2) registers in a row. Rounds as
     * st_matmul_kernel's tile. Advances the prefetcher meanwhile.
     */
    void (*strip)(size_t vectors, size_t depth, const float *w, size_t stride, const float *panel, float *sums, st_prefetcher *prefetcher);
    /* NULL, or sums = x w^T, where x is rows x depth, w is ST_STRIP x depth, and sums is rows x ST_STRIP. Rounds as `strip`. */
    void (*tail)(size_t rows, size_t depth, const float *x, size_t x_stride, const float *w, size_t stride, float *sums);
    /* out (+)= the transpose of the sums of `strip`, limited to rows x cols. A bias that is not NULL replaces each old row of out. */
    void (*store)(size_t vectors, size_t rows, size_t cols, const float *sums, const float *bias, float *out, size_t out_stride, int add);
    /* Converts rows x cols weights to f32. */
    void (*widen)(size_t rows, size_t cols, st_weights w, float *to, size_t to_stride);
} st_unpacked_kernels;

const st_unpacked_kernels *st_unpacked_kernels_for(st_isa isa);

extern const st_unpacked_kernels st_unpacked_portable, st_unpacked_neon, st_unpacked_avx2, st_unpacked_avx512;

#endif
