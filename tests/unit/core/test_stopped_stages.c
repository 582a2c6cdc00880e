/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_stopped_stages.c - a call is stopped in each of its parallel stages in turn. Later stages must not use what was left unwritten, the
 * call must free its memory, and the next one must give the same answer as before. The host runs the tasks in order, so no timing matters.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/cancellation.h"
#include "failing_host.h"
#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

enum { LONG = 600000, MEDIUM = 1 << 18, THREADS = 4, MAX_QUANTILES = 40, MAX_GROUPS = 20000 };

typedef struct example example;
struct example {
    st_status (*call)(st_context *context, const example *of);
    st_dtype dtype;
    st_data data;
    int64_t rows, cols, count; /* count: k, or the number of quantiles */
    int32_t kind, merge_kind;  /* a merge kind forces a split row */
    int is_table, refuses_nan;
};

static uint64_t input[LONG], values[LONG], first_values[LONG];
static int64_t indices[LONG], offsets[MAX_GROUPS + 1];
static int stages, stopped_stage;
static st_stoppable outer_call; /* stopping it stops the calls within it */

static int32_t never_stops(void *user) { return (void)user, 0; }

static void run_stage(void *user, int64_t tasks, void (*task)(void *argument, int64_t i), void *argument) {
    (void)user;
    if (++stages == stopped_stage) atomic_store(&outer_call.is_stopped, 1);
    for (int64_t i = 0; i < tasks; i++) task(argument, i);
}

static const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .values = values, .indices = indices};

static st_rank_request rank_request_of(const example *of) {
    st_rank_request request;
    st_rank_request_init(&request, of->kind, of->rows, of->cols, of->count);
    request.dtype = of->dtype;
    if (of->refuses_nan) request.nan_rule = ST_NAN_ERROR;
    if (of->is_table) request.row_stride = 1, request.col_stride = of->rows;
    return request;
}

static st_status rank(st_context *context, const example *of) {
    const st_rank_request request = rank_request_of(of);
    if (of->merge_kind == 0) return st_rank(context, &request, &buffers);
    const st_choice choice = {.mk = of->merge_kind, .use_2ce = 1, .wg = THREADS};
    st_plan plan;
    assert_int_equal(st_plan_with_choice(context, &request, "cpu", &choice, &plan), ST_OK);
    return st_execute_rank(context, &plan, &buffers);
}

static const int64_t *offsets_of(const example *of) {
    for (int64_t i = 0; i <= of->rows; i++) offsets[i] = i * of->cols;
    return offsets;
}

static st_status rank_groups(st_context *context, const example *of) {
    const st_rank_request request = rank_request_of(of);
    return st_group_rank(context, &request, offsets_of(of), &buffers);
}

static st_quantile_request quantile_request_of(const example *of, double *q) {
    st_quantile_request request;
    st_quantile_request_init(&request, of->rows, of->cols, of->count);
    request.dtype = of->dtype;
    request.nan = ST_QUANTILE_NAN_OMITTED;
    if (of->is_table) request.row_stride = 1, request.col_stride = of->rows;
    for (int64_t i = 0; i < of->count; i++) q[i] = (double)(i + 1) / (double)(of->count + 1);
    return request;
}

static st_status quantiles(st_context *context, const example *of) {
    double q[MAX_QUANTILES];
    const st_quantile_request request = quantile_request_of(of, q);
    return st_quantiles(context, &request, input, q, values);
}

static st_status group_quantiles(st_context *context, const example *of) {
    double q[MAX_QUANTILES];
    const st_quantile_request request = quantile_request_of(of, q);
    return st_group_quantiles(context, &request, offsets_of(of), input, q, values);
}

static st_status band(st_context *context, const example *of) {
    const float lower = 0, upper = 1;
    st_band_request request;
    st_band_request_init(&request, ST_F32, of->rows, of->cols, &lower, &upper);
    request.threads = INT32_MAX; /* as many as the context has */
    return st_band_compact(context, &request, &(st_band_buffers){sizeof(st_band_buffers), input, indices, values, NULL, LONG});
}

static const example examples[] = {{rank, ST_F32, ST_DATA_NORMAL, 1, LONG, 1, ST_TOPK, .merge_kind = ST_MK_WARP},
                                   {rank, ST_F32, ST_DATA_NORMAL, 1, MEDIUM, 100, ST_TOPK, ST_MK_SHARED, .refuses_nan = 1},
                                   {rank, ST_F32, ST_DATA_NORMAL, 1, MEDIUM, 5000, ST_MIDK, .merge_kind = ST_MK_RADIX},
                                   {rank, ST_F64, ST_DATA_FEW, 1, MEDIUM, 5000, ST_MIDK, .merge_kind = ST_MK_RADIX},
                                   {rank, ST_F32, ST_DATA_TWO, 1, MEDIUM, 5000, ST_MIDK, .merge_kind = ST_MK_RADIX},
                                   {rank, ST_F32, ST_DATA_EQUAL, 1, MEDIUM, 5000, ST_MIDK, .merge_kind = ST_MK_RADIX},
                                   {rank, ST_F32, ST_DATA_NORMAL, 1, MEDIUM, 70000, ST_MIDK, .merge_kind = ST_MK_RADIX},
                                   {rank, ST_F32, ST_DATA_NORMAL, 1, LONG, 30000, ST_TOPK, .merge_kind = ST_MK_RADIX},
                                   {rank, ST_F32, ST_DATA_NORMAL, 1, LONG, LONG / 3, ST_TOPK, .merge_kind = ST_MK_RADIX},
                                   {rank, ST_F64, ST_DATA_NORMAL, 1, LONG, LONG / 12, ST_TOPK, .merge_kind = ST_MK_RADIX},
                                   {rank, ST_F64, ST_DATA_NORMAL, 1, MEDIUM, MEDIUM, .kind = ST_BOTTOMK},
                                   {rank, ST_U8, ST_DATA_BITS, 1, LONG, LONG, .kind = ST_BOTTOMK},
                                   {rank, ST_F32, ST_DATA_NORMAL, 16, LONG / 16, 5, ST_TOPK, .is_table = 1},
                                   {rank, ST_F32, ST_DATA_NORMAL, 1000, 300, 5, ST_TOPK, .is_table = 1},
                                   {rank, ST_F32, ST_DATA_NORMAL, 1000, 300, 5, ST_TOPK, .refuses_nan = 1},
                                   {rank_groups, ST_F32, ST_DATA_NORMAL, MAX_GROUPS, 10, 2, ST_TOPK, .refuses_nan = 1},
                                   {group_quantiles, ST_F32, ST_DATA_NORMAL, 50, 5000, .count = MAX_QUANTILES},
                                   {quantiles, ST_F32, ST_DATA_NORMAL, 1, LONG, .count = 1},
                                   {quantiles, ST_F32, ST_DATA_ZEROS, 1, LONG, .count = 1},
                                   {quantiles, ST_F32, ST_DATA_NORMAL, 4, LONG / 4, 1, .is_table = 1},
                                   {quantiles, ST_F32, ST_DATA_NORMAL, 64, 4000, MAX_QUANTILES, .is_table = 1},
                                   {quantiles, ST_F64, ST_DATA_NORMAL, 1, LONG, .count = 5},
                                   {quantiles, ST_F64, ST_DATA_NORMAL, 1, LONG, .count = MAX_QUANTILES},
                                   {quantiles, ST_F32, ST_DATA_ZEROS, 1, LONG, .count = MAX_QUANTILES},
                                   {quantiles, ST_F64, ST_DATA_FEW, 1, LONG, .count = 5},
                                   {quantiles, ST_F64, ST_DATA_BITS, 1, LONG, .count = MAX_QUANTILES},
                                   {quantiles, ST_I16, ST_DATA_BITS, 1, LONG, .count = MAX_QUANTILES},
                                   {quantiles, ST_F32, ST_DATA_NORMAL, 8, 40000, .count = MAX_QUANTILES},
                                   {band, ST_F32, ST_DATA_NORMAL, 1, .cols = LONG}};

static st_status run(st_context *context, const example *of, int stage) {
    memset(values, 0, sizeof values);
    stages = 0;
    stopped_stage = stage;
    st_stoppable_begin(&outer_call, &(st_stops){.ask = never_stops});
    const st_status status = of->call(context, of);
    (void)st_stoppable_end(&outer_call, status);
    return status;
}

/* Returns the number of stages. */
static int check(const example *of) {
    st_failing_host failing; /* which fills new memory with a pattern */
    st_context *context = NULL;
    st_failing_host_open(&failing, 0);
    failing.host.parallel_for = run_stage;
    const st_context_options options = {
        .struct_size = sizeof options, .threads = THREADS, .host = &failing.host, .heuristics = ST_HEURISTICS_NONE, .wgpu_library = "none"};
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    assert_int_equal(run(context, of, 0), ST_OK);
    memcpy(first_values, values, sizeof values);
    for (int stage = 1;; stage++) {
        const st_status status = run(context, of, stage);
        if (stages < stage) {
            assert_int_equal(status, ST_OK);
            break;
        }
        assert_int_equal(status, ST_E_STATE);
        assert_non_null(strstr(st_last_message(), "stopped"));
    }
    assert_int_equal(memcmp(values, first_values, sizeof values), 0);
    st_context_destroy(context);
    assert_true(st_failing_host_close(&failing));
    return stages;
}

static void test_every_stage_stops(void **state) {
    (void)state;
    st_random rng;
    st_random_seed(&rng, 1);
    for (size_t i = 0; i < sizeof examples / sizeof *examples; i++) {
        st_random_fill(&rng, examples[i].dtype, examples[i].data, input, (size_t)(examples[i].rows * examples[i].cols));
        if (check(&examples[i]) == 0) fail_msg("example %zu has no parallel stage; make it larger", i);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_stage_stops)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
