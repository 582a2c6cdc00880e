/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* slide_kernels_portable.c - the sliding loop for any CPU. */
#define KERNELS st_slide_portable
#include "rolling/slide_kernels.inc"
