/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* slow_sigwait.c - for LD_PRELOAD: a sigwait whose thread is descheduled just after it has taken a signal, as on a busy machine. */
#define _GNU_SOURCE /* RTLD_NEXT */
#include <dlfcn.h>
#include <signal.h>
#include <time.h>

int sigwait(const sigset_t *set, int *number) {
    int (*original)(const sigset_t *, int *);
    *(void **)&original = dlsym(RTLD_NEXT, "sigwait");

    const int status = original(set, number);
    nanosleep(&(struct timespec){.tv_nsec = 200L * 1000 * 1000}, NULL);
    return status;
}
