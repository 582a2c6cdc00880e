/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* peaks.h - the strongest frequencies of a signal's rows. */
#ifndef ST_CLI_PEAKS_H
#define ST_CLI_PEAKS_H

#include "fft/windowed_fft.h"

/* A peak must be this many times the rounding error of a sample. */
enum { ST_ROUNDING_MARGIN = 64 };

/* A sinusoid. Its frequency is in cycles per span. */
typedef struct st_peak {
    double cycles, amplitude;
} st_peak;

typedef struct st_peaks {
    int64_t k;       /* capacity per row */
    double span;     /* in sample steps */
    st_peak *peaks;  /* peaks[row * k ...], strongest first */
    int64_t *counts; /* peaks found in each row */
} st_peaks;

/*
 * Finds up to k peaks in each row of real numbers. ST_WINDOW_NONE reads DFT bins, and the other windows fit tones. Ignores the mean and
 * rounding noise. Call st_peaks_free even on failure. Prints errors, and returns an exit status or ST_CLI_OK.
 */
int st_peaks_find(const st_signal *signal, st_context *context, int64_t k, st_window window, st_peaks *found);
void st_peaks_free(st_peaks *found);

/* Whether a peak has under two cycles in the record, so that it may be drift. Rounding does not count against two cycles. */
static inline int st_peak_is_slow(const st_peak *peak) { return peak->cycles < 1.999; }

/* Prints notes on rows without a peak, and on slow peaks. */
void st_peaks_note(const st_signal *signal, const st_peaks *found);

#endif
