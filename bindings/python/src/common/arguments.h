/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* arguments.h - reading the arguments of a call: which is which, and what each one says. */
#ifndef ST_PY_ARGUMENTS_H
#define ST_PY_ARGUMENTS_H

#include "common/binding.h"

enum { ST_PY_MOST_ARGUMENTS = 14 };

/* What a function takes, in order: names are ST_PY_NAME_*. */
typedef struct st_py_signature {
    const char *function;
    int32_t positional_only, positional, required, count;
    uint8_t names[ST_PY_MOST_ARGUMENTS];
} st_py_signature;

/* Sorts the arguments of a vectorcall into `values`, borrowed, NULL where one is not given. TypeError as Python's own. */
int st_py_read_arguments(const st_py_state *state, const st_py_signature *signature, PyObject *const *arguments, Py_ssize_t count,
                         PyObject *keywords, PyObject **values);

/* Call after the arguments of a public function were rejected: names our keyword if one is that of another library. Returns NULL. */
PyObject *st_py_explain_keywords(const char *function, PyObject *keywords);

/* An integer, or anything with __index__; ValueError where it does not fit 64 bits. */
int st_py_read_integer(PyObject *value, const char *name, int64_t *number);

/* A number, or anything with __float__ or __index__; text is none. */
int st_py_read_number(PyObject *value, const char *name, double *number);

/* The truth of a value; NULL gives `otherwise`. */
int st_py_read_flag(PyObject *value, int otherwise, int *flag);

/* The text of a string, for comparing with words. Never fails: what cannot be a word gives "". */
const char *st_py_word_text(PyObject *value);

/* The position of a word in a list that ends in NULL; a value of NULL gives 0. */
int st_py_read_word(PyObject *value, const char *name, const char *const *words, int32_t *position);

/* The kind of a word such as "topk", up to the kind `last`. */
int st_py_read_kind(PyObject *value, const char *name, int32_t last, int32_t *kind);

/* A device's id as a string that lives as long as value; NULL, for None and for no value, means auto. */
int st_py_read_device(PyObject *value, const char **device);

/*
 * An argument that NumPy calls otherwise: *value and *name become those of `other` where that is given; Ellipsis is as good as
 * none. ValueError where both are given and differ.
 */
int st_py_read_alias(PyObject **value, const char **name, PyObject *other, const char *other_name);

/* The number of an axis of `dims`, from the end where it is negative. */
int st_py_read_axis(PyObject *value, const char *name, int32_t dims, int32_t *axis);

/* The dtype of a word such as "float32". */
int st_py_read_dtype(PyObject *value, const char *name, st_dtype *dtype);

extern const char *const st_py_nan_words[]; /* as ST_NAN_* */

/* NumPy's name of a dtype, such as "float32". */
const char *st_py_dtype_name(st_dtype dtype);

/* PyErr_Format for the class with this name in spiraltorch/_core/errors.py. It replaces an exception that is set. Returns NULL. */
PyObject *st_py_tensor_error(const char *name, const char *format, ...);

#endif
