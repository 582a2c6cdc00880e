/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * periodogram.c - the gain of a least-squares fit at every frequency, from one FFT.
 *
 * Let e = exp(-i w t) at the sample times, and z the Fourier sum of e times the numbers. If the cosine and the sine were orthogonal to
 * each other and to the trend, fitting them would lower the sum of squares by 2 |z|^2 / n. That fails for slow tones, near the Nyquist
 * frequency, and at uneven times. So let e' be e without its own least-squares line, and
 *
 *     p = sum |e'|^2 = n - |sum e|^2 / n - |sum u e|^2           u: the times, with mean 0 and norm 1
 *     q = sum e'^2   = sum e^2 - (sum e)^2 / n - (sum u e)^2
 *
 * The normal matrix of the fit has the eigenvalues (p + |q|) / 2 and (p - |q|) / 2, and its first axis has half the angle of q. The gain
 * is the sum, over both axes, of the squared component of z divided by the eigenvalue. p and q depend only on the times, so they are
 * computed once for all rows and tones.
 */
#include "fft/periodogram.h"

#include <math.h>
#include <stdlib.h>

#include "support/options.h"

/* At even times, p = n and q = 0 within 1 % in all but this many bins at each end. */
enum { EDGE_BINS = 64 };

static const double pi = 3.14159265358979323846;

/* Eigenvalues are raised to this share of n / 2. The samples hardly see such a phase, and errors in z would be magnified. */
static const double least_eigenvalue = 0.03;

/* First p and q, divided by n. Then the gain as a quadratic form: (level |z|^2 + real Re z^2 + imaginary Im z^2) 2 / n. */
typedef struct st_bin_form {
    float level, real, imaginary;
} bin_form;

/* Takes a unit vector out of e, given their product divided by the root of n. */
static void project_out(bin_form *form, double real, double imaginary) {
    form->level -= (float)(real * real + imaginary * imaginary);
    form->real -= (float)(real * real - imaginary * imaginary);
    form->imaginary -= (float)(2 * real * imaginary);
}

static void invert(bin_form *form) {
    const double p = form->level, real = form->real, imaginary = form->imaginary, q = sqrt(real * real + imaginary * imaginary);
    const double major = 1 / (p + q > least_eigenvalue ? p + q : least_eigenvalue);
    const double minor = 1 / (p - q > least_eigenvalue ? p - q : least_eigenvalue);
    const double skew = q > 0 ? (major - minor) / 2 / q : 0;
    *form = (bin_form){.level = (float)((major + minor) / 2), .real = (float)(skew * real), .imaginary = (float)(skew * imaginary)};
}

/* At even times the sums are geometric series. Around the middle of the row, that of e is real and that of u e is imaginary. */
static bin_form even_form(const st_fourier_sums *sums, int64_t k) {
    if (k == 0) return (bin_form){.level = 0};
    const double n = (double)sums->sampling.count, half = pi * (double)k / sums->period;
    const double mean = sin(n * half) / sin(half) / n;
    const double trend = (cos(n * half) - mean * cos(half)) / sin(half) * sqrt(3 / (n * n - 1));
    const double squares = k == sums->last ? cos(pi * (n - 1)) : sin(2 * n * half) / sin(2 * half) / n;

    const double q = squares - mean * mean + trend * trend, angle = -2 * half * (n - 1);
    return (bin_form){
        .level = (float)(1 - mean * mean - trend * trend), .real = (float)(q * cos(angle)), .imaginary = (float)(q * sin(angle))};
}

/* Writes u, divided by the root of n. */
static void fill_trend(const st_sample_times *sampling, double *trend) {
    double middle = 0, square = 0;
    for (int64_t i = 0; i < sampling->count; i++) middle += sampling->places[i] / (double)sampling->count;
    for (int64_t i = 0; i < sampling->count; i++) {
        trend[i] = sampling->places[i] - middle;
        square += trend[i] * trend[i];
    }

    const double scale = 1 / sqrt(square * (double)sampling->count);
    for (int64_t i = 0; i < sampling->count; i++) trend[i] *= scale;
}

static st_status fill_uneven_forms(const st_periodogram *of, double *scratch) {
    const st_fourier_sums *sums = &of->sums;
    const double *grid = sums->grid;
    for (int64_t i = 0; i < sums->sampling.count; i++) scratch[i] = 1 / (double)sums->sampling.count;

    st_status status = st_fourier_sums_run(sums, scratch, 2);
    if (status != ST_OK) return status;
    for (int64_t k = 0; k <= sums->last; k++)
        of->forms[k] = (bin_form){.level = 1, .real = (float)grid[2 * k], .imaginary = (float)grid[2 * k + 1]};

    status = st_fourier_sums_run(sums, scratch, 1);
    if (status != ST_OK) return status;
    for (int64_t k = 0; k <= sums->last; k++) project_out(&of->forms[k], grid[2 * k], grid[2 * k + 1]);

    fill_trend(&sums->sampling, scratch);
    status = st_fourier_sums_run(sums, scratch, 1);
    if (status != ST_OK) return status;
    for (int64_t k = 0; k <= sums->last; k++) project_out(&of->forms[k], grid[2 * k], grid[2 * k + 1]);
    return ST_OK;
}

int st_periodogram_open(st_periodogram *of, const st_signal *signal, st_context *context, double *scratch) {
    const st_sample_times sampling = st_sample_times_of(signal);
    *of = (st_periodogram){.forms = NULL};
    /* Pauses split a peak into fringes, which are narrower than the peak of a whole row. */
    const int status = st_fourier_sums_open(&of->sums, signal, context, st_sample_times_has_pauses(&sampling) ? 4 : 2);
    if (status != ST_CLI_OK) return status;
    of->powers = of->sums.grid;

    const int64_t bins = of->sums.last + 1;
    const int has_plain_bins = sampling.places == NULL && bins > 2 * (int64_t)EDGE_BINS;
    of->plain_first = has_plain_bins ? EDGE_BINS : bins;
    of->plain_end = has_plain_bins ? bins - EDGE_BINS : bins;
    const int64_t plain = of->plain_end - of->plain_first, count = bins - plain;
    of->forms = calloc((size_t)count, sizeof *of->forms);
    if (of->forms == NULL) return st_signal_no_memory(signal);

    st_status done = ST_OK;
    if (sampling.places != NULL)
        done = fill_uneven_forms(of, scratch);
    else
        for (int64_t i = 0; i < count; i++) of->forms[i] = even_form(&of->sums, i < of->plain_first ? i : i + plain);
    for (int64_t i = 0; i < count; i++) invert(&of->forms[i]);
    return st_exit_status(signal->command, done);
}

void st_periodogram_close(st_periodogram *of) {
    st_fourier_sums_close(&of->sums);
    free(of->forms);
}

static double apply(const bin_form *form, const double *z) {
    const double real = z[0] * z[0], imaginary = z[1] * z[1];
    return (double)form->level * (real + imaginary) + (double)form->real * (real - imaginary) + (double)form->imaginary * 2 * z[0] * z[1];
}

st_status st_periodogram_run(const st_periodogram *of, const double *numbers) {
    const st_status status = st_fourier_sums_run(&of->sums, numbers, 1);
    if (status != ST_OK) return status;

    /* The powers replace the sums, so the bins must be taken in ascending order. */
    const double count = (double)of->sums.sampling.count, scale = 4 / (count * count), *z = of->sums.grid;
    const bin_form *form = of->forms;
    for (int64_t k = 0; k < of->plain_first; k++) of->powers[k] = scale * apply(form++, z + 2 * k);
    for (int64_t k = of->plain_first; k < of->plain_end; k++) of->powers[k] = scale * (z[2 * k] * z[2 * k] + z[2 * k + 1] * z[2 * k + 1]);
    for (int64_t k = of->plain_end; k <= of->sums.last; k++) of->powers[k] = scale * apply(form++, z + 2 * k);
    return ST_OK;
}

double st_periodogram_highest(const st_periodogram *of, double low, double high) {
    const double bins_per_cycle = of->sums.period / of->sums.sampling.span;
    const int64_t first = (int64_t)ceil(fmax(0, low) * bins_per_cycle), last = (int64_t)fmin((double)of->sums.last, high * bins_per_cycle);
    double highest = 0;
    for (int64_t k = first; k <= last; k++) highest = fmax(highest, of->powers[k]);
    return highest;
}
