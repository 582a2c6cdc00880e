/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * bit_panel_kernels.h - the inner loop of a Hamming search of several queries.
 *
 * A panel is a transposed block of rows: it has the first byte of all its rows, then the second, and so on. So a vector has one row in each
 * byte lane. A query's nibble picks the table of its distances to the 16 nibbles, in which one shuffle looks up a whole vector of rows:
 *
 *   the table of 0101         2 1 3 2 1 0 2 1 3 2 4 3 2 1 3 2
 *   the nibbles of four rows  0101 0000 1010 0111
 *   their distances           0    2    4    1
 *
 * Unlike a population count, this needs no XOR and no sum across lanes, and a tile of queries shares the rows' split into nibbles.
 */
#ifndef ST_NEAREST_BIT_PANEL_KERNELS_H
#define ST_NEAREST_BIT_PANEL_KERNELS_H

#include <stddef.h>
#include <stdint.h>

enum {
    ST_BIT_TILE = 4,                     /* queries that are compared with a panel together */
    ST_MAX_BIT_PANEL_ROWS = 128,         /* a multiple of every kernel's panel_rows */
    ST_MAX_BIT_ROW_BYTES = INT16_MAX / 8 /* all distances of such rows are below INT16_MAX */
};

/* A tile of queries, and consecutive panels. Queries and rows have `bytes` bytes, at most ST_MAX_BIT_ROW_BYTES. */
typedef struct st_bit_tile {
    const uint8_t *queries[ST_BIT_TILE];
    int16_t limits[ST_BIT_TILE]; /* not negative; a row is a hit if its distance is below the query's limit */
    const uint8_t *panels;
    size_t bytes, panel_count;
} st_bit_tile;

/* The hits of one query in one panel. */
typedef struct st_bit_hits {
    uint64_t rows[ST_MAX_BIT_PANEL_ROWS / 64];       /* row r is bit r % 64 of word r / 64 */
    int16_t distances[2][ST_MAX_BIT_PANEL_ROWS / 2]; /* that of row r is at [r % 2][r / 2] */
} st_bit_hits;

typedef struct st_bit_panel_kernel {
    size_t panel_rows; /* a multiple of 64 */
    /* Returns the first panel from `from` on that has a hit, and writes each query's hits. Returns panel_count if there is none. */
    size_t (*scan)(const st_bit_tile *tile, size_t from, st_bit_hits hits[ST_BIT_TILE]);
} st_bit_panel_kernel;

extern const st_bit_panel_kernel st_bit_panels_avx2, st_bit_panels_avx512;

#endif
