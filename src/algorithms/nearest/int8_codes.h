/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * int8_codes.h - 8-bit scalar quantization of rows and queries, and a proved upper bound on their similarity.
 *
 * Let y be a row and p a query, both divided by their norm in double precision for cosine. The similarity S is p.y, or -|p - y|^2 / 2 for
 * l2. Rows near each other share a center c, and r = y - c. With w = p - alpha c,
 *
 *     S = K + alpha t + w.r        l2            alpha = 1            K = -|w|^2 / 2    t = -|r|^2 / 2
 *                                  dot, cosine   alpha ~ p.c / c.c    K = p.c           t = c.r         (true for any alpha)
 *
 * K depends only on the query, and t only on the row. Round r to a X and w to b Q, where X and Q are integers in [-127, 127]. Then
 * w.r = a b Q.X + (w - b Q).(a X) + w.(r - a X), and the Cauchy-Schwarz inequality gives
 *
 *     S - K <= a b Q.X + alpha t + |w - b Q| |a X| + |w| |r - a X|.                                                              (1)
 *
 * For example, let c = 0, r = (127, 50.4) and w = (0.3, 127), so that a = b = 1, X = (127, 50) and Q = (0, 127). The right side is
 * 6350 + 0.3 * 136.5 + 127 * 0.4 = 6441.75, and w.r = 6438.9.
 *
 * A kernel computes the right side in float32 as U = (Q.X) scale_x scale_q + weight offset + error_q length + norm error_x, and discards
 * the row if U is below the query's limit. Claim: if the row's value v, as nearest.h rounds it, is at least as good as the value from which
 * the limit was made, then U >= limit. Proof, with d <= 2^15 columns, R = |a X| + |r - a X| >= |r|, and e = 2^-20:
 *
 * 1. Q.X is exact: 255 * 127 * d < 2^31, and st_code_query keeps 16-bit partial sums in range. a, b and alpha are floats by definition.
 * 2. A sum of d terms in double precision errs by less than 2^-37 of their magnitudes (Higham, "Accuracy and Stability of Numerical
 *    Algorithms", section 3.1). The stored norms are raised by the factor 1 + e, which covers that and their conversion to float.
 * 3. In U, a term is rounded at most six times, with or without fused operations. That changes it by less than e / 2 of its magnitude.
 *    - For the last two terms of (1), the rest of the factor 1 + e covers this.
 *    - |a b Q.X| <= (|w| + |w - b Q|) R. Also, r and w are rounded once per element, which changes w.r by less than 2^-51 |w| R.
 *    - For dot and cosine, |alpha t| <= |alpha| |c| R <= 1.001 |p| R. The errors of t, as a sum and as a float, are below 2^-23 |c| R.
 *    Adding e (|w| + |w - b Q| + |p|) to both error_q and norm raises U by that much times R, which covers all of these. For l2, |p| is
 *    not needed: offset is (1 - e) t, which exceeds t by more than its rounding errors.
 * 4. For dot and cosine, v differs from S by less than 2^-36 |p| (|c| + R). The part with R is within the slack of step 3, and K errs by
 *    less than 2^-37 |p| |c|. For l2, -v / 2 and K have relative errors below 2^-36. st_code_limit subtracts 2^-34 of these magnitudes,
 *    and rounds down.
 * 5. Nothing overflows, because |r|, |c|, |p| and |alpha| are at most 2^40. Any other row, or one with NaN, gets an infinite error_x. Any
 *    other query gets no limit. For cosine, the same holds if a squared norm is outside [2^-200, 2^200], except that a zero row has y = 0.
 * 6. Underflow adds less than 2^-105 to U, and st_code_limit subtracts 2^-100. It cannot shrink a stored norm, which is raised by 2^-60.
 *
 * The codes are stored in index files, so their layout is fixed, and is the same for all processors.
 */
#ifndef ST_NEAREST_INT8_CODES_H
#define ST_NEAREST_INT8_CODES_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "spiraltorch/nearest.h"

/* A row's code is the bytes X + 128, padded with 128 to a multiple of 16, followed by these terms. */
typedef struct st_code_terms {
    float scale;  /* a */
    float length; /* at least |a X| */
    float error;  /* at least |r - a X|; infinite if the row must always be compared exactly */
    float offset; /* t */
} st_code_terms;

enum { ST_CODE_ZERO = 128 };

/* Return the number of padded bytes of a code, and its size with the terms. */
static inline size_t st_code_depth(size_t cols) { return (cols + 15) / 16 * 16; }
static inline size_t st_code_size(size_t cols) { return st_code_depth(cols) + sizeof(st_code_terms); }

/* Whether such rows can have codes. Narrower dtypes and shorter rows would gain little. */
static inline int st_codes_suit(st_dtype dtype, int32_t metric, int64_t cols) {
    return (dtype == ST_F32 || dtype == ST_F64) && metric <= ST_NEAREST_COSINE && cols >= 32 && cols <= 1 << 15;
}

/* Rows for which st_codes_suit is true. */
typedef struct st_code_source {
    st_dtype dtype;
    int32_t metric;
    size_t cols;
    const char *vectors;
    const double *squares;    /* for cosine, the squared norms from st_nearest_measure */
    const char *const *table; /* NULL if the rows are contiguous; otherwise the address of each, in place of `vectors` */
} st_code_source;

/*
 * Estimates the mean of rows [first, first + count) from a sample without outliers, and writes it to center. count is at least 1. Returns
 * whether it is a much better center for these rows than `current`, or 1 if that is NULL.
 */
int st_code_center(const st_code_source *source, int64_t first, int64_t count, const float *current, float *center);

/* Whether two centers have the same bits, so that their codes are interchangeable. */
static inline int st_code_same_center(size_t cols, const void *a, const void *b) {
    return a == b || memcmp(a, b, cols * sizeof(float)) == 0;
}

/* Writes the code of one row: st_code_size bytes, which are the same on all processors. */
void st_code_row(const st_code_source *source, int64_t row, const float *center, uint8_t *code);

/* The terms of a query. */
typedef struct st_query_terms {
    float scale;  /* b */
    float norm;   /* at least |w| */
    float error;  /* at least |w - b Q| */
    float weight; /* alpha */
    int32_t sum;  /* of Q */
    double base;  /* K, or NaN if the query gets no limit */
    double size;  /* the magnitude that the error of K is relative to */
} st_query_terms;

/* How a kernel reads a query. */
typedef struct st_query_layout {
    size_t step;   /* bytes from the codes of four columns to those of the next four */
    size_t shared; /* codes that share a 16-bit sum: 0, 2 for st_dot4, or 8 for st_dot16; see int8_dot.h */
} st_query_layout;

/*
 * Writes Q for a query with the squared norm `squares`, and returns its terms. work is scratch space for st_code_depth(cols) doubles.
 */
st_query_terms st_code_query(int32_t metric, size_t cols, const double *query, double squares, const float *center, st_query_layout layout,
                             double *work, int8_t *codes);

/* Returns the limit for rows whose value is at least as good as `value`, or -infinity if there is none. */
float st_code_limit(int32_t metric, const st_query_terms *terms, double value);

#endif
