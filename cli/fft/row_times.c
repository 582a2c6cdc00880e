/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * row_times.c - recovers sample times from a coarse clock. The rows with one timestamp form a group:
 *
 *     seconds   0 0 | 1 1 1 1 | 2 2 2 2 | 3 | 9 9 | 10 10 10 10 | 11
 *                     complete  complete             complete
 *
 * A group is complete if one tick leads to it and one tick follows. Only those show the rate, here 12 rows in 3 s. The groups beside a
 * pause or an end of the file may have lost rows.
 */
#include "fft/row_times.h"

#include <math.h>
#include <stdlib.h>

#include "text/element_numbers.h"

/* The index after the group that starts at `start`. */
static int64_t group_end(const st_times *times, int64_t start) {
    int64_t end = start + 1;
    while (end < times->count && times->offsets[end] == times->offsets[start]) end++;
    return end;
}

static double step_to(const st_times *times, int64_t i) {
    return i > 0 && i < times->count ? fabs(times->offsets[i] - times->offsets[i - 1]) : (double)INFINITY;
}

/* The median step between groups; 0 if there is only one group, and -1 if out of memory. */
static double find_tick(const st_times *times) {
    double *const steps = malloc((size_t)times->count * sizeof *steps);
    size_t count = 0;
    if (steps == NULL) return -1;
    for (int64_t i = group_end(times, 0); i < times->count; i = group_end(times, i)) steps[count++] = step_to(times, i);
    qsort(steps, count, sizeof *steps, st_cli_compare_doubles);
    const double tick = count > 0 ? steps[(count - 1) / 2] : 0;
    free(steps);
    return tick;
}

static double spread_rising(st_times *times, const int64_t *records) {
    const double tick = find_tick(times), longest = 1.5 * tick;
    if (tick <= 0) return tick;
    double rows = 0, duration = 0;
    for (int64_t start = 0, end; start < times->count; start = end) {
        end = group_end(times, start);
        if (step_to(times, start) > longest || step_to(times, end) > longest) continue;
        rows += (double)(records[end] - records[start]);
        duration += step_to(times, end);
    }
    if (!(duration > 0 && isfinite(duration))) return 0;
    const double step = duration / rows, first = times->offsets[0];
    double stamp = 0, anchor = 0, time = 0; /* elapsed: the previous timestamp, the time of row anchor_row, and that of the previous row */
    for (int64_t start = 0, anchor_row = 0, end; start < times->count; start = end) {
        end = group_end(times, start);
        const double elapsed = times->offsets[start] - first;
        if (start == 0 || elapsed - stamp > longest) { /* the rows after a pause fill the end of their tick */
            anchor = elapsed + fmax(0, tick - step * (double)(records[end - 1] + 1 - records[start]));
            if (start > 0) anchor = fmax(anchor, time + step);
            anchor_row = records[start];
        }
        stamp = elapsed;
        for (int64_t i = start; i < end; i++) {
            time = anchor + step * (double)(records[i] - anchor_row);
            times->offsets[i] = first + time;
        }
    }
    return 1 / step;
}

/* Reverses the rows. Their numbers are negated, so that they still ascend. */
static void reverse(st_times *times, int64_t *records) {
    for (int64_t low = 0, high = times->count - 1; low <= high; low++, high--) {
        const double offset = times->offsets[low];
        const int64_t record = records[low];
        times->offsets[low] = times->offsets[high];
        records[low] = -records[high];
        times->offsets[high] = offset;
        records[high] = -record;
    }
}

double st_times_spread_repeats(st_times *times, int64_t *records) {
    const int falls = st_times_fall(times);
    if (falls) reverse(times, records);
    const double rate = spread_rising(times, records);
    if (falls) reverse(times, records);
    return rate;
}

void st_times_fill_rows(st_times *times, const int64_t *records, int64_t rows) {
    double *const offsets = times->offsets;
    int64_t row = rows - 1;
    /* From the end, so that no offset is overwritten before it is read: records[i] >= i. */
    double later = offsets[times->count - 1];
    for (int64_t i = times->count - 1; i > 0; i--) {
        const double earlier = offsets[i - 1], step = (later - earlier) / (double)(records[i] - records[i - 1]);
        for (const int64_t last = i > 1 ? records[i - 1] + 1 : 0; row >= last; row--)
            offsets[row] = later + step * (double)(row - records[i]);
        later = earlier;
    }
    times->count = rows;
}
