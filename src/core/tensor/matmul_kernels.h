/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* matmul_kernels.h - the innermost loops of the matrix product: a tile of the result stays in registers. */
#ifndef ST_TENSOR_MATMUL_KERNELS_H
#define ST_TENSOR_MATMUL_KERNELS_H

#include <stddef.h>

#include "base/processor.h"

/*
 * Most terms of an element that are added up in a register before they go to memory: 14 rows of the left matrix, 21 KiB, then stay
 * in a first-level cache of 32 KiB. The same for all instruction sets, since the order of a sum depends on it.
 */
enum { ST_MATMUL_DEPTH = 384 };

/* Floats from one packed row of the left matrix to the next: an odd number of cache lines, which spreads rows over a cache's sets. */
enum { ST_MATMUL_PITCH = ST_MATMUL_DEPTH + 16 };

/* Most elements of a tile. */
enum { ST_MATMUL_TILE = 14 * 32 };

typedef struct st_matmul_kernel {
    size_t rows, cols; /* of the largest tile */
    /* Copies `depth` rows of the right matrix for `tile`: `cols` columns of them, then zeros up to the tile's. */
    void (*pack)(size_t depth, size_t cols, const float *from, size_t stride, float *right);
    /*
     * The product of left (rows x depth, ST_MATMUL_PITCH apart; rows from 1 to the tile's) and right (depth x the tile's columns, from
     * a cache line on) is written to out, or added to what is there. A bias that is not NULL replaces each old row of out.
     */
    void (*tile)(size_t rows, size_t depth, const float *left, const float *right, const float *bias, float *out, size_t out_stride,
                 int add);
} st_matmul_kernel;

const st_matmul_kernel *st_matmul_kernel_for(st_isa isa);

extern const st_matmul_kernel st_matmul_portable, st_matmul_neon, st_matmul_avx2, st_matmul_avx512;

#endif
