/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* min_max.h - minima, maxima and rounding of sizes. */
#ifndef ST_BASE_MIN_MAX_H
#define ST_BASE_MIN_MAX_H

#include <stddef.h>
#include <stdint.h>

static inline size_t st_min(size_t a, size_t b) { return a < b ? a : b; }
static inline size_t st_max(size_t a, size_t b) { return a > b ? a : b; }
static inline int64_t st_min_i64(int64_t a, int64_t b) { return a < b ? a : b; }
static inline int64_t st_max_i64(int64_t a, int64_t b) { return a > b ? a : b; }

/* The least multiple of `unit` that is at least `count`. It must fit a size_t. */
static inline size_t st_round_up(size_t count, size_t unit) { return (count + unit - 1) / unit * unit; }

#endif
