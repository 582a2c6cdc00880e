/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu_merge.c - see gpu_merge.h.
 *
 * The engine merges equally spaced blocks of one array, which is how an all-gather leaves the parts. Parts that lie apart are first brought
 * into such blocks, by one merge of a single part each. That also sorts the part, widens its indices, and keeps only its best k elements.
 */
#include "select/gpu_merge.h"

#include <stdlib.h>
#include <string.h>

#include "arrays/gpu_arrays.h"
#include "common/failing.h"
#include "select/gpu_call.h"

enum { VALUES, INDICES, PAIR };

typedef struct merging {
    st_py_state *state;
    st_py_context *context;
    const st_py_array *like; /* the first part's values */
    st_py_gpu_id device;
    int32_t kind, nan_rule;
    int64_t rows;
} merging;

/* Blocks of values and indices, with `rows` rows of each part's width. */
typedef struct blocks {
    st_py_array arrays[PAIR]; /* borrowed descriptions of all that is read or written */
    int32_t parts;
    const int64_t *widths, *offsets;
    int64_t row_stride, steps[PAIR]; /* in elements, as in st_gpu_merge_request */
} blocks;

static int64_t width_of(const st_py_array *array) { return array->shape[array->dims - 1]; }

/* ---- one launch ---------------------------------------------------------------------------------------------------------- */

static const char merge_name[] = "spiraltorch.merge";

static void drop_merge(PyObject *capsule) { st_gpu_merge_destroy(PyCapsule_GetPointer(capsule, merge_name)); }

static PyObject *prepare(const merging *call, const blocks *from, int64_t k) {
    const st_gpu_merge_request request = {.struct_size = sizeof request,
                                          .kind = call->kind,
                                          .dtype = from->arrays[VALUES].dtype,
                                          .index_dtype = from->arrays[INDICES].dtype,
                                          .nan_rule = call->nan_rule,
                                          .parts = from->parts,
                                          .rows = call->rows,
                                          .k = k,
                                          .widths = from->widths,
                                          .first_columns = from->offsets,
                                          .row_stride = from->row_stride,
                                          .values_block = from->steps[VALUES],
                                          .indices_block = from->steps[INDICES]};
    st_gpu_merge *merge = nullptr;

    PyThreadState *thread = PyEval_SaveThread(); /* compiling takes seconds */
    const st_status status = st_gpu_prepare_merge(st_py_context_engine(call->context), call->device.text, &request, &merge);
    PyEval_RestoreThread(thread);

    PyObject *capsule = status == ST_OK ? PyCapsule_New(merge, merge_name, drop_merge) : st_py_raise(call->state, status);
    if (capsule == nullptr) st_gpu_merge_destroy(merge);
    return capsule;
}

/* Returns a new reference to the capsule of a prepared merge, which is cached by all that `prepare` reads. */
static PyObject *find_merge(const merging *call, const blocks *from, int64_t k) {
    const int64_t numbers[] = {call->kind, call->nan_rule,   from->arrays[VALUES].dtype, from->arrays[INDICES].dtype, call->rows,
                               k,          from->row_stride, from->steps[VALUES],        from->steps[INDICES]};
    const Py_ssize_t list_bytes = from->parts * (Py_ssize_t)sizeof(int64_t);
    PyObject *key = Py_BuildValue("(yy#y#y#)", call->device.text, (const char *)numbers, (Py_ssize_t)sizeof numbers,
                                  (const char *)from->widths, list_bytes, (const char *)from->offsets, list_bytes);
    if (key == nullptr) return nullptr;

    PyObject *capsule = Py_XNewRef(PyDict_GetItemWithError(st_py_context_cache(call->context), key));
    if (capsule == nullptr && !PyErr_Occurred()) {
        capsule = prepare(call, from, k);
        if (capsule != nullptr && PyDict_SetItem(st_py_context_cache(call->context), key, capsule) < 0) Py_CLEAR(capsule);
    }

    Py_DECREF(key);
    return capsule;
}

/* Writes the best k of each row to block `number` of the packed arrays `to`. */
static int merge_blocks(const merging *call, const blocks *from, const st_py_array *const to[PAIR], int64_t k, int64_t number) {
    PyObject *capsule = find_merge(call, from, k);
    if (capsule == nullptr) return -1;

    const st_py_array *const arrays[] = {&from->arrays[VALUES], &from->arrays[INDICES], to[VALUES], to[INDICES]};
    st_memory_place places[2 * PAIR] = {};
    st_memory *wrapped[2 * PAIR] = {};
    st_status status = ST_OK;
    for (int i = 0; i < 2 * PAIR && status == ST_OK; i++)
        status = st_py_gpu_place(st_py_context_engine(call->context), call->device.text, arrays[i], &places[i], &wrapped[i]);
    for (int i = PAIR; i < 2 * PAIR; i++) places[i].offset += (uint64_t)(number * call->rows * k * st_dtype_size(arrays[i]->dtype));

    const st_gpu_merge *merge = PyCapsule_GetPointer(capsule, merge_name);
    const st_gpu_merge_buffers buffers = {sizeof buffers, places[0], places[1], places[2], places[3]};
    PyThreadState *thread = PyEval_SaveThread(); /* a launch blocks if the stream's queue is full */
    if (status == ST_OK) status = st_gpu_run_merge(merge, &buffers, call->like->stream);
    PyEval_RestoreThread(thread);

    const int outcome = st_py_check_status(call->state, status);
    for (int i = 0; i < 2 * PAIR; i++) st_memory_destroy(wrapped[i]);
    Py_DECREF(capsule);
    return outcome;
}

/* ---- temporary arrays ---------------------------------------------------------------------------------------------------- */

/* Makes two arrays, with the values' dtype and with index_dtype. They must be zeroed before, and given to drop_stage afterward. */
static int make_stage(const merging *call, st_dtype index_dtype, int64_t elements, st_py_array stage[PAIR]) {
    if (st_py_gpu_make(call->state, call->like, (st_py_gpu_order){call->like->dtype, 1, .shape = &elements}, &stage[VALUES]) < 0) return -1;
    return st_py_gpu_make(call->state, call->like, (st_py_gpu_order){index_dtype, 1, .shape = &elements}, &stage[INDICES]);
}

/* Releases a stage after the launches that use it. Returns `outcome`, or -1 if this fails. */
static int drop_stage(const merging *call, st_py_array stage[PAIR], int outcome) {
    const int retained = st_py_gpu_retain(call->like, (const st_py_array *[]){&stage[VALUES], &stage[INDICES]}, PAIR);
    st_py_array_release(&stage[VALUES]);
    st_py_array_release(&stage[INDICES]);
    return retained < 0 ? -1 : outcome;
}

/* ---- layouts ------------------------------------------------------------------------------------------------------------- */

/* Returns the row stride as st_gpu_merge_request has it, or -1 unless the rows are contiguous, equally spaced, and do not overlap. */
static int64_t row_stride_of(const st_py_array *array, int64_t rows) {
    const int32_t last = array->dims - 1;
    if (width_of(array) == 0 || st_py_is_packed(array->dims, array->shape, array->strides)) return 0;
    if (width_of(array) > 1 && array->strides[last] != 1) return -1;

    int64_t stride = 0;
    return st_py_join_axes(last, array->shape, array->strides, &rows, &stride) && stride >= width_of(array) ? stride : -1;
}

/* Returns the object whose memory a view of PyTorch or CuPy shows, or NULL. It is only for comparison, since the view keeps it alive. */
static const PyObject *base_of(const st_py_array *array) {
    PyObject *base = PyObject_GetAttrString(array->object, PyObject_HasAttrString(array->object, "_base") ? "_base" : "base");
    PyErr_Clear();
    Py_XDECREF(base);
    return base == Py_None ? nullptr : base;
}

/* Describes the parts' values or indices as blocks, if they are packed and equally spaced views of one array. Returns whether they are. */
static bool find_blocks(const merging *call, const st_py_gpu_part *parts, int which, blocks *found) {
    const st_py_array *first = &parts[0].arrays[which];
    const int64_t size = st_dtype_size(first->dtype);
    const int64_t distance = (int64_t)((uintptr_t)parts[1].arrays[which].data - (uintptr_t)first->data);
    const PyObject *base = base_of(first);
    if (base == nullptr || distance % size != 0) return false;

    for (int32_t i = 0; i < found->parts; i++) {
        const st_py_array *each = &parts[i].arrays[which];
        const int64_t bytes = call->rows * found->widths[i] * size;
        const bool is_in_place = (uintptr_t)each->data == (uintptr_t)first->data + (uintptr_t)i * (uintptr_t)distance;
        if (!is_in_place || bytes == 0 || bytes > distance || each->dtype != first->dtype) return false;
        if (!st_py_is_packed(each->dims, each->shape, each->strides) || base_of(each) != base) return false;
    }

    st_py_array *all = &found->arrays[which];
    found->steps[which] = distance / size;
    *all = (st_py_array){.data = first->data, .dtype = first->dtype, .dims = 1, .strides = {1}};
    all->shape[0] = (found->parts - 1) * found->steps[which] + call->rows * found->widths[found->parts - 1];
    return true;
}

/* ---- parts --------------------------------------------------------------------------------------------------------------- */

static int pack(const merging *call, const st_py_array *from, const st_py_array *to) {
    st_context *engine = st_py_context_engine(call->context);
    st_memory_place source, target;
    st_memory *wrapped[2] = {};
    st_status status = st_py_gpu_place(engine, call->device.text, from, &source, &wrapped[0]);
    if (status == ST_OK) status = st_py_gpu_place(engine, call->device.text, to, &target, &wrapped[1]);

    PyThreadState *thread = PyEval_SaveThread();
    if (status == ST_OK)
        status = st_gpu_copy(from->dtype, from->dims, from->shape, &source, from->strides, &target, nullptr, call->like->stream);
    PyEval_RestoreThread(thread);

    const int outcome = st_py_check_status(call->state, status);
    st_memory_destroy(wrapped[0]);
    st_memory_destroy(wrapped[1]);
    return outcome;
}

/* As merge_blocks, for a single part of any layout. */
static int merge_part(const merging *call, st_py_gpu_part part, const st_py_array *const to[PAIR], int64_t k, int64_t number) {
    const st_py_array *own = part.arrays;
    const int64_t width = width_of(own), row_stride = row_stride_of(&own[VALUES], call->rows);
    blocks from = {.arrays = {own[VALUES], own[INDICES]}, .parts = 1, .widths = &width, .offsets = &part.offset};
    if (row_stride >= 0 && row_stride == row_stride_of(&own[INDICES], call->rows)) {
        from.row_stride = row_stride;
        return merge_blocks(call, &from, to, k, number);
    }

    memset(from.arrays, 0, sizeof from.arrays);
    int outcome = make_stage(call, own[INDICES].dtype, call->rows * width, from.arrays);
    for (int which = VALUES; which < PAIR && outcome == 0; which++) outcome = pack(call, &own[which], &from.arrays[which]);
    if (outcome == 0) outcome = merge_blocks(call, &from, to, k, number);
    return drop_stage(call, from.arrays, outcome);
}

/* Merges two or more parts. `numbers` has room for their widths and offsets. */
static int merge_parts(const merging *call, const st_py_gpu_part *parts, int32_t count, int64_t *numbers,
                       const st_py_array *const to[PAIR]) {
    const int64_t k = width_of(to[VALUES]);
    int64_t *const widths = numbers, *const offsets = numbers + count;
    int64_t width = 1; /* of a staged part */
    for (int32_t i = 0; i < count; i++) {
        widths[i] = width_of(parts[i].arrays);
        offsets[i] = parts[i].offset;
        if (widths[i] > width) width = widths[i] < k ? widths[i] : k;
    }

    blocks gathered = {.parts = count, .widths = widths, .offsets = offsets};
    if (find_blocks(call, parts, VALUES, &gathered) && find_blocks(call, parts, INDICES, &gathered))
        return merge_blocks(call, &gathered, to, k, 0);

    /* The offsets are added last, so that parts of one shape share a prepared merge, however many they are. */
    blocks staged = {.parts = count, .widths = widths, .offsets = offsets};
    const st_py_array *const stage[] = {&staged.arrays[VALUES], &staged.arrays[INDICES]};
    int outcome = make_stage(call, ST_I64, count * call->rows * width, staged.arrays);
    for (int32_t i = 0; i < count && outcome == 0; i++) {
        outcome = merge_part(call, (st_py_gpu_part){.arrays = parts[i].arrays}, stage, width, i);
        widths[i] = width;
    }
    if (outcome == 0) outcome = merge_blocks(call, &staged, to, k, 0);
    return drop_stage(call, staged.arrays, outcome);
}

static int enqueue(const merging *call, const st_py_gpu_part *parts, int32_t count, const st_py_array *const to[PAIR]) {
    int64_t *numbers = malloc(2 * (size_t)count * sizeof *numbers);
    const st_py_array **used = malloc(((size_t)count + 1) * PAIR * sizeof *used);
    int outcome = numbers == nullptr || used == nullptr ? st_py_no_memory() : 0;

    if (outcome == 0) {
        outcome = count == 1 ? merge_part(call, parts[0], to, width_of(to[VALUES]), 0) : merge_parts(call, parts, count, numbers, to);
        for (int32_t i = 0; i < count * PAIR; i++) used[PAIR + i] = &parts[i / PAIR].arrays[i % PAIR];
        used[VALUES] = to[VALUES];
        used[INDICES] = to[INDICES];
        if (st_py_gpu_retain(call->like, used, (count + 1) * PAIR) < 0) outcome = -1;
    }

    free(numbers);
    free((void *)used);
    return outcome;
}

int st_py_gpu_merge(st_py_state *state, const st_merge_request *request, const st_py_gpu_part *parts, const st_py_array *values,
                    const st_py_array *indices) {
    const bool refuses_nan = request->nan_rule == ST_NAN_ERROR;
    merging call = {.state = state,
                    .like = parts[0].arrays,
                    .device = st_py_gpu_id_of(parts[0].arrays),
                    .kind = request->descending ? ST_TOPK : ST_BOTTOMK,
                    .nan_rule = refuses_nan ? ST_NAN_GREATEST : request->nan_rule,
                    .rows = 1};
    for (int32_t i = 0; i + 1 < values->dims; i++) call.rows *= values->shape[i];

    for (int32_t i = 0; i < request->parts && refuses_nan; i++) {
        const st_py_array *part = parts[i].arrays;
        if (call.rows * width_of(part) > 0 && st_py_gpu_refuse_nan(state, part, part->dims - 1, call.rows) < 0) return -1;
    }
    if (call.rows * request->k == 0) return 0;

    call.context = st_py_context_enter_resident(state);
    if (call.context == nullptr) return -1;
    const int outcome = enqueue(&call, parts, request->parts, (const st_py_array *[]){values, indices});
    return st_py_context_leave(call.context) < 0 ? -1 : outcome;
}
