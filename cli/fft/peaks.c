/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * peaks.c - finds the strongest frequencies of each row, by fitting (tones.c) or from the DFT bins.
 *
 * A sinusoid of amplitude a with exactly p cycles in n samples gives |X_p| = a n / 2. Any other sinusoid leaks into the neighboring bins,
 * less with distance. Only the strongest of these bins is a peak.
 */
#include "fft/peaks.h"

#include <float.h>
#include <stdio.h>
#include <stdlib.h>

#include "fft/tones.h"
#include "support/interrupt.h"
#include "support/options.h"

/* The plan and buffers for finding the peaks of one row directly from its DFT bins. */
typedef struct spectrum {
    st_fft *fft;
    double *waves;      /* the real FFT of the row: cols / 2 + 1 (real, imaginary) pairs */
    double *amplitudes; /* the amplitude of each peak */
    int64_t *places;    /* the bin of each peak, in ascending order */
    double *strongest;
    int64_t *order;
} spectrum;

static int open_spectrum(const st_signal *signal, st_context *context, int64_t k, spectrum *of) {
    const size_t cols = (size_t)signal->cols, most = cols / 2 + 1, kept = (size_t)k < most ? (size_t)k : most;
    st_fft_request request;
    of->waves = malloc(most * 2 * sizeof(double));
    of->amplitudes = malloc(most * sizeof(double));
    of->places = malloc(most * sizeof(int64_t));
    of->strongest = malloc(kept * sizeof(double));
    of->order = malloc(kept * sizeof(int64_t));
    if (!of->waves || !of->amplitudes || !of->places || !of->strongest || !of->order) return st_signal_no_memory(signal);
    st_fft_request_init(&request, ST_FFT_REAL, ST_F64, 1, &signal->cols);
    return st_exit_status(signal->command, st_fft_create(context, &request, NULL, NULL, &of->fft));
}

static void close_spectrum(spectrum *of) {
    st_fft_destroy(of->fft);
    free(of->waves);
    free(of->amplitudes);
    free(of->places);
    free(of->strongest);
    free(of->order);
}

/* The size of a row. */
typedef struct extent {
    double mean;
    double deviation; /* the largest distance from the mean */
} extent;

/* Copies a row of the signal to `line`, and subtracts its mean. */
static int read_line(const st_signal *signal, int64_t row, double *line, extent *size) {
    const int status = st_signal_line(signal, row, line);
    if (status != ST_CLI_OK) return status;

    /* Summing differences keeps the rounding errors of a large offset out of the mean. */
    const double share = 1 / (double)signal->cols, first = line[0] * share;
    double mean = 0, deviation = 0;
    for (int64_t i = 0; i < signal->cols; i++) mean += line[i] * share - first;
    mean += line[0];
    for (int64_t i = 0; i < signal->cols; i++) {
        line[i] -= mean;
        if (fabs(line[i]) > deviation) deviation = fabs(line[i]);
    }
    *size = (extent){.mean = mean, .deviation = deviation};
    return ST_CLI_OK;
}

/*
 * The highest amplitude that rounding can make. An offset is rounded once or twice. The rest of the signal may have been computed in many
 * steps, with a relative error of at least `error`.
 */
static double rounding_floor(const st_signal *signal, const extent *size, double error) {
    const double epsilon = signal->dtype == ST_F32 ? FLT_EPSILON : DBL_EPSILON;
    return epsilon * fabs(size->mean) + ST_ROUNDING_MARGIN * fmax(epsilon, error) * size->deviation;
}

/* Finds the local maxima of the amplitude spectrum above `least`. Stores their amplitudes and bins in `of`, and returns their count. */
static int64_t find_peaks(const st_signal *signal, const spectrum *of, double least) {
    const int64_t last = signal->cols / 2;
    double before = 0, here = 0;
    int64_t count = 0;
    for (int64_t i = 0; i <= last; i++) { /* computes the amplitude of bin i, then tests whether bin i - 1 is a peak */
        /* All bins but DC and Nyquist have a mirror image at the negative frequency, so their amplitudes are doubled. */
        const int is_single = i == 0 || 2 * i == signal->cols;
        const double next = i == 0 ? 0 : hypot(of->waves[2 * i], of->waves[2 * i + 1]) * (is_single ? 1 : 2) / (double)signal->cols;
        if (here > before && here >= next && here > least) {
            of->amplitudes[count] = here;
            of->places[count++] = i - 1;
        }
        before = here;
        here = next;
    }
    if (here > before && here > least) {
        of->amplitudes[count] = here;
        of->places[count++] = last;
    }
    return count;
}

static int find_plain(const st_signal *signal, st_context *context, double *line, st_peaks *all) {
    spectrum of = {.fft = NULL};
    int status = open_spectrum(signal, context, all->k, &of);
    for (int64_t row = 0; row < st_signal_rows(signal) && status == ST_CLI_OK; row++) {
        extent size;
        status = read_line(signal, row, line, &size);
        if (status != ST_CLI_OK) break;
        st_status done = st_fft_run(of.fft, line, of.waves, NULL, 0);
        const int64_t found = done == ST_OK ? find_peaks(signal, &of, rounding_floor(signal, &size, 0)) : 0;
        const int64_t count = all->k < found ? all->k : found;
        if (count > 0) done = st_topk(context, ST_F64, of.amplitudes, 1, found, count, of.strongest, of.order);
        if (done != ST_OK) status = st_input_fail(signal->command, done);
        for (int64_t i = 0; i < count && done == ST_OK; i++)
            all->peaks[row * all->k + i] = (st_peak){.cycles = (double)of.places[of.order[i]], .amplitude = of.strongest[i]};
        all->counts[row] = count;
    }
    close_spectrum(&of);
    return status;
}

static int find_fitted(const st_signal *signal, st_context *context, int uses_hann, double *line, st_peaks *all) {
    st_tone_search search;
    st_progress progress;
    int status = st_tone_search_open(&search, signal, context, all->k, uses_hann);
    all->span = search.sampling.span;
    /* Phases of many cycles have lost digits, in the numbers as in the fit. */
    const double phase_error = DBL_EPSILON * all->span / ST_ROUNDING_MARGIN;
    st_progress_start(&progress, signal->quiet, "fitting", " tones", -1);
    for (int64_t row = 0; row < st_signal_rows(signal) && status == ST_CLI_OK; row++) {
        extent size;
        status = read_line(signal, row, line, &size);
        if (status != ST_CLI_OK || size.deviation == 0) continue;
        for (int64_t i = 0; i < signal->cols; i++) line[i] /= size.deviation; /* whose squares then neither overflow nor vanish */

        const double least = rounding_floor(signal, &size, phase_error) / size.deviation;
        status = st_tone_search_run(&search, line, least, &progress, &all->counts[row]);
        for (int64_t i = 0; i < all->counts[row] && status == ST_CLI_OK; i++)
            all->peaks[row * all->k + i] = (st_peak){search.found[i].cycles, search.found[i].amplitude * size.deviation};
    }
    st_progress_hide(&progress);
    st_tone_search_close(&search);
    return status;
}

int st_peaks_find(const st_signal *signal, st_context *context, int64_t k, st_window window, st_peaks *found) {
    const int64_t most = signal->cols / 2 + 1, rows = st_signal_rows(signal);
    double *const line = malloc((size_t)signal->cols * sizeof *line);
    *found = (st_peaks){.k = k < most ? k : most, .span = (double)signal->cols};
    found->peaks = calloc((size_t)(rows * found->k) + 1, sizeof *found->peaks);
    found->counts = calloc((size_t)rows + 1, sizeof *found->counts);

    int status;
    if (line == NULL || found->peaks == NULL || found->counts == NULL)
        status = st_signal_no_memory(signal);
    else if (window == ST_WINDOW_NONE)
        status = find_plain(signal, context, line, found);
    else
        status = find_fitted(signal, context, window == ST_WINDOW_HANN, line, found);
    free(line);
    return status;
}

void st_peaks_free(st_peaks *found) {
    free(found->peaks);
    free(found->counts);
}

/* ---- notes ----------------------------------------------------------------------------------------------------------------- */

/* The rows that a note is about. */
typedef struct noted_rows {
    int64_t count, first;
} noted_rows;

static void add_row(noted_rows *rows, int64_t row) {
    if (rows->count++ == 0) rows->first = row;
}

enum { ROWS_TEXT = ST_SIGNAL_NAME + 64 };

/* Writes " in column x", " in row 3 and 2 more", or nothing for the only row. Returns text. */
static const char *name_rows(const st_signal *signal, const noted_rows *rows, char text[ROWS_TEXT]) {
    char more[32] = "";
    if (rows->count > 1) snprintf(more, sizeof more, " and %lld more", (long long)rows->count - 1);
    if (signal->names[0][0] != '\0')
        snprintf(text, ROWS_TEXT, " in column %s%s", signal->names[rows->first], more);
    else if (st_signal_rows(signal) > 1)
        snprintf(text, ROWS_TEXT, " in row %lld%s", (long long)rows->first, more);
    else
        text[0] = '\0';
    return text;
}

void st_peaks_note(const st_signal *signal, const st_peaks *found) {
    noted_rows empty = {.count = 0}, slow = {.count = 0};
    for (int64_t row = 0; row < st_signal_rows(signal); row++) {
        int has_slow_peak = 0;
        for (int64_t i = 0; i < found->counts[row]; i++) has_slow_peak |= st_peak_is_slow(&found->peaks[row * found->k + i]);
        if (has_slow_peak) add_row(&slow, row);
        if (found->counts[row] == 0) add_row(&empty, row);
    }

    char text[ROWS_TEXT];
    if (empty.count > 0)
        st_signal_note(signal, "no peak%s: no oscillation exceeds the rounding error of %s", name_rows(signal, &empty, text),
                       signal->dtype == ST_F32 ? "float32" : "float64");
    if (slow.count > 0)
        st_signal_note(signal, "a peak%s has under two cycles in the record, so it may be drift; only a longer record can tell",
                       name_rows(signal, &slow, text));
}
