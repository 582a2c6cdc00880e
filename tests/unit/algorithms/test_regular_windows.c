/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_regular_windows.c - which times, groups and lists count as windows of one size, and that their results equal those of blocks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "dirty_host.h"
#include "failing_host.h"
#include "random_elements.h"
#include "rolling/moving_job.h"
#include "rolling/rolling_checks.h"

enum { COLS = 66000, MAX_QUANTILES = 9 };
enum shape { IRREGULAR, ONE_SIZE, GRID };

static const double q[MAX_QUANTILES] = {0.5, 0, 0.1, 0.25, 0.4, 0.6, 0.75, 0.9, 1};
static const st_moving_statistic *const statistics[] = {&st_quantile_statistic, &st_mad_statistic, &st_rank_statistic};
static int64_t times[COLS], starts[COLS], ends[COLS];
static int32_t groups[COLS];
static uint64_t input[COLS], wanted[MAX_QUANTILES * COLS], found[MAX_QUANTILES * COLS];

typedef struct window_case {
    st_moving_request request;
    const st_moving_statistic *statistic;
    int32_t method;
    int64_t quantiles;
} window_case;

static int open_context(void **state) {
    const st_context_options options = {.struct_size = sizeof options, .host = &st_dirty_host, .threads = 2, .wgpu_library = "none"};
    return st_context_create(&options, (st_context **)state);
}

static int close_context(void **state) {
    st_context_destroy(*state);
    return 0;
}

static window_case new_case(st_dtype dtype, st_data data, int64_t window) {
    window_case test = {.statistic = &st_quantile_statistic, .quantiles = 1};
    st_random random;
    st_random_seed(&random, (uint64_t)window);
    st_random_fill(&random, dtype, data, input, COLS);
    st_moving_request_init(&test.request, 1, COLS, window);
    test.request.dtype = dtype;
    return test;
}

static st_moving_job job_of(st_context *context, const window_case *test) {
    const st_moving_request *request = &test->request;
    st_moving_job job = {
        .rolling = {.resources = st_resources_of(context), .outputs = request->windows, .input = (const char *)input, .q = q},
        .statistic = test->statistic,
        .scale = 1};
    st_rolling_request_init(&job.rolling.request, 1, request->cols, request->window, test->quantiles);
    job.rolling.request.dtype = request->dtype;
    job.rolling.request.method = test->method;
    job.rolling.request.min_count = request->min_count;
    job.rolling.result = test->statistic == &st_rank_statistic ? ST_F64 : st_quantile_dtype(request->dtype, test->method);
    assert_int_equal(st_rolling_check_request(&job.rolling), ST_OK);
    assert_int_equal(st_moving_bounds_open(&job.rolling.resources->host, request, &job.bounds), ST_OK);
    return job;
}

static size_t result_bytes(const st_moving_job *job) {
    return (size_t)(job->rolling.request.count * job->rolling.outputs * job->rolling.result_size);
}

/* Asserts how the windows are recognized, and that the method for that shape returns `status`. */
static void check_status(void **state, const window_case *test, enum shape shape, st_status status) {
    st_moving_job job = job_of(*state, test);
    job.rolling.values = (char *)wanted;
    assert_int_equal(st_moving_blocks(&job), ST_OK);
    st_find_regular_windows(&job);
    assert_int_equal(st_has_one_size(&job.bounds), shape == ONE_SIZE);
    assert_int_equal(job.grid.window > 0, shape == GRID);
    job.rolling.values = memset(found, 0x55, result_bytes(&job));
    assert_int_equal(shape == GRID ? st_moving_gapped_rows(&job) : st_run_window_methods(&job), status);
    if (status != ST_OK) assert_int_equal(st_run_window_methods(&job), ST_OK);
    assert_true(memcmp(found, wanted, result_bytes(&job)) == 0);
    st_moving_bounds_close(&job.rolling.resources->host, &job.bounds);
}

static void check(void **state, const window_case *test, enum shape shape) { check_status(state, test, shape, ST_OK); }

/* Times at steps of 60, with one pause of another length before every `period` columns. */
static const int64_t *times_with_pauses(int64_t period, int64_t pause) {
    for (int64_t i = 1; i < COLS; i++) times[i] = times[i - 1] + (i % period == 0 ? pause : 60);
    return times;
}

static void interleave_groups(window_case *test, int32_t count) {
    for (int32_t i = 0; i < COLS; i++) groups[i] = 2 * (i % count); /* the other groups are empty */
    test->request.groups = groups;
    test->request.group_count = 2 * (int64_t)count;
}

static void test_evenly_spaced_times(void **state) {
    for (int i = 0; i < 8; i++) {
        window_case test = new_case(ST_F64, ST_DATA_NAN, 420 + i % 3 / 2);
        test.request.times = times_with_pauses(1, 60);
        test.request.closed = i % 4;
        test.request.center = i / 4 % 2;
        check(state, &test, ONE_SIZE);
    }
}

static void test_float_times(void **state) {
    static double days[COLS];
    window_case test = new_case(ST_F32, ST_DATA_NORMAL, 1);
    for (int i = 0; i < COLS; i++) days[i] = i / 4.0;
    st_moving_request_set_float_times(&test.request, days, 2);
    check(state, &test, ONE_SIZE);
    days[COLS / 2] += 0.125;
    check(state, &test, IRREGULAR);
}

static void test_times_with_pauses(void **state) {
    static const struct {
        int64_t period, pause;
        enum shape shape;
    } cases[] = {{5, 180, GRID},         {2, 120, GRID}, {2, 240, IRREGULAR},   {1000, 100003, GRID},
                 {3, 100003, IRREGULAR}, {2, 30, GRID},  {30000, 0, IRREGULAR}, {30000, 61, IRREGULAR}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        window_case test = new_case(ST_F64, ST_DATA_NAN, 600);
        test.request.times = times_with_pauses(cases[i].period, cases[i].pause);
        check(state, &test, cases[i].shape);
    }
}

/* The row is dense on average, but its first tile needs more slots than a piece has. */
static void test_a_sparse_stretch_takes_several_pieces(void **state) {
    window_case test = new_case(ST_F32, ST_DATA_NORMAL, 31);
    for (int64_t i = 1; i < COLS; i++) times[i] = times[i - 1] + (i < COLS / 3 ? 2 + i % 3 : 1);
    test.request.times = times;
    test.request.center = 1;
    check(state, &test, GRID);
}

static void test_a_rank_before_its_column_needs_even_times(void **state) {
    window_case test = new_case(ST_F64, ST_DATA_NORMAL, 600);
    test.statistic = &st_rank_statistic;
    test.request.times = times_with_pauses(5, 180);
    check(state, &test, GRID);
    test.request.closed = ST_CLOSED_LEFT;
    check(state, &test, IRREGULAR);
    times_with_pauses(1, 60);
    check(state, &test, ONE_SIZE);
}

static void test_listed_bounds(void **state) {
    for (int64_t after = -2; after <= 8; after++) {
        window_case test = new_case(ST_F64, ST_DATA_NAN, 9);
        for (int64_t i = 0; i < COLS; i++) {
            starts[i] = st_rolling_max(i + after - 8, 0);
            ends[i] = st_rolling_min(st_rolling_max(i + after + 1, 0), COLS);
        }
        st_moving_request_init_bounds(&test.request, 1, COLS, starts, ends, COLS);
        test.request.dtype = ST_F64;
        check(state, &test, after >= -1 ? ONE_SIZE : IRREGULAR);
        test.statistic = &st_rank_statistic;
        check(state, &test, after == -1 || after == 0 ? ONE_SIZE : IRREGULAR);
        (after % 2 ? starts : ends)[COLS / 2]--;
        check(state, &test, IRREGULAR);
    }
}

static void test_groups_of_every_dtype(void **state) {
    for (st_dtype dtype = ST_F32; dtype <= ST_U64; dtype++)
        for (int i = dtype % 3; i < 4; i += 3 - dtype % 3) { /* one of the statistics, and then quantiles that are elements */
            window_case test = new_case(dtype, ST_DATA_NORMAL, 7 + i);
            for (int col = 0; dtype >= ST_I64 && col < COLS; col++) input[col] = input[col] % 1000 - (dtype == ST_I64 ? 500 : 0);
            interleave_groups(&test, 100);
            test.statistic = statistics[i % 3];
            test.method = i == 3 ? ST_QUANTILE_NEAREST : ST_QUANTILE_LINEAR;
            test.quantiles = i == 3 ? MAX_QUANTILES : 1;
            test.request.center = dtype % 2;
            if (dtype % 4 == 0) test.request.times = times_with_pauses(1, 60);
            if (dtype % 4 == 0) test.request.window *= 6000;
            check(state, &test, GRID);
        }
}

/* Two bands, each with more spans than a piece has room for. The first groups lie in one band only. */
static void test_bands_of_interleaved_groups(void **state) {
    for (int i = 0; i < 8; i++) {
        window_case test = new_case(ST_F64, ST_DATA_NORMAL, 6);
        for (int32_t col = 0; col < COLS; col++) groups[col] = col % 7 == 0 && col < COLS / 3 ? col % 3 : 3 + col % 240;
        test.request.groups = groups;
        test.request.group_count = 243;
        test.request.center = i % 2;
        test.request.min_count = i / 2 % 2 ? 6 : 1;
        for (int64_t col = 0; col < COLS; col++) times[col] = groups[col] < 3 ? col / 21 : col / 240;
        if (i >= 4) test.request.times = times;
        check(state, &test, GRID);
    }
}

static void test_small_groups_need_full_windows(void **state) {
    window_case test = new_case(ST_F64, ST_DATA_NORMAL, 12);
    interleave_groups(&test, COLS / 12);
    check(state, &test, GRID);
    test.request.window = 14;
    check(state, &test, IRREGULAR);
    test.request.window = test.request.min_count = 11;
    interleave_groups(&test, COLS / 11 + 1000);
    groups[0] = groups[1] = groups[2] = groups[3] = 0;
    check(state, &test, GRID);
}

static void test_large_integers_are_left_to_blocks(void **state) {
    window_case test = new_case(ST_I64, ST_DATA_NORMAL, 5);
    interleave_groups(&test, 3);
    for (int exponent = 49; exponent <= 53; exponent += 4) {
        test.statistic = exponent == 49 ? &st_mad_statistic : &st_quantile_statistic;
        for (int i = 0; i < COLS; i++) input[i] = ((uint64_t)1 << exponent) - 1 - (uint64_t)i % 7;
        check(state, &test, GRID);
        input[COLS - 1] += 8;
        check_status(state, &test, GRID, ST_UNFINISHED);
    }
}

/* Groups that take turns or follow each other. Some are empty. */
static void pick_groups(st_random *random, st_moving_request *request) {
    const int are_adjacent = st_random_chance(random, 1, 2);
    const int64_t count = request->group_count = st_random_size(random, st_random_chance(random, 1, 2) ? 3 : request->cols / 8 + 1);
    for (int64_t col = 0; col < request->cols; col++)
        groups[col] = (int32_t)(are_adjacent ? col * count / request->cols / 2 * 2 : st_random_between(random, 0, count - 1));
    request->groups = groups;
}

/* Times on a grid, with none, few or many holes, and pauses about as long as a window. */
static void pick_times(st_random *random, st_moving_request *request) {
    const int64_t step = st_random_size(random, 4), steps = request->window;
    const uint32_t hole_odds = 2U << 3 * st_random_below(random, 6), pause_odds = 64U << 3 * st_random_below(random, 4);
    request->window = steps * step + st_random_between(random, 0, step - 1);
    for (int64_t col = 1; col < request->cols; col++) {
        times[col] = times[col - 1] + step * (1 + st_random_chance(random, 1, hole_odds));
        if (st_random_chance(random, 1, pause_odds)) times[col] += step * st_random_between(random, steps / 2, steps + 1);
    }
    request->times = times;
}

/* Windows of one size anywhere near their column, of which one may be shorter. */
static void pick_bounds(st_random *random, st_moving_request *request) {
    const int64_t cols = request->cols, size = request->window - 1, end = st_random_between(random, -2, size + 2);
    for (int64_t i = 0; i < cols; i++) {
        starts[i] = st_rolling_min(st_rolling_max(i + end - size, 0), cols);
        ends[i] = st_rolling_min(st_rolling_max(i + end, 0), cols);
    }
    const int64_t odd = st_random_chance(random, 1, 2) ? cols - 1 : st_random_between(random, 0, cols - 1);
    if (st_random_chance(random, 1, 3)) starts[odd] = ends[odd];
    st_moving_request_init_bounds(request, 1, cols, starts, ends, cols);
}

static window_case random_case(st_random *random) {
    window_case test = {.statistic = statistics[st_random_below(random, 3)], .quantiles = 1};
    st_moving_request *request = &test.request;
    const int64_t size = st_random_size(random, 24), kind = st_random_between(random, 0, 3);
    st_moving_request_init(request, 1, st_random_size(random, 700), size);
    request->center = st_random_chance(random, 1, 2);
    request->closed = (int32_t)st_random_below(random, 4);
    if (kind == 0) pick_bounds(random, request);
    if (kind & 1) pick_groups(random, request);
    if (kind & 2) pick_times(random, request);
    if (kind != 0 && st_random_chance(random, 1, 8)) request->window = st_random_chance(random, 3, 4) ? INT64_MAX : INT32_MAX;
    if (request->window == INT64_MAX && !request->center) request->closed = ST_CLOSED_BOTH; /* which adds one more column */
    if (st_random_chance(random, 1, 2)) request->min_count = st_rolling_max(size + st_random_between(random, -2, 1), 1);
    request->dtype = (st_dtype)st_random_between(random, ST_F32, st_random_chance(random, 1, 2) ? ST_F64 : ST_U64);
    st_random_fill_any(random, request->dtype, input, (size_t)request->cols);
    return test;
}

static void test_random_windows(void **state) {
    int one_size = 0, grids = 0;
    st_random random;
    st_random_seed(&random, 1);
    for (int i = 0; i < 3000; i++) {
        const window_case test = random_case(&random);
        st_moving_job job = job_of(*state, &test);
        job.rolling.values = (char *)wanted;
        assert_int_equal(st_moving_blocks(&job), ST_OK);
        st_find_regular_windows(&job);
        one_size += st_has_one_size(&job.bounds);
        grids += job.grid.window > 0;
        job.rolling.values = memset(found, 0x55, result_bytes(&job));
        assert_int_equal(st_run_window_methods(&job), ST_OK);
        if (memcmp(found, wanted, result_bytes(&job)) != 0) fail_msg("case %d differs from blocks", i);
        st_moving_bounds_close(&job.rolling.resources->host, &job.bounds);
    }
    assert_true(one_size > 300 && grids > 600);
}

static void test_gapped_rows_without_memory(void **state) {
    (void)state;
    window_case test = new_case(ST_F64, ST_DATA_NORMAL, 9);
    interleave_groups(&test, 10);
    int failures = 0;
    for (int64_t n = 1; n <= 6; n++) {
        st_failing_host failing;
        st_context *context;
        st_failing_host_open(&failing, 0);
        const st_context_options options = {.struct_size = sizeof options, .threads = 1, .host = &failing.host, .wgpu_library = "none"};
        assert_int_equal(st_context_create(&options, &context), ST_OK);
        failing.fail_at = failing.events + n;
        const st_status status = st_moving_quantiles(context, &test.request, input, ST_QUANTILE_LINEAR, q, 1, found);
        assert_true(status == ST_OK || status == ST_E_MEMORY);
        failures += status != ST_OK;
        st_context_destroy(context);
        assert_true(st_failing_host_close(&failing));
    }
    assert_true(failures >= 3); /* the groups, the pieces, and the method of a piece */
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_evenly_spaced_times),
        cmocka_unit_test(test_float_times),
        cmocka_unit_test(test_times_with_pauses),
        cmocka_unit_test(test_a_sparse_stretch_takes_several_pieces),
        cmocka_unit_test(test_a_rank_before_its_column_needs_even_times),
        cmocka_unit_test(test_listed_bounds),
        cmocka_unit_test(test_groups_of_every_dtype),
        cmocka_unit_test(test_bands_of_interleaved_groups),
        cmocka_unit_test(test_small_groups_need_full_windows),
        cmocka_unit_test(test_large_integers_are_left_to_blocks),
        cmocka_unit_test(test_random_windows),
        cmocka_unit_test(test_gapped_rows_without_memory),
    };
    return cmocka_run_group_tests(tests, open_context, close_context);
}
