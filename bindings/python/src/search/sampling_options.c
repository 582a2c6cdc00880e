/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sampling_options.c - converts sampling options from Python numbers, or arrays of any library, to the engine's structs. */
#include "search/sampling_options.h"

#include <stdlib.h>
#include <string.h>

#include "common/arguments.h"
#include "common/callbacks.h"
#include "common/failing.h"

/* Writes one of the numbers of an option. */
typedef int (*put)(PyObject *number, const char *name, void *to);

/* Where the numbers of an option go: a field of each row's entry. */
typedef struct field {
    const char *name;
    void *first; /* of the first row */
    size_t apart;
    put put;
} field;

#define SAMPLING(name, put) ((field){#name, &sampling->name, sizeof *sampling, put})

static int is_sequence(PyObject *object) { return PyList_Check(object) || PyTuple_Check(object); }

/*
 * Flattens nested lists and tuples in row-major order, and stores one number per row in the field `to`. *row counts the numbers seen; any
 * beyond `rows` are counted but not stored. Returns 0, or -1 with an exception set.
 */
static int put_each(PyObject *numbers, const field *to, int64_t rows, int64_t *row) {
    const Py_ssize_t count = PySequence_Size(numbers);
    for (Py_ssize_t i = 0; i < count; i++) {
        PyObject *item = PySequence_GetItem(numbers, i);
        int failed = item == NULL;
        if (!failed && is_sequence(item)) {
            failed = Py_EnterRecursiveCall(" in the nested lists of a sampling option") != 0; /* a list may contain itself */
            if (!failed) {
                failed = put_each(item, to, rows, row) < 0;
                Py_LeaveRecursiveCall();
            }
        } else if (!failed) {
            failed = *row < rows && to->put(item, to->name, (char *)to->first + (size_t)*row * to->apart) < 0;
            ++*row;
        }
        Py_XDECREF(item);
        if (failed) return -1;
    }
    return 0;
}

/*
 * Stores an option in the field `to` of every row. `given` is NULL for the default, one number for all rows, or a sequence with one number
 * per row, in which case *is_for_each is set to 1. Returns 0, or -1 with an exception set.
 */
static int read_option(PyObject *given, field to, int64_t rows, int *is_for_each) {
    *is_for_each = 0;
    if (given == NULL) return 0;
    PyObject *numbers = st_py_plain_numbers(given, to.name);
    if (numbers == NULL) return -1;
    int failed = 0;
    if (is_sequence(numbers)) {
        int64_t count = 0;
        *is_for_each = 1;
        failed = put_each(numbers, &to, rows, &count) < 0;
        if (!failed && count != rows) {
            PyErr_Format(PyExc_ValueError, "%s: got %lld numbers; expected one for each of %lld rows", to.name, (long long)count,
                         (long long)rows);
            failed = 1;
        }
    } else {
        for (int64_t row = 0; row < rows && !failed; row++)
            failed = to.put(numbers, to.name, (char *)to.first + (size_t)row * to.apart) < 0;
    }
    Py_DECREF(numbers);
    return failed ? -1 : 0;
}

static int put_number(PyObject *number, const char *name, void *to) { return st_py_read_number(number, name, to); }
static int put_integer(PyObject *number, const char *name, void *to) { return st_py_read_integer(number, name, to); }

/* Stores a Python integer of any size or sign as a uint64_t, modulo 2^64. Returns 0, or -1 with an exception set. */
static int put_bits(PyObject *number, const char *name, void *to) {
    if (!PyIndex_Check(number)) {
        PyErr_Format(PyExc_TypeError, "%s: expected an integer, got %R", name, Py_TYPE(number));
        return -1;
    }
    PyObject *whole = PyNumber_Index(number);
    if (whole == NULL) return -1;
    *(uint64_t *)to = PyLong_AsUnsignedLongLongMask(whole);
    Py_DECREF(whole);
    return PyErr_Occurred() ? -1 : 0;
}

static int put_seed(PyObject *number, const char *name, void *to) {
    if (number != Py_None) return put_bits(number, name, to);
    *(uint64_t *)to = st_fresh_seed();
    return 0;
}

static int put_repetition(PyObject *number, const char *name, void *to) {
    if (st_py_read_number(number, name, to) < 0) return -1;
    if (*(const double *)to != 0) return 0;
    PyErr_Format(PyExc_ValueError, "%s: is 0; 1 changes nothing", name);
    return -1;
}

static int read_seeds(PyObject *given, int64_t rows, st_sampling *sampling) {
    int is_for_each = 0;
    if (given == NULL || given == Py_None) {
        const uint64_t seed = st_fresh_seed();
        for (int64_t row = 0; row < rows; row++) sampling[row].seed = seed;
    } else if (read_option(given, SAMPLING(seed, put_seed), rows, &is_for_each) < 0) {
        return -1;
    }
    for (int64_t row = 0; row < rows && !is_for_each; row++) sampling[row].sequence = (uint64_t)row;
    return 0;
}

/* ---- tokens ---------------------------------------------------------------------------------------------------------------- */

static int read_leave_out(st_py_state *state, PyObject *given, int64_t rows, int64_t cols, st_py_sampling *to) {
    const st_py_pickable tokens = {.name = "leave_out", .each = "row", .batch = rows, .length = cols, .kept_masks = ST_PY_ALL_MASKS};
    st_sampling *sampling = to->sampling;
    if (st_py_pick_filter(state, given, &tokens, &to->leave_out) < 0) return -1;
    for (int64_t row = 0; row < rows; row++)
        sampling[row].leave_out = st_py_picked_row(&to->leave_out, row, &sampling[row].leave_out_count);
    return 0;
}

/* The text of each row so far. */
static int read_text(st_py_state *state, const st_py_sampling_words *given, int64_t rows, int64_t cols, st_py_sampling *to) {
    st_py_pickable tokens = {.name = "prompt", .each = "row", .batch = rows, .length = cols};
    if (st_py_pick(state, given->prompt, &tokens, &to->prompt) < 0) return -1;
    tokens.name = "generated";
    if (st_py_pick(state, given->generated, &tokens, &to->generated) < 0) return -1;
    for (int64_t row = 0; row < rows; row++) {
        st_penalties *penalties = &to->penalties[row];
        penalties->prompt = st_py_picked_row(&to->prompt, row, &penalties->prompt_count);
        penalties->generated = st_py_picked_row(&to->generated, row, &penalties->generated_count);
    }
    return 0;
}

/* Appends the tokens and biases of a dict to to->biased and to->biases, which have *count entries so far. None appends nothing. */
static int add_biases(PyObject *given, st_py_sampling *to, int64_t *count) {
    PyObject *items = PyDict_Check(given) ? PyDict_Items(given) : NULL;
    const Py_ssize_t more = items == NULL ? 0 : PyList_Size(items);
    if (given == Py_None) return 0;
    if (!PyDict_Check(given)) PyErr_Format(PyExc_TypeError, "logit_bias: expected a dict of tokens and numbers, got %R", Py_TYPE(given));
    if (items == NULL) return -1;
    int64_t *tokens = realloc(to->biased, (size_t)(*count + more + 1) * sizeof *tokens);
    if (tokens != NULL) to->biased = tokens;
    double *biases = tokens == NULL ? NULL : realloc(to->biases, (size_t)(*count + more + 1) * sizeof *biases);
    if (biases != NULL) to->biases = biases;
    int failed = biases == NULL;
    if (failed) PyErr_NoMemory();
    for (Py_ssize_t i = 0; i < more && !failed; i++, ++*count) {
        PyObject *item = PyList_GetItem(items, i);
        failed = st_py_read_integer(PyTuple_GetItem(item, 0), "logit_bias", &tokens[*count]) < 0 ||
                 st_py_read_number(PyTuple_GetItem(item, 1), "logit_bias", &biases[*count]) < 0;
    }
    Py_DECREF(items);
    return failed ? -1 : 0;
}

/* One dict for all rows, or a list with one, or None, for each. */
static int read_biases(PyObject *given, int64_t rows, st_py_sampling *to) {
    const int is_for_each = given != NULL && is_sequence(given);
    int64_t count = 0, first = 0;
    if (given == NULL || given == Py_None) return 0;
    if (is_for_each && PySequence_Size(given) != rows) {
        PyErr_Format(PyExc_ValueError, "logit_bias: got %zd dicts; expected one for each of %lld rows", PySequence_Size(given),
                     (long long)rows);
        return -1;
    }
    if (!is_for_each && add_biases(given, to, &count) < 0) return -1;
    for (int64_t row = 0; row < rows; row++) {
        PyObject *own = is_for_each ? PySequence_GetItem(given, row) : NULL;
        const int failed = is_for_each && (own == NULL || add_biases(own, to, &count) < 0);
        Py_XDECREF(own);
        if (failed) return -1;
        to->penalties[row].bias_count = count - first;
        if (is_for_each) first = count;
    }

    /* Set the rows' pointers only now, because add_biases may have moved the arrays with realloc. */
    first = 0;
    for (int64_t row = 0; row < rows; row++) {
        to->penalties[row].biased = to->biased + first;
        to->penalties[row].biases = to->biases + first;
        if (is_for_each) first += to->penalties[row].bias_count;
    }
    return 0;
}

/* ---- all of it --------------------------------------------------------------------------------------------------------------- */

int st_py_read_sampling(st_py_state *state, const st_py_sampling_words *given, int64_t rows, int64_t cols, st_py_sampling *to) {
    int is_for_each;
    *to = (st_py_sampling){0};
    st_sampling *sampling = to->sampling = malloc((size_t)rows * sizeof *sampling + 1);
    st_penalties *penalties = to->penalties = calloc((size_t)rows + 1, sizeof *penalties);
    if (sampling == NULL || penalties == NULL) return st_py_no_memory();
    for (int64_t row = 0; row < rows; row++) st_sampling_init(&sampling[row]);
    const struct {
        PyObject *given;
        field to;
    } options[] = {
        {given->temperature, SAMPLING(temperature, put_number)},
        {given->top_k, SAMPLING(top_k, put_integer)},
        {given->top_p, SAMPLING(top_p, put_number)},
        {given->min_p, SAMPLING(min_p, put_number)},
        {given->step, SAMPLING(step, put_bits)},
        {given->repetition, {"repetition_penalty", &penalties->repetition, sizeof *penalties, put_repetition}},
        {given->frequency, {"frequency_penalty", &penalties->frequency, sizeof *penalties, put_number}},
        {given->presence, {"presence_penalty", &penalties->presence, sizeof *penalties, put_number}},
    };
    for (size_t i = 0; i < sizeof options / sizeof *options; i++)
        if (read_option(options[i].given, options[i].to, rows, &is_for_each) < 0) return -1;
    if (read_seeds(given->seed, rows, sampling) < 0 || read_leave_out(state, given->leave_out, rows, cols, to) < 0) return -1;
    return read_text(state, given, rows, cols, to) < 0 || read_biases(given->bias, rows, to) < 0 ? -1 : 0;
}

/* Returns the bytes of `count` integers. */
static PyObject *bytes_of(const int64_t *numbers, int64_t count) {
    return PyBytes_FromStringAndSize((const char *)numbers, (Py_ssize_t)count * (Py_ssize_t)sizeof *numbers);
}

PyObject *st_py_token_lists(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *given;
    const char *name;
    long long rows, cols;
    if (!PyArg_ParseTuple(arguments, "OsLL", &given, &name, &rows, &cols)) return NULL;

    const st_py_pickable tokens = {.name = name, .each = "row", .batch = rows, .length = cols};
    st_py_picked picked;
    PyObject *lists = NULL;
    if ((strcmp(name, "leave_out") == 0 ? st_py_pick_filter : st_py_pick)(state, given, &tokens, &picked) == 0) {
        PyObject *ends = picked.is_for_each ? bytes_of(picked.ends, rows) : bytes_of(&picked.count, 1);
        lists = Py_BuildValue("(NN)", ends == NULL ? NULL : bytes_of(picked.numbers, picked.count), ends);
    }
    st_py_picked_free(&picked);
    return lists;
}

void st_py_sampling_free(st_py_sampling *sampling) {
    st_py_picked_free(&sampling->leave_out);
    st_py_picked_free(&sampling->prompt);
    st_py_picked_free(&sampling->generated);
    free(sampling->biased);
    free(sampling->biases);
    free(sampling->penalties);
    free(sampling->sampling);
}
