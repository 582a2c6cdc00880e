/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_nearest.c - nearest neighbours: what is refused, products with a bias, lists, searches by blocks, and memory that fails. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "failing_host.h"
#include "nearest/scan_order.h"
#include "nearest/search_state.h"
#include "random_elements.h"
#include "spiraltorch/nearest.h"

enum { QUERIES = 3, ROWS = 700, COLS = 5, K = 4 };

static float queries[QUERIES][COLS], database[ROWS][COLS];
static int64_t indices[QUERIES][K];
static double values[QUERIES][K];

/* Row i is i in all columns, query j is 100 j + 0.25. */
static int fill(void **state) {
    (void)state;
    for (int row = 0; row < ROWS; row++)
        for (int col = 0; col < COLS; col++) database[row][col] = (float)row;
    for (int query = 0; query < QUERIES; query++)
        for (int col = 0; col < COLS; col++) queries[query][col] = 100 * (float)query + 0.25F;
    return 0;
}

static st_nearest_request ask(void) {
    st_nearest_request request;
    st_nearest_request_init(&request, QUERIES, ROWS, COLS, K);
    return request;
}

static void expect_rows(int query, int64_t first, int64_t second, int64_t third, int64_t fourth) {
    const int64_t rows[K] = {first, second, third, fourth};
    assert_memory_equal(indices[query], rows, sizeof rows);
}

static void test_nearest_rows(void **state) {
    (void)state;
    const st_nearest_request request = ask();
    assert_int_equal(st_nearest(NULL, &request, queries, database, &indices[0][0], &values[0][0]), ST_OK);
    expect_rows(0, 0, 1, 2, 3);
    expect_rows(2, 200, 201, 199, 202);
    assert_true(values[2][0] == COLS * 0.0625 && values[2][2] == COLS * 1.5625);
    assert_int_equal(st_nearest(NULL, &request, queries, database, NULL, NULL), ST_OK);
}

static void test_lists(void **state) {
    (void)state;
    const int64_t search[] = {203, 7, 198, 7, 200, 650}, leave_out[] = {200, 3};
    st_nearest_request request = ask();
    request.search = search;
    request.search_count = 6;
    request.leave_out = leave_out;
    request.leave_out_count = 2;
    assert_int_equal(st_nearest(NULL, &request, queries, database, &indices[0][0], &values[0][0]), ST_OK);
    expect_rows(2, 198, 203, 7, 650);
    request.search_count = 2;
    assert_int_equal(st_nearest(NULL, &request, queries, database, &indices[0][0], &values[0][0]), ST_OK);
    expect_rows(1, 7, 203, -1, -1);
    assert_true(isnan(values[1][2]));
    request.search_count = 0;
    assert_int_equal(st_nearest(NULL, &request, queries, database, &indices[0][0], &values[0][0]), ST_OK);
    expect_rows(1, -1, -1, -1, -1);
}

/* The greatest of 5 (q row + b) and so on: without a bias the last rows, with one those that it lifts. */
static void test_product(void **state) {
    (void)state;
    float bias[ROWS] = {0};
    const st_nearest_request request = ask();
    assert_int_equal(st_product_topk(NULL, &request, queries, database, NULL, &indices[0][0], &values[0][0]), ST_OK);
    expect_rows(1, 699, 698, 697, 696);
    assert_true(values[1][0] == COLS * 100.25 * 699);
    bias[10] = 1e7F;
    bias[20] = INFINITY;
    bias[699] = -1e9F;
    assert_int_equal(st_product_topk(NULL, &request, queries, database, bias, &indices[0][0], &values[0][0]), ST_OK);
    expect_rows(1, 20, 10, 698, 697);
    assert_true(values[1][1] == COLS * 100.25 * 10 + 1e7);
}

/* A batch takes other kernels than a single query. Some rows differ only in their bias, and by less than float32 resolves. */
static void test_product_of_many_inputs(void **state) {
    enum { INPUTS = 100 };
    float inputs[INPUTS][COLS] = {{0}}, bias[ROWS] = {[10] = 1e-6F, [11] = 2e-6F, [12] = NAN};
    int64_t found[INPUTS];
    st_nearest_request request;
    (void)state;
    for (int i = 0; i < INPUTS; i++) {
        inputs[i][0] = (float)(i + i % 2);
        inputs[i][1] = (float)-i;
    }
    st_nearest_request_init(&request, INPUTS, ROWS, COLS, 1);
    request.threads = 1;
    assert_int_equal(st_product_topk(NULL, &request, inputs, database, bias, found, NULL), ST_OK);
    for (int i = 0; i < INPUTS; i++) assert_int_equal(found[i], i % 2 == 0 ? 11 : ROWS - 1);
}

static void refuse(const st_nearest_request *request, const char *name) {
    memset(indices, 0x5a, sizeof indices);
    assert_int_equal(st_nearest(NULL, request, queries, database, &indices[0][0], &values[0][0]), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), name));
    assert_int_equal(indices[0][0], 0x5a5a5a5a5a5a5a5a);
}

static void test_refusals(void **state) {
    (void)state;
    const int64_t list[] = {5, ROWS};
    st_nearest_request request = ask();
#define REFUSE(field, value)                                                                                                               \
    request = ask();                                                                                                                       \
    request.field = value;                                                                                                                 \
    refuse(&request, #field);
    REFUSE(struct_size, 8)
    REFUSE(dtype, ST_I64)
    REFUSE(dtype, 99)
    REFUSE(metric, 4)
    REFUSE(threads, -1)
    REFUSE(queries, -1)
    REFUSE(rows, -1)
    REFUSE(cols, 0)
    REFUSE(k, -1)
    request = ask();
    request.search = list;
    request.search_count = 2;
    refuse(&request, "search[1] is 700");
    request.search_count = -1;
    refuse(&request, "search_count");
    request = ask();
    request.row_stride = INT64_MAX / 2;
    refuse(&request, "database");
    request = ask();
    assert_int_equal(st_nearest(NULL, &request, NULL, database, NULL, NULL), ST_E_ARGUMENT);
    assert_int_equal(st_nearest(NULL, &request, (char *)queries + 1, database, NULL, NULL), ST_E_ARGUMENT);
    assert_int_equal(st_nearest(NULL, NULL, queries, database, NULL, NULL), ST_E_ARGUMENT);
    assert_int_equal(st_nearest_open(NULL, &request, queries, NULL), ST_E_ARGUMENT);
    assert_int_equal(st_nearest_add(NULL, 0, 0, NULL), ST_E_ARGUMENT);
    st_nearest_close(NULL);
}

static void test_outputs_have_memory_of_their_own(void **state) {
    (void)state;
    const st_nearest_request request = ask();
    static _Alignas(double) float bias[ROWS];
    const int64_t before = indices[0][0];
    assert_int_equal(st_nearest(NULL, &request, queries, database, &indices[0][0], (double *)&indices[QUERIES - 1][K - 1]), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "indices overlaps values"));
    assert_int_equal(st_nearest(NULL, &request, queries, database, &indices[0][0], (double *)&database[0][0]), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "values overlaps database"));
    assert_int_equal(st_product_topk(NULL, &request, queries, database, bias, &indices[0][0], (double *)bias), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "values overlaps bias"));
    assert_int_equal(indices[0][0], before);
}

/* The first of them are the nearest; and the only one that is none comes first. */
static void test_equal_rows(void **state) {
    enum { MANY = 20000, WIDTH = 24, ASKED = 20, EACH = 5 };
    static float rows[MANY][WIDTH], asked[ASKED][WIDTH];
    int64_t found[ASKED][EACH];
    (void)state;
    for (int row = 0; row < MANY; row++)
        for (int col = 0; col < WIDTH; col++) rows[row][col] = row == MANY - 7 ? 0.5F : 1 + 0.1F * (float)col;
    for (int row = 0; row < MANY; row += 3) rows[row][WIDTH - 1] = 9;
    st_nearest_request request;
    st_nearest_request_init(&request, ASKED, MANY, WIDTH, EACH);
    assert_int_equal(st_nearest(NULL, &request, asked, rows, &found[0][0], NULL), ST_OK);
    for (int query = 0; query < ASKED; query++) {
        const int64_t expected[EACH] = {MANY - 7, 1, 2, 4, 5};
        assert_memory_equal(found[query], expected, sizeof expected);
    }
}

/* Duplicates must be noticed before each meets every query: in a thread's first chunk, wherever that is, and in a later run. */
static void test_a_later_range_drops_duplicates(void **state) {
    enum { CHUNK = 100 };
    static const float stored[3 * CHUNK][COLS] = {[2 * CHUNK - 1] = {1}};
    int64_t rows[CHUNK], at = CHUNK;
    uint32_t numbers[CHUNK];
    st_nearest_search search = {.element_size = sizeof(float), .enough_copies = K};
    const st_part part = {.search = &search, .rows = (const char *)stored, .end = sizeof stored / sizeof stored[0], .chunk = CHUNK};
    (void)state;
    st_nearest_request_init(&search.request, ST_FEW_QUERIES, part.end, COLS, K);
    st_searcher fresh = {.part = &part, .count = ST_FEW_QUERIES, .rows = rows, .numbers = numbers}, sampled = fresh;
    sampled.has_sampled = 1;
    assert_int_equal(st_take_chunk(&fresh, &at, part.end), K + 1);
    assert_int_equal(st_take_chunk(&sampled, &at, part.end), K);
}

/* Hashing goes on only if the dropped rows, times the queries, outnumber the rows. */
static void test_rare_duplicates_end_the_search_for_them(void **state) {
    enum { CHUNK = 100, ASKED = 10 };
    static float stored[2 * CHUNK][COLS];
    int64_t rows[CHUNK];
    uint32_t numbers[CHUNK];
    st_nearest_search search = {.element_size = sizeof(float), .enough_copies = 1};
    const st_part part = {.search = &search, .rows = (const char *)stored, .end = sizeof stored / sizeof stored[0], .chunk = CHUNK};
    (void)state;
    st_nearest_request_init(&search.request, ASKED, part.end, COLS, 1);
    for (int dropped = CHUNK / ASKED; dropped <= CHUNK / ASKED + 1; dropped++) {
        for (int row = 0; row < 2 * CHUNK; row++) stored[row][1] = row % CHUNK <= dropped ? 0 : (float)row;
        st_searcher searcher = {.part = &part, .count = ASKED, .rows = rows, .numbers = numbers};
        int64_t at = 0;
        assert_int_equal(st_take_chunk(&searcher, &at, part.end), CHUNK - dropped);
        assert_int_equal(st_take_chunk(&searcher, &at, part.end) < CHUNK, dropped * ASKED > CHUNK);
    }
}

/* Counted as zeros, they would draw the center so far from dates that the floats could not tell those apart. */
static void test_rows_that_are_not_finite_do_not_move_the_center(void **state) {
    enum { DATE = 1700000000 };
    static float stored[ROWS][COLS];
    st_nearest_search *search;
    (void)state;
    for (int row = 0; row < ROWS; row++) {
        for (int col = 0; col < COLS; col++) stored[row][col] = (float)DATE;
        if (row < ROWS / 4) stored[row][1] = row < ROWS / 8 ? NAN : INFINITY;
    }

    /* Few queries would be compared without a center. */
    st_nearest_request many = ask();
    many.queries = ROWS;
    assert_int_equal(st_nearest_open(NULL, &many, database, &search), ST_OK);
    st_workspace workspace = {.part = {.search = search, .rows = (const char *)stored, .end = ROWS}};
    assert_true(st_open_workspace(&workspace));
    for (int col = 0; col < COLS; col++) assert_true(workspace.part.centre[col] == (double)(float)DATE);

    assert_int_equal(st_close_workspace(&workspace, 0), ST_OK);
    st_nearest_close(search);
}

static void test_the_scattered_order_has_each_position_once(void **state) {
    enum { MAX_COUNT = 70 };
    static const size_t of_six[] = {0, 4, 2, 1, 5, 3, 0};
    (void)state;
    for (size_t i = 0; i < 6; i++) assert_int_equal(st_next_scattered(of_six[i], 6), of_six[i + 1]);

    for (size_t count = 1; count <= MAX_COUNT; count++) {
        int visits[MAX_COUNT] = {0};
        for (size_t i = 0, at = 0; i < count; i++, at = st_next_scattered(at, count)) visits[at]++;
        for (size_t at = 0; at < count; at++) assert_int_equal(visits[at], 1);
    }
}

static void test_nothing_to_do(void **state) {
    (void)state;
    st_nearest_request request;
    st_nearest_request_init(&request, 0, ROWS, COLS, K);
    assert_int_equal(st_nearest(NULL, &request, NULL, database, NULL, NULL), ST_OK);
    st_nearest_request_init(&request, QUERIES, 0, COLS, 0);
    assert_int_equal(st_nearest(NULL, &request, queries, NULL, NULL, NULL), ST_OK);
}

static void test_names(void **state) {
    (void)state;
    for (int32_t metric = ST_NEAREST_L2; metric <= ST_NEAREST_COSINE; metric++)
        assert_int_equal(st_nearest_metric_from_name(st_nearest_metric_name(metric)), metric);
    assert_null(st_nearest_metric_name(4));
    assert_int_equal(st_nearest_metric_from_name("L2"), -1);
    assert_int_equal(st_nearest_metric_from_name(NULL), -1);
}

/* The answer after each block is that for all rows so far. */
static void test_blocks(void **state) {
    (void)state;
    const st_nearest_request request = ask();
    st_nearest_search *search;
    assert_int_equal(st_nearest_open(NULL, &request, queries, &search), ST_OK);
    assert_int_equal(st_nearest_finish(search, &indices[0][0], &values[0][0]), ST_OK);
    expect_rows(1, -1, -1, -1, -1);
    assert_int_equal(st_nearest_add(search, 500, 2, database[500]), ST_OK);
    assert_int_equal(st_nearest_finish(search, &indices[0][0], NULL), ST_OK);
    expect_rows(1, 500, 501, -1, -1);
    assert_int_equal(st_nearest_add(search, 0, 101, database), ST_OK);
    assert_int_equal(st_nearest_finish(search, &indices[0][0], NULL), ST_OK);
    expect_rows(1, 100, 99, 98, 97);
    assert_int_equal(st_nearest_add(search, (int64_t)1 << 40, 2, database[101]), ST_OK);
    assert_int_equal(st_nearest_finish(search, &indices[0][0], NULL), ST_OK);
    expect_rows(1, 100, (int64_t)1 << 40, 99, ((int64_t)1 << 40) + 1);
    assert_int_equal(st_nearest_add(search, -1, 2, database), ST_E_ARGUMENT);
    assert_int_equal(st_nearest_add(search, INT64_MAX, 2, database), ST_E_ARGUMENT);
    st_nearest_close(search);
}

/* Each query has rows of its own; those of the second are in the second block. */
static void test_own_lists(void **state) {
    (void)state;
    const int64_t rows[] = {9, 3, 120, 101, 5}, ends[] = {2, 4, 5}, out[] = {3}, out_ends[] = {1, 1, 1}, wrong[] = {2, 6, 5};
    st_nearest_options options = {.struct_size = sizeof options, .search_ends = ends, .leave_out_ends = out_ends};
    st_nearest_request request = ask();
    request.search = rows;
    request.search_count = 5;
    request.leave_out = out;
    request.leave_out_count = 1;
    st_nearest_search *search;
    assert_int_equal(st_nearest_open_with(NULL, &request, &options, queries, &search), ST_OK);
    assert_int_equal(st_nearest_add(search, 0, 100, database), ST_OK);
    assert_int_equal(st_nearest_add(search, 100, ROWS - 100, database[100]), ST_OK);
    assert_int_equal(st_nearest_finish(search, &indices[0][0], NULL), ST_OK);
    st_nearest_close(search);
    expect_rows(0, 9, -1, -1, -1);
    expect_rows(1, 101, 120, -1, -1);
    expect_rows(2, 5, -1, -1, -1);
    options.search_ends = wrong;
    assert_int_equal(st_nearest_with(NULL, &request, &options, queries, database, &indices[0][0], NULL), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "search_ends[1] is 6"));
}

static void test_masks_and_product_options(void **state) {
    (void)state;
    static uint8_t mask[QUERIES][ROWS] = {[0] = {[5] = 1, [9] = 255}, [2] = {[7] = 2}};
    const float bias[ROWS] = {[5] = 1000};
    st_nearest_options options = {.struct_size = sizeof options, .search_mask = mask[0]};
    const st_nearest_request request = ask();
    st_nearest_search *search;
    st_within *within;
    assert_int_equal(st_nearest_with(NULL, &request, &options, queries, database, &indices[0][0], NULL), ST_OK);
    expect_rows(0, 5, 9, -1, -1);
    expect_rows(1, -1, -1, -1, -1);
    expect_rows(2, 7, -1, -1, -1);
    assert_int_equal(st_nearest_open_with(NULL, &request, &options, queries, &search), ST_E_ARGUMENT);
    assert_int_equal(st_nearest_with(NULL, &request, &options, queries, database, (int64_t *)(void *)mask, NULL), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "search_mask"));

    options.bias = bias;
    assert_int_equal(st_nearest_with(NULL, &request, &options, queries, database, &indices[0][0], NULL), ST_E_ARGUMENT);
    options.is_product = 1;
    assert_int_equal(st_nearest_with(NULL, &request, &options, queries, database, &indices[0][0], NULL), ST_OK);
    expect_rows(0, 5, 9, -1, -1);
    assert_int_equal(st_within_open(NULL, &request, &options, queries, database, 0, indices[0], &within), ST_E_ARGUMENT);
}

/* A query of zeros ties with all rows, so a later block of lower rows replaces its results. */
static void test_zeros_in_blocks_of_any_order(void **state) {
    (void)state;
    const float asked[QUERIES][COLS] = {{0}, {NAN}, {1}};
    st_nearest_request request = ask();
    st_nearest_search *search;
    request.metric = ST_NEAREST_DOT;
    assert_int_equal(st_nearest_open(NULL, &request, asked, &search), ST_OK);
    assert_int_equal(st_nearest_add(search, 100, 50, database[100]), ST_OK);
    assert_int_equal(st_nearest_add(search, 0, 2, database), ST_OK);
    assert_int_equal(st_nearest_add(search, 150, 50, database[150]), ST_OK);
    assert_int_equal(st_nearest_finish(search, &indices[0][0], NULL), ST_OK);
    st_nearest_close(search);
    expect_rows(0, 0, 1, 100, 101);
    expect_rows(1, -1, -1, -1, -1);
    expect_rows(2, 199, 198, 197, 196);
}

static void test_more_neighbours_than_rows(void **state) {
    (void)state;
    st_nearest_request request = ask();
    request.rows = 2;
    assert_int_equal(st_nearest(NULL, &request, queries, database, &indices[0][0], &values[0][0]), ST_OK);
    expect_rows(2, 1, 0, -1, -1);
    assert_true(isnan(values[2][2]));
    request.rows = 0;
    assert_int_equal(st_nearest(NULL, &request, queries, NULL, &indices[0][0], &values[0][0]), ST_OK);
    expect_rows(0, -1, -1, -1, -1);
}

/* The radius is that of row 199 from 200.25. */
static void test_within(void **state) {
    const int64_t wanted[] = {0, 1, 99, 100, 101, 199, 200, 201};
    const st_nearest_request request = ask();
    int64_t counts[QUERIES], found[8], fail_at = 1;
    double apart[8];
    (void)state;
    for (st_status status = ST_E_MEMORY; status != ST_OK; fail_at++) {
        st_failing_host failing;
        st_context *context;
        st_within *within = NULL;
        st_failing_host_open(&failing, 0);
        const st_context_options options = {.struct_size = sizeof options, .threads = 1, .host = &failing.host, .wgpu_library = "none"};
        assert_int_equal(st_context_create(&options, &context), ST_OK);
        failing.fail_at = failing.events + fail_at;
        status = st_within_open(context, &request, NULL, queries, database, COLS * 1.5625, counts, &within);
        assert_true(status == ST_OK || (status == ST_E_MEMORY && within == NULL));
        if (status == ST_OK) assert_int_equal(st_within_write(within, found, apart), ST_OK);
        st_within_close(within);
        st_context_destroy(context);
        assert_true(st_failing_host_close(&failing));
    }
    assert_true(fail_at > 5 && counts[0] == 2 && counts[1] == 3 && counts[2] == 3);
    assert_memory_equal(found, wanted, sizeof wanted);
    assert_true(apart[5] == COLS * 1.5625 && apart[0] == COLS * 0.0625);
    st_within *within;
    assert_int_equal(st_within_open(NULL, &request, NULL, queries, database, (double)NAN, counts, &within), ST_E_ARGUMENT);
    assert_int_equal(st_within_write(NULL, NULL, NULL), ST_E_ARGUMENT);
}

static void test_no_memory_at_any_point(void **state) {
    (void)state;
    const int64_t list[] = {9, 8, 7, 6, 5};
    st_nearest_request request = ask();
    request.search = request.leave_out = list;
    request.search_count = 5;
    request.leave_out_count = 1;
    static const uint8_t nothing[QUERIES * ROWS];
    const st_nearest_options masked = {.struct_size = sizeof masked, .leave_out_mask = nothing};
    int64_t fail_at = 1;
    for (st_status status = ST_E_MEMORY; status != ST_OK; fail_at++) {
        st_failing_host failing;
        st_context *context;
        st_nearest_search *search = NULL;
        st_failing_host_open(&failing, 0);
        const st_context_options options = {.struct_size = sizeof options, .threads = 1, .host = &failing.host, .wgpu_library = "none"};
        assert_int_equal(st_context_create(&options, &context), ST_OK);
        failing.fail_at = failing.events + fail_at;
        status = st_nearest_with(context, &request, &masked, queries, database, &indices[0][0], &values[0][0]);
        assert_true(status == ST_OK || status == ST_E_MEMORY);
        failing.fail_at = failing.events + fail_at;
        if (st_nearest_open(context, &request, queries, &search) == ST_OK && st_nearest_add(search, 0, ROWS, database) == ST_E_MEMORY)
            assert_int_equal(st_nearest_add(search, 0, ROWS, database), ST_E_STATE);
        st_nearest_close(search);
        st_context_destroy(context);
        assert_true(st_failing_host_close(&failing));
    }
    assert_true(fail_at > 5);
    expect_rows(0, 5, 6, 7, 8);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nearest_rows),
        cmocka_unit_test(test_lists),
        cmocka_unit_test(test_product),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_names),
        cmocka_unit_test(test_nothing_to_do),
        cmocka_unit_test(test_equal_rows),
        cmocka_unit_test(test_outputs_have_memory_of_their_own),
        cmocka_unit_test(test_blocks),
        cmocka_unit_test(test_no_memory_at_any_point),
        cmocka_unit_test(test_own_lists),
        cmocka_unit_test(test_masks_and_product_options),
        cmocka_unit_test(test_zeros_in_blocks_of_any_order),
        cmocka_unit_test(test_more_neighbours_than_rows),
        cmocka_unit_test(test_within),
        cmocka_unit_test(test_product_of_many_inputs),
        cmocka_unit_test(test_a_later_range_drops_duplicates),
        cmocka_unit_test(test_rare_duplicates_end_the_search_for_them),
        cmocka_unit_test(test_rows_that_are_not_finite_do_not_move_the_center),
        cmocka_unit_test(test_the_scattered_order_has_each_position_once),
    };
    return cmocka_run_group_tests(tests, fill, NULL);
}
