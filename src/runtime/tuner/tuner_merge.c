/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tuner_merge.c - merges the results of several tuning runs into one grid. Each axis contains all values that were measured, so the bands
 * depend only on the results and not on how they were split into runs.
 */
#include <math.h>
#include <string.h>

#include "base/bisect.h"
#include "base/fail.h"
#include "base/memory.h"
#include "spiraltorch/rank.h"
#include "tuner/tuner_survey.h"

/* A finding's values on the axes. */
static void values_of(const st_survey_finding *finding, int64_t values[ST_AXES]) {
    const st_survey_cell *cell = &finding->cell;
    values[ST_AXIS_ROWS] = cell->rows;
    values[ST_AXIS_COLS] = cell->cols;
    values[ST_AXIS_K] = cell->kind == ST_FFT ? 1 : cell->k; /* a transform has none */
}

static void take_out(st_axis *axis, int32_t at) {
    axis->count--;
    memmove(&axis->values[at], &axis->values[at + 1], (size_t)(axis->count - at) * sizeof axis->values[0]);
}

/* Of more values than an axis can have, the one goes that is nearest to the one below it, by ratio: it says least. */
void st_axis_add(st_axis *axis, int64_t value) {
    const int32_t at = (int32_t)st_bisect(axis->values, 0, axis->count, value);
    if (at < axis->count && axis->values[at] == value) {
        return;
    }
    if (axis->count == ST_AXIS_MOST) {
        int32_t nearest = 1;
        double least = HUGE_VAL;
        for (int32_t i = 1; i < axis->count; i++) {
            const double ratio = (double)axis->values[i] / (double)axis->values[i - 1];
            if (ratio < least) {
                least = ratio;
                nearest = i;
            }
        }
        take_out(axis, nearest);
        st_axis_add(axis, value);
        return;
    }
    memmove(&axis->values[at + 1], &axis->values[at], (size_t)(axis->count - at) * sizeof axis->values[0]);
    axis->values[at] = value;
    axis->count++;
}

static st_status open_memory(st_survey *survey, int64_t count) {
    survey->place_count = 1;
    for (int axis = 0; axis < ST_AXES; axis++) {
        survey->place_count *= (size_t)survey->axes[axis].count; /* at most ST_AXIS_MOST cubed */
    }
    survey->findings_bytes = (size_t)count * sizeof *survey->findings; /* they are in memory already, so this fits */
    survey->places = st_allocate(&survey->host, survey->place_count * sizeof *survey->places);
    survey->findings = st_allocate(&survey->host, survey->findings_bytes);
    if (survey->places != NULL && survey->findings != NULL) {
        return ST_OK;
    }
    return st_fail(ST_E_MEMORY, "no memory for %lld findings", (long long)count);
}

static void put_findings(st_survey *survey, const st_survey_finding *const *findings, int64_t count) {
    for (size_t i = 0; i < survey->place_count; i++) {
        survey->places[i] = ST_PLACE_CLOSED;
    }
    for (int64_t i = 0; i < count; i++) {
        st_place place = {.series = 0};
        int64_t values[ST_AXES];
        int is_there = 1;
        values_of(findings[i], values);
        for (int axis = 0; axis < ST_AXES; axis++) {
            const st_axis *of = &survey->axes[axis];
            place.at[axis] = (int32_t)st_bisect(of->values, 0, of->count, values[axis]);
            is_there = is_there && place.at[axis] < of->count && of->values[place.at[axis]] == values[axis];
        }
        if (is_there) {
            survey->places[st_survey_index(survey, &place)] = (int32_t)survey->count;
            survey->findings[survey->count++] = *findings[i];
        }
    }
}

st_status st_survey_gather(const st_host *host, const st_survey_finding *const *findings, int64_t count, st_survey **survey) {
    st_survey *made = st_allocate_zeroed(host, sizeof *made);
    if (made == NULL) {
        return st_fail(ST_E_MEMORY, "no memory for a survey");
    }
    made->host = *host;
    made->series_count = 1;
    for (int64_t i = 0; i < count; i++) {
        int64_t values[ST_AXES];
        values_of(findings[i], values);
        for (int axis = 0; axis < ST_AXES; axis++) {
            st_axis_add(&made->axes[axis], values[axis]);
        }
    }
    const st_status status = open_memory(made, count);
    if (status != ST_OK) {
        st_survey_destroy(made);
        return status;
    }
    const st_survey_cell *cell = &findings[0]->cell;
    made->series[0] = (st_series){cell->kind, cell->dtype, cell->threads};
    put_findings(made, findings, count);
    *survey = made;
    return ST_OK;
}
