/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* parallel.h - runs a program's own work between library calls on the context's threads, so that it needs no second thread pool. */
#ifndef SPIRALTORCH_PARALLEL_H
#define SPIRALTORCH_PARALLEL_H

#include <stdint.h>

#include "context.h"
#include "export.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Calls task(argument, i) once for each i in [0, tasks), on up to st_context_threads threads, and returns when all calls have returned.
 * Tasks may run one after another, so they must not wait for each other. They run in the default floating-point environment, and may call
 * the library, which then uses only the task's thread. Errors: ST_E_ARGUMENT. Thread-safe.
 */
ST_API st_status st_parallel_for(st_context *context, int64_t tasks, void (*task)(void *argument, int64_t i), void *argument);

#ifdef __cplusplus
}
#endif

#endif
