/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* cpu_context.c - contexts that have only the CPU; see cpu_context.h. */
#include "engine/cpu_context.h"

#include <pthread.h>

#include "base/code_size.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/processor.h"
#include "cpu/cpu_backend.h"
#include "device/caps.h"

enum { CPU = ST_BACKEND_CPU - 1 };

/* Gives a context its number, and the CPU its place in the list. The CPU's caps are those of calls with the context's threads. */
static void start(st_context *context, const st_processor *processor, const st_backend *cpu) {
    static _Atomic uint64_t contexts; /* made so far */
    st_device_info info = {.struct_size = sizeof info};
    context->number = atomic_fetch_add(&contexts, 1) + 1;
    atomic_store(&context->users, 1);
    (void)cpu->device(cpu->self, &info); /* which cannot fail */
    info.caps = st_caps_of_processor(processor, context->resources.threads);
    st_registry_place(&context->registry, cpu, &info);
    context->registry.count = 1;
}

static void close_cpu(st_context *context) {
    const st_host host = context->resources.host;
    st_pool_destroy(context->resources.pool);
    st_plan_cache_destroy(context->plans);
    st_scratch_close(context);
    st_registry_close(&context->registry);
    st_release(&host, context, sizeof *context);
}

st_status st_context_open_cpu(const st_host *host, const st_settings *settings, st_context **context) {
    st_processor processor;
    st_backend cpu;
    st_processor_detect(&processor);
    /* A WebAssembly module has one instruction set, and so none to disable. */
    st_status status = ST_SAVES_CODE ? ST_OK : st_processor_disable(&processor, settings->cpu_disable);
    if (status != ST_OK) return status;
    st_context *made = st_allocate_zeroed(host, sizeof *made);
    if (made == NULL) {
        st_fail(ST_E_MEMORY, "no memory for a context");
        return ST_E_MEMORY;
    }
    const int32_t threads = settings->threads > 0 ? settings->threads : processor.cpus;
    made->resources = (st_resources){.host = *host,
                                     .threads = threads < ST_MOST_THREADS ? threads : ST_MOST_THREADS,
                                     .isa = st_processor_best(&processor),
                                     .features = processor.features,
                                     .stops = {settings->options.stops, settings->options.user}};
    if (settings->prints_warnings) st_host_print_warnings(&made->resources.host);
    status = st_pool_create(&made->resources.host, made->resources.threads, &made->resources.pool);
    if (status == ST_OK) status = st_plan_cache_create(&made->resources.host, &made->plans);
    if (status == ST_OK) status = st_cpu_backend_open(&made->resources.host, &processor, &cpu);
    if (status != ST_OK) {
        close_cpu(made);
        return status;
    }
    start(made, &processor, &cpu);
    *context = made;
    return ST_OK;
}

int32_t st_context_threads(const st_context *context) { return context == NULL ? 0 : context->resources.threads; }

#ifndef __wasm__ /* see default_context.h */

static st_status decide_by_model(const st_context *context, const st_target *target, const st_cell_memo *memo, st_plan *plan) {
    return st_plan_cpu_default(&context->registry.items[CPU], &target->caps, &target->request, memo, plan);
}

static void limit_to_cpu(st_context *context) {
    static const st_extensions none = {.decide = decide_by_model};
    static const st_priorities only_cpu = {.count = 1, .backends = {ST_BACKEND_CPU}};
    context->extensions = &none;
    st_automatic_start(&context->automatic, &only_cpu);
    context->automatic.devices[0].position = CPU;
    context->automatic.count = 1;
    atomic_store(&context->discovery.is_done, 1);
}

/*
 * All of the default context is in static storage, so unloading the library leaks nothing. It has no destructor, because other threads may
 * still be calling while the process exits.
 */
static st_context default_context;

static void start_default(void) {
    st_processor processor;
    st_backend cpu;
    st_processor_detect(&processor);
    st_cpu_backend_open_default(&processor, &cpu);
    default_context.resources = *st_resources_of(NULL);
    default_context.is_default = 1;
    default_context.plans = st_default_plan_cache();
    start(&default_context, &processor, &cpu);
    limit_to_cpu(&default_context);
}

st_context *st_context_or_default(st_context *context) {
    static pthread_once_t started = PTHREAD_ONCE_INIT;
    if (context != NULL) return context;
    pthread_once(&started, start_default);
    return &default_context;
}

#endif

#ifdef ST_BUNDLE /* which has these in place of context.c */

st_status st_context_create(const st_context_options *options, st_context **context) {
    ST_PLAIN_FLOATS;
    st_settings settings;
    st_host host;
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL; give the address of a pointer");
    *context = NULL;
    st_status status = st_cpu_settings_read(options, &settings);
    if (status == ST_OK) status = st_host_resolve(settings.options.host, &host);
    if (status == ST_OK) status = st_context_open_cpu(&host, &settings, context);
    if (status == ST_OK) limit_to_cpu(*context);
    return status;
}

void st_context_destroy(st_context *context) {
    if (context != NULL) close_cpu(context);
}

#endif
