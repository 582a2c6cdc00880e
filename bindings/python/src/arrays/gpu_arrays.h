/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu_arrays.h - the CUDA and HIP arrays of other libraries as st_py_array, whose `data` is then an address on the device.
 *
 * Plain PyTorch tensors are read and made in C (st_py_torch_open_on_gpu). For all others spiraltorch/_gpu/views.py gives a view, which the
 * array has as `held`. `like` is always the input of the call, which decides the device and the stream. st_py_array_release ends each.
 */
#ifndef ST_PY_GPU_ARRAYS_H
#define ST_PY_GPU_ARRAYS_H

#include "arrays/arrays.h"

#define ST_PY_GPU_MEMORY "spiraltorch.memory" /* the name of a capsule with an st_memory */

/*
 * Call after an import refused x for being on a GPU. If the engine cannot use that GPU, the exception stays.
 * Returns 1; 0 if x has too many axes, and is left to ST_PY_GPU_MANY_AXES; or -1.
 */
#define ST_PY_GPU_MANY_AXES "spiraltorch._gpu.many_axes"
int st_py_gpu_open_refused(PyObject *object, const char *name, st_py_array *array);

/* Opens a further array of a merge, whose first array is `like`. */
int st_py_gpu_open_part(st_py_state *state, const st_py_array *like, PyObject *given, const char *name, st_py_array *array);

int st_py_gpu_open_output(st_py_state *state, const st_py_array *like, PyObject *given, const char *name, st_py_array *array);

/* One integer of 32 or 64 bits for each row, in any shape. Those on the host are checked, and uploaded. */
int st_py_gpu_open_lengths(st_py_state *state, const st_py_array *like, PyObject *given, int64_t rows, int64_t cols, st_py_array *array);

/* A new array in C order. */
typedef struct st_py_gpu_order {
    st_dtype dtype;
    int32_t dims; /* with over ST_PY_MOST_DIMS, the st_py_array describes it as flat */
    const int64_t *shape;
    const void *data; /* on the host, to upload; NULL: it is not filled */
    int is_result;    /* else only the call's kernels use it */
} st_py_gpu_order;
int st_py_gpu_make(const st_py_state *state, const st_py_array *like, st_py_gpu_order order, st_py_array *array);

/* Call after the launches, also with an exception. Keeps the arrays' memory from being reused until they end. NULL entries are skipped. */
int st_py_gpu_retain(const st_py_array *like, const st_py_array *const *arrays, int count);

/* Sets *place to the device memory and offset of an array's first element. The caller destroys *wrapped after the launches. */
st_status st_py_gpu_place(st_context *engine, const char *device, const st_py_array *array, st_memory_place *place, st_memory **wrapped);

/* Sets *count to the elements of some axes, and returns whether one stride reaches them in C order. With one element, *stride stays. */
int st_py_join_axes(int32_t dims, const int64_t *shape, const int64_t *strides, int64_t *count, int64_t *stride);

/* The engine's name of an array's device, such as "cuda:0". */
typedef struct st_py_gpu_id {
    char text[16];
} st_py_gpu_id;
st_py_gpu_id st_py_gpu_id_of(const st_py_array *array);

/* ValueError unless device= is NULL, auto or that of x. */
int st_py_gpu_check_device(const st_py_array *x, const char *device);

/* Reads the integers of a tuple. */
int st_py_read_integers(PyObject *tuple, const char *name, int64_t *numbers);

#endif
