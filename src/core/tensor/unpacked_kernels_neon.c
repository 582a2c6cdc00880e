/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unpacked_kernels_neon.c - products with unpacked weights for AArch64. */
#if defined(__aarch64__)
#include <arm_neon.h>

#define KERNELS st_unpacked_neon
#define LANES 4
#define WIDE_ROWS 8
#define MULTIPLY_ADD(a, b, c) vfmaq_f32(c, a, b)
#define LOAD_F16(from) vcvt_f32_f16(vreinterpret_f16_u16(vld1_u16((const uint16_t *)(from))))
#include "tensor/unpacked_kernels.inc"
#endif
