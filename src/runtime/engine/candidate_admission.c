/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* candidate_admission.c - compiles a GPU's candidates before their race: in parallel, and to a deadline, as each takes a second. */
#define _GNU_SOURCE /* clock.h */
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "base/clock.h"
#include "device/caps.h"
#include "engine/measuring.h"
#include "spiraltorch/parallel.h"

typedef struct admission {
    const st_tuner *tuner;
    st_trial *trial;
    const st_plan *plans;
    int32_t kept, count;
    int64_t start_ns;
    pthread_t caller; /* the only thread that may call `stops` */
    _Atomic int32_t next, is_stopped;
} admission;

/* Every kernel comes once before any comes again, each time the fastest by the model first. */
static void order_by_promise(st_plan *plans, int32_t kept, int32_t count) {
    for (int32_t next = kept; next < count; next++) {
        int32_t best = next, best_repeats = ST_RACE_MOST;
        for (int32_t i = next; i < count; i++) {
            int32_t repeats = 0;
            for (int32_t j = 0; j < next; j++) repeats += strcmp(plans[j].kernel, plans[i].kernel) == 0;
            if (repeats > best_repeats || (repeats == best_repeats && plans[i].predicted_ns >= plans[best].predicted_ns)) continue;
            best = i;
            best_repeats = repeats;
        }
        const st_plan moved = plans[next];
        plans[next] = plans[best];
        plans[best] = moved;
    }
}

/* A run compiles. Its outputs are never read, and the race meets its errors again. */
static void compile_some(void *argument, int64_t task) {
    admission *all = argument;
    double ns;
    (void)task;
    while (all->next <= all->kept || (!all->is_stopped && (double)(st_clock_ns() - all->start_ns) < all->tuner->options.admission_ns)) {
        const int32_t taken = all->next++;
        if (taken >= all->count) return;
        (void)st_trial_run(all->trial, &all->plans[taken], 1, &ns);
        if (pthread_equal(pthread_self(), all->caller) && st_tuner_is_stopped(all->tuner)) all->is_stopped = 1;
    }
}

int32_t st_admit_candidates(const st_tuner *tuner, st_trial *trial, st_plan *plans, int32_t kept, int32_t count) {
    const int32_t tasks = st_gpu_is_simt(plans[0].caps.backend) ? count : 1; /* WebGPU compiles one kernel at a time */
    admission all = {tuner, trial, plans, kept, count, st_clock_ns(), pthread_self(), 0, 0};
    order_by_promise(plans, kept, count);
    (void)st_parallel_for(tuner->context, tasks, compile_some, &all);
    return all.next < count ? all.next : count;
}
