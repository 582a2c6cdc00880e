/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* adapter.h - included before every test, so that tests for a native build need no change. The library is compiled without it. */
#ifndef ST_TEST_WASM_ADAPTER_H
#define ST_TEST_WASM_ADAPTER_H

/* WASI's header makes these an error. As undefined functions, they skip the test that calls them. */
#include <pthread.h>
#undef pthread_create
#undef pthread_join
#define pthread_create st_test_threads
#define pthread_join(thread, result) ((void)(thread), 0)
int st_test_threads(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *), void *argument);

/* With one thread and no other process, CPU time is elapsed time. */
#define CLOCK_PROCESS_CPUTIME_ID CLOCK_MONOTONIC
#define CLOCK_THREAD_CPUTIME_ID CLOCK_MONOTONIC

#endif
