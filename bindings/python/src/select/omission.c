/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* omission.c - see omission.h. */
#include "select/omission.h"

#include "arrays/numpy_arrays.h"
#include "arrays/reader.h"
#include "common/arguments.h"
#include "common/narrow.h"

int st_py_read_nan_choice(PyObject *nan, int32_t *rule, int *omits) {
    static const char *const words[] = {"greatest", "least", "last", "error", "omit", NULL}; /* begins as ST_NAN_* */
    if (st_py_read_word(nan == Py_None ? NULL : nan, "nan", words, rule) < 0) return -1;
    *omits = *rule > ST_NAN_ERROR;
    if (*omits) *rule = ST_NAN_LAST;
    return 0;
}

int st_py_refuse_omission_on_gpu(const char *name) {
    PyErr_Format(PyExc_ValueError, "nan: 'omit' works only on the CPU, but %s is on a GPU; pass nan='last' to rank NaN after all numbers",
                 name);
    return -1;
}

/* The rows of a result. Steps are in bytes. */
typedef struct ranked_rows {
    int64_t width, value_size, value_step, index_size, index_step;
    uint64_t padding;
    int omits_nan;
    uint64_t mask, first_missing, last_missing; /* an element is missing if its masked bits are in this range, which may be empty */
} ranked_rows;

static inline uint64_t load(int64_t size, const char *element) {
    switch (size) {
        case 8: return *(const uint64_t *)(const void *)element;
        case 4: return *(const uint32_t *)(const void *)element;
        case 2: return *(const uint16_t *)(const void *)element;
        default: return *(const uint8_t *)element;
    }
}

static void describe_missing(st_dtype dtype, int are_times, ranked_rows *rows) {
    static const uint64_t infinities[] = {[ST_F32] = 0x7f800000, [ST_F64] = UINT64_C(0x7ff) << 52, [ST_F16] = 0x7c00, [ST_BF16] = 0x7f80};
    if (are_times) {
        rows->mask = UINT64_MAX;
        rows->first_missing = rows->last_missing = rows->padding = (uint64_t)ST_NAT;
    } else if (st_py_is_float(dtype)) {
        rows->mask = rows->last_missing = UINT64_MAX >> (65 - 8 * rows->value_size); /* all bits but the sign */
        rows->first_missing = infinities[dtype] + 1;
        rows->padding = infinities[dtype] | infinities[dtype] >> 1; /* the quiet NaN */
    } else {
        rows->first_missing = 1;
    }
}

static void omit_from_row(ranked_rows rows, char *values, char *indices) {
    const uint64_t index_sign = (uint64_t)1 << (8 * rows.index_size - 1);
    int64_t kept = 0;
    for (int64_t i = 0; i < rows.width; i++) {
        const uint64_t value = load(rows.value_size, values + i * rows.value_step), bits = value & rows.mask;
        const uint64_t index = load(rows.index_size, indices + i * rows.index_step);
        if ((index & index_sign) != 0 || (bits >= rows.first_missing && bits <= rows.last_missing)) continue;
        if (kept < i) {
            st_py_store_bits(values + kept * rows.value_step, rows.value_size, value);
            st_py_store_bits(indices + kept * rows.index_step, rows.index_size, index);
        }
        kept++;
    }
    for (; kept < rows.width; kept++) {
        st_py_store_bits(values + kept * rows.value_step, rows.value_size, rows.padding);
        st_py_store_bits(indices + kept * rows.index_step, rows.index_size, UINT64_MAX);
    }
}

static void pad_row(const ranked_rows *rows, char *values, const char *indices) {
    const uint64_t index_sign = (uint64_t)1 << (8 * rows->index_size - 1);
    for (int64_t i = rows->width - 1; i >= 0 && (load(rows->index_size, indices + i * rows->index_step) & index_sign) != 0; i--)
        st_py_store_bits(values + i * rows->value_step, rows->value_size, rows->padding);
}

/* Visits all positions of the axes from `first` on, except for `axis`. Offsets are in elements. */
static void rewrite_rows(const ranked_rows *rows, const st_py_array *values, const st_py_array *indices, int32_t axis, int32_t first,
                         int64_t value_offset, int64_t index_offset) {
    if (first == axis) first++;
    if (first == values->dims) {
        char *row_values = values->data + value_offset * rows->value_size, *row_indices = indices->data + index_offset * rows->index_size;
        if (rows->omits_nan)
            omit_from_row(*rows, row_values, row_indices);
        else
            pad_row(rows, row_values, row_indices);
        return;
    }
    for (int64_t i = 0; i < values->shape[first]; i++)
        rewrite_rows(rows, values, indices, axis, first + 1, value_offset + i * values->strides[first],
                     index_offset + i * indices->strides[first]);
}

static void rewrite(const st_py_array *values, const st_py_array *indices, int32_t axis, int are_times, int omits_nan) {
    ranked_rows rows = {.width = values->shape[axis], .omits_nan = omits_nan};
    rows.value_size = st_dtype_size(values->dtype);
    rows.index_size = st_dtype_size(indices->dtype);
    rows.value_step = values->strides[axis] * rows.value_size;
    rows.index_step = indices->strides[axis] * rows.index_size;
    describe_missing(values->dtype, are_times, &rows);
    if (rows.width > 0 && (omits_nan || rows.padding != 0)) rewrite_rows(&rows, values, indices, axis, 0, 0, 0);
}

void st_py_omit_nan(const st_py_array *values, const st_py_array *indices, int32_t axis, int are_times) {
    rewrite(values, indices, axis, are_times, 1);
}

void st_py_pad(const st_py_array *values, const st_py_array *indices, int32_t axis) { rewrite(values, indices, axis, 0, 0); }

static int open_item(st_py_state *state, PyObject *result, Py_ssize_t from_end, st_py_array *array) {
    PyObject *item = PyTuple_GetItem(result, PyTuple_Size(result) - from_end);
    const int found = item == NULL ? -1 : st_py_import_with_times(state, item, "result", array);
    return found == 0 ? st_py_refuse_object("result", item) : found;
}

static int are_alike(const st_py_array *values, const st_py_array *indices) {
    return indices->dtype == ST_I64 && st_py_has_shape(indices, values->dims, values->shape);
}

PyObject *st_py_padded(st_py_state *state, PyObject *result, int32_t axis, int omits_nan) {
    if (result == NULL || result == Py_None) return result;
    st_py_array values, indices;
    st_py_array_start(NULL, &values);
    st_py_array_start(NULL, &indices);
    int is_valid = open_item(state, result, 2, &values) == 1 && open_item(state, result, 1, &indices) == 1;
    if (is_valid && !(are_alike(&values, &indices) && axis >= -values.dims && axis < values.dims)) {
        PyErr_SetString(PyExc_ValueError, "result: expected values and int64 indices of one shape, which has the axis");
        is_valid = 0;
    }
    if (is_valid) rewrite(&values, &indices, axis < 0 ? axis + values.dims : axis, st_py_has_times(&values), omits_nan);
    st_py_array_release(&values);
    st_py_array_release(&indices);
    if (!is_valid) Py_CLEAR(result);
    return result;
}

PyObject *st_py_omit_nan_of_result(PyObject *module, PyObject *arguments) {
    PyObject *result;
    int axis, omits_nan = 1;
    if (!PyArg_ParseTuple(arguments, "O!i|p:omit_nan", &PyTuple_Type, &result, &axis, &omits_nan)) return NULL;
    return st_py_padded(st_py_state_of(module), Py_NewRef(result), axis, omits_nan);
}
