/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_huge_rows.c - columns beyond 2^32, where entries are wide whatever the dtype. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "guard_pages.h"
#include "sanitized.h"
#include "spiraltorch/spiraltorch.h"

static const int64_t COLS = ((int64_t)1 << 32) + 7;

/* One element is seen with a stride of 0. */
static void test_far_end(void **state) {
    (void)state;
    if (ST_SLOWER != 1) {
        print_message("skipped: with a sanitizer, 4 billion elements take minutes\n");
        skip();
    }
    const uint8_t element = 200;
    uint8_t values[3] = {0};
    int64_t indices[3] = {0};
    st_context *context = NULL;
    st_rank_request request;
    st_rank_request_init(&request, ST_WINDOW, 1, COLS, 3);
    request.dtype = ST_U8;
    request.col_stride = 0;
    request.lo = COLS - 3;
    request.hi = COLS;
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = &element, .values = values, .indices = indices};
    assert_int_equal(st_context_create(NULL, &context), ST_OK);
    assert_int_equal(st_rank(context, &request, &buffers), ST_OK);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(values[i], element);
        assert_int_equal(indices[i], COLS - 3 + i);
    }
    st_context_destroy(context);
}

/* Nothing beats 255, so the scan ends at once. The entries are wide, but the values must be written as bytes. */
static void test_near_end(void **state) {
    (void)state;
    st_guarded pages;
    if (st_guarded_open(&pages, (size_t)COLS) != 0) {
        print_message("skipped: 4 GiB of address space are not available\n");
        skip();
    }
    const void *elements = memset(pages.first, 255, 1000);
    uint8_t values[24] = {0};
    int64_t indices[3] = {0};
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, 1, COLS, 3);
    request.dtype = ST_U8;
    request.threads = 1;
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = elements, .values = values, .indices = indices};
    assert_int_equal(st_rank(NULL, &request, &buffers), ST_OK);
    assert_memory_equal(values, ((uint8_t[24]){255, 255, 255}), sizeof values);
    assert_memory_equal(indices, ((int64_t[]){0, 1, 2}), sizeof indices);
    st_guarded_close(&pages);
}

static void test_indices_need_64_bits(void **state) {
    (void)state;
    st_context *context = NULL;
    st_plan plan = {.struct_size = sizeof plan};
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, 1, COLS, 3);
    request.index_dtype = ST_I32;
    assert_int_equal(st_context_create(NULL, &context), ST_OK);
    assert_int_equal(st_plan_request(context, &request, NULL, NULL, &plan), ST_E_ARGUMENT);
    st_context_destroy(context);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_near_end), cmocka_unit_test(test_far_end),
                                       cmocka_unit_test(test_indices_need_64_bits)};
    return cmocka_run_group_tests_name("huge_rows", tests, NULL, NULL);
}
