/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * windowed_fft.c - a trend would hide slow oscillations, so the window-weighted least-squares line is subtracted first.
 *
 * Unevenly spaced samples are spread with Lagrange weights to their four neighbors on a grid four times as fine. At low frequencies the
 * grid then has the same Fourier sums as the samples: Press and Rybicki, The Astrophysical Journal 338 (1989) 277. The window follows row
 * numbers, not times. Otherwise it could give the most weight to a pause in the middle.
 */
#include "fft/windowed_fft.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "support/options.h"

/* The least of 4, 5, 6 or 7 times a power of two that is as long. */
static int64_t quick_length(double least) {
    int64_t power = 1, times = 4;
    while ((double)(7 * power) < least) power *= 2;
    while ((double)(times * power) < least) times++;
    return times * power;
}

int st_windowed_open(st_windowed *of, const st_signal *signal, st_context *context) {
    const double span = signal->places != NULL ? signal->places[signal->cols - 1] + 1 : (double)signal->cols;
    st_fft_request request;
    *of = (st_windowed){.count = signal->cols, .places = signal->places, .span = span, .last = (int64_t)(span / 2 + 1e-6)};
    of->grid_count = of->places != NULL ? quick_length(4 * span) : of->count;
    of->weights = malloc((size_t)of->count * sizeof(double));
    of->amplitudes = of->grid = malloc((size_t)(of->grid_count + 2) * sizeof(double));
    if (of->weights == NULL || of->grid == NULL) return st_signal_no_memory(signal);
    for (int64_t i = 0; i < of->count; i++) of->weights[i] = st_hann(i, of->count);
    st_fft_request_init(&request, ST_FFT_REAL, ST_F64, 1, &of->grid_count);
    return st_exit_status(signal->command, st_fft_create(context, &request, "cpu", NULL, &of->fft));
}

void st_windowed_close(st_windowed *of) {
    st_fft_destroy(of->fft);
    free(of->weights);
    free(of->grid);
}

static void spread(const st_windowed *of, double place, double number) {
    const double there = place * (double)of->grid_count / of->span, x = there - floor(there);
    const double shares[] = {-x * (x - 1) * (x - 2) / 6, (x + 1) * (x - 1) * (x - 2) / 2, -(x + 1) * x * (x - 2) / 2,
                             (x + 1) * x * (x - 1) / 6};
    for (int64_t j = 0; j < 4; j++) of->grid[((int64_t)there + j - 1 + of->grid_count) % of->grid_count] += shares[j] * number;
}

st_status st_windowed_run(const st_windowed *of, const double *numbers) {
    double total = 0, middle = 0, mean = 0, square = 0, product = 0;
    for (int64_t i = 0; i < of->count; i++) {
        total += of->weights[i];
        middle += of->weights[i] * st_windowed_place(of, i);
        mean += of->weights[i] * numbers[i];
    }
    middle /= total;
    mean /= total;
    for (int64_t i = 0; i < of->count; i++) {
        const double away = st_windowed_place(of, i) - middle;
        square += of->weights[i] * away * away;
        product += of->weights[i] * away * (numbers[i] - mean);
    }
    const double slope = square > 0 ? product / square : 0;
    if (of->places != NULL) memset(of->grid, 0, (size_t)of->grid_count * sizeof *of->grid);
    for (int64_t i = 0; i < of->count; i++) {
        const double number = (numbers[i] - mean - slope * (st_windowed_place(of, i) - middle)) * of->weights[i] * 2 / total;
        if (of->places != NULL)
            spread(of, of->places[i], number);
        else
            of->grid[i] = number;
    }
    const st_status status = st_fft_run(of->fft, of->grid, of->grid, NULL, 0);
    for (int64_t k = 0; k <= of->last; k++)
        of->amplitudes[k] = sqrt(of->grid[2 * k] * of->grid[2 * k] + of->grid[2 * k + 1] * of->grid[2 * k + 1]);
    return status;
}
