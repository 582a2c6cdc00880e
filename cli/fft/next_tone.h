/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* next_tone.h - reads from the spectrum of a residual where the fit of the next tone should start. */
#ifndef ST_CLI_FFT_NEXT_TONE_H
#define ST_CLI_FFT_NEXT_TONE_H

#include "fft/peaks.h"
#include "fft/periodogram.h"
#include "fft/windowed_fft.h"

/* Each fit takes a transform. Tones beyond these are read from one spectrum. */
enum { ST_MOST_FITS = 64 };

typedef struct st_saved_spectrum {
    float *powers; /* for bins 0 to last */
    int64_t last;
    double bins_per_cycle;
} st_saved_spectrum;

/* A row's spectra before its broad peaks were subtracted. */
typedef struct st_first_spectra {
    st_saved_spectrum periodogram; /* of the whole row */
    st_saved_spectrum hann;        /* without the steady tones of the joint fit, which would hide their neighbors */
} st_first_spectra;

/*
 * Whether a peak of a residual is a flank, since neither first spectrum shows it as a tone. A tone that is not steady has a broad peak, of
 * which a sinusoid removes only the middle. Its leakage hides weak tones in the periodogram, and the Hann window hides short ones.
 * `earlier` are the `count` tones that were subtracted to give that residual. There is at least one.
 */
int st_is_flank(const st_first_spectra *first, st_peak tone, const st_peak *earlier, int64_t count);

/* The tones that a search has fitted. */
typedef struct st_known_tones {
    double least;    /* a weaker amplitude is rounding noise */
    double distance; /* the cycles that a new tone must keep from these */
    int64_t count;
    st_peak fitted[ST_MOST_FITS];
    st_peak seen[ST_MOST_FITS]; /* each as the spectrum showed it before its fit */

    const st_first_spectra *without_flanks; /* if not NULL, no new tone lies on a flank of these */
} st_known_tones;

/* Whether one of `count` peaks is within one cycle per span, so that the record does not resolve the two. */
int st_peaks_are_near(const st_peak *peaks, int64_t count, double cycles);

/* Whether noise of this mean power would hardly reach `power` in any of the bins. */
int st_power_stands_out(double power, double mean, int64_t bins);

typedef struct st_next_tone {
    st_peak seen;   /* the amplitude is 0 if no tone is left */
    int stands_out; /* from the mean power of the spectrum */
} st_next_tone;

/* Finds the new frequency that lowers the sum of squares most. `rest` is the input of the periodogram. scratch has room for a row. */
st_next_tone st_next_tone_of_periodogram(const st_periodogram *of, const st_known_tones *known, const double *rest, double *scratch);

/* Finds the strongest new peak of a spectrum with the Hann window. */
st_next_tone st_next_tone_of_hann(const st_windowed *of, const st_known_tones *known);

/* Pauses split that peak into fringes. Returns the cycles of the strongest one. */
double st_hann_fringe(const st_windowed *of, const st_known_tones *known, double cycles);

/* Whether bin k of a spectrum with the Hann window is a new peak. If so, *tone receives the tone that it stands for. */
int st_hann_peak(const st_windowed *of, const st_known_tones *known, int64_t k, st_peak *tone);

#endif
