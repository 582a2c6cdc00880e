/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tracing.c - each thread's trace. */
#include "rank/tracing.h"

#include <stddef.h>

#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/method_switches.h"
#include "base/struct_compat.h"

static _Thread_local st_trace *current;

st_trace *st_current_trace(void) { return current; }

st_trace *st_swap_trace(st_trace *trace) {
    st_trace *const previous = current;
    current = trace;
    return previous;
}

st_status st_trace_begin(st_trace *trace) {
    if (trace == NULL) return st_fail(ST_E_ARGUMENT, "trace is NULL");
    if (ST_SIZED_CHECK(st_trace, trace, "trace") != ST_OK) return ST_E_ARGUMENT;
    if (current != NULL) return st_fail(ST_E_STATE, "this thread already has a trace; call st_trace_end first");
    if (ST_HAS_PATH_LOGS && st_read_switches() != ST_OK) return ST_E_ARGUMENT;
    const st_trace cleared = {.keeps_kernel = trace->keeps_kernel};
    ST_SIZED_WRITE(st_trace, trace, &cleared);
    current = trace;
    st_open_path_log();
    return ST_OK;
}

void st_trace_end(void) {
    if (current == NULL) return;
    const int has_paths = current->struct_size >= offsetof(st_trace, paths) + sizeof current->paths;
    st_close_path_log(has_paths ? current->paths : NULL, has_paths ? sizeof current->paths : 0);
    current = NULL;
}

void st_trace_note_path(const char *name) {
    if (name != NULL) ST_NOTE_PATH(name);
}
