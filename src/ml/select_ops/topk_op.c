/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* topk_op.c - differentiable selection: computes the indices, then gathers the elements. */
#include "select_ops/topk_op.h"

#include <string.h>

#include "base/fp_env.h"
#include "base/struct_size.h"
#include "engine/context_state.h"
#include "rank/reference.h"
#include "rank/request.h"
#include "spiraltorch/selection.h"

int st_selection_fail(st_tape *tape, const char *name, st_status status) {
    st_tape_adopt_error(tape, name, status);
    return 0;
}

/* Completes a request with a shape and a dtype, and checks it. */
static int check_request(const char *name, st_tape *tape, const st_rank_request *given, st_dtype dtype, int64_t rows, int64_t cols,
                         st_rank_request *asked) {
    if (ST_CHECK_INITIALIZED(st_rank_request, given, "request") != ST_OK) {
        st_tape_adopt_error(tape, name, ST_E_ARGUMENT);
        return 0;
    }
    st_rank_request request = *given;
    request.dtype = dtype;
    request.index_dtype = ST_I64;
    request.outputs = ST_OUT_INDICES;
    request.rows = rows;
    request.cols = request.row_stride = cols;
    request.col_stride = 1;
    const st_status status = st_request_check(&request, st_tape_workers(tape)->threads, asked);
    return status == ST_OK || st_selection_fail(tape, name, status);
}

int st_selection_ask(const char *name, const st_value *x, const st_rank_request *given, st_rank_request *asked, int64_t *width) {
    if (x->tensor.axes < 1) {
        st_tape_set_error(x->tape, name, ST_E_ARGUMENT, "x is one number; it needs an axis to select from");
        return 0;
    }
    if (!check_request(name, x->tape, given, x->tensor.dtype, (int64_t)x->tensor.rows, (int64_t)x->tensor.cols, asked)) return 0;
    *width = st_request_width(asked);
    return 1;
}

int st_selection_check_along(const char *name, const st_value *x, int32_t axis, const st_rank_request *given, st_rank_request *asked) {
    return check_request(name, x->tape, given, ST_F32, 1, x->tensor.shape[axis], asked);
}

/* Selects with the scalar reference implementation, which gives the same results. It is for tapes without a context, which cannot plan. */
static st_status rank_without_context(const st_tape *tape, const st_rank_request *asked, const st_rank_buffers *buffers) {
    st_rank_buffers checked;
    const st_status status = st_buffers_check(asked, buffers, &checked);
    return status == ST_OK ? st_reference_rank(&tape->resources->host, asked, &checked) : status;
}

int st_selection_run(st_tape *tape, const char *name, const st_rank_request *asked, const void *elements, void *values, int64_t *indices) {
    st_context *context = st_context_of(st_tape_workers(tape));
    st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = elements, .values = values, .indices = indices};
    st_plan plan;
    uint64_t bytes = 0;
    if (asked->rows == 0 || st_request_width(asked) == 0) return 1;
    if (context == NULL) {
        const st_status status = rank_without_context(tape, asked, &buffers);
        return status == ST_OK || st_selection_fail(tape, name, status);
    }
    st_status status = st_plan_request(context, asked, NULL, NULL, &plan);
    if (status == ST_OK) status = st_rank_workspace(context, &plan, &bytes);
    if (status != ST_OK) return st_selection_fail(tape, name, status);
    buffers.workspace = st_tape_alloc(tape, name, (size_t)bytes);
    buffers.workspace_size = bytes;
    if (buffers.workspace == NULL && bytes > 0) return 0;
    status = st_execute_rank(context, &plan, &buffers);
    st_tape_free(tape, buffers.workspace);
    return status == ST_OK || st_selection_fail(tape, name, status);
}

static const st_operation places_operation = {.name = "select"};

st_value *st_value_select(st_value *x, const st_rank_request *request, st_value **indices) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    st_rank_request asked;
    int64_t shape[ST_TENSOR_AXES], width;
    if (x != NULL && x->device != NULL) {
        result = st_value_select_along(x, -1, request, indices);
        if (indices != NULL && *indices == NULL) *indices = result;
        return result;
    }
    const int is_ready = st_inputs_ready("select", 1, 1, &x, 1, &tape, &result);
    if (indices != NULL) *indices = result;
    if (!is_ready || !st_selection_ask("select", x, request, &asked, &width)) return result;
    memcpy(shape, x->tensor.shape, sizeof shape);
    shape[x->tensor.axes - 1] = width;
    st_value *places = st_record(tape, &places_operation, 0, NULL, ST_I64, x->tensor.axes, shape);
    if (st_is_error_value(places)) return result;
    if (st_selection_run(tape, "select", &asked, x->tensor.elements, NULL, places->tensor.elements)) result = st_value_gather(x, places);
    if (indices != NULL && !st_is_error_value(result))
        *indices = places;
    else if (tape->options.held)
        st_value_release(places); /* the indices are not returned; the result has its own reference if its backward pass needs them */
    return result;
}

st_value *st_value_topk(st_value *x, int64_t k, st_value **indices) {
    ST_PLAIN_FLOATS;
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, 0, 0, k);
    return st_value_select(x, &request, indices);
}
