/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* selection_cases.c - compares each family of selection kernels with qsort, bit for bit, and times the planner's choices. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "check/cases.h"
#include "spiraltorch/band.h"
#include "spiraltorch/measure.h"
#include "spiraltorch/order_statistics.h"
#include "spiraltorch/plan.h"
#include "spiraltorch/quantile.h"
#include "support/clock.h"

/* ---- elements, as the low bits of a uint64_t ---- */

typedef struct format {
    size_t size;
    uint64_t sign, infinity; /* infinity is 0 for integers */
    int is_unsigned;
} format;

static format format_of(st_dtype dtype) {
    const size_t size = (size_t)st_dtype_size(dtype);
    format result = {size, (uint64_t)1 << (8 * size - 1), 0, dtype == ST_U8};
    if (dtype == ST_F32) result.infinity = 0x7f800000;
    if (dtype == ST_F64) result.infinity = 0x7ff0000000000000;
    if (dtype == ST_BF16) result.infinity = 0x7f80;
    return result;
}

static uint64_t element_at(const format *f, const void *elements, int64_t position) {
    uint64_t bits = 0;
    memcpy(&bits, (const char *)elements + (size_t)position * f->size, f->size);
    return bits;
}

/* Orders like the elements: -0 equals +0, and NaN is greatest. */
static uint64_t key_of(const format *f, uint64_t bits) {
    const uint64_t magnitude = bits & (f->sign - 1);
    if (f->infinity == 0) return f->is_unsigned ? bits : bits ^ f->sign;
    if (magnitude > f->infinity) return UINT64_MAX;
    return bits & f->sign ? f->sign - magnitude : f->sign + magnitude;
}

/* Rows take turns: any finite bits, a few values with many ties, rising subnormals, and any bits with special values among them. */
static uint64_t make_element(const format *f, int64_t row, int64_t col, uint64_t *state) {
    const uint64_t high = st_check_random(state), bits = high << 32 | st_check_random(state);
    const uint64_t specials[] = {0, f->sign, 1, f->sign | 1, f->infinity, f->sign | f->infinity, f->infinity | 1, UINT64_MAX};
    switch (row % 4) {
        case 0: return f->infinity != 0 && (bits & f->infinity) == f->infinity ? bits ^ f->sign >> 1 : bits;
        case 1: return (bits & (f->sign | 3)) | f->sign >> 2;
        case 2: return (uint64_t)col;
        default: return high % 512 < 8 ? specials[high % 8] : bits;
    }
}

/* ---- the reference ---- */

typedef struct entry {
    uint64_t key;
    int64_t index;
} entry;

static int by_index(const void *a, const void *b) {
    const int64_t left = ((const entry *)a)->index, right = ((const entry *)b)->index;
    return (left > right) - (left < right);
}

static int by_key(const void *a, const void *b) {
    const uint64_t left = ((const entry *)a)->key, right = ((const entry *)b)->key;
    return left == right ? by_index(a, b) : (left > right) - (left < right);
}

/* The input and the outputs of a case. */
typedef struct arrays {
    format format;
    int64_t rows, cols;
    char *input, *values;
    int64_t *indices;
    entry *sorted; /* one row */
} arrays;

static void close_arrays(const arrays *a) {
    free(a->input);
    free(a->values);
    free(a->indices);
    free(a->sorted);
}

/* Returns 0 after concluding that the host is out of memory. Close the arrays in any case. */
static int open_arrays(st_dtype dtype, int64_t rows, int64_t cols, int64_t width, st_check_result *result, arrays *a) {
    *a = (arrays){.format = format_of(dtype), .rows = rows, .cols = cols};
    a->input = malloc((size_t)(rows * cols) * a->format.size);
    a->values = calloc((size_t)(rows * width), a->format.size);
    a->indices = calloc((size_t)(rows * width), sizeof *a->indices);
    a->sorted = malloc((size_t)cols * sizeof *a->sorted);
    snprintf(result->shape, sizeof result->shape, "%lld x %lld", (long long)rows, (long long)cols);
    if (a->input != NULL && a->values != NULL && a->indices != NULL && a->sorted != NULL) return 1;
    st_check_no_memory(result);
    return 0;
}

static void fill_input(const arrays *a, uint64_t state) {
    for (int64_t i = 0; i < a->rows * a->cols; i++) {
        const uint64_t bits = make_element(&a->format, i / a->cols, i % a->cols, &state);
        memcpy(a->input + (size_t)i * a->format.size, &bits, a->format.size);
    }
}

static uint64_t input_at(const arrays *a, int64_t row, int64_t col) { return element_at(&a->format, a->input, row * a->cols + col); }

static void sort_row(const arrays *a, int64_t row, int is_descending) {
    for (int64_t col = 0; col < a->cols; col++) {
        const uint64_t key = key_of(&a->format, input_at(a, row, col));
        a->sorted[col] = (entry){is_descending ? ~key : key, col};
    }
    qsort(a->sorted, (size_t)a->cols, sizeof *a->sorted, by_key);
}

/* Whether the outputs have the row's element `index` at a position. If not, concludes that they are wrong. */
static int has_element(const arrays *a, int64_t position, int64_t row, int64_t index, st_check_result *result) {
    const uint64_t found = element_at(&a->format, a->values, position), expected = input_at(a, row, index);
    if (a->indices[position] == index && found == expected) return 1;
    st_check_conclude(result, ST_CHECK_WRONG, "output %lld (row %lld) is index %lld with bits 0x%llx, expected index %lld with 0x%llx",
                      (long long)position, (long long)row, (long long)a->indices[position], (unsigned long long)found, (long long)index,
                      (unsigned long long)expected);
    return 0;
}

static void compare_rows(const arrays *a, const st_rank_request *request, st_check_result *result) {
    const int64_t k = request->k;
    entry *window = a->sorted + (request->kind == ST_MIDK ? (a->cols - k) / 2 : 0);
    for (int64_t row = 0; row < a->rows; row++) {
        sort_row(a, row, request->kind == ST_TOPK);
        if (request->order == ST_UNSORTED) qsort(window, (size_t)k, sizeof *window, by_index);
        for (int64_t i = 0; i < k; i++)
            if (!has_element(a, row * k + i, row, window[i].index, result)) return;
    }
}

/* ---- kernel families ---- */

static st_status check_selection(const st_check_target *target, const st_check_case *self, st_check_result *result) {
    const int32_t position = (int32_t)(intptr_t)self->parameters;
    st_kernel_case found = {.struct_size = sizeof found};
    const st_rank_request *request = &found.request;
    const st_choice *choice = &found.choice;
    st_plan plan;
    arrays a;
    st_status status = st_kernel_case_at(position, &found, self->dtype, NULL);
    if (status == ST_OK) status = st_plan_with_choice(target->context, request, target->device, choice, &plan);
    if (status != ST_OK) return status;
    if (plan.choice.mk != choice->mk || (choice->mkd != ST_MKD_AUTO && plan.choice.mkd != choice->mkd) ||
        plan.choice.use_2ce != choice->use_2ce)
        return st_check_conclude(result, ST_CHECK_SKIPPED, "the device would run %s instead", strrchr(plan.kernel, '/') + 1);
    snprintf(result->kernel, sizeof result->kernel, "%s", plan.kernel);
    if (open_arrays(self->dtype, request->rows, request->cols, request->k, result, &a)) {
        const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = a.input, .values = a.values, .indices = a.indices};
        fill_input(&a, st_check_seed(self));
        status = st_kernel_case_at(position, &found, self->dtype, a.input);
        if (status == ST_OK) status = st_execute_rank(target->context, &plan, &buffers);
        if (status == ST_OK) compare_rows(&a, request, result);
    }
    close_arrays(&a);
    return status;
}

/* ---- several ranks at once, and bands ---- */

static void compare_ranks(const arrays *a, const int64_t *ranks, int64_t count, st_check_result *result) {
    for (int64_t i = 0; i < a->rows * count && result->verdict == ST_CHECK_PASSED; i++) {
        if (i % count == 0) sort_row(a, i / count, 0);
        const uint64_t found = element_at(&a->format, a->values, i), expected = input_at(a, i / count, a->sorted[ranks[i % count]].index);
        if (key_of(&a->format, found) != key_of(&a->format, expected))
            st_check_conclude(result, ST_CHECK_WRONG, "rank %lld of row %lld has bits 0x%llx, expected 0x%llx", (long long)ranks[i % count],
                              (long long)(i / count), (unsigned long long)found, (unsigned long long)expected);
    }
}

static st_status check_quantiles(const st_check_target *target, const st_check_case *self, st_check_result *result) {
    enum { ROWS = 2, COLS = 60013, COUNT = 4 };
    static const int64_t ranks[COUNT] = {COLS / 10, COLS / 4, COLS / 2, COLS - COLS / 20};
    static const char rules[] = "mk: 3; u2: 1"; /* on a GPU, the ranks then share the passes */
    st_order_statistics_request request;
    arrays a;
    st_order_statistics_request_init(&request, ROWS, COLS, COUNT);
    request.dtype = self->dtype;
    request.device = target->device;
    st_status status = st_context_set_rules(target->context, "check", rules, sizeof rules - 1);
    if (status != ST_OK) return status;
    if (open_arrays(self->dtype, ROWS, COLS, COUNT, result, &a)) {
        fill_input(&a, st_check_seed(self));
        status = st_order_statistics(target->context, &request, a.input, ranks, a.values);
        if (status == ST_OK) compare_ranks(&a, ranks, COUNT, result);
    }
    close_arrays(&a);
    return status;
}

static void compare_band(const arrays *a, const int64_t *counts, uint64_t lower, uint64_t upper, st_check_result *result) {
    int64_t position = 0;
    for (int64_t row = 0; row < a->rows && result->verdict == ST_CHECK_PASSED; row++) {
        const int64_t first = position;
        for (int64_t col = 0; col < a->cols; col++) {
            const uint64_t key = key_of(&a->format, input_at(a, row, col));
            if (key >= key_of(&a->format, lower) && key <= key_of(&a->format, upper) && !has_element(a, position++, row, col, result))
                return;
        }
        if (counts[row] != position - first)
            st_check_conclude(result, ST_CHECK_WRONG, "row %lld has %lld elements, expected %lld", (long long)row, (long long)counts[row],
                              (long long)(position - first));
    }
}

static st_status check_band(const st_check_target *target, const st_check_case *self, st_check_result *result) {
    enum { ROWS = 4, COLS = 9001 };
    const uint64_t lower = 1, upper = format_of(self->dtype).sign >> 1; /* for floats: from the smallest subnormal to 2 */
    int64_t counts[ROWS] = {0};
    st_band_request request;
    st_status status = ST_OK;
    arrays a;
    st_band_request_init(&request, self->dtype, ROWS, COLS, &lower, &upper);
    request.device = target->device;
    request.passes = *(const int32_t *)self->parameters;
    if (open_arrays(self->dtype, ROWS, COLS, COLS, result, &a)) {
        const st_band_buffers buffers = {sizeof buffers, a.input, counts, a.values, a.indices, (int64_t)ROWS * COLS};
        fill_input(&a, st_check_seed(self));
        status = st_band_compact(target->context, &request, &buffers);
        if (status == ST_OK) compare_band(&a, counts, lower, upper, result);
    }
    close_arrays(&a);
    return status;
}

void st_check_add_selections(const st_check_target *target, st_check_list *list) {
    static const st_dtype dtypes[] = {ST_F32, ST_F64, ST_BF16, ST_U8, ST_I64};
    static const int32_t passes[] = {1, 2};
    const int dtype_count = target->is_quick ? 1 : (int)(sizeof dtypes / sizeof dtypes[0]);
    st_kernel_case found = {.struct_size = sizeof found};
    for (intptr_t position = 0; st_kernel_case_at((int32_t)position, &found, ST_F32, NULL) == ST_OK; position++) {
        if (!(found.backends >> target->backend & 1)) continue;
        const int is_wanted = !target->is_quick || target->is_named || (found.flags & ST_CASE_DEFAULT);
        const int count = target->is_cpu || (is_wanted && (found.flags & ST_CASE_ALL_DTYPES)) ? dtype_count : is_wanted;
        for (int i = 0; i < count; i++) st_check_add(list, found.name, dtypes[i], check_selection, (const void *)position);
    }
    for (int i = 0; i < dtype_count; i++) st_check_add(list, "median/quantiles", dtypes[i], check_quantiles, NULL);
    for (int i = 0; i < dtype_count; i++) st_check_add(list, "compact/1pass", dtypes[i], check_band, &passes[0]);
    for (int i = 0; i < dtype_count && !target->is_cpu; i++) st_check_add(list, "compact/2pass", dtypes[i], check_band, &passes[1]);
}

/* ---- timings ---- */

typedef struct timed_plan {
    st_trial *trial;
    st_plan plan;
} timed_plan;

static st_status run_plan(void *work, int repetitions, double *ns) {
    timed_plan *timed = work;
    return st_trial_run(timed->trial, &timed->plan, repetitions, ns);
}

/* Times the default plan on data that is already on the device, and leaves its answer in the arrays. */
static st_status time_plan(st_context *context, const char *device, const st_rank_request *request, const arrays *a, st_plan *plan,
                           double *ns) {
    timed_plan timed = {0};
    st_status status = st_plan_request(context, request, device, NULL, &timed.plan);
    if (status == ST_OK) status = st_trial_open(context, &timed.plan, a->input, &timed.trial);
    if (status == ST_OK) status = st_check_best_time(run_plan, &timed, ST_CHECK_MAX_REPETITIONS, ns);
    if (status == ST_OK) status = st_trial_answer(timed.trial, a->values, a->indices);
    st_trial_close(timed.trial);
    *plan = timed.plan;
    return status;
}

typedef struct timed_medians {
    st_context *context;
    const arrays *arrays;
} timed_medians;

static st_status run_medians(void *work, int repetitions, double *ns) {
    const timed_medians *timed = work;
    const arrays *a = timed->arrays;
    const double half = 0.5;
    st_status status = ST_OK;
    st_quantile_request request;
    st_quantile_request_init(&request, a->rows, a->cols, 1);
    request.method = ST_QUANTILE_LOWER; /* the element that midk selects */
    request.device = "cpu";
    memset(a->values, 0, (size_t)a->rows * sizeof(float));
    const double start = st_cli_now();
    for (int i = 0; i < repetitions && status == ST_OK; i++) status = st_quantiles(timed->context, &request, a->input, &half, a->values);
    *ns = st_cli_now() - start;
    return status;
}

/* Programs get their medians from st_quantiles, which on the CPU has other kernels than midk, and no plan. midk only gives the indices. */
static st_status time_on_cpu(st_context *context, const st_rank_request *request, const arrays *a, st_plan *plan, double *ns) {
    if (request->kind != ST_MIDK) return time_plan(context, "cpu", request, a, plan, ns);
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = a->input, .values = a->values, .indices = a->indices};
    st_status status = st_plan_request(context, request, "cpu", NULL, plan);
    if (status == ST_OK) status = st_execute_rank(context, plan, &buffers);
    if (status == ST_OK) status = st_check_best_time(run_medians, &(timed_medians){context, a}, ST_CHECK_MAX_REPETITIONS, ns);
    *plan = (st_plan){.kernel = "st_quantiles"};
    return status;
}

/* Nearly normal numbers, each the sum of four uniform ones, as float32 or its upper half. */
static void fill_normal(const arrays *a, uint64_t state) {
    for (int64_t i = 0; i < a->rows * a->cols; i++) {
        float terms[4];
        uint32_t bits;
        st_check_fill_uniform(&state, 4, terms);
        const float sum = terms[0] + terms[1] + terms[2] + terms[3];
        memcpy(&bits, &sum, sizeof bits);
        bits >>= 8 * (sizeof bits - a->format.size);
        memcpy(a->input + (size_t)i * a->format.size, &bits, a->format.size);
    }
}

/* Times a request on the device and on the CPU, whose answers must be equal. */
static st_status time_request(const st_check_target *target, const st_rank_request *request, st_check_result *result) {
    const int64_t outputs = request->rows * request->k;
    int64_t *expected = calloc((size_t)outputs, sizeof *expected);
    if (expected == NULL) return st_check_no_memory(result);
    st_status status = ST_OK;
    st_plan plan = {0};
    arrays a;
    if (open_arrays(request->dtype, request->rows, request->cols, request->k, result, &a)) {
        fill_normal(&a, (uint64_t)outputs);
        status = time_on_cpu(target->context, request, &a, &plan, target->is_cpu ? &result->ns : &result->cpu_ns);
        memcpy(expected, a.indices, (size_t)outputs * sizeof *expected);
        if (status == ST_OK && !target->is_cpu) status = time_plan(target->context, target->device, request, &a, &plan, &result->ns);
        for (int64_t i = 0; i < outputs && status == ST_OK && result->verdict == ST_CHECK_PASSED; i++)
            has_element(&a, i, i / request->k, expected[i], result);
    }
    snprintf(result->kernel, sizeof result->kernel, "%s", plan.kernel);
    result->predicted_ns = plan.predicted_ns;
    result->bytes = (double)(request->rows * request->cols) * (double)a.format.size;
    close_arrays(&a);
    free(expected);
    return status;
}

typedef struct selection {
    const char *name;
    int32_t kind;
    int64_t rows, cols, k;
} selection;

/* The table gives the first shape. It grows while the device is fast enough, up to 64 MiB. */
static const selection timings[] = {
    {.name = "time/topk-8", .kind = ST_TOPK, .rows = 4, .cols = 16384, .k = 8},
    {.name = "time/topk-256", .kind = ST_TOPK, .rows = 4, .cols = 16384, .k = 256},
    {.name = "time/median-rows", .kind = ST_MIDK, .rows = 16, .cols = 4096, .k = 1},
    {.name = "time/median-short-rows", .kind = ST_MIDK, .rows = 7281, .cols = 9, .k = 1},
    {.name = "time/median-long-row", .kind = ST_MIDK, .rows = 1, .cols = 65536, .k = 1},
};

static st_status time_selection(const st_check_target *target, const st_check_case *self, st_check_result *result) {
    const int64_t max_scale = target->is_quick ? 64 : 256;
    const selection *s = self->parameters;
    st_status status = ST_OK;
    for (int64_t scale = 1; scale <= max_scale && status == ST_OK && result->verdict == ST_CHECK_PASSED; scale *= 4) {
        st_rank_request request;
        st_rank_request_init(&request, s->kind, s->rows == 1 ? 1 : s->rows * scale, s->rows == 1 ? s->cols * scale : s->cols, s->k);
        status = time_request(target, &request, result);
        if (!st_check_has_time_for_more(target, result->ns + result->cpu_ns)) break;
    }
    return status;
}

void st_check_add_selection_timings(st_check_list *list) {
    for (size_t i = 0; i < sizeof timings / sizeof timings[0]; i++) st_check_add(list, timings[i].name, 0, time_selection, &timings[i]);
}
