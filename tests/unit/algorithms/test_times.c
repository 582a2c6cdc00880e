/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_times.c - the calls of times.h and their errors. tests/python/select/test_exact_times.py has the random cases. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "spiraltorch/spiraltorch.h"

#define STEP ((INT64_C(1) << 58) + 1)

static const int64_t times[] = {20 * STEP, ST_NAT, STEP, 7 * STEP, 4 * STEP};
static const double quartiles[] = {0.75, 0.25};

static int open_context(void **state) {
    const st_context_options options = {.struct_size = sizeof options, .wgpu_library = "none"};
    st_context *context;
    if (st_context_create(&options, &context) != ST_OK) return -1;
    *state = context;
    return 0;
}

static int close_context(void **state) {
    st_context_destroy(*state);
    return 0;
}

static st_time_request request_for(int32_t statistic) {
    return (st_time_request){.struct_size = sizeof(st_time_request),
                             .statistic = statistic,
                             .nan = ST_QUANTILE_NAN_OMITTED,
                             .rows = 1,
                             .cols = 5,
                             .col_stride = 1,
                             .value_row_stride = 1,
                             .count = 1,
                             .q = quartiles};
}

static void a_row_and_a_group_are_exact(void **state) {
    const int64_t expected[] = {7 * STEP + 13 * STEP / 4, 3 * STEP, 7 * STEP, 8 * STEP};
    const st_chunk chunk = {.data = times, .length = 5, .stride = 1};
    const int32_t codes[] = {1, 1, 1, 1, 1};
    for (int32_t statistic = ST_TIME_QUANTILES; statistic <= ST_TIME_TRIMMED_MEAN; statistic++) {
        st_time_request request = request_for(statistic);
        const double only_one[] = {quartiles[0], -1}; /* only the IQR may read the second */
        if (statistic != ST_TIME_IQR) request.q = only_one;
        int64_t values[2];
        assert_int_equal(st_time_statistic(*state, &request, times, values), ST_OK);
        assert_true(values[0] == expected[statistic]);
        request.rows = 2;
        assert_int_equal(st_keyed_time_statistic(*state, &request, &chunk, 1, codes, values), ST_OK);
        assert_true(values[0] == ST_NAT && values[1] == expected[statistic]);
    }
}

static void empty_requests_need_no_arrays(void **state) {
    const st_chunk chunk = {.data = times, .length = 5, .stride = 1};
    const int32_t codes[] = {0, 0, 0, 0, 0};
    for (int32_t statistic = ST_TIME_QUANTILES; statistic <= ST_TIME_TRIMMED_MEAN; statistic++) {
        st_time_request request = request_for(statistic);
        request.rows = 0;
        request.q = NULL;
        assert_int_equal(st_time_statistic(*state, &request, NULL, NULL), ST_OK);
        assert_int_equal(st_keyed_time_statistic(*state, &request, NULL, 0, NULL, NULL), ST_OK);
    }
    st_time_request request = request_for(ST_TIME_QUANTILES);
    request.nan = ST_QUANTILE_NAN_REFUSED; /* the NaT is not even read */
    request.count = 0;
    request.q = NULL;
    assert_int_equal(st_time_statistic(*state, &request, NULL, NULL), ST_OK);
    assert_int_equal(st_keyed_time_statistic(*state, &request, &chunk, 1, codes, NULL), ST_OK);
    request.count = 1;
    request.rows = 0;
    assert_int_equal(st_keyed_time_statistic(*state, &request, &chunk, 1, codes, NULL), ST_OK);
}

static void windows_omit_nat(void **state) {
    const int64_t expected[] = {ST_NAT, ST_NAT, 20 * STEP - 19 * STEP / 2, 4 * STEP, 4 * STEP};
    const double half = 0.5;
    int64_t values[5];
    st_moving_request request;
    st_moving_request_init(&request, 1, 5, 3);
    request.min_count = 2;
    assert_int_equal(st_moving_time_quantiles(*state, &request, times, ST_QUANTILE_LINEAR, &half, 1, values), ST_E_ARGUMENT);
    request.dtype = ST_I64;
    assert_int_equal(st_moving_time_quantiles(*state, &request, times, 99, &half, 1, values), ST_E_ARGUMENT);
    assert_int_equal(st_moving_time_quantiles(*state, &request, times, ST_QUANTILE_LINEAR, &half, 1, values), ST_OK);
    assert_memory_equal(values, expected, sizeof values);
}

#define ASSERT_FAILS(field, value, status, text)                                                                                           \
    do {                                                                                                                                   \
        st_time_request request = request_for(ST_TIME_IQR);                                                                                \
        request.field = value;                                                                                                             \
        assert_int_equal(st_time_statistic(*state, &request, times, &(int64_t){0}), status);                                               \
        assert_non_null(strstr(st_last_message(), text));                                                                                  \
    } while (0)

static void errors_name_the_field(void **state) {
    const double beyond[] = {0.5, 2};
    ASSERT_FAILS(struct_size, 0, ST_E_ARGUMENT, "struct_size");
    ASSERT_FAILS(statistic, 4, ST_E_ARGUMENT, "statistic");
    ASSERT_FAILS(method, 99, ST_E_ARGUMENT, "method");
    ASSERT_FAILS(scale, -1, ST_E_ARGUMENT, "scale");
    ASSERT_FAILS(proportion, 0.5, ST_E_ARGUMENT, "proportion");
    ASSERT_FAILS(cols, 0, ST_E_ARGUMENT, "cols");
    ASSERT_FAILS(q, NULL, ST_E_ARGUMENT, "q");
    ASSERT_FAILS(q, beyond, ST_E_ARGUMENT, "q[1]");
    ASSERT_FAILS(scale, 0.1, ST_E_RANGE, "coarser unit");
    ASSERT_FAILS(nan, ST_QUANTILE_NAN_REFUSED, ST_E_NAN, "row 0, column 1");
    assert_int_equal(st_time_statistic(*state, NULL, times, NULL), ST_E_ARGUMENT);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_row_and_a_group_are_exact), cmocka_unit_test(windows_omit_nat),
                                       cmocka_unit_test(empty_requests_need_no_arrays), cmocka_unit_test(errors_name_the_field)};
    return cmocka_run_group_tests(tests, open_context, close_context);
}
