/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tuning_report.c - formats the gains of a tuning run as a table. */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "device/choice_fields.h"
#include "engine/measuring.h"
#include "plan/explain.h"
#include "spiraltorch/measure.h"
#include "table/text_page.h"

enum { REQUEST, BEFORE, AFTER, KERNEL, GAIN, COLUMNS, CELL_BYTES = 200 };

typedef char table_row[COLUMNS][CELL_BYTES];

const char *st_factor_text(double factor, char text[32]) {
    const long long hundredths = llround(fmin(fmax(factor, 0), 1e12) * 100);
    snprintf(text, 32, "%lld.%02lld", hundredths / 100, hundredths % 100);
    return text;
}

static void name_request(const st_survey_cell *cell, char text[CELL_BYTES]) {
    char k[32] = "", threads[32] = "";
    const char *kind = st_kind_name(cell->kind), *dtype = st_dtype_name(cell->dtype);
    if (cell->kind != ST_FFT) snprintf(k, sizeof k, " k %lld", (long long)cell->k);
    if (cell->threads > 0) snprintf(threads, sizeof threads, ", %d thread%s", cell->threads, cell->threads == 1 ? "" : "s");
    snprintf(text, CELL_BYTES, "%s %s %lldx%lld%s%s", kind != NULL ? kind : "?", dtype != NULL ? dtype : "?", (long long)cell->rows,
             (long long)cell->cols, k, threads);
}

/* Names both kernels if they differ, or else the kernel and the fields that differ. */
static void name_change(const st_tuner_gain *gain, char text[CELL_BYTES]) {
    if (strncmp(gain->kernel_before, gain->kernel_after, sizeof gain->kernel_after) != 0) {
        snprintf(text, CELL_BYTES, "%.63s -> %.63s", gain->kernel_before, gain->kernel_after);
        return;
    }
    snprintf(text, CELL_BYTES, "%.63s", gain->kernel_after);
    for (int32_t field = 0; field < ST_FIELDS; field++) {
        const int32_t before = st_choice_get(&gain->before, field), after = st_choice_get(&gain->after, field);
        const size_t used = strlen(text);
        if (before != after) snprintf(text + used, CELL_BYTES - used, ", %s %d -> %d", st_choice_field_at(field)->name, before, after);
    }
}

static void name_gain(const st_tuner_gain *gain, char text[CELL_BYTES]) {
    char speedup[32], low[32], high[32];
    const char *doubt = gain->high < 1 ? ", slower" : ", no clear gain";
    if (gain->verdict == ST_GAIN_DEFAULT || gain->verdict == ST_GAIN_CURRENT)
        snprintf(text, CELL_BYTES, "the %s stays", gain->verdict == ST_GAIN_DEFAULT ? "default" : "current plan");
    else if (gain->verdict == ST_GAIN_UNCLEAR && gain->speedup == 1 && memcmp(&gain->before, &gain->after, sizeof gain->after) == 0)
        snprintf(text, CELL_BYTES, "undecided: not all candidates were tried");
    else
        snprintf(text, CELL_BYTES, "%sx (%s to %s)%s", st_factor_text(gain->speedup, speedup), st_factor_text(gain->low, low),
                 st_factor_text(gain->high, high), gain->verdict == ST_GAIN_FASTER ? "" : doubt);
}

void st_untried_text(const st_survey_cell *cell, int32_t untried, int32_t count, char text[ST_MESSAGE_BYTES]) {
    char request[CELL_BYTES];
    name_request(cell, request);
    snprintf(text, ST_MESSAGE_BYTES, "%.100s: %d of %d candidates were not tried, for lack of time; tune again with a larger budget",
             request, untried, count);
}

void st_rejection_text(const st_tuner_gain *gain, const char *reason, char text[ST_MESSAGE_BYTES]) {
    char request[CELL_BYTES], change[CELL_BYTES], measured[CELL_BYTES];
    name_request(&gain->cell, request);
    name_change(gain, change);
    name_gain(gain, measured);
    snprintf(text, ST_MESSAGE_BYTES, "%.100s: %.160s: speedup %.70s%s%.160s", request, change, measured, reason[0] != '\0' ? ", but " : "",
             reason);
}

/* Row -1 is the heading. */
static void fill_row(const st_tuner_gain *gains, int32_t number, table_row row) {
    static const table_row heading = {"request", "before", "after", "kernel", "gain (99% interval)"};
    if (number < 0) {
        memcpy(row, heading, sizeof heading);
        return;
    }
    name_request(&gains[number].cell, row[REQUEST]);
    st_time_text(gains[number].before_ns, row[BEFORE]);
    st_time_text(gains[number].after_ns, row[AFTER]);
    name_change(&gains[number], row[KERNEL]);
    name_gain(&gains[number], row[GAIN]);
}

st_status st_tuner_gains_text(const st_tuner_gain *gains, int32_t count, char *text, uint64_t capacity, uint64_t *length) {
    ST_PLAIN_FLOATS;
    st_text_page page;
    table_row row;
    int widths[COLUMNS] = {0};
    if (count < 0 || (gains == NULL && count > 0)) return st_fail(ST_E_ARGUMENT, "%s", count < 0 ? "count is negative" : "gains is NULL");
    const st_status status = st_text_page_start(&page, text, capacity, length);
    if (status != ST_OK) return status;
    for (int32_t i = -1; i < count; i++) {
        fill_row(gains, i, row);
        for (int column = 0; column < COLUMNS; column++)
            if ((int)strlen(row[column]) > widths[column]) widths[column] = (int)strlen(row[column]);
    }
    for (int32_t i = -1; i < count; i++) {
        fill_row(gains, i, row);
        st_text_page_put(&page, "%-*s  %*s  %*s  ", widths[REQUEST], row[REQUEST], widths[BEFORE], row[BEFORE], widths[AFTER], row[AFTER]);
        st_text_page_put(&page, "%-*s  %s\n", widths[KERNEL], row[KERNEL], row[GAIN]);
    }
    return st_text_page_finish(&page, length);
}
