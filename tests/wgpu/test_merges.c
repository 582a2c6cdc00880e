/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_merges.c - merges of gathered selections by WebGPU. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "gpu_merges.h"
#include "wgpu_devices.h"

static void test_random_merges(void **state) {
    (void)state;
    st_wgpu_device *device = st_test_wgpu_device();
    st_context *context;
    if (device == NULL) skip();
    st_wgpu_device_close(device);
    assert_int_equal(st_context_create(NULL, &context), ST_OK);
    st_check_merges(context, "wgpu:0", NULL);
    st_context_destroy(context);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_random_merges)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
