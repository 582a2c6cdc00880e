/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sorting_pairs.h - Batcher's odd-even merge sort of up to 8 elements, for loops that compilers unroll. */
#ifndef ST_ROLLING_SORTING_PAIRS_H
#define ST_ROLLING_SORTING_PAIRS_H

#include <stdint.h>

#include "base/inline.h"

enum { ST_SORTING_PAIRS = 19 };

/* The first 10 comparators sort both halves. */
static const uint8_t st_sorting_pairs[ST_SORTING_PAIRS][2] = {{0, 1}, {2, 3}, {4, 5}, {6, 7}, {0, 2}, {1, 3}, {4, 6},
                                                              {5, 7}, {1, 2}, {5, 6}, {0, 4}, {1, 5}, {2, 6}, {3, 7},
                                                              {2, 4}, {3, 5}, {1, 2}, {3, 4}, {5, 6}};

/* Whether sorting `count` elements takes comparator i. */
INLINE int st_needs_sorting_pair(int count, int i) { return st_sorting_pairs[i][1] < count && (count > 4 || i < 10); }

#endif
