/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * regular_windows.c - recognizes windows of one size behind times, groups and listed bounds.
 *
 * Over evenly spaced times, a duration is a number of columns, and pandas lists the bounds of even its simplest windows. Such bounds are
 * rewritten. Groups, and times on a grid, have windows of one size in a row with gaps (gapped_rows.c).
 */
#include "base/fast_paths.h"
#include "rolling/moving_job.h"

enum { CHUNK = 256 }; /* the bounds or times that are examined at a time */

/* A row with gaps may have this many slots for each column. */
enum { MAX_SLOTS_PER_COLUMN = 2 };

static void set_one_size(st_moving_bounds *bounds, int64_t before, int64_t after) {
    bounds->starts = bounds->ends = bounds->times = NULL;
    bounds->before = before;
    bounds->after = after;
}

/* ---- Listed bounds and float times ---- */

/* Whether `count` bounds are their positions plus `offset`, limited to the row. */
static int follow_positions(const int64_t *found, int64_t first, int64_t count, int64_t offset, int64_t cols) {
    const int64_t start = first + offset;
    int64_t differences = 0;
    if (start >= 0 && start + count <= cols) /* this loop is vectorized */
        for (int64_t i = 0; i < count; i++) differences |= found[i] ^ (start + i);
    else
        for (int64_t i = 0; i < count; i++) differences |= found[i] ^ st_rolling_min(st_rolling_max(start + i, 0), cols);
    return differences == 0;
}

/* The first and the last window give the reach, and all others must agree. */
static void compare_bounds(st_moving_job *job) {
    st_moving_bounds *bounds = &job->bounds;
    const int64_t cols = bounds->cols;
    const int is_listed = bounds->starts != NULL;
    int64_t starts[CHUNK];
    int64_t ends[CHUNK];

    st_moving_bounds_fill(bounds, 0, 1, starts, ends);
    st_moving_bounds_fill(bounds, cols - 1, 1, starts + 1, ends + 1);
    const int64_t before = cols - 1 - starts[1];
    const int64_t after = ends[0] - 1;
    if (before < 0 || before + after < 0) return;
    if (is_listed && after > 0 && job->statistic == &st_rank_statistic) return; /* it ranks the last element, not its own */

    for (int64_t first = 0; first < cols; first += CHUNK) {
        const int64_t count = st_rolling_min(CHUNK, cols - first);
        if (!is_listed) st_moving_bounds_fill(bounds, first, count, starts, ends);
        if (!follow_positions(is_listed ? bounds->starts + first : starts, first, count, -before, cols)) return;
        if (!follow_positions(is_listed ? bounds->ends + first : ends, first, count, after + 1, cols)) return;
    }

    ST_NOTE_PATH("rolling/regular_bounds");
    set_one_size(bounds, before, after);
}

/* ---- Integer times ---- */

typedef struct time_survey {
    uint64_t reach; /* no window spans a longer pause */
    uint64_t step;  /* the greatest common divisor of the other pauses; 0 before the first */
    double covered; /* their sum */
    int64_t breaks; /* the longer pauses */
    int has_holes;  /* whether the other pauses differ */
} time_survey;

static uint64_t pause_before(const int64_t *times, int64_t position) { return (uint64_t)times[position] - (uint64_t)times[position - 1]; }

static uint64_t common_divisor(uint64_t a, uint64_t b) {
    while (b != 0) {
        const uint64_t rest = a % b;
        a = b;
        b = rest;
    }
    return a;
}

/* Adds the pauses before the positions [first, end). Returns 0 if a time repeats. */
static int survey_pauses(const int64_t *times, int64_t first, int64_t end, time_survey *survey) {
    /* The common case is that all pauses equal the step. */
    uint64_t differences = 0;
    for (int64_t i = first; i < end; i++) differences |= pause_before(times, i) ^ survey->step;
    if (differences == 0) {
        survey->covered += (double)survey->step * (double)(end - first);
        return survey->step != 0;
    }

    double per_tick = survey->step != 0 ? 1 / (double)survey->step : 0;
    for (int64_t i = first; i < end; i++) {
        const uint64_t pause = pause_before(times, i);
        if (pause == 0) return 0;
        if (pause > survey->reach) {
            survey->breaks++;
            continue;
        }

        /* Holes are unpredictable, but a new step is rare. A quotient that rounding spoils only leads to the exact division. */
        if ((uint64_t)st_steps_in(pause, per_tick) * survey->step != pause) {
            survey->has_holes |= survey->step != 0;
            survey->step = common_divisor(pause, survey->step);
            per_tick = 1 / (double)survey->step;
        }

        survey->has_holes |= pause != survey->step;
        survey->covered += (double)pause;
    }
    return 1;
}

/* Returns 0 as soon as the times turn out to have no grid, which for random times is in the first chunk. */
static int survey_times(const st_moving_bounds *bounds, time_survey *survey) {
    const int64_t whole_row[] = {0, bounds->cols};
    const int64_t *offsets = bounds->offsets != NULL ? bounds->offsets : whole_row;
    const int64_t groups = bounds->offsets != NULL ? bounds->group_count : 1;

    for (int64_t group = 0; group < groups; group++)
        for (int64_t first = offsets[group] + 1; first < offsets[group + 1]; first += CHUNK) {
            if (!survey_pauses(bounds->times, first, st_rolling_min(first + CHUNK, offsets[group + 1]), survey)) return 0;
            /* Give up if the grid would have too many empty slots. */
            if (survey->covered > (double)survey->step * MAX_SLOTS_PER_COLUMN * (double)bounds->cols) return 0;
        }
    return survey->step != 0;
}

/* ---- Grids ---- */

/* The row has `slots` slots, and `breaks` gaps besides. */
static void set_grid(st_moving_job *job, st_window_grid grid, double slots, int64_t breaks) {
    if (grid.before > ST_MAX_COVERED || grid.before + grid.after < 0) return;

    /* If a window needs all of its elements, one missing element separates as well as many. */
    const int needs_all = job->rolling.request.min_count > grid.before + grid.after;
    grid.gap = needs_all ? 1 : st_rolling_max(grid.before, grid.after);
    grid.slots_per_column = (slots + (double)breaks * (double)grid.gap) / (double)job->bounds.cols;
    if (grid.slots_per_column > MAX_SLOTS_PER_COLUMN) return;

    grid.window = grid.before + 1 + grid.after;
    job->grid = grid;
}

static int64_t count_group_breaks(const st_moving_bounds *bounds) {
    int64_t breaks = 0;
    for (int64_t i = 0; i < bounds->group_count; i++) breaks += bounds->offsets[i] > 0 && bounds->offsets[i] < bounds->offsets[i + 1];
    return breaks;
}

static void find_time_grid(st_moving_job *job) {
    st_moving_bounds *bounds = &job->bounds;
    time_survey survey = {.reach = (uint64_t)st_rolling_max(bounds->before, bounds->after)};
    if (!survey_times(bounds, &survey)) return;

    const int64_t step = (int64_t)survey.step;
    const int64_t breaks = survey.breaks + count_group_breaks(bounds);
    const st_window_grid grid = {.per_tick = 1 / (double)step,
                                 .reach = (int64_t)survey.reach,
                                 .before = bounds->before / step,
                                 .after = bounds->after < 0 ? -1 : bounds->after / step};

    /* Evenly spaced times need no gaps. */
    if (bounds->offsets == NULL && breaks == 0 && !survey.has_holes) {
        ST_NOTE_PATH("rolling/regular_times");
        set_one_size(bounds, grid.before, grid.after);
        return;
    }

    /* A window that ends before its column ranks its last element, which need not be in its last slot. */
    if (grid.after < 0 && job->statistic == &st_rank_statistic) return;
    set_grid(job, grid, survey.covered / (double)step + (double)breaks + 1, breaks);
}

/* Only a job with one window for each column can be regular. */
void st_find_regular_windows(st_moving_job *job) {
    const st_moving_bounds *bounds = &job->bounds;
    if (job->rolling.outputs != bounds->cols) return;

    if (bounds->starts != NULL || bounds->time_keys != NULL) {
        if (bounds->offsets == NULL) compare_bounds(job);
    } else if (bounds->times != NULL) {
        find_time_grid(job);
    } else if (bounds->offsets != NULL) {
        set_grid(job, (st_window_grid){.before = bounds->before, .after = bounds->after}, (double)bounds->cols, count_group_breaks(bounds));
    }
}
