/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * reduction.c - see reduction.h. A statistic of several axes is defined on their elements in C order, but is computed in the order of
 * memory, so that a transposed array needs no copy. The order shows in three ways, and the statistic then runs in C order:
 *
 * - Sums of floats are rounded in order. That is known beforehand.
 * - -0 and +0 are equal, so their positions decide which of them has a rank. That matters if a result is zero and its row has a -0.
 * - The error for NaN names the first one.
 */
#include "select/reduction.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "arrays/numpy_arrays.h"
#include "common/callbacks.h"
#include "common/narrow.h"

/* Releasing the GIL would take a tenth of a call with this few elements. */
enum { FEW_ELEMENTS = 1024 };

static int adds_floats(const st_py_job *work) {
    if (work->weights != NULL) return 1;
    return work->robust != NULL && work->robust->statistic == ST_ROBUST_TRIMMED_MEAN && st_py_is_float(work->dtype);
}

static int has_zero_result(const st_py_job *work, int64_t rows, const char *results) {
    const int64_t size = st_dtype_size(work->result);
    for (int64_t i = 0; i < rows * work->count; i++)
        if (st_py_load(work->result, results + i * size) == 0) return 1;
    return 0;
}

/* The bits of -0 are those of the least signed integer, so the library finds it as a minimum. A failure counts as finding one. */
static int may_have_negative_zero(st_context *engine, st_dtype dtype, const st_py_rows *rows) {
    static const st_dtype integers_by_size[] = {[2] = ST_I16, [4] = ST_I32, [8] = ST_I64};
    static const double least = 0;
    const int64_t size = st_dtype_size(dtype), count = st_py_rows_count(rows);
    const st_dtype integer = integers_by_size[size];
    const st_py_job work = {.dtype = integer, .result = integer, .device = "cpu", .method = ST_QUANTILE_LOWER, .count = 1, .q = &least};
    uint64_t negative_zero;
    st_py_store(dtype, &negative_zero, -0.0);
    char *minima = malloc((size_t)(count * size));
    int is_found = minima == NULL || st_py_compute_quantiles(engine, &work, rows, minima) != ST_OK;
    for (int64_t row = 0; row < count && !is_found; row++) is_found = memcmp(minima + row * size, &negative_zero, (size_t)size) == 0;
    free(minima);
    return is_found;
}

static int may_depend_on_order(st_context *engine, const st_py_job *work, const st_py_rows *rows, st_status status, const char *results) {
    if (status != ST_OK) return status == ST_E_NAN;
    const int is_distance = work->robust != NULL && work->robust->statistic == ST_ROBUST_MAD; /* which is never -0 */
    if (is_distance || !st_py_is_float(work->dtype)) return 0;
    return has_zero_result(work, st_py_rows_count(rows), results) && may_have_negative_zero(engine, work->dtype, rows);
}

/* Returns 1, -1 with an exception, or 0 if the rows are reordered and the job must run again in C order. */
static int run_on_rows(st_py_state *state, const st_py_job *work, const st_py_rows *rows, int is_reordered, char *results) {
    const int64_t count = st_py_rows_count(rows);
    const int is_cpu = work->device == NULL || strcmp(work->device, "cpu") == 0 || strcmp(work->device, "auto") == 0;
    const int is_small = is_cpu && count * rows->cols <= FEW_ELEMENTS / work->count;
    st_py_context *context = is_small ? st_py_context_enter_here(state) : st_py_context_enter_for(state, work->device, count, rows->cols);
    if (context == NULL) return -1;
    st_context *engine = st_py_context_engine(context);
    PyThreadState *thread = is_small ? NULL : PyEval_SaveThread();
    st_status status = work->compute(engine, work, rows, results);
    const int must_repeat = is_reordered && may_depend_on_order(engine, work, rows, status, results);
    if (thread != NULL) PyEval_RestoreThread(thread);
    if (work->compute == st_py_compute_times) status = st_py_warn_of_overflow(status);
    const int failed = must_repeat ? PyErr_Occurred() != NULL : status != ST_OK; /* Ctrl-C may have ended the search for -0 */
    if (failed) st_py_raise(state, status);
    return st_py_context_leave(context) < 0 || failed ? -1 : !must_repeat;
}

static int run_on_axes(st_py_state *state, const st_py_job *work, const st_py_array *x, st_py_axes axes, int is_reordered, char *results) {
    st_py_rows rows;
    PyObject *copy = work->weights != NULL ? st_py_pool_matrix(state, x, axes, x->dtype, &rows) : st_py_pool(state, x, axes, &rows);
    const int outcome = copy == NULL ? -1 : run_on_rows(state, work, &rows, is_reordered, results);
    Py_XDECREF(copy);
    return outcome;
}

static int has_no_elements(int32_t dims, const int64_t *shape) {
    for (int32_t i = 0; i < dims; i++)
        if (shape[i] == 0) return 1;
    return 0;
}

/* Stores NaN or NaT as every result. */
static void fill_missing(const st_py_job *work, const st_py_array *x, st_py_axes axes, char *results) {
    const int64_t size = st_dtype_size(work->result), no_time = ST_NAT;
    int64_t count = work->count;
    for (int32_t i = 0; i < x->dims; i++) count *= axes >> i & 1 ? 1 : x->shape[i];
    for (char *at = results; at < results + count * size; at += size) {
        if (st_py_is_float(work->result))
            st_py_store(work->result, at, NAN);
        else
            memcpy(at, &no_time, sizeof no_time);
    }
}

static int run(st_py_state *state, const st_py_job *work, const st_py_array *x, st_py_axes axes, char *results) {
    if (st_py_array_check_same(state, x, "x") < 0) return -1;
    if (has_no_elements(x->dims, x->shape)) {
        fill_missing(work, x, axes, results);
        return 0;
    }
    const int has_several_axes = (axes & (axes - 1)) != 0, is_reversed_vector = x->dims == 1 && x->strides[0] < 0;
    int outcome = 0;
    if ((has_several_axes || is_reversed_vector) && !adds_floats(work)) {
        st_py_array sorted = *x;
        if (st_py_sort_axes(&sorted, axes)) outcome = run_on_axes(state, work, &sorted, axes, 1, results);
    }
    if (outcome == 0) outcome = run_on_axes(state, work, x, axes, 0, results);
    return outcome < 0 ? -1 : 0;
}

int st_py_has_small_integers(st_py_state *state, const st_py_array *x) {
    static const double ends[] = {0, 1};
    const st_py_job work = {
        .dtype = x->dtype, .result = ST_F64, .device = "cpu", .count = 2, .q = ends, .compute = st_py_compute_quantiles};
    double extremes[2] = {0, 0};
    if (x->dtype != ST_I64 && x->dtype != ST_U64) return 0;
    if (!has_no_elements(x->dims, x->shape) && run(state, &work, x, (1U << x->dims) - 1, (char *)extremes) < 0) return -1;
    return extremes[0] > -0x1p50 && extremes[1] < 0x1p50;
}

/* Whether a row without elements has a result, as one has whose elements are all omitted. */
static int gives_missing(const st_py_job *work) {
    const int32_t nan = work->robust != NULL ? work->robust->nan : work->nan;
    return nan == ST_QUANTILE_NAN_OMITTED && (st_py_is_float(work->result) || work->compute == st_py_compute_times);
}

/* `like` gives the result its library. */
static PyObject *reduce(st_py_state *state, const st_py_job *work, const st_py_array *x, const st_py_array *like,
                        st_py_reduction reduction) {
    int64_t shape[ST_PY_MOST_DIMS + 1] = {reduction.lead};
    const int32_t has_lead = reduction.lead >= 0;
    const int32_t dims = has_lead + st_py_reduced_shape(x, reduction.axes, reduction.keeps_axes, shape + has_lead);
    if (dims > ST_PY_MOST_DIMS) return PyErr_Format(PyExc_ValueError, "q: the result would have more than 8 axes; give one at a time");
    const int is_empty = has_no_elements(dims, shape);
    if (!is_empty && has_no_elements(x->dims, x->shape) && !gives_missing(work))
        return PyErr_Format(PyExc_ValueError, "x: has no elements to rank");
    if (dims == 0 && x->library == ST_PY_NUMPY && work->result != ST_BF16) { /* one number needs no array around it */
        uint64_t element;
        return run(state, work, x, reduction.axes, (char *)&element) < 0 ? NULL : st_py_numpy_scalar(state, like, work->result, &element);
    }
    char *results;
    PyObject *made = st_py_array_make(state, like, work->result, dims, shape, &results);
    if (made != NULL && !is_empty && run(state, work, x, reduction.axes, results) < 0) Py_CLEAR(made);
    if (made == NULL) return NULL;
    if (!st_py_is_tensor(state, x->object)) return st_py_array_finish(state, like, made, dims);
    PyObject *tensor = st_py_forward(ST_PY_TENSOR_SELECTION, "_statistic", (PyObject *[]){made, x->object}, 2, NULL);
    Py_DECREF(made);
    return tensor;
}

PyObject *st_py_reduce(st_py_state *state, const st_py_job *work, const st_py_array *x, st_py_reduction reduction) {
    if (!st_py_has_times(x)) return reduce(state, work, x, x, reduction);
    st_py_job of_times = *work;
    of_times.result = ST_I64;
    of_times.compute = st_py_compute_times;
    const int is_spread = work->robust != NULL && work->robust->statistic != ST_ROBUST_TRIMMED_MEAN;
    st_py_array like = {
        .library = ST_PY_NUMPY, .dtype = ST_I64, .held = is_spread ? st_py_numpy_duration_descr(x->held) : Py_NewRef(x->held)};
    PyObject *result = like.held == NULL ? NULL : reduce(state, &of_times, x, &like, reduction);
    st_py_array_release(&like);
    return result;
}
