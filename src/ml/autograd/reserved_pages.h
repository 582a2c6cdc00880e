/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* reserved_pages.h - address ranges for the host's copies of GPU tensors. They take physical memory only where they are touched. */
#ifndef ST_AUTOGRAD_RESERVED_PAGES_H
#define ST_AUTOGRAD_RESERVED_PAGES_H

#include <stddef.h>

#include "spiraltorch/host.h"

/* A range of up to this many bytes is not worth a system call. */
enum { ST_MAX_UNRESERVED = 32 << 10 };

/*
 * Returns `size` zeros, of which no part is a huge page. On NULL, allocate as usual: this needs libc's allocator and Linux, and refuses
 * more than the machine's memory.
 */
void *st_reserve_pages(const st_host *host, size_t size);
void st_unreserve_pages(void *pages, size_t size);

#endif
