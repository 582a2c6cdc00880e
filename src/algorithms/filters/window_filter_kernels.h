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
    ST_HISTOGRAM_BINS = 256,
    ST_STAGE_BITS = 16,          /* of the fraction that stands for q */
    ST_PIVOT_SIDE = 255,         /* the most keys along an axis of a tile; a coordinate is a byte */
    ST_PIVOT_KEYS = 65536 - 128, /* in a tile; ranks and pivots have 16 bits */
    ST_PIVOT_PADDING = 64        /* after the keys, in the arrays of such a tile */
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

/* A box, a disk or a ball on a tile that was sorted, with NaNs last. The axes are in the order x, y, z. */
typedef struct st_pivot_tile {
    uint32_t *order;         /* the positions by rank */
    uint32_t *found;         /* by position: the rank of the result */
    int16_t *ranks;          /* scratch, by position */
    char *coordinates;       /* scratch: 6 bytes for each rank */
    size_t keys, numbers;    /* ranks from `numbers` on belong to NaNs */
    size_t pitch, lines;     /* the keys along x and y */
    size_t extents[3];       /* of the results */
    size_t sizes[3], count;  /* of the window; the count is at most INT16_MAX */
    size_t squared_radius;   /* 0 for a box. No key of the tile is 256 or more from a window's center */
    const uint32_t *offsets; /* of the window's elements */
    st_window_edge edges[3];
    size_t max_tries; /* the blocks of ranks that a result may search, on average */
    int omits_nan;
    double q;
} st_pivot_tile;

/* A window on keys in which all NaNs have the same key. */
typedef struct st_window_stage {
    const uint32_t *offsets; /* of its elements */
    size_t count;
    uint64_t nan;
    uint32_t q; /* the wanted rank of n numbers is n * q >> ST_STAGE_BITS */
} st_window_stage;

/* Runs the code of a network on the keys of one slot's width. */
typedef void (*st_network_kernel)(const uint32_t *code, const char *keys, char *slots, char *results);

/* Most keys of 8 bytes order like doubles with the same sign and the magnitude as their bits. */
typedef struct st_double_kernels {
    int (*fit)(const char *keys, size_t count); /* whether none of these doubles would be NaN */
    void (*swap)(char *keys, size_t count);     /* converts keys that fit to doubles, or back */
    st_network_kernel run_network;
} st_double_kernels;

typedef struct st_window_filter_kernels {
    size_t vector_bytes;
    /* Copies a line's elements to contiguous memory, pixel by pixel. */
    void (*gather_line)(ptrdiff_t size, const st_pixel_line *line, char *to);
    /* Converts elements to keys or back; `to` may equal `from`. Returns whether the source, if it has elements, contains NaN. */
    int (*recode)(const st_key_code *code, const char *from, char *to, size_t count);
    /* Sets bit i % 64 of marks[i / 64] to whether key i is that of a NaN. Reads 64 * words keys of floats. */
    void (*mark_nan)(const st_key_code *code, const char *keys, size_t words, uint64_t *marks);
    /* Gives every NaN the key of the positive quiet NaN, which is above all numbers. Returns the count of numbers. */
    size_t (*unify_nan)(const st_key_code *code, char *keys, size_t count);
    void (*median_lines)(const st_key_code *code, int side, const st_median_lines *lines);
    st_network_kernel run_network[4]; /* for keys of 1, 2, 4 and 8 bytes */
    const st_double_kernels *doubles; /* NULL unless they are faster */
    /* Copies a slot's width of adjacent windows to `count` slots. Each NaN becomes the greatest or the least key; see nan_repair.c. */
    void (*stage_windows)(size_t size, const st_window_stage *stage, const char *keys, char *to);
    void (*slide_histogram)(const st_histogram_tile *tile);
    /* Moves the window `steps` times by `stride` positions, which may be negative, and records the result after each move. */
    void (*slide_ordinal)(st_ordinal_window *window, const st_window_edge *edge, ptrdiff_t stride, size_t steps);
    /* Finds a tile's results, or returns 0 once it has exceeded `max_tries`. NULL in the portable table, where it would not gain. */
    int (*slide_pivots)(const st_pivot_tile *tile);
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
