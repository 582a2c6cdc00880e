/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* reader.c - see reader.h. This file has NumPy's arrays and their masks. */
#include "arrays/reader.h"

#include <stdlib.h>

#include "arrays/conversion.h"
#include "arrays/numpy_arrays.h"
#include "arrays/table_reader.h"
#include "common/narrow.h"

static int is_readable(const st_py_state *state, PyObject *object, st_py_reading how) {
    if (Py_TYPE(object) != state->numpy.type) return 0;
    const st_py_ndarray array = st_py_ndarray_of(object);
    return array.dtype != 0 && array.dims <= ST_PY_MOST_DIMS && (how.takes_times || !st_py_is_time_kind(array.kind));
}

int st_py_import_with_times(st_py_state *state, PyObject *object, const char *name, st_py_array *array) {
    if (st_py_numpy_is_array(state, object) && st_py_is_time_kind(st_py_ndarray_of(object).kind))
        return st_py_numpy_import_times(state, object, name, array);
    return st_py_plain_import(state, object, name, 0, array);
}

static int is_mask_of(st_py_state *state, PyObject *mask, PyObject *values) {
    if (!st_py_numpy_is_array(state, mask)) return 0;
    const st_py_ndarray flags = st_py_ndarray_of(mask), array = st_py_ndarray_of(values);
    int is_same = flags.kind == 'b' && flags.dims == array.dims;
    for (int32_t i = 0; i < array.dims && is_same; i++) is_same = flags.shape[i] == array.shape[i];
    return is_same;
}

/* Whether two axes have C order in the mask, and the other order in the values. NumPy's operators then give C order. */
static int has_conflicting_order(const st_py_array *values, st_py_ndarray mask) {
    for (int32_t outer = 0; outer < values->dims; outer++) {
        for (int32_t inner = outer + 1; inner < values->dims; inner++) {
            if (values->shape[outer] < 2 || values->shape[inner] < 2 || mask.steps[inner] == 0) continue;
            const int is_transposed = llabs(values->strides[outer]) < llabs(values->strides[inner]);
            if (is_transposed && llabs(mask.steps[outer]) > llabs(mask.steps[inner])) return 1;
        }
    }
    return 0;
}

/* As st_py_filled, for a mask that has been checked. *is_exact receives whether floats hold all unmasked integers. */
static PyObject *fill_masked(st_py_state *state, PyObject *values, PyObject *mask, const uint64_t *fill, int *is_exact) {
    st_py_array from;
    if (st_py_import_with_times(state, values, "x", &from) != 1) return NULL;
    const int widens = fill == NULL && !st_py_is_float(from.dtype) && !st_py_has_times(&from);
    st_py_array to = from;
    if (widens) to.dtype = ST_F64;
    if (has_conflicting_order(&from, st_py_ndarray_of(mask)))
        st_py_packed_strides(to.dims, to.shape, to.strides);
    else
        st_py_strides_like(&from, to.strides);
    PyObject *copy = st_py_numpy_new(state, widens ? st_py_numpy_descr(state, ST_F64) : Py_NewRef(from.held), &to, NULL);
    if (copy != NULL) {
        const st_py_ndarray flags = st_py_ndarray_of(mask);
        st_py_conversion conversion = st_py_conversion_of(&from, to.dtype, to.data, to.strides);
        conversion.mask = (const uint8_t *)flags.data;
        conversion.fill = fill != NULL ? *fill : st_py_missing_bits(to.dtype);
        for (int32_t i = 0; i < from.dims; i++) conversion.axes[i].mask_step = flags.steps[i];
        if ((*is_exact = st_py_convert(state, &conversion, 1)) < 0) Py_CLEAR(copy);
    }
    st_py_array_release(&from);
    return copy;
}

PyObject *st_py_fill_masked(st_py_state *state, PyObject *values, PyObject *mask, const uint64_t *fill) {
    int is_exact;
    if (st_py_numpy_is_array(state, values) && is_mask_of(state, mask, values)) return fill_masked(state, values, mask, fill, &is_exact);
    return PyErr_Format(PyExc_ValueError, "x: its mask must be an array of booleans with the same shape");
}

PyObject *st_py_filled(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *values, *mask;
    unsigned long long given = 0;
    if (!PyArg_ParseTuple(arguments, "OO|K:filled", &values, &mask, &given)) return NULL;
    const uint64_t fill = given;
    return st_py_fill_masked(state, values, mask, PyTuple_Size(arguments) > 2 ? &fill : NULL);
}

/* It reads NumPy's header, because an import would first copy elements that are swapped or unaligned. */
PyObject *st_py_packed(PyObject *module, PyObject *values) {
    st_py_state *state = st_py_state_of(module);
    if (!st_py_numpy_is_array(state, values)) return PyErr_Format(PyExc_TypeError, "x: expected an array of NumPy 1 or 2");
    const st_py_ndarray from = st_py_ndarray_of(values);
    if (from.dtype == 0 || from.dims > ST_PY_MOST_DIMS)
        return PyErr_Format(PyExc_ValueError, "x: has %d axes of %S; give up to 8 of numbers or times", from.dims, from.descr);
    st_py_array to = {.dtype = from.dtype, .dims = from.dims};
    for (int32_t i = 0; i < from.dims; i++) to.shape[i] = from.shape[i];
    st_py_packed_strides(to.dims, to.shape, to.strides);
    PyObject *copy = st_py_numpy_new(state, PyObject_CallMethod(from.descr, "newbyteorder", "s", "="), &to, NULL);
    if (copy == NULL) return NULL;
    st_py_conversion conversion = st_py_conversion_of(&to, to.dtype, to.data, to.strides);
    conversion.from = from.data;
    conversion.is_swapped = from.is_swapped;
    for (int32_t i = 0; i < from.dims; i++) conversion.axes[i].from_step = from.steps[i];
    if (st_py_convert(state, &conversion, 1) < 0) Py_CLEAR(copy);
    return copy;
}

static int has_any(st_py_ndarray flags) {
    enum { BLOCK = 1024 };
    char found = 0;
    for (Py_ssize_t first = 0; first < flags.shape[0] && !found; first += BLOCK) {
        const Py_ssize_t end = Py_MIN(first + BLOCK, flags.shape[0]), step = flags.steps[0];
        for (Py_ssize_t i = first; i < end; i++) found = (char)(found | flags.data[i * step]);
    }
    return found != 0;
}

static PyObject *read_with_nulls(st_py_state *state, PyObject *pair, st_py_reading how) {
    if (PyTuple_Size(pair) != 2) Py_RETURN_NONE; /* a categorical */
    PyObject *values = PyTuple_GetItem(pair, 0), *nulls = PyTuple_GetItem(pair, 1);
    if (!is_readable(state, values, how) || !is_mask_of(state, nulls, values) || st_py_ndarray_of(values).dims != 1) Py_RETURN_NONE;
    const int is_open = how.column == NULL ? 0 : st_py_table_of_column(state, pair, how.column);
    if (is_open < 0) return NULL;
    if (is_open ? !st_py_has_nulls(how.column->blocks) : !has_any(st_py_ndarray_of(nulls))) {
        st_trace_note_path("reader/nullable_view");
        return Py_NewRef(values);
    }
    if (is_open) Py_RETURN_NONE;
    const st_py_ndarray array = st_py_ndarray_of(values);
    if (!st_py_may_copy(how, array.shape[0]) || (how.keeps_integers && array.kind != 'f')) Py_RETURN_NONE;
    int is_exact = 1;
    PyObject *copy = fill_masked(state, values, nulls, NULL, &is_exact);
    if (is_exact) st_trace_note_path("reader/nullable_copy");
    if (copy == NULL || is_exact) return copy;
    Py_DECREF(copy);
    Py_RETURN_NONE;
}

PyObject *st_py_read_storage(st_py_state *state, PyObject *storage, const char *name, st_py_reading how) {
    if (storage == Py_None || st_py_numpy_is_array(state, storage)) return Py_NewRef(is_readable(state, storage, how) ? storage : Py_None);
    if (PyTuple_Check(storage)) return read_with_nulls(state, storage, how);
    if (PyList_Check(storage)) return st_py_read_list(state, storage, how);
    if (PyObject_CheckBuffer(storage) && state->numpy.type == NULL) Py_RETURN_NONE; /* an array of an unknown version of NumPy */
    return st_py_read_arrow(state, storage, name, how);
}
