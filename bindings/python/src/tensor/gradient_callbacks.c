/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gradient_callbacks.c - Python code in the backward pass: autograd.Function and tensor hooks.
 *
 * An exception stays set in the thread's state while the failed pass unwinds, and is then the one that `backward` raises.
 */
#include "arrays/arrays.h"
#include "common/grad_mode.h"
#include "tensor/value_object.h"
#include "tensor/values.h"

/* Python code runs with the GIL, and records exactly if the pass does. */
typedef struct python_call {
    int entered, recorded;
} python_call;

static python_call enter(int32_t records) {
    const int entered = st_py_enter_python();
    return (python_call){entered, st_py_swap_records(records)};
}

static st_status leave(st_py_state *state, python_call call, int outcome) {
    st_py_return_loans(state); /* what the nodes before this one saved */
    st_py_swap_records(call.recorded);
    st_py_leave_python(call.entered);
    return outcome == 0 ? ST_OK : st_apply_message(ST_E_STATE, "it raised an exception");
}

/* Returns a new tensor for a borrowed value, or None for NULL. */
static PyObject *tensor_for(st_py_state *state, st_value *value) {
    st_value_hold(value);
    return value != NULL ? st_py_wrap(state, value) : Py_NewRef(Py_None);
}

/* Sets *value to a reference to a tensor's value, unless the object is None. */
static int read_gradient(const st_py_state *state, PyObject *object, st_value **value) {
    if (object == Py_None) return 0;
    *value = st_py_value_argument(state, object, "gradient");
    st_value_hold(*value);
    return *value != NULL ? 0 : -1;
}

/* ---- callback nodes --------------------------------------------------------------------------------------------------- */

/* A node's loan is the tuple (function, input count, output count). */
static int call_backward(const st_py_loan *loan, st_value *node, st_value *const *given, const uint8_t *needed, st_value **gradients) {
    st_py_state *state = loan->state;
    const Py_ssize_t inputs = PyLong_AsSsize_t(PyTuple_GetItem(loan->object, 1)),
                     outputs = PyLong_AsSsize_t(PyTuple_GetItem(loan->object, 2));
    PyObject *tensors = PyTuple_New(outputs);
    for (Py_ssize_t i = 0; tensors != NULL && i < outputs; i++) {
        PyObject *one = tensor_for(state, given[i]);
        if (one == NULL || PyTuple_SetItem(tensors, i, one) < 0) Py_CLEAR(tensors);
    }
    PyObject *handle = tensors != NULL ? tensor_for(state, node) : NULL;
    PyObject *found = handle != NULL
                          ? PyObject_CallFunction(PyTuple_GetItem(loan->object, 0), "OOy#", handle, tensors, (const char *)needed, inputs)
                          : NULL;
    Py_XDECREF(handle);
    Py_XDECREF(tensors);
    int outcome = found != NULL ? 0 : -1;
    if (outcome == 0 && (!PyTuple_Check(found) || PyTuple_Size(found) != inputs)) {
        PyErr_Format(PyExc_TypeError, "backward: expected a tuple of %zd gradients", inputs);
        outcome = -1;
    }
    for (Py_ssize_t i = 0; outcome == 0 && i < inputs; i++) outcome = read_gradient(state, PyTuple_GetItem(found, i), &gradients[i]);
    Py_XDECREF(found);
    return outcome;
}

static st_status run_backward(void *user, st_value *node, int32_t records, st_value *const *output_gradients, const uint8_t *needed,
                              st_value **input_gradients) {
    const st_py_loan *loan = user;
    const python_call call = enter(records);
    return leave(loan->state, call, call_backward(loan, node, output_gradients, needed, input_gradients));
}

/* callback(function, inputs, output count) records a node. The pass calls function(node, output gradients, flags of needed inputs). */
PyObject *st_py_callback(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    st_py_call call;
    PyObject *function, *inputs, *made = NULL;
    int outputs;
    if (!PyArg_ParseTuple(arguments, "OO!i:callback", &function, &PyTuple_Type, &inputs, &outputs)) return NULL;
    const Py_ssize_t count = PyTuple_Size(inputs);
    st_value **values = count <= INT32_MAX ? PyMem_Calloc((size_t)count + 1, sizeof(void *)) : NULL;
    if (values == NULL) return PyErr_NoMemory();
    PyObject *described = Py_BuildValue("Oni", function, count, outputs);
    st_py_loan *loan = described != NULL ? st_py_loan_create(state, described) : NULL;
    for (Py_ssize_t i = 0; loan != NULL && i < count; i++) values[i] = st_py_value_of(state, PyTuple_GetItem(inputs, i));
    if (loan != NULL && !PyErr_Occurred() && st_py_begin(&call, state, 0, NULL, 0) == 0) {
        const st_callback callback = {.struct_size = sizeof callback, .user = loan, .backward = run_backward, .release = st_py_loan_end};
        made = st_py_finish(&call, st_value_callback(&callback, (int32_t)count, values, outputs));
    } else if (loan != NULL) {
        st_py_loan_end(loan);
    }
    Py_XDECREF(described);
    PyMem_Free(values);
    return made;
}

PyObject *st_py_value_output(PyObject *self, PyObject *arguments) {
    st_py_state *state = st_py_own(self)->state;
    st_py_call call;
    PyObject *tensor;
    int number;
    st_value *result = PyArg_ParseTuple(arguments, "iO:_output", &number, &tensor) ? st_py_value_argument(state, tensor, "result") : NULL;
    if (result == NULL || st_py_begin(&call, state, 0, NULL, 0) < 0) return NULL;
    return st_py_finish(&call, st_value_callback_output(st_py_own(self)->value, number, result));
}

/* ---- gradient checkpointing ------------------------------------------------------------------------------------------- */

PyObject *st_py_graph_node_for(st_py_state *state, st_value *value) {
    st_value_hold(value);
    PyObject *made = st_py_wrap_as(state->value, state, value);
    if (made != NULL) st_py_own(made)->is_graph_node = 1;
    return made;
}

static int read_node(PyObject *self, st_node_info *info) {
    *info = (st_node_info){.struct_size = sizeof *info};
    return st_py_check(st_py_own(self)->state, st_value_node(st_py_own(self)->value, info));
}

PyObject *st_py_value_node(PyObject *self, PyObject *unused) {
    const st_py_value *object = st_py_own(self);
    st_node_info info;
    int64_t shape[ST_TENSOR_AXES];
    (void)unused;
    PyObject *inputs = read_node(self, &info) == 0 ? PyList_New(0) : NULL;
    for (int32_t i = 0; inputs != NULL && i < info.input_count; i++) {
        st_value *input = st_value_node_input(object->value, i);
        if (input != NULL && st_py_append(inputs, st_py_graph_node_for(object->state, input)) < 0) Py_CLEAR(inputs);
    }
    if (inputs == NULL) return NULL;

    for (int32_t axis = 0; axis < object->axes; axis++) shape[axis] = object->sizes[axis];
    PyObject *hooks = info.hook_user != NULL ? ((const st_py_loan *)info.hook_user)->object : Py_None;
    return Py_BuildValue("K(ziiN)NO", (unsigned long long)info.number, info.operation, info.output, object->dtype,
                         st_py_shape_tuple(object->axes, shape), inputs, hooks);
}

PyObject *st_py_value_key(PyObject *self, void *unused) { return (void)unused, PyLong_FromVoidPtr(st_py_own(self)->value); }

PyObject *st_py_value_holders(PyObject *self, void *unused) {
    st_node_info info;
    (void)unused;
    return read_node(self, &info) < 0 ? NULL : PyLong_FromLongLong(info.holders);
}

PyObject *st_py_value_redirect(PyObject *self, PyObject *other) {
    st_py_state *state = st_py_own(self)->state;
    st_value *original = st_py_value_argument(state, other, "original");
    return original == NULL || st_py_check(state, st_value_redirect(st_py_own(self)->value, original)) < 0 ? NULL : Py_NewRef(Py_None);
}

typedef struct source_list {
    st_py_state *state;
    PyObject *list;
} source_list;

static st_status append_source(void *user, st_value *source, st_value *gradient) {
    const source_list *sources = user;
    const python_call call = enter(0);
    PyObject *item = Py_BuildValue("KN", (unsigned long long)(uintptr_t)source, tensor_for(sources->state, gradient));
    return leave(sources->state, call, st_py_append(sources->list, item));
}

PyObject *st_py_value_differentiate_since(PyObject *self, PyObject *start) {
    source_list sources = {.state = st_py_own(self)->state};
    st_py_call call;
    st_value *const values[] = {st_py_own(self)->value, st_py_value_argument(sources.state, start, "start")};
    if (values[1] == NULL || (sources.list = PyList_New(0)) == NULL) return NULL;
    st_py_begin(&call, sources.state, 2, values, sources.state->has_long_calls ? INT64_MAX : 0); /* the tape exists */
    st_tape_set_retaining(call.tape, 0);
    if (st_py_end_with(&call, st_value_differentiate_since(values[0], values[1], append_source, &sources)) < 0) Py_CLEAR(sources.list);
    return sources.list;
}

/* ---- hooks ------------------------------------------------------------------------------------------------------------ */

static st_status run_hook(void *user, int32_t records, st_value *gradient, st_value **replacement) {
    const st_py_loan *loan = user;
    const python_call call = enter(records);
    PyObject *tensor = tensor_for(loan->state, gradient);
    PyObject *found = tensor != NULL ? PyObject_CallFunctionObjArgs(loan->object, tensor, NULL) : NULL;
    const int outcome = found != NULL ? read_gradient(loan->state, found, replacement) : -1;
    Py_XDECREF(found);
    Py_XDECREF(tensor);
    return leave(loan->state, call, outcome);
}

PyObject *st_py_value_hooks(PyObject *self, PyObject *factory) {
    st_py_value *object = st_py_own(self);
    PyObject *made = PyObject_CallNoArgs(factory); /* first, because it may let other threads run */
    const int is_usable = made != NULL && st_py_current(object) != NULL;
    st_py_loan *loan = is_usable && object->hooks == NULL ? st_py_loan_create(object->state, made) : NULL;
    if (loan != NULL) {
        const st_hook hook = {.struct_size = sizeof hook, .user = loan, .call = run_hook, .release = st_py_loan_end};
        if (st_py_check(object->state, st_value_add_hook(object->value, &hook)) == 0)
            object->hooks = made;
        else
            st_py_loan_end(loan);
    }
    PyObject *hooks = is_usable ? Py_XNewRef(object->hooks) : NULL;
    Py_XDECREF(made);
    return hooks;
}

/* ---- garbage collection ----------------------------------------------------------------------------------------------- */

typedef struct visitor {
    visitproc visit;
    void *argument;
} visitor;

static int visit_loan(void *user, void *argument) {
    const visitor *by = argument;
    return by->visit(((const st_py_loan *)user)->object, by->argument);
}

int st_py_visit_callbacks(st_py_value *value, visitproc visit, void *argument) {
    if (value->value == NULL || value->state->lent_objects == 0) return 0;
    return st_value_visit_callbacks(value->value, visit_loan, &(visitor){visit, argument});
}
