/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* scan.c - running reductions along an axis. Each step depends on the previous one, so the loops are scalar, in f64, i64 or c128. */
#include <complex.h>
#include <math.h>

#include "primitives/cursor.h"

/* The state of a scan between blocks. A block may contain the ends of several lines. */
typedef struct scan_state {
    int64_t length, position; /* of a line, and of the next element in it */
    int64_t index;            /* of the extreme so far */
    int is_reverse;
    _Alignas(16) char total[16];
} scan_state;

typedef void scan_kernel(int64_t count, const void *from, const void *factors, void *to, scan_state *state);

static double log_add_exp(double a, double b) {
    if (a != a || b != b) return a + b;
    return (a > b ? a : b) + log1p(a == b ? 1 : exp(-fabs(a - b)));
}

/* NOLINTBEGIN(bugprone-macro-parentheses): types cannot be parenthesized. */
#define SCAN(NAME, T, STEP)                                                                                                                \
    static void NAME(int64_t count, const void *from, const void *factors, void *to, scan_state *state) {                                  \
        const T *x = from, *factor = factors;                                                                                              \
        T total = *(T *)(void *)state->total, *out = to;                                                                                   \
        (void)factor;                                                                                                                      \
        for (int64_t i = 0; i < count;) {                                                                                                  \
            const int64_t end = st_least(count, i + state->length - state->position), begin = i;                                           \
            if (state->position == 0) out[i] = total = x[i], i++;                                                                          \
            for (; i < end; i++) out[i] = total = STEP;                                                                                    \
            state->position += end - begin;                                                                                                \
            if (state->position == state->length) state->position = 0;                                                                     \
        }                                                                                                                                  \
        *(T *)(void *)state->total = total;                                                                                                \
    }

#define SEARCH(NAME, T, REPLACES)                                                                                                          \
    static void NAME(int64_t count, const void *from, const void *factors, void *to, scan_state *state) {                                  \
        const T *x = from;                                                                                                                 \
        T best = *(T *)(void *)state->total;                                                                                               \
        scan_state now = *state;                                                                                                           \
        (void)factors;                                                                                                                     \
        for (int64_t i = 0; i < count; i++) {                                                                                              \
            if (now.position == 0 || (REPLACES)) {                                                                                         \
                best = x[i];                                                                                                               \
                now.index = now.is_reverse ? now.length - 1 - now.position : now.position;                                                 \
            }                                                                                                                              \
            ((int64_t *)to)[i] = now.index;                                                                                                \
            if (++now.position == now.length) now.position = 0;                                                                            \
        }                                                                                                                                  \
        *state = now;                                                                                                                      \
        *(T *)(void *)state->total = best;                                                                                                 \
    }
/* NOLINTEND(bugprone-macro-parentheses) */

SCAN(sum_f64, double, total + x[i])
SCAN(sum_i64, uint64_t, total + x[i])
SCAN(sum_c128, double _Complex, total + x[i])
SCAN(product_f64, double, (total * x[i]))
SCAN(product_i64, uint64_t, (total * x[i]))
SCAN(product_c128, double _Complex, (total * x[i]))
SCAN(linear_f64, double, factor[i] * total + x[i])
SCAN(linear_c128, double _Complex, factor[i] * total + x[i])
SCAN(logsumexp_f64, double, log_add_exp(total, x[i]))
SEARCH(argmax_f64, double, x[i] >= best || x[i] != x[i])
SEARCH(argmin_f64, double, x[i] <= best || x[i] != x[i])
SEARCH(argmax_i64, int64_t, x[i] >= best)
SEARCH(argmin_i64, int64_t, x[i] <= best)

static scan_kernel *kernel_for(int32_t kind, st_dtype type) {
    switch (kind) {
        case ST_REDUCE_SUM: return type == ST_F64 ? sum_f64 : type == ST_I64 ? sum_i64 : sum_c128;
        case ST_REDUCE_PROD: return type == ST_F64 ? product_f64 : type == ST_I64 ? product_i64 : product_c128;
        case ST_REDUCE_ARGMAX: return type == ST_F64 ? argmax_f64 : argmax_i64;
        case ST_REDUCE_ARGMIN: return type == ST_F64 ? argmin_f64 : argmin_i64;
        case ST_REDUCE_LOGSUMEXP: return logsumexp_f64;
        default: return type == ST_F64 ? linear_f64 : linear_c128;
    }
}

typedef struct scan_job {
    st_isa isa;
    scan_kernel *kernel;
    st_dtype type, result_type;
    int has_factors, is_reverse;
    st_ndarray x, factors, out; /* the scan runs forward along their last axis */
} scan_job;

static void scan_lines(void *argument, int64_t first, int64_t end) {
    const scan_job *job = argument;
    const st_ndarray *shaped = &job->x;
    scan_state state = {.length = shaped->shape[shaped->axes - 1], .is_reverse = job->is_reverse};
    st_cursor x, factors, out;
    st_stack_block buffers[3];
    first *= state.length;
    end *= state.length;
    st_cursor_open(&x, job->isa, &job->x, shaped->axes, shaped->shape, first);
    st_cursor_open(&out, job->isa, &job->out, shaped->axes, shaped->shape, first);
    if (job->has_factors) st_cursor_open(&factors, job->isa, &job->factors, shaped->axes, shaped->shape, first);
    for (int64_t count; first < end; first += count) {
        count = st_least(end - first, ST_BLOCK_BYTES / st_tensor_dtype_size(job->type));
        const void *elements = st_cursor_read(&x, count, 0, job->type, buffers[0].bytes);
        const void *by = job->has_factors ? st_cursor_read(&factors, count, 0, job->type, buffers[1].bytes) : NULL;
        job->kernel(count, elements, by, buffers[2].bytes, &state);
        st_cursor_write(&out, count, job->result_type, buffers[2].bytes);
    }
}

static void orient(const st_ndarray *array, int32_t axis, int reverse, st_ndarray *oriented) {
    *oriented = *array;
    if (reverse) {
        oriented->data += (array->shape[axis] - 1) * array->strides[axis] * st_tensor_dtype_size(array->dtype);
        oriented->strides[axis] = -array->strides[axis];
    }
    st_strided_move_last(oriented, axis);
}

void st_strided_scan(const st_resources *resources, int32_t kind, const st_ndarray *x, const st_ndarray *factors, int32_t axis, int reverse,
                     const st_ndarray *out) {
    const int64_t count = st_strided_count(x);
    if (count == 0) return;
    scan_job job = {.isa = resources->isa, .type = st_wide_type(x->dtype), .has_factors = factors != NULL, .is_reverse = reverse};
    job.kernel = kernel_for(kind, job.type);
    job.result_type = kind == ST_REDUCE_ARGMAX || kind == ST_REDUCE_ARGMIN ? ST_I64 : job.type;
    orient(x, axis, reverse, &job.x);
    orient(out, axis, reverse, &job.out);
    if (factors != NULL) orient(factors, axis, reverse, &job.factors);
    st_run_in_pieces(resources, count / x->shape[axis], 4 * (double)x->shape[axis], scan_lines, &job);
}
