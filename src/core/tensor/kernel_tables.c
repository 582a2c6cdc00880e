/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kernel_tables.c - which kernels go with an instruction set. */
#include "base/dispatch.h"
#include "tensor/conv_kernels.h"
#include "tensor/matmul_kernels.h"
#include "tensor/row_kernels.h"
#include "tensor/strided_matmul_kernels.h"
#include "tensor/unpacked_kernels.h"

const st_matmul_kernel *st_matmul_kernel_for(st_isa isa) {
    return ST_FOR_ISA(isa, &st_matmul_portable, ST_NEON_OR(&st_matmul_neon, &st_matmul_portable), &st_matmul_avx2, &st_matmul_avx512);
}

const st_unpacked_kernels *st_unpacked_kernels_for(st_isa isa) {
    return ST_FOR_ISA(isa, &st_unpacked_portable, ST_NEON_OR(&st_unpacked_neon, &st_unpacked_portable), &st_unpacked_avx2, &st_unpacked_avx512);
}

const st_row_kernels *st_row_kernels_for(st_isa isa) {
    return ST_FOR_ISA(isa, &st_row_kernels_portable, &st_row_kernels_portable, &st_row_kernels_avx2, &st_row_kernels_avx512);
}

const st_product_kernels *st_product_kernels_for(st_isa isa) {
    return ST_FOR_ISA(isa, &st_product_kernels_portable, &st_product_kernels_portable, &st_product_kernels_avx2,
                      &st_product_kernels_avx512);
}

const st_image_kernels *st_image_kernels_for(st_isa isa, st_dtype dtype) {
    if (dtype == ST_F32)
        return ST_FOR_ISA(isa, &st_image_kernels_f32_portable, ST_NEON_OR(&st_image_kernels_f32_neon, &st_image_kernels_f32_portable), &st_image_kernels_f32_avx2,
                          &st_image_kernels_f32_avx512);
    return ST_FOR_ISA(isa, &st_image_kernels_f64_portable, ST_NEON_OR(&st_image_kernels_f64_neon, &st_image_kernels_f64_portable), &st_image_kernels_f64_avx2,
                      &st_image_kernels_f64_avx512);
}
