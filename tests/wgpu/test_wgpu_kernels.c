/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_wgpu_kernels.c - what random runs through the backend do not reach: rows that no binding holds, and how often a kernel
 * reads an element.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "kernel_names.h"
#include "wgpu/wgpu_backend.h"
#include "wgpu_devices.h"

#include "wgpu/native/record.h"
#include "gpu_plan/kernel.h"
#include "base/memory.h"
#include "device/caps.h"
#include "gpu_plan/planner.h"
#include "random_elements.h"
#include "rank/reference.h"
#include "rank/request.h"

static st_wgpu_device *device;
static const st_wgpu_opened *opened;
static st_gpu_program program;
static st_random randomness;

static int open_device(void **state) {
    (void)state;
    device = st_test_wgpu_device();
    if (device != NULL && st_wgpu_device_open(device, &opened) != ST_OK) fail_msg("%s", st_last_message());
    st_random_seed(&randomness, 20240611);
    return 0;
}

static int close_device(void **state) {
    (void)state;
    if (device != NULL) st_wgpu_device_close(device);
    return 0;
}

static void assert_fine(st_status status) {
    if (status != ST_OK) fail_msg("%s: %s", st_status_name(status), st_last_message());
}

/* Runs `program`; the words of STATE go to `words`. */
static void run(const st_gpu_layout *layout, const void *input, void *values, void *indices, uint32_t words[ST_GPU_STATE_WORDS]) {
    const uint64_t bytes[ST_GPU_BINDINGS] = {[ST_GPU_INPUT] = layout->input_bytes, [ST_GPU_VALUES] = layout->values_bytes,
                                             [ST_GPU_INDICES] = layout->indices_bytes, [ST_GPU_SCRATCH] = program.scratch_bytes,
                                             [ST_GPU_STATE] = ST_GPU_STATE_WORDS * 4};
    st_gpu_buffer *buffers[ST_GPU_BINDINGS] = {NULL}, *numbers;
    st_gpu_bindings bindings = {.span = {{NULL, 0, 0}}};
    WGPUCommandEncoder encoder;
    st_gpu_ticket ticket;
    memset(words, 0, ST_GPU_STATE_WORDS * 4);
    for (int i = 0; i < ST_GPU_BINDINGS; i++) {
        if (bytes[i] == 0) continue;
        assert_fine(st_wgpu_buffer_take(device, ST_GPU_USE_STORAGE, bytes[i], &buffers[i]));
        bindings.span[i] = (st_gpu_span){buffers[i]->handle, 0, bytes[i]};
    }
    assert_fine(st_wgpu_upload(device, buffers[ST_GPU_INPUT]->handle, 0, input, layout->input_bytes));
    assert_fine(st_wgpu_upload(device, buffers[ST_GPU_STATE]->handle, 0, words, ST_GPU_STATE_WORDS * 4));
    assert_fine(st_wgpu_encoder(device, &encoder));
    assert_fine(st_gpu_record(&st_wgpu_calls, device, &program, &bindings, encoder, &numbers));
    assert_fine(st_wgpu_submit(device, encoder, "a test", &ticket));
    st_wgpu_buffer_give(device, numbers);
    assert_fine(st_wgpu_finish(device, ticket, "a test"));
    assert_fine(st_wgpu_download(device, buffers[ST_GPU_VALUES]->handle, 0, values, layout->values_bytes));
    assert_fine(st_wgpu_download(device, buffers[ST_GPU_INDICES]->handle, 0, indices, layout->indices_bytes));
    assert_fine(st_wgpu_download(device, buffers[ST_GPU_STATE]->handle, 0, words, ST_GPU_STATE_WORDS * 4));
    for (int i = 0; i < ST_GPU_BINDINGS; i++) st_wgpu_buffer_give(device, buffers[i]);
}

static uint64_t whole_words(uint64_t bytes) { return (bytes + 3) / 4 * 4; }

/* Composes and runs a request on random data, and compares with the reference. Returns the elements read. */
static uint32_t check(const st_rank_request *asked, const st_choice *drawn, const st_gpu_limits *limits, st_data data) {
    st_rank_request request;
    st_rank_buffers checked;
    st_host host;
    st_host_resolve(NULL, &host);
    assert_fine(st_request_check(asked, 1, &request));
    const uint64_t size = (uint64_t)st_dtype_size(request.dtype), index_size = request.index_dtype == ST_I64 ? 8 : 4;
    const uint64_t rows = (uint64_t)request.rows, cols = (uint64_t)request.cols, width = (uint64_t)st_request_width(&request);
    const uint64_t elements = (rows - 1) * (uint64_t)request.row_stride + (cols - 1) * (uint64_t)request.col_stride + 1;
    const st_gpu_layout layout = {.input_bytes = whole_words(elements * size),
                                  .values_bytes = whole_words(rows * width * size),
                                  .indices_bytes = rows * width * index_size,
                                  .row_stride = request.row_stride,
                                  .col_stride = request.col_stride,
                                  .values_stride = width,
                                  .indices_stride = width,
                                  .output_rows = rows,
                                  .count_reads = 1};
    char *input = calloc(1, layout.input_bytes), *values = calloc(2, layout.values_bytes), *indices = calloc(2, layout.indices_bytes);
    assert_true(input != NULL && values != NULL && indices != NULL);
    st_random_fill(&randomness, request.dtype, data, input, elements);
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .values = values, .indices = indices};
    assert_fine(st_buffers_check(&request, &buffers, &checked));
    assert_fine(st_reference_rank(&host, &request, &checked));
    st_choice choice = *drawn;
    const st_device_caps caps = st_caps_with_shared_mem(st_caps_wgpu(limits->lanes ? (int32_t)limits->lanes : 32, limits->lanes != 0,
                                                                     (int32_t)limits->invocations), limits->shared_bytes);
    st_gpu_normalise(&request, &caps, &choice, NULL);
    assert_fine(st_gpu_compose(&request, &choice, limits, &layout, &program));
    uint32_t words[ST_GPU_STATE_WORDS];
    run(&layout, input, values + layout.values_bytes, indices + layout.indices_bytes, words);
    assert_int_equal(words[ST_GPU_STATE_FLAGS], 0);
    if (memcmp(values, values + layout.values_bytes, rows * width * size) != 0 ||
        memcmp(indices, indices + layout.indices_bytes, layout.indices_bytes) != 0)
        fail_msg("kind %d %s order %d cols %llu k %lld [%lld, %lld) data %s mk %d mkd %d u2 %d wg %d ch %d binding %llu: not the reference's answer",
                 request.kind, st_dtype_name(request.dtype), request.order, (unsigned long long)cols, (long long)request.k,
                 (long long)request.lo, (long long)request.hi, st_data_name(data), choice.mk, choice.mkd, choice.use_2ce, choice.wg,
                 choice.ch, (unsigned long long)limits->binding_bytes);
    free(input);
    free(values);
    free(indices);
    return words[ST_GPU_STATE_READS];
}

/* It also reads a sample, its candidates again, and part of a row's last block twice. */
static void test_the_filter_sweeps_once(void **state) {
    (void)state;
    if (device == NULL) skip();
    static const st_data shapes[] = {ST_DATA_NORMAL, ST_DATA_ASCENDING, ST_DATA_DESCENDING, ST_DATA_EQUAL, ST_DATA_FEW, ST_DATA_MASKED};
    static const int64_t widths[] = {100, 5000, 40000}, ks[] = {2, 8, 64};
    for (size_t shape = 0; shape < sizeof shapes / sizeof shapes[0]; shape++)
        for (size_t i = 0; i < 3; i++)
            for (int32_t two = 0; two < 2; two++) {
                st_rank_request request;
                st_rank_request_init(&request, ST_TOPK, 3, widths[i], ks[(shape + i) % 3]);
                const st_choice choice = {.mk = ST_MK_SHARED, .mkd = ST_MKD_FILTER, .use_2ce = two, .wg = 64, .tile = 512, .ctile = 256};
                const int64_t elements = request.rows * request.cols;
                assert_in_range(check(&request, &choice, &opened->limits, shapes[shape]), elements, elements + elements / 2);
            }
}

static void test_rows_that_no_binding_holds(void **state) {
    (void)state;
    if (device == NULL) skip();
    static const st_choice choices[] = {{.mk = ST_MK_SHARED, .mkd = ST_MKD_FILTER}, {.mk = ST_MK_BITONIC}, {.mk = ST_MK_RADIX}};
    enum { BINDING = 128 << 10 };
    st_gpu_limits limits = opened->limits;
    limits.binding_bytes = BINDING;
    int ranged = 0;
    for (int32_t i = 0; i < 12; i++) { /* each type once, each family with each kind once; drivers compile for seconds a case */
        st_rank_request request;
        const st_dtype dtype = ST_F32 + (st_dtype)i;
        const int64_t held = BINDING / st_dtype_size(dtype), cols = st_random_between(&randomness, held + 1, 3 * held);
        const int64_t width = st_random_between(&randomness, 1, i % 3 ? 60 : 1000);
        st_rank_request_init(&request, ST_TOPK + (int32_t)(i % 4), 1, cols, width);
        request.dtype = dtype;
        request.index_dtype = st_random_below(&randomness, 2) ? ST_I32 : ST_I64;
        request.order = (int32_t)st_random_below(&randomness, 2);
        if (request.kind == ST_WINDOW) {
            request.lo = st_random_between(&randomness, 0, cols - width);
            request.hi = request.lo + width;
            request.descending = (int32_t)st_random_below(&randomness, 2);
        }
        st_choice choice = choices[i % 3];
        choice.use_2ce = (int32_t)st_random_below(&randomness, 2);
        choice.wg = 64;
        choice.ch = st_random_below(&randomness, 2) ? 0 : 1000;
        check(&request, &choice, &limits, (st_data)st_random_below(&randomness, ST_DATA_COUNT));
        ranged += st_is_kernel(&program.steps[program.count - 1].variant, "pick");
    }
    assert_true(ranged > 8);
}

/* A binding that holds fewer columns than the row keeps: each piece of it would leave less than the merge reads. */
static void test_bindings_that_hold_less_than_is_kept(void **state) {
    (void)state;
    if (device == NULL) skip();
    static const st_choice choices[] = {{.mk = ST_MK_SHARED, .mkd = ST_MKD_FILTER}, {.mk = ST_MK_SHARED, .mkd = ST_MKD_KWAY},
                                        {.mk = ST_MK_SHARED, .mkd = ST_MKD_HEAP},   {.mk = ST_MK_WARP, .mkd = ST_MKD_WARP_HEAP},
                                        {.mk = ST_MK_BITONIC},                      {.mk = ST_MK_RADIX}};
    st_gpu_limits limits = opened->limits;
    limits.binding_bytes = 128 << 10;
    for (size_t i = 0; i < sizeof choices / sizeof choices[0]; i++) {
        st_rank_request request;
        st_choice choice = choices[i];
        choice.wg = 64;
        choice.kl = 32;
        st_rank_request_init(&request, ST_TOPK, 1, 200, 150);
        request.row_stride = 200 * 300;
        request.col_stride = 300;
        check(&request, &choice, &limits, ST_DATA_NORMAL);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_filter_sweeps_once),
        cmocka_unit_test(test_rows_that_no_binding_holds),
        cmocka_unit_test(test_bindings_that_hold_less_than_is_kept),
    };
    return cmocka_run_group_tests(tests, open_device, close_device);
}
