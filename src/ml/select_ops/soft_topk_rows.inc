/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* soft_topk_rows.inc - a template for soft_topk of one row. REAL is the element type, and F(name) appends the type suffix. */

/*
 * Returns the threshold in [-1, 0] for which the sum of clamp(element - threshold, 0, 1) equals `wanted`. It uses Newton's method, and
 * bisects if a step would leave the bracket, and on every fourth step.
 */
static double F(threshold_of)(size_t count, const REAL *elements, double wanted) {
    double low = -1, high = 0, at = -0.5;
    for (int step = 1; step <= MOST_STEPS; step++) {
        double ones = 0, parts = 0, sum = 0;
        for (size_t i = 0; i < count; i++) {
            const double each = (double)elements[i];
            const int is_one = each >= at + 1, is_part = each > at && !is_one;
            ones += is_one;
            parts += is_part;
            sum += is_part ? each : 0;
        }
        /* The sum is piecewise linear in the threshold. Solve this piece for `wanted`; if that gives `at` again, it is the answer. */
        const double next = parts > 0 ? (sum - (wanted - ones)) / parts : at;
        if (next == at && (parts > 0 || ones == wanted)) break;
        *(ones + (sum - parts * at) > wanted ? &low : &high) = at;
        at = next > low && next < high && step % 4 != 0 ? next : low + (high - low) / 2;
    }
    return at;
}

/*
 * Computes soft_topk of one row, whose k-th largest element is `kth`. Elements are first mapped to (x - kth) / t. Otherwise, if kth were
 * much larger than t, the threshold would be rounded to kth itself.
 */
static void F(soften)(size_t cols, double k, double t, double kth, const REAL *x, REAL *y) {
    size_t between = 0; /* the number of mapped elements in (-1, 1); only they affect the threshold, and y serves as scratch for them */
    double wanted = k;
    if (!isfinite(kth)) {
        for (size_t i = 0; i < cols; i++) y[i] = (REAL)NAN;
        return;
    }
    for (size_t i = 0; i < cols; i++) {
        const double each = ((double)x[i] - kth) / t;
        wanted -= each >= 1;
        y[between] = (REAL)each;
        between += each > -1 && each < 1;
    }
    const double at = F(threshold_of)(between, y, wanted);
    for (size_t i = 0; i < cols; i++) {
        const double each = ((double)x[i] - kth) / t - at;
        y[i] = (REAL)(each < 0 ? 0 : each > 1 ? 1 : each); /* NaN stays */
    }
}

/*
 * The backward pass. Outputs that are clamped to 0 or 1 have no gradient. The others have a fixed sum, so each gets its dy minus their mean
 * dy, divided by t.
 */
static void F(soften_back)(size_t rows, size_t cols, double t, const REAL *y, const REAL *dy, REAL *dx, int add) {
    for (size_t row = 0; row < rows; row++, y += cols, dy += cols, dx += cols) {
        double sum = 0, parts = 0;
        for (size_t i = 0; i < cols; i++) {
            const int is_part = y[i] > 0 && y[i] < 1;
            sum += is_part ? (double)dy[i] : 0;
            parts += is_part;
        }
        const double mean = parts > 0 ? sum / parts : 0;
        for (size_t i = 0; i < cols; i++) {
            const REAL each = y[i] > 0 && y[i] < 1 ? (REAL)(((double)dy[i] - mean) / t) : 0;
            dx[i] = (add ? dx[i] : 0) + each;
        }
    }
}
