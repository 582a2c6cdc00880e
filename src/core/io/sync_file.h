/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sync_file.h - waits until a file's data would survive a power failure. */
#ifndef ST_IO_SYNC_FILE_H
#define ST_IO_SYNC_FILE_H

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

/*
 * fsync, with the same result and errno. On macOS, fsync leaves the data in the drive's cache, which may also reorder it, so F_FULLFSYNC
 * is used if the file system has it. After any other error, fsync could report success for data that was lost.
 */
static inline int st_sync_file(int file) {
#ifdef F_FULLFSYNC
    if (fcntl(file, F_FULLFSYNC) == 0) return 0;
    if (errno != ENOTSUP && errno != ENOTTY && errno != EINVAL) return -1;
#endif
    return fsync(file);
}

#endif
