/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * weight_kernels_simd128.c - the logit kernels for NEON and SSE4.2. Neither has masked loads, so compilers leave the loops that read an
 * element only under a condition scalar. Those are written with vectors here.
 */
#include "cpu/vector/vector_simd128.h"

/* Vector `part` of a mask of 16 bytes, after each byte is widened to `size` bytes. */
INLINE vec widen_mask(const size_t size, vec mask, const size_t part) {
    mask = v_zip(1, mask, mask, (part & size / 2) != 0);
    if (size >= 4) mask = v_zip(2, mask, mask, (part & size / 4) != 0);
    if (size == 8) mask = v_zip(4, mask, mask, (part & 1) != 0);
    return mask;
}

INLINE void cover_size(const size_t size, const char *from, const uint8_t *mask, size_t count, uint64_t nothing, char *to) {
    const vec fill = v_splat(size, nothing);
    for (; count >= VECTOR_BYTES; count -= VECTOR_BYTES, mask += VECTOR_BYTES) {
        const vec is_kept = v_same_bits(1, v_load(mask), v_zero());
#pragma GCC unroll 8
        for (size_t part = 0; part < size; part++, from += VECTOR_BYTES, to += VECTOR_BYTES)
            v_store(to, v_blend(widen_mask(size, is_kept, part), v_load(from), fill));
    }
#pragma GCC unroll 1
    for (size_t i = 0; i < count; i++) {
        const uint64_t element = mask[i] != 0 ? nothing : load_lane(size, from + i * size);
        memcpy(to + i * size, &element, size);
    }
}

static void cover(size_t size, const void *from, const uint8_t *mask, size_t count, uint64_t nothing, void *to) {
    if (size == 8)
        cover_size(8, from, mask, count, nothing, to);
    else if (size == 4)
        cover_size(4, from, mask, count, nothing, to);
    else
        cover_size(2, from, mask, count, nothing, to);
}

INLINE vec_u64 weights_from(const double *logits, const uint64_t *weights, double bound) {
    return (vec_u64)(v_load(weights) & (vec)((vec_f64)v_load(logits) >= bound));
}

static uint64_t sum_from(const double *logits, const uint64_t *weights, size_t count, double bound) {
    vec_u64 sums = {0};
    for (; count >= 8; count -= 8, logits += 8, weights += 8)
        sums += (weights_from(logits, weights, bound) + weights_from(logits + 2, weights + 2, bound)) +
                (weights_from(logits + 4, weights + 4, bound) + weights_from(logits + 6, weights + 6, bound));
    uint64_t sum = sums[0] + sums[1];
    for (size_t i = 0; i < count; i++) sum += logits[i] >= bound ? weights[i] : 0;
    return sum;
}

INLINE vec is_below(const float *logits, float bound) { return (vec)((vec_f32)v_load(logits) < bound); }

/* Clang would turn four tests of >= into FMAXNM, in which a signaling NaN hides the other operand. */
INLINE int may_reach(const float *logits, float bound) {
    return v_any(~(is_below(logits, bound) & is_below(logits + 4, bound) & is_below(logits + 8, bound) & is_below(logits + 12, bound)));
}

#if defined(__aarch64__)
INLINE float convert_half(uint16_t bits) {
    __fp16 half;
    memcpy(&half, &bits, sizeof half);
    return half;
}
#define WIDEN_HALF convert_half
#define MULTIPLY_ADD(a, b, c) vfmaq_f32(c, a, b)
#endif

#define KERNELS st_weight_simd128
#define BYTES VECTOR_BYTES
#define KEEP_ORDER(v) (void)(v)
#define MOST(a, b) ((singles)v_max(ST_F32, (vec)(a), (vec)(b)))
#define MAX_DOUBLE(a, b) ((doubles)v_max(ST_F64, (vec)(a), (vec)(b)))
#define MAX_KEEPS_NAN FLOAT_MAX_KEEPS_NAN
#define MASKED_LOOPS
#define MAY_REACH may_reach
#define WITHIN(v, low, high) ((vec)(((v) >= (low)) & ((v) < (high))))
#define FROM(v, low) WITHIN(v, low, INFINITY)
#define APPEND(mask, at, places, found)                                                                                                    \
    (found) += v_compress(4, (vec)((vec_u32){0, 1, 2, 3} + (uint32_t)(at)), mask, 0, (places) + (found));
#include "sampling/weight_kernels.inc"
