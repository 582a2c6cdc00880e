/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tuning.c - a survey as an object: one step measures one cell, so that Python draws the bar, keeps the time and the files. */
#include "planner/tuning.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/arguments.h"
#include "common/handles.h"
#include "common/json_parser.h"
#include "planner/planning.h"

enum { MOST_SERIES = 16, MOST_ENTRIES = 64, GRID_BYTES = 128 << 20 };

typedef struct survey {
    PyObject head;
    st_py_context *context;
    st_survey *survey;
    st_survey_device found;
    st_tuner *tuner;
    st_context *by_default; /* without rules, tables and drivers; NULL until the gains are first counted */
    char device[32];        /* the id that was asked for */
    Py_buffer data;  /* what the tuner measures on; obj is NULL if it generates its own */
    Py_buffer lengths; /* likewise */
    int is_busy;     /* one thread measures */
    int interrupted; /* a signal handler or `check` raised an exception in that thread */
    PyObject *check; /* borrowed during a step, and called between its runs; may be NULL */
    PyObject *rejected; /* a list of messages about wrong plans, and winners that were not confirmed */
    PyObject *untried;  /* a list of messages about candidates for which there was no time */
    int is_sorted;
} survey;

static void survey_dealloc(PyObject *self) {
    PyTypeObject *type = Py_TYPE(self);
    survey *made = (survey *)self;
    st_tuner_destroy(made->tuner);
    st_context_destroy(made->by_default);
    st_survey_destroy(made->survey);
    Py_XDECREF(made->rejected);
    Py_XDECREF(made->untried);
    if (made->data.obj != NULL) PyBuffer_Release(&made->data);
    if (made->lengths.obj != NULL) PyBuffer_Release(&made->lengths);
    if (made->context != NULL && st_py_context_leave(made->context) < 0) PyErr_WriteUnraisable(self);
    PyObject_Free(self);
    Py_DECREF(type);
}

/* ---- making one ---------------------------------------------------------------------------------------------------------- */

typedef struct lists {
    int32_t kinds[MOST_SERIES], threads[MOST_SERIES];
    st_dtype dtypes[MOST_SERIES];
    int64_t shapes[2 * MOST_ENTRIES], k[MOST_ENTRIES];
} lists;

static int read_kind(PyObject *item, const char *name, int32_t *number) {
    static const char *const words[] = {"topk", "midk", "bottomk", "fft", "matmul", NULL};
    static const int32_t kinds[] = {ST_TOPK, ST_MIDK, ST_BOTTOMK, ST_FFT, ST_MATMUL};
    int32_t position;
    if (st_py_read_word(item, name, words, &position) < 0) return -1;
    *number = kinds[position];
    return 0;
}

static int read_threads(PyObject *item, const char *name, int32_t *number) {
    int64_t wide;
    if (st_py_read_integer(item, name, &wide) < 0) return -1;
    *number = wide >= 1 && wide <= 4096 ? (int32_t)wide : -1;
    if (*number > 0) return 0;
    PyErr_Format(PyExc_ValueError, "%s: %lld is not in 1 to 4096", name, (long long)wide);
    return -1;
}

/* The items of a sequence, each by `read`; None and no items leave *count 0. */
static int read_narrow(PyObject *given, const char *name, int (*read_item)(PyObject *, const char *, int32_t *), int32_t *numbers, int32_t *count) {
    const Py_ssize_t length = given == Py_None ? 0 : PySequence_Size(given);
    if (length < 0) return -1;
    if (length > MOST_SERIES) {
        PyErr_Format(PyExc_ValueError, "%s: %zd entries are too many; give up to %d", name, length, (int)MOST_SERIES);
        return -1;
    }
    for (Py_ssize_t i = 0; i < length; i++) {
        PyObject *item = PySequence_GetItem(given, i);
        const int failed = item == NULL || read_item(item, name, &numbers[i]) < 0;
        Py_XDECREF(item);
        if (failed) return -1;
    }
    *count = (int32_t)length;
    return 0;
}

/* Integers, `each` of them to an item: 1, or 2 for pairs. */
static int read_wide(PyObject *given, const char *name, int each, int64_t *numbers, int32_t *count) {
    const Py_ssize_t length = given == Py_None ? 0 : PySequence_Size(given);
    if (length < 0) return -1;
    if (length > MOST_ENTRIES) {
        PyErr_Format(PyExc_ValueError, "%s: %zd entries are too many; give up to %d", name, length, (int)MOST_ENTRIES);
        return -1;
    }
    for (Py_ssize_t i = 0; i < length; i++) {
        PyObject *item = PySequence_GetItem(given, i);
        int failed = item == NULL;
        if (!failed && each == 1) failed = st_py_read_integer(item, name, &numbers[i]) < 0;
        for (int part = 0; part < each && each > 1 && !failed; part++) {
            PyObject *number = PySequence_Size(item) == each ? PySequence_GetItem(item, part) : NULL;
            if (number == NULL && !PyErr_Occurred())
                PyErr_Format(PyExc_ValueError, "%s: expected pairs of rows and columns; to tune on an array, pass it as data=", name);
            failed = number == NULL || st_py_read_integer(number, name, &numbers[each * i + part]) < 0;
            Py_XDECREF(number);
        }
        Py_XDECREF(item);
        if (failed) return -1;
    }
    *count = (int32_t)length;
    return 0;
}

/* Asked without the GIL. */
static int32_t is_interrupted(void *user) {
    survey *made = user;
    const PyGILState_STATE gil = PyGILState_Ensure();
    if (!made->interrupted && PyErr_CheckSignals() < 0) made->interrupted = 1;
    if (!made->interrupted && made->check != NULL) {
        PyObject *result = PyObject_CallNoArgs(made->check);
        made->interrupted = result == NULL;
        Py_XDECREF(result);
    }
    PyGILState_Release(gil);
    return made->interrupted;
}

/* Called without the GIL. */
static void keep_message(survey *made, PyObject *list, const char *message) {
    const PyGILState_STATE gil = PyGILState_Ensure();
    PyObject *text = st_py_text(message);
    if (st_py_append(list, text) < 0) made->interrupted = 1;
    PyGILState_Release(gil);
}

static void keep_rejection(void *user, const char *message) { keep_message(user, ((survey *)user)->rejected, message); }
static void keep_untried(void *user, const char *message) { keep_message(user, ((survey *)user)->untried, message); }

/* A cell's rounds are cut short where the coarse grid would else take more than half of the budget. */
static st_status open_tuner(survey *made, const char *device, int is_grid, int has_data, int for_tensors, double budget, uint64_t seed) {
    int64_t recorded, coarse;
    st_survey_counts(made->survey, &recorded, &coarse);
    const double share = 0.5 * budget / (double)(coarse > 0 ? coarse : 1);
    const st_tuner_options options = {.struct_size = sizeof options,
                                      .leaves_out = is_grid,
                                      .device = device,
                                      .seed = seed,
                                      .limit_ns = 1e9 * fmin(fmax(share, 0.05), 2),
                                      .admission_ns = has_data ? 1e9 * share : 0,
                                      .user = made,
                                      .stops = is_interrupted,
                                      .wrong = keep_rejection,
                                      .rejected = keep_rejection,
                                      .untried = keep_untried,
                                      .for_tensors = for_tensors};
    return st_tuner_create(st_py_context_engine(made->context), &options, &made->tuner);
}

/* A refusal of the lists names a field of the survey's options, which here is an argument. */
static void raise_lists(const st_py_state *state, st_status status) {
    static const char field[] = "options.";
    const char *message = st_last_message();
    if (status != ST_E_ARGUMENT || strncmp(message, field, sizeof field - 1) != 0) st_py_raise(state, status);
    else PyErr_Format(PyExc_ValueError, "%s", message + sizeof field - 1);
}

static PyObject *survey_new(PyTypeObject *type, PyObject *arguments, PyObject *words) {
    static char *names[] = {"kinds", "dtypes", "threads", "shapes", "k", "device", "budget", "seed", "has_data", "for_tensors", NULL};
    st_py_state *state = st_py_state_of_type(type);
    PyObject *kinds, *dtypes, *threads, *shapes, *k, *device;
    double budget;
    int has_data = 0, for_tensors = 0;
    unsigned long long seed;
    const char *id;
    lists given;
    st_survey_options options = {.struct_size = sizeof options, .kinds = given.kinds, .dtypes = given.dtypes, .threads = given.threads,
                                 .shapes = given.shapes, .k = given.k, .most_bytes = GRID_BYTES};
    if (!PyArg_ParseTupleAndKeywords(arguments, words, "OOOOOOdK|pp:Survey", names, &kinds, &dtypes, &threads, &shapes, &k, &device,
                                     &budget, &seed, &has_data, &for_tensors))
        return NULL;
    if (st_py_read_device(device, &id) < 0 || read_narrow(kinds, "kinds", read_kind, given.kinds, &options.kind_count) < 0 ||
        read_narrow(dtypes, "dtypes", st_py_read_dtype, given.dtypes, &options.dtype_count) < 0 ||
        read_narrow(threads, "threads", read_threads, given.threads, &options.thread_count) < 0 ||
        read_wide(shapes, "shapes", 2, given.shapes, &options.shape_count) < 0 || read_wide(k, "k", 1, given.k, &options.k_count) < 0)
        return NULL;
    survey *made = (survey *)PyType_GenericAlloc(type, 0);
    if (made == NULL) return NULL;
    made->rejected = PyList_New(0);
    made->untried = made->rejected != NULL ? PyList_New(0) : NULL;
    made->context = made->untried != NULL ? st_py_context_enter(state) : NULL;
    if (made->context != NULL) {
        const st_context *engine = st_py_context_engine(made->context);
        made->found.struct_size = sizeof made->found;
        snprintf(made->device, sizeof made->device, "%s", id != NULL ? id : "auto");
        st_status status = st_survey_device_of(engine, id, &made->found);
        if (options.thread_count == 0) { /* on a device those of a call do not matter; 0 says so */
            const int32_t all = st_context_threads(engine), is_cpu = strcmp(made->found.backend, "cpu") == 0;
            given.threads[0] = is_cpu ? 1 : 0;
            given.threads[1] = all;
            options.thread_count = is_cpu && all > 1 ? 2 : 1;
        }
        if (status == ST_OK) status = st_survey_create(NULL, &options, &made->survey);
        if (status == ST_OK) status = open_tuner(made, id, options.shape_count == 0, has_data, for_tensors, budget, seed);
        for (int32_t i = 0; i < options.kind_count && status == ST_OK; i++)
            if (given.kinds[i] == ST_MATMUL) status = st_tuner_enable_matmul(made->tuner);
        if (status == ST_OK) return (PyObject *)made;
        raise_lists(state, status);
    }
    Py_DECREF(made);
    return NULL;
}

/* ---- steps --------------------------------------------------------------------------------------------------------------- */

static PyObject *finding_dict(const st_survey_finding *finding) {
    const st_survey_cell *cell = &finding->cell;
    return Py_BuildValue("{s:s,s:s,s:i,s:L,s:L,s:L,s:L,s:d,s:d}", "kind", st_kind_name(cell->kind), "dtype", st_py_dtype_name(cell->dtype),
                         "threads", cell->threads, "rows", (long long)cell->rows, "cols", (long long)cell->cols, "k", (long long)cell->k, "n",
                         (long long)finding->n, "ns", finding->n > 0 ? exp(finding->mean_log_ns) : 0.0, "gain", finding->gain);
}

static int begin(survey *made, st_py_state *state) {
    if (st_py_context_is_gone(made->context)) st_py_raise_error(state, ST_E_STATE, "the process was forked; tune again in the child", NULL);
    else if (made->is_busy) st_py_raise_error(state, ST_E_STATE, "another thread is measuring", NULL);
    else return 0;
    return -1;
}

static PyObject *survey_step(PyObject *self, PyObject *arguments) {
    survey *made = (survey *)self;
    st_py_state *state = st_py_state_of_type(Py_TYPE(self));
    st_survey_cell cell;
    st_survey_finding finding;
    int32_t more = 0, stopped = 0;
    st_status status;
    PyObject *check = Py_None;
    if (!PyArg_ParseTuple(arguments, "|O:step", &check) || begin(made, state) < 0) return NULL;
    made->check = check == Py_None ? NULL : check;
    made->is_busy = 1;
    Py_BEGIN_ALLOW_THREADS
    status = st_survey_next(made->survey, &cell, &more);
    if (status == ST_OK && more) status = st_tuner_measure(made->tuner, &cell, &finding, &stopped);
    if (status == ST_OK && more && !stopped) status = st_survey_record(made->survey, &finding);
    Py_END_ALLOW_THREADS
    made->check = NULL;
    made->is_busy = 0;
    if (made->interrupted) {
        made->interrupted = 0;
        return NULL;
    }
    if (status != ST_OK) return st_py_raise(state, status);
    if (more) return finding_dict(&finding);
    Py_RETURN_NONE;
}

static st_rank_request request_of(const survey *made, const st_survey_cell *cell) {
    st_rank_request request;
    st_rank_request_init(&request, cell->kind, cell->rows, cell->cols, cell->k);
    request.dtype = cell->dtype;
    request.threads = cell->threads;
    request.order = made->is_sorted ? ST_SORTED : ST_UNSORTED;
    return request;
}

/* A winner that is kept for its own shape alone has a stored gain of 0. Its real gain is the distance of the default, one of its rivals. */
static double measured_gain(survey *made, const st_survey_finding *finding) {
    st_context *engine = st_py_context_engine(made->context);
    const st_context_options bare = {.struct_size = sizeof bare, .threads = st_context_threads(engine), .heuristics = ST_HEURISTICS_NONE,
                                     .wgpu_library = "none", .cuda_library = "none", .hip_library = "none"};
    const st_rank_request request = request_of(made, &finding->cell);
    st_plan winner, plan;
    if (finding->gain > 0) return finding->gain;
    if (made->by_default == NULL && st_context_create_with_parser(&bare, NULL, &made->by_default) != ST_OK) return 0;
    if (st_plan_with_choice(engine, &request, made->device, &finding->choice, &winner) != ST_OK) return 0;
    if (st_plan_request(made->by_default, &request, NULL, &winner.caps, &plan) != ST_OK) return 0;

    for (int32_t i = 0; i < finding->rival_count; i++)
        if (memcmp(&finding->rivals[i].choice, &plan.choice, sizeof plan.choice) == 0) return fmax(finding->rivals[i].behind, 0);
    return 0;
}

static PyObject *survey_counts(PyObject *self, PyObject *unused) {
    survey *made = (survey *)self;
    int64_t recorded, coarse, changed = 0;
    double gain = 0;
    (void)unused;
    st_survey_counts(made->survey, &recorded, &coarse);
    for (int64_t i = 0; i < recorded; i++) {
        st_survey_finding finding = {.struct_size = sizeof finding};
        if (st_survey_at(made->survey, i, &finding) != ST_OK) continue;
        const double measured = measured_gain(made, &finding);
        changed += measured > 0;
        gain += measured / (double)recorded;
    }
    return Py_BuildValue("{s:L,s:L,s:L,s:L,s:d}", "cells", (long long)recorded, "coarse", (long long)coarse, "changed", (long long)changed,
                         "wrong", (long long)st_tuner_wrong(made->tuner), "gain", exp(gain));
}

static PyObject *survey_set_data(PyObject *self, PyObject *arguments) {
    survey *made = (survey *)self;
    st_py_state *state = st_py_state_of_type(Py_TYPE(self));
    PyObject *data, *name;
    long long rows, cols;
    st_dtype dtype;
    Py_buffer view;
    if (!PyArg_ParseTuple(arguments, "OOLL", &data, &name, &rows, &cols) || st_py_read_dtype(name, "data", &dtype) < 0) return NULL;
    if (PyObject_GetBuffer(data, &view, PyBUF_C_CONTIGUOUS) < 0) return NULL;
    if (rows < 1 || cols < 1 || view.len / st_dtype_size(dtype) / rows != cols) {
        PyErr_Format(PyExc_ValueError, "data: does not have %lld x %lld elements", rows, cols);
    } else if (begin(made, state) == 0) {
        const st_status status = st_tuner_set_data(made->tuner, dtype, rows, cols, view.buf);
        if (status != ST_OK) st_py_raise(state, status);
    }
    if (PyErr_Occurred()) {
        PyBuffer_Release(&view);
        return NULL;
    }
    if (made->data.obj != NULL) PyBuffer_Release(&made->data);
    made->data = view;
    Py_RETURN_NONE;
}

/* (sorted, None or a buffer with an int64 for each row of the data) */
static PyObject *survey_set_form(PyObject *self, PyObject *arguments) {
    survey *made = (survey *)self;
    st_py_state *state = st_py_state_of_type(Py_TYPE(self));
    PyObject *lengths;
    if (!PyArg_ParseTuple(arguments, "pO", &made->is_sorted, &lengths) || begin(made, state) < 0) return NULL;
    if (lengths != Py_None && PyObject_GetBuffer(lengths, &made->lengths, PyBUF_C_CONTIGUOUS) < 0) return NULL;
    const st_status status = st_tuner_set_form(made->tuner, made->is_sorted ? ST_SORTED : ST_UNSORTED, made->lengths.buf, &made->found);
    return status == ST_OK ? Py_NewRef(Py_None) : st_py_raise(state, status);
}

/* The fields of spiraltorch.tuning.Gain for each cell, and the table as text. */
static PyObject *gains_tuple(const st_py_state *state, const st_tuner_gain *gains, int32_t count) {
    static const char *const verdicts[] = {"default", "current", "faster", "unclear"};
    PyObject *list = PyList_New(0), *result = NULL;
    for (int32_t i = 0; list != NULL && i < count; i++) {
        const st_tuner_gain *gain = &gains[i];
        const st_survey_cell *cell = &gain->cell;
        PyObject *item = Py_BuildValue("(ssLLLisssddddd)", st_kind_name(cell->kind), st_py_dtype_name(cell->dtype), (long long)cell->rows,
                                       (long long)cell->cols, (long long)cell->k, cell->threads, verdicts[gain->verdict], gain->kernel_before,
                                       gain->kernel_after, gain->before_ns, gain->after_ns, gain->speedup, gain->low, gain->high);
        if (st_py_append(list, item) < 0) Py_CLEAR(list);
    }
    if (list == NULL) return NULL;
    uint64_t length = 0;
    (void)st_tuner_gains_text(gains, count, NULL, 0, &length);
    char *text = malloc((size_t)length + 1);
    if (text == NULL) {
        PyErr_NoMemory();
    } else {
        const st_status status = st_tuner_gains_text(gains, count, text, length + 1, &length);
        result = status == ST_OK ? Py_BuildValue("(Os)", list, text) : st_py_raise(state, status);
    }
    free(text);
    Py_DECREF(list);
    return result;
}

static PyObject *survey_gains(PyObject *self, PyObject *arguments) {
    survey *made = (survey *)self;
    st_py_state *state = st_py_state_of_type(Py_TYPE(self));
    int most;
    int32_t count = 0, stopped = 0;
    st_status status;
    if (!PyArg_ParseTuple(arguments, "i", &most) || begin(made, state) < 0) return NULL;
    st_tuner_gain *gains = calloc(most > 0 ? (size_t)most : 1, sizeof *gains);
    if (gains == NULL) return PyErr_NoMemory();
    made->is_busy = 1;
    Py_BEGIN_ALLOW_THREADS
    status = st_tuner_gains(made->tuner, made->survey, gains, most, &count, &stopped);
    Py_END_ALLOW_THREADS
    made->is_busy = 0;
    PyObject *result = made->interrupted ? NULL : status == ST_OK ? gains_tuple(state, gains, count) : st_py_raise(state, status);
    made->interrupted = 0;
    free(gains);
    return result;
}

/* Whether rules give a request another plan than its winner. Fields that have no effect change no time. */
static int is_overridden(st_context *engine, const st_rank_request *request, const st_plan_place *place, const st_choice *winner) {
    st_plan used, won;
    if (st_plan_for(engine, request, place, &used) != ST_OK) return 0;
    if (used.source != ST_SOURCE_DSL && used.source != ST_SOURCE_SOFTLOGIC) return 0;
    return st_plan_with_choice(engine, request, used.device, winner, &won) == ST_OK &&
           (strcmp(used.kernel, won.kernel) != 0 || used.predicted_ns != won.predicted_ns);
}

/* This asks the module's context, which after an installation is newer than the survey's. */
static PyObject *survey_overridden(PyObject *self, PyObject *device) {
    survey *made = (survey *)self;
    st_py_state *state = st_py_state_of_type(Py_TYPE(self));
    st_plan_place place = {.struct_size = sizeof place, .has_lengths = made->lengths.buf != NULL};
    st_survey_finding finding = {.struct_size = sizeof finding};
    st_py_context *context = begin(made, state) < 0 || st_py_read_device(device, &place.device) < 0 ? NULL : st_py_context_enter(state);
    if (context == NULL) return NULL;
    st_context *engine = st_py_context_engine(context);
    PyObject *plans = PyList_New(0);
    for (int64_t i = 0; plans != NULL && st_survey_at(made->survey, i, &finding) == ST_OK; i++) {
        const st_rank_request request = request_of(made, &finding.cell);
        if (finding.n == 0 || !is_overridden(engine, &request, &place, &finding.choice)) continue;
        PyObject *plan = st_py_plan_dict(state, engine, &request, &place);
        if (st_py_append(plans, plan) < 0) Py_CLEAR(plans);
    }
    if (st_py_context_leave(context) < 0) Py_CLEAR(plans);
    return plans;
}

/* A path as the file system's bytes, owned. */
static PyObject *path_bytes(PyObject *path) {
    PyObject *bytes = NULL;
    return PyUnicode_FSConverter(path, &bytes) ? bytes : NULL;
}

static PyObject *with_state(PyObject *self, PyObject *arguments, st_status (*call)(st_survey *, const char *, const char *)) {
    survey *made = (survey *)self;
    st_py_state *state = st_py_state_of_type(Py_TYPE(self));
    PyObject *path = NULL;
    const char *signature;
    if (!PyArg_ParseTuple(arguments, "O&s", PyUnicode_FSConverter, &path, &signature)) return NULL;
    st_status status = ST_OK;
    if (begin(made, state) == 0) status = call(made->survey, PyBytes_AsString(path), signature);
    Py_DECREF(path);
    if (PyErr_Occurred()) return NULL;
    if (status != ST_OK) return st_py_raise(state, status);
    Py_RETURN_NONE;
}

/* st_survey_save takes a constant survey. */
static st_status save(st_survey *made, const char *path, const char *signature) { return st_survey_save(made, path, signature); }

static PyObject *survey_save(PyObject *self, PyObject *arguments) { return with_state(self, arguments, save); }
static PyObject *survey_load(PyObject *self, PyObject *arguments) { return with_state(self, arguments, st_survey_load); }

static PyObject *write_table(PyObject *self, PyObject *path, int merges) {
    survey *made = (survey *)self;
    st_py_state *state = st_py_state_of_type(Py_TYPE(self));
    const st_survey_model model = {sizeof model, made->tuner, st_tuner_predict};
    int64_t entries = 0;
    PyObject *bytes = begin(made, state) < 0 ? NULL : path_bytes(path);
    if (bytes == NULL) return NULL;
    const char *name = PyBytes_AsString(bytes);
    const st_status status = merges ? st_survey_merge_table(made->survey, &made->found, &model, st_py_json_parser(), name, &entries)
                                    : st_survey_table(made->survey, &made->found, &model, name, &entries);
    Py_DECREF(bytes);
    return status == ST_OK ? PyLong_FromLongLong(entries) : st_py_raise(state, status);
}

static PyObject *survey_table(PyObject *self, PyObject *path) { return write_table(self, path, 0); }
static PyObject *survey_merge(PyObject *self, PyObject *path) { return write_table(self, path, 1); }

static PyObject *survey_merge_obstacle(PyObject *self, PyObject *path) {
    (void)self;
    PyObject *bytes = path_bytes(path);
    if (bytes == NULL) return NULL;
    const st_status status = st_survey_check_merge(NULL, st_py_json_parser(), PyBytes_AsString(bytes));
    Py_DECREF(bytes);
    return st_py_text(status == ST_OK ? "" : st_last_message());
}

static PyObject *survey_install(PyObject *self, PyObject *replace) {
    survey *made = (survey *)self;
    st_py_state *state = st_py_state_of_type(Py_TYPE(self));
    const st_survey_model model = {sizeof model, made->tuner, st_tuner_predict};
    st_survey_installed done = {.struct_size = sizeof done};
    const int replaces = PyObject_IsTrue(replace);
    if (replaces < 0 || begin(made, state) < 0) return NULL;
    const st_status status = st_survey_install(made->survey, &made->found, &model, st_py_json_parser(), replaces, &done);
    return status == ST_OK ? PyLong_FromLongLong(done.entries) : st_py_raise(state, status);
}

static PyObject *survey_device(PyObject *self, void *unused) {
    const st_survey_device *found = &((survey *)self)->found;
    (void)unused;
    return Py_BuildValue("(sNNss)", found->backend, st_py_text(found->device), st_py_text(found->driver), found->isa, found->kernel_hash);
}

static PyObject *survey_rejected(PyObject *self, void *unused) {
    (void)unused;
    return PyList_AsTuple(((survey *)self)->rejected);
}

static PyObject *survey_untried(PyObject *self, void *unused) {
    (void)unused;
    return PyList_AsTuple(((survey *)self)->untried);
}

PyTypeObject *st_py_survey_type(PyObject *module) {
    static PyMethodDef methods[] = {
        {"step", survey_step, METH_VARARGS, "Measure the next cell, and return its result, or None if none is left. An exception from "
                                            "check() abandons the cell."},
        {"set_data", survey_set_data, METH_VARARGS, "Measure on a contiguous buffer of this dtype and shape instead of generated data."},
        {"set_form", survey_set_form, METH_VARARGS, "Measure unsorted calls, or calls with lengths."},
        {"gains", survey_gains, METH_VARARGS, "Time the most promising cells before and after tuning. Returns a list and a table."},
        {"overridden", survey_overridden, METH_O, "The plans on this device that rules select in place of the winners."},
        {"counts", survey_counts, METH_NOARGS, "What was measured so far, a dict."},
        {"save", survey_save, METH_VARARGS, "Keeps what was measured in a file, under a line that says what it belongs to."},
        {"load", survey_load, METH_VARARGS, "Reads what was kept under the same line."},
        {"install", survey_install, METH_O, "Adds the findings to those beside the installed table, or replaces them, and makes it anew."},
        {"table", survey_table, METH_O, "Writes the findings as a table, and answers the number of its entries."},
        {"merge", survey_merge, METH_O, "Like table, but merge into the file's table, if there is one."},
        {"merge_obstacle", survey_merge_obstacle, METH_O, "Return why merge cannot read this file, or an empty string if it can."},
        {NULL, NULL, 0, NULL}};
    static PyGetSetDef attributes[] = {{"device", survey_device, NULL, "Backend, name, driver, instruction set and kernels.", NULL},
                                       {"rejected", survey_rejected, NULL, "A message for each wrong or unconfirmed plan.", NULL},
                                       {"untried", survey_untried, NULL, "A message for each cell with candidates left out.", NULL},
                                       {NULL, NULL, NULL, NULL, NULL}};
    static PyType_Slot slots[] = {{Py_tp_new, (void *)survey_new}, {Py_tp_dealloc, (void *)survey_dealloc}, {Py_tp_methods, methods},
                                  {Py_tp_getset, attributes}, {Py_tp_doc, "What spiraltorch.tune measures with."}, {0, NULL}};
    static PyType_Spec spec = {"spiraltorch._engine.Survey", sizeof(survey), 0, Py_TPFLAGS_DEFAULT, slots};
    return (PyTypeObject *)PyType_FromModuleAndSpec(module, &spec, NULL);
}

PyObject *st_py_check_install(PyObject *module, PyObject *replace) {
    const int replaces = PyObject_IsTrue(replace);
    if (replaces < 0) return NULL;
    const st_status status = st_survey_check_install(NULL, st_py_json_parser(), replaces);
    return st_py_none_if_ok(module, status);
}

PyObject *st_py_install_table(PyObject *module, PyObject *path) {
    st_table *table = NULL;
    PyObject *bytes = path_bytes(path);
    if (bytes == NULL) return NULL;
    st_status status = st_table_read_file_by(NULL, st_py_json_parser(), PyBytes_AsString(bytes), &table, NULL);
    if (status == ST_OK) status = st_table_install(table, 0);
    st_table_close(table);
    Py_DECREF(bytes);
    return st_py_none_if_ok(module, status);
}
