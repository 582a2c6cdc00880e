/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* robustness.h - checks that a tuned selection plan is right, and not much slower than the default, on other data and at nearby shapes. */
#ifndef ST_ENGINE_ROBUSTNESS_H
#define ST_ENGINE_ROBUSTNESS_H

#include "spiraltorch/measure.h"
#include "tuner/shape_range.h"

/* Times a plan as st_trial_run does. Any error ends the check, which is how a caller cancels it. */
typedef st_status (*st_trial_timer)(void *user, st_trial *trial, const st_plan *plan, int64_t repetitions, double *ns);

/* Where st_check_robustness times a plan: at its own shape, at the corners of its range, or at both. */
typedef enum st_checked_shapes { ST_ALL_SHAPES, ST_OWN_SHAPE, ST_NEARBY_SHAPES } st_checked_shapes;

typedef struct st_robustness_check {
    st_context *context;
    const st_plan *plan;       /* the tuned plan */
    const st_choice *baseline; /* NULL: the default plan of each shape */
    st_shape_range range;      /* the shapes that would get the plan's Choice */
    int has_lengths;           /* verification includes rows with lengths */
    st_trial_timer timer;
    void *user;
    st_checked_shapes shapes;
} st_robustness_check;

enum { ST_REASON_BYTES = 160 };

/*
 * Writes "" to `reason` if the plan passes, and else the first case in which it is too slow, such as "18.20x the default's time on
 * ascending data". Errors: ST_E_MEMORY, ST_E_DEVICE and the timer's.
 */
st_status st_check_robustness(const st_robustness_check *check, char reason[ST_REASON_BYTES]);

/*
 * Verifies a GPU's plan at its own shape and at the corners of its range, which may run other kernels. Writes "" to `where` if it is
 * right or for another kind of device, and else the first wrong case, such as "on random bits of 4x900 k 8". The timer is not used.
 * Errors: ST_E_MEMORY, ST_E_DEVICE.
 */
st_status st_verify_in_range(const st_robustness_check *check, char where[ST_REASON_BYTES]);

/* On CUDA and HIP, compiles the kernels that both checks need at the range's corners, in parallel. Else each would wait for the last. */
void st_compile_in_range(st_robustness_check *check);

#endif
