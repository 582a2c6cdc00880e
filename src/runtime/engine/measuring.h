/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* measuring.h - the state of a tuner, and the data and request of a cell. */
#ifndef ST_ENGINE_MEASURING_H
#define ST_ENGINE_MEASURING_H

#include <stddef.h>

#include "engine/kernel_trial.h"
#include "spiraltorch/measure.h"

struct st_tuner {
    st_context *context;
    st_tuner_options options;
    char device[64];
    const void *data; /* of the current cell: `input`, or the caller's */
    void *input;      /* generated data; NULL if the caller supplied its own */
    size_t input_bytes;
    int64_t rows, cols;
    st_dtype dtype;
    int64_t wrong;
    const st_kernel_trial_calls *matmul; /* NULL until st_tuner_enable_matmul */
};

/* Makes tuner->data the input of a selection cell. Errors: ST_E_ARGUMENT (the caller's data has another shape), ST_E_MEMORY. */
st_status st_tuner_prepare_data(st_tuner *tuner, const st_survey_cell *cell);

/* Whether a cell is measured by an st_kernel_trial, on data of its own. */
static inline int st_has_kernel_trial(const st_survey_cell *cell) { return cell->kind == ST_FFT || cell->kind == ST_MATMUL; }

/* Errors: ST_E_STATE (matmul is not enabled), ST_E_ARGUMENT, ST_E_MEMORY, ST_E_DEVICE. */
st_status st_tuner_open_kernel_trial(const st_tuner *tuner, const st_survey_cell *cell, st_kernel_trial *trial);

void st_cell_request(const st_survey_cell *cell, st_rank_request *request);

/* Returns nonzero if the `stops` callback asks to stop. */
int st_tuner_is_stopped(const st_tuner *tuner);

/* Makes the plan without rules and tables, which all stored gains are relative to. Errors as st_plan_request. */
st_status st_tuner_plan_fallback(const st_tuner *tuner, const st_rank_request *request, st_plan *plan);

#endif
