/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_transform_runs.c - fft.h on a WebGPU device: arrays in host memory and in the device's, whole and in parts, by several threads, and
 * what is refused. Results are compared with the CPU's; test_transforms.c has the errors.
 */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "wgpu_devices.h"

#include <pthread.h>

#include "base/memory.h"
#include "failing_host.h"
#include "gpu/fft/fft_calls.h"
#include "spectral/fft_request.h"
#include "spiraltorch/spiraltorch.h"
#include "wgpu/native/device.h"
#include "wgpu/wgpu_backend.h"

static st_context *context;

static void assert_fine(st_status status) {
    if (status != ST_OK) fail_msg("%s: %s", st_status_name(status), st_last_message());
}

static void refused(st_status status, st_status expected, const char *words) {
    assert_string_equal(st_status_name(status), st_status_name(expected));
    if (strstr(st_last_message(), words) == NULL) fail_msg("\"%s\" lacks \"%s\"", st_last_message(), words);
}

static int open_context(void **state) {
    (void)state;
    const st_context_options options = {.struct_size = sizeof options, .threads = 2, .heuristics = ST_HEURISTICS_NONE};
    assert_fine(st_context_create(&options, &context));
    return 0;
}

static int close_context(void **state) {
    (void)state;
    st_context_destroy(context);
    return 0;
}

/* Compiling takes a driver that is a program longer than all runs here, so they share one Choice. */
static const st_choice choice = {.mk = ST_MK_SHARED, .wg = 64, .tile_cols = 512, .radix = 4, .segments = 1};

static const char *device(void) {
    st_device_info info = {.struct_size = sizeof info};
    for (int32_t i = 0; i < st_device_count(context); i++)
        if (st_device_at(context, i, &info) == ST_OK && strcmp(info.id, "wgpu:0") == 0 && info.available) return "wgpu:0";
    skip();
    return NULL;
}

/* ---- arrays ------------------------------------------------------------------------------------------------------------- */

enum { MOST = 40000 };

/* Floats of the input, of the CPU's results and of the device's. */
static float input[MOST], wanted[MOST], found[MOST];

static void fill(void) {
    uint32_t random = 5;
    for (int i = 0; i < MOST; i++) {
        random = random * 1664525 + 1013904223;
        input[i] = (float)(random >> 8) / (1 << 23) - 1;
        wanted[i] = found[i] = -77;
    }
}

/* The largest difference lies within the rounding errors of both; what lies between the results is the same. */
static void compare(void) {
    double most = 0, error = 0;
    for (int i = 0; i < MOST; i++) {
        most = fmax(most, fabs((double)wanted[i]));
        error = fmax(error, fabs((double)wanted[i] - (double)found[i]));
    }
    if (!(error <= 4e-6 * most)) fail_msg("an error of %g, where the results go up to %g", error, most);
}

static void expect(const st_fft_request *request) {
    st_fft *fft;
    fill();
    assert_fine(st_fft_create(context, request, "cpu", NULL, &fft));
    assert_fine(st_fft_run(fft, input, wanted, NULL, 0));
    st_fft_destroy(fft);
}

/* Lines of 64 and columns of 8, 5 of them; numbers stand apart on both sides, and some dimensions run backwards. */
static void scatter(st_fft_request *request, int32_t form, int32_t inverse) {
    const int64_t extents[] = {8, 5, 64};
    st_fft_request_init(request, form, ST_F32, 3, extents);
    if (inverse && form == ST_FFT_REAL) {
        const st_view real = request->input;
        request->input = request->output;
        request->output = real;
    }
    request->inverse = inverse;
    request->axis_count = 2;
    request->axes[0] = 0;
    request->axes[1] = 2;
    const int64_t strides[2][3] = {{-1000, 200, 2}, {1, 1400, 9}};
    for (int i = 0; i < 3; i++) {
        request->input.strides[i] = strides[0][i];
        request->output.strides[i] = strides[1][i];
    }
    request->input.base = 7003;
    request->output.base = 9;
}

static void test_host_memory(void **state) {
    (void)state;
    const char *id = device();
    for (int turn = 0; turn < 4; turn++) {
        st_fft_request request;
        st_fft *fft;
        scatter(&request, turn / 2 ? ST_FFT_REAL : ST_FFT_COMPLEX, turn % 2);
        expect(&request);
        assert_fine(st_fft_create(context, &request, id, &choice, &fft));
        assert_int_equal(st_fft_workspace(fft), 0);
        assert_fine(st_fft_run(fft, input, found, NULL, 0));
        compare();
        st_fft_destroy(fft);
    }
    /* The output in the input's place, planned. */
    const int64_t extents[] = {20, 512};
    st_fft_request request;
    st_fft *fft;
    st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F32, 2, extents);
    expect(&request);
    memcpy(found, input, 20 * 512 * 8);
    assert_fine(st_fft_create(context, &request, id, NULL, &fft));
    assert_fine(st_fft_run(fft, found, found, NULL, 0));
    compare();
    st_fft_destroy(fft);
}

/* ---- device memory ---------------------------------------------------------------------------------------------------- */

static st_memory *memory_with(const char *id, const void *bytes, uint64_t size) {
    st_memory *memory;
    assert_fine(st_memory_create(context, id, size, &memory));
    if (bytes != NULL) assert_fine(st_memory_upload(memory, 0, bytes, size));
    return memory;
}

static void finish(st_fence *fence) {
    int32_t done = 0;
    while (!done) assert_fine(st_fence_wait(fence, UINT64_MAX, &done));
    st_fence_destroy(fence);
}

static void test_device_memory(void **state) {
    (void)state;
    const char *id = device();
    for (int turn = 0; turn < 4; turn++) {
        st_fft_request request;
        st_fft *fft;
        st_fence *fence;
        scatter(&request, turn / 2 ? ST_FFT_REAL : ST_FFT_COMPLEX, turn % 2);
        expect(&request);
        st_memory *from = memory_with(id, input, sizeof input), *to = memory_with(id, found, sizeof found);
        const st_memory_place reads = {from, 0}, writes = {to, 0};
        assert_fine(st_fft_create(context, &request, id, &choice, &fft));
        assert_fine(st_fft_run_on(fft, &reads, &writes, turn % 2 ? &fence : NULL));
        st_memory_destroy(from); /* a run keeps what it needs */
        st_fft_destroy(fft);
        if (turn % 2) finish(fence);
        assert_fine(st_memory_download(to, 0, found, sizeof found));
        compare();
        st_memory_destroy(to);
    }
}

static void test_in_place(void **state) {
    (void)state;
    const char *id = device();
    enum { LINES = 7, LENGTH = 600, SKIPPED = 10 };
    for (int turn = 0; turn < 3; turn++) { /* complex, then real and back */
        const int64_t extents[] = {LINES, LENGTH};
        st_fft_request request;
        st_fft *fft;
        st_fft_request_init(&request, turn == 0 ? ST_FFT_COMPLEX : ST_FFT_REAL, ST_F32, 2, extents);
        if (turn > 0) request.input.strides[0] = 2 * request.output.strides[0]; /* each line has room for both */
        if (turn == 2) {
            const st_view real = request.input;
            request.input = request.output;
            request.output = real;
            request.inverse = 1;
        }
        expect(&request);
        st_memory *memory = memory_with(id, NULL, sizeof input + 4 * SKIPPED);
        const st_memory_place place = {memory, 4 * SKIPPED};
        assert_fine(st_memory_upload(memory, 4 * SKIPPED, input, sizeof input));
        assert_fine(st_fft_create(context, &request, id, &choice, &fft));
        assert_fine(st_fft_run_on(fft, &place, &place, NULL));
        assert_fine(st_memory_download(memory, 4 * SKIPPED, found, sizeof found));
        for (int i = 0; i < MOST; i++) /* what lies between the results is another's here */
            if (wanted[i] == -77) found[i] = -77;
        compare();
        st_fft_destroy(fft);
        st_memory_destroy(memory);
    }
}

static uint64_t extent_bytes(const st_view *view, int is_complex) {
    int64_t last = 0;
    for (int32_t i = 0; i < view->dimensions; i++) last += (view->extents[i] - 1) * view->strides[i];
    return (uint64_t)(last + 1) * (is_complex ? 8 : 4);
}

/* Arrays of one number and a little more, along all axes: a real one takes half of what a complex one's kernels read at once. */
static void test_smallest_arrays(void **state) {
    (void)state;
    const char *id = device();
    for (int number = 0; number < 2 * 2 * 4; number++) {
        const int64_t extents[] = {1 + number % 2, 1 + number / 2 % 2};
        st_fft_request request;
        st_fft *fft;
        st_fft_request_init(&request, number / 4 % 2 ? ST_FFT_REAL : ST_FFT_COMPLEX, ST_F32, 2, extents);
        request.axis_count = 2;
        request.axes[0] = 0;
        request.axes[1] = 1;
        if (request.form == ST_FFT_REAL) request.input.strides[0] = 2 * request.output.strides[0];
        if (number / 8) {
            const st_view real = request.input;
            request.input = request.output;
            request.output = real;
            request.inverse = 1;
        }
        expect(&request);
        assert_fine(st_fft_create(context, &request, id, &choice, &fft));
        assert_fine(st_fft_run(fft, input, found, NULL, 0));
        compare();
        /* In memories that have no more room than the numbers, then in one. */
        const uint64_t bytes[] = {extent_bytes(&request.input, request.form == ST_FFT_COMPLEX || request.inverse),
                                  extent_bytes(&request.output, request.form == ST_FFT_COMPLEX || !request.inverse)};
        for (int in_place = 0; in_place < 2; in_place++) {
            st_memory *from = memory_with(id, NULL, in_place && bytes[1] > bytes[0] ? bytes[1] : bytes[0]);
            st_memory *to = in_place ? from : memory_with(id, NULL, bytes[1]);
            const st_memory_place reads = {from, 0}, writes = {to, 0};
            assert_fine(st_memory_upload(from, 0, input, bytes[0]));
            assert_fine(st_fft_run_on(fft, &reads, &writes, NULL));
            for (int i = 0; i < MOST; i++) found[i] = -77;
            assert_fine(st_memory_download(to, 0, found, bytes[1]));
            for (int i = 0; i < MOST; i++) /* what lies between the results is another's */
                if (wanted[i] == -77) found[i] = -77;
            compare();
            if (!in_place) st_memory_destroy(to);
            st_memory_destroy(from);
        }
        st_fft_destroy(fft);
    }
}

static void test_what_is_refused(void **state) {
    (void)state;
    const char *id = device();
    const int64_t extents[] = {4, 64};
    st_fft_request request;
    st_fft *fft;
    st_fence *fence;
    st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F64, 2, extents);
    refused(st_fft_create(context, &request, id, NULL, &fft), ST_E_UNSUPPORTED, "only f32");
    refused(st_fft_create(context, &request, id, &choice, &fft), ST_E_UNSUPPORTED, "only f32");
    st_fft_request_init(&request, ST_FFT_FRACTIONAL, ST_F32, 2, extents);
    refused(st_fft_create(context, &request, id, NULL, &fft), ST_E_UNSUPPORTED, "form: ");
    st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F32, 2, extents);
    st_memory *memory = memory_with(id, input, 4096), *other = memory_with(id, input, 2044);
    const st_memory_place first = {memory, 0}, second = {memory, 2048}, crooked = {other, 2}, small = {other, 0}, none = {NULL, 0};
    assert_fine(st_fft_create(context, &request, "cpu", NULL, &fft));
    refused(st_fft_run_on(fft, &first, &first, NULL), ST_E_UNSUPPORTED, "no memory of its own");
    st_fft_destroy(fft);
    assert_fine(st_fft_create(context, &request, id, &choice, &fft));
    refused(st_fft_run_on(fft, &first, &second, &fence), ST_E_ARGUMENT, "share one buffer");
    assert_null(fence);
    refused(st_fft_run_on(fft, &first, &crooked, NULL), ST_E_ARGUMENT, "output.offset is 2");
    refused(st_fft_run_on(fft, &first, &small, NULL), ST_E_ARGUMENT, "output: bytes 0 to 2048");
    refused(st_fft_run_on(fft, &none, &first, NULL), ST_E_ARGUMENT, "input.memory is NULL");
    refused(st_fft_run(fft, input, input + 1, NULL, 0), ST_E_ARGUMENT, "overlaps");
    st_fft_destroy(fft);
    /* No lines: there is nothing to do, and a fence says so. */
    const int64_t empty[] = {0, 64};
    st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F32, 2, empty);
    assert_fine(st_fft_create(context, &request, id, NULL, &fft));
    assert_fine(st_fft_run(fft, NULL, NULL, NULL, 0));
    assert_fine(st_fft_run_on(fft, &first, &first, &fence));
    finish(fence);
    st_fft_destroy(fft);
    st_memory_destroy(memory);
    st_memory_destroy(other);
}

/* ---- arrays that no binding holds --------------------------------------------------------------------------------------- */

struct lab {
    st_backend backend;
    uint64_t binding_bytes; /* as the device has them */
    st_wgpu_opened *opened;
};

static struct lab open_lab(const st_host *host) {
    struct lab lab;
    const st_wgpu_opened *opened;
    st_wgpu_device *own = st_test_wgpu_device();
    if (own == NULL) skip();
    assert_fine(st_wgpu_device_open(own, &opened));
    lab.opened = (st_wgpu_opened *)opened;
    lab.binding_bytes = opened->limits.binding_bytes;
    assert_fine(st_wgpu_backend_open(host, own, &lab.backend));
    return lab;
}

static st_status run_on_host(const struct lab *lab, const st_fft_request *request, const st_choice *choices, const void *from, void *to,
                             const st_backend_services *services) {
    return st_gpu_fft_calls(&lab->backend)->on_host_memory(lab->backend.self, request, choices, from, to, services);
}

static void run_resident(const struct lab *lab, const st_fft_request *request, const st_choice *choices) {
    const st_backend_memory *calls = lab->backend.memory;
    void *self = lab->backend.self, *fence;
    st_backend_place places[2] = {{NULL, 0}, {NULL, 0}};
    int32_t done;
    for (int i = 0; i < 2; i++) {
        assert_fine(calls->create(self, sizeof input, &places[i].memory));
        assert_fine(calls->upload(self, places[i].memory, 0, i == 0 ? input : found, sizeof input));
    }
    assert_fine(st_gpu_fft_calls(&lab->backend)->on_device_memory(self, request, choices, &places[0], &places[1], &fence));
    assert_fine(calls->wait(self, fence, UINT64_MAX, &done));
    calls->release(self, fence);
    assert_fine(calls->download(self, places[1].memory, 0, found, sizeof found));
    for (int i = 0; i < 2; i++) calls->destroy(self, places[i].memory);
}

static void test_parts(void **state) {
    (void)state;
    st_host host;
    assert_fine(st_host_resolve(NULL, &host));
    const struct lab lab = open_lab(&host);
    const st_choice choices[] = {choice, choice};
    const st_backend_services services = {.struct_size = sizeof services, .threads = 1};
    for (int turn = 0; turn < 4; turn += 3) { /* complex; real numbers from complex ones */
        st_fft_request request, resolved;
        int64_t lines;
        scatter(&request, turn / 2 ? ST_FFT_REAL : ST_FFT_COMPLEX, turn % 2);
        expect(&request);
        assert_fine(st_fft_request_check(&request, &resolved, &lines));
        lab.opened->limits.binding_bytes = 10240; /* two of the five, and there one */
        assert_fine(run_on_host(&lab, &resolved, choices, NULL, NULL, &services));
        assert_fine(run_on_host(&lab, &resolved, choices, input, found, &services));
        compare();
        lab.opened->limits.binding_bytes = 1 << 16;
        fill();
        expect(&request);
        run_resident(&lab, &resolved, choices);
        compare();
        lab.opened->limits.binding_bytes = 1 << 11;
        refused(run_on_host(&lab, &resolved, choices, NULL, NULL, &services), ST_E_UNSUPPORTED, "");
    }
    lab.opened->limits.binding_bytes = lab.binding_bytes;
    lab.backend.close(lab.backend.self);
}

/* ---- several threads, and no memory ---------------------------------------------------------------------------------------- */

struct worker {
    pthread_t thread;
    int number, failures;
};

/* There and back by lengths that others use as well, more of them than tables are kept. */
static void *go_there_and_back(void *argument) {
    struct worker *worker = argument;
    float numbers[2 * 64];
    for (int64_t turn = 0; turn < 50; turn++) {
        const int64_t length = 5 + (turn * 7 + worker->number * 3) % 45; /* all by one kernel */
        for (int32_t inverse = 0; inverse < 2; inverse++) {
            st_fft_request request;
            st_fft *fft = NULL;
            st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F32, 1, &length);
            request.inverse = inverse;
            for (int64_t i = 0; i < 2 * length && !inverse; i++) numbers[i] = (float)((i * 5 + turn) % 11);
            if (st_fft_create(context, &request, "wgpu:0", &choice, &fft) != ST_OK || st_fft_run(fft, numbers, numbers, NULL, 0) != ST_OK)
                worker->failures++;
            st_fft_destroy(fft);
        }
        for (int64_t i = 0; i < 2 * length; i++) worker->failures += fabsf(numbers[i] - (float)((i * 5 + turn) % 11)) > 1e-4f;
    }
    return NULL;
}

static void test_threads(void **state) {
    (void)state;
    (void)device();
    struct worker workers[4];
    for (int i = 0; i < 4; i++) {
        workers[i] = (struct worker){.number = i};
        assert_int_equal(pthread_create(&workers[i].thread, NULL, go_there_and_back, &workers[i]), 0);
    }
    for (int i = 0; i < 4; i++) {
        pthread_join(workers[i].thread, NULL);
        assert_int_equal(workers[i].failures, 0);
    }
}

static void test_no_memory(void **state) {
    (void)state;
    const int64_t extents[] = {3, 64};
    st_fft_request request, resolved;
    int64_t lines;
    st_failing_host failing;
    st_host host;
    st_failing_host_open(&failing, 0);
    assert_fine(st_host_resolve(&failing.host, &host));
    const struct lab lab = open_lab(&host);
    const st_backend_services services = {.struct_size = sizeof services, .threads = 1};
    int64_t failures = 0;
    for (int64_t next = 1, failed = 1; failed; next++) {
        st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F32, 2, extents);
        request.input.extents[1] = request.output.extents[1] = 64 + next; /* tables that are not kept yet */
        request.input.strides[0] = request.output.strides[0] = 64 + next;
        assert_fine(st_fft_request_check(&request, &resolved, &lines));
        expect(&request);
        const int64_t before = failing.failures;
        failing.fail_at = failing.events + next;
        st_status status = run_on_host(&lab, &resolved, &choice, input, found, &services);
        failed = failing.failures > before;
        failing.fail_at = 0;
        assert_string_equal(st_status_name(status), failed ? "ST_E_MEMORY" : "ST_OK");
        failures += failed;
        if (failed) assert_fine(run_on_host(&lab, &resolved, &choice, input, found, &services));
        compare();
        run_resident(&lab, &resolved, &choice);
        compare();
    }
    assert_true(failures >= 3);
    lab.backend.close(lab.backend.self);
    assert_true(st_failing_host_close(&failing));
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_host_memory),     cmocka_unit_test(test_device_memory),
                                       cmocka_unit_test(test_in_place),        cmocka_unit_test(test_parts),
                                       cmocka_unit_test(test_what_is_refused), cmocka_unit_test(test_threads),
                                       cmocka_unit_test(test_no_memory),       cmocka_unit_test(test_smallest_arrays)};
    return cmocka_run_group_tests(tests, open_context, close_context);
}
