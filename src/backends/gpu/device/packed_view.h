/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* packed_view.h - packs a strided host view into a contiguous copy for transfer to a device, and unpacks it again. */
#ifndef ST_GPU_PACKED_VIEW_H
#define ST_GPU_PACKED_VIEW_H

#include <stddef.h>

#include "spiraltorch/view.h"

/* The copy keeps the elements in memory order, so both sides are accessed sequentially. */
typedef struct st_packed_view {
    size_t number_bytes, count;
    int32_t dimensions;                                               /* sorted by decreasing stride; contiguous dimensions are merged */
    int64_t extents[ST_VIEW_DIMENSIONS], strides[ST_VIEW_DIMENSIONS]; /* in bytes */
    int64_t base;                                                     /* the byte offset of the first element in the array */
} st_packed_view;

/* Describes a validated, non-empty view. *copy receives the view of the packed copy, which has the same shape. */
void st_packed_view_of(const st_view *view, size_t number_bytes, st_packed_view *packed, st_view *copy);

/* Packs elements [first, first + count) from the array into the copy. */
void st_packed_view_read(const st_packed_view *packed, const void *array, size_t first, size_t count, void *copy);

/* Unpacks them from the copy into the array. */
void st_packed_view_write(const st_packed_view *packed, void *array, size_t first, size_t count, const void *copy);

/* Returns a pointer into the array if it is already contiguous, otherwise NULL. */
const void *st_packed_view_in_place(const st_packed_view *packed, const void *array);

#endif
