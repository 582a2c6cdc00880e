/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kernel_source.c - selects the hand-written sweep kernels of kernels/simt, and assembles their source with its dependencies. */
#include "simt/kernel_source.h"

#include <string.h>

#include "base/fail.h"
#include "gpu/gpu_kernels.h"
#include "gpu/translate.h"

/* The size of the buffer for a kernel's WGSL source. It was chosen to be twice the longest source. */
enum { MOST_WGSL = 1 << 17 };

/* Sweeps of long rows ask for so many loads of 16 bytes at a time. */
enum { MOST_LOADS = 4, MOST_LOADS_OF_BYTES = 2 };

/*
 * Limits of the handwritten radix counting kernels. A compaction step handles at most MOST_COMPACTED items, because registers are scarce. A
 * block's entries may take at most MAX_ENTRY_BYTES bytes in addition to its counters.
 */
enum { MOST_COMPACTED = 4, MAX_ENTRY_BYTES = 32 << 10 };

static void limit_loads(st_gpu_variant *variant) {
    const uint32_t most = variant->bits == 8 ? MOST_LOADS_OF_BYTES : MOST_LOADS;
    if (variant->unroll > most) variant->unroll = most;
}

/*
 * Switches a queue step to the handwritten short-row kernel, and returns 1, if each row has its own warp and fits in that warp's registers.
 * The selected entries must also fit, one per lane.
 */
static int use_short_row_kernel(st_gpu_step *step) {
    st_gpu_variant *variant = &step->variant;
    if ((variant->kernel != ST_GPU_KERNEL_QUEUE_HEAP && variant->kernel != ST_GPU_KERNEL_QUEUE_BITONIC) ||
        variant->source != ST_GPU_SOURCE_ROWS || variant->sink != ST_GPU_SINK_OUTPUTS ||
        variant->parts * variant->lanes != variant->workgroup)
        return 0;
    const int64_t held =
        st_gpu_held_per_lane(step->numbers.cols, step->numbers.kept, variant->lanes, variant->workgroup, st_gpu_entry_bytes(variant->bits));
    if (held == 0) return 0;
    variant->kernel = ST_GPU_KERNEL_QUEUE_HEAP; /* one for both */
    variant->unroll = (uint32_t)held;
    variant->queue = 1;
    return 1;
}

/* Returns 1 if the handwritten counting kernel can run a radix step, which needs contiguous rows. Then also applies its limits. */
static int use_counting_kernel(st_gpu_step *step) {
    st_gpu_variant *variant = &step->variant;
    if ((variant->kernel != ST_GPU_KERNEL_RADIX && variant->kernel != ST_GPU_KERNEL_WIDE_DIGITS) || variant->source != ST_GPU_SOURCE_ROWS ||
        step->numbers.col_stride != 1 || variant->capacity * st_gpu_entry_bytes(variant->bits) > MAX_ENTRY_BYTES)
        return 0;
    limit_loads(variant);
    if (variant->compact > MOST_COMPACTED) variant->compact = MOST_COMPACTED;
    return 1;
}

void st_simt_choose_sweeps(st_gpu_program *program) {
    for (uint32_t i = 0; i < program->count; i++) {
        st_gpu_step *const step = &program->steps[i];
        step->variant.by_hand |= use_short_row_kernel(step) || use_counting_kernel(step);
    }
}

st_gpu_variant st_simt_copy_variant(void) {
    return (st_gpu_variant){.kernel = ST_GPU_KERNEL_STRIDED_COPY, .bits = 32, .workgroup = 256, .parts = 1, .by_hand = 1};
}

/* These wrap the handwritten source in the namespace that also holds the code translated from WGSL. */
static const char head[] = "\nnamespace wgsl {\n", tail[] = "}\n";

st_status st_simt_source(const st_gpu_variant *variant, char *text, size_t capacity, size_t *length) {
    char wgsl[MOST_WGSL];
    st_status status = st_gpu_source(variant, wgsl, sizeof wgsl, length);
    if (status == ST_OK) status = st_gpu_translate(wgsl, text, capacity, length);
    if ((status != ST_OK && status != ST_E_CAPACITY) || !variant->by_hand) return status;
    const char *parts[] = {head, st_simt_short_rows, "", tail};
    if (variant->kernel == ST_GPU_KERNEL_INTERPOLATE) {
        parts[1] = st_simt_interpolate;
    } else if (variant->kernel == ST_GPU_KERNEL_STRIDED_COPY) {
        parts[1] = st_simt_strided_copy;
    } else if (variant->kernel != ST_GPU_KERNEL_QUEUE_HEAP) {
        parts[1] = st_simt_digits;
        parts[2] = variant->kernel == ST_GPU_KERNEL_RADIX ? st_simt_radix : st_simt_wide_digits;
    }
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        const size_t bytes = strlen(parts[i]);
        if (*length + bytes < capacity) memcpy(text + *length, parts[i], bytes + 1);
        *length += bytes;
    }
    if (*length < capacity) return ST_OK;
    return st_fail(ST_E_CAPACITY, "the kernel's text has %zu bytes, the buffer %zu", *length, capacity);
}
