/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* hypergrad.c - the tape: making it, gathering gradients, applying and forgetting them. */
#include "zspace/hypergrad.h"

#include <float.h>
#include <string.h>

#include "base/checked.h"
#include "base/dispatch.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"
#include "tensor/operands.h"

/* Numbers up to here can be squared and added up in float without overflow of what the steps compute in double. */
#define LIMIT 0x1p64f

/* Elements of weights in one thread's item. */
enum { ITEM_ELEMENTS = 16384 };

static const st_hypergrad_kernels *kernels_for(st_isa isa) {
    return ST_FOR_ISA(isa, &st_hypergrad_portable, &st_hypergrad_portable, &st_hypergrad_avx2, &st_hypergrad_avx512);
}

static st_status check_options(const st_hypergrad_options *options) {
    if (ST_CHECK_INITIALIZED(st_hypergrad_options, options, "options") != ST_OK) return ST_E_ARGUMENT;
    if (options->optimiser < ST_OPTIMISER_PLAIN || options->optimiser > ST_OPTIMISER_ADAM)
        return st_fail(ST_E_ARGUMENT, "options.optimiser: %d is not a valid optimizer", (int)options->optimiser);
    if (options->step != ST_STEP_GEODESIC && options->step != ST_STEP_RETRACTION)
        return st_fail(ST_E_ARGUMENT, "options.step: %d is not a valid kind of step", (int)options->step);
    if (options->rows < 0 || options->cols < 0)
        return st_fail(ST_E_ARGUMENT, "options: %lld x %lld weights; sizes are at least 0", (long long)options->rows,
                       (long long)options->cols);
    if (!(options->momentum >= 0 && options->momentum < 1))
        return st_fail(ST_E_ARGUMENT, "options: momentum is %g; it is at least 0 and less than 1", options->momentum);
    if (!(options->memory >= 0 && options->memory < 1))
        return st_fail(ST_E_ARGUMENT, "options: memory is %g; it is at least 0 and less than 1", options->memory);
    return ST_OK;
}

/* ST_E_ARGUMENT or ST_E_RANGE where a topos does not go with the weights; else the largest magnitude that it has for a float. */
static st_status ask_topos(const st_topos *topos, double curvature, int64_t elements, float *limit) {
    if (topos == NULL) return ST_OK;
    if (st_topos_curvature(topos) != curvature)
        return st_fail(ST_E_ARGUMENT, "options: the topos has the curvature %g, not %g", st_topos_curvature(topos), curvature);
    st_status status = st_topos_guard_volume(topos, "options", elements);
    float most = *limit;
    if (status == ST_OK) status = st_topos_rewrite_slice(topos, "options", 1, &most);
    *limit = most;
    return status;
}

static st_status check_rate(double rate) {
    if (rate >= 0 && rate <= 1e12) return ST_OK;
    return st_fail(ST_E_ARGUMENT, "rate: %g is not between 0 and 1e12", rate);
}

/* 1 where all that the options ask for is there. */
static int allocate(st_hypergrad *tape) {
    const st_host *host = &tape->resources->host;
    const size_t rows = tape->rows, bytes = rows * tape->cols * sizeof(float);
    if (bytes > 0) {
        tape->gradient = st_allocate_zeroed(host, bytes);
        tape->rest = st_allocate_zeroed(host, bytes);
        if (tape->options.optimiser != ST_OPTIMISER_PLAIN) tape->momentum = st_allocate_zeroed(host, bytes);
        if (tape->gradient == NULL || tape->rest == NULL) return 0;
        if (tape->options.optimiser != ST_OPTIMISER_PLAIN && tape->momentum == NULL) return 0;
    }
    if (rows == 0) return 1;
    tape->touched = st_allocate(host, (rows + 1) * sizeof *tape->touched);
    tape->is_touched = st_allocate_zeroed(host, rows);
    if (tape->options.optimiser == ST_OPTIMISER_ADAM) tape->memory = st_allocate_zeroed(host, rows * sizeof *tape->memory);
    return tape->touched != NULL && tape->is_touched != NULL &&
           (tape->options.optimiser != ST_OPTIMISER_ADAM || tape->memory != NULL);
}

void st_hypergrad_options_init(st_hypergrad_options *options, int64_t rows, int64_t cols, double curvature, double rate) {
    if (options == NULL) return;
    *options = (st_hypergrad_options){
        .struct_size = sizeof *options, .rows = rows, .cols = cols, .curvature = curvature, .rate = rate};
}

st_status st_hypergrad_create(st_context *context, const st_hypergrad_options *options, st_hypergrad **tape) {
    ST_PLAIN_FLOATS;
    st_ball ball;
    int64_t elements, bytes;
    if (tape == NULL) return st_fail(ST_E_ARGUMENT, "tape is NULL; give the address of a pointer");
    *tape = NULL;
    st_status status = check_options(options);
    if (status == ST_OK) status = st_ball_of(options->curvature, ST_BALL_MARGIN_F32, &ball);
    if (status == ST_OK) status = check_rate(options->rate);
    if (status != ST_OK) return status;
    if (!st_multiply_i64(options->rows, options->cols, &elements) || !st_multiply_i64(elements, sizeof(float), &bytes) ||
        !st_multiply_i64(options->rows, sizeof(st_row_memory), &bytes))
        return st_fail(ST_E_ARGUMENT, "options: %lld x %lld weights do not fit in memory", (long long)options->rows,
                       (long long)options->cols);
    float limit = LIMIT;
    status = ask_topos(options->topos, options->curvature, elements, &limit);
    if (status != ST_OK) return status;
    const st_resources *resources = st_resources_of(context);
    st_hypergrad *made = st_allocate_zeroed(&resources->host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a tape");
    made->resources = resources;
    made->kernels = kernels_for(resources->isa);
    made->limit = limit;
    made->options = *options;
    if (made->options.momentum <= 0) made->options.momentum = 0.9;
    if (made->options.memory <= 0) made->options.memory = 0.999;
    made->ball = ball;
    made->rows = (size_t)options->rows;
    made->cols = (size_t)options->cols;
    if (!allocate(made)) {
        st_hypergrad_destroy(made);
        return st_fail(ST_E_MEMORY, "no memory for a tape of %lld x %lld weights", (long long)options->rows,
                       (long long)options->cols);
    }
    *tape = made;
    return ST_OK;
}

void st_hypergrad_destroy(st_hypergrad *tape) {
    if (tape == NULL) return;
    const st_host *host = &tape->resources->host;
    const size_t rows = tape->rows, bytes = rows * tape->cols * sizeof(float);
    st_release(host, tape->gradient, bytes);
    st_release(host, tape->rest, bytes);
    st_release(host, tape->momentum, bytes);
    st_release(host, tape->memory, rows * sizeof *tape->memory);
    if (tape->touched != NULL) st_release(host, tape->touched, (rows + 1) * sizeof *tape->touched);
    st_release(host, tape->is_touched, rows);
    st_release(host, tape, sizeof *tape);
}

int64_t st_hypergrad_rows(const st_hypergrad *tape) { return tape == NULL ? 0 : (int64_t)tape->rows; }
int64_t st_hypergrad_cols(const st_hypergrad *tape) { return tape == NULL ? 0 : (int64_t)tape->cols; }

static st_status missing_tape(void) { return st_fail(ST_E_ARGUMENT, "tape is NULL"); }

st_status st_hypergrad_set_rate(st_hypergrad *tape, double rate) {
    ST_PLAIN_FLOATS;
    if (tape == NULL) return missing_tape();
    const st_status status = check_rate(rate);
    if (status == ST_OK) tape->options.rate = rate;
    return status;
}

/* ST_E_RANGE where an element of a row is none that a tape takes. */
static st_status check_row(const char *name, size_t row, size_t cols, const float *data) {
    size_t col = 0;
    while (col < cols && fabsf(data[col]) <= LIMIT) col++;
    if (col == cols) return ST_OK;
    return st_fail(ST_E_RANGE, "%s: row %zu, column %zu is %g; the largest magnitude is %g", name, row, col, (double)data[col],
                   (double)LIMIT);
}

static st_status check_tensor(const st_hypergrad *tape, const char *name, const st_tensor *tensor) {
    return st_operand_check(name, tensor, tape->rows, tape->cols);
}

/* The same for `rows` rows; with a topos a tape takes all numbers. */
static st_status check_elements(const st_hypergrad *tape, const char *name, size_t rows, size_t stride, const float *data) {
    st_status status = ST_OK;
    if (tape->options.topos != NULL || tape->cols == 0) return ST_OK;
    if (stride == tape->cols && tape->kernels->all_within(data, rows * stride, LIMIT)) return ST_OK;
    for (size_t i = 0; status == ST_OK && i < rows; i++) status = check_row(name, i, tape->cols, data + i * stride);
    return status;
}

static st_status add_all(st_hypergrad *tape, size_t stride, const float *data) {
    const st_status status = check_elements(tape, "wave", tape->rows, stride, data);
    for (int64_t i = 0; status == ST_OK && i < (int64_t)tape->rows; i++)
        tape->kernels->add(tape, 1, &i, data + (size_t)i * stride);
    return status;
}

st_status st_hypergrad_accumulate_wave(st_hypergrad *tape, const st_tensor *wave) {
    ST_PLAIN_FLOATS;
    if (tape == NULL) return missing_tape();
    const st_status status = check_tensor(tape, "wave", wave);
    return status == ST_OK ? add_all(tape, wave->row_stride, wave->data) : status;
}

st_status st_hypergrad_accumulate_complex_wave(st_hypergrad *tape, const st_complex_tensor *wave) {
    ST_PLAIN_FLOATS;
    if (tape == NULL) return missing_tape();
    if (wave == NULL) return st_fail(ST_E_ARGUMENT, "wave is NULL; give a tensor");
    const size_t rows = (size_t)st_complex_tensor_rows(wave), cols = 2 * (size_t)st_complex_tensor_cols(wave);
    if (rows != tape->rows || cols != tape->cols)
        return st_fail(ST_E_ARGUMENT, "wave is %zu x %zu pairs; the tape is %zu x %zu", rows, cols / 2, tape->rows, tape->cols);
    return add_all(tape, cols, st_complex_tensor_data(wave));
}

st_status st_hypergrad_accumulate_pair(st_hypergrad *tape, const st_tensor *prediction, const st_tensor *target) {
    ST_PLAIN_FLOATS;
    if (tape == NULL) return missing_tape();
    st_status status = check_tensor(tape, "prediction", prediction);
    if (status == ST_OK) status = check_tensor(tape, "target", target);
    if (status == ST_OK) status = check_elements(tape, "prediction", tape->rows, prediction->row_stride, prediction->data);
    if (status == ST_OK) status = check_elements(tape, "target", tape->rows, target->row_stride, target->data);
    for (size_t i = 0; status == ST_OK && i < tape->rows; i++)
        tape->kernels->add_difference(tape, i, prediction->data + i * prediction->row_stride,
                                      target->data + i * target->row_stride);
    return status;
}

st_status st_hypergrad_accumulate_rows(st_hypergrad *tape, int64_t count, const int64_t *rows, const float *gradients) {
    ST_PLAIN_FLOATS;
    int64_t elements;
    if (tape == NULL) return missing_tape();
    if (count < 0 || !st_multiply_i64(count, (int64_t)tape->cols, &elements))
        return st_fail(ST_E_ARGUMENT, "count: %lld is not a valid number of rows", (long long)count);
    if (count > 0 && rows == NULL) return st_fail(ST_E_ARGUMENT, "rows is NULL, but count is %lld", (long long)count);
    if (elements > 0 && gradients == NULL)
        return st_fail(ST_E_ARGUMENT, "gradients is NULL, but count is %lld", (long long)count);
    for (int64_t i = 0; i < count; i++)
        if ((uint64_t)rows[i] >= tape->rows)
            return st_fail(ST_E_ARGUMENT, "rows[%lld] is %lld; the tape has %zu rows", (long long)i, (long long)rows[i],
                           tape->rows);
    const st_status status = check_elements(tape, "gradients", (size_t)count, tape->cols, gradients);
    if (status == ST_OK) tape->kernels->add(tape, (size_t)count, rows, gradients);
    return status;
}

/* Lists the touched rows, from the first to the last. */
static void list_touched(st_hypergrad *tape) {
    size_t next = 0;
    for (size_t row = 0; row < tape->rows; row++) {
        tape->touched[next] = row; /* without a branch, as in the kernels */
        next += tape->is_touched[row];
    }
    tape->touched_count = next;
}

typedef struct adding {
    st_hypergrad *tape;
    int64_t count, items;
    const st_row_gradients *parts;
} adding;

static void add_item(void *argument, int64_t item, int32_t worker) {
    const adding *all = argument;
    const size_t share = all->tape->rows / (size_t)all->items + 1, first = (size_t)item * share, end = first + share;
    (void)worker;
    for (int64_t i = 0; i < all->count; i++)
        all->tape->kernels->add_between(all->tape, first, end, (size_t)all->parts[i].count, all->parts[i].rows, all->parts[i].gradients);
}

void st_hypergrad_accumulate_all(st_hypergrad *tape, int64_t count, const st_row_gradients *parts) {
    adding all = {tape, count, tape->resources->threads, parts};
    st_resources_run(tape->resources, all.items, add_item, &all);
    list_touched(tape);
}

/* Some of the touched rows' steps, for a thread. */
typedef struct steps {
    st_hypergrad *tape;
    st_tensor *weights;
    size_t item_rows;
} steps;

static void step_item(void *argument, int64_t item, int32_t worker) {
    const steps *all = argument;
    const size_t first = (size_t)item * all->item_rows;
    size_t end = first + all->item_rows;
    (void)worker;
    if (end > all->tape->touched_count) end = all->tape->touched_count;
    all->tape->kernels->step(all->tape, end - first, all->tape->touched + first, all->weights->data, all->weights->row_stride);
}

/* Rows one after another take half the time of rows here and there, where they are more than the cache holds. */
static void sort_touched(st_hypergrad *tape) {
    if (tape->touched_count >= tape->rows / 16) list_touched(tape); /* of fewer, looking through all would cost more than it brings */
}

st_status st_hypergrad_check_weights(const st_hypergrad *tape, st_tensor *weights) {
    ST_PLAIN_FLOATS;
    if (tape == NULL) return missing_tape();
    const st_status status = check_tensor(tape, "weights", weights);
    if (status != ST_OK) return status;
    if (tape->options.topos != NULL) return st_topos_rewrite_tensor(tape->options.topos, "weights", weights);
    return check_elements(tape, "weights", tape->rows, weights->row_stride, weights->data);
}

/* Looks at the touched rows alone, or mends them with a topos: all would take longer than a step of a few. */
static st_status check_touched(const st_hypergrad *tape, st_tensor *weights) {
    const size_t cols = tape->cols, stride = weights->row_stride;
    const st_topos *topos = tape->options.topos;
    st_status status = ST_OK;
    if (topos == NULL && stride == cols && tape->touched_count >= tape->rows / 4 &&
        tape->kernels->all_within(weights->data, tape->rows * cols, LIMIT))
        return ST_OK;
    for (size_t i = 0; status == ST_OK && i < tape->touched_count; i++) {
        const size_t row = tape->touched[i];
        status = topos == NULL ? check_row("weights", row, cols, weights->data + row * stride)
                               : st_topos_rewrite_slice(topos, "weights", (int64_t)cols, weights->data + row * stride);
    }
    return status;
}

st_status st_hypergrad_apply(st_hypergrad *tape, st_tensor *weights) {
    ST_PLAIN_FLOATS;
    if (tape == NULL) return missing_tape();
    st_status status = check_tensor(tape, "weights", weights);
    if (status != ST_OK || tape->cols == 0) return status;
    sort_touched(tape);
    status = check_touched(tape, weights);
    if (status != ST_OK) return status;
    steps all = {tape, weights, 1 + ITEM_ELEMENTS / tape->cols};
    st_resources_run(tape->resources, (int64_t)((tape->touched_count + all.item_rows - 1) / all.item_rows), step_item, &all);
    return ST_OK;
}

st_status st_hypergrad_reset(st_hypergrad *tape) {
    ST_PLAIN_FLOATS;
    if (tape == NULL) return missing_tape();
    const int is_most = tape->cols > 0 && tape->touched_count > tape->rows / 2;
    if (is_most) {
        memset(tape->gradient, 0, tape->rows * tape->cols * sizeof(float));
        memset(tape->is_touched, 0, tape->rows);
    }
    for (size_t i = 0; i < tape->touched_count && !is_most; i++) {
        const size_t row = tape->touched[i];
        if (tape->cols > 0) memset(tape->gradient + row * tape->cols, 0, tape->cols * sizeof(float));
        tape->is_touched[row] = 0;
    }
    tape->touched_count = 0;
    return ST_OK;
}

st_status st_hypergrad_apply_and_reset(st_hypergrad *tape, st_tensor *weights) {
    ST_PLAIN_FLOATS;
    const st_status status = st_hypergrad_apply(tape, weights);
    return status == ST_OK ? st_hypergrad_reset(tape) : status;
}

st_status st_hypergrad_gradient(const st_hypergrad *tape, st_tensor *out) {
    ST_PLAIN_FLOATS;
    if (tape == NULL) return missing_tape();
    const st_status status = check_tensor(tape, "out", out);
    for (size_t i = 0; status == ST_OK && tape->cols > 0 && i < tape->rows; i++)
        memcpy(out->data + i * out->row_stride, tape->gradient + i * tape->cols, tape->cols * sizeof(float));
    return status;
}

/* Validates a request for a part of the state, and sets *elements to its memory. */
static st_status find_state(const st_hypergrad *tape, int32_t part, int64_t count, const float *values, void **elements) {
    _Static_assert(sizeof(st_row_memory) == 3 * sizeof(float), "the public layout of ST_HYPERGRAD_ADAM");
    if (tape == NULL) return missing_tape();
    const int32_t kind = tape->options.optimiser;
    const int32_t last = (kind != ST_OPTIMISER_PLAIN) + (kind == ST_OPTIMISER_ADAM);
    if (part < ST_HYPERGRAD_RESIDUAL || part > last) return st_fail(ST_E_ARGUMENT, "part: %d; this optimizer has 0 to %d", part, last);
    const size_t size = tape->rows * (part == ST_HYPERGRAD_ADAM ? 3 : tape->cols);
    if (count != (int64_t)size) return st_fail(ST_E_ARGUMENT, "count: %lld; this part has %zu elements", (long long)count, size);
    if (values == NULL && size > 0) return st_fail(ST_E_ARGUMENT, "values is NULL");
    *elements = part == ST_HYPERGRAD_ADAM ? (void *)tape->memory : part == ST_HYPERGRAD_MOMENTUM ? tape->momentum : tape->rest;
    return ST_OK;
}

st_status st_hypergrad_get_state(const st_hypergrad *tape, int32_t part, int64_t count, float *values) {
    ST_PLAIN_FLOATS;
    void *elements = NULL;
    const st_status status = find_state(tape, part, count, values, &elements);
    if (elements != NULL && values != NULL) memcpy(values, elements, (size_t)count * sizeof(float));
    return status;
}

st_status st_hypergrad_set_state(st_hypergrad *tape, int32_t part, int64_t count, const float *values) {
    ST_PLAIN_FLOATS;
    void *elements = NULL;
    const st_status status = find_state(tape, part, count, values, &elements);
    if (elements == NULL || values == NULL) return status;
    if (!tape->kernels->all_within(values, (size_t)count, FLT_MAX)) return st_fail(ST_E_ARGUMENT, "values: an element is not finite");
    memcpy(elements, values, (size_t)count * sizeof(float));
    return ST_OK;
}
