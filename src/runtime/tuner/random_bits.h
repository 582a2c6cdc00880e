/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* random_bits.h - splitmix64: G. Steele, D. Lea and C. Flood, "Fast splittable pseudorandom number generators", OOPSLA 2014. */
#ifndef ST_LEARN_RANDOM_BITS_H
#define ST_LEARN_RANDOM_BITS_H

#include <stdint.h>
#include <string.h>

static inline uint64_t st_random_bits(uint64_t *state) {
    uint64_t z = (*state += 0x9e3779b97f4a7c15u);
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9u;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebu;
    return z ^ (z >> 31);
}

/* Extends a hash by some bytes. Words are mixed independently of each other, so large arrays go at nearly the speed of memory. */
static inline uint64_t st_hash_bytes(uint64_t hash, const void *bytes, size_t size) {
    uint64_t key = st_random_bits(&hash), sum = size, word;
    size_t at = 0;
    for (; size - at >= sizeof word; at += sizeof word, key += 0xd1b54a32d192ed03u) {
        memcpy(&word, (const char *)bytes + at, sizeof word);
        word ^= key;
        sum += st_random_bits(&word);
    }
    word = 0;
    if (at < size) memcpy(&word, (const char *)bytes + at, size - at);
    word ^= key;
    return sum + st_random_bits(&word);
}

#endif
