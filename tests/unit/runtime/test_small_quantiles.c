/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_small_quantiles.c - a single short row gives the same bits as that row in a matrix, with every instruction set. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/resources.h"
#include "engine/small_quantiles.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"

static uint64_t next_random(uint64_t *seed) {
    *seed = *seed * 6364136223846793005U + 1442695040888963407U;
    return *seed ^ *seed >> 32;
}

/* Returns exactly as many bytes as the row spans, so that a sanitizer sees any read beyond them. */
static char *make_elements(st_dtype dtype, size_t count, uint64_t *seed) {
    static const double floats[] = {0.0, -0.0, 1, -1, INFINITY, -INFINITY, NAN};
    const size_t size = (size_t)st_dtype_size(dtype);
    const uint64_t sign = (uint64_t)1 << (8 * size - 1), integers[] = {0, UINT64_MAX, sign, sign - 1, 1, 2, 3};
    const uint64_t kinds = next_random(seed) % 8; /* of special values; 0: random bits */
    char *elements = malloc(count * size);
    assert_non_null(elements);
    for (size_t i = 0; i < count; i++) {
        const uint64_t random = next_random(seed);
        if (kinds != 0 && st_is_float(dtype))
            st_element_store(dtype, elements + i * size, floats[random % kinds]);
        else
            st_store_bits(size, kinds == 0 ? random : integers[random % kinds], elements + i * size);
    }
    return elements;
}

static void check_row(st_context *context, st_dtype dtype, int64_t cols, uint64_t *seed) {
    static const int64_t strides[] = {1, 1, 3, -2};
    const int64_t stride = strides[next_random(seed) % 4], span = (cols - 1) * llabs(stride) + 1;
    const double q[] = {(double)(next_random(seed) % 21) / 20, (double)(next_random(seed) % 21) / 20};
    char *elements = make_elements(dtype, (size_t)span, seed);
    const char *first = elements + (stride < 0 ? (span - 1) * st_dtype_size(dtype) : 0);
    st_quantile_request request;
    st_quantile_request_init(&request, 2, cols, 1 + (int64_t)(next_random(seed) % 2));
    request.dtype = dtype;
    request.method = (int32_t)(next_random(seed) % 13);
    request.nan = (int32_t)(next_random(seed) % 3);
    request.row_stride = 0;
    request.col_stride = stride;
    request.value_stride = 2;
    request.value_row_stride = 8;
    uint64_t expected[16] = {0}, found[16] = {0};
    const st_status status = st_quantiles(context, &request, first, q, expected);
    request.rows = 1;
    assert_int_equal(st_small_quantiles(st_resources_of(context)->isa, &request, NULL, first, q, NULL, found), status == ST_OK);
    if (status == ST_OK) assert_memory_equal(found, expected, 32);
    assert_int_equal(st_quantiles(context, &request, first, q, found), status);
    free(elements);
}

static void test_same_bits_as_in_a_matrix(void **state) {
    static const char *const disabled[] = {NULL, "avx512", "avx512,avx2", "avx512,avx2,neon"};
    static const st_dtype dtypes[] = {ST_F32, ST_F64, ST_I32, ST_U32, ST_I64, ST_U64};
    (void)state;
    uint64_t seed = 1;
    for (size_t isa = 0; isa < sizeof disabled / sizeof *disabled; isa++) {
        const st_context_options options = {.struct_size = sizeof options, .threads = 1, .cpu_disable = disabled[isa]};
        st_context *context;
        assert_int_equal(st_context_create(&options, &context), ST_OK);
        for (int round = 0; round < 6 * 64 * 12; round++) check_row(context, dtypes[round % 6], 1 + round / 6 % 64, &seed);
        st_context_destroy(context);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_same_bits_as_in_a_matrix)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
