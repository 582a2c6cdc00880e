/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* vector_portable.h - the remaining operations of vector.h in plain C, on 16 bytes. Compilers map most of them to the baseline SIMD. */
#ifndef ST_CPU_KERNELS_VECTOR_PORTABLE_H
#define ST_CPU_KERNELS_VECTOR_PORTABLE_H

#define VECTOR_BYTES 16
#include "cpu/kernels/vector.h"

#if defined(__clang__)
#define SHUFFLE(type, a, b, ...) ((vec)__builtin_shufflevector((type)(a), (type)(b), __VA_ARGS__))
#else
#define SHUFFLE(type, a, b, ...) ((vec)__builtin_shuffle((type)(a), (type)(b), (type){__VA_ARGS__}))
#endif

/* The bits that exchange a and b in the lanes where b is less. */
INLINE vec exchange_bits(st_dtype type, vec a, vec b) { return (a ^ b) & v_less(type, b, a); }

INLINE vec v_min(st_dtype type, vec a, vec b) { return a ^ exchange_bits(type, a, b); }
INLINE vec v_max(st_dtype type, vec a, vec b) { return b ^ exchange_bits(type, a, b); }
INLINE int v_any(vec mask) { return (mask[0] | mask[1]) != 0; }

INLINE vec v_load_pieces(const char *from, ptrdiff_t step) {
    (void)step;
    return v_load(from);
}

INLINE vec v_zip(size_t size, vec a, vec b, int is_high) {
    if (size == 1 && is_high) return SHUFFLE(vec_u8, a, b, 8, 24, 9, 25, 10, 26, 11, 27, 12, 28, 13, 29, 14, 30, 15, 31);
    if (size == 1) return SHUFFLE(vec_u8, a, b, 0, 16, 1, 17, 2, 18, 3, 19, 4, 20, 5, 21, 6, 22, 7, 23);
    if (size == 2) return is_high ? SHUFFLE(vec_u16, a, b, 4, 12, 5, 13, 6, 14, 7, 15) : SHUFFLE(vec_u16, a, b, 0, 8, 1, 9, 2, 10, 3, 11);
    if (size == 4) return is_high ? SHUFFLE(vec_u32, a, b, 2, 6, 3, 7) : SHUFFLE(vec_u32, a, b, 0, 4, 1, 5);
    return is_high ? SHUFFLE(vec_u64, a, b, 1, 3) : SHUFFLE(vec_u64, a, b, 0, 2);
}

INLINE size_t v_compress(size_t size, vec v, vec mask, int inverts, void *to) {
    size_t count = 0;
    if (inverts) mask = ~mask;
    for (size_t at = 0; at < VECTOR_BYTES; at += size) {
        memcpy((char *)to + count * size, (const char *)&v + at, size);
        count += load_lane(size, (const char *)&mask + at) & 1;
    }
    return count;
}

#endif
