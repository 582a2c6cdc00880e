/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * primitives.h - the few tape operations from which all other tensor operators are composed: map, reduce, scan, take, put and sort.
 *
 * They accept values of any dtype (tensor_dtype.h) and any strides, and have gradients of every order. Results are new contiguous values,
 * and are bit-identical for any number of threads. Like other operations (autograd.h), they store an error on the tape and return the
 * error value, so that calls can be nested. The errors are ST_E_ARGUMENT, ST_E_MEMORY, and ST_E_RANGE for an index out of range. An axis
 * may be negative, to count from the last.
 *
 *     const st_operand operands[] = {{.value = x}, {.dtype = ST_F64, .real = 0.01}};
 *     st_value *y = st_value_map(tape, ST_MAP_LEAKY_RELU, 2, operands, 0);
 *     st_value *total = st_value_reduce(y, ST_REDUCE_SUM, 0, NULL, 0);
 */
#ifndef SPIRALTORCH_PRIMITIVES_H
#define SPIRALTORCH_PRIMITIVES_H

#include <stdint.h>

#include "autograd.h"
#include "elementwise_list.h"
#include "export.h"
#include "status.h"
#include "tensor_dtype.h"

#ifdef __cplusplus
extern "C" {
#endif

/* ---- elementwise operators ---- */

/* ST_MAP_ADD, ST_MAP_EXP and so on, one per entry of elementwise_list.h. ST_MAP_COUNT may grow in later versions. */
#define ST_MAP_ENUMERATOR(NAME, ...) ST_MAP_##NAME,
enum { ST_ELEMENTWISE_LIST(ST_MAP_ENUMERATOR) ST_MAP_COUNT };
#undef ST_MAP_ENUMERATOR

/* The largest number of operands of an elementwise operator. */
enum { ST_MAP_OPERANDS = 4 };

/* A value, or a plain number if `value` is NULL. */
typedef struct st_operand {
    st_value *value;
    st_dtype dtype;    /* of a number: ST_BOOL, ST_I64, ST_F64 or ST_C128 */
    int64_t integer;   /* for ST_BOOL and ST_I64 */
    double real, imag; /* for ST_F64 and ST_C128 */
} st_operand;

/* An operator's name in lower case, such as "exp"; NULL if op is not an operator. A static string. Thread-safe. */
ST_API const char *st_map_name(int32_t op);

/*
 * The common dtype of operands, by PyTorch's rules: the highest category (bool < integer < float < complex) wins, and within it values with
 * axes take precedence over values without, and those over numbers. A float number counts as default_float, which is a float dtype.
 * Returns 0 if count < 1 or an operand is invalid.
 */
ST_API st_dtype st_result_type(int32_t count, const st_operand *operands, st_dtype default_float);

/*
 * Applies an elementwise operator to its `count` operands, which are broadcast as in NumPy and promoted by st_result_type. default_float
 * is also the dtype of exp(integer) and the like; 0 means the tape's dtype. The halves are computed in f32. Integers wrap around, and
 * integer division by zero gives 0. u16, u32 and u64 are supported only by ST_MAP_COPY.
 */
ST_API st_value *st_value_map(st_tape *tape, int32_t op, int32_t count, const st_operand *operands, st_dtype default_float);

/*
 * Like st_value_map, but overwrites the elements of `out` and calls st_value_changed; nothing is recorded. The operands are broadcast to
 * the shape of `out`, and may overlap it. Except for ST_MAP_COPY, the result's category must not be higher than that of `out`.
 * Returns the tape's status. On failure, `out` is unchanged.
 */
ST_API st_status st_value_map_into(st_value *out, int32_t op, int32_t count, const st_operand *operands, st_dtype default_float);

/* A copy of x in any dtype. Floats are truncated to integers, and complex numbers lose their imaginary part. */
ST_API st_value *st_value_convert(st_value *x, st_dtype dtype);

/* Joins values along an axis, in their common dtype. Their other axes must be equal. */
ST_API st_value *st_value_join(int32_t count, st_value *const *values, int32_t axis);

/* The numbers start + i * step for i < count. They are computed in i64 if both operands are integers, otherwise in f64. */
ST_API st_value *st_tape_arange(st_tape *tape, st_dtype dtype, int64_t count, const st_operand *start, const st_operand *step);

/* ---- reductions and scans ---- */

enum {
    ST_REDUCE_SUM = 0,
    ST_REDUCE_PROD = 1,
    ST_REDUCE_MAX = 2,
    ST_REDUCE_MIN = 3,
    ST_REDUCE_ARGMAX = 4,
    ST_REDUCE_ARGMIN = 5,
    ST_REDUCE_MEAN = 6,      /* st_value_reduce only */
    ST_REDUCE_ANY = 7,       /* st_value_reduce only */
    ST_REDUCE_ALL = 8,       /* st_value_reduce only */
    ST_REDUCE_LOGSUMEXP = 9, /* st_value_scan only */
    ST_REDUCE_SET = 10       /* st_value_put only */
};

/*
 * Reduces x over `count` distinct axes, or over all if `axes` is NULL. With keep = 1, these axes remain with size 1.
 * - Sums and products accumulate in double precision or i64. For integers and bool they return i64. MEAN needs floats or complex numbers.
 * - MAX and MIN propagate NaN. Equal extremes share the gradient evenly.
 * - ARGMAX and ARGMIN return the row-major i64 position, within the reduced axes, of the first extreme or NaN.
 * - ANY and ALL return bool.
 */
ST_API st_value *st_value_reduce(st_value *x, int32_t kind, int32_t count, const int32_t *axes, int32_t keep);

/*
 * The running reduction along an axis, from the first element, or from the last with reverse = 1. LOGSUMEXP needs floats. ARGMAX and ARGMIN
 * give the latest of equal extremes, and that element receives the gradient of MAX and MIN.
 */
ST_API st_value *st_value_scan(st_value *x, int32_t kind, int32_t axis, int32_t reverse);

/* ---- indexing ---- */

/* Which elements of a value to take or put. Indices have an integer dtype. */
typedef struct st_indexing {
    uint32_t struct_size; /* sizeof(st_indexing) */
    int32_t axis;         /* the first indexed axis */
    int32_t count;        /* the number of indexed axes, which are consecutive */
    /*
     * 0: the indices are broadcast together, and their axes replace the indexed ones, as in NumPy's x[:, i, j]. Negative indices
     *    count from the end.
     * 1: there is one index, with as many axes as x, and it gives the shape, as in PyTorch's gather. Its other axes may be
     *    shorter than those of x. Negative indices are out of range.
     */
    int32_t along;
    st_value *const *indices; /* one per indexed axis */
} st_indexing;

/* Gathers elements of x. The cost is proportional to the size of the result. */
ST_API st_value *st_value_take(st_value *x, const st_indexing *indexing);

/*
 * Returns a copy of x in which each indexed element is combined with the corresponding element of `source`, in row-major order of the
 * indices. source is converted to the dtype of x, and broadcast to the shape that st_value_take would give. kind is ST_REDUCE_SET, _SUM,
 * _PROD, _MAX or _MIN. _PROD has no gradient. Sums and products of f16 and bf16 are accumulated in f32, and rounded once.
 */
ST_API st_value *st_value_put(st_value *x, const st_indexing *indexing, const st_operand *source, int32_t kind);

/* Like st_value_put, but in place and unrecorded, as st_value_map_into is. The cost is proportional to the number of indexed elements. */
ST_API st_status st_value_put_into(st_value *x, const st_indexing *indexing, const st_operand *source, int32_t kind);

/* The coordinates of the nonzero elements in row-major order, as an i64 matrix with one column per axis of x. */
ST_API st_value *st_value_nonzero(st_value *x);

/* ---- order ---- */

/*
 * Returns the ranks [lo, hi) of the stable sort of x along an axis, using the selection engine (rank.h). NaN is largest. *indices receives
 * their i64 positions on the axis as another result, or NULL on failure.
 */
ST_API st_value *st_value_sort(st_value *x, int32_t axis, int32_t descending, int64_t lo, int64_t hi, st_value **indices);

/*
 * Like st_value_sort in ascending order, for `count` windows of `width` ranks each. They start at first_ranks, may overlap, and follow each
 * other along the axis of the result. On a GPU, up to 16 windows of long rows share their passes over the data.
 */
ST_API st_value *st_value_sort_windows(st_value *x, int32_t axis, int64_t count, const int64_t *first_ranks, int64_t width,
                                       st_value **indices);

enum { ST_INDICES_OMIT_NAN = 1, ST_INDICES_FIRST_EQUAL = 2 };

/*
 * Locates 1 to 8 quantiles along an axis of x, a value of f32, f16 or bf16 on a GPU, without sorting or waiting. For host data, use
 * quantile.h. The result has i64 indices along that axis: one for each q, or for ST_QUANTILE_LINEAR and _MIDPOINT those of its lower and
 * upper neighbor. *weights then receives their f32 weights, and otherwise NULL. The other methods are _LOWER, _HIGHER and _NEAREST.
 * Each q is a multiple of 2^-64, as are all from 2^-12 to 1. A row with a NaN gives its first NaN, unless flags has ST_INDICES_OMIT_NAN and
 * the row has a number. Of equal elements, the index is that of a stable sort, or with ST_INDICES_FIRST_EQUAL the first.
 */
ST_API st_value *st_value_quantile_indices(st_value *x, int32_t axis, int64_t count, const double *q, int32_t method, int32_t flags,
                                           st_value **weights);

/*
 * st_quantile_between (quantile.h) for f32 values on a GPU, in one dispatch, and within 2^-22 of the larger neighbor's magnitude. The last
 * axis of `neighbors` has the lower and the upper neighbor of each quantile in turn, and that of the result is half as long. `weights` has
 * the shape of `neighbors`. `maxima` is NULL, or has that shape with a last axis of 1; where it is NaN, so are the row's results.
 * Other arguments, and those that require a gradient, give ST_E_ARGUMENT.
 */
ST_API st_value *st_value_quantile_between(st_value *neighbors, st_value *weights, st_value *maxima);

/*
 * For each element of x, the first i64 position at which inserting it keeps the last axis of `sorted` ascending, or with right = 1 the last
 * such position. NaN is largest. `sorted` has one axis, or the same leading axes as x.
 */
ST_API st_value *st_value_searchsorted(st_value *sorted, st_value *x, int32_t right);

#ifdef __cplusplus
}
#endif

#endif
