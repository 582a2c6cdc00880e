/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * norm_kernels.inc - layer and RMS normalization of rows; a part of the template real_kernels.inc.
 *
 * An ordinary row takes one pass for its mean and one for its variance. That fails if squares overflow or underflow, or if the rounding
 * error of the mean is not small beside the deviation: the f32 mean of {1e7, 1e7 + 1} is off by a whole standard deviation. Such a row is
 * scaled by a power of two, which is exact, and the mean of its deviations is subtracted as a second part of its mean (the corrected
 * two-pass algorithm of Chan, Golub and LeVeque, 1983).
 */

/* Writes x - mean to y, and returns whether that is accurate. The mean is 0 unless `subtracts_mean`. */
static inline int F(center_ordinary)(size_t cols, int subtracts_mean, REAL epsilon, const REAL *x, REAL *y, st_row_statistics *row) {
    const REAL mean = subtracts_mean ? F(total_of)(cols, x) / (REAL)cols : 0;
    for (size_t i = 0; i < cols; i++) y[i] = x[i] - mean;
    const REAL scale = 1 / F(sqrt)(F(dot)(cols, y, y) / (REAL)cols + epsilon);
    *row = (st_row_statistics){.prescale = 1, .mean = (double)mean, .scale = (double)scale};
    return scale > (REAL)0x1p-40 && scale < (REAL)0x1p40 && F(fabs)(mean) * scale < 16;
}

/* Writes (x * prescale - mean) - residual to y, for any row. */
static void F(center_extreme)(size_t cols, int subtracts_mean, double epsilon, const REAL *x, REAL *y, st_row_statistics *row) {
    for (size_t i = 0; i < cols; i++) y[i] = F(fabs)(x[i]);
    const double magnitude = fmax((double)F(largest_of)(cols, y), sqrt(epsilon));
    const double limit = sizeof(REAL) == sizeof(float) ? 0x1p126 : 0x1p1022; /* keeps the prescale a normal number */
    const REAL prescale = isfinite(magnitude) ? (REAL)ldexp(1, -ilogb(fmin(fmax(magnitude, 1 / limit), limit))) : 1;
    REAL parts[2] = {0};
    for (size_t i = 0; i < cols; i++) y[i] = x[i] * prescale;
    for (int part = 0; subtracts_mean && part < 2; part++) {
        const REAL mean = parts[part] = (REAL)(F(sum)(cols, y) / (double)cols);
        for (size_t i = 0; i < cols; i++) y[i] -= mean;
    }
    const double deviation = sqrt(F(squares)(cols, y) / (double)cols);
    if (deviation == 0 && magnitude > sqrt(epsilon)) /* A constant row: only epsilon counts, and the prescale could make it underflow. */
        *row = (st_row_statistics){.prescale = 1, .mean = subtracts_mean ? (double)x[0] : 0, .scale = 1 / sqrt(epsilon)};
    else
        *row = (st_row_statistics){.prescale = (double)prescale,
                                   .mean = (double)parts[0],
                                   .residual = (double)parts[1],
                                   .scale = 1 / hypot(deviation, sqrt(epsilon) * (double)prescale)};
}

static void F(norm)(size_t rows, size_t cols, int centred, double epsilon, const void *from, const void *of_weight, const void *of_bias,
                    void *to, st_row_statistics *statistics) {
    const REAL *x = from, *weight = of_weight, *bias = of_bias;
    REAL *restrict y = to;
    for (st_row_statistics *row = statistics; row < statistics + rows; row++, x += cols, y += cols) {
        if (!F(center_ordinary)(cols, centred, (REAL)epsilon, x, y, row)) F(center_extreme)(cols, centred, epsilon, x, y, row);
        const REAL scale = (REAL)row->scale;
        if (weight == NULL)
            for (size_t i = 0; i < cols; i++) y[i] *= scale;
        else if (bias == NULL)
            for (size_t i = 0; i < cols; i++) y[i] = y[i] * scale * weight[i];
        else
            for (size_t i = 0; i < cols; i++) y[i] = y[i] * scale * weight[i] + bias[i];
    }
}

INLINE REAL F(centered)(REAL x, st_row_statistics row) { return (x * (REAL)row.prescale - (REAL)row.mean) - (REAL)row.residual; }

/* Adds g and g (x - mean) of the columns from `first` to one lane each. */
INLINE void F(norm_sums)(size_t lanes, size_t first, const REAL *x, st_row_statistics row, const REAL *weight, const REAL *dy,
                         REAL *restrict sums, REAL *restrict products) {
    for (size_t lane = 0, i = first; lane < lanes; lane++, i++) {
        const REAL g = weight != NULL ? dy[i] * weight[i] : dy[i];
        sums[lane] += g;
        products[lane] += g * F(centered)(x[i], row);
    }
}

/* With n = (x - mean) scale and g = dy weight: dx = scale (g - mean(g) - n mean(g n)), the second term only if rows are centered. */
INLINE void F(norm_row_back)(size_t cols, int centred, const REAL *x, st_row_statistics row, const REAL *weight, const REAL *dy,
                             REAL *restrict dx, int add, double *restrict by_weight) {
    const REAL scale = (REAL)row.scale, prescale = (REAL)row.prescale;
    if (dx != NULL) {
        REAL sums[F(LANES)] = {0}, products[F(LANES)] = {0}, sum = 0, product = 0;
        for (size_t first = 0; first < cols; first += F(LANES)) {
            const size_t lanes = cols - first < F(LANES) ? cols - first : F(LANES);
            if (lanes == F(LANES)) /* a constant count vectorizes */
                F(norm_sums)(F(LANES), first, x, row, weight, dy, sums, products);
            else
                F(norm_sums)(lanes, first, x, row, weight, dy, sums, products);
        }
        for (int lane = 0; lane < F(LANES); lane++) {
            sum += sums[lane];
            product += products[lane];
        }
        const REAL less = centred ? sum / (REAL)cols : 0, along = product * scale * scale / (REAL)cols;
        for (size_t i = 0; i < cols; i++) {
            const REAL g = weight != NULL ? dy[i] * weight[i] : dy[i];
            dx[i] = (add ? dx[i] : 0) + scale * (g - less - F(centered)(x[i], row) * along) * prescale;
        }
    }
    if (by_weight != NULL)
        for (size_t i = 0; i < cols; i++) by_weight[i] += (double)(dy[i] * F(centered)(x[i], row) * scale);
}

/* Rows add up to the double sums in order. */
static void F(norm_back)(size_t rows, size_t cols, int centred, const void *of_x, const void *weight, const st_row_statistics *statistics,
                         const void *of_dy, void *to, int add, double *restrict by_weight, double *restrict by_bias) {
    const REAL *x = of_x, *dy = of_dy;
    REAL *dx = to;
    for (const st_row_statistics *row = statistics; row < statistics + rows; row++, x += cols, dy += cols, dx += dx != NULL ? cols : 0) {
        const st_row_statistics ordinary = {.prescale = 1, .mean = row->mean, .scale = row->scale};
        if (row->prescale == 1 && row->residual == 0) { /* these constants drop out of the loops */
            UNSWITCH(add, UNSWITCH(weight != NULL, F(norm_row_back)(cols, centred, x, ordinary, weight, dy, dx, add, by_weight)))
        } else {
            F(norm_row_back)(cols, centred, x, *row, weight, dy, dx, add, by_weight);
        }
        if (by_bias != NULL)
            for (size_t i = 0; i < cols; i++) by_bias[i] += (double)dy[i];
    }
}
