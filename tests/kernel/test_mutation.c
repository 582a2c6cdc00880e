/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_mutation.c - input that another thread rewrites during the call: any result is allowed, but every write stays in
 * bounds, every index is a column or the filler, and the call returns.
 */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/memory.h"
#include "base/pool.h"
#include "cpu/run.h"
#include "cpu/topk/row_history.h"
#include "cpu/select.h"
#include "deadline.h"
#include "guard_pages.h"
#include "random_elements.h"
#include "sanitized.h"
#include "spiraltorch/columns.h"

enum {
    MOST_ELEMENTS = 6000,
    ROUNDS = 300,
    FAMILIES = ST_CPU_RADIX + 1,
    MOST_THREADS = 3,
    BAND_ROWS = 4,
    BAND_COLS = 200
};

static st_guarded input_pages, scratch_pages, values_pages, indices_pages;
static st_random rng;
static st_processor processor;
static st_host host;
static st_pool *pool;
static const int32_t homes[FAMILIES][2] = {[ST_CPU_FILTER] = {ST_MK_SHARED, ST_MKD_FILTER},
                                           [ST_CPU_LANES] = {ST_MK_WARP, ST_MKD_AUTO},
                                           [ST_CPU_HEAP] = {ST_MK_SHARED, ST_MKD_HEAP},
                                           [ST_CPU_BITONIC] = {ST_MK_BITONIC, ST_MKD_BITONIC},
                                           [ST_CPU_RADIX] = {ST_MK_RADIX, ST_MKD_AUTO}};

/* The thread that scribbles: it flips between rows that make bounds jump (all low, all high) and random bits. */
struct scribbler {
    pthread_t thread;
    volatile unsigned char *bytes;
    size_t count;
    _Atomic int stop;
    _Atomic uint64_t passes;
};

static void *scribble(void *argument) {
    struct scribbler *scribbler = argument;
    st_random random;
    st_random_seed(&random, 99);
    while (!atomic_load(&scribbler->stop)) {
        const uint64_t style = st_random_below(&random, 4);
        for (size_t i = 0; i < scribbler->count; i++)
            scribbler->bytes[i] = style == 0   ? 0x00
                                  : style == 1 ? 0xff
                                  : style == 2 ? 0x7f
                                               : (unsigned char)st_random_next(&random);
        atomic_fetch_add(&scribbler->passes, 1);
    }
    return NULL;
}

static void start(struct scribbler *scribbler, void *bytes, size_t count) {
    scribbler->bytes = bytes;
    scribbler->count = count;
    atomic_store(&scribbler->stop, 0);
    atomic_store(&scribbler->passes, 0);
    assert_int_equal(pthread_create(&scribbler->thread, NULL, scribble, scribbler), 0);
}

/* The input did change while calls ran, or the test has shown nothing. */
static void stop(struct scribbler *scribbler) {
    ST_WAIT_UNTIL(atomic_load(&scribbler->passes) >= 2, continue);
    atomic_store(&scribbler->stop, 1);
    pthread_join(scribbler->thread, NULL);
}

static void skip_where_races_are_errors(void) {
#if defined(__SANITIZE_THREAD__)
    print_message("skipped: the race that this test makes is what the thread sanitizer reports\n");
    skip();
#endif
}

static void check_select(const st_cpu_kernels *table, st_cpu_family family, st_dtype dtype, char *input) {
    const size_t size = (size_t)st_dtype_size(dtype);
    const size_t length = 1 + st_random_below(&rng, MOST_ELEMENTS), most = length < 64 ? length : 64;
    const size_t hi = 1 + st_random_below(&rng, st_random_chance(&rng, 1, 4) ? 1 : most); /* one has a kernel of its own */
    const size_t lo = st_random_below(&rng, hi);
    const st_cpu_shape shape = {family, (size_t)64 << st_random_below(&rng, 3), 1 + st_random_below(&rng, 3)};
    const st_cpu_row row = {.kernels = table,
                            .order = st_order_of(dtype, st_random_chance(&rng, 1, 2), ST_NAN_GREATEST),
                            .elements = input + (MOST_ELEMENTS * 8 - length * size), /* ends at the guard page */
                            .stride = 1,
                            .length = length,
                            .mask = st_random_chance(&rng, 1, 2) ? UINT64_MAX : 0,
                            .wide = size == 8 || st_random_chance(&rng, 1, 2)};
    const size_t bytes = st_cpu_select_bytes(&shape, row.wide, length, hi);
    assert_true(bytes <= scratch_pages.size - 16);
    char *scratch = st_guarded_place(&scratch_pages, (bytes + 15) / 16 * 16, st_random_chance(&rng, 1, 2));
    void *window = NULL;
    const st_cpu_selection selection = st_cpu_prepare(&row, &shape, lo, hi);
    st_row_history history = {0};
    const size_t count = st_cpu_select(&row, &selection, st_random_chance(&rng, 1, 2) ? &history : NULL, scratch, &window);
    assert_true(count <= hi - lo);
    assert_true(st_guarded_intact(&scratch_pages, scratch, bytes));
    if (count == 0) return;
    const size_t entry = row.wide ? sizeof(st_wide) : sizeof(st_narrow);
    assert_true((char *)window >= scratch && (char *)window + count * entry <= scratch + bytes);
    const uint64_t *columns = st_cpu_columns(&row, window, count, st_random_chance(&rng, 1, 2));
    for (size_t i = 0; i < count; i++) assert_true(columns[i] < length);
    assert_true(st_guarded_intact(&scratch_pages, scratch, bytes));
}

static void test_select(void **state) {
    (void)state;
    skip_where_races_are_errors();
    struct scribbler scribbler;
    char *input = st_guarded_place(&input_pages, MOST_ELEMENTS * 8, 1);
    start(&scribbler, input, MOST_ELEMENTS * 8);
    for (int isa = 0; isa <= ST_ISA_AVX512; isa++) {
        st_cpu_kernels table;
        if (!(processor.isas & (1u << isa))) continue;
        st_cpu_kernels_fill(processor.isas & ((2u << isa) - 1), &table);
        for (int family = 0; family < FAMILIES; family++)
            for (int round = 0; round < ROUNDS; round++)
                check_select(&table, (st_cpu_family)family, (st_dtype)(ST_F32 + st_random_below(&rng, 12)), input);
    }
    stop(&scribbler);
}

static void check_run(const st_cpu_kernels *table, st_cpu_family family, char *input) {
    const st_dtype dtype = (st_dtype)(ST_F32 + st_random_below(&rng, 12));
    const int64_t cols = st_random_between(&rng, 1, st_random_chance(&rng, 1, 2) ? ST_SHORT_COLUMNS / 2 : MOST_ELEMENTS),
                  k = st_random_between(&rng, 1, cols < 50 || st_random_chance(&rng, 1, 4) ? cols : 50);
    const int64_t rows = st_random_chance(&rng, 1, 2) ? 1 : st_random_between(&rng, 1, MOST_ELEMENTS / cols); /* several make a batch */
    const size_t written = (size_t)(rows * k);
    const size_t size = (size_t)st_dtype_size(dtype);
    const st_rank_request request = {.struct_size = sizeof request,
                                     .kind = (int32_t)st_random_between(&rng, ST_TOPK, ST_BOTTOMK),
                                     .dtype = dtype,
                                     .index_dtype = ST_I64,
                                     .nan_rule = (int32_t)st_random_below(&rng, 3),
                                     .order = (int32_t)st_random_below(&rng, 2),
                                     .outputs = ST_OUT_VALUES | ST_OUT_INDICES,
                                     .threads = (int32_t)st_random_between(&rng, 1, MOST_THREADS),
                                     .rows = rows,
                                     .cols = cols,
                                     .k = k,
                                     .row_stride = cols,
                                     .col_stride = 1};
    const st_choice choice = {.mk = homes[family][0],
                              .mkd = homes[family][1],
                              .use_2ce = (int32_t)st_random_below(&rng, 2),
                              .wg = 3,
                              .kl = 2,
                              .tile = 256,
                              .ctile = 128};
    const uint64_t bytes = st_cpu_run_bytes(&request, &choice);
    assert_true(bytes <= scratch_pages.size);
    const st_rank_buffers buffers = {.struct_size = sizeof buffers,
                                     .input = input + (MOST_ELEMENTS * 8 - (size_t)(rows * cols) * size),
                                     .row_list_count = rows,
                                     .lengths = st_random_chance(&rng, 1, 8) ? (const void *)input : NULL, /* they change too */
                                     .values = st_guarded_place(&values_pages, written * size, 1),
                                     .values_stride = k,
                                     .indices = st_guarded_place(&indices_pages, written * 8, 1),
                                     .indices_stride = k,
                                     .workspace = st_guarded_place(&scratch_pages, (size_t)bytes, 1),
                                     .workspace_size = bytes};
    const st_backend_services services = {sizeof services, &host, pool, request.threads};
    assert_int_equal(st_cpu_run(table, &request, &choice, &buffers, &services), ST_OK);
    assert_true(st_guarded_intact(&values_pages, buffers.values, written * size));
    assert_true(st_guarded_intact(&indices_pages, buffers.indices, written * 8));
    assert_true(st_guarded_intact(&scratch_pages, buffers.workspace, (size_t)bytes));
    const int64_t *indices = buffers.indices;
    for (size_t i = 0; i < written; i++) assert_true(indices[i] >= -1 && indices[i] < cols);
}

static void test_run(void **state) {
    (void)state;
    skip_where_races_are_errors();
    struct scribbler scribbler;
    char *input = st_guarded_place(&input_pages, MOST_ELEMENTS * 8, 1);
    start(&scribbler, input, MOST_ELEMENTS * 8);
    for (int isa = 0; isa <= ST_ISA_AVX512; isa++) {
        st_cpu_kernels table;
        if (!(processor.isas & (1u << isa))) continue;
        st_cpu_kernels_fill(processor.isas & ((2u << isa) - 1), &table);
        for (int family = 0; family < FAMILIES; family++)
            for (int round = 0; round < ROUNDS; round++) check_run(&table, (st_cpu_family)family, input);
    }
    stop(&scribbler);
}

static void test_band(void **state) {
    (void)state;
    skip_where_races_are_errors();
    struct scribbler scribbler;
    char *input = st_guarded_place(&input_pages, MOST_ELEMENTS * 8, 1);
    st_cpu_kernels table;
    st_cpu_kernels_fill(processor.isas, &table);
    /* Little input, rewritten within microseconds, so that it changes between the counting of a row and its copying. */
    start(&scribbler, input, BAND_COLS * BAND_ROWS * 8);
    for (int round = 0; round < ROUNDS * 60; round++) {
        const st_dtype dtype = (st_dtype)(ST_F32 + st_random_below(&rng, 12));
        const int64_t cols = st_random_between(&rng, 1, BAND_COLS),
                      capacity = st_random_between(&rng, 0, cols * BAND_ROWS);
        const size_t size = (size_t)st_dtype_size(dtype);
        int64_t counts[BAND_ROWS];
        uint64_t lower = 0, upper = 0;
        memset(&upper, 0x70, size);
        const st_band_request request = {sizeof request, dtype, ST_I64, MOST_THREADS, BAND_ROWS,
                                         cols,           cols,  1,      &lower,       &upper, NULL, 0};
        const st_band_buffers buffers = {sizeof buffers,
                                         input,
                                         counts,
                                         st_guarded_place(&values_pages, (size_t)capacity * size, 1),
                                         st_guarded_place(&indices_pages, (size_t)capacity * 8, 1),
                                         capacity};
        const st_backend_services services = {sizeof services, &host, pool, MOST_THREADS};
        const st_status status = st_cpu_run_band(&table, &request, &buffers, &services);
        int64_t total = 0;
        for (int row = 0; row < BAND_ROWS; row++) {
            assert_true(counts[row] >= 0 && counts[row] <= cols);
            total += counts[row];
        }
        assert_int_equal(status, total > capacity ? ST_E_CAPACITY : ST_OK);
        const size_t written = status == ST_OK ? (size_t)total : 0;
        assert_true(st_guarded_intact(&values_pages, buffers.values, written * size));
        assert_true(st_guarded_intact(&indices_pages, buffers.indices, written * 8));
    }
    stop(&scribbler);
}

static void check_column(const st_chunk *chunk) {
    static const double q[] = {0.5, 0.9, 0.95, 0, 0.1, 0.2, 0.3, 0.4, 0.7, 1};
    double quantiles[sizeof q / sizeof *q];
    st_quantile_request request;
    st_quantile_request_init(&request, 1, 0, st_random_between(&rng, 1, sizeof q / sizeof *q));
    request.dtype = (st_dtype)(ST_F32 + st_random_below(&rng, 12));
    request.nan = ST_QUANTILE_NAN_OMITTED;
    assert_int_equal(st_column_quantiles(NULL, &request, chunk, 1, q, ST_F64, quantiles, NULL), ST_OK);

    const size_t k = 1 + st_random_below(&rng, st_random_chance(&rng, 1, 2) ? 50 : MOST_ELEMENTS);
    const size_t size = (size_t)st_dtype_size(request.dtype);
    st_rank_request topk;
    st_rank_request_init(&topk, ST_TOPK, 1, 0, (int64_t)k);
    topk.dtype = request.dtype;
    topk.nan_rule = (int32_t)st_random_below(&rng, 3);
    topk.order = (int32_t)st_random_below(&rng, 2);
    void *values = st_guarded_place(&values_pages, k * size, 1);
    int64_t *indices = st_guarded_place(&indices_pages, k * 8, 1);
    const st_status status = st_column_topk(NULL, &topk, chunk, 1, values, indices, st_guarded_place(&input_pages, k, 1));
    assert_true(status == ST_OK || status == ST_E_STATE);
    assert_true(st_guarded_intact(&values_pages, values, k * size) && st_guarded_intact(&indices_pages, indices, k * 8));
    for (size_t i = 0; i < k && status == ST_OK; i++) assert_true(indices[i] >= 0 && indices[i] < chunk->length);
}

/* The bitmap lies among the elements, so it changes too. */
static void test_column(void **state) {
    enum { LONG = 40000, BYTES = LONG * 8 };
    (void)state;
    skip_where_races_are_errors();
    struct scribbler scribbler;
    uint8_t *input = st_guarded_place(&scratch_pages, BYTES, 1);
    start(&scribbler, input, BYTES);
    for (int round = 0; round < ROUNDS * 4; round++) {
        const int64_t rows = round % 2 ? LONG : MOST_ELEMENTS;
        check_column(&(st_chunk){input, rows, 1, input + BYTES - rows / 8, 0});
    }
    stop(&scribbler);
}

static int set_up(void **state) {
    (void)state;
    st_processor_detect(&processor);
    st_random_seed(&rng, 31337);
    if (st_host_resolve(NULL, &host) != ST_OK || st_pool_create(&host, MOST_THREADS, &pool) != ST_OK) return -1;
    if (st_guarded_open(&input_pages, MOST_ELEMENTS * 8) != 0 || st_guarded_open(&scratch_pages, (size_t)2 << 20) != 0)
        return -1;
    if (st_guarded_open(&values_pages, MOST_ELEMENTS * 8) != 0) return -1;
    return st_guarded_open(&indices_pages, MOST_ELEMENTS * 8);
}

static int tear_down(void **state) {
    (void)state;
    st_pool_destroy(pool);
    st_guarded_close(&input_pages);
    st_guarded_close(&scratch_pages);
    st_guarded_close(&values_pages);
    st_guarded_close(&indices_pages);
    return 0;
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_select), cmocka_unit_test(test_run),
                                       cmocka_unit_test(test_band), cmocka_unit_test(test_column)};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
