/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tracing.h - the library's side of spiraltorch/trace.h. */
#ifndef ST_RANK_TRACING_H
#define ST_RANK_TRACING_H

#include <string.h>

#include "spiraltorch/rank.h"
#include "spiraltorch/trace.h"

/* This thread's trace, or NULL. */
st_trace *st_current_trace(void);

/* Replaces this thread's trace, for runs that the caller did not ask for. Returns the previous one. */
st_trace *st_swap_trace(st_trace *trace);

/* Records in this thread's trace, if it has one, that a plan runs on so many rows. */
static inline void st_trace_call(const st_plan *plan, int64_t rows) {
    st_trace *const trace = st_current_trace();
    if (trace == NULL) return;
    trace->rows += rows;
    memcpy(trace->kernel, plan->kernel, sizeof trace->kernel);
}

#endif
