/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* primitives.c - runs the primitives, and the gradients of views, on a device. See placement.h. */
#include <string.h>

#include "autograd/device/task.h"
#include "autograd/primitive_support.h"

/* Opens a task for arrays whose last one is written. It starts as unsupported if they belong on the host. */
static st_task open_task(const st_tape *tape, int32_t count, const st_ndarray *const *arrays) {
    st_task task = st_task_open(tape->resources, arrays[count - 1]->device);
    if (task.device == NULL || st_is_index_work(count, arrays)) task.status = ST_E_UNSUPPORTED;
    return task;
}

static int finish(st_task *task, st_tape *tape, const char *name, int32_t count, const st_ndarray *const *arrays, int reads) {
    return st_task_finish(task, tape, name) || !st_arrays_fall_back(tape, name, count, arrays, reads);
}

/* ---- elementwise ---- */

int st_device_map(st_tape *tape, const char *name, const st_map_call *call, const st_ndarray *out, int add) {
    const st_ndarray *arrays[ST_KERNEL_OPERANDS + 1] = {[ST_KERNEL_OPERANDS] = out};
    st_accel_array operands[ST_KERNEL_OPERANDS];
    if (st_strided_count(out) == 0) return 1;
    memcpy(arrays, call->operands, sizeof call->operands);
    st_task task = open_task(tape, ST_KERNEL_OPERANDS + 1, arrays);
    st_accel_map_call own = {.op = call->op, .derivative = call->derivative, .type = call->type, .add = add};
    if (st_accel_size(call->type) == 0) task.status = ST_E_UNSUPPORTED;
    for (int32_t i = 0; i < ST_KERNEL_OPERANDS; i++) {
        if (arrays[i] == NULL) continue;
        operands[i] = st_task_operand(&task, arrays[i]);
        own.operands[i] = &operands[i];
        own.through[i] = call->through[i];
    }
    const st_accel_array to = st_task_write(&task, out, add);
    own.out = &to;
    ST_TASK_RUN(&task, st_accel_map, &own);
    return finish(&task, tape, name, ST_KERNEL_OPERANDS + 1, arrays, add);
}

static void copy_or_add(st_task *task, const st_accel_array *from, const st_accel_array *to, int add) {
    if (add)
        st_task_map(task, "a", ST_OPERANDS(from), to, 1);
    else
        ST_TASK_RUN(task, st_accel_copy, from, to);
}

int st_device_copy(st_tape *tape, const char *name, const st_ndarray *from, const st_ndarray *to, int add) {
    const st_ndarray *const arrays[] = {from, to};
    if (st_strided_count(to) == 0) return 1;
    st_task task = open_task(tape, 2, arrays);
    if (st_strided_may_repeat(to)) task.status = ST_E_UNSUPPORTED;
    const st_accel_array source = st_task_operand(&task, from), target = st_task_write(&task, to, add);
    copy_or_add(&task, &source, &target, add);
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
    st_task task = open_task(tape, 1, &array);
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
    st_task task = open_task(tape, 2, arrays);
    const st_accel_array from = st_task_read(&task, x), to = st_task_reshape(&task, st_task_write(&task, out, 0), x->axes, shape);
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

    st_task task = open_task(tape, count + 2, arrays);
    st_accel_indexed indexed = {.count = count, .wraps = !indexing->along};
    if (count > ST_ACCEL_INDICES || st_strided_count(x) == 0 || (!takes && st_strided_may_repeat(x))) task.status = ST_E_UNSUPPORTED;
    for (int32_t i = 0; i < count && task.status == ST_OK; i++) {
        placed[i] = st_task_read(&task, &indices[i]);
        for (int32_t axis = indexing->axis + count; !indexing->along && axis < x->axes; axis++)
            placed[i] = st_task_unsqueeze(&task, placed[i], 0);
        indexed.axes[i].index = &placed[i];
        indexed.axes[i].size = x->shape[indexing->axis + i];
        indexed.axes[i].stride = x->strides[indexing->axis + i];
    }
    const st_accel_array from = st_task_read(&task, arrays[count]), to = st_task_write(&task, arrays[count + 1], !takes);
    indexed.frame = with_layout(takes ? from : to, frame->axes, frame->shape, frame->strides);
    if (takes)
        ST_TASK_RUN(&task, st_accel_gather, &indexed, &to);
    else
        ST_TASK_RUN(&task, st_accel_scatter, kind, &indexed, &from);
    return finish(&task, tape, takes ? "take" : "put", count + 2, arrays, !takes);
}

/* ---- regions ---- */

/* Windows that overlap are added in several dispatches. Beyond this many, one pass on the host is faster. */
enum { MOST_PIECES = 1024 };

/* Opens a task for a region, which must be strided. */
static st_task open_region(const st_tape *tape, const st_region *region, const st_ndarray *const arrays[2]) {
    st_task task = open_task(tape, 2, arrays);
    if (region->listed > 0 || region->layout.axes > ST_TENSOR_AXES || region->dtype != arrays[0]->dtype ||
        region->dtype != arrays[1]->dtype)
        task.status = ST_E_UNSUPPORTED;
    return task;
}

static st_accel_array region_of(st_accel_array whole, const st_layout *layout) {
    whole.offset += layout->first;
    return layout->axes > ST_TENSOR_AXES ? whole : with_layout(whole, layout->axes, layout->shape, layout->strides);
}

static st_accel_array part_of(st_task *task, st_accel_array part, const st_layout *layout) {
    return task->status == ST_OK ? st_task_reshape(task, part, layout->axes, layout->shape) : part;
}

/* Shortens axes of a layout to 1, the shortest first, until no two positions meet. Returns the number of such pieces. */
static int64_t cut_overlap(st_layout *layout) {
    int64_t pieces = 1;
    while (st_layout_may_overlap(layout)) {
        int32_t shortest = -1;
        for (int32_t axis = 0; axis < layout->axes; axis++)
            if (layout->shape[axis] > 1 && (shortest < 0 || layout->shape[axis] <= layout->shape[shortest])) shortest = axis;
        pieces *= layout->shape[shortest];
        layout->shape[shortest] = 1;
    }
    return pieces;
}

int st_device_region_add(st_tape *tape, const st_region *region, const st_ndarray *part, const st_ndarray *whole, int add) {
    const st_ndarray *const arrays[] = {part, whole};
    st_layout summed = region->layout; /* a map sums the axes of a broadcast by itself */
    for (int32_t axis = 0; axis < summed.axes; axis++)
        if (summed.strides[axis] == 0 && summed.shape[axis] > 1) summed.shape[axis] = 1;
    st_layout piece = summed;
    const int64_t pieces = st_strided_count(part) > 0 ? cut_overlap(&piece) : 0;
    const int covers = pieces == 1 && st_layout_count(&piece) == st_strided_count(whole);

    st_task task = open_region(tape, region, arrays);
    if (pieces > MOST_PIECES) task.status = ST_E_UNSUPPORTED;
    const st_accel_array from = part_of(&task, st_task_read(&task, part), &region->layout), all = st_task_write(&task, whole, add);
    /* 16-bit floats would be rounded after each piece. */
    const int widens = pieces > 1 && (whole->dtype == ST_F16 || whole->dtype == ST_BF16);
    const st_accel_array sums = widens ? st_task_scratch(&task, ST_F32, whole->axes, whole->shape) : all;
    if (!add && !covers) st_task_fill(&task, 0, &sums);
    if (add && widens) copy_or_add(&task, &all, &sums, 0);
    for (int64_t i = 0; i < pieces && task.status == ST_OK; i++) {
        st_accel_array source = from, target = region_of(sums, &summed);
        int64_t rest = i;
        for (int32_t axis = 0; axis < summed.axes; axis++) {
            if (piece.shape[axis] == summed.shape[axis]) continue;
            source = st_narrow_axis(source, axis, rest % summed.shape[axis], 1, 1);
            target = st_narrow_axis(target, axis, rest % summed.shape[axis], 1, 1);
            rest /= summed.shape[axis];
        }
        st_task_map(&task, "a", ST_OPERANDS(&source), &target, add || !covers);
    }
    if (widens) copy_or_add(&task, &sums, &all, 0);
    return finish(&task, tape, "view", 2, arrays, add);
}

int st_device_region_take(st_tape *tape, const st_region *region, const st_ndarray *whole, const st_ndarray *part, int add) {
    const st_ndarray *const arrays[] = {whole, part};
    if (st_strided_count(part) == 0) return 1;
    st_task task = open_region(tape, region, arrays);
    const st_accel_array from = region_of(st_task_read(&task, whole), &region->layout);
    const st_accel_array to = part_of(&task, st_task_write(&task, part, add), &region->layout);
    copy_or_add(&task, &from, &to, add);
    return finish(&task, tape, "view", 2, arrays, add);
}

int st_device_region_clear(st_tape *tape, const st_region *region, const st_ndarray *whole) {
    const st_ndarray *const arrays[] = {whole, whole};
    st_task task = open_region(tape, region, arrays);
    const st_accel_array to = region_of(st_task_write(&task, whole, 1), &region->layout);
    st_task_fill(&task, 0, &to);
    return finish(&task, tape, "view", 2, arrays, 1);
}
