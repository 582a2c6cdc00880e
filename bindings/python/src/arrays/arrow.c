/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* arrow.c - see arrow.h. */
#include "arrays/arrow.h"

#include <stdlib.h>
#include <string.h>

enum { MAX_DEPTH = 32 }; /* of nested types */
enum { FLAG_DICTIONARY_ORDERED = 1 };

static const char array_name[] = "arrow_array";

/* Takes over `item`, which may be NULL with an exception. */
static int append(PyObject *list, PyObject *item) {
    const int status = item == NULL ? -1 : PyList_Append(list, item);
    Py_XDECREF(item);
    return status;
}

static int is_consistent(const arrow_schema *schema, const arrow_array *array) {
    if (schema == NULL || schema->format == NULL || (schema->child_count > 0 && schema->children == NULL)) return 0;
    return array == NULL || (array->length >= 0 && array->offset >= 0 && array->child_count == schema->child_count &&
                             (array->buffer_count <= 0 || array->buffers != NULL) && (array->child_count <= 0 || array->children != NULL) &&
                             (array->dictionary == NULL) == (schema->dictionary == NULL));
}

/* Reads an int32 of a schema's metadata, and advances past it. */
static Py_ssize_t next_length(const char **at) {
    int32_t length;
    memcpy(&length, *at, sizeof length);
    *at += sizeof length;
    return length > 0 ? length : 0;
}

const char *st_py_arrow_metadata(const arrow_schema *schema, const char *key, Py_ssize_t *size) {
    const char *at = schema->metadata;
    for (Py_ssize_t pairs = at != NULL ? next_length(&at) : 0; pairs > 0; pairs--) {
        const Py_ssize_t key_size = next_length(&at);
        const int is_wanted = (size_t)key_size == strlen(key) && memcmp(at, key, (size_t)key_size) == 0;
        at += key_size;
        *size = next_length(&at);
        if (is_wanted) return at;
        at += *size;
    }
    *size = 0;
    return NULL;
}

/* array NULL: an empty chunk without buffers. */
static PyObject *describe(const char *name, const arrow_schema *schema, const arrow_array *array, int depth) {
    static const arrow_array empty;
    if (!is_consistent(schema, array)) return PyErr_Format(PyExc_ValueError, "%s: its Arrow array does not match its schema", name);
    if (depth > MAX_DEPTH) return PyErr_Format(PyExc_ValueError, "%s: its Arrow type has more than %d levels", name, MAX_DEPTH);
    const arrow_array *shown = array != NULL ? array : &empty;
    PyObject *addresses = PyList_New(0), *children = PyList_New(0), *dictionary = NULL, *result = NULL;
    int failed = addresses == NULL || children == NULL;
    for (int64_t i = 0; i < shown->buffer_count && !failed; i++)
        failed = append(addresses, PyLong_FromSize_t((uintptr_t)shown->buffers[i])) < 0;
    for (int64_t i = 0; i < schema->child_count && !failed; i++)
        failed = append(children, describe(name, schema->children[i], array != NULL ? array->children[i] : NULL, depth + 1)) < 0;
    if (!failed)
        dictionary = schema->dictionary != NULL ? describe(name, schema->dictionary, shown->dictionary, depth + 1) : Py_NewRef(Py_None);
    Py_ssize_t extension_size, metadata_size;
    const char *extension = st_py_arrow_metadata(schema, ST_PY_ARROW_EXTENSION, &extension_size);
    const char *metadata = st_py_arrow_metadata(schema, "ARROW:extension:metadata", &metadata_size);
    if (dictionary != NULL)
        result = Py_BuildValue("sLLLOOOzz#y#i", schema->format, (long long)shown->length, (long long)shown->null_count,
                               (long long)shown->offset, addresses, children, dictionary, schema->name, extension, extension_size,
                               metadata != NULL ? metadata : "", metadata_size, (schema->flags & FLAG_DICTIONARY_ORDERED) != 0);
    Py_XDECREF(dictionary);
    Py_XDECREF(children);
    Py_XDECREF(addresses);
    return result;
}

static PyObject *import_array(PyObject *capsules, const char *name) {
    if (!PyTuple_Check(capsules) || PyTuple_Size(capsules) != 2)
        return PyErr_Format(PyExc_TypeError, "%s: __arrow_c_array__ did not return two capsules", name);
    const arrow_schema *schema = PyCapsule_GetPointer(PyTuple_GetItem(capsules, 0), "arrow_schema");
    const arrow_array *array = schema == NULL ? NULL : PyCapsule_GetPointer(PyTuple_GetItem(capsules, 1), array_name);
    if (array == NULL) return NULL;
    if (schema->release == NULL || array->release == NULL) return PyErr_Format(PyExc_ValueError, "%s: its Arrow array was released", name);
    PyObject *chunk = describe(name, schema, array, 0);
    return chunk == NULL ? NULL : Py_BuildValue("O[N]", capsules, chunk);
}

/* A producer's release callback may run Python code, which must not see a pending exception. */
static void release_array(PyObject *capsule) {
    PyObject *type, *value, *traceback;
    PyErr_Fetch(&type, &value, &traceback);
    arrow_array *array = PyCapsule_GetPointer(capsule, array_name);
    if (array->release != NULL) array->release(array);
    free(array);
    PyErr_Restore(type, value, traceback);
}

static int fail_stream(arrow_stream *stream, const char *name, int code) {
    const char *message = stream->get_last_error(stream);
    PyErr_Format(PyExc_OSError, "%s: its Arrow stream failed: %s", name, message != NULL ? message : strerror(code));
    return -1;
}

/* Appends the next array to both lists. Returns 1, 0 at the end of the stream, or -1. */
static int read_chunk(arrow_stream *stream, const arrow_schema *schema, const char *name, PyObject *owners, PyObject *chunks) {
    arrow_array *array = calloc(1, sizeof *array);
    PyObject *owner = array == NULL ? PyErr_NoMemory() : PyCapsule_New(array, array_name, release_array);
    if (owner == NULL) free(array);
    if (append(owners, owner) < 0 || array == NULL) return -1;
    PyThreadState *thread = PyEval_SaveThread(); /* a query engine's threads may need the GIL to produce the array */
    const int code = stream->get_next(stream, array);
    PyEval_RestoreThread(thread);
    if (code != 0) {
        array->release = NULL;
        return fail_stream(stream, name, code);
    }
    if (array->release == NULL) return 0;
    return append(chunks, describe(name, schema, array, 0)) < 0 || PyErr_CheckSignals() < 0 ? -1 : 1;
}

static PyObject *import_stream(PyObject *capsule, const char *name) {
    arrow_stream *stream = PyCapsule_GetPointer(capsule, "arrow_array_stream");
    arrow_schema schema = {.release = NULL};
    if (stream == NULL) return NULL;
    if (stream->release == NULL) return PyErr_Format(PyExc_ValueError, "%s: its Arrow stream was released", name);
    PyThreadState *thread = PyEval_SaveThread();
    const int code = stream->get_schema(stream, &schema);
    PyEval_RestoreThread(thread);
    if (code != 0) {
        fail_stream(stream, name, code);
        return NULL;
    }
    PyObject *owners = PyList_New(0), *chunks = PyList_New(0);
    int status = owners == NULL || chunks == NULL ? -1 : 1;
    while (status > 0) status = read_chunk(stream, &schema, name, owners, chunks);
    if (status == 0 && PyList_Size(chunks) == 0) status = append(chunks, describe(name, &schema, NULL, 0));
    PyObject *result = status == 0 ? PyTuple_Pack(2, owners, chunks) : NULL;
    Py_XDECREF(chunks);
    Py_XDECREF(owners);
    if (schema.release != NULL) schema.release(&schema);
    return result;
}

PyObject *st_py_arrow_import(PyObject *module, PyObject *arguments) {
    const st_py_state *state = st_py_state_of(module);
    PyObject *object, *type, *value, *traceback;
    const char *name;
    if (!PyArg_ParseTuple(arguments, "Os:arrow_import", &object, &name)) return NULL;
    /* An object with both methods may be in chunks, which only a stream can export. */
    PyObject *const stream_method = ST_PY_INTERNED(state, __arrow_c_stream__);
    const int is_array = !PyObject_HasAttr((PyObject *)Py_TYPE(object), stream_method);
    PyObject *exported = PyObject_CallMethodObjArgs(object, is_array ? ST_PY_INTERNED(state, __arrow_c_array__) : stream_method, NULL);
    if (exported == NULL) return NULL;
    PyObject *result = is_array ? import_array(exported, name) : import_stream(exported, name);
    PyErr_Fetch(&type, &value, &traceback);
    Py_DECREF(exported);
    PyErr_Restore(type, value, traceback);
    return result;
}
