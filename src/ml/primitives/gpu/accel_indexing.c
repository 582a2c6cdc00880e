/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * accel_indexing.c - plans gathers and scatters for the kernels of those names. Each thread of a scatter visits all positions that may
 * meet. If those are many, they are sorted by their targets instead, and scatter_sorted.wgsl combines them in a tree.
 */
#include <stdlib.h>

#include "primitives/cursor.h"
#include "primitives/gpu/accel_job.h"

enum { SCATTER_THREADS = 64, FULL_DEVICE = 1 << 15 /* threads */, MOST_OWNERS = 1024 };

/* The maximum numbers of positions that one thread visits, that are sorted at a time, and that a thread of scatter_sorted.wgsl combines. */
enum { MAX_SERIAL = 512, MAX_SORTED = 1 << 22, CHUNK = 32 };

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
        st_accel_array index = *indexed->axes[i].index;
        if (index.buffer == NULL && index.axes == 0)
            index = (st_accel_array){.offset = index.offset, .dtype = ST_I64, .axes = 1, .shape = {1}};
        st_job_read(job, 1 + i, &index, 0); /* a number is read as a ramp, which is not converted to the compute type */
        job->args[i] = (uint32_t)size;
        job->args[4 + i] = (uint32_t)indexed->axes[i].stride;
        frame->reach[length > 0] += length;
        /* An index may point anywhere, so these axes cannot be halved. */
        if (size > job->device->max_positions || frame->reach[1] - frame->reach[0] >= job->device->max_positions)
            job->status = st_fail(ST_E_UNSUPPORTED, "GPU kernels take indexed axes that span fewer than 2^31 elements");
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

/* The axes of sizes above 1 on which a slot has a stride. */
static uint32_t axes_of(const st_accel_job *job, int slot) {
    uint32_t axes = 0;
    for (int axis = 0; axis < ST_TENSOR_AXES; axis++)
        axes |= (uint32_t)(job->shape[axis] > 1 && job->slots[slot].strides[axis] != 0) << axis;
    return axes;
}

/* The axes along which positions of a scatter may meet. */
static uint32_t serial_axes(const st_accel_job *job) { return ST_JOB_AXES & ~axes_of(job, ST_SLOT_OUT); }

static st_status plan_scatter(st_accel_job *job) {
    const uint32_t serial = serial_axes(job);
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

/* ---- sorted scatters ---- */

/* The other axes on which the indices vary. Each of their positions has a row of keys. */
static uint32_t row_axes(const st_accel_job *job) { return (axes_of(job, 1) | axes_of(job, 2) | axes_of(job, 3)) & ~serial_axes(job); }

/* Binds a buffer that has a row of `length` elements for each position of some axes. */
static void bind_rows(st_accel_job *job, int slot, int role, const st_accel_array *rows, uint32_t axes, int64_t length) {
    job->variant.slots[slot].role = (uint8_t)role;
    job->variant.slots[slot].dtype = (uint8_t)rows->dtype;
    job->variant.slots[slot].through = 0;
    job->slots[slot] = (st_accel_slot){.buffer = rows->buffer, .reach = {0, length - 1}};
    st_job_pack(job, slot, axes);
    for (int axis = 0; axis < ST_TENSOR_AXES; axis++) job->slots[slot].strides[axis] *= length;
}

/* Makes the rows of a slot run along some more axes, in row-major order. */
static void spread_rows(st_accel_job *job, int slot, uint32_t axes) {
    const st_accel_slot rows = job->slots[slot];
    st_job_pack(job, slot, axes);
    for (int axis = 0; axis < ST_TENSOR_AXES; axis++) job->slots[slot].strides[axis] += rows.strides[axis];
    job->slots[slot].reach[1] = 0;
}

/* A key is the number of a position's target, from 1 on. Gathering from a ramp gives that, and also checks the indices. */
static st_status find_keys(const st_accel_job *scatter, const st_accel_array *keys) {
    const uint32_t rows = row_axes(scatter), serial = serial_axes(scatter);
    st_accel_job job = *scatter;
    for (int axis = 0; axis < ST_TENSOR_AXES; axis++)
        if (!((rows | serial) >> axis & 1)) job.shape[axis] = 1;
    job.planner = st_plan_elements;
    job.variant.kernel = ST_ACCEL_KERNEL_GATHER;
    job.variant.kind = 0;
    job.variant.type = ST_I64;
    bind_rows(&job, 0, ST_ROLE_RAMP, &(st_accel_array){.dtype = ST_I64}, 0, 1);
    job.slots[0].offset = 1 - scatter->slots[ST_SLOT_OUT].reach[0];
    job.args[7] = UINT32_MAX; /* all of a ramp is bound */
    bind_rows(&job, ST_SLOT_OUT, ST_ROLE_OUTPUT, keys, rows, keys->shape[1]);
    spread_rows(&job, ST_SLOT_OUT, serial);
    return st_job_run(&job);
}

static st_status plan_level(st_accel_job *job) {
    const st_accel_group groups[4] = {{ST_JOB_AXES & ~job->whole, ST_SLOT_OUT}, {job->whole, -1}};
    const int64_t threads = st_job_count(job, groups[0].axes) * st_divide_up(st_job_count(job, job->whole), CHUNK);
    job->variant.threads = SCATTER_THREADS;
    return st_job_dispatch(job, groups, threads, SCATTER_THREADS, (double)threads * CHUNK * ST_ACCESS_WORK);
}

/* Runs levels until one chunk is left. They alternate between two buffers of partial results. */
static st_status combine_sorted(st_accel_job job, const st_accel_array *keys, const st_accel_array *order,
                                const st_accel_array partials[2]) {
    const uint32_t rows = row_axes(&job), serial = serial_axes(&job);
    job.planner = plan_level;
    job.variant.kernel = ST_ACCEL_KERNEL_SCATTER_SORTED;
    job.checks_for = ST_FAULT_NONE;
    job.whole = serial;
    job.args[8] = 1;
    job.args[9] = (uint32_t)(job.slots[ST_SLOT_OUT].reach[0] - 1);
    bind_rows(&job, 1, ST_ROLE_INPUT, keys, rows, keys->shape[1]);
    bind_rows(&job, 2, ST_ROLE_INPUT, order, rows, keys->shape[1]);
    bind_rows(&job, 3, ST_ROLE_NONE, &(st_accel_array){0}, 0, 1);
    for (int level = 0;; level++) {
        const int64_t chunks = st_divide_up(st_job_count(&job, serial), CHUNK);
        bind_rows(&job, ST_SLOT_SECOND, ST_ROLE_OUTPUT, &partials[level % 2], ~serial, chunks);
        st_accel_job copy = job;
        const st_status status = st_job_run(&copy);
        if (status != ST_OK || chunks == 1) return status;
        for (int axis = 0; axis < ST_TENSOR_AXES; axis++)
            if (serial >> axis & 1) job.shape[axis] = axis == __builtin_ctz(serial) ? chunks : 1;
        bind_rows(&job, 0, ST_ROLE_INPUT, &partials[level % 2], ~serial, chunks);
        spread_rows(&job, 0, serial);
        job.args[8] *= CHUNK;
    }
}

static st_status sort_and_combine(st_accel_job *job) {
    enum { KEYS, ORDER, PARTIALS, ARRAYS = PARTIALS + 2 };
    const uint32_t serial = serial_axes(job);
    const int64_t rows = st_job_count(job, row_axes(job)), lines = st_job_count(job, ~serial), length = st_job_count(job, serial);
    const int64_t shapes[ARRAYS][2] = {
        {rows, length}, {rows, length}, {lines, st_divide_up(length, CHUNK)}, {lines, st_divide_up(length, (int64_t)CHUNK * CHUNK)}};
    st_accel_array arrays[ARRAYS];
    st_status status = ST_OK;
    for (int i = 0; i < ARRAYS; i++) {
        arrays[i] = st_accel_contiguous(NULL, i == KEYS ? ST_I32 : i == ORDER ? ST_I64 : job->variant.type, 2, shapes[i]);
        if (status == ST_OK) status = st_accel_take(job->device, arrays[i].dtype, shapes[i][0] * shapes[i][1], 0, &arrays[i].buffer);
    }
    if (status == ST_OK) status = find_keys(job, &arrays[KEYS]);
    if (status == ST_OK) status = st_accel_select(job->device, &arrays[KEYS], 0, 0, &arrays[ORDER]);
    const int cannot_sort = status == ST_E_UNSUPPORTED || status == ST_E_MEMORY;
    if (status == ST_OK) status = combine_sorted(*job, &arrays[KEYS], &arrays[ORDER], &arrays[PARTIALS]);
    for (int i = 0; i < ARRAYS; i++) st_accel_give(job->device, arrays[i].buffer);
    return cannot_sort ? st_job_run(job) : status;
}

/* Halves the slowest axis of the positions, which keeps their order, until those of one sort fit in bindings. */
static st_status scatter_in_parts(st_accel_job *job) {
    const uint32_t serial = serial_axes(job);
    const int64_t length = st_job_count(job, serial);
    if (length <= MAX_SERIAL || st_job_count(job, row_axes(job)) >= FULL_DEVICE) return st_job_run(job);
    int64_t span = 0;
    int slowest = 0;
    for (int axis = ST_TENSOR_AXES - 1; axis >= 0; axis--) {
        if (!(serial >> axis & 1) || job->shape[axis] == 1) continue;
        span += (job->shape[axis] - 1) * llabs(job->slots[0].strides[axis]);
        slowest = axis;
    }
    if (length <= st_least(MAX_SORTED, st_half_binding(job->device)) && span <= st_half_binding(job->device)) return sort_and_combine(job);
    st_status status = ST_OK;
    for (int which = 0; which < 2 && status == ST_OK; which++) {
        st_accel_job half = *job;
        st_job_keep_half(&half, slowest, which);
        status = scatter_in_parts(&half);
    }
    return status;
}

/* Several jobs need inputs that the earlier ones do not overwrite. */
static int needs_one_job(const st_accel_job *job) {
    const st_accel_slot *frame = &job->slots[ST_SLOT_OUT];
    for (int slot = 0; slot <= ST_ACCEL_INDICES; slot++)
        if (job->slots[slot].buffer == frame->buffer) return 1;
    return st_job_count(job, ST_JOB_AXES) == 0;
}

st_status st_accel_scatter(st_accelerator *device, int32_t kind, const st_accel_indexed *indexed, const st_accel_array *source) {
    st_accel_job job;
    st_job_begin(&job, device, ST_ACCEL_KERNEL_SCATTER, kind, type_for(indexed->frame.dtype), plan_scatter);
    st_job_write(&job, ST_SLOT_OUT, &indexed->frame);
    read_indices(&job, indexed, ST_SLOT_OUT);
    st_job_read(&job, 0, source, indexed->frame.dtype);
    return job.status != ST_OK || needs_one_job(&job) ? st_job_run(&job) : scatter_in_parts(&job);
}
