# SPDX-License-Identifier: AGPL-3.0-or-later
# Cython declarations of the common part of spiraltorch_python.h. Compile with include_dirs=[spiraltorch.get_include()].
from libc.stdint cimport int32_t, int64_t

cdef extern from "spiraltorch_python.h" nogil:
    ctypedef int32_t st_status
    ctypedef int32_t st_dtype
    ctypedef struct st_context

    enum:
        ST_OK
    enum:
        ST_F32, ST_F64, ST_F16, ST_BF16, ST_I8, ST_U8, ST_I16, ST_U16, ST_I32, ST_U32, ST_I64, ST_U64

    ctypedef st_status (*st_python_selection)(st_context *context, st_dtype dtype, const void *input, int64_t rows, int64_t cols,
                                              int64_t k, void *values, int64_t *indices) noexcept nogil

    ctypedef struct st_python_api:
        st_context *context
        const char *(*last_message)() noexcept nogil
        st_python_selection topk, midk, bottomk
        st_status (*quantile)(st_context *context, st_dtype dtype, const void *input, int64_t rows, int64_t cols, double q,
                              void *values) noexcept nogil

cdef extern from "spiraltorch_python.h":
    const st_python_api *st_python_import() except NULL
