/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_operators.c - every entry of the elementwise list, each derivative and the conversions between dtypes, against the CPU. */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "primitives/map_table.h"
#include "twins.h"

static const float special_reals[] = {0,   -0.0f, 1,    -1, 2,    -2,    3,      0.5f,  -0.5f,   1.5f, -2.5f,    0.3f,      -0.7f, 7,
                                      -14, 50,    -200, 88, 1e4f, 3e-5f, -1e-9f, 1e12f, 0.9999f, 1001, INFINITY, -INFINITY, NAN};
static const int64_t special_integers[] = {0,      1,         -1,        2,           -2,           3,         7,        -13,
                                           31,     32,        33,        63,          64,           65,        255,      256,
                                           100000, INT32_MAX, INT32_MIN, 0x123456789, -0xfedcba987, INT64_MAX, INT64_MIN};

enum { REALS = sizeof special_reals / sizeof(float), INTEGERS = sizeof special_integers / sizeof(int64_t) };

static int is_host_only(int32_t op) {
    return op == ST_MAP_GCD || op == ST_MAP_NEXTAFTER || op == ST_MAP_ERFC || op == ST_MAP_ERFINV || op == ST_MAP_LGAMMA ||
           op == ST_MAP_DIGAMMA || op == ST_MAP_POLYGAMMA;
}

/* Computes an entry or its derivative on both sides. Returns 0 if the device has no kernel for it. */
static int compare(int32_t op, int32_t derivative, st_dtype type, const twin *operands, twin out, double relative, double absolute) {
    const uint32_t reads = derivative == ST_FORWARD ? (1u << st_map_entries[op].operands) - 1 : st_map_reads(op, derivative);
    st_map_call host = {
        .op = op, .derivative = derivative, .type = type, .axes = out.array.axes, .shape = out.array.shape, .out = on_host(out)};
    st_accel_map_call call = {.op = op, .derivative = derivative, .type = type, .out = &out.array};
    char what[64];
    for (int i = 0; i < ST_KERNEL_OPERANDS; i++) {
        if (!(reads >> i & 1)) continue;
        host.operands[i] = on_host(operands[i]);
        call.operands[i] = &operands[i].array;
    }
    st_strided_map(cpu, &host);
    const st_status status = st_accel_map(gpu, &call);
    if (status == ST_E_UNSUPPORTED && strstr(st_last_message(), "runs only on the CPU") != NULL) return 0;
    OK(status);
    snprintf(what, sizeof what, "%s, derivative %d", st_map_entries[op].name, derivative);
    expect_same(what, out, relative, absolute);
    return 1;
}

/* All pairs of special values. WGSL's own comparisons, max, pow and tanh get many of them wrong. */
static void test_floats_with_special_values(void **state) {
    (void)state;
    const twin values = twin_of(ST_F32, special_reals, SHAPE(REALS)), out = random_twin(ST_F32, 0, 1, SHAPE(REALS, REALS));
    const twin operands[] = {values, strided(values, 0, SHAPE(REALS, 1), SHAPE(1, 0)), random_twin(ST_F32, 0.1, 2, SHAPE(REALS, REALS)),
                             random_twin(ST_F32, 0.5, 2, SHAPE(REALS))};
    for (int32_t op = 0; op < ST_MAP_COUNT; op++)
        if (st_map_entries[op].class_of != ST_CLASS_INTEGER)
            assert_int_equal(compare(op, ST_FORWARD, ST_F32, operands, out, 1e-5, 1e-6), !is_host_only(op));
}

static void test_floats_and_derivatives(void **state) {
    (void)state;
    twin operands[ST_KERNEL_OPERANDS];
    for (int i = 0; i < ST_KERNEL_OPERANDS; i++) operands[i] = random_twin(ST_F32, i < 2 ? -3 : 0.25, 3, SHAPE(500));
    const twin out = random_twin(ST_F32, 0, 1, SHAPE(500));
    for (int32_t op = 0; op < ST_MAP_COUNT; op++) {
        if (st_map_entries[op].class_of == ST_CLASS_INTEGER || is_host_only(op)) continue;
        assert_true(compare(op, ST_FORWARD, ST_F32, operands, out, 1e-5, 1e-6));
        for (int32_t i = 0; i < st_map_entries[op].operands; i++)
            if (!(st_map_reads(op, i) & ST_READS_FIXED)) assert_true(compare(op, i, ST_F32, operands, out, 1e-5, 4e-6));
    }
}

/* Without an absolute tolerance, and far from 1. */
static void test_functions_over_their_range(void **state) {
    (void)state;
    enum { COUNT = 2000 };
    static const int32_t ops[] = {ST_MAP_SIN,  ST_MAP_COS,  ST_MAP_EXP, ST_MAP_EXPM1, ST_MAP_LOG,  ST_MAP_LOG1P,
                                  ST_MAP_TANH, ST_MAP_FMOD, ST_MAP_POW, ST_MAP_ATAN2, ST_MAP_HYPOT};
    float numbers[COUNT];
    for (int i = 0; i < COUNT; i++) numbers[i] = (i % 2 ? -1.0f : 1.0f) * expf(70 * ((float)i / COUNT * 2 - 1));
    const twin operands[] = {twin_of(ST_F32, numbers, SHAPE(COUNT)), random_twin(ST_F32, -1.2, 1.2, SHAPE(COUNT))};
    const twin out = random_twin(ST_F32, 0, 1, SHAPE(COUNT));
    for (size_t i = 0; i < sizeof ops / sizeof ops[0]; i++) assert_true(compare(ops[i], ST_FORWARD, ST_F32, operands, out, 2e-6, 2e-38));
}

static void test_integers(void **state) {
    (void)state;
    const twin values = twin_of(ST_I64, special_integers, SHAPE(INTEGERS)), out = random_twin(ST_I64, 0, 1, SHAPE(INTEGERS, INTEGERS));
    const twin operands[] = {values, strided(values, 0, SHAPE(INTEGERS, 1), SHAPE(1, 0)), random_twin(ST_I64, -9, 9, SHAPE(INTEGERS)),
                             random_twin(ST_I64, -1e12, 1e12, SHAPE(INTEGERS))};
    const twin bytes[] = {random_twin(ST_U8, 0, 256, SHAPE(300)), random_twin(ST_U8, 0, 12, SHAPE(300))};
    const twin byte_out = random_twin(ST_U8, 0, 1, SHAPE(300));
    for (int32_t op = 0; op < ST_MAP_COUNT; op++) {
        const st_map_class class_of = st_map_entries[op].class_of;
        if (class_of >= ST_CLASS_REAL && class_of <= ST_CLASS_PERIODIC) continue;
        assert_int_equal(compare(op, ST_FORWARD, ST_I64, operands, out, 0, 0), !is_host_only(op));
        if (op == ST_MAP_SUB || op == ST_MAP_BITWISE_NOT || op == ST_MAP_FLOOR_DIVIDE || op == ST_MAP_SHIFT_LEFT || op == ST_MAP_CEIL)
            assert_true(compare(op, ST_FORWARD, ST_U8, bytes, byte_out, 0, 0));
    }
}

static void compare_copy(twin from, st_dtype dtype) {
    const twin to = random_twin(dtype, 0, 1, from.array.axes, from.array.shape);
    char what[64];
    snprintf(what, sizeof what, "%s to %s", st_tensor_dtype_name(from.array.dtype), st_tensor_dtype_name(dtype));
    st_strided_copy(cpu, on_host(from), on_host(to));
    OK(st_accel_copy(gpu, &from.array, &to.array));
    expect_same(what, to, 0, 0);
}

static void test_conversions(void **state) {
    (void)state;
    static const st_dtype dtypes[] = {ST_F32, ST_F16, ST_BF16, ST_I8, ST_U8, ST_I16, ST_U16, ST_I32, ST_U32, ST_I64, ST_BOOL};
    static const float rounded[] = {65504,          65519,       65520,   6e-8f, 2.9e-8f, 3.1e-8f,  -6.1e-5f, 1.00048828125f,
                                    1.00146484375f, 1.00390625f, 3.4e38f, -0.0f, NAN,     INFINITY, -INFINITY};
    const twin integers = twin_of(ST_I64, special_integers, SHAPE(INTEGERS)),
               edges = twin_of(ST_F32, rounded, SHAPE(sizeof rounded / sizeof(float)));
    for (size_t i = 0; i < sizeof dtypes / sizeof dtypes[0]; i++) {
        const int is_signed = dtypes[i] != ST_U8 && dtypes[i] != ST_U16 && dtypes[i] != ST_U32;
        const twin own = random_twin(dtypes[i], is_signed ? -120 : 0, is_signed ? 120 : 250, SHAPE(200));
        compare_copy(random_twin(ST_F32, is_signed ? -120 : 0, 120, SHAPE(200)), dtypes[i]);
        compare_copy(integers, dtypes[i]);
        compare_copy(own, ST_F32);
        compare_copy(own, ST_I64);
    }
    static uint16_t codes[1 << 16];
    for (int i = 0; i < 1 << 16; i++) codes[i] = (uint16_t)i;
    for (st_dtype dtype = ST_F16; dtype <= ST_BF16; dtype++) {
        const twin all = twin_of(dtype, codes, SHAPE(1 << 16));
        compare_copy(edges, dtype);
        compare_copy(all, ST_F32);
        compare_copy(all, ST_F16);
        compare_copy(all, ST_BF16);
    }
    compare_copy(edges, ST_BOOL);
    compare_copy(edges, ST_I32);
    compare_copy(edges, ST_I64);
    compare_copy(random_twin(ST_F32, -9e18, 9e18, SHAPE(200)), ST_I64);
    compare_copy(random_twin(ST_I64, -9e18, 9e18, SHAPE(200)), ST_F32);
}

int main(void) {
    const struct CMUnitTest tests[] = {DEVICE_TEST(test_floats_with_special_values), DEVICE_TEST(test_floats_and_derivatives),
                                       DEVICE_TEST(test_functions_over_their_range), DEVICE_TEST(test_integers),
                                       DEVICE_TEST(test_conversions)};
    return run_on_device(tests, sizeof tests / sizeof tests[0]);
}
