/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* lock_file.c - see lock_file.h. */
#define _GNU_SOURCE /* declares flock, O_CLOEXEC and the functions that clock.h calls, */
#include "io/lock_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/clock.h"

int st_flock(int file, int operation) {
    int result;
    do {
        result = flock(file, operation);
    } while (result != 0 && errno == EINTR);
    if (result != 0 && (errno == ENOSYS || errno == ENOTSUP)) errno = ENOLCK;
    return result;
}

static int take(const char *path, int flags, int *file) {
    do {
        *file = open(path, flags | O_NONBLOCK | O_CLOEXEC, 0600);
    } while (*file < 0 && errno == EINTR);
    if (*file < 0) return -1;
    if (st_flock(*file, LOCK_EX | LOCK_NB) == 0) return 1;
    const int error = errno;
    close(*file);
    *file = -1;
    errno = error;
    return error == EWOULDBLOCK ? 0 : -1;
}

int st_lock_take(const char *path, int *file) { return take(path, O_RDWR | O_CREAT | O_NOFOLLOW, file); }

int st_lock_take_existing(const char *path, int *file) { return take(path, O_RDWR | O_NOFOLLOW, file); }

int st_lock_take_folder(const char *path, int64_t most_ns, int *file) {
    static const struct timespec pause = {.tv_nsec = 2000000};
    const int64_t until = st_clock_ns() + most_ns;
    int taken;
    while ((taken = take(path, O_RDONLY | O_DIRECTORY, file)) == 0 && st_clock_ns() < until) nanosleep(&pause, NULL);
    return taken;
}

void st_lock_give(int file) {
    if (file < 0) return;
    (void)flock(file, LOCK_UN); /* closing is not enough if a forked child has a copy of the descriptor */
    close(file);
}
