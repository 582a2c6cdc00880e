/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * torch_arrays.c - torch's tensors, by what they say of themselves, and new ones made by torch. A capsule of DLPack would say
 * the same, but takes torch longer to make than small tensors take to be ranked, and passes over views that negate.
 */
#include <string.h>

#include "arrays/arrays.h"
#include "arrays/dlpack.h"
#include "common/arguments.h"
#include "common/callbacks.h"

/* Functions in C that do what capsules do, and take a tenth of the time to look at a tensor. NULL where there are none. */
static const st_dl_exchange *exchange_of(PyObject *type) {
    PyObject *capsule = type == NULL ? NULL : PyObject_GetAttrString(type, "__dlpack_c_exchange_api__");
    const st_dl_exchange *exchange = capsule == NULL ? NULL : PyCapsule_GetPointer(capsule, "dlpack_exchange_api");
    Py_XDECREF(capsule); /* the type has it */
    PyErr_Clear();
    return exchange != NULL && exchange->version.major == 1 && exchange->look != NULL ? exchange : NULL;
}

/* After spiraltorch.as_torch() this package has torch's name. */
static int is_own_package(PyObject *module) {
    const char *name = PyModule_Check(module) ? PyModule_GetName(module) : NULL;
    PyErr_Clear();
    return name != NULL && strcmp(name, "spiraltorch") == 0;
}

/* Learns torch where the caller has imported it; 1 where it is known then, -1 with an exception. */
static int learn(st_py_state *state) {
    PyObject *name = PyUnicode_FromString("torch");
    PyObject *module = name == NULL ? NULL : PyImport_GetModule(name);
    Py_XDECREF(name);
    if (module == NULL) return PyErr_Occurred() ? -1 : 0;
    if (is_own_package(module)) {
        Py_DECREF(module);
        return 0;
    }
    st_py_torch torch = {.type = NULL};
    PyObject *type = PyObject_GetAttrString(module, "Tensor");
    torch.is_grad_enabled = type == NULL ? NULL : PyObject_GetAttrString(module, "is_grad_enabled");
    for (st_dtype dtype = ST_F32; dtype <= ST_U64; dtype++) torch.dtypes[dtype] = PyObject_GetAttrString(module, st_py_dtype_name(dtype));
    PyObject *internal = PyObject_GetAttrString(module, "_C");
    torch.is_tracing = internal == NULL ? NULL : PyObject_GetAttrString(internal, "_is_tracing");
    torch.count_modes = internal == NULL ? NULL : PyObject_GetAttrString(internal, "_len_torch_dispatch_stack");
    torch.from_dlpack = internal == NULL ? NULL : PyObject_GetAttrString(internal, "_from_dlpack");
    PyObject *autograd = PyObject_GetAttrString(module, "autograd");
    torch.forward_ad = autograd == NULL ? NULL : PyObject_GetAttrString(autograd, "forward_ad");
    torch.exchange = exchange_of(type);
    torch.raw_stream = internal == NULL ? NULL : PyObject_GetAttrString(internal, "_cuda_getCurrentRawStream");
    PyObject *version = torch.raw_stream == NULL ? NULL : PyObject_GetAttrString(module, "version");
    PyObject *hip = version == NULL ? NULL : PyObject_GetAttrString(version, "hip");
    torch.is_rocm = hip != NULL && hip != Py_None;
    Py_XDECREF(hip);
    Py_XDECREF(version);
    Py_XDECREF(autograd);
    Py_XDECREF(internal);
    PyErr_Clear(); /* older ones have no unsigned integers but uint8, and before 1.13 there are no modes to count */
    Py_DECREF(module);
    /* Half imported, or another module of this name: what torch makes last are its dtypes. */
    if (torch.is_grad_enabled == NULL || torch.dtypes[ST_F32] == NULL || !PyType_Check(type)) {
        for (st_dtype dtype = ST_F32; dtype <= ST_U64; dtype++) Py_XDECREF(torch.dtypes[dtype]);
        Py_XDECREF(type);
        Py_XDECREF(torch.is_grad_enabled);
        Py_XDECREF(torch.is_tracing);
        Py_XDECREF(torch.count_modes);
        Py_XDECREF(torch.from_dlpack);
        Py_XDECREF(torch.raw_stream);
        Py_XDECREF(torch.forward_ad);
        return 0;
    }
    torch.type = (PyTypeObject *)type;
    state->torch = torch;
    return 1;
}

/* ---- looking at a tensor ------------------------------------------------------------------------------------------------- */

/* The truth of a value, which is taken over; -1 with an exception. */
static int truth(PyObject *value) {
    const int answer = value == NULL ? -1 : PyObject_IsTrue(value);
    Py_XDECREF(value);
    return answer;
}

static int refuse_recording(const char *name, st_py_array *array) {
    array->torch_view = ST_PY_WATCHED;
    PyErr_Format(PyExc_ValueError,
                 "%s: PyTorch is tracing this call, and cannot see its access to the tensor's memory; use spiraltorch.torch, whose "
                 "selections are operators, or call this function outside the traced code", name);
    return -1;
}

/* In vmap and its like, in FakeTensorMode, on the device meta, and for types that wrap other tensors. */
static int refuse_memoryless(const char *name, st_py_array *array) {
    array->torch_view = ST_PY_WATCHED;
    PyErr_Format(PyExc_ValueError,
                 "%s: is a tensor without memory of its own, such as those of vmap, of FakeTensorMode and of the device meta; use "
                 "spiraltorch.torch, whose selections are operators, or give a plain tensor", name);
    return -1;
}

/*
 * Recorders keep the operators that they see. Of a call that reads and writes memory by itself they would keep the making of its
 * results alone, and replay that: memory that nobody filled.
 */
static int check_modes(const st_py_state *state, const char *name, st_py_array *array) {
    const int has_modes = state->torch.count_modes == NULL ? 0 : truth(PyObject_CallNoArgs(state->torch.count_modes));
    if (has_modes <= 0) return has_modes;
    array->torch_view = ST_PY_WATCHED;
    const int is_recorded = truth(st_py_call_with("spiraltorch.torch", "_is_recorded", "()"));
    return is_recorded <= 0 ? is_recorded : refuse_recording(name, array);
}

static int check_tracing(const st_py_state *state, const char *name, st_py_array *array) {
    const int is_tracing = state->torch.is_tracing == NULL ? 0 : truth(PyObject_CallNoArgs(state->torch.is_tracing));
    return is_tracing > 0 ? refuse_recording(name, array) : is_tracing;
}

int st_py_torch_refuse_stand_in(const st_py_state *state, PyObject *object, const char *name, st_py_array *array) {
    if (!PyObject_HasAttr((PyObject *)Py_TYPE(object), ST_PY_INTERNED(state, __torch_function__))) return 0;
    return refuse_recording(name, array);
}

/* Within forward_ad.dual_level() tensors carry derivatives along, which results made here would not have. */
static int check_tangent(const st_py_state *state, PyObject *object, const char *name, st_py_array *array) {
    PyObject *level = state->torch.forward_ad == NULL ? NULL : PyObject_GetAttr(state->torch.forward_ad, ST_PY_INTERNED(state, _current_level));
    const long deep = level == NULL ? -1 : PyLong_AsLong(level);
    Py_XDECREF(level);
    PyErr_Clear(); /* its own name, which a later torch may not have */
    if (deep < 0) return 0;
    PyObject *pair = PyObject_CallMethod(state->torch.forward_ad, "unpack_dual", "O", object);
    PyObject *tangent = pair == NULL ? NULL : PyObject_GetAttrString(pair, "tangent");
    const int has_one = tangent == NULL ? -1 : tangent != Py_None;
    Py_XDECREF(tangent);
    Py_XDECREF(pair);
    if (has_one < 0 && PyErr_ExceptionMatches(PyExc_RuntimeError)) { /* vmap's tensors do not say */
        PyErr_Clear();
        return refuse_memoryless(name, array);
    }
    if (has_one <= 0) return has_one;
    PyErr_Format(PyExc_ValueError,
                 "%s: has a tangent, which this function does not propagate; give %s.detach(), or build on the selections of "
                 "spiraltorch.torch, which do", name, name);
    return -1;
}

/* A call that would lose a gradient without a word. */
static int check_gradient(const st_py_state *state, PyObject *object, const char *name, st_py_array *array) {
    const int wanted = truth(PyObject_GetAttr(object, ST_PY_INTERNED(state, requires_grad)));
    if (wanted <= 0) return wanted;
    const int follows = truth(PyObject_CallObject(state->torch.is_grad_enabled, NULL));
    if (follows <= 0) return follows;
    array->torch_view = ST_PY_FOLLOWED;
    PyErr_Format(PyExc_ValueError,
                 "%s: requires a gradient, which this function does not propagate; give %s.detach(), or build on the selections of "
                 "spiraltorch.torch, which do", name, name);
    return -1;
}

static int check_sign(const st_py_state *state, PyObject *object, const char *name) {
    const int is_negated = truth(PyObject_CallMethodObjArgs(object, ST_PY_INTERNED(state, is_neg), NULL));
    if (is_negated <= 0) return is_negated;
    PyErr_Format(PyExc_ValueError, "%s: is a view that negates its memory; give %s.resolve_neg()", name, name);
    return -1;
}

static int check_place(const st_py_state *state, PyObject *object, const char *name, st_py_array *array) {
    const int is_here = truth(PyObject_GetAttr(object, ST_PY_INTERNED(state, is_cpu)));
    if (is_here != 0) return is_here < 0 ? -1 : 0;
    PyObject *device = PyObject_GetAttr(object, ST_PY_INTERNED(state, device)), *text = device == NULL ? NULL : PyObject_Str(device);
    const char *place = text == NULL ? NULL : PyUnicode_AsUTF8AndSize(text, NULL);
    array->is_on_gpu = place != NULL && strncmp(place, "cuda", 4) == 0;
    if (place != NULL && strcmp(place, "meta") == 0) refuse_memoryless(name, array);
    else if (place != NULL) st_py_refuse_device(state, name, place, ".cpu()");
    Py_XDECREF(text);
    Py_XDECREF(device);
    return -1;
}

static int read_dtype(const st_py_state *state, PyObject *object, const char *name, st_dtype *dtype) {
    PyObject *given = PyObject_GetAttr(object, ST_PY_INTERNED(state, dtype));
    if (given == NULL) return -1;
    for (*dtype = ST_U64; *dtype > 0 && state->torch.dtypes[*dtype] != given;) --*dtype;
    if (*dtype == 0) st_py_refuse_dtype(name, given);
    Py_DECREF(given);
    return *dtype == 0 ? -1 : 0;
}

/* A tuple of integers, which is taken over. is_plain may be NULL; else it says whether there are any, and all are Python's own. */
static int read_numbers(PyObject *tuple, const char *name, int64_t *numbers, int32_t *count, int *is_plain) {
    const Py_ssize_t length = tuple == NULL ? -1 : PyTuple_Size(tuple);
    *count = (int32_t)length;
    if (is_plain != NULL) *is_plain = length > 0;
    for (Py_ssize_t i = 0; i < length && is_plain != NULL; i++) *is_plain = *is_plain && PyLong_CheckExact(PyTuple_GetItem(tuple, i));
    if (is_plain != NULL && !*is_plain && length > 0) {
        Py_DECREF(tuple);
        return 0;
    }
    if (length > ST_PY_MOST_DIMS) PyErr_Format(PyExc_ValueError, "%s: has %zd axes; at most %d are ranked", name, length, ST_PY_MOST_DIMS);
    for (Py_ssize_t i = 0; i < length && length <= ST_PY_MOST_DIMS; i++) numbers[i] = PyLong_AsLongLong(PyTuple_GetItem(tuple, i));
    Py_XDECREF(tuple);
    return PyErr_Occurred() ? -1 : 0;
}

static int read_address(const st_py_state *state, PyObject *object, char **data) {
    PyObject *address = PyObject_CallMethodObjArgs(object, ST_PY_INTERNED(state, data_ptr), NULL);
    *data = address == NULL ? NULL : PyLong_AsVoidPtr(address);
    Py_XDECREF(address);
    return PyErr_Occurred() ? -1 : 0;
}

/* While a tracer records, sizes are tensors themselves: asking torch for its state each time takes as long as ranking does. */
static int read_shape(const st_py_state *state, PyObject *object, const char *name, st_py_array *array) {
    int is_plain;
    if (read_numbers(PyObject_GetAttr(object, ST_PY_INTERNED(state, shape)), name, array->shape, &array->dims, &is_plain) < 0) return -1;
    if (is_plain) return 0;
    if (check_tracing(state, name, array) < 0) return -1;
    return array->dims == 0 ? 0 : refuse_memoryless(name, array);
}

/* By torch's functions in C, of a tensor on the host or of one on a GPU. 0: not so, and the tensor is to be asked itself, which says why. */
static int look(const st_py_state *state, PyObject *object, int is_on_gpu, st_py_array *array) {
    st_dl_tensor tensor;
    if (state->torch.exchange == NULL || Py_TYPE(object) != state->torch.type) return 0;
    if (state->torch.exchange->look(object, &tensor) != 0) {
        PyErr_Clear();
        return 0;
    }
    if (is_on_gpu ? tensor.device.type != ST_DL_CUDA && tensor.device.type != ST_DL_ROCM : tensor.device.type != ST_DL_CPU) return 0;
    array->dtype = st_dl_dtype_of(&tensor);
    if (array->dtype == 0 || tensor.data == NULL || tensor.dims < 0 || tensor.dims > ST_PY_MOST_DIMS) return 0;
    array->gpu_type = state->torch.is_rocm ? ST_DL_ROCM : ST_DL_CUDA;
    array->gpu_number = tensor.device.id;
    array->dims = tensor.dims;
    array->data = (char *)tensor.data + tensor.byte_offset;
    st_py_packed_strides(array->dims, tensor.shape, array->strides);
    for (int32_t i = 0; i < tensor.dims; i++) {
        array->shape[i] = tensor.shape[i];
        if (tensor.strides != NULL) array->strides[i] = tensor.strides[i];
    }
    return 1;
}

static int read_tensor(const st_py_state *state, PyObject *object, const char *name, st_py_array *array) {
    int32_t steps;
    if (check_gradient(state, object, name, array) < 0 || check_tangent(state, object, name, array) < 0 || check_modes(state, name, array) < 0) return -1;
    if (look(state, object, 0, array)) return check_tracing(state, name, array) < 0 || check_sign(state, object, name) < 0 ? -1 : 1;
    if (check_place(state, object, name, array) < 0 || check_sign(state, object, name) < 0 || read_dtype(state, object, name, &array->dtype) < 0 ||
        read_shape(state, object, name, array) < 0 ||
        read_numbers(PyObject_CallMethodObjArgs(object, ST_PY_INTERNED(state, stride), NULL), name, array->strides, &steps, NULL) < 0)
        return -1;
    if (read_address(state, object, &array->data) < 0) {
        if (!PyErr_ExceptionMatches(PyExc_RuntimeError)) return -1;
        PyErr_Clear();
        return refuse_memoryless(name, array);
    }
    if (array->data == NULL && st_py_array_elements(array, name) != 0) return PyErr_Occurred() ? -1 : refuse_memoryless(name, array);
    if (steps == array->dims) return 1;
    PyErr_Format(PyExc_ValueError, "%s: has a stride that does not fit its shape", name);
    return -1;
}

/*
 * Tensors that are sparse, nested or of another library's layout fail above in one way or another, and not by its name: it is asked for
 * then alone, so that others do not wait for it.
 */
static int name_layout(PyObject *object, const char *name, st_py_array *array) {
    PyObject *error, *value, *trace;
    PyErr_Fetch(&error, &value, &trace);
    const int is_nested = truth(PyObject_GetAttrString(object, "is_nested"));
    PyObject *layout = PyObject_GetAttrString(object, "layout"), *text = layout == NULL ? NULL : PyObject_Str(layout);
    PyErr_Clear();
    if (is_nested <= 0 && (text == NULL || PyUnicode_CompareWithASCIIString(text, "torch.strided") == 0)) {
        PyErr_Restore(error, value, trace);
    } else {
        Py_XDECREF(error);
        Py_XDECREF(value);
        Py_XDECREF(trace);
        array->torch_view = ST_PY_UNSEEN;
        if (is_nested > 0)
            PyErr_Format(PyExc_ValueError, "%s: is a nested tensor; give torch.nested.to_padded_tensor(%s, 0), and lengths= for its rows", name, name);
        else
            PyErr_Format(PyExc_ValueError, "%s: has the layout %U; give %s.to_dense()", name, text, name);
    }
    Py_XDECREF(text);
    Py_XDECREF(layout);
    return -1;
}

int st_py_torch_import(st_py_state *state, PyObject *object, const char *name, st_py_array *array) {
    if (state->torch.type == NULL) {
        const int known = learn(state);
        if (known <= 0) return known;
    }
    if (Py_TYPE(object) != state->torch.type && !PyType_IsSubtype(Py_TYPE(object), state->torch.type)) return 0;
    array->library = ST_PY_TORCH;
    return read_tensor(state, object, name, array) < 0 ? name_layout(object, name, array) : 1;
}

static int read_stream(const st_py_state *state, st_py_array *array) {
    PyObject *stream = PyObject_CallFunction(state->torch.raw_stream, "i", (int)array->gpu_number);
    array->stream = stream == NULL ? NULL : PyLong_AsVoidPtr(stream);
    Py_XDECREF(stream);
    return PyErr_Occurred() ? -1 : 0;
}

int st_py_torch_open_on_gpu(st_py_state *state, PyObject *object, st_py_array *array) {
    if (state->resident_context == NULL || state->torch.raw_stream == NULL) return 0; /* programs without GPU calls are spared the look */
    if (!look(state, object, 1, array)) return 0;
    st_py_array_start(object, array);
    array->library = ST_PY_TORCH;
    array->is_on_gpu = check_gradient(state, object, "", array) == 0 && check_tangent(state, object, "", array) == 0 &&
                       check_modes(state, "", array) == 0 && check_tracing(state, "", array) == 0 && check_sign(state, object, "") == 0 &&
                       read_stream(state, array) == 0;
    PyErr_Clear(); /* the other way words the error */
    return array->is_on_gpu;
}

int st_py_torch_is_same(const st_py_state *state, const st_py_array *array) {
    char *data;
    return read_address(state, array->object, &data) < 0 ? -1 : data == array->data;
}

/*
 * Has autograd know that a tensor is written to, so that it refuses a gradient that needs what was there. A copy of a tensor to
 * itself moves nothing, and counts as a write in every torch; only newer ones have a function for it.
 */
int st_py_torch_note_write(const st_py_state *state, const st_py_array *array) {
    if (array->library != ST_PY_TORCH) return 0;
    PyObject *done = PyObject_CallMethodObjArgs(array->object, ST_PY_INTERNED(state, copy_), array->object, NULL);
    Py_XDECREF(done);
    return PyErr_Occurred() ? -1 : 0;
}

/* ---- making one ---------------------------------------------------------------------------------------------------------- */

PyObject *st_py_shape_tuple(int32_t dims, const int64_t *shape) {
    PyObject *tuple = PyTuple_New(dims);
    for (int32_t i = 0; tuple != NULL && i < dims; i++) {
        PyObject *size = PyLong_FromLongLong(shape[i]);
        if (size == NULL || PyTuple_SetItem(tuple, i, size) < 0) Py_CLEAR(tuple);
    }
    return tuple;
}

/* By torch's own new_empty. device NULL: that of `like`. */
static PyObject *new_empty(const st_py_state *state, const st_py_array *like, st_dtype dtype, PyObject *device, int32_t dims,
                           const int64_t *shape, char **data) {
    PyObject *make = PyObject_GetAttr(like->object, ST_PY_INTERNED(state, new_empty));
    if (make == NULL) return NULL;
    PyObject *arguments = dims > 0 ? st_py_shape_tuple(dims, shape) : Py_BuildValue("(())"); /* torch reads separate sizes faster */
    PyObject *words = PyDict_New(), *made = NULL;
    /* The tensor may have another dtype by now, and lie elsewhere. */
    if (arguments != NULL && words != NULL && PyDict_SetItem(words, ST_PY_INTERNED(state, dtype), state->torch.dtypes[dtype]) == 0 &&
        (device == NULL || PyDict_SetItem(words, ST_PY_INTERNED(state, device), device) == 0))
        made = PyObject_Call(make, arguments, words);
    if (made != NULL && read_address(state, made, data) < 0) Py_CLEAR(made);
    Py_XDECREF(words);
    Py_XDECREF(arguments);
    Py_XDECREF(make);
    return made;
}

static void ignore_failure(void *context, const char *kind, const char *message) { (void)context, (void)kind, (void)message; }

static void drop_scratch(PyObject *capsule) {
    st_dl_versioned *managed = PyCapsule_GetPointer(capsule, NULL);
    managed->deleter(managed);
}

/*
 * DLPack's allocator is faster than new_empty, which also words its failures. It cannot make results: record_stream knows only the tensors
 * that torch has made itself.
 */
PyObject *st_py_torch_make_on_gpu(const st_py_state *state, int is_result, st_py_array *array) {
    st_dl_tensor wanted = st_dl_tensor_of(array->dtype, array->dims, array->shape, NULL, NULL);
    st_dl_versioned *managed;
    wanted.device.type = array->gpu_type;
    wanted.device.id = array->gpu_number;
    if (!is_result && state->torch.exchange->allocate(&wanted, &managed, NULL, ignore_failure) == 0) {
        array->data = (char *)managed->tensor.data + managed->tensor.byte_offset;
        PyObject *capsule = PyCapsule_New(managed, NULL, drop_scratch);
        if (capsule == NULL) managed->deleter(managed);
        return capsule;
    }
    return new_empty(state, array, array->dtype, NULL, array->dims, array->shape, &array->data);
}

/* torch takes memory of ours in a third of the time that it needs to make a tensor itself. */
PyObject *st_py_torch_make(st_py_state *state, const st_py_array *like, st_dtype dtype, int32_t dims, const int64_t *shape, char **data) {
    /* A subclass has new_empty make what it wants its results to be. */
    if (state->torch.from_dlpack == NULL || Py_TYPE(like->object) != state->torch.type)
        return new_empty(state, like, dtype, ST_PY_INTERNED(state, cpu), dims, shape, data);
    if (state->torch.exchange != NULL) {
        PyObject *adopted = st_py_dlpack_adopted(state->torch.exchange, dtype, dims, shape, data);
        if (adopted != NULL || PyErr_ExceptionMatches(PyExc_MemoryError)) return adopted;
        PyErr_Clear();
    }
    PyObject *capsule = st_py_dlpack_new(dtype, dims, shape, data);
    PyObject *made = capsule == NULL ? NULL : PyObject_CallFunctionObjArgs(state->torch.from_dlpack, capsule, NULL);
    Py_XDECREF(capsule);
    if (made != NULL || capsule == NULL || PyErr_ExceptionMatches(PyExc_MemoryError)) return made;
    PyErr_Clear(); /* some torches know unsigned integers, and not in DLPack */
    return new_empty(state, like, dtype, ST_PY_INTERNED(state, cpu), dims, shape, data);
}
