/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_rankdata.c - st_rankdata against a reference on qsort, for each of its algorithms and instruction sets, and its errors. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/cancellation.h"
#include "dirty_host.h"
#include "random_elements.h"
#include "rank/order.h"
#include "rankdata/slice_ranks.h"
#include "spiraltorch/spiraltorch.h"

enum { ISAS = 4, SHARED = 140000, MAX_ELEMENTS = 2 * SHARED };

typedef struct element {
    int32_t group;
    uint64_t key;
    int64_t col;
} element;

static st_context *contexts[ISAS];
static st_random generator;
static uint64_t input[MAX_ELEMENTS];
static int32_t groups[MAX_ELEMENTS];
static double expected[MAX_ELEMENTS], found[MAX_ELEMENTS];
static element sorted[MAX_ELEMENTS];

static int set_up(void **state) {
    static const char *const disabled[ISAS] = {NULL, "avx512", "avx512,avx2", "avx512,avx2,neon"};
    st_context_options options = {.struct_size = sizeof options, .host = &st_dirty_host, .threads = 64, .wgpu_library = "none"};
    int failures = 0;
    (void)state;
    st_random_seed(&generator, 1);
    for (int i = 0; i < ISAS; i++) {
        options.cpu_disable = disabled[i];
        failures += st_context_create(&options, &contexts[i]) != ST_OK;
    }
    return failures;
}

static int tear_down(void **state) {
    (void)state;
    for (int i = 0; i < ISAS; i++) st_context_destroy(contexts[i]);
    return 0;
}

/* ---- The reference ---- */

static int compare(const void *left, const void *right) {
    const element *a = left, *b = right;
    if (a->group != b->group) return a->group - b->group;
    if (a->key != b->key) return a->key < b->key ? -1 : 1;
    return (int)(a->col - b->col);
}

/* `slice` is one group in order. Omitted NaNs are its last elements. */
static void rank_slice(const st_rankdata_request *request, const element *slice, size_t count, size_t nans, double *ranks) {
    size_t ranked = request->nan == ST_RANKDATA_NAN_OMITTED ? count - nans : count, distinct = 0;
    if (slice->group < 0 || (nans > 0 && request->nan == ST_RANKDATA_NAN_PROPAGATES)) ranked = 0;
    for (size_t i = 0; i < count; i++) ranks[slice[i].col * request->rank_col_stride] = NAN;
    for (size_t first = 0, end = 0; first < ranked; first = end) {
        while (end < ranked && slice[end].key == slice[first].key) end++;
        distinct++;
        for (size_t i = first; i < end; i++) {
            const double by_method[] = {(double)(first + 1 + end) / 2, (double)first + 1, (double)end, (double)distinct, (double)i + 1};
            ranks[slice[i].col * request->rank_col_stride] = by_method[request->ties];
        }
    }
    for (size_t i = 0; request->as_fraction && i < ranked; i++)
        ranks[slice[i].col * request->rank_col_stride] /= (double)(request->ties == ST_TIES_DENSE ? distinct : ranked);
}

static void rank_row(const st_rankdata_request *request, int64_t row) {
    int32_t nan_rule = request->nan == ST_RANKDATA_NAN_GREATEST ? ST_NAN_GREATEST : ST_NAN_LAST;
    if (request->nan == ST_RANKDATA_NAN_LEAST) nan_rule = ST_NAN_LEAST;
    const st_order order = st_order_of(request->dtype, request->descending, nan_rule);
    const size_t cols = (size_t)request->cols;
    for (int64_t col = 0; col < request->cols; col++) {
        const char *at = (char *)input + (row * request->row_stride + col * request->col_stride) * (order.bits / 8);
        sorted[col] = (element){request->groups == NULL ? 0 : groups[col], st_key_of(&order, st_element_bits(at, order.bits)), col};
    }
    qsort(sorted, cols, sizeof *sorted, compare);
    for (size_t first = 0, end = 0; first < cols; first = end) {
        size_t nans = 0;
        for (; end < cols && sorted[end].group == sorted[first].group; end++)
            nans += st_dtype_is_float(request->dtype) && sorted[end].key == order.nan_key;
        rank_slice(request, sorted + first, end - first, nans, expected + row * request->rank_row_stride);
    }
}

/* Compares the first `isas` instruction sets with the reference, on one thread and on three or 64. */
static void check(st_rankdata_request request, int isas) {
    const size_t bytes = (size_t)(request.rows * request.cols) * sizeof *found;
    for (int64_t row = 0; row < request.rows; row++) rank_row(&request, row);
    for (int i = 0; i < 2 * isas; i++) {
        request.threads = i % 2 == 0 ? 1 : request.descending ? 64 : 3;
        memset(found, 0, bytes);
        assert_int_equal(st_rankdata(contexts[i / 2], &request, input, found), ST_OK);
        if (memcmp(found, expected, bytes) != 0)
            fail_msg("%s, %d columns, ties %d, nan %d, run %d", st_dtype_name(request.dtype), (int)request.cols, request.ties, request.nan,
                     i);
    }
}

static st_rankdata_request random_request(st_dtype dtype, int64_t rows, int64_t cols) {
    static const int32_t rules[] = {ST_RANKDATA_NAN_PROPAGATES, ST_RANKDATA_NAN_OMITTED, ST_RANKDATA_NAN_OMITTED, ST_RANKDATA_NAN_GREATEST,
                                    ST_RANKDATA_NAN_LEAST};
    st_rankdata_request request;
    st_rankdata_request_init(&request, rows, cols);
    request.dtype = dtype;
    request.ties = (int32_t)st_random_between(&generator, ST_TIES_AVERAGE, ST_TIES_ORDINAL);
    request.nan = rules[st_random_below(&generator, sizeof rules / sizeof *rules)];
    request.descending = st_random_chance(&generator, 1, 2);
    request.as_fraction = st_random_chance(&generator, 1, 3);
    return request;
}

static void check_methods(st_dtype dtype, int64_t cols, int isas) {
    for (int32_t ties = ST_TIES_AVERAGE; ties <= ST_TIES_ORDINAL; ties++) {
        st_rankdata_request request = random_request(dtype, 1, cols);
        request.ties = ties;
        check(request, isas);
    }
}

/* ---- Tests ---- */

static void test_every_dtype_and_kind_of_data(void **state) {
    static const st_dtype dtypes[] = {ST_F16, ST_BF16, ST_F32, ST_F64, ST_I8, ST_I16, ST_I32, ST_I64, ST_U8, ST_U16, ST_U32, ST_U64};
    static const int64_t lengths[] = {1, 5, 32, 33, 128, 601};
    (void)state;
    for (size_t i = 0; i < sizeof dtypes / sizeof *dtypes; i++) {
        for (int data = 0; data < ST_DATA_COUNT; data++) {
            for (size_t j = 0; j < sizeof lengths / sizeof *lengths; j++) {
                st_random_fill(&generator, dtypes[i], (st_data)data, input, (size_t)lengths[j]);
                check(random_request(dtypes[i], 1, lengths[j]), ISAS);
            }
        }
    }
}

/* Clusters that only the low bits tell apart, around a frequent key, and the extremes that make the words truncate them. */
static void fill_clusters(size_t count, uint32_t frequent_percent, uint64_t frequent) {
    for (size_t i = 0; i < count; i++) {
        const uint64_t other = (st_random_below(&generator, 40) << 58) + st_random_below(&generator, count / 8);
        input[i] = st_random_chance(&generator, frequent_percent, 100) ? frequent : other;
    }
    input[1] = UINT64_MAX;
}

static void test_keys_that_tie_in_their_words(void **state) {
    static const uint64_t frequent[] = {0, ((uint64_t)7 << 58) + 9, UINT64_MAX};
    (void)state;
    for (uint32_t i = 0; i < 6; i++) {
        fill_clusters(3000, i < 3 ? 0 : 50, frequent[i % 3]);
        check_methods(ST_U64, 3000, ISAS);
    }
    /* Each word ties with only one other, whose position differs in every bit. */
    for (size_t i = 0; i < 256; i++) input[511 - i] = (input[i] = st_random_next(&generator)) ^ (i % 16 == 0);
    check_methods(ST_U64, 512, 1);
}

/* The sample sees few of the rare keys. With many of them, or with keys that all have one home slot, the hash table is given up. */
static void test_keys_that_mislead_the_sample(void **state) {
    enum { COUNT = 4095 };
    const uint64_t inverse = UINT64_C(0xf1de83e19937733d); /* of the hash's multiplier */
    (void)state;
    for (size_t i = 0; i < COUNT; i++) input[i] = i == 77 ? (uint64_t)1 << 40 : (i % 3 == 0) * ((uint64_t)3 << 40);
    check_methods(ST_U64, COUNT, 1);
    for (size_t i = 0; i < COUNT; i++) input[i] = i % 3 == 0 ? st_random_next(&generator) : i % 50 << 40;
    check_methods(ST_U64, COUNT, 1);
    for (size_t i = 0; i < COUNT; i++) {
        const uint64_t folded = (st_random_below(&generator, 50) + 1) * inverse;
        input[i] = folded ^ folded >> 32;
    }
    check_methods(ST_U64, COUNT, 1);
}

static void test_a_row_that_threads_share(void **state) {
    static const st_data kinds[] = {ST_DATA_NAN, ST_DATA_FEW, ST_DATA_NARROW};
    (void)state;
    fill_clusters(SHARED, 30, UINT64_MAX);
    check_methods(ST_U64, SHARED - 3, 1);
    for (int shift = 0; shift <= 40; shift += 40) { /* counted directly and by hashing, with keys that some shards lack */
        for (size_t i = 0; i < SHARED; i++) input[i] = (st_random_below(&generator, 50) * 2 + i / 9000) << shift;
        check_methods(ST_U64, SHARED, 1);
    }
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        st_rankdata_request request = random_request(ST_F32, 1, SHARED);
        request.nan = ST_RANKDATA_NAN_OMITTED;
        request.as_fraction = 1;
        st_random_fill(&generator, ST_F32, kinds[i], input, SHARED);
        check(request, 1);
    }
}

static void test_groups_and_strides(void **state) {
    static const struct {
        int64_t rows, cols, group_count;
        uint32_t first_percent; /* of the columns are in group 0 */
    } cases[] = {{700, 50, 0, 0}, {9, 4000, 0, 0}, {300, 100, 7, 0}, {2, 20000, 3000, 20}, {1, MAX_ELEMENTS, 40, 70}, {2, 3, 1, 0}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        st_rankdata_request request = random_request(ST_F64, cases[i].rows, cases[i].cols);
        st_random_fill(&generator, ST_F64, i % 2 == 0 ? ST_DATA_NORMAL : ST_DATA_NAN, input, (size_t)(request.rows * request.cols));
        for (int64_t col = 0; col < request.cols; col++) {
            const int is_first = st_random_chance(&generator, cases[i].first_percent, 100);
            groups[col] = is_first ? 0 : (int32_t)st_random_between(&generator, -1, cases[i].group_count - 1);
        }
        request.groups = cases[i].group_count > 0 ? groups : NULL;
        request.group_count = cases[i].group_count;
        request.row_stride = request.rank_row_stride = 1;
        request.col_stride = request.rank_col_stride = request.rows;
        check(request, 1);
    }
}

static void test_rows_of_a_few_elements(void **state) {
    static const st_data kinds[] = {ST_DATA_FEW, ST_DATA_ZEROS, ST_DATA_BITS, ST_DATA_NAN};
    (void)state;
    for (int i = 0; i < 60; i++) {
        st_rankdata_request request = random_request(i % 3 == 0 ? ST_I16 : ST_F32, i < 4 ? 9000 : 300, 1 + i % 13);
        request.ties = i % 5;
        st_random_fill(&generator, request.dtype, kinds[i % 4], input, (size_t)(request.rows * request.cols));
        if (i % 7 < 3) {
            request.row_stride = request.rank_row_stride = 1;
            request.col_stride = request.rank_col_stride = request.rows;
        }
        check(request, ISAS);
    }
}

/* The first row of a batch decides how all its rows are ranked. */
static void test_short_rows_that_start_with_a_special_one(void **state) {
    static const int64_t widths[] = {1, 7, 8, ST_MAX_TINY_COLS, ST_MAX_TINY_COLS + 1};
    (void)state;
    for (int i = 0; i < 100; i++) {
        st_rankdata_request request = random_request(ST_F64, 40, widths[i % 5]);
        st_random_fill(&generator, ST_F64, ST_DATA_NAN, input, (size_t)(request.rows * request.cols));
        for (int64_t col = 0; col < request.cols; col++) {
            const double firsts[] = {NAN, 1, (double)col, (double)-col};
            memcpy(&input[col], &firsts[i % 4], sizeof *input);
        }
        check(request, ISAS);
    }
}

static void assert_fails(const st_rankdata_request *request, const void *elements, double *ranks, st_status status, const char *words) {
    assert_int_equal(st_rankdata(contexts[0], request, elements, ranks), status);
    if (strstr(st_last_message(), words) == NULL) fail_msg("\"%s\" lacks \"%s\"", st_last_message(), words);
}

static void test_refused_nan(void **state) {
    const float x[] = {1, NAN, 2, 3, 4, NAN};
    int32_t codes[] = {0, -1, 0};
    st_rankdata_request request;
    (void)state;
    st_rankdata_request_init(&request, 2, 3);
    request.nan = ST_RANKDATA_NAN_REFUSED;
    assert_fails(&request, x, found, ST_E_NAN, "row 0 has NaN in column 1");
    request.groups = codes;
    request.group_count = 1;
    assert_fails(&request, x, found, ST_E_NAN, "row 1 has NaN in column 2");
    codes[0] = codes[2] = -1;
    assert_int_equal(st_rankdata(contexts[0], &request, x, found), ST_OK);
    assert_true(isnan(found[0]) && isnan(found[5]));
}

#define ASSERT_INVALID(field, value) (request = valid, request.field = (value), assert_fails(&request, input, found, ST_E_ARGUMENT, #field))

static void test_invalid_arguments(void **state) {
    static const int32_t codes[] = {0, 0, 2, 0, 0};
    st_rankdata_request valid, request;
    (void)state;
    st_rankdata_request_init(&valid, 3, 5);
    ASSERT_INVALID(struct_size, 4);
    ASSERT_INVALID(dtype, (st_dtype)0);
    ASSERT_INVALID(cols, -1);
    ASSERT_INVALID(ties, 5);
    ASSERT_INVALID(ties, -1);
    ASSERT_INVALID(nan, 5);
    ASSERT_INVALID(nan, -1);
    ASSERT_INVALID(descending, 2);
    ASSERT_INVALID(as_fraction, -1);
    ASSERT_INVALID(group_count, -1);
    ASSERT_INVALID(rank_col_stride, -1);
    ASSERT_INVALID(rank_col_stride, 0);
    ASSERT_INVALID(rank_row_stride, 0);
    ASSERT_INVALID(rank_row_stride, 4);
    ASSERT_INVALID(groups, (const int32_t *)(void *)found);
    request.groups = codes;
    request.group_count = 2;
    assert_fails(&request, input, found, ST_E_ARGUMENT, "[2] is 2");
    request.rank_row_stride = INT64_MAX;
    assert_fails(&request, input, found, ST_E_ARGUMENT, "ranks: the strides");
    assert_fails(NULL, input, found, ST_E_ARGUMENT, "request is NULL");
    assert_fails(&valid, NULL, found, ST_E_ARGUMENT, "input is NULL");
    assert_fails(&valid, input, NULL, ST_E_ARGUMENT, "ranks is NULL");
    assert_fails(&valid, (char *)input + 1, found, ST_E_ARGUMENT, "input is not aligned");
    assert_fails(&valid, found + 14, found, ST_E_ARGUMENT, "ranks overlaps input");
    request = valid;
    request.rows = 0;
    assert_int_equal(st_rankdata(contexts[0], &request, NULL, NULL), ST_OK);
    valid.cols = 0;
    assert_int_equal(st_rankdata(contexts[0], &valid, NULL, NULL), ST_OK);
}

static int32_t stop(void *user) { return user == NULL; }

/* A call is first polled after a tenth of a second, so this one runs within an outer call that is due. */
static void test_cancellation(void **state) {
    st_rankdata_request request = random_request(ST_U64, 1, SHARED);
    (void)state;
    fill_clusters(SHARED, 0, 0);
    for (request.threads = 1; request.threads <= 3; request.threads += 2) {
        st_stoppable outer;
        st_stoppable_begin(&outer, &(st_stops){stop, NULL});
        atomic_store(&outer.due_ns, 1);
        const st_status status = st_rankdata(contexts[0], &request, input, found);
        st_stoppable_end(&outer, status);
        assert_int_equal(status, ST_E_STATE);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_dtype_and_kind_of_data),
                                       cmocka_unit_test(test_keys_that_tie_in_their_words),
                                       cmocka_unit_test(test_keys_that_mislead_the_sample),
                                       cmocka_unit_test(test_a_row_that_threads_share),
                                       cmocka_unit_test(test_groups_and_strides),
                                       cmocka_unit_test(test_rows_of_a_few_elements),
                                       cmocka_unit_test(test_short_rows_that_start_with_a_special_one),
                                       cmocka_unit_test(test_refused_nan),
                                       cmocka_unit_test(test_cancellation),
                                       cmocka_unit_test(test_invalid_arguments)};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
