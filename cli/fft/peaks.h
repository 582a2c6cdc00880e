/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* peaks.h - the strongest frequencies of a signal's rows. */
#ifndef ST_CLI_PEAKS_H
#define ST_CLI_PEAKS_H

#include "fft/signal.h"

/* An oscillation, of so many cycles in the span. */
typedef struct st_peak {
    double cycles, amplitude;
} st_peak;

typedef struct st_peaks {
    int64_t k;       /* room for each row */
    double span;     /* steps */
    st_peak *peaks;  /* peaks[row * k ...], strongest first */
    int64_t *counts; /* of each row */
} st_peaks;

/*
 * Up to k for each row of real numbers. is_plain: at the steps of the transform, without a window or a fit. The mean is left out, and so
 * is what rounding makes. For st_peaks_free whatever the answer. Prints errors; exit status or ST_CLI_OK.
 */
int st_peaks_find(const st_signal *signal, st_context *context, int64_t k, int is_plain, st_peaks *found);
void st_peaks_free(st_peaks *found);

#endif
