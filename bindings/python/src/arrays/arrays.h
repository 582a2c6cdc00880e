/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * arrays.h - arrays of any library, seen as one struct while a call lasts, and new ones of the same library for what it answers.
 */
#ifndef ST_PY_ARRAYS_H
#define ST_PY_ARRAYS_H

#include "common/binding.h"

enum { ST_PY_MOST_DIMS = 8 };

/* Whose array it is, which decides what kind of array comes back. */
enum { ST_PY_NUMPY = 1, ST_PY_TORCH = 2, ST_PY_DLPACK = 3, ST_PY_BUFFER = 4 };

/*
 * What PyTorch makes of a call on a tensor. UNSEEN: nothing. WATCHED: it wants to see an operator, because it records the call,
 * or because the tensor has no memory of its own. FOLLOWED: the call is refused, since it would lose a gradient.
 */
enum { ST_PY_UNSEEN = 0, ST_PY_WATCHED = 1, ST_PY_FOLLOWED = 2 };

/* Memory of the caller's, in elements. All fields are set by st_py_array_import; release gives back what holds the memory. */
typedef struct st_py_array {
    char *data;
    st_dtype dtype;
    int32_t library, dims;
    int64_t shape[ST_PY_MOST_DIMS], strides[ST_PY_MOST_DIMS];
    PyObject *object;   /* the caller's own, borrowed; or `view` */
    PyObject *view;     /* NumPy's array of an object that is none itself, or NULL */
    char *copy;         /* of elements that are not aligned, for free(), or NULL */
    PyObject *held;     /* a capsule of DLPack, the dtype of NumPy's array, or NULL */
    int32_t has_buffer; /* 1: `buffer` is to be released */
    int32_t is_on_gpu; /* 1: it lies on a GPU, for which all imports but those of gpu_arrays.h refuse it; set after a failed import too */
    int32_t gpu_type, gpu_number; /* only of gpu_arrays.h: the device as DLPack has it, */
    void *stream;                 /* and its library's current stream there */
    int32_t torch_view; /* what PyTorch makes of the call, ST_PY_UNSEEN and so on; set after a failed import too */
    Py_buffer buffer;
} st_py_array;

/*
 * Looks at an array: NumPy's, torch's, anything with __dlpack__, with the buffer protocol, or that NumPy can view. No element is
 * copied, unless it is unaligned or not in native byte order. `name` is what messages call it. writable 1: refuses memory
 * that is read-only or would be copied. TypeError: no array, or a dtype that is not ranked; ValueError: too many axes, or not
 * aligned; Error: on a device that is not the host's.
 */
int st_py_array_import(st_py_state *state, PyObject *object, const char *name, int writable, st_py_array *array);

/* After a failed import too. Keeps an exception that is set. */
void st_py_array_release(st_py_array *array);

/*
 * Code of the caller's may run between an import and the use of its memory. NumPy and torch let it give an array other memory
 * meanwhile: Error where it did. What DLPack and buffers show stays.
 */
int st_py_array_check_same(const st_py_state *state, const st_py_array *array, const char *name);

/* Elements in all; -1 with ValueError where they are too many. */
int64_t st_py_array_elements(const st_py_array *array, const char *name);

/* Bytes [*first, *last) that the elements lie in. */
void st_py_array_extent(const st_py_array *array, uintptr_t *first, uintptr_t *last);

/* ---- one file for each kind of array ------------------------------------------------------------------------------------
 * Each import fills the array, and answers 1; 0 where the object is not of its kind, without an exception; or -1.
 */

int st_py_numpy_import(st_py_state *state, PyObject *object, const char *name, int writable, st_py_array *array);
int st_py_torch_import(st_py_state *state, PyObject *object, const char *name, st_py_array *array);
int st_py_dlpack_import(const st_py_state *state, PyObject *object, const char *name, int writable, st_py_array *array);
int st_py_buffer_import(PyObject *object, const char *name, int writable, st_py_array *array);
int st_py_numpy_is_same(const st_py_array *array);
int st_py_torch_is_same(const st_py_state *state, const st_py_array *array); /* -1 with an exception */
/* Objects that stand for a tensor while PyTorch records, such as those of torch.fx: refused, and WATCHED. 0: it is none. */
int st_py_torch_refuse_stand_in(const st_py_state *state, PyObject *object, const char *name, st_py_array *array);

/* The quick way to a plain tensor on a GPU: 1, or 0 without an exception for anything else, and for a tensor that would be refused. */
int st_py_torch_open_on_gpu(st_py_state *state, PyObject *object, st_py_array *array);

/* Allocates for a copy of that array with another dtype and shape, and sets its data. Returns the owner: for a result, a tensor. */
PyObject *st_py_torch_make_on_gpu(const st_py_state *state, int is_result, st_py_array *array);

int st_py_torch_note_write(const st_py_state *state, const st_py_array *array);
int st_py_cuda_refuse(const st_py_state *state, PyObject *object, const char *name, st_py_array *array);

/* Whether an object is a NumPy array, of a subclass too. It does not raise. */
int st_py_numpy_is_array(st_py_state *state, PyObject *object);

/* The last step of an import: ValueError for strides or an address that cannot be read. */
int st_py_array_check(st_py_array *array, const char *name);

/* Tries all of these kinds in turn, and checks the array; st_py_array_import, in adapter.c, adds the containers. */
int st_py_plain_import(st_py_state *state, PyObject *object, const char *name, int writable, st_py_array *array);

/* Sets the fields that are valid after a failed import. */
void st_py_array_start(PyObject *object, st_py_array *array);

/* An object that is no array: TypeError. Returns -1. */
int st_py_refuse_object(const char *name, PyObject *object);

/*
 * Replaces the elements of an array that are not aligned, or whose steps (in bytes) are no multiple of an element, by a copy.
 * ValueError where they are to be written to. Answers 1, or -1.
 */
int st_py_array_align(st_py_array *array, const char *name, int writable, const Py_ssize_t *steps);

/* Elements on a device that no backend here can reach: raises Error, which names it and the method `fix`. Returns -1. */
int st_py_refuse_device(const st_py_state *state, const char *name, const char *device, const char *fix);

/* A dtype that is not ranked: TypeError with the list of those that are. Returns -1. */
int st_py_refuse_dtype(const char *name, PyObject *dtype);

PyObject *st_py_shape_tuple(int32_t dims, const int64_t *shape);

/* Strides of C order, in elements. */
void st_py_packed_strides(int32_t dims, const int64_t *shape, int64_t *strides);

/* Whether strides are those of C order, apart from axes with at most one element. */
int st_py_is_packed(int32_t dims, const int64_t *shape, const int64_t *strides);

int st_py_has_shape(const st_py_array *array, int32_t dims, const int64_t *shape);

/* ---- arrays that are made ------------------------------------------------------------------------------------------------ */

/*
 * A new array of the same library as `like`, on the host, in C order; *data is its memory, which is not filled. NULL with an
 * exception. Give it to st_py_array_finish once it is filled.
 */
PyObject *st_py_array_make(st_py_state *state, const st_py_array *like, st_dtype dtype, int32_t dims, const int64_t *shape, char **data);

/* What the caller gets for a filled array, which is taken over: NumPy's scalar for one without axes, another library's own array. */
PyObject *st_py_array_finish(const st_py_state *state, const st_py_array *like, PyObject *made, int32_t dims);

/* A scalar with the value of an element, for an array of NumPy's. Not for bfloat16, whose package may need an array around it. */
PyObject *st_py_numpy_scalar(const st_py_state *state, const st_py_array *like, st_dtype dtype, void *element);

PyObject *st_py_numpy_make(st_py_state *state, const st_py_array *like, st_dtype dtype, int32_t dims, const int64_t *shape, char **data);
PyObject *st_py_torch_make(st_py_state *state, const st_py_array *like, st_dtype dtype, int32_t dims, const int64_t *shape, char **data);

/* A capsule of DLPack with new memory for such an array, in C order and aligned for any taker; *data is it, not filled. */
PyObject *st_py_dlpack_new(st_dtype dtype, int32_t dims, const int64_t *shape, char **data);

/* The same as an array of the library whose exchange functions are given. */
struct st_dl_exchange;
PyObject *st_py_dlpack_adopted(const struct st_dl_exchange *exchange, st_dtype dtype, int32_t dims, const int64_t *shape, char **data);

PyObject *st_py_own_make(const st_py_state *state, st_dtype dtype, int32_t dims, const int64_t *shape, char **data);

/* spiraltorch.Array from what its pickle holds: dtype, shape and bytes. */
PyObject *st_py_own_rebuild(PyObject *module, PyObject *arguments);

/* The type spiraltorch.Array. */
PyTypeObject *st_py_own_type(PyObject *module);

/* ---- NumPy's floats and complex numbers, for transforms ------------------------------------------------------------------ */

/* Shape and strides count numbers, which are pairs of dtype where they are complex. */
typedef struct st_py_floats {
    char *data;
    st_dtype dtype; /* ST_F32 or ST_F64 */
    int32_t is_complex, is_writable, dims;
    int64_t shape[ST_PY_MOST_DIMS], strides[ST_PY_MOST_DIMS];
} st_py_floats;

/* 1, or 0, without an exception, where the object is no such array, or lies otherwise than transforms can read it. */
int st_py_numpy_floats(st_py_state *state, PyObject *object, st_py_floats *floats);

/* A new array in C order, not filled; for arrays that st_py_numpy_floats took. */
PyObject *st_py_numpy_make_floats(st_py_state *state, st_dtype dtype, int32_t is_complex, int32_t dims, const int64_t *shape, char **data);

#endif
