/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* cancellation.c - cooperative cancellation; see cancellation.h. */
#define _GNU_SOURCE /* clock_gettime */
#include "base/cancellation.h"

#include "base/clock.h"
#include "base/fail.h"
#include "base/fork_detection.h"

enum { PERIOD_NS = 100000000 };

static _Thread_local st_working_for here;

st_working_for st_works_for(void) { return here; }

st_working_for st_work_for(st_working_for next) {
    const st_working_for before = here;
    here = next;
    return before;
}

void st_stoppable_begin(st_stoppable *call, const st_stops *stops) {
    call->whole = here.call;
    if (here.call != NULL || stops->ask == NULL) return;
    call->whole = call;
    call->stops = *stops;
    atomic_init(&call->due_ns, 0);
    atomic_init(&call->is_stopped, 0);
    here = (st_working_for){call, 1};
}

st_status st_stoppable_end(const st_stoppable *call, st_status status) {
    if (call->whole == NULL) return status;
    if (call->whole == call) here = (st_working_for){NULL, 0};
    return atomic_load(&call->whole->is_stopped) ? st_stopped() : status;
}

/*
 * A function of the program's may call this library again, or, on threads of a host's, others may ask meanwhile. Where it forks, the child
 * comes back as well, without the threads that have the rest of the work: there the call ends.
 */
static void ask(st_stoppable *call) {
    const int64_t now = st_clock_coarse_ns();
    int64_t due = atomic_load_explicit(&call->due_ns, memory_order_relaxed);
    if (due == 0) atomic_compare_exchange_strong(&call->due_ns, &due, now + PERIOD_NS);
    if (due == 0 || now < due || !atomic_compare_exchange_strong(&call->due_ns, &due, INT64_MAX)) return;
    const st_working_for before = st_work_for((st_working_for){NULL, 0});
    const uint32_t forks = st_forks();
    if (call->stops.ask(call->stops.user) != 0 || st_forks() != forks) atomic_store(&call->is_stopped, 1);
    here = before;
    atomic_store(&call->due_ns, st_clock_coarse_ns() + PERIOD_NS);
}

int st_is_stopped(void) {
    st_stoppable *call = here.call;
    if (call == NULL) return 0;
    if (here.asks && !atomic_load_explicit(&call->is_stopped, memory_order_relaxed)) ask(call);
    return atomic_load_explicit(&call->is_stopped, memory_order_relaxed);
}

st_status st_stopped(void) { return st_fail(ST_E_STATE, "the call was stopped by its context's options.stops callback"); }
