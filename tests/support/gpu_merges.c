/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_merges.c - rows are cut into parts, whose selections are laid out as an all-gather would, with rubbish in the gaps. */
#include "gpu_merges.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "random_elements.h"

enum { MOST_PARTS = 8, MOST_ROWS = 4, MOST_COLS = 700, MOST_K = 300, BYTES = 8 * (MOST_PARTS * (MOST_ROWS * (MOST_K + 3) + 3) + 3) };
enum { PART_VALUES, PART_INDICES, VALUES, INDICES, PLACES };

static unsigned char input[MOST_ROWS * MOST_COLS * 8], sent[PLACES][BYTES];

#define FINE(call) ((call) == ST_OK ? (void)0 : (void)fail_at(__LINE__))
static void fail_at(int line) { fail_msg("line %d: %s", line, st_last_message()); }

/* The first k of so many columns, and filler where there are fewer. */
static void select_on_cpu(st_context *context, const st_gpu_merge_request *merge, st_rank_request request, int64_t first, int64_t cols,
                          void *values, void *indices, int64_t stride) {
    const int64_t lengths[MOST_ROWS] = {cols, cols, cols, cols};
    st_plan plan;
    request.cols = cols > request.k ? cols : request.k;
    request.row_stride = MOST_COLS + MOST_K;
    request.nan_rule = merge->nan_rule;
    static unsigned char rows[MOST_ROWS * (MOST_COLS + MOST_K) * 8];
    const int64_t size = st_dtype_size(merge->dtype);
    for (int64_t row = 0; row < merge->rows; row++)
        memcpy(rows + row * request.row_stride * size, input + (row * MOST_COLS + first) * size, (size_t)(cols * size));
    const st_rank_buffers buffers = {.struct_size = sizeof buffers,
                                     .input = rows,
                                     .lengths = lengths,
                                     .values = values,
                                     .values_stride = stride,
                                     .indices = indices,
                                     .indices_stride = stride};
    FINE(st_plan_request(context, &request, "cpu", NULL, &plan));
    FINE(st_execute_rank(context, &plan, &buffers));
}

static void check_one(st_context *context, const char *device, void (*wait)(void), st_memory *const *memories, int number) {
    static const int32_t part_counts[] = {1, 2, 3, 8}, rules[] = {ST_NAN_GREATEST, ST_NAN_LEAST, ST_NAN_LAST};
    st_random random;
    st_random_seed(&random, (uint64_t)number);
    int64_t widths[MOST_PARTS] = {0}, firsts[MOST_PARTS + 1] = {0}, far_firsts[MOST_PARTS], widest = 1;
    st_gpu_merge_request merge = {.struct_size = sizeof merge, .parts = part_counts[number % 4], .widths = widths};
    merge.kind = st_random_chance(&random, 1, 2) ? ST_TOPK : ST_BOTTOMK;
    merge.dtype = (st_dtype)st_random_between(&random, 1, ST_U64);
    merge.index_dtype = st_random_chance(&random, 1, 2) ? ST_I32 : ST_I64;
    merge.nan_rule = rules[st_random_below(&random, 3)];
    merge.rows = st_random_between(&random, 1, MOST_ROWS);
    const int is_sorted = st_random_chance(&random, 4, 5), is_filled = st_random_chance(&random, 1, 3);
    merge.k = st_random_between(&random, 1, is_sorted && number % 5 == 0 ? MOST_K : 20);
    const int64_t size = st_dtype_size(merge.dtype), index_size = st_dtype_size(merge.index_dtype);
    const int64_t ahead = st_random_between(&random, 0, 3), far = st_random_chance(&random, 1, 4) ? (INT64_C(1) << 32) - 30 : 0;
    for (int32_t i = 0; i < merge.parts; i++) {
        const int64_t cols = st_random_chance(&random, 1, 5) ? 0 : st_random_between(&random, 1, MOST_COLS / merge.parts);
        firsts[i + 1] = firsts[i] + cols;
        far_firsts[i] = far + firsts[i];
        widths[i] = is_filled || merge.k < cols ? merge.k : cols;
        if (widths[i] > widest) widest = widths[i];
    }
    merge.first_columns = far_firsts;
    merge.row_stride = st_random_chance(&random, 1, 2) ? 0 : widest + st_random_between(&random, 0, 3);
    const int64_t block = merge.rows * (merge.row_stride != 0 ? merge.row_stride : widest);
    merge.indices_block = st_random_chance(&random, 1, 2) ? 0 : block + 3;
    st_random_fill(&random, merge.dtype, (st_data)st_random_below(&random, ST_DATA_COUNT), input, MOST_ROWS * MOST_COLS);
    memset(sent, 0x55, sizeof sent);
    st_rank_request request;
    st_rank_request_init(&request, merge.kind, merge.rows, 0, 0);
    request.dtype = merge.dtype;
    request.index_dtype = merge.index_dtype;
    request.order = is_sorted ? ST_SORTED : ST_UNSORTED;
    for (int32_t i = 0; i < merge.parts; i++) {
        request.k = widths[i];
        select_on_cpu(context, &merge, request, firsts[i], firsts[i + 1] - firsts[i], sent[PART_VALUES] + (ahead + i * block) * size,
                      sent[PART_INDICES] + (ahead + i * (block + (merge.indices_block != 0) * 3)) * index_size, merge.row_stride);
    }
    for (int i = 0; i < PLACES; i++) FINE(st_memory_upload(memories[i], 0, sent[i], BYTES));
    const st_gpu_merge_buffers buffers = {sizeof buffers,
                                          {memories[PART_VALUES], (uint64_t)(ahead * size)},
                                          {memories[PART_INDICES], (uint64_t)(ahead * index_size)},
                                          {memories[VALUES], (uint64_t)(ahead * size)},
                                          {memories[INDICES], (uint64_t)(ahead * 8)}};
    st_gpu_merge *prepared;
    FINE(st_gpu_prepare_merge(context, device, &merge, &prepared));
    FINE(st_gpu_run_merge(prepared, &buffers, NULL));
    st_gpu_merge_destroy(prepared);
    if (wait != NULL) wait();

    static int64_t indices[MOST_ROWS * MOST_K];
    request.k = merge.k, request.index_dtype = ST_I64, request.order = ST_SORTED;
    select_on_cpu(context, &merge, request, 0, firsts[merge.parts], sent[VALUES] + ahead * size, indices, 0);
    for (int64_t i = 0; i < merge.rows * merge.k; i++) indices[i] += indices[i] < 0 ? 0 : far;
    memcpy(sent[INDICES] + ahead * 8, indices, (size_t)(merge.rows * merge.k) * 8);
    for (int i = VALUES; i < PLACES; i++) {
        FINE(st_memory_download(memories[i], 0, sent[PART_VALUES], BYTES));
        if (memcmp(sent[PART_VALUES], sent[i], BYTES) != 0) fail_msg("case %d: %s differ", number, i == VALUES ? "values" : "indices");
    }
}

void st_check_merges(st_context *context, const char *device, void (*wait)(void)) {
    const char *wanted = getenv("ST_TEST_MERGES");
    const long cases = wanted == NULL ? 50 : strtol(wanted, NULL, 10);
    st_memory *memories[PLACES];
    for (int i = 0; i < PLACES; i++) FINE(st_memory_create(context, device, BYTES, &memories[i]));
    for (int number = 0; number < cases; number++) check_one(context, device, wait, memories, number);
    for (int i = 0; i < PLACES; i++) st_memory_destroy(memories[i]);
}
