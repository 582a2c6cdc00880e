/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* windowed_fft.h - the amplitude spectrum of a detrended row, whose samples may be unevenly spaced. */
#ifndef ST_CLI_FFT_WINDOWED_FFT_H
#define ST_CLI_FFT_WINDOWED_FFT_H

#include "fft/fourier_sums.h"

/* The first two are in the order of the values of --window. */
typedef enum st_window { ST_WINDOW_HANN, ST_WINDOW_NONE, ST_WINDOW_DEFAULT } st_window;

typedef struct st_windowed {
    st_fourier_sums sums; /* bin k has k cycles per span */
    double *amplitudes;   /* of bins 0 to sums.last, for a sinusoid centered on the bin; doubled at the Nyquist frequency */
    double *weights;
    double *weighted;
} st_windowed;

/*
 * Prepares for a signal's rows and sample times, with ST_WINDOW_HANN or ST_WINDOW_NONE. Call st_windowed_close even on failure. Prints
 * errors, and returns an exit status or ST_CLI_OK.
 */
int st_windowed_open(st_windowed *of, const st_signal *signal, st_context *context, st_window window);
void st_windowed_close(st_windowed *of);

/* Fills `amplitudes`. Can return ST_E_MEMORY. */
st_status st_windowed_run(const st_windowed *of, const double *numbers);

#endif
