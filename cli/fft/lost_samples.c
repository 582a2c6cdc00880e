/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* lost_samples.c - removes or interpolates the lost samples of a signal from text, which is one row of doubles per column. */
#include "fft/lost_samples.h"

#include <stdio.h>
#include <stdlib.h>

#include "fft/tones.h"

static double *row_of(const st_signal *signal, int64_t row) { return (double *)signal->numbers + row * signal->cols; }

int st_sample_is_lost(const st_signal *signal, int64_t at) {
    for (int64_t row = 0; row < signal->outer; row++)
        if (isnan(row_of(signal, row)[at])) return 1;
    return 0;
}

int st_samples_are_equal(const st_signal *signal, int64_t first, int64_t second) {
    for (int64_t row = 0; row < signal->outer; row++)
        if (row_of(signal, row)[first] != row_of(signal, row)[second]) return 0;
    return 1;
}

void st_samples_remove(st_signal *signal, const char *is_removed) {
    double *const numbers = signal->numbers;
    int64_t kept = 0;
    for (int64_t row = 0; row < signal->outer; row++)
        for (int64_t i = 0; i < signal->cols; i++)
            if (!is_removed[i]) numbers[kept++] = row_of(signal, row)[i];
    signal->cols = signal->shape[signal->along] = kept / signal->outer;
}

/* Samples before the first number, and after the last, take its value. */
static void interpolate(double *samples, int64_t count) {
    for (int64_t before = -1, after = 0; after <= count; after++) {
        if (after < count && isnan(samples[after])) continue;
        for (int64_t i = before + 1; i < after; i++) {
            const double share = (double)(i - before) / (double)(after - before);
            samples[i] = before < 0       ? samples[after]
                         : after == count ? samples[before]
                                          : (1 - share) * samples[before] + share * samples[after];
        }
        before = after;
    }
}

/* Sets signal->places to those of the samples that remain, counted from the first of them. */
static int keep_places(st_signal *signal, const char *is_removed) {
    double *const places = malloc((size_t)signal->cols * sizeof *places);
    if (places == NULL) return st_signal_no_memory(signal);
    double first = 0;
    int64_t kept = 0;
    int is_even = 1;
    for (int64_t i = 0; i < signal->cols; i++) {
        const double place = signal->places != NULL ? signal->places[i] : (double)i;
        if (is_removed[i]) continue;
        if (kept == 0) first = place;
        places[kept] = place - first;
        is_even &= places[kept] == (double)kept;
        kept++;
    }
    free(signal->places);
    signal->places = is_even ? NULL : places;
    if (is_even) free(places);
    return ST_CLI_OK;
}

/* Fails if a column has no number at all. `end` is the index after the last sample that remains. */
static int note_lost(const st_signal *signal, const char *name, int64_t row, int64_t end, int interpolates) {
    const double *const samples = row_of(signal, row);
    char column[ST_SIGNAL_NAME + 16] = "";
    int64_t count = 0, first = 0;
    for (int64_t i = signal->cols; i-- > 0;)
        if (isnan(samples[i])) count++, first = i;
    if (signal->names[row][0] != '\0') snprintf(column, sizeof column, " in column %s", signal->names[row]);
    if (count == signal->cols) return st_cli_fail(signal->command, "%s has no numbers to transform%s", name, column);
    if (count > 0)
        st_signal_note(signal, "%lld of %lld rows %s no number%s (%srow %lld); %s", (long long)count, (long long)signal->cols,
                       count == 1 ? "has" : "have", column, count == 1 ? "" : "first: ", (long long)first + 1,
                       first >= end   ? "lost samples at the end are dropped"
                       : interpolates ? "lost samples are interpolated linearly"
                                      : "lost samples keep their positions (--missing error rejects them)");
    return ST_CLI_OK;
}

int st_samples_resolve_lost(st_signal *signal, const char *name, int needs_all) {
    char *const is_removed = calloc((size_t)signal->cols, 1);
    if (is_removed == NULL) return st_signal_no_memory(signal);
    int64_t complete = 0, end = 0;
    for (int64_t i = 0; i < signal->cols; i++) {
        is_removed[i] = (char)st_sample_is_lost(signal, i);
        if (!is_removed[i]) complete++, end = i + 1;
    }
    const int interpolates = needs_all || complete < ST_TONES_LEAST_NUMBERS;
    int status = ST_CLI_OK;
    if (complete == 0) end = signal->cols;
    if (complete < signal->cols) {
        for (int64_t row = 0; row < signal->outer && status == ST_CLI_OK; row++) status = note_lost(signal, name, row, end, interpolates);
        for (int64_t row = 0; row < signal->outer && status == ST_CLI_OK && interpolates; row++)
            interpolate(row_of(signal, row), signal->cols);
        for (int64_t i = 0; i < end && interpolates; i++) is_removed[i] = 0;
        if (status == ST_CLI_OK) status = keep_places(signal, is_removed);
        if (status == ST_CLI_OK) st_samples_remove(signal, is_removed);
    }
    free(is_removed);
    return status;
}

/* ---- sentinels ---- */

/* Whether `value` is rare, lies far outside the range of the other samples, and has at least a quarter of their energy. */
static int is_sentinel(const double *samples, int64_t count, double value) {
    double low = (double)INFINITY, high = -(double)INFINITY, mean = 0, energy = 0, others = 0;
    for (int64_t i = 0; i < count; i++) {
        if (samples[i] == value || isnan(samples[i])) continue;
        if (samples[i] < low) low = samples[i];
        if (samples[i] > high) high = samples[i];
        mean += samples[i];
        others++;
    }
    mean /= fmax(others, 1);
    if (others < ST_TONES_LEAST_NUMBERS || low == high || fabs(value - mean) < 4 * (high - low)) return 0;
    double occurrences = 0;
    for (int64_t i = 0; i < count; i++) {
        occurrences += samples[i] == value;
        if (samples[i] != value && !isnan(samples[i])) energy += (samples[i] - mean) * (samples[i] - mean);
    }
    return 10 * occurrences <= others && occurrences * (value - mean) * (value - mean) > energy / 4;
}

void st_samples_note_sentinels(const st_signal *signal) {
    for (int64_t row = 0; row < signal->outer && !signal->quiet; row++) {
        const double *const samples = row_of(signal, row);
        double extremes[2] = {(double)INFINITY, -(double)INFINITY};
        for (int64_t i = 0; i < signal->cols; i++) {
            if (samples[i] < extremes[0]) extremes[0] = samples[i];
            if (samples[i] > extremes[1]) extremes[1] = samples[i];
        }
        for (int i = 0; i < 2; i++) {
            char text[32];
            if (!is_sentinel(samples, signal->cols, extremes[i])) continue;
            st_format_exact(extremes[i], 0, text);
            st_signal_note(signal, "the outlier %s%s%s dominates the spectrum; if it marks a missing value, add --null %s", text,
                           signal->names[row][0] != '\0' ? " in column " : "", signal->names[row], text);
        }
    }
}
