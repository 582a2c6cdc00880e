/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu_discovery.c - one-time initialization with double-checked locking; see gpu_discovery.h.
 *
 * Calls on the CPU run during discovery without a lock, because it writes nothing that they read. The lock is a word that identifies its
 * holder's process, not a mutex, so that a forked child can take it over from a thread that exists only in the parent.
 */
#define _GNU_SOURCE /* nanosleep */
#include "engine/gpu_discovery.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/fork_detection.h"
#include "base/fp_env.h"
#include "engine/context_state.h"
#include "engine/online_tuning.h"
#include "gpu_plan/planner.h"

enum {
    FIRST_GPU = ST_BACKEND_CPU, /* index in the registry; the CPU is at ST_BACKEND_CPU - 1 */
    POLL_NS = 500000            /* the sleep between two attempts to take the lock */
};

/* Resets the GPUs' entries without reading or freeing them. */
static void forget_gpus(st_context *context) {
    st_registry_reset_gpus(&context->registry);
    memset(&context->tables.views[FIRST_GPU], 0, sizeof context->tables.views - FIRST_GPU * sizeof context->tables.views[0]);
}

static void close_gpus(st_context *context) {
    for (int32_t position = context->registry.count - 1; position >= FIRST_GPU; position--) {
        const st_backend *backend = &context->registry.items[position].backend;
        st_table_view_close(&context->tables.views[position]);
        if (backend->close != NULL) backend->close(backend->self);
    }

    forget_gpus(context);
}

/* Waits for the lock. If its holder is a thread of the parent process, takes it over and records that discovery was interrupted. */
static void lock(st_context *context) {
    st_gpu_discovery *discovery = &context->discovery;
    const uint32_t this_process = st_forks() + 1; /* never 0, which means unlocked */
    uint32_t holder = atomic_load(&discovery->lock);
    while (holder == this_process || !atomic_compare_exchange_strong(&discovery->lock, &holder, this_process)) {
#ifndef ST_BROWSER /* which cannot sleep, and has no drivers to wait for */
        nanosleep(&(struct timespec){.tv_nsec = POLL_NS}, NULL);
#endif
        holder = atomic_load(&discovery->lock);
    }

    if (holder == 0 || st_gpus_are_discovered(discovery)) return;

    /* The lock was taken over. The parent's thread may have stopped between any two writes, so its allocations are leaked, not freed. */
    forget_gpus(context);
    discovery->was_interrupted = 1;
}

static void unlock(st_context *context) { atomic_store(&context->discovery.lock, 0); }

static void explain_interruption(st_registry *registry) {
    for (int32_t position = FIRST_GPU; position < registry->count; position++) {
        st_device_info *info = &registry->items[position].info;
        snprintf(info->reason, sizeof info->reason,
                 "this process was forked while another thread was loading GPU drivers; start processes with spawn");
    }
}

/* Finds the GPUs and looks up their tuning entries. On failure, closes them again. Call with the lock held. */
static st_status discover(st_context *context) {
    const st_host *host = &context->resources.host;
    st_status status = ST_OK;
    if (context->discovery.was_interrupted)
        explain_interruption(&context->registry);
    else
        status = st_gpus_find(host, &context->gpus, &context->registry);

    if (status == ST_OK) st_automatic_settle(&context->automatic, host, &context->registry);
    for (int32_t position = FIRST_GPU; position < context->registry.count && status == ST_OK; position++)
        status = st_tables_see(&context->tables, &context->registry, position);
    if (status != ST_OK) {
        close_gpus(context);
        return status;
    }

    st_learning_add_gpus(context); /* before any call can use them, so that no timing is lost */
    atomic_store(&context->discovery.is_done, 1);
    return ST_OK;
}

st_status st_gpu_discovery_run(const st_context *context) {
    ST_PLAIN_FLOATS;
    st_context *shared = (st_context *)(uintptr_t)context;
    char message[ST_MESSAGE_BYTES]; /* a missing driver sets the thread's message, but is no error of this call */
    st_message_copy(message);

    /* Not cancelable: that would disable a GPU for good, and the callback may call the library while the lock is held. */
    const st_working_for call = st_work_for((st_working_for){NULL, 0});
    lock(shared);
    const st_status status = st_gpus_are_discovered(&context->discovery) ? ST_OK : discover(shared);
    unlock(shared);
    st_work_for(call);

    return status == ST_OK ? st_message_set(ST_OK, message) : status;
}

int32_t st_discovered_device_count(const st_context *context) {
    return st_gpus_are_discovered(&context->discovery) ? context->registry.count : FIRST_GPU;
}

void st_gpu_discovery_recover(st_context *context) {
    lock(context);
    unlock(context);
}
