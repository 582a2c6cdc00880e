/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu_fft_model.h - GPU planning for FFTs (ST_FFT), the counterpart of method.h for selections.
 *
 * The kernels use the Choice fields mk, wg, tile_cols, radix and segments (gpu/fft/fft_program.c).
 */
#ifndef ST_GPU_PLAN_GPU_FFT_MODEL_H
#define ST_GPU_PLAN_GPU_FFT_MODEL_H

#include "device/normalise.h"

/*
 * A thread keeps up to ST_TRANSFORM_MOST_HELD complex f32 numbers. Each needs ST_TRANSFORM_NUMBER bytes if exchanged through shared memory.
 */
enum { ST_TRANSFORM_MOST_HELD = 8, ST_TRANSFORM_NUMBER = 8 };

/* Whether a non-power-of-two length has no prime factor above 7. Such a line may use half of the on-chip capacity. */
int st_gpu_has_small_factors(int64_t length);

int st_gpu_transform_legal(int32_t mk, int32_t mkd);
void st_gpu_transform_normalise(const st_rank_request *request, const st_device_caps *caps, st_choice *choice, st_changes *changes);

/* Writes the kernel name, such as "wgpu/fft4-lanes": the radix, and whether it uses Bluestein, several dispatches or subgroup shuffles. */
void st_gpu_transform_describe(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, char name[64]);

double st_gpu_transform_estimate(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps);
int32_t st_gpu_transform_candidates(const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t capacity);
void st_gpu_transform_fallback(const st_rank_request *request, const st_device_caps *caps, st_choice *choice);

#endif
