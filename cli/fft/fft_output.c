/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_output.c - writes a signal or its peaks as columns, JSON or a .npy file. */
#include "fft/fft_output.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fft/calendar_unit.h"
#include "fft/print_columns.h"
#include "io/sink_forms.h"
#include "support/options.h"

/* The data to print: either a transformed signal, or the peaks of a signal's spectrum. */
typedef struct results {
    const st_results *how;
    const st_signal *signal;
    int32_t is_numbered; /* 1 if each output line begins with the row index */
    int64_t rows;
    const st_peaks *found;
    int64_t *printed;                 /* for each output line, the index of its peak in found->peaks */
    const st_calendar_unit *calendar; /* replaces seconds; may be NULL */
} results;

/* ---- numbers as text ------------------------------------------------------------------------------------------------------- */

/* The printed unit of time, in the signal's unit. */
static double time_scale(const results *all) { return all->calendar != NULL ? all->calendar->seconds : 1; }

/* The second half of an ordinary transform has the frequencies below 0. */
static double frequency_at(const results *all, int64_t place) {
    const int64_t cols = all->signal->cols, length = all->how->segment > 0 ? all->how->segment : cols;
    const int64_t bin = 2 * place >= cols && all->how->segment == 0 ? place - cols : place;
    return (double)bin * st_signal_rate(all->signal) / (double)length * time_scale(all);
}

/* A terminal's table has no column for the number of the only row. */
static int is_numbered(const st_signal *signal) {
    return signal->dims > 1 && !(signal->outer * signal->inner == 1 && isatty(STDOUT_FILENO));
}

/* The unit that all rows share, or NULL. */
static const char *shared_unit(const st_signal *signal) {
    for (int64_t row = 1; *signal->units[0] && row < st_signal_rows(signal); row++)
        if (strcmp(signal->units[row], signal->units[0]) != 0) return NULL;
    return signal->units[0];
}

static double frequency_of(const results *all, const st_peak *peak) {
    return peak->cycles * st_signal_rate(all->signal) / all->found->span * time_scale(all);
}

static void write_number(st_dtype dtype, double number, char text[32]) {
    const float narrow = (float)number;
    st_format_element(dtype, dtype == ST_F32 ? (const void *)&narrow : &number, text);
}

static void write_result(const void *of, int64_t line, int32_t column, char text[32]) {
    const results *all = of;
    const int64_t row = line / all->signal->cols, place = line % all->signal->cols;
    double real, imaginary;
    column += !all->is_numbered;
    if (column == 0) {
        st_format_element(ST_I64, &row, text);
    } else if (column == 1 && all->how->has_frequencies) {
        write_number(ST_F64, frequency_at(all, place), text);
    } else if (column == 1) {
        st_format_element(ST_I64, &place, text);
    } else {
        st_signal_at(all->signal, row, place, &real, &imaginary);
        if (all->how->segment > 0) real /= time_scale(all); /* a density is per unit of frequency */
        write_number(all->signal->dtype, column == 2 ? real : imaginary, text);
    }
}

/* Formats one cell of the table of peaks. Seven significant digits hide the rounding noise; --json prints full precision. */
static void write_peak(const void *of, int64_t line, int32_t column, char text[32]) {
    const results *all = of;
    const int64_t row = all->printed[line] / all->found->k;
    const st_peak *peak = &all->found->peaks[all->printed[line]];
    const double frequency = frequency_of(all, peak);
    column += !all->is_numbered;
    if (column == 0)
        st_format_element(ST_I64, &row, text);
    else
        snprintf(text, 32, "%.7g", column == 1 ? frequency : column == 2 ? 1 / frequency : peak->amplitude);
}

static void label_line(const void *of, int64_t line, char text[ST_HEADING_BYTES]) {
    const results *all = of;
    const st_signal *signal = all->signal;
    const int64_t row = all->found != NULL ? all->printed[line] / all->found->k : line / signal->cols;
    st_terminal_heading(text, signal->names[row], all->found != NULL && shared_unit(signal) == NULL ? signal->units[row] : NULL);
}

/* On a terminal, signals from the columns of a table have their names instead of row numbers. */
static void use_names(const results *all, st_columns *columns) {
    if (!all->is_numbered || all->signal->names[0][0] == '\0') return;
    columns->names[0] = "column";
    columns->label = label_line;
}

static const char *frequency_unit(const results *all, char unit[ST_HEADING_BYTES]) {
    const st_signal *signal = all->signal;
    if (all->calendar != NULL) return all->calendar->frequency;
    if (signal->time.unit[0] == '\0') return signal->is_in_seconds ? "Hz" : NULL;
    snprintf(unit, ST_HEADING_BYTES, "1/%s", signal->time.unit);
    return unit;
}

static const char *period_unit(const results *all) {
    if (all->calendar != NULL) return all->calendar->plural;
    return all->signal->is_in_seconds ? "s" : all->signal->time.unit;
}

/* ---- the ways out ---------------------------------------------------------------------------------------------------------- */

static void write_part(st_json_writer *json, const results *all, const char *key, int is_imaginary) {
    st_sink_member_array(json, key);
    for (int64_t row = 0; row < all->rows; row++) {
        st_json_begin_array(json);
        for (int64_t place = 0; place < all->signal->cols; place++) {
            double parts[2];
            st_signal_at(all->signal, row, place, &parts[0], &parts[1]);
            const float narrow = (float)parts[is_imaginary];
            st_json_element(json, all->signal->dtype, all->signal->dtype == ST_F32 ? (const void *)&narrow : &parts[is_imaginary]);
        }
        st_json_end_array(json);
    }
    st_json_end_array(json);
}

static int print_json(const results *all) {
    st_json_writer json;
    st_sink_json_object(&json);
    st_json_member_integer(&json, "rows", all->rows);
    if (all->how->segment > 0) {
        st_sink_member_array(&json, "frequencies");
        for (int64_t place = 0; place < all->signal->cols; place++) st_json_element(&json, ST_F64, &(double){frequency_at(all, place)});
        st_json_end_array(&json);
    }
    write_part(&json, all, all->signal->is_complex ? "real" : all->how->segment > 0 ? "densities" : "values", 0);
    if (all->signal->is_complex) write_part(&json, all, "imaginary", 1);
    st_json_end_object(&json);
    return st_sink_json_finish(all->signal->command, &json);
}

static int print_peaks_json(const results *all) {
    st_json_writer json;
    st_sink_json_object(&json);
    st_json_member_integer(&json, "rows", all->rows);
    st_sink_member_array(&json, "peaks");
    for (int64_t row = 0; row < all->rows; row++) {
        st_json_begin_array(&json);
        for (int64_t i = 0; i < all->found->counts[row]; i++) {
            const st_peak *peak = &all->found->peaks[row * all->found->k + i];
            const double frequency = frequency_of(all, peak);
            st_json_begin_object(&json);
            st_json_member_number(&json, "frequency", frequency);
            st_json_member_number(&json, "period", 1 / frequency);
            st_json_member_number(&json, "amplitude", peak->amplitude);
            st_json_end_object(&json);
        }
        st_json_end_array(&json);
    }
    st_json_end_array(&json);
    st_json_end_object(&json);
    return st_sink_json_finish(all->signal->command, &json);
}

static int write_file(const st_results *how, const st_signal *signal) {
    st_npy_writer *writer = NULL;
    st_status status = (signal->is_complex ? st_npy_create_complex : st_npy_create)(NULL, how->output, signal->dtype, signal->dims,
                                                                                    signal->shape, &writer);
    if (status == ST_OK) status = st_npy_append(writer, signal->numbers, signal->outer * signal->cols * signal->inner);
    if (status == ST_OK)
        status = st_npy_commit(writer);
    else
        st_npy_discard(writer);
    return status == ST_OK ? ST_CLI_OK : st_cli_fail(signal->command, "%s", st_last_message());
}

int st_results_put_signal(const st_results *how, const st_signal *signal) {
    results all = {.how = how, .signal = signal, .is_numbered = is_numbered(signal), .rows = signal->outer * signal->inner};
    if (how->output) return write_file(how, signal);
    if (how->json) return print_json(&all);
    if (how->has_frequencies && isatty(STDOUT_FILENO))
        all.calendar = st_calendar_unit_of_transform(signal, how->segment > 0 ? how->segment : signal->cols);
    const char *const names[] = {"row", how->has_frequencies ? "frequency" : "position",
                                 signal->is_complex ? "real"
                                 : how->segment > 0 ? "density"
                                                    : "value",
                                 "imaginary"};
    st_columns columns = {
        .count = 2 + signal->is_complex + all.is_numbered, .lines = all.rows * signal->cols, .write = write_result, .of = &all};
    memcpy(columns.names, names + !all.is_numbered, (size_t)columns.count * sizeof *names);
    char unit[ST_HEADING_BYTES];
    columns.units[all.is_numbered] = how->has_frequencies ? frequency_unit(&all, unit) : NULL;
    use_names(&all, &columns);
    return st_columns_print(&columns);
}

/* ---- peaks ----------------------------------------------------------------------------------------------------------------- */

int st_results_put_peaks(const st_results *how, const st_signal *signal, const st_peaks *peaks) {
    static const char *const names[] = {"row", "frequency", "period", "amplitude"};
    results all = {.how = how, .signal = signal, .is_numbered = is_numbered(signal), .rows = st_signal_rows(signal), .found = peaks};
    if (how->json) return print_peaks_json(&all);
    st_columns columns = {.count = 3 + all.is_numbered, .write = write_peak, .of = &all};
    memcpy(columns.names, names + !all.is_numbered, (size_t)columns.count * sizeof *names);
    char unit[ST_HEADING_BYTES];
    if (isatty(STDOUT_FILENO)) all.calendar = st_calendar_unit_of_peaks(signal, peaks);
    const char *const units[] = {frequency_unit(&all, unit), period_unit(&all), shared_unit(signal)};
    use_names(&all, &columns);
    memcpy(columns.units + all.is_numbered, units, sizeof units);
    all.printed = calloc((size_t)(all.rows * peaks->k) + 1, sizeof *all.printed);
    if (all.printed == NULL) return st_signal_no_memory(signal);
    for (int64_t row = 0; row < all.rows; row++)
        for (int64_t i = 0; i < peaks->counts[row]; i++) all.printed[columns.lines++] = row * peaks->k + i;
    const int status = st_columns_print(&columns);
    free(all.printed);
    return status;
}
