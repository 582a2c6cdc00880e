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
    int is_dates, is_in_seconds;
    char name[ST_SIGNAL_NAME];
} timeline;

static void take_time(timeline *line, st_delimited *reader, const st_delimited_block *block, int64_t at) {
    const double rest = block->rests == NULL ? 0 : block->rests[at] * (line->is_dates ? 1e-9 : 1);
    if (line->count == 0) line->first = block->values[at];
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
    while (status == ST_OK && block.count > 0 && line->count <= most && !st_cli_interrupted()) {
        status = st_delimited_next(reader, &block);
        for (int64_t at = 0; status == ST_OK && at < block.count && line->count <= most; at++) take_time(line, reader, &block, at);
    }
    if (st_delimited_get_info(reader, &info) == ST_OK) snprintf(line->name, sizeof line->name, "%s", info.column);
    line->is_in_seconds = line->is_dates || info.cells == ST_CELLS_DURATIONS;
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

/* Days of a date written as 20240131, or as 202401 with day 1, from the 1st of March of the year 0; 0: the number is none. */
static double day_of(double number, int has_day) {
    const double whole = has_day ? number : 100 * number + 1;
    if (!(whole >= 16000101 && whole <= 22001231) || number != floor(number)) return 0;
    const int64_t day = (int64_t)whole % 100, month = (int64_t)whole / 100 % 100, year = (int64_t)whole / 10000 - (month < 3);
    if (day < 1 || day > 31 || month < 1 || month > 12) return 0;
    const int64_t days = 365 * year + year / 4 - year / 100 + year / 400 + (153 * ((month + 9) % 12) + 2) / 5 + day;
    return (double)days;
}

/* Such dates would look like a counter that loses rows at the end of each month, or year. */
static void find_packed_dates(timeline *line) {
    const int has_day = line->first > 1e7;
    if (line->is_in_seconds || fabs(line->times[line->count - 1]) < (double)line->count) return;
    for (int64_t i = 0; i < line->count; i++)
        if (day_of(line->first + line->times[i], has_day) == 0) return;
    for (int64_t i = 0; i < line->count; i++)
        line->times[i] = 86400 * (day_of(line->first + line->times[i], has_day) - day_of(line->first, has_day));
    line->is_dates = line->is_in_seconds = 1;
}

static int compare(const void *a, const void *b) {
    const double first = *(const double *)a, second = *(const double *)b;
    return (first > second) - (first < second);
}

/*
 * The usual step: the median. Where nearly all are about a whole number of these, the span tells it better, as times are rounded and
 * months differ. *regular: the share of steps within 1 % of the median. 0: no memory.
 */
static double find_step(const timeline *line, double *regular) {
    const size_t count = (size_t)line->count - 1;
    double *const steps = malloc(count * sizeof *steps), near = 0, whole = 0, counted = 0;
    if (steps == NULL) return 0;
    for (size_t i = 0; i < count; i++) steps[i] = fabs(line->times[i + 1] - line->times[i]);
    qsort(steps, count, sizeof *steps, compare);
    const double median = steps[(count - 1) / 2];
    for (size_t i = 0; i < count; i++) {
        const double ratio = steps[i] / median, nearest = fmax(1, round(ratio));
        near += fabs(ratio - 1) <= 0.01;
        whole += fabs(ratio - nearest) <= 0.15;
        counted += nearest;
    }
    free(steps);
    *regular = near / (double)count;
    return whole >= 0.9 * (double)count ? fabs(line->times[count] - line->times[0]) / counted : median;
}

/* Turns the times into the signal's places, where rows are not even. */
static void take_places(st_signal *signal, timeline *line, double step) {
    const double first = line->times[0];
    int is_even = 1;
    for (int64_t i = 0; i < line->count; i++) {
        line->times[i] = fabs(line->times[i] - first) / step;
        is_even = is_even && fabs(line->times[i] - (double)i) < 0.01;
    }
    memcpy(signal->time.name, line->name, sizeof line->name);
    signal->time.step = step;
    signal->time.is_in_seconds = line->is_in_seconds;
    if (is_even) return;
    signal->places = line->times;
    line->times = NULL;
}

static int settle(st_signal *signal, const st_input *table, timeline *line, int is_named) {
    double regular = 0;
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
    const double step = find_step(line, &regular), span = fabs(line->times[line->count - 1] - line->times[0]) / step;
    if (step == 0) return st_signal_no_memory(signal);
    if (!is_named && !line->is_dates && regular < 0.9) return ST_CLI_OK;
    if (isfinite(1 / step) && span <= fmax(LEAST_SPAN, SPAN_A_ROW * (double)line->count)) {
        take_places(signal, line, step);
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
