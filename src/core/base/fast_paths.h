/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fast_paths.h - records which fast paths a traced call takes, for st_trace's `paths`.
 *
 * Write ST_NOTE_PATH("area/name") where a path has passed its last guard, outside any loop over elements. Without a trace, that is one load
 * and one branch. tests/python/select/test_fast_paths.py lists the names, each with a call that must reach it.
 */
#ifndef ST_BASE_FAST_PATHS_H
#define ST_BASE_FAST_PATHS_H

#include <stdatomic.h>
#include <stddef.h>

enum { ST_MAX_LOGGED_PATHS = 64 };

/* The addresses of the names so far, followed by NULL. Several threads may add to it at once. */
typedef struct st_path_log {
    _Atomic(const char *) names[ST_MAX_LOGGED_PATHS];
} st_path_log;

/* WebAssembly has no traces, and gets no code for them. */
#ifdef __wasm__
#define ST_HAS_PATH_LOGS 0
#else
#define ST_HAS_PATH_LOGS 1
#endif

/* The number of open logs in the process, which spares untraced calls the access to a thread-local variable. */
extern atomic_int st_open_path_logs;

#define ST_NOTE_PATH(name)                                                                                                                 \
    (ST_HAS_PATH_LOGS && atomic_load_explicit(&st_open_path_logs, memory_order_relaxed) != 0 ? st_log_path(name) : (void)0)

/* Starts this thread's log. Closing it writes the distinct names that fit into `size` bytes of text, separated by spaces. */
void st_open_path_log(void);
void st_close_path_log(char *text, size_t size);

/* Adds a name to the log that this thread works for, if there is one. */
__attribute__((cold)) void st_log_path(const char *name);

/* The log that this thread works for, or NULL. The pool passes the caller's on to its workers. Swapping returns the previous one. */
st_path_log *st_current_path_log(void);
st_path_log *st_swap_path_log(st_path_log *log);

#endif
