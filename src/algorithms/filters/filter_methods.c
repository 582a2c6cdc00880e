/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * filter_methods.c - picks the cheapest method for a job. All give the same bits. The estimated cycles per result mostly give:
 *
 *   window                                       method               file
 *   3 x 3 or 5 x 5 median                        fixed networks       small_medians.c
 *   any, up to 100 to 600 elements (by dtype)    a compiled network   network_tiles.c
 *   up to 1,022 elements along one axis          a merge tree         rolling_lines.c
 *   a larger rectangle of bytes                  column histograms    histogram_tiles.c
 *   a larger box, disk or ball                   a line of pivots     ordinal_tiles.c
 *   any other                                    a set of ranks       ordinal_tiles.c
 *
 * The first three reject a tile with NaN. It goes to nan_repair.c if it has few, and otherwise to staged_tiles.c or ordinal_tiles.c.
 */
#include <math.h>

#include "base/dispatch.h"
#include "base/method_switches.h"
#include "filters/filter_plan.h"

/* ---- Constants that were adjusted on an AMD EPYC (Zen 3), with `python3 bench/methods/run.py --family filters` ---- */

static const double TREE_CYCLES_PER_NANOSECOND = 2.5; /* converts the merge tree's estimate, which is in nanoseconds, to cycles */
static const double WIDENING_CYCLES = 1.3;            /* per result of 1 byte: the tree widens bytes to 16 bits, which networks do not */
static const double FOLDING_CYCLES = 1.3;             /* per result, to fold a line: to cut it into segments, one for each SIMD lane */
static const double FOLDING_BYTE_CYCLES = 0.4;        /* added to FOLDING_CYCLES for each byte of the result */
static const double REPAIR_CYCLES = 30;               /* per window whose result is selected again because the window has a NaN */
static const double BUILD_CYCLES = 5;                 /* per operation of a network, to build the network once for the call */
static const double WIDE_SORT_FACTOR = 1.35;          /* sorting keys of 8 bytes takes this many times SORT_CYCLES */

/* ---- Constants of an unknown CPU and command. ST_FOR_ISA lists the values for portable, 128-bit, AVX2 and AVX-512 code ---- */

/* The cycles of one operation of a network on one vector, if a minimum is a single instruction. */
#define OPERATION_CYCLES(isa) ST_FOR_ISA(isa, 0.6, 0.33, 0.4, 0.62)
/* The same for 8-byte keys that are compared as integers, whose minimum takes several instructions below AVX-512. */
#define WIDE_OPERATION_CYCLES(isa) ST_FOR_ISA(isa, 0.7, 0.6, 0.7, 0.62)

enum {
    MIN_FOLDED_AREA = 300, /* folding is preferred if the window's width squared, times the bytes of an element, is at least this */
    MIN_TREE_WINDOW = 9    /* the fewest elements of a window for which the merge tree is chosen */
};

static const double SMALL_MEDIAN_CYCLES = 1.5;     /* fixed networks: per element of the window, for one vector of results */
static const double STAGE_OPERATIONS = 3;          /* staged networks: extra vector operations per element of the window */
static const double STAGE_BYTE_CYCLES = 0.75;      /* staged networks: per byte of a result, for the passes over the tile */
static const double HISTOGRAM_KEY_CYCLES = 28;     /* histograms: per key of a tile */
static const double HISTOGRAM_VECTOR_CYCLES = 1.8; /* histograms: per key, for each vector that a histogram's bins fill */

/* Repairing the windows that have a NaN (nan_repair.c). */
static const double RELOAD_CYCLES = 0.4; /* per byte of a result, to load the tile again */
static const double MARK_CYCLES = 0.05;  /* per element of every window, to mark the windows that have a NaN */
static const double SELECT_CYCLES = 6;   /* per element of a window whose result is selected again */

/* The ordinal transform, as fitted to noise. It first sorts a tile, which takes these cycles per key of 2 or 4 bytes. */
#define SORT_CYCLES(isa) ST_FOR_ISA(isa, 55, 19, 16, 15)
static const double BYTE_SORT_CYCLES = 9; /* per key of 1 byte, to sort a tile */
static const double ORDINAL_SPREAD = 1.3; /* on smooth data it takes this many times as long, unlike a histogram or a network */

/* Moving one window through a bit set of ranks. */
static const double SEARCH_CYCLES = 15; /* per result, to find the wanted rank in the set */
static const double EDGE_CYCLES = 4;    /* per key that enters the window in a move */

/* Moving a line of windows by pivots (pivot_kernel.inc). A try tests which ranks of one block are members of a window. */
static const double PIVOT_MOVE_CYCLES = 2.5;      /* per vector of entering keys, when the line moves */
static const double PIVOT_LINE_CYCLES = 40;       /* the fixed cost of moving the line */
static const double FIRST_PIVOT_CYCLES = 40;      /* per column of a tile, to find the pivot of its first window */
static const double FIRST_PIVOT_EDGE_CYCLES = 3;  /* added to FIRST_PIVOT_CYCLES for each key that enters that window */
static const double TRY_CYCLES = 10;              /* the fixed cost of a try, with AVX2 or AVX-512 */
static const double TRY_CYCLES_WITHOUT_BMI2 = 15; /* the fixed cost of a try, with 128-bit vectors */
static const double DRIFT = 0.6;                  /* a move changes the count below a pivot by about DRIFT * sqrt(entering keys) */
enum {
    BLOCK_RANKS = 64, /* the ranks of a block, as BLOCK in pivot_kernel.inc */
    SPARE_TRIES = 2   /* a result may average this many tries more than would cost as much as a set of ranks */
};

/* ---- The ordinal transform: a sort, and then a set of ranks or pivots ---- */

/* Returns the cycles per result to sort a tile, whose keys include a margin around the results. */
static double sort_cycles(const st_filter_job *job, const st_tile_layout *layout) {
    double results = 1;
    double per_key = job->size == 1 ? BYTE_SORT_CYCLES : SORT_CYCLES(job->resources->isa);
    for (int32_t i = 0; i < job->dimensions; i++) results *= (double)layout->extents[i];
    if (job->size == 8) per_key *= WIDE_SORT_FACTOR;

    return per_key * (double)layout->keys / results;
}

/* Returns the cycles per result of a set of ranks. The window moves mostly along the axis on which fewer keys enter. */
static double rank_set_cycles(const st_filter_job *job, const st_ordinal_plan *plan) {
    return SEARCH_CYCLES + EDGE_CYCLES * (double)st_filter_min((int64_t)plan->edges[job->x].count, (int64_t)plan->edges[job->y].count);
}

/* Returns the cycles of one try. It reads one byte per rank and axis, or two bytes for a round window. */
static double try_cycles(const st_filter_job *job, const st_ordinal_plan *plan) {
    const int axes = 2 + (plan->z >= 0);
    const int bytes = 1 + (plan->squared_radius > 0);
    const double vectors = axes * bytes * BLOCK_RANKS / (double)job->kernels->vector_bytes;
    return (job->kernels->vector_bytes > 16 ? TRY_CYCLES : TRY_CYCLES_WITHOUT_BMI2) + vectors;
}

/*
 * Returns the cycles per result of pivots. The count of members below a pivot takes a random walk, and each further try covers one block's
 * share of the window's members.
 */
static double pivot_cycles(const st_filter_job *job, const st_ordinal_plan *plan, const st_tile_layout *layout) {
    const int64_t width = layout->extents[job->x];
    const int64_t lanes = (int64_t)job->kernels->vector_bytes / 2;
    const double edge = (double)plan->edges[job->y].count;
    const double tries = 1 + DRIFT * sqrt(edge) * (double)layout->keys / (BLOCK_RANKS * (double)job->count);

    const double lines = (double)(layout->extents[job->y] * (plan->z < 0 ? 1 : layout->extents[plan->z]));
    const double per_line = PIVOT_LINE_CYCLES + PIVOT_MOVE_CYCLES * edge * (double)st_filter_parts(width, lanes);
    const double per_column = FIRST_PIVOT_CYCLES + FIRST_PIVOT_EDGE_CYCLES * (double)plan->edges[job->x].count;
    return tries * try_cycles(job, plan) + per_line / (double)width + per_column / lines;
}

/* Chooses between a set of ranks and pivots, and sets the layout and the cycles for regions of up to these extents. May be called again. */
static void choose_ordinal(const st_filter_job *job, const int64_t *extents, st_ordinal_plan *plan) {
    st_tile_layout layout;
    st_lay_out_rank_set(job, extents, &plan->plan.layout);
    plan->plan.cycles = sort_cycles(job, &plan->plan.layout) + rank_set_cycles(job, plan);
    plan->uses_pivots = 0;

    if (!plan->suits_pivots || !st_lay_out_pivots(job, extents, plan, &layout)) return;
    const double cycles = sort_cycles(job, &layout) + pivot_cycles(job, plan, &layout);
    if (!st_uses("filter/pivots", cycles < plan->plan.cycles)) return;

    plan->max_tries = SPARE_TRIES + (size_t)(rank_set_cycles(job, plan) / try_cycles(job, plan));
    plan->uses_pivots = 1;
    plan->plan.layout = layout;
    plan->plan.cycles = cycles;
}

/* ---- The other methods. Each function sets a plan if it is cheaper than max_cycles ---- */

/* Returns the cycles that a method must beat. A method that ST_METHODS forces has no limit. */
static double limit_for(const char *method, double cycles) { return st_is_forced(method) ? HUGE_VAL : cycles; }

/* Whether a compiled network compares the keys as doubles, whose minimum takes one instruction. */
static int compares_doubles(const st_filter_job *job) { return job->size == 8 && job->code.infinity != 0 && job->kernels->doubles != NULL; }

/* Returns the cycles per result of one operation of a network, if all lanes are used. */
static double operation_cycles(const st_filter_job *job, int is_native) {
    const double per_vector = is_native ? OPERATION_CYCLES(job->resources->isa) : WIDE_OPERATION_CYCLES(job->resources->isa);
    return per_vector * (double)job->size / (double)job->kernels->vector_bytes;
}

static st_status try_network(const st_filter_job *job, double max_cycles, st_network_plan *plan) {
    const int64_t width = job->axes[job->x].size;
    const int is_long =
        width >= MIN_FOLDED_AREA || width * width * job->size >= MIN_FOLDED_AREA; /* the first test keeps the square from overflowing */
    const double waste = st_lay_out_network(job, st_uses("filter/folded_network", is_long), plan);
    const char *method = plan->segment > 0 ? "filter/folded_network" : "filter/network";
    if (waste == 0 || !st_is_allowed(method)) return ST_OK;

    const double fixed = plan->segment > 0 ? (FOLDING_CYCLES + FOLDING_BYTE_CYCLES * (double)job->size) * waste : 0;
    const double building = BUILD_CYCLES * (double)plan->strip / (double)job->elements;
    const double per_operation = operation_cycles(job, job->size < 8 || compares_doubles(job)) * waste + building;

    const st_status status = st_plan_network(job, (limit_for(method, max_cycles) - fixed) / per_operation, plan);
    plan->plan.cycles = fixed + per_operation * plan->network.operations;
    return status;
}

static st_status try_staged(const st_filter_job *job, const int64_t *extents, double max_cycles, st_staged_plan *plan) {
    if (!st_is_allowed("filter/staged")) return ST_OK;

    const int64_t length = extents[job->x] * job->channels;
    const double waste = (double)st_filter_round_up(length, ST_NETWORK_WIDTH / job->size) / (double)length;
    const double per_operation = operation_cycles(job, job->size < 8) * waste;
    const double fixed = STAGE_BYTE_CYCLES * (double)job->size + per_operation * STAGE_OPERATIONS * (double)job->count;

    const st_status status = st_plan_staged(job, extents, (limit_for("filter/staged", max_cycles) - fixed) / per_operation, plan);
    plan->plan.cycles = fixed + per_operation * plan->network.operations;
    return status;
}

/* The fixed networks compare integers. For 5 x 5, that costs more than they save. */
static int try_small_median(const st_filter_job *job, st_filter_plan *plan) {
    const int is_slower = job->axes[job->x].size == 5 && compares_doubles(job);
    if (!st_uses("filter/small_median", !is_slower) || !st_plan_small_median(job, plan)) return 0;
    plan->cycles = SMALL_MEDIAN_CYCLES * (double)(job->count * job->size) / (double)job->kernels->vector_bytes;
    return 1;
}

static int try_tree(const st_filter_job *job, double max_cycles, st_filter_plan *plan) {
    plan->cycles = TREE_CYCLES_PER_NANOSECOND * st_plan_rolling_lines(job, plan) + (job->size == 1 ? WIDENING_CYCLES : 0);
    return plan->cycles < HUGE_VAL && st_uses("filter/tree_lines", job->count >= MIN_TREE_WINDOW && plan->cycles < max_cycles);
}

static int try_histogram(const st_filter_job *job, double max_cycles, st_filter_plan *plan) {
    if (!st_plan_histogram(job, plan)) return 0;

    const double overlap = (double)plan->layout.keys / (double)(plan->layout.extents[job->y] * plan->layout.extents[job->x]);
    plan->cycles = overlap * (HISTOGRAM_KEY_CYCLES + HISTOGRAM_VECTOR_CYCLES * ST_HISTOGRAM_BINS / (double)job->kernels->vector_bytes);
    return st_uses("filter/histogram", plan->cycles < max_cycles);
}

static int try_repair(const st_filter_job *job, const st_filter_plan *first, double max_cycles, st_repair_plan *plan) {
    const double fixed = first->cycles + RELOAD_CYCLES * (double)job->size + MARK_CYCLES * (double)job->count;
    const double spare = limit_for("filter/nan_repair", max_cycles) - fixed;
    if (job->count > ST_NETWORK_WINDOW || !st_uses("filter/nan_repair", spare > 0)) return 0;

    st_plan_repair(job, first, spare / (REPAIR_CYCLES + SELECT_CYCLES * (double)job->count), plan);
    return 1;
}

/* ---- The choice: for tiles without NaN, and for the tiles that this plan rejects ---- */

static st_status choose_first(const st_filter_job *job, const int64_t *extents, st_filter_plans *all) {
    const st_filter_job plane = st_channel_job(job, 0);
    st_ordinal_examine(&plane, &all->ordinal);
    all->first = &all->simple;
    if (try_small_median(job, &all->simple)) return ST_OK;

    /* The ordinal transform serves every job, so it sets the cost to beat. */
    choose_ordinal(&plane, extents, &all->ordinal);
    const double of_smooth_data = ORDINAL_SPREAD * all->ordinal.plan.cycles;
    if (!try_tree(&plane, of_smooth_data, &all->simple) && !try_histogram(&plane, of_smooth_data, &all->simple))
        all->first = &all->ordinal.plan;

    /* Pivots of round windows search several times as long in a fine texture, such as a checkerboard. A network ignores the data. */
    const int may_search_long = all->first == &all->ordinal.plan && all->ordinal.uses_pivots && job->footprint != NULL;
    const st_status status = try_network(job, may_search_long ? of_smooth_data : all->first->cycles, &all->network);
    if (all->network.plan.run != NULL) all->first = &all->network.plan;

    return status == ST_OK && all->first == &all->ordinal.plan ? st_plan_ordinal(&plane, &all->ordinal) : status;
}

st_status st_choose_filter_plans(const st_filter_job *job, const int64_t *region, st_filter_plans *all) {
    st_status status = choose_first(job, region, all);
    /* A second plan is needed only if a tile may have a NaN, and the first plan rejects such tiles. */
    const int accepts_nan = job->code.infinity != 0 && job->nan != ST_QUANTILE_NAN_REFUSED;
    if (status != ST_OK || !accepts_nan || all->first == &all->ordinal.plan) return status;

    /* Tiles with NaN go to a staged network if that is cheaper than the ordinal transform. */
    const st_filter_job plane = st_channel_job(job, 0);
    const st_filter_job *first_job = all->first->takes_channels ? job : &plane;
    const int64_t *extents = all->first->layout.extents;
    choose_ordinal(&plane, extents, &all->ordinal);
    status = try_staged(first_job, extents, all->ordinal.plan.cycles, &all->staged);
    all->for_nan = all->staged.plan.run != NULL ? &all->staged.plan : &all->ordinal.plan;
    if (status == ST_OK && all->for_nan == &all->ordinal.plan) status = st_plan_ordinal(&plane, &all->ordinal);

    /* If a tile has few NaNs, it may be cheaper still to run the first plan and correct the windows that have one. */
    if (try_repair(first_job, all->first, all->for_nan->cycles, all->repair)) all->for_few_nan = &all->repair->plan;
    return status;
}
