/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * arena.c - a best-fit allocator that splits blocks and coalesces free neighbors. Each chunk and each block starts with a header of one
 * cache line.
 */
#include "autograd/arena.h"

#include "autograd/reserved_pages.h"
#include "base/memory.h"

enum { LINE = ST_BLOCK_HEADER };

/*
 * Small blocks share chunks of 1 MiB. A chunk of medium blocks is as large as all others together, up to a size that has room for the
 * headers beside 16 MiB of elements. A large block has a chunk to itself, which is at most an eighth larger. So has a reserved block,
 * but up to twice as large: headers that moved within a chunk would touch all of its pages in time.
 */
enum { SMALL, MEDIUM, LARGE, RESERVED };
enum { SMALL_CHUNK = 1 << 20, MAX_SMALL_BLOCK = 32 << 10, MAX_MEDIUM_CHUNK = 17 << 20, MAX_MEDIUM_BLOCK = MAX_MEDIUM_CHUNK / 2 };

/* Bounds the search in one class, so that many small free blocks do not slow every allocation. */
enum { MOST_CANDIDATES = 64 };

struct st_block {
    _Alignas(LINE) union {
        _Atomic(void *) attachment; /* while it is in use; must be the first member */
        st_block *next_free;        /* otherwise: of its class */
    };
    st_block *last_free;
    size_t size;     /* header included */
    size_t resident; /* of a free block: at most so many of its bytes have pages */
    st_block *below; /* the adjacent block at the next lower address in the chunk; NULL for the chunk's first block */
    st_arena_tier *tier;
    int32_t is_free, is_last;
};

struct st_chunk {
    _Alignas(LINE) st_chunk *older;
    st_chunk *newer;
    size_t size; /* of its blocks together */
    void *from_host;
    bool is_reserved;  /* by st_reserve_pages */
    bool is_untouched; /* it is reserved, and the host has never used its block */
};
_Static_assert(sizeof(st_block) == LINE && sizeof(st_chunk) == LINE, "a header is a cache line");

/* ---- free lists ------------------------------------------------------------------------------------------------------- */

static int class_of(size_t size) {
    int logarithm = 63 - __builtin_clzll((unsigned long long)size);
    return logarithm < ST_BLOCK_CLASSES ? logarithm : ST_BLOCK_CLASSES - 1;
}

static st_block *above(const st_block *block) { return block->is_last ? NULL : (st_block *)((char *)block + block->size); }

static void put(st_block *block) {
    st_block **list = &block->tier->free[class_of(block->size)];
    block->is_free = 1;
    block->last_free = NULL;
    block->next_free = *list;
    if (*list != NULL) (*list)->last_free = block;
    *list = block;
}

static void pull(st_block *block) {
    if (block->last_free != NULL)
        block->last_free->next_free = block->next_free;
    else
        block->tier->free[class_of(block->size)] = block->next_free;
    if (block->next_free != NULL) block->next_free->last_free = block->last_free;
    block->is_free = 0;
}

static st_block *smallest_that_fits(const st_arena_tier *tier, size_t size) {
    for (int class = class_of(size); class < ST_BLOCK_CLASSES; class++) {
        st_block *best = NULL;
        int left = MOST_CANDIDATES;
        for (st_block *block = tier->free[class]; block != NULL && left-- > 0; block = block->next_free) {
            if (block->size == size) return block;
            if (block->size > size && (best == NULL || block->size < best->size)) best = block;
        }
        if (best != NULL) return best;
    }
    return NULL;
}

/* ---- chunks ----------------------------------------------------------------------------------------------------------- */

static st_block *first_block(st_chunk *chunk) { return (st_block *)(void *)(chunk + 1); }

/* The chunk that a block fills, or NULL. */
static st_chunk *whole_chunk(st_block *block) { return block->below == NULL && block->is_last ? (st_chunk *)(void *)block - 1 : NULL; }

static size_t host_size(size_t size) { return size + 2 * LINE; } /* for the header and its alignment */

static void link_chunk(st_chunk_list *list, st_chunk *chunk) {
    chunk->newer = NULL;
    chunk->older = list->newest;
    *(list->newest != NULL ? &list->newest->newer : &list->oldest) = chunk;
    list->newest = chunk;
    list->bytes += chunk->size;
}

static void unlink_chunk(st_chunk_list *list, const st_chunk *chunk) {
    *(chunk->newer != NULL ? &chunk->newer->older : &list->newest) = chunk->older;
    *(chunk->older != NULL ? &chunk->older->newer : &list->oldest) = chunk->newer;
    list->bytes -= chunk->size;
}

void st_chunks_release(const st_host *host, st_chunk *chunks) {
    while (chunks != NULL) {
        const st_chunk chunk = *chunks;
        if (chunk.is_reserved)
            st_unreserve_pages(chunk.from_host, host_size(chunk.size));
        else
            st_release_pages(host, chunk.from_host, host_size(chunk.size));
        chunks = chunk.older;
    }
}

/* ---- the cache -------------------------------------------------------------------------------------------------------- */

static size_t cache_limit(const st_arena *arena) {
    if (arena->keeps_steps && arena->peak > SIZE_MAX / 4) return SIZE_MAX;
    return ST_ARENA_MIN_CACHE + arena->extra_cache + (arena->keeps_steps ? 2 * arena->peak : 0);
}

static st_chunk_list *idle_list_of(st_arena *arena, const st_chunk *chunk) {
    return chunk->is_untouched ? &arena->untouched : &arena->idle;
}

static void evict(st_arena *arena, st_chunk *chunk) {
    st_block *block = first_block(chunk);
    pull(block);
    block->tier->total -= chunk->size;
    unlink_chunk(idle_list_of(arena, chunk), chunk);
    chunk->older = arena->evicted;
    arena->evicted = chunk;
    if (chunk->is_untouched) return;
    if (chunk->size <= ST_ARENA_MAX_CACHE) arena->evicted_sizes[arena->evictions++ % ST_ARENA_EVICTIONS] = chunk->size;
}

static void evict_down_to(st_arena *arena, const st_chunk_list *list, size_t bytes) {
    while (list->bytes > bytes) evict(arena, list->oldest);
}

static void cache(st_arena *arena, st_chunk *chunk, bool is_touched) {
    if (is_touched) chunk->is_untouched = false;
    unlink_chunk(&arena->busy, chunk);
    link_chunk(idle_list_of(arena, chunk), chunk);
    if (chunk->is_untouched) { /* these take only addresses, so there is room for steps of varying sizes */
        evict_down_to(arena, &arena->untouched, arena->peak > SIZE_MAX / 12 ? SIZE_MAX / 4 : 3 * arena->peak);
        return;
    }
    if (chunk->size > cache_limit(arena)) evict(arena, chunk); /* instead of all others first */
    evict_down_to(arena, &arena->idle, cache_limit(arena));
}

static void raise_limit(st_arena *arena, size_t bytes) {
    const size_t max_extra = ST_ARENA_MAX_CACHE - ST_ARENA_MIN_CACHE;
    arena->extra_cache = bytes < max_extra - arena->extra_cache ? arena->extra_cache + bytes : max_extra;
}

static int fits_closely(size_t chunk_size, size_t size) { return chunk_size >= size && chunk_size - size <= size / 8; }

/* Returns whether a chunk for `size` bytes was evicted recently. */
static bool raise_limit_if_evicted(st_arena *arena, size_t size) {
    for (size_t i = 0; i < ST_ARENA_EVICTIONS; i++) {
        const size_t evicted = arena->evicted_sizes[i];
        if (!fits_closely(evicted, size)) continue;
        arena->evicted_sizes[i] = 0;
        raise_limit(arena, evicted);
        return true;
    }
    return false;
}

/* Adapts the limit to a miss of `size` bytes. */
static void note_miss(st_arena *arena, size_t size) {
    if (raise_limit_if_evicted(arena, size)) return;
    arena->extra_cache -= size < arena->extra_cache ? size : arena->extra_cache;
    evict_down_to(arena, &arena->idle, cache_limit(arena));
}

/* Returns the resident bytes of the gaps between medium blocks. With `discards`, they are not resident afterward. */
static size_t visit_gaps(st_arena *arena, int discards) {
    size_t resident = 0;
    for (int class = class_of(MAX_SMALL_BLOCK); class < ST_BLOCK_CLASSES; class++)
        for (st_block *block = arena->tiers[MEDIUM].free[class]; block != NULL; block = block->next_free) {
            if (block->resident == 0 || whole_chunk(block) != NULL) continue;
            resident += block->resident;
            if (!discards) continue;
            st_discard_pages(arena->host, block + 1, block->size - LINE);
            block->resident = 0;
        }
    return resident;
}

static void limit_gaps(st_arena *arena) {
    arena->unchecked = 0;
    if (visit_gaps(arena, 0) <= cache_limit(arena) / 2) return;
    arena->discarded += visit_gaps(arena, 1);
    arena->used_at_discard = arena->tiers[MEDIUM].used;
}

/* If the program grows into the discarded gaps again, it repeats a step that needs them. */
static void note_growth(st_arena *arena) {
    if (arena->tiers[MEDIUM].used <= arena->used_at_discard + arena->discarded / 2) return;
    raise_limit(arena, arena->discarded);
    arena->discarded = 0;
}

void st_arena_trim(st_arena *arena) {
    visit_gaps(arena, 1);
    evict_down_to(arena, &arena->idle, 0);
    evict_down_to(arena, &arena->untouched, 0);
    arena->extra_cache = arena->discarded = 0;
    arena->peak = arena->used;
    for (size_t i = 0; i < ST_ARENA_EVICTIONS; i++) arena->evicted_sizes[i] = 0;
}

/* ---- blocks ----------------------------------------------------------------------------------------------------------- */

static size_t chunk_size_for(const st_arena *arena, int tier, size_t size) {
    if (tier != MEDIUM) return tier == SMALL ? SMALL_CHUNK : size;
    const size_t total = arena->tiers[MEDIUM].total, min_size = size > SMALL_CHUNK ? size : SMALL_CHUNK;
    return total > MAX_MEDIUM_CHUNK ? MAX_MEDIUM_CHUNK : total > min_size ? total : min_size;
}

/* Makes host_size(size) bytes an idle chunk, and returns its free block. */
static st_block *add_chunk(st_arena *arena, int tier, void *memory, size_t size) {
    st_chunk *chunk = (st_chunk *)(((uintptr_t)memory + LINE - 1) / LINE * LINE);
    st_block *block = first_block(chunk);
    *chunk = (st_chunk){.size = size, .from_host = memory, .is_reserved = tier == RESERVED, .is_untouched = tier == RESERVED};
    *block = (st_block){.size = size, .tier = &arena->tiers[tier], .is_last = 1};
    block->tier->total += size;
    link_chunk(idle_list_of(arena, chunk), chunk);
    put(block);
    return block;
}

static st_block *make_chunk(st_arena *arena, int tier, size_t size) {
    size_t wanted = chunk_size_for(arena, tier, size);
    note_miss(arena, wanted);
    void *memory = st_allocate(arena->host, host_size(wanted));
    if (memory == NULL && (wanted > size || arena->idle.bytes > 0 || arena->untouched.bytes > 0)) {
        st_arena_trim(arena);
        st_chunks_release(arena->host, st_arena_take_evicted(arena));
        memory = st_allocate(arena->host, host_size(wanted = size));
    }
    return memory != NULL ? add_chunk(arena, tier, memory, wanted) : NULL;
}

/* The size of a block with its header, or 0 if there can be none. */
static size_t block_size(size_t size) { return size == 0 || size > SIZE_MAX - 4 * LINE ? 0 : (size + 2 * LINE - 1) / LINE * LINE; }

/* Allocates the first `needed` bytes of a free block. */
static inline void *occupy(st_arena *arena, int tier, st_block *block, size_t needed) {
    pull(block);
    st_chunk *chunk = whole_chunk(block);
    if (chunk != NULL) {
        unlink_chunk(idle_list_of(arena, chunk), chunk);
        link_chunk(&arena->busy, chunk);
    }
    if (tier <= MEDIUM && block->size - needed >= 4 * LINE) {
        st_block *rest = (st_block *)((char *)block + needed);
        *rest = (st_block){.size = block->size - needed, .below = block, .tier = block->tier, .is_last = block->is_last};
        rest->resident = block->resident < rest->size ? block->resident : rest->size;
        if (!rest->is_last) above(rest)->below = rest;
        block->size = needed;
        block->is_last = 0;
        put(rest);
    }
    arena->used += block->size;
    if (arena->used > arena->peak) arena->peak = arena->used;
    block->tier->used += block->size;
    if (arena->discarded > 0) note_growth(arena);
    atomic_init(&block->attachment, NULL);
    return block + 1;
}

void *st_arena_alloc(st_arena *arena, size_t size) {
    const size_t needed = block_size(size);
    if (needed == 0) return NULL;
    int tier = needed <= MAX_SMALL_BLOCK ? SMALL : MEDIUM;
    if (needed > MAX_MEDIUM_BLOCK) tier = LARGE;
    st_block *block = smallest_that_fits(&arena->tiers[tier], needed);
    if (block == NULL || (tier == LARGE && !fits_closely(block->size, needed))) block = make_chunk(arena, tier, needed);
    return block != NULL ? occupy(arena, tier, block, needed) : NULL;
}

void *st_arena_reserve(st_arena *arena, size_t size) {
    const size_t needed = block_size(size);
    if (needed <= ST_MAX_UNRESERVED) return st_arena_alloc(arena, size);
    st_block *block = smallest_that_fits(&arena->tiers[RESERVED], needed);
    if (block == NULL || block->size / 2 > needed) {
        void *memory = st_reserve_pages(arena->host, host_size(needed));
        if (memory == NULL) return st_arena_alloc(arena, size);
        raise_limit_if_evicted(arena, needed);
        block = add_chunk(arena, RESERVED, memory, needed);
    }
    return occupy(arena, RESERVED, block, needed);
}

/* Coalesces two adjacent blocks: `lower` grows to include `upper`, which directly follows it in memory. */
static void join(st_block *lower, const st_block *upper) {
    lower->size += upper->size;
    lower->resident += upper->resident;
    lower->is_last = upper->is_last;
    if (!lower->is_last) above(lower)->below = lower;
}

void st_arena_free(st_arena *arena, void *memory, bool is_touched) {
    if (memory == NULL) return;
    st_block *block = (st_block *)memory - 1;
    arena->used -= block->size;
    block->tier->used -= block->size;
    block->resident = block->size;
    if (block->tier == &arena->tiers[MEDIUM]) arena->unchecked += block->size;
    st_block *neighbour = above(block);
    if (neighbour != NULL && neighbour->is_free) {
        pull(neighbour);
        join(block, neighbour);
    }
    neighbour = block->below;
    if (neighbour != NULL && neighbour->is_free) {
        pull(neighbour);
        join(neighbour, block);
        block = neighbour;
    }
    put(block);
    st_chunk *chunk = whole_chunk(block);
    if (chunk != NULL) cache(arena, chunk, is_touched);
    if (arena->unchecked > MAX_MEDIUM_BLOCK) limit_gaps(arena);
}

void st_arena_destroy(st_arena *arena, void (*detach)(const st_host *host, void *attachment)) {
    for (st_chunk *chunk = arena->busy.newest; chunk != NULL; chunk = chunk->older)
        for (const st_block *block = first_block(chunk); block != NULL; block = above(block))
            if (!block->is_free && block->attachment != NULL) detach(arena->host, block->attachment);
    st_chunks_release(arena->host, arena->busy.newest);
    st_chunks_release(arena->host, arena->idle.newest);
    st_chunks_release(arena->host, arena->untouched.newest);
    st_chunks_release(arena->host, arena->evicted);
    *arena = (st_arena){.host = arena->host};
}
