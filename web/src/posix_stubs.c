/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* posix_stubs.c - POSIX stubs for a single-user, single-process system without pipes or file locks, and a small strstr. */
#include "posix_stubs.h"

#include <errno.h>
#include <pthread.h>
#include <stdint.h>
#include <string.h>

unsigned geteuid(void) { return 0; }

int pipe(int files[2]) {
    (void)files;
    errno = ENOSYS;
    return -1;
}

int flock(int file, int operation) {
    (void)file;
    (void)operation;
    return 0;
}

int pthread_atfork(void (*prepare)(void), void (*parent)(void), void (*child)(void)) {
    (void)prepare;
    (void)parent;
    (void)child;
    return 0;
}

/* The library searches only short names and messages. The version of libc is made for long texts, and adds a kilobyte to the download. */
char *strstr(const char *text, const char *wanted) {
    for (;; text++) {
        size_t matched = 0;
        while (wanted[matched] != '\0' && text[matched] == wanted[matched]) matched++;
        if (wanted[matched] == '\0') return (char *)(uintptr_t)text;
        if (*text == '\0') return NULL;
    }
}
