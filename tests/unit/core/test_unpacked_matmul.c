/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_unpacked_matmul.c - products of few rows with weights of f64, f32, bf16 and f16, on every instruction set. */
#include <float.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/narrow_float.h"
#include "random_elements.h"
#include "sanitized.h"
#include "spiraltorch/spiraltorch.h"
#include "tensor/strided_matmul.h"
#include "tensor/tensor.h"
#include "tensor/unpacked_kernels.h"
#include "tensor/unpacked_matmul.h"

enum { ROUNDS = 120 / ST_SLOWER };

static const char *const disabled[] = {"", "avx512", "avx512,avx2,neon"};

static st_context *context_without(const char *instruction_sets, int32_t threads) {
    st_context *context;
    const st_context_options options = {.struct_size = sizeof options,
                                        .threads = threads,
                                        .heuristics = ST_HEURISTICS_NONE,
                                        .wgpu_library = "none",
                                        .cpu_disable = instruction_sets};
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    return context;
}

static size_t pick(st_random *random, const size_t sizes[8]) { return sizes[st_random_below(random, 8)]; }

/* Multiples of 1/128 up to 1, which all three dtypes represent exactly. */
static float *random_floats(st_random *random, size_t count) {
    float *floats = malloc(count * sizeof *floats);
    for (size_t i = 0; i < count; i++) floats[i] = (float)st_random_between(random, -128, 128) / 128;
    return floats;
}

static const st_narrow_format *format_of(st_dtype dtype) { return dtype == ST_F16 ? &st_binary16 : &st_bfloat16; }

/* Returns the product added to 1, or written over it. Each buffer has its exact size, so that sanitizers see an overrun. */
static float *multiply(const st_context *context, int32_t threads, st_product product) {
    const st_resources *resources = st_resources_of(context);
    float *out = malloc(product.rows * product.out_row * sizeof *out);
    void *workspace = malloc(st_product_workspace(resources, threads, &product));
    for (size_t i = 0; i < product.rows * product.out_row; i++) out[i] = 1;
    product.out = out;
    st_product_run(resources, threads, &product, workspace);
    free(workspace);
    return out;
}

static void check_against_doubles(const st_product *p, const float *out) {
    const float *x = p->a.numbers, *w = p->b.numbers;
    for (size_t row = 0; row < p->rows; row += 1 + row / 8) {
        assert_true(out[row * p->out_row + p->cols] == 1);
        for (size_t col = 0; col < p->cols; col++) {
            double sum = p->bias != NULL ? (double)((const float *)p->bias)[col] : p->add, magnitudes = 1;
            for (size_t term = 0; term < p->terms; term++) {
                const double product = (double)x[row * p->a.row + term] * (double)w[term * p->b.row + col * p->b.col];
                sum += product;
                magnitudes += fabs(product);
            }
            assert_true(fabs((double)out[row * p->out_row + col] - sum) <= magnitudes * 8 * (double)FLT_EPSILON);
        }
    }
}

static void check_random_product(st_random *random, const st_context *context, int *unpacked) {
    const size_t rows = pick(random, (size_t[]){1, 2, 3, 4, 5, 9, 37, 200});
    const size_t cols = pick(random, (size_t[]){2, 3, 17, 48, 50, 75, 250, rows <= ST_FEW_ROWS ? 4200 : 96});
    const size_t terms = pick(random, (size_t[]){2, 7, 32, 45, 64, 100, 385, cols < 100 ? 800 : 33});
    const int is_transposed = st_random_chance(random, 2, 3);
    float *x = random_floats(random, rows * terms), *w = random_floats(random, cols * terms);
    for (size_t i = 0; i < rows * terms; i++) x[i] /= 3; /* so that the sums round */
    st_product product = {.dtype = ST_F32,
                          .add = st_random_chance(random, 1, 2),
                          .batches = 1,
                          .rows = rows,
                          .cols = cols,
                          .terms = terms,
                          .a = {x, terms, 1, 0},
                          .b = {w, is_transposed ? 1 : cols, is_transposed ? terms : 1, 0},
                          .out_row = cols + 1};
    if (product.add && st_random_chance(random, 1, 2)) product.bias = w; /* any row of floats */
    const size_t bytes = rows * product.out_row * sizeof(float);
    const int is_unpacked = st_unpacked_suits(&product);
    float *serial = multiply(context, 1, product), *parallel = multiply(context, 3, product);
    check_against_doubles(&product, serial);
    assert_memory_equal(serial, parallel, bytes);
    *unpacked += is_unpacked;

    st_product narrow = product;
    uint16_t *halves = malloc(cols * terms * sizeof *halves);
    narrow.b_dtype = st_random_chance(random, 1, 2) ? ST_F16 : ST_BF16;
    narrow.b.numbers = halves;
    for (size_t i = 0; i < cols * terms; i++) halves[i] = st_narrow_round((double)w[i], format_of(narrow.b_dtype));
    float *widened = multiply(context, 3, narrow);
    check_against_doubles(&product, widened);
    if (is_unpacked || rows > ST_FEW_ROWS) assert_memory_equal(serial, widened, bytes);
    void *const buffers[] = {x, w, halves, serial, parallel, widened};
    for (size_t i = 0; i < sizeof buffers / sizeof *buffers; i++) free(buffers[i]);
}

static void test_random_products(void **state) {
    (void)state;
    st_random random;
    st_random_seed(&random, 5);
    for (size_t i = 0; i < sizeof disabled / sizeof *disabled; i++) {
        st_context *context = context_without(disabled[i], 3);
        int unpacked = 0;
        for (int round = 0; round < ROUNDS; round++) check_random_product(&random, context, &unpacked);
        assert_true(unpacked > ROUNDS / 6);
        st_context_destroy(context);
    }
}

/* Integers up to 2^20 have exact sums in f64, in any order, but not in f32. A divisor makes the sums round. */
static double *random_doubles(st_random *random, size_t count, double divisor) {
    double *doubles = malloc(count * sizeof *doubles);
    for (size_t i = 0; i < count; i++) doubles[i] = (double)st_random_between(random, -(1 << 20), 1 << 20) / divisor;
    return doubles;
}

static double *multiply_doubles(const st_context *context, int32_t threads, st_product product) {
    const size_t count = product.batches * product.out_batch;
    double *out = malloc(count * sizeof *out);
    void *workspace = malloc(st_product_workspace(st_resources_of(context), threads, &product));
    for (size_t i = 0; i < count; i++) out[i] = 1;
    product.out = out;
    st_product_run(st_resources_of(context), threads, &product, workspace);
    free(workspace);
    return out;
}

static void check_exact_doubles(const st_product *p, const double *out) {
    for (size_t i = 0; i < p->batches * p->rows; i++, out += p->out_row) {
        const double *x = (const double *)p->a.numbers + i * p->a.row, *w = (const double *)p->b.numbers + i / p->rows * p->b.batch;
        assert_true(out[p->cols] == 1);
        for (size_t col = 0; col < p->cols; col++) {
            double sum = p->bias != NULL ? ((const double *)p->bias)[col] : p->add;
            for (size_t term = 0; term < p->terms; term++) sum += x[term] * w[term * p->b.row + col * p->b.col];
            assert_true(out[col] == sum);
        }
    }
}

static void check_random_doubles(st_random *random, const st_context *context, int is_exact) {
    const int is_transposed = st_random_chance(random, 1, 2);
    const size_t batches = 1 + st_random_below(random, 2), rows = 1 + st_random_below(random, ST_FEW_ROWS);
    const size_t length = pick(random, (size_t[]){128, 129, 135, 143, 250, 700, 1031, 2100}); /* of a row of weights */
    const size_t lines = pick(random, (size_t[]){2, 3, 4, 7, 17, 50, 75, length < 200 ? 1100 : 64});
    const size_t cols = is_transposed ? lines : length, terms = is_transposed ? length : lines;
    double *x = random_doubles(random, batches * rows * (terms + 1), is_exact ? 1 : 3),
           *w = random_doubles(random, batches * cols * terms, 1);
    st_product product = {.dtype = ST_F64,
                          .add = st_random_chance(random, 1, 2),
                          .batches = batches,
                          .rows = rows,
                          .cols = cols,
                          .terms = terms,
                          .a = {x, terms + 1, 1, rows * (terms + 1)},
                          .b = {w, is_transposed ? 1 : cols, is_transposed ? terms : 1, cols * terms},
                          .out_row = cols + 1,
                          .out_batch = rows * (cols + 1)};
    if (product.add && st_random_chance(random, 1, 2)) product.bias = w;
    assert_true(st_unpacked_suits(&product));
    double *serial = multiply_doubles(context, 1, product), *parallel = multiply_doubles(context, 3, product);
    if (is_exact) check_exact_doubles(&product, serial);
    assert_memory_equal(serial, parallel, batches * product.out_batch * sizeof *serial);
    void *const buffers[] = {x, w, serial, parallel};
    for (size_t i = 0; i < sizeof buffers / sizeof *buffers; i++) free(buffers[i]);
}

static void test_few_rows_of_doubles(void **state) {
    (void)state;
    st_random random;
    st_random_seed(&random, 7);
    for (size_t i = 0; i < sizeof disabled / sizeof *disabled; i++) {
        st_context *context = context_without(disabled[i], 3);
        for (int round = 0; round < ROUNDS; round++) check_random_doubles(&random, context, round % 2 == 0);
        st_context_destroy(context);
    }
}

/* However the rows are divided into blocks, panels and a tail, each has the same bits. */
static void test_more_than_four_rows_round_alike(void **state) {
    (void)state;
    enum { ROWS = 36, COLS = 50, TERMS = 403 };
    st_random random;
    st_random_seed(&random, 6);
    float *x = random_floats(&random, (size_t)ROWS * TERMS), *w = random_floats(&random, (size_t)COLS * TERMS);
    for (size_t i = 0; i < (size_t)ROWS * TERMS; i++) x[i] /= 3;
    for (size_t i = 0; i < 2 * sizeof disabled / sizeof *disabled; i++) {
        st_context *context = context_without(disabled[i / 2], 1);
        st_product product = {.dtype = ST_F32, .batches = 1, .rows = ROWS, .cols = COLS, .terms = TERMS, .out_row = COLS + 1};
        product.a = (st_strided){x, TERMS, 1, 0};
        product.b = (st_strided){w, 1, TERMS, 0};
        product.add = i % 2 == 1;
        product.bias = product.add ? w : NULL;
        float *all = multiply(context, 1, product);
        check_against_doubles(&product, all);
        for (product.rows = ST_FEW_ROWS + 1; product.rows < ROWS; product.rows++) {
            float *some = multiply(context, 1, product);
            assert_memory_equal(some, all, product.rows * product.out_row * sizeof *all);
            free(some);
        }
        free(all);
        st_context_destroy(context);
    }
    free(x);
    free(w);
}

static void test_every_half_widens_exactly(void **state) {
    (void)state;
    enum { COUNT = 1 << 16 };
    static uint16_t halves[COUNT];
    static float floats[COUNT];
    for (size_t i = 0; i < COUNT; i++) halves[i] = (uint16_t)i;
    for (size_t i = 0; i < 2 * sizeof disabled / sizeof *disabled; i++) {
        st_context *context = context_without(disabled[i / 2], 1);
        const st_dtype dtype = i % 2 ? ST_F16 : ST_BF16;
        st_unpacked_kernels_for(st_resources_of(context)->isa)->widen(1, COUNT, (st_weights){halves, COUNT, dtype}, floats, COUNT);
        for (size_t j = 0; j < COUNT; j++) {
            const double expected = st_narrow_widen(halves[j], format_of(dtype));
            assert_true(isnan(expected) ? isnan(floats[j]) : (double)floats[j] == expected && !signbit(floats[j]) == !signbit(expected));
        }
        st_context_destroy(context);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_random_products), cmocka_unit_test(test_more_than_four_rows_round_alike),
                                       cmocka_unit_test(test_few_rows_of_doubles), cmocka_unit_test(test_every_half_widens_exactly)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
