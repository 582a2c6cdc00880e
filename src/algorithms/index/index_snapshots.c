/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_snapshots.c - manages the immutable states of an index, and serializes its writers. */
#include <sched.h>
#include <string.h>

#include "base/fail.h"
#include "base/fork_detection.h"
#include "base/memory.h"
#include "base/struct_size.h"
#include "index/index_state.h"

/* ---- states -------------------------------------------------------------------------------------------------------------------- */

/*
 * A spin lock for index->state, so that a reader takes its reference before a writer can release the state. It is held for only some
 * nanoseconds, so waiters do not sleep. It stores the fork count: a forked child, which lacks the thread that held it, finds it free.
 */
static void lock_state(st_index *index) {
    const uint32_t mine = st_forks() + 1;
    for (uint32_t held = 0;
         !atomic_compare_exchange_weak_explicit(&index->state_lock, &held, mine, memory_order_acquire, memory_order_relaxed);)
        if (held == mine) {
            sched_yield();
            held = 0;
        }
}

static void unlock_state(st_index *index) { atomic_store_explicit(&index->state_lock, 0, memory_order_release); }

/* In a forked child, shows the state from before the parent's transaction. The other state may be half changed, so it is left alone. */
static void hide_parents_transaction(st_index *index) {
    st_index_state *committed = atomic_exchange(&index->committed, NULL);
    if (committed == NULL) return;
    atomic_fetch_add_explicit(&committed->holders, 1, memory_order_relaxed);
    index->state = committed;
}

/* Takes an index over from the parent process, on its first use after a fork. Call it between lock_state and unlock_state. */
static void notice_fork(st_index *index) {
    if (index->forks == st_forks()) return;
    /* Another thread's transaction may be rolled back, and this process would never know. A suspended one may be the forking thread's. */
    const void *owner = index->transaction_thread;
    if (owner != NULL && owner != st_forking_thread() && owner != index) hide_parents_transaction(index);
    pthread_mutex_init(&index->mutex, NULL);
    pthread_cond_init(&index->change_ended, NULL);
    index->is_torn |= index->is_changing;
    index->transaction_thread = NULL;
    index->writer.id = 0; /* the parent keeps it */
    index->forks = st_forks();
}

void st_index_leave_parents_transaction(st_index *index) {
    lock_state(index);
    notice_fork(index);
    if (index->is_torn) hide_parents_transaction(index);
    unlock_state(index);
}

st_index_state *st_index_hold_state(st_index *index) {
    lock_state(index);
    notice_fork(index);
    st_index_state *state = index->state;
    atomic_fetch_add_explicit(&state->holders, 1, memory_order_relaxed);
    unlock_state(index);
    return state;
}

void st_index_state_release(const st_host *host, st_index_state *state) {
    if (state == NULL || atomic_fetch_sub(&state->holders, 1) != 1) return;
    for (int32_t i = 0; i < state->span_count; i++) st_index_block_release(host, state->spans[i].block);
    st_key_table_release(host, state->table);
    st_key_table_release(host, state->tail);
    st_release(host, state, state->bytes);
}

st_index_state *st_index_state_make(const st_host *host, int32_t spans) {
    const size_t bytes = sizeof(st_index_state) + (size_t)spans * sizeof(st_index_span);
    st_index_state *state = st_allocate_zeroed(host, bytes);
    if (state == NULL) {
        st_fail(ST_E_MEMORY, "no memory for the %zu bytes that describe an index", bytes);
        return NULL;
    }
    state->holders = 1;
    state->bytes = bytes;
    return state;
}

st_status st_index_state_copy(const st_host *host, const st_index_state *state, st_index_state **copy) {
    st_index_state *made = *copy = st_index_state_make(host, state->span_count + 1);
    if (made == NULL) return ST_E_MEMORY;
    made->ascends = state->ascends;
    made->change = state->change;
    made->compactions = state->compactions;
    made->shape = state->shape;
    made->rows = state->rows;
    made->gone = state->gone;
    made->next_id = state->next_id;
    made->table = st_key_table_hold(state->table);
    made->tail = st_key_table_hold(state->tail);
    made->tail_first = state->tail_first;
    made->span_count = state->span_count;
    memcpy(made->spans, state->spans, (size_t)state->span_count * sizeof *state->spans);
    for (int32_t i = 0; i < made->span_count; i++) atomic_fetch_add_explicit(&made->spans[i].block->holders, 1, memory_order_relaxed);
    return ST_OK;
}

void st_index_set_state(st_index *index, st_index_state *state) {
    lock_state(index);
    st_index_state *before = index->state;
    index->state = state;
    unlock_state(index);
    st_index_state_release(&index->resources->host, before);
}

/* ---- changes --------------------------------------------------------------------------------------------------------------------- */

int st_index_is_in_transaction(const st_index *index) {
    return index->transaction_thread == st_this_thread() && index->forks == st_forks();
}

/* Replaces the state by an equal one that shares nothing writable with abandoned states; see index_state.h. */
static st_status detach(st_index *index) {
    const st_host *host = &index->resources->host;
    const st_index_state *state = index->state;
    st_index_state *next;
    st_status status = st_index_state_copy(host, state, &next);
    if (status != ST_OK) return status;
    st_key_table_release(host, next->table);
    next->table = NULL;
    next->compactions = index->detach_as;
    for (int32_t i = 0; i < state->span_count && status == ST_OK; i++) {
        status = st_index_block_create_view(host, &state->spans[i], state->change, &next->spans[i].block);
        if (status == ST_OK) st_index_block_release(host, state->spans[i].block);
    }
    if (status == ST_OK && next->tail != NULL) status = st_index_start_tail(host, next, next->tail_first, 0);
    if (status != ST_OK) {
        st_index_state_release(host, next);
        return status;
    }
    index->detach_as = 0;
    st_index_set_state(index, next);
    return ST_OK;
}

st_status st_index_begin_reload(st_index *index) {
    if (index == NULL) return st_fail(ST_E_ARGUMENT, "index is NULL; get one from st_index_open");
    if (index->is_snapshot) return st_fail(ST_E_STATE, "this is a snapshot, which is read-only; change the original index");
    if (st_index_is_in_transaction(index)) return ST_OK;
    lock_state(index);
    notice_fork(index);
    unlock_state(index);
    if (index->is_torn)
        return st_fail(ST_E_STATE,
                       "a transaction or another thread was changing this index when the process was forked: here it can only be searched");
    pthread_mutex_lock(&index->mutex);
    while (index->is_changing) pthread_cond_wait(&index->change_ended, &index->mutex);
    index->is_changing = 1;
    pthread_mutex_unlock(&index->mutex);
    const st_status status = index->detach_as != 0 ? detach(index) : ST_OK;
    if (status != ST_OK) st_index_end_change(index);
    return status;
}

st_status st_index_begin_change(st_index *index) {
    st_status status = st_index_begin_reload(index);
    if (status != ST_OK) return status;
    status = st_index_check_mapping(index->state);
    if (status != ST_OK) st_index_end_change(index);
    return status;
}

void st_index_end_change(st_index *index) {
    if (st_index_is_in_transaction(index)) return;
    pthread_mutex_lock(&index->mutex);
    index->is_changing = 0;
    pthread_cond_signal(&index->change_ended);
    pthread_mutex_unlock(&index->mutex);
}

/* ---- indexes --------------------------------------------------------------------------------------------------------------------- */

/* Returns a new index that owns `state`. Returns NULL, with an error message, if `state` is NULL or memory runs out. */
static st_index *make_index(st_context *context, st_index_state *state) {
    const st_resources *resources = st_resources_of(context);
    st_index *made = state == NULL ? NULL : st_allocate_zeroed(&resources->host, sizeof *made);
    if (made == NULL) {
        if (state != NULL) st_fail(ST_E_MEMORY, "no memory for an index");
        st_index_state_release(&resources->host, state);
        return NULL;
    }
    made->state = state;
    made->origin = made;
    made->context = context;
    made->resources = resources;
    made->forks = st_forks();
    pthread_mutex_init(&made->mutex, NULL);
    pthread_cond_init(&made->change_ended, NULL);
    return made;
}

static st_status load_or_create(const st_host *host, const st_index_options *options, st_index_state **state, st_index_file *file) {
    char name[ST_SHOWN_PATH_BYTES];
    st_status status = st_index_create_file(host, options->path, options->metric);
    if (status == ST_OK) status = st_index_load(host, options, ST_LARGE_PART, state, file);
    if (status != ST_OK || (*state)->shape.metric == options->metric) return status;
    status =
        st_fail(ST_E_ARGUMENT, "metric: is %s, and %s has %s; give that metric or another file", st_nearest_metric_name(options->metric),
                st_show_path(name, options->path), st_nearest_metric_name((*state)->shape.metric));
    st_index_state_release(host, *state);
    st_index_file_forget(host, file);
    return status;
}

/* The initial state of an index, and what is known about its file. */
static st_status begin_state(const st_host *host, const st_index_options *options, st_index_state **state, st_index_file *file) {
    if (options->no_first_pass != 0 && options->no_first_pass != 1)
        return st_fail(ST_E_ARGUMENT, "options.no_first_pass is %lld; it must be 0 or 1", (long long)options->no_first_pass);
    if (options->creates != 0 && options->creates != 1)
        return st_fail(ST_E_ARGUMENT, "options.creates is %lld; it must be 0 or 1", (long long)options->creates);
    if (options->creates && options->path == NULL)
        return st_fail(ST_E_ARGUMENT, "options.creates is 1, and options.path is NULL; name a file");
    if (options->path != NULL && !options->creates) return st_index_load(host, options, ST_LARGE_PART, state, file);
    if (st_nearest_metric_name(options->metric) == NULL)
        return st_fail(ST_E_ARGUMENT, "options.metric is %d; use ST_NEAREST_L2 (0), _DOT (1), _COSINE (2) or _HAMMING (3)",
                       options->metric);
    if (options->creates) return load_or_create(host, options, state, file);
    st_index_state *made = *state = st_index_state_make(host, 0);
    if (made == NULL) return ST_E_MEMORY;
    made->shape.metric = options->metric;
    made->shape.wants_codes = !options->no_first_pass;
    made->ascends = 1;
    return ST_OK;
}

st_status st_index_open(st_context *context, const st_index_options *options, st_index **index) {
    const st_host *host = &st_resources_of(context)->host;
    st_index_options own = {.struct_size = sizeof own};
    st_index_file file = {0};
    st_index_state *state = NULL;
    if (index == NULL) return st_fail(ST_E_ARGUMENT, "index is NULL; give the address of a pointer");
    *index = NULL;
    st_status status = options == NULL ? ST_OK : ST_READ_STRUCT(st_index_options, &own, options, "options");
    if (status == ST_OK) status = begin_state(host, &own, &state, &file);
    if (status != ST_OK) return status;
    st_index *made = *index = make_index(context, state);
    if (made == NULL) {
        st_index_file_forget(host, &file);
        return ST_E_MEMORY;
    }
    made->file = file;
    made->checks = own.checks;
    made->stops = (st_stops){own.stops, own.user};
    return ST_OK;
}

st_status st_index_snapshot(st_index *index, st_index **snapshot) {
    if (index == NULL || snapshot == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", index == NULL ? "index" : "snapshot");
    st_index *made = *snapshot = make_index(index->context, st_index_hold_state(index));
    if (made == NULL) return ST_E_MEMORY;
    made->is_snapshot = 1;
    made->origin = index->origin;
    const st_status status = st_index_check_mapping(made->state);
    if (status == ST_OK) return ST_OK;
    st_index_close(made);
    *snapshot = NULL;
    return status;
}

void st_index_close(st_index *index) {
    if (index == NULL) return;
    const st_host *host = &index->resources->host;
    if (index->transaction != NULL) index->abort_transaction(index);
    st_removal_log_clear(host, &index->removals);
    st_index_state_release(host, index->state);
    st_index_file_forget(host, &index->file);
    if (index->forks == st_forks()) {
        pthread_cond_destroy(&index->change_ended);
        pthread_mutex_destroy(&index->mutex);
    }
    st_release(host, index, sizeof *index);
}

st_status st_index_get_info(st_index *index, st_index_info *info) {
    if (index == NULL || info == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", index == NULL ? "index" : "info");
    const st_status status = ST_CHECK_SIZE(st_index_info, info, "info");
    if (status != ST_OK) return status;
    st_index_state *state = st_index_hold_state(index);
    const st_index_info found = {.struct_size = sizeof found,
                                 .metric = state->shape.metric,
                                 .dtype = state->shape.dtype,
                                 .has_names = state->shape.has_names,
                                 .count = state->rows - state->gone,
                                 .cols = state->shape.cols};
    *info = found;
    st_index_state_release(&index->resources->host, state);
    return ST_OK;
}
