/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* accel_indexing.c - plans gathers and scatters for the kernels of those names. */
#include "primitives/cursor.h"
#include "primitives/gpu/accel_job.h"

enum { SCATTER_THREADS = 64, FULL_DEVICE = 1 << 15 /* threads */, MOST_OWNERS = 1024 };

/* Sets up a job whose slot `slot` is already the frame. */
static void read_indices(st_accel_job *job, const st_accel_indexed *indexed, int slot) {
    st_accel_slot *frame = &job->slots[slot];
    frame->is_windowed = 1;
    job->checks_for = ST_FAULT_INDEX;
    job->args[3] = (uint32_t)indexed->wraps;
    for (int i = 0; i < ST_ACCEL_INDICES; i++) {
        job->args[i] = 1;
        if (i >= indexed->count) continue;
        const int64_t size = indexed->axes[i].size, length = (size > 0 ? size - 1 : 0) * indexed->axes[i].stride;
        if (size > INT32_MAX) job->status = st_fail(ST_E_UNSUPPORTED, "GPU kernels take fewer than 2^31 elements");
        st_accel_array index = *indexed->axes[i].index;
        if (index.buffer == NULL && index.axes == 0)
            index = (st_accel_array){.offset = index.offset, .dtype = ST_I64, .axes = 1, .shape = {1}};
        st_job_read(job, 1 + i, &index, 0); /* a number is read as a ramp, which is not converted to the compute type */
        job->args[i] = (uint32_t)size;
        job->args[4 + i] = (uint32_t)indexed->axes[i].stride;
        frame->reach[length > 0] += length;
    }
}

static st_dtype type_for(st_dtype dtype) { return st_compute_type(dtype) == ST_U8 ? ST_I64 : st_compute_type(dtype); }

st_status st_accel_gather(st_accelerator *device, const st_accel_indexed *indexed, const st_accel_array *out) {
    st_accel_job job;
    st_job_begin(&job, device, ST_ACCEL_KERNEL_GATHER, 0, type_for(indexed->frame.dtype), st_plan_elements);
    st_job_read(&job, 0, &indexed->frame, 0);
    read_indices(&job, indexed, 0);
    st_job_write(&job, ST_SLOT_OUT, out);
    return st_job_run(&job);
}

static st_status plan_scatter(st_accel_job *job) {
    uint32_t serial = 0;
    for (int axis = 0; axis < ST_TENSOR_AXES; axis++) serial |= (uint32_t)(job->slots[ST_SLOT_OUT].strides[axis] == 0) << axis;
    const st_accel_group groups[4] = {{ST_JOB_AXES & ~serial, ST_SLOT_OUT}, {serial, -1}};
    const int64_t lines = st_job_count(job, groups[0].axes), length = st_job_count(job, serial);
    /* Every owner reads all indices, which pays only where threads are plentiful. */
    const int64_t owners = job->device->info.software ? 1 : st_power_of_two_above(st_least(FULL_DEVICE / lines, length / 4), MOST_OWNERS);
    st_status status = ST_OK;
    job->variant.threads = SCATTER_THREADS;
    job->args[10] = (uint32_t)owners;
    for (int64_t first = 0; first < length && status == ST_OK; first += ST_LONGEST_LOOP) {
        const int64_t end = st_least(length, first + ST_LONGEST_LOOP);
        job->args[8] = (uint32_t)first;
        job->args[9] = (uint32_t)end;
        status = st_job_dispatch(job, groups, lines * owners, SCATTER_THREADS,
                                 (double)(FULL_DEVICE + lines) * (double)(end - first) * ST_ACCESS_WORK);
    }
    return status;
}

st_status st_accel_scatter(st_accelerator *device, int32_t kind, const st_accel_indexed *indexed, const st_accel_array *source) {
    st_accel_job job;
    st_job_begin(&job, device, ST_ACCEL_KERNEL_SCATTER, kind, type_for(indexed->frame.dtype), plan_scatter);
    st_job_write(&job, ST_SLOT_OUT, &indexed->frame);
    read_indices(&job, indexed, ST_SLOT_OUT);
    st_job_read(&job, 0, source, indexed->frame.dtype);
    return st_job_run(&job);
}
