/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_gpu_substitutes.c - the default plans of a software driver, and the Choices that keep its loops short. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "gpu_plan/planner.h"
#include "gpu_plan/substitutes.h"

enum { LANES = 8, MAX_WORKGROUP = 1024 };

static st_device_info lavapipe(void) {
    st_device_info device = {.software = 1, .caps = st_caps_wgpu(LANES, 1, MAX_WORKGROUP)};
    device.caps.compute_units = 1;
    device.caps.bandwidth = 0.25e9;
    device.caps.shared_mem = 32768;
    return device;
}

static st_plan default_plan(int32_t kind, int64_t rows, int64_t cols, int64_t k) {
    st_plan plan = {.caps = lavapipe().caps, .source = ST_SOURCE_FALLBACK};
    st_rank_request_init(&plan.request, kind, rows, cols, k);
    st_gpu_fallback(&plan.request, &plan.caps, &plan.choice);
    return plan;
}

static st_choice choice_of_tensor(st_plan plan, uint32_t findings) {
    const st_device_info device = lavapipe();
    st_gpu_fit_to_tensors(&device, findings, &plan, NULL);
    return plan.choice;
}

static st_choice choice_of_retry(st_plan plan) {
    st_gpu_fit_to_findings(ST_GPU_AVOID_LONG_LOOPS, &plan, NULL);
    return plan.choice;
}

static void test_defaults_have_the_families_of_hardware(void **state) {
    (void)state;
    for (int64_t cols = 64; cols <= 1 << 22; cols *= 4)
        for (int64_t k = 1; k <= cols; k *= 2) {
            const st_choice choice = default_plan(ST_TOPK, 8, cols, k).choice;
            assert_false(choice.mkd == ST_MKD_HEAP || choice.mkd == ST_MKD_KWAY || choice.mkd == ST_MKD_WARP_BITONIC);
        }
}

static void test_a_retry_spreads_a_long_row_or_a_wide_window(void **state) {
    (void)state;
    const st_plan plans[] = {default_plan(ST_TOPK, 1, 1 << 22, 4096), default_plan(ST_TOPK, 64, 1 << 16, 4097)};
    for (size_t i = 0; i < sizeof plans / sizeof plans[0]; i++) {
        const st_choice retry = choice_of_retry(plans[i]), of_tensor = choice_of_tensor(plans[i], 0);
        assert_true(retry.mk == ST_MK_RADIX && retry.use_2ce && retry.wg == MAX_WORKGROUP);
        assert_memory_equal(&retry, &of_tensor, sizeof retry);
    }
}

static void test_a_retry_replaces_a_merge_even_of_a_short_row(void **state) {
    (void)state;
    st_plan plan = default_plan(ST_TOPK, 1, 4096, 1024);
    plan.source = ST_SOURCE_CALLER;
    plan.choice.mk = ST_MK_SHARED;
    plan.choice.mkd = ST_MKD_KWAY;
    const st_choice retry = choice_of_retry(plan);
    assert_false(retry.mkd == ST_MKD_HEAP || retry.mkd == ST_MKD_KWAY);
    assert_int_equal(retry.wg, MAX_WORKGROUP);
}

static void test_only_the_default_plan_of_a_short_row_keeps_its_workgroup(void **state) {
    (void)state;
    st_plan plan = default_plan(ST_MIDK, 256, 4096, 1);
    assert_int_equal(choice_of_tensor(plan, 0).wg, LANES);
    assert_int_equal(choice_of_tensor(plan, ST_GPU_AVOID_LONG_LOOPS).wg, MAX_WORKGROUP);
    assert_int_equal(choice_of_tensor(default_plan(ST_MIDK, 256, 4097, 1), 0).wg, MAX_WORKGROUP);
    for (plan.source = ST_SOURCE_TABLE; plan.source <= ST_SOURCE_CALLER; plan.source++)
        assert_int_equal(choice_of_tensor(plan, 0).wg, MAX_WORKGROUP);

    const st_choice queues = choice_of_tensor(default_plan(ST_TOPK, 256, 256, 4), 0);
    assert_true(queues.mk == ST_MK_WARP && queues.wg == MAX_WORKGROUP);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_defaults_have_the_families_of_hardware),
                                       cmocka_unit_test(test_a_retry_spreads_a_long_row_or_a_wide_window),
                                       cmocka_unit_test(test_a_retry_replaces_a_merge_even_of_a_short_row),
                                       cmocka_unit_test(test_only_the_default_plan_of_a_short_row_keeps_its_workgroup)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
