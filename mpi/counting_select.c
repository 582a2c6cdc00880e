/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * counting_select.c - distributed selection of interior windows, such as the median. Each process runs the library's counting passes on
 * its shard, and one MPI_Allreduce per pass sums the counts. The few elements near the window are then gathered and merged.
 */
#include <stdlib.h>
#include <string.h>

#include "call.h"
#include "spiraltorch/passes.h"
#include "spiraltorch/stream.h"

enum {
    COUNTS = 4352, /* the most counts that a pass sums, unless twice the number of processes is larger */
    BLOCK = 4096   /* elements per copy from a strided row */
};

/* Work buffers that are reused for every row. close_search also frees a partly allocated set. */
struct search {
    uint64_t *sums; /* [0]: the number of failed processes; [1] onward: the counts of a pass */
    int64_t sum_count;
    int64_t *found_counts;    /* the number of candidates on each process */
    int *counts, *places;     /* found_counts as int, and their prefix sums, for MPI_Gatherv */
    const void **part_values; /* each process's slice of `values` and `indices`, for st_rank_merge */
    const int64_t **part_indices;
    char *values, *merged; /* the gathered candidates, and the result of merging them */
    int64_t *indices, *merged_indices;
    int64_t *lengths; /* the length of each output row, summed over all processes */
    uint64_t block[BLOCK];
};

static void close_search(struct search *search) {
    if (search == NULL) return;
    void *const all[] = {search->sums,
                         search->found_counts,
                         search->counts,
                         search->places,
                         (void *)search->part_values,
                         (void *)search->part_indices,
                         search->values,
                         search->merged,
                         search->indices,
                         search->merged_indices,
                         search->lengths};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) free(all[i]);
    free(search);
}

/* Allocates the work buffers, or returns NULL. Only processes that receive the result get room for the candidates. */
static struct search *open_search(const st_mpi_call *call) {
    struct search *search = calloc(1, sizeof *search);
    if (search == NULL) return NULL;
    const size_t size = (size_t)st_dtype_size(call->request.dtype), processes = (size_t)call->size;
    const size_t room = call->answers ? (size_t)call->width + ST_MPI_CANDIDATES : 1;
    search->sum_count = 1 + (2 * call->size > COUNTS ? 2 * call->size : COUNTS);
    search->sums = calloc((size_t)search->sum_count, sizeof *search->sums);
    search->found_counts = calloc(processes, sizeof *search->found_counts);
    search->counts = calloc(processes, sizeof *search->counts);
    search->places = calloc(processes, sizeof *search->places);
    search->part_values = calloc(processes, sizeof *search->part_values);
    search->part_indices = calloc(processes, sizeof *search->part_indices);
    search->values = malloc(room * size);
    search->merged = malloc(room * size);
    search->indices = malloc(room * sizeof *search->indices);
    search->merged_indices = malloc(room * sizeof *search->merged_indices);
    search->lengths = calloc((size_t)call->output_rows, sizeof *search->lengths);
    if (search->sums && search->found_counts && search->counts && search->places && search->part_values && search->part_indices &&
        search->values && search->merged && search->indices && search->merged_indices && search->lengths)
        return search;
    close_search(search);
    return NULL;
}

/* Pushes this process's elements of a row, which may be strided. */
static st_status push_row(const st_mpi_call *call, struct search *search, int64_t output_row, st_passes *passes) {
    const int64_t size = st_dtype_size(call->request.dtype), count = st_mpi_row_count(call, output_row);
    const int64_t stride = call->request.col_stride * size;
    const char *from = (const char *)call->buffers.input + st_mpi_row(call, output_row) * call->request.row_stride * size;
    if (call->request.col_stride == 1) return st_passes_push(passes, from, count);
    st_status status = ST_OK;
    for (int64_t done = 0; done < count && status == ST_OK; done += BLOCK) {
        const int64_t part = count - done < BLOCK ? count - done : BLOCK;
        for (int64_t i = 0; i < part; i++) memcpy((char *)search->block + i * size, from + (done + i) * stride, (size_t)size);
        status = st_passes_push(passes, search->block, part);
    }
    return status;
}

/* Runs the counting passes over one row. If any process fails, *all_well becomes 0 on every process. */
static st_status run_passes(const st_mpi_call *call, struct search *search, int64_t output_row, st_passes *passes, st_status status,
                            int *all_well) {
    int32_t more = ST_PASS_NONE;
    if (status == ST_OK) status = st_passes_next(passes, &more);
    do {
        uint64_t *counts = NULL;
        int64_t length = 0;
        if (status == ST_OK && more == ST_PASS_ELEMENTS) status = push_row(call, search, output_row, passes);
        if (status == ST_OK) status = st_passes_counts(passes, &counts, &length);
        memset(search->sums, 0, (size_t)search->sum_count * sizeof *search->sums);
        search->sums[0] = status != ST_OK;
        if (status == ST_OK) memcpy(search->sums + 1, counts, (size_t)length * sizeof *counts);
        const st_status sent =
            st_mpi_status(MPI_Allreduce(MPI_IN_PLACE, search->sums, (int)search->sum_count, MPI_UINT64_T, MPI_SUM, call->comm));
        *all_well = sent == ST_OK && search->sums[0] == 0 && counts != NULL;
        if (!*all_well) return sent != ST_OK ? sent : status;
        memcpy(counts, search->sums + 1, (size_t)length * sizeof *counts);
        /* Every process now has the same sums, so this call fails on all of them or on none. */
        status = st_passes_next(passes, &more);
    } while (status != ST_OK || more != ST_PASS_NONE);
    return status;
}

static MPI_Datatype element_type(int64_t size) {
    return size == 8 ? MPI_UINT64_T : size == 4 ? MPI_UINT32_T : size == 2 ? MPI_UINT16_T : MPI_UINT8_T;
}

static st_status gather(const st_mpi_call *call, const struct search *search, const void *own, int count, void *all, MPI_Datatype type) {
    if (call->root == -1) return st_mpi_status(MPI_Allgatherv(own, count, type, all, search->counts, search->places, type, call->comm));
    return st_mpi_status(MPI_Gatherv(own, count, type, all, search->counts, search->places, type, call->root, call->comm));
}

/* Gathers the candidates on the processes that receive the result. If any process fails, *all_well becomes 0 on every process. */
static st_status gather_found(const st_mpi_call *call, struct search *search, st_passes *passes, int64_t *before, int *all_well) {
    const int64_t size = st_dtype_size(call->request.dtype);
    int64_t count = 0;
    st_status status = st_passes_candidates(passes, &count, before, NULL, NULL);
    char *own = malloc((size_t)(count + 1) * (size_t)(size + 8));
    int64_t *own_indices = (int64_t *)own;
    if (own == NULL) status = st_mpi_fail(ST_E_MEMORY, "no memory for %lld elements near the window", (long long)count);
    if (status == ST_OK) status = st_passes_candidates(passes, &count, before, own_indices + count, own_indices);
    const int64_t said = status == ST_OK ? count : -1;
    st_status sent = st_mpi_status(MPI_Allgather(&said, 1, MPI_INT64_T, search->found_counts, 1, MPI_INT64_T, call->comm));
    *all_well = sent == ST_OK;
    int place = 0;
    for (int i = 0; i < call->size; i++) {
        if (search->found_counts[i] < 0) *all_well = 0;
        search->counts[i] = (int)search->found_counts[i];
        search->places[i] = place;
        place += search->counts[i];
    }
    if (*all_well) sent = gather(call, search, own_indices, (int)count, search->indices, MPI_INT64_T);
    if (*all_well && sent == ST_OK) sent = gather(call, search, own_indices + count, (int)count, search->values, element_type(size));
    free(own);
    return sent != ST_OK ? sent : status;
}

/* Merges the gathered candidates, and writes ranks [lo, hi) of the row. `before` elements of the row rank ahead of all candidates. */
static st_status merge_found(const st_mpi_call *call, struct search *search, int64_t output_row, const st_stream_options *options,
                             int64_t before) {
    const int64_t size = st_dtype_size(options->dtype);
    for (int i = 0; i < call->size; i++) {
        search->part_values[i] = search->values + search->places[i] * size;
        search->part_indices[i] = search->indices + search->places[i];
    }
    const st_merge_request request = {.struct_size = sizeof request,
                                      .dtype = options->dtype,
                                      .descending = options->descending,
                                      .nan_rule = options->nan_rule,
                                      .parts = call->size,
                                      .k = options->hi - before,
                                      .widths = search->found_counts,
                                      .values = search->part_values,
                                      .indices = search->part_indices};
    const st_status status = st_rank_merge(call->context, &request, search->merged, search->merged_indices);
    if (status != ST_OK) return status;
    const int64_t skipped = options->lo - before;
    return st_mpi_write_row(call, output_row, search->merged + skipped * size, search->merged_indices + skipped, options->hi - options->lo);
}

/*
 * Selects the window of one row, and returns this process's status. `status` is its status so far: a process that has already failed still
 * joins the collective calls, until the others have learned of the failure. *all_well is then 0 on every process.
 */
static st_status search_row(const st_mpi_call *call, struct search *search, int64_t output_row, st_status status, int *all_well) {
    st_passes *passes = NULL;
    int64_t before = 0;
    st_stream_options options = {.struct_size = sizeof options,
                                 .dtype = call->request.dtype,
                                 .descending = st_mpi_descends(call),
                                 .nan_rule = call->request.nan_rule,
                                 .length = search->lengths[output_row]};
    if (options.nan_rule == ST_NAN_ERROR) options.nan_rule = ST_NAN_GREATEST; /* The input is already known to have no NaN. */
    st_mpi_window(call, options.length, &options.lo, &options.hi);
    if (options.hi == options.lo) {
        if (status != ST_OK || !call->answers) return status;
        return st_mpi_write_row(call, output_row, search->merged, search->merged_indices, 0);
    }
    if (status == ST_OK)
        status = st_passes_open_part(call->context, &options, call->part, call->size, call->first, st_mpi_row_count(call, output_row),
                                     ST_MPI_CANDIDATES, &passes);
    status = run_passes(call, search, output_row, passes, status, all_well);
    if (*all_well) status = gather_found(call, search, passes, &before, all_well);
    if (*all_well && call->answers && status == ST_OK) status = merge_found(call, search, output_row, &options, before);
    st_passes_close(passes);
    return status;
}

st_status st_mpi_search_windows(st_mpi_call *call) {
    struct search *search = open_search(call);
    st_status status = st_mpi_check_outputs(call);
    if (status == ST_OK && search == NULL)
        status = st_mpi_fail(ST_E_MEMORY, "no memory for a window of %lld elements", (long long)call->width);
    if (status == ST_OK) status = st_mpi_check_rows(call);
    if (status == ST_OK && call->request.nan_rule == ST_NAN_ERROR) status = st_mpi_find_nan(call);
    status = st_mpi_agree(call, status);
    if (status == ST_OK) {
        int all_well = 1;
        for (int64_t row = 0; row < call->output_rows; row++) search->lengths[row] = st_mpi_row_count(call, row);
        status = st_mpi_sum_lengths(call, search->lengths, call->output_rows);
        for (int64_t row = 0; row < call->output_rows && all_well; row++) status = search_row(call, search, row, status, &all_well);
        status = st_mpi_agree(call, status);
    }
    close_search(search);
    return status;
}
