/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fork_detection.c - a fork counter, incremented in the child by a pthread_atfork handler. */
#include "base/fork_detection.h"

#include <pthread.h>
#include <stdatomic.h>

static _Atomic uint32_t forks;
static pthread_once_t counting = PTHREAD_ONCE_INIT;

static _Thread_local char this_thread;
static const void *forking_thread; /* written only while the child has one thread */

static void count(void) {
    forking_thread = &this_thread;
    atomic_fetch_add_explicit(&forks, 1, memory_order_relaxed);
}

/* Registers the handler. That can fail only for lack of memory, in which case forks go undetected. */
static void begin_counting(void) { (void)pthread_atfork(NULL, NULL, count); }

uint32_t st_forks(void) {
    pthread_once(&counting, begin_counting);
    return atomic_load_explicit(&forks, memory_order_relaxed);
}

const void *st_this_thread(void) { return &this_thread; }

const void *st_forking_thread(void) { return forking_thread; }
