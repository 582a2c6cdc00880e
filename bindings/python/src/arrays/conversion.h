/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* conversion.h - copies of inputs: to another layout, byte order or dtype, with a fill value in place of missing elements. */
#ifndef ST_PY_CONVERSION_H
#define ST_PY_CONVERSION_H

#include "arrays/arrays.h"

/* The steps are in bytes. */
typedef struct st_py_copied_axis {
    int64_t length, from_step, to_step, mask_step;
} st_py_copied_axis;

/* One array to copy. Zero is the default of every field after `axes`. */
typedef struct st_py_conversion {
    const char *from; /* need not be aligned */
    char *to;
    st_dtype from_dtype, to_dtype; /* equal, or to_dtype is ST_F64 */
    int32_t dims;
    st_py_copied_axis axes[ST_PY_MOST_DIMS];
    int is_swapped;          /* the source has the other byte order; the dtypes must be equal */
    const uint8_t *mask;     /* nonzero for a missing element */
    const uint8_t *validity; /* of a single axis: Arrow's bitmap, in which element i is bit first_bit + i */
    int64_t first_bit;
    uint64_t fill; /* the bits that a missing element gets */
} st_py_conversion;

/* Describes the copy of an array to memory with the given strides, in elements. */
st_py_conversion st_py_conversion_of(const st_py_array *array, st_dtype dtype, char *to, const int64_t *strides);

/* Strides without gaps that order the axes as the array's own do. */
void st_py_strides_like(const st_py_array *array, int64_t *strides);

/* The bits of NaN in a float dtype, and those of NaT for ST_I64. */
uint64_t st_py_missing_bits(st_dtype dtype);

/* Runs one conversion on this thread, and returns 1 or 0 as st_py_convert does. The GIL is not required. */
int st_py_convert_here(const st_py_conversion *conversion);

/*
 * Runs conversions. Large ones use all threads, and release the GIL. Returns 1; 0 if an integer of 2^53 or more that is not missing has
 * become a float; or -1 with an exception.
 */
int st_py_convert(st_py_state *state, const st_py_conversion *conversions, int64_t count);

#endif
