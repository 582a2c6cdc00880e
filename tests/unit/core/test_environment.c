/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_environment.c - switches and paths; tests/cli/test_start.py has a program with more rights than its caller. */
#define _GNU_SOURCE /* setenv */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/environment.h"
#include "base/parse_boolean.h"

static void test_an_empty_variable_is_none(void **state) {
    (void)state;
    unsetenv("ST_TEST_PATH");
    assert_null(st_path_variable("ST_TEST_PATH"));
    setenv("ST_TEST_PATH", "", 1);
    assert_null(st_path_variable("ST_TEST_PATH"));
    setenv("ST_TEST_PATH", " ", 1);
    assert_string_equal(st_path_variable("ST_TEST_PATH"), " ");
}

static void test_a_switch_takes_either_case_and_keeps_its_default_otherwise(void **state) {
    (void)state;
    for (int32_t by_default = 0; by_default <= 1; by_default++) {
        const struct {
            const char *text;
            st_status status;
            int32_t is_on;
        } cases[] = {{"", ST_OK, by_default}, {"ON", ST_OK, 1}, {"False", ST_OK, 0}, {"maybe", ST_E_ARGUMENT, by_default}};
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
            int32_t is_on = -1;
            setenv("ST_TEST_SWITCH", cases[i].text, 1);
            assert_int_equal(st_switch_variable("ST_TEST_SWITCH", by_default, &is_on), cases[i].status);
            assert_int_equal(is_on, cases[i].is_on);
        }
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_an_empty_variable_is_none),
                                       cmocka_unit_test(test_a_switch_takes_either_case_and_keeps_its_default_otherwise)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
