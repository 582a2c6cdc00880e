/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rank_set.c - the operations of a rank set that involve more than one word. */
#include "rolling/rank_set.h"

#include <string.h>

size_t st_rank_set_words(uint32_t max) {
    size_t words = 0;
    do {
        max /= 64;
        words += (size_t)max + 1;
    } while (max > 0);
    return words;
}

void st_rank_set_init(st_rank_set *set, uint32_t max, uint64_t *words) {
    memset(words, 0, st_rank_set_words(max) * sizeof *words);
    set->levels = 0;
    do {
        max /= 64;
        set->level[set->levels++] = words;
        words += (size_t)max + 1;
    } while (max > 0);
}

void st_rank_set_toggle_word(const st_rank_set *set, size_t word) {
    for (int level = 1; level < set->levels; level++, word /= 64) {
        const uint64_t bit = (uint64_t)1 << word % 64;
        set->level[level][word / 64] ^= bit;
        if ((set->level[level][word / 64] & ~bit) != 0) return;
    }
}

static size_t lowest_bit(uint64_t word) { return (size_t)__builtin_ctzll(word); }
static size_t highest_bit(uint64_t word) { return 63 - (size_t)__builtin_clzll(word); }

/* The search climbs until a word has a later bit, and then descends. */
size_t st_rank_set_successor(const st_rank_set *set, size_t at) {
    int level = 0;
    uint64_t later;
    for (; (later = set->level[level][at / 64] & ~(uint64_t)1 << at % 64) == 0; level++) at /= 64;
    at = at / 64 * 64 + lowest_bit(later);
    while (level-- > 0) at = at * 64 + lowest_bit(set->level[level][at]);
    return at;
}

size_t st_rank_set_predecessor(const st_rank_set *set, size_t at) {
    int level = 0;
    uint64_t earlier;
    for (; (earlier = set->level[level][at / 64] & ~(~(uint64_t)0 << at % 64)) == 0; level++) at /= 64;
    at = at / 64 * 64 + highest_bit(earlier);
    while (level-- > 0) at = at * 64 + highest_bit(set->level[level][at]);
    return at;
}
