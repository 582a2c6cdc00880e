/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_every_call.c - two rules that hold for all selections, statistics, filters and samplers: NULL contexts, and output strides of 0. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "spiraltorch/spiraltorch.h"

enum { ROWS = 4, COLS = 600, LENGTH = ROWS * COLS, K = 3, COUNT = 2 };

static const double q[COUNT] = {0.5, 0.9};
static double x[LENGTH], weights[LENGTH];
static int64_t ticks[LENGTH];
static int32_t codes[LENGTH];
static const int64_t offsets[ROWS + 1] = {0, 10, 700, 701, LENGTH};
static const st_chunk chunk = {.data = x, .length = LENGTH, .stride = 1}, tick_chunk = {.data = ticks, .length = LENGTH, .stride = 1};

static st_context *context;

static struct outputs {
    double values[COUNT * LENGTH], upper[ROWS];
    int64_t indices[COUNT * LENGTH], counts[ROWS];
    int32_t codes[LENGTH], pairs[2 * LENGTH];
    uint8_t flags[LENGTH];
} out;

static st_rank_request selection;
static st_quantile_request quantiles;
static st_robust_request robust;
static st_time_request times;
static st_rolling_request rolling;
static st_moving_request moving;
static st_rankdata_request ranks;
static st_clip_request clip;
static st_filter_request filter;
static st_column_block block;
static st_sampling sampling;
static st_sample_request sample;
static st_stream_options window;
static const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = x, .values = out.values, .indices = out.indices};

/* Gives every request valid settings, and clears the outputs. */
static void reset(void) {
    static const st_chunk first_column = {.data = x, .length = LENGTH / 2, .stride = 2};
    memset(&out, 0, sizeof out);
    st_rank_request_init(&selection, ST_TOPK, ROWS, COLS, K);
    st_quantile_request_init(&quantiles, ROWS, COLS, COUNT);
    st_robust_request_init(&robust, ST_ROBUST_MAD, ROWS, COLS);
    st_rolling_request_init(&rolling, ROWS, COLS, 41, COUNT);
    st_moving_request_init(&moving, ROWS, COLS, 41);
    st_rankdata_request_init(&ranks, ROWS, COLS);
    st_clip_request_init(&clip, ROWS, COLS);
    st_filter_request_init(&filter, 2, (const int64_t[]){LENGTH / 60, 60}, 15);
    st_sampling_init(&sampling);
    st_sample_request_init(&sample, ROWS, COLS, &sampling);
    st_stream_options_init(&window, ST_F64, 0, K);
    selection.dtype = quantiles.dtype = robust.dtype = rolling.dtype = moving.dtype = ranks.dtype = ST_F64;
    clip.dtype = filter.dtype = sample.dtype = ST_F64;
    quantiles.method = ST_QUANTILE_INVERTED_CDF; /* the only one for weights */
    sampling.top_k = 20;
    sampling.top_p = 0.9;
    window.length = LENGTH;
    times = (st_time_request){.struct_size = sizeof times, .rows = ROWS, .cols = COLS, .row_stride = COLS, .col_stride = 1, .count = COUNT};
    times.value_row_stride = COUNT;
    times.value_stride = 1;
    times.q = q;
    block = (st_column_block){sizeof block, ST_F64, &first_column, 1, .width = 2, .column_stride = 1, .values = out.values};
    block.value_column_stride = (int64_t)ROWS * COUNT;
}

static int fill_inputs(void **state) {
    (void)state;
    for (int i = 0; i < LENGTH; i++) {
        ticks[i] = i * 7919 % 1009 + 1;
        x[i] = (double)ticks[i] / 64;
        weights[i] = i % 5 + 1;
        codes[i] = i * i % 7 % ROWS;
    }
    return 0;
}

/* ---- The calls ---- */

#define CALL(name, ...)                                                                                                                    \
    static st_status call_##name(void) { return st_##name(context, __VA_ARGS__); }

static void take_below(void *user, const void *below, const void *above, const double *ways, size_t way_stride, size_t count, void *to) {
    (void)user, (void)above, (void)ways, (void)way_stride;
    memcpy(to, below, count * sizeof(double));
}

static void note_task(void *argument, int64_t i) { ((int64_t *)argument)[i] = i; }

static const st_quantile_formula formula = {.struct_size = sizeof formula, .result = ST_F64, .combine = take_below};
static const st_csr csr = {sizeof csr, ST_F64, ST_I32, 2, 2, 3, (const int32_t[]){0, 2, 3}, (const int32_t[]){0, 1, 1}, weights};
static const st_key_column keys = {.struct_size = sizeof keys, .length = LENGTH, .items = ticks, .item_size = sizeof *ticks};

CALL(rank, &selection, &buffers)
CALL(topk, ST_F64, x, ROWS, COLS, K, out.values, out.indices)
CALL(midk, ST_F64, x, ROWS, COLS, K, out.values, out.indices)
CALL(bottomk, ST_F64, x, ROWS, COLS, K, out.values, out.indices)
CALL(rank_axis, &selection,
     &(st_rank_arrays){sizeof(st_rank_arrays), 2, 0, (const int64_t[]){COLS, ROWS}, x, .values = out.values, .indices = out.indices})
CALL(group_rank, &selection, offsets, &buffers)
CALL(keyed_rank, &selection, &chunk, 1, codes, out.values, out.indices)
CALL(column_topk, &selection, &chunk, 1, out.values, out.indices, NULL)
CALL(sparse_rank, &selection, &csr, out.values, out.indices)
CALL(sparse_product_topk, &csr, &csr, 1, 0, out.values, out.indices)
CALL(sparse_product_topk_with, &csr, &csr, 1, 0, NULL, out.values, out.indices)
CALL(rank_merge,
     &(st_merge_request){sizeof(st_merge_request), ST_F64, .parts = 1, .k = 2, .widths = (const int64_t[]){2},
                         .values = (const void *[]){weights}, .indices = (const int64_t *[]){offsets}},
     out.values, out.indices)
CALL(quantile, ST_F64, x, ROWS, COLS, 0.5, out.values)
CALL(quantiles, &quantiles, x, q, out.values)
CALL(quantiles_by_formula, &quantiles, &formula, x, q, out.values)
CALL(group_quantiles, &quantiles, offsets, x, q, out.values)
CALL(keyed_quantiles, &quantiles, &chunk, 1, codes, q, out.values, out.indices)
CALL(keyed_column_quantiles, &quantiles, &block, 1, codes, q)
CALL(column_quantiles, &quantiles, &chunk, 1, q, ST_F64, out.values, NULL)
CALL(weighted_quantiles, &quantiles, x, weights, 0, 1, q, out.values, out.indices)
CALL(keyed_weighted_quantiles, &quantiles, &chunk, 1, codes, weights, q, out.values, out.indices)
CALL(robust_statistic, &robust, x, out.values)
CALL(keyed_robust_statistic, &robust, &chunk, 1, codes, out.values)
CALL(time_statistic, &times, ticks, out.indices)
CALL(keyed_time_statistic, &times, &tick_chunk, 1, codes, out.indices)
CALL(rolling_quantiles, &rolling, x, q, out.values)
CALL(moving_quantiles, &moving, x, ST_QUANTILE_LINEAR, q, COUNT, out.values)
CALL(moving_mads, &moving, x, 1, out.values)
CALL(moving_ranks, &moving, x, ST_TIES_AVERAGE, 0, 0, out.values)
CALL(rankdata, &ranks, x, out.values)
CALL(sigma_clip, &clip, x, out.values, out.upper, out.flags, NULL)
CALL(keyed_sigma_clip, &clip, &chunk, 1, codes, out.values, out.upper, out.flags)
CALL(quantile_filter, &filter, x, 0.3, out.values)
CALL(median_filter, ST_F64, x, LENGTH / 60, 60, 3, out.values)
CALL(sample, &sample, x, out.indices, out.values)
CALL(sample_changed, &sample, NULL, x, out.indices, out.values)
CALL(candidates, &sample, x, out.counts, out.indices, out.values, LENGTH)
CALL(candidates_changed, &sample, NULL, x, out.counts, out.indices, out.values, LENGTH)
CALL(log_probabilities, &sample, x, 1, (const int64_t[ROWS]){1, 2, 3, 4}, out.values)
CALL(encode_keys, &keys, 1, out.codes, out.indices, out.counts)
CALL(encode_pairs, codes, ROWS, codes, ROWS, LENGTH, out.codes, out.pairs, out.counts)
CALL(parallel_for, ROWS, note_task, out.counts)

static st_status call_moving_time_quantiles(void) {
    moving.dtype = ST_I64;
    return st_moving_time_quantiles(context, &moving, ticks, ST_QUANTILE_LINEAR, q, COUNT, out.indices);
}

static st_status call_grouping_quantiles(void) {
    st_grouping *grouping;
    assert_int_equal(st_grouping_open(NULL, codes, LENGTH, ROWS, &grouping), ST_OK);
    const st_status status = st_grouping_quantiles(context, &quantiles, &chunk, 1, grouping, q, out.values, out.indices);
    st_grouping_close(grouping);
    return status;
}

static st_status call_order_statistics(void) {
    st_order_statistics_request request;
    st_order_statistics_request_init(&request, ROWS, COLS, 2);
    request.dtype = ST_F64;
    return st_order_statistics(context, &request, x, offsets, out.values);
}

static st_status call_band_compact(void) {
    st_band_request request;
    st_band_request_init(&request, ST_F64, ROWS, COLS, &q[0], &q[1]);
    return st_band_compact(context, &request, &(st_band_buffers){sizeof(st_band_buffers), x, out.counts, out.values, out.indices, LENGTH});
}

static st_status call_nearest(void) {
    st_nearest_request request;
    st_nearest_request_init(&request, 2, COLS, ROWS, K);
    request.dtype = ST_F64;
    return st_nearest(context, &request, x, x, out.indices, out.values);
}

static st_status call_plans(void) {
    st_plan plan;
    st_choice choices[ST_RACE_MOST];
    st_plan_family families[ST_RACE_MOST];
    st_rules_cost cost = {.struct_size = sizeof cost};
    char text[8192];
    int32_t count;
    uint64_t bytes;
    assert_int_equal(st_plan_rank(context, ST_TOPK, ROWS, COLS, K, NULL, &plan), ST_OK);
    assert_int_equal(st_plan_for(context, &selection, NULL, &plan), ST_OK);
    assert_int_equal(st_plan_identity(context, &selection, NULL, text), ST_OK);
    assert_int_equal(st_plan_families(context, &selection, NULL, families, ST_RACE_MOST, &count), ST_OK);
    assert_int_equal(st_plan_rules_cost(context, &selection, NULL, &cost), ST_OK);
    assert_int_equal(st_plan_request(context, &selection, "cpu", NULL, &plan), ST_OK);
    assert_int_equal(st_plan_explain(context, &selection, NULL, NULL, 0, text, sizeof text, &bytes), ST_OK);
    assert_non_null(strstr(text, plan.kernel));
    assert_int_equal(st_rank_candidates(context, &selection, NULL, choices, ST_RACE_MOST, &count), ST_OK);
    assert_int_equal(st_plan_with_choice(context, &selection, NULL, &choices[count - 1], &plan), ST_OK);
    assert_int_equal(st_rank_workspace(context, &plan, &bytes), ST_OK);
    return st_execute_rank(context, &plan, &buffers);
}

static st_status call_stream_open(void) {
    st_stream *stream;
    assert_int_equal(st_stream_open(context, &window, &stream), ST_OK);
    assert_int_equal(st_stream_push(stream, x, LENGTH), ST_OK);
    const st_status status = st_stream_finish(stream, out.values, out.indices, K);
    st_stream_close(stream);
    return status;
}

static st_status call_passes_open(void) {
    st_passes *passes;
    int32_t more;
    assert_int_equal(st_passes_open_part(context, &window, 0, 1, 0, LENGTH, 0, &passes), ST_OK);
    st_passes_close(passes);
    assert_int_equal(st_passes_open(context, &window, 0, &passes), ST_OK);
    while (st_passes_next(passes, &more) == ST_OK && more) assert_int_equal(st_passes_push(passes, x, LENGTH), ST_OK);
    const st_status status = st_passes_finish(passes, out.values, out.indices);
    st_passes_close(passes);
    return status;
}

static st_status call_quantile_stream_open(void) {
    const st_quantile_stream_options options = {.struct_size = sizeof options, .dtype = ST_F64, .count = COUNT, .q = q};
    st_quantile_stream *stream;
    assert_int_equal(st_quantile_stream_open(context, &options, &stream), ST_OK);
    for (int32_t more = 1; more;) {
        assert_int_equal(st_quantile_stream_push(stream, x, NULL, LENGTH), ST_OK);
        assert_int_equal(st_quantile_stream_next(stream, &more), ST_OK);
    }
    const st_status status = st_quantile_stream_finish(stream, out.values, NULL, NULL, NULL);
    st_quantile_stream_close(stream);
    return status;
}

static st_status call_sketch_open(void) {
    st_sketch *sketch;
    assert_int_equal(st_sketch_open(context, 0.01, &sketch), ST_OK);
    assert_int_equal(st_sketch_add(sketch, ST_F64, x, LENGTH, 1), ST_OK);
    const st_status status = st_sketch_quantiles(sketch, ST_QUANTILE_LINEAR, ST_QUANTILE_NAN_OMITTED, q, COUNT, out.values);
    st_sketch_close(sketch);
    return status;
}

/* ---- NULL contexts ---- */

typedef struct named_call {
    const char *name;
    st_status (*run)(void);
} named_call;

#define NAMED(name) ((named_call){#name, call_##name})

static void assert_succeeds(named_call call) {
    if (call.run() != ST_OK) fail_msg("%s: %s", call.name, st_last_message());
}

static int has_output(void) {
    static const struct outputs cleared;
    return memcmp((const char *)&out, (const char *)&cleared, sizeof out) != 0;
}

static void test_a_null_context_gives_the_results_of_a_context(void **state) {
    (void)state;
    /* clang-format off */
    const named_call calls[] = {
        NAMED(rank), NAMED(topk), NAMED(midk), NAMED(bottomk), NAMED(rank_axis), NAMED(group_rank), NAMED(keyed_rank), NAMED(column_topk),
        NAMED(sparse_rank), NAMED(sparse_product_topk), NAMED(sparse_product_topk_with),
        NAMED(rank_merge), NAMED(band_compact), NAMED(nearest), NAMED(plans),
        NAMED(stream_open), NAMED(passes_open), NAMED(quantile), NAMED(quantiles), NAMED(quantiles_by_formula), NAMED(order_statistics),
        NAMED(group_quantiles), NAMED(keyed_quantiles), NAMED(grouping_quantiles), NAMED(keyed_column_quantiles), NAMED(column_quantiles),
        NAMED(quantile_stream_open), NAMED(sketch_open), NAMED(weighted_quantiles), NAMED(keyed_weighted_quantiles),
        NAMED(robust_statistic), NAMED(keyed_robust_statistic), NAMED(time_statistic), NAMED(keyed_time_statistic),
        NAMED(rolling_quantiles), NAMED(moving_quantiles), NAMED(moving_time_quantiles), NAMED(moving_mads), NAMED(moving_ranks),
        NAMED(rankdata), NAMED(sigma_clip), NAMED(keyed_sigma_clip), NAMED(quantile_filter), NAMED(median_filter), NAMED(sample),
        NAMED(sample_changed), NAMED(candidates), NAMED(candidates_changed), NAMED(log_probabilities), NAMED(encode_keys),
        NAMED(encode_pairs), NAMED(parallel_for)};
    /* clang-format on */
    static struct outputs expected;
    st_context *own;
    assert_int_equal(st_context_create(NULL, &own), ST_OK);
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        context = own;
        reset();
        assert_succeeds(calls[i]);
        if (!has_output()) fail_msg("%s wrote nothing", calls[i].name);
        expected = out;
        context = NULL;
        reset();
        assert_succeeds(calls[i]);
        if (memcmp((const char *)&out, (const char *)&expected, sizeof out) != 0) fail_msg("%s gives other results", calls[i].name);
    }
    st_context_destroy(own);
}

static void test_changes_tuning_and_gpus_need_a_context(void **state) {
    (void)state;
    st_plan plan;
    const st_device_caps gpu = st_caps_cuda(32, 1024);
    reset();
    assert_int_equal(st_plan_request(NULL, &selection, NULL, NULL, &plan), ST_OK);
    assert_int_equal(st_tune(NULL, &plan, &buffers, 1), ST_E_ARGUMENT);
    assert_int_equal(st_context_set_rules(NULL, "rules", "mk: 1", 5), ST_E_ARGUMENT);
    assert_int_equal(st_context_set_table(NULL, NULL, 0), ST_E_ARGUMENT);
    assert_int_equal(st_context_reload(NULL), ST_E_ARGUMENT);
    assert_int_equal(st_register_backend(NULL, NULL), ST_E_ARGUMENT);
    assert_int_equal(st_plan_request(NULL, &selection, "wgpu:0", NULL, &plan), ST_E_DEVICE);
    assert_int_equal(st_plan_request(NULL, &selection, NULL, &gpu, &plan), ST_E_UNSUPPORTED);
    assert_int_equal(st_plan_explain(NULL, &selection, NULL, &gpu, 0, NULL, 0, &(uint64_t){0}), ST_E_UNSUPPORTED);
    assert_non_null(strstr(st_last_message(), "plan only for the CPU"));
}

/* ---- Output strides ---- */

static void assert_refused(named_call call, const char *field, const char *init) {
    memset(&out, 0, sizeof out);
    if (call.run() != ST_E_ARGUMENT) fail_msg("%s accepts a %s of 0", call.name, field);
    const char *message = st_last_message(), *found = strstr(message, field);
    if (found == NULL || strncmp(found + strlen(field), " is 0, so ", 10) != 0 || strstr(message, init) == NULL)
        fail_msg("%s, %s: %s", call.name, field, message);
    assert_false(has_output());
}

/* `input` is the input's stride along the same axis, or NULL. `repeats` says whether the call is valid once that is 0 too. */
static void check_stride(named_call call, int64_t *output, const char *field, const char *init, int64_t *input, int repeats) {
    reset();
    *output = 0;
    assert_refused(call, field, init);
    if (input == NULL) return;
    *input = 0;
    if (repeats)
        assert_succeeds(call);
    else
        assert_refused(call, field, init);
}

static void test_strides_of_quantiles(void **state) {
    (void)state;
    static const char init[] = "st_quantile_request_init";
    const named_call by_row[] = {NAMED(quantiles), NAMED(quantiles_by_formula), NAMED(weighted_quantiles)};
    const named_call by_group[] = {NAMED(group_quantiles), NAMED(keyed_quantiles), NAMED(grouping_quantiles), NAMED(keyed_column_quantiles),
                                   NAMED(keyed_weighted_quantiles)};
    for (size_t i = 0; i < sizeof by_row / sizeof *by_row; i++) {
        check_stride(by_row[i], &quantiles.value_row_stride, "value_row_stride", init, &quantiles.row_stride, 1);
        check_stride(by_row[i], &quantiles.value_stride, "value_stride", init, &quantiles.col_stride, 0);
    }
    for (size_t i = 0; i < sizeof by_group / sizeof *by_group; i++) { /* groups ignore row_stride */
        check_stride(by_group[i], &quantiles.value_row_stride, "value_row_stride", init, &quantiles.row_stride, 0);
        check_stride(by_group[i], &quantiles.value_stride, "value_stride", init, NULL, 0);
    }
    check_stride(NAMED(column_quantiles), &quantiles.value_stride, "value_stride", init, NULL, 0);
    check_stride(NAMED(keyed_column_quantiles), &block.value_column_stride, "value_column_stride", "set it", &block.column_stride, 1);

    reset(); /* one row with other weights each time has several results */
    quantiles.row_stride = quantiles.value_row_stride = 0;
    assert_int_equal(st_weighted_quantiles(NULL, &quantiles, x, weights, COLS, 1, q, out.values, NULL), ST_E_ARGUMENT);
}

static void test_strides_of_windows(void **state) {
    (void)state;
    static const char init[] = "st_moving_request_init";
    const named_call calls[] = {NAMED(moving_quantiles), NAMED(moving_time_quantiles), NAMED(moving_mads), NAMED(moving_ranks)};
    const named_call roll = NAMED(rolling_quantiles);
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        check_stride(calls[i], &moving.value_row_stride, "value_row_stride", init, &moving.row_stride, 1);
        check_stride(calls[i], &moving.value_col_stride, "value_col_stride", init, &moving.col_stride, 1);
        if (i < 2) check_stride(calls[i], &moving.value_stride, "value_stride", init, NULL, 0);
    }
    check_stride(roll, &rolling.value_row_stride, "value_row_stride", "st_rolling_request_init", &rolling.row_stride, 1);
    check_stride(roll, &rolling.value_col_stride, "value_col_stride", "st_rolling_request_init", &rolling.col_stride, 1);
    check_stride(roll, &rolling.value_stride, "value_stride", "st_rolling_request_init", NULL, 0);
    check_stride(NAMED(quantile_filter), &filter.axes[0].value_stride, "axes[0].value_stride", "st_filter_request_init",
                 &filter.axes[0].stride, 1);
    check_stride(NAMED(quantile_filter), &filter.axes[1].value_stride, "axes[1].value_stride", "st_filter_request_init",
                 &filter.axes[1].stride, 1);
}

static void test_strides_of_other_statistics(void **state) {
    (void)state;
    check_stride(NAMED(robust_statistic), &robust.value_stride, "value_stride", "st_robust_request_init", &robust.row_stride, 1);
    check_stride(NAMED(keyed_robust_statistic), &robust.value_stride, "value_stride", "st_robust_request_init", &robust.row_stride, 0);
    check_stride(NAMED(time_statistic), &times.value_row_stride, "value_row_stride", "set it", &times.row_stride, 1);
    check_stride(NAMED(time_statistic), &times.value_stride, "value_stride", "set it", NULL, 0);
    check_stride(NAMED(keyed_time_statistic), &times.value_row_stride, "value_row_stride", "set it", &times.row_stride, 0);
    check_stride(NAMED(keyed_time_statistic), &times.value_stride, "value_stride", "set it", NULL, 0);
    check_stride(NAMED(sigma_clip), &clip.clipped_row_stride, "clipped_row_stride", "st_clip_request_init", &clip.row_stride, 1);
    check_stride(NAMED(sigma_clip), &clip.clipped_col_stride, "clipped_col_stride", "st_clip_request_init", &clip.col_stride, 1);
    check_stride(NAMED(rankdata), &ranks.rank_row_stride, "rank_row_stride", "st_rankdata_request_init", &ranks.row_stride, 0);
    check_stride(NAMED(rankdata), &ranks.rank_col_stride, "rank_col_stride", "st_rankdata_request_init", &ranks.col_stride, 0);
}

static void test_a_stride_of_0_that_loses_nothing_is_valid(void **state) {
    (void)state;
    static const float row[3] = {9, 1, 3};
    float medians[2] = {0, -1};
    st_quantile_request request = {.struct_size = sizeof request, .dtype = ST_F32, .rows = 1, .cols = 3, .col_stride = 1, .count = 1};
    request.row_stride = 3;
    assert_int_equal(st_quantiles(NULL, &request, row, q, medians), ST_OK);
    request.rows = 5;
    request.row_stride = 0;
    assert_int_equal(st_quantiles(NULL, &request, row, q, medians), ST_OK);
    assert_true(medians[0] == 3 && medians[1] == -1);

    reset(); /* outputs that are empty or not wanted, and the packed rows of a selection */
    rolling.count = rolling.value_row_stride = clip.clipped_row_stride = 0;
    assert_succeeds(NAMED(rolling_quantiles));
    assert_int_equal(st_sigma_clip(NULL, &clip, x, out.values, out.upper, NULL, NULL), ST_OK);
    assert_succeeds(NAMED(rank));
    assert_true(out.values[(size_t)(ROWS - 1) * K] == x[(int64_t)(ROWS - 1) * COLS + out.indices[(size_t)(ROWS - 1) * K]]);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_null_context_gives_the_results_of_a_context),
                                       cmocka_unit_test(test_changes_tuning_and_gpus_need_a_context),
                                       cmocka_unit_test(test_strides_of_quantiles),
                                       cmocka_unit_test(test_strides_of_windows),
                                       cmocka_unit_test(test_strides_of_other_statistics),
                                       cmocka_unit_test(test_a_stride_of_0_that_loses_nothing_is_valid)};
    return cmocka_run_group_tests(tests, fill_inputs, NULL);
}
