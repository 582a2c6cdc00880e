/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu_call.c - runs a prepared plan, which is cached by its request, on the caller's stream.
 *
 * The engine takes matrices. An array that two strides cannot describe as one goes through a packed copy, its stage, which costs one launch
 * whatever its axes are. For example, the top 5 along the middle axis of 4096 x 1000 x 3 elements: x is copied to 12288 x 1000, and each
 * result from 12288 x 5 to 4096 x 5 x 3.
 */
#include "select/gpu_call.h"

#include <stdlib.h>
#include <string.h>

#include "arrays/gpu_arrays.h"
#include "common/failing.h"
#include "select/explain.h"

enum { INPUT, LENGTHS, VALUES, INDICES, SCRATCH, OPERANDS }; /* those before VALUES are read */

typedef struct operand {
    const st_py_array *array; /* NULL: there is none */
    st_dtype dtype;
    int32_t dims;
    int64_t shape[ST_PY_MOST_DIMS], strides[ST_PY_MOST_DIMS]; /* the ranked axis comes last */
    int64_t rows, cols, row_stride, col_stride;               /* of the matrix that the engine sees */
    int is_staged;
    int is_narrowed; /* 64-bit lengths, whose stage has 32 bits */
    st_py_array stage;
} operand;

/* What a plan is cached by. The quantiles follow it in the key. */
typedef struct question {
    st_py_gpu_id device;
    st_rank_request request;
    int32_t has_lengths, method, nan;
    int64_t quantiles; /* 0 for a selection */
} question;

typedef struct cached_plan {
    st_plan plan;
    st_gpu_prepared *prepared; /* NULL for nan="error": that must wait for the result, so it runs `plan` with st_gpu_rank_on instead */
} cached_plan;

/* ---- matrices ------------------------------------------------------------------------------------------------------------ */

static void describe(operand *each, int role, const st_py_array *array, int32_t axis) {
    *each = (operand){.array = array};
    if (array == NULL) return;

    each->is_narrowed = role == LENGTHS && st_dtype_size(array->dtype) == (int32_t)sizeof(int64_t);
    each->dtype = role == LENGTHS ? ST_I32 : array->dtype;
    each->dims = array->dims;

    /* Move the ranked axis to the end. */
    for (int32_t i = 0, next = 0; i < array->dims; i++) {
        const int32_t to = i == axis ? array->dims - 1 : next++;
        each->shape[to] = array->shape[i];
        each->strides[to] = array->strides[i];
    }

    /* Try to merge the axes into the columns and the rows of one matrix. */
    const int32_t batch_dims = axis == ST_PY_FLAT ? 0 : array->dims - 1;
    each->col_stride = 1;
    int is_matrix =
        st_py_join_axes(each->dims - batch_dims, each->shape + batch_dims, each->strides + batch_dims, &each->cols, &each->col_stride);
    each->row_stride = each->cols;
    is_matrix &= st_py_join_axes(batch_dims, each->shape, each->strides, &each->rows, &each->row_stride);

    /* The input may have any two strides. The other operands need contiguous rows that do not overlap. */
    each->is_staged = !is_matrix || each->is_narrowed || (role != INPUT && (each->col_stride != 1 || each->row_stride < each->cols));
    if (!each->is_staged) return;
    each->row_stride = each->cols;
    each->col_stride = 1;
}

static question question_of(const st_rank_request *request, const operand *input) {
    question asked;
    memset(&asked, 0, sizeof asked); /* its padding is a part of the key */
    memcpy(&asked.request, request, sizeof *request);

    asked.device = st_py_gpu_id_of(input->array);
    asked.request.dtype = input->dtype;
    asked.request.rows = input->rows;
    asked.request.cols = input->cols;
    asked.request.row_stride = input->row_stride;
    asked.request.col_stride = input->col_stride;
    return asked;
}

/* ---- plans --------------------------------------------------------------------------------------------------------------- */

static const char plan_name[] = "spiraltorch.plan";

static void drop_plan(PyObject *capsule) {
    cached_plan *cached = PyCapsule_GetPointer(capsule, plan_name);
    st_gpu_prepared_destroy(cached->prepared);
    free(cached);
}

static st_status prepare(st_context *engine, const question *asked, const double *q, cached_plan *cached) {
    const st_rank_request *matrix = &asked->request;
    uint64_t scratch_bytes; /* each run asks again, since Self-Rewrite may change the kernels */

    if (asked->quantiles == 0) {
        const st_plan_place place = {.struct_size = sizeof place, .device = asked->device.text, .has_lengths = asked->has_lengths};
        const st_status status = st_plan_for(engine, matrix, &place, &cached->plan);
        /* A selection with nan="error" synchronizes, so it cannot be prepared. */
        if (status != ST_OK || matrix->nan_rule == ST_NAN_ERROR) return status;
        return st_gpu_prepare(engine, &cached->plan, &cached->prepared, &scratch_bytes);
    }

    st_quantile_request request;
    st_quantile_request_init(&request, matrix->rows, matrix->cols, asked->quantiles);
    request.dtype = matrix->dtype;
    request.row_stride = matrix->row_stride;
    request.col_stride = matrix->col_stride;
    request.value_row_stride = 1;
    request.value_stride = matrix->rows;
    request.device = asked->device.text;
    request.method = asked->method;
    request.nan = asked->nan;
    return st_gpu_prepare_quantiles(engine, &request, q, &cached->prepared, &scratch_bytes);
}

static PyObject *make_plan(const st_py_state *state, st_context *engine, const question *asked, const double *q) {
    cached_plan *cached = calloc(1, sizeof *cached);
    PyObject *capsule = cached == NULL ? PyErr_NoMemory() : PyCapsule_New(cached, plan_name, drop_plan);
    if (capsule == NULL) {
        free(cached);
        return NULL;
    }

    PyThreadState *thread = PyEval_SaveThread(); /* compiling takes seconds */
    const st_status status = prepare(engine, asked, q, cached);
    PyEval_RestoreThread(thread);

    if (status == ST_OK) return capsule;
    Py_DECREF(capsule);
    return st_py_raise(state, status);
}

/* Returns a new reference to the capsule of a cached_plan. */
static PyObject *find_plan(const st_py_state *state, st_py_context *context, const question *asked, const double *q) {
    const size_t q_bytes = (size_t)asked->quantiles * sizeof *q;
    PyObject *key = PyBytes_FromStringAndSize(NULL, (Py_ssize_t)(sizeof *asked + q_bytes));
    if (key == NULL) return NULL;
    memcpy(PyBytes_AsString(key), asked, sizeof *asked);
    if (q != NULL) memcpy(PyBytes_AsString(key) + sizeof *asked, q, q_bytes);

    PyObject *capsule = Py_XNewRef(PyDict_GetItemWithError(st_py_context_cache(context), key));
    if (capsule == NULL && !PyErr_Occurred()) {
        capsule = make_plan(state, st_py_context_engine(context), asked, q);
        if (capsule != NULL && PyDict_SetItem(st_py_context_cache(context), key, capsule) < 0) Py_CLEAR(capsule);
    }

    Py_DECREF(key);
    return capsule;
}

/* ---- launches ------------------------------------------------------------------------------------------------------------ */

/*
 * Enqueues the kernels and their copies, and needs no GIL. `own` locates the caller's arrays. `seen` locates what the engine reads and
 * writes: an operand's stage if it has one, and otherwise the caller's array.
 */
static st_status enqueue(st_context *engine, const cached_plan *cached, const operand *operands, const st_memory_place *own,
                         const st_memory_place *seen, int has_strides) {
    void *const stream = operands[INPUT].array->stream;
    st_memory_buffers buffers = {
        .struct_size = sizeof buffers, .input = seen[INPUT], .lengths = seen[LENGTHS], .values = seen[VALUES], .indices = seen[INDICES]};
    if (has_strides && operands[VALUES].array != NULL) buffers.values_stride = operands[VALUES].row_stride;
    if (has_strides && operands[INDICES].array != NULL) buffers.indices_stride = operands[INDICES].row_stride;

    /* Copy the inputs to their stages. */
    st_status status = ST_OK;
    for (int i = INPUT; i < VALUES && status == ST_OK; i++) {
        const operand *each = &operands[i];
        if (each->is_narrowed)
            status = st_gpu_copy_lengths(each->dims, each->shape, &own[i], each->strides, (uint32_t)operands[INPUT].cols, &seen[i], stream);
        else if (each->is_staged)
            status = st_gpu_copy(each->dtype, each->dims, each->shape, &own[i], each->strides, &seen[i], NULL, stream);
    }

    if (status == ST_OK)
        status = cached->prepared != NULL ? st_gpu_run_prepared(cached->prepared, &buffers, &seen[SCRATCH], stream)
                                          : st_gpu_rank_on(engine, &cached->plan, &buffers, stream);

    /* Copy the results from their stages. */
    for (int i = VALUES; i < SCRATCH && status == ST_OK; i++) {
        const operand *each = &operands[i];
        if (each->is_staged) status = st_gpu_copy(each->dtype, each->dims, each->shape, &seen[i], NULL, &own[i], each->strides, stream);
    }
    return status;
}

static const char waits_in_capture[] = "nan: \"error\" waits for the device, but the stream captures a graph; choose another policy, or "
                                       "make the call outside the capture";

static int launch(const st_py_state *state, st_context *engine, const question *asked, const cached_plan *cached, const operand *operands) {
    const st_py_array *used[2 * OPERANDS] = {NULL}; /* the callers' arrays, then the stages */
    st_memory_place places[2 * OPERANDS] = {{NULL, 0}};
    st_memory *wrapped[2 * OPERANDS] = {NULL};
    st_status status = ST_OK;

    for (int i = 0; i < OPERANDS; i++) {
        used[i] = operands[i].array;
        if (operands[i].is_staged) used[OPERANDS + i] = &operands[i].stage;
    }

    /* Locate each array in device memory. An operand without a stage uses the caller's array in the stage's slot. */
    for (int i = 0; i < 2 * OPERANDS && status == ST_OK; i++) {
        if (used[i] != NULL)
            status = st_py_gpu_place(engine, asked->device.text, used[i], &places[i], &wrapped[i]);
        else if (i >= OPERANDS)
            places[i] = places[i - OPERANDS];
    }

    PyThreadState *thread = PyEval_SaveThread(); /* a launch blocks if the stream's queue is full */
    if (status == ST_OK) status = enqueue(engine, cached, operands, places, places + OPERANDS, asked->quantiles == 0);
    PyEval_RestoreThread(thread);
    if (status == ST_E_STATE && cached->prepared == NULL) /* the engine's advice is for C */
        st_py_raise_error(state, status, waits_in_capture, NULL);
    else if (status != ST_OK)
        st_py_raise(state, status);

    for (int i = 0; i < 2 * OPERANDS; i++) st_memory_destroy(wrapped[i]);
    return st_py_gpu_retain(operands[INPUT].array, used, 2 * OPERANDS) < 0 || status != ST_OK ? -1 : 0;
}

/* All operands but SCRATCH are described, and have elements. */
static int run(st_py_state *state, const question *asked, const double *q, operand operands[OPERANDS]) {
    st_py_context *context = st_py_context_enter_resident(state);
    if (context == NULL) return -1;

    PyObject *capsule = find_plan(state, context, asked, q);
    const cached_plan *cached = capsule == NULL ? NULL : PyCapsule_GetPointer(capsule, plan_name);
    int status = cached == NULL ? -1 : 0;
    int made = 0;

    /* The scratch memory is allocated like a stage, though it has no array of the caller's. */
    operand *scratch = &operands[SCRATCH];
    describe(scratch, SCRATCH, NULL, ST_PY_FLAT);
    scratch->dtype = ST_U8;
    scratch->rows = 1;
    scratch->cols = cached != NULL ? (int64_t)st_gpu_allow_tuning(cached->prepared) : 0;
    scratch->is_staged = scratch->cols > 0;

    /* Allocate the stages. `made` counts the operands that are done, so that only their stages are released after a failure. */
    for (; made < OPERANDS && status == 0; made += status == 0) {
        operand *each = &operands[made];
        if (!each->is_staged) continue;
        const int64_t elements = each->rows * each->cols;
        status = st_py_gpu_make(state, operands[INPUT].array, (st_py_gpu_order){each->dtype, 1, .shape = &elements}, &each->stage);
    }

    if (status == 0) status = launch(state, st_py_context_engine(context), asked, cached, operands);

    while (made-- > 0)
        if (operands[made].is_staged) st_py_array_release(&operands[made].stage);
    Py_XDECREF(capsule);
    return st_py_context_leave(context) < 0 ? -1 : status;
}

/* ---- the calls ----------------------------------------------------------------------------------------------------------- */

int st_py_gpu_select(st_py_state *state, const st_rank_request *request, const st_py_array *x, int32_t axis, PyObject *lengths,
                     const st_py_array *values, const st_py_array *indices) {
    operand operands[OPERANDS];
    st_py_array counts;
    const int has_lengths = lengths != NULL && lengths != Py_None;

    describe(&operands[INPUT], INPUT, x, axis);
    if (has_lengths && st_py_gpu_open_lengths(state, x, lengths, operands[INPUT].rows, operands[INPUT].cols, &counts) < 0) return -1;
    describe(&operands[LENGTHS], LENGTHS, has_lengths ? &counts : NULL, ST_PY_FLAT);
    describe(&operands[VALUES], VALUES, values, axis);
    describe(&operands[INDICES], INDICES, indices, axis);

    question asked = question_of(request, &operands[INPUT]);
    asked.has_lengths = has_lengths;
    asked.request.outputs = (values != NULL ? ST_OUT_VALUES : 0) | (indices != NULL ? ST_OUT_INDICES : 0);

    const int64_t width = request->kind == ST_WINDOW ? request->hi - request->lo : request->k;
    const int status = asked.request.rows > 0 && width > 0 ? run(state, &asked, NULL, operands) : 0;
    if (has_lengths) st_py_array_release(&counts);
    return status;
}

PyObject *st_py_gpu_explain(st_py_state *state, const st_rank_request *request, const st_py_array *x, int32_t axis, int has_lengths) {
    operand input;
    describe(&input, INPUT, x, axis);
    const question asked = question_of(request, &input);

    st_py_context *context = st_py_context_enter_resident(state);
    if (context == NULL) return NULL;

    PyObject *found =
        st_py_explain_rows(state, st_py_context_engine(context), &asked.request, asked.device.text, has_lengths, input.rows, NULL);
    if (found != NULL && input.is_staged && PyDict_SetItemString(PyTuple_GetItem(found, 1), "is_staged", Py_True) < 0) Py_CLEAR(found);

    if (st_py_context_leave(context) < 0) Py_CLEAR(found);
    return found;
}

int st_py_gpu_refuse_nan(st_py_state *state, const st_py_array *x, int32_t axis, int64_t rows) {
    const int64_t shape[] = {rows, 1};
    operand operands[OPERANDS];
    st_py_array indices;
    st_rank_request request;
    if (st_py_gpu_make(state, x, (st_py_gpu_order){ST_I64, 2, .shape = shape}, &indices) < 0) return -1;

    st_rank_request_init(&request, ST_TOPK, 0, 0, 1);
    request.nan_rule = ST_NAN_ERROR;
    request.outputs = ST_OUT_INDICES;

    describe(&operands[INPUT], INPUT, x, axis);
    describe(&operands[LENGTHS], LENGTHS, NULL, 0);
    describe(&operands[VALUES], VALUES, NULL, 0);
    describe(&operands[INDICES], INDICES, &indices, 1);

    const question asked = question_of(&request, &operands[INPUT]);
    const int status = run(state, &asked, NULL, operands);
    st_py_array_release(&indices);
    return status;
}

/* Rows without elements give NaN if missing values are omitted and the result has floats. */
static int make_for_empty_rows(const st_py_state *state, const st_py_job *work, const st_py_array *x, st_py_gpu_order order, int64_t count,
                               st_py_array *values) {
    if (work->nan != ST_QUANTILE_NAN_OMITTED || order.dtype > ST_BF16) {
        PyErr_SetString(PyExc_ValueError, "x: has no elements to rank");
        return -1;
    }

    const size_t bytes = (size_t)(count * st_dtype_size(order.dtype));
    void *nans = malloc(bytes);
    if (nans == NULL) return st_py_no_memory();
    order.data = memset(nans, 0xff, bytes); /* a NaN in every float type */

    const int status = st_py_gpu_make(state, x, order, values);
    free(nans);
    return status;
}

PyObject *st_py_gpu_quantiles(st_py_state *state, const st_py_job *work, const st_py_array *x, st_py_reduction reduction) {
    const int32_t axis = __builtin_popcount(reduction.axes) == 1 ? __builtin_ctz(reduction.axes) : ST_PY_FLAT;
    const int32_t has_lead = reduction.lead >= 0;
    int64_t shape[ST_PY_MOST_DIMS + 1] = {reduction.lead};
    const int32_t dims = has_lead + st_py_reduced_shape(x, reduction.axes, reduction.keeps_axes, shape + has_lead);
    const st_py_gpu_order order = {st_quantile_dtype(x->dtype, work->method), dims, shape, .is_result = 1};

    operand operands[OPERANDS];
    st_py_array values;
    st_rank_request matrix;

    describe(&operands[INPUT], INPUT, x, axis);
    const int64_t rows = operands[INPUT].rows;
    const int64_t cols = operands[INPUT].cols;
    const int64_t count = rows * work->count;

    /* Prepared quantiles cannot report a NaN, so nan="error" first runs a separate top-1 that can. */
    if (work->nan == ST_QUANTILE_NAN_REFUSED && rows * cols > 0 && st_py_gpu_refuse_nan(state, x, axis, rows) < 0) return NULL;

    const int status =
        cols == 0 && count > 0 ? make_for_empty_rows(state, work, x, order, count, &values) : st_py_gpu_make(state, x, order, &values);
    if (status < 0) return NULL;

    for (int i = LENGTHS; i < SCRATCH; i++) describe(&operands[i], i, i == VALUES ? &values : NULL, ST_PY_FLAT);
    st_rank_request_init(&matrix, ST_WINDOW, 0, 0, 0);
    question asked = question_of(&matrix, &operands[INPUT]);
    asked.method = work->method;
    asked.nan = work->nan == ST_QUANTILE_NAN_OMITTED ? work->nan : ST_QUANTILE_NAN_PROPAGATES;
    asked.quantiles = work->count;

    PyObject *result = cols > 0 && count > 0 && run(state, &asked, work->q, operands) < 0 ? NULL : Py_NewRef(values.object);
    st_py_array_release(&values);
    return result;
}
