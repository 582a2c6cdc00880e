/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* pairs.h - the two arrays that row_sort.c permutes together. */
#ifndef ST_CPU_SORT_PAIRS_H
#define ST_CPU_SORT_PAIRS_H

#include "base/inline.h"
#include "cpu/sort/row_sort_kernels.h"

/* Values and their indices, which are 4 or 8 bytes long. */
typedef struct pairs {
    st_bits64 *values;
    void *indices;
    size_t index_size;
} pairs;

INLINE uint32_t get_index(pairs from, size_t at) {
    return from.index_size == 4 ? ((const uint32_t *)from.indices)[at] : (uint32_t)((const uint64_t *)from.indices)[at];
}

INLINE void set_index(pairs to, size_t at, size_t column) {
    if (to.index_size == 4) {
        ((uint32_t *)to.indices)[at] = (uint32_t)column;
    } else {
        ((uint64_t *)to.indices)[at] = column;
    }
}

INLINE void set_pair(pairs to, size_t at, uint64_t value, size_t column) {
    to.values[at] = value;
    set_index(to, at, column);
}

INLINE pairs pairs_from(pairs all, size_t start) {
    return (pairs){all.values + start, (char *)all.indices + start * all.index_size, all.index_size};
}

/* Moves pair `at` back to its place among the sorted ones before it. */
static inline void insert_pair(const st_order *order, pairs in, size_t at) {
    const uint64_t value = in.values[at];
    const uint64_t key = st_key_of(order, value);
    const uint32_t column = get_index(in, at);
    for (; at > 0 && key < st_key_of(order, in.values[at - 1]); at--) set_pair(in, at, in.values[at - 1], get_index(in, at - 1));
    set_pair(in, at, value, column);
}

#endif
