/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* code_dispatch.c - selects the int8 kernel for an instruction set and its features. */
#include "nearest/code_kernels.h"

#include "base/dispatch.h"

const st_code_kernel *st_code_kernel_for(const st_resources *resources) {
#if ST_BUILT_ISAS & ST_BIT_AVX512
    if (resources->isa == ST_ISA_AVX512 && (resources->features & ST_FEATURE_AVX512_VNNI)) return &st_code_avx512_vnni;
#endif
#if ST_BUILT_ISAS & (ST_BIT_AVX2 | ST_BIT_AVX512)
    if (resources->isa >= ST_ISA_AVX2 && (resources->features & ST_FEATURE_AVX_VNNI)) return &st_code_avx2_vnni;
#elif (ST_BUILT_ISAS & ST_BIT_SIMD128) && defined(__aarch64__)
    if (resources->isa == ST_ISA_SIMD128 && (resources->features & ST_FEATURE_DOTPROD)) return &st_code_neon_dot;
#endif
#if defined(__wasm_simd128__)
    (void)resources;
    return &st_code_wasm;
#else
    return ST_FOR_ISA(resources->isa, &st_code_portable, &st_code_portable, &st_code_avx2, &st_code_avx512);
#endif
}
