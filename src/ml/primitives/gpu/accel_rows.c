/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* accel_rows.c - plans softmax, cross entropy and norms for kernels/primitives/rows.wgsl. */
#include "primitives/gpu/accel_job.h"

enum { FEW_THREADS = 32, MANY_THREADS = 256, LONG_ROW = 1024, LONGEST_ROW = MANY_THREADS * ST_LONGEST_LOOP };

static st_status plan_rows(st_accel_job *job) {
    const st_accel_group groups[4] = {{ST_JOB_AXES & ~ST_LAST_AXIS, -1}, {ST_LAST_AXIS, -1}};
    const int64_t rows = st_job_count(job, groups[0].axes), columns = st_job_count(job, ST_LAST_AXIS);
    job->variant.threads = columns > LONG_ROW ? MANY_THREADS : FEW_THREADS;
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
    job.args[0] = !call->is_rms;
    return st_job_run(&job);
}
