/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * filter_plan.c - picks the cheapest algorithm for a job, and divides its tiles among the threads. The estimated cycles mostly give:
 *
 *   window                                       method               file
 *   3 x 3 or 5 x 5 median                        fixed networks       small_medians.c
 *   any, up to 100 to 600 elements (by dtype)    a compiled network   network_tiles.c
 *   a longer one along one axis                  rolling quantiles    rolling_lines.c
 *   a larger rectangle of bytes                  column histograms    histogram_tiles.c
 *   a larger box, disk or ball                   a line of pivots     ordinal_tiles.c
 *   any other                                    a set of ranks       ordinal_tiles.c
 *
 * The first three reject a tile with NaN. It goes to nan_repair.c if it has few, and otherwise to staged_tiles.c or ordinal_tiles.c.
 */
#include "filters/filter_plan.h"

#include "base/fail.h"
#include "base/fast_paths.h"
#include "engine/scratch.h"
#include "filters/output_blocks.h"

/* A second thread pays for its wake-up from this many cycles on. */
enum { MIN_SHARED_CYCLES = 1 << 19 };

/* Unlike a histogram, the ordinal transform takes so much longer on smooth data than on noise. */
static const double ORDINAL_SPREAD = 1.3;

typedef struct tile_work {
    const st_filter_job *job;
    const st_filter_plan *plan;
    const st_filter_plan *for_few_nan, *for_nan; /* in this order, they take the tiles that `plan` rejects; may be NULL */
    const st_output_blocks *blocks;              /* NULL if tiles write to the output directly */
    const int64_t *item_extents;                 /* of a block if there are any, or else of a tile */
    st_filter_tile whole;
    char *memory; /* for each worker: the buffer of a block, then the memory of a plan */
    int64_t worker_bytes;
    _Atomic st_status status;
} tile_work;

static st_status run_plans(const tile_work *work, const st_filter_job *job, const st_filter_tile *tile, char *memory) {
    st_status status = work->plan->run(job, work->plan, tile, memory);
    if (status == ST_E_NAN && work->for_few_nan != NULL) status = work->for_few_nan->run(job, work->for_few_nan, tile, memory);
    if (status != ST_E_NAN || work->for_nan == NULL) return status;
    if (work->for_nan->takes_channels) return work->for_nan->run(job, work->for_nan, tile, memory);
    status = ST_OK;
    for (int64_t channel = 0; channel < job->channels && status == ST_OK; channel++) {
        const st_filter_job plane = st_channel_job(job, channel);
        status = work->for_nan->run(&plane, work->for_nan, tile, memory);
    }
    return status;
}

static st_status run_tile(const tile_work *work, const st_filter_job *job, const st_filter_tile *tile, char *memory) {
    if (work->plan->takes_channels) return run_plans(work, job, tile, memory);
    st_status status = ST_OK;
    for (int64_t channel = 0; channel < job->channels && status == ST_OK; channel++) {
        const st_filter_job plane = st_channel_job(job, channel);
        status = run_plans(work, &plane, tile, memory);
    }
    return status;
}

static st_status run_block(const tile_work *work, const st_filter_tile *block, char *memory) {
    const st_filter_job buffered = st_buffered_job(work->job, work->blocks, block, memory);
    const int64_t *extents = work->plan->layout.extents;
    for (int64_t i = 0, tiles = st_tiles_count(&buffered, extents, block); i < tiles; i++) {
        const st_filter_tile tile = st_tile_at(&buffered, extents, block, i);
        const st_status status = run_tile(work, &buffered, &tile, memory + work->blocks->bytes);
        if (status != ST_OK) return status;
    }
    st_output_block_store(work->job, work->blocks, block, memory);
    return ST_OK;
}

static void run_item(void *argument, int64_t item, int32_t worker) {
    tile_work *work = argument;
    if (atomic_load(&work->status) != ST_OK) return;
    const st_filter_tile region = st_tile_at(work->job, work->item_extents, &work->whole, item);
    char *memory = work->memory + worker * work->worker_bytes;
    const st_status status = work->blocks != NULL ? run_block(work, &region, memory) : run_tile(work, work->job, &region, memory);
    if (status != ST_OK) atomic_store(&work->status, status);
}

static int64_t bytes_of(const st_filter_plan *plan) { return plan == NULL ? 0 : plan->bytes; }

static st_status run_tiles(tile_work *work) {
    const st_filter_job *job = work->job;
    st_context *context = st_context_of(job->resources);
    work->item_extents = work->blocks != NULL ? work->blocks->extents : work->plan->layout.extents;
    const int64_t items = st_tiles_count(job, work->item_extents, &work->whole);
    const int32_t workers =
        work->plan->cycles * (double)job->elements < MIN_SHARED_CYCLES ? 1 : (int32_t)st_filter_min(job->threads, items);
    work->worker_bytes =
        st_filter_bytes(st_filter_max(work->plan->bytes, st_filter_max(bytes_of(work->for_few_nan), bytes_of(work->for_nan))), 1);
    if (work->blocks != NULL) work->worker_bytes += work->blocks->bytes;
    const double bytes = (double)work->worker_bytes * workers + ST_WIDEST_VECTOR;
    char *scratch = bytes < (double)PTRDIFF_MAX ? st_scratch_acquire(context, (size_t)bytes) : NULL;
    if (scratch == NULL) return st_fail(ST_E_MEMORY, "no memory for %.0f bytes of scratch; use a smaller window or fewer threads", bytes);
    work->memory = scratch + -(uintptr_t)scratch % ST_WIDEST_VECTOR;
    const int is_complete = st_pool_run_stoppable(job->resources->pool, workers, items, run_item, work);
    st_scratch_release(context, scratch);
    const st_status status = atomic_load(&work->status);
    if (!is_complete || status == ST_E_STATE) return st_stopped();
    return status == ST_OK || status == ST_E_NAN ? status : st_fail(status, "no memory for a tile; use a smaller window or fewer threads");
}

/* The plans that a call may use. */
typedef struct candidates {
    st_filter_plan simple;
    st_network_plan network;
    st_ordinal_plan ordinal;
    st_staged_plan staged;
    st_repair_plan *repair;
} candidates;

/* Picks the cheapest plan for tiles without NaN. */
static st_status choose(const st_filter_job *job, const int64_t *extents, candidates *all, const st_filter_plan **chosen) {
    const st_filter_job plane = st_channel_job(job, 0);
    st_ordinal_examine(&plane, &all->ordinal);
    *chosen = &all->simple;
    if (st_plan_small_median(job, &all->simple)) return ST_OK;
    st_ordinal_lay_out(&plane, extents, &all->ordinal);
    const int has_simple = st_plan_rolling_lines(&plane, &all->simple) || st_plan_histogram(&plane, &all->simple);
    if (!has_simple || all->simple.cycles >= ORDINAL_SPREAD * all->ordinal.plan.cycles) *chosen = &all->ordinal.plan;
    /* Pivots of round windows search several times as long in a fine texture, such as a checkerboard. A network ignores the data. */
    const int may_search_long = *chosen == &all->ordinal.plan && all->ordinal.uses_pivots && job->footprint != NULL;
    const st_status status = st_plan_network(job, (*chosen)->cycles * (may_search_long ? ORDINAL_SPREAD : 1), &all->network);
    if (status != ST_OK) return status;
    if (all->network.plan.run != NULL) *chosen = &all->network.plan;
    return *chosen == &all->ordinal.plan ? st_plan_ordinal(&plane, &all->ordinal) : ST_OK;
}

/* Picks the plans for the tiles that the first one rejects. */
static st_status choose_for_nan(const st_filter_job *job, candidates *all, tile_work *work) {
    const st_filter_job plane = st_channel_job(job, 0), *first_job = work->plan->takes_channels ? job : &plane;
    const int64_t *extents = work->plan->layout.extents;
    st_ordinal_lay_out(&plane, extents, &all->ordinal);
    st_status status = st_plan_staged(first_job, extents, all->ordinal.plan.cycles, &all->staged);
    work->for_nan = all->staged.plan.run != NULL ? &all->staged.plan : &all->ordinal.plan;
    if (status == ST_OK && work->for_nan == &all->ordinal.plan) status = st_plan_ordinal(&plane, &all->ordinal);
    if (st_plan_repair(first_job, work->plan, work->for_nan->cycles, all->repair)) work->for_few_nan = &all->repair->plan;
    return status;
}

st_status st_filter_run(const st_filter_job *job) {
    st_repair_plan repair; /* too large to clear for each call */
    candidates all = {.repair = &repair};
    st_output_blocks blocks;
    tile_work work = {.job = job, .status = ST_OK};
    for (int32_t i = 0; i < job->dimensions; i++) work.whole.extents[i] = job->axes[i].extent;
    const int64_t *extents = work.whole.extents;
    st_filter_job region = *job; /* what the tiles must divide evenly: the array, or a block */
    if (st_needs_output_blocks(job)) {
        ST_NOTE_PATH("filter/output_blocks");
        st_plan_output_blocks(job, &blocks);
        work.blocks = &blocks;
        extents = blocks.extents;
        for (int32_t i = 0; i < job->dimensions; i++) region.axes[i].extent = extents[i];
    }
    st_status status = choose(&region, extents, &all, &work.plan);
    const int accepts_nan = job->code.infinity != 0 && job->nan != ST_QUANTILE_NAN_REFUSED;
    if (status == ST_OK && accepts_nan && work.plan != &all.ordinal.plan) status = choose_for_nan(&region, &all, &work);
    if (status == ST_OK) status = run_tiles(&work);
    st_ordinal_plan_close(job, &all.ordinal);
    st_network_close(&job->resources->host, &all.network.network);
    st_network_close(&job->resources->host, &all.staged.network);
    return status;
}
