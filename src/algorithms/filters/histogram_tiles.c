/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* histogram_tiles.c - rectangular windows on 1-byte elements, in constant time per result. See histogram_kernel.inc. */
#include "base/fast_paths.h"
#include "filters/filter_plan.h"

enum { TILE_LINES = 512, TILE_COLUMNS = 512 };

static st_status run(const st_filter_job *job, const st_filter_plan *plan, const st_filter_tile *tile, char *memory) {
    ST_NOTE_PATH("filter/histogram");
    const int64_t bytes = st_filter_bytes(plan->layout.keys, 1);
    const st_histogram_tile histogram = {.keys = (const int8_t *)memory,
                                         .results = (int8_t *)memory + bytes,
                                         .pitch = (size_t)plan->layout.strides[job->y],
                                         .lines = (size_t)tile->extents[job->y],
                                         .columns = (size_t)tile->extents[job->x],
                                         .height = (size_t)job->axes[job->y].size,
                                         .width = (size_t)job->axes[job->x].size,
                                         .rank = (size_t)job->rank,
                                         .histograms = memory + 2 * bytes};
    st_tile_load(job, &plan->layout, tile, memory);
    job->kernels->slide_histogram(&histogram);
    st_tile_store(job, &plan->layout, tile, memory + bytes);
    return ST_OK;
}

int st_plan_histogram(const st_filter_job *job, st_filter_plan *plan) {
    const int64_t height = job->axes[job->y].size, width = job->axes[job->x].size;
    if (job->size != 1 || !st_window_is_rectangle(job) || height > INT8_MAX || job->count > INT16_MAX) return 0;
    const st_tile_layout *layout = &plan->layout;
    plan->run = run;
    st_layout_plane(job, TILE_LINES, TILE_COLUMNS, &plan->layout);
    plan->bytes = 2 * st_filter_bytes(layout->keys, 1) + (layout->extents[job->x] + width) * ST_HISTOGRAM_BINS;
    return 1;
}
