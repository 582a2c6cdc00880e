/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_key_ranges.c - wide entries are distributed to their key ranges. Where that fails, each range collects its own. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cpu/topk/key_ranges.h"
#include "guard_pages.h"
#include "random_elements.h"
#include "spiraltorch/rank.h"

/* These give four ranges, of which only two could afford to read the whole row. The sample has one of every STEP elements. */
enum { LENGTH = 1 << 18, K = LENGTH / 16, WORKERS = 4, STEP = 32 };

static uint64_t elements[LENGTH];
static st_wide expected[LENGTH];
static st_cpu_kernels kernels;

static void fill(uint64_t distinct) {
    st_processor processor;
    st_random random;
    st_processor_detect(&processor);
    st_cpu_kernels_fill(processor.isas, &kernels);
    st_random_seed(&random, 1);
    for (size_t i = 0; i < LENGTH; i++) elements[i] = LENGTH + st_random_below(&random, distinct);
}

static st_cpu_row row_of(const st_cpu_kernels *table) {
    return (st_cpu_row){table, st_order_of(ST_U64, 0, ST_NAN_GREATEST), elements, .stride = 1, .length = LENGTH, .wide = 1};
}

/* Opens the pages, and returns the scratch memory, with which they end. */
static void *find_ranges(const st_cpu_row *row, st_guarded *pages, st_key_ranges *ranges) {
    const size_t bytes = st_key_ranges_bytes(1, K, WORKERS);
    assert_int_equal(st_guarded_open(pages, bytes), 0);
    void *scratch = st_guarded_place(pages, bytes, 1);
    assert_true(st_key_ranges_find(row, K, NULL, WORKERS, scratch, ranges));
    assert_int_equal(ranges->count, WORKERS);
    return scratch;
}

static void check_ranges(const st_cpu_kernels *table, int is_distributed) {
    const st_cpu_row row = row_of(table);
    st_guarded pages;
    st_key_ranges ranges;
    void *scratch = find_ranges(&row, &pages, &ranges);
    assert_int_equal(ranges.held[0] > 0, is_distributed);

    for (size_t i = 0; i < LENGTH; i++) expected[i] = (st_wide){elements[i], i};
    st_wide_select(expected, LENGTH, K);
    st_wide_sort(expected, K);
    size_t done = 0;
    for (int i = 0; i < ranges.count; i++) {
        void *window;
        const size_t count = st_key_ranges_sort(&ranges, i, scratch, &window);
        for (size_t j = 0; j < count; j++) assert_int_equal(((const st_wide *)window)[j].index, expected[done++].index);
    }
    assert_int_equal(done, K);
    assert_true(st_guarded_intact(&pages, scratch, st_key_ranges_bytes(1, K, WORKERS)));
    st_guarded_close(&pages);
}

static void test_shuffled_row(void **state) {
    (void)state;
    fill(LENGTH);
    check_ranges(&kernels, 1);
}

static void test_more_ties_than_the_scratch_holds(void **state) {
    (void)state;
    fill(2);
    check_ranges(&kernels, 0);
}

static void test_sample_of_the_least_elements(void **state) {
    (void)state;
    fill(LENGTH);
    for (size_t first = 0; first < LENGTH; first += STEP) elements[st_cpu_sampled(first, STEP)] = first;
    check_ranges(&kernels, 0);
}

static size_t collected_columns;

/* Reverses the row after the first pass. The ranges keep their sizes, and each stripe's share of them changes. */
static size_t collect_and_reverse(st_collection *job, void *out) {
    const size_t found = kernels.collect(job, out);
    collected_columns += job->count;
    for (size_t i = 0; collected_columns == LENGTH && i < LENGTH / 2; i++) {
        const uint64_t held = elements[i];
        elements[i] = elements[LENGTH - 1 - i];
        elements[LENGTH - 1 - i] = held;
    }
    return found;
}

static void test_row_that_changes_between_the_passes(void **state) {
    (void)state;
    fill(LENGTH);
    st_cpu_kernels reversing = kernels;
    reversing.collect = collect_and_reverse;
    check_ranges(&reversing, 0);
}

/* After the first pass, all elements move into the first range, which has no room for them. */
static size_t collect_and_clear(st_collection *job, void *out) {
    const size_t found = kernels.collect(job, out);
    collected_columns += job->count;
    for (size_t i = 0; collected_columns == LENGTH && i < LENGTH; i++) elements[i] = 0;
    return found;
}

static void test_row_that_outgrows_its_ranges(void **state) {
    (void)state;
    fill(LENGTH);
    st_cpu_kernels clearing = kernels;
    clearing.collect = collect_and_clear;
    collected_columns = 0;
    st_guarded pages;
    st_key_ranges ranges;
    const st_cpu_row row = row_of(&clearing);
    find_ranges(&row, &pages, &ranges);
    assert_int_equal(ranges.held[0], 0);
    st_guarded_close(&pages);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_shuffled_row), cmocka_unit_test(test_more_ties_than_the_scratch_holds),
                                       cmocka_unit_test(test_sample_of_the_least_elements),
                                       cmocka_unit_test(test_row_that_changes_between_the_passes),
                                       cmocka_unit_test(test_row_that_outgrows_its_ranges)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
