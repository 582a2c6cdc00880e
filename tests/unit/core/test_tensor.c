/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_tensor.c - tensors are made, viewed, read and refused. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "failing_host.h"
#include "spiraltorch/tensor.h"

static float numbered(void *user, int64_t row, int64_t col) { return *(float *)user + (float)(10 * row + col); }

static void test_made_in_three_ways(void **state) {
    (void)state;
    st_tensor *tensor;
    float first = 0.5f;
    const float any_bits[4] = {NAN, -0.0f, INFINITY, 1e-42f};
    assert_int_equal(st_tensor_create(NULL, 2, 3, &tensor), ST_OK);
    for (int i = 0; i < 6; i++) assert_true(st_tensor_data(tensor)[i] == 0);
    st_tensor_destroy(tensor);
    assert_int_equal(st_tensor_from_data(NULL, 2, 2, any_bits, &tensor), ST_OK);
    assert_memory_equal(st_tensor_data(tensor), any_bits, sizeof any_bits);
    st_tensor_destroy(tensor);
    assert_int_equal(st_tensor_from_function(NULL, 3, 2, numbered, &first, &tensor), ST_OK);
    assert_true(st_tensor_data(tensor)[5] == 21.5f);
    assert_int_equal(st_tensor_rows(tensor), 3);
    assert_int_equal(st_tensor_cols(tensor), 2);
    assert_int_equal(st_tensor_row_stride(tensor), 2);
    st_tensor_destroy(tensor);
}

static void test_a_view_leaves_the_callers_memory(void **state) {
    (void)state;
    st_tensor *tensor;
    float data[7] = {1, 2, 3, 4, 5, 6, 7};
    assert_int_equal(st_tensor_view(NULL, 2, 3, 4, data, &tensor), ST_OK);
    assert_ptr_equal(st_tensor_data(tensor), data);
    assert_int_equal(st_tensor_row_stride(tensor), 4);
    st_tensor_destroy(tensor);
    assert_true(data[6] == 7);
}

static void test_nothing_in_it(void **state) {
    (void)state;
    st_tensor *tensor;
    assert_int_equal(st_tensor_from_data(NULL, 0, 5, NULL, &tensor), ST_OK);
    assert_null(st_tensor_data(tensor));
    assert_int_equal(st_tensor_cols(tensor), 5);
    st_tensor_destroy(tensor);
    assert_int_equal(st_tensor_from_function(NULL, INT64_MAX, 0, numbered, NULL, &tensor), ST_OK); /* and ends at once */
    st_tensor_destroy(tensor);
    st_tensor_destroy(NULL);
    assert_int_equal(st_tensor_rows(NULL), 0);
    assert_null(st_tensor_data(NULL));
}

static void refused(st_status status, st_tensor *const *tensor, const char *named) {
    assert_int_equal(status, ST_E_ARGUMENT);
    assert_null(*tensor);
    assert_non_null(strstr(st_last_message(), named));
}

static st_tensor *const anything = (st_tensor *)(uintptr_t)8;

static void test_refusals(void **state) {
    (void)state;
    st_tensor *tensor = anything;
    float data[4] = {0};
    assert_int_equal(st_tensor_create(NULL, 1, 1, NULL), ST_E_ARGUMENT);
    refused(st_tensor_create(NULL, -1, 1, &tensor), &tensor, "rows");
    refused(st_tensor_create(NULL, 1, -1, &tensor), &tensor, "cols");
    refused(st_tensor_create(NULL, INT64_MAX, INT64_MAX, &tensor), &tensor, "do not fit in memory");
    refused(st_tensor_create(NULL, INT64_MAX / 3, 1, &tensor), &tensor, "do not fit in memory");
    refused(st_tensor_view(NULL, 2, 3, 2, data, &tensor), &tensor, "row_stride");
    refused(st_tensor_view(NULL, 2, 2, 2, NULL, &tensor), &tensor, "data");
    refused(st_tensor_view(NULL, 1, 1, 1, (float *)((uintptr_t)data + 2), &tensor), &tensor, "aligned");
    tensor = anything;
    refused(st_tensor_from_data(NULL, 2, 2, NULL, &tensor), &tensor, "data");
    tensor = anything;
    refused(st_tensor_from_function(NULL, 2, 2, NULL, NULL, &tensor), &tensor, "element");
}

static void test_no_memory(void **state) {
    (void)state;
    st_failing_host failing;
    st_context *context;
    st_tensor *tensor;
    st_failing_host_open(&failing, 0);
    const st_context_options options = {.struct_size = sizeof options, .threads = 1, .host = &failing.host};
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    for (int nth = 1; nth <= 2; nth++) { /* the elements, the tensor */
        failing.fail_at = failing.events + nth;
        assert_int_equal(st_tensor_create(context, 3, 3, &tensor), ST_E_MEMORY);
        assert_null(tensor);
    }
    assert_int_equal(st_tensor_create(context, 3, 3, &tensor), ST_OK);
    st_tensor_destroy(tensor);
    st_context_destroy(context);
    assert_true(st_failing_host_close(&failing));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_made_in_three_ways),
        cmocka_unit_test(test_a_view_leaves_the_callers_memory),
        cmocka_unit_test(test_nothing_in_it),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_no_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
