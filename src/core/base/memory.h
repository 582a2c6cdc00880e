/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* memory.h - the one allocator: the host's, with libc and POSIX threads filled in where the host gives none. */
#ifndef ST_BASE_MEMORY_H
#define ST_BASE_MEMORY_H

#include <stddef.h>
#include <stdint.h>

#include "spiraltorch/host.h"
#include "spiraltorch/status.h"

/* A copy of *host (NULL allowed) with every callback filled in. ST_E_ARGUMENT: struct_size, or half a thread pair. */
st_status st_host_resolve(const st_host *host, st_host *resolved);

/* Whether a compiler can run on the host's threads. Those of a caller's own start_thread may have only 64 KB. */
bool st_host_has_large_stacks(const st_host *resolved);

/* Makes a resolved host write warnings to standard error, unless it has a `warn` of its own. Does nothing in a browser. */
void st_host_print_warnings(st_host *resolved);

/*
 * Allocates size bytes (0 gives NULL); NULL on failure. Free with the same size. With libc on Linux, blocks of at least 4 MiB ask for huge
 * pages. A caller's own allocator decides that for itself.
 */
void *st_allocate(const st_host *host, size_t size);
void *st_allocate_zeroed(const st_host *host, size_t size);
void st_release(const st_host *host, void *pointer, size_t size);

/* Like st_release, but with libc on Linux, the pages go back to the system even if malloc keeps the block. */
void st_release_pages(const st_host *host, void *pointer, size_t size);

/* Gives the pages of a part of a block back to the system, if that is possible. The part stays allocated, but loses its contents. */
void st_discard_pages(const st_host *host, void *part, size_t size);

/*
 * For the handle of a thread that a parent process has and this one has not: what libc and POSIX threads hold for it is freed. A
 * host of the caller's own keeps what it has, since joining, all that it offers, would wait for ever.
 */
void st_forget_thread(const st_host *host, void *thread);

/* Grows *pointer from *size to at least `needed` bytes, at least doubling. ST_E_MEMORY leaves both as they were. */
st_status st_grow(const st_host *host, void **pointer, size_t *size, size_t needed);

#endif
