/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_filter.h - cases for each form of the GPU's filter, to run on any device as those of gpu_ranks.h do. Needs cmocka. */
#ifndef ST_TEST_GPU_FILTER_H
#define ST_TEST_GPU_FILTER_H

#include "gpu_ranks.h"

/* Kinds of rows beside those of st_data, which trouble a sample or a histogram. */
typedef enum st_row_kind {
    ST_ROW_MISLEADING = ST_DATA_COUNT, /* built against the sample */
    ST_ROW_SMOOTH,                     /* a random walk */
    ST_ROW_ZIPF,                       /* falls like the logarithm of Zipf's law */
    ST_ROW_FAR,                        /* close together, far from zero */
    ST_ROW_OUTLIERS,                   /* the same, with a few huge elements of each sign */
    ST_ROW_FORCED,                     /* noise, with a few NaN and infinities of each sign, or integers' extremes */
    ST_ROW_PERIODIC,                   /* high in one of every eight runs of 32 columns */
    ST_ROW_SPARSE,                     /* zeros, but for one element in 128 */
    ST_ROW_COARSE,                     /* noise in 31 steps, and one huge element of each sign */
    ST_ROW_GRID,                       /* the same steps far from zero, with nothing else */
    ST_ROW_RUN_OF_TIES,                /* the window ends in a run of ties, which thin out after it */
    ST_ROW_SHORT_LIST,                 /* the sample's bounds list all of the window but its last entry, */
    ST_ROW_LATE_LIST,                  /* or but its first, if there are two, */
    ST_ROW_EXACT_LIST,                 /* or just the window, */
    ST_ROW_OVERFULL_LIST,              /* or one entry more than the list holds */
    ST_ROW_KINDS
} st_row_kind;

/* Fills a contiguous row of a request with an st_data or an st_row_kind. */
void st_fill_row(st_random *random, const st_rank_request *request, int kind, void *row);

enum { ST_FILTER_FORMS = 37 };

/* A case with a row of each kind. It is valid until the next call. */
st_gpu_case st_filter_form(int number);

/* Runs a form, and asserts that its program is the one that it is about. */
void st_check_filter_form(st_context *context, const char *device, int number);

#endif
