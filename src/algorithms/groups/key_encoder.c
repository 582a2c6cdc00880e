/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * key_encoder.c - a hash table with linear probing that numbers byte strings in order of first appearance.
 *
 * A slot holds a 32-bit hash and the number of an entry. An entry has 16 bytes, whose last is a tag. Keys of up to 15 bytes are stored in
 * the entry, so comparing them takes two integer comparisons:
 *
 *     short key   | the bytes, padded with zeros           | size |
 *     long key    | offset in the arena | size             | LONG |
 *     null        | zeros                                  | NULL |
 *
 * A lookup first guesses the entry from two slots, without a branch. Only a wrong guess enters the probing loop. With many keys, both the
 * slot and the entry are cache misses. Rows are then looked up in batches, one step at a time: hash all keys and prefetch their slots, then
 * guess the entries and prefetch them, then compare.
 */
#include <string.h>

#include "base/fail.h"
#include "base/inline.h"
#include "base/memory.h"
#include "base/struct_compat.h"
#include "groups/validity.h"
#include "spiraltorch/keys.h"
#include "spiraltorch/sample.h"

enum { BATCH = 128, MAX_SHORT = 15, TAG_LONG = 16, TAG_NULL = 17, TAG_UNUSED = 18 };

/* A table of up to SPARSE_SLOTS is kept at most 1/8 full, which makes collisions rare. Larger ones are at most half full. */
enum { FIRST_SLOTS = 256, SPARSE_SLOTS = 1 << 15 };

static const uint64_t GOLDEN_RATIO = UINT64_C(0x9e3779b97f4a7c15); /* its fractional part, times 2^64 */

/* In a key that is being looked up, `low` of a long key is its address. */
typedef struct entry {
    uint64_t low, high;
} entry;

typedef struct slot {
    uint32_t hash;
    uint32_t number; /* the code plus 1; 0 if the slot is free */
} slot;

struct st_key_encoder {
    st_host host;
    uint64_t seeds[2];
    slot *slots;
    size_t mask;    /* the number of slots minus 1 */
    entry *entries; /* by number; entry 0 equals no key */
    size_t count, long_count, entry_bytes;
    char *arena;
    size_t arena_used, arena_bytes;
};

/* ---- Keys ---- */

#if __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__
enum { TAG_SHIFT = 56, SIZE_SHIFT = 0 };
#else
enum { TAG_SHIFT = 0, SIZE_SHIFT = 8 };
#endif

INLINE unsigned tag_of(entry key) { return (uint8_t)(key.high >> TAG_SHIFT); }
INLINE size_t long_size(entry key) { return (size_t)((key.high ^ (uint64_t)TAG_LONG << TAG_SHIFT) >> SIZE_SHIFT); }
INLINE const char *long_bytes(entry key) { return (const char *)(uintptr_t)key.low; }

INLINE entry load_16(const void *bytes) {
    entry words;
    memcpy(&words, bytes, sizeof words);
    return words;
}

/* `readable` bytes may be read at `bytes`. With 16 or more, a short key takes no branch on its size. */
INLINE entry key_of(const char *bytes, size_t size, size_t readable) {
    static const uint8_t masks[32] = {255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255};
    entry key = {0, 0};
    if (size > MAX_SHORT) return (entry){(uintptr_t)bytes, (uint64_t)size << SIZE_SHIFT | (uint64_t)TAG_LONG << TAG_SHIFT};
    if (readable >= sizeof key) {
        const entry words = load_16(bytes), mask = load_16(masks + sizeof key - size);
        key = (entry){words.low & mask.low, words.high & mask.high};
    } else if (size > 0) {
        entry copy = {0, 0};
        memcpy(&copy, bytes, size);
        key = copy;
    }
    key.high |= (uint64_t)size << TAG_SHIFT;
    return key;
}

INLINE entry null_key(void) { return (entry){0, (uint64_t)TAG_NULL << TAG_SHIFT}; }

/* The XOR of both halves of a 128-bit product, known as a folded multiply. */
INLINE uint64_t mix(const st_key_encoder *encoder, entry words, uint64_t state) {
    __extension__ typedef unsigned __int128 wide;
    const wide product = (wide)(words.low ^ state) * (words.high ^ encoder->seeds[1]);
    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

INLINE uint32_t hash_of(const st_key_encoder *encoder, entry key) {
    uint64_t state = encoder->seeds[0];
    if (tag_of(key) == TAG_LONG) {
        const size_t last = long_size(key) - sizeof key;
        state = mix(encoder, load_16(long_bytes(key)), state + last);
        for (size_t at = sizeof key; __builtin_expect(at < last, 0); at += sizeof key)
            state = mix(encoder, load_16(long_bytes(key) + at), state);
        key = load_16(long_bytes(key) + last);
    }
    return (uint32_t)(mix(encoder, key, state) * GOLDEN_RATIO >> 32);
}

INLINE uint64_t difference(entry a, entry b) { return (a.low ^ b.low) | (a.high ^ b.high); }

typedef uint64_t two_words __attribute__((vector_size(16)));

INLINE two_words difference_at(const char *a, const char *b, size_t offset) {
    two_words of_a, of_b;
    memcpy(&of_a, a + offset, sizeof of_a);
    memcpy(&of_b, b + offset, sizeof of_b);
    return of_a ^ of_b;
}

INLINE int is_entry_of(const st_key_encoder *encoder, uint32_t number, entry key) {
    const entry stored = encoder->entries[number];
    if (tag_of(key) != TAG_LONG) return difference(stored, key) == 0;
    if (stored.high != key.high) return 0;
    const char *const bytes = encoder->arena + stored.low;
    const size_t last = long_size(key) - sizeof key;
    two_words differences = difference_at(bytes, long_bytes(key), 0) | difference_at(bytes, long_bytes(key), last);
    for (size_t at = sizeof key; __builtin_expect(at < last, 0); at += sizeof key) differences |= difference_at(bytes, long_bytes(key), at);
    return (differences[0] | differences[1]) == 0;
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

static st_status add_batch(st_key_encoder *encoder, const entry *keys, size_t count, int32_t *codes) {
    uint32_t hashes[BATCH], guesses[BATCH];
    for (size_t i = 0; i < count; i++) {
        hashes[i] = hash_of(encoder, keys[i]);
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
    for (size_t i = 0; i < count; i++) {
        codes[i] = (int32_t)guesses[i] - 1;
        if (__builtin_expect(is_entry_of(encoder, guesses[i], keys[i]), 1)) continue;
        const st_status status = find_or_add(encoder, keys[i], hashes[i], &codes[i]);
        if (status != ST_OK) return status;
    }
    return ST_OK;
}

/* ---- Columns ---- */

/* A negative integer becomes too large. */
INLINE uint64_t integer_at(size_t size, const void *integers, size_t index) {
    int32_t narrow;
    int64_t wide;
    memcpy(size == 4 ? (void *)&narrow : (void *)&wide, (const char *)integers + index * size, size);
    return (uint64_t)(size == 4 ? narrow : wide);
}

/* A view has a size and up to 12 bytes, or else a size, a prefix, the index of a buffer and an offset. */
INLINE int read_view(const st_key_column *column, size_t row, entry *key) {
    enum { VIEW = 16, MAX_INLINE = 12 };
    const char *const view = (const char *)column->items + row * VIEW;
    const uint64_t size = integer_at(4, view, 0), buffer = integer_at(4, view, 2), start = integer_at(4, view, 3);
    if (size <= MAX_INLINE) {
        *key = key_of(view + 4, (size_t)size, ((size_t)column->length - row) * VIEW - 4);
        return 1;
    }
    if (buffer >= (uint64_t)column->buffer_count) return 0;
    const uint64_t bytes = (uint64_t)column->buffer_sizes[buffer];
    if (start > bytes || size > bytes - start) return 0;
    *key = key_of((const char *)column->buffers[buffer] + start, (size_t)size, (size_t)(bytes - start));
    return 1;
}

/* Returns 0 if the key is outside the buffers. size is the column's item size if that is a constant, and otherwise 0. */
INLINE int read_key(int32_t layout, size_t size, const st_key_column *column, size_t row, entry *key) {
    if (column->validity != NULL && st_is_null(column->validity, column->validity_offset + (int64_t)row)) {
        *key = null_key();
    } else if (layout == ST_KEYS_VIEWS) {
        return read_view(column, row, key);
    } else if (layout == ST_KEYS_OFFSETS) {
        const uint64_t start = integer_at(size, column->items, row), end = integer_at(size, column->items, row + 1);
        const uint64_t bytes = (uint64_t)column->buffer_sizes[0];
        if (start > end || end > bytes) return 0;
        *key = key_of(bytes == 0 ? "" : (const char *)column->buffers[0] + start, (size_t)(end - start), (size_t)(bytes - start));
    } else if (size != 0) {
        uint64_t word = 0;
        memcpy(&word, (const char *)column->items + row * size, size);
        *key = (entry){word, (uint64_t)size << TAG_SHIFT};
    } else {
        const size_t bytes = (size_t)column->item_size;
        *key = key_of((const char *)column->items + row * bytes, bytes, ((size_t)column->length - row) * bytes);
    }
    return 1;
}

/* Writes codes from `row` on, until a guess is wrong, and returns that row. The encoder is a copy, whose fields can stay in registers. */
INLINE size_t encode_known(int32_t layout, size_t size, st_key_encoder encoder, const st_key_column *column, size_t row, int32_t *codes) {
    for (entry key; row < (size_t)column->length && read_key(layout, size, column, row, &key); row++) {
        const uint32_t number = guess_number(&encoder, hash_of(&encoder, key));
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
            hashes[i] = hash_of(&copy, key);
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

/* An entry of a direct-mapped cache of integer keys. */
typedef struct cached_code {
    uint64_t word;
    int32_t code;
} cached_code;

enum { CACHE_BITS = 14, MIN_CACHED_ROWS = 1 << 16 };

/*
 * Encodes a long column of integers without nulls for as long as it has few distinct keys, and sets *done to the number of rows. A hit in
 * the cache takes one multiplication and one load. Keys that collide there fall back on the seeded table.
 */
INLINE st_status encode_cached(size_t size, st_key_encoder *encoder, const st_key_column *column, int32_t *codes, size_t *done) {
    const char *const items = column->items;
    const size_t length = (size_t)column->length;
    cached_code *cache = st_allocate_zeroed(&encoder->host, sizeof *cache << CACHE_BITS);
    if (cache == NULL) return fail_memory(encoder);
    cache[0].word = 1; /* now every vacant entry holds a word that belongs in another one */
    st_status status = ST_OK;
    size_t row = 0;
    for (; row < length; row++) {
        uint64_t word = 0;
        memcpy(&word, items + row * size, size);
        cached_code *cached = &cache[word * GOLDEN_RATIO >> (64 - CACHE_BITS)];
        if (__builtin_expect(cached->word != word, 0)) {
            const entry key = {word, (uint64_t)size << TAG_SHIFT};
            if (encoder->mask >= SPARSE_SLOTS) break;
            if ((status = find_or_add(encoder, key, hash_of(encoder, key), &cached->code)) != ST_OK) break;
            cached->word = word;
        }
        codes[row] = cached->code;
    }
    st_release(&encoder->host, cache, sizeof *cache << CACHE_BITS);
    *done = row;
    return status;
}

INLINE st_status add_rows(int32_t layout, size_t size, st_key_encoder *encoder, st_key_column column, int32_t *codes) {
    entry keys[BATCH];
    size_t row = 0;
    const int is_cached = layout == ST_KEYS_FIXED && size != 0 && column.validity == NULL && column.length >= MIN_CACHED_ROWS;
    st_status status = is_cached ? encode_cached(size, encoder, &column, codes, &row) : ST_OK;
    for (size_t count; row < (size_t)column.length && status == ST_OK; row += count) {
        if (layout != ST_KEYS_FIXED && (status = encode_long(layout, size, encoder, &column, &row, codes)) != ST_OK) break;
        const int fits_cache = encoder->mask < SPARSE_SLOTS;
        if (fits_cache) row = encode_known(layout, size, *encoder, &column, row, codes);
        const size_t left = (size_t)column.length - row, wanted = fits_cache ? 1 : BATCH;
        count = left < wanted ? left : wanted;
        for (size_t i = 0; i < count; i++)
            if (!read_key(layout, size, &column, row + i, &keys[i]))
                return st_fail(ST_E_ARGUMENT, "keys: the bytes of row %zu are outside the buffers", row + i);
        status = add_batch(encoder, keys, count, codes + row);
    }
    return status;
}

static st_status add_column(st_key_encoder *encoder, const st_key_column *column, int32_t *codes) {
    if (column->layout == ST_KEYS_VIEWS) return add_rows(ST_KEYS_VIEWS, 16, encoder, *column, codes);
    if (column->layout == ST_KEYS_OFFSETS)
        return column->item_size == 4 ? add_rows(ST_KEYS_OFFSETS, 4, encoder, *column, codes)
                                      : add_rows(ST_KEYS_OFFSETS, 8, encoder, *column, codes);
    switch (column->item_size) {
        case 1: return add_rows(ST_KEYS_FIXED, 1, encoder, *column, codes);
        case 2: return add_rows(ST_KEYS_FIXED, 2, encoder, *column, codes);
        case 4: return add_rows(ST_KEYS_FIXED, 4, encoder, *column, codes);
        case 8: return add_rows(ST_KEYS_FIXED, 8, encoder, *column, codes);
        default: return add_rows(ST_KEYS_FIXED, 0, encoder, *column, codes);
    }
}

static st_status check_buffers(const st_key_column *column) {
    if (column->layout == ST_KEYS_OFFSETS ? column->buffer_count != 1 : column->buffer_count < 0)
        return st_fail(ST_E_ARGUMENT, "keys.buffer_count is %lld; offsets need 1, and views 0 or more", (long long)column->buffer_count);
    if (column->buffer_count > 0 && (column->buffers == NULL || column->buffer_sizes == NULL))
        return st_fail(ST_E_ARGUMENT, "keys.buffers or keys.buffer_sizes is NULL");
    for (int64_t i = 0; i < column->buffer_count; i++)
        if (column->buffer_sizes[i] < 0 || (column->buffer_sizes[i] > 0 && column->buffers[i] == NULL))
            return st_fail(ST_E_ARGUMENT, "keys.buffers[%lld] is NULL or has a negative size", (long long)i);
    return ST_OK;
}

static st_status check_column(const st_key_column *column, const int32_t *codes) {
    const int64_t size = column->item_size;
    if (column->layout < ST_KEYS_FIXED || column->layout > ST_KEYS_VIEWS)
        return st_fail(ST_E_ARGUMENT, "keys.layout is %d; use one of ST_KEYS_*", column->layout);
    if (column->layout == ST_KEYS_FIXED ? size < 1 : column->layout == ST_KEYS_VIEWS ? size != 16 : size != 4 && size != 8)
        return st_fail(ST_E_ARGUMENT, "keys.item_size is %lld; it must be positive, 4 or 8 for offsets, and 16 for views", (long long)size);
    if (column->length < 0 || column->length >= PTRDIFF_MAX / size)
        return st_fail(ST_E_ARGUMENT, "keys.length is %lld, which is negative or too large", (long long)column->length);
    if (column->validity_offset < 0 || column->validity_offset > INT64_MAX - column->length)
        return st_fail(ST_E_ARGUMENT, "keys.validity_offset is %lld, which is negative or too large", (long long)column->validity_offset);
    if (column->length == 0) return ST_OK;
    if (column->items == NULL || codes == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", codes == NULL ? "codes" : "keys.items");
    return column->layout == ST_KEYS_FIXED ? ST_OK : check_buffers(column);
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
    made->entries[0] = (entry){0, (uint64_t)TAG_UNUSED << TAG_SHIFT};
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
    st_status status = ST_SIZED_READ(st_key_column, &column, keys, "keys");
    if (status == ST_OK) status = check_column(&column, codes);
    return status == ST_OK ? add_column(encoder, &column, codes) : status;
}

int64_t st_key_encoder_count(const st_key_encoder *encoder) { return encoder == NULL ? 0 : (int64_t)encoder->count; }

int32_t st_key_encoder_find(const st_key_encoder *encoder, const void *key, int64_t size) {
    if (encoder == NULL || size < 0 || (key == NULL && size > 0)) return -1;
    const entry wanted = key_of(key, (size_t)size, (size_t)size);
    return (int32_t)probe(encoder, wanted, hash_of(encoder, wanted))->number - 1;
}

st_status st_key_encoder_key(const st_key_encoder *encoder, int32_t code, const void **key, int64_t *size) {
    if (encoder == NULL || key == NULL || size == NULL) return st_fail(ST_E_ARGUMENT, "encoder, key or size is NULL");
    if (code < 0 || (size_t)code >= encoder->count)
        return st_fail(ST_E_ARGUMENT, "code is %d; the encoder has %zu keys", code, encoder->count);
    const entry *stored = &encoder->entries[code + 1];
    const unsigned tag = tag_of(*stored);
    *key = tag == TAG_NULL ? NULL : tag == TAG_LONG ? (const void *)(encoder->arena + stored->low) : stored;
    *size = tag == TAG_NULL ? 0 : (int64_t)(tag == TAG_LONG ? long_size(*stored) : tag);
    return ST_OK;
}
