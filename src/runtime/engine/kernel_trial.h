/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * kernel_trial.h - times and verifies the kinds that are not selections, FFTs and matrix products, through one table of calls. The
 * product's kernel lies above the runtime, in ml, which hands its calls to a tuner in st_tuner_enable_matmul.
 */
#ifndef ST_ENGINE_KERNEL_TRIAL_H
#define ST_ENGINE_KERNEL_TRIAL_H

#include <stddef.h>

#include "spiraltorch/context.h"
#include "spiraltorch/tune.h"

typedef struct st_kernel_trial_calls {
    /* Creates the data of a cell where its plans run. `device` outlives the trial. */
    st_status (*open)(st_context *context, const char *device, const st_survey_cell *cell, void **state);
    /* Runs a normalized Choice `repetitions` times, and waits. *ns is the total time. Overwrites its outputs first if st_is_poisoning(). */
    st_status (*run)(void *state, const st_choice *choice, int64_t repetitions, double *ns);
    /* Verifies the last run. Writes the location of the first wrong result to `where`, or "" if all are correct. */
    st_status (*check)(void *state, char *where, size_t bytes);
    void (*close)(void *state);
} st_kernel_trial_calls;

extern const st_kernel_trial_calls st_fft_trial_calls;

/* `state` is NULL unless the trial is open. */
typedef struct st_kernel_trial {
    const st_kernel_trial_calls *calls;
    void *state;
} st_kernel_trial;

static inline void st_kernel_trial_close(const st_kernel_trial *trial) {
    if (trial->state != NULL) trial->calls->close(trial->state);
}

#endif
