/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* resident_tuning.h - connects selections on a GPU's own memory to the online autotuner. */
#ifndef ST_ENGINE_RESIDENT_TUNING_H
#define ST_ENGINE_RESIDENT_TUNING_H

#include "engine/context_state.h"
#include "engine/robustness.h"
#include "gpu/device/gpu_run.h"

/* What differs for calls of prepared plans, which run on the caller's stream and in the caller's scratch memory. */
typedef struct st_preparer {
    st_status (*prepare)(const st_backend *backend, const st_plan *plan, void **handle, uint64_t *scratch_bytes);
    void (*close)(void *handle);
    int (*is_capturing)(const st_backend *backend, void *stream);
} st_preparer;

/* What a call is to run. */
typedef struct st_resident_launch {
    const st_plan *plan; /* for the call's request; its kernels are compiled */
    void *handle;        /* of the preparer; NULL: the call's own */
    void *scratch;       /* the backend's memory; NULL: the call's own */
    st_gpu_timer *timer; /* NULL: the run is not timed */
} st_resident_launch;

typedef struct st_resident_call {
    const st_plan *plan; /* revised */
    int32_t position, has_lengths;
    const st_preparer *preparer; /* NULL: the plan is not prepared, and the next three are unused */
    void *stream;
    uint64_t scratch_bytes;        /* what the call has */
    uint64_t wanted_scratch_bytes; /* out: what a learned plan would need, if that is more */
    /* May be called several times for one call. The last launch is the one that the caller waits for. */
    st_status (*launch)(const struct st_resident_call *call, const st_resident_launch *launch);
} st_resident_call;

/* Launches the call's plan, a learned replacement or a trial plan. The context must have `resident`. Thread-safe. */
st_status st_resident_run(const st_context *context, st_resident_call *call);

/* Sets context->resident, unless memory is short. Open it before the learner, and close it afterward. */
void st_resident_open(st_context *context);
void st_resident_close(st_context *context);

/* For tests, which cannot afford 64 MiB: verifies only as many rows as fit in `bytes`. Call it before any selection. */
void st_resident_limit_verification(st_context *context, int64_t bytes);

/* The learner's errand, with the context as user: compiles and verifies the plan that a call has asked for. */
void st_resident_prepare(void *user);

/* st_verify_in_range for the learner's thread, on its own stream. */
st_status st_resident_verify_in_range(const st_robustness_check *check, char where[ST_REASON_BYTES]);

#endif
