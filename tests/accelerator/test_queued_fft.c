/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_queued_fft.c - st_value_fft at the limits of a device, and in recordings. */
#include "base/fail.h"
#include "primitives/gpu/accel_recording.h"
#include "spiraltorch/spiraltorch.h"
#include "twins.h"

static st_value *signals(st_tape *tape, int64_t rows, int64_t length) {
    const st_operand zero = {.dtype = ST_I64}, one = {.dtype = ST_I64, .integer = 1};
    return st_value_reshape(st_value_sin(st_tape_arange(tape, ST_F32, rows * length, &zero, &one)), SHAPE(rows, length));
}

static st_value *on_gpu(st_value *x) { return st_value_to(x, st_accel_info(gpu)->id); }

static st_value *spectra_of(st_value *x, int64_t rows, int64_t length) {
    st_fft_request request;
    st_fft_request_init(&request, ST_FFT_REAL, ST_F32, SHAPE(rows, length));
    request.norm = ST_FFT_FORWARD;
    return st_value_fft(x, &request);
}

static void assert_as_on_cpu(st_tape *tape, const st_value *spectra, int64_t rows, int64_t length) {
    const st_tensor *found, *wanted;
    OK(st_value_read(spectra, &found));
    OK(st_value_read(spectra_of(signals(tape, rows, length), rows, length), &wanted));
    const float *found_parts = st_tensor_elements(found), *wanted_parts = st_tensor_elements(wanted);
    for (int64_t i = 0; i < rows * (length / 2 + 1) * 2; i++) assert_float_equal(found_parts[i], wanted_parts[i], 1e-5f);
}

/* Compares a transform with the CPU's while the device has other limits. Returns its costs. */
static st_device_counts run_within(st_gpu_opened limits, int64_t rows, int64_t length) {
    st_tape *tape;
    st_device_counts before = {.struct_size = sizeof before}, after = before;
    OK(st_tape_create(context, NULL, &tape));
    st_value *x = on_gpu(signals(tape, rows, length));
    OK(st_tape_counts(tape, st_accel_info(gpu)->id, &before));

    const st_gpu_opened usual = gpu->opened;
    gpu->opened = limits;
    const st_value *spectra = spectra_of(x, rows, length);
    gpu->opened = usual;

    OK(st_tape_counts(tape, st_accel_info(gpu)->id, &after));
    assert_as_on_cpu(tape, spectra, rows, length);
    st_tape_destroy(tape);
    return (st_device_counts){.dispatches = after.dispatches - before.dispatches, .fallbacks = after.fallbacks - before.fallbacks};
}

static void test_a_batch_beyond_a_binding_is_split(void **state) {
    (void)state;
    st_gpu_opened limits = gpu->opened;
    limits.limits.binding_bytes = 4096;
    const st_device_counts cost = run_within(limits, 37, 64);
    assert_true(cost.dispatches >= 3 && cost.fallbacks == 0);
}

static void test_a_line_beyond_a_binding_falls_back(void **state) {
    (void)state;
    st_gpu_opened limits = gpu->opened;
    limits.limits.binding_bytes = 4096;
    assert_int_equal(run_within(limits, 1, 2048).fallbacks, 1);
}

static void test_a_spectrum_beyond_a_buffer_falls_back(void **state) {
    (void)state;
    st_gpu_opened limits = gpu->opened;
    limits.buffer_bytes = sizeof(float[16][64]);
    assert_int_equal(run_within(limits, 16, 64).fallbacks, 1);
}

enum { LONG_LINE = 1 << 16 }; /* which takes several passes */
static const st_gpu_calls *driver_calls;
static int large_buffers_left;

static st_status take_no_storage(void *driver, int32_t use, uint64_t bytes, st_gpu_buffer **buffer) {
    if (use == ST_GPU_USE_STORAGE) return st_fail(ST_E_MEMORY, "the device is full");
    return driver_calls->take(driver, use, bytes, buffer);
}

static st_status make_nothing_large(void *driver, uint64_t bytes, void **handle) {
    return bytes >= LONG_LINE * sizeof(float) && --large_buffers_left < 0 ? st_fail(ST_E_MEMORY, "the device is full")
                                                                          : driver_calls->make(driver, bytes, handle);
}

/* Counts the fallbacks of a transform while one user of the driver gets no storage buffer from its pool, and few large ones. */
static int64_t fallbacks_without_storage(const st_gpu_calls **user, int64_t length) {
    static st_gpu_calls full; /* it stays in use if an assertion fails */
    driver_calls = *user;
    full = *driver_calls;
    full.take = take_no_storage;
    full.make = make_nothing_large;

    *user = &full;
    const st_device_counts cost = run_within(gpu->opened, 1, length);
    *user = driver_calls;
    return (int64_t)cost.fallbacks;
}

static void test_a_transform_without_memory_for_its_tables_falls_back(void **state) {
    (void)state;
    st_gpu_tables_close(gpu->gpu);
    assert_int_equal(fallbacks_without_storage(&gpu->gpu->calls, 64), 1);
    assert_int_equal(run_within(gpu->opened, 1, 64).fallbacks, 0);
}

static void test_a_transform_without_memory_for_its_scratch_falls_back(void **state) {
    (void)state;
    OK(st_accel_trim(gpu));
    large_buffers_left = 2; /* the input and the output */
    assert_int_equal(fallbacks_without_storage(&gpu->calls, LONG_LINE), 1);
    assert_true(large_buffers_left < 0);
}

static void test_a_recording_holds_its_tables(void **state) {
    (void)state;
    st_tape *tape;
    st_recording *recording;
    OK(st_tape_create(context, NULL, &tape));
    st_value *x = on_gpu(signals(tape, 2, 64));
    OK(st_recording_begin(tape, st_accel_info(gpu)->id, &recording));
    const st_value *spectra = spectra_of(x, 2, 64);
    OK(st_recording_end(recording, NULL));

    OK(st_accel_finish(gpu));                 /* the open batch holds them too */
    st_gpu_tables *tables = gpu->gpu->tables; /* the most recently used */
    st_gpu_tables_hold(gpu->gpu, tables);
    st_gpu_tables_close(gpu->gpu);
    assert_true(tables->users > 1);
    OK(st_recording_replay(recording, 0));
    assert_as_on_cpu(tape, spectra, 2, 64);

    st_recording_destroy(recording);
    assert_int_equal(tables->users, 1);
    st_gpu_tables_drop(gpu->gpu, tables);
    st_tape_destroy(tape);
}

int main(void) {
    const struct CMUnitTest tests[] = {DEVICE_TEST(test_a_batch_beyond_a_binding_is_split),
                                       DEVICE_TEST(test_a_line_beyond_a_binding_falls_back),
                                       DEVICE_TEST(test_a_spectrum_beyond_a_buffer_falls_back),
                                       DEVICE_TEST(test_a_transform_without_memory_for_its_tables_falls_back),
                                       DEVICE_TEST(test_a_transform_without_memory_for_its_scratch_falls_back),
                                       DEVICE_TEST(test_a_recording_holds_its_tables)};
    return run_on_device(tests, sizeof tests / sizeof tests[0]);
}
