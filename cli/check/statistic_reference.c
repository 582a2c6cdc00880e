/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* statistic_reference.c - generates the data of the cases for statistics, and computes their expected results by sorting. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "check/statistic_cases.h"
#include "text/element_numbers.h"

/* ---- data ---- */

static double random_number(st_dtype dtype, int64_t row, uint64_t *state) {
    const uint32_t bits = st_check_random(state);
    const int is_float = dtype == ST_F32 || dtype == ST_F64;
    if (row == 1) return bits % 5;
    if (row == 2 && is_float && bits % 7 == 0) return NAN;
    switch (dtype) {
        case ST_U8: return bits >> 24;
        case ST_I16: return (bits >> 16) - 0x1p15;
        case ST_F32: return ((bits >> 14) - 0x1p17) / 64;
        default: return (bits - 0x1p31) * 4099; /* both halves of a 64-bit element vary */
    }
}

static void store(st_dtype dtype, void *elements, int64_t position, double number) {
    switch (dtype) {
        case ST_U8: ((uint8_t *)elements)[position] = (uint8_t)number; break;
        case ST_I16: ((int16_t *)elements)[position] = (int16_t)number; break;
        case ST_I64: ((int64_t *)elements)[position] = (int64_t)number; break;
        case ST_F32: ((float *)elements)[position] = (float)number; break;
        default: ((double *)elements)[position] = number;
    }
}

static double load(st_dtype dtype, const void *elements, int64_t position) {
    switch (dtype) {
        case ST_U8: return ((const uint8_t *)elements)[position];
        case ST_I16: return ((const int16_t *)elements)[position];
        case ST_I64: return (double)((const int64_t *)elements)[position];
        case ST_F32: return ((const float *)elements)[position];
        default: return ((const double *)elements)[position];
    }
}

static st_status run_statistic(const st_check_target *target, const st_check_case *self, st_check_result *result) {
    enum { ARRAYS = 5, POISON = 0x5a };
    const st_check_statistic *statistic = self->parameters;
    const int64_t count = statistic->rows * statistic->cols;
    const size_t bytes = (size_t)count * ARRAYS * sizeof(double);
    double *memory = malloc(bytes);
    if (memory == NULL) return st_check_no_memory(result);
    memset(memory, POISON, bytes); /* another instruction set may have left the right results here */
    const st_check_sample sample = {
        .context = target->context,
        .result = result,
        .dtype = self->dtype,
        .float_dtype = self->dtype == ST_F32 ? ST_F32 : ST_F64,
        .rows = statistic->rows,
        .cols = statistic->cols,
        .size = statistic->size,
        .numbers = memory,
        .input = memory + count,
        .output = memory + 2 * count,
        .sorted = memory + 3 * count,
        .scratch = memory + 4 * count,
    };
    uint64_t state = st_check_seed(self);
    for (int64_t i = 0; i < count; i++) {
        sample.numbers[i] = random_number(sample.dtype, i / sample.cols, &state);
        store(sample.dtype, sample.input, i, sample.numbers[i]);
    }
    snprintf(result->shape, sizeof result->shape, "%lld x %lld", (long long)sample.rows, (long long)sample.cols);
    const st_status status = statistic->compare(&sample);
    free(memory);
    return status;
}

void st_check_add_for_dtypes(const st_check_target *target, st_check_list *list, const st_check_statistic *statistics, int count) {
    static const st_dtype dtypes[] = {ST_F32, ST_F64, ST_I16, ST_U8, ST_I64};
    const size_t dtype_count = target->is_quick ? 1 : sizeof dtypes / sizeof dtypes[0];
    if (!target->is_cpu) return;
    for (int i = 0; i < count; i++)
        for (size_t j = 0; j < dtype_count; j++) st_check_add(list, statistics[i].name, dtypes[j], run_statistic, &statistics[i]);
}

/* ---- the reference ---- */

int64_t st_check_sort(const st_check_sample *sample, const double *numbers, int64_t count) {
    int64_t kept = 0;
    for (int64_t i = 0; i < count; i++)
        if (!isnan(numbers[i])) sample->sorted[kept++] = numbers[i];
    qsort(sample->sorted, (size_t)kept, sizeof(double), st_cli_compare_doubles);
    return kept;
}

double st_check_quantile(const double *sorted, int64_t count, double q) {
    if (count == 0) return NAN;
    const double position = q * (double)(count - 1);
    const double below = sorted[(int64_t)floor(position)], above = sorted[(int64_t)ceil(position)];
    return below + (above - below) * (position - floor(position));
}

static int64_t count_below(const double *sorted, int64_t count, double bound) {
    int64_t low = 0, high = count;
    while (low < high) {
        const int64_t middle = (low + high) / 2;
        if (sorted[middle] < bound)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

double st_check_rank(const double *sorted, int64_t count, double number) {
    if (isnan(number)) return NAN;
    const int64_t first = count_below(sorted, count, number) + 1, last = count_below(sorted, count, nextafter(number, INFINITY));
    return (double)(first + last) / 2;
}

double st_check_mad(const st_check_sample *sample, int64_t count) {
    const double median = st_check_quantile(sample->sorted, count, 0.5);
    for (int64_t i = 0; i < count; i++) sample->sorted[i] = fabs(sample->sorted[i] - median);
    st_check_sort(sample, sample->sorted, count);
    return st_check_quantile(sample->sorted, count, 0.5);
}

void st_check_expect(const st_check_sample *sample, st_dtype dtype, int64_t position, double expected, double tolerance) {
    const double found = load(dtype, sample->output, position);
    if (fabs(found - expected) <= tolerance || (isnan(found) && isnan(expected))) return;
    if (sample->result->verdict == ST_CHECK_PASSED)
        st_check_conclude(sample->result, ST_CHECK_WRONG, "output %lld is %.17g, expected %.17g", (long long)position, found, expected);
}
