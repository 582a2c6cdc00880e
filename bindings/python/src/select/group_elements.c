/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* group_elements.c - see group_elements.h. It asks for no indices, because finding those takes almost as long as the selection. */
#include "select/group_elements.h"

#include <stdlib.h>

#include "arrays/adapter.h"
#include "arrays/outcomes.h"
#include "common/arguments.h"
#include "common/failing.h"
#include "select/statistics.h"
#include "spiraltorch/keys.h"

enum { MAX_METHODS = 2 };

typedef struct element_call {
    st_py_array x;
    Py_buffer codes;
    st_quantile_request request;
    double *q;
    int32_t methods[MAX_METHODS];
    Py_ssize_t method_count;
} element_call;

static int read_methods(PyObject *names, element_call *call) {
    call->method_count = PyTuple_Size(names);
    int is_valid = call->method_count >= 1 && call->method_count <= MAX_METHODS;
    for (Py_ssize_t i = 0; is_valid && i < call->method_count; i++) {
        if (st_py_read_method(PyTuple_GetItem(names, i), &call->methods[i]) < 0) return -1;
        is_valid = st_quantile_dtype(ST_I64, call->methods[i]) == ST_I64;
    }
    if (is_valid) return 0;
    PyErr_SetString(PyExc_ValueError, "methods: expected one or two that do not interpolate");
    return -1;
}

static st_status select_elements(st_context *engine, element_call *call, char *elements) {
    st_quantile_request *request = &call->request;
    const st_chunk chunk = {.data = call->x.data, .length = call->x.shape[0], .stride = call->x.strides[0]};
    const size_t bytes_per_method = (size_t)(request->count * request->rows) * (size_t)st_dtype_size(request->dtype);
    st_grouping *grouping = NULL;
    st_status status = st_grouping_open(NULL, call->codes.buf, chunk.length, request->rows, &grouping);
    for (Py_ssize_t i = 0; status == ST_OK && i < call->method_count; i++) {
        request->method = call->methods[i];
        status = st_grouping_quantiles(engine, request, &chunk, 1, grouping, call->q, elements + (size_t)i * bytes_per_method, NULL);
    }
    st_grouping_close(grouping);
    return status;
}

static PyObject *run(st_py_state *state, element_call *call, int64_t groups, int64_t lead) {
    if (call->x.dims != 1 || call->codes.len != call->x.shape[0] * (int64_t)sizeof(int32_t) || groups < 0 || groups > INT32_MAX)
        return PyErr_Format(PyExc_ValueError, "codes: expected one int32 for each element of a 1-D x, and the number of groups");
    st_quantile_request *request = &call->request;
    request->dtype = call->x.dtype;
    request->rows = request->value_stride = groups;
    request->value_row_stride = 1;
    request->count = lead < 0 ? 1 : lead;
    const int64_t shape[] = {call->method_count, request->count, groups};
    st_py_outcome elements = {.object = NULL};
    st_py_context *context = NULL;
    PyObject *result = NULL;
    if (st_py_outcome_make(state, &call->x, request->dtype, 3, shape, &elements) == 0 && st_py_array_check_same(state, &call->x, "x") == 0)
        context = st_py_context_enter_here(state);
    if (context != NULL) {
        PyThreadState *thread = PyEval_SaveThread();
        const st_status status = select_elements(st_py_context_engine(context), call, (char *)elements.array.data);
        if (st_py_end_call(state, context, thread, status) == 0) result = st_py_outcome_finish(state, &call->x, &elements);
    }
    st_py_outcome_drop(&elements);
    return result;
}

PyObject *st_py_group_elements(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *x, *quantiles, *methods, *nan, *result = NULL;
    long long groups;
    int64_t lead;
    element_call call = {.q = NULL};
    if (!PyArg_ParseTuple(arguments, "Oy*LOO!O", &x, &call.codes, &groups, &quantiles, &PyTuple_Type, &methods, &nan)) return NULL;
    st_quantile_request_init(&call.request, 0, 0, 0);
    if (read_methods(methods, &call) == 0 && st_py_read_nan_use(nan, &call.request.nan) == 0 &&
        st_py_read_quantiles(quantiles, &call.q, &lead) == 0 && st_py_array_import(state, x, "x", 0, &call.x) == 0) {
        result = run(state, &call, groups, lead);
        st_py_array_release(&call.x);
    }
    PyBuffer_Release(&call.codes);
    free(call.q);
    return result;
}
