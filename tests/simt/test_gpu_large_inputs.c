/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_gpu_large_inputs.c - inputs beyond the reach of 32-bit offsets, on the emulator, where that reach is lowered from 4 GiB. */
#define _GNU_SOURCE /* setenv */
#include <math.h>

#include "base/clock.h"
#include "gpu/select/fit.h"
#include "gpu/select/kernel_family.h"
#include "gpu_ranks.h"
#include "kernel_names.h"
#include "ranking_there.h"
#include "simt/native/simt_device.h"

enum { REACH = 256 << 10 };

/* Every family, with the narrowest and the widest elements. The input starts at an odd element. */
static void test_strided_rows_take_one_program(void **state) {
    (void)state;
    static const struct {
        const char *kernel;
        st_choice choice;
        st_dtype dtype;
        int64_t cols, k, order;
    } cases[] = {{"filter", {.mk = ST_MK_SHARED, .mkd = ST_MKD_FILTER, .wg = 64, .tile = 256}, ST_F16, 3001, 20, ST_SORTED},
                 {"held_row", {.mk = ST_MK_SHARED, .mkd = ST_MKD_FILTER, .wg = 64}, ST_F32, 1999, 700, ST_UNSORTED},
                 {"wide_collect", {.mk = ST_MK_RADIX, .use_2ce = 1, .wg = 64, .tile = 256, .ctile = 256}, ST_U8, 17001, 50, ST_SORTED},
                 {"bitonic", {.mk = ST_MK_BITONIC, .wg = 64}, ST_I64, 500, 100, ST_SORTED},
                 {"network", {.mk = ST_MK_BITONIC, .wg = 64}, ST_F64, 9, 9, ST_SORTED},
                 {"queue_heap", {.mk = ST_MK_WARP, .wg = 64}, ST_F32, 200, 8, ST_SORTED}};
    st_context *context = open_usual();
    st_gpu_limits limits = st_cuda_gpu;
    limits.binding_bytes = REACH;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        st_gpu_case gpu_case = {.data = ST_DATA_NAN, .limits = &limits, .choice = &cases[i].choice, .input_base = 1003};
        st_rank_request *request = &gpu_case.request;
        st_rank_request_init(request, ST_TOPK, 3, cases[i].cols, cases[i].k);
        request->dtype = cases[i].dtype;
        request->order = (int32_t)cases[i].order;
        request->row_stride = 3;
        request->col_stride = 2 * REACH / cases[i].cols;
        const st_gpu_program *ran = st_gpu_case_check(context, device, &gpu_case);
        if (st_gpu_dispatches_of(ran, cases[i].kernel) != 1)
            fail_msg("%s ran, not %s", ran->steps[0].variant.kernel->name, cases[i].kernel);
        assert_true(ran->steps[0].variant.offsets_64 && ran->steps[0].numbers.rows == 3);
    }
    st_context_destroy(context);
}

static st_gpu_self *open_with_low_reach(st_context *context) {
    st_gpu_opened opened;
    st_gpu_self *gpu = st_open_gpu(context, device, &opened);
    ((st_simt_device *)gpu->device)->opened.limits.binding_bytes = REACH;
    return gpu;
}

static void run_quantiles(st_context *context, const st_quantile_request *request, const double *q, st_memory *data, st_memory *values) {
    st_gpu_prepared *prepared;
    st_memory *scratch;
    uint64_t scratch_bytes;
    void *primary;
    assert_fine(st_gpu_prepare_quantiles(context, request, q, &prepared, &scratch_bytes));
    assert_fine(st_memory_create(context, device, scratch_bytes, &scratch));
    const st_memory_buffers buffers = {.struct_size = sizeof buffers, .input = {data, 0}, .values = {values, 0}};
    assert_fine(st_gpu_run_prepared(prepared, &buffers, &(st_memory_place){scratch, 0}, nullptr));
    assert_int_equal(cuda.context_retain(&primary, 0) || cuda.context_push(primary) || cuda.stream_finish(nullptr), 0);
    assert_int_equal(cuda.context_pop(&primary) || cuda.context_release(0), 0);
    st_gpu_prepared_destroy(prepared);
    st_memory_destroy(scratch);
}

/* A further quantile starts a small group, which must not shrink the scratch of the first. */
static void test_scratch_serves_the_largest_group(void **) {
    enum { MANY_ROWS = 100, LENGTH = 20011 };
    double q[ST_GPU_MAX_WINDOWS + 1];
    uint64_t scratch_bytes[2];
    st_context *context = open_usual();
    open_with_low_reach(context);
    for (int i = 0; i <= ST_GPU_MAX_WINDOWS; i++) q[i] = (i + 0.3) / (ST_GPU_MAX_WINDOWS + 1);
    for (int more = 0; more < 2; more++) {
        st_quantile_request request;
        st_gpu_prepared *prepared;
        st_quantile_request_init(&request, MANY_ROWS, LENGTH, ST_GPU_MAX_WINDOWS + more);
        request.device = device;
        assert_fine(st_gpu_prepare_quantiles(context, &request, q, &prepared, &scratch_bytes[more]));
        st_gpu_prepared_destroy(prepared);
    }
    assert_true(scratch_bytes[1] >= scratch_bytes[0]);
    st_context_destroy(context);
}

/* Too many for one group, and the row's sort would need 16 bytes for each element. The last group needs less memory than the first. */
static void test_quantiles_run_in_groups_if_a_sort_does_not_fit(void **state) {
    (void)state;
    enum { LENGTH = 20011, COUNT = 19 };
    static float row[LENGTH];
    double q[COUNT];
    st_memory *data, *values;
    st_random random;
    st_context *context = open_usual();
    open_with_low_reach(context);
    st_random_seed(&random, 1);
    st_random_fill(&random, ST_F32, ST_DATA_NORMAL, row, LENGTH);
    for (int i = 0; i < COUNT; i++) q[i] = (i * 7 % COUNT) / (COUNT - 1.0);
    assert_fine(st_memory_create(context, device, sizeof row, &data));
    assert_fine(st_memory_create(context, device, COUNT * sizeof(float), &values));
    for (int omits_nan = 0; omits_nan < 2; omits_nan++) {
        float on_cpu[COUNT], on_gpu[COUNT];
        st_quantile_request request;
        st_quantile_request_init(&request, 1, LENGTH, COUNT);
        for (int i = 0; i < LENGTH && omits_nan; i += 5) row[i] = NAN;
        if (omits_nan) request.nan = ST_QUANTILE_NAN_OMITTED;
        assert_fine(st_quantiles(context, &request, row, q, on_cpu));
        assert_fine(st_memory_upload(data, 0, row, sizeof row));
        assert_true(st_gpu_address(data) != 0);
        request.device = device;
        run_quantiles(context, &request, q, data, values);
        assert_fine(st_memory_download(values, 0, on_gpu, sizeof on_gpu));
        assert_memory_equal(on_gpu, on_cpu, sizeof on_cpu);
    }
    st_memory_destroy(data);
    st_memory_destroy(values);
    st_context_destroy(context);
}

static void prepare(st_context *context, const st_rank_request *request, st_plan *plan) {
    st_gpu_prepared *prepared;
    uint64_t scratch_bytes;
    assert_fine(st_plan_request(context, request, device, nullptr, plan));
    assert_fine(st_gpu_prepare(context, plan, &prepared, &scratch_bytes));
    st_gpu_prepared_destroy(prepared);
}

static void check_again(st_gpu_self *gpu) {
    gpu->checks.is_enabled = 1;
    gpu->kernel_hash ^= (uint64_t)st_clock_ns(); /* which is part of a stored verdict's name */
}

static void test_the_self_check_runs_the_kernels_with_64_bit_offsets(void **state) {
    (void)state;
    st_context *context = open_usual();
    st_gpu_self *gpu = open_with_low_reach(context);
    const st_gpu_kernels *kernels = gpu->calls->kernels(gpu->device);
    st_rank_request request;
    st_plan plan;
    check_again(gpu);
    st_rank_request_init(&request, ST_MIDK, 1000, 9, 1);
    request.row_stride = 1;
    request.col_stride = REACH;
    prepare(context, &request, &plan);
    assert_int_equal(kernels->compilations, 1);
    st_context_destroy(context);
}

/* The self-check of so long a row runs other kernels, for which a service must not wait either. */
static void test_a_family_has_the_kernels_of_its_self_checks(void **state) {
    (void)state;
    st_context *context = open_usual();
    st_gpu_opened opened;
    st_gpu_self *gpu = st_open_gpu(context, device, &opened);
    st_rank_request request;
    st_plan plan;
    check_again(gpu);
    st_rank_request_init(&request, ST_TOPK, 64, 3000000, 1);
    prepare(context, &request, &plan);

    st_gpu_family family;
    st_gpu_variant listed[ST_GPU_FAMILY_KERNELS];
    plan.choice = st_gpu_fit_to(&plan, &opened.limits, 0);
    assert_true(st_gpu_family_of(&plan, &opened, &(st_gpu_layout){.row_stride = request.cols, .col_stride = 1}, true, &family));
    const atomic_bool is_canceled = false;
    const int32_t count = st_gpu_family_kernels(&family, &is_canceled, listed);
    const st_gpu_kernels *kernels = gpu->calls->kernels(gpu->device);
    uint64_t found = 0;
    for (int i = 0; i < ST_GPU_KERNEL_BUCKETS; i++)
        for (const st_gpu_compiled *kernel = kernels->buckets[i]; kernel != nullptr; kernel = kernel->next)
            for (int32_t j = 0; j < count; j++) found += memcmp(&kernel->variant, &listed[j], sizeof listed[j]) == 0;
    assert_in_range(found, 2, 8);
    assert_int_equal(found, kernels->compilations);

    plan.choice.wg /= 2; /* as a table may have it */
    assert_false(st_gpu_family_of(&plan, &opened, &(st_gpu_layout){.col_stride = 1}, true, &family));
    st_context_destroy(context);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_strided_rows_take_one_program),
                                       cmocka_unit_test_setup_teardown(test_strided_rows_take_one_program, begin_hip, end_hip),
                                       cmocka_unit_test(test_scratch_serves_the_largest_group),
                                       cmocka_unit_test(test_quantiles_run_in_groups_if_a_sort_does_not_fit),
                                       cmocka_unit_test(test_the_self_check_runs_the_kernels_with_64_bit_offsets),
                                       cmocka_unit_test(test_a_family_has_the_kernels_of_its_self_checks)};
    return cmocka_run_group_tests(tests, set_up, nullptr);
}
