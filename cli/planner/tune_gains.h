/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tune_gains.h - the times before and after tuning, as a table, as JSON and as a plot. Functions print errors, and return an exit status.
 */
#ifndef ST_CLI_TUNE_GAINS_H
#define ST_CLI_TUNE_GAINS_H

#include "spiraltorch/json.h"
#include "spiraltorch/measure.h"

typedef struct st_tune_gains {
    st_tuner_gain *list; /* for free() */
    int32_t count;
} st_tune_gains;

/* Measures the gains of up to `most` cells. */
int st_tune_gains_measure(st_tuner *tuner, const st_survey *survey, int32_t most, st_tune_gains *gains);

/* Returns 1 if a plan that rules selected lost to the winner. */
int st_tune_gains_blame_rules(const st_tune_gains *gains);

/* Prints the table. `cells` is the number of cells that were tuned. */
int st_tune_gains_print(const st_tune_gains *gains, int64_t cells);

/* Writes the member "gains" of the open object. */
void st_tune_gains_json(const st_tune_gains *gains, st_json_writer *json);

/* Checks before tuning that a plot can be written to `path`. */
int st_tune_gains_check_plot(const char *path);

int st_tune_gains_plot(const st_tune_gains *gains, const char *path);

#endif
