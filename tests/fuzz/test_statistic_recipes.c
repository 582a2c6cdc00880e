/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_statistic_recipes.c - runs the statistics of fuzz_selection on fixed recipes, without libFuzzer. A recipe is only a seed, from which
 * all choices follow. Most guards are in the paths of short and medium rows, so few recipes may be large.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "sanitized.h"
#include "selection/checks.h"

typedef struct recipes {
    void (*check)(fuzz_case *);
    uint32_t count; /* of any size; each smaller size has more */
} recipes;

/* Sanitizers slow the oracles too, so they get far fewer recipes. */
static void test_recipes(void **state) {
    const recipes *all = *state;
    static const struct {
        int64_t max_elements;
        uint32_t factor;
    } sizes[] = {{1 << 9, 60}, {1 << 13, 15}, {INT64_MAX, 1}};

    uint32_t seed = 0;
    for (int64_t size = 0; size < COUNT_OF(sizes); size++) {
        for (uint32_t i = 0; i < all->count * sizes[size].factor / (ST_SLOWER * ST_SLOWER); i++, seed++) {
            fuzz_case test;
            case_open(&test, (const uint8_t *)&seed, sizeof seed);
            test.max_elements = sizes[size].max_elements;
            describe("seed %u; ", seed);
            run_check(&test, all->check);
            case_close(&test);
        }
    }
}

#define RECIPES(check, count)                                                                                                              \
    {                                                                                                                                      \
        #check, test_recipes, NULL, NULL, &(recipes) { check, count }                                                                      \
    }

int main(void) {
    const struct CMUnitTest tests[] = {RECIPES(check_quantiles, 80), RECIPES(check_order_statistics, 40), RECIPES(check_robust, 80),
                                       RECIPES(check_weighted, 25), RECIPES(check_clipping, 40)};

    open_contexts();
    const int failures = cmocka_run_group_tests(tests, NULL, NULL);
    close_contexts();
    return failures;
}
