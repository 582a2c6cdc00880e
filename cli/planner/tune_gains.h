/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tune_gains.h - the times before and after tuning, as a table, as JSON and as a plot. Functions print errors, and return an exit status.
 */
#ifndef ST_CLI_TUNE_GAINS_H
#define ST_CLI_TUNE_GAINS_H

#include "spiraltorch/json.h"
#include "spiraltorch/measure.h"

typedef struct st_tune_gains {
    st_tuner_gain *list;
    int32_t count;
    char **rejections; /* messages about the winners that were not confirmed */
    int64_t rejection_count;
    int is_out_of_memory; /* a message was lost */
} st_tune_gains;

/* Keeps a message of the tuner's `rejected` callback for the report. */
void st_tune_gains_reject(st_tune_gains *gains, const char *message);

void st_tune_gains_free(st_tune_gains *gains);

/* Measures the gains of up to `most` cells. */
int st_tune_gains_measure(st_tuner *tuner, const st_survey *survey, int32_t most, st_tune_gains *gains);

/* Returns 1 if a plan that rules selected lost to the winner. */
int st_tune_gains_blame_rules(const st_tune_gains *gains);

/*
 * Returns whether rules override the installed tuning table for a cell: `by_table` plans from the table only, and `by_all` also applies the
 * rules. Plans are compared by kernel and predicted time, so that differences in fields without any effect are ignored.
 */
int st_tune_is_overruled(st_context *by_table, st_context *by_all, const st_survey_cell *cell, const char *device);

/* Returns the sum of ln(the default's time / the winner's) over a survey, and adds the number of winners other than it to *changed. */
double st_tune_sum_gains(st_context *tuned, const st_survey *survey, const char *device, int64_t *changed);

/* Prints the rejections and the table. `cells` is the number of cells that were tuned. */
int st_tune_gains_print(const st_tune_gains *gains, int64_t cells);

/* Writes the members "rejected" and "gains" of the open object. */
void st_tune_gains_json(const st_tune_gains *gains, st_json_writer *json);

/* Checks before tuning that a plot can be written to `path`. */
int st_tune_gains_check_plot(const char *path);

int st_tune_gains_plot(const st_tune_gains *gains, const char *path);

#endif
