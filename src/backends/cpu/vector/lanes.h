/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * lanes.h - permutations and reductions of lanes, written once for vectors of 16, 32 and 64 bytes. A vector_*.h must be included first.
 *
 * Arguments that choose lanes must be constants after inlining. The compiler then finds the shuffle instructions. Each permutation is
 * a macro that gives the source of 4-byte lane i, among the lanes of a followed by those of b. With eight lanes:
 *
 *     v_swap(a, 2)             a2 a3 a0 a1 a6 a7 a4 a5        v_unzip(4, a, b, 0)        a0 a2 b0 b2 a4 a6 b4 b6
 *     v_mirror(a, 2)           a3 a2 a1 a0 a7 a6 a5 a4        v_halves(a, b, 0)          a0 a2 a4 a6 b0 b2 b4 b6
 *     v_upper_of(a, b, 2)      a0 a1 b2 b3 a4 a5 b6 b7        v_interleave(4, a, b, 0)   a0 b0 a1 b1 a2 b2 a3 b3
 */
#ifndef ST_CPU_VECTOR_LANES_H
#define ST_CPU_VECTOR_LANES_H

#define FOUR_LANES(SOURCE, x, i) SOURCE((i), x), SOURCE(((i) + 1), x), SOURCE(((i) + 2), x), SOURCE(((i) + 3), x)
#if VECTOR_BYTES == 16
#define ALL_LANES(SOURCE, x) FOUR_LANES(SOURCE, x, 0)
enum { LANE_BITS = 2 };
#elif VECTOR_BYTES == 32
#define ALL_LANES(SOURCE, x) FOUR_LANES(SOURCE, x, 0), FOUR_LANES(SOURCE, x, 4)
enum { LANE_BITS = 3 };
#else
#define ALL_LANES(SOURCE, x) FOUR_LANES(SOURCE, x, 0), FOUR_LANES(SOURCE, x, 4), FOUR_LANES(SOURCE, x, 8), FOUR_LANES(SOURCE, x, 12)
enum { LANE_BITS = 4 };
#endif

/* The lanes of 4 bytes. */
enum { LANES = 1 << LANE_BITS };

#if defined(__clang__)
#define PERMUTE(a, b, SOURCE, x) ((vec)__builtin_shufflevector((vec_u32)(a), (vec_u32)(b), ALL_LANES(SOURCE, x)))
#else /* GCC finds the shuffles of two registers only for lanes of floats */
#define PERMUTE(a, b, SOURCE, x) ((vec)__builtin_shuffle((vec_f32)(a), (vec_f32)(b), (vec_u32){ALL_LANES(SOURCE, x)}))
#endif

/* Returns from the function. x is a power of two below LANES. */
#define RETURN_PERMUTED(a, b, SOURCE, x)                                                                                                   \
    if ((x) == 1) return PERMUTE(a, b, SOURCE, 1);                                                                                         \
    if ((x) == 2) return PERMUTE(a, b, SOURCE, 2);                                                                                         \
    return (x) == 4 ? PERMUTE(a, b, SOURCE, 4) : PERMUTE(a, b, SOURCE, 8)

#define SWAPPED(i, distance) (((i) ^ (distance)) % LANES)
#define MIRRORED(i, half) (((i) ^ (2 * (half) - 1)) % LANES)
#define UPPER_OF(i, half) ((i) + (i) / (half) % 2 * LANES)
#define UNZIPPED(i, is_odd) ((i) / 4 * 4 + (i) % 2 * 2 + (i) / 2 % 2 * LANES + (is_odd))
#define UNZIPPED_PIECES(i, is_odd) ((i) / 4 * 8 + (i) % 4 + 4 * (is_odd))
#define HALVES(i, is_high) (2 * (i) + (is_high))
#define MIDDLE_EXCHANGED(i, unused) (((i) % 2 + (i) / 2 % 2 * 4 + (i) / 4 % 2 * 2) % LANES)
#define LOWER_INTERLEAVED(i, unit) ((i) / (unit) % 2 * LANES + (i) / (2 * (unit)) * (unit) + (i) % (unit))
#define UPPER_INTERLEAVED(i, unit) (LOWER_INTERLEAVED(i, unit) + LANES / 2)

INLINE vec v_swap(vec v, int distance) { RETURN_PERMUTED(v, v, SWAPPED, distance); }

/* Reverses each group of 2 * half lanes. */
INLINE vec v_mirror(vec v, int half) { RETURN_PERMUTED(v, v, MIRRORED, half); }

/* In each group of 2 * half lanes, the lower half of a and the upper half of b. */
INLINE vec v_upper_of(vec a, vec b, int half) { RETURN_PERMUTED(a, b, UPPER_OF, half); }

/* Undoes v_zip for a size of 4 or 8. For 16, returns the even or the odd 16-byte pieces of a and then b. One instruction everywhere. */
INLINE vec v_unzip(size_t size, vec a, vec b, int is_odd) {
    if (size == 8) return v_zip(8, a, b, is_odd);
    if (size == 4) return is_odd ? PERMUTE(a, b, UNZIPPED, 1) : PERMUTE(a, b, UNZIPPED, 0);
    return is_odd ? PERMUTE(a, b, UNZIPPED_PIECES, 1) : PERMUTE(a, b, UNZIPPED_PIECES, 0);
}

/* The low or the high halves of the 8-byte lanes of a and then b. */
INLINE vec v_halves(vec a, vec b, int is_high) {
    const vec unzipped = v_unzip(4, a, b, is_high);
    if (LANES == 8) return PERMUTE(unzipped, unzipped, MIDDLE_EXCHANGED, 0); /* AVX2 has no permutation of two whole registers */
    return is_high ? PERMUTE(a, b, HALVES, 1) : PERMUTE(a, b, HALVES, 0);
}

/* Like v_zip, but of the halves of whole vectors, and for a size of 4, 8 or 16. */
INLINE vec v_interleave(size_t size, vec a, vec b, int is_high) {
    if (is_high) {
        RETURN_PERMUTED(a, b, UPPER_INTERLEAVED, size / 4);
    }
    RETURN_PERMUTED(a, b, LOWER_INTERLEAVED, size / 4);
}

/*
 * One step of a transposition of lanes of 4 or 8 bytes: half of the lanes of a, and the same lanes of b. Combining the even and the odd
 * fold of all pairs of vectors, for each level from 0 on, reduces vector i to lane i.
 */
INLINE vec v_fold(size_t size, int level, vec a, vec b, int is_odd) { return v_unzip(size << level < 16 ? size : 16, a, b, is_odd); }

/* Transposes LANES vectors of 4-byte lanes in place. */
INLINE void v_transpose(vec *v) {
    UNROLL for (int level = 0; level < LANE_BITS; level++) {
        UNROLL for (int i = 0; i < LANES; i++) {
            if (i >> level & 1) continue;
            const vec a = v[i];
            const vec b = v[i + (1 << level)];
            v[i] = v_fold(4, level, a, b, 0);
            v[i + (1 << level)] = v_fold(4, level, a, b, 1);
        }
    }
}

#if !defined(HAS_OWN_OTHER)
/* The maximum of signed 4-byte lanes whose minimum is `least`. */
INLINE vec v_other(vec a, vec b, vec least) {
    (void)least;
    return v_max(ST_I32, a, b);
}
#endif

/* Keeps `marks` nonzero, or makes it so if a or b has a NaN. With mask registers, a blend is cheaper than a mask as a vector. */
INLINE vec v_mark_nans(st_dtype type, vec marks, vec a, vec b) {
#if defined(HAS_MASK_REGISTERS)
    return m_select(lane_size(type), m_unordered(type, a, b), ~v_zero(), marks);
#else
    return marks | v_unordered(type, a, b);
#endif
}

/* Wraps around. */
INLINE vec v_add(size_t size, vec a, vec b) { return size == 4 ? (vec)((vec_u32)a + (vec_u32)b) : (vec)((vec_u64)a + (vec_u64)b); }

/* The mask of the lanes whose top bit is set. */
INLINE vec v_is_negative(size_t size, vec v) {
    if (size == 2) return (vec)((vec_i16)v >> 15);
    return size == 4 ? (vec)((vec_i32)v >> 31) : v_less(signed_lane(size), v, v_zero());
}

/* The bits of the first lane. */
INLINE uint64_t v_first(size_t size, vec v) { return load_lane(size, &v); }

/* The bits of the least lane. */
INLINE uint64_t v_least(st_dtype type, vec v) {
    const size_t size = lane_size(type);
    UNROLL for (int level = LANE_BITS - 1; level >= 0; level--) if (4U << level >= size) v = v_min(type, v, v_swap(v, 1 << level));
    if (size <= 2) v = v_min(type, v, (vec)((vec_u32)v << 16 | (vec_u32)v >> 16));
    if (size == 1) v = v_min(type, v, (vec)((vec_u16)v << 8 | (vec_u16)v >> 8));
    return v_first(size, v);
}

/* The bits that are set in any lane of 4 or 8 bytes. */
INLINE uint64_t v_union(size_t size, vec v) {
    UNROLL for (int level = LANE_BITS - 1; level >= 0; level--) if (4U << level >= size) v |= v_swap(v, 1 << level);
    return v_first(size, v);
}

#endif
