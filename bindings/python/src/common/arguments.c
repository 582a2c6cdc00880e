/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* arguments.c - vectorcalls sorted by name, and values that say which argument is wrong. */
#include "common/arguments.h"

#include <stdarg.h>
#include <string.h>

#include "common/callbacks.h"

const char *const st_py_nan_words[] = {"greatest", "least", "last", "error", NULL};

/* Keywords mostly come in the order of the signature, so the search begins at `first`, after the previous one. */
static int find(const st_py_state *state, const st_py_signature *signature, PyObject *keyword, int first) {
    for (int i = first; i < signature->count; i++)
        if (state->names[signature->names[i]] == keyword) return i;
    for (int i = signature->positional_only; i < first; i++)
        if (state->names[signature->names[i]] == keyword) return i;
    /* A keyword that was made at run time is another object with the same text. */
    for (int i = signature->positional_only; i < signature->count; i++)
        if (PyUnicode_Compare(state->names[signature->names[i]], keyword) == 0) return i;
    return -1;
}

PyObject *st_py_explain_keywords(const char *function, PyObject *keywords) {
    PyObject *type, *value, *traceback;
    if (keywords == NULL || !PyErr_ExceptionMatches(PyExc_TypeError)) return NULL;
    PyErr_Fetch(&type, &value, &traceback);
    Py_XDECREF(st_py_call_with("spiraltorch._core.keywords", "check_keywords", "(sO)", function, keywords));
    if (PyErr_Occurred() == NULL) {
        PyErr_Restore(type, value, traceback);
        return NULL;
    }
    Py_XDECREF(type);
    Py_XDECREF(value);
    Py_XDECREF(traceback);
    return NULL;
}

int st_py_read_arguments(const st_py_state *state, const st_py_signature *signature, PyObject *const *arguments, Py_ssize_t count,
                         PyObject *keywords, PyObject **values) {
    if (count > signature->positional) {
        PyErr_Format(PyExc_TypeError, "%s() takes at most %d positional arguments, %zd were given", signature->function,
                     signature->positional, count);
        return -1;
    }
    for (Py_ssize_t i = 0; i < signature->count; i++) values[i] = i < count ? arguments[i] : NULL;
    const Py_ssize_t named = keywords == NULL ? 0 : PyTuple_Size(keywords);
    int at = signature->positional_only - 1;
    for (Py_ssize_t i = 0; i < named; i++) {
        PyObject *keyword = PyTuple_GetItem(keywords, i);
        at = find(state, signature, keyword, at + 1);
        if (at < 0) {
            PyErr_Format(PyExc_TypeError, "%s() got an unexpected keyword argument '%U'", signature->function, keyword);
            return -1;
        }
        if (values[at] != NULL) {
            PyErr_Format(PyExc_TypeError, "%s() got multiple values for argument '%U'", signature->function, keyword);
            return -1;
        }
        values[at] = arguments[count + i];
    }
    for (int i = 0; i < signature->required; i++) {
        if (values[i] != NULL) continue;
        PyErr_Format(PyExc_TypeError, "%s() missing required argument: '%U'", signature->function, state->names[signature->names[i]]);
        return -1;
    }
    return 0;
}

int st_py_read_integer(PyObject *value, const char *name, int64_t *number) {
    const int is_plain = PyLong_CheckExact(value);
    PyObject *index = is_plain ? value : PyNumber_Index(value);
    if (index == NULL) {
        if (PyErr_ExceptionMatches(PyExc_TypeError)) {
            PyErr_Clear();
            PyErr_Format(PyExc_TypeError, "%s: expected an integer, got %R", name, Py_TYPE(value));
        }
        return -1;
    }
    *number = PyLong_AsLongLong(index);
    if (!is_plain) Py_DECREF(index);
    if (*number != -1 || !PyErr_Occurred()) return 0;
    if (PyErr_ExceptionMatches(PyExc_OverflowError)) {
        PyErr_Clear();
        PyErr_Format(PyExc_ValueError, "%s: does not fit 64 bits", name);
    }
    return -1;
}

int st_py_read_number(PyObject *value, const char *name, double *number) {
    PyObject *untracked = st_py_untracked(value, name);
    if (untracked == NULL) return -1;
    *number = PyFloat_AsDouble(untracked); /* PyNumber_Float would read text */
    Py_DECREF(untracked);
    if (*number != -1 || !PyErr_Occurred()) return 0;
    if (PyErr_ExceptionMatches(PyExc_TypeError)) {
        PyErr_Clear();
        PyErr_Format(PyExc_TypeError, "%s: expected a number, got %R", name, Py_TYPE(value));
    }
    return -1;
}

int st_py_read_flag(PyObject *value, int otherwise, int *flag) {
    *flag = value == NULL ? otherwise : value == Py_True ? 1 : value == Py_False ? 0 : PyObject_IsTrue(value);
    return *flag < 0 ? -1 : 0;
}

/* A list of words as text for a message: "a, b, c". */
static PyObject *listed(const char *const *words) {
    PyObject *text = PyUnicode_FromString(words[0]);
    for (int i = 1; text != NULL && words[i] != NULL; i++) {
        PyObject *longer = PyUnicode_FromFormat("%U, %s", text, words[i]);
        Py_DECREF(text);
        text = longer;
    }
    return text;
}

const char *st_py_word_text(PyObject *value) {
    Py_ssize_t length;
    const char *text = PyUnicode_AsUTF8AndSize(value, &length);
    if (text == NULL) PyErr_Clear();
    return text != NULL && strlen(text) == (size_t)length ? text : "";
}

int st_py_read_word(PyObject *value, const char *name, const char *const *words, int32_t *position) {
    *position = 0;
    if (value == NULL) return 0;
    const char *given = st_py_word_text(value);
    for (int32_t i = 0; words[i] != NULL; i++) {
        if (given[0] != words[i][0] || strcmp(given, words[i]) != 0) continue;
        *position = i;
        return 0;
    }
    PyObject *text = listed(words);
    if (text == NULL) return -1;
    PyErr_Format(PyUnicode_Check(value) ? PyExc_ValueError : PyExc_TypeError, "%s: %R is not one of %U", name, value, text);
    Py_DECREF(text);
    return -1;
}

int st_py_read_kind(PyObject *value, const char *name, int32_t last, int32_t *kind) {
    const char *words[ST_MATMUL + 1] = {NULL};
    int32_t position;
    for (int32_t i = ST_TOPK; i <= last; i++) words[i - ST_TOPK] = st_kind_name(i);
    if (st_py_read_word(value, name, words, &position) < 0) return -1;
    *kind = position + ST_TOPK;
    return 0;
}

int st_py_read_device(PyObject *value, const char **device) {
    *device = NULL;
    if (value == NULL || value == Py_None) return 0;
    if (!PyUnicode_Check(value)) {
        PyErr_Format(PyExc_TypeError, "device: expected a string such as 'cpu' or 'auto', got %R", Py_TYPE(value));
        return -1;
    }
    *device = PyUnicode_AsUTF8AndSize(value, NULL);
    return *device == NULL ? -1 : 0;
}

int st_py_read_alias(PyObject **value, const char **name, PyObject *other, const char *other_name) {
    if (other == NULL || other == Py_Ellipsis) return 0;
    const int same = *value == NULL || *value == Py_Ellipsis ? 1 : PyObject_RichCompareBool(*value, other, Py_EQ);
    if (same == 0) PyErr_Format(PyExc_ValueError, "%s: %R, but %s is %R: they are aliases; give one", other_name, other, *name, *value);
    *value = other;
    *name = other_name;
    return same > 0 ? 0 : -1;
}

int st_py_read_axis(PyObject *value, const char *name, int32_t dims, int32_t *axis) {
    int64_t number = -1;
    if (value != NULL && (PyTuple_Check(value) || PyList_Check(value))) {
        PyErr_Format(PyExc_TypeError, "%s: expected an integer, got %R; for several axes at once, reshape x so that they are one", name,
                     Py_TYPE(value));
        return -1;
    }
    if (value != NULL && PyUnicode_Check(value)) {
        PyErr_Format(PyExc_TypeError, "%s: expected an integer, got %R; give the axis by number, or x.get_axis_num(%R) for xarray", name,
                     value, value);
        return -1;
    }
    if (value != NULL && st_py_read_integer(value, name, &number) < 0) return -1;
    if (dims == 0) {
        PyErr_Format(PyExc_ValueError, "x: is a single element, which has no axis to rank along; give %s=None", name);
        return -1;
    }
    if (number >= -dims && number < dims) {
        *axis = (int32_t)(number < 0 ? number + dims : number);
        return 0;
    }
    PyErr_Format(PyExc_ValueError, "%s: %lld is not an axis of x, which has %d; give %d to %d", name, (long long)number, dims, -dims,
                 dims - 1);
    return -1;
}

int st_py_read_dtype(PyObject *value, const char *name, st_dtype *dtype) {
    if (!PyUnicode_Check(value)) {
        PyErr_Format(PyExc_TypeError, "%s: expected a name such as 'float32', got %R", name, Py_TYPE(value));
        return -1;
    }
    const char *text = PyUnicode_AsUTF8AndSize(value, NULL);
    if (text == NULL) return -1;
    *dtype = st_dtype_from_name(text);
    if (*dtype != 0) return 0;
    PyErr_Format(PyExc_ValueError,
                 "%s: %R is not one of float32, float64, float16, bfloat16, int8, uint8, int16, uint16, int32, uint32, int64, uint64", name,
                 value);
    return -1;
}

const char *st_py_dtype_name(st_dtype dtype) {
    static const char *const names[] = {"float32", "float64", "float16", "bfloat16", "int8",  "uint8",
                                        "int16",   "uint16",  "int32",   "uint32",   "int64", "uint64"};
    return dtype >= ST_F32 && dtype <= ST_U64 ? names[dtype - 1] : "?";
}

PyObject *st_py_tensor_error(const char *name, const char *format, ...) {
    va_list arguments;
    PyErr_Clear();
    va_start(arguments, format);
    PyObject *text = PyUnicode_FromFormatV(format, arguments); /* first, because importing may change the library's message */
    va_end(arguments);
    PyObject *module = text != NULL ? PyImport_ImportModule("spiraltorch._core.errors") : NULL;
    PyObject *type = module != NULL ? PyObject_GetAttrString(module, name) : NULL;
    if (type != NULL) PyErr_SetObject(type, text);
    Py_XDECREF(type);
    Py_XDECREF(module);
    Py_XDECREF(text);
    return NULL;
}
