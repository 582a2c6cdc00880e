/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* invariant.h - assertions for test builds.
 *
 * ST_INVARIANT(condition) states something that the library's own logic guarantees for every input. It never validates arguments. With
 * the CMake option ST_CHECK_INVARIANTS, which the debug, sanitizer, fuzz and coverage presets set, a false condition prints its file,
 * line and text, and aborts. In other builds the condition is compiled but never evaluated, so it must have no side effects. */
#ifndef ST_BASE_INVARIANT_H
#define ST_BASE_INVARIANT_H

#ifdef ST_CHECK_INVARIANTS

#include <stdio.h>
#include <stdlib.h>

__attribute__((cold, noreturn)) static inline void st_invariant_failed(const char *file, int line, const char *condition) {
    fprintf(stderr, "%s:%d: invariant violated: %s\n", file, line, condition);
    abort();
}

#define ST_INVARIANT(condition) ((condition) ? (void)0 : st_invariant_failed(__FILE__, __LINE__, #condition))

#else

#define ST_INVARIANT(condition) ((void)(0 && (condition)))

#endif

#endif
