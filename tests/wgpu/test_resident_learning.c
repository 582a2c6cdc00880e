/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_resident_learning.c - Self-Rewrite on a WebGPU device's own memory, by its timestamp queries. */
#define _GNU_SOURCE /* setenv, usleep */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "resident_loop.h"
#include "wgpu_devices.h"

/* Sorting whole rows takes many times as long as any other family, so no load on the machine can make it win. */
static void a_loop_leaves_a_bad_rule_behind(void **state) {
    (void)state;
    st_wgpu_device *device = st_test_wgpu_device();
    if (device == NULL) skip();
    st_wgpu_device_close(device);
    enter_home("soft(mk, bitonic, 9, topk)\n", "1");
    const st_context_options options = {.struct_size = sizeof options, .threads = 1};
    resident_loop loop = {"wgpu:0", 2, 2048, 8, ST_UNSORTED, 1, .options = &options};
    open_loop(&loop);
    assert_non_null(strstr(loop.plan.kernel, "bitonic"));
    ST_WAIT_UNTIL(has_switched(&loop), call_unprepared(&loop));
    const st_plan learned = current_plan(&loop, ST_UNSORTED, 1);
    print_message("%s instead of %s\n", learned.kernel, loop.plan.kernel);
    for (int i = 0; i < 20; i++) call_unprepared(&loop);
    close_loop(&loop);

    setenv("ST_SELF_REWRITE", "0", 1);
    open_loop(&loop);
    assert_string_equal(current_plan(&loop, ST_UNSORTED, 1).kernel, learned.kernel);
    call_unprepared(&loop);
    close_loop(&loop);
    st_remove_folder(home);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_loop_leaves_a_bad_rule_behind)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
