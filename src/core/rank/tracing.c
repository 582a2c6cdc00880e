/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tracing.c - each thread's trace. */
#include "rank/tracing.h"

#include <stddef.h>

#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/method_switches.h"
#include "base/struct_size.h"

static _Thread_local st_trace *current;

st_trace *st_current_trace(void) { return current; }

st_trace *st_swap_trace(st_trace *trace) {
    st_trace *const previous = current;
    current = trace;
    return previous;
}

st_status st_trace_begin(st_trace *trace) {
    if (ST_CHECK_SIZE(st_trace, trace, "trace") != ST_OK) return ST_E_ARGUMENT;
    if (current != NULL) return st_fail(ST_E_STATE, "this thread already has a trace; call st_trace_end first");
    if (ST_HAS_PATH_LOGS && st_read_switches() != ST_OK) return ST_E_ARGUMENT;
    *trace = (st_trace){.struct_size = sizeof *trace, .keeps_kernel = trace->keeps_kernel};
    current = trace;
    st_open_path_log();
    return ST_OK;
}

void st_trace_end(void) {
    if (current == NULL) return;
    st_close_path_log(current->paths, sizeof current->paths);
    current = NULL;
}

void st_trace_note_path(const char *name) {
    if (name != NULL) ST_NOTE_PATH(name);
}
