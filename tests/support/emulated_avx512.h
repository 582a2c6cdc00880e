/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * emulated_avx512.h - AVX-512 intrinsics as plain loops over lanes, so that the AVX-512 kernels can be tested on a CPU with AVX2.
 *
 * With ST_EMULATE_AVX512, the build includes this file at the top of every *_avx512.c file, in place of GCC's <immintrin.h>. Each
 * function follows the pseudocode of Intel's Intrinsics Guide. Masked loads, stores and gathers do not touch the memory of inactive
 * lanes, so tests with guard pages keep their meaning. An intrinsic that is missing here fails to compile: add it to its family.
 */
#pragma GCC system_header
#ifndef _IMMINTRIN_H_INCLUDED
#define _IMMINTRIN_H_INCLUDED

/* clang-format off */
#include <x86gprintrin.h>
#include <smmintrin.h>
#include <wmmintrin.h>
#include <avxintrin.h>
#include <avx2intrin.h>
#include <fmaintrin.h>
#include <f16cintrin.h>
#include <stdint.h>

#define __AVX512F__ 1
#define __AVX512BW__ 1
#define __AVX512CD__ 1
#define __AVX512DQ__ 1
#define __AVX512VL__ 1

typedef long long __m512i __attribute__((vector_size(64), may_alias));
typedef float __m512 __attribute__((vector_size(64), may_alias));
typedef double __m512d __attribute__((vector_size(64), may_alias));
typedef unsigned char __mmask8;
typedef unsigned short __mmask16;
typedef unsigned int __mmask32;
typedef unsigned long long __mmask64;
typedef int _MM_PERM_ENUM;
enum { _MM_CMPINT_EQ = 0, _MM_CMPINT_LT = 1, _MM_CMPINT_LE = 2, _MM_CMPINT_NE = 4, _MM_CMPINT_NLT = 5, _MM_CMPINT_NLE = 6 };

/* In the macros, P is an intrinsic's prefix, S its suffix, V the vector type, T the lane type and U the unsigned type of that width. */
#define EMU static __attribute__((noinline, unused))
#define EMU_AT(T, v) ((T __attribute__((may_alias, aligned(1))) *)&(v))
#define EMU_N(V, T) ((int)(sizeof(V) / sizeof(T)))
#define EMU_EACH(V, T) for (int i = 0; i < EMU_N(V, T); i++)
#define EMU_ON (k >> i & 1)
#define EMU_LIST(...) __VA_ARGS__
#define EMU_A(T) EMU_AT(T, a)[i]
#define EMU_B(T) EMU_AT(T, b)[i]
#define EMU_C(T) EMU_AT(T, c)[i]
#define EMU_BODY(V, T, lane) { V r = {0}; EMU_EACH(V, T) EMU_AT(T, r)[i] = (lane); return r; }
#define EMU_BITS(V, T, test) { uint64_t r = 0; EMU_EACH(V, T) r |= (uint64_t)((test) != 0) << i; return r; }

/* The mask_ and maskz_ forms of an operation whose lane i is `lane`; EMU_ALL adds the unmasked form. */
#define EMU_MASKZ(P, name, V, T, parameters, lane) EMU V P##_maskz_##name(uint64_t k, EMU_LIST parameters) \
    EMU_BODY(V, T, EMU_ON ? (lane) : 0)
#define EMU_MASKED(P, name, V, T, parameters, lane) EMU_MASKZ(P, name, V, T, parameters, lane) \
    EMU V P##_mask_##name(V src, uint64_t k, EMU_LIST parameters) EMU_BODY(V, T, EMU_ON ? (lane) : EMU_AT(T, src)[i])
#define EMU_PLAIN(P, name, V, T, parameters, lane) EMU V P##_##name(EMU_LIST parameters) EMU_BODY(V, T, lane)
#define EMU_ALL(...) EMU_MASKED(__VA_ARGS__) EMU_PLAIN(__VA_ARGS__)
#define EMU_TEST(P, name, K, V, T, parameters, test) EMU K P##_##name##_mask(EMU_LIST parameters) EMU_BITS(V, T, test) \
    EMU K P##_mask_##name##_mask(uint64_t k, EMU_LIST parameters) EMU_BITS(V, T, EMU_ON && (test))

/* A predicate of _MM_CMPINT_* or _CMP_*, as the set of outcomes (less, equal, greater, unordered) for which it holds. */
#define EMU_HOLDS(sets, x, y, predicate) \
    ((uint64_t)(sets) >> 4 * ((predicate) & 15) >> ((x) < (y) ? 0 : (x) == (y) ? 1 : (x) > (y) ? 2 : 3) & 1)
#define EMU_INTEGER_SETS 0x74650312
#define EMU_FLOAT_SETS 0xf4650b9a7ced8312

/* Operations that only move lanes. I is the integer vector of the same size. */
#define EMU_MOVES(FORMS, P, S, V, I, U) \
    EMU_MASKED(P, mov_##S, V, U, (V a), EMU_A(U)) \
    EMU_MASKED(P, loadu_##S, V, U, (const void *p), EMU_AT(U, *(char *)p)[i]) \
    EMU_MASKED(P, load_##S, V, U, (const void *p), EMU_AT(U, *(char *)emu_aligned(p, sizeof(V)))[i]) \
    EMU_MASKED(P, expand_##S, V, U, (V a), EMU_AT(U, a)[__builtin_popcountll(k & ((1ULL << i) - 1))]) \
    EMU void P##_mask_storeu_##S(void *p, uint64_t k, V a) { EMU_EACH(V, U) if (EMU_ON) EMU_AT(U, *(char *)p)[i] = EMU_A(U); } \
    EMU void P##_mask_compressstoreu_##S(void *p, uint64_t k, V a) \
    { int n = 0; EMU_EACH(V, U) if (EMU_ON) EMU_AT(U, *(char *)p)[n++] = EMU_A(U); } \
    EMU V P##_mask_compress_##S(V src, uint64_t k, V a) { P##_mask_compressstoreu_##S(&src, k, a); return src; } \
    EMU V P##_maskz_compress_##S(uint64_t k, V a) { return P##_mask_compress_##S((V){0}, k, a); } \
    EMU_PLAIN(P, mask_blend_##S, V, U, (uint64_t k, V a, V b), EMU_ON ? EMU_B(U) : EMU_A(U)) \
    EMU_ALL(P, permutexvar_##S, V, U, (I b, V a), EMU_AT(U, a)[EMU_B(U) % EMU_N(V, U)]) \
    EMU_PLAIN(P, permutex2var_##S, V, U, (V a, I b, V c), (EMU_B(U) & EMU_N(V, U) ? EMU_AT(U, c) : EMU_AT(U, a))[EMU_B(U) % EMU_N(V, U)]) \
    FORMS(P, unpacklo_##S, V, U, (V a, V b), (i & 1 ? EMU_AT(U, b) : EMU_AT(U, a))[EMU_UNPACKED(U)]) \
    FORMS(P, unpackhi_##S, V, U, (V a, V b), (i & 1 ? EMU_AT(U, b) : EMU_AT(U, a))[EMU_UNPACKED(U) + 8 / sizeof(U)])
#define EMU_UNPACKED(U) (i - i % EMU_N(__m128i, U) + i % EMU_N(__m128i, U) / 2)

EMU const void *emu_aligned(const void *p, uintptr_t bytes) {
    if ((uintptr_t)p % bytes != 0) __builtin_trap();
    return p;
}

#define EMU_ORDER(FORMS, P, S, K, V, T) \
    FORMS(P, min_##S, V, T, (V a, V b), EMU_A(T) < EMU_B(T) ? EMU_A(T) : EMU_B(T)) \
    FORMS(P, max_##S, V, T, (V a, V b), EMU_A(T) > EMU_B(T) ? EMU_A(T) : EMU_B(T)) \
    EMU_TEST(P, cmpeq_##S, K, V, T, (V a, V b), EMU_A(T) == EMU_B(T)) EMU_TEST(P, cmpneq_##S, K, V, T, (V a, V b), EMU_A(T) != EMU_B(T)) \
    EMU_TEST(P, cmplt_##S, K, V, T, (V a, V b), EMU_A(T) < EMU_B(T)) EMU_TEST(P, cmple_##S, K, V, T, (V a, V b), EMU_A(T) <= EMU_B(T)) \
    EMU_TEST(P, cmpgt_##S, K, V, T, (V a, V b), EMU_A(T) > EMU_B(T)) EMU_TEST(P, cmpge_##S, K, V, T, (V a, V b), EMU_A(T) >= EMU_B(T)) \
    EMU_TEST(P, cmp_##S, K, V, T, (V a, V b, int n), EMU_HOLDS((T)0.5 != 0 ? EMU_FLOAT_SETS : EMU_INTEGER_SETS, EMU_A(T), EMU_B(T), n))

#define EMU_LEFT(U, n) ((uint64_t)(n) < 8 * sizeof(U) ? (U)(EMU_A(U) << (n)) : 0)
#define EMU_RIGHT(U, n) ((uint64_t)(n) < 8 * sizeof(U) ? EMU_A(U) >> (n) : 0)
#define EMU_SIGNED_RIGHT(T, n) (EMU_A(T) >> ((uint64_t)(n) < 8 * sizeof(T) ? (uint64_t)(n) : 8 * sizeof(T) - 1))
EMU uint64_t emu_ternary(uint64_t a, uint64_t b, uint64_t c, int table) {
    uint64_t r = 0;
    for (int row = 0; row < 8; row++) r |= table >> row & 1 ? (row & 4 ? a : ~a) & (row & 2 ? b : ~b) & (row & 1 ? c : ~c) : 0;
    return r;
}

/* OLD stands for the forms of operations that AVX2 has, and NEW for those that it has for all but 64-bit lanes. */
#define EMU_INTEGERS(OLD, NEW, P, N, K, V, T, U) \
    EMU_MOVES(OLD, P, epi##N, V, V, U) EMU_ORDER(NEW, P, epi##N, K, V, T) EMU_ORDER(NEW, P, epu##N, K, V, U) \
    OLD(P, add_epi##N, V, U, (V a, V b), EMU_A(U) + EMU_B(U)) OLD(P, sub_epi##N, V, U, (V a, V b), EMU_A(U) - EMU_B(U)) \
    NEW(P, mullo_epi##N, V, U, (V a, V b), (uint64_t)EMU_A(U) * EMU_B(U)) \
    NEW(P, abs_epi##N, V, U, (V a), EMU_A(T) < 0 ? -EMU_A(U) : EMU_A(U)) \
    EMU_ALL(P, and_epi##N, V, U, (V a, V b), EMU_A(U) & EMU_B(U)) EMU_ALL(P, andnot_epi##N, V, U, (V a, V b), ~EMU_A(U) & EMU_B(U)) \
    EMU_ALL(P, or_epi##N, V, U, (V a, V b), EMU_A(U) | EMU_B(U)) EMU_ALL(P, xor_epi##N, V, U, (V a, V b), EMU_A(U) ^ EMU_B(U)) \
    OLD(P, slli_epi##N, V, U, (V a, unsigned n), EMU_LEFT(U, n)) OLD(P, srli_epi##N, V, U, (V a, unsigned n), EMU_RIGHT(U, n)) \
    OLD(P, sll_epi##N, V, U, (V a, __m128i n), EMU_LEFT(U, n[0])) OLD(P, srl_epi##N, V, U, (V a, __m128i n), EMU_RIGHT(U, n[0])) \
    OLD(P, sllv_epi##N, V, U, (V a, V b), EMU_LEFT(U, EMU_B(U))) OLD(P, srlv_epi##N, V, U, (V a, V b), EMU_RIGHT(U, EMU_B(U))) \
    NEW(P, srai_epi##N, V, T, (V a, unsigned n), EMU_SIGNED_RIGHT(T, n)) OLD(P, set1_epi##N, V, T, (T x), x) \
    EMU_PLAIN(P, movm_epi##N, V, T, (uint64_t k), -(T)EMU_ON) EMU K P##_movepi##N##_mask(V a) EMU_BITS(V, T, EMU_A(T) < 0) \
    EMU_PLAIN(P, loadu_epi##N, V, U, (const void *p), EMU_AT(U, *(char *)p)[i]) \
    EMU void P##_storeu_epi##N(void *p, V a) { __builtin_memcpy(p, &a, sizeof a); } \
    EMU_TEST(P, test_epi##N, K, V, U, (V a, V b), EMU_A(U) & EMU_B(U)) \
    EMU_TEST(P, testn_epi##N, K, V, U, (V a, V b), !(EMU_A(U) & EMU_B(U))) \
    EMU_PLAIN(P, ternarylogic_epi##N, V, U, (V a, V b, V c, int n), emu_ternary(EMU_A(U), EMU_B(U), EMU_C(U), n)) \
    EMU_PLAIN(P, mask_ternarylogic_epi##N, V, U, (V a, uint64_t k, V b, V c, int n), \
        EMU_ON ? emu_ternary(EMU_A(U), EMU_B(U), EMU_C(U), n) : EMU_A(U))

#define EMU_FLOATS(OLD, P, S, K, V, I, T, U) EMU_MOVES(OLD, P, S, V, I, U) EMU_ORDER(OLD, P, S, K, V, T) \
    OLD(P, add_##S, V, T, (V a, V b), EMU_A(T) + EMU_B(T)) OLD(P, sub_##S, V, T, (V a, V b), EMU_A(T) - EMU_B(T)) \
    OLD(P, mul_##S, V, T, (V a, V b), EMU_A(T) * EMU_B(T)) OLD(P, div_##S, V, T, (V a, V b), EMU_A(T) / EMU_B(T)) \
    OLD(P, and_##S, V, U, (V a, V b), EMU_A(U) & EMU_B(U)) OLD(P, andnot_##S, V, U, (V a, V b), ~EMU_A(U) & EMU_B(U)) \
    OLD(P, or_##S, V, U, (V a, V b), EMU_A(U) | EMU_B(U)) OLD(P, xor_##S, V, U, (V a, V b), EMU_A(U) ^ EMU_B(U)) \
    OLD(P, set1_##S, V, T, (T x), x)

EMU_INTEGERS(EMU_ALL, EMU_ALL, _mm512, 8, __mmask64, __m512i, int8_t, uint8_t)
EMU_INTEGERS(EMU_ALL, EMU_ALL, _mm512, 16, __mmask32, __m512i, int16_t, uint16_t)
EMU_INTEGERS(EMU_ALL, EMU_ALL, _mm512, 32, __mmask16, __m512i, int32_t, uint32_t)
EMU_INTEGERS(EMU_ALL, EMU_ALL, _mm512, 64, __mmask8, __m512i, int64_t, uint64_t)
EMU_INTEGERS(EMU_MASKED, EMU_MASKED, _mm256, 8, __mmask32, __m256i, int8_t, uint8_t)
EMU_INTEGERS(EMU_MASKED, EMU_MASKED, _mm256, 16, __mmask16, __m256i, int16_t, uint16_t)
EMU_INTEGERS(EMU_MASKED, EMU_MASKED, _mm256, 32, __mmask8, __m256i, int32_t, uint32_t)
EMU_INTEGERS(EMU_MASKED, EMU_ALL, _mm256, 64, __mmask8, __m256i, int64_t, uint64_t)
EMU_INTEGERS(EMU_MASKED, EMU_MASKED, _mm, 8, __mmask16, __m128i, int8_t, uint8_t)
EMU_INTEGERS(EMU_MASKED, EMU_MASKED, _mm, 16, __mmask8, __m128i, int16_t, uint16_t)
EMU_INTEGERS(EMU_MASKED, EMU_MASKED, _mm, 32, __mmask8, __m128i, int32_t, uint32_t)
EMU_INTEGERS(EMU_MASKED, EMU_ALL, _mm, 64, __mmask8, __m128i, int64_t, uint64_t)
EMU_FLOATS(EMU_ALL, _mm512, ps, __mmask16, __m512, __m512i, float, uint32_t)
EMU_FLOATS(EMU_ALL, _mm512, pd, __mmask8, __m512d, __m512i, double, uint64_t)
EMU_FLOATS(EMU_MASKED, _mm256, ps, __mmask8, __m256, __m256i, float, uint32_t)
EMU_FLOATS(EMU_MASKED, _mm256, pd, __mmask8, __m256d, __m256i, double, uint64_t)

/* ---- 512 bits only ---- */

#define EMU_CAST(name, V, From) \
    EMU V _mm512_##name(From a) { V r = {0}; __builtin_memcpy(&r, &a, sizeof a < sizeof r ? sizeof a : sizeof r); return r; }
EMU_CAST(castps_si512, __m512i, __m512) EMU_CAST(castpd_si512, __m512i, __m512d) EMU_CAST(castpd_ps, __m512, __m512d)
EMU_CAST(castsi512_ps, __m512, __m512i) EMU_CAST(castsi512_pd, __m512d, __m512i) EMU_CAST(castps_pd, __m512d, __m512)
EMU_CAST(castsi512_si256, __m256i, __m512i) EMU_CAST(castsi512_si128, __m128i, __m512i) EMU_CAST(castps512_ps256, __m256, __m512)
EMU_CAST(castsi256_si512, __m512i, __m256i) EMU_CAST(castsi128_si512, __m512i, __m128i) EMU_CAST(castps256_ps512, __m512, __m256)

#define EMU_WHOLE(S, V) EMU V _mm512_setzero_##S(void) { return (V){0}; } \
    EMU V _mm512_loadu_##S(const void *p) { V r; __builtin_memcpy(&r, p, sizeof r); return r; } \
    EMU V _mm512_load_##S(const void *p) { return _mm512_loadu_##S(emu_aligned(p, 64)); } \
    EMU void _mm512_storeu_##S(void *p, V a) { __builtin_memcpy(p, &a, sizeof a); } \
    EMU void _mm512_store_##S(void *p, V a) { _mm512_storeu_##S((void *)emu_aligned(p, 64), a); }
EMU_WHOLE(si512, __m512i) EMU_WHOLE(ps, __m512) EMU_WHOLE(pd, __m512d)
#define _mm512_and_si512 _mm512_and_epi64
#define _mm512_andnot_si512 _mm512_andnot_epi64
#define _mm512_or_si512 _mm512_or_epi64
#define _mm512_xor_si512 _mm512_xor_epi64
#define _mm512_setr_epi32(...) ((__m512i)(int32_t __attribute__((vector_size(64)))){__VA_ARGS__})
#define _mm512_setr_epi64(...) ((__m512i){__VA_ARGS__})

#define EMU_FOLD(name, S, V, T, start, step) \
    EMU T _mm512_mask_reduce_##name##_##S(uint64_t k, V a) { T r = (start); EMU_EACH(V, T) if (EMU_ON) r = (step); return r; } \
    EMU T _mm512_reduce_##name##_##S(V a) { return _mm512_mask_reduce_##name##_##S(~0ULL, a); }
#define EMU_EXTREMES(S, V, T, low, high) EMU_FOLD(min, S, V, T, high, r < EMU_A(T) ? r : EMU_A(T)) \
    EMU_FOLD(max, S, V, T, low, r > EMU_A(T) ? r : EMU_A(T))
#define EMU_WIDE(N, T, U) EMU_EXTREMES(epi##N, __m512i, T, INT##N##_MIN, INT##N##_MAX) EMU_EXTREMES(epu##N, __m512i, U, 0, UINT##N##_MAX) \
    EMU_FOLD(add, epi##N, __m512i, T, 0, (U)r + EMU_A(U)) EMU_FOLD(or, epi##N, __m512i, T, 0, r | EMU_A(T)) \
    EMU_FOLD(and, epi##N, __m512i, T, -1, r & EMU_A(T)) \
    EMU_ALL(_mm512, alignr_epi##N, __m512i, U, (__m512i a, __m512i b, int n), \
            (i + n % (512 / N) < 512 / N ? EMU_AT(U, b) : EMU_AT(U, a))[(i + n) % (512 / N)])
EMU_WIDE(32, int32_t, uint32_t) EMU_WIDE(64, int64_t, uint64_t)
EMU_EXTREMES(ps, __m512, float, -__builtin_inff(), __builtin_inff()) EMU_EXTREMES(pd, __m512d, double, -__builtin_inf(), __builtin_inf())

#define EMU_CONVERT(name, V, T, From, F) EMU_ALL(_mm512, cvt##name, V, T, (From a), (T)EMU_A(F))
#define EMU_WIDEN(F, T, From) EMU_CONVERT(epu##F##_epi##T, __m512i, uint##T##_t, From, uint##F##_t) \
    EMU_CONVERT(epi##F##_epi##T, __m512i, int##T##_t, From, int##F##_t)
EMU_WIDEN(8, 16, __m256i) EMU_WIDEN(8, 32, __m128i) EMU_WIDEN(8, 64, __m128i) EMU_WIDEN(16, 32, __m256i) EMU_WIDEN(16, 64, __m128i)
EMU_WIDEN(32, 64, __m256i)
EMU_CONVERT(epi64_epi32, __m256i, uint32_t, __m512i, uint64_t) EMU_CONVERT(epi32_epi16, __m256i, uint16_t, __m512i, uint32_t)
EMU_CONVERT(epi32_epi8, __m128i, uint8_t, __m512i, uint32_t) EMU_CONVERT(epi16_epi8, __m256i, uint8_t, __m512i, uint16_t)
EMU_CONVERT(ps_pd, __m512d, double, __m256, float) EMU_CONVERT(pd_ps, __m256, float, __m512d, double)
EMU_CONVERT(epi32_ps, __m512, float, __m512i, int32_t) EMU_CONVERT(epi32_pd, __m512d, double, __m256i, int32_t)
EMU_ALL(_mm512, cvtph_ps, __m512, float, (__m256i a), _cvtsh_ss(EMU_A(uint16_t)))

#define EMU_GATHER(name, V, U, I, X) \
    EMU_PLAIN(_mm512, name, V, U, (I b, const void *p, int scale), *EMU_AT(U, ((char *)p)[(int64_t)EMU_B(X) * scale])) \
    EMU_PLAIN(_mm512, mask_##name, V, U, (V a, uint64_t k, I b, const void *p, int scale), \
        EMU_ON ? *EMU_AT(U, ((char *)p)[(int64_t)EMU_B(X) * scale]) : EMU_A(U))
EMU_GATHER(i32gather_epi32, __m512i, uint32_t, __m512i, int32_t) EMU_GATHER(i32gather_ps, __m512, uint32_t, __m512i, int32_t)
EMU_GATHER(i32gather_epi64, __m512i, uint64_t, __m256i, int32_t) EMU_GATHER(i32gather_pd, __m512d, uint64_t, __m256i, int32_t)
EMU_GATHER(i64gather_epi64, __m512i, uint64_t, __m512i, int64_t) EMU_GATHER(i64gather_pd, __m512d, uint64_t, __m512i, int64_t)

/* Lookups in a table of 16 bytes, which each 128-bit block has a copy of. */
EMU_PLAIN(_mm512, broadcast_i32x4, __m512i, uint32_t, (__m128i a), EMU_AT(uint32_t, a)[i % 4])
EMU_PLAIN(_mm512, shuffle_epi8, __m512i, uint8_t, (__m512i a, __m512i b),
          EMU_B(uint8_t) & 0x80 ? 0 : EMU_AT(uint8_t, a)[i / 16 * 16 + EMU_B(uint8_t) % 16])

/* Shuffles by an immediate: of the four lanes of each group, and of the four 128-bit blocks. */
#define EMU_OF_FOUR(i) ((i) / 4 * 4 + (n >> 2 * ((i) % 4) & 3))
#define EMU_BLOCKS(S, V, U) EMU_ALL(_mm512, shuffle_##S, V, U, (V a, V b, int n), \
    (i < EMU_N(V, U) / 2 ? EMU_AT(U, a) : EMU_AT(U, b))[EMU_OF_FOUR(i / EMU_N(__m128i, U)) * EMU_N(__m128i, U) + i % EMU_N(__m128i, U)])
EMU_BLOCKS(i32x4, __m512i, uint32_t) EMU_BLOCKS(i64x2, __m512i, uint64_t) EMU_BLOCKS(f32x4, __m512, uint32_t)
EMU_BLOCKS(f64x2, __m512d, uint64_t)
EMU_ALL(_mm512, shuffle_epi32, __m512i, uint32_t, (__m512i a, int n), EMU_AT(uint32_t, a)[EMU_OF_FOUR(i)])
EMU_ALL(_mm512, permute_ps, __m512, uint32_t, (__m512 a, int n), EMU_AT(uint32_t, a)[EMU_OF_FOUR(i)])
EMU_ALL(_mm512, permutex_pd, __m512d, uint64_t, (__m512d a, int n), EMU_AT(uint64_t, a)[EMU_OF_FOUR(i)])
EMU_ALL(_mm512, permutex_epi64, __m512i, uint64_t, (__m512i a, int n), EMU_AT(uint64_t, a)[EMU_OF_FOUR(i)])
EMU_ALL(_mm512, shuffle_ps, __m512, uint32_t, (__m512 a, __m512 b, int n),
        (i & 2 ? EMU_AT(uint32_t, b) : EMU_AT(uint32_t, a))[EMU_OF_FOUR(i)])
EMU_ALL(_mm512, permute_pd, __m512d, uint64_t, (__m512d a, int n), EMU_AT(uint64_t, a)[(i & ~1) + (n >> i & 1)])
EMU_ALL(_mm512, movedup_pd, __m512d, uint64_t, (__m512d a), EMU_AT(uint64_t, a)[i & ~1])
EMU_ALL(_mm512, moveldup_ps, __m512, uint32_t, (__m512 a), EMU_AT(uint32_t, a)[i & ~1])
EMU_ALL(_mm512, movehdup_ps, __m512, uint32_t, (__m512 a), EMU_AT(uint32_t, a)[i | 1])
#define EMU_PART(S, V, Part) EMU Part _mm512_extract##S(V a, int n) { return EMU_AT(Part, a)[n]; } \
    EMU V _mm512_insert##S(V a, Part b, int n) { EMU_AT(Part, a)[n] = b; return a; }
EMU_PART(i64x4, __m512i, __m256i) EMU_PART(i32x8, __m512i, __m256i) EMU_PART(i32x4, __m512i, __m128i) EMU_PART(f32x8, __m512, __m256)
EMU_PART(f64x4, __m512d, __m256d)
#define _mm512_extracti64x4_epi64 _mm512_extracti64x4

#define EMU_FUSED(S, V, T, fma) EMU_PLAIN(_mm512, fmadd_##S, V, T, (V a, V b, V c), fma(EMU_A(T), EMU_B(T), EMU_C(T))) \
    EMU_PLAIN(_mm512, fmaddsub_##S, V, T, (V a, V b, V c), fma(EMU_A(T), EMU_B(T), i & 1 ? EMU_C(T) : -EMU_C(T)))
EMU_FUSED(ps, __m512, float, __builtin_fmaf) EMU_FUSED(pd, __m512d, double, __builtin_fma)
EMU __m512 _mm512_scalef_ps(__m512 a, __m512 b) EMU_BODY(__m512, float, (float)(a[i] * __builtin_exp2(__builtin_floor(b[i]))))
EMU __m512 _mm512_reduce_ps(__m512 a, int rounding) {
    if (rounding != _MM_FROUND_TO_NEG_INF) __builtin_trap();
    EMU_BODY(__m512, float, __builtin_isinf(a[i])
        ? 0 : __builtin_fminf(a[i] - __builtin_floorf(a[i]), a[i] == a[i] ? 0x1.fffffep-1F : a[i]))
}

#define EMU_BYTES(n) (EMU_AT(uint8_t, a)[n] * EMU_AT(int8_t, b)[n])
#define EMU_WORDS(n) ((int64_t)EMU_AT(int16_t, a)[n] * EMU_AT(int16_t, b)[n])
EMU int16_t emu_saturate(int x) { return x > INT16_MAX ? INT16_MAX : x < INT16_MIN ? INT16_MIN : x; }
EMU_PLAIN(_mm512, maddubs_epi16, __m512i, int16_t, (__m512i a, __m512i b), emu_saturate(EMU_BYTES(2 * i) + EMU_BYTES(2 * i + 1)))
#define EMU_PACKED(T) (i % EMU_N(__m128i, T) + i / (2 * EMU_N(__m128i, T)) * EMU_N(__m128i, T))
#define EMU_PACKS(name, To, T, low, high) EMU_PLAIN(_mm512, name, __m512i, To, (__m512i a, __m512i b), \
    ({ const T x = (i & EMU_N(__m128i, T) ? EMU_AT(T, b) : EMU_AT(T, a))[EMU_PACKED(T)]; x < low ? low : x > high ? high : x; }))
EMU_PACKS(packs_epi32, int16_t, int32_t, INT16_MIN, INT16_MAX) EMU_PACKS(packs_epi16, int8_t, int16_t, INT8_MIN, INT8_MAX)
EMU_PLAIN(_mm512, sad_epu8, __m512i, uint64_t, (__m512i a, __m512i b),
          ({ int sum = 0; for (int j = 8 * i; j < 8 * i + 8; j++) sum += __builtin_abs(EMU_AT(uint8_t, a)[j] - EMU_AT(uint8_t, b)[j]); sum; }))
EMU_PLAIN(_mm512, madd_epi16, __m512i, uint32_t, (__m512i a, __m512i b), EMU_WORDS(2 * i) + EMU_WORDS(2 * i + 1))
EMU_PLAIN(_mm512, dpbusd_epi32, __m512i, uint32_t, (__m512i c, __m512i a, __m512i b),
          EMU_C(uint32_t) + EMU_BYTES(4 * i) + EMU_BYTES(4 * i + 1) + EMU_BYTES(4 * i + 2) + EMU_BYTES(4 * i + 3))

/* ---- mask registers ---- */

#define EMU_MASKS(N, bits) \
    EMU __mmask##N _kand_mask##N(__mmask##N a, __mmask##N b) { return a & b; } \
    EMU __mmask##N _kandn_mask##N(__mmask##N a, __mmask##N b) { return ~a & b; } \
    EMU __mmask##N _kor_mask##N(__mmask##N a, __mmask##N b) { return a | b; } \
    EMU __mmask##N _kxor_mask##N(__mmask##N a, __mmask##N b) { return a ^ b; } \
    EMU __mmask##N _knot_mask##N(__mmask##N a) { return ~a; } \
    EMU unsigned char _kortestz_mask##N##_u8(__mmask##N a, __mmask##N b) { return (a | b) == 0; } \
    EMU __mmask##bits _cvtmask##N##_u##bits(__mmask##N a) { return a; } EMU __mmask##N _cvtu##bits##_mask##N(__mmask##bits a) { return a; }
EMU_MASKS(8, 32) EMU_MASKS(16, 32) EMU_MASKS(32, 32) EMU_MASKS(64, 64)
EMU __mmask16 _mm512_kunpackb(__mmask8 a, __mmask8 b) { return a << 8 | b; }
EMU __mmask32 _mm512_kunpackw(__mmask16 a, __mmask16 b) { return (__mmask32)a << 16 | b; }
EMU __mmask64 _mm512_kunpackd(__mmask32 a, __mmask32 b) { return (__mmask64)a << 32 | b; }
/* clang-format on */

#endif
