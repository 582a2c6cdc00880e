/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * reader.h - turns the common containers into one NumPy array, with NaN or NaT for nulls. Every statistic reads its input through it.
 *
 * A container's view (see adapter.h) only names its storage, which is one of:
 *
 * - a NumPy array, which is returned as it is;
 * - a tuple of a NumPy array and a boolean array that marks its nulls;
 * - a tuple of a categorical's codes, None and its categories, which is read only as keys;
 * - a list of numbers and None, or of equally long such lists; for a data frame, a list of its columns as in table_reader.h;
 * - an object that exports an Arrow column or table. It is not copied if its buffers are adjacent and it has no nulls.
 *
 * The reader returns None for whatever is rare or invalid. spiraltorch/_inputs then converts the container, or words the error.
 */
#ifndef ST_PY_READER_H
#define ST_PY_READER_H

#include "arrays/arrays.h"

struct st_py_table;

/* What a function needs of its input. Zero is the default of each field. */
typedef struct st_py_reading {
    int takes_times;
    int takes_tensors;  /* st_py_common_open also opens a CPU tensor that needs no gradient, unless it has bfloat16 */
    int keeps_integers; /* declines integers with nulls, which would become floats */
    int keeps_shards;   /* declines an array of JAX on several devices, which is otherwise gathered */
    int64_t max_copied; /* declines a longer column that needs a copy, because the function can read its chunks; 0: no limit */
    /*
     * NULL, or a zeroed table of table_reader.h for the caller to close. A column that would need a copy is opened there and
     * declined. Its `dims` is then 1.
     */
    struct st_py_table *column;
} st_py_reading;

static inline int st_py_may_copy(st_py_reading how, int64_t rows) { return how.max_copied == 0 || rows <= how.max_copied; }

/* Each returns the array, None, or NULL with an exception. If NumPy is not loaded, the array is a memoryview. */
PyObject *st_py_read_storage(st_py_state *state, PyObject *storage, const char *name, st_py_reading how);
PyObject *st_py_read_list(st_py_state *state, PyObject *list, st_py_reading how);
PyObject *st_py_read_arrow(st_py_state *state, PyObject *exporter, const char *name, st_py_reading how);

/* st_py_plain_import for reading, which takes NumPy's times too. */
int st_py_import_with_times(st_py_state *state, PyObject *object, const char *name, st_py_array *array);

/*
 * filled(values, mask[, fill]): a copy of a NumPy array in native byte order, laid out as by numpy.where. mask has booleans in
 * its shape. Masked elements get the integer `fill` as their bits. Without that they get NaN or NaT, and integers become float64.
 */
PyObject *st_py_filled(PyObject *module, PyObject *arguments);

/* The same for C. fill may be NULL. */
PyObject *st_py_fill_masked(st_py_state *state, PyObject *values, PyObject *mask, const uint64_t *fill);

/* packed(values): a copy of a NumPy array of numbers or times in C order and native byte order. */
PyObject *st_py_packed(PyObject *module, PyObject *values);

#endif
