/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* library_quantiles.c - see library_quantiles.h. */
#include "select/library_quantiles.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "arrays/numpy_arrays.h"
#include "common/arguments.h"
#include "common/avx2.h"
#include "common/narrow.h"
#include "select/float16_x86.h"
#include "select/library_formulas.h"
#include "select/reduction.h"

enum { RULES, A, Q, AXIS, METHOD, KEEPDIMS, ARGUMENTS };

/* The forms of q, on which NumPy's dtypes depend; as Q_FORMS in _select/quantile_rules.py. Integers follow the floats of each form. */
enum { PYTHON_FLOAT, PYTHON_INT, FLOAT_0D, INT_0D, FLOAT_1D, INT_1D, NUMPY_FLOAT, NOT_PLAIN };

enum { FEW_LEVELS = 16 };

typedef struct levels {
    int form;
    int64_t count;
    double *q, few[FEW_LEVELS];
} levels;

typedef struct job {
    st_py_job work; /* first, for compute */
    int *has_nan;
} job;

/* ---- q ---- */

static int reserve(levels *all, int64_t count) {
    all->count = count;
    if (count > FEW_LEVELS) all->q = malloc((size_t)count * sizeof *all->q);
    return count > 0 && all->q != NULL;
}

/* Returns PYTHON_FLOAT or PYTHON_INT for a number of Python or NumPy's float64. */
static int read_number(const st_py_state *state, PyObject *given, double *q) {
    int overflows;
    if (PyLong_CheckExact(given)) {
        *q = (double)PyLong_AsLongAndOverflow(given, &overflows); /* or -1 */
        return PYTHON_INT;
    }
    if (!PyFloat_Check(given)) return NOT_PLAIN;
    *q = PyFloat_AsDouble(given);
    return PyFloat_CheckExact(given) || st_py_numpy_is_float64(state, given) ? PYTHON_FLOAT : NOT_PLAIN;
}

static int read_sequence(const st_py_state *state, PyObject *given, levels *all) {
    PyObject *items = PySequence_Tuple(given); /* another thread may change a list */
    int form = items != NULL && reserve(all, PyTuple_Size(items)) ? INT_1D : NOT_PLAIN;
    for (int64_t i = 0; form != NOT_PLAIN && i < all->count; i++) {
        const int own = read_number(state, PyTuple_GetItem(items, (Py_ssize_t)i), &all->q[i]);
        if (own != PYTHON_INT) form = own == PYTHON_FLOAT ? FLOAT_1D : NOT_PLAIN;
    }
    Py_XDECREF(items);
    return form;
}

static int read_array(PyObject *given, levels *all) {
    const st_py_ndarray q = st_py_ndarray_of(given);
    const int is_integer = q.kind == 'i' && (q.dtype == ST_I32 || q.dtype == ST_I64);
    if (q.is_swapped || q.dims > 1 || (q.dtype != ST_F64 && !is_integer) || !reserve(all, q.dims == 0 ? 1 : q.shape[0])) return NOT_PLAIN;
    for (int64_t i = 0; i < all->count; i++) all->q[i] = st_py_load(q.dtype, q.data + (i == 0 ? 0 : i * q.steps[0]));
    return (q.dims == 0 ? FLOAT_0D : FLOAT_1D) + is_integer;
}

static int read_levels(const st_py_state *state, PyObject *given, levels *all) {
    if (PyList_CheckExact(given) || PyTuple_CheckExact(given)) return read_sequence(state, given, all);
    if (Py_TYPE(given) == state->numpy.type) return read_array(given, all);
    const int form = read_number(state, given, all->q);
    return form == PYTHON_FLOAT && !PyFloat_CheckExact(given) ? NUMPY_FLOAT : form;
}

static double rounded_to(st_dtype dtype, double x) {
    uint64_t element;
    if (dtype == ST_F64) return x;
    st_py_store(dtype, &element, x);
    return st_py_load(dtype, &element);
}

/* Turns the levels into fractions with the precision of ranks. Returns whether all are valid. */
static int scale_levels(levels *all, st_dtype ranks, double scale) {
    int is_valid = 1;
    for (int64_t i = 0; i < all->count; i++) {
        is_valid &= all->q[i] >= 0 && all->q[i] <= scale;
        all->q[i] = rounded_to(ranks, rounded_to(ranks, all->q[i]) / scale);
    }
    return is_valid;
}

/* ---- The call ---- */

/* The results have a float dtype of NumPy. */
static int has_nan(st_dtype dtype, const void *results, int64_t count) {
    enum { CHUNK = 1024 };
    int is_found = 0;
    for (int64_t first = 0; first < count && !is_found; first += CHUNK) {
        const int64_t end = count - first < CHUNK ? count : first + CHUNK;
        if (dtype == ST_F16)
            for (int64_t i = first; i < end; i++) is_found |= (((const uint16_t *)results)[i] & 0x7fff) > 0x7c00;
        else if (dtype == ST_F32)
            for (int64_t i = first; i < end; i++) is_found |= isnan(((const float *)results)[i]) != 0;
        else
            for (int64_t i = first; i < end; i++) is_found |= isnan((float)((const double *)results)[i]) != 0;
    }
    return is_found;
}

/* A slice without a result has NaN for every q, so the first q suffices. */
static st_status compute(st_context *engine, const st_py_job *work, const st_py_rows *rows, char *to) {
    if (work->formula != NULL && work->result == ST_F16) ((st_py_formula *)work->formula->user)->allows_f16c = st_py_allows_avx2(engine);
    const st_status status = st_py_compute_quantiles(engine, work, rows, to);
    const int64_t slices = st_py_rows_count(rows);
    if (status == ST_OK && st_py_is_float(work->dtype) && (work->nan == ST_QUANTILE_NAN_OMITTED || slices * work->count == 1))
        *((const job *)work)->has_nan = has_nan(work->result, to, slices);
    return status;
}

/* The fields of a Rule. */
enum { ARITHMETIC, ENGINE_METHOD, IS_WIDENED, HAS_NARROW_RANKS, SCALE, OMITS_NAN, MARKS_OVERFLOW, FIELDS };

static PyObject *answer(st_py_state *state, PyObject *rule, const st_py_array *x, levels *all, st_py_reduction reduction) {
    long fields[FIELDS] = {0};
    for (int i = 0; i < FIELDS && !PyErr_Occurred(); i++) {
        PyObject *field = PyTuple_GetItem(rule, i);
        if (field != NULL) fields[i] = i == ENGINE_METHOD ? st_quantile_method_from_name(st_py_word_text(field)) : PyLong_AsLong(field);
    }
    if (PyErr_Occurred()) return NULL;
    const st_dtype own_float = st_py_is_float(x->dtype) ? x->dtype : ST_F64;
    st_py_formula formula = {.arithmetic = (st_py_arithmetic)fields[ARITHMETIC],
                             .method = (int32_t)fields[ENGINE_METHOD],
                             .dtype = x->dtype,
                             .result = fields[IS_WIDENED] || fields[ARITHMETIC] == ST_PY_FROM_LOWER ? ST_F64 : own_float,
                             .ranks = fields[HAS_NARROW_RANKS] ? own_float : ST_F64,
                             .marks_overflow = (int)fields[MARKS_OVERFLOW]};
    int64_t length = 1;
    for (int32_t i = 0; i < x->dims; i++) length *= st_py_has_axis(reduction.axes, i) ? x->shape[i] : 1;
    if (formula.method < 0 || !st_py_formula_can_place(&formula, length) || !scale_levels(all, formula.ranks, (double)fields[SCALE]))
        Py_RETURN_NONE;
    const st_quantile_formula callbacks = st_py_formula_callbacks(&formula);
    const int is_native = st_py_formula_is_native(&formula);
    int has_missing = 0;
    const job call = {{.dtype = x->dtype,
                       .result = is_native ? st_quantile_dtype(x->dtype, formula.method) : formula.result,
                       .device = "cpu",
                       .nan = fields[OMITS_NAN] ? ST_QUANTILE_NAN_OMITTED : ST_QUANTILE_NAN_PROPAGATES,
                       .method = formula.method,
                       .count = all->count,
                       .q = all->q,
                       .formula = is_native ? NULL : &callbacks,
                       .compute = compute},
                      &has_missing};
    PyObject *result = st_py_reduce(state, &call.work, x, reduction);
    const int has_marks = atomic_load(&formula.has_marks);
    return result != NULL && (has_missing || has_marks) ? Py_BuildValue("NO", result, has_marks ? Py_True : Py_False) : result;
}

static int read_axes(PyObject *given, int32_t dims, st_py_axes *axes) {
    const int is_sequence = PyTuple_CheckExact(given);
    for (Py_ssize_t i = 0; given != Py_None && i < (is_sequence ? PyTuple_Size(given) : 1); i++)
        if (!PyLong_CheckExact(is_sequence ? PyTuple_GetItem(given, i) : given)) return 0;
    if (st_py_read_axes(given, "axis", dims, axes) == 0) return *axes != 0;
    PyErr_Clear();
    return 0;
}

static int is_plain_array(st_py_state *state, PyObject *given) {
    if (!st_py_numpy_is_array(state, given) || Py_TYPE(given) != state->numpy.type) return 0;
    const st_py_ndarray a = st_py_ndarray_of(given);
    int is_plain = a.dtype != 0 && !st_py_is_time_kind(a.kind) && !a.is_swapped && a.dims > 0 && a.dims < ST_PY_MOST_DIMS;
    for (int32_t i = 0; i < a.dims; i++) is_plain &= a.shape[i] > 0;
    return is_plain;
}

/* Returns a new reference to a Rule or None. */
static PyObject *rule_for(PyObject *rules, const st_py_array *x, st_py_axes axes, int form, PyObject *method) {
    if (PyTuple_Check(rules)) return Py_NewRef(rules);
    PyObject *numbers[] = {PyLong_FromLong(x->dims), PyLong_FromLong(__builtin_popcount(axes)), PyLong_FromLong(form)};
    PyObject *key = numbers[0] && numbers[1] && numbers[2] ? PyTuple_Pack(5, x->held, numbers[0], numbers[1], numbers[2], method) : NULL;
    for (int i = 0; i < 3; i++) Py_XDECREF(numbers[i]);
    PyObject *rule = key == NULL ? NULL : PyObject_GetItem(rules, key);
    Py_XDECREF(key);
    return rule;
}

static PyObject *run(st_py_state *state, PyObject *const *arguments, const st_py_array *x, levels *all) {
    st_py_reduction reduction = {.keeps_axes = arguments[KEEPDIMS] == Py_True};
    all->form = read_levels(state, arguments[Q], all);
    if (all->form == NOT_PLAIN && all->q == NULL) return PyErr_NoMemory();
    if (all->form == NOT_PLAIN || !read_axes(arguments[AXIS], x->dims, &reduction.axes))
        return PyErr_Occurred() ? NULL : Py_NewRef(Py_None);
    reduction.lead = all->form == FLOAT_1D || all->form == INT_1D ? all->count : -1;
    PyObject *rule = rule_for(arguments[RULES], x, reduction.axes, all->form, arguments[METHOD]);
    if (rule == NULL || rule == Py_None) return rule;
    PyObject *result = answer(state, rule, x, all, reduction);
    Py_DECREF(rule);
    return result;
}

PyObject *st_py_library_quantile(PyObject *module, PyObject *const *arguments, Py_ssize_t count) {
    if (count != ARGUMENTS) return PyErr_Format(PyExc_TypeError, "library_quantile() takes %d arguments, %zd were given", ARGUMENTS, count);
    st_py_state *state = st_py_state_of(module);
    if (!is_plain_array(state, arguments[A]) || !PyUnicode_CheckExact(arguments[METHOD]) || !PyBool_Check(arguments[KEEPDIMS]))
        Py_RETURN_NONE;
    st_py_array x;
    if (st_py_array_import(state, arguments[A], "a", 0, &x) < 0) return NULL;
    levels all;
    all.count = 1;
    all.q = all.few;
    PyObject *result = run(state, arguments, &x, &all);
    if (all.q != all.few) free(all.q);
    st_py_array_release(&x);
    return result;
}
