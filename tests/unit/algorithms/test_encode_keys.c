/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_encode_keys.c - st_encode_keys and each of its algorithms, on several threads, against numbering the keys' ids in a table. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/cancellation.h"
#include "dirty_host.h"
#include "failing_host.h"
#include "groups/key_source.h"
#include "guard_pages.h"
#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

enum { ROWS = 100000, MAX_KEY = 40, CHUNKS = 5, NULL_ID = ROWS };

typedef enum key_kind { INT8, INT16, INT32, INT64, HASHES, WIDE, OFFSETS, VIEWS, KEY_KINDS } key_kind;
typedef enum key_order { UNIFORM, HEAVY, SORTED, LATE, KEY_ORDERS, ZIPF } key_order;

/* The second and the last chunk are empty. */
static const int64_t firsts[CHUNKS + 1] = {0, 77, 77, 40001, ROWS, ROWS};

static st_random generator;
static int32_t ids[ROWS], expected[ROWS], codes[ROWS];
static int64_t expected_rows[ROWS], expected_count, first_rows[ROWS];
static char items[(ROWS + 1) * MAX_KEY], text[ROWS * MAX_KEY];
static uint8_t validity[ROWS / 8 + 1];
static st_key_column chunks[CHUNKS];

static int32_t id_at(key_order order, int32_t keys, int64_t row) {
    const int32_t any = (int32_t)st_random_below(&generator, (uint64_t)keys);
    if (order == SORTED) return (int32_t)(row * keys / ROWS);
    if (order == HEAVY && st_random_chance(&generator, 1, 2)) return keys / 2;
    if (order == ZIPF) return (keys / (any + 1) * (1 + any % 61) + (any % 16 == 0) * any) % keys;
    if (order == LATE && row % 9973 != 9972) return any % 3; /* a sample sees only three keys */
    return any;
}

/* Nulls are scattered, fill the start of the first chunk that may have any, or are one late row. */
static int is_null_at(uint64_t pattern, int64_t row) {
    if (pattern == 0) return row >= firsts[1] && row < ROWS / 3;
    return pattern == 1 ? row == ROWS - 3 : row > 500 && st_random_chance(&generator, 1, 9);
}

static void make_ids(key_order order, int32_t keys, int has_nulls) {
    static int32_t numbers[NULL_ID + 1];
    const uint64_t pattern = st_random_below(&generator, 4);
    memset(numbers, 0, sizeof numbers);
    memset(validity, 0, sizeof validity);
    expected_count = 0;
    for (int64_t row = 0; row < ROWS; row++) {
        const int is_null = has_nulls && is_null_at(pattern, row);
        ids[row] = id_at(order, keys, row);
        validity[row / 8] |= (uint8_t)(!is_null << row % 8);
        int32_t *number = &numbers[is_null ? NULL_ID : ids[row]];
        if (*number == 0) {
            expected_rows[expected_count] = row;
            *number = (int32_t)++expected_count;
        }
        expected[row] = *number - 1;
    }
}

/* Integers are on both sides of zero. Strings are short, medium and long, and differ only at the end. */
static void write_key(key_kind kind, int64_t row, int32_t *text_size) {
    const int32_t id = ids[row], start = *text_size;
    const int64_t wide = kind == HASHES ? (int64_t)((uint64_t)id * UINT64_C(0xd6e8feb86659fd93)) : id - 100;
    const int32_t size = snprintf(text + start, MAX_KEY, "%0*d", id % 3 * 13 + id % 2, id);
    const int32_t view[4] = {size, 0, 0, start};
    *text_size += size;
    if (kind == INT8) ((int8_t *)items)[row] = (int8_t)wide;
    if (kind == INT16) memcpy(items + 2 * row, &(int16_t){(int16_t)wide}, 2);
    if (kind == INT32) memcpy(items + 4 * row, &(int32_t){(int32_t)wide}, 4);
    if (kind == INT64 || kind == HASHES) memcpy(items + 8 * row, &wide, 8);
    if (kind == WIDE) (void)snprintf(items + 20 * row, 20, "%019u", (unsigned)id);
    if (kind == OFFSETS) memcpy(items + 4 * row, (int32_t[]){start, *text_size}, 8);
    if (kind == VIEWS) memcpy(items + 16 * row, view, 16);
    if (kind == VIEWS && size <= 12) memcpy(items + 16 * row + 4, text + start, (size_t)size);
}

static void make_column(key_kind kind, key_order order, int32_t keys, int has_nulls) {
    static const int64_t sizes[KEY_KINDS] = {1, 2, 4, 8, 8, 20, 4, 16};
    static const int32_t layouts[KEY_KINDS] = {[OFFSETS] = ST_KEYS_OFFSETS, [VIEWS] = ST_KEYS_VIEWS};
    static const void *const buffer = text;
    static int64_t buffer_size;
    int32_t text_size = 0;
    make_ids(order, kind <= INT16 && keys > 256 ? 256 : keys, has_nulls);
    for (int64_t row = 0; row < ROWS; row++) write_key(kind, row, &text_size);
    buffer_size = text_size;
    for (int i = 0; i < CHUNKS; i++)
        chunks[i] = (st_key_column){.struct_size = sizeof *chunks,
                                    .layout = layouts[kind],
                                    .length = firsts[i + 1] - firsts[i],
                                    .items = items + firsts[i] * sizes[kind],
                                    .item_size = sizes[kind],
                                    .buffers = &buffer,
                                    .buffer_sizes = &buffer_size,
                                    .buffer_count = 1,
                                    .validity = has_nulls && i > 0 ? validity : NULL,
                                    .validity_offset = firsts[i]};
}

static void check_result(int64_t count) {
    assert_int_equal(count, expected_count);
    assert_true(memcmp(codes, expected, sizeof codes) == 0);
    assert_true(memcmp(first_rows, expected_rows, (size_t)count * sizeof *first_rows) == 0);
    memset(codes, 0x55, sizeof codes);
    memset(first_rows, 0x55, (size_t)count * sizeof *first_rows);
}

static st_status open_with(const st_host *host, int32_t threads, st_context **context) {
    const st_context_options options = {
        .struct_size = sizeof options, .host = host, .threads = threads, .heuristics = ST_HEURISTICS_NONE, .wgpu_library = "none"};
    return st_context_create(&options, context);
}

enum { STRIPES, BUCKETS, DENSE, SKEWED, ALGORITHMS };

/* For this range, 64 threads read a prefix of the rows, but cannot afford private tables. */
enum { FEW_KEYS = 24 };

/* Even of 90 sorted strings, these rows have long ones, which each stripe must copy. */
enum { PREFIX = 2500 };

static st_status run_algorithm(st_context *context, int algorithm, int32_t threads, int32_t keys, st_key_codes *result) {
    const st_resources *resources = st_resources_of(context);
    const st_key_source source = {&resources->host, {resources->pool, threads}, chunks, firsts, CHUNKS, ROWS};
    *result = (st_key_codes){codes, first_rows, 0};
    if (algorithm == STRIPES) return st_encode_key_stripes(&source, threads == 1 ? ROWS : PREFIX, result);
    if (algorithm == BUCKETS) return st_encode_key_buckets(&source, result);
    if (algorithm == SKEWED) return st_encode_skewed_keys(&source, result);
    if (keys <= FEW_KEYS) return st_encode_dense_keys(&source, (st_dense_range){(uint64_t)-100, FEW_KEYS}, result);
    return st_encode_dense_keys(&source, (st_dense_range){(uint64_t)-128, (uint64_t)keys + 256}, result);
}

static void test_every_algorithm_gives_the_order_of_first_appearance(void **state) {
    static const int32_t key_counts[] = {1, 40, 3000, ROWS}, thread_counts[] = {1, 2, 3, 16, 64};
    unsigned turn = 0;
    for (key_kind kind = 0; kind < KEY_KINDS; kind++) {
        for (key_order order = 0; order < KEY_ORDERS; order++) {
            const int32_t keys = key_counts[((int)kind + (int)order) % 4];
            st_key_codes result;
            int64_t count;
            make_column(kind, order, keys, (kind / 4 + order) % 2 != 0);
            assert_int_equal(st_encode_keys(*state, chunks, CHUNKS, codes, first_rows, &count), ST_OK);
            check_result(count);
            for (int algorithm = 0; algorithm < (kind <= INT64 ? SKEWED : DENSE); algorithm++) {
                assert_int_equal(run_algorithm(*state, algorithm, thread_counts[turn++ % 5], keys, &result), ST_OK);
                check_result(result.count);
            }
        }
        turn++;
    }
    make_column(INT32, UNIFORM, FEW_KEYS, 0);
    for (size_t i = 0; i < 5; i++) {
        st_key_codes result;
        assert_int_equal(run_algorithm(*state, DENSE, thread_counts[i], FEW_KEYS, &result), ST_OK);
        check_result(result.count);
    }
}

/* With up to three threads, dense keys get private tables. */
static void test_skewed_keys(void **state) {
    static const int32_t thread_counts[] = {1, 2, 3, 64};
    st_key_codes result;
    for (unsigned turn = 0; turn < 2 * KEY_KINDS; turn++) {
        const key_kind kind = turn / 2;
        const int32_t keys = kind == INT32 ? 1500 : 8000;
        make_column(kind, ZIPF, keys, turn % 2 != 0);
        for (size_t i = 0; i < 4; i++) {
            for (int algorithm = kind <= INT64 ? DENSE : SKEWED; algorithm <= SKEWED; algorithm++) {
                assert_int_equal(run_algorithm(*state, algorithm, thread_counts[i], keys, &result), ST_OK);
                check_result(result.count);
            }
        }
    }
    make_column(HASHES, UNIFORM, 1, 0); /* no row misses */
    assert_int_equal(run_algorithm(*state, SKEWED, 3, 0, &result), ST_OK);
    check_result(result.count);
    make_column(OFFSETS, SORTED, ROWS, 0); /* all do */
    assert_int_equal(run_algorithm(*state, SKEWED, 3, 0, &result), ST_E_RANGE);
}

/* The range of a sample wraps around, and that of all rows does not fit 63 bits. */
static void test_integers_at_the_ends_of_their_range(void **state) {
    static const int64_t keys[][3] = {{INT64_MIN, INT64_MIN + 1, INT64_MAX}, {INT64_MAX, INT64_MAX - 1, 0}, {0, 1, INT64_MIN}};
    int64_t count;
    make_column(INT64, UNIFORM, 2, 0);
    for (size_t i = 0; i < 3; i++) {
        for (int64_t row = 0; row < ROWS; row++) memcpy(items + 8 * row, &keys[i][row == 60001 ? 2 : ids[row]], 8);
        expected[60001] = 2;
        expected_rows[2] = 60001;
        expected_count = 3;
        assert_int_equal(st_encode_keys(*state, chunks, CHUNKS, codes, first_rows, &count), ST_OK);
        check_result(count);
    }
}

/* The sample misses both outliers. The range of each stripe fits a table, but with the longer distance that of all rows does not. */
static void test_outliers_in_different_stripes(void **state) {
    make_column(INT64, UNIFORM, 1, 0);
    expected[expected_rows[1] = 1001] = 1;
    expected[expected_rows[2] = ROWS - 1001] = 2;
    expected_count = 3;
    for (int64_t distance = ROWS / 2; distance < 2 * ROWS; distance += ROWS) {
        const st_resources *resources = st_resources_of(*state);
        const st_key_source source = {&resources->host, {resources->pool, 3}, chunks, firsts, CHUNKS, ROWS};
        st_key_codes result = {codes, first_rows, 0};
        memcpy(items + 8 * expected_rows[1], &(int64_t){-distance}, 8);
        memcpy(items + 8 * expected_rows[2], &distance, 8);
        assert_int_equal(st_encode_source(&source, &result), ST_OK);
        check_result(result.count);
    }
}

static void test_pairs(void **state) {
    static int32_t first[ROWS], second[ROWS], pairs[ROWS][2];
    static const int32_t counts[] = {400, 30000, INT32_MAX};
    int64_t count;
    make_ids(HEAVY, ROWS, 0);
    for (size_t i = 0; i < 3; i++) {
        for (int64_t row = 0; row < ROWS; row++) {
            first[row] = counts[i] - 1 - ids[row] / 400;
            second[row] = ids[row] % 400 * (counts[i] / 400);
        }
        assert_int_equal(st_encode_pairs(*state, first, counts[i], second, counts[i], ROWS, codes, pairs[0], &count), ST_OK);
        assert_true(count == expected_count && memcmp(codes, expected, sizeof codes) == 0);
        for (int64_t row = 0; row < ROWS; row++) assert_true(pairs[codes[row]][0] == first[row] && pairs[codes[row]][1] == second[row]);
    }
}

static void test_keys_of_every_width_end_at_a_guard_page(void **state) {
    enum { LENGTH = 10 };
    st_guarded guarded;
    assert_int_equal(st_guarded_open(&guarded, LENGTH * MAX_KEY), 0);
    for (int64_t size = 1; size <= MAX_KEY; size++) {
        char *keys = st_guarded_place(&guarded, (size_t)(LENGTH * size), 1);
        for (int64_t row = 0; row < LENGTH; row++) keys[(row + 1) * size - 1] = (char)(row % 3);
        const st_key_column column = {
            .struct_size = sizeof column, .layout = ST_KEYS_FIXED, .length = LENGTH, .items = keys, .item_size = size};
        int64_t count;
        assert_int_equal(st_encode_keys(*state, &column, 1, codes, first_rows, &count), ST_OK);
        assert_int_equal(count, 3);
        for (int64_t row = 0; row < LENGTH; row++) assert_int_equal(codes[row], row % 3);
    }
    st_guarded_close(&guarded);
}

static void expect_error(st_status status, const char *message) {
    assert_int_equal(status, ST_E_ARGUMENT);
    if (strstr(st_last_message(), message) == NULL) fail_msg("\"%s\" does not contain \"%s\"", st_last_message(), message);
}

static void test_invalid_arguments(void **state) {
    int64_t count = 1;
    st_key_codes result;
    make_column(VIEWS, UNIFORM, 40, 0);
    assert_true(st_encode_keys(*state, NULL, 0, NULL, NULL, &count) == ST_OK && count == 0);
    expect_error(st_encode_keys(*state, NULL, 1, codes, first_rows, &count), "chunks is NULL");
    expect_error(st_encode_keys(*state, chunks, -1, codes, first_rows, &count), "chunk_count is -1");
    expect_error(st_encode_keys(*state, chunks, CHUNKS, codes, NULL, &count), "first_rows is NULL");
    for (int64_t row = 50000; row < ROWS; row += 7000) memcpy(items + 16 * row, (int32_t[]){20, 0, 1, 0}, 16);
    expect_error(st_encode_keys(*state, chunks, CHUNKS, codes, first_rows, &count), "row 50000 are outside");
    for (int algorithm = 0; algorithm < DENSE; algorithm++) expect_error(run_algorithm(*state, algorithm, 16, 0, &result), "row 50000 are");
    expect_error(run_algorithm(*state, SKEWED, 16, 0, &result), "row 50000 are");
    chunks[3].layout = ST_KEYS_FIXED;
    expect_error(st_encode_keys(*state, chunks, CHUNKS, codes, first_rows, &count), "chunks[3] has another layout");
    chunks[2].struct_size = 0;
    expect_error(st_encode_keys(*state, chunks, CHUNKS, codes, first_rows, &count), "chunks[2].struct_size");
}

static void test_failing_memory(void **state) {
    st_failing_host failing;
    st_context *context;
    st_key_codes result;
    (void)state;
    st_failing_host_open(&failing, 0);
    assert_int_equal(open_with(&failing.host, 1, &context), ST_OK);
    for (int algorithm = 0; algorithm < ALGORITHMS; algorithm++) {
        make_column(algorithm == DENSE ? INT32 : OFFSETS, algorithm == SKEWED ? LATE : SORTED, 90, 0);
        for (int64_t nth = 1, failed = 1; failed; nth++) {
            const int64_t live_bytes = failing.live_bytes, failures = failing.failures;
            failing.fail_at = failing.events + nth;
            const st_status status = run_algorithm(context, algorithm, 2, 90, &result);
            failed = failing.failures > failures;
            assert_int_equal(status, failed ? ST_E_MEMORY : ST_OK);
            assert_int_equal(failing.live_bytes, live_bytes);
        }
        check_result(result.count);
    }
    st_context_destroy(context);
    assert_true(st_failing_host_close(&failing));
}

/* Buckets would take over 16 bytes per row. */
static void test_few_sorted_keys_take_little_memory(void **state) {
    st_failing_host counting;
    st_key_codes result = {codes, first_rows, 0};
    (void)state;
    st_failing_host_open(&counting, 0);
    make_column(WIDE, SORTED, 2500, 0);
    const st_key_source source = {&counting.host, {NULL, 3}, chunks, firsts, CHUNKS, ROWS};
    assert_int_equal(st_encode_source(&source, &result), ST_OK);
    check_result(result.count);
    assert_in_range(counting.peak_bytes, 0, 16 * ROWS);
    assert_true(st_failing_host_close(&counting));
}

static int32_t always(void *user) {
    (void)user;
    return 1;
}

static void test_every_algorithm_can_be_canceled(void **state) {
    make_column(INT32, UNIFORM, 3000, 0);
    for (int turn = 0; turn < 2 * ALGORITHMS; turn++) {
        st_stoppable call;
        st_key_codes result;
        st_stoppable_begin(&call, &(st_stops){always, NULL});
        atomic_store(&call.due_ns, 1); /* the first poll asks */
        const st_status status = run_algorithm(*state, turn / 2, 1 + turn % 2, 3000, &result);
        (void)st_stoppable_end(&call, status);
        assert_int_equal(status, ST_E_STATE);
    }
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
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_algorithm_gives_the_order_of_first_appearance),
                                       cmocka_unit_test(test_integers_at_the_ends_of_their_range),
                                       cmocka_unit_test(test_skewed_keys),
                                       cmocka_unit_test(test_pairs),
                                       cmocka_unit_test(test_keys_of_every_width_end_at_a_guard_page),
                                       cmocka_unit_test(test_invalid_arguments),
                                       cmocka_unit_test(test_failing_memory),
                                       cmocka_unit_test(test_few_sorted_keys_take_little_memory),
                                       cmocka_unit_test(test_every_algorithm_can_be_canceled),
                                       cmocka_unit_test(test_outliers_in_different_stripes)};
    return cmocka_run_group_tests(tests, open_context, close_context);
}
