/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_moving.c - the statistics of windows with any bounds against a scalar reference on every instruction set; errors and memory use. */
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
#include "rank/order.h"
#include "spiraltorch/spiraltorch.h"

static st_context *open_context(const st_host *host, int32_t threads, const char *disabled) {
    st_context *context = NULL;
    const st_context_options options = {
        .struct_size = sizeof options, .threads = threads, .host = host, .cpu_disable = disabled, .wgpu_library = "none"};
    return st_context_create(&options, &context) == ST_OK ? context : NULL;
}

static const char *const disabled[] = {"", "avx512", "avx2", "avx2,neon"};
enum { CONTEXTS = sizeof disabled / sizeof disabled[0] };

static int open_contexts(void **state) {
    static st_context *contexts[CONTEXTS];
    for (int i = 0; i < CONTEXTS; i++) contexts[i] = open_context(&st_dirty_host, i == 1 ? 64 : 3, disabled[i]);
    *state = contexts;
    return 0;
}

static int close_contexts(void **state) {
    for (int i = 0; i < CONTEXTS; i++) st_context_destroy(((st_context **)*state)[i]);
    return 0;
}

/* ---- The reference: lists and sorts each window ---- */

enum { QUANTILES, MAD, RANK };
enum { BY_COUNT, BY_TIME, LISTED };

struct call {
    st_moving_request request;
    const char *input;
    int statistic;
    int32_t method, ties, descending, as_fraction;
    double q[2], scale;
};

struct member {
    uint64_t key;
    int64_t col;
    const char *element;
};

/* Whether a column belongs to the window of another one in its group. `steps` is its distance from that one within the group. */
static int is_inside(const st_moving_request *request, int64_t own, int64_t col, int64_t steps) {
    int64_t distance = steps - (request->center ? (request->window - 1) / 2 : 0), low = -request->window, high = 0;
    if (request->times != NULL) {
        if (!request->center && steps > 0) return 0;
        distance = (request->times[col] - request->times[own]) * (request->center ? 2 : 1);
        high = request->center ? request->window : 0;
    }
    const int has_low = request->closed == ST_CLOSED_LEFT || request->closed == ST_CLOSED_BOTH;
    const int has_high = request->closed == ST_CLOSED_RIGHT || request->closed == ST_CLOSED_BOTH;
    return (distance > low || (distance == low && has_low)) && (distance < high || (distance == high && has_high));
}

static int is_in_group(const st_moving_request *request, int64_t own, int64_t col) {
    return request->groups == NULL || request->groups[col] == request->groups[own];
}

/* Lists the columns of a window, in order, and returns their count. */
static int64_t list_window(const st_moving_request *request, int64_t window, struct member *members) {
    int64_t count = 0, steps = 0;
    if (request->starts != NULL) {
        for (int64_t col = request->starts[window]; col < request->ends[window]; col++) members[count++].col = col;
        return count;
    }
    for (int64_t col = 0; col < window; col++) steps -= is_in_group(request, window, col);
    for (int64_t col = 0; col < request->cols; col++)
        if (is_in_group(request, window, col) && is_inside(request, window, col, steps++)) members[count++].col = col;
    return count;
}

static int compare_members(const void *left, const void *right) {
    const struct member *a = left, *b = right;
    return a->key != b->key ? (a->key > b->key) - (a->key < b->key) : (a->col > b->col) - (a->col < b->col);
}

static int compare_doubles(const void *left, const void *right) {
    const double a = *(const double *)left, b = *(const double *)right;
    return (a > b) - (a < b);
}

static double median_of(double *values, int64_t n) {
    double median;
    qsort(values, (size_t)n, sizeof *values, compare_doubles);
    assert_int_equal(st_quantile_between(ST_F64, &values[(n - 1) / 2], &values[n / 2], 0.5, ST_F64, &median), ST_OK);
    return median;
}

static int compare_integers(const void *left, const void *right) {
    const uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;
    return (a > b) - (a < b);
}

/* A deviation is the gap to the nearer middle element, plus half the distance between the two. Keys differ as their integers do. */
static double integer_mad_of(const struct member *sorted, int64_t n) {
    const uint64_t low = sorted[(n - 1) / 2].key, high = sorted[n / 2].key;
    uint64_t *gaps = malloc((size_t)n * sizeof *gaps);
    for (int64_t i = 0; i < n; i++) gaps[i] = i < n / 2 ? low - sorted[i].key : sorted[i].key - high;
    qsort(gaps, (size_t)n, sizeof *gaps, compare_integers);
    const uint64_t twice = gaps[(n - 1) / 2] + gaps[n / 2] + (high - low);
    free(gaps);
    return (double)twice / 2;
}

static double mad_of(st_dtype dtype, const struct member *sorted, int64_t n) {
    if (!st_dtype_is_float(dtype)) return integer_mad_of(sorted, n);
    double *values = malloc((size_t)n * sizeof *values);
    for (int64_t i = 0; i < n; i++) values[i] = st_element_load(dtype, sorted[i].element);
    const double median = median_of(values, n);
    for (int64_t i = 0; i < n; i++) values[i] = fabs(values[i] - median);
    const double mad = isfinite(median) ? median_of(values, n) : (double)NAN;
    free(values);
    return mad;
}

static double rank_of(const struct call *call, const struct member *sorted, int64_t n, int64_t col) {
    const struct member *own = NULL;
    int64_t earlier = 0, tied = 0;
    for (int64_t i = 0; i < n; i++) own = sorted[i].col == col ? &sorted[i] : own;
    if (own == NULL) return NAN;
    for (int64_t i = 0; i < n; i++) {
        earlier += call->descending ? sorted[i].key > own->key : sorted[i].key < own->key;
        tied += sorted[i].key == own->key;
    }
    const double lowest = (double)(earlier + 1), highest = (double)(earlier + tied);
    const double rank = call->ties == ST_TIES_MIN ? lowest : call->ties == ST_TIES_MAX ? highest : (lowest + highest) / 2;
    return call->as_fraction ? rank / (double)n : rank;
}

static st_dtype result_of(const struct call *call) {
    return call->statistic == RANK ? ST_F64 : st_quantile_dtype(call->request.dtype, call->method);
}

static void write_quantile(const struct call *call, const struct member *sorted, int64_t n, double q, void *to) {
    const st_dtype dtype = call->request.dtype, result = result_of(call);
    int64_t below, above;
    double way;
    assert_int_equal(st_quantile_place(call->method, q, n, &below, &above, &way), ST_OK);
    if (result == dtype && below == above)
        memcpy(to, sorted[below].element, (size_t)st_dtype_size(result));
    else
        assert_int_equal(st_quantile_between(dtype, sorted[below].element, sorted[above].element, way, result, to), ST_OK);
}

static void write_reference(const struct call *call, int64_t row, int64_t window, int64_t quantile, struct member *members, void *to) {
    const st_moving_request *request = &call->request;
    const st_order order = st_order_of(request->dtype, 0, ST_NAN_GREATEST);
    const int64_t count = list_window(request, window, members), last = count > 0 ? members[count - 1].col : -1;
    int64_t n = 0;
    for (int64_t i = 0; i < count; i++) {
        const int64_t col = members[i].col;
        const char *element = call->input + (row * request->row_stride + col * request->col_stride) * st_dtype_size(request->dtype);
        const uint64_t bits = st_element_bits(element, order.bits);
        if (!st_bits_are_nan(request->dtype, bits)) members[n++] = (struct member){st_key_of(&order, bits), col, element};
    }
    qsort(members, (size_t)n, sizeof *members, compare_members);
    if (n == 0 || n < request->min_count)
        st_element_store(result_of(call), to, NAN);
    else if (call->statistic == MAD)
        st_element_store(result_of(call), to, mad_of(request->dtype, members, n) / call->scale);
    else if (call->statistic == RANK)
        st_element_store(ST_F64, to, rank_of(call, members, n, request->starts != NULL || last < window ? last : window));
    else
        write_quantile(call, members, n, call->q[quantile], to);
}

/* ---- Random cases ---- */

static st_status run_call(st_context *context, const struct call *call, void *values) {
    if (call->statistic == MAD) return st_moving_mads(context, &call->request, call->input, call->scale, values);
    if (call->statistic == RANK)
        return st_moving_ranks(context, &call->request, call->input, call->ties, call->descending, call->as_fraction, values);
    return st_moving_quantiles(context, &call->request, call->input, call->method, call->q, 2, values);
}

/* Bounds that advance, jitter or jump. */
static void pick_bounds(st_random *random, int64_t cols, int64_t size, int64_t windows, int64_t *starts, int64_t *ends) {
    const int jumps = windows <= 1000 && st_random_chance(random, 1, 3), jitters = st_random_chance(random, 1, 2);
    for (int64_t i = 0; i < windows; i++) {
        ends[i] = jumps ? st_random_between(random, 0, cols) : (i + 1) * cols / windows;
        const int64_t length = size - (jitters ? st_random_between(random, 0, size < 100 ? size : 100) : 0);
        starts[i] = ends[i] > length ? ends[i] - length : 0;
    }
}

/* Times with ties, bursts and gaps, which are sorted only within each group. */
static void pick_times(st_random *random, const st_moving_request *request, int64_t *times) {
    int64_t now = st_random_between(random, -1000, 1000), longest = 4;
    for (int64_t col = 0; col < request->cols; col++) {
        if (st_random_chance(random, 1, 300)) longest = (int64_t)1 << st_random_below(random, 6);
        now += st_random_between(random, 0, longest) / 2 + (st_random_chance(random, 1, 2000) ? request->window : 0);
        times[col] = now - (request->groups != NULL ? 77 * (int64_t)request->groups[col] : 0);
    }
}

static void pick_windows(st_random *random, int64_t rows, int64_t cols, int64_t size, int64_t *numbers, int32_t *groups,
                         st_moving_request *request) {
    const uint64_t kind = st_random_below(random, 3);
    if (kind == LISTED) {
        const int64_t windows = st_random_between(random, 1, 2 * cols);
        pick_bounds(random, cols, size, windows, numbers, numbers + windows);
        st_moving_request_init_bounds(request, rows, cols, numbers, numbers + windows, windows);
        return;
    }
    st_moving_request_init(request, rows, cols, size);
    request->center = st_random_chance(random, 1, 2);
    request->closed = (int32_t)st_random_below(random, 4);
    if (st_random_chance(random, 1, 2)) {
        request->groups = groups;
        request->group_count = st_random_between(random, 1, st_random_chance(random, 1, 2) ? 4 : cols);
        for (int64_t col = 0; col < cols; col++) groups[col] = (int32_t)st_random_below(random, (uint64_t)request->group_count);
    }
    if (kind == BY_TIME) {
        pick_times(random, request, numbers);
        request->times = numbers;
    }
}

static void pick_statistic(st_random *random, int64_t size, struct call *call) {
    st_moving_request *request = &call->request;
    request->dtype = (st_dtype)st_random_between(random, ST_F32, st_random_chance(random, 1, 2) ? ST_F64 : ST_U64);
    if (st_random_chance(random, 1, 4)) request->dtype = st_random_chance(random, 1, 2) ? ST_I64 : ST_U64; /* doubles may not hold them */
    request->min_count = st_random_chance(random, 1, 2) ? 1 : st_random_between(random, 0, size);
    if (st_random_chance(random, 1, 5)) request->min_count = size + st_random_between(random, -1, 2);
    call->statistic = (int)st_random_below(random, 3);
    call->method = call->statistic == QUANTILES && st_random_chance(random, 1, 2) ? (int32_t)st_random_below(random, 13) : 0;
    call->q[0] = 0.5;
    call->q[1] = (double)st_random_below(random, 11) / 10;
    call->scale = st_random_chance(random, 1, 2) ? 1 : 0.6745;
    call->ties = (int32_t)st_random_below(random, 3);
    call->descending = st_random_chance(random, 1, 2);
    call->as_fraction = st_random_chance(random, 1, 2);
    if (st_dtype_is_float(result_of(call))) return;
    request->min_count = 1; /* and no window may be empty */
    if (request->starts != NULL || request->closed == ST_CLOSED_LEFT || request->closed == ST_CLOSED_NEITHER) call->method = 0;
}

static void check_results(st_random *random, const struct call *call, const char *values, int samples) {
    const st_moving_request *request = &call->request;
    const st_dtype result = result_of(call);
    const size_t size = (size_t)st_dtype_size(result);
    struct member *members = calloc((size_t)request->cols, sizeof *members);
    for (int i = 0; i < samples; i++) {
        const int64_t row = st_random_between(random, 0, request->rows - 1), quantile = call->statistic == QUANTILES ? i % 2 : 0;
        const int64_t window = i < 2 ? i * (request->windows - 1) : st_random_between(random, 0, request->windows - 1);
        const int64_t at = quantile * request->value_stride + row * request->value_row_stride + window * request->value_col_stride;
        const char *found = values + (size_t)at * size;
        uint64_t wanted = 0;
        write_reference(call, row, window, quantile, members, &wanted);
        if (call->statistic != QUANTILES && isnan(st_element_load(result, &wanted)) && isnan(st_element_load(result, found))) continue;
        if (memcmp(found, &wanted, size) != 0)
            fail_msg("statistic %d of dtype %d, window %lld of %lld: %g, not %g", call->statistic, request->dtype, (long long)window,
                     (long long)request->windows, st_element_load(result, found), st_element_load(result, &wanted));
    }
    free(members);
}

/* A sample of the results must equal the reference, and all must be the same on every instruction set and for one thread. */
static void check_case(st_context **contexts, st_random *random, int64_t rows, int64_t cols, int64_t size, int samples) {
    int64_t *numbers = calloc((size_t)cols * 4, sizeof *numbers);
    int32_t *groups = calloc((size_t)cols, sizeof *groups);
    char *input = calloc((size_t)(rows * cols), 8);
    struct call call = {.input = input};
    st_moving_request *request = &call.request;
    pick_windows(random, rows, cols, size, numbers, groups, request);
    pick_statistic(random, size, &call);
    st_random_fill_any(random, request->dtype, input, (size_t)(rows * cols));
    if (st_random_chance(random, 1, 3)) {
        request->row_stride = request->value_row_stride = 1;
        request->col_stride = request->value_col_stride = rows;
    }
    if (st_random_chance(random, 1, 8)) {
        call.input += (cols - 1) * request->col_stride * st_dtype_size(request->dtype);
        request->col_stride = -request->col_stride;
    }
    const size_t bytes = (size_t)request->value_stride * 2 * 8;
    char *values = calloc(2, bytes);
    assert_int_equal(run_call(contexts[0], &call, values), ST_OK);
    check_results(random, &call, values, samples);
    request->threads = 1;
    assert_int_equal(run_call(contexts[st_random_between(random, 1, CONTEXTS - 1)], &call, values + bytes), ST_OK);
    assert_true(memcmp(values, values + bytes, bytes) == 0);
    free(values);
    free(input);
    free(groups);
    free(numbers);
}

static void check_cases(void **state, int cases, int64_t max_rows, int64_t max_cols, int64_t max_size, int samples) {
    st_random random;
    st_random_seed(&random, (uint64_t)max_size);
    for (int i = 0; i < cases; i++) {
        const int64_t rows = st_random_between(&random, 1, max_rows), cols = st_random_between(&random, max_cols / 32 + 1, max_cols);
        check_case(*state, &random, rows, cols, st_random_size(&random, max_size), samples);
    }
}

static void test_short_rows(void **state) { check_cases(state, 7000, 3, 24, 12, 10); }
static void test_several_blocks(void **state) { check_cases(state, 300, 2, 2500, 320, 60); }
static void test_several_tiles(void **state) { check_cases(state, 15, 2, 60000, 40, 40); }
static void test_long_windows(void **state) { check_cases(state, 18, 1, 60000, 20000, 12); }

/* The shortest lengths have their own networks. The longest ones are beyond those that take a lane each. */
static void test_every_short_length(void **state) {
    enum { COLS = 300 };
    double input[COLS], values[COLS];
    st_random random;
    st_random_seed(&random, 3);
    for (int round = 0; round < 2 * 100; round++) {
        struct call call = {.input = (const char *)input, .statistic = round % 2 ? MAD : RANK, .scale = 1};
        st_moving_request_init(&call.request, 1, COLS, round / 2 + 1);
        call.request.dtype = ST_F64;
        call.request.center = st_random_chance(&random, 1, 2);
        st_random_fill(&random, ST_F64, ST_DATA_NORMAL, input, COLS);
        st_random_fill(&random, ST_F64, ST_DATA_NAN, input, COLS / 3);
        for (int i = 0; i < CONTEXTS; i++) {
            assert_int_equal(run_call(((st_context **)*state)[i], &call, values), ST_OK);
            check_results(&random, &call, (const char *)values, 60);
        }
    }
}

static void test_extreme_times(void **state) {
    const int64_t times[] = {INT64_MIN, -2, 0, INT64_MAX - 1, INT64_MAX};
    const float x[] = {1, 2, 3, 4, 5};
    const double sizes[2][5] = {{1, 2, 2, 2, 2}, {1, 1, 2, 1, 2}}; /* up to each column, so its rank; the second row is centered */
    double ranks[5];
    st_moving_request request;
    st_moving_request_init(&request, 1, 5, INT64_MAX);
    request.times = times;
    for (request.center = 0; request.center < 2; request.center++) {
        assert_int_equal(st_moving_ranks(*(st_context **)*state, &request, x, ST_TIES_MIN, 0, 0, ranks), ST_OK);
        assert_memory_equal(ranks, sizes[request.center], sizeof ranks);
    }
}

/* Both open ends round to a column's own time, which must stay inside. */
static void test_a_window_below_the_precision_of_float_times(void **state) {
    const double times[] = {1e17, 1e17, 2e17}, q = 1;
    const float x[] = {1, 2, 3}, maxima[2][3] = {{1, 2, 3}, {2, 2, 3}}; /* the second row is centered */
    float values[3];
    st_moving_request request;
    st_moving_request_init(&request, 1, 3, 1);
    st_moving_request_set_float_times(&request, times, 1);
    for (request.center = 0; request.center < 2; request.center++) {
        request.closed = request.center ? ST_CLOSED_NEITHER : ST_CLOSED_RIGHT;
        assert_int_equal(st_moving_quantiles(*(st_context **)*state, &request, x, ST_QUANTILE_LOWER, &q, 1, values), ST_OK);
        assert_memory_equal(values, maxima[request.center], sizeof values);
    }
}

/* In quarters of a day, the windows are those of integer times. */
static void test_float_times(void **state) {
    enum { COLS = 700 };
    st_context *context = *(st_context **)*state;
    int64_t ticks[COLS];
    int32_t groups[COLS];
    double days[COLS], wanted[COLS], found[COLS];
    float x[COLS];
    st_random random;
    st_random_seed(&random, 1);
    st_random_fill(&random, ST_F32, ST_DATA_NORMAL, x, COLS);
    for (int i = 0; i < 64; i++) {
        st_moving_request request;
        st_moving_request_init(&request, 1, COLS, st_random_between(&random, 1, 40));
        request.closed = i % 4;
        request.center = i / 4 % 2;
        request.groups = i / 8 % 2 ? groups : NULL;
        request.group_count = 3;
        request.times = ticks;
        for (int col = 0; col < COLS; col++) groups[col] = (int32_t)st_random_below(&random, 3);
        pick_times(&random, &request, ticks);
        for (int col = 0; col < COLS; col++) days[col] = (double)ticks[col] / 4;
        assert_int_equal(st_moving_ranks(context, &request, x, ST_TIES_MIN, 0, 1, wanted), ST_OK);
        st_moving_request_set_float_times(&request, days, (double)request.window / 4);
        assert_int_equal(st_moving_ranks(context, &request, x, ST_TIES_MIN, 0, 1, found), ST_OK);
        assert_memory_equal(found, wanted, sizeof found);
    }
}

static void test_pandas_rounding(void **state) {
    const double x[] = {-1, 0x1.8p-53, 1.1, INFINITY, NAN}, q = 0.75;
    const double midpoints[] = {-1, (x[0] + x[1]) / 2, (x[1] + x[2]) / 2, INFINITY, INFINITY};
    const double linear[] = {-1, x[0] + (x[1] - x[0]) * q, x[1] + (x[2] - x[1]) * q, INFINITY, INFINITY};
    double y[5];
    st_context *context = *(st_context **)*state;
    st_moving_request request;
    st_moving_request_init(&request, 1, 5, 2);
    assert_int_equal(st_moving_quantiles(context, &request, x, ST_PANDAS_ROUNDING, &q, 1, y), ST_E_ARGUMENT);
    request.dtype = ST_F64;
    assert_int_equal(st_moving_quantiles(context, &request, x, ST_QUANTILE_MIDPOINT + ST_PANDAS_ROUNDING, &q, 1, y), ST_OK);
    assert_memory_equal(y, midpoints, sizeof y);
    assert_int_equal(st_moving_quantiles(context, &request, x, ST_QUANTILE_LINEAR + ST_PANDAS_ROUNDING, &q, 1, y), ST_OK);
    assert_memory_equal(y, linear, sizeof y);
}

/* ---- Errors and resources ---- */

static void test_invalid_arguments(void **state) {
    st_context *context = *(st_context **)*state;
    const float x[] = {1, 2, 3, 4};
    const int64_t unsorted[] = {5, 1, 4, 0}, starts[] = {0, 3}, ends[] = {4, 2}, sparse[] = {0, 10, 20, 30};
    const int32_t groups[] = {0, 1, 0, 1};
    double y[4] = {7};
    st_moving_request valid, request;
    st_moving_request_init(&valid, 1, 4, 2);
#define REJECTS(change, call, text)                                                                                                        \
    request = valid;                                                                                                                       \
    (change);                                                                                                                              \
    assert_int_equal(call, ST_E_ARGUMENT);                                                                                                 \
    assert_non_null(strstr(st_last_message(), text))
    static const double days[] = {0, 1, 2, 3};
#define MADS st_moving_mads(context, &request, x, 1, y)
    REJECTS(request.struct_size = 8, MADS, "struct_size");
    REJECTS(request.window = 0, MADS, "window is 0");
    REJECTS(request.windows = 3, MADS, "windows is 3");
    REJECTS(request.windows = 0, MADS, "windows is 0");
    REJECTS(request.closed = 4, MADS, "closed");
    REJECTS(request.center = 2, MADS, "center");
    REJECTS(request.min_count = -1, MADS, "min_count");
    REJECTS(request.dtype = 99, MADS, "dtype");
    REJECTS(request.times = unsorted, MADS, "times[1] is earlier than times[0]");
    REJECTS(request.times = (const void *)y, MADS, "values overlaps times");
    REJECTS((request.groups = groups, request.group_count = 1), MADS, "groups[1] is 1");
    REJECTS((request.groups = groups, request.group_count = 2, request.times = unsorted), MADS, "times[2] is earlier than times[0]");
    REJECTS(st_moving_request_set_float_times(&request, days, -1), MADS, "positive and finite");
    REJECTS(st_moving_request_set_float_times(&request, days, INFINITY), MADS, "positive and finite");
    REJECTS((request.times = unsorted, request.window = -1), MADS, "window is -1");
    REJECTS((request.times = starts, request.window = -5184000000000000), MADS, "window is -5184"); /* 60 days of nanoseconds */
    REJECTS((st_moving_request_set_float_times(&request, days, 1), request.window = 3), MADS, "window 0");
    REJECTS((st_moving_request_set_float_times(&request, days, 1), request.times = unsorted), MADS, "times must be NULL");
    REJECTS(st_moving_request_set_float_times(&request, NULL, 1), MADS, "float_times is NULL");
    REJECTS(st_moving_request_set_float_times(&request, (const void *)y, 1), MADS, "values overlaps times");
    REJECTS((st_moving_request_set_float_times(&request, days, 1), request.starts = starts, request.ends = ends), MADS, "defaults");
    REJECTS(request.starts = starts, MADS, "set both");
    REJECTS((request.starts = starts, request.ends = ends), MADS, "defaults");
    REJECTS(st_moving_request_init_bounds(&request, 1, 4, starts, ends, 2), MADS, "starts[1] is 3");
    REJECTS(st_moving_request_init_bounds(&request, 1, 3, starts, ends, 1), MADS, "ends[0] is 4");
    REJECTS((void)0, st_moving_mads(context, &request, x, 0, y), "scale");
    REJECTS((void)0, st_moving_mads(context, &request, NULL, 1, y), "input is NULL");
    REJECTS((void)0, st_moving_ranks(context, &request, x, 3, 0, 0, y), "ties");
    REJECTS((request.dtype = ST_I32, request.closed = ST_CLOSED_LEFT),
            st_moving_quantiles(context, &request, x, ST_QUANTILE_LOWER, &(double){0.5}, 1, y), "window 0 has 0 elements");
    valid.dtype = ST_I32;
    valid.min_count = 2;
    REJECTS((request.times = sparse, request.window = 4, request.center = 1),
            st_moving_quantiles(context, &request, x, ST_QUANTILE_LOWER, &(double){0.5}, 1, y), "window 0 has 1 elements");
    REJECTS(request.closed = ST_CLOSED_BOTH, st_moving_quantiles(context, &request, x, ST_QUANTILE_LOWER, &(double){0.5}, 1, y),
            "window 0 has 1 elements");
#undef MADS
#undef REJECTS
    assert_true(y[0] == 7);
}

/* Without results, the arrays may be NULL. A row without columns still has its listed windows. */
static void test_empty_requests(void **state) {
    st_context *context = *(st_context **)*state;
    const int64_t zero = 0;
    int64_t time = 0;
    double rank = 0;
    st_moving_request request;
    for (int i = 0; i < 6; i++) {
        st_moving_request_init(&request, i % 3 != 0, i % 3 != 1, 2);
        request.closed = i < 3 ? ST_CLOSED_RIGHT : ST_CLOSED_BOTH;
        assert_int_equal(st_moving_quantiles(context, &request, NULL, ST_QUANTILE_LINEAR, NULL, i % 3 != 2, NULL), ST_OK);
    }
    st_moving_request_init_bounds(&request, 1, 0, &zero, &zero, 1);
    request.dtype = ST_I64;
    assert_int_equal(st_moving_ranks(context, &request, NULL, 0, 0, 0, &rank), ST_OK);
    assert_int_equal(st_moving_time_quantiles(context, &request, NULL, ST_QUANTILE_LINEAR, &(double){0.5}, 1, &time), ST_OK);
    assert_true(isnan(rank) && time == ST_NAT);
}

enum { LONG_ROW = 1 << 17 };
static float ramp[LONG_ROW];
static int64_t ticks[LONG_ROW];
static int32_t one_group[LONG_ROW];
static double results[LONG_ROW];

static struct call timed_call(int64_t cols, int statistic) {
    struct call call = {.input = (const char *)ramp, .statistic = statistic, .scale = 1};
    for (int i = 0; i < LONG_ROW; i++) ramp[i] = (float)(ticks[i] = i - i % 2); /* times that repeat have no grid */
    st_moving_request_init(&call.request, 1, cols, 500);
    call.request.times = ticks;
    return call;
}

/* Returns the status of a call whose n-th allocation or thread fails, and the memory that it added to the context's. */
static st_status run_failing(const struct call *call, int32_t threads, int64_t n, int64_t *peak_bytes) {
    st_failing_host failing;
    st_failing_host_open(&failing, 0);
    st_context *context = open_context(&failing.host, threads, NULL);
    failing.fail_at = n == 0 ? 0 : failing.events + n;
    const int64_t before = failing.peak_bytes = failing.live_bytes;
    const st_status status = run_call(context, call, results);
    *peak_bytes = failing.peak_bytes - before;
    st_context_destroy(context);
    assert_true(st_failing_host_close(&failing));
    return status;
}

static void test_memory(void **state) {
    (void)state;
    for (int statistic = QUANTILES; statistic <= RANK; statistic++) {
        struct call call = timed_call(LONG_ROW / 8, statistic);
        int64_t shorter, bytes, failures = 0;
        assert_int_equal(run_failing(&call, 1, 0, &shorter), ST_OK);
        call = timed_call(LONG_ROW, statistic);
        assert_int_equal(run_failing(&call, 1, 0, &bytes), ST_OK);
        assert_true(bytes <= shorter + shorter / 8);
        call = timed_call(LONG_ROW / 4, statistic);
        call.request.groups = one_group;
        call.request.group_count = 1;
        for (int64_t n = 1; n <= 8; n++) {
            const st_status status = run_failing(&call, 2, n, &bytes);
            assert_true(status == ST_OK || status == ST_E_MEMORY);
            failures += status != ST_OK;
        }
        assert_true(failures >= 4);
    }
}

static int32_t always_stop(void *user) { return user == NULL; }

static void test_cancellation(void **state) {
    (void)state;
    st_context *context;
    const st_context_options options = {.struct_size = sizeof options, .threads = 1, .wgpu_library = "none", .stops = always_stop};
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    for (int statistic = QUANTILES; statistic <= RANK; statistic++) {
        struct call call = timed_call(LONG_ROW, statistic);
        call.request.rows = 1 << 16; /* minutes of work on the same row */
        call.request.row_stride = call.request.value_row_stride = 0;
        assert_int_equal(run_call(context, &call, results), ST_E_STATE);
    }
    st_context_destroy(context);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_short_rows),         cmocka_unit_test(test_several_blocks),
        cmocka_unit_test(test_several_tiles),      cmocka_unit_test(test_long_windows),
        cmocka_unit_test(test_every_short_length), cmocka_unit_test(test_extreme_times),
        cmocka_unit_test(test_float_times),        cmocka_unit_test(test_a_window_below_the_precision_of_float_times),
        cmocka_unit_test(test_pandas_rounding),    cmocka_unit_test(test_invalid_arguments),
        cmocka_unit_test(test_empty_requests),     cmocka_unit_test(test_memory),
        cmocka_unit_test(test_cancellation)};
    return cmocka_run_group_tests(tests, open_contexts, close_contexts);
}
