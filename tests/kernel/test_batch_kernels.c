/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_batch_kernels.c - the kernels of topk/batch.h against a plain sort, for every instruction set. Input, outputs and scratch lie at
 * guard pages. A kernel may leave any row to its caller, so the tests also limit how many it leaves of common data.
 */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "arranged_rows.h"
#include "base/min_max.h"
#include "cpu/kernels.h"
#include "guard_pages.h"
#include "random_elements.h"
#include "sanitized.h"
#include "spiraltorch/rank.h"

enum { MAX_GAP = 5, MAX_ELEMENTS = 2 * (ST_MAX_THRESHOLD_COLUMNS + MAX_GAP), CANARY = 0xa5, MIXED_DATA = -1 };

typedef enum kernel_kind { SHORT_ROWS, BEST_BLOCKS, THRESHOLD } kernel_kind;

static const st_dtype dtypes[] = {ST_F32, ST_I32, ST_U32, ST_F64, ST_I64, ST_U64, ST_F16, ST_BF16, ST_I16, ST_U16, ST_I8, ST_U8};
enum { WIDE_DTYPES = 6, DTYPES = 12 };

static st_guarded input_pages;
static st_guarded value_pages;
static st_guarded index_pages;
static st_guarded room_pages;
static st_random rng;

typedef struct batch_case {
    const st_batch_kernels *kernels;
    kernel_kind kind;
    st_dtype dtype;
    int data; /* an st_data, or MIXED_DATA */
    size_t rows, columns, lo, hi;
    st_batch_history history;
} batch_case;

static size_t below(size_t bound) { return (size_t)st_random_below(&rng, bound); }

/* From `low` to `high`, with every magnitude about equally likely. */
static size_t spread_between(size_t low, size_t high) { return low + below(((high - low) >> below(7)) + 1); }

/* Any kind or arrangement of data, or integers close to the end of their range, or elements that differ only in their low bits. */
static void fill_mixed(st_dtype dtype, char *row, size_t count) {
    const size_t size = (size_t)st_dtype_size(dtype);
    const size_t kind = below(6);
    const uint64_t distance = UINT64_MAX >> below(64);
    const uint64_t ends[] = {0, (uint64_t)1 << (8 * size - 1), st_random_next(&rng)};
    const uint64_t least = ends[below(3)] - (st_random_next(&rng) & distance);
    const uint64_t low_bits = UINT64_MAX >> (63 - below(size == 8 ? 44 : 12));
    const size_t clusters = 1 + below(4);
    char centers[4 * 8];
    if (kind == 2 || kind == 3) st_random_fill(&rng, dtype, (st_data)below(ST_DATA_COUNT), row, count);
    if (kind > 3) st_random_arrange(&rng, dtype, row, count);
    st_random_fill(&rng, dtype, below(3) == 0 ? ST_DATA_ZEROS : ST_DATA_NORMAL, centers, clusters);
    for (size_t i = 0; kind < 2 && i < count; i++) {
        uint64_t bits = least + (st_random_next(&rng) & distance);
        if (kind == 1) bits = st_element_bits(centers + below(clusters) * size, (uint32_t)(8 * size)) ^ (st_random_next(&rng) & low_bits);
        memcpy(row + i * size, &bits, size);
    }
}

static void place_input(const batch_case *test, st_batch *job) {
    const size_t size = (size_t)st_dtype_size(test->dtype);
    size_t step = test->columns + below(2) * below(MAX_GAP + 1);
    if (test->data == MIXED_DATA && below(8) == 0) step = below(2); /* rows that overlap */
    const size_t extent = (test->rows - 1) * step + test->columns;
    const size_t filled = step < test->columns || below(2) == 0 ? extent : step;
    st_guarded_seal(&input_pages, 0);
    char *place = st_guarded_place(&input_pages, extent * size, (int)below(2));
    for (size_t at = 0; at < extent; at += filled) {
        if (test->data == MIXED_DATA) fill_mixed(test->dtype, place + at * size, st_min(filled, extent - at));
        if (test->data != MIXED_DATA)
            st_random_fill(&rng, test->dtype, (st_data)test->data, place + at * size, st_min(filled, extent - at));
    }
    st_guarded_seal(&input_pages, 1);
    const int is_backward = below(4) == 0;
    job->elements = is_backward ? place + (test->rows - 1) * step * size : place;
    job->row_stride = is_backward ? -(ptrdiff_t)step : (ptrdiff_t)step;
}

static size_t output_bytes(const st_batch *job, ptrdiff_t stride, size_t size) {
    return ((job->rows - 1) * (size_t)stride + job->hi - job->lo) * size;
}

static void place_outputs(st_batch *job) {
    const size_t left_out = below(4);
    job->to.index_size = below(2) == 0 ? 4 : 8;
    job->values_stride = (ptrdiff_t)(job->hi - job->lo + below(2) * below(MAX_GAP + 1));
    job->indices_stride = (ptrdiff_t)(job->hi - job->lo + below(2) * below(MAX_GAP + 1));
    if (left_out != 0) job->to.values = st_guarded_place(&value_pages, output_bytes(job, job->values_stride, job->order->bits / 8), 1);
    if (left_out != 1) job->to.indices = st_guarded_place(&index_pages, output_bytes(job, job->indices_stride, job->to.index_size), 1);
}

static void assert_gap_is_intact(const st_batch *job, size_t r, const char *output, ptrdiff_t stride, size_t size) {
    if (output == NULL || r + 1 == job->rows) return;
    for (size_t at = (job->hi - job->lo) * size; at < (size_t)stride * size; at++)
        assert_int_equal((uint8_t)output[r * (size_t)stride * size + at], CANARY);
}

static int is_row_right(const st_batch *job, size_t r) {
    static st_wide sorted[ST_MAX_THRESHOLD_COLUMNS];
    const size_t size = job->order->bits / 8;
    const char *row = (const char *)job->elements + (ptrdiff_t)r * job->row_stride * (ptrdiff_t)size;
    for (size_t c = 0; c < job->columns; c++)
        sorted[c] = (st_wide){st_key_of(job->order, st_element_bits(row + c * size, job->order->bits)), c};
    st_wide_sort_first(sorted, job->columns, job->hi);
    if (job->unsorted) {
        for (size_t j = job->lo; j < job->hi; j++) sorted[j].key = 0;
        st_wide_sort(sorted + job->lo, job->hi - job->lo);
    }
    for (size_t j = 0; j < job->hi - job->lo; j++) {
        const uint64_t column = sorted[job->lo + j].index;
        const size_t value = (r * (size_t)job->values_stride + j) * size;
        const size_t index = (r * (size_t)job->indices_stride + j) * job->to.index_size;
        if (job->to.values != NULL && memcmp((char *)job->to.values + value, row + column * size, size) != 0) return 0;
        if (job->to.indices != NULL && memcmp((char *)job->to.indices + index, &column, job->to.index_size) != 0) return 0;
    }
    return 1;
}

/* Returns how many rows the kernel has left. */
static size_t check(batch_case *test) {
    st_batch_kernel *const kernels[] = {test->kernels->short_rows, test->kernels->best_blocks, test->kernels->threshold};
    const st_order order = st_order_of(test->dtype, (int)below(2), below(2) == 0 ? ST_NAN_GREATEST : ST_NAN_LAST);
    const size_t room = st_batch_bytes(test->kind == SHORT_ROWS, test->columns, test->hi);
    st_batch job = {
        .order = &order, .rows = test->rows, .columns = test->columns, .lo = test->lo, .hi = test->hi, .history = &test->history};
    job.unsorted = below(3) == 0;
    job.room = st_guarded_place(&room_pages, room, 1);
    place_input(test, &job);
    place_outputs(&job);
    test->history = (st_batch_history){0};
    uint64_t pending = kernels[test->kind](&job);
    if (test->data == MIXED_DATA && below(2) == 0) { /* other rows, with the history of these */
        place_input(test, &job);
        pending = kernels[test->kind](&job);
    }
    assert_true(st_guarded_intact(&room_pages, job.room, room));
    assert_int_equal(pending >> (job.rows - 1) >> 1, 0);
    for (size_t r = 0; r < job.rows; r++) {
        assert_gap_is_intact(&job, r, job.to.values, job.values_stride, order.bits / 8);
        assert_gap_is_intact(&job, r, job.to.indices, job.indices_stride, job.to.index_size);
        if (!(pending >> r & 1) && !is_row_right(&job, r))
            fail_msg("kernel %d, %s: row %zu of %zu x %zu, ranks %zu to %zu", test->kind, st_dtype_name(test->dtype), r, job.rows,
                     job.columns, job.lo, job.hi);
    }
    return (size_t)__builtin_popcountll(pending);
}

static void draw_shape(batch_case *test) {
    size_t max_ranks = ST_MAX_BLOCK_RANKS;
    if (test->kind == SHORT_ROWS) test->columns = max_ranks = spread_between(1, ST_SHORT_COLUMNS >> below(2) * 4);
    if (test->kind == BEST_BLOCKS) test->columns = spread_between(ST_MIN_BLOCK_COLUMNS, ST_MAX_BLOCK_COLUMNS);
    if (test->kind == THRESHOLD) {
        test->columns = spread_between(ST_MIN_THRESHOLD_COLUMNS, ST_MAX_THRESHOLD_COLUMNS >> below(2) * 3);
        max_ranks = st_min(test->columns / 2, ST_MAX_THRESHOLD_RANKS);
    }
    test->dtype = dtypes[below(test->kind == SHORT_ROWS || test->kind == THRESHOLD ? DTYPES : WIDE_DTYPES)];
    test->hi = below(8) == 0 ? max_ranks : 1 + below(((max_ranks - 1) >> below(4)) + 1);
    test->lo = below(4) == 0 ? below(test->hi) : 0;
    test->rows = 1 + below(st_min(ST_BATCH_ROWS, st_max(MAX_ELEMENTS / 4 / (test->columns + MAX_GAP), 2)));
}

static const st_batch_kernels *kernels_of(void **state) {
    const st_isa isa = (st_isa)(intptr_t)*state;
    st_processor processor;
    st_cpu_kernels table;
    st_processor_detect(&processor);
    if (!(processor.isas >> isa & 1)) {
        print_message("skipped: this CPU, or this build, has no %s\n", st_isa_name(isa));
        skip();
    }
    st_cpu_kernels_fill(processor.isas & ((2U << isa) - 1), &table);
    return table.batch;
}

static void test_any_rows(void **state) {
    static const size_t rounds[] = {5000, 1000, 1000};
    for (kernel_kind kind = SHORT_ROWS; kind <= THRESHOLD; kind++) {
        batch_case test = {.kernels = kernels_of(state), .kind = kind, .data = MIXED_DATA};
        size_t rows = 0;
        size_t left = 0;
        for (size_t round = 0; round < rounds[kind] / ST_SLOWER; round++) {
            draw_shape(&test);
            const size_t pending = check(&test);
            assert_true(pending == 0 || test.kind == THRESHOLD || st_dtype_size(test.dtype) >= 4); /* narrow keys fit their words */
            left += pending;
            rows += test.rows;
        }
        assert_in_range(left, 1, rows * 3 / 4);
    }
}

/* Ties and tight clusters defeat a threshold, but not the networks. */
static void test_common_rows_are_finished(void **state) {
    static const st_data kinds[] = {ST_DATA_NORMAL, ST_DATA_FEW, ST_DATA_EQUAL, ST_DATA_ASCENDING, ST_DATA_NARROW, ST_DATA_MASKED};
    for (kernel_kind kind = SHORT_ROWS; kind <= THRESHOLD; kind++) {
        for (size_t d = 0; d < (kind == THRESHOLD ? 1 : sizeof kinds / sizeof kinds[0]); d++) {
            for (int is_double = 0; is_double < 2; is_double++) {
                batch_case test = {kernels_of(state), kind, is_double ? ST_F64 : ST_F32, (int)kinds[d], ST_BATCH_ROWS, 300, 0, 8,
                                   {.bound = 0}};
                const size_t left = check(&test);
                if (left > ST_BATCH_ROWS / 8)
                    fail_msg("kernel %d, %s, %s: %zu rows left", kind, st_dtype_name(test.dtype), st_data_name(kinds[d]), left);
            }
        }
    }
}

/* Such doubles are all zero or infinite as floats. */
static void test_extreme_doubles_are_finished(void **state) {
    enum { COLUMNS = 300, RANKS = 8, COUNT = ST_BATCH_ROWS * COLUMNS };
    static const double scales[] = {1e-310, 1e-60, 1e60, -1e300};
    const st_batch_kernels *kernels = kernels_of(state);
    st_guarded_seal(&input_pages, 0);
    double *elements = st_guarded_place(&input_pages, COUNT * sizeof *elements, 1);
    for (size_t round = 0; round < 2 * sizeof scales / sizeof scales[0]; round++) {
        const st_order order = st_order_of(ST_F64, (int)below(2), ST_NAN_LAST);
        st_batch_history history = {0};
        st_batch job = {&order, elements, COLUMNS, ST_BATCH_ROWS, COLUMNS, 0, RANKS, .history = &history, .room = room_pages.first};
        st_random_fill(&rng, ST_F64, ST_DATA_NAN, elements, COUNT);
        for (size_t i = 0; i < COUNT; i++) elements[i] *= scales[round / 2];
        place_outputs(&job);
        const uint64_t pending = (round % 2 == 0 ? kernels->short_rows : kernels->best_blocks)(&job);
        assert_in_range(__builtin_popcountll(pending), 0, ST_BATCH_ROWS / 8);
        for (size_t r = 0; r < job.rows; r++) assert_true(pending >> r & 1 || is_row_right(&job, r));
    }
}

/* Ties among zeros or infinities are real only if no other number has their word. */
static void test_numbers_beside_zero_and_infinity(void **state) {
    enum { COLUMNS = 16, ROWS = 16 };
    static const double pairs[][2] = {{0.0, 0x1p-149}, {0.0, 0x1p-1043}, {0.0, 1e-50}, {-INFINITY, -1e300}, {-INFINITY, -0x1.fffffep127}};
    for (size_t round = 0; round < 2 * sizeof pairs / sizeof pairs[0]; round++) {
        const st_order order = st_order_of(round % 2 == 0 ? ST_F32 : ST_F64, 1, ST_NAN_GREATEST);
        double doubles[ROWS * COLUMNS];
        float floats[ROWS * COLUMNS];
        int64_t indices[ROWS * 3];
        for (size_t i = 0; i < ROWS * COLUMNS; i++) {
            doubles[i] = i % COLUMNS == 0 ? 0.1 : pairs[round / 2][i % COLUMNS == 9];
            floats[i] = (float)doubles[i];
        }
        st_batch_history history = {0};
        st_batch job = {.order = &order, .row_stride = COLUMNS, .rows = ROWS, .columns = COLUMNS, .hi = 3, .indices_stride = 3};
        job.elements = round % 2 == 0 ? (const void *)floats : doubles;
        job.to = (st_cpu_outputs){NULL, indices, 8};
        job.history = &history;
        job.room = room_pages.first;
        const uint64_t pending = kernels_of(state)->short_rows(&job);
        for (size_t r = 0; r < ROWS; r++) assert_true((pending >> r & 1) || is_row_right(&job, r));
    }
}

static int set_up(void **state) {
    (void)state;
    st_random_seed(&rng, 31415926);
    const size_t bytes = MAX_ELEMENTS * sizeof(uint64_t);
    return st_guarded_open(&input_pages, bytes) | st_guarded_open(&value_pages, bytes) | st_guarded_open(&index_pages, bytes) |
           st_guarded_open(&room_pages, st_batch_bytes(0, ST_SHORT_COLUMNS, ST_SHORT_COLUMNS));
}

static int tear_down(void **state) {
    (void)state;
    st_guarded_close(&input_pages);
    st_guarded_close(&value_pages);
    st_guarded_close(&index_pages);
    st_guarded_close(&room_pages);
    return 0;
}

#define WITH_ISA(test, isa) {#test ", " #isa, test, NULL, NULL, (void *)(intptr_t)(isa)}
#define WITH_EACH_ISA(test) WITH_ISA(test, ST_ISA_SIMD128), WITH_ISA(test, ST_ISA_AVX2), WITH_ISA(test, ST_ISA_AVX512)

int main(void) {
    const struct CMUnitTest tests[] = {WITH_EACH_ISA(test_any_rows), WITH_EACH_ISA(test_numbers_beside_zero_and_infinity),
                                       WITH_EACH_ISA(test_common_rows_are_finished), WITH_EACH_ISA(test_extreme_doubles_are_finished)};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
