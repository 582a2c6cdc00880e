/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_lock.h - exclusive access to an index and its file, for a save or a transaction. */
#ifndef ST_INDEX_INDEX_LOCK_H
#define ST_INDEX_INDEX_LOCK_H

#include "index/index_state.h"

typedef struct st_index_lock {
    st_source source; /* the locked file. Its descriptor is -1 if there is none, or none that must be locked */
    const char *path; /* where to write */
    int is_own;       /* the path leads to the index's file, whose contents a save must keep */
    int has_new_path; /* the index has been given a new path in place of old_path */
    st_index_path old_path;
    int64_t taken_at_ns;
} st_index_lock;

/*
 * Begins a change, and locks the file at `path`, or the index's own for NULL. If it has none, lock->path is NULL. Returns ST_E_STATE after
 * a minute, if the wait was canceled, or inside a transaction; ST_E_IO; or an error of st_index_begin_change. Nothing is held then.
 */
st_status st_index_lock_take(st_index *index, const char *path, st_index_lock *lock);

/* Unlocks the file and ends the change. The index keeps a new path only if the work has succeeded. */
void st_index_lock_release(st_index *index, const st_index_lock *lock, int has_succeeded);

/* Compares the index with its locked file, and updates that file's size. A rename needs no lock, and may have replaced it. */
st_file_change st_index_lock_compare(const st_index *index, st_index_lock *lock);

/* st_index_catch_up for the index's locked file, if that exists. Also returns ST_E_STATE if it may lack the index's last save. */
st_status st_index_lock_catch_up(st_index *index, st_index_lock *lock, st_catch_up_reason reason);

/* Saves to the index's locked file, after catching up with it. Defined in index_save.c. */
st_status st_index_save_locked(st_index *index, st_index_lock *lock);

#endif
