/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* accel_cache_tokens.c - plans kernels/tensor/cache_tokens.wgsl. */
#include "primitives/gpu/accel_job.h"

enum { THREADS = 64, ROTATION_SLOT = 3, LENGTH_SLOT = 4 };

static st_status plan(st_accel_job *job) {
    const st_accel_group groups[4] = {{ST_JOB_AXES, -1}};
    const int64_t count = st_job_count(job, ST_JOB_AXES);
    job->variant.threads = THREADS;
    return st_job_dispatch(job, groups, count, THREADS, (double)count * 3 * ST_ACCESS_WORK);
}

/* Splits the columns of a matrix into (key heads, heads of a group, width). */
static st_accel_array by_groups(st_accel_array x, int64_t key_heads, int64_t width) {
    const int64_t group = x.shape[1] / (key_heads * width), stride = x.strides[1];
    return (st_accel_array){.buffer = x.buffer,
                            .offset = x.offset,
                            .dtype = x.dtype,
                            .axes = 4,
                            .shape = {x.shape[0], key_heads, group, width},
                            .strides = {x.strides[0], group * width * stride, width * stride, stride}};
}

st_status st_accel_cache_tokens(st_accelerator *device, const st_accel_cache_call *call) {
    const int64_t tokens = call->query.shape[0], key_heads = call->cache.shape[0];
    const int64_t capacity = call->cache.shape[2], width = call->cache.shape[3];
    const st_accel_array inputs[] = {by_groups(call->query, key_heads, width), by_groups(call->key, key_heads, width),
                                     by_groups(call->value, key_heads, width)};
    st_accel_array out = by_groups(call->out, key_heads, width), cache = inputs[1], rotation = call->rotation, length = call->length;
    st_accel_job job;
    st_job_begin(&job, device, ST_ACCEL_KERNEL_CACHE_TOKENS, rotation.buffer != NULL, ST_F32, plan);
    for (int i = 0; i < 3; i++) st_job_read(&job, i, &inputs[i], 0);
    if (rotation.buffer != NULL) {
        rotation.axes = 4;
        rotation.shape[1] = rotation.shape[2] = rotation.shape[3] = 1;
        st_job_read(&job, ROTATION_SLOT, &rotation, 0);
        job.slots[ROTATION_SLOT].reach[rotation.strides[1] > 0] = (width - 1) * rotation.strides[1];
    }
    length.shape[0] = length.axes = 1;
    st_job_read(&job, LENGTH_SLOT, &length, 0);

    /* The slot has the keys of the first tokens. The kernel moves on from there. */
    cache.buffer = call->cache.buffer;
    cache.offset = call->cache.offset;
    cache.strides[0] = width;
    cache.strides[1] = 2 * capacity * width;
    cache.strides[3] = 1;
    st_job_write(&job, ST_SLOT_SECOND, &cache);
    job.slots[ST_SLOT_SECOND].reach[1] = (2 * capacity - tokens) * width;
    st_job_write(&job, ST_SLOT_OUT, &out);

    const int64_t args[] = {width, out.shape[2], tokens, capacity, call->query.strides[1], call->key.strides[1], rotation.strides[1]};
    for (size_t i = 0; i < sizeof args / sizeof args[0]; i++) job.args[i] = (uint32_t)args[i];
    job.whole = ST_LAST_AXIS | ST_LAST_AXIS >> 1;
    return st_job_run(&job);
}
