/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_columns.c - columns.h against st_quantiles and st_rank of the joined column, bit for bit. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "allocation_sweep.h"
#include "base/sample_offset.h"
#include "dirty_host.h"
#include "guard_pages.h"
#include "random_elements.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "sanitized.h"
#include "spiraltorch/spiraltorch.h"

enum { MAX_COUNT = 40, LONG = 40000, THREADED = 300000, CONTEXTS = 4 };

static const st_dtype dtypes[] = {ST_F32, ST_F64, ST_F16, ST_BF16, ST_I8, ST_U8, ST_I16, ST_U16, ST_I32, ST_U32, ST_I64, ST_U64};
enum { DTYPES = sizeof dtypes / sizeof *dtypes };

static st_random generator;
static st_context *contexts[CONTEXTS]; /* one for each instruction set */
static st_trace trace;

static size_t below(size_t end) { return (size_t)st_random_below(&generator, end); }

/* ---- Columns ---- */

typedef struct column {
    st_dtype dtype;
    size_t size, rows;
    char *elements; /* joined, with whatever the nulls hide */
    uint8_t *is_null;
    st_chunk *chunks;
    void **blocks; /* two for each chunk */
    size_t chunk_count;
} column;

static column new_column(st_dtype dtype, size_t rows) {
    const size_t size = (size_t)st_dtype_size(dtype);
    return (column){.dtype = dtype, .size = size, .rows = rows, .elements = calloc(rows, size), .is_null = calloc(rows, 1)};
}

typedef enum null_pattern { NONE, ONE, FEW, MOST, RUN, PERIODIC, ALL_BUT_FEW, ALL, PATTERNS } null_pattern;

static void draw_nulls(column *x, null_pattern pattern) {
    const size_t place = below(x->rows), length = 1 + below(x->rows);
    for (size_t i = 0; i < x->rows; i++) {
        const size_t chance = below(10000);
        const int flags[] = {0, i == place, chance < 300, chance < 7000, i - place < length, i % 64 == 63, chance > 2, 1};
        x->is_null[i] = (uint8_t)flags[pattern];
    }
}

/* Each chunk and each bitmap has a block of exactly its size, so that a sanitizer sees any read beyond it. */
static void add_chunk(column *x, size_t first, size_t length, int64_t stride) {
    const size_t step = (size_t)llabs(stride) * x->size, offset = below(2) * below(70), bytes = (offset + length + 7) / 8;
    char *data = malloc(length * step + (length == 0)), *start = stride < 0 && length > 0 ? data + (length - 1) * step : data;
    uint8_t *validity = malloc(bytes + (bytes == 0));
    int has_bitmap = below(2) == 0;
    for (size_t i = 0; i < bytes; i++) validity[i] = (uint8_t)below(256);
    for (size_t i = 0, bit = offset; i < length; i++, bit++) {
        memcpy(start + (ptrdiff_t)(i * x->size) * stride, x->elements + (first + i) * x->size, x->size);
        validity[bit / 8] = (uint8_t)((validity[bit / 8] & ~(1U << bit % 8)) | (unsigned)!x->is_null[first + i] << bit % 8);
        has_bitmap |= x->is_null[first + i];
    }
    x->blocks[2 * x->chunk_count] = data;
    x->blocks[2 * x->chunk_count + 1] = validity;
    x->chunks[x->chunk_count++] =
        (st_chunk){length > 0 ? start : NULL, (int64_t)length, stride, has_bitmap ? validity : NULL, (int64_t)offset};
}

/* One chunk, a few, or hundreds. Some are empty, and some strided. */
static void cut_into_chunks(column *x) {
    static const size_t counts[] = {1, 2, 5, 9, 700};
    static const int64_t strides[] = {1, 1, 1, 1, 1, 1, -1, 3};
    const size_t count = counts[below(5)];
    x->chunks = calloc(count, sizeof *x->chunks);
    x->blocks = calloc(2 * count, sizeof *x->blocks);
    for (size_t i = 0, first = 0; i < count; i++) {
        size_t length = below(6) == 0 ? 0 : below(2 * x->rows / count + 2);
        if (i + 1 == count || length > x->rows - first) length = x->rows - first;
        add_chunk(x, first, length, strides[below(8)]);
        first += length;
    }
}

static void free_column(column *x) {
    for (size_t i = 0; i < 2 * x->chunk_count; i++) free(x->blocks[i]);
    free((void *)x->blocks);
    free(x->chunks);
    free(x->elements);
    free(x->is_null);
}

static int is_missing(const column *x, size_t row) {
    return x->is_null[row] || isnan(st_element_load(x->dtype, x->elements + row * x->size));
}

static void expect_nan_error(const column *x, st_status status) {
    size_t row = 0;
    while (!is_missing(x, row)) row++;
    assert_int_equal(status, ST_E_NAN);
    assert_int_equal(strtoul(strstr(st_last_message(), "column ") + 7, NULL, 10), row);
}

static void begin_trace(void) {
    trace = (st_trace){.struct_size = sizeof trace};
    assert_int_equal(st_trace_begin(&trace), ST_OK);
}

static int took(const char *path) { return strstr(trace.paths, path) != NULL; }

/* ---- Quantiles ---- */

/* The reference has only the numbers, in their order. For float64 results of other floats, it has them as float64. */
static void check_quantiles(st_context *context, const column *x, st_quantile_request request, const double *q, st_dtype result) {
    const st_dtype own = st_quantile_dtype(x->dtype, request.method), joined = st_is_float(x->dtype) ? result : x->dtype;
    const size_t size = (size_t)st_dtype_size(joined), count = (size_t)request.count, result_size = (size_t)st_dtype_size(result);
    char *numbers = malloc(x->rows * size);
    size_t kept = 0;
    for (size_t i = 0; i < x->rows; i++) {
        if (is_missing(x, i)) continue;
        if (joined == x->dtype)
            memcpy(numbers + kept++ * size, x->elements + i * size, size);
        else
            st_element_store(joined, numbers + kept++ * size, st_element_load(x->dtype, x->elements + i * x->size));
    }
    uint64_t found[2 * MAX_COUNT], expected[MAX_COUNT] = {0};
    int64_t ranked = -1;
    request.dtype = x->dtype;
    request.value_stride = 2;
    begin_trace();
    const st_status status = st_column_quantiles(context, &request, x->chunks, (int64_t)x->chunk_count, q, result, found, &ranked);
    st_trace_end();
    if (kept < x->rows && request.nan == ST_QUANTILE_NAN_REFUSED) {
        expect_nan_error(x, status);
        free(numbers);
        return;
    }
    if (kept < x->rows && request.nan == ST_QUANTILE_NAN_PROPAGATES) kept = 0;
    assert_int_equal(status, ST_OK);
    assert_int_equal(ranked, kept);
    request.dtype = joined;
    request.cols = (int64_t)kept;
    request.value_stride = 1;
    if (kept > 0) assert_int_equal(st_quantiles(contexts[0], &request, numbers, q, expected), ST_OK);
    for (size_t i = 0; i < count; i++) {
        uint64_t value = 0;
        if (kept == 0 && st_is_float(result)) st_element_store(result, &value, NAN);
        if (kept > 0 && result != own && joined == x->dtype)
            st_element_store(result, &value, st_element_load(own, (const char *)expected + i * size));
        else if (kept > 0)
            memcpy(&value, (const char *)expected + i * result_size, result_size);
        assert_memory_equal((const char *)found + 2 * i * result_size, &value, result_size);
    }
    free(numbers);
}

static void check_omitting(const column *x, const double *q, int64_t count) {
    st_quantile_request request;
    st_quantile_request_init(&request, 1, 0, count);
    request.nan = ST_QUANTILE_NAN_OMITTED;
    check_quantiles(contexts[0], x, request, q, st_quantile_dtype(x->dtype, request.method));
}

static void check_random_quantiles(st_context *context, const column *x) {
    static const double usual[] = {0, 1e-4, 0.01, 0.25, 0.5, 0.5, 0.75, 0.999, 1};
    static const int64_t counts[] = {1, 1, 2, 3, 5, 7, 17, MAX_COUNT};
    double q[MAX_COUNT];
    st_quantile_request request;
    st_quantile_request_init(&request, 1, 0, counts[below(8)]);
    for (int64_t i = 0; i < request.count; i++) q[i] = below(2) ? usual[below(9)] : (double)below(1001) / 1000;
    request.method = (int32_t)(below(2) * below(13));
    request.nan = below(4) > 0 ? ST_QUANTILE_NAN_OMITTED : (int32_t)below(3);
    request.threads = (int32_t)below(3);
    check_quantiles(context, x, request, q, below(4) == 0 ? ST_F64 : st_quantile_dtype(x->dtype, request.method));
}

/* ---- Top-k ---- */

/* Returns doubles that rank as the column does, with NaN for nulls. Integers become the first position of their value in sorted order. */
static double *ranks_of(const column *x) {
    double *keys = malloc(x->rows * sizeof *keys);
    for (size_t i = 0; i < x->rows; i++) keys[i] = st_element_load(x->dtype, x->elements + i * x->size);
    if (x->dtype == ST_I64 || x->dtype == ST_U64) {
        int64_t *order = malloc(x->rows * sizeof *order);
        const uint64_t *words = (const void *)x->elements;
        st_rank_request sort;
        st_rank_request_init(&sort, ST_BOTTOMK, 1, (int64_t)x->rows, (int64_t)x->rows);
        sort.dtype = x->dtype;
        sort.outputs = ST_OUT_INDICES;
        const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = words, .indices = order};
        assert_int_equal(st_rank(contexts[0], &sort, &buffers), ST_OK);
        for (size_t i = 0; i < x->rows; i++)
            keys[order[i]] = i > 0 && words[order[i]] == words[order[i - 1]] ? keys[order[i - 1]] : (double)i;
        free(order);
    }
    for (size_t i = 0; i < x->rows; i++)
        if (x->is_null[i]) keys[i] = NAN;
    return keys;
}

static void check_topk(st_context *context, const column *x, const double *keys, st_rank_request request) {
    const size_t k = (size_t)request.k;
    char *values = malloc(k * x->size);
    int64_t *indices = malloc(k * sizeof *indices), *expected = malloc(k * sizeof *expected);
    uint8_t *is_null = malloc(k);
    request.dtype = x->dtype;
    begin_trace();
    const st_status status = st_column_topk(context, &request, x->chunks, (int64_t)x->chunk_count, values, indices, is_null);
    st_trace_end();
    request.dtype = ST_F64;
    request.cols = request.row_stride = (int64_t)x->rows;
    request.outputs = ST_OUT_INDICES;
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = keys, .indices = expected};
    if (status == ST_E_NAN) expect_nan_error(x, status);
    assert_int_equal(status, st_rank(contexts[0], &request, &buffers));
    uint64_t null_value = 0;
    if (st_is_float(x->dtype)) st_element_store(x->dtype, &null_value, NAN);
    size_t wrong = 0;
    for (size_t i = 0; i < k && status == ST_OK; i++) {
        const size_t row = (size_t)expected[i];
        const void *value = x->is_null[row] ? (const void *)&null_value : x->elements + row * x->size;
        wrong += indices[i] != expected[i] || is_null[i] != x->is_null[row] || memcmp(values + i * x->size, value, x->size) != 0;
    }
    assert_int_equal(wrong, 0);
    free(values);
    free(indices);
    free(expected);
    free(is_null);
}

static void check_best(const column *x, int32_t kind, int64_t k) {
    st_rank_request request;
    st_rank_request_init(&request, kind, 1, 0, k);
    request.nan_rule = ST_NAN_LAST;
    double *keys = ranks_of(x);
    check_topk(contexts[0], x, keys, request);
    free(keys);
}

static void check_random_topk(st_context *context, const column *x, const double *keys) {
    const size_t limits[] = {3, 100, 2000, 2000, x->rows < THREADED ? x->rows : 9000}, limit = limits[below(5)];
    st_rank_request request;
    st_rank_request_init(&request, below(2) ? ST_TOPK : ST_BOTTOMK, 1, 0, (int64_t)(1 + below(limit < x->rows ? limit : x->rows)));
    request.nan_rule = (int32_t)below(4);
    request.order = (int32_t)below(2);
    request.threads = (int32_t)below(3);
    check_topk(context, x, keys, request);
}

/* ---- Random columns ---- */

static void check_random_columns(int rounds, size_t min_rows, size_t spread) {
    for (int round = 0; round < rounds; round++) {
        column x = new_column(dtypes[round % DTYPES], min_rows + below(spread));
        if (below(3) == 0)
            st_random_fill_any(&generator, x.dtype, x.elements, x.rows);
        else
            st_random_fill(&generator, x.dtype, (st_data)(below(2) * below(ST_DATA_COUNT)), x.elements, x.rows);
        draw_nulls(&x, (null_pattern)below(PATTERNS));
        cut_into_chunks(&x);
        double *keys = ranks_of(&x);
        for (int i = 0; i < CONTEXTS; i++) {
            check_random_quantiles(contexts[i], &x);
            check_random_topk(contexts[i], &x, keys);
        }
        free(keys);
        free_column(&x);
    }
}

static void test_short_columns(void **state) {
    (void)state;
    check_random_columns(600 / ST_SLOWER, 1, 8);
    check_random_columns(600 / ST_SLOWER, 1, 700);
    check_random_columns(120 / ST_SLOWER, 700, 9000);
}

static void test_long_columns(void **state) {
    (void)state;
    check_random_columns(24, (1 << 15) - 2, 4);
    check_random_columns(360 / ST_SLOWER, LONG, 9000);
}

static void test_columns_that_threads_share(void **state) {
    (void)state;
    check_random_columns(24 / ST_SLOWER, THREADED, 9000);
    for (size_t i = 0; i < 2; i++) { /* narrow elements need more rows for a second thread */
        column x = new_column(i == 0 ? ST_I8 : ST_F16, (size_t)4 * THREADED);
        st_random_fill(&generator, x.dtype, ST_DATA_NORMAL, x.elements, x.rows);
        draw_nulls(&x, FEW);
        cut_into_chunks(&x);
        check_omitting(&x, (const double[]){0.1, 0.5}, 2);
        check_best(&x, ST_BOTTOMK, 5000);
        free_column(&x);
    }
}

/* ---- Each method ---- */

static column counted_column(st_dtype dtype, size_t rows, null_pattern nulls, double (*value)(size_t row)) {
    column x = new_column(dtype, rows);
    for (size_t i = 0; i < rows; i++) {
        if (st_is_float(dtype))
            st_element_store(dtype, x.elements + i * x.size, value(i));
        else
            st_store_bits(x.size, (uint64_t)(int64_t)value(i), x.elements + i * x.size);
    }
    draw_nulls(&x, nulls);
    cut_into_chunks(&x);
    return x;
}

static double shuffled(size_t row) { return (double)(row * 7919 % 100003); }
static double ascending(size_t row) { return (double)row; }
static double two_values(size_t row) { return (double)(row % 2 * 50); }
static double mostly_zeros(size_t row) { return row % 10 == 0 ? shuffled(row) - 50000 : copysign(0, (double)below(2) - 0.5); }

/* Ties and fillers are only counted. Otherwise they would be too many to keep, and the filter would decline. */
static void test_ordinary_columns_take_one_pass(void **state) {
    double (*const values[])(size_t) = {shuffled, ascending, two_values, mostly_zeros};
    static const st_dtype some[] = {ST_F32, ST_F64, ST_I32, ST_U64, ST_I16, ST_U8};
    (void)state;
    for (size_t i = 0; i < 48; i++) {
        column x = counted_column(some[i % 6], LONG, i < 24 ? FEW : MOST, values[i / 6 % 4]);
        check_omitting(&x, (const double[]){0, 0.5, 1}, 3);
        assert_true(took("column/filter"));
        check_omitting(&x, (const double[]){0.02, 0.9, 0.99, 0.999}, 4); /* whose ranges are joined */
        assert_true(took("column/filter"));
        check_best(&x, i % 2 ? ST_TOPK : ST_BOTTOMK, 100);
        assert_true(took("column/threshold") && !took("column/threshold_missed"));
        free_column(&x);
    }
}

static void test_many_quantiles_take_buckets(void **state) {
    double q[MAX_COUNT];
    (void)state;
    for (int i = 0; i < MAX_COUNT; i++) q[i] = (double)i / (MAX_COUNT - 1);
    for (size_t i = 0; i < DTYPES; i++) {
        column x = counted_column(dtypes[i], LONG, FEW, i % 2 ? shuffled : mostly_zeros);
        check_omitting(&x, q, MAX_COUNT);
        assert_true(took("column/buckets"));
        free_column(&x);
    }
}

/* Sets the rows that a sample of `count` reads to distinct values from `first` on. */
static void mislead(column *x, size_t count, double first, double step) {
    const size_t part = x->rows / count, longer = x->rows % count;
    uint64_t random = 0;
    for (size_t i = 0; i < count; i++)
        ((double *)(void *)x->elements)[i * part + (i < longer ? i : longer) + st_sample_offset(&random, part)] = first + (double)i * step;
}

static column misleading_column(size_t sample, double first, double step) {
    column x = new_column(ST_F64, LONG);
    for (size_t i = 0; i < x.rows; i++) ((double *)(void *)x.elements)[i] = 1e6 + shuffled(i);
    mislead(&x, sample, first, step);
    draw_nulls(&x, ONE);
    return x;
}

static void test_a_sample_that_misleads(void **state) {
    enum { FILTER_SAMPLE = 584, THRESHOLD_SAMPLE = 600 };                        /* of LONG rows */
    static const double ranges[][2] = {{0, 1}, {2e6, 1}, {1.05e6 - 292e4, 1e4}}; /* below the rank, above it, and around too much */
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        column x = misleading_column(FILTER_SAMPLE, ranges[i][0], ranges[i][1]);
        cut_into_chunks(&x);
        check_omitting(&x, (const double[]){0.5}, 1);
        assert_true(!took("column/filter") && took("column/buckets"));
        free_column(&x);
    }
    column x = misleading_column(THRESHOLD_SAMPLE, 2e6, 1);
    cut_into_chunks(&x);
    check_best(&x, ST_TOPK, 1000);
    assert_true(took("column/threshold_missed"));
    check_best(&x, ST_BOTTOMK, 1000); /* nearly every row is a candidate */
    free_column(&x);
}

static void test_too_many_quantiles_for_buckets_take_a_copy(void **state) {
    enum { COUNT = 1400, STEP = 50 };
    static double q[COUNT], found[COUNT];
    (void)state;
    for (int i = 0; i < COUNT; i++) q[i] = (double)i / COUNT;
    column x = counted_column(ST_I32, (size_t)COUNT * STEP + 1, NONE, ascending);
    st_quantile_request request;
    st_quantile_request_init(&request, 1, 0, COUNT);
    request.dtype = ST_I32;
    request.method = ST_QUANTILE_NEAREST;
    begin_trace();
    assert_int_equal(st_column_quantiles(contexts[0], &request, x.chunks, (int64_t)x.chunk_count, q, ST_F64, found, NULL), ST_OK);
    st_trace_end();
    assert_true(took("column/quantiles_of_copy"));
    for (int i = 0; i < COUNT; i++) assert_true(found[i] == STEP * i);
    free_column(&x);
}

/* Every other row has the worst unsigned integer, which is also what a null reads as. */
static void test_nulls_do_not_pass_for_the_worst_integer(void **state) {
    enum { ROWS = 3000 };
    static const st_dtype unsigned_dtypes[] = {ST_U8, ST_U16, ST_U32, ST_U64};
    (void)state;
    for (size_t i = 0; i < 8; i++) {
        column x = counted_column(unsigned_dtypes[i % 4], ROWS, i < 4 ? FEW : MOST, two_values);
        double *keys = ranks_of(&x);
        int64_t better = 0, numbers = 0;
        for (size_t row = 0; row < ROWS; row++) {
            numbers += !x.is_null[row];
            better += !x.is_null[row] && row % 2 == 1;
        }
        const int64_t ks[] = {better, better + 1, better + 99, numbers, numbers + 1, ROWS};
        for (size_t j = 0; j < 4 * sizeof ks / sizeof *ks; j++) {
            st_rank_request request;
            st_rank_request_init(&request, ST_TOPK, 1, 0, ks[j / 4]);
            request.order = j % 2 ? ST_SORTED : ST_UNSORTED;
            request.nan_rule = j / 2 % 2 ? ST_NAN_LAST : ST_NAN_GREATEST;
            check_topk(contexts[j % CONTEXTS], &x, keys, request);
            assert_false(took("column/threshold")); /* which would make every row a candidate */
        }
        free(keys);
        free_column(&x);
    }
}

static void test_nothing_is_read_beyond_a_bitmap(void **state) {
    static int32_t elements[LONG];
    st_guarded guarded;
    (void)state;
    assert_int_equal(st_guarded_open(&guarded, LONG), 0);
    for (int64_t i = 0; i < 4 * 140; i++) {
        const int64_t offset = i % 9, rows = i % 140 + (i % 4 == 0 ? LONG - 140 : 2), bytes = (offset + rows + 7) / 8;
        uint8_t *validity = memset(st_guarded_place(&guarded, (size_t)bytes, 1), 0x55, (size_t)bytes);
        const st_chunk chunk = {elements, rows, 1, validity, offset};
        int64_t ranked;
        double median;
        st_quantile_request request;
        st_quantile_request_init(&request, 1, 0, 1);
        request.dtype = ST_I32;
        request.nan = ST_QUANTILE_NAN_OMITTED;
        assert_int_equal(st_column_quantiles(contexts[i / 140], &request, &chunk, 1, &(double){0.5}, ST_F64, &median, &ranked), ST_OK);
        assert_int_equal(ranked, (rows + 1 - offset % 2) / 2);
    }
    st_guarded_close(&guarded);
}

/* ---- Failures ---- */

enum { SWEPT_K = 400 };

static column swept[2];
static struct {
    double quantiles[2][2 * MAX_COUNT];
    uint64_t values[2][SWEPT_K];
    int64_t indices[2][SWEPT_K];
} results;

static st_status call_all(st_context *context, const st_host *host) {
    double q[MAX_COUNT];
    st_status status = ST_OK;
    (void)host;
    for (int i = 0; i < MAX_COUNT; i++) q[i] = (double)((i + MAX_COUNT / 2) % MAX_COUNT) / MAX_COUNT;
    for (size_t i = 0; i < 4 && status == ST_OK; i++) {
        const column *x = &swept[i / 2];
        st_quantile_request request;
        st_quantile_request_init(&request, 1, 0, i % 2 ? MAX_COUNT : 1);
        request.dtype = x->dtype;
        request.nan = ST_QUANTILE_NAN_OMITTED;
        double *to = results.quantiles[i / 2] + i % 2;
        status = st_column_quantiles(context, &request, x->chunks, (int64_t)x->chunk_count, q, ST_F64, to, NULL);
    }
    for (size_t i = 0; i < 2 && status == ST_OK; i++) {
        st_rank_request request;
        st_rank_request_init(&request, ST_TOPK, 1, 0, SWEPT_K);
        request.dtype = swept[i].dtype;
        request.order = ST_UNSORTED;
        status =
            st_column_topk(context, &request, swept[i].chunks, (int64_t)swept[i].chunk_count, results.values[i], results.indices[i], NULL);
    }
    return status;
}

static void test_failing_allocations(void **state) {
    (void)state;
    swept[0] = counted_column(ST_F64, THREADED / 2, ONE, mostly_zeros);
    swept[1] = counted_column(ST_U32, 500, FEW, two_values);
    st_sweep_allocations(&(st_allocation_sweep){.options = {.struct_size = sizeof(st_context_options), .threads = 2},
                                                .call = call_all,
                                                .result = &results,
                                                .result_bytes = sizeof results});
    free_column(&swept[0]);
    free_column(&swept[1]);
}

static void expect_refusal(st_status status, const char *word) {
    assert_int_equal(status, ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), word));
}

static void test_an_example_and_invalid_arguments(void **state) {
    static const int32_t first[] = {7, 1, 3}, second[] = {100, 9};
    static const uint8_t bitmap[] = {2};
    st_chunk chunks[] = {{.data = first, .length = 3, .stride = 1}, {.data = second, .length = 2, .stride = 1, .validity = bitmap}};
    double half = 0.5, median[2];
    int32_t values[6];
    int64_t indices[6];
    (void)state;
    st_quantile_request request;
    st_quantile_request_init(&request, 1, 0, 1);
    request.dtype = ST_I32;
    request.nan = ST_QUANTILE_NAN_OMITTED;
    assert_int_equal(st_column_quantiles(NULL, &request, chunks, 2, &half, ST_F64, median, NULL), ST_OK);
    assert_true(median[0] == 5);
    expect_refusal(st_column_quantiles(NULL, NULL, chunks, 2, &half, ST_F64, median, NULL), "request");
    expect_refusal(st_column_quantiles(NULL, &request, NULL, 2, &half, ST_F64, median, NULL), "chunks is NULL");
    expect_refusal(st_column_quantiles(NULL, &request, chunks, 0, &half, ST_F64, median, NULL), "no rows");
    expect_refusal(st_column_quantiles(NULL, &request, chunks, 2, &(double){2}, ST_F64, median, NULL), "q[0]");
    expect_refusal(st_column_quantiles(NULL, &request, chunks, 2, &half, ST_F32, median, NULL), "result");
    request.method = ST_QUANTILE_LOWER;
    expect_refusal(st_column_quantiles(NULL, &request, chunks, 2, &half, ST_F64, (char *)median + 4, NULL), "aligned");
    request.device = "wgpu:0";
    expect_refusal(st_column_quantiles(NULL, &request, chunks, 2, &half, ST_F64, median, NULL), "device");

    st_rank_request topk;
    st_rank_request_init(&topk, ST_TOPK, 1, 0, 2);
    topk.dtype = ST_I32;
    assert_int_equal(st_column_topk(NULL, &topk, chunks, 2, values, indices, NULL), ST_OK);
    assert_true(values[0] == 0 && indices[0] == 3 && values[1] == 9 && indices[1] == 4);
    expect_refusal(st_column_topk(NULL, NULL, chunks, 2, values, indices, NULL), "request");
    expect_refusal(st_column_topk(NULL, &topk, chunks, 2, values, NULL, NULL), "indices");
    expect_refusal(st_column_topk(NULL, &topk, chunks, 2, (char *)values + 1, indices, NULL), "aligned");
    topk.k = 6;
    expect_refusal(st_column_topk(NULL, &topk, chunks, 2, values, indices, NULL), "k is 6");
    topk.k = 0;
    assert_int_equal(st_column_topk(NULL, &topk, NULL, 0, NULL, NULL, NULL), ST_OK);
    chunks[1].length = -1;
    expect_refusal(st_column_topk(NULL, &topk, chunks, 2, values, indices, NULL), "chunks[1]");
    topk.index_dtype = ST_I32;
    expect_refusal(st_column_topk(NULL, &topk, chunks, 1, values, indices, NULL), "index_dtype");
    topk.kind = ST_MIDK;
    expect_refusal(st_column_topk(NULL, &topk, chunks, 1, values, indices, NULL), "kind");
}

static int open_contexts(void **state) {
    static const char *const disabled[CONTEXTS] = {"", "avx512", "avx512,avx2", "avx512,avx2,sse42,neon"};
    (void)state;
    for (int i = 0; i < CONTEXTS; i++) {
        const st_context_options options = {
            .struct_size = sizeof options, .threads = 3, .cpu_disable = disabled[i], .host = &st_dirty_host};
        if (st_context_create(&options, &contexts[i]) != ST_OK) return -1;
    }
    st_random_seed(&generator, 1);
    return 0;
}

static int close_contexts(void **state) {
    (void)state;
    for (int i = 0; i < CONTEXTS; i++) st_context_destroy(contexts[i]);
    return 0;
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_example_and_invalid_arguments),
        cmocka_unit_test(test_ordinary_columns_take_one_pass),
        cmocka_unit_test(test_many_quantiles_take_buckets),
        cmocka_unit_test(test_a_sample_that_misleads),
        cmocka_unit_test(test_too_many_quantiles_for_buckets_take_a_copy),
        cmocka_unit_test(test_nulls_do_not_pass_for_the_worst_integer),
        cmocka_unit_test(test_nothing_is_read_beyond_a_bitmap),
        cmocka_unit_test(test_short_columns),
        cmocka_unit_test(test_long_columns),
        cmocka_unit_test(test_columns_that_threads_share),
        cmocka_unit_test(test_failing_allocations),
    };
    return cmocka_run_group_tests(tests, open_contexts, close_contexts);
}
