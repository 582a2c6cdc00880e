/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* vector_dtypes.c - see vector_dtypes.h. */
#include "search/vector_dtypes.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>

#include "arrays/numpy_arrays.h"
#include "common/arguments.h"
#include "common/failing.h"

/* An array of 1 or 2 axes as a matrix. Strides count elements. */
typedef struct matrix {
    int64_t rows, cols;
    int64_t row_stride, col_stride;
} matrix;

static matrix matrix_of(const st_py_array *array) {
    if (array->dims == 1) return (matrix){.rows = 1, .cols = array->shape[0], .col_stride = array->strides[0]};
    return (matrix){.rows = array->shape[0], .cols = array->shape[1], .row_stride = array->strides[0], .col_stride = array->strides[1]};
}

static int is_wide_integer(st_dtype dtype) { return dtype == ST_I64 || dtype == ST_U64; }

/* Whether float32 lacks some values of a dtype that the engine searches. The others convert exactly. */
static int is_wider_than_float32(st_dtype dtype) { return dtype == ST_F64 || dtype == ST_I32 || dtype == ST_U32; }

/* Returns an element of such a dtype, or a 64-bit integer. */
static double element_at(const st_py_array *array, int64_t offset) {
    const void *data = array->data;
    switch (array->dtype) {
        case ST_I32: return ((const int32_t *)data)[offset];
        case ST_U32: return ((const uint32_t *)data)[offset];
        case ST_I64: return (double)((const int64_t *)data)[offset];
        case ST_U64: return (double)((const uint64_t *)data)[offset];
        default: return ((const double *)data)[offset];
    }
}

/* Whether `rounded` equals the 64-bit integer that it was made from. The largest integers round up to just beyond their type. */
static int is_exact(const st_py_array *array, int64_t offset, double rounded) {
    const void *data = array->data;
    if (array->dtype == ST_I64) return rounded < 0x1p63 && (int64_t)rounded == ((const int64_t *)data)[offset];
    return rounded < 0x1p64 && (uint64_t)rounded == ((const uint64_t *)data)[offset];
}

/* Returns the first row with an element that was rounded, or -1. */
static int64_t copy_as_doubles(const st_py_array *array, double *copy) {
    const matrix from = matrix_of(array);
    for (int64_t row = 0; row < from.rows; row++) {
        for (int64_t col = 0; col < from.cols; col++) {
            const int64_t offset = row * from.row_stride + col * from.col_stride;
            *copy = element_at(array, offset);
            if (!is_exact(array, offset, *copy++)) return row;
        }
    }
    return -1;
}

int st_py_convert_wide_integers(const st_py_state *state, st_py_array *array, const char *name, int32_t metric) {
    if (!is_wide_integer(array->dtype)) return 0;
    if (metric == ST_NEAREST_HAMMING) {
        PyErr_Format(PyExc_TypeError,
                     "%s: has dtype %s, but 'hamming' takes bits that are packed into uint8; use numpy.packbits for zeros and ones, or "
                     "%s.view('uint8') for 64-bit hashes",
                     name, st_py_dtype_name(array->dtype), name);
        return -1;
    }

    const int64_t count = st_py_array_elements(array, name);
    if (count < 0 || st_py_array_check_same(state, array, name) < 0) return -1;
    double *copy = calloc((size_t)count + 1, sizeof *copy);
    if (copy == NULL) return st_py_no_memory();

    const int64_t rounded_row = count == 0 ? -1 : copy_as_doubles(array, copy);
    if (rounded_row >= 0) {
        free(copy);
        PyErr_Format(PyExc_ValueError,
                     "%s: vector %lld has an integer beyond 2**53, which a search in float64 would round; subtract a common offset, or "
                     "pass %s.astype('float64') to accept that",
                     name, (long long)rounded_row, name);
        return -1;
    }

    free(array->copy);
    array->data = array->copy = (char *)copy;
    array->dtype = ST_F64;
    st_py_packed_strides(array->dims, array->shape, array->strides);
    if (array->library != ST_PY_NUMPY) return 0;

    /* Results of the array's dtype are made with the NumPy dtype that it holds. */
    Py_XDECREF(array->held);
    array->held = st_py_numpy_descr(state, ST_F64);
    return array->held == NULL ? -1 : 0;
}

static int is_moved(const st_py_array *array, double tolerance, int counts_overflow) {
    const matrix from = matrix_of(array);
    for (int64_t row = 0; row < from.rows && from.cols > 0; row++) {
        for (int64_t col = 0; col < from.cols; col++) {
            const double value = element_at(array, row * from.row_stride + col * from.col_stride);
            if (fabs(value) <= FLT_MAX && fabs((float)value - value) > tolerance) return 1;
            if (counts_overflow && fabs(value) > FLT_MAX && isfinite(value)) return 1;
        }
    }
    return 0;
}

PyObject *st_py_is_moved_by_float32(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *vectors = NULL, *result = NULL;
    const char *name = NULL;
    double tolerance = 0;
    int counts_overflow = 0;
    st_py_array array;
    if (!PyArg_ParseTuple(arguments, "Osdp", &vectors, &name, &tolerance, &counts_overflow)) return NULL;
    if (st_py_array_import(state, vectors, name, 0, &array) < 0) return NULL;

    const int has_vectors = array.dims == 1 || array.dims == 2; /* otherwise, adding them raises the error */
    if (!has_vectors || st_py_convert_wide_integers(state, &array, name, ST_NEAREST_L2) == 0)
        result = PyBool_FromLong(has_vectors && is_wider_than_float32(array.dtype) && is_moved(&array, tolerance, counts_overflow));
    st_py_array_release(&array);
    return result;
}

static int narrow_vector(double *vector, size_t cols, double tolerance, float *floats) {
    int is_exact = 1, has_normal = 0;
    for (size_t col = 0; col < cols; col++) {
        const double size = fabs(vector[col]);
        if (size > FLT_MAX && isfinite(size)) return 0;
        floats[col] = (float)vector[col];
        const double moved = fabs(floats[col] - vector[col]); /* NaN unless the element is finite */
        if (moved > tolerance) return 0;
        is_exact &= !(moved > 0);
        has_normal |= size >= FLT_MIN;
    }
    if (!is_exact && !has_normal) return 0;
    for (size_t col = 0; col < cols; col++) vector[col] = floats[col];
    return 1;
}

PyObject *st_py_narrow_vectors(PyObject *module, PyObject *arguments) {
    Py_buffer doubles, floats;
    Py_ssize_t cols = 0;
    double tolerance = 0;
    (void)module;
    if (!PyArg_ParseTuple(arguments, "w*w*nd", &doubles, &floats, &cols, &tolerance)) return NULL;
    const Py_ssize_t count = doubles.len / (Py_ssize_t)sizeof(double);
    const int fits = cols > 0 && count % cols == 0 && floats.len == count * (Py_ssize_t)sizeof(float);
    int are_all_narrow = 1;
    for (Py_ssize_t at = 0; fits && at < count; at += cols)
        are_all_narrow &= narrow_vector((double *)doubles.buf + at, (size_t)cols, tolerance, (float *)floats.buf + at);
    PyBuffer_Release(&floats);
    PyBuffer_Release(&doubles);
    return fits ? PyBool_FromLong(are_all_narrow) : PyErr_Format(PyExc_ValueError, "the buffers do not hold the same whole vectors");
}

PyObject *st_py_has_huge_numbers(PyObject *module, PyObject *doubles) {
    Py_buffer buffer;
    int has_huge = 0;
    (void)module;
    if (PyObject_GetBuffer(doubles, &buffer, PyBUF_SIMPLE) < 0) return NULL;
    for (size_t i = 0; i < (size_t)buffer.len / sizeof(double); i++) has_huge |= fabs(((const double *)buffer.buf)[i]) >= 0x1p53;
    PyBuffer_Release(&buffer);
    return PyBool_FromLong(has_huge);
}
