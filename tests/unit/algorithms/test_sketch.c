/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_sketch.c - sketches beside sorted elements; their merges and their bytes, also where memory runs out. */
#include <float.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/hash64.h"
#include "failing_host.h"
#include "random_elements.h"
#include "rank/element_number.h"
#include "spiraltorch/sketch.h"

enum { COUNT = 513, MOST_BYTES = 1 << 13, HEADER = 56 }; /* 513: each rank / 512 is a q without rounding */

typedef struct written {
    uint8_t bytes[MOST_BYTES];
    int64_t size;
} written;

static st_sketch *sketch_of(st_context *context, double error, st_dtype dtype, const void *elements, int64_t count) {
    st_sketch *sketch;
    assert_int_equal(st_sketch_open(context, error, &sketch), ST_OK);
    assert_int_equal(st_sketch_add(sketch, dtype, elements, count, 1), ST_OK);
    return sketch;
}

static void write_down(const st_sketch *sketch, written *to) {
    assert_int_equal(st_sketch_to_bytes(sketch, to->bytes, MOST_BYTES, &to->size), ST_OK);
}

static void assert_written(const st_sketch *sketch, const written *expected) {
    written found;
    write_down(sketch, &found);
    assert_int_equal(found.size, expected->size);
    assert_memory_equal(found.bytes, expected->bytes, (size_t)found.size);
}

static int ascending(const void *a, const void *b) {
    const double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

/* Each rank of a sketch is within its error of the sorted elements. */
static void check_ranks(const st_sketch *sketch, st_dtype dtype, const char *elements, double error) {
    double sorted[COUNT], q[COUNT], values[COUNT];
    int64_t numbers = 0;
    for (int64_t i = 0; i < COUNT; i++) {
        sorted[numbers] = st_element_load(dtype, elements + i * st_dtype_size(dtype));
        numbers += !isnan(sorted[numbers]);
        q[i] = (double)i / (COUNT - 1);
    }
    qsort(sorted, (size_t)numbers, sizeof *sorted, ascending);
    st_sketch_info info = {.struct_size = sizeof info};
    assert_int_equal(st_sketch_get_info(sketch, &info), ST_OK);
    assert_true(info.count == COUNT && info.nans == COUNT - numbers && info.error <= error && 2 * info.error > error);
    assert_int_equal(st_sketch_quantiles(sketch, ST_QUANTILE_LOWER, ST_QUANTILE_NAN_OMITTED, q, COUNT, values), ST_OK);
    for (int64_t i = 0; i < COUNT; i++) {
        const double exact = numbers == 0 ? (double)NAN : sorted[(numbers - 1) * i / (COUNT - 1)];
        if (isnan(exact))
            assert_true(isnan(values[i]));
        else if (i == 0 || i == COUNT - 1 || isinf(exact))
            assert_true(values[i] == exact);
        else
            assert_true(fabs(values[i] - exact) / info.error <= fabs(exact)); /* a product would be rounded for subnormal numbers */
    }
}

/* Three parts, of which one is read backwards, merged in another order, give the bytes of the whole. */
static void check_parts(st_random *random, st_dtype dtype, const char *elements, double error, const written *whole) {
    const int64_t first = st_random_between(random, 0, COUNT - 1), second = st_random_between(random, first, COUNT - 1);
    const int64_t size = st_dtype_size(dtype);
    st_sketch *left = sketch_of(NULL, error, dtype, elements, first);
    st_sketch *middle = sketch_of(NULL, error, dtype, elements + first * size, second - first);
    st_sketch *right = sketch_of(NULL, error, dtype, NULL, 0);
    assert_int_equal(st_sketch_add(right, dtype, elements + (COUNT - 1) * size, COUNT - second, -1), ST_OK);
    assert_true(st_sketch_merge(right, left) == ST_OK && st_sketch_merge(middle, right) == ST_OK);
    assert_written(middle, whole);
    st_sketch_close(left);
    st_sketch_close(middle);
    st_sketch_close(right);
}

static void test_all_dtypes_and_data(void **state) {
    static const double errors[] = {0.001, 0.5, 0.03, 0.00001};
    uint64_t elements[COUNT];
    st_random random;
    written whole;
    (void)state;
    st_random_seed(&random, 1);
    for (st_dtype dtype = ST_F32; dtype <= ST_U64; dtype++)
        for (int data = 0; data < ST_DATA_COUNT; data++)
            for (int i = 0; i < (dtype == ST_F64 ? 4 : 2); i++) {
                st_random_fill(&random, dtype, (st_data)data, elements, COUNT);
                st_sketch *sketch = sketch_of(NULL, errors[i], dtype, elements, COUNT), *read;
                write_down(sketch, &whole);
                assert_int_equal(st_sketch_from_bytes(NULL, whole.bytes, whole.size, &read), ST_OK);
                assert_written(read, &whole);
                check_ranks(read, dtype, (const char *)elements, errors[i]);
                check_parts(&random, dtype, (const char *)elements, errors[i], &whole);
                st_sketch_close(read);
                st_sketch_close(sketch);
            }
}

static void test_rounding(void **state) {
    const double least = DBL_TRUE_MIN;
    const double numbers[] = {-DBL_MAX, -DBL_MAX, -5.5, -0.0, least, 11 * least, DBL_MIN - least, 5.4, 5.5, 7.6, 9};
    const double rounded[] = {-DBL_MAX, -DBL_MAX, -6, 0, least, 12 * least, DBL_MIN, 5, 6, 8, 9};
    st_sketch *sketch = sketch_of(NULL, 0.125, ST_F64, numbers, 11);
    (void)state;
    for (int i = 0; i < 11; i++) {
        const double q = i / 10.0;
        double value;
        assert_int_equal(st_sketch_quantiles(sketch, ST_QUANTILE_NEAREST, ST_QUANTILE_NAN_REFUSED, &q, 1, &value), ST_OK);
        assert_memory_equal(&value, &rounded[i], sizeof value);
    }
    st_sketch_close(sketch);
}

static void test_counts_end_below_2_to_the_63(void **state) {
    const float numbers[] = {1, 2, 3};
    const double half = 0.5;
    double median;
    written before;
    st_sketch *sketch = sketch_of(NULL, 0.001, ST_F32, numbers, 3), *read;
    (void)state;
    for (int i = 0; i < 61; i++) assert_int_equal(st_sketch_merge(sketch, sketch), ST_OK);
    write_down(sketch, &before);
    assert_int_equal(st_sketch_merge(sketch, sketch), ST_E_RANGE);
    assert_int_equal(st_sketch_add(sketch, ST_F32, numbers, INT64_C(1) << 61, 0), ST_E_RANGE);
    assert_written(sketch, &before);
    assert_int_equal(st_sketch_from_bytes(NULL, before.bytes, before.size, &read), ST_OK);
    assert_int_equal(st_sketch_quantiles(read, ST_QUANTILE_LINEAR, ST_QUANTILE_NAN_PROPAGATES, &half, 1, &median), ST_OK);
    assert_true(median == 2);
    st_sketch_close(read);
    st_sketch_close(sketch);
}

static st_status read_sealed(written *changed) {
    const uint64_t check = st_hash64_of(changed->bytes, (size_t)changed->size - 8, 0);
    st_sketch *sketch;
    memcpy(changed->bytes + changed->size - 8, &check, 8);
    const st_status status = st_sketch_from_bytes(NULL, changed->bytes, changed->size, &sketch);
    assert_true((sketch != NULL) == (status == ST_OK));
    if (status == ST_OK) assert_written(sketch, changed);
    st_sketch_close(sketch);
    return status;
}

static void test_damaged_bytes(void **state) {
    const double numbers[] = {-3, 0, DBL_TRUE_MIN, 1, 1, 1000, (double)NAN, (double)INFINITY};
    st_sketch *sketch = sketch_of(NULL, 0.01, ST_F64, numbers, 8), *read;
    written whole, changed;
    (void)state;
    write_down(sketch, &whole);
    for (int64_t size = 0; size < whole.size; size++) {
        assert_int_equal(st_sketch_from_bytes(NULL, whole.bytes, size, &read), ST_E_FORMAT);
        changed = whole;
        changed.size = size;
        if (size >= HEADER + 8) assert_int_equal(read_sealed(&changed), ST_E_FORMAT);
    }
    for (int64_t bit = 0; bit < whole.size * 8; bit++) {
        changed = whole;
        changed.bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
        assert_int_equal(st_sketch_from_bytes(NULL, changed.bytes, changed.size, &read), ST_E_FORMAT);
        const st_status status = read_sealed(&changed);
        assert_true(status == ST_E_FORMAT || (status == ST_OK && bit >= 128)); /* no other magic, version or bits fit these bins */
    }
    st_sketch_close(sketch);
}

static void test_refusals(void **state) {
    const double numbers[] = {1, (double)NAN}, errors[] = {0, 0.000001, 0.6, (double)NAN}, q[] = {0.5, 1.5};
    st_sketch *sketch = sketch_of(NULL, 0.001, ST_F64, numbers, 2), *other;
    double values[2];
    char bytes[HEADER] = {0};
    int64_t size;
    (void)state;
    for (int i = 0; i < 4; i++) assert_true(st_sketch_open(NULL, errors[i], &other) == ST_E_ARGUMENT && other == NULL);
    other = sketch_of(NULL, 0.01, ST_F64, NULL, 0);
    assert_int_equal(st_sketch_merge(sketch, other), ST_E_ARGUMENT);
    assert_int_equal(st_sketch_add(sketch, 13, numbers, 1, 1), ST_E_ARGUMENT);
    assert_int_equal(st_sketch_add(sketch, ST_F64, numbers, -1, 1), ST_E_ARGUMENT);
    assert_int_equal(st_sketch_add(sketch, ST_F64, NULL, 1, 1), ST_E_ARGUMENT);
    assert_int_equal(st_sketch_add(sketch, ST_F64, (const char *)numbers + 1, 1, 1), ST_E_ARGUMENT);
    assert_int_equal(st_sketch_add(sketch, ST_F64, numbers, 2, INT64_MAX), ST_E_ARGUMENT);
    assert_int_equal(st_sketch_quantiles(other, ST_QUANTILE_LINEAR, ST_QUANTILE_NAN_OMITTED, q, 1, values), ST_E_ARGUMENT);
    assert_int_equal(st_sketch_quantiles(sketch, ST_QUANTILE_LINEAR, ST_QUANTILE_NAN_OMITTED, q, 2, values), ST_E_ARGUMENT);
    assert_int_equal(st_sketch_quantiles(sketch, 13, ST_QUANTILE_NAN_OMITTED, q, 1, values), ST_E_ARGUMENT);
    assert_int_equal(st_sketch_quantiles(sketch, ST_QUANTILE_LINEAR, 3, q, 1, values), ST_E_ARGUMENT);
    assert_int_equal(st_sketch_quantiles(sketch, ST_QUANTILE_LINEAR, ST_QUANTILE_NAN_REFUSED, q, 1, values), ST_E_NAN);
    assert_true(st_sketch_to_bytes(sketch, bytes, HEADER, &size) == ST_E_CAPACITY && size == HEADER + 1 + 8 && bytes[0] == 0);
    st_sketch_close(other);
    st_sketch_close(sketch);
}

static void test_no_memory(void **state) {
    double numbers[COUNT], value;
    const double half = 0.5;
    st_failing_host failing;
    st_context *context;
    written before, other_bytes;
    (void)state;
    for (int i = 0; i < COUNT; i++) numbers[i] = i % 50 == 7 ? (double)NAN : ldexp(i % 2 ? 1.5 : -1.25, i / 60);
    st_failing_host_open(&failing, 0);
    const st_context_options options = {
        .struct_size = sizeof options, .host = &failing.host, .threads = 1, .wgpu_library = "none", .cuda_library = "none"};
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    st_sketch *other = sketch_of(NULL, 0.001, ST_F64, numbers, COUNT), *read = NULL;
    write_down(other, &other_bytes);
    for (int call = 0; call < 4; call++)
        for (int64_t nth = 1, is_done = 0; !is_done; nth++) {
            st_sketch *sketch = sketch_of(context, 0.001, ST_F64, numbers, 3);
            write_down(sketch, &before);
            failing.fail_at = failing.events + nth;
            const st_status status = call == 0   ? st_sketch_add(sketch, ST_F64, numbers, COUNT, 1)
                                     : call == 1 ? st_sketch_merge(sketch, other)
                                     : call == 2 ? st_sketch_quantiles(sketch, ST_QUANTILE_LINEAR, 0, &half, 1, &value)
                                                 : st_sketch_from_bytes(context, other_bytes.bytes, other_bytes.size, &read);
            is_done = failing.events < failing.fail_at;
            failing.fail_at = 0;
            assert_int_equal(status, is_done ? ST_OK : ST_E_MEMORY);
            assert_true(!is_done || nth > 1);
            if (!is_done) assert_written(sketch, &before);
            st_sketch_close(sketch);
        }
    st_sketch_close(read);
    st_sketch_close(other);
    st_context_destroy(context);
    assert_true(st_failing_host_close(&failing));
}

static void test_omitting_nan_keeps_earlier_ones(void **state) {
    (void)state;
    const double numbers[] = {NAN, 2, -INFINITY, NAN, 5, NAN}, kept[] = {NAN, 2, -INFINITY, 5};
    st_sketch *sketch = sketch_of(NULL, 0.01, ST_F64, numbers, 1), *expected = sketch_of(NULL, 0.01, ST_F64, kept, 4);
    written bytes;
    write_down(expected, &bytes);
    assert_int_equal(st_sketch_add_omitting_nan(sketch, ST_F64, numbers + 1, 5, 1), ST_OK);
    assert_int_equal(st_sketch_add_omitting_nan(sketch, ST_F64, numbers, -1, 1), ST_E_ARGUMENT);
    assert_int_equal(st_sketch_add_omitting_nan(NULL, ST_F64, numbers, 1, 1), ST_E_ARGUMENT);
    assert_written(sketch, &bytes);
    st_sketch_close(sketch);
    st_sketch_close(expected);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_all_dtypes_and_data),
                                       cmocka_unit_test(test_rounding),
                                       cmocka_unit_test(test_counts_end_below_2_to_the_63),
                                       cmocka_unit_test(test_damaged_bytes),
                                       cmocka_unit_test(test_refusals),
                                       cmocka_unit_test(test_no_memory),
                                       cmocka_unit_test(test_omitting_nan_keeps_earlier_ones)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
