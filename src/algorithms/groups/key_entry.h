/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * key_entry.h - a key as 16 bytes: reading it from a column, hashing it and comparing it. Only the key encoders include this.
 *
 * The last byte is a tag. Keys of up to 15 bytes are stored in the entry, so comparing them takes two integer comparisons:
 *
 *     short key   | the bytes, padded with zeros | size |
 *     long key    | address | size               | LONG |
 *     null        | zeros                        | NULL |
 */
#ifndef ST_GROUPS_KEY_ENTRY_H
#define ST_GROUPS_KEY_ENTRY_H

#include <string.h>

#include "base/fail.h"
#include "base/inline.h"
#include "rank/validity.h"
#include "spiraltorch/keys.h"

enum { MAX_SHORT = 15, TAG_LONG = 16, TAG_NULL = 17, TAG_UNUSED = 18 };

static const uint64_t GOLDEN_RATIO = UINT64_C(0x9e3779b97f4a7c15); /* its fractional part, times 2^64 */

typedef struct entry {
    uint64_t low, high;
} entry;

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

/* Equals no key. */
INLINE entry unused_entry(void) { return (entry){0, (uint64_t)TAG_UNUSED << TAG_SHIFT}; }

/* The XOR of both halves of a 128-bit product, known as a folded multiply. */
INLINE uint64_t mix(const uint64_t seeds[2], entry words, uint64_t state) {
    __extension__ typedef unsigned __int128 wide;
    const wide product = (wide)(words.low ^ state) * (words.high ^ seeds[1]);
    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

INLINE uint32_t hash_of(const uint64_t seeds[2], entry key) {
    uint64_t state = seeds[0];
    if (tag_of(key) == TAG_LONG) {
        const size_t last = long_size(key) - sizeof key;
        state = mix(seeds, load_16(long_bytes(key)), state + last);
        for (size_t at = sizeof key; __builtin_expect(at < last, 0); at += sizeof key)
            state = mix(seeds, load_16(long_bytes(key) + at), state);
        key = load_16(long_bytes(key) + last);
    }
    return (uint32_t)(mix(seeds, key, state) * GOLDEN_RATIO >> 32);
}

INLINE uint64_t difference(entry a, entry b) { return (a.low ^ b.low) | (a.high ^ b.high); }

typedef uint64_t two_words __attribute__((vector_size(16)));

INLINE two_words difference_at(const char *a, const char *b, size_t offset) {
    two_words of_a, of_b;
    memcpy(&of_a, a + offset, sizeof of_a);
    memcpy(&of_b, b + offset, sizeof of_b);
    return of_a ^ of_b;
}

/* Compares a long key with as many other bytes. */
INLINE int has_bytes(entry key, const char *bytes) {
    const size_t last = long_size(key) - sizeof key;
    two_words differences = difference_at(bytes, long_bytes(key), 0) | difference_at(bytes, long_bytes(key), last);
    for (size_t at = sizeof key; __builtin_expect(at < last, 0); at += sizeof key) differences |= difference_at(bytes, long_bytes(key), at);
    return (differences[0] | differences[1]) == 0;
}

INLINE int are_equal(entry a, entry b) {
    return tag_of(a) == TAG_LONG && a.high == b.high ? has_bytes(a, long_bytes(b)) : difference(a, b) == 0;
}

/* ---- Columns ---- */

/* A layout besides those of keys.h, whose items are entries. Only key_buckets.c takes it. */
enum { ST_KEYS_ENTRIES = -1 };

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

/* Returns 0 if the key is outside the buffers. size is the item size of integers or offsets, and otherwise 0. */
INLINE int read_key(int32_t layout, size_t size, const st_key_column *column, size_t row, entry *key) {
    if (layout == ST_KEYS_ENTRIES) {
        *key = ((const entry *)column->items)[row];
    } else if (column->validity != NULL && st_is_null(column->validity, column->validity_offset + (int64_t)row)) {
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

static inline st_status fail_outside_buffers(int64_t row) {
    return st_fail(ST_E_ARGUMENT, "keys: the bytes of row %lld are outside the buffers", (long long)row);
}

/* Returns function(layout, size, ...), with the constants that read_key takes for a column. */
#define RETURN_FOR_LAYOUT(column, function, ...)                                                                                           \
    if ((column)->layout == ST_KEYS_VIEWS) return function(ST_KEYS_VIEWS, 0, __VA_ARGS__);                                                 \
    if ((column)->layout == ST_KEYS_OFFSETS && (column)->item_size == 4) return function(ST_KEYS_OFFSETS, 4, __VA_ARGS__);                 \
    if ((column)->layout == ST_KEYS_OFFSETS) return function(ST_KEYS_OFFSETS, 8, __VA_ARGS__);                                             \
    if ((column)->item_size == 1) return function(ST_KEYS_FIXED, 1, __VA_ARGS__);                                                          \
    if ((column)->item_size == 2) return function(ST_KEYS_FIXED, 2, __VA_ARGS__);                                                          \
    if ((column)->item_size == 4) return function(ST_KEYS_FIXED, 4, __VA_ARGS__);                                                          \
    if ((column)->item_size == 8) return function(ST_KEYS_FIXED, 8, __VA_ARGS__);                                                          \
    return function(ST_KEYS_FIXED, 0, __VA_ARGS__)

#endif
