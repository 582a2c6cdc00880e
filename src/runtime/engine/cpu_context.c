/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* cpu_context.c - contexts that have only the CPU; see cpu_context.h. */
#include "engine/cpu_context.h"

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/processor.h"
#include "cpu/cpu_backend.h"
#include "device/caps.h"

enum { CPU = ST_BACKEND_CPU - 1 };

/* The CPU's place in the list: its caps are those of calls of this context's threads. */
static st_status place_cpu(st_context *context, const st_processor *processor) {
    st_backend backend;
    st_status status = st_cpu_backend_open(&context->resources.host, processor, &backend);
    if (status != ST_OK) return status;
    st_device_info info = {.struct_size = sizeof info};
    status = backend.device(backend.self, &info);
    if (status != ST_OK) {
        backend.close(backend.self);
        return status;
    }
    info.caps = st_caps_of_processor(processor, context->resources.threads);
    st_registry_place(&context->registry, &backend, &info);
    context->registry.count = 1;
    return ST_OK;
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
    static _Atomic uint64_t contexts; /* made so far */
    st_processor processor;
    st_processor_detect(&processor);
    st_status status = st_processor_disable(&processor, settings->cpu_disable);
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
    made->number = atomic_fetch_add(&contexts, 1) + 1;
    atomic_store(&made->users, 1);
    status = st_pool_create(&made->resources.host, made->resources.threads, &made->resources.pool);
    if (status == ST_OK) status = st_plan_cache_create(&made->resources.host, &made->plans);
    if (status == ST_OK) status = place_cpu(made, &processor);
    if (status == ST_OK)
        *context = made;
    else
        close_cpu(made);
    return status;
}

int32_t st_context_threads(const st_context *context) { return context == NULL ? 0 : context->resources.threads; }

#ifdef __wasm__ /* JavaScript always passes a context, and the download's size matters */

st_status st_context_or_default(st_context **context) { return *context == NULL ? st_fail(ST_E_ARGUMENT, "context is NULL") : ST_OK; }

#else

/* The plan that st_decide makes without rules and tables. */
static st_status decide_by_model(const st_context *context, const st_target *target, st_plan *plan) {
    const st_registered *cpu = &context->registry.items[CPU];
    st_choice choice = {0};
    if (target->position != CPU) return st_fail(ST_E_UNSUPPORTED, "caps: this context plans only for the CPU");
    st_cpu_fallback(&target->request, &target->caps, &choice);
    st_choice_fit(&cpu->backend, &target->request, &target->caps, &choice);
    return st_plan_of_choice(cpu, &target->caps, &target->request, &choice, ST_SOURCE_FALLBACK, plan);
}

static st_status create_cpu_only(const st_settings *settings, st_context **context) {
    static const st_extensions none = {.decide = decide_by_model};
    static const st_priorities only_cpu = {.count = 1, .backends = {ST_BACKEND_CPU}};
    st_host host;
    st_status status = st_host_resolve(settings->options.host, &host);
    if (status == ST_OK) status = st_context_open_cpu(&host, settings, context);
    if (status != ST_OK) return status;
    st_context *made = *context;
    made->extensions = &none;
    st_automatic_start(&made->automatic, &only_cpu);
    made->automatic.devices[0].position = CPU;
    made->automatic.count = 1;
    atomic_store(&made->discovery.is_done, 1);
    return ST_OK;
}

/* Threads that race here each make one, and all but the first free theirs. Without a lock, a fork at any moment is safe. */
st_status st_context_or_default(st_context **context) {
    static _Atomic(st_context *) shared;
    if (*context == NULL) *context = atomic_load(&shared);
    if (*context != NULL) return ST_OK;
    const st_settings settings = {.threads = 1, .cpu_disable = ""};
    st_context *first = NULL;
    const st_status status = create_cpu_only(&settings, context);
    if (status != ST_OK) return status;
    (*context)->is_default = 1;
    if (atomic_compare_exchange_strong(&shared, &first, *context)) return ST_OK;
    close_cpu(*context);
    *context = first;
    return ST_OK;
}

#endif

#ifdef ST_BUNDLE /* which has these in place of context.c */

st_status st_context_create(const st_context_options *options, st_context **context) {
    ST_PLAIN_FLOATS;
    st_settings settings;
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL; give the address of a pointer");
    *context = NULL;
    const st_status status = st_cpu_settings_read(options, &settings);
    return status == ST_OK ? create_cpu_only(&settings, context) : status;
}

void st_context_destroy(st_context *context) {
    if (context != NULL) close_cpu(context);
}

#endif
