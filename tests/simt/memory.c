/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * memory.c - which memory kernels may touch, and what the threads of a block do to the memory that they share.
 *
 * A clock ticks whenever threads have waited for each other. Each word of shared memory remembers its last write and its last
 * read: who, and when. Two threads race where one of them writes, not both are atomic, and neither the block nor, of one warp, the
 * warp has waited since. A word that was not written since its block began is unset.
 */
#include "block.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

enum { WORD = 4, MOST_PIECES = 4096 };

/* ---- memory of the device ------------------------------------------------------------------------------------------- */

static struct {
    uint64_t address;
    size_t bytes;
    const void *context;
} pieces[MOST_PIECES];
static size_t pieces_count;
static const void *seeing;

void simt_memory_add(uint64_t address, size_t bytes, const void *context) {
    if (pieces_count == MOST_PIECES) abort();
    pieces[pieces_count].address = address;
    pieces[pieces_count].context = context;
    pieces[pieces_count++].bytes = bytes;
}

void simt_memory_seen_from(const void *context) { seeing = context; }

/* The number of the piece that holds an address; pieces_count: there is none. */
static size_t piece_of(uint64_t address) {
    static size_t last;
    if (last < pieces_count && address - pieces[last].address < pieces[last].bytes) return last;
    for (last = 0; last < pieces_count && address - pieces[last].address >= pieces[last].bytes;) last++;
    return last;
}

void simt_memory_remove(uint64_t address) {
    const size_t i = piece_of(address);
    if (i < pieces_count) pieces[i] = pieces[--pieces_count];
}

size_t simt_memory_reach(uint64_t address) {
    const size_t i = piece_of(address);
    const bool reaches = i < pieces_count && (pieces[i].context == NULL || pieces[i].context == seeing);
    return reaches ? pieces[i].bytes - (size_t)(address - pieces[i].address) : 0;
}

/* ---- memory that a block's threads share ---------------------------------------------------------------------------- */

enum { SEVERAL = UINT16_MAX };

struct trace {
    uint64_t time;
    uint16_t thread, warp; /* or SEVERAL */
    bool atomic;
};

static struct {
    struct trace write, read;
} words[SIMT_DYNAMIC_SHARED_BYTES / WORD];

static uint64_t clock_now = 1, begun, seen_by_block, seen_by_warp[SIMT_MOST_THREADS];
static const simt_kernel *running;
static uint32_t unset; /* what a word holds when its block begins: no number that kernels write */

void simt_shared_begin(const simt_kernel *kernel) {
    running = kernel;
    begun = seen_by_block = ++clock_now;
    const unsigned byte = 0x81 + (unsigned)(clock_now % 0x7e);
    const size_t bytes = (size_t)(kernel->shared_end - kernel->shared);
    if (bytes > 0) memset(kernel->shared, (int)byte, bytes);
    unset = byte * 0x01010101u;
}

void simt_shared_seen(void) { seen_by_block = ++clock_now; }

void simt_shared_seen_by_warp(unsigned warp) { seen_by_warp[warp] = ++clock_now; }

/* Whether what a trace tells is seen by a thread of a warp. */
static bool is_seen(const struct trace *trace, unsigned warp) {
    return trace->time < seen_by_block || (trace->warp == warp && trace->time < seen_by_warp[warp]);
}

static bool races(const struct trace *trace, const struct trace *here) {
    return !is_seen(trace, here->warp) && trace->thread != here->thread && !(trace->atomic && here->atomic);
}

/* A read beside others that are not overwritten yet. */
static void add_read(struct trace *reads, const struct trace *here) {
    if (is_seen(reads, here->warp)) {
        *reads = *here;
        return;
    }
    if (reads->thread != here->thread) reads->thread = SEVERAL;
    if (reads->warp != here->warp) reads->warp = SEVERAL;
    reads->time = here->time;
    reads->atomic = reads->atomic && here->atomic;
}

/* GCC does not tell of structs that a function returns to where they stay, so the word itself is asked, too. */
static bool is_unset(size_t word) {
    uint32_t value;
    memcpy(&value, running->shared + word * WORD, WORD);
    return words[word].write.time < begun && value == unset;
}

static const char *check_shared(size_t first, size_t end, int how, unsigned thread, unsigned warp) {
    const struct trace here = {clock_now, (uint16_t)thread, (uint16_t)warp, (how & SIMT_ATOMIC) != 0};
    for (size_t i = first; i < end; i++) {
        if ((how & SIMT_READ) && is_unset(i)) return "reads shared memory that nothing was written to";
        if (races(&words[i].write, &here)) return "races with a write to shared memory";
        if ((how & SIMT_WRITE) && races(&words[i].read, &here)) return "races with a read of shared memory";
        if (how & SIMT_READ) add_read(&words[i].read, &here);
        if (how & SIMT_WRITE) words[i].write = here;
    }
    return NULL;
}

const char *simt_check_access(const void *at, size_t bytes, int how, unsigned thread, unsigned warp) {
    const char *const byte = at;
    if (byte >= running->shared && byte < running->shared_end) {
        const size_t first = (size_t)(byte - running->shared);
        return simt_input_changes() ? NULL : check_shared(first / WORD, (first + bytes + WORD - 1) / WORD, how, thread, warp);
    }
    if (simt_memory_reach((uint64_t)(uintptr_t)at) >= bytes) {
        simt_count_access(bytes, how);
        return NULL;
    }
    if (byte >= running->own && byte + bytes <= running->own_end && !(how & SIMT_WRITE)) return NULL;
    return how & SIMT_WRITE ? "writes to an address that is no memory of the device"
                            : "reads from an address that is no memory of the device";
}
