/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_queue.c - batching, the buffer pool, threads, the device's limits, and failures. */
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "own_kernel.h"
#include "primitives/gpu/accel_queue.h"
#include "twins.h"

static st_status add_number(const st_accel_array *x, double number, const st_accel_array *out) {
    const st_accel_array term = st_accel_real(number);
    const st_accel_map_call call = {.op = ST_MAP_ADD, .derivative = ST_FORWARD, .type = ST_F32, .operands = {x, &term}, .out = out};
    return st_accel_map(gpu, &call);
}

static void test_opening(void **state) {
    (void)state;
    st_accelerator *other;
    OK(st_accel_open(context, st_accel_info(gpu)->id, &other));
    assert_ptr_equal(other, gpu);
    assert_int_equal(st_accel_open(context, "cpu", &other), ST_E_UNSUPPORTED);
    assert_int_equal(st_accel_open(context, "cuda:99", &other), ST_E_DEVICE);
    assert_null(other);
}

/* Uploads bypass the open batch. If one got a buffer that the batch reads, 1 + 1 would be 51. */
static void test_an_upload_does_not_overtake_dispatches(void **state) {
    (void)state;
    const float one = 1, fifty = 50;
    const twin sum = random_twin(ST_F32, 2, 2, SHAPE(1));
    for (int for_upload = 0; for_upload < 2; for_upload++) {
        st_accel_array x = st_accel_contiguous(NULL, ST_F32, SHAPE(1));
        st_accel_buffer *next;
        OK(st_accel_take(gpu, ST_F32, 1, 1, &x.buffer));
        OK(st_accel_upload(gpu, x.buffer, ST_F32, 0, 1, &one));
        OK(add_number(&x, 1, &sum.array));
        st_accel_give(gpu, x.buffer);
        const uint64_t submissions = counts_now().submissions;
        OK(st_accel_take(gpu, ST_F32, 1, for_upload, &next));
        OK(st_accel_upload(gpu, next, ST_F32, 0, 1, &fifty));
        assert_int_equal(next == x.buffer, !for_upload);
        assert_int_equal(counts_now().submissions - submissions, !for_upload);
        st_accel_give(gpu, next);
        expect_same("1 + 1", sum, 0, 0);
    }
}

static void test_only_a_whole_upload_clears_a_fault(void **state) {
    (void)state;
    const twin table = twin_of(ST_F32, (float[]){1, 2}, SHAPE(2)), index = twin_of(ST_I64, (int64_t[]){0, 1, 2}, SHAPE(3));
    const st_accel_indexed indexed = {strided(table, 0, SHAPE(3), SHAPE(0)).array, 1, 0, {{&index.array, 2, 1}}};
    const float fresh[3] = {7, 8, 9};
    float read[3];
    for (int is_found_first = 0; is_found_first < 2; is_found_first++) {
        st_accel_array out = st_accel_contiguous(NULL, ST_F32, SHAPE(3));
        OK(st_accel_take(gpu, ST_F32, 3, 0, &out.buffer));
        OK(st_accel_gather(gpu, &indexed, &out));
        if (is_found_first) assert_int_equal(st_accel_finish(gpu), ST_E_RANGE);
        OK(st_accel_upload(gpu, out.buffer, ST_F32, 0, 2, fresh));
        if (!is_found_first) assert_int_equal(st_accel_finish(gpu), ST_E_RANGE);
        assert_int_equal(st_accel_download(gpu, out.buffer, ST_F32, 0, 3, read), ST_E_RANGE);
        OK(st_accel_upload(gpu, out.buffer, ST_F32, 0, 3, fresh));
        OK(st_accel_download(gpu, out.buffer, ST_F32, 0, 3, read));
        assert_memory_equal(read, fresh, sizeof read);
        st_accel_give(gpu, out.buffer);
    }
}

static void test_batches_the_pool_and_new_shapes(void **state) {
    (void)state;
    const twin total = random_twin(ST_F32, 0, 0, SHAPE(40));
    st_accel_counts before = {0};
    for (int64_t round = 0; round < 3; round++) {
        before = counts_now();
        const twin view = strided(total, round, SHAPE(2, 7 + round), SHAPE(20, 1));
        for (int step = 0; step < 75; step++) {
            st_accel_array temporary = st_accel_contiguous(NULL, ST_F32, view.array.axes, view.array.shape);
            OK(st_accel_take(gpu, ST_F32, 2 * (7 + round), 0, &temporary.buffer));
            OK(add_number(&view.array, 3, &temporary));
            OK(add_number(&temporary, -2, &view.array));
            st_accel_give(gpu, temporary.buffer);
        }
        for (int64_t i = 0; i < 2 * (7 + round); i++) *element_at(view, view.array.axes, view.array.shape, i) += 75;
        expect_same("total", total, 0, 0);
    }
    const st_accel_counts after = counts_now();
    assert_int_equal(after.dispatches - before.dispatches, 150);
    assert_int_equal(after.submissions - before.submissions, 3);
    assert_int_equal(after.waits - before.waits, 1);
    assert_int_equal(after.downloaded - before.downloaded, 160);
    assert_int_equal(after.kernels, before.kernels);
    assert_int_equal(after.buffers, before.buffers);
    OK(st_accel_trim(gpu));
    assert_int_equal(counts_now().reserved_bytes, after.used_bytes);
}

static void test_an_idle_buffer_serves_half_its_size(void **state) {
    (void)state;
    st_accel_buffer *idle, *taken;
    OK(st_accel_trim(gpu));
    OK(st_accel_take(gpu, ST_F32, 4096, 0, &idle));
    st_accel_give(gpu, idle);
    gpu->sizes_vary = true;
    static const int64_t counts[] = {2048, 1792};
    for (int i = 0; i < 2; i++) {
        OK(st_accel_take(gpu, ST_F32, counts[i], 0, &taken));
        assert_int_equal(taken == idle, i == 0);
        assert_int_equal(counts_now().used_bytes, counts[i] * 4);
        st_accel_give(gpu, taken);
    }
    OK(st_accel_trim(gpu));
    assert_false(gpu->sizes_vary);
}

/* Returns NULL if all results were right. */
static void *count_up(void *start) {
    int is_right = 1;
    for (int i = 0; i < 40 && is_right; i++) {
        st_accel_array x = st_accel_contiguous(NULL, ST_F32, SHAPE(1));
        float number = *(const float *)start + (float)i, result = 0;
        is_right = st_accel_take(gpu, ST_F32, 1, i % 2, &x.buffer) == ST_OK &&
                   st_accel_upload(gpu, x.buffer, ST_F32, 0, 1, &number) == ST_OK && add_number(&x, 1, &x) == ST_OK &&
                   st_accel_download(gpu, x.buffer, ST_F32, 0, 1, &result) == ST_OK && add_number(&x, 1, &x) == ST_OK &&
                   result == number + 1;
        st_accel_give(gpu, x.buffer);
    }
    return is_right ? NULL : start;
}

static void test_threads(void **state) {
    (void)state;
    static float starts[] = {100, 200, 300, 400};
    pthread_t threads[4];
    for (int i = 0; i < 4; i++) assert_int_equal(pthread_create(&threads[i], NULL, count_up, &starts[i]), 0);
    for (int i = 0; i < 4; i++) {
        void *wrong;
        assert_int_equal(pthread_join(threads[i], &wrong), 0);
        assert_null(wrong);
    }
}

/* At WebGPU's minimum limits, 136 MB need two bindings, and each of those more than 65535 workgroups. */
static void test_more_than_one_binding(void **state) {
    (void)state;
    enum { COUNT = 34000000 };
    if (gpu->binding_bytes > (uint64_t)COUNT * sizeof(float)) skip();
    const twin places = twin_of(ST_I64, (int64_t[]){0, COUNT / 2 - 1, COUNT / 2, -1}, SHAPE(4));
    const twin found = twin_of(ST_I32, (int32_t[]){0, COUNT / 2 - 1, COUNT / 2, COUNT - 1}, SHAPE(4));
    const st_accel_array ramp = st_accel_contiguous(NULL, ST_I64, SHAPE(COUNT)), zero = st_accel_integer(0);
    st_accel_array large = st_accel_contiguous(NULL, ST_I32, SHAPE(COUNT));
    OK(st_accel_take(gpu, ST_I32, COUNT, 0, &large.buffer));
    OK(st_accel_copy(gpu, &ramp, &large));
    OK(st_accel_copy(gpu, &zero, &found.array));
    const st_accel_indexed indexed = {
        {.buffer = large.buffer, .dtype = ST_I32, .axes = 1, .shape = {4}}, 1, 1, {{&places.array, COUNT, 1}}};
    OK(st_accel_gather(gpu, &indexed, &found.array));
    st_accel_give(gpu, large.buffer);
    expect_same("ends of the halves", found, 0, 0);
    OK(st_accel_trim(gpu));
}

/* The translation to C++ once had these functions for unsigned integers alone, and gave 0, 2 and 2^32 for the first three. */
static void test_min_max_and_clamp_keep_their_type(void **state) {
    (void)state;
    static const char wgsl[] = "struct Unused { words: array<vec4<u32>, 32>, }\n"
                               "@group(0) @binding(0) var<uniform> unused: Unused;\n"
                               "@group(0) @binding(1) var<storage, read_write> x: array<f32>;\n"
                               "@compute @workgroup_size(3) fn main(@builtin(local_invocation_index) i: u32) {\n"
                               "    x[3u + i] = min(x[i], 1.0f);\n"
                               "    x[6u + i] = clamp(x[i], -1.0f, 2.25f);\n"
                               "    x[9u + i] = f32(max(i32(x[i]), -5));\n"
                               "    x[i] = max(x[i], 0.0f);\n"
                               "}\n";
    const float wanted[] = {0.75f, 2.5f, 0, 0.75f, 1, -1.5f, 0.75f, 2.25f, -1, 0, 2, -1};
    const twin x = twin_of(ST_F32, (float[12]){0.75f, 2.5f, -1.5f}, SHAPE(12));
    OK(enqueue_own_kernel(gpu, wgsl, 1, 3, x.array.buffer, sizeof wanted));
    memcpy(x.memory, wanted, sizeof wanted);
    expect_same("results", x, 0, 0);
}

static int refusals; /* of the next allocations */
static const st_gpu_calls *real_calls;

static st_status make_unless_full(void *driver, uint64_t bytes, void **buffer) {
    return refusals-- > 0 ? st_fail(ST_E_MEMORY, "full") : real_calls->make(driver, bytes, buffer);
}

static void test_out_of_memory(void **state) {
    (void)state;
    const twin x = random_twin(ST_F32, 1, 1, SHAPE(10)), y = random_twin(ST_F32, 2, 2, SHAPE(10));
    st_accel_buffer *buffer;
    assert_int_equal(st_accel_take(gpu, ST_F32, INT64_MAX, 0, &buffer), ST_E_MEMORY);
    assert_non_null(strstr(st_last_message(), "is out of memory"));

    /* The first refusal empties the pool. The second is an error, after which queued work is still right. */
    st_gpu_calls calls = *(real_calls = gpu->calls);
    calls.make = make_unless_full;
    gpu->calls = &calls;
    for (int count = 1; count <= 2; count++) {
        OK(add_number(&x.array, 1, &y.array));
        refusals = count;
        assert_int_equal(st_accel_take(gpu, ST_F32, 100000 * count, 0, &buffer), count == 1 ? ST_OK : ST_E_MEMORY);
        assert_int_equal(counts_now().reserved_bytes, counts_now().used_bytes);
        st_accel_give(gpu, buffer);
    }
    gpu->calls = real_calls;
    assert_non_null(strstr(st_last_message(), "is out of memory: 917504 bytes were requested"));
    expect_same("after the error", y, 0, 0);

    /* From now on, an array takes no larger buffer than it needs. */
    st_accel_buffer *idle;
    OK(st_accel_take(gpu, ST_F32, 4096, 0, &idle));
    st_accel_give(gpu, idle);
    gpu->sizes_vary = true;
    OK(st_accel_take(gpu, ST_F32, 2048, 0, &buffer));
    assert_ptr_not_equal(buffer, idle);
    st_accel_give(gpu, buffer);
    OK(st_accel_trim(gpu));
}

static st_gpu_opened pretended;

static st_status open_as_pretended(void *driver, st_gpu_opened *opened) {
    const st_status status = real_calls->open(driver, opened);
    opened->is_discrete = pretended.is_discrete;
    opened->limits.units = pretended.limits.units;
    return status;
}

static double max_work_if(bool is_discrete, uint32_t units) {
    st_accelerator *other;
    st_gpu_calls calls = *(real_calls = gpu->calls);
    calls.open = open_as_pretended;
    pretended = (st_gpu_opened){.is_discrete = is_discrete, .limits.units = units};
    gpu->gpu->calls = &calls;
    const st_status status = st_accel_create(context, gpu->position, gpu->gpu, &other);
    gpu->gpu->calls = real_calls;
    OK(status);
    const double max_work = other->max_work;
    other->client.close(&other->client);
    return max_work;
}

static void test_large_gpus_get_longer_dispatches(void **state) {
    (void)state;
    if (st_gpu_is_simt(gpu->info.caps.backend)) {
        assert_true(max_work_if(false, 1) == 16e9);
        assert_true(max_work_if(false, 132) == 64e9);
    } else {
        assert_true(max_work_if(false, 16) == 8e9);
        assert_true(max_work_if(true, 0) == 64e9);
    }
}

static void test_a_forked_child_gets_an_error(void **state) {
    (void)state;
    const twin x = random_twin(ST_F32, 1, 1, SHAPE(10));
    int status;
    const pid_t child = fork();
    if (child == 0) {
        const int is_refused = add_number(&x.array, 1, &x.array) == ST_E_DEVICE && st_accel_finish(gpu) == ST_E_DEVICE;
        st_accel_give(gpu, x.array.buffer);
        _exit(!is_refused);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    expect_same("in the parent", x, 0, 0);
}

#ifdef ST_WGPU
#include "wgpu/native/device.h"
#endif

/* Returns 0 for a real CUDA or HIP device, which cannot be made to fail. */
static int lose_device(void) {
    const int32_t backend = st_accel_info(gpu)->caps.backend;
#ifdef ST_WGPU
    if (backend != ST_BACKEND_CUDA && backend != ST_BACKEND_HIP) {
        st_wgpu_device_kill(gpu->driver, "the test has destroyed it");
        return 1;
    }
#endif
    const char *path = getenv(backend == ST_BACKEND_HIP ? "ST_HIP_LIBRARY" : "ST_CUDA_LIBRARY");
    void *emulator = path != NULL ? dlopen(path, RTLD_NOW | RTLD_NOLOAD) : NULL;
    void (*make_fail)(const char *) = NULL;
    if (emulator != NULL) *(void **)&make_fail = dlsym(emulator, "simt_fail");
    if (make_fail != NULL) make_fail("cuLaunchKernel=719"); /* CUDA_ERROR_LAUNCH_FAILED */
    return make_fail != NULL;
}

/* This must be the last test. */
static void test_a_lost_device(void **state) {
    (void)state;
    const twin x = random_twin(ST_F32, 1, 1, SHAPE(10));
    st_accel_buffer *buffer;
    OK(add_number(&x.array, 1, &x.array));
    if (!lose_device()) skip();
    assert_int_equal(st_accel_download(gpu, x.array.buffer, ST_F32, 0, 10, x.memory), ST_E_DEVICE);
    assert_int_equal(add_number(&x.array, 1, &x.array), ST_E_DEVICE);
    assert_int_equal(st_accel_take(gpu, ST_F32, 1, 0, &buffer), ST_E_DEVICE);
    assert_non_null(strstr(st_last_message(), "was lost"));
}

int main(void) {
    const struct CMUnitTest tests[] = {DEVICE_TEST(test_opening),
                                       DEVICE_TEST(test_an_upload_does_not_overtake_dispatches),
                                       DEVICE_TEST(test_only_a_whole_upload_clears_a_fault),
                                       DEVICE_TEST(test_batches_the_pool_and_new_shapes),
                                       DEVICE_TEST(test_an_idle_buffer_serves_half_its_size),
                                       DEVICE_TEST(test_threads),
                                       DEVICE_TEST(test_more_than_one_binding),
                                       DEVICE_TEST(test_min_max_and_clamp_keep_their_type),
                                       DEVICE_TEST(test_out_of_memory),
                                       DEVICE_TEST(test_large_gpus_get_longer_dispatches),
                                       DEVICE_TEST(test_a_forked_child_gets_an_error),
                                       DEVICE_TEST(test_a_lost_device)};
    return run_on_device(tests, sizeof tests / sizeof tests[0]);
}
