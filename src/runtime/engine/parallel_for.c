/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* parallel_for.c - the public entry to a context's thread pool. */
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/resources.h"
#include "spiraltorch/parallel.h"

typedef struct loop {
    void (*task)(void *argument, int64_t i);
    void *argument;
} loop;

static void run_task(void *argument, int64_t item, int32_t worker) {
    const loop *body = argument;
    (void)worker;
    body->task(body->argument, item);
}

st_status st_parallel_for(st_context *context, int64_t tasks, void (*task)(void *argument, int64_t i), void *argument) {
    ST_PLAIN_FLOATS;
    if (task == NULL) return st_fail(ST_E_ARGUMENT, "task is NULL");
    if (tasks < 0) return st_fail(ST_E_ARGUMENT, "tasks is %lld; give 0 or more", (long long)tasks);
    loop body = {task, argument};
    st_resources_run(st_resources_of(context), tasks, run_task, &body);
    return ST_OK;
}
