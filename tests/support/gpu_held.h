/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_held.h - random calls of the kernels that hold keys in registers, on any device. Needs cmocka. */
#ifndef ST_TEST_GPU_HELD_H
#define ST_TEST_GPU_HELD_H

#include "gpu_ranks.h"

/*
 * Compares the results with the reference's, and asserts which kernel ran. With a subgroup size, the kernels are those of CUDA or HIP, and
 * with 0 those of WebGPU.
 */
void st_check_held_kernels(st_context *context, const char *device, uint32_t lanes);

#endif
