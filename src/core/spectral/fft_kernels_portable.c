/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_kernels_portable.c - portable FFT passes with 16-byte vectors. On AArch64, they use NEON's fused multiply-add. */
#if defined(__aarch64__)
#include <arm_neon.h>
#define MULTIPLY_ADD_F32(a, b, c) vfmaq_f32(c, a, b)
#define MULTIPLY_ADD_F64(a, b, c) vfmaq_f64(c, a, b)
#else
#define MULTIPLY_ADD_F32(a, b, c) ((a) * (b) + (c))
#define MULTIPLY_ADD_F64(a, b, c) ((a) * (b) + (c))
#endif

typedef float four_floats __attribute__((vector_size(16)));
typedef double two_doubles __attribute__((vector_size(16)));

#define NAME(x) x##_f32
#define REAL float
#define VECTOR four_floats
#define LANES 2
#define LOAD(p) (*(const four_floats_anywhere *)(const void *)(p))
#define STORE(p, v) (*(four_floats_anywhere *)(void *)(p) = (v))
#define EACH(x) ((four_floats){x, x, x, x})
#define SWAP(v) ((four_floats){(v)[1], (v)[0], (v)[3], (v)[2]})
#define EVEN(v) ((four_floats){(v)[0], (v)[0], (v)[2], (v)[2]})
#define ODD(v) ((four_floats){(v)[1], (v)[1], (v)[3], (v)[3]})
#define REVERSE(v) ((four_floats){(v)[2], (v)[3], (v)[0], (v)[1]})
#define MULTIPLY_ADD MULTIPLY_ADD_F32
#define SIGNS ((four_floats){-1, 1, -1, 1})
#define ALTERNATE(a, b, c) ((a) * (b) + (c) * SIGNS)
#define FIRST_PAIRS(re, im) ((four_floats){(re)[0], (im)[0], (re)[1], (im)[1]})
#define LAST_PAIRS(re, im) ((four_floats){(re)[2], (im)[2], (re)[3], (im)[3]})
#define REAL_PARTS(first, last) ((four_floats){(first)[0], (first)[2], (last)[0], (last)[2]})
#define IMAGINARY_PARTS(first, last) ((four_floats){(first)[1], (first)[3], (last)[1], (last)[3]})
#define PAIR(p) (*(const pair_anywhere *)(const void *)(p))
#define LOAD_APART(p, pitch) ((four_floats)(two_doubles){PAIR(p), PAIR((p) + (pitch))})
#define STORE_APART(p, pitch, v) (*(pair_anywhere *)(void *)(p) = HALF(v, 0), *(pair_anywhere *)(void *)((p) + (pitch)) = HALF(v, 1))
#define HALF(v, i) ((two_doubles)(v))[i]
typedef double pair_anywhere __attribute__((aligned(4), may_alias)); /* of floats */
#define TRANSPOSE(x) transpose_block_f32(x)
static inline void transpose_block_f32(four_floats x[2]) {
    const four_floats a = x[0], b = x[1];
    x[0] = (four_floats){a[0], a[1], b[0], b[1]};
    x[1] = (four_floats){a[2], a[3], b[2], b[3]};
}
typedef float four_floats_anywhere __attribute__((vector_size(16), aligned(4), may_alias));
#include "spectral/fft_kernels.inc"

#define NAME(x) x##_f64
#define REAL double
#define VECTOR two_doubles
#define LANES 1
#define LOAD(p) (*(const two_doubles_anywhere *)(const void *)(p))
#define STORE(p, v) (*(two_doubles_anywhere *)(void *)(p) = (v))
#define EACH(x) ((two_doubles){x, x})
#define SWAP(v) ((two_doubles){(v)[1], (v)[0]})
#define EVEN(v) ((two_doubles){(v)[0], (v)[0]})
#define ODD(v) ((two_doubles){(v)[1], (v)[1]})
#define REVERSE(v) (v)
#define MULTIPLY_ADD MULTIPLY_ADD_F64
#define SIGNS ((two_doubles){-1, 1})
#define ALTERNATE(a, b, c) ((a) * (b) + (c) * SIGNS)
#define FIRST_PAIRS(re, im) ((two_doubles){(re)[0], (im)[0]})
#define LAST_PAIRS(re, im) ((two_doubles){(re)[1], (im)[1]})
#define REAL_PARTS(first, last) ((two_doubles){(first)[0], (last)[0]})
#define IMAGINARY_PARTS(first, last) ((two_doubles){(first)[1], (last)[1]})
#define LOAD_APART(p, pitch) ((void)(pitch), LOAD(p))
#define STORE_APART(p, pitch, v) ((void)(pitch), STORE(p, v))
#define TRANSPOSE(x) (void)(x)
typedef double two_doubles_anywhere __attribute__((vector_size(16), aligned(8), may_alias));
#include "spectral/fft_kernels.inc"

#ifdef __wasm__
const st_transform_kernels st_transform_portable = {ST_PASS_KERNELS(2, f32, NULL), ST_PASS_KERNELS(1, f64, NULL)};
#else
const st_transform_kernels st_transform_portable = {ST_PASS_KERNELS(2, f32, &short_lines_f32), ST_PASS_KERNELS(1, f64, &short_lines_f64)};
#endif
