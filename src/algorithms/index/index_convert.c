/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_convert.c - converts vectors to the dtype of an index, by way of doubles, which hold every supported dtype exactly. */
#include <math.h>

#include "base/fail.h"
#include "base/narrow_float.h"
#include "index/index_state.h"
#include "nearest/exact_kernels.h"

enum { AT_ONCE = 64 };

/* These functions return how many leading numbers the dtype can hold. */
static size_t to_halves(const st_narrow_format *format, const double *from, size_t count, uint16_t *to) {
    const uint16_t infinity = st_narrow_round((double)INFINITY, format);
    for (size_t i = 0; i < count; i++) {
        to[i] = st_narrow_round(from[i], format);
        if ((to[i] & 0x7fff) == infinity && !isinf(from[i])) return i;
    }
    return count;
}

static size_t to_floats(const double *from, size_t count, float *to) {
    for (size_t i = 0; i < count; i++) {
        to[i] = (float)from[i];
        if (isinf(to[i]) && !isinf(from[i])) return i;
    }
    return count;
}

static size_t to_integers(st_dtype dtype, const double *from, size_t count, void *to) {
    const int64_t size = st_dtype_size(dtype);
    const double range = ldexp(1, 8 * (int)size), least = dtype == ST_I8 || dtype == ST_I16 || dtype == ST_I32 ? -range / 2 : 0;
    for (size_t i = 0; i < count; i++) {
        if (!(from[i] >= least && from[i] < least + range) || (double)(int64_t)from[i] != from[i]) return i;
        const int64_t integer = (int64_t)from[i];
        if (size == 1) ((uint8_t *)to)[i] = (uint8_t)integer;
        if (size == 2) ((uint16_t *)to)[i] = (uint16_t)integer;
        if (size == 4) ((uint32_t *)to)[i] = (uint32_t)integer;
    }
    return count;
}

static size_t to_dtype(st_dtype dtype, const double *from, size_t count, void *to) {
    if (dtype == ST_F16 || dtype == ST_BF16) return to_halves(dtype == ST_F16 ? &st_binary16 : &st_bfloat16, from, count, to);
    if (dtype == ST_F32) return to_floats(from, count, to);
    if (dtype != ST_F64) return to_integers(dtype, from, count, to);
    for (size_t i = 0; i < count; i++) ((double *)to)[i] = from[i];
    return count;
}

st_status st_index_convert(const st_resources *resources, const st_index_vectors *vectors, st_dtype dtype, char *to) {
    const st_exact_kernels *exact = st_exact_kernels_for(resources->isa);
    const int64_t size = st_dtype_size(vectors->dtype), step = vectors->col_stride == 1 ? AT_ONCE : 1;
    for (int64_t row = 0; row < vectors->count; row++)
        for (int64_t col = 0; col < vectors->cols; col += step) {
            const size_t count = (size_t)(vectors->cols - col < step ? vectors->cols - col : step);
            const char *from = (const char *)vectors->elements + (row * vectors->stride + col * vectors->col_stride) * size;
            double numbers[AT_ONCE];
            exact->widen_fully(vectors->dtype, count, from, numbers);
            const size_t held = to_dtype(dtype, numbers, count, to);
            if (held < count)
                return st_fail(
                    ST_E_ARGUMENT,
                    "vectors[%lld, %lld] is %.9g, which the index's dtype %s cannot hold; convert the vectors, or use a wider index",
                    (long long)row, (long long)col + (long long)held, numbers[held], st_dtype_name(dtype));
            to += count * (size_t)st_dtype_size(dtype);
        }
    return ST_OK;
}
