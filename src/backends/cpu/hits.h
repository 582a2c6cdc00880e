/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* hits.h - the test that tells whether an element's key lies in a range. */
#ifndef ST_CPU_HITS_H
#define ST_CPU_HITS_H

#include <stddef.h>
#include <stdint.h>

#include "rank/order.h"

/* How a number decides whether a float's key is in a range from key 0 on: NaN passes the two that are negations. */
typedef enum st_comparison {
    ST_COMPARE_RANGE, /* it does not: the folded bits are compared */
    ST_COMPARE_AT_MOST,
    ST_COMPARE_NOT_ABOVE,
    ST_COMPARE_AT_LEAST,
    ST_COMPARE_NOT_BELOW
} st_comparison;

/* Whether an element's key lies in a range, without its key. Elements narrower than 32 bits have no comparison. */
typedef struct st_hit_test {
    uint64_t negative_fill, start, width; /* order.h's st_fold_range */
    st_comparison comparison;
    uint64_t number; /* its bits */
} st_hit_test;

/* The test for keys in [low, high]; 0 where no element has such a key. */
int st_hit_test_of(const st_order *order, uint64_t low, uint64_t high, st_hit_test *test);

#endif
