/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* layout.c - shapes, strides and overlap of strided arrays. */
#include <stdlib.h>

#include "primitives/strided.h"

void st_strided_contiguous(st_ndarray *array, void *data, st_dtype dtype, int32_t axes, const int64_t *shape) {
    array->data = data;
    array->device = NULL;
    array->dtype = dtype;
    array->axes = axes;
    uint64_t stride = 1; /* may wrap around if another axis is empty */
    for (int32_t axis = axes - 1; axis >= 0; axis--) {
        array->shape[axis] = shape[axis];
        array->strides[axis] = (int64_t)stride;
        stride *= (uint64_t)shape[axis];
    }
}

void st_strided_move_last(st_ndarray *array, int32_t axis) {
    const int64_t size = array->shape[axis], stride = array->strides[axis];
    for (; axis + 1 < array->axes; axis++) {
        array->shape[axis] = array->shape[axis + 1];
        array->strides[axis] = array->strides[axis + 1];
    }
    array->shape[axis] = size;
    array->strides[axis] = stride;
}

int32_t st_strided_slowest_axis(const st_ndarray *array, int32_t end) {
    int32_t slowest = 0;
    for (int32_t axis = 1; axis < end; axis++)
        if (llabs(array->strides[axis]) > llabs(array->strides[slowest])) slowest = axis;
    return slowest;
}

int st_broadcast_shapes(int32_t *axes, int64_t *shape, int32_t other_axes, const int64_t *other) {
    for (int32_t back = 1; back <= *axes && back <= other_axes; back++) {
        const int64_t a = shape[*axes - back], b = other[other_axes - back];
        if (a != b && a != 1 && b != 1) return 0;
    }
    const int32_t result_axes = *axes > other_axes ? *axes : other_axes;
    for (int32_t back = 1; back <= result_axes; back++) {
        const int64_t a = back <= *axes ? shape[*axes - back] : 1, b = back <= other_axes ? other[other_axes - back] : 1;
        shape[result_axes - back] = a == 1 ? b : a;
    }
    *axes = result_axes;
    return 1;
}

static void byte_range(const st_ndarray *array, uintptr_t *low, uintptr_t *high) {
    const int64_t size = st_tensor_dtype_size(array->dtype);
    *low = (uintptr_t)array->data;
    *high = *low + (uintptr_t)size;
    for (int32_t axis = 0; axis < array->axes; axis++) {
        const int64_t reach = (array->shape[axis] - 1) * array->strides[axis] * size;
        *(reach < 0 ? low : high) += (uintptr_t)reach;
    }
}

int st_strided_may_overlap(const st_ndarray *a, const st_ndarray *b) {
    if (st_strided_count(a) == 0 || st_strided_count(b) == 0) return 0;
    uintptr_t a_low, a_high, b_low, b_high;
    byte_range(a, &a_low, &a_high);
    byte_range(b, &b_low, &b_high);
    return a_low < b_high && b_low < a_high;
}

/* Elements are distinct if each stride exceeds the reach of all smaller strides together. */
int st_strides_may_repeat(int32_t axes, const int64_t *shape, const int64_t *strides) {
    for (int32_t axis = 0; axis < axes; axis++) {
        if (shape[axis] < 2) continue;
        const int64_t stride = llabs(strides[axis]);
        int64_t reach = 0;
        for (int32_t other = 0; other < axes; other++)
            if (other != axis && shape[other] > 1 && llabs(strides[other]) <= stride) reach += (shape[other] - 1) * llabs(strides[other]);
        if (stride <= reach) return 1;
    }
    return 0;
}

int st_strided_is_same(const st_ndarray *a, const st_ndarray *b) {
    if (a->data != b->data || a->dtype != b->dtype || a->axes != b->axes) return 0;
    for (int32_t axis = 0; axis < a->axes; axis++)
        if (a->shape[axis] != b->shape[axis] || (a->shape[axis] > 1 && a->strides[axis] != b->strides[axis])) return 0;
    return 1;
}
