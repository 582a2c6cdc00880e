/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* ranking_there.h - what tests of the CUDA backend on the stand-in share: its calls, a context that finds it, and a small selection. */
#ifndef ST_TEST_SIMT_RANKING_THERE_H
#define ST_TEST_SIMT_RANKING_THERE_H

#include <dlfcn.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "simt/driver.h"
#include "spiraltorch/spiraltorch.h"

enum { ROWS = 3, COLS = 90, K = 5 };

static float input[ROWS * COLS];
static float want_values[ROWS * K];
static int64_t want[ROWS * K];

static st_cuda_table cuda;
static void (*fail_call)(const char *what);
static unsigned long (*left)(void), (*calls)(void);
static int (*begin_capture)(void *stream, int mode), (*end_capture)(void *stream, void **graph), (*run_graph)(void *graph, void *stream);
static int (*free_graph)(void *graph);

static inline void assert_fine(st_status status) {
    if (status != ST_OK) fail_msg("%s: %s", st_status_name(status), st_last_message());
}

static inline void refused(st_status status, st_status expected, const char *words) {
    if (status != expected || strstr(st_last_message(), words) == NULL)
        fail_msg("%s: \"%s\" instead of %s: \"%s\"", st_status_name(status), st_last_message(), st_status_name(expected), words);
}

static inline void find(void *function, const char *name) {
    void *const symbol = dlsym(dlopen(ST_SIMT_LIBRARY, RTLD_NOW | RTLD_LOCAL), name);
    if (symbol == NULL) fail_msg("the stand-in has no %s", name);
    memcpy(function, &symbol, sizeof symbol);
}

/* The host's memory: how often any was asked for, and what was not given back. */
static _Atomic unsigned long allocations;
static _Atomic long unfreed;

static inline void *count_allocation(void *user, void *pointer, uint64_t old_size, uint64_t new_size) {
    (void)user;
    (void)old_size;
    allocations += new_size > 0;
    unfreed += (pointer == NULL && new_size > 0) - (pointer != NULL && new_size == 0);
    if (new_size > 0) return realloc(pointer, new_size);
    free(pointer);
    return NULL;
}

static inline st_context *open_context(const char *library, const char *compiler) {
    const st_host host = {.struct_size = sizeof host, .reallocate = count_allocation};
    const st_context_options options = {.struct_size = sizeof options,
                                        .threads = 1,
                                        .host = &host,
                                        .heuristics = ST_HEURISTICS_NONE,
                                        .wgpu_library = "none",
                                        .cuda_library = library,
                                        .nvrtc_library = compiler};
    st_context *context;
    assert_fine(st_context_create(&options, &context));
    return context;
}

/* What tests of faults run on: "cuda:0", or "hip:0", where the same GPU has HIP's names. */
static const char *device = "cuda:0";

static inline int is_hip(void) { return device[0] == 'h'; }

static inline int begin_hip(void **state) {
    (void)state;
    device = "hip:0";
    return setenv("ST_HIP_LIBRARY", ST_SIMT_LIBRARY, 1);
}

static inline int end_hip(void **state) {
    (void)state;
    device = "cuda:0";
    return unsetenv("ST_HIP_LIBRARY");
}

static inline st_context *open_usual(void) { return open_context(is_hip() ? "none" : ST_SIMT_LIBRARY, ST_SIMT_LIBRARY); }

static inline st_rank_request request_of(void) {
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, ROWS, COLS, K);
    return request;
}

static inline int set_up(void **state) {
    (void)state;
#define FIND(result, member, symbol, hip, arguments) find(&cuda.member, #symbol);
    ST_CUDA_FUNCTIONS(FIND)
    find(&fail_call, "simt_fail");
    find(&left, "simt_left");
    find(&calls, "simt_calls");
    find(&begin_capture, "cuStreamBeginCapture_v2");
    find(&end_capture, "cuStreamEndCapture");
    find(&run_graph, "cuGraphLaunch");
    find(&free_graph, "cuGraphDestroy");
    for (int i = 0; i < ROWS * COLS; i++) input[i] = (float)(i * 7919 % 100003);
    st_context *context = open_context("none", NULL);
    assert_fine(st_topk(context, ST_F32, input, ROWS, COLS, K, want_values, want));
    st_context_destroy(context);
    return 0;
}

#endif
