/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_long_rows.c - rows on host memory that are longer than any buffer of the device, and listed rows of a memory
 * that no binding holds: the CPU's answer, bit for bit. And a wait for a run that the device has to repeat.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "wgpu_devices.h"

#include "base/memory.h"
#include "rank/request.h"
#include "spiraltorch/spiraltorch.h"
#include "wgpu/native/device.h"
#include "wgpu/wgpu_backend.h"

static void assert_fine(st_status status) {
    if (status != ST_OK) fail_msg("%s: %s", st_status_name(status), st_last_message());
}

struct lab {
    st_context *context;
    st_backend backend;
    st_wgpu_device *device;
    st_wgpu_opened *opened;
};

/* A device of its own, whose buffers end as soon as this test likes. */
static struct lab open_lab(uint64_t buffer_bytes) {
    struct lab lab;
    st_host host;
    const st_context_options options = {.struct_size = sizeof options, .threads = 1};
    const st_wgpu_opened *opened;
    st_wgpu_device *device = st_test_wgpu_device();
    if (device == NULL) skip();
    assert_fine(st_context_create(&options, &lab.context));
    assert_fine(st_wgpu_device_open(device, &opened));
    lab.device = device;
    lab.opened = (st_wgpu_opened *)opened;
    lab.opened->buffer_bytes = lab.opened->limits.binding_bytes = buffer_bytes;
    assert_fine(st_host_resolve(NULL, &host));
    assert_fine(st_wgpu_backend_open(&host, device, &lab.backend));
    return lab;
}

static void close_lab(struct lab *lab) {
    lab->backend.close(lab->backend.self);
    st_context_destroy(lab->context);
}

/* The entries of this sort fill the scratch binding, so its counts must go elsewhere. */
static void test_a_sort_that_fills_a_binding(void **state) {
    (void)state;
    enum { LENGTH = 1 << 15 };
    static float input[LENGTH], values[2][LENGTH];
    static int64_t indices[2][LENGTH];
    static st_gpu_program program;
    struct lab lab = open_lab((uint64_t)16 * LENGTH);
    st_choice choice = {.mk = ST_MK_RADIX, .use_2ce = 1, .wg = 256};
    st_rank_request request;
    st_plan plan;
    for (int i = 0; i < LENGTH; i++) input[i] = (float)(i * 7919 % 10007 - 5000) / 7;
    assert_fine(st_bottomk(lab.context, ST_F32, input, 1, LENGTH, LENGTH, values[0], indices[0]));
    for (int has_indices = 0; has_indices < 2; has_indices++) {
        st_rank_request_init(&request, ST_BOTTOMK, 1, LENGTH, LENGTH);
        request.outputs = ST_OUT_VALUES | (has_indices ? ST_OUT_INDICES : 0);
        assert_fine(st_plan_request(lab.context, &request, "wgpu:0", NULL, &plan));
        lab.backend.normalise(lab.backend.self, &plan.request, &plan.caps, &choice);
        plan.choice = choice;
        const st_gpu_layout layout = {.col_stride = 1, .output_rows = 1};
        assert_fine(st_gpu_compose(&plan.request, &choice, &lab.opened->limits, &layout, &program));
        assert_true(program.count == 12 && program.steps[0].groups[0] > 1);
        const st_rank_buffers buffers = {.struct_size = sizeof buffers,
                                         .input = input,
                                         .row_list_count = 1,
                                         .values = memset(values[1], 0, sizeof values[1]),
                                         .values_stride = LENGTH,
                                         .indices = has_indices ? indices[1] : NULL,
                                         .indices_stride = LENGTH,
                                         .workspace = malloc(lab.backend.workspace(lab.backend.self, &plan, NULL))};
        assert_fine(lab.backend.run(lab.backend.self, &plan, &buffers, NULL));
        free(buffers.workspace);
        assert_memory_equal(values[0], values[1], sizeof values[0]);
    }
    assert_memory_equal(indices[0], indices[1], sizeof indices[0]);
    close_lab(&lab);
}

enum { COLS = 50001, ROWS = 3, K = 20 };

/* The third row, then the first, of which only a part counts; each element two behind the one before it. */
static void check(const struct lab *lab, int32_t kind, st_dtype dtype, int32_t mk, int32_t use_2ce, const void *input) {
    static const int64_t list[] = {2, 0}, lengths[ROWS] = {COLS - 70, 5, COLS};
    char values[2][2 * K * 8] = {{0}};
    int64_t indices[2][2 * K];
    st_rank_request request;
    st_plan plan;
    st_choice choice = {.mk = mk, .use_2ce = use_2ce};
    st_rank_request_init(&request, kind, ROWS, COLS, K);
    request.dtype = dtype;
    request.row_stride = 2 * COLS;
    request.col_stride = 2;
    st_rank_buffers buffers = {.struct_size = sizeof buffers,
                               .input = input,
                               .row_list = list,
                               .row_list_count = 2,
                               .lengths = lengths,
                               .values = values[0],
                               .indices = indices[0]};
    assert_fine(st_plan_request(lab->context, &request, "cpu", NULL, &plan));
    assert_fine(st_execute_rank(lab->context, &plan, &buffers));

    buffers.values = values[1];
    buffers.indices = indices[1];
    assert_fine(st_plan_with_choice(lab->context, &request, "wgpu:0", &choice, &plan));
    const st_backend_services services = {.struct_size = sizeof services, .threads = 1};
    st_rank_buffers checked;
    assert_fine(st_buffers_check(&plan.request, &buffers, &checked));
    checked.workspace_size = lab->backend.workspace(lab->backend.self, &plan, &services);
    checked.workspace = calloc(1, checked.workspace_size);
    assert_non_null(checked.workspace);
    assert_fine(lab->backend.run(lab->backend.self, &plan, &checked, &services));
    free(checked.workspace);
    assert_memory_equal(indices[1], indices[0], sizeof indices[0]);
    assert_memory_equal(values[1], values[0], 2 * K * (size_t)st_dtype_size(dtype));
}

static void test_long_rows(void **state) {
    (void)state;
    struct lab lab = open_lab(1 << 15);
    char *input = malloc((size_t)2 * COLS * ROWS * 4);
    assert_non_null(input);
    uint32_t random = 9;
    for (size_t i = 0; i < (size_t)2 * COLS * ROWS * 4; i++)
        input[i] = (char)((random = random * 1664525 + 1013904223) >> 24);
    check(&lab, ST_TOPK, ST_F32, ST_MK_SHARED, 0, input);
    check(&lab, ST_BOTTOMK, ST_U8, ST_MK_SHARED, 1, input);
    check(&lab, ST_MIDK, ST_I16, ST_MK_RADIX, 0, input);
    free(input);
    close_lab(&lab);
}

/* Rows of a memory of which a binding holds four, then less than one. */
static void test_listed_rows(void **state) {
    (void)state;
    enum { LISTED = 9, LENGTH = 4000, ALL = 30 };
    static const uint32_t list[LISTED] = {29, 3, 3, 0, 17, 4, 5, 28, 11};
    static const uint64_t bindings[] = {1 << 16, 1 << 13};
    int64_t rows[LISTED], want[LISTED * K], got[LISTED * K];
    float *input = malloc(sizeof *input * ALL * LENGTH);
    assert_non_null(input);
    for (int i = 0; i < ALL * LENGTH; i++) input[i] = (float)((int64_t)i * 7919 % 100003);
    for (int i = 0; i < LISTED; i++) rows[i] = list[i];
    for (size_t i = 0; i < sizeof bindings / sizeof bindings[0]; i++) {
        struct lab lab = open_lab(bindings[i]);
        const st_backend_memory *calls = lab.backend.memory;
        void *self = lab.backend.self, *memories[3], *fence;
        st_rank_request request;
        st_plan plan;
        int32_t done = 0;
        st_rank_request_init(&request, ST_TOPK, ALL, LENGTH, K);
        request.outputs = ST_OUT_INDICES;
        const st_rank_buffers buffers = {
            .struct_size = sizeof buffers, .input = input, .row_list = rows, .row_list_count = LISTED, .indices = want};
        assert_fine(st_plan_request(lab.context, &request, "cpu", NULL, &plan));
        assert_fine(st_execute_rank(lab.context, &plan, &buffers));
        const struct {
            const void *bytes;
            uint64_t count;
        } lie[] = {{input, sizeof *input * ALL * LENGTH}, {list, sizeof list}, {got, sizeof got}};
        lab.opened->buffer_bytes = lie[0].count;
        for (int j = 0; j < 3; j++) {
            assert_fine(calls->create(self, lie[j].count, &memories[j]));
            assert_fine(calls->upload(self, memories[j], 0, lie[j].bytes, lie[j].count));
        }
        const st_backend_buffers places = {.struct_size = sizeof places,
                                           .input = {memories[0], 0},
                                           .row_list = {memories[1], 0},
                                           .indices = {memories[2], 0},
                                           .output_rows = LISTED,
                                           .indices_stride = K};
        assert_fine(st_plan_request(lab.context, &request, "wgpu:0", NULL, &plan));
        st_wgpu_counts before, after;
        st_wgpu_device_counts(lab.device, &before);
        assert_fine(calls->run(self, &plan, &places, &fence));
        /* Programs for each entry and row have numbers of their own, but share their scratch. */
        st_wgpu_device_counts(lab.device, &after);
        assert_true(after.buffers < before.buffers + LISTED * ALL + 10);
        while (!done) assert_fine(calls->wait(self, fence, UINT64_MAX, &done));
        assert_fine(calls->download(self, memories[2], 0, got, sizeof got));
        assert_memory_equal(got, want, sizeof want);
        calls->release(self, fence);
        for (int j = 0; j < 3; j++) calls->destroy(self, memories[j]);
        close_lab(&lab);
    }
    free(input);
}

/* A row in device memory whose neighboring columns are farther apart than a binding is long. */
static void test_columns_in_bindings_of_their_own(void **state) {
    (void)state;
    enum { STRIDE = 2100, LENGTH = 3 };
    static float input[LENGTH * STRIDE] = {[0] = 2, [1] = 9, [STRIDE] = 1, [2 * STRIDE] = 3};
    struct lab lab = open_lab(1 << 13);
    const st_backend_memory *calls = lab.backend.memory;
    void *self = lab.backend.self, *memories[2], *fence;
    float best[2];
    int32_t done = 0;
    st_rank_request request;
    st_plan plan;
    st_rank_request_init(&request, ST_TOPK, 1, LENGTH, 2);
    request.col_stride = STRIDE;
    request.outputs = ST_OUT_VALUES;
    lab.opened->buffer_bytes = sizeof input;
    assert_fine(st_plan_request(lab.context, &request, "wgpu:0", NULL, &plan));
    assert_fine(calls->create(self, sizeof input, &memories[0]));
    assert_fine(calls->upload(self, memories[0], 0, input, sizeof input));
    assert_fine(calls->create(self, sizeof best, &memories[1]));
    const st_backend_buffers places = {
        .struct_size = sizeof places, .input = {memories[0], 0}, .values = {memories[1], 0}, .output_rows = 1, .values_stride = 2};
    assert_fine(calls->run(self, &plan, &places, &fence));
    while (!done) assert_fine(calls->wait(self, fence, UINT64_MAX, &done));
    assert_fine(calls->download(self, memories[1], 0, best, sizeof best));
    assert_true(best[0] == 3 && best[1] == 2);
    calls->release(self, fence);
    for (int i = 0; i < 2; i++) calls->destroy(self, memories[i]);
    close_lab(&lab);
}

/* Subgroups are of another size than the device said: the kernel says so, and another one runs before the wait is over. */
static void test_a_wait_for_a_repeated_run(void **state) {
    (void)state;
    enum { LENGTH = 4000 };
    static float input[LENGTH];
    struct lab lab = open_lab(1 << 20);
    const st_backend_memory *calls = lab.backend.memory;
    void *self = lab.backend.self, *memories[2], *fence;
    const st_choice choice = {.mk = ST_MK_WARP, .mkd = ST_MKD_WARP_HEAP};
    int64_t best;
    int32_t done = 0;
    st_rank_request request;
    st_plan plan;
    if (lab.opened->limits.lanes == 0) {
        close_lab(&lab);
        skip();
    }
    lab.opened->limits.lanes *= 2;
    input[1234] = 1;
    st_rank_request_init(&request, ST_TOPK, 1, LENGTH, 1);
    request.outputs = ST_OUT_INDICES;
    assert_fine(st_plan_with_choice(lab.context, &request, "wgpu:0", &choice, &plan));
    assert_fine(calls->create(self, sizeof input, &memories[0]));
    assert_fine(calls->upload(self, memories[0], 0, input, sizeof input));
    assert_fine(calls->create(self, sizeof best, &memories[1]));
    const st_backend_buffers places = {
        .struct_size = sizeof places, .input = {memories[0], 0}, .indices = {memories[1], 0}, .output_rows = 1, .indices_stride = 1};
    assert_fine(calls->run(self, &plan, &places, &fence));
    assert_fine(calls->wait(self, fence, UINT64_C(30000000000), &done));
    assert_int_equal(done, 1);
    assert_fine(calls->download(self, memories[1], 0, &best, sizeof best));
    assert_int_equal(best, 1234);
    calls->release(self, fence);
    for (int i = 0; i < 2; i++) calls->destroy(self, memories[i]);
    close_lab(&lab);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_long_rows), cmocka_unit_test(test_listed_rows),
                                       cmocka_unit_test(test_columns_in_bindings_of_their_own),
                                       cmocka_unit_test(test_a_sort_that_fills_a_binding), cmocka_unit_test(test_a_wait_for_a_repeated_run)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
