/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * method_switches.h - lets tests and benchmarks overrule the choice among methods that give the same bits.
 *
 * A trace reads ST_METHODS, such as "-rolling/tree +rolling/networks". Until it ends, a method with a minus is never used. One with a plus
 * is used wherever it is valid, unless a method that is tried earlier takes the job. Calls without a trace pay one load and one branch.
 */
#ifndef ST_BASE_METHOD_SWITCHES_H
#define ST_BASE_METHOD_SWITCHES_H

#include "base/fast_paths.h"
#include "spiraltorch/status.h"

/* Reads the switches for this thread's next log. Errors: ST_E_ARGUMENT, for a word that is not a sign and a name from fast_paths.c. */
st_status st_read_switches(void);

/* Whether to use a method that is valid for a job. `is_best` is the default's answer. */
__attribute__((cold)) int st_switched(const char *method, int is_best);
static inline int st_uses(const char *method, int is_best) {
    return ST_HAS_PATH_LOGS && atomic_load_explicit(&st_open_path_logs, memory_order_relaxed) != 0 ? st_switched(method, is_best) : is_best;
}
static inline int st_is_forced(const char *method) { return st_uses(method, 0); }
static inline int st_is_allowed(const char *method) { return st_uses(method, 1); }

#endif
