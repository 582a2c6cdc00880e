/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* error_agreement.c - makes all processes return the same status and message when any of them fails. */
#include <stdlib.h>
#include <string.h>

#include "call.h"

/* An error's status and message, in the form that is broadcast. */
struct report {
    int32_t status;
    char message[512];
};

/* Broadcasts the error of process `from`, the lowest one that failed, and returns that error on every process. */
static st_status spread(const st_mpi_call *call, int from, st_status status) {
    struct report report = {.status = status};
    if (call->rank == from) strncpy(report.message, st_last_message(), sizeof report.message - 1);
    const st_status sent = st_mpi_status(MPI_Bcast(&report, (int)sizeof report, MPI_BYTE, from, call->comm));
    if (sent != ST_OK) return sent;
    report.message[sizeof report.message - 1] = 0;
    return st_mpi_fail(report.status, "process %d: %s", from, report.message);
}

static st_status name_nan(const st_mpi_call *call, int has_one) {
    int64_t row = has_one ? call->nan_row : INT64_MAX, lowest = INT64_MAX, column = INT64_MAX;
    st_status sent = st_mpi_status(MPI_Allreduce(&row, &lowest, 1, MPI_INT64_T, MPI_MIN, call->comm));
    if (row == lowest) column = call->nan_column;
    if (sent == ST_OK) sent = st_mpi_status(MPI_Allreduce(MPI_IN_PLACE, &column, 1, MPI_INT64_T, MPI_MIN, call->comm));
    if (sent != ST_OK) return sent;
    return st_mpi_fail(ST_E_NAN, "row %lld, column %lld is NaN, and the NaN policy is error", (long long)lowest, (long long)column);
}

/*
 * Encodes a status as a key whose minimum over all processes tells which error to report. The key is the MPI rank for an ordinary error,
 * the number of processes for ST_E_NAN, and INT64_MAX for success.
 */
static int64_t fare(const st_mpi_call *call, st_status status) {
    return status == ST_OK ? INT64_MAX : status == ST_E_NAN ? call->size : call->rank;
}

static st_status judge(const st_mpi_call *call, int64_t worst, st_status status) {
    if (worst == INT64_MAX) return ST_OK;
    return worst < call->size ? spread(call, (int)worst, status) : name_nan(call, status == ST_E_NAN);
}

st_status st_mpi_agree(st_mpi_call *call, st_status status) {
    int64_t worst = fare(call, status);
    const st_status sent = st_mpi_status(MPI_Allreduce(MPI_IN_PLACE, &worst, 1, MPI_INT64_T, MPI_MIN, call->comm));
    return sent != ST_OK ? sent : judge(call, worst, status);
}

/* The arguments that must be equal on all processes. */
enum { FIELDS = 13 };
static const char *const field_names[FIELDS] = {"root",       "kind", "dtype", "index_dtype", "nan_rule", "order",   "outputs",
                                                "descending", "rows", "k",     "lo",          "hi",       "row_list"};

/* Returns a nonzero FNV-1a hash of the row list, or 0 if there is no list. */
static int64_t hash_rows(const st_rank_buffers *buffers) {
    uint64_t hash = 14695981039346656037u;
    if (buffers->row_list == NULL) return 0;
    for (int64_t i = 0; i < buffers->row_list_count; i++)
        for (int byte = 0; byte < 8; byte++) hash = (hash ^ ((uint64_t)buffers->row_list[i] >> 8 * byte & 255)) * 1099511628211u;
    return (int64_t)(hash | 1);
}

/* Collects the arguments named in field_names. Those that the request's kind ignores become 0, so they always compare equal. */
static void read_fields(const st_mpi_call *call, int64_t fields[FIELDS]) {
    const st_rank_request *request = &call->request;
    const int windowed = request->kind == ST_WINDOW;
    const int64_t own[FIELDS] = {call->root,
                                 request->kind,
                                 request->dtype,
                                 request->index_dtype,
                                 request->nan_rule,
                                 request->order,
                                 request->outputs,
                                 windowed ? request->descending : 0,
                                 request->rows,
                                 windowed ? 0 : request->k,
                                 windowed ? request->lo : 0,
                                 windowed ? request->hi : 0,
                                 hash_rows(&call->buffers)};
    memcpy(fields, own, sizeof own);
}

/*
 * The data of the first MPI_Allreduce, which takes the minimum of each member. low[i] is argument i and high[i] is its bitwise complement,
 * so one reduction finds both the minimum and the maximum. A process that could not read its arguments sends INT64_MAX for both.
 */
struct opening {
    int64_t worst, no_lengths, low[FIELDS], high[FIELDS];
};

static void read_opening(const st_mpi_call *call, st_status status, struct opening *opening) {
    int64_t fields[FIELDS] = {0};
    if (call->given) read_fields(call, fields);
    opening->worst = fare(call, status);
    opening->no_lengths = call->buffers.lengths == NULL;
    for (int i = 0; i < FIELDS; i++) {
        opening->low[i] = call->given ? fields[i] : INT64_MAX;
        opening->high[i] = call->given ? ~fields[i] : INT64_MAX;
    }
}

/*
 * Checks that all processes passed the same arguments, and agrees on a status. A mismatch is the root cause, so it takes precedence over a
 * local error, such as an argument that is out of range on one process.
 */
static st_status compare_fields(st_mpi_call *call, st_status status) {
    struct opening opening;
    read_opening(call, status, &opening);
    const int count = (int)(sizeof opening / sizeof(int64_t));
    const st_status sent = st_mpi_status(MPI_Allreduce(MPI_IN_PLACE, &opening, count, MPI_INT64_T, MPI_MIN, call->comm));
    if (sent != ST_OK) return sent;
    call->ragged = !opening.no_lengths;
    for (int i = 0; i < FIELDS; i++) {
        const int64_t low = opening.low[i], high = ~opening.high[i];
        if (low == high || opening.high[i] == INT64_MAX) continue;
        if (i == FIELDS - 1) return st_mpi_fail(ST_E_ARGUMENT, "row_list is not the same on all processes");
        return st_mpi_fail(ST_E_ARGUMENT, "%s is %lld on one process and %lld on another; it must be the same on all", field_names[i],
                           (long long)low, (long long)high);
    }
    return judge(call, opening.worst, status);
}

static int compare_columns(const void *a, const void *b) {
    const st_mpi_columns *left = a, *right = b;
    if (left->first != right->first) return left->first < right->first ? -1 : 1;
    if ((left->count == 0) != (right->count == 0)) return left->count == 0 ? -1 : 1;
    return left->process < right->process ? -1 : 1;
}

/* Checks that the sorted column ranges have no gaps or overlaps, and sets call->part and call->total. */
static st_status check_columns(st_mpi_call *call) {
    int64_t end = 0;
    for (int i = 0; i < call->size; i++) {
        const st_mpi_columns *columns = &call->columns[i];
        if (columns->process == call->rank) call->part = i;
        if (columns->count > 0 && columns->first != end)
            return st_mpi_fail(ST_E_ARGUMENT,
                               "first is %lld on process %lld, but the columns before it end at %lld; each must be held once",
                               (long long)columns->first, (long long)columns->process, (long long)end);
        end += columns->count;
    }
    call->total = end;
    return ST_OK;
}

/* Checks the limits that depend on the total number of columns on all processes. */
static st_status check_whole(const st_mpi_call *call) {
    const st_rank_request *request = &call->request;
    const char *name = request->kind == ST_WINDOW ? "hi" : "k";
    const int64_t end = request->kind == ST_WINDOW ? request->hi : request->k;
    if (end > call->total)
        return st_mpi_fail(ST_E_ARGUMENT, "%s is %lld but the processes have %lld columns in all; %s must be at most that", name,
                           (long long)end, (long long)call->total, name);
    if (request->index_dtype == ST_I32 && call->total > INT32_MAX)
        return st_mpi_fail(ST_E_ARGUMENT, "index_dtype is ST_I32 but the processes have %lld columns in all; use ST_I64 for 2^31 or more",
                           (long long)call->total);
    return ST_OK;
}

st_status st_mpi_agree_on_request(st_mpi_call *call, st_status status) {
    status = compare_fields(call, status);
    if (status != ST_OK) return status;
    const st_mpi_columns own = {call->first, call->request.cols, call->rank};
    status = st_mpi_status(MPI_Allgather(&own, 3, MPI_INT64_T, call->columns, 3, MPI_INT64_T, call->comm));
    if (status != ST_OK) return status;
    qsort(call->columns, (size_t)call->size, sizeof own, compare_columns);
    status = check_columns(call);
    return status == ST_OK ? check_whole(call) : status;
}
