/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * trace.h - what the selections of rank.h really did: which kernel ran, whether it switched to another because of the data, and why.
 * A trace also names the fast paths that selections, quantiles, groups, ranks, windows and filters took.
 *
 *     st_trace trace = {.struct_size = sizeof trace};
 *     st_trace_begin(&trace);
 *     st_topk(context, ST_F32, input, rows, cols, k, values, indices);
 *     st_trace_end();
 *     if (trace.switched_rows > 0) printf("%s, then %s: %s\n", trace.kernel, trace.next_kernel, trace.reason);
 */
#ifndef SPIRALTORCH_TRACE_H
#define SPIRALTORCH_TRACE_H

#include <stdint.h>

#include "export.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The caller sets the first two fields. The texts are for people, and may change between releases. */
typedef struct st_trace {
    uint32_t struct_size;  /* sizeof(st_trace) */
    int32_t keeps_kernel;  /* 1: kernels neither switch nor guess thresholds, however long that takes. For tests and benchmarks. */
    int64_t rows;          /* rows that were selected from, in all calls */
    int64_t switched_rows; /* those that another kernel finished, wholly or in part; only CPU kernels switch */
    char kernel[64];       /* the kernel that started the last call, as in st_plan, after any change by online autotuning */
    char next_kernel[64];  /* the kernel that took over in the first call that switched; "" if none did */
    char reason[128];      /* why, such as "rows are ascending" or "33% of the elements are NaN" */
    char paths[1024];      /* set by st_trace_end: up to 64 fast paths and GPU methods that ran, such as "bands/blocks rank/row_sort" */
} st_trace;

/*
 * Clears the results in *trace, and adds to them the selections of host memory that this thread calls from now on. They may use any number
 * of threads. *trace is the caller's, and must stay valid until st_trace_end. Finding the reason takes up to 0.1 ms, once.
 * Errors: ST_E_ARGUMENT (NULL, or a wrong struct_size), ST_E_STATE (this thread already has a trace).
 */
ST_API st_status st_trace_begin(st_trace *trace);

/* Ends this thread's trace, if it has one. */
ST_API void st_trace_end(void);

/* For bindings: adds a fast path of their own to this thread's trace, if it has one. `name` has no spaces, and must outlive the trace. */
ST_API void st_trace_note_path(const char *name);

#ifdef __cplusplus
}
#endif

#endif
