/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* typed_dispatch.c - picks the kernels of a compute type for an instruction set. */
#include "base/dispatch.h"
#include "primitives/typed_kernels.h"

const st_typed_kernels *st_typed_kernels_for(st_isa isa, st_dtype type) {
    switch (type) {
        case ST_F32:
            return ST_FOR_ISA(isa, &st_f32_kernels_portable, &st_f32_kernels_portable, &st_f32_kernels_avx2, &st_f32_kernels_avx512);
        case ST_F64: return ST_FOR_ISA(isa, &st_f64_kernels_portable, &st_f64_kernels_portable, &st_f64_kernels_avx2, &st_f64_kernels_avx2);
        case ST_I64: return ST_FOR_ISA(isa, &st_i64_kernels_portable, &st_i64_kernels_portable, &st_i64_kernels_avx2, &st_i64_kernels_avx2);
        case ST_U8: return &st_u8_kernels_portable;
        default: return &st_c128_kernels_portable;
    }
}
