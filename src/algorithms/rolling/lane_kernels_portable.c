/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* lane_kernels_portable.c - lane_kernels.inc for any CPU. */
#include "cpu/vector/vector_portable.h"

#define KERNELS st_lane_kernels_portable
#include "rolling/lane_kernels.inc"
