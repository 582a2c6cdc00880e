/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * arrow.h - imports arrays through the Arrow PyCapsule interface, for the reader and _inputs/arrow.py. The structs follow the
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

/*
 * arrow_import(object, name) -> (owner, chunks). There is at least one chunk. Each is a tuple (format, length, null count, offset, buffer
 * addresses, children, dictionary or None, field name or None, extension name or None, extension metadata, whether the dictionary is
 * ordered). The addresses are valid as long as the owner lives.
 */
PyObject *st_py_arrow_import(PyObject *module, PyObject *arguments);

/* arrow_bytes(owner, address, size): a read-only NumPy view of a part of a buffer, which keeps the owner alive. NumPy must be known. */
PyObject *st_py_arrow_bytes(PyObject *module, PyObject *arguments);

/* The schema and all chunks of an array or a stream. The structure of each chunk matches the schema. */
typedef struct st_py_arrow {
    arrow_schema schema;
    arrow_array *chunks;
    int64_t count;
    int may_wait;       /* the producer may be a query engine, whose threads need the GIL */
    PyObject *capsules; /* of a single array, which own it; NULL for a stream */
} st_py_arrow;

/* Exports an object, which consumes a stream. Returns the owner of *arrow and of all its buffers. name is that of the argument. */
PyObject *st_py_arrow_open(const st_py_state *state, PyObject *object, const char *name, int may_wait, const st_py_arrow **arrow);

int st_py_arrow_is_extension(const arrow_schema *schema);

/* Returns the dtype of a format of integers or floats, ST_I64 for timestamps and durations, and otherwise 0. */
st_dtype st_py_arrow_dtype(const arrow_schema *schema);

/* Returns NumPy's dtype object for such a format. */
PyObject *st_py_arrow_descr(const st_py_state *state, const arrow_schema *schema);

/* Returns the validity bitmap of a chunk if one of the rows [first, first + count) is null, and otherwise NULL. */
const uint8_t *st_py_arrow_validity(const arrow_array *chunk, int64_t first, int64_t count);

#endif
