/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* workers.c - worker threads for stages, and the queue of calls that wait for one. Threads start on first use, and sleep between calls. */
#define _GNU_SOURCE /* clock.h */
#include "base/clock.h"
#include "base/fp_env.h"
#include "causal/graph.h"

/* Waits go by the clock that nobody sets. macOS and Windows cannot give one to a condition, and wait for a span instead. */
static void open_condition(pthread_cond_t *condition) {
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
#if !defined(__APPLE__) && !defined(_WIN32)
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
#endif
    pthread_cond_init(condition, &attributes);
    pthread_condattr_destroy(&attributes);
}

void st_workers_wait(st_run *run, int64_t now, int64_t ns) {
    const int64_t second = 1000000000, span = ns < 1000 * second ? ns : 1000 * second;
#if defined(__APPLE__) || defined(_WIN32)
    (void)now;
    pthread_cond_timedwait_relative_np(&run->changed, &run->causal->mutex, &(struct timespec){span / second, (long)(span % second)});
#else
    const struct timespec until = {.tv_sec = (time_t)((now + span) / second), .tv_nsec = (long)((now + span) % second)};
    pthread_cond_timedwait(&run->changed, &run->causal->mutex, &until);
#endif
}

/* Runs a call. The lock is held on entry and on return, and released meanwhile. */
static void serve(st_causal *causal, st_causal_call *call) {
    st_run *run = call->run;
    st_graph_unlock(causal);
    const st_status status = st_run_stage(call);
    const int64_t now = st_clock_ns();
    st_graph_lock(causal);
    if (!atomic_load(&call->is_left)) {
        call->ended = now;
        st_run_note_result(call, status);
        pthread_cond_signal(&run->changed);
        return;
    }
    const st_causal_outcome outcome = atomic_load(&call->has_asked) ? ST_CAUSAL_GAVE_UP : ST_CAUSAL_RETURNED;
    st_graph_record(causal, call->number, NULL, outcome, now - call->began, NULL);
    st_graph_unlock(causal);
    st_run_let_go(run);
    st_graph_lock(causal);
}

void st_workers_withdraw(st_causal *causal, st_causal_call *call) {
    st_causal_call **link = &causal->queue;
    while (*link != call) link = &(*link)->next;
    *link = call->next;
    if (*link == NULL) causal->queue_end = link;
    call->run->queued &= ~st_bit(call->number);
}

/*
 * An optional stage of a parallel graph leaves a quarter of the threads to the other optional stages. max_abandoned alone cannot protect
 * them: if a backend hangs under load, its calls fill the pool before the first one is abandoned.
 */
static int has_its_share(const st_causal *causal, int32_t number) {
    const int has_rivals = causal->optional & st_bit(number) && causal->optional != st_bit(number);
    return causal->is_parallel && has_rivals && causal->stages[number]->threads >= causal->options.threads - causal->options.threads / 4;
}

/* A speculative call may hold its thread for long, so it must leave half of the threads idle if other stages use them too. */
static int has_spare_thread(const st_causal *causal, int32_t number) {
    const int has_rivals = causal->optional != st_bit(number) || (causal->is_parallel && causal->count > 2);
    int32_t busy = 0;
    for (int32_t i = 0; i < causal->count; i++) busy += causal->stages[i]->threads;
    return !has_rivals || busy < causal->options.threads / 2;
}

static void assign(st_worker *worker, st_causal_call *call) {
    worker->call = call;
    if (call != NULL) worker->causal->stages[call->number]->threads++;
}

/* Returns the call that has waited longest and may start, or NULL. Its latency counts from now. */
static st_causal_call *dequeue(st_causal *causal) {
    st_causal_call *call = causal->queue;
    while (call != NULL && has_its_share(causal, call->number)) call = call->next;
    if (call == NULL) return NULL;
    st_workers_withdraw(causal, call);
    call->began = st_clock_ns();
    return call;
}

static void work(void *argument) {
    ST_PLAIN_FLOATS;
    st_worker *worker = argument;
    st_causal *causal = worker->causal;
    st_graph_lock(causal);
    while (worker->call != NULL || !causal->is_ending) {
        if (worker->call == NULL) {
            pthread_cond_wait(&worker->wake, &causal->mutex);
            continue;
        }
        st_message_set(ST_OK, ""); /* so that a stage that fails without a word does not get an earlier one's */
        st_stage *stage = causal->stages[worker->call->number]; /* serving may free the call */
        serve(causal, worker->call);
        stage->threads--;
        assign(worker, dequeue(causal));
    }
    st_graph_unlock(causal);
}

static st_worker *find_worker(st_causal *causal) {
    const st_host *host = &causal->resources->host;
    for (int32_t i = 0; i < causal->started; i++)
        if (causal->workers[i].call == NULL) return &causal->workers[i];
    if (causal->started == causal->options.threads) return NULL;
    st_worker *worker = &causal->workers[causal->started];
    *worker = (st_worker){.causal = causal};
    pthread_cond_init(&worker->wake, NULL);
    if (host->start_thread(host->user, &worker->thread, work, worker) != 0) return pthread_cond_destroy(&worker->wake), NULL;
    causal->started++;
    return worker;
}

int st_workers_submit(st_causal *causal, st_causal_call *call, int may_wait) {
    st_run *run = call->run;
    if (call->is_speculative && !has_spare_thread(causal, call->number)) return 0;
    st_worker *worker = has_its_share(causal, call->number) ? NULL : find_worker(causal);
    if (worker == NULL && (!may_wait || causal->started == 0)) return 0;
    if (!run->has_condition) open_condition(&run->changed);
    run->has_condition = 1;
    if (worker != NULL) {
        assign(worker, call);
        pthread_cond_signal(&worker->wake);
        return 1;
    }
    *(causal->queue == NULL ? &causal->queue : causal->queue_end) = call;
    causal->queue_end = &call->next;
    run->queued |= st_bit(call->number);
    return 1;
}

void st_workers_end(st_causal *causal) {
    const st_host *host = &causal->resources->host;
    st_graph_lock(causal);
    causal->is_ending = 1;
    for (int32_t i = 0; i < causal->started; i++) pthread_cond_signal(&causal->workers[i].wake);
    st_graph_unlock(causal);
    for (int32_t i = 0; i < causal->started; i++) {
        host->join_thread(host->user, causal->workers[i].thread);
        pthread_cond_destroy(&causal->workers[i].wake);
    }
}
