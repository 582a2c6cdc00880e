/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* ordinal_layout.c - the tiles of the ordinal transform, for windows that move over them alone or a line at a time. */
#include "filters/filter_plan.h"

enum { WIDEST_LANES = ST_WIDEST_VECTOR / 2 }; /* of ranks */

/* ---- The window ---- */

static int64_t square(int64_t value) { return value * value; }

/* The squared radius if the window has exactly the elements within it, and otherwise 0. */
static int64_t squared_radius_of(const st_filter_job *job, int32_t z) {
    int64_t index[ST_FILTER_DIMENSIONS] = {0}, box[ST_FILTER_DIMENSIONS], farthest_member = 0, nearest_other = INT64_MAX;
    for (int32_t i = 0; i < job->dimensions; i++) {
        box[i] = job->axes[i].size;
        if (i < job->y && i != z) continue;
        if (box[i] % 2 == 0) return 0;
        nearest_other = st_filter_min(nearest_other, square(box[i] / 2 + 1)); /* just outside the box */
    }
    do {
        int64_t distance = 0;
        for (int32_t i = 0; i < job->dimensions; i++) distance += square(index[i] - box[i] / 2);
        if (st_window_has(job, index))
            farthest_member = st_filter_max(farthest_member, distance);
        else
            nearest_other = st_filter_min(nearest_other, distance);
        if (farthest_member >= nearest_other) return 0;
    } while (st_filter_next(job->dimensions, box, index));
    return farthest_member;
}

void st_ordinal_examine(const st_filter_job *job, st_ordinal_plan *plan) {
    plan->suits_pivots = job->kernels->slide_pivots != NULL && job->axes[job->y].size > 1 && job->count <= INT16_MAX;
    plan->z = -1;
    for (int32_t i = 0; i < job->dimensions; i++) {
        plan->edges[i].count = job->axes[i].size == 1 ? (size_t)job->count : st_edge_offsets(job, NULL, i, -1, NULL);
        plan->suits_pivots &= job->axes[i].size < ST_PIVOT_SIDE;
        if (i >= job->y || job->axes[i].size == 1) continue;
        plan->suits_pivots &= plan->z < 0;
        plan->z = i;
    }
    if (!plan->suits_pivots || job->footprint == NULL) return;
    plan->squared_radius = squared_radius_of(job, plan->z);
    plan->suits_pivots = plan->squared_radius > 0;
}

/* ---- Tiles. Small ones sort their overlap repeatedly. In large ones, a window's ranks are far apart, which lengthens the search ---- */

void st_lay_out_rank_set(const st_filter_job *job, const int64_t *extents, st_tile_layout *layout) {
    int64_t box = 1, moving = 0;
    for (int32_t i = 0; i < job->dimensions; i++) {
        box *= job->axes[i].size;
        moving += job->axes[i].size > 1;
    }
    for (int32_t i = 0; i < job->dimensions; i++) {
        const int64_t size = job->axes[i].size;
        const int64_t max_extent = moving == 1 ? 3 * size + 64 : moving == 2 ? 2 * size + 12 : moving == 3 ? 2 * size + 2 : size;
        layout->extents[i] = st_filter_even_part(extents[i], size > 1 ? max_extent : i == job->x && box < 256 ? 8 : 1);
    }
    for (st_layout_complete(job, layout); layout->keys > st_filter_max(4 * box, 1 << 20); st_layout_complete(job, layout))
        for (int32_t i = 0; i < job->dimensions; i++) layout->extents[i] = st_filter_parts(layout->extents[i], 2);
}

/* Whether ranks, and the squared distances from a round window's center, fit 16 bits. */
static int fits_pivots(const st_filter_job *job, const st_ordinal_plan *plan, const st_tile_layout *layout) {
    int64_t farthest = 0;
    for (int32_t i = 0; i < job->dimensions; i++) farthest += square(layout->extents[i] - 1 + job->axes[i].size / 2);
    return layout->keys <= ST_PIVOT_KEYS && (plan->squared_radius == 0 || farthest <= UINT16_MAX);
}

int st_lay_out_pivots(const st_filter_job *job, const int64_t *extents, const st_ordinal_plan *plan, st_tile_layout *layout) {
    for (int64_t eighths = 8; eighths > 0; eighths--) {
        for (int32_t i = 0; i < job->dimensions; i++) {
            const int64_t size = job->axes[i].size, best = plan->z < 0 ? 3 * size / 2 + 24 : size + 4;
            int64_t wanted = best * eighths / 8 + 1;
            if (i == job->x) wanted = st_filter_round_up(st_filter_max(wanted - 8, 1), WIDEST_LANES);
            wanted = st_filter_min(wanted, ST_PIVOT_SIDE + 1 - size);
            layout->extents[i] = size > 1 || i == job->x ? st_filter_even_part(extents[i], wanted) : 1;
        }
        st_layout_complete(job, layout);
        if (fits_pivots(job, plan, layout)) return 1;
    }
    return 0;
}
