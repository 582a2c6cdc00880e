/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * cmocka.h - the part of cmocka's interface that the tests use, for WebAssembly. cmocka itself needs signals and longjmp. Here a failure or
 * a skip throws in JavaScript, and run.mjs gives each test a new instance.
 */
#ifndef ST_TEST_WASM_CMOCKA_H
#define ST_TEST_WASM_CMOCKA_H

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef int (*CMFixtureFunction)(void **state);

struct CMUnitTest {
    const char *name;
    void (*test_func)(void **state);
    CMFixtureFunction setup_func;
    CMFixtureFunction teardown_func;
    void *initial_state;
};

/* Runs the one test that run.mjs has chosen, between the group's fixtures and its own. */
int st_test_run_group(const struct CMUnitTest *tests, size_t count, CMFixtureFunction setup, CMFixtureFunction teardown);

_Noreturn void st_test_fail(const char *file, int line, const char *format, ...) __attribute__((format(printf, 3, 4)));
void st_test_equal(const char *file, int line, uint64_t actual, uint64_t expected);
void st_test_in_range(const char *file, int line, uint64_t actual, uint64_t low, uint64_t high);
void st_test_same_text(const char *file, int line, const char *actual, const char *expected);

/* What the test has printed is the reason. */
__attribute__((import_module("test"), import_name("skip"))) _Noreturn void skip(void);

#define cmocka_unit_test_setup_teardown(test, setup, teardown) {#test, test, setup, teardown, NULL}
#define cmocka_unit_test_setup(test, setup) {#test, test, setup, NULL, NULL}
#define cmocka_unit_test_teardown(test, teardown) {#test, test, NULL, teardown, NULL}
#define cmocka_unit_test(test) {#test, test, NULL, NULL, NULL}
#define cmocka_run_group_tests(tests, setup, teardown) st_test_run_group(tests, sizeof(tests) / sizeof(tests)[0], setup, teardown)

#define test_malloc(size) malloc(size)
#define test_free(block) free(block)
#define print_message(...) ((void)printf(__VA_ARGS__))
#define print_error(...) ((void)printf(__VA_ARGS__))
#define fail_msg(...) st_test_fail(__FILE__, __LINE__, __VA_ARGS__)
#define fail() fail_msg("failed")

#define assert_true(condition) ((condition) ? (void)0 : fail_msg("%s", #condition))
#define assert_false(condition) assert_true(!(condition))
#define assert_null(pointer) assert_true((pointer) == NULL)
#define assert_non_null(pointer) assert_true((pointer) != NULL)
#define assert_ptr_equal(a, b) assert_true((const void *)(a) == (const void *)(b))
#define assert_ptr_not_equal(a, b) assert_true((const void *)(a) != (const void *)(b))
#define assert_int_equal(a, b) st_test_equal(__FILE__, __LINE__, (uint64_t)(a), (uint64_t)(b))
#define assert_int_not_equal(a, b) assert_true((uint64_t)(a) != (uint64_t)(b))
#define assert_in_range(x, low, high) st_test_in_range(__FILE__, __LINE__, (uint64_t)(x), (uint64_t)(low), (uint64_t)(high))
#define assert_memory_equal(a, b, size) assert_true(memcmp(a, b, size) == 0)
#define assert_memory_not_equal(a, b, size) assert_true(memcmp(a, b, size) != 0)
#define assert_string_equal(a, b) st_test_same_text(__FILE__, __LINE__, a, b)
#define assert_string_not_equal(a, b) assert_true(strcmp(a, b) != 0)

#endif
