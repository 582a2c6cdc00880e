/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fourier.c - FFTs of NumPy arrays, with the conventions of scipy.fft.
 *
 * The engine provides a complex FFT, and a real FFT that returns the non-redundant half of the spectrum. The other transforms are
 * derived from these two. With F the unnormalized transform:
 *   fft of real numbers:   the real FFT, with the other half filled in by Hermitian symmetry;
 *   ifft of real numbers:  the conjugate of that;
 *   hfft:                  the inverse real transform of the conjugate, since F(x) = conj(F^-1(conj(x))) and the result is real;
 *   ihfft:                 the conjugate of the real transform.
 * Whenever the direction is reversed, the "forward" and "backward" norms are swapped.
 */
#include "fft/fourier.h"

#include <stdlib.h>
#include <string.h>

#include "common/arguments.h"
#include "common/fft_plan_cache.h"

/* As spiraltorch/fft.py has them. */
enum { FFT, IFFT, RFFT, IRFFT, HFFT, IHFFT, FRFT, DFRFT, DIFFERINT, SPECTRAL_DIFFERINT };

enum { X, S, AXES, NORM, OVERWRITES, WORKERS, ORDER, STEP, DEVICE, OUT, ARGUMENTS };

/* Up to this many output elements, a transform is too short for releasing the GIL to be worthwhile. */
enum { WORTH_RELEASING = 4096 };

/* Below this many output elements, a transform runs on one thread by default, because more threads would not pay off. */
enum { WORTH_THREADING = 1 << 16 };

typedef struct call {
    int32_t what;
    st_py_floats x;
    st_fft_request request;
    const char *device; /* NULL: auto */
    const char *input;
    char *output;
    int64_t result[ST_PY_MOST_DIMS]; /* the shape */
    int32_t copies;                  /* 1: x must first be copied, to zero-pad it or to conjugate it */
    int32_t completes;               /* 1: after the transform, fill in the second half of the result by Hermitian symmetry */
    int32_t conjugates;              /* 1: as the last step, conjugate the whole result */
} call;

static int reads_hermitian(const call *of) { return of->what == IRFFT || of->what == HFFT; }
static int writes_hermitian(const call *of) { return of->what == RFFT || of->what == IHFFT; }

/* ---- arguments ----------------------------------------------------------------------------------------------------------- */

/* Reads item i of a tuple of integers, or `value` itself if it is not a tuple. Returns 0, or -1 with an exception set. */
static int read_item(PyObject *value, Py_ssize_t i, const char *name, int64_t *number) {
    PyObject *item = PyTuple_Check(value) ? PyTuple_GetItem(value, i) : value;
    return item == NULL ? -1 : st_py_read_integer(item, name, number);
}

static int count_items(PyObject *value) { return PyTuple_Check(value) ? (int)PyTuple_Size(value) : 1; }

/*
 * Parses `axes`, which is an integer, a tuple or None, into the request. As in SciPy, None means the last len(s) axes, or all axes if `s`
 * is None too. Returns 0, or -1 with an exception set.
 */
static int read_axes(call *of, PyObject *axes, PyObject *s) {
    const int32_t dims = of->x.dims, wanted = s == Py_None ? dims : count_items(s);
    const int32_t count = axes == Py_None ? wanted : count_items(axes);
    uint32_t met = 0;
    if (axes == Py_None && wanted > dims) {
        PyErr_Format(PyExc_ValueError, "s: shape requires more axes than are present: %d, and x has %d", wanted, dims);
        return -1;
    }
    if (s != Py_None && wanted != count) {
        PyErr_Format(PyExc_ValueError, "s: when given, axes and shape arguments have to be of the same length; it has %d and axes has %d",
                     wanted, count);
        return -1;
    }
    for (int32_t i = 0; i < count; i++) {
        int64_t axis = dims - count + i;
        if (axes != Py_None && read_item(axes, i, "axes", &axis) < 0) return -1;
        if (axis < -dims || axis >= dims) {
            PyErr_Format(PyExc_ValueError, "axes: %lld exceeds dimensionality of input, which has %d axes", (long long)axis, dims);
            return -1;
        }
        if (axis < 0) axis += dims;
        if (met >> axis & 1) {
            PyErr_Format(PyExc_ValueError, "axes: all axes must be unique, and %lld is named twice", (long long)axis);
            return -1;
        }
        met |= 1u << axis;
        of->request.axes[i] = (int32_t)axis;
    }
    of->request.axis_count = count;
    return 0;
}

/*
 * Sets the input and output lengths of the transformed axes from SciPy's argument `s`: an integer, a tuple, or None for the default
 * lengths. In a tuple, -1 means the length of x along that axis. Returns 0, or -1 with an exception set.
 */
static int read_lengths(call *of, PyObject *s, int is_nd) {
    for (int32_t i = 0; i < of->request.axis_count; i++) {
        const int32_t axis = of->request.axes[i], is_last = i == of->request.axis_count - 1;
        int64_t length = -1;
        if (s != Py_None && read_item(s, i, "s", &length) < 0) return -1;
        if (s == Py_None || (length == -1 && PyTuple_Check(s)))
            length = is_last && s == Py_None && reads_hermitian(of) ? 2 * (of->x.shape[axis] - 1) : of->x.shape[axis];
        /* For an axis of length 1, the default 2 * (1 - 1) is 0. SciPy's n-D transforms use 1 instead, but its irfft raises an error. */
        if (length == 0 && s == Py_None && is_nd && of->x.shape[axis] == 1) length = 1;
        if (length < 1) {
            PyErr_Format(PyExc_ValueError, "x: invalid number of data points (%lld) specified along axis %d; a transform takes at least 1",
                         (long long)length, axis);
            return -1;
        }
        of->request.input.extents[axis] = is_last && reads_hermitian(of) ? length / 2 + 1 : length;
        of->request.output.extents[axis] = is_last && writes_hermitian(of) ? length / 2 + 1 : length;
    }
    return 0;
}

static int read_norm(PyObject *value, int32_t *norm) {
    static const char *const words[] = {"backward", "ortho", "forward"};
    *norm = ST_FFT_BACKWARD;
    if (value == Py_None) return 0;
    for (int32_t i = 0; i < 3 && PyUnicode_Check(value); i++) {
        if (PyUnicode_CompareWithASCIIString(value, words[i]) != 0) continue;
        *norm = i;
        return 0;
    }
    PyErr_Format(PyExc_ValueError, "norm: Invalid norm value %R, should be \"backward\", \"ortho\" or \"forward\"", value);
    return -1;
}

static int read_values(call *of, PyObject *const *values) {
    st_fft_request *request = &of->request;
    int64_t workers = 0;
    request->struct_size = sizeof *request;
    request->dtype = (int32_t)of->x.dtype;
    request->allow_infinite = 1; /* as SciPy does */
    request->input = (st_view){.struct_size = sizeof request->input, .dimensions = of->x.dims};
    memcpy(request->input.extents, of->x.shape, (size_t)of->x.dims * sizeof *of->x.shape);
    request->output = request->input;
    if (read_norm(values[NORM], &request->norm) < 0 || read_axes(of, values[AXES], values[S]) < 0) return -1;
    if (read_lengths(of, values[S], !PyLong_Check(values[AXES])) < 0) return -1;
    if (st_py_read_integer(values[WORKERS], "workers", &workers) < 0) return -1;
    if (st_py_read_device(values[DEVICE], &of->device) < 0) return -1;
    if (of->device != NULL && strcmp(of->device, "auto") == 0) of->device = NULL;
    if (of->what >= FRFT && st_py_read_number(values[ORDER], "order", &request->order) < 0) return -1;
    if (of->what >= FRFT && st_py_read_number(values[STEP], "step", &request->step) < 0) return -1;
    request->threads = workers > INT32_MAX ? INT32_MAX : (int32_t)workers;
    return 0;
}

/* ---- planning ------------------------------------------------------------------------------------------------------------ */

/* Maps the SciPy function to one of the engine's transforms, and sets the flags for the copy before it and the fix-ups after it. */
static void plan(call *of) {
    static const int32_t forms[] = {[RFFT] = ST_FFT_REAL,           [IRFFT] = ST_FFT_REAL,
                                    [HFFT] = ST_FFT_REAL,           [IHFFT] = ST_FFT_REAL,
                                    [FRFT] = ST_FFT_FRACTIONAL,     [DFRFT] = ST_FFT_DISCRETE_FRACTIONAL,
                                    [DIFFERINT] = ST_FFT_DIFFERINT, [SPECTRAL_DIFFERINT] = ST_FFT_SPECTRAL_DIFFERINT};
    st_fft_request *request = &of->request;
    of->completes = of->what <= IFFT && !of->x.is_complex;
    of->conjugates = of->what == IHFFT || (of->what == IFFT && of->completes);
    request->form = of->completes ? ST_FFT_REAL : forms[of->what];
    request->inverse = reads_hermitian(of) || (of->what == IFFT && !of->completes);
    if (of->conjugates || of->what == HFFT) request->norm = ST_FFT_FORWARD - request->norm;
    of->copies = of->what == HFFT;
    for (int32_t i = 0; i < request->axis_count; i++)
        of->copies = of->copies || request->input.extents[request->axes[i]] > of->x.shape[request->axes[i]];
    memcpy(of->result, request->output.extents, sizeof of->result);
    if (of->completes) {
        const int32_t last = request->axes[request->axis_count - 1];
        request->output.extents[last] = request->output.extents[last] / 2 + 1;
    }
}

static int64_t count_numbers(int32_t dims, const int64_t *extents) {
    int64_t count = 1;
    for (int32_t i = 0; i < dims; i++) count *= extents[i];
    return count;
}

/* Returns whether the transform can run in place: it is complex to complex, and x is writable, C-contiguous and of the result's shape. */
static int may_overwrite(const call *of) {
    if (!of->x.is_writable || of->copies || of->request.form != ST_FFT_COMPLEX) return 0;
    const int has_same_shape = memcmp(of->result, of->x.shape, (size_t)of->x.dims * sizeof *of->result) == 0;
    return has_same_shape && st_py_is_packed(of->x.dims, of->x.shape, of->x.strides);
}

/* ---- execution, without the GIL ------------------------------------------------------------------------------------------ */

/*
 * Post-processes the engine's output. If of->completes is set, fills in the second half by Hermitian symmetry: X[k] = conj(X[-k]), with k
 * negated along all transformed axes. Then, if of->conjugates is set, conjugates every element.
 */
static void finish(const call *of) {
    const st_fft_request *request = &of->request;
    const int32_t last = request->axes[request->axis_count - 1];
    const int64_t size = 2 * st_dtype_size(of->x.dtype);
    st_py_numbers numbers = {.dims = of->x.dims, .is_double = of->x.dtype == ST_F64, .is_complex = 1, .conjugates = 1};
    for (int32_t i = 0; i < numbers.dims; i++) {
        numbers.shape[i] = of->result[i];
        numbers.from[i] = numbers.to[i] = request->output.strides[i] * size;
    }
    if (of->completes) {
        const int64_t whole = of->result[last], half = whole / 2 + 1, step = numbers.to[last];
        for (int32_t i = 0; i < request->axis_count - 1; i++) numbers.mirrored |= 1u << request->axes[i];
        numbers.shape[last] = whole - half;
        numbers.from[last] = -step;
        st_py_copy_numbers(&numbers, of->output + (whole - half) * step, of->output + half * step);
        numbers.shape[last] = whole;
        numbers.from[last] = step;
        numbers.mirrored = 0;
    }
    if (of->conjugates) st_py_copy_numbers(&numbers, of->output, of->output);
}

/*
 * Copies x into a new buffer, zero-padded or truncated to the transform's input shape, and conjugated for hfft. The copy becomes of->input.
 * The caller frees *memory.
 */
static st_status copy(call *of, char **memory) {
    const st_view *wanted = &of->request.input;
    const int64_t size = st_dtype_size(of->x.dtype) * (1 + of->x.is_complex);
    st_py_numbers numbers = {
        .dims = of->x.dims, .is_double = of->x.dtype == ST_F64, .is_complex = of->x.is_complex, .conjugates = of->what == HFFT};
    *memory = calloc((size_t)count_numbers(of->x.dims, wanted->extents), (size_t)size);
    if (*memory == NULL) return st_backend_fail(ST_E_MEMORY, "no memory for a copy of x");
    for (int32_t i = 0; i < numbers.dims; i++) {
        numbers.shape[i] = of->x.shape[i] < wanted->extents[i] ? of->x.shape[i] : wanted->extents[i];
        numbers.from[i] = of->x.strides[i] * size;
        numbers.to[i] = wanted->strides[i] * size;
    }
    st_py_copy_numbers(&numbers, of->x.data, *memory);
    of->input = *memory;
    return ST_OK;
}

static st_status run(call *of, const st_fft *fft) {
    char *memory = NULL;
    st_status status = of->copies ? copy(of, &memory) : ST_OK;
    if (status == ST_OK) status = st_fft_run(fft, of->input, of->output, NULL, 0);
    if (status == ST_OK && (of->completes || of->conjugates)) finish(of);
    free(memory);
    return status;
}

/* ---- the call ------------------------------------------------------------------------------------------------------------ */

/*
 * Returns whether the transform certainly runs on the CPU. Without an explicit device, that is so if it is too short to repay a GPU launch,
 * or if there is no GPU kernel for it: GPUs support only the complex and the real FFT, in float32.
 */
static int is_for_cpu(const call *of, int64_t numbers) {
    if (of->device != NULL) return strcmp(of->device, "cpu") == 0;
    return numbers <= WORTH_RELEASING || of->request.dtype != ST_F32 || of->request.form > ST_FFT_REAL;
}

static int transform(st_py_state *state, call *of, int64_t numbers) {
    st_py_context *context = is_for_cpu(of, numbers) ? st_py_context_enter_here(state) : st_py_context_enter(state);
    if (context == NULL) return -1;
    st_status status = ST_OK;
    st_py_transform *transform = st_py_transform_enter(state, context, &of->request, of->device);
    if (transform != NULL && numbers <= WORTH_RELEASING && of->device == NULL) {
        status = run(of, transform->fft);
    } else if (transform != NULL) {
        Py_BEGIN_ALLOW_THREADS status = run(of, transform->fft);
        Py_END_ALLOW_THREADS
    }
    if (status != ST_OK) st_py_raise(state, status);
    const int failed = transform == NULL || status != ST_OK;
    if (transform != NULL) st_py_transform_leave(transform);
    return st_py_context_leave(context) < 0 || failed ? -1 : 0;
}

/* Returns the array for the result: `out` if its dtype and shape match, else x if it may be overwritten, else a new array. */
static PyObject *find_output(st_py_state *state, call *of, PyObject *const *values, int overwrites) {
    const int is_complex = !reads_hermitian(of) && of->what < DIFFERINT;
    const size_t bytes = (size_t)of->x.dims * sizeof *of->result;
    st_py_floats out;
    st_py_packed_strides(of->x.dims, of->result, of->request.output.strides);
    if (values[OUT] != Py_None && st_py_numpy_floats(state, values[OUT], &out) && out.is_writable && out.dtype == of->x.dtype &&
        out.is_complex == is_complex && out.dims == of->x.dims && memcmp(out.shape, of->result, bytes) == 0) {
        memcpy(of->request.output.strides, out.strides, bytes);
        of->output = out.data;
        return Py_NewRef(values[OUT]);
    }
    if (!overwrites || !may_overwrite(of))
        return st_py_numpy_make_floats(state, of->x.dtype, is_complex, of->x.dims, of->result, &of->output);
    of->output = of->x.data;
    return Py_NewRef(values[X]);
}

PyObject *st_py_fourier(PyObject *module, PyObject *const *arguments, Py_ssize_t count) {
    st_py_state *state = st_py_state_of(module);
    call of = {.copies = 0};
    int64_t what;
    int overwrites;
    if (count != 1 + ARGUMENTS) return PyErr_Format(PyExc_TypeError, "fourier() takes %d arguments", 1 + ARGUMENTS);
    PyObject *const *values = arguments + 1;
    if (st_py_read_integer(arguments[0], "what", &what) < 0 || st_py_read_flag(values[OVERWRITES], 0, &overwrites) < 0) return NULL;
    of.what = (int32_t)what;
    if (what < FFT || what > SPECTRAL_DIFFERINT) return PyErr_Format(PyExc_ValueError, "what: %lld is not a transform", (long long)what);
    if (!st_py_numpy_floats(state, values[X], &of.x)) Py_RETURN_NOTIMPLEMENTED;
    const int takes_real = of.what <= RFFT || of.what == IHFFT || of.what >= DIFFERINT;
    const int takes_complex = of.what != RFFT && of.what != IHFFT && of.what < DIFFERINT;
    if (of.x.is_complex ? !takes_complex : !takes_real) Py_RETURN_NOTIMPLEMENTED;
    if (read_values(&of, values) < 0) return NULL;
    if (of.request.axis_count == 0) return PyErr_Format(PyExc_ValueError, "axes: at least 1 axis must be transformed");
    plan(&of);
    PyObject *made = find_output(state, &of, values, overwrites);
    const int64_t numbers = count_numbers(of.x.dims, of.result);
    if (made == NULL || numbers == 0) return made;
    if (of.request.threads == 0 && numbers < WORTH_THREADING) of.request.threads = 1;
    if (of.copies)
        st_py_packed_strides(of.x.dims, of.request.input.extents, of.request.input.strides);
    else
        memcpy(of.request.input.strides, of.x.strides, (size_t)of.x.dims * sizeof *of.x.strides);
    of.input = of.x.data;
    if (transform(state, &of, numbers) < 0) Py_CLEAR(made);
    return made;
}
