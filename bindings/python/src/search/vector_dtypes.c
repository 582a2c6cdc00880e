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

/* Whether float32 lacks some values of this dtype. The others convert exactly. */
static int is_wider_than_float32(st_dtype dtype) { return dtype == ST_F64 || dtype == ST_I32 || dtype == ST_U32 || is_wide_integer(dtype); }

/* Returns an element of such a dtype. */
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
    PyObject *vectors = NULL;
    double tolerance = 0;
    int counts_overflow = 0;
    st_py_array array;
    if (!PyArg_ParseTuple(arguments, "Odp", &vectors, &tolerance, &counts_overflow)) return NULL;
    if (st_py_array_import(st_py_state_of(module), vectors, "vectors", 0, &array) < 0) return NULL;

    const int has_vectors = array.dims == 1 || array.dims == 2; /* otherwise, adding them raises the error */
    const int result = has_vectors && is_wider_than_float32(array.dtype) && is_moved(&array, tolerance, counts_overflow);
    st_py_array_release(&array);
    return PyBool_FromLong(result);
}
