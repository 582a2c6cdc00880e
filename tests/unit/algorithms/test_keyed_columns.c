/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_keyed_columns.c - keyed_columns.h: every column of random blocks against st_keyed_quantiles, bit for bit. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "dirty_host.h"
#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

enum { MAX_BLOCKS = 4, MAX_COUNT = 20 };

static st_random generator;

static int64_t below(int64_t end) { return (int64_t)st_random_below(&generator, (uint64_t)end); }

typedef struct test_table {
    int64_t rows, block_count;
    int32_t *codes;
    st_quantile_request request;
    double q[MAX_COUNT];
    st_column_block blocks[MAX_BLOCKS];
    st_chunk chunks[MAX_BLOCKS][2];
    uint8_t *memory[MAX_BLOCKS], *validity[MAX_BLOCKS];
} test_table;

/* Uniform, sorted, skewed or cyclic codes. The uniform ones skip some rows. */
static void draw_codes(test_table *table) {
    const int64_t groups = table->request.rows, order = below(4);
    table->codes = malloc((size_t)table->rows * sizeof *table->codes + 1);
    for (int64_t i = 0; i < table->rows; i++) {
        const int64_t codes[] = {below(groups + 1) - 1, i * groups / table->rows, below(1 + below(1 + below(groups))), i % groups};
        table->codes[i] = (int32_t)codes[order];
    }
}

/* With few patterns, there are ties and both zeros. With all, there are NaNs. */
static void fill(uint8_t *memory, size_t count, size_t size) {
    const int has_ties = below(2) == 0;
    for (size_t i = 0; i < count; i++) {
        uint64_t bits = st_random_below(&generator, UINT64_MAX);
        if (has_ties) bits &= (uint64_t)1 << (8 * size - 1) | 1;
        memcpy(memory + i * size, &bits, size);
    }
}

/* Nulls are scattered, a leading run, or in one byte. */
static void draw_validity(uint8_t *validity, int64_t bytes) {
    const int64_t pattern = below(4), place = below(bytes + 1);
    for (int64_t i = 0; i < bytes; i++) {
        const int has_nulls = pattern < 2 ? below(4) == 0 : i == place;
        validity[i] = (uint8_t)(has_nulls ? below(256) : 255);
        if (pattern == 2 && i < place) validity[i] = 0;
    }
}

static void draw_block(test_table *table, int64_t number, int64_t width) {
    const st_dtype dtype = number > 0 && below(2) == 0 ? table->blocks[0].dtype : (st_dtype)(ST_F32 + below(ST_U64));
    const int64_t rows = table->rows, size = st_dtype_size(dtype), results = table->request.rows * table->request.count;
    const int is_row_major = below(2) == 0, has_chunks = below(4) == 0, has_nulls = below(3) == 0;
    const int64_t stride = is_row_major ? width : 1, cut = has_chunks ? below(rows + 1) : rows, first_bit = below(8);
    uint8_t *memory = table->memory[number] = malloc((size_t)(rows * width * size) + 1);
    uint8_t *validity = table->validity[number] = malloc((size_t)(first_bit + rows + 7) / 8 + 1);
    fill(memory, (size_t)(rows * width), (size_t)size);
    draw_validity(validity, (first_bit + rows + 7) / 8);
    /* The second chunk comes first in memory, so that a read beyond one does not find the rows of the other. */
    table->chunks[number][0] =
        (st_chunk){memory + (rows - cut) * stride * size, cut, stride, has_nulls && !has_chunks ? validity : NULL, first_bit};
    table->chunks[number][1] = (st_chunk){memory, rows - cut, stride, has_nulls ? validity : NULL, first_bit + cut};
    table->blocks[number] = (st_column_block){.struct_size = sizeof(st_column_block),
                                              .dtype = dtype,
                                              .chunks = table->chunks[number],
                                              .chunk_count = 1 + has_chunks,
                                              .width = width,
                                              .column_stride = is_row_major ? 1 : rows,
                                              .values = malloc((size_t)(results * width) * sizeof(uint64_t) + 1),
                                              .indices = below(2) == 0 ? NULL : malloc((size_t)(results * width) * sizeof(int64_t) + 1),
                                              .value_column_stride = results};
}

/* Returns the status of the first column that fails. */
static st_status compare_columns(st_context *context, const test_table *table, const st_column_block *block, int compares) {
    st_quantile_request request = table->request;
    request.dtype = block->dtype;
    const size_t results = (size_t)block->value_column_stride,
                 size = (size_t)st_dtype_size(st_quantile_dtype(block->dtype, request.method));
    int64_t *values = malloc(2 * results * sizeof *values), *indices = values + results;
    st_status status = ST_OK;
    for (int64_t column = 0; column < block->width && status == ST_OK; column++) {
        st_chunk chunks[] = {block->chunks[0], block->chunks[1]};
        for (int i = 0; i < 2; i++)
            chunks[i].data = (const char *)chunks[i].data + column * block->column_stride * st_dtype_size(block->dtype);
        status = st_keyed_quantiles(context, &request, chunks, block->chunk_count, table->codes, table->q, values, indices);
        if (!compares) continue;
        assert_memory_equal((char *)block->values + (size_t)column * results * size, values, results * size);
        if (block->indices != NULL) assert_memory_equal(block->indices + (size_t)column * results, indices, results * sizeof *indices);
    }
    free(values);
    return status;
}

static void check_table(st_context *context, int64_t rows, int64_t groups, int64_t max_width) {
    static const int32_t methods[] = {ST_QUANTILE_LINEAR, ST_QUANTILE_LOWER, ST_QUANTILE_HAZEN, ST_QUANTILE_NEAREST};
    test_table table = {.rows = rows, .block_count = 1 + below(rows < 10000 ? MAX_BLOCKS : 2)};
    st_quantile_request_init(&table.request, groups, 0, below(8) == 0 ? MAX_COUNT : 1 + below(2));
    table.request.method = methods[below(4)];
    table.request.nan = (int32_t)(below(5) % 3);
    table.request.threads = 1 + (int32_t)below(3) + (groups % 8 == 0 ? 61 : 0);
    for (int i = 0; i < MAX_COUNT; i++) table.q[i] = (double)below(11) / 10;
    draw_codes(&table);
    for (int64_t i = 0; i < table.block_count; i++) draw_block(&table, i, below(max_width + 1));
    const st_status status = st_keyed_column_quantiles(context, &table.request, table.blocks, table.block_count, table.codes, table.q);
    char message[512];
    (void)snprintf(message, sizeof message, "%s", st_last_message());
    st_status expected = ST_OK;
    for (int64_t i = 0; i < table.block_count; i++) {
        if (expected == ST_OK) expected = compare_columns(context, &table, &table.blocks[i], status == ST_OK);
        free(table.memory[i]);
        free(table.validity[i]);
        free(table.blocks[i].values);
        free(table.blocks[i].indices);
    }
    assert_int_equal(status, expected);
    if (status != ST_OK) assert_string_equal(message, st_last_message());
    free(table.codes);
}

static void test_short_tables(void **state) {
    st_random_seed(&generator, 1);
    for (int i = 0; i < 300; i++) check_table(*state, below(1 << below(13)), 1 + below(1 << below(11)), 1 << below(6));
}

/* These have several panels, batches and threads. */
static void test_wide_tables(void **state) {
    st_random_seed(&generator, 2);
    for (int i = 0; i < 16; i++) check_table(*state, 1 + below(300), 1 + below(20), 1200);
}

/* The last are too long to be gathered, if their elements have 8 bytes. */
static void test_long_tables(void **state) {
    st_random_seed(&generator, 3);
    for (int i = 0; i < 16; i++) check_table(*state, i < 12 ? 40000 : 530000, 1 + below(1 << below(15)), i < 12 ? 9 : 3);
}

/* One group of adjacent columns of bytes. Column c has c, c + 1 and c + 2 in turn, and the quantiles are 0, 0.5 and 1 in turn. */
static void check_byte_columns(st_context *context, int64_t rows, int64_t width, int64_t count) {
    uint8_t *elements = malloc((size_t)(rows * width)), *values = malloc((size_t)(count * width));
    int64_t *indices = malloc((size_t)(count * width) * sizeof *indices);
    int32_t *codes = calloc((size_t)rows, sizeof *codes);
    double *q = malloc((size_t)count * sizeof *q);
    const st_chunk chunk = {.data = elements, .length = rows, .stride = width};
    const st_column_block block = {sizeof block, ST_U8, &chunk, 1, width, 1, values, indices, count};
    st_quantile_request request;
    st_quantile_request_init(&request, 1, 0, count);
    request.method = ST_QUANTILE_LOWER;
    request.threads = 1;
    for (int64_t i = 0; i < rows * width; i++) elements[i] = (uint8_t)(i % width + i / width % 3);
    for (int64_t i = 0; i < count; i++) q[i] = (double)(i % 3) / 2;
    assert_int_equal(st_keyed_column_quantiles(context, &request, &block, 1, codes, q), ST_OK);
    for (int64_t i = 0; i < count * width; i++) assert_true(values[i] == i / count + i % count % 3 && indices[i] == i % count % 3);
    free(elements);
    free(values);
    free(indices);
    free(codes);
    free(q);
}

/* For a group of this length, a panel has 64 columns. */
static void test_a_narrow_last_panel(void **state) {
    for (int64_t width = 64; width <= 81; width++) check_byte_columns(*state, 4200, width, 3);
}

static void test_as_many_quantiles_as_a_batch_holds_and_more(void **state) {
    for (int64_t count = 1 << 15; count <= (1 << 15) + 1; count++) check_byte_columns(*state, 3, 2, count);
}

static void expect_error(st_status status, const char *text) {
    assert_int_equal(status, ST_E_ARGUMENT);
    if (strstr(st_last_message(), text) == NULL) fail_msg("\"%s\" does not contain \"%s\"", st_last_message(), text);
}

static void test_the_example_and_invalid_arguments(void **state) {
    const double x[] = {5, 2, 9, 4, 7, 1, 8, 3, 6, 2}, half = 0.5, medians[] = {7, 3, 2, 7};
    const int32_t codes[] = {0, 1, 0, 1, 0}, invalid_codes[] = {0, 1, 2, 1, 0};
    const st_chunk chunk = {.data = x, .length = 5, .stride = 1}, shorter = {.data = x, .length = 4, .stride = 1};
    double values[4];
    int64_t indices[5];
    const st_column_block valid = {sizeof valid, ST_F64, &chunk, 1, 2, 5, values, NULL, 2};
    st_quantile_request request;
    st_quantile_request_init(&request, 2, 0, 1);
    assert_int_equal(st_keyed_column_quantiles(*state, &request, &valid, 1, codes, &half), ST_OK);
    assert_memory_equal(values, medians, sizeof medians);
    assert_int_equal(st_keyed_column_quantiles(*state, &request, NULL, 0, NULL, &half), ST_OK);
    st_quantile_request other = request;
    other.rows = 0;
    assert_int_equal(st_keyed_column_quantiles(*state, &other, &valid, 1, invalid_codes, &half), ST_OK);
    other.struct_size = 4;
    expect_error(st_keyed_column_quantiles(*state, &other, NULL, 0, NULL, &half), "struct_size");
    expect_error(st_keyed_column_quantiles(*state, NULL, &valid, 1, codes, &half), "request is NULL");
    expect_error(st_keyed_column_quantiles(*state, &request, NULL, 1, codes, &half), "blocks is NULL");
    expect_error(st_keyed_column_quantiles(*state, &request, &valid, -1, codes, &half), "block_count is -1");
    expect_error(st_keyed_column_quantiles(*state, &request, &valid, 1, NULL, &half), "codes is NULL");
    expect_error(st_keyed_column_quantiles(*state, &request, &valid, 1, invalid_codes, &half), "codes[2] is 2");
    const struct {
        st_column_block block;
        const char *text;
    } cases[] = {
        {{0, ST_F64, &chunk, 1, 2, 5, values, NULL, 2}, "blocks[1]: block.struct_size"},
        {{sizeof valid, 0, &chunk, 1, 2, 5, values, NULL, 2}, "dtype"},
        {{sizeof valid, ST_F64, NULL, 1, 2, 5, values, NULL, 2}, "chunks is NULL"},
        {{sizeof valid, ST_F64, &(st_chunk){.length = 5, .stride = 1}, 1, 2, 5, values, NULL, 2}, "data is NULL"},
        {{sizeof valid, ST_F64, &(st_chunk){.data = (const char *)x + 4, .length = 5}, 1, 2, 0, values, NULL, 2}, "not aligned"},
        {{sizeof valid, ST_F64, &shorter, 1, 2, 5, values, NULL, 2}, "it has 4 rows"},
        {{sizeof valid, ST_F64, &chunk, 1, -1, 5, values, NULL, 2}, "negative"},
        {{sizeof valid, ST_F64, &chunk, 1, 2, 5, values, NULL, -2}, "negative"},
        {{sizeof valid, ST_F64, &chunk, 1, 2, INT64_MAX / 2, values, NULL, 2}, "width or column_stride is too large"},
        {{sizeof valid, ST_F64, &chunk, 1, 2, 5, values, NULL, INT64_MAX / 4}, "value_column_stride is too large"},
        {{sizeof valid, ST_F64, &chunk, 1, 2, 5, NULL, NULL, 2}, "values is NULL"},
        {{sizeof valid, ST_F64, &chunk, 1, 2, 5, values, (int64_t *)(void *)((char *)indices + 4), 2}, "indices is not aligned"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        expect_error(st_keyed_column_quantiles(*state, &request, (st_column_block[]){valid, cases[i].block}, 2, codes, &half),
                     cases[i].text);
}

static int open_context(void **state) {
    const st_context_options options = {
        .struct_size = sizeof options, .host = &st_dirty_host, .threads = 64, .heuristics = ST_HEURISTICS_NONE, .wgpu_library = "none"};
    st_context *context;
    if (st_context_create(&options, &context) != ST_OK) return -1;
    *state = context;
    return 0;
}

static int close_context(void **state) {
    st_context_destroy(*state);
    return 0;
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_short_tables),
        cmocka_unit_test(test_wide_tables),
        cmocka_unit_test(test_long_tables),
        cmocka_unit_test(test_a_narrow_last_panel),
        cmocka_unit_test(test_as_many_quantiles_as_a_batch_holds_and_more),
        cmocka_unit_test(test_the_example_and_invalid_arguments),
    };
    return cmocka_run_group_tests(tests, open_context, close_context);
}
