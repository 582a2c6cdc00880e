/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_nearest_trees.c - a search by a k-d tree gives the bits of the scan, also in blocks, after a handover, and without memory. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "dirty_host.h"
#include "failing_host.h"
#include "random_elements.h"
#include "rank/element_number.h"
#include "sanitized.h"
#include "spiraltorch/nearest.h"
#include "spiraltorch/trace.h"

enum { CASES = 330 / ST_SLOWER, MAX_QUERIES = 150, MAX_ROWS = 2000, MAX_COLS = 128, MAX_K = 80, CONTEXTS = 6 };
enum { UNIFORM, DUPLICATES, GRID, CLUSTERS, OFFSET, EXTREMES, UNDERFLOW, NOT_FINITE, MOSTLY_NAN, ANY_SCALE, ANY_BITS, KINDS };

static st_random rng;
static st_context *contexts[CONTEXTS];
static double queries[MAX_QUERIES * MAX_COLS], database[MAX_ROWS * MAX_COLS];
static st_nearest_request request;
static st_nearest_options options;
static st_trace trace;

typedef struct results {
    int64_t indices[MAX_QUERIES * MAX_ROWS], counts[MAX_QUERIES];
    double values[MAX_QUERIES * MAX_ROWS];
} results;
static results expected, found;

static int one_in(uint64_t n) { return st_random_below(&rng, n) == 0; }

static double element_of(int kind, int64_t row, double scale) {
    const double uniform = (double)(st_random_next(&rng) >> 11) * 0x1p-53, special[] = {(double)NAN, (double)INFINITY, -(double)INFINITY};
    switch (kind) {
        case DUPLICATES: return row % 5 < 2 ? (double)(row % 3) : uniform;
        case GRID: return 0.1 * floor(6 * uniform); /* distances differ only by their rounding */
        case CLUSTERS: return (double)(row % 3) * 1e6 + uniform;
        case OFFSET: return 1e7 + 20 * uniform;
        case EXTREMES: return (row % 3 == 0) == (scale > 1) ? 1e30 * uniform : 1e-30 * uniform;
        case UNDERFLOW: return row % 3 == 0 ? 3e-22 * uniform : 2 * uniform - 1;
        case NOT_FINITE: return one_in(20 * (uint64_t)request.cols) ? special[row % 3] : uniform;
        case MOSTLY_NAN: return row % 100 == 7 ? uniform : special[row % 3];
        case ANY_SCALE: return scale * uniform;
        default: return uniform;
    }
}

static void fill(void *to, st_dtype dtype, int kind, double scale, int64_t rows, int64_t row_stride, int64_t col_stride) {
    st_random_fill(&rng, dtype, ST_DATA_BITS, to, (size_t)(rows * request.cols));
    if (kind == ANY_BITS || (dtype != ST_F32 && dtype != ST_F64 && dtype != ST_F16 && dtype != ST_BF16)) return;
    for (int64_t row = 0; row < rows; row++)
        for (int64_t col = 0; col < request.cols; col++)
            st_element_store(dtype, (char *)to + (row * row_stride + col * col_stride) * st_dtype_size(dtype),
                             element_of(kind, row, scale));
}

static void draw_filters(void) {
    static int64_t search[MAX_ROWS], leave_out[MAX_ROWS], ends[MAX_QUERIES];
    const int is_per_query = one_in(4); /* these exclude the first rows, which win all ties */
    const uint64_t excludable = is_per_query && request.rows > 20 ? 20 : (uint64_t)request.rows;
    for (size_t i = 0; i < MAX_ROWS; i++) search[i] = (int64_t)st_random_below(&rng, (uint64_t)request.rows);
    for (size_t i = 0; i < MAX_ROWS; i++) leave_out[i] = (int64_t)st_random_below(&rng, excludable);
    for (int64_t i = 0; i < MAX_QUERIES; i++) ends[i] = 5 * i;
    if (one_in(4)) request.search = search;
    if (is_per_query || one_in(4)) request.leave_out = leave_out;
    if (is_per_query) options.leave_out_ends = ends;
    request.search_count = one_in(8) ? 0 : request.rows;
    request.leave_out_count = is_per_query ? MAX_ROWS : request.rows;
}

static void draw_case(int kind) {
    static const st_dtype dtypes[] = {ST_F32, ST_F64, ST_F16, ST_BF16, ST_I8, ST_U8, ST_I16, ST_U16, ST_I32, ST_U32};
    const int64_t cols = st_random_between(&rng, 1, one_in(8) ? MAX_COLS : 6), count = st_random_between(&rng, 25, MAX_QUERIES);
    const int64_t rows = st_random_between(&rng, 1, one_in(8) ? 70 : MAX_ROWS);
    st_nearest_request_init(&request, count, rows, cols, st_random_between(&rng, 1, one_in(5) ? MAX_K : 10));
    request.dtype = dtypes[st_random_below(&rng, one_in(4) ? 10 : 2)];
    options = (st_nearest_options){.struct_size = sizeof options, .query_dtype = request.dtype};
    if (one_in(4)) options.query_dtype = dtypes[st_random_below(&rng, one_in(4) ? 10 : 2)];
    if (one_in(5)) {
        request.row_stride = 1;
        request.col_stride = rows;
    }
    const double scale = pow(request.dtype == ST_F64 ? 1e5 : 10, (double)st_random_between(&rng, -42, 38));
    fill(queries, options.query_dtype, kind, scale, count, cols, 1);
    fill(database, request.dtype, kind, scale, rows, request.row_stride, request.col_stride);
    draw_filters();
}

static void begin(const char *methods) {
    trace = (st_trace){.struct_size = sizeof trace};
    assert_int_equal(setenv("ST_METHODS", methods, 1), 0);
    assert_int_equal(st_trace_begin(&trace), ST_OK);
}

static int took(const char *path) { return strstr(trace.paths, path) != NULL; }

static void nearest(st_context *context, const char *methods, int64_t *indices, double *values) {
    begin(methods);
    assert_int_equal(st_nearest_with(context, &request, &options, queries, database, indices, values), ST_OK);
    st_trace_end();
}

/* The later rows come first. */
static void stream(st_context *context, const char *methods) {
    const int64_t half = request.rows / 2;
    st_nearest_search *search;
    begin(methods);
    assert_int_equal(st_nearest_open_with(context, &request, &options, queries, &search), ST_OK);
    const char *later = (const char *)database + half * request.row_stride * st_dtype_size(request.dtype);
    assert_int_equal(st_nearest_add(search, half, request.rows - half, later), ST_OK);
    assert_int_equal(st_nearest_add(search, 0, half, database), ST_OK);
    assert_int_equal(st_nearest_finish(search, found.indices, found.values), ST_OK);
    st_nearest_close(search);
    st_trace_end();
}

static int64_t within(st_context *context, const char *methods, double radius, results *to) {
    st_within *matches;
    int64_t total = 0;
    begin(methods);
    assert_int_equal(st_within_open(context, &request, &options, queries, database, radius, to->counts, &matches), ST_OK);
    st_trace_end();
    for (int64_t i = 0; i < request.queries; i++) total += to->counts[i];
    assert_true(total <= request.queries * request.rows);
    assert_int_equal(st_within_write(matches, to->indices, to->values), ST_OK);
    st_within_close(matches);
    return total;
}

static void expect_same(int number, const char *call, int64_t count) {
    const size_t bytes = (size_t)count * sizeof(double);
    if (memcmp(found.indices, expected.indices, bytes) != 0 || memcmp((void *)found.values, (void *)expected.values, bytes) != 0)
        fail_msg("case %d of kind %d, %s: %s differs from the scan", number, number % KINDS, st_dtype_name(request.dtype), call);
    memset(found.indices, 0, bytes);
    memset(found.values, 0, bytes);
}

static void test_a_tree_gives_the_bits_of_the_scan(void **state) {
    static const char *const choices[] = {"+nearest/tree -nearest/handover", "+nearest/tree -nearest/handover +nearest/blocks",
                                          "+nearest/tree", "+nearest/tree +nearest/blocks"};
    int handovers = 0, blocks = 0;
    (void)state;
    st_random_seed(&rng, 1);
    for (int number = 0; number < CASES; number++) {
        st_context *context = contexts[number % CONTEXTS];
        const char *methods = choices[st_random_below(&rng, 4)];
        draw_case(number % KINDS);
        const int64_t count = request.queries * request.k;
        nearest(context, "-nearest/tree", expected.indices, expected.values);
        assert_false(took("nearest/tree"));
        if (number % 5 == 0) {
            nearest(context, methods, found.indices, NULL);
            nearest(context, methods, NULL, found.values);
        } else if (number % 5 == 1) {
            stream(context, methods);
        } else {
            nearest(context, methods, found.indices, found.values);
        }
        assert_true(took("nearest/tree"));
        handovers += took("nearest/handover");
        blocks += took("nearest/blocks");
        expect_same(number, "nearest", count);

        /* A row lies exactly on this radius. */
        const double radius = fmin(expected.values[st_random_below(&rng, (uint64_t)count)], (double)INFINITY);
        const int64_t total = within(context, "-nearest/tree", radius, &expected);
        assert_int_equal(within(context, methods, radius, &found), total);
        assert_true(took("nearest/tree"));
        assert_memory_equal(found.counts, expected.counts, (size_t)request.queries * sizeof(int64_t));
        expect_same(number, "within", total);
    }
    assert_true(handovers > CASES / 50 && blocks > CASES / 50);
}

/* A tree that is forced, or has few columns, has no trial. This radius makes the trial find matches, which must not count twice. */
static void test_the_matches_of_a_trial_are_discarded(void **state) {
    enum { QUERIES = 3000, ROWS = 8000, COLS = 5, REACH = 400 };
    static int64_t counts[QUERIES];
    st_within *matches;
    (void)state;
    st_nearest_request_init(&request, QUERIES, ROWS, COLS, 1);
    request.dtype = ST_F64;
    for (int i = 0; i < ROWS * COLS; i++) database[i] = i % COLS == 0 ? (double)i / COLS : 0;
    begin("");
    assert_int_equal(st_within_open(NULL, &request, NULL, database + (size_t)REACH * COLS, database, REACH * REACH, counts, &matches),
                     ST_OK);
    st_trace_end();
    st_within_close(matches);
    assert_true(took("nearest/tree_trial"));
    for (int query = 0; query < QUERIES; query++) assert_int_equal(counts[query], 2 * REACH + 1);
}

/* The outputs carry the results from block to block, here with padding. */
static void test_blocks_with_fewer_rows_than_k(void **state) {
    (void)state;
    st_nearest_request_init(&request, 40, 200, MAX_COLS, MAX_K);
    options = (st_nearest_options){.struct_size = sizeof options};
    fill(queries, ST_F32, NOT_FINITE, 1, request.queries, MAX_COLS, 1);
    fill(database, ST_F32, NOT_FINITE, 1, request.rows, MAX_COLS, 1);
    nearest(NULL, "-nearest/tree", expected.indices, expected.values);
    nearest(NULL, "+nearest/tree +nearest/blocks", found.indices, NULL);
    nearest(NULL, "+nearest/tree +nearest/blocks", NULL, found.values);
    assert_true(took("nearest/blocks"));
    expect_same(NOT_FINITE, "nearest", request.queries * request.k);
}

static void test_a_failed_allocation_leads_to_the_scan(void **state) {
    st_failing_host failing;
    st_context *context;
    (void)state;
    st_failing_host_open(&failing, 0);
    const st_context_options made = {.struct_size = sizeof made, .threads = 1, .host = &failing.host, .wgpu_library = "none"};
    assert_int_equal(st_context_create(&made, &context), ST_OK);
    draw_case(UNIFORM);
    nearest(context, "-nearest/tree", expected.indices, expected.values);
    for (int n = 1; !took("nearest/tree"); n++) {
        failing.fail_at = failing.events + n;
        nearest(context, "+nearest/tree", found.indices, found.values);
        assert_int_equal(took("nearest/tree"), failing.failures < n);
        expect_same(n, "nearest", request.queries * request.k);
    }
    assert_true(failing.failures >= 3);
    st_context_destroy(context);
    assert_true(st_failing_host_close(&failing));
}

/* Rows may overlap, so a little memory makes a database whose tree would take 330 MB. */
static void test_a_large_database_goes_in_blocks(void **state) {
    enum { ROWS = 560000 };
    static uint8_t bytes[ROWS + MAX_COLS];
    st_failing_host failing;
    st_context *context;
    (void)state;
    st_failing_host_open(&failing, 0);
    const st_context_options made = {.struct_size = sizeof made, .threads = 1, .host = &failing.host, .wgpu_library = "none"};
    assert_int_equal(st_context_create(&made, &context), ST_OK);
    bytes[ROWS - 100] = 1;
    st_nearest_request_init(&request, 32, ROWS, MAX_COLS, 1);
    request.dtype = ST_U8;
    request.row_stride = request.query_stride = 1;
    begin("+nearest/tree");
    assert_int_equal(st_nearest(context, &request, bytes + ROWS - 200, bytes, found.indices, NULL), ST_OK);
    st_trace_end();
    for (int query = 0; query < 32; query++) assert_int_equal(found.indices[query], ROWS - 200 + query);
    assert_true(took("nearest/blocks") && failing.peak_bytes < 256000000);
    st_context_destroy(context);
    assert_true(st_failing_host_close(&failing));
}

static int make_contexts(void **state) {
    static const char *const disabled[] = {"", "avx512", "avx512,avx2,neon"};
    (void)state;
    for (int i = 0; i < CONTEXTS; i++) {
        const st_context_options made = {
            .struct_size = sizeof made, .threads = 1 + i / 3, .cpu_disable = disabled[i % 3], .host = &st_dirty_host};
        if (st_context_create(&made, &contexts[i]) != ST_OK) return -1;
    }
    return 0;
}

static int free_contexts(void **state) {
    (void)state;
    for (int i = 0; i < CONTEXTS; i++) st_context_destroy(contexts[i]);
    return 0;
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_tree_gives_the_bits_of_the_scan), cmocka_unit_test(test_the_matches_of_a_trial_are_discarded),
        cmocka_unit_test(test_blocks_with_fewer_rows_than_k), cmocka_unit_test(test_a_failed_allocation_leads_to_the_scan),
        cmocka_unit_test(test_a_large_database_goes_in_blocks)};
    return cmocka_run_group_tests(tests, make_contexts, free_contexts);
}
