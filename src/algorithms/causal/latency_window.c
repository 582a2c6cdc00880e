/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* latency_window.c - updates and searches the sorted window of latencies. */
#include "causal/latency_window.h"

#include <math.h>
#include <string.h>

/* Returns how many latencies are at most `time`. A binary search without branches, which latencies would make unpredictable. */
static int32_t count_within(const st_times *times, float time) {
    if (times->count == 0) return 0;
    const float *low = times->sorted;
    for (size_t size = (size_t)times->count; size > 1; size -= size / 2) low = low[size / 2] <= time ? low + size / 2 : low;
    return (int32_t)(low - times->sorted) + (*low <= time);
}

int32_t st_times_within(const st_times *times, double ns) {
    const float nearest = (float)ns;
    return count_within(times, nearest <= ns ? nearest : nextafterf(nearest, -INFINITY));
}

void st_times_add(st_times *times, int64_t ns) {
    float *const sorted = times->sorted, *const oldest = sorted + times->room + times->next, time = (float)ns;
    const int32_t gap = times->count < times->room ? times->count : count_within(times, *oldest) - 1;
    int32_t place = count_within(times, time);
    if (place > gap)
        memmove(sorted + gap, sorted + gap + 1, (size_t)(--place - gap) * sizeof *sorted);
    else
        memmove(sorted + place + 1, sorted + place, (size_t)(gap - place) * sizeof *sorted);
    sorted[place] = *oldest = time;
    times->count += times->count < times->room;
    times->next = times->next + 1 < times->room ? times->next + 1 : 0;
}

/* Returns the latency with this index in arrival order; the oldest is 0. */
static float arrival(const st_times *times, int32_t index) {
    return times->sorted[times->room + (times->next + times->room - times->count + index) % times->room];
}

double st_times_recent_max(const st_times *times, int32_t count) {
    float max = 0;
    for (int32_t i = count < times->count ? times->count - count : 0; i < times->count; i++)
        if (arrival(times, i) > max) max = arrival(times, i);
    return max;
}

void st_times_remove_streaks(st_times *times, double ns, int32_t min_length) {
    float kept[ST_REST_TIMES] = {0};
    int32_t count = 0, streak = 0;
    for (int32_t i = 0; i < times->count; i++) {
        const float time = arrival(times, i);
        streak = time > ns ? streak + 1 : 0;
        if (streak < min_length) kept[count++] = time;
        if (streak == min_length) count -= min_length - 1;
    }
    if (count == times->count) return;
    st_times_forget(times);
    for (int32_t i = 0; i < count; i++) st_times_add(times, (int64_t)kept[i]);
}
