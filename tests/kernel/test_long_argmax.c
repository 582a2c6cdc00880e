/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_long_argmax.c - the kernel for k = 1 on rows that are long enough to be read as several streams, against the order of the keys. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cpu/argmax/argmax.h"
#include "guard_pages.h"
#include "random_elements.h"
#include "sanitized.h"
#include "spiraltorch/rank.h"

enum { MIN_BYTES = 130 << 10, MAX_BYTES = 320 << 10, COPIES = 3 };

static size_t first_best(const st_order *order, const char *row, size_t cols) {
    const size_t size = order->bits / 8;
    uint64_t least = UINT64_MAX;
    size_t best = 0;
    for (size_t col = 0; col < cols; col++) {
        const uint64_t key = st_key_of(order, st_element_bits(row + col * size, order->bits));
        if (key < least) least = key, best = col;
    }
    return best;
}

/* Copies the best element to random columns, so that streams tie, and the first copy is not always the first to be read. */
static void fill_row(st_random *random, st_dtype dtype, const st_order *order, char *row, size_t cols) {
    const size_t size = order->bits / 8;
    const st_data any = (st_data)st_random_below(random, ST_DATA_COUNT);
    char outlier[8];
    st_random_fill(random, dtype, st_random_chance(random, 1, 2) ? ST_DATA_NARROW : any, row, cols);
    st_random_fill(random, dtype, (st_data)st_random_below(random, ST_DATA_COUNT), outlier, 1);
    for (int i = 0; i < COPIES; i++) memcpy(row + st_random_below(random, cols) * size, outlier, size);
    const char *best = row + first_best(order, row, cols) * size;
    for (int i = 0; i < COPIES; i++) memmove(row + st_random_below(random, cols) * size, best, size);
}

static void test_the_first_best_element_wins_in_any_stream(void **state) {
    st_processor processor;
    st_guarded pages;
    st_random random;
    (void)state;
    st_processor_detect(&processor);
    st_random_seed(&random, 1);
    assert_int_equal(st_guarded_open(&pages, MAX_BYTES), 0);
    for (int round = 0; round < 300 / ST_SLOWER; round++) {
        const st_dtype dtype = (st_dtype)st_random_between(&random, ST_F32, ST_U64);
        const st_order order = st_order_of(dtype, round % 2, (int32_t)st_random_below(&random, ST_NAN_ERROR));
        const size_t size = order.bits / 8, cols = (size_t)st_random_between(&random, MIN_BYTES, MAX_BYTES) / size;
        char *row = st_guarded_place(&pages, cols * size, 1);
        fill_row(&random, dtype, &order, row, cols);
        const size_t expected = first_best(&order, row, cols);
        for (st_isa isa = ST_ISA_PORTABLE; isa <= ST_ISA_AVX512; isa++) {
            if ((processor.isas >> isa & 1) == 0) continue;
            int64_t column = -1;
            const st_argmax_rows job = {
                .order = &order, .elements = row, .col_stride = 1, .rows = 1, .columns = cols, .indices = &column, .index_size = 8};
            st_argmax(isa, &job);
            if (column != (int64_t)expected)
                fail_msg("%s, %s, round %d: column %lld, not %zu", st_isa_name(isa), st_dtype_name(dtype), round, (long long)column,
                         expected);
        }
    }
    st_guarded_close(&pages);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_first_best_element_wins_in_any_stream)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
