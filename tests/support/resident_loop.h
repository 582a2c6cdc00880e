/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* resident_loop.h - a program that repeats one selection on a GPU's own memory, for tests of tuning. Include cmocka first. */
#ifndef ST_TEST_RESIDENT_LOOP_H
#define ST_TEST_RESIDENT_LOOP_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "deadline.h"
#include "online/learner_state.h"
#include "spiraltorch/spiraltorch.h"
#include "temporary_file.h"

typedef struct resident_loop {
    const char *device;
    int64_t rows, cols, k;
    int32_t order, has_lengths;
    const st_context_options *options;
    /* The rest is set by open_loop. */
    st_context *context;
    st_plan plan;
    st_memory_buffers buffers;
    float *input;
    int64_t *lengths, *expected, *found;
} resident_loop;

static char home[256];

static inline void require_ok(st_status status) {
    if (status != ST_OK) fail_msg("%s: %s", st_status_name(status), st_last_message());
}

/* Gives the test a configuration directory with these rules. */
static inline void enter_home(const char *rules, const char *self_rewrite) {
    char path[300];
    st_temporary_folder(home);
    snprintf(path, sizeof path, "%s/heur.kdsl", home);
    st_put_file(path, rules, strlen(rules));
    setenv("SPIRALTORCH_HOME", home, 1);
    setenv("ST_SELF_REWRITE", self_rewrite, 1);
    setenv("ST_KERNEL_CACHE", "0", 1);
    setenv("ST_SELF_CHECK", "0", 1);
}

static inline st_memory *memory_with(const resident_loop *loop, const void *data, int64_t bytes) {
    st_memory *memory;
    require_ok(st_memory_create(loop->context, loop->device, (uint64_t)bytes, &memory));
    if (data != NULL) require_ok(st_memory_upload(memory, 0, data, (uint64_t)bytes));
    return memory;
}

static inline void open_loop(resident_loop *loop) {
    const int64_t rows = loop->rows, elements = rows * loop->cols, outputs = rows * loop->k;
    st_rank_request request;
    uint32_t narrow[128];
    require_ok(st_context_create(loop->options, &loop->context));
    st_rank_request_init(&request, ST_TOPK, rows, loop->cols, loop->k);
    request.order = loop->order;
    require_ok(st_plan_request(loop->context, &request, loop->device, NULL, &loop->plan));
    loop->input = malloc((size_t)elements * sizeof *loop->input);
    loop->lengths = malloc((size_t)(rows + 2 * outputs) * sizeof *loop->lengths);
    loop->expected = loop->lengths + rows;
    loop->found = loop->expected + outputs;
    require_ok(st_unit_normal(ST_F32, rows, loop->cols, loop->input));
    for (int64_t row = 0; row < rows; row++) narrow[row] = (uint32_t)(loop->lengths[row] = loop->cols / (row + 2));
    const st_rank_buffers on_host = {.struct_size = sizeof on_host,
                                     .input = loop->input,
                                     .lengths = loop->has_lengths ? loop->lengths : NULL,
                                     .indices = loop->expected};
    request.outputs = ST_OUT_INDICES;
    require_ok(st_rank(NULL, &request, &on_host));
    loop->buffers = (st_memory_buffers){.struct_size = sizeof loop->buffers,
                                        .input.memory = memory_with(loop, loop->input, elements * 4),
                                        .lengths.memory = loop->has_lengths ? memory_with(loop, narrow, rows * 4) : NULL,
                                        .values.memory = memory_with(loop, NULL, outputs * 4),
                                        .indices.memory = memory_with(loop, NULL, outputs * 8)};
}

static inline void close_loop(const resident_loop *loop) {
    st_memory_destroy(loop->buffers.input.memory);
    st_memory_destroy(loop->buffers.lengths.memory);
    st_memory_destroy(loop->buffers.values.memory);
    st_memory_destroy(loop->buffers.indices.memory);
    st_context_destroy(loop->context);
    free(loop->input);
    free(loop->lengths);
}

/* Compares the last call's indices with the CPU's, and overwrites them. */
static inline void check_answer(const resident_loop *loop) {
    const size_t bytes = (size_t)(loop->rows * loop->k) * sizeof *loop->found;
    require_ok(st_memory_download(loop->buffers.indices.memory, 0, loop->found, bytes));
    assert_memory_equal(loop->found, loop->expected, bytes);
    require_ok(st_memory_upload(loop->buffers.indices.memory, 0, memset(loop->found, 0x5a, bytes), bytes));
    (void)st_gpu_address(loop->buffers.indices.memory);
}

static inline void call_unprepared(const resident_loop *loop) {
    require_ok(st_execute_rank_on(loop->context, &loop->plan, &loop->buffers, NULL));
    check_answer(loop);
}

/* The plan that calls of an order run now. */
static inline st_plan current_plan(const resident_loop *loop, int32_t order, int has_lengths) {
    const st_plan_place place = {.struct_size = sizeof place, .device = loop->device, .has_lengths = has_lengths};
    st_rank_request request = loop->plan.request;
    st_plan plan;
    request.order = order;
    require_ok(st_plan_for(loop->context, &request, &place, &plan));
    return plan;
}

static inline int has_switched(const resident_loop *loop) {
    return strcmp(current_plan(loop, loop->order, loop->has_lengths).kernel, loop->plan.kernel) != 0;
}

#endif
