/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* avx2.h - tells the binding's own SIMD loops whether they may run. */
#ifndef ST_PY_AVX2_H
#define ST_PY_AVX2_H

#include "spiraltorch/context.h"
#include "spiraltorch/device.h"

/* Whether the CPU has AVX2, FMA and F16C, and ST_CPU_DISABLE has not turned them off. Only then do the library's kernels have 8 lanes. */
static inline int st_py_allows_avx2(const st_context *context) {
    st_device_info cpu = {.struct_size = sizeof cpu};
    return st_device_at(context, 0, &cpu) == ST_OK && cpu.caps.lanes >= 8;
}

#endif
