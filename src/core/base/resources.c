/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* resources.c - the resources of calls that are given no context. */
#include "base/resources.h"

#include <pthread.h>

#include "base/memory.h"

static st_resources without_context;
static pthread_once_t detected = PTHREAD_ONCE_INIT;

static void detect(void) {
    st_processor processor;
    st_processor_detect(&processor);
    without_context.threads = 1;
    without_context.isa = st_processor_best(&processor);
    without_context.features = processor.features;
    (void)st_host_resolve(NULL, &without_context.host); /* fails for a wrong host alone */
}

const st_resources *st_resources_of(const st_context *context) {
    if (context != NULL) return (const st_resources *)context;
    pthread_once(&detected, detect);
    return &without_context;
}

void st_resources_run(const st_resources *resources, int64_t items, void (*work)(void *argument, int64_t item, int32_t worker),
                      void *argument) {
    st_pool_run(resources->pool, resources->threads, items, work, argument);
}
