/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * implicit.c - hypergradients at a stationary point of training, by the implicit function theorem.
 *
 * At such a point r(w, h) = 0, where r is the inner gradient, or w - step(w) for a custom step. With A = dr/dw, which is H or I - J:
 *
 *     A^T u = E_w,    dE/dh = E_h - d(r . u)/dh.
 *
 * r and r . v are recorded once, for a placeholder vector v. The gradient of r . v with respect to w is A^T v, and costs about as much as
 * one gradient. J is not symmetric, so in that case CG solves A A^T u = A E_w. A z is the gradient of z . (A^T v) with respect to v.
 */
#include <math.h>
#include <string.h>

#include "base/resources.h"
#include "bilevel/problem.h"
#include "bilevel/settling.h"
#include "spiraltorch/conjugate_gradient.h"

typedef struct linear_system {
    st_bilevel *problem;
    const st_hypergradient *direct; /* E_h */
    st_value **v, **z;              /* a part for each trained weight */
    st_value *along_v, *along_z;    /* r . v, and z . (A^T v); NULL: not needed */
    double *b, *u, *spare, *other, *term;
    st_status failed; /* of a product */
} linear_system;

static void fill(const linear_system *system, st_value **parts, const double *numbers) {
    for (int32_t i = 0; i < system->problem->trained; i++)
        for (size_t j = 0; j < st_count_of(parts[i]); j++) st_set_number(parts[i], j, *numbers++);
}

/* The gradient of `value` by `inputs`, where `parts` have the numbers `from`, and damping times these. */
static st_status multiply(linear_system *system, st_value *value, st_value **parts, st_value **inputs, const double *from, double *to) {
    const st_bilevel *problem = system->problem;
    fill(system, parts, from);
    system->failed = st_bilevel_differentiate(problem, value, 0, problem->trained, inputs, problem->gradients);
    for (int32_t i = 0; i < problem->trained && system->failed == ST_OK; i++) {
        st_value *gradient = problem->gradients[i];
        for (size_t j = 0; j < st_count_of(parts[i]); j++)
            *to++ = problem->options.damping * *from++ + (gradient != NULL ? st_number_at(problem->tape, gradient->tensor.elements, j) : 0);
        st_value_release(gradient);
    }
    return system->failed;
}

static st_status times_transposed(void *user, const double *from, double *to) {
    linear_system *system = user;
    return multiply(system, system->along_v, system->v, system->problem->inputs, from, to);
}

static st_status times_matrix(void *user, const double *from, double *to) {
    linear_system *system = user;
    return multiply(system, system->along_z, system->z, system->v, from, to);
}

static st_status times_both(void *user, const double *from, double *to) {
    linear_system *system = user;
    const st_status status = times_transposed(system, from, system->other);
    return status == ST_OK ? times_matrix(system, system->other, to) : status;
}

/* Adds the indirect term, -d(r . u)/dh. */
static st_status add_indirect(const linear_system *system, const double *u, st_hypergradient *sum) {
    const st_bilevel *problem = system->problem;
    fill(system, system->v, u);
    st_status status =
        st_bilevel_differentiate(problem, system->along_v, 0, problem->learnt, st_bilevel_learnt(problem), problem->gradients);
    if (status == ST_OK) status = st_hypergradient_add(problem, sum, problem->gradients, -1);
    for (int32_t i = 0; i < problem->learnt && status == ST_OK; i++) st_value_release(problem->gradients[i]);
    return status;
}

static st_status hypergradient_of(void *user, const double *u, double *to) {
    const linear_system *system = user;
    st_hypergradient sum = {.numbers = to, .is_used = system->direct->is_used};
    memcpy(to, system->direct->numbers, system->problem->hyper_numbers * sizeof *to);
    return add_indirect(system, u, &sum);
}

static st_status record(linear_system *system, st_hypergradient *sum) {
    st_bilevel *problem = system->problem;
    const int needs_matrix = problem->options.step != NULL && problem->options.method == ST_BILEVEL_CG;
    st_status status = st_bilevel_residuals(problem, problem->step, 1);
    if (status != ST_OK) return status;
    sum->report.slope = st_bilevel_length(problem->trained, problem->next);
    for (size_t i = 0, at = 0; i < (size_t)problem->trained; i++) {
        const st_tensor *weight = &problem->inputs[i]->tensor;
        system->v[i] = st_zeros(problem->tape, 0, weight->axes, weight->shape);
        system->v[i]->wants_gradient = needs_matrix && !st_is_error_value(system->v[i]);
        if (needs_matrix) system->z[i] = st_zeros(problem->tape, 0, weight->axes, weight->shape);
        /* A weight that the inner loss does not train is a constant. */
        for (size_t j = 0; j < weight->rows * weight->cols; j++, at++)
            system->b[at] = problem->next[i] != NULL ? st_number_at(problem->tape, sum->by_state, at) : 0;
    }
    system->along_v = st_bilevel_dot(problem, problem->trained, problem->next, system->v);
    if (!needs_matrix) return st_tape_status(problem->tape);
    status = st_bilevel_differentiate(problem, system->along_v, 1, problem->trained, problem->inputs, problem->gradients);
    system->along_z = st_bilevel_dot(problem, problem->trained, problem->gradients, system->z);
    return status != ST_OK ? status : st_tape_status(problem->tape);
}

/* ---- conjugate gradients -------------------------------------------------------------------------------------------------- */

static st_status fail_indefinite(const st_bilevel_options *options, st_bilevel_report *report) {
    report->residual = 1;
    return st_fail(ST_E_CONVERGENCE, "%s, where the inner gradient's norm is %.3g; train longer, or raise options.damping from %g",
                   options->step != NULL ? "the step has no single fixed point" : "the Hessian of the inner loss is not positive definite",
                   report->slope, options->damping);
}

static st_status solve_to_tolerance(linear_system *system, st_bilevel_report *report) {
    const st_bilevel *problem = system->problem;
    const st_bilevel_options *options = &problem->options;
    st_conjugate_gradient *solver = NULL;
    st_solving solving = {.struct_size = sizeof solving};
    st_status status = st_conjugate_gradient_create(st_context_of(problem->resources), (int64_t)problem->numbers, options->tolerance,
                                                    options->terms, &solver);
    if (status == ST_OK && system->along_z != NULL) status = times_matrix(system, system->b, system->spare);
    if (status == ST_OK)
        status = st_conjugate_gradient_solve(solver, system->along_z != NULL ? times_both : times_transposed, NULL, system,
                                             system->along_z != NULL ? system->spare : system->b, system->u, &solving);
    st_conjugate_gradient_destroy(solver);
    report->iterations = solving.iterations;
    report->residual = solving.residual;
    if (system->failed != ST_OK || (status != ST_E_ARGUMENT && status != ST_E_CONVERGENCE)) return status;
    if (status == ST_E_ARGUMENT) return fail_indefinite(options, report);
    return st_fail(status,
                   "after %lld iterations the residual is %.3g, above the tolerance of %.3g; raise options.terms, tolerance or damping",
                   (long long)solving.iterations, solving.residual, options->tolerance);
}

static st_status solve_until_settled(linear_system *system, st_bilevel_report *report) {
    const st_bilevel *problem = system->problem;
    const st_settling_system settling = {.problem = problem,
                                         .transposed = times_transposed,
                                         .matrix = system->along_z != NULL ? times_matrix : NULL,
                                         .hypergradient = hypergradient_of,
                                         .user = system,
                                         .b = system->b};
    st_settling_outcome outcome = ST_NOT_SETTLED;
    const st_status status = st_solve_until_settled(&settling, system->u, report, &outcome);
    if (status != ST_OK || outcome == ST_SETTLED) return status;
    if (outcome == ST_NOT_POSITIVE_DEFINITE) return fail_indefinite(&problem->options, report);
    return st_fail(ST_E_CONVERGENCE,
                   "the hypergradient has not settled: after %lld iterations the residual is %.3g; raise %soptions.damping, standardize "
                   "the features, %sor set options.tolerance",
                   (long long)report->iterations, report->residual, report->iterations == problem->options.terms ? "options.terms or " : "",
                   problem->tape->size == sizeof(float) ? "use ST_F64, " : "");
}

/* Starts from the solution of the previous call, because hyperparameters change slowly. */
static st_status solve(linear_system *system, st_bilevel_report *report) {
    const st_bilevel *problem = system->problem;
    memcpy(system->u, problem->guess.memory, problem->guess.bytes);
    const st_status status = (problem->options.tolerance > 0 ? solve_to_tolerance : solve_until_settled)(system, report);
    if (status == ST_OK) memcpy(problem->guess.memory, system->u, problem->guess.bytes);
    return status;
}

/* ---- Neumann's series ----------------------------------------------------------------------------------------------------- */

static double length_of(size_t count, const double *numbers) {
    double squares = 0;
    for (size_t i = 0; i < count; i++) squares += numbers[i] * numbers[i];
    return sqrt(squares);
}

enum { DEFAULT_TERMS = 100 };

/* u is rate times the sum of the terms (I - rate A^T)^k b. The next term is what u leaves of b. */
static st_status add_terms(linear_system *system, double rate, st_bilevel_report *report) {
    const st_bilevel_options *options = &system->problem->options;
    const size_t count = system->problem->numbers;
    const int64_t terms = options->terms > 0 ? options->terms : DEFAULT_TERMS;
    double *const term = memcpy(system->term, system->b, count * sizeof *term), *const last = system->spare, *const middle = system->other;
    memcpy(middle, term, count * sizeof *term);
    const double first = length_of(count, term);
    report->residual = first > 0;
    while (report->iterations < terms && report->residual > options->tolerance && report->residual < 1e6) {
        const st_status status = times_transposed(system, term, system->spare);
        if (status != ST_OK) return status;
        for (size_t i = 0; i < count; i++) {
            const double product = system->spare[i];
            last[i] = term[i];
            system->u[i] += rate * term[i];
            term[i] -= rate * product;
        }
        report->ratio = length_of(count, term) / first / report->residual;
        report->residual *= report->ratio;
        if (++report->iterations == terms / 2) memcpy(middle, term, count * sizeof *term);
    }
    if (!(report->ratio <= 1 || report->residual <= options->tolerance))
        return st_fail(ST_E_CONVERGENCE,
                       "the series grows by %.4g a term, to %.3g after %lld: lower options.rate, or raise options.damping where the "
                       "Hessian is not positive definite",
                       report->ratio, report->residual, (long long)report->iterations);
    const st_series series = {.rate = rate, .u = system->u, .b = system->b, .middle = middle, .last = last, .left_out = term};
    if (options->tolerance == 0 && options->terms == 0 && !st_series_has_settled(system->problem, &series))
        return st_fail(ST_E_CONVERGENCE,
                       "the Neumann series has not converged: after %lld terms the residual is %.3g; raise options.rate, use "
                       "ST_BILEVEL_CG, or set options.terms to truncate the series on purpose",
                       (long long)report->iterations, report->residual);
    if (options->tolerance == 0 || report->residual <= options->tolerance) return ST_OK;
    return st_fail(ST_E_CONVERGENCE,
                   "after %lld terms the residual is %.3g, above the tolerance of %.3g; each is %.6g of the last: raise options.terms",
                   (long long)report->iterations, report->residual, options->tolerance, report->ratio);
}

static st_status sum_series(linear_system *system, st_bilevel_report *report) {
    st_bilevel *problem = system->problem;
    st_value *value;
    double rate = 1;
    st_status status = problem->options.step == NULL ? st_bilevel_rate(problem, problem->step, &value) : ST_OK;
    if (status == ST_OK && problem->options.step == NULL) status = st_value_number(value, &rate);
    return status == ST_OK ? add_terms(system, rate, report) : status;
}

st_status st_bilevel_implicit(st_bilevel *problem, st_hypergradient *sum) {
    const size_t count = problem->numbers;
    st_bilevel_block block = {NULL, 0};
    st_status status = problem->guess.memory == NULL ? st_bilevel_allocate(problem, &problem->guess, count, sizeof(double)) : ST_OK;
    if (status == ST_OK)
        status = st_bilevel_allocate(problem, &block, 1, 5 * count * sizeof(double) + 2 * (size_t)problem->trained * sizeof(void *));
    if (status != ST_OK) return status;
    double *const numbers = block.memory;
    linear_system system = {
        .problem = problem, .direct = sum, .b = numbers, .u = numbers + count, .spare = numbers + 2 * count, .other = numbers + 3 * count};
    system.term = numbers + 4 * count;
    system.v = (st_value **)(void *)(numbers + 5 * count);
    system.z = system.v + problem->trained;
    status = record(&system, sum);
    if (status == ST_OK) status = (problem->options.method == ST_BILEVEL_CG ? solve : sum_series)(&system, &sum->report);
    if (status == ST_OK) status = add_indirect(&system, system.u, sum);
    st_bilevel_free(problem, &block);
    return status;
}
