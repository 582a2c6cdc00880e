/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_gpu_streams.c - strided copies and fences on a caller's streams. The emulator runs a stream only when somebody waits for it. */
#define _GNU_SOURCE /* setenv */
#include "ranking_there.h"

enum { COUNT = 6 };

static const int16_t numbers[COUNT] = {0, 1, 2, 3, 4, 5};
static const int64_t shape[] = {3, 2}, turned[] = {-1, 3}; /* from element 2 on: a 2 x 3 matrix, transposed and upside down */

static st_context *context;
static st_memory *memories[3];
static void *primary, *streams[2];

static void begin(void) {
    context = open_usual();
    assert_true(cuda.init(0) == 0 && cuda.context_retain(&primary, 0) == 0 && cuda.context_push(primary) == 0);
    for (int i = 0; i < 2; i++) assert_int_equal(cuda.stream_make(&streams[i], ST_CUDA_STREAM_NON_BLOCKING), 0);
    for (int i = 0; i < 3; i++) assert_fine(st_memory_create(context, device, sizeof numbers, &memories[i]));
    assert_fine(st_memory_upload(memories[0], 0, numbers, sizeof numbers));
    assert_int_not_equal(st_gpu_address(memories[0]), 0);
}

static void end(void) {
    for (int i = 0; i < 3; i++) st_memory_destroy(memories[i]);
    st_context_destroy(context);
    for (int i = 0; i < 2; i++) assert_int_equal(cuda.stream_free(streams[i]), 0);
    assert_true(cuda.context_pop(&primary) == 0 && cuda.context_release(0) == 0);
    assert_true(left() == 0 && unfreed == 0);
}

static void assert_holds(int memory, const int16_t expected[COUNT]) {
    int16_t found[COUNT];
    assert_fine(st_memory_download(memories[memory], 0, found, sizeof found));
    assert_memory_equal(found, expected, sizeof found);
}

#define PLACE(memory, element) (&(st_memory_place){memories[memory], (element) * sizeof *numbers})

static void test_a_fence_orders_copies_on_two_streams(void **state) {
    (void)state;
    st_fence *fence;
    int32_t done;
    begin();
    assert_fine(st_gpu_copy(ST_I16, 2, shape, PLACE(0, 2), turned, PLACE(1, 0), NULL, streams[0]));
    assert_fine(st_gpu_record_fence(context, device, streams[0], &fence));
    assert_fine(st_gpu_await_fence(fence, streams[1]));
    assert_fine(st_gpu_copy(ST_I16, 2, shape, PLACE(1, 0), NULL, PLACE(2, 2), turned, streams[1]));
    assert_int_equal(cuda.stream_finish(streams[1]), 0);
    assert_holds(1, (int16_t[]){2, 5, 1, 4, 0, 3});
    assert_holds(2, numbers);
    assert_true(st_fence_wait(fence, 0, &done) == ST_OK && done);
    st_fence_destroy(fence);

    assert_fine(st_gpu_copy(ST_I16, 2, shape, PLACE(0, 0), NULL, PLACE(1, 0), NULL, streams[0]));
    assert_fine(st_gpu_record_fence(context, device, streams[0], &fence));
    assert_true(st_fence_wait(fence, 0, &done) == ST_OK && !done);
    assert_true(st_fence_wait(fence, UINT64_MAX, &done) == ST_OK && done);
    assert_holds(1, numbers);
    st_fence_destroy(fence);
    end();
}

static void test_what_is_refused(void **state) {
    (void)state;
    st_fence *fence, *captured;
    void *graph;
    begin();
    refused(st_gpu_copy(0, 2, shape, PLACE(0, 2), turned, PLACE(1, 0), NULL, NULL), ST_E_ARGUMENT, "dtype is 0");
    refused(st_gpu_copy(ST_I16, 9, shape, PLACE(0, 2), turned, PLACE(1, 0), NULL, NULL), ST_E_ARGUMENT, "axes is 9");
    refused(st_gpu_copy(ST_I16, 2, turned, PLACE(0, 2), turned, PLACE(1, 0), NULL, NULL), ST_E_ARGUMENT, "negative length");
    refused(st_gpu_copy(ST_I16, 2, shape, PLACE(0, 2), turned, PLACE(1, 2), turned, NULL), ST_E_ARGUMENT, "both given");
    refused(st_gpu_copy(ST_I16, 2, shape, PLACE(0, 1), turned, PLACE(1, 0), NULL, NULL), ST_E_ARGUMENT, "source: bytes -4");
    refused(st_gpu_copy(ST_I16, 2, shape, PLACE(0, 2), turned, PLACE(1, 1), NULL, NULL), ST_E_ARGUMENT, "target: bytes 0 to 12");
    refused(st_gpu_copy(ST_I16, 2, shape, PLACE(0, 2), turned, PLACE(0, 0), NULL, NULL), ST_E_ARGUMENT, "of its own");
    refused(st_gpu_copy(ST_I16, 1, shape, PLACE(0, 0), (int64_t[]){INT64_MAX}, PLACE(1, 0), NULL, NULL), ST_E_ARGUMENT, "address space");
    refused(st_gpu_copy(ST_I16, 2, shape, PLACE(0, 0), NULL, PLACE(1, 0), (int64_t[]){1, 0}, NULL), ST_E_ARGUMENT, "target_strides is 0");
    assert_fine(st_gpu_copy(ST_I16, 2, (int64_t[]){1, 3}, PLACE(0, 0), NULL, PLACE(1, 0), (int64_t[]){0, 1}, streams[0])); /* one row */
    refused(st_gpu_record_fence(context, "cpu", NULL, &fence), ST_E_ARGUMENT, "not an available CUDA");
    refused(st_gpu_await_fence(NULL, NULL), ST_E_ARGUMENT, "fence is not");
    assert_fine(st_gpu_record_fence(context, device, streams[0], &fence));
    assert_int_equal(begin_capture(streams[1], 0), 0);
    refused(st_gpu_record_fence(context, device, streams[1], &captured), ST_E_STATE, "captures a graph");
    refused(st_gpu_await_fence(fence, streams[1]), ST_E_STATE, "captures a graph");
    assert_true(end_capture(streams[1], &graph) == 0 && free_graph(graph) == 0);
    st_fence_destroy(fence);
    end();
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_fence_orders_copies_on_two_streams), cmocka_unit_test(test_what_is_refused),
                                       cmocka_unit_test_setup_teardown(test_a_fence_orders_copies_on_two_streams, begin_hip, end_hip)};
    return cmocka_run_group_tests(tests, set_up, NULL);
}
