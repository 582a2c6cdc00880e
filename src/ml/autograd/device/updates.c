/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* updates.c - optimizer steps, and sums over gradients, on a device. See placement.h. */
#include <math.h>

#include "autograd/device/task.h"
#include "autograd/primitive_support.h"

static st_accel_update_call update_of(const st_optimiser_options *o, int64_t steps) {
    const int is_decoupled = o->kind == ST_OPTIMISER_ADAMW;
    const double pull = is_decoupled ? 0 : o->weight_decay;
    if (o->kind == ST_OPTIMISER_PLAIN) return (st_accel_update_call){.kind = ST_ACCEL_SGD, .numbers = {o->rate, pull}};
    if (o->kind == ST_OPTIMISER_MOMENTUM)
        return (st_accel_update_call){.kind = ST_ACCEL_MOMENTUM, .numbers = {o->rate, pull, o->momentum, o->nesterov != 0, steps == 1}};
    if (o->kind == ST_OPTIMISER_ADADELTA)
        return (st_accel_update_call){.kind = ST_ACCEL_ADADELTA, .numbers = {o->rate, pull, o->memory, o->epsilon, 1 - o->memory}};
    return (st_accel_update_call){.kind = ST_ACCEL_ADAM,
                                  .numbers = {o->rate / (1 - pow(o->momentum, (double)steps)), pull, o->momentum, o->memory, o->epsilon,
                                              1 / sqrt(1 - pow(o->memory, (double)steps)), is_decoupled ? 1 - o->rate * o->weight_decay : 1,
                                              1 - o->momentum, 1 - o->memory}};
}

st_status st_device_update(st_value *parameter, const st_optimiser_options *options, int64_t steps, int32_t count,
                           const st_ndarray *state) {
    st_accel_spoil_recording("it takes an optimizer step; do that after the call");
    if (options->kind == ST_OPTIMISER_SPARSE_ADAM) return ST_E_UNSUPPORTED;
    st_task task = st_task_open(parameter->tensor.resources, parameter->device);
    st_accel_update_call call = update_of(options, steps);
    st_accel_array states[2];
    st_ndarray array;
    st_strided_of(parameter, &array);
    const st_accel_array gradient = st_task_dy(&task, parameter), weights = st_task_write(&task, &array, 1);
    call.weights = &weights;
    call.gradient = &gradient;
    for (int32_t i = 0; i < count; i++) {
        states[i] = st_task_write(&task, &state[i], steps > 1);
        if (steps == 1) st_task_fill(&task, 0, &states[i]); /* instead of uploading zeros */
        call.state[i] = &states[i];
    }
    ST_TASK_RUN(&task, st_accel_update, &call);
    return st_task_close(&task);
}

st_status st_device_scale_gradient(st_value *leaf, double factor) {
    st_task task = st_task_open(leaf->tensor.resources, leaf->device);
    st_ndarray array;
    st_block_like(leaf, leaf->gradient.elements, &array);
    const st_accel_array gradient = st_task_write(&task, &array, 1), by = st_accel_real(factor);
    st_task_map(&task, "a * b", ST_OPERANDS(&gradient, &by), &gradient, 0);
    return st_task_close(&task);
}

/* ---- sums over gradients ---- */

st_status st_gradient_sum_finish(st_gradient_sum *sum) {
    float norm = 0;
    if (sum->buffer == NULL) return sum->status;
    if (sum->status == ST_OK) sum->status = st_accel_download(sum->device, sum->buffer, ST_F32, 0, 1, &norm);
    st_accel_give(sum->device, sum->buffer);
    sum->buffer = NULL;
    sum->total += (double)norm * (double)norm;
    return sum->status;
}

int st_gradient_sum_add(st_gradient_sum *sum, const st_value *leaf) {
    if (leaf->device == NULL) return 0;
    if (leaf->gradient_state == ST_NO_GRADIENT || sum->status != ST_OK) return 1;
    if (leaf->tensor.dtype != ST_F32) return (sum->status = st_mirror_fetch(leaf->gradient.elements)) != ST_OK;
    if (leaf->device != sum->device) st_gradient_sum_finish(sum);
    st_task task = st_task_open(leaf->tensor.resources, sum->device = leaf->device);
    const int is_first = sum->buffer == NULL;
    task.status = sum->status;
    if (is_first) ST_TASK_RUN(&task, st_accel_take, ST_F32, 1, 0, &sum->buffer);
    const st_accel_array gradient = st_task_dy(&task, leaf), norm = st_accel_contiguous(sum->buffer, ST_F32, 0, NULL);
    st_task_norm(&task, sum->formula, ST_OPERANDS(&gradient), &norm, !is_first);
    sum->status = st_task_close(&task);
    return 1;
}
