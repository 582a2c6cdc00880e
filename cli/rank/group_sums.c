/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * group_sums.c - exact sums of doubles, using Shewchuk's expansions.
 *
 * Two doubles are replaced by their rounded sum and its rounding error, which is also a double. Each new number is added to the parts from
 * the smallest up, and leaves such an error term at each:
 *
 *     1e16, 1, -1e16     parts 1 1e16, then 1: rounded sums alone would give 0
 *
 * J. R. Shewchuk, Adaptive Precision Floating-Point Arithmetic and Fast Robust Geometric Predicates, 1997: Grow-Expansion.
 */
#include "rank/group_sums.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "text/element_numbers.h"

/* The rounded sum; *rest is exactly what it leaves. */
static double add_two(double a, double b, double *rest) {
    const double sum = a + b, from_b = sum - a, from_a = sum - from_b;
    *rest = (a - from_a) + (b - from_b);
    return sum;
}

static int add_part(st_sum *sum, double value) {
    int32_t kept = 0;
    for (int32_t i = 0; i < sum->part_count; i++) {
        double rest;
        value = add_two(value, sum->parts[i], &rest);
        if (rest != 0) sum->parts[kept++] = rest;
    }
    if (!isfinite(value)) return ST_SUM_TOO_LARGE;
    if (kept == sum->part_room) {
        const int32_t room = 2 * sum->part_room + 2;
        double *parts = realloc(sum->parts, (size_t)room * sizeof *parts);
        if (!parts) return ST_SUM_NO_MEMORY;
        sum->parts = parts;
        sum->part_room = room;
    }
    sum->parts[kept++] = value;
    sum->part_count = kept;
    return ST_SUM_OK;
}

int st_sum_add(st_sum *sum, double value, uint32_t rest) {
    if (sum->count++ == 0) sum->is_whole = 1;
    if (!isfinite(value)) {
        sum->endless = sum->has_endless ? sum->endless + value : value;
        sum->has_endless = 1;
        return ST_SUM_OK;
    }
    if (value >= -0x1p63 && value < 0x1p64 && value == floor(value)) {
        sum->whole += (st_wide)value + rest;
        return ST_SUM_OK;
    }
    sum->is_whole = 0;
    return add_part(sum, value);
}

/* The double nearest to the exact sum of all parts, ties to even. */
static double round_parts(const st_sum *sum) {
    int32_t at = sum->part_count - 1;
    double total = at >= 0 ? sum->parts[at] : 0, rest = 0;
    while (at > 0 && rest == 0) total = add_two(total, sum->parts[--at], &rest);
    /* Where the rest is half of the last place, the rounding went to even; a smaller part may say that it is more than a half. */
    if (at > 0 && (rest < 0) == (sum->parts[at - 1] < 0)) {
        const double further = total + 2 * rest;
        if (further - total == 2 * rest) total = further;
    }
    return total;
}

static double round_to_15(double value) {
    char digits[40];
    snprintf(digits, sizeof digits, "%.14e", value);
    return strtod(digits, NULL) + 0.0; /* adding 0.0 turns -0 into +0 */
}

static int give_whole(st_wide whole, double *value, uint32_t *rest) {
    const int64_t small = (int64_t)whole;
    const uint64_t large = (uint64_t)whole;
    *rest = 0;
    if (whole == (st_wide)small)
        st_elements_to_numbers(ST_I64, &small, 1, value, rest);
    else if (whole == (st_wide)large)
        st_elements_to_numbers(ST_U64, &large, 1, value, rest);
    else
        return ST_SUM_TOO_LARGE;
    return ST_SUM_OK;
}

/* The integers join the other numbers. */
static int join(st_sum *sum) {
    int status = ST_SUM_OK;
    while (sum->whole != 0 && status == ST_SUM_OK) {
        const double part = (double)sum->whole;
        sum->whole -= (st_wide)part;
        status = add_part(sum, part);
    }
    return status;
}

int st_sum_total(st_sum *sum, double *value, uint32_t *rest) {
    *value = sum->endless;
    *rest = 0;
    if (sum->has_endless) return ST_SUM_OK;
    if (sum->is_whole) return give_whole(sum->whole, value, rest);
    const int status = join(sum);
    *value = round_to_15(round_parts(sum));
    return status;
}

int st_sum_mean(st_sum *sum, double *value, uint32_t *rest) {
    *value = sum->endless;
    *rest = 0;
    if (sum->has_endless) return ST_SUM_OK;
    if (sum->is_whole && sum->whole % sum->count == 0) return give_whole(sum->whole / sum->count, value, rest);
    const int status = join(sum);
    *value = round_to_15(round_parts(sum) / (double)sum->count);
    return status;
}

void st_sum_free(st_sum *sum) { free(sum->parts); }
