/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* checksums.c - sums the hashes of each row's elements. Pickled PartialQuantile messages store the sums, so the hash must not change. */
#include "select/checksums.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

typedef enum element_type { FLOAT32, FLOAT64, SIGNED64, UNSIGNED64 } element_type;

/* The output function of SplitMix64 (Steele, Lea and Flood, 2014). */
static inline uint64_t mix(uint64_t bits) {
    bits += UINT64_C(0x9e3779b97f4a7c15);
    bits = (bits ^ bits >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    bits = (bits ^ bits >> 27) * UINT64_C(0x94d049bb133111eb);
    return bits ^ bits >> 31;
}

/* Both zeros have one key, and so have all NaNs. */
static inline uint64_t key_of_number(double value) {
    uint64_t bits;
    value += 0.0;
    memcpy(&bits, &value, sizeof bits);
    return isnan(value) ? UINT64_MAX : bits;
}

static inline uint64_t key_of_element(element_type type, const char *element) {
    union {
        float f32;
        double f64;
        int64_t i64;
        uint64_t u64;
    } value;
    memcpy(&value, element, type == FLOAT32 ? sizeof(float) : sizeof value);
    if (type == FLOAT32) return key_of_number(value.f32);
    if (type == FLOAT64) return key_of_number(value.f64);
    const double rounded = type == SIGNED64 ? (double)value.i64 : (double)value.u64;
    return fabs(rounded) < 0x1p53 ? key_of_number(rounded) : mix(value.u64);
}

/* The inner loop follows the axis with the smaller stride. */
static inline __attribute__((always_inline)) void add_hashes(element_type type, const Py_buffer *matrix, uint64_t *sums) {
    const char *const data = matrix->buf;
    const Py_ssize_t rows = matrix->shape[0], cols = matrix->shape[1], row_stride = matrix->strides[0], col_stride = matrix->strides[1];
    if (rows > 1 && (cols == 1 || llabs(row_stride) < llabs(col_stride))) {
        for (Py_ssize_t col = 0; col < cols; col++)
            for (Py_ssize_t row = 0; row < rows; row++) sums[row] += mix(key_of_element(type, data + row * row_stride + col * col_stride));
        return;
    }
    for (Py_ssize_t row = 0; row < rows; row++) {
        uint64_t sum = 0;
        for (Py_ssize_t col = 0; col < cols; col++) sum += mix(key_of_element(type, data + row * row_stride + col * col_stride));
        sums[row] += sum;
    }
}

static void add_hashes_of_kind(int kind, const Py_buffer *matrix, uint64_t *sums) {
    if (matrix->itemsize == sizeof(float))
        add_hashes(FLOAT32, matrix, sums);
    else if (kind == 'f')
        add_hashes(FLOAT64, matrix, sums);
    else if (kind == 'i')
        add_hashes(SIGNED64, matrix, sums);
    else
        add_hashes(UNSIGNED64, matrix, sums);
}

PyObject *st_py_add_checksums(PyObject *module, PyObject *arguments) {
    (void)module;
    PyObject *rows, *result = NULL;
    Py_buffer matrix, sums;
    int kind;
    if (!PyArg_ParseTuple(arguments, "OCw*:_add_checksums", &rows, &kind, &sums)) return NULL;
    if (PyObject_GetBuffer(rows, &matrix, PyBUF_STRIDES) == 0) {
        const int has_known_type = matrix.itemsize == sizeof(uint64_t) || (matrix.itemsize == sizeof(float) && kind == 'f');
        if (has_known_type && matrix.ndim == 2 && matrix.shape[0] == sums.len / (Py_ssize_t)sizeof(uint64_t)) {
            PyThreadState *const thread = PyEval_SaveThread();
            add_hashes_of_kind(kind, &matrix, sums.buf);
            PyEval_RestoreThread(thread);
            result = Py_NewRef(Py_None);
        } else {
            PyErr_SetString(PyExc_ValueError, "rows: expected a matrix of float32 or 64-bit numbers, with one row for each sum");
        }
        PyBuffer_Release(&matrix);
    }
    PyBuffer_Release(&sums);
    return result;
}
