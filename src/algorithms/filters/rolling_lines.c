/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rolling_lines.c - windows along one axis. They are rolling quantiles of the padded lines, whose time hardly grows with the size. */
#include "base/fast_paths.h"
#include "filters/filter_plan.h"
#include "rolling/rolling_job.h"

enum { MIN_COLUMNS = 1 << 15 };

/* Sorted blocks take BLOCK_CYCLES for each result, and CALL_CYCLES for each line. The tree widens bytes, which networks do not. */
enum { BLOCK_CYCLES = 30, CALL_CYCLES = 3000, WIDENING_CYCLES = 4 };

/* Smaller windows are faster in a network that leaves the keys where they are. */
enum { MIN_TREE_SIZE = 9 };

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

static st_status run_blocks(const st_filter_job *job, const st_filter_plan *plan, const st_filter_tile *tile, char *memory) {
    ST_NOTE_PATH("filter/block_lines");
    char *results = memory + st_filter_bytes(plan->layout.keys, job->size);
    const double q = st_lower_quantile_of(job);
    st_rolling_request request;
    st_rolling_request_init(&request, 1, tile->extents[job->x] + job->count - 1, job->count, 1);
    request.dtype = st_key_dtype(job);
    request.method = ST_QUANTILE_LOWER;
    request.min_count = 1;
    request.threads = 1;
    if (st_tile_load(job, &plan->layout, tile, memory)) return ST_E_NAN;
    const st_status status = st_rolling_quantiles(st_context_of(job->resources), &request, memory, &q, results);
    if (status == ST_OK) st_tile_store(job, &plan->layout, tile, results + (job->count - 1) * job->size);
    return status;
}

int st_plan_rolling_lines(const st_filter_job *job, st_filter_plan *plan) {
    if (job->footprint != NULL || job->count != job->axes[job->x].size) return 0;
    const int64_t columns = st_filter_max(MIN_COLUMNS, 8 * job->count);
    st_layout_plane(job, st_filter_max(columns / job->axes[job->x].extent, 1), columns, &plan->layout);
    const st_rolling_job lines = full_windows(job, &plan->layout, plan->layout.extents);
    const double results = (double)plan->layout.extents[job->x], tree_time = st_rolling_tree_time(&lines);
    plan->run = run_tree;
    plan->cycles = BLOCK_CYCLES * tree_time * (double)lines.request.cols / results + (job->size == 1 ? WIDENING_CYCLES : 0);
    if (job->count < MIN_TREE_SIZE || !(plan->cycles < BLOCK_CYCLES + CALL_CYCLES / results)) {
        st_layout_plane(job, 1, columns, &plan->layout);
        plan->run = run_blocks;
        plan->cycles = BLOCK_CYCLES + CALL_CYCLES / results;
    }
    plan->bytes = 2 * st_filter_bytes(plan->layout.keys, job->size);
    return 1;
}
