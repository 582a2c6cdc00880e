/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rank.c - st_mpi_rank: validates the request on all processes, and chooses the algorithm for the window. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "call.h"
#include "spiraltorch/backend.h"

/*
 * A window that ends at or before this rank is found by merging, because sending that many entries costs no more than sending the counts of
 * a counting pass. Tests override the value.
 */
#ifndef ST_MPI_NEAR
#define ST_MPI_NEAR 2048
#endif

st_status st_mpi_fail(st_status status, const char *format, ...) {
    char text[512];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    return st_backend_fail(status, text);
}

st_status st_mpi_status(int code) {
    char text[MPI_MAX_ERROR_STRING] = "";
    int length = 0;
    if (code == MPI_SUCCESS) return ST_OK;
    MPI_Error_string(code, text, &length);
    return st_mpi_fail(ST_E_IO, "MPI: %s", text);
}

/* Checks that MPI is running and that comm is an intracommunicator. Each process can detect these errors without communication. */
static st_status check_mpi(MPI_Comm comm) {
    int started = 0, ended = 0, between = 0;
    MPI_Initialized(&started);
    if (started) MPI_Finalized(&ended);
    if (!started || ended)
        return st_mpi_fail(ST_E_STATE, "MPI is %s; call st_mpi_rank between MPI_Init and MPI_Finalize",
                           ended ? "finalised" : "not initialized");
    if (comm == MPI_COMM_NULL) return st_mpi_fail(ST_E_ARGUMENT, "comm is MPI_COMM_NULL; this process is not in that communicator");
    MPI_Comm_test_inter(comm, &between);
    return between ? st_mpi_fail(ST_E_ARGUMENT, "comm is an intercommunicator; merge its groups with MPI_Intercomm_merge") : ST_OK;
}

static st_status rank_rows(st_mpi_call *call) {
    int64_t lo, hi;
    if (call->output_rows == 0 || call->width == 0) return ST_OK;
    st_mpi_window(call, call->total, &lo, &hi);
    return lo == 0 || hi <= ST_MPI_NEAR ? st_mpi_merge_fronts(call, hi) : st_mpi_search_windows(call);
}

st_status st_mpi_rank(st_context *context, MPI_Comm comm, int32_t root, const st_rank_request *request, int64_t first,
                      const st_rank_buffers *buffers) {
    st_mpi_call call = {.context = context, .comm = comm, .root = root, .first = first};
    st_status status = check_mpi(comm);
    if (status != ST_OK) return status;
    MPI_Comm_rank(comm, &call.rank);
    MPI_Comm_size(comm, &call.size);
    call.columns = calloc((size_t)call.size, sizeof *call.columns);
    if (call.columns == NULL)
        status = st_mpi_fail(ST_E_MEMORY, "no memory for a list of %d processes", call.size);
    else
        status = st_mpi_check_arguments(&call, request, buffers);
    status = st_mpi_agree_on_request(&call, status);
    if (status == ST_OK) status = rank_rows(&call);
    free(call.columns);
    return status;
}
