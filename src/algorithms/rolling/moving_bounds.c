/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* moving_bounds.c - see moving_bounds.h. */
#include "rolling/moving_bounds.h"

#include <math.h>
#include <string.h>

#include "base/bisect.h"
#include "base/checked.h"
#include "base/fail.h"
#include "base/inline.h"
#include "base/memory.h"
#include "rolling/rolling_job.h"

/* ---- Float times ---- */

/* Adjacent doubles have adjacent keys, and both zeros have 0. */
static int64_t key_of_time(double time) {
    int64_t bits;
    memcpy(&bits, &time, sizeof bits);
    return bits < 0 ? INT64_MIN - bits : bits;
}

static double time_of_key(int64_t key) {
    const int64_t bits = key < 0 ? INT64_MIN - key : key;
    double time;
    memcpy(&time, &bits, sizeof time);
    return time;
}

static st_status make_time_keys(const st_host *host, const st_moving_request *request, st_moving_bounds *bounds) {
    const double *times = request->float_times;
    bounds->time_keys = st_allocate(host, (size_t)request->cols * sizeof *bounds->time_keys); /* as many bytes as the times have */
    if (bounds->time_keys == NULL) return st_fail(ST_E_MEMORY, "no memory for %lld times", (long long)request->cols);
    for (int64_t col = 0; col < request->cols; col++) {
        const double time = times[col];
        if (!isfinite(time)) return st_fail(ST_E_ARGUMENT, "times[%lld] is %g; drop the rows that have no time", (long long)col, time);
        bounds->time_keys[col] = key_of_time(time);
    }
    bounds->times = bounds->time_keys;
    return ST_OK;
}

/* The least key of a time in the window of the time `own`, and the least beyond it. */
static int64_t start_key(const st_moving_bounds *bounds, int64_t own) {
    return st_rolling_min(key_of_time(time_of_key(own) - bounds->float_reach) - bounds->before, own);
}

static int64_t end_key(const st_moving_bounds *bounds, int64_t own) {
    if (!bounds->is_centered) return own; /* the right end is open */
    return st_rolling_max(key_of_time(time_of_key(own) + bounds->float_reach) + bounds->after, own) + 1;
}

/* ---- Opening ---- */

static st_status check_listed(const st_moving_request *request) {
    for (int64_t i = 0; i < request->windows; i++) {
        const int64_t start = request->starts[i], end = request->ends[i];
        if (start < 0 || start > end || end > request->cols)
            return st_fail(ST_E_ARGUMENT, "starts[%lld] is %lld and ends[%lld] is %lld; they must satisfy 0 <= start <= end <= %lld",
                           (long long)i, (long long)start, (long long)i, (long long)end, (long long)request->cols);
    }
    return ST_OK;
}

static st_status fail_unsorted(int64_t col, int64_t previous, int is_grouped) {
    return st_fail(ST_E_ARGUMENT, "times[%lld] is earlier than times[%lld]%s; sort the data by time", (long long)col, (long long)previous,
                   is_grouped ? " in the same group" : "");
}

static st_status check_times(const int64_t *times, int64_t cols) {
    for (int64_t col = 1; col < cols; col++)
        if (times[col] < times[col - 1]) return fail_unsorted(col, col - 1, 0);
    return ST_OK;
}

static st_status count_groups(const st_moving_request *request, int64_t *offsets) {
    memset(offsets, 0, (size_t)(request->group_count + 1) * sizeof *offsets);
    for (int64_t col = 0; col < request->cols; col++) {
        const int64_t code = request->groups[col];
        if (code < 0 || code >= request->group_count)
            return st_fail(ST_E_ARGUMENT, "groups[%lld] is %lld; it must be at least 0 and less than group_count, %lld", (long long)col,
                           (long long)code, (long long)request->group_count);
        offsets[code + 1]++;
    }
    for (int64_t group = 0; group < request->group_count; group++) offsets[group + 1] += offsets[group];
    return ST_OK;
}

/* A counting sort. `next` is scratch memory with an entry per group, and `times` may be NULL. */
static st_status distribute(const st_moving_request *request, const st_moving_bounds *bounds, int64_t *next, int64_t *times) {
    const int64_t *const offsets = bounds->offsets, *const unsorted = bounds->times;
    int64_t *const columns = bounds->columns;
    const int64_t cols = request->cols, group_count = request->group_count;
    memcpy(next, offsets, (size_t)group_count * sizeof *next);
    for (int64_t col = 0; col < cols; col++) {
        const int64_t code = request->groups[col];
        if (code < 0 || code >= group_count || next[code] == offsets[code + 1])
            return st_fail(ST_E_ARGUMENT, "groups changed during the call");
        const int64_t at = next[code]++;
        __builtin_prefetch((const void *)((uintptr_t)(columns + at) + 64), 1); /* the groups are too many streams for the hardware */
        columns[at] = col;
        if (times == NULL) continue;
        times[at] = unsorted[col];
        if (at > offsets[code] && times[at] < times[at - 1]) return fail_unsorted(col, columns[at - 1], 1);
    }
    return ST_OK;
}

static st_status sort_by_group(const st_host *host, const st_moving_request *request, st_moving_bounds *bounds) {
    const double bytes = (2 * (double)request->group_count + 1 + (bounds->times != NULL ? 2 : 1) * (double)request->cols) * 8;
    bounds->offsets = bytes < (double)PTRDIFF_MAX ? st_allocate(host, (size_t)bytes) : NULL;
    if (bounds->offsets == NULL) return st_fail(ST_E_MEMORY, "no memory for %.0f bytes to sort by group", bytes);
    bounds->bytes = (size_t)bytes;
    bounds->group_count = request->group_count;
    int64_t *next = bounds->offsets + request->group_count + 1;
    bounds->columns = next + request->group_count;
    int64_t *times = bounds->times != NULL ? bounds->columns + request->cols : NULL;
    st_status status = count_groups(request, bounds->offsets);
    if (status == ST_OK) status = distribute(request, bounds, next, times);
    bounds->times = times;
    return status;
}

static void set_reach(const st_moving_request *request, st_moving_bounds *bounds) {
    const int64_t window = request->window;
    const int is_left_open = request->closed == ST_CLOSED_RIGHT || request->closed == ST_CLOSED_NEITHER;
    const int is_right_open = request->closed == ST_CLOSED_LEFT || request->closed == ST_CLOSED_NEITHER;
    if (request->float_times != NULL) {
        bounds->float_reach = request->float_window / (request->center ? 2 : 1);
        bounds->is_centered = request->center;
        bounds->before = -is_left_open;
        bounds->after = -is_right_open;
        bounds->stops_at_own = !is_right_open && !request->center;
        return;
    }
    if (request->times != NULL && request->center) {
        const int is_even = window % 2 == 0; /* otherwise no time lies on an end */
        bounds->before = window / 2 - (is_even && is_left_open);
        bounds->after = window / 2 - (is_even && is_right_open);
        return;
    }
    const int64_t shift = request->center ? (window - 1) / 2 : 0;
    bounds->before = window - shift - is_left_open;
    bounds->after = shift - is_right_open;
    bounds->stops_at_own = !is_right_open;
}

st_status st_moving_bounds_open(const st_host *host, const st_moving_request *request, st_moving_bounds *bounds) {
    *bounds = (st_moving_bounds){.cols = request->cols, .starts = request->starts, .ends = request->ends, .times = request->times};
    if (request->starts != NULL) return check_listed(request);
    set_reach(request, bounds);
    const st_status status = request->float_times != NULL ? make_time_keys(host, request, bounds) : ST_OK;
    if (status != ST_OK) return status;
    if (request->groups != NULL) return sort_by_group(host, request, bounds);
    return bounds->times != NULL ? check_times(bounds->times, request->cols) : ST_OK;
}

void st_moving_bounds_close(const st_host *host, st_moving_bounds *bounds) {
    st_release(host, bounds->offsets, bounds->bytes);
    st_release(host, bounds->time_keys, (size_t)bounds->cols * sizeof *bounds->time_keys);
}

/* ---- Filling ---- */

/* The windows of positions [first, end), which lie in a group that has the positions [low, high). */
struct run {
    int64_t first, end, low, high;
};

/* Like st_bisect, if the result is near `low`. Its distance is unpredictable, so four values are compared at a time. */
INLINE int64_t scan(const int64_t *values, int64_t low, int64_t high, int64_t key) {
    while (high - low >= 4) {
        const int passed = (values[low] < key) + (values[low + 1] < key) + (values[low + 2] < key) + (values[low + 3] < key);
        low += passed;
        if (passed < 4) return low;
    }
    while (low < high && values[low] < key) low++;
    return low;
}

/* Writes, for each position of a run, the first position of its group whose time is at least its own plus `offset`. */
static void find_times(const int64_t *times, struct run run, int64_t offset, int64_t *found) {
    int64_t at = -1, key;
    for (int64_t i = run.first; i < run.end; i++) {
        if (!st_add_i64(times[i], offset, &key))
            at = offset < 0 ? run.low : run.high;
        else
            at = at < 0 ? st_bisect(times, run.low, run.high, key) : scan(times, at, run.high, key);
        found[i - run.first] = at;
    }
}

/* The same for float times, and the key that `key_of` gives. Rounding is monotonic, so the keys never decrease. */
INLINE void find_float_times(const st_moving_bounds *bounds, struct run run, int64_t (*key_of)(const st_moving_bounds *, int64_t),
                             int64_t *found) {
    const int64_t *times = bounds->times;
    int64_t at = -1;
    for (int64_t i = run.first; i < run.end; i++) {
        const int64_t key = key_of(bounds, times[i]);
        found[i - run.first] = at = at < 0 ? st_bisect(times, run.low, run.high, key) : scan(times, at, run.high, key);
    }
}

/* Writes each position of a run plus `offset`, limited to its group. */
static void find_positions(struct run run, int64_t offset, int64_t *found) {
    offset = st_rolling_min(offset, run.high);
    for (int64_t i = run.first; i < run.end; i++) found[i - run.first] = st_rolling_min(st_rolling_max(i + offset, run.low), run.high);
}

static void fill_run(const st_moving_bounds *bounds, struct run run, int64_t *starts, int64_t *ends) {
    if (bounds->times == NULL)
        find_positions(run, -bounds->before, starts);
    else if (bounds->time_keys != NULL)
        find_float_times(bounds, run, start_key, starts);
    else
        find_times(bounds->times, run, -bounds->before, starts);
    if (bounds->times == NULL || bounds->stops_at_own)
        find_positions(run, bounds->after + 1, ends);
    else if (bounds->time_keys != NULL)
        find_float_times(bounds, run, end_key, ends);
    else
        find_times(bounds->times, run, bounds->after + 1, ends);
    for (int64_t i = 0; bounds->times != NULL && i < run.end - run.first; i++) /* in case the times have changed */
        starts[i] = st_rolling_min(starts[i], ends[i]);
}

const int64_t *st_moving_group_of(const st_moving_bounds *bounds, int64_t position) {
    return bounds->offsets + st_bisect(bounds->offsets, 0, bounds->group_count, position + 1) - 1;
}

static void fill_groups(const st_moving_bounds *bounds, int64_t first, int64_t end, int64_t *starts, int64_t *ends) {
    const int64_t *offset = st_moving_group_of(bounds, first);
    for (int64_t at = first; at < end; offset++) {
        const struct run run = {at, st_rolling_min(end, offset[1]), offset[0], offset[1]};
        fill_run(bounds, run, starts + (at - first), ends + (at - first));
        at = run.end;
    }
}

static void fill_listed(const st_moving_bounds *bounds, int64_t first, int64_t count, int64_t *starts, int64_t *ends) {
    const uint64_t cols = (uint64_t)bounds->cols;
    for (int64_t i = 0; i < count; i++) {
        const uint64_t start = (uint64_t)bounds->starts[first + i], end = (uint64_t)bounds->ends[first + i];
        const int is_valid = start <= end && end <= cols; /* unless they have changed */
        starts[i] = is_valid ? (int64_t)start : 0;
        ends[i] = is_valid ? (int64_t)end : 0;
    }
}

void st_moving_bounds_fill(const st_moving_bounds *bounds, int64_t first, int64_t count, int64_t *starts, int64_t *ends) {
    if (bounds->starts != NULL)
        fill_listed(bounds, first, count, starts, ends);
    else if (bounds->offsets != NULL)
        fill_groups(bounds, first, first + count, starts, ends);
    else
        fill_run(bounds, (struct run){first, first + count, 0, bounds->cols}, starts, ends);
}
