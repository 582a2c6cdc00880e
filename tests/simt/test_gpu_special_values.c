/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_gpu_special_values.c - NaN, the infinities and the zeros at the end of a window, in every family of kernels, on the emulator. */
#define _GNU_SOURCE /* setenv */
#include "gpu_ranks.h"
#include "ranking_there.h"

static void test_special_values(void **state) {
    (void)state;
    st_context *context = open_usual();
    st_check_special_values(context, device, 1);
    st_context_destroy(context);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_special_values)};
    return cmocka_run_group_tests(tests, set_up, NULL);
}
