/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* positions.c - finds nonzero elements, and insertion points in sorted rows. */
#include <string.h>

#include "primitives/cursor.h"

enum { FLAGS_PER_BLOCK = 1024 };

static int64_t count_nonzero(const st_resources *resources, const st_ndarray *x) {
    st_cursor cursor;
    st_stack_block buffer;
    int64_t found = 0, left = st_strided_count(x);
    if (left > 0) st_cursor_open(&cursor, resources->isa, x, x->axes, x->shape, 0);
    for (int64_t count; left > 0; left -= count) {
        count = st_least(left, ST_BLOCK_BYTES);
        const uint8_t *flags = st_cursor_read(&cursor, count, 0, ST_BOOL, buffer.bytes);
        uint16_t sum = 0;
        for (int64_t i = 0; i < count; i++) sum = (uint16_t)(sum + (flags[i] != 0));
        found += sum;
    }
    return found;
}

int64_t st_strided_nonzero(const st_resources *resources, const st_ndarray *x, int64_t capacity, int64_t *coordinates) {
    if (capacity == 0 || x->axes == 0) return count_nonzero(resources, x);
    const int32_t last = x->axes - 1;
    int64_t position[ST_TENSOR_AXES] = {0}, found = 0;
    uint8_t buffer[FLAGS_PER_BLOCK];
    uint16_t hits[FLAGS_PER_BLOCK];
    st_cursor cursor;
    st_cursor_open(&cursor, resources->isa, x, x->axes, x->shape, 0);
    for (int64_t left = st_strided_count(x), count; left > 0; left -= count) {
        count = st_least(x->shape[last] - position[last], FLAGS_PER_BLOCK);
        const uint8_t *flags = st_cursor_read(&cursor, count, 0, ST_BOOL, buffer);
        int64_t hit_count = 0;
        for (int64_t i = 0; i < count; i++) { /* without a branch, which would be unpredictable */
            hits[hit_count] = (uint16_t)i;
            hit_count += flags[i] != 0;
        }
        const int64_t stored = st_least(hit_count, capacity - st_least(found, capacity));
        for (int32_t axis = 0; axis <= last; axis++)
            for (int64_t i = 0; i < stored; i++) coordinates[(found + i) * x->axes + axis] = position[axis] + (axis == last ? hits[i] : 0);
        found += hit_count;
        position[last] += count;
        for (int32_t axis = last; axis > 0 && position[axis] == x->shape[axis]; axis--) {
            position[axis] = 0;
            position[axis - 1]++;
        }
    }
    return found;
}

typedef struct search_job {
    st_isa isa;
    const st_ndarray *sorted, *x;
    int right;
    int64_t *out;
} search_job;

/* The searches of a block advance together, one level at a time, so that their cache misses overlap. */
/* NOLINTBEGIN(bugprone-macro-parentheses): types cannot be parenthesized. */
#define BISECT(NAME, T, LESS)                                                                                                              \
    static void NAME(const T *sorted, int64_t length, int64_t stride, int right, int64_t count, const T *x, int64_t *restrict out) {       \
        memset(out, 0, (size_t)count * sizeof *out);                                                                                       \
        for (int64_t step; length > 0; length -= step) {                                                                                   \
            step = length > 1 ? length / 2 : 1;                                                                                            \
            const T *probes = sorted + (step - 1) * stride;                                                                                \
            if (right)                                                                                                                     \
                for (int64_t i = 0; i < count; i++) out[i] += step & -(int64_t)!LESS(x[i], probes[out[i] * stride]);                       \
            else                                                                                                                           \
                for (int64_t i = 0; i < count; i++) out[i] += step & -(int64_t)LESS(probes[out[i] * stride], x[i]);                        \
        }                                                                                                                                  \
    }
/* NOLINTEND(bugprone-macro-parentheses) */
#define REAL_LESS(a, b) (!((a) >= (b)) & ((a) == (a)))
#define INTEGER_LESS(a, b) ((a) < (b))
BISECT(bisect_f32, float, REAL_LESS)
BISECT(bisect_f64, double, REAL_LESS)
BISECT(bisect_i64, int64_t, INTEGER_LESS)

static void search_piece(void *argument, int64_t first, int64_t end) {
    const search_job *job = argument;
    const st_ndarray *x = job->x;
    const int32_t last = job->sorted->axes - 1;
    const int64_t length = job->sorted->shape[last], stride = job->sorted->strides[last];
    st_ndarray rows = *job->sorted; /* the first element of each row, broadcast along the last axis of x */
    rows.shape[last] = 1;
    st_cursor row, queries;
    st_stack_block buffer;
    st_cursor_open(&row, job->isa, &rows, x->axes, x->shape, first);
    st_cursor_open(&queries, job->isa, x, x->axes, x->shape, first);
    for (int64_t count; first < end; first += count) {
        count = row.step == 0 ? st_least(st_least(end - first, row.left), ST_BLOCK_BYTES / sizeof(double)) : 1;
        const void *sorted = row.at, *elements = st_cursor_read(&queries, count, 0, rows.dtype, buffer.bytes);
        if (rows.dtype == ST_F32)
            bisect_f32(sorted, length, stride, job->right, count, elements, job->out + first);
        else if (rows.dtype == ST_F64)
            bisect_f64(sorted, length, stride, job->right, count, elements, job->out + first);
        else
            bisect_i64(sorted, length, stride, job->right, count, elements, job->out + first);
        st_cursor_advance(&row, count);
    }
}

void st_strided_searchsorted(const st_resources *resources, const st_ndarray *sorted, const st_ndarray *x, int right, int64_t *out) {
    const int64_t count = st_strided_count(x);
    search_job job = {.isa = resources->isa, .sorted = sorted, .x = x, .right = right, .out = out};
    if (st_strided_count(sorted) > 0)
        st_run_in_pieces(resources, count, 30, search_piece, &job);
    else if (count > 0)
        memset(out, 0, (size_t)count * sizeof *out);
}
