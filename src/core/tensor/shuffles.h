/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * shuffles.h - shuffles of two registers with 2 to 16 lanes. LOW and HIGH interleave them (ab and cd give ac and bd). EVEN and ODD
 * deinterleave them.
 */
#ifndef ST_TENSOR_SHUFFLES_H
#define ST_TENSOR_SHUFFLES_H

#define LOW_2(a, b) __builtin_shufflevector(a, b, 0, 2)
#define HIGH_2(a, b) __builtin_shufflevector(a, b, 1, 3)
#define EVEN_2(a, b) __builtin_shufflevector(a, b, 0, 2)
#define ODD_2(a, b) __builtin_shufflevector(a, b, 1, 3)

#define LOW_4(a, b) __builtin_shufflevector(a, b, 0, 4, 1, 5)
#define HIGH_4(a, b) __builtin_shufflevector(a, b, 2, 6, 3, 7)
#define EVEN_4(a, b) __builtin_shufflevector(a, b, 0, 2, 4, 6)
#define ODD_4(a, b) __builtin_shufflevector(a, b, 1, 3, 5, 7)

#define LOW_8(a, b) __builtin_shufflevector(a, b, 0, 8, 1, 9, 2, 10, 3, 11)
#define HIGH_8(a, b) __builtin_shufflevector(a, b, 4, 12, 5, 13, 6, 14, 7, 15)
#define EVEN_8(a, b) __builtin_shufflevector(a, b, 0, 2, 4, 6, 8, 10, 12, 14)
#define ODD_8(a, b) __builtin_shufflevector(a, b, 1, 3, 5, 7, 9, 11, 13, 15)

#define LOW_16(a, b) __builtin_shufflevector(a, b, 0, 16, 1, 17, 2, 18, 3, 19, 4, 20, 5, 21, 6, 22, 7, 23)
#define HIGH_16(a, b) __builtin_shufflevector(a, b, 8, 24, 9, 25, 10, 26, 11, 27, 12, 28, 13, 29, 14, 30, 15, 31)
#define EVEN_16(a, b) __builtin_shufflevector(a, b, 0, 2, 4, 6, 8, 10, 12, 14, 16, 18, 20, 22, 24, 26, 28, 30)
#define ODD_16(a, b) __builtin_shufflevector(a, b, 1, 3, 5, 7, 9, 11, 13, 15, 17, 19, 21, 23, 25, 27, 29, 31)

/* The same for a number of lanes that is a macro. */
#define SHUFFLE_OF(prefix, lanes) prefix##lanes
#define LOW(lanes, a, b) SHUFFLE_OF(LOW_, lanes)(a, b)
#define HIGH(lanes, a, b) SHUFFLE_OF(HIGH_, lanes)(a, b)
#define EVEN(lanes, a, b) SHUFFLE_OF(EVEN_, lanes)(a, b)
#define ODD(lanes, a, b) SHUFFLE_OF(ODD_, lanes)(a, b)

#endif
