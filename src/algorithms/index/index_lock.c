/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * index_lock.c - see index_lock.h.
 *
 * A blocking flock has no timeout, so a waiter polls, with exponential backoff. It would rarely hit the gap between two saves of a busy
 * writer, which therefore pauses for longer than the polling interval after holding the lock for a whole turn.
 */
#define _GNU_SOURCE /* realpath, lstat and nanosleep */
#include "index/index_lock.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/fail.h"
#include "base/memory.h"
#include "index/index_history.h"
#include "io/lock_file.h"
#include "io/system_error.h"

enum { TIMEOUT_SECONDS = 60, MIN_POLL_NS = 125000, MAX_POLL_NS = 32 * MIN_POLL_NS, TURN_NS = 200000000, PAUSE_NS = 5000000 };

/* ---- which file ---- */

/* Whether a path still leads to an open file, which *about then describes. */
static int is_at(const char *path, int opened, struct stat *about) {
    struct stat there;
    return stat(path, &there) == 0 && fstat(opened, about) == 0 && there.st_ino == about->st_ino && there.st_dev == about->st_dev;
}

/* Whether a resolved path is the index's file: where its name led last, or leads now. */
static int is_own_file(const st_index_path *own, const char *target) {
    char resolved[PATH_MAX];
    if (own->name == NULL || target == NULL) return 0;
    return strcmp(target, own->target) == 0 || (realpath(own->name, resolved) != NULL && strcmp(target, resolved) == 0);
}

/* Whether a path had no symbolic links, and its file has not become one. This is cheaper than realpath. */
static int is_direct(const st_index_path *own) {
    struct stat about;
    return strcmp(own->name, own->target) == 0 && lstat(own->name, &about) == 0 && !S_ISLNK(about.st_mode);
}

/* Links are resolved once, so that the file that is locked is the one that is replaced, even if a link is switched meanwhile. */
static st_status resolve(st_index *index, const char *given, st_index_lock *lock) {
    char resolved[PATH_MAX];
    const st_index_path old = index->file.path;
    const char *path = given != NULL ? given : old.name;
    *lock = (st_index_lock){.source = {.file = -1, .seekable = 1}, .path = old.target, .is_own = 1, .old_path = old};
    if (path == NULL) return ST_OK;
    st_show_path(lock->source.name, path);
    const int has_same_name = old.name != NULL && strcmp(path, old.name) == 0;
    if (has_same_name && is_direct(&old)) return ST_OK;
    const char *target = path[0] == '\0' ? NULL : realpath(path, resolved);
    /* If the name leads to no file, the index keeps its own, unless the caller asks for that name. */
    if (target == NULL && given == NULL) return ST_OK;
    if (target != NULL && has_same_name && strcmp(target, old.target) == 0) return ST_OK;

    /* The new path is allocated first, so that nothing can fail between replacing the file and knowing it. */
    const st_status status = st_index_path_create(&index->resources->host, path, target, &index->file.path);
    if (status != ST_OK) return status;
    lock->has_new_path = 1;
    lock->is_own = has_same_name || is_own_file(&old, target);
    lock->path = target != NULL ? index->file.path.target : path;
    return ST_OK;
}

/* ---- locking ---- */

static void sleep_for(int64_t nanoseconds) {
    const struct timespec time = {.tv_nsec = (long)nanoseconds};
    nanosleep(&time, NULL);
}

static void pause_after_turn(st_index_writer *writer) {
    const int64_t idle_ns = st_clock_ns() - writer->released_at_ns;
    if (idle_ns < PAUSE_NS && writer->held_ns < TURN_NS) return;
    if (idle_ns < PAUSE_NS) sleep_for(PAUSE_NS - idle_ns);
    writer->held_ns = 0;
}

/* Sets *is_busy if another attempt is needed. */
static st_status try_lock(st_index_lock *lock, int *is_busy) {
    struct stat about;
    if (lock->path == NULL || stat(lock->path, &about) != 0 || !S_ISREG(about.st_mode)) return ST_OK;
    const int taken = st_lock_take_existing(lock->path, &lock->source.file);
    if (taken < 0 && lock->is_own && errno != ENOENT) return st_fail_system(errno, "%s: cannot be written to", lock->source.name);
    if (taken < 0) return ST_OK; /* it was just deleted, or is another index's file, which a rename replaces without write access */
    lock->taken_at_ns = st_clock_ns();
    *is_busy = taken == 0 || !is_at(lock->path, lock->source.file, &about); /* its last holder may have replaced it */
    lock->source.size = about.st_size;
    return ST_OK;
}

st_status st_index_lock_take(st_index *index, const char *path, st_index_lock *lock) {
#if __BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__
    return st_fail(ST_E_UNSUPPORTED, "index files are little-endian, and are not supported on this big-endian processor");
#endif
    if (index == NULL) return st_fail(ST_E_ARGUMENT, "index is NULL; get one from st_index_open");
    if (st_index_is_in_transaction(index))
        return st_fail(ST_E_STATE, "the index is in a transaction, which saves when it ends; save, compact or begin another after that");
    int64_t deadline = 0, poll_ns = MIN_POLL_NS;
    for (;;) {
        int is_busy = 0;
        st_status status = st_index_begin_change(index);
        if (status != ST_OK) return status;
        pause_after_turn(&index->writer);
        status = resolve(index, path, lock);
        if (status == ST_OK) status = try_lock(lock, &is_busy);
        if (status == ST_OK && !is_busy) return ST_OK;
        /* The index is free during the wait, so that other threads and the callback can use it. */
        st_index_lock_release(index, lock, 0);
        if (status != ST_OK) return status;
        if (deadline == 0) deadline = st_clock_ns() + TIMEOUT_SECONDS * (int64_t)1000000000;
        if (st_clock_ns() >= deadline) return st_fail(ST_E_STATE, "%s: another program is writing to it; try again", lock->source.name);
        if (index->stops.ask != NULL && index->stops.ask(index->stops.user) != 0)
            return st_fail(ST_E_STATE, "%s: options.stops has canceled the wait for its lock", lock->source.name);
        sleep_for(poll_ns);
        if (poll_ns < MAX_POLL_NS) poll_ns *= 2;
    }
}

void st_index_lock_release(st_index *index, const st_index_lock *lock, int has_succeeded) {
    if (lock->source.file >= 0) {
        st_lock_give(lock->source.file);
        index->writer.released_at_ns = st_clock_ns();
        index->writer.held_ns += index->writer.released_at_ns - lock->taken_at_ns;
    }
    if (lock->has_new_path) {
        const st_index_path unused = has_succeeded ? lock->old_path : index->file.path;
        if (!has_succeeded) index->file.path = lock->old_path;
        st_release(&index->resources->host, unused.name, unused.bytes);
    }
    st_index_end_change(index);
}

/* ---- the locked file ---- */

st_file_change st_index_lock_compare(const st_index *index, st_index_lock *lock) {
    struct stat about;
    if (!is_at(index->file.path.target, lock->source.file, &about)) return ST_FILE_OTHER;
    lock->source.size = about.st_size;
    return st_index_compare_file(index, &lock->source);
}

st_status st_index_lock_catch_up(st_index *index, st_index_lock *lock, st_catch_up_reason reason) {
    if (lock->source.file >= 0 && st_index_lock_compare(index, lock) != ST_FILE_SAME) {
        const st_status status = st_index_catch_up(index, &lock->source, reason, ST_INDEX_FAIL_ON_CONFLICT);
        if (status != ST_OK) return status;
    }
    return index->writer.is_save_missing ? st_fail_missing_saves(lock->source.name) : ST_OK;
}
