/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_one_rank.c - the searches for one rank, and the windows between two ranks, against a plain sort, for every instruction set. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "arranged_rows.h"
#include "base/code_size.h"
#include "base/min_max.h"
#include "cpu/topk/one_rank.h"
#include "guard_pages.h"
#include "random_elements.h"
#include "sanitized.h"
#include "spiraltorch/rank.h"

enum { MAX_LENGTH = 20000, SCRATCH_BYTES = 1 << 20, ROUNDS = 1500 / ST_SLOWER };

static st_guarded input_pages;
static st_guarded value_pages;
static st_guarded index_pages;
static st_guarded scratch_pages;
static st_random rng;
static st_cpu_kernels kernels;
static st_wide sorted[MAX_LENGTH]; /* with the row's mask on each index */

static size_t below(size_t bound) { return (size_t)st_random_below(&rng, bound); }

static int choose_isa(int isa) {
    st_processor processor;
    st_processor_detect(&processor);
    st_cpu_kernels_fill(processor.isas & ((2U << isa) - 1), &kernels);
    return (int)(processor.isas >> isa & 1);
}

static st_cpu_row draw_row(st_dtype dtype, int is_normal) {
    const size_t length = ST_MIN_BYTE_COLUMNS + below((MAX_LENGTH - ST_MIN_BYTE_COLUMNS) >> below(12));
    const size_t size = (size_t)st_dtype_size(dtype);
    void *elements = st_guarded_place(&input_pages, length * size, (int)below(2));
    if (is_normal || below(2) == 0)
        st_random_fill(&rng, dtype, is_normal ? ST_DATA_NORMAL : (st_data)below(ST_DATA_COUNT), elements, length);
    else
        st_random_arrange(&rng, dtype, elements, length);
    st_cpu_row row = {.kernels = &kernels, .elements = elements, .stride = 1, .length = length, .wide = size == 8};
    row.order = st_order_of(dtype, (int)below(2), below(2) == 0 ? ST_NAN_GREATEST : ST_NAN_LAST);
    if (below(3) == 0) {
        row.order = st_order_reversed(row.order);
        row.mask = UINT64_MAX;
    }
    for (size_t i = 0; i < length; i++) sorted[i] = (st_wide){st_cpu_key_at(&row, i), i ^ row.mask};
    st_wide_sort(sorted, length);
    return row;
}

/* A rank of the sorted row that is drawn below `bound`, and often moved to an end of its ties. */
static size_t any_rank(const st_cpu_row *row, size_t bound) {
    const size_t rank = below(bound);
    return st_min(below(2) == 0 ? rank : st_random_edge(&rng, sorted, row->length, rank), row->length - 1);
}

static void test_byte_select(void **state) {
    (void)state;
    for (int isa = ST_ISA_SIMD128; isa <= ST_ISA_AVX512; isa++) {
        size_t missed = 0; /* of normal rows, in their middle half */
        for (int round = 0; choose_isa(isa) && round < ROUNDS; round++) {
            const int is_common = round % 3 == 0;
            const int is_wide_float = ST_SAVES_CODE || below(2) == 0; /* WebAssembly has this search for no other dtype */
            const st_cpu_row row = draw_row((st_dtype)(ST_F32 + below(is_wide_float ? 2 : 12)), is_common);
            const size_t rank = is_common ? row.length / 4 + below(row.length / 2) : any_rank(&row, row.length);
            const size_t bytes = row.length + ST_BYTE_PADDING;
            void *scratch = st_guarded_place(&scratch_pages, bytes, 1);
            const size_t column = st_find_rank_by_bytes(&row, rank, NULL, scratch, bytes);
            if (column != SIZE_MAX) assert_int_equal(column, sorted[rank].index ^ row.mask);
            assert_true(st_guarded_intact(&scratch_pages, scratch, bytes));
            missed += is_common && column == SIZE_MAX;
        }
        assert_in_range(missed, 0, ROUNDS / 3 / 20);
    }
}

/* If the sample misses them, the largest numbers share a byte with the NaNs that follow them. Their keys are padded with NaN's key. */
static void test_outliers_before_nan(void **state) {
    enum { LENGTH = 256, NANS = 16 };
    (void)state;
    float elements[LENGTH];
    st_cpu_row row = {.kernels = &kernels, .elements = elements, .stride = 1, .length = LENGTH};
    row.order = st_order_of(ST_F32, 0, ST_NAN_LAST);
    for (int isa = ST_ISA_SIMD128; isa <= ST_ISA_AVX512; isa++) {
        for (int round = 0; choose_isa(isa) && round < ROUNDS; round++) {
            const size_t outliers = (size_t)1 << below(4);
            for (size_t i = 0; i < LENGTH; i++) elements[i] = (float)below(1000);
            for (size_t i = 0; i < NANS + outliers; i++) elements[below(LENGTH)] = i < NANS ? NAN : 1e6F + (float)below(1000);
            for (size_t i = 0; i < LENGTH; i++) sorted[i] = (st_wide){st_cpu_key_at(&row, i), i};
            st_wide_sort(sorted, LENGTH);
            const size_t rank = LENGTH - 1 - below(NANS + outliers);
            const size_t column = st_find_rank_by_bytes(&row, rank, NULL, scratch_pages.first, SCRATCH_BYTES);
            if (column != SIZE_MAX) assert_int_equal(column, sorted[rank].index);
        }
    }
}

/* Returns whether the window was copied. */
static int check_copy(const st_cpu_row *row, size_t lo, size_t hi) {
    const size_t size = row->order.bits / 8;
    const size_t width = hi - lo;
    const st_cpu_selection selection = {.lo = lo, .hi = hi, .layout = {.bytes = SCRATCH_BYTES}};
    st_cpu_outputs to = {.index_size = below(2) == 0 ? 4 : 8};
    to.values = st_guarded_place(&value_pages, width * size, 1);
    to.indices = st_guarded_place(&index_pages, width * to.index_size, 1);
    const size_t written = st_copy_window(row, &selection, NULL, scratch_pages.first, &to);
    if (written == SIZE_MAX) return 0;
    assert_int_equal(written, width);
    for (size_t j = lo; j < hi; j++) sorted[j] = (st_wide){0, sorted[j].index ^ row->mask};
    st_wide_sort(sorted + lo, width);
    for (size_t j = 0; j < width; j++) {
        const uint64_t column = sorted[lo + j].index;
        assert_memory_equal((char *)to.indices + j * to.index_size, &column, to.index_size);
        assert_memory_equal((char *)to.values + j * size, (const char *)row->elements + column * size, size);
    }
    return 1;
}

static void test_ordered_copy(void **state) {
    static const st_dtype dtypes[] = {ST_F32, ST_F64, ST_I32, ST_U32, ST_I64, ST_U64, ST_F16, ST_BF16, ST_I16, ST_U8};
    (void)state;
    for (int isa = ST_ISA_PORTABLE; isa <= ST_ISA_AVX512; isa++) {
        int left = 0;
        for (int round = 0; choose_isa(isa) && round < ROUNDS; round++) {
            const st_cpu_row row = draw_row(dtypes[below(sizeof dtypes / sizeof dtypes[0])], 0);
            const size_t hi = 1 + any_rank(&row, row.length + row.length / 8);
            left += !check_copy(&row, below(2) * st_min(any_rank(&row, hi), hi - 1), hi);
        }
        assert_in_range(left, 0, ROUNDS / 8); /* an end of the window is NaN */
    }
}

/* Returns whether the window was collected. The room is the least that a layout has. */
static int check_collection(const st_cpu_row *row, size_t lo, size_t hi) {
    const size_t width = hi - lo;
    const size_t block = (size_t)64 << below(9);
    st_cpu_selection selection = {.shape = {.block = block}, .lo = lo, .hi = hi, .layout = {.entries = width + block}};
    selection.layout.bytes = st_max(selection.layout.entries * st_cpu_entry_size(row->wide), row->length + ST_BYTE_PADDING);
    selection.layout.bytes += -selection.layout.bytes % sizeof(st_wide);
    void *entries = st_guarded_place(&scratch_pages, selection.layout.bytes, 1);
    if (!st_collect_window(row, &selection, NULL, entries)) return 0;

    if (row->wide)
        st_wide_sort(entries, width);
    else
        st_narrow_sort(entries, width);
    for (size_t j = 0; j < width; j++) {
        const uint64_t index = row->wide ? ((const st_wide *)entries)[j].index : ((const st_narrow *)entries)[j];
        assert_int_equal((uint32_t)index, (uint32_t)sorted[lo + j].index);
    }
    return 1;
}

static void test_window_between_its_ends(void **state) {
    (void)state;
    for (int isa = ST_ISA_SIMD128; isa <= ST_ISA_AVX512; isa++) {
        int missed = 0; /* of normal rows */
        for (int round = 0; choose_isa(isa) && round < ROUNDS / 2; round++) {
            const int is_common = round % 3 == 0;
            const st_cpu_row row = draw_row((st_dtype)(ST_F32 + below(ST_SAVES_CODE ? 2 : 12)), is_common);
            const size_t hi = is_common ? row.length / 2 + below(row.length / 6) + 1 : 1 + any_rank(&row, row.length);
            const size_t lo = is_common ? row.length / 2 - below(row.length / 6) : st_min(any_rank(&row, hi), hi - 1);
            missed += !check_collection(&row, lo, hi) && is_common;
        }
        assert_in_range(missed, 0, ROUNDS / 6 / 8);
    }
}

/* Finds rank 0 in the first column and any other in the last, as if another thread changed the row after each search. */
static size_t find_stale_column(const st_collection *job, size_t rank, const void *next, void *room) {
    (void)next;
    (void)room;
    return rank == 0 ? 0 : job->count - 1;
}

/* All of a rising row lies between such ends, and nothing of a falling one. */
static void test_window_between_stale_ends(void **state) {
    (void)state;
    enum { LENGTH = 1000, WIDTH = 10, BLOCK = 64 };
    float rising[LENGTH];
    for (int i = 0; i < LENGTH; i++) rising[i] = (float)i;
    choose_isa(ST_ISA_AVX512);
    kernels.rank_by_bytes = find_stale_column;

    /* That search needs no room, so the guard page can follow the entries. */
    const st_cpu_layout layout = {.entries = WIDTH + BLOCK, .bytes = SCRATCH_BYTES};
    const st_cpu_selection selection = {.shape = {.block = BLOCK}, .hi = WIDTH, .layout = layout};
    void *entries = st_guarded_place(&scratch_pages, layout.entries * sizeof(st_narrow), 1);
    for (int descending = 0; descending < 2; descending++) {
        st_cpu_row row = {.kernels = &kernels, .elements = rising, .stride = 1, .length = LENGTH};
        row.order = st_order_of(ST_F32, descending, ST_NAN_GREATEST);
        assert_false(st_collect_window(&row, &selection, NULL, entries));
    }
}

static int set_up(void **state) {
    (void)state;
    st_random_seed(&rng, 27182818);
    const size_t bytes = MAX_LENGTH * sizeof(uint64_t);
    return st_guarded_open(&input_pages, bytes) | st_guarded_open(&value_pages, bytes) | st_guarded_open(&index_pages, bytes) |
           st_guarded_open(&scratch_pages, SCRATCH_BYTES);
}

static int tear_down(void **state) {
    (void)state;
    st_guarded_close(&input_pages);
    st_guarded_close(&value_pages);
    st_guarded_close(&index_pages);
    st_guarded_close(&scratch_pages);
    return 0;
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_byte_select), cmocka_unit_test(test_outliers_before_nan),
                                       cmocka_unit_test(test_ordered_copy), cmocka_unit_test(test_window_between_its_ends),
                                       cmocka_unit_test(test_window_between_stale_ends)};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
