/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * map_macros.h - preprocessor tools for expanding elementwise_list.h.
 *
 * PARAMETERS_n(type) declares the operands of an entry with n of them, and ARGUMENTS_n passes them on. EACH_DERIVATIVE_n(M, NAME, ...)
 * expands M(NAME, operand number, derivative) for each operand.
 */
#ifndef ST_PRIMITIVES_MAP_MACROS_H
#define ST_PRIMITIVES_MAP_MACROS_H

#define PARAMETERS_1(type) type a
#define PARAMETERS_2(type) type a, type b
#define PARAMETERS_3(type) type a, type b, type c
#define PARAMETERS_4(type) type a, type b, type c, type d

#define ARGUMENTS_1 a
#define ARGUMENTS_2 a, b
#define ARGUMENTS_3 a, b, c
#define ARGUMENTS_4 a, b, c, d

#define EACH_DERIVATIVE_1(M, NAME, A) M(NAME, 0, A)
#define EACH_DERIVATIVE_2(M, NAME, A, B) M(NAME, 0, A) M(NAME, 1, B)
#define EACH_DERIVATIVE_3(M, NAME, A, B, C) M(NAME, 0, A) M(NAME, 1, B) M(NAME, 2, C)
#define EACH_DERIVATIVE_4(M, NAME, A, B, C, D) M(NAME, 0, A) M(NAME, 1, B) M(NAME, 2, C) M(NAME, 3, D)

#endif
