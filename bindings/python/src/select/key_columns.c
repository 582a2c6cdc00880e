/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* key_columns.c - see key_columns.h. Each column is encoded by itself, and its codes are then paired with those of the earlier ones. */
#include "select/key_columns.h"

#include <stdlib.h>
#include <string.h>

#include "arrays/adapter.h"
#include "arrays/numpy_arrays.h"
#include "common/callbacks.h"
#include "common/failing.h"
#include "select/factorize.h"

/* A longer list is more likely one of keys than one of columns. */
enum { MAX_KEY_COLUMNS = 16 };

static int is_list(PyObject *by) { return PyList_Check(by) || PyTuple_Check(by); }

/* ---- Labels ---- */

/* What a container may have. Only pandas' own indexes are compared here. */
enum { NO_LABELS, PANDAS_INDEX, OTHER_LABELS };

/* Skips __getattr__, which takes microseconds in polars. Returns 1, 0 or -1. */
static int has_attribute(PyObject *object, PyObject *name) {
    PyObject *value = PyObject_GenericGetAttr(object, name);
    if (value == NULL && !PyErr_ExceptionMatches(PyExc_Exception)) return -1;
    const int exists = value != NULL || !PyErr_ExceptionMatches(PyExc_AttributeError); /* a property may refuse to work */
    PyErr_Clear();
    Py_XDECREF(value);
    return exists;
}

/* Returns one of those kinds, or -1. */
static int labels_of(st_py_state *state, PyObject *object) {
    if (Py_TYPE(object) == state->numpy.type) return NO_LABELS;
    int has_labels = has_attribute(object, ST_PY_INTERNED(state, iloc));
    if (has_labels == 0 && (has_labels = has_attribute(object, ST_PY_INTERNED(state, dims))) >= 0)
        return has_labels ? OTHER_LABELS : NO_LABELS;
    const int is_pandas = has_labels < 0 ? -1 : st_py_has_view(state, object);
    if (is_pandas < 0) return -1;
    return is_pandas ? PANDAS_INDEX : OTHER_LABELS;
}

static int have_equal_indexes(const st_py_state *state, PyObject *a, PyObject *b) {
    PyObject *ours = PyObject_GetAttr(a, ST_PY_INTERNED(state, index));
    PyObject *theirs = ours == NULL ? NULL : PyObject_GetAttr(b, ST_PY_INTERNED(state, index));
    PyObject *answer = theirs == NULL ? NULL : PyObject_CallMethodObjArgs(ours, ST_PY_INTERNED(state, equals), theirs, NULL);
    const int are_equal = answer == NULL ? -1 : PyObject_IsTrue(answer);
    Py_XDECREF(answer);
    Py_XDECREF(theirs);
    Py_XDECREF(ours);
    return are_equal;
}

/* Compares each column that has labels with the first object that has. */
static int compare_labels(st_py_state *state, PyObject *x, PyObject *columns) {
    PyObject *first = x;
    int known = labels_of(state, x), status = known < 0 ? -1 : 1;
    for (Py_ssize_t i = 0; i < PyTuple_Size(columns) && status == 1; i++) {
        PyObject *column = PyTuple_GetItem(columns, i);
        const int own = labels_of(state, column), is_table = own < 0 ? -1 : st_py_is_frame(state, column);
        if (is_table != 0) return is_table < 0 ? -1 : 0;
        if (known == NO_LABELS) {
            first = column;
            known = own;
        } else if (own != NO_LABELS) {
            status = known == PANDAS_INDEX && own == PANDAS_INDEX ? have_equal_indexes(state, first, column) : 0;
        }
    }
    return status;
}

int st_py_are_aligned(st_py_state *state, PyObject *x, PyObject *by) {
    if (Py_TYPE(by) == state->numpy.type) return 1;
    if (is_list(by) && Py_SIZE(by) > MAX_KEY_COLUMNS) return 0;
    PyObject *columns = is_list(by) ? PySequence_Tuple(by) : PyTuple_Pack(1, by);
    const int status = columns == NULL ? -1 : compare_labels(state, x, columns);
    Py_XDECREF(columns);
    return status;
}

/* ---- Keys ---- */

void st_py_groups_release(st_py_groups *groups) {
    Py_CLEAR(groups->keys);
    Py_CLEAR(groups->codes);
}

/* Keys whose dtype has no null become objects, if one of them is null. */
static int groups_of(const st_py_factors *found, st_py_groups *groups) {
    st_py_factors marked = *found;
    const int needs_objects = found->null_code >= 0 && !st_py_can_be_null(found->keys);
    marked.keys = needs_objects ? PyObject_CallMethod(found->keys, "astype", "s", "O") : Py_NewRef(found->keys);
    if (marked.keys == NULL) return -1;
    const int64_t count = st_py_ndarray_of(marked.keys).shape[0];
    *groups = (st_py_groups){marked.keys, Py_NewRef(found->codes), count, st_py_ndarray_of(found->codes).shape[0]};
    return st_py_mark_null_key(&marked) < 0 ? -1 : 1;
}

/* Takes the Factors of _inputs/factors.py. */
static int unpack(st_py_state *state, PyObject *factors, st_py_groups *groups) {
    st_py_factors found = {.keys = NULL};
    if (!PyArg_ParseTuple(factors, "OiO", &found.keys, &found.null_code, &found.codes)) return -1;
    const int are_arrays = st_py_numpy_is_array(state, found.keys) && st_py_numpy_is_array(state, found.codes);
    if (are_arrays && st_py_ndarray_of(found.keys).dims == 1 && st_py_are_codes(found.codes)) return groups_of(&found, groups);
    PyErr_SetString(PyExc_TypeError, "expected a vector of keys and one of int32 codes");
    return -1;
}

/* Python merges the objects that are equal or null in other ways. */
static int merge_objects(st_py_state *state, const st_py_factors *found, st_py_groups *groups) {
    PyObject *merged = st_py_forward("spiraltorch._inputs.factors", "merged", (PyObject *[]){found->keys, found->codes}, 2, NULL);
    const int status = merged == NULL ? -1 : unpack(state, merged, groups);
    Py_XDECREF(merged);
    return status;
}

/* Python words the error for unhashable keys. */
static int read_column(st_py_state *state, PyObject *column, st_py_groups *groups) {
    st_py_factors found = {.keys = NULL};
    int status = st_py_keys_of(state, column, "by", &found);
    if (status < 0 && PyErr_ExceptionMatches(PyExc_TypeError)) {
        PyErr_Clear();
        status = 0;
    }
    if (status == 1) status = found.may_repeat ? merge_objects(state, &found, groups) : groups_of(&found, groups);
    Py_XDECREF(found.keys);
    Py_XDECREF(found.codes);
    return status;
}

/* Replaces all->keys, a tuple, by one with the keys of each distinct pair. */
static int take_fields(const st_py_state *state, const int32_t *pairs, PyObject *last, st_py_groups *all) {
    const Py_ssize_t earlier = PyTuple_Size(all->keys);
    PyObject *fields = PyTuple_New(earlier + 1);
    for (Py_ssize_t i = 0; fields != NULL && i <= earlier; i++) {
        PyObject *field = st_py_take_keys(state, i < earlier ? PyTuple_GetItem(all->keys, i) : last, pairs + (i == earlier), 2, all->count);
        if (field == NULL || PyTuple_SetItem(fields, i, field) < 0) Py_CLEAR(fields);
    }
    Py_DECREF(all->keys);
    return (all->keys = fields) == NULL ? -1 : 1;
}

/* Adds a column to those of *all, which may have none yet. Returns 1, 0 if their lengths differ, or -1. */
static int add_column(st_py_state *state, const st_py_groups *column, st_py_groups *all) {
    if (all->codes == NULL) {
        *all = (st_py_groups){PyTuple_Pack(1, column->keys), Py_NewRef(column->codes), column->count, column->rows};
        return all->keys == NULL ? -1 : 1;
    }
    if (column->rows != all->rows) return 0;
    int32_t *pairs = malloc((size_t)all->rows * 2 * sizeof *pairs + 1), *codes = (void *)st_py_ndarray_of(all->codes).data;
    const int32_t *others = (const void *)st_py_ndarray_of(column->codes).data;
    if (pairs == NULL) PyErr_NoMemory();
    st_py_context *context = pairs == NULL ? NULL : st_py_context_enter_here(state);
    int outcome = -1;
    if (context != NULL) {
        PyThreadState *thread = PyEval_SaveThread();
        const st_status status = st_encode_pairs(st_py_context_engine(context), codes, (int32_t)all->count, others, (int32_t)column->count,
                                                 all->rows, codes, pairs, &all->count);
        if (st_py_end_call(state, context, thread, status) == 0) outcome = take_fields(state, pairs, column->keys, all);
    }
    free(pairs);
    return outcome;
}

typedef int column_reader(st_py_state *state, PyObject *item, st_py_groups *groups);

static int read_columns(st_py_state *state, PyObject *list, column_reader *read_one, st_py_groups *groups) {
    PyObject *items = PySequence_Tuple(list); /* which no key's own methods can change */
    int status = items == NULL ? -1 : PyTuple_Size(items) > 0;
    for (Py_ssize_t i = 0; status == 1 && i < PyTuple_Size(items); i++) {
        st_py_groups column = {.keys = NULL};
        status = read_one(state, PyTuple_GetItem(items, i), &column);
        if (status == 1) status = add_column(state, &column, groups);
        st_py_groups_release(&column);
    }
    Py_XDECREF(items);
    return status;
}

int st_py_read_groups(st_py_state *state, PyObject *by, st_py_groups *groups) {
    return is_list(by) ? read_columns(state, by, read_column, groups) : read_column(state, by, groups);
}

static PyObject *finish(st_py_groups *groups, int status) {
    PyObject *pair = status == 1 ? PyTuple_Pack(2, groups->keys, groups->codes) : NULL;
    st_py_groups_release(groups);
    return status == 0 ? Py_NewRef(Py_None) : pair;
}

PyObject *st_py_groups_of(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    st_py_groups groups = {.keys = NULL};
    PyObject *x, *by;
    if (!PyArg_ParseTuple(arguments, "OO:read_groups", &x, &by)) return NULL;
    const int status = st_py_are_aligned(state, x, by);
    return finish(&groups, status == 1 ? st_py_read_groups(state, by, &groups) : status);
}

PyObject *st_py_combine_keys(PyObject *module, PyObject *parts) {
    st_py_groups groups = {.keys = NULL};
    return finish(&groups, read_columns(st_py_state_of(module), parts, unpack, &groups));
}
