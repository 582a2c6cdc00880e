/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * accel_rows.c - plans softmax, cross entropy and norms for kernels/tensor/rows.wgsl. The order of a sum depends only on the length
 * of its row.
 */
#include <math.h>
#include <string.h>

#include "primitives/gpu/accel_job.h"

enum {
    FEW_THREADS = 32,
    MANY_THREADS = 256,
    HELD = 8,          /* elements in a thread's registers */
    HELD_BY_NORM = 16, /* at most, so that rows of 4,096 are read once */
    PIECE = MANY_THREADS * HELD,
    LONGEST_UNCUT_ROW = 4 * PIECE,
    LONGEST_ROW = MANY_THREADS * ST_LONGEST_LOOP
};
enum { KIND_WRITES_PARTIALS = 8, KIND_READS_PARTIALS = 16 };
enum { SLOT_PARTIALS = 2 };
enum { ARG_IS_CENTERED, ARG_PIECES, ARG_SHARE, ARG_ROOT_OF_EPSILON };

static const st_accel_group groups[4] = {{ST_JOB_AXES & ~ST_LAST_AXIS, -1}, {ST_LAST_AXIS, -1}};

static int sums_exponentials(int kind) { return kind == ST_ROWS_SOFTMAX || kind == ST_ROWS_LOG_SOFTMAX || kind == ST_ROWS_CROSS_ENTROPY; }

static int64_t max_held(int kind) {
    if (kind == ST_ROWS_NORM) return HELD_BY_NORM;
    return sums_exponentials(kind) ? HELD : 1;
}

/* Gives a slot the partial results: `per_row` floats for each row. */
static void bind_partials(st_accel_job *job, int slot, int role, st_accel_buffer *buffer, int64_t per_row) {
    job->variant.slots[slot].role = (uint8_t)role;
    job->variant.slots[slot].dtype = ST_F32;
    job->slots[slot] = (st_accel_slot){.buffer = buffer, .reach = {0, per_row - 1}};
    st_job_pack(job, slot, groups[0].axes);
    for (int axis = 0; axis < ST_TENSOR_AXES; axis++) job->slots[slot].strides[axis] *= per_row;
}

/* Many workgroups share a row. This also reads it twice instead of three times. */
static st_status plan_pieces(st_accel_job *job, int64_t rows, int64_t columns) {
    const int64_t pieces = st_divide_up(columns, PIECE), per_row = 2 * pieces;
    const double pass = (double)(rows * columns) * ST_ACCESS_WORK;
    if (rows > 1 && rows * per_row > st_half_binding(job->device)) return st_job_halve(job, groups[0].axes);
    st_accel_buffer *partials;
    st_status status = st_accel_pool_take(job->device, ST_F32, rows * per_row, 0, &partials);
    if (status != ST_OK) return status;
    job->args[ARG_PIECES] = (uint32_t)pieces;

    st_accel_job first = *job;
    memset(&first.variant.slots[1], 0, (ST_SLOTS - 1) * sizeof first.variant.slots[0]);
    first.variant.kind = KIND_WRITES_PARTIALS;
    first.checks_for = ST_FAULT_NONE;
    first.flags = 0;
    bind_partials(&first, ST_SLOT_OUT, ST_ROLE_OUTPUT, partials, per_row);
    status = st_job_dispatch(&first, groups, rows * pieces, 1, pass);

    const int writes_rows = job->variant.kind != ST_ROWS_CROSS_ENTROPY;
    job->variant.kind |= KIND_READS_PARTIALS;
    bind_partials(job, SLOT_PARTIALS, ST_ROLE_INPUT, partials, per_row);
    if (status == ST_OK) status = st_job_dispatch(job, groups, writes_rows ? rows * pieces : rows, 1, 2 * pass);
    st_accel_pool_give(job->device, partials);
    return status;
}

static st_status plan_rows(st_accel_job *job) {
    const int64_t rows = st_job_count(job, groups[0].axes), columns = st_job_count(job, ST_LAST_AXIS);
    const int64_t threads =
        FEW_THREADS * st_power_of_two_above(st_divide_up(columns, (int64_t)FEW_THREADS * HELD), MANY_THREADS / FEW_THREADS);
    job->variant.threads = (uint16_t)threads;
    job->variant.sums = (uint8_t)st_power_of_two_above(st_divide_up(columns, threads), max_held(job->variant.kind));
    const int is_cut = sums_exponentials(job->variant.kind) && columns > LONGEST_UNCUT_ROW;
    const st_status status = st_accel_check_rows(job->device, &job->variant, columns, is_cut);
    if (status != ST_OK) return status;
    if (is_cut) return plan_pieces(job, rows, columns);
    return st_job_dispatch(job, groups, rows, 1, (double)(rows * columns) * 3 * ST_ACCESS_WORK);
}

st_status st_accel_rows(st_accelerator *device, const st_accel_rows_call *call) {
    st_accel_job job;
    st_job_begin(&job, device, ST_ACCEL_KERNEL_ROWS, call->kind, ST_F32, plan_rows);
    for (int i = 0; i < 5; i++) st_job_read(&job, i, call->inputs[i], 0);
    for (int i = 0; i < 3; i++) st_job_write(&job, ST_SLOT_OUT - i, call->outputs[i]);
    if (st_job_count(&job, ST_LAST_AXIS) > LONGEST_ROW) return st_fail(ST_E_UNSUPPORTED, "GPU kernels take rows of at most 2^20 elements");
    st_job_set_scale(&job, call->number);
    if (call->kind == ST_ROWS_CROSS_ENTROPY) job.checks_for = ST_FAULT_LABEL;
    job.whole = ST_LAST_AXIS;
    job.flags = call->add ? ST_JOB_ADD : 0;
    const float share = 1.0f / (float)st_job_count(&job, ST_LAST_AXIS), root_of_epsilon = sqrtf((float)call->number) / 8;
    job.args[ARG_IS_CENTERED] = !call->is_rms;
    memcpy(&job.args[ARG_SHARE], &share, sizeof share);
    memcpy(&job.args[ARG_ROOT_OF_EPSILON], &root_of_epsilon, sizeof root_of_epsilon);
    return st_job_run(&job);
}
