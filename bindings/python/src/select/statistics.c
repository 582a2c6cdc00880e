/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* statistics.c - quantiles and robust statistics as Python calls them: their arguments, and the array that comes of them. */
#include "select/statistics.h"

#include <stdlib.h>
#include <string.h>

#include "arrays/adapter.h"
#include "arrays/gpu_arrays.h"
#include "arrays/masked_arrays.h"
#include "arrays/numpy_arrays.h"
#include "common/arguments.h"
#include "common/callbacks.h"
#include "common/failing.h"
#include "common/narrow.h"
#include "select/column_calls.h"
#include "select/gpu_call.h"
#include "select/grouped_labels.h"
#include "select/grouping.h"
#include "select/long_frames.h"
#include "select/reduction.h"
#include "select/robust_rows.h"
#include "select/table_defaults.h"

static const char *const nan_words[] = {"propagate", "omit", "error", NULL}; /* in the order of ST_QUANTILE_NAN_* */

/* The axis, by torch's names and by NumPy's. Start with all 0. */
typedef struct place {
    PyObject *dim, *axis, *keepdim, *keepdims; /* NULL: not given */
    const char *name;
    int keeps;
} place;

static int read_place(place *where) {
    const char *name = "keepdim";
    where->name = "dim";
    if (where->dim == Py_None || where->dim == Py_Ellipsis) where->dim = NULL;
    if (where->keepdim == Py_False) where->keepdim = NULL;
    if (st_py_read_alias(&where->dim, &where->name, where->axis, "axis") < 0) return -1;
    if (st_py_read_alias(&where->keepdim, &name, where->keepdims, "keepdims") < 0) return -1;
    return st_py_read_flag(where->keepdim, 0, &where->keeps);
}

/* lead: the number of quantiles, where they are an axis of the result; else -1. */
static PyObject *answer(st_py_state *state, st_py_job *work, st_py_array *x, const place *where, int64_t lead) {
    st_py_reduction reduction = {.keeps_axes = where->keeps, .lead = lead};
    return st_py_read_axes(where->dim, where->name, x->dims, &reduction.axes) < 0 ? NULL : st_py_reduce(state, work, x, reduction);
}

/* Whether q may be a quantity of pint, unyt or quantities, whose tolist() or float() drops the unit. NumPy's types are no heap types. */
static int has_units(PyObject *q) { return (PyType_GetFlags(Py_TYPE(q)) & Py_TPFLAGS_HEAPTYPE) && PyObject_HasAttrString(q, "units"); }

/* A new reference to q in bare numbers. */
static PyObject *without_unit(PyObject *q, const char *name) {
    if (!has_units(q)) return Py_NewRef(q);
    return st_py_call_with("spiraltorch._core.units", "fractions", "(Os)", q, name);
}

static int read_one(PyObject *item, double *q) {
    if (!PyFloat_CheckExact(item) && (PyList_Check(item) || PyTuple_Check(item))) {
        PyErr_SetString(PyExc_TypeError, "q: has more than one axis; give a number, or a sequence of numbers such as q.ravel()");
        return -1;
    }
    PyObject *number = without_unit(item, "q");
    const int failed = number == NULL || st_py_read_number(number, "q", q) < 0;
    Py_XDECREF(number);
    if (failed) return -1;
    if (*q >= 0 && *q <= 1) return 0;
    PyErr_Format(PyExc_ValueError, "q: %S is not in 0 to 1%s", item, *q > 1 ? "; for example, 50 percent is 0.5" : "");
    return -1;
}

/* Reads q, one quantile or a sequence of them: *lead is their number, or -1 for one alone. *q is for free(). */
static int read_plain(PyObject *given, double **q, int64_t *lead) {
    const int is_text = PyUnicode_Check(given) || PyBytes_Check(given) || PyByteArray_Check(given);
    const Py_ssize_t count = PySequence_Check(given) && !is_text ? PySequence_Size(given) : -1;
    if (PyErr_Occurred()) return -1;
    *lead = count;
    *q = malloc((size_t)(count > 0 ? count : 1) * sizeof **q);
    if (*q == NULL) return st_py_no_memory();
    for (Py_ssize_t i = 0; i < (count < 0 ? 1 : count); i++) {
        PyObject *item = count < 0 ? Py_NewRef(given) : PySequence_GetItem(given, i);
        const int failed = item == NULL || read_one(item, &(*q)[i]) < 0;
        Py_XDECREF(item);
        if (failed) return -1;
    }
    return 0;
}

int st_py_read_quantiles(PyObject *given, double **q, int64_t *lead) {
    PyObject *bare = without_unit(given, "q"), *numbers = bare == NULL ? NULL : st_py_plain_numbers(bare, "q");
    Py_XDECREF(bare);
    const int failed = numbers == NULL || read_plain(numbers, q, lead) < 0;
    Py_XDECREF(numbers);
    return failed ? -1 : 0;
}

int st_py_read_method(PyObject *given, int32_t *method) {
    *method = given == NULL ? ST_QUANTILE_LINEAR : st_quantile_method_from_name(st_py_word_text(given));
    if (*method >= 0) return 0;
    const char *names[32]; /* a NULL ends them */
    int32_t count = 0;
    do names[count] = st_quantile_method_name(count);
    while (names[count++] != NULL);
    return st_py_read_word(given, "method", names, method);
}

int st_py_read_nan_use(PyObject *given, int32_t *nan) { return st_py_read_word(given == Py_None ? NULL : given, "nan", nan_words, nan); }

static int is_list(PyObject *given) { return given != NULL && given != Py_None && given != Py_Ellipsis && (PyTuple_Check(given) || PyList_Check(given)); }

static int is_given(PyObject *value) { return value != NULL && value != Py_None; }

/* Along one axis or all. Releases x. */
static PyObject *answer_on_gpu(st_py_state *state, st_py_job *work, st_py_array *x, const place *where, int64_t lead) {
    st_py_reduction reduction = {.keeps_axes = where->keeps, .lead = lead};
    PyObject *result = NULL;
    work->count = lead < 0 ? 1 : lead;
    if (st_py_gpu_check_device(x, work->device) == 0 && st_py_read_axes(where->dim, where->name, x->dims, &reduction.axes) == 0)
        result = st_py_gpu_quantiles(state, work, x, reduction);
    st_py_array_release(x);
    return result;
}

/* Any argument may be NULL. */
static int read_options(const st_py_state *state, PyObject *method, PyObject *nan, PyObject *device, st_py_job *work) {
    if (st_py_read_method(method, &work->method) < 0 || st_py_read_nan_use(nan, &work->nan) < 0) return -1;
    return device == ST_PY_INTERNED(state, auto) ? 0 : st_py_read_device(device, &work->device);
}

/* A column with chunks or nulls is opened in *column, unless the call needs it as one array. */
static st_py_reading quantile_reading(const st_py_job *work, int is_wider, st_py_table *column) {
    const int is_in_place = !is_wider && (work->device == NULL || strcmp(work->device, "cpu") == 0 || strcmp(work->device, "auto") == 0);
    return (st_py_reading){.takes_times = 1, .takes_tensors = 1, .keeps_shards = 1, .column = is_in_place ? column : NULL};
}

/* Returns None unless there is a weight for each element, or for each position along a single axis. */
static PyObject *answer_weighted(st_py_state *state, st_py_job work, const st_py_array *x, const st_py_array *weights, st_py_reduction reduction) {
    st_py_axes axes = reduction.axes;
    if (!st_py_has_shape(weights, x->dims, x->shape)) {
        if (__builtin_popcount(axes) != 1 || !st_py_has_shape(weights, 1, x->shape + __builtin_ctz(axes))) Py_RETURN_NONE;
        axes = 1;
    }
    st_py_rows rows;
    PyObject *copy = st_py_pool_matrix(state, weights, axes, ST_F64, &rows);
    work.weights = &rows;
    work.result = x->dtype;
    work.compute = st_py_compute_weighted;
    PyObject *result = copy == NULL ? NULL : st_py_reduce(state, &work, x, reduction);
    Py_XDECREF(copy);
    return result;
}

/* Returns None for the calls that Python must check: with times, another method, or weights that may have labels. */
static PyObject *answer_with_weights(st_py_state *state, const st_py_job *work, const st_py_array *x, PyObject *given, const place *where,
                                     int64_t lead) {
    st_py_reduction reduction = {.keeps_axes = where->keeps, .lead = lead};
    st_py_array weights;
    const int is_median = work->method == ST_QUANTILE_LOWER && work->count == 1 && work->q[0] == 0.5;
    const int is_unlabeled = Py_TYPE(given) == state->numpy.type || Py_TYPE(given) == state->torch.type || Py_TYPE(given) == state->tensor;
    if (st_py_has_times(x) || !is_unlabeled || !(is_median || work->method == ST_QUANTILE_INVERTED_CDF)) Py_RETURN_NONE;
    if (st_py_read_axes(where->dim, where->name, x->dims, &reduction.axes) < 0) return NULL;
    const int found = st_py_common_open(state, given, "weights", (st_py_reading){.takes_tensors = 1}, &weights);
    if (found <= 0) return found < 0 ? NULL : Py_NewRef(Py_None);
    PyObject *result = answer_weighted(state, *work, x, &weights, reduction);
    st_py_array_release(&weights);
    return result;
}

/* lead: as for answer. weights may be NULL or None. Releases x. Returns None if the call must be handed over. */
static PyObject *answer_quantiles(st_py_state *state, st_py_job *work, st_py_array *x, PyObject *weights, const place *where,
                                  int64_t lead) {
    work->dtype = x->dtype;
    work->result = st_quantile_dtype(x->dtype, work->method);
    work->count = lead < 0 ? 1 : lead;
    PyObject *result;
    if (x->dims == ST_PY_MOST_DIMS && (is_given(weights) || is_list(where->dim) || st_py_has_times(x))) /* the result may have one more */
        result = Py_NewRef(Py_None);
    else
        result = is_given(weights) ? answer_with_weights(state, work, x, weights, where, lead) : answer(state, work, x, where, lead);
    st_py_array_release(x);
    return result;
}

/* The same for what the reader has declined, which may be a column that it has opened, or a masked array. */
static PyObject *answer_declined(st_py_state *state, st_py_job *work, PyObject *given, const st_py_table *column, const place *where,
                                 int64_t lead) {
    st_py_reduction reduction = {.keeps_axes = where->keeps, .lead = lead};
    if (column->dims == 1 && st_py_read_axes(where->dim, where->name, 1, &reduction.axes) < 0) return NULL;
    if (column->dims == 1) return st_py_column_quantiles(state, column, work, reduction, NULL);
    st_py_array x;
    const int found = st_py_masked_open(state, given, &x);
    if (found <= 0) return found < 0 ? NULL : Py_NewRef(Py_None);
    work->nan = ST_QUANTILE_NAN_OMITTED;
    return st_py_mask_nan(answer_quantiles(state, work, &x, NULL, where, lead));
}

enum { X, Q, DIM, METHOD, KEEPDIM, NAN_USE, DEVICE, AXIS, KEEPDIMS, WEIGHTS, LENGTHS, OFFSETS, BY, COUNT };
static const st_py_signature quantile_signature = {
    .function = "quantile",
    .positional = 3,
    .required = 2,
    .count = COUNT,
    .names = {ST_PY_NAME_x, ST_PY_NAME_q, ST_PY_NAME_dim, ST_PY_NAME_method, ST_PY_NAME_keepdim, ST_PY_NAME_nan, ST_PY_NAME_device,
              ST_PY_NAME_axis, ST_PY_NAME_keepdims, ST_PY_NAME_weights, ST_PY_NAME_lengths, ST_PY_NAME_offsets, ST_PY_NAME_by}};

/* Calls a function in Python with the resolved arguments of quantile. module_name NULL: it is handed over to the adapter. */
static PyObject *pass_on(const st_py_state *state, const char *module_name, const char *function, PyObject *const *values) {
    PyObject *words = PyDict_New(), *arguments = words == NULL ? NULL : PyTuple_Pack(2, values[X], values[Q]), *result = NULL;
    int failed = arguments == NULL;
    for (int i = DIM; i < COUNT && !failed; i++)
        failed = values[i] != NULL && PyDict_SetItem(words, state->names[quantile_signature.names[i]], values[i]) < 0;
    if (!failed)
        result = module_name == NULL ? st_py_hand_over(function, arguments, words) : st_py_call_in(module_name, function, arguments, words);
    Py_XDECREF(arguments);
    Py_XDECREF(words);
    return result;
}

static PyObject *quantile(PyObject *module, PyObject *const *values) {
    st_py_state *state = st_py_state_of(module);
    PyObject *given = values[X], *result = NULL;
    const int has_keys = is_given(values[BY]), has_weights = is_given(values[WEIGHTS]), has_lengths = is_given(values[LENGTHS]);
    const int names_device = is_given(values[DEVICE]) && values[DEVICE] != ST_PY_INTERNED(state, auto);
    const int has_rare_options = has_weights || has_lengths || names_device || values[METHOD] == Py_None;
    const st_py_labels labels = {.x = given, .by = values[BY], .q = values[Q], .dim = values[DIM], .axis = values[AXIS]};
    if (is_given(values[OFFSETS]) || (has_keys && has_rare_options))
        return st_py_with_labels(state, pass_on(state, NULL, "grouped_quantile", values), labels);
    place where = {.dim = values[DIM], .axis = values[AXIS], .keepdim = values[KEEPDIM], .keepdims = values[KEEPDIMS]};
    st_py_job work = {.compute = st_py_compute_quantiles};
    double one = 0, *q = NULL;
    int64_t lead = -1;
    const int is_wider = has_weights || has_lengths || is_list(where.dim) || is_list(where.axis);
    if (!is_wider && !has_keys && st_py_is_tensor(state, given)) return pass_on(state, ST_PY_TENSOR_SELECTION, "_quantile", values);
    if (read_place(&where) < 0 || read_options(state, values[METHOD], values[NAN_USE], values[DEVICE], &work) < 0) return NULL;
    if (has_weights && values[METHOD] == NULL) work.method = ST_QUANTILE_INVERTED_CDF;
    if ((PyFloat_CheckExact(values[Q]) ? read_one(values[Q], &one) : st_py_read_quantiles(values[Q], &q, &lead)) != 0) {
        free(q);
        const int is_traced = !has_keys && st_py_forget_error_if(PyExc_TypeError, "is_traced_array", values[Q]);
        return is_traced ? pass_on(state, NULL, "quantile", values) : NULL;
    }
    work.q = q != NULL ? q : &one;
    st_py_array x;
    if (has_lengths || (has_keys && where.keeps)) {
        result = Py_NewRef(Py_None);
    } else if (has_keys) {
        result = st_py_reduce_by_key(module, given, where.dim, values[BY], &work, lead);
    } else if (!is_wider && st_py_torch_open_on_gpu(state, given, &x)) {
        result = answer_on_gpu(state, &work, &x, &where, lead);
    } else if (st_py_is_declined(result = st_py_frame_quantiles(state, given, is_wider || where.keeps ? NULL : where.dim, &work, lead))) {
        result = NULL;
        st_py_table column = {.blocks = NULL};
        const int found = (is_wider ? st_py_common_open : st_py_input_open)(state, given, "x", quantile_reading(&work, is_wider, &column), &x);
        if (found == 1) result = answer_quantiles(state, &work, &x, values[WEIGHTS], &where, lead);
        else if (found == 0) result = has_weights ? Py_NewRef(Py_None) : answer_declined(state, &work, given, &column, &where, lead);
        st_py_table_close(&column);
        const int is_open = found < 0 && x.is_on_gpu && !is_wider ? st_py_gpu_open_refused(given, "x", &x) : -1;
        if (is_open == 1) result = answer_on_gpu(state, &work, &x, &where, lead);
        if (is_open == 0) result = pass_on(state, ST_PY_GPU_MANY_AXES, "quantile", values);
    }
    free(q);
    if (st_py_is_declined(result)) result = pass_on(state, NULL, has_keys ? "grouped_quantile" : "quantile", values);
    return has_keys ? st_py_with_labels(state, result, labels) : result;
}

static PyObject *resolve_and_answer(PyObject *module, PyObject **values) {
    if (values[DIM] == Py_Ellipsis) values[DIM] = NULL;
    const int lacks_dim = values[DIM] == NULL && !st_py_is_explicit(values[AXIS]) && !is_given(values[BY]) && !is_given(values[OFFSETS]);
    values[X] = st_py_apply_defaults(st_py_state_of(module), values[X], ST_PY_STATISTIC, lacks_dim, &values[NAN_USE]);
    PyObject *result = values[X] == NULL ? NULL : quantile(module, values);
    Py_XDECREF(values[X]);
    return result;
}

PyObject *st_py_quantile(PyObject *module, PyObject *const *arguments, Py_ssize_t count, PyObject *keywords) {
    const st_py_state *state = st_py_state_of(module);
    PyObject *values[COUNT];
    if (st_py_read_arguments(state, &quantile_signature, arguments, count, keywords, values) == 0)
        return resolve_and_answer(module, values);
    if (count == 0 || !st_py_is_tensor(state, arguments[0])) return st_py_explain_keywords("quantile", keywords);
    PyErr_Clear(); /* the arguments may be those of torch.quantile */
    return st_py_forward(ST_PY_TENSOR_SELECTION, "_torch_quantile", arguments, count, keywords);
}

PyObject *st_py_plain_median(PyObject *module, PyObject *const *arguments, Py_ssize_t count) {
    if (count != COUNT) return PyErr_Format(PyExc_TypeError, "plain_median() takes %d arguments, %zd were given", COUNT, count);
    if (st_py_is_tensor(st_py_state_of(module), arguments[X])) Py_RETURN_NONE;
    PyObject *values[COUNT];
    memcpy((void *)values, (const void *)arguments, sizeof values);
    if (values[METHOD] == Py_None) values[METHOD] = NULL; /* with weights, the default of quantile is a lower median too */
    const int lacks_method = values[METHOD] == NULL && !is_given(values[WEIGHTS]);
    if (lacks_method && st_py_median_method(st_py_state_of(module), values[X], &values[METHOD]) < 0) return NULL;
    return resolve_and_answer(module, values);
}

PyObject *st_py_quantile_places(PyObject *module, PyObject *arguments) {
    PyObject *quantiles, *word, *length, *result = NULL;
    double *q = NULL;
    int64_t lead, n;
    int32_t method;
    (void)module;
    if (!PyArg_ParseTuple(arguments, "OOO:quantile_places", &quantiles, &word, &length)) return NULL;
    if (st_py_read_method(word, &method) < 0 || st_py_read_integer(length, "length", &n) < 0) return NULL;
    if (n < 1) return PyErr_Format(PyExc_ValueError, "length: %lld elements have no quantiles", (long long)n);
    if (st_py_read_quantiles(quantiles, &q, &lead) == 0) result = PyList_New(lead < 0 ? 1 : (Py_ssize_t)lead);
    for (Py_ssize_t i = 0; result != NULL && i < (lead < 0 ? 1 : lead); i++) {
        int64_t below, above;
        double way;
        st_quantile_place(method, q[i], n, &below, &above, &way); /* all were checked */
        PyObject *one = Py_BuildValue("LLd", (long long)below, (long long)above, way);
        if (one == NULL || PyList_SetItem(result, i, one) < 0) Py_CLEAR(result);
    }
    free(q);
    return result;
}

/* Releases x. */
static PyObject *answer_robust(st_py_state *state, st_robust_request *request, double scale, const char *device, st_py_array *x,
                               const place *where) {
    st_py_job work = {.compute = st_py_compute_robust, .robust = request, .scale = scale, .device = device, .count = 1, .dtype = x->dtype};
    work.result = st_py_is_float(x->dtype) ? x->dtype : ST_F64;
    if (request->rounds_integers == ST_PY_ROUNDS_IF_SMALL) request->rounds_integers = st_py_has_times(x) ? 0 : st_py_has_small_integers(state, x);
    PyObject *result = request->rounds_integers < 0 ? NULL : answer(state, &work, x, where, -1);
    st_py_array_release(x);
    return result;
}

/* The arguments of trimmed_mean, borrowed: NULL where one was not given. */
typedef struct trimming {
    PyObject *x, *cut, *nan, *device, *by;
    place where;
} trimming;

/* The same as pass_on, with the resolved arguments of trimmed_mean. */
static PyObject *pass_on_trimming(const trimming *asked, int is_tensor) {
    const place *where = &asked->where;
    PyObject *const values[] = {where->dim, where->keepdim, asked->nan, asked->device, where->axis, where->keepdims, asked->by};
    static const char *const names[] = {"dim", "keepdim", "nan", "device", "axis", "keepdims", "by"};
    PyObject *words = PyDict_New(), *arguments = words == NULL ? NULL : PyTuple_Pack(2, asked->x, asked->cut), *result = NULL;
    int failed = arguments == NULL;
    for (size_t i = 0; i < sizeof names / sizeof *names && !failed; i++)
        failed = values[i] != NULL && PyDict_SetItemString(words, names[i], values[i]) < 0;
    if (!failed)
        result = is_tensor ? st_py_call_for_tensors("_trimmed_mean", arguments, words) : st_py_hand_over("trimmed_mean", arguments, words);
    Py_XDECREF(arguments);
    Py_XDECREF(words);
    return result;
}

static PyObject *trimmed_mean(PyObject *module, const trimming *asked) {
    st_py_state *state = st_py_state_of(module);
    PyObject *given = asked->x, *by = asked->by;
    const char *device = NULL;
    place where = asked->where;
    st_py_array x;
    st_robust_request request;
    st_robust_request_init(&request, ST_ROBUST_TRIMMED_MEAN, 0, 0);
    if (!is_given(by) && st_py_is_tensor(state, given)) return pass_on_trimming(asked, 1);
    PyObject *fraction = read_place(&where) < 0 ? NULL : without_unit(asked->cut, "proportiontocut");
    const int is_read = fraction != NULL && st_py_read_number(fraction, "proportiontocut", &request.proportion) == 0;
    Py_XDECREF(fraction);
    if (!is_read) return NULL;
    if (!(request.proportion >= 0 && request.proportion < 0.5))
        return PyErr_Format(PyExc_ValueError, "proportiontocut: the fraction cut from each end must be at least 0 and below 0.5");
    if (st_py_read_nan_use(asked->nan, &request.nan) < 0 || st_py_read_device(asked->device, &device) < 0) return NULL;
    const st_py_labels labels = {.x = given, .by = by, .dim = where.dim};
    if (is_given(by) && !where.keeps && device == NULL) {
        PyObject *result = st_py_reduce_by_key(module, given, where.dim, by, &(st_py_job){.robust = &request, .scale = 1}, -1);
        if (!st_py_is_declined(result)) return st_py_with_labels(state, result, labels);
    }
    const int found = is_given(by) ? 0 : st_py_input_open(state, given, "x", (st_py_reading){.takes_times = 1}, &x);
    if (found <= 0) return found == 0 ? st_py_with_labels(state, pass_on_trimming(asked, 0), labels) : NULL;
    int32_t axis;
    if (is_list(where.dim) && st_py_read_axis(where.dim, where.name, x.dims, &axis) < 0) { /* as for tensors, it takes one axis or all */
        st_py_array_release(&x);
        return NULL;
    }
    return answer_robust(state, &request, 1, device, &x, &where);
}

PyObject *st_py_trimmed_mean(PyObject *module, PyObject *arguments, PyObject *words) {
    static char *names[] = {"x", "proportiontocut", "dim", "keepdim", "nan", "device", "axis", "keepdims", "by", NULL};
    trimming asked = {.x = NULL};
    place *where = &asked.where;
    if (!PyArg_ParseTupleAndKeywords(arguments, words, "OO|O$OOOOOO:trimmed_mean", names, &asked.x, &asked.cut, &where->dim,
                                     &where->keepdim, &asked.nan, &asked.device, &where->axis, &where->keepdims, &asked.by))
        return st_py_explain_keywords("trimmed_mean", words);
    if (where->dim == Py_Ellipsis) where->dim = NULL;
    const int lacks_dim = where->dim == NULL && !st_py_is_explicit(where->axis) && !is_given(asked.by);
    asked.x = st_py_apply_defaults(st_py_state_of(module), asked.x, ST_PY_STATISTIC, lacks_dim, &asked.nan);
    PyObject *result = asked.x == NULL ? NULL : trimmed_mean(module, &asked);
    Py_XDECREF(asked.x);
    return result;
}

PyObject *st_py_robust_statistic(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *given, *statistic, *by = NULL;
    place where = {.name = "dim"};
    st_py_array x;
    st_robust_request request;
    double scale;
    if (!PyArg_ParseTuple(arguments, "OO!O|spO:robust_statistic", &given, &PyTuple_Type, &statistic, &where.dim, &where.name, &where.keeps, &by) ||
        st_py_read_statistic(statistic, &request, &scale) < 0)
        return NULL;
    if (is_given(by) && where.keeps) Py_RETURN_NONE;
    if (is_given(by)) return st_py_reduce_by_key(module, given, where.dim, by, &(st_py_job){.robust = &request, .scale = scale}, -1);
    int found = st_py_common_open(state, given, "x", (st_py_reading){.takes_times = 1, .takes_tensors = 1}, &x);
    if (found == 1) return answer_robust(state, &request, scale, "cpu", &x, &where);
    if (found == 0) found = st_py_masked_open(state, given, &x);
    if (found <= 0) return found < 0 ? NULL : Py_NewRef(Py_None);
    request.nan = ST_QUANTILE_NAN_OMITTED;
    return st_py_mask_nan(answer_robust(state, &request, scale, "cpu", &x, &where));
}
