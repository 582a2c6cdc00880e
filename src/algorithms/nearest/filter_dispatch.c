/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* filter_dispatch.c - selects the tile kernels for an instruction set. */
#include "nearest/filter_kernels.h"

#include "base/dispatch.h"

const st_filter_kernel *st_filter_kernel_for(st_isa isa) {
#if defined(__wasm_simd128__)
    (void)isa;
    return &st_filter_wasm;
#else
    return ST_FOR_ISA(isa, &st_filter_portable, ST_NEON_OR(&st_filter_neon, &st_filter_portable), &st_filter_avx2, &st_filter_avx512);
#endif
}
