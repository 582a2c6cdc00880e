/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_workspace_pages.c - a small top-k on many threads does not make its whole workspace resident. */
#define _GNU_SOURCE /* getrusage */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include <cmocka.h>

#include "random_elements.h"
#include "sanitized.h"
#include "spiraltorch/spiraltorch.h"

enum { THREADS = 64, COLS = 10 * 1000 * 1000, K = 100 };

static float row[COLS], values[K];
static int64_t indices[K];

static int has_huge_pages_on_request(void) {
    char setting[64] = "";
    FILE *file = fopen("/sys/kernel/mm/transparent_hugepage/enabled", "r");
    if (file == NULL) return 0;
    const int is_read = fgets(setting, sizeof setting, file) != NULL;
    fclose(file);
    return is_read && strstr(setting, "[madvise]") != NULL;
}

static int64_t peak_bytes(void) {
    struct rusage usage;
    assert_int_equal(getrusage(RUSAGE_SELF, &usage), 0);
    return (int64_t)usage.ru_maxrss * 1024;
}

static void test_few_pages_are_touched(void **state) {
    (void)state;
    if (ST_SLOWER > 1 || !has_huge_pages_on_request()) {
        print_message("skipped: needs libc's allocator, and huge pages only on request\n");
        skip();
    }
    const st_context_options options = {.struct_size = sizeof options, .threads = THREADS};
    st_context *context;
    st_random source;
    st_plan plan;
    uint64_t workspace;
    st_random_seed(&source, 1);
    st_random_fill(&source, ST_F32, ST_DATA_NORMAL, row, COLS);
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    assert_int_equal(st_plan_rank(context, ST_TOPK, 1, COLS, K, NULL, &plan), ST_OK);
    assert_int_equal(st_rank_workspace(context, &plan, &workspace), ST_OK);
    const int64_t before = peak_bytes();
    assert_int_equal(st_topk(context, ST_F32, row, 1, COLS, K, values, indices), ST_OK);
    assert_in_range(peak_bytes() - before, 0, workspace / 2);
    st_context_destroy(context);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_few_pages_are_touched)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
