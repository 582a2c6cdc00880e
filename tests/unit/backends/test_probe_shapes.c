/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_probe_shapes.c - a selection's self-check runs the kernels of the selection itself. No device is needed.
 *
 * Two kinds of kernels are exempt: the scan for NaN, which only reports errors, and PICK, which needs a row longer than a binding.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/philox.h"
#include "gpu/check/probe_shapes.h"
#include "gpu/check/program_probe.h"
#include "gpu/select/fit.h"
#include "gpu_plan/kernel.h"
#include "gpu_plan/planner.h"
#include "kernel_names.h"
#include "rank/request.h"

static st_gpu_program real, probe;
static uint64_t draws;

static int64_t below(int64_t end) {
    uint32_t words[4];
    st_philox(1, draws++, 0, words);
    return (int64_t)(words[0] % (uint64_t)end);
}

/* From 1 to max, with all magnitudes equally likely. */
static int64_t up_to(int64_t max) {
    const int64_t end = (int64_t)2 << below(64 - __builtin_clzll((unsigned long long)max));
    return 1 + below(end < max ? end : max);
}

static st_rank_request random_request(void) {
    static const int32_t kinds[] = {ST_TOPK, ST_BOTTOMK, ST_MIDK, ST_WINDOW};
    static const st_dtype dtypes[] = {ST_F32, ST_F64, ST_BF16, ST_U8};
    const int64_t cols = up_to(1 << 26), width = below(8) == 0 ? cols : up_to(cols), rows = up_to((1 << 28) / cols);
    st_rank_request request;
    st_rank_request_init(&request, kinds[below(4)], rows, cols, width);
    if (request.kind == ST_WINDOW) {
        request.lo = up_to(cols - width + 1) - 1;
        request.hi = request.lo + width;
    }
    request.dtype = dtypes[below(4)];
    request.order = below(4) == 0 ? ST_UNSORTED : ST_SORTED;
    request.nan_rule = below(4) == 0 ? ST_NAN_ERROR : ST_NAN_LAST;
    return request;
}

static st_status compose(const st_plan *plan, const st_gpu_windows *windows, const st_gpu_opened *opened, st_gpu_program *program) {
    const uint64_t width = (uint64_t)st_request_width(&plan->request) * (windows != NULL ? windows->count : 1);
    st_gpu_layout layout = {.row_stride = plan->request.cols,
                            .col_stride = 1,
                            .values_stride = width,
                            .indices_stride = width,
                            .output_rows = (uint64_t)plan->request.rows,
                            .windows = windows};
    return st_gpu_compose_some(&plan->request, &plan->choice, opened, 1, &layout, program);
}

/* How the filter samples a row, if it does. */
static uint32_t form_of(const st_gpu_variant *variant) {
    const uint32_t form = ST_GPU_FILTER_SAMPLED | ST_GPU_FILTER_TWO_SIDED | ST_GPU_FILTER_WRITES_LISTS | ST_GPU_FILTER_READS_LISTS;
    return variant->source == ST_GPU_SOURCE_ROWS ? variant->options & form : 0;
}

static int has_kernel(const st_gpu_program *program, const st_gpu_variant *wanted) {
    for (const st_gpu_step *step = program->steps; step < program->steps + program->count; step++) {
        const st_gpu_variant *found = &step->variant;
        if (found->kernel == wanted->kernel && found->bits == wanted->bits && found->source == wanted->source &&
            found->sink == wanted->sink && found->windowed == wanted->windowed && form_of(found) == form_of(wanted))
            return 1;
    }
    return 0;
}

/* Returns the number of probes. */
static int assert_covered(const st_probed_selection *selection) {
    const st_rank_request *request = &selection->plan.request;
    int is_covered[ST_GPU_MOST_STEPS] = {0}, probes = 0;
    st_kernel_set missing = {0};
    st_probe_shape shape;
    if (compose(&selection->plan, selection->windows, selection->opened, &real) != ST_OK) return 0;
    st_kernel_set_add(&missing, selection, request->rows, &probe);
    for (; st_probe_shape_next(selection, &missing, &probe, &shape); probes++) {
        assert_true(shape.plan.request.rows * shape.plan.request.cols <= 1 << 20);
        shape.plan.choice = st_gpu_fit_to(&shape.plan, &selection->opened->limits, selection->avoided); /* as its run does */
        assert_int_equal(compose(&shape.plan, shape.windows.count > 1 ? &shape.windows : NULL, selection->opened, &probe), ST_OK);
        for (uint32_t i = 0; i < real.count; i++) is_covered[i] |= has_kernel(&probe, &real.steps[i].variant);
    }
    for (uint32_t i = 0; i < real.count; i++) {
        const st_gpu_variant *v = &real.steps[i].variant;
        const st_choice *choice = &selection->plan.choice;
        if (is_covered[i] || st_is_kernel(v, "nan_row nan_column pick")) continue;
        fail_msg("no probe runs %s (source %u, sink %u) for %lld x %lld, width %lld, kept %lld, mk %d, mkd %d, use_2ce %d", v->kernel->name,
                 v->source, v->sink, (long long)request->rows, (long long)request->cols, (long long)st_request_width(request),
                 (long long)st_gpu_kept(request), choice->mk, choice->mkd, choice->use_2ce);
    }
    return probes;
}

/* Up to ST_PROBE_MAX_COLS, it has the very kernels, also for strided rows. */
static void assert_same_kernels(const st_probed_selection *selection) {
    st_rank_request request = selection->plan.request;
    const uint64_t width = (uint64_t)st_request_width(&request) * (selection->windows != NULL ? selection->windows->count : 1);
    const int is_transposed = below(3) == 0 && request.rows * request.cols < 1 << 23;
    st_gpu_layout layout = {.row_stride = request.row_stride = is_transposed ? 1 : request.cols,
                            .col_stride = request.col_stride = is_transposed ? request.rows : 1,
                            .values_stride = width,
                            .indices_stride = width,
                            .output_rows = (uint64_t)request.rows,
                            .has_lengths = below(4) == 0,
                            .windows = selection->windows};
    st_program_probe few;
    if (st_gpu_compose_some(&request, &selection->plan.choice, selection->opened, 1, &layout, &real) != ST_OK) return;
    probe = real;
    const int is_found = st_program_probe_of(&request, &selection->plan.choice, selection->opened, &layout, &probe, &few);
    assert_int_equal(is_found, request.cols <= ST_PROBE_MAX_COLS);
    if (!is_found) return;
    assert_int_equal(probe.count, real.count);
    assert_true(few.request.rows <= 2 || few.request.rows * request.cols <= 8192);
    for (uint32_t i = 0; i < real.count; i++) assert_memory_equal(&probe.steps[i].variant, &real.steps[i].variant, sizeof(st_gpu_variant));
}

static void test_probes_run_the_kernels_of_random_plans(void **state) {
    enum { PLANS = 3000, MAX_CHOICES = 512 };
    static st_choice choices[MAX_CHOICES];
    static const st_gpu_limits devices[] = {{1 << 27, 256, 16384, 65535, 0, 0, 256, 0, 0},
                                            {1 << 27, 1024, 32768, 65535, 8, 2, 16, 0, 0},
                                            {1u << 31, 1024, 65536, 65535, 32, 80, 256, 0, 0},
                                            {1ULL << 40, 1024, 49152, 65535, 32, 132, 256, ST_BACKEND_CUDA, 90}};
    int probes = 0;
    (void)state;
    for (int i = 0; i < PLANS; i++) {
        const st_gpu_opened opened = {.limits = devices[below(4)]};
        const st_rank_request request = random_request();
        st_probed_selection selection = {.opened = &opened, .avoided = below(4) == 0 ? (uint32_t)below(4) : 0};
        st_plan *plan = &selection.plan;
        plan->caps = (st_device_caps){
            .backend = opened.limits.backend != 0 ? ST_BACKEND_CUDA : ST_BACKEND_WGPU, .lanes = 32, .subgroup = opened.limits.lanes > 0};
        plan->caps.max_workgroup = (int32_t)opened.limits.invocations;
        plan->caps.shared_mem = opened.limits.shared_bytes;
        assert_int_equal(st_request_check(&request, 1, &plan->request), ST_OK);
        const int32_t count = st_gpu_candidates(&plan->request, &plan->caps, choices, MAX_CHOICES);
        plan->choice = choices[below(count < MAX_CHOICES ? count : MAX_CHOICES)];
        if (below(4) == 0) plan->choice.use_2ce = !plan->choice.use_2ce;
        if (below(4) == 0) plan->choice.mkd = ST_MKD_PORTABLE;
        plan->choice = st_gpu_fit_to(plan, &opened.limits, selection.avoided);
        const st_gpu_windows windows = {3, {0, request.lo, request.lo / 2}};
        const int may_share = plan->choice.mk == ST_MK_RADIX && plan->choice.use_2ce && request.kind == ST_WINDOW;
        if (may_share && request.order == ST_SORTED && st_request_width(&request) <= 2) selection.windows = &windows;
        probes += assert_covered(&selection);
        assert_same_kernels(&selection);
    }
    assert_in_range(probes, PLANS * 9 / 10, PLANS * 11 / 10);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_probes_run_the_kernels_of_random_plans)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
