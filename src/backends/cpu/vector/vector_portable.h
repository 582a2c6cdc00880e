/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* vector_portable.h - the remaining operations of vector.h in plain C, on 16 bytes. Compilers map most of them to the baseline SIMD. */
#ifndef ST_CPU_KERNELS_VECTOR_PORTABLE_H
#define ST_CPU_KERNELS_VECTOR_PORTABLE_H

#define VECTOR_BYTES 16
#include "cpu/vector/vector.h"

/* The bits that exchange a and b in the lanes where b is less. */
INLINE vec exchange_bits(st_dtype type, vec a, vec b) { return (a ^ b) & v_less(type, b, a); }

INLINE vec v_min(st_dtype type, vec a, vec b) { return a ^ exchange_bits(type, a, b); }
INLINE vec v_max(st_dtype type, vec a, vec b) { return b ^ exchange_bits(type, a, b); }
INLINE int v_any(vec mask) { return (mask[0] | mask[1]) != 0; }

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
