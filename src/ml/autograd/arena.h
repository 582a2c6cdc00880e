/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * arena.h - a tape's allocator. Blocks may be freed in any order, and are kept for reuse, so a repeated training step needs no host
 * allocations.
 *
 * Blocks are parts of chunks from the host. A chunk without an allocated block is idle, and the idle chunks are a cache. Its limit follows
 * the program: it grows when a chunk is needed that was evicted recently, and shrinks when one of another size is. The gaps between
 * medium blocks may keep half as much resident; beyond that, their pages are discarded.
 *
 * The block of a value on a GPU is mostly just a range of addresses (device/mirror.h). It gets a chunk of reserved pages to itself, which
 * does not count against the cache unless the host has used it.
 */
#ifndef ST_AUTOGRAD_ARENA_H
#define ST_AUTOGRAD_ARENA_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "spiraltorch/host.h"

typedef struct st_block st_block;
typedef struct st_chunk st_chunk;

enum { ST_BLOCK_CLASSES = 48, ST_BLOCK_HEADER = 64, ST_ARENA_TIERS = 4, ST_ARENA_EVICTIONS = 64 };

/* The range of the cache's limit, in bytes, unless the arena keeps steps. */
enum { ST_ARENA_MIN_CACHE = 40 << 20, ST_ARENA_MAX_CACHE = 256 << 20 };

/* A pointer in the header of allocated memory, for the owner's use. It starts as NULL. */
static inline _Atomic(void *) *st_attachment_of(const void *memory) { return (_Atomic(void *) *)((uintptr_t)memory - ST_BLOCK_HEADER); }

/* Small, medium, large and reserved blocks have separate chunks, so that a small block that lives long holds on to no large chunk. */
typedef struct st_arena_tier {
    st_block *free[ST_BLOCK_CLASSES]; /* free lists, by log2 of the block size */
    size_t total, used;               /* bytes in its chunks, and in its allocated blocks */
} st_arena_tier;

typedef struct st_chunk_list {
    st_chunk *newest, *oldest;
    size_t bytes;
} st_chunk_list;

typedef struct st_arena {
    const st_host *host;
    int keeps_steps;   /* the cache has room for twice the peak as well, so that it holds a whole step of any size */
    size_t used, peak; /* bytes in allocated blocks, and their maximum since the last trim */
    st_chunk_list busy, idle;
    st_chunk_list untouched;                             /* idle too, but with no page other than that of the header */
    st_chunk *evicted;                                   /* see st_arena_take_evicted */
    size_t extra_cache;                                  /* the cache's limit, less ST_ARENA_MIN_CACHE */
    size_t evicted_sizes[ST_ARENA_EVICTIONS], evictions; /* a ring of the latest; 0: it has been needed again */
    size_t unchecked;                                    /* bytes of medium blocks freed since the gaps were measured */
    size_t discarded, used_at_discard;                   /* bytes of gaps, and of medium blocks after the last of them was discarded */
    st_arena_tier tiers[ST_ARENA_TIERS];
} st_arena;

/* To initialize an arena, zero it and set its host. */

/* Returns `size` uninitialized bytes, aligned to a cache line. Returns NULL if size is 0 or memory runs out. */
void *st_arena_alloc(st_arena *arena, size_t size);

/* The same for a block that the host will probably never touch. */
void *st_arena_reserve(st_arena *arena, size_t size);

/* NULL is allowed. `is_touched`: the host may have read or written the block. */
void st_arena_free(st_arena *arena, void *memory, bool is_touched);

/* Evicts all idle chunks, discards the gaps, and resets the cache's limit. */
void st_arena_trim(st_arena *arena);

/*
 * The functions above only set evicted chunks aside, because returning them can take milliseconds. Take them while the arena is
 * locked, and release them afterward. NULL: there are none.
 */
static inline st_chunk *st_arena_take_evicted(st_arena *arena) {
    st_chunk *const chunks = arena->evicted;
    arena->evicted = NULL;
    return chunks;
}
void st_chunks_release(const st_host *host, st_chunk *chunks);

/* Returns all memory to the host, including blocks still in use, whose attachments it passes to `detach`. */
void st_arena_destroy(st_arena *arena, void (*detach)(const st_host *host, void *attachment));

#endif
