/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* accel_elementwise.c - maps, copies, dropout and optimizer steps on an accelerator. */
#include <string.h>

#include "primitives/gpu/accel_job.h"
#include "primitives/map_table.h"

st_status st_accel_map(st_accelerator *device, const st_accel_map_call *call) {
    st_accel_job job;
    st_job_begin(&job, device, ST_ACCEL_KERNEL_MAP, ST_REDUCE_SUM, call->type, st_plan_elements);
    job.variant.formula = call->formula;
    if (call->formula == NULL && (call->derivative == ST_FORWARD || st_map_reads(call->op, call->derivative) != 1u << ST_OPERAND_G)) {
        job.variant.op = (int16_t)call->op;
        job.variant.derivative = (int8_t)call->derivative;
    } else if (call->formula == NULL) { /* all derivatives that pass the gradient on share a kernel */
        job.variant.derivative = 0;
    }
    for (int i = 0; i < ST_ACCEL_OPERANDS; i++) st_job_read(&job, i, call->operands[i], call->through[i]);
    st_job_write(&job, ST_SLOT_OUT, call->out);
    job.flags = call->add ? ST_JOB_ADD : 0;
    job.reduced = st_job_axes_missing_in(&job, call->out);
    if (job.reduced != 0) {
        job.variant.kernel = ST_ACCEL_KERNEL_REDUCE;
        job.planner = st_plan_reduction;
    }
    return st_job_run(&job);
}

st_status st_accel_copy(st_accelerator *device, const st_accel_array *from, const st_accel_array *to) {
    /* A number is converted on the host. An array is read exactly, and converted once, when it is stored. */
    const int is_number = from->buffer == NULL && from->axes == 0, is_unsigned = from->dtype == ST_U64;
    const int is_float = st_category_of(is_number || is_unsigned ? to->dtype : from->dtype) == ST_CATEGORY_FLOAT;
    return st_accel_map(device, &(st_accel_map_call){.op = ST_MAP_COPY,
                                                     .derivative = ST_FORWARD,
                                                     .type = is_float ? ST_F32 : ST_I64,
                                                     .operands = {from},
                                                     .through = {is_number ? to->dtype : 0},
                                                     .out = to});
}

enum { SLOT_POSITION = 1 };

/* The kernel's positions have 32 bits, so each part of a job counts from 0, and advances the generator instead. */
static st_status plan_dropout(st_accel_job *job) {
    st_job_skip_draws(job, (uint64_t)job->slots[SLOT_POSITION].offset);
    job->slots[SLOT_POSITION].offset = 0;
    return st_plan_elements(job);
}

st_status st_accel_dropout(st_accelerator *device, const st_accel_array *x, uint64_t start, uint32_t bound, double scale,
                           const st_accel_array *out, int add) {
    st_accel_job job;
    st_job_begin(&job, device, ST_ACCEL_KERNEL_DROPOUT, 0, ST_F32, plan_dropout);
    st_job_read(&job, 0, x, 0);
    st_job_write(&job, ST_SLOT_OUT, out);
    st_job_read_position(&job, SLOT_POSITION, ST_JOB_AXES);
    st_job_set_scale(&job, scale);
    job.flags = add ? ST_JOB_ADD : 0;
    job.is_random = 1;
    job.args[0] = (uint32_t)start;
    job.args[1] = (uint32_t)(start >> 32);
    job.args[2] = bound;
    return st_job_run(&job);
}

st_status st_accel_update(st_accelerator *device, const st_accel_update_call *call) {
    st_accel_job job;
    st_job_begin(&job, device, ST_ACCEL_KERNEL_UPDATE, call->kind, ST_F32, st_plan_elements);
    st_job_read(&job, 0, call->gradient, 0);
    st_job_write(&job, ST_SLOT_OUT, call->weights);
    st_job_write(&job, ST_SLOT_SECOND, call->state[0]);
    st_job_write(&job, ST_SLOT_THIRD, call->state[1]);
    for (size_t i = 0; i < sizeof call->numbers / sizeof call->numbers[0]; i++) {
        const float number = (float)call->numbers[i];
        memcpy(&job.args[i], &number, sizeof number);
    }
    return st_job_run(&job);
}
