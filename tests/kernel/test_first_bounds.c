/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_first_bounds.c - what the first bound of a row lets through, whatever order its elements are in, and where many are equal: how
 * many elements the selection searches, and how many it collects, is counted by kernels that stand before those of the table.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cpu/select.h"
#include "random_elements.h"
#include "spiraltorch/rank.h"

enum { LENGTH = 300007 }; /* no multiple of any step */

/* Orders in which elements stand that a shuffled row's sample tells little about. */
enum arrangement { SHUFFLED, RISING, FALLING, SAWTOOTH, SLOW_TEETH, NEARLY_RISING, WAVES, RUNS, ARRANGEMENTS };
static const char *const names[] = {"shuffled", "rising", "falling", "sawtooth", "slow teeth", "nearly rising", "waves", "runs"};

static st_random rng;
static st_cpu_kernels table;
static const st_cpu_kernels *counted;
static size_t searched, collected;

static size_t collect_and_count(st_collection *job, void *out) {
    const size_t found = counted->collect(job, out);
    searched += job->count;
    collected += found;
    return found;
}

/* A number for column i that is different in every column, or nearly so. */
static uint64_t place_of(enum arrangement arrangement, size_t i) {
    const uint64_t noise = st_random_below(&rng, 1000), column = i;
    switch (arrangement) {
        case RISING: return column * 1000 + noise;
        case FALLING: return (LENGTH - column) * 1000 + noise;
        case SAWTOOTH: return column % 4096 * 70000 + noise;
        case SLOW_TEETH: return column % (LENGTH / 16) * 16000 + noise;
        case NEARLY_RISING: return column * 1000 + noise * 300;
        case WAVES: return (column / 5000 % 2 ? 5000 - column % 5000 : column % 5000) * 50000 + noise;
        case RUNS: return (column / 200 * 7919 % 1500) * 200000 + noise;
        default: return st_random_below(&rng, 300000000);
    }
}

static void *arrange(st_dtype dtype, enum arrangement arrangement) {
    const size_t size = (size_t)st_dtype_size(dtype);
    char *elements = malloc(LENGTH * size);
    assert_non_null(elements);
    for (size_t i = 0; i < LENGTH; i++) {
        const uint64_t place = place_of(arrangement, i);
        const int64_t wide = (int64_t)place;
        const int32_t word = (int32_t)place;
        const double number = (double)place;
        const float single = (float)place;
        memcpy(elements + i * size,
               dtype == ST_I64   ? (const void *)&wide
               : dtype == ST_I32 ? (const void *)&word
               : dtype == ST_F64 ? (const void *)&number
                                 : &single,
               size);
    }
    return elements;
}

/* Selects the first hi of a row, counting. */
static void select_first(st_dtype dtype, const void *elements, size_t length, int descending, size_t hi) {
    const size_t size = (size_t)st_dtype_size(dtype);
    st_cpu_kernels kernels = table;
    const st_cpu_kernels plain = kernels;
    counted = &plain;
    kernels.collect = collect_and_count;
    const st_cpu_row row = {.kernels = &kernels,
                            .order = st_order_of(dtype, descending, ST_NAN_GREATEST),
                            .elements = elements,
                            .stride = 1,
                            .length = length,
                            .wide = size == 8,
                            .ascending = 1};
    const st_cpu_shape shape = {ST_CPU_LANES, 65536, 1};
    const st_cpu_selection selection = st_cpu_prepare(&row, &shape, 0, hi);
    void *scratch = aligned_alloc(64, (st_cpu_select_bytes(&shape, row.wide, length, hi) + 63) / 64 * 64), *window = NULL;
    assert_non_null(scratch);
    searched = collected = 0;
    assert_int_equal(st_cpu_select(&row, &selection, NULL, scratch, &window), hi);
    free(scratch);
}

static void check(st_isa isa, st_dtype dtype, enum arrangement arrangement, const void *elements, int descending, size_t hi) {
    select_first(dtype, elements, LENGTH, descending, hi);
    /* One row in 160 is searched again; what passes in vain is some times the root of what is wanted. */
    if (searched > 2 * LENGTH || collected > 2 * hi + LENGTH / 50)
        fail_msg("%s %s %s %s, %zu wanted: %zu elements searched, %zu collected", st_isa_name(isa), st_dtype_name(dtype),
                 names[arrangement], descending ? "descending" : "ascending", hi, searched, collected);
}

/* All that this processor has, in each instruction set. */
static void test_bounds_hold_in_any_order(void **state) {
    (void)state;
    static const st_dtype dtypes[] = {ST_F32, ST_I32, ST_F64, ST_I64};
    static const size_t wanted[] = {40, 300, 1000, 5000};
    st_processor processor;
    st_processor_detect(&processor);
    for (size_t d = 0; d < sizeof dtypes / sizeof dtypes[0]; d++)
        for (int arrangement = 0; arrangement < ARRANGEMENTS; arrangement++) {
            void *elements = arrange(dtypes[d], (enum arrangement)arrangement);
            for (int isa = 0; isa < 32; isa++) {
                if (!(processor.isas >> isa & 1)) continue;
                st_cpu_kernels_fill(processor.isas & (((uint32_t)2 << isa) - 1), &table);
                for (size_t w = 0; w < sizeof wanted / sizeof wanted[0]; w++)
                    for (int descending = 0; descending < 2; descending++)
                        check((st_isa)isa, dtypes[d], (enum arrangement)arrangement, elements, descending, wanted[w]);
            }
            free(elements);
        }
}

/* Of many elements with the last key that is wanted, hardly more are collected than it takes. */
static void test_few_of_many_equal_elements_are_collected(void **state) {
    (void)state;
    enum { SHORT = 1000 };
    static const size_t wanted[] = {3, 10, 32};
    float elements[SHORT];
    st_processor processor;
    st_processor_detect(&processor);
    st_cpu_kernels_fill(processor.isas, &table);
    for (uint64_t values = 1; values <= 4; values++) {
        for (size_t i = 0; i < SHORT; i++) elements[i] = (float)st_random_below(&rng, values);
        for (size_t w = 0; w < sizeof wanted / sizeof wanted[0]; w++) {
            select_first(ST_F32, elements, SHORT, 1, wanted[w]);
            if (collected > 8 * wanted[w] + 64) fail_msg("%zu of %d values wanted: %zu collected", wanted[w], (int)values, collected);
        }
    }
}

/* The first columns of an image are dark. With a sample at fixed positions, some widths would show only those. */
static void test_no_image_width_defeats_the_sample(void **state) {
    (void)state;
    enum { BORDER = 64, WANTED = 3000 };
    static float pixels[LENGTH];
    st_processor processor;
    st_processor_detect(&processor);
    st_cpu_kernels_fill(processor.isas, &table);
    for (size_t width = 2 * BORDER; width <= 4096; width += BORDER) {
        for (size_t i = 0; i < LENGTH; i++) pixels[i] = (float)st_random_below(&rng, 1000000) + (i % width < BORDER ? 0.0F : 1e6F);
        select_first(ST_F32, pixels, LENGTH, 1, WANTED);
        if (searched > 2 * LENGTH || collected > 4 * WANTED) fail_msg("width %zu: %zu searched, %zu collected", width, searched, collected);
    }
}

/* A sensor saturates at some time, and stays so. */
static void test_few_late_ties_are_collected(void **state) {
    (void)state;
    static const size_t wanted[] = {10, 100, 1000};
    static float readings[LENGTH];
    st_processor processor;
    st_processor_detect(&processor);
    st_cpu_kernels_fill(processor.isas, &table);
    for (size_t start = LENGTH / 10; start < LENGTH - 1000; start += LENGTH / 5) {
        for (size_t i = 0; i < LENGTH; i++) readings[i] = i < start ? (float)st_random_below(&rng, 1000000) : 1e6F;
        for (size_t w = 0; w < sizeof wanted / sizeof wanted[0]; w++) {
            select_first(ST_F32, readings, LENGTH, 1, wanted[w]);
            if (collected > 4 * wanted[w] + 4096) fail_msg("%zu wanted, ties from %zu on: %zu collected", wanted[w], start, collected);
        }
    }
}

int main(void) {
    st_random_seed(&rng, 20261220);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bounds_hold_in_any_order), cmocka_unit_test(test_no_image_width_defeats_the_sample),
        cmocka_unit_test(test_few_late_ties_are_collected), cmocka_unit_test(test_few_of_many_equal_elements_are_collected)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
