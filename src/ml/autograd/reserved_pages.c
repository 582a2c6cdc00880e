/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* reserved_pages.c - see reserved_pages.h. It avoids malloc, whose heap may have been advised to use huge pages for earlier blocks. */
#define _GNU_SOURCE /* MAP_NORESERVE */
#include "autograd/reserved_pages.h"

#ifdef __linux__

#include <stdatomic.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/memory.h"

/* Half of the mappings that Linux allows a process by default. */
enum { MAX_RANGES = 1 << 15 };

static _Atomic int ranges;

static bool uses_libc(const st_host *host) {
    st_host libc;
    return st_host_resolve(NULL, &libc) == ST_OK && host->reallocate == libc.reallocate;
}

/* The system merges adjacent ranges. Without MAP_NORESERVE, a fork would fail once they exceed the machine's memory together. */
void *st_reserve_pages(const st_host *host, size_t size) {
    if (!uses_libc(host) || ranges >= MAX_RANGES || size / (size_t)sysconf(_SC_PAGESIZE) > (size_t)sysconf(_SC_PHYS_PAGES)) return NULL;
    void *pages = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (pages == MAP_FAILED) return NULL;
    (void)madvise(pages, size, MADV_NOHUGEPAGE);
    ranges++;
    return pages;
}

void st_unreserve_pages(void *pages, size_t size) {
    munmap(pages, size);
    ranges--;
}

#else

void *st_reserve_pages(const st_host *host, size_t size) { return (void)host, (void)size, NULL; }
void st_unreserve_pages(void *pages, size_t size) { (void)pages, (void)size; }

#endif
