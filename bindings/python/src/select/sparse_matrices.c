/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sparse_matrices.c - see sparse_matrices.h. A matrix arrives as (dtype, index dtype, columns, indptr, indices, data), all contiguous. */
#include "select/sparse_matrices.h"

#include "arrays/index_filter.h"
#include "common/arguments.h"
#include "common/failing.h"
#include "spiraltorch/sparse.h"

/* Everything that a call borrows. Start with all 0. */
typedef struct call {
    st_csr matrices[2];
    Py_buffer arrays[2][3], values, columns;
    st_py_picked search, leave_out; /* of a product */
} call;

static int read_matrix(PyObject *given, call *held, int which) {
    Py_buffer *arrays = held->arrays[which];
    st_csr *matrix = &held->matrices[which];
    PyObject *dtype, *index_dtype;
    long long cols;
    if (!PyArg_ParseTuple(given, "OOLy*y*y*", &dtype, &index_dtype, &cols, &arrays[0], &arrays[1], &arrays[2]) ||
        st_py_read_dtype(dtype, "dtype", &matrix->dtype) < 0 || st_py_read_dtype(index_dtype, "index dtype", &matrix->index_dtype) < 0)
        return -1;
    const int64_t index_size = st_dtype_size(matrix->index_dtype);
    const int64_t indices = arrays[1].len / index_size, values = arrays[2].len / st_dtype_size(matrix->dtype);
    matrix->struct_size = sizeof *matrix;
    matrix->rows = arrays[0].len / index_size - 1;
    matrix->cols = cols;
    matrix->stored = indices < values ? indices : values;
    matrix->indptr = arrays[0].buf;
    matrix->indices = arrays[1].buf;
    matrix->data = arrays[2].buf;
    return 0;
}

static int read_filter(st_py_state *state, PyObject *given, const char *name, const call *held, st_py_picked *picked) {
    const st_py_pickable columns = {
        .name = name, .each = "row of a", .batch = held->matrices[0].rows, .length = held->matrices[1].cols, .kept_masks = ST_PY_ALL_MASKS};
    return st_py_pick_filter(state, given, &columns, picked);
}

static st_column_filter filter_of(const st_py_picked *picked) {
    if (picked->mask != NULL) return (st_column_filter){.mask = picked->mask, .mask_stride = picked->mask_stride};
    if (picked->numbers == NULL) return (st_column_filter){.count = 0};
    return (st_column_filter){.columns = picked->numbers, .count = picked->count, .ends = picked->ends};
}

/* Runs the selection if `request` is given, and otherwise the product. */
static int run(st_py_state *state, const call *held, const st_rank_request *request, int64_t k, double threshold) {
    const st_csr *first = &held->matrices[0];
    if (k > 0 && (held->columns.len / 8 / k < first->rows || held->values.len / st_dtype_size(first->dtype) / k < first->rows)) {
        PyErr_SetString(PyExc_ValueError, "the outputs are too small");
        return -1;
    }
    if (st_py_picked_has_moved(state, &held->search, "search") || st_py_picked_has_moved(state, &held->leave_out, "leave_out")) return -1;
    const st_product_filters filters = {sizeof filters, filter_of(&held->search), filter_of(&held->leave_out)};
    st_py_context *context = st_py_context_enter_here(state);
    if (context == NULL) return -1;
    st_context *engine = st_py_context_engine(context);
    PyThreadState *thread = PyEval_SaveThread();
    st_status status;
    if (request != NULL)
        status = st_sparse_rank(engine, request, first, held->values.buf, held->columns.buf);
    else
        status = st_sparse_product_topk_with(engine, first, first + 1, k, threshold, &filters, held->values.buf, held->columns.buf);
    return st_py_end_call(state, context, thread, status);
}

static PyObject *finish(call *held, int failed) {
    for (int i = 0; i < 6; i++) PyBuffer_Release(&held->arrays[i / 3][i % 3]);
    PyBuffer_Release(&held->values);
    PyBuffer_Release(&held->columns);
    st_py_picked_free(&held->search);
    st_py_picked_free(&held->leave_out);
    return failed ? NULL : Py_NewRef(Py_None);
}

static PyObject *sparse_rank(PyObject *module, PyObject *arguments) {
    call held = {0};
    st_rank_request request;
    PyObject *matrix, *nan;
    long long k;
    int is_largest, is_sorted;
    if (!PyArg_ParseTuple(arguments, "O!LppOw*w*", &PyTuple_Type, &matrix, &k, &is_largest, &is_sorted, &nan, &held.values, &held.columns))
        return NULL;
    st_rank_request_init(&request, is_largest ? ST_TOPK : ST_BOTTOMK, 0, 0, k);
    request.order = is_sorted ? ST_SORTED : ST_UNSORTED;
    return finish(&held, st_py_read_word(nan, "nan", st_py_nan_words, &request.nan_rule) < 0 || read_matrix(matrix, &held, 0) < 0 ||
                             run(st_py_state_of(module), &held, &request, k, 0) < 0);
}

static PyObject *sparse_product_topk(PyObject *module, PyObject *arguments) {
    call held = {0};
    st_py_state *state = st_py_state_of(module);
    PyObject *a, *b, *search, *leave_out;
    long long k;
    double threshold;
    if (!PyArg_ParseTuple(arguments, "O!O!LdOOw*w*", &PyTuple_Type, &a, &PyTuple_Type, &b, &k, &threshold, &search, &leave_out,
                          &held.values, &held.columns))
        return NULL;
    return finish(&held, read_matrix(a, &held, 0) < 0 || read_matrix(b, &held, 1) < 0 ||
                             read_filter(state, search, "search", &held, &held.search) < 0 ||
                             read_filter(state, leave_out, "leave_out", &held, &held.leave_out) < 0 ||
                             run(state, &held, NULL, k, threshold) < 0);
}

PyMethodDef st_py_sparse_functions[] = {
    {"sparse_rank", sparse_rank, METH_VARARGS, "Write the top k stored entries of each row, and their columns."},
    {"sparse_product_topk", sparse_product_topk, METH_VARARGS, "Write the top k entries in each row of a product, and their columns."},
    {NULL, NULL, 0, NULL}};
