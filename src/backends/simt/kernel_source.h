/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kernel_source.h - the C++ source of a kernel: its translated WGSL, and what is handwritten. */
#ifndef ST_SIMT_KERNEL_SOURCE_H
#define ST_SIMT_KERNEL_SOURCE_H

#include "gpu_plan/kernel.h"

/* The NVRTC option passed in addition to the architecture. */
#define ST_SIMT_OPTION "--std=c++17"

/* Like st_gpu_write, whose result `wgsl` is. The status is ST_E_UNSUPPORTED if that cannot be translated. */
st_gpu_text st_simt_source(const st_gpu_text *wgsl, char *bytes, size_t capacity);

st_gpu_variant st_simt_copy_variant(void);

#endif
