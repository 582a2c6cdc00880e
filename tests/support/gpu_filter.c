/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_filter.c - each form compiles kernels of its own, which takes longer than to run them. So each gets all kinds of rows at once. */
#include "gpu_filter.h"
#include "kernel_names.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "gpu/check/probe_shapes.h"
#include "gpu_plan/kernel.h"
#include "gpu_plan/methods/filter_sizes.h"
#include "rank/request.h"
#include "rank/window.h"

/* Stores a number of up to 100 in magnitude. Integers get 50 steps for each unit, if they have that many. */
static void store_number(st_dtype dtype, double number, char *element) {
    const float single = (float)number;
    uint32_t word;
    memcpy(&word, &single, sizeof word);
    const size_t size = (size_t)st_dtype_size(dtype);
    uint64_t bits = (uint64_t)llround(number * (size > 1 ? 50 : 1));
    if (dtype == ST_F64) memcpy(&bits, &number, sizeof bits);
    if (dtype == ST_F32) bits = word;
    if (dtype == ST_BF16 || dtype == ST_F16) bits = word >> 16; /* as a half another number, but in the same order */
    memcpy(element, &bits, size);
}

static double noise(st_random *random) { return (double)st_random_below(random, 1 << 24) / (1 << 23) - 1; }

/*
 * A row of five levels: before the list, the sample's lower bound, the list, its upper bound, and after the list. So the number of
 * candidates is known, and is put at one of the limits of the proof that the list holds the window.
 */
static void fill_at_limit(st_random *random, const st_rank_request *given, int kind, char *row) {
    enum { BEFORE = 10, LOW = 30, LISTED = 50, HIGH = 70, AFTER = 90 };
    st_rank_request request;
    assert_int_equal(st_request_check(given, 1, &request), ST_OK);
    const st_gpu_filter_sizes sizes = st_gpu_filter_row_sizes(&request);
    const st_window window = st_window_of(&request, (size_t)request.cols);
    const int64_t cols = request.cols, hi = st_gpu_kept(&request), lo = hi - st_request_width(&request);
    const double draws = (double)sizes.draws, below = (double)lo / (double)cols, within = (double)hi / (double)cols;
    const int64_t low = sizes.is_two_sided ? (int64_t)(draws * below - 4 * sqrt(draws * below * (1 - below)) - 2) : -1;
    const int64_t high = (int64_t)(draws * within + 4 * sqrt(draws * within * (1 - within)) + 2);
    int64_t before = sizes.is_two_sided ? lo + (kind == ST_ROW_LATE_LIST) : 0, end = hi - (kind == ST_ROW_SHORT_LIST);
    if (kind == ST_ROW_OVERFULL_LIST) end = before + sizes.list_slots + 1;
    char *levels = calloc((size_t)cols, 1);
    assert_non_null(levels);
    for (int64_t draw = 0; draw < sizes.draws; draw++) {
        char level = draw < low ? BEFORE : LISTED;
        if (draw == low) level = LOW;
        if (draw >= high) level = draw == high ? HIGH : AFTER;
        levels[st_gpu_sampled_place(cols, sizes.draws, draw)] = level;
        before -= level == BEFORE;
        end -= level != AFTER;
    }
    const int is_falling = window.descending != ((int64_t)window.hi > cols - (int64_t)window.lo);
    for (int64_t col = cols - 1, count = 0; col >= 0; col--) {
        double number = levels[col];
        if (number == 0 && count < end) number = (count < before ? BEFORE : LISTED) + 4 * noise(random);
        if (number == 0) number = AFTER;
        count += levels[col] == 0;
        store_number(request.dtype, is_falling ? 100 - number : number, row + col * st_dtype_size(request.dtype));
    }
    free(levels);
}

/* The filter spreads ties over buckets by their index, up to that of a sample's bound. A run of them crowds some of these buckets. */
static void fill_with_run_of_ties(st_random *random, const st_rank_request *given, char *row) {
    enum { BEFORE = 10, TIED = 50, AFTER = 90, TIES_IN_WINDOW = 67, RUN = 300 };
    st_rank_request request;
    assert_int_equal(st_request_check(given, 1, &request), ST_OK);
    const st_window window = st_window_of(&request, (size_t)request.cols);
    const int64_t cols = request.cols, before = st_gpu_kept(&request) - TIES_IN_WINDOW;
    const int is_reversed = (int64_t)window.hi > cols - (int64_t)window.lo;
    for (int64_t i = 0; i < cols; i++) {
        double number = i < RUN || i % 24 == 0 ? TIED : AFTER + 4 * noise(random);
        if (i >= cols - before) number = BEFORE + 4 * noise(random);
        store_number(request.dtype, window.descending != is_reversed ? 100 - number : number,
                     row + (is_reversed ? cols - 1 - i : i) * st_dtype_size(request.dtype));
    }
}

void st_fill_row(st_random *random, const st_rank_request *request, int kind, void *row) {
    const size_t size = (size_t)st_dtype_size(request->dtype);
    st_random_fill(random, request->dtype, kind < ST_DATA_COUNT ? (st_data)kind : ST_DATA_NORMAL, row, (size_t)request->cols);
    if (kind == ST_ROW_MISLEADING) {
        st_rank_request resolved;
        assert_int_equal(st_request_check(request, 1, &resolved), ST_OK);
        st_gpu_mislead_filter(&resolved, row);
    }
    if (kind == ST_ROW_RUN_OF_TIES) {
        fill_with_run_of_ties(random, request, row);
        return;
    }
    if (kind >= ST_ROW_SHORT_LIST) {
        fill_at_limit(random, request, kind, row);
        return;
    }
    double walk = 0;
    for (int64_t col = 0; col < request->cols && kind > ST_ROW_MISLEADING; col++) {
        double number = 64 + noise(random) / 64;
        if (kind == ST_ROW_SMOOTH) number = walk += noise(random) / 8;
        if (kind == ST_ROW_ZIPF) number = noise(random) - 1.1 * log((double)col + 1);
        if (kind == ST_ROW_OUTLIERS) number = col % 701 < 2 ? 100 - 200 * (double)(col % 701) : 1 + noise(random) / 4096;
        if (kind == ST_ROW_FORCED) number = 3 * noise(random) + noise(random);
        if (kind == ST_ROW_PERIODIC) number = noise(random) + (col % 256 < 32 ? 8 : 0);
        if (kind == ST_ROW_SPARSE) number = st_random_chance(random, 1, 128) ? 4 * noise(random) : 0;
        if (kind == ST_ROW_COARSE) number = col < 2 ? 100 - 200 * (double)col : round(15 * noise(random));
        if (kind == ST_ROW_GRID) number = 80 + round(15 * noise(random));
        store_number(request->dtype, number, (char *)row + (size_t)col * size);
        if (kind == ST_ROW_FORCED && col % 1009 < 4)
            st_random_fill(random, request->dtype, col % 1009 ? ST_DATA_INFINITIES : ST_DATA_ALL_NAN, (char *)row + (size_t)col * size, 1);
    }
}

static void fill_rows(const st_rank_request *request, void *input) {
    const size_t size = (size_t)st_dtype_size(request->dtype);
    char *row = malloc((size_t)request->cols * size);
    st_random random;
    assert_non_null(row);
    st_random_seed(&random, (uint64_t)request->cols);
    for (int64_t i = 0; i < request->rows; i++) {
        st_fill_row(&random, request, (int)((ST_ROW_MISLEADING + i) % ST_ROW_KINDS), row);
        for (int64_t col = 0; col < request->cols; col++)
            memcpy((char *)input + (size_t)(i * request->row_stride + col * request->col_stride) * size, row + (size_t)col * size, size);
    }
    free(row);
}

/* What a form has beside its shape. */
enum { DOWN = 1, UNSORTED = 2, TWO_PASSES = 4, LENGTHS = 8, STRIDED = 16, SMALL_BINDING = 32, LONG_PIECES = 64 };

enum {
    SAMPLED = ST_GPU_FILTER_SAMPLED,
    TWO_SIDED = SAMPLED | ST_GPU_FILTER_TWO_SIDED,
    SPILLS = ST_GPU_FILTER_SORTED_SPILLS,
    LISTS = ST_GPU_FILTER_READS_LISTS,
    MARKED = ST_GPU_FILTER_MARKED,
    HELD = 1 << 30 /* the kernel is held_row.wgsl or held_ranks.wgsl */
};

static const struct form {
    st_dtype dtype;
    int32_t threads;
    int64_t cols, lo, hi;
    int32_t nan_rule, features;
    uint32_t dispatches, options; /* that it is about; the options are those of the last selection */
} forms[ST_FILTER_FORMS] = {
    {ST_F32, 128, 9001, 0, 100, ST_NAN_GREATEST, DOWN, 1, SAMPLED},
    {ST_F32, 128, 9001, 0, 100, ST_NAN_LAST, LENGTHS, 1, SAMPLED},
    {ST_F32, 128, 9001, 8901, 9001, ST_NAN_LEAST, DOWN | LENGTHS, 1, SAMPLED}, /* from the far end */
    {ST_F32, 128, 9001, 8898, 8998, ST_NAN_LEAST, 0, 1, SAMPLED},
    {ST_F32, 64, 1000, 498, 503, ST_NAN_GREATEST, LENGTHS, 1, 0},
    {ST_F32, 32, 47, 21, 26, ST_NAN_LAST, 0, 1, 0},
    {ST_F32, 256, 14001, 0, 2048, ST_NAN_GREATEST, DOWN | UNSORTED, 1, SAMPLED | SPILLS | MARKED},
    {ST_F32, 64, 16411, 8100, 8300, ST_NAN_GREATEST, TWO_PASSES | LENGTHS, 2, TWO_SIDED | LISTS},
    {ST_F32, 64, 16411, 8200, 8400, ST_NAN_LEAST, TWO_PASSES | DOWN, 2, TWO_SIDED | LISTS},
    {ST_F32, 64, 9001, 0, 3, ST_NAN_GREATEST, DOWN | TWO_PASSES, 2, SAMPLED | LISTS},
    {ST_F32, 8, 6007, 0, 300, ST_NAN_GREATEST, DOWN, 1, SAMPLED},
    {ST_I32, 24, 8191, 4000, 4001, ST_NAN_GREATEST, UNSORTED, 1, TWO_SIDED | MARKED},
    {ST_BF16, 64, 9001, 0, 50, ST_NAN_GREATEST, DOWN | TWO_PASSES | UNSORTED | LENGTHS, 2, SAMPLED | LISTS},
    {ST_F16, 64, 12007, 5000, 5100, ST_NAN_LAST, DOWN, 1, TWO_SIDED},
    {ST_U16, 16, 5003, 0, 20, ST_NAN_GREATEST, STRIDED, 1, SAMPLED},
    {ST_I8, 64, 12007, 7000, 7300, ST_NAN_GREATEST, LENGTHS, 1, TWO_SIDED},
    {ST_U8, 96, 9001, 0, 700, ST_NAN_GREATEST, DOWN | TWO_PASSES, 2, SAMPLED | LISTS},
    {ST_F64, 128, 9001, 0, 1100, ST_NAN_LAST, DOWN, 1, SAMPLED | SPILLS},
    {ST_I64, 64, 17011, 5900, 6100, ST_NAN_GREATEST, UNSORTED | TWO_PASSES, 2, TWO_SIDED | LISTS},
    {ST_F64, 64, 700, 100, 600, ST_NAN_LEAST, UNSORTED, 1, MARKED},
    {ST_F32, 64, 9001, 8950, 8990, ST_NAN_GREATEST, TWO_PASSES | LONG_PIECES | LENGTHS, 2, 0},
    {ST_F32, 64, 250007, 0, 600, ST_NAN_GREATEST, DOWN | SMALL_BINDING, 5, SAMPLED},
    {ST_F32, 256, 32769, 0, 2000, ST_NAN_LAST, UNSORTED, 1, SAMPLED | SPILLS}, /* one column too many for marks */
    {ST_F16, 256, 16384, 9000, 9600, ST_NAN_GREATEST, UNSORTED | TWO_PASSES | LENGTHS, 2, TWO_SIDED | LISTS | MARKED},
    {ST_I32, 64, 8192, 7591, 8181, ST_NAN_GREATEST, UNSORTED | TWO_PASSES | LONG_PIECES, 2, MARKED},
    {ST_F32, 128, 4096, 0, 2048, ST_NAN_GREATEST, DOWN | UNSORTED, 1, HELD},
    {ST_F32, 256, 8191, 0, 300, ST_NAN_LAST, UNSORTED | LENGTHS, 1, HELD},
    {ST_BF16, 64, 2001, 0, 1500, ST_NAN_LEAST, DOWN | UNSORTED | LENGTHS, 1, HELD}, /* more winners than are staged at a time */
    {ST_I32, 96, 1536, 0, 1535, ST_NAN_GREATEST, UNSORTED | STRIDED, 1, HELD},
    {ST_U8, 32, 255, 0, 1, ST_NAN_GREATEST, DOWN | UNSORTED | LENGTHS, 1, HELD},
    {ST_F32, 32, 1025, 0, 100, ST_NAN_GREATEST, DOWN | UNSORTED, 1, MARKED}, /* one column too many to hold */
    {ST_F32, 32, 1024, 511, 513, ST_NAN_GREATEST, 0, 1, HELD},
    {ST_F32, 128, 3001, 1499, 1503, ST_NAN_LEAST, DOWN | LENGTHS, 1, HELD},
    {ST_F16, 64, 999, 996, 999, ST_NAN_LAST, DOWN | STRIDED, 1, HELD},
    {ST_I8, 96, 700, 0, 2, ST_NAN_GREATEST, LENGTHS, 1, HELD},
    {ST_F32, 192, 20011, 0, 100, ST_NAN_GREATEST, DOWN, 1, SAMPLED}, /* no power of two, and more than half the least number of bins */
    {ST_F32, 160, 20011, 9990, 10020, ST_NAN_LAST, 0, 1, TWO_SIDED},
};

st_gpu_case st_filter_form(int number) {
    static st_choice choice;
    static st_gpu_limits limits;
    static int64_t lengths[ST_ROW_KINDS];
    const struct form *form = &forms[number];
    const int32_t features = form->features;
    st_gpu_case made = st_gpu_case_of(features & SMALL_BINDING ? 1 : ST_ROW_KINDS, form->cols, form->lo, form->hi);
    choice = (st_choice){.mk = ST_MK_SHARED, .mkd = ST_MKD_FILTER, .use_2ce = (features & TWO_PASSES) != 0, .wg = form->threads};
    choice.tile = form->threads * (number % 2 ? 16 : 4);
    choice.ctile = form->threads * (number % 3 ? 8 : 2);
    choice.ch = features & LONG_PIECES ? 5000 : 0;
    limits = st_minimum_gpu;
    limits.lanes = form->threads % 32 != 0 ? 8 : 0;
    limits.units = number % 4 == 1 ? 1 : limits.units;
    if (features & SMALL_BINDING) limits.binding_bytes = 512 << 10;
    const int64_t cols = form->cols;
    const int64_t some[] = {cols,      cols - 1, cols / 3, cols + 1, 0,  cols / 30, 1,
                            INT32_MAX, cols - 1, cols / 3, cols,     -1, cols / 30, INT32_MIN};
    for (size_t i = 0; i < ST_ROW_KINDS; i++) lengths[i] = some[i % (sizeof some / sizeof some[0])];
    made.request.dtype = form->dtype;
    made.request.descending = (features & DOWN) != 0;
    made.request.nan_rule = form->nan_rule;
    made.request.order = features & UNSORTED ? ST_UNSORTED : ST_SORTED;
    made.request.index_dtype = number % 2 ? ST_I32 : ST_I64;
    made.request.col_stride = features & STRIDED ? 3 : 1;
    made.request.row_stride = form->cols * made.request.col_stride;
    made.choice = &choice;
    made.limits = &limits;
    made.lengths = features & LENGTHS ? lengths : NULL;
    made.input_base = (uint64_t)number % 4;
    made.fill = fill_rows;
    return made;
}

void st_check_filter_form(st_context *context, const char *device, int number) {
    const st_gpu_case gpu_case = st_filter_form(number);
    const st_gpu_program *ran = st_gpu_case_check(context, device, &gpu_case);
    const uint32_t filters = st_gpu_dispatches_of(ran, "filter");
    const st_gpu_variant *last = &ran->steps[filters > 0 ? filters - 1 : 0].variant;
    const uint32_t options = st_is_kernel(last, "held_row held_ranks") ? HELD : last->options & (TWO_SIDED | SPILLS | LISTS | MARKED);
    if (ran->count != forms[number].dispatches || options != forms[number].options || last->workgroup != (uint32_t)forms[number].threads)
        fail_msg("form %d has %u dispatches, options %u and %u threads", number, ran->count, options, last->workgroup);
}
