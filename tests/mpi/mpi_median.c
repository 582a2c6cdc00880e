/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * mpi_median.c - the median of N float32 on all processes: fails where it takes more than 4 passes, or a process sends 1 MiB.
 */
#include <inttypes.h>
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>

#include "patient_mpi.h"
#include "rank_case.h"
#include "spiraltorch_mpi.h"
#include "whole_lines.h"

static int check_median(st_context *context, int rank, int size, int64_t total) {
    const int64_t first = total * rank / size, count = total * (rank + 1) / size - first;
    float *mine = need((size_t)count * sizeof *mine), median = 0;
    random_state random = {(uint64_t)rank};
    int64_t index = 0;
    for (int64_t i = 0; i < count; i++) mine[i] = (float)(random_next(&random) >> 40) / (1 << 24);
    st_rank_request request;
    st_rank_request_init(&request, ST_MIDK, 1, count, 1);
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = mine, .values = &median, .indices = &index};
    const double start = MPI_Wtime();
    const st_status status = st_mpi_rank(context, MPI_COMM_WORLD, -1, &request, first, &buffers);
    const st_traffic sent = st_traffic_so_far;
    printf("process %d: median %.4f at %" PRId64 ", %" PRId64 " passes, %" PRId64 " bytes sent, %.0f ms\n", rank, (double)median, index,
           sent.sums, sent.bytes, 1e3 * (MPI_Wtime() - start));
    free(mine);
    return status != ST_OK || sent.sums > 4 || sent.bytes >= 1 << 20 || median < 0.49f || median > 0.51f;
}

int main(int argc, char **argv) {
    const st_context_options options = {.struct_size = sizeof options, .threads = 1};
    st_context *context = NULL;
    int rank, size;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    if (argc != 2 || st_context_create(&options, &context) != ST_OK) MPI_Abort(MPI_COMM_WORLD, 2);
    write_whole_lines();
    const int failed = check_median(context, rank, size, strtoll(argv[1], NULL, 10));
    st_context_destroy(context);
    MPI_Finalize();
    return failed;
}
