/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* dlpack.c - arrays of others, by their __dlpack__: what the capsule says is checked before it is believed. */
#include "arrays/dlpack.h"

#include <string.h>

#include "arrays/arrays.h"
#include "common/arguments.h"

/*
 * A capsule that was taken has another name, so that its own destructor leaves the memory alone; whoever took it calls the
 * deleter, and here that is the destructor of a capsule that stands for "taken".
 */
static const char plain_name[] = "dltensor", used_plain_name[] = "used_dltensor";
static const char versioned_name[] = "dltensor_versioned", used_versioned_name[] = "used_dltensor_versioned";

static void give_back(PyObject *holder) {
    PyObject *type, *value, *trace;
    PyErr_Fetch(&type, &value, &trace); /* a deleter may run code of the exporter's */
    void *managed = PyCapsule_GetPointer(holder, PyCapsule_GetName(holder));
    if (PyCapsule_GetName(holder) == used_versioned_name) {
        st_dl_versioned *tensor = managed;
        if (tensor != NULL && tensor->deleter != NULL) tensor->deleter(tensor);
    } else {
        st_dl_managed *tensor = managed;
        if (tensor != NULL && tensor->deleter != NULL) tensor->deleter(tensor);
    }
    PyErr_Restore(type, value, trace);
}

static int refuse_capsule(const char *name, const char *what) {
    PyErr_Format(PyExc_ValueError, "%s: its __dlpack__ %s", name, what);
    return -1;
}

/* Takes a capsule's memory over: a holder that gives it back when it goes. The capsule itself is done with. */
static PyObject *take_over(PyObject *capsule, const char *name) {
    const int is_versioned = PyCapsule_IsValid(capsule, versioned_name);
    if (!is_versioned && !PyCapsule_IsValid(capsule, plain_name)) {
        refuse_capsule(name, PyCapsule_CheckExact(capsule) ? "gave a capsule that was used before, or of another kind" : "gave no capsule");
        return NULL;
    }
    void *managed = PyCapsule_GetPointer(capsule, is_versioned ? versioned_name : plain_name);
    PyObject *holder = PyCapsule_New(managed, is_versioned ? used_versioned_name : used_plain_name, NULL);
    if (holder == NULL) return NULL;
    if (PyCapsule_SetName(capsule, is_versioned ? used_versioned_name : used_plain_name) < 0 || PyCapsule_SetDestructor(holder, give_back) < 0)
        Py_CLEAR(holder);
    return holder;
}

st_dtype st_dl_dtype_of(const st_dl_tensor *tensor) {
    const int bits = tensor->dtype.bits, code = tensor->dtype.code;
    const int step = bits == 8 ? 0 : bits == 16 ? 1 : bits == 32 ? 2 : bits == 64 ? 3 : -1;
    if (tensor->dtype.lanes != 1 || step < 0) return 0;
    if (code == ST_DL_INT || code == ST_DL_UINT) return ST_I8 + 2 * step + (code == ST_DL_UINT);
    if (code == ST_DL_BFLOAT) return bits == 16 ? ST_BF16 : 0;
    if (code != ST_DL_FLOAT) return 0;
    return bits == 64 ? ST_F64 : bits == 32 ? ST_F32 : bits == 16 ? ST_F16 : 0;
}

static int refuse_element(const char *name, const st_dl_tensor *tensor) {
    PyObject *text = PyUnicode_FromFormat("DLPack code %d of %d bits, %d lanes", tensor->dtype.code, tensor->dtype.bits, tensor->dtype.lanes);
    if (text != NULL) st_py_refuse_dtype(name, text);
    Py_XDECREF(text);
    return -1;
}

/* ---- where it lies ------------------------------------------------------------------------------------------------------- */

static int is_host(int64_t type) { return type == ST_DL_CPU || type == ST_DL_CUDA_HOST || type == ST_DL_ROCM_HOST; }

static int refuse_place(const st_py_state *state, const char *name, int64_t type, int64_t id) {
    static const struct {
        int32_t type;
        const char *name;
    } places[] = {{ST_DL_CUDA, "cuda"}, {4, "opencl"}, {7, "vulkan"}, {ST_DL_METAL, "mps"}, {9, "vpi"}, {ST_DL_ROCM, "hip"},
                  {13, "cuda (managed)"}, {14, "oneapi"}, {15, "wgpu"}, {16, "hexagon"}};
    const char *place = "device";
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++)
        if (places[i].type == type) place = places[i].name;
    PyObject *text = PyUnicode_FromFormat("%s:%lld", place, (long long)id);
    const char *device = text == NULL ? NULL : PyUnicode_AsUTF8AndSize(text, NULL);
    if (device != NULL) st_py_refuse_device(state, name, device, ".cpu() of torch, or .get() of CuPy");
    Py_XDECREF(text);
    return -1;
}

/* Asked before any capsule is made, because making one on a device may wait for its streams. 1: it is Metal's, which the host may share. */
static int check_device(const st_py_state *state, PyObject *object, const char *name, st_py_array *array) {
    PyObject *pair = PyObject_CallMethodObjArgs(object, ST_PY_INTERNED(state, __dlpack_device__), NULL);
    if (pair == NULL) return -1;
    long long numbers[2] = {0, 0};
    int failed = !PyTuple_Check(pair) || PyTuple_Size(pair) != 2;
    for (int i = 0; i < 2 && !failed; i++) {
        PyObject *index = PyNumber_Index(PyTuple_GetItem(pair, i)); /* an IntEnum, as a rule */
        numbers[i] = index == NULL ? -1 : PyLong_AsLongLong(index);
        failed = PyErr_Occurred() != NULL;
        Py_XDECREF(index);
    }
    Py_DECREF(pair);
    if (failed) {
        PyErr_Clear();
        PyErr_Format(PyExc_ValueError, "%s: its __dlpack_device__ does not give a pair of integers", name);
        return -1;
    }
    array->is_on_gpu = numbers[0] == ST_DL_CUDA || numbers[0] == ST_DL_ROCM;
    if (numbers[0] == ST_DL_METAL) return 1;
    return is_host(numbers[0]) ? 0 : refuse_place(state, name, numbers[0], numbers[1]);
}

/* ---- the array ----------------------------------------------------------------------------------------------------------- */

static int fill(const st_py_state *state, const st_dl_tensor *tensor, uint64_t flags, const char *name, int writable, st_py_array *array) {
    if (!is_host(tensor->device.type)) return refuse_place(state, name, tensor->device.type, tensor->device.id);
    array->dtype = st_dl_dtype_of(tensor);
    if (array->dtype == 0) return refuse_element(name, tensor);
    if (tensor->dims < 0 || tensor->dims > ST_PY_MOST_DIMS) {
        PyErr_Format(PyExc_ValueError, "%s: has %d axes; at most %d are ranked", name, tensor->dims, ST_PY_MOST_DIMS);
        return -1;
    }
    if (tensor->dims > 0 && tensor->shape == NULL) return refuse_capsule(name, "gave no shape");
    array->dims = tensor->dims;
    for (int i = 0; i < tensor->dims; i++) array->shape[i] = tensor->shape[i];
    st_py_packed_strides(array->dims, array->shape, array->strides);
    for (int i = 0; i < tensor->dims && tensor->strides != NULL; i++) array->strides[i] = tensor->strides[i];
    array->data = tensor->data == NULL ? NULL : (char *)tensor->data + tensor->byte_offset;
    if (!writable || (flags & ST_DL_READ_ONLY) == 0) return 0;
    PyErr_Format(PyExc_ValueError, "%s: is read-only; omit out= and use the returned arrays", name);
    return -1;
}

/*
 * A capsule without a version cannot say that its array is immutable, as JAX's are, and older libraries give such capsules for writable
 * arrays too. The buffer protocol tells them apart, if the array has it.
 */
static int refuses_writable_buffer(PyObject *object) {
    Py_buffer view;
    if (!PyObject_CheckBuffer(object)) return 0;
    if (PyObject_GetBuffer(object, &view, PyBUF_FULL) < 0) {
        PyErr_Clear();
        return 1;
    }
    const int is_read_only = view.readonly;
    PyBuffer_Release(&view);
    return is_read_only;
}

/* The array in an object's capsule, which the array then holds; the capsule is taken over. */
static int take(const st_py_state *state, PyObject *object, PyObject *capsule, const char *name, int writable, st_py_array *array) {
    array->held = take_over(capsule, name);
    Py_DECREF(capsule);
    if (array->held == NULL) return -1;
    if (PyCapsule_GetName(array->held) != used_versioned_name) {
        const st_dl_managed *managed = PyCapsule_GetPointer(array->held, used_plain_name);
        const uint64_t flags = writable && refuses_writable_buffer(object) ? ST_DL_READ_ONLY : 0;
        return fill(state, &managed->tensor, flags, name, writable, array);
    }
    const st_dl_versioned *managed = PyCapsule_GetPointer(array->held, used_versioned_name);
    if (managed->version.major != 1) return refuse_capsule(name, "returned an unsupported DLPack version; only 1 is supported");
    return fill(state, &managed->tensor, managed->flags, name, writable, array);
}

/* Calls __dlpack__ with keywords, which are taken over, and may be NULL with an exception. */
static PyObject *call_dlpack(const st_py_state *state, PyObject *object, PyObject *words) {
    PyObject *make = words == NULL ? NULL : PyObject_GetAttr(object, ST_PY_INTERNED(state, __dlpack__)), *none = PyTuple_New(0);
    PyObject *capsule = make == NULL || none == NULL ? NULL : PyObject_Call(make, none, words);
    Py_XDECREF(words);
    Py_XDECREF(none);
    Py_XDECREF(make);
    return capsule;
}

/* Exporters from before DLPack 1 take no max_version, which is a plain TypeError; one of their own kind says something else. */
static PyObject *capsule_of(const st_py_state *state, PyObject *object) {
    PyObject *capsule = call_dlpack(state, object, Py_BuildValue("{s:(ii)}", "max_version", 1, 0));
    if (capsule != NULL || PyErr_Occurred() != PyExc_TypeError) return capsule;
    PyErr_Clear();
    return PyObject_CallMethodObjArgs(object, ST_PY_INTERNED(state, __dlpack__), NULL);
}

/* MLX's memory is the host's as well, and it says so when asked. What else is on Metal has a buffer there, and no address. */
static PyObject *capsule_on_host(const st_py_state *state, PyObject *object, const char *name) {
    PyObject *words = Py_BuildValue("{s:(ii),s:(ii),s:O}", "max_version", 1, 0, "dl_device", ST_DL_CPU, 0, "copy", Py_False);
    PyObject *capsule = call_dlpack(state, object, words);
    if (capsule != NULL || !(PyErr_ExceptionMatches(PyExc_BufferError) || PyErr_ExceptionMatches(PyExc_TypeError) ||
                             PyErr_ExceptionMatches(PyExc_ValueError)))
        return capsule;
    PyErr_Clear();
    if (!PyObject_CheckBuffer(object)) refuse_place(state, name, ST_DL_METAL, 0);
    return NULL;
}

/* An array that cannot be exported may still convert itself to NumPy. */
static int has_another_view(const st_py_state *state, PyObject *type) {
    if (!PyErr_ExceptionMatches(PyExc_TypeError) && !PyErr_ExceptionMatches(PyExc_ValueError) && !PyErr_ExceptionMatches(PyExc_BufferError)) return 0;
    PyObject *error, *value, *trace;
    PyErr_Fetch(&error, &value, &trace);
    const int has_view = PyObject_HasAttr(type, ST_PY_INTERNED(state, __array__));
    PyErr_Restore(error, value, trace);
    if (has_view) PyErr_Clear();
    return has_view;
}

int st_py_dlpack_import(const st_py_state *state, PyObject *object, const char *name, int writable, st_py_array *array) {
    PyObject *type = (PyObject *)Py_TYPE(object); /* asking it runs none of the object's own code */
    if (!PyObject_HasAttr(type, ST_PY_INTERNED(state, __dlpack__)) || !PyObject_HasAttr(type, ST_PY_INTERNED(state, __dlpack_device__)))
        return 0;
    const int is_metals = check_device(state, object, name, array);
    if (is_metals < 0) return -1;
    PyObject *capsule = is_metals ? capsule_on_host(state, object, name) : capsule_of(state, object);
    if (capsule == NULL && is_metals) return PyErr_Occurred() ? -1 : 0; /* an older MLX has its buffer */
    if (capsule == NULL) return !writable && has_another_view(state, type) ? 0 : -1;
    array->library = ST_PY_DLPACK;
    return take(state, object, capsule, name, writable, array) < 0 ? -1 : 1;
}

/* ---- what lies on a GPU, for _gpu/views.py ---------------------------------------------------------------------------- */

/* A tuple with a number for each axis, or None for the missing strides of an array in C order. */
static PyObject *numbers_of(const int64_t *numbers, const st_dl_tensor *tensor) {
    if (numbers == NULL && tensor->dims > 0) return Py_NewRef(Py_None);
    return st_py_shape_tuple(tensor->dims, numbers);
}

/* (x, stream as DLPack numbers it, name) -> (address, dtype, shape, strides, what holds the memory): ready on that stream. */
PyObject *st_py_gpu_dlpack(PyObject *module, PyObject *arguments) {
    const st_py_state *state = st_py_state_of(module);
    PyObject *object, *stream;
    const char *name;
    if (!PyArg_ParseTuple(arguments, "OOs", &object, &stream, &name)) return NULL;
    PyObject *capsule = call_dlpack(state, object, Py_BuildValue("{s:O}", "stream", stream));
    PyObject *holder = capsule == NULL ? NULL : take_over(capsule, name), *result = NULL;
    Py_XDECREF(capsule);
    if (holder == NULL) return NULL;
    void *managed = PyCapsule_GetPointer(holder, PyCapsule_GetName(holder));
    const st_dl_tensor *tensor = PyCapsule_GetName(holder) == used_versioned_name ? &((st_dl_versioned *)managed)->tensor : &((st_dl_managed *)managed)->tensor;
    if (tensor->dims < 0 || (tensor->dims > 0 && tensor->shape == NULL)) {
        refuse_capsule(name, "gave no shape");
    } else if (st_dl_dtype_of(tensor) == 0) {
        refuse_element(name, tensor);
    } else {
        PyObject *shape = numbers_of(tensor->shape, tensor), *strides = shape == NULL ? NULL : numbers_of(tensor->strides, tensor);
        result = Py_BuildValue("(KsNNO)", (unsigned long long)(uintptr_t)tensor->data + tensor->byte_offset,
                               st_py_dtype_name(st_dl_dtype_of(tensor)), shape, strides, holder);
    }
    Py_DECREF(holder);
    return result;
}
