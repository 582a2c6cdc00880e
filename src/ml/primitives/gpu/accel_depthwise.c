/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* accel_depthwise.c - plans depthwise convolutions for kernels/tensor/depthwise.wgsl. The job's axes are those before the planes. */
#include <stdlib.h>

#include "primitives/gpu/accel_job.h"

enum { THREADS = 256, MAX_STEP = 1 << 20 /* of stride and padding, so that positions fit in 32 bits */ };

/* The most multiply-adds in one dispatch of several planes. Each reads memory twice. */
static const double MAX_WORK = 1e9;

static int64_t rows_of(const st_accel_array *x) { return x->shape[x->axes - 2]; }
static int64_t columns_of(const st_accel_array *x) { return x->shape[x->axes - 1]; }

static int fits(const st_accelerator *device, const st_accel_array *x) {
    const int64_t span = rows_of(x) * llabs(x->strides[x->axes - 2]) + columns_of(x) * llabs(x->strides[x->axes - 1]);
    return rows_of(x) * columns_of(x) > 0 && (uint64_t)span * sizeof(float) + ST_BINDING_ALIGNMENT <= device->binding_bytes;
}

int st_accel_takes_depthwise(const st_accelerator *device, const st_accel_depthwise_call *call) {
    return fits(device, call->source) && fits(device, call->weight) && fits(device, call->out) && call->stride <= MAX_STEP &&
           call->padding <= MAX_STEP && rows_of(call->weight) * columns_of(call->weight) <= ST_LONGEST_LOOP;
}

static st_status plan_depthwise(st_accel_job *job) {
    const st_accel_group groups[4] = {{ST_JOB_AXES, ST_SLOT_OUT}};
    const int64_t planes = st_job_count(job, ST_JOB_AXES), count = planes * job->args[0] * job->args[1];
    const double work = (double)count * job->args[4] * job->args[5];
    if (planes > 1 && work > MAX_WORK) return st_job_halve(job, ST_JOB_AXES);
    job->variant.threads = THREADS;
    return st_job_dispatch(job, groups, count, THREADS, work + (double)count * ST_ACCESS_WORK);
}

static void bind_planes(st_accel_job *job, int slot, const st_accel_array *array) {
    st_accel_array planes = *array;
    planes.axes -= 2;
    if (slot == ST_SLOT_OUT)
        st_job_write(job, slot, &planes);
    else
        st_job_read(job, slot, &planes, 0);
    for (int32_t axis = planes.axes; axis < array->axes; axis++) {
        const int64_t length = (array->shape[axis] - 1) * array->strides[axis];
        job->slots[slot].reach[length > 0] += length;
    }
}

st_status st_accel_depthwise(st_accelerator *device, const st_accel_depthwise_call *call) {
    const st_accel_array *source = call->source, *weight = call->weight;
    const int64_t args[] = {rows_of(call->out),
                            columns_of(call->out),
                            rows_of(source),
                            columns_of(source),
                            rows_of(weight),
                            columns_of(weight),
                            call->stride,
                            call->padding,
                            source->strides[source->axes - 2],
                            source->strides[source->axes - 1],
                            weight->strides[weight->axes - 2],
                            weight->strides[weight->axes - 1]};
    st_accel_job job;
    st_job_begin(&job, device, ST_ACCEL_KERNEL_DEPTHWISE, call->is_transposed != 0, ST_F32, plan_depthwise);
    bind_planes(&job, 0, source);
    bind_planes(&job, 1, weight);
    if (call->bias != NULL) bind_planes(&job, 2, call->bias);
    bind_planes(&job, ST_SLOT_OUT, call->out);
    job.flags = call->add ? ST_JOB_ADD : 0;
    for (size_t i = 0; i < sizeof args / sizeof args[0]; i++) job.args[i] = (uint32_t)args[i];
    return st_job_run(&job);
}
