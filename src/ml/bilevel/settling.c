/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * settling.c - conjugate gradients (CGLS if A is not symmetric) that stop when the hypergradient has settled.
 *
 * No fixed residual guarantees an accurate hypergradient. Take ridge regression with features in units of 1000 and 0.1, so that
 * H = diag(1e6, 1e-2) and b = (1000, 0.1). One iteration leaves a relative residual of 1e-4 and u = (1e-3, 1e-7), but the solution is
 * (1e-3, 10). So the solver takes a checkpoint whenever the residual has fallen by a factor of 100, and stops when, since the last one:
 *
 * - the gradient of each hyperparameter has changed by at most 1% of its largest element, or by no more than rounding noise; and
 * - no significant element of the residual has stayed the same, as the second one does above.
 *
 * It follows the recursively updated residual, which keeps falling after the true one has reached the rounding error of the products. If
 * the gap between the two could matter, the solver restarts from the true residual (iterative refinement), and the gradients before and
 * after must agree too.
 *
 * A lowered limit on the iterations may leave no room for two checkpoints, although the gradient is accurate. If the residual has become
 * small by then, a second solver continues from there, only to check the gradient.
 *
 * bindings/python/spiraltorch/bilevel/_settling.py implements the same rule.
 */
#include "bilevel/settling.h"

#include <math.h>
#include <string.h>

enum { REDUCTION = 100, MAX_REFINEMENTS = 2, CHECK_ITERATIONS = 1000, VECTORS = 8, GRADIENTS = 5 };

static const double max_change = 0.01;
static const double max_truncation_error = 0.05;
static const double significant = 1e-3;       /* an element of the residual, relative to its scale */
static const double max_true_residual = 1e-3; /* if rounding leaves more, it has also spoiled b, which refinement cannot detect */

/* The thresholds that depend on the dtype. */
typedef struct precision {
    double required;  /* a solver that never reaches this relative residual has failed */
    double promising; /* at a lowered limit on the iterations, a smaller relative residual is worth checking */
    double goal;      /* the largest relative residual at which the solver stops by itself */
    double floor;     /* a smaller relative residual may be rounding noise */
    double noise;     /* a change is rounding noise if it is this fraction of the terms that the hypergradient sums */
} precision;

static const precision float32 = {1e-3, 0.1, 1e-5, 1e-6, 1e-5}, float64 = {1e-10, 1e-5, 1e-10, 1e-12, 1e-11};

static const precision *precision_of(const st_bilevel *problem) { return problem->tape->size == sizeof(float) ? &float32 : &float64; }

/* Vectors are divided by `unit`, so that |b| is near 1. After an error, `status` keeps it and the maps are no longer called. */
typedef struct solver {
    const st_settling_system *system;
    const precision *precision;
    size_t size;
    double unit, b_norm;
    double *b, *u, *residual, *direction, *product, *input;
    double *old_residual, *scale; /* at the last checkpoint; each element's largest magnitude in b and at checkpoints */
    double *gradient, *old_gradient, *unrefined_gradient, *truncated_gradient, *terms;
    double min_norm, min_gain; /* the smallest residual so far; an estimate of the smallest singular value of A */
    double min_descent;        /* the smallest norm of a steepest descent direction so far */
    int64_t iterations, max_iterations;
    int is_indefinite;
    st_status status;
} solver;

static double inner_product(const solver *s, const double *a, const double *b) {
    double sum = 0;
    for (size_t i = 0; i < s->size; i++) sum += a[i] * b[i];
    return sum;
}

static double norm_of(const solver *s, const double *vector) { return sqrt(inner_product(s, vector, vector)); }

static double max_magnitude(size_t count, const double *vector) {
    double max = 0;
    for (size_t i = 0; i < count; i++)
        if (fabs(vector[i]) > max) max = fabs(vector[i]);
    return max;
}

/* A power of two near the largest magnitude. */
static double unit_of(size_t count, const double *vector) {
    int exponent = 0;
    frexp(max_magnitude(count, vector), &exponent);
    return ldexp(1, exponent - 1);
}

/* Sets s->product. Multiplies at unit scale, because a small vector would underflow in float32. */
static void apply(solver *s, st_linear_map map, const double *vector) {
    const double unit = unit_of(s->size, vector);
    for (size_t i = 0; i < s->size; i++) s->input[i] = vector[i] / unit;
    if (s->status == ST_OK) s->status = map(s->system->user, s->input, s->product);
    for (size_t i = 0; i < s->size; i++) s->product[i] *= unit;
}

/* Replaces the residual by the true one, and returns the norm of their difference. */
static double recompute_residual(solver *s) {
    double square = 0;
    apply(s, s->system->transposed, s->u);
    for (size_t i = 0; i < s->size; i++) {
        const double element = s->b[i] - s->product[i];
        square += (element - s->residual[i]) * (element - s->residual[i]);
        s->residual[i] = element;
    }
    return sqrt(square);
}

typedef enum sign_pattern { NO_FLIPS, ALTERNATING_FLIPS, IRREGULAR_FLIPS } sign_pattern;

/* The hypergradient of u, with some of its signs flipped. */
static void evaluate(solver *s, sign_pattern pattern, double *gradient) {
    for (size_t i = 0; i < s->size; i++) {
        const int flips = (pattern == ALTERNATING_FLIPS && i % 2 == 0) || (pattern == IRREGULAR_FLIPS && i % 13 * 8 % 13 < 6);
        s->input[i] = s->u[i] * (flips ? -s->unit : s->unit);
    }
    if (s->status == ST_OK) s->status = s->system->hypergradient(s->system->user, s->input, gradient);
}

/* Whether each hyperparameter's part of `before` is within a fraction `change` of s->gradient, plus a fraction `noise` of s->terms. */
static int is_close(const solver *s, const double *before, double change, double noise) {
    const st_bilevel *problem = s->system->problem;
    size_t first = 0;
    for (int32_t each = 0; each < problem->learnt; each++) {
        const size_t count = st_count_of(st_bilevel_learnt(problem)[each]);
        double allowed = change * max_magnitude(count, s->gradient + first);
        if (noise > 0) allowed += noise * max_magnitude(count, s->terms + first);
        for (size_t i = first; i < first + count; i++)
            if (fabs(s->gradient[i] - before[i]) > allowed) return 0;
        first += count;
    }
    return 1;
}

/* A gradient near zero is a sum of terms that cancel. Flipping some of their signs shows how large they are. */
static int agrees(solver *s, const double *before, double change, double noise) {
    if (is_close(s, before, change, 0)) return 1;
    evaluate(s, ALTERNATING_FLIPS, s->terms);
    if (is_close(s, before, change, noise)) return 1;
    evaluate(s, IRREGULAR_FLIPS, s->terms);
    return is_close(s, before, change, noise);
}

static int has_stalled(size_t count, const double *residual, const double *before, const double *scale) {
    for (size_t i = 0; i < count; i++) {
        const double size = fabs(residual[i]);
        if (fabs(residual[i] - before[i]) < 0.1 * size && size > significant * fabs(scale[i])) return 1;
    }
    return 0;
}

/* Takes a checkpoint. Returns whether there is a previous one, and the hypergradient has settled since. */
static int checkpoint(solver *s, int has_previous) {
    for (size_t i = 0; i < s->size; i++) s->scale[i] = fmax(s->scale[i], fabs(s->residual[i]));
    evaluate(s, NO_FLIPS, s->gradient);
    const int has_settled = has_previous && !has_stalled(s->size, s->residual, s->old_residual, s->scale) &&
                            agrees(s, s->old_gradient, max_change, s->precision->noise);
    memcpy(s->old_residual, s->residual, s->size * sizeof(double));
    memcpy(s->old_gradient, s->gradient, s->system->problem->hyper_numbers * sizeof(double));
    return has_settled;
}

/* Whether a residual of this norm hardly changes u, judging by the directions so far. */
static int is_negligible(const solver *s, double norm) { return norm / s->min_gain <= 1e-4 * norm_of(s, s->u); }

/*
 * Whether only noise is left, at a relative residual of at most `noise`. If A is singular, as for softmax with a free bias, iterating on
 * that would ruin u. The last iteration allows more, because no checkpoint can follow it.
 */
static int is_solved(const solver *s, double norm, double noise) {
    if (norm <= 1e-30) return 1;
    if (norm > noise * s->b_norm || !is_negligible(s, norm)) return 0;
    for (size_t i = 0; i < s->size; i++)
        if (fabs(s->residual[i]) > significant * s->scale[i]) return 0;
    return 1;
}

/* Takes one step, unless the curvature is not positive. Takes and returns the squared norm of the steepest descent direction. */
static double step(solver *s, double previous) {
    const int is_symmetric = s->system->matrix == NULL;
    if (!is_symmetric) apply(s, s->system->matrix, s->residual);
    const double *descent = is_symmetric ? s->residual : s->product;
    const double square = inner_product(s, descent, descent), beta = square / previous;
    s->min_descent = fmin(s->min_descent, sqrt(square));
    for (size_t i = 0; i < s->size; i++) s->direction[i] = descent[i] + beta * s->direction[i];
    apply(s, s->system->transposed, s->direction);
    const double curvature = inner_product(s, s->product, is_symmetric ? s->direction : s->product);
    if (s->status == ST_OK && !isfinite(curvature))
        s->status = st_fail(ST_E_RANGE, "the second derivatives of the inner loss, or the derivatives of the step, are not finite");
    s->is_indefinite = curvature <= 0;
    if (s->is_indefinite) return square;
    const double gain = curvature / inner_product(s, s->direction, s->direction), alpha = square / curvature;
    s->min_gain = fmin(s->min_gain, is_symmetric ? gain : sqrt(gain));
    for (size_t i = 0; i < s->size; i++) {
        s->u[i] += alpha * s->direction[i];
        s->residual[i] -= alpha * s->product[i];
    }
    s->iterations++;
    return square;
}

/* Iterates until two checkpoints agree, the later one with a residual norm of at most `goal`. Returns whether they did. */
static int run(solver *s, double goal) {
    double square = 1, next_norm = goal * REDUCTION, old_norm = 0; /* 0: no checkpoint yet */
    memset(s->direction, 0, s->size * sizeof(double));
    while (s->status == ST_OK) {
        const double norm = norm_of(s, s->residual);
        s->min_norm = fmin(s->min_norm, norm);
        const int is_last = s->iterations == s->max_iterations;
        if (is_solved(s, norm, is_last ? s->precision->goal : s->precision->floor)) return 1;
        if (norm <= next_norm) {
            if (checkpoint(s, old_norm > 0)) return 1;
            old_norm = norm;
            next_norm = norm / REDUCTION;
        }
        if (is_last || s->is_indefinite) return norm <= old_norm / 10 && checkpoint(s, 1);
        square = step(s, square);
    }
    return 0;
}

/* Returns whether the hypergradient has settled. Leaves the true residual. */
static int run_and_refine(solver *s) {
    double goal = s->precision->goal * s->b_norm;
    for (int refinements = 0; refinements <= MAX_REFINEMENTS; refinements++) {
        const int has_settled = run(s, goal);
        const double reached = norm_of(s, s->residual), gap = recompute_residual(s);
        if (!has_settled) return 0;
        if (refinements == 0 && is_negligible(s, gap)) return 1;
        evaluate(s, NO_FLIPS, s->gradient);
        if (refinements > 0 && agrees(s, s->unrefined_gradient, max_change, 10 * s->precision->noise)) /* a restart adds noise of its own */
            return norm_of(s, s->residual) <= max_true_residual * s->b_norm;
        if (refinements == 0) goal = fmin(goal, reached * REDUCTION);
        memcpy(s->unrefined_gradient, s->gradient, s->system->problem->hyper_numbers * sizeof(double));
    }
    return 0;
}

static void start(solver *s, const double *guess) {
    s->unit = unit_of(s->size, s->system->b);
    for (size_t i = 0; i < s->size; i++) {
        s->b[i] = s->system->b[i] / s->unit;
        s->scale[i] = fabs(s->b[i]);
        s->u[i] = guess[i] / s->unit;
    }
    s->b_norm = norm_of(s, s->b);
    if (!isfinite(s->b_norm)) s->status = st_fail(ST_E_RANGE, "options.outer: its gradient is not finite");
    if (max_magnitude(s->size, s->u) > 0) {
        recompute_residual(s);
        if (norm_of(s, s->residual) <= 1e3 * s->b_norm) return; /* otherwise zero is a better guess */
    }
    memset(s->u, 0, s->size * sizeof(double));
    memcpy(s->residual, s->b, s->size * sizeof(double));
}

/* Whether the residual has become small. If A is not symmetric, that of the normal equations counts. */
static int is_near_solution(solver *s) {
    if (s->system->matrix == NULL) return s->min_norm <= s->precision->promising * s->b_norm;
    apply(s, s->system->matrix, s->residual);
    const double min_descent = fmin(s->min_descent, norm_of(s, s->product));
    apply(s, s->system->matrix, s->b);
    return min_descent <= s->precision->promising * norm_of(s, s->product);
}

/* Whether the solver was stopped by a lowered limit, with a gradient that further iterations confirm. Overwrites the solver's state. */
static int confirm_truncated(solver *s) {
    if (s->iterations < s->max_iterations || s->max_iterations >= CHECK_ITERATIONS || !is_near_solution(s)) return 0;
    evaluate(s, NO_FLIPS, s->truncated_gradient);
    s->max_iterations += CHECK_ITERATIONS;
    if (!run_and_refine(s)) return 0;
    evaluate(s, NO_FLIPS, s->gradient);
    return agrees(s, s->truncated_gradient, max_truncation_error, s->precision->noise);
}

st_status st_solve_until_settled(const st_settling_system *system, double *u, st_bilevel_report *report, st_settling_outcome *outcome) {
    const st_bilevel *problem = system->problem;
    solver s = {.system = system, .size = problem->numbers, .min_norm = INFINITY, .min_gain = INFINITY, .min_descent = INFINITY};
    s.max_iterations = problem->options.terms;
    s.precision = precision_of(problem);
    st_bilevel_block block = {NULL, 0};
    s.status = st_bilevel_allocate(problem, &block, VECTORS * s.size + GRADIENTS * problem->hyper_numbers, sizeof(double));
    if (s.status != ST_OK) return s.status;
    double **const vectors[VECTORS] = {&s.b, &s.u, &s.residual, &s.direction, &s.product, &s.input, &s.old_residual, &s.scale};
    double **const gradients[GRADIENTS] = {&s.gradient, &s.old_gradient, &s.unrefined_gradient, &s.truncated_gradient, &s.terms};
    double *const numbers = block.memory;
    for (size_t i = 0; i < VECTORS; i++) *vectors[i] = numbers + i * s.size;
    for (size_t i = 0; i < GRADIENTS; i++) *gradients[i] = numbers + VECTORS * s.size + i * problem->hyper_numbers;

    start(&s, u);
    *outcome = run_and_refine(&s) ? ST_SETTLED : ST_NOT_SETTLED;
    if (s.is_indefinite && s.min_norm > s.precision->required * s.b_norm && *outcome != ST_SETTLED) *outcome = ST_NOT_POSITIVE_DEFINITE;
    for (size_t i = 0; i < s.size; i++) u[i] = s.u[i] * s.unit;
    report->iterations = s.iterations;
    report->residual = s.b_norm > 0 ? norm_of(&s, s.residual) / s.b_norm : 0;
    if (*outcome == ST_NOT_SETTLED && confirm_truncated(&s)) *outcome = ST_SETTLED;
    st_bilevel_free(problem, &block);
    return s.status;
}

int st_series_has_settled(const st_bilevel *problem, const st_series *series) {
    const solver s = {.size = problem->numbers};
    const double size = norm_of(&s, series->left_out), b_norm = norm_of(&s, series->b);
    if (size > max_true_residual * b_norm || has_stalled(s.size, series->left_out, series->middle, series->b)) return 0;
    if (size <= precision_of(problem)->floor * b_norm) return 1;

    /* The rest is estimated as a geometric series. */
    const double ratio = inner_product(&s, series->left_out, series->last) / inner_product(&s, series->last, series->last);
    return series->rate * size <= max_change * (1 - ratio) * norm_of(&s, series->u);
}
