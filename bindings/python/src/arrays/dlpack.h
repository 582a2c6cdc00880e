/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* dlpack.h - the structs of DLPack 1, https://dmlc.github.io/dlpack: with a version, and without as before 1.0; and making them. */
#ifndef ST_PY_DLPACK_H
#define ST_PY_DLPACK_H

#include "common/binding.h"

enum { ST_DL_CPU = 1, ST_DL_CUDA = 2, ST_DL_CUDA_HOST = 3, ST_DL_METAL = 8, ST_DL_ROCM = 10, ST_DL_ROCM_HOST = 11 };
enum { ST_DL_INT = 0, ST_DL_UINT = 1, ST_DL_FLOAT = 2, ST_DL_BFLOAT = 4 };
enum { ST_DL_READ_ONLY = 1, ST_DL_COPIED = 2 }; /* bits of flags; COPIED: the taker is the only one who has this memory */

typedef struct st_dl_tensor {
    void *data;
    struct {
        int32_t type, id;
    } device;
    int32_t dims;
    struct {
        uint8_t code, bits;
        uint16_t lanes;
    } dtype;
    int64_t *shape, *strides; /* strides in elements; NULL: C order */
    uint64_t byte_offset;
} st_dl_tensor;

typedef struct st_dl_managed {
    st_dl_tensor tensor;
    void *manager;
    void (*deleter)(struct st_dl_managed *self);
} st_dl_managed;

typedef struct st_dl_versioned {
    struct {
        uint32_t major, minor;
    } version;
    void *manager;
    void (*deleter)(struct st_dl_versioned *self);
    uint64_t flags;
    st_dl_tensor tensor;
} st_dl_versioned;

/* What a type may show as __dlpack_c_exchange_api__, in a capsule "dlpack_exchange_api". Answers are 0, or -1 with an exception. */
typedef struct st_dl_exchange {
    struct {
        uint32_t major, minor;
    } version;
    void *earlier;
    int (*allocate)(st_dl_tensor *like, st_dl_versioned **out, void *context, void (*fail)(void *context, const char *kind, const char *message));
    int (*share)(void *object, st_dl_versioned **out);
    int (*adopt)(st_dl_versioned *managed, void **object); /* takes it over */
    int (*look)(void *object, st_dl_tensor *out);          /* which lasts until control returns; may be NULL */
} st_dl_exchange;

/* The dtype of elements; 0: they are not ranked. */
st_dtype st_dl_dtype_of(const st_dl_tensor *tensor);

enum { ST_DL_ALIGNMENT = 64 }; /* what the strictest takers want before they use memory as it is */

/* The first aligned place in memory that was allocated with ST_DL_ALIGNMENT bytes to spare. */
char *st_dl_aligned(void *allocation);

/* An array on the host; shape and strides must outlive it. */
st_dl_tensor st_dl_tensor_of(st_dtype dtype, int32_t dims, int64_t *shape, int64_t *strides, char *data);

/* The destructor of capsules: one that nobody took still has its first name, and its memory is given back. */
void st_dl_drop_capsule(PyObject *capsule);

/* relabel_capsule(capsule, from, to): if an unused capsule has the type code `from`, changes it to `to`. Returns whether it did. */
PyObject *st_py_relabel_capsule(PyObject *module, PyObject *arguments);

/* How an array lies on a GPU, by its __dlpack__. */
PyObject *st_py_gpu_dlpack(PyObject *module, PyObject *arguments);

#endif
