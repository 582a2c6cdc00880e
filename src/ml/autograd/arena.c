/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * arena.c - a best-fit allocator that splits blocks and coalesces free neighbors. Each block starts with a header of one cache line.
 * Memory comes from the host in chunks. Each chunk is as large as all earlier ones together, which keeps their number small; untouched
 * pages cost nothing.
 */
#include "autograd/arena.h"

#include <string.h>

#include "base/checked.h"
#include "base/memory.h"

enum { LINE = ST_BLOCK_HEADER, FIRST_CHUNK = 1 << 20 };

/* Bounds the search in one class, so that many small free blocks do not slow every allocation. */
enum { MOST_CANDIDATES = 64 };

struct st_block {
    _Alignas(LINE) union {
        _Atomic(void *) attachment; /* while it is in use; must be the first member */
        st_block *next_free;        /* otherwise: of its class */
    };
    st_block *last_free;
    size_t size;          /* header included */
    st_block *below;      /* the one before it in its chunk; NULL: it is the first */
    st_block *next_chunk; /* of a first block */
    void *from_host;      /* of a first block: what to give back */
    size_t host_size;
    int32_t is_free, is_last;
};
_Static_assert(sizeof(st_block) == LINE, "a header is a cache line");

static int class_of(size_t size) {
    int logarithm = 63 - __builtin_clzll((unsigned long long)size);
    return logarithm < ST_BLOCK_CLASSES ? logarithm : ST_BLOCK_CLASSES - 1;
}

static st_block *above(const st_block *block) { return block->is_last ? NULL : (st_block *)((char *)block + block->size); }

static void put(st_arena *arena, st_block *block) {
    st_block **list = &arena->free[class_of(block->size)];
    block->is_free = 1;
    block->last_free = NULL;
    block->next_free = *list;
    if (*list != NULL) (*list)->last_free = block;
    *list = block;
}

static void pull(st_arena *arena, st_block *block) {
    if (block->last_free != NULL)
        block->last_free->next_free = block->next_free;
    else
        arena->free[class_of(block->size)] = block->next_free;
    if (block->next_free != NULL) block->next_free->last_free = block->last_free;
    block->is_free = 0;
}

static st_block *smallest_that_fits(const st_arena *arena, size_t size) {
    for (int class = class_of(size); class < ST_BLOCK_CLASSES; class ++) {
        st_block *best = NULL;
        int left = MOST_CANDIDATES;
        for (st_block *block = arena->free[class]; block != NULL && left-- > 0; block = block->next_free) {
            if (block->size == size) return block;
            if (block->size > size && (best == NULL || block->size < best->size)) best = block;
        }
        if (best != NULL) return best;
    }
    return NULL;
}

static st_block *make_chunk(st_arena *arena, size_t size) {
    size_t wanted = arena->total > FIRST_CHUNK ? arena->total : FIRST_CHUNK;
    if (wanted < size) wanted = size;
    void *memory = st_allocate(arena->host, wanted + LINE);
    if (memory == NULL && wanted > size) memory = st_allocate(arena->host, (wanted = size) + LINE);
    if (memory == NULL) return NULL;
    st_block *block = (st_block *)(((uintptr_t)memory + LINE - 1) / LINE * LINE);
    *block = (st_block){
        .size = wanted / LINE * LINE, .next_chunk = arena->chunks, .from_host = memory, .host_size = wanted + LINE, .is_last = 1};
    arena->chunks = block;
    arena->total += wanted;
    put(arena, block);
    return block;
}

void *st_arena_alloc(st_arena *arena, size_t size) {
    size_t needed;
    if (size == 0 || !st_add_size(size, 2 * LINE - 1, &needed)) return NULL;
    needed = needed / LINE * LINE;
    st_block *block = smallest_that_fits(arena, needed);
    if (block == NULL) block = make_chunk(arena, needed);
    if (block == NULL) return NULL;
    pull(arena, block);
    if (block->size - needed >= 4 * LINE) {
        st_block *rest = (st_block *)((char *)block + needed);
        *rest = (st_block){.size = block->size - needed, .below = block, .is_last = block->is_last};
        if (!rest->is_last) above(rest)->below = rest;
        block->size = needed;
        block->is_last = 0;
        put(arena, rest);
    }
    arena->used += block->size;
    atomic_init(&block->attachment, NULL);
    return block + 1;
}

/* `upper` becomes part of the block below it. */
static void join(st_block *lower, const st_block *upper) {
    lower->size += upper->size;
    lower->is_last = upper->is_last;
    if (!lower->is_last) above(lower)->below = lower;
}

void st_arena_free(st_arena *arena, void *memory) {
    if (memory == NULL) return;
    st_block *block = (st_block *)memory - 1;
    arena->used -= block->size;
    st_block *neighbour = above(block);
    if (neighbour != NULL && neighbour->is_free) {
        pull(arena, neighbour);
        join(block, neighbour);
    }
    neighbour = block->below;
    if (neighbour != NULL && neighbour->is_free) {
        pull(arena, neighbour);
        join(neighbour, block);
        block = neighbour;
    }
    put(arena, block);
}

void st_arena_destroy(st_arena *arena, void (*detach)(const st_host *host, void *attachment)) {
    for (st_block *block = arena->chunks; block != NULL;) {
        st_block *next = block->next_chunk;
        for (const st_block *each = block; each != NULL; each = above(each))
            if (!each->is_free && each->attachment != NULL) detach(arena->host, each->attachment);
        st_release(arena->host, block->from_host, block->host_size);
        block = next;
    }
    *arena = (st_arena){.host = arena->host};
}
