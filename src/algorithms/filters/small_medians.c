/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* small_medians.c - 3 x 3 and 5 x 5 medians. They are limited by memory, so a tile's lines pass through a small ring. */
#include "base/fast_paths.h"
#include "filters/filter_plan.h"
#include "rolling/rolling_job.h"

enum { TILE_LINES = 128, LINE_BYTES = 8192, RING = ST_MEDIAN_KEY_LINES };

static int64_t pitch_of(const st_filter_job *job, const st_filter_plan *plan) {
    return st_filter_bytes(plan->layout.strides[job->y], job->size) + ST_WIDEST_VECTOR;
}

/* The input that a line of keys starts near, or NULL if it is not contiguous. */
static const char *contiguous_input(const st_filter_job *job, const st_filter_tile *tile, const int64_t *index) {
    const char *line = st_line_is_contiguous(job) ? st_line_input(job, tile, index) : NULL;
    return line == NULL ? NULL : line + tile->corner[job->x] * job->channels * job->size;
}

static st_status run(const st_filter_job *job, const st_filter_plan *plan, const st_filter_tile *tile, char *memory) {
    ST_NOTE_PATH("filter/small_median");
    const int64_t side = job->axes[job->x].size, step = RING + 1 - side, pitch = pitch_of(job, plan), height = tile->extents[job->y];
    const int64_t columns = st_line_length(job, tile), stride = st_line_stride(job), pixel = job->channels * job->size;
    const int is_wide = columns * job->size >= ST_WIDEST_VECTOR, is_direct = is_wide && stride == 1;
    st_median_lines lines = {.bytes = (size_t)(is_wide ? columns * job->size : ST_WIDEST_VECTOR), .step = (size_t)pixel};
    int64_t index[ST_FILTER_DIMENSIONS] = {0}, loaded = 0;
    /* Aligns the first key that comes from inside the array. */
    if (tile->corner[job->x] == 0) memory += ST_WIDEST_VECTOR - job->axes[job->x].before * pixel % ST_WIDEST_VECTOR;
    for (int64_t y = 0; y < height; y += step) {
        for (; loaded < y + RING; loaded++) {
            index[job->y] = loaded;
            if (st_line_load(job, tile, st_line_input(job, tile, index), memory + loaded % RING * pitch)) return ST_E_NAN;
        }
        for (int64_t i = 0; i < RING; i++) lines.keys[i] = memory + (y + i) % RING * pitch;
        for (int64_t i = 0; i < step; i++) {
            index[job->y] = y + i;
            lines.values[i] = is_direct && y + i < height ? st_line_output(job, tile, index) : memory + (RING + i) * pitch;
            index[job->y] = loaded + i;
            const char *ahead = is_wide ? contiguous_input(job, tile, index) : NULL;
            lines.ahead[i] = ahead != NULL ? ahead : memory;
        }
        job->kernels->median_lines(&job->code, (int)side, &lines);
        for (int64_t i = 0; i < step && y + i < height && !is_direct; i++) {
            index[job->y] = y + i;
            st_rolling_copy(job->size, columns, lines.values[i], 1, st_line_output(job, tile, index), stride);
        }
    }
    return ST_OK;
}

int st_plan_small_median(const st_filter_job *job, st_filter_plan *plan) {
    const int64_t side = job->axes[job->x].size;
    if (!st_window_is_small_median(job)) return 0;
    plan->run = run;
    plan->takes_channels = 1;
    st_layout_plane(job, TILE_LINES, LINE_BYTES / (job->channels * job->size), &plan->layout);
    plan->layout.extents[job->y] = st_filter_round_up(plan->layout.extents[job->y], RING + 1 - side);
    st_layout_complete(job, &plan->layout);
    plan->bytes = (2 * RING + 1 - side) * pitch_of(job, plan) + ST_WIDEST_VECTOR;
    return 1;
}
