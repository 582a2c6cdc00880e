/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * compile_ahead.c - the thread, and what it needs at exit.
 *
 * exit() runs NVRTC's static destructors, and a thread that is still compiling then crashes the process. So a handler that runs before
 * them cancels the compilation, and lets the compiler return. The remaining kernels are left to the next process.
 */
#define _GNU_SOURCE /* nanosleep */
#include "simt/native/compile_ahead.h"

#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/fp_env.h"
#include "base/memory.h"
#include "simt/native/compile.h"

enum { POLL_NS = 20000000 };

/* Held for each kernel. Several GPUs thus take one core, and those of one kind find each other's kernels in the cache. */
static pthread_mutex_t compiling = PTHREAD_MUTEX_INITIALIZER;
static atomic_bool is_exiting;
static _Atomic long owner; /* the process whose threads use `compiling`, or 0. A forked child may inherit it locked. */

static void stop_compiling(void) {
    if (atomic_load(&owner) != (long)getpid()) return;
    atomic_store(&is_exiting, true);
    pthread_mutex_lock(&compiling);
    pthread_mutex_unlock(&compiling);
}

static int is_stopped(void *ahead, void *) { return atomic_load(&is_exiting) || atomic_load(&((st_simt_ahead *)ahead)->is_canceled); }

/* Returns false if the thread is stopped first. It polls, because another device's thread may keep the lock for all its kernels. */
static bool take_turn(st_simt_ahead *ahead) {
    while (pthread_mutex_trylock(&compiling) != 0) {
        if (is_stopped(ahead, nullptr)) return false;
        nanosleep(&(struct timespec){.tv_nsec = POLL_NS}, nullptr);
    }
    return true;
}

/* Handlers run in reverse order, so each kernel gets one, which precedes the destructors that earlier compilations have added. */
static bool compile_kernel(st_simt_device *device, const st_gpu_variant *variant) {
    if (!take_turn(&device->ahead)) return false;
    const bool is_cached = !is_stopped(&device->ahead, nullptr) && atexit(stop_compiling) == 0 &&
                           st_simt_compile_to_cache(device, variant, &(st_simt_cancellation){is_stopped, &device->ahead});
    pthread_mutex_unlock(&compiling);
    return is_cached;
}

/* The latest stall comes first. */
static bool take_family(st_simt_ahead *ahead, st_gpu_family *family) {
    pthread_mutex_lock(&ahead->lock);
    const bool has_one = ahead->count > 0 && !is_stopped(ahead, nullptr);
    if (has_one) *family = ahead->pending[--ahead->count];
    ahead->is_running = has_one;
    pthread_mutex_unlock(&ahead->lock);
    return has_one;
}

/* After a failure, as of a cache that cannot be written, more work would probably be wasted too. */
static void compile_families(void *argument) {
    ST_PLAIN_FLOATS;
    st_simt_device *device = argument;
    st_simt_ahead *ahead = &device->ahead;
    st_gpu_variant kernels[ST_GPU_FAMILY_KERNELS];
    for (st_gpu_family family; take_family(ahead, &family);) {
        const int32_t count = st_gpu_family_kernels(&family, &ahead->is_canceled, kernels);
        for (int32_t i = 0; i < count && !atomic_load(&ahead->is_canceled); i++)
            if (!compile_kernel(device, &kernels[i])) atomic_store(&ahead->is_canceled, true);
    }
}

static bool is_owner(void) {
    long found = 0;
    return atomic_compare_exchange_strong(&owner, &found, (long)getpid()) || found == (long)getpid();
}

void st_simt_compile_ahead(void *argument, const st_gpu_family *family) {
    st_simt_device *device = argument;
    st_simt_ahead *ahead = &device->ahead;
    const st_host *host = &device->host;
    if (device->library->cache == nullptr || device->library->is_emulator || !st_host_has_large_stacks(host) || !is_owner()) return;

    pthread_mutex_lock(&ahead->lock);
    if (ahead->has_stalled && ahead->count < ST_SIMT_PENDING_FAMILIES) ahead->pending[ahead->count++] = *family;
    ahead->has_stalled = true;
    if (ahead->count > 0 && !ahead->is_running && !is_stopped(ahead, nullptr)) {
        if (ahead->has_thread) host->join_thread(host->user, ahead->thread); /* which has nothing left to do but return */
        /* The process may exit before the thread has come to its first kernel. */
        ahead->has_thread = atexit(stop_compiling) == 0 && host->start_thread(host->user, &ahead->thread, compile_families, device) == 0;
        ahead->is_running = ahead->has_thread;
    }
    pthread_mutex_unlock(&ahead->lock);
}

void st_simt_ahead_close(st_simt_ahead *ahead, const st_host *host, bool is_forked) {
    if (is_forked) {
        if (ahead->has_thread) st_forget_thread(host, ahead->thread);
        return;
    }
    atomic_store(&ahead->is_canceled, true);
    if (ahead->has_thread) host->join_thread(host->user, ahead->thread);
    pthread_mutex_destroy(&ahead->lock);
}
