/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* vector_wasm.h - the operations of vector_simd128.h for WebAssembly SIMD. */
#ifndef ST_CPU_KERNELS_VECTOR_WASM_H
#define ST_CPU_KERNELS_VECTOR_WASM_H

#include <wasm_simd128.h>

/* f32x4.max keeps NaN, but takes many instructions on x86. */
#define FLOAT_MAX_KEEPS_NAN 0
#define NEEDS_PREFETCH 0 /* there is no such instruction */

/* The compiler then folds constant offsets into the loads, instead of computing each address. */
#define KEEP_POINTER(pointer) __asm__("" : "+r"(pointer))

#define WASM(operation, a, b) ((vec)wasm_##operation((v128_t)(a), (v128_t)(b)))

INLINE vec v_blend(vec mask, vec a, vec b) { return (vec)wasm_v128_bitselect((v128_t)a, (v128_t)b, (v128_t)mask); }

INLINE vec v_min(st_dtype type, vec a, vec b) {
    switch (type) {
        case ST_I8: return WASM(i8x16_min, a, b);
        case ST_I16: return WASM(i16x8_min, a, b);
        case ST_I32: return WASM(i32x4_min, a, b);
        case ST_U32: return WASM(u32x4_min, a, b);
        case ST_F32: return WASM(f32x4_pmin, a, b);
        case ST_F64: return WASM(f64x2_pmin, a, b);
        default: return v_blend((vec)(a < b), a, b);
    }
}

INLINE vec v_max(st_dtype type, vec a, vec b) {
    switch (type) {
        case ST_I8: return WASM(i8x16_max, a, b);
        case ST_I16: return WASM(i16x8_max, a, b);
        case ST_I32: return WASM(i32x4_max, a, b);
        case ST_U32: return WASM(u32x4_max, a, b);
        case ST_F32: return WASM(f32x4_pmax, a, b);
        case ST_F64: return WASM(f64x2_pmax, a, b);
        default: return v_blend((vec)(a < b), b, a);
    }
}

INLINE vec v_unordered(st_dtype type, vec a, vec b) { return v_is_nan(type, a) | v_is_nan(type, b); }

/* The instructions return their first operand if either is NaN. */
INLINE vec v_best_float(st_dtype type, int is_max, vec best, vec v) { return is_max ? v_max(type, best, v) : v_min(type, best, v); }
INLINE vec v_rough_best_float(int is_max, vec best, vec v) { return v_best_float(ST_F32, is_max, best, v); }

INLINE int v_any(vec mask) { return wasm_v128_any_true((v128_t)mask); }
INLINE vec v_permute(vec v, vec bytes) { return WASM(i8x16_swizzle, v, bytes); }

INLINE vec v_narrow(size_t size, vec a, vec b) {
    if (size == 8) return SHUFFLE(vec_u32, a, b, 0, 2, 4, 6);
    return size == 4 ? WASM(i16x8_narrow_i32x4, a, b) : WASM(i8x16_narrow_i16x8, a, b);
}

INLINE unsigned v_lane_bits(size_t size, vec mask) {
    return size == 4 ? wasm_i32x4_bitmask((v128_t)mask) : wasm_i64x2_bitmask((v128_t)mask);
}

INLINE unsigned v_counted_bits(vec mask, size_t *count) {
    const unsigned bits = v_lane_bits(4, mask);
    *count = (size_t)__builtin_popcount(bits);
    return bits;
}

INLINE uint64_t byte_bits(vec mask) { return wasm_i8x16_bitmask((v128_t)mask); }
INLINE uint64_t v_byte_bits(vec a, vec b, vec c, vec d) {
    return byte_bits(a) | byte_bits(b) << 16 | byte_bits(c) << 32 | byte_bits(d) << 48;
}
INLINE size_t v_first_byte(vec mask) { return (size_t)__builtin_ctzll(byte_bits(mask) | 1 << 16); }

INLINE vec v_load_widened(size_t size, const void *from) {
    if (size == 2) return (vec)wasm_u32x4_load16x4(from);
    return (vec)wasm_u32x4_extend_low_u16x8(wasm_u16x8_extend_low_u8x16(wasm_v128_load32_zero(from)));
}

INLINE vec v_with_sign(vec magnitude, vec of) {
    const vec negative = (vec)((vec_i32)of >> 31);
    return v_sub(4, magnitude ^ negative, negative);
}

INLINE vec v_round_to_floats(vec a, vec b) {
    return v_zip(8, (vec)wasm_f32x4_demote_f64x2_zero((v128_t)a), (vec)wasm_f32x4_demote_f64x2_zero((v128_t)b), 0);
}

INLINE vec v_saturate_to_bytes(const vec *v) { return v_narrow(2, v_narrow(4, v[0], v[1]), v_narrow(4, v[2], v[3])); }
INLINE size_t v_sum_bytes(vec v) { return v_sum(4, (vec)wasm_u32x4_extadd_pairwise_u16x8(wasm_u16x8_extadd_pairwise_u8x16((v128_t)v))); }

#undef WASM
#endif
