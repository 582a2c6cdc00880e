/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_groups.c - groups.h: each group has the answer that it has as the one row of a call, whatever lies beside it. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "failing_host.h"
#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

enum { MOST_GROUPS = 300, MOST_WIDTH = 80, LONG = 300000, MOST_ELEMENTS = LONG + MOST_GROUPS * 1200 };

static st_context *open_context(const st_host *host, int32_t threads) {
    st_context *context = NULL;
    const st_context_options options = {
        .struct_size = sizeof options, .threads = threads, .host = host, .heuristics = ST_HEURISTICS_NONE, .wgpu_library = "none"};
    return st_context_create(&options, &context) == ST_OK ? context : NULL;
}

static st_random random_numbers;

static int64_t below(int64_t end) { return (int64_t)st_random_below(&random_numbers, (uint64_t)end); }

/* Mostly short ones, many of them empty. is_long: one in the middle is worked on by all threads. */
static int64_t make_offsets(int64_t groups, int is_long, int64_t *offsets) {
    static const int64_t lengths[] = {1, 2, 4, 20, 70, 1200};
    offsets[0] = below(3);
    for (int64_t i = 0; i < groups; i++)
        offsets[i + 1] = offsets[i] + (is_long && i == groups / 2 ? LONG : below(lengths[below(sizeof lengths / sizeof lengths[0])]));
    return offsets[groups];
}

static void test_the_example(void **state) {
    (void)state;
    const float elements[] = {5, 2, 9, 4, 7};
    const int64_t offsets[] = {0, 3, 3, 5};
    const double half = 0.5;
    float values[3][2], medians[3];
    int64_t indices[3][2];
    st_rank_request request;
    st_quantile_request quantile;
    st_context *context = open_context(NULL, 2);
    st_rank_request_init(&request, ST_TOPK, 3, 0, 2);
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = elements, .values = values, .indices = indices};
    assert_int_equal(st_group_rank(context, &request, offsets, &buffers), ST_OK);
    assert_memory_equal(values, ((float[]){9, 5, 0, 0, 7, 4}), sizeof values);
    assert_memory_equal(indices, ((int64_t[]){2, 0, -1, -1, 1, 0}), sizeof indices);
    st_quantile_request_init(&quantile, 3, 0, 1);
    assert_int_equal(st_group_quantiles(context, &quantile, offsets, elements, &half, medians), ST_OK);
    assert_true(medians[0] == 5 && isnan(medians[1]) && medians[2] == 5.5F);
    assert_int_equal(st_quantile(context, ST_F32, elements, 1, 5, 0.5, medians), ST_OK);
    assert_true(medians[0] == 5);
    st_context_destroy(context);
}

/* One group by st_rank; what it has too few elements for stays as `right` was. */
static void rank_alone(st_context *context, const st_rank_request *request, const char *input, int64_t length, char *values,
                       char *indices) {
    st_rank_request one = *request;
    one.rows = 1;
    one.cols = length;
    one.k = request->k < length ? request->k : length;
    one.lo = request->lo < length ? request->lo : length;
    one.hi = request->hi < length ? request->hi : length;
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .values = values, .indices = indices};
    assert_int_equal(st_rank(context, &one, &buffers), ST_OK);
}

static void check_ranking(st_context *context, const char *input, int64_t groups, const int64_t *offsets) {
    static char values[MOST_GROUPS * MOST_WIDTH * 8], right[MOST_GROUPS * MOST_WIDTH * 8];
    static char indices[MOST_GROUPS * MOST_WIDTH * 8], places[MOST_GROUPS * MOST_WIDTH * 8];
    st_rank_request request;
    st_rank_request_init(&request, (int32_t)(ST_TOPK + below(4)), groups, 0, below(below(2) == 0 ? 5 : MOST_WIDTH + 1));
    request.dtype = (st_dtype)(ST_F32 + below(ST_U64));
    request.index_dtype = below(2) == 0 ? ST_I32 : ST_I64;
    request.nan_rule = (int32_t)below(3);
    request.order = (int32_t)below(2);
    request.descending = (int32_t)below(2);
    request.col_stride = 1 + below(2);
    if (request.kind == ST_WINDOW) request.lo = below(request.hi + 1);
    const int64_t size = st_dtype_size(request.dtype), index_size = st_dtype_size(request.index_dtype);
    const int64_t width = request.kind == ST_WINDOW ? request.hi - request.lo : request.k;
    memset(right, 0, sizeof right);
    memset(places, 0xff, sizeof places);
    for (int64_t i = 0; i < groups; i++)
        rank_alone(context, &request, input + offsets[i] * request.col_stride * size, offsets[i + 1] - offsets[i], right + i * width * size,
                   places + i * width * index_size);
    memset(values, 1, sizeof values);
    memset(indices, 1, sizeof indices);
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .values = values, .indices = indices};
    assert_int_equal(st_group_rank(context, &request, offsets, &buffers), ST_OK);
    assert_memory_equal(values, right, (size_t)(groups * width * size));
    assert_memory_equal(indices, places, (size_t)(groups * width * index_size));
}

static void check_quantiles(st_context *context, const char *input, int64_t groups, const int64_t *offsets) {
    enum { MOST = 130 }; /* batches take up to 128 quantiles */
    static char values[MOST_GROUPS * MOST * 8], right[MOST_GROUPS * MOST * 8];
    double q[MOST];
    st_quantile_request request, one;
    st_quantile_request_init(&request, groups, 0, below(50) == 0 ? MOST - below(4) : below(6));
    for (int64_t i = 0; i < request.count; i++) q[i] = (double)below(9) / 8;
    request.dtype = (st_dtype)(ST_F32 + below(ST_U64));
    request.method = (int32_t)below(ST_QUANTILE_NORMAL_UNBIASED + 1);
    request.nan = (int32_t)below(2);
    request.threads = groups % 2 == 0 ? 0 : INT32_MAX; /* both mean as many as the context has */
    request.value_stride = groups;
    request.value_row_stride = 1;
    const st_dtype result = st_quantile_dtype(request.dtype, request.method);
    const int64_t size = st_dtype_size(request.dtype), result_size = st_dtype_size(result);
    const float nan = NAN;
    for (int64_t i = 0; i < groups; i++) {
        one = request;
        one.rows = 1;
        one.cols = one.row_stride = offsets[i + 1] - offsets[i];
        char *to = right + i * result_size;
        if (one.cols > 0) assert_int_equal(st_quantiles(context, &one, input + offsets[i] * size, q, to), ST_OK);
        for (int64_t j = 0; j < request.count && one.cols == 0; j++) {
            memset(to + j * groups * result_size, 0, (size_t)result_size);
            if (result <= ST_BF16)
                assert_int_equal(st_quantile_between(ST_F32, &nan, &nan, 0, result, to + j * groups * result_size), ST_OK);
        }
    }
    assert_int_equal(st_group_quantiles(context, &request, offsets, input, q, values), ST_OK);
    assert_memory_equal(values, right, (size_t)(groups * request.count * result_size));
}

static void test_as_one_row_each(void **state) {
    (void)state;
    enum { ROUNDS = 130 };
    static int64_t offsets[MOST_GROUPS + 1];
    char *input = malloc((size_t)2 * MOST_ELEMENTS * 8);
    assert_non_null(input);
    st_random_seed(&random_numbers, 1);
    for (int32_t threads = 1; threads <= 3; threads += 2) {
        st_context *context = open_context(NULL, threads);
        for (int round = 0; round < ROUNDS; round++) {
            const int64_t groups = 1 + below(MOST_GROUPS), bytes = 2 * make_offsets(groups, round % 50 == 49, offsets) * 8;
            /* Few different bytes: ties, both zeros, NaNs of several kinds. */
            static const unsigned char some[] = {0, 0, 0, 0x80, 0x7f, 0xff, 0x3f, 0xbf, 0xc0, 1};
            for (int64_t i = 0; i < bytes; i++) input[i] = (char)(round % 2 == 0 ? below(256) : some[below(sizeof some)]);
            check_ranking(context, input, groups, offsets);
            check_quantiles(context, input, groups, offsets);
        }
        st_context_destroy(context);
    }
    free(input);
}

/* Enough groups of similar lengths to be batched, with an empty and a longer one among them. */
static void test_batches_of_similar_lengths(void **state) {
    (void)state;
    static const int64_t lengths[] = {1, 4, 14, 30, 60, 125, 500, 1020};
    static const unsigned char bytes[] = {0, 0, 0, 0x80, 0x7f, 0xff, 0xff, 0xf0, 0xfc, 0x7c};
    static int64_t offsets[MOST_GROUPS + 1];
    static char input[2 * MOST_ELEMENTS * 8];
    st_random_seed(&random_numbers, 2);
    st_context *context = open_context(NULL, 3);
    for (int round = 0; round < 24; round++) {
        for (int64_t i = 0; i < MOST_GROUPS; i++)
            offsets[i + 1] = offsets[i] + (i == 7 ? 0 : i == 9 ? 1500 : lengths[round % 8] + below(8));
        for (int64_t i = 0; i < 2 * offsets[MOST_GROUPS] * 8; i++) /* the last rounds have only the elements that padding uses */
            input[i] = (char)(round < 8 ? below(256) : round < 16 ? bytes[below(sizeof bytes)] : 0xff * (round % 2));
        for (int call = 0; call < 6; call++) {
            check_ranking(context, input, MOST_GROUPS, offsets);
            check_quantiles(context, input, MOST_GROUPS, offsets);
        }
    }
    st_context_destroy(context);
}

static void refused(st_status status, st_status wanted, const char *text) {
    assert_int_equal(status, wanted);
    if (strstr(st_last_message(), text) == NULL) fail_msg("\"%s\" does not say \"%s\"", st_last_message(), text);
}

static void test_refusals(void **state) {
    (void)state;
    float elements[] = {5, 2, 9, NAN, 7}, values[6];
    int64_t indices[6], falling[] = {0, 3, 2, 5}, negative[] = {-1, 3, 3, 5}, right[6] = {0, 3, 3, 5};
    const double half = 0.5, wrong = 1.5;
    st_rank_request request;
    st_quantile_request quantile;
    st_context *context = open_context(NULL, 1);
    st_rank_request_init(&request, ST_TOPK, 3, 0, 2);
    st_quantile_request_init(&quantile, 3, 0, 1);
    st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = elements, .values = values, .indices = indices};
    refused(st_group_rank(context, NULL, right, &buffers), ST_E_ARGUMENT, "request");
    refused(st_group_rank(context, &request, NULL, &buffers), ST_E_ARGUMENT, "offsets");
    refused(st_group_rank(context, &request, falling, &buffers), ST_E_ARGUMENT, "offsets[2] is 2");
    refused(st_group_rank(context, &request, negative, &buffers), ST_E_ARGUMENT, "offsets[0] is -1");
    refused(st_group_rank(context, &request, right, NULL), ST_E_ARGUMENT, "buffers");
    refused(st_group_quantiles(context, &quantile, falling, elements, &half, values), ST_E_ARGUMENT, "offsets[2] is 2");
    refused(st_group_quantiles(context, &quantile, right, elements, &wrong, values), ST_E_ARGUMENT, "q[0] is 1.5");
    refused(st_group_quantiles(context, NULL, right, elements, &half, values), ST_E_ARGUMENT, "request");
    buffers.row_list = right;
    refused(st_group_rank(context, &request, right, &buffers), ST_E_ARGUMENT, "row_list");
    buffers.row_list = NULL;
    buffers.indices = right;
    refused(st_group_rank(context, &request, right, &buffers), ST_E_ARGUMENT, "indices overlaps offsets");
    buffers.indices = indices;
    request.nan_rule = ST_NAN_ERROR;
    quantile.nan = ST_QUANTILE_NAN_REFUSED;
    refused(st_group_rank(context, &request, right, &buffers), ST_E_NAN, "group 2, element 0");
    refused(st_group_quantiles(context, &quantile, right, elements, &half, values), ST_E_NAN, "group 2, element 0");
    request.rows = -1;
    refused(st_group_rank(context, &request, right, &buffers), ST_E_ARGUMENT, "rows is -1");
    request.rows = 0;
    assert_int_equal(st_group_rank(context, &request, NULL, &buffers), ST_OK);
    quantile.rows = 0;
    assert_int_equal(st_group_quantiles(context, &quantile, NULL, NULL, NULL, NULL), ST_OK);
    request.rows = quantile.rows = 3; /* nothing else is read of a request of an unknown size */
    request.struct_size = quantile.struct_size = 4;
    refused(st_group_rank(context, &request, NULL, &buffers), ST_E_ARGUMENT, "struct_size");
    refused(st_group_quantiles(context, &quantile, NULL, elements, &half, values), ST_E_ARGUMENT, "struct_size");
    st_context_destroy(context);
}

/* Groups are searched for NaN in parts. NaNs outside them do not count, and neither do integers with the same bits. */
static void test_the_first_nan_is_named(void **state) {
    (void)state;
    static float elements[LONG];
    const int64_t offsets[] = {1, 70000, 70000, 140000, LONG - 1}, empty[] = {0, 0, 0, 0, 0};
    static const struct {
        int64_t at;
        const char *name;
    } nans[] = {{LONG - 2, "group 3, element 159998 "},
                {70000, "group 2, element 0 "},
                {69999, "group 0, element 69998 "},
                {1, "group 0, element 0 "}};
    int64_t indices[4];
    st_rank_request request;
    st_context *context = open_context(NULL, 1);
    st_rank_request_init(&request, ST_TOPK, 4, 0, 1);
    request.nan_rule = ST_NAN_ERROR;
    request.outputs = ST_OUT_INDICES;
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = elements, .indices = indices};
    elements[0] = elements[LONG - 1] = NAN;
    assert_int_equal(st_group_rank(context, &request, empty, &buffers), ST_OK);
    assert_int_equal(st_group_rank(context, &request, offsets, &buffers), ST_OK);
    assert_memory_equal(indices, ((int64_t[]){0, -1, 0, 0}), sizeof indices);
    for (size_t i = 0; i < sizeof nans / sizeof *nans; i++) {
        elements[nans[i].at] = NAN;
        refused(st_group_rank(context, &request, offsets, &buffers), ST_E_NAN, nans[i].name);
    }
    request.dtype = ST_U32;
    assert_int_equal(st_group_rank(context, &request, offsets, &buffers), ST_OK);
    assert_memory_equal(indices, ((int64_t[]){0, -1, 0, 159998}), sizeof indices);
    st_context_destroy(context);
}

/* Groups that are all empty need no input. */
static void test_nothing_at_all(void **state) {
    (void)state;
    const int64_t offsets[] = {0, 0, 0};
    const double half = 0.5;
    int64_t indices[] = {7, 7};
    int32_t least[] = {7, 7};
    st_rank_request request;
    st_quantile_request quantile;
    st_context *context = open_context(NULL, 2);
    st_rank_request_init(&request, ST_MIDK, 2, 0, 1);
    request.outputs = ST_OUT_INDICES;
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .indices = indices};
    assert_int_equal(st_group_rank(context, &request, offsets, &buffers), ST_OK);
    assert_true(indices[0] == -1 && indices[1] == -1);
    st_quantile_request_init(&quantile, 2, 0, 1);
    quantile.dtype = ST_I32;
    quantile.method = ST_QUANTILE_LOWER;
    assert_int_equal(st_group_quantiles(context, &quantile, offsets, NULL, &half, least), ST_OK);
    assert_true(least[0] == 0 && least[1] == 0);
    st_context_destroy(context);
}

static void test_failing_memory(void **state) {
    (void)state;
    enum { GROUPS = 100 };
    static float elements[LONG + 6 * GROUPS], values[GROUPS];
    int64_t offsets[GROUPS + 1] = {0, 4, 4, LONG + 4};
    for (int i = 3; i < GROUPS; i++) offsets[i + 1] = offsets[i] + 6; /* enough for a batch */
    const double half = 0.5;
    for (int64_t fail_at = 1, failed = 1; failed; fail_at++) {
        st_failing_host failing;
        st_rank_request request;
        st_quantile_request quantile;
        st_failing_host_open(&failing, fail_at);
        st_context *context = open_context(&failing.host, 2);
        st_rank_request_init(&request, ST_TOPK, GROUPS, 0, 1);
        request.outputs = ST_OUT_VALUES;
        st_quantile_request_init(&quantile, GROUPS, 0, 1);
        const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = elements, .values = values};
        if (context != NULL) {
            const st_status ranked = st_group_rank(context, &request, offsets, &buffers);
            const st_status answered = st_group_quantiles(context, &quantile, offsets, elements, &half, values);
            assert_true((ranked == ST_OK || ranked == ST_E_MEMORY) && (answered == ST_OK || answered == ST_E_MEMORY));
            assert_true(failing.failures > 0 || (ranked == ST_OK && answered == ST_OK));
        }
        st_context_destroy(context);
        failed = failing.failures > 0;
        assert_true(st_failing_host_close(&failing));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_example),
                                       cmocka_unit_test(test_as_one_row_each),
                                       cmocka_unit_test(test_refusals),
                                       cmocka_unit_test(test_nothing_at_all),
                                       cmocka_unit_test(test_failing_memory),
                                       cmocka_unit_test(test_batches_of_similar_lengths),
                                       cmocka_unit_test(test_the_first_nan_is_named)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
