/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * slide_kernels.inc - the sliding loop for one instruction set. KERNELS is the table's name.
 *
 * A step inserts one rank and removes one, so the target is almost always the member at the cursor or one of its two neighbors, and in the
 * same word of the set. Which of the three it is cannot be predicted, so it is computed without branches.
 */
#include "base/inline.h"
#include "rolling/slide_kernels.h"

#define RARELY(condition) __builtin_expect(condition, 0)

INLINE void insert(const st_rank_set *set, uint64_t *words, size_t rank) {
    const uint64_t old = words[rank / 64];
    words[rank / 64] = old | (uint64_t)1 << rank % 64;
    if (RARELY(old == 0)) st_rank_set_toggle_word(set, rank / 64);
}

INLINE void erase(const st_rank_set *set, uint64_t *words, size_t rank) {
    const uint64_t rest = words[rank / 64] & ~((uint64_t)1 << rank % 64);
    words[rank / 64] = rest;
    if (RARELY(rest == 0)) st_rank_set_toggle_word(set, rank / 64);
}

static void begin(st_slide *slide, uint32_t length, uint64_t *words) {
    /* The rank of outside positions is inserted and erased repeatedly. A permanent neighbor keeps its word from becoming zero. */
    st_rank_set_init(&slide->set, length + 2, words);
    insert(&slide->set, words, length);
    insert(&slide->set, words, length + 2);
    size_t count = 0;
    for (size_t i = 0; i + 1 < slide->window; i++) {
        insert(&slide->set, words, slide->ranks[i]);
        count += slide->ranks[i] < slide->numbers;
    }
    slide->count = count;
    slide->cursor = slide->smaller = 0;
}

INLINE void advance_with(st_slide *slide, size_t steps, const st_slide_output *output, int has_above, int has_counts) {
    const st_rank_set *set = &slide->set;
    uint64_t *words = set->level[0];
    const uint32_t *leaving = slide->ranks, *entering = leaving + slide->window - 1, *targets = slide->targets;
    uint32_t *below = output->below, *above = output->above, *counts = output->counts;
    const size_t numbers = slide->numbers;
    size_t cursor = slide->cursor, base = cursor / 64 * 64, smaller = slide->smaller, count = slide->count;
    size_t target = has_counts ? 0 : targets[slide->window];
    for (size_t i = 0; i < steps; i++) {
        const size_t in = entering[i], out = leaving[i];
        insert(set, words, in);
        if (has_counts) {
            count += in < numbers;
            target = targets[count];
            counts[i] = (uint32_t)count;
            count -= out < numbers;
        }
        const ptrdiff_t move = (ptrdiff_t)(target - smaller - (in < cursor));
        uint64_t word = words[base / 64];
        const uint64_t from = word & ~(uint64_t)0 << cursor % 64, earlier = word ^ from, later = from & (from - (move > 0));
        const uint64_t backward = 0 - (uint64_t)(move < 0);
        if (RARELY((((earlier & backward) | (later & ~backward)) == 0) | ((size_t)(move + 1) > 2))) {
            cursor = st_rank_set_seek(set, cursor, move);
            base = cursor / 64 * 64;
            word = words[base / 64];
        } else {
            const uint64_t next = (uint64_t)__builtin_ctzll(later | (uint64_t)1 << 63), last = 63 ^ (uint64_t)__builtin_clzll(earlier | 1);
            cursor = base + (size_t)((last & backward) | (next & ~backward));
        }
        below[i] = (uint32_t)cursor;
        if (has_above) {
            const uint64_t rest = word & ~(uint64_t)1 << cursor % 64;
            above[i] = (uint32_t)(RARELY(rest == 0) ? st_rank_set_seek(set, cursor, 1) : base + (size_t)__builtin_ctzll(rest));
        }
        erase(set, words, out);
        smaller = target - (out < cursor);
    }
    slide->ranks += steps;
    slide->cursor = cursor;
    slide->smaller = smaller;
    slide->count = count;
}

static void advance(st_slide *slide, size_t steps, const st_slide_output *output) {
    switch ((output->above != NULL) + 2 * (output->counts != NULL)) {
        case 0: advance_with(slide, steps, output, 0, 0); break;
        case 1: advance_with(slide, steps, output, 1, 0); break;
        case 2: advance_with(slide, steps, output, 0, 1); break;
        default: advance_with(slide, steps, output, 1, 1); break;
    }
}

const st_slide_kernels KERNELS = {begin, advance};
