/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_forked_child.c - a device in a child of fork: refused plainly, never asked, and freed, while the parent's threads were using it. */
#define _GNU_SOURCE /* fork and alarm */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "sanitized.h"
#include "spiraltorch/spiraltorch.h"
#include "wgpu_devices.h"

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define exit _exit /* in children: sanitizers would look there for what the parent's threads had in hand, or wait for them */
#endif

enum { FORKS = 4, COLS = 2000, K = 3, SECONDS = 900 };

static st_context *context;
static st_memory *memories[2];
static st_fence *fence;
static st_plan plan;
static float input[COLS], copy[COLS];
static int64_t indices[K];

static int refused(st_status status) { return status == ST_E_DEVICE && strstr(st_last_message(), "forked") != NULL; }

static st_status run_on_host(void) {
    int64_t found[K];
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .indices = found};
    const st_status status = st_execute_rank(context, &plan, &buffers);
    return status != ST_OK || memcmp(found, indices, sizeof found) == 0 ? status : ST_E_STATE;
}

static st_status run_on_device(st_fence **begun) {
    const st_memory_buffers buffers = {.struct_size = sizeof buffers, .input = {.memory = memories[0]}, .indices = {.memory = memories[1]}};
    return st_execute_rank_on(context, &plan, &buffers, begun);
}

/* The number of the first check that fails; 0: none does. */
static int use_in_child(void) {
    int32_t done = 0;
    int64_t found[K];
    st_memory *more = NULL;
    if (!refused(run_on_host())) return 1;
    if (!refused(run_on_device(NULL))) return 2;
    if (!refused(st_memory_create(context, "wgpu:0", 64, &more)) || more != NULL) return 3;
    if (!refused(st_memory_upload(memories[0], 1, input, 5))) return 4;
    if (!refused(st_memory_download(memories[0], 0, copy, sizeof copy))) return 5;
    if (!refused(st_fence_wait(fence, UINT64_MAX, &done)) || !done) return 6;
    if (st_topk(context, ST_F32, input, 1, COLS, K, NULL, found) != ST_OK || memcmp(found, indices, sizeof found) != 0) return 7;
    st_fence_destroy(fence);
    for (int i = 0; i < 2; i++) st_memory_destroy(memories[i]);
    st_context_destroy(context);
    return 0;
}

static atomic_int stop, wrong;

static void *run_on_and_on(void *unused) {
    (void)unused;
    while (!atomic_load(&stop))
        if (run_on_host() != ST_OK) atomic_fetch_add(&wrong, 1);
    return NULL;
}

static void open_context(void) {
    const st_context_options options = {.struct_size = sizeof options, .threads = 2};
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, 1, COLS, K);
    request.outputs = ST_OUT_INDICES;
    for (int i = 0; i < COLS; i++) input[i] = (float)(i * 7 % COLS);
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    assert_int_equal(st_topk(context, ST_F32, input, 1, COLS, K, NULL, indices), ST_OK);
    assert_int_equal(st_plan_request(context, &request, "wgpu:0", NULL, &plan), ST_OK);
    assert_int_equal(run_on_host(), ST_OK);
    assert_int_equal(st_memory_create(context, "wgpu:0", sizeof input, &memories[0]), ST_OK);
    assert_int_equal(st_memory_create(context, "wgpu:0", sizeof indices, &memories[1]), ST_OK);
    assert_int_equal(st_memory_upload(memories[0], 0, input, sizeof input), ST_OK);
    assert_int_equal(run_on_device(&fence), ST_OK);
}

static void test_children_leave_the_device_alone(void **state) {
    (void)state;
    st_wgpu_device *found = st_test_wgpu_device();
    if (found == NULL) skip();
    st_wgpu_device_close(found);
    open_context();
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, run_on_and_on, NULL), 0);
    for (int i = 0; i < FORKS; i++) {
        int status = 1;
        fflush(NULL);
        const pid_t child = fork();
        if (child == 0) {
            alarm(SECONDS);
            exit(use_in_child());
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(status, 0);
    }
    atomic_store(&stop, 1);
    pthread_join(thread, NULL);
    assert_int_equal(atomic_load(&wrong), 0);
    int32_t done = 0;
    assert_int_equal(st_fence_wait(fence, UINT64_MAX, &done), ST_OK);
    assert_int_equal(st_memory_download(memories[0], 0, copy, sizeof copy), ST_OK);
    assert_memory_equal(copy, input, sizeof copy);
    st_fence_destroy(fence);
    for (int i = 0; i < 2; i++) st_memory_destroy(memories[i]);
    st_context_destroy(context);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_children_leave_the_device_alone)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
