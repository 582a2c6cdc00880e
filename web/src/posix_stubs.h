/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* posix_stubs.h - included before every file. It replaces functions that WASI's libc lacks, or that would make the module too large. */
#ifndef ST_WEB_POSIX_STUBS_H
#define ST_WEB_POSIX_STUBS_H

#define _GNU_SOURCE
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* fopen always fails, so the compiler can remove the file-handling code. */
#define fopen(path, mode) ((void)(path), (void)(mode), (FILE *)NULL)

/* There is one process. */
#define getpid() 1

/* Defined in printf_strtod.c. */
#define snprintf web_snprintf
#define vsnprintf web_vsnprintf
#define strtod web_strtod
#define strtof web_strtof
int web_snprintf(char *text, size_t size, const char *format, ...) __attribute__((format(printf, 3, 4)));
int web_vsnprintf(char *text, size_t size, const char *format, va_list arguments);
double web_strtod(const char *text, char **end);
float web_strtof(const char *text, char **end);

/* Defined in fourier.c. */
#define sinl web_sinl
#define cosl web_cosl
long double web_sinl(long double angle);
long double web_cosl(long double angle);

unsigned geteuid(void);
int pipe(int files[2]);
int flock(int file, int operation);

#endif
