/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* compose_queues.c - families for the first ranks of a row: queues in subgroups, heaps, and runs merged k ways. */
#include "gpu/composer.h"

/* Registers for loads are taken from those of queues; a few loads side by side hide what one costs. */
enum { MOST_LOADS = 8, MOST_RUN = 1024 };

/* 0: the queues do not hold what is kept, or there are no subgroups. */
static int queue_variant(const st_gpu_composer *composer, st_gpu_variant *variant) {
    const uint32_t lanes = composer->limits->lanes, depth = (uint32_t)composer->choice->kl;
    const int bitonic = composer->choice->mkd == ST_MKD_WARP_BITONIC;
    *variant = st_gpu_sweep_variant(composer, bitonic ? ST_GPU_KERNEL_QUEUE_BITONIC : ST_GPU_KERNEL_QUEUE_HEAP, MOST_LOADS);
    if (lanes == 0 || variant->workgroup % lanes != 0 || (uint64_t)lanes * depth < composer->numbers.kept) return 0;
    variant->lanes = lanes;
    variant->queue = depth;
    variant->parts =
        (uint32_t)st_gpu_rows_per_queue_group(composer->limits->units, composer->rows, composer->cols, lanes, variant->workgroup / lanes);
    /* A step's columns are loaded by those who share a part. */
    const uint32_t loads = (uint32_t)composer->choice->tile / (variant->workgroup / variant->parts);
    variant->unroll = loads < 1 ? 1 : loads > MOST_LOADS ? MOST_LOADS : loads;
    return 1;
}

/*
 * A heap for as many threads as there are lanes, and an inbox of all that a step can bring it. Shorter steps, then fewer
 * heaps, where these do not fit; 0: one does not.
 */
static int heap_variant(const st_gpu_composer *composer, uint32_t room, st_gpu_variant *variant) {
    enum { USUAL_LANES = 32 };
    *variant = st_gpu_sweep_variant(composer, ST_GPU_KERNEL_HEAP, MOST_LOADS);
    const uint32_t threads = variant->workgroup, kept = composer->numbers.kept;
    variant->lanes = composer->limits->lanes > 0 ? composer->limits->lanes : USUAL_LANES;
    while (threads % variant->lanes != 0) variant->lanes /= 2;
    for (;;) {
        const uint64_t heaps = threads / variant->lanes, inboxes = (uint64_t)threads * variant->unroll;
        const uint64_t fits = (room - heaps * ST_GPU_HEAP_BYTES) / st_gpu_entry_bytes(composer->bits);
        if (heaps * kept + inboxes <= fits) {
            const uint64_t rounded = heaps * st_gpu_power_from(kept) + inboxes;
            variant->capacity = (uint32_t)(rounded <= fits ? rounded : fits);
            return 1;
        }
        if (variant->unroll > 1)
            variant->unroll /= 2;
        else if (heaps > 1)
            variant->lanes = threads % (2 * variant->lanes) == 0 ? 2 * variant->lanes : threads;
        else
            return 0;
    }
}

/* Runs are as long as tiles of a compaction, up to what is worth sorting. 0: there is no room behind what is kept. */
static int kway_variant(const st_gpu_composer *composer, uint32_t room, st_gpu_variant *variant) {
    enum { CAPACITY_STEP = 256 };
    *variant = st_gpu_sweep_variant(composer, ST_GPU_KERNEL_KWAY, MOST_LOADS);
    const uint32_t fits = room / (st_gpu_entry_bytes(composer->bits) + ST_GPU_PLACE_BYTES), kept = composer->numbers.kept;
    const uint64_t wanted = 2 * (uint64_t)kept + (uint64_t)variant->workgroup * variant->unroll;
    const uint64_t rounded = (wanted + CAPACITY_STEP - 1) / CAPACITY_STEP * CAPACITY_STEP;
    variant->capacity = rounded < fits ? (uint32_t)rounded : fits;
    variant->queue = st_gpu_power_from((uint32_t)composer->choice->ctile);
    if (variant->queue > MOST_RUN) variant->queue = MOST_RUN;
    return variant->capacity >= kept + ST_GPU_RUN_ROOM;
}

st_status st_gpu_compose_queues(st_gpu_composer *composer) {
    const st_choice *choice = composer->choice;
    const uint32_t room = composer->limits->shared_bytes - ST_GPU_BUFFER_BYTES;
    st_gpu_variant variant;
    const int fits = choice->mk == ST_MK_WARP         ? queue_variant(composer, &variant)
                     : choice->mkd == ST_MKD_HEAP ? heap_variant(composer, room, &variant)
                                                  : kway_variant(composer, room, &variant);
    return fits ? st_gpu_add_passes(composer, variant) : st_gpu_compose_filter(composer);
}
