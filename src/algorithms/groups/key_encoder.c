/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * key_encoder.c - a hash table with linear probing that numbers byte strings in order of first appearance.
 *
 * A slot holds a 32-bit hash and the number of an entry (key_entry.h).
 *
 * A lookup first guesses the entry from two slots, without a branch. Only a wrong guess enters the probing loop. With many keys, both the
 * slot and the entry are cache misses. Rows are then looked up in batches, one step at a time: hash all keys and prefetch their slots, then
 * guess the entries and prefetch them, then compare.
 */
#include "groups/key_encoder.h"

#include "base/memory.h"
#include "base/min_max.h"
#include "base/struct_size.h"
#include "groups/key_source.h"
#include "rank/element_bits.h"
#include "spiraltorch/sample.h"

enum { BATCH = 128 };

/* A table of up to SPARSE_SLOTS is kept at most 1/8 full, which makes collisions rare. Larger ones are at most half full. */
enum { FIRST_SLOTS = 256, SPARSE_SLOTS = 1 << 15 };

typedef struct slot {
    uint32_t hash;
    uint32_t number; /* the code plus 1; 0 if the slot is free */
} slot;

struct st_key_encoder {
    st_host host;
    uint64_t seeds[2];
    slot *slots;
    size_t mask;    /* the number of slots minus 1 */
    entry *entries; /* by number; entry 0 equals no key. A long key has its offset in the arena in place of an address */
    size_t count, long_count, entry_bytes;
    char *arena;
    size_t arena_used, arena_bytes;
};

INLINE int is_entry_of(const st_key_encoder *encoder, uint32_t number, entry key) {
    const entry stored = encoder->entries[number];
    if (tag_of(key) != TAG_LONG) return difference(stored, key) == 0;
    return stored.high == key.high && has_bytes(key, encoder->arena + stored.low);
}

/* ---- Slots ---- */

/* Returns the slot of a key, or the free slot where it belongs. */
static slot *probe(const st_key_encoder *encoder, entry key, uint32_t hash) {
    for (size_t at = hash;; at++) {
        slot *found = &encoder->slots[at & encoder->mask];
        if (found->number == 0 || (found->hash == hash && is_entry_of(encoder, found->number, key))) return found;
    }
}

static st_status fail_memory(const st_key_encoder *encoder) {
    return st_fail(ST_E_MEMORY, "no memory for more than %zu keys", encoder->count);
}

static st_status double_slots(st_key_encoder *encoder) {
    const size_t mask = 2 * encoder->mask + 1;
    slot *slots = mask >= SIZE_MAX / sizeof *slots ? NULL : st_allocate_zeroed(&encoder->host, (mask + 1) * sizeof *slots);
    if (slots == NULL) return fail_memory(encoder);
    for (size_t i = 0; i <= encoder->mask; i++) {
        if (encoder->slots[i].number == 0) continue;
        size_t at = encoder->slots[i].hash & mask;
        while (slots[at].number != 0) at = (at + 1) & mask;
        slots[at] = encoder->slots[i];
    }
    st_release(&encoder->host, encoder->slots, (encoder->mask + 1) * sizeof *slots);
    encoder->slots = slots;
    encoder->mask = mask;
    return ST_OK;
}

static st_status append_entry(st_key_encoder *encoder, entry key) {
    void *entries = encoder->entries, *arena = encoder->arena;
    if (encoder->count == INT32_MAX) return st_fail(ST_E_CAPACITY, "keys: more than %d are distinct", INT32_MAX);
    if (st_grow(&encoder->host, &entries, &encoder->entry_bytes, (encoder->count + 2) * sizeof key) != ST_OK) return fail_memory(encoder);
    encoder->entries = entries;
    if (tag_of(key) == TAG_LONG) {
        const size_t size = long_size(key);
        if (size > SIZE_MAX - encoder->arena_used ||
            st_grow(&encoder->host, &arena, &encoder->arena_bytes, encoder->arena_used + size) != ST_OK)
            return fail_memory(encoder);
        encoder->arena = arena;
        memcpy(encoder->arena + encoder->arena_used, long_bytes(key), size);
        key.low = encoder->arena_used;
        encoder->arena_used += size;
        encoder->long_count++;
    }
    encoder->entries[++encoder->count] = key;
    return ST_OK;
}

static st_status find_or_add(st_key_encoder *encoder, entry key, uint32_t hash, int32_t *code) {
    slot *found = probe(encoder, key, hash);
    if (found->number == 0) {
        const int is_full = encoder->count > (encoder->mask < SPARSE_SLOTS - 1 ? encoder->mask / 8 : encoder->mask / 2);
        st_status status = is_full ? double_slots(encoder) : ST_OK;
        if (status == ST_OK && is_full) found = probe(encoder, key, hash);
        if (status == ST_OK) status = append_entry(encoder, key);
        if (status != ST_OK) return status;
        *found = (slot){hash, (uint32_t)encoder->count};
    }
    *code = (int32_t)(found->number - 1);
    return ST_OK;
}

/* Returns the number in the first or else the second slot of a hash. */
INLINE uint32_t guess_number(const st_key_encoder *encoder, uint32_t hash) {
    const size_t is_displaced = encoder->slots[hash & encoder->mask].hash != hash;
    return encoder->slots[(hash + is_displaced) & encoder->mask].number;
}

/* Hashes keys and guesses their entries, which are then in cache. */
INLINE void guess_batch(const st_key_encoder *encoder, const entry *keys, size_t count, uint32_t *hashes, uint32_t *guesses) {
    for (size_t i = 0; i < count; i++) {
        hashes[i] = hash_of(encoder->seeds, keys[i]);
        __builtin_prefetch(&encoder->slots[hashes[i] & encoder->mask]);
    }
    for (size_t i = 0; i < count; i++) {
        guesses[i] = guess_number(encoder, hashes[i]);
        __builtin_prefetch(&encoder->entries[guesses[i]]);
    }
    for (size_t i = 0; encoder->arena != NULL && i < count; i++) {
        const entry stored = encoder->entries[guesses[i]];
        __builtin_prefetch(encoder->arena + (tag_of(stored) == TAG_LONG ? stored.low : 0));
    }
}

static st_status add_batch(st_key_encoder *encoder, const entry *keys, size_t count, int32_t *codes) {
    uint32_t hashes[BATCH], guesses[BATCH];
    guess_batch(encoder, keys, count, hashes, guesses);
    for (size_t i = 0; i < count; i++) {
        codes[i] = (int32_t)guesses[i] - 1;
        if (__builtin_expect(is_entry_of(encoder, guesses[i], keys[i]), 1)) continue;
        const st_status status = find_or_add(encoder, keys[i], hashes[i], &codes[i]);
        if (status != ST_OK) return status;
    }
    return ST_OK;
}

INLINE entry key_at(const char *bytes, const int64_t *offsets, size_t count, size_t row) {
    return key_of(bytes + offsets[row], (size_t)(offsets[row + 1] - offsets[row]), (size_t)(offsets[count] - offsets[row]));
}

INLINE int32_t code_of(const st_key_encoder *encoder, entry key, uint32_t hash, uint32_t guess) {
    return (int32_t)(is_entry_of(encoder, guess, key) ? guess : probe(encoder, key, hash)->number) - 1;
}

void st_key_encoder_look_up(const st_key_encoder *encoder, const char *bytes, const int64_t *offsets, size_t count, int32_t *codes) {
    if (encoder->mask < SPARSE_SLOTS) { /* the table is in cache */
        for (size_t row = 0; row < count; row++) {
            const entry key = key_at(bytes, offsets, count, row);
            const uint32_t hash = hash_of(encoder->seeds, key);
            codes[row] = code_of(encoder, key, hash, guess_number(encoder, hash));
        }
        return;
    }
    entry keys[BATCH];
    uint32_t hashes[BATCH], guesses[BATCH];
    for (size_t first = 0; first < count; first += BATCH) {
        const size_t size = st_min(count - first, BATCH);
        for (size_t i = 0; i < size; i++) keys[i] = key_at(bytes, offsets, count, first + i);
        guess_batch(encoder, keys, size, hashes, guesses);
        for (size_t i = 0; i < size; i++) codes[first + i] = code_of(encoder, keys[i], hashes[i], guesses[i]);
    }
}

/* ---- Columns ---- */

/* Writes codes from `row` on, until a guess is wrong, and returns that row. The encoder is a copy, whose fields can stay in registers. */
INLINE size_t encode_known(int32_t layout, size_t size, st_key_encoder encoder, const st_key_column *column, size_t row, int32_t *codes) {
    for (entry key; row < (size_t)column->length && read_key(layout, size, column, row, &key); row++) {
        const uint32_t number = guess_number(&encoder, hash_of(encoder.seeds, key));
        if (!is_entry_of(&encoder, number, key)) break;
        codes[row] = (int32_t)number - 1;
    }
    return row;
}

/* With keys of both kinds, each loop of encode_long would mispredict the kind. */
INLINE int suits_long_runs(const st_key_encoder *encoder) {
    return encoder->mask < SPARSE_SLOTS && encoder->long_count > 0 && encoder->count - encoder->long_count <= 1 + encoder->count / 32;
}

/*
 * Encodes rows from *row on while the keys are few and long, and advances *row. Looking up a long key is such a long chain of dependent
 * instructions that few rows would overlap, so a run of keys is hashed before any is compared.
 */
INLINE st_status encode_long(int32_t layout, size_t size, st_key_encoder *encoder, const st_key_column *column, size_t *row,
                             int32_t *codes) {
    enum { RUN = 32, PREFETCH_BYTES = 2048 };
    entry keys[RUN];
    uint32_t hashes[RUN];
    for (size_t first = *row; first + RUN <= (size_t)column->length && suits_long_runs(encoder); *row = first += RUN) {
        st_key_encoder copy = *encoder;
        for (size_t i = 0; i < RUN; i++) {
            entry key;
            if (!read_key(layout, size, column, first + i, &key)) return ST_OK; /* the caller finds the row again */
            if (tag_of(key) == TAG_LONG) __builtin_prefetch((const void *)(uintptr_t)(key.low + PREFETCH_BYTES));
            hashes[i] = hash_of(copy.seeds, key);
            keys[i] = key;
        }
        for (size_t i = 0; i < RUN; i++) {
            const uint32_t number = guess_number(&copy, hashes[i]);
            codes[first + i] = (int32_t)number - 1;
            if (__builtin_expect(is_entry_of(&copy, number, keys[i]), 1)) continue;
            const st_status status = find_or_add(encoder, keys[i], hashes[i], &codes[first + i]);
            if (status != ST_OK) return status;
            copy = *encoder;
        }
    }
    return ST_OK;
}

enum { CACHE_BITS = 17, MAX_CACHED_KEYS = 1 << 14, MIN_CACHED_ROWS = 1 << 15 };

/* A direct-mapped cache of integer keys. Its slots are small and many, because each collision costs a mispredicted branch. */
typedef struct key_cache {
    uint16_t codes[1 << CACHE_BITS];
    uint64_t words[MAX_CACHED_KEYS]; /* by code */
} key_cache;

INLINE uint16_t *slot_of(key_cache *cache, uint64_t word) { return &cache->codes[word * GOLDEN_RATIO >> (64 - CACHE_BITS)]; }

/* Writes codes from `row` on, until a key is not in the cache, and returns that row. */
INLINE size_t encode_hits(size_t size, key_cache *cache, const char *items, size_t row, size_t length, int32_t *restrict codes) {
#pragma GCC unroll 4
    for (; row < length; row++) {
        const uint64_t word = st_load_bits(size, items + row * size);
        const uint16_t code = *slot_of(cache, word);
        if (__builtin_expect(cache->words[code] != word, 0)) break;
        codes[row] = code;
    }
    return row;
}

/*
 * Encodes a long column of integers without nulls for as long as it has few distinct keys, and sets *done to the number of rows. A hit in
 * the cache takes one multiplication and two loads. Keys that collide there fall back on the seeded table.
 */
INLINE st_status encode_cached(size_t size, st_key_encoder *encoder, const st_key_column *column, int32_t *codes, size_t *done) {
    const char *const items = column->items;
    const size_t length = (size_t)column->length;
    key_cache *cache = st_allocate(&encoder->host, sizeof *cache);
    if (cache == NULL) return fail_memory(encoder);
    st_status status = ST_OK;
    size_t row = 0;
    for (; row < length; row = encode_hits(size, cache, items, row + 1, length, codes)) {
        entry key = {0, (uint64_t)size << TAG_SHIFT};
        memcpy(&key.low, items + row * size, size);
        int32_t found;
        if ((status = find_or_add(encoder, key, hash_of(encoder->seeds, key), &found)) != ST_OK || found >= MAX_CACHED_KEYS) break;
        const uint16_t code = (uint16_t)found;
        codes[row] = code;
        if (row == 0) /* every slot needs a code that has a word */
            for (size_t i = 0; i < 1 << CACHE_BITS; i++) cache->codes[i] = code;
        cache->words[code] = st_load_bits(size, &key.low);
        *slot_of(cache, cache->words[code]) = code;
    }
    st_release(&encoder->host, cache, sizeof *cache);
    *done = row;
    return status;
}

INLINE st_status add_rows(int32_t layout, size_t size, st_key_encoder *encoder, st_key_column column, int64_t first_row, int32_t *codes) {
    entry keys[BATCH];
    size_t row = 0;
    const int is_cached = layout == ST_KEYS_FIXED && size != 0 && column.validity == NULL && column.length >= MIN_CACHED_ROWS &&
                          encoder->count < MAX_CACHED_KEYS;
    st_status status = is_cached ? encode_cached(size, encoder, &column, codes, &row) : ST_OK;
    for (size_t count; row < (size_t)column.length && status == ST_OK; row += count) {
        if (layout != ST_KEYS_FIXED && (status = encode_long(layout, size, encoder, &column, &row, codes)) != ST_OK) break;
        const int fits_cache = encoder->mask < SPARSE_SLOTS;
        if (fits_cache) row = encode_known(layout, size, *encoder, &column, row, codes);
        count = st_min((size_t)column.length - row, fits_cache ? 1 : BATCH);
        for (size_t i = 0; i < count; i++)
            if (!read_key(layout, size, &column, row + i, &keys[i])) return fail_outside_buffers(first_row + (int64_t)(row + i));
        status = add_batch(encoder, keys, count, codes + row);
    }
    return status;
}

st_status st_key_encoder_add_column(st_key_encoder *encoder, const st_key_column *column, int64_t first_row, int32_t *codes) {
    RETURN_FOR_LAYOUT(column, add_rows, encoder, *column, first_row, codes);
}

/* ---- Entries and other encoders ---- */

st_status st_key_encoder_add_entries(st_key_encoder *encoder, const entry *keys, size_t count, int32_t *codes) {
    st_status status = ST_OK;
    for (size_t first = 0; first < count && status == ST_OK; first += BATCH) {
        const size_t batch = st_min(count - first, BATCH);
        for (size_t i = first; encoder->arena != NULL && i < first + batch; i++)
            if (tag_of(keys[i]) == TAG_LONG) __builtin_prefetch(long_bytes(keys[i]));
        status = add_batch(encoder, keys + first, batch, codes + first);
    }
    return status;
}

st_status st_key_encoder_merge(st_key_encoder *encoder, const st_key_encoder *other, size_t first_code, int32_t *codes) {
    entry keys[BATCH];
    st_status status = ST_OK;
    for (size_t first = first_code; first < other->count && status == ST_OK; first += BATCH) {
        const size_t batch = st_min(other->count - first, BATCH);
        for (size_t i = 0; i < batch; i++) {
            keys[i] = other->entries[first + i + 1];
            if (tag_of(keys[i]) == TAG_LONG) keys[i].low = (uintptr_t)(other->arena + keys[i].low);
        }
        status = add_batch(encoder, keys, batch, codes + (first - first_code));
    }
    return status;
}

static void *copy_of(const st_host *host, const void *bytes, size_t used, size_t size) {
    void *copy = st_allocate(host, size);
    return copy == NULL ? NULL : memcpy(copy, bytes, used);
}

st_status st_key_encoder_copy(const st_key_encoder *encoder, st_key_encoder **copy) {
    const st_host *host = &encoder->host;
    const size_t slot_bytes = (encoder->mask + 1) * sizeof(slot);
    st_key_encoder *made = *copy = copy_of(host, encoder, sizeof *encoder, sizeof *encoder);
    if (made == NULL) return fail_memory(encoder);
    made->slots = copy_of(host, encoder->slots, slot_bytes, slot_bytes);
    made->entries = copy_of(host, encoder->entries, (encoder->count + 1) * sizeof(entry), encoder->entry_bytes);
    made->arena = copy_of(host, encoder->arena, encoder->arena_used, encoder->arena_bytes);
    const int lacks_arena = made->arena == NULL && encoder->arena != NULL;
    return made->slots == NULL || made->entries == NULL || lacks_arena ? fail_memory(encoder) : ST_OK;
}

void st_key_encoder_clear(st_key_encoder *encoder) {
    memset(encoder->slots, 0, (encoder->mask + 1) * sizeof(slot));
    encoder->count = encoder->long_count = encoder->arena_used = 0;
}

/* ---- Public functions ---- */

st_status st_key_encoder_open(const st_host *host, st_key_encoder **encoder) {
    st_host resolved;
    if (encoder == NULL) return st_fail(ST_E_ARGUMENT, "encoder is NULL");
    *encoder = NULL;
    const st_status status = st_host_resolve(host, &resolved);
    if (status != ST_OK) return status;
    st_key_encoder *made = st_allocate(&resolved, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a key encoder");
    *made = (st_key_encoder){.host = resolved,
                             .seeds = {st_fresh_seed(), st_fresh_seed()},
                             .slots = st_allocate_zeroed(&resolved, FIRST_SLOTS * sizeof(slot)),
                             .mask = FIRST_SLOTS - 1,
                             .entries = st_allocate(&resolved, FIRST_SLOTS * sizeof(entry)),
                             .entry_bytes = FIRST_SLOTS * sizeof(entry)};
    if (made->slots == NULL || made->entries == NULL) {
        st_key_encoder_close(made);
        return st_fail(ST_E_MEMORY, "no memory for a key encoder");
    }
    made->entries[0] = unused_entry();
    *encoder = made;
    return ST_OK;
}

void st_key_encoder_close(st_key_encoder *encoder) {
    if (encoder == NULL) return;
    const st_host host = encoder->host;
    st_release(&host, encoder->slots, (encoder->mask + 1) * sizeof(slot));
    st_release(&host, encoder->entries, encoder->entry_bytes);
    st_release(&host, encoder->arena, encoder->arena_bytes);
    st_release(&host, encoder, sizeof *encoder);
}

st_status st_key_encoder_add(st_key_encoder *encoder, const st_key_column *keys, int32_t *codes) {
    st_key_column column;
    if (encoder == NULL || keys == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", encoder == NULL ? "encoder" : "keys");
    st_status status = ST_READ_STRUCT(st_key_column, &column, keys, "keys");
    if (status == ST_OK) status = st_key_column_check(&column);
    if (status == ST_OK && column.length > 0 && codes == NULL) status = st_fail(ST_E_ARGUMENT, "codes is NULL");
    return status == ST_OK ? st_key_encoder_add_column(encoder, &column, 0, codes) : status;
}

int64_t st_key_encoder_count(const st_key_encoder *encoder) { return encoder == NULL ? 0 : (int64_t)encoder->count; }

int32_t st_key_encoder_find(const st_key_encoder *encoder, const void *key, int64_t size) {
    if (encoder == NULL || size < 0 || (key == NULL && size > 0)) return -1;
    const entry wanted = key_of(key, (size_t)size, (size_t)size);
    return (int32_t)probe(encoder, wanted, hash_of(encoder->seeds, wanted))->number - 1;
}

st_status st_key_encoder_key(const st_key_encoder *encoder, int32_t code, const void **key, int64_t *size) {
    if (encoder == NULL || key == NULL || size == NULL) return st_fail(ST_E_ARGUMENT, "encoder, key or size is NULL");
    if (code < 0 || (size_t)code >= encoder->count)
        return st_fail(ST_E_ARGUMENT, "code is %d; the encoder has %zu keys", code, encoder->count);
    const entry *stored = &encoder->entries[code + 1];
    const unsigned tag = tag_of(*stored);
    *key = tag == TAG_LONG ? (const void *)(encoder->arena + stored->low) : stored;
    *size = (int64_t)(tag == TAG_LONG ? long_size(*stored) : tag);
    if (tag == TAG_NULL) {
        *key = NULL;
        *size = 0;
    }
    return ST_OK;
}
