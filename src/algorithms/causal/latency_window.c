/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* latency_window.c - updates and searches the sorted window of latencies. */
#include "causal/latency_window.h"

#include <string.h>

/* A binary search without branches, which latencies would make unpredictable. */
int32_t st_times_within(const st_times *times, double ns) {
    if (times->count == 0) return 0;
    int32_t low = 0;
    for (int32_t size = times->count; size > 1; size -= size / 2) low += times->sorted[low + size / 2] <= ns ? size / 2 : 0;
    return low + (times->sorted[low] <= ns);
}

void st_times_add(st_times *times, int64_t ns) {
    float *const sorted = times->sorted, *const oldest = sorted + times->room + times->next, time = (float)ns;
    const int32_t gap = times->count < times->room ? times->count : st_times_within(times, *oldest) - 1;
    int32_t place = st_times_within(times, time);
    if (place > gap)
        memmove(sorted + gap, sorted + gap + 1, (size_t)(--place - gap) * sizeof *sorted);
    else
        memmove(sorted + place + 1, sorted + place, (size_t)(gap - place) * sizeof *sorted);
    sorted[place] = *oldest = time;
    times->count += times->count < times->room;
    times->next = times->next + 1 < times->room ? times->next + 1 : 0;
}
