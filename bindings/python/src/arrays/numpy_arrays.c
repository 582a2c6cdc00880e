/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * numpy_arrays.c - NumPy's arrays, read and made without its headers and without importing it.
 *
 * NumPy has kept the layout of an array's head since 1.0, and hands out a table of functions whose places are fixed within the
 * versions that the table's first entry names. Both are tried on an array, and compared with what the buffer protocol says
 * of it, before they are used; a NumPy that fails this is read like any other library, by DLPack and buffers.
 */
#include "arrays/numpy_arrays.h"

#include <stdatomic.h>
#include <string.h>

#include "arrays/conversion.h"
#include "common/callbacks.h"

/* The head of a dtype, and of an array. */
struct descr {
    PyObject head;
    PyTypeObject *scalar;
    char kind, letter, byteorder, flags;
    int number;
};

struct ndarray {
    PyObject head;
    char *data;
    int dims;
    Py_ssize_t *shape, *strides; /* strides in bytes */
    PyObject *base;
    struct descr *descr;
    int flags;
};

enum { WRITEABLE = 0x0400 };

/* Places in the table, and the versions in which they are these. */
enum { GET_VERSION = 0, ARRAY_TYPE = 2, DESCR_FROM_TYPE = 45, SCALAR = 60, NEW_FROM_DESCR = 94 };
static const unsigned known_versions[] = {0x01000009u, 0x02000000u};

/* Numbers of dtypes: those of C's types, in C's order, signed before unsigned. */
enum { BYTE = 1, UBYTE = 2, SHORT = 3, USHORT = 4, INT = 5, UINT = 6, LONG = 7, ULONG = 8, LONGLONG = 9, ULONGLONG = 10, FLOAT = 11, DOUBLE = 12, LONGDOUBLE = 13, CFLOAT = 14, CDOUBLE = 15, HALF = 23 };

/*
 * On Windows and ARM Macs, NumPy's long double has 8 bytes, although this compiler's may not. NumPy then takes it for float64, so a
 * conversion without a copy keeps its dtype. A process has one NumPy.
 */
static atomic_int is_long_double_float64;

static st_dtype integer(size_t size, int is_unsigned) {
    const int step = size == 1 ? 0 : size == 2 ? 1 : size == 4 ? 2 : 3;
    return ST_I8 + 2 * step + is_unsigned;
}

static st_dtype dtype_of(int number) {
    static const size_t sizes[] = {sizeof(char), sizeof(short), sizeof(int), sizeof(long), sizeof(long long)};
    if (number == FLOAT) return ST_F32;
    if (number == DOUBLE || (number == LONGDOUBLE && is_long_double_float64)) return ST_F64;
    if (number == HALF) return ST_F16;
    return number >= BYTE && number <= ULONGLONG ? integer(sizes[(number - BYTE) / 2], (number - BYTE) % 2) : 0;
}

static int number_of(st_dtype dtype) {
    static const int floats[] = {FLOAT, DOUBLE, HALF};
    if (dtype <= ST_F16) return floats[dtype - ST_F32];
    if (dtype < ST_I32) return BYTE + (dtype - ST_I8);
    if (dtype < ST_I64) return INT + (dtype - ST_I32);
    return (sizeof(long) == 8 ? LONG : LONGLONG) + (dtype - ST_I64);
}

/* ---- getting to know it -------------------------------------------------------------------------------------------------- */

static void *const *table_of(void) {
    static const char *const modules[] = {"numpy._core._multiarray_umath", "numpy.core._multiarray_umath"};
    void *const *table = NULL;
    for (int i = 0; i < 2 && table == NULL; i++) {
        PyObject *name = PyUnicode_FromString(modules[i]);
        PyObject *module = name == NULL ? NULL : PyImport_GetModule(name);
        PyObject *capsule = module == NULL ? NULL : PyObject_GetAttrString(module, "_ARRAY_API");
        if (capsule != NULL && PyCapsule_CheckExact(capsule)) table = PyCapsule_GetPointer(capsule, NULL);
        Py_XDECREF(capsule);
        Py_XDECREF(module);
        Py_XDECREF(name);
        PyErr_Clear();
    }
    return table;
}

/* Whether an array of 2 x 3 is, in our eyes, what the buffer protocol says. */
static int agrees(const st_py_numpy *numpy) {
    const Py_ssize_t shape[] = {2, 3};
    PyObject *descr = numpy->descr_from_type(SHORT);
    PyObject *made = descr == NULL ? NULL : numpy->new_from_descr(numpy->type, descr, 2, shape, NULL, NULL, 0, NULL);
    Py_buffer view;
    if (made == NULL || Py_TYPE(made) != numpy->type || PyObject_GetBuffer(made, &view, PyBUF_FULL) < 0) {
        Py_XDECREF(made);
        PyErr_Clear();
        return 0;
    }
    const struct ndarray *array = (const struct ndarray *)made;
    const int same = array->data == view.buf && array->dims == view.ndim && memcmp(array->shape, view.shape, sizeof shape) == 0 &&
                     memcmp(array->strides, view.strides, sizeof shape) == 0 && (array->flags & WRITEABLE) != 0 &&
                     array->descr->number == SHORT && strcmp(view.format, "h") == 0;
    PyBuffer_Release(&view);
    Py_DECREF(made);
    return same;
}

/* Returns -1 with an exception on failure. NumPy 2 has moved this field of a dtype. */
static Py_ssize_t item_size_of(PyObject *descr) {
    PyObject *name = PyUnicode_InternFromString("itemsize"), *size = name == NULL ? NULL : PyObject_GetAttr(descr, name);
    const Py_ssize_t bytes = size == NULL ? -1 : PyLong_AsSsize_t(size);
    Py_XDECREF(size);
    Py_XDECREF(name);
    return bytes;
}

static void learn_long_double(const st_py_numpy *numpy) {
    PyObject *descr = numpy->descr_from_type(LONGDOUBLE); /* built in, so this cannot fail */
    const Py_ssize_t size = item_size_of(descr);
    Py_DECREF(descr);
    if (size < 0) PyErr_Clear();
    if (size == 8) is_long_double_float64 = 1;
}

/*
 * Functions are handed out as data pointers, which POSIX lets be cast, and ISO C does not; hence by way of their bytes.
 * Learns NumPy where the caller has it; 1 where it is known then.
 */
static int learn(st_py_state *state) {
    unsigned (*get_version)(void);
    st_py_numpy numpy;
    void *const *table = table_of();
    if (table == NULL) return 0;
    memcpy(&get_version, &table[GET_VERSION], sizeof get_version);
    const unsigned version = get_version();
    if (version != known_versions[0] && version != known_versions[1]) return 0;
    numpy.type = table[ARRAY_TYPE];
    memcpy(&numpy.descr_from_type, &table[DESCR_FROM_TYPE], sizeof numpy.descr_from_type);
    memcpy(&numpy.new_from_descr, &table[NEW_FROM_DESCR], sizeof numpy.new_from_descr);
    memcpy(&numpy.scalar, &table[SCALAR], sizeof numpy.scalar);
    if (!agrees(&numpy)) return 0;
    learn_long_double(&numpy);
    state->numpy = numpy;
    return 1;
}

/* ---- looking at an array ------------------------------------------------------------------------------------------------- */

/* bfloat16 is no dtype of NumPy's own; packages that add it, such as ml_dtypes, give it this name. */
static int is_bfloat16(const st_py_state *state, const struct descr *descr) {
    PyObject *name = PyObject_GetAttr((PyObject *)descr, ST_PY_INTERNED(state, name));
    const int same = name != NULL && PyUnicode_Check(name) && PyUnicode_CompareWithASCIIString(name, "bfloat16") == 0;
    Py_XDECREF(name);
    PyErr_Clear();
    return same;
}

static int find_dtype(const st_py_state *state, const struct descr *descr, const char *name, st_dtype *dtype) {
    *dtype = dtype_of(descr->number);
    if (*dtype == 0 && is_bfloat16(state, descr)) *dtype = ST_BF16;
    return *dtype == 0 ? st_py_refuse_dtype(name, (PyObject *)descr) : 0;
}

static int is_swapped(const struct descr *descr) { return descr->byteorder == (PY_LITTLE_ENDIAN ? '>' : '<'); }

/* Replaces an imported array by a copy in native byte order. */
static int make_native(st_py_state *state, st_py_array *array) {
    st_py_array native = *array;
    st_py_strides_like(array, native.strides);
    PyObject *copy = st_py_numpy_new(state, PyObject_CallMethod(array->held, "newbyteorder", "s", "="), &native, NULL);
    if (copy == NULL) return -1;
    st_py_conversion swap = st_py_conversion_of(array, array->dtype, native.data, native.strides);
    swap.is_swapped = 1;
    const int status = st_py_convert(state, &swap, 1);
    st_py_array_release(array);
    array->object = array->view = copy;
    array->held = Py_NewRef(st_py_ndarray_of(copy).descr);
    array->data = native.data;
    memcpy(array->strides, native.strides, sizeof array->strides);
    return status;
}

/* array->dtype is set. */
static int import_elements(st_py_state *state, const struct ndarray *given, const char *name, int writable, st_py_array *array) {
    if (writable && is_swapped(given->descr)) {
        PyErr_Format(PyExc_ValueError, "%s: cannot be written to, because its byte order is not native", name);
        return -1;
    }
    array->library = ST_PY_NUMPY;
    array->held = Py_NewRef((PyObject *)given->descr);
    array->data = given->data;
    if (writable && (given->flags & WRITEABLE) == 0) {
        PyErr_Format(PyExc_ValueError, "%s: is read-only", name);
        return -1;
    }
    array->dims = given->dims;
    if (given->dims > ST_PY_MOST_DIMS) {
        PyErr_Format(PyExc_ValueError, "%s: has %d axes; at most %d are ranked", name, given->dims, ST_PY_MOST_DIMS);
        return -1;
    }
    const Py_ssize_t size = (Py_ssize_t)st_dtype_size(array->dtype);
    int is_aligned = (uintptr_t)given->data % (uintptr_t)size == 0;
    for (int i = 0; i < given->dims; i++) {
        array->shape[i] = given->shape[i];
        array->strides[i] = given->strides[i] / size;
        is_aligned = is_aligned && (given->strides[i] % size == 0 || given->shape[i] <= 1);
    }
    if (!is_aligned && st_py_array_align(array, name, writable, given->strides) < 0) return -1;
    return is_swapped(given->descr) ? make_native(state, array) : 1;
}

int st_py_numpy_import(st_py_state *state, PyObject *object, const char *name, int writable, st_py_array *array) {
    if (state->numpy.type == NULL && !learn(state)) return 0;
    if (Py_TYPE(object) != state->numpy.type) {
        if (!PyType_IsSubtype(Py_TYPE(object), state->numpy.type)) return 0;
        if (PyObject_HasAttr((PyObject *)Py_TYPE(object), ST_PY_INTERNED(state, mask))) {
            PyErr_Format(PyExc_TypeError, "%s: is a masked array, whose mask would be ignored; give %s.filled(...)", name, name);
            return -1;
        }
    }
    const struct ndarray *given = (const struct ndarray *)object;
    if (find_dtype(state, given->descr, name, &array->dtype) < 0) return -1;
    return import_elements(state, given, name, writable, array);
}

int st_py_numpy_import_times(st_py_state *state, PyObject *object, const char *name, st_py_array *array) {
    st_py_array_start(object, array);
    array->dtype = ST_I64;
    if (import_elements(state, (const struct ndarray *)object, name, 0, array) == 1 && st_py_array_check(array, name) == 0) return 1;
    st_py_array_release(array);
    return -1;
}

int st_py_has_times(const st_py_array *array) {
    return array->library == ST_PY_NUMPY && st_py_is_time_kind(((const struct descr *)array->held)->kind);
}

int st_py_numpy_is_array(st_py_state *state, PyObject *object) {
    return (state->numpy.type != NULL || learn(state)) && PyObject_TypeCheck(object, state->numpy.type);
}

st_py_ndarray st_py_ndarray_of(PyObject *array) {
    const struct ndarray *given = (const struct ndarray *)array;
    const char kind = given->descr->kind;
    return (st_py_ndarray){.data = given->data,
                           .dims = given->dims,
                           .shape = given->shape,
                           .steps = given->strides,
                           .descr = (PyObject *)given->descr,
                           .kind = kind,
                           .dtype = st_py_is_time_kind(kind) ? ST_I64 : dtype_of(given->descr->number),
                           .is_swapped = is_swapped(given->descr)};
}

int st_py_numpy_is_float64(const st_py_state *state, PyObject *object) {
    PyObject *descr = state->numpy.descr_from_type(DOUBLE); /* built in, so this cannot fail */
    const int is_float64 = Py_TYPE(object) == ((const struct descr *)descr)->scalar;
    Py_DECREF(descr);
    return is_float64;
}

Py_ssize_t st_py_numpy_item_size(PyObject *array) {
    const st_py_ndarray header = st_py_ndarray_of(array);
    return header.dtype != 0 ? (Py_ssize_t)st_dtype_size(header.dtype) : item_size_of(header.descr);
}

int st_py_numpy_is_same(const st_py_array *array) {
    const struct ndarray *now = (const struct ndarray *)array->object;
    int same = now->data == array->data && now->dims == array->dims && (PyObject *)now->descr == array->held;
    for (int i = 0; i < array->dims && same; i++) same = now->shape[i] == array->shape[i];
    return same;
}

/* ---- making one ---------------------------------------------------------------------------------------------------------- */

static PyObject *descr_of(const st_py_state *state, const st_py_array *like, st_dtype dtype) {
    if (dtype == like->dtype) return Py_XNewRef(like->held); /* the array may have another by now */
    return state->numpy.descr_from_type(number_of(dtype));
}

PyObject *st_py_numpy_scalar(const st_py_state *state, const st_py_array *like, st_dtype dtype, void *element) {
    PyObject *descr = descr_of(state, like, dtype);
    PyObject *scalar = descr == NULL ? NULL : state->numpy.scalar(element, descr, NULL);
    Py_XDECREF(descr);
    return scalar;
}

/* Returns a new array in C order. It takes over descr, which may be NULL with an exception. */
static PyObject *new_packed(const st_py_state *state, PyObject *descr, int32_t dims, const int64_t *shape, char **data) {
    Py_ssize_t sizes[ST_PY_MOST_DIMS + 1];
    for (int32_t i = 0; i < dims; i++) sizes[i] = (Py_ssize_t)shape[i];
    PyObject *made = descr == NULL ? NULL : state->numpy.new_from_descr(state->numpy.type, descr, dims, sizes, NULL, NULL, 0, NULL);
    if (made != NULL) *data = ((struct ndarray *)made)->data;
    return made;
}

PyObject *st_py_numpy_make(st_py_state *state, const st_py_array *like, st_dtype dtype, int32_t dims, const int64_t *shape, char **data) {
    return new_packed(state, descr_of(state, like, dtype), dims, shape, data);
}

PyObject *st_py_numpy_descr(const st_py_state *state, st_dtype dtype) { return state->numpy.descr_from_type(number_of(dtype)); }

PyObject *st_py_numpy_descr_of_code(const st_py_state *state, char code) { return state->numpy.descr_from_type(code); }

PyObject *st_py_numpy_duration_descr(PyObject *times) {
    if (((const struct descr *)times)->kind == 'm') return Py_NewRef(times);
    return st_py_forward("spiraltorch._inputs.times", "duration_dtype", &times, 1, NULL);
}

PyObject *st_py_numpy_new(const st_py_state *state, PyObject *descr, st_py_array *layout, PyObject *owner) {
    Py_ssize_t sizes[ST_PY_MOST_DIMS], steps[ST_PY_MOST_DIMS];
    for (int32_t i = 0; i < layout->dims; i++) {
        sizes[i] = (Py_ssize_t)layout->shape[i];
        steps[i] = (Py_ssize_t)(layout->strides[i] * st_dtype_size(layout->dtype));
    }
    char *data = owner != NULL ? layout->data : NULL;
    PyObject *made = descr == NULL ? NULL : state->numpy.new_from_descr(state->numpy.type, descr, layout->dims, sizes, steps, data, 0, NULL);
    if (made == NULL) return NULL;
    ((struct ndarray *)made)->base = Py_XNewRef(owner);
    layout->data = ((struct ndarray *)made)->data;
    return made;
}

PyObject *st_py_numpy_vector(const st_py_state *state, PyObject *descr, int64_t length, char **data) {
    return new_packed(state, descr, 1, &length, data);
}

PyObject *st_py_new_numbers(st_py_state *state, st_py_array *layout) {
    if (state->numpy.type != NULL || learn(state)) return st_py_numpy_new(state, st_py_numpy_descr(state, layout->dtype), layout, NULL);
    PyObject *own = st_py_own_make(state, layout->dtype, layout->dims, layout->shape, &layout->data);
    PyObject *view = own == NULL ? NULL : PyMemoryView_FromObject(own);
    Py_XDECREF(own);
    return view;
}

/* ---- floats and complex numbers, for transforms -------------------------------------------------------------------------- */

int st_py_numpy_floats(st_py_state *state, PyObject *object, st_py_floats *floats) {
    if (state->numpy.type == NULL && !learn(state)) return 0;
    const struct ndarray *given = (const struct ndarray *)object;
    if (Py_TYPE(object) != state->numpy.type || given->dims > ST_PY_MOST_DIMS) return 0;
    const int number = given->descr->number;
    if (is_swapped(given->descr)) return 0;
    if (number != FLOAT && number != DOUBLE && number != CFLOAT && number != CDOUBLE) return 0;
    floats->is_complex = number == CFLOAT || number == CDOUBLE;
    floats->dtype = number == DOUBLE || number == CDOUBLE ? ST_F64 : ST_F32;
    floats->is_writable = (given->flags & WRITEABLE) != 0;
    floats->data = given->data;
    floats->dims = given->dims;
    const Py_ssize_t size = (Py_ssize_t)st_dtype_size(floats->dtype), step = size * (1 + floats->is_complex);
    if ((uintptr_t)given->data % (uintptr_t)size != 0) return 0;
    for (int i = 0; i < given->dims; i++) {
        floats->shape[i] = given->shape[i];
        floats->strides[i] = given->shape[i] == 1 ? 0 : given->strides[i] / step;
        if (given->strides[i] % step != 0 && given->shape[i] > 1) return 0;
    }
    return 1;
}

PyObject *st_py_numpy_make_floats(st_py_state *state, st_dtype dtype, int32_t is_complex, int32_t dims, const int64_t *shape, char **data) {
    PyObject *descr = state->numpy.descr_from_type((dtype == ST_F64 ? DOUBLE : FLOAT) + (is_complex ? CFLOAT - FLOAT : 0));
    return new_packed(state, descr, dims, shape, data);
}
