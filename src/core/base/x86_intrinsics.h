/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * x86_intrinsics.h - <immintrin.h> for a file of one instruction set.
 *
 * GCC's header defines the intrinsics of every x86 extension, which takes longer than compiling most kernel files. With the versions whose
 * headers are known, this reads only the parts that the file's flags enable. They require the include guard of <immintrin.h>.
 */
#ifndef ST_BASE_X86_INTRINSICS_H
#define ST_BASE_X86_INTRINSICS_H

#if defined(__clang__) || __GNUC__ > 16 || !defined(__AVX2__) || defined(_IMMINTRIN_H_INCLUDED)
#include <immintrin.h>
#else
#define _IMMINTRIN_H_INCLUDED /* NOLINT(bugprone-reserved-identifier) */
/* clang-format off */
#include <x86gprintrin.h>
#include <smmintrin.h>
#include <avxintrin.h>
#include <avx2intrin.h>
#include <fmaintrin.h>
#include <f16cintrin.h>
#if defined(__AVXVNNI__)
#include <avxvnniintrin.h>
#endif
#if defined(__AVX512F__)
#include <avx512fintrin.h>
#include <avx512cdintrin.h>
#include <avx512vlintrin.h>
#include <avx512bwintrin.h>
#include <avx512dqintrin.h>
#include <avx512vlbwintrin.h>
#include <avx512vldqintrin.h>
#endif
#if defined(__AVX512VNNI__)
#include <avx512vnniintrin.h>
#include <avx512vnnivlintrin.h>
#endif
/* clang-format on */
#endif

#endif
