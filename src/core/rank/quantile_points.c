/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantile_points.c - see quantile_points.h. */
#include "rank/quantile_points.h"

#include <math.h>
#include <string.h>

#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "rank/formula_steps.h"

/* By merging ever longer runs. */
static void sort_places(const double *q, int64_t count, int64_t *order, int64_t *room) {
    for (int64_t i = 0; i < count; i++) order[i] = i;
    int64_t ascending = 1;
    while (ascending < count && q[ascending - 1] <= q[ascending]) ascending++;
    if (ascending >= count) return; /* as most callers list them */
    for (int64_t run = 1; run < count; run *= 2) {
        for (int64_t start = 0; start < count; start += 2 * run) {
            const int64_t middle = start + run < count ? start + run : count, end = middle + run < count ? middle + run : count;
            int64_t left = start, right = middle;
            for (int64_t to = start; to < end; to++)
                room[to] = left < middle && (right >= end || q[order[left]] <= q[order[right]]) ? order[left++] : order[right++];
        }
        memcpy(order, room, (size_t)count * sizeof *order);
    }
}

void st_quantile_points_sort(const double *given, int64_t count, double *q, int64_t *order, int64_t *room) {
    sort_places(given, count, order, room);
    for (int64_t i = 0; i < count; i++) q[i] = given[order[i]];
}

void st_quantile_points_set(st_quantile_points *all, int64_t n) {
    if (all->of == n) return;
    all->of = n;
    for (int64_t i = 0; i < all->count; i++) {
        st_quantile_point *point = &all->points[i];
        st_formula_place(all->formula, all->method, all->q[i], n, &point->below, &point->above, &point->way);
    }
}

int64_t st_quantile_points_ranks(const st_quantile_points *all, int64_t *ranks) {
    int64_t count = 0;
    for (int64_t i = 0; i < all->count; i++) {
        const int64_t both[] = {all->points[i].below, all->points[i].above};
        for (int j = 0; j < 2; j++) {
            int64_t at = count; /* rounding can give a slightly greater q a lower rank */
            while (at > 0 && ranks[at - 1] > both[j]) at--;
            if (at > 0 && ranks[at - 1] == both[j]) continue;
            for (int64_t to = count++; to > at; to--) ranks[to] = ranks[to - 1];
            ranks[at] = both[j];
        }
    }
    return count;
}

static char *result_at(const st_quantile_points *all, char *to, int64_t stride, int64_t i) {
    return to + all->order[i] * stride * st_dtype_size(all->result);
}

void st_quantile_points_write(const st_quantile_points *all, const int64_t *ranks, const char *values, char *to, int64_t stride) {
    const int64_t size = st_dtype_size(all->dtype);
    int64_t at = 0;
    for (int64_t i = 0; i < all->count; i++) {
        const st_quantile_point *point = &all->points[i];
        while (at > 0 && ranks[at] > point->below) at--;
        while (ranks[at] < point->below) at++;
        const char *below = values + at * size, *above = point->above == point->below ? below : below + size;
        if (all->formula == NULL && all->result == all->dtype && below == above)
            st_store_bits((size_t)size, st_load_bits((size_t)size, below), result_at(all, to, stride, i));
        else
            st_formula_between(all->formula, all->dtype, below, above, point->way, all->result, result_at(all, to, stride, i));
    }
}

void st_quantile_points_clear(const st_quantile_points *all, char *to, int64_t stride) {
    const int is_float = st_is_float(all->result);
    for (int64_t i = 0; i < all->count; i++)
        if (is_float)
            st_element_store(all->result, result_at(all, to, stride, i), NAN);
        else
            memset(result_at(all, to, stride, i), 0, (size_t)st_dtype_size(all->result));
}
