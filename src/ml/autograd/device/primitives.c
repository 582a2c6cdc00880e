/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* primitives.c - runs the primitives, and the gradients of views, on a device. See placement.h. */
#include <stdlib.h>
#include <string.h>

#include "autograd/device/complex_pairs.h"
#include "autograd/primitive_support.h"
#include "primitives/cursor.h"

/* Opens a task for arrays whose last one is written. It starts as unsupported if they belong on the host. */
static st_task open_task(const st_tape *tape, int32_t count, const st_ndarray *const *arrays) {
    st_task task = st_task_open(tape->resources, arrays[count - 1]->device);
    if (task.device == NULL || st_is_index_work(count, arrays)) task.status = ST_E_UNSUPPORTED;
    return task;
}

/* The same for a primitive that takes complex64. Its parts need an axis, so nothing is uploaded for an array that has none to spare. */
static st_task open_with_pairs(const st_tape *tape, int32_t count, const st_ndarray *const *arrays) {
    st_task task = open_task(tape, count, arrays);
    for (int32_t i = 0; i < count; i++) {
        if (arrays[i] == NULL || !st_is_complex_dtype(arrays[i]->dtype)) continue;
        task.takes_complex = 1;
        if (arrays[i]->axes == ST_TENSOR_AXES) task.status = ST_E_UNSUPPORTED;
    }
    return task;
}

static int finish(st_task *task, st_tape *tape, const char *name, int32_t count, const st_ndarray *const *arrays, int reads) {
    return st_task_finish(task, tape, name) || !st_arrays_fall_back(tape, name, count, arrays, reads);
}

/* ---- elementwise ---- */

static void map_reals(st_task *task, const st_map_call *call, const st_ndarray *out, int add) {
    st_accel_array operands[ST_KERNEL_OPERANDS];
    st_accel_map_call own = {.op = call->op, .derivative = call->derivative, .type = call->type, .add = add};
    if (st_accel_size(call->type) == 0) task->status = ST_E_UNSUPPORTED;
    for (int32_t i = 0; i < ST_KERNEL_OPERANDS; i++) {
        if (call->operands[i] == NULL) continue;
        operands[i] = st_task_operand(task, call->operands[i]);
        own.operands[i] = &operands[i];
        own.through[i] = call->through[i];
    }

    const st_accel_array to = st_task_write(task, out, add);
    own.out = &to;
    ST_TASK_RUN(task, st_accel_map, &own);
}

int st_device_map(st_tape *tape, const char *name, const st_map_call *call, const st_ndarray *out, int add) {
    const st_ndarray *arrays[ST_KERNEL_OPERANDS + 1] = {[ST_KERNEL_OPERANDS] = out};
    if (st_strided_count(out) == 0) return 1;
    memcpy(arrays, call->operands, sizeof call->operands);

    const int is_complex = st_is_complex_dtype(call->type);
    st_task task = (is_complex ? open_with_pairs : open_task)(tape, ST_KERNEL_OPERANDS + 1, arrays);
    (is_complex ? st_task_complex_map : map_reals)(&task, call, out, add);
    return finish(&task, tape, name, ST_KERNEL_OPERANDS + 1, arrays, add);
}

int st_device_copy(st_tape *tape, const char *name, const st_ndarray *from, const st_ndarray *to, int add) {
    const st_ndarray *const arrays[] = {from, to};
    if (st_strided_count(to) == 0) return 1;
    st_task task = open_with_pairs(tape, 2, arrays);
    if (st_strided_may_repeat(to)) task.status = ST_E_UNSUPPORTED;
    if (from->dtype == ST_C64 || to->dtype == ST_C64) {
        st_task_complex_copy(&task, from, to, add);
    } else {
        const st_accel_array source = st_task_operand(&task, from), target = st_task_write(&task, to, add);
        st_task_copy(&task, &source, &target, add);
    }
    return finish(&task, tape, name, 2, arrays, add);
}

void st_placed_clear(st_tape *tape, const char *name, const st_ndarray *array) {
    const size_t bytes = (size_t)(st_strided_count(array) * st_tensor_dtype_size(array->dtype));
    int64_t zero = 0;
    st_ndarray number;
    st_strided_contiguous(&number, &zero, ST_I64, 0, NULL);
    if (bytes > 0 && (array->device == NULL || !st_device_copy(tape, name, &number, array, 0))) memset(array->data, 0, bytes);
}

void st_device_reserve(st_tape *tape, const char *name, const st_ndarray *array) {
    st_task task = open_with_pairs(tape, 1, &array);
    st_task_write(&task, array, 0);
    st_task_finish(&task, tape, name);
}

/* ---- reductions and scans ---- */

int st_device_reduce(st_tape *tape, const char *name, int32_t kind, const st_ndarray *x, uint32_t axes, const st_ndarray *out) {
    const st_ndarray *const arrays[] = {x, out};
    int64_t shape[ST_TENSOR_AXES];
    if (st_strided_count(out) == 0) return 1;
    for (int32_t axis = 0; axis < x->axes; axis++) shape[axis] = axes >> axis & 1 ? 1 : x->shape[axis];
    const int64_t terms = st_strided_count(x) / st_strided_count(out);
    if (terms == 0) return 0; /* the result is a constant */
    const int is_linear = kind == ST_REDUCE_SUM || kind == ST_REDUCE_MEAN;
    st_task task = (is_linear ? open_with_pairs : open_task)(tape, 2, arrays);
    st_accel_array from = st_task_read(&task, x), to = st_task_reshape(&task, st_task_write(&task, out, 0), x->axes, shape);
    if (task.takes_complex) {
        from = st_task_pairs(&task, from);
        to = st_task_pairs(&task, to);
    }
    const st_accel_reduce_call call = {
        .kind = kind, .type = st_has_gradient(x->dtype) ? ST_F32 : ST_I64, .operands = {&from}, .out = &to, .divisor = (double)terms};
    ST_TASK_RUN(&task, st_accel_reduce, &call);
    return finish(&task, tape, name, 2, arrays, 0);
}

int st_device_scan(st_tape *tape, int32_t kind, const st_ndarray *x, const st_ndarray *factors, int32_t axis, int reverse,
                   const st_ndarray *out) {
    const st_ndarray *const arrays[] = {x, factors, out};
    if (st_strided_count(out) == 0) return 1;
    st_task task = open_task(tape, 3, arrays);
    if (kind == ST_REDUCE_ARGMAX || kind == ST_REDUCE_ARGMIN) task.status = ST_E_UNSUPPORTED;
    const st_accel_array from = st_task_read(&task, x), by = factors != NULL ? st_task_read(&task, factors) : from;
    const st_accel_array to = st_task_write(&task, out, 0);
    ST_TASK_RUN(&task, st_accel_scan, kind, &from, factors != NULL ? &by : NULL, axis, reverse, &to);
    return finish(&task, tape, "scan", 3, arrays, 0);
}

/* ---- indexing ---- */

/* An array on the same elements as `like`, with another layout. */
static st_accel_array with_layout(st_accel_array like, int32_t axes, const int64_t *shape, const int64_t *strides) {
    like.axes = axes;
    memcpy(like.shape, shape, (size_t)axes * sizeof *shape);
    memcpy(like.strides, strides, (size_t)axes * sizeof *strides);
    return like;
}

int st_device_index(st_tape *tape, int32_t kind, const st_ndarray *x, const st_indexing *indexing, const st_ndarray *frame,
                    const st_ndarray *other) {
    const int takes = kind == ST_TAKE;
    const int32_t count = indexing->count;
    st_ndarray indices[ST_TENSOR_AXES];
    const st_ndarray *arrays[ST_TENSOR_AXES + 2];
    st_accel_array placed[ST_ACCEL_INDICES];
    if (st_strided_count(frame) == 0) return 1;
    for (int32_t i = 0; i < count; i++) {
        st_strided_of(indexing->indices[i], &indices[i]);
        arrays[i] = &indices[i];
    }
    arrays[count] = takes ? x : other;
    arrays[count + 1] = takes ? other : x;

    st_task task = (kind == ST_REDUCE_PROD ? open_task : open_with_pairs)(tape, count + 2, arrays);
    st_accel_indexed indexed = {.count = count, .wraps = !indexing->along};
    if (count > ST_ACCEL_INDICES || st_strided_count(x) == 0 || (!takes && st_strided_may_repeat(x))) task.status = ST_E_UNSUPPORTED;
    for (int32_t i = 0; i < count && task.status == ST_OK; i++) {
        placed[i] = st_task_read(&task, &indices[i]);
        for (int32_t axis = indexing->axis + count; !indexing->along && axis < x->axes; axis++)
            placed[i] = st_task_unsqueeze(&task, placed[i], 0);
        if (task.takes_complex) placed[i] = st_task_unsqueeze(&task, placed[i], 0);
        indexed.axes[i].index = &placed[i];
        indexed.axes[i].size = x->shape[indexing->axis + i];
        indexed.axes[i].stride = x->strides[indexing->axis + i] * st_parts_per_element(x->dtype);
    }

    const st_accel_array from = st_task_read(&task, arrays[count]), to = st_task_write(&task, arrays[count + 1], !takes);
    st_accel_array elements = takes ? to : from;
    indexed.frame = with_layout(takes ? from : to, frame->axes, frame->shape, frame->strides);
    if (task.takes_complex) {
        indexed.frame = st_task_pairs(&task, indexed.frame);
        elements = st_task_pairs(&task, elements);
    }

    if (takes)
        ST_TASK_RUN(&task, st_accel_gather, &indexed, &elements);
    else
        ST_TASK_RUN(&task, st_accel_scatter, kind, &indexed, &elements);
    return finish(&task, tape, takes ? "take" : "put", count + 2, arrays, !takes);
}

/* ---- regions ---- */

/* Windows that overlap are added in several dispatches. Beyond this many, one pass on the host is faster. */
enum { MOST_PIECES = 1024 };

/* A region and the two contiguous arrays of a call, in which complex64 has become float32. */
typedef struct region_task {
    st_task task;
    st_layout layout;
    st_ndarray from, to;
} region_task;

/* The region must be strided. */
static region_task open_region(const st_tape *tape, const st_region *region, const st_ndarray *const arrays[2]) {
    region_task opened = {open_with_pairs(tape, 2, arrays), region->layout, st_flat_pairs(arrays[0]), st_flat_pairs(arrays[1])};
    st_layout *layout = &opened.layout;
    const st_dtype unit = region->dtype == ST_C64 ? ST_F32 : region->dtype;
    if (region->dtype == ST_C64) {
        for (int32_t axis = 0; axis < layout->axes; axis++) layout->strides[axis] *= 2;
        layout->first *= 2;
        layout->shape[layout->axes] = 2;
        layout->strides[layout->axes++] = 1;
    }

    if (region->listed > 0 || layout->axes > ST_TENSOR_AXES || unit != opened.from.dtype || unit != opened.to.dtype)
        opened.task.status = ST_E_UNSUPPORTED;
    return opened;
}

static st_accel_array region_of(st_accel_array whole, const st_layout *layout) {
    whole.offset += layout->first;
    return layout->axes > ST_TENSOR_AXES ? whole : with_layout(whole, layout->axes, layout->shape, layout->strides);
}

static st_accel_array part_of(st_task *task, st_accel_array part, const st_layout *layout) {
    return task->status == ST_OK ? st_task_reshape(task, part, layout->axes, layout->shape) : part;
}

/*
 * Cuts a layout into pieces in which no two positions meet, and returns their number. A piece has every periods[axis]-th position of each
 * axis. From the smallest stride up, a period is the least that steps over all that the earlier axes reach. Frames of 512 samples that
 * start 128 apart have the period 4, however many there are. The layout is not empty, and has no broadcast axis.
 */
static int64_t cut_overlap(const st_layout *layout, int64_t periods[ST_LAYOUT_AXES]) {
    int64_t pieces = 1, reach = 0;
    uint32_t remaining = 0; /* a bit per axis */
    for (int32_t axis = 0; axis < ST_LAYOUT_AXES; axis++) {
        periods[axis] = 1;
        if (axis < layout->axes && layout->shape[axis] > 1) remaining |= 1u << axis;
    }

    while (remaining != 0) {
        int32_t next = __builtin_ctz(remaining);
        for (int32_t axis = next + 1; axis < layout->axes; axis++)
            if ((remaining >> axis & 1) && llabs(layout->strides[axis]) < llabs(layout->strides[next])) next = axis;
        remaining ^= 1u << next;

        const int64_t size = layout->shape[next], stride = llabs(layout->strides[next]);
        const int64_t period = st_least(size, reach / stride + 1);
        reach += (size - 1) / period * period * stride;
        pieces *= period;
        periods[next] = period;
    }
    return pieces;
}

/* Restricts an array to piece number `piece` of cut_overlap. */
static st_accel_array piece_of(st_accel_array array, const int64_t *periods, int64_t piece) {
    for (int32_t axis = 0; axis < array.axes; piece /= periods[axis++]) {
        const int64_t period = periods[axis], first = piece % period;
        array = st_narrow_axis(array, axis, first, (array.shape[axis] - first + period - 1) / period, period);
    }
    return array;
}

int st_device_region_add(st_tape *tape, const st_region *region, const st_ndarray *part, const st_ndarray *whole, int add) {
    const st_ndarray *const arrays[] = {part, whole};
    region_task opened = open_region(tape, region, arrays);
    st_task *task = &opened.task;

    st_layout summed = opened.layout; /* a map sums the axes of a broadcast by itself */
    for (int32_t axis = 0; axis < summed.axes; axis++)
        if (summed.strides[axis] == 0 && summed.shape[axis] > 1) summed.shape[axis] = 1;
    int64_t periods[ST_LAYOUT_AXES];
    const int64_t pieces = st_strided_count(part) > 0 ? cut_overlap(&summed, periods) : 0;
    const int covers = pieces == 1 && st_layout_count(&summed) == st_strided_count(&opened.to);
    if (pieces > MOST_PIECES) task->status = ST_E_UNSUPPORTED;

    const st_accel_array from = part_of(task, st_task_read(task, &opened.from), &opened.layout);
    const st_accel_array all = st_task_write(task, &opened.to, add);
    /* 16-bit floats would be rounded after each piece. */
    const int widens = pieces > 1 && (whole->dtype == ST_F16 || whole->dtype == ST_BF16);
    const st_accel_array sums = widens ? st_task_scratch(task, ST_F32, whole->axes, whole->shape) : all;
    if (!add && !covers) st_task_fill(task, 0, &sums);
    if (add && widens) st_task_copy(task, &all, &sums, 0);
    for (int64_t i = 0; i < pieces && task->status == ST_OK; i++) {
        const st_accel_array source = piece_of(from, periods, i), target = piece_of(region_of(sums, &summed), periods, i);
        st_task_map(task, "a", ST_OPERANDS(&source), &target, add || !covers);
    }
    if (widens) st_task_copy(task, &sums, &all, 0);
    return finish(task, tape, "view", 2, arrays, add);
}

int st_device_region_take(st_tape *tape, const st_region *region, const st_ndarray *whole, const st_ndarray *part, int add) {
    const st_ndarray *const arrays[] = {whole, part};
    if (st_strided_count(part) == 0) return 1;
    region_task opened = open_region(tape, region, arrays);
    st_task *task = &opened.task;

    const st_accel_array from = region_of(st_task_read(task, &opened.from), &opened.layout);
    const st_accel_array to = part_of(task, st_task_write(task, &opened.to, add), &opened.layout);
    st_task_copy(task, &from, &to, add);
    return finish(task, tape, "view", 2, arrays, add);
}

int st_device_region_clear(st_tape *tape, const st_region *region, const st_ndarray *whole) {
    const st_ndarray *const arrays[] = {whole, whole};
    region_task opened = open_region(tape, region, arrays);
    st_task *task = &opened.task;

    const st_accel_array to = region_of(st_task_write(task, &opened.to, 1), &opened.layout);
    st_task_fill(task, 0, &to);
    return finish(task, tape, "view", 2, arrays, 1);
}
