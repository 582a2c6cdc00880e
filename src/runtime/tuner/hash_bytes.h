/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* hash_bytes.h - a fast hash of large arrays. */
#ifndef ST_LEARN_HASH_BYTES_H
#define ST_LEARN_HASH_BYTES_H

#include <stdint.h>
#include <string.h>

#include "base/splitmix.h"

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
