/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * argmax_vectors.h - the operations that argmax.inc needs besides those of vector.h, which must be included first.
 *
 * Each function takes the lane size in bytes, or a format. These must be constants after inlining.
 */
#ifndef ST_CPU_ARGMAX_VECTORS_H
#define ST_CPU_ARGMAX_VECTORS_H

#if VECTOR_BYTES == 64
#define X86(operation) _mm512_##operation
#elif VECTOR_BYTES == 32
#define X86(operation) _mm256_##operation
#endif

/* How elements are compared: as integers, by floating-point instructions, or as floats that are first mapped to integers. */
typedef enum comparison { AS_INTEGER, AS_FLOAT, AS_MAPPED_FLOAT } comparison;

typedef struct format {
    size_t size;
    comparison compared;
} format;

INLINE st_dtype lane_type(format f) { return f.compared != AS_FLOAT ? signed_lane(f.size) : f.size == 4 ? ST_F32 : ST_F64; }

/* Loads fewer bytes than a vector has; the other lanes are unspecified. The `readable` bytes at `from` belong to the input. */
INLINE vec load_partial(const char *from, size_t bytes, size_t readable) {
#if VECTOR_BYTES == 64
    (void)readable;
    return _mm512_maskz_loadu_epi8(((uint64_t)1 << bytes) - 1, from);
#else
    if (__builtin_expect(readable >= VECTOR_BYTES, 1)) return v_load(from);
    char padded[VECTOR_BYTES] = {0};
    memcpy(padded, from, bytes);
    return v_load(padded);
#endif
}

INLINE vec greater(format f, vec a, vec b) { return v_less(lane_type(f), b, a); }

INLINE vec equal(format f, vec a, vec b) {
    if (f.compared != AS_FLOAT) return v_same_bits(f.size, a, b);
    return f.size == 4 ? (vec)((vec_f32)a == (vec_f32)b) : (vec)((vec_f64)a == (vec_f64)b);
}

/* One bit for each equal lane of 4 or 8 bytes. */
INLINE uint64_t equal_bits(format f, vec a, vec b) {
#if defined(HAS_MASK_REGISTERS)
    if (f.compared != AS_FLOAT) return f.size == 4 ? _mm512_cmpeq_epi32_mask(a, b) : _mm512_cmpeq_epi64_mask(a, b);
    return f.size == 4 ? _mm512_cmp_ps_mask((__m512)a, (__m512)b, _CMP_EQ_OQ) : _mm512_cmp_pd_mask((__m512d)a, (__m512d)b, _CMP_EQ_OQ);
#else
    return v_lane_bits(f.size, equal(f, a, b));
#endif
}

/* The lanes in which a or b is NaN. */
INLINE vec unordered(size_t size, vec a, vec b) { return v_unordered(size == 4 ? ST_F32 : ST_F64, a, b); }

/* v_select, in one instruction where AVX2 has a fast one. */
INLINE vec choose(size_t size, vec mask, vec a, vec b) {
#if VECTOR_BYTES == 32
    if (size >= 4) return (vec)_mm256_blendv_ps((__m256)b, (__m256)a, (__m256)mask);
#endif
    (void)size;
    return v_select(mask, a, b);
}

/* Negates the 16-bit magnitudes of those lanes of `bits` that have the sign bit. */
INLINE vec with_sign_16(vec magnitude, vec bits) {
#if VECTOR_BYTES == 32
    return _mm256_sign_epi16(magnitude, bits);
#else
    const vec negative = (vec)((vec_i16)bits >> 15);
    return v_sub(2, magnitude ^ negative, negative);
#endif
}

INLINE vec maximum(format f, vec a, vec b) { return v_max(lane_type(f), a, b); }

/* The maximum of all lanes, in every lane. Each step compares lanes that are half as far apart. */
INLINE vec reduce_maximum(format f, vec v) {
#if VECTOR_BYTES == 64
    v = maximum(f, v, _mm512_shuffle_i64x2(v, v, 0x4e));
    v = maximum(f, v, _mm512_shuffle_i64x2(v, v, 0xb1));
#elif VECTOR_BYTES == 32
    v = maximum(f, v, _mm256_permute2x128_si256(v, v, 1));
#endif
#if VECTOR_BYTES > 16
    v = maximum(f, v, X86(shuffle_epi32)(v, 0x4e));
    if (f.size <= 4) v = maximum(f, v, X86(shuffle_epi32)(v, 0xb1));
#else
    v = maximum(f, v, (vec){v[1], v[0]});
    if (f.size <= 4) v = maximum(f, v, (vec)((vec_u64)v << 32 | (vec_u64)v >> 32));
#endif
    if (f.size <= 2) v = maximum(f, v, (vec)((vec_u32)v << 16 | (vec_u32)v >> 16));
    if (f.size == 1) v = maximum(f, v, (vec)((vec_u16)v << 8 | (vec_u16)v >> 8));
    return v;
}

/* The offset of the first set byte of a mask, or VECTOR_BYTES if there is none. */
INLINE size_t first_set(vec mask) {
#if VECTOR_BYTES == 64
    return _tzcnt_u64(_mm512_movepi8_mask(mask));
#elif VECTOR_BYTES == 32
    return _tzcnt_u32((uint32_t)_mm256_movemask_epi8(mask));
#elif defined(VECTOR_SIMD128)
    return v_first_byte(mask);
#else
    /* The product collects one bit of each byte in the top byte. */
    const vec_u64 bits = (vec_u64)mask & (__BYTE_ORDER__ == __ORDER_BIG_ENDIAN__ ? 0x0102040810204080u : 0x8040201008040201u);
    const uint64_t sum = 0x0101010101010101u;
    return (size_t)__builtin_ctzll(bits[0] * sum >> 56 | bits[1] * sum >> 56 << 8 | 1 << 16);
#endif
}

#endif
