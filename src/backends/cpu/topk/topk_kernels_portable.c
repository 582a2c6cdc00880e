/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* topk_kernels_portable.c - topk_kernels.inc for any CPU. */
#include "cpu/vector/vector_portable.h"

#define KERNELS st_topk_kernels_portable
#include "cpu/topk/topk_kernels.inc"
