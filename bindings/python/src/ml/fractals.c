/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fractals.c - the bindings for FractalScheduler, a ring buffer of patches, and Canvas. Handles are capsules, as in zspace.c. */
#include <string.h>

#include "common/handles.h"

static const char SCHEDULER[] = "spiraltorch.fractal_scheduler", CANVAS[] = "spiraltorch.canvas";

static void destroy_scheduler(void *object) { st_fractal_scheduler_destroy(object); }
static void destroy_canvas(void *object) { st_canvas_destroy(object); }

/* fractal_scheduler(capacity, rows, cols): a handle. */
static PyObject *scheduler_make(PyObject *module, PyObject *arguments) {
    long long capacity, rows, cols;
    st_fractal_scheduler *scheduler;
    if (!PyArg_ParseTuple(arguments, "LLL:fractal_scheduler", &capacity, &rows, &cols)) return NULL;
    const st_status status = st_fractal_scheduler_create(NULL, capacity, rows, cols, &scheduler);
    if (status != ST_OK) return st_py_raise(st_py_state_of(module), status);
    return st_py_handle_new(SCHEDULER, scheduler, destroy_scheduler, NULL);
}

/*
 * Initializes *patch with a zero-copy tensor view of the float32 buffer `relation`. The caller destroys patch->relation. Returns 1, or 0
 * with an exception set.
 */
static int open_patch(PyObject *module, const st_fractal_scheduler *scheduler, PyObject *relation, int is_output, st_py_views *views,
                      st_fractal_patch *patch) {
    const int64_t rows = st_fractal_scheduler_rows(scheduler), cols = st_fractal_scheduler_cols(scheduler);
    float *data = st_py_views_open(views, relation, "relation", rows * cols, sizeof(float), is_output);
    st_tensor *tensor = NULL;
    const st_status status = data == NULL ? ST_OK : st_tensor_view(NULL, rows, cols, cols, data, &tensor);
    if (status != ST_OK) st_py_raise(st_py_state_of(module), status);
    st_fractal_patch_init(patch, tensor);
    return tensor != NULL;
}

/* fractal_push(scheduler, relation, coherence, tension, depth) */
static PyObject *push(PyObject *module, PyObject *arguments) {
    PyObject *handle, *relation;
    st_fractal_patch patch;
    st_py_views views = {.count = 0};
    float coherence, tension;
    unsigned long depth;
    if (!PyArg_ParseTuple(arguments, "OOffk:fractal_push", &handle, &relation, &coherence, &tension, &depth)) return NULL;
    st_fractal_scheduler *scheduler = st_py_handle_object(handle, SCHEDULER);
    if (scheduler == NULL) return NULL;
    const int is_ready = open_patch(module, scheduler, relation, 0, &views, &patch);
    patch.coherence = coherence;
    patch.tension = tension;
    patch.depth = (uint32_t)depth;
    const st_status status = is_ready ? st_fractal_push(scheduler, &patch) : ST_OK;
    st_tensor_destroy(patch.relation);
    st_py_views_close(&views);
    if (!is_ready) return NULL;
    return st_py_none_if_ok(module, status);
}

/*
 * fractal_take(scheduler, relation, folds): pops the oldest patch. If `folds` is true, blends all stored patches into one instead, and
 * leaves them stored. Writes the patch's matrix to the buffer `relation`, and returns (coherence, tension, depth), or None if the scheduler
 * is empty.
 */
static PyObject *take(PyObject *module, PyObject *arguments) {
    PyObject *handle, *relation;
    int folds;
    int32_t taken = 1;
    st_fractal_patch patch;
    st_py_views views = {.count = 0};
    if (!PyArg_ParseTuple(arguments, "OOp:fractal_take", &handle, &relation, &folds)) return NULL;
    st_fractal_scheduler *scheduler = st_py_handle_object(handle, SCHEDULER);
    if (scheduler == NULL) return NULL;
    const int is_ready = open_patch(module, scheduler, relation, 1, &views, &patch);
    const st_status status = !is_ready ? ST_OK
                             : folds   ? st_fractal_fold_coherence_into(scheduler, &patch)
                                       : st_fractal_pop(scheduler, &patch, &taken);
    st_tensor_destroy(patch.relation);
    st_py_views_close(&views);
    if (!is_ready) return NULL;
    if (status != ST_OK && status != ST_E_STATE) return st_py_raise(st_py_state_of(module), status);
    if (!taken || status == ST_E_STATE) Py_RETURN_NONE;
    return Py_BuildValue("ddk", (double)patch.coherence, (double)patch.tension, (unsigned long)patch.depth);
}

/* fractal_counts(scheduler): pushed, popped, recycled, resident. */
static PyObject *counts(PyObject *module, PyObject *handle) {
    st_fractal_counts of = {.struct_size = sizeof of};
    st_fractal_scheduler *scheduler = st_py_handle_object(handle, SCHEDULER);
    if (scheduler == NULL) return NULL;
    const st_status status = st_fractal_get_counts(scheduler, &of);
    if (status != ST_OK) return st_py_raise(st_py_state_of(module), status);
    return Py_BuildValue("LLLL", (long long)of.pushed, (long long)of.popped, (long long)of.recycled, (long long)of.resident);
}

/* fractal_push_file(scheduler, path): pushes all patches in a file to the scheduler, and returns their count. */
static PyObject *push_file(PyObject *module, PyObject *arguments) {
    PyObject *handle, *path;
    st_fractal_stream *stream = NULL;
    int64_t pushed = 0, all = 0;
    st_status status;
    if (!PyArg_ParseTuple(arguments, "OO&:fractal_push_file", &handle, PyUnicode_FSConverter, &path)) return NULL;
    st_fractal_scheduler *scheduler = st_py_handle_object(handle, SCHEDULER);
    const char *name = scheduler == NULL ? NULL : PyBytes_AsString(path);
    if (name == NULL) {
        Py_DECREF(path);
        return NULL;
    }
    Py_BEGIN_ALLOW_THREADS status = st_fractal_stream_open(scheduler, name, &stream);
    while (status == ST_OK && (status = st_fractal_stream_push(stream, 1 << 12, &pushed)) == ST_OK && pushed > 0) all += pushed;
    st_fractal_stream_close(stream);
    Py_END_ALLOW_THREADS Py_DECREF(path);
    return status == ST_OK ? PyLong_FromLongLong(all) : st_py_raise(st_py_state_of(module), status);
}

/* canvas(scheduler, width, height, palette): creates a canvas that draws the scheduler's patches, and returns its handle (a capsule). */
static PyObject *canvas_make(PyObject *module, PyObject *arguments) {
    PyObject *handle;
    long long width, height;
    const char *name;
    int32_t palette = 0;
    st_canvas *canvas;
    if (!PyArg_ParseTuple(arguments, "OLLs:canvas", &handle, &width, &height, &name)) return NULL;
    st_fractal_scheduler *scheduler = st_py_handle_object(handle, SCHEDULER);
    if (scheduler == NULL) return NULL;
    while (st_palette_name(palette) != NULL && strcmp(st_palette_name(palette), name) != 0) palette++;
    if (st_palette_name(palette) == NULL)
        return PyErr_Format(PyExc_ValueError, "palette: '%s'; there are grey, aurora, ember and phase", name);
    const st_status status = st_canvas_create(scheduler, width, height, palette, &canvas);
    if (status != ST_OK) return st_py_raise(st_py_state_of(module), status);
    return st_py_handle_new(CANVAS, canvas, destroy_canvas, handle);
}

/*
 * canvas_draw(canvas, pixels, low, high): renders the canvas into `pixels`, a buffer of width * height * 4 bytes. [low, high] is the range
 * of values that the palette covers. Pass low > high to keep the current range.
 */
static PyObject *draw(PyObject *module, PyObject *arguments) {
    PyObject *handle, *of_pixels;
    float low, high;
    const uint8_t *drawn;
    st_py_views views = {.count = 0};
    if (!PyArg_ParseTuple(arguments, "OOff:canvas_draw", &handle, &of_pixels, &low, &high)) return NULL;
    st_canvas *canvas = st_py_handle_object(handle, CANVAS);
    if (canvas == NULL) return NULL;
    const int64_t bytes = st_canvas_width(canvas) * st_canvas_height(canvas) * 4;
    void *pixels = st_py_views_open(&views, of_pixels, "pixels", bytes, 1, 1);
    st_status status = pixels == NULL || low > high ? ST_OK : st_canvas_set_range(canvas, low, high);
    if (pixels != NULL && status == ST_OK) status = st_canvas_refresh(canvas, &drawn);
    if (pixels != NULL && status == ST_OK) memcpy(pixels, drawn, (size_t)bytes);
    st_py_views_close(&views);
    if (pixels == NULL) return NULL;
    return st_py_none_if_ok(module, status);
}

PyMethodDef st_py_fractal_functions[] = {
    {"fractal_scheduler", scheduler_make, METH_VARARGS, "What spiraltorch.zspace.FractalScheduler holds."},
    {"fractal_push", push, METH_VARARGS, "Copies a patch into the ring."},
    {"fractal_take", take, METH_VARARGS, "Pop the oldest patch, or fold all stored patches."},
    {"fractal_counts", counts, METH_O, "Return the numbers of patches pushed, popped, evicted and stored."},
    {"fractal_push_file", push_file, METH_VARARGS, "Pushes all patches of a file."},
    {"canvas", canvas_make, METH_VARARGS, "What spiraltorch.zspace.Canvas holds."},
    {"canvas_draw", draw, METH_VARARGS, "Draws the fold of a canvas's scheduler."},
    {NULL, NULL, 0, NULL}};
