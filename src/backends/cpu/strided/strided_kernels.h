/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* strided_kernels.h - the SIMD loops for rows whose elements are not contiguous, as one table per instruction set. */
#ifndef ST_CPU_STRIDED_KERNELS_H
#define ST_CPU_STRIDED_KERNELS_H

#include <stddef.h>

#include "base/processor.h"
#include "rank/order.h"

enum { ST_MAX_FAN_IN = 8, ST_MAX_SHUFFLED_STRIDE = 4 };

/* Groups of `fan_in` consecutive lines. A line has contiguous elements. */
typedef struct st_line_groups {
    const char *lines;
    size_t line_bytes, step; /* step: bytes from a line to the next */
    size_t groups, fan_in;   /* fan_in is 2, 4 or ST_MAX_FAN_IN */
} st_line_groups;

typedef struct st_strided_kernels {
    size_t vector_bytes;
    /*
     * Writes one line for each group, without gaps. It has the element that ranks first at each position, or one that ties with it.
     * Lines shorter than a vector are read and written as a whole vector.
     */
    void (*best_lines)(const st_order *order, const st_line_groups *from, char *to);
    /* st_copy_strided, which is vectorized for a from_stride of -1 to ST_MAX_SHUFFLED_STRIDE. */
    void (*copy_line)(size_t size, const char *from, ptrdiff_t from_stride, size_t count, char *to, ptrdiff_t to_stride);
} st_strided_kernels;

extern const st_strided_kernels st_strided_kernels_portable, st_strided_kernels_simd128, st_strided_kernels_avx2, st_strided_kernels_avx512;

const st_strided_kernels *st_strided_kernels_for(st_isa isa);

#endif
