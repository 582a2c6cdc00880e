/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* random_seed.c - st_fresh_seed: a seed from the operating system's random source, or from the clock if there is none. */
#define _GNU_SOURCE /* syscall */
#include <stdatomic.h>
#include <time.h>
#ifdef __linux__
#include <sys/syscall.h>
#include <unistd.h>
#elif !defined(_WIN32)
#include <sys/random.h>
#endif

#include "base/philox.h"
#include "spiraltorch/sample.h"

/* The system's random bits; 0 where it has none. glibc has a function for them from 2.25 on alone, and wheels run from 2.17 on. */
static int read_random(uint64_t *bits) {
#ifdef __linux__
    return syscall(SYS_getrandom, bits, sizeof *bits, 0) == (long)sizeof *bits;
#else
    return getentropy(bits, sizeof *bits) == 0;
#endif
}

uint64_t st_fresh_seed(void) {
    static _Atomic uint64_t calls;
    uint64_t seed;
    if (read_random(&seed)) return seed;
    struct timespec now;
    uint32_t random[4];
    clock_gettime(CLOCK_REALTIME, &now);
    st_philox((uint64_t)now.tv_nsec, (uint64_t)now.tv_sec, atomic_fetch_add(&calls, 1), random);
    return (uint64_t)random[0] << 32 | random[1];
}
