/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* ranking.c - topk, top_k, midk, bottomk, their 2-D forms and rank_window: from arguments to a selection, and to a TopK. */
#include "select/ranking.h"

#include <stdlib.h>
#include <string.h>

#include "common/callbacks.h"
#include "common/arguments.h"
#include "common/failing.h"
#include "select/column_calls.h"
#include "select/explain.h"
#include "arrays/adapter.h"
#include "arrays/gpu_arrays.h"
#include "arrays/lengths.h"
#include "select/gpu_call.h"
#include "select/grouped_labels.h"
#include "select/grouping.h"
#include "select/long_frames.h"
#include "arrays/order_marks.h"
#include "arrays/outcomes.h"
#include "select/omission.h"
#include "select/selecting.h"
#include "select/table_defaults.h"

/* A call's arguments, borrowed: NULL where one was not given. */
typedef struct question {
    int32_t kind, descending, is_2d;
    int32_t is_explained; /* 1: what would run is asked for, and not its answer */
    const char *axis_name;
    PyObject *x, *dim, *k, *lo, *hi, *sorted, *nan, *lengths, *device, *out, *offsets, *by;
} question;

/* What a call holds while it lasts. */
typedef struct call {
    st_py_array x;
    st_py_rows rows;
    int32_t axis;
    int64_t *lengths;
    st_py_outcome values, indices;
    st_py_selection selection;
    int omits_nan;
} call;

static int find_axis(const question *asked, call *made) {
    const int32_t dims = made->x.dims;
    if (asked->is_2d && dims != 2) {
        PyErr_Format(PyExc_ValueError, "x: has %d axes; this function takes 2, rows and columns", dims);
        return -1;
    }
    made->axis = ST_PY_FLAT;
    return asked->dim == Py_None ? 0 : st_py_read_axis(asked->dim, asked->axis_name, dims, &made->axis);
}

/* The number of a rank, in [0, most]. `height` is the number of rows if they are a matrix's, and else 0. */
static int read_rank(PyObject *value, const char *name, int64_t most, int64_t height, int64_t *number) {
    if (st_py_read_integer(value, name, number) < 0) return -1;
    if (*number >= 0 && *number <= most) return 0;
    PyErr_Format(PyExc_ValueError, "%s: %lld is not in 0 to %lld, the elements that are ranked%s", name, (long long)*number, (long long)most,
                 *number > 0 && *number <= height ? "; dim=0 ranks each column instead of each row" : "");
    return -1;
}

static int read_ranks(const question *asked, const call *made, st_rank_request *request) {
    const int64_t cols = made->rows.cols, height = made->x.dims == 2 && made->axis == 1 && !asked->is_2d ? made->x.shape[0] : 0;
    if (asked->kind != ST_WINDOW) return read_rank(asked->k, "k", cols, height, &request->k);
    request->descending = asked->descending;
    if (read_rank(asked->lo, "lo", cols, height, &request->lo) < 0 || read_rank(asked->hi, "hi", cols, height, &request->hi) < 0)
        return -1;
    if (request->lo <= request->hi) return 0;
    PyErr_Format(PyExc_ValueError, "hi: %lld is less than lo, %lld", (long long)request->hi, (long long)request->lo);
    return -1;
}

static int read_nan(const question *asked, int32_t *rule, int *omits_nan) {
    *omits_nan = 0;
    if (asked->nan == NULL) return 0;
    if (asked->kind == ST_TOPK || asked->kind == ST_BOTTOMK) return st_py_read_nan_choice(asked->nan, rule, omits_nan);
    if (strcmp(st_py_word_text(asked->nan), "omit") != 0) return st_py_read_word(asked->nan, "nan", st_py_nan_words, rule);
    PyErr_SetString(PyExc_ValueError, "nan: 'omit' is not one of greatest, least, last, error; drop the missing values first");
    return -1;
}

static int read_options(const question *asked, st_py_selection *selection, int *omits_nan) {
    int is_sorted;
    if (st_py_read_flag(asked->sorted, 1, &is_sorted) < 0) return -1;
    selection->request.order = is_sorted ? ST_SORTED : ST_UNSORTED;
    if (read_nan(asked, &selection->request.nan_rule, omits_nan) < 0) return -1;
    return st_py_read_device(asked->device, &selection->device);
}

/* One of the pair. None means that it is not wanted. */
static int take_outcome(st_py_state *state, const question *asked, const call *made, int which, int32_t dims, const int64_t *shape,
                        st_py_outcome *outcome) {
    const char *name = which == 0 ? "out[0]" : "out[1]";
    PyObject *given = PySequence_GetItem(asked->out, which);
    int failed = given == NULL;
    if (!failed && given != Py_None)
        failed = st_py_outcome_take(state, &made->x, given, name, which == 0 ? made->x.dtype : ST_I64, dims, shape, outcome) < 0 ||
                 st_py_check_apart(&outcome->array, name, &made->x, "x") < 0;
    Py_XDECREF(given);
    return failed ? -1 : 0;
}

static int take_outcomes(st_py_state *state, const question *asked, call *made, int32_t dims, const int64_t *shape) {
    const Py_ssize_t count = PySequence_Check(asked->out) ? PySequence_Size(asked->out) : 0;
    if (count < 0 && !PyErr_ExceptionMatches(PyExc_TypeError)) return -1;
    if (count == 2 && (take_outcome(state, asked, made, 0, dims, shape, &made->values) < 0 ||
                       take_outcome(state, asked, made, 1, dims, shape, &made->indices) < 0))
        return -1;
    if (made->values.object == NULL && made->indices.object == NULL) {
        PyErr_Clear();
        PyErr_SetString(PyExc_TypeError, "out: expected a pair of arrays, values and indices, of which one may be None");
        return -1;
    }
    if (made->indices.object == NULL) return 0;
    if (made->values.object != NULL && st_py_check_apart(&made->indices.array, "out[1]", &made->values.array, "out[0]") < 0) return -1;
    made->selection.request.index_dtype = made->indices.array.dtype;
    if (made->indices.array.dtype == ST_I64 || made->rows.cols <= INT32_MAX) return 0;
    PyErr_SetString(PyExc_TypeError, "out[1]: int32 cannot hold the indices of so many elements; give int64");
    return -1;
}

static int open_outcomes(st_py_state *state, const question *asked, call *made) {
    int64_t shape[ST_PY_MOST_DIMS];
    const int32_t dims = made->axis == ST_PY_FLAT ? 1 : made->x.dims;
    memcpy(shape, made->x.shape, sizeof shape);
    shape[made->axis == ST_PY_FLAT ? 0 : made->axis] = st_py_selection_width(&made->selection);
    if (asked->out != NULL && asked->out != Py_None) {
        if (take_outcomes(state, asked, made, dims, shape) < 0) return -1;
        if (!made->omits_nan) return 0; /* which needs both arrays, even if the caller wants only one */
    }
    if (made->values.object == NULL && st_py_outcome_make(state, &made->x, made->x.dtype, dims, shape, &made->values) < 0) return -1;
    return made->indices.object != NULL ? 0 : st_py_outcome_make(state, &made->x, ST_I64, dims, shape, &made->indices);
}

static int prepare(st_py_state *state, const question *asked, call *made) {
    if (find_axis(asked, made) < 0) return -1;
    const st_status status = st_py_rows_open(&made->x, made->axis, &made->rows);
    if (st_py_check_status(state, status) < 0) return -1;
    st_py_selection_start(&made->selection, asked->kind, made->x.dtype, &made->rows);
    if (read_ranks(asked, made, &made->selection.request) < 0 || read_options(asked, &made->selection, &made->omits_nan) < 0) return -1;
    if (made->x.is_on_gpu) {
        if (made->omits_nan) return st_py_refuse_omission_on_gpu("x");
        if (st_py_gpu_check_device(&made->x, made->selection.device) < 0) return -1;
        return asked->is_explained ? 0 : open_outcomes(state, asked, made);
    }
    if (st_py_lengths_read(state, asked->lengths, &made->rows, &made->lengths) < 0) return -1;
    made->selection.lengths = made->lengths;
    if (open_outcomes(state, asked, made) < 0) return -1;
    if (made->values.object != NULL) st_py_target_of(&made->values, made->axis, &made->selection.values);
    if (made->indices.object != NULL) st_py_target_of(&made->indices, made->axis, &made->selection.indices);
    return 0;
}

static int is_callers(const st_py_outcome *outcome) { return outcome->object != NULL && outcome->is_callers; }

/* The last look at arrays before their memory is used: reading the arguments may have run code of the caller's. */
static int settle(const st_py_state *state, const call *made) {
    const st_py_array *values = &made->values.array, *indices = &made->indices.array;
    const int has_values = is_callers(&made->values), has_indices = is_callers(&made->indices);
    if ((has_values && st_py_torch_note_write(state, values) < 0) || (has_indices && st_py_torch_note_write(state, indices) < 0) ||
        (has_values && st_py_array_check_same(state, values, "out[0]") < 0) ||
        (has_indices && st_py_array_check_same(state, indices, "out[1]") < 0))
        return -1;
    return st_py_array_check_same(state, &made->x, "x");
}

static int run(st_py_state *state, const question *asked, const call *made) {
    if (!made->x.is_on_gpu) {
        if (st_py_select_released(state, &made->selection) < 0) return -1;
        if (made->omits_nan) st_py_omit_nan(&made->values.array, &made->indices.array, made->axis == ST_PY_FLAT ? 0 : made->axis, 0);
        return 0;
    }
    return st_py_gpu_select(state, &made->selection.request, &made->x, made->axis, asked->lengths,
                            made->values.object != NULL ? &made->values.array : NULL,
                            made->indices.object != NULL ? &made->indices.array : NULL);
}

static PyObject *finish(const st_py_state *state, const call *made, st_py_outcome *outcome, int has_out) {
    return has_out && !is_callers(outcome) ? Py_NewRef(Py_None) : st_py_outcome_finish(state, &made->x, outcome);
}

/* The same call as one of a function in Python. module_name NULL: it is handed over to the adapter. */
static PyObject *pass_on(const question *asked, const char *module_name, const char *function) {
    const char *axis_name = module_name == NULL && asked->axis_name != NULL ? asked->axis_name : "dim";
    const struct {
        const char *name;
        PyObject *value;
    } given[] = {{"k", asked->k}, {"lo", asked->lo}, {"hi", asked->hi}, {axis_name, asked->dim}, {"sorted", asked->sorted}, {"nan", asked->nan},
                 {"lengths", asked->lengths}, {"device", asked->device}, {"out", asked->out},
                 {"offsets", asked->offsets}, {"by", asked->by}};
    PyObject *words = PyDict_New(), *result = NULL;
    PyObject *arguments = words == NULL ? NULL : Py_BuildValue("(OsOi)", asked->x, st_kind_name(asked->kind),
                                                               asked->kind == ST_TOPK || asked->descending ? Py_True : Py_False,
                                                               asked->is_2d ? 2 : 0);
    int failed = arguments == NULL;
    for (size_t i = 0; i < sizeof given / sizeof given[0] && !failed; i++)
        failed = given[i].value != NULL && PyDict_SetItemString(words, given[i].name, given[i].value) < 0;
    if (!failed) result = module_name == NULL ? st_py_hand_over(function, arguments, words) : st_py_call_in(module_name, function, arguments, words);
    Py_XDECREF(arguments);
    Py_XDECREF(words);
    return result;
}

/* For a tensor that requires a gradient: which function passes it on. */
static PyObject *refuse_gradient(const question *asked) {
    static const char *const functions[] = {"topk", "midk", "topk", "rank_window"};
    PyErr_Clear();
    return PyErr_Format(PyExc_ValueError,
                        "x: requires a gradient, which this function does not propagate; use spiraltorch.torch.%s, or give "
                        "x.detach()",
                        functions[asked->kind - 1]);
}

static int is_absent(PyObject *argument) { return argument == NULL || argument == Py_None; }

/* Whether it is a plain top-k on the CPU, for which the library reads chunks and nulls in place. */
static int reads_chunks(const question *asked) {
    if (asked->kind != ST_TOPK && asked->kind != ST_BOTTOMK) return 0;
    if (asked->is_2d || asked->is_explained || !is_absent(asked->lengths) || !is_absent(asked->out)) return 0;
    if (is_absent(asked->device)) return 1;
    return PyUnicode_Check(asked->device) &&
           (PyUnicode_CompareWithASCIIString(asked->device, "cpu") == 0 || PyUnicode_CompareWithASCIIString(asked->device, "auto") == 0);
}

/* As st_py_input_open. The labels of lengths must match those of x. */
static int open_input(st_py_state *state, const question *asked, st_py_table *column, st_py_array *x) {
    if (st_py_torch_open_on_gpu(state, asked->x, x)) return 1;
    if (asked->is_explained) return st_py_array_import(state, asked->x, "x", 0, x) < 0 ? -1 : 1;
    const int is_plain = is_absent(asked->lengths) ? 1 : st_py_is_plain(state, asked->x);
    st_py_array_start(asked->x, x);
    const st_py_reading how = {.keeps_shards = 1, .column = reads_chunks(asked) ? column : NULL};
    if (is_plain != 1) return is_plain;
    const int found = st_py_input_open(state, asked->x, "x", how, x);
    if (found != 0 || how.column == NULL || column->dims == 1) return found;
    return st_py_table_of_times(state, asked->x, column) < 0 ? -1 : 0;
}

static int read_column_request(const question *asked, int64_t rows, st_py_selection *selection, int *omits_nan) {
    st_rank_request_init(&selection->request, asked->kind, 1, rows, 0);
    return read_rank(asked->k, "k", rows, 0, &selection->request.k) < 0 ? -1 : read_options(asked, selection, omits_nan);
}

static PyObject *answer_column(st_py_state *state, const question *asked, const st_py_table *column) {
    st_py_selection selection;
    int32_t axis;
    int omits_nan;
    if (asked->dim != Py_None && st_py_read_axis(asked->dim, asked->axis_name, 1, &axis) < 0) return NULL;
    if (read_column_request(asked, column->rows, &selection, &omits_nan) < 0) return NULL;
    return st_py_column_topk(state, column, selection.request, omits_nan, asked->x);
}

/* Returns None unless it is the top-k of each column of a long data frame. */
static PyObject *answer_frame(st_py_state *state, const question *asked) {
    if (is_absent(asked->dim) || Py_TYPE(asked->x) == state->numpy.type || !reads_chunks(asked)) Py_RETURN_NONE;
    st_py_table frame = {.blocks = NULL};
    st_py_selection selection;
    int omits_nan = 0;
    const int found = st_py_long_frame_open(state, asked->x, asked->dim, &frame);
    PyObject *result = found == 0 ? Py_NewRef(Py_None) : NULL;
    if (found == 1 && read_column_request(asked, frame.rows, &selection, &omits_nan) == 0)
        result = st_py_frame_topk(state, &frame, selection.request);
    st_py_table_close(&frame);
    return omits_nan ? st_py_padded(state, result, 0, 1) : result;
}

static PyObject *answer(PyObject *module, const question *asked) {
    st_py_state *state = st_py_state_of(module);
    call made;
    PyObject *result = NULL;
    if (st_py_is_tensor(state, asked->x)) {
        PyObject *answered = pass_on(asked, "spiraltorch._tensor.selection", asked->is_explained ? "_explain" : "_select");
        if (answered != Py_None) return answered;
        Py_DECREF(answered); /* a tensor that the CPU ranks is explained as an array */
    }
    if (!st_py_is_declined(result = answer_frame(state, asked))) return result;
    st_py_table column = {.blocks = NULL};
    const int found = open_input(state, asked, &column, &made.x), failed = found < 0, is_column = found == 0 && column.dims == 1;
    result = is_column ? answer_column(state, asked, &column) : NULL;
    st_py_table_close(&column);
    if (is_column) return result;
    if (found == 0) return pass_on(asked, NULL, "select");
    if (made.x.torch_view == ST_PY_WATCHED && !asked->is_explained) {
        if (failed) PyErr_Clear();
        else st_py_array_release(&made.x);
        return pass_on(asked, "spiraltorch.torch", "_pass_on"); /* an operator, which PyTorch sees: what it records is the selection itself */
    }
    if (made.x.torch_view == ST_PY_FOLLOWED) return refuse_gradient(asked);
    const int is_open = failed && made.x.is_on_gpu ? st_py_gpu_open_refused(asked->x, "x", &made.x) : found;
    if (is_open < 0) return NULL;
    if (is_open == 0) return pass_on(asked, ST_PY_GPU_MANY_AXES, asked->is_explained ? "explain" : "select");
    made.rows.gathered = NULL;
    made.lengths = NULL;
    made.values.object = made.indices.object = NULL;
    const int is_ready = prepare(state, asked, &made) == 0 && settle(state, &made) == 0;
    if (is_ready && asked->is_explained && made.x.is_on_gpu) {
        result = st_py_gpu_explain(state, &made.selection.request, &made.x, made.axis, asked->lengths != NULL && asked->lengths != Py_None);
    } else if (is_ready && asked->is_explained) {
        result = st_py_explain_selection(state, &made.selection, made.x.copy != NULL || made.rows.gathered != NULL);
    } else if (is_ready && run(state, asked, &made) == 0) {
        /* A copy that `view` made comes last: the other output may be a part of its source, whose write must be announced first. */
        const int first = is_callers(&made.values) && made.values.view_copy != NULL;
        st_py_outcome *const outcomes[] = {&made.values, &made.indices};
        PyObject *items[] = {NULL, NULL};
        items[first] = finish(state, &made, outcomes[first], !is_absent(asked->out));
        if (items[first] != NULL) items[!first] = finish(state, &made, outcomes[!first], !is_absent(asked->out));
        result = st_py_named_tuple(state->topk, 2, items);
    }
    st_py_outcome_drop(&made.indices);
    st_py_outcome_drop(&made.values);
    free(made.lengths);
    st_py_rows_close(&made.rows);
    st_py_array_release(&made.x);
    return result;
}

/* Returns None if the call must be handed over, which also words the errors for k. */
static PyObject *answer_by_key(PyObject *module, const question *asked) {
    st_py_selection selection;
    int overflows = 0, omits_nan;
    const long long k = PyLong_CheckExact(asked->k) ? PyLong_AsLongLongAndOverflow(asked->k, &overflows) : -1;
    if (k < 0 || k > INT32_MAX || asked->lengths != NULL || asked->device != NULL || asked->out != NULL) Py_RETURN_NONE;
    st_rank_request_init(&selection.request, asked->kind, 0, 0, k);
    selection.request.lo = 0;
    selection.request.hi = k;
    selection.request.descending = asked->kind == ST_TOPK;
    if (read_options(asked, &selection, &omits_nan) < 0) return NULL;
    PyObject *result = st_py_rank_by_key(module, asked->x, asked->dim, asked->by, &selection.request);
    if (result == NULL || result == Py_None) return result;
    const int32_t axis = is_absent(asked->dim) ? 0 : (int32_t)PyLong_AsLong(asked->dim); /* which the groups and the ranks have replaced */
    return st_py_padded(st_py_state_of(module), result, axis < 0 ? axis : axis + 1, omits_nan);
}

static PyObject *answer_groups(PyObject *module, const question *asked) {
    const int has_reader = asked->offsets == NULL && asked->kind != ST_WINDOW;
    PyObject *result = has_reader ? answer_by_key(module, asked) : Py_NewRef(Py_None);
    if (st_py_is_declined(result)) result = pass_on(asked, NULL, "grouped_select");
    const st_py_labels labels = {.is_ranks = 1, .x = asked->x, .by = asked->by, .dim = asked->dim};
    return st_py_with_labels(st_py_state_of(module), result, labels);
}

/* Call after midk has failed with its default `nan`. If that was for a table's missing value, the error names the ways out. */
static void explain_missing_values(const st_py_state *state) {
    PyObject *type, *error, *trace;
    if (!PyErr_ExceptionMatches(state->error)) return;
    PyErr_Fetch(&type, &error, &trace);
    PyObject *status = PyObject_GetAttrString(error, "status");
    const int is_nan = status != NULL && strcmp(st_py_word_text(status), "ST_E_NAN") == 0;
    Py_XDECREF(status);
    PyErr_Restore(type, error, trace);
    if (is_nan)
        PyErr_SetString(PyExc_ValueError, "x: has missing values, which would shift the middle; drop them first, or pass nan='last' to "
                                          "count them after all numbers");
}

/* Every public function ends here: it resolves what the caller has left out, and answers. */
static PyObject *resolve_and_answer(PyObject *module, question *asked) {
    st_py_state *state = st_py_state_of(module);
    if (asked->dim == Py_Ellipsis) asked->dim = NULL;
    if (asked->offsets == Py_None) asked->offsets = NULL;
    if (asked->by == Py_None) asked->by = NULL;
    const int has_groups = asked->offsets != NULL || asked->by != NULL, lacks_nan = is_absent(asked->nan);
    const int lacks_dim = asked->dim == NULL && !asked->is_2d && !has_groups;
    const st_py_use use = asked->kind == ST_MIDK ? ST_PY_MIDDLE : ST_PY_SELECTION;
    if ((asked->x = st_py_apply_defaults(state, asked->x, use, lacks_dim, &asked->nan)) == NULL) return NULL;
    PyObject *result = has_groups ? answer_groups(module, asked) : answer(module, asked);
    if (result == NULL && use == ST_PY_MIDDLE && lacks_nan) explain_missing_values(state);
    Py_DECREF(asked->x);
    if (!has_groups) result = st_py_mark_axis(state, result, asked->dim);
    return use == ST_PY_MIDDLE ? result : st_py_mark_order(state, result, asked->kind == ST_TOPK || asked->descending, asked->nan);
}

/* ---- the functions ------------------------------------------------------------------------------------------------------- */

#define NAME(name) ST_PY_NAME_##name

PyObject *st_py_topk(PyObject *module, PyObject *const *arguments, Py_ssize_t count, PyObject *keywords) {
    static const st_py_signature signature = {
        "topk", 0, 5, 2, 12,
        {NAME(x), NAME(k), NAME(dim), NAME(largest), NAME(sorted), NAME(nan), NAME(lengths), NAME(device), NAME(out), NAME(axis),
         NAME(offsets), NAME(by)}};
    const st_py_state *state = st_py_state_of(module);
    PyObject *v[ST_PY_MOST_ARGUMENTS];
    const char *axis_name = "dim";
    int is_largest;
    if (st_py_read_arguments(state, &signature, arguments, count, keywords, v) < 0)
        return st_py_explain_keywords(signature.function, keywords);
    if (st_py_read_alias(&v[2], &axis_name, v[9], "axis") < 0 || st_py_read_flag(v[3], 1, &is_largest) < 0) return NULL;
    question asked = {.kind = is_largest ? ST_TOPK : ST_BOTTOMK, .axis_name = axis_name, .x = v[0], .k = v[1], .dim = v[2],
                      .sorted = v[4], .nan = v[5], .lengths = v[6], .device = v[7], .out = v[8], .offsets = v[10], .by = v[11]};
    return resolve_and_answer(module, &asked);
}

PyObject *st_py_explain(PyObject *module, PyObject *const *arguments, Py_ssize_t count, PyObject *keywords) {
    static const st_py_signature signature = {
        "explain", 9, 9, 2, 9, {NAME(x), NAME(k), NAME(dim), NAME(largest), NAME(sorted), NAME(nan), NAME(lengths), NAME(device), NAME(axis)}};
    PyObject *v[ST_PY_MOST_ARGUMENTS];
    const char *axis_name = "dim";
    int is_largest;
    if (st_py_read_arguments(st_py_state_of(module), &signature, arguments, count, keywords, v) < 0)
        return st_py_explain_keywords(signature.function, keywords);
    if (st_py_read_alias(&v[2], &axis_name, v[8], "axis") < 0 || st_py_read_flag(v[3], 1, &is_largest) < 0) return NULL;
    question asked = {.kind = is_largest ? ST_TOPK : ST_BOTTOMK, .is_explained = 1, .axis_name = axis_name, .x = v[0], .k = v[1],
                      .dim = v[2], .sorted = v[4], .nan = v[5], .lengths = v[6], .device = v[7]};
    return resolve_and_answer(module, &asked);
}

PyObject *st_py_top_k(PyObject *module, PyObject *const *arguments, Py_ssize_t count, PyObject *keywords) {
    static const st_py_signature signature = {"top_k", 2, 2, 2, 6, {NAME(x), NAME(k), NAME(axis), NAME(mode), NAME(sorted), NAME(nan)}};
    static const char *const modes[] = {"largest", "smallest", NULL};
    PyObject *v[ST_PY_MOST_ARGUMENTS];
    int32_t mode;
    if (st_py_read_arguments(st_py_state_of(module), &signature, arguments, count, keywords, v) < 0)
        return st_py_explain_keywords(signature.function, keywords);
    if (st_py_read_word(v[3], "mode", modes, &mode) < 0) return NULL;
    question asked = {.kind = mode == 0 ? ST_TOPK : ST_BOTTOMK, .axis_name = "axis", .x = v[0], .k = v[1], .dim = v[2],
                      .sorted = v[4], .nan = v[5]};
    return resolve_and_answer(module, &asked);
}

/* midk and bottomk have the arguments of topk, except `largest`. Only bottomk has the last two, for groups. */
static PyObject *answer_ascending(PyObject *module, int32_t kind, PyObject *const *arguments, Py_ssize_t count, PyObject *keywords) {
    const int has_groups = kind == ST_BOTTOMK;
    const st_py_signature signature = {
        st_kind_name(kind), 0, 4, 2, has_groups ? 11 : 9,
        {NAME(x), NAME(k), NAME(dim), NAME(sorted), NAME(nan), NAME(lengths), NAME(device), NAME(out), NAME(axis), NAME(offsets), NAME(by)}};
    PyObject *v[ST_PY_MOST_ARGUMENTS];
    const char *axis_name = "dim";
    if (st_py_read_arguments(st_py_state_of(module), &signature, arguments, count, keywords, v) < 0)
        return st_py_explain_keywords(signature.function, keywords);
    if (st_py_read_alias(&v[2], &axis_name, v[8], "axis") < 0) return NULL;
    question asked = {.kind = kind, .axis_name = axis_name, .x = v[0], .k = v[1], .dim = v[2], .sorted = v[3], .nan = v[4],
                      .lengths = v[5], .device = v[6], .out = v[7]};
    if (has_groups) {
        asked.offsets = v[9];
        asked.by = v[10];
    }
    return resolve_and_answer(module, &asked);
}

PyObject *st_py_midk(PyObject *module, PyObject *const *arguments, Py_ssize_t count, PyObject *keywords) {
    return answer_ascending(module, ST_MIDK, arguments, count, keywords);
}

PyObject *st_py_bottomk(PyObject *module, PyObject *const *arguments, Py_ssize_t count, PyObject *keywords) {
    return answer_ascending(module, ST_BOTTOMK, arguments, count, keywords);
}

static PyObject *answer_2d(PyObject *module, const char *function, int32_t kind, PyObject *const *arguments, Py_ssize_t count,
                           PyObject *keywords) {
    const st_py_signature signature = {function, 0, 2, 2, 7, {NAME(x), NAME(k), NAME(sorted), NAME(nan), NAME(lengths), NAME(device), NAME(out)}};
    PyObject *v[ST_PY_MOST_ARGUMENTS];
    if (st_py_read_arguments(st_py_state_of(module), &signature, arguments, count, keywords, v) < 0)
        return st_py_explain_keywords(signature.function, keywords);
    question asked = {.kind = kind, .is_2d = 1, .x = v[0], .k = v[1], .sorted = v[2], .nan = v[3], .lengths = v[4], .device = v[5],
                      .out = v[6]};
    return resolve_and_answer(module, &asked);
}

PyObject *st_py_topk2d(PyObject *module, PyObject *const *arguments, Py_ssize_t count, PyObject *keywords) {
    return answer_2d(module, "topk2d", ST_TOPK, arguments, count, keywords);
}

PyObject *st_py_midk2d(PyObject *module, PyObject *const *arguments, Py_ssize_t count, PyObject *keywords) {
    return answer_2d(module, "midk2d", ST_MIDK, arguments, count, keywords);
}

PyObject *st_py_bottomk2d(PyObject *module, PyObject *const *arguments, Py_ssize_t count, PyObject *keywords) {
    return answer_2d(module, "bottomk2d", ST_BOTTOMK, arguments, count, keywords);
}

PyObject *st_py_rank_window(PyObject *module, PyObject *const *arguments, Py_ssize_t count, PyObject *keywords) {
    static const st_py_signature signature = {
        "rank_window", 0, 6, 3, 13,
        {NAME(x), NAME(lo), NAME(hi), NAME(dim), NAME(descending), NAME(sorted), NAME(nan), NAME(lengths), NAME(device), NAME(out), NAME(axis),
         NAME(offsets), NAME(by)}};
    const st_py_state *state = st_py_state_of(module);
    PyObject *v[ST_PY_MOST_ARGUMENTS];
    const char *axis_name = "dim";
    int is_descending;
    if (st_py_read_arguments(state, &signature, arguments, count, keywords, v) < 0)
        return st_py_explain_keywords(signature.function, keywords);
    if (st_py_read_alias(&v[3], &axis_name, v[10], "axis") < 0 || st_py_read_flag(v[4], 0, &is_descending) < 0) return NULL;
    question asked = {.kind = ST_WINDOW, .descending = is_descending, .axis_name = axis_name, .x = v[0], .lo = v[1], .hi = v[2],
                      .dim = v[3], .sorted = v[5], .nan = v[6], .lengths = v[7], .device = v[8], .out = v[9], .offsets = v[11],
                      .by = v[12]};
    return resolve_and_answer(module, &asked);
}
