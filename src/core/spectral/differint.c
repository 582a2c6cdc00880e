/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * differint.c - fractional derivatives and integrals by the Gruenwald-Letnikov sum (I. Podlubny, Fractional Differential Equations, 1999,
 * section 7.4):
 *
 *     y_n = step^-order * sum over k = 0 ... n of w_k x_(n - k),   w_0 = 1,   w_k = w_(k - 1) (k - 1 - order) / k,
 *
 * This convolution uses FFTs zero-padded to twice the length, with pairs of reals packed as complex numbers. It is computed in double
 * precision, because integration accumulates rounding errors.
 *
 * The error of an FFT convolution scales with the largest element of the line. Integer orders therefore use plain differences or running
 * sums, so that a later huge or NaN element cannot affect earlier results.
 *
 * The table contains the unfold and fold tables (half + 1 entries each) and the FFT of the weights.
 */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "spectral/fractional_1d.h"

enum { NUMBER = 16 };

/*
 * Returns half of the padded length, which is the length of the complex FFT. It is the smallest power of two times 1, 3, 5 or 9 that is at
 * least `length`.
 */
static size_t half_of(size_t length) {
    size_t best = SIZE_MAX;
    static const size_t odds[] = {1, 3, 5, 9};
    for (size_t i = 0; i < sizeof odds / sizeof *odds; i++) {
        size_t half = odds[i];
        while (half < length) half *= 2;
        best = half < best ? half : best;
    }
    return best;
}

/*
 * Computes the real FFT of the 2 * half zero-padded reals in `line`, which it overwrites. `results` receives half + 1 complex numbers, and
 * `rest` is scratch.
 */
static void to_frequencies(const st_ordered *ordered, size_t half, char *line, char *results, char *rest) {
    st_line_run(ordered->forward, 1, line, 1, line, 1, rest, NULL, 1);
    ordered->forward->kernels.each[0]->unfold(half, line, ordered->table, results);
}

static void run(const st_ordered *ordered, const void *from, void *to, void *workspace) {
    const size_t length = ordered->length, half = ordered->forward->length;
    const st_pass_kernels *kernels = ordered->forward->kernels.each[0];
    const char *const fold = (const char *)ordered->table + (half + 1) * NUMBER, *const weights = fold + (half + 1) * NUMBER;
    char *const line = workspace, *results = line + half * NUMBER, *rest = results + (half + 1) * NUMBER;
    double *const numbers = workspace;
    for (size_t i = 0; i < length; i++) numbers[i] = ordered->is_double ? ((const double *)from)[i] : (double)((const float *)from)[i];
    memset(numbers + length, 0, (2 * half - length) * sizeof *numbers);
    to_frequencies(ordered, half, line, results, rest);
    kernels->multiply(half + 1, results, weights, 0, results);
    kernels->fold(half, results, fold, line);
    st_line_run(ordered->back, 1, line, 1, line, 1, rest, NULL, 1);
    for (size_t i = 0; i < length; i++) {
        if (ordered->is_double)
            ((double *)to)[i] = numbers[i];
        else
            ((float *)to)[i] = (float)numbers[i];
    }
}

/* Tables for fold and unfold as fft_kernels.h has them, and the weights' transform. */
static st_status fill_tables(st_ordered *ordered, double order, double step) {
    const size_t half = ordered->forward->length;
    char *const unfold = ordered->table, *fold = unfold + (half + 1) * NUMBER, *weights = fold + (half + 1) * NUMBER;
    st_exact_roots roots;
    const st_status status = st_exact_roots_create(&ordered->host, 2 * half, &roots);
    if (status != ST_OK) return status;
    for (size_t k = 0; k <= half / 2; k++) {
        const st_exact_root root = st_exact_root_at(&roots, k);
        st_exact_root_write(st_line_mirror_root(root, 0), 0, 1, k, unfold);
        st_exact_root_write(st_line_mirror_root(root, 1), 0, 1, k, fold);
    }
    st_exact_roots_destroy(&roots);
    const size_t bytes = ordered->workspace_bytes;
    char *const scratch = st_allocate_zeroed(&ordered->host, bytes);
    if (scratch == NULL) return st_fail(ST_E_MEMORY, "no memory for a derivative of %zu numbers", ordered->length);
    int is_finite = 1;
    long double weight = powl((long double)step, -(long double)order);
    for (size_t k = 0; k < ordered->length; k++) {
        ((double *)(void *)scratch)[k] = (double)weight;
        is_finite = is_finite && isfinite((double)weight);
        weight *= ((long double)k - (long double)order) / (long double)(k + 1);
    }
    if (!is_finite) {
        st_release(&ordered->host, scratch, bytes);
        return st_fail(ST_E_ARGUMENT, "order: %g, whose weights overflow a double at length %zu; give an order closer to 0", order,
                       ordered->length);
    }
    to_frequencies(ordered, half, scratch, weights, scratch + (2 * half + 1) * NUMBER);
    st_release(&ordered->host, scratch, bytes);
    return ST_OK;
}

/* ---- whole orders ------------------------------------------------------------------------------------------------------ */

enum { MAX_INTEGER_ORDER = 16 };

/* A double-double number: the unevaluated sum of `high` and its rounding error `low`. Additions use Knuth's branch-free two-sum. */
typedef struct double_double {
    double high, low;
} double_double;

static double_double add(double_double a, double_double b) {
    const double sum = a.high + b.high, of_b = sum - a.high, lost = (a.high - (sum - of_b)) + (b.high - of_b) + (a.low + b.low);
    const double high = sum + lost;
    return isfinite(high) ? (double_double){high, lost - (high - sum)} : (double_double){sum, 0};
}

/*
 * Computes an integer order by cascading |order| stages: running sums for a negative order, and first differences for a positive one. Each
 * stage's output is the next one's input. kept[level] is that stage's sum so far, or its previous input.
 */
static void run_integer_order(const st_ordered *ordered, const void *from, void *to, void *workspace) {
    const double scale = *(const double *)ordered->table;
    const int32_t levels = abs(ordered->whole);
    double_double kept[MAX_INTEGER_ORDER] = {{0, 0}};
    (void)workspace;
    for (size_t i = 0; i < ordered->length; i++) {
        double_double number = {ordered->is_double ? ((const double *)from)[i] : (double)((const float *)from)[i], 0};
        for (int32_t level = 0; level < levels; level++) {
            const double_double before = kept[level], other = ordered->whole < 0 ? before : (double_double){-before.high, -before.low};
            const double_double result = add(number, other);
            kept[level] = ordered->whole < 0 ? result : number;
            number = result;
        }
        if (ordered->is_double)
            ((double *)to)[i] = scale * number.high;
        else
            ((float *)to)[i] = (float)(scale * number.high);
    }
}

static st_status create_integer_order(const st_host *host, int is_double, size_t length, double order, double step, st_ordered **ordered) {
    const st_status status = st_ordered_allocate(host, is_double, length, sizeof(double), ordered);
    if (status != ST_OK) return status;
    (*ordered)->number_bytes = is_double ? 8 : 4;
    (*ordered)->run = run_integer_order;
    (*ordered)->whole = (int32_t)order;
    *(double *)(*ordered)->table = pow(step, -order);
    return ST_OK;
}

/* ------------------------------------------------------------------------------------------------------------------------ */

st_status st_ordered_differint(const st_host *host, st_isa isa, int is_double, size_t length, double order, double step,
                               st_ordered **ordered) {
    if (fabs(order) <= MAX_INTEGER_ORDER && order == trunc(order))
        return create_integer_order(host, is_double, length, order, step, ordered);
    const size_t half = half_of(length);
    st_line_kernels kernels;
    st_line_kernels_find(isa, 1, &kernels);
    st_status status = st_ordered_allocate(host, is_double, length, 3 * (half + 1) * NUMBER, ordered);
    if (status != ST_OK) return status;
    st_ordered *made = *ordered;
    made->number_bytes = is_double ? 8 : 4;
    made->run = run;
    status = st_ordered_line(made, &kernels, half, 0, 1, &made->forward);
    if (status == ST_OK) status = st_ordered_line(made, &kernels, half, 1, 1 / (2 * (double)half), &made->back);
    if (status == ST_OK) {
        made->workspace_bytes = (2 * half + 1 + st_line_workspace(made->forward, 1, 1)) * NUMBER;
        status = fill_tables(made, order, step);
    }
    return status;
}
