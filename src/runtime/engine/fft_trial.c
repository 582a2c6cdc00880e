/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fft_trial.c - times and verifies FFTs for the tuner. The first Choice is checked against a direct DFT at a few frequencies of a few
 * lines, and by the sum of each line. Every other Choice is compared with the first in full.
 */
#define _GNU_SOURCE /* clock.h */
#include "engine/fft_trial.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/fail.h"
#include "base/memory.h"
#include "base/poison.h"
#include "engine/context_state.h"
#include "engine/kernel_trial.h"
#include "spectral/exact_roots.h"
#include "spiraltorch/fft.h"
#include "spiraltorch/measure.h"
#include "spiraltorch/memory.h"

/* The maximum number of runs that are queued on a device before the host waits. More would only fill the driver's queue. */
enum { IN_FLIGHT = 16 };

typedef struct st_transform_trial {
    st_context *context;
    const char *device;
    st_fft_request request;
    size_t lines, length; /* the number of lines, and of complex elements in each */
    size_t bytes;         /* the size of each of `input`, `output` and `reference` */
    void *input, *output;
    void *reference; /* if has_reference: the reference output, which is the first output that passed the check against a direct DFT */
    int has_reference;
    st_memory *device_input, *device_output; /* the arrays in device memory; NULL if the device works on host memory */
    st_choice choice;                        /* the Choice that `fft` was created with */
    st_fft *fft;
    void *workspace;
    size_t workspace_bytes;
} st_transform_trial;

static st_status place_on_device(st_transform_trial *made) {
    st_status status = st_memory_create(made->context, made->device, made->bytes, &made->device_input);
    if (status == ST_E_UNSUPPORTED) return ST_OK;
    if (status == ST_OK) status = st_memory_create(made->context, made->device, made->bytes, &made->device_output);
    return status == ST_OK ? st_memory_upload(made->device_input, 0, made->input, made->bytes) : status;
}

static void close_trial(void *state) {
    st_transform_trial *trial = state;
    const st_host *host = &trial->context->resources.host;
    st_fft_destroy(trial->fft);
    st_memory_destroy(trial->device_input);
    st_memory_destroy(trial->device_output);
    st_release(host, trial->workspace, trial->workspace_bytes);
    st_release(host, trial->input, trial->bytes);
    st_release(host, trial->output, trial->bytes);
    st_release(host, trial->reference, trial->bytes);
    st_release(host, trial, sizeof *trial);
}

/* Creates contiguous complex lines of normally distributed values, in device memory if the device has any. */
static st_status open_trial(st_context *context, const char *device, const st_survey_cell *cell, void **trial) {
    const int64_t extents[] = {cell->rows, cell->cols};
    const st_host *host = &context->resources.host;
    *trial = NULL;
    st_transform_trial *made = st_allocate_zeroed(host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a trial");
    made->context = context;
    made->device = device;
    made->lines = (size_t)cell->rows;
    made->length = (size_t)cell->cols;
    /* This cannot overflow, because the cell's request has been validated. */
    made->bytes = made->lines * made->length * 2 * (size_t)st_dtype_size(cell->dtype);
    st_fft_request_init(&made->request, ST_FFT_COMPLEX, cell->dtype, 2, extents);
    made->request.threads = cell->threads;
    made->request.allow_infinite = 1;
    made->input = st_allocate(host, made->bytes);
    made->output = st_allocate(host, made->bytes);
    made->reference = st_allocate(host, made->bytes);
    const int has_all = made->input != NULL && made->output != NULL && made->reference != NULL;
    st_status status = has_all ? st_unit_normal(cell->dtype, cell->rows, 2 * cell->cols, made->input)
                               : st_fail(ST_E_MEMORY, "no memory for %zu lines of %zu numbers", made->lines, made->length);
    if (status == ST_OK) status = place_on_device(made);
    if (status == ST_OK)
        *trial = made;
    else
        close_trial(made);
    return status;
}

/* Creates trial->fft with a Choice, unless it already has that Choice, and grows the workspace to fit it. */
static st_status make(st_transform_trial *trial, const st_choice *choice) {
    if (trial->fft != NULL && memcmp(&trial->choice, choice, sizeof *choice) == 0) return ST_OK;
    st_fft_destroy(trial->fft);
    st_status status = st_fft_create(trial->context, &trial->request, trial->device, choice, &trial->fft);
    const size_t bytes = (size_t)st_fft_workspace(trial->fft);
    if (status == ST_OK && bytes > trial->workspace_bytes)
        status = st_grow(&trial->context->resources.host, &trial->workspace, &trial->workspace_bytes, bytes);
    trial->choice = *choice;
    return status;
}

/*
 * Queues `repetitions` runs on the device, which executes them in order. The host waits only for every IN_FLIGHT-th run, including the
 * last. Passing NULL for the fence makes a run synchronous.
 */
static st_status run_on_device(const st_transform_trial *trial, int64_t repetitions) {
    const st_memory_place input = {trial->device_input, 0}, output = {trial->device_output, 0};
    st_status status = ST_OK;
    for (int64_t left = repetitions; left > 0 && status == ST_OK; left--) {
        st_fence *fence = NULL;
        status = st_fft_run_on(trial->fft, &input, &output, left % IN_FLIGHT == 1 ? NULL : &fence);
        st_fence_destroy(fence);
    }
    return status;
}

static st_status poison(const st_transform_trial *trial) {
    memset(trial->output, ST_POISON_BYTE, trial->bytes);
    if (trial->workspace != NULL) memset(trial->workspace, ST_POISON_BYTE, trial->workspace_bytes);
    return trial->device_output != NULL ? st_memory_upload(trial->device_output, 0, trial->output, trial->bytes) : ST_OK;
}

static st_status run_trial(void *state, const st_choice *choice, int64_t repetitions, double *ns) {
    st_transform_trial *trial = state;
    st_status status = make(trial, choice);
    if (status == ST_OK && st_is_poisoning()) status = poison(trial);
    const int64_t start = st_clock_ns();
    if (status == ST_OK && trial->device_input != NULL) status = run_on_device(trial, repetitions);
    for (int64_t i = 0; i < repetitions && status == ST_OK && trial->device_input == NULL; i++)
        status = st_fft_run(trial->fft, trial->input, trial->output, trial->workspace, trial->workspace_bytes);
    *ns = (double)(st_clock_ns() - start);
    return status;
}

/* ---- are the results right? -------------------------------------------------------------------------------------------- */

static long double element_at(int32_t dtype, const void *numbers, size_t at) {
    return dtype == ST_F64 ? (long double)((const double *)numbers)[at] : (long double)((const float *)numbers)[at];
}

static long double number_at(const st_transform_trial *trial, const void *numbers, size_t at) {
    return element_at(trial->request.dtype, numbers, at);
}

/*
 * Returns the tolerance for the relative root-mean-square error of a transformed line. The library's kernels stay below a fifth of this.
 */
static long double bound(int32_t dtype, size_t length) {
    const double eps = dtype == ST_F64 ? DBL_EPSILON : (double)FLT_EPSILON;
    return 5 * eps * sqrt(log2(2 * (double)length));
}

/* Returns the error of frequency k of a line against a direct DFT, divided by the root mean square of the line's exact spectrum. */
static long double error_at(const st_transform_trial *trial, const st_exact_roots *roots, size_t line, size_t k) {
    const size_t first = 2 * line * trial->length;
    long double re = 0, im = 0, power = 0;
    for (size_t n = 0, index = 0; n < trial->length; n++, index = (index + k) % trial->length) {
        const st_exact_root root = st_exact_root_at(roots, index);
        const long double x = number_at(trial, trial->input, first + 2 * n), y = number_at(trial, trial->input, first + 2 * n + 1);
        const long double c = (long double)root.re, s = (long double)root.im;
        re += x * c - y * s;
        im += x * s + y * c;
        power += x * x + y * y;
    }
    re -= number_at(trial, trial->output, first + 2 * k);
    im -= number_at(trial, trial->output, first + 2 * k + 1);
    return sqrtl((re * re + im * im) / power);
}

/* The mean of a spectrum is the signal's first number. This involves every result, so it finds a part that was never computed. */
static int has_correct_mean(const st_transform_trial *trial, size_t line) {
    const size_t first = 2 * line * trial->length;
    long double sums[2] = {0, 0}, power = 0;
    for (size_t i = first; i < first + 2 * trial->length; i++) {
        const long double x = number_at(trial, trial->input, i);
        sums[i % 2] += number_at(trial, trial->output, i);
        power += x * x;
    }
    const long double re = sums[0] / (long double)trial->length - number_at(trial, trial->input, first);
    const long double im = sums[1] / (long double)trial->length - number_at(trial, trial->input, first + 1);
    return sqrtl(re * re + im * im) <= bound(trial->request.dtype, trial->length) * sqrtl(power);
}

static st_status compare_with_direct_dft(st_transform_trial *trial, char *where, size_t bytes) {
    const size_t lines[] = {0, trial->lines / 2, trial->lines - 1}, ks[] = {0, 1 % trial->length, trial->length / 3, trial->length - 1};
    st_exact_roots roots;
    const st_status status = st_exact_roots_create(&trial->context->resources.host, trial->length, &roots);
    if (status != ST_OK) return status;
    /* The tolerance is for the mean error of a line. A single frequency may be further off, so it is allowed four times as much. */
    for (size_t i = 0; i < 12 && where[0] == '\0'; i++)
        if (!(error_at(trial, &roots, lines[i / 4], ks[i % 4]) <= 4 * bound(trial->request.dtype, trial->length)))
            snprintf(where, bytes, "at line %zu, frequency %zu", lines[i / 4], ks[i % 4]);
    st_exact_roots_destroy(&roots);
    for (size_t line = 0; line < trial->lines && where[0] == '\0'; line++)
        if (!has_correct_mean(trial, line)) snprintf(where, bytes, "in line %zu", line);
    return ST_OK;
}

size_t st_transform_first_off(const st_transform_results *results, const void *reference, const void *found) {
    const long double most = bound(results->dtype, results->length);
    size_t line = 0;
    for (; line < results->lines; line++) {
        long double power = 0, error = 0;
        for (size_t i = 2 * line * results->length; i < 2 * (line + 1) * results->length; i++) {
            const long double wanted = element_at(results->dtype, reference, i), off = element_at(results->dtype, found, i) - wanted;
            power += wanted * wanted;
            error += off * off;
        }
        if (!(sqrtl(error) <= most * sqrtl(power))) break;
    }
    return line;
}

static void compare_with_reference(const st_transform_trial *trial, char *where, size_t bytes) {
    const st_transform_results results = {trial->request.dtype, trial->lines, trial->length};
    const size_t line = st_transform_first_off(&results, trial->reference, trial->output);
    if (line < trial->lines) snprintf(where, bytes, "in line %zu", line);
}

static st_status check_trial(void *state, char *where, size_t bytes) {
    st_transform_trial *trial = state;
    where[0] = '\0';
    if (trial->device_output != NULL) {
        const st_status status = st_memory_download(trial->device_output, 0, trial->output, trial->bytes);
        if (status != ST_OK) return status;
    }
    if (trial->has_reference) {
        compare_with_reference(trial, where, bytes);
        return ST_OK;
    }
    const st_status status = compare_with_direct_dft(trial, where, bytes);
    if (status != ST_OK || where[0] != '\0') return status;
    void *const output = trial->output;
    trial->output = trial->reference;
    trial->reference = output;
    trial->has_reference = 1;
    return ST_OK;
}

const st_kernel_trial_calls st_fft_trial_calls = {open_trial, run_trial, check_trial, close_trial};
