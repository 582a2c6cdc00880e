/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kinds.h - how the kinds of request differ, for the code that plans and tunes all of them. */
#ifndef ST_RANK_KINDS_H
#define ST_RANK_KINDS_H

#include "spiraltorch/rank.h"

/* A set of kinds has the bit 1 << kind for each. */
enum { ST_EVERY_KIND = (2 << ST_MATMUL) - (1 << ST_TOPK) };

/* The WebAssembly modules have no tensors. There this is constant, which leaves out all planning of matrix products. */
static inline int st_is_matmul(int32_t kind) {
#ifdef __wasm__
    (void)kind;
    return 0;
#else
    return kind == ST_MATMUL;
#endif
}

/* The largest k that goes with a number of columns. The inner dimension of a product does not depend on them. */
static inline int64_t st_largest_k(int32_t kind, int64_t cols) { return st_is_matmul(kind) ? (int64_t)1 << 31 : cols; }

#endif
