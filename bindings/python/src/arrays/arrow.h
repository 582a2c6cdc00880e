/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * arrow.h - imports arrays through the Arrow PyCapsule interface. _inputs/arrow.py interprets their buffers. The structs follow the
 * specifications of the Arrow C data interface and C stream interface.
 */
#ifndef ST_PY_ARROW_H
#define ST_PY_ARROW_H

#include "common/binding.h"

typedef struct arrow_schema {
    const char *format, *name, *metadata;
    int64_t flags, child_count;
    struct arrow_schema **children, *dictionary;
    void (*release)(struct arrow_schema *);
    void *private_data;
} arrow_schema;

typedef struct arrow_array {
    int64_t length, null_count, offset, buffer_count, child_count;
    const void **buffers;
    struct arrow_array **children, *dictionary;
    void (*release)(struct arrow_array *);
    void *private_data;
} arrow_array;

typedef struct arrow_stream {
    int (*get_schema)(struct arrow_stream *, arrow_schema *);
    int (*get_next)(struct arrow_stream *, arrow_array *);
    const char *(*get_last_error)(struct arrow_stream *);
    void (*release)(struct arrow_stream *);
    void *private_data;
} arrow_stream;

#define ST_PY_ARROW_EXTENSION "ARROW:extension:name"

/* Returns the value of a key in a schema's metadata, which is not terminated, and its size; or NULL and 0. */
const char *st_py_arrow_metadata(const arrow_schema *schema, const char *key, Py_ssize_t *size);

/*
 * arrow_import(object, name) -> (owner, chunks). There is at least one chunk. Each is a tuple (format, length, null count, offset, buffer
 * addresses, children, dictionary or None, field name or None, extension name or None, extension metadata, whether the dictionary is
 * ordered). The addresses are valid as long as the owner lives.
 */
PyObject *st_py_arrow_import(PyObject *module, PyObject *arguments);

/*
 * arrow_numbers(column) -> a copy of a short column of integers or floats as a NumPy array, with NaN for nulls; None for any other column,
 * which must then be exported again. If NumPy is not loaded, the copy is a memoryview, and may be of any length.
 */
PyObject *st_py_arrow_numbers(PyObject *module, PyObject *column);

#endif
