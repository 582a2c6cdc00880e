/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * lock_file.h - an exclusive lock across processes: flock on an empty file that is never removed. The OS releases it when its holder exits
 * or crashes.
 */
#ifndef ST_IO_LOCK_FILE_H
#define ST_IO_LOCK_FILE_H

#include <stdint.h>

/* flock, repeated after a signal. However a file system says that it has no locks, errno is ENOLCK. */
int st_flock(int file, int operation);

/*
 * Tries to lock a file without blocking, creating it if needed. Pass *file to st_lock_give. Returns 1 if locked, 0 if another holder has
 * the lock, or -1 with errno set if locking is impossible.
 */
int st_lock_take(const char *path, int *file);

/* The same for a file that must exist. */
int st_lock_take_existing(const char *path, int *file);

/* The same for an existing directory, waiting for up to most_ns nanoseconds. */
int st_lock_take_folder(const char *path, int64_t most_ns, int *file);

/* Unlocks and closes a file, unless it is -1. A forked child must only close what it inherited, or its parent loses the lock. */
void st_lock_give(int file);

#endif
