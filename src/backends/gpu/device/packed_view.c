/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* packed_view.c - packs and unpacks strided views, one contiguous run at a time. */
#include "gpu/device/packed_view.h"

#include <stdlib.h>
#include <string.h>

/* Orders the dimensions by decreasing absolute stride. */
static void sort_dimensions(const st_view *view, int32_t order[ST_VIEW_DIMENSIONS]) {
    for (int32_t i = 0; i < view->dimensions; i++) {
        int32_t at = i;
        for (; at > 0 && llabs(view->strides[order[at - 1]]) < llabs(view->strides[i]); at--) order[at] = order[at - 1];
        order[at] = i;
    }
}

void st_packed_view_of(const st_view *view, size_t number_bytes, st_packed_view *packed, st_view *copy) {
    int32_t order[ST_VIEW_DIMENSIONS] = {0};
    const int64_t size = (int64_t)number_bytes;
    *packed = (st_packed_view){.number_bytes = number_bytes, .count = 1, .base = view->base * size};
    *copy = *view;
    copy->base = 0;
    sort_dimensions(view, order);
    for (int32_t level = view->dimensions - 1; level >= 0; level--) {
        copy->strides[order[level]] = (int64_t)packed->count;
        packed->count *= (size_t)view->extents[order[level]];
    }
    for (int32_t level = 0; level < view->dimensions; level++) {
        const int64_t extent = view->extents[order[level]], stride = view->strides[order[level]] * size;
        const int32_t last = packed->dimensions - 1;
        if (extent == 1) continue;
        if (last >= 0 && packed->strides[last] == extent * stride)
            packed->extents[last] *= extent;
        else
            packed->extents[packed->dimensions++] = extent;
        packed->strides[packed->dimensions - 1] = stride;
    }
}

/*
 * Returns the byte offset in the array of element `number` of the packed copy. *run receives the number of elements from there to the end
 * of the innermost dimension, which have a constant stride.
 */
static int64_t offset_of(const st_packed_view *packed, size_t number, size_t *run) {
    int64_t offset = packed->base, left = (int64_t)number;
    *run = 1;
    for (int32_t i = packed->dimensions - 1; i >= 0; i--) {
        const int64_t position = left % packed->extents[i];
        if (i == packed->dimensions - 1) *run = (size_t)(packed->extents[i] - position);
        offset += position * packed->strides[i];
        left /= packed->extents[i];
    }
    return offset;
}

static int64_t step_of(const st_packed_view *packed) {
    return packed->dimensions == 0 ? (int64_t)packed->number_bytes : packed->strides[packed->dimensions - 1];
}

void st_packed_view_read(const st_packed_view *packed, const void *array, size_t first, size_t count, void *copy) {
    const size_t size = packed->number_bytes;
    const int64_t step = step_of(packed);
    char *to = copy;
    for (size_t done = 0, run; done < count; done += run) {
        const char *from = (const char *)array + offset_of(packed, first + done, &run);
        if (run > count - done) run = count - done;
        if (step == (int64_t)size)
            memcpy(to, from, run * size);
        else
            for (size_t i = 0; i < run; i++) memcpy(to + i * size, from + (int64_t)i * step, size);
        to += run * size;
    }
}

void st_packed_view_write(const st_packed_view *packed, void *array, size_t first, size_t count, const void *copy) {
    const size_t size = packed->number_bytes;
    const int64_t step = step_of(packed);
    const char *from = copy;
    for (size_t done = 0, run; done < count; done += run) {
        char *to = (char *)array + offset_of(packed, first + done, &run);
        if (run > count - done) run = count - done;
        if (step == (int64_t)size)
            memcpy(to, from, run * size);
        else
            for (size_t i = 0; i < run; i++) memcpy(to + (int64_t)i * step, from + i * size, size);
        from += run * size;
    }
}

const void *st_packed_view_in_place(const st_packed_view *packed, const void *array) {
    const int is_packed = packed->dimensions == 0 || (packed->dimensions == 1 && packed->strides[0] == (int64_t)packed->number_bytes);
    return is_packed ? (const char *)array + packed->base : NULL;
}
