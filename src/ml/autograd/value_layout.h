/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* value_layout.h - strided layouts, and copies and sums between them. Strides count elements, and may be zero or negative. */
#ifndef ST_AUTOGRAD_LAYOUT_H
#define ST_AUTOGRAD_LAYOUT_H

#include "autograd/tape.h"

/* The extra axis is for the parts of a complex number. */
enum { ST_LAYOUT_AXES = ST_TENSOR_AXES + 1 };

typedef struct st_layout {
    int32_t axes;
    int64_t first; /* the offset of the element at index 0 */
    int64_t shape[ST_LAYOUT_AXES], strides[ST_LAYOUT_AXES];
} st_layout;

/* The layout of a value relative to its first element, and that of a contiguous tensor of its shape. */
st_layout st_layout_of(const st_value *x);
st_layout st_dense_layout_of(const st_value *x);

int64_t st_layout_count(const st_layout *layout);
int st_is_dense(int32_t axes, const int64_t *shape, const int64_t *strides);

/* Sets span[0] and span[1] to the lowest and the highest offset of a nonempty layout. Returns 0 if one of them overflows. */
int st_layout_span(const st_layout *layout, int64_t span[2]);

/* Whether two indices may have the same offset. It can err only toward 1. */
int st_layout_may_overlap(const st_layout *layout);

/* The offset of the element with a row-major index, and those of all elements. */
int64_t st_layout_offset(const st_layout *layout, int64_t index);
void st_layout_offsets(const st_layout *layout, int64_t *offsets);

/* Computes the strides of x after a reshape. Returns 0 if the reshape needs a copy. */
int st_strides_fit(const st_value *x, int32_t axes, const int64_t *shape, int64_t strides[ST_TENSOR_AXES]);

/* Copies elements of `size` bytes between two layouts of one shape, whose memory must not overlap. NULL strides are contiguous. */
void st_move_strided(const st_tape *tape, size_t size, int32_t axes, const int64_t *shape, const void *from, const int64_t *from_strides,
                     void *to, const int64_t *to_strides);

/* The same, but adds elements of a dtype that has a gradient. Several elements may go to one place; they are added in a fixed order. */
void st_add_strided(const st_tape *tape, st_dtype dtype, int32_t axes, const int64_t *shape, const void *from, const int64_t *from_strides,
                    void *to, const int64_t *to_strides);

#endif
