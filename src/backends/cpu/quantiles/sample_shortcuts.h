/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * sample_shortcuts.h - two ways for sample_select.c to guess a range without a sample. On a row of a few hundred elements, drawing and
 * ranking the samples takes longer than filtering.
 *
 *  - Neighboring rows often have similar distributions, so the first range of one row is tried on the next.
 *  - The elements that survive a pass lie in a narrow range, where most distributions are nearly flat. The next range is therefore
 *    interpolated: if 120 elements lie between 2.0 and 3.2, rank 30 is probably between 2.2 and 2.4.
 *
 * The counts of a pass verify each guess, so neither affects the result. A shortcut runs up a debt when it fails. While that exceeds
 * ST_MAX_DEBT the shortcut is skipped, and each skip pays off one unit. Data that does not suit it is thus rarely tried.
 */
#ifndef ST_CPU_SAMPLE_SHORTCUTS_H
#define ST_CPU_SAMPLE_SHORTCUTS_H

#include <math.h>
#include <string.h>

#include "base/inline.h"
#include "base/invariant.h"
#include "cpu/quantiles/sample_passes.h"
#include "rank/element_number.h"

enum { ST_MAX_DEBT = 48 };

INLINE int st_is_affordable(int *debt) {
    if (*debt <= ST_MAX_DEBT) return 1;
    --*debt;
    return 0;
}

INLINE void st_add_debt(int *debt, int cost) { *debt = *debt + cost > 0 ? *debt + cost : 0; }

/* ---- The range of the previous row ---- */

/* The sample of a longer row costs little beside a miss. */
INLINE int st_may_reuse_range(const st_sampler *sampler) { return sampler->spec.count == sampler->results && sampler->row.count <= 2048; }

/* Returns 0 if there is no range to try. */
INLINE int st_take_last_range(st_sampler *sampler, st_key_range *range) {
    const int has_range = sampler->has_last_range;
    sampler->has_last_range = 0;
    *range = sampler->last_range;
    return has_range && st_is_affordable(&sampler->reuse_debt);
}

/* Keeps a row's first range if it contained the rank and at most 2/5 of the row. */
INLINE void st_keep_range(st_sampler *sampler, st_key_range range, int was_reused, int is_hit, size_t inside) {
    enum { HIT = -4, TOO_WIDE = 8, MISS = 48 };
    sampler->last_range = range;
    sampler->has_last_range = is_hit && 5 * inside <= 2 * sampler->row.count;
    const int is_useful = is_hit && 5 * inside <= 3 * sampler->row.count;
    if (was_reused) st_add_debt(&sampler->reuse_debt, sampler->has_last_range ? HIT : is_useful ? TOO_WIDE : MISS);
}

/* ---- Interpolation ---- */

/* For the key of a float of 4 or 8 bytes. */
INLINE double st_value_of_key(size_t size, int64_t key) {
    const uint64_t wide = (uint64_t)(key < 0 ? -key : key);
    const uint32_t narrow = (uint32_t)wide;
    double magnitude;
    float single;
    memcpy(&magnitude, &wide, sizeof magnitude);
    memcpy(&single, &narrow, sizeof single);
    return copysign(size == 8 ? magnitude : (double)single, (double)key);
}

INLINE int64_t st_key_of_value(size_t size, double value) {
    int64_t wide;
    int32_t narrow;
    const float single = size == 8 ? 0 : (float)value;
    memcpy(&wide, &value, sizeof wide);
    memcpy(&narrow, &single, sizeof narrow);
    const int64_t magnitude = size == 8 ? wide & INT64_MAX : narrow & INT32_MAX;
    return wide < 0 ? -magnitude : magnitude;
}

/* Returns the key at a fraction of the way through `bounds`, but never outside them. Bounds of floats must be finite. */
INLINE int64_t st_interpolate_key(int is_float, size_t size, st_key_range bounds, double fraction) {
    if (fraction <= 0) return bounds.low;
    if (fraction >= 1) return bounds.high;
    int64_t key;
    if (is_float) {
        key = st_key_of_value(size, st_value_of_key(size, bounds.low) * (1 - fraction) + st_value_of_key(size, bounds.high) * fraction);
    } else {
        const double width = (double)((uint64_t)bounds.high - (uint64_t)bounds.low);
        key = (int64_t)((uint64_t)bounds.low + (uint64_t)(width * fraction + 0.5));
    }
    return key < bounds.low ? bounds.low : key > bounds.high ? bounds.high : key;
}

/* A copy of the elements that may have the wanted rank. */
typedef struct st_survivors {
    const char *elements;
    size_t count, rank;
    st_key_range bounds; /* of their keys */
} st_survivors;

/* A search by rank has a sampler for each row, so it could not learn that interpolation fails. */
INLINE int st_may_interpolate(st_sampler *sampler, const st_survivors *kept) {
    if (sampler->by_rank.found != NULL || kept->count > 2048) return 0;
    return kept->bounds.low > sampler->all_keys.low && kept->bounds.high < sampler->all_keys.high &&
           st_is_affordable(&sampler->interpolation_debt);
}

/* Filters the survivors until `few` remain, or until they turn out to be unevenly spread. A miss still tightens the bounds of the guess. */
INLINE void st_narrow_by_interpolation(st_sampler *sampler, size_t few, st_survivors *kept, st_sampler_arena *memory) {
    enum { MARGIN = 7, MAX_MISSES = 3 };
    if (kept->count <= few || !st_may_interpolate(sampler, kept)) return;
    const int is_float = st_is_float(sampler->spec.dtype);
    st_key_range bounds = kept->bounds;
    int misses = 0, first = 0, end = (int)kept->count; /* the ranks within the bounds */
    while (misses < MAX_MISSES && kept->count > few && kept->count <= memory->capacity) {
        const int rank = (int)kept->rank, margin = MARGIN + (end - first) / 32; /* about two standard deviations */
        ST_INVARIANT(first <= rank && rank < end && bounds.low <= bounds.high);
        const double share = 1.0 / (end - first);
        const int64_t low = st_interpolate_key(is_float, sampler->lane_size, bounds, (rank + 1 - first - margin) * share);
        const int64_t high = st_interpolate_key(is_float, sampler->lane_size, bounds, (rank + 1 - first + margin) * share);
        const st_key_range range = {low, high > low ? high : low};
        const st_range_counts counts = sampler->kernels->filter(kept->elements, kept->count, range, memory->next);
        if (kept->rank < counts.below) {
            bounds.high = range.low - 1;
            end = (int)counts.below;
            misses++;
        } else if (kept->rank >= counts.below + counts.inside) {
            bounds.low = range.high + 1;
            first = (int)(counts.below + counts.inside);
            misses++;
        } else if (counts.inside > few && counts.inside > kept->count / 2) {
            misses = MAX_MISSES;
        } else {
            *kept = (st_survivors){st_sampler_take(sampler, memory, counts.inside), counts.inside, kept->rank - counts.below, range};
            bounds = range;
            first = 0;
            end = (int)counts.inside;
        }
    }
    st_add_debt(&sampler->interpolation_debt, 4 * misses - 2);
}

#endif
