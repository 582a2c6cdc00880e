/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * ordinal_kernel.inc - moves a window of any shape over a tile of ranks. The window is a set of bits. A move changes few of them, so the
 * search for the result starts at the word that held the previous one.
 */
#include "base/bit_select.h"
#include "base/invariant.h"

INLINE void slide_ordinal_with(int has_nan, st_ordinal_window *window, const st_window_edge *edge, ptrdiff_t stride, size_t steps) {
    const uint32_t *leaving = stride < 0 ? edge->entering : edge->leaving, *entering = stride < 0 ? edge->leaving : edge->entering;
    const size_t changes = edge->count, numbers = window->numbers;
    uint64_t *members = window->members;
    size_t position = window->position, word = window->word, smaller = window->smaller, count = window->count;
    size_t target = st_filter_rank(window->full, window->q);
    for (; steps > 0; steps--) {
        const uint32_t *ranks = window->ranks + position + (stride < 0 ? stride : 0);
        const size_t base = word * 64;
        position += (size_t)stride;
        for (size_t i = 0; i < changes; i++) {
            const size_t out = ranks[leaving[i]], in = ranks[entering[i]];
            members[out / 64] ^= (uint64_t)1 << out % 64;
            members[in / 64] ^= (uint64_t)1 << in % 64;
            ST_INVARIANT((members[out / 64] >> out % 64 & 1) == 0 && (members[in / 64] >> in % 64 & 1) == 1);
            smaller = smaller + (in < base) - (out < base);
            if (has_nan) count = count + (in < numbers) - (out < numbers);
        }
        if (has_nan && count < window->min_count) {
            window->found[position] = (uint32_t)numbers;
            continue;
        }
        if (has_nan) target = st_filter_rank(count, window->q);
        ST_INVARIANT(target < count && count <= window->full);
        while (smaller > target) smaller -= count_bits(members[--word]);
        while (smaller + count_bits(members[word]) <= target) smaller += count_bits(members[word++]);
        window->found[position] = (uint32_t)(word * 64 + select_bit(members[word], target - smaller));
    }
    window->position = position;
    window->word = word;
    window->smaller = smaller;
    window->count = count;
}

static void slide_ordinal(st_ordinal_window *window, const st_window_edge *edge, ptrdiff_t stride, size_t steps) {
    if (window->has_nan)
        slide_ordinal_with(1, window, edge, stride, steps);
    else
        slide_ordinal_with(0, window, edge, stride, steps);
}
