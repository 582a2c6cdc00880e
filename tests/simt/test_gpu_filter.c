/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_gpu_filter.c - the filter on the emulator, which checks it for races and stray accesses, and counts what decides its speed:
 * dispatches, barriers, threads and bytes.
 */
#define _GNU_SOURCE /* setenv */
#include "counts.h"
#include "gpu_filter.h"
#include "gpu_plan/kernel.h"
#include "gpu_plan/methods/filter_sizes.h"
#include "ranking_there.h"

static void (*take_counts)(simt_counts *counts), (*change_input)(int is_on);
static simt_counts counts;
static st_context *context;

static int find_more(void **state) {
    find((void *)&take_counts, "simt_take_counts");
    find((void *)&change_input, "simt_change_input");
    return set_up(state);
}

static int open_cuda(void **state) {
    (void)state;
    context = open_usual();
    return 0;
}

static int close_cuda(void **state) {
    (void)state;
    change_input(0);
    st_context_destroy(context);
    return setenv("ST_SELF_CHECK", "0", 1);
}

static int open_wide_hip(void **state) { return begin_hip(state) || setenv("ST_SIMT_LANES", "64", 1) || open_cuda(state); }

static int close_wide_hip(void **state) { return close_cuda(state) || end_hip(state) || unsetenv("ST_SIMT_LANES"); }

/* The kernels use no subgroups, so the two widths of warps share the forms. */
static void test_forms(void **state) {
    (void)state;
    for (int number = is_hip(); number < ST_FILTER_FORMS; number += 2) st_check_filter_form(context, device, number);
}

/* The emulator ends a launch that leaves its buffers, and the test's time limit one that loops. */
static void test_input_that_changes(void **state) {
    (void)state;
    static const int numbers[] = {0, 4, 6, 8, 12, 18, 20, 22, 23, 25};
    change_input(1);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        st_gpu_case gpu_case = st_filter_form(numbers[i]);
        gpu_case.is_unchecked = 1;
        assert_true(st_gpu_case_check(context, device, &gpu_case)->count > 0);
    }
}

static int row_kind;
static int32_t order = ST_SORTED;

static void fill_with_kind(const st_rank_request *request, void *rows) {
    st_random random;
    st_random_seed(&random, 3);
    for (int64_t row = 0; row < request->rows; row++)
        st_fill_row(&random, request, row_kind, (char *)rows + row * request->cols * st_dtype_size(request->dtype));
}

/* A shape of docs/benchmarks/gpu-simulated.md, with rows and compute units scaled down together. */
typedef struct shape {
    int64_t rows, units, cols, k;
    int32_t kind;
    st_dtype dtype;
} shape;

typedef struct totals {
    uint64_t barriers, threads;
    double reads; /* bytes loaded, as a multiple of the input's */
} totals;

static totals run_default_plan(const shape *of, int kind) {
    st_gpu_limits limits = st_cuda_gpu;
    st_gpu_case gpu_case = {.limits = &limits, .fill = fill_with_kind};
    totals sum = {0};
    limits.units = (uint32_t)of->units;
    row_kind = kind;
    st_rank_request_init(&gpu_case.request, of->kind, of->rows, of->cols, of->k);
    gpu_case.request.dtype = of->dtype;
    gpu_case.request.order = order;
    take_counts(&counts);
    st_gpu_case_check(context, device, &gpu_case);
    take_counts(&counts);
    for (uint64_t i = 0; i < counts.launches; i++) {
        sum.barriers += counts.of[i].barriers;
        sum.threads += counts.of[i].threads;
        sum.reads += (double)counts.of[i].loaded / (double)(of->rows * of->cols * st_dtype_size(of->dtype));
    }
    return sum;
}

static const shape seeds = {1, 10, 65536, 1024, ST_TOPK, ST_F32}, mid = {1, 10, 65536, 1024, ST_MIDK, ST_F32};
static const shape sampling = {1, 10, 131072, 50, ST_TOPK, ST_F32}, neighbors = {4, 1, 16384, 100, ST_TOPK, ST_F32};

static void test_counts_of_default_plans(void **state) {
    (void)state;
    const struct {
        shape shape;
        uint64_t launches, threads;
        double reads;
    } cases[] = {{{4, 1, 65536, 1024, ST_TOPK, ST_F32}, 1, 2048, 1.1},
                 {seeds, 2, 4608, 1.7},
                 {mid, 2, 4608, 2.5},
                 {sampling, 2, 4608, 1.2},
                 {{1, 1, 131072, 50, ST_TOPK, ST_BF16}, 1, 512, 1.1},
                 {{1, 1, 32768, 2048, ST_TOPK, ST_F32}, 1, 512, 1.2},
                 {neighbors, 1, 512, 1.1},
                 {{16, 1, 1024, 5, ST_MIDK, ST_F32}, 1, 2048, 1.01}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const totals sum = run_default_plan(&cases[i].shape, ST_DATA_NORMAL);
        assert_int_equal(counts.launches, cases[i].launches);
        assert_string_equal(counts.of[0].name, cases[i].launches == 1 ? "st_filter" : "st_filter_pieces");
        if (cases[i].launches == 2) assert_string_equal(counts.of[1].name, "st_filter_merge");
        assert_in_range(sum.barriers, 7, 24);
        assert_int_equal(sum.threads, cases[i].threads);
        if (sum.reads > cases[i].reads) fail_msg("case %zu reads its input %.2f times", i, sum.reads);
    }
}

/* From 1,024 rows on 80 multiprocessors, a short row has at most a warp. Top-k then needs one barrier, to order its winners. */
static void test_short_rows_get_at_most_a_warp(void **state) {
    (void)state;
    static const struct {
        shape shape;
        uint64_t threads, barriers;
    } cases[] = {{{64, 5, 64, 8, ST_TOPK, ST_F32}, 8, 1},
                 {{64, 5, 256, 8, ST_TOPK, ST_F32}, 8, 1},
                 {{64, 5, 33, 5, ST_MIDK, ST_F32}, 32, 7},
                 {{2, 80, 64, 5, ST_MIDK, ST_F32}, 32, 7}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const totals sum = run_default_plan(&cases[i].shape, ST_DATA_NORMAL);
        assert_int_equal(sum.threads, cases[i].threads * (uint64_t)cases[i].shape.rows);
        assert_in_range(sum.barriers, 0, cases[i].barriers);
    }
}

/* The fallback reads a row at least three more times. */
static void test_only_a_row_built_for_it_misleads_the_sample(void **state) {
    (void)state;
    static const int kinds[] = {ST_DATA_MASKED, ST_DATA_ASCENDING, ST_DATA_DESCENDING, ST_DATA_EQUAL,    ST_ROW_SMOOTH,
                                ST_ROW_ZIPF,    ST_ROW_FAR,        ST_ROW_PERIODIC,    ST_ROW_MISLEADING};
    const shape shapes[] = {seeds, mid, neighbors};
    for (size_t i = 0; i < sizeof shapes / sizeof shapes[0]; i++)
        for (size_t j = 0; j < sizeof kinds / sizeof kinds[0]; j++) {
            const totals sum = run_default_plan(&shapes[i], kinds[j]);
            const int has_fallen_back = sum.reads > 3.5;
            if (has_fallen_back != (kinds[j] == ST_ROW_MISLEADING) || (!has_fallen_back && sum.barriers > 45))
                fail_msg("shape %zu, kind %d: %.2f reads, %d barriers", i, kinds[j], sum.reads, (int)sum.barriers);
        }
}

/* Neither outliers nor a long tail before the window's end cost a bitonic sort. An unsorted result costs no second sort. */
static void test_barriers_of_sparse_attention(void **state) {
    (void)state;
    const shape attention = {1, 1, 32768, 2048, ST_TOPK, ST_F32};
    assert_in_range(run_default_plan(&attention, ST_ROW_FORCED).barriers, 15, 30);
    assert_in_range(run_default_plan(&attention, ST_ROW_ZIPF).barriers, 15, 30);
    order = ST_UNSORTED;
    const totals unsorted = run_default_plan(&attention, ST_DATA_NORMAL);
    order = ST_SORTED;
    assert_in_range(unsorted.barriers, 16, 20);
}

/* A digit has 7 barriers. The values of the winners are read again. */
static void test_counts_of_held_rows(void **state) {
    (void)state;
    const shape prefill = {8, 1, 4096, 2048, ST_TOPK, ST_F32};
    for (int is_tied = 0; is_tied < 2; is_tied++) {
        order = ST_UNSORTED;
        const totals sum = run_default_plan(&prefill, is_tied ? (int)ST_ROW_SPARSE : ST_DATA_NORMAL);
        order = ST_SORTED;
        assert_int_equal(counts.launches, 1);
        assert_string_equal(counts.of[0].name, "st_held_row");
        assert_int_equal(sum.threads, 8 * 128);
        assert_int_equal(sum.barriers, is_tied ? 24 : 17);
        assert_true(sum.reads < 1.51);
    }
}

/* The forms keep to WebGPU's 256 threads. Default plans also take 320 and 512, and rules up to 1,024. */
static void test_rows_that_large_workgroups_hold(void **state) {
    (void)state;
    enum { HELD_FORM = 26 };
    static const int32_t shapes[][2] = {{320, 10240}, {1024, 16383}};
    for (size_t i = 0; i < sizeof shapes / sizeof shapes[0]; i++) {
        const st_choice choice = {.mk = ST_MK_SHARED, .wg = shapes[i][0]};
        st_gpu_case gpu_case = st_filter_form(HELD_FORM);
        gpu_case.request.cols = gpu_case.request.row_stride = shapes[i][1];
        gpu_case.request.hi = 5000;
        gpu_case.limits = &st_cuda_gpu;
        gpu_case.choice = &choice;
        assert_int_equal(st_gpu_dispatches_of(st_gpu_case_check(context, device, &gpu_case), "held_row"), 1);
    }
}

/* A bitonic sort of 2,048 entries has 66 barriers, and another level of histograms 5. */
static void test_ties_need_no_bitonic_sort(void **state) {
    (void)state;
    const struct {
        shape shape;
        int32_t order, kind;
        uint64_t more_barriers;
    } cases[] = {{{1, 1, 32768, 2048, ST_TOPK, ST_F32}, ST_SORTED, ST_ROW_SPARSE, 5},
                 {{1, 1, 32768, 2048, ST_TOPK, ST_F32}, ST_SORTED, ST_DATA_MASKED, 5},
                 {{1, 1, 32768, 2048, ST_TOPK, ST_F32}, ST_SORTED, ST_ROW_GRID, 10},
                 {{1, 1, 32768, 2048, ST_TOPK, ST_F32}, ST_UNSORTED, ST_ROW_SPARSE, 5},
                 {{1, 1, 150000, 2048, ST_TOPK, ST_F32}, ST_UNSORTED, ST_ROW_SPARSE, 5}, /* and none in the second round */
                 {seeds, ST_SORTED, ST_ROW_SPARSE, 5},                                   /* the merge knows the pieces' bound */
                 {{8, 1, 2048, 512, ST_TOPK, ST_F32}, ST_SORTED, ST_DATA_MASKED, 5}};    /* without a sample */
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        order = cases[i].order;
        const uint64_t usual = run_default_plan(&cases[i].shape, ST_DATA_NORMAL).barriers;
        const uint64_t tied = run_default_plan(&cases[i].shape, cases[i].kind).barriers;
        order = ST_SORTED;
        if (tied > usual + cases[i].more_barriers) fail_msg("case %zu: %d barriers, and %d without ties", i, (int)tied, (int)usual);
    }
}

static st_gpu_step list_writer;
static int64_t crowd;

/*
 * Gives the first piece exactly `crowd` candidates for the bottom k. The sample draws none of them, and takes its bound from columns of
 * the other pieces. Pieces take runs of 32 columns in turn, and move on by one with each block (first_load in sampled_window.wgsl).
 */
static void fill_first_piece(const st_rank_request *request, void *elements) {
    enum { RUN = 32, DRAWN = 100000, BEYOND = 1000000000 };
    const int64_t pieces = list_writer.numbers.pieces, block = RUN * pieces * list_writer.variant.unroll;
    const int64_t draws = st_gpu_filter_row_sizes(request).draws;
    float *row = elements;
    int64_t missing = crowd;
    for (int64_t col = 0, draw = 0; col < request->cols; col++) {
        const int is_first_piece = col / RUN % pieces == col / block % pieces;
        row[col] = BEYOND;
        if (draw < draws && col == st_gpu_sampled_place(request->cols, draws, draw)) {
            draw++;
            if (!is_first_piece) row[col] = (float)(DRAWN + 1000 * draw);
        } else if (is_first_piece && missing > 0) {
            row[col] = (float)missing--;
        }
    }
    assert_int_equal(missing, 0);
}

/* The other pieces' lists are nearly empty, so the sum of the counts does not show an overflow. Only the fallback reads the row. */
static void test_a_list_that_one_piece_fills(void **state) {
    (void)state;
    static const st_choice two_passes = {.mk = ST_MK_SHARED, .mkd = ST_MKD_FILTER, .use_2ce = 1, .wg = 64, .tile = 1024, .ctile = 128};
    st_gpu_case gpu_case = {.limits = &st_minimum_gpu, .choice = &two_passes, .fill = fill_first_piece};
    st_rank_request_init(&gpu_case.request, ST_BOTTOMK, 1, 32768, 3);
    gpu_case.request.hi = 3;
    list_writer = st_gpu_case_program(context, &gpu_case)->steps[0];
    assert_true(list_writer.variant.options & ST_GPU_FILTER_WRITES_LISTS);
    const int64_t slots = list_writer.numbers.own[1] / list_writer.numbers.pieces;
    for (crowd = slots - 1; crowd <= slots + 1; crowd++) {
        take_counts(&counts);
        st_gpu_case_check(context, device, &gpu_case);
        take_counts(&counts);
        assert_int_equal(counts.of[1].loaded > (size_t)gpu_case.request.cols * sizeof(float), crowd > slots);
    }
}

/* A call's first launches are its self-check: first a row that needs the fallback, and so a second round of barriers. */
static void test_the_self_check_reaches_the_fallback(void **state) {
    enum { LENGTH = 40000, BARRIERS_WITHOUT_FALLBACK = 15, BARRIERS_OF_A_SWEEP = 7 };
    static float row[LENGTH], values[100];
    static int64_t indices[100];
    assert_int_equal(close_cuda(state) || setenv("ST_SELF_CHECK", "1", 1) || setenv("SPIRALTORCH_HOME", "/dev/null", 1), 0);
    open_cuda(state);
    for (int64_t k = 2; k <= 100; k *= 50)
        for (int32_t two = 0; two < 2; two++) {
            const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = row, .indices = indices, .values = values};
            const st_choice choice = {.mk = ST_MK_SHARED, .use_2ce = two, .wg = k == 2 ? 128 : 64}; /* other kernels */
            st_rank_request request;
            st_plan plan;
            st_rank_request_init(&request, ST_TOPK, 1, LENGTH, k);
            assert_fine(st_plan_with_choice(context, &request, device, &choice, &plan));
            take_counts(&counts);
            assert_fine(st_execute_rank(context, &plan, &buffers));
            take_counts(&counts);
            assert_int_equal(counts.launches, 3 * (1 + two));
            assert_true(counts.of[two].loaded > 3 * 2 * 1031 * sizeof(float));
            assert_true(counts.of[two].barriers >= BARRIERS_WITHOUT_FALLBACK + (two ? 1 : BARRIERS_OF_A_SWEEP - 1));
        }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_forms, open_cuda, close_cuda),
        cmocka_unit_test_setup_teardown(test_forms, open_wide_hip, close_wide_hip),
        cmocka_unit_test_setup_teardown(test_input_that_changes, open_cuda, close_cuda),
        cmocka_unit_test_setup_teardown(test_counts_of_default_plans, open_cuda, close_cuda),
        cmocka_unit_test_setup_teardown(test_short_rows_get_at_most_a_warp, open_cuda, close_cuda),
        cmocka_unit_test_setup_teardown(test_only_a_row_built_for_it_misleads_the_sample, open_cuda, close_cuda),
        cmocka_unit_test_setup_teardown(test_barriers_of_sparse_attention, open_cuda, close_cuda),
        cmocka_unit_test_setup_teardown(test_counts_of_held_rows, open_cuda, close_cuda),
        cmocka_unit_test_setup_teardown(test_rows_that_large_workgroups_hold, open_cuda, close_cuda),
        cmocka_unit_test_setup_teardown(test_ties_need_no_bitonic_sort, open_cuda, close_cuda),
        cmocka_unit_test_setup_teardown(test_a_list_that_one_piece_fills, open_cuda, close_cuda),
        cmocka_unit_test_setup_teardown(test_the_self_check_reaches_the_fallback, open_cuda, close_cuda)};
    return cmocka_run_group_tests(tests, find_more, NULL);
}
