/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_gpu_occupancy.c - default plans use the whole GPU, for any shape and rank. Programs are counted, not run. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "gpu_plan/kernel.h"
#include "gpu_plan/planner.h"
#include "gpu_ranks.h"
#include "kernel_names.h"

enum { ELEMENTS = 1 << 24, MIN_WORKGROUPS = 128 };

static int open_context(void **state) {
    const st_context_options options = {.struct_size = sizeof options,
                                        .threads = 1,
                                        .heuristics = ST_HEURISTICS_NONE,
                                        .wgpu_library = "none",
                                        .cuda_library = "none",
                                        .hip_library = "none"};
    st_context *context = NULL;
    const st_status status = st_context_create(&options, &context);
    *state = context;
    return status != ST_OK;
}

static int close_context(void **state) {
    st_context_destroy(*state);
    return 0;
}

/* Whether a step reads the input or a large part of it, and not only histograms or the few entries of a merge or a short window. */
static int passes_over_data(const st_gpu_step *step) {
    if (st_is_kernel(&step->variant, "wide_narrow wide_count sort_scan")) return 0;
    if (st_is_kernel(&step->variant, "room_sort sort_count sort_scatter")) return step->numbers.width >= step->numbers.full_cols / 32;
    return step->variant.source == ST_GPU_SOURCE_ROWS && !(step->variant.options & ST_GPU_FILTER_READS_LISTS);
}

static void check_workgroups(st_context *context, const st_gpu_case *gpu_case) {
    const st_gpu_program *program = st_gpu_case_program(context, gpu_case);
    const st_rank_request *request = &gpu_case->request;
    assert_true(passes_over_data(&program->steps[0]));
    for (uint32_t i = 0; i < program->count; i++) {
        const st_gpu_step *step = &program->steps[i];
        /* One workgroup of the filter has more loads under way than a unit's share of the bandwidth needs. */
        uint32_t wanted = st_is_kernel(&step->variant, "filter") ? gpu_case->limits->units * 2 / 3 : MIN_WORKGROUPS;
        /* At most 64 pieces share a sample. If a row keeps thousands of ranks, more pieces would spend longer on sorting their own. */
        if (st_gpu_kept(request) > 1024 && (step->variant.options & ST_GPU_FILTER_WRITES_LISTS) && wanted > 64) wanted = 64;
        if (passes_over_data(step) && step->groups[0] < wanted)
            fail_msg("%lld x %lld, ranks [%lld, %lld): %s has %u workgroups", (long long)request->rows, (long long)request->cols,
                     (long long)request->lo, (long long)request->hi, step->variant.kernel->name, step->groups[0]);
    }
}

static void test_any_rank_has_many_workgroups(void **state) {
    static const int64_t row_counts[] = {1, 2, 3, 7, 31, 64, 127, 128, 131, 500, 4096, 1 << 16, 1 << 19, 1 << 22};
    for (size_t i = 0; i < sizeof row_counts / sizeof row_counts[0]; i++) {
        const int64_t rows = row_counts[i], cols = ELEMENTS / rows;
        const int64_t ranks[] = {0, 63, 1023, 1024, 5000, cols / 10, cols / 8, cols / 2, cols / 8 * 7, cols - 2000, cols - 1};
        for (size_t j = 0; j < sizeof ranks / sizeof ranks[0]; j++) {
            if (ranks[j] < 0 || ranks[j] >= cols) continue;
            st_gpu_case gpu_case = st_gpu_case_of(rows, cols, ranks[j], ranks[j] + 1);
            check_workgroups(*state, &gpu_case);
            gpu_case.limits = &st_cuda_gpu;
            check_workgroups(*state, &gpu_case);
        }
    }
}

static void test_sorts_have_many_workgroups(void **state) {
    static const int64_t row_counts[] = {1, 2, 7, 64, 127, 131, 4096, 1 << 19};
    for (size_t i = 0; i < sizeof row_counts / sizeof row_counts[0]; i++)
        for (int64_t cols = ELEMENTS / row_counts[i], k = cols; k > 0; k /= 4) {
            st_gpu_case gpu_case = st_gpu_case_of(row_counts[i], cols, 0, k);
            gpu_case.limits = &st_cuda_gpu;
            check_workgroups(*state, &gpu_case);
        }
}

static void test_a_stack_takes_one_dispatch(void **state) {
    for (int64_t frames = 3; frames <= 128; frames++) {
        const int64_t pixels = ELEMENTS / frames;
        const st_gpu_case median = st_gpu_stack_of(frames, pixels, (frames - 1) / 2, frames / 2 + 1);
        const st_gpu_program *program = st_gpu_case_program(*state, &median);
        assert_int_equal(program->count, 1);
        assert_string_equal(program->steps[0].variant.kernel->name, frames <= 32 ? "network" : "bisection");
        assert_int_equal(program->steps[0].numbers.rows, pixels);
        check_workgroups(*state, &median);
    }
}

static double predicted_ms(st_context *context, const st_gpu_case *gpu_case) {
    const st_device_caps caps = st_caps_cuda(32, 1024);
    st_plan plan;
    assert_int_equal(st_plan_request(context, &gpu_case->request, NULL, &caps, &plan), ST_OK);
    return plan.predicted_ns / 1e6;
}

/* At 900 GB/s, one pass over 100 million floats takes 0.44 ms. */
static void test_the_model_charges_a_median_for_its_passes(void **state) {
    const st_gpu_case median = st_gpu_case_of(1, 100000000, 49999999, 50000000);
    const double ms = predicted_ms(*state, &median);
    assert_true(ms > 2 * 0.44 && ms < 8 * 0.44);
}

static void test_the_model_charges_a_sort_for_its_passes(void **state) {
    const st_gpu_case sort = st_gpu_case_of(1, 100000000, 0, 100000000);
    const double ms = predicted_ms(*state, &sort);
    assert_true(ms > 20 * 0.44 && ms < 40 * 0.44);
}

/* A WebGPU device does not say whether it is integrated. Each program is timed by the model of one that is. */
static void test_programs_are_short_on_an_integrated_gpu(void **state) {
    static const int64_t shapes[][2] = {{2, 1 << 24}, {64, 1 << 20}, {1000, 400000}, {1 << 16, 4096}, {1 << 20, 300}, {1 << 24, 25}};
    st_device_caps unknown = st_caps_wgpu(32, 0, 256), integrated = unknown;
    integrated.compute_units = 16;
    integrated.bandwidth = 50e9;
    st_gpu_limits limits = st_minimum_gpu;
    limits.units = 0;
    limits.binding_bytes = (uint64_t)2 << 30;
    for (size_t i = 0; i < sizeof shapes / sizeof shapes[0]; i++)
        for (int sorts = 0; sorts < 2; sorts++) {
            const int64_t cols = shapes[i][1];
            st_gpu_case gpu_case = st_gpu_case_of(shapes[i][0], cols, sorts ? 0 : cols / 2, sorts ? cols : cols / 2 + 1);
            gpu_case.limits = &limits;
            st_plan plan;
            assert_int_equal(st_plan_request(*state, &gpu_case.request, NULL, &unknown, &plan), ST_OK);
            plan.request.rows = st_gpu_case_program(*state, &gpu_case)->steps[0].numbers.rows;
            assert_in_range((uint64_t)st_gpu_estimate(&plan.request, &plan.choice, &integrated), 1, 100000000);
        }
}

/* The lists of the filter's pieces, and its candidates far from a row's ends, could take several times the input. */
static void test_a_few_ranks_of_long_rows_take_little_scratch(void **state) {
    static const int64_t shapes[][3] = {{20, 1 << 24, 1 << 23}, {100, 1 << 22, 1 << 21}, {1, 1 << 22, 50}, {4, 1 << 20, 1 << 19}};
    for (size_t i = 0; i < sizeof shapes / sizeof shapes[0]; i++) {
        st_gpu_case gpu_case = st_gpu_case_of(shapes[i][0], shapes[i][1], shapes[i][2], shapes[i][2] + 1);
        gpu_case.limits = &st_cuda_gpu;
        assert_in_range(st_gpu_case_program(*state, &gpu_case)->scratch_bytes, 0, (uint64_t)(shapes[i][0] * shapes[i][1]) * 2);
    }
}

/* Scratch holds the two copies of the entries that a sort needs, and not a word more. */
static void test_a_sort_that_fills_scratch(void **state) {
    const st_gpu_case sort = st_gpu_case_of(1, 1 << 23, 0, 1 << 23);
    assert_int_equal(st_gpu_case_program(*state, &sort)->scratch_bytes, st_minimum_gpu.binding_bytes);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_any_rank_has_many_workgroups), cmocka_unit_test(test_the_model_charges_a_median_for_its_passes),
        cmocka_unit_test(test_sorts_have_many_workgroups),   cmocka_unit_test(test_the_model_charges_a_sort_for_its_passes),
        cmocka_unit_test(test_a_stack_takes_one_dispatch),   cmocka_unit_test(test_programs_are_short_on_an_integrated_gpu),
        cmocka_unit_test(test_a_sort_that_fills_scratch),    cmocka_unit_test(test_a_few_ranks_of_long_rows_take_little_scratch)};
    return cmocka_run_group_tests(tests, open_context, close_context);
}
