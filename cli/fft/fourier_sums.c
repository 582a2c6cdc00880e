/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fourier_sums.c - samples at whole steps are padded with zeros. Others take a nonuniform FFT: each is spread to its neighbors on a grid
 * twice as fine, with the weights of a B-spline of order 6. That multiplies bin k by sinc(k / grid_count)^6, which is divided out
 * afterward. Only the lowest quarter of the grid's frequencies is used, so an alias is weaker by a factor of at least 3^6.
 */
#include "fft/fourier_sums.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "support/options.h"

enum { SPLINE_ORDER = 6 };

static const double pi = 3.14159265358979323846;

st_sample_times st_sample_times_of(const st_signal *signal) {
    const double span = signal->places != NULL ? signal->places[signal->cols - 1] + 1 : (double)signal->cols;
    return (st_sample_times){.count = signal->cols, .places = signal->places, .span = span};
}

void st_sample_times_detrend(const st_sample_times *of, const double *weights, double *numbers) {
    double total = 0, middle = 0, mean = 0;
    for (int64_t i = 0; i < of->count; i++) {
        const double weight = weights != NULL ? weights[i] : 1;
        total += weight;
        middle += weight * st_sample_times_place(of, i);
        mean += weight * numbers[i];
    }
    middle /= total;
    mean /= total;

    double square = 0, product = 0;
    for (int64_t i = 0; i < of->count; i++) {
        const double weight = weights != NULL ? weights[i] : 1, away = st_sample_times_place(of, i) - middle;
        square += weight * away * away;
        product += weight * away * (numbers[i] - mean);
    }

    const double slope = square > 0 ? product / square : 0;
    for (int64_t i = 0; i < of->count; i++) numbers[i] = numbers[i] - mean - slope * (st_sample_times_place(of, i) - middle);
}

/* The least multiple of a power of two that is as long, and has few and small other factors. */
static int64_t quick_length(double least) {
    static const int64_t factors[] = {8, 9, 10, 12, 14, 15};
    for (int64_t power = 2;; power *= 2)
        for (size_t i = 0; i < sizeof factors / sizeof factors[0]; i++)
            if ((double)(factors[i] * power) >= least) return factors[i] * power;
}

/* Whether samples were only lost. The tolerance is for the rounding of the times. */
static int has_whole_steps(const st_sample_times *sampling) {
    for (int64_t i = 0; i < sampling->count && sampling->places != NULL; i++)
        if (fabs(sampling->places[i] - rint(sampling->places[i])) > 1e-4) return 0;
    return 1;
}

int st_fourier_sums_open(st_fourier_sums *of, const st_signal *signal, st_context *context, int32_t oversampling) {
    *of = (st_fourier_sums){.sampling = st_sample_times_of(signal)};
    of->period = oversampling > 1 ? (double)quick_length(oversampling * of->sampling.span) : of->sampling.span;
    of->last = (int64_t)(of->period / 2 + 1e-6);
    of->spreads = !has_whole_steps(&of->sampling);
    of->grid_count = of->spreads ? quick_length(2 * of->period) : llround(of->period);
    of->grid = malloc((size_t)(of->grid_count + 2) * sizeof(double));
    if (of->grid == NULL) return st_signal_no_memory(signal);

    st_fft_request request;
    st_fft_request_init(&request, ST_FFT_REAL, ST_F64, 1, &of->grid_count);
    return st_exit_status(signal->command, st_fft_create(context, &request, "cpu", NULL, &of->fft));
}

void st_fourier_sums_close(st_fourier_sums *of) {
    st_fft_destroy(of->fft);
    free(of->grid);
}

/* The quintic B-spline at the distances x, 1 + x and 2 + x from its center, for x from 0 to 1. */
static inline void spline_side(double x, double weights[3]) {
    const double near = 1 - x, middle = 2 - x, far = 3 - x;
    const double near5 = near * near * near * near * near, middle5 = middle * middle * middle * middle * middle;
    weights[0] = (far * far * far * far * far - 6 * middle5 + 15 * near5) * (1.0 / 120);
    weights[1] = (middle5 - 6 * near5) * (1.0 / 120);
    weights[2] = near5 * (1.0 / 120);
}

/* The grid is periodic. */
static double *point_at(const st_fourier_sums *of, int64_t point) {
    if (point >= 0 && point < of->grid_count) return of->grid + point;
    return of->grid + (point + of->grid_count) % of->grid_count;
}

/* `there` is in grid points. */
static void spread(const st_fourier_sums *of, double there, double number) {
    const int64_t below = (int64_t)there;
    double left[3], right[3];
    spline_side(there - (double)below, left);
    spline_side((double)below + 1 - there, right);

    const double shares[SPLINE_ORDER] = {left[2], left[1], left[0], right[0], right[1], right[2]};
    for (int32_t j = 0; j < SPLINE_ORDER; j++) *point_at(of, below - 2 + j) += shares[j] * number;
}

static void undo_spreading(const st_fourier_sums *of) {
    const double step = pi / (double)of->grid_count;
    for (int64_t k = 0; k <= of->last; k++) {
        /* The Taylor series of (x / sin x)^6, for x up to pi / 4. */
        const double x2 = (double)k * step * (double)k * step;
        const double factor = 1 + x2 * (1 + x2 * (8.0 / 15 + x2 * (191.0 / 945 + x2 * 289.0 / 4725)));
        of->grid[2 * k] *= factor;
        of->grid[2 * k + 1] *= factor;
    }
}

st_status st_fourier_sums_run(const st_fourier_sums *of, const double *numbers, int32_t harmonic) {
    const st_sample_times *sampling = &of->sampling;
    if (sampling->places == NULL) {
        memcpy(of->grid, numbers, (size_t)sampling->count * sizeof *of->grid);
        memset(of->grid + sampling->count, 0, (size_t)(of->grid_count - sampling->count) * sizeof *of->grid);
        return st_fft_run(of->fft, of->grid, of->grid, NULL, 0);
    }

    memset(of->grid, 0, (size_t)of->grid_count * sizeof *of->grid);
    if (!of->spreads) {
        for (int64_t i = 0; i < sampling->count; i++) *point_at(of, harmonic * (int64_t)rint(sampling->places[i])) += numbers[i];
        return st_fft_run(of->fft, of->grid, of->grid, NULL, 0);
    }

    const double points_per_step = harmonic * (double)of->grid_count / of->period;
    for (int64_t i = 0; i < sampling->count; i++) spread(of, sampling->places[i] * points_per_step, numbers[i]);
    const st_status status = st_fft_run(of->fft, of->grid, of->grid, NULL, 0);
    if (status == ST_OK) undo_spreading(of);
    return status;
}
