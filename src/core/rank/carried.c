/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* carried.c - window, order and output of carried entries. */
#include "rank/carried.h"

#include "rank/element_bits.h"

void st_carried_window(st_carried *entries, size_t count, size_t lo, size_t hi, int unsorted, uint64_t mask) {
    st_carried_select(entries, count, hi);
    st_carried_select(entries, hi, lo);
    if (unsorted) /* selection is over, so the keys are free to carry the order wanted */
        for (size_t i = lo; i < hi; i++) entries[i].key = entries[i].index ^ mask;
    st_carried_sort(entries + lo, hi - lo);
}

void st_carried_emit(const st_carried *entries, size_t count, uint32_t bits, uint64_t mask, void *values, int64_t *indices) {
    const size_t size = bits / 8;
    for (size_t i = 0; i < count; i++) {
        if (indices != NULL) indices[i] = (int64_t)(entries[i].index ^ mask);
        if (values != NULL) st_store_bits(size, entries[i].bits, (char *)values + i * size);
    }
}
