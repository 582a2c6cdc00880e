/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_gpu_compilations.c - a growing batch needs few kernels, since each compilation stops a server. Programs are counted, not run. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "gpu_plan/kernel.h"
#include "gpu_ranks.h"

enum { MAX_BATCH = 256, MAX_VARIANTS = 64 };

typedef struct compilations {
    st_gpu_variant variants[MAX_VARIANTS];
    int kernels, stalls; /* a stall is a call that compiles any */
} compilations;

static double bandwidth; /* of the device, on which the plans depend */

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

static void add_batch(st_context *context, int64_t rows, int64_t cols, int64_t k, int32_t order, compilations *so_far) {
    st_gpu_case gpu_case = {.limits = &st_cuda_gpu};
    st_rank_request_init(&gpu_case.request, ST_TOPK, rows, cols, k);
    gpu_case.request.order = order;
    st_device_caps caps = st_caps_cuda(32, 1024);
    st_plan plan;
    caps.compute_units = (int32_t)st_cuda_gpu.units;
    caps.bandwidth = bandwidth;
    assert_int_equal(st_plan_request(context, &gpu_case.request, NULL, &caps, &plan), ST_OK);
    gpu_case.choice = &plan.choice;
    const st_gpu_program *program = st_gpu_case_program(context, &gpu_case);
    const int before = so_far->kernels;
    for (const st_gpu_step *step = program->steps; step < program->steps + program->count; step++) {
        int known = 0;
        while (known < so_far->kernels && memcmp(&so_far->variants[known], &step->variant, sizeof step->variant) != 0) known++;
        if (known < so_far->kernels) continue;
        assert_true(known < MAX_VARIANTS);
        so_far->variants[so_far->kernels++] = step->variant;
    }
    so_far->stalls += so_far->kernels > before;
}

static compilations of_batches(st_context *context, int64_t cols, int64_t k, int32_t order) {
    compilations so_far = {0};
    for (int64_t rows = 1; rows <= MAX_BATCH; rows++) add_batch(context, rows, cols, k, order, &so_far);
    return so_far;
}

static void test_batches_of_one_vocabulary(void **state) {
    static const int64_t vocabularies[] = {32000, 50257, 128256, 151936};
    static const double bandwidths[] = {900e9, 2000e9, 3352e9};
    for (size_t i = 0; i < sizeof vocabularies / sizeof vocabularies[0]; i++)
        for (size_t j = 0; j < sizeof bandwidths / sizeof bandwidths[0]; j++) {
            bandwidth = bandwidths[j];
            const compilations needed = of_batches(*state, vocabularies[i], 50, ST_SORTED);
            assert_in_range(needed.kernels, 1, 8);
            assert_in_range(needed.stalls, 1, 5);
        }
}

/* Sparse attention selects from a context that grows. Small batches get more threads, which hold fewer keys each. */
static void test_batches_of_held_rows(void **state) {
    static const int64_t shapes[][3] = {{2049, 2048, 128}, {4096, 2048, 128},  {4097, 2048, 256},  {8192, 2048, 256},
                                        {8193, 2048, 320}, {10241, 2048, 512}, {16384, 16000, 512}};
    for (size_t i = 0; i < sizeof shapes / sizeof shapes[0]; i++) {
        compilations needed = of_batches(*state, shapes[i][0], shapes[i][1], ST_UNSORTED);
        add_batch(*state, 4096, shapes[i][0], shapes[i][1], ST_UNSORTED, &needed);
        assert_in_range(needed.kernels, 1, 2);
        for (int j = 0; j < needed.kernels; j++) assert_string_equal(needed.variants[j].kernel->name, "held_row");
        assert_int_equal(needed.variants[needed.kernels - 1].workgroup, shapes[i][2]);
    }
    assert_string_equal(of_batches(*state, 16385, 2048, ST_UNSORTED).variants[0].kernel->name, "filter");
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_batches_of_one_vocabulary), cmocka_unit_test(test_batches_of_held_rows)};
    return cmocka_run_group_tests(tests, open_context, close_context);
}
