/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* count_sigpending.c - for LD_PRELOAD: at exit, prints how often the main thread has called sigpending. */
#define _GNU_SOURCE /* RTLD_NEXT */
#include <dlfcn.h>
#include <signal.h>
#include <stdio.h>

static _Thread_local long calls;

int sigpending(sigset_t *set) {
    int (*original)(sigset_t *);
    *(void **)&original = dlsym(RTLD_NEXT, "sigpending");

    calls++;
    return original(set);
}

__attribute__((destructor)) static void print_calls(void) { fprintf(stderr, "%ld\n", calls); }
