/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* locks.c - the contended path of the locks in locks.h. */
#define _GNU_SOURCE /* nanosleep */
#include "autograd/locks.h"

#include <sched.h>
#include <time.h>

enum { SPINS = 128, YIELDS = 256, SLEEP_NANOSECONDS = 50000 };

int st_lock_try(st_lock *lock, uint64_t token) {
    uint64_t owner = atomic_load_explicit(lock, memory_order_relaxed);
    if (owner == token) return 1;
    const int is_free = owner == 0 || owner >> ST_LOCK_FORK_SHIFT != token >> ST_LOCK_FORK_SHIFT;
    return is_free && atomic_compare_exchange_strong_explicit(lock, &owner, token, memory_order_acquire, memory_order_relaxed);
}

int st_lock_wait(st_lock *lock, uint64_t token) {
    if (atomic_load_explicit(lock, memory_order_relaxed) == token) return 0;
    /* The arena is held for nanoseconds, but a gradient for the length of a kernel. */
    for (int attempts = 0; !st_lock_try(lock, token); attempts += attempts < YIELDS) {
        if (attempts == YIELDS)
            nanosleep(&(struct timespec){.tv_nsec = SLEEP_NANOSECONDS}, NULL);
        else if (attempts >= SPINS)
            sched_yield();
    }
    return 1;
}
