/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* network_kernels.inc - the kernels for networks that were built at run time: network_kernel.inc for each type, and what prepares keys. */
#include "base/invariant.h"

/* Only AVX-512 has the minimum of 64-bit integers, but the other instruction sets have that of doubles. */
#if defined(HAS_MASK_REGISTERS) || defined(VECTOR_PORTABLE)
#define PREFERS_DOUBLES 0
#else
#define PREFERS_DOUBLES 1
#endif

/* Each length of a run has its own code, except in builds for tests: with sanitizers, that would take minutes to compile. */
#if defined(ST_CHECK_INVARIANTS) || defined(ST_EMULATED_AVX512)
#define UNROLLS_RUNS 0
#define UNROLL_RUN
#define RUN_INITIALIZER = {0} /* GCC cannot tell that only the loaded items are read */
#else
#define UNROLLS_RUNS 1
#define UNROLL_RUN UNROLL
#define RUN_INITIALIZER
#endif

#define DOUBLE_INFINITY UINT64_C(0x7ff0000000000000)

/* Hides a value. Otherwise compilers compute the addresses of all operands before a loop and spill them, or copy a loop of two turns. */
#define FORGET(value) __asm__("" : "+r"(value))

enum { SLOT_VECTORS = ST_NETWORK_WIDTH / VECTOR_BYTES };

/* How many pairs of a table can matter for sorting n items. The first 9 pairs for 8 items sort 4. */
INLINE size_t sorting_pairs(size_t n) {
    if (n <= 8) return n <= 4 ? 9 : 19;
    return n <= 12 ? 39 : 60;
}

INLINE const uint8_t *sorting_pair(size_t n, size_t i) {
    if (n <= 8) return st_network_8[i];
    return n <= 12 ? st_network_12[i] : st_network_16[i];
}

#define KEY_TYPE ST_I8
#define NAMED(name) name##_i8
#include "filters/network_kernel.inc"

#define KEY_TYPE ST_I16
#define NAMED(name) name##_i16
#include "filters/network_kernel.inc"

#define KEY_TYPE ST_I32
#define NAMED(name) name##_i32
#include "filters/network_kernel.inc"

#define KEY_TYPE ST_I64
#define NAMED(name) name##_i64
#if defined(VECTOR_PORTABLE) /* baseline vectors cannot compare these */
#define IS_SCALAR
#endif
#include "filters/network_kernel.inc"

/* ---- Keys as doubles ---- */

#if PREFERS_DOUBLES
#define KEY_TYPE ST_F64
#define NAMED(name) name##_f64
#include "filters/network_kernel.inc"

static int fits_doubles(const char *keys, size_t count) {
    const int64_t limit = (int64_t)DOUBLE_INFINITY;
    int64_t is_outside = 0;
    for (size_t i = 0; i < count; i++) {
        const int64_t key = (int64_t)load_lane(8, keys + 8 * i);
        is_outside |= (key > limit) | (key < -limit);
    }
    return !is_outside;
}

static void swap_doubles(char *keys, size_t count) {
    for (size_t i = 0; i < count; i++) {
        const uint64_t bits = load_lane(8, keys + 8 * i), swapped = (int64_t)bits < 0 ? sign_bit(8) - bits : bits;
        memcpy(keys + 8 * i, &swapped, 8);
    }
}

static const st_double_kernels double_kernels = {fits_doubles, swap_doubles, run_network_f64};
#define DOUBLE_KERNELS (&double_kernels)
#else
#define DOUBLE_KERNELS NULL
#endif

/* ---- Windows with NaN ---- */

/* A lane's phase is the fraction of numbers * q. Each NaN subtracts q, and the rank falls if that borrows. The sign bits are flipped. */
INLINE void stage_sized(size_t size, const st_window_stage *stage, const char *keys, char *to) {
    const size_t shift = 8 * size - ST_STAGE_BITS, count = stage->count;
    const uint64_t q = (uint64_t)stage->q << shift;
    const uint32_t *offsets = stage->offsets;
    const vec nan = v_splat(size, stage->nan), step = v_splat(size, q), limit = v_splat(size, q ^ sign_bit(size));
    vec phases[SLOT_VECTORS];
    UNROLL for (size_t k = 0; k < SLOT_VECTORS; k++) phases[k] = v_splat(size, count * q ^ sign_bit(size));
    for (size_t i = 0; i < count; i++, to += ST_NETWORK_WIDTH) {
        const char *from = keys + offsets[i] * size;
        UNROLL for (size_t k = 0; k < SLOT_VECTORS; k++) {
            const vec key = v_load(from + k * VECTOR_BYTES), is_nan = v_same_bits(size, key, nan);
            v_store(to + k * VECTOR_BYTES, key ^ (is_nan & v_less(signed_lane(size), phases[k], limit)));
            phases[k] = v_sub(size, phases[k], is_nan & step);
        }
    }
}

static void stage_windows(size_t size, const st_window_stage *stage, const char *keys, char *to) {
    switch (size) {
        case 2: stage_sized(2, stage, keys, to); break;
        case 4: stage_sized(4, stage, keys, to); break;
        default: stage_sized(8, stage, keys, to); break;
    }
}
