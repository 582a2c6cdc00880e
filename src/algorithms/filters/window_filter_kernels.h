/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* window_filter_kernels.h - the inner loops of the quantile filters, per instruction set. They work on keys of 1, 2, 4 or 8 bytes. */
#ifndef ST_FILTERS_WINDOW_FILTER_KERNELS_H
#define ST_FILTERS_WINDOW_FILTER_KERNELS_H

#include <stddef.h>
#include <stdint.h>

#include "filters/network.h"

enum {
    ST_WIDEST_VECTOR = 64, /* bytes */
    ST_MEDIAN_KEY_LINES = 6,
    ST_HISTOGRAM_BINS = 256
};

/*
 * Maps elements to keys, which order as signed integers of the same size, with -0 below +0. The same mapping restores the elements. The
 * keys of NaNs are at both ends.
 */
typedef struct st_key_code {
    size_t size;
    uint64_t flip;     /* XORed into every integer */
    uint64_t infinity; /* the bits of +inf; 0 for integers */
} st_key_code;

/* `count` pixels of `channels` elements each. Strides are in elements. */
typedef struct st_pixel_line {
    const char *first;
    ptrdiff_t count, stride;
    ptrdiff_t channels, channel_stride;
} st_pixel_line;

/* Adjacent lines of a median filter: four of a 3 x 3 filter, or two of a 5 x 5 filter. */
typedef struct st_median_lines {
    const char *keys[ST_MEDIAN_KEY_LINES]; /* each with side - 1 more pixels than there are results */
    char *values[4];                       /* receive elements, not keys */
    const char *ahead[4];                  /* the next input to prefetch, as long as a line of values */
    size_t bytes;                          /* of a line of values; at least ST_WIDEST_VECTOR */
    size_t step;                           /* the bytes between a window's keys in a line */
} st_median_lines;

/* A rectangular window on a tile of 1-byte keys. The height is at most 127, and the area at most 32767. */
typedef struct st_histogram_tile {
    const int8_t *keys;
    int8_t *results;
    size_t pitch;          /* between the lines of both */
    size_t lines, columns; /* of the results */
    size_t height, width, rank;
    char *histograms; /* scratch: ST_HISTOGRAM_BINS bytes for each of columns + width */
} st_histogram_tile;

/* What changes when a window moves one element forward along an axis, as offsets from its position before the move. */
typedef struct st_window_edge {
    const uint32_t *leaving, *entering;
    size_t count;
} st_window_edge;

/* A window on a tile whose keys were replaced by their distinct ranks, with NaNs last. */
typedef struct st_ordinal_window {
    const uint32_t *ranks; /* by position */
    uint32_t *found;       /* by position: the rank of the result */
    uint64_t *members;     /* a bit for each rank, set while the window has it */
    size_t position;
    size_t word, smaller; /* the word of `members` where the search starts, and the members before it */
    size_t numbers;       /* ranks from this one on belong to NaNs */
    int has_nan;          /* whether the tile has any */
    size_t count, full;   /* of the numbers in the window, and of all its elements */
    size_t min_count;     /* a window with fewer numbers gives NaN; at least 1 */
    double q;
} st_ordinal_window;

typedef struct st_window_filter_kernels {
    size_t vector_bytes;
    /* Copies a line's elements to contiguous memory, pixel by pixel. */
    void (*gather_line)(ptrdiff_t size, const st_pixel_line *line, char *to);
    /* Converts elements to keys or back; `to` may equal `from`. Returns whether the source, if it has elements, contains NaN. */
    int (*recode)(const st_key_code *code, const char *from, char *to, size_t count);
    /* Sets bit i % 64 of marks[i / 64] to whether key i is that of a NaN. Reads 64 * words keys of floats. */
    void (*mark_nan)(const st_key_code *code, const char *keys, size_t words, uint64_t *marks);
    void (*median_lines)(const st_key_code *code, int side, const st_median_lines *lines);
    /* Runs a network on one block. An input is at keys + source, and output i goes to results + i * pitch. Offsets are in bytes. */
    void (*run_network)(size_t size, const st_network *network, const char *keys, char *slots, char *results, size_t pitch);
    void (*slide_histogram)(const st_histogram_tile *tile);
    /* Moves the window `steps` times by `stride` positions, which may be negative, and records the result after each move. */
    void (*slide_ordinal)(st_ordinal_window *window, const st_window_edge *edge, ptrdiff_t stride, size_t steps);
} st_window_filter_kernels;

extern const st_window_filter_kernels st_window_filter_portable, st_window_filter_simd128, st_window_filter_avx2, st_window_filter_avx512;

/* The result of a window that gives NaN. It is its own key. */
static inline uint64_t st_quiet_nan(uint64_t infinity) { return infinity | infinity >> 1; }

/* The rank of the quantile q among count >= 1 elements. */
static inline size_t st_filter_rank(size_t count, double q) {
    const size_t rank = (size_t)(int64_t)((double)(int64_t)count * q);
    return rank < count ? rank : count - 1;
}

#endif
