/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* memory.c - libc and POSIX threads as the default host, and allocation through it. */
#define _GNU_SOURCE /* pthread_sigmask */
#include "base/memory.h"

#include <pthread.h>
#ifndef __wasi__
#include <signal.h>
#endif
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#ifdef __linux__
#include <sys/mman.h>
#endif
#include <unistd.h>

#include "base/fail.h"
#include "base/struct_size.h"

static void *libc_reallocate(void *user, void *pointer, uint64_t old_size, uint64_t new_size) {
    (void)user;
    (void)old_size;
    if (new_size == 0) {
        free(pointer);
        return NULL;
    }
    return new_size <= SIZE_MAX ? realloc(pointer, (size_t)new_size) : NULL;
}

/* pthread_create wants a function that returns a pointer; the start record carries the host's function across. */
struct thread_start {
    pthread_t thread;
    void (*main)(void *);
    void *argument;
};

static void *thread_main(void *record) {
    const struct thread_start *start = record;
    start->main(start->argument);
    return NULL;
}

#if defined(__wasi__) || defined(_WIN32) /* where no thread takes signals from others */

static int create_thread(struct thread_start *start) { return pthread_create(&start->thread, NULL, thread_main, start); }

#else

/*
 * Signals that are sent to a process go to any thread that lets them in. A program that blocks some, to wait for them with sigwait or a
 * signalfd, does not know of these threads: so they leave all signals to its own. What a thread brings upon itself stays, and SIGPROF,
 * by which profilers see it.
 */
static void leave_signals(sigset_t *before) {
    static const int own[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGABRT, SIGSYS, SIGPROF};
    sigset_t all;
    sigfillset(&all);
    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++) sigdelset(&all, own[i]);
    pthread_sigmask(SIG_BLOCK, &all, before);
}

static int create_thread(struct thread_start *start) {
    sigset_t before; /* a thread begins with the mask of whoever starts it */
    leave_signals(&before);
    /* Some threads compile GPU kernels, for which the default stacks of macOS and musl are too small. */
    enum { MIN_STACK_BYTES = 2 << 20 };
    pthread_attr_t attributes;
    size_t bytes = 0;
    pthread_attr_init(&attributes);
    pthread_attr_getstacksize(&attributes, &bytes);
    if (bytes < MIN_STACK_BYTES) pthread_attr_setstacksize(&attributes, MIN_STACK_BYTES);
    const int refused = pthread_create(&start->thread, &attributes, thread_main, start);
    pthread_attr_destroy(&attributes);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return refused;
}

#endif

static int32_t posix_start(void *user, void **thread, void (*main)(void *), void *argument) {
    (void)user;
    struct thread_start *start = malloc(sizeof *start);
    if (start == NULL) return -1;
    start->main = main;
    start->argument = argument;
    *thread = start;
    if (create_thread(start) == 0) return 0;
    free(start);
    return -1;
}

static void posix_join(void *user, void *thread) {
    (void)user;
    struct thread_start *start = thread;
    pthread_join(start->thread, NULL);
    free(start);
}

bool st_host_has_large_stacks(const st_host *resolved) { return resolved->start_thread == posix_start; }

void st_forget_thread(const st_host *host, void *thread) {
    if (host->join_thread == posix_join) free(thread);
}

static void drop_warning(void *user, const char *text) {
    (void)user;
    (void)text;
}

#ifdef ST_BROWSER /* browsers have no standard error */

void st_host_print_warnings(st_host *resolved) { (void)resolved; }

#else

/* One write keeps the lines of several threads apart. It also avoids stdio's streams, which an R package must not refer to. */
static void print_warning(void *user, const char *text) {
    char line[1024];
    const int length = snprintf(line, sizeof line, "spiraltorch: warning: %.1000s\n", text);
    (void)user;
    if (length > 0 && write(STDERR_FILENO, line, (unsigned)length) < 0) return; /* there is nowhere to report that */
}

void st_host_print_warnings(st_host *resolved) {
    if (resolved->warn == drop_warning) resolved->warn = print_warning;
}

#endif

st_status st_host_resolve(const st_host *host, st_host *resolved) {
    st_host own = {.struct_size = sizeof own};
    const st_status status = host == NULL ? ST_OK : ST_READ_STRUCT(st_host, &own, host, "host");
    if (status != ST_OK) return status;
    if ((own.start_thread == NULL) != (own.join_thread == NULL))
        return st_fail(ST_E_ARGUMENT, "host.start_thread and host.join_thread: give both, or neither");
    *resolved = own;
    if (resolved->reallocate == NULL) resolved->reallocate = libc_reallocate;
    if (resolved->start_thread == NULL) {
        resolved->start_thread = posix_start;
        resolved->join_thread = posix_join;
    }
    if (resolved->warn == NULL) resolved->warn = drop_warning;
    return ST_OK;
}

/* With pages of 4 KiB, the page faults of a large block can take longer than the work on it. */
static void request_huge_pages(char *block, size_t size) {
#if defined(__linux__) && defined(MADV_HUGEPAGE)
    const size_t huge_page = (size_t)2 << 20;
    if (size < 2 * huge_page) return; /* a smaller block may contain no aligned huge page */
    const size_t skip = -(uintptr_t)block % huge_page;
    (void)madvise(block + skip, (size - skip) / huge_page * huge_page, MADV_HUGEPAGE);
#else
    (void)block, (void)size;
#endif
}

void *st_allocate(const st_host *host, size_t size) {
    if (size == 0) return NULL;
    void *block = host->reallocate(host->user, NULL, 0, size);
    if (block != NULL && host->reallocate == libc_reallocate) request_huge_pages(block, size);
    return block;
}

void *st_allocate_zeroed(const st_host *host, size_t size) {
    void *pointer = st_allocate(host, size);
    if (pointer != NULL) memset(pointer, 0, size);
    return pointer;
}

void st_release(const st_host *host, void *pointer, size_t size) {
    if (pointer != NULL) host->reallocate(host->user, pointer, size, 0);
}

void st_discard_pages(const st_host *host, void *part, size_t size) {
#ifdef __linux__
    const size_t page = (size_t)sysconf(_SC_PAGESIZE), skip = (page - (uintptr_t)part % page) % page;
    if (host->reallocate == libc_reallocate && part != NULL && size >= skip + page)
        (void)madvise((char *)part + skip, (size - skip) / page * page, MADV_DONTNEED);
#else
    (void)host, (void)part, (void)size;
#endif
}

void st_release_pages(const st_host *host, void *pointer, size_t size) {
    st_discard_pages(host, pointer, size);
    st_release(host, pointer, size);
}

st_status st_grow(const st_host *host, void **pointer, size_t *size, size_t needed) {
    if (needed <= *size) return ST_OK;
    size_t target = *size < 256 ? 256 : *size;
    while (target < needed) {
        if (target > SIZE_MAX / 2) return st_fail(ST_E_MEMORY, "no memory for %zu bytes", needed);
        target *= 2;
    }
    void *grown = host->reallocate(host->user, *pointer, *size, target);
    if (grown == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu bytes", target);
    *pointer = grown;
    *size = target;
    return ST_OK;
}
