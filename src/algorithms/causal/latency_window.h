/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* latency_window.h - a sliding window of recent latencies, kept sorted. Each new one replaces the oldest, so no run pays for a sort. */
#ifndef ST_CAUSAL_LATENCY_WINDOW_H
#define ST_CAUSAL_LATENCY_WINDOW_H

#include <stdint.h>

/* Window sizes for a stage's own latency, and for the required work after an optional stage, which needs the 99.9th percentile. */
enum { ST_OWN_TIMES = 64, ST_REST_TIMES = 2000 };

typedef struct st_times {
    float *sorted; /* nanoseconds: `room` values in ascending order, then `room` in arrival order */
    int32_t room, count, next;
} st_times;

void st_times_add(st_times *times, int64_t ns);

/* Returns how many latencies are at most ns. */
int32_t st_times_within(const st_times *times, double ns);

/* Returns the greatest of the newest `count` latencies. */
double st_times_recent_max(const st_times *times, int32_t count);

/* Removes each streak of at least min_length consecutive latencies above ns. */
void st_times_remove_streaks(st_times *times, double ns, int32_t min_length);

static inline void st_times_forget(st_times *times) { times->count = times->next = 0; }

/* Returns the lower median, or if_none for an empty window. */
static inline double st_times_median(const st_times *times, double if_none) {
    return times->count > 0 ? times->sorted[(times->count - 1) / 2] : if_none;
}

#endif
