/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* clip_kernels_portable.c - clip_kernels.inc in plain C. */
#include "cpu/vector/vector_portable.h"

#define KERNELS st_clip_kernels_portable
#include "clipping/clip_kernels.inc"
