/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tones.h - estimates the sinusoids in a row, between FFT bins and in the presence of a trend. */
#ifndef ST_CLI_TONES_H
#define ST_CLI_TONES_H

#include "fft/next_tone.h"

/* The minimum number of samples for a fit. */
enum { ST_TONES_LEAST_NUMBERS = 16 };

/* Workspace for the search of the k strongest tones in one row. */
typedef struct st_tone_search {
    const st_signal *signal;
    st_context *context;
    st_sample_times sampling;
    int64_t k;
    int uses_hann;
    st_periodogram periodogram; /* unless uses_hann */
    st_first_spectra first;     /* unless uses_hann */
    st_windowed windowed;       /* opened on first use */
    double *rest, *scratch;
    st_peak *found;
} st_tone_search;

/*
 * If uses_hann is set, searches a spectrum with the Hann window instead of the least-squares periodogram. Call st_tone_search_close even
 * on failure. Prints errors, and returns an exit status or ST_CLI_OK.
 */
int st_tone_search_open(st_tone_search *search, const st_signal *signal, st_context *context, int64_t k, int uses_hann);
void st_tone_search_close(st_tone_search *search);

/*
 * Writes up to k tones with an amplitude above `least` to search->found, strongest first. The samples must be scaled to at most about 1,
 * and are overwritten. Advances progress once per fit. Prints errors, and returns an exit status or ST_CLI_OK.
 */
int st_tone_search_run(st_tone_search *search, double *numbers, double least, st_progress *progress, int64_t *count);

#endif
