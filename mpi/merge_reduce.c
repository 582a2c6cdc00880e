/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * merge_reduce.c - distributed top-k. Each process selects its local best `front` elements, and one MPI_Reduce merges them.
 *
 * The entries of a row form one element of an MPI datatype, so MPI is free to split the work by rows and to use a tree or a ring:
 *
 *     front indices (int64, global; padded with -1) | front values, padded to a multiple of 8 bytes
 *
 * The reduction operator reads its parameters from an attribute of the datatype. It merges in place, without allocating.
 */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "call.h"
#include "spiraltorch/stream.h"

/* What a datatype's rows are. */
struct fronts {
    st_context *context;
    st_dtype dtype;
    int32_t descending, nan_rule;
    int64_t front;
    size_t row_bytes;
    st_status status; /* ST_OK, or the error of a merge that failed on this process */
};

static int fronts_key = MPI_KEYVAL_INVALID;
static pthread_once_t fronts_key_made = PTHREAD_ONCE_INIT;

/* Creates the attribute key. MPI may duplicate a datatype, so MPI_TYPE_DUP_FN copies the attribute to the duplicate. */
static void make_fronts_key(void) { MPI_Type_create_keyval(MPI_TYPE_DUP_FN, MPI_TYPE_NULL_DELETE_FN, &fronts_key, NULL); }

static void merge_rows(void *from, void *into, int *count, MPI_Datatype *type) {
    struct fronts *fronts = NULL;
    int found = 0;
    MPI_Type_get_attr(*type, fronts_key, &fronts, &found);
    /* MPI must pass the datatype of the reduction. A reduction operator cannot return an error, so it aborts otherwise. */
    if (!found) MPI_Abort(MPI_COMM_WORLD, 1);
    const int64_t widths[2] = {fronts->front, fronts->front};
    for (int i = 0; i < *count; i++) {
        char *a = (char *)from + (size_t)i * fronts->row_bytes, *b = (char *)into + (size_t)i * fronts->row_bytes;
        const int64_t *const indices[2] = {(const int64_t *)a, (const int64_t *)b};
        const void *const values[2] = {indices[0] + fronts->front, indices[1] + fronts->front};
        const st_merge_request request = {.struct_size = sizeof request,
                                          .dtype = fronts->dtype,
                                          .descending = fronts->descending,
                                          .nan_rule = fronts->nan_rule,
                                          .parts = 2,
                                          .k = fronts->front,
                                          .widths = widths,
                                          .values = values,
                                          .indices = indices};
        const st_status status = st_rank_merge(fronts->context, &request, (int64_t *)b + fronts->front, (int64_t *)b);
        if (status != ST_OK) fronts->status = status;
    }
}

/* Selects the first `kept` ranks of each row from this process's columns. A shorter row yields fewer entries. */
static st_status select_kept(st_mpi_call *call, const struct fronts *fronts, int64_t kept, void *values, int64_t *indices) {
    st_rank_request request = call->request;
    st_rank_buffers buffers = call->buffers;
    request.kind = fronts->descending ? ST_TOPK : ST_BOTTOMK;
    request.k = kept;
    request.index_dtype = ST_I64;
    request.order = ST_SORTED;
    request.outputs = ST_OUT_VALUES | ST_OUT_INDICES;
    buffers.values = values;
    buffers.indices = indices;
    buffers.values_stride = buffers.indices_stride = kept;
    const st_status status = st_rank(call->context, &request, &buffers);
    return status == ST_E_NAN ? st_mpi_find_nan(call) : status;
}

/* Packs each row's values and global indices together. rows must be zeroed. */
static void lay_out(const st_mpi_call *call, const struct fronts *fronts, int64_t kept, const char *values, const int64_t *indices,
                    char *rows) {
    const int64_t size = st_dtype_size(fronts->dtype);
    for (int64_t row = 0; row < call->output_rows; row++, rows += fronts->row_bytes) {
        int64_t *to = (int64_t *)rows;
        for (int64_t i = 0; i < fronts->front; i++) {
            const int64_t index = i < kept ? indices[row * kept + i] : -1;
            to[i] = index < 0 ? -1 : index + call->first;
        }
        if (kept > 0) memcpy(to + fronts->front, values + row * kept * size, (size_t)(kept * size));
    }
}

static st_status select_fronts(st_mpi_call *call, const struct fronts *fronts, char *rows) {
    const int64_t kept = fronts->front < call->request.cols ? fronts->front : call->request.cols;
    const size_t entries = (size_t)(call->output_rows * kept), size = (size_t)st_dtype_size(fronts->dtype);
    int64_t *indices = malloc((entries + 1) * (sizeof *indices + size)); /* and the values behind them */
    if (indices == NULL) return st_mpi_fail(ST_E_MEMORY, "no memory for %zu entries", entries);
    const st_status status = kept > 0 ? select_kept(call, fronts, kept, indices + entries, indices) : ST_OK;
    if (status == ST_OK) lay_out(call, fronts, kept, (char *)(indices + entries), indices, rows);
    free(indices);
    return status;
}

/*
 * Merges the rows of all processes into `rows`. `own` holds this process's rows. On a root it is a separate buffer, because MPICH 4.0.2
 * crashes on MPI_IN_PLACE if the root is not the first process on its machine.
 */
static st_status reduce_rows(const st_mpi_call *call, struct fronts *fronts, const char *own, char *rows) {
    MPI_Datatype type;
    MPI_Op merge;
    pthread_once(&fronts_key_made, make_fronts_key);
    st_status status = st_mpi_status(MPI_Type_contiguous((int)(fronts->row_bytes / 8), MPI_INT64_T, &type));
    if (status != ST_OK) return status;
    MPI_Type_commit(&type);
    MPI_Type_set_attr(type, fronts_key, fronts);
    MPI_Op_create(merge_rows, 1, &merge);
    const int64_t most = 1 << 30;
    for (int64_t at = 0; at < call->output_rows && status == ST_OK; at += most) {
        const int count = (int)(call->output_rows - at < most ? call->output_rows - at : most);
        char *slice = rows + (size_t)at * fronts->row_bytes;
        if (call->root == -1)
            status = st_mpi_status(MPI_Allreduce(MPI_IN_PLACE, slice, count, type, merge, call->comm));
        else
            status = st_mpi_status(
                MPI_Reduce(own + (size_t)at * fronts->row_bytes, call->answers ? slice : NULL, count, type, merge, call->root, call->comm));
    }
    MPI_Op_free(&merge);
    MPI_Type_free(&type);
    return status;
}

/* Writes the requested window of each merged row to the outputs. lengths is NULL if every row has all columns. */
static st_status write_answer(const st_mpi_call *call, const struct fronts *fronts, char *rows, const int64_t *lengths) {
    const int64_t size = st_dtype_size(fronts->dtype);
    st_status status = ST_OK;
    for (int64_t row = 0; row < call->output_rows && status == ST_OK; row++, rows += fronts->row_bytes) {
        int64_t lo, hi, *indices = (int64_t *)rows;
        st_mpi_window(call, lengths != NULL ? lengths[row] : call->total, &lo, &hi);
        status = st_mpi_write_row(call, row, (char *)(indices + fronts->front) + lo * size, indices + lo, hi - lo);
    }
    return status;
}

st_status st_mpi_merge_fronts(st_mpi_call *call, int64_t front) {
    const int64_t size = st_dtype_size(call->request.dtype);
    struct fronts fronts = {.context = call->context,
                            .dtype = call->request.dtype,
                            .descending = st_mpi_descends(call),
                            .front = front,
                            .row_bytes = (size_t)(front * 8 + (front * size + 7) / 8 * 8)};
    /* With ST_NAN_ERROR, the local selections fail on any NaN, so the merges never see one. */
    fronts.nan_rule = call->request.nan_rule == ST_NAN_ERROR ? ST_NAN_GREATEST : call->request.nan_rule;
    char *rows = calloc((size_t)call->output_rows, fronts.row_bytes);
    const int is_root = call->root != -1 && call->answers;
    char *own = is_root ? calloc((size_t)call->output_rows, fronts.row_bytes) : rows;
    int64_t *lengths = call->ragged ? calloc((size_t)call->output_rows, sizeof *lengths) : NULL;
    st_status status = st_mpi_check_outputs(call);
    if (status == ST_OK && (rows == NULL || own == NULL || (call->ragged && lengths == NULL)))
        status = st_mpi_fail(ST_E_MEMORY, "no memory for %lld entries of %lld rows", (long long)front, (long long)call->output_rows);
    else if (status == ST_OK)
        status = select_fronts(call, &fronts, own);
    for (int64_t row = 0; row < call->output_rows && lengths != NULL && status == ST_OK; row++) lengths[row] = st_mpi_row_count(call, row);
    status = st_mpi_agree(call, status);
    if (status == ST_OK && call->ragged) status = st_mpi_sum_lengths(call, lengths);
    if (status == ST_OK) {
        status = reduce_rows(call, &fronts, own, rows);
        if (status == ST_OK) status = fronts.status;
        if (status == ST_OK && call->answers) status = write_answer(call, &fronts, rows, lengths);
        status = st_mpi_agree(call, status);
    }
    free(lengths);
    if (is_root) free(own);
    free(rows);
    return status;
}
