/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * rank_set.h - an ordered set of small integers, as a tree of 64-bit words. Level 0 has a bit per integer, and each further level has a
 * bit per nonzero word of the level below. So every operation takes O(log64 n) time, however far apart the members are.
 */
#ifndef ST_ROLLING_RANK_SET_H
#define ST_ROLLING_RANK_SET_H

#include <stddef.h>
#include <stdint.h>

enum { ST_RANK_SET_LEVELS = 6 };

typedef struct st_rank_set {
    uint64_t *level[ST_RANK_SET_LEVELS];
    int levels; /* the last has one word */
} st_rank_set;

/* Returns the number of words for integers in [0, max]. */
size_t st_rank_set_words(uint32_t max);

/* Makes an empty set in the caller's words. */
void st_rank_set_init(st_rank_set *set, uint32_t max, uint64_t *words);

/* Updates the upper levels after word number `word` of level 0 became nonzero or zero. */
void st_rank_set_toggle_word(const st_rank_set *set, size_t word);

/* Return the least member greater than `at`, and the greatest member less than `at`. That member must exist. */
size_t st_rank_set_successor(const st_rank_set *set, size_t at);
size_t st_rank_set_predecessor(const st_rank_set *set, size_t at);

#endif
