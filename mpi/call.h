/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * call.h - the state of one st_mpi_rank call.
 *
 * The sequence of MPI calls must never depend on information that only one process has, or the others would deadlock. A process that fails
 * therefore keeps its status and continues to the next st_mpi_agree, where all processes stop together.
 */
#ifndef ST_MPI_CALL_H
#define ST_MPI_CALL_H

#include <spiraltorch_mpi.h>

/*
 * The counting passes stop once at most this many candidates remain in addition to the window's own elements. The candidates are then
 * gathered. Tests override the value.
 */
#ifndef ST_MPI_CANDIDATES
#define ST_MPI_CANDIDATES (1 << 14)
#endif

/* The merge takes as many rows at a time as have this many entries together, and at least one. So both algorithms need similar memory. */
#define ST_MPI_BATCH ((int64_t)4 * ST_MPI_CANDIDATES)

/* The range of columns on one process. */
typedef struct st_mpi_columns {
    int64_t first, count, process;
} st_mpi_columns;

typedef struct st_mpi_call {
    st_context *context;
    MPI_Comm comm;
    int rank, size;
    int32_t root;
    int answers;             /* this process receives the result */
    int given;               /* request and buffers are copied, though perhaps not valid */
    st_rank_request request; /* the local request */
    st_rank_buffers buffers;
    int64_t first, width, output_rows;
    int64_t total;           /* columns on all processes together */
    int ragged;              /* some process has lengths */
    int32_t part;            /* this process's position in column order */
    st_mpi_columns *columns; /* the column range of each process, sorted by first column */
    int64_t nan_row, nan_column;
} st_mpi_call;

/* Sets a printf-style error message, and returns status. */
st_status st_mpi_fail(st_status status, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Converts an MPI return code to a status. A failure is ST_E_IO with MPI's error string. */
st_status st_mpi_status(int code);

/* Validates and copies the local arguments, without communication. */
st_status st_mpi_check_arguments(st_mpi_call *call, const st_rank_request *request, const st_rank_buffers *buffers);

/* Validates the outputs of a receiving process. Call it after k is validated, because their size depends on k. */
st_status st_mpi_check_outputs(st_mpi_call *call);

/* Agrees on one status: the error of the lowest failed process, or ST_E_NAN for the first NaN in row-major order. */
st_status st_mpi_agree(st_mpi_call *call, st_status status);

/* The initial agreement. It also compares the request fields, and tells every process the column ranges of the others. */
st_status st_mpi_agree_on_request(st_mpi_call *call, st_status status);

/* Validates the input pointer, the row list, and the lengths of the requested rows. */
st_status st_mpi_check_rows(const st_mpi_call *call);

/* Returns ST_E_NAN if a requested row has a local NaN, and stores the position of the first in *call. */
st_status st_mpi_find_nan(st_mpi_call *call);

/* The input row for an output row, and its local element count. */
int64_t st_mpi_row(const st_mpi_call *call, int64_t output_row);
int64_t st_mpi_row_count(const st_mpi_call *call, int64_t output_row);

/* Stores the ranks [*lo, *hi) that the request selects from a row of `length` elements. */
void st_mpi_window(const st_mpi_call *call, int64_t length, int64_t *lo, int64_t *hi);
/* Returns whether ranks count from the largest element. This is the same for all rows. */
int32_t st_mpi_descends(const st_mpi_call *call);

/* Replaces the local lengths of `count` rows with their totals over all processes. */
st_status st_mpi_sum_lengths(const st_mpi_call *call, int64_t *lengths, int64_t count);

/*
 * Writes one output row from `count` values and their indices, which are sorted by rank. If the request is ST_UNSORTED, both arrays are
 * first sorted by index in place. Errors: ST_E_MEMORY.
 */
st_status st_mpi_write_row(const st_mpi_call *call, int64_t output_row, char *values, int64_t *indices, int64_t count);

/* The two algorithms: a merge reduction for windows near the front of a row, and counting passes for all others. */
st_status st_mpi_merge_fronts(st_mpi_call *call, int64_t front);
st_status st_mpi_search_windows(st_mpi_call *call);

#endif
