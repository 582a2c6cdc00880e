/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* first_bytes.c - see first_bytes.h. */
#define _GNU_SOURCE /* for tee(2), which copies a pipe's data without consuming it */
#include "io/first_bytes.h"

#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/input.h"
#include "io/wav_format.h"
#include "support/interrupt.h"

/* Enough to see .npy's magic within a compressed file, of which zstd needs the first 128 KiB. */
enum { LOOK = 160 << 10 };

/* Copies the first bytes of a pipe without consuming them. Returns their count, or -1 on failure or if the platform cannot do this. */
static ssize_t peek_pipe(int descriptor, char bytes[LOOK]) {
#ifdef __linux__
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return -1;
    }
    st_interrupt_wait_begin();
    ssize_t count = tee(descriptor, ends[1], LOOK, 0);
    st_interrupt_read_end();
    if (count > 0) {
        count = read(ends[0], bytes, (size_t)count);
    }
    close(ends[0]);
    close(ends[1]);
    return count;
#elif defined(_WIN32)
    st_interrupt_wait_begin();
    const ssize_t count = st_windows_peek(descriptor, bytes, LOOK);
    st_interrupt_read_end();
    return count;
#else
    (void)descriptor;
    (void)bytes;
    return -1;
#endif
}

int st_first_bytes_peek(int descriptor) {
    struct stat about;
    char bytes[LOOK];
    ssize_t count = -1;
    if (fstat(descriptor, &about) != 0) {
        return 0;
    }
    if (S_ISREG(about.st_mode) || S_ISBLK(about.st_mode)) {
        off_t at = lseek(descriptor, 0, SEEK_CUR);
        count = at < 0 ? -1 : pread(descriptor, bytes, LOOK, at);
    } else if (S_ISFIFO(about.st_mode)) {
        count = peek_pipe(descriptor, bytes);
    } else if (S_ISSOCK(about.st_mode)) {
        st_interrupt_wait_begin();
        count = recv(descriptor, bytes, LOOK, MSG_PEEK);
        st_interrupt_read_end();
    }
    if (count >= ST_SEEN_NPY) {
        return st_npy_begins(bytes, count) ? ST_SEEN_NPY : st_wav_begins(bytes, (size_t)count) ? ST_SEEN_WAV : 0;
    }
    return count > 0 && memcmp(bytes, "\x93NUMPY", (size_t)count) == 0 ? (int)count : 0;
}

int st_is_archive_member(const char *path, int *seen) {
    size_t length = strlen(path);
    int is_npz = strstr(path, ".npz:") != NULL;
    *seen = is_npz || (length > 4 && strcmp(path + length - 4, ".npy") == 0) ? ST_SEEN_NPY : 0;
    return is_npz || strstr(path, ".zip:") != NULL;
}
