/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* conjugate_gradient.c - the iteration, and the checks that keep it honest. */
#include "spiraltorch/conjugate_gradient.h"

#include <float.h>
#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/resources.h"
#include "base/struct_size.h"

struct st_conjugate_gradient {
    const st_resources *resources;
    size_t size;
    double tolerance;
    int64_t max_iterations;
    double *solution, *residual, *direction, *product; /* one block; product also takes the preconditioned residual */
};

enum { VECTORS = 4 };

st_status st_conjugate_gradient_create(st_context *context, int64_t size, double tolerance, int64_t max_iterations,
                                       st_conjugate_gradient **solver) {
    ST_PLAIN_FLOATS;
    if (solver == NULL) return st_fail(ST_E_ARGUMENT, "solver is NULL; give the address of a pointer");
    *solver = NULL;
    if (size < 1 || size > PTRDIFF_MAX / (int64_t)(VECTORS * sizeof(double)))
        return st_fail(ST_E_ARGUMENT, "size: %lld is not a number of unknowns", (long long)size);
    if (!(tolerance > 0 && tolerance < 1)) return st_fail(ST_E_ARGUMENT, "tolerance: %g is not between 0 and 1", tolerance);
    if (max_iterations < 1) return st_fail(ST_E_ARGUMENT, "max_iterations: %lld is less than 1", (long long)max_iterations);
    const st_resources *resources = st_resources_of(context);
    st_conjugate_gradient *made = st_allocate(&resources->host, sizeof *made);
    double *vectors = st_allocate(&resources->host, VECTORS * (size_t)size * sizeof *vectors);
    if (made == NULL || vectors == NULL) {
        st_release(&resources->host, made, sizeof *made);
        st_release(&resources->host, vectors, VECTORS * (size_t)size * sizeof *vectors);
        return st_fail(ST_E_MEMORY, "no memory for a solver of %lld unknowns", (long long)size);
    }
    *made = (st_conjugate_gradient){resources, (size_t)size, tolerance, max_iterations,
                                    vectors, vectors + size, vectors + 2 * size, vectors + 3 * size};
    *solver = made;
    return ST_OK;
}

void st_conjugate_gradient_destroy(st_conjugate_gradient *solver) {
    if (solver == NULL) return;
    const st_host *host = &solver->resources->host;
    st_release(host, solver->solution, VECTORS * solver->size * sizeof(double));
    st_release(host, solver, sizeof *solver);
}

/* In eight sums, which the processor can add to at once, and which are the same eight everywhere. */
static double dot(size_t size, const double *a, const double *b) {
    double sums[8] = {0};
    size_t i = 0;
    for (; i + 8 <= size; i += 8)
        for (size_t lane = 0; lane < 8; lane++) sums[lane] += a[i + lane] * b[i + lane];
    for (size_t lane = 0; i + lane < size; lane++) sums[lane] += a[i + lane] * b[i + lane];
    return ((sums[0] + sums[4]) + (sums[2] + sums[6])) + ((sums[1] + sums[5]) + (sums[3] + sums[7]));
}

/* ST_E_RANGE with the first element that is not finite; where there is none, a sum of the elements was beyond a double. */
static st_status not_finite(const char *what, size_t size, const double *vector) {
    for (size_t i = 0; i < size; i++)
        if (!isfinite(vector[i])) return st_fail(ST_E_RANGE, "%s: element %zu is %g", what, i, vector[i]);
    return st_fail(ST_E_RANGE, "%s: the elements are so large that their squares are infinite; scale the system", what);
}

/* One solving. All of it works on b / 2^exponent, whose elements are near 1, so that squares neither overflow nor vanish. */
typedef struct solving_state {
    st_conjugate_gradient *solver;
    st_linear_map matrix, preconditioner;
    void *user;
    const double *b;
    int exponent;
    double goal; /* for |residual| */
    st_solving report;
} solving_state;

/* residual = b - A solution, by definition, and its norm; the solution as x will have it, which may cut tiny elements short. */
static st_status measure(solving_state *state, double *norm) {
    st_conjugate_gradient *s = state->solver;
    for (size_t i = 0; i < s->size; i++) {
        const double element = ldexp(s->solution[i], state->exponent);
        if (!isfinite(element)) return st_fail(ST_E_RANGE, "the solution: element %zu is %g", i, element);
        s->solution[i] = ldexp(element, -state->exponent);
    }
    const st_status status = state->matrix(state->user, s->solution, s->product);
    if (status != ST_OK) return status;
    for (size_t i = 0; i < s->size; i++) s->residual[i] = ldexp(state->b[i], -state->exponent) - s->product[i];
    double square = dot(s->size, s->residual, s->residual);
    /* Beside the residual of such a guess b is less than its rounding: 0 is nearer, and never too far off to begin with. */
    if (!(square <= 0x1p104) && state->report.iterations == 0) {
        for (size_t i = 0; i < s->size; i++) {
            s->solution[i] = 0;
            s->residual[i] = ldexp(state->b[i], -state->exponent);
        }
        square = dot(s->size, s->residual, s->residual);
    }
    *norm = sqrt(square);
    return isfinite(square) ? ST_OK : not_finite("b - A x", s->size, s->residual);
}

/* Preconditions the residual into *out, which is the residual itself where there is no preconditioner; *square = residual . out. */
static st_status precondition(solving_state *state, const double **out, double *square) {
    st_conjugate_gradient *s = state->solver;
    *out = s->residual;
    if (state->preconditioner != NULL) {
        const st_status status = state->preconditioner(state->user, s->residual, s->product);
        if (status != ST_OK) return status;
        *out = s->product;
    }
    *square = dot(s->size, s->residual, *out);
    if (!isfinite(*square)) return not_finite("the preconditioned residual", s->size, *out);
    if (*square <= 0)
        return st_fail(ST_E_ARGUMENT, "preconditioner: r M r is %g for a residual r; it is not positive definite", *square);
    return ST_OK;
}

/*
 * Conjugate directions from the solution's true residual on, until the residual that is carried along is small enough or the
 * iterations are used up.
 */
static st_status descend(solving_state *state) {
    st_conjugate_gradient *s = state->solver;
    const double *preconditioned;
    /* Long before it has shrunk this far, the carried residual is no more the true one; farther on its squares would vanish. */
    const double least = fmax(state->goal, state->report.residual * 0x1p-100);
    double square, previous = 0;
    for (int is_first = 1;; is_first = 0, previous = square) {
        st_status status = precondition(state, &preconditioned, &square);
        if (status != ST_OK) return status;
        const double kept = is_first ? 0 : square / previous;
        for (size_t i = 0; i < s->size; i++) s->direction[i] = preconditioned[i] + (is_first ? 0 : kept * s->direction[i]);
        status = state->matrix(state->user, s->direction, s->product);
        if (status != ST_OK) return status;
        const double curvature = dot(s->size, s->direction, s->product);
        if (!isfinite(curvature)) return not_finite("a product with the matrix", s->size, s->product);
        if (curvature <= 0)
            return st_fail(ST_E_ARGUMENT, "matrix: v A v is %g for a vector v, met in iteration %lld; it is not positive definite",
                           curvature, (long long)state->report.iterations);
        const double step = square / curvature;
        for (size_t i = 0; i < s->size; i++) {
            s->solution[i] += step * s->direction[i];
            s->residual[i] -= step * s->product[i];
        }
        const double left = dot(s->size, s->residual, s->residual);
        if (!isfinite(left)) return not_finite("the residual", s->size, s->residual);
        state->report.iterations++;
        if (sqrt(left) <= least || state->report.iterations == s->max_iterations) return ST_OK;
    }
}

/*
 * Until the goal is reached, or cannot be. Rounding lets the carried residual run away from the true one: then the directions begin
 * anew, as long as that still helps.
 */
static st_status iterate(solving_state *state) {
    double norm = 0, before = INFINITY;
    for (;;) {
        const st_status measured = measure(state, &norm);
        if (measured != ST_OK) return measured;
        state->report.residual = norm;
        if (norm <= state->goal || norm > before / 2 || state->report.iterations == state->solver->max_iterations) return ST_OK;
        before = norm;
        const st_status status = descend(state);
        if (status != ST_OK) return status;
    }
}

/* The exponent of the element of b that is largest; *is_zero where all are 0. */
static st_status scale_of(size_t size, const double *b, int *exponent, int *is_zero) {
    double most = 0;
    for (size_t i = 0; i < size; i++) {
        if (!isfinite(b[i])) return not_finite("b", size, b);
        most = fmax(most, fabs(b[i]));
    }
    *is_zero = most == 0;
    frexp(most, exponent);
    return ST_OK;
}

st_status st_conjugate_gradient_solve(st_conjugate_gradient *solver, st_linear_map matrix, st_linear_map preconditioner, void *user,
                                      const double *b, double *x, st_solving *solving) {
    ST_PLAIN_FLOATS;
    if (solver == NULL || matrix == NULL || b == NULL || x == NULL)
        return st_fail(ST_E_ARGUMENT, "%s is NULL", solver == NULL ? "solver" : matrix == NULL ? "matrix" : b == NULL ? "b" : "x");
    st_status status = solving == NULL ? ST_OK : ST_CHECK_SIZE(st_solving, solving, "solving");
    if (status != ST_OK) return status;
    solving_state state = {solver, matrix, preconditioner, user, b, 0, 0, {.struct_size = sizeof(st_solving)}};
    int is_zero = 1, is_reached = 1;
    if ((status = scale_of(solver->size, b, &state.exponent, &is_zero)) != ST_OK) return status;
    if (is_zero) {
        memset(solver->solution, 0, solver->size * sizeof *x);
    } else {
        for (size_t i = 0; i < solver->size; i++) {
            if (!isfinite(x[i])) return not_finite("x", solver->size, x);
            solver->solution[i] = fmax(-DBL_MAX, fmin(ldexp(x[i], -state.exponent), DBL_MAX));
            solver->residual[i] = ldexp(b[i], -state.exponent);
        }
        const double norm = sqrt(dot(solver->size, solver->residual, solver->residual));
        state.goal = solver->tolerance * norm;
        status = iterate(&state);
        if (status != ST_OK) return status;
        is_reached = state.report.residual <= state.goal;
        state.report.residual /= norm;
    }
    for (size_t i = 0; i < solver->size; i++) x[i] = ldexp(solver->solution[i], state.exponent);
    if (solving != NULL) *solving = state.report;
    if (!is_reached)
        return st_fail(ST_E_CONVERGENCE, "after %lld iterations the residual is %g of b, and not %g", (long long)state.report.iterations,
                       state.report.residual, solver->tolerance);
    return ST_OK;
}
