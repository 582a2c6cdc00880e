/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_gpu_held.c - the kernels that hold keys in registers, on the emulator, which checks them for races. */
#define _GNU_SOURCE /* setenv */
#include "gpu_held.h"
#include "ranking_there.h"

static int begin_wide_hip(void **state) { return begin_hip(state) || setenv("ST_SIMT_LANES", "64", 1); }

static int end_wide_hip(void **state) { return end_hip(state) || unsetenv("ST_SIMT_LANES"); }

static void check_with(uint32_t lanes) {
    st_context *context = open_usual();
    st_check_held_kernels(context, device, lanes);
    st_context_destroy(context);
}

static void test_with_subgroups(void **) { check_with(is_hip() ? 64 : 32); }

static void test_without_subgroups(void **) { check_with(0); }

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_with_subgroups), cmocka_unit_test(test_without_subgroups),
                                       cmocka_unit_test_setup_teardown(test_with_subgroups, begin_wide_hip, end_wide_hip)};
    return cmocka_run_group_tests(tests, set_up, nullptr);
}
