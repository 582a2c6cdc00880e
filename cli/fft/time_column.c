/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* time_column.c - a column of times, as steps from the first: (t - first) / step, where the step is the usual one between two rows. */
#include "fft/time_column.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "commands.h"
#include "options.h"

/* Pauses may make the times span so many steps for each row, or LEAST_SPAN: transforms take memory by the span. */
enum { SPAN_A_ROW = 16, LEAST_SPAN = 1 << 20 };

typedef struct timeline {
    double *times; /* from `first` */
    double first;
    int64_t count, rising, falling;
    int64_t turn; /* the first line whose time does not go on as those before; 0: none */
    int is_dates, is_clock, is_in_seconds;
    char name[ST_SIGNAL_NAME];
} timeline;

static void take_time(timeline *line, st_delimited *reader, const st_delimited_block *block, int64_t at) {
    const double rest = block->rests == NULL ? 0 : block->rests[at] * (line->is_dates ? 1e-9 : 1);
    if (line->count == 0) line->first = block->values[at];
    /* A clock begins anew at midnight. */
    if (line->is_clock && line->count > 0 && block->values[at] < 3600 && line->first + line->times[line->count - 1] >= 23 * 3600 &&
        line->first + line->times[line->count - 1] < 24 * 3600)
        line->first -= 24 * 3600;
    const double time = line->times[line->count] = block->values[at] - line->first + rest;
    const double before = line->times[line->count > 0 ? line->count - 1 : 0];
    line->count++;
    line->rising += time > before;
    line->falling += time < before;
    const int goes_on = isfinite(time) && (line->rising == line->count - 1 || line->falling == line->count - 1);
    if (!goes_on && line->turn == 0 && st_delimited_line(reader, at, &line->turn) != ST_OK) line->turn = -1;
}

/* Up to `most` times and one more, as numbers or as dates. */
static st_status read_times(const st_input *table, const char *column, int32_t cells, int64_t most, timeline *line) {
    st_delimited_options options = table->options.text;
    st_delimited_info info = {.struct_size = sizeof info};
    st_delimited_block block = {.struct_size = sizeof block, .count = 1};
    st_delimited *reader = NULL;
    options.column = column;
    options.cells = cells;
    *line = (timeline){.times = line->times, .is_dates = cells == ST_CELLS_DATES};
    st_status status = st_delimited_open(NULL, table->options.path, &options, &reader);
    if (status != ST_OK) return status;
    if (st_delimited_get_info(reader, &info) == ST_OK) snprintf(line->name, sizeof line->name, "%s", info.column);
    line->is_clock = info.cells == ST_CELLS_DURATIONS;
    line->is_in_seconds = line->is_dates || line->is_clock;
    while (status == ST_OK && block.count > 0 && line->count <= most && !st_cli_interrupted()) {
        status = st_delimited_next(reader, &block);
        for (int64_t at = 0; status == ST_OK && at < block.count && line->count <= most; at++) take_time(line, reader, &block, at);
    }
    st_delimited_close(reader);
    return status;
}

static int begins_with_number(const st_input *table, const char *column) {
    st_delimited_options options = table->options.text;
    st_delimited_block block = {.struct_size = sizeof block};
    st_delimited *reader = NULL;
    options.column = column;
    options.missing = ST_MISSING_ANY;
    if (st_delimited_open(NULL, table->options.path, &options, &reader) != ST_OK) return 0;
    const int does = st_delimited_next(reader, &block) == ST_OK && block.count > 0 && block.records[0] == 0;
    st_delimited_close(reader);
    return does;
}

/* Seconds of a date written as 202401, 20240131, 202401312359 or 20240131235959, from a day long ago; 0: the number is none. */
static double seconds_of(double number) {
    const double whole = number < 1e6 ? (100 * number + 1) * 1e6 : number < 1e8 ? number * 1e6 : number < 1e12 ? number * 100 : number;
    if (!(whole >= 16000101e6 && whole < 22010101e6) || number != floor(number)) return 0;
    const int64_t date = (int64_t)whole / 1000000, hour = (int64_t)whole / 10000 % 100, minute = (int64_t)whole / 100 % 100;
    const int64_t day = date % 100, month = date / 100 % 100, year = date / 10000 - (month < 3), second = (int64_t)whole % 100;
    if (day < 1 || day > 31 || month < 1 || month > 12 || hour > 23 || minute > 59 || second > 59) return 0;
    const int64_t days = 365 * year + year / 4 - year / 100 + year / 400 + (153 * ((month + 9) % 12) + 2) / 5 + day;
    return (double)(86400 * days + 3600 * hour + 60 * minute + second);
}

/* Such dates would look like a counter that loses rows at the end of each hour, month or year. */
static void find_packed_dates(timeline *line) {
    if (line->is_in_seconds || fabs(line->times[line->count - 1]) < (double)line->count) return;
    for (int64_t i = 0; i < line->count; i++)
        if (seconds_of(line->first + line->times[i]) == 0) return;
    for (int64_t i = 0; i < line->count; i++) line->times[i] = seconds_of(line->first + line->times[i]) - seconds_of(line->first);
    line->is_dates = line->is_in_seconds = 1;
}

static int compare(const void *a, const void *b) {
    const double first = *(const double *)a, second = *(const double *)b;
    return (first > second) - (first < second);
}

typedef struct usual_step {
    double step;    /* 0: no memory */
    int is_regular; /* nine tenths are within 1 % of their median */
    int is_grid;    /* nine tenths are about a whole number of steps */
    int is_rounded; /* rows are even, and their times have too few digits to show it */
} usual_step;

/* Steps of two lengths, a last digit apart, that keep the times within it of even ones. Lost rows make that nearly a whole step. */
static int is_rounded(const timeline *line, const double *steps, size_t count) {
    const double mean = (line->times[count] - line->times[0]) / (double)count;
    double low = 0, high = 0;
    for (size_t i = 0; i < count; i++) {
        if (fmin(steps[i] - steps[0], steps[count - 1] - steps[i]) > 1e-3 * steps[0]) return 0;
        low = fmin(low, (line->times[i] - line->times[0]) / mean - (double)i);
        high = fmax(high, (line->times[i] - line->times[0]) / mean - (double)i);
    }
    const double digit = (steps[count - 1] - steps[0]) / fabs(mean);
    return count >= 16 && digit < 0.85 && high - low <= 2 * digit; /* the mean is of rounded times, too */
}

/* Where steps are about whole numbers of the short ones, the span tells these best, as times are rounded and months differ. */
static usual_step find_step(const timeline *line) {
    const size_t count = (size_t)line->count - 1;
    double *const steps = malloc(count * sizeof *steps), sum = 0, shorts = 0, near = 0, whole = 0, counted = 0;
    if (steps == NULL) return (usual_step){.step = 0};
    for (size_t i = 0; i < count; i++) steps[i] = fabs(line->times[i + 1] - line->times[i]);
    qsort(steps, count, sizeof *steps, compare);
    const double median = steps[(count - 1) / 2], low = steps[count / 5], span = fabs(line->times[count] - line->times[0]);
    for (size_t i = 0; i < count; i++)
        if (steps[i] <= 1.51 * low && 1.51 * steps[i] >= low) sum += steps[i], shorts++;
    for (size_t i = 0; i < count; i++) {
        const double ratio = steps[i] / (sum / shorts), nearest = fmax(1, round(ratio));
        near += fabs(steps[i] / median - 1) <= 0.01;
        whole += fabs(ratio - nearest) <= 0.25;
        counted += nearest;
    }
    usual_step usual = {median, near >= 0.9 * (double)count, whole >= 0.9 * (double)count, is_rounded(line, steps, count)};
    if (usual.is_rounded || usual.is_grid) usual.step = span / (usual.is_rounded ? (double)count : counted);
    free(steps);
    return usual;
}

/* Turns the times into the signal's places, where rows are not even. */
static void take_places(st_signal *signal, timeline *line, const usual_step *usual) {
    const double step = usual->step;
    const double first = line->times[0];
    int is_even = 1;
    for (int64_t i = 0; i < line->count; i++) {
        line->times[i] = fabs(line->times[i] - first) / step;
        is_even = is_even && fabs(line->times[i] - (double)i) < 0.01;
    }
    memcpy(signal->time.name, line->name, sizeof line->name);
    signal->time.step = step;
    signal->time.is_in_seconds = line->is_in_seconds;
    if (is_even || usual->is_rounded) return;
    signal->places = line->times;
    line->times = NULL;
}

static int settle(st_signal *signal, const st_input *table, timeline *line, int is_named) {
    if (!is_named && (line->count != signal->cols || line->rising != line->count - 1 || line->turn != 0)) return ST_CLI_OK;
    for (int64_t row = 0; row < signal->outer && !is_named; row++)
        if (strcmp(signal->names[row], line->name) == 0) return ST_CLI_OK;
    if (line->count != signal->cols)
        return st_cli_fail(signal->command,
                           "%s: column %s has not as many times as there are numbers; say by --header whether line 1 has names",
                           table->name, line->name);
    if (line->turn != 0)
        return st_cli_fail(signal->command,
                           "%s, line %lld: the time in column %s stands still, turns or is not finite; sort the rows, or give --rate alone",
                           table->name, (long long)line->turn, line->name);
    if (line->count < 2) return ST_CLI_OK;
    find_packed_dates(line);
    const usual_step usual = find_step(line);
    const double step = usual.step, span = fabs(line->times[line->count - 1] - line->times[0]) / step;
    if (step == 0) return st_signal_no_memory(signal);
    if (!is_named && !line->is_dates && !usual.is_regular) {
        if (usual.is_grid && !usual.is_rounded && span > (double)line->count)
            st_signal_note(signal, "rows are taken as they stand; if column %s has their times, some are lost: add --time %s", line->name,
                           line->name);
        return ST_CLI_OK;
    }
    if (isfinite(1 / step) && span <= fmax(LEAST_SPAN, SPAN_A_ROW * (double)line->count)) {
        take_places(signal, line, &usual);
        return ST_CLI_OK;
    }
    if (is_named)
        return st_cli_fail(signal->command, "%s: column %s spans %.0f steps with %lld rows; cut the file at its pauses", table->name,
                           line->name, span, (long long)line->count);
    st_signal_note(signal, "column %s spans %.0f steps with %lld rows, which are taken as they stand; cut the file at its pauses",
                   line->name, span, (long long)line->count);
    return ST_CLI_OK;
}

int st_time_column_read(st_signal *signal, const st_input *table, const char *column) {
    st_input named = {.options = table->options};
    timeline line = {.times = malloc((size_t)(signal->cols + 1) * sizeof(double))};
    if (line.times == NULL) return st_signal_no_memory(signal);
    const char *const which = column != NULL ? column : "1";
    st_status read = read_times(table, which, ST_CELLS_NUMBERS, signal->cols, &line);
    if (read == ST_E_FORMAT && line.count == 0) {
        /* What has numbers in its first line is no column of dates, and its own reason stands. */
        const int is_numbers = begins_with_number(table, which);
        read = read_times(table, which, is_numbers ? ST_CELLS_NUMBERS : ST_CELLS_DATES, signal->cols, &line);
    }
    named.options.column_word = "time";
    const int status = st_cli_interrupted() ? ST_CLI_INTERRUPTED
                       : read == ST_OK      ? settle(signal, table, &line, column != NULL)
                       : column != NULL     ? st_input_fail_text(&named, read)
                                            : ST_CLI_OK;
    if (column != NULL && signal->time.step > 0) {
        signal->rate = 1 / signal->time.step;
        signal->is_in_seconds = signal->time.is_in_seconds;
    }
    free(line.times);
    return status;
}
