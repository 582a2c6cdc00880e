/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_sized_paths.c - whole calls on paths that only a certain size or shape of data opens, against the reference: rows that
 * differ in the last bits alone, short rows with lengths, a window in the middle of a long row with one worker, and the first of
 * a row. Each names the kernel that it means.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "expected_ranks.h"
#include "random_elements.h"
#include "sanitized.h"
#include "spiraltorch/spiraltorch.h"

static st_random rng;

/* Runs the request with the Choice on both thread counts, and compares with the reference. */
static void check(st_rank_request request, const st_choice *choice, const char *family, st_data data, const int64_t *lengths) {
    const size_t elements = (size_t)(request.rows * request.cols);
    const size_t width = (size_t)(request.kind == ST_WINDOW ? request.hi - request.lo : request.k), out = (size_t)request.rows * width;
    const size_t size = (size_t)st_dtype_size(request.dtype), row_bytes = (size_t)request.cols * size;
    char *input = malloc(elements * size), *values[2];
    int64_t *indices[2];
    assert_non_null(input);
    for (int64_t row = 0; row < request.rows; row++) st_random_fill(&rng, request.dtype, data, input + (size_t)row * row_bytes, (size_t)request.cols);
    for (int i = 0; i < 2; i++) {
        values[i] = malloc(out * size);
        indices[i] = malloc(out * sizeof *indices[i]);
        assert_true(values[i] != NULL && indices[i] != NULL);
        memset(values[i], 0xa5, out * size);
        memset(indices[i], 0xa5, out * sizeof *indices[i]);
    }
    for (int32_t threads = 1; threads <= 2; threads++) {
        st_context *context;
        const st_context_options options = {.struct_size = sizeof options, .threads = threads};
        assert_int_equal(st_context_create(&options, &context), ST_OK);
        st_plan plan;
        request.threads = threads;
        assert_int_equal(st_plan_with_choice(context, &request, "cpu", choice, &plan), ST_OK);
        if (strstr(plan.kernel, family) == NULL) fail_msg("%s runs, not %s", plan.kernel, family);
        uint64_t bytes;
        assert_int_equal(st_rank_workspace(context, &plan, &bytes), ST_OK);
        void *workspace = aligned_alloc(64, (bytes + 127) / 64 * 64);
        assert_non_null(workspace);
        st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .lengths = lengths, .workspace = workspace,
                                   .workspace_size = bytes};
        buffers.values = values[0];
        buffers.indices = indices[0];
        assert_int_equal(st_execute_rank(context, &plan, &buffers), ST_OK);
        if (threads == 1) {
            buffers.values = values[1];
            buffers.indices = indices[1];
            buffers.workspace = NULL;
            buffers.workspace_size = 0;
            buffers.row_list_count = request.rows; /* the reference takes what a checked call leaves it */
            buffers.values_stride = buffers.indices_stride = (int64_t)width;
            assert_int_equal(st_expected_rank(&plan.request, &buffers), ST_OK);
        }
        free(workspace);
        st_context_destroy(context);
        assert_memory_equal(indices[0], indices[1], out * sizeof *indices[0]);
        assert_memory_equal(values[0], values[1], out * size);
    }
    for (int i = 0; i < 2; i++) {
        free(values[i]);
        free(indices[i]);
    }
    free(input);
}

static st_rank_request request_of(int32_t kind, int64_t rows, int64_t cols, int64_t k) {
    st_rank_request request;
    st_rank_request_init(&request, kind, rows, cols, k);
    return request;
}

static st_rank_request of_type(st_dtype dtype, st_rank_request request) {
    request.dtype = dtype;
    return request;
}

static const st_choice bitonic = {.mk = ST_MK_BITONIC, .mkd = ST_MKD_BITONIC};

enum { MANY_ROWS = ST_SLOWER > 1 ? 200 : 2000 };

/* The first shape of data for a type or a length: where not each has all of them, together they do. */
static int first_data(size_t of) { return ST_DATA_NORMAL + (int)(of % ST_SLOWER); }

/* For tests whose threads share nothing that those of smaller ones do not. */
static void skip_where_slow(void) {
#if defined(__SANITIZE_THREAD__)
    print_message("skipped: with the thread sanitizer this takes minutes\n");
    skip();
#endif
}

/* Rows that are left over: few are ranked one by one, more in lanes that are partly idle. */
static void test_few_rows(void **state) {
    (void)state;
    for (int64_t rows = 1; rows <= 19; rows++) {
        check(request_of(ST_TOPK, rows, 200, 1), &bitonic, "argmax", ST_DATA_NORMAL, NULL);
        check(request_of(ST_BOTTOMK, rows, 300, 9), &bitonic, "bitonic", ST_DATA_FEW, NULL);
        check(of_type(ST_U8, request_of(ST_MIDK, rows, 372, 1)), &bitonic, "bitonic", ST_DATA_NORMAL, NULL);
        check(of_type(ST_I64, request_of(ST_MIDK, rows, 100, 3)), &bitonic, "bitonic", ST_DATA_NORMAL, NULL);
    }
}

static void test_rows_that_differ_in_the_last_bits(void **state) {
    (void)state;
    skip_where_slow();
    static const st_dtype dtypes[] = {ST_F32, ST_F64, ST_I64, ST_U64};
    for (size_t d = 0; d < sizeof dtypes / sizeof dtypes[0]; d++)
        for (int64_t k = 1; k <= 64; k *= 4) {
            const char *kernel = k == 1 ? "argmax" : "bitonic";
            check(of_type(dtypes[d], request_of(ST_BOTTOMK, 200, 128, k)), &bitonic, kernel, ST_DATA_NARROW, NULL);
            check(of_type(dtypes[d], request_of(ST_TOPK, 77, 100, k)), &bitonic, kernel, ST_DATA_NARROW, NULL);
            check(of_type(dtypes[d], request_of(ST_TOPK, 77, 512, k)), &bitonic, kernel, ST_DATA_NARROW, NULL);
            check(of_type(dtypes[d], request_of(ST_MIDK, 77, 301, k)), &bitonic, "bitonic", ST_DATA_NARROW, NULL);
        }
}

static void test_short_rows_with_lengths(void **state) {
    (void)state;
    int64_t lengths[300];
    for (size_t i = 0; i < 300; i++) lengths[i] = (int64_t)st_random_below(&rng, 65);
    check(request_of(ST_TOPK, 300, 64, 20), &bitonic, "bitonic", ST_DATA_NORMAL, lengths);
    /* A window that is in the nearer half of a whole row, and near the far end of many shorter ones. */
    st_rank_request window = request_of(ST_WINDOW, 300, 512, 0);
    window.lo = 200;
    window.hi = 230;
    for (size_t i = 0; i < 300; i++) lengths[i] = (int64_t)st_random_below(&rng, 513);
    check(window, &bitonic, "bitonic", ST_DATA_NORMAL, lengths);
}

static void test_middle_of_a_long_row(void **state) {
    (void)state;
    const st_choice search = {.mk = ST_MK_WARP, .mkd = ST_MKD_WARP_HEAP, .use_2ce = 1};
    for (int64_t rows = 1; rows <= 3; rows++) {
        check(request_of(ST_MIDK, rows, 40000, 50), &search, "lanes-split", ST_DATA_NORMAL, NULL);
        check(request_of(ST_MIDK, rows, 40000, 50), &search, "lanes-split", ST_DATA_FEW, NULL);
    }
}

/* Ranks far from both ends, between two keys of a sample; where a key is that of most elements, or rows crowd, without one. */
static void test_middle_of_many_rows(void **state) {
    (void)state;
    skip_where_slow();
    static const st_dtype dtypes[] = {ST_U8, ST_F16, ST_F32, ST_I64};
    const st_choice lanes = {.mk = ST_MK_WARP, .mkd = ST_MKD_WARP_HEAP, .ctile = 4096};
    for (size_t d = 0; d < sizeof dtypes / sizeof dtypes[0]; d++)
        for (int data = first_data(d); data < ST_DATA_COUNT; data += ST_SLOWER) {
            check(of_type(dtypes[d], request_of(ST_MIDK, 5, 1500, 7)), &lanes, "lanes", (st_data)data, NULL);
            check(of_type(dtypes[d], request_of(ST_MIDK, 3, 9001, 900)), &lanes, "lanes", (st_data)data, NULL);
            st_rank_request window = request_of(ST_WINDOW, 3, 20000, 0);
            window.lo = 13000;
            window.hi = 13010;
            window.descending = 1;
            check(of_type(dtypes[d], window), &lanes, "lanes", (st_data)data, NULL);
        }
    /* Of 2000 rows, some ten have a sample that misses the middle, and are looked at once more. */
    check(request_of(ST_MIDK, MANY_ROWS, 3000, 7), &lanes, "lanes", ST_DATA_NORMAL, NULL);
}

/* The best element alone, of rows that are long for that, and of rows that are no multiple of a block. */
static void test_first_of_a_long_row(void **state) {
    (void)state;
    skip_where_slow();
    static const int64_t cols[] = {256, 4095, 16383, 16384, 17001, 40960};
    const st_choice lanes = {.mk = ST_MK_WARP, .mkd = ST_MKD_WARP_HEAP};
    for (size_t i = 0; i < sizeof cols / sizeof cols[0]; i++)
        for (int data = first_data(i); data < ST_DATA_COUNT; data += ST_SLOWER)
            for (int32_t rule = ST_NAN_GREATEST; rule <= ST_NAN_LAST; rule++) {
                st_rank_request request = request_of(data % 2 ? ST_TOPK : ST_BOTTOMK, 3, cols[i], 1);
                request.nan_rule = rule;
                check(request, &lanes, "argmax", (st_data)data, NULL);
            }
}

/* Long scans and long outputs go in legs, between which the call may be stopped. */
static void test_more_than_a_leg(void **state) {
    (void)state;
    skip_where_slow();
    enum { COLS = (1 << 22) + 5000 };
    const st_choice lanes = {.mk = ST_MK_WARP, .mkd = ST_MKD_WARP_HEAP, .ctile = 65536}, heap = {.mk = ST_MK_SHARED, .mkd = ST_MKD_HEAP};
    check(request_of(ST_TOPK, 1, COLS, (1 << 18) + 9), &lanes, "lanes", ST_DATA_ASCENDING, NULL);
    check(of_type(ST_U16, request_of(ST_TOPK, 1, COLS, 70)), &heap, "heap", ST_DATA_BITS, NULL);
    check(of_type(ST_I32, request_of(ST_TOPK, 1, COLS, 2)), &lanes, "lanes", ST_DATA_BITS, NULL); /* too long for blocks */
    check(of_type(ST_U16, request_of(ST_MIDK, 1, COLS, 70)), &lanes, "lanes", ST_DATA_BITS, NULL);
    check(of_type(ST_I64, request_of(ST_BOTTOMK, 1, 1 << 20, (1 << 18) + 9)), &lanes, "lanes", ST_DATA_BITS, NULL);
    st_rank_request unsorted = request_of(ST_BOTTOMK, 1, COLS, COLS / 7);
    unsorted.order = ST_UNSORTED;
    check(unsorted, &lanes, "lanes", ST_DATA_NARROW, NULL);
}

int main(void) {
    st_random_seed(&rng, 20261121);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rows_that_differ_in_the_last_bits),
        cmocka_unit_test(test_few_rows),
        cmocka_unit_test(test_short_rows_with_lengths),
        cmocka_unit_test(test_middle_of_a_long_row),
        cmocka_unit_test(test_middle_of_many_rows),
        cmocka_unit_test(test_first_of_a_long_row),
        cmocka_unit_test(test_more_than_a_leg),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
