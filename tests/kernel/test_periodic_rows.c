/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_periodic_rows.c - no period in a row hides part of it from the samples of the quantile kernels. Work is counted, not timed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/inline.h"
#include "base/splitmix.h"
#include "cpu/quantiles/multiselect.h"
#include "cpu/quantiles/sample_passes.h"
#include "spiraltorch/quantile.h"

enum { MAX_COLS = 600000 };

static uint32_t row[MAX_COLS];
static size_t elements_read;

/* The first half of each period is darker than the second. */
static void fill_row(size_t cols, size_t period, uint64_t seed) {
    for (size_t i = 0; i < cols; i++) row[i] = (uint32_t)(st_random_bits(&seed) >> 34) + (i % period < period / 2 ? 0 : 1U << 31);
}

/* ---- Filtering between bounds from a sample ---- */

static const st_filter_kernels *real_kernels;

static st_range_counts filter_and_count(const void *elements, size_t count, st_key_range range, void *to) {
    elements_read += count;
    return real_kernels->filter(elements, count, range, to);
}

/* Returns how many elements a new sampler reads for the lower quartile. */
static size_t sampler_work(size_t cols) {
    static const double quartile = 0.25;
    const st_sampler_spec spec = {
        .isa = ST_ISA_PORTABLE, .dtype = ST_U32, .method = ST_QUANTILE_LOWER, .max_cols = cols, .q = &quartile, .count = 1, .workers = 1};
    void *scratch = aligned_alloc(64, st_sampler_bytes(&spec));
    assert_non_null(scratch);
    st_sampler *sampler = st_sampler_init(&spec, scratch);
    st_filter_kernels counting = *(real_kernels = sampler->kernels);
    uint32_t value;
    counting.filter = filter_and_count;
    sampler->kernels = &counting;
    elements_read = 0;
    assert_int_equal(st_sampler_run(sampler, row, 1, cols, &value, 1), ST_SAMPLER_DONE);
    free(scratch);
    size_t below = 0, up_to = 0;
    for (size_t i = 0; i < cols; i++) below += row[i] < value, up_to += row[i] <= value;
    assert_in_range((cols - 1) / 4, below, up_to - 1);
    return elements_read;
}

/* The first two periods equal the step between samples. At the others, offsets in steps of the golden ratio see only half a period. */
static void test_the_sampler_reads_a_periodic_row_about_once(void **state) {
    static const struct {
        size_t samples, step, period;
    } cases[] = {{512, 128, 128}, {1024, 256, 256}, {1024, 151, 48}, {1024, 187, 106}, {1024, 199, 144}, {2048, 290, 36}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const size_t cols = cases[i].samples * cases[i].step;
        fill_row(cols, cases[i].period, i);
        assert_in_range(sampler_work(cols), cols, cols * 3 / 2);
    }
}

/* ---- Multiselect ---- */

typedef uint32_t KEY, VECTOR;
enum { WIDTH = 1 };
INLINE VECTOR load_vector(const KEY *from) { return *from; }
INLINE VECTOR vector_of(KEY key) { return key; }
INLINE size_t spread(VECTOR key, VECTOR pivot, KEY *left, KEY *right) {
    elements_read++;
    *left = key;
    *right = key;
    return key < pivot;
}

#define PICK pick_and_count
st_pick_32 PICK;
#include "cpu/quantiles/multiselect.inc"

/* With a fair sample, two pivots discard most of the row. */
static void test_multiselect_partitions_a_periodic_row_about_twice(void **state) {
    (void)state;
    for (size_t period = 128; period <= 512; period += 32) {
        const size_t cols = MOST_SAMPLES * period;
        const int64_t rank = (int64_t)cols / 4;
        uint64_t found;
        fill_row(cols, period, period);
        elements_read = 0;
        pick_and_count(row, cols, &(st_picks){&rank, 1, st_narrow_sort}, &found);
        assert_in_range(elements_read, cols, cols * 5 / 2);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_sampler_reads_a_periodic_row_about_once),
                                       cmocka_unit_test(test_multiselect_partitions_a_periodic_row_about_twice)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
