/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * twins.h - arrays that exist on both the host and a device, so that the primitives of accelerator.h can be compared with those of
 * strided.h. The device is ST_TEST_DEVICE, by default wgpu:0.
 */
#ifndef ST_TEST_TWINS_H
#define ST_TEST_TWINS_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "primitives/accelerator.h"

extern st_context *context;
extern st_accelerator *gpu;
extern const st_resources *cpu;

/* A view. `memory` is the host's copy of the whole buffer, of `count` elements. */
typedef struct twin {
    st_accel_array array;
    char *memory;
    int64_t count;
} twin;

/* Opens the device and runs the tests. Without ST_TEST_DEVICE or ST_TEST_WGPU, they are skipped if it is missing. */
int run_on_device(const struct CMUnitTest *tests, size_t count);

/*
 * Each test frees its twins at the end. SMALL_BINDINGS runs it with bindings of a few KiB, so that small arrays are split, and with
 * dispatches two workgroups wide, so that an odd number leaves one idle. FEW_POSITIONS lowers the limit of 2^31 - 1 positions.
 */
int free_twins(void **state);
int shrink_bindings(void **state);
int limit_positions(void **state);
#define DEVICE_TEST(test) cmocka_unit_test_teardown(test, free_twins)
#define SMALL_BINDINGS(test) {#test "_in_small_bindings", test, shrink_bindings, free_twins, NULL}
#define FEW_POSITIONS(test, limit)                                                                                                         \
    {                                                                                                                                      \
        #test "_with_few_positions", test, limit_positions, free_twins, &(int64_t) { limit }                                               \
    }

#define SHAPE(...) (int32_t)(sizeof((int64_t[]){__VA_ARGS__}) / sizeof(int64_t)), ((const int64_t[]){__VA_ARGS__})
#define OK(call) expect_ok(call, #call, __FILE__, __LINE__)
void expect_ok(st_status status, const char *call, const char *file, int line);

/* Contiguous twins: of uniform random numbers in [low, high), truncated for integers; or of given elements in the host's layout. */
twin random_twin(st_dtype dtype, double low, double high, int32_t axes, const int64_t *shape);
twin twin_of(st_dtype dtype, const void *elements, int32_t axes, const int64_t *shape);

/* Another view of the same buffer. The offset is from the buffer's start. */
twin strided(twin base, int64_t offset, int32_t axes, const int64_t *shape, int32_t stride_count, const int64_t *strides);

/* The host's view, which lives until the test ends. */
const st_ndarray *on_host(twin x);

/* The host's element of an f32 twin at a row-major position of a shape that it is broadcast to. */
float *element_at(twin x, int32_t axes, const int64_t *shape, int64_t position);

/* Compares the whole buffer with the host's. With both tolerances 0, floats must also agree in the sign of zero. */
void expect_same(const char *what, twin x, double relative, double absolute);

st_accel_counts counts_now(void);

#endif
