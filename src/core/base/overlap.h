/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* overlap.h - checks that an output does not overlap an input or another output. */
#ifndef ST_BASE_OVERLAP_H
#define ST_BASE_OVERLAP_H

#include <stdint.h>

#include "base/fail.h"

/* A half-open range of addresses, [first, last). */
typedef struct st_byte_range {
    uintptr_t first, last;
} st_byte_range;

/* A memory range, with its name for error messages. */
typedef struct st_piece {
    const char *name;
    st_byte_range range;
} st_piece;

static inline int st_ranges_overlap(st_byte_range a, st_byte_range b) {
    /* NOLINTNEXTLINE(clang-analyzer-core.UndefinedBinaryOperatorResult): callers set the range of each piece that they count */
    return a.first < a.last && b.first < b.last && a.first < b.last && b.first < a.last;
}

/*
 * Computes the range from pointer + low to pointer + high, for INT64_MIN < low <= 0 <= high. Returns 0 if it overflows the address space.
 */
static inline int st_range_of(const void *pointer, int64_t low, int64_t high, st_byte_range *range) {
    const uintptr_t at = (uintptr_t)pointer;
    if ((uint64_t)-low > at) return 0;
    if ((uint64_t)high > UINTPTR_MAX - at) return 0;
    range->first = at - (uintptr_t)(-low);
    range->last = at + (uintptr_t)high;
    return 1;
}

/* Checks that none of the first `outputs` pieces overlaps another piece. Otherwise returns ST_E_ARGUMENT and names both. */
static inline st_status st_check_apart(const st_piece *pieces, int outputs, int count) {
    for (int i = 0; i < outputs; i++)
        for (int j = i + 1; j < count; j++)
            if (st_ranges_overlap(pieces[i].range, pieces[j].range))
                return st_fail(ST_E_ARGUMENT, "%s overlaps %s; give it memory of its own", pieces[i].name, pieces[j].name);
    return ST_OK;
}

#endif
