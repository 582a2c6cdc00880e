/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_transaction.c - transactions: an index and its file stay locked from a refresh until a save or a rollback. */
#include <unistd.h>

#include "base/fail.h"
#include "base/fork_detection.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "index/index_lock.h"

struct st_index_transaction {
    st_index_lock lock;
    uint32_t forks;
    /* What a rollback restores. The lists of removed ids only grow during a transaction, so their lengths suffice. */
    st_index_state *state;
    int64_t known, dropped_count;
    struct st_removal_extent removals;
};

/* This cannot fail: what needs memory is left to the next change. */
static void restore(st_index *index, st_index_transaction *transaction) {
    index->removals.used = transaction->removals;
    if (index->state == transaction->state) return;
    index->detach_as = index->state->compactions + 1;
    index->file.known = transaction->known;
    index->file.dropped_count = transaction->dropped_count;
    if (transaction->dropped_count == 0) st_index_file_drop_base(&index->resources->host, &index->file);
    st_index_set_state(index, transaction->state);
    transaction->state = NULL;
}

static void finish(st_index *index, int is_saved) {
    const st_host *host = &index->resources->host;
    st_index_transaction *transaction = index->transaction;
    const st_index_lock *lock = &transaction->lock;
    index->transaction = NULL;
    if (transaction->forks == st_forks()) {
        if (!is_saved) restore(index, transaction);
        index->committed = NULL;
        index->transaction_thread = NULL;
        st_index_lock_release(index, lock, 1);
    } else {
        /* A forked child is closing the index. Unlocking would take the lock from its parent. */
        close(lock->source.file);
        if (lock->has_new_path) st_release(host, lock->old_path.name, lock->old_path.bytes);
    }
    st_index_state_release(host, transaction->state);
    st_release(host, transaction, sizeof *transaction);
}

static void abort_transaction(st_index *index) { finish(index, 0); }

static st_status start(st_index *index, st_index_lock *lock) {
    if (lock->path == NULL) return st_fail(ST_E_STATE, "the index has no file for a transaction; save it to one first");
    if (lock->source.file < 0) return st_fail(ST_E_STATE, "%s: is missing; save the index to write it again", lock->source.name);
    const st_status status = st_index_lock_catch_up(index, lock, ST_FOR_TRANSACTION);
    if (status != ST_OK) return status;
    index->transaction = st_allocate(&index->resources->host, sizeof *index->transaction);
    if (index->transaction == NULL) return st_fail(ST_E_MEMORY, "no memory for a transaction");
    *index->transaction = (st_index_transaction){.lock = *lock,
                                                 .forks = st_forks(),
                                                 .state = st_index_hold_state(index),
                                                 .known = index->file.known,
                                                 .dropped_count = index->file.dropped_count,
                                                 .removals = index->removals.used};
    index->abort_transaction = abort_transaction;
    index->transaction_thread = st_this_thread();
    index->committed = index->transaction->state;
    return ST_OK;
}

st_status st_index_begin(st_index *index) {
    ST_PLAIN_FLOATS;
    st_index_lock lock;
    st_status status = st_index_lock_take(index, NULL, &lock);
    if (status != ST_OK) return status;
    status = start(index, &lock);
    if (status != ST_OK) st_index_lock_release(index, &lock, 0);
    return status;
}

st_status st_index_commit(st_index *index) {
    ST_PLAIN_FLOATS;
    if (index == NULL) return st_fail(ST_E_ARGUMENT, "index is NULL; get one from st_index_open");
    if (!st_index_is_in_transaction(index))
        return st_fail(ST_E_STATE, "this thread has no transaction on the index; end one in the thread and process that began it");
    st_status status = st_index_check_mapping(index->state);
    if (status == ST_OK) status = st_index_save_locked(index, &index->transaction->lock);
    finish(index, status == ST_OK);
    return status;
}

void st_index_rollback(st_index *index) {
    ST_PLAIN_FLOATS;
    if (index == NULL) return;
    if (st_index_is_in_transaction(index))
        abort_transaction(index);
    else
        st_index_leave_parents_transaction(index);
}

void st_index_suspend(st_index *index) {
    if (index != NULL && st_index_is_in_transaction(index)) index->transaction_thread = index;
}

st_status st_index_resume(st_index *index) {
    if (index == NULL) return st_fail(ST_E_ARGUMENT, "index is NULL; get one from st_index_open");
    const void *suspended = index;
    const int is_parents = index->forks != st_forks();
    if (!is_parents && atomic_compare_exchange_strong(&index->transaction_thread, &suspended, st_this_thread())) return ST_OK;
    return st_fail(ST_E_STATE, "the index has no suspended transaction in this process; call st_index_suspend in the thread that has one");
}
