/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fourier_sums.h - the Fourier sums of samples at even or uneven times, by one real FFT. */
#ifndef ST_CLI_FFT_FOURIER_SUMS_H
#define ST_CLI_FFT_FOURIER_SUMS_H

#include "fft/signal.h"

/* The times of a row's samples, in steps. */
typedef struct st_sample_times {
    int64_t count;
    const double *places; /* NULL for 0, 1, 2 ... */
    double span;          /* from the first sample to one step past the last */
} st_sample_times;

st_sample_times st_sample_times_of(const st_signal *signal);

static inline double st_sample_times_place(const st_sample_times *of, int64_t i) { return of->places != NULL ? of->places[i] : (double)i; }

/* Whether so much of the span is empty that a tone has aliases of nearly its own strength. */
static inline int st_sample_times_has_pauses(const st_sample_times *of) { return of->span > 1.25 * (double)of->count; }

typedef struct st_fourier_sums {
    st_sample_times sampling;
    double period; /* in steps; bin k has k cycles per period */
    int64_t last;  /* the highest bin, at or just below the Nyquist frequency */
    double *grid;  /* after a run, (real, imaginary) pairs for bins 0 to last */
    int64_t grid_count;
    int spreads; /* samples fall between the grid's points */
    st_fft *fft;
} st_fourier_sums;

/*
 * Prepares for a signal's sample times. With an oversampling of 1, the period is the span. Otherwise it is a quick FFT length of at least
 * that many spans. Call st_fourier_sums_close even on failure. Prints errors, and returns an exit status or ST_CLI_OK.
 */
int st_fourier_sums_open(st_fourier_sums *of, const st_signal *signal, st_context *context, int32_t oversampling);
void st_fourier_sums_close(st_fourier_sums *of);

/*
 * Computes the sum of numbers[i] exp(-2 pi i harmonic k place_i / period) for each bin k. harmonic must be 1 for even times. For uneven
 * times, the error is below 0.2 % of the sum of magnitudes. Can return ST_E_MEMORY.
 */
st_status st_fourier_sums_run(const st_fourier_sums *of, const double *numbers, int32_t harmonic);

/* Subtracts the least-squares line from numbers, in place. weights may be NULL for equal ones. */
void st_sample_times_detrend(const st_sample_times *of, const double *weights, double *numbers);

#endif
