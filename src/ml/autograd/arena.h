/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * arena.h - a tape's allocator. Blocks may be freed in any order, and are kept for reuse, so a repeated training step needs no host
 * allocations.
 */
#ifndef ST_AUTOGRAD_ARENA_H
#define ST_AUTOGRAD_ARENA_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "spiraltorch/host.h"

typedef struct st_block st_block;

enum { ST_BLOCK_CLASSES = 48, ST_BLOCK_HEADER = 64 };

/* A pointer in the header of allocated memory, for the owner's use. It starts as NULL. */
static inline _Atomic(void *) *st_attachment_of(const void *memory) { return (_Atomic(void *) *)((uintptr_t)memory - ST_BLOCK_HEADER); }

typedef struct st_arena {
    const st_host *host;
    st_block *chunks;                 /* allocations from the host */
    st_block *free[ST_BLOCK_CLASSES]; /* free lists, by log2 of the block size */
    size_t total;                     /* bytes from the host */
    size_t used;                      /* bytes in allocated blocks */
} st_arena;

/* To initialize an arena, zero it and set its host. */

/* Returns `size` uninitialized bytes, aligned to a cache line. Returns NULL if size is 0 or memory runs out. */
void *st_arena_alloc(st_arena *arena, size_t size);
void st_arena_free(st_arena *arena, void *memory); /* NULL is allowed */

/* Returns all memory to the host, including blocks still in use, whose attachments it passes to `detach`. */
void st_arena_destroy(st_arena *arena, void (*detach)(const st_host *host, void *attachment));

#endif
