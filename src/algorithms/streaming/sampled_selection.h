/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sampled_selection.h - selects ranks of a sequence in passes, with splitters from samples. Errors: ST_E_MEMORY, ST_E_STATE (stopped). */
#ifndef ST_STREAMING_SAMPLED_SELECTION_H
#define ST_STREAMING_SAMPLED_SELECTION_H

#include "streaming/splitters.h"

typedef struct st_wanted_rank {
    int64_t rank;
    st_selected_key found; /* found.equal is 0 until the element is known */
} st_wanted_rank;

typedef struct st_sampled_selection {
    st_splitters splitters;
    st_sampler sampler;
    st_pass_totals totals; /* of the current pass */
    size_t capacity;
    const double *forecast; /* where the ranks are expected, as ascending fractions; NULL once it has been used */
    size_t forecast_count;
} st_sampled_selection;

/* Begins the first pass. The forecast is borrowed. Call st_sampled_selection_close even after an error. */
st_status st_sampled_selection_open(const st_resources *resources, size_t capacity, const double *forecast, size_t count,
                                    st_sampled_selection *selection);

/* Takes any number of elements. */
st_status st_sampled_selection_add(st_sampled_selection *selection, st_element_batch elements);

/* Ends a pass. Finds what it can of `count` strictly ascending ranks, and begins a pass for the others. */
st_status st_sampled_selection_resolve(st_sampled_selection *selection, st_wanted_rank *wanted, size_t count);

void st_sampled_selection_close(st_sampled_selection *selection);

#endif
