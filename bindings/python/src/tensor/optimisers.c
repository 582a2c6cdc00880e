/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* optimisers.c - the optimizer type behind spiraltorch.optim. It updates the tape values that Python tensors own. */
#include <string.h>

#include "tensor/value_object.h"
#include "tensor/values.h"

typedef struct optimiser_object {
    PyObject head;
    st_optimiser *optimiser;
    st_py_state *state;
    int64_t elements;        /* of all its tensors */
    PyThread_type_lock lock; /* a step releases the GIL, so threads that share the optimizer take turns */
    int32_t forks;           /* the fork count of the process that created the lock */
} optimiser_object;

static int lock(optimiser_object *optimiser) {
    if (optimiser->forks != optimiser->state->forks) optimiser->lock = NULL; /* a thread of the parent may have held it */
    optimiser->forks = optimiser->state->forks;
    if (optimiser->lock == NULL && (optimiser->lock = PyThread_allocate_lock()) == NULL) return PyErr_NoMemory(), -1;

    if (PyThread_acquire_lock(optimiser->lock, NOWAIT_LOCK)) return 0;

    /* Wait without the GIL, which the lock's holder may need in order to finish. */
    PyThreadState *saved = PyEval_SaveThread();
    PyThread_acquire_lock(optimiser->lock, WAIT_LOCK);
    PyEval_RestoreThread(saved);
    return 0;
}

/* Parses the tuple (kind, rate, momentum, memory, epsilon, weight_decay, nesterov). Returns 1, or 0 with an exception set. */
static int read_options(PyObject *given, st_optimiser_options *options) {
    int kind, nesterov;
    double rate, momentum, memory, epsilon, decay;
    if (!PyArg_ParseTuple(given, "idddddp:options", &kind, &rate, &momentum, &memory, &epsilon, &decay, &nesterov)) return 0;

    st_optimiser_options_init(options, kind);
    options->rate = rate;
    options->momentum = momentum;
    options->memory = memory;
    options->epsilon = epsilon;
    options->weight_decay = decay;
    options->nesterov = nesterov;
    return 1;
}

/* Returns an array with the tape value of each tensor in a tuple, or NULL with an exception set. Free it with PyMem_Free. */
static st_value **values_of(const st_py_state *state, PyObject *tensors) {
    const Py_ssize_t count = PyTuple_Size(tensors);
    st_value **values = PyMem_Calloc((size_t)count + 1, sizeof(void *));
    if (values == NULL) return (st_value **)PyErr_NoMemory();

    for (Py_ssize_t i = 0; i < count; i++) {
        values[i] = st_py_value_of(state, PyTuple_GetItem(tensors, i));
        if (values[i] != NULL) continue;
        PyMem_Free(values);
        PyErr_Format(PyExc_TypeError, "params: expected tensors, such as model.parameters(), got %R", Py_TYPE(PyTuple_GetItem(tensors, i)));
        return NULL;
    }
    return values;
}

/* limit_gradients(tensors, largest): clips the joint norm of the tensors' gradients to `largest`, and returns the norm before clipping. */
PyObject *st_py_limit_gradients(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *tensors;
    double largest;
    double norm = 0;
    if (!PyArg_ParseTuple(arguments, "O!d:limit_gradients", &PyTuple_Type, &tensors, &largest)) return NULL;

    st_value **values = values_of(state, tensors);
    if (values == NULL) return NULL;

    const st_status status = st_gradients_limit(PyTuple_Size(tensors), values, largest, &norm);
    PyMem_Free(values);
    return status == ST_OK ? PyFloat_FromDouble(norm) : st_py_raise(state, status);
}

/* Optimiser(tensors, options) */
static PyObject *optimiser_new(PyTypeObject *type, PyObject *arguments, PyObject *words) {
    st_py_state *state = st_py_state_of_type(type);
    st_optimiser_options options;
    PyObject *tensors, *given;
    if (words != NULL && PyDict_Size(words) > 0) return PyErr_Format(PyExc_TypeError, "Optimiser: takes no keyword arguments");
    if (!PyArg_ParseTuple(arguments, "O!O!:Optimiser", &PyTuple_Type, &tensors, &PyTuple_Type, &given) || !read_options(given, &options))
        return NULL;

    st_value **values = values_of(state, tensors);
    if (values == NULL) return NULL;

    optimiser_object *made = (optimiser_object *)PyType_GenericAlloc(type, 0);
    if (made != NULL) {
        made->state = state;
        made->forks = state->forks;
        for (Py_ssize_t i = 0; i < PyTuple_Size(tensors); i++) made->elements += st_py_own(PyTuple_GetItem(tensors, i))->count;
        const st_status status = st_optimiser_create_for(PyTuple_Size(tensors), values, &options, &made->optimiser);
        if (status != ST_OK) {
            Py_CLEAR(made);
            st_py_raise(state, status);
        } else {
            state->live_values++;
        }
    }

    PyMem_Free(values);
    return (PyObject *)made;
}

static void optimiser_dealloc(PyObject *self) {
    PyTypeObject *type = Py_TYPE(self);
    optimiser_object *optimiser = (optimiser_object *)self;

    if (optimiser->optimiser != NULL) {
        st_optimiser_destroy(optimiser->optimiser);
        optimiser->state->live_values--;
        st_py_return_loans(optimiser->state);
    }

    /* A lock that was inherited through fork may still be held, so it is leaked instead. */
    if (optimiser->lock != NULL && optimiser->forks == optimiser->state->forks) PyThread_free_lock(optimiser->lock);

    freefunc release = (freefunc)PyType_GetSlot(type, Py_tp_free);
    release(self);
    Py_DECREF(type);
}

/* step(options) */
static PyObject *optimiser_step(PyObject *self, PyObject *const *arguments, Py_ssize_t count) {
    optimiser_object *optimiser = (optimiser_object *)self;
    st_optimiser_options options;
    st_py_call call;
    if (count != 1 || !PyTuple_Check(arguments[0])) return PyErr_Format(PyExc_TypeError, "step: expected a tuple of options");
    if (!read_options(arguments[0], &options) || lock(optimiser) < 0) return NULL;

    st_py_begin(&call, optimiser->state, 0, NULL, optimiser->elements); /* the tape exists, so this succeeds */
    st_status status = st_optimiser_set_options(optimiser->optimiser, &options);
    if (status == ST_OK) status = st_optimiser_step_and_keep(optimiser->optimiser);

    PyThread_release_lock(optimiser->lock);
    return st_py_end_with(&call, status) < 0 ? NULL : Py_NewRef(Py_None);
}

/* Returns a copy of a tensor as a value, or NULL for NULL. A failure is stored on the tape. */
static st_value *copy_of(st_tape *tape, const st_tensor *from) {
    int64_t shape[ST_TENSOR_AXES];
    void *to;
    if (from == NULL) return NULL;

    for (int32_t axis = 0; axis < st_tensor_axes(from); axis++) shape[axis] = st_tensor_size(from, axis);
    st_value *copy = st_tape_space(tape, st_tensor_dtype(from), st_tensor_axes(from), shape, 0);
    if (st_value_view(copy, NULL, &to, NULL) == ST_OK && st_tensor_count(from) > 0)
        memcpy(to, st_tensor_elements(from), (size_t)(st_tensor_count(from) * st_dtype_size(st_tensor_dtype(from))));
    return copy;
}

/* get_state(index): returns (steps, mean, square) from st_optimiser_get_state. The two moments are copies, or None if they do not exist. */
static PyObject *optimiser_get_state(PyObject *self, PyObject *index) {
    optimiser_object *optimiser = (optimiser_object *)self;
    st_py_state *state = optimiser->state;
    const long long number = PyLong_AsLongLong(index);
    const st_tensor *tensors[2];
    st_value *copies[2] = {NULL, NULL};
    PyObject *objects[2] = {NULL, NULL};
    int64_t steps = 0;
    if ((number == -1 && PyErr_Occurred()) || lock(optimiser) < 0) return NULL;

    const st_status status = st_optimiser_get_state(optimiser->optimiser, number, &steps, &tensors[0], &tensors[1]);
    for (int i = 0; i < 2 && status == ST_OK; i++) copies[i] = copy_of(state->tape, tensors[i]);
    PyThread_release_lock(optimiser->lock);

    if (st_py_check(state, status != ST_OK ? status : st_tape_status(state->tape)) < 0) {
        for (int i = 0; i < 2; i++) st_value_release(copies[i]);
        return NULL;
    }

    for (int i = 0; i < 2; i++) objects[i] = copies[i] != NULL ? st_py_wrap(state, copies[i]) : Py_NewRef(Py_None);
    return Py_BuildValue("LNN", (long long)steps, objects[0], objects[1]);
}

/* Sets *tensor to the contiguous elements of a tensor, or to NULL for None. */
static int read_state(st_py_state *state, PyObject *object, const st_tensor **tensor) {
    const st_value *value = st_py_value_of(state, object);
    *tensor = NULL;
    if (value != NULL) return st_py_check(state, st_value_read(value, tensor));
    if (object != Py_None && !PyErr_Occurred()) PyErr_Format(PyExc_TypeError, "expected a tensor or None, got %R", Py_TYPE(object));
    return object == Py_None ? 0 : -1;
}

/* set_state(index, steps, mean, square) */
static PyObject *optimiser_set_state(PyObject *self, PyObject *arguments) {
    optimiser_object *optimiser = (optimiser_object *)self;
    st_py_state *state = optimiser->state;
    long long index, steps;
    PyObject *first, *second;
    const st_tensor *mean, *square;
    if (!PyArg_ParseTuple(arguments, "LLOO:set_state", &index, &steps, &first, &second) || lock(optimiser) < 0) return NULL;

    const int failed = read_state(state, first, &mean) < 0 || read_state(state, second, &square) < 0 ||
                       st_py_check(state, st_optimiser_set_state(optimiser->optimiser, index, steps, mean, square)) < 0;
    PyThread_release_lock(optimiser->lock);
    return failed ? NULL : Py_NewRef(Py_None);
}

/* share_state(index, steps, mean, square) */
static PyObject *optimiser_share_state(PyObject *self, PyObject *arguments) {
    optimiser_object *optimiser = (optimiser_object *)self;
    st_py_state *state = optimiser->state;
    long long index, steps;
    PyObject *first, *second;
    if (!PyArg_ParseTuple(arguments, "LLOO:share_state", &index, &steps, &first, &second) || lock(optimiser) < 0) return NULL;

    st_value *mean = st_py_value_of(state, first), *square = st_py_value_of(state, second);
    const int failed =
        PyErr_Occurred() || st_py_check(state, st_optimiser_share_state(optimiser->optimiser, index, steps, mean, square)) < 0;
    PyThread_release_lock(optimiser->lock);
    return failed ? NULL : Py_NewRef(Py_None);
}

static PyObject *optimiser_get_steps(PyObject *self, PyObject *index) {
    optimiser_object *optimiser = (optimiser_object *)self;
    const long long number = PyLong_AsLongLong(index);
    int64_t steps = 0;
    if ((number == -1 && PyErr_Occurred()) || lock(optimiser) < 0) return NULL;

    const st_status status = st_optimiser_get_state(optimiser->optimiser, number, &steps, NULL, NULL);
    PyThread_release_lock(optimiser->lock);
    return st_py_check(optimiser->state, status) < 0 ? NULL : PyLong_FromLongLong(steps);
}

PyTypeObject *st_py_optimiser_type(PyObject *module) {
    static PyMethodDef methods[] = {
        {"step", (PyCFunction)(void (*)(void))optimiser_step, METH_FASTCALL,
         "Update the tensors from their gradients, with the given options."},
        {"get_state", optimiser_get_state, METH_O, "Return a tensor's optimizer state: step count, first and second moment."},
        {"set_state", optimiser_set_state, METH_VARARGS, "Set a tensor's optimizer state from a copy of the arguments."},
        {"share_state", optimiser_share_state, METH_VARARGS, "Like set_state, but keep the state in the arguments' memory."},
        {"get_steps", optimiser_get_steps, METH_O, "Return a tensor's step count."},
        {NULL, NULL, 0, NULL}};

    static PyType_Slot slots[] = {{Py_tp_new, (void *)optimiser_new},
                                  {Py_tp_dealloc, (void *)optimiser_dealloc},
                                  {Py_tp_methods, methods},
                                  {Py_tp_doc, "The native optimizer behind spiraltorch.optim."},
                                  {0, NULL}};
    static PyType_Spec spec = {"spiraltorch._engine.Optimiser", sizeof(optimiser_object), 0, Py_TPFLAGS_DEFAULT, slots};
    return (PyTypeObject *)PyType_FromModuleAndSpec(module, &spec, NULL);
}
