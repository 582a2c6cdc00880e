/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fourier.h - FFTs of NumPy arrays. */
#ifndef ST_PY_FOURIER_H
#define ST_PY_FOURIER_H

#include "arrays/arrays.h"

/* fourier(what, x, s, axes, norm, overwrites, workers, order, step, device, out): the entry point for spiraltorch/fft.py. */
PyObject *st_py_fourier(PyObject *module, PyObject *const *arguments, Py_ssize_t count);

/* ---- strided copies, in complex_copy.c -------------------------------------------------------------------------- */

/* Describes a strided copy of real or complex numbers. Strides are in bytes. */
typedef struct st_py_numbers {
    int32_t dims, is_double, is_complex, conjugates;
    uint32_t mirrored; /* the axes on which index i is read from -i, modulo the length */
    int64_t shape[ST_PY_MOST_DIMS], from[ST_PY_MOST_DIMS], to[ST_PY_MOST_DIMS];
} st_py_numbers;

/* Performs the copy; zero dimensions copy one number. from may equal to if no axis is mirrored. */
void st_py_copy_numbers(const st_py_numbers *numbers, const char *from, char *to);

#endif
