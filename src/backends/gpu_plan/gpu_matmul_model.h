/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu_matmul_model.h - GPU planning for matrix products (ST_MATMUL), the counterpart of method.h for selections.
 *
 * A workgroup of `wg` threads, 8 x 8 or 16 x 16, computes a square tile of the result. Each thread keeps `kl` x `kl` sums, and `ctile`
 * terms are staged in shared memory at a time. All that decides the order of a sum depends on the shape alone, so no Choice changes a bit.
 */
#ifndef ST_GPU_PLAN_GPU_MATMUL_MODEL_H
#define ST_GPU_PLAN_GPU_MATMUL_MODEL_H

#include "device/normalise.h"

/* Whether a product is bound by memory. It then runs as a reduction, which has no tile. */
static inline int st_matmul_is_thin(int64_t rows, int64_t cols, int64_t terms) { return rows <= 4 || cols <= 4 || terms <= 1; }

/* Long sums are cut into pieces, which run side by side if all their results together are at most ST_MATMUL_MOST_PARTIALS. */
enum { ST_MATMUL_LONGEST_PIECE = 4096, ST_MATMUL_MOST_PARTIALS = 1 << 22 };

/* Returns the number of terms in a piece. */
int64_t st_matmul_piece(int64_t results, int64_t terms);

/* The results along a side of a tile: 32, 64 or 128. */
static inline int32_t st_matmul_side(int32_t threads, int32_t sums) { return (threads == 256 ? 16 : 8) * sums; }

static inline int st_gpu_matmul_legal(int32_t mk, int32_t mkd) { return mk == ST_MK_SHARED && mkd == ST_MKD_AUTO; }

void st_gpu_matmul_normalise(const st_rank_request *request, const st_device_caps *caps, st_choice *choice, st_changes *changes);

/* Writes the kernel name, such as "wgpu/matmul-64x64x16-wg256" or "wgpu/matmul-thin". */
void st_gpu_matmul_describe(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, char name[64]);

double st_gpu_matmul_estimate(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps);
int32_t st_gpu_matmul_candidates(const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t capacity);
void st_gpu_matmul_fallback(const st_rank_request *request, const st_device_caps *caps, st_choice *choice);

#endif
