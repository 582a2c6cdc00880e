/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* filter_plan.c - runs the plans that filter_methods.c picks for a job, and divides their tiles among the threads. */
#include "filters/filter_plan.h"

#include "base/fail.h"
#include "base/fast_paths.h"
#include "engine/scratch.h"
#include "filters/output_blocks.h"

/* A second thread pays for its wake-up from this many cycles on. */
enum { MIN_SHARED_CYCLES = 1 << 19 };

typedef struct tile_work {
    const st_filter_job *job;
    const st_filter_plans *plans;
    const st_output_blocks *blocks; /* NULL if tiles write to the output directly */
    const int64_t *item_extents;    /* of a block if there are any, or else of a tile */
    st_filter_tile whole;
    char *memory; /* for each worker: the buffer of a block, then the memory of a plan */
    int64_t worker_bytes;
    _Atomic st_status status;
} tile_work;

static st_status run_plans(const tile_work *work, const st_filter_job *job, const st_filter_tile *tile, char *memory) {
    st_status status = work->plans->first->run(job, work->plans->first, tile, memory);
    if (status == ST_E_NAN && work->plans->for_few_nan != NULL)
        status = work->plans->for_few_nan->run(job, work->plans->for_few_nan, tile, memory);
    if (status != ST_E_NAN || work->plans->for_nan == NULL) return status;
    if (work->plans->for_nan->takes_channels) return work->plans->for_nan->run(job, work->plans->for_nan, tile, memory);
    status = ST_OK;
    for (int64_t channel = 0; channel < job->channels && status == ST_OK; channel++) {
        const st_filter_job plane = st_channel_job(job, channel);
        status = work->plans->for_nan->run(&plane, work->plans->for_nan, tile, memory);
    }
    return status;
}

static st_status run_tile(const tile_work *work, const st_filter_job *job, const st_filter_tile *tile, char *memory) {
    if (work->plans->first->takes_channels) return run_plans(work, job, tile, memory);
    st_status status = ST_OK;
    for (int64_t channel = 0; channel < job->channels && status == ST_OK; channel++) {
        const st_filter_job plane = st_channel_job(job, channel);
        status = run_plans(work, &plane, tile, memory);
    }
    return status;
}

static st_status run_block(const tile_work *work, const st_filter_tile *block, char *memory) {
    const st_filter_job buffered = st_buffered_job(work->job, work->blocks, block, memory);
    const int64_t *extents = work->plans->first->layout.extents;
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
    work->item_extents = work->blocks != NULL ? work->blocks->extents : work->plans->first->layout.extents;
    const int64_t items = st_tiles_count(job, work->item_extents, &work->whole);
    const int32_t workers =
        work->plans->first->cycles * (double)job->elements < MIN_SHARED_CYCLES ? 1 : (int32_t)st_filter_min(job->threads, items);
    work->worker_bytes = st_filter_bytes(
        st_filter_max(work->plans->first->bytes, st_filter_max(bytes_of(work->plans->for_few_nan), bytes_of(work->plans->for_nan))), 1);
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

st_status st_filter_run(const st_filter_job *job) {
    st_repair_plan repair; /* too large to clear for each call */
    st_filter_plans plans = {.repair = &repair};
    st_output_blocks blocks;
    tile_work work = {.job = job, .plans = &plans, .status = ST_OK};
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
    st_status status = st_choose_filter_plans(&region, extents, &plans);
    if (status == ST_OK) status = run_tiles(&work);
    st_ordinal_plan_close(job, &plans.ordinal);
    st_network_close(&job->resources->host, &plans.network.network);
    st_network_close(&job->resources->host, &plans.staged.network);
    return status;
}
