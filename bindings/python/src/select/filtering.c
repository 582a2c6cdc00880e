/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* filtering.c - see filtering.h. _select/filters.py translates SciPy's arguments to those of this call. */
#include "select/filtering.h"

#include "arrays/outcomes.h"
#include "common/failing.h"
#include "select/statistics.h"
#include "spiraltorch/filter.h"

typedef struct byte_string {
    const char *bytes; /* NULL for None */
    Py_ssize_t length;
} byte_string;

/* `windows` has a tuple (size, origin, mode) for each axis. */
static int read_request(const st_py_array *x, PyObject *windows, byte_string footprint, byte_string constant, st_filter_request *request) {
    int is_consistent = PyTuple_Size(windows) == x->dims && (constant.bytes == NULL || constant.length == st_dtype_size(x->dtype));
    double box = 1;
    st_filter_request_init(request, x->dims, x->shape, 1);
    request->dtype = x->dtype;
    request->footprint = (const uint8_t *)footprint.bytes;
    request->constant = constant.bytes;
    for (int32_t i = 0; i < x->dims && is_consistent; i++) {
        long long size, origin;
        int mode;
        if (!PyArg_Parse(PyTuple_GetItem(windows, i), "(LLi)", &size, &origin, &mode)) return -1;
        request->axes[i].stride = x->strides[i];
        request->axes[i].size = size;
        request->axes[i].origin = origin;
        request->axes[i].mode = mode;
        box *= (double)size;
    }
    if (is_consistent && (footprint.bytes == NULL || box == (double)footprint.length)) return 0;
    PyErr_SetString(PyExc_ValueError, "windows, footprint and constant: their lengths must match x and each other");
    return -1;
}

static int run(st_py_state *state, const st_filter_request *request, const st_py_array *x, double q, char *values) {
    const int64_t elements = st_py_array_elements(x, "x");
    st_py_context *context = elements < 0 ? NULL : st_py_context_enter_for(state, "cpu", 1, elements);
    if (context == NULL) return -1;
    PyThreadState *thread = PyEval_SaveThread();
    const st_status status = st_quantile_filter(st_py_context_engine(context), request, x->data, q, values);
    return st_py_end_call(state, context, thread, status);
}

/* The library rejects an `out` that overlaps x, or has a negative stride. */
static int open_output(st_py_state *state, const st_py_array *x, PyObject *out, st_py_outcome *outcome) {
    if (out == Py_None) return st_py_outcome_make(state, x, x->dtype, x->dims, x->shape, outcome);
    if (st_py_outcome_take(state, x, out, "out", x->dtype, x->dims, x->shape, outcome) < 0) return -1;
    if (outcome->array.dtype == x->dtype) return 0;
    PyErr_SetString(PyExc_TypeError, "out: must have the dtype of x"); /* int32 may stand for int64 only in indices */
    return -1;
}

PyObject *st_py_filter_windows(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *given, *windows, *nan_word, *out, *result = NULL;
    byte_string footprint, constant;
    st_py_outcome outcome = {.object = NULL};
    st_filter_request request;
    st_py_array x;
    double q;
    int32_t nan;
    if (!PyArg_ParseTuple(arguments, "OdO!z#z#OO:filter_windows", &given, &q, &PyTuple_Type, &windows, &footprint.bytes, &footprint.length,
                          &constant.bytes, &constant.length, &nan_word, &out) ||
        st_py_read_nan_use(nan_word, &nan) < 0 || st_py_array_import(state, given, "x", 0, &x) < 0)
        return NULL;
    if (read_request(&x, windows, footprint, constant, &request) == 0 && open_output(state, &x, out, &outcome) == 0 &&
        st_py_array_check_same(state, &x, "x") == 0) {
        request.nan = nan;
        for (int32_t i = 0; i < x.dims && outcome.is_callers; i++) request.axes[i].value_stride = outcome.array.strides[i];
        if (run(state, &request, &x, q, outcome.array.data) == 0) result = st_py_outcome_finish(state, &x, &outcome);
    }
    st_py_outcome_drop(&outcome);
    st_py_array_release(&x);
    return result;
}
