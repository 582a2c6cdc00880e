/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* mirrored_search.c - divides each batch of queries in two searches on the CPU: among the GPU's candidates, and among all rows. */
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "gpu_search/device_filter.h"
#include "nearest/search_state.h"

typedef struct batch {
    st_context *context;
    const st_mirrored *database;
    const st_row_search *arguments;
    const st_nearest_search *search; /* has the queries contiguously, and their lists */
    const st_candidate_lists *lists;
    size_t first, count;
    int64_t *indices; /* of all queries; either may be NULL */
    double *values;
} batch;

/* Copies the per-query exclusions of the unproved queries, and returns their total length. With NULL outputs it only counts. */
static size_t copy_exclusions(const batch *of, int64_t *rows, int64_t *ends) {
    size_t used = 0;
    for (size_t query = 0; query < of->count && of->search->own_leave_out != NULL; query++) {
        const st_row_list *list = &of->search->own_leave_out[of->first + query];
        if (of->lists->is_proved[query]) continue;
        if (rows != NULL && list->count > 0) memcpy(rows + used, list->rows, list->count * sizeof *rows);
        used += list->count;
        if (ends != NULL) *ends++ = (int64_t)used;
    }
    return used;
}

/* The candidates have already passed all filters. */
static void restrict_to_candidates(const st_candidate_lists *lists, st_row_search *part) {
    part->request.search = lists->rows;
    part->request.search_count = lists->ends[part->request.queries - 1];
    part->options.search_ends = lists->ends;
    part->request.leave_out = NULL;
    part->options.leave_out_ends = NULL;
    part->excluded_count = 0;
}

/* Answers the `count` queries of a batch that are proved, or those that are not. */
static st_status search_some(const batch *of, uint8_t is_proved, size_t count) {
    const st_host *host = &of->search->resources->host;
    const size_t k = (size_t)of->arguments->request.k, query_bytes = of->search->cols * (size_t)st_dtype_size(of->search->query_dtype);
    const size_t excluded = is_proved ? 0 : copy_exclusions(of, NULL, NULL);
    const size_t bytes = (count * (2 * k + 1) + excluded) * sizeof(int64_t) + count * query_bytes;
    if (count == 0) return ST_OK;
    double *values = st_allocate(host, bytes);
    if (values == NULL) return st_fail(ST_E_MEMORY, "no memory for the %zu bytes of a search's workspace", bytes);
    int64_t *indices = (int64_t *)(void *)(values + count * k), *ends = indices + count * k, *exclusions = ends + count;
    char *queries = (char *)(exclusions + excluded);
    for (size_t query = 0, to = 0; query < of->count; query++)
        if (of->lists->is_proved[query] == is_proved)
            memcpy(queries + to++ * query_bytes, of->search->queries + (of->first + query) * query_bytes, query_bytes);
    st_row_search part = *of->arguments;
    part.queries = queries;
    part.request.queries = (int64_t)count;
    part.request.query_stride = part.request.cols;
    part.request.query_col_stride = 1;
    if (is_proved) {
        restrict_to_candidates(of->lists, &part);
    } else if (part.options.leave_out_ends != NULL) {
        part.request.leave_out_count = (int64_t)copy_exclusions(of, exclusions, ends);
        part.request.leave_out = exclusions;
        part.options.leave_out_ends = ends;
    }
    const st_status status = of->database->search(of->database->user, of->context, &part, indices, values);
    for (size_t query = 0, from = 0; query < of->count && status == ST_OK; query++) {
        if (of->lists->is_proved[query] != is_proved) continue;
        if (of->indices != NULL) memcpy(of->indices + (of->first + query) * k, indices + from * k, k * sizeof *indices);
        if (of->values != NULL) memcpy(of->values + (of->first + query) * k, values + from * k, k * sizeof *values);
        from++;
    }
    st_release(host, values, bytes);
    return status;
}

static st_status search_batches(st_device_filter *filter, batch *of, int64_t *proved) {
    const size_t queries = (size_t)of->arguments->request.queries;
    for (of->first = 0; of->first < queries; of->first += of->count) {
        size_t count = 0;
        of->count = queries - of->first < of->lists->batch ? queries - of->first : of->lists->batch;
        st_status status = st_device_filter_run(filter, of->first, of->count);
        if (status != ST_OK) return status;
        for (size_t query = 0; query < of->count; query++) count += of->lists->is_proved[query];
        status = search_some(of, 1, count);
        if (status == ST_OK) status = search_some(of, 0, of->count - count);
        if (status != ST_OK) return status;
        *proved += (int64_t)count;
    }
    return ST_OK;
}

st_status st_mirrored_search(st_context *context, const st_mirrored *database, const st_row_search *arguments, int64_t *indices,
                             double *values, int64_t *proved) {
    batch of = {.context = context, .database = database, .arguments = arguments, .indices = indices, .values = values};
    st_nearest_search *search;
    st_device_filter *filter = NULL;
    st_status status = st_row_search_open(context, arguments, &search);
    if (status != ST_OK) return status;
    of.search = search;
    status = st_device_filter_open(database, search, &filter, &of.lists);
    const int uses_gpu = status == ST_OK && of.lists->batch > 0;
    if (uses_gpu) status = search_batches(filter, &of, proved);
    st_device_filter_close(filter);
    st_nearest_close(search);
    return status != ST_OK || uses_gpu ? status : database->search(database->user, context, arguments, indices, values);
}
