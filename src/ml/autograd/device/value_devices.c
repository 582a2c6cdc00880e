/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* value_devices.c - the public calls of spiraltorch/value_devices.h. */
#include "spiraltorch/value_devices.h"

#include <string.h>

#include "autograd/device/task.h"
#include "autograd/parameters.h"
#include "autograd/primitive_support.h"
#include "base/fp_env.h"
#include "base/struct_size.h"

static int is_cpu(const char *name) { return name != NULL && (strcmp(name, "cpu") == 0 || strcmp(name, "cpu:0") == 0); }

/* Sets *device to NULL for the CPU. */
static st_status find_device(st_context *context, const char *name, st_accelerator **device) {
    *device = NULL;
    if (name == NULL) return st_fail(ST_E_ARGUMENT, "device is NULL; give a name such as \"cpu\" or \"wgpu:0\"");
    if (is_cpu(name)) return ST_OK;
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "device: a GPU needs a context; pass one instead of NULL");
    return st_accel_open(context, name, device);
}

static st_status device_of_tape(const st_tape *tape, const char *name, st_accelerator **device) {
    *device = NULL;
    if (tape == NULL) return st_fail(ST_E_ARGUMENT, "tape is NULL; create one with st_tape_create");
    if (!is_cpu(name) && st_check_fork(tape) != ST_OK) return ST_E_DEVICE;
    const st_status status = find_device(tape->graph->devices, name, device);
    if (status != ST_OK || *device == NULL) return status;
    tape->graph->gpu_forks = 1 + tape->graph->forks;
    return tape->options.rewrite != NULL ? st_fail(ST_E_UNSUPPORTED, ST_REWRITE_ON_DEVICE) : ST_OK;
}

/* ---- values ---- */

const char *st_value_device(const st_value *value) { return st_device_name(value != NULL ? value->device : NULL); }

st_value *st_value_to(st_value *x, const char *name) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    st_accelerator *device;
    if (!st_inputs_placed("to", 1, 1, &x, &tape, &result)) return result;
    const st_status status = device_of_tape(tape, name, &device);
    return status == ST_OK ? st_value_move(x, device) : st_tape_adopt_error(tape, "to", status);
}

st_value *st_tape_space_on(st_tape *tape, const char *name, st_dtype dtype, int32_t axes, const int64_t *shape) {
    ST_PLAIN_FLOATS;
    st_accelerator *device;
    const st_status status = device_of_tape(tape, name, &device);
    if (status != ST_OK) return tape != NULL ? st_tape_adopt_error(tape, "space", status) : NULL;
    return st_space_on(device, tape, dtype, axes, shape);
}

st_status st_value_upload(st_value *value) {
    ST_PLAIN_FLOATS;
    if (value == NULL || st_is_error_value(value)) return st_fail(ST_E_ARGUMENT, "value is NULL, or the result of a failed operation");
    if (value->device == NULL) return ST_OK;
    st_task task = st_task_open(value->tensor.resources, value->device);
    task.takes_complex = value->tensor.dtype == ST_C64;
    st_task_input(&task, value);
    return st_task_close(&task);
}

/* ---- models ---- */

st_status st_model_to(st_model *model, const char *name) {
    ST_PLAIN_FLOATS;
    st_accelerator *device;
    if (model == NULL) return st_fail(ST_E_ARGUMENT, "model is NULL; create one with st_model_create");
    st_status status = find_device(st_context_of(model->resources), name, &device);
    for (size_t i = 0; i < model->count && status == ST_OK; i++) {
        const st_value *parameter = &model->parameters[i]->value;
        if (parameter->device == device) continue;
        status = st_mirror_remove(&model->resources->host, parameter->tensor.elements);
        if (status == ST_OK) status = st_mirror_remove(&model->resources->host, parameter->gradient.elements);
    }
    if (status != ST_OK) return status;
    for (size_t i = 0; i < model->count; i++) {
        st_value *parameter = &model->parameters[i]->value;
        if (parameter->device != device) st_gradient_make_whole(parameter);
        parameter->device = device;
    }
    model->device = device;
    return ST_OK;
}

/* ---- devices ---- */

void st_tape_use_devices_of(st_tape *tape, st_context *context) {
    if (tape != NULL) tape->graph->devices = context;
}

st_status st_tape_finish(st_tape *tape, const char *name) {
    ST_PLAIN_FLOATS;
    st_accelerator *device;
    const st_status status = device_of_tape(tape, name, &device);
    return device != NULL && status == ST_OK ? st_accel_finish(device) : status;
}

st_status st_recording_begin(st_tape *tape, const char *name, st_recording **recording) {
    ST_PLAIN_FLOATS;
    st_accelerator *device;
    if (recording == NULL) return st_fail(ST_E_ARGUMENT, "recording is NULL; give the address of a pointer");
    *recording = NULL;
    const st_status status = device_of_tape(tape, name, &device);
    if (status != ST_OK) return status;
    return device != NULL ? st_accel_record(device, recording) : st_fail(ST_E_ARGUMENT, "device: only a GPU's work can be recorded");
}

st_status st_tape_trim(st_tape *tape, const char *name) {
    ST_PLAIN_FLOATS;
    st_accelerator *device;
    const st_status status = device_of_tape(tape, name, &device);
    if (status != ST_OK) return status;
    if (device != NULL) return st_accel_trim(device);
    st_tape_trim_arena(tape);
    return ST_OK;
}

st_status st_tape_counts(st_tape *tape, const char *name, st_device_counts *counts) {
    st_accelerator *device;
    st_accel_counts own = {0};
    if (ST_CHECK_SIZE(st_device_counts, counts, "counts") != ST_OK) return ST_E_ARGUMENT;
    const st_status status = device_of_tape(tape, name, &device);
    if (status != ST_OK) return status;
    if (device != NULL) st_accel_count(device, &own);
    *counts = (st_device_counts){.struct_size = sizeof *counts,
                                 .dispatches = own.dispatches,
                                 .submissions = own.submissions,
                                 .waits = own.waits,
                                 .kernels = own.kernels,
                                 .buffers = own.buffers,
                                 .uploaded_bytes = own.uploaded,
                                 .downloaded_bytes = own.downloaded,
                                 .used_bytes = own.used_bytes,
                                 .peak_bytes = own.peak_bytes,
                                 .reserved_bytes = own.reserved_bytes,
                                 .fallbacks = tape->graph->fallbacks};
    return ST_OK;
}

void st_tape_on_fallback(st_tape *tape, st_status (*notify)(void *user, const char *operation), void *user) {
    if (tape == NULL) return;
    tape->graph->fallback_user = user;
    tape->graph->on_fallback = notify;
}
