/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* block.c - fibres that stand in for the threads of a block, and how they wait for each other. */
#include "block.h"
#include "stand_in.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* Fibres fill AddressSanitizer's table of stack frames. Every call then searches all of it, and a test of seconds takes hours. */
#ifdef __SANITIZE_ADDRESS__
#error "Compile the emulator without sanitizers: -fno-sanitize=all must be the last such option"
#endif

/* What a thread waits for. */
enum state { READY, AT_WARP, AT_BLOCK, FINISHED };

enum { GUARD_BYTES = 4096 };

static struct {
    void *stack_pointer;          /* while it does not run */
    unsigned long long values[2]; /* for its warp; in turn in one or the other, so that no thread overwrites what others still read */
    unsigned turn;
    int how; /* it exchanges them */
    enum state state;
    unsigned long path; /* to the barrier at which it waits */
} fibres[SIMT_MOST_THREADS];

static char *stacks;
static void *scheduler; /* its stack pointer while a thread runs */
static struct {
    const simt_kernel *kernel;
    void **arguments;
    unsigned threads, warps, lanes;
    unsigned current; /* the thread that runs */
    unsigned voices;  /* of those at the barrier, how many brought a value */
    unsigned heard;   /* at the last barrier */
    unsigned orders;  /* of the barrier that threads wait at */
    bool checks_order;
    char fault[400];
    const void *code; /* whose fault it is */
} block;

/* ---- switching stacks ----------------------------------------------------------------------------------------------- */

/* Saves what a function must not change on the stack, and that stack's pointer in *from; goes on where `to` was left so. */
void simt_switch(void **from, void *to);

#if defined __x86_64__
__asm__(".text\n.globl simt_switch\n.hidden simt_switch\n.type simt_switch, @function\nsimt_switch:\n"
        "push %rbp\npush %rbx\npush %r12\npush %r13\npush %r14\npush %r15\n"
        "mov %rsp, (%rdi)\nmov %rsi, %rsp\n"
        "pop %r15\npop %r14\npop %r13\npop %r12\npop %rbx\npop %rbp\nret\n");
enum { SAVED_WORDS = 8, RETURN_WORD = 6 }; /* with the return address, and a word that aligns the stack */
#elif defined __aarch64__
__asm__(".text\n.globl simt_switch\n.hidden simt_switch\n.type simt_switch, %function\nsimt_switch:\n"
        "sub sp, sp, #160\n"
        "stp x19, x20, [sp]\nstp x21, x22, [sp, #16]\nstp x23, x24, [sp, #32]\nstp x25, x26, [sp, #48]\nstp x27, x28, [sp, #64]\n"
        "stp x29, x30, [sp, #80]\nstp d8, d9, [sp, #96]\nstp d10, d11, [sp, #112]\nstp d12, d13, [sp, #128]\nstp d14, d15, [sp, #144]\n"
        "mov x9, sp\nstr x9, [x0]\nmov sp, x1\n"
        "ldp x19, x20, [sp]\nldp x21, x22, [sp, #16]\nldp x23, x24, [sp, #32]\nldp x25, x26, [sp, #48]\nldp x27, x28, [sp, #64]\n"
        "ldp x29, x30, [sp, #80]\nldp d8, d9, [sp, #96]\nldp d10, d11, [sp, #112]\nldp d12, d13, [sp, #128]\nldp d14, d15, [sp, #144]\n"
        "add sp, sp, #160\nret\n");
enum { SAVED_WORDS = 20, RETURN_WORD = 11 };
#else
#error "block.c: this processor's way to switch stacks is to be written"
#endif

static void note_fault(const char *what, const void *code) {
    const simt_dim3 *const at = &block.kernel->place->block;
    snprintf(block.fault, sizeof block.fault, "block %u,%u, thread %u %s", at->x, at->y, block.current, what);
    block.code = code;
}

/* Leaves the running thread for the scheduler. */
static void wait_as(enum state state) {
    const void *code = NULL;
    const char *const complaint = block.checks_order ? simt_order_settle(&code) : NULL;
    if (complaint != NULL) note_fault(complaint, code);
    fibres[block.current].state = state;
    simt_switch(&fibres[block.current].stack_pointer, scheduler);
}

static void first_step(void) {
    block.kernel->run(block.arguments);
    wait_as(FINISHED);
}

static void set_up(unsigned thread) {
    char *const top = stacks + (size_t)(thread + 1) * SIMT_STACK_BYTES;
    void **const words = (void **)top - SAVED_WORDS;
    memset(words, 0, SAVED_WORDS * sizeof *words);
    void (*const begin)(void) = first_step;
    memcpy(&words[RETURN_WORD], &begin, sizeof begin);
    fibres[thread].stack_pointer = words;
    fibres[thread].state = READY;
    fibres[thread].turn = 0;
}

static void make_stacks(void) {
    if (stacks != NULL) return;
    char *const room = mmap(NULL, (size_t)(SIMT_MOST_THREADS + 1) * SIMT_STACK_BYTES, PROT_READ | PROT_WRITE,
                            MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (room == MAP_FAILED) abort();
    stacks = room + (SIMT_STACK_BYTES - (uintptr_t)room % SIMT_STACK_BYTES) % SIMT_STACK_BYTES;
    for (size_t i = 0; i < SIMT_MOST_THREADS; i++) mprotect(stacks + i * SIMT_STACK_BYTES, GUARD_BYTES, PROT_NONE);
}

/* ---- what threads ask of the machine -------------------------------------------------------------------------------- */

static void fault(const char *what, const void *code) {
    note_fault(what, code);
    wait_as(FINISHED);
}

static unsigned barrier(unsigned value, unsigned orders, unsigned long path) {
    fibres[block.current].path = path;
    block.orders = orders;
    block.voices += value != 0;
    wait_as(AT_BLOCK);
    return block.heard;
}

static unsigned long long exchange(int how, unsigned long long value, unsigned with) {
    const unsigned thread = block.current, lane = thread % block.lanes, first = thread - lane, turn = fibres[thread].turn;
    fibres[thread].turn = 1 - turn;
    fibres[thread].how = how;
    fibres[thread].values[turn] = value;
    wait_as(AT_WARP);
    unsigned from = lane;
    if (how == SIMT_OF_LANE) from = with % block.lanes;
    if (how == SIMT_OF_LANE_BELOW && with <= lane) from = lane - with;
    if (how == SIMT_OF_LANE_ABOVE && with < block.lanes - lane) from = lane + with;
    if (how == SIMT_OF_LANE_XOR && (lane ^ with) < block.lanes) from = lane ^ with;
    if (how != SIMT_BALLOT) {
        if (first + from >= block.threads) fault("reads the value of a lane that is not there", __builtin_return_address(0));
        return fibres[first + from].values[turn];
    }
    unsigned long long ballot = 0;
    for (unsigned i = 0; i < block.lanes && first + i < block.threads; i++) ballot |= (fibres[first + i].values[turn] & 1) << i;
    return ballot;
}

static void access_memory(const void *at, unsigned long bytes, int how, const void *code, const void *caller) {
    if (block.checks_order && (how & SIMT_ATOMIC) && simt_random_below(4) == 0) wait_as(READY); /* other threads may come between */
    const unsigned thread = block.current, warp = thread / block.lanes;
    const char *complaint = simt_check_access(at, bytes, how, thread, warp);
    if (complaint == NULL && block.checks_order) complaint = simt_order_access(at, bytes, how, thread, warp, &code, caller);
    if (complaint != NULL) fault(complaint, code);
}

static const simt_machine machine = {barrier, exchange, access_memory, fault};

/* ---- the order in which threads run --------------------------------------------------------------------------------- */

static uint64_t random_state;

unsigned simt_seed(void) {
    static unsigned seed;
    const char *const text = getenv("ST_SIMT_SEED");
    if (seed == 0) seed = text != NULL ? (unsigned)strtoul(text, NULL, 10) : (unsigned)getpid() * 2654435761u;
    return seed;
}

unsigned simt_random_below(unsigned bound) {
    if (random_state == 0) random_state = simt_seed();
    random_state = random_state * 6364136223846793005u + 1442695040888963407u;
    return (unsigned)((random_state >> 33) % bound);
}

unsigned simt_lanes(void) {
    const char *const lanes = getenv("ST_SIMT_LANES");
    return lanes != NULL && strcmp(lanes, "64") == 0 ? 64 : 32;
}

/* Lets every thread of a warp that can go on do so, until it waits again. */
static void run_warp(unsigned first, unsigned end) {
    const unsigned count = end - first, start = simt_random_below(count);
    for (unsigned i = 0; i < count && block.fault[0] == '\0'; i++) {
        const unsigned thread = first + (start + i) % count;
        if (fibres[thread].state != READY) continue;
        block.current = thread;
        block.kernel->place->thread.x = thread;
        simt_switch(&scheduler, fibres[thread].stack_pointer);
    }
}

/* Once all threads of a warp exchange values, they go on. Returns whether they do. */
static bool release_warp(unsigned first, unsigned end) {
    for (unsigned i = first; i < end; i++)
        if (fibres[i].state != AT_WARP || fibres[i].how != fibres[first].how) return false;
    for (unsigned i = first; i < end; i++) fibres[i].state = READY;
    if (fibres[first].how != SIMT_SYNC) return true;
    simt_shared_seen_by_warp(first / block.lanes);
    simt_order_warp(first / block.lanes);
    return true;
}

static bool has_ready_thread(unsigned first, unsigned end) {
    for (unsigned i = first; i < end; i++)
        if (fibres[i].state == READY) return true;
    return false;
}

static bool wait_at_one_barrier(void) {
    for (unsigned i = 1; i < block.threads; i++)
        if (fibres[i].path != fibres[0].path) return false;
    return true;
}

static unsigned count_of(enum state state) {
    unsigned count = 0;
    for (unsigned i = 0; i < block.threads; i++) count += fibres[i].state == state;
    return count;
}

/* Warps take turns in an order drawn anew each time, until none can go on without the others. */
static void run_warps(void) {
    unsigned numbers[SIMT_MOST_THREADS], left = block.warps;
    for (unsigned i = 0; i < left; i++) numbers[i] = i;
    while (left > 0 && block.fault[0] == '\0') {
        const unsigned place = simt_random_below(left), first = numbers[place] * block.lanes;
        const unsigned end = first + block.lanes < block.threads ? first + block.lanes : block.threads;
        run_warp(first, end);
        if (!release_warp(first, end) && !has_ready_thread(first, end)) numbers[place] = numbers[--left];
    }
}

const char *simt_run_block(const simt_kernel *kernel, const simt_place *place, void **arguments) {
    make_stacks();
    block.kernel = kernel;
    block.arguments = arguments;
    block.lanes = simt_lanes();
    block.threads = place->threads.x;
    block.warps = (block.threads + block.lanes - 1) / block.lanes;
    block.fault[0] = '\0';
    block.voices = 0;
    *kernel->place = *place;
    *kernel->machine = &machine;
    for (unsigned i = 0; i < block.threads; i++) set_up(i);
    simt_shared_begin(kernel);
    block.checks_order = simt_checks_order();
    simt_order_block();
    for (unsigned long barriers = 0;; barriers++) {
        run_warps();
        if (block.fault[0] != '\0') {
            find_line(block.code, block.fault + strlen(block.fault), sizeof block.fault - strlen(block.fault));
            return block.fault;
        }
        const unsigned waiting = count_of(AT_BLOCK), finished = count_of(FINISHED);
        if (finished == block.threads) {
            simt_count_barriers(barriers);
            return NULL;
        }
        if (waiting != block.threads) {
            snprintf(block.fault, sizeof block.fault, "block %u,%u: %u threads wait at a barrier, %u for their warp, and %u are through",
                     place->block.x, place->block.y, waiting, count_of(AT_WARP), finished);
            return block.fault;
        }
        if (block.checks_order && !wait_at_one_barrier()) {
            snprintf(block.fault, sizeof block.fault, "block %u,%u: threads wait at different barriers", place->block.x, place->block.y);
            return block.fault;
        }
        simt_order_barrier(block.orders);
        block.heard = block.voices;
        block.voices = 0;
        for (unsigned i = 0; i < block.threads; i++) fibres[i].state = READY;
        simt_shared_seen();
        simt_at_barrier(arguments);
    }
}
