/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_matmul.c - matrix products on every instruction set and number of threads, bit for bit against plain sums. */
#include <float.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "failing_host.h"
#include "random_elements.h"
#include "tensor/matmul_kernels.h"
#include "tensor/strided_matmul.h"
#include "tensor/tensor.h"

static st_context *context_without(const char *disabled, int32_t threads) {
    const st_context_options options = {.struct_size = sizeof options, .threads = threads, .cpu_disable = disabled};
    st_context *context;
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    return context;
}

/* The terms in order, in as many nearly equal parts as it takes to have at most ST_MATMUL_DEPTH in each. */
static float plain_sum(const st_tensor *a, const st_tensor *b, size_t row, size_t col, int fused) {
    const size_t parts = (a->cols + ST_MATMUL_DEPTH - 1) / ST_MATMUL_DEPTH;
    float total = 0;
    for (size_t part = 0, term = 0; part < parts; part++) {
        float sum = 0;
        for (size_t end = term + a->cols / parts + (part < a->cols % parts); term < end; term++) {
            const float left = a->data[row * a->row_stride + term], right = b->data[term * b->row_stride + col];
            sum = fused ? fmaf(left, right, sum) : left * right + sum;
        }
        total = part == 0 ? sum : total + sum;
    }
    return total;
}

static void check_shape(st_context *context, size_t rows, size_t terms, size_t cols, st_random *random) {
    const st_resources *resources = st_resources_of(context);
    st_tensor a = {.resources = resources, .rows = rows, .cols = terms, .row_stride = terms + st_random_below(random, 3)};
    st_tensor b = {.resources = resources, .rows = terms, .cols = cols, .row_stride = cols + st_random_below(random, 20)};
    const size_t out_stride = cols + st_random_below(random, 5);
    a.data = malloc(rows * a.row_stride * sizeof(float));
    b.data = malloc(terms * b.row_stride * sizeof(float));
    float *out = malloc(rows * out_stride * sizeof(float));
    st_random_fill(random, ST_F32, ST_DATA_NORMAL, a.data, rows * a.row_stride);
    st_random_fill(random, ST_F32, ST_DATA_NORMAL, b.data, terms * b.row_stride);
    memset(out, 0x5a, rows * out_stride * sizeof(float));
    const st_product product = {.dtype = ST_F32, .batches = 1, .rows = rows, .cols = cols, .terms = terms,
                                .a = {a.data, a.row_stride, 1, 0}, .b = {b.data, b.row_stride, 1, 0}, .out = out, .out_row = out_stride};
    assert_int_equal(st_product_run_blocked(resources, &product), ST_OK);
    for (size_t row = 0; row < rows; row++)
        for (size_t col = 0; col < out_stride; col++) {
            float expected;
            memset(&expected, 0x5a, sizeof expected);
            if (col < cols) expected = plain_sum(&a, &b, row, col, resources->isa != ST_ISA_PORTABLE);
            assert_memory_equal(&out[row * out_stride + col], &expected, sizeof expected);
        }
    free(a.data);
    free(b.data);
    free(out);
}

static void test_every_instruction_set(void **state) {
    (void)state;
    st_random random;
    st_random_seed(&random, 11);
    const char *const disabled[] = {"", "avx512", "avx512,avx2,neon"};
    for (int i = 0; i < 3; i++) {
        st_context *context = context_without(disabled[i], 1);
        for (size_t rows = 1; rows < 32; rows++) check_shape(context, rows, 1 + rows % 7, 64 - rows, &random);
        check_shape(context, 3, ST_MATMUL_DEPTH, 5, &random);
        check_shape(context, 5, 2 * ST_MATMUL_DEPTH + 1, 33, &random);
        check_shape(context, 2, 9, 1030, &random);
        check_shape(context, 200, 2 * ST_MATMUL_DEPTH + 1, 1, &random);
        st_context_destroy(context);
    }
}

static void test_every_number_of_threads(void **state) {
    (void)state;
    st_random random;
    st_random_seed(&random, 12);
    for (int32_t threads = 2; threads < 6; threads++) {
        st_context *context = context_without("", threads);
        check_shape(context, 400, 7, 530, &random);
        check_shape(context, 193, 400, 257, &random);
        st_context_destroy(context);
    }
}

static st_status product(const float *a, const float *b, int64_t terms, float *out) {
    st_tensor *left, *right, *made;
    assert_int_equal(st_tensor_view(NULL, 3, terms, terms, (float *)(uintptr_t)a, &left), ST_OK);
    assert_int_equal(st_tensor_view(NULL, terms, 3, 3, (float *)(uintptr_t)b, &right), ST_OK);
    assert_int_equal(st_tensor_view(NULL, 3, 3, 3, out, &made), ST_OK);
    const st_status status = st_tensor_matmul(left, right, made);
    st_tensor_destroy(left);
    st_tensor_destroy(right);
    st_tensor_destroy(made);
    return status;
}

/* A sum that leaves the range on the way and comes back is a number; one that does not is refused, and nothing is written. */
static void test_range(void **state) {
    (void)state;
    const float above = FLT_MAX / 2 * 1.5f;
    float out[9] = {7, 7, 7, 7, 7, 7, 7, 7, 7};
    const float a[9] = {1, 1, -1, 1, 0, 0, 0, 0, 1}, b[9] = {above, 1, 2, above, 3, 4, above, 5, 6};
    const float expected[9] = {above, -1, 0, above, 1, 2, above, 5, 6};
    assert_int_equal(product(a, b, 3, out), ST_OK);
    assert_memory_equal(out, expected, sizeof expected);
    const float too_large[9] = {1, 0, 0, 0, 1, 0, 1, 1, 0};
    assert_int_equal(product(too_large, b, 3, out), ST_E_RANGE);
    assert_memory_equal(out, expected, sizeof expected);
    assert_non_null(strstr(st_last_message(), "row 2, column 0"));
    const float infinite[3] = {0, INFINITY, 0}, zeros[3] = {0};
    assert_int_equal(product(infinite, zeros, 1, out), ST_E_RANGE); /* infinity times 0 */
    assert_memory_equal(out, expected, sizeof expected);
}

static void test_no_terms_make_zeros(void **state) {
    (void)state;
    float out[9] = {7};
    assert_int_equal(product(NULL, NULL, 0, out), ST_OK);
    for (int i = 0; i < 9; i++) assert_true(out[i] == 0);
}

static void test_no_memory(void **state) {
    (void)state;
    st_failing_host failing;
    st_failing_host_open(&failing, 0);
    const st_context_options options = {.struct_size = sizeof options, .threads = 2, .host = &failing.host};
    st_context *context;
    st_tensor *row, *column, *out;
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    assert_int_equal(st_tensor_from_data(context, 1, 4, (const float[]){1, 2, 3, 4}, &row), ST_OK);
    assert_int_equal(st_tensor_from_data(context, 4, 1, (const float[]){1, 2, 3, 4}, &column), ST_OK);
    assert_int_equal(st_tensor_create(context, 1, 1, &out), ST_OK);
    int failed = 0;
    while (failing.fail_at = failing.events + 1 + failed, st_tensor_matmul(row, column, out) == ST_E_MEMORY) {
        assert_true(st_tensor_data(out)[0] == 0);
        failed++;
    }
    assert_in_range(failed, 1, 2);
    assert_true(st_tensor_data(out)[0] == 30);
    st_tensor_destroy(row);
    st_tensor_destroy(column);
    st_tensor_destroy(out);
    st_context_destroy(context);
    assert_true(st_failing_host_close(&failing));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_instruction_set),
        cmocka_unit_test(test_every_number_of_threads),
        cmocka_unit_test(test_range),
        cmocka_unit_test(test_no_terms_make_zeros),
        cmocka_unit_test(test_no_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
