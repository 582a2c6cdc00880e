/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * peaks.c - finds the strongest frequencies of each row, by fitting (tones.c) or from the DFT bins.
 *
 * A sinusoid of amplitude a with exactly p cycles in n samples gives |X_p| = a n / 2. Any other sinusoid leaks into the neighboring bins,
 * less with distance. Only the strongest of these bins is a peak.
 */
#include "fft/peaks.h"

#include <float.h>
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

/* Copies a row of the signal to `line`, and subtracts its mean. *largest receives the largest absolute value before the subtraction. */
static int read_line(const st_signal *signal, int64_t row, double *line, double *largest) {
    const int status = st_signal_line(signal, row, line);
    double sum = 0;
    *largest = 0;
    if (status != ST_CLI_OK) return status;
    for (int64_t i = 0; i < signal->cols; i++) {
        sum += line[i] / (double)signal->cols;
        *largest = fabs(line[i]) > *largest ? fabs(line[i]) : *largest;
    }
    for (int64_t i = 0; i < signal->cols; i++) line[i] -= sum;
    return ST_CLI_OK;
}

/*
 * Finds the local maxima of the amplitude spectrum that exceed the rounding noise, which is proportional to `largest`, the largest absolute
 * sample. Stores their amplitudes and bins in `of`, and returns their count.
 */
static int64_t find_peaks(const st_signal *signal, const spectrum *of, double largest) {
    const int64_t last = signal->cols / 2;
    const double least = 64 * (signal->dtype == ST_F32 ? FLT_EPSILON : DBL_EPSILON) * largest;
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
        double largest;
        status = read_line(signal, row, line, &largest);
        if (status != ST_CLI_OK) break;
        st_status done = st_fft_run(of.fft, line, of.waves, NULL, 0);
        const int64_t found = done == ST_OK ? find_peaks(signal, &of, largest) : 0, count = all->k < found ? all->k : found;
        if (count > 0) done = st_topk(context, ST_F64, of.amplitudes, 1, found, count, of.strongest, of.order);
        if (done != ST_OK) status = st_input_fail(signal->command, done);
        for (int64_t i = 0; i < count && done == ST_OK; i++)
            all->peaks[row * all->k + i] = (st_peak){.cycles = (double)of.places[of.order[i]], .amplitude = of.strongest[i]};
        all->counts[row] = count;
    }
    close_spectrum(&of);
    return status;
}

static int find_fitted(const st_signal *signal, st_context *context, double *line, st_peaks *all) {
    st_tone_search search;
    st_progress progress;
    int status = st_tone_search_open(&search, signal, context);
    all->span = search.line.span;
    /* Phases of many cycles have lost digits, in the numbers as in the fit. */
    const double rounding = fmax(signal->dtype == ST_F32 ? FLT_EPSILON : DBL_EPSILON, DBL_EPSILON * all->span / 64);
    st_progress_start(&progress, signal->quiet, "fitting", " tones", -1);
    for (int64_t row = 0; row < st_signal_rows(signal) && status == ST_CLI_OK; row++) {
        double largest;
        status = read_line(signal, row, line, &largest);
        if (status != ST_CLI_OK || largest == 0) continue;
        for (int64_t i = 0; i < signal->cols; i++) line[i] /= largest; /* whose squares then neither overflow nor vanish */
        const st_status done = st_tone_search_run(&search, line, rounding, all->k, &progress, &all->counts[row]);
        status = st_cli_interrupted() ? ST_CLI_INTERRUPTED : done == ST_OK ? ST_CLI_OK : st_input_fail(signal->command, done);
        for (int64_t i = 0; i < all->counts[row]; i++)
            all->peaks[row * all->k + i] = (st_peak){search.found[i].cycles, search.found[i].amplitude * largest};
    }
    st_progress_hide(&progress);
    st_tone_search_close(&search);
    return status;
}

int st_peaks_find(const st_signal *signal, st_context *context, int64_t k, int is_plain, st_peaks *found) {
    const int64_t most = signal->cols / 2 + 1, rows = st_signal_rows(signal);
    double *const line = malloc((size_t)signal->cols * sizeof *line);
    *found = (st_peaks){.k = k < most ? k : most, .span = (double)signal->cols};
    found->peaks = calloc((size_t)(rows * found->k) + 1, sizeof *found->peaks);
    found->counts = calloc((size_t)rows + 1, sizeof *found->counts);
    const int status = line && found->peaks && found->counts ? (is_plain ? find_plain : find_fitted)(signal, context, line, found)
                                                             : st_signal_no_memory(signal);
    free(line);
    return status;
}

void st_peaks_free(st_peaks *found) {
    free(found->peaks);
    free(found->counts);
}
