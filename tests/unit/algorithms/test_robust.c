/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_robust.c - the statistics of robust.h and clipping by key, against a sort, on every instruction set; and their errors. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/splitmix.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "robust/row_batches.h"
#include "spiraltorch/spiraltorch.h"
#include "spiraltorch/trace.h"

/* LONG elements are shared among threads. */
enum { CONTEXTS = 2, LONG = (1 << 17) + 77, MAX_ELEMENTS = 2 * LONG, MAX_ROWS = 2100, QUANTILES = 3, STATISTICS = 3 };

static st_context *contexts[CONTEXTS];

static int open_contexts(void **state) {
    (void)state;
    for (int i = 0; i < CONTEXTS; i++) {
        const st_context_options options = {
            .struct_size = sizeof options, .threads = i == 0 ? 3 : 1, .cpu_disable = i == 0 ? NULL : "avx512,avx2", .wgpu_library = "none"};
        if (st_context_create(&options, &contexts[i]) != ST_OK) return -1;
    }
    return 0;
}

static int close_contexts(void **state) {
    (void)state;
    for (int i = 0; i < CONTEXTS; i++) st_context_destroy(contexts[i]);
    return 0;
}

/* ---- Inputs ---- */

static double input[MAX_ELEMENTS], weights[MAX_ELEMENTS], values[QUANTILES * MAX_ROWS];
static int64_t indices[QUANTILES * MAX_ROWS];
static int32_t codes[MAX_ELEMENTS];
static uint64_t seed;

static double uniform(void) { return (double)(st_random_bits(&seed) >> 11) * 0x1p-53; }

static void *at(void *array, st_dtype dtype, int64_t index) { return (char *)array + index * st_dtype_size(dtype); }

/* Integers that every dtype holds, so that the reference's sums are exact. Floats get a NaN with this probability. */
static void fill(st_dtype dtype, int64_t count, double nan_share) {
    const int is_unsigned = dtype == ST_U8 || dtype == ST_U16 || dtype == ST_U32 || dtype == ST_U64;
    for (int64_t i = 0; i < count; i++) {
        const int64_t value = (int64_t)(uniform() * uniform() * 120) - (is_unsigned ? 0 : 20);
        if (st_is_float(dtype))
            st_element_store(dtype, at(input, dtype, i), uniform() < nan_share ? (double)NAN : (double)value);
        else
            st_store_bits((size_t)st_dtype_size(dtype), (uint64_t)value, at(input, dtype, i));
        weights[i] = uniform();
    }
}

/* ---- The reference ---- */

typedef struct entry {
    double value;
    int64_t index; /* in the input */
} entry;

static entry sorted[MAX_ELEMENTS], distances[MAX_ELEMENTS];

static int compare(const void *first, const void *second) {
    const entry *a = first, *b = second;
    if (a->value != b->value) return a->value < b->value ? -1 : 1;
    return (a->index > b->index) - (a->index < b->index);
}

/* Sorts the numbers among the first `count` entries, whose indices are set. Returns their count, or 0 if the results are NaN. */
static size_t sort_entries(st_dtype dtype, size_t count, int32_t nan) {
    size_t numbers = 0;
    for (size_t i = 0; i < count; i++) {
        sorted[numbers] = (entry){st_element_load(dtype, at(input, dtype, sorted[i].index)), sorted[i].index};
        if (!isnan(sorted[numbers].value)) numbers++;
    }
    qsort(sorted, numbers, sizeof *sorted, compare);
    return numbers < count && nan == ST_QUANTILE_NAN_PROPAGATES ? 0 : numbers;
}

static double quantile_of(const entry *x, size_t count, double q) {
    const double position = q * (double)(count - 1), below = x[(size_t)floor(position)].value;
    return below + (x[(size_t)ceil(position)].value - below) * (position - floor(position));
}

static double rounded(st_dtype dtype, double value) {
    uint64_t element;
    st_element_store(dtype, &element, value);
    return st_element_load(dtype, &element);
}

static double expected_statistic(int32_t statistic, st_dtype result, size_t count) {
    if (count == 0) return (double)NAN;
    if (statistic == ST_ROBUST_IQR)
        return rounded(result, rounded(result, quantile_of(sorted, count, 0.75)) - rounded(result, quantile_of(sorted, count, 0.25)));
    if (statistic == ST_ROBUST_MAD) {
        const double median = quantile_of(sorted, count, 0.5);
        for (size_t i = 0; i < count; i++) distances[i].value = fabs(sorted[i].value - median);
        qsort(distances, count, sizeof *distances, compare);
        return rounded(result, quantile_of(distances, count, 0.5));
    }
    const size_t cut = (size_t)(0.1 * (double)count);
    double sum = 0;
    for (size_t i = cut; i < count - cut; i++) sum += sorted[i].value;
    return rounded(result, sum / (double)(count - 2 * cut));
}

static entry expected_weighted(size_t count, double q) {
    double total = 0, sum = 0;
    for (size_t i = 0; i < count; i++) total += weights[sorted[i].index];
    for (size_t i = 0; i < count; i++)
        if ((sum += weights[sorted[i].index]) > 0 && sum / total >= q) return sorted[i];
    return (entry){(double)NAN, -1};
}

static void assert_same(double found, double expected) {
    if (isnan(expected) ? !isnan(found) : found != expected || signbit(found) != signbit(expected)) fail_msg("%a, not %a", found, expected);
}

/* ---- Rows ---- */

static const double q[QUANTILES] = {0.5, 0.01, 0.97};

/* By context: each statistic, and then the weighted quantiles. */
static double found[CONTEXTS][STATISTICS + 1][QUANTILES * MAX_ROWS];

static st_quantile_request weighted_request(st_dtype dtype, int64_t rows, int64_t cols, int32_t nan) {
    st_quantile_request request;
    st_quantile_request_init(&request, rows, cols, QUANTILES);
    request.dtype = dtype;
    request.method = ST_QUANTILE_INVERTED_CDF;
    request.nan = nan;
    return request;
}

static void check_found(st_dtype dtype, int64_t row, size_t count) {
    const st_dtype result = st_quantile_dtype(dtype, ST_QUANTILE_LINEAR);
    for (int32_t statistic = 0; statistic < STATISTICS; statistic++) {
        const double expected = expected_statistic(statistic, result, count);
        for (int i = 0; i < CONTEXTS; i++) assert_same(st_element_load(result, at(found[i][statistic], result, row)), expected);
    }
    for (int j = 0; j < QUANTILES; j++) {
        const double expected = count == 0 && !st_is_float(dtype) ? 0 : expected_weighted(count, q[j]).value;
        for (int i = 0; i < CONTEXTS; i++)
            assert_same(st_element_load(dtype, at(found[i][STATISTICS], dtype, row * QUANTILES + j)), expected);
    }
}

static void check_matrix(st_dtype dtype, int64_t rows, int64_t cols, int is_interleaved, int32_t nan) {
    st_quantile_request weighted = weighted_request(dtype, rows, cols, nan);
    const int64_t row_stride = weighted.row_stride = is_interleaved ? 1 : cols,
                  col_stride = weighted.col_stride = is_interleaved ? rows : 1;
    st_robust_request request;
    for (int i = 0; i < CONTEXTS; i++) {
        for (int32_t statistic = 0; statistic < STATISTICS; statistic++) {
            st_robust_request_init(&request, statistic, rows, cols);
            request.dtype = dtype;
            request.nan = nan;
            request.row_stride = row_stride;
            request.col_stride = col_stride;
            assert_int_equal(st_robust_statistic(contexts[i], &request, input, found[i][statistic]), ST_OK);
        }
        assert_int_equal(
            st_weighted_quantiles(contexts[i], &weighted, input, weights, row_stride, col_stride, q, found[i][STATISTICS], NULL), ST_OK);
    }
    assert_int_equal(st_weighted_quantiles(contexts[0], &weighted, input, weights, row_stride, col_stride, q, values, indices), ST_OK);
    for (int64_t row = 0; row < rows; row++) {
        for (int64_t col = 0; col < cols; col++) sorted[col].index = row * row_stride + col * col_stride;
        const size_t count = sort_entries(dtype, (size_t)cols, nan);
        check_found(dtype, row, count);
        for (int j = 0; j < QUANTILES && count > 0; j++)
            assert_int_equal(row * row_stride + indices[row * QUANTILES + j] * col_stride, expected_weighted(count, q[j]).index);
    }
}

static void test_rows_of_every_dtype(void **state) {
    static const int64_t shapes[][2] = {{3, 1}, {70, 6}, {5, 101}, {2, 2500}};
    (void)state;
    for (st_dtype dtype = ST_F32; st_dtype_size(dtype) != 0; dtype++) {
        for (size_t i = 0; i < 2 * sizeof shapes / sizeof *shapes; i++) {
            const int64_t rows = shapes[i / 2][0], cols = shapes[i / 2][1];
            fill(dtype, rows * cols, 0.7 / (double)cols);
            check_matrix(dtype, rows, cols, (int)(i % 2), ST_QUANTILE_NAN_PROPAGATES);
            if (st_is_float(dtype)) check_matrix(dtype, rows, cols, (int)(i % 2), ST_QUANTILE_NAN_OMITTED);
        }
    }
}

static void test_many_rows_and_long_rows(void **state) {
    (void)state;
    fill(ST_F32, MAX_ELEMENTS, 0.01);
    check_matrix(ST_F32, MAX_ROWS, 40, 1, ST_QUANTILE_NAN_OMITTED);
    check_matrix(ST_F32, 2, LONG, 1, ST_QUANTILE_NAN_OMITTED);
    fill(ST_I8, LONG, 0);
    check_matrix(ST_I8, 1, LONG, 0, ST_QUANTILE_NAN_PROPAGATES);
    fill(ST_U16, LONG + 1, 0);
    check_matrix(ST_U16, 1, LONG + 1, 0, ST_QUANTILE_NAN_PROPAGATES);
}

static double weight_of_kind(int kind, int64_t col, int64_t cols) {
    switch (kind) {
        case 0: return 0.1;
        case 1: return col < cols - 4 ? 0.1 : 0; /* the threshold is within rounding error of a cumulative weight */
        case 2: return (double)(col % 2);
        case 3: return 1 / uniform();
        case 4: return uniform() * 1e-310;
        default: return uniform();
    }
}

static double value_of_kind(int kind) {
    static const double ties[] = {0.0, -0.0, 0.0, -(double)INFINITY, (double)INFINITY};
    if (kind == 0) return uniform();
    return kind == 1 ? ties[st_draw_below(&seed, 5)] : 1 + (double)st_draw_below(&seed, 3000) * 0x1p-52;
}

/* Gives the elements that the search samples the values from `least` on, so that its band misses the quantile. */
static void mislead_the_sample(int64_t cols, double least) {
    const double root = cbrt((double)cols);
    const size_t count = (size_t)(root * root);
    double total = 0, sum = 0;
    for (int64_t col = 0; col < cols; col++) total += weights[col];
    for (size_t i = 0, col = 0; i < count; i++) {
        const double point = ((double)i + (double)(st_random_bits_at(0, i) >> 48) * 0x1p-16) * total / (double)count;
        while (sum + weights[col] <= point) sum += weights[col++];
        input[col] = least + uniform();
    }
}

static void test_weights_that_a_sample_cannot_settle(void **state) {
    enum { COLS = 4004 }; /* so short a row is searched only by force */
    const st_quantile_request request = weighted_request(ST_F64, 1, COLS, ST_QUANTILE_NAN_PROPAGATES);
    static st_trace trace = {.struct_size = sizeof trace};
    (void)state;
    assert_int_equal(setenv("ST_METHODS", "+robust/weighted_search", 1), 0);
    assert_int_equal(st_trace_begin(&trace), ST_OK);
    for (int kind = 0; kind < 6 * 5; kind++) {
        for (int64_t col = 0; col < COLS; col++) {
            input[col] = value_of_kind(kind % 5 < 3 ? kind % 5 : 0);
            weights[col] = weight_of_kind(kind / 5, col, COLS);
            sorted[col].index = col;
        }
        if (kind % 5 >= 3) mislead_the_sample(COLS, kind % 5 == 3 ? -1 : 1);
        const size_t count = sort_entries(ST_F64, COLS, request.nan);
        for (int i = 0; i < CONTEXTS; i++) {
            assert_int_equal(st_weighted_quantiles(contexts[i], &request, input, weights, 0, 1, q, values, NULL), ST_OK);
            for (int j = 0; j < QUANTILES; j++) assert_same(values[j], expected_weighted(count, q[j]).value);
        }
    }
    st_trace_end();
    assert_non_null(strstr(trace.paths, "robust/weighted_search"));
}

static void *limited_reallocate(void *user, void *pointer, uint64_t old_size, uint64_t new_size) {
    (void)user, (void)old_size;
    if (new_size == 0) free(pointer);
    return new_size == 0 || new_size >= (uint64_t)MAX_ELEMENTS * sizeof(int64_t) ? NULL : realloc(pointer, (size_t)new_size);
}

/* A sort needs more memory than this allocator gives. */
static void test_ordinary_rows_are_not_sorted(void **state) {
    static const int weight_kinds[] = {0, 2, 3, 5};
    const st_host host = {.struct_size = sizeof host, .reallocate = limited_reallocate};
    const st_context_options options = {.struct_size = sizeof options, .host = &host, .threads = 1, .wgpu_library = "none"};
    const st_quantile_request request = weighted_request(ST_F64, 1, MAX_ELEMENTS, ST_QUANTILE_NAN_OMITTED);
    st_context *context;
    (void)state;
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    for (int kind = 0; kind < 4 * 3; kind++) {
        for (int64_t col = 0; col < MAX_ELEMENTS; col++) {
            const double choices[] = {uniform() < 0.1 ? (double)NAN : uniform(), (double)col, floor(2 * uniform())};
            input[col] = choices[kind % 3];
            weights[col] = weight_of_kind(weight_kinds[kind / 3], col, MAX_ELEMENTS);
        }
        assert_int_equal(st_weighted_quantiles(context, &request, input, weights, 0, 1, q, values, NULL), ST_OK);
    }
    for (int64_t col = 0; col < MAX_ELEMENTS; col++) {
        input[col] = (double)col;
        weights[col] = 0.001 / MAX_ELEMENTS;
    }
    weights[0] = 0.515; /* heavy tails: nearly all elements lie just above the median, by weight */
    weights[MAX_ELEMENTS - 1] = 0.484;
    assert_int_equal(st_weighted_quantiles(context, &request, input, weights, 0, 1, q, values, NULL), ST_OK);
    assert_true(values[0] == 0 && values[1] == 0 && values[2] == MAX_ELEMENTS - 1);
    assert_int_equal(st_weighted_quantiles(context, &request, input, weights, 0, 1, q, values, indices), ST_E_MEMORY);
    st_context_destroy(context);
}

static double statistic_of(int32_t statistic, st_dtype dtype, const void *x, int64_t cols, int32_t rounds_integers) {
    st_robust_request request;
    st_robust_request_init(&request, statistic, 1, cols);
    request.dtype = dtype;
    request.rounds_integers = rounds_integers;
    assert_int_equal(st_robust_statistic(contexts[0], &request, x, values), ST_OK);
    return values[0];
}

static void test_extreme_values(void **state) {
    const int64_t large[] = {INT64_MAX, INT64_MAX - 1, INT64_MAX - 3, INT64_MAX - 6, INT64_MAX - 20, INT64_MAX - 99};
    const int64_t both_ends[] = {INT64_MIN + 1, INT64_MAX, INT64_MAX - 1, INT64_MIN + 4};
    const double huge[] = {0x1.8p1023, 0x1.cp1023, 0x1.4p1023, 0x1.8p1023}, infinite[] = {1, (double)INFINITY, (double)INFINITY};
    (void)state;
    assert_same(statistic_of(ST_ROBUST_MAD, ST_I64, large, 6, 0), 4);
    assert_same(statistic_of(ST_ROBUST_IQR, ST_U64, large, 6, 0), 15);
    assert_same(statistic_of(ST_ROBUST_MAD, ST_I64, large, 6, 1) + statistic_of(ST_ROBUST_IQR, ST_I64, large, 6, 1), 0);
    assert_same(statistic_of(ST_ROBUST_MAD, ST_I64, both_ends, 4, 0), 0x1p63);
    assert_same(statistic_of(ST_ROBUST_TRIMMED_MEAN, ST_I64, both_ends, 4, 0), 0.5);
    assert_same(statistic_of(ST_ROBUST_TRIMMED_MEAN, ST_F64, huge, 4, 0), 0x1.8p1023);
    assert_same(statistic_of(ST_ROBUST_MAD, ST_F64, huge, 4, 0), 0x1p1020);
    assert_same(statistic_of(ST_ROBUST_TRIMMED_MEAN, ST_F64, infinite, 3, 0), (double)INFINITY);
    assert_same(statistic_of(ST_ROBUST_MAD, ST_F64, infinite, 3, 0), (double)NAN);
}

/* ---- Groups ---- */

enum { GROUPS = 60 };

static uint8_t validity[MAX_ELEMENTS / 8 + 1], clipped[CONTEXTS][MAX_ELEMENTS], row_clipped[MAX_ELEMENTS];
static double bounds[CONTEXTS][2][GROUPS], members[MAX_ELEMENTS];

static int is_valid(int64_t row) { return validity[row / 8] >> row % 8 & 1; }

/* Group 0 has two thirds of the rows, and the others ever fewer. The last is empty. */
static void fill_groups(int64_t length) {
    for (int64_t row = 0; row < length; row++) {
        const double code = row % 3 == 0 ? -4 * log(uniform()) : 0;
        codes[row] = row % 50 == 7 || code >= GROUPS - 1 ? -1 : (int32_t)code;
    }
    memset(validity, 0xff, sizeof validity);
    for (int i = 0; i < 12; i++) validity[i] = 0xef;
}

static void run_on_groups(int i, st_dtype dtype, int64_t length, int32_t nan, const st_clip_request *clip) {
    const st_chunk chunks[] = {{input, 100, 1, validity, 0}, {at(input, dtype, 100), length - 100, 1, NULL, 0}};
    const st_quantile_request weighted = weighted_request(dtype, GROUPS, 0, nan);
    st_robust_request request;
    for (int32_t statistic = 0; statistic < STATISTICS; statistic++) {
        st_robust_request_init(&request, statistic, GROUPS, 0);
        request.dtype = dtype;
        request.nan = nan;
        assert_int_equal(st_keyed_robust_statistic(contexts[i], &request, chunks, 2, codes, found[i][statistic]), ST_OK);
    }
    assert_int_equal(st_keyed_weighted_quantiles(contexts[i], &weighted, chunks, 2, codes, weights, q, found[i][STATISTICS], indices),
                     ST_OK);
    assert_int_equal(st_keyed_sigma_clip(contexts[i], clip, chunks, 2, codes, bounds[i][0], bounds[i][1], clipped[i]), ST_OK);
}

/* The group's members are the first `count` entries. As doubles, they take the path of st_sigma_clip that makes a copy. */
static void check_clipping(st_clip_request request, int32_t group, size_t count) {
    double lower, upper;
    for (size_t j = 0; j < count; j++) members[j] = st_element_load(request.dtype, at(input, request.dtype, sorted[j].index));
    request.dtype = ST_F64;
    request.rows = 1;
    request.cols = (int64_t)count;
    assert_int_equal(st_sigma_clip(contexts[0], &request, members, &lower, &upper, row_clipped, NULL), ST_OK);
    for (int i = 0; i < CONTEXTS; i++) {
        assert_same(bounds[i][0][group], lower);
        assert_same(bounds[i][1][group], upper);
        for (size_t j = 0; j < count; j++) assert_true(clipped[i][sorted[j].index] == row_clipped[j]);
    }
}

static void check_groups(st_dtype dtype, int64_t length, int32_t nan, int32_t spread) {
    st_clip_request clip;
    st_clip_request_init(&clip, GROUPS, 0);
    clip.dtype = dtype;
    clip.spread = spread;
    clip.sigma_upper = 1.5;
    fill(dtype, length, 0);
    fill_groups(length);
    for (int i = 0; i < CONTEXTS; i++) run_on_groups(i, dtype, length, nan, &clip);
    for (int32_t group = 0; group < GROUPS; group++) {
        size_t count = 0, nulls = 0;
        for (int64_t row = 0; row < length; row++) {
            if (codes[row] == group && is_valid(row)) sorted[count++].index = row;
            nulls += codes[row] == group && !is_valid(row);
        }
        if (nulls == 0 || !st_is_float(dtype)) check_clipping(clip, group, count); /* a NaN may change the order of a sum */
        count = nulls > 0 && nan == ST_QUANTILE_NAN_PROPAGATES ? 0 : sort_entries(dtype, count, nan);
        check_found(dtype, group, count);
        for (int j = 0; j < QUANTILES; j++) {
            size_t first = 0;
            for (const double value = expected_weighted(count, q[j]).value; first < count && sorted[first].value != value;) first++;
            assert_int_equal(indices[group * QUANTILES + j], count > 0 ? sorted[first].index : -1);
        }
    }
    for (int64_t row = 0; row < length; row++) assert_true(clipped[0][row] == 1 || (codes[row] >= 0 && is_valid(row)));
}

static void test_groups(void **state) {
    (void)state;
    check_groups(ST_F64, 9000, ST_QUANTILE_NAN_OMITTED, ST_CLIP_STD);
    check_groups(ST_F32, 9000, ST_QUANTILE_NAN_PROPAGATES, ST_CLIP_MAD_STD);
    check_groups(ST_I64, 9000, ST_QUANTILE_NAN_PROPAGATES, ST_CLIP_STD);
    check_groups(ST_U8, 3 * LONG / 2, ST_QUANTILE_NAN_OMITTED, ST_CLIP_STD);
    check_groups(ST_I16, 3 * LONG / 2, ST_QUANTILE_NAN_OMITTED, ST_CLIP_MAD_STD);
}

/* Threads share each long group if there are few, and otherwise take whole ones. With one thread, four are many. */
static void test_groups_around_the_length_of_a_long_row(void **state) {
    enum { COUNT = 5 };
    static const int64_t lengths[COUNT] = {ST_LONG_ROW, ST_LONG_ROW - 1, ST_LONG_ROW + 1, ST_LONG_ROW, ST_LONG_ROW};
    static int32_t long_codes[COUNT * ST_LONG_ROW];
    static uint8_t bytes[COUNT * ST_LONG_ROW];
    double expected[COUNT];
    (void)state;
    for (int64_t group = 0, first = 0; group < COUNT; first += lengths[group++]) {
        for (int64_t i = first; i < first + lengths[group]; i++) {
            long_codes[i] = (int32_t)group;
            bytes[i] = (uint8_t)st_draw_below(&seed, 40 * (group + 1));
        }
        expected[group] = statistic_of(ST_ROBUST_TRIMMED_MEAN, ST_U8, bytes + first, lengths[group], 0);
    }
    st_robust_request request;
    st_robust_request_init(&request, ST_ROBUST_TRIMMED_MEAN, COUNT, 0);
    request.dtype = ST_U8;
    for (int i = 0; i < CONTEXTS; i++) {
        double means[COUNT] = {0};
        const st_chunk chunk = {.data = bytes, .length = sizeof bytes, .stride = 1};
        assert_int_equal(st_keyed_robust_statistic(contexts[i], &request, &chunk, 1, long_codes, means), ST_OK);
        assert_memory_equal(means, expected, sizeof means);
    }
}

/* ---- Errors ---- */

static void assert_failed(st_status status, st_status expected, const char *message) {
    assert_int_equal(status, expected);
    if (strstr(st_last_message(), message) == NULL) fail_msg("\"%s\" lacks \"%s\"", st_last_message(), message);
}

#define ASSERT_REJECTED(field, value)                                                                                                      \
    st_robust_request_init(&request, ST_ROBUST_IQR, 2, 3);                                                                                 \
    request.field = (value);                                                                                                               \
    assert_failed(st_robust_statistic(contexts[0], &request, input, values), ST_E_ARGUMENT, #field)

static void test_invalid_requests(void **state) {
    st_robust_request request;
    (void)state;
    ASSERT_REJECTED(struct_size, 4);
    ASSERT_REJECTED(statistic, STATISTICS);
    ASSERT_REJECTED(dtype, 99);
    ASSERT_REJECTED(nan, 3);
    ASSERT_REJECTED(method, -1);
    ASSERT_REJECTED(rounds_integers, 2);
    ASSERT_REJECTED(cols, 0);
    ASSERT_REJECTED(value_stride, -1);
    ASSERT_REJECTED(q_lower, 0.8);
    ASSERT_REJECTED(q_upper, (double)NAN);
    ASSERT_REJECTED(proportion, 0.5);
    st_robust_request_init(&request, ST_ROBUST_MAD, 2, 3);
    assert_failed(st_robust_statistic(contexts[0], NULL, input, values), ST_E_ARGUMENT, "request");
    assert_failed(st_robust_statistic(contexts[0], &request, NULL, values), ST_E_ARGUMENT, "input");
    assert_failed(st_keyed_robust_statistic(contexts[0], &request, &(st_chunk){input, 1, 1, NULL, 0}, 1, &(int32_t){2}, values),
                  ST_E_ARGUMENT, "codes[0]");
    assert_failed(st_keyed_sigma_clip(contexts[0], NULL, NULL, 0, NULL, values, values + 1, NULL), ST_E_ARGUMENT, "request");
    const st_clip_request cumulative = {.struct_size = sizeof cumulative, .cumulative = 1};
    assert_failed(st_keyed_sigma_clip(contexts[0], &cumulative, NULL, 0, NULL, values, values + 1, NULL), ST_E_ARGUMENT, "cumulative");
    request.nan = ST_QUANTILE_NAN_REFUSED;
    assert_failed(st_robust_statistic(contexts[0], &request, (float[]){INFINITY, INFINITY, 1, 2, NAN, NAN}, values), ST_E_NAN,
                  "row 1, column 1");
}

static void test_invalid_keyed_and_weighted_calls(void **state) {
    const st_chunk chunk = {(const float[]){1, NAN}, 2, 1, NULL, 0};
    const int32_t two_codes[] = {0, 0};
    st_quantile_request request = weighted_request(ST_F32, 1, 2, ST_QUANTILE_NAN_REFUSED);
    st_context *context = contexts[0];
    (void)state;
    assert_failed(st_keyed_weighted_quantiles(context, &request, &chunk, 1, two_codes, weights, q, values, NULL), ST_E_NAN, "row 1");
    assert_failed(st_keyed_weighted_quantiles(context, &request, &chunk, 1, two_codes, NULL, q, values, NULL), ST_E_ARGUMENT, "weights");
    assert_failed(st_keyed_weighted_quantiles(context, &request, &chunk, 1, NULL, weights, q, values, NULL), ST_E_ARGUMENT, "codes");
    assert_failed(st_keyed_weighted_quantiles(context, &request, &chunk, 1, two_codes, weights, NULL, values, NULL), ST_E_ARGUMENT, "q is");
    assert_failed(st_weighted_quantiles(context, NULL, input, weights, 0, 1, q, values, NULL), ST_E_ARGUMENT, "request");
    assert_failed(st_keyed_robust_statistic(context, NULL, &chunk, 1, two_codes, values), ST_E_ARGUMENT, "request");
    float of_empty_group = 0;
    request.count = 1;
    assert_int_equal(st_keyed_weighted_quantiles(context, &request, NULL, 0, NULL, NULL, q, &of_empty_group, NULL), ST_OK);
    assert_true(isnan(of_empty_group));
    st_clip_request no_groups;
    st_clip_request_init(&no_groups, 0, 0);
    assert_int_equal(st_keyed_sigma_clip(context, &no_groups, NULL, 0, NULL, NULL, NULL, NULL), ST_OK);
    request.count = 0;
    assert_int_equal(st_keyed_weighted_quantiles(context, &request, &chunk, 1, two_codes, NULL, NULL, NULL, NULL), ST_OK);
    assert_int_equal(st_weighted_quantiles(context, &request, NULL, NULL, 0, 1, NULL, NULL, NULL), ST_OK);
    request.struct_size = 4;
    assert_failed(st_weighted_quantiles(context, &request, input, weights, 0, 1, q, values, NULL), ST_E_ARGUMENT, "struct_size");
}

static void test_invalid_weights(void **state) {
    static const double invalid[] = {-1, (double)NAN, (double)INFINITY, 0};
    (void)state;
    fill(ST_F32, MAX_ELEMENTS, 0);
    for (int i = 0; i < 8; i++) {
        st_quantile_request request = weighted_request(ST_F32, 30, i % 2 == 0 ? 5 : 5000, ST_QUANTILE_NAN_PROPAGATES);
        assert_failed(st_weighted_quantiles(contexts[0], &request, input, &invalid[i / 2], 0, 0, q, values, NULL), ST_E_ARGUMENT,
                      invalid[i / 2] == 0 ? "sum over a row is 0" : "below 0");
        assert_failed(st_weighted_quantiles(contexts[0], &request, input, NULL, 0, 1, q, values, NULL), ST_E_ARGUMENT, "weights is NULL");
        request.method = ST_QUANTILE_LINEAR;
        assert_failed(st_weighted_quantiles(contexts[0], &request, input, weights, 0, 1, q, values, NULL), ST_E_ARGUMENT, "method");
    }
}

static int32_t always_stop(void *user) { return user == NULL; }

static void test_cancellation(void **state) {
    st_context *context;
    const st_context_options options = {.struct_size = sizeof options, .threads = 2, .wgpu_library = "none", .stops = always_stop};
    st_robust_request request;
    (void)state;
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    fill(ST_F32, MAX_ELEMENTS, 0);
    st_robust_request_init(&request, ST_ROBUST_MAD, MAX_ELEMENTS, MAX_ELEMENTS); /* minutes of work on the same row */
    request.row_stride = 0;
    assert_int_equal(st_robust_statistic(context, &request, input, members), ST_E_STATE);
    st_context_destroy(context);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_rows_of_every_dtype),
                                       cmocka_unit_test(test_many_rows_and_long_rows),
                                       cmocka_unit_test(test_weights_that_a_sample_cannot_settle),
                                       cmocka_unit_test(test_ordinary_rows_are_not_sorted),
                                       cmocka_unit_test(test_extreme_values),
                                       cmocka_unit_test(test_groups),
                                       cmocka_unit_test(test_groups_around_the_length_of_a_long_row),
                                       cmocka_unit_test(test_invalid_requests),
                                       cmocka_unit_test(test_invalid_keyed_and_weighted_calls),
                                       cmocka_unit_test(test_invalid_weights),
                                       cmocka_unit_test(test_cancellation)};
    return cmocka_run_group_tests(tests, open_contexts, close_contexts);
}
