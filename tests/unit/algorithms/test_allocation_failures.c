/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_allocation_failures.c - selections and statistics on the CPU, with each of their allocations failing in turn. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "allocation_sweep.h"
#include "spiraltorch/spiraltorch.h"

/* LARGE elements are shared among threads. */
enum { SMALL = 4096, LARGE = 1 << 17, GROUPS = 16, K = 8 };

static const double q[] = {0.5, 0.1, 0.9, 0.2, 0.8, 0.3, 0.7, 0.4};

static float input[LARGE];
static int32_t codes[SMALL], columns[SMALL];
static int64_t times[SMALL];
static int32_t indptr[GROUPS + 1];

static struct {
    double values[2 * SMALL];
    int64_t indices[SMALL];
    uint8_t mask[LARGE];
} result;

static int fill_inputs(void **state) {
    (void)state;
    for (int i = 0; i < LARGE; i++) input[i] = (float)(i * 7919 % 10007) * (i % 97 == 0 ? 0.05F : 0.001F);
    for (int i = 0; i < SMALL; i++) {
        codes[i] = i * 7 % GROUPS;
        columns[i] = i % (SMALL / GROUPS);
        times[i] = (int64_t)sqrt(100.0 * i); /* ever denser, so that windows outgrow their buffers */
    }
    for (int i = 0; i <= GROUPS; i++) indptr[i] = i * (SMALL / GROUPS);
    return 0;
}

static void sweep(st_status (*call)(st_context *context, const st_host *host)) {
    st_sweep_allocations(
        &(st_allocation_sweep){.options = {.threads = 2, .wgpu_library = "none", .cuda_library = "none", .hip_library = "none"},
                               .call = call,
                               .result = &result,
                               .result_bytes = sizeof result});
}

/* Defines the test `name`, which sweeps the function body that follows. */
#define SWEPT_CALL(name)                                                                                                                   \
    static st_status name##_call(st_context *context, const st_host *host);                                                                \
    static void name(void **state) {                                                                                                       \
        (void)state;                                                                                                                       \
        sweep(name##_call);                                                                                                                \
    }                                                                                                                                      \
    static st_status name##_call(st_context *context, __attribute__((unused)) const st_host *host)

/* ---- Rows ---- */

SWEPT_CALL(test_topk) { return st_topk(context, ST_F32, input, 1, LARGE, SMALL, result.values, result.indices); }

SWEPT_CALL(test_midk) { return st_midk(context, ST_F32, input, 4, SMALL, SMALL / 4, result.values, result.indices); }

SWEPT_CALL(test_bottomk) { return st_bottomk(context, ST_F32, input, 2, LARGE / 2, SMALL / 2, result.values, result.indices); }

SWEPT_CALL(test_median) { return st_quantile(context, ST_F32, input, 1, LARGE, 0.5, result.values); }

SWEPT_CALL(test_medians_of_short_rows) { return st_quantile(context, ST_F32, input, LARGE / 32, 32, 0.5, result.values); }

SWEPT_CALL(test_many_quantiles) {
    st_quantile_request request;
    st_quantile_request_init(&request, 2, SMALL, K);
    request.nan = ST_QUANTILE_NAN_OMITTED;
    return st_quantiles(context, &request, input, q, result.values);
}

SWEPT_CALL(test_stream) {
    st_stream_options options;
    st_stream *stream = NULL;
    st_stream_options_init(&options, ST_F32, 0, SMALL / 2);
    st_status status = st_stream_open(context, &options, &stream);
    for (int i = 0; i < 4 && status == ST_OK; i++) status = st_stream_push(stream, input + i * SMALL, SMALL);
    if (status == ST_OK) status = st_stream_finish(stream, result.values, result.indices, SMALL);
    st_stream_close(stream);
    return status;
}

SWEPT_CALL(test_passes) {
    st_stream_options options;
    st_passes *passes = NULL;
    int32_t more = ST_PASS_NONE;
    st_stream_options_init(&options, ST_F32, SMALL / 2, SMALL / 2 + K);
    options.length = SMALL;
    st_status status = st_passes_open(context, &options, 64, &passes);
    while (status == ST_OK && (status = st_passes_next(passes, &more)) == ST_OK && more) status = st_passes_push(passes, input, SMALL);
    if (status == ST_OK) status = st_passes_finish(passes, result.values, result.indices);
    st_passes_close(passes);
    return status;
}

/* The first chunks are unlike the last, so there are several passes. */
SWEPT_CALL(test_quantile_stream) {
    static uint32_t remainders[SMALL];
    const st_quantile_stream_options options = {.struct_size = sizeof options, .dtype = ST_I32, .count = 1, .q = q, .capacity = 1};
    st_quantile_stream *stream = NULL;
    for (uint32_t i = 0; i < SMALL; i++) remainders[i] = i;
    st_status status = st_quantile_stream_open(context, &options, &stream);
    for (int32_t more = 1; more && status == ST_OK;) {
        status = st_quantile_stream_push(stream, codes, NULL, K);
        if (status == ST_OK) status = st_quantile_stream_push(stream, indptr + 1, remainders, K);
        if (status == ST_OK) status = st_quantile_stream_push(stream, columns, remainders, SMALL);
        if (status == ST_OK) status = st_quantile_stream_push(stream, input, NULL, LARGE);
        if (status == ST_OK) status = st_quantile_stream_next(stream, &more);
    }
    if (status == ST_OK) status = st_quantile_stream_finish(stream, result.values, NULL, NULL, NULL);
    st_quantile_stream_close(stream);
    return status;
}

SWEPT_CALL(test_merge) {
    const int64_t widths[] = {SMALL / 2, SMALL / 2};
    static int64_t positions[SMALL];
    for (int i = 0; i < SMALL; i++) positions[i] = i;
    const st_merge_request request = {.struct_size = sizeof request,
                                      .dtype = ST_F32,
                                      .parts = 2,
                                      .k = SMALL / 4,
                                      .widths = widths,
                                      .values = (const void *const[]){input, input + SMALL / 2},
                                      .indices = (const int64_t *const[]){positions, positions + SMALL / 2}};
    return st_rank_merge(context, &request, result.values, result.indices);
}

/* ---- Groups ---- */

SWEPT_CALL(test_sparse_rank) {
    const st_csr matrix = {sizeof matrix, ST_F32, ST_I32, GROUPS, SMALL / GROUPS, SMALL, indptr, columns, input};
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, GROUPS, SMALL / GROUPS, K);
    return st_sparse_rank(context, &request, &matrix, result.values, result.indices);
}

SWEPT_CALL(test_grouping_quantiles) {
    const st_chunk chunk = {.data = input, .length = SMALL, .stride = 1};
    st_quantile_request request;
    st_grouping *grouping = NULL;
    st_quantile_request_init(&request, GROUPS, 1, K);
    request.method = ST_QUANTILE_LOWER;
    st_status status = st_grouping_open(host, codes, SMALL, GROUPS, &grouping);
    if (status == ST_OK) status = st_grouping_quantiles(context, &request, &chunk, 1, grouping, q, result.values, result.indices);
    st_grouping_close(grouping);
    return status;
}

/* One block for each method: whole rows, single columns, and integers with nulls, which are scattered. */
SWEPT_CALL(test_keyed_column_quantiles) {
    enum { LENGTH = SMALL / 4, RESULTS = 4 * GROUPS };
    static const uint8_t validity[LENGTH / 8 + 1] = {0xfe};
    const st_chunk rows = {input, LENGTH, 4, NULL, 0}, column = {input, LENGTH, 1, NULL, 0}, nulls = {input, LENGTH, 1, validity, 0};
    float *values = (float *)(void *)result.values;
    const st_column_block blocks[] = {{sizeof *blocks, ST_F32, &rows, 1, 4, 1, values, NULL, GROUPS},
                                      {sizeof *blocks, ST_F32, &column, 1, 1, 0, values + RESULTS, NULL, 0},
                                      {sizeof *blocks, ST_I32, &nulls, 1, 1, 0, values + RESULTS + GROUPS, result.indices, 0}};
    st_quantile_request request;
    st_quantile_request_init(&request, GROUPS, 1, 1);
    request.method = ST_QUANTILE_LOWER;
    return st_keyed_column_quantiles(context, &request, blocks, 3, codes, q);
}

/* ---- Moving windows ---- */

static st_moving_request windows_by_time(int is_grouped) {
    st_moving_request request;
    st_moving_request_init(&request, 1, SMALL, 100);
    request.times = times;
    request.groups = is_grouped ? codes : NULL;
    request.group_count = is_grouped ? GROUPS : 0;
    return request;
}

SWEPT_CALL(test_moving_quantiles) {
    const st_moving_request request = windows_by_time(0);
    return st_moving_quantiles(context, &request, input, ST_QUANTILE_LINEAR, q, 2, result.values);
}

SWEPT_CALL(test_moving_mads) {
    const st_moving_request request = windows_by_time(1);
    return st_moving_mads(context, &request, input, 1, result.values);
}

SWEPT_CALL(test_moving_ranks) {
    const st_moving_request request = windows_by_time(0);
    return st_moving_ranks(context, &request, input, ST_TIES_AVERAGE, 0, 0, result.values);
}

/* ---- Ranks ---- */

SWEPT_CALL(test_ranks_by_group) {
    st_rankdata_request request;
    st_rankdata_request_init(&request, 2, SMALL);
    request.groups = codes;
    request.group_count = GROUPS;
    return st_rankdata(context, &request, input, result.values);
}

/* ---- Sigma clipping ---- */

static st_status clip(st_context *context, int64_t rows, int64_t cols) {
    st_clip_request request;
    st_clip_request_init(&request, rows, cols);
    request.spread = ST_CLIP_MAD_STD;
    request.max_iterations = 2;
    return st_sigma_clip(context, &request, input, result.values, result.values + SMALL, result.mask, NULL);
}

SWEPT_CALL(test_clipping_short_rows) { return clip(context, 40, 100); }

/* Here the medians allocate, and a worker thread has to report their failure. */
SWEPT_CALL(test_clipping_long_rows) { return clip(context, 3, 3 * SMALL); }

SWEPT_CALL(test_clipping_a_shared_row) { return clip(context, 1, LARGE); }

/* ---- Robust statistics ---- */

/* All three, of a matrix or by key. */
static st_status robust_statistics(st_context *context, st_dtype dtype, int64_t rows, int64_t cols, int has_keys) {
    const st_chunk chunk = {.data = input, .length = SMALL / 2, .stride = 1};
    st_status status = ST_OK;
    for (int32_t statistic = ST_ROBUST_MAD; statistic <= ST_ROBUST_TRIMMED_MEAN && status == ST_OK; statistic++) {
        st_robust_request request;
        st_robust_request_init(&request, statistic, rows, cols);
        request.dtype = dtype;
        request.row_stride = 1;
        request.col_stride = rows;
        double *values = result.values + statistic * rows;
        status = has_keys ? st_keyed_robust_statistic(context, &request, &chunk, 1, codes, values)
                          : st_robust_statistic(context, &request, input, values);
    }
    return status;
}

SWEPT_CALL(test_robust_statistics) { return robust_statistics(context, ST_F32, 1100, 70, 0); }

SWEPT_CALL(test_robust_statistics_of_bytes) { return robust_statistics(context, ST_U8, 1, LARGE, 0); }

SWEPT_CALL(test_robust_statistics_by_key) { return robust_statistics(context, ST_I64, GROUPS, 0, 1); }

SWEPT_CALL(test_weighted_quantiles) {
    static double weights[SMALL];
    const st_chunk chunk = {.data = input, .length = SMALL, .stride = 1};
    for (int i = 0; i < SMALL; i++) weights[i] = i % 5;
    weights[0] = weights[(SMALL - 1) / 2] = weights[SMALL - 1]; /* so short a row is searched only if these are equal */
    st_quantile_request request;
    st_quantile_request_init(&request, 1, SMALL, 1);
    request.method = ST_QUANTILE_INVERTED_CDF;
    st_status status = st_weighted_quantiles(context, &request, input, weights, 0, 1, q, result.values, NULL);
    if (status == ST_OK) status = st_weighted_quantiles(context, &request, input, weights, 0, 1, q, result.values + 1, result.indices);
    request.rows = GROUPS;
    return status == ST_OK ? st_keyed_weighted_quantiles(context, &request, &chunk, 1, codes, weights, q, result.values + 2, NULL) : status;
}

SWEPT_CALL(test_clipping_by_key) {
    const st_chunk chunk = {.data = input, .length = SMALL, .stride = 1};
    st_clip_request request;
    st_clip_request_init(&request, GROUPS, 0);
    return st_keyed_sigma_clip(context, &request, &chunk, 1, codes, result.values, result.values + GROUPS, result.mask);
}

/* ---- Sketches and sampling ---- */

SWEPT_CALL(test_sketch) {
    st_sketch *sketch = NULL;
    st_status status = st_sketch_open(context, 0.01, &sketch);
    if (status == ST_OK) status = st_sketch_add(sketch, ST_F32, input, SMALL, 1);
    if (status == ST_OK) status = st_sketch_quantiles(sketch, ST_QUANTILE_LINEAR, ST_QUANTILE_NAN_OMITTED, q, K, result.values);
    st_sketch_close(sketch);
    return status;
}

static st_status sample_with_penalties(st_context *context, int lists_candidates) {
    const st_penalties penalties = {.generated = (const int64_t[]){97, 194, 97}, .generated_count = 3, .frequency = 0.5};
    const st_logit_changes changes = {.struct_size = sizeof changes, .penalties = &penalties};
    st_sampling sampling;
    st_sample_request request;
    st_sampling_init(&sampling);
    sampling.top_k = 50;
    sampling.top_p = 0.9;
    st_sample_request_init(&request, 2, SMALL, &sampling);
    if (!lists_candidates) return st_sample_changed(context, &request, &changes, input, result.indices, result.values);
    return st_candidates_changed(context, &request, &changes, input, result.indices, result.indices + 2, result.values, SMALL - 2);
}

SWEPT_CALL(test_sampling) { return sample_with_penalties(context, 0); }

SWEPT_CALL(test_candidates) { return sample_with_penalties(context, 1); }

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_topk),
        cmocka_unit_test(test_midk),
        cmocka_unit_test(test_bottomk),
        cmocka_unit_test(test_median),
        cmocka_unit_test(test_medians_of_short_rows),
        cmocka_unit_test(test_many_quantiles),
        cmocka_unit_test(test_stream),
        cmocka_unit_test(test_passes),
        cmocka_unit_test(test_quantile_stream),
        cmocka_unit_test(test_merge),
        cmocka_unit_test(test_sparse_rank),
        cmocka_unit_test(test_grouping_quantiles),
        cmocka_unit_test(test_keyed_column_quantiles),
        cmocka_unit_test(test_moving_quantiles),
        cmocka_unit_test(test_moving_mads),
        cmocka_unit_test(test_moving_ranks),
        cmocka_unit_test(test_ranks_by_group),
        cmocka_unit_test(test_clipping_short_rows),
        cmocka_unit_test(test_clipping_long_rows),
        cmocka_unit_test(test_clipping_a_shared_row),
        cmocka_unit_test(test_robust_statistics),
        cmocka_unit_test(test_robust_statistics_of_bytes),
        cmocka_unit_test(test_robust_statistics_by_key),
        cmocka_unit_test(test_weighted_quantiles),
        cmocka_unit_test(test_clipping_by_key),
        cmocka_unit_test(test_sketch),
        cmocka_unit_test(test_sampling),
        cmocka_unit_test(test_candidates),
    };
    return cmocka_run_group_tests(tests, fill_inputs, NULL);
}
