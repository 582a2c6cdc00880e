/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* guard_pages.c - mapped memory between two pages that nobody may touch. */
#define _GNU_SOURCE /* MAP_ANONYMOUS */
#include "guard_pages.h"

#include <stdlib.h>
#include <string.h>

enum { CANARY = 0xa5, MARGIN = 16384 };

/* Each system maps zeroed pages that allow no access, and then changes the access of some. protect returns 0 on success. */
#if defined(_WIN32)
#define WIN32_LEAN_AND_MEAN /* its sockets would clash with those of windows/posix.h */
#include <windows.h>

static size_t page_size(void) { return 4096; }
static char *map(size_t bytes) { return VirtualAlloc(NULL, bytes, MEM_RESERVE | MEM_COMMIT, PAGE_NOACCESS); }
static void unmap(char *base, size_t bytes) { (void)bytes, VirtualFree(base, 0, MEM_RELEASE); }

static int protect(char *first, size_t bytes, int is_writable) {
    DWORD before;
    return VirtualProtect(first, bytes, is_writable ? PAGE_READWRITE : PAGE_READONLY, &before) ? 0 : -1;
}
#elif defined(__wasm__) /* which cannot protect pages, so only the canaries find writes out of bounds */
static size_t page_size(void) { return 65536; }
static void unmap(char *base, size_t bytes) { (void)bytes, free(base); }
static int protect(char *first, size_t bytes, int is_writable) { return (void)first, (void)bytes, (void)is_writable, 0; }

static char *map(size_t bytes) {
    char *base = aligned_alloc(page_size(), bytes);
    return base == NULL ? NULL : memset(base, 0, bytes);
}
#else
#include <sys/mman.h>
#include <unistd.h>

static size_t page_size(void) { return (size_t)sysconf(_SC_PAGESIZE); }
static void unmap(char *base, size_t bytes) { munmap(base, bytes); }

static int protect(char *first, size_t bytes, int is_writable) {
    return mprotect(first, bytes, is_writable ? PROT_READ | PROT_WRITE : PROT_READ);
}

static char *map(size_t bytes) {
    char *base = mmap(NULL, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    return base == MAP_FAILED ? NULL : base;
}
#endif

int st_guarded_open(st_guarded *guarded, size_t size) {
    const size_t page = page_size(), pages = size / page + 1;
    *guarded = (st_guarded){.size = pages * page, .mapped = (pages + 2) * page};
    char *base = map(guarded->mapped);
    if (base == NULL) return -1;
    guarded->first = base + page;
    if (protect(guarded->first, guarded->size, 1) != 0) {
        unmap(base, guarded->mapped);
        guarded->first = NULL;
        return -1;
    }
    return 0;
}

void st_guarded_close(st_guarded *guarded) {
    if (guarded->first != NULL) unmap(guarded->first - page_size(), guarded->mapped);
    *guarded = (st_guarded){0};
}

static size_t least(size_t a, size_t b) { return a < b ? a : b; }

/* How far the canary reaches in front of a place, and behind it. */
static size_t margin_before(const st_guarded *guarded, const char *place) {
    return least((size_t)(place - guarded->first), MARGIN);
}
static size_t margin_after(const st_guarded *guarded, const char *place, size_t bytes) {
    return least(guarded->size - (size_t)(place - guarded->first) - bytes, MARGIN);
}

void *st_guarded_place(const st_guarded *guarded, size_t bytes, int at_end) {
    char *place = at_end ? guarded->first + (guarded->size - bytes) : guarded->first;
    const size_t before = margin_before(guarded, place);
    memset(place - before, CANARY, before + bytes + margin_after(guarded, place, bytes));
    return place;
}

/* All bytes are the canary where the first is, and each equals its neighbour. */
static int all_canary(const char *from, size_t count) {
    return count == 0 || ((unsigned char)from[0] == CANARY && memcmp(from, from + 1, count - 1) == 0);
}

int st_guarded_intact(const st_guarded *guarded, const void *place, size_t bytes) {
    const size_t before = margin_before(guarded, place), after = margin_after(guarded, place, bytes);
    return all_canary((const char *)place - before, before) && all_canary((const char *)place + bytes, after);
}

int st_guarded_seal(const st_guarded *guarded, int sealed) { return protect(guarded->first, guarded->size, !sealed); }
