/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_transform_choices.c - transforms are planned like selections: by rules and tables, and every field that they read changes what runs.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine/fft_choices.h"
#include "gpu_plan/gpu_fft_model.h"
#include "spectral/fft_nd.h"
#include "spiraltorch/spiraltorch.h"

static st_context *open_context(int32_t threads) {
    const st_context_options options = {.struct_size = sizeof options, .threads = threads};
    st_context *context;
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    return context;
}

static void refused(st_status status, st_status expected, const char *words) {
    assert_string_equal(st_status_name(status), st_status_name(expected));
    if (strstr(st_last_message(), words) == NULL) fail_msg("\"%s\" lacks \"%s\"", st_last_message(), words);
}

/* What one step of a transform does by a Choice: its passes, and how its lines are shared out. */
struct run {
    size_t passes, columns, at_once;
    int several;
    int32_t threads;
    int64_t shares;
};

static struct run run_of(st_context *context, int64_t rows, int64_t cols, int32_t axis, const st_choice *choice) {
    const int64_t extents[] = {rows, cols};
    st_fft_request request;
    st_transform transform;
    st_choice choices[ST_VIEW_DIMENSIONS];
    st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F32, 2, extents);
    request.axes[0] = axis;
    request.threads = 2;
    assert_int_equal(st_transform_choices(context, &request, choice, choices), ST_OK);
    assert_int_equal(st_transform_plan(&context->resources, &request, choices, &transform), ST_OK);
    const st_transform_step *step = &transform.steps[0];
    const struct run run = {.passes = step->line->pass_count,
                            .columns = step->line->columns == NULL ? 0 : step->line->columns->length,
                            .at_once = step->at_once,
                            .several = step->several,
                            .threads = st_transform_line_threads(&transform, step),
                            .shares = st_transform_shares(&transform, step)};
    st_transform_clear(&transform);
    return run;
}

static void test_every_field_changes_what_runs(void **state) {
    (void)state;
    st_context *context = open_context(2);
    const st_choice usual = {.mk = ST_MK_SHARED, .wg = 1, .tile_cols = 4096, .radix = 4, .segments = 1};
    st_choice other = usual;
    const struct run along = run_of(context, 64, 1024, 1, &usual), across = run_of(context, 1024, 64, 0, &usual);
    assert_true(along.passes == 5 && along.columns == 0 && !along.several && along.threads == 1 && along.shares == 2);
    other.radix = 2;
    assert_int_equal(run_of(context, 64, 1024, 1, &other).passes, 10);
    other = usual;
    other.tile_cols = 256;
    assert_int_equal(run_of(context, 64, 1024, 1, &other).columns, 32);                                   /* longer lines go by halves */
    assert_true(run_of(context, 64, 64, 1, &other).at_once < run_of(context, 64, 64, 1, &usual).at_once); /* and short ones together */
    other = usual;
    other.mk = ST_MK_WARP;
    assert_true(!across.several && run_of(context, 1024, 64, 0, &other).several);
    other = usual;
    other.segments = 3;
    assert_int_equal(run_of(context, 64, 1024, 1, &other).shares, 6);
    other = usual;
    other.wg = 2;
    assert_int_equal(run_of(context, 64, 1024, 1, &other).threads, 1); /* a line on chip is nothing to share */
    const int32_t workers = context->registry.items[0].info.caps.max_workgroup;
    assert_int_equal(run_of(context, 64, 65536, 1, &other).threads, workers < 2 ? workers : 2);
    st_context_destroy(context);
}

/* Threads move how lines are shared out, and nothing that decides a result's last bits; not even rules that read them do. */
static void test_threads_decide_no_bit(void **state) {
    (void)state;
    static const char rules[] = "tile_cols: sel(threads > 1, 64, 4096); radix: sel(fft && threads > 1, 2, 4)";
    static const int64_t shapes[][2] = {{1, 1 << 20}, {1000, 8}, {3, 5000}, {16, 10007}, {512, 512}};
    for (int with_rules = 0; with_rules < 2; with_rules++) {
        st_context *one = open_context(1), *more = open_context(4);
        if (with_rules) {
            assert_int_equal(st_context_set_rules(one, "rules", rules, sizeof rules - 1), ST_OK);
            assert_int_equal(st_context_set_rules(more, "rules", rules, sizeof rules - 1), ST_OK);
        }
        for (size_t i = 0; i < sizeof shapes / sizeof *shapes; i++)
            for (int32_t axis = 0; axis < 2; axis++) {
                st_fft_request request;
                st_fft *alone, *shared;
                st_choice a, b;
                st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F64, 2, shapes[i]);
                request.axes[0] = axis;
                assert_int_equal(st_fft_create(one, &request, NULL, NULL, &alone), ST_OK);
                assert_int_equal(st_fft_create(more, &request, NULL, NULL, &shared), ST_OK);
                assert_int_equal(st_fft_choice(alone, 0, &a), ST_OK);
                assert_int_equal(st_fft_choice(shared, 0, &b), ST_OK);
                assert_true(a.mk == b.mk && a.tile_cols == b.tile_cols && a.radix == b.radix);
                if (with_rules) assert_true(a.tile_cols == 4096 && a.radix == 4);
                st_fft_destroy(alone);
                st_fft_destroy(shared);
            }
        st_context_destroy(one);
        st_context_destroy(more);
    }
}

static void test_plans(void **state) {
    (void)state;
    st_context *context = open_context(2);
    st_rank_request request;
    st_plan plan;
    st_choice choices[ST_BACKEND_CANDIDATES];
    st_plan_family families[64];
    int32_t count;
    st_rank_request_init(&request, ST_FFT, 1024, 16384, 0);
    assert_int_equal(st_plan_request(context, &request, NULL, NULL, &plan), ST_OK);
    assert_string_equal(plan.device, "cpu");
    assert_true(plan.predicted_ns > 0 && plan.choice.radix == 4 && plan.choice.kl == 0);
    assert_int_equal(st_rank_candidates(context, &request, "cpu", choices, ST_BACKEND_CANDIDATES, &count), ST_OK);
    for (int32_t i = 0; i < count; i++) { /* as they would run */
        assert_int_equal(st_plan_with_choice(context, &request, "cpu", &choices[i], &plan), ST_OK);
        assert_memory_equal(&plan.choice, &choices[i], sizeof plan.choice);
        for (int32_t j = 0; j < i; j++) assert_memory_not_equal(&choices[i], &choices[j], sizeof choices[i]);
    }
    assert_int_equal(st_plan_families(context, &request, NULL, families, 64, &count), ST_OK);
    assert_true(count >= 4);
    static const char rules[] = "soft(radix, 2, 9, fft); soft(kl, 7, 9, topk)";
    assert_int_equal(st_context_set_rules(context, "rules", rules, sizeof rules - 1), ST_OK);
    assert_int_equal(st_plan_request(context, &request, "cpu", NULL, &plan), ST_OK);
    assert_int_equal(plan.choice.radix, 2);
    st_context_destroy(context);
}

static void test_what_is_refused(void **state) {
    (void)state;
    st_context *context = open_context(1);
    const float input[8] = {0};
    float values[8];
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .values = values};
    const st_device_caps gpu = st_caps_wgpu(32, 1, 256);
    st_rank_request good, request;
    st_plan plan;
    uint64_t bytes;
    st_rank_request_init(&good, ST_FFT, 2, 4, 0);
    refused(st_rank(context, &good, &buffers), ST_E_ARGUMENT, "kind is ST_FFT");
    assert_int_equal(st_plan_request(context, &good, NULL, NULL, &plan), ST_OK);
    refused(st_execute_rank(context, &plan, &buffers), ST_E_ARGUMENT, "kind is ST_FFT");
    refused(st_rank_workspace(context, &plan, &bytes), ST_E_ARGUMENT, "kind is ST_FFT");
    request = good, request.dtype = ST_F64;
    refused(st_plan_request(context, &request, NULL, &gpu, &plan), ST_E_UNSUPPORTED, "supports only f32 FFTs");
    plan.choice.mk = ST_MK_RADIX;
    refused(st_plan_with_choice(context, &good, NULL, &plan.choice, &plan), ST_E_ARGUMENT, "not legal for fft");
    request = good, request.k = 1;
    refused(st_plan_request(context, &request, NULL, NULL, &plan), ST_E_ARGUMENT, "k is 1");
    request = good, request.cols = 0;
    refused(st_plan_request(context, &request, NULL, NULL, &plan), ST_E_ARGUMENT, "cols is 0");
    request = good, request.dtype = ST_I32;
    refused(st_plan_request(context, &request, NULL, NULL, &plan), ST_E_ARGUMENT, "dtype: ");
    st_context_destroy(context);
}

/* A table entry reaches the cost model without normalization. */
static void test_a_tile_of_one_column_costs_more_than_the_default(void **state) {
    (void)state;
    const st_device_caps gpu = st_caps_wgpu(32, 1, 256);
    st_rank_request request;
    st_choice choice;
    st_rank_request_init(&request, ST_FFT, 64, 1024, 0);
    st_gpu_transform_fallback(&request, &gpu, &choice);
    const double default_ns = st_gpu_transform_estimate(&request, &choice, &gpu);
    choice.tile_cols = 1;
    const double ns = st_gpu_transform_estimate(&request, &choice, &gpu);
    assert_true(ns > default_ns && ns < 1e9);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_field_changes_what_runs), cmocka_unit_test(test_threads_decide_no_bit),
                                       cmocka_unit_test(test_plans), cmocka_unit_test(test_what_is_refused),
                                       cmocka_unit_test(test_a_tile_of_one_column_costs_more_than_the_default)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
