/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * spiraltorch_python.h - lets a Python extension call the engine of the installed spiraltorch package, without linking to it.
 *
 * Compile with the folder that spiraltorch.get_include() returns. Import the table once, with the GIL held:
 *
 *     const st_python_api *st = st_python_import();
 *     if (st == NULL) return NULL;
 *     status = st->topk(st->context, ST_F32, input, rows, cols, k, values, indices);
 *
 * The member `name` is the function st_name of the C API. The functions do not need the GIL, and set no Python exception. Later releases
 * only append members, and keep the layouts of the structs that they take, so a compiled extension keeps working with them.
 */
#ifndef SPIRALTORCH_PYTHON_H
#define SPIRALTORCH_PYTHON_H

#include <Python.h>

#include "spiraltorch/groups.h"
#include "spiraltorch/nearest.h"
#include "spiraltorch/quantile.h"
#include "spiraltorch/rank.h"
#include "spiraltorch/rolling.h"
#include "spiraltorch/sparse.h"

#define ST_PYTHON_CAPSULE "spiraltorch.capi.capsule"

typedef st_status (*st_python_selection)(st_context *, st_dtype, const void *, int64_t, int64_t, int64_t, void *, int64_t *);

typedef struct st_python_api {
    uint32_t struct_size;
    /* Lives as long as the process, and has no GPUs. Its thread count is the package's at the time of the first import of the table. */
    st_context *context;

    const char *(*last_message)(void);
    st_python_selection topk, midk, bottomk;
    st_status (*quantile)(st_context *, st_dtype, const void *, int64_t, int64_t, double, void *);

    void (*rank_request_init)(st_rank_request *, int32_t, int64_t, int64_t, int64_t);
    st_status (*rank)(st_context *, const st_rank_request *, const st_rank_buffers *);
    st_status (*group_rank)(st_context *, const st_rank_request *, const int64_t *, const st_rank_buffers *);
    st_status (*sparse_rank)(st_context *, const st_rank_request *, const st_csr *, void *, int64_t *);
    st_status (*sparse_product_topk)(st_context *, const st_csr *, const st_csr *, int64_t, double, void *, int64_t *);
    void (*quantile_request_init)(st_quantile_request *, int64_t, int64_t, int64_t);
    st_status (*quantiles)(st_context *, const st_quantile_request *, const void *, const double *, void *);
    st_status (*group_quantiles)(st_context *, const st_quantile_request *, const int64_t *, const void *, const double *, void *);
    void (*rolling_request_init)(st_rolling_request *, int64_t, int64_t, int64_t, int64_t);
    st_status (*rolling_quantiles)(st_context *, const st_rolling_request *, const void *, const double *, void *);
    void (*nearest_request_init)(st_nearest_request *, int64_t, int64_t, int64_t, int64_t);
    st_status (*nearest)(st_context *, const st_nearest_request *, const void *, const void *, int64_t *, double *);
} st_python_api;

/* Returns the table, which is never freed. Returns NULL with ImportError if the package is missing, or older than this header. */
static inline const st_python_api *st_python_import(void) {
    PyObject *module = PyImport_ImportModule("spiraltorch.capi");
    if (module == NULL) return NULL;
    Py_DECREF(module);
    const st_python_api *api = (const st_python_api *)PyCapsule_Import(ST_PYTHON_CAPSULE, 0);
    if (api == NULL || api->struct_size >= sizeof *api) return api;
    PyErr_SetString(PyExc_ImportError, "this extension was compiled for a newer spiraltorch; upgrade the package");
    return NULL;
}

#endif
