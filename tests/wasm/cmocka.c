/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* cmocka.c - the functions of include/cmocka.h. */
#include <inttypes.h>
#include <stdarg.h>

#include <cmocka.h>

/* run.mjs supplies these. It learns the names of a program's tests from a run in which it chooses none. */
__attribute__((import_module("test"), import_name("is_chosen"))) int host_is_chosen(const char *name);
__attribute__((import_module("test"), import_name("fail"))) _Noreturn void host_fail(void);

void st_test_fail(const char *file, int line, const char *format, ...) {
    va_list arguments;
    printf("%s:%d: ", file, line);
    va_start(arguments, format);
    vprintf(format, arguments);
    va_end(arguments);
    printf("\n");
    host_fail();
}

void st_test_equal(const char *file, int line, uint64_t actual, uint64_t expected) {
    if (actual != expected) st_test_fail(file, line, "%" PRId64 " != %" PRId64, (int64_t)actual, (int64_t)expected);
}

void st_test_in_range(const char *file, int line, uint64_t actual, uint64_t low, uint64_t high) {
    if (actual < low || actual > high) st_test_fail(file, line, "%" PRIu64 " is not in [%" PRIu64 ", %" PRIu64 "]", actual, low, high);
}

void st_test_same_text(const char *file, int line, const char *actual, const char *expected) {
    if (strcmp(actual, expected) != 0) st_test_fail(file, line, "\"%s\" != \"%s\"", actual, expected);
}

static void run_fixture(CMFixtureFunction fixture, void **state) {
    if (fixture != NULL) assert_int_equal(fixture(state), 0);
}

int st_test_run_group(const struct CMUnitTest *tests, size_t count, CMFixtureFunction setup, CMFixtureFunction teardown) {
    setvbuf(stdout, NULL, _IONBF, 0); /* a test that throws flushes nothing */

    for (const struct CMUnitTest *test = tests; test < tests + count; test++) {
        if (!host_is_chosen(test->name)) continue;
        void *group_state = NULL;
        run_fixture(setup, &group_state);

        void *state = group_state != NULL ? group_state : test->initial_state;
        run_fixture(test->setup_func, &state);
        test->test_func(&state);
        run_fixture(test->teardown_func, &state);
        run_fixture(teardown, &group_state);
    }
    return 0;
}
