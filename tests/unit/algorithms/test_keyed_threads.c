/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_keyed_threads.c - selection by codes on inputs that are long enough for stripes and ranges of groups. The reference sorts the rows
 * by group in a plain loop, as float64 with NaN for nulls, and calls groups.h on one thread.
 */
#include <math.h>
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

enum { ROWS = 270000, MAX_GROUPS = 40000, MAX_OUTPUTS = 7 * MAX_GROUPS, FIRST_CHUNK = 70001 };

typedef enum code_order { UNIFORM, HEAVY, SORTED, CODE_ORDERS, SKEWED, VERY_SKEWED, CYCLIC } code_order;
typedef enum value_kind { FLOATS, RISING_FLOATS, TIED_INTEGERS, NULLABLE_INTEGERS, VALUE_KINDS, EQUAL_INTEGERS, HILL } value_kind;

static st_random generator;
static int32_t codes[ROWS], groups;
static double floats[ROWS], sorted[ROWS], expected[MAX_OUTPUTS];
static int16_t integers[ROWS];
static uint8_t validity[ROWS / 8 + 1];
static int64_t offsets[MAX_GROUPS + 2], row_of[ROWS], expected_indices[MAX_OUTPUTS], indices[MAX_OUTPUTS];
static st_chunk chunks[2];
static st_dtype dtype;
static union {
    double floats[MAX_OUTPUTS];
    int16_t integers[MAX_OUTPUTS];
} values;

static int32_t below(int64_t end) { return (int32_t)st_random_below(&generator, (uint64_t)end); }

static void make_codes(code_order order, int32_t count) {
    groups = count;
    for (int64_t row = 0; row < ROWS; row++) {
        codes[row] = order == SORTED ? (int32_t)(row * groups / ROWS / 2) : below(groups + 1) - 1;
        if (order == HEAVY && below(2) == 0) codes[row] = groups / 3;
        if (order >= SKEWED && below(order == SKEWED ? 3 : 30) != 0) codes[row] = groups / (below(groups) + 1) - 1;
        if (below(50) == 0) codes[row] = -1;
        if (order == CYCLIC) codes[row] = (int32_t)(row % groups);
    }
}

static void make_values(value_kind kind) {
    dtype = kind < TIED_INTEGERS || kind == HILL ? ST_F64 : ST_I16;
    memset(validity, 0, sizeof validity);
    for (int64_t row = 0; row < ROWS; row++) {
        const int is_null = (kind == FLOATS || kind == NULLABLE_INTEGERS) && row >= FIRST_CHUNK && below(groups < 100 ? ROWS / 9 : 9) == 0;
        integers[row] = (int16_t)(kind == EQUAL_INTEGERS ? 1 : below(kind == TIED_INTEGERS ? 3 : 2000) - 1);
        floats[row] = kind == RISING_FLOATS ? (double)row : integers[row];
        if (kind == HILL) floats[row] = -fabs((double)row - 0.4 * ROWS);
        const int leads = kind == FLOATS && groups == 3000 && row < ROWS / 20; /* most of these groups start with NaN */
        if (is_null || leads) floats[row] = NAN;
        validity[row / 8] |= (uint8_t)(!is_null << row % 8);
    }
    const char *data = dtype == ST_F64 ? (const char *)floats : (const char *)integers;
    chunks[0] = (st_chunk){data, FIRST_CHUNK, 1, NULL, 0};
    chunks[1] = (st_chunk){data + FIRST_CHUNK * st_dtype_size(dtype), ROWS - FIRST_CHUNK, 1, NULL, FIRST_CHUNK};
    if (kind == NULLABLE_INTEGERS) chunks[1].validity = validity;
    memset(offsets, 0, sizeof offsets);
    for (int64_t row = 0; row < ROWS; row++) offsets[codes[row] + 2] += codes[row] >= 0;
    for (int64_t group = 0; group < groups; group++) offsets[group + 2] += offsets[group + 1];
    for (int64_t row = 0; row < ROWS; row++) {
        if (codes[row] < 0) continue;
        row_of[offsets[codes[row] + 1]] = row;
        sorted[offsets[codes[row] + 1]++] = floats[row];
    }
}

static void check_outputs(int64_t count) {
    for (int64_t i = 0; i < count; i++) {
        const double found = dtype == ST_F64 ? values.floats[i] : values.integers[i];
        const int is_missing = dtype == ST_F64 ? isnan(found) : found == 0;
        if (indices[i] != expected_indices[i] || !(isnan(expected[i]) ? is_missing : found == expected[i]))
            fail_msg("output %lld is %g in row %lld, not %g in row %lld", (long long)i, found, (long long)indices[i], expected[i],
                     (long long)expected_indices[i]);
    }
    memset(indices, 0x55, (size_t)count * sizeof *indices);
}

static st_rank_request rank_request(int32_t kind, int64_t k, st_dtype of, int32_t threads) {
    st_rank_request request;
    st_rank_request_init(&request, kind, groups, k, k);
    request.dtype = of;
    request.index_dtype = ST_I64;
    request.threads = threads;
    return request;
}

static st_quantile_request quantile_request(int32_t nan, st_dtype of, int32_t threads) {
    st_quantile_request request;
    st_quantile_request_init(&request, groups, 1, 2);
    request.dtype = of;
    request.method = ST_QUANTILE_LOWER;
    request.nan = nan;
    request.threads = threads;
    return request;
}

static void check_rank(st_context *context, int32_t kind, int64_t k, int32_t threads) {
    const st_rank_request reference = rank_request(kind, k, ST_F64, 1), request = rank_request(kind, k, dtype, threads);
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = sorted, .values = expected, .indices = expected_indices};
    assert_int_equal(st_group_rank(context, &reference, offsets, &buffers), ST_OK);
    for (int64_t i = 0; i < groups * k; i++)
        if (expected_indices[i] >= 0) expected_indices[i] = row_of[offsets[i / k] + expected_indices[i]];
    assert_int_equal(st_keyed_rank(context, &request, chunks, 2, codes, &values, indices), ST_OK);
    check_outputs(groups * k);
}

static const double q[] = {0.5, 0.1};

static void check_quantiles(st_context *context, int32_t nan, int32_t threads) {
    const st_quantile_request reference = quantile_request(nan, ST_F64, 1), request = quantile_request(nan, dtype, threads);
    st_grouping *grouping;
    assert_int_equal(st_group_quantiles(context, &reference, offsets, sorted, q, expected), ST_OK);
    for (int64_t i = 0; i < 2 * groups; i++) {
        int64_t at = offsets[i / 2];
        while (at < offsets[i / 2 + 1] && sorted[at] != expected[i]) at++;
        expected_indices[i] = at < offsets[i / 2 + 1] ? row_of[at] : -1;
    }
    assert_int_equal(st_keyed_quantiles(context, &request, chunks, 2, codes, q, &values, indices), ST_OK);
    check_outputs(2 * groups);
    assert_int_equal(st_grouping_open(&st_dirty_host, codes, ROWS, groups, &grouping), ST_OK);
    for (int column = 0; column < 2; column++) {
        assert_int_equal(st_grouping_quantiles(context, &request, chunks, 2, grouping, q, &values, indices), ST_OK);
        check_outputs(2 * groups);
    }
    st_grouping_close(grouping);
}

static void test_results_do_not_depend_on_the_threads(void **state) {
    static const int32_t group_counts[] = {3, 300, 3000, MAX_GROUPS}, thread_counts[] = {2, 3, 16, 1, 64};
    unsigned turn = 0;
    for (size_t i = 0; i < 4; i++) {
        for (value_kind kind = 0; kind < VALUE_KINDS; kind++, turn++) {
            const int32_t threads = thread_counts[turn % 5];
            make_codes(turn % CODE_ORDERS, group_counts[i]);
            make_values(kind);
            check_rank(*state, ST_TOPK, 3, threads);
            check_rank(*state, turn % 2 == 0 ? ST_BOTTOMK : ST_MIDK, 7, threads);
            if (i < 2) check_rank(*state, ST_TOPK, 200, threads);
            check_quantiles(*state, i % 2 == 0 ? ST_QUANTILE_NAN_OMITTED : ST_QUANTILE_NAN_PROPAGATES, threads);
        }
    }
}

/* With large heaps, threads divide the groups. A hill is best read neither forward nor backward. */
static void test_slices_of_the_groups(void **state) {
    static const value_kind kinds[] = {FLOATS, RISING_FLOATS, TIED_INTEGERS, NULLABLE_INTEGERS, HILL};
    for (int32_t i = 0; i < 5; i++) {
        make_codes(UNIFORM, 101);
        make_values(kinds[i]);
        check_rank(*state, ST_TOPK, 40, 2);
        check_rank(*state, ST_BOTTOMK, 40, 3 + i % 2);
    }
    /* Each heap holds its whole group, so their sizes differ. */
    make_codes(SKEWED, 50);
    make_values(NULLABLE_INTEGERS);
    check_rank(*state, ST_MIDK, 7, 4);
}

/* The heavy group is the first, the last, and at each end of a range of 64. Skipped rows are no group, however many they are. */
static void test_a_heavy_group_in_any_place(void **state) {
    static const int32_t places[] = {0, 63, 64, 2999, -1};
    for (size_t i = 0; i < 5; i++) {
        make_codes(UNIFORM, 3000);
        for (int64_t row = 0; row < ROWS; row++)
            if (below(2) == 0) codes[row] = places[i];
        make_values(i % 2 == 0 ? FLOATS : NULLABLE_INTEGERS);
        check_rank(*state, ST_TOPK, 3, 16);
        check_quantiles(*state, ST_QUANTILE_NAN_OMITTED, 16);
    }
}

/* Every stripe finds a row for each group at once, in the same order. Losing the first row takes a race, hence the rounds. */
static void test_stripes_compete_for_the_first_row(void **state) {
    make_codes(CYCLIC, ROWS / 16);
    make_values(EQUAL_INTEGERS);
    for (int round = 0; round < 10; round++) check_quantiles(*state, ST_QUANTILE_NAN_OMITTED, 2 << round % 2);
}

static void expect_error(st_status status, st_status wanted, const char *text) {
    assert_int_equal(status, wanted);
    if (strstr(st_last_message(), text) == NULL) fail_msg("\"%s\" does not contain \"%s\"", st_last_message(), text);
}

/* The first groups get heaps or ranges of their own. With very skewed codes, each of three threads has heaps for all groups. */
static void test_skewed_groups(void **state) {
    for (unsigned turn = 0; turn < 2 * VALUE_KINDS; turn++) {
        make_codes(turn % 2 == 0 ? SKEWED : VERY_SKEWED, turn % 2 == 0 ? MAX_GROUPS : 5000);
        make_values(turn / 2);
        check_rank(*state, ST_TOPK, 3, turn % 2 == 0 ? 2 : 3);
        check_rank(*state, ST_BOTTOMK, 7, turn % 3 == 0 ? 1 : 16);
        check_quantiles(*state, turn % 2 == 0 ? ST_QUANTILE_NAN_OMITTED : ST_QUANTILE_NAN_PROPAGATES, 3);
    }
}

static void test_an_error_in_a_rare_group_precedes_a_later_one(void **state) {
    make_codes(SKEWED, MAX_GROUPS);
    make_values(RISING_FLOATS);
    st_rank_request rank = rank_request(ST_TOPK, 3, ST_F64, 0);
    rank.nan_rule = ST_NAN_ERROR;
    floats[100] = floats[5000] = floats[9000] = NAN;
    codes[100] = -1;
    codes[5000] = MAX_GROUPS - 1;
    codes[9000] = 0;
    expect_error(st_keyed_rank(*state, &rank, chunks, 2, codes, &values, indices), ST_E_NAN, "row 5000 is");
    codes[300] = MAX_GROUPS;
    expect_error(st_keyed_rank(*state, &rank, chunks, 2, codes, &values, indices), ST_E_ARGUMENT, "number of groups, 40000");
}

static void test_errors_name_the_first_row(void **state) {
    for (int32_t count = 3; count <= 30000; count *= 100) {
        make_codes(UNIFORM, count);
        make_values(RISING_FLOATS);
        st_rank_request rank = rank_request(ST_TOPK, 3, ST_F64, 0);
        const st_quantile_request quantiles = quantile_request(ST_QUANTILE_NAN_REFUSED, ST_F64, 0);
        rank.nan_rule = ST_NAN_ERROR;
        for (int64_t row = 60000; row < ROWS; row += 9000) {
            floats[row] = NAN;
            codes[row] = 0;
        }
        expect_error(st_keyed_rank(*state, &rank, chunks, 2, codes, &values, indices), ST_E_NAN, "row 60000 is");
        expect_error(st_keyed_quantiles(*state, &quantiles, chunks, 2, codes, q, &values, indices), ST_E_NAN, "row 60000 is");
        codes[50000] = codes[150000] = count;
        expect_error(st_keyed_rank(*state, &rank, chunks, 2, codes, &values, indices), ST_E_ARGUMENT, "codes[50000]");
        expect_error(st_keyed_quantiles(*state, &quantiles, chunks, 2, codes, q, &values, indices), ST_E_ARGUMENT, "codes[50000]");
    }
}

static st_status open_with(const st_host *host, int32_t threads, st_context **context) {
    const st_context_options options = {
        .struct_size = sizeof options, .host = host, .threads = threads, .heuristics = ST_HEURISTICS_NONE, .wgpu_library = "none"};
    return st_context_create(&options, context);
}

/* Each range of groups allocates the same blocks, so after the first few, only some allocations fail. */
static void test_failing_memory(void **state) {
    st_failing_host failing;
    st_context *context;
    (void)state;
    make_codes(HEAVY, 3000);
    make_values(NULLABLE_INTEGERS);
    const st_rank_request rank = rank_request(ST_TOPK, 3, dtype, 0);
    const st_quantile_request quantiles = quantile_request(ST_QUANTILE_NAN_PROPAGATES, dtype, 0);
    st_failing_host_open(&failing, 0);
    assert_int_equal(open_with(&failing.host, 4, &context), ST_OK);
    check_quantiles(context, ST_QUANTILE_NAN_PROPAGATES, 0); /* starts the threads */
    for (int is_rank = 0; is_rank < 2; is_rank++) {
        for (int64_t nth = 1, failed = 1; failed; nth += 1 + nth / 10 * 4) {
            const int64_t failures = failing.failures;
            failing.fail_at = failing.events + nth;
            const st_status status = is_rank ? st_keyed_rank(context, &rank, chunks, 2, codes, &values, indices)
                                             : st_keyed_quantiles(context, &quantiles, chunks, 2, codes, q, &values, indices);
            failed = failing.failures > failures;
            assert_int_equal(status, failed ? ST_E_MEMORY : ST_OK);
        }
    }
    st_context_destroy(context);
    assert_true(st_failing_host_close(&failing));
}

static int open_context(void **state) {
    st_random_seed(&generator, 1);
    return open_with(&st_dirty_host, 64, (st_context **)state) == ST_OK ? 0 : -1;
}

static int close_context(void **state) {
    st_context_destroy(*state);
    return 0;
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_results_do_not_depend_on_the_threads),
                                       cmocka_unit_test(test_slices_of_the_groups),
                                       cmocka_unit_test(test_a_heavy_group_in_any_place),
                                       cmocka_unit_test(test_errors_name_the_first_row),
                                       cmocka_unit_test(test_stripes_compete_for_the_first_row),
                                       cmocka_unit_test(test_skewed_groups),
                                       cmocka_unit_test(test_an_error_in_a_rare_group_precedes_a_later_one),
                                       cmocka_unit_test(test_failing_memory)};
    return cmocka_run_group_tests(tests, open_context, close_context);
}
