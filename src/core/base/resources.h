/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* resources.h - what every room may use of a context, whatever its floor: memory, threads, and what the CPU can do. */
#ifndef ST_BASE_RESOURCES_H
#define ST_BASE_RESOURCES_H

#include "base/cancellation.h"
#include "base/pool.h"
#include "base/processor.h"
#include "spiraltorch/context.h"

typedef struct st_resources {
    st_host host;
    st_pool *pool;   /* NULL: the caller's thread alone */
    int32_t threads; /* most for one call, at least 1 */
    st_isa isa;      /* the best that the context may use */
    uint32_t features; /* the ST_FEATURE_* extensions that it may use */
    st_stops stops;  /* what a call asks while it runs */
} st_resources;

/* A context's, which begins with them. For NULL: libc's memory, one thread, and the best instruction set here. */
const st_resources *st_resources_of(const st_context *context);

/* And back: the context that resources are of, for public functions that take one. */
static inline st_context *st_context_of(const st_resources *resources) {
    return resources == st_resources_of(NULL) ? NULL : (st_context *)(void *)(uintptr_t)resources;
}

/* st_pool_run on all threads of the resources; the caller alone goes through the items where there is no pool. */
void st_resources_run(const st_resources *resources, int64_t items, void (*work)(void *argument, int64_t item, int32_t worker),
                      void *argument);

#endif
