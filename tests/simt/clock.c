/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * clock.c - the time between two events. By default it is the host's time for the kernels between them.
 *
 * ST_SIMT_CLOCK=NAME makes a device with another favorite: the time is 10 us if a kernel whose name begins with NAME ran, and else 20 us,
 * with noise of up to 20 % either way. With NAME/OTHER, the favorite is OTHER while the cache is warm. With NAME+, a sort of whole rows
 * takes 80 us, so that any family beats it.
 */
#include <stdlib.h>
#include <string.h>

#include "block.h"
#include "stand_in.h"

static bool is_warm, started_warm;

void evict_cache(void) { is_warm = false; }
void start_timing(void) { started_warm = is_warm; }

static bool is_favored(const char *kernel) {
    const char *name = getenv("ST_SIMT_CLOCK");
    if (name == NULL) return false;
    if (started_warm && strchr(name, '/') != NULL) name = strchr(name, '/') + 1;
    return strncmp(kernel + strlen("st_"), name, strcspn(name, "/+")) == 0;
}

static struct progress progress;

void count_kernel(const char *name, double ns) {
    progress.favored += is_favored(name);
    progress.sorts += strcmp(name, "st_bitonic") == 0 || strcmp(name, "st_room_bitonic") == 0;
    progress.ns += ns;
    is_warm = true;
}

struct progress progress_so_far(void) { return progress; }

double elapsed_ns(struct progress interval) {
    const char *const clock = getenv("ST_SIMT_CLOCK");
    if (clock == NULL) return interval.ns;
    const double others_ns = interval.sorts > 0 && strchr(clock, '+') != NULL ? 80e3 : 20e3;
    return (interval.favored > 0 ? 10e3 : others_ns) * (0.8 + 0.4e-6 * simt_random_below(1000000));
}
