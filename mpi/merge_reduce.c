/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * merge_reduce.c - distributed top-k. Each process selects its local best `front` elements, and MPI_Reduce merges them.
 * Rows are merged in batches, so memory does not grow with their number.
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

/* The output rows [start, start + count), and work buffers that every batch reuses. */
struct batch {
    int64_t start, count;
    int64_t kept; /* the entries of a row that this process can supply */
    /* The local selection, with `kept` entries per row. The values share the allocation of the indices. */
    int64_t *indices;
    char *values;
    /*
     * This process's rows and the merged ones, in the layout above. They are separate only on a root, because MPICH 4.0.2 crashes on
     * MPI_IN_PLACE if the root is not the first process on its machine.
     */
    char *own, *merged;
    int64_t *lengths; /* of the whole rows, or NULL if every row has all columns */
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

/* Selects the first ranks of `count` rows of a batch, from its row `at` on, in this process's columns. A shorter row yields fewer. */
static st_status select_rows(const st_mpi_call *call, const struct fronts *fronts, const struct batch *batch, int64_t at, int64_t count) {
    const int64_t size = st_dtype_size(fronts->dtype);
    st_rank_request request = call->request;
    request.kind = fronts->descending ? ST_TOPK : ST_BOTTOMK;
    request.k = batch->kept;
    request.index_dtype = ST_I64;
    request.order = ST_SORTED;
    request.outputs = ST_OUT_VALUES | ST_OUT_INDICES;

    st_rank_buffers buffers = call->buffers;
    buffers.values = batch->values + at * batch->kept * size;
    buffers.indices = batch->indices + at * batch->kept;
    buffers.values_stride = buffers.indices_stride = batch->kept;

    if (buffers.row_list != NULL && count > 1) {
        buffers.row_list += batch->start + at;
        buffers.row_list_count = count;
    } else { /* The rows are consecutive, so they are a matrix of their own. */
        const int64_t row = st_mpi_row(call, batch->start + at);
        request.rows = count;
        buffers.row_list = NULL;
        buffers.input = (const char *)buffers.input + row * request.row_stride * size;
        if (buffers.lengths != NULL) buffers.lengths += row;
    }
    return st_rank(call->context, &request, &buffers);
}

/* Packs each row's values and global indices together. */
static void lay_out(const st_mpi_call *call, const struct fronts *fronts, const struct batch *batch) {
    const int64_t size = st_dtype_size(fronts->dtype), kept = batch->kept;
    for (int64_t row = 0; row < batch->count; row++) {
        int64_t *to = (int64_t *)(batch->own + (size_t)row * fronts->row_bytes);
        for (int64_t i = 0; i < fronts->front; i++) {
            const int64_t index = i < kept ? batch->indices[row * kept + i] : -1;
            to[i] = index < 0 ? -1 : index + call->first;
        }
        if (kept > 0) memcpy(to + fronts->front, batch->values + row * kept * size, (size_t)(kept * size));
    }
}

/* Fills batch->own and batch->lengths from this process's columns, without communication. */
static st_status select_batch(const st_mpi_call *call, const struct fronts *fronts, const struct batch *batch) {
    /* Given a row list, st_rank validates the lengths of all rows. Doing that for each of many batches would take quadratic time. */
    const int is_row_by_row = call->buffers.row_list != NULL && call->buffers.lengths != NULL && batch->count < call->output_rows;
    const int64_t step = is_row_by_row ? 1 : batch->count;
    for (int64_t at = 0; at < batch->count && batch->kept > 0; at += step) {
        const st_status status = select_rows(call, fronts, batch, at, step);
        if (status != ST_OK) return status;
    }

    lay_out(call, fronts, batch);
    if (batch->lengths != NULL)
        for (int64_t row = 0; row < batch->count; row++) batch->lengths[row] = st_mpi_row_count(call, batch->start + row);
    return ST_OK;
}

/* Merges the rows of all processes into batch->merged. */
static st_status reduce_batch(const st_mpi_call *call, struct fronts *fronts, const struct batch *batch) {
    MPI_Datatype type;
    MPI_Op merge;
    pthread_once(&fronts_key_made, make_fronts_key);
    st_status status = st_mpi_status(MPI_Type_contiguous((int)(fronts->row_bytes / 8), MPI_INT64_T, &type));
    if (status != ST_OK) return status;
    MPI_Type_commit(&type);
    MPI_Type_set_attr(type, fronts_key, fronts);
    MPI_Op_create(merge_rows, 1, &merge);

    const int count = (int)batch->count;
    if (call->root == -1)
        status = st_mpi_status(MPI_Allreduce(MPI_IN_PLACE, batch->merged, count, type, merge, call->comm));
    else
        status = st_mpi_status(MPI_Reduce(batch->own, call->answers ? batch->merged : NULL, count, type, merge, call->root, call->comm));

    MPI_Op_free(&merge);
    MPI_Type_free(&type);
    return status != ST_OK ? status : fronts->status;
}

/* Writes the requested window of each merged row to the outputs. */
static st_status write_batch(const st_mpi_call *call, const struct fronts *fronts, const struct batch *batch) {
    const int64_t size = st_dtype_size(fronts->dtype);
    st_status status = ST_OK;
    for (int64_t row = 0; row < batch->count && status == ST_OK; row++) {
        int64_t lo, hi, *indices = (int64_t *)(batch->merged + (size_t)row * fronts->row_bytes);
        st_mpi_window(call, batch->lengths != NULL ? batch->lengths[row] : call->total, &lo, &hi);
        status = st_mpi_write_row(call, batch->start + row, (char *)(indices + fronts->front) + lo * size, indices + lo, hi - lo);
    }
    return status;
}

/* Allocates the buffers for batch->count rows. close_batch also frees a partly allocated set. */
static st_status open_batch(const st_mpi_call *call, const struct fronts *fronts, struct batch *batch) {
    const size_t rows = (size_t)batch->count, entries = rows * (size_t)batch->kept;
    const int is_root = call->root != -1 && call->answers;
    batch->indices = malloc((entries + 1) * (sizeof *batch->indices + (size_t)st_dtype_size(fronts->dtype)));
    batch->merged = calloc(rows, fronts->row_bytes);
    batch->own = is_root ? calloc(rows, fronts->row_bytes) : batch->merged;
    batch->lengths = call->ragged ? calloc(rows, sizeof *batch->lengths) : NULL;
    if (batch->indices == NULL || batch->merged == NULL || batch->own == NULL || (call->ragged && batch->lengths == NULL)) {
        st_mpi_fail(ST_E_MEMORY, "no memory for %lld entries of %lld rows", (long long)fronts->front, (long long)batch->count);
        return ST_E_MEMORY;
    }

    batch->values = (char *)(batch->indices + entries);
    return ST_OK;
}

static void close_batch(const struct batch *batch) {
    if (batch->own != batch->merged) free(batch->own);
    free(batch->merged);
    free(batch->indices);
    free(batch->lengths);
}

/* Merges every batch in turn, and returns the status that all processes agree on. */
static st_status merge_batches(st_mpi_call *call, struct fronts *fronts, struct batch *batch) {
    st_status status = ST_OK;
    for (; batch->start < call->output_rows; batch->start += batch->count) {
        if (batch->count > call->output_rows - batch->start) batch->count = call->output_rows - batch->start;
        if (status == ST_OK) status = select_batch(call, fronts, batch);
        status = st_mpi_agree(call, status);
        /*
         * So far, the processes know only that there is a NaN. A row list may be in any order, so the first one may be in a later batch,
         * and on any process. All of them now look for it, and agree again.
         */
        if (status == ST_E_NAN) return st_mpi_agree(call, st_mpi_find_nan(call));
        if (status != ST_OK) return status;

        /* A process that fails from here on tells the others at the next agreement. */
        if (call->ragged) status = st_mpi_sum_lengths(call, batch->lengths, batch->count);
        if (status == ST_OK) status = reduce_batch(call, fronts, batch);
        if (status == ST_OK && call->answers) status = write_batch(call, fronts, batch);
    }
    return st_mpi_agree(call, status);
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

    const int64_t max_rows = front < ST_MPI_BATCH ? ST_MPI_BATCH / front : 1;
    struct batch batch = {.count = max_rows < call->output_rows ? max_rows : call->output_rows,
                          .kept = front < call->request.cols ? front : call->request.cols};
    st_status status = st_mpi_check_outputs(call);
    if (status == ST_OK) status = st_mpi_check_rows(call);
    if (status == ST_OK) status = open_batch(call, &fronts, &batch);

    /* A process that has already failed joins the first agreement of the others, at which they all stop. */
    status = status == ST_OK ? merge_batches(call, &fronts, &batch) : st_mpi_agree(call, status);
    close_batch(&batch);
    return status;
}
