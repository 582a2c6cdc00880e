/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * macos_signals.c - sends itself the signal of a given number while it waits, as the CLI does for a pipe. It is linked with interrupt.c,
 * and has macOS's sigpending, which shows a signal that all threads block only to the main thread.
 */
#define _GNU_SOURCE /* RTLD_NEXT */
#include <dlfcn.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "support/interrupt.h"

static pthread_t main_thread;

int sigpending(sigset_t *set) {
    if (!pthread_equal(pthread_self(), main_thread)) return sigemptyset(set);

    int (*original)(sigset_t *);
    *(void **)&original = dlsym(RTLD_NEXT, "sigpending");
    return original(set);
}

int main(int count, char **arguments) {
    if (count != 2) return 2;
    main_thread = pthread_self();
    st_interrupt_handle();
    st_interrupt_watch();

    st_interrupt_wait_begin();
    kill(getpid(), (int)strtol(arguments[1], NULL, 10));
    for (;;) pause();
}
