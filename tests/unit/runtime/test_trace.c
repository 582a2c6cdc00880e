/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_trace.c - traces count what the calling thread selects, name fast paths, and can keep a kernel from switching. */
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/memory.h"
#include "base/pool.h"
#include "deadline.h"
#include "spiraltorch/spiraltorch.h"

enum { ROWS = 8, COLS = 20000, K = 10 };

static float rising[ROWS][COLS];

static st_trace trace_heap(st_context *context, int32_t threads, int32_t splits, int32_t keeps_kernel) {
    int64_t indices[ROWS][K];
    st_rank_request request;
    st_plan plan;
    st_rank_request_init(&request, ST_TOPK, ROWS, COLS, K);
    request.threads = threads;
    request.outputs = ST_OUT_INDICES;
    const st_choice heap = {.mk = ST_MK_SHARED, .mkd = ST_MKD_HEAP, .use_2ce = splits, .wg = threads, .ctile = 512};
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = rising, .indices = indices};
    st_trace trace = {.struct_size = sizeof trace, .keeps_kernel = keeps_kernel, .rows = 99};
    assert_int_equal(st_plan_with_choice(context, &request, "cpu", &heap, &plan), ST_OK);
    assert_int_equal(st_trace_begin(&trace), ST_OK);
    assert_int_equal(st_execute_rank(context, &plan, &buffers), ST_OK);
    st_trace_end();
    assert_int_equal(st_execute_rank(context, &plan, &buffers), ST_OK); /* is not counted */
    assert_string_equal(trace.kernel, plan.kernel);
    assert_int_equal(trace.rows, ROWS);
    for (int row = 0; row < ROWS; row++) {
        for (int i = 0; i < K; i++) assert_int_equal(indices[row][i], COLS - 1 - i);
    }
    return trace;
}

static void test_a_heap_switches_unless_it_is_kept(void **state) {
    const st_context_options options = {.struct_size = sizeof options, .threads = 3};
    st_context *context = NULL;
    (void)state;
    for (int row = 0; row < ROWS; row++) {
        for (int column = 0; column < COLS; column++) rising[row][column] = (float)column;
    }
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    for (int32_t variant = 0; variant < 3; variant++) {
        const int32_t threads = variant == 0 ? 1 : 3;
        const st_trace switched = trace_heap(context, threads, variant == 2, 0);
        assert_int_equal(switched.switched_rows, ROWS);
        assert_non_null(strstr(switched.next_kernel, "/lanes"));
        assert_string_equal(switched.reason, "rows are ascending");
        const st_trace kept = trace_heap(context, threads, variant == 2, 1);
        assert_int_equal(kept.switched_rows, 0);
        assert_string_equal(kept.next_kernel, "");
    }
    st_context_destroy(context);
}

static void test_misuse_is_an_error(void **state) {
    st_trace trace = {0};
    (void)state;
    assert_int_equal(st_trace_begin(NULL), ST_E_ARGUMENT);
    assert_int_equal(st_trace_begin(&trace), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "struct_size"));
    trace.struct_size = sizeof trace;
    assert_int_equal(st_trace_begin(&trace), ST_OK);
    assert_int_equal(st_trace_begin(&trace), ST_E_STATE);
    st_trace_end();
    st_trace_end();
    assert_int_equal(st_trace_begin(&trace), ST_OK);
    st_trace_end();
}

static void test_paths_are_named_once_if_they_fit(void **state) {
    st_trace trace = {.struct_size = sizeof trace, .paths = "stale"};
    char too_long[sizeof trace.paths - 3] = {0};
    const char copy[] = "a/b";
    (void)state;
    memset(too_long, 'x', sizeof too_long - 1);
    st_trace_note_path("before");
    assert_int_equal(st_trace_begin(&trace), ST_OK);
    const char *const names[] = {"a/b", NULL, copy, too_long, "c", "a/b"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) st_trace_note_path(names[i]);
    st_trace_end();
    assert_string_equal(trace.paths, "a/b c");
    assert_int_equal(st_trace_begin(&trace), ST_OK);
    st_trace_end();
    assert_string_equal(trace.paths, "");
}

static void test_a_short_struct_is_refused(void **state) {
    st_trace trace = {.struct_size = offsetof(st_trace, paths), .paths = "the caller's"};
    (void)state;
    assert_int_equal(st_trace_begin(&trace), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "sizeof(st_trace)"));
    assert_string_equal(trace.paths, "the caller's");
}

/* The caller waits, so that the other thread gets an item. */
static void note_on_worker(void *is_noted, int64_t item, int32_t worker) {
    (void)item;
    if (worker > 0) {
        st_trace_note_path("worker");
        atomic_store((atomic_int *)is_noted, 1);
    }
    ST_WAIT_UNTIL(atomic_load((atomic_int *)is_noted), sched_yield());
}

static void test_workers_report_to_their_caller(void **state) {
    st_trace trace = {.struct_size = sizeof trace};
    st_host host;
    st_pool *pool;
    atomic_int is_noted = 0;
    (void)state;
    assert_int_equal(st_host_resolve(NULL, &host), ST_OK);
    assert_int_equal(st_pool_create(&host, 2, &pool), ST_OK);
    assert_int_equal(st_trace_begin(&trace), ST_OK);
    st_pool_run(pool, 2, 2, note_on_worker, &is_noted);
    st_trace_end();
    st_pool_destroy(pool);
    assert_string_equal(trace.paths, "worker");
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_heap_switches_unless_it_is_kept), cmocka_unit_test(test_misuse_is_an_error),
                                       cmocka_unit_test(test_paths_are_named_once_if_they_fit),
                                       cmocka_unit_test(test_a_short_struct_is_refused),
                                       cmocka_unit_test(test_workers_report_to_their_caller)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
