/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* backward_reads.c - lists what the backward pass will read in the graph of a checkpointed call. See _tensor/backward_reads.py. */
#include <string.h>

#include "arrays/arrays.h"
#include "tensor/value_object.h"
#include "tensor/values.h"

/* ---- samples ---------------------------------------------------------------------------------------------------------- */

/* Copies every step-th element, in row-major order. The index is a number whose digits are the axes, so no element needs a division. */
static void copy_every(const char *elements, const st_view *view, size_t size, int64_t step, int64_t count, char *to) {
    int64_t digits[ST_TENSOR_AXES], index[ST_TENSOR_AXES] = {0}, offset = 0, advance = 0;
    for (int32_t axis = view->dimensions - 1; axis >= 0; axis--) {
        digits[axis] = step % view->extents[axis];
        step /= view->extents[axis];
        advance += digits[axis] * view->strides[axis];
    }
    for (int64_t i = 0; i < count; i++, to += size) {
        if (size == sizeof(float)) /* a constant size avoids a call */
            memcpy(to, elements + offset * (int64_t)size, sizeof(float));
        else
            memcpy(to, elements + offset * (int64_t)size, size);
        offset += advance;
        for (int32_t axis = view->dimensions - 1; axis > 0; axis--) {
            index[axis] += digits[axis];
            if (index[axis] < view->extents[axis]) continue;
            index[axis] -= view->extents[axis];
            index[axis - 1]++;
            offset += view->strides[axis - 1] - view->extents[axis] * view->strides[axis];
        }
    }
}

static int64_t gcd(int64_t a, int64_t b) { return b == 0 ? a : gcd(b, a % b); }

/* A step that shares no factor with the number of elements visits all columns in turn. */
static int64_t step_of(int64_t total, int64_t wanted) {
    int64_t step = total / wanted | 1;
    while (gcd(total, step) > 1) step += 2;
    return step;
}

/* Returns (dtype, bytes) for about `wanted` evenly spaced elements on the CPU. */
static PyObject *sample_of(st_py_state *state, const st_value *value, int64_t wanted) {
    st_dtype dtype;
    void *elements;
    st_view view;
    if (st_py_check(state, st_value_view(value, &dtype, &elements, &view)) < 0) return NULL;
    int64_t total = 1;
    for (int32_t axis = 0; axis < view.dimensions; axis++) total *= view.extents[axis];
    const int64_t step = step_of(total, wanted), count = (total + step - 1) / step, size = st_tensor_dtype_size(dtype);

    PyObject *bytes = PyBytes_FromStringAndSize(NULL, (Py_ssize_t)(count * size));
    if (bytes != NULL && count > 0) copy_every(elements, &view, (size_t)size, step, count, PyBytes_AsString(bytes));
    return Py_BuildValue("iN", dtype, bytes);
}

static int check_sample_size(int wanted) { return wanted > 0 ? 0 : (PyErr_Format(PyExc_ValueError, "size: must be above 0"), -1); }

PyObject *st_py_sample_elements(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *tensor;
    int wanted;
    if (!PyArg_ParseTuple(arguments, "Oi:sample_elements", &tensor, &wanted) || check_sample_size(wanted) < 0) return NULL;
    const st_value *value = st_py_value_argument(state, tensor, "tensor");
    return value != NULL ? sample_of(state, value, wanted) : NULL;
}

/* ---- the graph -------------------------------------------------------------------------------------------------------- */

/* A breadth-first walk. `keys` is its queue, and all lists have the order of the first visit. */
typedef struct walk {
    st_py_state *state;
    uint64_t since; /* values up to this number are sources */
    int sample_size;
    PyObject *nested;     /* Run.nested */
    PyObject *references; /* of the values that were visited, by key */
    PyObject *keys, *sources, *others;
} walk;

static st_node_info node_of(const st_value *value) {
    st_node_info info = {.struct_size = sizeof info};
    st_value_node(value, &info);
    return info;
}

static st_node_reads reads_of(const st_value *value) {
    st_node_reads reads = {.struct_size = sizeof reads};
    st_value_node_reads(value, &reads);
    return reads;
}

/* Skips operations that pass their gradient on unchanged. Whether an in-place operator records a write depends on who has the memory. */
static st_value *skip_copies(const walk *w, st_value *value) {
    while (node_of(value).number > w->since) {
        st_value *input = st_value_node_input(value, reads_of(value).passes_to);
        if (input == NULL) break;
        value = input;
    }
    return value;
}

/* Returns a node's index, the complement of a source's index, or None for NULL. */
static PyObject *reference_to(walk *w, st_value *value) {
    if (value == NULL) Py_RETURN_NONE;
    value = skip_copies(w, value);
    PyObject *key = PyLong_FromVoidPtr(value);
    PyObject *reference = key != NULL ? Py_XNewRef(PyDict_GetItem(w->references, key)) : NULL;
    if (key != NULL && reference == NULL) {
        PyObject *list = node_of(value).number > w->since ? w->keys : w->sources;
        reference = PyLong_FromSsize_t(list == w->keys ? PyList_Size(list) : ~PyList_Size(list));
        if (reference != NULL && (PyList_Append(list, key) < 0 || PyDict_SetItem(w->references, key, reference) < 0)) Py_CLEAR(reference);
    }
    Py_XDECREF(key);
    return reference;
}

static PyObject *list_inputs(walk *w, PyObject *key, const st_value *value) {
    PyObject *nested = PyDict_GetItem(w->nested, key); /* the survivors of such a checkpoint may differ from call to call */
    const Py_ssize_t count = nested != NULL ? PyLong_AsSsize_t(PyTuple_GetItem(nested, 1)) : node_of(value).input_count;
    PyObject *inputs = count >= 0 ? PyList_New(0) : NULL;
    for (int32_t i = 0; inputs != NULL && i < count; i++)
        if (st_py_append(inputs, reference_to(w, st_value_node_input(value, i))) < 0) Py_CLEAR(inputs);
    return inputs;
}

/* Adds an operand to a node's list, or to `others` if it is on a GPU. Both calls read the same variable, so None stands for that. */
static int add_operand(walk *w, Py_ssize_t index, st_value *operand, PyObject *list) {
    const int is_variable = st_value_wants_gradient(operand) && st_value_is_leaf(operand) && node_of(operand).number <= w->since;
    if (strcmp(st_value_device(operand), "cpu") == 0)
        return st_py_append(list, is_variable ? Py_NewRef(Py_None) : sample_of(w->state, operand, w->sample_size));
    PyObject *tensor = is_variable ? Py_NewRef(Py_None) : st_py_graph_node_for(w->state, operand);
    return st_py_append(w->others, Py_BuildValue("nN", index, tensor));
}

/* Returns a node's settings, numbers and samples. */
static PyObject *list_reads(walk *w, Py_ssize_t index, st_value *value) {
    const st_node_reads reads = reads_of(value);
    const st_py_loan *loan = reads.callback_user;
    PyObject *list = Py_BuildValue("[K]", (unsigned long long)reads.settings);
    int outcome = list != NULL ? 0 : -1;
    for (int32_t i = 0; outcome == 0 && i < reads.number_count; i++) outcome = st_py_append(list, PyFloat_FromDouble(reads.numbers[i]));
    for (int32_t i = -1, count = node_of(value).input_count; outcome == 0 && i < count; i++) {
        st_value *operand = st_value_node_operand(value, i);
        if (operand != NULL) outcome = add_operand(w, index, operand, list);
    }
    if (outcome == 0 && loan != NULL) outcome = st_py_append(w->others, Py_BuildValue("nO", index, PyTuple_GetItem(loan->object, 0)));
    if (outcome < 0) Py_CLEAR(list);
    return list;
}

static PyObject *list_roots(walk *w, PyObject *outputs) {
    PyObject *roots = PyList_New(0);
    for (Py_ssize_t i = 0; roots != NULL && i < PyList_Size(outputs); i++) {
        st_value *output = st_py_value_argument(w->state, PyList_GetItem(outputs, i), "outputs");
        if (output == NULL || st_py_append(roots, reference_to(w, output)) < 0) Py_CLEAR(roots);
    }
    return roots;
}

static PyObject *list_nodes(walk *w) {
    PyObject *nodes = PyList_New(0);
    for (Py_ssize_t i = 0; nodes != NULL && i < PyList_Size(w->keys); i++) {
        PyObject *key = PyList_GetItem(w->keys, i);
        st_value *value = PyLong_AsVoidPtr(key);
        PyObject *inputs = list_inputs(w, key, value), *reads = inputs != NULL ? list_reads(w, i, value) : NULL;
        if (st_py_append(nodes, Py_BuildValue("NN", inputs, reads)) < 0) Py_CLEAR(nodes);
    }
    return nodes;
}

/* backward_reads(start, outputs, nested, sample size) returns (roots, nodes, keys, sources, others). */
PyObject *st_py_backward_reads(PyObject *module, PyObject *arguments) {
    walk w = {.state = st_py_state_of(module)};
    PyObject *start, *outputs, *roots = NULL, *nodes = NULL;
    if (!PyArg_ParseTuple(arguments, "O!O!O!i:backward_reads", w.state->value, &start, &PyList_Type, &outputs, &PyDict_Type, &w.nested,
                          &w.sample_size) ||
        check_sample_size(w.sample_size) < 0)
        return NULL;
    w.since = node_of(st_py_own(start)->value).number;
    w.references = PyDict_New();
    w.keys = PyList_New(0);
    w.sources = PyList_New(0);
    w.others = PyList_New(0);

    if (w.references != NULL && w.keys != NULL && w.sources != NULL && w.others != NULL) roots = list_roots(&w, outputs);
    if (roots != NULL) nodes = list_nodes(&w);
    Py_XDECREF(w.references);
    return Py_BuildValue("NNNNN", roots, nodes, w.keys, w.sources, w.others); /* releases the rest if one is NULL */
}
