/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* arguments.c - validates a process's own arguments before any communication. */
#include <limits.h>
#include <stddef.h>
#include <string.h>

#include "call.h"

enum { MOST_WIDTH = 1 << 30 };

static int64_t least(int64_t a, int64_t b) { return a < b ? a : b; }

/*
 * Validates the local request by planning it, so that errors have the library's usual messages. k, lo and hi refer to the columns of all
 * processes together, and are checked against that total later. Here they are clamped to the local column count.
 */
static st_status check_request(const st_mpi_call *call) {
    st_rank_request own = call->request;
    st_plan plan;
    if (own.kind == ST_WINDOW && own.lo >= 0 && own.hi < own.lo)
        return st_mpi_fail(ST_E_ARGUMENT, "hi is %lld but lo is %lld; hi must be at least lo", (long long)own.hi, (long long)own.lo);
    own.k = least(own.k, own.cols);
    own.lo = least(own.lo, own.cols);
    own.hi = least(own.hi, own.cols);
    return st_plan_request(call->context, &own, "cpu", NULL, &plan);
}

/* Bytes [first, last) of memory. */
struct piece {
    const char *name;
    uintptr_t first, last;
};

static int overlap(const struct piece *a, const struct piece *b) { return a->first < b->last && b->first < a->last; }

static struct piece input_piece(const st_mpi_call *call) {
    const st_rank_request *request = &call->request;
    const int64_t size = st_dtype_size(request->dtype), at = (int64_t)(uintptr_t)call->buffers.input;
    if (request->rows == 0 || request->cols == 0) return (struct piece){"input", 0, 0};
    const int64_t down = (request->rows - 1) * request->row_stride * size, across = (request->cols - 1) * request->col_stride * size;
    const int64_t low = (down < 0 ? down : 0) + (across < 0 ? across : 0), high = (down > 0 ? down : 0) + (across > 0 ? across : 0);
    return (struct piece){"input", (uintptr_t)(at + low), (uintptr_t)(at + high + size)};
}

/* Validates one output buffer, replaces a stride of 0 by the row width, and stores the buffer's address range in *piece. */
static st_status check_output(const st_mpi_call *call, const char *name, const void *pointer, int64_t size, int64_t *stride,
                              struct piece *piece) {
    const int64_t width = call->width;
    if (*stride == 0) *stride = width;
    if (pointer == NULL) return st_mpi_fail(ST_E_ARGUMENT, "%s is NULL", name);
    if ((uintptr_t)pointer % (uintptr_t)size != 0)
        return st_mpi_fail(ST_E_ARGUMENT, "%s is not aligned to its %lld-byte element", name, (long long)size);
    if (*stride < width || *stride > INT64_MAX / size / call->output_rows)
        return st_mpi_fail(ST_E_ARGUMENT, "%s_stride is %lld but an output row has %lld elements; use 0 (packed) or at least that", name,
                           (long long)*stride, (long long)width);
    const uintptr_t first = (uintptr_t)pointer;
    *piece = (struct piece){name, first, first + (uintptr_t)(((call->output_rows - 1) * *stride + width) * size)};
    return ST_OK;
}

st_status st_mpi_check_outputs(st_mpi_call *call) {
    st_rank_buffers *buffers = &call->buffers;
    struct piece pieces[3] = {{0}};
    int count = 0;
    st_status status = ST_OK;
    if (!call->answers) return ST_OK;
    if (call->request.outputs & ST_OUT_VALUES)
        status =
            check_output(call, "values", buffers->values, st_dtype_size(call->request.dtype), &buffers->values_stride, &pieces[count++]);
    if (status == ST_OK && call->request.outputs & ST_OUT_INDICES)
        status = check_output(call, "indices", buffers->indices, st_dtype_size(call->request.index_dtype), &buffers->indices_stride,
                              &pieces[count++]);
    if (status != ST_OK) return status;
    pieces[count] = input_piece(call);
    for (int i = 0; i < count; i++)
        for (int j = i + 1; j <= count; j++)
            if (overlap(&pieces[i], &pieces[j]))
                return st_mpi_fail(ST_E_ARGUMENT, "%s overlaps %s; give it memory of its own", pieces[i].name, pieces[j].name);
    return ST_OK;
}

static st_status read_buffers(st_mpi_call *call, const st_rank_buffers *buffers) {
    if (buffers == NULL) return st_mpi_fail(ST_E_ARGUMENT, "buffers is NULL");
    if (buffers->struct_size != sizeof *buffers)
        return st_mpi_fail(ST_E_ARGUMENT, "buffers.struct_size is %u; set it to sizeof(st_rank_buffers)", buffers->struct_size);
    call->buffers = *buffers;
    /* The caller's workspace was sized for a single-process call, so it is not used. */
    call->buffers.workspace = NULL;
    call->buffers.workspace_size = 0;
    return ST_OK;
}

st_status st_mpi_check_arguments(st_mpi_call *call, const st_rank_request *request, const st_rank_buffers *buffers) {
    if (request == NULL) return st_mpi_fail(ST_E_ARGUMENT, "request is NULL");
    if (request->struct_size != sizeof *request)
        return st_mpi_fail(ST_E_ARGUMENT, "request.struct_size is %u; start from st_rank_request_init", request->struct_size);
    call->request = *request;
    st_status status = read_buffers(call, buffers);
    call->given = status == ST_OK;
    if (status == ST_OK) status = check_request(call);
    if (status != ST_OK) return status;
    if (call->root < -1 || call->root >= call->size)
        return st_mpi_fail(ST_E_ARGUMENT, "root is %d but there are %d processes; use one of them, or -1 for all", call->root, call->size);
    if (request->cols == 0) call->first = 0;
    if (call->first < 0 || call->first > INT64_MAX - request->cols)
        return st_mpi_fail(ST_E_ARGUMENT, "first is %lld; it must be at least 0, and the columns below 2^63", (long long)call->first);
    if (call->buffers.row_list != NULL && call->buffers.row_list_count < 0)
        return st_mpi_fail(ST_E_ARGUMENT, "row_list_count is %lld; it must be at least 0", (long long)call->buffers.row_list_count);
    call->output_rows = call->buffers.row_list != NULL ? call->buffers.row_list_count : request->rows;
    call->width = request->kind == ST_WINDOW ? request->hi - request->lo : request->k;
    if (call->width >= MOST_WIDTH)
        return st_mpi_fail(ST_E_UNSUPPORTED, "%lld elements per row were requested; MPI messages need fewer than 2^30",
                           (long long)call->width);
    call->answers = call->root == -1 || call->root == call->rank;
    return ST_OK;
}
