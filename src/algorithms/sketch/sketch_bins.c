/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sketch_bins.c - creates and destroys sketches, and allocates their pages of counts. */
#include "sketch/sketch_bins.h"

#include <float.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/resources.h"
#include "base/struct_size.h"

static const size_t page_bytes = ST_SKETCH_PAGE * sizeof(int64_t);

static double error_of(int32_t bits) { return 0.5 / (1 << bits); }

double st_sketch_number_of(int64_t bin, int32_t bits) {
    const int64_t distance = bin - st_sketch_zero_bin(bits), one = INT64_C(1) << bits;
    if (distance == 0) return 0;
    const int64_t steps = (distance < 0 ? -distance : distance) - 1;
    const double size = fmin(ldexp((double)(one + steps % one), (int)(steps / one) - 1074 - bits), DBL_MAX);
    return distance < 0 ? -size : size;
}

/* Widens the list of pages so that it has this one, and by half its length more: a stream that drifts then copies it seldom. */
static int reach_page(st_sketch *sketch, int64_t page) {
    const int64_t had = sketch->page_count, all = 2 * st_sketch_zero_bin(sketch->bits) / ST_SKETCH_PAGE + 1;
    int64_t first = had == 0 ? page : sketch->first_page, end = first + had;
    if (page >= first && page < end) return 1;
    if (page < first)
        first = page > had / 2 ? page - had / 2 : 0;
    else
        end = page + 1 + had / 2 < all ? page + 1 + had / 2 : all;
    int64_t **pages = st_allocate_zeroed(&sketch->resources->host, (size_t)(end - first) * sizeof *pages);
    if (pages == NULL) return 0;
    if (had > 0) memcpy(pages + (sketch->first_page - first), sketch->pages, (size_t)had * sizeof *pages);
    st_release(&sketch->resources->host, sketch->pages, (size_t)had * sizeof *pages);
    sketch->pages = pages;
    sketch->first_page = first;
    sketch->page_count = end - first;
    return 1;
}

int64_t *st_sketch_make_count(st_sketch *sketch, int64_t bin) {
    if (reach_page(sketch, bin / ST_SKETCH_PAGE)) {
        int64_t **page = &sketch->pages[bin / ST_SKETCH_PAGE - sketch->first_page];
        if (*page == NULL) *page = st_allocate_zeroed(&sketch->resources->host, page_bytes);
        if (*page != NULL) return *page + bin % ST_SKETCH_PAGE;
    }
    st_fail(ST_E_MEMORY, "no memory for the bins of a sketch");
    return NULL;
}

int64_t st_sketch_next_bin(const st_sketch *sketch, int64_t *bin) {
    const int64_t first = sketch->first_page * ST_SKETCH_PAGE, from = *bin < first ? 0 : *bin + 1 - first;
    int64_t at = from % ST_SKETCH_PAGE;
    for (int64_t page = from / ST_SKETCH_PAGE; page < sketch->page_count; page++, at = 0)
        for (const int64_t *counts = sketch->pages[page]; counts != NULL && at < ST_SKETCH_PAGE; at++)
            if (counts[at] != 0) {
                *bin = first + page * ST_SKETCH_PAGE + at;
                return counts[at];
            }
    return 0;
}

st_status st_sketch_make(st_context *context, int32_t bits, st_sketch **sketch) {
    const st_resources *resources = st_resources_of(context);
    st_sketch *made = *sketch = st_allocate(&resources->host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a sketch");
    *made = (st_sketch){.resources = resources, .bits = bits, .totals = {.least = (double)INFINITY, .greatest = -(double)INFINITY}};
    return ST_OK;
}

st_status st_sketch_open(st_context *context, double error, st_sketch **sketch) {
    ST_PLAIN_FLOATS;
    int32_t bits = 0;
    if (sketch == NULL) return st_fail(ST_E_ARGUMENT, "sketch is NULL; give the address of a pointer");
    *sketch = NULL;
    if (!(error >= error_of(ST_SKETCH_MOST_BITS) && error <= 0.5))
        return st_fail(ST_E_ARGUMENT, "error is %g; it must be in 0.00001 to 0.5, such as 0.01 for one percent", error);
    while (error_of(bits) > error) bits++;
    return st_sketch_make(context, bits, sketch);
}

void st_sketch_close(st_sketch *sketch) {
    if (sketch == NULL) return;
    for (int64_t page = 0; page < sketch->page_count; page++) st_release(&sketch->resources->host, sketch->pages[page], page_bytes);
    st_release(&sketch->resources->host, sketch->pages, (size_t)sketch->page_count * sizeof *sketch->pages);
    st_release(&sketch->resources->host, sketch, sizeof *sketch);
}

st_status st_sketch_get_info(const st_sketch *sketch, st_sketch_info *info) {
    ST_PLAIN_FLOATS;
    if (sketch == NULL || info == NULL) return st_fail(ST_E_ARGUMENT, "sketch or info is NULL");
    const st_sketch_info own = {
        .struct_size = sizeof own, .error = error_of(sketch->bits), .count = sketch->totals.count, .nans = sketch->totals.nans};
    const st_status status = ST_CHECK_SIZE(st_sketch_info, info, "info");
    if (status == ST_OK) *info = own;
    return status;
}
