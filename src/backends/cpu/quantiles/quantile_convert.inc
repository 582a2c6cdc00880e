/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantile_convert.inc - the kernels of st_quantile_kernels that move, convert and interpolate elements. */
#include <math.h>

#include "base/min_max.h"
#include "base/narrow_float.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "rank/integer_interpolation.h"
#include "spiraltorch/quantile.h"

/* ---- Transposing ---- */

enum {
    SQUARE_BYTES = 16,       /* the width of a square that is transposed in registers */
    PREFETCH_LINE_BYTES = 64 /* a cache line */
};

/*
 * Transposes 16 bytes of as many rows as a vector has lanes. Each 16 bytes of the registers hold one square, and log2(side) perfect
 * shuffles transpose all squares at once. Strides are in bytes.
 */
INLINE void transpose_squares(size_t size, const char *from, ptrdiff_t from_stride, char *to, ptrdiff_t to_stride) {
    const int side = (int)(SQUARE_BYTES / size);
    vec v[SQUARE_BYTES], zipped[SQUARE_BYTES];

#pragma GCC unroll 16
    for (int i = 0; i < side; i++) v[i] = v_load_pieces(from + i * from_stride, side * from_stride);

#pragma GCC unroll 4
    for (int round = 0; round < __builtin_ctz((unsigned)side); round++) {
#pragma GCC unroll 16
        for (int i = 0; i < side; i++) zipped[i] = v_zip(size, v[i / 2], v[i / 2 + side / 2], i % 2);
#pragma GCC unroll 16
        for (int i = 0; i < side; i++) v[i] = zipped[i];
    }

#pragma GCC unroll 16
    for (int i = 0; i < side; i++) v_store(to + i * to_stride, v[i]);
}

INLINE void prefetch_bytes(uintptr_t address, size_t bytes) {
    for (size_t at = 0; at < bytes; at += PREFETCH_LINE_BYTES) __builtin_prefetch((const void *)(address + at), 0, 2);
}

/* Short rows are too many streams for the hardware to prefetch. Dense ones are requested in memory order, and others row by row. */
INLINE void transpose(size_t size, const char *from, ptrdiff_t from_stride, size_t rows, size_t cols, char *to, ptrdiff_t to_stride) {
    enum {
        BYTES_AHEAD = 2048,    /* the prefetch distance for dense rows, whose gaps are no longer than the rows */
        ROWS_AHEAD = 32,       /* the prefetch distance for other rows */
        MAX_SPARSE_BYTES = 256 /* longer ones of those are left to the hardware */
    };
    const size_t lanes = VECTOR_BYTES / size;
    const size_t side = SQUARE_BYTES / size;
    const int is_dense = (size_t)from_stride <= 2 * cols;
    const int is_sparse = !is_dense && cols * size <= MAX_SPARSE_BYTES;
    from_stride *= (ptrdiff_t)size;
    to_stride *= (ptrdiff_t)size;

    /* A matrix that is too small for the squares is copied one element at a time. */
    if (rows < lanes || cols < side) {
        for (size_t col = 0; col < cols; col++)
            for (size_t row = 0; row < rows; row++)
                memcpy(to + (ptrdiff_t)col * to_stride + row * size, from + (ptrdiff_t)row * from_stride + col * size, size);
        return;
    }

    for (size_t next_row = 0; next_row < rows; next_row += lanes) { /* the last squares overlap the ones before them */
        const size_t row = next_row + lanes <= rows ? next_row : rows - lanes;
        const uintptr_t start = (uintptr_t)(from + (ptrdiff_t)row * from_stride);
        const uintptr_t step = (uintptr_t)from_stride;
        for (size_t i = 0; i < (is_sparse ? lanes : 0); i++)
            prefetch_bytes(start + (ROWS_AHEAD + i) * step, cols * size + (PREFETCH_LINE_BYTES - 1));

        for (size_t next_col = 0; next_col < cols; next_col += side) {
            const size_t col = next_col + side <= cols ? next_col : cols - side;
            if (is_dense) prefetch_bytes(start + lanes * step + BYTES_AHEAD + next_col * VECTOR_BYTES, side * VECTOR_BYTES);
            transpose_squares(size, from + (ptrdiff_t)row * from_stride + col * size, from_stride,
                              to + (ptrdiff_t)col * to_stride + row * size, to_stride);
        }
    }
}

/* ---- Converting. Compilers vectorize these loops ---- */

#define CONVERT(type, expression)                                                                                                          \
    for (size_t i = 0; i < count; i++) {                                                                                                   \
        type x;                                                                                                                            \
        memcpy(&x, (const char *)elements + i * sizeof x, sizeof x);                                                                       \
        to[i] = (expression);                                                                                                              \
    }

/* The fields of floating-point formats. Both 16-bit formats have the same sign bit. */
static const uint32_t SIGN_OF_16 = 0x8000;
static const uint32_t MAGNITUDE_OF_16 = 0x7fff;
static const uint32_t EXPONENT_OF_F16 = 0x7c00;
static const uint32_t TOP_EXPONENT_OF_F32 = 0x70000000; /* the three exponent bits that float16 lacks */
enum {
    F16_TO_F32_SHIFT = 13,     /* float32 has this many more significand bits than float16 */
    SIGN_TO_F64_SHIFT = 48,    /* from the sign bit of 16 bits to that of 64 */
    F64_SIGNIFICAND_BITS = 52, /* as stored, without the implicit 1 */
    F64_EXPONENT_MASK = 0x7ff,
    F64_BIAS = 1023
};

static void widen(st_dtype dtype, const void *restrict elements, size_t count, uint32_t *restrict to) {
    switch (dtype) {
        case ST_I8: CONVERT(int8_t, (uint32_t)(int32_t)x) break;
        case ST_U8: CONVERT(uint8_t, x) break;
        case ST_I16: CONVERT(int16_t, (uint32_t)(int32_t)x) break;
        case ST_U16: CONVERT(uint16_t, x) break;
        case ST_BF16: CONVERT(uint16_t, (uint32_t)x << 16) break;
        default: /* float16. The exponent keeps its bias, which preserves the order. Infinity and NaN get the largest exponent. */
            CONVERT(uint16_t, (x & SIGN_OF_16) << 16 | (x & MAGNITUDE_OF_16) << F16_TO_F32_SHIFT |
                                  ((x & EXPONENT_OF_F16) == EXPONENT_OF_F16 ? TOP_EXPONENT_OF_F32 : 0))
            break;
    }
}

INLINE double double_of_bits(uint64_t bits) {
    double value;
    memcpy(&value, &bits, sizeof value);
    return value;
}

INLINE uint64_t bits_of_double(double value) {
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    return bits;
}

INLINE double power_of_two(int exponent) { return double_of_bits((uint64_t)(F64_BIAS + exponent) << F64_SIGNIFICAND_BITS); }

/* Converts bits - bias with one rounding. Each half is made exact by placing it in the significand of a power of two. */
INLINE double double_of_integer(uint64_t bits, double bias) {
    const double high = double_of_bits(bits >> 32 | bits_of_double(0x1p84)) - (0x1p84 + 0x1p52 + bias);
    return high + double_of_bits((bits & UINT32_MAX) | bits_of_double(0x1p52));
}

/* Infinity and NaN become the finite numbers that the format would have with one more exponent, which narrow_of_double reverses. */
INLINE double double_of_narrow(uint64_t bits, const st_narrow_format *format) {
    return double_of_bits((bits & SIGN_OF_16) << SIGN_TO_F64_SHIFT | (bits & MAGNITUDE_OF_16)
                                                                         << (F64_SIGNIFICAND_BITS - format->mantissa)) *
           power_of_two(F64_BIAS - format->greatest);
}

/* Adding a large power of two rounds the magnitude to the format's spacing. */
INLINE uint16_t narrow_of_double(double value, const st_narrow_format *format) {
    const uint64_t bits = bits_of_double(value);
    const int64_t exponent = (int64_t)(bits >> F64_SIGNIFICAND_BITS & F64_EXPONENT_MASK);
    const int64_t least = F64_BIAS + format->least;

    const double shifter =
        double_of_bits((uint64_t)((exponent < least ? least : exponent) + F64_SIGNIFICAND_BITS - format->mantissa) << F64_SIGNIFICAND_BITS);
    const double scaled = (fabs(value) + shifter - shifter) * power_of_two(format->greatest - F64_BIAS);
    return (uint16_t)((bits >> SIGN_TO_F64_SHIFT & SIGN_OF_16) | bits_of_double(scaled) >> (F64_SIGNIFICAND_BITS - format->mantissa));
}

static void to_doubles(st_dtype dtype, const void *restrict elements, size_t count, double *restrict to) {
    switch (dtype) {
        case ST_I8: CONVERT(int8_t, x) break;
        case ST_U8: CONVERT(uint8_t, x) break;
        case ST_I16: CONVERT(int16_t, x) break;
        case ST_U16: CONVERT(uint16_t, x) break;
        case ST_I32: CONVERT(int32_t, x) break;
        case ST_U32: CONVERT(uint32_t, x) break;
        case ST_I64: CONVERT(uint64_t, double_of_integer(x ^ sign_bit(8), 0x1p63)) break;
        case ST_U64: CONVERT(uint64_t, double_of_integer(x, 0)) break;
        case ST_F16: CONVERT(uint16_t, double_of_narrow(x, &st_binary16)) break;
        case ST_BF16: CONVERT(uint16_t, double_of_narrow(x, &st_bfloat16)) break;
        case ST_F32: CONVERT(float, (double)x) break;
        default: CONVERT(double, x) break;
    }
}

static void to_floats(const double *restrict elements, size_t count, float *restrict to) { CONVERT(double, (float)x) }

static void to_narrow_floats(st_dtype dtype, const double *restrict elements, size_t count, uint16_t *restrict to) {
    const st_narrow_format format = dtype == ST_F16 ? st_binary16 : st_bfloat16;
    CONVERT(double, narrow_of_double(x, &format))
}

/* ---- Interpolating ---- */

enum {
    DOUBLE_LANES = VECTOR_BYTES / 8,
    CHUNK = 128 /* elements that are converted to doubles at a time */
};

/* The formula of st_quantile_between for finite numbers. *is_special gets the lanes with a magnitude of `limit` or more. */
INLINE vec interpolate_vector(vec below, vec above, vec weight, vec limit, vec *is_special) {
    const vec_f64 a = (vec_f64)below;
    const vec_f64 b = (vec_f64)above;
    const vec_f64 w = (vec_f64)weight;
    const vec_f64 span = b - a;

    const vec between = v_select((vec)(w < 0.5), (vec)(a + span * w), (vec)(b - span * (1 - w)));
    *is_special |= (v_at_most(ST_F64, limit, (vec)-a) | v_at_most(ST_F64, limit, above)) & (vec)(w > 0);
    return v_select((vec)(w == 1), above, v_select((vec)(a < b) & (vec)(w > 0), between, below));
}

/* Returns the least magnitude at which that formula may fail: for infinities, differences that overflow, or rounded integers. */
INLINE double special_magnitude(st_dtype dtype) {
    return dtype == ST_F16 ? 0x1p16 : dtype == ST_BF16 ? 0x1p128 : dtype == ST_I64 || dtype == ST_U64 ? 0x1p53 : 0x1p1023;
}

typedef struct chunk {
    const char *below, *above;
    const double *weights;
    size_t count;
    char *results;
    double a[CHUNK], b[CHUNK]; /* below and above as doubles */
} chunk;

/* Recomputes, with scalar code, the results that interpolate between elements of a special magnitude. */
static void redo_special(st_dtype dtype, size_t size, const chunk *part) {
    const double limit = special_magnitude(dtype);
    for (size_t i = 0; i < part->count; i++) {
        const double weight = part->weights[i];
        if (!((-part->a[i] >= limit) | (part->b[i] >= limit)) || weight == 0 || weight == 1) continue;

        const char *below = part->below + i * size;
        const char *above = part->above + i * size;
        if (dtype == ST_I64 || dtype == ST_U64) {
            const double result = st_interpolate_integers(dtype == ST_I64, load_lane(8, below), load_lane(8, above), weight);
            memcpy(part->results + i * size, &result, sizeof result);
        } else if (part->a[i] < part->b[i]) {
            st_quantile_between(dtype, below, above, weight, dtype, part->results + i * size);
        }
    }
}

static void interpolate_chunk(st_dtype dtype, size_t size, chunk *part) {
    const size_t count = part->count;
    const size_t whole = count / DOUBLE_LANES * DOUBLE_LANES;
    const vec limit = v_splat(8, bits_of_double(special_magnitude(dtype)));
    const double *const weights = part->weights;
    double unrounded[CHUNK];
    const int is_rounded = dtype == ST_F32 || dtype == ST_F16 || dtype == ST_BF16;
    double *const to = is_rounded ? unrounded : (double *)(void *)part->results;
    vec is_special = v_zero();

    /* Interpolate as doubles: whole vectors first, and then the rest through the same code, one at a time. */
    to_doubles(dtype, part->below, count, part->a);
    to_doubles(dtype, part->above, count, part->b);
    for (size_t i = 0; i < whole; i += DOUBLE_LANES)
        v_store(to + i, interpolate_vector(v_load(part->a + i), v_load(part->b + i), v_load(weights + i), limit, &is_special));
    for (size_t i = whole; i < count; i++) {
        const vec below = v_splat(8, bits_of_double(part->a[i]));
        const vec above = v_splat(8, bits_of_double(part->b[i]));
        to[i] = ((vec_f64)interpolate_vector(below, above, v_splat(8, bits_of_double(weights[i])), limit, &is_special))[0];
    }

    if (dtype == ST_F32)
        to_floats(unrounded, count, (float *)(void *)part->results);
    else if (is_rounded)
        to_narrow_floats(dtype, unrounded, count, (uint16_t *)(void *)part->results);

    if (v_any(is_special)) redo_special(dtype, size, part);
}

static void interpolate(st_dtype dtype, const void *below, const void *above, const double *weights, size_t count, void *results) {
    if (weights == NULL) {
        to_doubles(dtype, below, count, results);
        return;
    }

    const size_t size = (size_t)st_dtype_size(dtype);
    const size_t result_size = (size_t)st_dtype_size(st_quantile_dtype(dtype, ST_QUANTILE_LINEAR));
    chunk part;
    for (size_t first = 0; first < count; first += CHUNK) {
        part.below = (const char *)below + first * size;
        part.above = (const char *)above + first * size;
        part.weights = weights + first;
        part.count = count - first < CHUNK ? count - first : CHUNK;
        part.results = (char *)results + first * result_size;
        interpolate_chunk(dtype, size, &part);
    }
}

INLINE double load_float(st_dtype type, const char *from) {
    float single;
    if (type == ST_F64) return double_of_bits(load_lane(8, from));
    memcpy(&single, from, sizeof single);
    return (double)single;
}

/* Replaces a result by `below` where the elements are equal or NaN. Returns the lanes whose result is otherwise not finite. */
INLINE vec keep_equal(st_dtype type, const char *below, const char *above, char *results) {
    const vec a = v_load(below);
    const vec result = v_load(results);
    const vec differ = v_less(type, a, v_load(above));
    v_store(results, v_select(differ, result, a));
    const vec difference = type == ST_F32 ? (vec)((vec_f32)result - (vec_f32)result) : (vec)((vec_f64)result - (vec_f64)result);
    return differ & v_is_nan(type, difference);
}

/* With one weight, both forms of the formula are the nearer element plus a multiple of the difference. */
INLINE void interpolate_floats_evenly(st_dtype type, const char *restrict below, const char *restrict above, double weight, size_t count,
                                      char *restrict results) {
    const size_t size = lane_size(type);
    const size_t bytes = count * size;
    const char *const nearer = weight < 0.5 ? below : above;
    const double factor = weight < 0.5 ? weight : -(1 - weight);

    /* Apply the formula to all elements, in a loop that the compiler vectorizes. */
    for (size_t at = 0; at < bytes; at += size) {
        const double result = load_float(type, nearer + at) + (load_float(type, above + at) - load_float(type, below + at)) * factor;
        const float single = (float)result;
        memcpy(results + at, type == ST_F32 ? (const void *)&single : &result, size);
    }

    /* Correct the results for equal elements and NaN, a vector at a time. */
    vec is_special = v_zero();
    for (size_t at = 0; at + VECTOR_BYTES <= bytes; at += VECTOR_BYTES)
        is_special |= keep_equal(type, below + at, above + at, results + at);

    /* Scalar code corrects the elements after the last whole vector, or all of them if some result was not finite. */
    for (size_t at = v_any(is_special) ? 0 : bytes - bytes % VECTOR_BYTES; at < bytes; at += size) {
        if (!(load_float(type, below + at) < load_float(type, above + at)))
            memcpy(results + at, below + at, size);
        else if (!isfinite(load_float(type, results + at)))
            st_quantile_between(type, below + at, above + at, weight, type, results + at);
    }
}

/* Integers of up to 32 bits are exact as doubles, so none needs special care. */
static void interpolate_integers_evenly(st_dtype dtype, const char *below, const char *above, double weight, size_t count,
                                        double *restrict results) {
    const size_t size = (size_t)st_dtype_size(dtype);
    const double factor = weight < 0.5 ? weight : -(1 - weight);
    double a[CHUNK], b[CHUNK];
    const double *const nearer = weight < 0.5 ? a : b;

    for (size_t first = 0; first < count; first += CHUNK) {
        const size_t some = st_min(count - first, CHUNK);
        to_doubles(dtype, below + first * size, some, a);
        to_doubles(dtype, above + first * size, some, b);
        for (size_t i = 0; i < some; i++) results[first + i] = nearer[i] + (b[i] - a[i]) * factor;
    }
}

static int interpolate_evenly(st_dtype dtype, const void *below, const void *above, double weight, size_t count, void *results) {
    if (!(weight > 0 && weight < 1)) return 0;

    switch (dtype) {
        case ST_F32: interpolate_floats_evenly(ST_F32, below, above, weight, count, results); return 1;
        case ST_F64: interpolate_floats_evenly(ST_F64, below, above, weight, count, results); return 1;
        case ST_F16:
        case ST_BF16:
        case ST_I64:
        case ST_U64: return 0;
        default: interpolate_integers_evenly(dtype, below, above, weight, count, results); return 1;
    }
}
