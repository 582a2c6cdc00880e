/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_gpu_memory.c - the shared memory that the rules ask for is what the kernels of every family take, and no more. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "device/caps.h"
#include "gpu_plan/gpu_program.h"
#include "gpu_plan/kernel.h"
#include "gpu_plan/method.h"
#include "gpu_plan/planner.h"
#include "kernel_names.h"
#include "rank/request.h"
#include "spiraltorch/spiraltorch.h"
#include "workgroup_memory.h"

enum { ROWS = 2, LANES = 32, THREADS = 256 };

static const struct family {
    int32_t mk, mkd;
    const char *kernel; /* that serves it */
    int least;          /* 1: with a byte less, another kernel serves it. The filter would spill to scratch instead. */
} families[] = {{ST_MK_BITONIC, ST_MKD_AUTO, "bitonic", 1},
                {ST_MK_BITONIC, ST_MKD_BITONIC, "bitonic", 1},
                {ST_MK_SHARED, ST_MKD_AUTO, "filter", 0},
                {ST_MK_SHARED, ST_MKD_HEAP, "heap", 1},
                {ST_MK_SHARED, ST_MKD_KWAY, "kway", 1},
                {ST_MK_SHARED, ST_MKD_FILTER, "filter", 0},
                {ST_MK_WARP, ST_MKD_AUTO, "queue_heap", 0},
                {ST_MK_WARP, ST_MKD_WARP_HEAP, "queue_heap", 0},
                {ST_MK_WARP, ST_MKD_WARP_BITONIC, "queue_bitonic", 0},
                {ST_MK_RADIX, ST_MKD_AUTO, "radix", 0}};
enum { FAMILIES = sizeof families / sizeof families[0] };

static st_rank_request request_of(int32_t kind, int64_t cols, int64_t k, st_dtype dtype) {
    st_rank_request request, resolved;
    st_rank_request_init(&request, kind, ROWS, cols, k);
    request.dtype = dtype;
    if (kind == ST_WINDOW) request.hi = k;
    if (st_request_check(&request, 1, &resolved) != ST_OK) fail_msg("%s", st_last_message());
    return resolved;
}

/* The kernel of a program's first step, with so much shared memory; each step declares no more. */
static const char *compose(const st_rank_request *request, const st_choice *choice, int64_t shared) {
    static st_gpu_program program;
    static char text[1 << 17];
    const st_gpu_limits limits = {(uint64_t)2 << 30, 2048, (uint32_t)shared, 65535, LANES, 0, 256, 0, 0};
    const uint64_t size = (uint64_t)st_dtype_size(request->dtype), width = (uint64_t)st_request_width(request);
    const st_gpu_layout layout = {.input_bytes = (uint64_t)(ROWS * request->cols) * size,
                                  .values_bytes = ROWS * width * size,
                                  .indices_bytes = ROWS * width * 8,
                                  .row_stride = request->cols,
                                  .col_stride = 1,
                                  .values_stride = width,
                                  .indices_stride = width,
                                  .output_rows = ROWS};
    if (st_gpu_compose(request, choice, &limits, &layout, &program) != ST_OK) fail_msg("%s", st_last_message());
    for (uint32_t i = 0; i < program.count; i++) {
        size_t length;
        assert_int_equal(st_gpu_source(&program.steps[i].variant, text, sizeof text, &length), ST_OK);
        assert_in_range(st_declared_bytes(text, &program.steps[i].variant), 0, (uint64_t)shared);
    }
    return program.steps[0].variant.kernel->name;
}

static void check(const struct family *family, int32_t kind, int64_t cols, int64_t k, st_dtype dtype, int32_t two) {
    const st_rank_request request = request_of(kind, cols, k, dtype);
    const st_device_caps roomy = st_caps_with_shared_mem(st_caps_wgpu(LANES, 1, THREADS), 1 << 20);
    st_choice choice = {.mk = family->mk, .mkd = family->mkd, .use_2ce = two, .wg = THREADS};
    st_gpu_normalise(&request, &roomy, &choice, NULL);
    if (choice.mk != family->mk) return; /* queues that do not hold so many */
    choice.tile = choice.ctile = 64;
    const int64_t need = st_gpu_shared_need(&request, &choice, &roomy);
    if (need == 0) {
        const st_gpu_method *method = st_gpu_method_of(&(st_gpu_call){.request = &request, .choice = &choice, .caps = &roomy});
        assert_true(family->mk == ST_MK_SHARED ? method->serves != NULL : family->mk == ST_MK_BITONIC && !two);
        if (family->mk == ST_MK_SHARED) compose(&request, &choice, 14 << 10); /* a row in registers takes no more */
        return;
    }
    const char *kernel = compose(&request, &choice, need);
    const int is_wide = family->mk == ST_MK_RADIX && two && st_gpu_is_long_for_radix(&request);
    if (strcmp(kernel, is_wide ? "wide_digits" : family->kernel) != 0)
        fail_msg("mk %d mkd %d u2 %d kind %d cols %lld k %lld %s: %s with %lld bytes", family->mk, family->mkd, two, kind, (long long)cols,
                 (long long)k, st_dtype_name(dtype), kernel, (long long)need);
    if (family->least) assert_string_not_equal(compose(&request, &choice, need - 1), family->kernel);

    const st_device_caps exact = st_caps_with_shared_mem(roomy, need), less = st_caps_with_shared_mem(roomy, need - 1);
    st_choice fitted = choice;
    st_gpu_normalise(&request, &exact, &fitted, NULL);
    assert_true(fitted.mk == choice.mk && fitted.mkd == choice.mkd && fitted.use_2ce == two);
    fitted = choice;
    st_gpu_normalise(&request, &less, &fitted, NULL);
    assert_true(fitted.mk == ST_MK_BITONIC && (choice.mk != ST_MK_BITONIC || !fitted.use_2ce));
}

static void test_rules_ask_for_what_kernels_take(void **state) {
    (void)state;
    static const st_dtype dtypes[] = {ST_F32, ST_F64, ST_F16, ST_U8};
    static const int64_t widths[] = {1, 7, 100, 700, 1024, 3000}, lengths[] = {1024, 65536, 1000000};
    for (int f = 0; f < FAMILIES; f++)
        for (int32_t kind = ST_TOPK; kind <= ST_WINDOW; kind++)
            for (int i = 0; i < 4 && st_gpu_legal(kind, families[f].mk, families[f].mkd); i++)
                for (int w = 0; w < 6; w++)
                    for (int l = 0; l < 3; l++)
                        for (int32_t two = 0; two < 2; two++)
                            if (widths[w] <= lengths[l] && (kind != ST_MIDK || lengths[l] == 1024))
                                check(&families[f], kind, lengths[l], widths[w], dtypes[i], two);
}

/* Every pair that is legal for some kind is in the list above. */
static void test_no_family_is_missing(void **state) {
    (void)state;
    for (int32_t mk = ST_MK_BITONIC; mk <= ST_MK_RADIX; mk++)
        for (int32_t mkd = ST_MKD_AUTO; mkd <= ST_MKD_FILTER; mkd++) {
            int listed = 0;
            for (int f = 0; f < FAMILIES; f++) listed += families[f].mk == mk && families[f].mkd == mkd;
            assert_int_equal(listed, st_gpu_legal(ST_TOPK, mk, mkd));
        }
}

static void test_the_filter_serves_2048_ranks_with_16_kib(void **state) {
    (void)state;
    const st_device_caps caps = st_caps_with_shared_mem(st_caps_wgpu(LANES, 0, THREADS), 16 << 10);
    for (int64_t k = 2048; k <= 2049; k++) {
        const st_rank_request request = request_of(ST_MIDK, 65536, k, ST_F64);
        st_choice choice = {.mk = ST_MK_SHARED, .mkd = ST_MKD_FILTER};
        st_gpu_normalise(&request, &caps, &choice, NULL);
        assert_int_equal(strcmp(compose(&request, &choice, 16 << 10), "filter") == 0, k == 2048);
    }
}

/* 48 KiB hold the filter's window of 5,000 and its room; twice the window would not fit. */
static void test_a_large_window_is_filtered(void **state) {
    (void)state;
    const st_rank_request request = request_of(ST_TOPK, 1000000, 5000, ST_F32);
    const st_device_caps caps = st_caps_with_shared_mem(st_caps_wgpu(LANES, 1, 1024), 48 << 10);
    st_choice choice = {.mk = ST_MK_SHARED, .mkd = ST_MKD_FILTER};
    st_gpu_normalise(&request, &caps, &choice, NULL);
    assert_true(choice.mk == ST_MK_SHARED && choice.mkd == ST_MKD_FILTER);
    assert_string_equal(compose(&request, &choice, 48 << 10), "filter");
}

/* Its memory grows with the workgroup, and not with k. */
static void test_the_held_row_fits_in_16_kib(void **state) {
    (void)state;
    st_rank_request request = request_of(ST_TOPK, 16384, 16000, ST_F32);
    const st_choice choice = {.mk = ST_MK_SHARED, .wg = 1024, .tile = 1024, .ctile = 1024};
    request.order = ST_UNSORTED;
    assert_string_equal(compose(&request, &choice, 14 << 10), "held_row");
    assert_string_equal(compose(&request, &choice, (14 << 10) - 1), "filter");
}

/* Some Vulkan drivers allow 1,536 or 2,048 threads. */
static void test_larger_workgroups_hold_no_row(void **state) {
    (void)state;
    st_rank_request request = request_of(ST_TOPK, 8192, 100, ST_F32);
    const st_choice choice = {.mk = ST_MK_SHARED, .wg = 1536, .tile = 2048, .ctile = 2048};
    request.order = ST_UNSORTED;
    assert_string_equal(compose(&request, &choice, 48 << 10), "filter");
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_no_family_is_missing),
                                       cmocka_unit_test(test_a_large_window_is_filtered),
                                       cmocka_unit_test(test_rules_ask_for_what_kernels_take),
                                       cmocka_unit_test(test_the_held_row_fits_in_16_kib),
                                       cmocka_unit_test(test_larger_workgroups_hold_no_row),
                                       cmocka_unit_test(test_the_filter_serves_2048_ranks_with_16_kib)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
