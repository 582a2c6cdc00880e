/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* bisect.h - binary search in ascending integers. */
#ifndef ST_BASE_BISECT_H
#define ST_BASE_BISECT_H

#include <stdint.h>

/* Returns the first position in [low, high) whose value is at least `key`, or high. */
static inline int64_t st_bisect(const int64_t *values, int64_t low, int64_t high, int64_t key) {
    while (low < high) {
        const int64_t middle = low + (high - low) / 2;
        if (values[middle] < key)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

#endif
