/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* strided_copy.h - copies elements between arrays with any strides. */
#ifndef ST_CPU_STRIDED_COPY_H
#define ST_CPU_STRIDED_COPY_H

#include <stddef.h>
#include <string.h>

#include "base/inline.h"

INLINE void st_copy_each(size_t size, const char *from, ptrdiff_t from_stride, size_t count, char *to, ptrdiff_t to_stride) {
#pragma GCC unroll 4
    for (ptrdiff_t i = 0; i < (ptrdiff_t)count; i++)
        memcpy(to + i * to_stride * (ptrdiff_t)size, from + i * from_stride * (ptrdiff_t)size, size);
}

/* Elements have 1, 2, 4 or 8 bytes, and strides count elements. The arrays must not overlap. */
INLINE void st_copy_strided(size_t size, const void *from, ptrdiff_t from_stride, size_t count, void *to, ptrdiff_t to_stride) {
    if (from_stride == 1 && to_stride == 1)
        memcpy(to, from, count * size);
    else if (size == 1)
        st_copy_each(1, from, from_stride, count, to, to_stride);
    else if (size == 2)
        st_copy_each(2, from, from_stride, count, to, to_stride);
    else if (size == 4)
        st_copy_each(4, from, from_stride, count, to, to_stride);
    else
        st_copy_each(8, from, from_stride, count, to, to_stride);
}

#endif
