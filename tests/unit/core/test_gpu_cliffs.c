/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * The default GPU plan has no cliffs. Lines through the shapes walk k, the columns or the rows in steps of at most 1.25 times. Between
 * neighbors the estimate may at most double or halve, and nowhere may it be over 1.5 times that of the best candidate.
 */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "device/caps.h"
#include "gpu_plan/planner.h"
#include "gpu_plan/substitutes.h"
#include "kernel_names.h"
#include "random_elements.h"

enum { ROWS, COLS, K, AXES };
static const int64_t largest[AXES] = {1 << 20, 1 << 24, 1 << 17}, max_elements = (int64_t)1 << 31;

typedef struct point {
    st_rank_request request;
    st_choice choice;
    double ns;
    int has_filter; /* among its candidates */
} point;

static void report(const char *problem, const point *at, const st_device_caps *caps, const st_choice *other, double other_ns) {
    char name[64], other_name[64];
    const st_rank_request *request = &at->request;
    st_gpu_describe(request, &at->choice, caps, name);
    st_gpu_describe(request, other, caps, other_name);
    print_message("%s: %s of %lld x %lld %s, k %lld, order %d, %d units: %s/%d %.0f us, %s/%d %.0f us\n", problem,
                  st_kind_name(request->kind), (long long)request->rows, (long long)request->cols, st_dtype_name(request->dtype),
                  (long long)request->k, request->order, caps->compute_units, name, at->choice.wg, at->ns / 1000, other_name, other->wg,
                  other_ns / 1000);
}

/* Plans the request. Returns 1 if a candidate is much faster. */
static int has_regret(point *at, const st_device_caps *caps) {
    st_choice candidates[64];
    const int32_t count = st_gpu_candidates(&at->request, caps, candidates, 64);
    int32_t best = 0;
    double best_ns = INFINITY;
    st_gpu_fallback(&at->request, caps, &at->choice);
    at->ns = st_gpu_estimate(&at->request, &at->choice, caps);
    at->has_filter = 0;
    for (int32_t i = 0; i < count; i++) {
        const double ns = st_gpu_estimate(&at->request, &candidates[i], caps);
        at->has_filter |= candidates[i].mkd == ST_MKD_FILTER;
        if (ns < best_ns) best = i;
        best_ns = fmin(best_ns, ns);
    }
    if (at->ns <= 1.5 * best_ns) return 0;
    report("regret", at, caps, &candidates[best], best_ns);
    return 1;
}

static int is_known_step(const point *before, const point *after) {
    /* The filter sorts its window in shared memory, so it ends at k = 5,792 with 48 KiB, and at 2,048 with 16. Radix select follows. */
    if (before->has_filter != after->has_filter) return 1;
    /* A team has at least k threads, and doubles. */
    int64_t team = 1;
    while (team < before->request.k) team *= 2;
    const int crosses_power = after->request.k > team;
    if (crosses_power && st_runs_method(&after->request, &after->choice, "team_row")) return after->ns < 2.2 * before->ns;
    /* A row, or its k, outgrows the registers of a team or a workgroup. */
    static const char *const in_registers[] = {"team_row", "held_row"};
    for (int i = 0; i < 2; i++)
        if (st_runs_method(&before->request, &before->choice, in_registers[i]) &&
            !st_runs_method(&after->request, &after->choice, in_registers[i]))
            return after->ns < 5 * before->ns;
    /*
     * One thread serves up to 8 sorted ranks of up to 128 columns, with keys of up to 32 bits, and any request of up to 32 columns. Beyond
     * that, a row takes a subgroup or a workgroup.
     */
    const int fits_a_thread = st_gpu_tensors_keep_strides(&after->request);
    return (st_runs_method(&before->request, &before->choice, "network") ||
            st_runs_method(&before->request, &before->choice, "bisection")) &&
           !fits_a_thread;
}

/* Walks one axis from 1 on. Returns the number of problems. */
static int walk(st_rank_request request, int64_t shape[AXES], int axis, const st_device_caps *caps, int64_t *points) {
    point before = {.ns = 0};
    int problems = 0;
    for (shape[axis] = 1; shape[axis] <= largest[axis]; shape[axis] += shape[axis] < 8 ? 1 : shape[axis] / 4) {
        if (shape[K] > shape[COLS] || shape[ROWS] * shape[COLS] > max_elements) continue;
        point at = {.request = request};
        at.request.rows = shape[ROWS];
        at.request.cols = at.request.row_stride = shape[COLS];
        at.request.k = shape[K];
        problems += has_regret(&at, caps);
        /* Below 4, consecutive integers differ by more than 1.25 times. */
        if (shape[axis] > 4 && before.ns > 0 && fmax(at.ns / before.ns, before.ns / at.ns) > 2 && !is_known_step(&before, &at)) {
            report("step", &at, caps, &before.choice, before.ns);
            problems++;
        }
        before = at;
        ++*points;
    }
    return problems;
}

static int64_t draw(st_random *random, int64_t most) { return (int64_t)pow((double)most, (double)st_random_below(random, 1001) / 1000); }

static void test_no_cliffs(void **state) {
    (void)state;
    static const st_dtype dtypes[] = {ST_U8, ST_BF16, ST_F32, ST_F64};
    static const int32_t kinds[] = {ST_TOPK, ST_TOPK, ST_BOTTOMK, ST_MIDK};
    st_device_caps devices[] = {st_caps_wgpu(32, 1, 256), st_caps_wgpu(32, 0, 256), st_caps_cuda(32, 1024),
                                st_caps_hip(64, 1024),    st_caps_mps(32, 256),     st_caps_cuda(32, 1024)};
    const int lines = 120; /* for each device and dtype */
    st_random random;
    int64_t points = 0;
    int problems = 0;
    devices[5].compute_units = 40;
    st_random_seed(&random, 1);
    for (size_t device = 0; device < sizeof devices / sizeof devices[0]; device++)
        for (size_t dtype = 0; dtype < sizeof dtypes / sizeof dtypes[0]; dtype++)
            for (int line = 0; line < lines; line++) {
                st_rank_request request;
                st_rank_request_init(&request, kinds[st_random_below(&random, 4)], 1, 1, 1);
                request.dtype = dtypes[dtype];
                request.order = st_random_below(&random, 4) == 0 ? ST_UNSORTED : ST_SORTED;
                int64_t shape[AXES] = {[COLS] = draw(&random, largest[COLS])};
                shape[ROWS] = draw(&random, max_elements / shape[COLS] < largest[ROWS] ? max_elements / shape[COLS] : largest[ROWS]);
                shape[K] = draw(&random, shape[COLS] < largest[K] ? shape[COLS] : largest[K]);
                problems += walk(request, shape, line % AXES, &devices[device], &points);
            }
    assert_int_equal(problems, 0);
    assert_true(points > 80000);
}

static st_choice default_of(int64_t rows, int64_t cols, int64_t k, st_device_caps caps) {
    st_rank_request request;
    st_choice choice;
    st_rank_request_init(&request, ST_TOPK, rows, cols, k);
    st_gpu_fallback(&request, &caps, &choice);
    return choice;
}

static void test_the_filter_ends_where_the_manual_says(void **state) {
    (void)state;
    assert_int_equal(default_of(80, 32768, 5792, st_caps_cuda(32, 1024)).mk, ST_MK_SHARED);
    assert_int_equal(default_of(80, 32768, 5793, st_caps_cuda(32, 1024)).mk, ST_MK_RADIX);
    assert_int_equal(default_of(80, 32768, 2048, st_caps_wgpu(32, 1, 256)).mk, ST_MK_SHARED);
    assert_int_equal(default_of(80, 32768, 2049, st_caps_wgpu(32, 1, 256)).mk, ST_MK_RADIX);
}

/*
 * In each of these, the family that is expected was at least 1.4 times as fast as any other in a simulated V100. Where a team holds the
 * row, it executes fewer instructions than the kernel that won there.
 */
static void test_the_default_is_the_simulator_s_winner(void **state) {
    (void)state;
    static const int64_t cases[][4] = {{4080, 64, 8, ST_MK_SHARED},     {4080, 256, 8, ST_MK_SHARED},    {4080, 1024, 8, ST_MK_SHARED},
                                       {2080, 512, 32, ST_MK_SHARED},   {4080, 256, 32, ST_MK_SHARED},   {320, 4096, 4096, ST_MK_SHARED},
                                       {1, 131072, 4096, ST_MK_SHARED}, {320, 16384, 100, ST_MK_SHARED}, {600, 32, 4, ST_MK_SHARED},
                                       {40000, 32, 4, ST_MK_SHARED}};
    st_device_caps v100 = st_caps_cuda(32, 1024);
    v100.compute_units = 80;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_int_equal(default_of(cases[i][0], cases[i][1], cases[i][2], v100).mk, cases[i][3]);
}

/* On lavapipe, a sorting network and bisection are 1.5 to 3.5 times as fast as lane queues. */
static void test_a_software_driver_gives_a_short_row_one_thread(void **state) {
    (void)state;
    st_device_caps lavapipe = st_caps_wgpu(8, 1, 1024);
    lavapipe.compute_units = 2;
    lavapipe.bandwidth = 0.5e9;
    for (int64_t cols = 2; cols <= ST_GPU_MAX_NETWORK_COLS; cols++)
        for (int64_t k = 1; k <= cols; k++) assert_int_equal(default_of(24000, cols, k, lavapipe).mk, ST_MK_BITONIC);
    for (int64_t cols = ST_GPU_MAX_NETWORK_COLS + 1; cols <= 128; cols++)
        for (int64_t k = 1; k <= 8; k++) assert_int_equal(default_of(24000, cols, k, lavapipe).mk, ST_MK_BITONIC);
    assert_int_equal(default_of(24000, 256, 4, lavapipe).mk, ST_MK_WARP);
}

/* A thread counts the NaNs of a pixel, however far apart its frames are. */
static void test_a_huge_stack_s_quantiles_take_a_thread_for_each_pixel(void **state) {
    (void)state;
    for (int is_huge = 0; is_huge <= 1; is_huge++) {
        const int64_t pixels = is_huge ? 1 << 24 : 1 << 20;
        st_plan plan = {.caps = st_caps_cuda(32, 1024)};
        st_rank_request_init(&plan.request, ST_MIDK, pixels, 100, 1);
        plan.request.row_stride = 1;
        plan.request.col_stride = pixels;
        st_gpu_fallback(&plan.request, &plan.caps, &plan.choice);
        assert_true(st_runs_method(&plan.request, &plan.choice, "bisection"));
        st_gpu_plan_counting(&plan);
        assert_int_equal(plan.choice.mk, ST_MK_BITONIC);
    }
}

/* Simulated, the filter takes 7.4 times as long with one warp as with 512 threads. */
static void test_small_workgroups_are_slow(void **state) {
    (void)state;
    const st_device_caps caps = st_caps_cuda(32, 1024);
    const st_choice usual = default_of(8, 65536, 1024, caps);
    st_choice one_warp = usual;
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, 8, 65536, 1024);
    one_warp.wg = 32;
    assert_true(st_gpu_estimate(&request, &one_warp, &caps) > 4 * st_gpu_estimate(&request, &usual, &caps));
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_no_cliffs),
                                       cmocka_unit_test(test_the_filter_ends_where_the_manual_says),
                                       cmocka_unit_test(test_the_default_is_the_simulator_s_winner),
                                       cmocka_unit_test(test_a_software_driver_gives_a_short_row_one_thread),
                                       cmocka_unit_test(test_a_huge_stack_s_quantiles_take_a_thread_for_each_pixel),
                                       cmocka_unit_test(test_small_workgroups_are_slow)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
