/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * sample_offset.h - reproducible positions for a sample that only guides an algorithm.
 *
 * Equal steps see one phase of periodic data, and so do steps of the golden ratio for some periods. These are the high bits of Knuth's
 * linear congruential generator for MMIX. SplitMix64 (splitmix.h) is too slow for the samples of short rows.
 */
#ifndef ST_BASE_SAMPLE_OFFSET_H
#define ST_BASE_SAMPLE_OFFSET_H

#include <stddef.h>
#include <stdint.h>

/* Advances the state, which may start at any value. Returns an offset below both `count`, which is at least 1, and 2^32. */
static inline size_t st_sample_offset(uint64_t *state, size_t count) {
    *state = *state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (size_t)((*state >> 32) * (uint64_t)count >> 32);
}

#endif
