/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * accel_job.h - a call of a primitive on its way to dispatches. All primitives share these steps:
 *
 * 1. The arrays are bound to the kernel's slots, and broadcast to one shape of 8 axes.
 * 2. An input in an output's buffer is copied, since WebGPU cannot both read and write a buffer through two bindings.
 * 3. The job is halved until every array fits in a binding, and its positions fit in 31 bits.
 * 4. The primitive's planner sorts the axes into up to four groups, such as the rows, columns, terms and batches of a product. Within a
 *    group, axes merge where the strides allow it. A kernel decodes a position in each group into offsets (`walk` in parameters.wgsl).
 */
#ifndef ST_PRIMITIVES_GPU_ACCEL_JOB_H
#define ST_PRIMITIVES_GPU_ACCEL_JOB_H

#include "primitives/gpu/accel_queue.h"

enum { ST_JOB_AXES = (1 << ST_TENSOR_AXES) - 1, ST_LAST_AXIS = 1 << (ST_TENSOR_AXES - 1) };

/* The most iterations of a kernel's loop. Lavapipe ends longer ones without notice, and so might a watchdog. */
enum { ST_LONGEST_LOOP = 4096 };

/* The flags of a job. The number of its check (accel_faults.h) is in the bits from ST_JOB_CHECK_SHIFT on. */
enum { ST_JOB_ADD = 1, ST_JOB_BIAS = 2, ST_JOB_CHECK_SHIFT = 8 };

/* Flags that tell a replay what to update. st_job_dispatch derives them from `checks_for` and `is_random`. */
enum { ST_JOB_CHECKS = 64, ST_JOB_RANDOM = 128 };

typedef struct st_accel_slot {
    st_accel_buffer *buffer;
    int64_t offset; /* of a number: its bits */
    int64_t strides[ST_TENSOR_AXES];
    int64_t reach[2]; /* how far a kernel may go below and above the strided elements */
    int is_windowed;  /* the kernel skips elements that are not bound, so the array can be bound part by part */
} st_accel_slot;

typedef struct st_accel_job st_accel_job;

/* Dispatches a job whose arrays fit in bindings. */
typedef st_status st_accel_planner(st_accel_job *job);

struct st_accel_job {
    st_accelerator *device;
    st_accel_planner *planner;
    st_accel_variant variant;
    st_status status; /* of binding the arrays */
    int64_t shape[ST_TENSOR_AXES];
    int64_t origin[ST_TENSOR_AXES]; /* where a half begins within the whole job */
    uint32_t reduced;               /* the axes that the kernel reduces, as bits */
    uint32_t whole;                 /* the axes that must not be halved */
    uint32_t flags;
    st_fault checks_for; /* what the kernel may find in its inputs */
    int is_random;       /* the first two args are a result of st_dropout_start, plus a constant */
    uint64_t scale;      /* the bits of a number of the compute type */
    uint32_t args[12];
    st_accel_slot slots[ST_SLOTS];
};

/* Some axes of a job. They are ordered by the strides of the slot `lead`, for coalesced access, or stay row-major if that is -1. */
typedef struct st_accel_group {
    uint32_t axes;
    int lead;
} st_accel_group;

void st_job_begin(st_accel_job *job, st_accelerator *device, int kernel, int32_t kind, st_dtype type, st_accel_planner *planner);

/* These do nothing if the array is NULL. */
void st_job_read(st_accel_job *job, int slot, const st_accel_array *array, st_dtype through);
void st_job_write(st_accel_job *job, int slot, const st_accel_array *array);

/* Puts the row-major position within some axes into a slot. */
void st_job_read_position(st_accel_job *job, int slot, uint32_t axes);

/* Gives a slot row-major strides over some axes, and 0 on the others. */
void st_job_pack(st_accel_job *job, int slot, uint32_t axes);

void st_job_set_scale(st_accel_job *job, double scale);

/* The axes on which the job has a size other than 1, but `out` has not. Bind all arrays first. */
uint32_t st_job_axes_missing_in(const st_accel_job *job, const st_accel_array *out);

/* The number of positions within some axes. */
int64_t st_job_count(const st_accel_job *job, uint32_t axes);

/* The smallest nonzero size of a slot's strides on some axes, or INT64_MAX. */
int64_t st_job_least_stride(const st_accel_job *job, int slot, uint32_t axes);

/* Whether a group has more than one axis after merging. */
int st_job_is_nested(const st_accel_job *job, st_accel_group group);

/* Takes the device's lock and runs steps 2 to 4. The functions below require the lock. */
st_status st_job_run(st_accel_job *job);

/* Runs steps 3 and 4. */
st_status st_job_split(st_accel_job *job);

/* Halves a job along the longest of some axes, and runs steps 3 and 4 on each half. */
st_status st_job_halve(const st_accel_job *job, uint32_t axes);

/* Restricts a job to the first (0) or second (1) half of an axis. */
void st_job_keep_half(st_accel_job *job, int axis, int which);

/* Advances the dropout generator in the first two args by so many elements. */
static inline void st_job_skip_draws(st_accel_job *job, uint64_t count) {
    const uint64_t start = (job->args[0] | (uint64_t)job->args[1] << 32) + 0x9e3779b97f4a7c15 * count;
    job->args[0] = (uint32_t)start;
    job->args[1] = (uint32_t)(start >> 32);
}

/* Queues the kernel for `count` items, `per_group` to a workgroup. `work` is in multiply-adds, or their equivalent. */
st_status st_job_dispatch(const st_accel_job *job, const st_accel_group groups[4], int64_t count, int64_t per_group, double work);

/* The planner of kernels with a thread per element. */
st_accel_planner st_plan_elements;

/* ---- reductions, in accel_reduce.c ---- */

st_accel_planner st_plan_reduction;

/* Whether one binding holds `pieces` partial results for each result. */
static inline int st_job_has_room(const st_accel_job *job, int64_t pieces) {
    return (uint64_t)(pieces * st_job_count(job, ~job->reduced)) * sizeof(int64_t) + ST_BINDING_ALIGNMENT <= job->device->binding_bytes;
}

/* Runs a reduction other than a sum as two halves of a reduced axis. */
st_status st_job_reduce_halves(const st_accel_job *job, int axis);

/*
 * Redirects a reduction or product to temporary results, `pieces` for each of its own, and sets up the reduction that joins them. The
 * results of piece i lie i times the number of results further on. If that succeeds, st_job_join must follow: it runs the reduction if
 * `status` is ST_OK, and frees the temporaries.
 */
st_status st_job_divert(st_accel_job *job, int64_t pieces, st_accel_job *join);
st_status st_job_join(st_accel_job *join, st_status status);

/* Half of the elements of any dtype that fit in a binding. Axes that must stay whole may span that many. */
static inline int64_t st_half_binding(const st_accelerator *device) {
    return (int64_t)((device->binding_bytes - ST_BINDING_ALIGNMENT) / (2 * sizeof(int64_t)));
}

/* The cost of a memory access in multiply-adds. */
enum { ST_ACCESS_WORK = 32 };

static inline int64_t st_divide_up(int64_t a, int64_t b) { return (a + b - 1) / b; }

static inline int64_t st_power_of_two_above(int64_t least, int64_t most) {
    int64_t power = 1;
    while (power < least && power < most) power *= 2;
    return power;
}

#endif
