/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* accel_gated_row.c - plans kernels/tensor/gated_row.wgsl. */
#include "primitives/gpu/accel_job.h"
#include "primitives/map_table.h"

enum { THREADS = 64, LANES = 16, QUAD = 4 /* elements in a load */ };

static st_status plan(st_accel_job *job) {
    const st_accel_group groups[4] = {{ST_JOB_AXES & ~ST_LAST_AXIS, -1}, {ST_LAST_AXIS, -1}};
    const int64_t results = st_job_count(job, groups[0].axes), terms = st_job_count(job, ST_LAST_AXIS);
    job->variant.threads = THREADS;
    return st_job_dispatch(job, groups, st_divide_up(results, THREADS / LANES), 1, (double)(results * terms) * 2 * ST_ACCESS_WORK / QUAD);
}

st_status st_accel_gated_product(st_accelerator *device, const st_accel_array *row, const st_accel_array *gate,
                                 const st_accel_array *weight, const st_accel_array *out) {
    const st_accel_array *const inputs[] = {row, weight, gate};
    const int64_t terms = gate->shape[1];
    int fits = terms % QUAD == 0 && terms <= (int64_t)QUAD * LANES * ST_LONGEST_LOOP;
    st_accel_job job;
    st_job_begin(&job, device, ST_ACCEL_KERNEL_GATED_ROW, 0, ST_F32, plan);
    for (int slot = 0; slot < 3; slot++) {
        st_job_read(&job, slot, inputs[slot], 0);
        fits &= inputs[slot]->offset % QUAD == 0 && st_category_of(inputs[slot]->dtype) == ST_CATEGORY_FLOAT;
    }
    if (!fits) return st_fail(ST_E_UNSUPPORTED, "a gated product needs floats in whole, aligned loads");
    st_job_write(&job, ST_SLOT_OUT, out);
    job.whole = job.reduced = ST_LAST_AXIS;
    return st_job_run(&job);
}
