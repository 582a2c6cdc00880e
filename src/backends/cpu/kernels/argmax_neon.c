/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* argmax_neon.c - argmax.inc for NEON. */
#if defined(__aarch64__)
#include "cpu/kernels/vector_neon.h"

#define ARGMAX st_argmax_neon
#include "cpu/kernels/argmax.inc"
#endif
