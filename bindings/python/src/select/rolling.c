/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rolling.c - rolling statistics along an axis of any array. The input is read in place, with one library call per matrix of rows. */
#include "select/rolling.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "arrays/adapter.h"
#include "arrays/numpy_arrays.h"
#include "arrays/outcomes.h"
#include "common/arguments.h"
#include "common/callbacks.h"
#include "common/failing.h"
#include "common/signals.h"
#include "select/key_columns.h"
#include "select/statistics.h"
#include "spiraltorch/times.h"

enum { QUANTILES, MAD, RANK, TIME_QUANTILES };

static const char *const closed_words[] = {"right", "left", "both", "neither", NULL}; /* as ST_CLOSED_* */

/* What to compute for each window. */
struct statistic {
    int32_t kind;
    int32_t method; /* ST_QUANTILE_*, or ST_TIES_* for ranks */
    double *q;
    int64_t lead; /* the number of quantiles if they are an axis of the result, else -1 */
    double scale;
    int descending, as_fraction, rounds_as_pandas;
};

static st_dtype result_dtype(const struct statistic *statistic, st_dtype dtype) {
    if (statistic->kind == TIME_QUANTILES) return ST_I64;
    return statistic->kind == RANK ? ST_F64 : st_quantile_dtype(dtype, statistic->kind == MAD ? ST_QUANTILE_LINEAR : statistic->method);
}

static st_status compute_matrix(st_context *engine, const st_moving_request *request, const struct statistic *statistic, const void *input,
                                void *values) {
    const int64_t count = statistic->lead < 0 ? 1 : statistic->lead;
    switch (statistic->kind) {
        case TIME_QUANTILES: return st_moving_time_quantiles(engine, request, input, statistic->method, statistic->q, count, values);
        case MAD: return st_moving_mads(engine, request, input, statistic->scale, values);
        case RANK: return st_moving_ranks(engine, request, input, statistic->method, statistic->descending, statistic->as_fraction, values);
        default:
            return st_moving_quantiles(engine, request, input, statistic->method + (statistic->rounds_as_pandas ? ST_PANDAS_ROUNDING : 0),
                                       statistic->q, count, values);
    }
}

/* The longest batch axis becomes the rows of a call, and the others are looped over. Does not need the GIL. */
static st_status compute(st_context *engine, st_moving_request request, const struct statistic *statistic, const st_py_rows *rows,
                         const int64_t *value_strides, char *values) {
    static const int64_t zeros[ST_PY_MOST_DIMS];
    const int64_t size = st_dtype_size(request.dtype), result_size = st_dtype_size(result_dtype(statistic, request.dtype));
    int64_t at[ST_PY_MOST_DIMS] = {0}, offsets[ST_PY_OPERANDS] = {0}, due = 0;
    st_py_walk walk;
    st_py_walk_of(rows, value_strides, zeros, &walk);
    int32_t inner = -1;
    for (int32_t i = 0; i < walk.dims; i++)
        if (inner < 0 || walk.shape[i] >= walk.shape[inner]) inner = i;
    if (inner >= 0) {
        request.rows = walk.shape[inner];
        request.row_stride = walk.strides[ST_PY_INPUT][inner];
        request.value_row_stride = walk.strides[ST_PY_VALUES][inner];
    }
    for (;;) {
        const char *input = rows->cols == 0 ? NULL : rows->data + offsets[ST_PY_INPUT] * size;
        st_status status = compute_matrix(engine, &request, statistic, input, values + offsets[ST_PY_VALUES] * result_size);
        if (status != ST_OK || !st_py_walk_next(&walk, inner, at, offsets)) return status;
        if ((status = st_py_go_on(&due)) != ST_OK) return status;
    }
}

/* Fills `values`, which has `shape` in C order for each quantile. */
static int run(st_py_state *state, st_moving_request request, const struct statistic *statistic, const st_py_array *x, int32_t axis,
               const int64_t *shape, char *values) {
    int64_t strides[ST_PY_MOST_DIMS];
    st_py_rows rows;
    st_status status = st_py_rows_open(x, axis, &rows); /* copies nothing for one axis */
    st_py_packed_strides(x->dims, shape, strides);
    request.dtype = x->dtype;
    request.cols = rows.cols;
    request.col_stride = rows.col_stride;
    request.windows = shape[axis];
    request.value_col_stride = strides[axis];
    request.value_stride = st_py_rows_count(&rows) * request.windows;
    if (request.value_stride == 0 || statistic->lead == 0) return 0;
    memmove(strides + axis, strides + axis + 1, (size_t)(x->dims - axis - 1) * sizeof *strides);
    st_py_context *context = st_py_context_enter_for(state, "cpu", st_py_rows_count(&rows), rows.cols);
    if (context == NULL) return -1;
    PyThreadState *thread = PyEval_SaveThread();
    if (status == ST_OK) status = compute(st_py_context_engine(context), request, statistic, &rows, strides, values);
    return st_py_end_call(state, context, thread, status);
}

static PyObject *answer(st_py_state *state, const st_moving_request *request, struct statistic *statistic, const st_py_array *x,
                        int32_t axis) {
    int64_t whole[ST_PY_MOST_DIMS + 1] = {statistic->lead}, *shape = whole + (statistic->lead >= 0);
    const int32_t dims = x->dims + (statistic->lead >= 0);
    st_py_outcome outcome = {.object = NULL};
    PyObject *result = NULL;
    if (dims > ST_PY_MOST_DIMS) return PyErr_Format(PyExc_ValueError, "q: the result would have more than 8 axes; give one at a time");
    if (st_py_has_times(x)) statistic->kind = TIME_QUANTILES;
    memcpy(shape, x->shape, (size_t)x->dims * sizeof *shape);
    if (request->window == 0 && request->float_times == NULL) shape[axis] = request->windows;
    if (st_py_outcome_make(state, x, result_dtype(statistic, x->dtype), dims, whole, &outcome) == 0 &&
        st_py_array_check_same(state, x, "x") == 0 && run(state, *request, statistic, x, axis, shape, outcome.array.data) == 0)
        result = st_py_outcome_finish(state, x, &outcome);
    st_py_outcome_drop(&outcome);
    return result;
}

static int read_moving_axis(PyObject *dim, const char *name, const st_py_array *x, int32_t *axis) {
    if (x->dims > 0) return st_py_read_axis(dim, name, x->dims, axis);
    PyErr_SetString(PyExc_ValueError, "x: has no axis to move a window along");
    return -1;
}

/* Returns as st_py_input_open does. */
static int open_values(st_py_state *state, PyObject *given, const struct statistic *statistic, st_py_array *x) {
    const st_py_reading how = {.takes_times = statistic->kind == QUANTILES, .keeps_integers = statistic->kind == MAD};
    return st_py_input_open(state, given, "x", how, x);
}

/* ---- Common containers and windows. The steps of a call return 1, -1, or 0 if _select/rolling.py must take over. ---- */

static int read_window(PyObject *window, PyObject *min_count, st_moving_request *request) {
    if (st_py_read_integer(window, "window", &request->window) < 0) return -1;
    request->min_count = request->window;
    if (min_count != Py_None && st_py_read_integer(min_count, "min_count", &request->min_count) < 0) return -1;
    if (request->window < 1)
        PyErr_Format(PyExc_ValueError, "window: must be at least 1, got %S", window);
    else if (request->min_count < 0 || request->min_count > request->window)
        PyErr_Format(PyExc_ValueError, "min_count: must be between 0 and the window, %S, got %S", window, min_count);
    return PyErr_Occurred() ? -1 : 0;
}

/* Returns whether `window` is a number, which Python need not interpret. */
static int is_number(PyObject *window) {
    if (PyLong_Check(window) || PyFloat_Check(window)) return 1;
    PyObject *integer = PyNumber_Index(window); /* numpy.timedelta64 has the method, but fails */
    if (integer == NULL) PyErr_Clear();
    Py_XDECREF(integer);
    return integer != NULL;
}

/* The arguments of st_py_roll. rolling_quantile has q in place of the statistic, a method and nan. */
enum { X, STATISTIC, WINDOW, DIM, AXIS, MIN_COUNT, MIN_PERIODS, CENTER, CLOSED, ROW_TIMES, BY, METHOD, NAN_USE, ARGUMENTS };

typedef struct rolling_call {
    PyObject *given[ARGUMENTS]; /* borrowed; NULL if not given */
    const char *axis_name;
    struct statistic statistic;
    st_moving_request request;
    st_py_array x, times;
    PyObject *keyed; /* (values, codes, number of groups), or NULL */
} rolling_call;

static int is_given(PyObject *value) { return value != NULL && value != Py_None; }

/* Leaves an invalid argument to Python, which words the error. Other exceptions, such as Ctrl-C, stay. */
static int decline_invalid(void) {
    if (!PyErr_ExceptionMatches(PyExc_TypeError) && !PyErr_ExceptionMatches(PyExc_ValueError)) return -1;
    PyErr_Clear();
    return 0;
}

/* Reads the arguments that do not depend on an array. */
static int read_options(rolling_call *call) {
    PyObject **given = call->given, *min_count = Py_None;
    st_moving_request *request = &call->request;
    st_moving_request_init(request, 1, 0, 1);
    call->axis_name = "dim";
    if (is_given(given[MIN_COUNT]) && is_given(given[MIN_PERIODS])) return 0;
    if (is_given(given[MIN_COUNT])) min_count = given[MIN_COUNT];
    if (is_given(given[MIN_PERIODS])) min_count = given[MIN_PERIODS];
    if (st_py_read_flag(given[CENTER], 0, &request->center) < 0) return -1;
    if (is_given(given[ROW_TIMES])) {
        if (min_count != Py_None && st_py_read_integer(min_count, "min_count", &request->min_count) < 0) return -1;
        if (request->min_count < 0) return 0;
    } else {
        if (!is_number(given[WINDOW])) return 0;
        if (read_window(given[WINDOW], min_count, request) < 0) return -1;
    }
    if (given[METHOD] != NULL && st_py_read_method(given[METHOD], &call->statistic.method) < 0) return -1;
    if (st_py_read_word(given[CLOSED], "closed", closed_words, &request->closed) < 0) return -1;
    return st_py_read_alias(&given[DIM], &call->axis_name, given[AXIS], "axis") < 0 ? -1 : 1;
}

static int read_groups(PyObject *module, rolling_call *call) {
    PyObject *name = ST_PY_INTERNED(st_py_state_of(module), read_keyed);
    call->keyed = PyObject_CallMethodObjArgs(module, name, call->given[X], call->given[BY], NULL);
    if (call->keyed == NULL) return decline_invalid();
    if (call->keyed == Py_None) return 0;
    call->request.groups = (const void *)st_py_ndarray_of(PyTuple_GetItem(call->keyed, 1)).data;
    call->request.group_count = PyLong_AsLongLong(PyTuple_GetItem(call->keyed, 2));
    return 1;
}

/* Whether int64 has NaT, or float64 has NaN, which may stand for a null. */
static int has_missing(const st_py_array *times) {
    const int64_t *ticks = (const void *)times->data;
    const double *floats = (const void *)times->data;
    int is_found = 0;
    for (int64_t i = 0; i < times->shape[0]; i++) is_found |= times->dtype == ST_F64 ? isnan(floats[i]) : ticks[i] == ST_NAT;
    return is_found;
}

/* Python compares the labels of a data frame, whose windows may move along either axis. */
static int are_times_aligned(st_py_state *state, PyObject *const *given) {
    PyObject *times = given[ROW_TIMES];
    if (Py_TYPE(times) == state->numpy.type || PyList_Check(times) || PyTuple_Check(times)) return 1;
    const int is_frame = st_py_is_frame(state, given[X]);
    if (is_frame != 0) return is_frame < 0 ? -1 : 0;
    const int status = st_py_are_aligned(state, given[X], times);
    return status == 1 && is_given(given[BY]) ? st_py_are_aligned(state, times, given[BY]) : status;
}

static int read_times(st_py_state *state, rolling_call *call) {
    PyObject **given = call->given;
    const st_py_array *times = &call->times;
    int found = are_times_aligned(state, given);
    if (found == 1) found = st_py_common_open(state, given[ROW_TIMES], "times", (st_py_reading){.takes_times = 1}, &call->times);
    if (found != 1) return found < 0 ? decline_invalid() : 0;
    const int is_vector = times->library == ST_PY_NUMPY && times->dims == 1 && times->strides[0] == 1;
    if (!is_vector || (times->dtype != ST_I64 && times->dtype != ST_F64) || has_missing(times)) return 0;
    PyObject *const arguments[] = {given[WINDOW], times->held};
    PyObject *length = st_py_forward("spiraltorch._select.time_windows", "plain_length", arguments, 2, NULL);
    if (length == NULL) return decline_invalid();
    if (st_py_is_declined(length)) return 0;
    if (times->dtype == ST_F64) {
        st_moving_request_set_float_times(&call->request, (const void *)times->data, PyFloat_AsDouble(length));
    } else {
        call->request.times = (const void *)times->data;
        call->request.window = PyLong_AsLongLong(length);
    }
    Py_DECREF(length);
    return PyErr_Occurred() ? -1 : 1;
}

static int open_arrays(PyObject *module, rolling_call *call, int32_t *axis) {
    st_py_state *state = st_py_state_of(module);
    PyObject **given = call->given;
    const int has_times = is_given(given[ROW_TIMES]);
    int found = has_times ? read_times(state, call) : 1;
    if (found == 1 && is_given(given[BY])) found = read_groups(module, call);
    if (found == 1) found = open_values(state, call->keyed ? PyTuple_GetItem(call->keyed, 0) : given[X], &call->statistic, &call->x);
    /* A data frame has no default axis, and only Python knows whether this is one. */
    if (found == 1 && given[DIM] == NULL && call->x.dims == 2) found = st_py_is_plain(state, given[X]);
    if (found != 1) return found < 0 && has_times ? decline_invalid() : found;
    if (read_moving_axis(given[DIM], call->axis_name, &call->x, axis) < 0) return -1;
    if (has_times && st_py_array_check_same(state, &call->times, "times") < 0) return -1;
    return !has_times || call->times.shape[0] == call->x.shape[*axis];
}

/* `found` is what the earlier steps gave. Closes the call, and returns its result, or None if Python must take over. */
static PyObject *finish_call(PyObject *module, rolling_call *call, int found) {
    int32_t axis = 0;
    if (found == 1) found = open_arrays(module, call, &axis);
    PyObject *result = found == 1 ? answer(st_py_state_of(module), &call->request, &call->statistic, &call->x, axis) : NULL;
    st_py_array_release(&call->x);
    st_py_array_release(&call->times);
    Py_XDECREF(call->keyed);
    free(call->statistic.q);
    return found == 0 ? Py_NewRef(Py_None) : result;
}

PyObject *st_py_rolling_quantile(PyObject *module, PyObject *const *arguments, Py_ssize_t count, PyObject *keywords) {
    static const st_py_signature signature = {.function = "rolling_quantile",
                                              .positional = 4,
                                              .required = 3,
                                              .count = ARGUMENTS,
                                              .names = {ST_PY_NAME_x, ST_PY_NAME_q, ST_PY_NAME_window, ST_PY_NAME_dim, ST_PY_NAME_axis,
                                                        ST_PY_NAME_min_count, ST_PY_NAME_min_periods, ST_PY_NAME_center, ST_PY_NAME_closed,
                                                        ST_PY_NAME_times, ST_PY_NAME_by, ST_PY_NAME_method, ST_PY_NAME_nan}};
    rolling_call call = {.statistic = {.kind = QUANTILES, .method = ST_QUANTILE_LINEAR}};
    PyObject **given = call.given;
    if (st_py_read_arguments(st_py_state_of(module), &signature, arguments, count, keywords, given) < 0)
        return st_py_explain_keywords("rolling_quantile", keywords);
    const int omits_nan = given[NAN_USE] == NULL || strcmp(st_py_word_text(given[NAN_USE]), "omit") == 0;
    int found = omits_nan ? read_options(&call) : 0; /* Python words the error */
    if (found == 1 && st_py_read_quantiles(given[STATISTIC], &call.statistic.q, &call.statistic.lead) < 0) found = -1;
    if (found < 0 && (is_given(given[ROW_TIMES]) || is_given(given[BY]) || is_given(given[MIN_PERIODS]))) found = decline_invalid();
    PyObject *result = finish_call(module, &call, found);
    return st_py_is_declined(result) ? st_py_hand_over_vector("rolling_quantile", arguments, count, keywords) : result;
}

/* ---- The engine of _select/rolling.py ---- */

/* Reads ("quantiles", q, method[, rounds_as_pandas]), ("mad", scale) or ("rank", method, descending, as_fraction). */
static int read_statistic(PyObject *given, struct statistic *statistic) {
    static const char *const kinds[] = {"quantiles", "mad", "rank", NULL}, *const ties[] = {"average", "min", "max", NULL};
    PyObject *kind = PyTuple_GetItem(given, 0), *q, *method;
    *statistic = (struct statistic){.lead = -1};
    if (kind == NULL || st_py_read_word(kind, "statistic", kinds, &statistic->kind) < 0) return -1;
    if (statistic->kind == MAD) return PyArg_ParseTuple(given, "Od", &kind, &statistic->scale) ? 0 : -1;
    if (statistic->kind == RANK)
        return PyArg_ParseTuple(given, "OOpp", &kind, &method, &statistic->descending, &statistic->as_fraction)
                   ? st_py_read_word(method, "method", ties, &statistic->method)
                   : -1;
    if (!PyArg_ParseTuple(given, "OOO|p", &kind, &q, &method, &statistic->rounds_as_pandas) ||
        st_py_read_method(method, &statistic->method) < 0)
        return -1;
    return st_py_read_quantiles(q, &statistic->q, &statistic->lead);
}

PyObject *st_py_roll(PyObject *module, PyObject *const *arguments, Py_ssize_t count) {
    if (count != METHOD || !PyTuple_Check(arguments[DIM]))
        return PyErr_Format(PyExc_TypeError, "roll() takes %d arguments, with a tuple for dim", METHOD);
    rolling_call call = {.keyed = NULL};
    for (Py_ssize_t i = 0; i < count; i++) call.given[i] = arguments[i];
    call.given[DIM] = PyTuple_Size(arguments[DIM]) > 0 ? PyTuple_GetItem(arguments[DIM], 0) : NULL;
    const int found = read_statistic(arguments[STATISTIC], &call.statistic) < 0 ? -1 : read_options(&call);
    return finish_call(module, &call, found < 0 ? decline_invalid() : found);
}

enum { TIMES, GROUPS, STARTS, ENDS, BUFFERS };

/* Points the request to the buffers that were given. float_window is 0 unless the times are doubles. */
static int use_buffers(const Py_buffer *buffers, double float_window, int64_t cols, st_moving_request *request) {
    request->times = buffers[TIMES].buf;
    request->groups = buffers[GROUPS].buf;
    request->starts = buffers[STARTS].buf;
    request->ends = buffers[ENDS].buf;
    request->windows = buffers[STARTS].len / (Py_ssize_t)sizeof(int64_t);
    if (float_window != 0) st_moving_request_set_float_times(request, buffers[TIMES].buf, float_window);
    if ((buffers[TIMES].buf == NULL || buffers[TIMES].len / (Py_ssize_t)sizeof(int64_t) == cols) &&
        (request->groups == NULL || buffers[GROUPS].len / (Py_ssize_t)sizeof(int32_t) == cols) && buffers[ENDS].len == buffers[STARTS].len)
        return 0;
    PyErr_SetString(PyExc_ValueError, "times and groups need one entry per element, and ends one per start");
    return -1;
}

PyObject *st_py_moving(PyObject *module, PyObject *arguments, PyObject *words) {
    static char *names[] = {"x",      "dim",         "statistic", "min_count", "window",   "center",       "closed", "times",
                            "groups", "group_count", "starts",    "ends",      "dim_name", "float_window", NULL};
    st_py_state *state = st_py_state_of(module);
    PyObject *given, *dim, *described, *closed = NULL, *result = NULL;
    const char *dim_name = "dim";
    Py_buffer buffers[BUFFERS] = {{.buf = NULL}};
    long long min_count, window = 0, group_count = 0;
    double float_window = 0;
    int center = 0;
    if (!PyArg_ParseTupleAndKeywords(arguments, words, "OOO!L|$LpOz*z*Lz*z*sd:moving", names, &given, &dim, &PyTuple_Type, &described,
                                     &min_count, &window, &center, &closed, &buffers[TIMES], &buffers[GROUPS], &group_count,
                                     &buffers[STARTS], &buffers[ENDS], &dim_name, &float_window))
        return NULL;
    struct statistic statistic;
    st_moving_request request;
    st_py_array x;
    int32_t axis;
    st_moving_request_init(&request, 1, 0, window);
    request.min_count = min_count;
    request.center = center;
    request.group_count = group_count;
    int found = -1;
    if (read_statistic(described, &statistic) == 0 && st_py_read_word(closed, "closed", closed_words, &request.closed) == 0)
        found = open_values(state, given, &statistic, &x);
    if (found == 0) PyErr_Format(PyExc_ValueError, "x: expected an array of at most %d axes", ST_PY_MOST_DIMS);
    if (found == 1) {
        if (read_moving_axis(dim, dim_name, &x, &axis) == 0 && use_buffers(buffers, float_window, x.shape[axis], &request) == 0)
            result = answer(state, &request, &statistic, &x, axis);
        st_py_array_release(&x);
    }
    free(statistic.q);
    for (int i = 0; i < BUFFERS; i++) PyBuffer_Release(&buffers[i]);
    return result;
}
