/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * locks.h - the locks of a shared tape. On other tapes they do nothing.
 *
 * A lock is one word, so that every value can have one. There are three kinds, taken in this order: a value's lock guards its gradient, a
 * view's lock its dense copy, and the graph's lock the arena. Only the last is common to all threads, and no kernel runs under it. No lock
 * is held while a hook or the function of a callback node runs.
 *
 * The word identifies the owner and the number of forks, so a child process treats the locks of its parent's other threads as free.
 */
#ifndef ST_AUTOGRAD_LOCKS_H
#define ST_AUTOGRAD_LOCKS_H

#include "autograd/tape.h"

enum { ST_LOCK_FORK_SHIFT = 48 };

static inline uint64_t st_thread_token(void) {
    return (uint64_t)(uintptr_t)st_thread_call() >> 3 & (((uint64_t)1 << ST_LOCK_FORK_SHIFT) - 1);
}
static inline uint64_t st_lock_token(const st_graph *graph) { return graph->forks << ST_LOCK_FORK_SHIFT | st_thread_token(); }

/* st_lock_try returns whether this thread holds the lock now. st_lock_wait takes it, and returns 0 if this thread held it already. */
int st_lock_try(st_lock *lock, uint64_t token);
int st_lock_wait(st_lock *lock, uint64_t token);

/* Returns the `is_taken` argument for st_lock_leave. graph may be NULL. */
static inline int st_lock_take(const st_graph *graph, st_lock *lock) {
    if (graph == NULL || !graph->is_shared) return 0;
    uint64_t unlocked = 0;
    const uint64_t token = st_lock_token(graph);
    return atomic_compare_exchange_strong_explicit(lock, &unlocked, token, memory_order_acquire, memory_order_relaxed) ||
           st_lock_wait(lock, token);
}

static inline void st_lock_leave(st_lock *lock, int is_taken) {
    if (is_taken) atomic_store_explicit(lock, 0, memory_order_release);
}

static inline st_lock *st_value_lock(st_value *value) {
    return st_lock_take(value->tape != NULL ? value->tape->graph : NULL, &value->lock) ? &value->lock : NULL;
}
static inline void st_value_unlock(st_lock *const *lock) { st_lock_leave(*lock, *lock != NULL); }

/* Holds a value's lock until the end of the enclosing block. */
#define ST_LOCK_VALUE(value) st_lock *const st_value_guard __attribute__((cleanup(st_value_unlock), unused)) = st_value_lock(value)

#endif
