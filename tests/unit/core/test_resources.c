/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_resources.c - what rooms may use of a context, and of none. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/resources.h"

enum { ITEMS = 1000 };

static void count_item(void *argument, int64_t item, int32_t worker) {
    _Atomic int *counts = argument;
    (void)worker;
    atomic_fetch_add(&counts[item], 1);
}

static void each_item_runs_once(const st_resources *resources) {
    static _Atomic int counts[ITEMS];
    memset(counts, 0, sizeof counts);
    st_resources_run(resources, ITEMS, count_item, counts);
    for (int i = 0; i < ITEMS; i++) assert_int_equal(counts[i], 1);
}

static void test_without_a_context(void **state) {
    (void)state;
    const st_resources *resources = st_resources_of(NULL);
    st_processor processor;
    st_processor_detect(&processor);
    assert_int_equal(resources->isa, st_processor_best(&processor));
    assert_int_equal(resources->features, processor.features);
    assert_int_equal(resources->threads, 1);
    assert_null(resources->pool);
    each_item_runs_once(resources);
}

static void test_of_a_context(void **state) {
    (void)state;
    const st_context_options options = {.struct_size = sizeof options, .threads = 3, .cpu_disable = "avx512,avx2,neon"};
    st_context *context;
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    const st_resources *resources = st_resources_of(context);
    assert_int_equal(resources->isa, ST_ISA_PORTABLE);
    assert_int_equal(resources->threads, 3);
    assert_non_null(resources->pool);
    each_item_runs_once(resources);
    st_context_destroy(context);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_without_a_context),
        cmocka_unit_test(test_of_a_context),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
