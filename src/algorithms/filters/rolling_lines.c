/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rolling_lines.c - windows along one axis. They are rolling quantiles of the padded lines, by the merge tree of tree_windows.c. */
#include <math.h>

#include "base/fast_paths.h"
#include "filters/filter_plan.h"
#include "rolling/rolling_job.h"

enum { TILE_RESULTS = 1 << 15 };

/* Only the full windows of a tile. Each result goes to the position of its window's first key. */
static st_rolling_job full_windows(const st_filter_job *job, const st_tile_layout *layout, const int64_t *extents) {
    st_rolling_job lines = {.resources = job->resources,
                            .after = job->count - 1,
                            .window = job->count,
                            .result = st_key_dtype(job),
                            .size = job->size,
                            .result_size = job->size};
    st_rolling_request_init(&lines.request, extents[job->y], extents[job->x] + job->count - 1, job->count, 1);
    lines.request.dtype = lines.result;
    lines.request.method = ST_QUANTILE_LOWER;
    lines.request.threads = 1;
    lines.request.row_stride = lines.request.value_row_stride = layout->strides[job->y];
    return lines;
}

static st_status run_tree(const st_filter_job *job, const st_filter_plan *plan, const st_filter_tile *tile, char *memory) {
    ST_NOTE_PATH("filter/tree_lines");
    const double q = st_lower_quantile_of(job);
    st_rolling_job lines = full_windows(job, &plan->layout, tile->extents);
    lines.q = &q;
    lines.input = memory;
    lines.values = memory + st_filter_bytes(plan->layout.keys, job->size);
    if (st_tile_load(job, &plan->layout, tile, memory)) return ST_E_NAN;
    const st_status status = st_rolling_tree_windows(&lines);
    if (status == ST_OK) st_tile_store(job, &plan->layout, tile, lines.values);
    return status;
}

double st_plan_rolling_lines(const st_filter_job *job, st_filter_plan *plan) {
    if (job->footprint != NULL || job->count != job->axes[job->x].size) return HUGE_VAL;
    st_layout_plane(job, st_filter_max(TILE_RESULTS / job->axes[job->x].extent, 1), TILE_RESULTS, &plan->layout);
    const int64_t *extents = plan->layout.extents;
    const st_rolling_job lines = full_windows(job, &plan->layout, extents);
    plan->run = run_tree;
    plan->bytes = 2 * st_filter_bytes(plan->layout.keys, job->size);
    return st_rolling_tree_time(&lines) / (double)(extents[job->y] * extents[job->x]);
}
