/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_index.c - vectors that come and go: against st_nearest on what should be there, by any number of threads, and with memory that
 * fails. */
#include <math.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "failing_host.h"
#include "random_elements.h"
#include "sanitized.h"
#include "spiraltorch/context.h"
#include "spiraltorch/index.h"

enum { COLS = 5, K = 4 };

static st_index *make(st_context *context, int32_t metric) {
    const st_index_options options = {.struct_size = sizeof options, .metric = metric};
    st_index *index;
    assert_int_equal(st_index_open(context, &options, &index), ST_OK);
    return index;
}

static st_index_vectors packed(const float *elements, int64_t count) {
    return (st_index_vectors){.struct_size = sizeof(st_index_vectors), .dtype = ST_F32, .count = count, .cols = COLS, .elements = elements};
}

static int64_t count_of(st_index *index) {
    st_index_info info = {.struct_size = sizeof info};
    assert_int_equal(st_index_get_info(index, &info), ST_OK);
    return info.count;
}

static void expect_ids(st_index *index, const float *query, const st_nearest_request *like, const int64_t expected[K]) {
    st_nearest_request request;
    int64_t ids[K];
    st_nearest_request_init(&request, 1, 0, COLS, K);
    if (like != NULL) request = *like;
    assert_int_equal(st_index_search(NULL, index, &request, query, ids, NULL), ST_OK);
    assert_memory_equal(ids, expected, sizeof ids);
}

/* ---- what it does ------------------------------------------------------------------------------------------------------------------- */

/* Row i is i in all columns. */
static void fill(float *rows, int count) {
    for (int row = 0; row < count; row++)
        for (int col = 0; col < COLS; col++) rows[row * COLS + col] = (float)row;
}

static void test_ids(void **state) {
    (void)state;
    st_index *index = make(NULL, ST_NEAREST_L2);
    float rows[20 * COLS];
    int64_t ids[20], removed;
    fill(rows, 20);
    expect_ids(index, rows, NULL, (int64_t[]){-1, -1, -1, -1});
    st_index_vectors vectors = packed(rows, 10);
    assert_int_equal(st_index_add(index, &vectors, ids), ST_OK);
    assert_true(ids[0] == 0 && ids[9] == 9);
    expect_ids(index, rows + 3 * COLS, NULL, (int64_t[]){3, 2, 4, 1});
    /* Of equals the first that was added comes first, whatever its id is. */
    vectors = packed(rows + 3 * COLS, 2);
    vectors.ids = (int64_t[]){100, 50};
    assert_int_equal(st_index_add(index, &vectors, NULL), ST_OK);
    expect_ids(index, rows + 3 * COLS, NULL, (int64_t[]){3, 100, 2, 4});
    assert_int_equal(st_index_remove(index, (int64_t[]){3, 77, 3, -1, 100}, 5, &removed), ST_OK);
    assert_int_equal(removed, 2);
    expect_ids(index, rows + 3 * COLS, NULL, (int64_t[]){2, 4, 50, 1});
    /* It counts on from the highest, which is gone. */
    vectors = packed(rows + 12 * COLS, 1);
    assert_int_equal(st_index_add(index, &vectors, ids), ST_OK);
    assert_int_equal(ids[0], 101);
    assert_int_equal(count_of(index), 11);
    assert_true(st_index_get(index, 101, rows) && rows[0] == 12);
    assert_false(st_index_get(index, 100, NULL));
    st_index_close(index);
}

static void test_listing_and_radius_search(void **state) {
    (void)state;
    st_index *index = make(NULL, ST_NEAREST_L2);
    float rows[4 * COLS], copied[2 * COLS] = {-1};
    int64_t ids[4] = {0}, count;
    uint8_t found[2];
    st_nearest_request request;
    st_within *within;
    fill(rows, 4);
    st_index_vectors vectors = packed(rows, 4);
    vectors.ids = (int64_t[]){9, -5, 7, 3};
    assert_int_equal(st_index_add(index, &vectors, NULL), ST_OK);
    assert_int_equal(st_index_remove(index, (int64_t[]){7}, 1, NULL), ST_OK);
    assert_int_equal(st_index_ids(index, ids, 2, &count), ST_E_CAPACITY);
    assert_true(count == 3 && ids[0] == 0);
    assert_int_equal(st_index_ids(index, ids, 3, &count), ST_OK);
    assert_true(ids[0] == 9 && ids[1] == -5 && ids[2] == 3 && ids[3] == 0);
    assert_int_equal(st_index_get_many(index, (int64_t[]){7, 3}, 2, copied, found), ST_OK);
    assert_true(found[0] == 0 && found[1] == 1 && copied[0] == -1 && copied[2 * COLS - 1] == 3);
    assert_int_equal(st_index_get_many(index, NULL, 2, copied, found), ST_E_ARGUMENT);
    st_nearest_request_init(&request, 1, 0, COLS, 0);
    assert_int_equal(st_index_within_open(NULL, index, &request, NULL, rows, 1, NULL, &within), ST_E_ARGUMENT);
    assert_int_equal(st_index_within_open(NULL, index, &request, NULL, rows + 2 * COLS, COLS, &count, &within), ST_OK);
    st_index_close(index);
    assert_int_equal(st_within_write(within, ids, NULL), ST_OK);
    assert_true(count == 2 && ids[0] == -5 && ids[1] == 3);
    st_within_close(within);
}

static void test_filters(void **state) {
    (void)state;
    st_index *index = make(NULL, ST_NEAREST_DOT);
    float rows[20 * COLS];
    fill(rows, 20);
    const st_index_vectors vectors = packed(rows, 20);
    assert_int_equal(st_index_add(index, &vectors, NULL), ST_OK);
    st_nearest_request request;
    st_nearest_request_init(&request, 1, 0, COLS, K);
    request.search = (int64_t[]){7, 5, 99, 7, 12, -3};
    request.search_count = 6;
    expect_ids(index, rows + COLS, &request, (int64_t[]){12, 7, 5, -1});
    request.leave_out = (int64_t[]){12, 1000};
    request.leave_out_count = 2;
    expect_ids(index, rows + COLS, &request, (int64_t[]){7, 5, -1, -1});
    request.search = NULL;
    assert_int_equal(st_index_remove(index, (int64_t[]){18}, 1, NULL), ST_OK);
    request.leave_out = (int64_t[]){19, 16};
    expect_ids(index, rows + COLS, &request, (int64_t[]){17, 15, 14, 13});
    st_index_close(index);
}

static void test_names(void **state) {
    (void)state;
    st_index *index = make(NULL, ST_NEAREST_L2), *before;
    float rows[20 * COLS];
    fill(rows, 20);
    st_index_vectors vectors = packed(rows, 3);
    vectors.names = (const char *const[]){"a", "b", ""};
    assert_int_equal(st_index_add(index, &vectors, NULL), ST_OK);
    assert_int_equal(st_index_find(index, "b"), 1);
    assert_int_equal(st_index_find(index, "c"), -1);
    assert_string_equal(st_index_name(index, 2), "");
    assert_int_equal(st_index_add(index, &vectors, NULL), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "ids[0]: \"a\" is in the index"));
    assert_int_equal(st_index_snapshot(index, &before), ST_OK);
    vectors = packed(rows + 10 * COLS, 2);
    vectors.names = (const char *const[]){"b", "c"};
    vectors.replaces = 1;
    assert_int_equal(st_index_add(index, &vectors, NULL), ST_OK);
    assert_int_equal(st_index_find(index, "b"), 3);
    assert_null(st_index_name(index, 1));
    expect_ids(index, rows + COLS, NULL, (int64_t[]){0, 2, 3, 4});
    /* The other one stays as it was, whatever happens to the index. */
    expect_ids(before, rows + COLS, NULL, (int64_t[]){1, 0, 2, -1});
    assert_int_equal(st_index_add(before, &vectors, NULL), ST_E_STATE);
    st_index_close(index);
    assert_string_equal(st_index_name(before, 1), "b");
    assert_int_equal(st_index_find(before, "b"), 1);
    assert_int_equal(st_index_find(before, "c"), -1);
    st_index_close(before);
}

static void refuse(st_index *index, const st_index_vectors *vectors, const char *said) {
    assert_int_equal(st_index_add(index, vectors, NULL), ST_E_ARGUMENT);
    if (strstr(st_last_message(), said) == NULL) fail_msg("\"%s\" does not say \"%s\"", st_last_message(), said);
}

static void test_refusals(void **state) {
    (void)state;
    st_index *index = make(NULL, ST_NEAREST_L2);
    float rows[4 * COLS];
    fill(rows, 4);
    st_index_vectors vectors = packed(rows, 3);
    vectors.ids = (int64_t[]){4, 2, 4};
    refuse(index, &vectors, "ids[0] and ids[2] are both 4");
    vectors.ids = (int64_t[]){4, -1, 3};
    refuse(index, &vectors, "ids[1] is -1");
    vectors.ids = (int64_t[]){4, 2, 3};
    assert_int_equal(st_index_add(index, &vectors, NULL), ST_OK);
    refuse(index, &vectors, "ids[0]: 4 is in the index");
    vectors = packed(rows, 3);
    vectors.names = (const char *const[]){"a", "b", "c"};
    refuse(index, &vectors, "the index has numbers as ids");
    vectors = packed(rows, 2);
    vectors.cols = 2;
    refuse(index, &vectors, "vectors of 5 numbers");
    vectors = packed(rows, 1);
    vectors.dtype = ST_F64;
    vectors.elements = (const double[COLS]){1, 2, 1e39};
    refuse(index, &vectors, "vectors[0, 2] is 1e+39");
    vectors.dtype = 77;
    refuse(index, &vectors, "dtype is 77");
    vectors = packed(NULL, 2);
    refuse(index, &vectors, "elements is NULL");
    vectors = packed(rows, -1);
    refuse(index, &vectors, "count is -1");
    vectors.struct_size = 4;
    refuse(index, &vectors, "struct_size");
    assert_int_equal(count_of(index), 3);
    st_nearest_request request;
    int64_t ids[K];
    st_nearest_request_init(&request, 1, 0, COLS + 1, K);
    assert_int_equal(st_index_search(NULL, index, &request, rows, ids, NULL), ST_E_ARGUMENT);
    request.cols = COLS;
    assert_int_equal(st_index_search(NULL, index, &request, NULL, ids, NULL), ST_E_ARGUMENT);
    assert_int_equal(st_index_search(NULL, index, &request, rows, ids, (double *)(void *)(ids + 1)), ST_E_ARGUMENT);
    st_index_close(index);
}

/* ---- against st_nearest ------------------------------------------------------------------------------------------------------------- */

enum { MOST = 3000, QUERIES = 5 };

/* What should be in an index, in the order in which it was added. */
typedef struct model {
    float rows[MOST * COLS];
    int64_t ids[MOST], count;
} model;

static void take_out(model *of, int64_t id) {
    int64_t kept = 0;
    for (int64_t i = 0; i < of->count; i++) {
        if (of->ids[i] == id) continue;
        of->ids[kept] = of->ids[i];
        memmove(of->rows + kept++ * COLS, of->rows + i * COLS, COLS * sizeof(float));
    }
    of->count = kept;
}

static void compare(st_index *index, const model *of, int32_t metric, st_random *random) {
    float queries[QUERIES * COLS];
    int64_t ids[QUERIES * K], rows[QUERIES * K];
    double values[QUERIES * K], expected[QUERIES * K];
    st_nearest_request request;
    st_random_fill(random, ST_F32, ST_DATA_FEW, queries, QUERIES * COLS);
    const int64_t count = of->count < K ? of->count : K;
    st_nearest_request_init(&request, QUERIES, of->count, COLS, count);
    request.metric = metric;
    assert_int_equal(count_of(index), of->count);
    assert_int_equal(st_nearest(NULL, &request, queries, of->rows, rows, expected), ST_OK);
    assert_int_equal(st_index_search(NULL, index, &request, queries, ids, values), ST_OK);
    for (int64_t i = 0; i < QUERIES * count; i++) assert_int_equal(ids[i], rows[i] < 0 ? -1 : of->ids[rows[i]]);
    assert_memory_equal(values, expected, (size_t)(QUERIES * count) * sizeof *values);
}

/* Adds some vectors: counted on, with ids in between, or in place of others. */
static void add_some(st_index *index, model *of, st_random *random) {
    int64_t ids[64];
    const int64_t count = st_random_between(random, 1, 64);
    float *rows = of->rows + of->count * COLS;
    st_random_fill(random, ST_F32, st_random_chance(random, 1, 2) ? ST_DATA_FEW : ST_DATA_NORMAL, rows, (size_t)(count * COLS));
    st_index_vectors vectors = packed(rows, count);
    if (st_random_chance(random, 1, 3)) {
        const int64_t first = st_random_between(random, 0, 4 * MOST), step = st_random_between(random, -3, 3);
        for (int64_t i = 0; i < count; i++) ids[i] = first + 200 + i * (step == 0 ? 5 : step);
        vectors.ids = ids;
        vectors.replaces = 1;
    }
    float added[64 * COLS];
    memcpy(added, rows, (size_t)(count * COLS) * sizeof *added);
    assert_int_equal(st_index_add(index, &vectors, ids), ST_OK);
    for (int64_t i = 0; i < count && vectors.replaces; i++) take_out(of, ids[i]);
    memcpy(of->rows + of->count * COLS, added, (size_t)(count * COLS) * sizeof *added);
    memcpy(of->ids + of->count, ids, (size_t)count * sizeof *ids);
    of->count += count;
}

static void remove_some(st_index *index, model *of, st_random *random) {
    int64_t ids[200], removed;
    const int64_t before = of->count, count = st_random_between(random, 0, of->count < 200 ? of->count : 200);
    for (int64_t i = 0; i < count; i++) ids[i] = of->ids[st_random_below(random, (uint64_t)before)];
    for (int64_t i = 0; i < count; i++) take_out(of, ids[i]);
    assert_int_equal(st_index_remove(index, ids, count, &removed), ST_OK);
    assert_int_equal(removed, before - of->count);
}

static void test_random_changes(void **state) {
    static model of;
    (void)state;
    for (int32_t round = 0; round < 12 / ST_SLOWER + 2; round++) {
        const int32_t metric = round % 3;
        st_random random;
        st_random_seed(&random, (uint64_t)round);
        st_index *index = make(NULL, metric);
        of.count = 0;
        for (int step = 0; step < 150; step++) {
            if (st_random_chance(&random, 2, 3) && of.count < MOST - 64)
                add_some(index, &of, &random);
            else
                remove_some(index, &of, &random);
            if (step % 4 == 0) compare(index, &of, metric, &random);
        }
        st_index_close(index);
    }
}

/* ---- threads ------------------------------------------------------------------------------------------------------------------------ */

enum { STAYING = 50, SEARCHES = 2000 / ST_SLOWER };

typedef struct service {
    st_index *index;
    float rows[STAYING * COLS];
    atomic_int done;
    atomic_int mistakes;
} service;

/* Vectors that stay are found each time, as the nearest to themselves. */
static void *search_all_along(void *argument) {
    service *of = argument;
    for (int i = 0; i < SEARCHES; i++) {
        const int row = i % STAYING;
        st_nearest_request request;
        int64_t ids[K];
        double values[K];
        st_nearest_request_init(&request, 1, 0, COLS, K);
        const int found = st_index_search(NULL, of->index, &request, of->rows + row * COLS, ids, values) == ST_OK;
        if (!found || ids[0] != row || values[0] != 0) of->mistakes++;
        if (!st_index_get(of->index, row, NULL)) of->mistakes++;
    }
    of->done++;
    return NULL;
}

static void test_searches_while_it_changes(void **state) {
    static service of;
    pthread_t threads[2];
    float others[40 * COLS];
    (void)state;
    st_context *context;
    assert_int_equal(st_context_create(NULL, &context), ST_OK);
    of.index = make(context, ST_NEAREST_L2);
    fill(of.rows, STAYING);
    fill(others, 40);
    for (int i = 0; i < 40 * COLS; i++) others[i] += 0.25F;
    st_index_vectors vectors = packed(of.rows, STAYING);
    assert_int_equal(st_index_add(of.index, &vectors, NULL), ST_OK);
    for (int i = 0; i < 2; i++) assert_int_equal(pthread_create(&threads[i], NULL, search_all_along, &of), 0);
    for (int64_t round = 0; of.done < 2; round++) {
        int64_t ids[40], removed;
        vectors = packed(others, 40);
        for (int64_t i = 0; i < 40; i++) ids[i] = 10000 - i - round % 7; /* that need a table */
        vectors.ids = round % 2 ? ids : NULL;
        assert_int_equal(st_index_add(of.index, &vectors, ids), ST_OK);
        assert_int_equal(st_index_remove(of.index, ids, 40, &removed), ST_OK);
        assert_int_equal(removed, 40);
    }
    for (int i = 0; i < 2; i++) pthread_join(threads[i], NULL);
    assert_int_equal(of.mistakes, 0);
    assert_int_equal(count_of(of.index), STAYING);
    st_index_close(of.index);
    st_context_destroy(context);
}

/* ---- memory that fails ----------------------------------------------------------------------------------------------------------------
 */

/* Goes on after what failed: what is there stays right. Returns the calls that failed. */
static int use_all(st_context *context) {
    const st_index_options options = {.struct_size = sizeof options, .metric = ST_NEAREST_COSINE};
    st_index *index;
    float rows[20 * COLS];
    int64_t ids[K], removed = 0, count = 0;
    int failed = 0;
    fill(rows, 20);
    if (st_index_open(context, &options, &index) != ST_OK) return 1;
    for (int64_t i = 0; i < 4; i++) {
        st_index_vectors vectors = packed(rows + COLS, 5 + i);
        int64_t own[] = {30 - i, 60 + i, 50, 51, 52, 53, 54, 55};
        vectors.ids = i > 0 ? own : NULL;
        vectors.replaces = 1;
        failed += st_index_add(index, &vectors, NULL) != ST_OK;
    }
    count = count_of(index);
    failed += st_index_remove(index, (int64_t[]){1, 50, 51, 52}, 4, &removed) != ST_OK;
    assert_int_equal(count_of(index), count - removed);
    st_nearest_request request;
    st_nearest_request_init(&request, 1, 0, COLS, K);
    request.leave_out = (int64_t[]){2};
    request.leave_out_count = 1;
    failed += st_index_search(NULL, index, &request, rows + COLS, ids, NULL) != ST_OK;
    st_index_search_options more = {.struct_size = sizeof more, .leave_out_ends = (int64_t[]){1}};
    failed += st_index_filter_open(index, (int64_t[]){54, 3, 2, 3}, NULL, 4, &more.search) != ST_OK;
    more.leave_out = more.search;
    for (int i = 0; i < 2; i++) failed += st_index_search_with(NULL, index, &request, &more, rows + COLS, ids, NULL) != ST_OK;
    st_index_filter_close(more.search);
    st_index_close(index);
    return failed;
}

static void test_no_memory(void **state) {
    (void)state;
    for (int64_t fail_at = 1;; fail_at++) {
        st_failing_host failing;
        st_failing_host_open(&failing, 0);
        const st_context_options options = {
            .struct_size = sizeof options, .host = &failing.host, .threads = 1, .wgpu_library = "none", .cuda_library = "none"};
        st_context *context;
        assert_int_equal(st_context_create(&options, &context), ST_OK);
        failing.fail_at = failing.events + fail_at;
        const int failed = use_all(context);
        const int64_t failures = failing.failures;
        st_context_destroy(context);
        assert_true(st_failing_host_close(&failing));
        if (failures == 0) {
            assert_int_equal(failed, 0);
            break;
        }
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ids),
        cmocka_unit_test(test_filters),
        cmocka_unit_test(test_names),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_random_changes),
        cmocka_unit_test(test_searches_while_it_changes),
        cmocka_unit_test(test_no_memory),
        cmocka_unit_test(test_listing_and_radius_search),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
