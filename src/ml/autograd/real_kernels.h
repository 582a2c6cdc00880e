/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * real_kernels.h - kernel tables for the fused autograd operations, one per instruction set and dtype (f32, f64). Pointers refer to that
 * dtype.
 *
 * If `add` is set, a kernel accumulates into its output.
 */
#ifndef ST_AUTOGRAD_REAL_KERNELS_H
#define ST_AUTOGRAD_REAL_KERNELS_H

#include <stddef.h>
#include <stdint.h>

#include "base/processor.h"
#include "spiraltorch/dtype.h"

/* The scalars of an Adam step, including bias correction. */
typedef struct st_adam {
    double rate, momentum, memory, epsilon;
    double decay; /* decoupled weight decay: weights first shrink by rate * decay */
    double pull;  /* L2 penalty: pull * weight is added to the gradient */
    double momentum_share, memory_share;
    double momentum_complement, memory_complement; /* 1 - momentum and 1 - memory */
} st_adam;

/* One term of a weighted sum of rows. */
typedef struct st_weighted {
    const void *row;
    double weight;
} st_weighted;

/* How a norm has normalized a row: to ((x * prescale - mean) - residual) * scale. An ordinary row has prescale 1 and residual 0. */
typedef struct st_row_statistics {
    double prescale, mean, residual, scale;
} st_row_statistics;

/* The elements of one channel of a batch: `runs` of `length`, which begin `stride` apart. */
typedef struct st_channel {
    size_t runs, length, stride;
} st_channel;

/* How batch norm maps a channel: to ((x - mean) - residual) * scale * weight + bias. */
typedef struct st_channel_norm {
    double mean, residual, scale, weight, bias;
} st_channel_norm;

/* A mask of attention scores: bools that are true for the visible keys, or numbers to add. `elements` is NULL if there is none. */
typedef struct st_score_mask {
    const void *elements;
    int is_bool;
    int64_t row_stride, col_stride;
} st_score_mask;

/* What to do with nonzero attention weights below e^-64, or e^-512 for doubles. They or their products may be subnormal. */
typedef enum st_tiny_weights {
    ST_KEEP_TINY,
    ST_DROP_TINY, /* replace them with 0 */
    ST_SCALE_TINY /* multiply all weights of the tile by 2^64, or 2^256 for doubles */
} st_tiny_weights;

enum { ST_SOFTMAX_COLUMNS = 512 };

typedef struct st_real_kernels {
    void (*fill)(size_t count, double number, void *to, int add);
    void (*add_scaled)(size_t count, double factor, const void *from, void *to, int add); /* to (+)= factor * from */
    void (*shrink)(size_t count, double factor, void *numbers);
    double (*sum)(size_t count, const void *x);
    void (*column_means)(size_t rows, size_t cols, const void *x, void *means); /* accumulated in double */
    double (*squares)(size_t count, const void *x);
    double (*dot)(size_t count, const void *a, const void *b);
    /* to (+)= the weighted sum of rows of `cols` elements, added in order. */
    void (*combine)(size_t cols, size_t count, const st_weighted *rows, void *to, int add);
    /* Returns 0 if any element is infinite or NaN. */
    int (*all_finite)(size_t count, const void *x);

    /* The index of the first maximum; NaN is largest. count must not be 0. */
    size_t (*first_largest)(size_t count, const void *x);

    /* Softmax of each row, or log-softmax with `logs`. In both cases, softmax_back takes the forward output y. */
    void (*softmax)(size_t rows, size_t cols, const void *x, void *y, int logs);
    void (*softmax_back)(size_t rows, size_t cols, const void *y, const void *dy, void *dx, int add, int logs);
    /* The same for each of `cols` columns, at most ST_SOFTMAX_COLUMNS, of `rows` rows that are `stride` apart. NULL for f64. */
    void (*softmax_columns)(size_t rows, size_t cols, size_t stride, const void *x, void *y, int logs);
    void (*softmax_columns_back)(size_t rows, size_t cols, size_t stride, const void *y, const void *dy, void *dx, int add, int logs);
    /* y += exp(x) * factor, or y = exp(x) * factor without `add`. */
    void (*scaled_exp)(size_t count, const void *x, double factor, void *y, int add);

    /*
     * y = (x - mean) * scale * weight + bias, where scale = 1 / sqrt(variance + epsilon). Saves each row's statistics. If centred is
     * 0, the mean is taken as 0 (RMS norm). weight and bias may be NULL.
     */
    void (*norm)(size_t rows, size_t cols, int centred, double epsilon, const void *x, const void *weight, const void *bias, void *y,
                 st_row_statistics *statistics);
    /* Computes dx, and adds the weight and bias gradients to by_weight and by_bias, which may be NULL. */
    void (*norm_back)(size_t rows, size_t cols, int centred, const void *x, const void *weight, const st_row_statistics *statistics,
                      const void *dy, void *dx, int add, double *by_weight, double *by_bias);

    /* The sums of x * prescale - mean, and of its square. */
    void (*channel_moments)(const st_channel *channel, const void *x, double prescale, double mean, double moments[2]);
    /* The sums of dy, and of dy * (x - mean) * scale. */
    void (*channel_slopes)(const st_channel *channel, const void *x, const void *dy, double mean, double scale, double slopes[2]);
    void (*channel_norm)(const st_channel *channel, const st_channel_norm *norm, const void *x, void *y);
    /* dx (+)= weight * scale * (dy - means[0] - (x - mean) * scale * means[1]). */
    void (*channel_norm_back)(const st_channel *channel, const st_channel_norm *norm, const double means[2], const void *x, const void *dy,
                              void *dx, int add);

    /* Max pooling of `count` windows of lines x cols, `stride` apart. Also writes the index of each maximum; x is at index `from`. */
    void (*pool)(size_t count, size_t lines, size_t cols, size_t stride, size_t width, const void *x, int32_t from, void *y,
                 int32_t *places);

    /*
     * Unnormalized softmax of a tile of attention scores. Scales and masks the scores, hides the columns from seen + row + 1 on, and
     * replaces each score with exp(score - largest). Writes each row's sum, which is 0 if all of it is hidden.
     * Returns whether there were tiny weights, to which it has applied `tiny`.
     */
    int (*attend)(size_t rows, size_t cols, int64_t seen, double scale, const st_score_mask *mask, st_tiny_weights tiny, void *scores,
                  void *sums);
    /* Divides each row by its sum, unless that is 0. */
    void (*divide_rows)(size_t rows, size_t cols, size_t stride, const void *sums, void *numbers);
    /* Converts the gradient of normalized weights in place to the gradient of the unscaled scores. */
    void (*attend_back)(size_t rows, size_t cols, double scale, const void *weights, void *slopes);

    /* Optimizer steps. velocity is NULL for SGD without momentum. */
    void (*descend)(size_t count, double rate, double momentum, double pull, int nesterov, int first, void *weights, const void *gradient,
                    void *velocity);
    void (*adam)(size_t count, const st_adam *adam, void *weights, const void *gradient, void *mean, void *square);
    /* squares and moves are the running means of squared gradients and squared updates. complement is 1 - memory. */
    void (*adadelta)(size_t count, double rate, double memory, double complement, double epsilon, double pull, void *weights,
                     const void *gradient, void *squares, void *moves);
} st_real_kernels;

const st_real_kernels *st_real_kernels_for(st_isa isa, st_dtype dtype);

extern const st_real_kernels st_real_kernels_f32_portable, st_real_kernels_f32_avx2, st_real_kernels_f32_avx512;
extern const st_real_kernels st_real_kernels_f64_portable, st_real_kernels_f64_avx2, st_real_kernels_f64_avx512;

#endif
