/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_ranks.c - a discrete GPU's programs for medians and other ranks, on WebGPU. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "gpu_filter.h"
#include "gpu_held.h"
#include "wgpu_devices.h"

/* The state is a context, or NULL if there is no device. */
static int open_context(void **state) {
    st_context *context = NULL;
    st_wgpu_device *device = st_test_wgpu_device();
    if (device != NULL) st_wgpu_device_close(device);
    if (device != NULL && st_context_create(NULL, &context) != ST_OK) return 1;
    *state = context;
    return 0;
}

static int close_context(void **state) {
    st_context_destroy(*state);
    return 0;
}

static void test_wide_selections(void **state) {
    if (*state == NULL) skip();
    st_check_wide_selections(*state, "wgpu:0");
}

static void test_shared_windows(void **state) {
    if (*state == NULL) skip();
    st_check_shared_windows(*state, "wgpu:0");
}

static void test_wide_sorts(void **state) {
    if (*state == NULL) skip();
    st_check_wide_sorts(*state, "wgpu:0");
}

static void test_short_rows(void **state) {
    if (*state == NULL) skip();
    st_check_short_rows(*state, "wgpu:0");
}

static void test_bisected_rows(void **state) {
    if (*state == NULL) skip();
    st_check_bisected_rows(*state, "wgpu:0");
}

static void test_filter(void **state) {
    if (*state == NULL) skip();
    for (int number = 0; number < ST_FILTER_FORMS; number++) st_check_filter_form(*state, "wgpu:0", number);
}

static void test_held_kernels(void **state) {
    if (*state == NULL) skip();
    st_check_held_kernels(*state, "wgpu:0", 0);
}

static void test_special_values(void **state) {
    if (*state == NULL) skip();
    st_check_special_values(*state, "wgpu:0", 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_wide_selections), cmocka_unit_test(test_shared_windows),
                                       cmocka_unit_test(test_wide_sorts),      cmocka_unit_test(test_short_rows),
                                       cmocka_unit_test(test_bisected_rows),   cmocka_unit_test(test_filter),
                                       cmocka_unit_test(test_held_kernels),    cmocka_unit_test(test_special_values)};
    return cmocka_run_group_tests(tests, open_context, close_context);
}
