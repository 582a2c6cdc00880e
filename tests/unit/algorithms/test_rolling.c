/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_rolling.c - st_rolling_quantiles against a scalar reference on every instruction set, and its errors and memory use. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/memory.h"
#include "default_seed.h"
#include "dirty_host.h"
#include "failing_host.h"
#include "random_elements.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "rank/order.h"
#include "rolling/rolling_job.h"
#include "spiraltorch/spiraltorch.h"

static st_context *open_context(const st_host *host, int32_t threads, const char *disabled) {
    st_context *context = NULL;
    const st_context_options options = {
        .struct_size = sizeof options, .threads = threads, .host = host, .cpu_disable = disabled, .wgpu_library = "none"};
    return st_context_create(&options, &context) == ST_OK ? context : NULL;
}

/* ---- the reference: a sorted array of the window's numbers, updated by insertion ----------------------------------------- */

enum { MAX_QUANTILES = 2 };

struct member {
    uint64_t key;
    const char *element;
};

static void write_reference(const st_rolling_request *request, const struct member *sorted, int64_t n, double q, char *to) {
    const st_dtype result = st_quantile_dtype(request->dtype, request->method);
    int64_t below, above;
    double way;
    if (n == 0 || n < request->min_count) {
        st_element_store(result, to, NAN);
        return;
    }
    assert_int_equal(st_quantile_place(request->method, q, n, &below, &above, &way), ST_OK);
    if (result == request->dtype && below == above && sorted[below].element != NULL)
        memcpy(to, sorted[below].element, (size_t)st_dtype_size(result));
    else
        assert_int_equal(st_quantile_between(request->dtype, sorted[below].element, sorted[above].element, way, result, to), ST_OK);
}

static void reference_row(const st_rolling_request *request, const char *row, const double *q, char *values) {
    const st_order order = st_order_of(request->dtype, 0, ST_NAN_GREATEST);
    const int64_t step = request->col_stride * st_dtype_size(request->dtype), after = request->center ? (request->window - 1) / 2 : 0;
    const int64_t result_size = st_dtype_size(st_quantile_dtype(request->dtype, request->method));
    struct member *sorted = calloc((size_t)request->cols, sizeof *sorted);
    int64_t n = 0;
    for (int64_t last = 0; last < request->cols + after; last++) {
        const uint64_t bits = last < request->cols ? st_element_bits(row + last * step, order.bits) : 0;
        if (last < request->cols && !st_bits_are_nan(request->dtype, bits)) {
            int64_t at = n++;
            for (; at > 0 && sorted[at - 1].key > st_key_of(&order, bits); at--) sorted[at] = sorted[at - 1];
            sorted[at] = (struct member){st_key_of(&order, bits), row + last * step};
        }
        for (int64_t at = 0; last >= request->window && at < n; at++)
            if (sorted[at].element == row + (last - request->window) * step)
                memmove(sorted + at, sorted + at + 1, (size_t)(--n - at) * sizeof *sorted);
        for (int64_t i = 0; last >= after && i < request->count && i < MAX_QUANTILES; i++)
            write_reference(request, sorted, n, q[i],
                            values + (i * request->value_stride + (last - after) * request->value_col_stride) * result_size);
    }
    free(sorted);
}

/* ---- random cases -------------------------------------------------------------------------------------------------------- */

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

/* Rows or columns are adjacent. Sometimes every other element is skipped. */
static void pick_layout(st_random *random, st_rolling_request *request) {
    if (st_random_chance(random, 1, 3)) {
        request->row_stride = 1;
        request->col_stride = request->rows;
    }
    if (st_random_chance(random, 1, 3)) {
        request->value_row_stride = 1;
        request->value_col_stride = request->rows;
    }
    if (st_random_chance(random, 1, 6)) {
        request->row_stride *= 2;
        request->col_stride *= 2;
    }
    if (st_random_chance(random, 1, 6)) {
        request->value_stride *= 2;
        request->value_row_stride *= 2;
        request->value_col_stride *= 2;
    }
    if (st_random_chance(random, 1, 8)) request->col_stride = -request->col_stride;
}

static st_rolling_request random_request(st_random *random, int64_t rows, int64_t cols, int64_t window) {
    st_rolling_request request;
    st_rolling_request_init(&request, rows, cols, window, st_random_between(random, 1, MAX_QUANTILES));
    request.dtype = (st_dtype)st_random_between(random, ST_F32, st_random_chance(random, 1, 2) ? ST_F64 : ST_U64);
    request.method = st_random_chance(random, 1, 2) ? ST_QUANTILE_LINEAR : (int32_t)st_random_below(random, 13);
    request.center = st_random_chance(random, 1, 2);
    if (st_random_chance(random, 2, 3)) request.min_count = st_random_between(random, 0, window);
    if (!st_dtype_is_float(st_quantile_dtype(request.dtype, request.method))) request.min_count = 1;
    pick_layout(random, &request);
    return request;
}

/* Overwrites stretches of a row with one of its elements, with NaN, or with the element a window earlier. A few are left as they are. */
static void make_repetitive(st_random *random, const st_rolling_request *request, char *row) {
    const int64_t size = st_dtype_size(request->dtype), step = request->col_stride * size;
    for (int64_t col = 0; col < request->cols;) {
        const int64_t end = col + st_random_between(random, 1, 2 * request->cols);
        const uint32_t odds = 1U << st_random_below(random, 11);
        const int is_periodic = st_random_chance(random, 1, 4);
        uint64_t filler = 0;
        if (st_random_chance(random, 1, 2)) memcpy(&filler, row + col * step, (size_t)size);
        if (st_dtype_is_float(request->dtype) && st_random_chance(random, 1, 2)) st_element_store(request->dtype, &filler, NAN);
        for (; col < end && col < request->cols; col++) {
            const void *from = is_periodic && col >= request->window ? (const void *)(row + (col - request->window) * step) : &filler;
            if (!st_random_chance(random, 1, odds)) memcpy(row + col * step, from, (size_t)size);
        }
    }
}

/* Repeats the start of a row with about the period of the window. Most elements get other low bits or, if they are zero, either sign. */
static void make_periodic(st_random *random, const st_rolling_request *request, char *row) {
    const int64_t size = st_dtype_size(request->dtype), step = request->col_stride * size;
    const int64_t period = st_rolling_max(request->window + st_random_between(random, -1, 1), 1);
    const st_order order = st_order_of(request->dtype, 0, ST_NAN_GREATEST);
    const uint32_t odds = 32U << st_random_below(random, 6);
    if (st_random_chance(random, 1, 2)) { /* a sawtooth, which keeps some of the random elements */
        for (int64_t col = 0; col < period && col < request->cols; col++) {
            const int64_t level = col * 100 / period - 50;
            if (st_random_chance(random, 1, odds)) continue;
            if (st_dtype_is_float(request->dtype))
                st_element_store(request->dtype, row + col * step, (double)level);
            else
                st_store_bits((size_t)size, (uint64_t)level, row + col * step);
        }
    }
    for (int64_t col = period; col < request->cols; col++) {
        const uint64_t bits = st_element_bits(row + col % period * step, order.bits);
        const int is_zero = order.negative_zero != 0 && (bits & order.mask >> 1) == 0;
        const uint64_t noise = is_zero ? order.negative_zero * st_random_below(random, 2) : st_random_below(random, 4);
        if (!st_random_chance(random, 1, odds)) st_store_bits((size_t)size, bits ^ noise, row + col * step);
    }
}

typedef void (*row_pattern)(st_random *random, const st_rolling_request *request, char *row);

static void check_case(st_context **contexts, st_random *random, int64_t rows, int64_t cols, int64_t window, row_pattern pattern) {
    const st_rolling_request request = random_request(random, rows, cols, window);
    const double q[] = {st_random_chance(random, 2, 3) ? 0.5 : (double)st_random_below(random, 2),
                        (double)st_random_below(random, 1001) / 1000};
    const int64_t size = st_dtype_size(request.dtype), result_size = st_dtype_size(st_quantile_dtype(request.dtype, request.method));
    const int64_t total = (rows - 1) * request.row_stride + (cols - 1) * llabs(request.col_stride) + 1;
    const size_t bytes = (size_t)(request.count * request.value_stride * result_size);
    char *elements = malloc((size_t)(total * size)), *wanted = malloc(bytes), *found = malloc(bytes);
    st_random_fill_any(random, request.dtype, elements, (size_t)total);
    memset(wanted, 0x5a, bytes);
    char *input = elements + (request.col_stride < 0 ? (1 - cols) * request.col_stride * size : 0);
    for (int64_t row = 0; pattern != NULL && row < rows; row++) pattern(random, &request, input + row * request.row_stride * size);
    for (int64_t row = 0; row < rows; row++)
        reference_row(&request, input + row * request.row_stride * size, q, wanted + row * request.value_row_stride * result_size);
    for (int i = 0; i < CONTEXTS; i++) {
        memset(found, 0x5a, bytes);
        assert_int_equal(st_rolling_quantiles(contexts[i], &request, input, q, found), ST_OK);
        if (memcmp(found, wanted, bytes) != 0)
            fail_msg("%s %lldx%lld, window %lld, min_count %lld, center %d, %s, without \"%s\"", st_dtype_name(request.dtype),
                     (long long)rows, (long long)cols, (long long)window, (long long)request.min_count, request.center,
                     st_quantile_method_name(request.method), disabled[i]);
    }
    free(elements);
    free(wanted);
    free(found);
}

static void check_cases(st_context **contexts, int cases, int64_t max_rows, int64_t max_cols, int64_t max_window, row_pattern pattern) {
    st_random random;
    const uint64_t seed = st_default_seed();
    print_message("ST_TEST_SEED=%llu\n", (unsigned long long)seed);
    st_random_seed(&random, seed);
    for (int i = 0; i < cases; i++) {
        const int64_t rows = st_random_between(&random, 1, max_rows), cols = st_random_between(&random, 1, max_cols);
        check_case(contexts, &random, rows, cols, st_random_size(&random, max_window), pattern);
    }
}

static void test_short_rows(void **state) { check_cases(*state, 1300, 3, 120, 100, NULL); }
static void test_many_rows(void **state) {
    check_cases(*state, 20, 700, 70, 50, NULL);
    check_cases(*state, 100, 40, 70, 50, NULL);
}
static void test_short_windows_of_long_rows(void **state) { check_cases(*state, 10, 2, 90000, 12, NULL); }
static void test_several_blocks(void **state) { check_cases(*state, 100, 4, 5000, 300, NULL); }
static void test_long_windows(void **state) { check_cases(*state, 6, 1, 25000, 3000, NULL); }

static void test_repetitive_rows(void **state) {
    check_cases(*state, 300, 3, 1200, 600, make_repetitive);
    check_cases(*state, 40, 3, 30000, 40, make_repetitive);
    check_cases(*state, 15, 2, 30000, 300, make_repetitive);
}

static void test_periodic_rows(void **state) {
    check_cases(*state, 120, 2, 4000, 150, make_periodic);
    check_cases(*state, 12, 2, 30000, 700, make_periodic);
}

enum { TILE = 8192, TILES = 5, TILED_COLS = TILES * TILE, TILED_WINDOW = 101 };

/* Asserts which tiles of a row an algorithm finishes, and that the whole call is right. */
static void check_tiles(st_context **contexts, st_status (*algorithm)(const st_rolling_job *, int, st_finished_tiles *), int max_samples,
                        const double *x, const uint8_t *flags) {
    static double wanted[TILED_COLS], found[TILED_COLS];
    static const double half = 0.5;
    for (int i = 0; i < CONTEXTS; i++) {
        st_context *context = contexts[i];
        st_rolling_job job = {.resources = st_resources_of(context),
                              .before = TILED_WINDOW - 1,
                              .window = TILED_WINDOW,
                              .result = ST_F64,
                              .size = sizeof *x,
                              .result_size = sizeof *x,
                              .input = (const char *)x,
                              .q = &half,
                              .values = (char *)found};
        st_rolling_request_init(&job.request, 1, TILED_COLS, TILED_WINDOW, 1);
        job.request.dtype = ST_F64;
        job.request.threads = 1;
        job.request.min_count = 1;
        assert_int_equal(algorithm(&job, max_samples, &job.finished), ST_OK);
        assert_int_equal(job.finished.count, TILES);
        assert_memory_equal(job.finished.flags, flags, TILES);
        st_release(&job.resources->host, job.finished.flags, job.finished.count);
        reference_row(&job.request, job.input, &half, (char *)wanted);
        assert_int_equal(st_rolling_quantiles(context, &job.request, x, &half, found), ST_OK);
        assert_memory_equal(found, wanted, sizeof found);
    }
}

/* A row of five tiles: 95% NaN, noise, 99% zeros, zeros of both signs, and a constant. */
static void test_only_tiles_with_few_steps_skip_the_other_algorithms(void **state) {
    static double x[TILED_COLS];
    st_random random;
    st_random_seed(&random, 1);
    st_random_fill(&random, ST_F64, ST_DATA_NORMAL, x, TILED_COLS);
    for (int i = 0; i < TILE; i++) {
        if (st_random_chance(&random, 95, 100)) x[i] = NAN;
        if (st_random_chance(&random, 99, 100)) x[2 * TILE + i] = 0;
        x[3 * TILE + i] = i < TILE - TILED_WINDOW && st_random_chance(&random, 1, 20) ? -0.0 : 0.0;
        x[4 * TILE + i] = 7;
    }
    check_tiles(*state, st_rolling_repeating_windows, 20, x, (uint8_t[]){1, 0, 1, 0, 1});
}

/* Five tiles: a sawtooth, noise, the sawtooth with a few NaNs, a trend, and the sawtooth with a stretch that the sample underrates. */
static void test_only_tiles_with_close_pairs_take_the_heaps(void **state) {
    static double x[TILED_COLS];
    st_random random;
    st_random_seed(&random, 1);
    st_random_fill(&random, ST_F64, ST_DATA_NORMAL, x, TILED_COLS);
    for (int i = 0; i < TILED_COLS; i++) {
        if (i / TILE != 1) x[i] = i / TILE == 3 ? i : i % (TILED_WINDOW + 1) + x[i] / 100;
        if (i / TILE == 2 && i % 300 == 0) x[i] = NAN;
        if (i / TILE == 4 && i % TILE < 600) x[i] = i;
    }
    check_tiles(*state, st_rolling_periodic_windows, 10, x, (uint8_t[]){1, 0, 1, 0, 0});
}

/* The keys of these elements equal the one that marks an unused node of a heap. */
static void test_periodic_rows_with_extreme_elements(void **state) {
    enum { COLS = 3000, WINDOW = 100 };
    static const double q[] = {0, 0.99};
    static uint64_t x[COLS];
    static double wanted[2 * COLS], found[2 * COLS];
    st_rolling_request request;
    st_rolling_request_init(&request, 1, COLS, WINDOW, 2);
    request.dtype = ST_U64;
    for (int i = 0; i < COLS; i++) x[i] = (uint64_t)(i % WINDOW * 10 + i / WINDOW % 2);
    for (int i = WINDOW - 1; i < COLS; i += 2 * WINDOW) x[i] = UINT64_MAX;
    reference_row(&request, (const char *)x, q, (char *)wanted);
    assert_int_equal(st_rolling_quantiles(*(st_context **)*state, &request, x, q, found), ST_OK);
    assert_memory_equal(found, wanted, sizeof found);
}

/* The two middle elements are always far apart in rank, so each step crosses several levels of the rank set. */
static void test_alternating_signs(void **state) {
    enum { COLS = 600000, WINDOW = 200000 };
    int32_t *x = malloc(COLS * sizeof *x);
    double *medians = malloc(COLS * sizeof *medians);
    st_rolling_request request;
    st_rolling_request_init(&request, 1, COLS, WINDOW, 1);
    request.dtype = ST_I32;
    for (int32_t i = 0; i < COLS; i++) x[i] = i % 2 ? i : -i;
    assert_int_equal(st_rolling_quantiles(*(st_context **)*state, &request, x, &(double){0.5}, medians), ST_OK);
    for (int i = 0; i < COLS; i++) assert_true(i < WINDOW - 1 ? isnan(medians[i]) : medians[i] == (i % 2 ? 0.5 : -0.5));
    free(x);
    free(medians);
}

/* ---- errors and resources ------------------------------------------------------------------------------------------------ */

static void test_invalid_arguments(void **state) {
    st_context *context = *(st_context **)*state;
    float x[8] = {0}, y[8] = {7};
    st_rolling_request valid, request;
    st_rolling_request_init(&valid, 2, 4, 3, 1);
#define REJECTS(change, input, q, values, text)                                                                                            \
    request = valid;                                                                                                                       \
    change;                                                                                                                                \
    assert_int_equal(st_rolling_quantiles(context, &request, input, &(double){q}, values), ST_E_ARGUMENT);                                 \
    assert_non_null(strstr(st_last_message(), text))
    REJECTS(request.struct_size = 8, x, 0.5, y, "struct_size");
    REJECTS(request.dtype = 99, x, 0.5, y, "dtype");
    REJECTS(request.method = 13, x, 0.5, y, "method");
    REJECTS(request.center = 2, x, 0.5, y, "center");
    REJECTS(request.rows = -1, x, 0.5, y, "rows");
    REJECTS(request.window = 0, x, 0.5, y, "window");
    REJECTS(request.min_count = 4, x, 0.5, y, "min_count");
    REJECTS(request.count = -1, x, 0.5, y, "count");
    REJECTS(request.value_col_stride = -1, x, 0.5, y, "negative");
    REJECTS(request.value_row_stride = INT64_MAX, x, 0.5, y, "address space");
    REJECTS((request.dtype = ST_I32, request.method = ST_QUANTILE_LOWER), x, 0.5, y, "returns integers");
    REJECTS((void)0, x, NAN, y, "q[0]");
    REJECTS((void)0, NULL, 0.5, y, "input is NULL");
    REJECTS((void)0, x, 0.5, (char *)y + 1, "aligned");
    REJECTS((void)0, y, 0.5, y, "overlaps");
#undef REJECTS
    assert_true(y[0] == 7);
    valid.rows = 0;
    assert_int_equal(st_rolling_quantiles(context, &valid, NULL, NULL, NULL), ST_OK);
}

enum { LONG_ROW = 1 << 18 };
static float zeros[LONG_ROW], ramp[LONG_ROW], sawtooth[LONG_ROW], results[LONG_ROW];

/* One input for each algorithm: networks, the merge tree, long windows, repeating windows and periodic windows. */
static const struct {
    const float *input;
    int64_t window;
} algorithms[] = {{ramp, 3}, {ramp, 50}, {ramp, 1100}, {zeros, 1100}, {sawtooth, 1100}};
enum { ALGORITHMS = sizeof algorithms / sizeof algorithms[0] };

static void fill_inputs(void) {
    for (int i = 0; i < LONG_ROW; i++) ramp[i] = (float)i;
    for (int i = 0; i < LONG_ROW; i++) sawtooth[i] = (float)(i % 1101);
}

/* Returns the status of a call whose n-th allocation or thread fails, and the memory that it added to the context's. */
static st_status run_failing(int64_t cols, int algorithm, int64_t n, int64_t *peak_bytes) {
    st_failing_host failing;
    st_rolling_request request;
    st_failing_host_open(&failing, 0);
    st_context *context = open_context(&failing.host, 2, NULL);
    st_rolling_request_init(&request, 1, cols, algorithms[algorithm].window, 1);
    failing.fail_at = n == 0 ? 0 : failing.events + n;
    const int64_t before = failing.peak_bytes = failing.live_bytes;
    const st_status status = st_rolling_quantiles(context, &request, algorithms[algorithm].input, &(double){0.5}, results);
    *peak_bytes = failing.peak_bytes - before;
    st_context_destroy(context);
    assert_true(st_failing_host_close(&failing));
    return status;
}

static void test_memory(void **state) {
    (void)state;
    fill_inputs();
    for (int algorithm = 0; algorithm < ALGORITHMS; algorithm++) {
        int64_t half, whole, failures = 0;
        assert_int_equal(run_failing(LONG_ROW / 2, algorithm, 0, &half), ST_OK);
        assert_int_equal(run_failing(LONG_ROW, algorithm, 0, &whole), ST_OK);
        assert_true(whole <= half + half / 8);
        for (int64_t n = 1; n <= 4; n++) {
            const st_status status = run_failing(LONG_ROW / 4, algorithm, n, &whole);
            assert_true(status == ST_OK || status == ST_E_MEMORY);
            failures += status != ST_OK;
        }
        assert_true(failures > 0);
    }
}

/* Quantile i of a ramp's window is its element i. */
static void test_memory_does_not_grow_with_the_quantiles(void **state) {
    enum { WINDOW = 65, COLS = LONG_ROW / WINDOW };
    double q[WINDOW];
    int64_t peak_bytes[2];
    (void)state;
    fill_inputs();
    for (int i = 0; i < WINDOW; i++) q[i] = (double)i / (WINDOW - 1);
    for (int run = 0; run < 2; run++) {
        st_failing_host failing;
        st_rolling_request request;
        st_failing_host_open(&failing, 0);
        st_context *context = open_context(&failing.host, 1, NULL);
        st_rolling_request_init(&request, 1, COLS, WINDOW, run == 0 ? WINDOW / 2 : WINDOW - 1);
        const int64_t before = failing.peak_bytes = failing.live_bytes;
        assert_int_equal(st_rolling_quantiles(context, &request, ramp, q, results), ST_OK);
        peak_bytes[run] = failing.peak_bytes - before;
        st_context_destroy(context);
        assert_true(st_failing_host_close(&failing));
    }
    assert_int_equal(peak_bytes[1], peak_bytes[0]);
    for (int i = 0; i < WINDOW - 1; i++)
        for (int col = WINDOW - 1; col < COLS; col++) assert_true(results[i * COLS + col] == ramp[col - (WINDOW - 1) + i]);
}

static int32_t always_stop(void *user) { return user == NULL; }

static void test_cancellation(void **state) {
    (void)state;
    st_context *context;
    const st_context_options options = {.struct_size = sizeof options, .threads = 1, .wgpu_library = "none", .stops = always_stop};
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    fill_inputs();
    for (int algorithm = 0; algorithm < ALGORITHMS; algorithm++) {
        st_rolling_request request;
        st_rolling_request_init(&request, 1 << 16, LONG_ROW, algorithms[algorithm].window, 1); /* minutes of work on the same row */
        request.row_stride = request.value_row_stride = 0;
        assert_int_equal(st_rolling_quantiles(context, &request, algorithms[algorithm].input, &(double){0.5}, results), ST_E_STATE);
    }
    st_context_destroy(context);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_short_rows),
                                       cmocka_unit_test(test_many_rows),
                                       cmocka_unit_test(test_short_windows_of_long_rows),
                                       cmocka_unit_test(test_several_blocks),
                                       cmocka_unit_test(test_long_windows),
                                       cmocka_unit_test(test_alternating_signs),
                                       cmocka_unit_test(test_repetitive_rows),
                                       cmocka_unit_test(test_periodic_rows),
                                       cmocka_unit_test(test_periodic_rows_with_extreme_elements),
                                       cmocka_unit_test(test_only_tiles_with_close_pairs_take_the_heaps),
                                       cmocka_unit_test(test_only_tiles_with_few_steps_skip_the_other_algorithms),
                                       cmocka_unit_test(test_invalid_arguments),
                                       cmocka_unit_test(test_memory),
                                       cmocka_unit_test(test_memory_does_not_grow_with_the_quantiles),
                                       cmocka_unit_test(test_cancellation)};
    return cmocka_run_group_tests(tests, open_contexts, close_contexts);
}
