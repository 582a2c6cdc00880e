/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* task.c - see task.h. */
#include "autograd/device/task.h"

#include <string.h>

#include "autograd/primitive_support.h"
#include "autograd/value_layout.h"

static void fail_unsupported(st_task *task, const char *reason) {
    if (task->status == ST_OK) task->status = st_fail(ST_E_UNSUPPORTED, "%s", reason);
}

st_status st_task_close(st_task *task) {
    while (task->buffer_count > 0) st_accel_give(task->device, task->buffers[--task->buffer_count]);
    for (int32_t i = task->output_count - 1; i >= 0 && task->status != ST_OK; i--)
        st_mirror_set(task->outputs[i].block, task->outputs[i].state & ST_ON_HOST ? ST_ON_HOST : ST_ON_DEVICE);
    return task->status;
}

int st_task_finish(st_task *task, st_tape *tape, const char *name) {
    const st_status status = st_task_close(task);
    if (status != ST_OK && status != ST_E_UNSUPPORTED) st_tape_adopt_error(tape, name, status);
    return status != ST_E_UNSUPPORTED;
}

/* ---- arrays ---- */

static st_accel_array layout_of(const st_ndarray *array) {
    st_accel_array made = {.dtype = array->dtype, .axes = array->axes};
    memcpy(made.shape, array->shape, (size_t)array->axes * sizeof *made.shape);
    memcpy(made.strides, array->strides, (size_t)array->axes * sizeof *made.strides);
    return made;
}

/* Whether the task can go on with one more buffer of a dtype. */
static int has_room(st_task *task, st_dtype dtype) {
    const int is_pairs = dtype == ST_C64 && task->takes_complex;
    if (st_accel_size(dtype) == 0 && !is_pairs) fail_unsupported(task, "the device has no kernel for f64 or complex operands");
    if (task->buffer_count == ST_TASK_BUFFERS) fail_unsupported(task, "too many temporary buffers");
    return task->status == ST_OK;
}

/* Stores the status of getting a buffer. */
static void note_allocation(st_task *task, st_status status) {
    task->status = status == ST_E_MEMORY && task->takes_complex ? ST_E_UNSUPPORTED : status;
}

static st_accel_buffer *take(st_task *task, st_dtype dtype, int64_t count, int for_upload) {
    if (!has_room(task, dtype)) return NULL;
    const int64_t numbers = count * st_parts_per_element(dtype);
    note_allocation(task, st_accel_take(task->device, st_real_dtype(dtype), numbers, for_upload, &task->buffers[task->buffer_count]));
    return task->status == ST_OK ? task->buffers[task->buffer_count++] : NULL;
}

st_accel_array st_task_scratch(st_task *task, st_dtype dtype, int32_t axes, const int64_t *shape) {
    int64_t count = 0;
    if (task->status == ST_OK && st_shape_check("scratch", axes, shape, sizeof(int64_t), &count) != ST_OK) task->status = ST_E_MEMORY;
    return st_accel_contiguous(take(task, dtype, count, 0), dtype, axes, shape);
}

/* Uploads all elements between the lowest and the highest of the array, which keeps its strides. */
static st_accel_array upload(st_task *task, const st_ndarray *array) {
    st_accel_array made = layout_of(array);
    int64_t count = st_strided_count(array) > 0;
    for (int32_t axis = 0; axis < array->axes && count > 0; axis++) {
        const int64_t reach = (array->shape[axis] - 1) * array->strides[axis];
        count += reach < 0 ? -reach : reach;
        made.offset += reach < 0 ? -reach : 0;
    }
    made.buffer = take(task, array->dtype, count, 1);
    if (count > 0)
        ST_TASK_RUN(task, st_accel_upload, made.buffer, st_real_dtype(made.dtype), 0, count * st_parts_per_element(made.dtype),
                    array->data - made.offset * st_tensor_dtype_size(made.dtype));
    return made;
}

static st_accel_array acquire(st_task *task, const st_ndarray *array, int access) {
    st_accel_array made = layout_of(array);
    st_accel_buffer *replaced = NULL;
    if (array->device != task->device && task->status == ST_OK) task->status = st_fail(ST_E_DEVICE, "the operands are on two devices");
    if (!has_room(task, array->dtype)) return made;
    made.offset = (array->data - (char *)array->block) / st_tensor_dtype_size(array->dtype);
    note_allocation(task, st_mirror_acquire(task->host, array, access, &made.buffer, &replaced));
    if (replaced != NULL) task->buffers[task->buffer_count++] = replaced;
    return made;
}

st_accel_array st_task_read(st_task *task, const st_ndarray *array) {
    return array->device == NULL || st_strided_count(array) == 0 ? upload(task, array) : acquire(task, array, ST_KEEP);
}

st_accel_array st_task_operand(st_task *task, const st_ndarray *array) {
    if (st_strided_count(array) != 1 || !st_is_on_host(array) || st_is_complex_dtype(array->dtype) || array->dtype == ST_U64)
        return st_task_read(task, array);
    if (array->dtype == ST_I64) return st_accel_integer(*(const int64_t *)(const void *)array->data);
    const double number = st_load_number(array->dtype, array->data);
    return st_has_gradient(array->dtype) ? st_accel_real(number) : st_accel_integer((int64_t)number);
}

st_accel_array st_task_write(st_task *task, const st_ndarray *array, int reads) {
    if (st_strided_count(array) == 0) return upload(task, array);
    if (task->output_count == ST_TASK_OUTPUTS) fail_unsupported(task, "too many outputs");
    const st_accel_array made = acquire(task, array, reads || !st_fills_block(array) ? ST_KEEP : ST_OVERWRITE);
    if (task->status != ST_OK) return made;
    task->outputs[task->output_count].block = array->block;
    task->outputs[task->output_count++].state = st_mirror_state(array->block);
    st_mirror_set(array->block, ST_ON_DEVICE);
    return made;
}

st_accel_array st_task_input(st_task *task, const st_value *x) {
    st_ndarray array;
    st_strided_of(x, &array);
    return st_task_read(task, &array);
}

st_accel_array st_task_optional(st_task *task, const st_value *x, double otherwise) {
    return x != NULL ? st_task_input(task, x) : st_accel_real(otherwise);
}

st_accel_array st_task_result(st_task *task, st_value *y) {
    st_ndarray array;
    st_strided_of(y, &array);
    return st_task_write(task, &array, 0);
}

st_accel_array st_task_dy(st_task *task, const st_value *y) {
    st_ndarray array;
    st_block_like(y, y->gradient.elements, &array);
    return st_task_read(task, &array);
}

int st_task_gradient(st_task *task, st_value *y, int32_t input, st_accel_array *gradient, int *add) {
    st_ndarray array;
    if (task->status != ST_OK || !st_gradient_array(y, input, &array, add)) return 0;
    *gradient = st_task_write(task, &array, *add);
    return task->status == ST_OK;
}

/* ---- saved arrays: `kept` has ST_TASK_SAVED of them ---- */

st_accel_array st_task_save(st_task *task, st_value *y, int32_t slot, st_dtype dtype, int32_t axes, const int64_t *shape) {
    const st_accel_array array = st_task_scratch(task, dtype, axes, shape);
    if (task->status != ST_OK || !y->wants_gradient) return array;
    if (y->kept == NULL && (y->kept = st_tape_try_alloc(y->tape, ST_TASK_SAVED * sizeof array)) != NULL)
        memset(y->kept, 0, ST_TASK_SAVED * sizeof array);
    if (y->kept == NULL) {
        task->status = st_fail(ST_E_MEMORY, "no memory to save arrays for the backward pass");
        return array;
    }
    task->buffer_count--;
    return ((st_accel_array *)y->kept)[slot] = array;
}

st_accel_array st_saved_array(const st_value *y, int32_t slot) { return ((const st_accel_array *)y->kept)[slot]; }

void st_device_release(st_value *value) {
    for (int32_t slot = 0; value->kept != NULL && slot < ST_TASK_SAVED; slot++)
        st_accel_give(value->device, st_saved_array(value, slot).buffer);
}

/* ---- layouts ---- */

st_accel_array st_task_unsqueeze(st_task *task, st_accel_array array, int32_t behind) {
    if (array.axes < behind || (array.axes == 0 && array.buffer == NULL)) return array; /* broadcasting adds the axis */
    if (array.axes == ST_TENSOR_AXES) return fail_unsupported(task, "too many axes"), array;
    const int32_t at = array.axes++ - behind;
    memmove(array.shape + at + 1, array.shape + at, (size_t)behind * sizeof *array.shape);
    memmove(array.strides + at + 1, array.strides + at, (size_t)behind * sizeof *array.strides);
    array.shape[at] = 1;
    array.strides[at] = 0;
    return array;
}

/* Gives `to` the strides of `from`, if their shapes differ only in axes of size 1. */
static int copy_strides(const st_accel_array *from, st_accel_array *to) {
    int32_t own = 0;
    for (int32_t axis = 0; axis < to->axes; axis++) {
        if (to->shape[axis] == 1) continue;
        while (own < from->axes && from->shape[own] == 1) own++;
        if (own == from->axes || from->shape[own] != to->shape[axis]) return 0;
        to->strides[axis] = from->strides[own++];
    }
    return 1;
}

st_accel_array st_task_reshape(st_task *task, st_accel_array array, int32_t axes, const int64_t *shape) {
    st_accel_array made = st_accel_contiguous(array.buffer, array.dtype, axes, shape);
    made.offset = array.offset;
    if (array.buffer == NULL) return array; /* a number, or the task has failed */
    if (st_is_dense(array.axes, array.shape, array.strides) || copy_strides(&array, &made)) return made;
    const st_accel_array copy = st_task_scratch(task, array.dtype, array.axes, array.shape);
    ST_TASK_RUN(task, st_accel_copy, &array, &copy);
    return st_accel_contiguous(copy.buffer, array.dtype, axes, shape);
}

st_accel_array st_swap_axes(st_accel_array array, int32_t first, int32_t second) {
    st_accel_array swapped = array;
    swapped.shape[first] = array.shape[second];
    swapped.shape[second] = array.shape[first];
    swapped.strides[first] = array.strides[second];
    swapped.strides[second] = array.strides[first];
    return swapped;
}

st_accel_array st_narrow_axis(st_accel_array array, int32_t axis, int64_t first, int64_t count, int64_t step) {
    array.offset += first * array.strides[axis];
    array.shape[axis] = count;
    array.strides[axis] *= step;
    return array;
}

/* ---- steps ---- */

void st_task_map(st_task *task, const char *formula, const st_accel_array *const *operands, const st_accel_array *out, int add) {
    st_accel_map_call call = {.formula = formula, .type = ST_F32, .out = out, .add = add};
    memcpy(call.operands, operands, sizeof call.operands);
    ST_TASK_RUN(task, st_accel_map, &call);
}

static void reduce(st_task *task, st_accel_reduce_call call, const st_accel_array *const *operands) {
    call.type = ST_F32;
    memcpy(call.operands, operands, sizeof call.operands);
    ST_TASK_RUN(task, st_accel_reduce, &call);
}

void st_task_mean(st_task *task, const char *formula, const st_accel_array *const *operands, double divisor, const st_accel_array *out) {
    reduce(task, (st_accel_reduce_call){.kind = ST_REDUCE_MEAN, .formula = formula, .out = out, .divisor = divisor}, operands);
}

void st_task_norm(st_task *task, const char *formula, const st_accel_array *const *operands, const st_accel_array *out, int add) {
    reduce(task, (st_accel_reduce_call){.kind = ST_ACCEL_NORM, .formula = formula, .out = out, .add = add}, operands);
}

void st_task_copy(st_task *task, const st_accel_array *from, const st_accel_array *to, int add) {
    if (add)
        st_task_map(task, "a", ST_OPERANDS(from), to, 1);
    else
        ST_TASK_RUN(task, st_accel_copy, from, to);
}

void st_task_fill(st_task *task, double number, const st_accel_array *out) {
    const st_accel_array from = st_accel_real(number);
    ST_TASK_RUN(task, st_accel_copy, &from, out);
}

/* ---- fused operations ---- */

int st_run_on_device(const st_device_kernel *kernel, st_value *y, int32_t count, st_value *const *x) {
    st_task task = st_task_open(y->tape->resources, y->device);
    for (int32_t i = 0; i < count; i++)
        if (x[i] != NULL && x[i]->device == NULL && x[i]->wants_gradient) fail_unsupported(&task, "a gradient belongs on the CPU");
    if (task.status == ST_OK) kernel->forward(&task, y, x);
    if (st_task_finish(&task, y->tape, kernel->operation.name)) {
        if (y->wants_gradient) y->operation = &kernel->operation;
        return 1;
    }
    st_device_release(y);
    st_tape_free(y->tape, y->kept);
    y->kept = NULL;
    return !st_fall_back(y->tape, kernel->operation.name, count, x, 1);
}

void st_device_back(st_value *value) {
    const st_device_kernel *kernel = (const st_device_kernel *)(const void *)value->operation;
    st_task task = st_task_open(value->tape->resources, value->device);
    kernel->back(&task, value);
    if (st_task_close(&task) != ST_OK) st_tape_adopt_error(value->tape, kernel->operation.name, task.status);
}
