/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* twins.c - arrays on both the host and a device. */
#include "twins.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "primitives/cursor.h"
#include "primitives/gpu/accel_queue.h"
#include "primitives/map_table.h"

st_context *context;
st_accelerator *gpu;
const st_resources *cpu;

enum { MOST_OWNED = 1 << 14 };

static struct {
    void *memory;
    st_accel_buffer *buffer;
} owned[MOST_OWNED];
static int owned_count;
static uint64_t binding_bytes, random_state;
static uint32_t max_groups;

static void skip_test(void **state) {
    (void)state;
    skip();
}

int run_on_device(const struct CMUnitTest *tests, size_t count) {
    const st_context_options options = {.struct_size = sizeof options, .threads = 1, .heuristics = ST_HEURISTICS_NONE};
    const char *id = getenv("ST_TEST_DEVICE");
    int failures = 1;
    if (st_context_create(&options, &context) == ST_OK && st_accel_open(context, id != NULL ? id : "wgpu:0", &gpu) == ST_OK) {
        cpu = st_resources_of(context);
        binding_bytes = gpu->binding_bytes;
        max_groups = gpu->opened.limits.groups;
        failures = _cmocka_run_group_tests(st_accel_info(gpu)->id, tests, count, NULL, NULL);
    } else {
        const struct CMUnitTest none[] = {cmocka_unit_test(skip_test)};
        printf("no device: %s\n", st_last_message());
        if (id == NULL && getenv("ST_TEST_WGPU") == NULL) failures = cmocka_run_group_tests(none, NULL, NULL);
    }
    st_context_destroy(context);
    return failures;
}

int free_twins(void **state) {
    (void)state;
    for (; owned_count > 0; owned_count--) {
        free(owned[owned_count - 1].memory);
        st_accel_give(gpu, owned[owned_count - 1].buffer);
    }
    gpu->binding_bytes = binding_bytes;
    gpu->opened.limits.groups = max_groups;
    gpu->max_positions = INT32_MAX;
    random_state = 0;
    return counts_now().used_bytes == 0 ? 0 : -1;
}

int shrink_bindings(void **state) {
    (void)state;
    gpu->binding_bytes = 12 << 10;
    gpu->opened.limits.groups = 2;
    return 0;
}

int limit_positions(void **state) {
    gpu->max_positions = *(const int64_t *)*state;
    return 0;
}

void expect_ok(st_status status, const char *call, const char *file, int line) {
    if (status != ST_OK) fail_msg("%s:%d: %s: %s", file, line, call, st_last_message());
}

static void *own(size_t bytes, st_accel_buffer *buffer) {
    assert_true(owned_count < MOST_OWNED);
    owned[owned_count].buffer = buffer;
    return owned[owned_count++].memory = calloc(1, bytes + 1);
}

static int64_t count_of(int32_t axes, const int64_t *shape) {
    int64_t count = 1;
    for (int32_t axis = 0; axis < axes; axis++) count *= shape[axis];
    return count;
}

twin twin_of(st_dtype dtype, const void *elements, int32_t axes, const int64_t *shape) {
    twin x = {.array = st_accel_contiguous(NULL, dtype, axes, shape), .count = count_of(axes, shape)};
    const size_t bytes = (size_t)(x.count * st_tensor_dtype_size(dtype));
    OK(st_accel_take(gpu, dtype, x.count, 1, &x.array.buffer));
    x.memory = memcpy(own(bytes, x.array.buffer), elements, bytes);
    OK(st_accel_upload(gpu, x.array.buffer, dtype, 0, x.count, x.memory));
    return x;
}

twin random_twin(st_dtype dtype, double low, double high, int32_t axes, const int64_t *shape) {
    const int64_t count = count_of(axes, shape);
    double *numbers = own((size_t)count * sizeof *numbers, NULL);
    void *elements = own((size_t)count * sizeof *numbers, NULL);
    for (int64_t i = 0; i < count; i++) {
        random_state = random_state * 6364136223846793005u + 1442695040888963407u;
        numbers[i] = low + (high - low) * (double)(random_state >> 11) * 0x1p-53;
        if (st_category_of(dtype) != ST_CATEGORY_FLOAT) numbers[i] = floor(numbers[i]);
    }
    st_convert(cpu->isa, count, ST_F64, numbers, dtype, elements);
    return twin_of(dtype, elements, axes, shape);
}

twin strided(twin base, int64_t offset, int32_t axes, const int64_t *shape, int32_t stride_count, const int64_t *strides) {
    assert_int_equal(axes, stride_count);
    base.array.offset = offset;
    base.array.axes = axes;
    memcpy(base.array.shape, shape, (size_t)axes * sizeof *shape);
    memcpy(base.array.strides, strides, (size_t)axes * sizeof *strides);
    return base;
}

const st_ndarray *on_host(twin x) {
    st_ndarray *array = own(sizeof *array, NULL);
    *array = (st_ndarray){.data = x.memory + x.array.offset * st_tensor_dtype_size(x.array.dtype), .dtype = x.array.dtype};
    for (int32_t axis = 0; axis < x.array.axes; axis++) st_strided_append_axis(array, x.array.shape[axis], x.array.strides[axis]);
    return array;
}

float *element_at(twin x, int32_t axes, const int64_t *shape, int64_t position) {
    int64_t offset = x.array.offset;
    for (int32_t axis = axes - 1, own_axis = x.array.axes - 1; own_axis >= 0; position /= shape[axis--], own_axis--)
        if (x.array.shape[own_axis] != 1) offset += position % shape[axis] * x.array.strides[own_axis];
    return (float *)(void *)x.memory + offset;
}

static int is_close(float got, float wanted, double relative, double absolute) {
    if (isnan(got) || isnan(wanted)) return isnan(got) && isnan(wanted);
    if (relative == 0 && absolute == 0) return got == wanted && !signbit(got) == !signbit(wanted);
    return got == wanted || (isfinite(wanted) && fabs((double)got - (double)wanted) <= absolute + relative * fabs((double)wanted));
}

void expect_same(const char *what, twin x, double relative, double absolute) {
    const st_dtype dtype = x.array.dtype, wide = st_category_of(dtype) == ST_CATEGORY_FLOAT ? ST_F32 : ST_I64;
    const size_t bytes = (size_t)x.count * sizeof(int64_t);
    void *found = own(bytes, NULL), *got = own(bytes, NULL), *wanted = own(bytes, NULL);
    OK(st_accel_download(gpu, x.array.buffer, dtype, 0, x.count, found));
    st_convert(cpu->isa, x.count, dtype, found, wide, got);
    st_convert(cpu->isa, x.count, dtype, x.memory, wide, wanted);
    for (int64_t i = 0; i < x.count; i++) {
        if (wide == ST_I64 && ((int64_t *)got)[i] != ((int64_t *)wanted)[i])
            fail_msg("%s: element %lld is %lld, not %lld", what, (long long)i, (long long)((int64_t *)got)[i],
                     (long long)((int64_t *)wanted)[i]);
        if (wide == ST_F32 && !is_close(((float *)got)[i], ((float *)wanted)[i], relative, absolute))
            fail_msg("%s: element %lld is %.9g, not %.9g", what, (long long)i, (double)((float *)got)[i], (double)((float *)wanted)[i]);
    }
}

st_accel_counts counts_now(void) {
    st_accel_counts counts;
    st_accel_count(gpu, &counts);
    return counts;
}
