/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* scratch.c - caches one block of scratch memory. A run that finds it in use allocates another. */
#include "engine/scratch.h"

#include <stdalign.h>

#include "base/memory.h"
#include "engine/context_state.h"

struct st_scratch {
    alignas(max_align_t) size_t bytes; /* with this struct's */
};

/*
 * Only blocks in this range of sizes, in bytes, are cached. malloc allocates smaller ones quickly anyway. Larger ones are freed after each
 * run, so that the system gets the memory back.
 */
enum { LEAST_KEPT = 1 << 16, MOST_KEPT = 1 << 27 };

static void drop(st_context *context, st_scratch *block) {
    if (block != NULL) st_release(&context->resources.host, block, block->bytes);
}

void *st_scratch_acquire(st_context *context, size_t bytes) {
    if (bytes > SIZE_MAX - sizeof(st_scratch)) return NULL;
    st_scratch *block = bytes < LEAST_KEPT ? NULL : atomic_exchange(&context->scratch, NULL);
    if (block != NULL && block->bytes - sizeof *block >= bytes) return block + 1;
    drop(context, block);
    block = st_allocate(&context->resources.host, sizeof *block + bytes);
    if (block == NULL) return NULL;
    block->bytes = sizeof *block + bytes;
    return block + 1;
}

void st_scratch_release(st_context *context, void *scratch) {
    st_scratch *block = (st_scratch *)scratch - 1;
    if (!context->is_default && block->bytes >= LEAST_KEPT && block->bytes <= MOST_KEPT) block = atomic_exchange(&context->scratch, block);
    drop(context, block);
}

void st_scratch_close(st_context *context) { drop(context, atomic_exchange(&context->scratch, NULL)); }
