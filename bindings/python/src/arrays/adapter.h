/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * adapter.h - the one way from C to the input adapter, spiraltorch/_inputs.
 *
 * A plain array is one that C reads in place: numbers without nulls, masks, labels or units. The adapter classifies each other type once,
 * and may give it a view: a function that returns an object's storage for the reader, or None. See reader.h. A data frame has
 * a second view, which returns its columns without joining them. See table_reader.h.
 */
#ifndef ST_PY_ADAPTER_H
#define ST_PY_ADAPTER_H

#include "arrays/reader.h"

/* Returns 1 unless the adapter must read the object, 0 if it must, or -1. NULL and objects that are no arrays at all give 1. */
int st_py_is_plain(st_py_state *state, PyObject *object);

/* The same for all items of a list or tuple. Any other object gives 0. */
int st_py_are_plain(st_py_state *state, PyObject *items);

/*
 * Like st_py_array_import for reading, but without a conversion in Python. Returns 1, -1, or 0 if the call must be handed over. A view
 * drops labels and units, so a call with an argument that must match them is handed over unless st_py_is_plain.
 */
int st_py_input_open(st_py_state *state, PyObject *object, const char *name, st_py_reading how, st_py_array *array);

/* The same for a function whose Python side takes everything else: it opens only what `how` and the reader allow. */
int st_py_common_open(st_py_state *state, PyObject *object, const char *name, st_py_reading how, st_py_array *array);

/* Returns the storage of a container, a NumPy array itself, or None for an object without a view. */
PyObject *st_py_storage_of(st_py_state *state, PyObject *object);

/* Returns 1 if an object's type has a view, 0 if not, or -1. */
int st_py_has_view(st_py_state *state, PyObject *object);

/* Returns 1 if an object's type has the second view of a data frame, 0 if not, or -1. */
int st_py_is_frame(st_py_state *state, PyObject *object);

/* Returns the result of that view, or None if there is none. */
PyObject *st_py_columns_of(st_py_state *state, PyObject *frame);

/* Returns whether a result is None, which asks for the call to be handed over, and releases it then. result may be NULL. */
static inline int st_py_is_declined(PyObject *result) {
    if (result != Py_None) return 0;
    Py_DECREF(result);
    return 1;
}

/* Clears the current exception if it has this type, and the predicate of _inputs/kinds.py holds for the object. Returns whether it did. */
int st_py_forget_error_if(PyObject *error, const char *predicate, PyObject *object);

/* Calls the Python implementation of `function`, which FUNCTIONS in _inputs/entry.py names. words may be NULL. */
PyObject *st_py_hand_over(const char *function, PyObject *arguments, PyObject *words);

/* The same with the arguments of a vectorcall. keywords may be NULL. */
PyObject *st_py_hand_over_vector(const char *function, PyObject *const *arguments, Py_ssize_t count, PyObject *keywords);

/* Adds what the adapter needs from C. */
int st_py_add_adapter_functions(PyObject *module);

#endif
