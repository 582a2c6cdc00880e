/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* recordings.c - the functions of spiraltorch/recording.h. A recording is a capsule, which keeps the module and its tape alive. */
#include "spiraltorch/recording.h"
#include "tensor/value_object.h"
#include "tensor/values.h"

static const char capsule_name[] = "spiraltorch.recording";

static void destroy(PyObject *capsule) {
    PyObject *module = PyCapsule_GetContext(capsule);
    st_recording_destroy(PyCapsule_GetPointer(capsule, capsule_name));
    st_py_state_of(module)->live_values--;
    Py_DECREF(module);
}

static PyObject *begin_recording(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    st_recording *recording = NULL;
    const char *device;
    if (!PyArg_ParseTuple(arguments, "s:begin_recording", &device) || st_py_tape(state) == NULL ||
        st_py_check(state, st_recording_begin(state->tape, device, &recording)) < 0)
        return NULL;
    PyObject *capsule = PyCapsule_New(recording, capsule_name, destroy);
    if (capsule == NULL) return st_recording_destroy(recording), NULL;
    PyCapsule_SetContext(capsule, Py_NewRef(module));
    state->live_values++;
    state->replays++;
    return capsule;
}

static PyObject *end_recording(PyObject *module, PyObject *capsule) {
    st_recording *recording = PyCapsule_GetPointer(capsule, capsule_name);
    st_recording_info info = {.struct_size = sizeof info};
    if (recording == NULL) return NULL;
    const st_status status = st_recording_end(recording, &info);
    if (status == ST_E_UNSUPPORTED || status == ST_E_MEMORY) return st_py_text(st_last_message());
    if (st_py_check(st_py_state_of(module), status) < 0) return NULL;
    return Py_BuildValue("Kii", (unsigned long long)info.hash, info.writes_older, info.has_dropout);
}

static PyObject *replay_recording(PyObject *module, PyObject *arguments) {
    st_py_call call;
    PyObject *capsule;
    unsigned long long shift;
    if (!PyArg_ParseTuple(arguments, "OK:replay_recording", &capsule, &shift)) return NULL;
    st_recording *recording = PyCapsule_GetPointer(capsule, capsule_name);
    if (recording == NULL || st_py_begin(&call, st_py_state_of(module), 0, NULL, INT64_MAX) < 0) return NULL;
    const st_status status = st_recording_replay(recording, shift);
    const int outcome = st_py_end_with(&call, status == ST_E_STATE ? ST_OK : status);
    call.state->replays++;
    return outcome < 0 ? NULL : PyBool_FromLong(status == ST_OK);
}

static PyObject *upload(PyObject *module, PyObject *tensor) {
    st_py_state *state = st_py_state_of(module);
    st_py_call call;
    st_value *value = st_py_value_argument(state, tensor, "tensor");
    if (value == NULL || st_py_begin(&call, state, 1, &value, INT64_MAX) < 0) return NULL;
    return st_py_end_with(&call, st_value_upload(value)) < 0 ? NULL : Py_NewRef(Py_None);
}

int st_py_add_recording_functions(PyObject *module) {
    static PyMethodDef functions[] = {
        {"begin_recording", begin_recording, METH_VARARGS, "Record this thread's work on a device."},
        {"end_recording", end_recording, METH_O, "Return (hash, writes_older, has_dropout), or why the recording has failed."},
        {"replay_recording", replay_recording, METH_VARARGS,
         "Queue a recording, with shifted dropout draws. Returns False if it is outdated."},
        {"upload", upload, METH_O, "Upload the elements of a GPU tensor if only the host has them."},
        {NULL, NULL, 0, NULL}};
    return PyModule_AddFunctions(module, functions);
}
