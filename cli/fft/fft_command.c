/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_command.c - the fft command: parses its options and runs the requested analysis. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "commands.h"
#include "fft/fft_output.h"
#include "fft/lost_samples.h"
#include "fft/signal_plots.h"
#include "fft/time_column.h"
#include "fft/tones.h"
#include "fft/welch.h"
#include "io/text_options.h"
#include "rank/rank_setup.h"
#include "support/interrupt.h"
#include "support/options.h"
#include "support/paths.h"

static const char name[] = "fft";

static const char *const windows[] = {"hann", "none", NULL}, *const methods[] = {"sum", "spectral", NULL};
static const char *const days[] = {"dmy", "mdy", "ymd", NULL}; /* from ST_DAY_FIRST on */

/* Peaks that a picture names without --peaks; and the segments of --density, as SciPy has them. */
enum { DEFAULT_LABELED_PEAKS = 5, DEFAULT_SEGMENT = 256 };

typedef struct fft_args {
    const char *path, *output, *order_text, *differint_text, *rate_text, *device, *time, *time_format, *picture, *spectrogram;
    int64_t axis, peaks, threads, segment;
    int32_t inverse, real, has_peaks, json, quiet, density, window, has_window, is_spectral, has_method, day, has_day, time_as;
    double order, rate;
    st_plot_range range;
    st_text_setup text;
} fft_args;

/* Returns the name of the first given option that requires real (not complex) input, or NULL if there is none. */
static const char *first_analysis(const fft_args *want) {
    return want->has_peaks     ? "--peaks"
           : want->density     ? "--density"
           : want->picture     ? "--picture"
           : want->spectrogram ? "--spectrogram"
                               : NULL;
}

/* Pictures alone print nothing. */
static int wants_transform(const fft_args *want) {
    return !want->has_peaks && !want->density && (first_analysis(want) == NULL || want->output || want->json);
}

/* ---- reading --------------------------------------------------------------------------------------------------------------- */

/* Many very short rows may be audio, stored as frames x channels, which the default axis transforms across the channels. */
static void warn_of_channels(const st_signal *signal) {
    enum { FEW = 8, MANY = 256 };
    if (signal->dims == 2 && signal->along == 1 && signal->cols <= FEW && signal->outer >= MANY)
        st_signal_note(signal, "transforms %lld rows of %lld numbers; --axis 0 transforms the columns", (long long)signal->outer,
                       (long long)signal->cols);
}

static int wants_times(const fft_args *want) { return want->time == NULL || strcmp(want->time, "none") != 0; }

/* Whether a requested output uses the samples directly, without fitting, and so cannot tolerate missing values. */
static int needs_all_rows(const fft_args *want) { return wants_transform(want) || want->density || want->window == ST_WINDOW_NONE; }

/* Too few numbers cannot be fitted. */
static int has_plain_peaks(const fft_args *want, const st_signal *signal) {
    return want->window == ST_WINDOW_NONE || signal->cols < ST_TONES_LEAST_NUMBERS;
}

/* Half the rate of the usual step. Irregular samples could show higher frequencies, but those are not searched. */
static void name_highest_frequency(const st_signal *signal, char *text, size_t room) {
    const double highest = st_signal_rate(signal) / 2;
    const st_calendar_unit *calendar = st_calendar_unit_of_transform(signal, signal->cols);
    if (calendar != NULL)
        snprintf(text, room, "%.4g Hz (%.4g per %s)", highest, highest * calendar->seconds, calendar->name);
    else
        snprintf(text, room, "%.4g%s", highest, signal->is_in_seconds ? " Hz" : "");
}

/* Prints a note on how the time column was interpreted, if that affects the results or --time would change them. */
static void report_time_column(const fft_args *want, const st_signal *signal) {
    const char *const column = signal->time.name, *const unit = signal->time.is_in_seconds ? " s" : "";
    const double step = signal->time.step;
    char hint[ST_TIME_ARGUMENT + 2 * ST_SIGNAL_NAME] = "", argument[ST_TIME_ARGUMENT], spacing[64] = "irregular steps of about";
    if (step == 0) return;
    if (signal->rate == 0)
        snprintf(hint, sizeof hint, "; frequencies are cycles per step, and with --time %s %s", st_time_argument(column, argument),
                 *unit ? "Hz" : "in its unit");
    if (signal->places == NULL) {
        if (*hint && first_analysis(want) != NULL) st_signal_note(signal, "column %s has steps of %.7g%s%s", column, step, unit, hint);
        return;
    }
    const int are_used = !wants_transform(want) && !want->density && !has_plain_peaks(want, signal);
    const double span = round(signal->places[signal->cols - 1] + 1);
    if (span != (double)signal->cols) snprintf(spacing, sizeof spacing, "%lld times over %.0f steps of", (long long)signal->cols, span);
    char highest[2 * ST_SIGNAL_NAME], use[256] = "even spacing is assumed, which shifts frequencies (fitted --peaks use the times)";
    name_highest_frequency(signal, highest, sizeof highest);
    if (are_used) snprintf(use, sizeof use, "these times are used (--time none assumes even spacing), for frequencies up to %s", highest);
    st_signal_note(signal, "rows are uneven: column %s has %s %.7g%s; %s%s", column, spacing, step, unit, use, are_used ? hint : "");
}

/* Without --time, the direction of time is a guess. Only derivatives and spectrograms depend on it. */
static void report_direction(const fft_args *want, const st_signal *signal) {
    if (signal->time.falls && want->time == NULL && (want->differint_text || want->spectrogram))
        st_signal_note(signal, "the first column falls, so time runs from the last row to the first; --time none takes the rows' order");
}

static int read_signal(const fft_args *want, st_input *input, st_signal *signal) {
    const char *const column = want->text.options.column, *const time = wants_times(want) ? want->time : NULL;
    const int is_table = column != NULL && (wants_times(want) || strchr(column, ',') != NULL);
    const st_input_options options = {.command = name,
                                      .path = want->path,
                                      .text = want->text.options,
                                      .text_given = want->text.given || time == NULL ? want->text.given : "time",
                                      .again = is_table,
                                      .defers_text = is_table,
                                      .time_column = time,
                                      .allows_partial = want->output == NULL,
                                      .refuses_totals = !want->text.has_total,
                                      .takes_complex = 1,
                                      .takes_wav = 1,
                                      .quiet = want->quiet};
    const char *const needs_real = want->differint_text ? "--differint" : first_analysis(want);
    int status = st_input_open(input, &options);
    if (status != ST_CLI_OK) return status;
    if (needs_real && input->info.is_complex)
        return st_cli_usage(name, "%s: takes real numbers, and %s has complex ones; save array.real", needs_real, input->name);
    if (time != NULL && !is_table) return st_cli_usage(name, "--time: names the times; add --column for the numbers");
    status = input->is_wav ? st_signal_read_wav(signal, input)
             : is_table    ? st_signal_read_table(signal, input)
                           : st_signal_read(signal, input);
    if (status == ST_CLI_OK) status = st_signal_settle(signal, input->name, want->axis);
    if (status == ST_CLI_OK && input->array == NULL && signal->along != signal->dims - 1)
        return st_cli_usage(name, "--axis: each %s of %s is a row already; leave it out", is_table ? "column" : "channel", input->name);
    if (status == ST_CLI_OK && is_table && wants_times(want))
        status = st_time_column_read(signal, input, want->time, want->time_as, want->time_format);
    if (status != ST_CLI_OK) return status;
    if (want->rate_text) {
        signal->rate = want->rate;
        signal->is_in_seconds = input->is_wav;
        signal->time.unit[0] = '\0';
        signal->time.is_dates = 0;
    }
    warn_of_channels(signal);
    report_time_column(want, signal);
    report_direction(want, signal);
    if (!input->is_text) return ST_CLI_OK;
    st_samples_note_sentinels(signal);
    return st_samples_resolve_lost(signal, input->name, needs_all_rows(want));
}

/* ---- the work -------------------------------------------------------------------------------------------------------------- */

/* Creates the context. GPU discovery is skipped for --device cpu, and if the CPU would finish before a GPU driver has started. */
static int create_context(const fft_args *want, const st_input *input, st_context **context) {
    const int is_auto = want->device == NULL || strcmp(want->device, "auto") == 0;
    const int on_cpu = is_auto ? st_setup_is_sooner_here(input) : strcmp(want->device, "cpu") == 0;
    const st_host host = st_setup_host(name, want->quiet);
    return st_setup_context(name, st_setup_context_options(want->threads, &host, on_cpu), want->device, context);
}

static int64_t density_segment(const fft_args *want, const st_signal *signal) {
    const int64_t segment = want->segment > 0 ? want->segment : DEFAULT_SEGMENT;
    return segment < signal->cols ? segment : signal->cols;
}

/* Plots have the unit that a terminal would show for their peaks, or else for the density. */
static int draw_plots(const fft_args *want, const st_signal *signal, st_context *context, const st_peaks *peaks, const st_signal *density) {
    st_plot_range range = want->range;
    st_signal_plot plot = {.signal = signal, .context = context, .range = &range, .window = (st_window)want->window};
    const int follows_peaks = want->has_peaks || (want->picture && !want->density);
    plot.calendar =
        follows_peaks ? st_calendar_unit_of_peaks(signal, peaks) : st_calendar_unit_of_transform(signal, density_segment(want, signal));
    if (plot.calendar != NULL) st_calendar_convert_range(signal, plot.calendar, &range);

    plot.path = want->picture;
    plot.segment = density_segment(want, signal);
    const int status = want->picture ? st_signal_draw_spectrum(&plot, peaks, want->density ? density : NULL) : ST_CLI_OK;
    if (status != ST_CLI_OK || !want->spectrogram) return status;

    plot.path = want->spectrogram;
    plot.segment = want->segment;
    return st_signal_draw_spectrogram(&plot);
}

static int analyse(const fft_args *want, st_signal *signal, st_context *context) {
    st_results how = {.output = want->output, .json = want->json, .has_frequencies = 1};
    st_peaks peaks = {.peaks = NULL};
    st_signal density = {.numbers = NULL};
    int status = ST_CLI_OK;
    if (want->density) {
        how.segment = density_segment(want, signal);
        status = st_signal_density(signal, context, &how.segment, &density);
    }

    /* Peaks and plots take the samples in the order of time. The density and the transform take them in that of the rows. */
    if (signal->time.falls) st_signal_reverse(signal);
    const st_window window = has_plain_peaks(want, signal) ? ST_WINDOW_NONE : (st_window)want->window;
    if (status == ST_CLI_OK && (want->has_peaks || want->picture))
        status = st_peaks_find(signal, context, want->has_peaks ? want->peaks : DEFAULT_LABELED_PEAKS, window, &peaks);
    if (status == ST_CLI_OK && want->has_peaks) st_peaks_note(signal, &peaks);
    if (status == ST_CLI_OK) status = draw_plots(want, signal, context, &peaks, &density);
    if (signal->time.falls) st_signal_reverse(signal);

    if (status == ST_CLI_OK && want->has_peaks) status = st_results_put_peaks(&how, signal, &peaks);
    if (status == ST_CLI_OK && want->density) status = st_results_put_signal(&how, &density);
    st_peaks_free(&peaks);
    st_signal_free(&density);
    return status;
}

static int transform(const fft_args *want, st_signal *signal, st_context *context) {
    const int32_t derivative = want->is_spectral ? ST_FFT_SPECTRAL_DIFFERINT : ST_FFT_DIFFERINT;
    const st_signal_change change = {.device = want->device,
                                     .form = want->order_text       ? ST_FFT_FRACTIONAL
                                             : want->differint_text ? derivative
                                                                    : ST_FFT_COMPLEX,
                                     .inverse = want->inverse,
                                     .order = want->order,
                                     .step = 1 / st_signal_rate(signal)};
    const st_results how = {
        .output = want->output, .json = want->json, .has_frequencies = signal->rate > 0 && !want->inverse && change.form == ST_FFT_COMPLEX};

    /* A derivative runs forward in time. Its rows are printed in the order of the input. */
    const int is_reversed = want->differint_text && signal->time.falls;
    if (is_reversed) st_signal_reverse(signal);
    const int status = st_signal_transform(signal, context, &change);
    if (is_reversed) st_signal_reverse(signal);
    if (status == ST_CLI_OK && want->real) st_signal_keep_real(signal);
    return status == ST_CLI_OK ? st_results_put_signal(&how, signal) : status;
}

static int execute(const fft_args *want) {
    st_input input;
    st_signal signal = {.command = name, .quiet = want->quiet, .rate = want->rate_text ? want->rate : 0};
    signal.needs_even_rows = needs_all_rows(want) && (want->time || want->rate_text);
    st_context *context = NULL;
    int status = read_signal(want, &input, &signal);
    if (status == ST_CLI_OK) status = create_context(want, &input, &context);
    if (want->window == ST_WINDOW_NONE || want->density) { /* rows as they stand */
        free(signal.places);
        signal.places = NULL;
    }
    if (status == ST_CLI_OK && first_analysis(want) != NULL) status = analyse(want, &signal, context);
    if (status == ST_CLI_OK && wants_transform(want)) status = transform(want, &signal, context);
    st_signal_free(&signal);
    st_input_close(&input);
    st_context_destroy(context);
    return status;
}

/* ---- options --------------------------------------------------------------------------------------------------------------- */

static int read_number(const char *option, const char *text, double *number) {
    if (text == NULL || (st_parse_element(text, ST_F64, number) == ST_OK && isfinite(*number))) return ST_CLI_OK;
    return st_cli_usage(name, "%s: '%s' is not a number", option, text);
}

/* Options that do not go together, or not alone. */
static int check_company(const fft_args *want) {
    const char *const change = want->inverse ? "--inverse" : want->order_text ? "--order" : want->differint_text ? "--differint" : NULL;
    const char *const others = change ? change : want->output ? "-o" : want->device ? "--device" : want->density ? "--density" : NULL;
    if (want->order_text && want->differint_text)
        return st_cli_usage(name, "--order: cannot be combined with --differint; leave one of them out");
    if (want->has_peaks && others) return st_cli_usage(name, "--peaks: lists the strongest frequencies; leave %s out", others);
    if (first_analysis(want) && change)
        return st_cli_usage(name, "%s: analyzes the untransformed signal; leave %s out", first_analysis(want), change);
    if (want->time_as != ST_TIME_AS_AUTO && (want->time == NULL || !wants_times(want)))
        return st_cli_usage(name, "--time-as: says how to read a column of times; name it with --time");
    if (want->time_format && (want->time == NULL || !wants_times(want)))
        return st_cli_usage(name, "--time-format: says how to read a column of times; name it with --time");
    if (want->time_format && want->has_day)
        return st_cli_usage(name, "--type: sets the order of dates, and so does --time-format; leave one of them out");
    if (want->has_window && !want->has_peaks) return st_cli_usage(name, "--window: says how peaks are found; add --peaks K");
    if (want->has_method && !want->differint_text) return st_cli_usage(name, "--method: says how to differentiate; add --differint A");
    if (want->segment > 0 && !want->density && !want->spectrogram)
        return st_cli_usage(name, "--segment: is for --density and --spectrogram; add one of them");
    if ((want->range.text || want->range.is_log) && !want->picture && !want->spectrogram)
        return st_cli_usage(name, "%s: is for plots; add --picture FILE or --spectrogram FILE",
                            want->range.text ? "--range" : "--log-frequency");
    if (want->picture && want->spectrogram && strcmp(want->picture, want->spectrogram) == 0)
        return st_cli_usage(name, "--spectrogram: would replace the plot in %s; name another file", want->picture);
    return ST_CLI_OK;
}

static int check_picture(const char *option, const char *path) {
    if (path == NULL) return ST_CLI_OK;
    if (!*path || strcmp(path, "-") == 0)
        return st_cli_usage(name, "%s: '%s' names no file; give one, as in %s out.png", option, path, option);
    return st_signal_picture_check(name, path);
}

static void note_extensions(const fft_args *want) {
    if (want->output) st_cli_note_extension(name, want->output, ".npy", "a NumPy array");
    st_cli_note_picture(name, want->picture);
    st_cli_note_picture(name, want->spectrogram);
}

static int check(fft_args *want) {
    want->rate = 1;
    int status = read_number("--order", want->order_text, &want->order);
    if (status == ST_CLI_OK) status = read_number("--differint", want->differint_text, &want->order);
    if (status == ST_CLI_OK) status = read_number("--rate", want->rate_text, &want->rate);
    if (status != ST_CLI_OK) return status;
    if (want->rate <= 0) return st_cli_usage(name, "--rate: '%s'; give a positive number of samples per unit of time", want->rate_text);
    status = check_company(want);
    if (status == ST_CLI_OK) status = st_plot_range_read(name, &want->range);
    if (status == ST_CLI_OK) status = check_picture("--picture", want->picture);
    if (status == ST_CLI_OK) status = check_picture("--spectrogram", want->spectrogram);
    if (status != ST_CLI_OK) return status;
    if (want->output && want->json)
        return st_cli_usage(name, "--json: prints the result, but -o writes it to a file; leave one of them out");
    if (want->output && (!*want->output || strcmp(want->output, "-") == 0))
        return st_cli_usage(name, "-o: '%s' names no file; give one, as in -o spectrum.npy, or leave it out to print", want->output);
    if (!want->quiet) note_extensions(want);
    status = st_text_setup_check(&want->text, name);
    want->text.options.day = want->has_day ? ST_DAY_FIRST + want->day : ST_DAY_AUTO;
    want->text.options.is_series = 1;
    if (!want->text.has_missing && needs_all_rows(want)) want->text.options.missing = ST_MISSING_REFUSED;
    return status;
}

/* The text options, except those for dates, which apply to the time column here. */
static int32_t add_text_options(st_text_setup *text, st_option *options) {
    int32_t count = 0;
    const int32_t all = st_text_setup_options(text, options);
    for (int32_t i = 0; i < all; i++) {
        if (strcmp(options[i].name, "type") == 0 || strcmp(options[i].name, "time-format") == 0) continue;
        if (strcmp(options[i].name, "column") == 0) {
            options[i].value = "NAME|N[,...]";
            options[i].about = "text: the columns to transform, by name or 1-based position; each\nis one signal";
        }
        if (strcmp(options[i].name, "missing") == 0)
            options[i].about = "text: how to treat empty cells and NaN. skip: as lost samples, which fitted peaks and plots leave out "
                               "(their default) and other outputs interpolate; error: fail (the default for other outputs); any: as "
                               "skip, for every non-numeric cell";
        options[count++] = options[i];
    }
    return count;
}

int st_cli_fft(int argc, char **argv) {
    fft_args want = {.axis = -1, .window = ST_WINDOW_DEFAULT};
    const st_option own[] = {
        {"output", 'o', ST_OPTION_TEXT, "OUT.npy", "write the result as a .npy array, atomically", &want.output, 0, 0, NULL, NULL},
        {"inverse", 0, ST_OPTION_FLAG, NULL, "inverse transform; the result is complex", &want.inverse, 0, 0, NULL, NULL},
        {"real", 0, ST_OPTION_FLAG, NULL, "keep only the real part of the result, for example after --inverse\nof a real signal's spectrum",
         &want.real, 0, 0, NULL, NULL},
        {"axis", 0, ST_OPTION_NUMBER, "A", "transform along this axis of an array; default: -1, the last", &want.axis, -8, 7, NULL, NULL},
        {"rate", 0, ST_OPTION_TEXT, "HZ", "sample rate, such as 44100 per second or 24 per day; frequencies\nare reported in the same unit",
         &want.rate_text, 0, 0, NULL, NULL},
        {"peaks", 0, ST_OPTION_NUMBER, "K", "list the K strongest frequencies, strongest first", &want.peaks, 1, INT32_MAX, NULL,
         &want.has_peaks},
        {"window", 0, ST_OPTION_WORD, "hann|none",
         "how peaks are found. Default: a least-squares search and fit, in\nwhich all samples count alike; hann searches with a Hann "
         "window,\n"
         "which discounts both ends; none reads the plain transform's bins",
         &want.window, 0, 0, windows, &want.has_window},
        {"time", 0, ST_OPTION_TEXT, "NAME|N|none",
         "text: the time column, which sets the unit of frequency (Hz for\n"
         "dates; terminals and plots show slow cycles per day or year); DATE,TIME\n"
         "joins two. Default: the first column, used only for lost rows and\nthe direction of time",
         &want.time, 0, 0, NULL, NULL},
        {"time-as", 0, ST_OPTION_WORD, "number|hh:mm|mm:ss|utc",
         "text: how to read --time: as plain numbers, not packed dates;\n08:30 as hh:mm or mm:ss; or dates without daylight saving time",
         &want.time_as, 0, 0, st_time_readings, NULL},
        {"time-format", 0, ST_OPTION_TEXT, "FORMAT",
         "text: the format of --time, with the codes of strptime and %f,\nas in '%d.%m.%y %H:%M:%S.%f'", &want.time_format, 0, 0, NULL,
         NULL},
        {"type", 0, ST_OPTION_WORD, "dmy|mdy|ymd", "text: whether dates such as 05/06/24 start with the day, the\nmonth or the year",
         &want.day, 0, 0, days, &want.has_day},
        {"density", 0, ST_OPTION_FLAG, NULL, "Welch's power spectral density, as in scipy.signal.welch", &want.density, 0, 0, NULL, NULL},
        {"segment", 0, ST_OPTION_NUMBER, "N", "samples per segment for --density (256) and --spectrogram", &want.segment, 2, INT32_MAX,
         NULL, NULL},
        {"picture", 0, ST_OPTION_TEXT, "FILE", "plot the spectrum or the density in decibels, as PNG", &want.picture, 0, 0, NULL, NULL},
        {"spectrogram", 0, ST_OPTION_TEXT, "FILE", "plot the spectrogram, as PNG", &want.spectrogram, 0, 0, NULL, NULL},
        {"range", 0, ST_OPTION_TEXT, "LOW:HIGH|all",
         "the frequencies that plots show, such as 50:2000 or :2000;\ndefault: from 0 to the highest that stands out. On an axis per day "
         "or\n"
         "year, numbers too large for Hz are in that unit",
         &want.range.text, 0, 0, NULL, NULL},
        {"log-frequency", 0, ST_OPTION_FLAG, NULL, "give plots a logarithmic frequency axis", &want.range.is_log, 0, 0, NULL, NULL},
        {"order", 0, ST_OPTION_TEXT, "A", "fractional Fourier transform of order A, between time (0) and\nfrequency (1); -A inverts A",
         &want.order_text, 0, 0, NULL, NULL},
        {"differint", 0, ST_OPTION_TEXT, "A", "fractional derivative of order A; a negative order integrates", &want.differint_text, 0, 0,
         NULL, NULL},
        {"method", 0, ST_OPTION_WORD, "sum|spectral",
         "for --differint: differences and running sums (default), which lag\nhalf a step per order; or spectral, which drops the mean",
         &want.is_spectral, 0, 0, methods, &want.has_method},
        {"json", 0, ST_OPTION_FLAG, NULL, "print one JSON object", &want.json, 0, 0, NULL, NULL},
        {"device", 0, ST_OPTION_TEXT, "ID",
         "where to run: auto (default), or an id from spiraltorch devices;\nGPUs accept only float32 and complex64 arrays", &want.device, 0,
         0, NULL, NULL},
        {"threads", 0, ST_OPTION_NUMBER, "N", "maximum number of threads; default: ST_NUM_THREADS, or all CPUs", &want.threads, 1, 4096,
         NULL, NULL},
        {"quiet", 'q', ST_OPTION_FLAG, NULL, "no progress and no notes on standard error", &want.quiet, 0, 0, NULL, NULL},
    };
    st_option options[ST_TEXT_SETUP_OPTIONS + sizeof own / sizeof own[0]];
    memcpy(options, own, sizeof own);
    const int32_t count = (int32_t)(sizeof own / sizeof own[0]);
    const st_command command = {
        .name = name,
        .usage = "[options] [INPUT]",
        .about = "Computes the discrete Fourier transform of signals of any length. Prints position, real part and imaginary part.\n"
                 "With --peaks K, prints the frequency, period and amplitude of the strongest oscillations.\n",
        .notes = "INPUT is a file, or - for standard input. It is held in memory. The formats are:\n"
                 "  text    one number per line, or a table with --column; preambles and rows of units are detected\n"
                 "  .npy    a real or complex array; float32 and complex64 are transformed in single precision\n"
                 "  .wav    one signal per channel, with the file's sample rate\n\n"
                 "Peaks are fitted together with the mean and a linear trend. A table with a time column may have lost\n"
                 "rows, and its times may rise or fall. n samples resolve frequencies that differ by at least rate / n.\n"
                 "The amplitude of a tone that decays or stops is its mean over the record.\n",
        .examples = "  spiraltorch fft --column temperature --rate 24 --peaks 3 log.csv   # hourly: cycles per day\n"
                    "  spiraltorch fft --column x,y,z --time t --peaks 3 --picture spectrum.png vibration.csv\n"
                    "  spiraltorch fft --picture spectrum.png --range 20:5000 sound.wav\n"
                    "  spiraltorch fft --spectrogram sound.png sound.wav\n"
                    "  spiraltorch fft signal.npy -o spectrum.npy\n"
                    "  spiraltorch fft --inverse --real spectrum.npy -o signal.npy\n"
                    "  spiraltorch fft --differint 0.5 signal.npy -o half.npy\n",
        .options = options,
        .option_count = count + add_text_options(&want.text, options + count),
        .operand = "INPUT",
        .operands_high = 1,
    };
    int status = st_options_read(&command, argc, argv, &want.path);
    if (status == ST_CLI_OK) status = st_cli_default_input(name, &want.path);
    if (status == ST_CLI_OK) status = check(&want);
    if (status != ST_CLI_OK) return status;
    st_interrupt_watch();
    return execute(&want);
}
