/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* counting_driver.h - the named counters of the counting driver. Threads that compile use them too. */
#ifndef ST_TEST_COUNTING_DRIVER_H
#define ST_TEST_COUNTING_DRIVER_H

#include <stddef.h>
#include <stdint.h>

#pragma GCC visibility push(default)
/* Returns the counter of a name, which must be a string constant. */
uint64_t *counting_counter(const char *name);
/* Returns the name of the n-th counter and moves its count to *count, or returns NULL if there are no more. */
const char *counting_take(size_t n, uint64_t *count);
#pragma GCC visibility pop

/* Each place looks its counter up once, so that counting adds nothing to the host times that are measured. */
#define ADD(name, amount)                                                                                                                  \
    do {                                                                                                                                   \
        static uint64_t *_Atomic counter;                                                                                                  \
        if (counter == NULL) counter = counting_counter(name);                                                                             \
        __atomic_fetch_add(counter, (amount), __ATOMIC_RELAXED);                                                                           \
    } while (0)

#endif
