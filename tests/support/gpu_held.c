/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_held.c - each shape has one kernel. What its parameters decide is drawn: the order, the NaN rule, lengths, strides and data. */
#include "gpu_held.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "gpu_filter.h"

enum { ROWS = 21, DRAWS = 12 };

static const struct shape {
    const char *kernel;
    st_dtype dtype;
    int32_t kind, order, threads, passes;
    int64_t cols, min_k, max_k;
} shapes[] = {
    {"team_row", ST_F32, ST_TOPK, ST_SORTED, 64, 1, 256, 5, 8},      {"team_row", ST_I32, ST_TOPK, ST_SORTED, 32, 1, 45, 3, 4},
    {"team_row", ST_BF16, ST_TOPK, ST_SORTED, 64, 1, 128, 5, 8},     {"team_row", ST_I8, ST_TOPK, ST_SORTED, 96, 1, 17, 17, 17},
    {"team_row", ST_F32, ST_TOPK, ST_SORTED, 64, 1, 300, 17, 32},    {"team_row", ST_F32, ST_TOPK, ST_SORTED, 32, 1, 32, 1, 1},
    {"reduction", ST_F16, ST_TOPK, ST_SORTED, 64, 1, 2100, 1, 1},    {"reduction", ST_U32, ST_TOPK, ST_SORTED, 32, 2, 2500, 1, 1},
    {"reduction", ST_F64, ST_TOPK, ST_SORTED, 64, 2, 1100, 1, 1},    {"held_row", ST_F32, ST_TOPK, ST_UNSORTED, 64, 1, 2048, 2, 2047},
    {"held_row", ST_F16, ST_TOPK, ST_UNSORTED, 192, 1, 1300, 2, 99}, {"held_ranks", ST_F32, ST_MIDK, ST_SORTED, 64, 1, 1024, 1, 4},
    {"held_ranks", ST_BF16, ST_MIDK, ST_SORTED, 32, 1, 700, 1, 4},   {"held_ranks", ST_U8, ST_MIDK, ST_SORTED, 192, 1, 600, 1, 4},
};

static st_random generator;

/* Elements that differ only in their low bits, among a few that may be anything, so that the first ranks span a wide range. */
static void fill_with_near_ties(size_t size, int64_t cols, char *row) {
    const uint64_t base = st_random_next(&generator), spread = (uint64_t)1 << st_random_below(&generator, 10);
    for (int64_t col = 0; col < cols; col++) {
        const bool is_outlier = st_random_below(&generator, (uint64_t)cols) < 3;
        const uint64_t bits = is_outlier ? st_random_next(&generator) : base + st_random_below(&generator, spread);
        memcpy(row + (size_t)col * size, &bits, size);
    }
}

/*
 * Words of 32 bits. Columns 1 to k - 1 win, and column k follows at nearly a power of two, which is the greatest distance that team_row
 * can hold. All others are beyond it.
 */
static void fill_with_a_distant_last(const st_rank_request *request, uint32_t *row) {
    enum { GREATEST = 0x7f000000 }; /* is finite as a float */
    const uint32_t distance = (1U << st_random_between(&generator, 27, 30)) - 2;
    for (int64_t col = 0; col < request->cols; col++) {
        uint32_t bits = (uint32_t)st_random_between(&generator, distance + 1024, GREATEST - 1);
        if (col >= 1 && col <= request->k) bits = col < request->k ? 1 : 1 + distance;
        row[col] = request->kind == ST_TOPK ? GREATEST - bits : bits;
    }
}

static void fill_rows(const st_rank_request *request, void *input) {
    static uint64_t row[4096];
    const size_t size = (size_t)st_dtype_size(request->dtype);
    for (int64_t i = 0; i < request->rows; i++) {
        const int kind = (int)st_random_below(&generator, ST_ROW_RUN_OF_TIES);
        uint32_t words[4096];
        if (size == sizeof words[0] && i % 10 == 1) {
            fill_with_a_distant_last(request, words);
            memcpy(row, words, (size_t)request->cols * size);
        } else if (kind == ST_ROW_MISLEADING || i % 3 == 0) {
            fill_with_near_ties(size, request->cols, (char *)row);
        } else {
            st_fill_row(&generator, request, kind, row);
        }
        for (int64_t col = 0; col < request->cols; col++)
            memcpy((char *)input + (size_t)(i * request->row_stride + col * request->col_stride) * size, (char *)row + (size_t)col * size,
                   size);
    }
}

static void draw_request(const struct shape *shape, st_rank_request *request) {
    const bool is_descending = st_random_chance(&generator, 1, 2), is_short = strcmp(shape->kernel, "team_row") == 0;
    st_rank_request_init(request, shape->kind, ROWS, shape->cols, st_random_between(&generator, shape->min_k, shape->max_k));
    if (shape->kind == ST_TOPK && !is_descending) request->kind = ST_BOTTOMK;
    request->dtype = shape->dtype;
    request->order = is_short && st_random_chance(&generator, 1, 3) ? ST_UNSORTED : shape->order;
    request->nan_rule = (int32_t)st_random_below(&generator, ST_NAN_ERROR);
    request->index_dtype = st_random_chance(&generator, 1, 2) ? ST_I32 : ST_I64;
    request->outputs = (int32_t)st_random_between(&generator, ST_OUT_VALUES, ST_OUT_VALUES | ST_OUT_INDICES);
    request->col_stride = st_random_chance(&generator, 1, 4) ? 2 : 1;
    request->row_stride = shape->cols * request->col_stride + st_random_between(&generator, 0, 1);
}

void st_check_held_kernels(st_context *context, const char *device, uint32_t lanes) {
    st_gpu_limits limits = lanes > 0 ? st_cuda_gpu : st_minimum_gpu;
    limits.lanes = lanes;
    limits.units = 1; /* so that teams are small */
    limits.architecture = 90;
    st_random_seed(&generator, 1 + lanes);
    for (const struct shape *shape = shapes; shape < shapes + sizeof shapes / sizeof shapes[0]; shape++)
        for (int draw = 0; draw < DRAWS; draw++) {
            const st_choice choice = {.mk = ST_MK_SHARED, .use_2ce = shape->passes == 2, .wg = shape->threads};
            int64_t lengths[ROWS];
            for (int row = 0; row < ROWS; row++)
                lengths[row] = st_random_between(&generator, -1, row % 2 ? shape->cols + 1 : 2 * shape->min_k);
            st_gpu_case gpu_case = {
                .limits = &limits, .choice = &choice, .fill = fill_rows, .translated = lanes == 0, .has_idle_groups = 1};
            gpu_case.lengths = draw % 3 == 2 ? lengths : nullptr;
            gpu_case.input_base = (uint64_t)draw % 4;
            draw_request(shape, &gpu_case.request);
            const st_gpu_program *ran = st_gpu_case_check(context, device, &gpu_case);
            if (st_gpu_dispatches_of(ran, shape->kernel) != (uint32_t)shape->passes)
                fail_msg("shape %d ran %u dispatches of %s", (int)(shape - shapes), ran->count, ran->steps[0].variant.kernel->name);
        }
}
