/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * plan_cells.h - one decision for many similar selections on the CPU.
 *
 * Deciding takes longer than ranking a short row, and a program whose widths vary would do it in every call. So requests that differ only a
 * little in their columns, k and window position form a *cell*, and share a Choice. The coarsest grid has 4 cells to an octave on each
 * axis. A cell is used if the rules and tables are provably constant on it, and opposite corners get the same Choice. Otherwise each
 * axis is quartered, up to three times, and then the request is decided by itself.
 *
 * Example: under the rule `c == 5003`, a row of 4,500 lies in the cell 4,097 to 5,120, where the rule is not constant. So it takes the
 * Choice of 4,353 to 4,608. A row of 5,000 meets the rule in all four of its cells, the last being 4,993 to 5,008.
 *
 * The grids are fixed, so a plan does not depend on earlier calls, nor on whether a cache is used. The cost model may change its mind twice
 * within a cell. About 1 request in 2,000 therefore gets another Choice than it would by itself.
 */
#ifndef ST_PLAN_PLAN_CELLS_H
#define ST_PLAN_PLAN_CELLS_H

#include <stdatomic.h>

#include "base/code_size.h"
#include "plan/decide.h"

/* Browser modules decide each request by itself, which keeps their download small. */
enum { ST_HAS_CELLS = !ST_SAVES_CODE };

enum { ST_CELL_SETS = ST_HAS_CELLS ? 1024 : 1, ST_CELL_WAYS = 4, ST_CELL_SLOT_WORDS = 10 };

/* The cells that were decided before: a set-associative table of cache_slot.h's slots. Start it zeroed. */
typedef struct st_cell_cache {
    _Atomic uint64_t slots[ST_CELL_SETS][ST_CELL_WAYS][ST_CELL_SLOT_WORDS];
    _Atomic uint8_t next_way[ST_CELL_SETS];
} st_cell_cache;

/* A cache, and a hash of all that decisions depend on except the request's cols, k, lo, hi and row_stride. */
typedef struct st_cell_memo {
    st_cell_cache *cache;
    uint64_t hash;
} st_cell_memo;

/* What decides the cells of a device. */
typedef struct st_cell_planner st_cell_planner;
struct st_cell_planner {
    const st_registered *device;
    const st_device_caps *caps;
    const st_sources *sources; /* for the callbacks */
    const st_cell_memo *memo;  /* NULL: nothing is cached */
    /* Plans one request by itself. */
    st_status (*decide)(const st_cell_planner *planner, const st_rank_request *request, st_plan *plan);
    /* Finds out whether the sources say the same for all columns and k from those of `least` to those of `most`. NULL: they always do. */
    st_status (*is_constant)(const st_cell_planner *planner, const st_rank_request *least, const st_rank_request *most, int *is_constant);
};

/* Where a plan's Choice came from. */
typedef struct st_plan_origin {
    int is_cached;
    st_rank_request decided; /* unless it was cached: a corner of the request's cell, or the request itself */
} st_plan_origin;

/* Plans a resolved request with the Choice of its cell, or by itself if it has none. Takes no lock. Errors: those of the callbacks. */
st_status st_plan_in_cell(const st_cell_planner *planner, const st_rank_request *request, st_plan *plan, st_plan_origin *origin);

/* The CPU's plan without rules and tables. memo may be NULL. Allocates nothing. Errors as st_plan_of_choice. */
st_status st_plan_cpu_default(const st_registered *cpu, const st_device_caps *caps, const st_rank_request *request,
                              const st_cell_memo *memo, st_plan *plan);

#endif
