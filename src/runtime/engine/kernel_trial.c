/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kernel_trial.c - the trial of an FFT as a table of calls. */
#include "engine/kernel_trial.h"

#include "engine/fft_trial.h"

static st_status open_fft(st_context *context, const char *device, const st_survey_cell *cell, void **state) {
    st_transform_trial *trial = NULL;
    const st_status status = st_transform_trial_open(context, device, cell, &trial);
    *state = trial;
    return status;
}

static st_status run_fft(void *state, const st_choice *choice, int64_t repetitions, double *ns) {
    return st_transform_trial_run(state, choice, repetitions, ns);
}

static st_status check_fft(void *state, char *where, size_t bytes) { return st_transform_trial_check(state, where, bytes); }

static void close_fft(void *state) { st_transform_trial_close(state); }

const st_kernel_trial_calls st_fft_trial_calls = {open_fft, run_fft, check_fft, close_fft};
