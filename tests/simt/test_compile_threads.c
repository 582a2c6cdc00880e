/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_compile_threads.c - the threads that compile CUDA kernels, on the counting driver, whose compiler is as slow as a test wants. */
#define _GNU_SOURCE /* setenv, usleep */
#include <dlfcn.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "deadline.h"
#include "spiraltorch/spiraltorch.h"

enum { COLS = 128256, K = 50, FOREVER_MS = 1000000000 };

static void (*set_compile_ms)(int milliseconds);
static uint64_t *compilations, *overlaps;

static uint64_t read_counter(const uint64_t *counter) { return __atomic_load_n(counter, __ATOMIC_RELAXED); }

static int set_up(void **) {
    void *const driver = dlopen(ST_COUNTING_DRIVER, RTLD_NOW | RTLD_LOCAL);
    if (driver == nullptr) return -1;
    void *const symbols[] = {dlsym(driver, "counting_set_compile_ms"), dlsym(driver, "counting_counter")};
    uint64_t *(*counter)(const char *name);
    memcpy(&set_compile_ms, &symbols[0], sizeof symbols[0]);
    memcpy(&counter, &symbols[1], sizeof symbols[1]);
    compilations = counter("nvrtcCompileProgram");
    overlaps = counter("overlapping_compilations");
    return setenv("ST_SELF_CHECK", "0", 1) | setenv("ST_KERNEL_CACHE", "1", 1);
}

static st_context *open_context(const st_host *host) {
    const st_context_options options = {.struct_size = sizeof options,
                                        .threads = 1,
                                        .host = host,
                                        .heuristics = ST_HEURISTICS_NONE,
                                        .wgpu_library = "none",
                                        .cuda_library = ST_COUNTING_DRIVER,
                                        .nvrtc_library = ST_COUNTING_DRIVER};
    st_context *context;
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    return context;
}

static void select_on_gpu(st_context *context, int32_t kind, st_dtype dtype) {
    static uint32_t input[COLS], values[K];
    st_rank_request request;
    st_plan plan;
    st_rank_request_init(&request, kind, 1, COLS, K);
    request.dtype = dtype;
    request.outputs = ST_OUT_VALUES;
    assert_int_equal(st_plan_request(context, &request, "cuda:0", nullptr, &plan), ST_OK);
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .values = values};
    assert_int_equal(st_execute_rank(context, &plan, &buffers), ST_OK);
}

static int32_t refuse_thread(void *count, void **, void (*)(void *), void *) {
    ++*(int *)count;
    return -1;
}

static void join_thread(void *, void *) {}

/* They may have only 64 KB of stack, and NVRTC overflows that. */
static void test_a_host_s_own_threads_compile_nothing(void **) {
    int threads = 0;
    const st_host host = {.struct_size = sizeof host, .user = &threads, .start_thread = refuse_thread, .join_thread = join_thread};
    st_context *context = open_context(&host);
    const uint64_t before = read_counter(compilations);
    select_on_gpu(context, ST_TOPK, ST_F16);
    select_on_gpu(context, ST_MIDK, ST_F16);
    st_context_destroy(context);
    assert_true(read_counter(compilations) >= before + 4);
    assert_int_equal(threads, 0);
}

static void test_closing_does_not_wait_for_another_device_s_compiler(void **) {
    st_context *busy = open_context(nullptr), *closing = open_context(nullptr);
    select_on_gpu(busy, ST_TOPK, ST_F32);
    select_on_gpu(closing, ST_TOPK, ST_U8);
    set_compile_ms(1000); /* so that the thread, which the second stall starts, has work for many seconds */
    select_on_gpu(busy, ST_MIDK, ST_F32);

    /* A compilation reads its duration just after it is counted. */
    const uint64_t before = read_counter(compilations);
    set_compile_ms(FOREVER_MS);
    ST_WAIT_UNTIL(read_counter(compilations) > before, usleep(1000));
    usleep(100000);
    set_compile_ms(0);

    const uint64_t compiled = read_counter(compilations), overlapped = read_counter(overlaps);
    select_on_gpu(closing, ST_MIDK, ST_U8);
    const uint64_t own = read_counter(compilations) - compiled;
    assert_true(own > 0);
    assert_int_equal(read_counter(overlaps) - overlapped, own); /* the other device's thread was compiling all along */
    usleep(500000);                                             /* for this device's thread to reach the lock */

    alarm(600); /* ends the program if closing waits */
    st_context_destroy(closing);
    st_context_destroy(busy);
    alarm(0);
}

int main() {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_host_s_own_threads_compile_nothing),
                                       cmocka_unit_test(test_closing_does_not_wait_for_another_device_s_compiler)};
    return cmocka_run_group_tests(tests, set_up, nullptr);
}
