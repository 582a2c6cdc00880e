/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * value_views.h - strided views of autograd values (autograd.h), and in-place writes that autograd records.
 *
 * These operations take every dtype of tensor_dtype.h. Their results share the memory of x, and have gradients of any order. Like other
 * operations, they store their errors on the tape: ST_E_ARGUMENT or ST_E_MEMORY.
 */
#ifndef SPIRALTORCH_VALUE_VIEWS_H
#define SPIRALTORCH_VALUE_VIEWS_H

#include <stdint.h>

#include "autograd.h"
#include "export.h"
#include "status.h"
#include "tensor_dtype.h"
#include "view.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Broadcasts x to a shape, with strides of 0. A size of -1 keeps that of x. */
ST_API st_value *st_value_expand(st_value *x, int32_t axes, const int64_t *shape);

/* Reverses `count` different axes, with negative strides. */
ST_API st_value *st_value_flip(st_value *x, int32_t count, const int32_t *axes);

/* Removes two axes, and appends one with the elements whose column minus row is `offset`. */
ST_API st_value *st_value_diagonal(st_value *x, int64_t offset, int32_t row_axis, int32_t column_axis);

/* Cuts an axis into windows of `size` elements that start `step` apart. The axis then numbers the windows, and a new last one their
 * elements. */
ST_API st_value *st_value_unfold(st_value *x, int32_t axis, int64_t size, int64_t step);

/*
 * Views the storage of x through any strides. view->base counts elements from the start of the storage (see st_value_storage), and the view
 * must stay within it. Only the elements that x also has receive a gradient.
 */
ST_API st_value *st_value_as_strided(st_value *x, const st_view *view);

/*
 * Views the bytes of x as another dtype. From a complex dtype to that of its parts, the result gains a last axis of size 2; in the other
 * direction, it loses one. Only these two have a gradient. Otherwise, if the sizes differ, the last axis must be contiguous and is resized.
 */
ST_API st_value *st_value_reinterpret(st_value *x, st_dtype dtype);

/* Set struct_size before calling st_value_storage. */
typedef struct st_storage_info {
    uint32_t struct_size;
    int32_t is_shared;     /* another value, a gradient or the caller has the memory too */
    int32_t is_superseded; /* a recorded write moved the value to a copy; the other members describe the memory that it left */
    void *first;           /* the lowest address of the memory that the value and its views share; on a GPU, only a name for it */
    int64_t bytes;
    int64_t offset;   /* in bytes, from `first` to the value's first element */
    uint64_t version; /* increases with each write that is announced, as by st_value_changed */
    uint64_t written; /* the same, but also with writes through st_value_data; 0 unless a view has ever shared the memory */
    int64_t sharers;  /* the values that have the memory, plus 1 if a gradient or the caller has it too */
    int32_t is_lent;  /* the caller may write to the memory without announcing it */
} st_storage_info;

/* Describes the memory behind a value. Errors: ST_E_ARGUMENT. */
ST_API st_status st_value_storage(const st_value *value, st_storage_info *info);

/*
 * Writes `source` into `target`, which is `base` or a view of it, on a tape with the `held` option. source has the dtype of target and is
 * broadcast to its shape. If `places` is not NULL, it has i64 row-major indices into target, and source is broadcast to its shape instead.
 * The last write to an element wins. source may overlap target. On failure, no element changes.
 *
 * Returns the value that takes the place of base. If the tape is not recording, or neither base nor source requires a gradient, that is
 * base itself, with one more reference. Otherwise the write is recorded, and base must not be a variable. Earlier results keep their
 * gradients, because the values that they saved move to copies of their elements. Before using any other value of this memory in a new
 * operation, derive it again with st_value_rebase.
 */
ST_API st_value *st_value_write(st_value *base, st_value *target, st_value *source, st_value *places);

/*
 * Returns a value with the layout of `view` on the current elements, whose gradient goes to `base`, even if the tape is not recording. Pass
 * view itself as the base of a value that has none; the same applies if the two do not share memory.
 */
ST_API st_value *st_value_rebase(st_value *view, st_value *base);

#ifdef __cplusplus
}
#endif

#endif
