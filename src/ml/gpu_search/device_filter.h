/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* device_filter.h - finds, on a GPU, short lists of rows that provably contain each query's k nearest. */
#ifndef ST_GPU_SEARCH_DEVICE_FILTER_H
#define ST_GPU_SEARCH_DEVICE_FILTER_H

#include "gpu_search/device_rows.h"
#include "nearest/row_search.h"

/* The leading `count` rows of a slab, which are the database's rows from `first` on. */
typedef struct st_slab_range {
    const st_slab *slab;
    int64_t first, count;
} st_slab_range;

/* A database that is both on a GPU and on the host. */
typedef struct st_mirrored {
    const st_device_rows *rows;
    const st_slab_range *ranges;
    size_t range_count;
    /* Searches the host's rows, and writes the results as st_nearest does. */
    st_status (*search)(const void *user, st_context *context, const st_row_search *arguments, int64_t *indices, double *values);
    const void *user;
} st_mirrored;

/* The candidates of a batch of queries. */
typedef struct st_candidate_lists {
    size_t batch;         /* the most queries of a batch; 0 if the GPU cannot help with this search */
    uint8_t *is_proved;   /* per query of the batch */
    int64_t *rows, *ends; /* one list per proved query */
} st_candidate_lists;

typedef struct st_device_filter st_device_filter;

/*
 * Prepares to filter for the queries of a search, which must outlive the filter and is only read. *lists belongs to the filter. Call
 * st_device_filter_close even on failure. Can return ST_E_MEMORY or ST_E_DEVICE.
 */
st_status st_device_filter_open(const st_mirrored *database, const st_nearest_search *search, st_device_filter **filter,
                                const st_candidate_lists **lists);

/* Fills the lists for `count` queries from number `first` on. */
st_status st_device_filter_run(st_device_filter *filter, size_t first, size_t count);

void st_device_filter_close(st_device_filter *filter); /* NULL is allowed */

/* mirrored_search.c: searches with the GPU where it can prove a result, and on the host otherwise. Adds the former queries to *proved. */
st_status st_mirrored_search(st_context *context, const st_mirrored *database, const st_row_search *arguments, int64_t *indices,
                             double *values, int64_t *proved);

#endif
