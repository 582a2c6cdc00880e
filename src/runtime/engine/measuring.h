/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* measuring.h - the state of a tuner, and the data and request of a cell. */
#ifndef ST_ENGINE_MEASURING_H
#define ST_ENGINE_MEASURING_H

#include <stddef.h>

#include "base/fail.h"
#include "engine/kernel_trial.h"
#include "engine/robustness.h"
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
    int32_t order;
    const int64_t *lengths; /* of the caller's data, or NULL */
    int64_t wrong;
    const st_kernel_trial_calls *matmul; /* NULL until st_tuner_enable_matmul */
    st_trial_timer timer;                /* replaces st_trial_time, so that tests can supply timings; usually NULL */
    int reports_only_weak_plans;         /* `rejected` hears only of winners that are slow on other data of the measured shape */
    st_tuner_gain *confirmed;            /* the comparisons that confirmed winners, and as UNCLEAR the cells with untried candidates */
    size_t confirmed_count, confirmed_bytes;
};

/* Makes tuner->data the input of a selection cell. Errors: ST_E_ARGUMENT (the caller's data has another shape), ST_E_MEMORY. */
st_status st_tuner_prepare_data(st_tuner *tuner, const st_survey_cell *cell);

/* Whether a cell is measured by an st_kernel_trial, on data of its own. */
static inline int st_has_kernel_trial(const st_survey_cell *cell) { return cell->kind == ST_FFT || cell->kind == ST_MATMUL; }

/* Errors: ST_E_STATE (matmul is not enabled), ST_E_ARGUMENT, ST_E_MEMORY, ST_E_DEVICE. */
st_status st_tuner_open_kernel_trial(const st_tuner *tuner, const st_survey_cell *cell, st_kernel_trial *trial);

void st_cell_request(const st_survey_cell *cell, st_rank_request *request);

/* Changes a plan to the one that tensors run, if the tuner is for them. */
void st_tuner_fit(const st_tuner *tuner, st_plan *plan);

/* Appends to tuner->confirmed. Errors: ST_E_MEMORY. */
st_status st_tuner_remember(st_tuner *tuner, const st_tuner_gain *gain);

/* The plan that the context makes for a cell in the tuner's form. Errors as st_plan_request. */
st_status st_tuner_current_plan(const st_tuner *tuner, const st_survey_cell *cell, st_plan *plan);

/* st_trial_open for rows with lengths, unless these are NULL. They are valid, and must outlive the trial. */
st_status st_trial_open_with(st_context *context, const st_plan *plan, const void *input, const int64_t *lengths, st_trial **trial);

/*
 * st_trial_run for tuning. On a GPU, it times single runs on a cold cache by the device's clock, and scales their time to `repetitions`. If
 * there is no such clock, it times one batch by the host's, of which only the first run is cold.
 */
st_status st_trial_time(st_trial *trial, const st_plan *plan, int64_t repetitions, double *ns);

/* Returns nonzero if the `stops` callback asks to stop. */
int st_tuner_is_stopped(const st_tuner *tuner);

/* Calls st_trial_time, or the tuner's timer. */
st_status st_tuner_run(const st_tuner *tuner, st_trial *trial, const st_plan *plan, int64_t repetitions, double *ns);

/*
 * Reorders a GPU's candidates, except the first `kept`, and compiles these, one more, and as many as the tuner's admission_ns allows.
 * Returns their number.
 */
int32_t st_admit_candidates(const st_tuner *tuner, st_trial *trial, st_plan *plans, int32_t kept, int32_t count);

/* Two plans for one cell, and where they run. */
enum { ST_BEFORE, ST_AFTER, ST_SIDES };
typedef struct st_duel {
    st_plan plans[ST_SIDES];
    st_trial *trial;
    st_kernel_trial kernel; /* replaces the trial for an FFT or a matrix product */
} st_duel;

/*
 * Times both plans in interleaved pairs, and fills in all of *gain but its cell. *statistics receives the Choice after, its samples'
 * moments and its gain. If the `stops` callback ends the work, *stopped is 1.
 */
st_status st_tuner_compare(const st_tuner *tuner, const st_duel *duel, st_tuner_gain *gain, st_survey_finding *statistics,
                           int32_t *stopped);

/*
 * Confirms that the plan after is better than the plan before, which is the fallback, or tells the `rejected` callback why it is not. A
 * confirmed plan and its statistics are written to *finding, whose cell must be set. A plan that fails only at a nearby shape is confirmed
 * with a gain of 0, and the callback hears of that too.
 */
typedef enum st_confirmation { ST_UNTESTED, ST_CONFIRMED, ST_NOT_FASTER, ST_NOT_ROBUST, ST_WRONG, ST_CONFIRMATION_STOPPED } st_confirmation;
st_status st_tuner_confirm(st_tuner *tuner, const st_duel *duel, st_survey_finding *finding, st_confirmation *outcome);

/* Formats a factor with two decimals, whatever the locale. Returns `text`. */
const char *st_factor_text(double factor, char text[32]);

/* Formats the message of the `untried` callback. */
void st_untried_text(const st_survey_cell *cell, int32_t untried, int32_t count, char text[ST_MESSAGE_BYTES]);

/* Formats the message of the `rejected` callback. `reason` is that of st_check_robustness, or "" if the gain was not confirmed. */
void st_rejection_text(const st_tuner_gain *gain, const char *reason, char text[ST_MESSAGE_BYTES]);

#endif
