/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * region.h - the part of a value that a view addresses, and the gradients of such views.
 *
 * Gradients are contiguous even where their values are not. A region therefore gives, for each element of the part, its row-major index in
 * the whole: by strides where that is possible, and otherwise by a list.
 */
#ifndef ST_AUTOGRAD_REGION_H
#define ST_AUTOGRAD_REGION_H

#include "autograd/value_layout.h"

typedef struct st_region {
    st_dtype dtype; /* of one indexed element: the real dtype if only one of part and whole is complex */
    int64_t listed; /* the length of `places`; 0: `layout` applies */
    st_layout layout;
    int64_t places[]; /* -1: the element is not in the whole */
} st_region;

/* Creates a strided region in tape memory. If memory runs out, it stores the error and returns NULL. */
st_region *st_region_create(st_tape *tape, st_dtype dtype, const st_layout *layout);

/*
 * The same for the elements that `part` shares with `whole`. If offsets is not NULL, it selects `count` of them, relative to the first
 * element of part. With `is_written`, an element that occurs several times belongs to its last occurrence only.
 */
st_region *st_region_between(const st_value *whole, const st_value *part, const int64_t *offsets, int64_t count, int is_written);

/* Kernels on contiguous gradients: whole[region] += part; part (+)= whole[region]; whole[region] = 0. */
void st_region_add(st_tape *tape, const st_region *region, const void *part, void *whole);
void st_region_take(st_tape *tape, const st_region *region, const void *whole, void *part, int add);
void st_region_clear(st_tape *tape, const st_region *region, void *whole);

/* The same as differentiable operations. st_spread adds to zeros. The results have the shape and dtype of `like`, or of whole. */
st_value *st_spread(st_value *part, const st_region *region, const st_value *like);
st_value *st_collect(st_value *whole, const st_region *region, const st_value *like);
st_value *st_cleared(st_value *whole, const st_region *region);

/* Sums x over the axes along which a value like `like` is broadcast to its shape. The result may lack axes of size 1. */
st_value *st_sum_to_shape(st_value *x, const st_value *like);

/* The backward kernel and rule of an operation that selects the region in `kept` from its input. */
void st_region_back(st_value *value);
void st_region_back_to(st_value *value, const st_region *region); /* for another region */
st_value *st_region_rule(st_value *y, st_value *dy, int32_t input);

#endif
