/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* region.c - see region.h. */
#include "autograd/region.h"

#include <string.h>

#include "autograd/primitive_support.h"
#include "base/narrow_float.h"

static const char name[] = "view";

/* ---- finding regions -------------------------------------------------------------------------------------------------- */

static size_t bytes_for(int64_t listed) { return sizeof(st_region) + (size_t)listed * sizeof(int64_t); }

static st_region *new_region(st_tape *tape, st_dtype dtype, const st_layout *layout, int64_t listed) {
    st_region *region = st_tape_alloc(tape, name, listed < INT32_MAX * INT64_C(1024) ? bytes_for(listed) : SIZE_MAX);
    if (region != NULL) *region = (st_region){.dtype = dtype, .listed = listed, .layout = *layout};
    return region;
}

st_region *st_region_create(st_tape *tape, st_dtype dtype, const st_layout *layout) { return new_region(tape, dtype, layout, 0); }

/* The layout of x in elements of `unit`, which is its dtype or that of its real part. */
static st_layout layout_in(st_dtype unit, const st_value *x) {
    st_layout layout = st_layout_of(x);
    if (unit == x->tensor.dtype) return layout;
    for (int32_t axis = 0; axis < layout.axes; axis++) layout.strides[axis] *= 2;
    layout.shape[layout.axes] = 2;
    layout.strides[layout.axes++] = 1;
    return layout;
}

/* Converts offsets from the first element of the whole to its row-major indices. Returns 0 if memory runs out. */
static int offsets_to_indices(st_tape *tape, const st_layout *whole, int64_t count, int64_t *places) {
    const int64_t elements = st_layout_count(whole);
    int64_t span[2];
    if (elements == 0 || st_is_dense(whole->axes, whole->shape, whole->strides)) {
        for (int64_t i = 0; i < count; i++) places[i] = places[i] >= 0 && places[i] < elements ? places[i] : -1;
        return 1;
    }
    st_layout_span(whole, span);
    const int64_t width = span[1] - span[0] + 1;
    int64_t *indices = st_tape_alloc(tape, name, (size_t)(width + elements) * sizeof *indices);
    if (indices == NULL) return 0;
    int64_t *offsets = indices + width;
    st_layout_offsets(whole, offsets);
    for (int64_t i = 0; i < width; i++) indices[i] = -1;
    for (int64_t i = 0; i < elements; i++) indices[offsets[i] - span[0]] = i;
    for (int64_t i = 0; i < count; i++) places[i] = places[i] >= span[0] && places[i] <= span[1] ? indices[places[i] - span[0]] : -1;
    st_tape_free(tape, indices);
    return 1;
}

/* Replaces all occurrences of a place but the last with -1, by means of a hash set. Returns 0 if memory runs out. */
static int keep_last_occurrences(st_tape *tape, int64_t count, int64_t *places) {
    size_t slots = 2;
    while (slots < 2 * (size_t)count) slots *= 2;
    int64_t *seen = st_tape_alloc(tape, name, slots * sizeof *seen);
    if (seen == NULL) return 0;
    memset(seen, -1, slots * sizeof *seen);
    for (int64_t i = count - 1; i >= 0; i--) {
        size_t at = (size_t)((uint64_t)places[i] * UINT64_C(0x9E3779B97F4A7C15) >> 24) & (slots - 1);
        while (seen[at] >= 0 && seen[at] != places[i]) at = (at + 1) & (slots - 1);
        if (seen[at] >= 0)
            places[i] = -1;
        else
            seen[at] = places[i];
    }
    st_tape_free(tape, seen);
    return 1;
}

static int lies_within(const st_layout *part, const st_layout *whole) {
    int64_t span[2];
    st_layout_span(part, span);
    return st_is_dense(whole->axes, whole->shape, whole->strides) && span[0] >= 0 && span[1] < st_layout_count(whole);
}

st_region *st_region_between(const st_value *whole, const st_value *part, const int64_t *offsets, int64_t count, int is_written) {
    st_tape *tape = whole->tape;
    const st_dtype dtype = part->tensor.dtype, unit = dtype == whole->tensor.dtype ? dtype : st_real_dtype(dtype);
    const int64_t width = unit == dtype ? 1 : 2;
    const st_layout outer = layout_in(unit, whole);
    st_layout inner = layout_in(unit, part);
    const int64_t listed = offsets != NULL ? count * width : st_layout_count(&inner);
    if (listed == 0) return st_region_create(tape, unit, &(st_layout){.axes = 1});
    inner.first = (st_elements_of(part) - st_elements_of(whole)) / st_tensor_dtype_size(unit);
    if (offsets == NULL && lies_within(&inner, &outer) && !(is_written && st_layout_may_overlap(&inner)))
        return st_region_create(tape, unit, &inner);

    st_region *region = new_region(tape, unit, &inner, listed);
    if (region == NULL) return NULL;
    if (offsets == NULL) st_layout_offsets(&inner, region->places);
    for (int64_t i = 0; offsets != NULL && i < listed; i++) region->places[i] = inner.first + offsets[i / width] * width + i % width;
    if (offsets_to_indices(tape, &outer, listed, region->places) && (!is_written || keep_last_occurrences(tape, listed, region->places)))
        return region;
    st_tape_free(tape, region);
    return NULL;
}

/* ---- kernels ---------------------------------------------------------------------------------------------------------- */

/* Sums of many 16-bit numbers are formed in f32, and rounded once. */
static void add_widened(st_tape *tape, const st_region *region, const uint16_t *part, uint16_t *whole) {
    const st_layout *layout = &region->layout;
    const st_narrow_format *format = region->dtype == ST_F16 ? &st_binary16 : &st_bfloat16;
    const int64_t count = st_layout_count(layout);
    int64_t span[2];
    st_layout_span(layout, span);
    const int64_t width = span[1] - span[0] + 1;
    float *sums = st_tape_alloc(tape, name, (size_t)(width + count) * sizeof *sums);
    if (sums == NULL) return;
    for (int64_t i = 0; i < width; i++) sums[i] = (float)st_narrow_widen(whole[span[0] + i], format);
    for (int64_t i = 0; i < count; i++) sums[width + i] = (float)st_narrow_widen(part[i], format);
    st_add_strided(tape, ST_F32, layout->axes, layout->shape, sums + width, NULL, sums + (layout->first - span[0]), layout->strides);
    for (int64_t i = 0; i < width; i++) whole[span[0] + i] = st_narrow_round((double)sums[i], format);
    st_tape_free(tape, sums);
}

void st_region_add(st_tape *tape, const st_region *region, const void *part, void *whole) {
    const st_layout *layout = &region->layout;
    const int64_t size = st_tensor_dtype_size(region->dtype);
    for (int64_t i = 0; i < region->listed; i++)
        if (region->places[i] >= 0)
            st_accumulate(tape, region->dtype, 1, (const char *)part + i * size, (char *)whole + region->places[i] * size, 1);
    if (region->listed > 0 || st_layout_count(layout) == 0) return;
    if (size == sizeof(uint16_t) && st_layout_may_overlap(layout))
        add_widened(tape, region, part, whole);
    else
        st_add_strided(tape, region->dtype, layout->axes, layout->shape, part, NULL, (char *)whole + layout->first * size, layout->strides);
}

void st_region_take(st_tape *tape, const st_region *region, const void *whole, void *part, int add) {
    const st_layout *layout = &region->layout;
    const int64_t size = st_tensor_dtype_size(region->dtype);
    if (region->listed > 0 && !add) memset(part, 0, (size_t)(region->listed * size));
    for (int64_t i = 0; i < region->listed; i++)
        if (region->places[i] >= 0)
            st_accumulate(tape, region->dtype, 1, (const char *)whole + region->places[i] * size, (char *)part + i * size, add);
    if (region->listed > 0 || st_layout_count(layout) == 0) return;
    const char *first = (const char *)whole + layout->first * size;
    if (add)
        st_add_strided(tape, region->dtype, layout->axes, layout->shape, first, layout->strides, part, NULL);
    else
        st_copy_strided(tape, (size_t)size, layout->axes, layout->shape, layout->strides, first, part);
}

void st_region_clear(st_tape *tape, const st_region *region, void *whole) {
    static const int64_t zeros[ST_LAYOUT_AXES]; /* serves as the element and as its strides */
    const st_layout *layout = &region->layout;
    const int64_t size = st_tensor_dtype_size(region->dtype);
    for (int64_t i = 0; i < region->listed; i++)
        if (region->places[i] >= 0) memset((char *)whole + region->places[i] * size, 0, (size_t)size);
    if (region->listed > 0 || st_layout_count(layout) == 0) return;
    st_move_strided(tape, (size_t)size, layout->axes, layout->shape, zeros, zeros, (char *)whole + layout->first * size, layout->strides);
}

/* ---- operations ------------------------------------------------------------------------------------------------------- */

/* whole (+)= part at the region, for arrays anywhere. */
static void spread(st_tape *tape, const st_region *region, const st_ndarray *part, const st_ndarray *whole, int add) {
    if (st_either_is_placed(part, whole) && st_device_region_add(tape, region, part, whole, add)) return;
    if (!add) memset(whole->data, 0, (size_t)(st_strided_count(whole) * st_tensor_dtype_size(whole->dtype)));
    st_region_add(tape, region, part->data, whole->data);
}

void st_region_back_to(st_value *value, const st_region *region) {
    st_ndarray part, whole;
    int add;
    if (!st_gradient_array(value, 0, &whole, &add)) return;
    st_block_like(value, value->gradient.elements, &part);
    spread(value->tape, region, &part, &whole, add);
}

void st_region_back(st_value *value) { st_region_back_to(value, value->kept); }

st_value *st_region_rule(st_value *y, st_value *dy, int32_t input) { return st_spread(dy, y->kept, y->inputs[input]); }
static st_value *spread_rule(st_value *y, st_value *dy, int32_t input) { return st_collect(dy, y->kept, y->inputs[input]); }
static st_value *cleared_rule(st_value *y, st_value *dy, int32_t input) { return (void)input, st_cleared(dy, y->kept); }

static const st_operation spread_operation = {.name = "spread", .rule = spread_rule, .keeps = ST_KEEPS_REGION};
static const st_operation collect_operation = {
    .name = "collect", .back = st_region_back, .rule = st_region_rule, .is_placed = 1, .keeps = ST_KEEPS_REGION};
static const st_operation cleared_operation = {.name = "clear", .rule = cleared_rule, .keeps = ST_KEEPS_REGION};

/*
 * Records an operation on x, with a copy of the region, and describes the contiguous elements of x and of the result. Returns 0 if there is
 * nothing to compute, after an error or for an empty result.
 */
static int record_on(const st_operation *operation, st_value *x, const st_region *region, const st_value *like, st_value **result,
                     st_ndarray *from, st_ndarray *to) {
    st_tape *tape;
    if (!st_inputs_placed(operation->name, 1, 1, &x, &tape, result)) return 0;
    if (x->device != NULL && x->gaps != NULL) x = st_value_convert(x, x->tensor.dtype); /* a temporary of the rule */
    if (st_is_error_value(x) || (x->device == NULL && !st_make_dense(x))) return 0;
    if (x->device != NULL)
        st_strided_of(x, from);
    else
        st_block_like(x, x->tensor.elements, from);
    st_value *value = st_record(tape, operation, 1, &x, like->tensor.dtype, like->tensor.axes, like->tensor.shape);
    value->reads = ST_READS_SOME;
    if (value->wants_gradient) {
        value->kept = st_tape_alloc(tape, operation->name, bytes_for(region->listed));
        if (value->kept != NULL) memcpy(value->kept, region, bytes_for(region->listed));
    }
    *result = st_tape_failed(tape) ? st_abandon_result(value) : value;
    st_block_like(*result, (*result)->tensor.elements, to);
    return st_count_of(*result) > 0;
}

st_value *st_spread(st_value *part, const st_region *region, const st_value *like) {
    st_value *result;
    st_ndarray from, to;
    if (!record_on(&spread_operation, part, region, like, &result, &from, &to)) return result;
    spread(result->tape, region, &from, &to, 0);
    return st_result_or_error(result);
}

st_value *st_collect(st_value *whole, const st_region *region, const st_value *like) {
    st_value *result;
    st_ndarray from, to;
    if (!record_on(&collect_operation, whole, region, like, &result, &from, &to)) return result;
    if (to.device == NULL || !st_device_region_take(result->tape, region, &from, &to, 0))
        st_region_take(result->tape, region, from.data, to.data, 0);
    return st_result_or_error(result);
}

st_value *st_cleared(st_value *whole, const st_region *region) {
    st_value *result;
    st_ndarray from, to;
    if (!record_on(&cleared_operation, whole, region, whole, &result, &from, &to)) return result;
    st_placed_copy(result->tape, cleared_operation.name, &from, &to);
    if (to.device == NULL || !st_device_region_clear(result->tape, region, &to)) st_region_clear(result->tape, region, to.data);
    return st_result_or_error(result);
}

st_value *st_sum_to_shape(st_value *x, const st_value *like) {
    const st_tensor *small = &like->tensor;
    if (x->device == NULL && (x->tensor.dtype == ST_F32 || x->tensor.dtype == ST_F64)) {
        while (x->tensor.axes > small->axes) x = st_value_sum(x, 0);
        for (int32_t axis = 0; axis < x->tensor.axes && x->tensor.axes == small->axes; axis++)
            if (small->shape[axis] == 1 && x->tensor.shape[axis] != 1) x = st_sum_keeping(x, axis);
        return x;
    }
    st_region region = {.dtype = x->tensor.dtype, .layout = st_dense_layout_of(x)};
    int64_t stride = 1;
    for (int32_t axis = x->tensor.axes - 1, own = small->axes - 1; axis >= 0; axis--, own--) {
        const int64_t size = own >= 0 ? small->shape[own] : 1;
        if (size != 1 && size != x->tensor.shape[axis])
            return st_tape_set_error(x->tape, "backward", ST_E_ARGUMENT, "a gradient does not have the shape of its value");
        region.layout.strides[axis] = size == 1 ? 0 : stride;
        stride *= size;
    }
    return st_spread(x, &region, like);
}
