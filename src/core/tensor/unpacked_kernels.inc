/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * unpacked_kernels.inc - the kernels of unpacked_kernels.h for one instruction set. The including file defines:
 *   KERNELS        the name of the kernel table
 *   LANES          floats in a register
 *   WIDE_ROWS      rows of weights whose sums, of two registers each, fit the register file; a divisor of ST_STRIP
 *   MULTIPLY_ADD   (a, b, c): a * b + c, as in matmul_tile.inc
 *   LOAD_COLUMNS   optional, (address, stride, columns): 4 columns of LANES rows; LANES must divide ST_STRIP
 *   LOAD_F16       optional, (address): LANES halves as floats
 *   LOAD_U16       optional, (address): LANES 16-bit integers, zero-extended
 *
 * `dots` and `axpys` are limited by memory bandwidth. They read several distant runs of consecutive rows ("streams") at a time, which gives
 * one core about 1.4 times the bandwidth of a single run.
 *
 * Parameters that are declared const are constants at each call, so the loops over them unroll and the arrays become registers.
 */
#include <stdint.h>
#include <string.h>

#include "base/inline.h"
#include "tensor/shuffles.h"
#include "tensor/unpacked_kernels.h"

enum { CACHE_LINE = 64, NARROW_ROWS = 8, MOST_STREAMS = 4, STREAM_AHEAD = 512 };

typedef float vector __attribute__((vector_size(LANES * 4)));
typedef float unaligned_vector __attribute__((vector_size(LANES * 4), aligned(4), may_alias));
typedef double doubles __attribute__((vector_size(LANES * 4))); /* what a `vector` holds if the weights are f64 */
typedef uint32_t words __attribute__((vector_size(LANES * 4)));
typedef uint16_t halves __attribute__((vector_size(LANES * 2), aligned(2)));
typedef float quad __attribute__((vector_size(16), aligned(4)));
typedef double pair __attribute__((vector_size(16)));

#define UNROLLED _Pragma("GCC unroll 16")

/* Runs CALL(dtype) with a constant dtype, one of those that are computed in f32. */
#define FOR_DTYPE(dtype, CALL) ((dtype) == ST_F32 ? CALL(ST_F32) : (dtype) == ST_BF16 ? CALL(ST_BF16) : CALL(ST_F16))

/* ---- loads ------------------------------------------------------------------------------------------------------------ */

#ifndef LOAD_U16
#define LOAD_U16(from) __builtin_convertvector(*(const halves *)(from), words)
#endif

#ifndef LOAD_F16
/* Multiplying by 2^112 corrects the exponent's bias and normalizes subnormals. Infinity and NaN then get the largest exponent. */
INLINE vector load_f16(const void *from) {
    const words bits = LOAD_U16(from);
    const words magnitude = (words)((vector)((bits & 0x7fff) << 13) * 0x1p112f);
    return (vector)(magnitude | ((words)((bits & 0x7c00) == 0x7c00) & 0x7f800000) | (bits & 0x8000) << 16);
}
#define LOAD_F16 load_f16
#endif

INLINE vector broadcast(float x) { return x - (vector){0}; }

INLINE vector load(const st_dtype dtype, const void *from) {
    if (dtype == ST_F32 || dtype == ST_F64) return *(const unaligned_vector *)from;
    return dtype == ST_BF16 ? (vector)((words)LOAD_U16(from) << 16) : (vector)LOAD_F16(from);
}

/* Loads fewer elements than a register holds, followed by zeros. */
static vector load_partial(st_dtype dtype, const void *from, size_t count) {
    vector padded = {0};
    memcpy(&padded, from, count * st_weight_size(dtype));
    halves narrow;
    memcpy(&narrow, &padded, sizeof narrow);
    return dtype == ST_F32 || dtype == ST_F64 ? padded : load(dtype, &narrow);
}

/* The address may be outside the matrix, so it is computed as an integer. */
INLINE void prefetch(const void *from, size_t ahead) { __builtin_prefetch((const void *)((uintptr_t)from + ahead)); }

/* ---- arithmetic in the type of x and of the result: f64 for weights of f64, and f32 for the others ----------------------- */

INLINE st_dtype real_of(const st_dtype dtype) { return dtype == ST_F64 ? ST_F64 : ST_F32; }
INLINE size_t real_size(const st_dtype dtype) { return st_weight_size(real_of(dtype)); }
INLINE size_t lanes_of(const st_dtype dtype) { return sizeof(vector) / real_size(dtype); }

INLINE vector broadcast_from(const st_dtype dtype, const void *from) {
    return dtype == ST_F64 ? (vector)(*(const double *)from - (doubles){0}) : broadcast(*(const float *)from);
}

/* Doubles are not fused, as in their blocked product. */
INLINE vector multiply_add(const st_dtype dtype, vector a, vector b, vector c) {
    if (dtype == ST_F64) return (vector)((doubles)a * (doubles)b + (doubles)c);
    return MULTIPLY_ADD(a, b, c);
}

/* ---- dot products ----------------------------------------------------------------------------------------------------- */

typedef union real {
    float f32;
    double f64;
} real;

INLINE real sum_of_lanes(const st_dtype dtype, vector x) {
    quad parts[LANES / 4], sum;
    memcpy(parts, &x, sizeof x);
    sum = parts[0];
    UNROLLED for (size_t i = 1; i < LANES / 4; i++) sum = dtype == ST_F64 ? (quad)((pair)sum + (pair)parts[i]) : sum + parts[i];
    if (dtype == ST_F64) return (real){.f64 = ((pair)sum)[0] + ((pair)sum)[1]};
    sum += __builtin_shufflevector(sum, sum, 2, 3, 2, 3);
    return (real){.f32 = sum[0] + sum[1]};
}

typedef struct dot_operands {
    size_t terms, x_pitch; /* the pitch is in bytes */
    size_t out_stride;
    const char *x;
    void *out;
    int add;
} dot_operands;

INLINE void dot_step(const st_dtype dtype, const size_t rows, const size_t streams, const dot_operands *d, const char *w, size_t w_gap,
                     size_t term, vector sums[ST_FEW_ROWS][MOST_STREAMS]) {
    vector weights[MOST_STREAMS];
    UNROLLED for (size_t i = 0; i < streams; i++) weights[i] = load(dtype, w + i * w_gap + term * st_weight_size(dtype));
    UNROLLED for (size_t row = 0; row < rows; row++) {
        const vector x = load(real_of(dtype), d->x + row * d->x_pitch + term * real_size(dtype));
        UNROLLED for (size_t i = 0; i < streams; i++) sums[row][i] = multiply_add(dtype, x, weights[i], sums[row][i]);
    }
}

/* Adds the terms that fill no register. Compiled once, for all dtypes and tile sizes. */
static __attribute__((noinline)) void add_last_terms(st_dtype dtype, size_t rows, size_t streams, const dot_operands *d, const char *w,
                                                     size_t w_gap, size_t term, real *totals) {
    vector weights[MOST_STREAMS];
    for (size_t i = 0; i < streams; i++) weights[i] = load_partial(dtype, w + i * w_gap + term * st_weight_size(dtype), d->terms - term);
    for (size_t row = 0; row < rows; row++, totals += streams) {
        const vector x = load_partial(real_of(dtype), d->x + row * d->x_pitch + term * real_size(dtype), d->terms - term);
        for (size_t i = 0; i < streams; i++)
            if (dtype == ST_F64)
                totals[i].f64 += sum_of_lanes(ST_F64, (vector)((doubles)x * (doubles)weights[i])).f64;
            else
                totals[i].f32 += sum_of_lanes(ST_F32, x * weights[i]).f32;
    }
}

/* The dot products with `streams` rows of weights that are w_gap bytes apart. Their results go to the columns col + i * col_gap. */
INLINE void dot_tile(const st_dtype dtype, const size_t rows, const size_t streams, const dot_operands *d, const char *w, size_t w_gap,
                     size_t col, size_t col_gap) {
    const size_t per_line = CACHE_LINE / st_weight_size(dtype), lanes = lanes_of(dtype);
    vector sums[ST_FEW_ROWS][MOST_STREAMS];
    size_t term = 0;
    UNROLLED for (size_t i = 0; i < rows * streams; i++) sums[i / streams][i % streams] = (vector){0};
    for (; term + per_line <= d->terms; term += per_line) {
        UNROLLED for (size_t i = 0; i < streams; i++) prefetch(w + i * w_gap + term * st_weight_size(dtype), STREAM_AHEAD);
        UNROLLED for (size_t i = 0; i < per_line; i += lanes) dot_step(dtype, rows, streams, d, w, w_gap, term + i, sums);
    }
    for (; term + lanes <= d->terms; term += lanes) dot_step(dtype, rows, streams, d, w, w_gap, term, sums);
    real totals[ST_FEW_ROWS * MOST_STREAMS];
    UNROLLED for (size_t i = 0; i < rows * streams; i++) totals[i] = sum_of_lanes(dtype, sums[i / streams][i % streams]);
    if (term < d->terms) add_last_terms(dtype, rows, streams, d, w, w_gap, term, totals);
    UNROLLED for (size_t i = 0; i < rows * streams; i++) {
        const size_t at = i / streams * d->out_stride + col + i % streams * col_gap;
        if (dtype == ST_F64)
            ((double *)d->out)[at] = d->add ? ((double *)d->out)[at] + totals[i].f64 : totals[i].f64;
        else
            ((float *)d->out)[at] = d->add ? ((float *)d->out)[at] + totals[i].f32 : totals[i].f32;
    }
}

INLINE void dots_of(const st_dtype dtype, const size_t rows, const dot_operands *d, size_t cols, st_weights w) {
    const size_t streams = rows <= 2 ? MOST_STREAMS : MOST_STREAMS - 1, run = cols / streams, pitch = w.stride * st_weight_size(dtype);
    const char *first = w.elements;
    for (size_t col = 0; col < run; col++) dot_tile(dtype, rows, streams, d, first + col * pitch, run * pitch, col, run);
    for (size_t col = run * streams; col < cols; col++) dot_tile(dtype, rows, 1, d, first + col * pitch, 0, col, 0);
}

static void dots(size_t rows, size_t cols, size_t terms, const void *x, size_t x_stride, st_weights w, void *out, size_t out_stride,
                 int add) {
    const dot_operands d = {
        .terms = terms, .x_pitch = x_stride * real_size(w.dtype), .out_stride = out_stride, .x = x, .out = out, .add = add};
#define DOTS(dtype)                                                                                                                        \
    (rows == 1   ? dots_of(dtype, 1, &d, cols, w)                                                                                          \
     : rows == 2 ? dots_of(dtype, 2, &d, cols, w)                                                                                          \
     : rows == 3 ? dots_of(dtype, 3, &d, cols, w)                                                                                          \
                 : dots_of(dtype, 4, &d, cols, w))
    w.dtype == ST_F64 ? DOTS(ST_F64) : FOR_DTYPE(w.dtype, DOTS);
}

/* ---- sums of scaled rows ---------------------------------------------------------------------------------------------- */

typedef struct axpy_operands {
    size_t cols, x_stride, sums_stride;
    size_t pitch, ahead; /* in bytes */
    char *sums;
} axpy_operands;

/* Adds `streams` scaled rows of weights that are `gap` rows apart, two registers at a time. */
INLINE void axpy_rows(const st_dtype dtype, const size_t streams, size_t rows, axpy_operands a, const char *x, const char *w, size_t gap) {
    const size_t lanes = lanes_of(dtype), size = real_size(dtype);
    for (size_t col = 0; col + 2 * lanes <= a.cols; col += 2 * lanes) {
        vector weights[MOST_STREAMS][2];
        UNROLLED for (size_t i = 0; i < streams; i++) {
            const char *from = w + i * gap * a.pitch + col * st_weight_size(dtype);
            prefetch(from, a.ahead);
            UNROLLED for (size_t j = 0; j < 2; j++) weights[i][j] = load(dtype, from + j * lanes * st_weight_size(dtype));
        }
        for (size_t row = 0; row < rows; row++) {
            unaligned_vector *to = (void *)(a.sums + (row * a.sums_stride + col) * size);
            vector low = to[0], high = to[1];
            UNROLLED for (size_t i = 0; i < streams; i++) {
                const vector factor = broadcast_from(dtype, x + (row * a.x_stride + i * gap) * size);
                low = multiply_add(dtype, factor, weights[i][0], low);
                high = multiply_add(dtype, factor, weights[i][1], high);
            }
            to[0] = low;
            to[1] = high;
        }
    }
}

/* The columns after the last pair of registers add their terms in the same order, so results do not depend on how columns are divided. */
INLINE void axpys_of(const st_dtype dtype, size_t rows, size_t cols, size_t terms, const char *x, size_t x_stride, st_weights w, char *sums,
                     size_t sums_stride) {
    const size_t pitch = w.stride * st_weight_size(dtype), run = terms / MOST_STREAMS, lanes = lanes_of(dtype), size = real_size(dtype);
    const axpy_operands a = {cols, x_stride, sums_stride, pitch, cols == w.stride ? STREAM_AHEAD : pitch, sums};
    const char *first = w.elements;
    for (size_t term = 0; term < run; term++)
        if (rows == 1)
            axpy_rows(dtype, MOST_STREAMS, 1, a, x + term * size, first + term * pitch, run);
        else
            axpy_rows(dtype, MOST_STREAMS, rows, a, x + term * size, first + term * pitch, run);
    for (size_t term = run * MOST_STREAMS; term < terms; term++) axpy_rows(dtype, 1, rows, a, x + term * size, first + term * pitch, 0);
    for (size_t col = cols - cols % (2 * lanes); col < cols; col += lanes)
        for (size_t i = 0; i < terms; i++) {
            const size_t term = i < run * MOST_STREAMS ? i % MOST_STREAMS * run + i / MOST_STREAMS : i;
            const char *from = first + term * pitch + col * st_weight_size(dtype);
            const vector weights = col + lanes <= cols ? load(dtype, from) : load_partial(dtype, from, cols - col);
            for (size_t row = 0; row < rows; row++) {
                unaligned_vector *to = (void *)(sums + (row * sums_stride + col) * size);
                *to = multiply_add(dtype, broadcast_from(dtype, x + (row * x_stride + term) * size), weights, *to);
            }
        }
}

static void axpys(size_t rows, size_t cols, size_t terms, const void *x, size_t x_stride, st_weights w, void *sums, size_t sums_stride) {
#define AXPYS(dtype) axpys_of(dtype, rows, cols, terms, x, x_stride, w, sums, sums_stride)
    w.dtype == ST_F64 ? AXPYS(ST_F64) : FOR_DTYPE(w.dtype, AXPYS);
}

/* ---- strips ----------------------------------------------------------------------------------------------------------- */

INLINE void strip_step(const size_t rows, const size_t vectors, const float *w, size_t stride, const vector *panel, vector *sums) {
    UNROLLED for (size_t row = 0; row < rows; row++) {
        const vector weight = broadcast(w[row * stride]);
        UNROLLED for (size_t i = 0; i < vectors; i++) sums[row * vectors + i] = MULTIPLY_ADD(weight, panel[i], sums[row * vectors + i]);
    }
}

INLINE void strip_tile(const size_t rows, const size_t vectors, size_t depth, const float *w, size_t stride, const vector *panel,
                       vector *out, st_prefetcher *prefetcher) {
    st_prefetcher next = *prefetcher;
    vector sums[2 * WIDE_ROWS];
    UNROLLED for (size_t i = 0; i < rows * vectors; i++) sums[i] = (vector){0};
    for (; depth >= ST_PREFETCH_TERMS; depth -= ST_PREFETCH_TERMS) {
        prefetch((const void *)next.row, next.offset);
        prefetch((const void *)next.row, next.offset + next.step / 2);
        next.offset += next.step;
        const size_t wraps = -(size_t)(next.offset >= next.length); /* a mask, because a branch would be mispredicted */
        next.row += next.pitch & wraps;
        next.offset &= ~wraps;
        /* Unrolled, this makes GCC spill sums. */
        _Pragma("GCC unroll 1") for (size_t i = 0; i < ST_PREFETCH_TERMS; i++, w++, panel += vectors)
            strip_step(rows, vectors, w, stride, panel, sums);
    }
    for (; depth > 0; depth--, w++, panel += vectors) strip_step(rows, vectors, w, stride, panel, sums);
    UNROLLED for (size_t i = 0; i < rows * vectors; i++) out[i] = sums[i];
    *prefetcher = next;
}

static void strip(size_t vectors, size_t depth, const float *w, size_t stride, const float *panel, float *sums, st_prefetcher *prefetcher) {
    const vector *factors = (const void *)panel;
    vector *out = (void *)sums;
    if (vectors == 1)
        for (size_t row = 0; row < ST_STRIP; row += NARROW_ROWS)
            strip_tile(NARROW_ROWS, 1, depth, w + row * stride, stride, factors, out + row, prefetcher);
    else
        for (size_t row = 0; row < ST_STRIP; row += WIDE_ROWS)
            strip_tile(WIDE_ROWS, 2, depth, w + row * stride, stride, factors, out + 2 * row, prefetcher);
}

#ifdef LOAD_COLUMNS
/* Transposes the weights in registers, so that the lanes run along the outputs and none is wasted on padding. */
INLINE void tail_of(const size_t rows, size_t depth, const float *x, size_t x_stride, const float *w, size_t stride, float *out) {
    enum { GROUPS = ST_STRIP / LANES };
    vector sums[ST_TAIL * GROUPS];
    size_t term = 0;
    UNROLLED for (size_t i = 0; i < rows * GROUPS; i++) sums[i] = (vector){0};
    for (; term + 4 <= depth; term += 4) {
        UNROLLED for (size_t group = 0; group < GROUPS; group++) {
            const float *from = w + group * LANES * stride + term;
            vector columns[4];
            __asm__("" : "+r"(from)); /* or else GCC keeps a pointer for each row, on the stack */
            LOAD_COLUMNS(from, stride, columns);
            UNROLLED for (size_t i = 0; i < 4 * rows; i++) {
                vector *sum = &sums[i % rows * GROUPS + group];
                *sum = MULTIPLY_ADD(columns[i / rows], broadcast(x[i % rows * x_stride + term + i / rows]), *sum);
            }
        }
    }
    unaligned_vector *to = (unaligned_vector *)out;
    UNROLLED for (size_t i = 0; i < rows * GROUPS; i++) to[i] = sums[i];
    for (; term < depth; term++)
        for (size_t i = 0; i < rows * ST_STRIP; i++)
            out[i] = __builtin_fmaf(w[i % ST_STRIP * stride + term], x[i / ST_STRIP * x_stride + term], out[i]);
}

static void tail(size_t rows, size_t depth, const float *x, size_t x_stride, const float *w, size_t stride, float *sums) {
#define TAIL(rows) tail_of(rows, depth, x, x_stride, w, stride, sums)
    rows == 1 ? TAIL(1) : rows == 2 ? TAIL(2) : TAIL(3);
}
#endif

/* Transposes blocks of 4 x 4. The sums have whole blocks, even where the output does not. */
static void store(size_t vectors, size_t rows, size_t cols, const float *sums, const float *bias, float *out, size_t out_stride, int add) {
    const size_t stride = vectors * LANES, old_stride = bias != NULL ? 0 : out_stride;
    const float *old = bias != NULL ? bias : out;
    for (size_t row = 0; row < rows; row += 4) {
        size_t col = 0;
        for (; col + 4 <= cols; col += 4) {
            quad in[4];
            UNROLLED for (size_t i = 0; i < 4; i++) in[i] = *(const quad *)(sums + (col + i) * stride + row);
            const quad a = LOW_4(in[0], in[2]), b = HIGH_4(in[0], in[2]), c = LOW_4(in[1], in[3]), d = HIGH_4(in[1], in[3]);
            const quad lines[4] = {LOW_4(a, c), HIGH_4(a, c), LOW_4(b, d), HIGH_4(b, d)};
            UNROLLED for (size_t i = 0; i < 4; i++) {
                if (row + i >= rows) break;
                quad *to = (quad *)(out + (row + i) * out_stride + col);
                *to = add ? *(const quad *)(old + (row + i) * old_stride + col) + lines[i] : lines[i];
            }
        }
        for (; col < cols; col++)
            for (size_t i = row; i < row + 4 && i < rows; i++) {
                float *to = out + i * out_stride + col;
                *to = add ? old[i * old_stride + col] + sums[col * stride + i] : sums[col * stride + i];
            }
    }
}

INLINE void widen_of(const st_dtype dtype, size_t rows, size_t cols, st_weights w, float *to, size_t to_stride) {
    for (size_t row = 0; row < rows; row++, to += to_stride) {
        const char *from = (const char *)w.elements + row * w.stride * st_weight_size(dtype);
        size_t col = 0;
        for (; col + LANES <= cols; col += LANES) *(unaligned_vector *)(to + col) = load(dtype, from + col * st_weight_size(dtype));
        if (col == cols) continue;
        const vector rest = load_partial(dtype, from + col * st_weight_size(dtype), cols - col);
        memcpy(to + col, &rest, (cols - col) * sizeof *to);
    }
}

static void widen(size_t rows, size_t cols, st_weights w, float *to, size_t to_stride) {
#define WIDEN(dtype) widen_of(dtype, rows, cols, w, to, to_stride)
    FOR_DTYPE(w.dtype, WIDEN);
}

const st_unpacked_kernels KERNELS = {.lanes = LANES,
                                     .tiles = {ST_STRIP / NARROW_ROWS, ST_STRIP / WIDE_ROWS},
                                     .dots = dots,
                                     .axpys = axpys,
                                     .strip = strip,
#ifdef LOAD_COLUMNS
                                     .tail = tail,
#endif
                                     .store = store,
                                     .widen = widen};
