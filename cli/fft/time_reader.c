/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* time_reader.c - tries the readings of a time column in turn, with one pass over the file for each. */
#include "fft/time_reader.h"

#include <stdio.h>
#include <string.h>

#include "support/interrupt.h"

static void take_time(st_time_cells *found, st_delimited *reader, const st_delimited_block *block, int64_t at) {
    st_times *times = &found->times;
    const double rest = block->rests == NULL ? 0 : block->rests[at] * (found->cells == ST_CELLS_DATES ? 1e-9 : 1);
    const char *cell;
    int64_t length;
    if (isnan(block->values[at]) && found->options.missing != ST_MISSING_REFUSED) return;
    if (times->count == 0) times->origin = block->values[at];
    if (times->count == 0 && st_delimited_text(reader, at, ST_TEXT_NUMBER, &cell, &length) == ST_OK)
        snprintf(found->first_cell, sizeof found->first_cell, "%.*s", (int)length, cell);
    found->records[times->count] = block->records[at];
    times->offsets[times->count++] = block->values[at] - times->origin + rest;
}

static st_status read_pass(const st_input *table, const st_delimited_options *options, st_time_cells *found) {
    st_delimited_info info = {.struct_size = sizeof info};
    st_delimited_block block = {.struct_size = sizeof block, .count = 1};
    st_delimited *reader = NULL;
    found->options = *options;
    found->times.count = 0;
    st_status status = st_delimited_open(NULL, table->options.path, options, &reader);
    if (status == ST_OK) status = st_delimited_get_info(reader, &info);
    if (status == ST_OK) {
        snprintf(found->name, sizeof found->name, "%s", info.column);
        snprintf(found->unit, sizeof found->unit, "%s", info.column_unit);
        found->cells = info.cells;
        found->parts = info.time_parts;
        found->position = info.position;
    }
    while (status == ST_OK && block.count > 0 && found->times.count < found->room && !st_cli_interrupted()) {
        status = st_delimited_next(reader, &block);
        for (int64_t at = 0; status == ST_OK && at < block.count && found->times.count < found->room; at++)
            take_time(found, reader, &block, at);
    }
    if (status == ST_OK) status = st_delimited_get_info(reader, &info);
    found->rows = info.records;
    st_delimited_close(reader);
    return status;
}

static int begins_with_number(const st_input *table, st_delimited_options options) {
    enum { FIRST_ROWS = 4 };
    st_delimited_block block = {.struct_size = sizeof block};
    st_delimited *reader = NULL;
    options.missing = ST_MISSING_ANY;
    if (st_delimited_open(NULL, table->options.path, &options, &reader) != ST_OK) return 0;
    const int does = st_delimited_next(reader, &block) == ST_OK && block.count > 0 && block.records[0] < FIRST_ROWS;
    st_delimited_close(reader);
    return does;
}

/* The same options, but a cell that cannot be read is an error, so that a wrong reading fails. */
static st_delimited_options for_trial(st_delimited_options options) {
    if (options.missing == ST_MISSING_ANY) options.missing = ST_MISSING_LEFT_OUT;
    return options;
}

/*
 * The first lines of a fast logger are all from one day, such as 03/01/24, and do not show the order. It does not matter if the log stays
 * within that day. If the log goes on to 03/02/24, that is the next day and not a month later. Returns ST_DAY_AUTO if doubt remains.
 */
static int32_t choose_day_order(const st_input *table, const st_delimited_options *options, st_time_cells *found) {
    static const char *const names[] = {NULL, "day first", "month first", "year first"};
    st_delimited_options trial = for_trial(*options);
    double shortest = (double)INFINITY, longest = 0;
    int32_t best = ST_DAY_AUTO;
    int64_t count = 0;
    for (trial.day = ST_DAY_FIRST; trial.day <= ST_YEAR_FIRST; trial.day++) {
        if (read_pass(table, &trial, found) != ST_OK || found->times.count == 0) continue;
        count = found->times.count;
        const double span = fabs(found->times.offsets[count - 1]);
        longest = fmax(longest, span);
        if (span < shortest) shortest = span, best = trial.day;
    }
    if (best == ST_DAY_AUTO || shortest == longest) return best;
    const int has_several_rows_a_day = 2 * shortest <= 86400 * (double)count;
    found->guess = has_several_rows_a_day ? names[best] : NULL;
    return has_several_rows_a_day ? best : ST_DAY_AUTO;
}

static st_status read_dates(const st_input *table, st_delimited_options options, st_time_cells *found) {
    found->guess = NULL;
    const st_status status = read_pass(table, &options, found);
    if (status != ST_E_FORMAT || options.day != ST_DAY_AUTO || options.time_format != NULL) return status;
    options.day = choose_day_order(table, &options, found);
    return read_pass(table, &options, found);
}

/* Whether the next column begins with a time of day, and the dates of this one have none. */
static int precedes_times_of_day(const st_input *table, const st_delimited_options *options, st_time_cells *found) {
    st_delimited_options probe = *options;
    st_delimited_block block = {.struct_size = sizeof block};
    st_delimited_info info = {.struct_size = sizeof info};
    st_delimited *reader = NULL;
    const char *cell = "";
    int64_t length = 0;
    if ((found->parts & ST_TIME_HAS_CLOCK) != 0 || found->position == 0 || options->time_format != NULL) return 0;
    snprintf(found->pair, sizeof found->pair, "%lld,%lld", (long long)found->position, (long long)found->position + 1);
    probe.column = strchr(found->pair, ',') + 1;
    probe.cells = ST_CELLS_TEXT;
    if (st_delimited_open(NULL, table->options.path, &probe, &reader) != ST_OK) return 0;
    const int does = st_delimited_get_info(reader, &info) == ST_OK && info.position == found->position + 1 &&
                     st_delimited_next(reader, &block) == ST_OK && block.count > 0 &&
                     st_delimited_text(reader, 0, ST_TEXT_NUMBER, &cell, &length) == ST_OK && memchr(cell, ':', (size_t)length) != NULL;
    st_delimited_close(reader);
    return does;
}

/* Dates that repeat are joined with the times of day in the next column, if it has them. */
static st_status read_dates_and_times(const st_input *table, const st_delimited_options *options, st_time_cells *found) {
    const st_status status = read_dates(table, *options, found);
    if (status != ST_OK || st_times_count_repeats(&found->times) == 0 || !precedes_times_of_day(table, options, found)) return status;
    st_delimited_options joined = *options;
    joined.column = found->pair;
    return read_dates(table, joined, found) == ST_OK ? ST_OK : read_dates(table, *options, found);
}

st_status st_time_cells_read(const st_input *table, const char *column, const char *time_format, st_time_cells *found) {
    st_delimited_options numbers = table->options.text;
    numbers.column = column;
    numbers.cells = ST_CELLS_NUMBERS;
    numbers.unit = numbers.null = NULL;
    st_delimited_options dates = numbers;
    dates.cells = ST_CELLS_DATES;
    dates.time_format = time_format;
    if (time_format != NULL) return read_dates(table, dates, found);
    const st_delimited_options trial = for_trial(numbers);
    const st_status status = read_pass(table, &trial, found);
    if (status == ST_E_ARGUMENT && strchr(column, ',') != NULL) return read_dates(table, dates, found);
    if (status != ST_E_FORMAT) return status;
    /* A column that begins with numbers has no dates, so the error is about its numbers. */
    if (found->times.count > 0 || begins_with_number(table, numbers)) return read_pass(table, &numbers, found);
    return read_dates_and_times(table, &dates, found);
}

int st_time_cells_begin_with_date(const st_input *table, const char *column) {
    st_delimited_options options = table->options.text;
    options.column = column;
    options.unit = options.null = NULL;
    options.cells = ST_CELLS_DATES;
    for (options.day = ST_DAY_FIRST; options.day <= ST_YEAR_FIRST; options.day++)
        if (begins_with_number(table, options)) return 1;
    return 0;
}

int64_t st_time_cells_line(const st_input *table, const st_time_cells *found, int64_t record) {
    st_delimited_block block = {.struct_size = sizeof block};
    st_delimited *reader = NULL;
    int64_t line = -1, at = 0;
    if (st_delimited_open(NULL, table->options.path, &found->options, &reader) != ST_OK) return -1;
    while (st_delimited_next(reader, &block) == ST_OK && block.count > 0 && block.records[block.count - 1] < record) continue;
    while (at < block.count && block.records[at] < record) at++;
    if (st_delimited_line(reader, at, &line) != ST_OK) line = -1;
    st_delimited_close(reader);
    return line;
}
