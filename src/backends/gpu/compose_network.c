/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* compose_network.c - short rows: one dispatch, with one thread per row (network.wgsl). */
#include <stdlib.h>

#include "gpu/composer.h"

enum {
    INPUTS_STEP = 4,  /* networks come in few sizes, so that few kernels are compiled */
    MAX_THREADS = 256 /* leaves each thread registers for 32 entries */
};

_Static_assert(ST_GPU_MAX_NETWORK_COLS <= 32, "the kernel has a word with a bit for each column");

st_status st_gpu_compose_network(st_gpu_composer *composer) {
    const st_gpu_layout *layout = composer->layout;
    st_gpu_variant variant = st_gpu_variant_of(composer, ST_GPU_KERNEL_NETWORK);
    variant.unroll = (composer->cols + INPUTS_STEP - 1) / INPUTS_STEP * INPUTS_STEP;
    if (variant.workgroup > MAX_THREADS) variant.workgroup = MAX_THREADS;
    /* Staging reads whole rows that follow each other. */
    if (!layout->has_list && !layout->has_lengths && llabs(layout->col_stride) < llabs(layout->row_stride)) {
        const uint32_t row_bytes = (variant.unroll + 1) * (composer->bits == 64 ? 8 : 4);
        while (variant.workgroup * row_bytes > composer->limits->shared_bytes) variant.workgroup /= 2;
        variant.capacity = variant.workgroup * (variant.unroll + 1);
    }
    variant.parts = variant.workgroup;
    st_gpu_set_order(composer, 0);
    composer->numbers.chunk = composer->cols;
    return st_gpu_add(composer, &variant, &composer->numbers, NULL);
}
