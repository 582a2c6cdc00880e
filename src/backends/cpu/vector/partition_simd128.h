/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* partition_simd128.h - 128-bit primitives for partition.inc. The including file defines KEY_BYTES as 4 or 8. */
#ifndef ST_CPU_KERNELS_PARTITION_SIMD128_H
#define ST_CPU_KERNELS_PARTITION_SIMD128_H

#include "cpu/vector/vector_simd128.h"

#if KEY_BYTES == 8 && defined(HAS_VECTOR_PAIRS) && !defined(__clang__)

/* GCC copies the registers of each TBL, and then takes more instructions than for one key at a time. */
typedef uint64_t VECTOR;
enum { WIDTH = 1 };

INLINE VECTOR load_vector(const uint64_t *from) { return *from; }
INLINE VECTOR vector_of(uint64_t key) { return key; }

INLINE size_t spread(VECTOR key, VECTOR pivot, uint64_t *left, uint64_t *right) {
    *left = key;
    *right = key;
    return key < pivot;
}

#elif KEY_BYTES == 8 && defined(HAS_VECTOR_PAIRS)

typedef vec_pair VECTOR;
enum { WIDTH = 4 };

INLINE VECTOR load_vector(const void *from) { return v_pair_load(from); }
INLINE VECTOR vector_of(uint64_t key) { return (vec_pair){v_splat(8, key), v_splat(8, key)}; }

INLINE size_t spread(VECTOR v, VECTOR pivots, void *left, void *right) {
    size_t count;
    v = v_pair_set_first(v, v_narrow(8, v_less(ST_U64, v.front, pivots.front), v_less(ST_U64, v.back, pivots.back)), &count);
    v_pair_store(left, v);
    v_pair_store(right, v);
    return count;
}

#else

typedef vec VECTOR;
enum { WIDTH = VECTOR_BYTES / KEY_BYTES };

INLINE VECTOR load_vector(const void *from) { return v_load(from); }
INLINE VECTOR vector_of(uint64_t key) { return v_splat(KEY_BYTES, key); }

INLINE vec lanes_below(vec v, vec pivots) {
#if defined(__aarch64__)
    return v_less(ST_U32, v, pivots);
#else /* x86 compares only with a sign, also when it runs WebAssembly */
    const vec top = v_splat(KEY_BYTES, sign_bit(KEY_BYTES));
    return v_less(signed_lane(KEY_BYTES), v ^ top, pivots ^ top);
#endif
}

INLINE size_t spread(VECTOR v, VECTOR pivots, void *left, void *right) {
    size_t count;
    v = v_permute(v, m_compressor(KEY_BYTES, lanes_below(v, pivots), &count));
    v_store(left, v);
    v_store(right, v);
    return count;
}

#endif
#endif
