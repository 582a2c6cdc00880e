/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* placement.c - where elements are: checks of devices, host fallbacks, and copies between devices. See placement.h. */
#include "autograd/device/placement.h"

#include "autograd/device/complex_pairs.h"
#include "autograd/primitive_support.h"
#include "autograd/storage.h"

/* Integer arithmetic on up to this many elements takes the host about as long as one dispatch takes to record. */
enum { MOST_INDEX_WORK = 1 << 16 };

void *st_block_of(const st_value *x) {
    const st_storage *storage = x->storage;
    return storage != NULL ? storage->first : x->tensor.elements;
}

void st_place_array(const st_value *x, st_ndarray *array) {
    const st_storage *storage = x->storage;
    array->block = st_block_of(x);
    array->block_bytes = storage != NULL ? storage->bytes : st_bytes_of(x);
}

/* A recording must see every read of a device's elements, since they may differ in a replay. */
static int host_may_read(const void *block) { return (st_mirror_state(block) & ST_ON_HOST) && !st_accel_is_recording(); }

int st_is_on_host(const st_ndarray *array) { return array->device == NULL || st_strided_count(array) == 0 || host_may_read(array->block); }

int st_value_is_on_host(const st_value *x) { return x->device == NULL || host_may_read(st_block_of(x)); }

int st_fills_block(const st_ndarray *array) {
    return (size_t)(st_strided_count(array) * st_tensor_dtype_size(array->dtype)) == array->block_bytes && !st_strided_may_repeat(array);
}

const char *st_device_name(const st_accelerator *device) { return device != NULL ? st_accel_info(device)->id : "cpu"; }

/* ---- checks ---- */

static int refuse(st_tape *tape, const char *name, const st_accelerator *first, const st_accelerator *second) {
    st_tape_set_error(tape, name, ST_E_DEVICE, "the operands are on two devices, %s and %s; move them to one", st_device_name(first),
                      st_device_name(second));
    return 0;
}

st_status st_check_fork(const st_tape *tape) {
    const uint64_t opened = tape->graph->gpu_forks;
    if (opened == 0 || opened == 1 + tape->graph->forks) return ST_OK;
    return st_fail(ST_E_DEVICE, "a GPU cannot be used after a fork from a process that used one; spawn the process instead");
}

int st_check_devices(st_tape *tape, const char *name, int32_t count, st_value *const *inputs) {
    const st_accelerator *device = st_device_of(count, inputs);
    const int is_in_rule = st_call_of(tape)->mode.pass != NULL; /* rules create their constants on the CPU */
    if (st_check_fork(tape) != ST_OK) return st_tape_adopt_error(tape, name, ST_E_DEVICE), 0;
    for (int32_t i = 0; i < count; i++) {
        const st_value *x = inputs[i];
        if (x == NULL || x->device == device) continue;
        if (x->device != NULL || !(x->tensor.axes == 0 || !st_has_gradient(x->tensor.dtype) || is_in_rule))
            return refuse(tape, name, device, x->device);
    }
    return 1;
}

int st_check_target(st_tape *tape, const char *name, const st_value *target, int32_t count, st_value *const *inputs) {
    const st_accelerator *device = target->device == NULL ? st_device_of(count, inputs) : NULL;
    return device == NULL || refuse(tape, name, NULL, device);
}

/* ---- fallbacks ---- */

int st_count_fallback(st_tape *tape, const char *name) {
    st_graph *graph = tape->graph;
    st_accel_spoil_recording("an operation falls back to the CPU");
    const st_status status = graph->on_fallback != NULL ? graph->on_fallback(graph->fallback_user, name) : ST_OK;
    if (status == ST_OK)
        atomic_fetch_add(&graph->fallbacks, 1);
    else
        st_tape_set_error(tape, name, status, "there is no GPU kernel for these operands, and host fallbacks are not allowed");
    return status == ST_OK;
}

int st_is_index_work(int32_t count, const st_ndarray *const *arrays) {
    for (int32_t i = 0; i < count; i++) {
        const st_ndarray *array = arrays[i];
        if (array == NULL || st_strided_count(array) == 0) continue;
        const int is_number = array->device == NULL && array->axes == 0;
        if ((st_has_gradient(array->dtype) && !is_number) || st_strided_count(array) > MOST_INDEX_WORK || !st_is_on_host(array)) return 0;
    }
    return 1;
}

static int check(st_tape *tape, const char *name, st_status status) {
    if (status != ST_OK) st_tape_adopt_error(tape, name, status);
    return status == ST_OK;
}

int st_fall_back(st_tape *tape, const char *name, int32_t count, st_value *const *inputs, int makes_dense) {
    int is_counted = 0;
    for (int32_t i = 0; i < count && !is_counted; i++) {
        st_ndarray array;
        if (inputs[i] == NULL || inputs[i]->device == NULL) continue;
        st_strided_of(inputs[i], &array);
        is_counted = !st_is_index_work(1, (const st_ndarray *[]){&array});
    }
    if (is_counted && !st_count_fallback(tape, name)) return 0;
    for (int32_t i = 0; i < count; i++) {
        if (inputs[i] == NULL) continue;
        if (inputs[i]->device != NULL && !check(tape, name, st_mirror_fetch(st_block_of(inputs[i])))) return 0;
        if (makes_dense && !st_make_dense(inputs[i])) return 0;
    }
    return 1;
}

int st_arrays_fall_back(st_tape *tape, const char *name, int32_t count, const st_ndarray *const *arrays, int reads) {
    const st_ndarray *out = arrays[count - 1];
    if (out->device != NULL && !st_is_index_work(count, arrays) && !st_count_fallback(tape, name)) return 0;
    for (int32_t i = 0; i < count - 1; i++)
        if (arrays[i] != NULL && !st_is_on_host(arrays[i]) && !check(tape, name, st_mirror_fetch(arrays[i]->block))) return 0;
    return out->device == NULL || check(tape, name, st_mirror_claim(out->block, reads || !st_fills_block(out)));
}

/* ---- copies between devices ---- */

/* Downloads only the elements of `from`, straight into contiguous host memory. */
static st_status download(const st_tape *tape, const st_ndarray *from, void *to) {
    const int64_t count = st_strided_count(from) * st_parts_per_element(from->dtype);
    st_task task = st_task_open(tape->resources, from->device);
    task.takes_complex = from->dtype == ST_C64;
    st_accel_array array = st_task_read(&task, from);
    if (task.takes_complex) array = st_task_pairs(&task, array);
    if (!st_is_dense(array.axes, array.shape, array.strides)) {
        const st_accel_array copy = st_task_scratch(&task, array.dtype, array.axes, array.shape);
        ST_TASK_RUN(&task, st_accel_copy, &array, &copy);
        array = copy;
    }
    ST_TASK_RUN(&task, st_accel_download, array.buffer, array.dtype, array.offset, count, to);
    return st_task_close(&task);
}

/* Uploads contiguous host memory into a new array, without touching its block. */
static st_status upload(const st_tape *tape, const void *from, const st_ndarray *to) {
    st_accel_buffer *buffer, *replaced;
    st_status status = st_mirror_acquire(&tape->resources->host, to, ST_UPLOAD, &buffer, &replaced);
    if (status == ST_OK) status = st_accel_upload(to->device, buffer, to->dtype, 0, st_strided_count(to), from);
    if (status == ST_OK) st_mirror_set(to->block, ST_ON_DEVICE);
    return status;
}

/* Writes the host's copy of a contiguous array. */
static st_status copy_to_host(const st_tape *tape, const st_ndarray *from, const st_ndarray *to) {
    st_status status = st_is_on_host(from) || st_real_dtype(from->dtype) == ST_F64 ? ST_E_UNSUPPORTED : download(tape, from, to->data);
    if (status == ST_E_UNSUPPORTED) {
        status = from->device != NULL ? st_mirror_fetch(from->block) : ST_OK;
        if (status == ST_OK) st_strided_copy(st_tape_workers(tape), from, to);
    }
    return status;
}

/*
 * Floats are uploaded at once, so that a lack of memory is reported here. Integers and complex numbers keep their host copy, and go at
 * their first use.
 */
static st_status transfer(st_tape *tape, const st_ndarray *from, const st_ndarray *to) {
    if (to->device == NULL || !st_has_gradient(to->dtype) || st_accel_size(to->dtype) == 0) return copy_to_host(tape, from, to);
    if (st_is_on_host(from) && st_is_dense(from->axes, from->shape, from->strides)) return upload(tape, from->data, to);

    st_ndarray staged;
    st_strided_contiguous(&staged, st_tape_try_alloc(tape, to->block_bytes), to->dtype, to->axes, to->shape);
    if (staged.data == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu bytes", to->block_bytes);
    st_status status = copy_to_host(tape, from, &staged);
    if (status == ST_OK) status = upload(tape, staged.data, to);
    st_tape_free(tape, staged.data);
    return status;
}

/* The pass moves a gradient to the device of its value. */
static st_value *move_rule(st_value *y, st_value *dy, int32_t input) { return (void)y, (void)input, dy; }
static const st_operation move_operation = {.name = "to", .rule = move_rule};

st_value *st_value_move(st_value *x, st_accelerator *device) {
    st_ndarray from, to;
    if (st_is_error_value(x)) return x;
    if (x->device == device) return st_value_convert(x, x->tensor.dtype);
    st_value *result = st_record_on(device, x->tape, &move_operation, 1, &x, x->tensor.dtype, x->tensor.axes, x->tensor.shape);
    if (st_is_error_value(result)) return result;
    result->reads = ST_READS_SOME;
    st_strided_of(x, &from);
    st_strided_of(result, &to);
    if (st_count_of(x) > 0) check(x->tape, move_operation.name, transfer(x->tape, &from, &to));
    return st_result_or_error(result);
}
