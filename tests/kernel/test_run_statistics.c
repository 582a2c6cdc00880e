/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_run_statistics.c - values at many ranks on the CPU against whole rows sorted by the reference; and keys that defeat samples. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/fail.h"
#include "base/memory.h"
#include "base/pool.h"
#include "cpu/run.h"
#include "guard_pages.h"
#include "random_elements.h"
#include "rank/reference.h"
#include "sanitized.h"

enum { MOST_ROWS = 5, MOST_COLS = 6000, MOST_RANKS = 40, MOST_THREADS = 4, LONG_ROW = 100000 };

static st_guarded input_pages, values_pages, ranks_pages;
static st_random rng;
static st_processor processor;
static st_host host;
static st_pool *pool;
static uint64_t sorted[MOST_ROWS * MOST_COLS];

struct scene {
    st_order_statistics_request request;
    st_data data;
    st_isa isa;
    const char *input;
    int64_t *ranks;
};

static void complain(const struct scene *scene, const char *what) {
    const st_order_statistics_request *request = &scene->request;
    print_message("%s: %s %s %s, %lld x %lld, strides %lld %lld, %lld ranks, stride %lld, threads %d, NaN rule %d\n", what,
                  st_isa_name(scene->isa), st_dtype_name(request->dtype), st_data_name(scene->data), (long long)request->rows,
                  (long long)request->cols, (long long)request->row_stride, (long long)request->col_stride, (long long)request->count,
                  (long long)request->ranks_stride, request->threads, request->nan_rule);
    fail();
}

static void fill_ranks(const st_order_statistics_request *request, int64_t *ranks) {
    for (int64_t row = 0; row < (request->ranks_stride == 0 ? 1 : request->rows); row++) {
        int64_t *own = ranks + row * request->ranks_stride;
        for (int64_t i = 0; i < request->count; i++) {
            int64_t rank = st_random_between(&rng, 0, request->cols - 1), at = i;
            for (; at > 0 && own[at - 1] > rank; at--) own[at] = own[at - 1];
            own[at] = rank;
        }
    }
}

static void open_scene(struct scene *scene) {
    static const int64_t strides[] = {1, 1, 1, 2, -1, 0};
    st_order_statistics_request *request = &scene->request;
    st_order_statistics_request_init(request, st_random_between(&rng, 1, MOST_ROWS),
                                     st_random_between(&rng, 1, st_random_chance(&rng, 1, 4) ? MOST_COLS : 300),
                                     st_random_between(&rng, 1, MOST_RANKS));
    request->dtype = (st_dtype)st_random_between(&rng, ST_F32, ST_U64);
    request->nan_rule = (int32_t)st_random_between(&rng, ST_NAN_GREATEST, ST_NAN_ERROR);
    request->threads = (int32_t)st_random_between(&rng, 1, MOST_THREADS);
    request->col_stride = strides[st_random_below(&rng, sizeof strides / sizeof strides[0])];
    request->row_stride = st_random_chance(&rng, 1, 4) ? st_random_between(&rng, 0, 1) : 2 * request->cols;
    request->ranks_stride = st_random_chance(&rng, 1, 2) ? 0 : request->count + st_random_between(&rng, 0, 2);
    const size_t size = (size_t)st_dtype_size(request->dtype);
    const int64_t reach = (request->cols - 1) * request->col_stride, lowest = reach < 0 ? reach : 0;
    const int64_t elements = (reach > 0 ? reach : 0) + (request->rows - 1) * request->row_stride - lowest + 1;
    scene->data = (st_data)st_random_below(&rng, ST_DATA_COUNT);
    char *place = st_guarded_place(&input_pages, (size_t)elements * size, st_random_chance(&rng, 1, 2));
    st_random_fill(&rng, request->dtype, scene->data, place, (size_t)elements);
    scene->input = place - lowest * (int64_t)size;
    scene->ranks = st_guarded_place(&ranks_pages, (size_t)((request->rows - 1) * request->ranks_stride + request->count) * 8, 1);
    fill_ranks(request, scene->ranks);
}

static st_status sort_rows(const struct scene *scene) {
    const st_order_statistics_request *request = &scene->request;
    st_rank_request whole;
    st_rank_request_init(&whole, ST_WINDOW, request->rows, request->cols, request->cols);
    whole.dtype = request->dtype;
    whole.nan_rule = request->nan_rule;
    whole.outputs = ST_OUT_VALUES;
    whole.row_stride = request->row_stride;
    whole.col_stride = request->col_stride;
    const st_rank_buffers buffers = {.struct_size = sizeof buffers,
                                     .input = scene->input,
                                     .row_list_count = request->rows,
                                     .values = sorted,
                                     .values_stride = request->cols};
    return st_reference_rank(&host, &whole, &buffers);
}

/* Compares with the rows that sort_rows left, and with its status and message. */
static void check(const struct scene *scene, st_status expected, const char *expected_message) {
    const st_order_statistics_request *request = &scene->request;
    const st_backend_services services = {sizeof services, &host, pool, request->threads};
    const size_t size = (size_t)st_dtype_size(request->dtype), bytes = (size_t)(request->rows * request->count) * size;
    const uint32_t isas = processor.isas & ((2u << scene->isa) - 1);
    const st_pickers pickers = st_pickers_of(isas);
    st_cpu_kernels table;
    st_cpu_kernels_fill(isas, &table);
    char *values = memset(st_guarded_place(&values_pages, bytes, 1), 0xa5, bytes);
    if (st_cpu_run_statistics(&table, &pickers, request, ST_ALL_ROWS, scene->input, scene->ranks, values, &services) != expected)
        complain(scene, "status");
    if (!st_guarded_intact(&values_pages, values, bytes)) complain(scene, "values overrun");
    if (expected != ST_OK) {
        if (strcmp(st_last_message(), expected_message) != 0) complain(scene, st_last_message());
        return;
    }
    for (int64_t row = 0; row < request->rows; row++)
        for (int64_t i = 0; i < request->count; i++) {
            const char *right = (const char *)sorted + (size_t)(row * request->cols + scene->ranks[row * request->ranks_stride + i]) * size;
            if (memcmp(values + (size_t)(row * request->count + i) * size, right, size) != 0) complain(scene, "values");
        }
}

static void need_isa(st_isa isa) {
    if (processor.isas & (1u << isa)) return;
    print_message("skipped: this CPU, or this build, has no %s\n", st_isa_name(isa));
    skip();
}

/* The reference takes most of the time, so all instruction sets share it. */
static void test_random_rows(void **state) {
    (void)state;
    for (int round = 0; round < 1500 / ST_SLOWER; round++) {
        struct scene scene;
        char message[ST_MESSAGE_BYTES];
        open_scene(&scene);
        const st_status expected = sort_rows(&scene);
        st_message_copy(message);
        for (scene.isa = ST_ISA_PORTABLE; scene.isa <= ST_ISA_AVX512; scene.isa++)
            if (processor.isas >> scene.isa & 1) check(&scene, expected, message);
    }
}

/* ---- long rows ----------------------------------------------------------------------------------------------------------- */

static int64_t sorted_samples; /* how often a sample was sorted */

static void sort_and_count(st_narrow *keys, size_t count) {
    sorted_samples += count == 256;
    st_narrow_sort(keys, count);
}

/* All samples say that the least key is all there is. */
static void mislead(st_narrow *keys, size_t count) {
    sort_and_count(keys, count);
    for (size_t i = 0; i < count && count == 256; i++) keys[i] = keys[0];
}

static void pick_and_check(const st_pickers *pickers, st_data data, void (*sort)(st_narrow *keys, size_t count)) {
    static uint32_t row[LONG_ROW], narrow[LONG_ROW];
    static uint64_t wide[LONG_ROW], right[LONG_ROW];
    int64_t ranks[199];
    uint64_t found[199];
    const st_picks picks = {ranks, 199, sort};
    st_random_fill(&rng, ST_U32, data, row, LONG_ROW);
    for (int64_t i = 0; i < LONG_ROW; i++) right[i] = wide[i] = narrow[i] = row[i];
    for (int64_t i = 0; i < 199; i++) ranks[i] = (i + 1) * LONG_ROW / 200 - i % 2;
    st_narrow_sort(right, LONG_ROW);
    sorted_samples = 0;
    pickers->of_32(narrow, LONG_ROW, &picks, found);
    for (int i = 0; i < 199; i++) assert_int_equal(found[i], right[ranks[i]]);
    pickers->of_64(wide, LONG_ROW, &picks, found);
    for (int i = 0; i < 199; i++) assert_int_equal(found[i], right[ranks[i]]);
}

static void test_long_rows(void **state) {
    const st_isa isa = (st_isa)(intptr_t)*state;
    need_isa(isa);
    const st_pickers pickers = st_pickers_of(processor.isas & ((2u << isa) - 1));
    for (int data = 0; data < ST_DATA_COUNT; data++) {
        pick_and_check(&pickers, (st_data)data, sort_and_count);
        assert_in_range(sorted_samples, 2, 20); /* few, for each serves many divisions */
    }
}

/* Where samples are of no use, their number stays bounded, and keys are halved by their bits. */
static void test_samples_that_mislead(void **state) {
    const st_isa isa = (st_isa)(intptr_t)*state;
    need_isa(isa);
    const st_pickers pickers = st_pickers_of(processor.isas & ((2u << isa) - 1));
    for (int data = 0; data < ST_DATA_COUNT; data++) {
        pick_and_check(&pickers, (st_data)data, mislead);
        assert_in_range(sorted_samples, 2, 2 * 42); /* 8 and twice the logarithm of the row, for either width */
    }
}

static int open_all(void **state) {
    (void)state;
    st_random_seed(&rng, 71);
    if (st_host_resolve(NULL, &host) != ST_OK || st_pool_create(&host, MOST_THREADS, &pool) != ST_OK) return -1;
    st_processor_detect(&processor);
    return st_guarded_open(&input_pages, (size_t)MOST_ROWS * 4 * MOST_COLS * 8) +
           st_guarded_open(&values_pages, (size_t)MOST_ROWS * MOST_RANKS * 8) +
           st_guarded_open(&ranks_pages, (size_t)MOST_ROWS * (MOST_RANKS + 2) * 8);
}

static int close_all(void **state) {
    (void)state;
    st_pool_destroy(pool);
    st_guarded_close(&input_pages);
    st_guarded_close(&values_pages);
    st_guarded_close(&ranks_pages);
    return 0;
}

#define FOR_ISA(test, isa) {#test " " #isa, test, NULL, NULL, (void *)(intptr_t)(isa)}
#define FOR_ALL(test)                                                                                                                      \
    FOR_ISA(test, ST_ISA_PORTABLE), FOR_ISA(test, ST_ISA_SIMD128), FOR_ISA(test, ST_ISA_AVX2), FOR_ISA(test, ST_ISA_AVX512)

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_random_rows), FOR_ALL(test_long_rows), FOR_ALL(test_samples_that_mislead)};
    return cmocka_run_group_tests(tests, open_all, close_all);
}
