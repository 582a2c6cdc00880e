/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* merge.c - spiraltorch.merge: makes the (values, indices) pairs C-contiguous, and merges them row by row. */
#include "select/merge.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "arrays/adapter.h"
#include "arrays/gpu_arrays.h"
#include "arrays/order_marks.h"
#include "arrays/outcomes.h"
#include "common/arguments.h"
#include "common/callbacks.h"
#include "common/failing.h"
#include "common/narrow.h"
#include "select/gpu_merge.h"
#include "select/omission.h"

enum { VALUES = 0, INDICES = 1, PAIR = 2 };

/* The limit on the number of elements in a result, so that its size in bytes cannot overflow an int64_t. */
#define MOST_ELEMENTS ((int64_t)1 << 59)

/* One (values, indices) pair to merge. A zero-initialized struct owns nothing, and is safe to release. */
typedef struct part {
    PyObject *objects[PAIR]; /* owned */
    st_py_array arrays[PAIR];
    char *copies[PAIR]; /* a malloc'ed copy if the array is not C-contiguous, or its indices need widening or an offset; otherwise NULL */
    int64_t offset;     /* added to the part's indices, to make them positions in the whole data */
    int has_nan_last;   /* by its mark */
} part;

typedef struct merging {
    st_merge_request request;
    part *parts;
    int64_t rows;
    /* The arrays that `request` points to, with one entry per part: its row length, and its values and indices in the current row. */
    int64_t *widths;
    const void **values;
    const int64_t **indices;
    int omits_nan;
    int lacks_largest, lacks_nan; /* the caller has left them out, so the parts must agree with their defaults */
    int has_result;               /* a part is a result, such as a TopK, which remembers its order */
    int has_many_axes;            /* the first array is on a GPU, and is left to ST_PY_GPU_MANY_AXES */
} merging;

static const char needs_largest[] = "largest: is required, because a part has the smallest values, as those of nearest and bottomk do; "
                                    "pass largest=False for the smallest, or largest=True";

static const char shows_no_order[] = "largest: is required, because plain pairs of one element do not show their order; pass "
                                     "largest=False for the smallest, as for nearest and bottomk, or largest=True";

static const char has_other_axis[] = "parts: one was selected along another axis than the last, where merge needs the ranks; for dim=0, "
                                     "pass part._replace(values=part.values.T, indices=part.indices.T), and transpose the result";

static int refuse(const char *message) {
    PyErr_SetString(PyExc_ValueError, message);
    return -1;
}

/* Raises ValueError and returns -1 if one of the pairs has the mark. */
static int refuse_marked(PyObject *pairs, PyObject *mark, const char *message) {
    for (Py_ssize_t i = 0; i < PyList_Size(pairs); i++)
        if (st_py_has_order_mark(PyList_GetItem(pairs, i), mark)) return refuse(message);
    return 0;
}

/* ---- reading the parts --------------------------------------------------------------------------------------------------- */

static int check_shape(const merging *made, int32_t number, const char *name, const st_py_array *array) {
    const st_py_array *first = &made->parts[0].arrays[VALUES], *values = &made->parts[number].arrays[VALUES];
    if (array->dims == 0) {
        PyErr_Format(PyExc_ValueError, "%s: is a single element; parts are merged along the last axis", name);
        return -1;
    }
    int same = array->dims == first->dims && array->shape[array->dims - 1] == values->shape[values->dims - 1];
    for (int32_t i = 0; i + 1 < array->dims && same; i++) same = array->shape[i] == first->shape[i];
    if (same) return 0;
    PyErr_Format(PyExc_ValueError, "%s: values and indices must have the same shape, and parts may differ only in the last axis", name);
    return -1;
}

static int check_dtype(const merging *made, int which, const char *name, st_dtype dtype) {
    const st_dtype wanted = made->parts[0].arrays[VALUES].dtype;
    if (which == INDICES ? dtype == ST_I64 || dtype == ST_I32 : dtype == wanted) return 0;
    if (which == INDICES)
        PyErr_Format(PyExc_TypeError, "%s: has dtype %s; indices are int64 or int32", name, st_py_dtype_name(dtype));
    else
        PyErr_Format(PyExc_TypeError,
                     "%s: has dtype %s, and the first part has %s; cast all to one dtype (integer columns become floats in parts that "
                     "have nulls)",
                     name, st_py_dtype_name(dtype), st_py_dtype_name(wanted));
    return -1;
}

/* The first array decides whether the merge runs on a GPU. Returns -1 without an exception if that array has too many axes. */
static int open_array(st_py_state *state, merging *made, PyObject *object, const char *name, st_py_array *array) {
    const st_py_array *first = &made->parts[0].arrays[VALUES];
    if (array != first && first->is_on_gpu) return st_py_gpu_open_part(state, first, object, name, array);
    if (array == first && st_py_torch_open_on_gpu(state, object, array)) return 0;
    if (st_py_array_import(state, object, name, 0, array) == 0) return 0;
    if (!array->is_on_gpu) return -1;
    if (array != first) return refuse("parts: some are on a GPU, and parts[0][0] is not; move all to one device");

    const int found = st_py_gpu_open_refused(object, name, array);
    made->has_many_axes = found == 0;
    return found == 1 ? 0 : -1;
}

static int read_pair(st_py_state *state, merging *made, int32_t number, PyObject *pair) {
    part *to = &made->parts[number];
    if (!(PyTuple_Check(pair) || PyList_Check(pair)) || PySequence_Size(pair) != PAIR) {
        PyErr_Format(PyExc_TypeError, "parts: item %d (%R) is not a (values, indices) pair", number, Py_TYPE(pair));
        return -1;
    }
    made->has_result |= made->lacks_largest && PyObject_HasAttr(pair, ST_PY_INTERNED(state, _ascends));
    to->has_nan_last = made->lacks_nan && st_py_has_order_mark(pair, ST_PY_INTERNED(state, _has_nan_last));
    for (int which = VALUES; which < PAIR; which++) {
        char name[32];
        snprintf(name, sizeof name, "parts[%d][%d]", number, which);
        to->objects[which] = PySequence_GetItem(pair, which);
        if (to->objects[which] == NULL || open_array(state, made, to->objects[which], name, &to->arrays[which]) < 0) return -1;
        if (check_dtype(made, which, name, to->arrays[which].dtype) < 0 || check_shape(made, number, name, &to->arrays[which]) < 0)
            return -1;
    }
    made->widths[number] = to->arrays[VALUES].shape[to->arrays[VALUES].dims - 1];
    return 0;
}

static int read_parts(st_py_state *state, merging *made, PyObject *pairs) {
    const Py_ssize_t count = PyList_Size(pairs);
    if (count < 1 || count > INT32_MAX) {
        PyErr_SetString(PyExc_ValueError,
                        count > 0 ? "parts: there are 2^31 or more" : "parts: there are none, so the dtype of the result is unknown");
        return -1;
    }
    made->parts = calloc((size_t)count, sizeof *made->parts);
    made->widths = malloc((size_t)count * sizeof *made->widths);
    made->values = malloc((size_t)count * sizeof *made->values);
    made->indices = malloc((size_t)count * sizeof *made->indices);
    if (made->parts == NULL || made->widths == NULL || made->values == NULL || made->indices == NULL) return st_py_no_memory();
    made->request.parts = (int32_t)count;
    for (int32_t i = 0; i < (int32_t)count; i++)
        if (read_pair(state, made, i, PyList_GetItem(pairs, i)) < 0) return -1;
    return 0;
}

/* Parses the argument `offsets`, which gives the position of each part's first element in the whole data. */
static int read_offsets(merging *made, PyObject *given) {
    if (given == Py_None) return 0;
    PyObject *offsets = PyLong_Check(given) ? PyErr_Format(PyExc_TypeError, "offsets: give one for each part") : PySequence_List(given);
    const Py_ssize_t count = offsets == NULL ? -1 : PyList_Size(offsets);
    int failed = count < 0;
    if (!failed && count != made->request.parts) {
        PyErr_Format(PyExc_ValueError, "offsets: got %zd numbers; expected one for each of %d parts", count, made->request.parts);
        failed = 1;
    }
    for (Py_ssize_t i = 0; i < count && !failed; i++) {
        int64_t *to = &made->parts[i].offset;
        failed = st_py_read_integer(PyList_GetItem(offsets, i), "offsets", to) < 0;
        if (!failed && *to < 0) PyErr_Format(PyExc_ValueError, "offsets: %lld, of part %zd, is negative", (long long)*to, i);
        failed = failed || *to < 0;
    }
    Py_XDECREF(offsets);
    return failed ? -1 : 0;
}

static void drop(merging *made) {
    for (int32_t i = 0; made->parts != NULL && i < made->request.parts; i++) {
        for (int which = VALUES; which < PAIR; which++) {
            free(made->parts[i].copies[which]);
            st_py_array_release(&made->parts[i].arrays[which]);
            Py_XDECREF(made->parts[i].objects[which]);
        }
    }
    free(made->parts);
    free(made->widths);
    free((void *)made->values);
    free((void *)made->indices);
}

/* ---- merging them -------------------------------------------------------------------------------------------------------- */

/* Adds `offset` to each index. Negative indices mark missing entries, and are left unchanged. */
static st_status add_offset(int64_t offset, int64_t elements, int64_t *indices) {
    for (int64_t i = 0; i < elements; i++) {
        if (indices[i] < 0) continue;
        if (indices[i] > INT64_MAX - offset) return st_backend_fail(ST_E_ARGUMENT, "offsets: an index and its offset are above 2^63 - 1");
        indices[i] += offset;
    }
    return ST_OK;
}

/* Copies one array of a part if necessary, so that it is C-contiguous. Indices are also widened to int64, and get the part's offset. */
static st_status pack(part *from, int which, int64_t elements) {
    st_py_array *array = &from->arrays[which];
    const int64_t size = st_dtype_size(array->dtype), wide = which == INDICES ? 8 : size;
    int64_t strides[ST_PY_MOST_DIMS];
    const int64_t offset = which == INDICES ? from->offset : 0;
    if (elements == 0 || (st_py_is_packed(array->dims, array->shape, array->strides) && size == wide && offset == 0)) return ST_OK;
    char *copy = from->copies[which] = malloc((size_t)(elements * wide));
    if (copy == NULL) return st_backend_fail(ST_E_MEMORY, "no memory for a part in one piece");
    st_py_packed_strides(array->dims, array->shape, strides);
    st_py_copy(array->dims, array->shape, size, array->data, array->strides, copy, strides);
    /* Widen int32 indices to int64 in place. Going backward ensures that no index is overwritten before it is read. */
    for (int64_t i = elements; size < wide && i-- > 0;) {
        int32_t index;
        memcpy(&index, copy + i * size, sizeof index);
        const int64_t widened = index;
        memcpy(copy + i * wide, &widened, sizeof widened);
    }
    return offset == 0 ? ST_OK : add_offset(offset, elements, (int64_t *)(void *)copy);
}

/* Rewrites the engine's NaN error to use Python's argument names and to include the row. The engine sees only one row at a time. */
static st_status report_nan_row(int64_t row) {
    char text[160];
    long long element;
    int number;
    if (sscanf(st_last_message(), "values[%d]: element %lld", &number, &element) != 2) return ST_E_NAN;
    snprintf(text, sizeof text, "parts[%d][0]: row %lld, element %lld is NaN, and the NaN policy is error", number, (long long)row,
             element);
    return st_backend_fail(ST_E_NAN, text);
}

/* What the rows of a part show of how they were selected. Padding is ignored. */
typedef struct part_order {
    int rises, falls; /* from one number to the next */
    int has_nan;
    int has_nan_after, has_nan_before;   /* a number */
    int is_shuffled, is_shuffled_at_nan; /* the indices of a row do not ascend; and that row has NaN after a number */
} part_order;

static const char *data_of(const part *from, int which) { return from->copies[which] ? from->copies[which] : from->arrays[which].data; }

static void note_row(st_dtype dtype, int64_t width, const char *values, const int64_t *indices, part_order *order) {
    const int64_t size = st_dtype_size(dtype);
    int64_t last_index = -1;
    double last_number = NAN;
    int has_nan = 0, has_nan_after = 0, is_shuffled = 0;
    for (int64_t i = 0; i < width; i++) {
        if (indices[i] < 0) continue;
        const double value = st_py_load(dtype, values + i * size);
        is_shuffled |= indices[i] < last_index;
        last_index = indices[i];
        if (isnan(value)) {
            has_nan = 1;
            has_nan_after |= !isnan(last_number);
            continue;
        }
        order->rises |= value > last_number;
        order->falls |= value < last_number;
        order->has_nan_before |= has_nan;
        last_number = value;
    }
    order->has_nan |= has_nan;
    order->has_nan_after |= has_nan_after;
    order->is_shuffled |= is_shuffled;
    order->is_shuffled_at_nan |= is_shuffled && has_nan_after;
}

/* A quick look, which also counts padding, and does not read floats of 16 bits. */
static int may_have_nan(const merging *made) {
    const st_dtype dtype = made->request.dtype;
    int found = dtype == ST_F16 || dtype == ST_BF16;
    for (int32_t i = 0; i < made->request.parts && !found; i++) {
        const void *values = data_of(&made->parts[i], VALUES);
        const int64_t count = made->rows * made->widths[i];
        for (int64_t j = 0; dtype == ST_F32 && j < count; j++) found |= isnan(((const float *)values)[j]) != 0;
        for (int64_t j = 0; dtype == ST_F64 && j < count; j++) found |= isnan(((const double *)values)[j]) != 0;
    }
    return found;
}

/* Whether several parts have elements, and none has two in one row, so that they show no order. Padding is no element. */
static int has_only_single_elements(const merging *made) {
    int filled_parts = 0;
    for (int32_t i = 0; i < made->request.parts; i++) {
        const int64_t *indices = (const void *)data_of(&made->parts[i], INDICES), width = made->widths[i];
        int is_filled = 0;
        for (int64_t row = 0; row < made->rows; row++) {
            int64_t elements = 0;
            for (int64_t at = 0; at < width && elements < 2; at++) elements += indices[row * width + at] >= 0;
            if (elements > 1) return 0;
            is_filled |= elements > 0;
        }
        filled_parts += is_filled;
    }
    return filled_parts > 1;
}

/*
 * Refuses parts that were selected with another `largest` or `nan` than the defaults. An unsorted top-k is in index order, and may have
 * any values. So NaN after a number in such a row counts only if the merge is sorted, and all rows are sorted with NaN last.
 */
static st_status check_order(const merging *made) {
    if (made->lacks_largest && !made->has_result && made->request.k > 0 && has_only_single_elements(made))
        return st_backend_fail(ST_E_ARGUMENT, shows_no_order);

    const int checks_nan = made->lacks_nan && made->request.descending && may_have_nan(made);
    const int64_t size = st_dtype_size(made->request.dtype);
    int has_nan_last = 0, has_nan_after = 0, are_sorted = made->request.order == ST_SORTED;
    for (int32_t i = 0; i < made->request.parts && (checks_nan || made->lacks_largest); i++) {
        const char *values = data_of(&made->parts[i], VALUES);
        const int64_t *indices = (const void *)data_of(&made->parts[i], INDICES), width = made->widths[i];
        part_order order = {0};
        for (int64_t row = 0; row < made->rows && (checks_nan || (width > 1 && !order.falls)); row++)
            note_row(made->request.dtype, width, values + row * width * size, indices + row * width, &order);
        if (made->lacks_largest && order.rises && !order.falls && order.is_shuffled) return st_backend_fail(ST_E_ARGUMENT, needs_largest);
        has_nan_last |= order.is_shuffled_at_nan || (order.has_nan && made->parts[i].has_nan_last);
        has_nan_after |= order.has_nan_after;
        are_sorted &= !order.rises && !order.has_nan_before;
    }
    if (!checks_nan || !(has_nan_last || (has_nan_after && are_sorted))) return ST_OK;
    return st_backend_fail(ST_E_ARGUMENT, "nan: is required, because a part ranks its NaN last, as the top-k of a column does; pass "
                                          "nan='last' to keep it there, or nan='greatest' to rank it first");
}

static st_status merge_rows(st_context *engine, merging *made, char *values, int64_t *indices) {
    const int64_t size = st_dtype_size(made->request.dtype), k = made->request.k;
    st_status status = ST_OK;
    for (int32_t i = 0; i < made->request.parts; i++) {
        part *from = &made->parts[i];
        for (int which = VALUES; which < PAIR && status == ST_OK; which++) status = pack(from, which, made->rows * made->widths[i]);
    }
    if (status == ST_OK) status = check_order(made);
    for (int64_t row = 0; row < made->rows && status == ST_OK; row++) {
        for (int32_t i = 0; i < made->request.parts; i++) {
            made->values[i] = data_of(&made->parts[i], VALUES) + row * made->widths[i] * size;
            made->indices[i] = (const int64_t *)(const void *)data_of(&made->parts[i], INDICES) + row * made->widths[i];
        }
        status = st_rank_merge(engine, &made->request, values + row * k * size, indices + row * k);
        if (status == ST_E_NAN) status = report_nan_row(row);
    }
    return status;
}

/* Refuses what only the CPU can do. The order of the parts is not checked, since that would need their elements. */
static int check_for_gpu(const merging *made) {
    if (made->omits_nan) return st_py_refuse_omission_on_gpu("a part");
    if (made->request.order != ST_SORTED) return refuse("sorted: on a GPU the result is sorted, whatever the parts are; leave it out");

    int64_t filled_parts = 0;
    bool shows_order = made->has_result;
    for (int32_t i = 0; i < made->request.parts; i++) {
        if (made->parts[i].offset >> 62 != 0) return refuse("offsets: on a GPU, each must be below 2**62");
        filled_parts += made->widths[i] > 0;
        shows_order |= made->widths[i] > 1;
    }
    return made->lacks_largest && made->request.k > 0 && filled_parts > 1 && !shows_order ? refuse(shows_no_order) : 0;
}

static int run_on_gpu(st_py_state *state, const merging *made, const st_py_array *values, const st_py_array *indices) {
    if (check_for_gpu(made) < 0) return -1;
    st_py_gpu_part *parts = malloc((size_t)made->request.parts * sizeof *parts);
    if (parts == NULL) return st_py_no_memory();
    for (int32_t i = 0; i < made->request.parts; i++) parts[i] = (st_py_gpu_part){made->parts[i].arrays, made->parts[i].offset};
    const int status = st_py_gpu_merge(state, &made->request, parts, values, indices);
    free(parts);
    return status;
}

static int run(st_py_state *state, merging *made, const st_py_outcome *values, const st_py_outcome *indices) {
    if (values->array.is_on_gpu) return run_on_gpu(state, made, &values->array, &indices->array);
    for (int32_t i = 0; i < made->request.parts; i++)
        for (int which = VALUES; which < PAIR; which++)
            if (st_py_array_check_same(state, &made->parts[i].arrays[which], "parts") < 0) return -1;
    st_py_context *context = st_py_context_enter_here(state);
    if (context == NULL) return -1;
    PyThreadState *thread = PyEval_SaveThread();
    const st_status status = merge_rows(st_py_context_engine(context), made, values->array.data, (int64_t *)(void *)indices->array.data);
    return st_py_end_call(state, context, thread, status);
}

static PyObject *answer(st_py_state *state, merging *made) {
    const st_py_array *like = &made->parts[0].arrays[VALUES];
    st_py_outcome values = {.object = NULL}, indices = {.object = NULL};
    int64_t shape[ST_PY_MOST_DIMS];
    memcpy(shape, like->shape, sizeof shape);
    shape[like->dims - 1] = made->request.k;
    made->request.dtype = like->dtype;
    made->request.widths = made->widths;
    made->request.values = made->values;
    made->request.indices = made->indices;
    made->rows = 1;
    for (int32_t i = 0; i + 1 < like->dims; i++) made->rows *= like->shape[i];
    if (made->request.k >= MOST_ELEMENTS / (made->rows > 0 ? made->rows : 1))
        return PyErr_Format(PyExc_ValueError, "k: %lld is more than memory can hold", (long long)made->request.k);
    const int are_filled = st_py_outcome_make(state, like, like->dtype, like->dims, shape, &values) == 0 &&
                           st_py_outcome_make(state, like, ST_I64, like->dims, shape, &indices) == 0 &&
                           run(state, made, &values, &indices) == 0;
    if (are_filled && made->omits_nan) st_py_omit_nan(&values.array, &indices.array, like->dims - 1, 0);
    if (are_filled && like->library == ST_PY_NUMPY) st_py_pad(&values.array, &indices.array, like->dims - 1);
    return st_py_outcomes_close(state, like, state->topk, are_filled, (st_py_outcome *[]){&values, &indices, NULL});
}

/* As st_py_is_plain, for the arrays of all pairs. */
static int are_plain_pairs(st_py_state *state, PyObject *pairs) {
    int is_plain = 1;
    for (Py_ssize_t i = 0; i < PyList_Size(pairs) && is_plain == 1; i++) {
        PyObject *pair = PyList_GetItem(pairs, i);
        is_plain = PyTuple_Check(pair) || PyList_Check(pair) ? st_py_are_plain(state, pair) : 1; /* read_pair rejects the others */
    }
    return is_plain;
}

/* Iterating over a mapping would give its keys. */
static int refuse_mapping(PyObject *offsets) {
    if (offsets == Py_None || PyList_Check(offsets) || PyTuple_Check(offsets)) return 0;
    PyObject *module = PyImport_ImportModule("collections.abc");
    PyObject *mapping = module != nullptr ? PyObject_GetAttrString(module, "Mapping") : nullptr;
    const int is_mapping = mapping != nullptr ? PyObject_IsInstance(offsets, mapping) : -1;
    Py_XDECREF(mapping);
    Py_XDECREF(module);
    if (is_mapping > 0) PyErr_SetString(PyExc_TypeError, "offsets: is a dict; give a list, in the order of the parts");
    return is_mapping == 0 ? 0 : -1;
}

PyObject *st_py_merge(PyObject *module, PyObject *arguments, PyObject *words) {
    static char *names[] = {"parts", "k", "largest", "sorted", "nan", "offsets", NULL};
    st_py_state *state = st_py_state_of(module);
    PyObject *given, *k, *largest = Py_None, *nan = Py_None, *offsets = Py_None, *result = NULL;
    int is_largest, is_sorted = 1;
    merging made = {.request = {.struct_size = sizeof made.request}};
    if (!PyArg_ParseTupleAndKeywords(arguments, words, "OO|OpO$O:merge", names, &given, &k, &largest, &is_sorted, &nan, &offsets))
        return NULL;
    made.lacks_largest = largest == Py_None;
    made.lacks_nan = nan == Py_None;
    if (st_py_read_flag(made.lacks_largest ? NULL : largest, 1, &is_largest) < 0) return NULL;
    if (st_py_read_integer(k, "k", &made.request.k) < 0 || st_py_read_nan_choice(nan, &made.request.nan_rule, &made.omits_nan) < 0)
        return NULL;
    if (made.request.k < 0) return PyErr_Format(PyExc_ValueError, "k: %lld is negative", (long long)made.request.k);
    if (refuse_mapping(offsets) < 0) return NULL;
    made.request.descending = is_largest;
    made.request.order = is_sorted ? ST_SORTED : ST_UNSORTED;
    PyObject *pairs = PySequence_List(given);
    if (pairs != NULL && refuse_marked(pairs, ST_PY_INTERNED(state, _is_along_other_axis), has_other_axis) < 0) Py_CLEAR(pairs);
    if (pairs != NULL && made.lacks_largest && refuse_marked(pairs, ST_PY_INTERNED(state, _ascends), needs_largest) < 0) Py_CLEAR(pairs);
    const int is_plain = pairs == NULL ? -1 : are_plain_pairs(state, pairs);
    if (is_plain == 1 && read_parts(state, &made, pairs) == 0 && read_offsets(&made, offsets) == 0) result = answer(state, &made);
    PyObject *asked = NULL;
    if (is_plain == 0 || made.has_many_axes)
        asked = Py_BuildValue("(OLOiOO)", pairs, (long long)made.request.k, largest, is_sorted, nan, offsets);
    if (asked != NULL)
        result = is_plain == 0 ? st_py_hand_over("merge", asked, NULL) : st_py_call_in(ST_PY_GPU_MANY_AXES, "merge", asked, NULL);
    Py_XDECREF(asked);
    drop(&made);
    Py_XDECREF(pairs);
    return st_py_mark_order(state, result, is_largest, nan);
}
