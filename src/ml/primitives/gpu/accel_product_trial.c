/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * accel_product_trial.c - lets the tuner time matrix products. The factors are row-major, normally distributed, and stay on the device.
 *
 * The first product that is checked, the fallback's, is compared with sums in double at a lattice of positions, and by the sum of each
 * row. Every later one must have its bits.
 */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/poison.h"
#include "device/caps.h"
#include "engine/context_state.h"
#include "engine/measuring.h"
#include "primitives/accelerator.h"

enum { LEFT, RIGHT, RESULT, MATRICES };

typedef struct product_trial {
    const st_host *host;
    st_accelerator *device;
    st_survey_cell cell;
    st_accel_array arrays[MATRICES];
    int64_t counts[MATRICES];
    float *elements[MATRICES]; /* on the host; the result is the first that was checked */
    float *found;
    int has_result;
} product_trial;

static size_t bytes_of(const product_trial *trial, int matrix) { return (size_t)trial->counts[matrix] * sizeof(float); }

static void close_trial(void *state) {
    product_trial *trial = state;
    for (int i = 0; i < MATRICES; i++) {
        st_accel_give(trial->device, trial->arrays[i].buffer);
        st_release(trial->host, trial->elements[i], bytes_of(trial, i));
    }
    (void)st_accel_trim(trial->device); /* the next cell has other sizes */
    st_release(trial->host, trial->found, bytes_of(trial, RESULT));
    st_release(trial->host, trial, sizeof *trial);
}

static st_status upload(const product_trial *trial, int matrix, const float *elements) {
    return st_accel_upload(trial->device, trial->arrays[matrix].buffer, ST_F32, 0, trial->counts[matrix], elements);
}

/* The axes are rows, terms and columns. Each matrix has size 1 on the axis that it lacks. */
static st_status create_matrix(product_trial *trial, int matrix, int64_t rows, int64_t terms, int64_t cols) {
    st_accel_buffer *buffer = NULL;
    if (rows * terms * cols > INT32_MAX) return st_fail(ST_E_ARGUMENT, "cell has a matrix of 2^31 or more elements; give a smaller shape");
    trial->counts[matrix] = rows * terms * cols;
    trial->elements[matrix] = st_allocate_zeroed(trial->host, bytes_of(trial, matrix));
    if (trial->elements[matrix] == NULL) return st_fail(ST_E_MEMORY, "no memory for the matrices of a cell");
    st_status status = st_accel_take(trial->device, ST_F32, trial->counts[matrix], 1, &buffer);
    if (status != ST_OK) return status;
    trial->arrays[matrix] = st_accel_contiguous(buffer, ST_F32, 3, (const int64_t[]){rows, terms, cols});
    if (matrix == LEFT) status = st_unit_normal(ST_F32, rows, terms, trial->elements[matrix]);
    if (matrix == RIGHT) status = st_unit_normal(ST_F32, terms, cols, trial->elements[matrix]);
    return status == ST_OK ? upload(trial, matrix, trial->elements[matrix]) : status;
}

static st_status open_trial(st_context *context, const char *id, const st_survey_cell *cell, void **state) {
    st_accelerator *device;
    st_status status = st_accel_open_unconverted(context, id, &device);
    if (status != ST_OK) return status;
    product_trial *trial = st_allocate_zeroed(&context->resources.host, sizeof *trial);
    if (trial == NULL) return st_fail(ST_E_MEMORY, "no memory for a cell");
    *trial = (product_trial){.host = &context->resources.host, .device = device, .cell = *cell};
    status = create_matrix(trial, LEFT, cell->rows, cell->k, 1);
    if (status == ST_OK) status = create_matrix(trial, RIGHT, 1, cell->k, cell->cols);
    if (status == ST_OK) status = create_matrix(trial, RESULT, cell->rows, 1, cell->cols);
    if (status == ST_OK && (trial->found = st_allocate(trial->host, bytes_of(trial, RESULT))) == NULL)
        status = st_fail(ST_E_MEMORY, "no memory for the matrices of a cell");
    if (status == ST_OK)
        *state = trial;
    else
        close_trial(trial);
    return status;
}

static st_status run_trial(void *state, const st_choice *choice, int64_t repetitions, double *ns) {
    const product_trial *trial = state;
    const st_accel_product_call call = {.a = &trial->arrays[LEFT],
                                        .b = &trial->arrays[RIGHT],
                                        .out = &trial->arrays[RESULT],
                                        .tile = {choice->wg, choice->kl, choice->ctile}};
    st_status status = ST_OK;
    if (st_is_poisoning()) {
        memset(trial->found, ST_POISON_BYTE, bytes_of(trial, RESULT));
        status = upload(trial, RESULT, trial->found);
    }
    const int64_t start = st_clock_ns();
    for (int64_t i = 0; i < repetitions && status == ST_OK; i++) status = st_accel_product(trial->device, &call);
    if (status == ST_OK) status = st_accel_finish(trial->device);
    *ns = (double)(st_clock_ns() - start);
    return status;
}

/* Returns the position of a result that is off by more than rounding explains, or -1. The lattice includes the edges. */
static int64_t find_inaccurate(const product_trial *trial) {
    enum { STEPS = 7 };
    const int64_t rows = trial->cell.rows, cols = trial->cell.cols, terms = trial->cell.k;
    for (int64_t i = 0; i < (STEPS + 1) * (STEPS + 1); i++) {
        const int64_t row = i / (STEPS + 1) * (rows - 1) / STEPS, col = i % (STEPS + 1) * (cols - 1) / STEPS;
        double sum = 0, magnitude = 0;
        for (int64_t k = 0; k < terms; k++) {
            const double term = (double)trial->elements[LEFT][row * terms + k] * trial->elements[RIGHT][k * cols + col];
            sum += term;
            magnitude += fabs(term);
        }
        if (!(fabs(trial->found[row * cols + col] - sum) <= 1e-5 * magnitude)) return row * cols + col;
    }
    return -1;
}

/* The lattice can miss the block of one dispatch. The row sums of A B cover every result, and equal A times the row sums of B. */
static st_status check_row_sums(const product_trial *trial, char *where, size_t bytes) {
    const int64_t cols = trial->cell.cols, terms = trial->cell.k;
    double *right_sums = st_allocate_zeroed(trial->host, (size_t)terms * sizeof *right_sums);
    if (right_sums == NULL) return st_fail(ST_E_MEMORY, "no memory to verify a product");
    for (int64_t i = 0; i < terms * cols; i++) right_sums[i / cols] += trial->elements[RIGHT][i];
    const double tolerance = 1e-5 * (double)terms * (double)cols; /* the terms are of unit size */
    for (int64_t row = 0; row < trial->cell.rows && where[0] == '\0'; row++) {
        double error = 0;
        for (int64_t k = 0; k < terms; k++) error += trial->elements[LEFT][row * terms + k] * right_sums[k];
        for (int64_t col = 0; col < cols; col++) error -= trial->found[row * cols + col];
        if (!(fabs(error) <= tolerance)) snprintf(where, bytes, "in row %lld", (long long)row);
    }
    st_release(trial->host, right_sums, (size_t)terms * sizeof *right_sums);
    return ST_OK;
}

static int64_t find_different(const product_trial *trial) {
    const unsigned char *found = (const unsigned char *)trial->found, *expected = (const unsigned char *)trial->elements[RESULT];
    if (memcmp(found, expected, bytes_of(trial, RESULT)) == 0) return -1;
    size_t at = 0;
    while (found[at] == expected[at]) at++;
    return (int64_t)(at / sizeof(float));
}

static st_status check_trial(void *state, char *where, size_t bytes) {
    product_trial *trial = state;
    const st_status status = st_accel_download(trial->device, trial->arrays[RESULT].buffer, ST_F32, 0, trial->counts[RESULT], trial->found);
    if (status != ST_OK) return status;
    const int64_t wrong = trial->has_result ? find_different(trial) : find_inaccurate(trial), cols = trial->cell.cols;
    where[0] = '\0';
    if (wrong >= 0) snprintf(where, bytes, "at row %lld, column %lld", (long long)(wrong / cols), (long long)(wrong % cols));
    if (trial->has_result) return ST_OK;
    memcpy(trial->elements[RESULT], trial->found, bytes_of(trial, RESULT));
    trial->has_result = 1;
    return check_row_sums(trial, where, bytes);
}

st_status st_tuner_enable_matmul(st_tuner *tuner) {
    ST_PLAIN_FLOATS;
    static const st_kernel_trial_calls calls = {open_trial, run_trial, check_trial, close_trial};
    int32_t position;
    if (tuner == NULL) return st_fail(ST_E_ARGUMENT, "tuner is NULL");
    const st_status status = st_device_find(tuner->context, tuner->device, &position);
    if (status != ST_OK) return status;
    if (!st_is_gpu(tuner->context->registry.items[position].info.caps.backend))
        return st_fail(ST_E_UNSUPPORTED, "device: matmul is tuned only for GPUs, not for %s; name one, such as wgpu:0", tuner->device);
    tuner->matmul = &calls;
    return ST_OK;
}
