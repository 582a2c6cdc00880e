/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * take_operations.c - take and put, each of which is the gradient of the other. The inputs of take are x and the indices; those of put are
 * x, the source and the indices.
 */
#include <string.h>

#include "autograd/primitive_support.h"
#include "base/fp_env.h"
#include "base/struct_size.h"
#include "primitives/cursor.h"

enum { MOST_INPUTS = 2 + ST_TENSOR_AXES };

/* ---- validation ---- */

/* Appends the indices to inputs[0 .. before), and validates all but their shapes and elements. Sets *checked with a nonnegative axis. */
static int check_inputs(const char *name, int32_t before, st_value **inputs, const st_indexing *given, st_indexing *checked, st_tape **tape,
                        st_value **result) {
    if (!st_inputs_placed(name, 1, before, inputs, tape, result)) return 0;
    if (ST_CHECK_SIZE(st_indexing, given, "indexing") != ST_OK) return st_tape_adopt_error(*tape, name, ST_E_ARGUMENT), 0;
    if (given->indices == NULL) return st_tape_set_error(*tape, name, ST_E_ARGUMENT, "indexing.indices is NULL"), 0;
    *checked = *given;
    if ((checked->axis = st_axis_of(*tape, name, inputs[0], given->axis)) < 0) return 0;
    const int32_t most = given->along ? 1 : inputs[0]->tensor.axes - checked->axis;
    if (given->count < 1 || given->count > most)
        return st_tape_set_error(*tape, name, ST_E_ARGUMENT, "got %d indices; expected 1 to %d", given->count, most), 0;
    for (int32_t i = 0; i < given->count; i++) {
        const st_value *index = inputs[before + i] = given->indices[i];
        if (index == NULL || (!st_is_error_value(index) && st_category_of(index->tensor.dtype) != ST_CATEGORY_INTEGER))
            return st_tape_set_error(*tape, name, ST_E_ARGUMENT, "index %d must be a value with an integer dtype", i), 0;
    }
    return st_inputs_placed(name, 1, before + given->count, inputs, tape, result);
}

static int frame_along(st_tape *tape, const char *name, const st_ndarray *x, const st_indexing *indexing, st_indexed *indexed) {
    const st_ndarray *index = &indexed->index;
    int fits = index->axes == x->axes;
    for (int32_t axis = 0; fits && axis < x->axes; axis++) {
        fits = axis == indexing->axis || index->shape[axis] <= x->shape[axis];
        indexed->frame.shape[axis] = index->shape[axis];
    }
    indexed->frame.strides[indexing->axis] = 0;
    if (fits) return 1;
    st_tape_set_error(tape, name, ST_E_ARGUMENT,
                      "an index of shape %s does not fit %s: it needs as many axes, and only axis %d may be longer", ST_SHAPE_OF(index),
                      ST_SHAPE_OF(x), indexing->axis);
    return 0;
}

/* Replaces the indexed axes by the broadcast shape of the indices, which is left in indexed->index. */
static int frame_broadcast(st_tape *tape, const char *name, const st_ndarray *x, const st_indexing *indexing, st_indexed *indexed) {
    st_ndarray *frame = &indexed->frame, *index = &indexed->index, other;
    for (int32_t i = 1; i < indexing->count; i++) {
        st_strided_of(indexing->indices[i], &other);
        if (!st_broadcast_shapes(&index->axes, index->shape, other.axes, other.shape))
            return st_broadcast_error(tape, name, index->axes, index->shape, &other), 0;
    }
    const int32_t axes = x->axes - indexing->count + index->axes;
    if (axes > ST_TENSOR_AXES)
        return st_tape_set_error(tape, name, ST_E_ARGUMENT, "the result would have %d axes; tensors have up to %d", axes, ST_TENSOR_AXES),
               0;
    frame->axes = indexing->axis;
    for (int32_t axis = 0; axis < index->axes; axis++) st_strided_append_axis(frame, index->shape[axis], 0);
    for (int32_t axis = indexing->axis + indexing->count; axis < x->axes; axis++)
        st_strided_append_axis(frame, x->shape[axis], x->strides[axis]);
    return 1;
}

static int check_ranges(st_tape *tape, const char *name, const st_ndarray *x, const st_indexing *indexing) {
    for (int32_t i = 0, axis = indexing->axis; i < indexing->count; i++, axis++) {
        st_ndarray index;
        int64_t bad;
        st_strided_of(indexing->indices[i], &index);
        if (!st_is_on_host(&index)) continue; /* the device reports it at the next wait */
        if (st_strided_check_index(st_tape_workers(tape), &index, indexing->along ? 0 : -x->shape[axis], x->shape[axis], &bad)) continue;
        st_tape_set_error(tape, name, ST_E_RANGE, "index %lld is out of range for axis %d of size %lld", (long long)bad, axis,
                          (long long)x->shape[axis]);
        return 0;
    }
    return 1;
}

/* Describes the indexed elements of x, and checks the indices. Returns 0 after storing an error. */
static int find_frame(st_tape *tape, const char *name, const st_ndarray *x, const st_indexing *indexing, st_indexed *indexed) {
    st_ndarray *index = &indexed->index;
    int64_t count;
    indexed->frame = *x;
    indexed->size = x->shape[indexing->axis];
    indexed->stride = x->strides[indexing->axis];
    st_strided_of(indexing->indices[0], index);
    if (!(indexing->along ? frame_along : frame_broadcast)(tape, name, x, indexing, indexed)) return 0;
    if (st_shape_check("indexed elements", indexed->frame.axes, indexed->frame.shape, 1, &count) != ST_OK ||
        st_shape_check("indices", index->axes, index->shape, sizeof(int64_t), &count) != ST_OK)
        return st_tape_adopt_error(tape, name, ST_E_ARGUMENT), 0;
    return count == 0 || check_ranges(tape, name, x, indexing);
}

/* One i64 index is used in place. Others are combined into offsets in *scratch, which the caller frees. Returns 0 if memory runs out. */
static int find_offsets(st_tape *tape, const char *name, const st_ndarray *x, const st_indexing *indexing, st_indexed *indexed,
                        void **scratch) {
    st_ndarray *index = &indexed->index, each;
    const int64_t count = st_strided_count(index);
    if (count > 0 && (indexing->count > 1 || index->dtype != ST_I64 || st_strided_may_overlap(index, x))) {
        if ((*scratch = st_tape_alloc(tape, name, (size_t)count * sizeof(int64_t))) == NULL) return 0;
        st_strided_contiguous(index, memset(*scratch, 0, (size_t)count * sizeof(int64_t)), ST_I64, index->axes, index->shape);
        for (int32_t i = 0, axis = indexing->axis; i < indexing->count; i++, axis++) {
            st_strided_of(indexing->indices[i], &each);
            st_strided_add_offsets(st_tape_workers(tape), &each, x->shape[axis], x->strides[axis], index);
        }
        indexed->size = 0;
        indexed->stride = 1;
    }
    for (int32_t axis = indexing->axis + indexing->count; !indexing->along && axis < x->axes; axis++) st_strided_append_axis(index, 1, 0);
    return 1;
}

/* Takes the elements that find_frame described into the contiguous array `other` if kind is ST_TAKE, and otherwise puts `other` there. */
static void transfer(st_tape *tape, int32_t kind, const st_ndarray *x, const st_indexing *indexing, st_indexed *indexed,
                     const st_ndarray *other) {
    const char *name = kind == ST_TAKE ? "take" : "put";
    void *scratch = NULL;
    if (st_either_is_placed(x, other) &&
        (st_device_index(tape, kind, x, indexing, &indexed->frame, other) || !check_ranges(tape, name, x, indexing)))
        return;
    if (!find_offsets(tape, name, x, indexing, indexed, &scratch)) return;
    if (kind == ST_TAKE)
        st_strided_take(st_tape_workers(tape), indexed, other->data);
    else
        st_strided_put(st_tape_workers(tape), kind, indexed, other);
    st_tape_free(tape, scratch);
}

/* ---- sums and products of 16-bit floats ---- */

/* Allocates an array with the shape of `like`, on a device. Returns 0 after an error. The caller frees array->data in either case. */
static int make_scratch(st_tape *tape, const st_ndarray *like, st_dtype dtype, st_accelerator *device, st_ndarray *array) {
    const size_t bytes = (size_t)st_strided_count(like) * (size_t)st_tensor_dtype_size(dtype);
    void *const block = st_tape_alloc(tape, "put", bytes);
    st_strided_contiguous(array, block, dtype, like->axes, like->shape);
    array->device = device;
    array->block = block;
    array->block_bytes = bytes;
    return !st_tape_failed(tape);
}

/* Converts the indexed elements of `from` into the same positions of `to`. */
static void convert_indexed(st_tape *tape, const st_ndarray *from, const st_indexing *indexing, const st_ndarray *to) {
    st_indexed read, written;
    st_ndarray taken = {0}, converted = {0};
    if (find_frame(tape, "put", from, indexing, &read) && find_frame(tape, "put", to, indexing, &written) &&
        make_scratch(tape, &read.frame, from->dtype, from->device, &taken) &&
        make_scratch(tape, &read.frame, to->dtype, to->device, &converted)) {
        transfer(tape, ST_TAKE, from, indexing, &read, &taken);
        if (!st_tape_failed(tape)) st_placed_copy(tape, "put", &taken, &converted);
        if (!st_tape_failed(tape)) transfer(tape, ST_REDUCE_SET, to, indexing, &written, &converted);
    }
    st_tape_free(tape, converted.data);
    st_tape_free(tape, taken.data);
}

/* Numbers the distinct values from 0, in place. At most `most` differ. Returns how many do, or 0 after an error. */
static int64_t renumber(st_tape *tape, int64_t *values, int64_t count, int64_t most) {
    int bits = 1;
    while (((int64_t)1 << bits) < 2 * most) bits++;
    const size_t capacity = (size_t)1 << bits;
    struct {
        int64_t value, number;
    } *const table = st_tape_alloc(tape, "put", capacity * sizeof *table);
    int64_t distinct = 0;
    if (table == NULL) return 0;
    for (size_t at = 0; at < capacity; at++) table[at].number = -1;
    for (int64_t i = 0; i < count; i++) {
        size_t at = (size_t)((uint64_t)values[i] * UINT64_C(0x9e3779b97f4a7c15) >> (64 - bits));
        while (table[at].number >= 0 && table[at].value != values[i]) at = (at + 1) & (capacity - 1);
        if (table[at].number < 0) {
            table[at].value = values[i];
            table[at].number = distinct++;
        }
        values[i] = table[at].number;
    }
    st_tape_free(tape, table);
    return distinct;
}

/*
 * Describes the same elements as `indexed`, which find_offsets has completed, in float32 memory with one slice for each distinct index.
 * The index spans `index_axes` axes of the frame. Returns 0 after an error. The caller frees the data of the frame and the index.
 */
static int make_compact(st_tape *tape, const st_indexed *indexed, int32_t first_axis, int32_t index_axes, st_indexed *compact) {
    const int64_t count = st_strided_count(&indexed->index);
    if (!make_scratch(tape, &indexed->index, ST_I64, NULL, &compact->index)) return 0;
    int64_t *const numbers = memset(compact->index.data, 0, (size_t)count * sizeof *numbers);
    st_strided_add_offsets(st_tape_workers(tape), &indexed->index, indexed->size, 1, &compact->index);
    const int64_t distinct = renumber(tape, numbers, count, indexed->size > 0 ? st_least(count, indexed->size) : count);
    st_strided_contiguous(&compact->frame, NULL, ST_F32, indexed->frame.axes, indexed->frame.shape);
    compact->stride = 1;
    for (int32_t axis = compact->frame.axes - 1; axis >= 0; axis--) {
        const int is_indexed = axis >= first_axis && axis < first_axis + index_axes;
        compact->frame.strides[axis] = is_indexed ? 0 : compact->stride;
        if (!is_indexed) compact->stride *= compact->frame.shape[axis];
    }
    if (distinct > 0) compact->frame.data = st_tape_alloc(tape, "put", (size_t)(distinct * compact->stride) * sizeof(float));
    return !st_tape_failed(tape);
}

/* On the CPU, accumulates in a float32 copy of only the indexed slices of x, and rounds once. */
static void combine_compact(st_tape *tape, int32_t kind, const st_ndarray *x, const st_indexing *indexing, st_indexed *indexed,
                            const st_ndarray *source) {
    const st_resources *workers = st_tape_workers(tape);
    const int32_t index_axes = indexing->along ? 1 : indexed->index.axes;
    st_ndarray narrow = {0}, wide = {0}, terms = {0};
    st_indexed compact = {0};
    void *offsets = NULL;
    if (find_offsets(tape, "put", x, indexing, indexed, &offsets) && make_compact(tape, indexed, indexing->axis, index_axes, &compact) &&
        make_scratch(tape, &indexed->frame, x->dtype, NULL, &narrow) && make_scratch(tape, &indexed->frame, ST_F32, NULL, &wide) &&
        make_scratch(tape, source, ST_F32, NULL, &terms)) {
        st_strided_take(workers, indexed, narrow.data);
        st_placed_copy(tape, "put", &narrow, &wide);
        st_strided_put(workers, ST_REDUCE_SET, &compact, &wide);
        st_placed_copy(tape, "put", source, &terms);
        st_strided_put(workers, kind, &compact, &terms);
        st_strided_take(workers, &compact, wide.data);
        st_placed_copy(tape, "put", &wide, &narrow);
        st_strided_put(workers, ST_REDUCE_SET, indexed, &narrow);
    }
    void *const blocks[] = {terms.data, wide.data, narrow.data, compact.frame.data, compact.index.data, offsets};
    for (size_t i = 0; i < sizeof blocks / sizeof *blocks; i++) st_tape_free(tape, blocks[i]);
}

/* Accumulates in a float32 copy of x, and rounds once. Unless `is_dense`, only the indexed elements of x and of the copy are touched. */
static void combine_widened(st_tape *tape, int32_t kind, const st_ndarray *x, const st_indexing *indexing, const st_ndarray *source,
                            int is_dense) {
    st_ndarray wide = {0}, terms = {0};
    st_indexed indexed;
    if (make_scratch(tape, x, ST_F32, x->device, &wide) && make_scratch(tape, source, ST_F32, source->device, &terms)) {
        st_placed_copy(tape, "put", source, &terms);
        if (is_dense) {
            st_placed_copy(tape, "put", x, &wide);
        } else {
            if (wide.device != NULL) st_device_reserve(tape, "put", &wide);
            convert_indexed(tape, x, indexing, &wide);
        }
    }
    if (!st_tape_failed(tape) && find_frame(tape, "put", &wide, indexing, &indexed))
        transfer(tape, kind, &wide, indexing, &indexed, &terms);
    if (!st_tape_failed(tape) && is_dense) st_placed_copy(tape, "put", &wide, x);
    if (!st_tape_failed(tape) && !is_dense) convert_indexed(tape, &wide, indexing, x);
    st_tape_free(tape, terms.data);
    st_tape_free(tape, wide.data);
}

/* Puts `source` into the elements that find_frame described. is_sparse: the other elements of x may be undefined. */
static void combine(st_tape *tape, int32_t kind, const st_ndarray *x, const st_indexing *indexing, st_indexed *indexed,
                    const st_ndarray *source, int is_sparse) {
    enum { DENSE_RATIO = 4 };    /* up to so many elements for each indexed one, converting all of them is cheaper */
    enum { COMPACT_RATIO = 32 }; /* up to so many for each index, renumbering the indices would save little memory */
    const int64_t count = st_strided_count(&indexed->frame);
    const int rounds = (kind == ST_REDUCE_SUM || kind == ST_REDUCE_PROD) && (x->dtype == ST_F16 || x->dtype == ST_BF16);
    const int is_dense = !is_sparse && st_strided_count(x) / DENSE_RATIO <= count;
    if (!rounds || count == 0 || st_strided_count(x) == 0)
        transfer(tape, kind, x, indexing, indexed, source);
    else if (is_dense || st_either_is_placed(x, source) || st_strided_count(x) / COMPACT_RATIO <= st_strided_count(&indexed->index))
        combine_widened(tape, kind, x, indexing, source, is_dense);
    else
        combine_compact(tape, kind, x, indexing, indexed, source);
}

/* ---- what the gradients need ---- */

static void save_indexing(st_value *result, const st_indexing *indexing) {
    result->reads = ST_READS_INDICES;
    result->params.indexing.axis = indexing->axis;
    result->params.indexing.along = indexing->along;
}

static st_indexing saved_indexing(const st_value *y, int32_t before) {
    return (st_indexing){.struct_size = sizeof(st_indexing),
                         .axis = y->params.indexing.axis,
                         .count = y->input_count - before,
                         .along = y->params.indexing.along,
                         .indices = y->inputs + before};
}

/* ---- take ---- */

/* The gradient of a matrix from which whole rows were taken stays sparse, so that the rest is not even cleared. */
static void *gradient_of_rows(st_value *value) {
    st_value *table = value->inputs[0];
    void *memory = st_gradient_rows(value->tape, table);
    const int64_t count = (int64_t)st_count_of(value->inputs[1]), rows = table->tensor.shape[0];
    if (memory == NULL || table->touched == NULL || count == 0) return memory;
    st_ndarray index;
    st_cursor cursor;
    st_strided_of(value->inputs[1], &index);
    st_cursor_open(&cursor, value->tape->resources->isa, &index, index.axes, index.shape, 0);
    for (int64_t i = 0, buffer; i < count; i++) {
        const int64_t row = *(const int64_t *)st_cursor_read(&cursor, 1, 0, ST_I64, &buffer);
        if (row >= -rows && row < rows) st_touch(table, row < 0 ? row + rows : row); /* shared memory may have changed */
    }
    return memory;
}

static void back_take(st_value *value) {
    const st_value *x = value->inputs[0];
    const st_indexing indexing = saved_indexing(value, 1);
    const int takes_rows = x->tensor.axes == 2 && indexing.axis == 0 && indexing.count == 1 && !indexing.along;
    const int is_sparse = takes_rows && value->device == NULL && x->device == NULL;
    st_ndarray to, from;
    st_indexed indexed;
    int add = 1;
    if (is_sparse)
        st_block_like(x, gradient_of_rows(value), &to);
    else if (!st_gradient_array(value, 0, &to, &add))
        return;
    if (to.data == NULL) return;
    if (!add) st_placed_clear(value->tape, "take", &to);
    st_block_like(value, value->gradient.elements, &from);
    if (find_frame(value->tape, "take", &to, &indexing, &indexed))
        combine(value->tape, ST_REDUCE_SUM, &to, &indexing, &indexed, &from, is_sparse);
}

static st_value *take_rule(st_value *y, st_value *dy, int32_t input) {
    const st_indexing indexing = saved_indexing(y, 1);
    return st_value_put(st_zeros_like(y->tape, y->inputs[input]), &indexing, &(st_operand){.value = dy}, ST_REDUCE_SUM);
}

static const st_operation take_operation = {.name = "take", .back = back_take, .rule = take_rule, .is_placed = 1};

st_value *st_value_take(st_value *x, const st_indexing *indexing) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *inputs[MOST_INPUTS] = {x};
    st_indexing checked;
    st_ndarray from, to;
    st_indexed indexed;
    if (!check_inputs("take", 1, inputs, indexing, &checked, &tape, &result)) return result;
    st_strided_of(x, &from);
    if (!find_frame(tape, "take", &from, &checked, &indexed)) return result;
    result = st_record(tape, &take_operation, 1 + checked.count, inputs, from.dtype, indexed.frame.axes, indexed.frame.shape);
    if (st_is_error_value(result)) return result;
    save_indexing(result, &checked);
    st_block_like(result, result->tensor.elements, &to);
    transfer(tape, ST_TAKE, &from, &checked, &indexed, &to);
    return st_tape_failed(tape) ? st_abandon_result(result) : st_finish(result);
}

st_value *st_record_taken(st_tape *tape, st_value *x, int32_t axis, st_value *index) {
    st_value *result =
        st_record(tape, &take_operation, 2, (st_value *[]){x, index}, x->tensor.dtype, index->tensor.axes, index->tensor.shape);
    if (!st_is_error_value(result)) save_indexing(result, &(st_indexing){.axis = axis, .along = 1});
    return result;
}

/* ---- put ---- */

/* The elements that equal the maximum or minimum share its gradient evenly. */
static st_value *extreme_put_rule(st_value *y, st_value *dy, int32_t input, const st_indexing *indexing) {
    st_value *own_wins = st_map2(ST_MAP_EQ, st_input_of(y, 0), y);
    st_value *source_wins = st_map2(ST_MAP_EQ, st_input_of(y, 1), st_value_take(y, indexing));
    st_value *ties = st_value_put(st_value_convert(own_wins, ST_I64), indexing, &(st_operand){.value = source_wins}, ST_REDUCE_SUM);
    st_value *share = st_map2(ST_MAP_DIV, dy, ties);
    return input == 0 ? st_masked(own_wins, share) : st_masked(source_wins, st_value_take(share, indexing));
}

static st_value *put_rule(st_value *y, st_value *dy, int32_t input) {
    const st_indexing indexing = saved_indexing(y, 2);
    const int32_t kind = y->params.indexing.kind;
    if (kind == ST_REDUCE_PROD) return st_tape_set_error(y->tape, "put", ST_E_UNSUPPORTED, "a product has no gradient; detach the inputs");
    if (kind == ST_REDUCE_MAX || kind == ST_REDUCE_MIN) return extreme_put_rule(y, dy, input, &indexing);
    if (input == 1) return st_value_take(dy, &indexing);
    return kind == ST_REDUCE_SUM ? dy : st_value_put(dy, &indexing, &(st_operand){.dtype = ST_I64}, ST_REDUCE_SET);
}

static const st_operation put_operation = {.name = "put", .rule = put_rule};

/* Returns the source as a value of x's dtype that does not overlap `target`. */
static st_value *source_value(st_tape *tape, const st_operand *source, const st_value *target) {
    const st_dtype dtype = target->tensor.dtype;
    if (source->value == NULL) {
        st_value *number = st_tape_space(tape, dtype, 0, NULL, 0);
        st_value_map_into(number, ST_MAP_COPY, 1, source, 0);
        return number;
    }
    st_ndarray from, to;
    st_strided_of(source->value, &from);
    st_strided_of(target, &to);
    return from.dtype != dtype || st_strided_may_overlap(&from, &to) ? st_value_convert(source->value, dtype) : source->value;
}

static int check_put(st_tape *tape, const st_operand *source, int32_t kind, st_dtype dtype) {
    if (source == NULL) return st_tape_set_error(tape, "put", ST_E_ARGUMENT, "source is NULL; give an operand"), 0;
    if (kind != ST_REDUCE_SET && (kind < ST_REDUCE_SUM || kind > ST_REDUCE_MIN))
        st_tape_set_error(tape, "put", ST_E_ARGUMENT, "kind is %d; use ST_REDUCE_SET, _SUM, _PROD, _MAX or _MIN", kind);
    else if (kind != ST_REDUCE_SET && (st_is_storage_only(dtype) || (kind > ST_REDUCE_PROD && st_is_complex_dtype(dtype))))
        st_tape_set_error(tape, "put", ST_E_ARGUMENT, "dtype %s is not supported; convert it", st_tensor_dtype_name(dtype));
    return !st_tape_failed(tape);
}

static void put_elements(st_tape *tape, st_value *target, const st_indexing *indexing, const st_value *source, int32_t kind) {
    st_ndarray to, from;
    st_indexed indexed;
    st_strided_of(target, &to);
    st_strided_of(source, &from);
    if (find_frame(tape, "put", &to, indexing, &indexed) && st_broadcasts_to(tape, "put", &from, indexed.frame.axes, indexed.frame.shape))
        combine(tape, kind, &to, indexing, &indexed, &from, 0);
}

static st_value *put_into_copy(st_tape *tape, st_value *const *inputs, const st_indexing *indexing, int32_t kind) {
    st_ndarray from, to;
    st_strided_of(inputs[0], &from);
    st_value *result = st_record(tape, &put_operation, 2 + indexing->count, inputs, from.dtype, from.axes, from.shape);
    if (st_is_error_value(result)) return result;
    save_indexing(result, indexing);
    if (kind == ST_REDUCE_MAX || kind == ST_REDUCE_MIN) result->reads = ST_READS_ALL;
    result->params.indexing.kind = kind;
    st_strided_of(result, &to);
    st_placed_copy(tape, "put", &from, &to);
    if (!st_tape_failed(tape)) put_elements(tape, result, indexing, inputs[1], kind);
    return st_tape_failed(tape) ? st_abandon_result(result) : st_finish(result);
}

/* In place, the result is x. */
static st_value *put(st_value *x, const st_indexing *indexing, const st_operand *source, int32_t kind, int is_in_place) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *inputs[MOST_INPUTS] = {x, source != NULL ? source->value : NULL};
    st_indexing checked;
    if (!check_inputs("put", 2, inputs, indexing, &checked, &tape, &result) || !check_put(tape, source, kind, x->tensor.dtype))
        return result;
    if (is_in_place && !st_check_target(tape, "put", x, 2 + checked.count, inputs)) return result;
    inputs[1] = source_value(tape, source, x);
    if (!st_tape_failed(tape) && is_in_place) {
        put_elements(tape, x, &checked, inputs[1], kind);
        if (!st_tape_failed(tape)) st_value_changed(result = x);
    } else if (!st_tape_failed(tape)) {
        result = put_into_copy(tape, inputs, &checked, kind);
    }
    st_release_intermediate(inputs[1], source->value);
    return result;
}

st_value *st_value_put(st_value *x, const st_indexing *indexing, const st_operand *source, int32_t kind) {
    return put(x, indexing, source, kind, 0);
}

st_status st_value_put_into(st_value *x, const st_indexing *indexing, const st_operand *source, int32_t kind) {
    ST_PLAIN_FLOATS;
    if (x == NULL || x->tape == NULL) return st_fail(ST_E_ARGUMENT, "put: x must be a value on a tape");
    put(x, indexing, source, kind, 1);
    return st_tape_status(x->tape);
}
