/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* time_column.c - converts a time column to steps from the first row: (t - first) / step, where step is the typical interval. */
#include "fft/time_column.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "fft/lost_samples.h"
#include "fft/row_times.h"
#include "fft/time_reader.h"
#include "support/interrupt.h"
#include "support/options.h"
#include "support/shell_quote.h"
#include "text/element_numbers.h"

/* Pauses may make the times span so many steps for each row, or LEAST_SPAN: transforms take memory by the span. */
enum { SPAN_A_ROW = 16, LEAST_SPAN = 1 << 20 };

enum { REASON = ST_SIGNAL_NAME + 256 };

const char *const st_time_readings[] = {"auto", "number", "hh:mm", "mm:ss", "utc", NULL};

typedef struct timeline {
    st_time_cells column;
    int32_t reading; /* ST_TIME_AS_* */
    int is_dates, is_in_seconds;
    int is_sequence; /* the column counts the intervals that the header gives */

    /* What was assumed. */
    const st_stamp_layout *layout;
    int may_be_hours;
    int64_t dst_jumps;
    double first_dst_jump;
    int64_t untimed;  /* rows with a number but no time */
    int64_t doubled;  /* rows that repeat the one before */
    char *is_doubled; /* for each row; NULL if none is */
    double mean_rate; /* if timestamps repeat; otherwise 0 */
} timeline;

const char *st_time_argument(const char *name, char argument[ST_TIME_ARGUMENT]) {
    st_shell_quote(argument, ST_TIME_ARGUMENT, name, strlen(name));
    return argument;
}

/* Whether a row of units or the name says that the numbers are seconds. */
static int is_labeled_seconds(const st_time_cells *column) {
    static const char *const units[] = {"s", "sec", "second", "seconds"};
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++)
        if (strcasecmp(column->unit, units[i]) == 0) return 1;
    return strstr(column->name, "(s)") != NULL || strstr(column->name, "[s]") != NULL;
}

/* Whether the column is a clock with two parts, as in 08:30. */
static int is_short_clock(const timeline *line) {
    const char *colon = strchr(line->column.first_cell, ':');
    return line->column.cells == ST_CELLS_DURATIONS && colon != NULL && strpbrk(colon + 1, ":Mm") == NULL;
}

/* The reader takes such a clock as minutes and seconds. */
static void read_short_clock(timeline *line) {
    st_times *times = &line->column.times;
    line->may_be_hours = line->reading == ST_TIME_AS_AUTO;
    for (int64_t i = 0; i < times->count; i++) {
        const double seconds = times->origin + times->offsets[i];
        line->may_be_hours &= seconds == floor(seconds);
        if (line->reading == ST_TIME_AS_HOURS) times->offsets[i] *= 60;
    }
    if (line->reading == ST_TIME_AS_HOURS) times->origin *= 60;
}

/* Turns what the column shows into elapsed time. */
static int interpret(st_signal *signal, timeline *line) {
    st_times *times = &line->column.times;
    const int32_t cells = line->column.cells, parts = line->column.parts;
    line->is_dates = cells == ST_CELLS_DATES && (parts == 0 || (parts & ST_TIME_HAS_DAY) != 0);
    line->is_in_seconds = cells != ST_CELLS_NUMBERS || line->is_sequence;
    const int lacks_year = line->is_dates && parts != 0 && (parts & ST_TIME_HAS_YEAR) == 0;
    for (int64_t i = 0; i < times->count && line->is_sequence; i++) times->offsets[i] *= signal->interval;
    if (is_short_clock(line)) read_short_clock(line);
    if (cells == ST_CELLS_DATES && !line->is_dates) times->origin = fmod(times->origin, 86400);
    if (cells != ST_CELLS_NUMBERS && !line->is_dates) st_times_pass_midnight(times);
    if (lacks_year) st_times_pass_new_year(times);
    if (!line->is_in_seconds && line->reading != ST_TIME_AS_NUMBER && !is_labeled_seconds(&line->column)) {
        const int digits = (int)strspn(line->column.first_cell + strspn(line->column.first_cell, " "), "0123456789");
        if (st_times_unpack(&line->column.times, digits, line->column.options.day, &line->layout) != 0) return st_signal_no_memory(signal);
        line->is_in_seconds = line->layout != NULL;
        line->is_dates = line->layout != NULL && line->layout->has_date;
    }
    if (line->is_dates && line->reading != ST_TIME_AS_UTC && !lacks_year && (parts & ST_TIME_HAS_ZONE) == 0)
        line->dst_jumps = st_times_remove_dst(&line->column.times, &line->first_dst_jump);
    const int fits = line->reading == ST_TIME_AS_NUMBER ? line->column.cells == ST_CELLS_NUMBERS
                     : line->reading == ST_TIME_AS_UTC  ? line->is_dates
                                                        : line->reading == ST_TIME_AS_AUTO || is_short_clock(line);
    if (fits) return ST_CLI_OK;
    return st_cli_usage(signal->command, "--time-as: %s does not describe the times in column %s; leave it out",
                        st_time_readings[line->reading], line->column.name);
}

static int is_near_integer(double value) { return round(value) >= 1 && fabs(value / round(value) - 1) < 1e-3; }

/* Excel counts days since 1899-12-30: whether the numbers are such dates of 1954 to 2118, a round step of the clock apart. */
static int may_be_excel_dates(const timeline *line, double step) {
    const double origin = line->column.times.origin, seconds = 86400 * step;
    const char *const name = line->column.name;
    if (line->is_in_seconds || line->reading != ST_TIME_AS_AUTO || is_labeled_seconds(&line->column)) return 0;
    if (origin < 20000 || origin >= 80000) return 0;
    if (strstr(name, "date") != NULL || strstr(name, "Date") != NULL || strstr(name, "DATE") != NULL) return 1;
    const double unit = seconds < 0.999 ? 0 : seconds < 59.9 ? 1 : seconds < 3590 ? 60 : 3600;
    if (unit == 0) return is_near_integer(1 / seconds);
    return step < 0.9 && is_near_integer(seconds / unit) && is_near_integer((unit == 3600 ? 24 : 60) * unit / seconds);
}

static void note_repairs(const st_signal *signal, const timeline *line) {
    const char *const name = line->column.name;
    if (line->column.options.column == line->column.pair) st_signal_note(signal, "columns %s were read as a date and its time", name);
    if (line->column.guess != NULL)
        st_signal_note(signal, "the dates in column %s were read with the %s; --type dmy, mdy or ymd sets the order", name,
                       line->column.guess);
    if (line->doubled > 0)
        st_signal_note(signal, "dropped %lld doubled row%s, with the time and the numbers of the row before", (long long)line->doubled,
                       line->doubled == 1 ? "" : "s");
    if (line->untimed > 0)
        st_signal_note(signal, "interpolated %lld missing time%s in column %s", (long long)line->untimed, line->untimed == 1 ? "" : "s",
                       name);
    if (line->mean_rate > 0)
        st_signal_note(signal, "times repeat in column %s, so rows were spaced evenly at their mean rate of %.7g per %s", name,
                       line->mean_rate, line->is_in_seconds ? "second" : "unit");
}

static void note_assumptions(const st_signal *signal, const timeline *line, double step) {
    char day[32], quoted[ST_TIME_ARGUMENT];
    const char *const argument = st_time_argument(line->column.name, quoted);
    note_repairs(signal, line);
    if (line->is_sequence) st_signal_note(signal, "the header's Increment gives a sample rate of %.7g Hz", 1 / signal->interval);
    if (line->column.unit[0] != '\0' && !line->is_in_seconds && !is_labeled_seconds(&line->column))
        st_signal_note(signal, "column %s is in %s; with --time %s, frequencies are per %s", line->column.name, line->column.unit, argument,
                       line->column.unit);
    if (may_be_excel_dates(line, step))
        st_signal_note(signal, "column %s may have Excel's serial dates, whose unit is a day; with --time %s, frequencies are per day",
                       line->column.name, argument);
    if (line->layout != NULL && !line->layout->is_certain)
        st_signal_note(signal, "column %s was read as %s; --time %s --time-as number reads plain numbers%s", line->column.name,
                       line->layout->name, argument,
                       strchr("DM", line->layout->name[0]) != NULL ? ", and --type dmy or mdy sets the order" : "");
    if (line->may_be_hours)
        st_signal_note(signal, "column %s was read as minutes and seconds; --time %s --time-as hh:mm reads hours and minutes",
                       line->column.name, argument);
    if (line->dst_jumps == 0) return;
    st_format_date(line->first_dst_jump, 0, day);
    st_signal_note(signal,
                   "column %s jumps by an hour on %.10s%s, which was taken as daylight saving time; --time %s --time-as utc keeps it",
                   line->column.name, day, line->dst_jumps > 1 ? " and later" : "", argument);
}

typedef struct usual_step {
    double step;    /* 0: no memory */
    int is_regular; /* nine tenths are within 1 % of their median, or --rate confirms the short ones */
    int is_grid;    /* nine tenths are about a whole number of steps */
    int is_rounded; /* rows are even, and their times have too few digits to show it */
} usual_step;

/* Steps of two lengths, a last digit apart, that keep the times within it of even ones. Lost rows make that nearly a whole step. */
static int is_rounded(const timeline *line, const double *steps, double shortest, double longest) {
    const size_t count = (size_t)line->column.times.count - 1;
    const double mean = (line->column.times.offsets[count] - line->column.times.offsets[0]) / (double)count;
    double low = 0, high = 0;
    for (size_t i = 0; i < count; i++) {
        if (fmin(steps[i] - shortest, longest - steps[i]) > 1e-3 * shortest) return 0;
        low = fmin(low, (line->column.times.offsets[i] - line->column.times.offsets[0]) / mean - (double)i);
        high = fmax(high, (line->column.times.offsets[i] - line->column.times.offsets[0]) / mean - (double)i);
    }
    const double digit = (longest - shortest) / fabs(mean);
    return count >= 16 && digit < 0.85 && high - low <= 2 * digit; /* the mean is of rounded times, too */
}

/* Whether a step is that of the rate, in its unit of time or in thousandths, millionths and so on. */
static int fits_rate(double step, double rate) { return rate > 0 && fabs(remainder(log(step * rate), log(1000))) < 0.005; }

/* Whether a step is within 3% of that of a nominal rate, which may also be per minute, hour or day. */
static int is_near_rate(double step, double rate) {
    static const double units[] = {1, 24, 60, 1440, 3600, 86400};
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++)
        if (fabs(remainder(log(step * rate / units[i]), log(1000))) < 0.03) return 1;
    return 0;
}

/* Where steps are about whole numbers of the short ones, the span tells these best, as times are rounded and months differ. */
static usual_step find_step(const timeline *line, double rate) {
    const size_t count = (size_t)line->column.times.count - 1;
    double *const steps = malloc(count * sizeof *steps), sum = 0, shorts = 0, near = 0, whole = 0, counted = 0;
    if (steps == NULL) return (usual_step){.step = 0};
    for (size_t i = 0; i < count; i++) steps[i] = fabs(line->column.times.offsets[i + 1] - line->column.times.offsets[i]);

    const int64_t ranks[] = {0, (int64_t)count / 5, ((int64_t)count - 1) / 2, (int64_t)count - 1};
    double ranked[4];
    st_order_statistics_request request;
    st_order_statistics_request_init(&request, 1, (int64_t)count, 4);
    request.dtype = ST_F64;
    request.threads = 1;
    if (st_order_statistics(NULL, &request, steps, ranks, ranked) != ST_OK) {
        free(steps);
        return (usual_step){.step = 0};
    }

    const double shortest = ranked[0], low = ranked[1], median = ranked[2], longest = ranked[3];
    const double span = fabs(line->column.times.offsets[count] - line->column.times.offsets[0]);
    for (size_t i = 0; i < count; i++)
        if (steps[i] <= 1.51 * low && 1.51 * steps[i] >= low) sum += steps[i], shorts++;
    for (size_t i = 0; i < count; i++) {
        const double ratio = steps[i] / (sum / shorts), nearest = fmax(1, round(ratio));
        near += fabs(steps[i] / median - 1) <= 0.01;
        whole += fabs(ratio - nearest) <= 0.25;
        counted += nearest;
    }
    const int is_grid = whole >= 0.9 * (double)count;
    const int has_gaps = is_grid && fits_rate(sum / shorts, rate) && !fits_rate(span / (double)count, rate);
    /* Rounded times look like the loss of every third to sixth row. A rate tells them apart, since it is that of their mean step. */
    const int is_lossy = has_gaps || (rate > 0 && counted > (double)count && !is_near_rate(span / (double)count, rate));
    usual_step usual = {median, has_gaps || near >= 0.9 * (double)count, is_grid, !is_lossy && is_rounded(line, steps, shortest, longest)};
    if (usual.is_rounded || usual.is_grid) usual.step = span / (usual.is_rounded ? (double)count : counted);
    free(steps);
    return usual;
}

/* Turns the times into the signal's places, where rows are not even. */
static void take_places(st_signal *signal, timeline *line, const usual_step *usual) {
    const double step = usual->step;
    const double first = line->column.times.offsets[0];
    int is_even = 1;
    signal->time.falls = line->column.times.offsets[1] < first;
    for (int64_t i = 0; i < line->column.times.count; i++) {
        line->column.times.offsets[i] = fabs(line->column.times.offsets[i] - first) / step;
        is_even = is_even && fabs(line->column.times.offsets[i] - (double)i) < 0.01;
    }
    memcpy(signal->time.name, line->column.name, sizeof line->column.name);
    signal->time.step = step;
    signal->time.is_in_seconds = line->is_in_seconds || is_labeled_seconds(&line->column);
    if (is_even || usual->is_rounded) return;
    signal->places = line->column.times.offsets;
    line->column.times.offsets = NULL;
}

/* Returns 0 for up to 1%. Jitter makes some steps longer and others shorter, so both the long steps and the span must show a loss. */
static double count_lost_rows(const st_times *times, double step, double span) {
    double in_gaps = 0;
    for (int64_t i = 1; i < times->count; i++) {
        const double steps = fabs(times->offsets[i] - times->offsets[i - 1]) / step;
        if (steps > 1.75) in_gaps += round(steps) - 1;
    }
    const double lost = fmin(in_gaps, round(span) + 1 - (double)times->count);
    return 100 * lost > lost + (double)times->count ? lost : 0;
}

/* Uses times that rise or fall throughout. A column that no option names must also look like times. */
static int use_times(st_signal *signal, const st_input *table, timeline *line, int is_named) {
    const st_times *times = &line->column.times;
    const usual_step usual = find_step(line, signal->rate);
    const double step = usual.step, span = fabs(times->offsets[times->count - 1] - times->offsets[0]) / step;
    if (step == 0) return st_signal_no_memory(signal);
    if (!line->is_in_seconds && line->reading == ST_TIME_AS_AUTO && st_times_skip_to_hundreds(times)) {
        st_signal_note(signal, "column %s skips to each next hundred, as a packed date does; %s", line->column.name,
                       is_named ? "these gaps count as lost rows (--time none: they do not)"
                                : "even spacing is assumed (if rows are lost, name the column with --time)");
        signal->time.falls = st_times_fall(times);
        if (!is_named) return ST_CLI_OK;
    }
    char quoted[ST_TIME_ARGUMENT];
    const char *const name = line->column.name, *const argument = st_time_argument(name, quoted);
    const int fits_memory = isfinite(1 / step) && span <= fmax(LEAST_SPAN, SPAN_A_ROW * (double)times->count);
    const int are_times = is_named ? fits_memory : line->is_in_seconds || usual.is_regular || usual.is_grid;
    const int ignores_times = !is_named && !line->is_dates && !usual.is_regular;
    const int needs_even_rows = signal->needs_even_rows || (ignores_times && signal->rate > 0);
    const int is_complete = usual.is_rounded || fits_rate(span * step / (double)(times->count - 1), signal->rate); /* stamped in bursts */
    const double lost = needs_even_rows && are_times && !is_complete ? count_lost_rows(times, step, span) : 0;
    if (lost > 0)
        return st_cli_fail(signal->command,
                           "%s: column %s shows that %.0f of %.0f rows are lost, which would distort the result; --time %s --peaks K, "
                           "without --window none, uses the times, and --time none with --rate takes the rows as evenly spaced",
                           table->name, name, lost, lost + (double)times->count, argument);
    if (ignores_times) {
        if (usual.is_grid && !is_complete && span > (double)times->count)
            st_signal_note(signal, "even spacing is assumed; if column %s has their times, some are lost: add --time %s", name, argument);
        else if (line->is_in_seconds && !is_complete)
            st_signal_note(signal, "even spacing is assumed, but column %s has irregular times; --time %s uses them", name, argument);
        signal->time.falls = (line->is_in_seconds || usual.is_rounded || usual.is_grid) && st_times_fall(times);
        return ST_CLI_OK;
    }
    if (fits_memory) {
        note_assumptions(signal, line, step);
        take_places(signal, line, &usual);
        return ST_CLI_OK;
    }
    if (is_named)
        return st_cli_fail(signal->command, "%s: column %s spans %.0f steps with %lld rows; split the file at its pauses", table->name,
                           name, span, (long long)times->count);
    signal->time.falls = st_times_fall(times);
    st_signal_note(signal, "column %s spans %.0f steps with %lld rows, so even spacing is assumed; split the file at its pauses",
                   line->column.name, span, (long long)times->count);
    return ST_CLI_OK;
}

/* Ignores the times of lost samples, because a line that was cut short may have a wrong one. */
static void drop_lost(const st_signal *signal, timeline *line) {
    st_time_cells *column = &line->column;
    int64_t kept = 0, samples = 0;
    for (int64_t i = 0; i < column->times.count; i++) {
        if (st_sample_is_lost(signal, column->records[i])) continue;
        column->records[kept] = column->records[i];
        column->times.offsets[kept++] = column->times.offsets[i];
    }
    for (int64_t i = 0; i < signal->cols; i++) samples += !st_sample_is_lost(signal, i);
    column->times.count = kept;
    line->untimed = samples - kept;
}

static int is_doubled(const st_signal *signal, const st_time_cells *column, int64_t i) {
    return column->times.offsets[i] == column->times.offsets[i - 1] &&
           st_samples_are_equal(signal, column->records[i], column->records[i - 1]);
}

/* Marks the doubled rows, and numbers the others as if those were gone. */
static int drop_doubled(st_signal *signal, timeline *line) {
    st_time_cells *column = &line->column;
    line->is_doubled = calloc((size_t)signal->cols, 1);
    if (line->is_doubled == NULL) return st_signal_no_memory(signal);
    for (int64_t i = 1; i < column->times.count; i++) line->is_doubled[column->records[i]] = (char)is_doubled(signal, column, i);
    for (int64_t i = 0; i < column->times.count; i++) {
        if (line->is_doubled[column->records[i]]) {
            line->doubled++;
            continue;
        }
        column->records[i - line->doubled] = column->records[i] - line->doubled;
        column->times.offsets[i - line->doubled] = column->times.offsets[i];
    }
    column->times.count -= line->doubled;
    return ST_CLI_OK;
}

/* A time repeats in a row that was written twice, or because the clock is coarse. Repeats that are neither remain. */
static int resolve_repeats(st_signal *signal, timeline *line, int is_named) {
    st_time_cells *column = &line->column;
    const int64_t repeats = st_times_count_repeats(&column->times);
    int64_t doubled = 0;
    if (repeats == 0) return ST_CLI_OK;
    for (int64_t i = 1; i < column->times.count; i++) doubled += is_doubled(signal, column, i);
    if (doubled == repeats && column->times.count > 2 && (repeats == 1 || 10 * repeats <= column->times.count))
        return column->options.missing != ST_MISSING_REFUSED ? drop_doubled(signal, line) : ST_CLI_OK;
    if (is_named || line->is_in_seconds) line->mean_rate = st_times_spread_repeats(&column->times, column->records);
    return line->mean_rate < 0 ? st_signal_no_memory(signal) : ST_CLI_OK;
}

/* Writes where the times stop rising or falling, and what to do about it. */
static void describe_turn(const st_signal *signal, const st_input *table, const timeline *line, int64_t turn, char text[REASON]) {
    const st_time_cells *column = &line->column;
    const char *other_fix = "";
    if (line->may_be_hours)
        other_fix = "; --time-as hh:mm reads hours and minutes";
    else if (column->options.missing == ST_MISSING_REFUSED && is_doubled(signal, column, turn))
        other_fix = "; --missing skip drops doubled rows";
    else if (line->is_dates && (column->parts & ST_TIME_HAS_ZONE) == 0)
        other_fix = ", or convert them to UTC if the clock was set back";
    snprintf(text, REASON, "line %lld: the time in column %s repeats, changes direction or is not finite; sort the rows by time%s",
             (long long)st_time_cells_line(table, column, column->records[turn]), column->name, other_fix);
}

static const char unused[] = "the first column is not used as times, so even spacing is assumed";

/*
 * Unsorted times are an error if --time names them, and so are shuffled dates. Otherwise they get a note, unless they may be no times at
 * all. Plain numbers are taken for times if they move in one direction in all but a few steps.
 */
static int reject_turn(const st_signal *signal, const st_input *table, const timeline *line, int64_t turn, int is_named) {
    const st_times *times = &line->column.times;
    const int direction = st_times_fall(times) ? -1 : 1;
    const int64_t along = st_times_count_steps(times, direction), against = st_times_count_steps(times, -direction);
    const int is_shuffled = against > 2 + times->count / 100;
    if (!is_named && !line->is_in_seconds && (against == 0 || is_shuffled || 10 * along < 9 * times->count)) return ST_CLI_OK;
    char reason[REASON];
    describe_turn(signal, table, line, turn, reason);
    if (is_named || (line->is_dates && is_shuffled))
        return st_cli_fail(signal->command, "%s, %s; --time none takes the rows as they stand", table->name, reason);
    st_signal_note(signal, "%s: %s", unused, reason);
    return ST_CLI_OK;
}

static int reject_gaps(const st_signal *signal, const st_input *table, const timeline *line, int is_named) {
    char reason[REASON];
    snprintf(reason, sizeof reason, "column %s does not have one time per sample", line->column.name);
    if (is_named) return st_cli_fail(signal->command, "%s: %s; name another, or give only --rate", table->name, reason);
    if (line->column.cells != ST_CELLS_NUMBERS && line->column.times.count > 0) st_signal_note(signal, "%s: %s", unused, reason);
    return ST_CLI_OK;
}

/* For a time column that could not be read: an error if --time names it, and otherwise a note if it begins with a date. */
static int reject_unread(const st_signal *signal, const st_input *table, st_status status, int is_named) {
    st_input named = {.options = table->options};
    named.options.column_word = "time";
    if (is_named) return st_input_fail_text(&named, status);
    char note[1024];
    snprintf(note, sizeof note, "%s: %s", unused, st_last_message());
    if (!signal->quiet && st_time_cells_begin_with_date(table, "1")) st_input_note(&named, NULL, note);
    return ST_CLI_OK;
}

static int settle(st_signal *signal, const st_input *table, timeline *line, int is_named) {
    st_time_cells *column = &line->column;
    st_times *times = &column->times;
    for (int64_t row = 0; row < signal->outer && !is_named; row++)
        if (strcmp(signal->names[row], column->name) == 0) return ST_CLI_OK;
    const int has_all_rows = column->rows == signal->cols;
    if (has_all_rows) drop_lost(signal, line);
    if (!has_all_rows || line->untimed > (is_named ? times->count : times->count / 10)) return reject_gaps(signal, table, line, is_named);
    if (times->count < 2) return ST_CLI_OK;
    int status = interpret(signal, line);
    if (status == ST_CLI_OK) status = resolve_repeats(signal, line, is_named);
    if (status != ST_CLI_OK) return status;
    const int64_t turn = st_times_first_turn(times);
    if (turn != 0) return reject_turn(signal, table, line, turn, is_named);
    if (times->count < signal->cols - line->doubled) st_times_fill_rows(times, column->records, signal->cols - line->doubled);
    status = use_times(signal, table, line, is_named);
    if (signal->time.step > 0 && line->doubled > 0) st_samples_remove(signal, line->is_doubled);
    return status;
}

static int read_and_settle(st_signal *signal, const st_input *table, timeline *line, const char *column, const char *format) {
    const st_status read = st_time_cells_read(table, column != NULL ? column : "1", format, &line->column);
    if (st_cli_interrupted()) return ST_CLI_INTERRUPTED;
    if (read != ST_OK) return reject_unread(signal, table, read, column != NULL);
    line->is_sequence = signal->interval > 0 && line->reading == ST_TIME_AS_AUTO && strcasecmp(line->column.unit, "Sequence") == 0;
    const int status = settle(signal, table, line, column != NULL);
    if ((column != NULL || line->is_sequence) && signal->time.step > 0) {
        signal->rate = 1 / signal->time.step;
        signal->is_in_seconds = signal->time.is_in_seconds;
        signal->time.is_dates = line->is_dates;
        if (!signal->is_in_seconds) snprintf(signal->time.unit, sizeof signal->time.unit, "%s", line->column.unit);
    }
    return status;
}

int st_time_column_read(st_signal *signal, const st_input *table, const char *column, int32_t reading, const char *format) {
    timeline line = {.column.room = signal->cols + 1, .reading = reading}; /* one more shows that the column is too long */
    line.column.times.offsets = malloc((size_t)line.column.room * sizeof(double));
    line.column.records = malloc((size_t)line.column.room * sizeof(int64_t));
    const int status = line.column.times.offsets != NULL && line.column.records != NULL
                           ? read_and_settle(signal, table, &line, column, format)
                           : st_signal_no_memory(signal);
    free(line.column.times.offsets);
    free(line.column.records);
    free(line.is_doubled);
    return status;
}
