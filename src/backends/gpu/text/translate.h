/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * translate.h - translates a composed WGSL kernel to C++ for CUDA and compatible compilers.
 *
 * The output starts with kernels/simt/wgsl.h, so it is self-contained. WGSL functions become members of `Kernel`, whose first members are
 * the bindings. A WGSL entry point becomes:
 *
 *     extern "C" __global__ void st_main(const u32 *input, const Numbers numbers, const u32 *lists, u32 *values, u32 *indices,
 *                                        u32 *scratch, u32 *state)
 *
 * The parameters are the bindings in numeric order: the uniform by value, arrays by pointer. A workgroup maps to a thread block.
 * compile.c defines st_main as the kernel's own name.
 */
#ifndef ST_GPU_TRANSLATE_H
#define ST_GPU_TRANSLATE_H

#include "gpu_plan/kernel.h"

/*
 * Translates NUL-terminated WGSL. Writes the NUL-terminated C++ if it fits in capacity, and its length (without the NUL) to *length. Pure
 * and allocation-free. Errors: ST_E_CAPACITY, and ST_E_UNSUPPORTED for an unsupported construct (the message gives its line).
 */
st_status st_gpu_translate(const char *wgsl, char *text, size_t capacity, size_t *length);

#endif
