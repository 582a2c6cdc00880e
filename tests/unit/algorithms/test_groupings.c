/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_groupings.c - keys.h: combined codes against the key encoder, and quantiles of a grouping against keyed quantiles. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "dirty_host.h"
#include "failing_host.h"
#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

enum { ROWS = 1500, MAX_GROUPS = 4000 };

static st_random generator;

static int32_t below(int64_t end) { return (int32_t)st_random_below(&generator, (uint64_t)end); }

static void expect_error(st_status status, st_status expected, const char *text) {
    assert_int_equal(status, expected);
    if (strstr(st_last_message(), text) == NULL) fail_msg("\"%s\" does not contain \"%s\"", st_last_message(), text);
}

/* Only `used` codes of each column occur, so that there are duplicates however many pairs are possible. */
static void check_pairs(int32_t first_count, int32_t second_count, int32_t used) {
    static int32_t first[ROWS], second[ROWS], rows[ROWS][2], expected[ROWS], pairs[ROWS][2];
    for (int i = 0; i < ROWS; i++) {
        rows[i][0] = first[i] = first_count - 1 - below(used) * 7 % first_count;
        rows[i][1] = second[i] = below(used) * 11 % second_count;
    }
    const st_key_column column = {sizeof column, ST_KEYS_FIXED, ROWS, rows, .item_size = sizeof *rows};
    st_key_encoder *encoder;
    int64_t count;
    assert_int_equal(st_key_encoder_open(NULL, &encoder), ST_OK);
    assert_int_equal(st_key_encoder_add(encoder, &column, expected), ST_OK);
    assert_int_equal(st_encode_pairs(NULL, first, first_count, second, second_count, ROWS, first, pairs[0], &count), ST_OK);
    assert_int_equal(count, st_key_encoder_count(encoder));
    assert_memory_equal(first, expected, sizeof expected);
    for (int i = 0; i < ROWS; i++) assert_memory_equal(pairs[first[i]], rows[i], sizeof *rows);
    st_key_encoder_close(encoder);
}

static void test_combined_codes_match_the_encoder(void **state) {
    (void)state;
    static const int32_t counts[] = {1, 3, 50, 900, 100000};
    st_random_seed(&generator, 1);
    for (int i = 0; i < 25; i++)
        for (int32_t used = 2; used < 10000; used *= 16) check_pairs(counts[i / 5], counts[i % 5], used);
}

static void check_column(st_context *context, st_grouping *grouping, const int32_t *codes, int64_t groups) {
    static const double q[] = {0.9, 0.5};
    static uint64_t storage[2 * ROWS], values[2][2 * MAX_GROUPS];
    static int64_t indices[2][2 * MAX_GROUPS];
    static uint8_t validity[ROWS / 8 + 1];
    st_quantile_request request;
    st_quantile_request_init(&request, groups, 0, 2);
    request.dtype = (st_dtype)(ST_F32 + below(ST_U64));
    request.method = below(2) == 0 ? ST_QUANTILE_LOWER : ST_QUANTILE_LINEAR;
    request.nan = below(3);
    for (size_t i = 0; i < sizeof storage; i++) ((uint8_t *)storage)[i] = (uint8_t)below(256);
    for (size_t i = 0; i < sizeof validity; i++) validity[i] = (uint8_t)~(1 << below(24));
    const int64_t cut = below(ROWS), stride = 1 + below(2), size = st_dtype_size(request.dtype);
    const st_chunk chunks[] = {{storage, cut, stride, NULL, 0},
                               {(char *)storage + cut * stride * size, ROWS - cut, stride, below(2) == 0 ? NULL : validity, cut}};
    memset(values, 0, sizeof values);
    memset(indices, 0, sizeof indices);
    const st_status status = st_keyed_quantiles(context, &request, chunks, 2, codes, q, values[0], indices[0]);
    assert_true(status == ST_OK || status == ST_E_NAN);
    assert_int_equal(st_grouping_quantiles(context, &request, chunks, 2, grouping, q, values[1], indices[1]), status);
    assert_true(memcmp(values[0], values[1], sizeof *values) == 0 && memcmp(indices[0], indices[1], sizeof *indices) == 0);
}

static void test_a_grouping_matches_keyed_calls(void **state) {
    static int32_t codes[ROWS];
    st_random_seed(&generator, 2);
    for (int64_t groups = 1; groups <= MAX_GROUPS; groups = groups * 15 + 2) {
        st_grouping *grouping;
        for (int i = 0; i < ROWS; i++) codes[i] = below(groups + 1) - 1;
        assert_int_equal(st_grouping_open(NULL, codes, ROWS, groups, &grouping), ST_OK);
        for (int column = 0; column < 40; column++) check_column(*state, grouping, codes, groups);
        st_grouping_close(grouping);
    }
}

static void test_invalid_arguments(void **state) {
    const int32_t codes[] = {0, 2, -1};
    const double x[] = {1, 2, 3}, half = 0.5;
    int32_t combined[3], pairs[6];
    int64_t count;
    expect_error(st_encode_pairs(NULL, codes, 3, codes, 2, 2, combined, pairs, &count), ST_E_ARGUMENT, "second[1] is 2");
    expect_error(st_encode_pairs(NULL, codes, 900, codes, 900, 3, combined, pairs, &count), ST_E_ARGUMENT, "first[2] is -1");
    expect_error(st_encode_pairs(NULL, codes, 0, codes, 3, 2, combined, pairs, &count), ST_E_ARGUMENT, "first_count is 0");
    expect_error(st_encode_pairs(NULL, codes, 3, codes, 3, -1, combined, pairs, &count), ST_E_ARGUMENT, "length is -1");
    expect_error(st_encode_pairs(NULL, codes, 3, codes, 3, 2, combined, NULL, &count), ST_E_ARGUMENT, "NULL");
    assert_true(st_encode_pairs(NULL, NULL, 0, NULL, 0, 0, NULL, NULL, &count) == ST_OK && count == 0);

    st_grouping *grouping;
    expect_error(st_grouping_open(NULL, codes, 3, 2, &grouping), ST_E_ARGUMENT, "codes[1] is 2");
    assert_null(grouping);
    expect_error(st_grouping_open(NULL, NULL, 3, 3, &grouping), ST_E_ARGUMENT, "codes is NULL");
    expect_error(st_grouping_open(NULL, codes, 3, -1, &grouping), ST_E_ARGUMENT, "groups -1");
    assert_int_equal(st_grouping_open(NULL, codes, 3, 3, &grouping), ST_OK);
    st_quantile_request request;
    st_quantile_request_init(&request, 3, 0, 1);
    request.dtype = ST_F64;
    const st_chunk chunk = {.data = x, .length = 2, .stride = 1};
    double values[3];
    expect_error(st_grouping_quantiles(*state, &request, &chunk, 1, grouping, &half, values, NULL), ST_E_ARGUMENT, "has 2 rows in 3");
    expect_error(st_grouping_quantiles(*state, &request, &chunk, 1, NULL, &half, values, NULL), ST_E_ARGUMENT, "grouping is NULL");
    st_grouping_close(grouping);
}

static void test_failing_memory(void **state) {
    (void)state;
    const int32_t codes[] = {0, 2, 0};
    int32_t combined[3], pairs[6];
    int64_t count;
    for (int fail_at = 1, failed = 1; failed; fail_at++) {
        st_failing_host failing;
        st_grouping *grouping = NULL;
        st_failing_host_open(&failing, fail_at);
        st_context *context = NULL;
        const st_context_options options = {.struct_size = sizeof options, .threads = 1, .host = &failing.host};
        st_status status = st_context_create(&options, &context);
        if (status == ST_OK) status = st_encode_pairs(context, codes, 900, codes, 900, 3, combined, pairs, &count);
        st_context_destroy(context);
        if (status == ST_OK) status = st_grouping_open(&failing.host, codes, 3, 3, &grouping);
        st_grouping_close(grouping);
        failed = failing.failures > 0;
        assert_int_equal(status, failed ? ST_E_MEMORY : ST_OK);
        assert_true(st_failing_host_close(&failing));
    }
}

static int open_context(void **state) {
    const st_context_options options = {
        .struct_size = sizeof options, .host = &st_dirty_host, .heuristics = ST_HEURISTICS_NONE, .wgpu_library = "none"};
    st_context *context;
    if (st_context_create(&options, &context) != ST_OK) return -1;
    *state = context;
    return 0;
}

static int close_context(void **state) {
    st_context_destroy(*state);
    return 0;
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_combined_codes_match_the_encoder),
                                       cmocka_unit_test(test_a_grouping_matches_keyed_calls), cmocka_unit_test(test_invalid_arguments),
                                       cmocka_unit_test(test_failing_memory)};
    return cmocka_run_group_tests(tests, open_context, close_context);
}
