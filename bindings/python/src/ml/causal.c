/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * causal.c - the bindings for spiraltorch.causal. A graph of causal.h schedules the stages and tracks their latency, while Python runs
 * them. This file also provides calls that another thread can interrupt with an exception.
 */
#include "common/handles.h"

static const char type[] = "spiraltorch._engine.causal", plan_type[] = "spiraltorch._engine.causal_plan";

static void destroy(void *causal) { st_causal_destroy(causal); }
static int read_graph(PyObject *handle, void *causal) { return (*(st_causal **)causal = st_py_handle_object(handle, type)) != NULL; }

static void destroy_plan(void *plan) { st_causal_plan_destroy(plan); }
static int read_plan(PyObject *handle, void *plan) { return (*(st_causal_plan **)plan = st_py_handle_object(handle, plan_type)) != NULL; }

static PyObject *number_if_ok(PyObject *module, st_status status, int64_t number) {
    return status == ST_OK ? PyLong_FromLongLong(number) : st_py_raise(st_py_state_of(module), status);
}

static PyObject *create(PyObject *module, PyObject *arguments) {
    st_causal_options options;
    st_causal *causal;
    long long waking;
    int is_parallel;
    st_causal_options_init(&options);
    if (!PyArg_ParseTuple(arguments, "idLp", &options.threads, &options.skip_threshold, &waking, &is_parallel)) return NULL;
    options.waking_ns = waking;
    const st_status status = is_parallel ? st_causal_create_parallel(NULL, &options, &causal) : st_causal_create(NULL, &options, &causal);
    return status == ST_OK ? st_py_handle_new(type, causal, destroy, NULL) : number_if_ok(module, status, 0);
}

static PyObject *add(PyObject *module, PyObject *arguments) {
    st_causal *causal;
    st_causal_stage stage;
    int32_t inputs[ST_CAUSAL_STAGES], number = 0;
    long long expected;
    unsigned long long needs, waits;
    int max_abandoned;
    st_causal_stage_init(&stage);
    if (!PyArg_ParseTuple(arguments, "O&spdLKKi", read_graph, &causal, &stage.name, &stage.must, &stage.effect, &expected, &needs, &waits,
                          &max_abandoned))
        return NULL;
    for (int32_t i = 0; i < ST_CAUSAL_STAGES; i++)
        if (needs >> i & 1) inputs[stage.input_count++] = i;
    stage.needed = stage.input_count;
    for (int32_t i = 0; i < ST_CAUSAL_STAGES; i++)
        if ((waits & ~needs) >> i & 1) inputs[stage.input_count++] = i;
    stage.expected_ns = expected;
    stage.inputs = inputs;
    st_status status = st_causal_add(causal, &stage, &number);
    if (status == ST_OK && max_abandoned != 0) status = st_causal_set_max_abandoned(causal, number, max_abandoned);
    return number_if_ok(module, status, number);
}

static PyObject *record(PyObject *module, PyObject *arguments) {
    st_causal *causal;
    int number, outcome;
    long long ns;
    if (!PyArg_ParseTuple(arguments, "O&iiL", read_graph, &causal, &number, &outcome, &ns)) return NULL;
    return number_if_ok(module, st_causal_record(causal, number, (st_causal_outcome)outcome, ns, NULL), 0);
}

static PyObject *adapt(PyObject *module, PyObject *arguments) {
    st_causal *causal;
    int number;
    double effect;
    if (!PyArg_ParseTuple(arguments, "O&id", read_graph, &causal, &number, &effect)) return NULL;
    return number_if_ok(module, st_causal_adapt(causal, number, effect), 0);
}

static PyObject *look(PyObject *module, PyObject *arguments) {
    st_causal *causal;
    int number;
    st_causal_seen seen = {.struct_size = sizeof seen};
    if (!PyArg_ParseTuple(arguments, "O&i", read_graph, &causal, &number)) return NULL;
    const st_status status = st_causal_look(causal, number, &seen);
    if (status != ST_OK) return number_if_ok(module, status, 0);
    return Py_BuildValue("dLLLLddyd", seen.effect, (long long)seen.runs, (long long)seen.used, (long long)seen.left_behind,
                         (long long)seen.failed, (double)seen.median_ns / 1e9, (double)seen.slow_ns / 1e9, seen.message, seen.influence);
}

/* ---- plans ---- */

static PyObject *make_plan(PyObject *module, PyObject *arguments) {
    PyObject *handle;
    st_causal *causal;
    st_causal_plan *plan;
    long long ceiling;
    int is_recorded;
    if (!PyArg_ParseTuple(arguments, "OLp", &handle, &ceiling, &is_recorded) || !read_graph(handle, &causal)) return NULL;
    const st_status status = is_recorded ? st_causal_compile(causal, ceiling, &plan) : st_causal_begin(causal, ceiling, &plan);
    return status == ST_OK ? st_py_handle_new(plan_type, plan, destroy_plan, handle) : number_if_ok(module, status, 0);
}

static PyObject *replay(PyObject *module, PyObject *arguments) {
    st_causal_plan *plan;
    PyObject *bytes;
    long long observations;
    if (!PyArg_ParseTuple(arguments, "SL", &bytes, &observations)) return NULL;
    const st_status status = st_causal_replay(NULL, PyBytes_AsString(bytes), (uint64_t)PyBytes_Size(bytes), observations, &plan);
    return status == ST_OK ? st_py_handle_new(plan_type, plan, destroy_plan, NULL) : number_if_ok(module, status, 0);
}

static PyObject *advance(PyObject *module, PyObject *arguments) {
    st_causal_plan *plan;
    st_causal_ending ending = {.struct_size = sizeof ending, .number = -1};
    st_causal_actions actions;
    long long now, start = 0, ns = 0;
    if (!PyArg_ParseTuple(arguments, "O&L|iiLLy", read_plan, &plan, &now, &ending.number, &ending.outcome, &start, &ns, &ending.message))
        return NULL;
    ending.start_ns = start;
    ending.ns = ns;
    actions.struct_size = sizeof actions;
    const st_status status = st_causal_plan_advance(plan, now, ending.number >= 0 ? &ending : NULL, &actions);
    if (status != ST_OK) return number_if_ok(module, status, 0);
    PyObject *starts = PyList_New(0);
    for (uint64_t rest = actions.start; rest != 0 && starts != NULL; rest &= rest - 1) {
        const int i = __builtin_ctzll(rest);
        PyObject *item = Py_BuildValue("iLL", i, (long long)actions.reserve_ns[i], (long long)actions.min_budget_ns[i]);
        if (st_py_append(starts, item) < 0) Py_CLEAR(starts);
    }
    return Py_BuildValue("NKKK", starts, (unsigned long long)actions.used, (unsigned long long)actions.left_behind,
                         (unsigned long long)actions.failed);
}

static PyObject *observe(PyObject *module, PyObject *arguments) {
    st_causal_plan *plan;
    int observation, number;
    long long ns;
    if (!PyArg_ParseTuple(arguments, "O&iiL", read_plan, &plan, &observation, &number, &ns)) return NULL;
    return number_if_ok(module, st_causal_plan_adapt(plan, (st_causal_observation)observation, number, ns), 0);
}

static PyObject *forecast(PyObject *module, PyObject *handle) {
    st_causal_plan *plan;
    st_causal_forecast found = {.struct_size = sizeof found};
    if (!read_plan(handle, &plan)) return NULL;
    const st_status status = st_causal_plan_read(plan, &found);
    if (status != ST_OK) return number_if_ok(module, status, 0);
    PyObject *steps = PyList_New(0);
    for (int32_t i = 0; i < found.count && steps != NULL; i++) {
        const st_causal_step *step = &found.steps[i];
        PyObject *item = Py_BuildValue("NiiLLd", st_py_text(step->name), step->fate, step->is_final, (long long)step->start_ns,
                                       (long long)step->end_ns, step->influence);
        if (st_py_append(steps, item) < 0) Py_CLEAR(steps);
    }
    return Py_BuildValue("NLLdL", steps, (long long)found.ceiling_ns, (long long)found.latency_ns, found.influence,
                         (long long)found.observations);
}

/* ---- exports. Each is written twice: once for its length. The GIL keeps it from changing in between. ---- */

typedef st_status (*exporter)(void *object, char *bytes, uint64_t capacity, uint64_t *length);

static st_status write_mermaid(void *causal, char *bytes, uint64_t capacity, uint64_t *length) {
    return st_causal_draw(causal, ST_CAUSAL_MERMAID, bytes, capacity, length);
}
static st_status write_dot(void *causal, char *bytes, uint64_t capacity, uint64_t *length) {
    return st_causal_draw(causal, ST_CAUSAL_DOT, bytes, capacity, length);
}
static st_status write_trace(void *plan, char *bytes, uint64_t capacity, uint64_t *length) {
    return st_causal_plan_trace(plan, bytes, capacity, length);
}
static st_status write_record(void *plan, char *bytes, uint64_t capacity, uint64_t *length) {
    return st_causal_plan_save(plan, bytes, capacity, length);
}

static PyObject *exported(PyObject *module, exporter write, void *object) {
    uint64_t length = 0;
    if (object == NULL) return NULL;
    st_status status = write(object, NULL, 0, &length);
    if (status != ST_OK) return number_if_ok(module, status, 0);
    char *bytes = PyMem_Malloc((size_t)length + 1);
    if (bytes == NULL) return PyErr_NoMemory();
    status = write(object, bytes, length + 1, &length);
    PyObject *result = status == ST_OK ? PyBytes_FromStringAndSize(bytes, (Py_ssize_t)length) : number_if_ok(module, status, 0);
    PyMem_Free(bytes);
    return result;
}

static PyObject *mermaid(PyObject *module, PyObject *graph) { return exported(module, write_mermaid, st_py_handle_object(graph, type)); }
static PyObject *dot(PyObject *module, PyObject *graph) { return exported(module, write_dot, st_py_handle_object(graph, type)); }
static PyObject *trace(PyObject *module, PyObject *plan) { return exported(module, write_trace, st_py_handle_object(plan, plan_type)); }
static PyObject *save(PyObject *module, PyObject *plan) { return exported(module, write_record, st_py_handle_object(plan, plan_type)); }

/* ---- interruptible calls ---- */

/*
 * `running` is a set that has the thread's number while the function runs. The GIL is held from its return until that is taken out and an
 * exception that came too late is withdrawn, so none reaches the code around it. Python could not promise that of itself.
 */
static PyObject *call_stoppably(PyObject *module, PyObject *arguments) {
    PyObject *running, *function, *kind, *error, *traceback;
    (void)module;
    if (!PyArg_ParseTuple(arguments, "O!O", &PySet_Type, &running, &function)) return NULL;
    PyObject *thread = PyLong_FromUnsignedLong(PyThread_get_thread_ident());
    PyObject *result = thread != NULL && PySet_Add(running, thread) == 0 ? PyObject_CallNoArgs(function) : NULL;
    PyErr_Fetch(&kind, &error, &traceback);
    PySet_Clear(running);
    PyThreadState_SetAsyncExc(PyThread_get_thread_ident(), NULL);
    PyErr_Restore(kind, error, traceback);
    Py_XDECREF(thread);
    return result;
}

static PyObject *stop_call(PyObject *module, PyObject *arguments) {
    PyObject *running, *exception;
    (void)module;
    if (!PyArg_ParseTuple(arguments, "O!O", &PySet_Type, &running, &exception)) return NULL;
    if (PySet_Size(running) == 0) Py_RETURN_NONE;
    PyObject *thread = PySet_Pop(running);
    const unsigned long number = thread != NULL ? PyLong_AsUnsignedLong(thread) : 0;
    Py_XDECREF(thread);
    if (PyErr_Occurred() != NULL) return NULL;
    PyThreadState_SetAsyncExc(number, exception);
    Py_RETURN_NONE;
}

/* Python 3.11 can deadlock if sys._current_frames collects garbage: https://github.com/python/cpython/issues/106883. */
static PyObject *call_without_gc(PyObject *module, PyObject *function) {
    (void)module;
    const int was_enabled = PyGC_Disable();
    PyObject *result = PyObject_CallNoArgs(function);
    if (was_enabled) PyGC_Enable();
    return result;
}

PyMethodDef st_py_stage_functions[] = {
    {"causal_create", create, METH_VARARGS, "Create an empty graph."},
    {"causal_add", add, METH_VARARGS, "Add a stage, and return its index."},
    {"causal_record", record, METH_VARARGS, "Record the end of an abandoned call."},
    {"causal_adapt", adapt, METH_VARARGS, "Set the effect of a stage."},
    {"causal_look", look, METH_VARARGS, "Return a stage's statistics."},
    {"causal_plan", make_plan, METH_VARARGS, "Make a plan, with or without a record."},
    {"causal_replay", replay, METH_VARARGS, "Rebuild a plan from a record, after a number of observations."},
    {"causal_advance", advance, METH_VARARGS, "Begin a run or end a stage. Return the stages to start, and the masks of outcomes."},
    {"causal_observe", observe, METH_VARARGS, "Adapt a plan to an observation."},
    {"causal_forecast", forecast, METH_O, "Return a plan's steps, ceiling, latency, influence and number of observations."},
    {"causal_mermaid", mermaid, METH_O, "Return a graph as a Mermaid flowchart."},
    {"causal_dot", dot, METH_O, "Return a graph in the DOT language."},
    {"causal_trace", trace, METH_O, "Return the trace of a plan."},
    {"causal_save", save, METH_O, "Return the record of a plan."},
    {"call_stoppably", call_stoppably, METH_VARARGS, "Calls a function, in which stop_call can raise an exception."},
    {"call_without_gc", call_without_gc, METH_O, "Call a built-in function with garbage collection off, unseen by other threads."},
    {"stop_call", stop_call, METH_VARARGS, "Raises an exception in that call, if it is running."},
    {NULL, NULL, 0, NULL}};
