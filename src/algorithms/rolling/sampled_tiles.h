/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sampled_tiles.h - the tiles of the algorithms that suit only some data. A sample of each tile decides whether they try it. */
#ifndef ST_ROLLING_SAMPLED_TILES_H
#define ST_ROLLING_SAMPLED_TILES_H

#include "base/sample_offset.h"
#include "rolling/rolling_job.h"

enum { ST_TILE_SAMPLES = 64 };

/* Some columns of a row. */
typedef struct st_row_span {
    int64_t row, first, end;
} st_row_span;

/* Whether a job may have tiles. Shorter rows do not repay a sample and a sort of their own. */
int st_rolling_has_tiles(const st_rolling_job *job);

/* Returns the number of tiles, and sets their shape. Leaves the flags as they are. */
int64_t st_cut_tiles(const st_rolling_job *job, st_finished_tiles *tiles);

/* Tiles are numbered in memory order. */
st_row_span st_tile_span(const st_rolling_job *job, const st_finished_tiles *tiles, int64_t number);

static inline uint8_t *st_tile_flag(const st_finished_tiles *tiles, st_row_span tile) {
    return &tiles->flags[tile.row * tiles->per_row + tile.first / tiles->cols];
}

/*
 * Asks `suits`, which applies max_samples, about a few tiles that are spread over the job. Returns the limit for all tiles, or -1. Other
 * methods gain little from scattered finished tiles, so it is half as high again if most of these pass, and half as high if few do.
 */
int st_preview_tiles(const st_rolling_job *job, const st_finished_tiles *tiles, int max_samples,
                     int (*suits)(const void *argument, st_row_span tile), const void *argument);

/* Allocates the flags, unless they exist. Errors: ST_E_MEMORY. */
st_status st_allocate_tile_flags(const st_rolling_job *job, st_finished_tiles *tiles);

/* A random column from part i of ST_TILE_SAMPLES equal parts of [first, end). */
static inline int64_t st_sample_column(uint64_t *state, int64_t first, int64_t end, int64_t i) {
    const int64_t length = end - first;
    return first + (i * length + (int64_t)st_sample_offset(state, (size_t)length)) / ST_TILE_SAMPLES;
}

#endif
