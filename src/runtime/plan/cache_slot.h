/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * cache_slot.h - a cache entry behind a sequence lock: a version, then the words of a key, then those of a value.
 *
 * The version is 0 in an empty slot, and odd while a writer is in it. A reader copies the words between two looks at the version, and takes
 * them if both were the same even number. All words are atomic: loads acquire, so the second look cannot move above them, and stores
 * release, so no word is seen before the odd version (Boehm, "Can seqlocks get along with programming language memory models?", 2012).
 */
#ifndef ST_PLAN_CACHE_SLOT_H
#define ST_PLAN_CACHE_SLOT_H

#include <stdatomic.h>
#include <stdint.h>

/* Adds a word to a hash: multiply and fold, with the odd constant of the golden ratio (Knuth, TAOCP 6.4). */
static inline uint64_t st_mix_word(uint64_t hash, uint64_t word) {
    hash = (hash ^ word) * 0x9e3779b97f4a7c15u;
    return hash ^ hash >> 29;
}

/* Returns 1 and the value if the slot holds the key, and no writer touched it meanwhile. Never waits. */
static inline int st_slot_read(const _Atomic uint64_t *slot, const uint64_t *key, int key_words, uint64_t *value, int value_words) {
    const uint64_t version = atomic_load_explicit(slot, memory_order_acquire);
    if (version == 0 || version % 2 != 0) return 0;
    for (int i = 0; i < key_words; i++)
        if (atomic_load_explicit(&slot[1 + i], memory_order_acquire) != key[i]) return 0;
    for (int i = 0; i < value_words; i++) value[i] = atomic_load_explicit(&slot[1 + key_words + i], memory_order_acquire);
    return atomic_load_explicit(slot, memory_order_relaxed) == version;
}

/* Overwrites the slot, unless another thread is writing to it. Never waits. */
static inline void st_slot_write(_Atomic uint64_t *slot, const uint64_t *key, int key_words, const uint64_t *value, int value_words) {
    uint64_t version = atomic_load_explicit(slot, memory_order_relaxed);
    if (version % 2 != 0) return;
    if (!atomic_compare_exchange_strong_explicit(slot, &version, version + 1, memory_order_acquire, memory_order_relaxed)) return;
    for (int i = 0; i < key_words; i++) atomic_store_explicit(&slot[1 + i], key[i], memory_order_release);
    for (int i = 0; i < value_words; i++) atomic_store_explicit(&slot[1 + key_words + i], value[i], memory_order_release);
    atomic_store_explicit(slot, version + 2, memory_order_release);
}

#endif
