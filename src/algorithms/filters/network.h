/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* network.h - compiles a min/max network that selects one rank from each window of a strip: windows that start on consecutive lines. */
#ifndef ST_FILTERS_NETWORK_H
#define ST_FILTERS_NETWORK_H

#include <stddef.h>
#include <stdint.h>

#include "spiraltorch/host.h"
#include "spiraltorch/status.h"

enum {
    ST_NETWORK_WIDTH = 128, /* the bytes of a slot; each of its keys belongs to a separate strip */
    ST_NETWORK_GROUP = 64,  /* the most windows that share a list */
    ST_NETWORK_RUN = 16     /* the most vectors that an instruction orders in registers */
};

/*
 * An instruction is a code and its operands, in 32-bit words. Keys, slots and results are given by their offsets in bytes. Slot 0 holds the
 * greatest key.
 *
 *   ST_SORT + n      to, n keys             sorts the keys into n adjacent slots
 *   ST_MERGE + n     to, step, clamps,      sorts a bitonic sequence into slots that are `step` apart. Each element is first raised to a
 *                    n slots, n floors?,    floor and lowered to a ceiling, if `clamps` has these bits. n is 1, 3 or 5 times a power of two
 *                    n ceilings?
 *   ST_REDUCE        to, slot, n, n pairs   the least of the slot and of the maxima of the pairs of slots
 *   ST_OUTPUT        the same, but `to` is a result
 */
enum { ST_END, ST_REDUCE, ST_OUTPUT, ST_SORT = ST_OUTPUT, ST_MERGE = ST_SORT + ST_NETWORK_RUN };
enum { ST_HAS_FLOORS = 1, ST_HAS_CEILINGS = 2 };

/* A window lies in a grid of `height` lines and `columns` columns. The columns stand for all other axes. */
typedef struct st_network_strip {
    size_t height, columns;
    const uint32_t *offsets;  /* of each column's key in the first line */
    size_t pitch;             /* between lines, of keys and of results */
    const uint8_t *footprint; /* NULL: the whole grid. Otherwise, line by line, how many members end there in an unbroken column */
    size_t count, rank;       /* the keys of a window, and which of them is its result */
    size_t lines, group;      /* the windows, which are a multiple of the group; that is a power of two, and at most `height` + 1 */
} st_network_strip;

/* A window's result is written after the last read of its first line, so it may replace the keys there. */
typedef struct st_network {
    uint32_t *code;
    size_t bytes; /* of its allocation */
    size_t slots;
    double operations; /* per window: roughly the minima, maxima and stores */
} st_network;

/*
 * Completes a zeroed network. Its code stays NULL if it would take more than `max_operations`. Close it even after an error.
 * Errors: ST_E_MEMORY.
 */
st_status st_network_build(const st_host *host, const st_network_strip *strip, double max_operations, st_network *network);
void st_network_close(const st_host *host, st_network *network);

#endif
