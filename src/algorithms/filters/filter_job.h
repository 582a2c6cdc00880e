/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* filter_job.h - a validated call of st_quantile_filter, and how its algorithms read and write tiles of the arrays. */
#ifndef ST_FILTERS_FILTER_JOB_H
#define ST_FILTERS_FILTER_JOB_H

#include "base/resources.h"
#include "filters/window_filter_kernels.h"
#include "spiraltorch/filter.h"

/* The longest windows for which a network is built, and one that omits NaN. */
enum { ST_NETWORK_WINDOW = 640, ST_STAGED_WINDOW = 128 };

typedef struct st_job_axis {
    int64_t extent, stride, value_stride, size;
    int64_t before; /* a window starts this many indices before its element */
    int64_t footprint_stride;
    int32_t mode;
} st_job_axis;

/*
 * The axes are reordered. Lines, and the lanes of vectors, run along the last one, x. Along y, the windows overlap most.
 *
 * The colors of an image are not an axis but channels: each index then stands for a pixel of several elements, which are adjacent in the
 * output and in a line of keys. So the lanes cover all channels, and a window's neighbors along x are `channels` keys apart.
 */
typedef struct st_filter_job {
    const st_resources *resources;
    const st_window_filter_kernels *kernels;
    int32_t dimensions, y, x; /* at least 2, and the last two */
    st_job_axis axes[ST_FILTER_DIMENSIONS];
    int64_t channels;         /* at least 1. If there are more, they are the value_stride of x when tiles run */
    int64_t channel_stride;   /* of the input */
    int64_t elements;         /* of the array; at least 1 */
    const uint8_t *footprint; /* NULL: the whole box of sizes */
    int64_t count, rank;      /* the elements of a window, and which of them is the result if none is NaN */
    double q;
    int32_t nan, threads;
    int ignores_nan; /* whether loading reports no NaN, because the caller repairs the windows that have one */
    st_key_code code;
    int64_t size;     /* of an element, in bytes */
    char constant[8]; /* an element */
    const char *input;
    char *values;
    int64_t first_value; /* the offset of the result that `values` points to; 0 unless that is the buffer of a block */
} st_filter_job;

/* A box of results. */
typedef struct st_filter_tile {
    int64_t corner[ST_FILTER_DIMENSIONS], extents[ST_FILTER_DIMENSIONS];
} st_filter_tile;

/*
 * The layout of the keys that tiles of up to `extents` need: size - 1 more along each axis, in C order. A result has the position of the
 * first key of its window, in a separate array with the same layout.
 */
typedef struct st_tile_layout {
    int64_t extents[ST_FILTER_DIMENSIONS], strides[ST_FILTER_DIMENSIONS];
    int64_t keys;
} st_tile_layout;

static inline int64_t st_filter_min(int64_t a, int64_t b) { return a < b ? a : b; }
static inline int64_t st_filter_max(int64_t a, int64_t b) { return a > b ? a : b; }
static inline int64_t st_filter_parts(int64_t total, int64_t part) { return (total - 1) / part + 1; }
static inline int64_t st_filter_round_up(int64_t total, int64_t part) { return st_filter_parts(total, part) * part; }

/* The length of equal parts of at most `max_size` that cover `total`. */
static inline int64_t st_filter_even_part(int64_t total, int64_t max_size) {
    return st_filter_parts(total, st_filter_parts(total, max_size));
}

/* Advances an index through a box in C order. After the last index it returns 0, and the index is all zero again. */
static inline int st_filter_next(int32_t dimensions, const int64_t *extents, int64_t *index) {
    for (int32_t i = dimensions; i-- > 0; index[i] = 0)
        if (++index[i] < extents[i]) return 1;
    return 0;
}

static inline int64_t st_filter_offset(int32_t dimensions, const int64_t *strides, const int64_t *index) {
    int64_t offset = 0;
    for (int32_t i = 0; i < dimensions; i++) offset += index[i] * strides[i];
    return offset;
}

/* The signed integer type of the job's keys. */
static inline st_dtype st_key_dtype(const st_filter_job *job) {
    return job->size == 1 ? ST_I8 : job->size == 2 ? ST_I16 : job->size == 4 ? ST_I32 : ST_I64;
}

/* The quantile of a full window for which ST_QUANTILE_LOWER selects the job's rank. */
static inline double st_lower_quantile_of(const st_filter_job *job) {
    return job->rank + 1 == job->count ? 1 : ((double)job->rank + 0.5) / (double)(job->count - 1);
}

/* The job for one of the channels. */
st_filter_job st_channel_job(const st_filter_job *job, int64_t channel);

/* The elements in a line of a tile's results, and their stride in the output. */
static inline int64_t st_line_length(const st_filter_job *job, const st_filter_tile *tile) { return tile->extents[job->x] * job->channels; }
static inline int64_t st_line_stride(const st_filter_job *job) { return job->channels > 1 ? 1 : job->axes[job->x].value_stride; }

/* Whether the input has a line's elements in the order of their keys, without gaps. */
static inline int st_line_is_contiguous(const st_filter_job *job) {
    return job->axes[job->x].stride == job->channels && (job->channels == 1 || job->channel_stride == 1);
}

/* Whether a window has the element at an index from its corner. The index may be outside the box of sizes. */
int st_window_has(const st_filter_job *job, const int64_t *index);

/* Lists the offsets of a window's `count` keys from its position. */
void st_window_offsets(const st_filter_job *job, const st_tile_layout *layout, uint32_t *offsets);

/*
 * Lists the keys that leave the window (step -1) or enter it (step 1) when it moves forward along an axis, and returns their count.
 * `layout` and `offsets` may both be NULL.
 */
size_t st_edge_offsets(const st_filter_job *job, const st_tile_layout *layout, int32_t axis, int64_t step, uint32_t *offsets);

/* Sets the strides and the number of keys from the extents. */
void st_layout_complete(const st_filter_job *job, st_tile_layout *layout);

/* The number of tiles of these extents that cover a region, and the one with a given number. Tiles end where the region does. */
int64_t st_tiles_count(const st_filter_job *job, const int64_t *extents, const st_filter_tile *region);
st_filter_tile st_tile_at(const st_filter_job *job, const int64_t *extents, const st_filter_tile *region, int64_t number);

/* A line of a tile's keys has an index on the axes before x. Returns the input's element at x = 0 of it, or NULL if it is constant. */
const char *st_line_input(const st_filter_job *job, const st_filter_tile *tile, const int64_t *index);

/* The first result of a line of a tile. */
char *st_line_output(const st_filter_job *job, const st_filter_tile *tile, const int64_t *index);

/* Write the keys of one line, or of all lines, that a tile's windows cover. They return whether there is a NaN. */
int st_line_load(const st_filter_job *job, const st_filter_tile *tile, const char *line, char *keys);
int st_tile_load(const st_filter_job *job, const st_tile_layout *layout, const st_filter_tile *tile, char *keys);

/* Writes a tile's results, which are keys, to the output. May overwrite them. */
void st_tile_store(const st_filter_job *job, const st_tile_layout *layout, const st_filter_tile *tile, char *results);

/* Sets to[c * to_stride + r] = from[r * from_stride + c] for r < rows and c < cols, in elements of the job's size. */
void st_filter_transpose(const st_filter_job *job, const char *from, int64_t from_stride, int64_t rows, int64_t cols, char *to,
                         int64_t to_stride);

#endif
