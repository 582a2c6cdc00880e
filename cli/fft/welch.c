/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * welch.c - Welch's method. Each segment has its mean removed and a Hann window w applied. Its density at frequency k is |X_k|^2 / (rate
 * sum w^2), doubled if k also stands for its conjugate. Welch, IEEE Transactions on Audio and Electroacoustics 15 (1967) 70.
 */
#include "fft/welch.h"

#include <stdlib.h>
#include <string.h>

#include "support/interrupt.h"
#include "support/options.h"

int st_segments_open(st_segments *of, const st_signal *signal, st_context *context, int64_t line_length, int64_t length) {
    st_fft_request request;
    double squares = 0;
    if (length > line_length) length = line_length;
    *of = (st_segments){.length = length, .hop = length - length / 2, .frequencies = length / 2 + 1};
    of->count = (line_length - length) / of->hop + 1;
    of->weights = malloc((size_t)length * sizeof(double));
    of->numbers = malloc((size_t)(length + 2) * sizeof(double));
    if (of->weights == NULL || of->numbers == NULL) return st_signal_no_memory(signal);
    for (int64_t i = 0; i < length; i++) {
        of->weights[i] = st_hann(i, length);
        squares += of->weights[i] * of->weights[i];
    }
    of->scale = 1 / (st_signal_rate(signal) * squares);
    st_fft_request_init(&request, ST_FFT_REAL, ST_F64, 1, &length);
    return st_exit_status(signal->command, st_fft_create(context, &request, "cpu", NULL, &of->fft));
}

void st_segments_close(st_segments *of) {
    st_fft_destroy(of->fft);
    free(of->weights);
    free(of->numbers);
}

st_status st_segments_mean(const st_segments *of, const double *line, int64_t first, int64_t end, double *densities) {
    double *const x = of->numbers;
    memset(densities, 0, (size_t)of->frequencies * sizeof *densities);
    for (int64_t segment = first; segment < end && !st_cli_interrupted(); segment++) {
        const double *const own = line + segment * of->hop;
        double sum = 0;
        for (int64_t i = 0; i < of->length; i++) sum += own[i];
        for (int64_t i = 0; i < of->length; i++) x[i] = (own[i] - sum / (double)of->length) * of->weights[i];
        const st_status status = st_fft_run(of->fft, x, x, NULL, 0);
        if (status != ST_OK) return status;
        for (int64_t k = 0; k < of->frequencies; k++) densities[k] += x[2 * k] * x[2 * k] + x[2 * k + 1] * x[2 * k + 1];
    }
    for (int64_t k = 0; k < of->frequencies; k++)
        densities[k] *= of->scale * (k == 0 || 2 * k == of->length ? 1 : 2) / (double)(end - first);
    return ST_OK;
}

static int fill_density(const st_signal *signal, const st_segments *segments, double *line, double *densities, st_signal *density) {
    for (int64_t row = 0; row < st_signal_rows(signal); row++) {
        const int status = st_signal_line(signal, row, line);
        if (status != ST_CLI_OK) return status;
        const st_status done = st_segments_mean(segments, line, 0, segments->count, densities);
        if (done != ST_OK) return st_input_fail(signal->command, done);
        for (int64_t k = 0; k < density->cols; k++) ((double *)density->numbers)[st_signal_place(density, row, k)] = densities[k];
    }
    return st_cli_interrupted() ? ST_CLI_INTERRUPTED : ST_CLI_OK;
}

int st_signal_density(const st_signal *signal, st_context *context, int64_t *length, st_signal *density) {
    st_segments segments;
    int status = st_segments_open(&segments, signal, context, signal->cols, *length);
    double *const line = malloc((size_t)(signal->cols + segments.frequencies) * sizeof *line);
    *length = segments.length;
    *density = *signal;
    density->dtype = ST_F64;
    density->places = NULL;
    density->cols = density->shape[density->along] = segments.frequencies;
    density->numbers = calloc((size_t)(st_signal_rows(signal) * density->cols) + 1, sizeof(double));
    if (status == ST_CLI_OK)
        status =
            line && density->numbers ? fill_density(signal, &segments, line, line + signal->cols, density) : st_signal_no_memory(signal);
    st_segments_close(&segments);
    free(line);
    return status;
}
