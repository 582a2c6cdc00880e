/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_evidence.c - plans that are no faster are not adopted, however often one looks; faster ones are, soon. */
#include "base/splitmix.h"
#include "online/sequential_test.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SERIES = 9, LENGTH = 1500, PAIRS = 1000 };

static const int16_t measured[SERIES][LENGTH] = {
#include "paired_gains.inc"
};

static void assert_near(double found, double expected, double off) {
    if (!(fabs(found - expected) <= off)) fail_msg("%.17g is not within %g of %.17g", found, off, expected);
}

static const st_evidence_rules usual = {.least_pairs = 5, .least_gain = 0.05, .challengers = 1};

/* Pairs as they were measured, ten in a row at a time; a coin says which of the two runs was the challenger's. */
typedef struct stream {
    uint64_t random;
    int series, at, left;
} stream;

static double next_gain(stream *from) {
    if (from->left-- == 0) {
        from->left = 9;
        from->at = (int)(st_random_bits(&from->random) % (LENGTH - 10));
    }
    const double gain = measured[from->series][from->at++] / 1000.0;
    return st_random_bits(&from->random) >> 63 ? gain : -gain;
}

/* Pairs until the verdict; PAIRS where there is none. */
static int pairs_until(stream from, double gain, int *verdict) {
    st_evidence evidence = {0};
    for (int pair = 1; pair <= PAIRS; pair++) {
        st_evidence_add(&evidence, exp(next_gain(&from) + gain), 1);
        *verdict = st_evidence_judge(&evidence, &usual);
        if (*verdict != ST_EVIDENCE_OPEN) return pair;
    }
    return PAIRS;
}

static int by_size(const void *a, const void *b) { return *(const int *)a - *(const int *)b; }

static void test_known_bets(void **state) {
    (void)state;
    /* One pair: (C(2,0) + C(2,1)) / (2 C(1,1)). All wins: (2^(n+1) - 1) / (n+1). */
    assert_near(st_evidence_bet(0, 0), 1, 1e-15);
    assert_near(st_evidence_bet(1, 1), 1.5, 1e-15);
    assert_near(st_evidence_bet(9, 9), 102.3, 1e-12);
    assert_near(st_evidence_bet(2, 1), 4.0 / 6, 1e-15);
    assert_true(st_evidence_bet(21, 18) >= 100 && st_evidence_bet(21, 17) < 100);
    assert_true(st_evidence_bet(100, 68) >= 100 && st_evidence_bet(100, 67) < 100);
    assert_true(st_evidence_bet(100000, 100000) > 1e300 && st_evidence_bet(100000, 0) < 1e-4);
}

/* Under a fair coin the expected bet is 1 after any number of pairs: that is what makes looking often harmless. */
static void test_bets_are_fair(void **state) {
    (void)state;
    for (int n = 1; n <= 60; n++) {
        double chance = pow(0.5, n), expected = 0;
        for (int w = 0; w <= n; w++) {
            expected += chance * st_evidence_bet(n, w);
            chance *= (double)(n - w) / (w + 1);
        }
        assert_true(expected <= 1 + 1e-12 && expected > 0.5);
    }
}

static void test_equal_plans_are_not_adopted(void **state) {
    (void)state;
    enum { STREAMS = 10000 };
    int adopted = 0, by_wilson = 0;
    for (int i = 0; i < STREAMS; i++) {
        const stream from = {.random = (uint64_t)i, .series = i % SERIES};
        int verdict, wins = 0;
        pairs_until(from, 0, &verdict);
        adopted += verdict == ST_EVIDENCE_ADOPT;
        stream again = from;
        for (int pair = 1; pair <= PAIRS; pair++) {
            wins += next_gain(&again) > 0;
            if (pair < usual.least_pairs || st_evidence_wilson(pair, wins) <= 0.5) continue;
            by_wilson++;
            break;
        }
    }
    print_message("equal plans: %d of %d adopted; by Wilson's bound alone %d\n", adopted, STREAMS, by_wilson);
    assert_true(adopted <= STREAMS / 100);
    assert_true(by_wilson > STREAMS / 10); /* why the bet is there */
}

static void test_faster_plans_are_adopted(void **state) {
    (void)state;
    enum { STREAMS = 1800 };
    const struct {
        double gain;
        int median, least_adopted;
    } cases[] = {{0.20, 20, STREAMS * 95 / 100}, {0.08, 60, STREAMS * 95 / 100}};
    for (size_t c = 0; c < sizeof cases / sizeof cases[0]; c++) {
        int *pairs = malloc(STREAMS * sizeof *pairs), adopted = 0;
        assert_non_null(pairs);
        for (int i = 0; i < STREAMS; i++) {
            const stream from = {.random = (uint64_t)i + 77777, .series = i % SERIES};
            int verdict;
            pairs[i] = pairs_until(from, -log(1 - cases[c].gain), &verdict);
            if (verdict == ST_EVIDENCE_ADOPT)
                adopted++;
            else
                pairs[i] = PAIRS + 1;
        }
        qsort(pairs, STREAMS, sizeof *pairs, by_size);
        print_message("a gain of %.0f %%: %d of %d adopted, half of them after %d pairs\n", 100 * cases[c].gain, adopted, STREAMS,
                      pairs[STREAMS / 2]);
        assert_true(pairs[STREAMS / 2] <= cases[c].median);
        assert_true(adopted >= cases[c].least_adopted);
        free(pairs);
    }
}

static int pairs_until_dropped(double challenger_ns) {
    st_evidence evidence = {0};
    while (st_evidence_judge(&evidence, &usual) == ST_EVIDENCE_OPEN) st_evidence_add(&evidence, 100, challenger_ns);
    assert_int_equal(st_evidence_judge(&evidence, &usual), ST_EVIDENCE_DROP);
    return (int)evidence.pairs;
}

static void test_slower_plans_are_dropped(void **state) {
    (void)state;
    assert_int_equal(pairs_until_dropped(110), 7); /* (2^8 - 1) / 8 > 20 */
    assert_int_equal(pairs_until_dropped(130), 4); /* 1.3^4 > e */
    assert_int_equal(pairs_until_dropped(1000), 3);
}

static void test_what_does_not_count(void **state) {
    (void)state;
    st_evidence evidence = {0};
    st_evidence_add(&evidence, 100, 100);
    st_evidence_add(&evidence, 0, 100);
    st_evidence_add(&evidence, NAN, 100);
    assert_int_equal(evidence.pairs, 0);
    st_evidence_add(&evidence, 1e9, 1);
    assert_near(st_evidence_gain(&evidence), 1.4, 1e-15);
    /* Sure, but too small to be worth a rule; and of several challengers each needs more. */
    evidence = (st_evidence){.pairs = 100, .wins = 90, .gains = 4};
    assert_int_equal(st_evidence_judge(&evidence, &usual), ST_EVIDENCE_OPEN);
    evidence = (st_evidence){.pairs = 9, .wins = 9, .gains = 2};
    assert_int_equal(st_evidence_judge(&evidence, &usual), ST_EVIDENCE_ADOPT);
    const st_evidence_rules second = {.least_pairs = 5, .least_gain = 0.05, .challengers = 2};
    assert_int_equal(st_evidence_judge(&evidence, &second), ST_EVIDENCE_OPEN);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_known_bets),
        cmocka_unit_test(test_bets_are_fair),
        cmocka_unit_test(test_equal_plans_are_not_adopted),
        cmocka_unit_test(test_faster_plans_are_adopted),
        cmocka_unit_test(test_slower_plans_are_dropped),
        cmocka_unit_test(test_what_does_not_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
