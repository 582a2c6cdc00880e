/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * verification.c - see verification.h.
 *
 * One input does not show that every dispatch has run. Radix selection takes a pass for each byte of the keys. If three bytes already set
 * the k-th element apart, the answer can be right without the fourth pass. So one kind of data is decided by its leading bytes, and the
 * other only by its last byte and the indices. That byte has thin tails, so that the first ranks come from every piece of a row.
 */
#include "engine/verification.h"

#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "base/poison.h"
#include "base/splitmix.h"
#include "engine/memories.h"
#include "engine/planning.h"
#include "rank/request.h"
#include "spiraltorch/measure.h"

/* An element is the leading bytes of (random & varying) | fixed, plus a small offset if it has one. None is NaN in any dtype. */
typedef struct data_kind {
    const char *name;
    uint64_t varying, fixed;
    int has_offset, has_lengths;
} data_kind;

static const data_kind kinds[] = {
    {"random bits", 0xbfffffffffffffff, 0, 0, 0},
    {"nearly equal values", 0, 0x3090d050b070e020, 1, 0},
    {"rows with lengths", 0xbfffffffffffffff, 0, 0, 1},
};

/* Mostly 0 to 15. Beyond these, down to -31 and up to 46, each value is half as frequent as the one before. */
static int64_t offset_of(uint64_t random) {
    const int64_t common = (int64_t)(random & 15), tail = __builtin_ctz((uint32_t)(random >> 4) | 1U << 31);
    if (common == 0) return -tail;
    return common == 15 ? common + tail : common;
}

static void fill(const data_kind *kind, size_t size, size_t count, char *elements) {
    uint64_t state = count;
    for (size_t i = 0; i < count; i++) {
        const uint64_t random = st_random_bits(&state);
        const uint64_t leading = ((random & kind->varying) | kind->fixed) >> (64 - 8 * size);
        const uint64_t bits = leading + (kind->has_offset ? (uint64_t)offset_of(random) : 0);
        memcpy(elements + i * size, &bits, size);
    }
}

/* Neither online autotuning nor another device may take the plan's place. */
static st_status run_exactly(st_context *context, st_plan plan, const st_rank_buffers *buffers) {
    plan.source = ST_SOURCE_CALLER;
    plan.automatic = 0;
    return st_execute_rank(context, &plan, buffers);
}

st_status st_select_on_cpu(st_context *context, const st_rank_request *request, const st_rank_buffers *buffers) {
    st_plan plan;
    const st_status status = st_plan_fallback(context, request, "cpu", &plan);
    return status == ST_OK ? run_exactly(context, plan, buffers) : status;
}

/* An answer has `count` words for the indices, and then as many for the values. */
static st_rank_buffers buffers_for(const st_rank_request *request, const void *input, int64_t *answer, size_t count) {
    st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input};
    if (request->outputs & ST_OUT_INDICES) buffers.indices = answer;
    if (request->outputs & ST_OUT_VALUES) buffers.values = answer + count;
    return buffers;
}

st_status st_verify_plan(st_context *context, const st_plan *plan, int with_lengths, const char **wrong_on) {
    const st_rank_request *request = &plan->request;
    const size_t size = (size_t)st_dtype_size(request->dtype), elements = (size_t)(request->rows * request->cols);
    const size_t outputs = (size_t)(request->rows * st_request_width(request)), answer_bytes = 2 * outputs * sizeof(int64_t);
    const size_t bytes = 2 * answer_bytes + (size_t)request->rows * sizeof(int64_t) + elements * size;
    *wrong_on = NULL;
    int64_t *expected = st_allocate(&context->resources.host, bytes);
    if (expected == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu bytes to verify a plan", bytes);
    int64_t *found = expected + 2 * outputs, *lengths = found + 2 * outputs;
    char *input = (char *)(lengths + request->rows);
    uint64_t state = elements;
    for (int64_t row = 0; row < request->rows; row++) lengths[row] = (int64_t)(st_random_bits(&state) % (uint64_t)(request->cols + 1));
    st_rank_buffers on_cpu = buffers_for(request, input, expected, outputs), on_gpu = buffers_for(request, input, found, outputs);
    st_rank_request serial = *request;
    serial.threads = 1; /* a host's parallel_for could run the program's own GPU calls in this thread, which may be on another stream */
    const int32_t was_poisoning = st_set_buffer_poisoning(1);
    st_status status = ST_OK;
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0] && status == ST_OK && *wrong_on == NULL; i++) {
        if (kinds[i].has_lengths && !with_lengths) continue;
        on_cpu.lengths = on_gpu.lengths = kinds[i].has_lengths ? lengths : NULL;
        fill(&kinds[i], size, elements, input);
        memset(expected, ST_POISON_BYTE, 2 * answer_bytes);
        status = st_select_on_cpu(context, &serial, &on_cpu);
        if (status == ST_OK) status = run_exactly(context, *plan, &on_gpu);
        if (status == ST_OK && memcmp(expected, found, answer_bytes) != 0) *wrong_on = kinds[i].name;
    }
    st_set_buffer_poisoning(was_poisoning);
    st_release(&context->resources.host, expected, bytes);
    return status;
}

st_status st_compile_plan(st_context *context, const st_plan *plan) {
    st_plan aliased = *plan;
    const st_rank_request *request = &plan->request;
    const uint64_t size = (uint64_t)st_dtype_size(request->dtype), outputs = (uint64_t)(request->rows * st_request_width(request));
    st_memory_buffers buffers = {.struct_size = sizeof buffers};
    aliased.request.row_stride = 0;
    st_status status = st_memory_create(context, plan->device, (uint64_t)request->cols * size, &buffers.input.memory);
    if (status == ST_OK && request->outputs & ST_OUT_VALUES)
        status = st_memory_create(context, plan->device, outputs * size, &buffers.values.memory);
    if (status == ST_OK && request->outputs & ST_OUT_INDICES)
        status = st_memory_create(context, plan->device, outputs * sizeof(int64_t), &buffers.indices.memory);
    if (status == ST_OK) status = st_execute_exactly_on(context, &aliased, &buffers, NULL, NULL);
    st_memory_destroy(buffers.input.memory);
    st_memory_destroy(buffers.values.memory);
    st_memory_destroy(buffers.indices.memory);
    return status == ST_E_NAN ? ST_OK : status; /* the input is whatever the memory held */
}
