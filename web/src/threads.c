/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * threads.c - threads for a module with shared memory. Locks are built on atomic waits, because WASI's libc has none. Threads are
 * JavaScript workers.
 *
 * JavaScript cannot start a worker during a WebAssembly call, so it starts all workers in advance. Each runs `serve`, and sleeps there
 * until the library needs a thread. A page's main thread may not block, so it spins instead.
 */
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "exports.h"
#include "spiraltorch/host.h"

static _Thread_local int may_sleep;
static int32_t processors = 1;

/* ---- waiting ---------------------------------------------------------------------------------------------------------- */

static void wait_while(_Atomic int *word, int value) {
    while (atomic_load(word) == value)
        if (may_sleep) __builtin_wasm_memory_atomic_wait32((int *)word, value, -1);
}

static void wake(_Atomic int *word, uint32_t sleepers) { __builtin_wasm_memory_atomic_notify((int *)word, sleepers); }

/* ---- locks ------------------------------------------------------------------------------------------------------------ */

enum { FREE, HELD, AWAITED }; /* mutex states; AWAITED means held, and other threads may be waiting for it */

static _Atomic int *word_of(pthread_mutex_t *mutex) { return (_Atomic int *)mutex; }

int pthread_mutex_init(pthread_mutex_t *mutex, const pthread_mutexattr_t *attributes) {
    (void)attributes;
    atomic_init(word_of(mutex), FREE);
    return 0;
}

int pthread_mutex_destroy(pthread_mutex_t *mutex) {
    (void)mutex;
    return 0;
}

int pthread_mutex_trylock(pthread_mutex_t *mutex) {
    int state = FREE;
    return atomic_compare_exchange_strong(word_of(mutex), &state, HELD) ? 0 : EBUSY;
}

int pthread_mutex_lock(pthread_mutex_t *mutex) {
    if (pthread_mutex_trylock(mutex) == 0) return 0;
    while (atomic_exchange(word_of(mutex), AWAITED) != FREE) wait_while(word_of(mutex), AWAITED);
    return 0;
}

int pthread_mutex_unlock(pthread_mutex_t *mutex) {
    if (atomic_exchange(word_of(mutex), FREE) == AWAITED) wake(word_of(mutex), 1);
    return 0;
}

/*
 * A condition variable is a counter of signals. If a signal arrives after a waiter has unlocked the mutex but before it sleeps, the counter
 * has changed, so the waiter does not sleep, and no wakeup is lost.
 */
int pthread_cond_init(pthread_cond_t *condition, const pthread_condattr_t *attributes) {
    (void)attributes;
    atomic_init((_Atomic int *)condition, 0);
    return 0;
}

int pthread_cond_destroy(pthread_cond_t *condition) {
    (void)condition;
    return 0;
}

int pthread_cond_wait(pthread_cond_t *condition, pthread_mutex_t *mutex) {
    _Atomic int *signals = (_Atomic int *)condition;
    const int seen = atomic_load(signals);
    pthread_mutex_unlock(mutex);
    wait_while(signals, seen);
    return pthread_mutex_lock(mutex);
}

static int signal_to(pthread_cond_t *condition, uint32_t sleepers) {
    atomic_fetch_add((_Atomic int *)condition, 1);
    wake((_Atomic int *)condition, sleepers);
    return 0;
}

int pthread_cond_signal(pthread_cond_t *condition) { return signal_to(condition, 1); }

int pthread_cond_broadcast(pthread_cond_t *condition) { return signal_to(condition, UINT32_MAX); }

int pthread_once(pthread_once_t *control, void (*call)(void)) {
    enum { NEVER, RUNNING, DONE };
    _Atomic int *state = (_Atomic int *)control;
    int seen = NEVER;
    if (atomic_compare_exchange_strong(state, &seen, RUNNING)) {
        call();
        atomic_store(state, DONE);
        wake(state, UINT32_MAX);
    } else {
        wait_while(state, RUNNING);
    }
    return 0;
}

/* ---- workers ---------------------------------------------------------------------------------------------------------- */

enum { IDLE, CALLED, ENDED };   /* a worker's state */
enum { STACK_BYTES = 1 << 20 }; /* as the main thread has */

/*
 * A worker's control block. One allocation holds the worker's stack, which grows down from this struct's address, then the struct, and then
 * the worker's thread-local storage (`variables`).
 */
typedef struct web_worker {
    _Alignas(16) _Atomic int state;
    void (*main)(void *argument);
    void *argument;
    struct web_worker *next;
    char variables[];
} web_worker;

static web_worker *workers; /* the main thread's alone */

/*
 * Called once at startup, by the thread that makes all library calls. `sleeps` says whether that thread may block, which a page's main
 * thread may not. `count` is the number of processors.
 */
WEB_EXPORT(settle) void web_settle(int32_t sleeps, int32_t count) {
    may_sleep = sleeps;
    processors = count;
}

/*
 * Allocates the stack and control block for one more worker, which passes the result to `serve`. It is never freed. Returns NULL if memory
 * runs out.
 */
WEB_EXPORT(make_worker) web_worker *web_make_worker(void) {
    char *stack = malloc(STACK_BYTES + sizeof(web_worker) + __builtin_wasm_tls_size());
    if (stack == NULL) return NULL;
    web_worker *worker = (web_worker *)(stack + STACK_BYTES);
    atomic_init(&worker->state, IDLE);
    return worker;
}

/* Makes a worker available to start_thread. Call it only after the worker has started, or the library could wait for it forever. */
WEB_EXPORT(add_worker) void web_add_worker(web_worker *worker) {
    worker->next = workers;
    workers = worker;
}

/*
 * A worker's loop. It must not be inlined into web_serve, where the compiler could compute the address of a thread-local variable before
 * thread-local storage is initialized.
 */
static __attribute__((noinline)) void run_calls(web_worker *worker) {
    may_sleep = 1;
    for (;;) {
        wait_while(&worker->state, IDLE);
        worker->main(worker->argument);
        atomic_store(&worker->state, ENDED);
        wake(&worker->state, 1);
        wait_while(&worker->state, ENDED);
    }
}

/* A worker's entry point, which never returns. JavaScript must first set the worker's stack pointer to the address `worker`. */
WEB_EXPORT(serve) void web_serve(web_worker *worker) {
    extern void __wasm_init_tls(void *variables); /* the linker's */
    __wasm_init_tls(worker->variables);
    run_calls(worker);
}

/* ---- what the library asks for ---------------------------------------------------------------------------------------- */

static int32_t start_thread(void *user, void **thread, void (*main)(void *), void *argument) {
    (void)user;
    web_worker *worker = workers;
    while (worker != NULL && atomic_load(&worker->state) != IDLE) worker = worker->next;
    if (worker == NULL) return EAGAIN;
    worker->main = main;
    worker->argument = argument;
    *thread = worker;
    atomic_store(&worker->state, CALLED);
    wake(&worker->state, 1);
    return 0;
}

static void join_thread(void *user, void *thread) {
    (void)user;
    web_worker *worker = thread;
    wait_while(&worker->state, CALLED);
    atomic_store(&worker->state, IDLE);
    wake(&worker->state, 1);
}

/*
 * The library's allocator. It takes a lock, because this libc's malloc is not thread-safe. JavaScript calls malloc without the lock, which
 * is safe because no library call is running then.
 */
static void *reallocate(void *user, void *pointer, uint64_t old_size, uint64_t new_size) {
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    void *block = NULL;
    (void)user;
    (void)old_size;
    pthread_mutex_lock(&lock);
    if (new_size == 0)
        free(pointer);
    else if (new_size <= SIZE_MAX)
        block = realloc(pointer, (size_t)new_size);
    pthread_mutex_unlock(&lock);
    return block;
}

const st_host web_host = {
    .struct_size = sizeof web_host, .reallocate = reallocate, .start_thread = start_thread, .join_thread = join_thread};

/* Replaces libc's sysconf, which the library calls to get the number of processors. */
long sysconf(int name) { return name == _SC_NPROCESSORS_ONLN ? processors : -1; }
