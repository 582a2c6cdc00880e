/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* view.h - strided views of up to 8 dimensions: which element stands at a position, and in which segment that lies. */
#ifndef SPIRALTORCH_VIEW_H
#define SPIRALTORCH_VIEW_H

#include <stdint.h>

#include "context.h"
#include "export.h"
#include "memory.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

enum { ST_VIEW_DIMENSIONS = 8 };

/*
 * Position p of a view, counted with the last dimension fastest, has a coordinate in each dimension; its element is base plus
 * the coordinates times the strides. Strides may be negative or 0, and elements may be met more than once. Start from st_view_init.
 */
typedef struct st_view {
    uint32_t struct_size;                /* sizeof(st_view) */
    int32_t dimensions;                  /* 0 to ST_VIEW_DIMENSIONS; 0: one position */
    int64_t base;                        /* of coordinate 0 everywhere, in elements */
    int64_t extents[ST_VIEW_DIMENSIONS]; /* 0: there are no positions */
    int64_t strides[ST_VIEW_DIMENSIONS]; /* in elements */
} st_view;

/*
 * Fills *view for a contiguous array, its last dimension fastest, that begins at element 0. extents: one for each dimension; NULL where
 * there is none. Nothing is checked here: st_view_check does that. Thread-safe.
 */
ST_API void st_view_init(st_view *view, int32_t dimensions, const int64_t *extents);

/*
 * Checks that a view's extents are not negative and that its elements lie in [0, elements), and counts its positions; those
 * and the elements are fewer than 2^32, since they are written in 32 bits. ST_E_ARGUMENT names the dimension. Thread-safe.
 */
ST_API st_status st_view_check(const st_view *view, int64_t elements, int64_t *positions);

/*
 * For each of `count` positions from `first` on, writes its element and its segment: the position divided by the segment length,
 * which is at least 1. Either output may be NULL, else it has room for count numbers. ST_E_ARGUMENT, also where the view reaches
 * elements below 0 or beyond 2^32. Thread-safe.
 */
ST_API st_status st_view_index(const st_view *view, int64_t first, int64_t count, int64_t segment_length, uint32_t *elements,
                               uint32_t *segments);

/*
 * The same by a device, in its memory; either place may have no memory, else they are two memories of one device. Does not wait:
 * copies and plans that are begun later find it done. ST_E_ARGUMENT; ST_E_UNSUPPORTED: the device has no kernel for it;
 * ST_E_MEMORY; ST_E_DEVICE. Thread-safe.
 */
ST_API st_status st_view_index_on(st_context *context, const st_view *view, int64_t first, int64_t count, int64_t segment_length,
                                  const st_memory_place *elements, const st_memory_place *segments);

#ifdef __cplusplus
}
#endif

#endif
