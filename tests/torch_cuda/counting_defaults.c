/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* counting_defaults.c - the counters, and for each function that the library loads a weak definition, which counts and succeeds. */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "counting_driver.h"
#include "simt/driver.h"

enum { MAX_COUNTERS = 256 };

static struct {
    const char *name;
    uint64_t count;
} counters[MAX_COUNTERS];
static _Atomic size_t used;

uint64_t *counting_counter(const char *name) {
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&lock);
    size_t i = 0;
    while (i < used && strcmp(counters[i].name, name) != 0) i++;
    if (i == MAX_COUNTERS) abort();
    counters[i].name = name;
    if (i == used) used++;
    pthread_mutex_unlock(&lock);
    return &counters[i].count;
}

const char *counting_take(size_t n, uint64_t *count) {
    if (n >= used) return NULL;
    *count = __atomic_exchange_n(&counters[n].count, 0, __ATOMIC_RELAXED);
    return counters[n].name;
}

#define DEFAULT(result, member, symbol, hip, arguments)                                                                                    \
    __attribute__((weak, visibility("default"))) result symbol(void) {                                                                     \
        ADD(#symbol, 1);                                                                                                                   \
        return 0;                                                                                                                          \
    }
ST_CUDA_FUNCTIONS(DEFAULT)
ST_NVRTC_FUNCTIONS(DEFAULT)
ST_NVML_FUNCTIONS(DEFAULT)
DEFAULT(int, , cuGraphLaunch, , )
