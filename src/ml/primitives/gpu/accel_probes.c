/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * accel_probes.c - the self-checks of the tensor kernels (gpu/self_check.h): one for each kernel, and for products one for each tile.
 * accel_row_probes.c has those of rows.wgsl.
 *
 * A probe has an accelerator of its own, so it changes neither the queue nor the counts of the caller's. Its tolerance is far above
 * rounding, and it avoids subnormals and infinities, where WGSL promises nothing.
 */
#include <math.h>
#include <stdio.h>

#include "base/memory.h"
#include "base/splitmix.h"
#include "gpu/check/self_check.h"
#include "primitives/gpu/accel_queue.h"

/* Rows and columns exceed the largest tile, and are no multiples of any. */
enum { SIDE = 131, TERMS = 37, ELEMENTS = SIDE * SIDE, LONG_ROW = 4099, LONG_ROWS = ELEMENTS / LONG_ROW };

enum { A, B, OUT, ARRAYS };

typedef struct trial {
    st_accelerator *device;
    const st_accel_variant *variant;
    st_accel_buffer *buffers[ARRAYS];
    float a[ELEMENTS], b[ELEMENTS], out[ELEMENTS];
    double expected[ELEMENTS]; /* starts as `out`, so what a kernel must not write is compared too */
} trial;

static st_accel_array array_of(const trial *t, int which, int64_t x, int64_t y, int64_t z) {
    return st_accel_contiguous(t->buffers[which], ST_F32, 3, (const int64_t[]){x, y, z});
}

static st_accel_array vector_of(const trial *t, int which) { return array_of(t, which, 1, 1, ELEMENTS); }

/* ---- Each probe fills in `expected`, and queues its kernel. ---- */

static st_status probe_map(trial *t) {
    const st_accel_array a = vector_of(t, A), b = vector_of(t, B), out = vector_of(t, OUT);
    t->a[0] = NAN;
    t->a[1] = 200; /* some drivers' own tanh overflows */
    t->a[2] = -200;
    for (int i = 0; i < ELEMENTS; i++) t->expected[i] = isnan(t->a[i]) ? t->b[i] : tanhf(t->a[i]) + t->a[i] / t->b[i];
    const st_status status = st_accel_upload(t->device, a.buffer, ST_F32, 0, ELEMENTS, t->a);
    const st_accel_map_call call = {.formula = "WHERE(ISNAN(a), b, TANH(a) + a / b)", .type = ST_F32, .operands = {&a, &b}, .out = &out};
    return status == ST_OK ? st_accel_map(t->device, &call) : status;
}

static st_status probe_dropout(trial *t) {
    const st_accel_array a = vector_of(t, A), out = vector_of(t, OUT);
    const uint64_t start = 0x123456789abcdef;
    const uint32_t half = 1u << 31;
    uint64_t state = start;
    for (int i = 0; i < ELEMENTS; i++) t->expected[i] = st_random_bits(&state) >> 32 >= half ? 2 * t->a[i] : 0;
    return st_accel_dropout(t->device, &a, start, half, 2, &out, 0);
}

static st_status probe_update(trial *t) {
    const st_accel_array a = vector_of(t, A), out = vector_of(t, OUT);
    for (int i = 0; i < ELEMENTS; i++) t->expected[i] -= 0.5 * (t->a[i] + 0.25 * t->out[i]);
    return st_accel_update(t->device,
                           &(st_accel_update_call){.kind = ST_ACCEL_SGD, .numbers = {0.5, 0.25}, .weights = &out, .gradient = &a});
}

static st_status probe_reduce(trial *t) {
    const st_accel_array a = array_of(t, A, 1, LONG_ROWS, LONG_ROW), out = array_of(t, OUT, 1, LONG_ROWS, 1);
    for (int row = 0; row < LONG_ROWS; row++) t->expected[row] = 0;
    for (int i = 0; i < LONG_ROWS * LONG_ROW; i++) t->expected[i / LONG_ROW] += t->a[i];
    return st_accel_reduce(t->device, &(st_accel_reduce_call){.kind = ST_REDUCE_SUM, .type = ST_F32, .operands = {&a}, .out = &out});
}

static st_status probe_product(trial *t) {
    const st_accel_array a = array_of(t, A, SIDE, TERMS, 1), b = array_of(t, B, 1, TERMS, SIDE), out = array_of(t, OUT, SIDE, 1, SIDE);
    for (int i = 0; i < ELEMENTS; i++) {
        t->expected[i] = 0;
        for (int k = 0; k < TERMS; k++) t->expected[i] += (double)t->a[i / SIDE * TERMS + k] * t->b[k * SIDE + i % SIDE];
    }
    const st_accel_tile tile = {t->variant->threads, t->variant->sums, t->variant->depth};
    return st_accel_product(t->device, &(st_accel_product_call){.a = &a, .b = &b, .out = &out, .tile = tile});
}

/* Causal attention with b as the values. The kernel for decoding gets two queries, and more keys than one piece. */
static st_status probe_attention(trial *t) {
    enum { KEYS = 1031, WIDTH = 13 };
    const int queries = t->variant->kernel == ST_ACCEL_KERNEL_ATTENTION_PIECES ? 2 : 35;
    const int64_t by_query[] = {1, 1, queries, WIDTH}, by_key[] = {1, 1, KEYS, WIDTH};
    for (int i = 0; i < queries; i++) {
        double *row = t->expected + i * WIDTH, total = 0;
        for (int f = 0; f < WIDTH; f++) row[f] = 0;
        for (int j = 0; j <= i + KEYS - queries; j++) {
            double score = 0;
            for (int f = 0; f < WIDTH; f++) score += (double)t->a[i * WIDTH + f] * t->a[j * WIDTH + f];
            const double weight = exp(0.25 * score);
            total += weight;
            for (int f = 0; f < WIDTH; f++) row[f] += weight * t->b[j * WIDTH + f];
        }
        for (int f = 0; f < WIDTH; f++) row[f] /= total;
    }
    const st_accel_array query = st_accel_contiguous(t->buffers[A], ST_F32, 4, by_query);
    const st_accel_array key = st_accel_contiguous(t->buffers[A], ST_F32, 4, by_key);
    const st_accel_array value = st_accel_contiguous(t->buffers[B], ST_F32, 4, by_key);
    const st_accel_array out = st_accel_contiguous(t->buffers[OUT], ST_F32, 4, by_query);
    st_accel_array statistics = st_accel_contiguous(NULL, ST_F32, 4, (const int64_t[]){1, 1, queries, ST_ATTENTION_STATISTICS});
    const st_accel_attention_call call = {
        .query = &query, .key = &key, .value = &value, .statistics = &statistics, .out = &out, .scale = 0.25, .diagonal = KEYS - queries};
    st_status status = st_accel_take(t->device, ST_F32, (int64_t)queries * ST_ATTENTION_STATISTICS, 0, &statistics.buffer);
    if (status == ST_OK) status = st_accel_attention(t->device, &call);
    st_accel_give(t->device, statistics.buffer);
    return status;
}

/* One plane, a window of 3 x 3 and a padding of 1. */
static st_status probe_depthwise(trial *t) {
    const st_accel_array a = array_of(t, A, 1, SIDE, SIDE), b = array_of(t, B, 1, 3, 3), out = array_of(t, OUT, 1, SIDE, SIDE);
    for (int i = 0; i < ELEMENTS; i++) {
        t->expected[i] = 0;
        for (int tap = 0; tap < 9; tap++) {
            const int row = i / SIDE + tap / 3 - 1, column = i % SIDE + tap % 3 - 1;
            if (row >= 0 && row < SIDE && column >= 0 && column < SIDE) t->expected[i] += (double)t->a[row * SIDE + column] * t->b[tap];
        }
    }
    return st_accel_depthwise(t->device, &(st_accel_depthwise_call){.source = &a, .weight = &b, .out = &out, .stride = 1, .padding = 1});
}

/* Gathers or scatters the first elements in reverse order. They are so few that a scatter does not sort them. */
static st_status probe_indexing(trial *t) {
    enum { COUNT = 499 };
    const int is_gather = t->variant->kernel == ST_ACCEL_KERNEL_GATHER;
    const st_accel_array index = {.offset = COUNT - 1, .dtype = ST_I64, .axes = 1, .shape = {COUNT}, .strides = {-1}};
    const st_accel_array other = st_accel_contiguous(t->buffers[is_gather ? OUT : A], ST_F32, 1, index.shape);
    const st_accel_indexed indexed = {.frame = {.buffer = t->buffers[is_gather ? A : OUT], .dtype = ST_F32, .axes = 1, .shape = {COUNT}},
                                      .count = 1,
                                      .axes = {{&index, COUNT, 1}}};
    for (int i = 0; i < COUNT; i++) t->expected[i] = t->a[COUNT - 1 - i] + (is_gather ? 0 : t->out[i]);
    return is_gather ? st_accel_gather(t->device, &indexed, &other) : st_accel_scatter(t->device, ST_REDUCE_SUM, &indexed, &other);
}

/* Adds to three elements, each of which gets a run that spans several levels. */
static st_status probe_sorted_scatter(trial *t) {
    enum { TARGETS = 3, RUN = 1100 };
    const st_accel_array index = {.dtype = ST_I64, .axes = 2, .shape = {RUN, TARGETS}, .strides = {0, 1}};
    const st_accel_array source = st_accel_contiguous(t->buffers[A], ST_F32, 2, index.shape);
    const st_accel_indexed indexed = {.frame = {.buffer = t->buffers[OUT], .dtype = ST_F32, .axes = 2, .shape = {RUN, TARGETS}},
                                      .count = 1,
                                      .axes = {{&index, TARGETS, 1}}};
    for (int i = 0; i < RUN * TARGETS; i++) t->expected[i % TARGETS] += t->a[i];
    return st_accel_scatter(t->device, ST_REDUCE_SUM, &indexed, &source);
}

static st_status probe_scan(trial *t) {
    const st_accel_array a = array_of(t, A, 1, LONG_ROWS, LONG_ROW), out = array_of(t, OUT, 1, LONG_ROWS, LONG_ROW);
    for (int i = 0; i < LONG_ROWS * LONG_ROW; i++) t->expected[i] = t->a[i] + (i % LONG_ROW > 0 ? t->expected[i - 1] : 0);
    return st_accel_scan(t->device, ST_REDUCE_SUM, &a, NULL, 2, 0, &out);
}

static st_status probe_few_rows(trial *t) {
    enum { ROWS = 3, LENGTH = 100 };
    const st_accel_array a = array_of(t, A, ROWS, 1, LENGTH), b = array_of(t, B, 1, SIDE, LENGTH), out = array_of(t, OUT, ROWS, SIDE, 1);
    for (int i = 0; i < ROWS * SIDE; i++) {
        t->expected[i] = 0;
        for (int k = 0; k < LENGTH; k++) t->expected[i] += (double)t->a[i / SIDE * LENGTH + k] * t->b[i % SIDE * LENGTH + k];
    }
    return st_accel_product(t->device, &(st_accel_product_call){.a = &a, .b = &b, .out = &out});
}

static st_status probe_gated_row(trial *t) {
    enum { LENGTH = 100 };
    const int64_t shape[] = {SIDE, LENGTH};
    const st_accel_array gate = st_accel_contiguous(t->buffers[A], ST_F32, 2, shape), row = array_of(t, A, 1, 1, LENGTH);
    const st_accel_array weight = st_accel_contiguous(t->buffers[B], ST_F32, 2, shape), out = array_of(t, OUT, 1, SIDE, 1);
    for (int i = 0; i < SIDE; i++) {
        double opening = 0, sum = 0;
        for (int k = 0; k < LENGTH; k++) {
            opening += (double)t->a[k] * t->a[i * LENGTH + k];
            sum += (double)t->a[k] * t->b[i * LENGTH + k];
        }
        t->expected[i] = opening / (1 + exp(-opening)) * sum;
    }
    return st_accel_gated_product(t->device, &row, &gate, &weight, &out);
}

/* The cache is `out`, and all inputs are rows of `a`. */
static st_status probe_cache_tokens(trial *t) {
    enum { TOKENS = 3, WIDTH = 40, CAPACITY = 9, FIRST = 4 };
    const st_accel_array rows = st_accel_contiguous(t->buffers[A], ST_F32, 2, (const int64_t[]){TOKENS, WIDTH});
    st_accel_cache_call call = {.cache = st_accel_contiguous(t->buffers[OUT], ST_F32, 4, (const int64_t[]){1, 2, CAPACITY, WIDTH}),
                                .length = {.offset = FIRST + TOKENS, .dtype = ST_I64}};
    call.query = call.key = call.value = call.rotation = call.out = rows;
    call.out.buffer = t->buffers[B];
    for (int i = 0; i < TOKENS * WIDTH; i++) { /* a complex number is multiplied by itself */
        const int is_real = i % WIDTH < WIDTH / 2;
        const double own = t->a[i], partner = t->a[is_real ? i + WIDTH / 2 : i - WIDTH / 2];
        t->expected[FIRST * WIDTH + i] = is_real ? own * own - partner * partner : 2 * own * partner;
        t->expected[(CAPACITY + FIRST) * WIDTH + i] = own;
    }
    return st_accel_cache_tokens(t->device, &call);
}

static st_status (*const probes[])(trial *t) = {[ST_ACCEL_KERNEL_ATTENTION_TILES] = probe_attention,
                                                [ST_ACCEL_KERNEL_ATTENTION_PIECES] = probe_attention,
                                                [ST_ACCEL_KERNEL_MAP] = probe_map,
                                                [ST_ACCEL_KERNEL_DROPOUT] = probe_dropout,
                                                [ST_ACCEL_KERNEL_UPDATE] = probe_update,
                                                [ST_ACCEL_KERNEL_REDUCE] = probe_reduce,
                                                [ST_ACCEL_KERNEL_PRODUCT] = probe_product,
                                                [ST_ACCEL_KERNEL_DEPTHWISE] = probe_depthwise,
                                                [ST_ACCEL_KERNEL_GATED_ROW] = probe_gated_row,
                                                [ST_ACCEL_KERNEL_CACHE_TOKENS] = probe_cache_tokens,
                                                [ST_ACCEL_KERNEL_GATHER] = probe_indexing,
                                                [ST_ACCEL_KERNEL_SCATTER] = probe_indexing,
                                                [ST_ACCEL_KERNEL_SCATTER_SORTED] = probe_sorted_scatter,
                                                [ST_ACCEL_KERNEL_SCAN] = probe_scan,
                                                [ST_ACCEL_KERNEL_FEW_ROWS] = probe_few_rows};

enum { KERNELS = sizeof probes / sizeof probes[0] };

/* ---- running them ---- */

static uint32_t probe_number(const st_accel_variant *variant) {
    if (variant->kernel != ST_ACCEL_KERNEL_PRODUCT) return ST_PROBE_TENSOR + (uint32_t)variant->kernel;
    return ST_PROBE_TENSOR + KERNELS + (uint32_t)(4 * (variant->threads == 256) + 2 * (variant->sums == 8) + (variant->depth == 16));
}

/* a and out are in [-1, 1), and b in [1, 3). */
static st_status upload_inputs(trial *t) {
    float *const arrays[ARRAYS] = {t->a, t->b, t->out};
    uint64_t state = probe_number(t->variant);
    st_status status = ST_OK;
    for (int which = 0; which < ARRAYS && status == ST_OK; which++) {
        for (int i = 0; i < ELEMENTS; i++)
            arrays[which][i] = (float)(st_random_bits(&state) >> 40) * 0x1p-23f + (which == B ? 1.0f : -1.0f);
        status = st_accel_take(t->device, ST_F32, ELEMENTS, 1, &t->buffers[which]);
        if (status == ST_OK) status = st_accel_upload(t->device, t->buffers[which], ST_F32, 0, ELEMENTS, arrays[which]);
    }
    for (int i = 0; i < ELEMENTS; i++) t->expected[i] = t->out[i];
    return status;
}

static int is_right(const trial *t) {
    for (int i = 0; i < ELEMENTS; i++)
        if (!(fabs(t->out[i] - t->expected[i]) <= 1e-3 * (1 + fabs(t->expected[i])))) return 0;
    return 1;
}

typedef struct probe_call {
    const st_accelerator *device;
    const st_accel_variant *variant;
} probe_call;

static st_status run_probe(st_gpu_self *gpu, const void *argument, char fault[ST_PROBE_FAULT_BYTES]) {
    const probe_call *call = argument;
    trial *t = st_allocate_zeroed(&gpu->host, sizeof *t);
    if (t == NULL) return st_fail(ST_E_MEMORY, "no memory for a self-check");
    t->variant = call->variant;
    st_status status = st_accel_create(call->device->context, call->device->position, gpu, &t->device);
    if (status == ST_OK) {
        t->device->convert = call->device->convert;
        status = upload_inputs(t);
        if (status == ST_OK) status = probes[t->variant->kernel](t);
        if (status == ST_OK) status = st_accel_download(t->device, t->buffers[OUT], ST_F32, 0, ELEMENTS, t->out);
        if (status == ST_E_RANGE || (status == ST_OK && !is_right(t))) {
            snprintf(fault, ST_PROBE_FAULT_BYTES, "the %s kernel of tensors", st_accel_kernel_name(t->variant));
            status = ST_OK;
        }
        for (int which = 0; which < ARRAYS; which++) st_accel_give(t->device, t->buffers[which]);
        t->device->client.close(&t->device->client);
    }
    st_release(&gpu->host, t, sizeof *t);
    return status;
}

st_status st_accel_self_check(const st_accelerator *device, const st_accel_variant *variant) {
    if (variant->kernel == ST_ACCEL_KERNEL_ROWS) return ST_OK;
    return st_gpu_self_check(device->gpu, probe_number(variant), run_probe, &(probe_call){device, variant});
}
