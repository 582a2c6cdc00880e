/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * pool.c - worker threads that sleep between calls; one call at a time has them, any other runs on its own thread.
 *
 * All that opens, enters, leaves and closes a call is one word, the gate; the mutex is for going to sleep and for waking.
 *
 * The pool shares the machine with other threads, so it takes no CPU time that does not shorten a call:
 * - A worker watches the gate before it sleeps only where another call is likely to follow soon (pacing.h).
 * - The caller wakes two sleepers, and each of them two more if items are left. So their number grows with the length of the call.
 * - A worker that is preempted again and again backs off: it naps, and joins only calls that outlast a nap.
 *
 * Where the host has a job system, its threads do what the pool's own would: each of its tasks is one worker number. It may run them in any
 * order or one after the other, since whoever begins takes over what others have not begun.
 *
 * A child of fork has none of the threads, and what they were about to do stands still in the gate, the counts and the mutex. The
 * first call there makes all of it anew; destroying waits for nobody.
 */
#define _GNU_SOURCE /* sched_yield and clock_gettime */
#include "base/pool.h"

#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <string.h>

#include "base/cancellation.h"
#include "base/clock.h"
#include "base/fail.h"
#include "base/fast_paths.h"
#include "base/fork_detection.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/pacing.h"
#include "base/processor.h"
#include "base/sleeper.h"

/* A thread watches first without a pause for others, then between yields, up to ST_SPIN_NS. */
enum { WATCH_ALONE_NS = 20000, PAUSES = 8 };

/* Sleepers that one thread wakes; and a nap, which is about a time slice: a call that lasts longer can afford to lose one. */
enum { FAN_OUT = 2, NAP_NS = 2000000 };

/* The gate's fields. A call is told from the ones before by its number, which may come round: it only keeps a worker from
 * entering a call twice. */
#define FIELD ((uint64_t)0x1fff)
enum { INSIDE = 0, ENTERED = 13, PLACES = 26, NUMBER = 42 };
#define ONE_INSIDE ((uint64_t)1 << INSIDE)   /* workers inside the call */
#define ONE_ENTERED ((uint64_t)1 << ENTERED) /* workers that have entered it */
#define ONE_PLACE ((uint64_t)1 << PLACES)    /* workers that may */
#define OPEN ((uint64_t)1 << 39)             /* more may enter */
#define STOPPING ((uint64_t)1 << 40)
#define IN_BURST ((uint64_t)1 << 41) /* another call is likely to follow soon */
enum { MOST_THREADS = 4096 }; /* what the fields hold */

#define RENEWING UINT32_MAX /* a thread is making the pool anew */

/* Apart, so that what one thread writes often is not in a cache line that others read. */
enum { LINE = 64 };

struct worker {
    st_pool *pool;
    void *thread;
    /* The run of units that a worker number has left, whichever thread holds it: first in the upper half, end in the lower. */
    _Atomic uint64_t run;
    char apart_too[LINE];
    pthread_cond_t wake; /* a new call, or the end */
    struct worker *next; /* in the stack of sleepers; this and is_asleep are guarded by the pool's mutex */
    int is_asleep;
    st_sleeper sleeper;  /* the thread's own, except while it sleeps */
    st_backoff backoff;
    int64_t awake_since; /* or since the time that it lost was last read */
    char apart[LINE];
};

struct st_pool {
    st_host host;
    int32_t threads, started; /* threads that run; only the caller that holds `taken` changes it and the next three */
    int warned;
    st_bursts bursts;
    int64_t idle_since; /* the end of the last call */
    atomic_int watches; /* whether each thread has a CPU of its own to watch from */
    atomic_flag taken;  /* a call has the workers */
    _Atomic uint32_t forks; /* st_forks() where its threads are; RENEWING */
    char apart[LINE];

    _Atomic uint64_t gate;
    void (*work)(void *argument, int64_t item, int32_t worker);
    void *argument;
    int64_t items, unit; /* unit: items handed out as one, so that runs of units fit in 32 bits */
    int32_t workers;
    st_stoppable *call; /* what may stop the work; NULL: all of it is done */
    st_path_log *paths; /* the caller's, or NULL */
    char apart_too[LINE];

    atomic_int awake;         /* workers that will see the gate soon: they neither sleep nor nap */
    atomic_int sleepers;      /* workers that sleep, or will unless a call is open */
    atomic_int caller_sleeps; /* or will, unless the last worker is out */
    pthread_mutex_t mutex;
    struct worker *asleep; /* a stack, so that the worker with the warmest cache is woken first */
    pthread_cond_t done; /* to the caller: the last worker left the call */

    struct worker members[]; /* members[i] starts thread i, and has the run of worker number i */
};

static size_t pool_bytes(int32_t threads) { return sizeof(st_pool) + (size_t)threads * sizeof(struct worker); }

/* ---- runs of units ---------------------------------------------------------------------------------------------- */

static uint64_t run_of(uint32_t first, uint32_t end) { return (uint64_t)first << 32 | end; }
static uint32_t first_of(uint64_t run) { return (uint32_t)(run >> 32); }
static uint32_t end_of(uint64_t run) { return (uint32_t)run; }

static void do_units(st_pool *pool, int32_t worker, uint32_t unit) {
    const int64_t first = (int64_t)unit * pool->unit, left = pool->items - first;
    const int64_t end = first + (left < pool->unit ? left : pool->unit);
    for (int64_t item = first; item < end; item++) pool->work(pool->argument, item, worker);
}

/*
 * Takes units one by one from the front of the worker's own run. Nobody else enlarges a run, and units that were taken never
 * come back, so a run seen before and seen again has not changed meanwhile. Returns 0 where the call was stopped.
 */
static int do_own_run(st_pool *pool, int32_t worker) {
    _Atomic uint64_t *own = &pool->members[worker].run;
    uint64_t run = atomic_load(own);
    while (first_of(run) < end_of(run)) {
        if (!atomic_compare_exchange_weak(own, &run, run_of(first_of(run) + 1, end_of(run)))) continue;
        do_units(pool, worker, first_of(run));
        if (pool->call != NULL && st_is_stopped()) return 0;
        run = atomic_load(own);
    }
    return 1;
}

/* Takes over the later half of what another has left. */
static int take_over(st_pool *pool, int32_t worker) {
    for (int32_t i = 1; i < pool->workers; i++) {
        _Atomic uint64_t *other = &pool->members[(worker + i) % pool->workers].run;
        uint64_t run = atomic_load(other);
        while (first_of(run) < end_of(run)) {
            const uint32_t middle = first_of(run) + (end_of(run) - first_of(run)) / 2;
            if (!atomic_compare_exchange_weak(other, &run, run_of(first_of(run), middle))) continue;
            atomic_store(&pool->members[worker].run, run_of(middle, end_of(run)));
            return 1;
        }
    }
    return 0;
}

static void do_runs(st_pool *pool, int32_t worker) {
    while (do_own_run(pool, worker) && take_over(pool, worker)) continue;
}

/* On another thread than the caller's. */
static void do_runs_elsewhere(st_pool *pool, int32_t worker, int asks) {
    const st_working_for before = st_work_for((st_working_for){pool->call, asks});
    st_path_log *const own_paths = ST_HAS_PATH_LOGS ? st_swap_path_log(pool->paths) : NULL;
    do_runs(pool, worker);
    if (ST_HAS_PATH_LOGS) st_swap_path_log(own_paths);
    st_work_for(before);
}

/* Gives each worker number an equal run of units. */
static void share_out(st_pool *pool, int32_t workers, int64_t items) {
    pool->unit = items / UINT32_MAX + 1;
    const int64_t units = (items - 1) / pool->unit + 1;
    int64_t end = 0;
    for (int32_t i = 0; i < workers; i++) {
        const int64_t first = end;
        end += units / workers + (i < units % workers);
        atomic_store_explicit(&pool->members[i].run, run_of((uint32_t)first, (uint32_t)end), memory_order_relaxed);
    }
}

/* ---- watching --------------------------------------------------------------------------------------------------- */

static void pause_briefly(void) {
#if defined(__x86_64__) || defined(__i386__)
    __builtin_ia32_pause();
#elif defined(__aarch64__)
    __asm__ __volatile__("isb"); /* `yield` is no pause at all on most cores */
#endif
}

/* Waits, bounded, until the gate shows what is waited for. */
static void watch(st_pool *pool, int (*shows)(uint64_t gate, uint64_t number), uint64_t number) {
    if (!atomic_load_explicit(&pool->watches, memory_order_relaxed)) return;
    const int64_t start = st_clock_ns();
    for (;;) {
        for (int i = 0; i < PAUSES; i++) {
            if (shows(atomic_load(&pool->gate), number)) return;
            pause_briefly();
        }
        const int64_t waited = st_clock_ns() - start;
        if (waited > ST_SPIN_NS) return;
        if (waited > WATCH_ALONE_NS) sched_yield();
    }
}

static int has_place(uint64_t gate, uint64_t number) {
    return (gate & OPEN) && gate >> NUMBER != number && (gate >> ENTERED & FIELD) < (gate >> PLACES & FIELD);
}

static int calls(uint64_t gate, uint64_t number) { return (gate & STOPPING) || has_place(gate, number); }

static int is_empty(uint64_t gate, uint64_t number) {
    (void)number;
    return (gate >> INSIDE & FIELD) == 0;
}

/* ---- workers ---------------------------------------------------------------------------------------------------- */

/* Returns 0 if nobody sleeps. The signal comes after the mutex is free, so that the sleeper does not block on it at once. */
static int wake_one(st_pool *pool, int makes_way) {
    pthread_mutex_lock(&pool->mutex);
    struct worker *member = pool->asleep;
    if (member != NULL) {
        pool->asleep = member->next;
        member->is_asleep = 0;
        atomic_fetch_sub(&pool->sleepers, 1);
        atomic_fetch_add(&pool->awake, 1);
        if (makes_way) st_sleeper_make_way(&member->sleeper);
    }
    pthread_mutex_unlock(&pool->mutex);
    if (member != NULL) pthread_cond_signal(&member->wake);
    return member != NULL;
}

/* Wakes up to FAN_OUT sleepers, if the open call has places and units for more workers than are awake. */
static void wake_sleepers(st_pool *pool, int makes_way) {
    if (atomic_load(&pool->sleepers) == 0) return;
    const uint64_t gate = atomic_load(&pool->gate);
    const int32_t places = (int32_t)(gate >> PLACES & FIELD), awake = atomic_load(&pool->awake);
    if (!(gate & OPEN) || awake >= places) return;
    int64_t wanted = (int64_t)(gate >> INSIDE & FIELD);
    for (int32_t i = places; i >= 0 && wanted < awake + FAN_OUT; i--) {
        const uint64_t run = atomic_load(&pool->members[i].run);
        wanted += end_of(run) - first_of(run);
    }
    for (int32_t count = awake; count < awake + FAN_OUT && count < places && count < wanted; count++)
        if (!wake_one(pool, makes_way)) return;
}

/* Records the time that the worker has lost to other threads. With more threads than CPUs, that is what the user asked for. */
static void note_stalls(struct worker *self, int64_t now) {
    const int64_t elapsed = now - self->awake_since;
    if (atomic_load_explicit(&self->pool->watches, memory_order_relaxed))
        st_backoff_record(&self->backoff, now, elapsed, st_sleeper_lost_ns(&self->sleeper, elapsed));
    self->awake_since = now;
}

/*
 * A sleeper counts itself before it looks at the gate a last time, and a caller opens the gate before it looks at the counts:
 * one of them sees the other. The same holds for the caller that waits for the last worker.
 */
static void sleep_until_woken(struct worker *self, uint64_t number) {
    st_pool *pool = self->pool;
    note_stalls(self, st_clock_ns());
    pthread_mutex_lock(&pool->mutex);
    atomic_fetch_sub(&pool->awake, 1);
    atomic_fetch_add(&pool->sleepers, 1);
    if (calls(atomic_load(&pool->gate), number)) {
        atomic_fetch_sub(&pool->sleepers, 1);
        atomic_fetch_add(&pool->awake, 1);
    } else {
        self->next = pool->asleep;
        pool->asleep = self;
        self->is_asleep = 1;
        while (self->is_asleep) pthread_cond_wait(&self->wake, &pool->mutex);
    }
    pthread_mutex_unlock(&pool->mutex);
    st_sleeper_resume(&self->sleeper);
    self->awake_since = st_clock_ns();
}

/* Naps until the period ends or a whole nap passes without a new call: then the last one is long, or the pool is idle. */
static void back_off(struct worker *self) {
    st_pool *pool = self->pool;
    atomic_fetch_sub(&pool->awake, 1);
    wake_sleepers(pool, 0); /* another may have a CPU to itself */
    uint64_t before, gate = atomic_load(&pool->gate);
    do {
        before = gate;
        st_sleeper_nap(NAP_NS);
        gate = atomic_load(&pool->gate);
    } while (gate >> NUMBER != before >> NUMBER && st_clock_ns() < self->backoff.until);
    atomic_fetch_add(&pool->awake, 1);
    (void)st_sleeper_lost_ns(&self->sleeper, 0);
    self->awake_since = st_clock_ns();
}

/* Enters the open call and returns the worker number, or 0 where there is no place. */
static int32_t enter(st_pool *pool, uint64_t *number) {
    uint64_t gate = atomic_load(&pool->gate);
    while (has_place(gate, *number)) {
        if (!atomic_compare_exchange_weak(&pool->gate, &gate, gate + ONE_INSIDE + ONE_ENTERED)) continue;
        *number = gate >> NUMBER;
        return (int32_t)(gate >> ENTERED & FIELD) + 1;
    }
    return 0;
}

static void leave(st_pool *pool) {
    const uint64_t gate = atomic_fetch_sub(&pool->gate, ONE_INSIDE) - ONE_INSIDE;
    if (!is_empty(gate, 0) || !atomic_load(&pool->caller_sleeps)) return;
    pthread_mutex_lock(&pool->mutex);
    pthread_cond_signal(&pool->done);
    pthread_mutex_unlock(&pool->mutex);
}

static void worker_main(void *argument) {
    ST_PLAIN_FLOATS;
    struct worker *self = argument;
    st_pool *pool = self->pool;
    uint64_t number = UINT64_MAX; /* of the last call entered: none */
    int is_called = 0;            /* since it last watched, be it too late */
    st_sleeper_init(&self->sleeper);
    self->awake_since = st_clock_ns();
    while (!(atomic_load(&pool->gate) & STOPPING)) {
        const int64_t now = st_clock_ns();
        if (now - self->awake_since > ST_MIN_STALL_NS) note_stalls(self, now);
        const int backs_off = now < self->backoff.until;
        if (backs_off) back_off(self);
        const int32_t worker = enter(pool, &number);
        if (worker > 0) {
            wake_sleepers(pool, 0);
            do_runs_elsewhere(pool, worker, 0);
            leave(pool);
            is_called = 1;
        } else if (is_called && !backs_off && (atomic_load(&pool->gate) & IN_BURST)) {
            watch(pool, calls, number);
            is_called = 0;
        } else {
            sleep_until_woken(self, number);
            is_called = 1;
        }
    }
}

/* ---- the pool --------------------------------------------------------------------------------------------------- */

/* Everything that calls and threads change. */
static void begin(st_pool *pool) {
    pool->started = 0;
    pool->bursts = ST_NO_BURSTS;
    pool->idle_since = 0;
    pool->asleep = NULL;
    atomic_flag_clear(&pool->taken);
    atomic_init(&pool->watches, 0);
    atomic_init(&pool->gate, 0);
    atomic_init(&pool->awake, 0);
    atomic_init(&pool->sleepers, 0);
    atomic_init(&pool->caller_sleeps, 0);
    for (int32_t i = 0; i < pool->threads; i++) {
        atomic_init(&pool->members[i].run, 0);
        pool->members[i].backoff = (st_backoff){0};
        pthread_cond_init(&pool->members[i].wake, NULL);
    }
    pthread_mutex_init(&pool->mutex, NULL);
    pthread_cond_init(&pool->done, NULL);
}

st_status st_pool_create(const st_host *host, int32_t threads, st_pool **out) {
    if (threads < 1) threads = 1;
    if (threads > MOST_THREADS) threads = MOST_THREADS;
    st_pool *pool = st_allocate_zeroed(host, pool_bytes(threads));
    if (pool == NULL) return st_fail(ST_E_MEMORY, "no memory for a pool of %d threads", threads);
    pool->host = *host;
    pool->threads = threads;
    atomic_init(&pool->forks, st_forks());
    begin(pool);
    *out = pool;
    return ST_OK;
}

static void stop_threads(st_pool *pool) {
    atomic_fetch_or(&pool->gate, STOPPING);
    while (wake_one(pool, 0)) continue;
    for (int32_t i = 0; i < pool->started; i++) pool->host.join_thread(pool->host.user, pool->members[i].thread);
    pthread_cond_destroy(&pool->done);
    for (int32_t i = 0; i < pool->threads; i++) pthread_cond_destroy(&pool->members[i].wake);
    pthread_mutex_destroy(&pool->mutex);
}

/* Where the threads are a parent's. The mutex and the conditions have nothing to free, and may be in use for ever. */
static void forget_threads(st_pool *pool) {
    for (int32_t i = 0; i < pool->started; i++) st_forget_thread(&pool->host, pool->members[i].thread);
}

void st_pool_destroy(st_pool *pool) {
    if (pool == NULL) return;
    if (atomic_load(&pool->forks) == st_forks())
        stop_threads(pool);
    else
        forget_threads(pool);
    const st_host host = pool->host;
    st_release(&host, pool, pool_bytes(pool->threads));
}

/* Whether the pool is this process's own. In a child one thread makes it so, and meanwhile others go on alone. */
static int is_ours(st_pool *pool) {
    uint32_t forks = atomic_load_explicit(&pool->forks, memory_order_acquire);
    if (forks == st_forks()) return 1;
    if (forks == RENEWING || !atomic_compare_exchange_strong(&pool->forks, &forks, RENEWING)) return 0;
    forget_threads(pool);
    begin(pool);
    atomic_store_explicit(&pool->forks, st_forks(), memory_order_release);
    return 1;
}

static void start_threads(st_pool *pool, int32_t wanted) {
    if (pool->started == 0) {
        st_processor processor;
        st_processor_detect(&processor);
        atomic_store(&pool->watches, pool->threads <= processor.cpus);
    }
    while (pool->started < wanted) {
        struct worker *member = &pool->members[pool->started];
        member->pool = pool;
        if (pool->host.start_thread(pool->host.user, &member->thread, worker_main, member) != 0) {
            if (!pool->warned) pool->host.warn(pool->host.user, "a worker thread cannot be started; continuing with fewer");
            pool->warned = 1;
            return;
        }
        pool->started++;
        atomic_fetch_add(&pool->awake, 1); /* it may have gone to sleep already, but no call is open */
    }
}

/*
 * Waits a little, and then asks whether to go on, without the mutex: who is asked may do anything. Returns 0, still without it, in a child of
 * a fork that it did: nobody is there to wait for.
 */
static int wait_and_ask(st_pool *pool) {
    enum { PERIOD_NS = 50000000, SECOND_NS = 1000000000 };
    struct timespec until;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_nsec += PERIOD_NS;
    until.tv_sec += until.tv_nsec / SECOND_NS;
    until.tv_nsec %= SECOND_NS;
    if (pthread_cond_timedwait(&pool->done, &pool->mutex, &until) == 0) return 1;
    pthread_mutex_unlock(&pool->mutex);
    (void)st_is_stopped();
    if (atomic_load(&pool->forks) != st_forks()) return 0;
    pthread_mutex_lock(&pool->mutex);
    return 1;
}

static void wait_for_workers(st_pool *pool) {
    if (atomic_load(&pool->forks) != st_forks()) return; /* it was asked before */
    if (is_empty(atomic_fetch_and(&pool->gate, ~OPEN), 0)) return;
    watch(pool, is_empty, 0);
    if (is_empty(atomic_load(&pool->gate), 0)) return;
    pthread_mutex_lock(&pool->mutex);
    atomic_store(&pool->caller_sleeps, 1);
    while (!is_empty(atomic_load(&pool->gate), 0)) {
        if (pool->call == NULL)
            pthread_cond_wait(&pool->done, &pool->mutex);
        else if (!wait_and_ask(pool))
            return;
    }
    atomic_store(&pool->caller_sleeps, 0);
    pthread_mutex_unlock(&pool->mutex);
}

/* ---- calls ------------------------------------------------------------------------------------------------------ */

/* On the pool's own threads. */
static void run_on_threads(st_pool *pool, int32_t workers) {
    if (pool->started < workers - 1) start_threads(pool, workers - 1);
    const uint64_t in_burst = st_bursts_predict(&pool->bursts, st_clock_ns() - pool->idle_since) ? IN_BURST : 0;
    /* The call before is closed and empty, and nobody else opens one, so the gate is this thread's to write. */
    const uint64_t number = (atomic_load(&pool->gate) >> NUMBER) + 1;
    atomic_store(&pool->gate, number << NUMBER | in_burst | OPEN | (uint64_t)(workers - 1) * ONE_PLACE);
    wake_sleepers(pool, atomic_load_explicit(&pool->watches, memory_order_relaxed));
    do_runs(pool, 0);
    wait_for_workers(pool);
    pool->idle_since = st_clock_ns();
}

static void do_task(void *argument, int64_t number) {
    ST_PLAIN_FLOATS;
    do_runs_elsewhere(argument, (int32_t)number, 1);
}

/*
 * On the host's. Meanwhile it may have this thread do jobs that have nothing to do with the call. One that is being cancelled may leave tasks
 * out; their work is done here.
 */
static void run_on_host(st_pool *pool, int32_t workers) {
    const st_working_for before = st_work_for((st_working_for){NULL, 0});
    pool->host.parallel_for(pool->host.user, workers, do_task, pool);
    do_task(pool, 0);
    st_work_for(before);
}

static int run_alone(int64_t items, void (*work)(void *argument, int64_t item, int32_t worker), void *argument, int is_stoppable) {
    for (int64_t item = 0; item < items; item++) {
        work(argument, item, 0);
        if (is_stoppable && st_is_stopped()) return 0;
    }
    return 1;
}

/* call: what may stop the work, or NULL. pool: NULL likewise, for the caller's thread alone. */
static int run(st_pool *pool, int32_t workers, int64_t items, void (*work)(void *argument, int64_t item, int32_t worker), void *argument,
               st_stoppable *call) {
    if (pool == NULL) return run_alone(items, work, argument, call != NULL);
    if (workers > pool->threads) workers = pool->threads;
    if (workers > items) workers = (int32_t)items;
    if (workers <= 1 || !is_ours(pool) || atomic_flag_test_and_set_explicit(&pool->taken, memory_order_acquire))
        return run_alone(items, work, argument, call != NULL);
    pool->work = work;
    pool->argument = argument;
    pool->items = items;
    pool->workers = workers;
    pool->call = call;
    if (ST_HAS_PATH_LOGS) pool->paths = st_current_path_log();
    share_out(pool, workers, items);
    if (pool->host.parallel_for != NULL)
        run_on_host(pool, workers);
    else
        run_on_threads(pool, workers);
    atomic_flag_clear_explicit(&pool->taken, memory_order_release);
    return call == NULL || !st_is_stopped();
}

void st_pool_run(st_pool *pool, int32_t workers, int64_t items, void (*work)(void *argument, int64_t item, int32_t worker),
                 void *argument) {
    (void)run(pool, workers, items, work, argument, NULL);
}

int st_pool_run_stoppable(st_pool *pool, int32_t workers, int64_t items, void (*work)(void *argument, int64_t item, int32_t worker),
                          void *argument) {
    return run(pool, workers, items, work, argument, st_works_for().call);
}
