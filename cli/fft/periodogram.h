/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* periodogram.h - the least-squares (Lomb-Scargle) periodogram of a row with an offset and a linear trend. */
#ifndef ST_CLI_FFT_PERIODOGRAM_H
#define ST_CLI_FFT_PERIODOGRAM_H

#include "fft/fourier_sums.h"

typedef struct st_periodogram {
    st_fourier_sums sums; /* has at least two bins for each cycle per span */

    /*
     * For bins 0 to sums.last: by how much the best sinusoid of that frequency lowers the sum of squares, times 2 / count. For a steady
     * tone of many cycles, that is its squared amplitude.
     */
    double *powers;

    struct st_bin_form *forms; /* for the bins below plain_first, then for those from plain_end on */
    int64_t plain_first, plain_end;
} st_periodogram;

/*
 * Prepares for a signal's rows and sample times. scratch has room for a row. Call st_periodogram_close even on failure. Prints errors,
 * and returns an exit status or ST_CLI_OK.
 */
int st_periodogram_open(st_periodogram *of, const st_signal *signal, st_context *context, double *scratch);
void st_periodogram_close(st_periodogram *of);

/* Fills `powers`, from numbers without their least-squares line. Can return ST_E_MEMORY. */
st_status st_periodogram_run(const st_periodogram *of, const double *numbers);

/* The highest power of the last run between two frequencies, in cycles per span. */
double st_periodogram_highest(const st_periodogram *of, double low, double high);

#endif
