/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sketch_quantiles.c - quantiles of a sketch, defined as in quantile.h with each element replaced by its bin's value. */
#include "base/bisect.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "sketch/sketch_bins.h"

/* Writes for each page how many finite elements lie in it and before it. */
static void sum_pages(const st_sketch *sketch, int64_t *ends) {
    int64_t sum = 0;
    for (int64_t page = 0; page < sketch->page_count; page++) {
        const int64_t *counts = sketch->pages[page];
        if (counts != NULL)
            for (int64_t i = 0; i < ST_SKETCH_PAGE; i++) sum += counts[i];
        ends[page] = sum;
    }
}

/* The bin of the finite element at a rank. */
static int64_t bin_at(const st_sketch *sketch, const int64_t *ends, int64_t rank) {
    const int64_t page = st_bisect(ends, 0, sketch->page_count - 1, rank + 1);
    int64_t at = ST_SKETCH_PAGE;
    for (int64_t before = ends[page]; before > rank;) before -= sketch->pages[page][--at];
    return (sketch->first_page + page) * ST_SKETCH_PAGE + at;
}

/* What stands for the element at a rank among those that are no NaN. */
static double number_at(const st_sketch *sketch, const int64_t *ends, int64_t rank) {
    const st_sketch_totals *totals = &sketch->totals;
    const int64_t finite = st_sketch_finite(totals), place = rank - totals->minus_infinities;
    if (place < 0) return -(double)INFINITY;
    if (place >= finite) return (double)INFINITY;
    if (place == 0) return totals->least;
    if (place == finite - 1) return totals->greatest;
    return fmax(totals->least, fmin(st_sketch_number_of(bin_at(sketch, ends, place), sketch->bits), totals->greatest));
}

static st_status check_question(const st_sketch *sketch, int32_t method, int32_t nan, const double *q, int64_t count) {
    if (st_quantile_method_name(method) == NULL) return st_fail(ST_E_ARGUMENT, "method is %d; use one of ST_QUANTILE_*", method);
    if (nan < ST_QUANTILE_NAN_PROPAGATES || nan > ST_QUANTILE_NAN_REFUSED)
        return st_fail(ST_E_ARGUMENT, "nan is %d; use one of ST_QUANTILE_NAN_*", nan);
    for (int64_t i = 0; i < count; i++)
        if (!(q[i] >= 0 && q[i] <= 1)) return st_fail(ST_E_ARGUMENT, "q[%lld] is %g; it must be in 0 to 1", (long long)i, q[i]);
    if (sketch->totals.count == 0) return st_fail(ST_E_ARGUMENT, "sketch has no elements to rank; add some first");
    if (sketch->totals.nans > 0 && nan == ST_QUANTILE_NAN_REFUSED)
        return st_fail(ST_E_NAN, "the sketch has NaN among its elements: %lld", (long long)sketch->totals.nans);
    return ST_OK;
}

st_status st_sketch_quantiles(const st_sketch *sketch, int32_t method, int32_t nan, const double *q, int64_t count, double *values) {
    ST_PLAIN_FLOATS;
    if (count < 0) return st_fail(ST_E_ARGUMENT, "count is %lld; it must not be negative", (long long)count);
    if (sketch == NULL || (count > 0 && (q == NULL || values == NULL))) return st_fail(ST_E_ARGUMENT, "sketch, q or values is NULL");
    st_status status = check_question(sketch, method, nan, q, count);
    if (status != ST_OK) return status;
    const int64_t numbers = sketch->totals.count - sketch->totals.nans;
    if (numbers == 0 || (sketch->totals.nans > 0 && nan == ST_QUANTILE_NAN_PROPAGATES)) {
        for (int64_t i = 0; i < count; i++) values[i] = (double)NAN;
        return ST_OK;
    }
    const size_t bytes = (size_t)(sketch->page_count + 1) * sizeof(int64_t);
    int64_t *ends = st_allocate(&sketch->resources->host, bytes);
    if (ends == NULL) return st_fail(ST_E_MEMORY, "no memory to sum up the bins of a sketch");
    sum_pages(sketch, ends);
    for (int64_t i = 0; i < count && status == ST_OK; i++) {
        int64_t below, above;
        double way;
        status = st_quantile_place(method, q[i], numbers, &below, &above, &way);
        if (status != ST_OK) break;
        const double lower = number_at(sketch, ends, below), upper = above == below ? lower : number_at(sketch, ends, above);
        status = st_quantile_between(ST_F64, &lower, &upper, way, ST_F64, &values[i]);
    }
    st_release(&sketch->resources->host, ends, bytes);
    return status;
}
