/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * json_parser.c - presents the result of spiraltorch/_core/strict_json.py to the engine, value by value. A JSON array is a list, and a JSON
 * object is a tuple of pairs. The root is an owned reference, and each value's `self` is borrowed from it. A value's place is its 1-based
 * position.
 */
#include "common/json_parser.h"

#include <stdio.h>
#include <string.h>

/* Fills *value from a parsed Python object. A string's UTF-8 is not copied: it stays valid for as long as the str object lives. */
static st_status show(PyObject *object, st_json_value *value) {
    Py_ssize_t bytes = 0;
    value->self = object;
    if (PyList_Check(object)) {
        value->type = ST_JSON_ARRAY;
        value->integer = PyList_Size(object);
    } else if (PyTuple_Check(object)) {
        value->type = ST_JSON_OBJECT;
        value->integer = PyTuple_Size(object);
    } else if (PyUnicode_Check(object)) {
        value->type = ST_JSON_STRING;
        value->text = PyUnicode_AsUTF8AndSize(object, &bytes);
        value->bytes = (uint64_t)bytes;
    } else if (PyBool_Check(object)) { /* tested before int, of which bool is a subclass */
        value->type = ST_JSON_BOOLEAN;
        value->integer = object == Py_True;
    } else if (PyLong_Check(object)) {
        value->type = ST_JSON_INTEGER;
        value->integer = PyLong_AsLongLong(object);
    } else if (PyFloat_Check(object)) {
        value->type = ST_JSON_REAL;
        value->real = PyFloat_AsDouble(object);
    } else {
        value->type = ST_JSON_NULL;
    }
    if (PyErr_Occurred() == NULL) return ST_OK;
    PyErr_Clear();
    return ST_E_MEMORY;
}

/*
 * Converts the pending Python exception to a parse error in *mistake and a status, because exceptions cannot propagate through the engine.
 * A KeyboardInterrupt is rescheduled, so that Python raises it again after the engine has returned.
 */
static st_status take_exception(st_json_mistake *mistake) {
    PyObject *type, *value, *traceback;
    PyErr_Fetch(&type, &value, &traceback);
    const int lacks_memory = PyErr_GivenExceptionMatches(type, PyExc_MemoryError);
    if (PyErr_GivenExceptionMatches(type, PyExc_KeyboardInterrupt)) PyErr_SetInterrupt();
    PyObject *said = value == NULL ? NULL : PyObject_Str(value);
    const char *text = said == NULL ? NULL : PyUnicode_AsUTF8AndSize(said, NULL);
    snprintf(mistake->what, sizeof mistake->what, "Python's json cannot read it: %s", text == NULL ? "" : text);
    Py_XDECREF(said);
    Py_XDECREF(type);
    Py_XDECREF(value);
    Py_XDECREF(traceback);
    PyErr_Clear();
    return lacks_memory ? ST_E_MEMORY : ST_E_FORMAT;
}

static st_status parse(void *user, const char *text, uint64_t bytes, st_json_value *root, st_json_mistake *mistake) {
    PyObject *module = PyImport_ImportModule("spiraltorch._core.strict_json"), *object;
    PyObject *answer = module == NULL ? NULL : PyObject_CallMethod(module, "parse", "y#", text, (Py_ssize_t)bytes);
    const char *what;
    st_status status = ST_E_FORMAT;
    (void)user;
    if (answer == NULL || !PyArg_ParseTuple(answer, "Oiis", &object, &mistake->line, &mistake->column, &what)) {
        status = take_exception(mistake);
    } else if (object == Py_None) {
        snprintf(mistake->what, sizeof mistake->what, "%s", what);
    } else {
        Py_INCREF(object);
        status = show(object, root);
    }
    Py_XDECREF(answer);
    Py_XDECREF(module);
    return status;
}

static st_status next(void *user, const st_json_value *whole, st_json_value *item) {
    PyObject *object = (PyObject *)(uintptr_t)whole->self;
    const uintptr_t position = (uintptr_t)item->place;
    (void)user;
    item->place = (void *)(position + 1);
    if (whole->type == ST_JSON_ARRAY) return show(PyList_GetItem(object, (Py_ssize_t)position), item);
    PyObject *pair = PyTuple_GetItem(object, (Py_ssize_t)position);
    item->key = PyUnicode_AsUTF8AndSize(PyTuple_GetItem(pair, 0), NULL);
    return show(PyTuple_GetItem(pair, 1), item);
}

static void release(void *user, st_json_value *root) {
    (void)user;
    Py_DECREF((PyObject *)(uintptr_t)root->self);
}

const st_json_parser *st_py_json_parser(void) {
    static const st_json_parser parser = {sizeof parser, NULL, parse, next, release};
    return strstr(st_features(), "jansson: no\n") == NULL ? NULL : &parser;
}
