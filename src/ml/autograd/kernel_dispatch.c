/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kernel_dispatch.c - selects the kernel table for an instruction set and dtype. */
#include "autograd/real_kernels.h"

#include "base/dispatch.h"

const st_real_kernels *st_real_kernels_for(st_isa isa, st_dtype dtype) {
    if (dtype == ST_F32)
        return ST_FOR_ISA(isa, &st_real_kernels_f32_portable, &st_real_kernels_f32_portable, &st_real_kernels_f32_avx2,
                          &st_real_kernels_f32_avx512);
    return ST_FOR_ISA(isa, &st_real_kernels_f64_portable, &st_real_kernels_f64_portable, &st_real_kernels_f64_avx2,
                      &st_real_kernels_f64_avx512);
}
