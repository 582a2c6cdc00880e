/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* callbacks.c - see callbacks.h. A call with a plain numeric array never reaches this file. */
#include "common/callbacks.h"

/* PyImport_ImportModule goes through __import__ even for a loaded module, which takes as long as a small call. */
static PyObject *import(const char *module) {
    PyObject *name = PyUnicode_FromString(module);
    PyObject *found = name == NULL ? NULL : PyImport_GetModule(name);
    if (found == Py_None) Py_CLEAR(found);
    if (found == NULL && PyErr_Occurred() == NULL) found = PyImport_Import(name);
    Py_XDECREF(name);
    return found;
}

PyObject *st_py_call_in(const char *module, const char *function, PyObject *arguments, PyObject *words) {
    PyObject *found = import(module);
    /* Interned, because the interpreter's attribute cache would keep each new string. */
    PyObject *name = found == NULL ? NULL : PyUnicode_InternFromString(function);
    PyObject *call = name == NULL ? NULL : PyObject_GetAttr(found, name);
    PyObject *result = call == NULL ? NULL : PyObject_Call(call, arguments, words);
    Py_XDECREF(call);
    Py_XDECREF(name);
    Py_XDECREF(found);
    return result;
}

PyObject *st_py_call_with(const char *module, const char *function, const char *format, ...) {
    va_list values;
    va_start(values, format);
    PyObject *arguments = Py_VaBuildValue(format, values);
    va_end(values);
    PyObject *result = arguments == NULL ? NULL : st_py_call_in(module, function, arguments, NULL);
    Py_XDECREF(arguments);
    return result;
}

int st_py_unpack_vector(PyObject *const *arguments, Py_ssize_t count, PyObject *keywords, PyObject **positional, PyObject **words) {
    *positional = PyTuple_New(count);
    *words = PyDict_New();
    int failed = *positional == NULL || *words == NULL;
    for (Py_ssize_t i = 0; !failed && i < count; i++) failed = PyTuple_SetItem(*positional, i, Py_NewRef(arguments[i])) < 0;
    for (Py_ssize_t i = 0; !failed && keywords != NULL && i < PyTuple_Size(keywords); i++)
        failed = PyDict_SetItem(*words, PyTuple_GetItem(keywords, i), arguments[count + i]) < 0;
    if (!failed) return 0;
    Py_XDECREF(*words);
    Py_XDECREF(*positional);
    return -1;
}

PyObject *st_py_forward(const char *module, const char *function, PyObject *const *arguments, Py_ssize_t count, PyObject *keywords) {
    PyObject *positional, *words;
    if (st_py_unpack_vector(arguments, count, keywords, &positional, &words) < 0) return NULL;
    PyObject *result = st_py_call_in(module, function, positional, words);
    Py_DECREF(words);
    Py_DECREF(positional);
    return result;
}

PyObject *st_py_answer_on_gpu(PyObject *(*answer)(const void *asked), const void *asked) {
    PyObject *type, *value, *trace;
    PyErr_Fetch(&type, &value, &trace);
    PyObject *result = answer(asked);
    if (result == Py_NotImplemented) {
        Py_DECREF(result);
        PyErr_Restore(type, value, trace);
        return NULL;
    }
    Py_XDECREF(type);
    Py_XDECREF(value);
    Py_XDECREF(trace);
    return result;
}

int st_py_is_tensor(const st_py_state *state, PyObject *object) {
    return state->tensor != NULL && PyObject_TypeCheck(object, state->tensor);
}

int st_py_is_gpu_tensor(const st_py_state *state, PyObject *object) {
    if (state->on_fallback == NULL || !st_py_is_tensor(state, object)) return 0;
    PyObject *device = PyObject_GetAttrString(object, "_device");
    const int is_on_gpu = device != Py_None;
    Py_XDECREF(device);
    return is_on_gpu;
}

PyObject *st_py_call_for_tensors(const char *function, PyObject *arguments, PyObject *words) {
    return st_py_call_in(ST_PY_TENSOR_SELECTION, function, arguments, words);
}

PyObject *st_py_untracked(PyObject *given, const char *name) {
    if (!(PyType_GetFlags(Py_TYPE(given)) & Py_TPFLAGS_HEAPTYPE)) return Py_NewRef(given); /* Python's and NumPy's own types */
    return st_py_call_with("spiraltorch._core.untracked", "check_untracked", "(Os)", given, name);
}

PyObject *st_py_plain_numbers(PyObject *given, const char *name) {
    if (PyFloat_Check(given) || PyLong_Check(given) || PyList_Check(given) || PyTuple_Check(given)) return Py_NewRef(given);
    PyObject *array = st_py_untracked(given, name), *numbers = array == NULL ? NULL : PyObject_CallMethod(array, "tolist", NULL);
    Py_XDECREF(array);
    if (numbers == NULL && PyErr_ExceptionMatches(PyExc_NotImplementedError)) { /* a quantity of astropy, such as 50 percent */
        PyErr_Clear();
        return PyObject_CallMethod(given, "to_value", "s", "");
    }
    if (numbers != NULL || !PyErr_ExceptionMatches(PyExc_AttributeError)) return numbers;
    PyErr_Clear();
    return Py_NewRef(given);
}
