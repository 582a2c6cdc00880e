/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* resample_bytes.c - one pass of the fixed-point filter that resizes uint8 images. nn/_operators/resampling.py computes the taps. */
#include "common/handles.h"
#include "tensor/values.h"

enum { BLOCK = 512, MAX_BITS = 30 };

typedef struct byte_filter {
    const int64_t *rows; /* [count][taps] */
    const int16_t *weights;
    Py_ssize_t count, taps;
    int bits;
} byte_filter;

/* Writes `length` columns of an output row. The sums are unsigned, so that no weights can cause undefined behavior. */
static void filter_block(const byte_filter *filter, Py_ssize_t row, const uint8_t *from, Py_ssize_t width, int length, uint8_t *to) {
    uint32_t sums[BLOCK];
    const int bits = filter->bits;
    for (int i = 0; i < length; i++) sums[i] = UINT32_C(1) << (bits - 1);
    for (Py_ssize_t tap = row * filter->taps; tap < (row + 1) * filter->taps; tap++) {
        const uint8_t *source = from + filter->rows[tap] * width;
        const int16_t weight = filter->weights[tap];
        if (weight == 0) continue;
        for (int i = 0; i < length; i++) sums[i] += (uint32_t)(weight * (int16_t)source[i]);
    }
    for (int i = 0; i < length; i++) {
        const int32_t value = (int32_t)sums[i] >> bits;
        to[i] = (uint8_t)(value < 0 ? 0 : value > UINT8_MAX ? UINT8_MAX : value);
    }
}

static int is_valid(const byte_filter *filter, Py_ssize_t size) {
    int is_inside = filter->bits >= 1 && filter->bits <= MAX_BITS;
    for (Py_ssize_t tap = 0; tap < filter->count * filter->taps; tap++) is_inside &= filter->rows[tap] >= 0 && filter->rows[tap] < size;
    if (!is_inside) PyErr_SetString(PyExc_ValueError, "resample_bytes: a row or the number of bits is out of range");
    return is_inside;
}

/*
 * resample_bytes(source, out, size, width, rows, weights, count, taps, bits): each of the `count` rows of `out` becomes a weighted sum of
 * `taps` of the `size` rows of `source`, divided by 2^bits, rounded and clamped. Both have `width` columns of uint8.
 */
PyObject *st_py_resample_bytes(PyObject *module, PyObject *arguments) {
    PyObject *source, *out, *rows, *weights;
    Py_ssize_t size, width;
    byte_filter filter;
    st_py_views views = {.count = 0};
    (void)module;
    if (!PyArg_ParseTuple(arguments, "OOnnOOnni:resample_bytes", &source, &out, &size, &width, &rows, &weights, &filter.count, &filter.taps,
                          &filter.bits))
        return NULL;
    const int64_t entries = (int64_t)filter.count * filter.taps;
    const uint8_t *from = st_py_views_open(&views, source, "source", (int64_t)size * width, 1, 0);
    uint8_t *to = from == NULL ? NULL : st_py_views_open(&views, out, "out", (int64_t)filter.count * width, 1, 1);
    filter.rows = to == NULL ? NULL : st_py_views_open(&views, rows, "rows", entries, sizeof(int64_t), 0);
    filter.weights = filter.rows == NULL ? NULL : st_py_views_open(&views, weights, "weights", entries, sizeof(int16_t), 0);
    const int is_ready = filter.weights != NULL && is_valid(&filter, size);
    if (is_ready) {
        PyThreadState *saved = PyEval_SaveThread();
        for (Py_ssize_t row = 0; row < filter.count; row++)
            for (Py_ssize_t at = 0; at < width; at += BLOCK)
                filter_block(&filter, row, from + at, width, (int)Py_MIN(width - at, BLOCK), to + row * width + at);
        PyEval_RestoreThread(saved);
    }
    st_py_views_close(&views);
    return is_ready ? Py_NewRef(Py_None) : NULL;
}
