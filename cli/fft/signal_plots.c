/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* signal_plots.c - the contents and axis labels of signal plots. */
#include "fft/signal_plots.h"

#include "support/interrupt.h"
#include "support/options.h"
#include "support/paths.h"

#ifdef ST_PICTURE
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fft/welch.h"
#include "fft/windowed_fft.h"
#include "picture/chart.h"

enum { MOST_CURVES = 8, MOST_SPECTROGRAMS = 4, MOST_NAMED = 12, MIN_BINS = 32, TEXT = 160, CURVES_HIGH = 720, SPECTROGRAM_HIGH = 480 };

/* Decibels from the top of a chart to its bottom, at most. */
static const double curves_range = 140, spectrogram_range = 90;

/* A window hides a peak if it takes this many decibels. A steady tone between two bins loses 1.4. */
static const double hidden_loss = 6;

int st_signal_picture_check(const char *command, const char *path) { return st_cli_check_writable(command, path); }

/* What time is counted in. */
static void name_unit(const st_signal *signal, char unit[TEXT]) {
    const int is_the_columns = signal->time.step > 0 && signal->rate == 1 / signal->time.step;
    if (signal->rate == 0 || signal->time.unit[0] != '\0')
        snprintf(unit, TEXT, "%s", signal->rate == 0 ? "sample" : signal->time.unit);
    else
        snprintf(unit, TEXT, "unit of %s", is_the_columns ? signal->time.name : "time");
}

/* A plot whose signal counts time in the unit that is shown. It points into itself, so it must not be copied. */
typedef struct converted_plot {
    st_signal_plot plot;
    st_signal signal;
} converted_plot;

static const st_signal_plot *convert(const st_signal_plot *plot, converted_plot *to) {
    const st_calendar_unit *unit = plot->calendar;
    if (unit == NULL) return plot;
    *to = (converted_plot){.plot = *plot, .signal = *plot->signal};
    to->plot.signal = &to->signal;
    to->signal.rate *= unit->seconds;
    to->signal.is_in_seconds = 0;
    snprintf(to->signal.time.unit, sizeof to->signal.time.unit, "%s", unit->name);
    return &to->plot;
}

static void name_frequencies(const st_signal *signal, char title[2 * TEXT]) {
    char unit[TEXT];
    name_unit(signal, unit);
    snprintf(title, (size_t)2 * TEXT, "frequency (%s%s)", signal->is_in_seconds ? "Hz" : "cycles per ", signal->is_in_seconds ? "" : unit);
}

static const char *name_densities(const st_signal *signal) {
    return signal->is_in_seconds ? "density (dB re 1 / Hz)" : "density (dB re 1 per unit of frequency)";
}

static void name_row(const st_signal *signal, int64_t row, char name[TEXT]) {
    if (signal->names[0][0] != '\0')
        snprintf(name, TEXT, "%s", signal->names[row]);
    else
        snprintf(name, TEXT, st_signal_rows(signal) > 1 ? "row %lld" : "%.0lld", (long long)row);
}

static int64_t rows_drawn(const st_signal *signal, const char *path, int64_t most) {
    const int64_t rows = st_signal_rows(signal);
    if (rows > most) st_signal_note(signal, "%s shows the first %lld of %lld rows", path, (long long)most, (long long)rows);
    return rows < most ? rows : most;
}

/* Powers become decibels; *axis goes from the least to the largest, but over `range` at most. */
static void make_decibels(double *powers, int64_t count, double factor, double range, chart_axis *axis) {
    double low = HUGE_VAL, high = -HUGE_VAL;
    for (int64_t i = 0; i < count; i++) {
        powers[i] = factor * log10(fmin(fmax(powers[i], 1e-300), 1e300));
        low = fmin(low, powers[i]);
        high = fmax(high, powers[i]);
    }
    if (count == 0 || high <= -300 * factor) low = high = 0; /* silence */
    axis->high = high;
    axis->low = fmin(fmax(low, high - range), high - 20);
}

static int finish(const st_signal *signal, chart *on, const char *path) {
    char why[PNG_FILE_WHY];
    if (!chart_has_text(on))
        st_signal_note(signal, "%s has no text, because FreeType or a font is missing (Debian: fonts-dejavu-core)", path);
    const int is_good = st_cli_interrupted() || chart_write(on, path, why);
    chart_close(on);
    return st_cli_interrupted() ? ST_CLI_INTERRUPTED : is_good ? ST_CLI_OK : st_cli_fail(signal->command, "%s", why);
}

/*
 * Sets the frequency axis for bins that are `step` apart. Without --range, a linear axis ends a little above `highest`, the highest
 * frequency of interest, if that is positive and saves much room.
 */
static int choose_frequencies(const st_signal_plot *plot, double step, double highest, char title[3 * TEXT], chart_axis *axis) {
    const st_plot_range *range = plot->range;
    const double nyquist = st_signal_rate(plot->signal) / 2, zoomed = fmax(1.2 * highest, MIN_BINS * step);
    *axis = (chart_axis){range->is_log ? fmax(range->low, fmin(step, nyquist / 2)) : range->low, fmin(range->high, nyquist), title,
                         range->is_log};
    name_frequencies(plot->signal, title);
    if (range->text == NULL && !range->is_log && highest > 0 && zoomed < 0.6 * nyquist) {
        axis->high = zoomed;
        snprintf(title + strlen(title), TEXT, "; --range all extends to %.6g", nyquist);
    }
    if (range->text == NULL || strcmp(range->text, "all") == 0 || axis->high - axis->low >= 2 * step) return ST_CLI_OK;
    return st_cli_usage(plot->signal->command, "--range: %s has too few of the frequencies, which go from 0 to %.6g in steps of %.6g",
                        range->text, nyquist, step);
}

/* ---- spectra --------------------------------------------------------------------------------------------------------------- */

/* Rows of decibels, at frequencies from 0 that are `step` apart. */
typedef struct curves {
    double *values;
    int64_t rows, count;
    double step;
    int is_density;
    st_window window;
    chart_axis levels; /* the range of the values */
} curves;

/* A peak to label. */
typedef struct marker {
    double frequency, level;
    int64_t row;
} marker;

static int64_t bin_of(const curves *all, double frequency) { return (int64_t)fmin(round(frequency / all->step), (double)all->count - 1); }

/* The level of a curve, on the straight line between two bins. */
static double level_at(const curves *all, int64_t row, double frequency) {
    const double *values = all->values + row * all->count, place = frequency / all->step;
    const int64_t below = (int64_t)place;
    if (below + 1 >= all->count) return values[all->count - 1];
    return values[below] + (place - (double)below) * (values[below + 1] - values[below]);
}

static double frequency_of(const st_signal *signal, const st_peaks *peaks, const st_peak *peak) {
    return peak->cycles / peaks->span * st_signal_rate(signal);
}

static int stands_out(const curves *spectrum, int64_t row, double frequency, const st_peak *peak) {
    const double level = 20 * log10(peak->amplitude);
    return st_is_above_noise(spectrum->values + row * spectrum->count, spectrum->count, bin_of(spectrum, frequency), level);
}

/* Whether the Hann window has taken much of a peak, as it does near both ends of a row. Hiding drift is no loss. */
static int hides_a_peak(const st_signal *signal, const st_peaks *peaks, const curves *hann) {
    for (int64_t row = 0; row < hann->rows; row++)
        for (int64_t i = 0; i < peaks->counts[row] && i < MOST_NAMED; i++) {
            const st_peak *peak = &peaks->peaks[row * peaks->k + i];
            const double frequency = frequency_of(signal, peaks, peak);
            const double loss = 20 * log10(peak->amplitude) - level_at(hann, row, frequency);
            const int is_major = peak->amplitude > peaks->peaks[row * peaks->k].amplitude / 10;
            if (loss > hidden_loss && is_major && !st_peak_is_slow(peak) && stands_out(hann, row, frequency, peak)) return 1;
        }
    return 0;
}

/* Keeps the peaks that stand out of the spectrum, at their level in the curves that are shown. Returns their number. */
static int choose_markers(const st_signal *signal, const st_peaks *peaks, const curves *spectrum, const curves *shown, marker *markers) {
    int count = 0;
    for (int64_t row = 0; row < shown->rows; row++)
        for (int64_t i = 0; i < peaks->counts[row] && i < MOST_NAMED; i++) {
            const st_peak *peak = &peaks->peaks[row * peaks->k + i];
            const double frequency = frequency_of(signal, peaks, peak);
            if (!stands_out(spectrum, row, frequency, peak)) continue;
            markers[count++] = (marker){frequency, level_at(shown, row, frequency), row};
        }
    return count;
}

static void draw_markers(chart *on, const st_signal *signal, const marker *markers, int count) {
    for (int has_dots = 0; has_dots < 2; has_dots++)
        for (const marker *at = markers; at < markers + count; at++) {
            char text[TEXT];
            if (at->frequency < on->x.low || at->frequency > on->x.high || at->level < on->y.low) continue;
            if (signal->time.is_dates && !signal->is_in_seconds)
                snprintf(text, sizeof text, "%.5g/%s", at->frequency, signal->time.unit);
            else
                snprintf(text, sizeof text, "%.5g%s", at->frequency, signal->is_in_seconds ? " Hz" : "");
            if (has_dots)
                chart_label(on, at->frequency, at->level, text, at->row);
            else
                chart_dot(on, at->frequency, at->level, at->row);
        }
}

static int draw_curves(const st_signal_plot *plot, const st_peaks *peaks, const curves *spectrum, const curves *shown) {
    const st_signal *signal = plot->signal;
    marker markers[MOST_CURVES * MOST_NAMED];
    const int count = choose_markers(signal, peaks, spectrum, shown, markers);
    char title[3 * TEXT], name[TEXT];
    chart_axis x, y = shown->levels;
    chart on;
    double highest = 0;
    for (int64_t row = 0; row < spectrum->rows; row++)
        highest = fmax(highest, (double)st_last_strong_bin(spectrum->values + row * spectrum->count, spectrum->count) * spectrum->step);
    for (int i = 0; i < count; i++) highest = markers[i].level >= y.low ? fmax(highest, markers[i].frequency) : highest;
    const int status = choose_frequencies(plot, shown->step, highest, title, &x);
    if (status != ST_CLI_OK) return status;
    y.title = shown->window == ST_WINDOW_NONE ? "amplitude without a window (dB re 1)" : "amplitude (dB re 1)";
    if (shown->is_density) y.title = name_densities(signal);
    y.high += (y.high - y.low) / 8; /* room for names */
    if (!chart_open(&on, 1, CURVES_HIGH)) return st_signal_no_memory(signal);
    chart_begin(&on, 0, x, y, 1);
    for (int64_t row = 0; row < shown->rows; row++) {
        name_row(signal, row, name);
        chart_curve(&on, shown->values + row * shown->count, shown->count, shown->step, name, row);
    }
    draw_markers(&on, signal, markers, count);
    return finish(signal, &on, plot->path);
}

static int fill_amplitudes(const st_signal *signal, const st_windowed *windowed, double *line, const curves *all) {
    for (int64_t row = 0; row < all->rows; row++) {
        const int status = st_signal_line(signal, row, line);
        if (status != ST_CLI_OK) return status;
        const st_status done = st_windowed_run(windowed, line);
        if (done != ST_OK) return st_input_fail(signal->command, done);
        memcpy(all->values + row * all->count, windowed->amplitudes, (size_t)all->count * sizeof(double));
        if (2 * (double)windowed->sums.last == windowed->sums.period) all->values[row * all->count + windowed->sums.last] /= 2;
        if (all->count > 1) all->values[row * all->count] = all->values[row * all->count + 1]; /* the mean was taken away */
    }
    return ST_CLI_OK;
}

static int draw_density(const st_signal_plot *plot, const st_peaks *peaks, const curves *spectrum, const st_signal *density) {
    const double rate = st_signal_rate(plot->signal), scale = st_signal_rate(density) / rate; /* a density is per unit of frequency */
    curves all = {.rows = spectrum->rows, .count = density->cols, .step = rate / (double)plot->segment, .is_density = 1};
    all.values = malloc((size_t)(all.rows * all.count + 1) * sizeof(double));
    if (all.values == NULL) return st_signal_no_memory(density);
    int status = ST_CLI_OK;
    for (int64_t row = 0; row < all.rows && status == ST_CLI_OK; row++) status = st_signal_line(density, row, all.values + row * all.count);
    for (int64_t i = 0; i < all.rows * all.count && status == ST_CLI_OK; i++) all.values[i] *= scale;
    if (status == ST_CLI_OK) make_decibels(all.values, all.rows * all.count, 10, curves_range, &all.levels);
    if (status == ST_CLI_OK) status = draw_curves(plot, peaks, spectrum, &all);
    free(all.values);
    return status;
}

/* Replaces the values of all->rows curves by amplitude spectra. The caller frees all->values, even on failure. */
static int make_spectra(const st_signal_plot *plot, st_window window, curves *all) {
    const st_signal *signal = plot->signal;
    st_windowed windowed;
    int status = st_windowed_open(&windowed, signal, plot->context, window);
    all->window = window;
    all->count = windowed.sums.last + 1;
    all->step = st_signal_rate(signal) / windowed.sums.period;
    const int64_t total = all->rows * all->count;
    if (all->values == NULL) all->values = malloc((size_t)(total + signal->cols) * sizeof(double));
    if (status == ST_CLI_OK)
        status = all->values != NULL ? fill_amplitudes(signal, &windowed, all->values + total, all) : st_signal_no_memory(signal);
    st_windowed_close(&windowed);
    if (status == ST_CLI_OK) make_decibels(all->values, total, 20, curves_range, &all->levels);
    return status;
}

int st_signal_draw_spectrum(const st_signal_plot *plot, const st_peaks *peaks, const st_signal *density) {
    converted_plot converted;
    plot = convert(plot, &converted);
    curves all = {.rows = rows_drawn(plot->signal, plot->path, MOST_CURVES)};
    int status = make_spectra(plot, plot->window == ST_WINDOW_NONE ? ST_WINDOW_NONE : ST_WINDOW_HANN, &all);
    if (status == ST_CLI_OK && plot->window == ST_WINDOW_DEFAULT && hides_a_peak(plot->signal, peaks, &all))
        status = make_spectra(plot, ST_WINDOW_NONE, &all);

    if (status == ST_CLI_OK) status = density != NULL ? draw_density(plot, peaks, &all, density) : draw_curves(plot, peaks, &all, &all);
    free(all.values);
    return status;
}

/* ---- spectrograms ---------------------------------------------------------------------------------------------------------- */

/* Uneven numbers at each of `length` steps, on the straight line between their neighbours. */
static void make_even(const st_signal *signal, const double *numbers, int64_t length, double *even) {
    const double *places = signal->places;
    for (int64_t step = 0, i = 0; step < length; step++) {
        while (i + 2 < signal->cols && places[i + 1] <= (double)step) i++;
        const double share = fmin(1, ((double)step - places[i]) / (places[i + 1] - places[i]));
        even[step] = numbers[i] + share * (numbers[i + 1] - numbers[i]);
    }
}

/* The buffers of a spectrogram with one segment length. */
typedef struct spectrogram {
    st_segments segments;
    chart_field field;
    int64_t length; /* of a row with even spacing */
    double *lines;  /* room for a row, and for `length` even numbers */
} spectrogram;

/* band: the fraction of all frequencies that is shown. Call close_spectrogram even on failure. */
static int open_spectrogram(const st_signal_plot *plot, double band, spectrogram *made) {
    const st_signal *signal = plot->signal;
    const int64_t length = signal->places != NULL ? (int64_t)round(signal->places[signal->cols - 1]) + 1 : signal->cols;
    int64_t segment = plot->segment > 0 ? plot->segment : 16;
    /* About as many segments as frequencies that are shown. */
    while (plot->segment == 0 && 2 * (double)segment * band <= 2048 && (double)(segment * segment) * band <= 2 * (double)length &&
           (band == 1 || 16 * segment <= length))
        segment *= 2;
    const int status = st_segments_open(&made->segments, signal, plot->context, length, segment);
    made->length = length;
    made->field = (chart_field){.columns = made->segments.count < CHART_WIDE ? made->segments.count : CHART_WIDE,
                                .rows = made->segments.frequencies,
                                .step = st_signal_rate(signal) / (double)made->segments.length,
                                .scale = {.title = name_densities(signal)}};
    made->lines = malloc((size_t)(signal->cols + (signal->places != NULL ? length : 0)) * sizeof *made->lines);
    made->field.values = malloc((size_t)(made->field.columns * made->field.rows) * sizeof *made->field.values);
    return status != ST_CLI_OK || (made->lines != NULL && made->field.values != NULL) ? status : st_signal_no_memory(signal);
}

static void close_spectrogram(spectrogram *made) {
    st_segments_close(&made->segments);
    free(made->lines);
    free(made->field.values);
}

/* A row's densities in decibels, in `columns` runs of segments. */
static int fill_spectrogram(const st_signal *signal, int64_t row, spectrogram *made) {
    chart_field *field = &made->field;
    double *const even = signal->places != NULL ? made->lines + signal->cols : made->lines;
    int status = st_signal_line(signal, row, made->lines);
    if (status == ST_CLI_OK && signal->places != NULL) make_even(signal, made->lines, made->length, even);
    for (int64_t column = 0; column < field->columns && status == ST_CLI_OK; column++) {
        const int64_t first = column * made->segments.count / field->columns, end = (column + 1) * made->segments.count / field->columns;
        status = st_exit_status(signal->command, st_segments_mean(&made->segments, even, first, end, field->values + column * field->rows));
    }
    if (status == ST_CLI_OK) make_decibels(field->values, field->columns * field->rows, 10, spectrogram_range, &field->scale);
    return status;
}

/* Finds the highest frequency that is strong at any time in any row, or 0. */
static int find_highest(const st_signal_plot *plot, int64_t rows, double *highest) {
    spectrogram probe;
    const chart_field *field = &probe.field;
    int status = open_spectrogram(plot, 1, &probe);
    for (int64_t row = 0; row < rows && status == ST_CLI_OK; row++) {
        status = fill_spectrogram(plot->signal, row, &probe);
        if (status != ST_CLI_OK) break;
        double *maxima = field->values; /* the first column becomes the maximum of all */
        for (int64_t i = field->rows; i < field->columns * field->rows; i++)
            maxima[i % field->rows] = fmax(maxima[i % field->rows], maxima[i]);
        *highest = fmax(*highest, (double)st_last_strong_bin(maxima, field->rows) * field->step);
    }
    close_spectrogram(&probe);
    return status;
}

static int draw_spectrograms(const st_signal_plot *plot, int64_t rows, double highest, spectrogram *made) {
    const st_signal *signal = plot->signal;
    const st_segments *segments = &made->segments;
    const double rate = st_signal_rate(signal), start = (double)(segments->length - segments->hop) / 2 / rate;
    char unit[TEXT], times[3 * TEXT], frequencies[3 * TEXT], name[TEXT];
    const chart_axis x = {start, start + (double)(segments->count * segments->hop) / rate, times, 0};
    chart_axis y;
    chart on;
    int status = choose_frequencies(plot, made->field.step, highest, frequencies, &y);
    if (status != ST_CLI_OK) return status;
    name_unit(signal, unit);
    if (plot->calendar != NULL) snprintf(unit, sizeof unit, "%s", plot->calendar->plural);
    if (!chart_open(&on, rows > 0 ? rows : 1, SPECTROGRAM_HIGH)) return st_signal_no_memory(signal);
    for (int64_t row = 0; row < rows && status == ST_CLI_OK; row++) {
        status = fill_spectrogram(signal, row, made);
        if (status != ST_CLI_OK) break;
        name_row(signal, row, name);
        snprintf(times, sizeof times, "%s%stime (%s)", name, *name ? ": " : "", signal->is_in_seconds ? "s" : unit);
        chart_begin(&on, row, x, y, 0);
        chart_paint(&on, &made->field);
    }
    if (status == ST_CLI_OK) return finish(signal, &on, plot->path);
    chart_close(&on);
    return status;
}

int st_signal_draw_spectrogram(const st_signal_plot *plot) {
    converted_plot converted;
    plot = convert(plot, &converted);
    const st_plot_range *range = plot->range;
    const int64_t rows = rows_drawn(plot->signal, plot->path, MOST_SPECTROGRAMS);
    const double nyquist = st_signal_rate(plot->signal) / 2;
    double highest = 0;
    spectrogram made;
    int status = range->text == NULL ? find_highest(plot, rows, &highest) : ST_CLI_OK;
    if (status != ST_CLI_OK) return status;
    const double shown = highest > 0 ? 1.2 * highest : fmin(range->high, nyquist) - range->low;
    status = open_spectrogram(plot, shown > 0 && shown < 0.6 * nyquist ? shown / nyquist : 1, &made);
    if (status == ST_CLI_OK) status = draw_spectrograms(plot, rows, highest, &made);
    close_spectrogram(&made);
    return status;
}

#else

int st_signal_picture_check(const char *command, const char *path) { return st_cli_cannot_plot(command, path); }

int st_signal_draw_spectrum(const st_signal_plot *plot, const st_peaks *peaks, const st_signal *density) {
    (void)peaks, (void)density;
    return st_signal_picture_check(plot->signal->command, plot->path);
}

int st_signal_draw_spectrogram(const st_signal_plot *plot) { return st_signal_picture_check(plot->signal->command, plot->path); }

#endif
