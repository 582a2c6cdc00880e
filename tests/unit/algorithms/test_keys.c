/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_keys.c - keys.h: keyed calls against grouped calls on a sorted copy. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "dirty_host.h"
#include "failing_host.h"
#include "random_elements.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "spiraltorch/spiraltorch.h"

static st_random generator;

static int64_t below(int64_t end) { return (int64_t)st_random_below(&generator, (uint64_t)end); }

static st_context *open_context(const st_host *host) {
    st_context *context = NULL;
    const st_context_options options = {
        .struct_size = sizeof options, .threads = 2, .host = host, .heuristics = ST_HEURISTICS_NONE, .wgpu_library = "none"};
    return st_context_create(&options, &context) == ST_OK ? context : NULL;
}

static void expect_error(st_status status, st_status expected, const char *text) {
    assert_int_equal(status, expected);
    if (strstr(st_last_message(), text) == NULL) fail_msg("\"%s\" does not contain \"%s\"", st_last_message(), text);
}

static int is_null(const uint8_t *validity, int64_t bit) { return (validity[bit / 8] >> bit % 8 & 1) == 0; }

/* ---- Keyed calls ---- */

enum { ROWS = 3000, MAX_GROUPS = 200, MAX_WIDTH = 40, CHUNKS = 3, MAX_Q = 4, OUTPUTS = MAX_GROUPS * MAX_WIDTH };

/* Keyed input, and the same numbers as doubles in group order, with NaN for nulls. */
typedef struct table {
    st_dtype dtype;
    int64_t groups, chunk_count, offsets[MAX_GROUPS + 1], rows[ROWS];
    int32_t codes[ROWS];
    double numbers[ROWS], sorted[ROWS];
    uint64_t storage[2 * ROWS];
    uint64_t first_chunk[2 * ROWS]; /* a copy that the other chunks do not follow */
    uint8_t validity[ROWS / 8 + 1];
    st_chunk chunks[CHUNKS];
} table;

/* Returns a value that orders like the element. The extremes of an integer dtype become -100 and 100. */
static double number_of(st_dtype dtype, const void *element) {
    double number;
    assert_int_equal(st_quantile_between(dtype, element, element, 0, ST_F64, &number), ST_OK);
    return dtype <= ST_BF16 ? number : fmax(fmin(number, 100), -100);
}

static void make_element(st_dtype dtype, char *element) {
    static const double floats[] = {NAN, -NAN, INFINITY, -INFINITY, 0.0, -0.0, 0.0, -0.0, 1, -1, 2.5, -7};
    const int64_t size = st_dtype_size(dtype);
    const uint64_t top = (uint64_t)1 << (8 * size - 1), integers[] = {0, 1, 2, 3, UINT64_MAX, dtype % 2 == ST_I8 % 2 ? top : 0, 5};
    const uint64_t integer = below(8) == 0 && dtype % 2 == ST_I8 % 2 ? top - 1 : integers[below(7)];
    const double number = below(4) == 0 ? (double)below(50) - 25 : floats[below(12)];
    if (dtype > ST_BF16)
        memcpy(element, &integer, (size_t)size); /* little-endian */
    else
        assert_int_equal(st_quantile_between(ST_F64, &number, &number, 0, dtype, element), ST_OK);
}

/* Skewed codes, or ascending ones. Those may start with skipped rows, and may have one row out of order. */
static void make_codes(table *made) {
    const int64_t is_sorted = below(2), first = below(2) - 1;
    for (int64_t row = 0; row < ROWS; row++)
        made->codes[row] = (int32_t)(is_sorted ? first + row * (made->groups - first) / ROWS : below(1 + below(made->groups + 1)) - 1);
    if (below(3) == 0) made->codes[below(2) == 0 ? ROWS - 1 : below(ROWS)] = (int32_t)below(2) - 1;
}

static void make_table(table *made) {
    const st_dtype dtype = made->dtype = (st_dtype)(ST_F32 + below(ST_U64));
    const int64_t size = st_dtype_size(dtype), stride = 1 + (below(3) == 0), cut = below(2) == 0 ? ROWS : below(ROWS);
    const int64_t ends[] = {0, cut, cut, ROWS};
    const int64_t null_odds = below(2) == 0 ? 0 : 2 + below(below(3) == 0 ? ROWS : 100);
    const int64_t nulls_end = below(3) == 0 ? cut : ROWS; /* later chunks have no bitmap */
    const int64_t leading_nulls = null_odds != 0 && below(3) == 0 ? below(ROWS) : 0;
    made->groups = 1 + below(below(2) == 0 ? 4 : MAX_GROUPS);
    memset(made->validity, 0, sizeof made->validity);
    for (int64_t row = 0; row < ROWS; row++) {
        char *element = (char *)made->storage + row * stride * size;
        const int is_valid = null_odds == 0 || row >= nulls_end || (row >= leading_nulls && below(null_odds) != 0);
        make_element(dtype, element);
        made->validity[row / 8] |= (uint8_t)(is_valid << row % 8);
        made->numbers[row] = is_valid ? number_of(dtype, element) : (double)NAN;
    }
    make_codes(made);
    made->chunk_count = cut == ROWS ? 1 : CHUNKS;
    for (int i = 0; i < CHUNKS; i++)
        made->chunks[i] = (st_chunk){(char *)made->storage + ends[i] * stride * size, ends[i + 1] - ends[i], stride,
                                     null_odds != 0 && ends[i] < nulls_end ? made->validity : NULL, ends[i]};
    memset(made->first_chunk, 0, sizeof made->first_chunk);
    made->chunks[0].data = memcpy(made->first_chunk, made->storage, (size_t)(cut * stride * size));
    for (int64_t group = 0, at = 0; group < made->groups; made->offsets[++group] = at) {
        for (int64_t row = 0; row < ROWS; row++) {
            if (made->codes[row] != group) continue;
            made->rows[at] = row;
            made->sorted[at++] = made->numbers[row];
        }
    }
}

static void check_rank(st_context *context, const table *input) {
    static int64_t indices[OUTPUTS], expected[OUTPUTS];
    static uint64_t values[OUTPUTS];
    st_rank_request request;
    st_rank_request_init(&request, (int32_t)(ST_TOPK + below(4)), input->groups, 0, below(below(2) == 0 ? 7 : MAX_WIDTH + 1));
    request.nan_rule = (int32_t)below(3);
    request.order = (int32_t)below(2);
    request.descending = (int32_t)below(2);
    request.dtype = ST_F64;
    request.outputs = ST_OUT_INDICES;
    if (request.kind == ST_WINDOW) request.lo = below(request.hi + 1);
    const int64_t width = request.kind == ST_WINDOW ? request.hi - request.lo : request.k, size = st_dtype_size(input->dtype);
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input->sorted, .indices = expected};
    assert_int_equal(st_group_rank(context, &request, input->offsets, &buffers), ST_OK);
    request.dtype = input->dtype;
    assert_int_equal(st_keyed_rank(context, &request, input->chunks, input->chunk_count, input->codes, values, indices), ST_OK);
    for (int64_t i = 0; i < input->groups * width; i++) {
        const int64_t row = expected[i] < 0 ? -1 : input->rows[input->offsets[i / width] + expected[i]];
        const char *value = (const char *)values + i * size;
        assert_int_equal(indices[i], row);
        if (row >= 0 && !is_null(input->validity, row))
            assert_memory_equal(value, (const char *)input->storage + row * input->chunks->stride * size, (size_t)size);
        else if (row >= 0 && input->dtype <= ST_BF16)
            assert_true(isnan(number_of(input->dtype, value)));
        else
            assert_memory_equal(value, &(uint64_t){0}, (size_t)size);
    }
}

static void check_quantiles(st_context *context, const table *input) {
    static const int32_t methods[] = {ST_QUANTILE_LOWER, ST_QUANTILE_HIGHER, ST_QUANTILE_NEAREST, ST_QUANTILE_INVERTED_CDF};
    static int64_t indices[MAX_GROUPS * MAX_Q];
    static uint64_t values[MAX_GROUPS * MAX_Q];
    static double expected[MAX_GROUPS * MAX_Q];
    double q[MAX_Q];
    st_quantile_request request;
    st_quantile_request_init(&request, input->groups, 0, below(MAX_Q + 1));
    for (int i = 0; i < MAX_Q; i++) q[i] = (double)below(9) / 8;
    request.method = methods[below(4)];
    request.nan = below(4) == 0 ? ST_QUANTILE_NAN_PROPAGATES : ST_QUANTILE_NAN_OMITTED;
    request.dtype = ST_F64;
    assert_int_equal(st_group_quantiles(context, &request, input->offsets, input->sorted, q, expected), ST_OK);
    request.dtype = input->dtype;
    assert_int_equal(st_keyed_quantiles(context, &request, input->chunks, input->chunk_count, input->codes, q, values, indices), ST_OK);
    for (int64_t i = 0; i < input->groups * request.count; i++) {
        const double value = number_of(input->dtype, (const char *)values + i * st_dtype_size(input->dtype));
        int64_t at = input->offsets[i / request.count];
        while (!isnan(expected[i]) && input->sorted[at] != expected[i]) at++;
        assert_int_equal(indices[i], isnan(expected[i]) ? -1 : input->rows[at]);
        assert_true(!isnan(expected[i]) ? value == expected[i] : input->dtype <= ST_BF16 ? isnan(value) : value == 0);
    }
}

/* Infinities and skipped rows are no error. */
static void check_refusal(st_context *context, const table *input) {
    static uint64_t values[MAX_GROUPS];
    char words[32];
    int64_t row = 0;
    st_quantile_request request;
    st_quantile_request_init(&request, input->groups, 0, 1);
    request.dtype = input->dtype;
    request.nan = ST_QUANTILE_NAN_REFUSED;
    while (row < ROWS && (input->codes[row] < 0 || !isnan(input->numbers[row]))) row++;
    (void)snprintf(words, sizeof words, "row %d is", (int)row);
    const st_status status =
        st_keyed_quantiles(context, &request, input->chunks, input->chunk_count, input->codes, &(double){0}, values, NULL);
    expect_error(status, row < ROWS ? ST_E_NAN : ST_OK, row < ROWS ? words : "");
}

static void test_keyed_calls_match_grouped_calls(void **state) {
    (void)state;
    static table input;
    st_random_seed(&generator, 3);
    st_context *context = open_context(&st_dirty_host);
    for (int round = 0; round < 200; round++) {
        make_table(&input);
        for (int call = 0; call < 4; call++) check_rank(context, &input);
        check_quantiles(context, &input);
        check_refusal(context, &input);
    }
    st_context_destroy(context);
}

/* ---- Long tables in orders that would keep the heaps busy ---- */

enum { LONG_ROWS = 40000, LONG_GROUPS = 15, LONG_CHUNKS = 5, MAX_K = 40 };

typedef enum shape {
    ASCENDING,
    DESCENDING,
    RISE_AND_FALL,
    OPPOSITE_TRENDS,
    LATE_RISE,
    RISE_THEN_TIES,
    PEAK_PER_GROUP,
    RISE_WITH_GAPS,
    SHAPES
} shape;

typedef struct long_table {
    st_dtype dtype;
    int64_t groups, phase;
    int32_t codes[LONG_ROWS];
    double numbers[LONG_ROWS]; /* NaN for a null */
    uint64_t storage[LONG_ROWS];
    uint8_t validity[LONG_ROWS / 8];
    st_chunk chunks[LONG_CHUNKS];
} long_table;

static int64_t height_at(shape kind, const long_table *of, int64_t row, int64_t group) {
    const int64_t length = LONG_ROWS / of->groups;
    switch (kind) {
        case ASCENDING: return row;
        case DESCENDING: return -row;
        case RISE_AND_FALL: return -llabs(row - LONG_ROWS / 2);
        case OPPOSITE_TRENDS: return group % 2 == 0 ? row : -row;
        case LATE_RISE: return row < LONG_ROWS / 2 ? below(1000) : row;
        case RISE_THEN_TIES: return row < LONG_ROWS / 4 ? row - LONG_ROWS / 4 : 0;
        case PEAK_PER_GROUP: return -llabs(row % length - length / 2);
        default: return row > LONG_ROWS - 3000 || (row > 3000 && (row + of->phase) % 1024 < 320) ? -row : row;
    }
}

/* Dividing by `step` makes ties. For int32, height 0 is the best value there is. One in missing_odds is NaN or null, unless that is 0. */
static void make_long_table(long_table *made, shape kind, int64_t sign, int64_t step, int64_t missing_odds) {
    const int64_t size = st_dtype_size(made->dtype);
    const int is_contiguous = kind == PEAK_PER_GROUP || below(4) == 0, is_float = st_dtype_is_float(made->dtype);
    memset(made->validity, 0, sizeof made->validity);
    for (int64_t row = 0; row < LONG_ROWS; row++) {
        const int64_t group = is_contiguous ? row / (LONG_ROWS / made->groups) : below(made->groups + 1);
        const int64_t height = height_at(kind, made, row, group) / step;
        const int64_t peak = sign > 0 ? INT32_MAX : INT32_MIN;
        const int64_t integer = sign * height + (made->dtype == ST_I32 && height <= 0 ? peak : 0);
        const int is_missing = missing_odds != 0 && below(missing_odds) == 0;
        const double number = integer == 0 && below(2) == 0 ? -0.0 : (double)integer;
        char *element = (char *)made->storage + row * size;
        made->codes[row] = group < made->groups ? (int32_t)group : -1;
        made->numbers[row] = is_missing ? (double)NAN : number;
        made->validity[row / 8] |= (uint8_t)(!is_missing << row % 8);
        if (is_float)
            st_element_store(made->dtype, element, made->numbers[row]);
        else
            st_store_bits((size_t)size, (uint64_t)integer, element);
    }
    for (int64_t i = 0, first = 0; i < LONG_CHUNKS; first += made->chunks[i++].length) {
        const int64_t length = i + 1 < LONG_CHUNKS ? below(3) * below((LONG_ROWS - first) / 3) : LONG_ROWS - first;
        made->chunks[i] =
            (st_chunk){(char *)made->storage + first * size, length, 1, missing_odds != 0 && !is_float ? made->validity : NULL, first};
    }
}

/* The reference inserts each row into a sorted array. */
static void check_best_rows(st_context *context, const long_table *input, st_rank_request request) {
    static int64_t indices[LONG_GROUPS * MAX_K], expected[LONG_GROUPS * MAX_K];
    static uint64_t keys[LONG_GROUPS * MAX_K];
    const st_order order = st_order_of(ST_F64, request.kind == ST_TOPK, request.nan_rule);
    memset(expected, 0xff, sizeof expected);
    for (int64_t row = 0; row < LONG_ROWS; row++) {
        if (input->codes[row] < 0) continue;
        const uint64_t key = st_key_of(&order, st_element_bits(&input->numbers[row], 64));
        const int64_t first = input->codes[row] * request.k, end = first + request.k;
        for (int64_t at = end - 1; at >= first && (expected[at] < 0 || keys[at] > key); at--) {
            if (at + 1 < end) {
                keys[at + 1] = keys[at];
                expected[at + 1] = expected[at];
            }
            keys[at] = key;
            expected[at] = row;
        }
    }
    st_chunk apart[LONG_CHUNKS]; /* so that a read beyond one chunk does not find the rows of the next */
    for (int i = 0; i < LONG_CHUNKS; i++) {
        const size_t bytes = (size_t)(input->chunks[i].length * st_dtype_size(input->dtype));
        apart[i] = input->chunks[i];
        apart[i].data = bytes == 0 ? NULL : memcpy(malloc(bytes), input->chunks[i].data, bytes);
    }
    request.dtype = input->dtype;
    assert_int_equal(st_keyed_rank(context, &request, apart, LONG_CHUNKS, input->codes, NULL, indices), ST_OK);
    for (int i = 0; i < LONG_CHUNKS; i++) free((void *)(uintptr_t)apart[i].data);
    assert_memory_equal(indices, expected, (size_t)(input->groups * request.k) * sizeof *indices);
}

static void test_ordered_tables_match_the_reference(void **state) {
    (void)state;
    static const st_dtype dtypes[] = {ST_F32, ST_F64, ST_I32, ST_I64};
    static long_table input;
    st_random_seed(&generator, 5);
    st_context *context = open_context(&st_dirty_host);
    for (int round = 0; round < 20 * SHAPES; round++) {
        st_rank_request request;
        input.dtype = dtypes[below(4)];
        input.groups = 1 + below(LONG_GROUPS);
        input.phase = below(1024);
        st_rank_request_init(&request, below(2) == 0 ? ST_TOPK : ST_BOTTOMK, input.groups, 0, 1 + below(MAX_K));
        request.nan_rule = (int32_t)below(3);
        make_long_table(&input, (shape)(round % SHAPES), request.kind == ST_TOPK ? 1 : -1, below(2) == 0 ? 1 : 1 + below(60),
                        below(2) == 0 ? 0 : (int64_t)1 << below(12));
        check_best_rows(context, &input, request);
    }
    st_context_destroy(context);
}

/* Sorting by group shows as a copy of the table. */
static int is_sorted_by_group(long_table *input, shape kind) {
    st_failing_host failing;
    st_rank_request request;
    st_failing_host_open(&failing, 0);
    st_context *context = open_context(&failing.host);
    st_rank_request_init(&request, ST_TOPK, input->groups, 0, MAX_K);
    make_long_table(input, kind, 1, 1, 0);
    const int64_t before = failing.peak_bytes = failing.live_bytes;
    check_best_rows(context, input, request);
    const int is_copied = failing.peak_bytes - before > (int64_t)sizeof input->storage;
    st_context_destroy(context);
    assert_true(st_failing_host_close(&failing));
    return is_copied;
}

/* At some phases, the coarse sweeps see only the gaps, and the finest one inserts all other rows. */
static void test_only_a_table_that_defeats_all_orders_is_sorted_by_group(void **state) {
    (void)state;
    static long_table input = {.dtype = ST_F64, .groups = 3};
    int sorted = 0;
    st_random_seed(&generator, 6);
    for (shape kind = ASCENDING; kind < RISE_WITH_GAPS; kind++) assert_false(is_sorted_by_group(&input, kind));
    for (input.phase = 0; input.phase < 1024; input.phase += 32) sorted += is_sorted_by_group(&input, RISE_WITH_GAPS);
    assert_true(sorted > 0);
}

static void test_errors_name_the_first_row_of_an_ordered_table(void **state) {
    (void)state;
    static long_table input = {.dtype = ST_F64, .groups = 1};
    int64_t indices[MAX_K];
    st_rank_request request;
    st_random_seed(&generator, 7);
    st_context *context = open_context(&st_dirty_host);
    st_rank_request_init(&request, ST_TOPK, 1, 0, MAX_K);
    request.dtype = ST_F64;
    request.nan_rule = ST_NAN_ERROR;
    make_long_table(&input, ASCENDING, 1, 1, 0);
    memset(input.codes, 0, sizeof input.codes);
    input.codes[25000] = input.codes[35000] = 9;
    expect_error(st_keyed_rank(context, &request, input.chunks, LONG_CHUNKS, input.codes, NULL, indices), ST_E_ARGUMENT, "codes[25000]");
    st_element_store(ST_F64, &input.storage[20000], NAN);
    st_element_store(ST_F64, &input.storage[39000], NAN);
    expect_error(st_keyed_rank(context, &request, input.chunks, LONG_CHUNKS, input.codes, NULL, indices), ST_E_NAN, "row 20000 ");
    st_context_destroy(context);
}

static void test_ascending_codes_are_checked_at_both_ends(void **state) {
    (void)state;
    static const float elements[ROWS];
    static int32_t codes[ROWS];
    const st_chunk chunk = {elements, ROWS, .stride = 1};
    float values[2];
    st_quantile_request request;
    st_context *context = open_context(&st_dirty_host);
    st_quantile_request_init(&request, 2, 0, 1);
    codes[ROWS - 1] = 2;
    expect_error(st_keyed_quantiles(context, &request, &chunk, 1, codes, &(double){0}, values, NULL), ST_E_ARGUMENT, "codes[2999] is 2");
    codes[ROWS - 1] = 1;
    codes[0] = -2;
    expect_error(st_keyed_quantiles(context, &request, &chunk, 1, codes, &(double){0}, values, NULL), ST_E_ARGUMENT, "codes[0] is -2");
    st_context_destroy(context);
}

static void test_the_example_and_invalid_arguments(void **state) {
    (void)state;
    float elements[] = {5, 2, 9, 4, 7}, values[3];
    int32_t codes[5];
    int64_t indices[3];
    const double half = 0.5;
    st_key_column keys = {sizeof keys, ST_KEYS_FIXED, 5, "babca", .item_size = 1};
    st_chunk chunk = {elements, 5, .stride = 1};
    st_key_encoder *encoder;
    st_rank_request request;
    st_quantile_request quantile;
    st_context *context = open_context(&st_dirty_host);
    assert_int_equal(st_key_encoder_open(NULL, &encoder), ST_OK);
    assert_int_equal(st_key_encoder_add(encoder, &keys, codes), ST_OK);
    st_rank_request_init(&request, ST_TOPK, st_key_encoder_count(encoder), 0, 1);
    st_quantile_request_init(&quantile, 3, 0, 1);
    assert_int_equal(st_keyed_rank(context, &request, &chunk, 1, codes, values, indices), ST_OK);
    assert_memory_equal(values, ((float[]){9, 7, 4}), sizeof values);
    assert_memory_equal(indices, ((int64_t[]){2, 4, 3}), sizeof indices);
    assert_int_equal(st_keyed_quantiles(context, &quantile, &chunk, 1, codes, &half, values, indices), ST_OK);
    assert_memory_equal(values, ((float[]){7, 4.5F, 4}), sizeof values);
    assert_memory_equal(indices, ((int64_t[]){-1, -1, -1}), sizeof indices);

    expect_error(st_key_encoder_add(encoder, &keys, NULL), ST_E_ARGUMENT, "codes is NULL");
    expect_error(st_key_encoder_key(encoder, 3, &keys.items, &keys.length), ST_E_ARGUMENT, "code is 3");
    keys.layout = ST_KEYS_OFFSETS;
    expect_error(st_key_encoder_add(encoder, &keys, codes), ST_E_ARGUMENT, "item_size is 1");
    expect_error(st_keyed_rank(context, &request, NULL, 1, codes, values, indices), ST_E_ARGUMENT, "chunks is NULL");
    expect_error(st_keyed_rank(context, &request, &chunk, 1, codes, values, NULL), ST_E_ARGUMENT, "indices is NULL");
    expect_error(st_keyed_rank(context, NULL, &chunk, 1, codes, values, indices), ST_E_ARGUMENT, "request");
    request.struct_size = quantile.struct_size = 4;
    expect_error(st_keyed_rank(context, &request, &chunk, 1, codes, values, indices), ST_E_ARGUMENT, "struct_size");
    expect_error(st_keyed_quantiles(context, &quantile, &chunk, 1, codes, &half, values, NULL), ST_E_ARGUMENT, "struct_size");
    request.struct_size = sizeof request;
    quantile.struct_size = sizeof quantile;
    elements[3] = NAN;
    request.nan_rule = ST_NAN_ERROR;
    quantile.nan = ST_QUANTILE_NAN_REFUSED;
    expect_error(st_keyed_rank(context, &request, &chunk, 1, codes, values, indices), ST_E_NAN, "row 3 is NaN");
    expect_error(st_keyed_quantiles(context, &quantile, &chunk, 1, codes, &half, values, NULL), ST_E_NAN, "row 3 is NaN");
    codes[3] = -1;
    assert_int_equal(st_keyed_rank(context, &request, &chunk, 1, codes, NULL, indices), ST_OK);
    codes[3] = 3;
    expect_error(st_keyed_rank(context, &request, &chunk, 1, codes, values, indices), ST_E_ARGUMENT, "codes[3] is 3");
    codes[3] = -2;
    expect_error(st_keyed_quantiles(context, &quantile, &chunk, 1, codes, &half, values, NULL), ST_E_ARGUMENT, "codes[3] is -2");
    chunk.length = -1;
    expect_error(st_keyed_rank(context, &request, &chunk, 1, codes, values, indices), ST_E_ARGUMENT, "chunks[0]");
    st_key_encoder_close(encoder);
    st_context_destroy(context);
}

/* Rows ascend, and go to the groups in turn, from the last. Most groups may be empty, and k may be beyond every group. */
static void check_few_rows(st_context *context, int64_t rows, int64_t groups, int64_t k) {
    double elements[ROWS], *values = malloc((size_t)(groups * k) * sizeof *values);
    int64_t *indices = malloc((size_t)(groups * k) * sizeof *indices);
    int32_t codes[ROWS];
    const st_chunk chunk = {elements, rows, .stride = 1};
    st_rank_request request;
    st_quantile_request quantile;
    for (int64_t row = 0; row < rows; row++) {
        elements[row] = (double)row + 1;
        codes[row] = (int32_t)(groups - 1 - row % groups);
    }
    st_rank_request_init(&request, ST_BOTTOMK, groups, 0, k);
    st_quantile_request_init(&quantile, groups, 0, 1);
    request.dtype = quantile.dtype = ST_F64;
    request.nan_rule = ST_NAN_ERROR;
    quantile.method = ST_QUANTILE_LOWER;
    assert_int_equal(st_keyed_rank(context, &request, &chunk, 1, codes, values, indices), ST_OK);
    for (int64_t i = 0; i < groups * k; i++) {
        const int64_t row = groups - 1 - i / k + i % k * groups;
        assert_true(row < rows ? indices[i] == row && values[i] == elements[row] : indices[i] == -1 && values[i] == 0);
    }
    assert_int_equal(st_keyed_quantiles(context, &quantile, &chunk, 1, codes, &(double){0}, values, indices), ST_OK);
    for (int64_t i = 0, row = groups - 1; i < groups; i++, row--)
        assert_true(row < rows ? indices[i] == row && values[i] == elements[row] : indices[i] == -1 && isnan(values[i]));
    free(values);
    free(indices);
}

static void test_few_rows_in_any_number_of_groups(void **state) {
    static const int64_t row_counts[] = {0, 1, 2, 63, 64, 257}, group_counts[] = {1, 2, 65, 1025, 16385};
    st_context *context = open_context(&st_dirty_host);
    (void)state;
    for (size_t i = 0; i < sizeof row_counts / sizeof *row_counts; i++) {
        for (size_t j = 0; j < sizeof group_counts / sizeof *group_counts; j++)
            for (int64_t k = 1; k <= 5; k += 4) check_few_rows(context, row_counts[i], group_counts[j], k);
        if (i % 2 != 0) check_few_rows(context, row_counts[i], (1 << 18) + 1, 1); /* too many for one set of heaps */
    }
    st_context_destroy(context);
}

static void test_keyed_calls_with_failing_memory(void **state) {
    (void)state;
    static const float elements[] = {5, 2, 9, 4, 7};
    static const int32_t codes[] = {0, 1, 0, 2, 1};
    const st_chunk chunk = {elements, 5, .stride = 1};
    const double half = 0.5;
    float values[3 * 9];
    int64_t indices[3 * 9];
    for (int64_t fail_at = 1, failed = 1; failed; fail_at++) {
        st_failing_host failing;
        st_rank_request request;
        st_quantile_request quantile;
        st_failing_host_open(&failing, fail_at);
        st_context *context = open_context(&failing.host);
        st_status status = context != NULL ? ST_OK : ST_E_MEMORY;
        for (int64_t k = 1; k <= 9 && status == ST_OK; k += 8) {
            st_rank_request_init(&request, ST_TOPK, 3, 0, k);
            status = st_keyed_rank(context, &request, &chunk, 1, codes, values, indices);
        }
        st_quantile_request_init(&quantile, 3, 0, 1);
        quantile.method = ST_QUANTILE_LOWER;
        if (status == ST_OK) status = st_keyed_quantiles(context, &quantile, &chunk, 1, codes, &half, values, indices);
        st_context_destroy(context);
        failed = failing.failures > 0;
        assert_true(status == ST_OK || (failed && status == ST_E_MEMORY));
        assert_true(st_failing_host_close(&failing));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_keyed_calls_match_grouped_calls),
                                       cmocka_unit_test(test_ordered_tables_match_the_reference),
                                       cmocka_unit_test(test_only_a_table_that_defeats_all_orders_is_sorted_by_group),
                                       cmocka_unit_test(test_errors_name_the_first_row_of_an_ordered_table),
                                       cmocka_unit_test(test_ascending_codes_are_checked_at_both_ends),
                                       cmocka_unit_test(test_the_example_and_invalid_arguments),
                                       cmocka_unit_test(test_few_rows_in_any_number_of_groups),
                                       cmocka_unit_test(test_keyed_calls_with_failing_memory)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
