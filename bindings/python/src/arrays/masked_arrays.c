/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* masked_arrays.c - see masked_arrays.h. */
#include "arrays/masked_arrays.h"

#include <math.h>

#include "arrays/numpy_arrays.h"
#include "arrays/reader.h"
#include "common/callbacks.h"

/* For more, checking the unmasked elements takes longer than the detour through Python. */
enum { MAX_ELEMENTS = 1 << 13 };

static const char helpers[] = "spiraltorch._inputs.numpy_inputs";

/* Returns the number of elements of a NumPy array of float32 or float64, and 0 for other dtypes or too many axes. */
static int64_t float_count(PyObject *array) {
    const st_py_ndarray header = st_py_ndarray_of(array);
    int64_t count = (header.dtype == ST_F32 || header.dtype == ST_F64) && header.dims > 0 && header.dims < ST_PY_MOST_DIMS;
    for (int32_t i = 0; i < header.dims; i++) count *= header.shape[i];
    return count;
}

/* Whether no unmasked element is NaN, or so large that a difference may overflow. Returns -1 with an exception. */
static int has_moderate_values(st_py_state *state, PyObject *values, PyObject *mask) {
    const uint64_t zero = 0;
    int is_moderate = 1;
    PyObject *copy = st_py_fill_masked(state, values, mask, &zero);
    if (copy == NULL) return -1;
    const st_py_ndarray header = st_py_ndarray_of(copy);
    const float *floats = (const void *)header.data;
    const double *doubles = (const void *)header.data;
    const int64_t count = float_count(copy);
    for (int64_t i = 0; i < count; i++) is_moderate &= header.dtype == ST_F32 ? fabsf(floats[i]) < 1e37F : fabs(doubles[i]) < 1e307;
    Py_DECREF(copy);
    return is_moderate;
}

int st_py_masked_open(st_py_state *state, PyObject *object, st_py_array *array) {
    const int64_t count = st_py_numpy_is_array(state, object) ? float_count(object) : 0;
    if (count == 0 || count > MAX_ELEMENTS) return 0;
    PyObject *parts = st_py_forward(helpers, "values_and_mask", &object, 1, NULL), *values, *mask;
    if (parts == NULL) return -1;
    int found = 0;
    if (parts != Py_None) found = PyArg_UnpackTuple(parts, "parts", 2, 2, &values, &mask) ? has_moderate_values(state, values, mask) : -1;
    if (found == 1) {
        st_trace_note_path("reader/masked_array");
        PyObject *copy = st_py_fill_masked(state, values, mask, NULL);
        found = copy == NULL ? -1 : st_py_plain_import(state, copy, "x", 0, array);
        if (found == 1) array->view = Py_NewRef(copy);
        Py_XDECREF(copy);
    }
    Py_DECREF(parts);
    return found;
}

PyObject *st_py_mask_nan(PyObject *result) {
    if (result == NULL || result == Py_None) return result;
    PyObject *masked = st_py_forward(helpers, "mask_nan", &result, 1, NULL);
    Py_DECREF(result);
    return masked;
}
