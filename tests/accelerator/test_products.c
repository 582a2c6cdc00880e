/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_products.c - products of any layout, against sums in double precision. */
#include <math.h>
#include <stdlib.h>

#include "twins.h"

/* out += scale * sum(a * b) + bias. The bound is 16 * 2^-24 times the largest sum of |a * b|. */
static void multiply(twin a, twin b, const twin *bias, twin out, double scale, st_accel_tile tile) {
    const int32_t axes = out.array.axes;
    int64_t shape[ST_TENSOR_AXES], count = 1, results = 1;
    for (int32_t axis = 0; axis < axes; axis++) {
        shape[axis] = a.array.shape[axis] != 1 ? a.array.shape[axis] : b.array.shape[axis];
        count *= shape[axis];
        results *= out.array.shape[axis];
    }
    double *sums = calloc((size_t)out.count, 2 * sizeof *sums), *sizes = sums + out.count, largest = 1;
    for (int64_t i = 0; i < count; i++) {
        const double term = (double)*element_at(a, axes, shape, i) * (double)*element_at(b, axes, shape, i);
        const ptrdiff_t at = element_at(out, axes, shape, i) - (float *)(void *)out.memory;
        sums[at] += term;
        largest = fmax(largest, sizes[at] += fabs(term));
    }
    for (int64_t i = 0; i < results; i++) {
        float *to = element_at(out, axes, out.array.shape, i);
        const double added = bias != NULL ? (double)*element_at(*bias, axes, out.array.shape, i) : 0;
        *to = (float)((double)*to + scale * sums[to - (float *)(void *)out.memory] + added);
    }
    free(sums);
    OK(st_accel_product(gpu, &(st_accel_product_call){&a.array, &b.array, &out.array, bias != NULL ? &bias->array : NULL, scale, 1, tile}));
    expect_same("product", out, 0, 16 * 0x1p-24 * largest);
}

static const st_accel_tile by_shape = {0};

static void test_matrices(void **state) {
    (void)state;
    static const int64_t sizes[][3] = {{1, 1, 1},     {3, 7, 5},    {33, 129, 17}, {130, 2, 300},
                                       {1, 70, 1500}, {6, 5, 5000}, {9, 9, 0},     {0, 9, 9}};
    for (size_t i = 0; i < 4 * sizeof sizes / sizeof sizes[0]; i++) {
        const int64_t m = sizes[i / 4][0], n = sizes[i / 4][1], k = sizes[i / 4][2];
        const twin a = random_twin(ST_F32, -1, 1, SHAPE(m, 1, k)), b = random_twin(ST_F32, -1, 1, SHAPE(1, n, k));
        const twin out = random_twin(ST_F32, -1, 1, SHAPE(m, n, 1)), bias = random_twin(ST_F32, -1, 1, SHAPE(n, 1));
        multiply(i & 1 ? strided(a, 0, SHAPE(m, 1, k), SHAPE(1, 0, m)) : a, i & 2 ? strided(b, 0, SHAPE(1, n, k), SHAPE(0, 1, n)) : b,
                 i % 3 ? &bias : NULL, i % 4 == 3 ? strided(out, 0, SHAPE(m, n, 1), SHAPE(1, m, 0)) : out, 0.5, by_shape);
    }
}

/* With wide loads, on either side and in batches; then with an offset and a row length that forbid them. */
static void test_few_rows(void **state) {
    (void)state;
    const twin a = random_twin(ST_F32, -1, 1, SHAPE(2, 8, 1, 140)), b = random_twin(ST_F32, -1, 1, SHAPE(2, 1, 37, 132));
    const twin bias = random_twin(ST_F32, -1, 1, SHAPE(37, 1));
    for (int64_t rows = 1; rows <= 8; rows++) {
        const twin out = random_twin(ST_F32, -1, 1, SHAPE(2, rows, 37, 1));
        const twin few = strided(a, rows == 6 ? 2 : 4, SHAPE(2, rows, 1, 132), SHAPE(1120, rows == 7 ? 139 : 140, 0, 1));
        multiply(few, b, &bias, out, 0.5, by_shape);
        multiply(b, few, NULL, strided(out, 0, SHAPE(2, rows, 37, 1), SHAPE(37 * rows, 1, rows, 0)), 1, by_shape);
    }
}

/* Queries and keys are slices of one array, and the heads are strides. */
static void test_attention_scores(void **state) {
    (void)state;
    const twin qkv = random_twin(ST_F32, -1, 1, SHAPE(2, 19, 3, 4, 10));
    multiply(strided(qkv, 0, SHAPE(2, 4, 19, 1, 10), SHAPE(2280, 10, 120, 0, 1)),
             strided(qkv, 40, SHAPE(2, 4, 1, 19, 10), SHAPE(2280, 10, 0, 120, 1)), NULL, random_twin(ST_F32, -1, 1, SHAPE(2, 4, 19, 19, 1)),
             0.25, by_shape);
}

/* 3 images of 5 channels and 13 x 13 pixels, 6 filters of 3 x 3, and a stride of 2. */
static void test_convolution_and_its_weight_gradient(void **state) {
    (void)state;
    const twin images = random_twin(ST_F32, -1, 1, SHAPE(3, 5, 13, 13)), y = random_twin(ST_F32, -1, 1, SHAPE(3, 6, 6, 6, 1, 1, 1));
    const twin windows = strided(images, 0, SHAPE(3, 1, 6, 6, 5, 3, 3), SHAPE(845, 0, 26, 2, 169, 13, 1));
    const twin weights = random_twin(ST_F32, -1, 1, SHAPE(1, 6, 1, 1, 5, 3, 3)), bias = random_twin(ST_F32, -1, 1, SHAPE(6, 1, 1, 1, 1, 1));
    multiply(weights, windows, &bias, y, 1, by_shape);
    multiply(random_twin(ST_F32, -1, 1, SHAPE(3, 6, 6, 6, 1, 1, 1)), windows, NULL, weights, 1, by_shape);
}

static void test_no_tile_changes_a_bit(void **state) {
    (void)state;
    const twin a = random_twin(ST_F32, -1, 1, SHAPE(131, 1, 37)), b = random_twin(ST_F32, -1, 1, SHAPE(1, 70, 37));
    const twin out = random_twin(ST_F32, 0, 0, SHAPE(131, 70, 1));
    multiply(a, b, NULL, out, 1, by_shape);
    OK(st_accel_download(gpu, out.array.buffer, ST_F32, 0, out.count, out.memory));
    for (int i = 0; i < 8; i++) {
        const st_accel_array zero = st_accel_real(0);
        const st_accel_tile tile = {i & 1 ? 256 : 64, i & 2 ? 8 : 4, i & 4 ? 16 : 8};
        OK(st_accel_copy(gpu, &zero, &out.array));
        OK(st_accel_product(gpu, &(st_accel_product_call){.a = &a.array, .b = &b.array, .out = &out.array, .tile = tile}));
        expect_same("tile", out, 0, 0);
    }
}

/* In one loop, lavapipe stops at about 58000. */
static void test_long_sums_are_not_cut_short(void **state) {
    (void)state;
    const int64_t terms = st_accel_info(gpu)->software ? 100000 : 4200; /* the emulators would take minutes */
    const twin one = random_twin(ST_F32, 1, 1, SHAPE(terms + 5));
    for (int64_t side = 1; side <= 5; side += 4) {
        const twin a = strided(one, 0, SHAPE(side, 1, terms), SHAPE(1, 0, 1)), b = strided(one, 0, SHAPE(1, side, terms), SHAPE(0, 1, 1));
        const twin out = random_twin(ST_F32, (double)terms, (double)terms, SHAPE(side, side, 1));
        OK(st_accel_product(gpu, &(st_accel_product_call){.a = &a.array, .b = &b.array, .out = &out.array, .scale = -1, .add = 1}));
        OK(st_accel_product(gpu, &(st_accel_product_call){.a = &a.array, .b = &b.array, .out = &out.array, .add = 1}));
        expect_same("ones", out, 0, 0);
        OK(st_accel_product(gpu, &(st_accel_product_call){.a = &a.array, .b = &b.array, .out = &out.array}));
        expect_same("ones", out, 0, 0);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {DEVICE_TEST(test_matrices),
                                       SMALL_BINDINGS(test_matrices),
                                       FEW_POSITIONS(test_matrices, 2000),
                                       DEVICE_TEST(test_few_rows),
                                       SMALL_BINDINGS(test_few_rows),
                                       DEVICE_TEST(test_attention_scores),
                                       SMALL_BINDINGS(test_attention_scores),
                                       DEVICE_TEST(test_convolution_and_its_weight_gradient),
                                       DEVICE_TEST(test_no_tile_changes_a_bit),
                                       DEVICE_TEST(test_long_sums_are_not_cut_short)};
    return run_on_device(tests, sizeof tests / sizeof tests[0]);
}
