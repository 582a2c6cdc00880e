/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* window_filter_kernels_portable.c - window_filter_kernels.inc for any CPU. */
#include "cpu/vector/vector_portable.h"

#define KERNELS st_window_filter_portable
#include "filters/window_filter_kernels.inc"
