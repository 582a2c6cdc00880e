/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * order.c - with ST_SIMT_ORDER=1, finds two accesses to one word whose order nothing decides.
 *
 * It is stricter than memory.c: it watches device memory and atomics too, and follows WGSL, where workgroupBarrier orders only shared
 * memory and storageBarrier only device memory. The blocks of a launch are never ordered. Three things are no fault: updates of one kind,
 * which commute; stores of equal values; and the accesses of the functions in `harmless`.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "block.h"
#include "stand_in.h"

enum { SEVERAL = -1, WORD = 4, PAGE_WORDS = 1024, PAGES = 1 << 16, KNOWN_CALLERS = 256, MOST_PENDING = 64 };

/* The first two skip an update that would change nothing. The others change only their own bits of a word. */
static const char *const harmless[] = {"raise", "add_grid_bits", "value_store", "write_half"};

typedef struct touch {
    const void *code, *caller;
    uint32_t launch, epoch;
    int32_t block;        /* or SEVERAL, */
    int16_t thread, warp; /* likewise */
    uint32_t warp_epoch;
    int32_t how;
} touch;

typedef struct word {
    touch write, read;
} word;

static word shared[SIMT_DYNAMIC_SHARED_BYTES / WORD];
static struct {
    uint64_t number;
    uint32_t launch; /* the page of an earlier one is free */
    word *words;
} pages[PAGES];

static const simt_kernel *running;
static uint32_t launch, shared_epoch, device_epoch, warp_epochs[SIMT_MOST_THREADS];
static int32_t block;
static char complaint[160];

/* Functions that were looked up in this launch. */
static struct {
    const void *code;
    bool is_harmless;
} known[KNOWN_CALLERS];
static size_t known_count;

/* Stores that are about to overwrite unordered ones. The machine hears of an access before it happens, so they are judged later. */
static struct {
    const uint32_t *at;
    uint32_t before;
    touch earlier;
    const void *code;
} pending[MOST_PENDING];
static size_t pending_count;

bool simt_checks_order(void) {
    const char *const setting = getenv("ST_SIMT_ORDER");
    return setting != NULL && strcmp(setting, "1") == 0 && !simt_input_changes();
}

void simt_order_launch(const simt_kernel *kernel) {
    running = kernel;
    launch++;
    known_count = pending_count = 0;
}

void simt_order_block(void) {
    block++;
    simt_order_barrier(SIMT_ORDERS_ALL);
}

void simt_order_barrier(unsigned orders) {
    shared_epoch += (orders & SIMT_ORDERS_SHARED) != 0;
    device_epoch += (orders & SIMT_ORDERS_DEVICE) != 0;
}

void simt_order_warp(unsigned warp) { warp_epochs[warp]++; }

static word *device_word(uint64_t address) {
    const uint64_t number = address / WORD / PAGE_WORDS;
    size_t i = 0, slot = number % PAGES;
    for (; pages[slot].launch == launch && pages[slot].number != number; slot = (slot + 1) % PAGES)
        if (++i == PAGES) abort();
    if (pages[slot].words == NULL) pages[slot].words = calloc(PAGE_WORDS, sizeof(word));
    if (pages[slot].words == NULL) abort();
    pages[slot].number = number;
    pages[slot].launch = launch;
    return &pages[slot].words[address / WORD % PAGE_WORDS];
}

static bool is_harmless(const void *code) {
    for (size_t i = 0; i < known_count; i++)
        if (known[i].code == code) return known[i].is_harmless;
    char function[200] = "";
    bool found = false;
    find_function(code, function, sizeof function);
    for (size_t i = 0; i < sizeof harmless / sizeof harmless[0]; i++) found |= strstr(function, harmless[i]) != NULL;
    if (known_count < KNOWN_CALLERS) {
        known[known_count].code = code;
        known[known_count++].is_harmless = found;
    }
    return found;
}

/* atomicLoad and atomicStore are functions, so the kernel's own line is that of their caller. */
static const void *code_of(const touch *access) {
    return (access->how & SIMT_ATOMIC) && access->how < SIMT_UPDATE ? access->caller : access->code;
}

static bool is_unordered(const touch *earlier, const touch *now, bool is_shared) {
    if (earlier->launch != now->launch || (earlier->how == now->how && now->how >= SIMT_UPDATE)) return false;
    if (earlier->block != now->block) return !is_shared;
    const bool warp_has_waited = earlier->warp == now->warp && earlier->warp_epoch != now->warp_epoch;
    return earlier->epoch == now->epoch && earlier->thread != now->thread && !warp_has_waited;
}

static const char *complain(const touch *earlier) {
    char line[100] = "";
    find_line(code_of(earlier), line, sizeof line);
    snprintf(complaint, sizeof complaint, "is not ordered with a %s%s", earlier->how & SIMT_WRITE ? "write" : "read", line);
    return complaint;
}

static bool races(const touch *earlier, const touch *now, bool is_shared) {
    return is_unordered(earlier, now, is_shared) && !(is_harmless(code_of(earlier)) && is_harmless(code_of(now)));
}

static void remember(touch *earlier, touch now, bool is_shared) {
    if (earlier->launch == now.launch && earlier->block != now.block && !is_shared) now.block = SEVERAL;
    if (earlier->epoch == now.epoch && earlier->launch == now.launch) {
        const bool warp_has_waited = earlier->warp == now.warp && earlier->warp_epoch != now.warp_epoch;
        if (earlier->thread != now.thread && !warp_has_waited) now.thread = SEVERAL;
        if (earlier->warp != now.warp) now.warp = SEVERAL;
    }
    *earlier = now;
}

const char *simt_order_settle(const void **code) {
    for (; pending_count > 0; pending_count--) {
        if (*pending[pending_count - 1].at == pending[pending_count - 1].before) continue;
        *code = pending[pending_count - 1].code;
        const touch earlier = pending[pending_count - 1].earlier;
        pending_count = 0;
        return complain(&earlier);
    }
    return NULL;
}

static bool is_store(const touch *access) { return (access->how & (SIMT_READ | SIMT_WRITE)) == SIMT_WRITE; }

const char *simt_order_access(const void *at, size_t bytes, int how, unsigned thread, unsigned warp, const void **code,
                              const void *caller) {
    const char *const byte = at;
    const bool is_shared = byte >= running->shared && byte < running->shared_end;
    if (!is_shared && byte >= running->own && byte < running->own_end) return NULL;
    const char *const late = how & SIMT_WRITE ? simt_order_settle(code) : NULL;
    if (late != NULL) return late;
    const touch now = {
        *code, caller, launch, is_shared ? shared_epoch : device_epoch, block, (int16_t)thread, (int16_t)warp, warp_epochs[warp], how};
    if (bytes < WORD) return NULL; /* only hand-written kernels touch parts of words */
    *code = code_of(&now);
    for (const char *each = byte; each < byte + bytes; each += WORD) {
        word *const traces = is_shared ? &shared[(each - running->shared) / WORD] : device_word((uint64_t)(uintptr_t)each);
        if ((how & SIMT_WRITE) && races(&traces->read, &now, is_shared)) return complain(&traces->read);
        if (is_store(&now) && is_store(&traces->write) && is_unordered(&traces->write, &now, is_shared) && pending_count < MOST_PENDING) {
            pending[pending_count].at = (const uint32_t *)(const void *)each;
            pending[pending_count].before = *pending[pending_count].at;
            pending[pending_count].earlier = traces->write;
            pending[pending_count++].code = *code;
        } else if (races(&traces->write, &now, is_shared)) {
            return complain(&traces->write);
        }
        remember(how & SIMT_WRITE ? &traces->write : &traces->read, now, is_shared);
    }
    return NULL;
}
