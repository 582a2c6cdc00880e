/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tone_fit.h - joint least-squares fit of sinusoids and a linear trend. */
#ifndef ST_CLI_TONE_FIT_H
#define ST_CLI_TONE_FIT_H

#include "fft/fourier_sums.h"

enum { ST_TONES_TOGETHER = 8 };

/*
 * Lower limits of a tone, in cycles per span. Below the first, a sinusoid and the trend can cancel each other, and so imitate any bend
 * with a large amplitude. The second is for a tone that has proved steady.
 */
#define ST_TONE_SLOWEST 0.9
#define ST_TONE_SLOWEST_STEADY 0.5

/* cosine cos(2 pi cycles u) + sine sin(2 pi cycles u), where u goes from -1/2 to 1/2 over the span. */
typedef struct st_tone {
    double cycles, cosine, sine;
    int is_fixed; /* the fit does not change its frequency */
    int is_held;  /* its last step would have gone too close to another tone or to a limit */
} st_tone;

typedef struct st_tone_fit {
    double offset, slope; /* offset + slope u */
    int32_t count;
    st_tone tones[ST_TONES_TOGETHER];
    double slowest; /* the lower limit of the cycles */

    /* Set by st_tone_fit_improve. */
    double squares;                                        /* the sum of squares of the residual */
    int is_held_slow;                                      /* a tone would have gone below `slowest` */
    double overlaps[ST_TONES_TOGETHER][ST_TONES_TOGETHER]; /* the correlation of two tones at the sample times, from 0 to about 1 */
} st_tone_fit;

/* Appends a tone without an amplitude. One at the Nyquist frequency stays there. */
void st_tone_fit_add(st_tone_fit *fit, const st_sample_times *line, double cycles);

/*
 * Refines a fit whose frequencies are within about half a cycle of the truth, and writes the residual to `rest`. Frequencies stay half a
 * cycle apart, and within the range that the samples resolve. rounding is the error per sample below which fitting is pointless.
 */
void st_tone_fit_improve(st_tone_fit *fit, const st_sample_times *line, const double *numbers, double rounding, double *rest);

/* Adds the tones of a fit to `rest`, a residual from which they were subtracted, and writes the sum to `numbers`. */
void st_tone_fit_restore(st_tone_fit fit, const st_sample_times *line, const double *rest, double *numbers);

#endif
