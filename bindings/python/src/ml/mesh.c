/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* mesh.c - the bindings for spiraltorch.mesh: an agent of mesh.h as a handle. It is used only under the GIL, so it needs no lock. */
#include "common/handles.h"

static const char type[] = "spiraltorch._engine.agent";

/* An agent, with what is needed to check and hold the buffers of a call. */
typedef struct holder {
    st_agent *agent;
    Py_ssize_t count;
    st_shared_array *arrays; /* their names are valid only during creation */
    Py_buffer *views;
    void **data;
} holder;

static void destroy(void *object) {
    holder *held = object;
    st_agent_destroy(held->agent);
    PyMem_Free(held->arrays);
    PyMem_Free(held->views);
    PyMem_Free((void *)held->data);
    PyMem_Free(held);
}

static int read_holder(PyObject *handle, void *held) { return (*(holder **)held = st_py_handle_object(handle, type)) != NULL; }

static int read_agent(PyObject *handle, void *agent) {
    holder *held;
    if (!read_holder(handle, (void *)&held)) return 0;
    *(st_agent **)agent = held->agent;
    return 1;
}

static st_agent_info info_of(const st_agent *agent) {
    st_agent_info info = {.struct_size = sizeof info};
    (void)st_agent_get_info(agent, &info);
    return info;
}

static void close_buffers(holder *held) {
    for (Py_ssize_t i = 0; i < held->count; i++) {
        if (held->data[i] != NULL) PyBuffer_Release(&held->views[i]);
        held->data[i] = NULL;
    }
}

/* Opens a list with a writable, contiguous buffer or None for each array. Returns 0 with an exception; call close_buffers either way. */
static int open_buffers(holder *held, PyObject *buffers) {
    for (Py_ssize_t i = 0; i < held->count; i++) {
        PyObject *buffer = PyList_GetItem(buffers, i);
        if (buffer == Py_None) continue;
        if (buffer == NULL || PyObject_GetBuffer(buffer, &held->views[i], PyBUF_WRITABLE) < 0) return 0;
        held->data[i] = held->views[i].buf;
        if (held->views[i].len != held->arrays[i].count * (held->arrays[i].dtype == ST_F64 ? 8 : 4)) {
            PyErr_Format(PyExc_ValueError, "buffer %zd does not have the size of its array", i);
            return 0;
        }
    }
    return 1;
}

/* Reads a list of (name, count, is_double, role, checksum). Returns NULL with an exception. */
static holder *describe_arrays(PyObject *arrays) {
    holder *held = PyMem_Calloc(1, sizeof *held);
    if (held == NULL) return (holder *)PyErr_NoMemory();
    held->count = PyList_Size(arrays);
    held->arrays = PyMem_Calloc((size_t)held->count, sizeof *held->arrays);
    held->views = PyMem_Calloc((size_t)held->count, sizeof *held->views);
    held->data = (void **)PyMem_Calloc((size_t)held->count, sizeof *held->data);
    int is_good = held->arrays != NULL && held->views != NULL && held->data != NULL;
    if (!is_good) PyErr_NoMemory();
    for (Py_ssize_t i = 0; i < held->count && is_good; i++) {
        st_shared_array *array = &held->arrays[i];
        unsigned int count = 0;
        unsigned long long checksum = 0;
        int is_double = 0;
        is_good = PyArg_ParseTuple(PyList_GetItem(arrays, i), "zIpiK", &array->name, &count, &is_double, &array->role, &checksum);
        array->count = count;
        array->checksum = checksum;
        array->dtype = is_double ? ST_F64 : ST_F32;
    }
    if (is_good) return held;
    destroy(held);
    return NULL;
}

static PyObject *create(PyObject *module, PyObject *arguments) {
    PyObject *arrays, *buffers, *topos;
    unsigned long long id, run;
    st_agent_options options;
    st_sharing_options sharing = {.struct_size = sizeof sharing};
    st_agent_options_init(&options, 0);
    if (!PyArg_ParseTuple(arguments, "O!O!KKddppppddpO", &PyList_Type, &arrays, &PyList_Type, &buffers, &id, &run, &options.damping,
                          &options.part, &options.joins, &sharing.rejoins, &sharing.always_averages, &sharing.takes_back, &sharing.share,
                          &sharing.patience, &sharing.never_waits, &topos))
        return NULL;
    options.id = id;
    options.run = run;
    if (topos != Py_None && (options.topos = st_py_handle_object(topos, "spiraltorch.topos")) == NULL) return NULL;
    holder *held = describe_arrays(arrays);
    if (held == NULL) return NULL;
    st_status status = ST_E_ARGUMENT; /* st_py_raise keeps an exception that is already set */
    if (open_buffers(held, buffers))
        status = st_agent_create_shared(NULL, (int32_t)held->count, held->arrays, held->data, &options, &sharing, &held->agent);
    close_buffers(held);
    if (status == ST_OK) return st_py_handle_new(type, held, destroy, topos);
    destroy(held);
    return st_py_raise(st_py_state_of(module), status);
}

static PyObject *connect_to(PyObject *module, PyObject *arguments) {
    st_agent *agent;
    unsigned long long id;
    return PyArg_ParseTuple(arguments, "O&K", read_agent, &agent, &id) ? st_py_none_if_ok(module, st_agent_connect(agent, id)) : NULL;
}

static PyObject *drop(PyObject *module, PyObject *arguments) {
    st_agent *agent;
    unsigned long long id;
    int take_back;
    if (!PyArg_ParseTuple(arguments, "O&Kp", read_agent, &agent, &id, &take_back)) return NULL;
    return st_py_none_if_ok(module, st_agent_drop(agent, id, take_back));
}

static PyObject *begin_step(PyObject *module, PyObject *arguments) {
    holder *held;
    PyObject *buffers;
    long long updates;
    double now;
    if (!PyArg_ParseTuple(arguments, "O&O!Ld", read_holder, &held, &PyList_Type, &buffers, &updates, &now)) return NULL;
    const st_status status = open_buffers(held, buffers) ? st_agent_begin_step(held->agent, held->data, updates, now) : ST_E_ARGUMENT;
    close_buffers(held);
    return st_py_none_if_ok(module, status);
}

static PyObject *end_step(PyObject *module, PyObject *arguments) {
    holder *held;
    PyObject *buffers;
    if (!PyArg_ParseTuple(arguments, "O&O!", read_holder, &held, &PyList_Type, &buffers)) return NULL;
    const st_status status = open_buffers(held, buffers) ? st_agent_end_step(held->agent, held->data) : ST_E_ARGUMENT;
    close_buffers(held);
    return st_py_none_if_ok(module, status);
}

static PyObject *expect(PyObject *module, PyObject *arguments) {
    st_agent *agent;
    int expects;
    if (!PyArg_ParseTuple(arguments, "O&p", read_agent, &agent, &expects)) return NULL;
    return st_py_none_if_ok(module, st_agent_expect(agent, expects));
}

static PyObject *end_wait(PyObject *module, PyObject *handle) {
    st_agent *agent;
    return read_agent(handle, &agent) ? st_py_none_if_ok(module, st_agent_end_wait(agent)) : NULL;
}

static PyObject *wants(PyObject *module, PyObject *arguments) {
    st_agent *agent;
    int index;
    (void)module;
    return PyArg_ParseTuple(arguments, "O&i", read_agent, &agent, &index) ? PyBool_FromLong(st_agent_wants(agent, index)) : NULL;
}

typedef st_status message_writer(st_agent *agent, uint64_t neighbour, void *message, int64_t capacity, int64_t *size);

static PyObject *write_with(message_writer *write, PyObject *module, PyObject *arguments) {
    st_agent *agent;
    unsigned long long id;
    Py_buffer message;
    int64_t size;
    if (!PyArg_ParseTuple(arguments, "O&Kw*", read_agent, &agent, &id, &message)) return NULL;
    const st_status status = write(agent, id, message.buf, message.len, &size);
    PyBuffer_Release(&message);
    return status == ST_OK ? PyLong_FromLongLong(size) : st_py_raise(st_py_state_of(module), status);
}

static PyObject *write_message(PyObject *module, PyObject *arguments) { return write_with(st_agent_write, module, arguments); }
static PyObject *write_progress(PyObject *module, PyObject *arguments) { return write_with(st_agent_write_progress, module, arguments); }

static PyObject *read_message(PyObject *module, PyObject *arguments) {
    st_agent *agent;
    Py_buffer message;
    if (!PyArg_ParseTuple(arguments, "O&y*", read_agent, &agent, &message)) return NULL;
    const st_status status = st_agent_read(agent, message.buf, message.len);
    PyBuffer_Release(&message);
    return st_py_none_if_ok(module, status);
}

static PyObject *sender(PyObject *module, PyObject *given) {
    Py_buffer message;
    uint64_t id, life;
    if (PyObject_GetBuffer(given, &message, PyBUF_SIMPLE) < 0) return NULL;
    const st_status status = st_agent_sender(message.buf, message.len, &id, &life);
    PyBuffer_Release(&message);
    return status == ST_OK ? Py_BuildValue("KK", (unsigned long long)id, (unsigned long long)life) : st_py_none_if_ok(module, status);
}

static PyObject *settle(PyObject *module, PyObject *arguments) {
    st_agent *agent;
    double tolerance;
    return PyArg_ParseTuple(arguments, "O&d", read_agent, &agent, &tolerance) ? st_py_none_if_ok(module, st_agent_settle(agent, tolerance))
                                                                              : NULL;
}

static PyObject *flag(int32_t is_set) { return is_set ? Py_True : Py_False; }

static PyObject *describe(PyObject *module, PyObject *handle) {
    st_agent *agent;
    (void)module;
    if (!read_agent(handle, &agent)) return NULL;
    const st_agent_info info = info_of(agent);
    PyObject *links = PyList_New(info.neighbours);
    for (int32_t i = 0; i < info.neighbours && links != NULL; i++) {
        st_neighbour_info link = {.struct_size = sizeof link};
        (void)st_agent_get_neighbour(agent, i, &link);
        PyObject *one = Py_BuildValue("KOOLdO", (unsigned long long)link.id, flag(link.awaits), flag(link.is_settled),
                                      (long long)link.exchanges, link.residual, flag(link.is_refused));
        if (one == NULL || PyList_SetItem(links, i, one) < 0) Py_CLEAR(links);
    }
    if (links == NULL) return NULL;
    return Py_BuildValue("LOOOdOOON", (long long)st_agent_message_size(agent), flag(info.is_settled), flag(info.is_joining),
                         flag(info.has_rejoined), info.progress, flag(info.must_wait), flag(info.is_rejected), flag(info.has_uneven_finish),
                         links);
}

PyMethodDef st_py_agent_functions[] = {
    {"agent_create", create, METH_VARARGS, "Create an agent that shares arrays in place."},
    {"agent_connect", connect_to, METH_VARARGS, "Open a link to a neighbor."},
    {"agent_drop", drop, METH_VARARGS, "Ends a link."},
    {"agent_begin_step", begin_step, METH_VARARGS, "Add the local changes of the arrays."},
    {"agent_end_step", end_step, METH_VARARGS, "Write the agent's value to the arrays."},
    {"agent_expect", expect, METH_VARARGS, "Say whether a neighbor without a link is still expected."},
    {"agent_end_wait", end_wait, METH_O, "End the agent's wait for its neighbors."},
    {"agent_wants", wants, METH_VARARGS, "Return whether a frozen array differs from a neighbor's, or a neighbor needs it."},
    {"agent_write", write_message, METH_VARARGS, "Write the next message for a neighbor to a buffer, and return its size."},
    {"agent_write_progress", write_progress, METH_VARARGS, "The same for a report of progress, if one is due."},
    {"agent_read", read_message, METH_VARARGS, "Process a received message."},
    {"agent_sender", sender, METH_O, "Return a message's sender id and incarnation."},
    {"agent_settle", settle, METH_VARARGS, "Announce that training has ended or resumed."},
    {"agent_info", describe, METH_O, "Return the status of the agent and its links."},
    {NULL, NULL, 0, NULL}};
