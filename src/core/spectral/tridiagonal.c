/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tridiagonal.c - eigenvalues by the QL algorithm with implicit shifts, then each eigenvector by twisted factorization.
 *
 * The QL steps follow H. Bowdler, R. S. Martin, C. Reinsch, J. H. Wilkinson, The QR and QL algorithms for symmetric matrices (1968).
 * Following I. Dhillon and B. Parlett (2004), an eigenvector solves (T - x) z = 0 in all rows but the one with the smallest residual. That
 * residual divided by |z|^2 corrects x (Rayleigh quotient iteration), and two or three rounds in long double converge. The vectors are
 * orthogonal as long as the eigenvalue gaps are large relative to long double rounding error.
 */
#include "spectral/tridiagonal.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/cancellation.h"
#include "base/fail.h"
#include "base/memory.h"

/*
 * Performs one implicit QL step on rows `first` to `last`. The shift is the eigenvalue of the leading 2 x 2 block that is closer to
 * d[first] (Wilkinson's shift). d is the diagonal and e the off-diagonal. e[last] is used as scratch, and ends up 0.
 */
static void step(double *d, double *e, size_t first, size_t last) {
    double shift = (d[first + 1] - d[first]) / (2 * e[first]);
    double root = hypot(shift, 1), g = d[last] - d[first] + e[first] / (shift + copysign(root, shift)), s = 1, c = 1, p = 0;
    for (size_t i = last; i-- > first;) {
        const double f = s * e[i], b = c * e[i];
        root = hypot(f, g);
        e[i + 1] = root;
        if (root == 0) {
            d[i + 1] -= p;
            e[last] = 0;
            return;
        }
        s = f / root;
        c = g / root;
        g = d[i + 1] - p;
        root = (d[i] - g) * s + 2 * c * b;
        p = s * root;
        d[i + 1] = g + p;
        g = c * root - b;
    }
    d[first] -= p;
    e[first] = g;
    e[last] = 0;
}

static void find_values(size_t count, double *d, double *e) {
    enum { MOST_STEPS = 60 };
    for (size_t first = 0; first < count && !st_is_stopped(); first++)
        for (int steps = 0; steps < MOST_STEPS; steps++) {
            size_t last = first;
            while (last + 1 < count && fabs(e[last]) > DBL_EPSILON * (fabs(d[last]) + fabs(d[last + 1]))) last++;
            if (last == first) break;
            step(d, e, first, last);
        }
}

static int by_falling_value(const void *a, const void *b) {
    const double left = *(const double *)a, right = *(const double *)b;
    return left < right ? 1 : left > right ? -1 : 0;
}

static long double away_from_zero(long double pivot) { return pivot == 0 ? LDBL_EPSILON : pivot; }

/*
 * Computes the unit eigenvector z for the approximate eigenvalue *value, and refines *value. `above` and `below` are scratch for the pivots
 * of T - value I, factored from the top down and from the bottom up.
 */
static void solve(size_t count, const double *d, const double *e, long double *value, long double *above, long double *below,
                  long double *z) {
    size_t row = 0;
    long double least = HUGE_VALL, sum = 0;
    for (size_t i = 0; i < count; i++)
        above[i] = away_from_zero(d[i] - *value - (i > 0 ? (long double)e[i - 1] * e[i - 1] / above[i - 1] : 0));
    for (size_t i = count; i-- > 0;) {
        below[i] = away_from_zero(d[i] - *value - (i + 1 < count ? (long double)e[i] * e[i] / below[i + 1] : 0));
        const long double left = above[i] + below[i] - (d[i] - *value);
        if (fabsl(left) < fabsl(least)) {
            least = left;
            row = i;
        }
    }
    z[row] = 1;
    for (size_t i = row; i > 0; i--) z[i - 1] = -e[i - 1] * z[i] / above[i - 1];
    for (size_t i = row; i + 1 < count; i++) z[i + 1] = -e[i] * z[i] / below[i + 1];
    for (size_t i = 0; i < count; i++) sum += z[i] * z[i];
    *value += least / sum;
    for (size_t i = 0; i < count; i++) z[i] /= sqrtl(sum);
}

st_status st_tridiagonal_vectors(const st_host *host, size_t count, const double *diagonal, const double *off_diagonal,
                                 void (*take)(void *argument, size_t rank, const double *vector), void *argument) {
    enum { ROUNDS = 3 };
    const size_t long_bytes = 3 * count * sizeof(long double), bytes = long_bytes + 3 * count * sizeof(double);
    long double *const above = st_allocate(host, bytes);
    if (above == NULL) return st_fail(ST_E_MEMORY, "no memory for a transform of %zu numbers", count);
    long double *const below = above + count, *const z = below + count;
    double *const values = (double *)(void *)(z + count), *const scratch = values + count, *const vector = scratch + count;
    memcpy(values, diagonal, count * sizeof *values);
    memcpy(scratch, off_diagonal, (count - 1) * sizeof *scratch);
    scratch[count - 1] = 0;
    find_values(count, values, scratch);
    qsort(values, count, sizeof *values, by_falling_value);
    for (size_t rank = 0; rank < count && !st_is_stopped(); rank++) {
        long double value = values[rank];
        for (int round = 0; round < ROUNDS; round++) solve(count, diagonal, off_diagonal, &value, above, below, z);
        for (size_t i = 0; i < count; i++) vector[i] = (double)z[i];
        take(argument, rank, vector);
    }
    st_release(host, above, bytes);
    return ST_OK;
}
