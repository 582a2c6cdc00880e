/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tensor_devices.c - tensors on GPUs: opening devices, copies between them, counters, and reports of host fallbacks. */
#include "tensor/value_object.h"
#include "tensor/values.h"

/* ---- fallbacks ---- */

/* The first fallback of this thread's call. The tape holds locks when it reports one, so Python hears of it only when the call ends. */
static _Thread_local char fallback[64];

static st_status note_fallback(void *user, const char *operation) {
    const st_py_state *state = user;
    if (state->forbids_fallback) return ST_E_UNSUPPORTED;
    if (fallback[0] == '\0') PyOS_snprintf(fallback, sizeof fallback, "%s", operation);
    return ST_OK;
}

int st_py_report_fallback(st_py_state *state) {
    if (fallback[0] == '\0') return 0;
    PyObject *name = st_py_text(fallback);
    fallback[0] = '\0';
    PyObject *result = name != NULL ? PyObject_CallFunctionObjArgs(state->on_fallback, name, NULL) : NULL;
    Py_XDECREF(name);
    Py_XDECREF(result);
    return result != NULL ? 0 : -1;
}

static PyObject *forbid_fallback(PyObject *module, PyObject *flag) {
    st_py_state_of(module)->forbids_fallback = flag == Py_True;
    Py_RETURN_NONE;
}

/* ---- devices ---- */

/* The tape's own context sees no GPUs, because looking for them is slow. */
static PyObject *use_gpus(PyObject *module, PyObject *on_fallback) {
    st_py_state *state = st_py_state_of(module);
    st_py_context *context = st_py_tape(state) != NULL ? st_py_context_enter(state) : NULL;
    if (context == NULL) return NULL;
    if (state->on_fallback != NULL) return st_py_context_leave(context) < 0 ? NULL : Py_NewRef(Py_None);
    st_tape_use_devices_of(state->tape, st_py_context_engine(context)); /* never left */
    state->gpu_context = context;
    st_tape_on_fallback(state->tape, note_fallback, state);
    state->on_fallback = Py_NewRef(on_fallback);
    Py_RETURN_NONE;
}

/* Begins a call that may wait for a device, without the GIL. Returns the device's name, or NULL with an exception. */
static const char *begin_on(st_py_call *call, st_py_state *state, PyObject *device, int32_t count, st_value *const *values) {
    const char *name = PyUnicode_AsUTF8AndSize(device, NULL);
    return name == NULL || st_py_begin(call, state, count, values, INT64_MAX) < 0 ? NULL : name;
}

static PyObject *call_on(PyObject *module, PyObject *device, st_status (*function)(st_tape *tape, const char *device)) {
    st_py_call call;
    const char *name = begin_on(&call, st_py_state_of(module), device, 0, NULL);
    return name == NULL || st_py_end_with(&call, function(call.tape, name)) < 0 ? NULL : Py_NewRef(Py_None);
}

static PyObject *finish_device(PyObject *module, PyObject *device) { return call_on(module, device, st_tape_finish); }
static PyObject *trim_device(PyObject *module, PyObject *device) { return call_on(module, device, st_tape_trim); }

static PyObject *device_counts(PyObject *module, PyObject *device) {
    st_py_call call;
    st_device_counts c = {.struct_size = sizeof c};
    const char *name = begin_on(&call, st_py_state_of(module), device, 0, NULL);
    if (name == NULL || st_py_end_with(&call, st_tape_counts(call.tape, name, &c)) < 0) return NULL;
    const uint64_t all[] = {c.dispatches,       c.submissions, c.waits,      c.kernels,        c.buffers,  c.uploaded_bytes,
                            c.downloaded_bytes, c.used_bytes,  c.peak_bytes, c.reserved_bytes, c.fallbacks};
    PyObject *numbers = PyTuple_New(sizeof all / sizeof *all);
    for (Py_ssize_t i = 0; numbers != NULL && i < PyTuple_Size(numbers); i++) {
        PyObject *number = PyLong_FromUnsignedLongLong(all[i]);
        if (number == NULL || PyTuple_SetItem(numbers, i, number) < 0) Py_CLEAR(numbers);
    }
    return numbers;
}

static PyObject *quantile_between(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *given[3];
    st_value *values[3] = {NULL};
    st_py_call call;
    if (!PyArg_ParseTuple(arguments, "OOO:quantile_between", &given[0], &given[1], &given[2])) return NULL;
    const int32_t count = given[2] == Py_None ? 2 : 3;
    for (int32_t i = 0; i < count; i++)
        if ((values[i] = st_py_value_argument(state, given[i], "quantile_between")) == NULL) return NULL;
    if (st_py_begin(&call, state, count, values, INT64_MAX) < 0) return NULL;
    return st_py_finish(&call, st_value_quantile_between(values[0], values[1], values[2]));
}

int st_py_add_device_functions(PyObject *module) {
    static PyMethodDef functions[] = {
        {"use_gpus", use_gpus, METH_O, "Let tensors use GPUs. The argument is called with the name of an operation that fell back."},
        {"forbid_fallback", forbid_fallback, METH_O, "Set whether a fallback to the host is an error."},
        {"finish_device", finish_device, METH_O, "Wait for the work that is queued on a device."},
        {"trim_device", trim_device, METH_O, "Return a device's unused buffers to its driver."},
        {"device_counts", device_counts, METH_O, "Open a device, and return the members of st_device_counts."},
        {"quantile_between", quantile_between, METH_VARARGS, "Interpolate between pairs of elements on a GPU."},
        {"fingerprint", st_py_fingerprint, METH_VARARGS, "Return a hash that changes whenever a tensor of a list does, on any device."},
        {NULL, NULL, 0, NULL}};
    return PyModule_AddFunctions(module, functions);
}

/* ---- methods of Value ---- */

PyObject *st_py_value_device(PyObject *self, void *unused) {
    const st_py_value *object = st_py_own(self);
    (void)unused;
    return object->is_on_gpu ? PyUnicode_FromString(st_value_device(object->value)) : Py_NewRef(Py_None);
}

PyObject *st_py_value_to(PyObject *self, PyObject *device) {
    st_py_call call;
    st_value *x = st_py_current(st_py_own(self));
    const char *name = x != NULL ? begin_on(&call, st_py_own(self)->state, device, 1, &x) : NULL;
    return name == NULL ? NULL : st_py_finish(&call, st_value_to(x, name));
}
