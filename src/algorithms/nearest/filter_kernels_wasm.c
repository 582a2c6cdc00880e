/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* filter_kernels_wasm.c - tile kernels for WebAssembly SIMD, sized for engines on x86-64: 16 registers of 4 floats. */
#include "nearest/filter_kernels.h"

#if defined(__wasm_simd128__)
#include <wasm_simd128.h>

/* Moves the bits of four float16 to their float32 positions, and corrects the exponent's bias by a multiplication, which is exact. */
static inline v128_t from_f16(const void *from) {
    const v128_t halves = wasm_u32x4_load16x4(from), magnitudes = wasm_v128_and(halves, wasm_i32x4_splat(0x7fff));
    const v128_t finite = wasm_f32x4_mul(wasm_i32x4_shl(magnitudes, 13), wasm_f32x4_splat(0x1p112F));
    const v128_t special = wasm_v128_and(wasm_i32x4_gt(magnitudes, wasm_i32x4_splat(0x7bff)), wasm_i32x4_splat(0x7f800000));
    return wasm_v128_or(wasm_v128_or(finite, special), wasm_i32x4_shl(wasm_v128_xor(halves, magnitudes), 16));
}

#define KERNEL st_filter_wasm
#define LANES 4
#define ROWS 6
#define EACH_ROWS(do)                                                                                                                      \
    do (1) do(2) do(3) do(4) do(5) do(6)
#define MULTIPLY_ADD(a, b, c) ((a) * (b) + (c))
#define SIGNS(v) wasm_i32x4_bitmask((v128_t)(v))
#define FIRST_HALVES(a, b) __builtin_shufflevector(a, b, 0, 4, 1, 5)
#define LAST_HALVES(a, b) __builtin_shufflevector(a, b, 2, 6, 3, 7)
#define FROM_F16(from) ((vector)from_f16(from))
#define FROM_U16(from) wasm_u32x4_load16x4(from)
#define FROM_I8(from) wasm_i32x4_extend_low_i16x8(wasm_i16x8_extend_low_i8x16(wasm_v128_load32_zero(from)))
#define FROM_U8(from) wasm_u32x4_extend_low_u16x8(wasm_u16x8_extend_low_u8x16(wasm_v128_load32_zero(from)))
#define SHORTS_FROM_I8(from) wasm_i16x8_load8x8(from)
#define SHORTS_FROM_U8(from) wasm_u16x8_load8x8(from)
#define ADD_PRODUCTS(a, b, sums) wasm_i32x4_add((v128_t)(sums), wasm_i32x4_dot_i16x8((v128_t)(a), (v128_t)(b)))
#include "nearest/filter_tile.inc"
#endif
