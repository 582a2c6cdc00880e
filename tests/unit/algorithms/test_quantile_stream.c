/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_quantile_stream.c - streamed quantiles against st_quantiles and a sort, with so little memory that short inputs take several passes.
 */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/splitmix.h"
#include "rank/order.h"
#include "spiraltorch/parallel.h"
#include "spiraltorch/quantile_stream.h"
#include "spiraltorch/rank.h"

enum { LENGTH = 70000, MAX_COUNT = 40, CONTEXTS = 3 };

static st_context *contexts[CONTEXTS];
static uint64_t input[LENGTH];
static uint32_t remainders[LENGTH];

static int open_contexts(void **state) {
    static const char *const disabled[CONTEXTS] = {NULL, "avx512", "avx512,avx2"};
    (void)state;
    for (int i = 0; i < CONTEXTS; i++) {
        const st_context_options options = {
            .struct_size = sizeof options, .threads = 3 - i, .cpu_disable = disabled[i], .wgpu_library = "none"};
        assert_int_equal(st_context_create(&options, &contexts[i]), ST_OK);
    }
    return 0;
}

static int close_contexts(void **state) {
    (void)state;
    for (int i = 0; i < CONTEXTS; i++) st_context_destroy(contexts[i]);
    return 0;
}

static st_quantile_stream *open_stream(st_context *context, st_quantile_stream_options options) {
    st_quantile_stream *stream;
    options.struct_size = sizeof options;
    options.capacity = 1;
    assert_int_equal(st_quantile_stream_open(context, &options, &stream), ST_OK);
    return stream;
}

/* Pushes chunks of random sizes, which differ between passes. Returns the number of passes. */
static int run_passes(st_quantile_stream *stream, st_dtype dtype, const uint32_t *with, int64_t length, uint64_t *random) {
    int passes = 0;
    for (int32_t more = 1; more; passes++) {
        const int64_t max_chunk = st_draw_below(random, 2) ? 3000 : 4 * LENGTH;
        for (int64_t first = 0, count; first < length; first += count) {
            count = st_draw_below(random, max_chunk);
            if (count > length - first) count = length - first;
            const void *chunk = (const char *)input + first * st_dtype_size(dtype);
            assert_int_equal(st_quantile_stream_push(stream, chunk, with != NULL ? with + first : NULL, count), ST_OK);
        }
        assert_int_equal(st_quantile_stream_next(stream, &more), ST_OK);
    }
    return passes;
}

typedef enum pattern { RANDOM_BITS, RISING, SPECIALS, NEGATIVE_ZEROS, PATTERNS } pattern;

static void fill(st_dtype dtype, pattern kind, uint64_t *random) {
    const st_order order = st_order_of(dtype, 0, ST_NAN_GREATEST);
    const uint64_t sign = order.mask ^ order.mask >> 1,
                   specials[] = {0, sign, 0, sign, 1, sign | 1, order.mask, order.mask >> 1, order.infinity};
    for (size_t i = 0; i < LENGTH; i++) {
        uint64_t bits = st_random_bits(random);
        if (kind == RISING) bits = i;
        if (kind == SPECIALS) bits = specials[bits % 9];
        if (kind == NEGATIVE_ZEROS && bits % 4 != 0) bits = sign;
        const uint32_t word = (uint32_t)bits;
        const uint16_t half = (uint16_t)bits;
        const uint8_t byte = (uint8_t)bits;
        const void *const by_size[] = {[1] = &byte, [2] = &half, [4] = &word, [8] = &bits};
        memcpy((char *)input + i * order.bits / 8, by_size[order.bits / 8], order.bits / 8);
    }
}

static void test_the_bits_of_st_quantiles(void **state) {
    (void)state;
    uint64_t random = 1, expected[MAX_COUNT], values[MAX_COUNT];
    int max_passes = 0;
    for (int trial = 0; trial < 3 * PATTERNS * ST_U64; trial++) {
        const st_dtype dtype = ST_F32 + trial % ST_U64;
        const int64_t length = trial % 7 == 0 ? 1 + st_draw_below(&random, 2000) : LENGTH,
                      count = trial % 5 == 0 ? MAX_COUNT : 1 + trial % 4;
        double q[MAX_COUNT];
        for (int i = 0; i < count; i++) q[i] = (double)st_draw_below(&random, 21) / 20;
        if (count == MAX_COUNT) q[1] = q[0] * 0.9999;
        fill(dtype, (pattern)(trial / ST_U64 % PATTERNS), &random);
        st_quantile_request request;
        st_quantile_request_init(&request, 1, length, count);
        request.dtype = dtype;
        request.method = trial % 13;
        request.nan = ST_QUANTILE_NAN_OMITTED;
        assert_int_equal(st_quantiles(contexts[0], &request, input, q, expected), ST_OK);
        const st_quantile_stream_options options = {.dtype = dtype, .count = count, .q = q, .method = request.method, .nan = request.nan};
        st_quantile_stream *stream = open_stream(contexts[trial % CONTEXTS], options);
        const int passes = run_passes(stream, dtype, NULL, length, &random);
        if (passes > max_passes) max_passes = passes;
        if (st_dtype_size(dtype) == 1) assert_int_equal(passes, 1);
        assert_int_equal(st_quantile_stream_finish(stream, values, NULL, NULL, NULL), ST_OK);
        assert_memory_equal(values, expected, (size_t)(count * st_dtype_size(st_quantile_dtype(dtype, request.method))));
        st_quantile_stream_close(stream);
    }
    assert_in_range(max_passes, 3, 6);
}

static void choose_ranks(void *user, int64_t numbers, int64_t nans, int64_t *ranks) {
    (void)nans;
    ranks[0] = numbers - 1 + *(const int *)user;
    ranks[2] = numbers / 3;
    ranks[3] = numbers / 3 + 50;
}

static void assert_rank(const st_ranked_element *element, int64_t rank) {
    const double *values = (const double *)(const void *)input;
    double value;
    int64_t smaller = 0, equal = 0;
    memcpy(&value, &element->value, sizeof value);
    for (int i = 0; i < LENGTH; i++) {
        smaller += values[i] < value || (values[i] == value && remainders[i] < element->remainder);
        equal += values[i] == value && remainders[i] == element->remainder;
    }
    assert_true(element->rank == rank && element->smaller == smaller && element->equal == equal);
    assert_in_range(rank, smaller, smaller + equal - 1);
}

static void test_chosen_ranks_with_remainders(void **state) {
    (void)state;
    uint64_t random = 2;
    int excess = 0;
    for (int trial = 0; trial < 12; trial++) {
        int64_t numbers, nans;
        st_ranked_element found[4];
        for (int i = 0; i < LENGTH; i++) {
            const double value = i % 10 == 0 ? (double)NAN : (double)st_draw_below(&random, trial % 2 ? 3 : 20000);
            memcpy(&input[i], &value, sizeof value);
            remainders[i] = (i < LENGTH / 2) == (trial % 3 == 0) ? (uint32_t)st_draw_below(&random, trial < 6 ? 4 : 1000000) : 0;
        }
        st_quantile_stream *stream = open_stream(contexts[trial / 4], (st_quantile_stream_options){.dtype = ST_F64,
                                                                                                   .count = 2,
                                                                                                   .q = (const double[]){1, 0.1},
                                                                                                   .nan = ST_QUANTILE_NAN_OMITTED,
                                                                                                   .choose_ranks = choose_ranks,
                                                                                                   .user = &excess});
        run_passes(stream, ST_F64, remainders, LENGTH, &random);
        assert_int_equal(st_quantile_stream_finish(stream, input, NULL, NULL, NULL), ST_E_ARGUMENT);
        assert_int_equal(st_quantile_stream_finish(stream, NULL, found, &numbers, &nans), ST_OK);
        assert_true(nans == LENGTH / 10 && numbers == LENGTH - nans && found[1].rank == -1);
        assert_rank(&found[0], numbers - 1);
        assert_rank(&found[2], numbers / 3);
        assert_rank(&found[3], numbers / 3 + 50);
        st_quantile_stream_close(stream);
    }
}

/* The first chunk has no remainders, so it is counted by value. Later passes classify it, and must get the same checksum. */
static void test_bytes_with_late_remainders(void **state) {
    enum { PLAIN = 30000, EQUAL = 10000 };
    static const double middle = 0.5;
    (void)state;
    int8_t *bytes = (int8_t *)input;
    for (int i = 0; i < LENGTH; i++) {
        bytes[i] = (int8_t)(i < PLAIN - EQUAL ? -100 - i % 7 : -3);
        remainders[i] = i < PLAIN ? 0 : (uint32_t)(LENGTH - i);
    }
    st_quantile_stream *stream = open_stream(contexts[2], (st_quantile_stream_options){.dtype = ST_I8, .count = 1, .q = &middle});
    for (int32_t more = 1; more;) {
        assert_int_equal(st_quantile_stream_push(stream, bytes, NULL, PLAIN), ST_OK);
        assert_int_equal(st_quantile_stream_push(stream, bytes + PLAIN, remainders + PLAIN, LENGTH - PLAIN), ST_OK);
        assert_int_equal(st_quantile_stream_next(stream, &more), ST_OK);
    }
    st_ranked_element found[2];
    assert_int_equal(st_quantile_stream_finish(stream, NULL, found, NULL, NULL), ST_OK);
    assert_memory_equal(&found[0].value, &bytes[PLAIN], 1);
    assert_int_equal(found[0].remainder, LENGTH / 2 - PLAIN);
    assert_int_equal(found[0].smaller, LENGTH / 2 - 1);
    st_quantile_stream_close(stream);
}

static void test_no_result(void **state) {
    (void)state;
    const float row[] = {1, NAN};
    const double q = 0.5;
    int32_t more;
    for (int32_t nan = ST_QUANTILE_NAN_PROPAGATES; nan <= ST_QUANTILE_NAN_REFUSED; nan++) {
        const int is_omitted = nan == ST_QUANTILE_NAN_OMITTED, is_refused = nan == ST_QUANTILE_NAN_REFUSED;
        float value = 0;
        st_quantile_stream *stream =
            open_stream(contexts[0], (st_quantile_stream_options){.dtype = ST_F32, .count = 1, .q = &q, .nan = nan});
        assert_int_equal(st_quantile_stream_push(stream, row + is_omitted, NULL, 2 - is_omitted), ST_OK);
        assert_int_equal(st_quantile_stream_next(stream, &more), is_refused ? ST_E_NAN : ST_OK);
        assert_int_equal(st_quantile_stream_finish(stream, &value, NULL, NULL, NULL), is_refused ? ST_E_STATE : ST_OK);
        assert_true(!more && (is_refused || isnan(value)));
        assert_int_equal(st_quantile_stream_push(stream, row, NULL, 1), ST_E_STATE);
        st_quantile_stream_close(stream);
    }
}

static void test_changes_between_passes(void **state) {
    (void)state;
    uint64_t random = 3;
    int32_t more;
    for (int change = 0; change < 3; change++) {
        fill(ST_U64, RISING, &random);
        memset(remainders, 0, sizeof remainders);
        st_quantile_stream *stream =
            open_stream(contexts[0], (st_quantile_stream_options){.dtype = ST_U64, .count = 1, .q = &(double){0.5}});
        assert_int_equal(st_quantile_stream_push(stream, input, NULL, LENGTH), ST_OK);
        assert_int_equal(st_quantile_stream_next(stream, &more), ST_OK);
        assert_int_equal(st_quantile_stream_finish(stream, NULL, NULL, NULL, NULL), ST_E_STATE);
        input[5] += change == 0; /* the sum stays */
        input[9] -= change == 0;
        remainders[0] = change == 1;
        assert_int_equal(st_quantile_stream_push(stream, input, remainders, LENGTH - (change == 2)), ST_OK);
        assert_int_equal(st_quantile_stream_next(stream, &more), ST_E_STATE);
        assert_non_null(strstr(st_last_message(), "changed"));
        st_quantile_stream_close(stream);
    }
}

static int32_t always_stop(void *user) {
    (void)user;
    return 1;
}

/* The stops callback is first due after a tenth of a second. */
static void choose_slowly(void *user, int64_t numbers, int64_t nans, int64_t *ranks) {
    for (const int64_t end = st_clock_coarse_ns() + 110000000; st_clock_coarse_ns() < end;) continue;
    choose_ranks(user, numbers, nans, ranks);
}

static void test_the_end_of_a_pass_can_be_stopped(void **state) {
    (void)state;
    const st_context_options options = {.struct_size = sizeof options, .threads = 1, .wgpu_library = "none", .stops = always_stop};
    st_context *context;
    int32_t more;
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    const st_quantile_stream_options slow = {
        .dtype = ST_U64, .count = 2, .q = (const double[]){0.3, 1}, .choose_ranks = choose_slowly, .user = &(int){0}};
    st_quantile_stream *stream = open_stream(context, slow);
    assert_int_equal(st_quantile_stream_push(stream, input, NULL, 1000), ST_OK);
    assert_int_equal(st_quantile_stream_next(stream, &more), ST_E_STATE);
    assert_non_null(strstr(st_last_message(), "stopped"));
    st_quantile_stream_close(stream);
    st_context_destroy(context);
}

static void test_invalid_arguments(void **state) {
    (void)state;
    const double q[] = {0.5, 0.5, NAN};
    const uint32_t size = sizeof(st_quantile_stream_options);
    const st_quantile_stream_options invalid[] = {
        {.struct_size = 1, .dtype = ST_F32},
        {.struct_size = size},
        {.struct_size = size, .dtype = ST_F32, .count = -1},
        {.struct_size = size, .dtype = ST_F32, .count = 1},
        {.struct_size = size, .dtype = ST_F32, .count = 3, .q = q},
        {.struct_size = size, .dtype = ST_F32, .method = 99},
        {.struct_size = size, .dtype = ST_F32, .nan = 3},
        {.struct_size = size, .dtype = ST_F32, .capacity = -1},
    };
    st_quantile_stream *stream;
    int32_t more;
    int excess = 1;
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++)
        assert_int_equal(st_quantile_stream_open(contexts[0], &invalid[i], &stream), ST_E_ARGUMENT);
    assert_int_equal(st_quantile_stream_finish(NULL, NULL, NULL, NULL, NULL), ST_E_ARGUMENT);
    stream = open_stream(contexts[0],
                         (st_quantile_stream_options){.dtype = ST_U8, .count = 2, .q = q, .choose_ranks = choose_ranks, .user = &excess});
    assert_int_equal(st_quantile_stream_push(stream, NULL, NULL, 1), ST_E_ARGUMENT);
    assert_int_equal(st_quantile_stream_push(stream, input, NULL, -1), ST_E_ARGUMENT);
    assert_int_equal(st_quantile_stream_push(stream, input, NULL, 100), ST_OK);
    assert_int_equal(st_quantile_stream_next(stream, NULL), ST_E_ARGUMENT);
    assert_int_equal(st_quantile_stream_next(stream, &more), ST_E_ARGUMENT);
    st_quantile_stream_close(stream);
}

/* Each task streams the first 1000 * i + 1 elements. */
static void stream_a_median(void *medians, int64_t i) {
    const st_quantile_stream_options options = {.struct_size = sizeof options, .dtype = ST_U64, .count = 1, .q = &(double){0.5}};
    st_quantile_stream *stream;
    int32_t more;
    if (st_quantile_stream_open(contexts[0], &options, &stream) == ST_OK &&
        st_quantile_stream_push(stream, input, NULL, 1000 * i + 1) == ST_OK && st_quantile_stream_next(stream, &more) == ST_OK)
        (void)st_quantile_stream_finish(stream, (double *)medians + i, NULL, NULL, NULL);
    st_quantile_stream_close(stream);
}

static void test_streams_in_parallel_tasks(void **state) {
    (void)state;
    enum { TASKS = LENGTH / 1000 };
    double medians[TASKS] = {-1};
    fill(ST_U64, RISING, &(uint64_t){0});
    assert_int_equal(st_parallel_for(contexts[0], TASKS, stream_a_median, medians), ST_OK);
    for (int i = 0; i < TASKS; i++) assert_true(medians[i] == 500.0 * i);
    assert_int_equal(st_parallel_for(contexts[0], -1, stream_a_median, medians), ST_E_ARGUMENT);
    assert_int_equal(st_parallel_for(contexts[0], 1, NULL, medians), ST_E_ARGUMENT);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_bits_of_st_quantiles),   cmocka_unit_test(test_chosen_ranks_with_remainders),
        cmocka_unit_test(test_bytes_with_late_remainders), cmocka_unit_test(test_no_result),
        cmocka_unit_test(test_changes_between_passes),     cmocka_unit_test(test_the_end_of_a_pass_can_be_stopped),
        cmocka_unit_test(test_invalid_arguments),          cmocka_unit_test(test_streams_in_parallel_tasks),
    };
    return cmocka_run_group_tests(tests, open_contexts, close_contexts);
}
