/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * mpi_check.c - random requests over 1 to all processes of the program, columns cut anywhere: the bits of st_rank on the whole.
 *
 * Every process draws the same configuration from the same seed, and keeps its own columns.
 */
#include <inttypes.h>
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "rank_case.h"
#include "spiraltorch_mpi.h"
#include "whole_lines.h"

enum { MOST_PROCESSES = 64 };

struct output {
    char *values, *indices;
    size_t values_bytes, indices_bytes;
};

static struct output make_output(const rank_case *made) {
    struct output output;
    output.values_bytes = (size_t)(made->output_rows * made->values_stride * st_dtype_size(made->request.dtype));
    output.indices_bytes = (size_t)(made->output_rows * made->indices_stride * st_dtype_size(made->request.index_dtype));
    output.values = memset(need(output.values_bytes), 0x5a, output.values_bytes);
    output.indices = memset(need(output.indices_bytes), 0x5a, output.indices_bytes);
    return output;
}

/* Windows inside rows take some collective calls for each row: three rows say as much as forty. */
static void keep_few_rows(rank_case *made) {
    static const int64_t most = 3;
    if (made->output_rows <= most || made->request.kind == ST_TOPK || made->request.kind == ST_BOTTOMK) return;
    made->output_rows = most;
    if (made->row_list != NULL)
        made->row_list_count = most;
    else
        made->request.rows = most;
}

/* This process's columns: cuts at random, in random order. Some have none. */
static void cut_columns(random_state *random, int rank, int size, int64_t cols, int64_t *first, int64_t *count) {
    int64_t ends[MOST_PROCESSES + 1] = {0};
    int order[MOST_PROCESSES];
    const int even = random_one(random, 2);
    for (int i = 0; i < size; i++) {
        const uint64_t left = (uint64_t)(cols - ends[i]);
        ends[i + 1] = i + 1 == size ? cols : even ? cols * (i + 1) / size : ends[i] + (int64_t)random_below(random, left + 1);
        order[i] = i;
    }
    for (int i = size - 1; i > 0; i--) {
        const int other = (int)random_below(random, (uint64_t)i + 1), held = order[i];
        order[i] = order[other];
        order[other] = held;
    }
    *first = ends[order[rank]];
    *count = ends[order[rank] + 1] - *first;
}

/* The message of the whole, or the same behind the name of a process. */
static int same_message(const char *got, const char *want) {
    const char *behind = strstr(got, ": ");
    return strcmp(got, want) == 0 || (strncmp(got, "process ", 8) == 0 && behind != NULL && strcmp(behind + 2, want) == 0);
}

static int differs(const struct output *want, const struct output *got) {
    return memcmp(want->values, got->values, want->values_bytes) != 0 || memcmp(want->indices, got->indices, want->indices_bytes) != 0;
}

static int check_case(st_context *context, MPI_Comm comm, uint64_t seed) {
    rank_case made;
    random_state random = {~seed};
    int rank, size;
    int64_t first, count;
    MPI_Comm_rank(comm, &rank);
    MPI_Comm_size(comm, &size);
    rank_case_make(seed, NULL, &made);
    keep_few_rows(&made);
    cut_columns(&random, rank, size, made.request.cols, &first, &count);
    const int root = (int)random_below(&random, (uint64_t)size + 1) - 1, answers = root == -1 || root == rank;
    struct output want = make_output(&made), got = make_output(&made);
    st_rank_buffers buffers = {.struct_size = sizeof buffers,
                               .input = made.input,
                               .row_list = made.row_list,
                               .row_list_count = made.row_list_count,
                               .lengths = made.lengths,
                               .values = want.values,
                               .values_stride = made.values_stride,
                               .indices = want.indices,
                               .indices_stride = made.indices_stride};
    char message[512];
    const st_status expected = st_rank(context, &made.request, &buffers);
    snprintf(message, sizeof message, "%s", st_last_message());

    st_rank_request request = made.request;
    request.cols = count;
    buffers.input = count == 0 ? NULL : (const char *)made.input + first * request.col_stride * st_dtype_size(request.dtype);
    buffers.values = answers ? got.values : NULL;
    buffers.indices = answers ? got.indices : NULL;
    for (int64_t row = 0; row < request.rows && made.lengths != NULL; row++) {
        const int64_t left = made.lengths[row] - first;
        made.lengths[row] = left < 0 ? 0 : left < count ? left : count;
    }
    const st_status status = st_mpi_rank(context, comm, root, &request, first, &buffers);
    const int failed =
        status != expected || (status != ST_OK ? !same_message(st_last_message(), message) : answers && differs(&want, &got));
    if (failed)
        printf("FAILED: seed %" PRIu64 ", process %d of %d, root %d, columns %" PRId64 " to %" PRId64 ": status %d, not %d\n  %s\n  %s\n"
               "  kind %d dtype %s nan %d order %d rows %" PRId64 " cols %" PRId64 " k %" PRId64 " window [%" PRId64 ", %" PRId64 ")\n",
               seed, rank, size, root, first, first + count, status, expected, status == ST_OK ? "" : st_last_message(), message,
               request.kind, st_dtype_name(request.dtype), request.nan_rule, request.order, request.rows, made.request.cols, request.k,
               request.lo, request.hi);
    free(want.values);
    free(want.indices);
    free(got.values);
    free(got.indices);
    rank_case_free(&made);
    return failed;
}

/* Configuration i runs on 1 + i % size processes; the others are ahead meanwhile. */
static int check_cases(st_context *context, int rank, int size, uint64_t seed, int64_t configs) {
    MPI_Comm comms[MOST_PROCESSES] = {0};
    int failures = 0;
    for (int i = 0; i < size; i++) MPI_Comm_split(MPI_COMM_WORLD, rank <= i ? 0 : MPI_UNDEFINED, rank, &comms[i]);
    for (int64_t i = 0; i < configs; i++)
        if (comms[i % size] != MPI_COMM_NULL) failures += check_case(context, comms[i % size], seed + (uint64_t)i * 0x632be59bd9b4e019u);
    for (int i = 0; i < size; i++)
        if (comms[i] != MPI_COMM_NULL) MPI_Comm_free(&comms[i]);
    return failures;
}

int main(int argc, char **argv) {
    int rank, size, failures = 0;
    uint64_t seed = (uint64_t)time(NULL);
    int64_t configs = 200;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    for (int i = 1; i + 1 < argc; i += 2) {
        if (strcmp(argv[i], "--seed") == 0) seed = strtoull(argv[i + 1], NULL, 10);
        if (strcmp(argv[i], "--configs") == 0) configs = strtoll(argv[i + 1], NULL, 10);
    }
    MPI_Bcast(&seed, 1, MPI_UINT64_T, 0, MPI_COMM_WORLD);
    const st_context_options options = {.struct_size = sizeof options, .threads = 1};
    st_context *context = NULL;
    if (size > MOST_PROCESSES || st_context_create(&options, &context) != ST_OK) MPI_Abort(MPI_COMM_WORLD, 2);
    write_whole_lines();
    failures = check_cases(context, rank, size, seed, configs);
    st_context_destroy(context);
    MPI_Allreduce(MPI_IN_PLACE, &failures, 1, MPI_INT, MPI_SUM, MPI_COMM_WORLD);
    if (rank == 0) printf("seed %" PRIu64 ", %" PRId64 " configurations, %d failures\n", seed, configs, failures);
    MPI_Finalize();
    return failures > 0;
}
