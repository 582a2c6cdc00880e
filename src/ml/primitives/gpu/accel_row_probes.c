/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * accel_row_probes.c - the self-check of rows.wgsl, for each variant. A call with the same operands and dtypes runs on a few rows, and is
 * compared with the formulas of accelerator.h in float64. The caller then takes over the kernels that were compiled for it.
 */
#include <math.h>
#include <stdio.h>

#include "base/hash64.h"
#include "base/memory.h"
#include "base/splitmix.h"
#include "gpu/check/self_check.h"
#include "primitives/gpu/accel_queue.h"

/* Longer rows get the same kernels as these. */
enum { ROWS = 3, MAX_COLS = 8221, ELEMENTS = ROWS * MAX_COLS };
enum { OUT = ST_SLOT_OUT, SECOND = ST_SLOT_SECOND, THIRD = ST_SLOT_THIRD };

static const double NUMBER = 0.25; /* of the call, and of an operand that is one */

static const struct {
    const char *name;
    uint32_t per_row; /* the slots with one element for each row, as bits */
} operations[] = {[ST_ROWS_SOFTMAX] = {"softmax", 0},
                  [ST_ROWS_LOG_SOFTMAX] = {"log-softmax", 0},
                  [ST_ROWS_SOFTMAX_BACK] = {"softmax's gradient", 0},
                  [ST_ROWS_LOG_SOFTMAX_BACK] = {"log-softmax's gradient", 0},
                  [ST_ROWS_CROSS_ENTROPY] = {"cross entropy", 0x72},
                  [ST_ROWS_CROSS_ENTROPY_BACK] = {"cross entropy's gradient", 0x1e},
                  [ST_ROWS_NORM] = {"a norm", 0x30},
                  [ST_ROWS_NORM_BACK] = {"a norm's gradient", 0x0c}};

typedef struct probe_call {
    st_accelerator *device;
    const st_accel_variant *variant;
    int64_t cols;
} probe_call;

typedef struct trial {
    st_accelerator *device;
    const st_accel_variant *variant;
    int64_t cols;
    st_accel_array arrays[ST_SLOTS];
    double slots[ST_SLOTS][ELEMENTS]; /* the inputs as their dtypes hold them, and the expected outputs */
    double found[ELEMENTS];
    uint64_t raw[ELEMENTS];
} trial;

static int64_t width_of(const trial *t, int slot) { return operations[t->variant->kind].per_row >> slot & 1 ? 1 : t->cols; }

static double *row_of(trial *t, int slot, int64_t row) { return t->slots[slot] + row * width_of(t, slot); }

/* ---- the expected outputs of a row ---- */

static void expect_softmax(trial *t, int64_t row) {
    const double *x = row_of(t, 0, row);
    double *out = row_of(t, OUT, row), largest = x[0], sum = 0;
    for (int64_t i = 0; i < t->cols; i++) largest = fmax(largest, x[i]);
    for (int64_t i = 0; i < t->cols; i++) sum += exp(x[i] - largest);
    if (t->variant->kind == ST_ROWS_CROSS_ENTROPY) {
        *out = log(sum) + largest - x[(int64_t)*row_of(t, 1, row)];
        *row_of(t, SECOND, row) = largest;
        *row_of(t, THIRD, row) = log(sum);
        return;
    }
    for (int64_t i = 0; i < t->cols; i++)
        out[i] = t->variant->kind == ST_ROWS_SOFTMAX ? exp(x[i] - largest) / sum : x[i] - largest - log(sum);
}

static void expect_softmax_back(trial *t, int64_t row) {
    const int is_log = t->variant->kind == ST_ROWS_LOG_SOFTMAX_BACK;
    const double *y = row_of(t, 0, row), *dy = row_of(t, 1, row);
    double *out = row_of(t, OUT, row), sum = 0;
    for (int64_t i = 0; i < t->cols; i++) sum += is_log ? dy[i] : dy[i] * y[i];
    for (int64_t i = 0; i < t->cols; i++) out[i] = is_log ? dy[i] - exp(y[i]) * sum : y[i] * (dy[i] - sum);
}

static void expect_cross_entropy_back(trial *t, int64_t row) {
    const double *x = row_of(t, 0, row), offset = *row_of(t, 2, row) + *row_of(t, 4, row), factor = *row_of(t, 3, row) * NUMBER;
    for (int64_t i = 0; i < t->cols; i++) row_of(t, OUT, row)[i] = (exp(x[i] - offset) - (i == (int64_t)*row_of(t, 1, row))) * factor;
}

static void expect_norm(trial *t, int64_t row) {
    const double *x = row_of(t, 0, row), cols = (double)t->cols;
    double mean = 0, squares = 0;
    for (int64_t i = 0; i < t->cols; i++) mean += x[i] / cols;
    for (int64_t i = 0; i < t->cols; i++) squares += (x[i] - mean) * (x[i] - mean);
    const double scale = 1 / sqrt(squares / cols + NUMBER);
    for (int64_t i = 0; i < t->cols; i++) row_of(t, OUT, row)[i] = (x[i] - mean) * scale * row_of(t, 1, row)[i] + row_of(t, 2, row)[i];
    *row_of(t, SECOND, row) = (mean - x[0]) / 8;
    *row_of(t, THIRD, row) = 8 * scale;
}

static void expect_norm_back(trial *t, int64_t row) {
    const double *x = row_of(t, 0, row), *weight = row_of(t, 1, row), *dy = row_of(t, 4, row), scale = *row_of(t, 3, row);
    double *out = row_of(t, OUT, row), shift = 0, stretch = 0;
    for (int64_t i = 0; i < t->cols; i++) {
        out[i] = ((x[i] - x[0]) / 8 - *row_of(t, 2, row)) * scale;
        shift += dy[i] * weight[i] / (double)t->cols;
        stretch += dy[i] * weight[i] * out[i] / (double)t->cols;
    }
    for (int64_t i = 0; i < t->cols; i++) out[i] = (dy[i] * weight[i] - shift - out[i] * stretch) * scale / 8;
}

static void (*const expectations[])(trial *t, int64_t row) = {[ST_ROWS_SOFTMAX] = expect_softmax,
                                                              [ST_ROWS_LOG_SOFTMAX] = expect_softmax,
                                                              [ST_ROWS_SOFTMAX_BACK] = expect_softmax_back,
                                                              [ST_ROWS_LOG_SOFTMAX_BACK] = expect_softmax_back,
                                                              [ST_ROWS_CROSS_ENTROPY] = expect_softmax,
                                                              [ST_ROWS_CROSS_ENTROPY_BACK] = expect_cross_entropy_back,
                                                              [ST_ROWS_NORM] = expect_norm,
                                                              [ST_ROWS_NORM_BACK] = expect_norm_back};

/* ---- the call ---- */

/* Numbers from 1 to 3, so that sums do not cancel. The last row of x is larger, so that a mix-up of its maximum and its sum shows. */
static double draw(const trial *t, int slot, int64_t position, uint64_t *state) {
    const int kind = t->variant->kind, is_label = slot == 1 && (kind == ST_ROWS_CROSS_ENTROPY || kind == ST_ROWS_CROSS_ENTROPY_BACK);
    const int role = t->variant->slots[slot].role;
    if (role == ST_ROLE_NONE || (is_label && role != ST_ROLE_INPUT)) return 0;
    if (role == ST_ROLE_NUMBER) return NUMBER;
    if (role == ST_ROLE_RAMP) return 1;
    if (is_label) return (double)(position % t->cols);
    return 1 + (double)(st_random_bits(state) >> 40) * 0x1p-23 + (slot == 0 && position >= (ROWS - 1) * t->cols ? 4 : 0);
}

static st_status prepare_slot(trial *t, int slot, uint64_t *state) {
    const int role = t->variant->slots[slot].role;
    const st_dtype dtype = t->variant->slots[slot].dtype;
    const int64_t shape[] = {ROWS, width_of(t, slot)}, count = shape[0] * shape[1];
    st_accel_array *array = &t->arrays[slot];
    for (int64_t i = 0; i < count; i++) t->slots[slot][i] = draw(t, slot, i, state);
    if (role == ST_ROLE_NUMBER) *array = (st_accel_array){.dtype = ST_F64, .real = t->slots[slot][0]};
    if (role == ST_ROLE_RAMP) *array = (st_accel_array){.dtype = dtype, .offset = (int64_t)t->slots[slot][0], .axes = 1, .shape = {1}};
    if (role < ST_ROLE_OUTPUT) return ST_OK;
    *array = st_accel_contiguous(NULL, dtype, 2, shape);
    const st_status status = st_accel_take(t->device, dtype, count, 1, &array->buffer);
    if (status != ST_OK) return status;
    t->device->convert(t->device->isa, count, ST_F64, t->slots[slot], dtype, t->raw);
    t->device->convert(t->device->isa, count, dtype, t->raw, ST_F64, t->slots[slot]);
    return st_accel_upload(t->device, array->buffer, dtype, 0, count, t->raw);
}

/* The tolerance is far above rounding, and relative to the largest element of an output. */
static st_status compare_slot(trial *t, int slot, int *is_right) {
    const st_dtype dtype = t->variant->slots[slot].dtype;
    const int64_t count = ROWS * width_of(t, slot);
    const double tolerance = st_accel_size(dtype) == 2 ? 2e-2 : 2e-3;
    const st_status status = st_accel_download(t->device, t->arrays[slot].buffer, dtype, 0, count, t->raw);
    if (status != ST_OK) return status;
    t->device->convert(t->device->isa, count, dtype, t->raw, ST_F64, t->found);
    double largest = 0;
    for (int64_t i = 0; i < count; i++) largest = fmax(largest, fabs(t->slots[slot][i]));
    for (int64_t i = 0; i < count; i++) *is_right &= fabs(t->found[i] - t->slots[slot][i]) <= tolerance * largest + 1e-5;
    return ST_OK;
}

static st_status run_trial(trial *t, int *is_right) {
    st_accel_rows_call call = {.kind = t->variant->kind, .number = NUMBER};
    uint64_t state = (uint64_t)t->cols;
    st_status status = ST_OK;
    for (int slot = 0; slot < ST_SLOTS && status == ST_OK; slot++) {
        const int role = t->variant->slots[slot].role;
        status = prepare_slot(t, slot, &state);
        if (role == ST_ROLE_OUTPUT)
            call.outputs[OUT - slot] = &t->arrays[slot];
        else if (role != ST_ROLE_NONE && slot <= THIRD)
            call.inputs[slot] = &t->arrays[slot];
    }
    if (status == ST_OK) status = st_accel_rows(t->device, &call);
    for (int64_t row = 0; row < ROWS && status == ST_OK; row++) expectations[call.kind](t, row);
    for (int slot = THIRD; slot < ST_SLOTS && status == ST_OK; slot++)
        if (t->variant->slots[slot].role == ST_ROLE_OUTPUT) status = compare_slot(t, slot, is_right);
    return status;
}

static st_status run_probe(st_gpu_self *gpu, const void *argument, char fault[ST_PROBE_FAULT_BYTES]) {
    const probe_call *call = argument;
    trial *t = st_allocate_zeroed(&gpu->host, sizeof *t);
    if (t == NULL) return st_fail(ST_E_MEMORY, "no memory for a self-check");
    t->variant = call->variant;
    t->cols = call->cols;
    st_status status = st_accel_create(call->device->context, call->device->position, gpu, &t->device);
    if (status == ST_OK) {
        int is_right = 1;
        t->device->convert = call->device->convert;
        status = run_trial(t, &is_right);
        if (status == ST_E_RANGE || (status == ST_OK && !is_right)) {
            snprintf(fault, ST_PROBE_FAULT_BYTES, "the rows kernel of tensors for %s", operations[t->variant->kind].name);
            status = ST_OK;
        }
        for (int slot = 0; slot < ST_SLOTS; slot++) st_accel_give(t->device, t->arrays[slot].buffer);
        t->device->client.close(&t->device->client);
    }
    st_release(&gpu->host, t, sizeof *t);
    return status;
}

st_status st_accel_check_rows(st_accelerator *device, const st_accel_variant *variant, int64_t cols, int is_cut) {
    if (!device->gpu->checks.is_enabled) return ST_OK;
    const uint64_t number = st_hash64_of(variant, sizeof *variant, (uint64_t)is_cut) | ST_PROBE_HASHED;
    /* A row of one column folds nothing, and the narrowest kernel holds as many as it has threads. */
    const int64_t probed = cols < variant->threads ? variant->threads - 1 : cols;
    return st_gpu_self_check(device->gpu, number, run_probe, &(probe_call){device, variant, probed < MAX_COLS ? probed : MAX_COLS});
}
