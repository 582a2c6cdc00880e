/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_struct_size.c - a caller's struct is accepted only with its own size. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/struct_size.h"

typedef struct options {
    uint32_t struct_size;
    int32_t color;
    int64_t height;
} options;

static void test_only_sizeof_is_accepted(void **state) {
    (void)state;
    for (uint32_t size = 0; size <= 2 * sizeof(options); size++) {
        const options given = {.struct_size = size, .color = 3, .height = 5};
        options own = {.height = -1};
        const int is_valid = size == sizeof given;
        assert_int_equal(ST_READ_STRUCT(options, &own, &given, "it"), is_valid ? ST_OK : ST_E_ARGUMENT);
        assert_int_equal(own.height, is_valid ? 5 : -1);
    }
}

static void test_the_error_names_the_struct_and_the_remedy(void **state) {
    (void)state;
    const options given = {.struct_size = 8};
    assert_int_equal(ST_CHECK_SIZE(options, &given, "it"), ST_E_ARGUMENT);
    assert_string_equal(st_last_message(), "it.struct_size is 8; set it to sizeof(options)");
    assert_int_equal(ST_CHECK_INITIALIZED(options, &given, "it"), ST_E_ARGUMENT);
    assert_string_equal(st_last_message(), "it.struct_size is 8; start from options_init");
    assert_int_equal(ST_CHECK_SIZE(options, NULL, "it"), ST_E_ARGUMENT);
    assert_string_equal(st_last_message(), "it is NULL");
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_sizeof_is_accepted),
                                       cmocka_unit_test(test_the_error_names_the_struct_and_the_remedy)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
