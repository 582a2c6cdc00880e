/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * windowed_fft.c - a trend would hide slow oscillations, so the window-weighted least-squares line is subtracted first.
 *
 * The window follows row numbers, not times. Otherwise it could give the most weight to a pause in the middle.
 */
#include "fft/windowed_fft.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

int st_windowed_open(st_windowed *of, const st_signal *signal, st_context *context, st_window window) {
    const int64_t count = signal->cols;
    *of = (st_windowed){.weights = malloc((size_t)count * sizeof(double)), .weighted = malloc((size_t)count * sizeof(double))};
    const int status = st_fourier_sums_open(&of->sums, signal, context, 1);
    if (status != ST_CLI_OK) return status;
    if (of->weights == NULL || of->weighted == NULL) return st_signal_no_memory(signal);
    of->amplitudes = of->sums.grid;

    /* Weights that add up to 2 turn a Fourier sum into an amplitude. */
    double total = 0;
    for (int64_t i = 0; i < count; i++) {
        of->weights[i] = window == ST_WINDOW_HANN ? st_hann(i, count) : 1;
        total += of->weights[i];
    }
    for (int64_t i = 0; i < count; i++) of->weights[i] *= 2 / total;
    return ST_CLI_OK;
}

void st_windowed_close(st_windowed *of) {
    st_fourier_sums_close(&of->sums);
    free(of->weights);
    free(of->weighted);
}

st_status st_windowed_run(const st_windowed *of, const double *numbers) {
    const st_sample_times *sampling = &of->sums.sampling;
    memcpy(of->weighted, numbers, (size_t)sampling->count * sizeof *numbers);
    st_sample_times_detrend(sampling, of->weights, of->weighted);
    for (int64_t i = 0; i < sampling->count; i++) of->weighted[i] *= of->weights[i];

    const st_status status = st_fourier_sums_run(&of->sums, of->weighted, 1);
    const double *sums = of->sums.grid;
    for (int64_t k = 0; k <= of->sums.last; k++) of->amplitudes[k] = sqrt(sums[2 * k] * sums[2 * k] + sums[2 * k + 1] * sums[2 * k + 1]);
    return status;
}
