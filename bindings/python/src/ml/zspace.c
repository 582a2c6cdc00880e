/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* zspace.c - the bindings for Topos, WaveEncoder and Hypergrad in spiraltorch/zspace.py. Handles are capsules. */
#include <string.h>

#include "arrays/arrays.h"
#include "common/handles.h"

static const char TOPOS[] = "spiraltorch.topos", ENCODER[] = "spiraltorch.wave_encoder", TAPE[] = "spiraltorch.hypergrad";

static void destroy_topos(void *object) { st_topos_destroy(object); }
static void destroy_encoder(void *object) { st_wave_encoder_destroy(object); }
static void destroy_tape(void *object) { st_hypergrad_destroy(object); }

/* ---- bounds ----------------------------------------------------------------------------------------------------------- */

/*
 * topos(curvature, tolerance, saturation, max_depth, max_volume): creates a topos, which is a set of limits on values, recursion depth and
 * tensor size (see topos.h). Returns its handle.
 */
static PyObject *topos_make(PyObject *module, PyObject *arguments) {
    double curvature, tolerance, saturation;
    long long depth, volume;
    st_topos *topos;
    if (!PyArg_ParseTuple(arguments, "dddLL:topos", &curvature, &tolerance, &saturation, &depth, &volume)) return NULL;
    const st_status status = st_topos_create(NULL, curvature, tolerance, saturation, depth, volume, &topos);
    if (status != ST_OK) return st_py_raise(st_py_state_of(module), status);
    return st_py_handle_new(TOPOS, topos, destroy_topos, NULL);
}

/*
 * topos_check(topos, label, floats, count, rewrites): raises an error unless all `count` floats are finite and within the topos's limits.
 * If `rewrites` is true, changes the offending values in place to fit instead. `label` names the data in error messages.
 */
static PyObject *topos_check(PyObject *module, PyObject *arguments) {
    PyObject *handle, *floats;
    const char *label;
    long long count;
    int rewrites;
    st_py_views views = {.count = 0};
    if (!PyArg_ParseTuple(arguments, "OzOLp:topos_check", &handle, &label, &floats, &count, &rewrites)) return NULL;
    const st_topos *topos = st_py_handle_object(handle, TOPOS);
    float *values = topos == NULL ? NULL : st_py_views_open(&views, floats, "x", count, sizeof(float), rewrites);
    const int is_ready = values != NULL;
    const st_status status = !is_ready  ? ST_OK
                             : rewrites ? st_topos_rewrite_slice(topos, label, count, values)
                                        : st_topos_guard_slice(topos, label, count, values);
    st_py_views_close(&views);
    return is_ready ? st_py_none_if_ok(module, status) : NULL;
}

/* topos_allows(topos, label, depth, volume): raises an error if a recursion depth or an element count exceeds the topos's limit. */
static PyObject *topos_allows(PyObject *module, PyObject *arguments) {
    PyObject *handle;
    const char *label;
    long long depth, volume;
    if (!PyArg_ParseTuple(arguments, "OzLL:topos_allows", &handle, &label, &depth, &volume)) return NULL;
    const st_topos *topos = st_py_handle_object(handle, TOPOS);
    if (topos == NULL) return NULL;
    st_status status = st_topos_guard_depth(topos, label, depth);
    if (status == ST_OK) status = st_topos_guard_volume(topos, label, volume);
    return st_py_none_if_ok(module, status);
}

/* ---- text as waves ---------------------------------------------------------------------------------------------------- */

/* wave_encoder(curvature, temperature): a handle. */
static PyObject *encoder_make(PyObject *module, PyObject *arguments) {
    double curvature, temperature;
    st_wave_encoder *encoder;
    if (!PyArg_ParseTuple(arguments, "dd:wave_encoder", &curvature, &temperature)) return NULL;
    const st_status status = st_wave_encoder_create(NULL, curvature, temperature, &encoder);
    if (status != ST_OK) return st_py_raise(st_py_state_of(module), status);
    return st_py_handle_new(ENCODER, encoder, destroy_encoder, NULL);
}

/* The argument `what` of wave_encode: a complex wave, or a point of the ball. A value n > 1 requests a point of n - 1 coordinates. */
enum { WAVE = 0, POINT = 1 };

/* wave_encode(encoder, text, what): returns the encoded text as a 1-D float32 Array. A wave has interleaved real and imaginary parts. */
static PyObject *encode(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    PyObject *handle;
    const char *text;
    Py_ssize_t length;
    long long what;
    st_complex_tensor *wave = NULL;
    st_tensor *point = NULL;
    st_status status;
    char *data;
    if (!PyArg_ParseTuple(arguments, "Os#L:wave_encode", &handle, &text, &length, &what)) return NULL;
    const st_wave_encoder *encoder = st_py_handle_object(handle, ENCODER);
    if (encoder == NULL) return NULL;
    Py_BEGIN_ALLOW_THREADS status = what == WAVE    ? st_wave_encoder_encode(encoder, text, length, &wave)
                                    : what == POINT ? st_wave_encoder_encode_z_space(encoder, text, length, &point)
                                                    : st_wave_encoder_encode_fixed(encoder, text, length, what - 1, &point);
    Py_END_ALLOW_THREADS if (status != ST_OK) return st_py_raise(state, status);
    const int64_t count = what == WAVE ? 2 * st_complex_tensor_cols(wave) : st_tensor_cols(point);
    PyObject *made = st_py_own_make(state, ST_F32, 1, &count, &data);
    if (made != NULL) memcpy(data, what == WAVE ? st_complex_tensor_data(wave) : st_tensor_data(point), (size_t)count * sizeof(float));
    st_complex_tensor_destroy(wave);
    st_tensor_destroy(point);
    return made;
}

/* ---- tapes ------------------------------------------------------------------------------------------------------------ */

/*
 * hypergrad(rows, cols, curvature, rate, optimiser, step, momentum, memory, topos): creates a tape, which is a Riemannian optimizer with a
 * rows x cols gradient buffer, and returns its handle. The arguments are fields of st_hypergrad_options. topos may be None.
 */
static PyObject *tape_make(PyObject *module, PyObject *arguments) {
    st_hypergrad_options options = {.struct_size = sizeof options};
    long long rows, cols;
    double curvature, rate;
    int optimiser, step;
    double momentum, memory;
    PyObject *topos;
    st_hypergrad *tape;
    if (!PyArg_ParseTuple(arguments, "LLddiiddO:hypergrad", &rows, &cols, &curvature, &rate, &optimiser, &step, &momentum, &memory, &topos))
        return NULL;
    st_hypergrad_options_init(&options, rows, cols, curvature, rate);
    options.optimiser = optimiser;
    options.step = step;
    options.momentum = momentum;
    options.memory = memory;
    if (topos != Py_None && (options.topos = st_py_handle_object(topos, TOPOS)) == NULL) return NULL;
    const st_status status = st_hypergrad_create(NULL, &options, &tape);
    if (status != ST_OK) return st_py_raise(st_py_state_of(module), status);
    return st_py_handle_new(TAPE, tape, destroy_tape, topos == Py_None ? NULL : topos);
}

/* Returns a zero-copy tensor with the tape's rows x cols shape over the float32 buffer `object`, or NULL with an exception set. */
static st_tensor *matrix_of(PyObject *module, const st_hypergrad *tape, st_py_views *views, PyObject *object, const char *name,
                            int is_output) {
    const int64_t rows = st_hypergrad_rows(tape), cols = st_hypergrad_cols(tape);
    float *data = st_py_views_open(views, object, name, rows * cols, sizeof(float), is_output);
    st_tensor *tensor = NULL;
    const st_status status = data == NULL ? ST_OK : st_tensor_view(NULL, rows, cols, cols, data, &tensor);
    if (status != ST_OK) st_py_raise(st_py_state_of(module), status);
    return tensor;
}

enum { ADD_WAVE, ADD_PAIR, CHECK, APPLY, GRADIENT, APPLY_AND_RESET };

static st_status run(st_hypergrad *tape, int what, st_tensor *first, st_tensor *second) {
    switch (what) {
        case ADD_WAVE: return st_hypergrad_accumulate_wave(tape, first);
        case ADD_PAIR: return st_hypergrad_accumulate_pair(tape, first, second);
        case CHECK: return st_hypergrad_check_weights(tape, first);
        case APPLY: return st_hypergrad_apply(tape, first);
        case APPLY_AND_RESET: return st_hypergrad_apply_and_reset(tape, first);
        default: return st_hypergrad_gradient(tape, first);
    }
}

/*
 * hypergrad_run(tape, what, first, second): runs the operation `what`, from the enum above, on the tape. `first` is a float32 matrix of the
 * tape's shape, which must be writable for CHECK and the later operations. `second` is the target for ADD_PAIR, and otherwise None.
 */
static PyObject *tape_run(PyObject *module, PyObject *arguments) {
    PyObject *handle, *of_first, *of_second;
    int what;
    st_py_views views = {.count = 0};
    st_tensor *second = NULL;
    st_status status = ST_OK;
    if (!PyArg_ParseTuple(arguments, "OiOO:hypergrad_run", &handle, &what, &of_first, &of_second)) return NULL;
    st_hypergrad *tape = st_py_handle_object(handle, TAPE);
    if (tape == NULL) return NULL;
    st_tensor *first = matrix_of(module, tape, &views, of_first, "x", what >= CHECK);
    if (first != NULL && of_second != Py_None) second = matrix_of(module, tape, &views, of_second, "target", 0);
    const int is_ready = first != NULL && (of_second == Py_None || second != NULL);
    if (is_ready) status = run(tape, what, first, second);
    st_tensor_destroy(first);
    st_tensor_destroy(second);
    st_py_views_close(&views);
    return is_ready ? st_py_none_if_ok(module, status) : NULL;
}

/* hypergrad_add_rows(tape, count, rows, gradients) */
static PyObject *tape_add_rows(PyObject *module, PyObject *arguments) {
    PyObject *handle, *of_rows, *of_gradients;
    long long count;
    st_py_views views = {.count = 0};
    if (!PyArg_ParseTuple(arguments, "OLOO:hypergrad_add_rows", &handle, &count, &of_rows, &of_gradients)) return NULL;
    st_hypergrad *tape = st_py_handle_object(handle, TAPE);
    const int64_t *rows = tape == NULL ? NULL : st_py_views_open(&views, of_rows, "rows", count, sizeof(int64_t), 0);
    const float *gradients =
        rows == NULL ? NULL : st_py_views_open(&views, of_gradients, "gradients", count * st_hypergrad_cols(tape), sizeof(float), 0);
    const st_status status = gradients == NULL ? ST_OK : st_hypergrad_accumulate_rows(tape, count, rows, gradients);
    st_py_views_close(&views);
    return gradients == NULL ? NULL : st_py_none_if_ok(module, status);
}

/* hypergrad_add_text(tape, encoder, text) */
static PyObject *tape_add_text(PyObject *module, PyObject *arguments) {
    PyObject *handle, *of_encoder;
    const char *text;
    Py_ssize_t length;
    if (!PyArg_ParseTuple(arguments, "OOs#:hypergrad_add_text", &handle, &of_encoder, &text, &length)) return NULL;
    st_hypergrad *tape = st_py_handle_object(handle, TAPE);
    const st_wave_encoder *encoder = tape == NULL ? NULL : st_py_handle_object(of_encoder, ENCODER);
    return encoder == NULL ? NULL : st_py_none_if_ok(module, st_hypergrad_absorb_text(tape, encoder, text, length));
}

/* hypergrad_set(tape, rate): sets the learning rate. If rate is None, clears the accumulated gradients instead. */
static PyObject *tape_set(PyObject *module, PyObject *arguments) {
    PyObject *handle, *rate;
    if (!PyArg_ParseTuple(arguments, "OO:hypergrad_set", &handle, &rate)) return NULL;
    st_hypergrad *tape = st_py_handle_object(handle, TAPE);
    const double number = tape == NULL || rate == Py_None ? 0 : PyFloat_AsDouble(rate);
    if (PyErr_Occurred()) return NULL;
    return st_py_none_if_ok(module, rate == Py_None ? st_hypergrad_reset(tape) : st_hypergrad_set_rate(tape, number));
}

/* hypergrad_state(tape, part, count, values, is_set): copies a part of the state to or from `values`. */
static PyObject *tape_state(PyObject *module, PyObject *arguments) {
    PyObject *handle, *buffer;
    int part, is_set;
    long long count;
    st_py_views views = {.count = 0};
    if (!PyArg_ParseTuple(arguments, "OiLOp:hypergrad_state", &handle, &part, &count, &buffer, &is_set)) return NULL;
    st_hypergrad *tape = st_py_handle_object(handle, TAPE);
    float *values = tape == NULL ? NULL : st_py_views_open(&views, buffer, "values", count, sizeof(float), !is_set);
    const st_status status = values == NULL ? ST_OK
                             : is_set       ? st_hypergrad_set_state(tape, part, count, values)
                                            : st_hypergrad_get_state(tape, part, count, values);
    st_py_views_close(&views);
    return values == NULL ? NULL : st_py_none_if_ok(module, status);
}

PyMethodDef st_py_zspace_functions[] = {
    {"topos", topos_make, METH_VARARGS, "What spiraltorch.zspace.Topos holds."},
    {"topos_check", topos_check, METH_VARARGS, "Check floats against a topos, or rewrite them."},
    {"topos_allows", topos_allows, METH_VARARGS, "Check a depth and an element count."},
    {"wave_encoder", encoder_make, METH_VARARGS, "What spiraltorch.zspace.WaveEncoder holds."},
    {"wave_encode", encode, METH_VARARGS, "Encode a text as a wave (0), a point (1), or a point of n - 1 coordinates (n > 1)."},
    {"hypergrad", tape_make, METH_VARARGS, "What spiraltorch.zspace.Hypergrad holds."},
    {"hypergrad_run", tape_run, METH_VARARGS,
     "Adds a wave (0) or a pair (1), checks weights (2), moves them (3), or copies the gradient (4)."},
    {"hypergrad_add_rows", tape_add_rows, METH_VARARGS, "Adds gradients of some rows."},
    {"hypergrad_add_text", tape_add_text, METH_VARARGS, "Adds a text's wave."},
    {"hypergrad_set", tape_set, METH_VARARGS, "Set the learning rate; None clears the gradient instead."},
    {"hypergrad_state", tape_state, METH_VARARGS, "Copy a part of the optimizer state to or from a buffer."},
    {NULL, NULL, 0, NULL}};
