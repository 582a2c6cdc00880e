/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* attention_kernels.inc - the part of real_kernels.inc that turns attention scores into weights, and its gradient. */
#include "base/min_max.h"

/* exp(score) is tiny below the first of these, and rounds to 0 below the second. */
static const REAL F(tiny_score) = sizeof(REAL) == 4 ? -64 : -512;
static const REAL F(zero_score) = sizeof(REAL) == 4 ? -104 : -746;

INLINE void F(mask_row)(size_t count, const st_score_mask *mask, int64_t first, const int64_t stride, REAL *restrict scores) {
    const uint8_t *visible = mask->elements;
    const REAL *added = mask->elements;
    if (mask->is_bool)
        for (size_t i = 0; i < count; i++) scores[i] = visible[first + (int64_t)i * stride] ? scores[i] : -(REAL)INFINITY;
    else
        for (size_t i = 0; i < count; i++) scores[i] += added[first + (int64_t)i * stride];
}

INLINE size_t F(visible_keys)(size_t row, size_t cols, int64_t seen) {
    const int64_t end = seen + (int64_t)row + 1;
    if (end < 0) return 0;
    return (uint64_t)end < cols ? (size_t)end : cols;
}

/* Subtracts a row's largest score, and returns whether a weight will be tiny or 0. */
static int F(shift_scores)(size_t count, REAL *scores) {
    const REAL largest = F(largest_of)(count, scores), shift = largest == -(REAL)INFINITY ? 0 : largest;
    int has_low = 0; /* 0 or -1, like the result of a SIMD comparison */
    for (size_t i = 0; i < count; i++) {
        scores[i] -= shift;
        has_low |= -(scores[i] < F(tiny_score));
    }
    return has_low != 0;
}

static int F(has_tiny_weights)(size_t count, const REAL *scores) {
    int has_tiny = 0;
    for (size_t i = 0; i < count; i++) has_tiny |= -((scores[i] < F(tiny_score)) & (scores[i] >= F(zero_score)));
    return has_tiny != 0;
}

/* Replaces scores by weights. A tiny weight is exp(score - tiny_score) times a constant, so that exp itself never underflows. */
static void F(weigh_scores)(size_t count, int has_low, st_tiny_weights tiny, REAL *scores) {
    if (!has_low) {
        for (size_t i = 0; i < count; i++) scores[i] = F(exp)(scores[i]);
        return;
    }
    const REAL scale = (REAL)(sizeof(REAL) == 4 ? 0x1p64 : 0x1p256);
    const REAL factor = tiny == ST_SCALE_TINY ? scale : 1;
    const REAL tiny_factor = tiny == ST_DROP_TINY ? 0 : factor * F(exp)(F(tiny_score));
    for (size_t first = 0; first < count; first += F(BLOCK)) {
        const size_t length = st_min(count - first, F(BLOCK));
        REAL *block = scores + first, factors[F(BLOCK)];
        /* In one loop, compilers would evaluate exp for the unclamped scores too. */
        for (size_t i = 0; i < length; i++) {
            const int is_low = block[i] < F(tiny_score), is_zero = block[i] < F(zero_score);
            const REAL raised = is_low ? block[i] - F(tiny_score) : block[i];
            const REAL own_factor = is_low ? tiny_factor : factor;
            block[i] = is_zero ? 0 : raised;
            factors[i] = is_zero ? 0 : own_factor;
        }
        for (size_t i = 0; i < length; i++) block[i] = F(exp)(block[i]) * factors[i];
    }
}

static int F(attend)(size_t rows, size_t cols, int64_t seen, double scale, const st_score_mask *mask, st_tiny_weights tiny, void *of_scores,
                     void *to_sums) {
    REAL *const all = of_scores, *sums = to_sums;
    int has_low = 0;
    for (size_t row = 0; row < rows; row++) {
        REAL *scores = all + row * cols;
        const size_t count = F(visible_keys)(row, cols, seen);
        for (size_t i = 0; i < count; i++) scores[i] *= (REAL)scale;
        if (mask->elements != NULL && mask->col_stride == 1)
            F(mask_row)(count, mask, (int64_t)row * mask->row_stride, 1, scores);
        else if (mask->elements != NULL)
            F(mask_row)(count, mask, (int64_t)row * mask->row_stride, mask->col_stride, scores);
        has_low |= F(shift_scores)(count, scores);
        for (size_t i = count; i < cols; i++) scores[i] = 0;
    }
    const int has_tiny = has_low && F(has_tiny_weights)(rows * cols, all);
    if (!has_tiny) tiny = ST_KEEP_TINY;
    /* If few keys are hidden, the exponentials are one long loop, which is faster than many short ones. */
    const int is_flat = F(visible_keys)(0, cols, seen) + F(LANES) >= cols;
    if (is_flat) F(weigh_scores)(rows * cols, has_low, tiny, all);
    for (size_t row = 0; row < rows; row++) {
        REAL *weights = all + row * cols;
        const size_t count = F(visible_keys)(row, cols, seen), padded = st_min(st_round_up(count, F(LANES)), cols);
        if (!is_flat) F(weigh_scores)(padded, has_low, tiny, weights);
        sums[row] = F(total_of)(count, weights);
        for (size_t i = count; i < cols; i++) weights[i] = 0;
    }
    return has_tiny;
}

static void F(divide_rows)(size_t rows, size_t cols, size_t stride, const void *of_sums, void *numbers) {
    const REAL *sums = of_sums;
    for (size_t row = 0; row < rows; row++) {
        REAL *line = (REAL *)numbers + row * stride;
        const REAL share = sums[row] == 0 ? 0 : 1 / sums[row];
        for (size_t i = 0; i < cols; i++) line[i] *= share;
    }
}

static void F(attend_back)(size_t rows, size_t cols, double given_scale, const void *of_weights, void *of_slopes) {
    const REAL *restrict weights = of_weights, scale = (REAL)given_scale;
    REAL *restrict slopes = of_slopes;
    for (size_t row = 0; row < rows; row++, weights += cols, slopes += cols) {
        const REAL sum = F(dot)(cols, weights, slopes);
        for (size_t i = 0; i < cols; i++) slopes[i] = scale * weights[i] * (slopes[i] - sum);
    }
}
