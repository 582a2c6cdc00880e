/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * selecting.c - the axes of an array as calls of the engine. A matrix takes one call, and so does any array on the CPU. A GPU gets one call
 * for each step of the outer axes, and results that it cannot write are staged.
 */
#include "select/selecting.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/failing.h"
#include "common/signals.h"

/*
 * Below this many elements a call is over sooner than another thread could make use of the GIL: handing it over and back was
 * measured to take as long as ranking some thousand elements.
 */
enum { WORTH_RELEASING = 4096 };

void st_py_selection_start(st_py_selection *selection, int32_t kind, st_dtype dtype, const st_py_rows *rows) {
    memset(selection, 0, sizeof *selection);
    st_rank_request_init(&selection->request, kind, 1, rows->cols, 0);
    selection->request.dtype = dtype;
    selection->rows = rows;
}

int64_t st_py_selection_width(const st_py_selection *selection) {
    const st_rank_request *request = &selection->request;
    return request->kind == ST_WINDOW ? request->hi - request->lo : request->k;
}

/* ---- staging ------------------------------------------------------------------------------------------------------------- */

/* Packed memory in place of a target whose rows the engine cannot write. */
typedef struct stage {
    char *memory;
    st_py_target target;
} stage;

static st_status open_stage(const st_py_rows *rows, int64_t width, const st_py_target *target, stage *made) {
    const int64_t bytes = st_py_rows_count(rows) * width * target->size;
    made->memory = malloc((size_t)bytes + 1);
    if (made->memory == NULL) return st_backend_fail(ST_E_MEMORY, "no memory to hold the results in another order");
    made->target.data = made->memory;
    made->target.size = target->size;
    made->target.rank_stride = 1;
    st_py_packed_strides(rows->dims, rows->shape, made->target.strides);
    for (int32_t i = 0; i < rows->dims; i++) made->target.strides[i] *= width;
    return ST_OK;
}

/* Batch axes and the ranks, the axis with the nearest elements of the target last. */
static void close_stage(const st_py_rows *rows, int64_t width, const st_py_target *target, stage *made, int is_right) {
    int64_t shape[ST_PY_MOST_DIMS + 1], from[ST_PY_MOST_DIMS + 1], to[ST_PY_MOST_DIMS + 1];
    int32_t place = 0; /* of the ranks */
    while (place < rows->dims && llabs(target->strides[place]) >= llabs(target->rank_stride)) place++;
    for (int32_t i = 0; i <= rows->dims; i++) {
        const int32_t batch = i < place ? i : i - 1;
        shape[i] = i == place ? width : rows->shape[batch];
        from[i] = i == place ? 1 : made->target.strides[batch];
        to[i] = i == place ? target->rank_stride : target->strides[batch];
    }
    if (is_right) st_py_copy(rows->dims + 1, shape, target->size, made->memory, from, target->data, to);
    free(made->memory);
}

/* ---- the calls ----------------------------------------------------------------------------------------------------------- */

/* The axis whose steps are the engine's rows: the longest, but the last where rows must be taken in their order. */
static int32_t inner_axis(const st_py_walk *walk, int is_ordered) {
    int32_t inner = walk->dims - 1;
    for (int32_t i = walk->dims - 1; i >= 0 && !is_ordered; i--)
        if (walk->shape[i] > walk->shape[inner]) inner = i;
    return inner;
}

static int is_staged(const st_py_target *target, const st_py_walk *walk, int32_t operand, int32_t inner, int64_t width) {
    if (target->data == NULL) return 0;
    if (width > 1 && target->rank_stride != 1) return 1;
    return inner >= 0 && walk->strides[operand][inner] < width;
}

st_status st_py_plan_quietly(st_context *engine, const st_rank_request *request, const char *device, st_plan *plan) {
    const st_plan_place place = {.struct_size = sizeof place, .device = device};
    return st_plan_for(engine, request, &place, plan);
}

/* The plan for a request: the recent one where that is for the same, else one made in `room`. */
static st_status plan(st_context *engine, const st_rank_request *request, const char *device, st_py_recent *recent, st_plan *room,
                      const st_plan **chosen) {
    *chosen = room;
    if (recent == NULL || device != NULL) return st_plan_request(engine, request, device, NULL, room);
    *chosen = &recent->plan;
    if (memcmp(&recent->asked, request, sizeof *request) == 0) return ST_OK;
    recent->asked.struct_size = 0;
    const st_status status = st_plan_request(engine, request, NULL, NULL, &recent->plan);
    if (status == ST_OK) recent->asked = *request;
    return status;
}

st_status st_py_place_nan(int64_t first) {
    char text[128];
    long long row, column;
    if (first == 0 || sscanf(st_last_message(), "row %lld, column %lld", &row, &column) != 2) return ST_E_NAN;
    snprintf(text, sizeof text, "row %lld, column %lld is NaN, and the NaN policy is error", first + row, column);
    return st_backend_fail(ST_E_NAN, text);
}

/* The request for the rows along one axis of the walk. */
static inline st_rank_request request_along(const st_py_selection *selection, const st_py_walk *walk, int32_t inner) {
    const st_py_rows *rows = selection->rows;
    st_rank_request request = selection->request;
    request.outputs = (selection->values.data != NULL ? ST_OUT_VALUES : 0) | (selection->indices.data != NULL ? ST_OUT_INDICES : 0);
    request.cols = rows->cols;
    request.rows = inner < 0 ? 1 : walk->shape[inner];
    request.col_stride = rows->cols > 1 ? rows->col_stride : 1;
    request.row_stride = inner < 0 ? rows->cols : walk->strides[ST_PY_INPUT][inner];
    return request;
}

static st_status run(st_context *engine, const st_py_selection *selection, const st_py_target *values, const st_py_target *indices,
                     const st_py_walk *walk, int32_t inner, st_py_recent *recent) {
    const st_py_rows *rows = selection->rows;
    const int64_t size = st_dtype_size(selection->request.dtype);
    const st_rank_request request = request_along(selection, walk, inner);
    st_plan room;
    const st_plan *chosen = NULL;
    if (selection->asked != NULL) {
        *selection->asked = request;
        return ST_OK;
    }
    /* The engine plans and runs at once in less time than it takes to check a plan that it is given. */
    const int is_empty = st_py_rows_count(rows) == 0 || st_py_selection_width(selection) == 0;
    const int is_at_once = selection->device == NULL && !is_empty;
    st_status status = is_at_once ? ST_OK : plan(engine, &request, selection->device, recent, &room, &chosen);
    if (status != ST_OK || is_empty) return status;
    st_rank_buffers buffers = {.struct_size = sizeof buffers,
                               .values_stride = inner < 0 ? 0 : walk->strides[ST_PY_VALUES][inner],
                               .indices_stride = inner < 0 ? 0 : walk->strides[ST_PY_INDICES][inner]};
    int64_t at[ST_PY_MOST_DIMS] = {0}, offsets[ST_PY_OPERANDS] = {0};
    int64_t due = 0;
    do {
        buffers.input = rows->data + offsets[ST_PY_INPUT] * size;
        if (selection->lengths != NULL) buffers.lengths = selection->lengths + offsets[ST_PY_ORDINAL];
        if (values->data != NULL) buffers.values = values->data + offsets[ST_PY_VALUES] * values->size;
        if (indices->data != NULL) buffers.indices = indices->data + offsets[ST_PY_INDICES] * indices->size;
        status = is_at_once ? st_rank(engine, &request, &buffers) : st_execute_rank(engine, chosen, &buffers);
    } while (status == ST_OK && st_py_walk_next(walk, inner, at, offsets) && (status = st_py_go_on(&due)) == ST_OK);
    return status == ST_E_NAN ? st_py_place_nan(offsets[ST_PY_ORDINAL]) : status;
}

static st_status run_staged(st_context *engine, const st_py_selection *selection, st_py_recent *recent) {
    const st_py_rows *rows = selection->rows;
    const int64_t width = st_py_selection_width(selection);
    const st_py_target *asked[] = {&selection->values, &selection->indices}, *used[] = {asked[0], asked[1]};
    stage stages[2] = {{.memory = NULL}, {.memory = NULL}};
    st_py_walk walk;
    st_status status = ST_OK;
    int32_t inner = -1;
    /* Lengths follow each other along the last axis alone, and of several NaN the one in the lowest row is named. */
    const int is_ordered = selection->lengths != NULL || selection->request.nan_rule == ST_NAN_ERROR;
    for (int is_settled = 0; !is_settled && status == ST_OK;) { /* a staged target may let other axes join */
        is_settled = 1;
        st_py_walk_of(rows, used[0]->strides, used[1]->strides, &walk);
        inner = inner_axis(&walk, is_ordered);
        for (int i = 0; i < 2 && status == ST_OK; i++) {
            if (stages[i].memory != NULL || !is_staged(asked[i], &walk, ST_PY_VALUES + i, inner, width)) continue;
            status = open_stage(rows, width, asked[i], &stages[i]);
            used[i] = &stages[i].target;
            is_settled = 0;
        }
    }
    if (status == ST_OK) status = run(engine, selection, used[0], used[1], &walk, inner, recent);
    for (int i = 0; i < 2; i++)
        if (stages[i].memory != NULL) close_stage(rows, width, asked[i], &stages[i], status == ST_OK && selection->asked == NULL);
    return status;
}

/* Runs all rows in one call. The selection's axis follows those of the walk. */
static st_status run_along_axis(st_context *engine, const st_py_selection *selection, st_rank_request request, st_py_walk walk) {
    const int32_t axis = walk.dims;
    if (selection->asked != NULL) { /* the engine's rows follow the smallest stride */
        int32_t nearest = walk.dims - 1;
        for (int32_t i = 0; i < walk.dims; i++)
            if (llabs(walk.strides[ST_PY_INPUT][i]) < llabs(walk.strides[ST_PY_INPUT][nearest])) nearest = i;
        *selection->asked = request_along(selection, &walk, nearest);
        return ST_OK;
    }
    walk.shape[axis] = request.cols;
    walk.strides[ST_PY_INPUT][axis] = request.col_stride;
    walk.strides[ST_PY_VALUES][axis] = selection->values.rank_stride;
    walk.strides[ST_PY_INDICES][axis] = selection->indices.rank_stride;
    const st_rank_arrays arrays = {.struct_size = sizeof arrays,
                                   .axes = axis + 1,
                                   .axis = axis,
                                   .shape = walk.shape,
                                   .input = selection->rows->data,
                                   .input_strides = walk.strides[ST_PY_INPUT],
                                   .values = selection->values.data,
                                   .values_strides = walk.strides[ST_PY_VALUES],
                                   .indices = selection->indices.data,
                                   .indices_strides = walk.strides[ST_PY_INDICES],
                                   .lengths = selection->lengths};
    return st_rank_axis(engine, &request, &arrays);
}

st_status st_py_select(st_context *engine, const st_py_selection *selection, st_py_recent *recent) {
    const st_py_target *values = &selection->values, *indices = &selection->indices;
    const int64_t width = st_py_selection_width(selection);
    st_py_walk walk;
    st_py_walk_of(selection->rows, values->strides, indices->strides, &walk);
    const int32_t inner = inner_axis(&walk, 0);
    if (walk.dims <= 1 && !is_staged(values, &walk, ST_PY_VALUES, inner, width) && !is_staged(indices, &walk, ST_PY_INDICES, inner, width))
        return run(engine, selection, values, indices, &walk, inner, recent);
    const st_rank_request request = request_along(selection, &walk, inner);
    st_plan room;
    const st_plan *chosen = &room;
    st_status status = selection->asked != NULL ? st_py_plan_quietly(engine, &request, selection->device, &room)
                                                : plan(engine, &request, selection->device, recent, &room, &chosen);
    if (status != ST_OK) return status;
    if (strcmp(chosen->device, "cpu") != 0) return run_staged(engine, selection, recent);
    status = run_along_axis(engine, selection, request, walk);
    /* The engine refuses outputs that are interleaved with another array, such as fields of one record. Staging separates them. */
    return status == ST_E_ARGUMENT ? run_staged(engine, selection, recent) : status;
}

st_py_context *st_py_selection_enter(st_py_state *state, const st_py_selection *selection, int *is_small) {
    const int64_t rows = st_py_rows_count(selection->rows), cols = selection->rows->cols;
    *is_small = selection->device == NULL && rows <= WORTH_RELEASING / (cols + 1); /* a device that is named may be far away */
    return *is_small ? st_py_context_enter_here(state) : st_py_context_enter_for(state, selection->device, rows, cols);
}

int st_py_select_released(st_py_state *state, const st_py_selection *selection) {
    int is_small;
    st_py_context *context = st_py_selection_enter(state, selection, &is_small);
    if (context == NULL) return -1;
    st_context *engine = st_py_context_engine(context);
    PyThreadState *thread = is_small ? NULL : PyEval_SaveThread();
    const st_status status = st_py_select(engine, selection, is_small ? st_py_context_recent(context) : NULL);
    return st_py_end_call(state, context, thread, status);
}
