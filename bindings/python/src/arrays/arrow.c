/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* arrow.c - see arrow.h. */
#include "arrays/arrow.h"

#include <stdlib.h>
#include <string.h>

#include "arrays/numpy_arrays.h"
#include "common/callbacks.h"
#include "common/failing.h"

enum { MAX_DEPTH = 32 }; /* of nested types */
enum { FLAG_DICTIONARY_ORDERED = 1 };

static const char owner_name[] = "spiraltorch._engine.arrow", extension_key[] = "ARROW:extension:name";

static int is_consistent(const arrow_schema *schema, const arrow_array *array) {
    if (schema == NULL || schema->format == NULL || (schema->child_count > 0 && schema->children == NULL)) return 0;
    return array == NULL || (array->length >= 0 && array->offset >= 0 && array->child_count == schema->child_count &&
                             (array->buffer_count <= 0 || array->buffers != NULL) && (array->child_count <= 0 || array->children != NULL) &&
                             (array->dictionary == NULL) == (schema->dictionary == NULL));
}

/* array NULL: only the schema is checked. */
static int check(const char *name, const arrow_schema *schema, const arrow_array *array, int depth) {
    if (!is_consistent(schema, array)) {
        PyErr_Format(PyExc_ValueError, "%s: its Arrow array does not match its schema", name);
        return -1;
    }
    if (depth > MAX_DEPTH) {
        PyErr_Format(PyExc_ValueError, "%s: its Arrow type has more than %d levels", name, MAX_DEPTH);
        return -1;
    }
    for (int64_t i = 0; i < schema->child_count; i++)
        if (check(name, schema->children[i], array != NULL ? array->children[i] : NULL, depth + 1) < 0) return -1;
    if (schema->dictionary == NULL) return 0;
    return check(name, schema->dictionary, array != NULL ? array->dictionary : NULL, depth + 1);
}

/* Reads an int32 of a schema's metadata, and advances past it. */
static Py_ssize_t next_length(const char **at) {
    int32_t length;
    memcpy(&length, *at, sizeof length);
    *at += sizeof length;
    return length > 0 ? length : 0;
}

/* Returns the value of a key in a schema's metadata, which is not terminated, and its size; or NULL and 0. */
static const char *find_metadata(const arrow_schema *schema, const char *key, Py_ssize_t *size) {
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
static PyObject *describe(const arrow_schema *schema, const arrow_array *array) {
    static const arrow_array empty;
    const arrow_array *shown = array != NULL ? array : &empty;
    PyObject *addresses = PyList_New(0), *children = PyList_New(0), *dictionary = NULL, *result = NULL;
    int failed = addresses == NULL || children == NULL;
    for (int64_t i = 0; i < shown->buffer_count && !failed; i++)
        failed = st_py_append(addresses, PyLong_FromSize_t((uintptr_t)shown->buffers[i])) < 0;
    for (int64_t i = 0; i < schema->child_count && !failed; i++)
        failed = st_py_append(children, describe(schema->children[i], array != NULL ? array->children[i] : NULL)) < 0;
    if (!failed) dictionary = schema->dictionary != NULL ? describe(schema->dictionary, shown->dictionary) : Py_NewRef(Py_None);
    Py_ssize_t extension_size, metadata_size;
    const char *extension = find_metadata(schema, extension_key, &extension_size);
    const char *metadata = find_metadata(schema, "ARROW:extension:metadata", &metadata_size);
    if (dictionary != NULL)
        result = Py_BuildValue("sLLLOOOzz#y#i", schema->format, (long long)shown->length, (long long)shown->null_count,
                               (long long)shown->offset, addresses, children, dictionary, schema->name, extension, extension_size,
                               metadata != NULL ? metadata : "", metadata_size, (schema->flags & FLAG_DICTIONARY_ORDERED) != 0);
    Py_XDECREF(dictionary);
    Py_XDECREF(children);
    Py_XDECREF(addresses);
    return result;
}

/* ---- Ownership ---- */

/* A producer's release callbacks may run Python code, which must not see a pending exception. */
static void release_all(PyObject *owner) {
    PyObject *type, *value, *traceback;
    PyErr_Fetch(&type, &value, &traceback);
    st_py_arrow *arrow = PyCapsule_GetPointer(owner, owner_name);
    if (arrow->capsules == NULL) {
        for (int64_t i = 0; i < arrow->count; i++) arrow->chunks[i].release(&arrow->chunks[i]);
        if (arrow->schema.release != NULL) arrow->schema.release(&arrow->schema);
        free(arrow->chunks);
    }
    Py_XDECREF(arrow->capsules);
    free(arrow);
    PyErr_Restore(type, value, traceback);
}

static int import_array(PyObject *capsules, const char *name, st_py_arrow *arrow) {
    if (!PyTuple_Check(capsules) || PyTuple_Size(capsules) != 2) {
        PyErr_Format(PyExc_TypeError, "%s: __arrow_c_array__ did not return two capsules", name);
        return -1;
    }
    const arrow_schema *schema = PyCapsule_GetPointer(PyTuple_GetItem(capsules, 0), "arrow_schema");
    arrow_array *array = schema == NULL ? NULL : PyCapsule_GetPointer(PyTuple_GetItem(capsules, 1), "arrow_array");
    if (array == NULL) return -1;
    if (schema->release == NULL || array->release == NULL) {
        PyErr_Format(PyExc_ValueError, "%s: its Arrow array was released", name);
        return -1;
    }
    *arrow = (st_py_arrow){.schema = *schema, .chunks = array, .count = 1, .capsules = Py_NewRef(capsules)};
    return check(name, schema, array, 0);
}

static int fail_stream(arrow_stream *stream, const char *name, int code) {
    const char *message = stream->get_last_error(stream);
    PyErr_Format(PyExc_OSError, "%s: its Arrow stream failed: %s", name, message != NULL ? message : strerror(code));
    return -1;
}

/* Appends the next chunk. Returns 1, 0 at the end of the stream, or -1. The interface allows moving the structs. */
static int read_chunk(arrow_stream *stream, const char *name, st_py_arrow *arrow, int64_t *capacity) {
    if (arrow->count == *capacity) {
        *capacity = 2 * *capacity + 4;
        arrow_array *grown = realloc(arrow->chunks, (size_t)*capacity * sizeof *grown);
        if (grown == NULL) return st_py_no_memory();
        arrow->chunks = grown;
    }
    arrow_array *chunk = &arrow->chunks[arrow->count];
    *chunk = (arrow_array){.release = NULL};
    PyThreadState *thread = arrow->may_wait ? PyEval_SaveThread() : NULL;
    const int code = stream->get_next(stream, chunk);
    if (thread != NULL) PyEval_RestoreThread(thread);
    if (code != 0) return fail_stream(stream, name, code);
    if (chunk->release == NULL) return 0;
    arrow->count++;
    return check(name, &arrow->schema, chunk, 0) < 0 || PyErr_CheckSignals() < 0 ? -1 : 1;
}

static int import_stream(PyObject *capsule, const char *name, st_py_arrow *arrow) {
    arrow_stream *stream = PyCapsule_GetPointer(capsule, "arrow_array_stream");
    if (stream == NULL) return -1;
    if (stream->release == NULL) {
        PyErr_Format(PyExc_ValueError, "%s: its Arrow stream was released", name);
        return -1;
    }
    PyThreadState *thread = arrow->may_wait ? PyEval_SaveThread() : NULL;
    const int code = stream->get_schema(stream, &arrow->schema);
    if (thread != NULL) PyEval_RestoreThread(thread);
    if (code != 0) {
        arrow->schema.release = NULL;
        return fail_stream(stream, name, code);
    }
    int64_t capacity = 0;
    int status = 1;
    while (status > 0) status = read_chunk(stream, name, arrow, &capacity);
    return status == 0 && arrow->count == 0 ? check(name, &arrow->schema, NULL, 0) : status;
}

PyObject *st_py_arrow_open(const st_py_state *state, PyObject *object, const char *name, int may_wait, const st_py_arrow **arrow) {
    st_py_arrow *made = calloc(1, sizeof *made);
    if (made == NULL) return PyErr_NoMemory();
    PyObject *owner = PyCapsule_New(made, owner_name, release_all), *type, *value, *traceback;
    if (owner == NULL) {
        free(made);
        return NULL;
    }
    *arrow = made;
    made->may_wait = may_wait;
    /* An object with both methods may be in chunks, which only a stream can export. */
    PyObject *const stream_method = ST_PY_INTERNED(state, __arrow_c_stream__);
    const int is_array = !PyObject_HasAttr((PyObject *)Py_TYPE(object), stream_method);
    PyObject *exported = PyObject_CallMethodObjArgs(object, is_array ? ST_PY_INTERNED(state, __arrow_c_array__) : stream_method, NULL);
    if (exported == NULL || (is_array ? import_array(exported, name, made) : import_stream(exported, name, made)) < 0) Py_CLEAR(owner);
    PyErr_Fetch(&type, &value, &traceback);
    Py_XDECREF(exported);
    PyErr_Restore(type, value, traceback);
    return owner;
}

PyObject *st_py_arrow_import(PyObject *module, PyObject *arguments) {
    PyObject *object;
    const char *name;
    const st_py_arrow *arrow = NULL;
    if (!PyArg_ParseTuple(arguments, "Os:arrow_import", &object, &name)) return NULL;
    PyObject *owner = st_py_arrow_open(st_py_state_of(module), object, name, 1, &arrow);
    if (owner == NULL || arrow == NULL) return NULL;
    PyObject *chunks = PyList_New(0);
    for (int64_t i = 0; chunks != NULL && i < Py_MAX(arrow->count, 1); i++)
        if (st_py_append(chunks, describe(&arrow->schema, arrow->count > 0 ? &arrow->chunks[i] : NULL)) < 0) Py_CLEAR(chunks);
    return Py_BuildValue("NN", owner, chunks);
}

PyObject *st_py_arrow_bytes(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *owner, *address;
    Py_ssize_t size;
    if (!PyArg_ParseTuple(arguments, "OOn:arrow_bytes", &owner, &address, &size) || PyCapsule_GetPointer(owner, owner_name) == NULL)
        return NULL;
    st_py_array layout = {PyLong_AsVoidPtr(address), ST_U8, .dims = 1, .shape = {size}, .strides = {1}};
    return PyErr_Occurred() ? NULL : st_py_numpy_new(state, st_py_numpy_descr(state, ST_U8), &layout, owner);
}

/* ---- Types and nulls ---- */

int st_py_arrow_is_extension(const arrow_schema *schema) {
    Py_ssize_t size;
    return find_metadata(schema, extension_key, &size) != NULL;
}

st_dtype st_py_arrow_dtype(const arrow_schema *schema) {
    static const char letters[] = "cCsSiIlLefg";
    static const st_dtype dtypes[] = {ST_I8, ST_U8, ST_I16, ST_U16, ST_I32, ST_U32, ST_I64, ST_U64, ST_F16, ST_F32, ST_F64};
    const char *format = schema->format;
    if (format[0] == '\0' || st_py_arrow_is_extension(schema)) return 0;
    if (format[0] == 't' && (format[1] == 's' || format[1] == 'D')) return strspn(format + 2, "smun") == 1 ? ST_I64 : 0;
    const char *letter = strchr(letters, format[0]);
    return letter == NULL || format[1] != '\0' ? 0 : dtypes[letter - letters];
}

PyObject *st_py_arrow_descr(const st_py_state *state, const arrow_schema *schema) {
    const char *format = schema->format;
    if (format[0] != 't') return st_py_numpy_descr(state, st_py_arrow_dtype(schema));
    const char kind = format[1] == 's' ? 'M' : 'm';
    PyObject *name = PyUnicode_FromFormat("%c8[%c%s]", kind, format[2], format[2] == 's' ? "" : "s");
    PyObject *descr = name == NULL ? NULL : st_py_forward("numpy", "dtype", &name, 1, NULL);
    Py_XDECREF(name);
    return descr;
}

const uint8_t *st_py_arrow_validity(const arrow_array *chunk, int64_t first, int64_t count) {
    const uint8_t *validity = chunk->null_count != 0 && chunk->buffer_count > 0 && count > 0 ? chunk->buffers[0] : NULL;
    if (validity == NULL || (chunk->null_count > 0 && count == chunk->length)) return validity;
    static const uint64_t all_valid = UINT64_MAX;
    for (int64_t bit = chunk->offset + first, end = bit + count; bit < end; bit++) { /* these rows have not been counted */
        while (bit % 8 == 0 && bit + 64 < end && memcmp(validity + bit / 8, &all_valid, 8) == 0) bit += 64;
        if ((validity[bit / 8] >> bit % 8 & 1) == 0) return validity;
    }
    return NULL;
}
