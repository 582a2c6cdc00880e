/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kernels.c - picks the CPU's selection kernels for an instruction set. */
#include "cpu/kernels.h"

#include "base/dispatch.h"
#include "cpu/argmax/argmax.h"
#include "cpu/sort/entry_sort.h"
#include "cpu/sort/narrow_sorter.h"
#include "cpu/sort/row_sort_kernels.h"
#include "cpu/quantiles/multiselect.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "cpu/strided/strided_kernels.h"

void st_cpu_kernels_fill(uint32_t isas, st_cpu_kernels *kernels) {
    const st_isa isa = st_processor_best(&(st_processor){.isas = isas});
    const st_narrow_sorter portable = {st_narrow_select, st_narrow_sort, st_narrow_sort_first, NULL};
    const st_narrow_sorter sorter = ST_FOR_ISA(isa, portable, st_narrow_sorter_simd128, st_narrow_sorter_avx2, st_narrow_sorter_avx512);
    (void)portable;
    *kernels = ST_FOR_ISA(isa, st_topk_kernels_portable, st_topk_kernels_simd128, st_topk_kernels_avx2, st_topk_kernels_avx512);
    kernels->isa = ST_FOR_ISA(isa, ST_ISA_PORTABLE, ST_ISA_SIMD128, ST_ISA_AVX2, ST_ISA_AVX512);
    kernels->batch = ST_FOR_ISA(isa, NULL, &st_batch_kernels_simd128, &st_batch_kernels_avx2, &st_batch_kernels_avx512);
    kernels->select_narrow = sorter.select;
    kernels->sort_narrow = sorter.sort;
    kernels->sort_first_narrow = sorter.sort_first;
    kernels->sort_first_apart_narrow = sorter.sort_first_apart;
}

st_pickers st_pickers_of(uint32_t isas) {
    const st_isa isa = st_processor_best(&(st_processor){.isas = isas});
    return (st_pickers){ST_FOR_ISA(isa, st_pick_32_portable, st_pick_32_simd128, st_pick_32_avx2, st_pick_32_avx512),
                        ST_FOR_ISA(isa, st_pick_64_portable, st_pick_64_simd128, st_pick_64_avx2, st_pick_64_avx512)};
}

void st_argmax(st_isa isa, const st_argmax_rows *job) {
    ST_FOR_ISA(isa, st_argmax_portable, st_argmax_simd128, st_argmax_avx2, st_argmax_avx512)(job);
}

const st_entry_sorter *st_entry_sorter_of(const st_cpu_row *row) {
    return ST_FOR_ISA(row->kernels->isa, &st_entry_sorter_portable, &st_entry_sorter_simd128, &st_entry_sorter_avx2, &st_entry_sorter_avx512);
}

#if !defined(__wasm__)
const st_row_sort_kernels *st_row_sort_kernels_for(st_isa isa) {
    return ST_FOR_ISA(isa, NULL, &st_row_sort_kernels_simd128, &st_row_sort_kernels_avx2, &st_row_sort_kernels_avx512);
}
#endif

const st_quantile_kernels *st_quantile_kernels_for(st_isa isa) {
    return ST_FOR_ISA(isa, &st_quantile_kernels_portable, &st_quantile_kernels_simd128, &st_quantile_kernels_avx2,
                      &st_quantile_kernels_avx512);
}

const st_strided_kernels *st_strided_kernels_for(st_isa isa) {
    return ST_FOR_ISA(isa, &st_strided_kernels_portable, &st_strided_kernels_simd128, &st_strided_kernels_avx2, &st_strided_kernels_avx512);
}
